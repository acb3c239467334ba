//! Logs statements with their durations, parameters and temporary files.
//!
//! A session has a [`StatementLog`] only while one of these settings is on. All its messages then pass
//! through [`Session::handle_logged`], so other sessions do none of this work.

use std::sync::Arc;
use std::time::Duration;

use foldhash::HashMap;
use sextant_node::statement;
use sextant_parser::{ast, quote_literal};
use sextant_sql::catalog::NameResolver;
use sextant_sql::{ParsedStatement, StatementKind};
use sextant_values::{Datum, FormatContext, SqlType, to_text};

use super::secrets::{mentions_password, shortened};
use super::{Entry, FIELD_BYTES_MAX, LoggedStatement, first_chars};
use crate::session::block::State;
use crate::session::portal::Statement;
use crate::session::{Failure, Flow, Session, Settings, encoding};
use crate::wire::frontend::FrontendMessage;
use crate::wire::{Frame, Wire, frontend};

/// The values of `log_statement`. A statement is logged if its own level is not higher.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Level {
    #[default]
    None,
    Ddl,
    Mod,
    All,
}

/// The settings that make a session watch its statements.
#[derive(Default)]
struct Options {
    level: Level,
    logs_durations: bool,
    min_duration: Option<Duration>,
    min_duration_of_sample: Option<Duration>,
    statement_rate: f64,
    transaction_rate: f64,
    parameter_bytes: usize,
    parameter_bytes_on_error: usize,
    temp_file_bytes: Option<usize>,
}

impl Options {
    /// Returns `None` if nothing is logged.
    fn of(settings: &Settings) -> Option<Options> {
        let rate = |name: &str| settings.get(name).parse::<f64>().unwrap_or(0.0);
        let options = Options {
            level: match settings.get("log_statement") {
                "ddl" => Level::Ddl,
                "mod" => Level::Mod,
                "all" => Level::All,
                _ => Level::None,
            },
            logs_durations: settings.get("log_duration") == "on",
            min_duration: settings.duration_threshold("log_min_duration_statement"),
            min_duration_of_sample: settings.duration_threshold("log_min_duration_sample"),
            statement_rate: rate("log_statement_sample_rate"),
            transaction_rate: rate("log_transaction_sample_rate"),
            parameter_bytes: settings.length_limit("log_parameter_max_length"),
            parameter_bytes_on_error: settings.length_limit("log_parameter_max_length_on_error"),
            temp_file_bytes: settings.size_limit("log_temp_files"),
        };
        let is_on = options.level != Level::None
            || options.logs_durations
            || options.min_duration.or(options.min_duration_of_sample).is_some()
            || options.transaction_rate > 0.0
            || options.parameter_bytes_on_error > 0
            || options.temp_file_bytes.is_some();
        is_on.then_some(options)
    }
}

/// Returns true with the probability `rate`.
fn is_drawn(rate: f64) -> bool {
    let mut random = [0; 4];
    let below_rate = |random| f64::from(u32::from_ne_bytes(random)) < rate * f64::from(u32::MAX);
    rate >= 1.0 || rate > 0.0 && getrandom::fill(&mut random).is_ok() && below_rate(random)
}

/// A portal's statement and its Bind message, whose parameters are decoded again only if they are logged.
#[derive(Clone)]
struct Bound {
    statement: Arc<Statement>,
    message: Frame,
}

/// What a session remembers in order to log its statements.
#[derive(Default)]
pub(in crate::session) struct StatementLog {
    options: Options,
    portals: HashMap<Box<str>, Bound>,
    /// The portal that ran last since ReadyForQuery.
    last_executed: Option<Bound>,
    /// Whether `log_transaction_sample_rate` has chosen the current transaction.
    is_sampled: bool,
    /// Whether `log_statement` has logged the current message.
    was_logged: bool,
    /// Whether the current message has failed.
    pub(super) has_failed: bool,
}

