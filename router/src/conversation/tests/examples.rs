//! Pins the exact answers that the manual promises, and the cases that the model engine does not have.

use bytes::Bytes;
use sextant_node::router_protocol::{BLOCK, BlockReport, ReceiptReport};
use sextant_pgwire::packet::{HEADER, query};

use super::engine::error;
use super::script::{bare, extended};
use super::{movable_session, pool_is_full, shown, split};
use crate::conversation::{Answer, Conversation, FAILED, IDLE, IN_BLOCK, Link, Relay, Step};
use crate::errors::ENGINE_ENDS;

const KILLED: Link = Link { volume: Some(1), receipt: ReceiptReport::Id(1), ..OLD };
const STOPPED: Link = Link { receipt: ReceiptReport::Unused, ..KILLED };
const REPLICA: Link = Link { receipt: ReceiptReport::ReadOnly, ..KILLED };
const OLD: Link =
    Link { volume: None, receipt: ReceiptReport::Missing, has_extensions: false, takes_offers: false };

/// Sends messages, and summarizes all that follows for the client.
fn send(conversation: &mut Conversation, messages: &[Bytes]) -> String {
    messages.iter().for_each(|message| conversation.on_client_message(message.clone()));
    let mut replies = Vec::new();
    let end = loop {
        match conversation.step() {
            Some(Step::Forward(_)) => {}
            Some(Step::Reply(messages)) => replies.extend(split(messages)),
            Some(Step::NeedEngine(_)) => break "engine".to_owned(),
            Some(Step::End(error)) => break format!("FATAL {}", error.expect("an error").code),
            None => break String::new(),
        }
    };
    format!("{} {end}", shown(&replies)).trim().to_owned()
}

fn in_flight(link: Link, status: u8, messages: &[Bytes]) -> Conversation {
    let mut conversation = movable_session();
    conversation.attach(link);
    conversation.block = BlockReport::of_status(status);
    assert_eq!(send(&mut conversation, messages), "");
    conversation
}

/// Loses the engine. `answer` is given exactly if a writer must be asked.
fn lose(conversation: &mut Conversation, answer: Option<Answer>) -> String {
    assert_eq!(conversation.lose_engine().is_err(), answer.is_some());
    if let Some(answer) = answer {
        conversation.resolve(answer);
    }
    send(conversation, &[])
}

#[test]
fn an_interrupted_statement_gets_its_true_answer() {
    let [nothing, committed, unknown] =
        [Answer::NothingCommitted, Answer::BlockCommitted(9), Answer::Unknown].map(Some);
    for (link, status, sql, answer, expected) in [
        (STOPPED, IDLE, "delete from t", None, "engine"),
        (REPLICA, IDLE, "select 1", None, "engine"),
        (KILLED, IDLE, "begin", None, "engine"),
        (KILLED, IDLE, "delete from t", nothing, "40001 I"),
        (KILLED, IDLE, "call p()", unknown, "FATAL 08007"),
        (KILLED, IDLE, "begin; delete from t", None, "40001 E"),
        (KILLED, IDLE, "begin; delete from t; commit", nothing, "40001 I"),
        (KILLED, IDLE, "newer syntax", nothing, "40001 FATAL 40001"),
        (STOPPED, IN_BLOCK, "select case when a then 1 end", None, "40001 E"),
        (STOPPED, IN_BLOCK, "commit", None, "40001 I"),
        (KILLED, IN_BLOCK, "call p()", None, "40001 E"),
        (KILLED, IN_BLOCK, "commit", nothing, "40001 I"),
        (KILLED, IN_BLOCK, "commit", committed, "COMMIT I"),
        (KILLED, IN_BLOCK, "commit and chain", nothing, "40001 E"),
        (KILLED, IN_BLOCK, "commit and chain", committed, "COMMIT T"),
        (KILLED, IN_BLOCK, "commit; begin", committed, "COMMIT FATAL 57P01"),
        (KILLED, IN_BLOCK, "commit; delete from t", committed, "COMMIT FATAL 08007"),
        (KILLED, IN_BLOCK, "rollback", None, "ROLLBACK I"),
        (STOPPED, FAILED, "rollback", None, "ROLLBACK I"),
        (STOPPED, FAILED, "rollback to s", None, "40001 E"),
        (OLD, IDLE, "delete from t", None, "FATAL 08007"),
        (OLD, IN_BLOCK, "select end_date from t", None, "40001 E"),
        (OLD, IN_BLOCK, "commit", None, "FATAL 08007"),
    ] {
        assert_eq!(lose(&mut in_flight(link, status, &[query(sql)]), answer), expected, "{sql} on {link:?}");
    }
}

