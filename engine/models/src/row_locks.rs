//! A model of one row whose lock moves between a bitmap, a queue and the row's version. The lock table is the engine's, and a mutex
//! stands for the leaf.

use std::sync::Arc;

use sextant_redo::PageId;
use shuttle::future::block_on;
use shuttle::sync::Condvar;
use shuttle::thread;

use crate::sync::{AtomicBool, Mutex, Ordering};
use crate::txn::{
    Answer, BlockLocks, BlockRow, DatabaseNumber, FIRST_USER_OID, LockOwner, LockWait, Mode, Request,
    RowLock, Shard,
};

const ROOT: PageId = PageId(7);

fn row() -> BlockRow {
    BlockRow::new(DatabaseNumber::FIRST, FIRST_USER_OID, 5)
}

#[derive(Default)]
struct World {
    shard: Mutex<Shard>,
    /// Whether the row's newest version is uncommitted.
    leaf: Mutex<bool>,
    committed: Condvar,
    is_locked: AtomicBool,
}

struct Writer {
    world: Arc<World>,
    owner: LockOwner,
    held: BlockLocks,
}

impl Writer {
    fn declare_versions(&mut self) {
        self.world.shard.lock().declare_versions(self.owner, row().block, ROOT);
        self.held.versions = Some(ROOT);
    }

    fn enter(&self) {
        assert!(!self.world.is_locked.swap(true, Ordering::SeqCst), "two transactions hold the row");
    }

    fn lock_and_write(&mut self, is_compact: bool) {
        let (world, mode) = (self.world.clone(), Mode::from(RowLock::Update));
        let request =
            Request { owner: self.owner, key: row().key(), mode, wait: LockWait::Block, is_compact };
        let answer = world.shard.lock().request_row(request, row());
        let answer = answer.unwrap_or_else(|| {
            drop(world.committed.wait_while(world.leaf.lock(), |is_uncommitted| *is_uncommitted));
            world.shard.lock().request_after_reading(request, row())
        });
        match answer {
            Answer::Granted(_) => {}
            Answer::GrantedInBitmap(row) => self.held.insert(row.offset, mode.bit),
            Answer::Queued { woken, .. } => block_on(woken).expect("a waiter is woken"),
            Answer::Refused => panic!("a request that may wait is refused"),
        }
        self.enter();
        *world.leaf.lock() = true;
        if self.held.modes(row().offset) != 0 {
            self.declare_versions();
            if world.shard.lock().leave_to_version(self.owner, row(), mode.bit) {
                self.held.remove(row().offset, mode.bit);
            }
        }
    }

    fn write_without_lock(&mut self) {
        self.declare_versions();
        let world = self.world.clone();
        let mut is_uncommitted = world.leaf.lock();
        if !*is_uncommitted && world.shard.lock().is_free_for(self.owner, row()) {
            self.enter();
            *is_uncommitted = true;
        } else {
            drop(is_uncommitted);
            self.lock_and_write(true);
        }
    }

    fn commit(self) {
        self.world.is_locked.store(false, Ordering::SeqCst);
        *self.world.leaf.lock() = false;
        self.world.committed.notify_all();
        if self.held.modes(row().offset) == 0 {
            self.world.shard.lock().release(self.owner, row().key());
        }
        self.world.shard.lock().release_block(self.owner, row().block, &self.held);
    }
}

/// A small transaction, a large one and a bulk deletion write one row. Each gets it alone, and no lock remains.
pub fn three_forms_of_a_lock() {
    let world = Arc::new(World::default());
    let threads = [1, 2, 3].map(|n| {
        let mut writer = Writer { world: world.clone(), owner: LockOwner(n), held: BlockLocks::default() };
        thread::spawn(move || {
            match n {
                1 => writer.lock_and_write(false),
                2 => writer.lock_and_write(true),
                _ => writer.write_without_lock(),
            }
            writer.commit();
        })
    });
    threads.into_iter().for_each(|thread| thread.join().expect("a writer ends"));
    let shard = world.shard.lock();
    assert!(
        shard.is_free_for(LockOwner(0), row()) && shard.version_owners(LockOwner(0), row().block).is_empty()
    );
}
