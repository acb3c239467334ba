//! The CREATE TABLE statement.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::stored_expr::{Renaming, rename};
use sextant_catalog::{
    ColumnInfo, ConstraintTiming, ExtendedStatistics, NewColumn, NewTable, ObjectAddress, Property,
    SequenceInfo, TableInfo,
};
use sextant_parser::ast;
use sextant_parser::ast::{
    ColumnConstraintKind as Kind, CreateTable, Expr, SequenceOption, TableConstraint, TableConstraintKind,
    TableElement, TypeName,
};
use sextant_query::bind::{ResolvedType, is_system_column};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{PostgresVersion, SqlError, SqlResult, SqlType, TypeCategory, oids, sqlstate};

use super::foreign_key::ForeignKeySpec;
use super::inherited_check::NamedCheck;
use super::options::{ParameterOwner, merge_storage_options};
use crate::ddl::Ddl;
use crate::ddl::index::KeySpec;

/// The maximum number of columns in a table, as in PostgreSQL.
pub(crate) const COLUMNS_MAX: usize = 1600;

/// A column definition, split into the column and its constraints.
pub(crate) struct ColumnSpec<'a> {
    pub(crate) column: NewColumn,
    /// The sequence options, if this is a serial or identity column.
    pub(crate) sequence: Option<&'a [SequenceOption]>,
    pub(crate) keys: Vec<KeySpec>,
    /// The CHECK constraints, each with its optional name.
    pub(crate) checks: Vec<(Option<String>, &'a Expr)>,
    /// The CHECK constraints that are marked NO INHERIT.
    pub(crate) no_inherit_checks: Vec<(Option<String>, &'a Expr)>,
    pub(crate) foreign_keys: Vec<ForeignKeySpec<'a>>,
    /// A default that names a missing relation, which may be the table that is being created.
    late_default: Option<&'a Expr>,
}

/// The columns, constraints and other parts collected for a new table.
#[derive(Default)]
pub(crate) struct NewTableParts<'a> {
    pub(crate) columns: Vec<NewColumn>,
    /// The names of the columns that are inherited and not also defined locally.
    pub(crate) inherited: Vec<String>,
    /// The names of the columns that inherit conflicting defaults and have no local default.
    pub(crate) conflicting_defaults: Vec<String>,
    /// The sequences of serial and identity columns, with 0-based column numbers.
    pub(crate) sequences: Vec<(usize, Arc<SequenceInfo>)>,
    pub(crate) keys: Vec<KeySpec>,
    pub(crate) checks: Vec<(Option<String>, Cow<'a, Expr>)>,
    /// CHECK constraints inherited from a second or later parent that have the same name as an entry of
    /// `checks`.
    pub(crate) repeated_checks: Vec<NamedCheck<'a>>,
    /// The CHECK constraints that are marked NO INHERIT.
    pub(crate) no_inherit_checks: Vec<(Option<String>, Cow<'a, Expr>)>,
    pub(crate) foreign_keys: Vec<ForeignKeySpec<'a>>,
    pub(crate) partition_by: Option<&'a ast::PartitionBy>,
    /// The defaults to bind once the table exists, with 0-based column numbers.
    pub(crate) late_defaults: Vec<(usize, &'a Expr)>,
    /// The column comments, with 0-based column numbers.
    pub(crate) comments: Vec<(usize, Arc<str>)>,
    /// The comments on CHECK constraints, by constraint name.
    pub(crate) check_comments: Vec<(String, Arc<str>)>,
    /// The statistics objects of other tables that LIKE copies.
    pub(crate) statistics: Vec<ExtendedStatistics>,
    /// The 0-based numbers of the columns whose generation expression is written in the statement.
    generated: Vec<usize>,
    /// The names of the columns that are virtual if they are generated.
    virtual_columns: Vec<String>,
}

/// Whether binding a default may have failed only because it refers to the table being created, or to that
/// table's row type.
fn may_name_new_table(error: &SqlError) -> bool {
    matches!(error.sqlstate, sqlstate::UNDEFINED_TABLE | sqlstate::UNDEFINED_OBJECT)
}

/// Fails with 42701 if a table's column would have the name of a system column.
pub(crate) fn refuse_system_column_name(name: &str) -> SqlResult<()> {
    if !is_system_column(name) {
        return Ok(());
    }
    let message = format!("column name \"{name}\" conflicts with a system column name");
    Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message))
}

/// Whether a type is a pseudo-type, such as `record`, or an array of one.
pub(crate) fn is_pseudo_type(ty: SqlType) -> bool {
    ty.oid == oids::UNKNOWN || ty.element().unwrap_or(ty).category() == TypeCategory::Pseudo
}

/// Returns error 42701 for a column that is specified more than once.
pub(crate) fn duplicate_column_error(name: &str) -> SqlError {
    SqlError::new(sqlstate::DUPLICATE_COLUMN, format!("column \"{name}\" specified more than once"))
}

impl Ddl<'_> {
    pub(crate) async fn create_table(&mut self, create: &CreateTable) -> SqlResult<()> {
        self.create_local_or_foreign_table(create, None).await
    }

    pub(in crate::ddl) async fn create_local_or_foreign_table(
        &mut self,
        create: &CreateTable,
        foreign: Option<&sextant_parser::ast::CreateForeignTable>,
    ) -> SqlResult<()> {
        check_storage_clauses(create)?;
        let options = merge_storage_options(Vec::new(), &create.options, ParameterOwner::Table)?;
        let (namespace, name) = self.creation_namespace_for(create.persistence, &create.name).await?;
        if self.is_taken(namespace, &name, create.if_not_exists)? {
            return Ok(());
        }
        self.refuse_type_name(namespace, &name)?;
        let mut pieces =
            NewTableParts { partition_by: create.partition_by.as_ref(), ..NewTableParts::default() };
        let parent = match &create.partition_of {
            Some((parent, bound)) => {
                let parent = self.lock_partitioned(parent, TableLock::AccessExclusive).await?;
                self.add_parent(&parent.0, &name, &mut pieces)?;
                Some((parent, bound))
            }
            None => None,
        };
        let of_type = match &create.of_type {
            Some(ty) => self.add_typed(ty, &mut pieces).await?,
            None => 0,
        };
        let inherits = self.add_parents(&create.inherits, (namespace, &name), &mut pieces).await?;
        let inherited_checks = pieces.checks.len();
        let mut refined: Vec<&str> = Vec::new();
        for element in &create.elements {
            match element {
                TableElement::Column(column) if column.ty.is_none() && (parent.is_some() || of_type != 0) => {
                    if refined.contains(&column.name.as_str()) {
                        return Err(duplicate_column_error(&column.name));
                    }
                    refined.push(&column.name);
                    let of = if parent.is_some() { "partitions" } else { "typed tables" };
                    self.refine_column(column, of, &mut pieces)?;
                }
                TableElement::Column(column) => {
                    self.add_definition(column, (namespace, &name), &mut pieces).await?;
                }
                TableElement::Like(like) => self.add_like(like, (namespace, &name), &mut pieces).await?,
                TableElement::Constraint(constraint) if constraint.as_not_null().is_none() => {
                    add_constraint(constraint, &mut pieces)?;
                }
                TableElement::Constraint(_) | TableElement::NotNull(_) => {}
            }
        }
        pieces.virtual_columns = self.virtual_column_names(create)?;
        let not_nulls = super::not_null::declared_not_nulls(create);
        for column in not_nulls.iter().map(|one| one.column) {
            let own = pieces.columns.iter_mut().find(|own| own.name == column).ok_or_else(|| {
                let message = format!("column \"{column}\" of relation \"{name}\" does not exist");
                SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
            })?;
            own.not_null = true;
        }
        if let Some(column) = pieces.conflicting_defaults.first() {
            let message = format!("column \"{column}\" inherits conflicting default values");
            return Err(SqlError::new("42611", message)
                .hint("To resolve the conflict, specify a default explicitly."));
        }
        let redefined = pieces.take_redefined_checks(inherited_checks);
        let repeated = std::mem::take(&mut pieces.repeated_checks);
        super::inherited_check::merge_enforcement(&mut pieces.checks, &repeated, &redefined)?;
        if let Some(((parent, _), _)) = &parent {
            self.refuse_mixed_persistence(&parent.name, (namespace, parent.namespace), "create")?;
        }
        if pieces.columns.len() > COLUMNS_MAX {
            let message = format!("tables can have at most {COLUMNS_MAX} columns");
            return Err(SqlError::new(sqlstate::TOO_MANY_COLUMNS, message));
        }
        let new = NewTable { namespace, name, columns: Vec::new(), options, materialized: None, of_type };
        let inherited = std::mem::take(&mut pieces.inherited);
        let mut table = self.make_table(new, pieces).await?;
        self.merge_new_checks(&table, &repeated, &redefined)?;
        if let Some(foreign) = foreign {
            table = Box::pin(self.make_foreign(&table, foreign)).await?;
        }
        if !inherits.is_empty() {
            let is_own = |name: &str| !inherited.iter().any(|column| column == name);
            let is_redefined = |name: &str| redefined.iter().any(|(check, _)| check == name);
            table = self.mark_as_local(&table, is_own, is_redefined).await?;
            table = self.set_parents(&table, inherits).await?;
        }
        if let Some(((parent, by), bound)) = parent {
            table = self.make_partition_of((&parent, &by), table, bound).await?;
        }
        self.describe_new_not_nulls(&table, &not_nulls).await?;
        self.init_properties(&table, create).await?;
        self.note_on_commit(table.oid, create.on_commit, create.persistence)
    }

    /// Adds the columns and CHECK constraints of a new partition's parent to `pieces`.
    fn add_parent(
        &mut self,
        parent: &TableInfo,
        name: &str,
        pieces: &mut NewTableParts<'_>,
    ) -> SqlResult<()> {
        let renamed = |text: &str| rename(text, Renaming::Table { from: &parent.name, to: name });
        for (_, column) in parent.live_columns() {
            pieces.columns.push(NewColumn {
                name: column.name.clone(),
                ty: column.ty,
                declared: column.declared.clone(),
                not_null: column.not_null,
                default: match &column.default {
                    Some(text) if column.generated => Some(renamed(text)?),
                    Some(text) if column.identity.is_none() => Some(text.clone()),
                    _ => None,
                },
                generated: column.generated,
                identity: None,
            });
        }
        for check in &parent.checks {
            let condition = self.copied_condition(parent, check, name)?;
            pieces.checks.push((Some(check.name.clone()), Cow::Owned(condition)));
        }
        Ok(())
    }

    /// Applies the column options of a partition or typed table to a column that comes from its parent or type. `of` names the
    /// kind of table in errors.
    fn refine_column<'a>(
        &mut self,
        column: &'a ast::ColumnDefinition,
        of: &str,
        pieces: &mut NewTableParts<'a>,
    ) -> SqlResult<()> {
        let own = pieces.columns.iter().position(|own| own.name == column.name).ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("column \"{}\" does not exist", column.name))
        })?;
        for constraint in &column.constraints {
            match &constraint.kind {
                Kind::NotNull => pieces.columns[own].not_null = true,
                Kind::Null => {}
                Kind::Default(value) => match self.default_expression_text(&pieces.columns[own], value) {
                    Err(error) if may_name_new_table(&error) => pieces.late_defaults.push((own, value)),
                    text => pieces.columns[own].default = Some(text?),
                },
                Kind::Check { condition, no_inherit: true } => {
                    pieces.no_inherit_checks.push((constraint.name.clone(), Cow::Borrowed(condition)));
                }
                Kind::Check { condition, .. } => {
                    pieces.checks.push((constraint.name.clone(), Cow::Borrowed(condition)));
                }
                Kind::PrimaryKey(parameters) | Kind::Unique { parameters, .. } => {
                    let primary = matches!(constraint.kind, Kind::PrimaryKey(_));
                    let nulls = matches!(constraint.kind, Kind::Unique { nulls_not_distinct: true, .. });
                    let (name, timing) = (constraint.name.clone(), timing(constraint.timing));
                    let columns = std::slice::from_ref(&column.name);
                    let key = KeySpec::constraint(name, columns, primary, timing)?;
                    pieces.keys.push(key.with_parameters(parameters)?.with_nulls_equal(nulls));
                }
                Kind::References(references) => {
                    let columns = vec![column.name.clone()];
                    let key = ForeignKeySpec::new(&constraint.name, columns, references, constraint.timing);
                    pieces.foreign_keys.push(key);
                }
                Kind::Generated(value) | Kind::VirtualGenerated(value)
                    if pieces.columns[own].generated && self.view().follows(PostgresVersion::V17) =>
                {
                    pieces.columns[own].default = Some(self.binder()?.stored_expr_text(value)?);
                    pieces.generated.push(own);
                }
                Kind::Identity { .. } | Kind::Generated(_) | Kind::VirtualGenerated(_) => {
                    let what =
                        if let Kind::Identity { .. } = constraint.kind { "identity" } else { "generated" };
                    let message = format!("{what} columns are not supported on {of}");
                    return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
                }
            }
        }
        Ok(())
    }

    async fn add_definition<'a>(
        &mut self,
        column: &'a ast::ColumnDefinition,
        (namespace, table): (u32, &str),
        pieces: &mut NewTableParts<'a>,
    ) -> SqlResult<()> {
        let mut definition = self.column_spec(column, table, true)?;
        self.lock_used_type(definition.column.declared.as_ref()).await?;
        self.lock_collation(definition.column.ty).await?;
        let inherited = self.merge_local_column(&definition.column, pieces)?;
        if inherited.is_none() && pieces.columns.iter().any(|other| other.name == definition.column.name) {
            return Err(duplicate_column_error(&definition.column.name));
        }
        let at = inherited.unwrap_or(pieces.columns.len());
        let is_new_generation =
            definition.column.generated && inherited.is_some_and(|at| !pieces.columns[at].generated);
        if is_new_generation && self.view().follows(PostgresVersion::V17) {
            let message =
                format!("child column \"{}\" specifies generation expression", definition.column.name);
            return Err(SqlError::new(sqlstate::INVALID_COLUMN_DEFINITION, message)
                .hint("A child table column cannot be generated unless its parent column is."));
        }
        if inherited.is_some_and(|at| pieces.columns[at].generated) {
            let name = &definition.column.name;
            let message = match (&definition.column, definition.sequence.is_some()) {
                (own, _) if own.generated && self.view().follows(PostgresVersion::V17) => None,
                (own, _) if own.generated => {
                    Some(format!("child column \"{name}\" specifies generation expression"))
                }
                (own, _) if own.default.is_some() => {
                    Some(format!("column \"{name}\" inherits from generated column but specifies default"))
                }
                (_, true) => {
                    Some(format!("column \"{name}\" inherits from generated column but specifies identity"))
                }
                _ => None,
            };
            if let Some(message) = message {
                return Err(SqlError::new(sqlstate::INVALID_COLUMN_DEFINITION, message));
            }
        }
        if let Some(options) = definition.sequence {
            let (default, sequence) =
                self.column_sequence(namespace, table, &definition.column, options).await?;
            definition.column.default = Some(default);
            pieces.sequences.push((at, sequence));
        }
        pieces.late_defaults.extend(definition.late_default.map(|value| (at, value)));
        pieces.generated.extend(definition.column.generated.then_some(at));
        pieces.keys.append(&mut definition.keys);
        let checks = definition.checks.into_iter();
        pieces.checks.extend(checks.map(|(name, condition)| (name, Cow::Borrowed(condition))));
        let checks = definition.no_inherit_checks.into_iter();
        pieces.no_inherit_checks.extend(checks.map(|(name, condition)| (name, Cow::Borrowed(condition))));
        pieces.foreign_keys.append(&mut definition.foreign_keys);
        match inherited {
            Some(at) => {
                let known = &mut pieces.columns[at];
                definition.column.not_null |= known.not_null;
                if definition.column.default.is_none() {
                    definition.column.default = known.default.take();
                    definition.column.generated = known.generated;
                } else {
                    pieces.conflicting_defaults.retain(|name| *name != known.name);
                }
                *known = definition.column;
            }
            None => pieces.columns.push(definition.column),
        }
        Ok(())
    }

    /// Creates a table with the collected columns, indexes and constraints.
    async fn make_table(
        &mut self,
        new: NewTable,
        mut pieces: NewTableParts<'_>,
    ) -> SqlResult<Arc<TableInfo>> {
        if pieces.keys.iter().filter(|k| k.primary).count() > 1 {
            return Err(several_primary_keys(&new.name));
        }
        for key in pieces.keys.iter().filter(|k| k.primary) {
            for column in &key.columns {
                let own = pieces.columns.iter_mut().find(|own| own.name == column.name);
                own.ok_or_else(|| no_key_column(&column.name))?.not_null = true;
            }
        }
        let late: Vec<_> =
            pieces.late_defaults.iter().map(|(n, value)| (*n, pieces.columns[*n].clone(), *value)).collect();
        pieces.columns.iter().try_for_each(|column| self.check_type_usage(column.declared.as_ref()))?;
        let new = NewTable { columns: pieces.columns, ..new };
        let mut table = self.db.catalog.create_table(self.txn, new).await?;
        for (n, column, value) in late {
            let text = self.default_expression_text(&column, value)?;
            table = self.db.catalog.set_default(self.txn, &table, n, Some(text)).await?;
        }
        if let Some(by) = pieces.partition_by {
            let (partitioning, clauses) = self.partitioning(&table, by)?;
            let changed = TableInfo { partitioning: Some(Arc::new(partitioning)), ..(*table).clone() };
            table = self.db.catalog.alter_table(self.txn, &table, changed).await?;
            self.db.catalog.record_placement(self.txn, &table).await?;
            let stored = clauses.to_stored().join(",");
            self.db
                .catalog
                .set_property(self.txn, (table.oid, 0), Property::PartitionKeyClauses, &stored)
                .await?;
        }
        table = self.store_generation_expressions(table, &pieces.generated).await?;
        for (n, column) in table.live_columns() {
            if column.generated && pieces.virtual_columns.contains(&column.name) {
                self.make_virtual(&table, n).await?;
            }
        }
        pieces.keys.sort_by_key(|k| !k.primary);
        for key in KeySpec::distinct(pieces.keys) {
            let comment = key.comment.clone();
            table = self.add_index(&table, key).await?;
            if let Some((text, index)) = comment.zip(table.indexes.iter().map(|index| index.oid).max()) {
                self.db.catalog.set_comment(self.txn, ObjectAddress::Relation(index, 0), Some(&text)).await?;
            }
        }
        // Add named constraints first, so that a generated name cannot collide with a later explicit one.
        pieces.checks.sort_by_key(|(name, _)| name.is_none());
        for (name, condition) in pieces.checks {
            table = self.add_check(table, name, &condition, (true, false)).await?;
        }
        for (name, condition) in pieces.no_inherit_checks {
            table = self.add_check(table, name, &condition, (true, true)).await?;
        }
        for key in pieces.foreign_keys {
            table = self.add_foreign_key(table, key, true).await?;
        }
        for (n, sequence) in pieces.sequences {
            self.db.catalog.set_sequence_owned_by(self.txn, &sequence, table.oid, n).await?;
        }
        for (name, text) in pieces.check_comments {
            if let Some(check) = table.checks.iter().find(|check| check.name == name) {
                self.db
                    .catalog
                    .set_comment(self.txn, ObjectAddress::Constraint(check.oid), Some(&text))
                    .await?;
            }
        }
        for original in pieces.statistics {
            self.copy_statistics(original, &table).await?;
        }
        for (n, text) in pieces.comments {
            let on = ObjectAddress::Relation(table.oid, n as i32 + 1);
            self.db.catalog.set_comment(self.txn, on, Some(&text)).await?;
        }
        Ok(table)
    }

    pub(crate) fn definition<'a>(
        &mut self,
        column: &'a ast::ColumnDefinition,
        table: &str,
    ) -> SqlResult<ColumnSpec<'a>> {
        self.column_spec(column, table, false)
    }

    fn column_spec<'a>(
        &mut self,
        column: &'a ast::ColumnDefinition,
        table: &str,
        is_new_table: bool,
    ) -> SqlResult<ColumnSpec<'a>> {
        let name = &column.name;
        refuse_system_column_name(name)?;
        let ty = column.ty.as_ref().ok_or_else(|| SqlError::unsupported("a column without a type"))?;

        if !column.foreign_options.is_empty() {
            return Err(SqlError::unsupported("an OPTIONS clause on a column"));
        }
        let serial = serial(ty);
        let declared = match serial {
            Some(ty) => ResolvedType { ty, user_type: None },
            None => self.resolve_column_type(name, ty)?,
        };
        let ty = self.with_collation(declared.ty, column.collation.as_ref())?;
        let declared = ResolvedType { ty, ..declared };
        let mut definition = ColumnSpec {
            column: NewColumn {
                name: name.clone(),
                ty: declared.ty,
                declared: declared.user_type,
                not_null: serial.is_some(),
                default: None,
                generated: false,
                identity: None,
            },
            sequence: serial.map(|_| &[][..]),
            keys: Vec::new(),
            checks: Vec::new(),
            no_inherit_checks: Vec::new(),
            foreign_keys: Vec::new(),
            late_default: None,
        };
        let (mut generation, mut nullable) = (None, None);
        for constraint in &column.constraints {
            let given = &constraint.name;
            let key = |primary| {
                let timing = timing(constraint.timing);
                KeySpec::constraint(given.clone(), std::slice::from_ref(name), primary, timing)
            };
            match &constraint.kind {
                Kind::Null | Kind::NotNull => {
                    let null = constraint.kind == Kind::Null;
                    if nullable.replace(null).is_some_and(|before| before != null) {
                        let message = format!("conflicting NULL/NOT NULL declarations for column \"{name}\"");
                        return Err(SqlError::syntax(message));
                    }
                    definition.column.not_null |= !null;
                }
                Kind::Default(_) if definition.column.default.is_some() => {
                    let message = format!("multiple default values specified for column \"{name}\"");
                    return Err(SqlError::syntax(message));
                }
                Kind::Default(value) => {
                    definition.column.default =
                        Some(match self.default_expression_text(&definition.column, value) {
                            Err(error) if is_new_table && may_name_new_table(&error) => {
                                definition.late_default = Some(value);
                                "NULL".to_owned()
                            }
                            text => text?,
                        });
                }
                Kind::Identity { .. } if definition.column.identity.is_some() => {
                    let message = format!(
                        "multiple identity specifications for column \"{name}\" of table \"{table}\""
                    );
                    return Err(SqlError::syntax(message));
                }
                Kind::PrimaryKey(parameters) => {
                    definition.keys.push(key(true)?.with_parameters(parameters)?);
                }
                Kind::Unique { nulls_not_distinct, parameters } => {
                    let key = key(false)?.with_parameters(parameters)?;
                    definition.keys.push(key.with_nulls_equal(*nulls_not_distinct));
                }
                Kind::Identity { always, options } => {
                    definition.column.identity = Some(if *always { 'a' } else { 'd' });
                    definition.column.not_null = true;
                    definition.sequence = Some(options);
                }
                Kind::Generated(_) | Kind::VirtualGenerated(_) if generation.is_some() => {
                    let message = format!(
                        "multiple generation clauses specified for column \"{name}\" of table \"{table}\""
                    );
                    return Err(SqlError::syntax(message));
                }
                Kind::Generated(value) | Kind::VirtualGenerated(value) => {
                    if matches!(constraint.kind, Kind::VirtualGenerated(_)) && !self.defines_virtual(column) {
                        let message = format!(
                            "virtual generated column \"{name}\" is computed when a row is written, like a stored one"
                        );
                        self.notices.push(Notice::new(message));
                    }
                    definition.column.generated = true;
                    generation = Some(value);
                }
                Kind::Check { condition, no_inherit } => {
                    let list =
                        if *no_inherit { &mut definition.no_inherit_checks } else { &mut definition.checks };
                    list.push((given.clone(), condition));
                }
                Kind::References(references) => {
                    let columns = vec![name.clone()];
                    let key = ForeignKeySpec::new(given, columns, references, constraint.timing);
                    definition.foreign_keys.push(key);
                }
            }
        }
        let is_drawn = definition.column.default.is_some() || serial.is_some();
        if definition.column.identity.is_some() && is_drawn {
            let message =
                format!("both default and identity specified for column \"{name}\" of table \"{table}\"");
            return Err(SqlError::syntax(message));
        }
        if nullable == Some(true) && definition.column.identity.is_some() {
            let message =
                format!("conflicting NULL/NOT NULL declarations for column \"{name}\" of table \"{table}\"");
            return Err(SqlError::syntax(message));
        }
        if let Some(value) = generation {
            let column = &mut definition.column;
            let other = match (&column.default, definition.sequence) {
                (Some(_), _) => "default",
                (None, Some(_)) => "identity",
                (None, None) => {
                    column.default = Some(self.binder()?.stored_expr_text(value)?);
                    return Ok(definition);
                }
            };
            let message = format!(
                "both {other} and generation expression specified for column \"{}\" of table \"{table}\"",
                column.name
            );
            return Err(SqlError::syntax(message));
        }
        Ok(definition)
    }

    /// Resolves the type of a table's column or a composite type's attribute, and rejects types whose values cannot be stored.
    pub(crate) fn resolve_column_type(&mut self, column: &str, name: &TypeName) -> SqlResult<ResolvedType> {
        let declared = self.binder()?.resolve_type_name(name)?;
        self.view().refuse_storing_builtin_rows(declared.ty)?;
        if is_pseudo_type(declared.ty) {
            let message = format!("column \"{column}\" has pseudo-type {}", declared.ty.name());
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        // For a domain from an earlier release, `d[]` resolves to `d` itself.
        let element = declared.user_type.as_ref().filter(|_| !name.array_bounds.is_empty());
        if element.is_some_and(|user| user.value_type().oid == declared.ty.oid) {
            return Err(SqlError::unsupported("storing an array of this domain over an array").hint(
                "The domain is from an earlier release. Create it again, or use a multidimensional array.",
            ));
        }
        Ok(declared)
    }

    /// Validates a DEFAULT expression and returns the text to store in the catalog.
    pub(crate) fn default_expression_text(&mut self, column: &NewColumn, value: &Expr) -> SqlResult<String> {
        let info =
            ColumnInfo { declared: column.declared.clone(), ..ColumnInfo::new(&column.name, column.ty) };
        self.binder()?.bind_new_default(&info, value).map_err(|e| match e.sqlstate {
            sqlstate::UNDEFINED_COLUMN => {
                let error = SqlError::new(
                    sqlstate::FEATURE_NOT_SUPPORTED,
                    "cannot use column reference in DEFAULT expression",
                );
                e.position.map_or(error.clone(), |at| error.position(at))
            }
            _ => e,
        })?;
        self.binder()?.stored_expr_text(value)
    }
}

