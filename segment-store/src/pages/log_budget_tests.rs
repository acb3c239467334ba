//! Tests that the log files of an idle node return to the log budget.

use std::rc::Rc;
use std::time::Duration;

use super::tests::{fill, round};
use crate::disk::memory::{Image, MemoryDisk};
use crate::log;
use crate::node::{Node, NodeOptions};
use crate::testing::{Clock, SEGMENT, Writer, block_on, create, open_with, options, read, submit};

struct LoadedNode {
    node: Rc<Node>,
    disk: Rc<MemoryDisk>,
    clock: Clock,
    writer: Writer,
}

impl LoadedNode {
    async fn open(image: Image, budget_files: u64, writer: Writer) -> LoadedNode {
        let (disk, clock) = (Rc::new(MemoryDisk::from_image(image)), Clock::default());
        let options = NodeOptions { log_budget_bytes: budget_files * options().log_file_bytes, ..options() };
        let node = open_with(disk.clone(), &clock, options).await.expect("opens");
        LoadedNode { node, disk, clock, writer }
    }

    async fn new(budget_files: u64) -> LoadedNode {
        let new = LoadedNode::open(Image::new(), budget_files, Writer::new(1)).await;
        submit(&new.node, vec![create(1)]).await.expect("created");
        new
    }

    async fn load(&mut self) {
        for _ in 0..6 {
            fill(&self.node, &mut self.writer, 100).await.expect("filled");
            round(&self.node).await.expect("works");
        }
    }

    /// Lets time pass without writes, and returns the number of log files, with the spare one even if it is yet to come.
    async fn files_after(&self, seconds: u64) -> u64 {
        for _ in 0..seconds / 5 {
            self.clock.pass(Duration::from_secs(5));
            round(&self.node).await.expect("works");
        }
        let coming = self.node.log.hot.borrow().spare_file_count() == 0;
        self.disk.image().keys().filter_map(|name| log::file_number(name)).count() as u64 + u64::from(coming)
    }

    async fn check_pages(&self) {
        for page in 0..42 {
            let at = self.writer.last;
            assert_eq!(read(&self.node, page, at).await, self.writer.page(page, at), "page {page}");
        }
    }
}

#[test]
fn an_idle_node_returns_to_its_budget_and_takes_the_next_load() {
    block_on(async {
        for budget_files in [2, 4] {
            let mut loaded = LoadedNode::new(budget_files).await;
            for _ in 0..2 {
                loaded.load().await;
                assert!(loaded.files_after(20).await > budget_files, "a pause keeps the files for reuse");
                assert_eq!(loaded.files_after(60).await, budget_files);
                loaded.check_pages().await;
            }
            let restarted = LoadedNode::open(loaded.disk.image(), budget_files, loaded.writer.clone()).await;
            restarted.check_pages().await;
        }
    });
}

#[test]
fn an_idle_node_keeps_the_log_that_the_archive_lacks() {
    block_on(async {
        let mut loaded = LoadedNode::new(2).await;
        loaded.node.log.hold.begin(u64::MAX);
        loaded.load().await;
        assert!(loaded.files_after(80).await > 4);
        assert_eq!(loaded.node.log.hot.borrow().first_file(), 1);
        loaded.node.log.hold.archived(SEGMENT, loaded.writer.last);
        assert_eq!(loaded.files_after(10).await, 2);
        loaded.check_pages().await;
    });
}
