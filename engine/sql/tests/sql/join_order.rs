//! Tests that reordering joins does not change the result.

use super::*;

/// A generator of small pseudo-random numbers.
struct Prng(u64);

impl Prng {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }
}

/// The rows of a table with the columns `a` and `b`.
type Rows = Vec<[Option<i64>; 2]>;

/// A join condition: a (table, column) pair, a flag that chooses `=` or `<`, and another pair.
type Condition = ((usize, usize), bool, (usize, usize));

/// Counts the combinations of rows that satisfy the conditions.
fn joined(tables: &[Rows], conditions: &[Condition]) -> usize {
    fn count(tables: &[Rows], conditions: &[Condition], chosen: &mut Vec<[Option<i64>; 2]>) -> usize {
        if chosen.len() == tables.len() {
            return 1;
        }
        let mut found = 0;
        for row in &tables[chosen.len()] {
            chosen.push(*row);
            let holds = |((t, c), equal, (u, d)): &Condition| {
                if *t >= chosen.len() || *u >= chosen.len() {
                    return true;
                }
                match (chosen[*t][*c], chosen[*u][*d]) {
                    (Some(a), Some(b)) => {
                        if *equal {
                            a == b
                        } else {
                            a < b
                        }
                    }
                    _ => false,
                }
            };
            if conditions.iter().all(holds) {
                found += count(tables, conditions, chosen);
            }
            chosen.pop();
        }
        found
    }
    count(tables, conditions, &mut Vec::new())
}

#[tokio::test]
async fn any_order_gives_the_same_rows() {
    let mut c = fresh().await;
    let mut rng = Prng(7);
    let sizes = [3, 40, 12, 25, 8, 30];
    let mut tables: Vec<Rows> = Vec::new();
    for (n, size) in sizes.into_iter().enumerate() {
        let key = if n % 2 == 0 { "primary key" } else { "" };
        c.run(&[&format!("create table t{n} (id int {key}, a int, b bigint)")]).await;
        let mut rows = Rows::new();
        for id in 0..size {
            let mut value = |bound| Some(rng.below(bound) as i64).filter(|n| *n > 0);
            rows.push([value(8), value(15)]);
            let [a, b] = rows[id].map(|value| value.map_or("null".to_owned(), |n| n.to_string()));
            c.run(&[&format!("insert into t{n} values ({id}, {a}, {b})")]).await;
        }
        if n % 3 == 1 {
            c.run(&[&format!("create index on t{n} (a)"), &format!("create index on t{n} (b, a)")]).await;
        }
        tables.push(rows);
    }
    for round in 0..60 {
        if round == 30 {
            c.run(&["analyze"]).await;
        }
        let count = 2 + rng.below(4) as usize;
        let mut of: Vec<usize> = (0..sizes.len()).collect();
        (0..of.len()).for_each(|n| of.swap(n, rng.below(6) as usize));
        of.truncate(count);
        let mut conditions: Vec<Condition> = Vec::new();
        for t in 1..count {
            let other = rng.below(t as u64) as usize;
            let (c, d) = (rng.below(2) as usize, rng.below(2) as usize);
            conditions.push(((t, c), rng.below(5) > 0, (other, d)));
            if rng.below(3) == 0 {
                conditions.push(((t, 1 - c), true, (other, d)));
            }
        }
        let name = |(t, c): (usize, usize)| format!("x{t}.{}", ["a", "b"][c]);
        let shown = conditions
            .iter()
            .map(|(a, equal, b)| format!("{} {} {}", name(*a), if *equal { "=" } else { "<" }, name(*b)));
        let shown = shown.collect::<Vec<_>>().join(" and ");
        let from = (0..count).map(|n| format!("t{} x{n}", of[n])).collect::<Vec<_>>().join(", ");
        let ids = (0..count).map(|n| format!("x{n}.id")).collect::<Vec<_>>().join(", ");
        let rows: Vec<Rows> = of.iter().map(|n| tables[*n].clone()).collect();
        let wanted = joined(&rows, &conditions);
        let sql = format!("select count(*), count(distinct ({ids})) from {from} where {shown}");
        assert_eq!(
            c.sql(&sql).await,
            format!("{wanted}|{wanted}"),
            "{sql}\n{}",
            c.sql(&format!("explain {sql}")).await
        );
        // Repeat the join inside a subquery, and check that all columns keep their positions.
        let inner = format!("select x0.id as first, x0.a * 2 as twice, x1.* from {from} where {shown}");
        let sql = format!(
            "select count(*), count(q.b), count(t.b) from ({inner}) q join t4 t on t.a * 2 = q.twice"
        );
        let flat = format!(
            "select count(*), count(x1.b), count(t.b) from {from} cross join t4 t where {shown} and t.a = x0.a"
        );
        assert_eq!(c.sql(&sql).await, c.sql(&flat).await, "{sql}");
    }
}

