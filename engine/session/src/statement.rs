//! Parsed statements, with what the session layer needs to know about them before planning.

use std::sync::Arc;

use sextant_catalog::TriggerEventSet;
use sextant_catalog::identifiers::QualifiedName;
use sextant_parser::{ast, names_with_database};
use sextant_values::{SqlError, SqlResult, SqlType};

use crate::SessionContext;
use crate::encoding::CopyEncoding;
use crate::transaction_modes::TransactionModes;
use crate::variables::Variables;

/// One statement of a query string.
#[derive(Debug, Clone)]
pub struct ParsedStatement {
    /// The statement's text for views and logs, without the semicolon. The connection string of a subscription is masked.
    pub text: Arc<str>,
    pub kind: StatementKind,
    /// The syntax tree for the planner or DDL, or `None` if `kind` holds all the information.
    pub tree: Option<Arc<ast::Statement>>,
    /// The whole query string, which the positions in the tree refer to.
    pub source: Arc<str>,
    /// Whether this is a cursor's query, which returns row IDs in extra columns after the result columns.
    pub returns_row_ids: bool,
    /// The variables in scope, if the statement is part of a routine.
    pub variables: Option<Arc<Variables>>,
    /// The rule expansion that produced the statement, if any.
    pub rule_expansion: Option<Arc<RuleExpansion>>,
}

impl ParsedStatement {
    /// Returns the whole query string that contained the statement.
    #[must_use]
    pub fn source(&self) -> &Arc<str> {
        &self.source
    }

    /// Whether the statement may have a literal such as `'now'`, whose value a plan keeps.
    #[must_use]
    pub fn may_have_relative_time(&self) -> bool {
        crate::parse::may_have_relative_time(&self.text)
    }

    /// Whether `text` hides a subscription's connection string, so that `source` must not be shown.
    #[must_use]
    pub fn is_masked(&self) -> bool {
        self.tree.as_deref().and_then(crate::parse::without_connection_string).is_some()
    }

    /// Returns the query string for `pg_stat_activity`, if the statement is the only one in it.
    #[must_use]
    pub fn shown_source(&self) -> &Arc<str> {
        if self.is_masked() { &self.text } else { &self.source }
    }

    /// Returns the statement as the client wrote it. Unlike `text`, it includes a subscription's connection
    /// string, so it can be parsed again but must not be shown or logged.
    #[must_use]
    pub fn unmasked_text(&self) -> &str {
        let Some(tree) = self.tree.as_deref().filter(|_| self.is_masked()) else { return &self.text };
        let readings =
            [sextant_parser::parse(&self.source), sextant_parser::parse_with_backslashes(&self.source)];
        let own = readings.into_iter().flatten().flatten().find(|one| one.statement == *tree);
        own.map_or(&*self.source, |one| &self.source[one.text])
    }

    /// Fails with 0A000 if a DDL or utility statement qualifies any name with another database, even a name that running
    /// it would not look up. Queries and DML are left to the binder, which also gets them from routines and rules.
    pub fn check_database(&self, ctx: &SessionContext) -> SqlResult<()> {
        use ast::Statement as S;
        let is_bound = |tree: &S| {
            matches!(
                tree,
                S::Query(_) | S::Insert(_) | S::Update(_) | S::Delete(_) | S::Merge(_) | S::Explain(_)
            )
        };
        // Such a name has two dots, so most statements need not be parsed again.
        if self.tree.as_deref().is_none_or(is_bound) || self.text.matches('.').nth(1).is_none() {
            return Ok(());
        }
        let text = self.unmasked_text();
        let names = [false, true].into_iter().find_map(|escapes| names_with_database(text, escapes).ok());
        names
            .iter()
            .flatten()
            .try_for_each(|name| ctx.names_in(None).local_relation_name(&name.parts).map(drop))
    }

    /// Returns the statement's first keyword in upper case, for error messages.
    #[must_use]
    pub fn first_keyword(&self) -> String {
        let first = sextant_parser::tokens(&self.text, false).next();
        first.map(|token| token.value.to_ascii_uppercase()).unwrap_or_default()
    }
}

