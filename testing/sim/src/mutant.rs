//! Deliberate protocol bugs (mutants) that prove that the simulator can detect them. They are injected around the storage node and
//! the storage driver: in their messages, in a node's disk, and in a writer's client. The code under test is unaware of them.

macro_rules! mutants {
    ($($(#[$doc:meta])* $name:ident = $text:literal,)*) => {
        /// A deliberate protocol bug that the simulator must detect.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Mutant { $($(#[$doc])* $name,)* }

        impl Mutant {
            /// All mutants.
            pub const ALL: &'static [Mutant] = &[$(Mutant::$name,)*];

            /// Returns the mutant's command-line name.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self { $(Mutant::$name => $text,)* }
            }
        }
    };
}

mutants! {
    /// The writer treats log on three of six copies as durable.
    AckAtThree = "ack-at-3-of-6",
    /// Recovery proceeds with only three of six copies, so it may miss acknowledged commits.
    OpenAtTwo = "open-at-2-of-6",
    /// A commit is acknowledged when its own protection group has it, before the VDL has reached it.
    AckAtPgcl = "ack-at-pgcl",
    /// Every record claims to end a mini-transaction.
    VdlInsideMtr = "vdl-inside-mtr",
    /// A storage node acknowledges a write before it is durable.
    ReplyBeforeFlush = "reply-before-flush",
    /// A storage node acknowledges its highest LSN, even if its log has gaps.
    AckHighest = "ack-highest",
    /// A storage node accepts appends from any epoch.
    NoEpochCheck = "no-epoch-check",
    /// A storage node does not persist the epochs that it has accepted.
    EpochNotDurable = "epoch-not-durable",
    /// A storage node stores truncation ranges that do not invalidate any record.
    NoTruncation = "no-truncation",
    /// The writer allocates LSNs without the allocation limit.
    NoAllocationLimit = "no-allocation-limit",
    /// Recovery truncates a smaller LSN range than an older writer may have used.
    ShortRange = "short-range",
    /// A storage node's recovery accepts a torn group of log entries.
    IgnoreTornGroup = "ignore-torn-group",
    /// A storage node's recovery does not flush the log that it found in the kernel's cache.
    NoSyncAfterRecovery = "no-sync-after-recovery",
    /// A storage node serves a page although it has detected corruption.
    ServeUnchecked = "serve-unchecked",
    /// A storage node returns several pages in a different order than requested.
    PagesMixedUp = "pages-mixed-up",
    /// A page image's checksum is not verified.
    PageUnchecked = "page-unchecked",
    /// A checkpoint refers to page images that were never flushed.
    PagesNotFlushed = "pages-not-flushed",
    /// Slots and log files are reused before the checkpoint that frees them is durable.
    CheckpointNotDurable = "checkpoint-not-durable",
    /// Pages are read from any copy, even an incomplete one.
    ReadAnywhere = "read-anywhere",
    /// Each batch reports its own last record as the VDL.
    VdlAhead = "vdl-ahead",
    /// The writer reports its VDL as the minimum read point, although older snapshots are open.
    FloorIgnoresSnapshots = "floor-ignores-snapshots",
    /// The writer never resends lost batches.
    NoResend = "no-resend",
    /// A commit is acknowledged when the first record of its mini-transaction is durable.
    AckBeforeMtrEnds = "ack-before-the-mtr-ends",
    /// Pages are read at the last LSN logged, not at the VDL.
    ReadAboveVdl = "read-above-vdl",
    /// Recovery reads record links from any copy of a group instead of the most complete one.
    LaggingChain = "chain-from-a-lagging-copy",
    /// Recovery does not send the copies the latest truncation list before it counts their records.
    NoAlign = "no-align",
    /// Recovery assumes that a truncation was recorded, even without a response.
    TruncateUnheard = "truncate-unheard",
    /// Recovery adds its truncation ranges to a copy's ranges instead of replacing them.
    MergeRanges = "merge-ranges",
    /// Recovery treats every truncation range as obsolete, regardless of the copies' logs.
    ForgetEarly = "forget-ranges-early",
    /// A lagging copy keeps requesting log from the same peer, even after errors.
    SamePeer = "ask-the-same-peer",
    /// The writer retries a rejected replacement step without refreshing the membership.
    RepeatStep = "repeat-a-refused-step",
    /// Gossip mistakes the truncation list of an older epoch for the current one.
    TakeOldList = "gossip-takes-an-old-list",
    /// Page images copied from a peer overwrite newer pages.
    CopyOverwrites = "copy-overwrites",
    /// A page copy leaves out the pages that changed only in log that the peer has freed.
    CopyMissesChanges = "copy-misses-changes",
    /// Scrubbing fails to detect corrupt pages.
    ScrubBlind = "scrub-sees-nothing",
    /// A storage node deletes its copy of a volume that the metadata service does not list, without checking that the volume was
    /// dropped.
    DropUnnamed = "drop-unnamed",
    /// The writer counts three tail segments as a quorum, as if they were full segments.
    TailCountsAsFull = "tail-counts-as-full",
    /// A tail segment discards log as soon as one full segment has it.
    TailFreesEarly = "tail-frees-early",
    /// The writer reports the VDL only together with batches.
    TellNothing = "tell-nothing",
    /// A storage node accepts log regardless of its memory limit.
    TakeAllLog = "take-all-log",
    /// The writer treats its lease as valid long after it has expired.
    EndlessLease = "endless-lease",
    /// The metadata service grants the volume after the lease has expired, without raising the epoch.
    LeaseInsteadOfEpoch = "lease-instead-of-epoch",
    /// A metadata leader responds without checking that it still has a quorum.
    MetaWithoutQuorum = "meta-without-quorum",
    /// A replica loses the records for a page that arrive while it is fetching that page from storage.
    ReplicaLosesRecords = "replica-loses-records",
    /// A replica keeps log that a later recovery has truncated.
    ReplicaKeepsVoidLog = "replica-keeps-void-log",
    /// A writer reports log as durable to its replicas as soon as it is sent.
    ReplicaToldEarly = "replica-told-early",
    /// A storage node discards log that has not been archived.
    FreeUnarchivedLog = "free-unarchived-log",
    /// Archive runs are deleted although the retention window still needs them.
    DeleteBeforeFloor = "delete-before-floor",
    /// A storage node decides by its own wall clock which archive runs have expired.
    RetentionByOwnClock = "retention-by-own-clock",
    /// A writer sets its commit times by its own wall clock.
    CommitTimeByOwnClock = "commit-time-by-own-clock",
    /// An archive run has a page image that lacks records from before the run.
    ImageOlderThanRun = "image-older-than-run",
    /// An archiver that is asked to archive treats all of its log as durable.
    ArchiveAboveVdl = "archive-above-vdl",
    /// An archive run contains truncated records, as if written by a copy that lacks the latest truncation list.
    PastFromUnclearedCopy = "past-from-uncleared-copy",
    /// Merging archive runs drops the records of their last page.
    FoldDropsRecords = "fold-drops-records",
    /// An archiver assumes that its run list is the newest just because the list's number was unused,
    /// although newer lists exist.
    CountOldListNumber = "count-old-list-number",
    /// A clone's branch point is not marked for retention in the archive.
    OriginNotKept = "origin-not-kept",
    /// A follower volume is not reopened when a recovery of its source volume makes the source's LSNs skip
    /// ahead.
    FollowOverAJump = "follow-over-a-jump",
    /// A restored volume releases its origin before it has copied all pages.
    EndOriginEarly = "end-origin-early",
    /// A restored volume's log begins below the LSN to which its pages were restored.
    BranchBeginsTooLow = "branch-begins-too-low",
    /// A replica latches the pages of a mini-transaction one at a time, so statements can see it partly applied.
    ReplicaLatchesSingly = "replica-latches-singly",
    /// A replacement finishes only while four of the old six members are running.
    RepairNeedsFour = "repair-needs-four",
    /// A writer without a lease takes three copies as proof that it is the newest.
    ConfirmAtThree = "confirm-at-3-of-6",
    /// The metadata group forgets the generations of folders, so an old folder counts like any other.
    TrustOldFolders = "trust-old-folders",
    /// A restarted node claims that a writer has vouched for it.
    TrustRestartedNodes = "trust-restarted-nodes",
    /// A starting node does not learn the volumes' current epochs.
    NoEpochFloor = "no-epoch-floor",
    /// The metadata group ignores the storage nodes' objections to its old state.
    TrustOldMetadata = "trust-old-metadata",
    /// Health considers only whether processes reply, not what they report.
    HealthByReplies = "health-by-replies",
}

impl std::str::FromStr for Mutant {
    type Err = String;

    fn from_str(name: &str) -> Result<Mutant, String> {
        let known = Mutant::ALL.iter().find(|mutant| mutant.name() == name).copied();
        known.ok_or_else(|| {
            let all: Vec<&str> = Mutant::ALL.iter().map(|mutant| mutant.name()).collect();
            format!("unknown mutant {name}; choose one of: {}", all.join(", "))
        })
    }
}
