//! Tests of the path from a file's text to its layout, the failures that it survives and the steps of a
//! change.

use std::net::IpAddr;
use std::path::Path;
use std::{fs, io};

use super::layout::{self, Departure, Layout};
use super::render::{Cluster, Shared, check_settings};
use super::spec::Spec;
use super::survival::{self, Service};
use crate::roles::Role;

const THREE: &str = r#"archive = "s3://bucket/sextant"
hosts = [
  { name = "db1", address = "10.0.0.1", zone = "a" },
  { name = "db2", address = "10.0.0.2", zone = "b" },
  { name = "db3", address = "10.0.0.3", zone = "c" },
]
"#;

fn look_up(name: &str) -> io::Result<IpAddr> {
    match name {
        "db1" | "db1.example.com" => Ok([10, 0, 0, 1].into()),
        "debian" => Ok([127, 0, 1, 1].into()),
        _ => Err(io::Error::other("no such name")),
    }
}

fn plan(text: &str, before: Option<&Layout>) -> Result<Layout, String> {
    layout::assign(&Spec::parse(text.as_bytes(), &look_up)?.hosts, before, Departure::Planned)
}

/// Returns the steps that lead from the file `from` to the file `to`, without that of the installation.
fn steps(from: &str, to: &str, departure: Departure) -> Result<Vec<String>, String> {
    let (before, spec) = (plan(from, None)?, Spec::parse(to.as_bytes(), &look_up)?);
    let after = layout::assign(&spec.hosts, Some(&before), departure)?;
    Ok(super::Report::new("plan".as_ref(), &spec, (Some(&before), &after), departure, None).steps)
}

/// Replaces each of the hosts with one whose number, and so its address, is higher by 100.
fn replacing(text: &str, numbers: &[u8]) -> String {
    let host = |n: u8| format!("\"db{n}\", address = \"10.0.0.{n}\"");
    numbers.iter().fold(text.to_owned(), |text, n| text.replace(&host(*n), &host(n + 100)))
}

#[track_caller]
fn assert_steps(found: &[String], wanted: &[&str]) {
    assert_eq!(found.len(), wanted.len(), "{found:#?}");
    for (step, part) in found.iter().zip(wanted) {
        assert!(step.contains(part), "{part}: {found:#?}");
    }
}

/// Returns a file with `count` hosts in each zone, of which the first are those of [`THREE`].
fn hosts_per_zone(count: usize) -> String {
    let host = |n: usize| {
        format!("{{ name = \"db{n}\", address = \"10.0.0.{n}\", zone = \"{}\" }},\n", ["c", "a", "b"][n % 3])
    };
    format!("archive = \"/srv/archive\"\nhosts = [\n{}]\n", (1..=3 * count).map(host).collect::<String>())
}

fn summary(layout: &Layout) -> Vec<String> {
    let host = |host: &layout::Host| {
        let roles = Vec::from_iter(host.roles.iter().map(|role| role.name())).join(" ");
        format!("{} az{} m{} d{} {roles}", host.name, host.az, host.member.unwrap_or(0), host.drives.len())
    };
    layout.hosts.iter().map(host).collect()
}

#[test]
fn a_file_means_the_same_however_it_is_saved() {
    let clean = Spec::parse(THREE.as_bytes(), &look_up).expect("valid");
    let windows = format!("\u{feff}{}", THREE.replace('\n', "\r\n"));
    let saved = [
        windows.clone().into_bytes(),
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        windows.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        THREE.replace('\n', "\r").into_bytes(),
        THREE.replace("db1", " DB1").replace("\"a\"", "'A '").replace("0.2\"", "0.2 \"").into_bytes(),
        THREE.replace("10.0.0.3", "[::ffff:10.0.0.3]").trim_end().into(),
    ];
    for bytes in saved {
        assert_eq!(Spec::parse(&bytes, &look_up).as_ref(), Ok(&clean), "{}", String::from_utf8_lossy(&bytes));
    }
    let refusal = Spec::parse(b"\n# M\xfcnchen", &look_up).expect_err("Latin-1");
    assert!(refusal.contains("line 2 is not valid UTF-8"), "{refusal}");
}

