//! The sessions in which scheduled jobs run. Apart from authentication, they are like those of clients.

use std::net::Ipv4Addr;
use std::sync::Arc;

use sextant_values::{SqlError, SqlResult, sqlstate};
use tokio::io::DuplexStream;

use super::activity::Client;
use super::startup::Parameters;
use super::{Server, connection};
use crate::audit::SessionAudit;
use crate::wire::Wire;

const APPLICATION: &str = "pg_cron";

impl Server {
    /// Serves a session of the role `user` on `stream` until its other end is dropped. `started` gets the process ID.
    ///
    /// # Errors
    /// The role may not log in or connect, or a connection limit is reached. Later errors are sent on the stream.
    pub(crate) async fn serve_job(
        self: &Arc<Server>,
        user: &str,
        database: &str,
        stream: DuplexStream,
        started: impl FnOnce(i32),
    ) -> SqlResult<()> {
        let login = sextant_sql::lookup_login(&self.database, user, database)?;
        if !login.is_role {
            return Err(SqlError::new(
                sqlstate::INVALID_AUTHORIZATION,
                format!("role \"{user}\" does not exist"),
            ));
        }
        let client = Client {
            user: user.to_owned(),
            database: database.to_owned(),
            application: APPLICATION.to_owned(),
            addr: None,
            encryption: None,
        };
        let ticket = self.registry.admit(client, &login)?;
        let mut parameters = Parameters::without_client(user, database);
        for (name, value) in [("application_name", APPLICATION), ("client_encoding", "UTF8")] {
            parameters.settings.push((name.to_owned(), value.to_owned()));
        }
        let connected = connection::enter(self, &parameters, &login, &ticket).await?;
        let mut session = connection::open(self, &connected, &parameters, &login, &ticket)?;
        let address = Ipv4Addr::LOCALHOST.into();
        session.set_audit_trail(Arc::new(SessionAudit {
            trail: Arc::clone(self.authenticator.trail()),
            user: login.name.clone(),
            database: database.to_owned(),
            address,
            activity: Arc::clone(&ticket.activity),
        }));
        started(ticket.process);
        let wire = Wire::in_memory(stream, self.limits.message_bytes_max);
        connection::run_to_end(session, connected, wire, (address, 0).into(), &ticket).await;
        Ok(())
    }
}
