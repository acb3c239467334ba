//! CREATE INDEX, and creation of the indexes that back constraints.

mod alter;
pub(crate) mod concurrent;
pub(crate) mod operator_class;
pub(crate) mod reindex;
pub(crate) mod reindex_concurrently;
pub(crate) mod vectors;
pub(crate) mod verify;
pub(super) mod whole_row;

use std::sync::Arc;

use operator_class::{class_clauses, inverted_class, refuse_other_equality};
use sextant_catalog::{
    AccessMethod, CatalogSnapshot, ConstraintTiming, Exclusion, IndexClauses, IndexColumn, IndexEntryKind,
    IndexExpr, IndexInfo, KeyClauses, KeySource, NewIndex, Partitioning, Relation, TableInfo, TemporalKey,
    stored_expr,
};
use sextant_parser::ast;
use sextant_parser::ast::ExprKind;
use sextant_session::parse::{bound_column_name, implied_column_name};
use sextant_tables::txn::TableLock;
use sextant_values::collation::DEFAULT_COLLATION;
use sextant_values::key::KeyOrder;
use sextant_values::{Collation, SqlError, SqlResult, sqlstate};

use super::Ddl;
use super::collation::{collation_name_from_oid, operator_class_collation};
use super::table::create::{no_key_column, refuse_tablespace};
use super::table::options::{ParameterOwner, merge_storage_options};

/// The maximum number of columns in an index, as in PostgreSQL.
const COLUMNS_MAX: usize = 32;

/// One column or expression of an index key.
pub(super) struct KeyColumn {
    /// The name of the table column, or the name derived from the expression.
    pub(super) name: String,
    expr: Option<ast::Expr>,
    class: Option<ast::ObjectName>,
    class_options: Vec<ast::DefinitionOption>,
    order: KeyOrder,
    collation: Option<ast::ObjectName>,
}

impl KeyColumn {
    /// Creates a key column for a plain table column.
    fn named(name: &str) -> KeyColumn {
        let order = KeyOrder::default();
        KeyColumn {
            name: name.to_owned(),
            expr: None,
            class: None,
            class_options: Vec::new(),
            order,
            collation: None,
        }
    }

    pub(super) fn of(column: &ast::IndexColumn) -> SqlResult<KeyColumn> {
        let collation = column.collation.clone();
        let (class, class_options) = (column.operator_class.clone(), column.class_options.clone());
        let nulls_first = column.nulls_first.unwrap_or(column.descending);
        let order = KeyOrder { descending: column.descending, nulls_first };
        if let ExprKind::Column(names) = &column.value.kind
            && let [name] = &names[..]
        {
            return Ok(KeyColumn { order, class, class_options, collation, ..KeyColumn::named(name) });
        }
        let name = implied_column_name(&column.value).unwrap_or_else(|| "expr".to_owned());
        Ok(KeyColumn { name, expr: Some(column.value.clone()), class, class_options, order, collation })
    }
}

/// The specification of an index or index-backed constraint to create.
pub(super) struct KeySpec {
    name: Option<String>,
    pub(super) columns: Vec<KeyColumn>,
    pub(super) primary: bool,
    method: AccessMethod,
    unique: bool,
    nulls_equal: bool,
    constraint: bool,
    /// The operator for each column of an EXCLUDE constraint.
    operators: Vec<String>,
    /// Whether this is a key WITHOUT OVERLAPS. It has `operators` like an EXCLUDE constraint.
    is_temporal: bool,
    timing: ConstraintTiming,
    include: Vec<String>,
    predicate: Option<ast::Expr>,
    /// The storage parameters, as `name=value`.
    options: Vec<String>,
    /// The comment that CREATE TABLE ... LIKE copies to the index.
    pub(super) comment: Option<Arc<str>>,
}

impl KeySpec {
    /// Merges duplicate constraints of a new table. Keeps the first of each, with the first explicit name among the duplicates.
    pub(super) fn distinct(all: Vec<KeySpec>) -> Vec<KeySpec> {
        let is_plain = |key: &KeySpec| key.constraint && key.operators.is_empty();
        let is_same = |a: &KeySpec, b: &KeySpec| {
            is_plain(a)
                && is_plain(b)
                && a.columns.iter().map(|column| &column.name).eq(b.columns.iter().map(|column| &column.name))
                && (&a.include, a.nulls_equal, a.timing) == (&b.include, b.nulls_equal, b.timing)
        };
        let mut kept: Vec<KeySpec> = Vec::with_capacity(all.len());
        for key in all {
            match kept.iter_mut().find(|known| is_same(known, &key)) {
                Some(known) => known.name = known.name.take().or(key.name),
                None => kept.push(key),
            }
        }
        kept
    }

