//! Smoke tests that run every cluster benchmark with little data. They check that results are printed and the benchmark's own
//! assertions pass, not the figures. Skipped if the compared systems are not installed. Together they take minutes, so only
//! the long tier runs them, apart from one test of an interruption.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;

use sextant_testkit::{by_tier, skip, skip_unsupported, wait, wait_until};
use tempfile::TempDir;

/// Runs a benchmark and returns its output, or `None` if a system that it compares with is not installed.
fn run(arguments: &[&str]) -> Option<String> {
    // Each benchmark uses all processors.
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = TURN.lock();
    let output =
        Command::new(sextant_testkit::program()).arg("bench").args(arguments).stdin(Stdio::null()).output();
    let output = output.expect("the program starts");
    let (printed, output_text) =
        (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    if is_skipped(&output_text) {
        return None;
    }
    assert!(output.status.success(), "{arguments:?}: {}\n{printed}\n{output_text}", output.status);
    Some(printed.into_owned())
}

/// Whether the benchmark said that this machine cannot run it.
fn is_skipped(errors: &str) -> bool {
    let line_with = |text: &str| errors.lines().find(|line| line.contains(text));
    line_with("is not installed").inspect(|reason| skip(reason)).is_some()
        || line_with("--zone-delay requires root").inspect(|reason| skip_unsupported(reason)).is_some()
}

/// Parses VALUE from the output line `result NAME VALUE UNIT`.
fn figure(printed: &str, name: &str) -> f64 {
    let line =
        printed.lines().find_map(|line| line.strip_prefix("result ")?.strip_prefix(name)?.strip_prefix(' '));
    let value = line.and_then(|rest| rest.split(' ').next()?.parse().ok());
    value.unwrap_or_else(|| panic!("no figure {name} in:\n{printed}"))
}

#[test]
#[ignore = "long tier"]
fn tpcc_runs_on_all_sides_and_leaves_them_consistent() {
    let folder = TempDir::new().expect("temporary folder");
    let file = |name: &str| folder.path().join(name).display().to_string();
    let (json, html) = (file("run.json"), file("run.html"));
    let mut arguments: Vec<&str> = vec!["tpcc", "--json", &json, "--html", &html, "--clients", "3"];
    arguments.extend(["--items", "500", "--customers", "30", "--rounds", "1", "--round-seconds", "2"]);
    let Some(printed) = run(&arguments) else { return };
    assert_eq!(printed.matches("conditions 3.3.2.1 to 3.3.2.4 hold in 10 districts").count(), 3, "{printed}");
    assert!(figure(&printed, "tpcc_vs_pg_quorum") > 0.0 && figure(&printed, "tpcc_new_orders_per_min") > 0.0);
    let read = |file: &str| std::fs::read_to_string(file).expect("written");
    assert!(serde_json::from_str::<serde_json::Value>(&read(&json)).is_ok());
    assert!(read(&html).contains("reduced: 500 items, 30 customers a district"));
}

#[test]
#[ignore = "long tier"]
fn tpcc_as_stored_procedures_leaves_all_sides_consistent() {
    let mut arguments = vec!["tpcc", "--procedures", "--warehouses", "2", "--clients", "3"];
    arguments.extend(["--items", "500", "--customers", "30", "--rounds", "1", "--round-seconds", "2"]);
    let Some(printed) = run(&arguments) else { return };
    assert!(printed.contains("as stored procedures"), "{printed}");
    assert_eq!(printed.matches("conditions 3.3.2.1 to 3.3.2.4 hold in 20 districts").count(), 3, "{printed}");
    assert!(figure(&printed, "tpcc_new_orders_per_min") > 0.0, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn restart_loses_nothing_and_times_every_crash() {
    let arguments = ["restart", "--quick", "--mib", "1,3", "--clients", "3"];
    let Some(printed) = run(&arguments) else { return };
    for mib in [1, 3] {
        for name in ["from_kill_ms", "pg_ms"] {
            assert!(figure(&printed, &format!("restart_{mib}_mib_{name}")) > 0.0, "{printed}");
        }
        assert!(figure(&printed, &format!("node_killed_{mib}_mib_back_ms")) > 0.0, "{printed}");
    }
    assert!(figure(&printed, "restart_ms") > 0.0, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn scans_give_postgresqls_answers_whether_the_cache_holds_their_table_or_not() {
    let Some(printed) = run(&["scan", "--rows", "200000", "--rounds", "1"]) else { return };
    for name in ["scan_vs_pg_alone", "scan_uncached_vs_pg_alone", "scan_uncached_vs_pg_device"] {
        assert!(figure(&printed, name) > 0.0, "{printed}");
    }
}

#[test]
#[ignore = "long tier"]
fn analytical_queries_give_postgresqls_answers() {
    let Some(printed) = run(&["analytics", "--rows", "150000", "--rounds", "1"]) else { return };
    assert!(figure(&printed, "analytics_worst_vs_pg_alone") > 0.0, "{printed}");
    if printed.contains("DuckDB is skipped") {
        return skip_unsupported("DuckDB is not installed, and Debian has no package for it");
    }
    assert!(figure(&printed, "analytics_vs_duckdb") > 0.0, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn routines_give_postgresqls_answers() {
    let Some(printed) = run(&["routines", "--rows", "1000", "--rounds", "1"]) else { return };
    assert!(figure(&printed, "routines_count") >= 20.0, "{printed}");
    assert!(figure(&printed, "routines_lowest_speed_vs_pg") > 0.0, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn every_kind_of_request_runs_on_both_servers() {
    let Some(printed) = run(&["requests", "--quick"]) else { return };
    for name in ["lowest_read", "lowest_write", "geometric_mean", "postgrest_policy_read_unnamed"] {
        assert!(figure(&printed, &format!("requests_{name}_vs_pg")) > 0.0, "{name}");
    }
}

#[test]
#[ignore = "long tier"]
fn the_sweep_finds_and_times_every_kind_of_line() {
    let Some(printed) = run(&["sweep", "--rows", "1000", "--rounds", "1"]) else { return };
    let lines = ["function:upper(text)", "operator:+(int4,int4)", "aggregate:sum(int4)", "window:rank()"];
    for line in
        lines.into_iter().chain(["set:unnest(_int4)", "cast:int8(int4)", "plan:union", "dml:update_all"])
    {
        assert!(figure(&printed, &format!("sweep_{line}_speed_vs_pg")) > 0.0, "{line}");
    }
    assert!(figure(&printed, "sweep_count") >= 1000.0, "{printed}");
    // Only a discovered call may be invalid.
    for file in ["plan", "dml"] {
        assert!(!printed.contains(&format!("fails on PostgreSQL: {file}:")), "{printed}");
    }
}

#[test]
#[ignore = "long tier"]
fn contention_loses_no_update_and_reports_both_systems() {
    let Some(printed) = run(&["contention", "--quick"]) else { return };
    for name in ["hot_row", "insert", "reference", "lookup", "pg_quorum_hot_row"] {
        assert!(figure(&printed, &format!("contention_{name}_many_vs_few")) > 0.0, "{printed}");
    }
}

#[test]
#[ignore = "long tier"]
fn aged_tables_have_postgresqls_rows_in_less_space() {
    let Some(printed) = run(&["aging", "--quick"]) else { return };
    assert!(figure(&printed, "aging_pages_vs_pg") <= 1.0, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn six_copies_are_compressed_and_their_space_returns() {
    let Some(printed) = run(&["footprint", "--quick", "--rows", "50000"]) else { return };
    assert!(figure(&printed, "footprint_documents_vs_pg") <= 2.0, "{printed}");
    let mib = |of: &str| figure(&printed, &format!("footprint_documents_{of}_mib"));
    assert!(mib("folders") > mib("page_stores"), "{printed}");
    assert!(figure(&printed, "footprint_documents_returned") >= 0.8, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn scale_measures_both_sizes() {
    let Some(printed) = run(&["scale", "--mib", "16,160", "--rounds", "1"]) else { return };
    assert!(figure(&printed, "scale_copied_after_absence_growth") > 0.0, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn a_volume_keeps_its_checksum_through_repair_branch_and_restore() {
    let Some(printed) = run(&["large", "--mib", "64"]) else { return };
    assert!(figure(&printed, "large_database_mib") >= 64.0, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn loads_leave_all_their_rows_on_every_side() {
    let Some(printed) = run(&["load", "--rows", "20000", "--rounds", "1"]) else { return };
    assert!(figure(&printed, "load_vs_pg_quorum") > 0.0 && figure(&printed, "load_random_vs_pg_alone") > 0.0);
}

#[test]
#[ignore = "long tier"]
fn inserts_go_through_new_groups() {
    let Some(printed) = run(&["groups", "--rounds", "2", "--round-seconds", "8"]) else { return };
    assert!(
        figure(&printed, "groups_added") >= 1.0 && figure(&printed, "groups_p99_ratio") > 0.0,
        "{printed}"
    );
}

#[test]
#[ignore = "long tier"]
fn growth_measures_every_size() {
    let arguments = ["growth", "--mib", "2,8", "--clients", "3", "--rounds", "1", "--round-seconds", "2"];
    let Some(printed) = run(&arguments) else { return };
    assert!(figure(&printed, "growth_ratio") > 0.0 && figure(&printed, "growth_8_mib_vs_2_mib") > 0.0);
}

#[test]
#[ignore = "long tier"]
fn a_dropped_table_gives_its_pages_back_beside_commits() {
    let Some(printed) = run(&["drop", "--mib", "4", "--clients", "3", "--rounds", "1"]) else { return };
    assert!(figure(&printed, "drop_freed_pages") >= f64::from(4 << 20) / 8192.0 * 0.9, "{printed}");
    assert!(figure(&printed, "drop_commit_p99_while_freed_ms") > 0.0, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn the_catalog_is_measured_at_each_size() {
    let Some(printed) = run(&["catalog", "--quick", "--scale", "1"]) else { return };
    for step in
        ["create_table", "temporary_table", "columns", "standard_columns", "indexes", "constraints", "dump"]
    {
        assert!(figure(&printed, &format!("catalog_{step}_100_tables_vs_pg")) > 0.0, "{printed}");
        assert!(figure(&printed, &format!("catalog_{step}_largest_vs_smallest")) > 0.0, "{printed}");
    }
    assert!(figure(&printed, "catalog_open_100_tables_ms") > 0.0, "{printed}");
    assert!(figure(&printed, "catalog_memory_100_tables_mib") > 0.0, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn replicas_show_commits_soon_and_cost_the_writer_little() {
    let arguments =
        ["lag", "--quick", "--scale", "1", "--clients", "3", "--rounds", "1", "--round-seconds", "1"];
    let Some(printed) = run(&arguments) else { return };
    for load in ["idle", "usual", "full"] {
        for side in ["1_replicas", "pg"] {
            assert!(figure(&printed, &format!("lag_{side}_{load}_p99_ms")) > 0.0, "{printed}");
        }
    }
    assert!(figure(&printed, "lag_writer_cpu_with_a_replica") > 0.0, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn logical_replication_is_measured_in_both_directions() {
    let arguments =
        ["replication", "--quick", "--scale", "1", "--clients", "3", "--rounds", "1", "--round-seconds", "1"];
    let Some(printed) = run(&arguments) else { return };
    for name in ["tpcb_with_slot", "tpcb_with_consumer", "apply_vs_pg", "large_transaction_memory"] {
        assert!(figure(&printed, &format!("replication_{name}")) > 0.0, "{printed}");
    }
}

/// The benchmark itself fails if an acknowledged row is lost or two engines write. Network isolation of the writer is tested only
/// on machines that support it.
#[test]
#[ignore = "long tier"]
fn failovers_of_every_kind_are_timed_and_lose_nothing() {
    let Some(printed) = run(&["failover", "--rounds", "1", "--clients", "3"]) else { return };
    for change in ["killed", "paused", "cut", "switchover"] {
        if change == "cut" && printed.contains("network: not measured") {
            skip_unsupported("this machine cannot cut a writer off from the network");
        } else {
            assert!(figure(&printed, &format!("failover_{change}_p99_ms")) > 0.0, "{printed}");
        }
    }
}

#[test]
#[ignore = "long tier"]
fn a_backup_is_measured_beside_none() {
    let arguments = ["backup", "--scale", "1", "--clients", "3", "--rounds", "1", "--round-seconds", "2"];
    let Some(printed) = run(&arguments) else { return };
    assert!(figure(&printed, "backup_engine_cpu_ratio") > 0.0 && figure(&printed, "backup_tps_ratio") > 0.0);
}

#[test]
#[ignore = "long tier"]
fn clones_and_restores_are_timed() {
    let arguments = ["clone", "--scale", "1", "--clients", "3", "--rounds", "1", "--round-seconds", "1"];
    let Some(printed) = run(&arguments) else { return };
    for name in ["clone", "restore"] {
        let answer = figure(&printed, &format!("{name}_answer_ms"));
        assert!(answer > 0.0 && figure(&printed, &format!("{name}_first_row_ms")) > answer, "{printed}");
        assert!(figure(&printed, &format!("{name}_reads_vs_source")) > 0.0, "{printed}");
    }
}

#[test]
#[ignore = "long tier"]
fn two_builds_take_turns() {
    let load = ["--scale", "1", "--clients", "3", "--rounds", "1", "--round-seconds", "1"];
    let Some(printed) = run(&[&["select", "--before", sextant_testkit::program()], &load[..]].concat())
    else {
        return;
    };
    assert!(printed.contains("Sextant before") && !printed.contains("PostgreSQL"), "{printed}");
    assert!(figure(&printed, "select_vs_before_cpu_ratio") > 0.0, "{printed}");
}

#[test]
#[ignore = "long tier"]
fn engines_that_follow_their_load_and_rest_are_measured() {
    let load =
        ["--scale", "1", "--clients", "3", "--rounds", "1", "--round-seconds", "1", "--databases", "3"];
    let Some(printed) = run(&[&["capacity"], &load[..]].concat()) else { return };
    for name in ["capacity_tps_ratio", "capacity_follows_mib", "resume_p99_ms", "paused_mib_each"] {
        assert!(figure(&printed, name) > 0.0, "{name}: {printed}");
    }
}

#[test]
#[ignore = "long tier"]
fn branches_answer_and_leave_no_process() {
    let Some(printed) = run(&["branches", "--quick", "--mib", "4", "--databases", "3"]) else { return };
    assert!(
        figure(&printed, "branches_wake_p99_ms") > 0.0 && figure(&printed, "branches_idle_processes") == 0.0,
        "{printed}"
    );
}

#[test]
#[ignore = "long tier"]
fn pooled_clients_get_their_own_rows() {
    let Some(printed) = run(&["pooling", "--quick", "--rounds", "1", "--round-seconds", "2"]) else { return };
    assert!(figure(&printed, "pooling_vs_pgbouncer") > 0.0, "{printed}");
}

const IN_ZONES: &str = "tpcb --zone-delay 4ms --sizes cached --scale 1 --client-counts 1 --round-seconds 2";

#[test]
#[ignore = "long tier"]
fn commits_of_both_systems_wait_for_another_zone() {
    let Some(printed) = run(&IN_ZONES.split(' ').chain(["--rounds", "1"]).collect::<Vec<_>>()) else {
        return;
    };
    let [round_trip, ours, ratio] = ["round_trip_ms", "tps", "vs_pg_quorum"]
        .map(|name| figure(&printed, &format!("zones_tpcb_cached_1_clients_{name}")));
    assert!(round_trip >= 3.5, "{printed}");
    assert!([ours, ours / ratio].iter().all(|tps| *tps > 0.0 && *tps < 1000.0 / 3.5), "{printed}");
    // Both servers get the default cache of 256 MiB, the default overhead of 192 MiB, and 2 MiB for the session.
    assert!(
        printed.matches("of 450 MiB").count() == 2 || printed.contains("MEMORY IS NOT LIMITED"),
        "{printed}"
    );
}

#[test]
#[ignore = "long tier"]
fn a_soak_reports_each_period_and_loses_no_order() {
    let arguments =
        ["soak", "--period-seconds", "5", "--clients", "3", "--items", "500", "--customers", "30"];
    let Some(printed) = run(&arguments) else { return };
    assert!(printed.contains("period 6: ") && printed.contains("hold in 10 districts"), "{printed}");
    for name in ["acknowledged_orders", "memory_ratio", "disk_ratio", "p99_ratio"] {
        assert!(figure(&printed, &format!("soak_{name}")) > 0.0, "{printed}");
    }
}

#[test]
fn an_interrupted_benchmark_leaves_nothing() {
    for signal in [libc::SIGINT, libc::SIGTERM, libc::SIGHUP].into_iter().take(by_tier(1, 1, 3)) {
        interrupt("soak --quick", "loading", signal);
    }
}

/// PostgreSQL's servers detach from their parent, and this benchmark also has cgroups and namespaces.
#[test]
#[ignore = "long tier"]
fn an_interrupted_benchmark_in_zones_leaves_nothing() {
    interrupt(&format!("{IN_ZONES} --rounds 20"), "round 1/", libc::SIGTERM);
}

/// Sends `signal` to a benchmark once it has printed `progress`, and checks that its processes, files and cgroups are gone. Its
/// namespaces have no names, so they cannot outlive the processes.
fn interrupt(arguments: &str, progress: &str, signal: libc::c_int) {
    let (folder, log) = (TempDir::new().expect("folder"), tempfile::NamedTempFile::new().expect("file"));
    fs::set_permissions(folder.path(), fs::Permissions::from_mode(0o755)).expect("chmod");
    let mut command = Command::new(sextant_testkit::program());
    command.arg("bench").args(arguments.split(' ')).env("TMPDIR", folder.path());
    // SAFETY: signal is async-signal-safe. The call undoes a `nohup` around the tests.
    unsafe {
        command.pre_exec(|| {
            libc::signal(libc::SIGHUP, libc::SIG_DFL);
            Ok(())
        });
    }
    let mut bench = command.stdout(Stdio::null()).stderr(log.reopen().expect("log")).spawn().expect("starts");
    let printed = || fs::read_to_string(log.path()).expect("log");
    wait_until("the benchmark runs", || {
        printed().contains(progress) || bench.try_wait().expect("status").is_some()
    });
    if let Some(status) = bench.try_wait().expect("status") {
        return assert!(is_skipped(&printed()), "{status}: {}", printed());
    }
    let files = || fs::read_dir(folder.path()).expect("folder").count();
    let (traces, files_before) = (traces_below(bench.id()), files());
    // SAFETY: kill accesses no memory, and the child has not been reaped.
    unsafe { libc::kill(bench.id() as libc::pid_t, signal) };
    assert_eq!(wait(&mut bench).signal(), Some(signal), "{}", printed());
    assert!(traces.len() > 10 && files_before > 0, "the benchmark had no cluster: {traces:?}");
    let left: Vec<_> = traces.iter().filter(|path| path.exists()).collect();
    assert!(left.is_empty() && files() == 0, "{left:?} and {} files are left", files());
}

/// Returns the `/proc` folders of all descendants of `parent`, and the folders of the cgroups that a benchmark made for them.
fn traces_below(parent: u32) -> Vec<PathBuf> {
    let mut traces = Vec::new();
    for entry in fs::read_dir("/proc").expect("/proc").flatten() {
        let read = |file: &str| fs::read_to_string(entry.path().join(file)).unwrap_or_default();
        if let Ok(pid) = entry.file_name().to_string_lossy().parse()
            && read("status").contains(&format!("\nPPid:\t{parent}\n"))
        {
            for line in read("cgroup").lines().filter(|line| line.contains("/sextant-bench-")) {
                let (controller, group) =
                    line.split_once(':').and_then(|(_, rest)| rest.split_once(":/")).expect("3 fields");
                traces.push(Path::new("/sys/fs/cgroup").join(controller).join(group));
            }
            traces.push(entry.path());
            traces.extend(traces_below(pid));
        }
    }
    traces
}
