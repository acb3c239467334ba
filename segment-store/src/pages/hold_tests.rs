//! Tests that log is retained until it is archived, even if no page needs it any more.

use std::time::Duration;

use super::tests::{fill, filled, round};
use crate::history::{HoldSpace, PATIENCE};
use crate::testing::{SEGMENT, block_on, read};

#[test]
fn log_is_kept_until_the_archive_has_it_or_too_much_is_kept() {
    block_on(async {
        let (node, _, mut writer) = filled(0).await;
        let (log, options) = (&node.log, node.context.options);
        let first = || log.hot.borrow().first_file();
        log.hold.begin(u64::MAX);
        for _ in 0..8 {
            fill(&node, &mut writer, 100).await.expect("filled");
            round(&node).await.expect("works");
        }
        assert!(first() == 1 && log.hold.released() > 4, "{:?}", log.hold);
        assert!(log.bytes_needed() <= options.log_budget_bytes + options.log_file_bytes);
        assert!(log.hot.borrow().bytes_used() > 2 * options.log_budget_bytes);
        for page in 0..42 {
            assert_eq!(read(&node, page, writer.last).await, writer.page(page, writer.last), "page {page}");
        }

        let share = |later| log.hold.backlog_share(node.context.host.now() + later, first(), &options);
        assert!(share(Duration::ZERO) <= 0.0, "an archive that takes nothing slows no writer");

        let archived = writer.vdl;
        log.hold.archived(SEGMENT, archived);
        round(&node).await.expect("works");
        assert_eq!(first(), log.hold.released(), "the log is freed once it is archived");
        assert!(node.store().segments()[&SEGMENT].segment.chain().log_start() <= archived);

        let before = first();
        log.hold.begin(3 * options.log_file_bytes);
        for _ in 0..8 {
            fill(&node, &mut writer, 100).await.expect("filled");
            round(&node).await.expect("works");
            assert!(log.hold.released() - first() <= 3, "{:?}", log.hold);
        }
        assert!(first() > before);
        let pause = node.materializer.pressure.pause_per_mib(SEGMENT.volume);
        assert!(share(Duration::ZERO) >= 1.0 && !pause.is_zero(), "the writer outruns a working archive");
        assert!(share(Duration::from_secs(60)) <= 0.0, "the archive has stopped");

        let (now, released) = (node.context.host.now(), log.hold.released());
        let free_to = |space, later| {
            log.hold.set_space(space);
            log.hold.free_to(now + later, first(), &node.store(), &options)
        };
        assert_eq!(free_to(HoldSpace::Exhausted, Duration::ZERO), first(), "a full node waits");
        assert_eq!(log.hold.files_awaited(now, first()), 3);
        log.hold.archived(SEGMENT, archived.advance(1));
        assert_eq!(free_to(HoldSpace::Exhausted, PATIENCE), first(), "the archive advances");
        assert_eq!(free_to(HoldSpace::Tight, 2 * PATIENCE), first(), "the disk still has space");
        assert_eq!(log.hold.files_awaited(now + 2 * PATIENCE, first()), 0);
        assert_eq!(free_to(HoldSpace::Exhausted, 2 * PATIENCE), released, "the archive has stalled");
    });
}
