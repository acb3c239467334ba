//! The messages between a writer and a replica, sent in frames ([`sextant_redo::frame`]).
//!
//! | kind | message | payload |
//! | --- | --- | --- |
//! | 65 | [`FollowRequest`] | JSON |
//! | 66 | [`FollowResponse`] | JSON |
//! | 67 | [`ReplayProgress`] | four u64, then an i64 |
//! | 68 | a batch | as storage gets it, byte for byte |
//! | 69 | a compressed batch, from level 34 | see [`sextant_redo::compression`] |
//! | 70 | [`DurablePoint`] | two u64, then an i64 |
//! | 72 | [`Members`] | JSON |
//! | 74 | [`ToReplica::Void`] | u64 |
//! | 76 | [`WriterState`] | JSON |
//! | 77 | [`FetchReport`] | four u64 |
//! | 78 to 80 | the leases on a replica's snapshots | see `engine/src/replica/lease.rs` |
//!
//! Numbers are little-endian. Infrequent messages use JSON, and unknown fields are ignored.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use sextant_redo::codec::{DecodeError, Reader};
use sextant_redo::compression::decompress;
use sextant_redo::frame::{self, Frame};
use sextant_redo::groups::{PackedGroups, PgInfo};
use sextant_redo::{ClusterId, Lsn, VolumeEpoch, VolumeId};

const FOLLOW: u8 = 65;
const WELCOME: u8 = 66;
const PROGRESS: u8 = 67;
const BATCH: u8 = 68;
const COMPRESSED_BATCH: u8 = 69;
const DURABLE: u8 = 70;
const MEMBERS: u8 = 72;
const VOID: u8 = 74;
const WRITER: u8 = 76;
const FETCHES: u8 = 77;

/// A replica's first message, which requests the log stream.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowRequest {
    /// The replica's cluster.
    pub cluster: ClusterId,
    /// The volume to follow.
    pub volume: VolumeId,
    /// The replica's instance name.
    pub instance: String,
    /// The LSN up to which the replica has all log, or `None` if it is starting.
    pub has: Option<Lsn>,
    /// The LSN of the oldest snapshot in use on the replica.
    pub floor: Lsn,
    /// Whether the follower stores the log in its own volume in another region. The LSN that it reports as applied is then durable
    /// there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub region: bool,
}

/// The field that a replica adds to its [`FollowRequest`] if it can decode [`MemberListEncoding::Packed`].
#[derive(Serialize, Deserialize)]
struct MemberSupport {
    #[serde(default)]
    unpacks: bool,
}

/// Serializes the fields of two structs as one JSON object.
#[derive(Serialize)]
struct Merged<A, B> {
    #[serde(flatten)]
    first: A,
    #[serde(flatten)]
    second: B,
}

/// How a writer encodes [`Members`] for a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemberListEncoding {
    /// One JSON object for each group, which every version can decode.
    Plain,
    /// [`PackedGroups`], with which many thousands of groups fit in a frame.
    Packed,
}

impl MemberListEncoding {
    /// Returns the best encoding for the replica that sent this frame with its [`FollowRequest`].
    #[must_use]
    pub fn requested_by(frame: &Frame) -> MemberListEncoding {
        match serde_json::from_slice::<MemberSupport>(&frame.payload) {
            Ok(MemberSupport { unpacks: true }) => MemberListEncoding::Packed,
            _ => MemberListEncoding::Plain,
        }
    }
}

/// The writer's first message, in response to a [`FollowRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowResponse {
    /// The writer's volume epoch.
    pub epoch: VolumeEpoch,
    /// Whether the replica has already received the log up to `begins`, where the stream starts.
    pub goes_on: bool,
    /// The LSN after which the streamed log begins.
    pub begins: Lsn,
    /// The last LSN of each protection group. A replica needs it only if `goes_on` is false.
    pub last_of: Vec<Lsn>,
    /// Snapshots below this LSN are invalid, because their row versions may have been reclaimed.
    pub void: Lsn,
    /// The volume's protection groups and their members.
    pub members: Members,
}

/// The volume's protection groups, as the writer knows them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members {
    /// The groups, in order.
    pub groups: Vec<PgInfo>,
}

