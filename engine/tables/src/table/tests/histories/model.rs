//! Plays seeded schedules with few rows, long histories, many snapshots and the smallest cache. It checks each answer against the
//! rows as they were when the snapshot was taken, and bounds the page accesses of each step.

use proptest::prelude::*;

use super::*;

const ROWS: usize = 3;
/// The most page accesses for a version that a read passes, and for a row or entry besides that.
const PER_VERSION_READ: u64 = 4;
const PER_ROW: u64 = 150;
/// The most page accesses of purge, vacuum or repair for a version.
const PER_VERSION_CLEANED: u64 = 100;

#[derive(Debug, Clone, Copy)]
enum SnapshotKind {
    Statement,
    RepeatableRead,
    Serializable,
    /// Imported from a transaction that has ended since.
    Imported,
    /// That of a cursor in the open writer.
    Cursor,
}

#[derive(Debug, Clone, Copy)]
enum Grouping {
    CommitEach,
    InWriter,
    SavepointEach,
    /// Rolls every second update back to a savepoint.
    RollBackSome,
}

#[derive(Debug, Clone)]
enum Step {
    Update {
        row: usize,
        count: u64,
        len: usize,
        grouping: Grouping,
    },
    /// Gives the row a key that it may have had before.
    Revert {
        row: usize,
    },
    Delete {
        row: usize,
    },
    Savepoint,
    RollBackToSavepoint,
    Commit,
    RollBack,
    Snapshot(SnapshotKind),
    Release(usize),
    Scan(usize),
    IndexScan(usize),
    Repair,
    Purge,
    Vacuum,
    Crash,
}

fn step() -> impl Strategy<Value = Step> {
    use Grouping::{CommitEach, InWriter, RollBackSome, SavepointEach};
    use SnapshotKind::{Cursor, Imported, RepeatableRead, Serializable, Statement};
    let grouping = prop::sample::select(&[CommitEach, CommitEach, InWriter, SavepointEach, RollBackSome][..]);
    let (count, len) = (prop_oneof![1..4u64, 15..120u64], prop::sample::select(&[SHORT, LONG, 3000][..]));
    let kind = prop::sample::select(&[Statement, RepeatableRead, Serializable, Imported, Cursor][..]);
    prop_oneof![
        16 => (0..ROWS, count, len, grouping).prop_map(|(row, count, len, grouping)| Step::Update { row, count, len, grouping }),
        3 => (0..ROWS).prop_map(|row| Step::Revert { row }),
        1 => (0..ROWS).prop_map(|row| Step::Delete { row }),
        3 => Just(Step::Savepoint),
        3 => Just(Step::RollBackToSavepoint),
        4 => Just(Step::Commit),
        3 => Just(Step::RollBack),
        8 => kind.prop_map(Step::Snapshot),
        5 => (0..8usize).prop_map(Step::Release),
        10 => (0..8usize).prop_map(Step::Scan),
        4 => (0..8usize).prop_map(Step::IndexScan),
        3 => Just(Step::Repair),
        8 => Just(Step::Purge),
        3 => Just(Step::Vacuum),
        1 => Just(Step::Crash),
    ]
}

struct Writer {
    txn: Transaction,
    rows: Rows,
    savepoints: Vec<Rows>,
    versions: u64,
}

struct Reader {
    snapshot: Snapshot,
    _txn: Option<Transaction>,
    rows: Rows,
    is_cursor: bool,
    /// The versions that its next read may have to walk along.
    unread: u64,
}

struct Run {
    table: Histories,
    committed: Rows,
    writer: Option<Writer>,
    readers: Vec<Reader>,
    versions: u64,
}

impl Run {
    fn writer(&mut self) -> &mut Writer {
        let (txn, rows) = (self.table.bed.begin(), self.committed.clone());
        self.writer.get_or_insert(Writer { txn, rows, savepoints: Vec::new(), versions: 0 })
    }

    /// Lets each reader walk along some versions again, because they are new or have a new outcome.
    fn add_unread(&mut self, versions: u64) {
        self.readers.iter_mut().for_each(|reader| reader.unread += versions);
    }

    async fn write(&mut self, row: usize, new: Option<Vec<u8>>) {
        let Some(row) = self.writer().rows.keys().nth(row).copied() else { return };
        let writer = self.writer.as_mut().unwrap();
        if let Some(new) = new {
            self.table.update(&mut writer.txn, row, &new).await;
            writer.rows.insert(row, new);
        } else {
            writer.txn.begin_statement();
            self.table.bed.delete(&mut writer.txn, row).await.unwrap();
            writer.rows.remove(&row);
        }
        (writer.versions, self.versions) = (writer.versions + 1, self.versions + 1);
        self.add_unread(1);
    }

    fn set_savepoint(&mut self) -> usize {
        let writer = self.writer();
        writer.savepoints.push(writer.rows.clone());
        writer.txn.set_savepoint()
    }

    fn end_savepoint(&mut self, rolls_back: bool) {
        let writer = self.writer();
        let Some(before) = writer.savepoints.pop() else { return };
        let (number, versions) = (writer.savepoints.len(), writer.versions);
        if rolls_back {
            writer.txn.rollback_to_savepoint(number);
            writer.rows = before;
        }
        writer.txn.release_savepoint(number);
        if rolls_back {
            self.readers.retain(|reader| !reader.is_cursor);
            self.add_unread(versions);
        }
    }

