//! Builds, compresses and stores archive runs and lists. This is the part of the archiver that accesses the archive. It runs on
//! its own thread ([`super::archive_worker`]) and has one job at a time for each group.
//!
//! Invariant: a run is started from a list that names this node as keeper and was the newest when last seen. After any failure
//! that list is discarded, and the newest list is read again before the next run.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

use bytes::Bytes;
use sextant_history::archive::{Archive, ArchiveError, create_uniquely_named, probe};
use sextant_history::fold::FoldError;
use sextant_history::list;
use sextant_history::list::{
    DescriptionTimestamp, DocumentError, NewestVersion, RunList, Sweep, SweepProgress,
};
use sextant_history::marker::ArchiveMarker;
use sextant_history::name::Group;
use sextant_history::retention::{declare_window, longest_window};
use sextant_history::run::{ReadError, RunBuilder, WriteError};
use sextant_history::survey::{MISSING_KEY_RENEWAL_SECS, clear_key_missing, mark_key_missing};
use sextant_history::volume::{VolumeHistory, VolumeHistoryError};
use sextant_meta::MetaError;
use sextant_redo::points::ContiguousChain;
use sextant_redo::wire::SegmentError;
use sextant_redo::{
    Batch, BatchError, ClusterId, Lsn, NodeId, Page, PageId, PgId, RecordLinks, SegmentId, Truncations,
    VolumeId,
};
use tokio::sync::{Mutex, OnceCell};

use super::archive_schedule::ListSummary;
use super::audit::Scrubbed;
use super::clock::{AgreedClock, Clocks};
use super::dropped_origins::OrphanedClone;
use super::identity::Identity;
use super::maintenance::Maintenance;
use super::retention_policy;
use super::retention_policy::{Described, Describer, IsEncrypted};
use super::volume_chain::LastLsns;

/// A page with this many bytes of records in a run also gets an image, so that readers need not replay them.
const BUSY_BYTES: usize = 4096;
/// Seconds between scans for objects that no list refers to any more.
pub(super) const CLEAN_AGAIN_S: u64 = 3600;
/// The maximum bytes of other groups' runs that one call of `follow_volume_chain` reads. Reading that much takes a few seconds,
/// during which group 0 archives nothing.
const FOLLOWED_BYTES: u64 = 1 << 30;

