//! Tests COPY with files from other systems, and the locations in its error messages.

use crate::front::harness::Front;
use crate::front::raw::{Message, Raw, message, query};

/// Sends data in pieces, and reads the answer.
async fn copy_in(raw: &mut Raw, sql: &str, data: &[u8]) -> Message {
    raw.send(&query(sql)).await;
    let first = raw.next().await.expect("an answer");
    if first.tag != 'G' {
        raw.until_ready().await;
        return first;
    }
    let mut bytes: Vec<u8> = data.chunks(7).flat_map(|piece| message('d', piece)).collect();
    bytes.extend(message('c', b""));
    let (_, reported) = raw.ask(&bytes).await;
    reported.into_iter().find(|m| m.tag != 'N').expect("an answer")
}

pub(crate) async fn rows(raw: &mut Raw, sql: &str) -> String {
    let (_, reported) = raw.ask(&query(&format!("copy ({sql}) to stdout"))).await;
    reported.iter().filter(|m| m.tag == 'd').map(Message::text).collect()
}

/// Starts a server, creates the table and returns a session.
pub(crate) async fn session(table: &str) -> (Front, Raw) {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    raw.ask(&query(table)).await;
    (front, raw)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trigger_sees_the_cursors_of_the_session() {
    let (_front, mut raw) = session(
        "create table t (a int); create function next_a() returns trigger language plpgsql as \
         $$ declare c refcursor := 'numbers'; begin fetch c into new.a; return new; end $$; \
         create trigger next_a before insert on t for each row execute function next_a(); \
         declare numbers cursor with hold for select generate_series(7, 9)",
    )
    .await;
    assert_eq!(copy_in(&mut raw, "copy t from stdin", b"0\n0\n").await.tag, 'C');
    assert_eq!(rows(&mut raw, "table t").await, "7\n8\n");
}

/// The expected results are PostgreSQL's.
#[tokio::test(flavor = "multi_thread")]
async fn errors_name_table_line_column_and_value() {
    let (_front, mut raw) = session(
        "create table p (id int primary key); create table t (a int unique, b text, c numeric(4,2) check (c > 0), \
         d int references p)",
    )
    .await;
    let long = format!("1\t{}", "z".repeat(120));
    for (sql, data, code, context) in [
        ("copy t (a, b) from stdin", "1\tx\ny\tz\n", "22P02", "COPY t, line 2, column a: \"y\""),
        ("copy t (a, b) from stdin", "1\n", "22P04", "COPY t, line 1: \"1\""),
        ("copy t (a) from stdin", &long, "22P04", &format!("COPY t, line 1: \"{}...\"", &long[..100])),
        ("copy t (a, b) from stdin", "1\tx\r\n2\ty\n", "22P04", "COPY t, line 2"),
        (
            "copy t (a, b) from stdin csv header",
            "a,b\n1,\"x\ny\nz\"\no,b\n",
            "22P02",
            "COPY t, line 5, column a: \"o\"",
        ),
        ("copy t (a, b) from stdin csv", "1,\"x\n", "22P04", "COPY t, line 1: \"1,\"x\n\""),
        ("copy t (a, c) from stdin csv", "1,1\n2,123\n", "22003", "COPY t, line 2, column c: \"123\""),
        ("copy t (a, c) from stdin csv", "1,1\n2,-1\n", "23514", "COPY t, line 2: \"2,-1\""),
        ("copy t (a) from stdin", "1\n2\n1\n3\n", "23505", "COPY t, line 3"),
        ("copy t (a) from stdin with (header match)", "b\n", "22P04", "COPY t, line 1: \"b\""),
    ] {
        let reported = copy_in(&mut raw, sql, data.as_bytes()).await;
        let told = (reported.field('C').unwrap_or_default(), reported.field('W').unwrap_or_default());
        assert_eq!(told, (code.to_owned(), context.to_owned()), "{sql}: {data:?}: {}", reported.text());
    }
    // Foreign keys are checked for all rows together, so the error has no line number.
    let reported = copy_in(&mut raw, "copy t (a, d) from stdin", b"1\t1\n").await;
    assert_eq!((reported.field('C').as_deref(), reported.field('W')), (Some("23503"), None));
    assert_eq!(rows(&mut raw, "select count(*) from t").await, "0\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn files_of_other_systems_are_read_or_refused() {
    let (_front, mut raw) = session("create table t (a int, b text)").await;
    let sql = "copy t from stdin csv header";
    assert_eq!(copy_in(&mut raw, sql, "a,b\r1,Zoë\r2,José\r".as_bytes()).await.text(), "COPY 2");
    let utf16: Vec<u8> = "\u{feff}a,b\r\n1,x\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let reported = copy_in(&mut raw, sql, &utf16).await;
    let message = "invalid byte sequence for encoding \"UTF8\": 0xff";
    assert_eq!(
        (reported.field('M').as_deref(), reported.field('W').as_deref()),
        (Some(message), Some("COPY t, line 1"))
    );
    let latin = "copy t from stdin with (format csv, encoding 'latin1')";
    assert_eq!(copy_in(&mut raw, latin, b"3,Caf\xe9\n").await.text(), "COPY 1");
    let windows = "copy t from stdin with (format csv, encoding 'WIN1252')";
    assert_eq!(copy_in(&mut raw, windows, b"4,\x80 12\n").await.text(), "COPY 1");
    assert_eq!(rows(&mut raw, "select b from t order by a").await, "Zoë\nJosé\nCafé\n€ 12\n");
    let (_, reported) = raw.ask(&query("copy (select 'é€') to stdout with (encoding 'win1252')")).await;
    assert_eq!(reported[1].body, b"\xe9\x80\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_options_do_what_they_say() {
    let (_front, mut raw) = session("create table t (a int, b text, c text default 'd')").await;
    for (options, data) in [
        ("(format csv, force_null (b), force_not_null (c))", "1,\"\",\n"),
        ("(format csv, header match)", "a,b,c\n2,x,y\n"),
        ("(format csv) where a > 3 and c <> ''", "3,x,y\n4,x,y\n"),
    ] {
        let reported = copy_in(&mut raw, &format!("copy t from stdin with {options}"), data.as_bytes()).await;
        assert_eq!(reported.text(), "COPY 1", "{options}");
    }
    assert_eq!(rows(&mut raw, "select * from t order by a").await, "1\t\\N\t\n2\tx\ty\n4\tx\ty\n");
    let (_, reported) = raw
        .ask(&query("copy (select 1 as a, 'x' as b, null, '') to stdout with (format csv, force_quote *)"))
        .await;
    assert_eq!(reported[1].body, b"\"1\",\"x\",,\"\"\n");
    for (sql, code, message) in [
        ("copy t from stdin (format csv, format csv)", "42601", "conflicting or redundant options"),
        ("copy t from stdin (delimiter 'a')", "22023", "COPY delimiter cannot be \"a\""),
        ("copy t from stdin (quote 'x')", "0A000", "COPY quote available only in CSV mode"),
        (
            "copy t from stdin (format csv, force_null (z))",
            "42703",
            "column \"z\" of relation \"t\" does not exist",
        ),
        (
            "copy t (a) from stdin (format csv, force_null (b))",
            "42P10",
            "FORCE_NULL column \"b\" not referenced by COPY",
        ),
        ("copy t from stdin where a", "42804", "argument of WHERE must be type boolean, not type integer"),
        (
            "copy t from stdin where a in (select 1)",
            "0A000",
            "cannot use subquery in COPY FROM WHERE condition",
        ),
        ("copy t to stdout (header match)", "0A000", "cannot use \"match\" with HEADER in COPY TO"),
    ] {
        let (_, reported) = raw.ask(&query(sql)).await;
        assert_eq!(
            (reported[0].field('C').as_deref(), reported[0].field('M').as_deref()),
            (Some(code), Some(message)),
            "{sql}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_binary_header_shares_a_message_with_the_first_row() {
    let (_front, mut raw) = session("create table t (a int, b text)").await;
    let header = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";
    let (tags, reported) = raw.ask(&query("copy (select 1) to stdout (format binary)")).await;
    assert_eq!(tags, "HddcCZ");
    assert_eq!(reported[1].body, [&header[..], b"\0\x01\0\0\0\x04\0\0\0\x01"].concat());
    assert_eq!(reported[2].body, b"\xff\xff");
    let (tags, reported) = raw.ask(&query("copy (select 1 where false) to stdout (format binary)")).await;
    assert_eq!((tags.as_str(), &reported[1].body[..]), ("HdcCZ", &[&header[..], b"\xff\xff"].concat()[..]));
    // The output of COPY TO can be loaded again, and a value of the wrong length is reported with its
    // location.
    let row = b"\0\x02\0\0\0\x04\0\0\0\x07\0\0\0\x01x";
    let sql = "copy t from stdin (format binary)";
    assert_eq!(copy_in(&mut raw, sql, &[&header[..], row, b"\xff\xff"].concat()).await.text(), "COPY 1");
    let short = b"\0\x02\0\0\0\x02\0\x07\0\0\0\x01x";
    let reported = copy_in(&mut raw, sql, &[&header[..], row, short].concat()).await;
    assert_eq!(reported.field('W').as_deref(), Some("COPY t, line 2, column a"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_without_partitions_refuses_a_row() {
    let (_front, mut raw) = session("create table t (id int) partition by list (id)").await;
    assert_eq!(copy_in(&mut raw, "copy t from stdin", b"1\n").await.field('C').unwrap_or_default(), "23514");
}

#[tokio::test(flavor = "multi_thread")]
async fn copy_of_a_partitioned_table_reads_its_partitions() {
    let setup = "create table p (a int) partition by list (a); create table p1 partition of p default; insert into p values (7)";
    let (_front, mut raw) = session(setup).await;
    for sql in ["copy p to stdout", "copy p (a) to stdout"] {
        let (tags, reported) = raw.ask(&query(sql)).await;
        assert_eq!((tags.as_str(), &reported[1].body[..]), ("HdcCZ", &b"7\n"[..]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_show_only_the_values_that_the_role_may_read() {
    let tables = "create role loader; create table t (n int unique check (n < 9), x text default 'secret');
        insert into t values (1); grant insert (n) on t to loader";
    let (_front, mut raw) = session(tables).await;
    for (role, has_detail) in [("none", true), ("loader", false)] {
        raw.ask(&query(&format!("set role {role}"))).await;
        for (data, state) in [("9\n", "23514"), ("1\n", "23505")] {
            let reported = copy_in(&mut raw, "copy t (n) from stdin", data.as_bytes()).await;
            assert_eq!(
                (reported.field('C').as_deref(), reported.field('D').is_some()),
                (Some(state), has_detail)
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hint_names_what_a_refused_file_looks_like() {
    let (_front, mut raw) = session("create table sales (id int, day date, amount numeric)").await;
    let utf16: Vec<u8> = "\u{feff}1,2024-01-31,5\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let files: [(&str, &[u8], Option<&str>); 11] = [
        ("csv", b"1;2024-01-31;5\n", Some("Use DELIMITER ';'")),
        ("csv", b"id,day,amount\n1,2024-01-31,5\n", Some("Use the option HEADER")),
        ("csv header", b"Sales in 2024\n\nid,day,amount\n1,2024-01-31,5\n", Some("start at line 3")),
        ("csv header", b"day,id,amount\n2024-01-31,1,5\n", Some("(day, id, amount)")),
        ("csv", b"1,31/01/2024,5\n", Some("DMY")),
        ("csv delimiter ';'", b"1;2024-01-31;1.234,50\n", Some("decimal comma")),
        ("csv", b"1,2024-01-31,5\n\n2,2024-01-31,5\n", Some("Line 2 is blank")),
        ("csv", b"1,2024-01-31,\"1,234,567.50\"\n", Some("commas between the thousands")),
        ("csv", b"1,2024-01-31,5\n2,a;b;c\n", None),
        ("csv", &utf16, Some("UTF-16")),
        ("csv", b"1,2024-01-31,5\n2,2024-01-31,five\n", None),
    ];
    for (options, data, expected) in files {
        // A title is recognized by the lines after it, which must have arrived.
        let copy =
            [query(&format!("copy sales from stdin {options}")), message('d', data), message('c', b"")];
        let error =
            raw.ask(&copy.concat()).await.1.into_iter().find(|message| message.tag == 'E').expect("an error");
        let hint = error.field('H');
        let is_expected =
            expected.map_or(hint.is_none(), |part| hint.as_ref().is_some_and(|hint| hint.contains(part)));
        assert!(is_expected, "{}: {hint:?}", String::from_utf8_lossy(data));
    }
    assert_eq!(rows(&mut raw, "table sales").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn on_error_skips_invalid_values_but_not_malformed_rows() {
    let (_front, mut raw) = session("create table t (a int primary key, b date)").await;
    let copy = |more: &str| format!("copy t from stdin (format csv, on_error ignore{more})");
    let data = b"1,2024-01-01\nx,2024-01-01\n3,never\n4,\n";
    assert_eq!(copy_in(&mut raw, &copy(", reject_limit 1"), data).await.field('C').as_deref(), Some("22P02"));
    assert_eq!(copy_in(&mut raw, &copy(""), data).await.text().trim_end_matches('\0'), "COPY 2");
    assert_eq!(copy_in(&mut raw, &copy(""), b"5\n").await.field('C').as_deref(), Some("22P04"));
    assert_eq!(copy_in(&mut raw, &copy(""), b"1,\n").await.field('C').as_deref(), Some("23505"));
    assert_eq!(rows(&mut raw, "select a from t order by a").await, "1\n4\n");
}