/// [`Members`] on the wire, in either encoding.
#[derive(Serialize, Deserialize)]
struct WireMembers {
    groups: Vec<PgInfo>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    packed: Option<PackedGroups>,
}

impl WireMembers {
    fn encode(members: &Members, encoding: MemberListEncoding) -> WireMembers {
        match encoding {
            MemberListEncoding::Plain => WireMembers { groups: members.groups.clone(), packed: None },
            MemberListEncoding::Packed => {
                WireMembers { groups: Vec::new(), packed: Some(PackedGroups::pack(&members.groups)) }
            }
        }
    }

    fn decode(self) -> Result<Members, MessageError> {
        let groups = self.packed.map_or(Some(self.groups), |packed| packed.unpack());
        Ok(Members { groups: groups.ok_or(DecodeError::OutOfRange { what: "protection groups" })? })
    }
}

/// A [`FollowResponse`] on the wire.
#[derive(Serialize, Deserialize)]
struct WireResponse {
    epoch: VolumeEpoch,
    goes_on: bool,
    begins: Lsn,
    last_of: Vec<Lsn>,
    void: Lsn,
    members: WireMembers,
}

/// A message that reports the VDL. It also serves as a heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DurablePoint {
    /// The VDL. All log at or below it is durable and was sent before this message.
    pub vdl: Lsn,
    /// The last commit at or below `vdl` that changed the catalog.
    pub catalog: Lsn,
    /// The time of the report, in microseconds of the writer's clock.
    pub at: i64,
}

/// A report of whether the writer can commit and of its resources, so that failover candidates can be sized to match. Older
/// versions ignore this message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct WriterState {
    /// The size of the writer's page cache, in bytes.
    pub cache_bytes: u64,
    /// The processors that the writer's sessions may use, in thousandths.
    pub processors_m: u32,
    /// How long the writer has had no client connections, in whole seconds.
    pub quiet_s: u64,
    /// Whether the writer has a write quorum in every protection group. Older versions omit this field.
    #[serde(default)]
    pub can_commit: bool,
}

/// A replica's report of its replay progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ReplayProgress {
    /// The LSN up to which log is applied to the replica's cached pages.
    pub applied: Lsn,
    /// The LSN that new snapshots see.
    pub visible: Lsn,
    /// The LSN of the oldest snapshot in use.
    pub floor: Lsn,
    /// The lowest LSN at which the replica may still read pages.
    pub reads: Lsn,
    /// The timestamp of the last [`DurablePoint`] whose VDL is visible to new snapshots.
    pub at: i64,
}

/// A replica's report that index-only scans have had to fetch rows: the table's root page, the index's OID and root
/// page, and the number of rows. Older versions ignore this message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FetchReport(pub [u64; 4]);

impl FetchReport {
    /// Appends the message's frame to `out`.
    pub fn encode(self, out: &mut Vec<u8>) {
        put_numbers(out, FETCHES, self.0);
    }

    /// Decodes a frame, if it is such a report.
    #[must_use]
    pub fn decode(frame: &Frame) -> Option<FetchReport> {
        let mut reader = (frame.kind == FETCHES).then(|| Reader::new(&frame.payload))?;
        let mut next = || reader.u64().ok();
        Some(FetchReport([next()?, next()?, next()?, next()?]))
    }
}

/// A message from a writer to a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ToReplica {
    /// The response to a [`FollowRequest`].
    Welcome(FollowResponse),
    /// A sealed batch.
    Batch(Bytes),
    /// The VDL has advanced, or a heartbeat is due.
    Durable(DurablePoint),
    /// The members have changed.
    Members(Members),
    /// Snapshots below this LSN become invalid: the writer is about to reclaim the row versions that they
    /// need.
    Void(Lsn),
    /// The writer's health and resources.
    Writer(WriterState),
}

/// A message from a replica to a writer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ToWriter {
    /// The request that starts the stream.
    Follow(FollowRequest),
    /// The replica's replay progress.
    Progress(ReplayProgress),
}

