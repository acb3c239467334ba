//! Runs PostgreSQL from Debian's packages, either standalone or as a primary with five standbys and `ANY 3`. The latter makes a
//! commit wait for four of six copies, the same durability as Sextant's.

use std::fs;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tempfile::TempDir;

use super::{Crashable, LogWriteCounters, SystemUnderTest, free_ports};
use crate::command::{self, BenchError};
use crate::cpu::Process;
use crate::process;
use crate::workload::ConnectionParams;
use crate::zones::{Host, Placement, SUBNET};

const PACKAGE: &str = "postgresql-15";
const STANDBYS: u16 = 5;
const CONNECTIONS: usize = 400;
const PRIMARY: &str = "primary";
const QUORUM_LIMIT: Duration = Duration::from_secs(30);
/// Timeout for killed processes to exit.
const GONE_LIMIT: Duration = Duration::from_secs(30);

/// How many copies a commit waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Replication {
    /// A single server with default durability.
    Alone,
    /// A commit waits for four of six copies.
    Quorum,
}

/// A running PostgreSQL server and its standbys, if any.
#[derive(Debug)]
pub struct Postgres {
    folder: TempDir,
    port: u16,
    replication: Replication,
    clusters: Vec<PathBuf>,
    /// The zones and memory limits. Without them, all servers run on loopback.
    placement: Option<Arc<Placement>>,
}

impl Postgres {
    /// Starts PostgreSQL and waits until it is ready.
    pub fn start(replication: Replication) -> Result<Postgres, BenchError> {
        Postgres::launch(replication, None, CONNECTIONS)
    }

    /// Starts a primary and five standbys that allow this many connections.
    pub(crate) fn with_quorum_for(connections: usize) -> Result<Postgres, BenchError> {
        Postgres::launch(Replication::Quorum, None, connections)
    }

    /// Starts a primary and five standbys in three zones. The calling thread must be in the primary's zone.
    pub(crate) fn in_zones(placement: Arc<Placement>) -> Result<Postgres, BenchError> {
        Postgres::launch(Replication::Quorum, Some(placement), CONNECTIONS)
    }

    fn launch(
        replication: Replication,
        placement: Option<Arc<Placement>>,
        connections: usize,
    ) -> Result<Postgres, BenchError> {
        let folder = tempfile::tempdir().map_err(BenchError::io("cannot make a temporary folder"))?;
        let port = free_ports(STANDBYS + 1)?;
        let mut postgres = Postgres { folder, port, replication, clusters: Vec::new(), placement };
        postgres.own_folder()?;
        postgres.start_primary(connections)?;
        if replication == Replication::Quorum {
            (1..=STANDBYS).try_for_each(|n| postgres.start_standby(n))?;
            postgres.require_quorum()?;
        }
        // Sync all new files at once, so that no dirty data is left to be written during a round.
        command::output(Command::new("sync").arg("--file-system").arg(postgres.folder.path()))?;
        Ok(postgres)
    }

    /// Returns a command for `program`. Under root it runs as the user `postgres`, because PostgreSQL refuses to run as root.
    fn as_user(&self, program: &str) -> Result<Command, BenchError> {
        let program = command::find(program, PACKAGE)?;
        let mut command = if is_root() { Command::new("setpriv") } else { Command::new(&program) };
        if is_root() {
            command.args(["--reuid=postgres", "--regid=postgres", "--clear-groups", "--"]).arg(program);
        }
        command.current_dir(self.folder.path());
        Ok(command)
    }

    /// Returns a command for `program` that runs on `host`, so that the files it caches count as that host's memory.
    fn on_host(&self, host: Host, program: &str) -> Result<Command, BenchError> {
        let mut command = self.as_user(program)?;
        self.placement.iter().try_for_each(|placement| placement.place(&mut command, host))?;
        Ok(command)
    }

    fn own_folder(&self) -> Result<(), BenchError> {
        if !is_root() {
            return Ok(());
        }
        command::output(Command::new("chown").arg("postgres:").arg(self.folder.path())).map(|_| ())
    }

    fn start_primary(&mut self, connections: usize) -> Result<(), BenchError> {
        let data = self.folder.path().join(PRIMARY);
        let mut initdb = self.on_host(Host::Server, "initdb")?;
        // Fix the encoding and locale, so that results do not depend on the machine's settings.
        initdb.args([
            "--encoding=UTF8",
            "--locale=C.UTF-8",
            "-A",
            "trust",
            "-U",
            "postgres",
            "--no-sync",
            "-D",
        ]);
        command::output(initdb.arg(&data))?;
        let settings = format!(
            "port={}\nlisten_addresses='127.0.0.1'\nunix_socket_directories=''\nmax_connections={connections}\n\
             shared_buffers=1GB\nmax_wal_size=8GB\nmax_wal_senders=20\nwal_level=replica\nhot_standby=on\n",
            self.port
        );
        append(&data.join("postgresql.conf"), &settings)?;
        if let Some(placement) = &self.placement {
            let settings = format!("listen_addresses='0.0.0.0'\nshared_buffers={}MB\n", placement.cache_mib);
            append(&data.join("postgresql.conf"), &settings)?;
            append(&data.join("pg_hba.conf"), &format!("host replication all {SUBNET} trust\n"))?;
        }
        self.start_server(Host::Server, data)
    }

