//! Test doubles for the driver's peers: loopback storage nodes that speak the real wire protocol and misbehave on demand, and an
//! in-memory metadata service.

mod directory;
mod node;
mod segment;

use std::sync::Arc;
use std::time::Duration;

use sextant_meta::promotion::TIER_DEFAULT;
use sextant_redo::patch::Patch;
use sextant_redo::{Geometry, Lsn, Mtr, PageId};

use crate::directory::Instance;
use crate::{Candidacy, LAL_BYTES, LogStore, OpenResult, Opener, Tuning, Volume, VolumeError};
pub(crate) use directory::FakeDirectory;
pub(crate) use node::{FakeNode, NodeBehavior};

/// The number of pages per protection group in tests.
pub(crate) const PAGES_PER_PG: u64 = 100;

/// A test cluster of six nodes, two spare nodes and a metadata service.
pub(crate) struct Cluster {
    pub(crate) nodes: Vec<FakeNode>,
    pub(crate) directory: Arc<FakeDirectory>,
}

impl Cluster {
    pub(crate) async fn start() -> Cluster {
        let mut nodes = Vec::new();
        for id in 1..=8 {
            nodes.push(FakeNode::start(id).await);
        }
        let directory = Arc::new(FakeDirectory::new(nodes.iter().map(FakeNode::addr).collect()));
        Cluster { nodes, directory }
    }

    pub(crate) fn opener(&self, instance: &str) -> Opener {
        let tuning = Tuning {
            call_timeout: Duration::from_millis(500),
            read_deadline: Duration::from_secs(3),
            grow_deadline: Duration::from_secs(5),
            ..Tuning::default()
        };
        Opener {
            volume: "test".to_owned(),
            geometry: Geometry { pages_per_pg: PAGES_PER_PG },
            segments: None,
            instance: Instance {
                name: instance.to_owned(),
                advertise: "127.0.0.1:1".to_owned(),
                http: "127.0.0.1:2".to_owned(),
                standing: Candidacy::without_writer(TIER_DEFAULT, 0),
            },
            granted: None,
            reach: Lsn::ZERO,
            lal_bytes: LAL_BYTES,
            deadline: Duration::from_secs(10),
            tuning,
        }
    }

    pub(crate) fn open_with(&self, opener: Opener) -> impl Future<Output = OpenResult> + use<> {
        opener.open_on_thread(Arc::clone(&self.directory), crate::IfMissing::Create)
    }

    pub(crate) async fn open(&self, instance: &str) -> OpenResult {
        self.open_with(self.opener(instance)).await
    }

    /// Returns the number of nodes that have the complete log of `group` up to `lsn`.
    pub(crate) fn copies_to(&self, group: u32, lsn: Lsn) -> usize {
        self.nodes.iter().filter(|n| n.scl(group) >= lsn).count()
    }
}

/// A minimal engine that writes small values to pages and, like a page cache, remembers each page's LSN.
pub(crate) struct Writer {
    pub(crate) volume: Arc<Volume>,
    pages: std::collections::BTreeMap<PageId, Lsn>,
}

impl Writer {
    pub(crate) fn new(volume: &Arc<Volume>) -> Writer {
        Writer { volume: Arc::clone(volume), pages: std::collections::BTreeMap::new() }
    }

    /// Logs one mini-transaction that writes `value` to each of the pages. Does not wait for durability.
    pub(crate) async fn write(&mut self, pages: &[u64], value: &[u8]) -> Result<Lsn, VolumeError> {
        let mut mtr = Mtr::new();
        for page in pages {
            let page = PageId(*page);
            let known = self.pages.get(&page).copied();
            let before = match known {
                Some(lsn) => lsn,
                None => self.volume.read_page(page).await?.lsn(),
            };
            let at = mtr.add_page(page, before);
            mtr.patch(at, Patch::Set { offset: 24, bytes: value });
        }
        let reservation = self.volume.reserve(mtr.max_log_bytes() as u64).await?;
        let mut seen = Lsn::ZERO;
        let lsn = self.volume.append(reservation, &mut mtr, &mut |lsn| seen = lsn);
        assert_eq!(seen, lsn);
        for change in mtr.changes() {
            self.pages.insert(change.page, change.lsn);
        }
        Ok(lsn)
    }

    /// Writes `value` to the pages and waits until it is durable.
    pub(crate) async fn commit(&mut self, pages: &[u64], value: &[u8]) -> Result<Lsn, VolumeError> {
        let lsn = self.write(pages, value).await?;
        self.volume.durable(lsn).await?;
        Ok(lsn)
    }
}

/// Reads the first `len` bytes of the value on a page.
pub(crate) async fn value(volume: &Volume, page: u64, len: usize) -> Vec<u8> {
    let page = volume.read_page(PageId(page)).await.expect("readable");
    page.0[24..24 + len].to_vec()
}

/// Waits for a condition to become true.
pub(crate) async fn eventually(what: &str, mut is: impl FnMut() -> bool) {
    sextant_testkit::eventually(what, async || is().then_some(())).await;
}
