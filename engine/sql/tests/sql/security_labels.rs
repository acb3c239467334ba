//! Tests security labels, which the PostgreSQL of the recorded answers lacks.

use super::*;

const LABELS: &str = "select objname, label from pg_seclabels order by 1";

async fn with_users() -> Client {
    let mut c = open(&prepared_store()).await;
    c.run(&[
        "create extension anon",
        "create domain short as text check (length(value) < 90)",
        "create table users (id int primary key, login text, email short, born date, upper text generated always as (upper(login)) stored)",
    ])
    .await;
    c
}

fn label(column: &str, rule: &str) -> String {
    format!("security label for anon on column {column} is $label${rule}$label$")
}

#[tokio::test]
async fn a_label_follows_its_column_and_the_columns_that_it_reads() {
    let mut c = with_users().await;
    c.sql(&label("users.email", "masked  with function anon.pseudo_email(users.login)")).await;
    c.sql(&label("users.born", "Not Masked")).await;
    c.run(&[
        "begin",
        &label("users.id", "MASKED WITH VALUE 1"),
        "rollback",
        "alter table users rename id to number",
    ])
    .await;
    assert_eq!(
        c.sql(LABELS).await,
        "users.born|Not Masked\nusers.email|masked  with function anon.pseudo_email(users.login)"
    );
    c.run(&[
        "alter table users rename login to \"Name\"",
        "alter table users rename to people",
        "alter table people alter email type varchar(60)",
        "alter table people drop born",
        "alter table people add born date",
        "create schema crm",
        "alter table people set schema crm",
    ])
    .await;
    assert_eq!(
        c.sql(LABELS).await,
        "crm.people.email|MASKED WITH FUNCTION anon.pseudo_email(people.\"Name\")"
    );
    assert_eq!(
        c.sql("select objoid::regclass, classoid::regclass, objsubid, provider from pg_seclabel").await,
        "crm.people|pg_class|3|anon"
    );
    c.sql("security label on column crm.people.email is null").await;
    c.run(&[&label("crm.people.born", "NOT MASKED"), "drop table crm.people"]).await;
    assert_eq!(c.sql("select count(*) from pg_seclabel").await, "0");
}

#[tokio::test]
async fn a_rule_cannot_run_a_users_code_or_read_beyond_its_row() {
    let mut c = with_users().await;
    c.run(&[
        "create function own(text) returns text immutable language sql as 'select $1'",
        "create function anon.planted() returns text language sql as 'select 1::text'",
        "create operator public.~~~ (function = own, rightarg = text)",
        "create type mood as enum ('calm')",
        "create function to_text(mood) returns text immutable language plpgsql as 'begin return 1; end'",
        "create cast (mood as text) with function to_text as assignment",
        "create view names as select login from users",
        "create sequence counter",
    ])
    .await;
    for (code, rule) in [
        ("0A000", "public.own(login)"),
        ("42883", "own(login)"),
        ("0A000", "anon.planted()"),
        ("0A000", "operator(public.~~~) login"),
        ("0A000", "'calm'::public.mood"),
        ("0A000", "login::public.short"),
        ("0A000", "('{a}'::public.short[])[1]"),
        ("0A000", "anon.hash(current_setting('anon.salt'))"),
        ("0A000", "nextval('public.counter')"),
        ("0A000", "(select login from public.users limit 1)"),
        ("0A000", "users::text"),
        ("0A000", "generate_series(1, 2)"),
        ("42803", "max(login)"),
        ("42703", "missing"),
        ("42601", "1; select 2"),
    ] {
        let refused = c.err(&label("users.email", &format!("MASKED WITH FUNCTION {rule}"))).await;
        assert_eq!(refused.sqlstate, code, "{rule}: {}", refused.message);
    }
    for (code, statement) in [
        ("42804", label("users.born", "MASKED WITH FUNCTION anon.fake_email()")),
        ("22007", label("users.born", "MASKED WITH VALUE 'never'")),
        ("42601", label("users.born", "MASKED")),
        ("0A000", label("users.upper", "MASKED WITH VALUE NULL")),
        ("42809", label("names.login", "NOT MASKED")),
        ("22023", "security label for selinux on column users.id is 'x'".to_owned()),
        ("0A000", "security label for anon on role postgres is 'MASKED'".to_owned()),
        ("0A000", "select anon.anonymize_database()".to_owned()),
    ] {
        assert_eq!(c.err(&statement).await.sqlstate, code, "{statement}");
    }
    for rule in [
        "'user' || id || '@example.com'",
        "concat(left(login, 1), to_char(born, 'YYYY'))",
        "md5(login)",
        "NULL",
    ] {
        c.sql(&label("users.email", &format!("MASKED WITH VALUE {rule}"))).await;
    }
    c.run(&["create role clerk", "grant all on users to clerk", "set role clerk"]).await;
    assert_eq!(c.err(&label("users.email", "NOT MASKED")).await.sqlstate, "42501");
}

#[tokio::test]
async fn a_table_that_leaves_its_parent_keeps_the_labels_that_it_followed() {
    let mut c = with_users().await;
    c.run(&[
        "create table pay (id int, card int8) partition by list (id)",
        "create table middle partition of pay for values in (1) partition by list (id)",
        "create table leaf partition of middle default",
        "create table child () inherits (users)",
        &label("pay.card", "MASKED WITH VALUE pay.id"),
        &label("pay.id", "MASKED WITH VALUE 1"),
        &label("middle.id", "NOT MASKED"),
        &label("users.id", "MASKED WITH VALUE 0"),
        "alter table middle detach partition leaf",
        "alter table child no inherit users",
        "drop table pay, users",
    ])
    .await;
    assert_eq!(
        c.sql(LABELS).await,
        "child.id|MASKED WITH VALUE 0\nleaf.card|MASKED WITH VALUE leaf.id\nleaf.id|NOT MASKED"
    );
}
