//! A model of an engine's session, which can be stopped between any two of its actions.
//! `engine/tests/front/outcomes.rs` checks that the real engine makes the same reports.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::{BufMut, Bytes};
use sextant_node::router_protocol::{BLOCK, BlockReport, NEEDS_WRITER, RECEIPT, ReceiptReport};
use sextant_pgwire::packet::{self, HEADER, message, put_text};

use super::script::{Op, bare};
use crate::conversation::{FAILED, IDLE, IN_BLOCK, Link};
use crate::errors::ENGINE_ENDS;

const DECLINED: &str = "40001";

/// The durable state, and the clock that starts a fault.
#[derive(Default)]
pub(super) struct Volume {
    pub(super) rows: Vec<u32>,
    pub(super) committed: BTreeSet<u64>,
    prepared: BTreeMap<u32, Vec<u32>>,
    last_id: u64,
    pub(super) ticks: usize,
    pub(super) faults_at: Vec<usize>,
}

/// Why a statement does not complete.
pub(super) enum Stop {
    Fault,
    Error(&'static str),
    AwaitsCopyData,
}

impl Volume {
    pub(super) fn tick(&mut self) -> Result<(), Stop> {
        self.ticks += 1;
        if self.faults_at.contains(&self.ticks) { Err(Stop::Fault) } else { Ok(()) }
    }

    fn new_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }
}

#[derive(Default)]
pub(super) struct Engine {
    /// Whether the engine behaves as release 0.3.0 does.
    is_old: bool,
    /// Whether the engine is a replica, which declines all statements but queries.
    pub(super) is_replica: bool,
    pub(super) input: VecDeque<Bytes>,
    /// The replies that are on their way to the router.
    pub(super) output: VecDeque<Bytes>,
    buffer: Vec<Bytes>,
    pub(super) statements: BTreeMap<String, Op>,
    portal: Option<Op>,
    block: BlockReport,
    reported: BlockReport,
    rows: Vec<u32>,
    savepoint: Option<usize>,
    is_poisoned: bool,
    receipt: u64,
    is_receipt_used: bool,
    is_skipping: bool,
    /// The row of a COPY that awaits its data, and whether a Query has started it.
    copy: Option<(u32, bool)>,
}

pub(super) fn error(severity: &str, code: &str, routine: &str) -> Bytes {
    message(b'E', |out| {
        for (field, text) in [(b'V', severity), (b'C', code), (b'R', routine)] {
            out.put_u8(field);
            put_text(out, text);
        }
        out.put_u8(0);
    })
}

impl Engine {
    pub(super) fn connect(volume: &mut Volume, is_old: bool) -> (Engine, Link) {
        let receipt = volume.new_id();
        let link = if is_old {
            Link::default()
        } else {
            Link { volume: Some(1), receipt: ReceiptReport::Id(receipt), ..Link::default() }
        };
        (Engine { is_old, receipt, ..Engine::default() }, link)
    }

    /// Ends the session as a switchover does.
    pub(super) fn stop(&mut self, is_in_statement: bool) {
        if self.is_old && (is_in_statement || self.copy.is_some()) {
            self.buffer.push(error("ERROR", "57P01", ENGINE_ENDS));
        }
        if !self.is_receipt_used {
            self.report(RECEIPT, ReceiptReport::Unused);
        }
        self.buffer.push(error("FATAL", "57P01", ENGINE_ENDS));
        self.flush();
    }

    /// Handles the next message. Returns false if a fault has interrupted it.
    pub(super) fn work(&mut self, volume: &mut Volume) -> bool {
        let message = self.input.pop_front().expect("a message");
        let ends_request = match (self.copy, message[0]) {
            (Some((_, is_simple)), b'c') => is_simple,
            (Some(_), _) => return true,
            (None, tag) if self.is_skipping && tag != b'S' => return true,
            (None, tag) => matches!(tag, b'Q' | b'S'),
        };
        match self.handle(&message, volume) {
            Ok(()) => {}
            Err(Stop::Fault) => return false,
            Err(Stop::AwaitsCopyData) => return true,
            Err(Stop::Error(code)) => {
                match self.block.status {
                    IDLE => self.end(IDLE),
                    _ => self.block.status = FAILED,
                }
                self.report_block();
                self.buffer.push(error("ERROR", code, if code == DECLINED { NEEDS_WRITER } else { "" }));
                self.is_skipping = true;
                self.flush();
            }
        }
        if ends_request {
            self.is_skipping = false;
            self.finish(packet::ready(self.block.status), volume);
            self.flush();
        }
        true
    }

