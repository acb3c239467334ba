//! DECLARE, FETCH, MOVE and CLOSE. An SQL cursor is a named portal that can be read in both directions.
//!
//! Rows already read are stored for backward fetches: all of them with SCROLL or WITH HOLD, none with NO SCROLL, and by default as
//! long as they fit in `work_mem`.
//!
//! A cursor that a routine left open in the transaction becomes a session cursor at its first FETCH. While a statement runs,
//! the session lends its cursors to the transaction, where routines find them.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sextant_parser::ast::FetchDirection as To;
pub(super) use sextant_sql::RoutineCursor as Cursor;
use sextant_sql::catalog::NameResolver;
use sextant_sql::{
    CursorOptions, ParsedStatement, RowBatch, StatementKind, forward_only_error, undefined_cursor,
};
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, sqlstate};

use super::portal::{Portal, Progress, Running, Statement};
use super::rows::{self, Formats};
use super::run::{PortalOutcome, Tag};
use super::{Failure, Session, codes, metrics};
use crate::wire::Wire;

/// Returns the position after a cursor's last row.
fn end_of(cursor: &Cursor) -> u64 {
    cursor.rows.count() + 1
}

/// The portals whose cursors are lent to the transaction, by name.
pub(super) type LentPortals = BTreeMap<Box<str>, Portal>;

/// The destination of the rows that FETCH or MOVE visits.
struct Reader<'a> {
    portal: &'a Portal,
    formats: &'a Formats,
    /// Whether rows are skipped (MOVE) instead of sent.
    is_move: bool,
    count: u64,
}

impl Session {
    /// Executes DECLARE. The query starts now with the current snapshot, and FETCH retrieves its rows.
    pub(super) async fn declare(
        &mut self,
        (name, options): (&str, CursorOptions),
        query: &Arc<ParsedStatement>,
        outer: &Portal,
        wire: &Wire,
    ) -> Result<Tag, Failure> {
        if !options.hold && !self.is_in_block() {
            let message = "DECLARE CURSOR can only be used in transaction blocks";
            return Err(SqlError::new(sqlstate::NO_ACTIVE_TRANSACTION, message).into());
        }
        self.portals.check_free(name)?;
        if self.block.txn.as_ref().is_some_and(|txn| sextant_sql::has_cursor(txn, name)) {
            return Err(
                SqlError::new(codes::DUPLICATE_CURSOR, format!("cursor \"{name}\" already exists")).into()
            );
        }
        let known = outer.statement.of_cursor.clone().filter(|plan| !self.is_stale(plan));
        let types: Vec<u32> = outer.statement.parameters().iter().map(|ty| ty.oid).collect();
        let mut plan = match known {
            Some(plan) => plan,
            None => self.plan(query, &types).await?,
        };
        plan.check_cursor_query()?;
        let parameters = match &outer.progress {
            Progress::Ready(parameters) => parameters.clone(),
            _ => Vec::new(),
        };
        if parameters.len() != plan.parameters.len() {
            return Err(SqlError::new(sqlstate::UNDEFINED_PARAMETER, "there is no parameter $1").into());
        }
        let mut running = loop {
            let mut running = self.start(&plan, &StatementKind::Query, parameters.clone())?;
            match self.open(&mut running, wire).await {
                // On a replica, the writer can change the columns after planning.
                Err(error) if self.has_other_columns(&plan, &error) => {
                    plan = self.plan(query, &types).await?
                }
                opened => break opened.map(|()| running)?,
            }
        };
        running.execution.label_as_cursor(name);
        let statement = Arc::new(Statement {
            parsed: Some(ParsedStatement::clone(query)),
            plan: Some(plan.clone()),
            ..Statement::empty()
        });
        let mut portal = Portal::new(&statement, Vec::new(), Formats::Text);
        portal.serial = self.block.serial;
        let text =
            outer.statement.parsed.as_ref().map_or_else(|| "".into(), |parsed| parsed.source().clone());
        let cursor = Cursor::new((&self.db, &self.context), (plan, running.execution), options, text);
        portal.progress = Progress::Cursor(Box::new(cursor));
        self.portals.put(name, portal);
        Ok(Cow::Borrowed("DECLARE CURSOR"))
    }

    /// Converts the cursor `name`, if a function or procedure left it open, into a portal of this session.
    fn of_routine(&mut self, name: &str) -> Option<Portal> {
        let left = sextant_sql::take_cursor(self.block.txn.as_mut()?, name)?;
        Some(self.portal_of(left))
    }

