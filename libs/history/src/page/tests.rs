use sextant_redo::{NodeId, PageId, Truncations, page};

use super::*;
use crate::archive::{Fault, MemoryArchive};
use crate::fold::fold;
use crate::list::Sweep;
use crate::run::RunBuilder;
use crate::testing::{Random, Volume, block_on, group};

/// Archives the log in (`from`, `to`] with images of the given pages as of `to`. Time advances one second per mini-transaction.
async fn archive_run(
    archive: &MemoryArchive,
    list: &mut RunList,
    volume: &Volume,
    (from, to): (Lsn, Lsn),
    images: &[u64],
) {
    let mut builder = RunBuilder::new(group(), from);
    for (at, batch) in volume.batches.iter().enumerate() {
        builder.add_batch(batch, to, &Truncations::default());
        if batch.header().last > from && batch.header().last <= to {
            builder.add_second(1_000 + at as u32, batch.header().last);
        }
    }
    for image in images.iter().map(|page| volume.page(PageId(*page), to)) {
        builder.add_image(&image, to).expect("new enough");
    }
    let (finished, bytes) = builder.finish(to, PageId(0)..PageId(0)).expect("whole");
    let info = finished.run_list_entry(1, from.0);
    archive.create(&group().object(&info.object), bytes).await.expect("created");
    list.push(info);
}

struct Past {
    volume: Volume,
    archive: MemoryArchive,
    list: RunList,
    /// The LSN boundaries between runs.
    cuts: Vec<Lsn>,
}

/// Builds six runs of 20 mini-transactions each over pages 0 to 7. Run 2 has images of all pages.
fn past(seed: u64) -> Past {
    let (mut volume, mut random, archive) = (Volume::new(), Random(seed), MemoryArchive::new());
    let (mut list, mut cuts) = (RunList::empty(NodeId(1), Lsn::ZERO), vec![Lsn::ZERO]);
    block_on(async {
        for run in 0..6 {
            for _ in 0..20 {
                let page = random.below(8);
                volume.write(&mut random, &[page]);
            }
            let range = (cuts[run], volume.last(Lsn::MAX));
            let images: &[u64] = if run == 2 { &[0, 1, 2, 3, 4, 5, 6, 7] } else { &[] };
            archive_run(&archive, &mut list, &volume, range, images).await;
            cuts.push(range.1);
        }
    });
    Past { volume, archive, list, cuts }
}

impl Past {
    fn read(&self, beginning: VolumeStart, page: u64, point: Lsn) -> Result<PastPage, PageHistoryError> {
        let history = GroupHistory::new(&self.archive, group(), self.list.clone(), beginning);
        block_on(history.reconstruct_page(PageId(page), point, self.volume.last(point)))
    }

    fn page(&self, page: u64, point: Lsn) -> Result<Page, PageHistoryError> {
        self.read(VolumeStart::Empty, page, point).map(|past| match past {
            PastPage::Whole(page) => page,
            PastPage::OnOrigin(chain) => panic!("not a branch: {chain:?}"),
        })
    }
}

#[test]
fn every_page_as_of_every_point_is_what_it_was() {
    let past = past(1);
    for batch in &past.volume.batches {
        for point in [Lsn(batch.header().last.0 - 1), batch.header().last, Lsn(batch.header().last.0 + 1)] {
            for page in 0..9 {
                let wanted = past.volume.page(PageId(page), point);
                assert!(past.page(page, point) == Ok(wanted), "page {page} as of {point}");
            }
        }
    }
}