/// The kind of a statement. The session layer handles the variants marked "(session)". Unless noted otherwise, the others are run
/// by `sextant_sql::prepare` and `sextant_sql::execute`.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum StatementKind {
    /// Only whitespace and comments. The reply is EmptyQueryResponse.
    Empty,
    /// SELECT, VALUES or TABLE.
    Query,
    Insert,
    Update,
    Delete,
    Merge,
    /// EXPLAIN, which returns one text column. With ANALYZE, holds the kind of the statement that is run.
    Explain(Option<Box<StatementKind>>),
    /// Transactional DDL such as CREATE, ALTER, DROP and TRUNCATE. Returns no rows.
    Ddl,
    /// CALL, which returns a row if the procedure has OUT parameters.
    Call,
    /// A DO block.
    Do,
    /// CREATE INDEX CONCURRENTLY: run by `sextant_sql::run_concurrent_index_ddl` in transactions of its own.
    CreateIndexConcurrently,
    /// DROP INDEX CONCURRENTLY: run by `sextant_sql::run_concurrent_index_ddl` in transactions of its own.
    DropIndexConcurrently,
    /// DETACH PARTITION CONCURRENTLY: run by `sextant_sql::run_concurrent_index_ddl` in transactions of its own.
    DetachConcurrently,
    /// PREPARE TRANSACTION with this identifier.
    PrepareTransaction(String),
    /// COMMIT PREPARED or ROLLBACK PREPARED.
    FinishPrepared {
        gid: String,
        commits: bool,
    },
    /// LOCK TABLE, which is allowed only inside a transaction block (25P01).
    Lock,
    /// REINDEX: run by `sextant_sql::reindex` in the session's transaction.
    Reindex(ReindexSpec),
    /// VACUUM and ANALYZE: run by `sextant_sql::vacuum` in transactions of their own.
    Vacuum(VacuumSpec),
    /// COPY FROM STDIN: `sextant_sql::CopyIn` receives the rows.
    CopyFrom(CopySpec),
    /// COPY of a table or query TO STDOUT: executing the statement produces the rows to send.
    CopyTo(CopySpec),
    /// BEGIN or START TRANSACTION (session), with the modes and the command tag.
    Begin(TransactionModes, &'static str),
    /// COMMIT, END (session).
    Commit {
        /// Whether AND CHAIN was specified.
        chain: bool,
    },
    /// ROLLBACK, ABORT (session).
    Rollback {
        /// Whether AND CHAIN was specified.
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
        /// Whether the modes apply to the session's future transactions instead of the current one.
        session: bool,
        modes: TransactionModes,
    },
    /// SET TRANSACTION SNAPSHOT (session).
    SetSnapshot(String),
    /// CREATE DATABASE: run by `sextant_sql::create_or_drop_database` in a transaction of its own.
    CreateDatabase,
    /// DROP DATABASE: run by `sextant_sql::create_or_drop_database` in a transaction of its own.
    DropDatabase,
    /// ALTER DATABASE name RENAME TO: run by `sextant_sql::rename_database`.
    RenameDatabase {
        /// The old name.
        from: String,
        /// The new name.
        to: String,
    },
    /// SET CONSTRAINTS: run by `sextant_sql::set_constraints`.
    SetConstraints(ConstraintSettings),
    /// SET name = value (session). Names are in lower case; `SET TIME ZONE` is `timezone`.
    Set {
        name: String,
        /// The new value, or `None` for DEFAULT. Multiple values are joined by ", ".
        value: Option<String>,
        /// Whether this is SET LOCAL, which lasts until the transaction ends.
        local: bool,
    },
    /// ALTER SYSTEM (session).
    AlterSystem {
        /// The setting, or `None` for RESET ALL.
        name: Option<String>,
        /// The new value, or `None` for RESET and DEFAULT.
        value: Option<String>,
    },
    /// SHOW name (session); `all` for SHOW ALL.
    Show(String),
    /// RESET name, or RESET ALL for `None` (session).
    Reset(Option<String>),
    /// DISCARD (session), with its target in upper case: ALL, PLANS, SEQUENCES or TEMP.
    Discard(String),
    /// PREPARE name AS (session).
    Prepare {
        name: String,
        /// The declared parameter types.
        types: Vec<ast::TypeName>,
        /// The statement to prepare.
        statement: Arc<ParsedStatement>,
    },
    /// EXECUTE name (session).
    Execute {
        name: String,
        /// A SELECT that evaluates the arguments, if there are any.
        parameters: Option<Arc<ParsedStatement>>,
        /// The enclosing EXPLAIN or CREATE TABLE AS statement, if any.
        within: Option<NestedExecute>,
    },
    /// DEALLOCATE name, or DEALLOCATE ALL for `None` (session).
    Deallocate(Option<String>),
    /// DECLARE CURSOR (session).
    Declare {
        name: String,
        options: CursorOptions,
        query: Arc<ParsedStatement>,
    },
    /// FETCH or MOVE (session).
    Fetch {
        /// The cursor's name.
        name: String,
        direction: ast::FetchDirection,
        /// Whether this is MOVE, which skips rows without returning them.
        is_move: bool,
    },
    /// CLOSE name, or CLOSE ALL for `None` (session).
    Close(Option<String>),
    /// LISTEN channel (session).
    Listen(String),
    /// UNLISTEN channel, or `*` (session).
    Unlisten(String),
    /// CHECKPOINT (session).
    Checkpoint,
    /// LOAD of a module that is built in.
    Load,
    /// NOTIFY channel (session).
    Notify {
        channel: String,
        /// The payload, or an empty string if there is none.
        payload: String,
    },
}

