//! Tests data folders written by earlier builds, one per format. Each must open intact, return the same results as before, and
//! accept writes.
//!
//! `kept/format-N.tar.gz` is the folder of `sextant dev` after running `kept/format-N.sql` and a clean stop, without process logs,
//! locks and preallocated log files. It is never regenerated: a build that cannot open it breaks the compatibility guarantee.

use std::fs::File;
use std::io::Read;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::Command;

use flate2::read::GzDecoder;
use sextant_meta::backup::MetadataBackup;
use sextant_redo::{ClusterId, VolumeId};
use sextant_testkit::cluster::{Cluster, LOG_FILE_BYTES};
use sextant_testkit::{Ports, connect_to, output, wait_until};
use sextant_volume::past::{PointError, restore_point_at_time};
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

use crate::audit::trail_with;

/// Queries and their expected rows in `psql -At` form, recorded with the build that wrote format 1.
const FORMAT_1: &[(&str, &str)] = &[
    (
        "select count(*), sum(id), sum(balance), min(born), max(noted), sum(ratio), sum(big),
         count(*) filter (where active) from app.customer",
        "299|44850|56091.50|1970-01-02|2024-01-01 00:00:00.125|5606.25|448500000000000|149",
    ),
    (
        "select feeling, count(*) from app.customer group by feeling order by feeling",
        "sad|99\nfine|100\nhappy|100",
    ),
    ("select count(*), sum(total), count(note), max(ticket) from app.orders", "2990|44850.10|2240|15095"),
    (
        "select id, length(body), pages, seal from app.letter order by id",
        "1|300000|7|red\n2|15000|9|red\n3|0|7|red\n4||7|red",
    ),
    // Views keep the column names that they had at creation.
    (
        "select * from app.debt order by id limit 3",
        "1|customer 1|165.00|0\n2|customer 2|135.10|10\n4|customer 4|135.30|10",
    ),
    ("select count(*), sum(owed), sum(notes) from app.debt", "168|25131.60|1260"),
    (
        "select * from app.mild order by id limit 3",
        "1|customer 1|happy|1|1|1970|cus|t\n5|customer 5|fine|6|5|1970|cus|t\n7|customer 7|happy|9|7|1970|cus|t",
    ),
    ("select count(*), sum(whole), sum(year) from app.mild", "100|18750|197000"),
    // Queries that use indexes: column indexes, an expression index and a partial index.
    ("select count(*), sum(a), max(c) from pairs where b > 50", "50|515|p99"),
    ("select initials, code, share from app.customer where email = 'c7@example.org'", "CU|c7    |7"),
    ("select id from app.orders where lower(note) = 'note 2998'", "2998"),
];

/// Checks for what format 2 added: catalog texts that format 1 could not store.
const FORMAT_2: &[(&str, &str)] = &[
    (
        "select * from app.spellings order by id",
        "1|t|t|29|born|two parts\n2|t|f|29|born|two parts\n3|t|f|29|born|two parts",
    ),
    ("select * from app.checked", "20|it's\n|2024-06-30 22:00:00+00"),
];

/// Checks for what format 3 added: values and definitions that format 2 could not store.
const FORMAT_3: &[(&str, &str)] = &[
    (
        "select words, grid, moods, home, homes, (home).number from app.many order by id",
        "{a,NULL,\"b c\"}|[0:1][1:2]={{1,2},{3,4}}|{happy,sad}|(\"Main St\",5)|{\"(A,1)\",NULL}|5\n|{}||||",
    ),
    (
        "select doc, plain, path, doc -> 'a' ->> 'x' from app.many order by id",
        "{\"a\": {\"x\": \"ü\"}, \"b\": [1, 2.50, null]}|{\"b\" : 1, \"b\" : 2}|$.\"a\"?(@.\"x\" != \"y\")|ü\nnull|||",
    ),
    (
        "select span, clock, far, flags, more, price, key from app.many order by id",
        "1 year 2 days 03:04:05.6|24:00:00|12:00:00+02|10110|101|$12.34|a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11\n||||||",
    ),
    (
        "select net, block, mac, mac8, years, days, big from app.many order by id",
        "10.1.2.3/8|fe80::/10|08:00:2b:01:02:03|08:00:2b:01:02:03:04:05|[1,5)|{[2024-01-01,2024-02-01),[2024-03-01,)}|-Infinity\n||||empty|{}|NaN",
    ),
    ("select id from app.many where doc = 'null' or years @> 7 order by id", "2"),
    ("select id from app.many where words = '{a,NULL,\"b c\"}'", "1"),
    ("select tableoid::regclass, count(*), sum(n) from app.days_old_0 group by 1", "app.days_old_0|2|3"),
    ("select count(*), sum(n) from app.days where day < '2024-01-01'", "11|66"),
    ("select * from app.recent order by day limit 2", "2024-01-01|19|11\n2024-01-02|18|12"),
    (
        "select obj_description('app.many'::regclass, 'pg_class'), col_description('app.many'::regclass, 17)",
        "of every type|where",
    ),
    (
        "select pg_get_partkeydef('app.days'::regclass), pg_get_expr(relpartbound, oid) from pg_class where relname = 'days_old_1'",
        "RANGE (day)|FOR VALUES WITH (modulus 2, remainder 1)",
    ),
];

