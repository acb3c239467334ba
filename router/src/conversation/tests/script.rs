//! Generates what a client sends. The client ignores all errors, and sends its whole script.

use bytes::{BufMut, Bytes};
use fastrand::Rng;
use sextant_pgwire::packet::{self, message, put_text};

/// A statement. Each number is a row that only this statement inserts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Op {
    Begin,
    Commit,
    CommitAndChain,
    Rollback,
    Savepoint,
    RollbackTo,
    Insert(u32),
    Copy(u32),
    /// A query whose text has the words of transaction control.
    Select,
    Fail,
    /// Makes the transaction's commit fail, as a deferred constraint does.
    Poison,
    /// A procedure that inserts the first row, commits, and inserts the second.
    Call(u32, u32),
    Prepare(u32),
    CommitPrepared(u32),
}

impl Op {
    pub(super) fn sql(self) -> String {
        match self {
            Op::Begin => "/* end */ begin".to_owned(),
            Op::Commit => "/* rollback */ END".to_owned(),
            Op::CommitAndChain => "commit and chain".to_owned(),
            Op::Rollback => "rollback".to_owned(),
            Op::Savepoint => "savepoint s".to_owned(),
            Op::RollbackTo => "rollback to s".to_owned(),
            Op::Insert(row) => format!("insert into t values ({row})"),
            Op::Copy(row) => format!("copy t{row} from stdin"),
            Op::Select => "select case when true then 'commit' end as end_date".to_owned(),
            Op::Fail => "select 1 / 0".to_owned(),
            Op::Poison => "insert into deferred values (1)".to_owned(),
            Op::Call(first, second) => format!("call p({first}, {second})"),
            Op::Prepare(name) => format!("prepare transaction '{name}'"),
            Op::CommitPrepared(name) => format!("commit prepared '{name}'"),
        }
    }

    /// Returns the statement that has this text.
    pub(super) fn of(sql: &str) -> Op {
        use Op::*;
        let number = sql.split(|c: char| !c.is_ascii_digit()).find_map(|digits| digits.parse().ok());
        let n = number.unwrap_or(0);
        let plain = [Begin, Commit, CommitAndChain, Rollback, Savepoint, RollbackTo, Select, Fail, Poison];
        let numbered = [Insert(n), Copy(n), Call(n, n + 1), Prepare(n), CommitPrepared(n)];
        match sql {
            "begin" => Begin,
            "commit" => Commit,
            "rollback to savepoint lost_with_its_engine" => Fail,
            _ => plain.into_iter().chain(numbered).find(|op| op.sql() == sql).expect(sql),
        }
    }

    pub(super) fn rows(self) -> Vec<u32> {
        match self {
            Op::Insert(row) | Op::Copy(row) => vec![row],
            Op::Call(first, second) => vec![first, second],
            _ => Vec::new(),
        }
    }
}

/// The statements that one ReadyForQuery answers.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) ops: Vec<Op>,
    pub(super) messages: Vec<Bytes>,
    /// Whether the client sends it without waiting for the answers to earlier requests.
    pub(super) is_pipelined: bool,
}

#[derive(Debug, Default)]
pub(super) struct Script {
    pub(super) requests: Vec<Request>,
    /// The sets of rows that must commit together or not at all.
    pub(super) atomic: Vec<[u32; 2]>,
    /// The rows that the script rolls back.
    pub(super) unwanted: Vec<u32>,
    /// Whether the script has only blocks, and waits for the end of each.
    pub(super) has_only_blocks: bool,
}

/// Returns the messages that run a statement in the extended protocol.
pub(super) fn extended(name: &str, sql: &str) -> [Bytes; 4] {
    let of = |tag, texts: &[&str], zeros| {
        message(tag, |out| {
            texts.iter().for_each(|text| put_text(out, text));
            out.put_bytes(0, zeros);
        })
    };
    [of(b'P', &[name, sql], 2), of(b'B', &["", name], 6), of(b'D', &["P"], 0), of(b'E', &[""], 4)]
}

pub(super) fn bare(tag: u8) -> Bytes {
    message(tag, |_| {})
}

