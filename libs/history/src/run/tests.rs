use bytes::Bytes;
use proptest::prelude::*;
use sextant_redo::{Lsn, PageId, TruncationRange, Truncations, VolumeEpoch};

use super::*;
use crate::archive::{Archive, MemoryArchive};
use crate::testing::{Random, Volume, block_on, group};

const OBJECT: &str = "run";

/// Builds a run from the volume's whole log, with an image of every other page.
fn write(volume: &Volume, from: Lsn) -> (FinishedRun, Bytes) {
    let mut builder = RunBuilder::new(group(), from);
    let last = volume.last(Lsn::MAX);
    for (at, batch) in volume.batches.iter().enumerate() {
        builder.add_batch(batch, last, &Truncations::default());
        builder.add_second(at as u32 / 3 + 1, batch.header().last);
    }
    for page in volume.pages().step_by(2) {
        builder.add_image(&volume.page(page, last), last).expect("it is as new as the run");
    }
    builder.finish(last, PageId(1)..PageId(4)).expect("whole")
}

fn written(seed: u64, steps: u64) -> Volume {
    let (mut volume, mut random) = (Volume::new(), Random(seed));
    for _ in 0..steps {
        let first = random.below(3_000);
        volume.write(&mut random, &[first, first + 1]);
    }
    volume
}

/// Opens a run and reads all of its entries.
async fn read(archive: &dyn Archive, run: &FinishedRun) -> Result<Vec<Entry>, ReadError> {
    let run = Run::open(archive, OBJECT, run.id, run.bytes).await?;
    run.read_entries(archive, 0..run.chunk_count()).await
}

#[test]
fn a_run_has_what_was_put_into_it() {
    let volume = written(1, 400);
    let (finished, bytes) = write(&volume, Lsn::ZERO);
    assert_eq!(finished.bytes, bytes.len() as u64);
    assert_eq!(finished.seconds, Some([1, 134]));
    let archive = MemoryArchive::new();
    block_on(async {
        archive.create(OBJECT, bytes).await.expect("created");
        let run = Run::open(&archive, OBJECT, finished.id, finished.bytes).await.expect("whole");
        assert!(run.chunk_count() > 5, "{} chunks", run.chunk_count());
        let (mut entries, mut images) = (0, 0);
        for page in (0..3_100).map(PageId) {
            let found = run.read_entries(&archive, run.chunks_for_page(page, Lsn::MAX)).await.expect("whole");
            let found: Vec<_> = found.into_iter().filter(|entry| entry.page == page).collect();
            assert_eq!(run.contains_page(page), !found.is_empty());
            entries += found.len();
            for entry in found {
                match entry.kind {
                    EntryKind::Record => assert_eq!(entry.record().expect("a record").links.lsn, entry.lsn),
                    EntryKind::Image => {
                        images += 1;
                        assert_eq!(entry.image().expect("an image"), volume.page(page, Lsn::MAX));
                    }
                }
            }
        }
        assert_eq!((entries - images, images), (800, volume.pages().step_by(2).count()));
    });
}

#[test]
fn damage_is_found_wherever_it_is() {
    let (finished, bytes) = write(&written(2, 12), Lsn::ZERO);
    let archive = MemoryArchive::new();
    block_on(async {
        archive.create(OBJECT, bytes.clone()).await.expect("created");
        let whole = read(&archive, &finished).await.expect("whole");
        for at in (0..bytes.len()).filter(|at| at % 37 == 0 || at + 100 > bytes.len()) {
            archive.corrupt(OBJECT, |bytes| bytes[at] ^= 1);
            match read(&archive, &finished).await {
                // Damage in the header may go unnoticed, because a run is identified by its trailer.
                Ok(entries) => assert!(at < RUN_HEADER_SIZE && entries == whole, "byte {at}"),
                Err(error) => assert!(error.to_string().contains(OBJECT), "{error}"),
            }
            archive.corrupt(OBJECT, |bytes| bytes[at] ^= 1);
        }
        for len in [0, 1, 43, 44, 115, 116, 117, bytes.len() - 1] {
            archive.corrupt(OBJECT, |bytes| bytes.truncate(len));
            assert!(read(&archive, &finished).await.is_err(), "{len} bytes of a longer run");
            let short = FinishedRun { bytes: len as u64, ..finished };
            assert!(read(&archive, &short).await.is_err(), "{len} bytes");
            archive.corrupt(OBJECT, |cut| *cut = bytes.to_vec());
        }
    });
}

#[test]
fn another_run_is_told_by_what_it_is() {
    let (finished, bytes) = write(&written(3, 5), Lsn::ZERO);
    let archive = MemoryArchive::new();
    block_on(async {
        archive.create(OBJECT, bytes).await.expect("created");
        let mut wanted = finished;
        wanted.id.group.segment.volume.0 += 1;
        let error = read(&archive, &wanted).await.expect_err("of another volume");
        assert!(
            matches!(&error, ReadError::Run(RunError { fault: RunFault::Another { .. }, .. })),
            "{error}"
        );
        archive.corrupt(OBJECT, |bytes| bytes.reverse());
        let error = read(&archive, &finished).await.expect_err("no run");
        assert!(matches!(&error, ReadError::Run(RunError { fault: RunFault::Magic { .. }, .. })), "{error}");
    });
}

