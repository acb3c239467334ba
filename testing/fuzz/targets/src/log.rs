//! Fuzzes the startup recovery of a storage node with arbitrary and damaged log files and checkpoints.
//!
//! Invariants: no log image causes a panic; recovering an image twice yields the same result; an undamaged log is recovered
//! completely; for a damaged log, either a prefix of whole write groups is recovered or the node refuses to start.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use sextant_redo::patch::Patch;
use sextant_redo::wire::{Epochs, SegmentState};
use sextant_redo::{
    Batch, BatchBuilder, ClusterId, Lsn, MembershipEpoch, Mtr, NodeId, PageId, PgId, RecordLinks, SegmentId,
    SegmentKind, TruncationRange, VolumeEpoch, VolumeId,
};
use sextant_segment_store::core::{Entry, Store};
use sextant_segment_store::disk::{ALIGN, FileId};
use sextant_segment_store::log::{
    FileHeader, GroupHeader, HotLog, LogIdentity, LogPosition, PreparedWrite, QueuedWrite,
};
use sextant_segment_store::recovery::{
    LogScan, LogStart, RecoveryError, ScanEnd, apply_entry, read_checkpoint, write_checkpoint,
};

use crate::input::{Input, pseudo_random_bytes};

const IDENTITY: LogIdentity = LogIdentity { cluster: ClusterId(0xc1), node: NodeId(5) };
const SEGMENT: SegmentId = SegmentId { volume: VolumeId(7), pg: PgId(0) };
const FILE_BYTES: usize = 8 * ALIGN;
const FILES: u32 = 4;

type Image = BTreeMap<u32, Vec<u8>>;

/// The result of recovering a log image.
type Found = Result<(ScanEnd, Vec<SegmentState>), RecoveryError>;

fn states(store: &Store) -> Vec<SegmentState> {
    store.segments().values().map(|slot| slot.segment.state()).collect()
}

fn recover(image: &Image) -> Found {
    let mut store = Store::default();
    let mut scan = LogScan::new(IDENTITY, LogStart::BEGINNING);
    for (number, bytes) in image {
        let mut apply = |entry: &Entry, at| apply_entry(&mut store, entry, at, LogStart::BEGINNING.applied);
        scan.scan_file(*number, &Bytes::copy_from_slice(bytes), &mut apply)?;
    }
    let end = scan.finish()?;
    store.check_invariants();
    Ok((end, states(&store)))
}

/// Recovers the image twice and asserts that the results are equal.
fn recover_twice(image: &Image) -> Found {
    let found = recover(image);
    match (&found, recover(image)) {
        (Ok(one), Ok(two)) => assert_eq!(*one, two),
        (Err(one), Err(two)) => assert_eq!(one.to_string(), two.to_string()),
        (one, two) => panic!("recovering the same image twice gave different results: {one:?} and {two:?}"),
    }
    found
}

/// A valid log image, and the segment states after each of its write groups.
struct Written {
    image: Image,
    after: Vec<Vec<SegmentState>>,
}

/// Writes a log as directed by the fuzzer input, using the storage node's own log writer.
struct Writer {
    log: HotLog,
    store: Store,
    epoch: u64,
    last: Lsn,
    next: Lsn,
    written: Written,
}

impl Writer {
    fn new() -> Writer {
        let files = (1..=FILES).map(|number| (number, FileId(number))).collect();
        let next = LogPosition { file: 1, offset: 0, sequence: 1 };
        let image = (1..=FILES).map(|number| (number, vec![0; FILE_BYTES])).collect();
        Writer {
            log: HotLog::new(IDENTITY, FILE_BYTES as u64, files, BTreeMap::new(), next, FILE_BYTES as u64),
            store: Store::default(),
            epoch: 1,
            last: Lsn::ZERO,
            next: Lsn(1),
            written: Written { image, after: vec![Vec::new()] },
        }
    }

    fn batch(&mut self, input: &mut Input<'_>) -> Entry {
        let mut builder = BatchBuilder::new(SEGMENT, VolumeEpoch(self.epoch));
        let mut mtr = Mtr::new();
        let vdl = self.last;
        for _ in 0..1 + input.read_below(4) {
            mtr.clear();
            let at = mtr.add_page(PageId(u64::from(input.u8() % 8)), Lsn::ZERO);
            let len = input.read_below(1500);
            mtr.patch(at, Patch::Set { offset: 24, bytes: &vec![input.u8(); len] });
            let (lsn, prev) = (self.next, self.last);
            let len = builder
                .push(RecordLinks { lsn, prev_volume: prev, prev_pg: prev, is_cpl: true }, &mtr.changes()[0]);
            (self.last, self.next) = (lsn, lsn.advance(len as u64));
        }
        Entry::Batch(Batch::decode(&builder.seal(vdl, Lsn::ZERO).1).expect("a valid batch"))
    }

