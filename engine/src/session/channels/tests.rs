//! Tests of the order, durability and storage of notifications.

use std::pin::pin;
use std::sync::atomic::Ordering::Relaxed;

use sextant_pages::buffer::BufferPool;
use sextant_pages::space::format_if_new;
use sextant_tables::txn::{Isolation, TransactionSystem, poll_with_commit_lsn};
use sextant_volume_interface::memory::MemoryStore;

use super::queue::Limits;
use super::*;

const LIMITS: Limits = Limits { segment: 4 << 10, memory: 16 << 10, file: 32 << 10, total: 256 << 10 };

struct Engine {
    store: Arc<MemoryStore>,
    system: Arc<TransactionSystem>,
    hub: Arc<NotificationHub>,
}

impl Engine {
    async fn new() -> Engine {
        let store = MemoryStore::new();
        let pool = BufferPool::new(store.clone(), 8 << 20).unwrap();
        format_if_new(&pool).await.unwrap();
        let mut hub = NotificationHub::default();
        Arc::get_mut(&mut hub.queue).unwrap().limits = LIMITS;
        Engine { store, system: TransactionSystem::open(pool).await.unwrap(), hub: Arc::new(hub) }
    }

    async fn session(&self, database: u32, process: i32, channels: &[&str]) -> Mailbox {
        let mailbox = Mailbox::new(self.hub.clone(), database, process);
        channels.iter().for_each(|channel| mailbox.listen(channel));
        mailbox.committed().await;
        mailbox
    }

    async fn commit(&self, mailbox: &Mailbox) -> SqlResult<()> {
        let mut txn = self.system.begin(Isolation::ReadCommitted);
        mailbox.prepare(&mut txn).await?;
        txn.commit().await?;
        mailbox.committed().await;
        Ok(())
    }

    /// Returns a transaction that is about to write a commit record and notify channel `a`.
    async fn writer(&self, mailbox: &Mailbox, payload: &str) -> Transaction {
        let mut txn = self.system.begin(Isolation::ReadCommitted);
        txn.assign_id().await.unwrap();
        mailbox.notify("a", payload).unwrap();
        mailbox.prepare(&mut txn).await.unwrap();
        txn
    }
}

fn heard(mailbox: &Mailbox) -> Vec<String> {
    (0..mailbox.part_count())
        .flat_map(|_| mailbox.take_part().unwrap())
        .map(|one| one.payload.clone())
        .collect()
}

/// Appends a commit record, and gives up waiting for it.
async fn log_commit(txn: Transaction) {
    let mut commit = pin!(txn.commit());
    std::future::poll_fn(|context| match poll_with_commit_lsn(commit.as_mut(), context) {
        (_, Some(_)) => std::task::Poll::Ready(()),
        (poll, None) => poll.map(|ended| assert!(ended.is_err(), "the log is not durable")),
    })
    .await;
}

#[tokio::test]
async fn what_is_committed_is_heard_once_and_in_order() {
    let engine = Engine::new().await;
    let (one, two) = (engine.session(5, 1, &[]).await, engine.session(5, 2, &["a", "b"]).await);
    let elsewhere = engine.session(6, 3, &["a"]).await;
    for (channel, payload) in [("a", "1"), ("b", "2"), ("a", "1"), ("a", "never"), ("a", "3")] {
        one.notify(channel, payload).unwrap();
    }
    one.rollback_to(2);
    one.notify("a", "3").unwrap();
    one.listen("a");
    assert!(heard(&two).is_empty(), "it is not committed");
    engine.commit(&one).await.unwrap();
    assert_eq!(heard(&one), ["1", "3"]);
    assert_eq!(heard(&two), ["1", "2", "3"]);
    assert!(heard(&elsewhere).is_empty(), "it is in another database");
    drop(two);
    one.notify("b", "4").unwrap();
    engine.commit(&one).await.unwrap();
    assert_eq!(one.usage(), 0.0, "no listener needs anything");
}

#[tokio::test]
async fn commits_share_a_flush_and_are_heard_after_it_in_log_order() {
    let engine = Engine::new().await;
    let listener = engine.session(5, 1, &["a"]).await;
    let mut writers = Vec::new();
    for (process, payload) in (2..).zip(["third", "second", "first"]) {
        let mailbox = engine.session(5, process, &[]).await;
        writers.push((engine.writer(&mailbox, payload).await, mailbox));
    }
    engine.writer(&listener, "never").await.rollback();
    listener.rollback_to(0);
    engine.store.hold_vdl(true);
    while let Some((txn, mailbox)) = writers.pop() {
        log_commit(txn).await;
        mailbox.rollback_to(0);
    }
    assert!(heard(&listener).is_empty(), "nothing is durable");
    engine.store.hold_vdl(false);
    listener.wait_for_notification().await;
    assert_eq!(heard(&listener), ["first", "second", "third"]);
}

#[tokio::test]
async fn a_backlog_moves_to_files_until_the_queue_is_full() {
    let engine = Engine::new().await;
    let (slow, fast) = (engine.session(5, 1, &["a"]).await, engine.session(5, 2, &["a"]).await);
    let mut sent = Vec::new();
    let refused = loop {
        let payload = format!("{:1000}", sent.len());
        fast.notify("a", &payload).unwrap();
        if let Err(error) = engine.commit(&fast).await {
            break error;
        }
        assert_eq!(heard(&fast), [payload.as_str()]);
        assert!(engine.hub.queue.memory_bytes.load(Relaxed) < 2 * LIMITS.memory + LIMITS.segment);
        sent.push(payload);
    };
    assert_eq!(refused.sqlstate, sqlstate::PROGRAM_LIMIT);
    assert!(sent.len() > 240 && slow.usage() > 0.95, "{}", sent.len());
    assert_eq!(heard(&slow), sent);
    // A segment may still be on its way to a file.
    while engine.system.spill().current_files_and_bytes() != (0, 0) {
        tokio::task::yield_now().await;
    }
    engine.commit(&fast).await.unwrap();
}
