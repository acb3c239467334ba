//! What a writer and a replica say to each other, in frames ([`sextant_redo::frame`]).
//!
//! | kind | message | payload |
//! | --- | --- | --- |
//! | 65 | [`Follow`] | JSON |
//! | 66 | [`Welcome`] | JSON |
//! | 67 | [`Progress`] | four u64, then an i64 |
//! | 68 | a batch | as storage gets it, byte for byte |
//! | 70 | [`Durable`] | two u64, then an i64 |
//! | 72 | [`Members`] | JSON |
//! | 74 | void mark | u64 |
//! | 76 | [`WriterState`] | JSON |
//!
//! Numbers are little-endian; JSON is for what is said seldom, and ignores fields that it does not know.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use sextant_meta::PgInfo;
use sextant_meta::packed::PackedGroups;
use sextant_redo::codec::{DecodeError, Reader};
use sextant_redo::frame::{self, Frame};
use sextant_redo::{ClusterId, Lsn, VolumeEpoch, VolumeId};

const FOLLOW: u8 = 65;
const WELCOME: u8 = 66;
const PROGRESS: u8 = 67;
const BATCH: u8 = 68;
const DURABLE: u8 = 70;
const MEMBERS: u8 = 72;
const VOID: u8 = 74;
const WRITER: u8 = 76;

/// A replica's first word.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Follow {
    /// The cluster that it belongs to.
    pub cluster: ClusterId,
    /// The volume that it wants.
    pub volume: VolumeId,
    /// Its name.
    pub instance: String,
    /// It has all log up to here; none when it begins.
    pub has: Option<Lsn>,
    /// The lowest LSN of a snapshot in use there.
    pub floor: Lsn,
    /// It keeps the log in a volume of its own in another region. What it says that it has applied is durable there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub region: bool,
    /// It reads [`ToReplica::packed`] messages.
    #[serde(default)]
    pub unpacks: bool,
}

/// The writer's first word.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    /// The writer's volume epoch.
    pub epoch: VolumeEpoch,
    /// The replica may keep what it has: log comes from `begins` on, which is not above what it has.
    pub goes_on: bool,
    /// The log that follows goes on behind this record.
    pub begins: Lsn,
    /// The last record of each protection group; of use only to who begins.
    pub last_of: Vec<Lsn>,
    /// Snapshots below see nothing that can be relied on: what they need may have been reclaimed.
    pub void: Lsn,
    /// Who keeps the volume.
    pub members: Members,
}

/// The volume's protection groups, as the writer counts them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members {
    /// In order.
    pub groups: Vec<PgInfo>,
    /// In place of `groups`, on the wire only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    packed: Option<PackedGroups>,
}

impl Members {
    /// These groups, in order.
    #[must_use]
    pub fn of(groups: Vec<PgInfo>) -> Members {
        Members { groups, packed: None }
    }

    fn packed(self) -> Members {
        Members { groups: Vec::new(), packed: Some(PackedGroups::pack(&self.groups)) }
    }

    fn unpacked(self) -> Result<Members, MessageError> {
        let Some(packed) = &self.packed else { return Ok(self) };
        packed.unpack().map(Members::of).ok_or(DecodeError::OutOfRange { what: "protection groups" }.into())
    }
}

/// How far the log is durable. Also a sign of life.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Durable {
    /// Everything at or below is, and was sent before.
    pub vdl: Lsn,
    /// The last commit at or below it that changed the catalog.
    pub catalog: Lsn,
    /// When this was said, in microseconds of the writer's clock.
    pub at: i64,
}

/// Whether the writer can commit, and what it takes of its machine: replicas that may follow it are to be as large. Builds that do not
/// know it pass over it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct WriterState {
    /// Its page cache.
    pub cache_bytes: u64,
    /// Processors that its sessions may use, in thousandths.
    pub processors_m: u32,
    /// For how long nobody has been connected to it, in whole seconds.
    pub quiet_s: u64,
    /// It has a write quorum in every protection group. Older builds do not say.
    #[serde(default)]
    pub can_commit: bool,
}

/// How far a replica is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Progress {
    /// Log applied to its cached pages.
    pub applied: Lsn,
    /// What new snapshots see.
    pub visible: Lsn,
    /// The lowest LSN of a snapshot in use.
    pub floor: Lsn,
    /// The lowest point at which it may still read pages.
    pub reads: Lsn,
    /// The time in the last [`Durable`] that is visible.
    pub at: i64,
}

/// From the writer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ToReplica {
    /// Answers [`Follow`].
    Welcome(Welcome),
    /// A sealed batch.
    Batch(Bytes),
    /// See there.
    Durable(Durable),
    /// The members have changed.
    Members(Members),
    /// The writer does not wait any longer for snapshots below: what they need is about to be reclaimed.
    Void(Lsn),
    /// See there.
    Writer(WriterState),
}

/// From a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ToWriter {
    /// The first word.
    Follow(Follow),
    /// See there.
    Progress(Progress),
}

