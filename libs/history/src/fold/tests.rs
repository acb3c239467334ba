use bytes::Bytes;
use sextant_redo::{Lsn, PageId, Truncations};

use super::*;
use crate::archive::{ArchiveError, Fault, MemoryArchive, Operation};
use crate::run::{Entry, RunBuilder};
use crate::testing::{Random, Volume, block_on, group};

/// Archives the log written since the last run, with images of every third page.
fn archive_run(archive: &MemoryArchive, volume: &Volume, runs: &mut Vec<RunInfo>) {
    let (from, to) = (runs.last().map_or(Lsn::ZERO, |run| run.to), volume.last(Lsn::MAX));
    let mut builder = RunBuilder::new(group(), from);
    volume.batches.iter().for_each(|batch| builder.add_batch(batch, to, &Truncations::default()));
    for page in volume.pages().step_by(3) {
        builder.add_image(&volume.page(page, to), to).expect("new enough");
    }
    builder.add_second(to.0 as u32 / 5_000 + 1, to);
    let sweep = PageId(runs.len() as u64)..PageId(runs.len() as u64 + 1);
    let (finished, bytes) = builder.finish(to, sweep).expect("whole");
    let info = finished.run_list_entry(1, runs.len() as u64);
    block_on(archive.create(&group().object(&info.object), bytes)).expect("created");
    runs.push(info);
}

fn open(archive: &MemoryArchive, info: &RunInfo) -> Run {
    let id = RunId { group: group(), from: info.from, to: info.to };
    block_on(Run::open(archive, &group().object(&info.object), id, info.bytes)).expect("whole")
}

fn entries(archive: &MemoryArchive, info: &RunInfo) -> Vec<Entry> {
    let run = open(archive, info);
    block_on(run.read_entries(archive, 0..run.chunk_count())).expect("whole")
}

#[test]
fn a_folded_run_has_all_that_its_parts_had() {
    let (mut volume, mut random) = (Volume::new(), Random(1));
    let (archive, mut runs) = (MemoryArchive::new(), Vec::new());
    for _ in 0..7 {
        for _ in 0..40 {
            let page = random.below(200);
            volume.write(&mut random, &[page, 200]);
        }
        archive_run(&archive, &volume, &mut runs);
    }
    let mut wanted: Vec<_> = runs.iter().flat_map(|run| entries(&archive, run)).collect();
    wanted.sort_by_key(Entry::key);
    wanted.dedup();
    let folded = block_on(fold(&archive, group(), &runs, 9, 9)).expect("folded");
    assert!(entries(&archive, &folded) == wanted, "{} entries", wanted.len());
    assert_eq!((folded.from, folded.to, folded.folds), (Lsn::ZERO, runs[6].to, 1));
    assert_eq!(folded.seconds, runs[0].seconds.zip(runs[6].seconds).map(|(a, b)| [a[0], b[1]]));
    let object = group().object(&folded.object);
    let header = block_on(archive.read(&object, 0..crate::run::RUN_HEADER_SIZE as u64)).expect("there");
    let sweep = crate::run::RunHeader::decode(&header).expect("whole").sweep;
    assert_eq!(sweep, PageId(6)..PageId(7));
}

#[test]
fn a_large_run_is_written_in_parts() {
    let (mut volume, mut random) = (Volume::new(), Random(2));
    let (archive, mut runs) = (MemoryArchive::new(), Vec::new());
    for _ in 0..2 {
        volume.fill(&mut random, 0..800);
        archive_run(&archive, &volume, &mut runs);
    }
    let folded = block_on(fold(&archive, group(), &runs, 9, 9)).expect("folded");
    assert!(folded.bytes > UPLOAD_PART_BYTES as u64, "{} bytes", folded.bytes);
    assert_eq!(entries(&archive, &folded).len(), 2 * (800 + 267));
}

#[test]
fn what_does_not_fit_together_is_not_folded() {
    let (mut volume, mut random) = (Volume::new(), Random(3));
    let (archive, mut runs) = (MemoryArchive::new(), Vec::new());
    for _ in 0..3 {
        volume.write(&mut random, &[1]);
        archive_run(&archive, &volume, &mut runs);
    }
    let apart = [runs[0].clone(), runs[2].clone()];
    let refused = block_on(fold(&archive, group(), &apart, 9, 9));
    assert!(matches!(refused, Err(FoldError::Apart { .. })), "{refused:?}");
    assert_eq!(block_on(fold(&archive, group(), &[], 9, 9)), Err(FoldError::Nothing));

    archive.set_faults(|operation| matches!(operation, Operation::Create(_)).then_some(Fault::Away));
    let away = block_on(fold(&archive, group(), &runs, 9, 9));
    assert!(
        matches!(away, Err(FoldError::Read(ReadError::Archive(ArchiveError::Unclear { .. })))),
        "{away:?}"
    );
    archive.set_faults(|_| None);

    let steps = std::cell::Cell::new(0);
    let interrupted = block_on(fold_interruptibly(&archive, group(), &runs, (9, 9), &|| {
        steps.replace(steps.get() + 1) == runs.len() + 2
    }));
    assert_eq!(interrupted, Err(FoldError::Interrupted));

    archive.corrupt(&group().object(&runs[1].object), |bytes| bytes[80] ^= 1);
    let damaged = block_on(fold(&archive, group(), &runs, 9, 9)).expect_err("damaged").to_string();
    assert!(damaged.contains(&runs[1].object), "{damaged}");
    assert_eq!(archive.names().len(), 3, "nothing half-made stays");
}

#[test]
fn a_fold_may_run_on_another_thread() {
    fn is_send<T: Send>(_: &T) {}
    let (mut volume, mut random) = (Volume::new(), Random(4));
    let (archive, mut runs) = (MemoryArchive::new(), Vec::new());
    volume.write(&mut random, &[1]);
    archive_run(&archive, &volume, &mut runs);
    let mut fold = Fold::new(vec![open(&archive, &runs[0])]).expect("a run");
    is_send(&fold);
    let Ok(Step::Read(ReadRequest { run: 0, object, range })) = fold.step() else {
        panic!("it has nothing yet")
    };
    assert!(range.start == 0 && object.ends_with(&runs[0].object));
    let cut = fold.supply_input(0, &Bytes::new()).expect_err("too few bytes");
    assert!(cut.to_string().contains(&object), "{cut}");
}