    fn start_standby(&mut self, n: u16) -> Result<(), BenchError> {
        let data = self.folder.path().join(format!("s{n}"));
        let (primary, cache_mib) = match &self.placement {
            Some(placement) => (placement.address(Host::Server), placement.cache_mib),
            None => (Ipv4Addr::LOCALHOST, 128),
        };
        let mut backup = self.on_host(Host::Copy(n), "pg_basebackup")?;
        backup.args(["-h", &primary.to_string(), "-p", &self.port.to_string(), "-U", "postgres"]);
        backup.args(["-R", "-X", "stream", "--checkpoint=fast", "--no-sync", "-D"]);
        command::output(backup.arg(&data))?;
        append(
            &data.join("postgresql.conf"),
            &format!("port={}\nshared_buffers={cache_mib}MB\n", self.port + n),
        )?;
        let auto = format!(
            "primary_conninfo = 'application_name=s{n} host={primary} port={} user=postgres'\n",
            self.port
        );
        append(&data.join("postgresql.auto.conf"), &auto)?;
        self.start_server(Host::Copy(n), data)
    }

    fn start_server(&mut self, host: Host, data: PathBuf) -> Result<(), BenchError> {
        let log = data.with_extension("log");
        let mut start = self.on_host(host, "pg_ctl")?;
        start.arg("-D").arg(&data).arg("-l").arg(&log).args(["-w", "-t", "60", "start"]);
        self.clusters.push(data);
        command::output(&mut start).map(|_| ())
    }

    fn stop_server(&self, data: &Path) -> Result<(), BenchError> {
        let mut stop = self.as_user("pg_ctl")?;
        stop.arg("-D").arg(data).args(["-m", "immediate", "-w", "-t", "20", "stop"]);
        command::output(&mut stop).map(|_| ())
    }

    fn require_quorum(&self) -> Result<(), BenchError> {
        let names = (1..=STANDBYS).map(|n| format!("s{n}")).collect::<Vec<_>>().join(",");
        self.run_sql(&format!("alter system set synchronous_standby_names = 'ANY 3 ({names})'"))?;
        self.run_sql("select pg_reload_conf()")?;
        self.wait_for_quorum()
    }