    /// Creates the specification of a PRIMARY KEY or UNIQUE constraint.
    pub(super) fn constraint(
        name: Option<String>,
        columns: &[String],
        primary: bool,
        timing: ConstraintTiming,
    ) -> SqlResult<KeySpec> {
        check_column_count(columns.len())?;
        let columns = columns.iter().map(|name| KeyColumn::named(name)).collect();
        Ok(KeySpec {
            name,
            columns,
            primary,
            method: AccessMethod::Btree,
            unique: true,
            nulls_equal: false,
            constraint: true,
            operators: Vec::new(),
            is_temporal: false,
            timing,
            include: Vec::new(),
            predicate: None,
            options: Vec::new(),
            comment: None,
        })
    }

    /// Creates the specification of an EXCLUDE constraint.
    pub(super) fn excluding(
        name: Option<String>,
        method: Option<&str>,
        elements: &[(ast::IndexColumn, ast::Operator)],
        filter: Option<&ast::Expr>,
        timing: ConstraintTiming,
    ) -> SqlResult<KeySpec> {
        check_column_count(elements.len())?;
        let method = method.map_or(Ok(AccessMethod::Btree), AccessMethod::from_name)?;
        if !matches!(
            method,
            AccessMethod::Btree | AccessMethod::Hash | AccessMethod::Gist | AccessMethod::Spgist
        ) {
            let message =
                format!("access method \"{}\" does not support exclusion constraints", method.name());
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        Ok(KeySpec {
            name,
            columns: elements.iter().map(|(column, _)| KeyColumn::of(column)).collect::<SqlResult<_>>()?,
            primary: false,
            method,
            unique: false,
            nulls_equal: false,
            constraint: true,
            operators: elements.iter().map(|(_, operator)| operator.symbol.to_string()).collect(),
            is_temporal: false,
            timing,
            include: Vec::new(),
            predicate: filter.cloned(),
            options: Vec::new(),
            comment: None,
        })
    }

    /// Marks the last column of a PRIMARY KEY or UNIQUE constraint WITHOUT OVERLAPS.
    pub(super) fn without_overlaps(self) -> SqlResult<KeySpec> {
        if self.columns.len() < 2 {
            return Err(SqlError::syntax("constraint using WITHOUT OVERLAPS needs at least two columns"));
        }
        let operators =
            std::iter::repeat_n("=", self.columns.len() - 1).chain(["&&"]).map(str::to_owned).collect();
        Ok(KeySpec { method: AccessMethod::Gist, unique: false, operators, is_temporal: true, ..self })
    }

    /// Applies the INCLUDE, WITH and USING INDEX TABLESPACE clauses of a constraint.
    pub(super) fn with_parameters(self, parameters: &ast::IndexParameters) -> SqlResult<KeySpec> {
        let options = merge_storage_options(
            Vec::new(),
            &parameters.storage_options(),
            ParameterOwner::Index(self.method),
        )?;
        refuse_tablespace(parameters.tablespace.as_ref())?;
        Ok(KeySpec { include: parameters.include.clone(), options, ..self })
    }

    /// Sets or clears NULLS NOT DISTINCT.
    pub(super) fn with_nulls_equal(self, nulls_equal: bool) -> KeySpec {
        KeySpec { nulls_equal, ..self }
    }

    /// Copies the definition of another table's index. `renamed` rewrites its expressions for the new table. The copy gets a
    /// generated name.
    pub(super) fn like(
        view: &CatalogSnapshot,
        index: &IndexInfo,
        table: &TableInfo,
        renamed: &dyn Fn(&str) -> SqlResult<String>,
    ) -> SqlResult<KeySpec> {
        let name = |n: &usize| table.columns[*n].name.clone();
        let tree = |formula: &IndexExpr| stored_expr::parse_stored_expression(&renamed(formula.text())?);
        let at = ast::SourcePosition(0);
        let option = |entry: &String| {
            let (name, value) = entry.split_once('=')?;
            Some(ast::DefinitionOption {
                name: name.to_owned(),
                value: Some(ast::OptionValue::String(value.to_owned())),
                at,
            })
        };
        let clauses = view.index_definition_clauses(index.oid);
        let columns = index.declared_column_order().into_iter().map(|n| {
            let (part, clauses) = (&index.columns[n], clauses.for_key_column(n));
            let expr = part.expression().map(|formula| tree(formula)).transpose()?;
            let name = part.column().map(|n| name(&n)).or_else(|| bound_column_name(view, expr.as_ref()?));
            Ok(KeyColumn {
                name: name.unwrap_or_else(|| "expr".to_owned()),
                expr,
                class: clauses
                    .explicit_operator_class(part)
                    .map(|class| ast::ObjectName { parts: vec![class.name.to_owned()], at }),
                class_options: clauses.opclass_options.iter().filter_map(option).collect(),
                order: part.order,
                collation: clauses.explicit_collation(part).map(collation_name_from_oid),
            })
        });
        Ok(KeySpec {
            name: None,
            columns: columns.collect::<SqlResult<_>>()?,
            primary: index.primary || index.temporal_key() == Some(TemporalKey::Primary),
            is_temporal: index.temporal_key().is_some(),
            method: index.display_method(),
            unique: index.unique,
            nulls_equal: index.nulls_equal,
            constraint: index.constraint,
            operators: index
                .exclusion
                .iter()
                .flat_map(|of| of.written.iter().map(|n| of.operators[*n].clone()))
                .collect(),
            timing: index.timing,
            include: index.include.iter().map(name).collect(),
            predicate: index.predicate.as_deref().map(tree).transpose()?,
            options: clauses.storage_parameters.clone(),
            comment: None,
        })
    }
}

/// Rejects index options that a non-B-tree access method does not support.
fn refuse_for_method(method: AccessMethod, create: &ast::CreateIndex) -> SqlResult<()> {
    use AccessMethod as M;
    let ordered = |column: &ast::IndexColumn| column.descending || column.nulls_first.is_some();
    let lacks = match method {
        M::Btree => return Ok(()),
        _ if create.unique => "unique indexes",
        M::Hash | M::Spgist | M::Hnsw | M::Ivfflat if create.columns.len() > 1 => "multicolumn indexes",
        M::Hash | M::Gin | M::Brin | M::Bloom | M::Hnsw | M::Ivfflat if !create.include.is_empty() => {
            "included columns"
        }
        _ if create.columns.iter().any(|column| column.descending) => "ASC/DESC options",
        _ if create.columns.iter().any(ordered) => "NULLS FIRST/LAST options",
        _ => return Ok(()),
    };
    let message = format!("access method \"{}\" does not support {lacks}", method.name());
    Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
}

fn check_temporal_key(table: &TableInfo, key: &KeySpec) -> SqlResult<()> {
    if key.nulls_equal {
        return Err(SqlError::unsupported("NULLS NOT DISTINCT in a key WITHOUT OVERLAPS"));
    }
    let period =
        key.columns.last().and_then(|part| table.column_position(&part.name)).map(|n| &table.columns[n]);
    match period.filter(|column| column.ty.range_element().or(column.ty.multirange_element()).is_none()) {
        Some(column) => {
            let message =
                format!("column \"{}\" in WITHOUT OVERLAPS is not a range or multirange type", column.name);
            Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
        }
        None => Ok(()),
    }
}

fn check_column_count(columns: usize) -> SqlResult<()> {
    if columns <= COLUMNS_MAX {
        return Ok(());
    }
    let message = format!("cannot use more than {COLUMNS_MAX} columns in an index");
    Err(SqlError::new(sqlstate::TOO_MANY_COLUMNS, message))
}

fn key_kind(is_primary: bool) -> &'static str {
    if is_primary { "PRIMARY KEY" } else { "UNIQUE" }
}

