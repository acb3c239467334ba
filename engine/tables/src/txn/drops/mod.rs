//! Transactional creation and dropping of trees. Unreachable trees are freed in the background, also after a crash.
//!
//! A transaction that creates or drops a tree records that in a durable list (`list`) under its id, meaning "free the tree unless
//! this commits" or "free the tree if this commits". The commit record thus decides the fate of trees as it does for rows. Nothing
//! else is written at the end of a transaction, and neither a crash nor a rollback needs any undo ([decision
//! 20](../../../../../docs/decisions/0020-pending-drop-list.md)).
//!
//! Invariants:
//! - An entry is written in the mini-transaction that creates its tree, or before the commit record of the transaction that drops
//!   the tree. It is removed in the mini-transaction that frees the root, or once it can no longer cause the tree to be freed.
//! - Therefore, at every VDL, each unreachable tree is listed and no freed root page is. An entry never refers to a later tree
//!   that reuses the page.

mod free;
mod list;
mod pace;
mod visitors;

use std::collections::HashSet;

use sextant_pages::btree::Tree;
use sextant_pages::buffer::{BufferPool, StepInterruption, StorageError};
use sextant_pages::mtr::MiniTxn;
use sextant_redo::PageId;
use sextant_resources::sync::Mutex;

use self::list::{Entry, List, Reason};
pub(crate) use self::visitors::{Visit, Visitors};
use super::{Transaction, TxnError};

/// The pending drop list and the state of its background pass.
#[derive(Debug)]
pub(super) struct PendingDrops {
    list: List,
    /// Allows only one freeing pass at a time.
    freeing: tokio::sync::Mutex<()>,
    /// The trees that could not be freed. They stay on the list, and are retried after the next engine start.
    given_up: Mutex<HashSet<PageId>>,
}

impl PendingDrops {
    /// Opens the list without reading it.
    pub(super) async fn open(pool: &BufferPool) -> Result<PendingDrops, StorageError> {
        let list = List::open(pool).await?;
        Ok(PendingDrops { list, freeing: tokio::sync::Mutex::default(), given_up: Mutex::default() })
    }
}

impl Transaction {
    /// Creates an empty tree for a table or an index (CREATE, TRUNCATE). Its pages are freed if the transaction does not commit.
    pub async fn create_tree(&mut self) -> Result<Tree, TxnError> {
        self.create_listed_tree(false).await
    }

    /// Like [`Transaction::create_tree`], for a temporary table. The tree is local, unless engines that do not
    /// know local pages may still open the volume.
    pub async fn create_temporary_tree(&mut self) -> Result<Tree, TxnError> {
        let is_local = self.system.pool().has_aging_format();
        self.create_listed_tree(is_local).await
    }

    /// Like [`Transaction::create_tree`], but the tree is local if `other` is.
    pub async fn create_tree_like(&mut self, other: Tree) -> Result<Tree, TxnError> {
        self.create_listed_tree(other.is_local()).await
    }

    async fn create_listed_tree(&mut self, is_local: bool) -> Result<Tree, TxnError> {
        let by = self.id_for_write().await?;
        let system = self.system.clone();
        let step = |mtr: &mut MiniTxn<'_>| {
            let tree = if is_local { Tree::create_local(mtr)? } else { Tree::create(mtr)? };
            let entry = Entry { root: tree.root, by, reason: Reason::Created };
            system.drops.list.add(mtr, &entry)?;
            Ok::<_, StepInterruption>(tree)
        };
        let (tree, _) = system.pool().write(step).await?;
        Ok(tree)
    }

    /// Schedules a tree's pages to be freed once the transaction has committed and no snapshot needs them (DROP, TRUNCATE).
    pub async fn drop_tree(&mut self, tree: Tree) -> Result<(), TxnError> {
        let entry = Entry { root: tree.root, by: self.id_for_write().await?, reason: Reason::Dropped };
        let system = self.system.clone();
        system.pool().write(|mtr| system.drops.list.add(mtr, &entry)).await?;
        Ok(())
    }
}

#[cfg(test)]
impl super::TransactionSystem {
    /// Returns a guard that prevents dropped trees from being freed.
    pub(crate) async fn hold_drops(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.drops.freeing.lock().await
    }
}