    fn handle(&mut self, message: &[u8], volume: &mut Volume) -> Result<(), Stop> {
        let (first, rest) = packet::text(&message[HEADER..]);
        let second = packet::text(rest).0;
        match message[0] {
            b'Q' => {
                let ops: Vec<Op> = first.split("; ").map(Op::of).collect();
                for (at, op) in ops.iter().enumerate() {
                    self.execute(*op, at + 1 == ops.len(), volume)?;
                }
            }
            b'P' => {
                let replaced = self.statements.insert(first.to_owned(), Op::of(second));
                assert!(first.is_empty() || replaced.is_none(), "{first} is prepared twice");
                self.buffer.push(bare(b'1'));
            }
            b'B' => {
                self.portal =
                    Some(*self.statements.get(second).expect("the statement has followed its client"));
                self.buffer.push(bare(b'2'));
            }
            b'D' => self.buffer.push(bare(b'n')),
            b'E' => {
                let op = self.portal.take().expect("the portal was bound on this connection");
                self.execute(op, false, volume)?;
            }
            b'c' => {
                if let Some((row, is_simple)) = self.copy.take() {
                    self.execute(Op::Insert(row), is_simple, volume)?;
                }
            }
            b'S' if self.block.status == IDLE => self.commit(IDLE, volume)?,
            b'H' => self.flush(),
            _ => {}
        }
        Ok(())
    }

    fn execute(&mut self, op: Op, ends_query: bool, volume: &mut Volume) -> Result<(), Stop> {
        volume.tick()?;
        let (status, mut tag) = (self.block.status, "DONE");
        let next = if op == Op::CommitAndChain { IN_BLOCK } else { IDLE };
        match op {
            _ if self.is_replica && !matches!(op, Op::Select | Op::Fail) => {
                return Err(Stop::Error(DECLINED));
            }
            Op::CommitAndChain | Op::Savepoint | Op::RollbackTo if status == IDLE => {
                return Err(Stop::Error("25P01"));
            }
            Op::RollbackTo => {
                self.rows.truncate(self.savepoint.ok_or(Stop::Error("3B001"))?);
                self.block.status = IN_BLOCK;
            }
            Op::Commit | Op::CommitAndChain if status != FAILED => {
                if !self.is_old && self.buffer.iter().any(|reply| reply[0] == b'C') {
                    self.flush();
                }
                self.commit(next, volume)?;
                tag = "COMMIT";
            }
            Op::Prepare(name) if status == IN_BLOCK => {
                self.use_receipt(volume)?;
                volume.prepared.insert(name, self.rows.clone());
                self.end(IDLE);
            }
            Op::Rollback | Op::Commit | Op::CommitAndChain | Op::Prepare(_) => {
                self.end(next);
                tag = "ROLLBACK";
            }
            _ if status == FAILED => return Err(Stop::Error("25P02")),
            Op::Begin => self.block.status = IN_BLOCK,
            Op::Savepoint => self.savepoint = Some(self.rows.len()),
            Op::Insert(row) => self.rows.push(row),
            Op::Copy(row) => {
                self.copy = Some((row, ends_query));
                self.buffer.push(bare(b'G'));
                self.flush();
                return Err(Stop::AwaitsCopyData);
            }
            Op::Select => self.buffer.push(bare(b'D')),
            Op::Fail => return Err(Stop::Error("22012")),
            Op::Poison => self.is_poisoned = true,
            Op::Call(..) | Op::CommitPrepared(_) if status != IDLE => return Err(Stop::Error("25001")),
            Op::Call(first, second) => {
                self.rows.push(first);
                self.commit(IDLE, volume)?;
                self.rows.push(second);
            }
            Op::CommitPrepared(name) => {
                self.use_receipt(volume)?;
                let rows = volume.prepared.remove(&name).ok_or(Stop::Error("42704"))?;
                volume.rows.extend(rows);
            }
        }
        volume.tick()?;
        if self.block.status == IDLE && ends_query {
            self.commit(IDLE, volume)?;
        }
        if self.block.status != IDLE && !self.rows.is_empty() {
            self.block.id.get_or_insert_with(|| volume.new_id());
        }
        self.finish(message(b'C', |out| put_text(out, tag)), volume);
        Ok(())
    }

    fn use_receipt(&mut self, volume: &mut Volume) -> Result<(), Stop> {
        self.is_receipt_used = true;
        // The record is in the log, but may never become durable.
        volume.tick()?;
        volume.committed.insert(self.receipt);
        Ok(())
    }

    fn commit(&mut self, next: u8, volume: &mut Volume) -> Result<(), Stop> {
        if self.is_poisoned {
            self.end(IDLE);
            return Err(Stop::Error("23503"));
        }
        if !self.rows.is_empty() {
            self.use_receipt(volume)?;
            volume.committed.extend(self.block.id);
            volume.rows.append(&mut self.rows);
            volume.tick()?;
        }
        self.end(next);
        Ok(())
    }

    fn end(&mut self, next: u8) {
        (self.block, self.savepoint, self.is_poisoned) = (BlockReport::of_status(next), None, false);
        self.rows.clear();
    }

    /// Writes CommandComplete or ReadyForQuery, after the reports that are due.
    fn finish(&mut self, reply: Bytes, volume: &mut Volume) {
        self.report_block();
        if std::mem::take(&mut self.is_receipt_used) {
            self.receipt = volume.new_id();
            self.report(RECEIPT, self.receipt);
        }
        self.buffer.push(reply);
    }

    fn report_block(&mut self) {
        if std::mem::replace(&mut self.reported, self.block) != self.block {
            self.report(BLOCK, self.block);
        }
    }

    fn report(&mut self, name: &str, value: impl ToString) {
        if !self.is_old {
            self.buffer.push(packet::parameter_status(name, &value.to_string()));
        }
    }

    fn flush(&mut self) {
        self.output.extend(self.buffer.drain(..));
    }
}
