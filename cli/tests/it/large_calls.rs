//! Calls every built-in function, operator and cast with large arguments, and checks that each obeys `statement_timeout`.
//!
//! The tiers before the long one run a sample of the calls.
//! `SEXTANT_ARGUMENT_MIB=64` selects the size and the strict tolerance of `.ci/long`, which needs an idle machine.
//! `SEXTANT_CALLS=A;B` runs only the calls that contain one of these texts, and `SEXTANT_PORT` uses a running engine.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use sextant_testkit::cluster::Volume;
use sextant_testkit::{DEADLINE, by_tier, connect_to};
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

/// How long a call runs before its timeout, after its arguments have been read.
const CALL_TIME: Duration = Duration::from_millis(40);

/// Returns how long an abandoned call may go on. Only the long tier has the machine to itself.
fn linger_max() -> Duration {
    by_tier(DEADLINE, DEADLINE, Duration::from_secs(30))
}

/// The column of the table `large` for each type that can be large.
fn large_column(ty: &str) -> Option<&'static str> {
    Some(match ty {
        "text" | "character" | "citext" | "\"any\"" | "anyelement" | "anycompatible" | "anynonarray" => {
            "words"
        }
        "bytea" => "bytes",
        "json" => "document",
        "jsonb" => "binary_document",
        "anyarray" | "anycompatiblearray" | "integer[]" => "numbers",
        "text[]" => "texts",
        "bit" | "bit varying" => "bits",
        "numeric" => "digits",
        "tsvector" => "vector",
        "tsquery" => "query",
        "polygon" => "polygon",
        "path" => "path",
        "hstore" => "pairs",
        "anymultirange" => "ranges",
        _ => return None,
    })
}

/// Returns a small value of a type. `number` is the value of an integer.
fn small_value(ty: &str, number: i64) -> String {
    let literal = match ty {
        "integer" | "bigint" => return format!("{number}::{ty}"),
        "\"any\"" | "anyelement" | "anycompatible" | "anynonarray" => return "'a'::text".to_owned(),
        "anyarray" | "anycompatiblearray" => return "ARRAY[1]".to_owned(),
        "anyrange" => return "int4range(1, 5)".to_owned(),
        "anymultirange" => return "int4multirange(int4range(1, 5))".to_owned(),
        "text" | "character" | "citext" | "bytea" | "name" | "tsvector" | "tsquery" => "a",
        "text[]" | "integer[]" => "{1}",
        "json" | "jsonb" => "{}",
        "jsonpath" => "$.** ? (@ == $[last].a)",
        "regconfig" => "english",
        "hstore" => "a=>b",
        "point" => "(1,1)",
        "circle" => "<(1,1),1>",
        "box" | "lseg" | "line" | "path" | "polygon" => "((0,0),(1,1))",
        "date" | "timestamp with time zone" | "timestamp without time zone" => "2020-01-01",
        _ => "1",
    };
    format!("'{literal}'::{ty}")
}

async fn create_values(client: &Client, bytes: usize) {
    let points =
        format!("(SELECT string_agg(point(n, n % 7)::text, ',') FROM generate_series(1, {}) n)", bytes / 256);
    let document = format!("'[' || repeat('{{\"a\": \"some words of text\"}},', {}) || '1]'", bytes / 32);
    let statement = format!(
        "CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE EXTENSION pg_trgm; CREATE EXTENSION pgcrypto;
         CREATE EXTENSION unaccent; CREATE EXTENSION fuzzystrmatch;
         CREATE TABLE large (words text, bytes bytea, document json, binary_document jsonb, numbers int[], texts text[], bits varbit,
             digits numeric, vector tsvector, query tsquery, polygon polygon, path path, pairs hstore, ranges int4multirange);
         INSERT INTO large SELECT repeat('a lazy föx ', {bytes} / 12), repeat('a', {bytes})::bytea, ({document})::json,
             ({document})::jsonb, ARRAY(SELECT generate_series(1, {bytes} / 32)), ARRAY(SELECT generate_series(1, {bytes} / 64)::text),
             repeat('01', {bytes} / 2)::varbit, repeat('97', 30000)::numeric,
             (SELECT string_agg('w' || n || ':' || n % 9999 + 1, ' ') FROM generate_series(1, 50000) n)::tsvector,
             (SELECT string_agg('w' || n, ' | ') FROM generate_series(1, 500) n)::tsquery, {points}::polygon, {points}::path,
             (SELECT hstore(array_agg(n::text), array_agg('v'::text)) FROM generate_series(1, {bytes} / 128) n),
             (SELECT range_agg(int4range(3 * n, 3 * n + 1)) FROM generate_series(1, {bytes} / 256) n)"
    );
    client.batch_execute(&statement).await.expect("the large values");
}

