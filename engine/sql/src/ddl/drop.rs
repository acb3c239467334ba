//! The DROP statement: dispatch by object kind, and dropping of relations and schemas.

use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, DependencyTarget, IndexInfo, ObjectAddress, PG_CATALOG, Relation, SequenceInfo,
    TableInfo, identifiers, quote_if_needed,
};
use sextant_parser::ast::{Drop, ObjectKind, ObjectName, ObjectReference, SourcePosition};
use sextant_query::bind::find_relation;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::cascade::{cascaded_objects, dependent_objects_error};
use super::view::refuse_system_view;
use super::{Ddl, refuse_pending, refuse_system};

impl Ddl<'_> {
    /// Executes DROP and returns the command tag.
    pub(super) async fn drop(&mut self, drop: &Drop) -> SqlResult<&'static str> {
        let (tag, word, code) = match drop.kind {
            ObjectKind::Table => ("DROP TABLE", "table", sqlstate::UNDEFINED_TABLE),
            ObjectKind::Index => ("DROP INDEX", "index", sqlstate::UNDEFINED_OBJECT),
            ObjectKind::View => ("DROP VIEW", "view", sqlstate::UNDEFINED_TABLE),
            ObjectKind::MaterializedView => {
                ("DROP MATERIALIZED VIEW", "materialized view", sqlstate::UNDEFINED_TABLE)
            }
            ObjectKind::Sequence => ("DROP SEQUENCE", "sequence", sqlstate::UNDEFINED_TABLE),
            ObjectKind::Schema => ("DROP SCHEMA", "schema", sqlstate::INVALID_SCHEMA),
            ObjectKind::Type => return self.drop_types(drop).await.map(|()| "DROP TYPE"),
            ObjectKind::Domain => return self.drop_types(drop).await.map(|()| "DROP DOMAIN"),
            ObjectKind::Function | ObjectKind::Procedure | ObjectKind::Aggregate | ObjectKind::Routine => {
                return self.drop_routines(drop).await;
            }
            ObjectKind::Operator => return self.drop_operators(drop).await,
            ObjectKind::Cast => return self.drop_casts(drop).await,
            ObjectKind::Trigger => return self.drop_triggers(drop).await,
            ObjectKind::EventTrigger => return self.drop_event_triggers(drop).await,
            ObjectKind::Rule => return self.drop_rules(drop).await,
            ObjectKind::Policy => return self.drop_policies(drop).await,
            ObjectKind::Statistics => return self.drop_statistics(drop).await,
            ObjectKind::Extension => return self.drop_extensions(drop).await,
            ObjectKind::Collation => return self.drop_collations(drop).await,
            _ => return self.drop_missing(drop),
        };
        let names: Vec<&ObjectName> = drop
            .objects
            .iter()
            .filter_map(|object| match object {
                ObjectReference::Name(name) => Some(name),
                _ => None,
            })
            .collect();
        // Relations that are dropped together may reference each other.
        let mut along = Vec::new();
        for name in names.iter().filter(|_| drop.kind != ObjectKind::Schema) {
            along.extend(self.find(name)?.map(|relation| relation.oid()));
        }
        let (view, named) = (self.view(), along.len());
        let mut next = 0;
        while let Some(oid) = along.get(next).copied().filter(|_| drop.kind == ObjectKind::Table) {
            let parts = view.partition_children(oid).into_iter().filter(|part| !along.contains(part));
            let parts: Vec<u32> = parts.collect();
            along.extend(parts);
            next += 1;
        }
        for name in names {
            let known = find_relation(&view, self.ctx, name.schema(), name.name())?;
            let known = known.filter(|found| along[..named].contains(&found.oid()));
            let dropped = match drop.kind {
                ObjectKind::Schema => {
                    let schema = self.view().namespace(name.name());
                    schema.map_or(Ok(()), |schema| self.must_own(ObjectAddress::Schema(schema)))?;
                    self.drop_schema(name.name(), drop.cascade).await?
                }
                kind => self.drop_relation(kind, name, &along, drop.cascade).await?,
            };
            // The relation may already have been dropped together with its table.
            if !dropped && known.is_none() {
                self.report_missing(word, code, name, drop.if_exists)?;
            }
        }
        Ok(tag)
    }

    /// Reports that an object does not exist: as a notice with IF EXISTS, otherwise as an error.
    fn report_missing(
        &mut self,
        word: &str,
        code: &'static str,
        name: &ObjectName,
        if_exists: bool,
    ) -> SqlResult<()> {
        let shown = identifiers::display_name(name);
        let message = format!("{word} \"{shown}\" does not exist");
        self.skip_or_fail(SqlError::new(code, message), if_exists)
    }

    /// Resolves the index for DROP INDEX CONCURRENTLY and locks its table against other DDL. Returns `None` if the index is
    /// missing and `if_exists` is set. Fails if anything depends on the index.
    pub(super) async fn index_to_drop(
        &mut self,
        name: &ObjectName,
        if_exists: bool,
    ) -> SqlResult<Option<(Arc<TableInfo>, Arc<IndexInfo>)>> {
        loop {
            let index = match self.find(name)? {
                Some(Relation::Index(index)) => index,
                Some(other) => return Err(wrong_kind(&other, ObjectKind::Index)),
                None => {
                    self.report_missing("index", sqlstate::UNDEFINED_OBJECT, name, if_exists)?;
                    return Ok(None);
                }
            };
            self.must_own_or_schema(ObjectAddress::Relation(index.oid, 0), index.namespace)?;
            let lock = TableLock::ShareUpdateExclusive;
            self.lock_oid(index.table, lock).await?;
            // Look the index up again now that the lock is held.
            match self.find(name)? {
                Some(Relation::Index(again)) if again.oid == index.oid => {
                    if self.view().is_partitioned(again.oid) {
                        let message =
                            format!("cannot drop partitioned index \"{}\" concurrently", again.name);
                        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
                    }
                    self.check_index_droppable(&again, &[], false).await?;
                    let table = self.view().table(again.table).cloned();
                    return Ok(table.map(|table| (table, again)));
                }
                _ => {}
            }
        }
    }

    /// Checks that nothing depends on the index. With `cascade`, drops the foreign keys that do.
    async fn check_index_droppable(
        &mut self,
        index: &IndexInfo,
        along: &[u32],
        cascade: bool,
    ) -> SqlResult<()> {
        if let Some(above) = self.view().dependent_parent_index(index) {
            let message =
                format!("cannot drop index {} because index {} requires it", index.name, above.name);
            let hint = format!("You can drop index {} instead.", above.name);
            return Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, message).hint(hint));
        }
        if index.constraint {
            return Err(needed_by_constraint(&index.name, &self.table_name(index.table)));
        }
        if let Some(table) = self.view().table(index.table) {
            refuse_system(table)?;
        }
        let what = format!("index {}", index.name);
        let concerned = (what.as_str(), what.as_str());
        self.drop_referencing_keys(index.table, Some(index.oid), along, concerned, cascade).await
    }

    /// Drops a relation. Returns false if it does not exist.
    pub(super) async fn drop_relation(
        &mut self,
        kind: ObjectKind,
        name: &ObjectName,
        along: &[u32],
        cascade: bool,
    ) -> SqlResult<bool> {
        loop {
            let Some(found) = self.find(name)? else { return Ok(false) };
            let locked = match (&found, kind) {
                (Relation::Table(table), kind) if kind == stored_kind(table) => {
                    refuse_system(table)?;
                    table.oid
                }
                (Relation::Index(index), ObjectKind::Index) => index.table,
                (Relation::Sequence(sequence), ObjectKind::Sequence) => sequence.oid,
                (Relation::View(view), ObjectKind::View) => {
                    refuse_system_view(view)?;
                    view.oid
                }
                (other, _) => return Err(wrong_kind(other, kind)),
            };
            let own = ObjectAddress::Relation(found.oid(), 0);
            self.must_own_or_schema(own, found.name().0)?;
            self.lock_parent_of(&found).await?;
            self.lock_oid(locked, TableLock::AccessExclusive).await?;
            self.must_own_or_schema(own, found.name().0)?;
            // Look the relation up again now that the lock is held.
            match self.find(name)? {
                Some(Relation::Table(table)) if table.oid == found.oid() => {
                    refuse_pending("DROP TABLE", &table, self.txn)?;
                    let what = format!("{} {}", table.kind_name(), table.name);
                    self.drop_dependent_views(table.oid, None, &what, along, cascade).await?;
                    self.drop_referencing_keys(table.oid, None, along, (&what, &what), cascade).await?;
                    self.drop_partitions(table.oid, along, cascade).await?;
                    self.drop_child_tables(&table, &what, along, cascade).await?;
                    self.db.catalog.drop_table(self.txn, &table).await?;
                }
                Some(Relation::Index(index)) if index.oid == found.oid() => {
                    self.check_index_droppable(&index, along, cascade).await?;
                    let Some(table) = self.view().table(index.table).cloned() else { return Ok(false) };
                    self.drop_index_recursively(&table, &index, cascade).await?;
                }
                Some(Relation::Sequence(sequence)) if sequence.oid == found.oid() => {
                    let what = format!("sequence {}", sequence.name);
                    self.drop_dependent_defaults(&sequence, &what, along, cascade).await?;
                    self.drop_dependent_views(sequence.oid, None, &what, along, cascade).await?;
                    self.db.catalog.drop_sequence(self.txn, &sequence).await?;
                }
                Some(Relation::View(view)) if view.oid == found.oid() => {
                    let what = format!("view {}", view.name);
                    self.drop_dependent_views(view.oid, None, &what, along, cascade).await?;
                    self.db.catalog.drop_view(self.txn, view.oid).await?;
                }
                _ => continue,
            }
            return Ok(true);
        }
    }

    /// Locks the parent of a partition that is about to be dropped, and the parent's default partition. The parent is locked
    /// before the partition, in the same order as queries use.
    async fn lock_parent_of(&mut self, relation: &Relation) -> SqlResult<()> {
        let Relation::Table(table) = relation else { return Ok(()) };
        let Some(of) = &table.partition_of else { return Ok(()) };
        self.lock_oid(of.parent, TableLock::AccessExclusive).await?;
        self.lock_default_partition(of.parent).await.map(|_| ())
    }

    /// Drops the relations of a schema, and the foreign keys in other schemas that reference them.
    async fn drop_objects(&mut self, objects: Vec<(Relation, String)>) -> SqlResult<()> {
        let along: Vec<u32> = objects.iter().map(|(relation, _)| relation.oid()).collect();
        let mut told: Vec<String> = objects.iter().map(|(_, one)| one.clone()).collect();
        for (relation, shown) in &objects {
            let oid = relation.oid();
            if self.view().relation(oid).is_none() {
                continue;
            }
            self.lock_parent_of(relation).await?;
            self.lock_oid(oid, TableLock::AccessExclusive).await?;
            let before = self.notices.len();
            self.drop_dependent_views(oid, None, shown, &along, true).await?;
            told.extend(self.notices.drain(before..).flat_map(cascaded_objects));
            // Look the relation up again now that the lock is held.
            match self.view().relation(oid) {
                Some(Relation::Table(table)) => {
                    refuse_pending("DROP TABLE", table, self.txn)?;
                    let before = self.notices.len();
                    let concerned = (shown.as_str(), shown.as_str());
                    self.drop_referencing_keys(oid, None, &along, concerned, true).await?;
                    told.extend(self.notices.drain(before..).flat_map(cascaded_objects));
                    self.drop_partitions(oid, &along, true).await?;
                    if let Some(table) = self.view().table(oid).cloned() {
                        let before = self.notices.len();
                        self.drop_child_tables(&table, shown, &along, true).await?;
                        told.extend(self.notices.drain(before..).flat_map(cascaded_objects));
                    }
                    if let Some(table) = self.view().table(oid).cloned() {
                        self.db.catalog.drop_table(self.txn, &table).await?;
                    }
                }
                Some(Relation::Sequence(sequence)) => {
                    let before = self.notices.len();
                    self.drop_dependent_defaults(sequence, shown, &along, true).await?;
                    told.extend(self.notices.drain(before..).flat_map(cascaded_objects));
                    self.db.catalog.drop_sequence(self.txn, sequence).await?
                }
                Some(Relation::View(view)) => self.db.catalog.drop_view(self.txn, view.oid).await?,
                _ => {}
            }
        }
        self.note_cascade(&told);
        Ok(())
    }

    /// Drops the column defaults that use a sequence being dropped, or fails with 2BP01 without `cascade`. Ignores the tables in
    /// `along`, which the same statement drops.
    async fn drop_dependent_defaults(
        &mut self,
        sequence: &SequenceInfo,
        what: &str,
        along: &[u32],
        cascade: bool,
    ) -> SqlResult<()> {
        let identity = self.identity_of(sequence).filter(|(table, _)| !along.contains(&table.oid));
        if let Some((table, n)) = identity {
            let column = format!("column {} of table {}", table.columns[n].name, table.name);
            let message = format!("cannot drop {what} because {column} requires it");
            return Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, message)
                .hint(format!("You can drop {column} instead.")));
        }
        let mut drawing = self.columns_using_sequence(sequence.oid)?;
        drawing.retain(|(table, _)| !along.contains(&table.oid));
        let shown = |(table, n): &(Arc<TableInfo>, usize)| {
            format!("default value for column {} of table {}", table.columns[*n].name, table.name)
        };
        let shown: Vec<String> = drawing.iter().map(shown).collect();
        if shown.is_empty() {
            return Ok(());
        }
        if !cascade {
            let lines = shown.iter().map(|one| format!("{one} depends on {what}"));
            return Err(dependent_objects_error(what, lines));
        }
        self.note_cascade(&shown);
        for (table, n) in drawing {
            self.lock_oid(table.oid, TableLock::AccessExclusive).await?;
            // Look the table up again now that the lock is held.
            if let Some(table) = self.view().table(table.oid).cloned() {
                self.db.catalog.set_default(self.txn, &table, n, None).await?;
            }
        }
        Ok(())
    }

    fn table_name(&mut self, oid: u32) -> String {
        self.view().table(oid).map_or_else(String::new, |t| t.name.clone())
    }

    pub(super) async fn drop_schema(&mut self, name: &str, cascade: bool) -> SqlResult<bool> {
        let view = self.view();
        let Some(oid) = view.namespace(name) else { return Ok(false) };
        if oid == PG_CATALOG {
            let message = format!("cannot drop schema {name} because it is required by the database system");
            return Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, message));
        }
        self.lock_to_remove(DependencyTarget::Local(oid)).await?;
        let view = self.view();
        let objects = objects_in(&view, oid, name);
        let mut types: Vec<_> = view.types().filter(|info| info.namespace == oid).cloned().collect();
        // Drop the newest first, so that domains go before their base types.
        types.sort_by_key(|info| std::cmp::Reverse(info.oid));
        let routines: Vec<_> = view.routines().filter(|one| one.namespace == oid).cloned().collect();
        let collations: Vec<_> = view.collations().filter(|one| one.namespace == oid).collect();
        let is_empty = objects.is_empty() && types.is_empty() && routines.is_empty();
        if !(cascade || is_empty && collations.is_empty()) {
            let of_types = types
                .iter()
                .map(|info| format!("type {}.{}", quote_if_needed(name), quote_if_needed(&info.name)));
            let of_routines =
                routines.iter().map(|one| self.describe_routine(one)).collect::<SqlResult<Vec<String>>>()?;
            let of_collations = collations
                .iter()
                .map(|one| format!("collation {}.{}", quote_if_needed(name), quote_if_needed(&one.name)));
            let depend = objects.iter().map(|(_, one)| one.clone()).chain(of_types).chain(of_routines);
            let depend = depend.chain(of_collations);
            let depend = depend.map(|one| format!("{one} depends on schema {name}"));
            return Err(dependent_objects_error(&format!("schema {name}"), depend));
        }
        self.drop_objects(objects).await?;
        for routine in routines {
            // The routine may already have been dropped by a cascade from an object that it used.
            if self.view().routine(routine.oid).is_some() {
                self.drop_routine(&routine, true).await?;
            }
        }
        for info in types {
            let named = ObjectName { parts: vec![name.to_owned(), info.name.clone()], at: SourcePosition(0) };
            if let Some(info) = self.lock_type(&named, TableLock::AccessExclusive).await? {
                self.drop_type(&info, true).await?;
            }
        }
        for collation in collations {
            self.drop_collation(&collation, true).await?;
        }
        self.db.catalog.drop_namespace(self.txn, name).await?;
        Ok(true)
    }
}

