//! Tests that vectorized scans and aggregations return the same results as the row executor. `OFFSET 0` disables vectorization for
//! a query without changing anything else.

pub(super) use super::prng::Prng;
use super::*;

const ROWS: u32 = 3000;

impl Prng {
    fn number(&mut self, depth: usize, ty: &str) -> String {
        let columns: &[&str] = match ty {
            "smallint" => &["s"],
            "int" => &["a", "k"],
            "bigint" => &["b"],
            "float8" => &["f"],
            _ => &["n", "m"],
        };
        if depth == 0 || self.chance(3) {
            return match (self.below(4), ty) {
                (0, "numeric") => self.of(&["0", "1.50", "-2.25", "100", "0.001"]).to_owned() + "::numeric",
                (0, _) => format!("{}::{ty}", self.of(&["0", "1", "'-1'", "7", "100"])),
                _ => self.of(columns).to_owned(),
            };
        }
        let (left, right) = (self.number(depth - 1, ty), self.number(depth - 1, ty));
        match self.below(7) {
            0 => format!("({left} / {right})"),
            1 if ty != "float8" => format!("({left} % {right})"),
            2 => format!("(case when {} then {left} else {right} end)", self.condition(depth - 1)),
            3 => format!("(case when {} then {left} end)", self.condition(depth - 1)),
            n => format!("({left} {} {right})", ["*", "+", "-"][n % 3]),
        }
    }

    pub(super) fn condition(&mut self, depth: usize) -> String {
        if depth > 0 && self.chance(2) {
            let (left, right) = (self.condition(depth - 1), self.condition(depth - 1));
            return match self.below(3) {
                0 => format!("(not {left})"),
                1 => format!("({left} and {right})"),
                _ => format!("({left} or {right})"),
            };
        }
        match self.below(10) {
            0 => self.of(&["o", "o is null", "t is not null", "late is null", "n is null"]).to_owned(),
            1 => format!("t like '{}'", self.of(&["%1%", "row%", "%9", "r_w%", "row 1", "%w%2%"])),
            2 => format!("c {} '{}'", self.of(&["=", "<>"]), self.of(&["x", "yy  ", "q"])),
            3 => format!("t {} '{}'", self.of(&["=", "<>", "<", ">="]), self.of(&["row 7", "row 70", ""])),
            4 => format!("d {} date '2000-01-{}'", self.of(&["<", "=", ">="]), self.below(28) + 1),
            5 => self.of(&["k in (1, 2, 5)", "k not in (3, 4)", "c in ('x', 'q')", "a = s"]).to_owned(),
            6 => "d < date '2000-01-10' + interval '1 week'".to_owned(),
            7 => format!("late {} 5", self.of(&["=", "<"])),
            _ => {
                let ty = self.of(&["smallint", "int", "bigint", "float8", "numeric"]);
                let op = self.of(&["=", "<>", "<", "<=", ">", ">="]);
                format!("{} {op} {}", self.number(depth, ty), self.number(depth, ty))
            }
        }
    }

    pub(super) fn aggregate(&mut self) -> String {
        let ty = self.of(&["smallint", "int", "bigint", "float8", "numeric"]);
        let call = match self.below(7) {
            0 => "count(*)".to_owned(),
            1 => format!("count({})", self.of(&["a", "t", "late", "arr"])),
            2 => format!("{}({})", self.of(&["min", "max"]), self.of(&["d", "a", "f", "n", "t"])),
            _ => format!("{}({})", self.of(&["sum", "avg", "min", "max"]), self.number(2, ty)),
        };
        if self.chance(4) { format!("{call} filter (where {})", self.condition(0)) } else { call }
    }
}

