//! Plants random markers in a parent, and searches for them in all that is stored of a branch.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use sextant_history::archive::{self, Archive};
use sextant_history::list::{RunList, read_newest};
use sextant_history::page::PastPage;
use sextant_history::run::{EntryKind, Run, RunId};
use sextant_history::survey::{list_volume_groups, list_volumes};
use sextant_history::volume::VolumeHistory;
use sextant_redo::{ClusterId, PageId, PgId, VolumeId};
use sextant_testkit::cluster::Cluster;
use sextant_testkit::{output, tool_command};

use super::{labels, with_parent};
use crate::branches::{connect, done, refused};
use crate::replicas::run;

const KINDS: [&str; 8] = ["plain", "compressed", "json", "indexed", "deleted", "dropped", "common", "view"];
const ROWS: &str = "select concat((select json_agg(p) from people p), (select json_agg(s) from seen s))";

/// The kinds of markers that were found in each place.
type Findings = BTreeMap<&'static str, BTreeSet<&'static str>>;

fn files_under(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("a folder").flatten().map(|entry| entry.path());
    entries.flat_map(|path| if path.is_dir() { files_under(&path) } else { vec![path] }).collect()
}

fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("a time").as_secs()
}

/// Returns the decompressed log records and page images of a volume's archive, each with its page.
async fn archived_entries(archive: &dyn Archive, volume: (ClusterId, VolumeId)) -> Vec<(PageId, Vec<u8>)> {
    let [group] = list_volume_groups(archive, volume).await.expect("groups")[..] else { panic!("one group") };
    let list = read_newest::<RunList>(archive, &group).await.expect("readable").expect("a list").document;
    let mut all = Vec::new();
    for listed in &list.runs {
        let id = RunId { group, from: listed.from, to: listed.to };
        let run = Run::open(archive, &group.object(&listed.object), id, listed.bytes).await.expect("a run");
        for entry in run.read_entries(archive, 0..run.chunk_count()).await.expect("entries") {
            let image = (entry.kind == EntryKind::Image).then(|| entry.image().expect("an image").0.to_vec());
            all.push((entry.page, image.unwrap_or_else(|| entry.bytes.to_vec())));
        }
    }
    all
}