    fn epochs(&self) -> Epochs {
        Epochs { volume: VolumeEpoch(self.epoch), membership: MembershipEpoch(1) }
    }

    /// Writes the entries as a write group. Returns false if the log is full.
    fn group(&mut self, entries: Vec<Entry>) -> bool {
        let mut queue: VecDeque<_> =
            entries.into_iter().map(|entry| QueuedWrite { entry: Some(entry), answer: None }).collect();
        while !queue.is_empty() {
            let Ok(PreparedWrite::Group(group)) = self.log.prepare(&mut queue) else { return false };
            let file = self.written.image.get_mut(&group.start.file()).expect("one of the files");
            file[group.offset as usize..][..group.buffer.len()].copy_from_slice(&group.buffer);
            for (queued, at) in &group.members {
                let entry = queued.entry.as_ref().expect("only entries");
                apply_entry(&mut self.store, entry, *at, LogStart::BEGINNING.applied)
                    .expect("an entry of our own");
            }
            self.log.advance_past(&group);
            self.written.after.push(states(&self.store));
        }
        true
    }
}

fn write(input: &mut Input<'_>) -> Writer {
    let mut writer = Writer::new();
    let created = Entry::Created(SEGMENT, writer.epochs(), SegmentKind::Full);
    writer.group(vec![created]);
    for _ in 0..input.read_below(12) {
        let entries = match input.u8() % 8 {
            0 => {
                writer.epoch += 1;
                let vdl = writer.last;
                let range =
                    TruncationRange { epoch: VolumeEpoch(writer.epoch), from: vdl, to: vdl.advance(1000) };
                writer.next = range.to.advance(1);
                vec![Entry::Epochs(SEGMENT, writer.epochs()), Entry::Truncations(SEGMENT, vec![range])]
            }
            n => (0..=n % 3).map(|_| writer.batch(input)).collect(),
        };
        if !writer.group(entries) {
            break;
        }
    }
    writer
}

/// Recovers arbitrary bytes as log files. The first input byte selects whether file headers and groups get valid checksums.
pub fn fuzz_log_image(data: &[u8]) {
    let mut input = Input::new(data);
    let fix = input.u8();
    let mut image = Image::new();
    for number in 1..=2 {
        let half = if number == 1 { data.len() / 2 } else { data.len() };
        let mut bytes = input.read_bytes(half).to_vec();
        if fix & 1 != 0 {
            let header = FileHeader { identity: IDENTITY, number, first_sequence: u64::from(number) };
            bytes.splice(0..0, std::iter::repeat_n(0, ALIGN));
            header.encode(&mut bytes[..ALIGN]);
        }
        if fix & 2 != 0 && bytes.len() > ALIGN + GROUP_HEADER {
            let (payload, entries) = ((bytes.len() - ALIGN - GROUP_HEADER) as u32, u32::from(fix >> 4));
            let group = GroupHeader {
                payload,
                sequence: u64::from(number),
                node: IDENTITY.node,
                file: number,
                entries,
            };
            group.encode(&mut bytes[ALIGN..]);
        }
        image.insert(number, bytes);
    }
    let _ = recover_twice(&image);
}

const GROUP_HEADER: usize = 40;

/// Returns seeds for [`fuzz_log_image`]: write groups with entries of every kind, to which the target adds valid headers.
#[must_use]
pub fn image_seeds() -> Vec<Vec<u8>> {
    let mut writer = Writer::new();
    let mut groups = vec![vec![Entry::Created(SEGMENT, writer.epochs(), SegmentKind::Full)]];
    let noise = pseudo_random_bytes(1, 200);
    let batch = writer.batch(&mut Input::new(&noise));
    let range = TruncationRange { epoch: VolumeEpoch(2), from: Lsn(5), to: Lsn(50) };
    groups.push(vec![groups[0][0].clone(), batch.clone()]);
    writer.epoch = 2;
    let opened = Entry::Epochs(SEGMENT, writer.epochs());
    groups.push(vec![groups[0][0].clone(), batch, opened, Entry::Truncations(SEGMENT, vec![range])]);
    let seed = |entries: Vec<Entry>| {
        let mut seed = vec![3 | (entries.len() as u8) << 4];
        seed.extend([0; GROUP_HEADER]);
        entries.iter().for_each(|entry| entry.encode(&mut |bytes| seed.extend_from_slice(bytes)));
        // The target uses the first half of the input as the first log file, so pad the seed to twice its length.
        let len = seed.len();
        seed.extend(std::iter::repeat_n(0, len));
        seed
    };
    groups.into_iter().map(seed).collect()
}

