//! Reads the rows of a window partition and finds its peer groups, which are rows that are equal in the window order.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::aggregates::WindowFunction;
use sextant_expr::rel::{WindowCall, WindowGroup};
use sextant_parser::ast::{FrameExclusion, FrameUnits};
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlResult, SqlType, compare_nulls_last};

use super::pause::{Pause, Step};
use super::rows::PartitionBuffer;
use crate::ExecCx;
use crate::limit::RowLimit;
use crate::node::Node;
use crate::spill::budget;

/// The rows of the current window partition, and the current position in it.
pub(super) struct Partition {
    plan: Arc<WindowGroup>,
    pub(super) input: Node,
    batch: RowBatch,
    /// How each row of `batch` relates to the row before it.
    marks: Vec<Mark>,
    /// A copy of the last row of `batch`.
    last_row: Option<Vec<Datum>>,
    /// The number of rows of `batch` that have been moved into a partition.
    taken: usize,
    /// Whether the consumer may stop early, so that rows are taken only when they are needed.
    is_on_demand: bool,
    /// Whether a call depends on peer groups.
    has_peer_groups: bool,
    /// Whether the input is exhausted.
    is_over: bool,
    /// The buffer, once the input has returned a row.
    pub(super) buffer: Option<PartitionBuffer>,
    /// The number of rows of the partition read so far.
    len: usize,
    /// For each of them, whether it is a peer of the row before it. The flags are kept only with `has_peer_groups`.
    peers: Flags,
    /// Whether all rows of the current partition have been read.
    is_whole: bool,
    /// The position of the current row in the partition.
    pub(super) at: usize,
    /// The first row of the current peer group.
    pub(super) group_start: usize,
    /// The number of the current peer group.
    pub(super) group: usize,
    /// The position at which the search for the end of a peer group stopped.
    peers_end: usize,
}

/// How a row relates to the row before it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mark {
    Peer,
    StartsGroup,
    StartsPartition,
}

/// A list of flags from which the first can be discarded.
#[derive(Default)]
struct Flags {
    words: VecDeque<u64>,
    /// The number of words that have been discarded.
    discarded: usize,
}

impl Flags {
    /// Appends a flag to a list of `len` flags.
    #[inline]
    fn push(&mut self, len: usize, flag: bool) {
        match self.words.back_mut() {
            Some(word) if !len.is_multiple_of(64) => *word |= u64::from(flag) << (len % 64),
            _ => self.words.push_back(u64::from(flag)),
        }
    }

    #[inline]
    fn get(&self, n: usize) -> bool {
        let word = self.words.get((n / 64).wrapping_sub(self.discarded));
        word.is_some_and(|word| (word >> (n % 64)) & 1 == 1)
    }

    fn forget_before(&mut self, n: usize) {
        while self.discarded < n / 64 && self.words.pop_front().is_some() {
            self.discarded += 1;
        }
    }
}

#[inline]
fn is_same(one: &[Datum], other: &[Datum], mut columns: impl Iterator<Item = (usize, SqlType)>) -> bool {
    columns.all(|(n, ty)| match (&one[n], &other[n]) {
        // Identical strings are equal in every collation.
        (Datum::Text(a), Datum::Text(b)) if a == b => true,
        (a, b) => compare_nulls_last(a, b, ty).is_eq(),
    })
}

/// Whether a window call depends on which rows are peers.
fn uses_peer_groups(plan: &WindowGroup) -> bool {
    use WindowFunction as W;
    plan.calls.iter().any(|(call, frame)| {
        let frame = &plan.frames[*frame];
        matches!(call, WindowCall::Function(W::Rank | W::DenseRank | W::PercentRank | W::CumeDist, _))
            || call.uses_frame()
                && (frame.units != FrameUnits::Rows || frame.exclude != FrameExclusion::NoOthers)
    })
}

impl Partition {
    pub(super) fn new(input: Node, plan: Arc<WindowGroup>) -> Partition {
        Partition {
            has_peer_groups: uses_peer_groups(&plan),
            plan,
            input,
            batch: RowBatch::new(0),
            marks: Vec::new(),
            last_row: None,
            taken: 0,
            is_on_demand: false,
            is_over: false,
            buffer: None,
            len: 0,
            peers: Flags::default(),
            is_whole: true,
            at: 0,
            group_start: 0,
            group: 0,
            peers_end: 0,
        }
    }

    pub(super) fn hint_early_stop(&mut self) {
        self.is_on_demand = true;
        self.input.hint_early_stop(false);
    }

    pub(super) fn hint_row_limit(&mut self, limit: RowLimit) {
        self.input.hint_row_limit(limit);
    }

    /// Whether reading another row would run the input.
    pub(super) fn needs_input(&self) -> bool {
        // The first row of the next partition has been read, although it is still in the batch.
        self.taken + usize::from(self.is_whole) >= self.batch.len() && !self.is_over
    }

    /// Returns the number of rows from the current one on that need no further input.
    pub(super) fn rows_at_hand(&self) -> usize {
        self.len - self.at + self.batch.len() - self.taken
    }

