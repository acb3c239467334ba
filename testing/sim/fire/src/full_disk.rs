//! The disk-full fault. The affected storage node must be reported, keep serving reads, and accept writes
//! again once space is available.

use std::io;
use std::time::{Duration, Instant};

use sextant_meta::MetaClient;
use sextant_node::http_get;
use sextant_redo::wire::SegmentError;
use sextant_redo::{PAGE_SIZE, PageId, page};
use sextant_segment_store::admin::{AdminClient, AdminError};
use tokio::time::sleep;

use crate::catch_up::TIMEOUT;
use crate::cluster::SMALL_DISK_NODE;
use crate::disk::SmallDisk;
use crate::storm::FaultInjector;
use crate::{bank, truth};

/// How long to wait for the node to need a log file that it cannot allocate. It may manage with its old files.
const REFUSED_LIMIT: Duration = Duration::from_secs(8);
/// How long the node may take to accept log writes again. It checks for space every second.
const ACCEPTED_LIMIT: Duration = Duration::from_secs(30);
/// The timeout for each statement of `fill_log`.
const STATEMENT_LIMIT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The number of pages to read while the disk is full.
const PAGES: u64 = 32;
/// Another fault may change the epoch or silence the metadata group while the pages are read.
const READ_RETRIES: usize = 3;
/// The node's metric that counts [`SegmentError::DeviceFull`] errors.
const REFUSALS: &str = "sextant_segment_errors_total{kind=\"device_full\"}";

/// Fills the disk until the node rejects a log write, waits for `lasts`, and then frees the space.
pub(crate) async fn strike(storm: &mut FaultInjector<'_>, lasts: Duration) -> io::Result<()> {
    let Some(disk) = storm.disk else { return Ok(()) };
    disk.fill()?;
    match refuses(storm, disk).await {
        true => storm.report.event("full disk: log refused"),
        false => storm.report.event("full disk: no write was rejected in time"),
    }
    truth::expect_problem(storm, "disk_full").await?;
    let mut read = read_pages(storm).await;
    for _ in 0..READ_RETRIES {
        if read.is_err() {
            storm.pass(TIMEOUT).await?;
            read = read_pages(storm).await;
        }
    }
    match read {
        Ok(pages) => storm.report.events("full disk: pages read", pages),
        Err(why) => storm.report.finding(format!("a node whose disk is full does not serve reads: {why}")),
    }
    sleep(lasts).await;
    disk.remove_ballast()?;
    let deadline = Instant::now() + ACCEPTED_LIMIT;
    while !is_well(storm).await {
        if Instant::now() > deadline {
            let node = &storm.cluster.nodes[SMALL_DISK_NODE];
            let what = format!(
                "{} rejects log writes {ACCEPTED_LIMIT:?} after its disk has space again; its log ends with\n{}",
                node.name,
                node.log_tail(5)
            );
            storm.report.finding(what);
            break;
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

async fn refusals(storm: &FaultInjector<'_>) -> f64 {
    let http = storm.cluster.node_http_address(SMALL_DISK_NODE);
    http_get::metric(&http, REFUSALS, TIMEOUT).await.ok().flatten().unwrap_or(0.0)
}

async fn is_well(storm: &FaultInjector<'_>) -> bool {
    let health = http_get::health(&storm.cluster.node_http_address(SMALL_DISK_NODE), TIMEOUT).await;
    health.is_ok_and(|health| health["ok"] == true && health["detail"]["device_full"] == false)
}

/// Generates log until the node rejects a write. Returns false on timeout.
async fn refuses(storm: &FaultInjector<'_>, disk: &SmallDisk) -> bool {
    let before = refusals(storm).await;
    let ports = storm.cluster.sql_ports();
    let filling = tokio::spawn(fill_log(ports));
    let deadline = Instant::now() + REFUSED_LIMIT;
    let mut refused = false;
    while !refused && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        // Take the reserve that the node releases, too. The first call has shown that this works.
        let _ = disk.fill();
        refused = refusals(storm).await > before;
    }
    filling.abort();
    refused
}

/// Updates the same rows repeatedly, which generates megabytes of log without adding pages.
pub(crate) async fn fill_log(ports: [u16; 2]) {
    let Some(client) = bank::connect_to_writer(&ports, REFUSED_LIMIT).await else { return };
    let create = "CREATE TABLE fire_bulk (id int PRIMARY KEY, filler text)";
    // Ignore the error: the table already exists after the first disk-full fault.
    let _ = client.batch_execute(create).await;
    for id in 0..400 {
        let _ = client.execute("INSERT INTO fire_bulk VALUES ($1, '')", &[&id]).await;
    }
    for round in 0u64.. {
        // A row of more than 2 kB would be compressed.
        let filler = char::from(b'a' + (round % 26) as u8).to_string().repeat(1500);
        let update = async { client.execute("UPDATE fire_bulk SET filler = $1", &[&filler]).await };
        if !matches!(tokio::time::timeout(STATEMENT_LIMIT, update).await, Ok(Ok(_))) {
            return;
        }
    }
}

/// Reads the first pages of the node's first segment at that segment's VDL, and returns how many were read.
async fn read_pages(storm: &FaultInjector<'_>) -> Result<u64, String> {
    let text = |error: AdminError| error.to_string();
    let meta = MetaClient::new(storm.cluster.meta_addresses());
    let view = meta.cluster().await.map_err(|error| error.to_string())?;
    let address = storm.cluster.node_address(SMALL_DISK_NODE);
    let http = storm.cluster.node_http_address(SMALL_DISK_NODE);
    let known = view.nodes.iter().find(|node| node.http.to_string() == http);
    let node = known.ok_or("the node is not registered")?.id;
    let mut client = AdminClient::connect(address, view.cluster, node, TIMEOUT * 4).await.map_err(text)?;
    let states = client.status().await.map_err(text)?;
    let state = states.iter().min_by_key(|state| state.segment).ok_or("the node has no segment")?;
    let read_point = state.vdl.min(state.scl);
    let mut pages = 0;
    for id in (0..PAGES).map(PageId) {
        match client.read_page(state.segment, state.epochs, id, read_point, read_point).await {
            Ok(image) => {
                let bytes: &[u8; PAGE_SIZE] =
                    image[..].try_into().map_err(|_| "the page has the wrong size")?;
                page::verify(bytes, id).map_err(|error| error.to_string())?;
                pages += 1;
            }
            // Skip the page: the minimum read point has advanced past the chosen LSN in the meantime.
            Err(AdminError::Refused(SegmentError::ReadPointTooOld { .. })) => {}
            Err(error) => return Err(format!("page {id}: {error}")),
        }
    }
    Ok(pages)
}