#[test]
fn an_old_engine_is_believed_only_if_it_never_started_the_request() {
    for (severity, expected) in [("FATAL", "engine"), ("ERROR", "FATAL 08007")] {
        let mut conversation = in_flight(OLD, IDLE, &[query("call p()")]);
        let end = error(severity, "57P01", ENGINE_ENDS);
        assert_eq!(conversation.on_engine_message(b'E', &end[HEADER..]), Relay::EngineEnds);
        assert_eq!(lose(&mut conversation, None), expected);
    }
}

#[test]
fn an_idle_transaction_is_answered_with_its_loss_at_the_next_statement() {
    let request = |sql| [&extended("", sql)[..], &[bare(b'S')]].concat();
    for (messages, expected) in [
        (vec![query("commit")], "40001 I"),
        (request("commit"), "1 2 n 40001 I"),
        (request("ROLLBACK;"), "1 2 n ROLLBACK I"),
        (
            [request("select 1"), vec![query("select 1"), query("commit")]].concat(),
            "40001 E 25P02 E ROLLBACK I",
        ),
        (vec![query("rollback; select 1")], "engine"),
    ] {
        let mut conversation = in_flight(KILLED, IN_BLOCK, &[]);
        assert_eq!(lose(&mut conversation, None), "");
        assert!(!conversation.is_idle());
        assert_eq!(send(&mut conversation, &messages), expected);
    }
}

#[test]
fn a_commit_is_answered_before_a_session_ends_for_its_state() {
    for report in [format!("{BLOCK}\0T 5 1\0"), "sextant.kept\0temporary objects\0".to_owned()] {
        let mut conversation = in_flight(KILLED, IN_BLOCK, &[query("commit")]);
        conversation.on_engine_message(b'S', report.as_bytes());
        assert_eq!(lose(&mut conversation, Some(Answer::BlockCommitted(9))), "COMMIT I FATAL 57P01");
    }
}

#[test]
fn a_refused_begin_leaves_a_failed_block() {
    let [prepare, ..] = extended("b", "begin");
    for (messages, expected) in [
        (vec![query("select 1")], "53300 I"),
        (vec![query("begin"), query("delete from t"), query("rollback")], "53300 E 25P02 E ROLLBACK I"),
        (vec![query("begin"), query("begin")], "53300 E engine"),
        (vec![query("begin; delete from t"), query("begin")], "53300 E 25P02 E"),
        (vec![query("begin"), query("delete from t"), query("begin")], "53300 E 25P02 E 25P02 E"),
        (vec![prepare, bare(b'S')], "53300 E"),
    ] {
        let mut conversation = movable_session();
        assert_eq!(send(&mut conversation, &messages), "engine");
        conversation.refuse(pool_is_full());
        assert_eq!(send(&mut conversation, &[]), expected);
    }
}

#[test]
fn what_is_too_long_to_keep_is_not_sent_again() {
    let long = query(&format!("select '{}'", "x".repeat(1 << 20)));
    assert_eq!(lose(&mut in_flight(STOPPED, IDLE, &[long.slice(..1000)]), None), "40001 FATAL 40001");
    assert_eq!(lose(&mut in_flight(STOPPED, IDLE, &vec![long.clone(); 4]), None), "engine");
    assert!(lose(&mut in_flight(STOPPED, IDLE, &vec![long; 5]), None).starts_with("40001 I"));
}

#[test]
fn a_failed_flush_skips_the_rest_of_its_request() {
    let [_, bind, _, execute] = extended("", "");
    let mut conversation = in_flight(KILLED, IDLE, &[bind, bare(b'H')]);
    conversation.on_engine_message(b'2', b"");
    conversation.on_engine_message(b'E', &error("ERROR", "55P03", "")[HEADER..]);
    assert!(!conversation.is_idle());
    send(&mut conversation, &[execute, bare(b'S')]);
    conversation.on_engine_message(b'Z', b"I");
    assert!(conversation.is_idle());
}

#[test]
fn the_replies_to_an_internal_request_are_hidden() {
    let mut conversation = in_flight(REPLICA, IDLE, &[]);
    conversation.push_internal_request();
    conversation.on_client_message(query("select 1"));
    assert!(conversation.starts_transaction());
    send(&mut conversation, &[]);
    let relays = [b'1', b'Z', b'C', b'Z'].map(|tag| conversation.on_engine_message(tag, b"I"));
    assert_eq!(relays, [Relay::Hide, Relay::Hide, Relay::Pass, Relay::Pass]);
    assert!(conversation.is_idle());
}
