//! CREATE and ALTER PUBLICATION.

use std::sync::Arc;

use sextant_catalog::{
    ObjectAddress, PG_CATALOG, PrivilegeSet, Publication, PublishedActions, PublishedSchema, PublishedTable,
    Relation, TEMP_SCHEMA_PREFIX, TableInfo,
};
use sextant_parser::ast::{
    AlterPublication, CreatePublication, DefinitionOption, Expr, ListChange, PublicationChange,
    PublishedObject, RelationName,
};
use sextant_query::bind::undefined_table;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::subscription::{flag_option, refuse_repeated_options, text_option};
use super::{Ddl, undefined_schema};

/// The tables and schemas that a statement lists.
#[derive(Default)]
struct Members {
    /// The entries have no OID yet.
    tables: Vec<(Arc<TableInfo>, PublishedTable)>,
    schemas: Vec<(u32, String)>,
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn duplicate(message: String) -> SqlError {
    SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
}

fn is_restricted(entry: &PublishedTable) -> bool {
    entry.filter.is_some() || !entry.attnums.is_empty()
}

fn apply_options(publication: &mut Publication, options: &[DefinitionOption]) -> SqlResult<()> {
    refuse_repeated_options(options)?;
    for option in options {
        match option.name.as_str() {
            "publish_via_partition_root" => publication.is_via_root = flag_option(option)?,
            "publish_generated_columns" => {
                if !text_option(option)?.eq_ignore_ascii_case("none") {
                    return Err(SqlError::unsupported("publishing generated columns")
                        .hint("Define the column as generated in the subscriber's table too."));
                }
            }
            "publish" => {
                let mut actions = PublishedActions::default();
                for word in text_option(option)?
                    .split(',')
                    .map(|word| word.trim().to_ascii_lowercase())
                    .filter(|word| !word.is_empty())
                {
                    *match word.as_str() {
                        "insert" => &mut actions.insert,
                        "update" => &mut actions.update,
                        "delete" => &mut actions.delete,
                        "truncate" => &mut actions.truncate,
                        _ => {
                            return Err(SqlError::syntax(format!(
                                "unrecognized value for publication option \"publish\": \"{word}\""
                            )));
                        }
                    } = true;
                }
                publication.actions = actions;
            }
            other => {
                return Err(SqlError::syntax(format!("unrecognized publication parameter: \"{other}\"")));
            }
        }
    }
    Ok(())
}

/// Returns the attribute numbers of a column list, in ascending order.
fn attnums(table: &TableInfo, columns: &[String]) -> SqlResult<Vec<i16>> {
    let mut attnums = Vec::with_capacity(columns.len());
    for name in columns {
        let n = table.column_position(name).ok_or_else(|| {
            SqlError::new(
                sqlstate::UNDEFINED_COLUMN,
                format!("column \"{name}\" of relation \"{}\" does not exist", table.name),
            )
        })?;
        if table.columns[n].generated {
            let message = format!("cannot use generated column \"{name}\" in publication column list");
            return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message));
        }
        if attnums.contains(&(n as i16 + 1)) {
            return Err(duplicate(format!("duplicate column \"{name}\" in publication column list")));
        }
        attnums.push(n as i16 + 1);
    }
    attnums.sort_unstable();
    Ok(attnums)
}

