//! Runs test applications, each written for one client library and stored in its own folder.
//!
//! `SEXTANT_CLIENTS` names the folder where `.ci/clients` installed the packages. The default is `clients` in the target folder.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::Outcome;
use crate::servers::{Servers, client, output};

/// The language runtime of an application.
#[derive(Debug, Clone, Copy)]
enum Language {
    Python,
    Node,
    Java,
}

/// A test application that uses one client library.
#[derive(Debug)]
pub(crate) struct Application {
    pub(crate) name: &'static str,
    language: Language,
    /// The client library's package name.
    package: &'static str,
    /// Path of the program, relative to this folder.
    program: &'static str,
}

const fn application(
    name: &'static str,
    language: Language,
    package: &'static str,
    program: &'static str,
) -> Application {
    Application { name, language, package, program }
}

/// The applications that run without TLS.
pub(crate) static ALL: [Application; 12] = [
    application("psycopg", Language::Python, "psycopg", "psycopg/warehouse.py"),
    application("psycopg_cursor", Language::Python, "psycopg", "psycopg/cursor_parameters.py"),
    application("sqlalchemy", Language::Python, "alembic", "sqlalchemy/school.py"),
    application("django", Language::Python, "django", "django/tour.py"),
    application("asyncpg", Language::Python, "asyncpg", "asyncpg/meters.py"),
    application("pgvector_python", Language::Python, "pgvector", "psycopg/vectors.py"),
    application("jdbc", Language::Java, "org.postgresql.Driver", "jdbc/Hotel.java"),
    application("node_pg", Language::Node, "pg", "node/pg.js"),
    application("sequelize", Language::Node, "sequelize", "node/sequelize.js"),
    application("sequelize_enum", Language::Node, "sequelize", "node/sequelize_enum.js"),
    application("pgvector_node", Language::Node, "pgvector", "node/vectors.js"),
    application("typeorm", Language::Node, "typeorm", "node/typeorm.js"),
];

/// The applications that log in with TLS and a password.
pub(crate) static SECURE: [Application; 3] = [
    application("psycopg_tls", Language::Python, "psycopg", "psycopg/login_tls.py"),
    application("asyncpg_tls", Language::Python, "asyncpg", "asyncpg/login_tls.py"),
    application("jdbc_tls", Language::Java, "org.postgresql.Driver", "jdbc/LoginTls.java"),
];

fn packages() -> PathBuf {
    let beside = || Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("clients");
    std::env::var_os("SEXTANT_CLIENTS").map_or_else(beside, PathBuf::from)
}

impl Application {
    /// Returns the missing prerequisite, if any.
    pub(crate) fn missing(&self) -> Option<String> {
        let folder = packages();
        let found = match self.language {
            Language::Python => folder.join("python/bin/python").exists(),
            Language::Node => folder.join("node_modules").join(self.package).exists(),
            Language::Java => folder.join("postgresql.jar").exists(),
        };
        (!found).then(|| self.package.to_owned())
    }

    /// Runs the application on an empty database.
    pub(crate) fn run(&self, servers: &Servers) -> Outcome {
        output(&mut self.command(servers.sextant()?)).map(|_| ())
    }

    /// Builds the command that runs the application against `port`.
    pub(crate) fn command(&self, port: u16) -> Command {
        let folder = packages();
        let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/clients").join(self.program);
        let mut command = match self.language {
            Language::Python => client(folder.join("python/bin/python"), port),
            Language::Node => client("node", port),
            Language::Java => client("java", port),
        };
        match self.language {
            Language::Python => command.env("PYTHONDONTWRITEBYTECODE", "1"),
            Language::Node => command.env("NODE_PATH", folder.join("node_modules")),
            Language::Java => {
                command.arg("-Duser.timezone=Europe/Berlin").arg("-cp").arg(folder.join("postgresql.jar"))
            }
        };
        command.arg(program);
        command
    }
}
