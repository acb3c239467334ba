//! Prepared statements and portals, for the extended protocol and for PREPARE and DECLARE.

use std::sync::Arc;

use foldhash::HashMap;
use sextant_node::client_switch::SwitchedStatement;
use sextant_sql::{
    Column, CursorInfo, Execution, ParsedStatement, PreparedInfo, PreparedPlan, PreparedStatements, RowBatch,
    StatementKind,
};
use sextant_values::{Datum, SqlError, SqlResult, now_micros};

use super::codes;
use super::cursors::{Cursor, LentPortals};
use super::routed::parse_oids;
use super::rows::Formats;

/// A prepared statement.
pub(super) struct Statement {
    /// The parsed statement, or `None` for an empty query string.
    pub(super) parsed: Option<ParsedStatement>,
    /// The plan, or `None` for a utility statement that the session handles itself.
    pub(super) plan: Option<Arc<PreparedPlan>>,
    /// For DECLARE, the plan of the cursor's query.
    pub(super) of_cursor: Option<Arc<PreparedPlan>>,
    /// The declared parameter types, which are needed for replanning.
    pub(super) declared: Box<[u32]>,
    /// If the plan is shared with other statements, the literals that are its parameters. `parsed` then has no tree.
    pub(super) literals: Vec<Datum>,
}

impl Statement {
    /// Returns the statement for an empty query string.
    pub(super) fn empty() -> Statement {
        Statement { parsed: None, plan: None, of_cursor: None, declared: Box::new([]), literals: Vec::new() }
    }

    pub(super) fn kind(&self) -> &StatementKind {
        self.parsed.as_ref().map_or(&StatementKind::Empty, |parsed| &parsed.kind)
    }

    /// Returns the parameter types.
    pub(super) fn parameters(&self) -> &[sextant_values::SqlType] {
        self.with_parameters().map_or(&[], |plan| &plan.parameters)
    }

    /// Returns the plan to which parameters are bound: the statement's own, or for DECLARE that of the
    /// cursor's query. The client binds none to a shared plan.
    pub(super) fn with_parameters(&self) -> Option<&Arc<PreparedPlan>> {
        self.plan.as_ref().filter(|_| self.literals.is_empty()).or(self.of_cursor.as_ref())
    }
}

/// A statement being run.
pub(super) struct Running {
    pub(super) execution: Execution,
    pub(super) batch: RowBatch,
    /// The next row of `batch` to send.
    pub(super) next: usize,
}

/// The execution state of a portal.
pub(super) enum Progress {
    /// The portal has not started. Holds its parameter values.
    Ready(Vec<Datum>),
    /// The portal has its snapshot, and may have returned some rows.
    Running(Box<Running>),
    /// The portal is an SQL cursor.
    Cursor(Box<Cursor>),
    /// The portal has run to completion.
    Done,
}

/// A prepared statement bound to parameter values.
pub(super) struct Portal {
    pub(super) statement: Arc<Statement>,
    /// The statement's plan at the time the portal was created.
    pub(super) plan: Option<Arc<PreparedPlan>>,
    pub(super) formats: Formats,
    pub(super) progress: Progress,
    /// The number of rows sent by the last execution.
    pub(super) sent: u64,
    /// The number of savepoints that the transaction block had set when the portal was created.
    pub(super) serial: u64,
}

impl Portal {
    pub(super) fn new(statement: &Arc<Statement>, parameters: Vec<Datum>, formats: Formats) -> Portal {
        Portal {
            plan: statement.plan.clone(),
            statement: Arc::clone(statement),
            formats,
            progress: Progress::Ready(if statement.literals.is_empty() {
                parameters
            } else {
                statement.literals.clone()
            }),
            sent: 0,
            serial: 0,
        }
    }

    pub(super) fn kind(&self) -> &StatementKind {
        self.statement.kind()
    }

    /// Returns the cursor state if the portal is an SQL cursor.
    pub(super) fn cursor(&self) -> Option<&Cursor> {
        match &self.progress {
            Progress::Cursor(cursor) => Some(cursor),
            _ => None,
        }
    }