/// Why archiving failed. The affected log is retained.
#[derive(Debug, thiserror::Error)]
pub(crate) enum HistoryError {
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error(transparent)]
    Document(#[from] DocumentError),
    #[error("cannot build an archive run from the local log: {0}")]
    Run(#[from] WriteError),
    #[error("a batch that was read for the archive is damaged: {0}")]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Fold(#[from] FoldError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error("cannot store the archive's marker in the data folder: {0}")]
    Marker(std::io::Error),
    #[error("cannot read data to archive: {0}")]
    Unreadable(#[from] SegmentError),
    #[error("local log was recycled before it could be archived")]
    Freed,
    #[error("a page is unreadable, so the archive cannot get a complete set of page images")]
    Stuck,
    #[error("the new archive run is based on an outdated run list")]
    Superseded,
    #[error("the archive has another history of the volume; backups resume when its writer is restarted")]
    Forked,
    #[error("the thread that writes to the archive has ended")]
    Gone,
    #[error("cannot determine whether the volume is encrypted: {0}")]
    Unsure(#[from] MetaError),
    #[error("cannot look up the volume in the metadata: {0}")]
    Undescribed(MetaError),
    /// The volume is encrypted, but this node has no archive key. This has already been logged and recorded in the archive.
    #[error("the volume is encrypted, and this node has no key for its archive")]
    Locked,
}

/// Turns a failed lookup into `None`, for work that every audit repeats and that archiving does not wait for.
pub(super) fn unless_undescribed<T>(result: Result<T, HistoryError>) -> Result<Option<T>, HistoryError> {
    match result {
        Err(HistoryError::Undescribed(_)) => Ok(None),
        result => result.map(Some),
    }
}

/// The log for one run: a group's consecutive batches, starting after the archived LSN.
#[derive(Debug, Default)]
pub(crate) struct RunLog {
    /// The batches in order, each with the LSN of its last live record.
    pub(crate) batches: Vec<(Bytes, Lsn)>,
}

impl RunLog {
    /// Returns the total size of the batches, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.batches.iter().map(|(batch, _)| batch.len() as u64).sum()
    }

    /// Adds the records and their timestamps to a run. For protection group 0, also calls `of_first_group` with each record's
    /// links.
    pub(super) fn add_to(
        &self,
        builder: &mut RunBuilder,
        segment: SegmentId,
        mut of_first_group: impl FnMut(&RecordLinks),
    ) -> Result<(), BatchError> {
        let from = builder.from();
        for (bytes, last) in &self.batches {
            let batch = Batch::decode(bytes)?;
            // A batch's void records all come after its last live record.
            builder.add_batch(&batch, *last, &Truncations::default());
            builder.add_seal_time(&batch, *last);
            if segment.pg == PgId(0) {
                let links = || links_of(&batch, (from, *last));
                if let Some(cpl) = links().find(|links| links.is_cpl) {
                    builder.add_second(batch.header().second, cpl.lsn);
                }
                links().for_each(|links| of_first_group(&links));
            }
        }
        Ok(())
    }
}

/// The part of a sweep (a pass that archives an image of every page) that one run contains.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Swept {
    /// The run has an image of every page in this range that was ever written.
    pub(crate) pages: Range<PageId>,
    /// Whether the range reaches the last page, which completes the sweep.
    pub(crate) is_complete: bool,
}

/// A run that is being built.
struct Draft {
    to: Lsn,
    builder: RunBuilder,
    /// The highest page LSN among the images that this run contributes to the sweep (the pass over all
    /// pages).
    highest: Lsn,
    /// How far the volume's log is known to be archived without gaps, including this run. Its consistency
    /// point becomes [`RunList::whole`].
    chain: ContiguousChain,
}

/// Opens the archive.
pub(crate) type Opener = Box<dyn Fn() -> Result<Rc<dyn Archive>, ArchiveError>>;

/// The archive thread's state: the open archive, the current lists and the runs being built.
pub(crate) struct ArchiveWriter {
    pub(super) cluster: ClusterId,
    /// The cluster ID of each volume's timeline, if that is not its first.
    timelines: RefCell<BTreeMap<VolumeId, ClusterId>>,
    pub(super) node: NodeId,
    open: Opener,
    pub(super) clock: Clocks,
    random: Cell<u64>,
    archive: OnceCell<Rc<dyn Archive>>,
    /// The newest run list of each group that this node archives.
    pub(super) lists: RefCell<BTreeMap<SegmentId, NewestVersion<RunList>>>,
    drafts: RefCell<BTreeMap<SegmentId, Draft>>,
    /// For group 0 of each volume: how far the volume's record chain was followed after the last run. A run
    /// may end inside a mini-transaction, so this position can be beyond [`RunList::whole`]. Remembering it
    /// avoids rereading that run in order to link the next one.
    chains: RefCell<BTreeMap<SegmentId, ContiguousChain>>,
    pub(super) maintenance: Maintenance,
    /// When each volume last had no expired timeline left.
    pub(super) timelines_expired: RefCell<BTreeMap<VolumeId, u64>>,
    /// For each clone of a dropped volume, the protection group at which the next audit of its origins begins.
    pub(super) origin_audits: RefCell<BTreeMap<VolumeId, u32>>,
    describe: Option<Describer>,
    /// This node's retention window in hours, and when it was last declared in the archive.
    window: Cell<Option<(u32, Option<u64>)>>,
    /// Looks up whether a volume is encrypted. `None` on an unencrypted node, which holds no encrypted volumes.
    is_encrypted: Option<IsEncrypted>,
    /// Volumes for which archive encryption has been set up.
    protected: RefCell<BTreeSet<(ClusterId, VolumeId)>>,
    /// Held while encryption is set up, so that the groups of a volume do it once.
    protecting: Mutex<()>,
    /// The volumes for which this process has updated `groups-N.json`.
    recorded: RefCell<BTreeSet<VolumeId>>,
    /// Encrypted volumes for which this node has no archive key, and when that was last reported.
    refused: RefCell<BTreeMap<VolumeId, u64>>,
    /// The expected marker, which identifies the archive. `None` in a simulator, where the archive cannot be confused with
    /// another.
    pub(super) identity: Option<Identity>,
    /// The verification progress of each run of each group.
    pub(super) scrubbed: RefCell<BTreeMap<SegmentId, BTreeMap<String, Scrubbed>>>,
}

impl ArchiveWriter {
    /// Creates the state for one node. `random` is a seed that must differ at each startup.
    pub(crate) fn new(
        (cluster, node): (ClusterId, NodeId),
        open: Opener,
        clock: Box<dyn Fn() -> u64>,
        random: u64,
    ) -> ArchiveWriter {
        ArchiveWriter {
            cluster,
            timelines: RefCell::default(),
            node,
            open,
            clock: Clocks { own: clock, agreed: None },
            random: Cell::new(random),
            archive: OnceCell::new(),
            lists: RefCell::default(),
            drafts: RefCell::default(),
            chains: RefCell::default(),
            maintenance: Maintenance::default(),
            timelines_expired: RefCell::default(),
            origin_audits: RefCell::default(),
            describe: None,
            window: Cell::default(),
            is_encrypted: None,
            protected: RefCell::default(),
            protecting: Mutex::default(),
            recorded: RefCell::default(),
            refused: RefCell::default(),
            identity: None,
            scrubbed: RefCell::default(),
        }
    }

    /// Enables checking the archive's marker before each step.
    pub(crate) fn with_identity(self, identity: Identity) -> ArchiveWriter {
        ArchiveWriter { identity: Some(identity), ..self }
    }

    pub(crate) fn with_agreed_clock(mut self, agreed: Option<Box<dyn AgreedClock>>) -> ArchiveWriter {
        self.clock.agreed = agreed;
        self
    }

    /// Returns the Unix time in seconds by this node's own clock.
    pub(super) fn now(&self) -> u64 {
        (self.clock.own)()
    }

    /// Returns the key under which a volume is archived.
    pub(super) fn key(&self, volume: VolumeId) -> (ClusterId, VolumeId) {
        (self.timelines.borrow().get(&volume).copied().unwrap_or(self.cluster), volume)
    }

    /// Moves a volume to another timeline, and forgets what was known of the previous one.
    pub(super) fn set_key(&self, (cluster, volume): (ClusterId, VolumeId)) {
        self.timelines.borrow_mut().insert(volume, cluster);
        self.forget(|id| id.volume == volume);
        self.recorded.borrow_mut().remove(&volume);
    }

    pub(super) fn forget(&self, is_gone: impl Fn(&SegmentId) -> bool) {
        self.lists.borrow_mut().retain(|id, _| !is_gone(id));
        self.chains.borrow_mut().retain(|id, _| !is_gone(id));
        self.maintenance.forget(is_gone);
    }

    /// Returns what the metadata service says of a volume, or `None` if it has no such volume.
    pub(super) async fn described(&self, volume: VolumeId) -> Result<Option<Described>, HistoryError> {
        let Some(describe) = &self.describe else { return Ok(None) };
        describe(volume).await.map_err(HistoryError::Undescribed)
    }

    /// Returns a group's newest list, if this node published it.
    pub(super) fn own_list(&self, segment: SegmentId) -> Option<NewestVersion<RunList>> {
        self.lists.borrow().get(&segment).cloned()
    }

    /// Sets the source of volume descriptions.
    pub(crate) fn with_describer(self, describe: Describer) -> ArchiveWriter {
        ArchiveWriter { describe: Some(describe), ..self }
    }

    pub(crate) fn with_window(self, hours: u32) -> ArchiveWriter {
        ArchiveWriter { window: Cell::new(Some((hours, None))), ..self }
    }

    /// Checks that the archive is available, and declares this node's retention window in it every hour.
    pub(super) async fn check_in(&self) -> Result<(), HistoryError> {
        let archive = self.archive().await?;
        if let Some((hours, at)) = self.window.get()
            && self.clock.has_passed(at, CLEAN_AGAIN_S)
        {
            declare_window(&*archive, (self.cluster, self.node), hours).await?;
            self.window.set(Some((hours, Some(self.now()))));
        }
        Ok(())
    }

    /// Sets the encryption lookup, for a node that may hold encrypted volumes.
    pub(crate) fn with_encryption_lookup(self, is_encrypted: IsEncrypted) -> ArchiveWriter {
        ArchiveWriter { is_encrypted: Some(is_encrypted), ..self }
    }

    /// Returns the archive after checking its marker. On first use, also opens it and probes for the guarantees that archiving
    /// relies on. Opening is lazy because a shared folder may be mounted late.
    pub(super) async fn archive(&self) -> Result<Rc<dyn Archive>, HistoryError> {
        match self.archive.get() {
            Some(_) => self.archive_for_reading().await,
            None => self.opened_archive().await,
        }
    }

    /// Like [`ArchiveWriter::archive`], but checks the marker only on first use.
    pub(super) async fn opened_archive(&self) -> Result<Rc<dyn Archive>, HistoryError> {
        let open = || async {
            let archive = self.archive_for_reading().await?;
            probe(&*archive, self.random()).await?;
            if archive.keeps_deleted_objects() {
                tracing::warn!(
                    "the archive's bucket has versioning, so it keeps and bills every merged or expired backup, including \
                     dropped data. Give it a lifecycle rule that expires noncurrent versions, or turn versioning off"
                );
            }
            Ok::<_, HistoryError>(archive)
        };
        self.archive.get_or_try_init(open).await.cloned()
    }

    /// Returns the archive after checking its marker, but without the probe, which writes to it.
    pub(super) async fn archive_for_reading(&self) -> Result<Rc<dyn Archive>, HistoryError> {
        let known = self.archive.get().cloned();
        let archive = known.map_or_else(|| (self.open)(), Ok)?;
        self.identify(&*archive).await?;
        Ok(archive)
    }

    async fn identify(&self, archive: &dyn Archive) -> Result<(), HistoryError> {
        let Some(identity) = &self.identity else { return Ok(()) };
        let fresh =
            ArchiveMarker { created_at_secs: self.now(), nonce: self.random(), is_operator_created: false };
        identity.check(archive, self.cluster, fresh).await
    }

    /// Ensures that an encrypted volume is never archived in plaintext. Call this before writing anything of the volume. A volume
    /// may become encrypted at any time, but never becomes unencrypted.
    pub(crate) async fn ensure_encryption(&self, volume: VolumeId) -> Result<(), HistoryError> {
        let Some(is_encrypted) = &self.is_encrypted else { return Ok(()) };
        let is_done = || self.protected.borrow().contains(&self.key(volume));
        if is_done() || !is_encrypted(volume).await? {
            return Ok(());
        }
        let _protecting = self.protecting.lock().await;
        if is_done() {
            return Ok(());
        }
        let (archive, of) = (self.archive().await?, self.key(volume));
        match archive.protect(of).await {
            Ok(()) => {
                clear_key_missing(&*archive, of, self.node).await?;
                self.protected.borrow_mut().insert(of);
                Ok(())
            }
            Err(error) if error.is_key_error() => {
                let reported = self.refused.borrow().get(&volume).copied();
                let now = self.now();
                if self.clock.has_passed(reported, MISSING_KEY_RENEWAL_SECS) {
                    tracing::error!(
                        %volume, "cannot archive this encrypted volume on this node: {error}"
                    );
                    mark_key_missing(&*archive, of, self.node).await?;
                    self.refused.borrow_mut().insert(volume, now);
                }
                Err(HistoryError::Locked)
            }
            Err(error) => Err(error.into()),
        }
    }

    pub(super) fn group(&self, segment: SegmentId) -> Group {
        Group { cluster: self.key(segment.volume).0, segment }
    }

    /// Returns a pseudo-random number for a run's name, which must be unique but need not be unpredictable.
    pub(super) fn random(&self) -> u64 {
        let next = self.random.get().wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
        self.random.replace(next)
    }

    /// Summarizes a group's newest list, and caches it if this node archives the group.
    pub(super) fn remember_list(&self, segment: SegmentId, newest: NewestVersion<RunList>) -> ListSummary {
        let summary = ListSummary::of(&newest);
        if summary.keeper == self.node {
            self.lists.borrow_mut().insert(segment, newest);
        }
        summary
    }

    /// Reads a group's newest list. Returns `None` if the group has none.
    pub(crate) async fn newest(&self, segment: SegmentId) -> Result<Option<ListSummary>, HistoryError> {
        self.lists.borrow_mut().remove(&segment);
        self.ensure_encryption(segment.volume).await?;
        let archive = self.archive().await?;
        let newest = self.read_list(&*archive, segment).await?;
        Ok(newest.map(|newest| self.remember_list(segment, newest)))
    }

    /// Publishes a group's next list. Returns `None` if another node has already published that list number or a later one.
    pub(super) async fn publish(
        &self,
        segment: SegmentId,
        next: NewestVersion<RunList>,
    ) -> Result<Option<ListSummary>, HistoryError> {
        self.lists.borrow_mut().remove(&segment);
        self.publish_in(&*self.archive().await?, segment, next).await
    }

    /// Like [`ArchiveWriter::publish`], for a caller that has taken the cached list and checked the marker.
    async fn publish_in(
        &self,
        archive: &dyn Archive,
        segment: SegmentId,
        next: NewestVersion<RunList>,
    ) -> Result<Option<ListSummary>, HistoryError> {
        let counts = list::publish(archive, &self.group(segment), next.number, &next.document).await?;
        // Check the marker again: the list is valid only if it reached the archive and not a temporarily empty mount point.
        self.identify(archive).await?;
        Ok(counts.then(|| self.remember_list(segment, next)))
    }

    /// Makes this node the group's archiver (keeper), provided that list `seen` (0 for none) is still the
    /// newest. Archiving resumes after `from`, which leaves a gap if that is above the archived LSN. Returns
    /// `None` if another node claimed the group first.
    pub(crate) async fn claim(
        &self,
        segment: SegmentId,
        seen: u64,
        from: Lsn,
    ) -> Result<Option<ListSummary>, HistoryError> {
        self.ensure_encryption(segment.volume).await?;
        let archive = self.archive().await?;
        let newest = list::read_newest::<RunList>(&*archive, &self.group(segment)).await?;
        let none = || NewestVersion { number: 0, document: RunList::empty(self.node, Lsn::ZERO) };
        let NewestVersion { number, document: mut list } = newest.unwrap_or_else(none);
        if number != seen {
            return Ok(None);
        }
        if from > list.archived {
            let (group, now) = (self.group(segment), self.clock.expiry_second().await.unwrap_or(0));
            if let Some(idle) = retention_policy::idle_until(&*archive, group, (&list, from), now).await? {
                let (empty, bytes) =
                    RunBuilder::new(group, list.archived).finish(idle, PageId(0)..PageId(0))?;
                let run = empty.run_list_entry(number + 1, self.random());
                create_uniquely_named(&*archive, &group.object(&run.object), bytes).await?;
                list.push(run);
            }
            // Without an earlier list, the volume may simply predate archiving, so do not warn.
            if number > 0 {
                tracing::warn!(
                    ?segment, archived = %list.archived, %from,
                    "no segment retains the log after the last archived LSN: the archive has a gap"
                );
            }
            (list.archived, list.sweeping) = (from, None);
        }
        list.keeper = self.node;
        self.publish(segment, NewestVersion { number: number + 1, document: list }).await
    }

    /// Starts a run from a group's log. Returns the pages that have enough records to justify an image.
    pub(crate) fn begin(&self, segment: SegmentId, log: &RunLog) -> Result<Vec<PageId>, HistoryError> {
        let ends = |newest: &NewestVersion<RunList>| {
            (newest.document.archived, self.known_chain(segment, &newest.document))
        };
        let (from, mut chain) =
            self.lists.borrow().get(&segment).map(ends).ok_or(HistoryError::Superseded)?;
        let mut builder = RunBuilder::new(self.group(segment), from);
        // As long as only group 0 is written, its record links show how far the whole volume is archived, so the other groups need
        // not be read.
        log.add_to(&mut builder, segment, |links| _ = chain.extend(links))?;
        let to = log.batches.last().map_or(from, |(_, last)| *last);
        let busy = builder.pages_needing_image(BUSY_BYTES);
        self.drafts.borrow_mut().insert(segment, Draft { to, builder, highest: Lsn::ZERO, chain });
        Ok(busy)
    }

    pub(super) fn discard_draft(&self, segment: SegmentId) {
        self.drafts.borrow_mut().remove(&segment);
    }

    /// Adds page images to the run. Each comes with the LSN up to which it contains all records of its page.
    pub(crate) fn add_images(
        &self,
        segment: SegmentId,
        images: &[(Page, Lsn)],
        of_sweep: bool,
    ) -> Result<(), HistoryError> {
        let mut drafts = self.drafts.borrow_mut();
        let draft = drafts.get_mut(&segment).ok_or(HistoryError::Superseded)?;
        for (page, complete) in images {
            draft.builder.add_image(page, *complete)?;
            if of_sweep {
                draft.highest = draft.highest.max(page.lsn());
            }
        }
        Ok(())
    }

    /// Stores the run and publishes a list that includes it. Returns the list's summary (`None` if another node published first)
    /// and the run's size in bytes.
    pub(crate) async fn finish(
        &self,
        segment: SegmentId,
        swept: Option<Swept>,
    ) -> Result<(Option<ListSummary>, u64), HistoryError> {
        let (draft, newest) =
            (self.drafts.borrow_mut().remove(&segment), self.lists.borrow_mut().remove(&segment));
        let draft = draft.ok_or(HistoryError::Superseded)?;
        let NewestVersion { number, document: mut list } = newest.ok_or(HistoryError::Superseded)?;
        let Draft { to, builder, highest, chain } = draft;
        let from = builder.from();
        let pages = swept.as_ref().map_or(PageId(0)..PageId(0), |swept| swept.pages.clone());
        let (finished, bytes) = builder.finish(to, pages)?;
        let run = finished.run_list_entry(number + 1, self.random());
        let archive = self.archive().await?;
        create_uniquely_named(&*archive, &self.group(segment).object(&run.object), bytes).await?;
        list.push(run);
        list.whole = Some(chain.point).filter(|point| *point > Lsn::ZERO);
        if let Some(swept) = swept {
            note_sweep(&mut list, (from, to), highest, &swept);
        }
        let known =
            self.publish_in(&*archive, segment, NewestVersion { number: number + 1, document: list }).await?;
        if known.is_some() && segment.pg == PgId(0) {
            self.chains.borrow_mut().insert(segment, chain);
        }
        Ok((known, finished.bytes))
    }

    /// Returns the part of the volume's record chain that is known to be archived, given the group's newest list.
    fn known_chain(&self, segment: SegmentId, list: &RunList) -> ContiguousChain {
        let whole = list.whole.unwrap_or(Lsn::ZERO);
        let is_current = |chain: &ContiguousChain| chain.point == whole && chain.last_lsn() == list.archived;
        self.chains
            .borrow()
            .get(&segment)
            .copied()
            .filter(is_current)
            .unwrap_or(ContiguousChain::ending_at(whole))
    }

    /// Returns the clones of dropped volumes that are audited together with `volume`.
    pub(super) async fn orphaned_clones(&self, volume: VolumeId) -> Result<Vec<OrphanedClone>, HistoryError> {
        Ok(self.described(volume).await?.map(|described| described.orphaned).unwrap_or_default())
    }

    /// Writes the volume's current name and description to the archive, and the pins that its clones lack. Returns the
    /// same clones as [`ArchiveWriter::orphaned_clones`].
    pub(super) async fn describe(&self, volume: VolumeId) -> Result<Vec<OrphanedClone>, HistoryError> {
        let Some(Described { mut about, epoch, nodes, swaps, branches, orphaned, .. }) =
            self.described(volume).await?
        else {
            return Ok(Vec::new());
        };
        self.ensure_encryption(volume).await?;
        self.restore_lost_pins(&branches).await?;
        let archive = self.archive().await?;
        about.window_h = about.window_h.max(longest_window(&*archive, self.cluster, &nodes).await?);
        let sighting =
            DescriptionTimestamp { unix_micros: self.clock.agreed_micros().await, epoch, is_new_name: false };
        list::publish_description(&*archive, self.key(volume), &about, sighting, &swaps).await?;
        Ok(orphaned)
    }

    /// Updates the volume's `groups-N.json` once per process. [`ArchiveWriter::follow_volume_chain`] normally
    /// does so, but skips volumes that are idle or write only to group 0.
    pub(super) async fn record_groups_once(&self, segment: SegmentId) -> Result<(), HistoryError> {
        if self.recorded.borrow().contains(&segment.volume) {
            return Ok(());
        }
        let Some(whole) = self.own_list(segment).and_then(|list| list.document.whole) else { return Ok(()) };
        let archive = self.archive().await?;
        let recorded = async {
            let history = VolumeHistory::open(&*archive, self.key(segment.volume)).await?;
            self.record_archived_groups(&history, segment.volume, whole).await
        };
        match recorded.await {
            Ok(_) | Err(VolumeHistoryError::Unknown { .. }) => {}
            // A problem with another group must not stop this group from being archived.
            Err(error) => {
                tracing::warn!(?segment, %error, "cannot record which groups of the volume are archived")
            }
        }
        Ok(())
    }

    /// Records how far each group is archived. Returns false if another node updated the record first.
    async fn record_archived_groups(
        &self,
        history: &VolumeHistory<'_>,
        volume: VolumeId,
        whole: Lsn,
    ) -> Result<bool, VolumeHistoryError> {
        let is_recorded = history.record_archived_groups(whole).await?;
        if is_recorded {
            self.recorded.borrow_mut().insert(volume);
        }
        Ok(is_recorded)
    }

    /// Whether the volume has log beyond the known part of its record chain: archived log in group 0, or any log in another group.
    pub(super) fn has_chain_to_follow(&self, segment: SegmentId, last: &LastLsns) -> bool {
        self.lists.borrow().get(&segment).is_some_and(|NewestVersion { document: list, .. }| {
            let newest = last.range(PgId(1)..).map(|(_, lsn)| *lsn).fold(list.archived, Lsn::max);
            list.whole.is_none() || self.known_chain(segment, list).last_lsn() < newest
        })
    }

    /// Advances the volume-wide archived LSN in group 0's run list, by following the record links through the
    /// runs of all groups. Also updates the volume's description. `last` has each group's last LSN in
    /// storage, where known.
    pub(crate) async fn follow_volume_chain(
        &self,
        segment: SegmentId,
        last: &LastLsns,
    ) -> Result<(), HistoryError> {
        let newest = self.lists.borrow().get(&segment).cloned();
        let Some(NewestVersion { number, document: mut list }) = newest else { return Ok(()) };
        let archive = self.archive().await?;
        unless_undescribed(self.describe(segment.volume).await)?;
        if !self.has_chain_to_follow(segment, last) {
            return self.record_groups_once(segment).await;
        }
        let of = self.key(segment.volume);
        let followed = async {
            let history =
                VolumeHistory::open_with_changed_groups(&*archive, of, |pg| last.get(&pg).copied()).await?;
            let point = history.newest_point_within_budget(FOLLOWED_BYTES).await?;
            // Readers do not check the record chain below `whole`, so `groups-N.json` must list all groups
            // with records up to that LSN before `whole` advances.
            self.record_archived_groups(&history, segment.volume, point)
                .await
                .map(|is_done| is_done.then_some(point))
        };
        match followed.await {
            Ok(Some(point)) if point > list.whole.unwrap_or(Lsn::ZERO) => {
                list.whole = Some(point);
                self.publish(segment, NewestVersion { number: number + 1, document: list }).await?;
            }
            Ok(_) | Err(VolumeHistoryError::Unknown { .. }) => {}
            // A problem with another group must not stop this group from being archived.
            Err(error) => {
                tracing::warn!(?segment, %error, "cannot determine the LSN up to which the whole volume is archived")
            }
        }
        Ok(())
    }
}

/// Iterates over the links of a batch's records in `(from, to]`.
fn links_of(batch: &Batch, (from, to): (Lsn, Lsn)) -> impl Iterator<Item = RecordLinks> {
    let links = batch.records().flatten().map(|(_, record)| record.links);
    links.filter(move |links| from < links.lsn && links.lsn <= to)
}

/// Records in `list` the sweep progress of the run `(from, to]`, whose sweep images are no newer than `highest`.
fn note_sweep(list: &mut RunList, (from, to): (Lsn, Lsn), highest: Lsn, swept: &Swept) {
    let begins = SweepProgress { from, next: PageId(0), highest: Lsn::ZERO };
    let SweepProgress { from, highest: before, .. } = list.sweeping.take().unwrap_or(begins);
    let highest = highest.max(before);
    if swept.is_complete {
        list.sweeps.push(Sweep { from, to, highest });
    } else {
        list.sweeping = Some(SweepProgress { from, next: swept.pages.end, highest });
    }
}
