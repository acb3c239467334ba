//! Tests the engine's lifecycle: health reports, graceful shutdown and loss of the volume.

use std::sync::Arc;

use sextant_engine::front::{self, EngineStatus};
use sextant_engine::{EngineConfig, EngineError};
use sextant_redo::{Lsn, Mtr, Page, PageId, VolumeEpoch};
use sextant_testkit::eventually;
use sextant_volume::memory::MemoryStore;
use sextant_volume::{BoxFuture, LogStore, Reservation, VolumeError};
use tokio::net::TcpListener;
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::JoinHandle;

use crate::front::copy::rows;
use crate::front::harness::{T_IS_UNLOCKED, in_time};
use crate::front::raw::{Raw, query};

/// An in-memory volume that can simulate its loss or a switchover.
struct Losable {
    inner: Arc<MemoryStore>,
    hand_over: Notify,
    lost: watch::Sender<bool>,
}

impl Losable {
    fn error() -> VolumeError {
        VolumeError::Fenced { ours: VolumeEpoch(1), current: VolumeEpoch(2) }
    }
}

impl LogStore for Losable {
    fn vdl(&self) -> Lsn {
        self.inner.vdl()
    }

    fn last(&self) -> Lsn {
        self.inner.last()
    }

    fn try_reserve(&self, bytes: u64) -> Option<Reservation> {
        self.inner.try_reserve(bytes)
    }

    fn reserve(&self, bytes: u64) -> BoxFuture<'_, Result<Reservation, VolumeError>> {
        self.inner.reserve(bytes)
    }

    fn release(&self, reservation: Reservation) {
        self.inner.release(reservation);
    }

    fn append(&self, reservation: Reservation, mtr: &mut Mtr, on_lsn: &mut dyn FnMut(Lsn)) -> Lsn {
        self.inner.append(reservation, mtr, on_lsn)
    }

    fn durable(&self, lsn: Lsn) -> BoxFuture<'_, Result<(), VolumeError>> {
        let mut lost = self.lost.subscribe();
        Box::pin(async move {
            tokio::select! {
                done = self.inner.durable(lsn) => done,
                _ = lost.wait_for(|lost| *lost) => Err(Losable::error()),
            }
        })
    }

    fn read_page(&self, page: PageId) -> BoxFuture<'_, Result<Page, VolumeError>> {
        self.inner.read_page(page)
    }

    fn ensure_pages(&self, last: PageId) -> BoxFuture<'_, Result<(), VolumeError>> {
        self.inner.ensure_pages(last)
    }

    fn set_read_floor(&self, lsn: Lsn) {
        self.inner.set_read_floor(lsn);
    }

    fn asked_to_hand_over(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.hand_over.notified())
    }

    fn lost(&self) -> BoxFuture<'_, VolumeError> {
        let mut lost = self.lost.subscribe();
        Box::pin(async move {
            // The wait cannot fail, because `self` owns the sender.
            let _ = lost.wait_for(|lost| *lost).await;
            Losable::error()
        })
    }
}

struct Engine {
    addr: std::net::SocketAddr,
    store: Arc<Losable>,
    probe: EngineStatus,
    stop: oneshot::Sender<()>,
    ended: JoinHandle<Result<(), EngineError>>,
}

