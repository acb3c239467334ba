//! Benchmarks a storage node's page store. Measures random reads over four times the node's memory at queue depths 1 and 32,
//! against fio on a file of the same size; reads of pages with pending records; write and space amplification ([`updates`]); and
//! append latency while pages are materialized in the background.

use std::path::Path;
use std::time::{Duration, Instant};

use sextant_redo::PageId;
use sextant_redo::wire::{Reply, Request};

use super::append::at_once;
use super::client::Client;
use super::fio::Fio;
use super::node::{Node, Scrub, Settings};
use super::relay::Relay;
use super::writer::{Load, Writer, epochs};
use super::{percentile, updates};
use crate::rounds::{Series, paired_ratio};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError};

const SETTINGS: Settings = Settings {
    log_file_bytes: 16 << 20,
    log_budget_bytes: 64 << 20,
    memory_bytes: 32 << 20,
    scrub: Scrub::Weekly,
};
/// Number of pages in the read set, which is four times the node's memory.
const PAGES: u64 = 4 * SETTINGS.memory_bytes / 8192;
/// Number of pages that get pending records on top of their image.
const TOPPED: u64 = 256;
/// Number of pending records on each of the `TOPPED` pages.
const WAITING: u64 = 16;
/// Size of a batch of updates, in bytes.
const BATCH: usize = 16 * 1024;
/// Number of pages in the auxiliary segment, which is written only to push older records out of the log. It
/// is small, so that each page is materialized often.
const PUSHER_PAGES: u64 = 64;
/// Number of pending records that the auxiliary segment may retain in the steady state.
const PENDING_AT_REST: f64 = 12_000.0;
/// Timeout for the node to materialize all records into page images.
const SETTLE: Duration = Duration::from_secs(120);

pub(super) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let (rounds, seconds) = if args.quick { (3, 2) } else { (5, 5) };
    let mut table = ResultTable::new("Storage node, pages");
    table.configuration = vec![
        SETTINGS.shown(),
        format!("pages: {PAGES} of 8 KiB, all stored as page images; one connection, requests in flight = depth"),
        "fio: O_DIRECT, io_uring, randread of 8 KiB over a file of the same size, one job".into(),
        "relay: a minimal stand-in for a node that only receives the same requests, reads 8 KiB from a file and replies".into(),
        format!("{rounds} rounds of {seconds} s each, alternating between node, relay and fio"),
    ];
    let node = Node::start(sextant, SETTINGS)?;
    // Placeholder nodes for the volume's other five segments.
    node.register_absent(&[0, 1, 1, 2, 2])?;
    let volume = node.create_volume("bench")?;
    let mut writer = Writer::new(node.client()?, volume.0, PAGES, true)?;
    fill(&node, &mut writer)?;
    reads(&mut table, &node, &writer, (rounds, seconds))?;
    waiting_records(&mut table, &node, &mut writer, rounds)?;
    let update_s = args.seconds.unwrap_or(if args.quick { 20 } else { 600 });
    updates::run(&mut table, &node, &mut writer, (BATCH, PAGES, update_s))?;
    updates::after_a_drop(&mut table, &node, volume)?;
    drop(node);
    background(&mut table, sextant, (rounds, seconds))?;
    Ok(table)
}

/// Makes the node materialize an image of every page in its page store. It writes to a second segment until the first segment's
/// records are pushed out of the log.
fn fill(node: &Node, writer: &mut Writer) -> Result<(), BenchError> {
    eprintln!("writing {PAGES} pages ...");
    writer.run(Load::Images(16), 4, PAGES / 16, SETTLE)?;
    // Send further batches, because the node learns that a batch is durable only from the VDL in a later one.
    writer.run(Load::Images(1), 1, 2, SETTLE)?;
    // The placeholder nodes count as alive only shortly after they register.
    node.register_absent(&[0, 1, 1, 2, 2])?;
    let mut pusher = Writer::new(node.client()?, node.create_volume("pusher")?.0, PUSHER_PAGES, true)?;
    let log = 2 * SETTINGS.log_budget_bytes / BATCH as u64;
    pusher.run(Load::Updates(BATCH), 4, log, SETTLE)?;
    let started = Instant::now();
    while node.metrics()?.total("pending_records") > PENDING_AT_REST {
        if started.elapsed() > SETTLE {
            return Err(BenchError::Peer(format!(
                "the log was not materialized into page images within {SETTLE:?}"
            )));
        }
        pusher.run(Load::Updates(BATCH), 1, 64, SETTLE)?;
        std::thread::sleep(Duration::from_millis(200));
    }
    Ok(())
}

