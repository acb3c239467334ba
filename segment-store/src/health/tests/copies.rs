//! Tests which pages a copy takes after it was away for longer than its peers retain log.

use std::ops::Range;

use sextant_redo::patch::Patch;
use sextant_redo::{BatchBuilder, Mtr, Page, RecordLinks, VolumeEpoch};

use super::*;

/// Pages in two map blocks, which [`Group::fill`] does not change.
const COLD: Range<u64> = 500..800;
/// The number of pages that [`Group::fill`] changes.
const HOT: usize = 40;

async fn change(group: &Group, writer: &mut Writer, ids: &[u64], pages: Range<u64>) {
    let changes: Vec<(u64, u8)> = pages.map(|page| (page, 1)).collect();
    group.append(ids, &writer.batch(&changes)).await;
}

/// Writes to nodes 1 and 2 until they have freed all earlier log.
async fn outrun(group: &Group, writer: &mut Writer) {
    let before = writer.last;
    group.fill(writer, &[1, 2], 900).await;
    let start = |id| group.node(id).segments.borrow().segments()[&SEGMENT].segment.chain().log_start();
    until("the others have freed log", || start(1) > before && start(2) > before).await;
}

async fn has_caught_up(group: &Group, writer: &Writer) {
    until("everything is there", || group.scl(3) == writer.last).await;
    for page in writer.pages.keys() {
        let made = read(&group.node(3), page.0, writer.last).await;
        assert_eq!(made, writer.page(page.0, writer.last));
    }
}

#[test]
fn only_changed_pages_are_sent_unless_the_peers_are_old() {
    for (are_old, sent) in [(false, HOT + 1), (true, HOT + COLD.count())] {
        block_on(async {
            let ((group, disks), mut writer) = (group().await, Writer::new(1));
            group.are_old.set(are_old);
            change(&group, &mut writer, &[1, 2, 3], COLD).await;
            change(&group, &mut writer, &[1, 2], 700..701).await;
            outrun(&group, &mut writer).await;
            heal(&group, 3);
            has_caught_up(&group, &writer).await;
            assert_eq!(group.images_sent.get(), sent);
            add(&group, 3, disks[2].image()).await;
            has_caught_up(&group, &writer).await;
        });
    }
}

#[test]
fn a_deallocated_page_is_copied_without_an_image() {
    block_on(async {
        let ((group, _disks), mut writer) = (group().await, Writer::new(1));
        change(&group, &mut writer, &[1, 2, 3], COLD).await;
        let (page, lsn, before) = (PageId(COLD.end - 1), writer.next, writer.last);
        let (mut builder, mut mtr) = (BatchBuilder::new(SEGMENT, VolumeEpoch(1)), Mtr::new());
        let at = mtr.add_page(page, before);
        mtr.patch(at, Patch::DEALLOCATE);
        let links = RecordLinks { lsn, prev_volume: before, prev_pg: before, is_cpl: true };
        (writer.last, writer.next) = (lsn, lsn.advance(builder.push(links, &mtr.changes()[0]) as u64));
        writer.pages.insert(page, vec![Page::deallocated(page, lsn)]);
        group.append(&[1, 2], &builder.seal(before, before).1).await;
        outrun(&group, &mut writer).await;
        heal(&group, 3);
        has_caught_up(&group, &writer).await;
        assert_eq!(group.images_sent.get(), HOT);
    });
}

#[test]
fn a_copy_that_a_crash_interrupts_and_the_log_outruns_continues() {
    block_on(async {
        let ((group, disks), mut writer) = (group().await, Writer::new(1));
        change(&group, &mut writer, &[1, 2, 3], 900..1000).await;
        change(&group, &mut writer, &[1, 2], COLD).await;
        outrun(&group, &mut writer).await;
        group.images_max.set(Some(1));
        heal(&group, 3);
        let crashed = group.node(3);
        let copying = || crashed.segments.borrow().segments()[&SEGMENT].segment.copy_in_progress();
        until("the copy has begun", || copying().is_some()).await;
        let image = disks[2].image();
        crashed.context.fail(crate::NodeError::Runtime(std::io::Error::other("killed")));

        outrun(&group, &mut writer).await;
        group.images_sent.set(0);
        group.images_max.set(None);
        add(&group, 3, image).await;
        heal(&group, 3);
        has_caught_up(&group, &writer).await;
        assert_eq!(group.images_sent.get(), COLD.count() + 2 * HOT, "only the hot pages are copied again");
    });
}

#[test]
fn log_below_the_copy_point_is_not_retained_for_the_archive() {
    block_on(async {
        let ((group, _disks), mut writer) = (group().await, Writer::new(1));
        change(&group, &mut writer, &[1, 2, 3], 900..1000).await;
        change(&group, &mut writer, &[1, 2], COLD).await;
        outrun(&group, &mut writer).await;
        let (node, hold) = (group.node(3), crate::history::ArchiveHold::default());
        hold.begin(u64::MAX);
        let free_to = || {
            hold.release(2, &node.store());
            hold.free_to(Duration::ZERO, 1, &node.store(), &node.context.options)
        };
        assert_eq!(free_to(), 1);
        // Log above the copy point would go into the same file, which would then be retained for it.
        group.withholds_log.set(true);
        group.images_max.set(Some(1));
        heal(&group, 3);
        let copying = || node.store().segments()[&SEGMENT].segment.copy_in_progress();
        until("the copy has begun", || copying().is_some()).await;
        assert_eq!(free_to(), 2);
    });
}

#[test]
fn damaged_log_of_a_page_that_was_not_copied_is_repaired() {
    block_on(async {
        let ((group, disks), mut writer) = (group().await, Writer::new(1));
        change(&group, &mut writer, &[1, 2, 3], 500..501).await;
        let node = group.node(3);
        let record = node.segments.borrow().segments()[&SEGMENT].pages.plan(PageId(500), Lsn::MAX).records[0];
        rot(&disks[2], &file_name(record.batch.file()), record.address().offset() as usize + 2);
        node.log.cache.replace(crate::log::LogCache::new(0));
        outrun(&group, &mut writer).await;
        heal_and_scrub(&group, 3, Duration::from_secs(3600));
        until("everything is there", || group.scl(3) == writer.last).await;
        let (page, read_point, required_scl) = (PageId(500), writer.last, writer.last);
        let ask = Request::ReadPage { segment: SEGMENT, epochs: epochs(1), page, read_point, required_scl };
        eventually("the page is served", async || {
            matches!(group.ask(NodeId(3), ask.clone()).await, Reply::Page { .. }).then_some(())
        })
        .await;
        has_caught_up(&group, &writer).await;
    });
}