impl Ddl<'_> {
    pub(super) async fn create_publication(&mut self, create: &CreatePublication) -> SqlResult<()> {
        self.require_privilege(self.db.catalog.current_database_address(), PrivilegeSet::CREATE)?;
        if create.all_tables {
            self.must_be_superuser_to("create FOR ALL TABLES publication")?;
        }
        if create.objects.iter().any(|object| matches!(object, PublishedObject::Schema(_))) {
            self.must_be_superuser_to("create FOR TABLES IN SCHEMA publication")?;
        }
        self.refuse_publication_name(&create.name)?;
        let mut publication = Publication {
            oid: self.db.catalog.allocate_oid(),
            name: create.name.clone(),
            has_all_tables: create.all_tables,
            actions: PublishedActions { insert: true, update: true, delete: true, truncate: true },
            is_via_root: false,
        };
        apply_options(&mut publication, &create.options)?;
        let members = self.resolve_members(&publication, &create.objects).await?;
        self.db.catalog.ensure_replication_tables(self.txn).await?;
        self.db.catalog.put_object(self.txn, publication.to_catalog_row()).await?;
        self.db
            .catalog
            .set_owner(self.txn, ObjectAddress::Publication(publication.oid), self.ctx.role())
            .await?;
        self.add_to_publication(&publication, members).await?;
        self.check_publication(&publication)
    }

    pub(super) async fn alter_publication(&mut self, alter: &AlterPublication) -> SqlResult<()> {
        let mut publication = self.lock_publication(&alter.name).await?;
        match &alter.change {
            PublicationChange::Options(options) => {
                apply_options(&mut publication, options)?;
                self.check_via_root(&publication)?;
                self.db.catalog.put_object(self.txn, publication.to_catalog_row()).await?;
            }
            PublicationChange::Objects(change, objects) => {
                self.change_members(&publication, *change, objects).await?
            }
        }
        self.check_publication(&publication)
    }

    async fn change_members(
        &mut self,
        publication: &Publication,
        change: ListChange,
        objects: &[PublishedObject],
    ) -> SqlResult<()> {
        let has_schemas = objects.iter().any(|object| matches!(object, PublishedObject::Schema(_)));
        if has_schemas && change != ListChange::Drop {
            self.must_be_superuser_to("add or set schemas")?;
        }
        if publication.has_all_tables {
            let message = format!("publication \"{}\" is defined as FOR ALL TABLES", publication.name);
            let what = if has_schemas { "Schemas" } else { "Tables" };
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
                .detail(format!("{what} cannot be added to or dropped from FOR ALL TABLES publications.")));
        }
        let (members, view) = (self.resolve_members(publication, objects).await?, self.view());
        let mut tables: Vec<PublishedTable> =
            view.published_tables(None).filter(|one| one.publication == publication.oid).collect();
        let mut schemas: Vec<PublishedSchema> =
            view.published_schemas().filter(|one| one.publication == publication.oid).collect();
        match change {
            ListChange::Add => return self.add_to_publication(publication, members).await,
            ListChange::Set => {}
            ListChange::Drop => (tables, schemas) = named_members(&members, &tables, &schemas)?,
        }
        for entry in tables {
            self.lock_oid(entry.table, TableLock::ShareUpdateExclusive).await?;
            self.db.catalog.drop_published_table(self.txn, entry.table, entry.oid).await?;
        }
        for entry in schemas {
            self.db.catalog.drop_published_schema(self.txn, entry.oid).await?;
        }
        if change == ListChange::Set { self.add_to_publication(publication, members).await } else { Ok(()) }
    }

    /// Resolves and locks the listed objects. A table brings its inheritance children along, unless ONLY is specified.
    async fn resolve_members(
        &mut self,
        publication: &Publication,
        objects: &[PublishedObject],
    ) -> SqlResult<Members> {
        let mut members = Members::default();
        for object in objects {
            let (relation, columns, filter) = match object {
                PublishedObject::Table { relation, columns, filter } => (relation, columns, filter.as_ref()),
                PublishedObject::Schema(name) => {
                    let schema = self.published_schema(name.as_deref()).await?;
                    members.schemas.extend((!members.schemas.contains(&schema)).then_some(schema));
                    continue;
                }
            };
            for table in self.lock_published_tables(relation).await? {
                let entry = self.entry_for(publication, &table, columns, filter)?;
                match members.tables.iter().find(|(known, _)| known.oid == table.oid) {
                    None => members.tables.push((table, entry)),
                    Some((_, known)) if is_restricted(known) || is_restricted(&entry) => {
                        let what = if known.filter.is_some() || entry.filter.is_some() {
                            "WHERE clauses"
                        } else {
                            "column lists"
                        };
                        return Err(duplicate(format!(
                            "conflicting or redundant {what} for table \"{}\"",
                            table.name
                        )));
                    }
                    Some(_) => {}
                }
            }
        }
        Ok(members)
    }

    fn entry_for(
        &mut self,
        publication: &Publication,
        table: &TableInfo,
        columns: &[String],
        filter: Option<&Expr>,
    ) -> SqlResult<PublishedTable> {
        let filter = filter.map(|filter| self.binder()?.bind_row_filter(table, filter)).transpose()?;
        let filter = filter.map(|bound| bound.text().to_owned());
        Ok(PublishedTable {
            oid: 0,
            publication: publication.oid,
            table: table.oid,
            filter,
            attnums: attnums(table, columns)?,
        })
    }

    async fn lock_published_tables(&mut self, relation: &RelationName) -> SqlResult<Vec<Arc<TableInfo>>> {
        let found = self.find(&relation.name)?.ok_or_else(|| undefined_table(&relation.name))?;
        self.must_own(ObjectAddress::Relation(found.oid(), 0))?;
        let is_alone = relation.only || self.view().is_partitioned(found.oid());
        match is_alone {
            true => self.lock_oid(found.oid(), TableLock::ShareUpdateExclusive).await?,
            false => self.lock_tree(found.oid(), TableLock::ShareUpdateExclusive).await?,
        }
        let view = self.view();
        let oids = if is_alone { vec![found.oid()] } else { view.table_and_descendants(found.oid()) };
        let publishable = |oid: u32| {
            let one = view.relation(oid).ok_or_else(|| undefined_table(&relation.name))?;
            self.must_own(ObjectAddress::Relation(oid, 0))?;
            let kind = match one {
                Relation::Table(table) if view.is_publishable(table) => return Ok(Arc::clone(table)),
                Relation::Table(table) if table.is_system() => "system tables",
                Relation::Table(table) if table.schema.starts_with(TEMP_SCHEMA_PREFIX) => "temporary tables",
                Relation::Table(table) if table.is_foreign => "foreign tables",
                Relation::Table(table) if table.materialized.is_none() => "unlogged tables",
                Relation::Table(_) => "materialized views",
                Relation::Index(_) => "indexes",
                Relation::View(_) => "views",
                Relation::Sequence(_) => "sequences",
            };
            Err(invalid(format!("cannot add relation \"{}\" to publication", one.name().1))
                .detail(format!("This operation is not supported for {kind}.")))
        };
        oids.into_iter().map(publishable).collect()
    }

    /// Resolves and locks a schema. `None` stands for CURRENT_SCHEMA.
    async fn published_schema(&mut self, name: Option<&str>) -> SqlResult<(u32, String)> {
        let view = self.view();
        let oid = match name {
            Some(name) => view.namespace(name).ok_or_else(|| undefined_schema(name))?,
            None => self.ctx.permanent_search_path(&view).next().ok_or_else(|| {
                SqlError::new(sqlstate::INVALID_SCHEMA, "no schema has been selected for CURRENT_SCHEMA")
            })?,
        };
        let name = view.namespace_name(oid).unwrap_or_default().to_owned();
        if oid == PG_CATALOG || name.starts_with(TEMP_SCHEMA_PREFIX) {
            let why = if oid == PG_CATALOG {
                "This operation is not supported for system schemas."
            } else {
                "Temporary schemas cannot be replicated."
            };
            return Err(invalid(format!("cannot add schema \"{name}\" to publication")).detail(why));
        }
        self.lock_oid(oid, TableLock::AccessShare).await.map(|()| (oid, name))
    }

    async fn add_to_publication(&mut self, publication: &Publication, members: Members) -> SqlResult<()> {
        let (view, catalog) = (self.view(), &self.db.catalog);
        let already = |kind: &str, name: &str| {
            duplicate(format!("{kind} \"{name}\" is already member of publication \"{}\"", publication.name))
        };
        for (table, entry) in members.tables {
            if view.published_tables(Some(table.oid)).any(|known| known.publication == publication.oid) {
                return Err(already("relation", &table.name));
            }
            catalog
                .put_object(
                    self.txn,
                    PublishedTable { oid: catalog.allocate_oid(), ..entry }.to_catalog_row(),
                )
                .await?;
        }
        for (schema, name) in members.schemas {
            if view
                .published_schemas()
                .any(|known| (known.publication, known.schema) == (publication.oid, schema))
            {
                return Err(already("schema", &name));
            }
            let entry = PublishedSchema { oid: catalog.allocate_oid(), publication: publication.oid, schema };
            catalog.put_object(self.txn, entry.to_catalog_row()).await?;
        }
        Ok(())
    }

    /// Rejects turning `publish_via_partition_root` off while a partitioned table has a row filter or a column list.
    fn check_via_root(&mut self, publication: &Publication) -> SqlResult<()> {
        let view = self.view();
        let mut entries = view
            .published_tables(None)
            .filter(|one| one.publication == publication.oid && is_restricted(one));
        let Some(entry) = entries.find(|one| !publication.is_via_root && view.is_partitioned(one.table))
        else {
            return Ok(());
        };
        let (option, table) =
            ("\"publish_via_partition_root\"", view.kind_and_name(ObjectAddress::Relation(entry.table, 0)).1);
        let what = if entry.filter.is_some() { "WHERE clause" } else { "column list" };
        Err(invalid(format!("cannot set parameter {option} to false for publication \"{}\"", publication.name))
            .detail(format!("The publication contains a {what} for partitioned table \"{table}\", which is not allowed when {option} is false.")))
    }

    /// Rejects a publication with a row filter or a column list that would have no effect.
    fn check_publication(&mut self, publication: &Publication) -> SqlResult<()> {
        let view = self.view();
        let has_schemas = view.published_schemas().any(|one| one.publication == publication.oid);
        for entry in
            view.published_tables(None).filter(|one| one.publication == publication.oid && is_restricted(one))
        {
            let Some(table) = view.table(entry.table) else { continue };
            let is_of_partitions = table.partitioning.is_some() && !publication.is_via_root;
            if is_of_partitions && entry.filter.is_some() {
                return Err(invalid(format!("cannot use publication WHERE clause for relation \"{}\"", table.name))
                    .detail("WHERE clause cannot be used for a partitioned table when publish_via_partition_root is false."));
            }
            let why = match () {
                () if is_of_partitions => "for partitioned tables when publish_via_partition_root is false",
                () if has_schemas && !entry.attnums.is_empty() => {
                    "in publications containing FOR TABLES IN SCHEMA elements"
                }
                () => continue,
            };
            let message = format!(
                "cannot use column list for relation \"{}.{}\" in publication \"{}\"",
                table.schema, table.name, publication.name
            );
            return Err(invalid(message).detail(format!("Column lists cannot be specified {why}.")));
        }
        Ok(())
    }

    pub(super) fn must_be_superuser_to(&mut self, action: &str) -> SqlResult<()> {
        match self.is_superuser() {
            true => Ok(()),
            false => {
                Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, format!("must be superuser to {action}")))
            }
        }
    }

    fn refuse_publication_name(&mut self, name: &str) -> SqlResult<()> {
        self.view()
            .publication_named(name)
            .map_or(Ok(()), |_| Err(duplicate(format!("publication \"{name}\" already exists"))))
    }

    pub(super) fn own_publication(&mut self, name: &str) -> SqlResult<Publication> {
        let missing =
            || SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("publication \"{name}\" does not exist"));
        let found = self.view().publication_named(name).ok_or_else(missing)?;
        self.must_own(ObjectAddress::Publication(found.oid)).map(|()| found)
    }

    pub(super) async fn lock_publication(&mut self, name: &str) -> SqlResult<Publication> {
        let oid = self.own_publication(name)?.oid;
        self.lock_oid(oid, TableLock::AccessExclusive).await?;
        self.own_publication(name)
    }

    pub(super) async fn rename_publication(&mut self, name: &str, to: &str) -> SqlResult<()> {
        let publication = self.lock_publication(name).await?;
        self.refuse_publication_name(to)?;
        self.db
            .catalog
            .put_object(self.txn, Publication { name: to.to_owned(), ..publication }.to_catalog_row())
            .await
    }

    /// Changes the owner of a publication. One that has all tables or a whole schema stays with superusers.
    pub(super) async fn change_publication_owner(&mut self, oid: u32, owner: u32) -> SqlResult<()> {
        let view = self.view();
        let Some(publication) = view.publication(oid) else { return Ok(()) };
        if !self.is_superuser() && !view.is_superuser(owner) {
            let database = self.db.catalog.current_database_address();
            if !view.privileges_on(owner, database).contains(PrivilegeSet::CREATE) {
                return Err(self.ctx.database_permission_error(&view, view.current_database_oid()));
            }
            if publication.has_all_tables || view.published_schemas().any(|one| one.publication == oid) {
                let message =
                    format!("permission denied to change owner of publication \"{}\"", publication.name);
                return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message).hint(
                    "The owner of a FOR ALL TABLES or FOR TABLES IN SCHEMA publication must be a superuser.",
                ));
            }
        }
        self.db.catalog.set_owner(self.txn, ObjectAddress::Publication(oid), owner).await
    }
}

