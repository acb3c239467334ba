//! Catalog changes that create, alter and drop databases.

use std::sync::Arc;

use sextant_pages::btree::Tree;
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space;
use sextant_pages::space::RootSlots;
use sextant_tables::txn::{LockWait, RowLock, TableLock, Transaction, TxnError};
use sextant_values::{Datum, SqlResult};

use super::Catalog;
use crate::copy::CopiedDatabase;
use crate::model::{Change, Relation};
use crate::objects::comment;
use crate::objects::database::{DatabaseChange, DatabaseInfo};
use crate::privileges::acl::{Acl, AclItem, PUBLIC_GRANTEE};
use crate::privileges::kinds::{AclObjectKind, PrivilegeSet};
use crate::privileges::ownership::OwnershipChange;
use crate::privileges::role::BOOTSTRAP_SUPERUSER_OID;
use crate::system_tables::SystemRow;
use crate::{DatabaseLocale, ObjectAddress, bootstrap, relation, system_tables};

/// The template databases: OID, name, whether connections are allowed, and comment.
const TEMPLATES: [(u32, &str, bool, &str); 2] = [
    (1, "template1", true, "default template for new databases"),
    (4, "template0", false, "unmodifiable empty database"),
];

/// Whether `name` is one of the built-in template databases.
pub fn is_template(name: &str) -> bool {
    TEMPLATES.iter().any(|(_, template, ..)| *template == name)
}

impl Catalog {
    /// Returns the B-trees that belong to this database alone, which excludes those of shared catalogs.
    pub fn database_local_trees(&self) -> Vec<Tree> {
        let view = self.view(None);
        let mut trees = vec![self.sequences.tree()];
        for relation in view.relations() {
            if let Relation::Table(table) = relation
                && !system_tables::is_shared_table(table.oid)
            {
                trees.push(table.store.tree);
                trees.extend(table.indexes.iter().map(|index| index.store.tree));
            }
        }
        trees
    }

    /// Locks one database's row of pg_database against concurrent changes. The high bit keeps the key distinct from real row IDs.
    pub async fn lock_database(&self, txn: &mut Transaction, database: u32) -> SqlResult<()> {
        let key = 1 << 62 | u64::from(database);
        txn.lock_row_id(system_tables::PG_DATABASE.oid, key, RowLock::Update, LockWait::Block).await?;
        txn.begin_statement();
        Ok(())
    }

    /// Locks the list of databases against additions, removals and renames. If the volume has only one database so far, first
    /// creates pg_database and registers that database as `name`. Builds that support only one database then
    /// refuse the volume.
    pub async fn lock_databases(&self, txn: &mut Transaction, name: &str) -> SqlResult<()> {
        let list = system_tables::PG_DATABASE.oid;
        txn.lock_table(list, TableLock::ShareUpdateExclusive, LockWait::Block).await?;
        txn.begin_statement();
        if !self.view(Some(txn)).has_database_list() {
            self.create_database_catalog(txn, name).await?;
        }
        Ok(())
    }

    async fn create_database_catalog(&self, txn: &mut Transaction, name: &str) -> SqlResult<()> {
        space::raise_format(self.system.pool(), space::FORMAT_WITH_DATABASES)
            .await
            .map_err(TxnError::from)?;
        self.lock_database(txn, self.view(None).current_database_oid()).await?;
        let before = self.view(Some(txn));
        self.add_system_tables(txn, &system_tables::MULTI_DATABASE_TABLES).await?;
        let descriptions = self.system_table(&system_tables::PG_DESCRIPTION, txn)?;
        for row in relation::scan(txn.unbounded_snapshot(), &descriptions).await? {
            if comment::is_shared_class(
                SystemRow { table: &system_tables::PG_DESCRIPTION, row: &row }.oid("classoid"),
            ) {
                self.delete_row(txn, (&system_tables::PG_DESCRIPTION, row.clone())).await?;
                self.add(txn, vec![(&system_tables::PG_SHDESCRIPTION, row)]).await?;
            }
        }
        let on = before.current_database_address();
        let (class, oid, part) = on.object_key();
        let key = [Datum::Oid(oid), Datum::Oid(class), Datum::Int4(part)];
        self.delete(txn, &system_tables::PG_SHDEPEND, 0, &key).await?;
        let catalog = self.system_table(&system_tables::PG_CLASS, txn)?.store.tree.root;
        let only = DatabaseInfo {
            oid,
            name: name.to_owned(),
            is_template: false,
            allows_connections: true,
            connection_limit: -1,
            catalog,
            sequences: self.sequences.tree().root,
        };
        let acl = before.explicit_acl(on.object_key());
        self.add(txn, vec![only.to_catalog_row(before.owner_of(on), acl.as_deref())]).await?;
        self.change(txn, Change::Database(DatabaseChange::Put(Arc::new(only))));
        txn.begin_statement();
        for (oid, name, allows_connections, about) in TEMPLATES {
            let view = self.view(Some(txn));
            let catalog = bootstrap::create_additional_database(txn, &view).await?;
            let sequences = txn.create_tree().await?.root;
            let template = DatabaseInfo {
                oid,
                name: name.to_owned(),
                is_template: true,
                allows_connections,
                connection_limit: -1,
                catalog,
                sequences,
            };
            // PUBLIC may connect to a template but may not create objects in it.
            let given = |to, privileges| AclItem {
                grantee: to,
                grantor: BOOTSTRAP_SUPERUSER_OID,
                privileges,
                grant_options: PrivilegeSet::NONE,
            };
            let acl = vec![
                given(PUBLIC_GRANTEE, PrivilegeSet::CONNECT),
                given(BOOTSTRAP_SUPERUSER_OID, AclObjectKind::Database.all_privileges()),
            ];
            self.register_database(txn, template, BOOTSTRAP_SUPERUSER_OID, Some(Acl(acl))).await?;
            self.set_comment(txn, ObjectAddress::Database(oid), Some(about)).await?;
        }
        Ok(())
    }