impl Script {
    pub(super) fn generate(rng: &mut Rng) -> Script {
        let mut script = Script { has_only_blocks: rng.u8(..3) == 0, ..Script::default() };
        let (joins, pipelines) = (rng.u8(..5), rng.u8(..5));
        let (mut ops, mut must_wait) = (Vec::new(), false);
        let count = rng.u32(1..=4);
        for unit in 1..=count {
            let unit_ops = script.unit(10 * unit, rng);
            // An error of the engine skips the rest of its request, so no BEGIN may follow there.
            let is_separate = script.has_only_blocks || unit == count || unit_ops.contains(&Op::Poison);
            for (at, op) in unit_ops.iter().enumerate() {
                let (is_last, stands_alone) =
                    (at + 1 == unit_ops.len(), matches!(op, Op::Call(..) | Op::CommitPrepared(_)));
                if stands_alone && !ops.is_empty() {
                    script.add(std::mem::take(&mut ops), false, rng);
                }
                ops.push(*op);
                if stands_alone
                    || matches!(op, Op::Fail | Op::Copy(_))
                    || is_last && is_separate
                    || rng.u8(..4) >= joins
                {
                    script.add(std::mem::take(&mut ops), !must_wait && rng.u8(..4) < pipelines, rng);
                    must_wait = matches!(op, Op::Copy(_)) || is_last && script.has_only_blocks;
                }
            }
        }
        script
    }

    /// Returns the messages of some HTTP requests.
    pub(super) fn generate_for_http(rng: &mut Rng) -> Script {
        use Op::*;
        let mut script = Script::default();
        for n in (1..=rng.u32(1..=4)).map(|unit| 10 * unit) {
            let query = |op: &Op| serde_json::json!({"query": op.sql()});
            let (ops, body) =
                match rng.choice([Insert(n), Select, Fail, Call(n + 4, n + 5), Begin, Begin, Begin]) {
                    Some(Begin) | None => {
                        let batch =
                            [Insert(n), if rng.u8(..4) == 0 { Poison } else { Select }, Insert(n + 1)];
                        script.atomic.push([n, n + 1]);
                        let body =
                            serde_json::json!({"queries": batch.iter().map(query).collect::<Vec<_>>()});
                        ([&[Begin], &batch[..], &[Commit]].concat(), body)
                    }
                    Some(op) => (vec![op], query(&op)),
                };
            let messages = crate::translate_request(body.to_string().as_bytes()).expect("a valid request");
            // A failed batch leaves a block open, which the end of its session rolls back.
            script.requests.push(Request {
                ops,
                messages: super::split(messages).collect(),
                is_pipelined: false,
            });
            script.add(vec![Rollback], false, rng);
        }
        script
    }

    /// Returns the statements of one piece of work, whose rows are numbered from `n`.
    fn unit(&mut self, n: u32, rng: &mut Rng) -> Vec<Op> {
        use Op::*;
        let write = |rng: &mut Rng, row| if rng.u8(..5) == 0 { Copy(row) } else { Insert(row) };
        let mut ops = vec![Begin, write(rng, n)];
        match rng.u8(..5) {
            0 | 1 => ops.push(Select),
            2 => ops.extend([Savepoint, Insert(n + 2), if rng.bool() { Fail } else { Select }, RollbackTo]),
            _ => {}
        }
        ops.push(write(rng, n + 1));
        self.atomic.push([n, n + 1]);
        self.unwanted.push(n + 2);
        match rng.u8(..if self.has_only_blocks { 4 } else { 10 }) {
            0 | 1 => ops.push(Commit),
            2 => {
                ops.push(Rollback);
                self.unwanted.extend([n, n + 1]);
            }
            3 => ops.extend([Poison, Commit]),
            4 => {
                ops.extend([CommitAndChain, Insert(n + 3), Rollback]);
                self.unwanted.push(n + 3);
            }
            5 => ops.extend([Prepare(n), CommitPrepared(n)]),
            6 => ops = vec![Call(n + 4, n + 5)],
            7 => ops = vec![write(rng, n + 4)],
            8 => ops = vec![Select],
            _ => ops = vec![Select, Insert(n + 4)],
        }
        ops
    }

    fn add(&mut self, ops: Vec<Op>, is_pipelined: bool, rng: &mut Rng) {
        let mut messages = Vec::new();
        if rng.bool() {
            messages.push(packet::query(&ops.iter().map(|op| op.sql()).collect::<Vec<_>>().join("; ")));
        } else {
            for (at, op) in ops.iter().enumerate() {
                let name = if rng.bool() { String::new() } else { format!("s{}_{at}", self.requests.len()) };
                for one in extended(&name, &op.sql()) {
                    messages.push(one);
                    messages.extend((rng.u8(..6) == 0).then(|| bare(b'H')));
                }
            }
            messages.push(bare(b'S'));
        }
        self.requests.push(Request { ops, messages, is_pipelined });
    }
}