#[test]
fn nothing_is_made_across_a_gap_or_beyond_the_archive() {
    let mut past = past(2);
    let [_, _, _, after_images, before_gap, after_gap, end] = past.cuts[..] else { panic!("six runs") };
    past.list.runs.remove(4);
    assert!(past.page(1, before_gap).is_ok());
    assert!(matches!(past.page(1, Lsn(before_gap.0 + 200)), Err(PageHistoryError::Gap { .. })));
    assert!(matches!(past.page(1, after_gap), Err(PageHistoryError::Gap { from, .. }) if from == before_gap));
    assert!(matches!(past.page(1, end), Err(PageHistoryError::Gap { .. })));
    past.list.archived = after_images;
    past.list.runs.truncate(3);
    assert!(matches!(past.page(1, end), Err(PageHistoryError::NotArchived { .. })));
    // Without the first runs, only pages with an image can be reconstructed; a page with no entries has unknown contents.
    past.list.runs.drain(..2);
    assert_eq!(past.page(1, after_images), Ok(past.volume.page(PageId(1), after_images)));
    assert!(matches!(past.page(8, after_images), Err(PageHistoryError::BeforeHistory { .. })));
    // A complete sweep proves that a page with no entries was never written.
    past.list.sweeps.push(Sweep { from: past.cuts[2], to: after_images, highest: after_images });
    assert_eq!(past.page(8, after_images), Ok(past.volume.page(PageId(8), Lsn::ZERO)));
    // A sweep whose first run was deleted no longer proves that a page was never written.
    past.list.sweeps[0].from = past.cuts[1];
    assert!(matches!(past.page(8, after_images), Err(PageHistoryError::BeforeHistory { .. })));
}

#[test]
fn images_alone_are_found_in_whatever_run_they_were_folded_into() {
    let (mut volume, mut random, archive) = (Volume::new(), Random(8), MemoryArchive::new());
    let mut list = RunList::empty(NodeId(1), Lsn::ZERO);
    let begin = volume.write(&mut random, &[5]);
    block_on(archive_run(&archive, &mut list, &volume, (Lsn::ZERO, begin), &[]));
    let swept = volume.write(&mut random, &[6]);
    block_on(archive_run(&archive, &mut list, &volume, (begin, swept), &[]));
    block_on(archive_run(&archive, &mut list, &volume, (swept, swept), &[5, 6]));
    let end = volume.write(&mut random, &[7]);
    block_on(archive_run(&archive, &mut list, &volume, (swept, end), &[]));
    list.sweeps.push(Sweep { from: swept, to: swept, highest: swept });
    // The first run is no longer needed.
    list.runs.remove(0);
    for old in [0..1, 0..2, 1..3, 0..3] {
        let (mut list, old) = (list.clone(), list.runs[old].to_vec());
        assert!(
            list.replace(&old, block_on(fold(&archive, group(), &old, 2, old.len() as u64)).expect("folded"))
        );
        let history = GroupHistory::new(&archive, group(), list, VolumeStart::Empty);
        for (page, point) in (0..8).flat_map(|page| [(PageId(page), swept), (PageId(page), end)]) {
            let Ok(PastPage::Whole(found)) = block_on(history.reconstruct_page(page, point, point)) else {
                panic!("{page:?} as of {point:?}")
            };
            assert!(found == volume.page(page, point), "{page:?} as of {point:?}");
        }
    }
}

#[test]
fn a_branch_tells_what_its_origin_had_of_pages_that_it_has_logged_since() {
    let (mut volume, mut random, archive) = (Volume::new(), Random(4), MemoryArchive::new());
    let (begin, point) = (Lsn(50), volume.write(&mut random, &[3]));
    volume.log_copy_from_origin(1, Some(b"as it was"));
    volume.log_copy_from_origin(2, None);
    let middle = volume.write(&mut random, &[1, 2]);
    let end = volume.write(&mut random, &[4]);
    let mut list = RunList::empty(NodeId(1), begin);
    for range in [(begin, middle), (middle, end)] {
        block_on(archive_run(&archive, &mut list, &volume, range, &[]));
    }
    let history = GroupHistory::new(&archive, group(), list, VolumeStart::Branch(begin));
    let read = |page| block_on(history.reconstruct_page(PageId(page), point, point)).expect("readable");
    let before = |page| block_on(history.own_copy_of_origin_page(PageId(page), point)).expect("readable");
    assert!(matches!(read(3), PastPage::Whole(_)));
    for page in [1, 2, 4, 5] {
        assert!(matches!(read(page), PastPage::OnOrigin(chain) if chain.is_empty()), "page {page}");
    }
    let found = before(1).expect("it was brought");
    assert_eq!((found.lsn(), page::id(&found.0)), (begin, PageId(1)));
    assert!(found.0[page::PAGE_HEADER_SIZE..].starts_with(b"as it was\0"));
    assert!(before(2) == Some(Page::zero()));
    assert!(before(4).is_none(), "an earlier build does not say it");
    assert!(before(5).is_none(), "there is no record of it");
}