#[test]
fn a_mistake_is_named() {
    let zone = "zone = \"c\"";
    let with = |more: &str| format!("{zone}, {more}");
    let mistakes = [
        ("address = \"10.0.0.2\"", "adress = \"10.0.0.2\"".to_owned(), "unknown field `adress`"),
        ("archive =", "archiv =".to_owned(), "unknown field `archiv`"),
        ("archive =", "# archive =".to_owned(), "`archive` is missing"),
        ("s3://", "s3://key:secret@".to_owned(), "must not contain credentials"),
        ("s3://bucket", "backups".to_owned(), "not the absolute path"),
        ("\"db2\"", "\u{201c}db2\u{201d}".to_owned(), "typographic quotation mark"),
        ("db2", "DB1".to_owned(), "lines 3 and 4: both are named db1"),
        ("db2", "../db2".to_owned(), "not a valid name"),
        ("10.0.0.2", "db1.example.com.".to_owned(), "both have the address 10.0.0.1"),
        ("10.0.0.2", "10.0.0.2:5432".to_owned(), "has a port"),
        ("10.0.0.2", "10.0.0.2/24".to_owned(), "is a network"),
        ("10.0.0.2", "10.0.2".to_owned(), "not a valid IPv4 address"),
        ("10.0.0.2", "10.0.0.02".to_owned(), "not a valid IPv4 address"),
        ("10.0.0.2", "0.0.0.0".to_owned(), "0.0.0.0 is not an address"),
        ("10.0.0.2", "fd00::2".to_owned(), "IPv4 for all hosts"),
        ("10.0.0.2", "debian".to_owned(), "loopback"),
        ("10.0.0.2", "db9".to_owned(), "db9 cannot be looked up"),
        (zone, "zone = \"b\"".to_owned(), "has 2: a (db1), b (db2, db3)"),
        (zone, with(zone), "duplicate key"),
        (zone, with("roles = [\"sql\"]"), "unknown variant `sql`"),
        (zone, with("roles = [\"meta\"]"), "zone c has no host with the role \"segment\""),
        (zone, with("drives = [\"/mnt/a\"]"), "second folder"),
        (zone, with("drives = [\"/mnt/a\", \"/mnt/a/\"]"), "a folder of its own"),
        (zone, with("drives = [\"/mnt/a\", \"/mnt/%h\"]"), "contains '%'"),
        (zone, with("archive = \"/srv/a\""), "Move it to the top"),
        ("]\n", "]\n[engine]\ncache_byte = 1\n".to_owned(), "unknown field `cache_byte`"),
        ("]\n", "]\n[engine]\ncache_bytes = \"1 GB\"\n".to_owned(), "line 8"),
        ("]\n", "]\n[segment]\naz = 1\n".to_owned(), "`az` in [segment]"),
        ("]\n", "]\nweb_port = 0\n".to_owned(), "1 to 65535"),
        ("]\n", "]\nweb_port = 6434\n".to_owned(), "the role \"router\" uses port 6434"),
        ("]\n", "]\nweb_port = 5478\n".to_owned(), "the role \"segment\" uses port 5478"),
        ("]\n", "]\n[router]\nlisten_web = '10.0.0.1:443'\n".to_owned(), "Set `web_port`"),
        ("]\n", "]\n[router]\nweb_origins = ['*']\n".to_owned(), "needs `web_port`"),
    ];
    for (right, wrong, cause) in mistakes {
        let refusal = plan(&THREE.replace(right, &wrong), None).expect_err(&wrong);
        assert!(refusal.contains(cause) && !refusal.contains("secret"), "{wrong}: {refusal}");
    }
}