/// Checks for what format 4 added: functions, triggers, materialized views and other access methods.
const FORMAT_4: &[(&str, &str)] = &[
    ("select * from app.stock order by id", "1||7|{a,b}|7\n2|number 2|8|{b}|7\n3|number 3|||7"),
    ("select app.twice(4), (app.tell()).total", "9|2990"),
    ("select count(*), sum(total) from app.totals", "299|44850.10"),
    ("select relispopulated from pg_class where relname = 'later'", "f"),
    ("select id from app.stock where tags @> '{b}' order by id", "1\n2"),
    ("select id from app.stock where size = 7 order by id", "1\n2\n3"),
    ("insert into app.stock (id, code) values (101, 1) returning note, size", "number 101|7"),
    ("delete from app.stock where id > 100 returning id", "101"),
    (
        "select amname, count(*) from pg_class c join pg_am a on a.oid = relam
         where relname like 'stock\\_by%' group by 1 order by 1",
        "gin|1\nhash|1",
    ),
];

/// Checks for what format 5 added: roles, privileges, policies and GIN index entries.
const FORMAT_5: &[(&str, &str)] = &[
    (
        "select rolname, rolcanlogin, rolconnlimit, rolpassword like 'SCRAM-SHA-256$%' from pg_authid
         where rolname in ('clerk', 'reader') order by 1",
        "clerk|t|5|t\nreader|f|-1|",
    ),
    (
        "select pg_has_role('clerk', 'reader', 'member'), rolconfig from pg_roles where rolname = 'clerk'",
        "t|{work_mem=8MB}",
    ),
    (
        "select relowner::regrole, relacl from pg_class where relname = 'later_on'",
        "clerk|{clerk=arwdDxt/clerk,reader=r/clerk}",
    ),
    (
        "select attacl from pg_attribute where attrelid = 'app.customer'::regclass and attname = 'full_name'",
        "{reader=r*/postgres}",
    ),
    ("select count(*), sum(id) from app.memo where doc @> '{\"even\": true}'", "249|62736"),
    ("select id from app.memo where doc @> '{\"n\": 14}' or doc @> '{\"n\": 15}'", "15"),
    ("select count(*) from app.memo where tags @> '{t3}'", "72"),
    ("set role clerk; select count(*), sum(id) from app.memo; reset role", "50|12750"),
];

/// Statements that must fail because of format 5 features, with their SQLSTATEs.
const REFUSALS_5: &[(&str, &str)] = &[
    ("set role clerk; select email from app.customer", "42501"),
    ("set role clerk; insert into app.memo (id) values (999)", "42501"),
    ("set role clerk; select app.twice(1)", "42501"),
];

/// Statements that must fail because of format 4 features, with their SQLSTATEs.
const REFUSALS_4: &[(&str, &str)] = &[
    ("insert into app.small_stock (id, code) values (60, 60)", "44000"),
    ("call app.refill(1)", "23505"),
    ("insert into app.part_of values ('2024-01-01', 13)", "23503"),
    ("select * from app.later", "55000"),
];

