//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use bytes::Bytes;

use crate::excerpt::{PageFilter, Predicate, Selection};
use crate::patch::Patch;
use crate::points::ContiguousChain;
use crate::wire::{Append, Epochs, PageResult, Request};
use crate::{
    Batch, BatchBuilder, BatchHeader, BatchName, DecodeError, Feature, FeatureLevel, Geometry, Lsn,
    PAGE_SIZE, Page, PageId, PgId, Record, RecordLocation, SegmentId, StatementId, TruncationRange,
    Truncations, VolumeEpoch,
};

#[rustfmt::skip]
impl Append {
    #[deprecated(since = "0.3.0", note = "renamed to `PREFIX_SIZE`")]
    pub const PREFIX: usize = Self::PREFIX_SIZE;
    #[deprecated(since = "0.3.0", note = "renamed to `encode_prefix`")]
    pub fn prefix(segment: SegmentId, epochs: Epochs) -> [u8; Self::PREFIX_SIZE] { Self::encode_prefix(segment, epochs) }
}

#[rustfmt::skip]
impl Batch {
    #[deprecated(since = "0.3.0", note = "renamed to `record_locations`")]
    pub fn contents(&self) -> &[RecordLocation] { self.record_locations() }
}

#[rustfmt::skip]
impl BatchBuilder {
    #[deprecated(since = "0.3.0", note = "renamed to `last_lsn`")]
    pub fn last(&self) -> Lsn { self.last_lsn() }
    #[deprecated(since = "0.3.0", note = "renamed to `seal_at_second`")]
    pub fn seal_in(&mut self, second: u32, vdl: Lsn, pgmrpl: Lsn) -> (BatchHeader, Bytes) { self.seal_at_second(second, vdl, pgmrpl) }
}

#[rustfmt::skip]
impl BatchName {
    #[deprecated(since = "0.3.0", note = "renamed to `format_list`")]
    pub fn list(names: impl IntoIterator<Item = BatchName>) -> String { Self::format_list(names) }
}

#[rustfmt::skip]
impl ContiguousChain {
    #[deprecated(since = "0.3.0", note = "renamed to `ending_at`")]
    pub fn to(point: Lsn) -> ContiguousChain { Self::ending_at(point) }
}

#[rustfmt::skip]
impl FeatureLevel {
    #[deprecated(since = "0.3.0", note = "renamed to `CURRENT`")]
    pub const OURS: FeatureLevel = Self::CURRENT;
    #[deprecated(since = "0.3.0", note = "renamed to `supports`")]
    pub const fn knows(self, feature: Feature) -> bool { self.supports(feature) }
}

#[rustfmt::skip]
impl Geometry {
    #[deprecated(since = "0.3.0", note = "renamed to `pg_for_page`")]
    pub fn pg_of(&self, page: PageId) -> PgId { self.pg_for_page(page) }
}

#[rustfmt::skip]
impl Lsn {
    #[deprecated(since = "0.3.0", note = "renamed to `bytes_since`")]
    pub fn since(self, earlier: Lsn) -> u64 { self.bytes_since(earlier) }
}

#[rustfmt::skip]
impl Page {
    #[deprecated(since = "0.3.0", note = "renamed to `from_bytes`")]
    pub fn copy_of(bytes: &[u8; PAGE_SIZE]) -> Page { Self::from_bytes(bytes) }
}

#[rustfmt::skip]
impl<'s> PageFilter<'s> {
    #[deprecated(since = "0.3.0", note = "renamed to `apply`")]
    pub fn cut(&mut self, page: &[u8; PAGE_SIZE]) -> Option<Vec<u8>> { self.apply(page) }
}

#[rustfmt::skip]
impl PageResult {
    #[deprecated(since = "0.3.0", note = "renamed to `encode_header`")]
    pub fn head(results: &[PageResult]) -> Vec<u8> { Self::encode_header(results) }
}

#[rustfmt::skip]
impl Patch<'static> {
    #[deprecated(since = "0.3.0", note = "renamed to `ORIGIN_IMAGE_MARKER`")]
    pub const AS_ORIGIN: Patch<'static> = Self::ORIGIN_IMAGE_MARKER;
    #[deprecated(since = "0.3.0", note = "renamed to `NOT_IN_ORIGIN_MARKER`")]
    pub const NOT_IN_ORIGIN: Patch<'static> = Self::NOT_IN_ORIGIN_MARKER;
}

#[rustfmt::skip]
impl<'a> Record<'a> {
    #[deprecated(since = "0.3.0", note = "renamed to `decode_standalone`")]
    pub fn decode_alone(bytes: &'a [u8], lsn: Lsn) -> Result<Record<'a>, DecodeError> { Self::decode_standalone(bytes, lsn) }
}

#[rustfmt::skip]
impl Request {
    #[deprecated(since = "0.3.0", note = "renamed to `KIND_APPEND`")]
    pub const APPEND: u8 = Self::KIND_APPEND;
}

#[rustfmt::skip]
impl Selection {
    #[deprecated(since = "0.3.0", note = "renamed to `is_unfiltered`")]
    pub fn is_all(&self) -> bool { self.is_unfiltered() }
    #[deprecated(since = "0.3.0", note = "renamed to `add_predicate`")]
    pub fn require(&mut self, column: usize, test: Predicate) -> bool { self.add_predicate(column, test) }
}

#[rustfmt::skip]
impl StatementId {
    #[deprecated(since = "0.3.0", note = "renamed to `from_request_id`")]
    pub fn of_request(request: u64) -> Option<StatementId> { Self::from_request_id(request) }
}

#[rustfmt::skip]
impl TruncationRange {
    #[deprecated(since = "0.3.0", note = "renamed to `is_record_void`")]
    pub fn voids(&self, epoch: VolumeEpoch, lsn: Lsn) -> bool { self.is_record_void(epoch, lsn) }
}

#[rustfmt::skip]
impl Truncations {
    #[deprecated(since = "0.3.0", note = "renamed to `is_record_void`")]
    pub fn voids(&self, epoch: VolumeEpoch, lsn: Lsn) -> bool { self.is_record_void(epoch, lsn) }
}

#[rustfmt::skip]
impl crate::excerpt::FilteredPage {
    #[deprecated(since = "0.3.0", note = "renamed to `writer_xids`")]
    pub fn writers(&self) -> impl Iterator<Item = u64> { self.writer_xids() }
}
