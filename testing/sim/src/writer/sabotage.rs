//! Injects writer bugs from outside, by altering the messages between the driver and the storage nodes. The driver's own code is
//! unaware of them.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use sextant_redo::wire::{Append, Reply, Request, SegmentState};
use sextant_redo::{
    Batch, BatchBuilder, BatchHeader, Lsn, PageChange, RecordLinks, SegmentId, SegmentKind, TruncationRange,
};

use crate::mutant::Mutant;

/// What an injected bug (mutant) does with a request.
pub(super) enum RequestAction {
    Send,
    /// Sends the request to this other node.
    SendTo(usize),
    /// Sends the request, but gives the driver this reply immediately.
    SendAndAnswer(Reply),
    /// Drops the request and gives the driver this reply.
    Answer(Reply),
    Lose,
}

/// A reply that no node sent.
pub(super) struct Forged {
    pub(super) link: u64,
    pub(super) id: u64,
    pub(super) reply: Reply,
}

/// The last observed state of one copy.
#[derive(Default)]
struct Copy {
    link: u64,
    is_tail: bool,
    scl: Lsn,
    state: Option<SegmentState>,
    /// Unanswered open and truncate requests.
    opening: BTreeMap<u64, Vec<TruncationRange>>,
    /// The truncation ranges that the driver sent, and the altered ones that the node received.
    told: Option<(Vec<TruncationRange>, Vec<TruncationRange>)>,
}

/// The state of an injected bug (mutant) that sits between one writer's driver and the network.
pub(super) struct Sabotage {
    mutant: Mutant,
    copies: BTreeMap<SegmentId, BTreeMap<usize, Copy>>,
    /// The batches sent to each node, by first LSN.
    sent: BTreeSet<(usize, SegmentId, Lsn)>,
    /// The last LSN sent for each segment. The key `None` holds the last LSN sent for the whole volume.
    last: BTreeMap<Option<SegmentId>, Lsn>,
    /// For each segment and start LSN, the first peer that the driver asked for that log.
    peers: BTreeMap<(SegmentId, Lsn), usize>,
    turn: usize,
}

impl Sabotage {
    pub(super) fn new(mutant: Mutant) -> Sabotage {
        Sabotage {
            mutant,
            copies: BTreeMap::new(),
            sent: BTreeSet::new(),
            last: BTreeMap::new(),
            peers: BTreeMap::new(),
            turn: 0,
        }
    }

    fn copy(&mut self, segment: SegmentId, node: usize) -> &mut Copy {
        self.copies.entry(segment).or_default().entry(node).or_default()
    }

    /// Alters a request to `node`. `is_opening` is true while the volume is being opened.
    pub(super) fn request(
        &mut self,
        (node, link, id): (usize, u64, u64),
        request: &mut Request,
        is_opening: bool,
    ) -> RequestAction {
        match request {
            Request::Append(append) => self.append(node, append),
            Request::CreateSegment { segment, kind, .. } => {
                self.copy(*segment, node).is_tail = *kind == SegmentKind::Tail;
                RequestAction::Send
            }
            Request::OpenSegment { segment, .. }
                if self.mutant == Mutant::ConfirmAtThree && node == 0 && !is_opening =>
            {
                let state = self.copy(*segment, node).state.clone();
                state.map_or(RequestAction::Send, |state| RequestAction::Answer(Reply::State(state)))
            }
            Request::OpenSegment { segment, .. } => {
                let copy = self.copy(*segment, node);
                copy.link = link;
                if is_opening {
                    copy.opening.insert(id, Vec::new());
                }
                RequestAction::Send
            }
            Request::Truncate { segment, epochs, ranges } => {
                let is_aligning = ranges.last().is_none_or(|range| range.epoch < epochs.volume);
                let mutant = self.mutant;
                let copy = self.copy(*segment, node);
                if is_opening {
                    copy.opening.insert(id, ranges.clone());
                }
                let believed = copy
                    .state
                    .clone()
                    .map(|state| Reply::State(SegmentState { truncations: ranges.clone(), ..state }));
                match (mutant, believed) {
                    (Mutant::NoAlign, Some(believed)) if is_aligning => RequestAction::Answer(believed),
                    (Mutant::TruncateUnheard, Some(believed)) => RequestAction::SendAndAnswer(believed),
                    _ => {
                        let wanted = ranges.clone();
                        forge_ranges(mutant, copy, ranges);
                        copy.told = Some((wanted, ranges.clone()));
                        RequestAction::Send
                    }
                }
            }
            Request::ReadPage { segment, read_point, required_scl, .. }
            | Request::ReadPages { segment, read_point, required_scl, .. } => match self.mutant {
                Mutant::ReadAnywhere => {
                    *required_scl = Lsn::ZERO;
                    self.turn += 1;
                    self.another(*segment, node, self.turn)
                }
                Mutant::ReadAboveVdl => {
                    let last = |of| self.last.get(&of).copied().unwrap_or_default();
                    *required_scl = last(Some(*segment)).max(*required_scl);
                    *read_point = last(None).max(*read_point);
                    RequestAction::Send
                }
                _ => RequestAction::Send,
            },
            Request::ReadChain { segment, .. } if self.mutant == Mutant::LaggingChain => {
                self.another(*segment, node, 1)
            }
            Request::ReadLog { segment, after, .. } if self.mutant == Mutant::SamePeer => {
                RequestAction::SendTo(*self.peers.entry((*segment, *after)).or_insert(node))
            }
            Request::ObsoleteRanges { segment, .. } if self.mutant == Mutant::ForgetEarly => {
                let known = self.copy(*segment, node).state.iter().flat_map(|state| &state.truncations);
                RequestAction::Answer(Reply::ObsoleteRanges(known.map(|range| range.epoch).collect()))
            }
            Request::Advance { .. } if self.mutant == Mutant::TellNothing => RequestAction::Lose,
            _ => RequestAction::Send,
        }
    }

