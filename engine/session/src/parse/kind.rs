//! Classifies parsed statements, so that the session knows how to run each one.

use std::sync::Arc;

use sextant_catalog::identifiers::{quote_if_needed, to_qualified_name};
use sextant_parser::ast;
use sextant_parser::ast::{
    DiscardTarget, LockStrength, ObjectKind, OptionValue, Query, QueryBody, Select, SetValue, Statement,
    Target,
};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::explain::ExplainOptions;
use super::vacuum::interpret_vacuum;
use super::{copy, nested_execute, settings_update, statement, tag};
use crate::statement::{
    ConstraintSettings, CursorOptions, NestedExecute, ParsedStatement, ReindexObjectKind, ReindexSpec,
    StatementKind as Kind,
};
use crate::transaction_modes::{IsolationLevel, TransactionModes};

/// A statement's kind, and its syntax tree if the planner or DDL needs it.
type ClassifiedStatement = (Kind, Option<Statement>);

/// Classifies a statement parsed from `source`. Fails with 0A000 if the statement is not implemented.
pub(super) fn of(source: &Arc<str>, tree: Statement) -> SqlResult<ClassifiedStatement> {
    let tree = explaining(selecting_into(settings_update::rewritten(tree)));
    if let Some(ast::Execute { name, args }) = nested_execute::named(&tree) {
        let within = NestedExecute::of(tree);
        return Ok((Kind::Execute { name, parameters: parameters(source, args)?, within }, None));
    }
    if let Some(kind) = planned(&tree)? {
        return Ok((kind, Some(tree)));
    }
    let kind = match tree {
        Statement::Prepare(prepare) => {
            let ast::Prepare { name, types, statement, text } = *prepare;
            Kind::Prepare { name, types, statement: inner(source, text, statement)? }
        }
        Statement::DeclareCursor(declare) => {
            refuse_cursor(&declare)?;
            let ast::DeclareCursor { name, binary, hold, scroll, query, text, .. } = *declare;
            // A cursor that locks rows reads each row only once, so it cannot scroll.
            let scroll = if query.locking.is_empty() { scroll } else { Some(false) };
            let options = CursorOptions { hold, binary, scroll };
            let query = inner(source, text, Statement::Query(query))?;
            let query = Arc::new(ParsedStatement { returns_row_ids: true, ..ParsedStatement::clone(&query) });
            Kind::Declare { name, options, query }
        }
        Statement::Copy(copy) if copy.from => {
            return Ok((copy::classify_copy(source, (*copy).clone())?.0, Some(Statement::Copy(copy))));
        }
        Statement::Copy(copy) => return copy::classify_copy(source, *copy),
        tree @ (Statement::Vacuum(_)
        | Statement::Analyze(_)
        | Statement::Reindex(_)
        | Statement::SetConstraints(_)) => {
            return Ok((utility_kind(&tree)?, Some(tree)));
        }
        tree => utility_kind(&tree)?,
    };
    Ok((kind, None))
}

/// Rejects WITH HOLD, SCROLL and INSENSITIVE for a cursor that locks rows.
fn refuse_cursor(declare: &ast::DeclareCursor) -> SqlResult<()> {
    let Some(clause) = declare.query.locking.first() else { return Ok(()) };
    let lock = spelled_lock(clause.strength);
    let (message, detail) = match declare {
        of if of.hold => (
            format!("DECLARE CURSOR WITH HOLD ... {lock} is not supported"),
            "Holdable cursors must be READ ONLY.",
        ),
        of if of.scroll == Some(true) => (
            format!("DECLARE SCROLL CURSOR ... {lock} is not supported"),
            "Scrollable cursors must be READ ONLY.",
        ),
        of if of.insensitive == Some(true) => (
            format!("DECLARE INSENSITIVE CURSOR ... {lock} is not valid"),
            "Insensitive cursors must be READ ONLY.",
        ),
        _ => return Ok(()),
    };
    Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).detail(detail))
}

/// Reduces EXPLAIN of DECLARE CURSOR, or of CREATE TABLE AS without ANALYZE, to EXPLAIN of the query.
fn explaining(mut tree: Statement) -> Statement {
    if let Statement::Explain(explain) = &mut tree {
        let query = match &explain.statement {
            Statement::DeclareCursor(declare) => Some(declare.query.clone()),
            Statement::CreateTableAs(create) => match &create.source {
                ast::CreateTableSource::Query(query, _) if !explain.has_analyze() => Some(query.clone()),
                _ => None,
            },
            _ => None,
        };
        if let Some(query) = query {
            explain.statement = Statement::Query(query);
        }
    }
    tree
}