async fn filled(rows: u32) -> Client {
    let mut c = fresh().await;
    c.run(&[
        "create table v (a int, b bigint, s smallint, k int, f float8, n numeric, m numeric(10,2), d date, t text, c char(5), \
         o bool, arr int[])",
        &format!(
            "insert into v select case when i % 11 > 0 then i - 500 end, i::bigint * i, i % 300, i % 6,
               case when i % 13 > 0 then (i - 700) / 8.0 end, case when i % 7 > 0 then (i - 100) / 8.0 end,
               (i % 1000) / 4.0, date '2000-01-01' + i % 40, 'row ' || i % 100,
               case i % 4 when 0 then 'x' when 1 then 'yy' when 2 then 'q' end,
               case i % 3 when 0 then true when 1 then false end, case when i % 2 = 0 then array[i] end
             from generate_series(1, {rows}) i"
        ),
        // Mix rows that predate an added column with rows that store it.
        "alter table v add column late int default 5",
        "insert into v (a, k, n, late) values (1, 2, 1.5, 1), (1, 2, 1.50, null), (null, null, null, 7)",
        "update v set a = a + 1 where k = 3",
        "delete from v where k = 4 and a % 5 = 0",
    ])
    .await;
    c
}

async fn both(c: &mut Client, list: &str, rest: &str) {
    let by_columns = c.try_sql(&format!("select {list} from v {rest}")).await;
    let by_rows = c.try_sql(&format!("select {list} from (select * from v offset 0) v {rest}")).await;
    let sorted = |answer: SqlResult<String>| {
        let mut lines: Vec<String> =
            answer.map_err(|error| error.sqlstate)?.lines().map(str::to_owned).collect();
        lines.sort();
        Ok::<_, &str>(lines)
    };
    // Which of several errors occurs first depends on the batch size.
    match (sorted(by_columns), sorted(by_rows)) {
        (Err(_), Err(_)) => {}
        (ours, wanted) => assert_eq!(ours, wanted, "select {list} from v {rest}"),
    }
}

#[tokio::test]
async fn random_aggregations_have_the_same_answers_by_columns_and_by_rows() {
    let mut c = filled(ROWS).await;
    let mut rng = Prng(0x5eed_1234_abcd_0001);
    for _ in 0..by_tier(60, 100, 200) {
        let mut list = vec![rng.aggregate()];
        while rng.chance(2) {
            list.push(rng.aggregate());
        }
        let mut rest = String::new();
        if rng.chance(2) {
            rest += &format!(" where {}", rng.condition(2));
        }
        if rng.chance(2) {
            let mut keys = vec![rng.of(&["k", "t", "c", "d", "o", "m", "s", "n", "f", "k + 1"])];
            if rng.chance(2) {
                keys.push(rng.of(&["late", "a % 3", "b"]));
            }
            list.splice(0..0, keys.iter().map(|key| (*key).to_owned()));
            rest += &format!(" group by {}", keys.join(", "));
        }
        both(&mut c, &list.join(", "), &rest).await;
    }
}

#[tokio::test]
async fn random_filters_keep_the_same_rows() {
    let mut c = filled(ROWS).await;
    let mut rng = Prng(77);
    for _ in 0..by_tier(25, 50, 100) {
        let condition = rng.condition(2);
        both(&mut c, "*", &format!("where {condition}")).await;
    }
}

#[tokio::test]
async fn errors_are_those_of_the_row_that_has_them() {
    let mut c = filled(100).await;
    assert_eq!(
        c.err("select sum(1 / (k - 2)) from v").await.sqlstate,
        sextant_values::sqlstate::DIVISION_BY_ZERO
    );
    assert_eq!(c.err("select sum(a * 2000000000) from v").await.message, "integer out of range");
    assert_eq!(c.err("select sum(b + 9223372036854775807) from v").await.message, "bigint out of range");
    c.check(&[
        // Later expressions are not evaluated for rows that the filter rejects.
        ("select count(1 / (k - 2)) from v where k <> 2 and 1 / (k - 2) < 5", "79"),
        ("select sum(case when k <> 2 then 6 / (k - 2) end) > 0 from v", "t"),
        ("select sum(a), avg(n), min(f), max(d), count(*) from v where false", "-|-|-|-|0"),
        ("select k, sum(a) from v where false group by k", ""),
    ])
    .await;
}