    /// Does the work of [`Pause::Input`].
    pub(super) async fn read_batch(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let Some(batch) = self.input.next_boxed(cx).await? else {
            self.is_over = true;
            return Ok(());
        };
        let (plan, mut before) = (&*self.plan, self.last_row.as_deref());
        self.marks.clear();
        for row in batch.rows() {
            let order = plan.order_by.iter().map(|(n, by)| (*n, by.ty));
            self.marks.push(match before.replace(row) {
                Some(previous) if is_same(previous, row, plan.partition_by.iter().copied()) => {
                    if self.has_peer_groups && is_same(previous, row, order) {
                        Mark::Peer
                    } else {
                        Mark::StartsGroup
                    }
                }
                _ => Mark::StartsPartition,
            });
        }
        self.last_row = before.map(<[Datum]>::to_vec);
        self.buffer.get_or_insert_with(|| PartitionBuffer::new(batch.width(), budget(cx)));
        (self.batch, self.taken) = (batch, 0);
        Ok(())
    }

    /// Starts the next partition, none of whose rows is read yet. Returns false if there is none.
    pub(super) fn begin(&mut self) -> Step<bool> {
        if self.taken == self.batch.len() {
            return if self.is_over { Ok(false) } else { Err(Pause::Input) };
        }
        (self.at, self.group, self.group_start, self.peers_end) = (0, 0, 0, 0);
        (self.len, self.is_whole, self.peers.discarded) = (0, false, 0);
        self.peers.words.clear();
        if let Some(buffer) = &mut self.buffer {
            buffer.clear();
        }
        Ok(true)
    }

    /// Whether the partition has a row at position `n`. Reads more input if necessary.
    #[inline]
    pub(super) fn reaches(&mut self, n: usize) -> Step<bool> {
        if n >= self.len && !self.is_whole {
            self.read_up_to(n)?;
        }
        Ok(n < self.len)
    }

    /// Moves rows into the partition until it has row `n` or ends. Unless they are wanted on demand, so do some more of the same batch.
    #[inline(never)]
    fn read_up_to(&mut self, n: usize) -> Step<()> {
        let Some(buffer) = &mut self.buffer else { return Ok(()) };
        let last = if self.is_on_demand { n } else { n.saturating_add(buffer.rows_ahead()) };
        while self.len <= n || self.len <= last && self.taken < self.batch.len() && !buffer.is_crowded() {
            let mark = match self.marks.get(self.taken) {
                None if !self.is_over => return Err(Pause::Input),
                Some(mark) if *mark != Mark::StartsPartition || self.len == 0 => *mark,
                _ => {
                    self.is_whole = true;
                    break;
                }
            };
            if self.has_peer_groups {
                self.peers.push(self.len, mark == Mark::Peer);
            }
            (self.len, self.taken) = (self.len + 1, self.taken + 1);
            if buffer.push(&mut self.batch, self.taken - 1) {
                return Err(Pause::Spill);
            }
        }
        Ok(())
    }

    /// Reads the whole partition and returns its row count.
    #[inline]
    pub(super) fn count(&mut self) -> Step<usize> {
        self.reaches(usize::MAX)?;
        Ok(self.len)
    }

    /// Returns the row at position `n`, which must already have been read.
    #[inline]
    pub(super) fn row(&self, n: usize) -> Step<&[Datum]> {
        match self.buffer.as_ref().and_then(|buffer| buffer.get(n)) {
            Some(row) => Ok(row),
            None => Err(Pause::Load(n)),
        }
    }

    /// Advances to the next row. Returns false at the end of the partition.
    #[inline]
    pub(super) fn step(&mut self) -> Step<bool> {
        if !self.reaches(self.at + 1)? {
            return Ok(false);
        }
        self.at += 1;
        if self.has_peer_groups && !self.peers.get(self.at) {
            (self.group, self.group_start) = (self.group + 1, self.at);
        }
        Ok(true)
    }

    /// Whether the partition has a row at position `n` that is a peer of the row before it.
    #[inline]
    pub(super) fn is_peer_of_previous(&mut self, n: usize) -> Step<bool> {
        Ok(self.reaches(n)? && self.peers.get(n))
    }

    /// Returns the position after the current row's last peer.
    #[inline]
    pub(super) fn group_end(&mut self) -> Step<usize> {
        if self.plan.order_by.is_empty() {
            return self.count();
        }
        self.peers_end = self.peers_end.max(self.at + 1);
        while self.is_peer_of_previous(self.peers_end)? {
            self.peers_end += 1;
        }
        Ok(self.peers_end)
    }

    /// Returns the ORDER BY column to which RANGE offsets apply, and its sort order.
    pub(super) fn distance_column(&self) -> Option<(usize, KeyOrder)> {
        self.plan.order_by.first().map(|(n, by)| (*n, by.order))
    }

    /// Discards the rows before position `n`, but never the current row.
    pub(super) fn forget_before(&mut self, n: usize) {
        let n = n.min(self.at);
        self.peers.forget_before(n);
        if let Some(buffer) = &mut self.buffer {
            buffer.forget_before(n);
        }
    }
}
