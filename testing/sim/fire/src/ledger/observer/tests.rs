//! Tests the observer with responses that keep the router's contract and responses that break it.

use super::Outcome::*;
use super::*;

const OPEN: (&[Statement], &str) = (&[Begin, Transfer(1)], "BEGIN,INSERT 0 2,T");
const PREPARE: (&[Statement], &str) = (&[Prepare(1)], "PREPARE TRANSACTION,I");

/// Parses a list of command tags, SQLSTATEs and a status.
fn response(text: &str) -> Response {
    let mut response = Response::default();
    for part in text.split_terminator(',') {
        match part {
            "I" => response.status = Some(Status::Idle),
            "T" => response.status = Some(Status::InBlock),
            "E" => response.status = Some(Status::Aborted),
            _ if part.starts_with(char::is_numeric) => response.errors.push(part.to_owned()),
            _ => response.tags.push(part.to_owned()),
        }
    }
    response
}

fn observe(exchanges: &[(&[Statement], &str)]) -> Observer {
    let mut observer = Observer::default();
    exchanges.iter().for_each(|(request, text)| observer.observe(&[request.to_vec()], &[response(text)]));
    observer
}

#[track_caller]
fn outcomes(exchanges: &[(&[Statement], &str)]) -> Vec<Outcome> {
    let observer = observe(exchanges);
    assert_eq!(observer.violation, None);
    observer.outcomes.into_values().collect()
}

fn is_violation(exchanges: &[(&[Statement], &str)]) -> bool {
    observe(exchanges).violation.is_some()
}

#[test]
fn the_answer_to_commit_decides_a_block() {
    let answers = [
        ("COMMIT,I", Committed),
        ("COMMIT,57P01", Committed),
        ("ROLLBACK,I", Failed),
        ("40001,I", Failed),
        ("57P01", Failed),
        ("08007", Unknown),
        ("08007,I", Unknown),
        ("", Unknown),
    ];
    for (answer, outcome) in answers {
        let exchanges = [OPEN, (&[Commit], answer)];
        assert_eq!(outcomes(&exchanges), [outcome], "{answer}");
        assert_eq!(observe(&exchanges).has_unknown_block_commit, outcome == Unknown, "{answer}");
    }
}

#[test]
fn a_block_without_a_commit_is_never_unknown() {
    assert_eq!(outcomes(&[OPEN, (&[Transfer(2)], "08007")]), [Failed, Failed]);
    assert_eq!(outcomes(&[OPEN, (&[Rollback], "")]), [RolledBack]);
}

#[test]
fn a_failed_block_stays_aborted_until_the_client_ends_it() {
    assert!(!is_violation(&[(&[Begin], "53300,E"), (&[Transfer(1)], "25P02,E"), (&[Commit], "ROLLBACK,I")]));
    assert!(is_violation(&[(&[Begin], "53300,I")]));
    assert!(is_violation(&[(&[Begin], "53300,E"), (&[Commit], "COMMIT,I")]));
    assert!(is_violation(&[OPEN, (&[Transfer(2)], "40001,I")]));
    assert!(is_violation(&[OPEN, (&[Commit], "40001,E")]));
    assert!(is_violation(&[(&[Transfer(1)], "53300,E")]));
}

#[test]
fn an_error_spares_the_answered_commits_of_its_request() {
    let request = [Begin, Transfer(1), Commit, Begin, Transfer(2), Commit];
    assert_eq!(outcomes(&[(&request, "BEGIN,INSERT 0 2,COMMIT,40001,E")]), [Committed, Failed]);
    assert_eq!(outcomes(&[(&request, "40001,I")]), [Failed, Failed]);
    assert!(is_violation(&[(&request, "40001,T")]));
}

