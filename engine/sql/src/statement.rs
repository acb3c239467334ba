//! A parsed statement, and what the session layer must know about it before anything is planned.

use std::sync::Arc;

use sextant_parser::ast;
use sextant_tables::turn::Pace;
use sextant_values::{SqlError, SqlType};

use crate::bind::Variables;
use crate::encoding::CopyEncoding;
use crate::modes::TransactionModes;
use crate::parse::ExecutedWithin;
use crate::rules::Fired;

/// One statement of a query string.
#[derive(Debug, Clone)]
pub struct ParsedStatement {
    /// Its text, without the semicolon.
    pub text: Arc<str>,
    /// What it is.
    pub kind: StatementKind,
    /// What the planner and DDL need of it; `None` when the kind says all.
    pub(crate) tree: Option<Arc<ast::Statement>>,
    /// The whole query string, which the places in the tree refer to.
    pub(crate) source: Arc<str>,
    /// A cursor's: its rows say where they are in their tables, in columns behind those of the result.
    pub(crate) with_places: bool,
    /// What the routine that it is part of lets it name.
    pub(crate) variables: Option<Arc<Variables>>,
    /// The rules that it comes from.
    pub(crate) fired: Option<Arc<Fired>>,
}

impl ParsedStatement {
    /// The whole query string that it was part of.
    #[must_use]
    pub fn source(&self) -> &Arc<str> {
        &self.source
    }
}

/// A schema, if it was named, and a name.
pub(crate) type QualifiedName = (Option<String>, String);

/// What a statement is. Variants without a note are run by [`super::prepare`] and [`super::execute`]; the others steer
/// the session.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum StatementKind {
    /// Nothing but blanks and comments: answered by EmptyQueryResponse.
    Empty,
    /// SELECT, VALUES, TABLE.
    Query,
    /// INSERT, with rows if RETURNING.
    Insert,
    /// UPDATE.
    Update,
    /// DELETE.
    Delete,
    /// MERGE.
    Merge,
    /// EXPLAIN: rows of one text column. With ANALYZE, what is run.
    Explain(Option<Box<StatementKind>>),
    /// CREATE, ALTER, DROP, TRUNCATE ...: no rows, transactional.
    Ddl,
    /// CALL: a row if the procedure has OUT parameters.
    Call,
    /// DO.
    Do,
    /// CREATE INDEX CONCURRENTLY: run by [`super::index_concurrently`] in transactions of its own.
    CreateIndexConcurrently,
    /// DROP INDEX CONCURRENTLY: the same.
    DropIndexConcurrently,
    /// LOCK TABLE; only inside a transaction block (25P01).
    Lock,
    /// REINDEX: run by [`super::reindex`] in the session's transaction.
    Reindex(ReindexSpec),
    /// VACUUM and ANALYZE: run by [`super::vacuum`] in transactions of their own.
    Vacuum(VacuumSpec),
    /// COPY table FROM STDIN: [`super::CopyIn`] takes the rows.
    CopyFrom(CopySpec),
    /// COPY table or query TO STDOUT: prepare and execute give the rows to write.
    CopyTo(CopySpec),
    /// BEGIN, START TRANSACTION (session): the modes, and the command tag.
    Begin(TransactionModes, &'static str),
    /// COMMIT, END (session).
    Commit {
        /// AND CHAIN.
        chain: bool,
    },
    /// ROLLBACK, ABORT (session).
    Rollback {
        /// AND CHAIN.
        chain: bool,
    },
    /// SAVEPOINT name (session).
    Savepoint(String),
    /// RELEASE SAVEPOINT name (session).
    Release(String),
    /// ROLLBACK TO SAVEPOINT name (session).
    RollbackTo(String),
    /// SET TRANSACTION, SET SESSION CHARACTERISTICS (session).
    SetTransaction {
        /// For the session's transactions to come, not this one.
        session: bool,
        /// The modes.
        modes: TransactionModes,
    },
    /// SET TRANSACTION SNAPSHOT (session).
    SetSnapshot(String),
    /// CREATE DATABASE: run by [`super::change_databases`] in a transaction of its own.
    CreateDatabase,
    /// DROP DATABASE: the same.
    DropDatabase,
    /// ALTER DATABASE name RENAME TO: run by [`super::rename_database`].
    RenameDatabase {
        /// What it was called.
        from: String,
        /// What it is to be called.
        to: String,
    },
    /// SET CONSTRAINTS: run by [`super::set_constraints`].
    SetConstraints(ConstraintSettings),
    /// SET name = value (session). Names are in lower case; `SET TIME ZONE` is `timezone`.
    Set {
        /// The setting.
        name: String,
        /// `None` for DEFAULT. Several values are joined by ", ".
        value: Option<String>,
        /// SET LOCAL: until the transaction ends.
        local: bool,
    },
    /// SHOW name (session); `all` for SHOW ALL.
    Show(String),
    /// RESET name, or all (session).
    Reset(Option<String>),
    /// DISCARD ALL, PLANS, SEQUENCES, TEMP (session); in upper case.
    Discard(String),
    /// PREPARE name AS (session).
    Prepare {
        /// The name.
        name: String,
        /// Declared parameter types.
        types: Vec<ast::TypeName>,
        /// What is prepared.
        statement: Arc<ParsedStatement>,
    },
    /// EXECUTE name (session).
    Execute {
        /// The name.
        name: String,
        /// A SELECT that computes the parameters, when there are any.
        parameters: Option<Arc<ParsedStatement>>,
        /// What it stands in, if not by itself.
        within: Option<ExecutedWithin>,
    },
    /// DEALLOCATE name, or all (session).
    Deallocate(Option<String>),
    /// DECLARE CURSOR (session).
    Declare {
        /// The name.
        name: String,
        /// How it may be used.
        options: CursorOptions,
        /// The query.
        query: Arc<ParsedStatement>,
    },
    /// FETCH or MOVE (session).
    Fetch {
        /// The cursor.
        name: String,
        /// Where to.
        direction: ast::FetchDirection,
        /// MOVE: rows are passed over.
        is_move: bool,
    },
    /// CLOSE name, or all (session).
    Close(Option<String>),
    /// LISTEN channel (session).
    Listen(String),
    /// UNLISTEN channel, or `*` (session).
    Unlisten(String),
    /// CHECKPOINT (session).
    Checkpoint,
    /// NOTIFY channel (session).
    Notify {
        /// The channel.
        channel: String,
        /// The payload, empty if none.
        payload: String,
    },
}