impl StatementLog {
    /// Creates, changes or removes a session's log after a change of settings. Returns the size from which
    /// temporary files are logged.
    pub(in crate::session) fn update(
        log: &mut Option<Box<StatementLog>>,
        settings: &Settings,
    ) -> Option<usize> {
        match Options::of(settings) {
            Some(options) => log.get_or_insert_default().options = options,
            None => *log = None,
        }
        log.as_ref()?.options.temp_file_bytes
    }

    /// Whether a statement that took `duration` is logged with its text.
    fn is_slow(&self, duration: Duration) -> bool {
        let exceeds = |limit: Option<Duration>| limit.is_some_and(|limit| duration >= limit);
        self.is_sampled
            || exceeds(self.options.min_duration)
            || exceeds(self.options.min_duration_of_sample) && is_drawn(self.options.statement_rate)
    }
}

fn level_of_kind(kind: &StatementKind) -> Level {
    use StatementKind as K;
    match kind {
        K::Ddl | K::AlterSystem { .. } | K::CreateDatabase | K::DropDatabase | K::RenameDatabase { .. } => {
            Level::Ddl
        }
        K::CreateIndexConcurrently | K::DropIndexConcurrently | K::DetachConcurrently => Level::Ddl,
        K::Insert | K::Update | K::Delete | K::Merge | K::CopyFrom(_) => Level::Mod,
        K::Explain(Some(runs)) => level_of_kind(runs),
        K::Prepare { statement, .. } => level_of_kind(&statement.kind),
        _ => Level::All,
    }
}

fn name_or_unnamed(name: &str) -> String {
    if name.is_empty() { "<unnamed>".to_owned() } else { shortened(name, 256).into_owned() }
}

fn duration_message(duration: Duration) -> String {
    format!("duration: {:.3} ms", duration.as_secs_f64() * 1000.0)
}

impl Session {
    /// Like [`Session::handle`], for a session that logs statements or has to apply a reload.
    pub(in crate::session) async fn handle_logged(
        &mut self,
        frame: Frame,
        wire: &mut Wire,
    ) -> Result<Flow, Failure> {
        self.refresh();
        let is_last = matches!(frame.tag, b'Q' | b'S');
        let is_logged = matches!(frame.tag, b'Q' | b'P' | b'B' | b'E') && !self.skipping;
        let copy =
            is_logged.then(|| encoding::decode_frame(frame.clone(), self.derived.encoding).ok()).flatten();
        let message = copy.as_ref().and_then(|copy| frontend::decode(copy.tag, &copy.body).ok());
        let verb = self.before_message(message.as_ref());
        let start = self.stopwatch.begin_message();
        let flow = self.answer(&frame, wire).await?;
        let duration = start.elapsed();
        self.stopwatch.handled(duration);
        for bytes in self.guard.host().take_closed_files() {
            let message = format!("temporary file: path \"<unnamed>\", size {bytes}");
            self.log.write(self.log.entry_about(message, self.activity.query().as_deref()));
        }
        if let Some((message, copy)) = message.as_ref().zip(copy.as_ref()) {
            self.after_message((message, copy), verb, duration);
        }
        if is_last {
            self.after_request();
        }
        Ok(flow)
    }

