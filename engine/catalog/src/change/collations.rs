//! Catalog changes that create, alter and drop collations.

use sextant_tables::txn::Transaction;
use sextant_values::SqlResult;

use crate::{Catalog, CollationInfo, Commented};

impl Catalog {
    pub async fn create_collation(&self, txn: &mut Transaction, made: &CollationInfo) -> SqlResult<()> {
        self.comment(txn, made.place(), Some(&made.text())).await?;
        self.claim(txn, Commented::Collation(made.oid), made.namespace).await
    }

    /// Replaces the definition of a collation with `new`.
    pub async fn alter_collation(
        &self,
        txn: &mut Transaction,
        old: &CollationInfo,
        new: &CollationInfo,
    ) -> SqlResult<()> {
        self.comment(txn, old.place(), None).await?;
        self.comment(txn, new.place(), Some(&new.text())).await
    }

    /// Drops an unused collation and its comment.
    pub async fn drop_collation(&self, txn: &mut Transaction, made: &CollationInfo) -> SqlResult<()> {
        self.drop_comments(txn, Commented::Collation(made.oid)).await
    }
}
