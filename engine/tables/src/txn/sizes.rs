//! Measures the sizes of trees and of the volume.

use sextant_pages::btree::Tree;
use sextant_pages::space;
use sextant_redo::PAGE_SIZE;

use super::{TransactionSystem, TxnError};
use crate::yielding;

impl TransactionSystem {
    /// Returns the size of a tree in bytes. It reads only the inner nodes, which are one page in several hundred.
    pub async fn tree_size_bytes(&self, tree: Tree) -> Result<u64, TxnError> {
        let (mut pages, mut next) = (0, None);
        loop {
            yielding::yield_if_due_amortized().await;
            let (some, more) = self.pool().run(|| tree.count_pages(self.pool(), next)).await?;
            pages += some;
            next = more;
            if next.is_none() {
                return Ok(pages * PAGE_SIZE as u64);
            }
        }
    }

    /// Returns the size of the volume's allocated pages, in bytes.
    pub async fn bytes_in_use(&self) -> Result<u64, TxnError> {
        let usage = self.pool().run(|| space::usage(self.pool())).await?;
        Ok((usage.pages - usage.free) * PAGE_SIZE as u64)
    }
}