/// A frame that is no message of this protocol.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MessageError {
    /// The numbers in it.
    #[error("malformed message: {0}")]
    Numbers(#[from] DecodeError),
    /// The JSON in it.
    #[error("malformed message: {0}")]
    Json(#[from] serde_json::Error),
    /// What it is.
    #[error("a message of unknown kind {0}")]
    Kind(u8),
}

fn put_json(out: &mut Vec<u8>, kind: u8, message: &impl Serialize) {
    // These types have string keys and no other way to fail.
    let payload = serde_json::to_vec(message).unwrap_or_default();
    frame::encode(out, kind, 0, &payload);
}

fn put_numbers<const N: usize>(out: &mut Vec<u8>, kind: u8, numbers: [u64; N]) {
    let payload: Vec<u8> = numbers.into_iter().flat_map(u64::to_le_bytes).collect();
    frame::encode(out, kind, 0, &payload);
}

impl ToReplica {
    /// The same message for a replica that says [`Follow::unpacks`]. The members of many thousand groups fit no frame otherwise.
    #[must_use]
    pub fn packed(self) -> ToReplica {
        match self {
            ToReplica::Welcome(welcome) => {
                ToReplica::Welcome(Welcome { members: welcome.members.packed(), ..welcome })
            }
            ToReplica::Members(members) => ToReplica::Members(members.packed()),
            other => other,
        }
    }

    /// Appends its frame.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            ToReplica::Welcome(welcome) => put_json(out, WELCOME, welcome),
            ToReplica::Batch(batch) => frame::encode(out, BATCH, 0, batch),
            ToReplica::Durable(Durable { vdl, catalog, at }) => {
                put_numbers(out, DURABLE, [vdl.0, catalog.0, at.cast_unsigned()]);
            }
            ToReplica::Members(members) => put_json(out, MEMBERS, members),
            ToReplica::Void(mark) => put_numbers(out, VOID, [mark.0]),
            ToReplica::Writer(state) => put_json(out, WRITER, state),
        }
    }

    /// Reads a frame; `None` for a kind that a later build may send.
    ///
    /// # Errors
    /// [`MessageError`].
    pub fn decode(frame: &Frame) -> Result<Option<ToReplica>, MessageError> {
        let mut reader = Reader::new(&frame.payload);
        Ok(Some(match frame.kind {
            WELCOME => {
                let welcome: Welcome = serde_json::from_slice(&frame.payload)?;
                ToReplica::Welcome(Welcome { members: welcome.members.unpacked()?, ..welcome })
            }
            BATCH => ToReplica::Batch(frame.payload.clone()),
            DURABLE => ToReplica::Durable(Durable {
                vdl: Lsn(reader.u64()?),
                catalog: Lsn(reader.u64()?),
                at: reader.u64()?.cast_signed(),
            }),
            MEMBERS => ToReplica::Members(serde_json::from_slice::<Members>(&frame.payload)?.unpacked()?),
            VOID => ToReplica::Void(Lsn(reader.u64()?)),
            WRITER => ToReplica::Writer(serde_json::from_slice(&frame.payload)?),
            kind if kind > VOID => return Ok(None),
            kind => return Err(MessageError::Kind(kind)),
        }))
    }
}

impl ToWriter {
    /// Appends its frame.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            ToWriter::Follow(follow) => put_json(out, FOLLOW, follow),
            ToWriter::Progress(Progress { applied, visible, floor, reads, at }) => {
                let numbers = [applied.0, visible.0, floor.0, reads.0, at.cast_unsigned()];
                put_numbers(out, PROGRESS, numbers);
            }
        }
    }

    /// Reads a frame; `None` for a kind that a later build may send.
    ///
    /// # Errors
    /// [`MessageError`].
    pub fn decode(frame: &Frame) -> Result<Option<ToWriter>, MessageError> {
        let mut reader = Reader::new(&frame.payload);
        Ok(Some(match frame.kind {
            FOLLOW => ToWriter::Follow(serde_json::from_slice(&frame.payload)?),
            PROGRESS => ToWriter::Progress(Progress {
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
        let welcome = Welcome {
            epoch: VolumeEpoch(7),
            goes_on: true,
            begins: Lsn(9),
            last_of: vec![Lsn(8)],
            void: Lsn(3),
            members: Members::of(Vec::new()),
        };
        let messages = [
            ToReplica::Welcome(welcome),
            ToReplica::Batch(Bytes::from_static(b"log")),
            ToReplica::Durable(Durable { vdl: Lsn(5), catalog: Lsn(4), at: -3 }),
            ToReplica::Members(Members::of(Vec::new())),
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
            let packed = frame_of(|out| message.clone().packed().encode(out));
            assert_eq!(ToReplica::decode(&packed).expect("valid").as_ref(), Some(&message));
            assert_eq!(ToReplica::decode(&frame).expect("valid"), Some(message));
        }
        let progress =
            Progress { applied: Lsn(1), visible: Lsn(2), floor: Lsn(3), reads: Lsn(4), at: i64::MIN };
        let follow = Follow {
            cluster: ClusterId(1),
            volume: VolumeId(2),
            instance: "reader \"one\"".to_owned(),
            has: None,
            floor: Lsn(0),
            region: true,
            unpacks: true,
        };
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