    /// Redirects a request from `node` to another copy of the segment, `places` positions later in the list
    /// of copies.
    fn another(&self, segment: SegmentId, node: usize, places: usize) -> RequestAction {
        let nodes: Vec<usize> = self.copies.get(&segment).into_iter().flatten().map(|(n, _)| *n).collect();
        let at = nodes.iter().position(|known| *known == node).unwrap_or(0);
        nodes
            .get((at + places) % nodes.len().max(1))
            .map_or(RequestAction::Send, |other| RequestAction::SendTo(*other))
    }

    fn append(&mut self, node: usize, append: &mut Append) -> RequestAction {
        let header = BatchHeader::decode(&append.batch).expect("the driver sends batches");
        for of in [None, Some(append.segment)] {
            let last = self.last.entry(of).or_default();
            *last = header.last.max(*last);
        }
        let is_new = self.sent.insert((node, append.segment, header.first));
        match self.mutant {
            Mutant::NoResend if !is_new => return RequestAction::Lose,
            Mutant::VdlInsideMtr => append.batch = encode_again(&append.batch, header.vdl, true),
            Mutant::VdlAhead => append.batch = encode_again(&append.batch, header.last, false),
            _ => {}
        }
        RequestAction::Send
    }

    /// Records and possibly alters a node's reply. Returns additional forged replies for the driver.
    pub(super) fn reply(&mut self, node: usize, id: u64, reply: &mut Reply) -> Vec<Forged> {
        match reply {
            Reply::Appended { segment, scl } => {
                let (segment, scl) = (*segment, *scl);
                let copy = self.copy(segment, node);
                copy.scl = copy.scl.max(scl);
                self.forge_acknowledgement(segment).into_iter().collect()
            }
            Reply::State(state) => {
                let segment = state.segment;
                let copy = self.copy(segment, node);
                copy.state = Some(state.clone());
                copy.scl = state.scl;
                if let Some((wanted, told)) = &copy.told
                    && state.truncations == *told
                {
                    state.truncations.clone_from(wanted);
                }
                let was_opening = copy.opening.remove(&id).is_some();
                if was_opening { self.forge_openings(segment) } else { Vec::new() }
            }
            _ => Vec::new(),
        }
    }

    /// Forges a fourth acknowledgement once three copies have a record. For `TailCountsAsFull`, the three must be tail segments.
    fn forge_acknowledgement(&self, segment: SegmentId) -> Option<Forged> {
        let copies = self.copies.get(&segment)?;
        let counts = |copy: &&Copy| match self.mutant {
            Mutant::AckAtThree => true,
            Mutant::TailCountsAsFull => copy.is_tail,
            _ => false,
        };
        let mut scls: Vec<Lsn> = copies.values().filter(counts).map(|copy| copy.scl).collect();
        scls.sort_unstable_by(|a, b| b.cmp(a));
        let scl = *scls.get(2)?;
        let fourth = copies.values().find(|copy| copy.scl < scl)?;
        Some(Forged { link: fourth.link, id: 0, reply: Reply::Appended { segment, scl } })
    }

    /// During recovery, forges matching replies from all other copies once two have replied.
    fn forge_openings(&mut self, segment: SegmentId) -> Vec<Forged> {
        let Some(copies) = self.copies.get_mut(&segment) else { return Vec::new() };
        let answered = copies.values().filter(|copy| copy.opening.is_empty() && copy.state.is_some());
        let best = answered.clone().max_by_key(|copy| copy.scl).and_then(|copy| copy.state.clone());
        let (Mutant::OpenAtTwo, true, Some(best)) = (self.mutant, answered.count() >= 2, best) else {
            return Vec::new();
        };
        let mut forged = Vec::new();
        for copy in copies.values_mut() {
            for (id, ranges) in std::mem::take(&mut copy.opening) {
                let truncations = if ranges.is_empty() { best.truncations.clone() } else { ranges };
                let reply = Reply::State(SegmentState { truncations, ..best.clone() });
                forged.push(Forged { link: copy.link, id, reply });
            }
        }
        forged
    }
}

/// Alters the truncation ranges that a copy receives.
fn forge_ranges(mutant: Mutant, copy: &Copy, ranges: &mut Vec<TruncationRange>) {
    match mutant {
        Mutant::NoTruncation => ranges.iter_mut().for_each(|range| range.from = range.to),
        Mutant::MergeRanges => {
            ranges.extend(copy.state.iter().flat_map(|state| state.truncations.iter().copied()));
            ranges.sort_unstable();
            ranges.dedup();
        }
        _ => {}
    }
}

/// Re-encodes a batch with another VDL. If `all_cpls` is set, marks every record as a consistency point.
fn encode_again(bytes: &Bytes, vdl: Lsn, all_cpls: bool) -> Bytes {
    let batch = Batch::decode(bytes).expect("the driver sends whole batches");
    let header = *batch.header();
    let mut builder = BatchBuilder::new(header.segment, header.epoch);
    for (_, record) in batch.records().flatten() {
        let links = RecordLinks { is_cpl: record.links.is_cpl || all_cpls, ..record.links };
        let patches = record.patches.to_vec();
        let change =
            PageChange { page: record.page, prev_page: record.prev_page, patches, lsn: record.links.lsn };
        builder.push(links, &change);
    }
    builder.seal(vdl, header.pgmrpl).1
}