/// Rejects a unique key that lacks a partition key column, because uniqueness is enforced only within each partition.
fn check_key_covers_partition_key(
    table: &TableInfo,
    by: &Partitioning,
    columns: &[IndexColumn],
    kind: &str,
) -> SqlResult<()> {
    // Strings that the index considers equal must be routed to the same partition.
    let covers = |own: &IndexColumn, key: &IndexColumn| {
        let order = own.ty.collation.order;
        own.column() == key.column() && (order.is_deterministic() || order == key.ty.collation.order)
    };
    let is_in = |key: &&IndexColumn| key.column().is_some() && columns.iter().any(|own| covers(own, key));
    let Some(missing) = by.keys.iter().find(|key| !is_in(key)) else { return Ok(()) };
    let message = "unique constraint on partitioned table must include all partitioning columns";
    Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).detail(format!(
        "{kind} constraint on table \"{}\" lacks column \"{}\" which is part of the partition key.",
        table.name,
        missing.display_text(&table.columns)
    )))
}

impl Ddl<'_> {
    /// Resolves a key specification into an index definition, generating a name if necessary.
    fn new_index(&mut self, table: &TableInfo, key: KeySpec) -> SqlResult<(NewIndex, IndexClauses)> {
        if key.is_temporal {
            check_temporal_key(table, &key)?;
        }
        let plain =
            key.columns.iter().filter(|part| part.expr.is_none()).map(|part| &part.name).chain(&key.include);
        let place = match (key.primary, key.constraint && key.unique) {
            (true, _) => "primary keys",
            (false, true) => "unique constraints",
            (false, false) => "indexes",
        };
        self.refuse_virtual(table, plain.filter_map(|name| table.column_position(name)), place)?;
        let mut keys = Vec::new();
        let mut columns: Vec<IndexColumn> = Vec::with_capacity(key.columns.len());
        for part in &key.columns {
            let (column, clauses) = self.index_column(table, part, (key.method, key.constraint))?;
            if key.unique {
                refuse_other_equality("a unique index", clauses.opclass, column.ty)?;
            }
            keys.push(clauses);
            let twice = |other: &IndexColumn| other.column().is_some() && other.column() == column.column();
            if key.unique && key.constraint && columns.iter().any(twice) {
                let which = if key.primary { "primary key" } else { "unique" };
                let message = format!("column \"{}\" appears twice in {which} constraint", part.name);
                return Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message));
            }
            columns.push(column);
        }
        if key.unique
            && let Some(by) = &table.partitioning
        {
            check_key_covers_partition_key(table, by, &columns, key_kind(key.primary))?;
        }
        let predicate = match &key.predicate {
            Some(expr) => Some(Arc::new(self.binder()?.bind_index_predicate(table, expr)?)),
            None => None,
        };
        let name = match key.name {
            Some(name) => {
                self.is_taken(table.namespace, &name, false)?;
                name
            }
            None if key.primary => self.free_key_name(table, "", "pkey"),
            None => {
                let mut parts: Vec<String> = Vec::new();
                for column in key.columns.iter().map(|column| &column.name).chain(&key.include) {
                    let numbered = (1..).map(|n| format!("{column}{n}"));
                    let mut free = std::iter::once(column.clone()).chain(numbered);
                    parts.extend(free.find(|name| !parts.contains(name)));
                }
                let label = match (key.constraint, key.operators.is_empty() || key.is_temporal) {
                    (_, false) => "excl",
                    (true, true) => "key",
                    (false, true) => "idx",
                };
                match key.constraint {
                    true => self.free_key_name(table, &parts.join("_"), label),
                    false => self.free_name(table.namespace, &table.name, &parts.join("_"), label),
                }
            }
        };
        let include = key.include.iter().map(|name| {
            table.column_position(name).ok_or_else(|| {
                let message = format!("column \"{name}\" does not exist");
                SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
            })
        });
        let include = include.collect::<SqlResult<Vec<usize>>>()?;
        let (mut method, mut exclusion) = (key.method, None);
        if !key.operators.is_empty() {
            if let Some(by) = &table.partitioning {
                if !self.view().follows(sextant_values::PostgresVersion::V17) {
                    let message = "exclusion constraints are not supported on partitioned tables";
                    return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
                }
                // Only rows with equal partition keys are sure to be in one partition.
                let equal = columns.iter().zip(&key.operators).filter(|(_, symbol)| *symbol == "=");
                let equal: Vec<IndexColumn> = equal.map(|(column, _)| column.clone()).collect();
                let kind = if key.is_temporal { key_kind(key.primary) } else { "EXCLUDE" };
                check_key_covers_partition_key(table, by, &equal, kind)?;
            }
            let temporal = key.is_temporal.then_some(if key.primary {
                TemporalKey::Primary
            } else {
                TemporalKey::Unique
            });
            (method, exclusion) =
                self.exclusion((key.method, temporal), &key.operators, (&mut columns, &mut keys))?;
        }
        let index = NewIndex {
            include,
            name,
            method,
            unique: key.unique,
            nulls_equal: key.nulls_equal,
            primary: key.primary && !key.is_temporal,
            constraint: key.constraint,
            exclusion,
            timing: key.timing,
            columns,
            predicate,
        };
        let clauses = IndexClauses { storage_parameters: key.options, key_clauses: keys };
        vectors::check(index.method, &index.columns, &clauses)?;
        Ok((index, clauses))
    }

    /// Returns the access method and definition for an EXCLUDE constraint. Reorders the columns and their clauses so that those compared with `=` come
    /// first.
    fn exclusion(
        &mut self,
        (method, temporal): (AccessMethod, Option<TemporalKey>),
        operators: &[String],
        (columns, clauses): (&mut Vec<IndexColumn>, &mut Vec<KeyClauses>),
    ) -> SqlResult<(AccessMethod, Option<Arc<Exclusion>>)> {
        let mut places: Vec<usize> = (0..columns.len()).collect();
        places.sort_by_key(|n| operators[*n] != "=");
        *columns = places.iter().map(|n| columns[*n].clone()).collect();
        *clauses = places.iter().map(|n| clauses[*n].clone()).collect();
        let operators = places.iter().map(|n| operators[*n].clone()).collect();
        let written =
            (0..columns.len()).filter_map(|n| places.iter().position(|place| *place == n)).collect();
        let exclusion =
            Exclusion::new(method, operators, written, columns, &self.view())?.with_temporal_key(temporal);
        for (symbol, part) in exclusion.operators.iter().zip(columns.iter()) {
            self.binder()?.check_exclusion_operator(symbol, part.ty)?;
        }
        let served = if matches!(method, AccessMethod::Gist | AccessMethod::Spgist) {
            method
        } else {
            AccessMethod::Btree
        };
        Ok((served, Some(Arc::new(exclusion))))
    }

    pub(super) fn index_column(
        &mut self,
        table: &TableInfo,
        part: &KeyColumn,
        (method, constraint): (AccessMethod, bool),
    ) -> SqlResult<(IndexColumn, KeyClauses)> {
        let (source, ty) = match &part.expr {
            Some(expr) => {
                let formula = Arc::new(self.binder()?.bind_index_expression(table, expr)?);
                (KeySource::Expr(formula.clone()), formula.ty())
            }
            None => {
                let column = table.column_position(&part.name).ok_or_else(|| {
                    if constraint {
                        return no_key_column(&part.name);
                    }
                    let message = format!("column \"{}\" does not exist", part.name);
                    SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
                })?;
                (KeySource::Column(column), table.columns[column].ty)
            }
        };
        let clauses =
            class_clauses(&self.view(), self.ctx, method, (part.class.as_ref(), &part.class_options), ty)?;
        let class = inverted_class(method, clauses.opclass, ty);
        self.apply_key_collation(
            IndexColumn { source, ty, order: part.order, class, recollated: false },
            clauses,
            part,
        )
    }

    /// Applies the collation of the COLLATE clause or operator class to an index column.
    fn apply_key_collation(
        &mut self,
        column: IndexColumn,
        mut clauses: KeyClauses,
        part: &KeyColumn,
    ) -> SqlResult<(IndexColumn, KeyClauses)> {
        let of_expression = part.expr.as_ref().and_then(|expr| match &expr.kind {
            ast::ExprKind::Collate { collation, .. } => Some(collation),
            _ => None,
        });
        let given = match part.collation.as_ref().or(of_expression) {
            Some(name) => Some(self.with_collation(column.ty.without_modifier(), Some(name))?.collation),
            None => None,
        };
        let own = column.ty.collation;
        let is_new = |given: &Collation| given.oid != own.oid && !(given.is_default() && own.is_default());
        clauses.collation_oid = given
            .filter(|given| part.collation.is_some() && is_new(given))
            .map(|given| given.oid.max(DEFAULT_COLLATION));
        Ok(match operator_class_collation(part.class.as_ref()).or(given) {
            Some(collation) => (column.with_collation(collation), clauses),
            None => (column, clauses),
        })
    }

    pub(super) async fn create_index(&mut self, create: &ast::CreateIndex) -> SqlResult<()> {
        let table = self.lock(&create.table.name, TableLock::Share).await?;
        if !self.only {
            self.require_create_for_index(&table)?;
            self.lock_with_partitions(table.oid, TableLock::Share).await?;
        }
        let Some(index) = self.index_definition(&table, create)? else { return Ok(()) };
        self.make_index(&table, index).await?;
        Ok(())
    }

    /// Creates the index for `key` and returns the updated table.
    pub(super) async fn add_index(&mut self, table: &TableInfo, key: KeySpec) -> SqlResult<Arc<TableInfo>> {
        if key.is_temporal {
            self.db.catalog.require_later_versions_format("have keys WITHOUT OVERLAPS").await?;
        }
        let index = self.new_index(table, key)?;
        self.make_index(table, index).await
    }

    async fn make_index(
        &mut self,
        table: &TableInfo,
        (mut index, clauses): (NewIndex, IndexClauses),
    ) -> SqlResult<Arc<TableInfo>> {
        self.check_key_functions(&index.columns, index.predicate.as_ref())?;
        // The first index changes `relhasindex`.
        if table.indexes.is_empty() {
            self.db.catalog.wait_for_class_row(self.txn, table.oid).await?;
        }
        for part in &index.columns {
            self.lock_collation(part.ty).await?;
        }
        let (memory, name) = (self.ctx.maintenance_memory(), index.name.clone());
        // While older builds run, a GiST index has no entries. A B-tree still serves the constraint.
        let can_be_btree =
            index.exclusion.is_some() && index.columns.iter().all(|part| part.ty.is_comparable());
        if can_be_btree
            && self.db.catalog.prepare_entry_kind(index.method, &index.columns).await? == IndexEntryKind::None
        {
            index.method = AccessMethod::Btree;
        }
        let table =
            self.db.catalog.create_index_with_clauses(self.txn, table, (index, &clauses), memory).await?;
        self.complete_index(&table, &name, clauses).await?;
        self.index_partitions(table, &name).await
    }

    /// Stores the clauses, such as COLLATE and operator classes, of the new index `name`. If `table` is a
    /// partition, also records that the index is not yet attached to a parent index.
    pub(super) async fn complete_index(
        &mut self,
        table: &TableInfo,
        name: &str,
        clauses: IndexClauses,
    ) -> SqlResult<()> {
        let view = self.view();
        let Some(Relation::Index(index)) = view.find_relation(table.namespace, name) else {
            return Err(SqlError::internal(format!("the new index \"{name}\" is not in the catalog")));
        };
        if table.partition_of.is_some() {
            self.set_parent_index(index, None).await?;
        }
        self.db.catalog.set_index_clauses(self.txn, index, clauses).await
    }

    /// Returns the index definition for CREATE INDEX, or `None` if IF NOT EXISTS applies.
    pub(super) fn index_definition(
        &mut self,
        table: &TableInfo,
        create: &ast::CreateIndex,
    ) -> SqlResult<Option<(NewIndex, IndexClauses)>> {
        self.require_create(table.namespace)?;
        let method =
            create.access_method.as_deref().map_or(Ok(AccessMethod::Btree), AccessMethod::from_name)?;
        if !method.is_available(&self.view()) {
            let message = format!("access method \"{}\" does not exist", method.name());
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
        }
        refuse_for_method(method, create)?;
        refuse_tablespace(create.tablespace.as_ref())?;
        let options = merge_storage_options(Vec::new(), &create.options, ParameterOwner::Index(method))?;
        let included = create.include.iter().map(|column| match &column.value.kind {
            ExprKind::Column(names) if names.len() == 1 => Ok(names[0].clone()),
            _ => Err(SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                "expressions are not supported in included columns",
            )),
        });
        let include = included.collect::<SqlResult<Vec<String>>>()?;
        if let Some(name) = &create.name
            && self.is_taken(table.namespace, name, create.if_not_exists)?
        {
            return Ok(None);
        }
        check_column_count(create.columns.len())?;
        let key = KeySpec {
            name: create.name.clone(),
            columns: create.columns.iter().map(KeyColumn::of).collect::<SqlResult<_>>()?,
            primary: false,
            method,
            unique: create.unique,
            nulls_equal: create.nulls_not_distinct,
            constraint: false,
            operators: Vec::new(),
            is_temporal: false,
            timing: ConstraintTiming::Fixed,
            include,
            predicate: create.filter.clone(),
            options,
            comment: None,
        };
        self.new_index(table, key).map(Some)
    }
}