impl StatementKind {
    /// Returns the statement's name for error messages if this kind always writes, regardless of its plan.
    #[must_use]
    pub fn write_command_name(&self) -> Option<&'static str> {
        match self {
            StatementKind::Insert => Some("INSERT"),
            StatementKind::Update => Some("UPDATE"),
            StatementKind::Delete => Some("DELETE"),
            StatementKind::Merge => Some("MERGE"),
            StatementKind::Ddl => Some("a statement that changes the catalog"),
            StatementKind::Explain(Some(runs)) => runs.write_command_name(),
            _ => None,
        }
    }

    /// Whether the statement is run by `sextant_sql::prepare` and `sextant_sql::execute`.
    #[must_use]
    pub fn needs_executor(&self) -> bool {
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

    /// Returns the statement's name if it manages its own transactions, and so cannot run inside a transaction block.
    #[must_use]
    pub fn non_transactional_command_name(&self) -> Option<&'static str> {
        match self {
            StatementKind::Vacuum(spec) if spec.vacuum => Some("VACUUM"),
            StatementKind::CreateIndexConcurrently => Some("CREATE INDEX CONCURRENTLY"),
            StatementKind::DropIndexConcurrently => Some("DROP INDEX CONCURRENTLY"),
            StatementKind::DetachConcurrently => Some("ALTER TABLE ... DETACH CONCURRENTLY"),
            StatementKind::CreateDatabase => Some("CREATE DATABASE"),
            StatementKind::DropDatabase => Some("DROP DATABASE"),
            StatementKind::AlterSystem { .. } => Some("ALTER SYSTEM"),
            StatementKind::Reindex(spec) => spec.non_transactional_command_name(),
            _ => None,
        }
    }

    /// Whether the statement is allowed in a failed transaction block: COMMIT, ROLLBACK or ROLLBACK TO.
    #[must_use]
    pub fn is_transaction_exit(&self) -> bool {
        use StatementKind as K;
        matches!(self, K::Commit { .. } | K::Rollback { .. } | K::RollbackTo(_) | K::PrepareTransaction(_))
    }
}