/// Returns the calls, each with the columns that it reads.
async fn calls(client: &Client) -> BTreeSet<(BTreeSet<&'static str>, String)> {
    let signatures = "
        SELECT format('%I(', proname), ', ', ')', ARRAY(SELECT unnest(proargtypes::oid[])::regtype::text) FROM pg_proc p
        WHERE prokind <> 'w' AND proname <> 'pg_terminate_backend' AND NOT EXISTS (SELECT FROM pg_operator WHERE oprcode::oid = p.oid)
        UNION SELECT CASE oprleft WHEN 0 THEN oprname || ' ' ELSE '' END, ' ' || oprname || ' ', '',
            array_remove(ARRAY[oprleft, oprright], 0)::regtype[]::text[] FROM pg_operator
        UNION SELECT '', '', '::' || casttarget::regtype, ARRAY[castsource::regtype::text] FROM pg_cast
        UNION SELECT '', '', '::text::' || oid::regtype, ARRAY[oid::regtype::text] FROM pg_type WHERE typtype IN ('b', 'm')
        UNION SELECT '', '', '::' || oid::regtype, ARRAY['text'] FROM pg_type WHERE typtype IN ('b', 'r', 'm') AND typcategory <> 'A'";
    let mut all = BTreeSet::new();
    for row in client.query(signatures, &[]).await.expect("the signatures") {
        let ((before, between, after), types): ((&str, &str, &str), Vec<String>) =
            ((row.get(0), row.get(1), row.get(2)), row.get(3));
        let can_be_large: Vec<usize> =
            (0..types.len()).filter(|n| large_column(&types[*n]).is_some()).collect();
        // All arguments are large, or one is, or none is but the integers ask for a large result.
        let mut choices = vec![(can_be_large.clone(), 2), (Vec::new(), 200_000_000)];
        choices.extend(can_be_large.iter().take(2).map(|n| (vec![*n], 2)));
        for (large, number) in choices {
            let column = |n: usize| large_column(&types[n]).filter(|_| large.contains(&n));
            let arg = |n: usize| match (column(n), types[n].as_str()) {
                (Some(column), ty @ ("citext" | "character")) => {
                    format!("{column}::{}", ty.replace("character", "bpchar"))
                }
                (Some(column), _) => column.to_owned(),
                (None, ty) => small_value(ty, number),
            };
            let args: Vec<String> = (0..types.len()).map(arg).collect();
            if !large.is_empty() || types.iter().any(|ty| ty == "integer" || ty == "bigint") {
                all.insert((
                    (0..types.len()).filter_map(column).collect(),
                    format!("{before}{}{after}", args.join(between)),
                ));
            }
        }
    }
    all
}

/// Runs a statement under a timeout, and returns how long it took and its error.
async fn timed(client: &Client, statement: &str, timeout: Duration) -> (Duration, Option<SqlState>) {
    client
        .batch_execute(&format!("SET statement_timeout = {}", timeout.as_millis()))
        .await
        .expect("the session goes on");
    let started = Instant::now();
    let error = client.batch_execute(statement).await.err();
    (started.elapsed(), error.map(|error| error.code().cloned().unwrap_or(SqlState::CONNECTION_FAILURE)))
}

#[tokio::test(flavor = "multi_thread")]
async fn every_function_obeys_the_statement_timeout() {
    let setting = |name| std::env::var(name).ok();
    let mebibytes: Option<usize> =
        setting("SEXTANT_ARGUMENT_MIB").map(|size| size.parse().expect("a number"));
    let tolerance = if mebibytes.is_some() {
        Duration::from_millis(200)
    } else {
        by_tier(DEADLINE, DEADLINE, Duration::from_secs(10))
    };
    let port = setting("SEXTANT_PORT").map(|port| port.parse().expect("a port"));
    let volume = port.is_none().then(Volume::started);
    let port = port.or(volume.as_ref().map(|volume| volume.port())).expect("an engine");
    let mut client = connect_to(port).await;
    if client.batch_execute("SELECT FROM large").await.is_err() {
        create_values(&client, mebibytes.map_or(300 << 10, |size| size << 20)).await;
    }
    let wanted = setting("SEXTANT_CALLS").unwrap_or_default();
    let (mut read_times, mut faults) = (BTreeMap::new(), Vec::new());
    let (mut count, mut timeouts, mut latest) = (0, 0, Duration::ZERO);
    let mut longest = (Duration::ZERO, String::new());
    let (all, step) =
        (calls(&client).await, if wanted.is_empty() && mebibytes.is_none() { by_tier(13, 7, 1) } else { 1 });
    assert!(all.len() > 1000, "{} calls", all.len());
    let chosen = all.into_iter().filter(|(_, call)| wanted.split(';').any(|text| call.contains(text)));
    for (columns, call) in chosen.step_by(step) {
        let mut timeout = CALL_TIME;
        for column in columns {
            if !read_times.contains_key(column) {
                let read = format!("SELECT num_nulls({column}) FROM large");
                let (first, second) =
                    (timed(&client, &read, linger_max()).await, timed(&client, &read, linger_max()).await);
                read_times.insert(column, first.0.min(second.0));
            }
            timeout += read_times[column];
        }
        let (took, error) =
            timed(&client, &format!("SELECT count(v) FROM (SELECT {call} FROM large) q (v)"), timeout).await;
        (count, latest) = (count + 1, latest.max(took.saturating_sub(timeout)));
        let mut report = |fault: String| {
            eprintln!("{call}: {fault}");
            faults.push(format!("{call}: {fault}"));
        };
        if took > timeout + tolerance {
            report(format!("ended {:?} after its timeout", took - timeout));
        }
        if error == Some(SqlState::INTERNAL_ERROR) || error == Some(SqlState::CONNECTION_FAILURE) {
            report(format!("failed with {error:?}"));
            client = connect_to(port).await;
        } else if error == Some(SqlState::QUERY_CANCELED) {
            timeouts += 1;
            // A session's next large call waits for its abandoned one.
            let (lingered, error) = timed(&client, "SELECT length(repeat('a', 2100000))", linger_max()).await;
            longest = longest.max((lingered, call.clone()));
            if let Some(error) = error {
                report(format!("the next large call failed with {} after {lingered:?}", error.code()));
                client = connect_to(port).await;
            }
        }
    }
    eprintln!("{count} calls, {timeouts} timed out; the latest ended {latest:?} after its timeout");
    eprintln!("the longest abandoned call was {}, which went on for {:?}", longest.1, longest.0);
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(!wanted.is_empty() || timeouts > 10 / step, "{count} calls, {timeouts} timeouts");
    volume.into_iter().for_each(|mut volume| volume.stop());
}