/// Returns the integer type for `smallserial`, `serial` or `bigserial`, and `None` for other types.
pub(crate) fn serial(ty: &TypeName) -> Option<SqlType> {
    if !ty.modifiers.is_empty() || !ty.array_bounds.is_empty() {
        return None;
    }
    match &ty.name.parts[..] {
        [name] => match name.as_str() {
            "serial" | "serial4" => Some(SqlType::INT4),
            "bigserial" | "serial8" => Some(SqlType::INT8),
            "smallserial" | "serial2" => Some(SqlType::INT2),
            _ => None,
        },
        _ => None,
    }
}

/// Converts an index-backed table constraint to a key specification. Fails for other constraints.
pub(crate) fn table_key(constraint: &TableConstraint) -> SqlResult<KeySpec> {
    match &constraint.kind {
        TableConstraintKind::Key { primary, nulls_not_distinct, columns, parameters } => {
            let timing = timing(constraint.timing);
            let key = KeySpec::constraint(constraint.name.clone(), columns, *primary, timing)?;
            let key = if parameters.is_without_overlaps() { key.without_overlaps()? } else { key };
            Ok(key.with_parameters(parameters)?.with_nulls_equal(*nulls_not_distinct))
        }
        TableConstraintKind::KeyUsingIndex { .. } => Err(SqlError::unsupported("a constraint USING INDEX")),
        TableConstraintKind::Exclude { access_method, elements, parameters, filter } => {
            let (name, timing) = (constraint.name.clone(), timing(constraint.timing));
            let key = KeySpec::excluding(name, access_method.as_deref(), elements, filter.as_ref(), timing)?;
            key.with_parameters(parameters)
        }
        _ => Err(SqlError::internal("expected a constraint that is backed by an index")),
    }
}

