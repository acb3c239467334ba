//! Lists the dependencies that one stored definition creates, with the kinds that PostgreSQL records for them.

use sextant_values::types::{ARRAY_TYPE_OID_OFFSET, ROW_TYPE_OID_OFFSET};
use sextant_values::{SqlType, TypeCategory};

use super::DependencyKind::{Auto, Internal, Normal, PartitionPrimary, PartitionSecondary};
use super::object::defining_oid;
use super::{Dependency, DependencyKind, ObjectId};
use crate::objects::text_search::{self, TextSearchDefinition, TextSearchKind, TextSearchObject};
use crate::query_layer::ExpressionScope;
use crate::{
    CatalogSnapshot, ColumnInfo, EXTENSIONS, Extension, FIRST_USER_OID, ForeignKeyInfo, IndexColumn,
    IndexInfo, KeyClauses, OperatorClass, PG_CATALOG, Relation, RoutineBody, RoutineInfo, TableInfo,
    TypeInfo, TypeKind, operators,
};

/// The level of detail at which a definition's dependencies are collected.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    /// All edges, resolved in a complete catalog.
    Exact,
    /// Only the OIDs that the reverse index needs ([`ObjectId::base_oid`]). Finding them reads no other
    /// definitions, which may not be loaded yet.
    Mentions,
}

/// Collects the edges of one definition.
pub(super) struct Collector<'a> {
    pub(super) catalog: &'a CatalogSnapshot,
    pub(super) detail: Detail,
    edges: Vec<Dependency>,
}

impl CatalogSnapshot {
    /// Returns the dependencies of a stored definition and of its parts, or `None` if it is built in or does not exist.
    pub(super) fn edges_of(&self, definition: ObjectId, detail: Detail) -> Option<Vec<Dependency>> {
        let mut collector = Collector { catalog: self, detail, edges: Vec::new() };
        collector.definition(definition)?;
        collector.edges.sort_unstable();
        collector.edges.dedup();
        Some(collector.edges)
    }
}