#[tokio::test]
async fn numbers_that_are_none_and_sums_that_are_long_are_right() {
    let mut c = fresh().await;
    c.run(&[
        "create table w (g int, n numeric, f float8, b bigint)",
        "insert into w select i % 2, i, i, 9223372036854775807 from generate_series(1, 3000) i",
        "insert into w values (1, 'nan', 'infinity', 1), (0, 123456789012345678901234567890.5, '-0', 2)",
        "insert into w select 0, 1.25, 1, 1 from generate_series(1, 2000)",
    ])
    .await;
    c.check(&[
        ("select g, sum(n), max(f), sum(b) from w group by g order by g",
         "0|123456789012345678901236821890.50|3000|13835058055282163712502\n1|NaN|Infinity|13835058055282163710501"),
    ])
    .await;
}

#[tokio::test]
async fn groups_that_do_not_fit_are_counted_all_the_same() {
    let mut c = fresh().await;
    c.run(&[
        "create table g (a int, t text)",
        "insert into g select i % 20000, 'text ' || i % 20000 from generate_series(1, 60000) i",
        "set work_mem = '64kB'",
    ])
    .await;
    let groups =
        "select count(*), min(n), max(n), sum(s) from (select t, count(*) n, sum(a) s from g group by t) g";
    c.check(&[(groups, "20000|3|3|599970000")]).await;
}

#[tokio::test]
async fn a_snapshot_is_seen_by_columns_too() {
    let mut c = filled(2000).await;
    let before = c.sql("select count(*), sum(a), sum(b) from v").await;
    let mut other = Client::new(&c.db);
    c.begin(Isolation::RepeatableRead);
    assert_eq!(c.sql("select count(*), sum(a), sum(b) from v").await, before);
    other.run(&["update v set a = 0, b = 0", "delete from v where k = 1"]).await;
    assert_eq!(c.sql("select count(*), sum(a), sum(b) from v").await, before);
    c.rollback();
    assert_eq!(c.sql("select sum(a), sum(b) from v").await, "0|0");
    // The scan also sees the transaction's own writes.
    c.begin(Isolation::ReadCommitted);
    c.sql("insert into v (a, b) values (5, 6)").await;
    assert_eq!(c.sql("select sum(a), sum(b) from v").await, "5|6");
    c.rollback();
}

#[tokio::test]
async fn intervals_are_added_as_in_postgresql() {
    let mut c = fresh().await;
    c.run(&[
        "create table w as select timestamp '2024-03-30' + i * interval '1 minute' as at from generate_series(1, 3000) i",
        "insert into w values (null), ('infinity'), ('-infinity'), ('9999-12-31')",
        "set timezone = 'Europe/Berlin'",
    ])
    .await;
    c.check(&[
        (
            "select min(at + interval '1 day -2 hours'), max(at - interval '36 hours') from w where isfinite(at)",
            "2024-03-30 22:01:00|9999-12-29 12:00:00",
        ),
        (
            "select min(at + interval '1 day'), max(at - interval '1 day'), count(at + interval '1 second') from w",
            "-infinity|infinity|3003",
        ),
        // Daylight saving time starts on 31 March.
        (
            "select min(at::timestamptz + interval '2 days')::timestamp, \
             min(at::timestamptz + interval '48 hours')::timestamp, min(at + interval '1 month') \
             from w where isfinite(at)",
            "2024-04-01 00:01:00|2024-04-01 01:01:00|2024-04-30 00:00:00",
        ),
    ])
    .await;
    let error = c.err("select count(at - interval '2500000 days') from w").await;
    assert_eq!(error.message, "timestamp out of range");
}

#[tokio::test]
async fn a_scan_compares_a_date_with_a_timestamp_as_two_dates() {
    let mut c = filled(100).await;
    c.sql(
        "insert into v (d) values ('infinity'), ('-infinity'), ('5000000-01-01'), ('1999-12-30'), ('1999-12-31')",
    )
    .await;
    for time in ["2000-01-05", "2000-01-05 00:00:01", "1999-12-31", "1999-12-30 23:00", "infinity"] {
        for op in ["<", "<=", "=", "<>", ">=", ">"] {
            both(&mut c, "d", &format!("where d {op} timestamp '{time}'")).await;
            both(&mut c, "d", &format!("where not timestamp '{time}' {op} d")).await;
        }
    }
    let plan = c.sql("explain select a from v where d < date '2000-01-05' + interval '12 hours'").await;
    assert!(plan.contains("(d <= '2000-01-05'::date)"), "{plan}");
}