    async fn register_database(
        &self,
        txn: &mut Transaction,
        new: DatabaseInfo,
        owner: u32,
        acl: Option<Acl>,
    ) -> SqlResult<()> {
        self.add(txn, vec![new.to_catalog_row(owner, acl.as_ref())]).await?;
        let place = ObjectAddress::Database(new.oid).object_key();
        self.change(txn, Change::Database(DatabaseChange::Put(Arc::new(new))));
        let owned = OwnershipChange::Object(place, owner, acl.map(Arc::new));
        self.change(txn, Change::Ownership(owned));
        txn.begin_statement();
        Ok(())
    }

    /// Registers a new database whose trees have already been copied, and assigns its OID.
    pub async fn create_database(
        &self,
        txn: &mut Transaction,
        new: DatabaseInfo,
        copied: CopiedDatabase,
        (owner, locale): (u32, &DatabaseLocale),
    ) -> SqlResult<()> {
        let CopiedDatabase { pg_class_root: catalog, sequences_root: sequences } = copied;
        let oid = self.allocate_oid();
        let new = DatabaseInfo { oid, catalog, sequences, ..new };
        self.register_database(txn, new, owner, None).await?;
        self.set_locale(txn, oid, locale).await
    }

    /// Sets the locale by which a database sorts text.
    pub async fn set_locale(
        &self,
        txn: &mut Transaction,
        database: u32,
        locale: &DatabaseLocale,
    ) -> SqlResult<()> {
        if *locale == self.view(Some(txn)).database_locale(database) {
            return Ok(());
        }
        self.put_object(txn, locale.to_catalog_row(database)).await
    }

    /// Replaces the definition of a database with `changed`.
    pub async fn alter_database(&self, txn: &mut Transaction, changed: DatabaseInfo) -> SqlResult<()> {
        let view = self.view(Some(txn));
        let on = ObjectAddress::Database(changed.oid);
        let acl = view.explicit_acl(on.object_key());
        let row = changed.to_catalog_row(view.owner_of(on), acl.as_deref());
        self.replace(txn, 0, &[Datum::Oid(changed.oid)], row).await?;
        self.change(txn, Change::Database(DatabaseChange::Put(Arc::new(changed))));
        txn.begin_statement();
        Ok(())
    }

    /// Drops a database, whose catalog is `content`. All of its trees are freed in the background after the commit.
    pub async fn drop_database(
        &self,
        txn: &mut Transaction,
        database: &DatabaseInfo,
        content: &Catalog,
    ) -> SqlResult<()> {
        for tree in content.database_local_trees() {
            txn.drop_tree(tree).await?;
        }
        let own = self.view(Some(txn)).database(self.view(None).current_database_oid()).cloned();
        if let Some(own) = own {
            let pool = self.system.pool();
            // Startup finds the shared catalogs through the pg_class that the control page points to. If that
            // pg_class is being dropped, point to the one of the current database.
            let enter = |mtr: &mut MiniTxn<'_>| {
                RootSlots::set(mtr, RootSlots::CATALOG, own.catalog.0)?;
                RootSlots::set(mtr, RootSlots::SEQUENCES, own.sequences.0)
            };
            let first =
                pool.run(|| RootSlots::get(pool, RootSlots::CATALOG)).await.map_err(TxnError::from)?;
            if first == database.catalog.0 {
                pool.write(enter).await.map_err(TxnError::from)?;
            }
        }
        let on = ObjectAddress::Database(database.oid);
        for (place, _) in self.view(Some(txn)).all_role_settings().filter(|((of, _), _)| *of == database.oid)
        {
            self.set_role_settings(txn, place, Vec::new()).await?;
        }
        self.set_comment(txn, on, None).await?;
        self.drop_object_rows(txn, system_tables::PG_DATABASE.oid, database.oid).await?;
        self.delete(txn, &system_tables::PG_DATABASE, 0, &[Datum::Oid(database.oid)]).await?;
        let owned = OwnershipChange::Object(on.object_key(), 0, None);
        self.change(txn, Change::Ownership(owned));
        self.change(txn, Change::Database(DatabaseChange::Remove(database.oid)));
        txn.begin_statement();
        Ok(())
    }
}