/// Rewrites SELECT INTO as the equivalent CREATE TABLE AS.
fn selecting_into(tree: Statement) -> Statement {
    fn into(query: &mut Query) -> Option<ast::IntoTable> {
        match &mut query.body {
            QueryBody::Select(select) => select.into.take(),
            QueryBody::SetOperations { first, .. } => into(first),
            QueryBody::Values(_) => None,
        }
    }
    let mut query = match tree {
        Statement::Query(query) => query,
        other => return other,
    };
    let Some(ast::IntoTable { name, persistence }) = into(&mut query) else { return Statement::Query(query) };
    Statement::CreateTableAs(Box::new(ast::CreateTableAs {
        materialized_view: false,
        persistence,
        if_not_exists: false,
        name,
        columns: Vec::new(),
        access_method: None,
        options: Vec::new(),
        on_commit: None,
        tablespace: None,
        source: ast::CreateTableSource::Query(query, ast::SourceText::default()),
        with_data: true,
    }))
}

/// Returns the kind of a statement that is planned or changes the catalog, or `None` for any other statement.
fn planned(tree: &Statement) -> SqlResult<Option<Kind>> {
    Ok(Some(match tree {
        Statement::Query(_) => Kind::Query,
        Statement::Insert(_) => Kind::Insert,
        Statement::Update(_) => Kind::Update,
        Statement::Delete(_) => Kind::Delete,
        Statement::Merge(_) => Kind::Merge,
        Statement::Explain(explain) => {
            let kind = match &explain.statement {
                Statement::Query(_) => Kind::Query,
                Statement::Insert(_) => Kind::Insert,
                Statement::Update(_) => Kind::Update,
                Statement::Delete(_) => Kind::Delete,
                Statement::Merge(_) => Kind::Merge,
                other => return Err(SqlError::unsupported(format!("EXPLAIN {}", tag::of(other)))),
            };
            let runs = ExplainOptions::parse(&explain.options)?.analyze;
            Kind::Explain(if runs { Some(Box::new(kind)) } else { None })
        }
        Statement::LockTable(_) => Kind::Lock,
        Statement::Call(_) => Kind::Call,
        Statement::Do(_) => Kind::Do,
        Statement::CreateIndex(create) if create.concurrently => Kind::CreateIndexConcurrently,
        Statement::Drop(drop) if drop.concurrently => Kind::DropIndexConcurrently,
        Statement::AlterTable(alter)
            if matches!(
                alter.actions[..],
                [ast::AlterTableAction::DetachPartition { concurrently: true, .. }]
            ) =>
        {
            Kind::DetachConcurrently
        }
        Statement::CreateTable(_)
        | Statement::CreateIndex(_)
        | Statement::CreateSequence(_)
        | Statement::AlterSequence(_)
        | Statement::CreateSchema(_)
        | Statement::CreateView(_)
        | Statement::CreateFunction(_)
        | Statement::CreateAggregate(_)
        | Statement::CreateOperator(_)
        | Statement::CreateCast(_)
        | Statement::AlterOperator(_)
        | Statement::AlterFunction(_)
        | Statement::CreateRule(_)
        | Statement::CreateTrigger(_)
        | Statement::CreateEventTrigger(_)
        | Statement::AlterEventTrigger(_)
        | Statement::CreateType(_)
        | Statement::CreateDomain(_)
        | Statement::AlterTable(_)
        | Statement::AlterEnum(_)
        | Statement::AlterDomain(_)
        | Statement::Cluster(_)
        | Statement::Truncate(_) => Kind::Ddl,
        Statement::CreateRole(_) | Statement::AlterRole(_) | Statement::AlterRoleSet(_) => Kind::Ddl,
        Statement::DropRole(_) | Statement::GrantRole(_) => Kind::Ddl,
        Statement::CreatePolicy(_) | Statement::AlterPolicy(_) => Kind::Ddl,
        Statement::CreateExtension(_) | Statement::AlterExtension(_) => Kind::Ddl,
        Statement::CreatePublication(_) | Statement::AlterPublication(_) => Kind::Ddl,
        Statement::CreateSubscription(_) | Statement::AlterSubscription(_) => Kind::Ddl,
        Statement::CreateStatistics(_) | Statement::AlterStatistics(_) => Kind::Ddl,
        Statement::CreateCollation(_) | Statement::RefreshCollationVersion(_) => Kind::Ddl,
        Statement::CreateTextSearch(_)
        | Statement::AlterTextSearchDictionary(_)
        | Statement::AlterTextSearchMapping(_) => Kind::Ddl,
        Statement::Foreign(_) => Kind::Ddl,
        Statement::CreateDatabase(_) => Kind::CreateDatabase,
        Statement::DropDatabase(_) => Kind::DropDatabase,
        Statement::AlterDatabase(_) => Kind::Ddl,
        Statement::CreateTableAs(_) | Statement::RefreshMaterializedView(_) => Kind::Ddl,
        Statement::SecurityLabel(_) => Kind::Ddl,
        Statement::Comment(_) | Statement::AlterCompositeType(_) | Statement::Drop(_) => Kind::Ddl,
        Statement::Discard(DiscardTarget::Temporary) => Kind::Ddl,
        Statement::Rename(rename) if is_known(rename.of) => Kind::Ddl,
        Statement::Rename(rename)
            if matches!(rename.of, ObjectKind::Role | ObjectKind::Policy | ObjectKind::Rule) =>
        {
            Kind::Ddl
        }
        Statement::SetSchema(set) if is_known(set.kind) || set.kind == ObjectKind::Extension => Kind::Ddl,
        Statement::SetOwner(set)
            if is_known(set.kind)
                || matches!(
                    set.kind,
                    ObjectKind::Database | ObjectKind::Statistics | ObjectKind::LargeObject
                ) =>
        {
            Kind::Ddl
        }
        Statement::Grant(_) | Statement::AlterDefaultPrivileges(_) => Kind::Ddl,
        Statement::ReassignOwned(_) | Statement::DropOwned(_) => Kind::Ddl,
        _ => return Ok(None),
    }))
}

