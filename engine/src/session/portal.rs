//! Prepared statements and portals: what has a name in the extended protocol, and in PREPARE and DECLARE.

use std::sync::Arc;

use foldhash::HashMap;
use sextant_sql::{
    Column, CursorInfo, Execution, ParsedStatement, Prepared, PreparedInfo, PreparedStatements, RowBatch,
    StatementKind,
};
use sextant_values::{Datum, SqlError, SqlResult, now_micros};

use super::codes;
use super::cursors::Cursor;
use super::rows::Formats;

/// A prepared statement.
pub(super) struct Statement {
    /// `None` for an empty string.
    pub(super) parsed: Option<ParsedStatement>,
    /// What runs it; `None` for the statements that steer the session.
    pub(super) plan: Option<Arc<Prepared>>,
    /// Of DECLARE: what runs its query.
    pub(super) of_cursor: Option<Arc<Prepared>>,
    /// Parameter types as declared, for making the plan anew.
    pub(super) declared: Box<[u32]>,
}

impl Statement {
    /// What an empty string makes.
    pub(super) fn empty() -> Statement {
        Statement { parsed: None, plan: None, of_cursor: None, declared: Box::new([]) }
    }

    pub(super) fn kind(&self) -> &StatementKind {
        self.parsed.as_ref().map_or(&StatementKind::Empty, |parsed| &parsed.kind)
    }

    /// Types of the parameters.
    pub(super) fn parameters(&self) -> &[sextant_values::SqlType] {
        self.with_parameters().map_or(&[], |plan| &plan.parameters)
    }

    /// The plan that its parameters are for.
    pub(super) fn with_parameters(&self) -> Option<&Arc<Prepared>> {
        self.plan.as_ref().or(self.of_cursor.as_ref())
    }
}

/// A statement being run.
pub(super) struct Running {
    pub(super) execution: Execution,
    pub(super) batch: RowBatch,
    /// The next row of `batch` to send.
    pub(super) next: usize,
}

/// How far a portal is.
pub(super) enum Progress {
    /// Not run yet: its parameters.
    Ready(Vec<Datum>),
    /// Run in part.
    Running(Box<Running>),
    /// A cursor of SQL.
    Cursor(Box<Cursor>),
    /// Run to its end.
    Done,
}

/// A statement with its parameters.
pub(super) struct Portal {
    pub(super) statement: Arc<Statement>,
    /// The plan when the portal was made.
    pub(super) plan: Option<Arc<Prepared>>,
    pub(super) formats: Formats,
    pub(super) progress: Progress,
    /// Rows that the last run sent.
    pub(super) sent: u64,
    /// How many savepoints its block had set when it was made.
    pub(super) serial: u64,
}

impl Portal {
    pub(super) fn new(statement: &Arc<Statement>, parameters: Vec<Datum>, formats: Formats) -> Portal {
        Portal {
            plan: statement.plan.clone(),
            statement: Arc::clone(statement),
            formats,
            progress: Progress::Ready(parameters),
            sent: 0,
            serial: 0,
        }
    }

    pub(super) fn kind(&self) -> &StatementKind {
        self.statement.kind()
    }

    /// The cursor of SQL that it is, if it is one.
    pub(super) fn cursor(&self) -> Option<&Cursor> {
        match &self.progress {
            Progress::Cursor(cursor) => Some(cursor),
            _ => None,
        }
    }

    /// Whether it stays when its transaction is gone.
    pub(super) fn is_held(&self) -> bool {
        self.cursor().is_some_and(|cursor| cursor.is_held)
    }

    pub(super) fn columns(&self) -> &[Column] {
        self.plan.as_ref().map_or(&[], |plan| &plan.columns)
    }
}

/// The prepared statements of a session. The unnamed one is apart: it is looked up without hashing.
#[derive(Default)]
pub(super) struct Statements {
    unnamed: Option<Arc<Statement>>,
    named: HashMap<Box<str>, Arc<Statement>>,
    /// Names that were given or taken back since somebody asked last; `None` while nobody does.
    changed: Option<Vec<Box<str>>>,
    /// Where `pg_prepared_statements` looks.
    listed: Arc<PreparedStatements>,
}

impl Statements {
    pub(super) fn listed_in(listed: &Arc<PreparedStatements>) -> Statements {
        Statements { listed: listed.clone(), ..Statements::default() }
    }

    /// Lists one that is about to be put, by the text that it came with.
    pub(super) fn list(&self, name: &str, text: impl Into<Arc<str>>, statement: &Statement, from_sql: bool) {
        if !name.is_empty() {
            let types = statement.with_parameters().into_iter().flat_map(|plan| plan.parameter_oids());
            let (types, created) = (types.collect(), now_micros());
            self.listed.put(name, PreparedInfo { statement: text.into(), created, types, from_sql });
        }
    }

    /// The names that were given or taken back since the last call, and what they mean now. Of no use before the first one.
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
            ),
        })
    }

    /// Refuses a name that is taken (42P05); the unnamed statement is simply replaced.
    pub(super) fn check_free(&self, name: &str) -> SqlResult<()> {
        if !name.is_empty() && self.named.contains_key(name) {
            return Err(SqlError::new(
                codes::DUPLICATE_STATEMENT,
                format!("prepared statement \"{name}\" already exists"),
            ));
        }
        Ok(())
    }

    pub(super) fn put(&mut self, name: &str, statement: Arc<Statement>) {
        match name {
            "" => self.unnamed = Some(statement),
            name => {
                self.changes([name]);
                self.named.insert(name.into(), statement);
            }
        }
    }

    /// True when there was one.
    pub(super) fn remove(&mut self, name: &str) -> bool {
        match name {
            "" => self.unnamed.take().is_some(),
            name => {
                self.changes([name]);
                self.listed.remove(name);
                self.named.remove(name).is_some()
            }
        }
    }

    pub(super) fn clear(&mut self) {
        self.unnamed = None;
        self.listed.clear();
        let gone = std::mem::take(&mut self.named);
        self.changes(gone.keys().map(AsRef::as_ref));
    }
}

/// The portals of a session; they end with the transaction.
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

    /// True when there was one.
    pub(super) fn remove(&mut self, name: &str) -> bool {
        self.take(name).is_ok()
    }

    pub(super) fn retain(&mut self, keep: impl Fn(&Portal) -> bool) {
        self.unnamed = self.unnamed.take().filter(&keep);
        self.named.retain(|_, portal| keep(portal));
    }

    /// The transaction is over: only those stay that hold their rows, and with a commit those that are to.
    pub(super) fn end_transaction(&mut self, committed: bool) {
        self.unnamed = None;
        self.named.retain(|_, portal| match &mut portal.progress {
            Progress::Cursor(cursor) => {
                cursor.is_held |= committed && cursor.options.hold;
                cursor.is_held
            }
            _ => false,
        });
    }

    /// The cursors of SQL, by name.
    pub(super) fn cursors(&self) -> Vec<CursorInfo> {
        let named = self.named.iter();
        let mut cursors: Vec<CursorInfo> =
            named.filter_map(|(name, portal)| Some(portal.cursor()?.info(name, portal))).collect();
        cursors.sort_by(|a, b| a.name.cmp(&b.name));
        cursors
    }

    /// Whether some outlive their transaction.
    pub(super) fn holds_some(&self) -> bool {
        self.named.values().any(Portal::is_held)
    }

    /// Whether there may be some.
    pub(super) fn has_cursors(&self) -> bool {
        !self.named.is_empty()
    }

    /// Those that are to hold their rows and do not yet.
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