/// Returns a schema's tables, views and sequences not owned by a column, oldest first, each with its description for messages.
fn objects_in(view: &CatalogSnapshot, namespace: u32, schema: &str) -> Vec<(Relation, String)> {
    let inside = view.relations().filter(|relation| relation.name().0 == namespace);
    let mut objects: Vec<(Relation, String)> = inside
        .filter_map(|relation| {
            let shown = format!("{}.{}", quote_if_needed(schema), quote_if_needed(relation.name().1));
            match relation {
                Relation::Table(_) | Relation::View(_) => {
                    Some((relation.clone(), format!("{} {shown}", relation.kind_name())))
                }
                Relation::Sequence(s) if s.owner.is_none() => {
                    Some((relation.clone(), format!("sequence {shown}")))
                }
                Relation::Sequence(_) | Relation::Index(_) => None,
            }
        })
        .collect();
    objects.sort_by_key(|(relation, _)| relation.oid());
    objects
}

/// Returns whether a stored relation is a table or a materialized view.
fn stored_kind(table: &TableInfo) -> ObjectKind {
    if table.materialized.is_some() { ObjectKind::MaterializedView } else { ObjectKind::Table }
}

fn wrong_kind(relation: &Relation, wanted: ObjectKind) -> SqlError {
    let article = if wanted == ObjectKind::Index { "an" } else { "a" };
    let word = wanted.sql_keywords().to_lowercase();
    let message = format!("\"{}\" is not {article} {word}", relation.name().1);
    let hint = match relation {
        Relation::Table(table) if table.materialized.is_some() => {
            "Use DROP MATERIALIZED VIEW to remove a materialized view."
        }
        Relation::Table(_) => "Use DROP TABLE to remove a table.",
        Relation::Index(_) => "Use DROP INDEX to remove an index.",
        Relation::Sequence(_) => "Use DROP SEQUENCE to remove a sequence.",
        Relation::View(_) => "Use DROP VIEW to remove a view.",
    };
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).hint(hint)
}

fn needed_by_constraint(index: &str, table: &str) -> SqlError {
    let message =
        format!("cannot drop index {index} because constraint {index} on table {table} requires it");
    SqlError::new(sqlstate::DEPENDENT_OBJECTS, message)
        .hint(format!("You can drop constraint {index} on table {table} instead."))
}