fn reads(
    table: &mut ResultTable,
    node: &Node,
    writer: &Writer,
    (rounds, seconds): (u32, u32),
) -> Result<(), BenchError> {
    let fio = Fio::find(node.scratch_folder())?;
    let relay = Relay::start(node.scratch_folder(), PAGES * 8192, &node.metrics()?.flush())?;
    let (mut client, mut to_relay) = (node.client()?, relay.client()?);
    let mut lowest = f64::INFINITY;
    for depth in [1u32, 32] {
        let (mut ours, mut device, mut p99) = (Series::default(), Series::default(), Series::default());
        let mut possible = Series::default();
        let before = node.metrics()?;
        for _ in 0..rounds {
            let time = Duration::from_secs(u64::from(seconds));
            let latencies = read_pages(&mut client, writer, depth as usize, time, |n| scatter(n) % PAGES)?;
            ours.values.push(latencies.len() as f64 / f64::from(seconds));
            p99.values.push(percentile(&latencies, 0.99));
            let latencies = read_pages(&mut to_relay, writer, depth as usize, time, |n| scatter(n) % PAGES)?;
            possible.values.push(latencies.len() as f64 / f64::from(seconds));
            device.values.push(fio.random_reads(PAGES * 8192, depth, seconds)?.operations_per_s);
        }
        let after = node.metrics()?;
        let read = after.total("page_read_seconds_count") - before.total("page_read_seconds_count");
        let ratio = paired_ratio(&ours, &device);
        lowest = lowest.min(ratio);
        table.row(format!(
            "reads at depth {depth:>2}: {:>8.0}/s, fio {:>8.0}/s, ratio {ratio:.2} (relay {:.2}); p99 {:.0} us, {read:.0} pages served",
            ours.median(),
            device.median(),
            paired_ratio(&possible, &device),
            p99.median()
        ));
        table.figure(format!("page_reads_depth_{depth}_vs_fio"), ratio, "ratio");
        table.figure(format!("page_reads_depth_{depth}_vs_relay"), paired_ratio(&ours, &possible), "ratio");
    }
    fio.forget_file();
    table.figure("page_reads_vs_fio", lowest, "ratio");
    Ok(())
}