#[test]
fn settings_with_which_a_process_would_not_start_are_refused() {
    let all_roles = "\"c\", roles = [\"meta\", \"segment\", \"engine\", \"router\", \"controller\"]";
    let check = |settings: &str| {
        let spec = Spec::parse((THREE.replace("\"c\"", all_roles) + settings).as_bytes(), &look_up)?;
        check_settings(&spec, &layout::assign(&spec.hosts, None, Departure::Planned)?)
    };
    // The folders and the memory are those of other hosts.
    assert_eq!(check("[engine]\ntemp_dir = '/mnt/absent'\ncache_bytes_min = 1099511627776"), Ok(()));
    for (settings, cause) in [
        ("[engine]\ncache_bytes = 16", "`cache_bytes` is 16"),
        ("[engine]\nconnections_max = 0", "must be above 0"),
        ("[engine]\narchive_key_file = '/a'\narchive_key_command = 'b'", "two keys"),
        ("[endpoint]\ncache_bytes = 8388608", "`cache_bytes_min` must be"),
        ("[segment]\nmemory_bytes = 4194304", "with 2 drives"),
        ("[meta]\nlease_ms = 1", "`lease_ms` is 1"),
        ("[router]\npool_wait_ms = 1", "pool_size must be set"),
        ("web_port = 443\n[router]\nweb_origins = ['app.example.com']", "is not an origin"),
        ("[controller]\nrunner = 'processes'", "engine_config is not set"),
    ] {
        let refusal = check(settings).expect_err(settings);
        assert!(refusal.contains(cause), "{settings}: {refusal}");
    }
}

#[test]
fn roles_are_spread_over_a_zone() {
    let first_zone = |count| summary(&plan(&hosts_per_zone(count), None).expect("valid"))[..count].to_vec();
    assert_eq!(first_zone(1), ["db1 az0 m1 d2 meta segment engine router"]);
    assert_eq!(first_zone(2), ["db1 az0 m1 d1 meta segment router", "db4 az0 m0 d1 segment engine"]);
    assert_eq!(
        first_zone(3),
        ["db1 az0 m1 d1 meta segment", "db4 az0 m0 d1 segment engine", "db7 az0 m0 d1 segment router"]
    );
}

#[test]
fn survival_follows_from_the_placement() {
    use Service::{Continues, NoEngine, NoMetadataMajority, NoReadQuorum, NoWriteQuorum};
    let effects = |text: &str| {
        let all = survival::compute(&plan(text, None).expect("valid"));
        Vec::from_iter(all.iter().map(|one| (one.copies, one.keeps_commits, one.service)))
    };
    let (node, zone) = ((5, true, Continues), (4, true, Continues));
    let (read_only, lost) = ((3, true, NoWriteQuorum), (2, false, NoReadQuorum));
    assert_eq!(effects(THREE), [node, zone, zone, lost, read_only, lost, lost]);
    let two_members = (4, true, NoMetadataMajority);
    assert_eq!(effects(&hosts_per_zone(3)), [node, node, zone, two_members, read_only, read_only, lost]);

    let storage = |zone: &str| format!("{zone}, roles = [\"meta\", \"storage\"]");
    let one_engine = THREE.replace("\"b\"", &storage("\"b\"")).replace("\"c\"", &storage("\"c\""));
    let one_host = survival::compute(&plan(&one_engine, None).expect("valid")).remove(1);
    assert_eq!((one_host.service, one_host.example), (NoEngine, vec!["db1".to_owned()]));

    let lacking =
        |count| survival::zones_without_spare(&plan(&hosts_per_zone(count), None).expect("valid")).len();
    assert_eq!([1, 2, 3].map(lacking), [3, 3, 0]);
}

#[test]
fn hosts_keep_their_identities() {
    let three = plan(THREE, None).expect("valid");
    let nine = plan(&hosts_per_zone(3), Some(&three)).expect("valid");
    assert!(three.hosts.iter().all(|host| nine.host(&host.name) == Some(host)));
    assert_eq!(summary(&nine)[1], "db4 az0 m0 d1 segment");
    assert_steps(&steps(THREE, &hosts_per_zone(3), Departure::Planned).expect("valid"), &[]);

    let renamed = plan(&THREE.replace("\"a\"", "\"z\""), Some(&three)).expect("valid");
    assert_eq!(summary(&renamed), summary(&three));
    let moved = hosts_per_zone(3).replace("4\", zone = \"a\"", "4\", zone = \"b\"");
    assert!(plan(&moved, Some(&nine)).expect_err("moved").contains("cannot change its zone"));
}