    /// Whether the portal is a WITH HOLD cursor that has been committed, which outlives its transaction.
    pub(super) fn is_held(&self) -> bool {
        self.cursor().is_some_and(|cursor| cursor.is_held)
    }

    pub(super) fn columns(&self) -> &[Column] {
        self.plan.as_ref().map_or(&[], |plan| &plan.columns)
    }
}

/// A statement that a router's client prepared on another connection.
#[derive(Clone)]
pub(super) struct Unprepared {
    pub(super) text: Arc<str>,
    pub(super) types: Box<[u32]>,
    /// The result columns that the client was told.
    pub(super) result: Box<str>,
}

impl Unprepared {
    fn of(switched: &SwitchedStatement<'_>) -> Unprepared {
        let (types, text) = switched.definition.split_once(';').unwrap_or_default();
        Unprepared { text: text.into(), types: parse_oids(types).into(), result: switched.result.into() }
    }
}

/// A session's prepared statements. The unnamed one is stored separately, so that finding it needs no hashing.
#[derive(Default)]
pub(super) struct Statements {
    unnamed: Option<Arc<Statement>>,
    named: HashMap<Box<str>, Arc<Statement>>,
    unprepared: HashMap<Box<str>, Unprepared>,
    /// The names created or removed since the last `take_changed`. `None` until tracking starts.
    changed: Option<Vec<Box<str>>>,
    /// The rows that `pg_prepared_statements` shows.
    listed: Arc<PreparedStatements>,
    /// Whether the router keeps the parts of those rows that a definition lacks.
    pub(super) reports_listings: bool,
}

impl Statements {
    pub(super) fn listed_in(listed: &Arc<PreparedStatements>) -> Statements {
        Statements { listed: listed.clone(), ..Statements::default() }
    }

    /// Adds a named statement to `pg_prepared_statements`, with its original text.
    pub(super) fn list(&self, name: &str, text: impl Into<Arc<str>>, statement: &Statement, from_sql: bool) {
        if !name.is_empty() {
            let types = statement.with_parameters().into_iter().flat_map(|plan| plan.parameter_oids());
            let (types, created) = (types.collect(), now_micros());
            self.listed.put(name, PreparedInfo { statement: text.into(), created, types, from_sql });
            statement.plan.iter().for_each(|plan| self.listed.set_result_columns(name, &plan.columns));
        }
    }

    /// Returns the names created or removed since the last call, each with its current statement. The first call only starts
    /// tracking.
    pub(super) fn take_changed(&mut self) -> impl Iterator<Item = (Box<str>, Option<&Arc<Statement>>)> {
        let names = self.changed.replace(Vec::new()).unwrap_or_default();
        let named = &self.named;
        names.into_iter().map(move |name| {
            let statement = named.get(&name);
            (name, statement)
        })
    }