#[test]
fn a_branch_takes_from_its_origin_what_it_has_not_written() {
    let mut past = past(3);
    // The branch and its archive start where the first run ended.
    let (begin, point) = (past.cuts[1], past.cuts[2]);
    past.list.runs.remove(0);
    for page in 0..9 {
        let read = past.read(VolumeStart::Branch(begin), page, point).expect("readable");
        let PastPage::OnOrigin(chain) = read else { continue };
        let origin = past.volume.page(PageId(page), begin);
        assert_eq!(chain.build(origin), Ok(past.volume.page(PageId(page), point)));
    }
    assert!(matches!(past.read(VolumeStart::Branch(begin), 8, begin), Ok(PastPage::OnOrigin(_))));
    let history = GroupHistory::new(&past.archive, group(), past.list.clone(), VolumeStart::Branch(begin));
    let scanned = block_on(async {
        let (mut scan, mut scanned) = (history.scan(point, past.volume.last(point)).await.expect("whole"), 0);
        while let Some((page, found)) = scan.next().await.expect("whole") {
            let found = match found {
                PastPage::Whole(found) => found,
                PastPage::OnOrigin(chain) => chain.build(past.volume.page(page, begin)).expect("it follows"),
            };
            assert_eq!(found, past.volume.page(page, point));
            scanned += 1;
        }
        scanned
    });
    assert!(scanned > 3, "{scanned} pages changed in the branch");
    // Pages with an image in the branch no longer need the origin; pages that the branch never wrote still do.
    let images = (begin, begin);
    let mut list = RunList::empty(NodeId(1), begin);
    block_on(archive_run(&past.archive, &mut list, &past.volume, images, &[0, 1, 2, 3, 4, 5, 6, 7]));
    past.list.runs.insert(0, list.runs.remove(0));
    past.list.sweeps.push(Sweep { from: begin, to: begin, highest: begin });
    for (page, point) in (0..9).flat_map(|page| [(page, begin), (page, point)]) {
        match past.read(VolumeStart::Branch(begin), page, point).expect("readable") {
            PastPage::Whole(found) => assert_eq!(found, past.volume.page(PageId(page), point)),
            PastPage::OnOrigin(chain) => {
                let is_unwritten = past.volume.page(PageId(page), point).lsn() == Lsn::ZERO;
                assert!(is_unwritten && chain.is_empty(), "page {page} has an image");
            }
        }
    }
}

#[test]
fn a_missing_or_damaged_run_is_named_with_the_page() {
    let past = past(4);
    let object = group().object(&past.list.runs[1].object);
    past.archive.corrupt(&object, |bytes| {
        let end = bytes.len();
        bytes[end - 60] ^= 1;
    });
    let error = past.page(3, past.cuts[2]).expect_err("damaged");
    let text = error.to_string();
    assert!(text.contains(&object) && text.contains("page:3") && !error.is_run_list_stale(), "{text}");
    block_on(past.archive.delete(&object)).expect("deleted");
    assert!(past.page(3, past.cuts[2]).expect_err("missing").is_run_list_stale());
    assert!(past.page(3, past.cuts[3]).is_ok(), "images of the run above it need nothing below");
    past.archive.set_faults(|_| Some(Fault::Away));
    assert!(past.page(3, past.cuts[3]).expect_err("away").is_retryable());
}

#[test]
fn a_long_search_down_reads_many_runs_at_once() {
    let (mut volume, mut random, archive) = (Volume::new(), Random(5), MemoryArchive::new());
    let (mut list, mut from) = (RunList::empty(NodeId(1), Lsn::ZERO), Lsn::ZERO);
    volume.write(&mut random, &[77]);
    block_on(async {
        for _ in 0..60 {
            let to = volume.write(&mut random, &[1]);
            archive_run(&archive, &mut list, &volume, (from, to), &[]).await;
            from = to;
        }
        let history = GroupHistory::new(&archive, group(), list, VolumeStart::Empty);
        let read = history.reconstruct_page(PageId(77), from, from).await.expect("readable");
        let PastPage::Whole(found) = read else { panic!("not a branch") };
        assert_eq!((page::lsn(&found.0), history.open.borrow().len()), (Lsn(100), 60));
    });
}

