//! Time travel: after `SET sextant.as_of = 'TIME'`, the session sees a read-only view of the database as of that time. RESET
//! returns it to the present. The roles and privileges of the present decide what it may read.

use std::sync::Arc;

use sextant_resources::sync::LocalArc;
use sextant_sql::{Database, DatabaseConnection};
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, SqlType, sqlstate};

use super::{Failure, Session};
use crate::time_travel::TimeTravel;
use crate::wire::Wire;

/// The name of the time travel setting.
pub(super) const AS_OF: &str = "sextant.as_of";

/// A session's time travel state.
#[derive(Default)]
pub(super) struct Travel {
    time_travel: Option<Arc<TimeTravel>>,
    /// The current database, saved while the session views the past.
    home: Option<Arc<Database>>,
    past: Option<PastDatabase>,
    /// The time that the session views, as Unix time in microseconds.
    pub(super) micros: Option<u64>,
    /// The value of the setting at the start of the session.
    initial: String,
}

/// A session's connection to a database of the past.
struct PastDatabase {
    _connection: DatabaseConnection,
    /// The volume's first database at that time. The point counts as open for as long as a session holds it.
    _point: Arc<Database>,
}

fn in_block() -> SqlError {
    SqlError::new(sqlstate::ACTIVE_TRANSACTION, format!("{AS_OF} cannot be set inside a transaction block"))
}

impl Session {
    /// Enables time travel for this session.
    pub(crate) fn enable_time_travel(&mut self, time_travel: Arc<TimeTravel>) {
        self.travel.time_travel = Some(time_travel);
    }

    /// Applies an initial `sextant.as_of` setting at session start.
    ///
    /// # Errors
    /// The same as for SET.
    pub(crate) async fn apply_initial_as_of(&mut self, wire: &mut Wire) -> Result<(), Failure> {
        let wanted = self.settings.lock().get(AS_OF).to_owned();
        self.travel.initial.clone_from(&wanted);
        if wanted.is_empty() { Ok(()) } else { self.go_to(&wanted, wire).await }
    }

    /// Whether a statement has changed `sextant.as_of` from its initial value.
    pub(super) fn has_changed_as_of(&self) -> bool {
        self.settings.lock().get(AS_OF) != self.travel.initial
    }

    /// Returns to the initial value of `sextant.as_of`, for RESET ALL. Pools send that together with other statements, so it
    /// is allowed in an implicit transaction.
    pub(super) async fn reset_as_of(&mut self, wire: &mut Wire) -> Result<(), Failure> {
        if !self.has_changed_as_of() {
            return Ok(());
        }
        if self.block.is_explicit() || self.block.used && self.travel.past.is_none() {
            return Err(in_block().into());
        }
        let initial = self.travel.initial.clone();
        self.change_as_of(Some(&initial), wire).await
    }

    /// Executes SET or RESET of `sextant.as_of`. The change is not transactional.
    pub(super) async fn set_as_of(&mut self, value: Option<&str>, wire: &mut Wire) -> Result<(), Failure> {
        if self.block.is_explicit() || self.block.used {
            return Err(in_block().into());
        }
        self.change_as_of(value, wire).await
    }

    async fn change_as_of(&mut self, value: Option<&str>, wire: &mut Wire) -> Result<(), Failure> {
        match value.filter(|value| !value.is_empty()) {
            Some(time) => self.go_to(time, wire).await?,
            None => self.return_to_present(),
        }
        self.settings.lock().set_non_transactional(AS_OF, value.unwrap_or_default());
        Ok(())
    }

    async fn go_to(&mut self, time: &str, wire: &mut Wire) -> Result<(), Failure> {
        let micros = self.micros_of(time)?;
        let Some(time_travel) = self.travel.time_travel.clone() else {
            return Err(SqlError::unsupported(format!("{AS_OF} on this engine")).into());
        };
        let present = self.travel.home.as_ref().unwrap_or(&self.db).catalog.view(None);
        let (name, login_role) = (self.context.session().database.clone(), self.context.session().login_role);
        let superuser = present.is_superuser(login_role);
        let (database, warning) = time_travel.at(micros, (!superuser).then_some(login_role)).await?;
        let entered = database.connect(&name, superuser).await?;
        if !superuser && entered.catalog.view(None).current_database_oid() != present.current_database_oid() {
            let message = format!("permission denied for database \"{name}\" as of {time}");
            let error = SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message);
            return Err(error.detail("Another database had this name at that time.").into());
        }
        entered.catalog.set_present(&present);
        if let Some(warning) = warning {
            self.notify("WARNING", &warning, wire);
        }
        let home = self.travel.home.take().unwrap_or_else(|| Arc::clone(&self.db));
        self.travel.home = Some(home);
        self.move_to(Arc::clone(&entered));
        self.travel.past = Some(PastDatabase { _connection: entered, _point: database });
        self.travel.micros = Some(micros);
        self.activity.set_as_of(Some(time));
        Ok(())
    }

    /// Applies the latest roles and privileges, if the session views the past.
    pub(super) fn follow_present(&self) {
        if let Some(home) = &self.travel.home {
            self.db.catalog.set_present(&home.catalog.view(None));
        }
    }

    /// Whether the engine is a replica, whatever point in time the session reads.
    pub(super) fn is_on_replica(&self) -> bool {
        self.travel.home.as_ref().unwrap_or(&self.db).is_replica()
    }

    /// Switches the session back to the current database.
    pub(super) fn return_to_present(&mut self) {
        if let Some(home) = self.travel.home.take() {
            self.move_to(home);
            self.publish_lock_owner();
            (self.travel.past, self.travel.micros) = (None, None);
            self.activity.set_as_of(None);
        }
    }

    fn move_to(&mut self, database: Arc<Database>) {
        self.detach_transaction();
        self.context.set_advisory_locks(super::lock_waits::new_session_locks(&database, &self.settings));
        let follows = database.is_replica();
        self.context.update_session_info(|session| session.in_recovery = follows);
        self.settings.lock().set_server_setting("in_hot_standby", if follows { "on" } else { "off" });
        self.plans.clear();
        self.names_version = None;
        self.local_db = LocalArc::of(&database);
        self.db = database;
    }

    /// Parses a timestamp with the session's settings and returns Unix time in microseconds.
    fn micros_of(&self, time: &str) -> SqlResult<u64> {
        let styles = self.settings.lock().format_settings();
        let formatting = FormatContext { styles: &styles, ..FormatContext::default() };
        let Datum::TimestampTz(micros) =
            sextant_values::decode_text(time, SqlType::TIMESTAMPTZ, &formatting)?
        else {
            return Err(SqlError::internal("parsing a timestamp returned a value of another type"));
        };
        u64::try_from(micros.saturating_add(sextant_values::EPOCH_UNIX_SECONDS * 1_000_000)).map_err(|_| {
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("no history is available for {time}"))
        })
    }
}
