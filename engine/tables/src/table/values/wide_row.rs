//! Stores and reads rows that are too wide for a leaf ([`stub`]).

use std::borrow::Cow;

use sextant_pages::buffer::Step;
use sextant_values::large::{Compression, LargeRef, LargeValueInliner, stub};

use super::{FetchedValues, PackedValue, damaged_list};
use crate::table::{MAX_ROW, RowId, Table};
use crate::txn::{Transaction, TxnError};

impl Table {
    /// Returns the stub to store for an encoded row above [`MAX_ROW`]. The row is compressed into the stub if that is enough, and
    /// otherwise written out of line. It requires [`Table::can_pack_values`].
    pub async fn store_wide_row(
        &self,
        txn: &mut Transaction,
        row: RowId,
        mut body: Vec<u8>,
    ) -> Result<Vec<u8>, TxnError> {
        stub::make_body(&mut body);
        let invalid = || damaged_list(&self.tree);
        // Every read of the row decompresses it, so speed counts for more than size.
        let at = match PackedValue::compress(&body, Compression::Lz4).await {
            Some(packed) => {
                let empty =
                    stub::encode(&body, LargeRef { writer: 0, number: 0, len: 0 }).ok_or_else(invalid)?;
                if empty.len() + packed.stored_len() <= MAX_ROW {
                    let mut filling = LargeValueInliner::new(&empty).ok_or_else(invalid)?;
                    filling.put_compressed(stub::BODY_COLUMN, &packed.to_bytes(), body.len());
                    return Ok(filling.finish());
                }
                self.write_packed_value(txn, row, &packed).await?
            }
            None => self.write_large_value(txn, row, &body).await?,
        };
        Ok(stub::encode(&body, at).ok_or_else(invalid)?)
    }

    /// Returns the body if a row version is a stub, and otherwise the version itself.
    pub async fn resolve_stub<'b>(&self, row: RowId, bytes: &'b [u8]) -> Result<Cow<'b, [u8]>, TxnError> {
        if !stub::is_stub(bytes) {
            return Ok(bytes.into());
        }
        let (at, mut body) = (stub::body_pointer(bytes).ok_or_else(|| damaged_list(&self.tree))?, Vec::new());
        Box::pin(self.read_value((row, bytes), at, &mut body)).await?;
        Ok(body.into())
    }

    /// The synchronous form of [`Table::resolve_stub`].
    pub(super) fn resolve_stub_step<'b>(
        &self,
        row: RowId,
        bytes: &'b [u8],
        fetched: &mut FetchedValues,
    ) -> Step<Cow<'b, [u8]>> {
        if !stub::is_stub(bytes) {
            return Ok(bytes.into());
        }
        let (at, mut body) = (stub::body_pointer(bytes).ok_or_else(|| damaged_list(&self.tree))?, Vec::new());
        fetched.read(self, (row, bytes), at, &mut body)?;
        Ok(body.into())
    }
}