pub(crate) fn refuse_tablespace(name: Option<&String>) -> SqlResult<()> {
    match name.filter(|name| *name != "pg_default") {
        None => Ok(()),
        Some(name) => {
            Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("tablespace \"{name}\" does not exist")))
        }
    }
}

/// Converts the DEFERRABLE and INITIALLY clauses to their catalog form.
pub(crate) fn timing(given: ast::ConstraintTiming) -> ConstraintTiming {
    ConstraintTiming::from_flags(given.deferrable, given.initially_deferred)
}

pub(crate) fn several_primary_keys(table: &str) -> SqlError {
    SqlError::new(
        sqlstate::INVALID_TABLE_DEFINITION,
        format!("multiple primary keys for table \"{table}\" are not allowed"),
    )
}

pub(crate) fn no_key_column(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("column \"{name}\" named in key does not exist"))
}

/// Adds a table constraint to `pieces`.
fn add_constraint<'a>(constraint: &'a TableConstraint, pieces: &mut NewTableParts<'a>) -> SqlResult<()> {
    let name = &constraint.name;
    match &constraint.kind {
        TableConstraintKind::Check { condition, no_inherit: true } => {
            pieces.no_inherit_checks.push((name.clone(), Cow::Borrowed(condition)));
        }
        TableConstraintKind::Check { condition, .. } => {
            pieces.checks.push((name.clone(), Cow::Borrowed(condition)));
        }
        TableConstraintKind::ForeignKey { columns, references } => {
            let key = ForeignKeySpec::new(name, columns.clone(), references, constraint.timing);
            pieces.foreign_keys.push(key);
        }
        _ => pieces.keys.push(table_key(constraint)?),
    }
    Ok(())
}

/// Rejects a non-default table access method or tablespace.
pub(crate) fn refuse_storage(access_method: Option<&str>, tablespace: Option<&String>) -> SqlResult<()> {
    if access_method.is_some_and(|method| method != "heap") {
        return Err(SqlError::unsupported("a table access method"));
    }
    refuse_tablespace(tablespace)
}

fn check_storage_clauses(create: &CreateTable) -> SqlResult<()> {
    refuse_storage(create.access_method.as_deref(), create.tablespace.as_ref())
}