/// The error for a frame that is not a valid message of this protocol.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MessageError {
    /// The binary payload is malformed.
    #[error("malformed message: {0}")]
    Numbers(#[from] DecodeError),
    /// The JSON payload is malformed.
    #[error("malformed message: {0}")]
    Json(#[from] serde_json::Error),
    /// The message kind is unknown.
    #[error("received a message of unknown kind {0}")]
    Kind(u8),
}

fn put_json(out: &mut Vec<u8>, kind: u8, message: &impl Serialize) {
    // Serialization cannot fail, because these types have only string keys.
    let payload = serde_json::to_vec(message).unwrap_or_default();
    frame::encode(out, kind, 0, &payload);
}

fn put_numbers<const N: usize>(out: &mut Vec<u8>, kind: u8, numbers: [u64; N]) {
    let payload: Vec<u8> = numbers.into_iter().flat_map(u64::to_le_bytes).collect();
    frame::encode(out, kind, 0, &payload);
}

impl ToReplica {
    /// Appends the frame of a compressed batch, which decodes as [`ToReplica::Batch`]. The replica must have
    /// [`sextant_redo::FeatureLevel::LARGE_VOLUMES`].
    pub fn encode_compressed_batch(compressed: &[u8], out: &mut Vec<u8>) {
        frame::encode(out, COMPRESSED_BATCH, 0, compressed);
    }

    /// Appends the message's frame to `out`, in the encoding that every version can decode.
    pub fn encode(&self, out: &mut Vec<u8>) {
        self.encode_with(MemberListEncoding::Plain, out);
    }

    /// Appends the message's frame to `out`.
    pub fn encode_with(&self, encoding: MemberListEncoding, out: &mut Vec<u8>) {
        match self {
            &ToReplica::Welcome(FollowResponse {
                epoch,
                goes_on,
                begins,
                ref last_of,
                void,
                ref members,
            }) => {
                let (last_of, members) = (last_of.clone(), WireMembers::encode(members, encoding));
                put_json(out, WELCOME, &WireResponse { epoch, goes_on, begins, last_of, void, members });
            }
            ToReplica::Batch(batch) => frame::encode(out, BATCH, 0, batch),
            ToReplica::Durable(DurablePoint { vdl, catalog, at }) => {
                put_numbers(out, DURABLE, [vdl.0, catalog.0, at.cast_unsigned()]);
            }
            ToReplica::Members(members) => put_json(out, MEMBERS, &WireMembers::encode(members, encoding)),
            ToReplica::Void(mark) => put_numbers(out, VOID, [mark.0]),
            ToReplica::Writer(state) => put_json(out, WRITER, state),
        }
    }

    /// Decodes a frame. Returns `None` for a kind that a later version may send.
    ///
    /// # Errors
    /// [`MessageError`].
    pub fn decode(frame: &Frame) -> Result<Option<ToReplica>, MessageError> {
        let mut reader = Reader::new(&frame.payload);
        Ok(Some(match frame.kind {
            WELCOME => {
                let WireResponse { epoch, goes_on, begins, last_of, void, members } =
                    serde_json::from_slice(&frame.payload)?;
                ToReplica::Welcome(FollowResponse {
                    epoch,
                    goes_on,
                    begins,
                    last_of,
                    void,
                    members: members.decode()?,
                })
            }
            BATCH => ToReplica::Batch(frame.payload.clone()),
            COMPRESSED_BATCH => ToReplica::Batch(decompress(&frame.payload, frame::MAX_PAYLOAD)?),
            DURABLE => ToReplica::Durable(DurablePoint {
                vdl: Lsn(reader.u64()?),
                catalog: Lsn(reader.u64()?),
                at: reader.u64()?.cast_signed(),
            }),
            MEMBERS => ToReplica::Members(serde_json::from_slice::<WireMembers>(&frame.payload)?.decode()?),
            VOID => ToReplica::Void(Lsn(reader.u64()?)),
            WRITER => ToReplica::Writer(serde_json::from_slice(&frame.payload)?),
            kind if kind > VOID => return Ok(None),
            kind => return Err(MessageError::Kind(kind)),
        }))
    }
}

impl ToWriter {
    /// Appends the message's frame to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            ToWriter::Follow(follow) => {
                put_json(out, FOLLOW, &Merged { first: follow, second: MemberSupport { unpacks: true } })
            }
            ToWriter::Progress(ReplayProgress { applied, visible, floor, reads, at }) => {
                let numbers = [applied.0, visible.0, floor.0, reads.0, at.cast_unsigned()];
                put_numbers(out, PROGRESS, numbers);
            }
        }
    }

    /// Decodes a frame. Returns `None` for a kind that a later version may send.
    ///
    /// # Errors
    /// [`MessageError`].
    pub fn decode(frame: &Frame) -> Result<Option<ToWriter>, MessageError> {
        let mut reader = Reader::new(&frame.payload);
        Ok(Some(match frame.kind {
            FOLLOW => ToWriter::Follow(serde_json::from_slice(&frame.payload)?),
            PROGRESS => ToWriter::Progress(ReplayProgress {
                applied: Lsn(reader.u64()?),
                visible: Lsn(reader.u64()?),
                floor: Lsn(reader.u64()?),
                reads: Lsn(reader.u64()?),
                at: reader.u64()?.cast_signed(),
            }),
            kind if kind > VOID => return Ok(None),
            kind => return Err(MessageError::Kind(kind)),
        }))
    }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;

    use super::*;

    fn frame_of(encode: impl FnOnce(&mut Vec<u8>)) -> Frame {
        let mut out = Vec::new();
        encode(&mut out);
        frame::decode(&mut BytesMut::from(&out[..])).expect("a frame").expect("whole")
    }

    #[test]
    fn messages_come_out_as_they_went_in() {
        let welcome = FollowResponse {
            epoch: VolumeEpoch(7),
            goes_on: true,
            begins: Lsn(9),
            last_of: vec![Lsn(8)],
            void: Lsn(3),
            members: Members { groups: Vec::new() },
        };
        let messages = [
            ToReplica::Welcome(welcome),
            ToReplica::Batch(Bytes::from_static(b"log")),
            ToReplica::Durable(DurablePoint { vdl: Lsn(5), catalog: Lsn(4), at: -3 }),
            ToReplica::Members(Members { groups: Vec::new() }),
            ToReplica::Void(Lsn(6)),
            ToReplica::Writer(WriterState {
                cache_bytes: 1 << 30,
                processors_m: 500,
                quiet_s: 7,
                can_commit: true,
            }),
        ];
        for message in messages {
            let frame = frame_of(|out| message.encode(out));
            let packed = frame_of(|out| message.encode_with(MemberListEncoding::Packed, out));
            assert_eq!(ToReplica::decode(&packed).expect("valid").as_ref(), Some(&message));
            assert_eq!(ToReplica::decode(&frame).expect("valid"), Some(message));
        }
        let progress =
            ReplayProgress { applied: Lsn(1), visible: Lsn(2), floor: Lsn(3), reads: Lsn(4), at: i64::MIN };
        let follow = FollowRequest {
            cluster: ClusterId(1),
            volume: VolumeId(2),
            instance: "reader \"one\"".to_owned(),
            has: None,
            floor: Lsn(0),
            region: true,
        };
        let sent = frame_of(|out| ToWriter::Follow(follow.clone()).encode(out));
        assert_eq!(MemberListEncoding::requested_by(&sent), MemberListEncoding::Packed);
        let of_old_release = frame_of(|out| put_json(out, FOLLOW, &follow));
        assert_eq!(MemberListEncoding::requested_by(&of_old_release), MemberListEncoding::Plain);
        for message in [ToWriter::Progress(progress), ToWriter::Follow(follow)] {
            let frame = frame_of(|out| message.encode(out));
            assert_eq!(ToWriter::decode(&frame).expect("valid"), Some(message));
        }
    }

    #[test]
    fn later_kinds_are_passed_over_and_nonsense_is_refused() {
        let later = frame_of(|out| frame::encode(out, 90, 0, b"?"));
        assert!(
            matches!(ToReplica::decode(&later), Ok(None)) && matches!(ToWriter::decode(&later), Ok(None))
        );
        for (kind, payload) in [(DURABLE, &b"short"[..]), (WELCOME, b"{"), (1, b"")] {
            assert!(
                ToReplica::decode(&frame_of(|out| frame::encode(out, kind, 0, payload))).is_err(),
                "{kind}"
            );
        }
    }
}