#[tokio::test]
async fn the_smallest_part_comes_first() {
    let mut c = fresh().await;
    c.run(&[
        "create table region (id int primary key, name text)",
        "create table nation (id int primary key, region int, name text)",
        "create table customer (id int primary key, nation int)",
        "create table orders (id int primary key, customer int, at date)",
        "insert into region select n, 'region ' || n from generate_series(1, 5) n",
        "insert into nation select n, n % 5 + 1, 'nation ' || n from generate_series(1, 25) n",
        "insert into customer select n, n % 25 + 1 from generate_series(1, 500) n",
        "insert into orders select n, n % 500 + 1, date '2026-01-01' + n % 300 from generate_series(1, 5000) n",
        "create index on orders (customer)",
        "analyze",
    ])
    .await;
    let sql = "select count(*) from orders o, customer c, nation n, region r where o.customer = c.id and c.nation = n.id \
               and n.region = r.id and r.name = 'region 2'";
    assert_eq!(c.sql(sql).await, "1000");
    let shown = c.sql(&format!("explain (analyze, costs off, timing off) {sql}")).await;
    // Either only the region's orders and customers are read, or each table is read once.
    let read = |table: &str| -> u64 {
        let lines = shown.lines().filter(|line| line.contains(&format!(" on {table} ")));
        lines.filter_map(|line| line.split_once("rows=")?.1.split(' ').next()?.parse::<u64>().ok()).sum()
    };
    assert!(read("orders") <= 5000 && read("customer") <= 500, "{shown}");
    // Check how EXPLAIN names an expression above a join.
    let shown = c.sql("explain (costs off) select n.name from nation n join region r on n.region = r.id order by r.name").await;
    assert!(shown.starts_with("Sort\n  Sort Key: r.name\n"), "{shown}");
}

#[tokio::test]
async fn what_every_way_asks_of_a_relation_is_asked_of_it_first() {
    let mut c = fresh().await;
    c.run(&[
        "create table nation (id int primary key, name text)",
        "create table customer (id int primary key, nation int)",
        "insert into nation select n, 'nation ' || n from generate_series(1, 25) n",
        "insert into customer select n, n % 25 + 1 from generate_series(1, 500) n",
        "analyze",
    ])
    .await;
    let sql = "select count(*) from customer c, nation n where c.nation = n.id \
               and (n.name = 'nation 3' and c.id < 100 or n.name = 'nation 7' and c.id > 400)";
    assert_eq!(c.sql(sql).await, "8");
    let shown = c.sql(&format!("explain (analyze, costs off, timing off) {sql}")).await;
    let read = |table: &str, rows: u32| shown.contains(&format!(" on {table} (actual rows={rows} loops=1)"));
    assert!(read("nation n", 2) && read("customer c", 199), "{shown}");
    // One branch of the OR has no condition on `nation`.
    let sql = "select count(*) from customer c, nation n where c.nation = n.id \
               and (n.name = 'nation 3' and c.id < 100 or c.id > 400)";
    assert_eq!(c.sql(sql).await, "104");
}

