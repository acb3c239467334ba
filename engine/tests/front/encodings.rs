//! Tests client encodings other than UTF-8.

use crate::front::harness::Front;
use crate::front::raw::{Raw, bind, execute, message, parse, query, sync};

fn latin(sql: &str) -> Vec<u8> {
    let bytes: Vec<u8> = sql.chars().map(|c| u8::try_from(c).expect("of Latin 1")).chain([0]).collect();
    message('Q', &bytes)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_speaks_its_clients_encoding() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[("client_encoding", "LATIN1")]).await;
    raw.ask(&latin("create table größe (é text); insert into größe values ('naïve')")).await;
    let (tags, reported) = raw.ask(&latin("select é from größe")).await;
    assert_eq!(tags, "TDCZ");
    assert_eq!((&reported[0].body[2..4], &reported[1].body[6..]), (&b"\xe9\0"[..], &b"na\xefve"[..]));
    // Text parameters, in both text and binary format.
    let whole =
        [parse("", "select length($1::text), $1::text"), bind("", "", &["x"]), execute("", 0), sync()];
    assert_eq!(raw.ask(&whole.concat()).await.0, "12DCZ");
    let (_, reported) = raw.ask(&latin("select 1 as x, ü from größe")).await;
    assert!(reported[0].body.windows(3).any(|some| some == b"\"\xfc\""), "the message names the column");
    let (_, reported) = raw.ask(&latin("select chr(8364)")).await;
    let error = reported.iter().find(|m| m.tag == 'E').expect("there is no euro sign in it");
    assert_eq!(error.field('C').as_deref(), Some("22P05"));
    let (_, reported) = raw.ask(&latin("set client_encoding = 'UTF8'")).await;
    assert!(reported.iter().any(|m| m.tag == 'S' && m.body.ends_with(b"UTF8\0")));
    let (_, reported) = raw.ask(&query("select é from größe")).await;
    assert_eq!(&reported[1].body[6..], "naïve".as_bytes());
}

#[tokio::test(flavor = "multi_thread")]
async fn text_inside_binary_values_is_in_the_clients_encoding() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[("client_encoding", "LATIN1")]).await;
    raw.ask(&latin(
        "create type drink as enum ('café'); create type note as (t text, d drink[], b bytea);
         create table t (d drink, a text[], n note, j jsonb, v tsvector, q tsquery);
         insert into t values ('café', '{é,NULL}', row('é', '{café}', '\\xe9'), '{\"é\": 1}', 'é:1', 'é <-> à')",
    ))
    .await;
    let (_, reported) = raw.ask(&latin("copy t to stdout (format binary)")).await;
    let data: Vec<u8> = reported.iter().filter(|m| m.tag == 'd').flat_map(|m| m.body.clone()).collect();
    assert_eq!(data.iter().filter(|byte| **byte == 0xe9).count(), 8);
    assert!(!data.contains(&0xc3), "nothing is UTF-8");
    // A binary cursor sends the same values.
    let (_, fetched) = raw.ask(&latin("declare c binary cursor with hold for table t; fetch c")).await;
    let row = &fetched.iter().find(|m| m.tag == 'D').expect("a row").body;
    assert!(data.windows(row.len()).any(|some| some == &row[..]));
    let copy = [latin("copy t from stdin (format binary)"), message('d', &data), message('c', &[])];
    assert_eq!(raw.ask(&copy.concat()).await.0, "GCZ");
    let (_, reported) = raw.ask(&latin("select count(*) || ' ' || count(distinct t::text) from t")).await;
    assert_eq!(&reported[1].body[6..], b"2 1");
    // One binary parameter, and a binary result.
    let binary = message('B', b"\0\0\0\x01\0\x01\0\x01\0\0\0\x04caf\xe9\0\x01\0\x01");
    let (_, reported) =
        raw.ask(&[parse("", "select $1::drink"), binary, execute("", 0), sync()].concat()).await;
    assert_eq!(&reported[2].body[6..], b"caf\xe9");
}