/// The rule expansion that produced a statement, used to detect recursion and to choose whose privileges apply.
#[derive(Debug)]
pub struct RuleExpansion {
    pub relation: u32,
    pub event: TriggerEventSet,
    /// Whether the statement is the original one, to which the same rules are not applied again.
    pub is_own: bool,
    /// The enclosing rule expansion, if the rewritten statement itself came from a rule.
    pub before: Option<Arc<RuleExpansion>>,
    /// The number of statements that rules have produced so far from the user's statement.
    pub step_count: Arc<std::sync::atomic::AtomicUsize>,
}

impl RuleExpansion {
    /// For a rule action, returns the relation whose owner's privileges apply. Returns `None` for the user's own statement.
    pub fn privilege_relation(&self) -> Option<u32> {
        if self.is_own { self.before.as_ref()?.privilege_relation() } else { Some(self.relation) }
    }
}

/// An EXPLAIN or CREATE TABLE AS statement that contains an EXECUTE.
#[derive(Debug, Clone)]
pub struct NestedExecute(pub(crate) Arc<ast::Statement>);

/// The options of DECLARE CURSOR.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CursorOptions {
    /// Whether the cursor is WITH HOLD, and so outlives its transaction.
    pub hold: bool,
    /// Whether the cursor returns rows in binary format.
    pub binary: bool,
    /// `Some(true)` for SCROLL, `Some(false)` for NO SCROLL. With `None`, the cursor scrolls only where that is cheap.
    pub scroll: Option<bool>,
}

/// The arguments of SET CONSTRAINTS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConstraintSettings {
    /// The constraints as (schema, name) pairs. An empty list means ALL.
    pub names: Vec<(Option<String>, String)>,
    /// True for DEFERRED, false for IMMEDIATE.
    pub deferred: bool,
}

/// The arguments of VACUUM or ANALYZE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VacuumSpec {
    /// False for a bare ANALYZE.
    pub vacuum: bool,
    /// False for a VACUUM without ANALYZE.
    pub analyze: bool,
    /// The tables as (schema, name) pairs. An empty list means all tables.
    pub tables: Vec<(Option<String>, String)>,
}

/// The options of VACUUM or ANALYZE that [`VacuumSpec`] lacks. [`ParsedStatement::vacuum_options`] returns them.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct VacuumOptions {
    /// Whether the tables are rewritten, so that partly empty pages are freed too.
    pub full: bool,
    /// Whether a table with a conflicting lock is skipped instead of awaited.
    pub skip_locked: bool,
    /// Whether the client is told about each table.
    pub verbose: bool,
    /// The passes that INDEX_CLEANUP and PROCESS_TOAST select.
    pub passes: sextant_tables::table::VacuumPasses,
    /// For each of [`VacuumSpec::tables`], the columns to analyze. An empty list means all columns.
    pub columns: Vec<Vec<String>>,
    /// For each of [`VacuumSpec::tables`], whether ONLY excludes its partitions and children.
    pub only: Vec<bool>,
    /// Whether VACUUM processes any table, which PROCESS_MAIN and ONLY_DATABASE_STATS decide.
    pub processes_tables: bool,
}

/// The kind of object that REINDEX applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReindexObjectKind {
    /// One index.
    Index,
    /// All indexes of a table.
    Table,
    /// All indexes in a schema, rebuilt by `sextant_sql::reindex_all`.
    Schema,
    /// All indexes in the database, rebuilt by `sextant_sql::reindex_all`.
    Database,
    /// The indexes of the system catalogs, for which `sextant_sql::reindex_all` has nothing to do.
    System,
}

/// The arguments of REINDEX.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReindexSpec {
    /// The kind of object that `name` refers to.
    pub of: ReindexObjectKind,
    /// CONCURRENTLY: run by `sextant_sql::reindex_concurrently` in transactions of its own.
    pub concurrently: bool,
    /// The object's optional schema and its name.
    pub name: (Option<String>, String),
}