    fn portal_of(&self, cursor: Cursor) -> Portal {
        let statement = Arc::new(Statement { plan: Some(cursor.prepared.clone()), ..Statement::empty() });
        let mut portal = Portal::new(&statement, Vec::new(), Formats::Text);
        portal.serial = self.block.serial;
        portal.progress = Progress::Cursor(Box::new(cursor));
        portal
    }

    /// Lends the cursors to the transaction before work that may call routines. [`Session::follow_routines`] must come after it.
    #[inline]
    pub(super) fn lend_cursors(&mut self) -> Option<LentPortals> {
        self.portals.has_named().then(|| self.lend_named_cursors())
    }

    #[inline(never)]
    fn lend_named_cursors(&mut self) -> LentPortals {
        let Some(txn) = self.block.txn.as_mut() else { return LentPortals::default() };
        let mut lent = self.portals.take_cursors();
        for (name, portal) in &mut lent {
            if let Progress::Cursor(cursor) = std::mem::replace(&mut portal.progress, Progress::Done) {
                sextant_sql::lend_cursor(txn, name, *cursor);
            }
        }
        lent
    }

    /// Takes the lent cursors back, and adopts the routines' changes to the cursors and prepared statements.
    pub(super) fn follow_routines(&mut self, lent: Option<LentPortals>) {
        self.statements.follow_routines();
        if self.block.txn.as_ref().is_some_and(sextant_sql::may_have_cursors) {
            self.reclaim_cursors(lent.unwrap_or_default());
        }
    }

    #[inline(never)]
    fn reclaim_cursors(&mut self, mut lent: LentPortals) {
        let Some(txn) = self.block.txn.as_mut() else { return };
        for (name, cursor, was_lent) in sextant_sql::reclaim_cursors(txn) {
            let portal = match lent.remove(&name).filter(|_| was_lent) {
                Some(portal) => Portal { progress: Progress::Cursor(Box::new(cursor)), ..portal },
                None => self.portal_of(cursor),
            };
            self.portals.put(&name, portal);
        }
    }

    /// Executes FETCH or MOVE.
    pub(super) async fn fetch(
        &mut self,
        (name, to, is_move): (&str, To, bool),
        outer: &Portal,
        describe: bool,
        wire: &mut Wire,
    ) -> Result<Tag, Failure> {
        let mut portal = match self.portals.take(name) {
            Ok(portal) => portal,
            Err(_) => self.of_routine(name).ok_or_else(|| undefined_cursor(name))?,
        };
        let mut cursor = self.as_cursor(&mut portal, wire).await?;
        let formats = if cursor.options.binary { &Formats::Binary } else { &outer.formats };
        if describe && !is_move {
            rows::describe(&mut wire.out, portal.columns(), formats);
        }
        let mut reader = Reader { portal: &portal, formats, is_move, count: 0 };
        let gone = self.go(&mut cursor, to, &mut reader, wire).await;
        let count = reader.count;
        // A cursor whose fetch failed is closed, even if the transaction later rolls back to a savepoint. Only a WITH HOLD cursor
        // whose transaction has committed survives.
        if gone.is_ok() || cursor.is_held {
            portal.progress = Progress::Cursor(cursor);
            self.portals.put(name, portal);
        }
        gone?;
        metrics::ROWS.inc_by(count);
        Ok(format!("{} {count}", if is_move { "MOVE" } else { "FETCH" }).into())
    }

    /// Handles an Execute message for a portal that is an SQL cursor.
    pub(super) async fn run_cursor(
        &mut self,
        portal: &mut Portal,
        limit: u64,
        wire: &mut Wire,
    ) -> Result<PortalOutcome, Failure> {
        let mut cursor = self.as_cursor(portal, wire).await?;
        let to = To::Forward(i64::try_from(limit).ok().filter(|limit| *limit > 0));
        let formats = if cursor.options.binary { Formats::Binary } else { portal.formats.clone() };
        let mut reader = Reader { portal, formats: &formats, is_move: false, count: 0 };
        let gone = self.go(&mut cursor, to, &mut reader, wire).await;
        let count = reader.count;
        portal.progress = Progress::Cursor(cursor);
        gone?;
        Ok(if limit > 0 && count == limit {
            PortalOutcome::Suspended
        } else {
            PortalOutcome::Done(format!("SELECT {count}").into())
        })
    }