#[test]
fn a_member_id_is_never_used_again() {
    let first = plan(THREE, None).expect("valid");
    let second = plan(&THREE.replace("db3", "db4"), Some(&first)).expect("valid");
    assert_eq!(summary(&second)[2], "db4 az2 m4 d2 meta segment engine router");
    assert_eq!(
        steps(THREE, &THREE.replace("db3", "db4"), Departure::Planned).expect("valid")[0],
        "On any host, run `sextant meta replace 3 4=10.0.0.3:5451 --meta \
         10.0.0.1:5451,10.0.0.2:5451,10.0.0.3:5451 --tls-dir /etc/sextant/tls`"
    );
    assert_eq!(plan(THREE, Some(&second)).expect("valid").hosts[2].member, Some(5));
    let refusal = plan(&THREE.replace("db3", "db4").replace("db2", "db5"), Some(&first)).expect_err("two");
    assert!(refusal.contains("[db2, db3]") && refusal.contains("--lost"), "{refusal}");
}

#[test]
fn a_lost_host_is_replaced_without_its_help() {
    let wanted = [
        "On db103, run `systemctl enable --now sextant-meta sextant-segment`",
        "sextant meta replace 3 4=10.0.0.103:5451",
        "On db103, run `systemctl enable --now sextant-engine sextant-router`",
        "six copies of every group. Then run `sextant node remove` for each storage node of db3",
    ];
    assert_steps(&steps(THREE, &replacing(THREE, &[3]), Departure::Lost).expect("valid"), &wanted);
    let storage_only = replacing(THREE, &[3]).replace("\"c\"", "\"c\", roles = ['meta', 'segment']");
    let wanted = ["On db103,", "meta replace", "sextant process forget --gone", "six copies"];
    assert_steps(&steps(THREE, &storage_only, Departure::Lost).expect("valid"), &wanted);
    let refusal = steps(THREE, THREE, Departure::Lost).expect_err("no host has left");
    assert!(refusal.contains("there are none"), "{refusal}");
}

#[test]
fn two_lost_hosts_of_three_lead_to_a_rebuild_and_a_salvage() {
    let wanted = [
        "On db2, run `systemctl stop sextant-engine sextant-router`",
        "On db2, run `systemctl stop sextant-meta`",
        "On db2, as the user sextant, run `sextant meta rebuild --config /etc/sextant/meta.toml --archive \
         s3://bucket/sextant --without-silent-nodes --yes`",
        "On db2, run `systemctl enable --now sextant-meta`",
        "On db101, db103, run `systemctl enable --now sextant-meta sextant-segment`",
        "sextant salvage main --to main",
        "On db101, db2, db103, run `systemctl enable --now sextant-engine sextant-router`",
        "for each storage node of db1, db3",
    ];
    assert_steps(&steps(THREE, &replacing(THREE, &[1, 3]), Departure::Lost).expect("valid"), &wanted);
}

#[test]
fn three_lost_hosts_of_three_lead_to_a_restore() {
    let wanted = [
        "On db101, db102, db103, run `systemctl enable --now sextant-meta sextant-segment`",
        "sextant restore main --to main --no-endpoint --archive s3://bucket/sextant --meta 10.0.0.101:5451,",
        "On db101, db102, db103, run `systemctl enable --now sextant-engine sextant-router`",
    ];
    assert_steps(&steps(THREE, &replacing(THREE, &[1, 2, 3]), Departure::Lost).expect("valid"), &wanted);
}

#[test]
fn surviving_processes_get_the_address_of_a_rebuild_on_a_new_host() {
    let nine = hosts_per_zone(3);
    let wanted = [
        "On db4, db5, db6, run `systemctl stop sextant-engine`",
        "On db7, db8, db9, run `systemctl stop sextant-router`",
        "On db4, db7, db5, db8, db6, db9, run `systemctl restart sextant-segment`",
        "On db101, as the user sextant, run `sextant meta rebuild",
        "On db101, run `systemctl enable --now sextant-meta`",
        "On db102, db103, run `systemctl enable --now sextant-meta sextant-segment`",
        "On db101, run `systemctl enable --now sextant-segment`",
        "On db4, db5, db6, run `systemctl enable --now sextant-engine`",
        "On db7, db8, db9, run `systemctl enable --now sextant-router`",
        "six copies",
    ];
    assert_steps(&steps(&nine, &replacing(&nine, &[1, 2, 3]), Departure::Lost).expect("valid"), &wanted);
}

