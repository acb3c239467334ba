//! Tests large objects through fast-path function calls and through psql.

use crate::front::harness::Front;
use crate::front::raw::{Raw, message, query};
use crate::front::tools::run;

/// Builds a FunctionCall message with binary arguments and a binary result.
fn call(function: u32, args: &[&[u8]]) -> Vec<u8> {
    let mut body = function.to_be_bytes().to_vec();
    body.extend([0, 1, 0, 1]);
    body.extend((args.len() as u16).to_be_bytes());
    for arg in args {
        body.extend((arg.len() as u32).to_be_bytes());
        body.extend(*arg);
    }
    body.extend([0, 1]);
    message('F', &body)
}

/// Looks up function OIDs the way libpq does.
async fn numbers<const N: usize>(raw: &mut Raw, names: [&str; N]) -> [u32; N] {
    let mut found = [0; N];
    for (number, name) in found.iter_mut().zip(names) {
        let asked = format!("select oid from pg_catalog.pg_proc where proname = '{name}'");
        let (_, said) = raw.ask(&query(&asked)).await;
        let oid = String::from_utf8_lossy(&said[1].body[6..]).into_owned();
        *number = oid.parse().expect(name);
    }
    found
}

/// Sends a function call and returns the result's bytes without their length.
async fn value(raw: &mut Raw, asked: &[u8]) -> Vec<u8> {
    let (tags, said) = raw.ask(asked).await;
    assert_eq!(tags, "VZ", "{said:?}");
    said[0].body[4..].to_vec()
}

#[tokio::test(flavor = "multi_thread")]
async fn libpq_calls_functions_by_their_numbers() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    let names = ["lo_create", "lo_open", "loread", "lowrite", "lo_lseek"];
    let [create, open, read, write, seek] = numbers(&mut raw, names).await;
    assert_eq!(raw.ask(&query("begin")).await.0, "CZ");
    let object = 5000_u32.to_be_bytes();
    assert_eq!(value(&mut raw, &call(create, &[&object])).await, object);
    // The open mode is INV_READ | INV_WRITE.
    let opened = value(&mut raw, &call(open, &[&object, &0x0006_0000_i32.to_be_bytes()])).await;
    assert_eq!(opened, 0_i32.to_be_bytes());
    assert_eq!(value(&mut raw, &call(write, &[&opened, b"hello there"])).await, 11_i32.to_be_bytes());
    let (place, from_start) = (6_i32.to_be_bytes(), 0_i32.to_be_bytes());
    assert_eq!(value(&mut raw, &call(seek, &[&opened, &place, &from_start])).await, place);
    assert_eq!(value(&mut raw, &call(read, &[&opened, &100_i32.to_be_bytes()])).await, b"there");
    assert_eq!(raw.ask(&query("commit")).await.0, "CZ");
    for (asked, code) in
        [(call(read, &[&opened, &place]), "42704"), (call(open, &[]), "08P01"), (call(4, &[]), "42883")]
    {
        let (tags, said) = raw.ask(&asked).await;
        assert_eq!((&*tags, said[0].field('C').as_deref()), ("EZ", Some(code)));
    }
    let (_, said) = raw.ask(&query("select convert_from(lo_get(5000), 'utf8')")).await;
    assert!(said[1].text().ends_with("hello there"), "{said:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn psql_imports_and_exports_files() {
    let front = Front::start().await;
    let folder = tempfile::tempdir().expect("a folder");
    let (from, to) = (folder.path().join("from"), folder.path().join("to"));
    let content: Vec<u8> = (0..300_000_u32).map(|n| (n * 7 % 251) as u8).collect();
    std::fs::write(&from, &content).expect("written");
    let import = format!("\\lo_import '{}' 'a file'", from.display());
    let Some(printed) = run(&front, "psql", &["-X", "-A", "-t", "-c", &import]).await else { return };
    let object = printed.out.trim().trim_start_matches("lo_import ").to_owned();
    assert!(printed.ok && object.parse::<u32>().is_ok(), "{}{}", printed.out, printed.errors);
    let export = format!("\\lo_export {object} '{}'", to.display());
    let printed = run(&front, "psql", &["-X", "-c", &export]).await.expect("installed");
    assert!(printed.ok, "{}", printed.errors);
    assert!(std::fs::read(&to).expect("exported") == content);
    let listed = run(&front, "psql", &["-X", "-A", "-t", "-c", "\\dl"]).await.expect("installed");
    assert!(listed.ok && listed.out.contains("a file"), "{}{}", listed.out, listed.errors);
    let gone = format!("\\lo_unlink {object}");
    assert!(run(&front, "psql", &["-X", "-c", &gone]).await.expect("installed").ok);
}
