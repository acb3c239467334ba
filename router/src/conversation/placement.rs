//! Decides which requests are offered to a replica under `sextant.route_reads`, and reads the replica's verdict.
//!
//! The replica decides whether it may run a request. The router looks at SQL text only to keep requests on the writer: it
//! remembers refusals, and finds the requests that have several transactions.
//! A wrong guess costs nothing but load, because the writer is always a right answer.
//!
//! Invariants: the conversation learns of an offer only once the replica has accepted it, so a declined request reaches the writer
//! as if it had never been sent. A replica is sent no request while the one before it could end its block.

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

use bytes::Bytes;
use sextant_node::router_protocol::{BLOCK, NEEDS_WRITER, PLACEMENT, REPLICA_BEHIND};
use sextant_pgwire::packet::{self, HEADER};
use siphasher::sip::SipHasher13;

use super::statements::{Action, Kind, Names};
use super::{Conversation, IDLE, IN_BLOCK};
use crate::errors::is_engine_end;
use crate::session_state::SessionState;

/// The largest request that is offered.
const REQUEST_BYTES_MAX: usize = 1 << 20;
/// The replies that are held back while the replica may still decline. Beyond that, they are passed on.
const HELD_BYTES_MAX: usize = 64 << 10;
/// The size of one generation of remembered refusals, and the calls of [`Refusals::age`] after which it is replaced.
const REFUSALS_MAX: usize = 16_384;
const GENERATION_TICKS: u32 = 30;

/// Why a request has run where it did.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reason {
    Accepted,
    NeedsWriter,
    /// A replica has declined an equal request, or the client's last transaction.
    Remembered,
    Behind,
    /// No replica is current, reachable and free.
    NoReplica,
    /// The request is too large, runs no statement or several, or wants replies before its end.
    Unmovable,
    Pinned,
}

impl Reason {
    pub(crate) const LABELS: [(Reason, &str); 7] = [
        (Reason::Accepted, "accepted"),
        (Reason::NeedsWriter, "needs_writer"),
        (Reason::Remembered, "remembered"),
        (Reason::Behind, "replica_behind"),
        (Reason::NoReplica, "no_replica"),
        (Reason::Unmovable, "unmovable_request"),
        (Reason::Pinned, "pinned_session"),
    ];
}

/// What the client's buffered input starts with.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Scan {
    /// More input is needed. The client expects no reply yet.
    Incomplete,
    Unmovable,
    Request {
        len: usize,
        fingerprint: u64,
    },
}

/// Returns the whole messages at the start of `bytes`.
pub(crate) fn messages(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (message, rest) = bytes.split_at_checked(packet::head(bytes).ok()??.1)?;
        bytes = rest;
        Some(message)
    })
}

/// Finds the request at the start of `input`. `context` is whatever else a replica's verdict depends on.
pub(crate) fn scan(input: &[u8], state: &SessionState, context: impl Hash) -> Scan {
    let (mut hasher, mut len) = (SipHasher13::new(), 0);
    let (mut runs, mut has_flush, mut has_parse) = (false, false, false);
    context.hash(&mut hasher);
    for message in messages(input) {
        let body = &message[HEADER..];
        let second = || Some(packet::c_string(packet::c_string(body)?.1)?.0);
        let text = match message[0] {
            b'Q' => Some(body),
            b'P' => second(),
            b'B' => second().filter(|_| !has_parse).and_then(|name| state.statement_text(name)),
            b'D' | b'E' | b'C' | b'H' | b'S' => None,
            _ => return Scan::Unmovable,
        };
        len += message.len();
        // After an error in the extended protocol, an engine would skip a Query.
        if len > REQUEST_BYTES_MAX || message[0] == b'Q' && len > message.len() {
            return Scan::Unmovable;
        }
        text.into_iter().for_each(|text| hash_without_literals(text, &mut hasher));
        runs |= matches!(message[0], b'Q' | b'E');
        has_flush |= message[0] == b'H';
        has_parse = message[0] == b'P' || has_parse && message[0] != b'B';
        if matches!(message[0], b'Q' | b'S') {
            return if runs { Scan::Request { len, fingerprint: hasher.finish() } } else { Scan::Unmovable };
        }
    }
    match packet::head(&input[len..]) {
        Ok(next) if !has_flush && len + next.map_or(0, |(_, len)| len) <= REQUEST_BYTES_MAX => {
            Scan::Incomplete
        }
        _ => Scan::Unmovable,
    }
}

