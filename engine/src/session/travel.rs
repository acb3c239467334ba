//! `SET sextant.as_of = 'TIME'`: the session sees the database as it was, and can only read. RESET brings it back.

use std::sync::Arc;

use sextant_sql::{Database, Entered};
use sextant_values::{Datum, Formatting, SqlError, SqlResult, SqlType, sqlstate};

use super::{Failure, Session};
use crate::pasts::{EPOCH, Pasts};

/// The setting.
pub(super) const AS_OF: &str = "sextant.as_of";

/// Where a session is when it looks back.
#[derive(Default)]
pub(super) struct Travel {
    pasts: Option<Arc<Pasts>>,
    /// The present, while it is elsewhere.
    home: Option<Arc<Database>>,
    past: Option<Entered>,
}

impl Session {
    /// Lets it look back.
    pub(crate) fn may_look_back(&mut self, pasts: Arc<Pasts>) {
        self.travel.pasts = Some(pasts);
    }

    /// Goes to where the setting says that it is to begin.
    ///
    /// # Errors
    /// As SET gives them.
    pub(crate) async fn begin_in_time(&mut self) -> Result<(), Failure> {
        let wanted = self.settings.lock().get(AS_OF).to_owned();
        if wanted.is_empty() { Ok(()) } else { self.go_to(&wanted).await }
    }

    /// SET and RESET of the setting. It does not belong to a transaction: what was seen is not undone.
    pub(super) async fn set_as_of(&mut self, value: Option<&str>) -> Result<(), Failure> {
        if self.block.is_explicit() || self.block.used {
            let message = format!("{AS_OF} cannot be set inside a transaction block");
            return Err(SqlError::new(sqlstate::ACTIVE_TRANSACTION, message).into());
        }
        match value.filter(|value| !value.is_empty()) {
            Some(time) => self.go_to(time).await?,
            None => self.go_home(),
        }
        self.settings.lock().keep(AS_OF, value.unwrap_or_default());
        Ok(())
    }

    async fn go_to(&mut self, time: &str) -> Result<(), Failure> {
        let micros = self.micros_of(time)?;
        let Some(pasts) = self.travel.pasts.clone() else {
            return Err(SqlError::unsupported(format!("{AS_OF} on this engine")).into());
        };
        let (name, superuser) = {
            let session = self.context.session();
            (session.database.clone(), self.settings.lock().get("is_superuser") == "on")
        };
        let entered = pasts.at(micros).await?.connect(&name, superuser).await?;
        let home = self.travel.home.take().unwrap_or_else(|| Arc::clone(&self.db));
        self.travel.home = Some(home);
        self.move_to(Arc::clone(&entered));
        self.travel.past = Some(entered);
        Ok(())
    }

    /// Back to the present.
    pub(super) fn go_home(&mut self) {
        if let Some(home) = self.travel.home.take() {
            self.move_to(home);
            self.travel.past = None;
        }
    }

    fn move_to(&mut self, database: Arc<Database>) {
        // What the transaction of this SET has seen is of the other one.
        self.rollback();
        self.context.set_locks(database.txns.session());
        let follows = database.is_replica();
        self.context.change(|session| session.in_recovery = follows);
        self.settings.lock().fix("in_hot_standby", if follows { "on" } else { "off" });
        self.plans.clear();
        self.db = database;
    }

    /// A time as the session reads it, as Unix time in microseconds.
    fn micros_of(&self, time: &str) -> SqlResult<u64> {
        let styles = self.settings.lock().styles();
        let formatting = Formatting { styles: &styles, ..Formatting::default() };
        let Datum::TimestampTz(micros) =
            sextant_values::decode_text(time, SqlType::TIMESTAMPTZ, &formatting)?
        else {
            return Err(SqlError::internal("a timestamp is something else"));
        };
        u64::try_from(micros.saturating_add(EPOCH * 1_000_000)).map_err(|_| {
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("there is no history of {time}"))
        })
    }
}