    async fn end_writer(&mut self, commits: bool) {
        let Some(Writer { txn, rows, versions, .. }) = self.writer.take() else { return };
        self.readers.retain(|reader| !reader.is_cursor);
        self.add_unread(versions);
        if commits {
            txn.commit().await.unwrap();
            self.committed = rows;
        }
    }

    fn take_snapshot(&mut self, kind: SnapshotKind) {
        let (bed, mut rows) = (&self.table.bed, self.committed.clone());
        let holding = |mut txn: Transaction| (txn.snapshot(), Some(txn));
        let (snapshot, txn) = match kind {
            SnapshotKind::Statement => (bed.now(), None),
            SnapshotKind::RepeatableRead => holding(bed.begin_at(Isolation::RepeatableRead)),
            SnapshotKind::Serializable => holding(bed.begin_at(Isolation::Serializable)),
            SnapshotKind::Imported => {
                let mut exporter = bed.begin_at(Isolation::RepeatableRead);
                let mut importer = bed.system.begin(Isolation::RepeatableRead);
                assert!(importer.import_snapshot(&exporter.export_snapshot()));
                holding(importer)
            }
            SnapshotKind::Cursor => {
                let writer = self.writer();
                writer.txn.begin_statement();
                rows = writer.rows.clone();
                (writer.txn.snapshot(), None)
            }
        };
        let is_cursor = matches!(kind, SnapshotKind::Cursor);
        self.readers.push(Reader { snapshot, _txn: txn, rows, is_cursor, unread: self.versions });
    }

    async fn read(&mut self, n: usize, by_index: bool) {
        let count = self.readers.len().max(1);
        let Some(reader) = self.readers.get_mut(n % count) else { return };
        let ((found, entries), usage) = match by_index {
            true => PageUsage::of(self.table.index_scan(&reader.snapshot)).await,
            false => PageUsage::of(async { (self.table.scan(&reader.snapshot).await, 0) }).await,
        };
        assert_eq!(found, reader.rows);
        let most = PER_VERSION_READ * reader.unread + PER_ROW * (ROWS as u64 + entries);
        assert!(usage.hits <= most, "{usage:?} for {} new versions and {entries} entries", reader.unread);
        reader.unread = 0;
    }

    async fn clean(&self, work: impl Future) {
        let accesses = page_accesses(work).await;
        let most = PER_VERSION_CLEANED * (self.versions + ROWS as u64);
        assert!(accesses <= most, "{accesses} page accesses for {} versions", self.versions);
    }

    async fn apply(&mut self, step: Step) {
        match step {
            Step::Update { row, count, len, grouping } => {
                for n in 0..count {
                    let has_savepoint = matches!(grouping, Grouping::SavepointEach | Grouping::RollBackSome);
                    if has_savepoint {
                        self.set_savepoint();
                    }
                    self.write(row, Some(contents(self.versions + 10, len))).await;
                    match grouping {
                        Grouping::CommitEach => self.end_writer(true).await,
                        Grouping::InWriter => {}
                        Grouping::SavepointEach => self.end_savepoint(false),
                        Grouping::RollBackSome => self.end_savepoint(n % 2 == 0),
                    }
                }
            }
            Step::Revert { row } => self.write(row, Some(contents(0, SHORT))).await,
            Step::Delete { row } => self.write(row, None).await,
            Step::Savepoint => _ = self.set_savepoint(),
            Step::RollBackToSavepoint => self.end_savepoint(true),
            Step::Commit => self.end_writer(true).await,
            Step::RollBack => self.end_writer(false).await,
            Step::Snapshot(kind) => self.take_snapshot(kind),
            // The oldest one goes most often, so that the horizon moves.
            Step::Release(n) if !self.readers.is_empty() => {
                self.readers.remove(n.saturating_sub(4) % self.readers.len());
            }
            Step::Release(_) => {}
            Step::Scan(n) => self.read(n, false).await,
            Step::IndexScan(n) => self.read(n, true).await,
            Step::Repair => self.clean(self.table.repair()).await,
            Step::Purge => self.clean(self.table.purge()).await,
            Step::Vacuum => self.clean(self.table.vacuum()).await,
            Step::Crash => {
                self.table = self.table.crash().await;
                (self.writer, self.readers) = (None, Vec::new());
            }
        }
    }
}

async fn run(steps: Vec<Step>) {
    let (table, mut committed) = (Histories::new(SMALLEST_CACHE).await, Rows::new());
    for _ in 0..ROWS {
        committed.insert(table.insert(&contents(0, SHORT)).await, contents(0, SHORT));
    }
    let mut run = Run { table, committed, writer: None, readers: Vec::new(), versions: 0 };
    for step in steps {
        run.apply(step).await;
    }
    run.end_writer(false).await;
    run.take_snapshot(SnapshotKind::Statement);
    while !run.readers.is_empty() {
        run.table.purge().await;
        run.read(0, true).await;
        run.readers.remove(0);
    }
    run.table.assert_purge_is_complete().await;
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(sextant_testkit::by_tier(40, 100, 3000)))]
    #[test]
    fn long_histories_give_right_answers_at_a_bounded_cost(steps in proptest::collection::vec(step(), 1..100)) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.unwrap().block_on(run(steps));
    }
}