impl Collector<'_> {
    pub(super) fn add(&mut self, dependent: ObjectId, referenced: ObjectId, kind: DependencyKind) {
        if dependent != referenced {
            self.edges.push(Dependency { dependent, referenced, kind });
        }
    }

    fn definition(&mut self, object: ObjectId) -> Option<()> {
        let catalog = self.catalog;
        if object.object_key().1 < FIRST_USER_OID {
            return None;
        }
        let extension =
            (self.detail == Detail::Exact).then(|| catalog.extension_of_script_member(object)).flatten();
        if let Some(extension) = extension {
            self.add(object, ObjectId::Extension(extension.oid), DependencyKind::Extension);
        }
        let member =
            (self.detail == Detail::Exact).then(|| catalog.extension_member(object.object_key().1)).flatten();
        member.iter().for_each(|member| self.membership(member));
        match object {
            ObjectId::Schema(_) if extension.is_some() || member.is_some() => {}
            ObjectId::Foreign(kind, oid) => self.foreign_object(&catalog.foreign_object(kind, oid)?),
            ObjectId::Extension(oid) if let Some(installed) = catalog.installed_extension(oid) => {
                self.installed_extension(&installed);
            }
            ObjectId::Relation(oid) => self.relation(catalog.relation(oid)?)?,
            ObjectId::Type(oid) => self.user_type(catalog.type_info(oid)?),
            ObjectId::Routine(oid) => self.routine(catalog.routine(oid)?),
            ObjectId::Trigger(relation, oid) => {
                let trigger = catalog.triggers_on(relation).iter().find(|one| one.oid == oid)?;
                self.add(object, ObjectId::Relation(relation), Auto);
                self.on_oid(object, trigger.routine);
                self.on_columns(object, relation, trigger.columns.iter().copied(), Normal);
                if let Some(text) = &trigger.condition {
                    let columns = self.row_expression(object, relation, text);
                    self.on_columns(object, relation, columns, Normal);
                }
            }
            ObjectId::Policy(table, oid) => {
                let policy = catalog.policies_on(table).iter().find(|one| one.oid == oid)?;
                policy.conditions().for_each(|condition| self.query(object, &condition.definition));
                // Each condition is stored as a query on the table. Replace that query's dependency on the
                // table with an automatic one.
                self.edges.retain(|edge| edge.referenced != ObjectId::Relation(table));
                self.add(object, ObjectId::Relation(table), Auto);
            }
            ObjectId::Statistics(table, oid) => self.statistics(table, oid)?,
            ObjectId::Publication(oid) => _ = catalog.publication(oid)?,
            ObjectId::PublishedTable(table, oid) => {
                let entry = catalog.published_table(table, oid)?;
                self.add(object, ObjectId::Publication(entry.publication), Auto);
                self.add(object, ObjectId::Relation(table), Auto);
                let mut columns: Vec<usize> = entry.attnums.iter().map(|n| *n as usize - 1).collect();
                entry.filter.iter().for_each(|text| columns.extend(self.row_expression(object, table, text)));
                self.on_columns(object, table, columns, Normal);
            }
            ObjectId::PublishedSchema(oid) => {
                let entry = catalog.published_schema(oid)?;
                self.add(object, ObjectId::Publication(entry.publication), Auto);
                self.add(object, ObjectId::Schema(entry.schema), Auto);
            }
            ObjectId::Collation(oid) => self.in_schema(object, catalog.user_collation(oid)?.namespace_oid),
            ObjectId::TextSearch(_, oid) => self.text_search(&catalog.text_search_object(oid)?),
            ObjectId::Extension(oid) => {
                let extension = EXTENSIONS.iter().find(|one| one.oid == oid)?;
                self.in_schema(object, catalog.extension_schema(extension)?);
                extension
                    .required()
                    .for_each(|required| self.add(object, ObjectId::Extension(required.oid), Normal));
                if self.detail == Detail::Exact {
                    self.members(extension);
                }
            }
            ObjectId::EventTrigger(oid) => {
                self.on_oid(object, catalog.event_triggers().iter().find(|one| one.oid == oid)?.function_oid);
            }
            _ => return None,
        }
        Some(())
    }

    fn relation(&mut self, relation: &Relation) -> Option<()> {
        let (oid, object) = (relation.oid(), ObjectId::Relation(relation.oid()));
        match relation {
            // An index is part of its table's definition.
            Relation::Index(_) => return None,
            Relation::Table(table) => self.table(table),
            Relation::Sequence(sequence) => {
                if let Some((table, Ok(n))) =
                    sequence.owner.map(|(table, number)| (table, usize::try_from(number - 1)))
                {
                    let column = self.catalog.table(table).and_then(|table| table.columns.get(n));
                    let kind = if column.is_some_and(|column| sequence.is_identity_of(column)) {
                        Internal
                    } else {
                        Auto
                    };
                    self.add(object, ObjectId::Column(table, n), kind);
                }
            }
            Relation::View(_) => {}
        }
        self.in_schema(object, relation.name().0);
        self.columns(oid, relation.columns());
        if relation.has_row_type() {
            let row = oid + ROW_TYPE_OID_OFFSET;
            self.add(ObjectId::Type(row), object, Internal);
            self.add(ObjectId::Type(row + ARRAY_TYPE_OID_OFFSET), ObjectId::Type(row), Internal);
        }
        if let Some(definition) = relation.view_definition() {
            self.add(ObjectId::Rule(oid, oid), object, Internal);
            self.add(ObjectId::Rule(oid, oid), object, Normal);
            self.query(ObjectId::Rule(oid, oid), definition);
        }
        Some(())
    }

    fn columns(&mut self, relation: u32, columns: &[ColumnInfo]) {
        for (n, column) in columns.iter().enumerate().filter(|(_, column)| !column.dropped) {
            let object = ObjectId::Column(relation, n);
            self.on_declared_type(object, column.ty, column.declared.as_deref());
            let Some(text) = column.default.as_deref().filter(|_| column.identity.is_none()) else {
                continue;
            };
            let default = ObjectId::Default(relation, n);
            if column.generated {
                self.add(default, object, Internal);
                let inputs = self.row_expression(default, relation, text);
                self.on_columns(default, relation, inputs, Normal);
            } else {
                self.add(default, object, Auto);
                self.expression(default, text, ExpressionScope::Empty);
            }
        }
    }

    fn table(&mut self, table: &TableInfo) {
        let object = ObjectId::Relation(table.oid);
        self.on_type(object, table.of_type);
        if let Some(foreign) = table.is_foreign.then(|| self.catalog.foreign_table(table.oid)).flatten() {
            self.add(object, ObjectId::Foreign(crate::ForeignKind::Server, foreign.server), Normal);
        }
        table.inherits.iter().for_each(|parent| self.add(object, ObjectId::Relation(*parent), Normal));
        table.partition_of.iter().for_each(|of| self.add(object, ObjectId::Relation(of.parent), Auto));
        for key in table.partitioning.iter().flat_map(|by| &by.keys) {
            self.key(object, table, key, &KeyClauses::default());
            let inputs = key.expression().into_iter().flat_map(|expr| expr.input_columns()).copied();
            // A partition key column cannot be dropped alone, so a cascade that reaches it drops the whole
            // table.
            inputs
                .chain(key.column())
                .for_each(|n| self.add(ObjectId::Column(table.oid, n), object, Internal));
        }
        for check in &table.checks {
            let constraint = ObjectId::Constraint(table.oid, check.oid);
            let inputs = self.row_expression(constraint, table.oid, &check.condition);
            self.on_columns(constraint, table.oid, inputs.iter().copied(), Normal);
            self.part_of_table(constraint, table.oid, inputs);
        }
        table.foreign_keys.iter().for_each(|key| self.foreign_key(table, key));
        table.indexes.iter().for_each(|index| self.index(table, index));
    }

    fn foreign_key(&mut self, table: &TableInfo, key: &ForeignKeyInfo) {
        let (catalog, object) = (self.catalog, ObjectId::Constraint(table.oid, key.oid));
        self.on_columns(object, table.oid, key.columns.iter().copied(), Auto);
        self.on_columns(object, key.parent, key.parent_columns.iter().copied(), Normal);
        self.add(object, ObjectId::Relation(key.index), Normal);
        if self.detail == Detail::Mentions {
            return;
        }
        if let Some((of, above)) =
            table.partition_of.as_ref().zip(catalog.parent_foreign_key(table.oid, key.oid))
        {
            self.partition_copy(object, ObjectId::Constraint(of.parent, above), table.oid);
        } else if catalog.is_partitioned(key.parent) {
            for partition in catalog.table_and_descendants(key.parent).into_iter().skip(1) {
                self.add(object, ObjectId::Relation(partition), Normal);
            }
        }
    }

    fn index(&mut self, table: &TableInfo, index: &IndexInfo) {
        let (object, constraint) =
            (ObjectId::Relation(index.oid), ObjectId::Constraint(table.oid, index.oid));
        let inputs = index.inputs.iter().chain(&index.include).copied();
        if index.constraint {
            self.add(object, constraint, Internal);
            // Dropping a column that only an expression or the predicate reads needs CASCADE.
            let is_listed = |n: &usize| {
                index.include.contains(n) || index.columns.iter().any(|key| key.column() == Some(*n))
            };
            let (listed, read): (Vec<usize>, Vec<usize>) = inputs.partition(is_listed);
            self.part_of_table(constraint, table.oid, listed);
            self.on_columns(constraint, table.oid, read, Normal);
        } else {
            self.on_columns(object, table.oid, inputs, Auto);
            if index.include.is_empty() && index.columns.iter().all(|key| key.column().is_none()) {
                self.add(object, ObjectId::Relation(table.oid), Auto);
            }
        }
        let clauses = self.catalog.index_definition_clauses(index.oid);
        index
            .columns
            .iter()
            .enumerate()
            .for_each(|(n, key)| self.key(object, table, key, clauses.for_key_column(n)));
        let method = index.display_method();
        for (n, key) in index.columns.iter().enumerate() {
            if clauses.for_key_column(n).opclass.is_none()
                && !method.has_default_opclass(key.ty)
                && let Some(class) = OperatorClass::default_for(method, key.ty)
                && let Some(extension) = class.extension
            {
                self.on_member(object, Some(ObjectId::OperatorClass(class.oid)), extension);
            }
        }
        let scope = ExpressionScope::Row(&table.name, &table.columns);
        index.predicate.iter().for_each(|predicate| self.expression(object, predicate.text(), scope));
        let Some(above) = self.parent_index(table, index) else { return };
        let parent = ObjectId::Relation(above.oid);
        let pairs = [(object, parent), (constraint, ObjectId::Constraint(above.table, above.oid))];
        for (copy, original) in pairs.into_iter().take(1 + usize::from(index.constraint && above.constraint))
        {
            // While either index is invalid, the partition's index can still be dropped alone.
            match above.valid && index.valid {
                true => self.partition_copy(copy, original, table.oid),
                false => self.add(copy, original, Auto),
            }
        }
    }

    /// Returns the parent table's index to which a partition's index is attached. Release 0.2.0 recorded no
    /// attachments, so indexes that it created are paired by definition, in creation order. An index that
    /// matches several parent indexes counts as unattached, so that it survives when one of them is dropped.
    fn parent_index(&self, table: &TableInfo, own: &IndexInfo) -> Option<std::sync::Arc<IndexInfo>> {
        let of = table.partition_of.as_ref().filter(|_| self.detail == Detail::Exact)?;
        let parent = self.catalog.table(of.parent)?;
        let mut above: Vec<_> = parent
            .indexes
            .iter()
            .filter(|index| self.catalog.is_attached((table, own), (parent, index)))
            .collect();
        above.sort_by_key(|index| (!index.constraint, index.oid));
        let first = *above.first()?;
        let mut alike: Vec<_> = table
            .indexes
            .iter()
            .filter(|index| self.catalog.is_attached((table, index), (parent, first)))
            .collect();
        alike.sort_by_key(|index| (!index.valid, index.constraint != first.constraint, index.oid));
        let position =
            alike.iter().position(|index| index.oid == own.oid).filter(|_| alike.len() >= above.len())?;
        above.get(position).copied().cloned()
    }

    fn partition_copy(&mut self, copy: ObjectId, original: ObjectId, partition: u32) {
        self.add(copy, original, PartitionPrimary);
        self.add(copy, ObjectId::Relation(partition), PartitionSecondary);
    }

    /// Adds the dependencies of one index or partition key column, except those on the table's columns.
    fn key(&mut self, object: ObjectId, table: &TableInfo, key: &IndexColumn, clauses: &KeyClauses) {
        let scope = ExpressionScope::Row(&table.name, &table.columns);
        key.expression().into_iter().for_each(|expr| self.expression(object, expr.text(), scope));
        self.on_collation(object, key.ty.collation.oid);
        clauses.collation_oid.into_iter().for_each(|oid| self.on_collation(object, oid));
        if let Some(class) = clauses.explicit_operator_class(key)
            && let Some(extension) = class.extension
        {
            self.on_member(object, Some(ObjectId::OperatorClass(class.oid)), extension);
        }
    }

    fn statistics(&mut self, table: u32, oid: u32) -> Option<()> {
        let object = ObjectId::Statistics(table, oid);
        let (namespace, _, _, numbers, expressions) = self.catalog.stored_statistics_object(table, oid)?;
        let mut columns: Vec<usize> =
            numbers.iter().filter_map(|number| usize::try_from(number - 1).ok()).collect();
        // Ignore a statistics object on a dropped column. Earlier versions did not remove such objects.
        let own = self.catalog.relation(table).map_or(&[][..], Relation::columns);
        if columns.iter().any(|n| own.get(*n).is_some_and(|column| column.dropped)) {
            return None;
        }
        expressions.iter().for_each(|text| columns.extend(self.row_expression(object, table, text)));
        self.part_of_table(object, table, columns);
        self.in_schema(object, namespace);
        Some(())
    }

    fn user_type(&mut self, info: &TypeInfo) {
        let object = ObjectId::Type(info.oid);
        self.in_schema(object, info.namespace);
        self.add(ObjectId::Type(info.oid + ARRAY_TYPE_OID_OFFSET), object, Internal);
        match &info.kind {
            TypeKind::Enum(_) => {}
            TypeKind::Range => match info.value_type().range_family() {
                Some((range, _, subtype)) if range.oid == info.oid => self.on_type(object, subtype.oid),
                Some((range, ..)) => self.add(object, ObjectId::Type(range.oid), Internal),
                None => {}
            },
            TypeKind::Composite(fields) => {
                self.add(ObjectId::Relation(info.oid), object, Internal);
                self.columns(info.oid, fields);
            }
            TypeKind::Domain(domain) => {
                self.on_declared_type(object, domain.base, domain.below.as_deref());
                domain.default.iter().for_each(|text| self.expression(object, text, ExpressionScope::Empty));
                for check in &domain.checks {
                    self.add(ObjectId::Constraint(info.oid, check.oid), object, Auto);
                    let scope = ExpressionScope::Value(domain.base);
                    self.expression(ObjectId::Constraint(info.oid, check.oid), &check.condition, scope);
                }
            }
        }
    }

    fn routine(&mut self, routine: &RoutineInfo) {
        let object = ObjectId::from_routine(routine);
        if routine.is_range_constructor() {
            return self.add(object, ObjectId::Type(routine.result.oid), Internal);
        }
        self.in_schema(object, routine.namespace);
        let states = routine.aggregate().into_iter().flat_map(|of| of.modes()).map(|mode| mode.state);
        for declared in routine.parameters.iter().map(|one| one.of).chain([routine.result]).chain(states) {
            if declared.ty.category() != TypeCategory::Pseudo {
                self.on_type(object, declared.oid);
            }
        }
        match &routine.body {
            RoutineBody::Rule(rule) => {
                self.add(object, ObjectId::Relation(rule.relation), Auto);
                self.rule(object, rule);
            }
            RoutineBody::Statements(statements, _) => {
                routine
                    .parameters
                    .iter()
                    .flat_map(|one| &one.default)
                    .for_each(|text| self.expression(object, text, ExpressionScope::Empty));
                statements.iter().for_each(|text| self.body_statement(object, text));
            }
            _ => routine
                .expression_texts()
                .for_each(|text| self.expression(object, text, ExpressionScope::Empty)),
        }
    }

    fn text_search(&mut self, info: &TextSearchObject) {
        let object = ObjectId::TextSearch(info.kind(), info.oid);
        self.in_schema(object, info.namespace);
        let (kind, used) = match &info.definition {
            TextSearchDefinition::Configuration(mappings) => {
                (TextSearchKind::Dictionary, mappings.values().flatten().copied().collect())
            }
            TextSearchDefinition::Dictionary(template, _) => (TextSearchKind::Template, vec![template.oid()]),
            TextSearchDefinition::Parser | TextSearchDefinition::Template(_) => return,
        };
        for oid in used {
            let referenced = ObjectId::TextSearch(kind, oid);
            match TextSearchObject::builtin(oid).map(TextSearchObject::extension) {
                None => self.add(object, referenced, Normal),
                Some(Some(extension)) => self.on_member(object, Some(referenced), extension),
                Some(None) => {}
            }
        }
    }

    pub(super) fn in_schema(&mut self, object: ObjectId, namespace: u32) {
        if namespace != PG_CATALOG {
            self.add(object, ObjectId::Schema(namespace), Normal);
        }
    }

    pub(super) fn on_columns(
        &mut self,
        object: ObjectId,
        relation: u32,
        columns: impl IntoIterator<Item = usize>,
        kind: DependencyKind,
    ) {
        columns.into_iter().for_each(|n| self.add(object, ObjectId::Column(relation, n), kind));
    }

    /// Adds an automatic dependency on each of these columns, or on the table if there are none.
    fn part_of_table(&mut self, object: ObjectId, table: u32, columns: Vec<usize>) {
        if columns.is_empty() {
            self.add(object, ObjectId::Relation(table), Auto);
        }
        self.on_columns(object, table, columns, Auto);
    }

    fn on_collation(&mut self, object: ObjectId, oid: u32) {
        if (FIRST_USER_OID..ROW_TYPE_OID_OFFSET).contains(&oid) {
            self.add(object, ObjectId::Collation(oid), Normal);
        }
    }

    /// Adds dependencies on the type and collation of a column, or on the base type and collation of a
    /// domain.
    fn on_declared_type(&mut self, object: ObjectId, ty: SqlType, declared: Option<&TypeInfo>) {
        let oid = declared.map_or(ty.oid, |info| info.declared_oid(ty));
        self.on_type(object, oid);
        self.on_collation(object, ty.collation.oid);
    }

    /// Adds a dependency on a type. `oid` is its `pg_type` OID or its `SqlType` OID, which differ for
    /// composite types.
    pub(super) fn on_type(&mut self, object: ObjectId, oid: u32) {
        if defining_oid(oid) >= FIRST_USER_OID {
            self.add(object, ObjectId::Type(self.catalog.type_oid(SqlType::from_oid_unchecked(oid))), Normal);
        } else if let Some(extension) = Extension::providing_type(oid) {
            match self.detail {
                Detail::Mentions => self.add(object, ObjectId::Extension(extension.oid), Normal),
                Detail::Exact if self.catalog.has_extension(extension.name) => {
                    self.add(object, ObjectId::Type(oid), Normal)
                }
                Detail::Exact => {}
            }
        }
    }

    /// Adds an extension dependency for each type, function, operator and operator class of an extension.
    fn members(&mut self, extension: &Extension) {
        let is_own = |other: Option<&Extension>| other.is_some_and(|other| other.oid == extension.oid);
        let functions = self.catalog.query_layer.into_iter().flat_map(|layer| layer.functions_of(extension));
        let operators = operators::extension_operators().iter().filter(|operator| is_own(operator.extension));
        let classes = OperatorClass::all().iter().filter(|class| is_own(class.extension));
        let all = functions
            .map(ObjectId::Routine)
            .chain(self.catalog.script_members(extension))
            .chain(operators.map(|operator| ObjectId::Operator(operator.oid)))
            .chain(
                classes.flat_map(|class| {
                    [ObjectId::OperatorClass(class.oid), ObjectId::OperatorFamily(class.oid)]
                }),
            )
            .chain(text_search::members_of(extension).map(|one| ObjectId::TextSearch(one.kind(), one.oid)))
            .chain(extension.types().map(|ty| ObjectId::Type(ty.oid)));
        all.for_each(|member| {
            self.add(member, ObjectId::Extension(extension.oid), DependencyKind::Extension)
        });
        for (ty, array) in extension.types().filter_map(|ty| Some((ty, ty.array()?))) {
            self.add(ObjectId::Type(array.oid), ObjectId::Type(ty.oid), Internal);
        }
    }

    /// Adds a dependency on an extension's function or operator class, or on the extension itself if `member`
    /// is `None`.
    pub(super) fn on_member(&mut self, object: ObjectId, member: Option<ObjectId>, extension: &Extension) {
        if self.detail == Detail::Exact && !self.catalog.has_extension(extension.name) {
            return;
        }
        let whole = ObjectId::Extension(extension.oid);
        let member = member.filter(|_| self.detail == Detail::Exact).unwrap_or(whole);
        self.add(object, member, Normal);
        self.add(member, whole, DependencyKind::Extension);
    }

    /// Adds a dependency on the user-defined relation, routine, collation, schema, type or text search object that has this OID.
    pub(super) fn on_oid(&mut self, object: ObjectId, oid: u32) {
        let catalog = self.catalog;
        if oid >= ROW_TYPE_OID_OFFSET || catalog.type_info(oid).is_some() {
            self.on_type(object, oid);
        } else if oid >= FIRST_USER_OID {
            let referenced = match catalog.routine(oid) {
                Some(routine) => ObjectId::from_routine(routine),
                None if self.detail == Detail::Mentions || catalog.relation(oid).is_some() => {
                    ObjectId::Relation(oid)
                }
                None if catalog.collation_name(oid).is_some() => ObjectId::Collation(oid),
                None if catalog.namespace_name(oid).is_some() => ObjectId::Schema(oid),
                None => match catalog.text_search_object(oid) {
                    Some(one) => ObjectId::TextSearch(one.kind(), oid),
                    // The referenced object is missing. Add no edge, so that the broken definition can still be
                    // dropped.
                    None => return,
                },
            };
            self.add(object, referenced, Normal);
        }
    }
}