impl StatementKind {
    /// What errors call it if it writes, whatever its plan is.
    #[must_use]
    pub fn writing(&self) -> Option<&'static str> {
        match self {
            StatementKind::Insert => Some("INSERT"),
            StatementKind::Update => Some("UPDATE"),
            StatementKind::Delete => Some("DELETE"),
            StatementKind::Merge => Some("MERGE"),
            StatementKind::Ddl => Some("a statement that changes the catalog"),
            StatementKind::Explain(Some(runs)) => runs.writing(),
            _ => None,
        }
    }

    /// True for what [`super::prepare`] and [`super::execute`] run.
    #[must_use]
    pub fn is_executed(&self) -> bool {
        use StatementKind as K;
        matches!(
            self,
            K::Query
                | K::Insert
                | K::Update
                | K::Delete
                | K::Merge
                | K::Explain(_)
                | K::Ddl
                | K::Call
                | K::Do
                | K::Lock
                | K::CopyTo(_)
        )
    }

    /// The name of a statement that has transactions of its own, and so cannot be part of another.
    #[must_use]
    pub fn own_transactions(&self) -> Option<&'static str> {
        match self {
            StatementKind::Vacuum(spec) if spec.vacuum => Some("VACUUM"),
            StatementKind::CreateIndexConcurrently => Some("CREATE INDEX CONCURRENTLY"),
            StatementKind::DropIndexConcurrently => Some("DROP INDEX CONCURRENTLY"),
            StatementKind::CreateDatabase => Some("CREATE DATABASE"),
            StatementKind::DropDatabase => Some("DROP DATABASE"),
            StatementKind::Reindex(spec) => spec.own_transactions(),
            _ => None,
        }
    }

    /// True when a failed transaction block still takes it.
    #[must_use]
    pub fn ends_transaction(&self) -> bool {
        use StatementKind as K;
        matches!(self, K::Commit { .. } | K::Rollback { .. } | K::RollbackTo(_))
    }
}

/// What DECLARE says about a cursor.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CursorOptions {
    /// WITH HOLD.
    pub hold: bool,
    /// BINARY.
    pub binary: bool,
    /// SCROLL (true), NO SCROLL; `None`: as far as it costs next to nothing.
    pub scroll: Option<bool>,
}

/// SET CONSTRAINTS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConstraintSettings {
    /// (schema, name); all when empty.
    pub names: Vec<(Option<String>, String)>,
    /// DEFERRED or IMMEDIATE.
    pub deferred: bool,
}

