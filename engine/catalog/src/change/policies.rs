//! Catalog changes that create, alter and drop row-level security policies.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::Catalog;
use crate::model::Change;
use crate::{ObjectAddress, PolicyInfo, system_tables};

impl Catalog {
    /// Creates the policy if its OID is 0, and otherwise replaces the policy with that OID.
    pub async fn put_policy(&self, txn: &mut Transaction, new: PolicyInfo) -> SqlResult<()> {
        let new = match new.oid {
            0 => {
                let new = PolicyInfo { oid: self.allocate_oid(), ..new };
                self.add(txn, vec![new.to_catalog_row()]).await?;
                new
            }
            oid => {
                self.replace(txn, 0, &[Datum::Oid(oid)], new.to_catalog_row()).await?;
                new
            }
        };
        self.change(txn, Change::PutPolicy(Arc::new(new)));
        txn.begin_statement();
        Ok(())
    }

    pub async fn drop_policy(&self, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
        self.drop_comments_and_privileges(txn, ObjectAddress::Policy(oid)).await?;
        self.delete(txn, &system_tables::PG_POLICY, 0, &[Datum::Oid(oid)]).await?;
        self.change(txn, Change::RemovePolicy(oid));
        txn.begin_statement();
        Ok(())
    }

    /// Drops the policies of a table that is being dropped.
    pub(super) async fn drop_policies(&self, txn: &mut Transaction, table: u32) -> SqlResult<()> {
        let view = self.view(Some(txn));
        for policy in view.policies_on(table) {
            self.drop_policy(txn, policy.oid).await?;
        }
        Ok(())
    }
}
