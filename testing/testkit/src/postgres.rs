//! A temporary PostgreSQL server for tests to compare with, or to replicate from and to.

use std::fs::{self, File};
use std::io::Write;
use std::net::Ipv4Addr;
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};

use tokio::net::TcpSocket;

use crate::{require_tool, skip, wait_gone, wait_until};

/// Returns the folder of PostgreSQL 18's programs, which `PG18_BIN` names. Without one, this calls [`skip`].
pub fn programs_of_18() -> Option<PathBuf> {
    let folder = std::env::var_os("PG18_BIN").map(PathBuf::from);
    if folder.is_none() {
        skip("PG18_BIN does not name the folder of PostgreSQL 18's programs");
    }
    folder
}

/// A running server, which is stopped when the value is dropped. It listens on loopback and on a Unix socket,
/// and asks for no password.
pub struct PostgresServer {
    binaries: PathBuf,
    account: Option<(u32, u32)>,
    /// The directory with the data, the log and the Unix socket.
    folder: tempfile::TempDir,
    /// Stays bound without listening, so that no other test gets the port while the server is down.
    reservation: TcpSocket,
    postmaster: Mutex<Option<Child>>,
}

impl PostgresServer {
    /// Starts PostgreSQL 15 with these lines added to `postgresql.conf`. If it is not installed, this calls
    /// [`skip`] and returns `None`.
    pub fn start_if_installed(superuser: &str, settings: &[&str]) -> Option<PostgresServer> {
        let initdb = require_tool("initdb")?.canonicalize().expect("the path of initdb");
        let version = Command::new(&initdb).arg("--version").output().expect("initdb runs").stdout;
        if !String::from_utf8_lossy(&version).contains("(PostgreSQL) 15.") {
            skip(&format!("{} is not from PostgreSQL 15; set POSTGRES_BIN", initdb.display()));
            return None;
        }
        Some(PostgresServer::start(initdb.with_file_name(""), superuser, settings))
    }

    /// Starts a server of any version with the programs in the folder `binaries`.
    pub fn start(binaries: PathBuf, superuser: &str, settings: &[&str]) -> PostgresServer {
        let folder = tempfile::tempdir().expect("a folder");
        let account = account(folder.path());
        if let Some((uid, gid)) = account {
            std::os::unix::fs::chown(&folder, Some(uid), Some(gid)).expect("the folder changes its owner");
        }
        let reservation = TcpSocket::new_v4().expect("a socket");
        reservation.set_reuseaddr(true).expect("SO_REUSEADDR");
        reservation.bind((Ipv4Addr::LOCALHOST, 0).into()).expect("a free port");
        let server = PostgresServer { binaries, account, folder, reservation, postmaster: Mutex::default() };
        let made = server
            .command("initdb")
            .args(["-U", superuser, "-A", "trust", "--locale=C", "--lc-ctype=C.UTF-8", "-E", "UTF8", "-N"])
            .status();
        assert!(made.expect("initdb runs").success(), "initdb failed:\n{}", server.log());
        server.configure(&[
            "listen_addresses = '127.0.0.1'",
            &format!("port = {}", server.port()),
            &format!("unix_socket_directories = '{}'", server.folder.path().display()),
            "fsync = off",
        ]);
        server.configure(settings);
        server.launch();
        server
    }

    /// Returns the server's port on 127.0.0.1.
    pub fn port(&self) -> u16 {
        self.reservation.local_addr().expect("the socket is bound").port()
    }

    /// Returns the path of the server's Unix socket.
    pub fn socket(&self) -> PathBuf {
        self.folder.path().join(format!(".s.PGSQL.{}", self.port()))
    }

    /// Shuts the server down cleanly, and starts it with one more line in `postgresql.conf`.
    pub fn restart_with(&self, setting: &str) {
        self.stop(libc::SIGINT);
        self.configure(&[setting]);
        self.launch();
    }

    /// Kills all processes of the server, starts it again and waits until it has recovered.
    pub fn crash(&self) {
        let pid = self.postmaster.lock().expect("no panic").as_ref().expect("a running server").id();
        // A stopped postmaster cannot fork a process that the list would miss, nor reap one that it has.
        signal(pid, libc::SIGSTOP);
        wait_until("the postmaster stops", || state_and_parent(pid).is_some_and(|(state, _)| state == 'T'));
        let children: Vec<u32> = fs::read_dir("/proc")
            .expect("the list of processes")
            .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok())
            .filter(|child| state_and_parent(*child).is_some_and(|(_, parent)| parent == pid))
            .collect();
        children.iter().for_each(|child| signal(*child, libc::SIGKILL));
        // A new server cannot start while an old process is attached to the shared memory.
        children.into_iter().for_each(wait_gone);
        self.stop(libc::SIGKILL);
        self.launch();
    }

    fn configure(&self, settings: &[&str]) {
        let mut file = self.append_to("data/postgresql.conf");
        writeln!(file, "{}", settings.join("\n")).expect("the settings are written");
    }

    /// Starts the postmaster, and waits until its lock file says that it accepts connections.
    fn launch(&self) {
        let mut postmaster = self.postmaster.lock().expect("no panic");
        let child = postmaster.insert(self.command("postgres").spawn().expect("postgres runs"));
        wait_until("PostgreSQL is ready", || {
            assert!(matches!(child.try_wait(), Ok(None)), "PostgreSQL exited:\n{}", self.log());
            let lock = fs::read_to_string(self.folder.path().join("data/postmaster.pid")).unwrap_or_default();
            lock.starts_with(&format!("{}\n", child.id())) && lock.trim_end().ends_with("ready")
        });
    }

    fn stop(&self, number: libc::c_int) {
        if let Some(mut child) = self.postmaster.lock().unwrap_or_else(PoisonError::into_inner).take()
            && matches!(child.try_wait(), Ok(None))
        {
            signal(child.id(), number);
            let _ = child.wait();
        }
    }

    fn command(&self, name: &str) -> Command {
        let mut command = Command::new(self.binaries.join(name));
        command.env("PGDATA", self.folder.path().join("data")).current_dir("/");
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(self.append_to("log"));
        if let Some((uid, gid)) = self.account {
            command.uid(uid).gid(gid);
        }
        command
    }

    fn append_to(&self, name: &str) -> File {
        File::options().append(true).create(true).open(self.folder.path().join(name)).expect(name)
    }

    fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }
}

impl Drop for PostgresServer {
    fn drop(&mut self) {
        self.stop(libc::SIGQUIT);
    }
}

/// Returns the `postgres` system account if the tests run as root, because PostgreSQL refuses to run as root.
fn account(folder: &Path) -> Option<(u32, u32)> {
    if fs::metadata(folder).ok()?.uid() != 0 {
        return None;
    }
    let passwd = fs::read_to_string("/etc/passwd").ok()?;
    let line = passwd.lines().find(|line| line.starts_with("postgres:"))?;
    let mut fields = line.split(':').skip(2).map(str::parse::<u32>);
    Some((fields.next()?.ok()?, fields.next()?.ok()?))
}

fn signal(pid: u32, number: libc::c_int) {
    // SAFETY: the call accesses no memory.
    unsafe { libc::kill(pid.cast_signed(), number) };
}

/// Returns the letter for a process's state and the ID of its parent, or `None` if the process is gone.
fn state_and_parent(pid: u32) -> Option<(char, u32)> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let mut fields = stat.rsplit_once(") ")?.1.split(' ');
    Some((fields.next()?.parse().ok()?, fields.next()?.parse().ok()?))
}
