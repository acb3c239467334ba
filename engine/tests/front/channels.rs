//! LISTEN and NOTIFY between sessions.

use crate::front::harness::{Front, in_time};
use crate::front::raw::{Message, Raw, query};

fn heard(said: &[Message]) -> Vec<String> {
    let of = |m: &Message| String::from_utf8_lossy(&m.body[4..]).trim_end_matches('\0').replace('\0', " ");
    said.iter().filter(|m| m.tag == 'A').map(of).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_listener_hears_what_is_committed() {
    let front = Front::start().await;
    let (mut listener, _) = Raw::session(front.addr, &[]).await;
    let (mut speaker, _) = Raw::session(front.addr, &[]).await;
    listener.ask(&query("listen jobs")).await;
    speaker
        .ask(&query("begin; notify jobs, 'one'; select pg_notify('jobs', 'two'); notify jobs, 'one'"))
        .await;
    speaker.ask(&query("savepoint s; notify jobs, 'never'; rollback to s")).await;
    speaker.ask(&query("commit")).await;
    speaker.ask(&query("begin; notify jobs, 'neither'; rollback")).await;
    speaker.ask(&query("notify elsewhere; notify jobs")).await;
    let mut said = Vec::new();
    while said.len() < 3 {
        said.extend(in_time(listener.next()).await);
    }
    assert_eq!(heard(&said), ["jobs one", "jobs two", "jobs"]);
    // Inside a transaction block, notifications are delivered when the block ends.
    listener.ask(&query("begin")).await;
    speaker.ask(&query("notify jobs, 'late'")).await;
    assert!(heard(&listener.ask(&query("select 1")).await.1).is_empty());
    assert_eq!(heard(&listener.ask(&query("commit")).await.1), ["jobs late"]);
    for asked in ["select * from pg_listening_channels()", "select pg_listening_channels()"] {
        let (_, said) = listener.ask(&query(asked)).await;
        assert_eq!(&said[1].body[6..], b"jobs", "{asked}");
    }
    // A session receives its own notification before ReadyForQuery.
    assert_eq!(listener.ask(&query("notify jobs, 'me'")).await.0, "CAZ");
    listener.ask(&query("unlisten *")).await;
    assert_eq!(listener.ask(&query("notify jobs, 'nobody'")).await.0, "CZ");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_deferred_trigger_says_is_heard() {
    let front = Front::start().await;
    let (mut listener, _) = Raw::session(front.addr, &[]).await;
    let (mut speaker, _) = Raw::session(front.addr, &[]).await;
    listener.ask(&query("listen jobs")).await;
    for statement in [
        "create table job (id int)",
        "create function tell() returns trigger language plpgsql as \
         $$ begin perform pg_notify('jobs', new.id::text); return null; end $$",
        "create constraint trigger told after insert on job deferrable initially deferred \
         for each row execute function tell()",
        "begin; insert into job values (7)",
        "commit",
    ] {
        let tags = speaker.ask(&query(statement)).await.0;
        assert!(!tags.contains('E'), "{statement}: {tags}");
    }
    let said = in_time(listener.next()).await.expect("a message");
    assert_eq!(heard(&[said]), ["jobs 7"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_routine_says_is_heard_only_where_its_work_is_committed() {
    let front = Front::start().await;
    let (mut listener, _) = Raw::session(front.addr, &[]).await;
    let (mut speaker, _) = Raw::session(front.addr, &[]).await;
    listener.ask(&query("do $$ begin listen jobs; listen other; execute 'unlisten other'; end $$")).await;
    for block in [
        "notify jobs, 'before'; begin notify jobs, 'caught'; raise 'no'; exception when others then notify jobs, 'handled'; end",
        "notify jobs, 'rolled back'; rollback; notify other; notify jobs, 'committed'; commit; notify jobs, 'failed'; raise 'no'",
        "notify jobs, 'last'",
    ] {
        speaker.ask(&query(&format!("do $$ begin {block}; end $$"))).await;
    }
    let mut said = Vec::new();
    while heard(&said).last().is_none_or(|last| last != "jobs last") {
        said.extend(in_time(listener.next()).await);
    }
    assert_eq!(heard(&said), ["jobs before", "jobs handled", "jobs committed", "jobs last"]);
}