/// Whether objects of this kind are supported.
fn is_known(kind: ObjectKind) -> bool {
    use ObjectKind as K;
    let of_relations = matches!(kind, K::Table | K::Index | K::View | K::MaterializedView | K::Sequence);
    let of_logic = matches!(
        kind,
        K::Function | K::Procedure | K::Aggregate | K::Operator | K::Routine | K::Trigger | K::EventTrigger
    );
    of_relations
        || of_logic
        || matches!(kind, K::ForeignDataWrapper | K::Server | K::ForeignTable)
        || matches!(kind, K::TextSearchConfiguration | K::TextSearchDictionary)
        || matches!(kind, K::Schema | K::Type | K::Domain | K::Collation | K::Publication | K::Subscription)
}

/// Returns the kind of a transaction control, session control or maintenance statement.
fn utility_kind(tree: &Statement) -> SqlResult<Kind> {
    let constraints = |set: &ast::SetConstraints| ConstraintSettings {
        names: set.names.iter().map(to_qualified_name).collect(),
        deferred: set.deferred,
    };
    Ok(match tree {
        Statement::Begin(given) => Kind::Begin(modes(given), "BEGIN"),
        Statement::StartTransaction(given) => Kind::Begin(modes(given), "START TRANSACTION"),
        Statement::Commit(end) => Kind::Commit { chain: end.chain },
        Statement::Rollback(end) => Kind::Rollback { chain: end.chain },
        Statement::Rename(rename) if rename.kind == ObjectKind::Database => {
            let ast::ObjectReference::Name(from) = &rename.object else {
                return Err(SqlError::unsupported(tag::of(tree)));
            };
            Kind::RenameDatabase { from: from.name().to_owned(), to: rename.new_name.clone() }
        }
        Statement::PrepareTransaction(gid) => Kind::PrepareTransaction(gid.clone()),
        Statement::CommitPrepared(gid) => Kind::FinishPrepared { gid: gid.clone(), commits: true },
        Statement::RollbackPrepared(gid) => Kind::FinishPrepared { gid: gid.clone(), commits: false },
        Statement::Savepoint(name) => Kind::Savepoint(name.clone()),
        Statement::ReleaseSavepoint(name) => Kind::Release(name.clone()),
        Statement::RollbackToSavepoint(name) => Kind::RollbackTo(name.clone()),
        Statement::SetTransaction(set) => match &set.snapshot {
            Some(name) => Kind::SetSnapshot(name.clone()),
            None => Kind::SetTransaction { session: set.session, modes: modes(&set.modes) },
        },
        Statement::SetConstraints(set) => Kind::SetConstraints(constraints(set)),
        Statement::Set(set) => Kind::Set {
            name: set.name.clone(),
            value: setting_value(&set.name, &set.value)?,
            local: set.local,
        },
        Statement::AlterSystem(None) => Kind::AlterSystem { name: None, value: None },
        Statement::AlterSystem(Some(set)) => {
            Kind::AlterSystem { name: Some(set.name.clone()), value: setting_value(&set.name, &set.value)? }
        }
        Statement::Reset(name) => Kind::Reset(name.clone()),
        Statement::Show(name) => Kind::Show(name.clone().unwrap_or_else(|| "all".to_owned())),
        Statement::Discard(target) => Kind::Discard(
            match target {
                DiscardTarget::All => "ALL",
                DiscardTarget::Plans => "PLANS",
                DiscardTarget::Sequences => "SEQUENCES",
                DiscardTarget::Temporary => "TEMP",
            }
            .to_owned(),
        ),
        Statement::Deallocate(name) => Kind::Deallocate(name.clone()),
        Statement::Fetch(fetch) => {
            Kind::Fetch { name: fetch.cursor.clone(), direction: fetch.direction, is_move: fetch.is_move }
        }
        Statement::CloseCursor(name) => Kind::Close(name.clone()),
        Statement::Listen(channel) => Kind::Listen(channel.clone()),
        Statement::Unlisten(channel) => Kind::Unlisten(channel.clone().unwrap_or_else(|| "*".to_owned())),
        Statement::Checkpoint => Kind::Checkpoint,
        Statement::Load(name)
            if matches!(name.trim_start_matches("$libdir/"), "auto_explain" | "plpgsql") =>
        {
            Kind::Load
        }
        Statement::Notify(notify) => Kind::Notify {
            channel: notify.channel.clone(),
            payload: notify.payload.clone().unwrap_or_default(),
        },
        Statement::Vacuum(vacuum) => Kind::Vacuum(interpret_vacuum(vacuum, true)?.0),
        Statement::Analyze(analyze) => Kind::Vacuum(interpret_vacuum(analyze, false)?.0),
        Statement::Reindex(reindex) => Kind::Reindex(reindexed(reindex)?),
        other => return Err(SqlError::unsupported(tag::of(other))),
    })
}