/// How the statements of a request relate to a transaction block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Span {
    /// The request is one statement, or all its statements are in one block.
    One,
    /// Its first statement ends the open block, and others follow.
    AfterBlock,
    /// It has several statements, not all in a block. A replica could decline a later one after the client has seen rows.
    Several,
}

pub(crate) fn span(request: &[u8], state: &SessionState, is_in_block: bool) -> Span {
    let may_have_several = match request[0] {
        b'Q' => request[HEADER..].split(|byte| *byte == b';').skip(1).flatten().any(|byte| *byte > b' '),
        _ => messages(request).filter(|message| message[0] == b'E').nth(1).is_some(),
    };
    if !may_have_several {
        return Span::One;
    }
    match &kinds(request, state)[..] {
        [] | [_] => Span::One,
        [Kind::Commit { chain: false } | Kind::Rollback { chain: false }, ..] if is_in_block => {
            Span::AfterBlock
        }
        [before @ .., _] if before.iter().any(|kind| kind.ends_transaction()) => Span::Several,
        [first, ..] if is_in_block || *first == Kind::Begin => Span::One,
        _ => Span::Several,
    }
}

fn kinds(request: &[u8], state: &SessionState) -> Vec<Kind> {
    let (mut names, mut kinds) = (Names::default(), Vec::new());
    for message in messages(request) {
        if let Action::Runs(more) = names.follow(message, state) {
            kinds.extend(more);
        }
    }
    kinds
}

pub(crate) fn begins_block(request: &[u8], state: &SessionState) -> bool {
    kinds(request, state).contains(&Kind::Begin)
}

/// Hashes a text without its numbers, quoted strings, comments and spaces, so that the refusal of one INSERT stands for the next.
fn hash_without_literals(mut text: &[u8], hasher: &mut SipHasher13) {
    let is_of_name = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_';
    let after = |text: &[u8], start: usize, end: &[u8]| {
        text[start..]
            .windows(end.len())
            .position(|part| part == end)
            .map_or(text.len(), |at| start + at + end.len())
    };
    while let Some(first) = text.first() {
        let (len, is_hashed) = match text {
            [b'\'', ..] => (after(text, 1, b"'"), false),
            [b'/', b'*', ..] => (after(text, 2, b"*/"), false),
            [b'-', b'-', ..] => (after(text, 2, b"\n"), false),
            [b'\0' | b' ' | b'\n', ..] => (1, false),
            _ => (text.iter().take_while(|byte| is_of_name(byte)).count().max(1), !first.is_ascii_digit()),
        };
        if is_hashed {
            hasher.write(&text[..len]);
        }
        text = &text[len..];
    }
}

/// What a replica has done with an offer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// Its replies are for the client.
    Accepted,
    /// The request has ended there. The replica may be in a failed block, and may have changed its session.
    Declined { reason: Reason, is_in_block: bool, has_changes: bool },
    /// The replica has stopped, or does not answer.
    Lost,
}

/// Returns why an ErrorResponse declines an offer, if it does.
pub(crate) fn declining(body: &[u8]) -> Option<Reason> {
    match packet::field(body, b'R') {
        NEEDS_WRITER => Some(Reason::NeedsWriter),
        REPLICA_BEHIND => Some(Reason::Behind),
        _ => None,
    }
}

/// Follows the replies to an offer, which stay in their buffer.
#[derive(Default)]
pub(crate) struct Judge {
    read: usize,
    declined: Option<Reason>,
    has_changes: bool,
}

impl Judge {
    /// Returns the verdict once all `replies` so far decide it.
    pub(crate) fn follow(&mut self, replies: &[u8]) -> Option<Verdict> {
        for message in messages(&replies[self.read..]) {
            self.read += message.len();
            let body = &message[HEADER..];
            match (message[0], self.declined) {
                (b'E', _) if is_engine_end(body) => return Some(Verdict::Lost),
                (b'E', None) if packet::is_fatal(body) => return Some(Verdict::Accepted),
                (b'E', None) => self.declined = declining(body),
                (b'S', _) => self.has_changes |= !matches!(packet::text(body).0, BLOCK | PLACEMENT),
                (b'Z', None) => return Some(Verdict::Accepted),
                (b'Z', Some(reason)) => {
                    return Some(Verdict::Declined {
                        reason,
                        is_in_block: body != [IDLE],
                        has_changes: self.has_changes,
                    });
                }
                _ => {}
            }
        }
        (self.declined.is_none() && replies.len() > HELD_BYTES_MAX).then_some(Verdict::Accepted)
    }
}