    fn changes<'a>(&mut self, names: impl IntoIterator<Item = &'a str>) {
        if let Some(changed) = &mut self.changed {
            changed.extend(names.into_iter().map(Into::into));
        }
    }

    pub(super) fn get(&self, name: &str) -> SqlResult<&Arc<Statement>> {
        let found = match name {
            "" => self.unnamed.as_ref(),
            name => self.named.get(name),
        };
        found.ok_or_else(|| match name {
            "" => SqlError::new(codes::INVALID_STATEMENT_NAME, "unnamed prepared statement does not exist"),
            name => SqlError::new(
                codes::INVALID_STATEMENT_NAME,
                format!("prepared statement \"{name}\" does not exist"),
            )
            .routine("FetchPreparedStatement"),
        })
    }

    pub(super) fn has_unprepared(&self) -> bool {
        !self.unprepared.is_empty()
    }

    pub(super) fn unprepared(&self, name: &str) -> Option<&Unprepared> {
        self.unprepared.get(name)
    }

    /// Replaces the named statements by those of another client, without reporting a change. A statement for which `is_same` holds
    /// stays prepared.
    pub(super) fn replace_named(
        &mut self,
        statements: &[SwitchedStatement<'_>],
        is_same: impl Fn(&SwitchedStatement<'_>, &Statement) -> bool,
    ) {
        let mut before = std::mem::take(&mut self.named);
        self.unprepared.clear();
        self.listed.clear();
        let created = now_micros();
        for one in statements {
            let later = Unprepared::of(one);
            let (types, text) = (later.types.to_vec(), later.text.clone());
            match before.remove_entry(one.name).filter(|(_, statement)| is_same(one, statement)) {
                Some((name, statement)) => _ = self.named.insert(name, statement),
                None => _ = self.unprepared.insert(one.name.into(), later),
            }
            self.listed.put(one.name, PreparedInfo { statement: text, created, types, from_sql: false });
        }
    }

    /// Stores the prepared form of an [`Unprepared`] statement.
    pub(super) fn put_prepared(&mut self, name: &str, statement: Arc<Statement>) {
        match self.unprepared.remove_entry(name) {
            Some(_) if name.is_empty() => self.unnamed = Some(statement),
            Some((name, _)) => _ = self.named.insert(name, statement),
            None => {}
        }
    }

    /// Replaces the unnamed statement by one that is prepared when it is used.
    pub(super) fn replace_unnamed(&mut self, switched: &SwitchedStatement<'_>) {
        self.unnamed = None;
        self.unprepared.insert("".into(), Unprepared::of(switched));
    }

    /// Fails with 42P05 if the name is in use. The unnamed statement may always be replaced.
    pub(super) fn check_free(&self, name: &str) -> SqlResult<()> {
        if !name.is_empty() && (self.named.contains_key(name) || self.unprepared.contains_key(name)) {
            return Err(SqlError::new(
                codes::DUPLICATE_STATEMENT,
                format!("prepared statement \"{name}\" already exists"),
            ));
        }
        Ok(())
    }

    pub(super) fn put(&mut self, name: &str, statement: Arc<Statement>) {
        match name {
            "" => {
                self.remove("");
                self.unnamed = Some(statement);
            }
            name => {
                self.changes([name]);
                statement.plan.iter().for_each(|plan| self.listed.set_plan(name, plan.clone()));
                self.named.insert(name.into(), statement);
            }
        }
    }

    /// Adopts the statements that routines have prepared, and forgets those that they have deallocated.
    #[inline]
    pub(super) fn follow_routines(&mut self) {
        if self.listed.has_routine_changes() {
            self.apply_routine_changes();
        }
    }

    #[cold]
    fn apply_routine_changes(&mut self) {
        for name in self.listed.take_routine_changes() {
            self.changes([&*name]);
            self.unprepared.remove(&name);
            self.named.remove(&name);
            if let Some(plan) = self.listed.plan::<PreparedPlan>(&name) {
                let (parsed, declared) =
                    (Some(plan.statement().clone()), plan.parameter_types_for_replanning());
                let statement =
                    Statement { parsed, plan: Some(plan), declared: declared.into(), ..Statement::empty() };
                self.named.insert(name, Arc::new(statement));
            }
        }
    }

    /// Removes a statement and returns whether it existed.
    pub(super) fn remove(&mut self, name: &str) -> bool {
        match name {
            "" => {
                self.unnamed.take().is_some() || self.has_unprepared() && self.unprepared.remove("").is_some()
            }
            name => {
                self.changes([name]);
                self.listed.remove(name);
                self.named.remove(name).is_some() || self.unprepared.remove(name).is_some()
            }
        }
    }

    pub(super) fn clear(&mut self) {
        self.remove("");
        self.listed.clear();
        let gone = std::mem::take(&mut self.named);
        let unprepared = std::mem::take(&mut self.unprepared);
        self.changes(gone.keys().chain(unprepared.keys()).map(AsRef::as_ref));
    }
}

/// A session's portals. Except for held cursors, they are closed when the transaction ends.
#[derive(Default)]
pub(super) struct Portals {
    unnamed: Option<Portal>,
    named: HashMap<Box<str>, Portal>,
}

impl Portals {
    fn missing(name: &str) -> SqlError {
        SqlError::new(codes::INVALID_CURSOR_NAME, format!("portal \"{name}\" does not exist"))
    }

    pub(super) fn get(&self, name: &str) -> SqlResult<&Portal> {
        let found = match name {
            "" => self.unnamed.as_ref(),
            name => self.named.get(name),
        };
        found.ok_or_else(|| Portals::missing(name))
    }

    /// Whether any named portal or cursor is open.
    pub(super) fn has_named(&self) -> bool {
        !self.named.is_empty()
    }

    /// Whether the unnamed portal is bound but has not started.
    pub(super) fn is_unnamed_ready(&self) -> bool {
        matches!(self.unnamed, Some(Portal { progress: Progress::Ready(_), .. }))
    }

    /// Takes a portal out to run it; [`Portals::put`] brings it back.
    pub(super) fn take(&mut self, name: &str) -> SqlResult<Portal> {
        let found = match name {
            "" => self.unnamed.take(),
            name => self.named.remove(name),
        };
        found.ok_or_else(|| Portals::missing(name))
    }

    pub(super) fn check_free(&self, name: &str) -> SqlResult<()> {
        if !name.is_empty() && self.named.contains_key(name) {
            return Err(SqlError::new(codes::DUPLICATE_CURSOR, format!("cursor \"{name}\" already exists")));
        }
        Ok(())
    }

    pub(super) fn put(&mut self, name: &str, portal: Portal) {
        match name {
            "" => self.unnamed = Some(portal),
            name => {
                self.named.insert(name.into(), portal);
            }
        }
    }

    /// Removes a portal and returns whether it existed.
    pub(super) fn remove(&mut self, name: &str) -> bool {
        self.take(name).is_ok()
    }

    pub(super) fn retain(&mut self, keep: impl Fn(&Portal) -> bool) {
        self.unnamed = self.unnamed.take().filter(&keep);
        self.named.retain(|_, portal| keep(portal));
    }

    /// Closes all portals at the end of a transaction, except WITH HOLD cursors that were declared in a
    /// committed transaction.
    pub(super) fn end_transaction(&mut self, committed: bool) {
        self.unnamed = None;
        if self.named.is_empty() {
            return;
        }
        self.named.retain(|_, portal| match &mut portal.progress {
            Progress::Cursor(cursor) => {
                cursor.is_held |= committed && cursor.options.hold;
                cursor.is_held
            }
            _ => false,
        });
    }

    /// Returns the SQL cursors, sorted by name.
    pub(super) fn cursors(&self) -> Vec<CursorInfo> {
        let named = self.named.iter();
        let mut cursors: Vec<CursorInfo> =
            named.filter_map(|(name, portal)| Some(portal.cursor()?.info(name))).collect();
        cursors.sort_by(|a, b| a.name.cmp(&b.name));
        cursors
    }

    /// Removes the named portals that are SQL cursors.
    pub(super) fn take_cursors(&mut self) -> LentPortals {
        self.named.extract_if(|_, portal| portal.cursor().is_some()).collect()
    }

    /// Whether any WITH HOLD cursor has outlived its transaction.
    pub(super) fn holds_some(&self) -> bool {
        self.named.values().any(Portal::is_held)
    }

    /// Whether there are named portals, which may be cursors.
    pub(super) fn has_cursors(&self) -> bool {
        !self.named.is_empty()
    }

    /// Returns the names of the WITH HOLD cursors whose transaction has not committed yet.
    pub(super) fn to_hold(&self) -> Vec<Box<str>> {
        let waits = |portal: &Portal| portal.cursor().is_some_and(|of| of.options.hold && !of.is_held);
        self.named.iter().filter(|(_, portal)| waits(portal)).map(|(name, _)| name.clone()).collect()
    }

    pub(super) fn clear(&mut self) {
        self.unnamed = None;
        if !self.named.is_empty() {
            self.named.clear();
        }
    }
}
