//! The task that keeps an empty log file ready for when the active one is full.
//!
//! A new file is zero-filled once. Doing that at full speed stalls appends and commits for some tenths of a
//! second, and longer if several nodes on one device fill their files together. The next file is therefore
//! zero-filled gradually, as the active file fills.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::Notify;

use crate::NodeError;
use crate::context::Context;
use crate::disk::{self, FileId, ZeroFillPacer};
use crate::history::{PATIENCE, RECENT_FILES};
use crate::log::{self, NodeLog};
use crate::metrics::METRICS;
use crate::outage::Outage;

/// The delay before retrying to create a log file on a full device.
const FULL_RETRY: Duration = Duration::from_secs(1);
/// How often to look for a freed log file while the disk has too little room for a new one.
const RECYCLE_RETRY: Duration = Duration::from_millis(50);
/// The disk counts as full if no log file has been freed after this long.
const RECYCLE_WAIT: Duration = Duration::from_secs(10);

/// Creates or recycles the next log file in the background.
pub(crate) struct LogPreallocator {
    context: Rc<Context>,
    log: Rc<NodeLog>,
    materializer_wake: Rc<Notify>,
    requested: Notify,
    /// Notified when an empty file is ready or cannot be created.
    settled: Notify,
    /// Controls how much of the new file should be zero-filled by now.
    pacer: RefCell<ZeroFillPacer>,
    /// Tracks whether, and since when, the device has no space for another log file.
    pub(crate) no_space: Outage,
}

impl LogPreallocator {
    pub(crate) fn new(
        context: Rc<Context>,
        log: Rc<NodeLog>,
        materializer_wake: Rc<Notify>,
    ) -> Rc<LogPreallocator> {
        Rc::new(LogPreallocator {
            context,
            log,
            materializer_wake,
            requested: Notify::new(),
            settled: Notify::new(),
            pacer: RefCell::default(),
            no_space: Outage::default(),
        })
    }

    /// Advances zero-filling of the next file to match the active one. Called whenever the log has grown or needs a file.
    pub(crate) fn keep_up(&self) {
        let log = self.log.hot.borrow();
        if log.spare_file_count() == 0 {
            self.requested.notify_one();
            self.pacer.borrow().raise_target(log.zero_fill_target());
        }
    }

    /// Waits until an empty file is ready. Returns false if the device is full.
    pub(crate) async fn file_ready(&self) -> bool {
        self.keep_up();
        if !self.no_space.is_on() {
            self.settled.notified().await;
        }
        !self.no_space.is_on() || self.log.hot.borrow().spare_file_count() > 0
    }

    /// Lets the next file be zero-filled at full speed. It is for tests that do not run the tasks that normally advance the
    /// zero-filling.
    #[cfg(test)]
    pub(crate) fn all_is_due(&self) {
        self.pacer.borrow().raise_target(self.context.options.log_file_bytes);
    }

    /// Keeps one empty log file ready until the node fails.
    pub(crate) async fn run(self: Rc<LogPreallocator>) {
        while !self.context.has_failed() {
            if self.log.hot.borrow().spare_file_count() > 0 {
                self.requested.notified().await;
                continue;
            }
            self.wait_for_recycling().await;
            let number = self.log.hot.borrow().next_file_number();
            match self.take_or_create_file(number).await {
                Ok(file) => {
                    self.log.hot.borrow_mut().add_spare(number, file);
                    if self.context.space.lacks_log_file.take() || self.context.space.is_tight() {
                        // The materializer admits the appends that were delayed.
                        self.materializer_wake.notify_one();
                    }
                    if self.no_space.end() {
                        tracing::info!("disk space is available again; accepting log writes");
                    }
                    self.settled.notify_one();
                }
                Err(error) if disk::is_out_of_space(&error) => {
                    self.context.space.lacks_log_file.set(true);
                    if self.no_space.begin(self.context.host.now()) {
                        METRICS.error("disk_full");
                        tracing::error!(
                            %error,
                            "the device is full: log writes will be rejected once the active log file is full; reads continue"
                        );
                    }
                    self.settled.notify_one();
                    self.context.host.sleep(FULL_RETRY).await;
                }
                Err(error) => {
                    let place = format!("making {}", log::file_name(number));
                    self.context.fail(NodeError::disk(place)(error));
                }
            }
        }
    }

    /// Whether a new file would take the space that the pages of the existing log need. Two files always may.
    fn must_recycle(&self) -> bool {
        self.context.space.spare_files() < 2 && self.log.hot.borrow().file_count() >= 2
    }

    /// Gives the materializer time to free a file, if none may be created. Also gives a working archive time,
    /// so that its backlog does not take the last space from the pages.
    async fn wait_for_recycling(&self) {
        let Context { host, space, .. } = &*self.context;
        let began = host.now();
        let must_wait = || {
            let awaited = self.log.hold.files_awaited(host.now(), self.log.hot.borrow().first_file());
            let limit = if awaited > 0 { RECYCLE_WAIT + PATIENCE } else { RECYCLE_WAIT };
            (self.must_recycle() || awaited > RECENT_FILES) && host.now() < began + limit
        };
        while self.log.empty_files.borrow().is_empty() && !self.no_space.is_on() && must_wait() {
            space.lacks_log_file.set(true);
            host.sleep(RECYCLE_RETRY).await;
        }
    }

    /// Provides an empty log file with this number, by renaming a freed file or creating a new one.
    pub(crate) async fn take_or_create_file(&self, number: u32) -> std::io::Result<FileId> {
        let name = log::file_name(number);
        let empty = self.log.empty_files.borrow_mut().pop();
        let (file, how) = match empty {
            Some((before, file)) => {
                self.context.disk.rename(&log::file_name(before), &name).await?;
                (file, "reused")
            }
            None if self.must_recycle() => return Err(std::io::ErrorKind::StorageFull.into()),
            None => (self.create_file(&name).await?, "made"),
        };
        METRICS.log_files.with_label_values(&[how]).inc();
        Ok(file)
    }

    async fn create_file(&self, name: &str) -> std::io::Result<FileId> {
        let pacer = ZeroFillPacer::default();
        // After the disk was full, write the whole file without pacing, since only that proves that there is space again.
        pacer.raise_target(match self.no_space.is_on() {
            true => self.context.options.log_file_bytes,
            false => self.log.hot.borrow().zero_fill_target(),
        });
        let pace = pacer.limit_handle();
        self.pacer.replace(pacer);
        self.context.disk.create_in_step(name, self.context.options.log_file_bytes, pace).await
    }
}
