//! Names stay text in the scripts of extensions, and the files that a role names have limits.

use std::process::Command;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::front::harness::{Front, in_time};

#[tokio::test(flavor = "multi_thread")]
async fn a_name_that_could_leave_a_comment_or_a_string_is_refused_in_a_script() {
    let front = Front::start().await;
    let client = front.connect().await;
    for (name, script) in
        [("in_schema", "-- @extschema@"), ("of_owner", "/* @extowner@ */"), ("plain", "select")]
    {
        let add = "select sextant_add_extension($1::text, json_build_object(
            $1::text || '.control', 'default_version = 1', $1::text || '--1.sql', $2::text))";
        client.execute(add, &[&name, &script]).await.unwrap();
    }
    let names = [
        "a\nb",
        "a\rb",
        "a--",
        "a/*",
        "a*/",
        "a'",
        "a$",
        "a\\",
        "@extowner@",
        "@extschema:a@",
        "MODULE_PATHNAME",
    ];
    for name in names {
        let prepare =
            format!("create role \"{name}\" superuser; create schema \"{name}\"; set role \"{name}\"");
        client.batch_execute(&prepare).await.unwrap();
        for extension in ["in_schema", "of_owner"] {
            let refused =
                client.batch_execute(&format!("create extension {extension} schema \"{name}\"")).await;
            assert_eq!(refused.expect_err(name).code().map(|code| code.code()), Some("22P02"), "{name:?}");
        }
        let unaffected =
            format!("create extension plain schema \"{name}\"; drop extension plain; reset role");
        client.batch_execute(&unaffected).await.expect(name);
    }
}

/// Starts a server that agrees to TLS, after which a client reads its files. Returns the port.
async fn server_that_offers_tls() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            if stream.read_u64().await.is_ok() {
                let _ = stream.write_all(b"S").await;
            }
        }
    });
    port
}

#[tokio::test(flavor = "multi_thread")]
async fn a_foreign_server_reads_only_small_regular_files() {
    let (front, port, dir) =
        (Front::start().await, server_that_offers_tls().await, tempfile::tempdir().unwrap());
    let client = front.connect().await;
    std::fs::File::create(dir.path().join("large")).unwrap().set_len(5 << 20).unwrap();
    std::fs::write(dir.path().join("private"), "-----BEGIN s3cret\n").unwrap();
    assert!(Command::new("mkfifo").arg(dir.path().join("pipe")).status().unwrap().success());
    client.batch_execute("create extension postgres_fdw").await.unwrap();
    for option in ["sslrootcert", "sslcert"] {
        for (file, why) in
            [("large", "limit of 4 MiB"), ("pipe", "not a regular file"), ("private", "in PEM format")]
        {
            let statements = format!(
                "create server far foreign data wrapper postgres_fdw
                    options (host '127.0.0.1', port '{port}', sslmode 'require', {option} '{}');
                create user mapping for public server far; create foreign table t (a int) server far; table t",
                dir.path().join(file).display()
            );
            let refused = in_time(client.batch_execute(&statements)).await.expect_err(file);
            let told = format!("{:?}", refused.as_db_error());
            assert!(told.contains(why) && !told.contains("s3cret"), "{option}: {told}");
        }
    }
}