#[test]
fn a_time_leads_to_the_point_at_which_it_was_over() {
    let past = past(6);
    let history = GroupHistory::new(&past.archive, group(), past.list.clone(), VolumeStart::Empty);
    for (at, batches) in past.volume.batches.windows(2).enumerate() {
        let points = block_on(history.lsns_at_second(1_000 + at as u32));
        assert_eq!(points, Ok(vec![batches[1].header().last]), "second {at}");
    }
    assert_eq!(block_on(history.lsns_at_second(999)), Ok(vec![]));
    assert_eq!(block_on(history.lsns_at_second(1_119)), Ok(vec![]), "it is not over yet");
}

#[test]
fn a_reader_of_all_pages_gets_many_with_one_request() {
    use crate::archive::{MemoryArchive, Operation, create_uniquely_named};
    use crate::run::RunBuilder;
    use crate::testing::{Random, Volume, group};

    let (archive, mut volume) = (MemoryArchive::new(), Volume::new());
    // Write 8 MiB of incompressible data.
    volume.fill(&mut Random(1), 0..1024);
    let (mut builder, point) = (RunBuilder::new(group(), Lsn::ZERO), volume.last(Lsn::MAX));
    volume.batches.iter().for_each(|batch| builder.add_batch(batch, point, &Default::default()));
    assert_eq!(builder.pages_needing_image(4096), [], "a page that was written once needs no image");
    let (run, bytes) = builder.finish(point, PageId(0)..PageId(0)).expect("a run");
    block_on(create_uniquely_named(&archive, &group().object(&run.run_list_entry(1, 1).object), bytes))
        .expect("stored");
    let mut list = RunList::empty(Default::default(), Lsn::ZERO);
    list.push(run.run_list_entry(1, 1));
    let reads = Rc::new(std::cell::Cell::new(0));
    let counted = reads.clone();
    archive.set_faults(move |operation| {
        counted.set(counted.get() + usize::from(matches!(operation, Operation::Read(_))));
        None
    });
    let mut history = GroupHistory::new(&archive, group(), list, VolumeStart::Empty);
    history.use_cache(Rc::new(ChunkCache::new(2 << 20)));
    for page in (0..1024).map(PageId) {
        let found = block_on(history.reconstruct_page(page, point, point)).expect("readable");
        assert!(matches!(found, PastPage::Whole(found) if found == volume.page(page, point)), "{page:?}");
    }
    assert!(reads.get() <= 6, "{} requests", reads.get());
}

#[test]
fn a_page_with_records_in_every_run_takes_few_round_trips() {
    use std::cell::Cell;
    use std::task::{Context, Poll, Waker};

    let (mut volume, mut random, archive) = (Volume::new(), Random(5), MemoryArchive::new());
    let (mut list, mut point) = (RunList::empty(NodeId(1), Lsn::ZERO), Lsn::ZERO);
    for _ in 0..30 {
        // A small run would need no request after it is opened.
        volume.fill(&mut random, 2..5);
        let to = volume.write(&mut random, &[1]);
        block_on(archive_run(&archive, &mut list, &volume, (point, to), &[]));
        point = to;
    }
    // The mock archive answers each request one round later, so `round` counts sequential round trips.
    let round = Rc::new(Cell::new(0));
    let clock = round.clone();
    archive.set_faults(move |_| {
        let (clock, sent) = (clock.clone(), clock.get());
        Some(Fault::Slow(Box::pin(std::future::poll_fn(move |cx| {
            cx.waker().wake_by_ref();
            if clock.get() > sent { Poll::Ready(()) } else { Poll::Pending }
        }))))
    });
    let mut history = GroupHistory::new(&archive, group(), list, VolumeStart::Empty);
    history.use_cache(Rc::new(ChunkCache::new(2 << 20)));
    let mut read = Box::pin(history.reconstruct_page(PageId(1), point, point));
    let found = loop {
        match read.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(found) => break found.expect("readable"),
            Poll::Pending => round.set(round.get() + 1),
        }
    };
    assert!(matches!(found, PastPage::Whole(found) if found == volume.page(PageId(1), point)));
    assert_eq!(round.get(), 6, "two round trips to open runs, three for single chunks, and one for the rest");
}
