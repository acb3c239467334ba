//! A parsed statement, and what the session layer must know about it before anything is planned.

use std::sync::Arc;

use sextant_catalog::identifiers::QualifiedName;
use sextant_parser::ast;
use sextant_values::{SqlError, SqlType};

use crate::bind::Variables;
use crate::encoding::CopyEncoding;
use crate::parse::ExecutedWithin;
use crate::rewrite::Fired;
use crate::session::transaction_modes::TransactionModes;

/// One statement of a query string.
#[derive(Debug, Clone)]
pub struct ParsedStatement {
    /// Its text, without the semicolon.
    pub text: Arc<str>,
    /// What it is.
    pub kind: StatementKind,
    /// What the planner and DDL need of it; `None` when the kind says all.
    pub tree: Option<Arc<ast::Statement>>,
    /// The whole query string, which the places in the tree refer to.
    pub source: Arc<str>,
    /// A cursor's: its rows say where they are in their tables, in columns behind those of the result.
    pub with_places: bool,
    /// What the routine that it is part of lets it name.
    pub variables: Option<Arc<Variables>>,
    /// The rules that it comes from.
    pub fired: Option<Arc<Fired>>,
}

impl ParsedStatement {
    /// The whole query string that it was part of.
    #[must_use]
    pub fn source(&self) -> &Arc<str> {
        &self.source
    }
}

/// What a statement is. Variants without a note are run by `sextant_sql::prepare` and `sextant_sql::execute`; the others steer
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
    /// CREATE INDEX CONCURRENTLY: run by `sextant_sql::index_concurrently` in transactions of its own.
    CreateIndexConcurrently,
    /// DROP INDEX CONCURRENTLY: the same.
    DropIndexConcurrently,
    /// LOCK TABLE; only inside a transaction block (25P01).
    Lock,
    /// REINDEX: run by `sextant_sql::reindex` in the session's transaction.
    Reindex(ReindexSpec),
    /// VACUUM and ANALYZE: run by `sextant_sql::vacuum` in transactions of their own.
    Vacuum(VacuumSpec),
    /// COPY table FROM STDIN: `sextant_sql::CopyIn` takes the rows.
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
    /// CREATE DATABASE: run by `sextant_sql::change_databases` in a transaction of its own.
    CreateDatabase,
    /// DROP DATABASE: the same.
    DropDatabase,
    /// ALTER DATABASE name RENAME TO: run by `sextant_sql::rename_database`.
    RenameDatabase {
        /// What it was called.
        from: String,
        /// What it is to be called.
        to: String,
    },
    /// SET CONSTRAINTS: run by `sextant_sql::set_constraints`.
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

    /// True for what `sextant_sql::prepare` and `sextant_sql::execute` run.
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
    /// All of the tables of a schema: by `sextant_sql::reindex_all`.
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
    /// CONCURRENTLY: run by `sextant_sql::reindex_concurrently` in transactions of its own.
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
    pub force_not_null: Vec<String>,
    pub force_null: Vec<String>,
    /// The table that it is about, if it is no query's rows.
    pub table: Option<QualifiedName>,
    pub columns: Vec<String>,
    pub filter: Option<CopyFilter>,
}

/// WHERE of COPY FROM.
#[derive(Debug, Clone, PartialEq)]
pub struct CopyFilter(pub Arc<ast::Expr>);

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

/// A NOTICE or WARNING for the client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// NOTICE, WARNING, INFO.
    pub severity: &'static str,
    /// Code, message and the rest.
    pub fields: SqlError,
}

impl Notice {
    pub fn note(message: impl Into<String>) -> Notice {
        Notice { severity: "NOTICE", fields: SqlError::new("00000", message) }
    }

    pub fn warning(message: impl Into<String>) -> Notice {
        Notice { severity: "WARNING", fields: SqlError::new("01000", message) }
    }

    pub fn skipping(message: impl Into<String>) -> Notice {
        Notice { severity: "NOTICE", fields: SqlError::new("42P07", message) }
    }
}
