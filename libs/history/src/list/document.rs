//! The stored form of run lists and volume descriptions: JSON, which people and other tools can read, with a checksum.
//!
//! A document is `{"crc32c":"0123abcd",` followed by the rest of the JSON object. The checksum (8 hex digits) covers all bytes
//! after that comma. Without it, one corrupted digit could yield a valid list that loses archived data.

use serde::Serialize;
use serde::de::DeserializeOwned;

/// The text before and after the checksum digits.
const FRONT: (&[u8], &[u8]) = (b"{\"crc32c\":\"", b"\",");
const DIGITS: usize = 8;
/// The maximum size in bytes of a document that is read, enough for a list of 400,000 runs.
pub(crate) const DOCUMENT_MAX: u64 = 64 * 1024 * 1024;

/// The reason why a stored JSON document is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DocumentFault {
    /// The object does not start with the checksum field that every document has.
    #[error("is not an archive document")]
    Foreign,
    /// The checksum does not match.
    #[error("is damaged: its checksum is {stored} but the computed checksum is {computed}")]
    Damaged {
        /// The checksum stored in the document.
        stored: String,
        /// The checksum computed from the document's bytes.
        computed: String,
    },
    /// The object exceeds the maximum document size.
    #[error("has {bytes} bytes, more than the limit of {DOCUMENT_MAX}")]
    TooLong {
        /// The object's size.
        bytes: u64,
    },
    /// The document has a format version that this build does not support.
    #[error("has format {format}, which this build does not support: use a newer version of Sextant")]
    Format {
        /// The format version in the document.
        format: u64,
    },
    /// The checksum matches, but the contents are invalid.
    #[error("has invalid contents: {why}")]
    Wrong {
        /// A description of the invalid contents.
        why: String,
    },
}

/// Serializes `value` as a checksummed document. `value` must serialize to a non-empty JSON object.
pub(super) fn encode(value: &impl Serialize) -> Result<Vec<u8>, DocumentFault> {
    let wrong = |why: &dyn std::fmt::Display| DocumentFault::Wrong { why: why.to_string() };
    let json = serde_json::to_vec(value).map_err(|error| wrong(&error))?;
    let rest = json.strip_prefix(b"{").ok_or_else(|| wrong(&"it has no fields"))?;
    let crc = format!("{:08x}", crc32c::crc32c(rest));
    Ok([FRONT.0, crc.as_bytes(), FRONT.1, rest].concat())
}

/// Verifies and parses a document, which must have format version `known`.
pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8], known: u32) -> Result<T, DocumentFault> {
    let (stored, rest) = bytes
        .strip_prefix(FRONT.0)
        .and_then(|rest| rest.split_at_checked(DIGITS))
        .and_then(|(digits, rest)| Some((digits, rest.strip_prefix(FRONT.1)?)))
        .ok_or(DocumentFault::Foreign)?;
    let computed = format!("{:08x}", crc32c::crc32c(rest));
    if stored != computed.as_bytes() {
        let stored = String::from_utf8_lossy(stored).into_owned();
        return Err(DocumentFault::Damaged { stored, computed });
    }
    #[derive(serde::Deserialize)]
    struct Format {
        format: u64,
    }
    let wrong = |error: serde_json::Error| DocumentFault::Wrong { why: error.to_string() };
    let json = [b"{", rest].concat();
    let Format { format } = serde_json::from_slice(&json).map_err(wrong)?;
    if format != u64::from(known) {
        return Err(DocumentFault::Format { format });
    }
    serde_json::from_slice(&json).map_err(wrong)
}