/// VACUUM or ANALYZE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VacuumSpec {
    /// False for a bare ANALYZE.
    pub vacuum: bool,
    /// False for a VACUUM without ANALYZE.
    pub analyze: bool,
    /// The tables; all when empty. (schema, name)
    pub tables: Vec<(Option<String>, String)>,
}

/// Of what REINDEX builds the indexes anew.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reindexed {
    /// One index.
    Index,
    /// All of a table.
    Table,
    /// All of the tables of a schema: by [`super::reindex_all`].
    Schema,
    /// All of the database: by the same.
    Database,
    /// Those of the system's own tables: by the same, which has nothing to do.
    System,
}

/// REINDEX.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReindexSpec {
    /// What the name is one of.
    pub of: Reindexed,
    /// CONCURRENTLY: run by [`super::reindex_concurrently`] in transactions of its own.
    pub concurrently: bool,
    /// (schema, name)
    pub name: (Option<String>, String),
}

impl ReindexSpec {
    /// The statement's name if it has transactions of its own, and so cannot be part of another.
    #[must_use]
    pub fn own_transactions(&self) -> Option<&'static str> {
        match self.of {
            Reindexed::Schema => Some("REINDEX SCHEMA"),
            Reindexed::Database => Some("REINDEX DATABASE"),
            Reindexed::System => Some("REINDEX SYSTEM"),
            Reindexed::Index | Reindexed::Table => self.concurrently.then_some("REINDEX CONCURRENTLY"),
        }
    }
}

/// The format of COPY data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CopyFormat {
    /// Tabs and backslashes.
    Text,
    /// Commas and quotes.
    Csv,
    /// PostgreSQL's binary format.
    Binary,
}

/// COPY's options, with their defaults filled in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopySpec {
    /// How rows are written.
    pub format: CopyFormat,
    /// Between fields.
    pub delimiter: u8,
    /// What stands for NULL.
    pub null: String,
    /// The first line names the columns.
    pub header: bool,
    /// Of COPY FROM: that line is compared with the columns.
    pub header_match: bool,
    /// CSV's quote.
    pub quote: u8,
    /// CSV's escape.
    pub escape: u8,
    /// How the data's text is written in bytes; `None`: as the client writes all else.
    pub encoding: Option<CopyEncoding>,
    /// FORCE_QUOTE: columns, or all.
    pub force_quote: Vec<String>,
    /// FORCE_QUOTE *.
    pub force_quote_all: bool,
    pub(crate) force_not_null: Vec<String>,
    pub(crate) force_null: Vec<String>,
    /// The table that it is about, if it is no query's rows.
    pub(crate) table: Option<QualifiedName>,
    pub(crate) columns: Vec<String>,
    pub(crate) filter: Option<CopyFilter>,
}

/// WHERE of COPY FROM.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CopyFilter(pub(crate) Arc<ast::Expr>);

/// Numbers in it are text.
impl Eq for CopyFilter {}

/// A column of a result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Column {
    /// Its name.
    pub name: String,
    /// Its type.
    pub ty: SqlType,
    /// That type's OID in `pg_type`, which is what clients look for.
    pub type_oid: u32,
    /// The table it comes from unchanged, or 0.
    pub table_oid: u32,
    /// Its number there from 1, or 0.
    pub attnum: i16,
}

impl Column {
    /// One that comes from no table.
    #[must_use]
    pub fn new(name: impl Into<String>, ty: SqlType) -> Column {
        Column { name: name.into(), ty, type_oid: ty.oid, table_oid: 0, attnum: 0 }
    }
}

/// How far [`RowBatch::sift`] is.
#[derive(Debug, Default)]
pub(crate) struct Sifted {
    asked: usize,
    kept: usize,
}

/// Rows, stored one after the other.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct RowBatch {
    width: usize,
    count: usize,
    data: Vec<sextant_values::Datum>,
}

impl RowBatch {
    /// No rows, with room for some of so many columns.
    #[must_use]
    pub fn new(width: usize) -> RowBatch {
        RowBatch { width, count: 0, data: Vec::new() }
    }

    /// The number of columns.
    #[must_use]
    pub fn width(&self) -> usize {
        self.width
    }

    /// The number of rows.
    #[must_use]
    pub fn len(&self) -> usize {
        self.count
    }

    /// True when there are no rows.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Row `n`.
    #[must_use]
    pub fn row(&self, n: usize) -> &[sextant_values::Datum] {
        &self.data[n * self.width..(n + 1) * self.width]
    }