/// Statements that must fail because the stored constraints still apply, with their SQLSTATEs.
const REFUSALS: &[(&str, &str)] = &[
    ("insert into app.customer (full_name, email) values ('x', 'c7@example.org')", "23505"),
    ("insert into app.customer (full_name, balance) values ('x', -5000)", "23514"),
    ("insert into app.customer (full_name, share) values ('x', 101)", "23514"),
    ("insert into app.customer (full_name, feeling) values ('x', 'ok')", "22P02"),
    ("insert into app.orders (id, customer_id, total) values (9001, 9001, 1)", "23503"),
    ("insert into pairs values (1, 1, 'again')", "23505"),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_1_opens_whole() {
    opens_whole("format-1.tar.gz", 9900, &[FORMAT_1]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_2_opens_whole() {
    opens_whole("format-2.tar.gz", 9840, &[FORMAT_1, FORMAT_2]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_3_opens_whole() {
    opens_whole("format-3.tar.gz", 9780, &[FORMAT_1, FORMAT_2, FORMAT_3]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_4_opens_whole() {
    opens_whole("format-4.tar.gz", 9720, &[FORMAT_1, FORMAT_2, FORMAT_3, FORMAT_4]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_5_opens_whole() {
    opens_whole("format-5.tar.gz", 9660, &[FORMAT_1, FORMAT_2, FORMAT_3, FORMAT_4, FORMAT_5]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_6_has_its_audit_trail() {
    let mut cluster = unpacked("format-6.tar.gz", 9600);
    cluster.start(&[]);
    let rows: &[(&str, &str)] = &[("select count(*), sum(id) from noted", "100|5050")];
    check(&cluster.connect().await, rows).await;
    let is = |what: &'static str| move |record: &serde_json::Value| record["what"] == what;
    let kept = trail_with(&cluster, "role of then", is("CREATE ROLE")).await;
    assert!(kept.iter().any(|record| record["text"] == "CREATE ROLE auditor NOLOGIN"), "{kept:#?}");
    // New audit records are appended after the existing ones.
    cluster.connect().await.batch_execute("drop role auditor").await.expect("dropped");
    let longer = trail_with(&cluster, "role that goes", is("DROP ROLE")).await;
    assert!(longer.len() > kept.len() && longer.iter().any(is("CREATE ROLE")), "{longer:#?}");
    cluster.stop();
}

/// Checks for what format 7 added: full-text and trigram indexes, table inheritance, extensions and encrypted storage.
const FORMAT_7: &[(&str, &str)] = &[
    ("select count(*), sum(id) from page where words @@ to_tsquery('english', 'ship & sail')", "100|5050"),
    (
        "select id, more -> 'masts', at from page
         where words @@ to_tsquery('english', '17') and title like '%apter 17%'",
        "17|17|(17,-17)",
    ),
    ("select tableoid::regclass, id, name from thing order by id", "thing|1|stone\nchair|2|stool"),
    ("select string_agg(extname, ',' order by extname) from pg_extension", "hstore,pg_trgm,plpgsql"),
    ("select stxname from pg_statistic_ext", "page_pairs"),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_7_opens_whole_and_stays_encrypted() {
    let mut cluster = unpacked("format-7.tar.gz", 9540);
    cluster.start(&[]);
    let client = cluster.connect().await;
    check(&client, FORMAT_7).await;
    client
        .batch_execute("insert into page (id, title) values (101, 'last')")
        .await
        .expect("it is written to");
    assert!(cluster.status()["volumes"][0]["encrypted"] == true, "{:#}", cluster.status());
    drop(client);
    cluster.stop();
    cluster.start(&[]);
    check(&cluster.connect().await, &[("select id from page where title like '%last%'", "101")]).await;
    cluster.stop();
}

/// Checks for what format 8 added, in the volume's initial database.
const FORMAT_8: &[(&str, &str)] = &[
    (
        "select string_agg(datname, ',' order by datname) from pg_database",
        "copy,postgres,shop,template0,template1",
    ),
    (
        "select pg_get_userbyid(datdba), datconnlimit, datacl, shobj_description(oid, 'pg_database')
         from pg_database where datname = 'shop'",
        "keeper|9|{=c/keeper,keeper=CTc/keeper}|sells",
    ),
    (
        "select rolcreatedb, shobj_description(oid, 'pg_authid') from pg_authid where rolname = 'keeper'",
        "t|keeps the shop",
    ),
    ("select * from here", "1"),
];

/// Checks for format 8 in two more databases, one copied from the other.
const SHOP_OF_8: &[(&str, &str)] = &[
    ("select count(*), current_setting('work_mem') from item", "200|7MB"),
    ("select name from item where more @> '{\"n\": 150}'", "item 150"),
];
const COPY_OF_8: &[(&str, &str)] = &[
    ("select count(*), sum(id) from item", "100|5050"),
    ("select string_agg(extname, ',' order by extname) from pg_extension", "hstore,plpgsql"),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_8_has_all_of_its_databases() {
    let mut cluster = unpacked("format-8.tar.gz", 6100);
    cluster.start(&[]);
    let first = cluster.connect().await;
    check(&first, FORMAT_8).await;
    check(&database(&cluster, "shop").await, SHOP_OF_8).await;
    let copy = database(&cluster, "copy").await;
    check(&copy, COPY_OF_8).await;
    check(&copy, &[("insert into item (name) values ('next') returning id", "201")]).await;
    first.batch_execute("create database more template template0").await.expect("it takes another one");
    check(&database(&cluster, "more").await, &[("select current_database()", "more")]).await;
    cluster.stop();
}

/// Checks for what format 9 added: a rewound volume and its history.
const FORMAT_9: &[(&str, &str)] = &[
    ("select count(*), count(*) filter (where note = 'again') from ledger", "500|10"),
    ("select count(*) from ledger where note = 'changed'", "0"),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_9_has_its_past() {
    let mut cluster = unpacked("format-9.tar.gz", 6500);
    let data = cluster.data();
    let sextant = |words: &[&str]| {
        let (ended, printed) = output(Command::new(sextant_testkit::program()).args(words));
        assert!(ended.success(), "{words:?}: {printed}");
        printed
    };
    let archive = data.join("archive").display().to_string();
    assert!(sextant(&["history", "verify", "--archive", &archive]).contains("everything can be read"));
    assert!(sextant(&["history", "kept", "--archive", &archive]).contains("before the change"));
    cluster.start(&[]);
    let client = cluster.connect().await;
    check(&client, FORMAT_9).await;
    client.batch_execute("insert into ledger values (501, 'next')").await.expect("it is written to");
    sextant(&["rewind", "main", "--undo", "--yes", "--data", &data.display().to_string()]);
    wait_until("the writer is fenced", || client.is_closed());
    check(&cluster.connect().await, &[("select count(*) from ledger", "0")]).await;
    cluster.stop();
}

/// Checks for what format 10 added: planner statistics from ANALYZE.
const FORMAT_10: &[(&str, &str)] = &[
    ("select reltuples, (select count(*) from visit) from pg_class where relname = 'visit'", "2000|2000"),
    (
        "select attname, null_frac, n_distinct from pg_stats where tablename = 'visit' order by 1",
        "id|0|-1\npage|0|7\nseconds|0.02|49",
    ),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_10_has_its_statistics() {
    let mut cluster = unpacked("format-10.tar.gz", 6700);
    cluster.start(&[]);
    let client = cluster.connect().await;
    check(&client, FORMAT_10).await;
    client
        .batch_execute("insert into visit values (2001); analyze visit")
        .await
        .expect("they are taken anew");
    check(&client, &[("select reltuples from pg_class where relname = 'visit'", "2001")]).await;
    cluster.stop();
}

/// Checks for what format 11 added: language collations, also in indexes.
const FORMAT_11: &[(&str, &str)] = &[
    ("select id, name from person order by name limit 2", "104|ähre104\n111|ähre111"),
    ("select id, name from person order by name collate \"sv-x-icu\" desc limit 2", "94|Öl94\n87|Öl87"),
    ("select part from person where part > 'part 98' order by part limit 2", "part 99\npart 100"),
    ("select id, login from person where login = 'USER42'", "42|User42"),
    ("select count(*) from person where name >= 'o' and name < 'p'", "86"),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_11_has_its_text_in_order() {
    let mut cluster = unpacked("format-11.tar.gz", 6900);
    cluster.start(&[]);
    let client = cluster.connect().await;
    check(&client, FORMAT_11).await;
    let again = client.batch_execute("insert into person (id, login) values (301, 'uSER42')").await;
    assert_eq!(again.expect_err("it is there").code().map(|code| code.code()), Some("23505"));
    let ordered = "select string_agg(name, ',' order by name) from item";
    check(&database(&cluster, "shop").await, &[(ordered, "a,A,ä,b,B")]).await;
    cluster.stop();
}

/// Checks for what format 12 added: large objects, event triggers and their types.
const FORMAT_12: &[(&str, &str)] = &[
    (
        "select oid, lomowner::regrole, lomacl, obj_description(oid, 'pg_largeobject'), length(lo_get(oid))
         from pg_largeobject_metadata order by oid",
        "7001|postgres|{postgres=rw/postgres,listener=r/postgres}|a song|10000\n7002|listener|||10003",
    ),
    (
        "select convert_from(lo_get(7001, 9990, 99), 'utf8'), lo_get(7002, 9998, 9)",
        "song song |\\x0000656e64",
    ),
    ("select * from heard order by at", "1|4294967301|12:18:14,16|mine\n2|18446744073709551615||"),
    ("select id from heard where at = '4294967301'", "1"),
    ("select evtname, evttags from pg_event_trigger", "notes|{\"CREATE VIEW\"}"),
    ("create view more as select 1; select count(*) from noted", "2"),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_12_has_its_large_objects() {
    let mut cluster = unpacked("format-12.tar.gz", 21300);
    cluster.start(&[]);
    let client = cluster.connect().await;
    check(&client, FORMAT_12).await;
    let write: &[(&str, &str)] = &[
        ("select lo_put(7002, 2, 'ab'), lo_unlink(7001)", "|1"),
        ("select lo_get(7002, 0, 5), count(*) from pg_largeobject_metadata", "\\x0000616200|1"),
    ];
    check(&client, write).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_13_has_its_exact_times_and_names() {
    let mut cluster = unpacked("format-13.tar.gz", 22900);
    cluster.start(&[]);
    let client = cluster.connect().await;
    let rows = "select string_agg(id::text, ',' order by id) from ledger";
    check(&client, &[(rows, "1,4")]).await;
    let moments =
        client.query_one("select first::text, second::text from moments", &[]).await.expect("two times");
    // Both times are before the rewind and lie within one second.
    for (column, seen) in [(0, "1"), (1, "1,2")] {
        let time: String = moments.get(column);
        client.batch_execute(&format!("set sextant.as_of = '{time}'")).await.expect("it is archived");
        check(&client, &[(rows, seen)]).await;
    }
    cluster.stop();
}

/// Checks for what format 14 added to the catalog: properties of relations, and the references of function bodies.
const FORMAT_14: &[(&str, &str)] = &[
    ("select stocked(), relpersistence, relreplident from pg_class where relname = 'stock'", "2|u|f"),
    ("select attstattarget from pg_attribute where attrelid = 'stock'::regclass and attname = 'name'", "50"),
    (
        "select pg_get_indexdef('stock_by_name'::regclass)",
        "CREATE INDEX stock_by_name ON public.stock USING btree (name text_pattern_ops) WITH (fillfactor='70')",
    ),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_14_has_its_properties_and_archived_groups() {
    let mut cluster = unpacked("format-14.tar.gz", 23300);
    let archive = cluster.data().join("archive").display().to_string();
    let mut verify = Command::new(sextant_testkit::program());
    let (ended, printed) = output(verify.args(["history", "verify", "--archive", &archive]));
    assert!(ended.success(), "{printed}");
    cluster.start(&[]);
    check(&cluster.connect().await, FORMAT_14).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_15_has_its_attached_indexes() {
    let mut cluster = unpacked("format-15.tar.gz", 23400);
    cluster.start(&[]);
    let attached = "select inhrelid::regclass::text from pg_inherits where inhparent = 'parts_key'::regclass";
    let answers = [
        (attached, "parts_a_name_n_key"),
        ("select relispartition from pg_class where relname = 'own_key'", "f"),
        ("select pg_get_partkeydef('parts'::regclass), sum(n) from parts", "LIST (name COLLATE \"C\")|1"),
    ];
    check(&cluster.connect().await, &answers).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_17_has_the_groups_of_its_clone() {
    let mut cluster = unpacked("format-17.tar.gz", 22700);
    cluster.start(&[]);
    let (engine, port) = cluster.engine_for("copy", "copy", 1, &["--must-exist"]);
    for client in [connect_to(port).await, cluster.connect().await] {
        check(&client, &[("update wide set n = -n; select count(*), sum(n) from wide", "800|-320400")]).await;
    }
    engine.stop();
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_18_has_its_slots_with_their_changes() {
    let mut cluster = unpacked("format-18.tar.gz", 22500);
    cluster.start(&[]);
    let readable = "select string_agg(left(data, 70), ';') from pg_logical_slot_get_changes('readable', null, null) where data ~ '^[tm]'";
    let filtered = "select string_agg(chr(get_byte(data, 0)), '')
        from pg_logical_slot_get_binary_changes('filtered', null, null, 'proto_version', '1', 'publication_names', 'some_rows')";
    let changes = "table public.t: INSERT: id[integer]:1 m[mood]:'sad' body[text]:'one';table public.t: INSERT: id[integer]:2 m[mood]:'fine' body[text]:null;\
        table public.t: UPDATE: old-key: id[integer]:1 new-tuple: id[integer]:;message: transactional: 1 prefix: large, sz: 300000 content:xxxxxxxxxx;\
        table public.t: TRUNCATE: (no-flags)";
    let answers = [
        (readable, changes),
        (
            "insert into t values (4, 'sad'); select attnames::text, rowfilter from pg_publication_tables",
            "{id,m}|(id > 1)",
        ),
        (filtered, "BYRICBICBYRTCBYRIC"),
        ("select subname, subslotname, subenabled from pg_subscription", "inbound|inbound|f"),
    ];
    check(&cluster.connect().await, &answers).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_19_has_its_endpoints_and_protection() {
    let mut cluster = unpacked("format-19.tar.gz", 22300);
    cluster.start(&["--no-archive"]);
    let list = cluster.sextant(&["branch", "list", "--output", "json"]).expect("a list");
    let list: Vec<serde_json::Value> = serde_json::from_str(&list).expect("JSON");
    let [main, kept] = &list[..] else { panic!("{list:?}") };
    assert!(main["protected"] == true && kept["endpoint"]["cache_bytes_max"] == 16 << 20, "{list:?}");
    assert!(kept["expires"].as_str().is_some_and(|time| time.starts_with("2126")), "{kept}");
    let url = cluster.sextant(&["branch", "url", "kept"]).expect("a URL");
    check(&crate::branches::connect(url.trim()).await, &[("table t", "19")]).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_20_has_its_prepared_transaction_types_and_privileges() {
    let mut cluster = unpacked("format-20.tar.gz", 22200);
    cluster.start(&["--no-archive"]);
    let answers = [
        ("select gid, (select count(*) from t) from pg_prepared_xacts", "kept|1"),
        ("commit prepared 'kept'", ""),
        (
            "select during * span(0, 1.5), xpath('/a/text()', body) from t order by id",
            "[1,1.5)|{one}\nempty|{two}",
        ),
        (
            "select has_table_privilege('staff', 't', 'maintain'), pg_has_role('anna', 'staff', 'usage'), pg_has_role('anna', 'staff', 'set')",
            "t|f|f",
        ),
        (
            "select pg_get_indexdef('signature'::regclass)",
            "CREATE INDEX signature ON public.t USING bloom (id)",
        ),
    ];
    check(&cluster.connect().await, &answers).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_21_has_its_extensions_and_their_indexes() {
    let mut cluster = unpacked("format-21.tar.gz", 22400);
    cluster.start(&["--no-archive"]);
    let answers = [
        ("set enable_seqscan = off", ""),
        ("select findings from sextant_check_rows('t', 0, 1000)", "[]"),
        ("select sum(id) from t where during @> 50", "99"),
        ("select id from t order by at <-> '(7,-7)' limit 1", "7"),
        ("select id from t where path <@ 'top.3' and c @> '(10.5)'", "10"),
        ("select id from t order by words <-> 'word123' limit 1", "123"),
        ("select v from t order by v <-> '[9,1,2]' limit 1", "[9,1,2]"),
        ("select id from t order by long <-> array_fill(33, array[70])::halfvec limit 1", "33"),
        ("select s from t order by s <+> '{2:150}/9' limit 1", "{2:150}/9"),
        ("table queries", "*.3|top & !x|1 & ( 2 | 3 )|(6378168, 0, 0)"),
        ("table members", "2|1|3|1"),
        ("select to_tsvector('plain', 'the cats')", "'cats':2"),
        (
            "select jobname, schedule, (select count(*) from normal_rand(3, 0, 1)) from cron.job",
            "yearly|0 0 1 1 *|3",
        ),
    ];
    check(&cluster.connect().await, &answers).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_22_has_both_timelines_and_its_metadata_backups() {
    let mut cluster = unpacked("format-22.tar.gz", 23700);
    let list = |folder: &Path| std::fs::read_dir(folder).into_iter().flatten().flatten();
    let folders = list(&cluster.data()).chain(list(&cluster.data().join("archive")));
    let backups = folders
        .flat_map(|folder| list(&folder.path()))
        .filter(|file| file.file_name().to_string_lossy().starts_with("metadata-"));
    let decoded = backups.map(|file| {
        MetadataBackup::decode(&std::fs::read(file.path()).expect("readable")).expect("a backup")
    });
    let rebuilt = decoded.filter(|backup| backup.position.generation() == 1 && backup.group_count() == 1);
    assert!(rebuilt.count() > 6, "each node and the archive have a backup");

    cluster.start(&[]);
    let (client, rows) = (cluster.connect().await, "select string_agg(w, ',' order by w) from t");
    check(&client, &[("insert into t values ('today')", ""), (rows, "base,new,today")]).await;
    let restore = ["restore", "main", "--timeline", "1", "--to", "old", "--no-endpoint"];
    cluster.sextant(&restore).expect("the first timeline is restored");
    let (_engine, port) = cluster.engine_for("old", "old", 1, &[]);
    check(&connect_to(port).await, &[(rows, "abandoned,base")]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_23_has_its_nested_arrays_row_index_and_undated_commit() {
    let mut cluster = unpacked("format-23.tar.gz", 23800);
    let archive = cluster.data().join("archive").display().to_string();
    let key = (ClusterId(0xbc18_c049_9f40_8e9b_0ba1_5c9e_a632_365a), VolumeId(15));
    let found = Box::pin(restore_point_at_time(&archive, key, Some(1_798_852_932_000_000), None)).await;
    assert!(matches!(found, Err(PointError::Undated { .. })), "{found:?}");
    let backup = std::fs::read(cluster.data().join("segment-1/metadata-backup")).expect("readable");
    let backup = serde_json::to_value(MetadataBackup::decode(&backup).expect("a backup")).expect("JSON");
    assert_eq!(backup["state"]["followed"], serde_json::json!([15]));

    cluster.start(&[]);
    let answers = [
        ("select lists, lists[2], pg_typeof(lists) from nested", r#"{"{1,2}","{3}"}|{3}|list[]"#),
        ("insert into people values ('a', 'b'), ('e', 'f') on conflict do nothing returning first", "e"),
        ("select full_name(people) from people order by 1", "a b\nc d\ne f\nun dated"),
    ];
    check(&cluster.connect().await, &answers).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_24_has_its_packed_and_deallocated_pages_and_its_limit() {
    let mut cluster = unpacked("format-24.tar.gz", 23900);
    cluster.start(&[]);
    let answers = [
        ("select count(*), sum(id), sum(day), sum(changes) from numbers", "4000|8002000|11997|8"),
        ("select count(*) from hashes where hash = md5(n::text)", "500"),
        ("create table reused as select repeat('y', 1500) as filler from generate_series(1, 2000)", ""),
    ];
    check(&cluster.connect().await, &answers).await;
    cluster.stop();

    cluster.start(&[]);
    check(&cluster.connect().await, &[("select sum(length(filler)) from reused", "3000000")]).await;
    let limits = cluster.sextant(&["volume", "limit", "main"]).expect("the limits are shown");
    assert!(limits.contains("size limit of 1024 MiB"), "{limits}");
    let restore = ["restore", "main", "--restore-point", "before", "--to", "old", "--no-endpoint"];
    cluster.sextant(&restore).expect("the point before the drop is restored");
    let (_engine, port) = cluster.engine_for("old", "old", 1, &[]);
    check(&connect_to(port).await, &[("select sum(length(filler)) from dropped", "2250000")]).await;
}

pub(crate) async fn database(cluster: &Cluster, name: &str) -> Client {
    let url = format!("postgresql://postgres@127.0.0.1:{}/{name}", cluster.port());
    let (client, connection) = tokio_postgres::connect(&url, NoTls).await.expect(name);
    tokio::spawn(connection);
    client
}

pub(crate) fn unpacked(archive: &str, base_port: u16) -> Cluster {
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/kept").join(archive);
    let cluster = Cluster::on(Ports::reserve_at(base_port));
    let mut archive = tar::Archive::new(GzDecoder::new(File::open(archive).expect("the archive")));
    for entry in archive.entries().expect("the entries") {
        let mut entry = entry.expect("an entry");
        let (path, size) = (cluster.folder().join(entry.path().expect("a path")), entry.size());
        if size >= LOG_FILE_BYTES {
            write_sparse(&mut entry, size, &path).expect("the file is written");
        } else {
            entry.unpack_in(cluster.folder()).expect("the entry is unpacked");
        }
    }
    cluster
}

/// Writes a file with holes in place of its zeros, which make up nearly all of a saved folder's 400 MB.
fn write_sparse(contents: &mut impl Read, size: u64, path: &Path) -> std::io::Result<()> {
    std::fs::create_dir_all(path.with_file_name(""))?;
    let (file, zeros) = (File::create(path)?, vec![0; 256 << 10]);
    let mut buffer = zeros.clone();
    for offset in (0..size).step_by(zeros.len()) {
        let chunk = &mut buffer[..zeros.len().min((size - offset) as usize)];
        contents.read_exact(chunk)?;
        if !zeros.starts_with(chunk) {
            file.write_all_at(chunk, offset)?;
        }
    }
    file.set_len(size)
}

async fn opens_whole(archive: &str, base_port: u16, answers: &[&[(&str, &str)]]) {
    let mut cluster = unpacked(archive, base_port);
    cluster.start(&[]);
    let client = cluster.connect().await;
    for answers in answers {
        check(&client, answers).await;
    }
    let refusals_4 = if answers.contains(&FORMAT_4) { REFUSALS_4 } else { &[] };
    let refusals_5 = if answers.contains(&FORMAT_5) { REFUSALS_5 } else { &[] };
    for (statement, code) in REFUSALS.iter().chain(refusals_4).chain(refusals_5) {
        let error = client.batch_execute(statement).await.expect_err(statement);
        assert_eq!(error.code().map(|c| c.code()), Some(*code), "{statement}: {error}");
    }

    // Defaults and generated columns still work, and sequences continue from their stored positions.
    let insert =
        "insert into app.customer (full_name) values ('Zoë') returning id > 300, initials, share, feeling";
    check(&client, &[(insert, "t|ZO|50|content")]).await;
    client
        .batch_execute("delete from app.customer where id = 2; update app.letter set body = body || '!'")
        .await
        .expect("writes");
    let after: &[(&str, &str)] = &[
        ("select count(*) from app.orders", "2980"),
        ("select id, length(body) from app.letter order by id", "1|300001\n2|15001\n3|1\n4|"),
    ];
    check(&client, after).await;
    drop(client);

    cluster.stop();
    cluster.start(&[]);
    check(&cluster.connect().await, after).await;
    cluster.stop();
}

pub(crate) async fn check(client: &Client, answers: &[(&str, &str)]) {
    for (query, expected) in answers {
        let messages = client.simple_query(query).await.unwrap_or_else(|e| panic!("{query}: {e:?}"));
        let rows: Vec<String> = messages
            .iter()
            .filter_map(|message| match message {
                SimpleQueryMessage::Row(row) => {
                    Some((0..row.len()).map(|n| row.get(n).unwrap_or("")).collect::<Vec<_>>().join("|"))
                }
                _ => None,
            })
            .collect();
        assert_eq!(rows.join("\n"), *expected, "{query}");
    }
}