    /// Waits until all standbys are streaming and in the quorum. Each process applies the reloaded setting asynchronously.
    fn wait_for_quorum(&self) -> Result<(), BenchError> {
        let started = Instant::now();
        let counted =
            "select count(*) from pg_stat_replication where sync_state = 'quorum' and state = 'streaming'";
        while started.elapsed() < QUORUM_LIMIT {
            if self.run_sql(counted)?.trim() == STANDBYS.to_string() {
                return Ok(());
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Err(BenchError::Peer(format!(
            "PostgreSQL did not have {STANDBYS} quorum standbys within {QUORUM_LIMIT:?}"
        )))
    }

    /// Restarts the primary with `shared_buffers` set to `bytes`.
    pub(crate) fn set_cache(&self, bytes: u64) -> Result<(), BenchError> {
        self.restart_with(&format!("shared_buffers = '{}kB'", bytes >> 10))
    }

    /// Restarts the primary with a changed setting, which is given as `name = value`.
    pub fn restart_with(&self, setting: &str) -> Result<(), BenchError> {
        self.run_sql(&format!("alter system set {setting}"))?;
        let (data, mut restart) = (self.folder.path().join(PRIMARY), self.on_host(Host::Server, "pg_ctl")?);
        restart
            .arg("-D")
            .arg(&data)
            .arg("-l")
            .arg(data.with_extension("log"))
            .args(["-w", "-t", "600", "restart"]);
        command::output(&mut restart).map(|_| ())
    }

    /// Evicts a table's files from the kernel's page cache, so that the next reads go to the device.
    pub(crate) fn evict(&self, table: &str) -> Result<(), BenchError> {
        let first = self.run_sql(&format!("select pg_relation_filepath('{table}')"))?;
        let first = self.folder.path().join(PRIMARY).join(first.trim());
        // PostgreSQL splits a table into files of 1 GB.
        let further = (1..).map(|n| first.with_extension(n.to_string())).take_while(|path| path.exists());
        for path in std::iter::once(first.clone()).chain(further) {
            let file = fs::File::open(&path).and_then(|file| file.sync_data().map(|()| file));
            let file = file.map_err(BenchError::io(format!("cannot read {}", path.display())))?;
            // SAFETY: the call accesses no memory, and the file descriptor is open.
            unsafe { libc::posix_fadvise(file.as_raw_fd(), 0, 0, libc::POSIX_FADV_DONTNEED) };
        }
        Ok(())
    }

    /// Runs one statement and returns its rows as text.
    pub fn run_sql(&self, statement: &str) -> Result<String, BenchError> {
        let mut psql = Command::new(command::find("psql", "postgresql-client-15")?);
        psql.args(["-h", "127.0.0.1", "-p", &self.port.to_string(), "-U", "postgres", "-qAtc", statement]);
        command::output(&mut psql).map(|output| output.stdout)
    }
}

impl SystemUnderTest for Postgres {
    fn name(&self) -> &'static str {
        match self.replication {
            Replication::Alone => "PostgreSQL alone",
            Replication::Quorum => "PostgreSQL quorum 4/6",
        }
    }

    fn configuration(&self) -> String {
        let version = self.run_sql("show server_version").unwrap_or_default();
        let copies = match self.replication {
            Replication::Alone => "one copy",
            Replication::Quorum => "primary and 5 standbys, synchronous_standby_names = ANY 3 (s1..s5)",
        };
        let buffers = self.run_sql("show shared_buffers").unwrap_or_default();
        let (version, buffers) = (version.trim(), buffers.trim());
        format!("PostgreSQL {version}: {copies}, fsync on, shared_buffers {buffers}, max_wal_size 8GB")
    }

    fn target(&self) -> ConnectionParams {
        ConnectionParams { port: self.port, user: "postgres".into(), database: "postgres".into() }
    }

    fn processes(&self) -> Result<Vec<Process>, BenchError> {
        let process = |data: &PathBuf| {
            let file = data.join("postmaster.pid");
            let text = fs::read_to_string(&file)
                .map_err(BenchError::io(format!("cannot read {}", file.display())))?;
            let pid = text.lines().next().and_then(|line| line.trim().parse().ok());
            let pid = pid.ok_or_else(|| BenchError::Peer(format!("no process id in {}", file.display())))?;
            let role = if data.ends_with(PRIMARY) { PRIMARY } else { "standbys" };
            Ok(Process { role: role.to_owned(), pid })
        };
        self.clusters.iter().map(process).collect()
    }

    fn written(&self) -> Result<LogWriteCounters, BenchError> {
        let bytes = self.run_sql("select pg_wal_lsn_diff(pg_current_wal_insert_lsn(), '0/0')")?;
        let log_bytes =
            bytes.trim().parse().map_err(|_| BenchError::Peer(format!("no WAL position: {bytes}")))?;
        Ok(LogWriteCounters { log_bytes, requests: None })
    }
}

impl Crashable for Postgres {
    fn server(&self) -> Result<u32, BenchError> {
        let primary = self.processes()?.into_iter().find(|process| process.role == PRIMARY);
        primary.map(|process| process.pid).ok_or_else(|| BenchError::Peer("PostgreSQL has no primary".into()))
    }

    fn settle(&self) -> Result<(), BenchError> {
        self.run_sql("checkpoint").map(|_| ())
    }

    fn crash(&self) -> Result<Instant, BenchError> {
        let server = self.server()?;
        // Stop the postmaster first, so that it cannot fork a process that the list below would miss.
        super::signal("-STOP", &[server])?;
        let pids = process::tree(server);
        let at = super::signal("-KILL", &[server])?;
        // Some processes may already have exited, so ignore errors. The loop below waits for the rest.
        let _ = super::signal("-KILL", &pids);
        // A new server cannot start while any old process is still attached to the shared memory.
        while pids.iter().any(|pid| process::read_stat(*pid).is_some_and(|stat| stat.alive)) {
            if at.elapsed() > GONE_LIMIT {
                return Err(BenchError::Peer(format!("PostgreSQL did not exit within {GONE_LIMIT:?}")));
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        let data = self.folder.path().join(PRIMARY);
        // Remove the lock file, because PostgreSQL treats a zombie postmaster as still running.
        let lock = data.join("postmaster.pid");
        fs::remove_file(&lock).map_err(BenchError::io(format!("cannot remove {}", lock.display())))?;
        let mut start = self.on_host(Host::Server, "pg_ctl")?;
        start.arg("-D").arg(&data).arg("-l").arg(data.with_extension("log")).args(["-W", "start"]);
        command::output(&mut start).map(|_| at)
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        for data in self.clusters.iter().rev() {
            if let Err(error) = self.stop_server(data) {
                eprintln!("cannot stop {}: {error}", data.display());
            }
        }
    }
}

fn is_root() -> bool {
    use std::os::unix::fs::MetadataExt;
    fs::metadata("/proc/self").is_ok_and(|m| m.uid() == 0)
}

fn append(file: &Path, text: &str) -> Result<(), BenchError> {
    use std::io::Write;
    let what = || format!("cannot write {}", file.display());
    let mut open = fs::OpenOptions::new().append(true).open(file).map_err(BenchError::io(what()))?;
    open.write_all(text.as_bytes()).map_err(BenchError::io(what()))
}