#[test]
fn what_cannot_be_a_whole_run_is_not_written() {
    let mut volume = written(4, 0);
    let mut random = Random(5);
    let lsns: Vec<_> = (0..4).map(|_| volume.write(&mut random, &[9])).collect();
    let page = PageId(9);
    let without = |missing: usize| {
        let mut builder = RunBuilder::new(group(), Lsn::ZERO);
        for (at, batch) in volume.batches.iter().enumerate().filter(|(at, _)| *at != missing) {
            assert!(at < 4);
            builder.add_batch(batch, lsns[3], &Truncations::default());
        }
        builder
    };
    let finish = |builder: RunBuilder, to| builder.finish(to, PageId(0)..PageId(0)).map(|_| ());
    assert_eq!(finish(without(9), lsns[3]), Ok(()));
    assert!(matches!(finish(without(9), lsns[2]), Err(WriteError::Outside { .. })));
    for missing in 0..3 {
        assert!(matches!(finish(without(missing), lsns[3]), Err(WriteError::Hole { .. })), "{missing}");
    }
    // Reject an image that includes record 1 while record 1 is missing, and an image that is not known to be recent enough.
    let mut builder = RunBuilder::new(group(), lsns[0]);
    builder.add_image(&volume.page(page, lsns[1]), lsns[1]).expect("new enough");
    assert!(matches!(finish(builder, lsns[3]), Err(WriteError::Hole { .. })));
    let mut builder = RunBuilder::new(group(), lsns[1]);
    let old = builder.add_image(&volume.page(page, lsns[0]), lsns[0]);
    assert!(matches!(old, Err(WriteError::OldImage { .. })), "{old:?}");
    // Reject a duplicate record.
    let mut builder = without(9);
    builder.add_batch(&volume.batches[0], lsns[3], &Truncations::default());
    assert!(matches!(finish(builder, lsns[3]), Err(WriteError::Order { .. })));
}

#[test]
fn pages_with_many_records_are_known() {
    let (mut volume, mut random) = (Volume::new(), Random(9));
    volume.fill(&mut random, [3, 8].into_iter());
    let mut builder = RunBuilder::new(group(), volume.last(Lsn::MAX));
    // Pages 5 and 9 are created in this run, so they need an image only if they have more than a chunk of records. Only page 9
    // does.
    volume.fill(&mut random, [3, 8, 3, 5, 5, 5].into_iter().chain([9; 9]));
    volume.batches.iter().for_each(|batch| builder.add_batch(batch, Lsn::MAX, &Truncations::default()));
    assert_eq!(builder.pages_needing_image(8_000), [PageId(3), PageId(8), PageId(9)]);
    assert_eq!(builder.pages_needing_image(9_000), [PageId(3), PageId(9)]);
    assert_eq!(builder.pages_needing_image(80_000), []);
}

#[test]
fn void_records_are_left_out() {
    let mut volume = written(6, 0);
    let mut random = Random(7);
    let lsns: Vec<_> = (1..4).map(|page| volume.write(&mut random, &[page])).collect();
    let mut void = Truncations::default();
    void.insert(TruncationRange { epoch: VolumeEpoch(2), from: lsns[1], to: Lsn(1 << 40) })
        .expect("the first");
    let mut builder = RunBuilder::new(group(), Lsn::ZERO);
    volume.batches.iter().for_each(|batch| builder.add_batch(batch, Lsn::MAX, &void));
    let (finished, bytes) = builder.finish(lsns[1], PageId(0)..PageId(0)).expect("whole");
    let archive = MemoryArchive::new();
    let entries = block_on(async {
        archive.create(OBJECT, bytes).await.expect("created");
        read(&archive, &finished).await.expect("whole")
    });
    assert_eq!(entries.iter().map(|entry| entry.lsn).collect::<Vec<_>>(), lsns[..2]);
}

proptest! {
    /// Arbitrary bytes with valid checksums must cause neither a panic nor an allocation of the size that they claim.
    #[test]
    fn any_bytes_are_refused_or_read_without_panic(
        body in proptest::collection::vec(any::<u8>(), 0..300),
        numbers: [u8; 6],
        place in any::<bool>(),
    ) {
        let id = write(&written(8, 1), Lsn::ZERO).0.id;
        let mut bytes = RunHeader { id, sweep: PageId(0)..PageId(0) }.encode().to_vec();
        bytes.extend_from_slice(&body);
        let start = bytes.len();
        let mut offset = if place { start as u64 - u64::from(numbers[0]) % 60 } else { u64::from(numbers[3]) << 56 };
        for (count, width) in numbers[..3].iter().zip([32, 174, 12]) {
            let count = u32::from(count % 3);
            bytes.extend_from_slice(&offset.to_le_bytes());
            bytes.extend_from_slice(&count.to_le_bytes());
            offset = offset.saturating_add(u64::from(count * width));
        }
        let tables = (start as u64).saturating_sub(u64::from(numbers[4])) as usize;
        let crc = crc32c::crc32c_append(id.checksum(), &bytes[tables..]);
        bytes.extend_from_slice(&crc.to_le_bytes());
        bytes.extend_from_slice(&RUN_MAGIC);
        let finished = FinishedRun { id, bytes: bytes.len() as u64, seconds: None };
        let archive = MemoryArchive::new();
        block_on(async {
            archive.create(OBJECT, Bytes::from(bytes)).await.expect("created");
            let _ = read(&archive, &finished).await;
        });
    }
}
