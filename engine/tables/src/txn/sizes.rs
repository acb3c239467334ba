//! Measures the sizes of trees and of the volume, and enforces the volume's size limit.
//!
//! The limit is checked before data is added, and not when a page is allocated. Deletions, commits and background
//! work therefore always get the pages that they need.

use sextant_pages::btree::Tree;
use sextant_pages::buffer::StorageError;
use sextant_pages::space;
use sextant_redo::PAGE_SIZE;

use super::id::FIRST_USER_OID;
use super::{TransactionSystem, TxnError};
use crate::yielding;

/// System tables may take a volume beyond its size limit by this share of the limit, so that it can still be
/// administered.
const CATALOG_MARGIN_SHARE: u64 = 8;

impl TransactionSystem {
    /// Fails if the volume's size limit forbids more data in the table `oid` or its indexes.
    pub(crate) async fn check_size_limit(&self, oid: u32) -> Result<(), TxnError> {
        let Some(limit) = self.pool().binding_size_limit() else { return Ok(()) };
        let margin = if oid < FIRST_USER_OID { limit / CATALOG_MARGIN_SHARE } else { 0 };
        if Box::pin(self.bytes_in_use()).await? >= limit.saturating_add(margin) {
            return Err(StorageError::SizeLimit { limit_mib: limit >> 20 }.into());
        }
        Ok(())
    }

    /// Tells a volume that has a size limit how large it is.
    pub(super) async fn report_size(&self) {
        let store = self.pool().store();
        if store.size_limit().is_some()
            && let Ok(bytes) = self.bytes_in_use().await
        {
            store.record_size(bytes);
        }
    }

    /// Returns the size of a tree in bytes. It reads only the inner nodes, which are one page in several hundred.
    pub async fn tree_size_bytes(&self, tree: Tree) -> Result<u64, TxnError> {
        if self.pool().is_foreign(tree.root) {
            return Ok(0);
        }
        let (mut pages, mut next) = (0, Some(Vec::new()));
        while let Some(from) = next {
            yielding::yield_if_due_amortized().await;
            let (some, more) = self.pool().run(|| tree.count_pages_from(self.pool(), &from)).await?;
            (pages, next) = (pages + some, more);
        }
        Ok(pages * PAGE_SIZE as u64)
    }

    /// Returns the size of the volume's allocated pages, in bytes.
    pub async fn bytes_in_use(&self) -> Result<u64, TxnError> {
        let usage = self.pool().run(|| space::usage(self.pool())).await?;
        Ok((usage.pages - usage.free) * PAGE_SIZE as u64)
    }
}