/// Searches a branch, and its past from the Unix time `since_s` on.
async fn search(cluster: &Cluster, name: &str, markers: &[String], since_s: u64) -> Findings {
    let mut findings = Findings::new();
    let mut look = |place, bytes: &[u8]| {
        let text = String::from_utf8_lossy(bytes);
        for (kind, _) in KINDS.iter().zip(markers).filter(|(_, marker)| text.contains(*marker)) {
            findings.entry(place).or_default().insert(*kind);
        }
    };
    let url = done(cluster, &format!("branch url {name}"));
    let psql = |url: &str, query: &str| output(tool_command("psql").args(["-XAt", "-c", query, url])).1;
    let (status, dump) = output(tool_command("pg_dump").arg(&url));
    assert!(status.success() && dump.contains("COPY public.people"), "{dump}");
    look("dump", dump.as_bytes());
    look("statistics", psql(&url, "table pg_stats").as_bytes());
    // A new branch waits until its parent's log is archived.
    done(cluster, &format!("branch create {name}-child --from {name}"));
    for second in since_s..=now_s() {
        let time = psql(
            &url,
            &format!(
                "select to_char(to_timestamp({second}) at time zone 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SSZ')"
            ),
        );
        look("history", psql(&format!("{url}%20-csextant.as_of%3D{}", time.trim()), ROWS).as_bytes());
    }

    let root = cluster.data().join("archive");
    let archive = archive::open(&root.display().to_string()).expect("the archive");
    let id = cluster.json(&["branch", "url", name])["id"].as_u64().expect("an ID");
    let key = list_volumes(&archive)
        .await
        .expect("volumes")
        .into_iter()
        .find(|key| key.1.0 == id)
        .expect("archived");
    let own = root.join(format!("{:032x}/{id:016x}", key.0.0));
    archived_entries(&archive, key).await.iter().for_each(|(_, bytes)| look("log", bytes));
    files_under(&own).iter().for_each(|path| look("archive", &std::fs::read(path).expect("an object")));
    // A clone reads the pages that it has not changed from its parent's archive.
    let history = VolumeHistory::open(&archive, key).await.expect("a history");
    let main = cluster.json(&["branch", "url", "main"])["id"].as_u64().expect("an ID");
    let origin = VolumeHistory::open(&archive, (key.0, VolumeId(main))).await.expect("a history");
    let entries =
        [archived_entries(&archive, key).await, archived_entries(&archive, origin.key()).await].concat();
    for page in entries.into_iter().map(|(page, _)| page).collect::<BTreeSet<_>>() {
        for of in [&history, &origin] {
            if let PastPage::Whole(image) =
                of.reconstruct_page(page, of.archived_lsn(PgId(0))).await.expect("a page")
            {
                look("pages", &image.0[..]);
                break;
            }
        }
    }
    files_under(&cluster.data().join("logs"))
        .iter()
        .for_each(|path| look("process logs", &std::fs::read(path).expect("a log")));
    look("process logs", cluster.supervisor_output().as_bytes());
    findings
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn no_marker_reaches_a_masked_branch_but_all_stay_in_one_that_is_updated() {
    let markers = KINDS.map(|_| std::iter::repeat_with(fastrand::lowercase).take(20).collect::<String>());
    let [plain, compressed, json, indexed, deleted, dropped, common, view] = &markers;
    let planted = format!(
        "create table people (id int primary key, name text, story text, profile jsonb, login text unique, old text, city text);
         insert into people select n, '{plain}', repeat('{compressed} ', 4000), '{{\"mail\": \"{json}\"}}', '{indexed}' || n, '{dropped}', '{common}'
             from generate_series(1, 40) n;
         insert into people (id, name) values (41, '{deleted}'), (42, '{view}');
         create materialized view seen as select name from people where id = 42;
         alter table people drop old;"
    );
    let rules = "people.name MASKED WITH FUNCTION anon.fake_last_name()
        people.story MASKED WITH FUNCTION anon.lorem_ipsum(2)
        people.profile MASKED WITH VALUE '{}'
        people.login MASKED WITH FUNCTION anon.hash(login)
        people.city MASKED WITH FUNCTION city::int";
    let Some((mut cluster, main)) = with_parent(&[], &(planted + &labels(rules))).await else { return };
    if !sextant_testkit::installed("psql") {
        return;
    }
    // This snapshot keeps purge from removing the deleted rows.
    let reader = cluster.connect().await;
    run(&reader, "begin isolation level repeatable read; select count(*) from people").await;
    run(&main, "delete from people where id > 40; analyze people").await;
    let (since_s, updated) = (now_s(), done(&cluster, "branch create updated"));
    let printed = cluster.sextant(&["branch", "create", "masked", "--masked"]).expect_err("the cast fails");
    assert!(
        printed.contains("the rule of public.people.city failed with SQLSTATE 22P02")
            && !printed.contains(common),
        "{printed}"
    );
    refused(&cluster, "branch url masked", "masked");
    run(&main, &labels("people.city MASKED WITH FUNCTION anon.pseudo_city(city)")).await;
    done(&cluster, "branch create masked --masked");
    assert_eq!(search(&cluster, "masked", &markers, since_s).await, Findings::new());

    let session = connect(&updated).await;
    session.batch_execute("update people set city = city::int").await.expect_err("the cast fails");
    let update = "update people set name = anon.fake_last_name(), story = anon.lorem_ipsum(2), profile = '{}', login = anon.hash(login),
        city = anon.pseudo_city(city); refresh materialized view seen";
    run(&session, update).await;
    let found = search(&cluster, "updated", &markers, since_s).await;
    assert_eq!(found.values().flatten().copied().collect::<BTreeSet<_>>(), KINDS.into(), "{found:?}");
    for place in ["pages", "log", "statistics", "history", "process logs"] {
        assert!(found.get(place).is_some_and(|kinds| kinds.contains("common")), "{place}: {found:?}");
    }
    assert!(!found.contains_key("dump"), "{found:?}");
    cluster.stop();
}
