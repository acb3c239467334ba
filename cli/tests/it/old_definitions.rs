//! Tests that definitions stored by release 0.2.0 keep their meaning through later DDL, and that their
//! dependencies are tracked.

use tokio_postgres::Client;

use crate::kept_data::{check, unpacked};

/// Overloads and renames that changed or broke definitions in release 0.2.0.
const LATER_DDL: &str = "
    create function weight(int) returns int immutable language sql as 'select 3';
    create function lower(varchar) returns text immutable language sql as $$select 'shadow'$$;
    create function app.current_setting(text) returns text language sql as $$select 'bob'$$;
    alter table app.log add column k int;
    update app.log set k = id;
    alter table app.log rename column id to item;
    alter type app.mood rename value 'ok' to 'fine';
    create or replace function app.rank_of(app.mood) returns int immutable return ($1 = 'fine')::int;
    alter type app.point2 rename attribute x to east;
    create operator app.=== (leftarg = int, rightarg = int, function = int4ne)";

const ANSWERS: &[(&str, &str)] = &[
    ("select * from app.summary order by name", "one|1|2\ntwo|1|2"),
    ("select app.logged(7)", "1"),
    (
        "begin; set local role tenant; set local app.owner = 'ann'; set local search_path = app, pg_catalog;
         select id from items; rollback",
        "1",
    ),
    (
        "begin; insert into app.items (id, name) values (3, 'Three') returning mood, kind, twice, amount;
         update app.items set name = 'Drei' where id = 3 returning amount;
         delete from app.items where id = 3; call app.forget(7);
         select item, what from app.log order by item; rollback",
        "fine|1|6|1\n2\n3|drei\n8|older",
    ),
    ("refresh materialized view app.moods; select * from app.moods", "fine|2"),
    ("select findings from sextant_check_definitions()", "[]"),
];

/// Statements that must fail, with their SQLSTATEs.
const REFUSALS: &[(&str, &str)] = &[
    ("insert into app.items (id, name) values (4, 'ONE')", "23505"),
    ("insert into app.items (id, at) values (4, (-1, 0))", "23514"),
    ("set local search_path = app; insert into items (id, high) values (4, 9)", "23514"),
    ("drop function weight(numeric)", "2BP01"),
    ("drop function app.positive", "2BP01"),
    ("drop function app.touch", "2BP01"),
    ("drop function app.noted", "2BP01"),
    ("drop operator public.=== (int, int)", "2BP01"),
    ("drop aggregate app.total(int)", "2BP01"),
    ("drop collation app.bytes", "2BP01"),
    ("drop extension hstore", "2BP01"),
    ("drop sequence app.tickets", "2BP01"),
    ("alter table app.log drop column item", "2BP01"),
    ("alter table app.items drop column owner", "2BP01"),
];

async fn check_all(client: &Client) {
    check(client, ANSWERS).await;
    for (statement, code) in REFUSALS {
        let error = client.batch_execute(statement).await.expect_err(statement);
        assert_eq!(error.code().map(|code| code.code()), Some(*code), "{statement}: {error:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn definitions_of_release_0_2_0_keep_their_meaning() {
    let mut cluster = unpacked("definitions-0.2.0.tar.gz", 23100);
    cluster.start(&[]);
    let client = cluster.connect().await;
    client.batch_execute(LATER_DDL).await.expect("the later DDL is accepted");
    check_all(&client).await;
    cluster.stop();

    cluster.start(&[]);
    let client = cluster.connect().await;
    check_all(&client).await;
    let remaining = "select (select count(*) from pg_event_trigger), (select count(*) from pg_statistic_ext),
                            (select count(*) from pg_cast where oid >= 16384), to_regtype('hstore')";
    check(&client, &[("drop schema app cascade", ""), (remaining, "0|0|0|hstore")]).await;
    cluster.stop();
}