impl ReindexSpec {
    /// Returns the statement's name if it manages its own transactions, and so cannot run inside a transaction block.
    #[must_use]
    pub fn non_transactional_command_name(&self) -> Option<&'static str> {
        match self.of {
            ReindexObjectKind::Schema => Some("REINDEX SCHEMA"),
            ReindexObjectKind::Database => Some("REINDEX DATABASE"),
            ReindexObjectKind::System => Some("REINDEX SYSTEM"),
            ReindexObjectKind::Index | ReindexObjectKind::Table => {
                self.concurrently.then_some("REINDEX CONCURRENTLY")
            }
        }
    }
}

/// The format of COPY data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CopyFormat {
    /// PostgreSQL's text format, with tab delimiters and backslash escapes.
    Text,
    /// Comma-separated values with quoting.
    Csv,
    /// PostgreSQL's binary format.
    Binary,
}

/// COPY's options, with their defaults filled in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopySpec {
    pub format: CopyFormat,
    /// The byte that separates fields.
    pub delimiter: u8,
    /// The string that represents NULL.
    pub null: String,
    /// Whether the first line holds the column names.
    pub header: bool,
    /// Whether COPY FROM checks the header line against the column names (HEADER MATCH).
    pub header_match: bool,
    /// The quote character in CSV format.
    pub quote: u8,
    /// The escape character in CSV format.
    pub escape: u8,
    /// The character encoding of the data, or `None` for the client encoding.
    pub encoding: Option<CopyEncoding>,
    /// The columns listed in FORCE_QUOTE.
    pub force_quote: Vec<String>,
    /// Whether `FORCE_QUOTE *` was specified.
    pub force_quote_all: bool,
    pub force_not_null: Vec<String>,
    pub force_null: Vec<String>,
    /// Whether `FORCE_NOT_NULL *` was specified.
    pub force_not_null_all: bool,
    /// Whether `FORCE_NULL *` was specified.
    pub force_null_all: bool,
    /// How rows with invalid values are skipped, or `None` if the first one fails the statement.
    pub skips_errors: Option<CopyErrorSkipping>,
    /// The table to copy, or `None` when copying the result of a query.
    pub table: Option<QualifiedName>,
    pub columns: Vec<String>,
    pub filter: Option<CopyFilter>,
}

/// The options that go with `ON_ERROR ignore`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CopyErrorSkipping {
    /// REJECT_LIMIT: the most rows that may be skipped.
    pub limit: Option<u64>,
    /// Whether a notice names each skipped row.
    pub reports_rows: bool,
    /// Whether a notice gives their number.
    pub reports_count: bool,
}

/// The WHERE condition of COPY FROM.
#[derive(Debug, Clone, PartialEq)]
pub struct CopyFilter(pub Arc<ast::Expr>);

/// `Eq` is sound, because the syntax tree stores non-integer numbers as text and so contains no NaN.
impl Eq for CopyFilter {}

/// The description of a result column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Column {
    pub name: String,
    pub ty: SqlType,
    /// The type's OID in `pg_type`, as reported to clients.
    pub type_oid: u32,
    /// The OID of the source table if this is a plain column reference, and otherwise 0.
    pub table_oid: u32,
    /// The 1-based column number in the source table, or 0.
    pub attnum: i16,
}

impl Column {
    /// Creates a column that has no source table.
    #[must_use]
    pub fn new(name: impl Into<String>, ty: SqlType) -> Column {
        Column { name: name.into(), ty, type_oid: ty.oid, table_oid: 0, attnum: 0 }
    }
}

/// A NOTICE or WARNING for the client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// The severity level, such as NOTICE, WARNING or INFO.
    pub severity: &'static str,
    /// The SQLSTATE, the message and the other fields.
    pub fields: SqlError,
}

impl Notice {
    pub fn new(message: impl Into<String>) -> Notice {
        Notice { severity: "NOTICE", fields: SqlError::new("00000", message) }
    }

    pub fn warning(message: impl Into<String>) -> Notice {
        Notice { severity: "WARNING", fields: SqlError::new(sextant_values::sqlstate::WARNING, message) }
    }

    pub fn already_exists(message: impl Into<String>) -> Notice {
        Notice { severity: "NOTICE", fields: SqlError::new("42P07", message) }
    }
}