/// Returns the entries among `tables` and `schemas` that ALTER PUBLICATION ... DROP names.
fn named_members(
    members: &Members,
    tables: &[PublishedTable],
    schemas: &[PublishedSchema],
) -> SqlResult<(Vec<PublishedTable>, Vec<PublishedSchema>)> {
    let missing = |message| SqlError::new(sqlstate::UNDEFINED_OBJECT, message);
    let table = |(table, named): &(Arc<TableInfo>, PublishedTable)| match tables
        .iter()
        .find(|entry| entry.table == table.oid)
    {
        _ if !named.attnums.is_empty() => {
            Err(SqlError::syntax("column list must not be specified in ALTER PUBLICATION ... DROP"))
        }
        None => Err(missing(format!("relation \"{}\" is not part of the publication", table.name))),
        Some(_) if named.filter.is_some() => {
            Err(SqlError::syntax("cannot use a WHERE clause when removing a table from a publication"))
        }
        Some(entry) => Ok(entry.clone()),
    };
    let schema = |(oid, name): &(u32, String)| {
        let entry = schemas.iter().find(|entry| entry.schema == *oid).copied();
        entry.ok_or_else(|| missing(format!("tables from schema \"{name}\" are not part of the publication")))
    };
    Ok((
        members.tables.iter().map(table).collect::<SqlResult<_>>()?,
        members.schemas.iter().map(schema).collect::<SqlResult<_>>()?,
    ))
}