/// Classifies a statement that is nested in another one, as in PREPARE or DECLARE.
fn inner(source: &Arc<str>, text: ast::SourceText, tree: Statement) -> SqlResult<Arc<ParsedStatement>> {
    statement(source, text.0.into(), tree).map(Arc::new)
}

/// Builds a SELECT that evaluates the arguments of EXECUTE.
fn parameters(source: &Arc<str>, args: Vec<ast::Expr>) -> SqlResult<Option<Arc<ParsedStatement>>> {
    let Some(first) = args.first() else { return Ok(None) };
    let at = first.at;
    let targets = args.into_iter().map(|value| Target { value, alias: None }).collect();
    let query = selecting(Select { targets, ..Select::default() }, at);
    inner(source, ast::SourceText::default(), Statement::Query(query)).map(Some)
}

/// Wraps a SELECT in a query that has no other clauses.
pub(super) fn selecting(select: Select, at: ast::SourcePosition) -> Box<Query> {
    Box::new(Query {
        with: None,
        body: QueryBody::Select(Box::new(select)),
        order_by: Vec::new(),
        limit: None,
        offset: None,
        locking: Vec::new(),
        at,
    })
}

fn modes(given: &ast::TransactionModes) -> TransactionModes {
    let isolation = given.isolation.map(|level| match level {
        ast::IsolationLevel::ReadUncommitted => IsolationLevel::ReadUncommitted,
        ast::IsolationLevel::ReadCommitted => IsolationLevel::ReadCommitted,
        ast::IsolationLevel::RepeatableRead => IsolationLevel::RepeatableRead,
        ast::IsolationLevel::Serializable => IsolationLevel::Serializable,
    });
    TransactionModes { isolation, read_only: given.read_only, deferrable: given.deferrable }
}

