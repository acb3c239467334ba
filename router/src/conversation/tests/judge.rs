//! Checks that what a client was told agrees with the data. It sees only the script, the replies and the rows.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use sextant_pgwire::packet::{self, HEADER};

use super::script::{Op, Request, Script};

/// What a client concludes from its replies, by PostgreSQL's rules.
#[derive(Default)]
struct Belief {
    committed: BTreeSet<u32>,
    uncommitted: Vec<u32>,
    savepoint: usize,
    prepared: BTreeMap<u32, Vec<u32>>,
    is_in_block: bool,
}

impl Belief {
    fn commit(&mut self) {
        self.committed.extend(self.uncommitted.drain(..));
    }

    fn complete(&mut self, op: Op, tag: &str) {
        match op {
            Op::Savepoint => self.savepoint = self.uncommitted.len(),
            Op::RollbackTo => self.uncommitted.truncate(self.savepoint),
            _ if tag == "ROLLBACK" => self.uncommitted.clear(),
            Op::Commit | Op::CommitAndChain => self.commit(),
            Op::Prepare(name) => _ = self.prepared.insert(name, std::mem::take(&mut self.uncommitted)),
            Op::CommitPrepared(name) => {
                self.committed.extend(self.prepared.remove(&name).unwrap_or_default())
            }
            Op::Call(first, second) => {
                self.committed.insert(first);
                self.uncommitted.push(second);
            }
            _ => self.uncommitted.extend(op.rows()),
        }
        match op {
            Op::Begin => self.is_in_block = true,
            Op::Commit | Op::Rollback | Op::Prepare(_) => self.is_in_block = false,
            _ => {}
        }
    }

    fn follow(&mut self, request: &Request, replies: &[Bytes]) -> Result<(), String> {
        let (mut ops, before, mut has_failed) = (request.ops.iter(), self.committed.len(), false);
        let is_simple = request.messages[0][0] == b'Q';
        for reply in replies {
            let body = &reply[HEADER..];
            match reply[0] {
                b'Z' if has_failed => {
                    self.is_in_block = body != b"I";
                    self.uncommitted.retain(|_| self.is_in_block);
                    check(body != b"T", "a block goes on after an error")?;
                }
                _ if has_failed => return Err("a reply follows an error".to_owned()),
                b'Z' => {
                    check(body == if self.is_in_block { b"T" } else { b"I" }, "the status is wrong")?;
                    let tags = replies.iter().map(|reply| reply[0]).filter(|tag| !b"DGZ".contains(tag));
                    let each = if is_simple { &b"C"[..] } else { b"12nC" };
                    check(tags.eq(each.repeat(request.ops.len())), "a reply is missing or doubled")?;
                }
                b'C' => self.complete(*ops.next().ok_or("a result has no statement")?, packet::text(body).0),
                b'E' => {
                    has_failed = true;
                    let may_repeat = packet::field(body, b'C') == "40001";
                    check(!may_repeat || self.committed.len() == before, "40001 follows a commit")?;
                }
                _ => {}
            }
            let is_over = reply[0] == b'Z' || is_simple && ops.len() == 0;
            if is_over && !has_failed && !self.is_in_block {
                self.commit();
            }
        }
        Ok(())
    }
}

pub(super) fn check(holds: bool, fault: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(fault.to_owned()) }
}

/// Judges one run. `fatal` is the SQLSTATE with which the session has ended, if it has.
pub(super) fn judge(
    script: &Script,
    replies: &[Bytes],
    fatal: Option<&str>,
    rows: &[u32],
) -> Result<(), String> {
    let stored: BTreeSet<u32> = rows.iter().copied().collect();
    check(stored.len() == rows.len(), "a statement ran twice")?;
    check(
        !script.unwanted.iter().any(|row| stored.contains(row)),
        "a row that was rolled back has committed",
    )?;
    let is_whole = |[first, second]: &[u32; 2]| stored.contains(first) == stored.contains(second);
    check(script.atomic.iter().all(is_whole), "half of a transaction has committed")?;

    let answered = replies.iter().filter(|reply| reply[0] == b'Z').count();
    check(answered == script.requests.len() || fatal.is_some(), "a request has no answer, or two")?;
    let mut belief = Belief::default();
    for (request, replies) in script.requests.iter().zip(replies.split_inclusive(|reply| reply[0] == b'Z')) {
        belief.follow(request, replies)?;
    }
    check(belief.committed.is_subset(&stored), "an acknowledged row is missing")?;
    let mut possible = belief.committed;
    if fatal == Some("08007") {
        let open = script.requests.iter().skip(answered).flat_map(|request| &request.ops);
        possible.extend(open.flat_map(|op| op.rows()).chain(belief.uncommitted));
        possible.extend(belief.prepared.into_values().flatten());
    }
    check(stored.is_subset(&possible), "a row has committed although the client was told otherwise")
}
