//! Catalog changes that create, alter and drop collations.

use sextant_tables::txn::Transaction;
use sextant_values::SqlResult;

use crate::{Catalog, CollationInfo, ObjectAddress};

impl Catalog {
    pub async fn create_collation(&self, txn: &mut Transaction, made: &CollationInfo) -> SqlResult<()> {
        self.set_comment(txn, made.storage_address(), Some(&made.to_json())).await?;
        self.init_owner_and_acl(txn, ObjectAddress::Collation(made.oid), made.namespace).await
    }

    /// Replaces the definition of a collation with `new`.
    pub async fn alter_collation(
        &self,
        txn: &mut Transaction,
        old: &CollationInfo,
        new: &CollationInfo,
    ) -> SqlResult<()> {
        self.set_comment(txn, old.storage_address(), None).await?;
        self.set_comment(txn, new.storage_address(), Some(&new.to_json())).await
    }

    /// Drops an unused collation and its comment.
    pub async fn drop_collation(&self, txn: &mut Transaction, made: &CollationInfo) -> SqlResult<()> {
        self.drop_comments_and_privileges(txn, ObjectAddress::Collation(made.oid)).await
    }
}
