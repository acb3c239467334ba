//! The facts that an engine states to a router, so that the router knows what became of an interrupted
//! request. They extend PostgreSQL's protocol. See `docs/decisions/0054-receipts-for-interrupted-requests.md`.
//!
//! A router asks for them with the startup parameter [`OUTCOMES`]. Engines and routers of release 0.3.0 know
//! none of this, and are sent none of it.

use std::fmt;
use std::str::FromStr;

/// The startup parameter, and the ParameterStatus with which an engine agrees. The engine's value identifies
/// its volume, in which alone its transaction IDs have a meaning.
pub const OUTCOMES: &str = "sextant.outcomes";
/// The ParameterStatus that carries a [`ReceiptReport`].
pub const RECEIPT: &str = "sextant.receipt";
/// The ParameterStatus that carries a [`BlockReport`].
pub const BLOCK: &str = "sextant.block";
/// The ParameterStatus with `idle_session_timeout` in milliseconds. On a pooled connection the router applies
/// that limit, because only it sees when a client is idle.
pub const IDLE_LIMIT: &str = "sextant.idle_limit";
/// The type of the message that sets the value of `sextant_commit_lsn()`. It has 8 bytes and no reply.
pub const COMMIT_POSITION_TAG: u8 = b'l';

/// The ParameterStatus with a login grant: its text, a space, and its key, encrypted for the router.
pub const GRANT: &str = "sextant.grant";
/// The startup parameter with which a router offers a grant.
pub const RESUME: &str = "sextant.resume";
/// The type of the authentication request for a grant, whose body is a nonce. The response has the HMAC of
/// the nonce under the grant's key, and then the grant's text.
pub const GRANT_REQUEST: i32 = 0x5358;

/// The startup parameter, and the ParameterStatus with which an engine agrees, for all that follows here. Release 0.4.0 knows none
/// of it.
pub const EXTENSIONS: &str = "sextant.extensions";
/// The ParameterStatus with the identity that a provider has given the client. A router does not interpret it.
pub const IDENTITY: &str = "sextant.identity";
/// The type of the message that gives a pooled connection another client's identity. It has the pool's secret and the value of
/// [`IDENTITY`] as strings, and no reply.
pub const IDENTITY_TAG: u8 = b'i';
/// The prefix of the ParameterStatus with what `pg_prepared_statements` shows about a statement besides its definition. The
/// statement's name follows the prefix. A router does not interpret the value.
pub const LISTING: &str = "sextant.listing.";
/// The type of the message that returns these values after the statements have been handed over. It has a name and a value for each
/// statement as strings, and no reply.
pub const LISTINGS_TAG: u8 = b'n';
/// The startup parameter that limits the replies to one request, in bytes. A statement that exceeds it fails before its transaction
/// can commit, with the routine [`RESPONSE_TOO_LARGE`]. Such a session cannot use COPY.
pub const RESPONSE_BYTES_MAX: &str = "sextant.response_bytes_max";
pub const RESPONSE_TOO_LARGE: &str = "ResponseTooLarge";
/// The ParameterStatus that precedes ReadyForQuery while `sextant.route_reads` is on. It has an LSN that covers all that the session
/// has seen. While a replica's block has done nothing, a space and the statement that would begin it elsewhere follow. An empty
/// value says that the setting is off.
pub const PLACEMENT: &str = "sextant.placement";
/// The ParameterStatus that precedes notifications. It has an LSN that covers their commits, which a routed read must then see.
pub const POSITION: &str = "sextant.position";
/// The routine of the error 53300 for a client that has failed to log in too often. No limit on connections is reached.
pub const LOGIN_THROTTLED: &str = "LoginThrottled";
/// The startup parameter, and the ParameterStatus with which a replica agrees, of a connection for [`Offer`]s.
pub const OFFERS: &str = "sextant.offers";
/// The routines of the errors with which a replica declines an [`Offer`]. It has committed nothing.
pub const NEEDS_WRITER: &str = "NeedsWriter";
pub const REPLICA_BEHIND: &str = "ReplicaBehind";

