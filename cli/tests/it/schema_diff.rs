//! Tests `sextant branch diff`. The judge is `pg_dump --schema-only`.

use serde_json::{Value, json};
use sextant_testkit::cluster::Cluster;
use sextant_testkit::{by_tier, installed, output, tool_command};

use crate::branches::{connect, done};
use crate::replicas::{run, text};

const START: &str = "create role r0; create role r1; create role r2; create extension anon; create extension postgres_fdw;
    create type e0 as enum ('a'); create domain d0 as int; create type k0 as (c0 int); create sequence q0; create schema s0;
    create function fire() returns trigger language plpgsql as 'begin return new; end';
    create table t0 (c0 int primary key, c1 text, c2 int); create table t1 (c0 int, c1 text, c2 int); create table t2 (like t1);
    create table t3 (like t1) partition by list (c0); create view v0 as select c1 from t0;
    create function f0(int) returns int language sql as 'select 1'; create publication b0;
    create server x0 foreign data wrapper postgres_fdw; create foreign table g0 (c0 int) server x0";

/// `#` stands for a random digit, `@` for a digit that is the same throughout, and `{a|b}` for one of its parts. Many are undone at once.
const CHANGES: &str = "create table if not exists t# (c0 int, c1 {text|varchar(9)}, c2 int)
    drop table t@ cascade; create {|unlogged} table t@ (c0 int, c1 text, c2 int)
    alter table t# {add c# {int|text|e0|d0|int[]}|drop c# cascade|rename c# to c#|alter c# type {bigint|text|int} using null}
    alter table t@ add extra int; alter table t@ drop extra
    alter table t@ rename to other; alter table other rename to t@
    alter table t@ set schema s0; alter table s0.t@ set schema public
    alter table t# alter c# {set not null|drop not null|set default '#'|drop default|set statistics {#0|-1}|set storage {plain|main|extended}}
    alter table t# alter c# {set (n_distinct = #)|reset (n_distinct)|add generated {always|by default} as identity|drop identity|set increment #}
    alter table t# {add c# int generated always as (c0 + #) stored|alter c# drop expression|alter c1 type text collate \"{C|default}\"}
    alter table t# add constraint n# {check (c# is not null)|unique (c#)|primary key (c#)|foreign key (c#) references t0} {||not valid|deferrable}
    alter table t# {drop constraint n#|validate constraint n#|rename constraint n# to n#|alter constraint n# {deferrable|not deferrable}}
    alter table t# {set (fillfactor = 9#)|reset (fillfactor)|set {logged|unlogged}|owner to {r#|postgres}|replica identity {full|default}}
    alter table t# {{enable|disable|force|no force} row level security|{inherit|no inherit} t#|cluster on i#|set without cluster}
    alter table t3 {attach partition t# for values in (#)|detach partition t#}
    create {|unique} index i# on t# {(c#)|(c# desc)|((c0 + #))|(c0) include (c2)|(c0) where c2 > #|using hash (c#)}
    {drop index i#|alter index i# {set (fillfactor = 8#)|alter column 1 set statistics #|rename to i#}}
    {grant|grant|revoke} {select|insert|all|update (c1)} on t# {to|to|from} {r#|public} {||with grant option}
    grant select on t@ to r@; revoke select on t@ from r@
    revoke all on t@ from r0; grant select on t@ to r1, r0
    revoke execute on function f0 from public; grant execute on function f0 to {public|r#}
    {grant|revoke} usage on {schema s0|type e0|sequence q0|foreign server x0|language sql} {to|from} {r#|public}
    alter default privileges {|in schema s0} {grant select on tables to|revoke select on tables from} r#
    comment on {table t#|column t#.c#|index i#|schema s0|type e0|function f0|view v0|sequence q0|server x0|publication b0} is {'#'|null}
    comment on {constraint n# on t#|trigger w# on t#|policy p# on t#|extension anon|domain d0|column k0.c0|statistics z#} is {'#'|null}
    security label for anon on column t#.c# is {'NOT MASKED'|'MASKED WITH VALUE NULL'|null}
    create or replace view v# {|with (security_barrier)} as select c1 from t# {|where c0 > #|where c0 > 1 with check option}
    {drop view v#|alter view v# alter c1 {set default '#'|drop default}|create materialized view m# as select # n|drop materialized view m#}
    create or replace function f0(int) returns int language sql {|stable|strict|security definer|cost 1#|set search_path = {s0|\"S0\"}} as 'select #'
    {create procedure o#() language sql as 'select #'|drop procedure o#|create aggregate a# (int) (sfunc = int4pl, stype = int, initcond = #)|drop aggregate a# (int)}
    alter sequence q0 {increment #|maxvalue 99#|{cycle|no cycle}|cache #|as {int|bigint}|owned by {t0.c0|none}|restart 5|start 1#}
    {alter type e0 {add value '#'|rename value '#' to 'x#'}|alter type k0 {add attribute c# text|drop attribute c#|rename attribute c# to c#}}
    alter domain d0 {set default #|drop default|{set|drop} not null|add constraint n# check (value > #) {|not valid}|drop constraint n#}
    create or replace trigger w# {before|after} {insert|update of c1} on t# for each row {|when (new.c0 > #)} execute function fire({|#})
    {drop trigger w# on t#|alter table t# {disable|enable|enable always} trigger w#}
    {create policy p# on t# {|for select|as restrictive} {|to r#} using (c0 > #)|alter policy p# on t# to {r#|r0, r1|r1, r0|public}|drop policy p# on t#}
    {create or replace rule u# as on delete to t# {|where old.c0 > #} do {instead|also} nothing|drop rule u# on t#}
    {create statistics z# {|(ndistinct)} on c0, c# from t#|drop statistics z#|alter statistics z# set statistics #}
    alter publication b0 {add table t# {|(c0)|where (c0 > #)}|drop table t#|set (publish = '{insert|insert, update}')|owner to r#}
    {alter server x0 {version '#'|options ({add|set} port '#')|options (drop port)}|alter foreign table g0 options ({add|set} table_name '#')}
    {create user mapping for r# server x0|drop user mapping for r# server x0|alter user mapping for r# server x0 options ({add|set} user '#')}
    alter foreign table g0 {add c# int|drop c#|alter c0 options ({add|set} column_name '#')}
    {create extension {hstore|citext|tablefunc}|drop extension {hstore|citext|tablefunc}|alter schema s0 owner to r#}
    {create collation l# (locale = '{C|POSIX}')|drop collation l#|create text search configuration h# (copy = {simple|english})|drop text search configuration h#}
    {insert into t# default values|analyze|truncate t# cascade|select nextval('q0')|refresh materialized view m# with {|no} data}";

fn expand(pattern: &str, random: &mut fastrand::Rng) -> String {
    let mut text = pattern.replace('@', &random.u8(0..4).to_string());
    while let Some((start, end)) = text.find('}').and_then(|end| Some((text[..end].rfind('{')?, end))) {
        let part =
            random.choice(text[start + 1..end].split('|').collect::<Vec<_>>()).expect("a part").to_owned();
        text.replace_range(start..=end, &part);
    }
    text.chars().map(|c| if c == '#' { random.char('0'..='3') } else { c }).collect()
}

fn dump(url: &str) -> String {
    let (status, printed) = output(tool_command("pg_dump").args(["--schema-only", url]));
    assert!(status.success(), "{printed}");
    printed.lines().filter(|line| !line.starts_with('\\')).collect::<Vec<_>>().join("\n")
}

struct Silent;

impl sextant_migrate::Progress for Silent {
    fn report(&mut self, _: &str) {}
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn after_random_changes_the_diff_is_empty_exactly_when_the_dumps_agree() {
    if !installed("pg_dump") {
        return;
    }
    let mut cluster = Cluster::started();
    let main = cluster.connect().await;
    run(&main, START).await;
    let urls = [done(&cluster, "branch create changed"), done(&cluster, "branch url main")];
    let [branch, base] = urls.each_ref().map(|url| json!({"url": url, "is_clone": false}));
    let (request, changed) =
        (json!({"diff": {"base": base, "branch": branch}}).to_string(), connect(&urls[0]).await);
    let seed = std::env::var("SEXTANT_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    let (mut random, mut before, mut counts) = (fastrand::Rng::with_seed(seed), dump(&urls[1]), [0, 0]);
    let patterns: Vec<&str> = CHANGES.lines().map(str::trim).collect();
    while counts[0] + counts[1] < by_tier(30, 60, 250) {
        let change = expand(patterns[random.usize(..patterns.len())], &mut random);
        if changed.batch_execute(&change).await.is_err() {
            continue;
        }
        // The command makes two clones first, so most changes go to its job directly.
        let diff: Value = match (counts[0] + counts[1]) % 25 {
            0 => cluster.json(&["branch", "diff", "changed"]),
            _ => sextant_migrate::run_branch_job(&request, &mut Silent).await.expect("a diff"),
        };
        let after = dump(&urls[0]);
        assert_eq!(diff["changes"] == json!([]), after == before, "{change}: {diff}");
        counts[usize::from(after == before)] += 1;
        // Without a difference, the volumes keep the same schema with different histories.
        if after != before {
            let has_followed = main.batch_execute(&change).await.is_ok() && dump(&urls[1]) == after;
            assert!(has_followed, "the base does not follow {change}");
            before = after;
        }
    }
    println!("{} changes differed, and {} did not", counts[0], counts[1]);
    assert!(counts.iter().all(|count| *count > 3), "{counts:?}");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_diff_names_each_change_also_against_a_past_time() {
    let mut cluster = Cluster::started();
    let main = cluster.connect().await;
    run(&main, "create table t (id int primary key, old text, n int); create view v as select id, n from t")
        .await;
    let time = text(&main, "select clock_timestamp()").await.replace(' ', "T");
    let branch = connect(&done(&cluster, "branch create pr")).await;
    let diff = |words: &str| {
        let (status, printed) = cluster.run(&format!("branch diff {words}").split(' ').collect::<Vec<_>>());
        (status.code().expect("an exit code"), printed)
    };
    assert_eq!(diff("pr"), (0, "\"pr\" has the same schema as \"main\"\n".to_owned()));
    let change = "alter table t drop old, add price numeric(9, 2) not null, alter n set default 1;
        create or replace view v as select id, n from t where n > 0";
    run(&branch, change).await;
    let expected = "database postgres
  changed COLUMN public.t.n
    default: none -> 1
  removed COLUMN public.t.old, type text
  added   COLUMN public.t.price, type numeric(9,2), constraint NOT NULL
  changed VIEW public.v
    query, from line 3:
      -    FROM public.t;
      +    FROM public.t
      +   WHERE (t.n > 0);
\"pr\" differs from \"main\" in 4 objects
";
    assert_eq!(diff("pr"), (1, expected.to_owned()));
    run(&main, change).await;
    run(&main, "create database other").await;
    assert_eq!((diff("pr --database postgres").0, diff(&format!("pr --at {time}")).0), (0, 1));
    let past = cluster.json(&["branch", "diff", "main", "--at", &time]);
    assert_eq!(
        past["changes"][0],
        json!({"database": "other", "object": "DATABASE other", "change": "added", "attributes": []})
    );
    assert_eq!(past["changes"][1]["attributes"], json!([{"name": "default", "base": null, "branch": "1"}]));
    for wrong in ["main", "pr missing", "pr --database missing"] {
        assert_eq!(diff(wrong).0, 2, "{wrong}");
    }
    assert_eq!(cluster.status()["volumes"].as_array().map(Vec::len), Some(2));
    cluster.stop();
}
