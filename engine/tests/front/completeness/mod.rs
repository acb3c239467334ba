//! Compares a volume of each version with the list of PostgreSQL's built-in objects in `postgresN.txt`, which `record.sql` prints.
//!
//! Each entry must give PostgreSQL's result, or stand in `omissions.txt` below a comment with the reason. A line there
//! stands for all entries that start with it, and none of them may work. The result of a column, function, operator, cast or
//! type is its type. The answer files test the values.

use std::collections::BTreeMap;

use tokio_postgres::Client;

use crate::front::harness::Front;

fn read(name: &str) -> String {
    let path = format!("{}/tests/front/completeness/{name}", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).expect("the list is readable")
}

/// Returns Sextant's result for an entry, or its error.
async fn result(client: &Client, kind: &str, entry: &str) -> Result<String, tokio_postgres::Error> {
    let described = match kind {
        "rows" => {
            let rows = client.query(&format!("select 1 from {entry} limit 1"), &[]).await?;
            return Ok(if rows.is_empty() { "none" } else { "some" }.to_owned());
        }
        "setting" => {
            let row = client.query_one("select vartype from pg_settings where name = $1", &[&entry]).await?;
            return row.try_get(0);
        }
        "key" => {
            let (relation, columns) = entry.split_once(' ').expect("a key has columns");
            let duplicates = format!("select from {relation} group by {columns} having count(*) > 1");
            if !client.query(&duplicates, &[]).await?.is_empty() {
                return Ok("duplicates".to_owned());
            }
            // Only a primary key determines the other columns of a group.
            let is_primary =
                client.prepare(&format!("select * from {relation} group by {columns}")).await.is_ok();
            return Ok(if is_primary { "p" } else { "u" }.to_owned());
        }
        "option" => {
            if entry.starts_with("copy t from") {
                let sink = client.copy_in::<_, bytes::Bytes>(entry).await?;
                drop(sink);
            } else if entry.starts_with("copy") {
                drop(client.copy_out(entry).await?);
            } else {
                client.batch_execute(entry).await?;
            }
            return Ok("accepted".to_owned());
        }
        "column" => {
            let (relation, column) = entry.rsplit_once('.').expect("a column has a relation");
            format!("select {column} from {relation}")
        }
        _ => format!("select {entry}"),
    };
    Ok(client.prepare(&described).await?.columns()[0].type_().name().to_owned())
}

/// Checks the entries and omissions of these kinds in every version.
async fn compare(kinds: &[&str]) {
    let front = Front::start().await;
    let objects = "create type mood as enum ('calm'); create type pair as (a int, b int); \
                   create table t (a int); create unique index t_pkey on t (a); create extension pg_stat_statements";
    front.connect().await.batch_execute(objects).await.unwrap();
    let omissions = read("omissions.txt");
    let is_wanted = |line: &&str| line.split([' ', '\t']).next().is_some_and(|kind| kinds.contains(&kind));
    let mut uses: BTreeMap<&str, usize> = omissions.lines().filter(is_wanted).map(|line| (line, 0)).collect();
    let (mut faults, mut working) = (Vec::new(), 0);
    for version in [15, 17, 18] {
        let raise = format!("select sextant_set_postgres_version({version})");
        front.connect().await.batch_execute(&raise).await.unwrap();
        let client = front.connect().await;
        for line in read(&format!("postgres{version}.txt")).lines().filter(is_wanted) {
            let [kind, entry, expected] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
            let found = result(&client, kind, entry).await.unwrap_or_else(|error| {
                error.as_db_error().map_or_else(|| error.to_string(), |error| error.message().to_owned())
            });
            // The semicolon lets an omission match the end of an entry.
            let name = format!("{kind} {entry};");
            let omission = uses.iter_mut().find(|(start, _)| name.starts_with(**start));
            // A key that contains the primary key is unique too.
            match (found == expected || kind == "key" && found == "p", omission) {
                (true, None) => working += 1,
                // This setting has another type only in version 18.
                (true, Some(_)) if entry == "log_connections" => {}
                (true, Some((start, _))) => {
                    faults.push(format!("{version}: {name} works, but is omitted by: {start}"))
                }
                (false, Some((_, count))) => *count += 1,
                (false, None) => {
                    faults.push(format!("{version}: {name} should give {expected}, but gives: {found}"))
                }
            }
        }
    }
    faults.extend(
        uses.iter().filter(|(_, count)| **count == 0).map(|(start, _)| format!("{start} omits nothing")),
    );
    assert!(faults.is_empty(), "omissions.txt does not describe this build:\n{}", faults.join("\n"));
    assert!(working > 100, "only {working} entries were compared");
}

#[tokio::test(flavor = "multi_thread")]
async fn system_relations_work_or_are_omitted() {
    compare(&["column", "rows", "key"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn functions_work_or_are_omitted() {
    compare(&["function"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn types_and_operators_work_or_are_omitted() {
    compare(&["type", "cast", "operator"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_exist_or_are_omitted() {
    compare(&["setting"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn options_of_utility_commands_work_or_are_omitted() {
    compare(&["option"]).await;
}

#[test]
fn every_omission_has_a_reason() {
    for paragraph in read("omissions.txt").split("\n\n") {
        assert!(paragraph.starts_with("# "), "no reason is given for:\n{paragraph}");
    }
}

/// Tables and definitions can hold the OID of a function, so the OIDs of a release must keep their meaning.
#[tokio::test(flavor = "multi_thread")]
async fn released_functions_keep_their_oids() {
    let front = Front::start().await;
    let client = front.connect().await;
    let released = include_str!("../../../functions/src/builtin_functions.txt");
    let (oids, signatures): (Vec<u32>, Vec<&str>) = released
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with("version "))
        .map(|line| {
            line.split_once(' ').map(|(oid, signature)| (oid.parse::<u32>().unwrap(), signature)).unwrap()
        })
        .unzip();
    let moved = "select signature from unnest($1::oid[], $2::text[]) as released (oid, signature) \
                 where translate(oid::regprocedure::text, '\"', '') <> translate(signature, '\"', '')";
    let moved = client.query(moved, &[&oids, &signatures]).await.unwrap();
    let moved: Vec<String> = moved.iter().map(|row| row.get(0)).collect();
    assert!(oids.len() > 1000 && moved.is_empty(), "{moved:?}");
    // Generations do not protect the calls of aggregates and window functions.
    let rivals = "select new.oid::regprocedure::text from pg_proc new \
                  join pg_proc old using (proname, pronargs) where old.oid = any ($1) \
                  and new.oid <> all ($1) and (old.prokind <> 'f' or new.prokind <> 'f')";
    let rivals: Vec<String> =
        client.query(rivals, &[&oids]).await.unwrap().iter().map(|row| row.get(0)).collect();
    assert!(rivals.is_empty(), "these overloads could take over calls in stored definitions: {rivals:?}");
}
