//! CREATE and ALTER DOMAIN. A new constraint is validated against the existing values in every table that uses the domain.

use std::sync::Arc;

use sextant_catalog::{
    ColumnInfo, DomainCheck, DomainInfo, TableInfo, TypeInfo, TypeKind, identifiers, stored, stored_expr,
};
use sextant_expr::Expr;
use sextant_parser::ast::{
    AlterDomain, ColumnConstraintKind as Kind, CreateDomain, DomainChange, Expr as Tree, ObjectName,
    TableConstraintKind,
};
use sextant_tables::table::{RowBatch, TableScan};
use sextant_tables::txn::TableLock;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use crate::ddl::table::create::is_pseudo_type;
use crate::ddl::{Ddl, no_such_type};
use crate::routines::plain_cx;

impl Ddl<'_> {
    pub(crate) async fn create_domain(&mut self, create: &CreateDomain) -> SqlResult<()> {
        let (namespace, name) = self.object_namespace(&create.name).await?;
        self.refuse_type_name(namespace, &name)?;
        let base = self.binder()?.resolve_type_name(&create.ty)?;
        if is_pseudo_type(base.ty) {
            let message = format!("\"{}\" is not a valid base type for a domain", base.ty.name());
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        }
        self.view().refuse_storing_builtin_rows(base.ty)?;
        if base.ty.is_nested_array() {
            return Err(SqlError::unsupported("a domain over an array of a domain over an array")
                .hint("Use a multidimensional array."));
        }
        self.lock_used_type(base.user_type.as_ref()).await?;
        let ty = self.with_collation(base.ty, create.collation.as_ref())?;
        self.lock_collation(ty).await?;
        // The catalog loads domains before tables, so a domain cannot be based on a table's row type.
        let row = ty.element().unwrap_or(ty).oid.checked_sub(ROW_TYPE_OID_OFFSET);
        if row.is_some_and(|relation| self.view().relation(relation).is_some()) {
            return Err(SqlError::unsupported("a domain over the row type of a table"));
        }
        let mut domain = DomainInfo {
            base: ty,
            below: base.user_type,
            not_null: false,
            default: None,
            checks: Vec::new(),
        };
        let mut nullable = None;
        let inherited = domain
            .below
            .as_ref()
            .filter(|below| !below.is_element_of(ty))
            .and_then(|below| below.domain()?.default.clone());
        let mut checks: Vec<(Option<String>, &Tree)> = Vec::new();
        for constraint in &create.constraints {
            match &constraint.kind {
                Kind::Null | Kind::NotNull => {
                    let null = constraint.kind == Kind::Null;
                    if nullable.replace(null).is_some_and(|before| before != null) {
                        return Err(SqlError::syntax("conflicting NULL/NOT NULL constraints"));
                    }
                }
                Kind::Default(_) if domain.default.is_some() => {
                    return Err(SqlError::syntax("multiple default expressions"));
                }
                Kind::Default(value) => {
                    domain.default = Some(self.domain_default(&name, &domain, value)?);
                }
                Kind::Check { condition, .. } => checks.push((constraint.name.clone(), condition)),
                other => return Err(not_of_domains(other)),
            }
        }
        domain.not_null = nullable == Some(false);
        domain.default = domain.default.or(inherited);
        // Add named constraints first, so that a generated name cannot collide with a later explicit one.
        checks.sort_by_key(|(name, _)| name.is_none());
        for (given, condition) in checks {
            let check = self.new_check(&name, &domain, given, condition, true)?;
            domain = domain.with_checks(domain.checks.iter().cloned().chain([check]).collect());
        }
        self.db.catalog.create_domain(self.txn, (namespace, name.clone()), domain).await?;
        let not_null = create.constraints.iter().find(|constraint| constraint.kind == Kind::NotNull);
        match (
            not_null.and_then(|own| own.name.as_deref()),
            self.view().find_type(namespace, &name).map(|info| info.oid),
        ) {
            (Some(given), Some(oid)) if self.view().follows(sextant_values::PostgresVersion::V17) => {
                self.db.catalog.name_domain_not_null(self.txn, oid, Some(given)).await
            }
            _ => Ok(()),
        }
    }

    /// Whether `name` is that of a domain's NOT NULL constraint.
    fn is_domain_not_null(&mut self, info: &TypeInfo, name: &str) -> bool {
        let view = self.view();
        view.domain_not_null(info).is_some_and(|own| own.name == name)
            && (view.follows(sextant_values::PostgresVersion::V17) || view.has_not_null_record(info.oid, 0))
    }

    fn domain_default(&mut self, name: &str, domain: &DomainInfo, value: &Tree) -> SqlResult<String> {
        self.binder()?.check_domain_default(name, domain, value)?;
        self.binder()?.stored_expr_text(value)
    }

    fn new_check(
        &mut self,
        name: &str,
        domain: &DomainInfo,
        given: Option<String>,
        condition: &Tree,
        valid: bool,
    ) -> SqlResult<DomainCheck> {
        self.binder()?.bind_domain_check(domain.base, condition)?;
        let taken = |one: &str| domain.checks.iter().any(|check| check.name == one);
        let name = match given {
            Some(given) if taken(&given) => {
                let message = format!("constraint \"{given}\" for domain \"{name}\" already exists");
                return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
            }
            Some(given) => given,
            None => identifiers::default_name_candidates(name, "", "check")
                .find(|one| !taken(one))
                .unwrap_or_default(),
        };
        let condition = self.binder()?.stored_expr_text(condition)?;
        Ok(DomainCheck { oid: self.db.catalog.allocate_type_member_oid(), name, condition, valid })
    }

    async fn lock_domain(
        &mut self,
        name: &ObjectName,
        mode: TableLock,
    ) -> SqlResult<(Arc<TypeInfo>, DomainInfo)> {
        let info = self.lock_own_type(name, mode).await?;
        let info = info.ok_or_else(|| no_such_type(name))?;
        let Some(domain) = info.domain() else {
            let message = format!("{} is not a domain", info.name);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        };
        let domain = DomainInfo::clone(domain);
        Ok((info, domain))
    }

    async fn change_domain(&mut self, info: &Arc<TypeInfo>, changed: DomainInfo) -> SqlResult<()> {
        let kind = TypeKind::Domain(Arc::new(changed));
        let changed = TypeInfo { kind, ..TypeInfo::clone(info) };
        self.db.catalog.alter_type(self.txn, info, changed).await
    }

    pub(crate) async fn rename_domain_constraint(
        &mut self,
        name: &ObjectName,
        from: &str,
        to: &str,
    ) -> SqlResult<()> {
        let (info, mut changed) = self.lock_domain(name, TableLock::ShareUpdateExclusive).await?;
        if self.is_domain_not_null(&info, from) && changed.checks.iter().all(|check| check.name != to) {
            return self.db.catalog.name_domain_not_null(self.txn, info.oid, Some(to)).await;
        }
        rename_check(&info, &mut changed, from, to)?;
        self.change_domain(&info, changed).await
    }

    pub(crate) async fn alter_domain(&mut self, alter: &AlterDomain) -> SqlResult<()> {
        let mode = match &alter.change {
            // These wait for transactions that are creating tables with the domain, whose values must be validated too.
            DomainChange::SetNotNull | DomainChange::ValidateConstraint(_) => TableLock::ShareRowExclusive,
            DomainChange::AddConstraint(constraint) if !constraint.timing.not_valid => {
                TableLock::ShareRowExclusive
            }
            _ => TableLock::ShareUpdateExclusive,
        };
        let (info, mut changed) = self.lock_domain(&alter.name, mode).await?;
        match &alter.change {
            DomainChange::SetDefault(value) => {
                changed.default = Some(self.domain_default(&info.name, &changed, value)?);
            }
            DomainChange::DropDefault => changed.default = None,
            DomainChange::SetNotNull if changed.not_null => {}
            DomainChange::SetNotNull => {
                changed.not_null = true;
                self.validate_domain_values(&info, None).await?;
            }
            DomainChange::AddConstraint(constraint) if let Some(own) = constraint.as_not_null() => {
                if !std::mem::replace(&mut changed.not_null, true) {
                    self.validate_domain_values(&info, None).await?;
                    self.db.catalog.name_domain_not_null(self.txn, info.oid, own.name).await?;
                }
            }
            DomainChange::DropNotNull => {
                changed.not_null = false;
                self.db.catalog.name_domain_not_null(self.txn, info.oid, None).await?;
            }
            DomainChange::DropConstraint { name, .. } if self.is_domain_not_null(&info, name) => {
                changed.not_null = false;
                self.db.catalog.name_domain_not_null(self.txn, info.oid, None).await?;
            }
            DomainChange::AddConstraint(constraint) => {
                let TableConstraintKind::Check { condition, .. } = &constraint.kind else {
                    return Err(SqlError::syntax("only CHECK constraints are possible for domains"));
                };
                let (given, valid) = (constraint.name.clone(), !constraint.timing.not_valid);
                let check = self.new_check(&info.name, &changed, given, condition, valid)?;
                if valid {
                    self.validate_domain_values(&info, Some(&check.condition)).await?;
                }
                changed = changed.with_checks(changed.checks.iter().cloned().chain([check]).collect());
            }
            DomainChange::DropConstraint { name, if_exists, cascade: _ } => {
                let before = changed.checks.len();
                changed.checks.retain(|check| check.name != *name);
                if changed.checks.len() == before {
                    return self.skip_or_fail(no_constraint(&info, name), *if_exists);
                }
            }
            DomainChange::ValidateConstraint(name) => {
                let check = changed.checks.iter_mut().find(|check| check.name == *name);
                let check = check.ok_or_else(|| no_constraint(&info, name))?;
                if !std::mem::replace(&mut check.valid, true) {
                    let condition = check.condition.clone();
                    self.validate_domain_values(&info, Some(&condition)).await?;
                }
            }
        }
        self.change_domain(&info, changed).await
    }

    /// Validates the stored values of a domain and of the domains based on it. Fails with 23514 if a value violates `condition`,
    /// or with 23502 for a NULL if there is no condition. Blocks writes to the affected tables until the transaction ends.
    async fn validate_domain_values(&mut self, info: &TypeInfo, condition: Option<&str>) -> SqlResult<()> {
        let condition = match condition {
            Some(text) => {
                let parsed = stored_expr::parse_stored_expression(text)?;
                Some(self.binder()?.bind_domain_check(info.value_type(), &parsed)?)
            }
            None => None,
        };
        let is_of = |column: &ColumnInfo| {
            !column.dropped
                && column.declared.as_ref().is_some_and(|declared| declared.is_or_has_base_type(info.oid))
        };
        let storing = self.view().tables_storing_type(info.oid);
        let tables: Vec<u32> =
            storing.iter().filter(|table| table.columns.iter().any(is_of)).map(|table| table.oid).collect();
        for oid in tables {
            self.lock_oid(oid, TableLock::Share).await?;
            // Look the table up again now that the lock is held.
            let Some(table) = self.view().table(oid).cloned() else { continue };
            let columns: Vec<usize> = table
                .columns
                .iter()
                .enumerate()
                .filter(|(_, column)| is_of(column))
                .map(|(n, _)| n)
                .collect();
            // Array elements are not validated, so reject arrays of the domain.
            let is_array = |n: &&usize| {
                let column = &table.columns[**n];
                column.declared.as_ref().is_some_and(|declared| declared.is_element_of(column.ty))
            };
            if let Some(n) = columns.iter().find(is_array) {
                let (of, column) = (&table.name, &table.columns[*n].name);
                let message =
                    format!("cannot alter type \"{}\" because column \"{of}.{column}\" uses it", info.name);
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
            self.validate_domain_columns(&table, &columns, condition.as_ref()).await?;
        }
        Ok(())
    }

    async fn validate_domain_columns(
        &mut self,
        table: &TableInfo,
        columns: &[usize],
        condition: Option<&Expr>,
    ) -> SqlResult<()> {
        self.refuse_others_temporary(table)?;
        let snapshot = self.txn.unbounded_snapshot();
        let mut scan = TableScan::new(snapshot.clone());
        let mut batch = RowBatch::new();
        while scan.next_batch(&table.store, &mut batch).await? {
            for (id, bytes) in batch.iter() {
                let wanted = |n| condition.is_some() && columns.contains(&n);
                let row = stored::decode(table, id, bytes, wanted).await?;
                let mut cx = plain_cx(self.db, self.ctx, self.txn, &snapshot);
                for n in columns {
                    let broken = match condition {
                        Some(condition) => {
                            let value = std::slice::from_ref(&row[*n]);
                            matches!(cx.value(condition, value).await?, Datum::Bool(false))
                        }
                        None => row[*n].is_null(),
                    };
                    if broken {
                        return Err(broken_value(table, *n, condition.is_some()));
                    }
                }
            }
        }
        Ok(())
    }
}

