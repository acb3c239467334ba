//! ALTER TABLE ... ALTER COLUMN for identity columns, and DROP EXPRESSION for generated columns.

use sextant_catalog::{NewColumn, ObjectId, SequenceInfo, TableInfo};
use sextant_parser::ast::{ObjectName, SequenceOption};
use sextant_tables::txn::TableLock;
use sextant_values::{PostgresVersion, SqlError, SqlResult, sqlstate};

use crate::ddl::Ddl;
use crate::ddl::cascade::DropBehavior;
use crate::ddl::sequence::{Options, check_identity_type};

fn refused(table: &TableInfo, n: usize, what: &str) -> SqlError {
    let message = format!("column \"{}\" of relation \"{}\" {what}", table.columns[n].name, table.name);
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
}

impl Ddl<'_> {
    /// Executes ADD GENERATED ... AS IDENTITY.
    pub(crate) async fn add_identity(
        &mut self,
        name: &ObjectName,
        column: &str,
        always: bool,
        options: &[SequenceOption],
    ) -> SqlResult<()> {
        let (table, n) = self.lock_column(name, column).await?;
        let info = &table.columns[n];
        check_identity_type(info.ty)?;
        if table.partition_of.is_some() && self.view().follows(PostgresVersion::V17) {
            let message = "cannot add identity to a column of a partition";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        match () {
            () if !self.view().has_valid_not_null(&table, n) => {
                return Err(refused(&table, n, "must be declared NOT NULL before identity can be added"));
            }
            () if info.identity.is_some() => {
                return Err(refused(&table, n, "is already an identity column"));
            }
            () if info.default.is_some() => return Err(refused(&table, n, "already has a default value")),
            () => {}
        }
        let new = NewColumn {
            name: column.to_owned(),
            ty: info.ty,
            declared: None,
            not_null: true,
            default: None,
            generated: false,
            identity: None,
        };
        let (default, sequence) = self.added_column_sequence(&table, &new, options).await?;
        let mut changed = (*table).clone();
        changed.columns[n].default = Some(default);
        changed.columns[n].identity = Some(if always { 'a' } else { 'd' });
        let table = self.db.catalog.alter_table(self.txn, &table, changed).await?;
        self.db.catalog.set_sequence_owned_by(self.txn, &sequence, table.oid, n).await?;
        self.share_identity_below(table.oid).await
    }

    /// Gives a table and its partitions the identity columns of their parents, as PostgreSQL 17 does, and takes away those that the parents
    /// no longer have. Such a column draws from the ancestor's sequence, and owns none.
    pub(crate) async fn share_identity_below(&mut self, root: u32) -> SqlResult<()> {
        if !self.view().follows(PostgresVersion::V17) {
            return Ok(());
        }
        let mut pending = vec![root];
        while let Some(oid) = pending.pop() {
            let view = self.view();
            let Some(table) = view.table(oid) else { continue };
            pending.extend(view.direct_partitions(oid).iter().map(|partition| partition.oid));
            let parent = table.partition_of.as_ref().and_then(|of| view.table(of.parent));
            let (mut changed, mut is_changed) = ((**table).clone(), false);
            for (n, own) in table.live_columns().filter(|(n, _)| view.identity_sequence(oid, *n).is_none()) {
                let above =
                    parent.and_then(|parent| Some(&parent.columns[parent.column_position(&own.name)?]));
                let above = above.filter(|above| above.identity.is_some());
                if own.identity != above.and_then(|above| above.identity) {
                    changed.columns[n].identity = above.and_then(|above| above.identity);
                    changed.columns[n].default = above.and_then(|above| above.default.clone());
                    is_changed = true;
                }
            }
            if is_changed {
                self.lock_tree(oid, TableLock::AccessExclusive).await?;
                self.db.catalog.alter_table(self.txn, table, changed).await?;
            }
        }
        Ok(())
    }

    /// Refuses to change an identity column that a partition has from its parent.
    fn refuse_shared_identity(&mut self, table: &TableInfo, n: usize, what: &str) -> SqlResult<()> {
        match self.sequence_of(table.oid, n) {
            None if table.partition_of.is_some() => Err(SqlError::new(
                sqlstate::INVALID_TABLE_DEFINITION,
                format!("cannot {what} of a partition"),
            )),
            _ => Ok(()),
        }
    }

    /// Executes SET GENERATED, SET with sequence options, and RESTART on an identity column.
    pub(crate) async fn set_identity(
        &mut self,
        name: &ObjectName,
        column: &str,
        always: Option<bool>,
        options: &[SequenceOption],
    ) -> SqlResult<()> {
        let (table, n) = self.lock_column(name, column).await?;
        if table.columns[n].identity.is_none() {
            return Err(refused(&table, n, "is not an identity column"));
        }
        self.refuse_shared_identity(&table, n, "change identity column")?;
        if let (Some(sequence), false) = (self.sequence_of(table.oid, n), options.is_empty()) {
            self.change_sequence(&sequence, &Options::of(options)?).await?;
        }
        if let Some(always) = always {
            let mut changed = (*table).clone();
            changed.columns[n].identity = Some(if always { 'a' } else { 'd' });
            self.db.catalog.alter_table(self.txn, &table, changed).await?;
        }
        self.share_identity_below(table.oid).await
    }

    pub(crate) async fn drop_identity(
        &mut self,
        name: &ObjectName,
        column: &str,
        if_exists: bool,
    ) -> SqlResult<()> {
        let (table, n) = self.lock_column(name, column).await?;
        if table.columns[n].identity.is_none() {
            return self.skip_or_fail(refused(&table, n, "is not an identity column"), if_exists);
        }
        self.refuse_shared_identity(&table, n, "drop identity from a column")?;
        let mut changed = (*table).clone();
        let sequence = self.sequence_of(table.oid, n).map(|sequence| ObjectId::Relation(sequence.oid));
        (changed.columns[n].identity, changed.columns[n].default) = (None, None);
        self.db.catalog.alter_table(self.txn, &table, changed).await?;
        self.share_identity_below(table.oid).await?;
        self.txn.begin_statement();
        self.drop_objects(sequence.as_slice(), DropBehavior::Restrict).await
    }

    /// Executes DROP EXPRESSION. Existing values are kept.
    pub(crate) async fn drop_expression(
        &mut self,
        name: &ObjectName,
        column: &str,
        if_exists: bool,
    ) -> SqlResult<()> {
        let (table, n) = self.lock_column(name, column).await?;
        if !table.columns[n].generated {
            return self.skip_or_fail(refused(&table, n, "is not a stored generated column"), if_exists);
        }
        if self.view().is_virtual_column(&table, n) {
            let message = "ALTER TABLE / DROP EXPRESSION is not supported for virtual generated columns";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let mut changed = (*table).clone();
        (changed.columns[n].generated, changed.columns[n].default) = (false, None);
        self.db.catalog.alter_table(self.txn, &table, changed).await.map(|_| ())
    }

    /// Returns the sequence of the identity column `n` of a table.
    pub(crate) fn sequence_of(&mut self, table: u32, n: usize) -> Option<std::sync::Arc<SequenceInfo>> {
        self.view().identity_sequence(table, n).cloned()
    }
}
