//! Stores the named properties of a volume, which are neither transactional nor visible in SQL.

use sextant_pages::btree::{Edit, Tree};
use sextant_pages::buffer::{BufferPool, Step};
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space::RootSlots;
use sextant_redo::{Lsn, PageId};
use sextant_tables::txn::TxnError;
use sextant_values::SqlResult;
use sextant_values::password::Key;

use super::OpenDatabase;

const GRANT_SECRET: &[u8] = b"grant secret";

fn tree(root: u64) -> Option<Tree> {
    (root != 0).then_some(Tree { root: PageId(root) })
}

pub(super) async fn read(pool: &BufferPool, key: &[u8]) -> SqlResult<Option<Vec<u8>>> {
    let step = || match tree(RootSlots::get(pool, RootSlots::PROPERTIES)?) {
        Some(tree) => tree.lookup(pool, key, |value| value.map(<[u8]>::to_vec)),
        None => Ok(None),
    };
    Ok(pool.run(step).await.map_err(TxnError::from)?)
}

/// Stores a property, which survives a crash once the returned LSN is durable.
pub(super) async fn write(pool: &BufferPool, key: &[u8], value: &[u8]) -> SqlResult<Lsn> {
    let step = |mtr: &mut MiniTxn<'_>| -> Step<()> {
        let tree = match tree(RootSlots::get(mtr.pool(), RootSlots::PROPERTIES)?) {
            Some(tree) => tree,
            None => {
                let tree = Tree::create(mtr)?;
                RootSlots::set(mtr, RootSlots::PROPERTIES, tree.root.0)?;
                tree
            }
        };
        tree.edit(mtr, key, |_, _| Ok((Edit::Put(value.to_vec()), ())))
    };
    Ok(pool.write(step).await.map_err(TxnError::from)?.1)
}

impl OpenDatabase {
    /// Returns the secret with which the volume's engines sign login grants. If there is none yet, a writer
    /// stores `new`. It does not wait for durability, because a grant whose secret was lost is merely refused.
    pub async fn grant_secret(&self, new: Key) -> SqlResult<Option<Key>> {
        let pool = self.txns.pool();
        match read(pool, GRANT_SECRET).await? {
            None if !self.is_replica() => write(pool, GRANT_SECRET, &new).await.map(|_| Some(new)),
            stored => Ok(stored.and_then(|stored| stored.try_into().ok())),
        }
    }
}