#[test]
fn only_one_surviving_member_keeps_its_folder() {
    let all = hosts_per_zone(2).replace(" },", ", roles = ['meta', 'segment', 'engine', 'router'] },");
    let found = steps(&all, &replacing(&all, &[1, 2, 3]), Departure::Lost).expect("valid");
    let with = |part: &str| Vec::from_iter(found.iter().filter(|step| step.contains(part)).cloned());
    assert_steps(&with("meta rebuild"), &["On db4,"]);
    assert_steps(&with("`mv -T /var/lib/sextant/meta "), &["On db5,", "On db6,"]);
}

#[test]
fn a_unit_requires_the_mounts_without_which_its_process_cannot_work() {
    let text = hosts_per_zone(2)
        .replace(
            "\"10.0.0.1\",",
            "\"10.0.0.1\", drives = ['/mnt/a'], roles = ['meta', 'segment', 'controller'],",
        )
        .replace("\"10.0.0.4\",", "\"10.0.0.4\", drives = ['/mnt/a', '/mnt/b'],")
        + "[engine]\ntemp_dir = '/mnt/tmp'\nlocal_cache_dir = '/mnt/cache'\n[endpoint]\ntemp_dir = '/mnt/e'\n";
    let spec = Spec::parse(text.as_bytes(), &look_up).expect("valid");
    let layout = plan(&text, None).expect("valid");
    let required = |host: usize, unit: &str| {
        let files =
            Cluster { spec: &spec, layout: &layout, shared: &Shared::default() }.files(&layout.hosts[host]);
        let section =
            files[&format!("systemd/sextant-{unit}.service")].lines().take_while(|line| *line != "[Service]");
        Vec::from_iter(section.filter_map(|line| line.strip_prefix("RequiresMountsFor="))).join(" ")
    };
    assert_eq!(required(0, "segment"), "/mnt/a");
    assert_eq!(required(0, "endpoint@"), "/mnt/e");
    assert_eq!(required(0, "controller"), "");
    assert_eq!(required(1, "segment"), "");
    assert_eq!(required(1, "engine"), "/mnt/tmp /mnt/cache");
}

#[test]
fn drives_and_settings_reach_the_files() {
    let text = THREE
        .replace("s3://bucket", "/srv")
        .replace("zone = \"a\"", "zone = \"a\", drives = [\"/mnt/a/\", \"/var/lib/sextant/b\"]")
        + "[engine]\ntemp_dir = \"/mnt/tmp\"\nprocessors_max = 1.5\n";
    let spec = Spec::parse(text.as_bytes(), &look_up).expect("valid");
    let layout = layout::assign(&spec.hosts, None, Departure::Planned).expect("valid");
    let files = Cluster { spec: &spec, layout: &layout, shared: &Shared::default() }.files(&layout.hosts[0]);
    for (file, line) in [
        ("systemd/sextant-segment.service", "StateDirectory=sextant/b"),
        ("systemd/sextant-segment.service", "ReadWritePaths=-/mnt/a"),
        ("systemd/sextant-segment.service", "ReadWritePaths=-/srv/sextant"),
        ("systemd/sextant-engine.service", "ReadWritePaths=-/mnt/tmp"),
        ("etc/segment.toml", "drive = [\"/var/lib/sextant/b\"]"),
        ("etc/engine.toml", "temp_dir = \"/mnt/tmp\""),
        ("etc/engine.toml", "processors_max = 1.5"),
    ] {
        assert!(files[file].lines().any(|found| found == line), "{line}: {}", files[file]);
    }
    assert!(!files.contains_key("etc/archive.env") && !layout.hosts[0].runs(Role::Controller));
}

#[test]
fn another_archive_must_get_the_contents_of_the_last() {
    let spec = Spec::parse(THREE.as_bytes(), &look_up).expect("valid");
    let layout = plan(THREE, None).expect("valid");
    for (last, is_copied) in [(spec.archive.as_str(), false), ("/srv/archive", true)] {
        let before = Layout { archive: Some(last.to_owned()), ..layout.clone() };
        let report =
            super::Report::new("plan".as_ref(), &spec, (Some(&before), &layout), Departure::Planned, None);
        assert_eq!(report.to_string().contains("copy all of the archive"), is_copied);
    }
}

