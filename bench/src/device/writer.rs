//! A minimal volume writer. It links records, keeps several batches in flight on one connection, and measures the time from send
//! to acknowledgement.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use bytes::Bytes;
use sextant_redo::patch::Patch;
use sextant_redo::wire::{Append, Epochs, Reply, Request};
use sextant_redo::{
    Batch, BatchBuilder, Lsn, MembershipEpoch, Mtr, PageId, PgId, RecordLinks, RecordLocation, SegmentId,
    SegmentKind, VolumeEpoch, VolumeId,
};

use super::client::Client;
use super::cycle::{Cycle, EncodedBatch};
use crate::BenchError;

/// Bytes changed by one record. With its header, a record is about 230 bytes of log, like an update of a short row.
pub(super) const CHANGE: usize = 200;
/// Maximum encoded size of an update record in a batch.
const RECORD_MAX: usize = CHANGE + 64;

/// Seed of the random number generator.
const SEED: u64 = 0x9e37_79b9_7f4a_7c15;

/// Returns the epochs of a volume that has been opened once.
pub(super) fn epochs() -> Epochs {
    Epochs { volume: VolumeEpoch(1), membership: MembershipEpoch(1) }
}

/// The kind of batches that a writer sends.
#[derive(Debug, Clone, Copy)]
pub(super) enum Load {
    /// Records of [`CHANGE`] bytes on random pages, up to the given batch size in bytes.
    Updates(usize),
    /// Like `Updates`, but the batches are encoded once and resent.
    Repeated(usize),
    /// Full images of the given number of consecutive pages.
    Images(u64),
}

/// The measurements of one run.
#[derive(Debug, Clone, Default)]
pub(super) struct Run {
    /// Total size of the acknowledged batches.
    pub(super) bytes: u64,
    /// Microseconds from send to acknowledgement, for each batch.
    pub(super) latencies_us: Vec<u64>,
}

/// A log generator for one segment, with its own connection.
#[derive(Debug)]
pub(super) struct Writer {
    client: Client,
    segment: SegmentId,
    next: Lsn,
    last: Lsn,
    /// The last SCL that the node acknowledged. There is only one copy, so it also serves as the VDL.
    acknowledged: Lsn,
    /// LSN of each page's last record.
    tails: Vec<Lsn>,
    random: u64,
    image: Vec<u8>,
    next_image: u64,
    cycle: Cycle,
    /// Whether batches carry the VDL. If false, the node never learns that anything is durable and must keep every record in its
    /// log.
    says_vdl: bool,
}

impl Writer {
    /// Creates the segment of volume `volume` and returns a writer for `pages` pages of it.
    pub(super) fn new(
        mut client: Client,
        volume: u64,
        pages: u64,
        says_vdl: bool,
    ) -> Result<Writer, BenchError> {
        let segment = SegmentId { volume: VolumeId(volume), pg: PgId(0) };
        client.call(&Request::CreateSegment { segment, epochs: epochs(), kind: SegmentKind::Full })?;
        let random = SEED ^ volume;
        Ok(Writer {
            client,
            segment,
            next: Lsn(1),
            last: Lsn::ZERO,
            acknowledged: Lsn::ZERO,
            tails: vec![Lsn::ZERO; pages as usize],
            random,
            image: vec![7; sextant_redo::PAGE_SIZE - 24],
            next_image: 0,
            cycle: Cycle::default(),
            says_vdl,
        })
    }

    pub(super) fn segment(&self) -> SegmentId {
        self.segment
    }

    /// Returns a read point that covers all acknowledged writes.
    pub(super) fn read_point(&self) -> Lsn {
        self.acknowledged
    }

    /// Returns the next number of a xorshift sequence.
    fn draw(&mut self) -> u64 {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        self.random
    }

    /// Appends one record for `page` to the batch.
    fn push(&mut self, builder: &mut BatchBuilder, mtr: &mut Mtr, page: u64, patch: Patch<'_>) {
        mtr.clear();
        let at = mtr.add_page(PageId(page), self.tails[page as usize]);
        mtr.patch(at, patch);
        let links = RecordLinks { lsn: self.next, prev_volume: self.last, prev_pg: self.last, is_cpl: true };
        let len = builder.push(links, &mtr.changes()[0]);
        self.tails[page as usize] = self.next;
        self.last = self.next;
        self.next = self.next.advance(len as u64);
    }