fn broken_value(table: &TableInfo, n: usize, by_check: bool) -> SqlError {
    let (code, what) = match by_check {
        true => (sqlstate::CHECK_VIOLATION, "values that violate the new constraint"),
        false => (sqlstate::NOT_NULL_VIOLATION, "null values"),
    };
    let column = &table.columns[n].name;
    SqlError::new(code, format!("column \"{column}\" of table \"{}\" contains {what}", table.name))
        .schema(table.schema.clone())
        .table(table.name.clone())
        .column(column.clone())
}

fn no_constraint(info: &TypeInfo, name: &str) -> SqlError {
    let message = format!("constraint \"{name}\" of domain \"{}\" does not exist", info.name);
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

fn rename_check(info: &TypeInfo, domain: &mut DomainInfo, from: &str, to: &str) -> SqlResult<()> {
    let shown = TypeInfo::format_name(&info.schema, &info.name);
    if !domain.checks.iter().any(|check| check.name == from) {
        let message = format!("constraint \"{from}\" for domain {shown} does not exist");
        return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
    }
    if domain.checks.iter().any(|check| check.name == to) {
        let message = format!("constraint \"{to}\" for domain {shown} already exists");
        return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
    }
    let mut checks = domain.checks.clone();
    checks.iter_mut().filter(|check| check.name == from).for_each(|check| to.clone_into(&mut check.name));
    *domain = domain.with_checks(checks);
    Ok(())
}

fn not_of_domains(kind: &Kind) -> SqlError {
    let what = match kind {
        Kind::PrimaryKey(_) => "primary key",
        Kind::Unique { .. } => "unique",
        Kind::References(_) => "foreign key",
        _ => return SqlError::syntax("specifying GENERATED not supported for domains"),
    };
    SqlError::syntax(format!("{what} constraints not possible for domains"))
}