/// The message that offers the next request to a replica, in the writer's place. It has no reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Offer {
    /// The request must see the log up to this LSN.
    pub position: u64,
    /// Whether the router can still send the request to the writer, so that the replica need not wait long for that position.
    pub can_move: bool,
}

impl Offer {
    pub const TAG: u8 = b'o';

    #[must_use]
    pub fn new(position: u64, can_move: bool) -> Offer {
        Offer { position, can_move }
    }

    #[must_use]
    pub fn encode(self) -> [u8; 9] {
        let mut body = [u8::from(self.can_move); 9];
        body[..8].copy_from_slice(&self.position.to_be_bytes());
        body
    }

    #[must_use]
    pub fn decode(body: &[u8]) -> Option<Offer> {
        let (position, &[can_move]) = body.split_first_chunk()? else { return None };
        Some(Offer::new(u64::from_be_bytes(*position), can_move != 0))
    }
}

/// How a router can find out whether a session has committed anything. A report takes effect with the next
/// CommandComplete or ReadyForQuery, and covers all that follows that message. It precedes a CommandComplete
/// only if the previous receipt was used.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ReceiptReport {
    /// The router has no means to find out.
    #[default]
    Missing,
    /// This transaction ID commits together with the first thing that the session commits.
    Id(u64),
    /// The engine is a replica, so the session can never commit anything.
    ReadOnly,
    /// The session ends without having used its receipt. This report takes effect at once.
    Unused,
}

impl fmt::Display for ReceiptReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReceiptReport::Missing => Ok(()),
            ReceiptReport::Id(id) => id.fmt(f),
            ReceiptReport::ReadOnly => f.write_str("read-only"),
            ReceiptReport::Unused => f.write_str("unused"),
        }
    }
}

impl ReceiptReport {
    /// Parses a report. One that this build does not know promises nothing.
    #[must_use]
    pub fn parse(text: &str) -> ReceiptReport {
        match text {
            "read-only" => ReceiptReport::ReadOnly,
            "unused" => ReceiptReport::Unused,
            _ => text.parse().map_or(ReceiptReport::Missing, ReceiptReport::Id),
        }
    }
}

/// The state of a session's transaction block. An engine reports a change before the reply that ends the
/// statement, and sends all earlier replies before it commits a block that has an ID.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BlockReport {
    /// The status, as in ReadyForQuery.
    pub status: u8,
    /// The ID of the block's transaction, once it has written.
    pub id: Option<u64>,
    /// Whether a commit would also change the session, as SET and LISTEN do.
    pub changes_session: bool,
}

impl BlockReport {
    /// Returns the report of a session that has no uncommitted work.
    #[must_use]
    pub const fn of_status(status: u8) -> BlockReport {
        BlockReport { status, id: None, changes_session: false }
    }
}

impl Default for BlockReport {
    fn default() -> BlockReport {
        BlockReport::of_status(b'I')
    }
}

impl fmt::Display for BlockReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", char::from(self.status), self.id.unwrap_or(0), u8::from(self.changes_session))
    }
}

impl FromStr for BlockReport {
    type Err = ();

    fn from_str(text: &str) -> Result<BlockReport, ()> {
        let mut words = text.split(' ');
        let mut word = || words.next().ok_or(());
        let &[status @ (b'I' | b'T' | b'E')] = word()?.as_bytes() else { return Err(()) };
        let id = Some(word()?.parse().map_err(drop)?).filter(|id| *id != 0);
        Ok(BlockReport { status, id, changes_session: word()? != "0" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_keep_their_wire_form() {
        use ReceiptReport::{Id, Missing, ReadOnly, Unused};
        for (report, text) in [(Missing, ""), (Id(7), "7"), (ReadOnly, "read-only"), (Unused, "unused")] {
            assert_eq!((report.to_string().as_str(), ReceiptReport::parse(text)), (text, report));
        }
        assert_eq!(ReceiptReport::parse("newer"), Missing);
        let written = BlockReport { status: b'T', id: Some(9), changes_session: true };
        for (report, text) in [(written, "T 9 1"), (BlockReport::default(), "I 0 0")] {
            assert_eq!((report.to_string().as_str(), text.parse()), (text, Ok(report)));
        }
        assert_eq!("T 9".parse::<BlockReport>(), Err(()));
    }
}