    fn batch(&mut self, load: Load) -> Bytes {
        let mut builder = BatchBuilder::new(self.segment, epochs().volume);
        let mut mtr = Mtr::new();
        match load {
            Load::Updates(bytes) | Load::Repeated(bytes) => {
                let change = [self.random as u8; CHANGE];
                while builder.is_empty() || builder.len() + RECORD_MAX <= bytes {
                    let (page, place) = (self.draw() % self.tails.len() as u64, self.draw() % 40);
                    let offset = 24 + place as usize * CHANGE;
                    self.push(&mut builder, &mut mtr, page, Patch::Set { offset, bytes: &change });
                }
            }
            Load::Images(count) => {
                let image = std::mem::take(&mut self.image);
                for _ in 0..count {
                    let page = self.next_image % self.tails.len() as u64;
                    self.next_image += 1;
                    self.push(&mut builder, &mut mtr, page, Patch::Image { body: &image });
                }
                self.image = image;
            }
        }
        builder.seal(self.vdl(), self.vdl()).1
    }

    fn vdl(&self) -> Lsn {
        if self.says_vdl { self.acknowledged } else { Lsn::ZERO }
    }

    /// Sends the next batch. Returns the request number and the batch size in bytes.
    fn send(&mut self, load: Load) -> Result<(u64, u64), BenchError> {
        let prefix = Append::encode_prefix(self.segment, epochs());
        if let Load::Repeated(bytes) = load {
            self.cycle.set_bytes(bytes);
            let (vdl, prev, first) = (self.vdl(), self.last, self.next);
            if let Some(made) = self.cycle.take() {
                made.move_to(prev, first, vdl);
                for (page, distance) in &made.changes {
                    self.tails[page.0 as usize] = first.advance(*distance);
                }
                (self.last, self.next) = (made.header.last, first.advance(made.log));
                let number = self.client.send_parts(Request::KIND_APPEND, [&prefix, &made.bytes])?;
                return Ok((number, made.bytes.len() as u64));
            }
            if self.cycle.begins() {
                self.random = SEED ^ self.segment.volume.0;
            }
        }
        let (first, batch) = (self.next, self.batch(load));
        let number = self.client.send_parts(Request::KIND_APPEND, [&prefix, &batch])?;
        if let Load::Repeated(_) = load {
            self.cycle.put(made(&batch, self.next.bytes_since(first))?);
        }
        Ok((number, batch.len() as u64))
    }

    /// Writes `records` records to each of the first `pages` pages.
    pub(super) fn update_evenly(&mut self, pages: u64, records: u64) -> Result<(), BenchError> {
        for _ in 0..records {
            let mut builder = BatchBuilder::new(self.segment, epochs().volume);
            let mut mtr = Mtr::new();
            for page in 0..pages {
                let offset = 24 + (self.draw() % 40) as usize * CHANGE;
                let patch = Patch::Set { offset, bytes: &[3; CHANGE] };
                self.push(&mut builder, &mut mtr, page, patch);
            }
            let batch = builder.seal(self.acknowledged, self.acknowledged).1;
            let append = Append { segment: self.segment, epochs: epochs(), batch };
            if let Reply::Appended { scl, .. } = self.client.call(&Request::Append(append))? {
                self.acknowledged = self.acknowledged.max(scl);
            }
        }
        Ok(())
    }

    /// Sends batches, at most `window` in flight, until `enough` have been sent or `time` has elapsed. Then waits for all
    /// acknowledgements.
    pub(super) fn run(
        &mut self,
        load: Load,
        window: usize,
        enough: u64,
        time: Duration,
    ) -> Result<Run, BenchError> {
        let until = Instant::now() + time;
        let (mut run, mut in_flight, mut sent) = (Run::default(), VecDeque::new(), 0);
        loop {
            while in_flight.len() < window && sent < enough && Instant::now() < until {
                let started = Instant::now();
                let (number, len) = self.send(load)?;
                in_flight.push_back((number, started, len));
                sent += 1;
            }
            let Some((number, started, len)) = in_flight.pop_front() else {
                return Ok(run);
            };
            match self.client.receive()? {
                (answered, Reply::Appended { scl, .. }) if answered == number => {
                    self.acknowledged = self.acknowledged.max(scl);
                    run.bytes += len;
                    run.latencies_us.push(started.elapsed().as_micros() as u64);
                }
                (_, other) => {
                    return Err(BenchError::Peer(format!("unexpected reply to an append: {other:?}")));
                }
            }
        }
    }
}

/// Prepares a batch that covers `log` bytes of log for resending.
fn made(batch: &Bytes, log: u64) -> Result<EncodedBatch, BenchError> {
    let checked = Batch::decode(batch);
    let checked = checked
        .map_err(|error| BenchError::Peer(format!("the benchmark generated an invalid batch: {error}")))?;
    let header = *checked.header();
    let change = |record: &RecordLocation| (record.page, record.lsn.bytes_since(header.first));
    let changes = checked.record_locations().iter().map(change).collect();
    Ok(EncodedBatch { header, bytes: batch.to_vec(), changes, log })
}