    /// Takes the cursor state out of a portal, converting an extended-protocol portal into a cursor if necessary.
    async fn as_cursor(&mut self, portal: &mut Portal, wire: &Wire) -> Result<Box<Cursor>, Failure> {
        let running = match std::mem::replace(&mut portal.progress, Progress::Done) {
            Progress::Cursor(cursor) => return Ok(cursor),
            Progress::Running(running) => *running,
            Progress::Ready(parameters) => {
                let plan = portal.plan.clone().ok_or_else(|| undefined_cursor("without a query"))?;
                let mut running = self.start(&plan, portal.kind(), parameters)?;
                self.open(&mut running, wire).await?;
                running
            }
            Progress::Done => {
                return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, "portal cannot be run").into());
            }
        };
        let options = CursorOptions { scroll: Some(false), ..CursorOptions::default() };
        let text = portal.statement.parsed.as_ref().map_or_else(|| "".into(), |parsed| parsed.text.clone());
        let plan = portal.plan.clone().ok_or_else(|| undefined_cursor("without a query"))?;
        let mut cursor = Cursor::new((&self.db, &self.context), (plan, running.execution), options, text);
        // Position the cursor after the rows that were already sent.
        cursor.at = running.next as u64;
        if !running.batch.is_empty() {
            cursor.rows.push(running.batch).await?;
        }
        Ok(Box::new(cursor))
    }

    async fn go(
        &mut self,
        cursor: &mut Cursor,
        to: To,
        reader: &mut Reader<'_>,
        wire: &mut Wire,
    ) -> Result<(), Failure> {
        let went = match to {
            To::Forward(Some(0)) | To::Backward(Some(0)) | To::Relative(0) => {
                self.read(cursor, cursor.at, reader, wire).await.map(|_| ())
            }
            To::Forward(Some(count)) if count < 0 => {
                self.back(cursor, Some(count.unsigned_abs()), reader, wire).await
            }
            To::Backward(Some(count)) if count < 0 => {
                self.on(cursor, Some(count.unsigned_abs()), reader, wire).await
            }
            To::Forward(count) => self.on(cursor, count.map(i64::unsigned_abs), reader, wire).await,
            To::Backward(count) => self.back(cursor, count.map(i64::unsigned_abs), reader, wire).await,
            To::Absolute(n) if n >= 0 => self.jump(cursor, n.unsigned_abs(), reader, wire).await,
            To::Absolute(n) => {
                while self.draw(cursor, wire).await? {}
                cursor.at = end_of(cursor);
                let target = end_of(cursor).saturating_sub(n.unsigned_abs());
                self.jump(cursor, target, reader, wire).await
            }
            To::Relative(n) => {
                let target = cursor.at.saturating_add_signed(n);
                self.jump(cursor, target, reader, wire).await
            }
        };
        went?;
        let row = match cursor.at {
            0 => None,
            at => cursor.rows.get(at - 1).await?,
        };
        let plan = reader.portal.plan.as_ref();
        cursor.places = row.and_then(|row| Some(plan?.source_row_locations(row)));
        self.end_statement();
        Ok(())
    }

    /// Moves forward by `count` rows, or to the end.
    async fn on(
        &mut self,
        cursor: &mut Cursor,
        count: Option<u64>,
        reader: &mut Reader<'_>,
        wire: &mut Wire,
    ) -> Result<(), Failure> {
        while count.is_none_or(|count| reader.count < count) {
            if !self.read(cursor, cursor.at + 1, reader, wire).await? {
                cursor.at = end_of(cursor);
                break;
            }
            cursor.at += 1;
            let wanted = count.map_or(u64::MAX, |count| count - reader.count);
            if let Some((batch, first)) = cursor.rows.batch_in_memory(cursor.at) {
                let end =
                    batch.len().min(first.saturating_add(usize::try_from(wanted).unwrap_or(usize::MAX)));
                if !reader.is_move {
                    self.write_rows((first..end).map(|n| batch.row(n)), reader, wire)?;
                }
                reader.count += (end - first) as u64;
                cursor.at += (end - first) as u64;
            }
        }
        Ok(())
    }

    /// Moves backward by `count` rows, or to the start.
    async fn back(
        &mut self,
        cursor: &mut Cursor,
        count: Option<u64>,
        reader: &mut Reader<'_>,
        wire: &mut Wire,
    ) -> Result<(), Failure> {
        if cursor.options.scroll == Some(false) {
            return Err(forward_only_error().into());
        }
        while count.is_none_or(|count| reader.count < count) {
            cursor.at = cursor.at.saturating_sub(1);
            if !self.read(cursor, cursor.at, reader, wire).await? {
                break;
            }
        }
        Ok(())
    }

    /// Moves to row `target`, or after the last row if there are fewer.
    async fn jump(
        &mut self,
        cursor: &mut Cursor,
        target: u64,
        reader: &mut Reader<'_>,
        wire: &mut Wire,
    ) -> Result<(), Failure> {
        if target <= cursor.at && cursor.at > 0 && cursor.options.scroll == Some(false) {
            return Err(forward_only_error().into());
        }
        let is_there = self.read(cursor, target, reader, wire).await?;
        cursor.at = if is_there || target == 0 { target } else { end_of(cursor) };
        Ok(())
    }

    /// Passes row `n` (1-based) to `reader`. Returns false if there is no such row.
    async fn read(
        &mut self,
        cursor: &mut Cursor,
        n: u64,
        reader: &mut Reader<'_>,
        wire: &mut Wire,
    ) -> Result<bool, Failure> {
        let Some(n) = n.checked_sub(1) else { return Ok(false) };
        while cursor.rows.count() <= n {
            if !self.draw(cursor, wire).await? {
                return Ok(false);
            }
            self.guard.send_if_full(wire).await?;
        }
        if n < cursor.rows.discarded_count() {
            return Err(forward_only_error().into());
        }
        let Some(row) = cursor.rows.get(n).await? else { return Ok(false) };
        reader.count += 1;
        if !reader.is_move {
            self.write_rows(std::iter::once(row), reader, wire)?;
        }
        Ok(true)
    }

    fn write_rows<'r>(
        &self,
        mut all: impl Iterator<Item = &'r [Datum]>,
        reader: &Reader<'_>,
        wire: &mut Wire,
    ) -> SqlResult<()> {
        let Some(plan) = &reader.portal.plan else { return Ok(()) };
        let view = plan.catalog_snapshot();
        let names = NameResolver::new(Some(&view), &self.context.session().search_path);
        let formatting = FormatContext { styles: &self.derived.styles, catalog: &names, began: self.began() };
        let (columns, how) = (reader.portal.columns(), (&formatting, self.derived.encoding));
        all.try_for_each(|row| {
            rows::write(&mut wire.out, &row[..columns.len()], columns, reader.formats, how)
        })
    }

    /// Pulls the next batch of rows from the query. Returns false if there are no more.
    async fn draw(&mut self, cursor: &mut Cursor, wire: &Wire) -> SqlResult<bool> {
        let Some(mut execution) = cursor.execution.take() else { return Ok(false) };
        execution.continue_as(&self.context);
        let mut running = Running { execution, batch: RowBatch::default(), next: 0 };
        if !self.pull(&mut running, wire).await? {
            return Ok(false);
        }
        cursor.execution = Some(running.execution);
        cursor.rows.push(running.batch).await?;
        Ok(true)
    }

    /// Materializes the remaining rows of WITH HOLD cursors before COMMIT.
    pub(super) async fn hold_cursors(&mut self, wire: &Wire) -> SqlResult<()> {
        let (mut names, mut done) = (Vec::new(), BTreeSet::new());
        loop {
            // A cursor's query may declare further cursors, or close some.
            if names.is_empty() {
                names = self.portals.to_hold();
                names.retain(|name| !done.contains(name));
                names.reverse();
            }
            let Some(name) = names.pop() else { return Ok(()) };
            let Ok(mut portal) = self.portals.take(&name) else { continue };
            if let Progress::Cursor(cursor) = &mut portal.progress {
                cursor.rows.keep_all();
                while self.draw(cursor, wire).await? {}
                cursor.places = None;
            }
            self.portals.put(&name, portal);
            done.insert(name);
        }
    }

    /// Executes CLOSE.
    pub(super) fn close_cursor(&mut self, name: Option<&str>) -> SqlResult<Tag> {
        match name {
            None => {
                self.portals.clear();
                if let Some(txn) = &mut self.block.txn {
                    sextant_sql::close_cursors(txn);
                }
                Ok(Cow::Borrowed("CLOSE CURSOR ALL"))
            }
            Some(name) => match self.portals.remove(name) || self.of_routine(name).is_some() {
                true => Ok(Cow::Borrowed("CLOSE CURSOR")),
                false => Err(undefined_cursor(name)),
            },
        }
    }
}
