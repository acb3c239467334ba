//! Tests `sextant upgrade` on a development cluster, whose supervisor starts a killed process from the installed program.

use std::process::Stdio;

use sextant_testkit::cluster::Cluster;
use sextant_testkit::{DEADLINE, connect_to_writer, output, program, tool_command, wait_until};

use crate::replicas::{run, text};

/// Interrupts the process `$SEXTANT_HOST` of the cluster in `$1`, unless `$2` matches its name.
const RESTART: &str = r#"case $SEXTANT_HOST in $2) exit 7 ;; esac
kill -INT "$(sed -n "/\"name\": \"$SEXTANT_HOST\"/,/\"pid\"/s/.*\"pid\": \([0-9]*\).*/\1/p" "$1/cluster.json")""#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn an_upgrade_stops_at_the_first_failure_and_resumes() {
    let cluster = Cluster::new();
    let (installed, script) = (cluster.folder().join("sextant"), cluster.folder().join("restart"));
    std::fs::write(&script, RESTART).expect("written");
    // The older build is this one with another version.
    let version = env!("CARGO_PKG_VERSION");
    let older =
        format!("s/{}/{}/g", version.replace('.', r"\."), version.replace(|c: char| c.is_ascii_digit(), "0"));
    let copy = r#"LC_ALL=C sed "$0" "$1" > "$2" && chmod +x "$2""#;
    assert!(output(tool_command("sh").args(["-c", copy, &older, program()]).arg(&installed)).0.success());
    let mut dev = tool_command(&installed);
    dev.args(["--supervisor", &std::process::id().to_string()])
        .args(cluster.command(&["--replicas", "1"]).get_args());
    let mut supervisor = dev.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("started");
    wait_until("the replica follows", || cluster.run(&["status"]).1.contains("standby"));
    let router = cluster.port() + 10;
    run(
        &connect_to_writer(&[router], DEADLINE).await.expect("a writer"),
        "CREATE TABLE kept AS SELECT 7 AS a",
    )
    .await;

    let upgrade = |failing: &str, flags: &[&str]| {
        let restart = format!("sh {} {} {failing}", script.display(), cluster.data().display());
        cluster.run(&[&["upgrade", "--ignore", "disk_low", "--restart-command", &restart], flags].concat())
    };
    let (status, printed) = upgrade("*", &["--dry-run"]);
    assert!(
        status.success() && printed.contains("13 steps") && printed.contains("the writer of volume"),
        "{printed}"
    );

    std::fs::remove_file(&installed).expect("removed");
    std::os::unix::fs::symlink(program(), &installed).expect("linked");
    let (status, printed) = upgrade("segment-1", &[]);
    assert!(!status.success() && printed.contains("the segment on segment-1 was not restarted"), "{printed}");
    let (status, printed) = upgrade("meta-*", &[]);
    assert!(status.success() && printed.contains("finish-upgrade"), "{printed}");
    assert!(upgrade("*", &["--dry-run"]).1.contains("0 steps"));
    assert!(cluster.file().children.iter().all(|child| child.restarts >= 1));
    assert_eq!(
        text(&connect_to_writer(&[router], DEADLINE).await.expect("a writer"), "TABLE kept").await,
        "7"
    );
    sextant_testkit::signal(supervisor.id(), libc::SIGTERM);
    assert!(sextant_testkit::wait(&mut supervisor).success());
}
