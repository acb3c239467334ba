//! Tests of plans for particular parameter values.

use super::*;

async fn tasks() -> Client {
    let mut c = fresh().await;
    c.run(&[
        "create table tasks (id int primary key, state text, code text, owner int)",
        "insert into tasks select n, case when n > 1995 then 'open' else 'closed' end, 'c' || n, n / 4 from generate_series(1, 2000) n",
        "create index open_tasks on tasks (id) where state = 'open'",
        "create index on tasks (code)",
        "create index on tasks (owner)",
        "analyze tasks",
    ])
    .await;
    c
}

async fn run(c: &mut Client, sql: &str, value: &Datum) -> Vec<Vec<Datum>> {
    let prepared = c.prepare(sql, &[]).await.unwrap();
    c.execute(&prepared, vec![value.clone()]).await.unwrap().0
}

#[tokio::test]
async fn parameter_values_choose_indexes_unless_the_plan_must_be_generic() {
    let mut c = tasks().await;
    for (condition, value, index, count) in [
        ("state = $1", Datum::text("open"), "open_tasks", 5),
        ("code like $1", Datum::text("c199%"), "tasks_code_idx", 11),
        ("code like $1 || '%'", Datum::text("c199"), "tasks_code_idx", 11),
        ("$1::int is null or owner = $1", Datum::Int4(7), "tasks_owner_idx", 4),
        ("case when $1 > 0 then owner = $1 else true end", Datum::Int4(7), "tasks_owner_idx", 4),
        ("owner = coalesce($1, owner)", Datum::Int4(7), "tasks_owner_idx", 4),
    ] {
        let query = format!("select id from tasks where {condition}");
        for (mode, is_custom) in [("auto", true), ("force_generic_plan", false)] {
            c.sql(&format!("set plan_cache_mode = {mode}")).await;
            let plan = run(&mut c, &format!("explain {query}"), &value).await;
            assert_eq!(plan[0][0].as_str().unwrap().contains(index), is_custom, "{condition}: {plan:?}");
            assert_eq!(run(&mut c, &query, &value).await.len(), count, "{condition}");
        }
    }
}

#[tokio::test]
async fn custom_and_generic_plans_give_the_same_rows() {
    let mut c = tasks().await;
    for query in [
        "select count(*) from tasks where $1::int is null or owner = $1",
        "select count(*) from tasks where case when $1 > 0 then owner = $1 when $1 = 0 then id < 9 end",
        "select count(*) from tasks where not (owner = $1 and $1 > 3)",
        "select count(*) from tasks where $1 <> 0 and owner = 100 / $1",
        "select count(*) from tasks where owner in ($1, 2) or id = any (array[$1 + 1])",
        "select count(b.id) from tasks a left join tasks b on b.id = a.owner and ($1::int is null or b.id > $1)",
        "select count(*) from tasks a where exists (select from tasks b where b.id = a.owner and b.id < $1)",
        "select id from tasks where owner > 490 order by id desc limit $1::int",
    ] {
        for value in [Datum::Null, Datum::Int4(0), Datum::Int4(7)] {
            c.sql("set plan_cache_mode = force_generic_plan").await;
            let generic = run(&mut c, query, &value).await;
            c.sql("set plan_cache_mode = force_custom_plan").await;
            assert_eq!(run(&mut c, query, &value).await, generic, "{query} with {value:?}");
        }
    }
}

#[tokio::test]
async fn only_statements_that_gain_from_custom_plans_keep_getting_them() {
    let mut c = tasks().await;
    for (condition, value, wanted) in [
        ("id = $1", Datum::Int4(7), 0),
        ("owner = $1", Datum::Int4(7), 5),
        ("state = $1", Datum::text("open"), 20),
        ("state = $1 and 'now'::timestamptz is not null", Datum::text("open"), 0),
    ] {
        let prepared = c.prepare(&format!("select id from tasks where {condition}"), &[]).await.unwrap();
        let mut custom = 0;
        c.begin(Isolation::ReadCommitted);
        for _ in 0..20 {
            if prepared.wants_custom_plan(&c.ctx).unwrap() {
                let (txn, values) = (c.txn.as_mut().unwrap(), std::slice::from_ref(&value));
                custom +=
                    usize::from(prepared.custom_plan(&c.db, &c.ctx, txn, values).await.unwrap().is_some());
            }
        }
        c.commit().await;
        assert_eq!(custom, wanted, "{condition}");
    }
}

#[tokio::test]
async fn a_custom_plan_infers_the_types_of_parameters_like_the_generic_plan() {
    let mut c = tasks().await;
    c.sql("create domain short as varchar(3)").await;
    for mode in ["force_generic_plan", "force_custom_plan"] {
        c.sql(&format!("set plan_cache_mode = {mode}")).await;
        let prepared = c.prepare("select id from tasks where code = $1::short", &[]).await.unwrap();
        let error = c.execute(&prepared, vec![Datum::text("c123")]).await.unwrap_err();
        assert_eq!(error.sqlstate, "22001", "{mode}");
    }
}

#[tokio::test]
async fn a_custom_plan_is_used_again_only_for_the_same_values() {
    let mut c = tasks().await;
    let prepared = c.prepare("select id from tasks where state = $1", &[]).await.unwrap();
    for (state, count) in [("open", 5), ("open", 5), ("closed", 1995), ("open", 5)] {
        assert_eq!(c.execute(&prepared, vec![Datum::text(state)]).await.unwrap().0.len(), count);
    }
    c.begin(Isolation::ReadCommitted);
    let mut plans = Vec::new();
    for _ in 0..2 {
        let (txn, values) = (c.txn.as_mut().unwrap(), [Datum::text("open")]);
        plans.extend(prepared.custom_plan(&c.db, &c.ctx, txn, &values).await.unwrap());
    }
    assert!(Arc::ptr_eq(&plans[0], &plans[1]));
    c.commit().await;
    c.run(&["drop index open_tasks", "insert into tasks values (0, 'open')"]).await;
    assert_eq!(c.execute(&prepared, vec![Datum::text("open")]).await.unwrap().0.len(), 6);
}