    /// Logs an Execute message for `log_statement`. Returns the word for what a message does with its portal.
    fn before_message(&mut self, message: Option<&FrontendMessage<'_>>) -> &'static str {
        let starts_transaction = self.block.state == State::Idle && !self.in_cycle;
        let Some(log) = &mut self.statement_log else { return "execute" };
        (log.was_logged, log.has_failed) = (false, false);
        if starts_transaction {
            log.is_sampled = is_drawn(log.options.transaction_rate);
        }
        let Some(FrontendMessage::Execute { portal: name, .. }) = message else { return "bind" };
        let portal = self.portals.get(name).ok();
        let verb =
            if portal.is_some_and(|portal| portal.sent > 0) { "execute fetch from" } else { "execute" };
        // A portal that was bound before logging began has no message here.
        let unknown = |statement: &Arc<Statement>| Bound {
            statement: Arc::clone(statement),
            message: Frame { tag: b'B', body: bytes::Bytes::new() },
        };
        let bound = portal.map(|portal| {
            let known =
                log.portals.get(*name).filter(|known| Arc::ptr_eq(&known.statement, &portal.statement));
            known.cloned().unwrap_or_else(|| unknown(&portal.statement))
        });
        log.last_executed.clone_from(&bound);
        if let Some(bound) = bound
            && self.begins_logging(bound.statement.parsed.as_slice())
        {
            self.log.write(self.portal_entry(verb, name, &bound));
        }
        verb
    }

    /// Whether `log_statement` asks for one of these statements, and has not logged the message yet.
    fn begins_logging(&mut self, statements: &[ParsedStatement]) -> bool {
        let level = statements.iter().map(|one| self.level_of(one)).min();
        let Some(log) = &mut self.statement_log else { return false };
        level.is_some_and(|level| level <= log.options.level) && !std::mem::replace(&mut log.was_logged, true)
    }

    fn level_of(&self, statement: &ParsedStatement) -> Level {
        match (&statement.kind, statement.tree.as_deref()) {
            (_, Some(ast::Statement::Truncate(_))) => Level::Mod,
            (_, Some(ast::Statement::Discard(_))) => Level::All,
            // CREATE TABLE AS EXECUTE
            (StatementKind::Execute { within: Some(within), .. }, _) if within.columns().is_none() => {
                Level::Ddl
            }
            // A statement that is not known yet may be prepared by the same query string, or on demand.
            (StatementKind::Execute { name, .. }, _) => {
                self.statements.get(name).map_or(Level::Mod, |prepared| level_of_kind(prepared.kind()))
            }
            (kind, _) => level_of_kind(kind),
        }
    }

    /// Logs a query string with these statements, if `log_statement` asks for one of them.
    #[cold]
    pub(in crate::session) fn log_query(&mut self, sql: &str, statements: &[ParsedStatement]) {
        if self.begins_logging(statements) {
            self.log.write(Entry::log(format!("statement: {}", LoggedStatement::new(sql, true).text)));
        }
    }

    /// Remembers a new portal. In PostgreSQL's format, logs the duration of the message.
    fn after_message(
        &mut self,
        (message, frame): (&FrontendMessage<'_>, &Frame),
        verb: &str,
        duration: Duration,
    ) {
        let Some(log) = self.statement_log.as_mut().filter(|log| !log.has_failed) else { return };
        if let FrontendMessage::Bind(bind) = message
            && let Ok(portal) = self.portals.get(bind.portal)
        {
            let bound = Bound { statement: Arc::clone(&portal.statement), message: frame.clone() };
            log.portals.insert(bind.portal.into(), bound);
        }
        let Some(log) = &self.statement_log else { return };
        let is_slow = log.is_slow(duration);
        if !(is_slow || log.options.logs_durations) || !self.log.has_postgres_format() {
            return;
        }
        let text = |sql: &str| LoggedStatement::new(sql, true).text;
        let about = match message {
            _ if !is_slow || log.was_logged => None,
            FrontendMessage::Query(sql) => Some(Entry::log(format!("statement: {}", text(sql)))),
            FrontendMessage::Parse { name, sql, .. } => {
                Some(Entry::log(format!("parse {}: {}", name_or_unnamed(name), text(sql))))
            }
            FrontendMessage::Bind(bind) => {
                log.portals.get(bind.portal).map(|bound| self.portal_entry(verb, bind.portal, bound))
            }
            FrontendMessage::Execute { portal, .. } => {
                log.last_executed.as_ref().map(|bound| self.portal_entry(verb, portal, bound))
            }
            _ => None,
        };
        self.log.write(match about {
            Some(about) => {
                Entry { message: format!("{}  {}", duration_message(duration), about.message), ..about }
            }
            None => Entry::log(duration_message(duration)),
        });
    }

    /// In the engine's own format, logs the duration of all messages up to ReadyForQuery.
    fn after_request(&mut self) {
        if let Some(log) = &self.statement_log {
            let duration = self.stopwatch.busy();
            let is_slow = log.is_slow(duration);
            let is_logged = (is_slow || log.options.logs_durations) && !self.log.has_postgres_format();
            match self.activity.query().filter(|_| is_logged && self.log.admits("LOG")) {
                Some(query) if is_slow => {
                    let query = LoggedStatement::new(&query, true);
                    let parameters = log
                        .last_executed
                        .as_ref()
                        .and_then(|bound| self.parameters(bound, &query, log.options.parameter_bytes));
                    let (text, store) = (first_chars(&query.text), self.db.txns.pool().store());
                    self.stopwatch.log(self.log.pid, &text, parameters.as_deref(), &**store);
                }
                Some(_) => self.log.write(Entry::log(duration_message(duration))),
                None => {}
            }
        }
        if let Some(log) = &mut self.statement_log {
            log.last_executed = None;
            log.portals.retain(|name, _| self.portals.get(name).is_ok());
        }
        self.stopwatch.reset();
        statement::reset_id();
    }

    /// Returns an entry such as `execute s1/p1: SELECT $1`.
    fn portal_entry(&self, verb: &str, portal: &str, bound: &Bound) -> Entry<'static> {
        let source = bound.statement.parsed.as_ref().map_or("", |parsed| &**parsed.shown_source());
        let logged = LoggedStatement::new(source, true);
        let name = match frontend::decode(b'B', &bound.message.body) {
            Ok(FrontendMessage::Bind(bind)) => name_or_unnamed(bind.statement),
            _ => name_or_unnamed(""),
        };
        let portal = if portal.is_empty() { String::new() } else { format!("/{}", name_or_unnamed(portal)) };
        let bytes_max = self.statement_log.as_ref().map_or(0, |log| log.options.parameter_bytes);
        Entry {
            detail: self.parameters(bound, &logged, bytes_max).map(|list| format!("parameters: {list}")),
            ..Entry::log(format!("{verb} {name}{portal}: {}", logged.text))
        }
    }

    /// Returns the line of CONTEXT with the parameters of the portal that has just failed.
    pub(super) fn parameters_of_failed(&self, portal: &str, logged: &LoggedStatement) -> Option<String> {
        let log = self.statement_log.as_ref()?;
        let list =
            self.parameters(log.last_executed.as_ref()?, logged, log.options.parameter_bytes_on_error)?;
        Some(match portal {
            "" => format!("unnamed portal with parameters: {list}"),
            name => format!("portal \"{}\" with parameters: {list}", name_or_unnamed(name)),
        })
    }

    /// Lists a portal's parameters, each cut off at `bytes_max`, unless one of them may be a password.
    fn parameters(&self, bound: &Bound, logged: &LoggedStatement, bytes_max: usize) -> Option<String> {
        if bytes_max == 0 || logged.is_secret {
            return None;
        }
        let Ok(FrontendMessage::Bind(bind)) = frontend::decode(b'B', &bound.message.body) else {
            return None;
        };
        let values = self.decode_parameters(&bind, &bound.statement).ok()?;
        let view = bound.statement.with_parameters()?.catalog_snapshot();
        let names = NameResolver::new(Some(&view), &self.context.session().search_path);
        let formatting = FormatContext { styles: &self.derived.styles, catalog: &names, began: None };
        let text =
            |(value, ty): (&Datum, &SqlType)| (!value.is_null()).then(|| to_text(value, *ty, &formatting));
        let texts: Vec<Option<String>> = values.iter().zip(bound.statement.parameters()).map(text).collect();
        if texts.is_empty() || texts.iter().flatten().any(|text| mentions_password(text)) {
            return None;
        }
        let item = |(text, number): (&Option<String>, usize)| match text {
            Some(text) => format!("${number} = {}", quote_literal(&shortened(text, bytes_max))),
            None => format!("${number} = NULL"),
        };
        let list = texts.iter().zip(1..).map(item).collect::<Vec<_>>().join(", ");
        Some(shortened(&list, FIELD_BYTES_MAX).into_owned())
    }
}
