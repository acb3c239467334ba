//! Runs SQL on a database of either product.

use std::fmt;

use sextant_testkit::{DEADLINE, wait_for_ok};
use tokio::runtime::Runtime;
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

/// The address of a database on loopback, and the role that connects to it.
#[derive(Debug, Clone)]
pub(crate) struct Database {
    pub(crate) port: u16,
    pub(crate) name: String,
    pub(crate) user: String,
    pub(crate) password: Option<String>,
    /// The settings of each session, as in `PGOPTIONS`.
    pub(crate) options: &'static str,
}

impl Database {
    /// Returns the database `postgres` of a server, for its superuser.
    pub(crate) fn at(port: u16) -> Database {
        Database {
            port,
            name: "postgres".to_owned(),
            user: "postgres".to_owned(),
            password: None,
            options: "",
        }
    }

    /// Creates another database on the same server, with these options of CREATE DATABASE.
    #[track_caller]
    pub(crate) fn create(&self, name: &str, options: &str) -> Database {
        self.sql(&format!("create database \"{}\" {options}", name.replace('"', "\"\"")));
        Database { name: name.to_owned(), ..self.clone() }
    }

    pub(crate) fn as_user(&self, user: &str) -> Database {
        Database { user: user.to_owned(), ..self.clone() }
    }

    /// Returns the connection string.
    pub(crate) fn url(&self) -> String {
        let quoted = |value: &str| format!("'{}'", value.replace('\\', "\\\\").replace('\'', "\\'"));
        let password = self.password.as_deref().unwrap_or_default();
        let pairs = [
            ("user", &*self.user),
            ("dbname", &*self.name),
            ("password", password),
            ("options", self.options),
        ];
        let given = pairs.iter().filter(|(_, value)| !value.is_empty());
        let given = String::from_iter(given.map(|(key, value)| format!(" {key}={}", quoted(value))));
        format!("host=127.0.0.1 port={}{given}", self.port)
    }

    pub(crate) fn try_session(&self) -> Result<Session, SqlError> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        let (client, connection) = runtime.block_on(tokio_postgres::connect(&self.url(), NoTls))?;
        runtime.spawn(connection);
        Ok(Session { client, runtime })
    }

    #[track_caller]
    pub(crate) fn session(&self) -> Session {
        self.try_session().expect("a connection")
    }

    /// Like [`Session::try_sql`], in a new session.
    pub(crate) fn try_sql(&self, statements: &str) -> Result<String, SqlError> {
        self.try_session()?.try_sql(statements)
    }

    #[track_caller]
    pub(crate) fn sql(&self, statements: &str) -> String {
        self.session().sql(statements)
    }

    #[track_caller]
    pub(crate) fn refuses(&self, statements: &str, expected: &str) {
        self.session().refuses(statements, expected);
    }

    /// Waits until a Boolean expression or query is true.
    #[track_caller]
    pub(crate) fn wait_for(&self, condition: &str) {
        wait_for_ok(condition, || match self.try_sql(&format!("select ({condition})")) {
            Ok(answer) if answer == "t" => Ok(()),
            other => Err(format!("{other:?}")),
        });
    }
}

/// A connection that stays open until it is dropped.
pub(crate) struct Session {
    client: Client,
    runtime: Runtime,
}

impl Session {
    /// Sends statements as one query, which is one transaction unless they say otherwise. Returns all their rows as `psql -At` does.
    pub(crate) fn try_sql(&self, statements: &str) -> Result<String, SqlError> {
        let answer = async { tokio::time::timeout(DEADLINE, self.client.simple_query(statements)).await };
        let messages = self.runtime.block_on(answer).expect(statements)?;
        let rows = messages.iter().filter_map(|message| {
            let SimpleQueryMessage::Row(row) = message else { return None };
            Some(Vec::from_iter((0..row.len()).map(|column| row.get(column).unwrap_or_default())).join("|"))
        });
        Ok(Vec::from_iter(rows).join("\n"))
    }

    #[track_caller]
    pub(crate) fn sql(&self, statements: &str) -> String {
        match self.try_sql(statements) {
            Ok(rows) => rows,
            Err(error) => panic!("{error}\nin: {statements}"),
        }
    }

    /// Asserts that the statements fail with `expected` as the SQLSTATE or in the message.
    #[track_caller]
    pub(crate) fn refuses(&self, statements: &str, expected: &str) {
        let answer = self.try_sql(statements).map_err(|error| error.to_string());
        assert!(answer.as_ref().is_err_and(|error| error.contains(expected)), "{statements}: {answer:?}");
    }
}

#[derive(Debug)]
pub(crate) struct SqlError {
    /// The SQLSTATE, which is empty if the connection has failed.
    pub(crate) code: String,
    pub(crate) message: String,
}

impl From<tokio_postgres::Error> for SqlError {
    fn from(error: tokio_postgres::Error) -> SqlError {
        match error.as_db_error() {
            Some(error) => SqlError { code: error.code().code().to_owned(), message: error.to_string() },
            None => SqlError { code: String::new(), message: format!("{error:?}") },
        }
    }
}

impl fmt::Display for SqlError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.code, self.message)
    }
}