/// Runs the command for the file `text`, with `dir` as the plan's folder.
fn plan_into(dir: &Path, text: &str) -> Result<super::Report, String> {
    let file = dir.join("cluster.toml");
    fs::write(&file, text).expect("written");
    let output = crate::target::Output::Text;
    let plan = super::Plan { file, dir: dir.to_owned(), lost: false, adopt: None, dry_run: false, output };
    super::make(&plan).map_err(|error| error.to_string())
}

#[test]
fn the_web_port_is_off_until_it_is_set() {
    let dir = tempfile::tempdir().expect("a folder");
    let read = |name: &str| fs::read_to_string(dir.path().join("hosts/db2").join(name)).expect(name);
    let report = plan_into(dir.path(), THREE).expect("planned");
    assert!(!report.to_string().contains("/sql") && !read("etc/router.toml").contains("listen_web"));
    for (port, is_privileged) in [(443, true), (8443, false)] {
        let text = format!("{THREE}web_port = {port}\n[router]\nweb_origins = ['https://app.example.com']\n");
        let report = plan_into(dir.path(), &text).expect("planned");
        let restart = "`systemctl restart sextant-router`";
        assert_steps(&report.steps, &["Copy", restart, restart, restart]);
        assert!(report.to_string().contains(&format!("https://10.0.0.2:{port}/sql")), "{report}");
        assert!(read("etc/router.toml").contains(&format!("listen_web = \"10.0.0.2:{port}\"")));
        assert_eq!(read("etc/peers.toml").matches(&format!(":{port}\"")).count(), 1);
        assert_eq!(read("systemd/sextant-router.service").contains("CAP_NET_BIND_SERVICE"), is_privileged);
        assert!(!read("systemd/sextant-engine.service").contains("CAP_NET_BIND_SERVICE"));
    }
}

#[test]
fn the_files_of_the_rules_reach_the_engines() {
    let dir = tempfile::tempdir().expect("a folder");
    let write = |name: &str, text: &str| fs::write(dir.path().join(name), text).expect("written");
    let read =
        |host: &str, name: &str| fs::read_to_string(dir.path().join(format!("hosts/{host}/etc/{name}"))).ok();
    let text = THREE.replace("\"c\"", "\"c\", roles = ['meta', 'segment']");
    let rules = |keys: &str| {
        format!(
            "hostssl all +apps all jwt issuer=https://id.example.com audience=db jwks_file={keys} map=sso\n\
             hostssl all all all ldap ldapserver=dir.example.com ldapprefix=\"uid=\" ldaptls=1 ldapcafile=/etc/ssl/dir.pem\n"
        )
    };
    let assert_refused = |cause: &str| {
        let refusal = plan_into(dir.path(), &text).expect_err(cause);
        assert!(refusal.contains("line 1") && refusal.contains(cause), "{refusal}");
    };
    plan_into(dir.path(), &text).expect("planned");
    assert_eq!(read("db1", "pg_ident.conf"), None);

    write("pg_hba.conf", &rules("keys.json"));
    assert_refused("keys.json does not exist");
    write("keys.json", "<html>Not found</html>");
    assert_refused("cannot use");
    let [first, second] = ["first", "second"].map(|id| sextant_testkit::tokens::Issuer::new(id).key_set());
    write("keys.json", &first);
    assert_refused("pg_ident.conf does not exist");
    write("pg_ident.conf", "soo alice app\n");
    assert_refused("has no map");
    write("pg_ident.conf", "sso alice app\n");
    plan_into(dir.path(), &text).expect("planned");
    assert_eq!(read("db1", "pg_ident.conf").as_deref(), Some("sso alice app\n"));
    assert_eq!((read("db2", "keys.json").as_deref(), read("db3", "keys.json")), (Some(&*first), None));

    // An engine must read new keys also if another service of its host restarts.
    write("keys.json", &second);
    let report = plan_into(dir.path(), &format!("{text}web_port = 8443\n")).expect("planned");
    let (restart, reload) = ("restart sextant-router`", "reload sextant-engine`");
    assert_steps(&report.steps, &["Copy", restart, restart, reload, reload]);

    for name in ["superuser-password", "plan.json", "engine.toml", "certs/ca.crt", "../keys.json"] {
        write("pg_hba.conf", &rules(name));
        assert_refused("cannot distribute");
    }
}