async fn start() -> Engine {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let addr = listener.local_addr().expect("an address");
    let store = Arc::new(Losable {
        inner: MemoryStore::new(),
        hand_over: Notify::new(),
        lost: watch::Sender::new(false),
    });
    let probe = EngineStatus::waiting_for_volume();
    assert!(!probe.health().ok);
    let (stop, stopped) = oneshot::channel();
    let config = EngineConfig::new(addr, addr, vec![addr], "tests".into());
    let (serving, watched) = (store.clone(), probe.clone());
    let ended = tokio::spawn(async move {
        let facts = Arc::new(|| serde_json::json!({ "epoch": 1 }));
        let shutdown = async {
            let _ = stopped.await;
        };
        front::serve(&config, serving, facts, listener, &watched, shutdown).await
    });
    Engine { addr, store, probe, stop, ended }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_ends_sessions_and_then_the_engine() {
    let engine = start().await;
    let (mut raw, _) = Raw::session(engine.addr, &[]).await;
    let health = engine.probe.health();
    assert!(health.ok);
    assert_eq!(health.detail["connections"], 1);
    assert_eq!(health.detail["role"], "writer");
    assert!(health.detail["vdl"].is_u64());
    engine.stop.send(()).expect("running");
    assert_eq!(raw.until_closed().await[0].field('C').as_deref(), Some("57P01"));
    in_time(engine.ended).await.expect("no panic").expect("a clean end");
    assert!(!engine.probe.health().ok);
}

#[tokio::test(flavor = "multi_thread")]
async fn before_another_engine_writes_open_transactions_end_and_none_begins() {
    let engine = start().await;
    let (mut idle, _) = Raw::session(engine.addr, &[]).await;
    let (mut open, _) = Raw::session(engine.addr, &[]).await;
    let (mut slow, _) = Raw::session(engine.addr, &[]).await;
    open.ask(&query("create table t (id int)")).await;
    open.ask(&query("begin; insert into t values (1)")).await;
    slow.ask(&query("begin; insert into t values (2)")).await;
    engine.store.hand_over.notify_one();
    let told = &idle.until_closed().await[0];
    assert_eq!(told.field('C').as_deref(), Some("57P01"));
    assert!(told.text().contains("another engine"), "{}", told.text());
    assert!(!engine.probe.health().ok);
    let (said, _) = open.ask(&query("commit")).await;
    assert_eq!(said, "CZ", "it may commit");
    assert_eq!(open.until_closed().await[0].field('C').as_deref(), Some("57P01"));
    assert_eq!(slow.until_closed().await[0].field('C').as_deref(), Some("57P01"), "not for ever");
    in_time(engine.ended).await.expect("no panic").expect("a clean end");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_volume_ends_everything_and_acknowledges_nothing() {
    let engine = start().await;
    let (mut idle, _) = Raw::session(engine.addr, &[]).await;
    let (mut busy, _) = Raw::session(engine.addr, &[]).await;
    busy.ask(&query("create table t (id int)")).await;
    engine.store.inner.hold_vdl(true);
    busy.send(&query("insert into t values (1)")).await;
    eventually("the commit is logged", async || {
        let has_written = engine.store.last() > engine.store.vdl();
        (has_written && rows(&mut idle, T_IS_UNLOCKED).await == "t\n").then_some(())
    })
    .await;
    engine.store.lost.send_replace(true);
    let said = busy.until_closed().await;
    assert!(said.iter().all(|m| m.tag != 'C'), "acknowledged: {said:?}");
    let codes: Vec<String> =
        said.iter().filter_map(|m| m.field('C')).filter(|code| code.len() == 5).collect();
    assert_eq!(codes, ["08007", "57P01"]);
    assert_eq!(idle.until_closed().await[0].field('C').as_deref(), Some("57P01"));
    let error = in_time(engine.ended).await.expect("no panic").expect_err("lost");
    assert!(error.is_fenced(), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_client_tries_again_only_while_the_server_is_starting() {
    use sextant_client::{Connection, ConnectionMode, ConnectionOptions};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let port = listener.local_addr().expect("an address").port();
    let server = async {
        for refusal in ["57P03\0Mstarting", "57P03\0Mstarting", "28000\0Munknown role"] {
            let (mut stream, _) = listener.accept().await.expect("a client");
            let length = stream.read_u32().await.expect("a length") as usize;
            stream.read_exact(&mut vec![0; length - 4]).await.expect("the startup packet");
            let error = crate::front::raw::message('E', format!("SFATAL\0C{refusal}\0\0").as_bytes());
            stream.write_all(&error).await.expect("sent");
        }
    };
    let options = format!("host=127.0.0.1 port={port} user=job sslmode=disable");
    let options = ConnectionOptions::parse(&options).expect("options");
    let client = Connection::open_when_ready(&options, ConnectionMode::Sql, sextant_testkit::DEADLINE);
    let (outcome, ()) = crate::front::harness::in_time(async { tokio::join!(client, server) }).await;
    let error = outcome.map(drop).expect_err("a refusal").to_string();
    assert!(error.contains("unknown role"), "{error}");
}