/// Writes a valid log, damages it as directed by the input, and checks what recovery finds.
pub fn fuzz_damaged_log(data: &[u8]) {
    let mut input = Input::new(data);
    let mut written = write(&mut input).written;
    let groups = written.after.len() as u64 - 1;
    let whole = recover_twice(&written.image).expect("an undamaged log");
    assert_eq!((whole.0.groups, &whole.1), (groups, &written.after[groups as usize]));
    let mut resealed = false;
    for _ in 0..input.read_below(4) {
        resealed |= damage_once(&mut written.image, &mut input);
    }
    let found = recover_twice(&written.image);
    // If the checksum was recomputed after the damage, the image is a different valid log and cannot be compared with the
    // original.
    if let (Ok((end, states)), false) = (found, resealed) {
        assert!(end.groups <= groups);
        assert_eq!(
            states, written.after[end.groups as usize],
            "the recovered state must match the state after a whole number of write groups"
        );
    }
}

/// Applies one piece of damage to the image. Returns true if it also recomputed the checksum over the damage.
fn damage_once(image: &mut Image, input: &mut Input<'_>) -> bool {
    let number = 1 + input.read_below(FILES as usize) as u32;
    let choice = input.u8() % 8;
    let Some(file) = image.get_mut(&number) else { return false };
    let at = input.read_below(file.len().max(1));
    match choice {
        0 => file.truncate(at),
        1 => drop(image.remove(&number)),
        2 => file[at..].fill(0),
        3 => {
            let (from, to) = (at / ALIGN * ALIGN, input.read_below(file.len() / ALIGN + 1) * ALIGN);
            if from + ALIGN <= file.len() && to + ALIGN <= file.len() {
                file.copy_within(from..from + ALIGN, to);
            }
        }
        _ => {
            for (place, byte) in file.iter_mut().skip(at).zip(input.read_bytes(16)) {
                *place ^= byte;
            }
            return choice >= 6 && reseal(file, at / ALIGN * ALIGN);
        }
    }
    false
}

fn reseal(file: &mut [u8], at: usize) -> bool {
    let Some(group) = file.get_mut(at..).filter(|rest| rest.len() >= GROUP_HEADER) else { return false };
    let payload = u32::from_le_bytes([group[4], group[5], group[6], group[7]]) as usize;
    let Some(group) = group.get_mut(..GROUP_HEADER + payload.min(FILE_BYTES)) else { return false };
    let crc = crc32c::crc32c_append(crc32c::crc32c(&group[..32]), &group[GROUP_HEADER..]);
    group[32..36].copy_from_slice(&crc.to_le_bytes());
    true
}

/// Returns pseudo-random seeds for [`fuzz_damaged_log`].
#[must_use]
pub fn damage_seeds() -> Vec<Vec<u8>> {
    (0..8).map(|n| pseudo_random_bytes(n + 10, 60 << (n / 2))).collect()
}

/// Decodes the input as a checkpoint, both unchanged and with a valid checksum appended.
pub fn fuzz_checkpoint(data: &[u8]) {
    let _ = read_checkpoint(data, IDENTITY, &mut Store::default());
    let mut sealed = data.to_vec();
    sealed.extend_from_slice(&crc32c::crc32c(data).to_le_bytes());
    let mut store = Store::default();
    let Ok(start) = read_checkpoint(&sealed, IDENTITY, &mut store) else { return };
    store.check_invariants();
    let again = write_checkpoint(IDENTITY, start, &store);
    let mut second = Store::default();
    assert_eq!(read_checkpoint(&again, IDENTITY, &mut second).ok(), Some(start));
    assert_eq!(states(&second), states(&store));
}

/// Returns valid checkpoints as seeds, without the checksum, which [`fuzz_checkpoint`] appends.
#[must_use]
pub fn checkpoint_seeds() -> Vec<Vec<u8>> {
    let of = |n: u64| {
        let program = pseudo_random_bytes(n + 20, 300);
        let store = write(&mut Input::new(&program)).store;
        let mut bytes = write_checkpoint(IDENTITY, LogStart::BEGINNING, &store);
        bytes.truncate(bytes.len() - 4);
        bytes
    };
    let empty = write_checkpoint(IDENTITY, LogStart::BEGINNING, &Store::default());
    (0..4).map(of).chain([empty[..empty.len() - 4].to_vec()]).collect()
}
