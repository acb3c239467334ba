//! Stores the name of a volume's database.
//!
//! The name is a property of the volume, so that all engines agree on it. Volumes created before names were stored have none, and
//! accept any name until they are given one.

use sextant_pages::btree::{Edit, Tree};
use sextant_pages::buffer::{BufferPool, Step};
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space::RootSlots;
use sextant_redo::PageId;
use sextant_tables::txn::TxnError;
use sextant_values::SqlResult;

/// The database name of a new volume.
pub(crate) const DEFAULT: &str = "postgres";

const KEY: &[u8] = b"database name";

fn properties(root: u64) -> Option<Tree> {
    (root != 0).then_some(Tree { root: PageId(root) })
}

/// Reads the stored name, if there is one.
pub(crate) async fn read(pool: &BufferPool) -> SqlResult<Option<String>> {
    let step = || match properties(RootSlots::get(pool, RootSlots::PROPERTIES)?) {
        Some(tree) => tree.lookup(pool, KEY, |value| value.map(<[u8]>::to_vec)),
        None => Ok(None),
    };
    let name = pool.run(step).await.map_err(TxnError::from)?;
    Ok(name.map(|name| String::from_utf8_lossy(&name).into_owned()))
}

/// Stores the name and waits until the write is durable.
pub(crate) async fn write(pool: &BufferPool, name: &str) -> SqlResult<()> {
    let step = |mtr: &mut MiniTxn<'_>| -> Step<()> {
        let tree = match properties(RootSlots::get(mtr.pool(), RootSlots::PROPERTIES)?) {
            Some(tree) => tree,
            None => {
                let tree = Tree::create(mtr)?;
                RootSlots::set(mtr, RootSlots::PROPERTIES, tree.root.0)?;
                tree
            }
        };
        tree.edit(mtr, KEY, |_, _| Ok((Edit::Put(name.as_bytes().to_vec()), ())))
    };
    let (_, lsn) = pool.write(step).await.map_err(TxnError::from)?;
    pool.store().durable(lsn).await.map_err(|error| TxnError::Storage(error.into()))?;
    Ok(())
}

/// Whether the volume is new, meaning that it has no catalog yet. The catalog is created last.
pub(crate) async fn is_new(pool: &BufferPool) -> SqlResult<bool> {
    Ok(pool.run(|| RootSlots::get(pool, RootSlots::CATALOG)).await.map_err(TxnError::from)? == 0)
}