#[tokio::test]
async fn aggregates_of_others_are_grouped_once_where_no_index_leads() {
    let mut c = fresh().await;
    c.run(&[
        "create table item (part int, quantity int)",
        "create table part (id int primary key, brand int)",
        "insert into part select n, n % 7 from generate_series(1, 60) n",
        "insert into item select n % 50 + 1, n % 13 from generate_series(1, 600) n",
    ])
    .await;
    let queries = [
        "select count(*), sum(quantity) from item, part where part = id and brand = 3 \
         and quantity < (select 0.8 * avg(i.quantity) from item i where i.part = part.id)",
        "select count(*), sum(id) from part where (select count(*) from item where part = id) = 0",
        "select count(*), sum(id) from part where coalesce((select max(quantity) from item where part = id and quantity > 9), 5) = 5",
        "select count(*), sum(id) from part where brand < (select min(quantity) + 2 from item where part = id + 1)",
        "select count(*), sum(id) from part p where brand = (select count(*) from item where part < p.id)",
    ];
    let mut before = Vec::new();
    for sql in queries {
        let shown = plan(&mut c, sql).await;
        let is_grouped = !sql.contains("part < p.id");
        assert_eq!(
            shown.contains("HashAggregate") && !shown.contains("SubPlan"),
            is_grouped,
            "{sql}\n{shown}"
        );
        before.push(c.sql(sql).await);
    }
    c.run(&["create index on item (part)"]).await;
    for (sql, wanted) in queries.iter().zip(before) {
        assert!(plan(&mut c, sql).await.contains("SubPlan"), "{sql}");
        assert_eq!(c.sql(sql).await, wanted, "{sql}");
    }
}

#[tokio::test]
async fn the_catalog_gives_columns_as_they_were_made() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int, total numeric(10, 2), labels text[], day date, weight float8, note text)",
    ])
    .await;
    let shown = "id\ntotal\nlabels\nday\nweight\nnote";
    c.check(&[
        ("select column_name from information_schema.columns where table_name = 't'", shown),
        (
            "select attname from pg_attribute a join pg_type t on t.oid = atttypid join pg_class c on c.oid = attrelid \
             where relname = 't' and attnum > 0",
            shown,
        ),
    ])
    .await;
}

async fn plan(c: &mut Client, sql: &str) -> String {
    c.sql(&format!("explain (costs off) {sql}")).await
}

#[tokio::test]
async fn inner_joins_of_the_where_clause_precede_a_left_join() {
    let mut c = fresh().await;
    c.run(&[
        "create table facts as select n, n % 100 as d from generate_series(1, 2000) n",
        "create table extras as select n from generate_series(1, 2000, 2) n",
        "create table dims as select d, d % 10 as e from generate_series(0, 99) d",
        "create table kinds as select e from generate_series(0, 9) e",
        "analyze",
    ])
    .await;
    for from in [
        "facts f left join extras x on x.n = f.n, kinds k, dims d",
        "dims d, kinds k, facts f left join extras x on x.n = f.n",
    ] {
        let sql =
            format!("select count(*), count(x.n) from {from} where f.d = d.d and d.e = k.e and k.e < 2");
        let plan = c.sql(&format!("explain (costs off) {sql}")).await;
        assert!(plan.lines().nth(1).is_some_and(|line| line.contains("Left Join")), "{plan}");
        assert_eq!(c.sql(&sql).await, "400|200");
    }
}

#[tokio::test]
async fn the_joins_below_a_set_operation_are_vectorized() {
    let mut c = fresh().await;
    c.run(&[
        "create table facts as select n, n % 100 as d from generate_series(1, 3000) n",
        "create table dims as select d, d % 10 as e from generate_series(0, 99) d",
        "analyze",
        "set sextant.debug_vectorized = force",
    ])
    .await;
    let sql = "select count(*) from (select n from facts join dims using (d) where e < 2
        except select n from facts join dims using (d) where e > 0) rest";
    let plan = c.sql(&format!("explain (analyze, costs off) {sql}")).await;
    assert!(plan.matches("Vectorized: true").count() >= 4, "{plan}");
    assert_eq!(c.sql(sql).await, "300");
}