#[test]
fn an_implicit_transaction_commits_at_the_end_of_its_request() {
    assert_eq!(outcomes(&[(&[Transfer(1)], "INSERT 0 2,I")]), [Committed]);
    assert_eq!(outcomes(&[(&[Transfer(1)], "INSERT 0 2,40001,I")]), [Failed]);
    assert_eq!(outcomes(&[(&[Transfer(1)], "INSERT 0 2,57P01")]), [Unknown]);
    assert_eq!(outcomes(&[(&[Call([1, 2], 0)], "40001,I")]), [Failed, Failed]);
    assert_eq!(outcomes(&[(&[Call([1, 2], 0)], "08007")]), [Unknown, Unknown]);
}

#[test]
fn a_block_may_be_unknown_only_after_an_unanswered_commit() {
    let (block, autocommit) = (vec![Begin, Transfer(1), Commit], vec![Transfer(2)]);
    for (requests, is_reported) in [([block.clone(), autocommit.clone()], true), ([autocommit, block], false)]
    {
        let mut observer = Observer::default();
        observer.observe(&requests, &[response("08007")]);
        assert_eq!(observer.has_unknown_block_commit, is_reported);
        assert_eq!(observer.outcomes, [(1, Unknown), (2, Unknown)].into());
    }
}

#[test]
fn an_answered_commit_excuses_only_what_was_sent_with_it() {
    let together = observe(&[OPEN, (&[CommitAndChain, Transfer(2), Commit], "COMMIT,08007")]);
    assert!(together.has_unknown_pipelined_commit && !together.has_unknown_block_commit);
    let apart = observe(&[OPEN, (&[CommitAndChain], "COMMIT,T"), (&[Transfer(2), Commit], "08007")]);
    assert!(apart.has_unknown_block_commit && !apart.has_unknown_pipelined_commit);
}

#[test]
fn rollback_to_discards_only_what_follows_the_savepoint() {
    let exchanges = [
        OPEN,
        (&[Savepoint, Transfer(2), DivideByZero], "SAVEPOINT,INSERT 0 2,22012,E"),
        (&[RollbackTo, Commit], "ROLLBACK,COMMIT,I"),
    ];
    assert_eq!(outcomes(&exchanges), [Committed, RolledBack]);
    assert!(is_violation(&[OPEN, (&[Savepoint], "40001,E"), (&[RollbackTo], "ROLLBACK,T")]));
}

#[test]
fn a_chained_commit_opens_a_block() {
    let exchanges = [OPEN, (&[CommitAndChain], "COMMIT,T"), (&[Transfer(2)], "40001,E")];
    assert_eq!(outcomes(&exchanges), [Committed, Failed]);
    assert!(is_violation(&[OPEN, (&[CommitAndChain], "COMMIT,I")]));
}

#[test]
fn a_prepared_transaction_remains_until_it_is_finished() {
    let commit: &[Statement] = &[CommitPrepared(1)];
    assert_eq!(outcomes(&[OPEN, PREPARE, (commit, "40001,I")]), [Prepared]);
    assert_eq!(outcomes(&[OPEN, PREPARE, (commit, "08007"), (commit, "42704,I")]), [Unknown]);
    assert_eq!(outcomes(&[OPEN, PREPARE, (&[RollbackPrepared(1)], "08007")]), [MaybePrepared]);
    assert_eq!(outcomes(&[OPEN, (&[Prepare(1)], "08007"), (commit, "COMMIT PREPARED,I")]), [Committed]);
    assert!(is_violation(&[OPEN, PREPARE, (commit, "40001,I"), (commit, "42704,I")]));
    assert!(is_violation(&[OPEN, (&[Prepare(1)], "40001,I"), (commit, "COMMIT PREPARED,I")]));
}

#[test]
fn wrong_tags_and_lost_statements_are_violations() {
    for answer in ["I", "INSERT 0 2,INSERT 0 2,I", "COMMIT,I", "26000,I"] {
        assert!(is_violation(&[(&[Transfer(1)], answer)]), "{answer}");
    }
}