/// The settings that take a list of values.
const LISTS: [&str; 7] = [
    "datestyle",
    "listen_addresses",
    "log_destination",
    "shared_preload_libraries",
    "synchronous_standby_names",
    "unix_socket_directories",
    "wal_consistency_checking",
];
/// The settings that take a list of identifiers, which are quoted where necessary.
const LISTS_OF_NAMES: [&str; 4] =
    ["search_path", "temp_tablespaces", "session_preload_libraries", "local_preload_libraries"];

/// Converts the value of a SET statement to text. Returns `None` for DEFAULT.
pub fn setting_value(name: &str, value: &SetValue) -> SqlResult<Option<String>> {
    match value {
        SetValue::Default => Ok(None),
        SetValue::Values(values) if LISTS_OF_NAMES.contains(&name) => {
            Ok(Some(values.iter().map(|value| quote_if_needed(value)).collect::<Vec<_>>().join(", ")))
        }
        SetValue::Values(values) if values.len() == 1 || LISTS.contains(&name) => Ok(Some(values.join(", "))),
        SetValue::Values(_) => {
            let message = format!("SET {name} takes only one argument");
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
        }
        SetValue::Current => Err(SqlError::unsupported("FROM CURRENT")),
        SetValue::Interval(interval) => zone_of_interval(interval).map(Some),
    }
}

/// Converts an interval east of UTC, such as '+02:00', to a time zone name as PostgreSQL spells it: `<+02>-02`.
fn zone_of_interval(interval: &ast::Expr) -> SqlResult<String> {
    let unsupported = || SqlError::unsupported("SET TIME ZONE with this INTERVAL");
    let ast::ExprKind::Cast { arg, .. } = &interval.kind else { return Err(unsupported()) };
    let ast::ExprKind::Literal(ast::Literal::String(text)) = &arg.kind else { return Err(unsupported()) };
    let (west, digits) = match text.trim().strip_prefix('-') {
        Some(digits) => (true, digits),
        None => (false, text.trim().trim_start_matches('+')),
    };
    let parts = digits.splitn(3, ':').map(|part| part.parse::<u32>().ok().filter(|n| *n < 60));
    let parts: Vec<u32> = parts.collect::<Option<_>>().ok_or_else(unsupported)?;
    let last = parts.iter().rposition(|part| *part > 0).unwrap_or(0);
    let offset = parts[..=last].iter().map(|part| format!("{part:02}")).collect::<Vec<_>>().join(":");
    let (east, posix) = if west { ('-', '+') } else { ('+', '-') };
    Ok(format!("<{east}{offset}>{posix}{offset}"))
}

fn reindexed(given: &ast::Reindex) -> SqlResult<ReindexSpec> {
    let mut concurrently = given.concurrently;
    for option in &given.options {
        match (&*option.name, boolean_option(option.value.as_ref())) {
            ("verbose", _) => {}
            ("concurrently", Some(on)) => concurrently |= on,
            (name, _) => {
                return Err(SqlError::unsupported(format!("REINDEX with {}", name.to_uppercase())));
            }
        }
    }
    let of = match given.kind {
        Some(ObjectKind::Index) => ReindexObjectKind::Index,
        Some(ObjectKind::Table) => ReindexObjectKind::Table,
        Some(ObjectKind::Schema) => ReindexObjectKind::Schema,
        Some(ObjectKind::Database) => ReindexObjectKind::Database,
        _ => ReindexObjectKind::System,
    };
    Ok(ReindexSpec {
        of,
        concurrently,
        name: given.name.as_ref().map_or_else(Default::default, to_qualified_name),
    })
}

/// Parses an option's value as a boolean. An option without a value is true.
pub fn boolean_option(value: Option<&OptionValue>) -> Option<bool> {
    let Some(value) = value else { return Some(true) };
    match value.text()?.to_ascii_lowercase().as_str() {
        "on" | "true" | "1" => Some(true),
        "off" | "false" | "0" => Some(false),
        _ => None,
    }
}

/// Returns a lock strength as error messages spell it.
pub fn spelled_lock(strength: LockStrength) -> &'static str {
    match strength {
        LockStrength::KeyShare => "FOR KEY SHARE",
        LockStrength::Share => "FOR SHARE",
        LockStrength::NoKeyUpdate => "FOR NO KEY UPDATE",
        LockStrength::Update => "FOR UPDATE",
    }
}