/// The fingerprints of the requests that replicas have declined in the last minute.
#[derive(Debug, Default)]
pub(crate) struct Refusals {
    generations: [BTreeSet<u64>; 2],
    ticks: u32,
}

impl Refusals {
    pub(crate) fn contains(&self, fingerprint: u64) -> bool {
        self.generations.iter().any(|one| one.contains(&fingerprint))
    }

    pub(crate) fn insert(&mut self, fingerprint: u64) {
        if self.generations[0].len() >= REFUSALS_MAX {
            self.rotate();
        }
        self.generations[0].insert(fingerprint);
    }

    /// Lets one second pass. Refusals expire because a view or a routine can change.
    pub(crate) fn age(&mut self) {
        self.ticks += 1;
        if self.ticks >= GENERATION_TICKS {
            self.rotate();
        }
    }

    fn rotate(&mut self) {
        self.generations[1] = std::mem::take(&mut self.generations[0]);
        self.ticks = 0;
    }
}

impl Conversation {
    /// Whether a whole request awaits its replies. The next one may be outside the block, and must wait until that is known.
    pub(crate) fn awaits_request_end(&self) -> bool {
        self.unanswered.has_whole_request()
    }

    /// Takes over a request that the attached engine has been sent and has accepted.
    pub(crate) fn record_accepted(&mut self, request: &Bytes) {
        messages(request).for_each(|message| self.unanswered.push(&request.slice_ref(message)));
    }

    /// Gives up the replica on which the client's block has done nothing, or is about to end. The next engine begins an equal one.
    pub(crate) fn move_block(&mut self) {
        self.detach();
        let ending = || (self.block.status == IN_BLOCK).then(|| "begin read only".to_owned());
        self.moving_block = self.state.unused_block.take().or_else(ending);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bare(tags: &str) -> Vec<u8> {
        tags.bytes().flat_map(|tag| packet::message(tag, |out| out.extend_from_slice(b"\0\0"))).collect()
    }

    #[test]
    fn only_a_whole_request_that_runs_a_statement_is_offered() {
        let of = |input: &[u8]| scan(input, &SessionState::default(), ());
        assert!(matches!(of(&bare("PBDEHSQ")), Scan::Request { len: 42, .. }));
        assert_eq!([of(&bare("PBE")), of(&bare("Q")[..6])], [Scan::Incomplete, Scan::Incomplete]);
        for tags in ["PDH", "PS", "F", "PQ", "PBo", "X"] {
            assert_eq!(of(&bare(tags)), Scan::Unmovable, "{tags}");
        }
        assert_eq!(of(&packet::query(&" ".repeat(REQUEST_BYTES_MAX))[..9]), Scan::Unmovable);
    }

    #[test]
    fn a_request_that_leaves_its_transaction_is_found() {
        for (sql, outside, inside) in [
            ("select ';' as a; ", Span::One, Span::One),
            ("begin read only; select 1; commit", Span::One, Span::One),
            ("select 1; select 2", Span::Several, Span::One),
            ("begin; commit; select 1", Span::Several, Span::Several),
            ("rollback; reset all", Span::Several, Span::AfterBlock),
        ] {
            let of = |is_in_block| span(&packet::query(sql), &SessionState::default(), is_in_block);
            assert_eq!([of(false), of(true)], [outside, inside], "{sql}");
        }
    }

    #[test]
    fn a_refusal_covers_other_literals_and_expires() {
        let of = |sql| match scan(&packet::query(sql), &SessionState::default(), ()) {
            Scan::Request { fingerprint, .. } => fingerprint,
            other => panic!("{other:?}"),
        };
        let mut refusals = Refusals::default();
        refusals.insert(of("insert into t1 values (1, 'a')"));
        assert!(refusals.contains(of("insert into t1 values (23, 'it''s')")));
        assert!(refusals.contains(of("insert into t1 values (1, 'a') /*trace=ab0, isn't*/ -- cd1")));
        assert!(!refusals.contains(of("insert into t2 values (1, 'a')")));
        (0..2 * GENERATION_TICKS).for_each(|_| refusals.age());
        assert!(!refusals.contains(of("insert into t1 values (1, 'a')")));
    }
}
