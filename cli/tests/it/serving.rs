//! Tests `sextant serve`: its first start, its socket, its stops, a full disk, and the restore of a lost folder.

use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;

use sextant_testkit::cluster::StandaloneProcess;
use sextant_testkit::faults::{FileSystem, SmallDisk};
use sextant_testkit::{
    Ports, installed, output, program, scratch_folder, signal, tool_command, wait_for, wait_for_log,
    wait_for_ok, wait_until,
};
use tempfile::TempDir;
use tokio_postgres::{Client, Config, NoTls};

use crate::replicas::{run, text};

const READY: &str = "database system is ready to accept connections";
const PASSWORD: (&str, &str) = ("POSTGRES_PASSWORD", "it's \"secret\"");

/// The folders and ports of one server.
struct Server {
    folder: TempDir,
    internal: Ports,
    public: Ports,
}

impl Server {
    fn new() -> Server {
        let folder = scratch_folder();
        std::fs::create_dir(folder.path().join("scripts")).expect("created");
        Server { folder, internal: Ports::reserve(), public: Ports::reserve() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn text_of(&self, name: &str) -> String {
        self.path(name).display().to_string()
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.path(name), text).expect("written");
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    fn spawn(&self, env: &[(&str, &str)], flags: &[&str]) -> StandaloneProcess {
        let own = [
            "serve".to_owned(),
            format!("--data={}", self.text_of("data")),
            format!("--socket-dir={}", self.text_of("")),
            format!("--init-scripts={}", self.text_of("scripts")),
            format!("--listen=127.0.0.1:{}", self.public.base),
            format!("--base-port={}", self.internal.base),
        ];
        let memory = (!flags.contains(&"--memory")).then_some("--memory=256MB");
        let words: Vec<&str> =
            own.iter().map(String::as_str).chain(memory).chain(flags.iter().copied()).collect();
        // The test's own locale must not reach the server.
        let locale = ["LANG", "LC_ALL", "LC_COLLATE", "LC_CTYPE"].map(|name| (name, ""));
        let env: Vec<_> =
            locale.iter().chain(env).map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        self.write("log", "");
        StandaloneProcess::start_with_env(&words, &self.path("log"), &env)
    }

    fn start(&self, env: &[(&str, &str)], flags: &[&str]) -> StandaloneProcess {
        let process = self.spawn(env, flags);
        wait_until("the server is ready", || {
            assert!(sextant_testkit::is_running(process.pid()), "{}", self.log());
            self.log().lines().any(|line| line == READY)
        });
        process
    }

    /// Checks that the server exits with `code`, and says `why`.
    #[track_caller]
    fn fails(&self, env: &[(&str, &str)], flags: &[&str], (code, why): (i32, &str)) {
        let (status, log) = (self.spawn(env, flags).ended(), self.log());
        assert!(status.code() == Some(code) && log.contains(why), "{status}: {log}");
    }

    async fn connect(&self, config: &mut Config) -> Result<Client, String> {
        let connected = config.port(self.public.base).connect(NoTls).await;
        let (client, connection) =
            connected.map_err(|error| error.code().map_or("refused", |code| code.code()).to_owned())?;
        tokio::spawn(connection);
        Ok(client)
    }

    async fn by_socket(&self, user: &str) -> Result<Client, String> {
        self.connect(Config::new().host_path(self.folder.path()).user(user)).await
    }

    async fn by_tcp(&self, user: &str, password: &str, database: &str) -> Result<Client, String> {
        self.connect(Config::new().host("127.0.0.1").user(user).password(password).dbname(database)).await
    }

    fn sextant(&self, words: &[&str]) -> (bool, String) {
        let (status, printed) =
            output(tool_command(program()).args(words).arg("--data").arg(self.path("data")));
        (status.success(), printed)
    }

    /// Kills the supervisor, and waits until the kernel has killed its processes.
    fn kill(&self, mut process: StandaloneProcess) {
        let file: serde_json::Value =
            serde_json::from_slice(&std::fs::read(self.path("data/cluster.json")).expect("read"))
                .expect("JSON");
        signal(process.pid(), libc::SIGKILL);
        process.ended();
        let pids =
            file["children"].as_array().expect("a list").iter().filter_map(|child| child["pid"].as_u64());
        pids.for_each(|pid| sextant_testkit::wait_gone(pid as u32));
    }
}

#[tokio::test]
async fn a_first_start_that_fails_or_is_killed_is_repeated_from_nothing() {
    if !installed("psql") || !installed("pg_dumpall") || !installed("bash") {
        return;
    }
    let server = Server::new();
    let env = [
        PASSWORD,
        ("POSTGRES_USER", "o'app"),
        ("LANG", "en_US.utf8"),
        ("POSTGRES_INITDB_ARGS", "-k -E UTF8"),
    ];
    server.write("scripts/1.sql", "CREATE TABLE words (a text); INSERT INTO words VALUES ('B'), ('a')");
    server.write("scripts/2.sql", "SELECT 1 / 0");
    server.fails(&env, &[], (1, "scripts/2.sql has failed"));

    server.write("scripts/2.sql", "ALTER SYSTEM SET ssl_key_file = 'alone'");
    server.fails(&env, &[], (2, "postgresql.auto.conf"));

    let tuning = "ALTER SYSTEM SET shared_buffers = '32MB'; ALTER SYSTEM SET max_connections = 50; ALTER SYSTEM SET port = 1;
                  ALTER SYSTEM RESET port; ALTER SYSTEM SET shared_preload_libraries = 'pg_stat_statements', 'auto_explain'";
    server.write("scripts/2.sql", tuning);
    let hold = server.text_of("hold");
    server.write("hold", "");
    server.write(
        "scripts/3.sh",
        &format!("export WORD=c; echo holding; while [ -e {hold} ]; do sleep 0.1; done"),
    );
    server.write("scripts/4.sh", "docker_process_sql -c \"INSERT INTO words VALUES ('$WORD')\"\necho 'work_mem = 9MB' >> $PGDATA/postgresql.conf");
    let process = server.spawn(&env, &[]);
    wait_for_log(&server.path("log"), "holding");
    assert_eq!(server.by_tcp("o'app", PASSWORD.1, "o'app").await.err().as_deref(), Some("refused"));
    assert_eq!(server.by_socket("o'app").await.err().as_deref(), Some("refused"));
    server.kill(process);
    std::fs::remove_file(hold).expect("removed");

    let process = server.start(&env, &["-c", "fsync=off", "-c", "max_connections=77"]);
    let log = server.log();
    assert!(log.matches(READY).count() == 2 && log.contains("\"fsync\" has no effect"), "{log}");
    assert!(log.contains("\"shared_preload_libraries\" has no effect"), "{log}");
    let client = server.by_tcp("o'app", PASSWORD.1, "o'app").await.expect("logged in");
    assert_eq!(text(&client, "SHOW shared_buffers").await, "32MB");
    assert_eq!(text(&client, "SHOW port").await, server.public.base.to_string());
    assert_eq!(text(&client, "SHOW hba_file").await, server.text_of("data/pg_hba.conf"));
    assert_eq!(text(&client, "SELECT string_agg(a, '' ORDER BY a) FROM words").await, "aBc");
    assert_eq!(
        text(&client, "SELECT current_setting('work_mem') || '|' || current_setting('max_connections')")
            .await,
        "9MB|77"
    );
    assert_eq!(
        text(&client, "SELECT string_agg(rolname, ' ') FROM pg_roles WHERE rolcanlogin").await,
        "o'app"
    );
    let (is_intact, printed) = server.sextant(&["check"]);
    assert!(is_intact, "{printed}");
    let mut copy = tool_command(program());
    copy.args(["branch", "create", "bare", "--schema-only", "--keep-passwords", "--data"])
        .arg(server.path("data"));
    let (status, printed) = output(copy.env("PGPASSWORD", PASSWORD.1));
    assert!(status.success(), "{printed}");
    let branch = server.by_tcp("o'app", PASSWORD.1, "o'app--bare").await.expect("logged in");
    assert_eq!(text(&branch, "SELECT count(*) FROM words").await, "0");
    process.stop_with(libc::SIGINT);
}

#[tokio::test]
async fn only_the_owner_of_the_socket_needs_no_password_and_commits_survive_a_kill() {
    let server = Server::new();
    let process = server.start(&[PASSWORD], &[]);
    assert_eq!(server.by_tcp("postgres", "wrong", "postgres").await.err().as_deref(), Some("28P01"));
    let owner = server.by_socket("postgres").await.expect("trusted");
    assert_eq!(text(&owner, "SELECT inet_client_addr() IS NULL").await, "t");

    // The engine runs as the owner too, but connects for its SQL users.
    let (dir, port) = (server.text_of(""), server.public.base);
    let foreign = format!(
        "CREATE TABLE kept AS SELECT 7 AS a; CREATE EXTENSION postgres_fdw;
         CREATE SERVER own FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '{dir}', port '{port}', dbname 'postgres');
         CREATE USER MAPPING FOR postgres SERVER own; CREATE FOREIGN TABLE far (a int) SERVER own OPTIONS (table_name 'kept')"
    );
    run(&owner, &foreign).await;
    let refusal = format!("{:?}", owner.simple_query("TABLE far").await.expect_err("no password"));
    assert!(refusal.contains("password"), "{refusal}");

    server.write("data/pg_hba.conf", "localowner all all reject\nhost all all all scram-sha-256\n");
    signal(process.pid(), libc::SIGHUP);
    wait_for_log(&server.path("log"), "authentication rules reloaded");
    assert_eq!(server.by_socket("postgres").await.err().as_deref(), Some("28000"));
    let (is_healthy, printed) = server.sextant(&["health"]);
    assert!(!is_healthy && printed.contains("no backups elsewhere"), "{printed}");
    let printed = server.sextant(&["status"]).1;
    assert!(printed.contains("on 1 host and 1 disk") && !printed.contains(" az "), "{printed}");

    server.kill(process);
    let process =
        server.start(&[("POSTGRES_PASSWORD", "ignored"), ("POSTGRES_INITDB_ARGS", "--ignored")], &[]);
    assert_eq!(server.log().matches(READY).count(), 1);
    let client = server.by_tcp("postgres", PASSWORD.1, "postgres").await.expect("logged in");
    assert_eq!(text(&client, "TABLE kept").await, "7");
    assert!(server.sextant(&["history", "keep", "main", "--name", "all"]).0);
    process.stop();

    // The backups in the data folder outlast its other contents.
    std::fs::remove_dir_all(server.path("data/meta-1")).expect("removed");
    std::fs::remove_file(server.path("data/serve.json")).expect("removed");
    server.fails(&[PASSWORD], &["--restore"], (2, "has data but no serve.json"));
    (1..=6)
        .for_each(|n| std::fs::remove_dir_all(server.path(&format!("data/segment-{n}"))).expect("removed"));
    server.fails(&[PASSWORD], &[], (2, "--restore"));
    let process = server.start(&[], &["--restore"]);
    assert_eq!(text(&server.by_socket("postgres").await.expect("trusted"), "TABLE kept").await, "7");
    process.stop();
}

#[tokio::test]
#[ignore = "ci tier"]
async fn a_lost_folder_is_restored_only_on_request_and_from_its_newest_cluster() {
    let server = Server::new();
    let archive = format!("--archive={}", server.text_of("backups"));
    server.fails(&[], &[&archive, "--restore"], (2, "has no backups"));
    let mut process = server.start(&[PASSWORD], &[&archive]);
    run(&server.by_socket("postgres").await.expect("trusted"), "CREATE TABLE rounds (n int)").await;
    for round in 1..=2 {
        run(
            &server.by_socket("postgres").await.expect("trusted"),
            &format!("INSERT INTO rounds VALUES ({round})"),
        )
        .await;
        // A stop archives the newest log only if time allows, and a branch always does.
        let name = format!("b{round}");
        let (is_created, printed) = server.sextant(&["branch", "create", &name]);
        assert!(is_created, "{printed}");
        let branch =
            server.by_tcp("postgres", PASSWORD.1, &format!("postgres--{name}")).await.expect("logged in");
        assert_eq!(text(&branch, "SELECT max(n) FROM rounds").await, round.to_string());
        assert_eq!(
            server.by_tcp("postgres", "wrong", &format!("postgres--{name}")).await.err().as_deref(),
            Some("28P01")
        );
        process.stop();
        std::fs::remove_dir_all(server.path("data")).expect("removed");
        server.fails(&[PASSWORD], &[&archive], (2, "--restore"));
        // The archive's times have whole seconds.
        std::thread::sleep(std::time::Duration::from_secs(1));
        process = server.start(&[], &[&archive, "--restore"]);
        let client = server.by_tcp("postgres", PASSWORD.1, "postgres").await.expect("logged in");
        assert_eq!(text(&client, "SELECT count(*) FROM rounds").await, round.to_string());
    }
    process.stop();
}

#[tokio::test]
#[ignore = "ci tier"]
async fn transfers_survive_a_kill_and_a_full_disk() {
    if !installed("pgbench") {
        return;
    }
    let server = Server::new();
    let Some(disk) = SmallDisk::mount_or_skip(FileSystem::Ext4, &server.path("data"), 1 << 30) else {
        return;
    };
    let pgbench = |words: &[&str]| {
        let mut command = tool_command("pgbench");
        command.env("PGDATABASE", "postgres");
        command
            .args(["-h", &server.text_of(""), "-p", &server.public.base.to_string(), "-U", "postgres"])
            .args(words);
        command
    };
    let mut process = server.start(&[PASSWORD], &[]);
    let (status, printed) = output(&mut pgbench(&["-iq"]));
    assert!(status.success(), "{printed}");
    let transfers = async |client: &Client| -> u64 {
        text(client, "SELECT count(*) FROM pgbench_history").await.parse().expect("a number")
    };
    for fills_disk in [false, true] {
        let client = server.by_socket("postgres").await.expect("trusted");
        let (before, mut command) = (transfers(&client).await, pgbench(&["-n", "-c", "4", "-T", "600"]));
        let load = std::thread::spawn(move || output(&mut command).1);
        while transfers(&client).await < before + 200 {
            assert!(!load.is_finished(), "{}", load.join().expect("no panic"));
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
        if fills_disk {
            run(&client, "CREATE TABLE ballast (a text)").await;
            let grow = "INSERT INTO ballast SELECT gen_random_uuid()::text FROM generate_series(1, 20000)";
            let error = loop {
                disk.fill().expect("filled");
                if let Err(error) = client.simple_query(grow).await {
                    break error;
                }
            };
            assert_eq!(error.code().map(|code| code.code()), Some("53100"), "{error:?}");
        }
        server.kill(process);
        let printed = load.join().expect("no panic");
        let acknowledged =
            printed.lines().find_map(|line| line.strip_prefix("number of transactions actually processed: "));
        let acknowledged: u64 = acknowledged.and_then(|count| count.parse().ok()).expect(&printed);
        process = server.start(&[], &[]);
        let client = server.by_socket("postgres").await.expect("trusted");
        assert!(transfers(&client).await >= before + acknowledged);
        let is_balanced =
            "SELECT (SELECT sum(delta) FROM pgbench_history) = (SELECT sum(abalance) FROM pgbench_accounts)";
        assert_eq!(text(&client, is_balanced).await, "t");
    }
    disk.remove_ballast().expect("removed");
    wait_for_ok("the tables grow again", || {
        let (status, printed) = output(&mut pgbench(&["-iq", "-s", "2"]));
        assert!(!printed.contains("out of memory"), "{printed}");
        status.success().then_some(()).ok_or(printed)
    });
    process.stop();
}

#[tokio::test]
#[ignore = "ci tier"]
async fn the_smallest_server_writes_more_log_than_it_has_memory_for_statements() {
    let server = Server::new();
    let process = server.start(&[PASSWORD], &[]);
    let client = server.by_socket("postgres").await.expect("trusted");
    run(&client, "CREATE TABLE t (id int, filler text)").await;
    // The log passes each size up to 40 MiB, and a statement that needs several MiB runs at each.
    for _ in 0..10 {
        run(&client, "INSERT INTO t SELECT g, repeat(md5(g::text), 30) FROM generate_series(1, 4400) g")
            .await;
        run(&client, "ANALYZE t").await;
    }
    run(&client, "CREATE INDEX ON t (filler)").await;
    process.stop();
}

#[test]
fn wrong_input_is_refused_with_its_remedy() {
    let server = Server::new();
    server.fails(&[], &[], (2, "Set POSTGRES_PASSWORD"));
    server.fails(&[("POSTGRES_PASSWORD_FILE", "/nowhere")], &[], (2, "cannot read /nowhere"));
    server.fails(&[PASSWORD, ("POSTGRES_INITDB_ARGS", "--waldir=/x")], &[], (2, "--waldir is not supported"));
    server.fails(&[PASSWORD], &["--memory", "100MB"], (2, "Raise --memory"));
    server.fails(&[PASSWORD], &["-c", "wrok_mem=1MB"], (2, "wrok_mem"));
    let lock = sextant_node::identity::DataDir::open(&server.path("data"), "serve").expect("free");
    server.fails(&[PASSWORD], &[], (2, "is in use"));
    drop(lock);
    server.write("data/PG_VERSION", "15\n");
    server.fails(&[PASSWORD], &[], (2, "sextant migrate"));
}

#[test]
#[ignore = "ci tier"]
fn as_the_first_process_of_a_container_it_drops_root_reaps_orphans_and_stops_on_sigint() {
    let namespaces = ["--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
    if !installed("pg_isready") || !installed("psql") || !installed("unshare") {
        return;
    }
    if !output(tool_command("unshare").args(namespaces).arg("true")).0.success() {
        return sextant_testkit::skip_unsupported("mount and PID namespaces need root");
    }
    let server = Server::new();
    server.write("secret", "from a file\n");
    std::fs::set_permissions(server.path("secret"), std::fs::Permissions::from_mode(0o600)).expect("changed");
    // The user `nobody` cannot reach the test's folders, so the namespace gets a /run with all that it needs.
    let entry = r#"mount -t tmpfs none /run && mkdir /run/scripts /run/data && touch /run/sextant && mount --bind "$0" /run/sextant &&
        echo '(sleep 0.2 &)' > /run/scripts/orphan.sh && cd / &&
        exec /run/sextant postgres --user nobody --init-scripts /run/scripts --memory 256MB "$@""#;
    let (port, log) =
        (server.public.base.to_string(), std::fs::File::create(server.path("log")).expect("created"));
    let mut command = tool_command("unshare");
    command.args(namespaces).args(["sh", "-c", entry, program(), "-c", "listen_addresses=localhost"]);
    command
        .arg(format!("--base-port={}", server.internal.base))
        .env("POSTGRES_PASSWORD_FILE", server.path("secret"));
    command
        .env("PGDATA", "/run/data")
        .env("PGPORT", &port)
        .env("LC_ALL", "C")
        .stdout(log.try_clone().expect("cloned"))
        .stderr(log);
    // SAFETY: prctl is async-signal-safe. The container must not outlive a failed test.
    unsafe { command.pre_exec(|| Ok(_ = libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL))) };
    let mut container = command.spawn().expect("started");
    wait_until("the server is ready", || {
        assert!(container.try_wait().expect("a status").is_none(), "{}", server.log());
        server.log().lines().any(|line| line == READY)
    });
    let children = |pid: u32| -> Vec<u32> {
        let listed = std::fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).unwrap_or_default();
        listed.split_whitespace().map(|pid| pid.parse().expect("a number")).collect()
    };
    let first = children(container.id())[0];
    let supervisor = wait_for("the orphan is reaped", || <[u32; 1]>::try_from(children(first)).ok())[0];
    let owner = std::os::unix::fs::MetadataExt::uid(
        &std::fs::metadata(format!("/proc/{supervisor}/root/run/data/serve.json")).expect("there"),
    );
    assert_ne!(owner, 0);

    let socket_dir = format!("/proc/{first}/root/run/postgresql");
    let (status, printed) =
        output(tool_command("pg_isready").args(["-h", &socket_dir, "-p", &port, "-t", "60"]));
    assert!(status.success(), "{printed}");
    let url = format!("postgresql://postgres:from%20a%20file@127.0.0.1:{port}/postgres?sslmode=require");
    assert_eq!(output(tool_command("psql").args(["-XAtc", "SELECT 42", &url])).1.trim(), "42");
    signal(first, libc::SIGINT);
    assert!(sextant_testkit::wait(&mut container).success(), "{}", server.log());
}