    /// The rows in order.
    pub fn rows(&self) -> impl Iterator<Item = &[sextant_values::Datum]> {
        (0..self.count).map(|n| self.row(n))
    }

    pub(crate) fn push(&mut self, row: impl IntoIterator<Item = sextant_values::Datum>) {
        self.data.extend(row);
        self.count += 1;
        debug_assert_eq!(self.data.len(), self.count * self.width, "a row has the batch's width");
    }

    /// Appends a row that `fill` writes; taken back when it fails or answers false.
    pub(crate) fn push_with<E>(
        &mut self,
        fill: impl FnOnce(&mut Vec<sextant_values::Datum>) -> Result<bool, E>,
    ) -> Result<bool, E> {
        let start = self.data.len();
        match fill(&mut self.data) {
            Ok(true) => {
                self.count += 1;
                debug_assert_eq!(self.data.len(), self.count * self.width, "a row has the batch's width");
                Ok(true)
            }
            other => {
                self.data.truncate(start);
                other
            }
        }
    }

    /// The last row, for a caller that looks at it before it stays.
    pub(crate) fn pop(&mut self) {
        if self.count > 0 {
            self.count -= 1;
            self.data.truncate(self.count * self.width);
        }
    }

    /// Keeps the rows for which `keep` answers true.
    pub(crate) fn retain<E>(
        &mut self,
        mut keep: impl FnMut(&[sextant_values::Datum]) -> Result<bool, E>,
    ) -> Result<(), E> {
        let mut kept = 0;
        for n in 0..self.count {
            if keep(self.row(n))? {
                for column in 0..self.width {
                    self.data.swap(kept * self.width + column, n * self.width + column);
                }
                kept += 1;
            }
        }
        self.truncate(kept);
        Ok(())
    }

    /// The same as long as the turn lasts: false when it is over and rows are left, to go on with behind `sifted`.
    pub(crate) fn sift<E>(
        &mut self,
        sifted: &mut Sifted,
        mut keep: impl FnMut(&[sextant_values::Datum]) -> Result<bool, E>,
    ) -> Result<bool, E> {
        let mut pace = Pace::default();
        while sifted.asked < self.count {
            if pace.is_over() {
                return Ok(false);
            }
            if keep(self.row(sifted.asked))? {
                for column in 0..self.width {
                    self.data.swap(sifted.kept * self.width + column, sifted.asked * self.width + column);
                }
                sifted.kept += 1;
            }
            sifted.asked += 1;
        }
        self.truncate(sifted.kept);
        Ok(true)
    }

    /// These columns, each named once.
    pub(crate) fn into_columns(mut self, columns: &[usize]) -> RowBatch {
        if self.width == columns.len() && columns.iter().copied().eq(0..self.width) {
            return self;
        }
        let mut out = RowBatch { width: columns.len(), count: self.count, data: Vec::new() };
        out.data.reserve_exact(self.count * columns.len());
        for row in self.data.chunks_exact_mut(self.width.max(1)) {
            let taken = columns.iter().map(|n| std::mem::replace(&mut row[*n], sextant_values::Datum::Null));
            out.data.extend(taken);
        }
        out
    }

    pub(crate) fn truncate(&mut self, rows: usize) {
        if rows < self.count {
            self.count = rows;
            self.data.truncate(rows * self.width);
        }
    }

    pub(crate) fn skip(&mut self, rows: usize) {
        let rows = rows.min(self.count);
        self.data.drain(..rows * self.width);
        self.count -= rows;
    }

    pub(crate) fn into_rows(self) -> impl Iterator<Item = Vec<sextant_values::Datum>> {
        let width = self.width;
        let mut data = self.data.into_iter();
        (0..self.count).map(move |_| data.by_ref().take(width).collect())
    }
}

/// A NOTICE or WARNING for the client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// NOTICE, WARNING, INFO.
    pub severity: &'static str,
    /// Code, message and the rest.
    pub fields: SqlError,
}

impl Notice {
    pub(crate) fn note(message: impl Into<String>) -> Notice {
        Notice { severity: "NOTICE", fields: SqlError::new("00000", message) }
    }

    pub(crate) fn warning(message: impl Into<String>) -> Notice {
        Notice { severity: "WARNING", fields: SqlError::new("01000", message) }
    }

    pub(crate) fn skipping(message: impl Into<String>) -> Notice {
        Notice { severity: "NOTICE", fields: SqlError::new("42P07", message) }
    }
}
