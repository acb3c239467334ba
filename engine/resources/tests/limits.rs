//! Accounts, checkpoints and large calls, with the counting allocator installed.

use std::alloc::System;
use std::hint::black_box;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::time::Duration;

use sextant_resources::{
    Account, CountingAllocator, Host, Lazy, LimitScope, Limits, Stop, TempFileUsage, call, check_memory,
    checkpoint, checkpoint_after, count_call, interruptible, reserve, unattributed,
};
use sextant_testkit::wait_until;

#[global_allocator]
static ALLOCATOR: CountingAllocator<System> = CountingAllocator(System);

#[derive(Default)]
struct Server {
    is_interrupted: AtomicBool,
    hand_overs: AtomicU32,
}

impl Host for Server {
    fn is_interrupted(&self) -> bool {
        self.is_interrupted.load(Relaxed)
    }

    fn hand_over_thread(&self) {
        self.hand_overs.fetch_add(1, Relaxed);
        self.is_interrupted.store(true, Relaxed);
    }
}

fn account(limits: Limits) -> Arc<Account> {
    let account = Account::new(Arc::<Server>::default());
    account.set_limits(limits);
    account
}

fn scope_of<T>(result: Result<T, Stop>) -> Option<LimitScope> {
    match result {
        Err(Stop::OutOfMemory { scope, .. }) => Some(scope),
        _ => None,
    }
}

fn megabytes(count: usize) -> Vec<u8> {
    black_box(vec![0; count << 20])
}

#[test]
fn a_statement_counts_from_its_start_and_a_session_counts_all() {
    let account = account(Limits { statement: Some(3 << 20), session: Some(5 << 20), temp_files: None });
    account.enter(|| {
        let _first = megabytes(2);
        account.begin_statement();
        let _second = megabytes(2);
        assert_eq!(check_memory(0), Ok(()));
        assert_eq!(scope_of(check_memory(2 << 20)), Some(LimitScope::Statement));
        account.begin_statement();
        let _for_the_log = unattributed(|| megabytes(8));
        assert_eq!(check_memory(0), Ok(()));
        let _third = megabytes(2);
        assert_eq!(scope_of(check_memory(0)), Some(LimitScope::Session));
        account.settle(|| 1 << 20);
        assert_eq!(check_memory(0), Ok(()));
    });
}

#[test]
fn only_the_outermost_scope_of_an_account_reports_a_stop() {
    let grow = || (0..64).map(|_| (checkpoint(), megabytes(1))).collect::<Vec<_>>().len();
    assert_eq!(interruptible(grow), Ok(64));
    let limited = || account(Limits { statement: Some(3 << 20), ..Limits::default() });
    // This may hand the thread over, which the test's server takes as an interrupt, so it has an account of its own.
    assert_eq!(limited().enter(grow), 64);
    let account = limited();
    account.enter(|| {
        assert_eq!(scope_of(interruptible(|| interruptible(grow).is_ok())), Some(LimitScope::Statement));
        assert_eq!(scope_of(interruptible(|| reserve(1 << 30))), Some(LimitScope::Statement));
    });
    assert_eq!(account.enter(|| interruptible(|| 1)), Ok(1));
}

#[test]
fn the_first_scope_after_long_work_reports_an_interrupt() {
    account(Limits::default()).enter(|| {
        checkpoint_after(1 << 20);
        std::thread::sleep(Duration::from_millis(60));
        // This hands the thread over, which the test's server takes as an interrupt.
        checkpoint_after(1 << 20);
        assert_eq!(count_call(), Err(Stop::Interrupted));
    });
}

#[test]
fn a_call_without_checkpoints_is_abandoned() {
    let server = Arc::<Server>::default();
    let account = Account::new(server.clone());
    let (release, held) = std::sync::mpsc::channel::<()>();
    let result = account.enter(|| call(1, Some(1 << 20), || false, || Box::new(move || held.recv().is_ok())));
    assert_eq!((result, server.hand_overs.load(Relaxed)), (Err(Stop::Interrupted), 1));
    assert!(account.has_running_call());
    drop(release);
    wait_until("the call ends", || !account.has_running_call());
}

#[test]
fn a_stopped_initialization_runs_again() {
    static VALUE: Lazy<u8> = Lazy::new(|| {
        reserve(1 << 30);
        7
    });
    let account = account(Limits { statement: Some(1 << 20), ..Limits::default() });
    assert_eq!(scope_of(account.enter(|| interruptible(|| *VALUE))), Some(LimitScope::Statement));
    assert_eq!(*VALUE, 7);
}

#[test]
fn temporary_files_count_until_they_are_dropped() {
    account(Limits { temp_files: Some(100), ..Limits::default() }).enter(|| {
        let (first, second) = (TempFileUsage::of_current_session(), TempFileUsage::of_current_session());
        assert_eq!((first.grow(60), second.grow(30)), (Ok(()), Ok(())));
        assert_eq!(first.grow(20), Err(Stop::TempFiles { limit: 100 }));
        drop(first);
        assert_eq!(second.grow(70), Ok(()));
    });
}