/// Hashes consecutive numbers to spread them over the whole `u64` range.
fn scatter(n: u64) -> u64 {
    let mixed = (n ^ (n >> 31)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed ^ (mixed >> 29)
}

/// Reads pages with `depth` requests in flight and returns the sorted latencies in microseconds.
fn read_pages(
    client: &mut Client,
    writer: &Writer,
    depth: usize,
    time: Duration,
    page_of: impl Fn(u64) -> u64,
) -> Result<Vec<u64>, BenchError> {
    let (until, point) = (Instant::now() + time, writer.read_point());
    let mut latencies = Vec::new();
    let mut in_flight = std::collections::HashMap::new();
    let mut n = until.elapsed().as_nanos() as u64;
    loop {
        while in_flight.len() < depth && Instant::now() < until {
            n += 1;
            let page = PageId(page_of(n));
            let (segment, epochs) = (writer.segment(), epochs());
            let read = Request::ReadPage { segment, epochs, page, read_point: point, required_scl: point };
            in_flight.insert(client.queue(&read), Instant::now());
        }
        client.flush()?;
        if in_flight.is_empty() {
            latencies.sort_unstable();
            return Ok(latencies);
        }
        // Process all buffered replies together, so that their replacement requests go out in one system call.
        let mut next = Some(client.receive()?);
        while let Some((number, reply)) = next {
            match (reply, in_flight.remove(&number)) {
                (Reply::Page { .. }, Some(started)) => latencies.push(started.elapsed().as_micros() as u64),
                (other, _) => return Err(BenchError::Peer(format!("unexpected reply to a read: {other:?}"))),
            }
            next = client.try_receive()?;
        }
    }
}

/// Compares the read latency of pages with sixteen pending records to that of pages with none.
fn waiting_records(
    table: &mut ResultTable,
    node: &Node,
    writer: &mut Writer,
    rounds: u32,
) -> Result<(), BenchError> {
    writer.update_evenly(TOPPED, WAITING)?;
    let mut client = node.client()?;
    let (mut plain, mut topped) = (Series::default(), Series::default());
    for _ in 0..rounds {
        let time = Duration::from_secs(1);
        let latencies = read_pages(&mut client, writer, 1, time, |n| scatter(n) % TOPPED)?;
        topped.values.push(percentile(&latencies, 0.5));
        let rest = |n| TOPPED + scatter(n) % (PAGES - TOPPED);
        plain.values.push(percentile(&read_pages(&mut client, writer, 1, time, rest)?, 0.5));
    }
    let ratio = paired_ratio(&topped, &plain);
    table.row(format!(
        "a page with {WAITING} pending records: p50 {:.0} us, one without: {:.0} us, ratio {ratio:.2}",
        topped.median(),
        plain.median()
    ));
    table.figure("page_16_pending_vs_plain", ratio, "ratio");
    Ok(())
}

/// Number of senders whose append latency is measured.
const SENDERS: u64 = 4;

/// Compares append latency on three nodes: one that materializes pages continuously, one that also scrubs continuously and feeds a
/// peer by gossip, and one without background work.
fn background(
    table: &mut ResultTable,
    sextant: &Path,
    (rounds, seconds): (u32, u32),
) -> Result<(), BenchError> {
    let settings = Settings { memory_bytes: 8 << 20, ..SETTINGS };
    let quiet = Settings { log_budget_bytes: 64 << 30, memory_bytes: 4 << 30, ..SETTINGS };
    let busy = Node::start(sextant, Settings { scrub: Scrub::Always, ..settings })?;
    let peer = busy.start_peer()?;
    let nodes = [busy, Node::start(sextant, settings)?, Node::start(sextant, quiet)?];
    let mut writers = vec![fed_by_gossip(&nodes[0], &peer)?];
    for (node, says_vdl) in nodes[1..].iter().zip([true, false]) {
        let connect = |volume| Writer::new(node.client()?, volume, 2048, says_vdl);
        writers.push((1..=SENDERS).map(connect).collect::<Result<Vec<_>, BenchError>>()?);
    }
    let mut p99 = [Series::default(), Series::default(), Series::default()];
    let counts = || -> Result<[f64; 4], BenchError> {
        let (busy, pages) = (nodes[0].metrics()?, nodes[1].metrics()?.total("pages_materialised_total"));
        let scrubbed = busy.total("scrub_pages_total") * 8192.0 + busy.total("scrub_log_bytes_total");
        let given = peer.metrics()?.total("gossip_fetched_bytes_total");
        Ok([busy.total("pages_materialised_total"), scrubbed, given, pages])
    };
    let before = counts()?;
    for _ in 0..=rounds {
        for (writers, p99) in writers.iter_mut().zip(&mut p99) {
            let time = Duration::from_secs(u64::from(seconds));
            let runs = at_once(writers, Load::Updates(4096 - 48), time)?;
            let mut all: Vec<u64> = runs.into_iter().flat_map(|run| run.latencies_us).collect();
            all.sort_unstable();
            p99.values.push(percentile(&all, 0.99));
        }
    }
    // Discard the first round, which has no log to materialize yet.
    for series in &mut p99 {
        series.values.remove(0);
    }
    let after = counts()?;
    let [made, scrubbed, given, pages] = std::array::from_fn(|n| after[n] - before[n]);
    let [all, coalescing, without] = p99;
    let ratios = [paired_ratio(&coalescing, &without), paired_ratio(&all, &without)];
    let mib = |bytes: f64| bytes / f64::from(1 << 20);
    table.row(format!(
        "appends of 4 KiB from {SENDERS} senders: p99 {:.0} us while pages are materialized ({pages:.0} of them), {:.0} us without, ratio {:.2}",
        coalescing.median(),
        without.median(),
        ratios[0]
    ));
    table.row(format!(
        "  p99 {:.0} us while pages are materialized ({made:.0}), scrubbing runs continuously ({:.0} MiB) and a peer gets its log by gossip alone ({:.0} MiB), ratio {:.2}",
        all.median(),
        mib(scrubbed),
        mib(given),
        ratios[1]
    ));
    table.figure("append_p99_with_coalescing", ratios[0], "ratio");
    table.figure("append_p99_with_all_background", ratios[1], "ratio");
    Ok(())
}

/// Returns writers for volumes that have a segment on both nodes. They write only to `node`, so `peer` must catch up by gossip.
fn fed_by_gossip(node: &Node, peer: &Node) -> Result<Vec<Writer>, BenchError> {
    node.register_absent(&[0, 1, 1, 2])?;
    let mut writers = Vec::new();
    for n in 1..=SENDERS {
        let volume = node.create_volume(&format!("bench-{n}"))?.0;
        // This writer is created only because doing so creates the peer's segment.
        Writer::new(peer.client()?, volume, 2048, true)?;
        writers.push(Writer::new(node.client()?, volume, 2048, true)?);
    }
    Ok(writers)
}
