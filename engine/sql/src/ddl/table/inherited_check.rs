//! Merging a table's own CHECK constraint with an inherited one of the same name. Both must have the same condition, because only
//! one of them is kept.

use std::borrow::Cow;

use sextant_catalog::stored_expr::{Renaming, parse_stored_expression, rename};
use sextant_catalog::{CheckInfo, TableInfo};
use sextant_parser::ast;
use sextant_session::Notice;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::create::NewTableParts;
use crate::ddl::Ddl;

/// The name and condition of a CHECK constraint that is not stored yet.
pub(super) type NamedCheck<'a> = (String, Cow<'a, ast::Expr>);

impl<'a> NewTableParts<'a> {
    /// Removes and returns the table's own CHECK constraints that have the name of an inherited one. The first `inherited`
    /// constraints are the inherited ones.
    pub(super) fn take_redefined_checks(&mut self, inherited: usize) -> Vec<NamedCheck<'a>> {
        let mut redefined = Vec::new();
        for (name, condition) in self.checks.split_off(inherited) {
            let is_inherited = self.checks[..inherited].iter().any(|(known, _)| *known == name);
            match name {
                Some(name) if is_inherited => redefined.push((name, condition)),
                name => self.checks.push((name, condition)),
            }
        }
        redefined
    }
}

impl Ddl<'_> {
    /// Checks that a table that is about to become a partition or child table has all CHECK constraints that
    /// it would inherit from `parent`.
    pub(super) fn require_parent_checks(&mut self, parent: &TableInfo, table: &TableInfo) -> SqlResult<()> {
        let mismatch = |message: String| Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        for check in parent.checks.iter().filter(|check| !check.alone) {
            let (name, child) = (&check.name, &table.name);
            let Some(own) = table.checks.iter().find(|own| own.name == *name) else {
                return mismatch(format!("child table is missing constraint \"{name}\""));
            };
            let condition = rename(&check.condition, Renaming::Table { from: &parent.name, to: child })?;
            let inherited =
                self.binder()?.bind_stored_check(table, &CheckInfo { condition, ..check.clone() })?;
            if inherited != self.binder()?.bind_stored_check(table, own)? {
                return mismatch(format!(
                    "child table \"{child}\" has different definition for check constraint \"{name}\""
                ));
            }
            refuse_weaker(own, check.valid, &format!("child table \"{child}\""))?;
        }
        Ok(())
    }

    /// Merges a duplicate definition of a CHECK constraint into the table's constraint `own`. `valid` is
    /// false if the duplicate is NOT VALID.
    pub(super) fn merge_inherited_check(
        &mut self,
        table: &TableInfo,
        own: &CheckInfo,
        condition: &ast::Expr,
        valid: bool,
    ) -> SqlResult<()> {
        if !self.has_condition(table, own, condition)? {
            let message =
                format!("constraint \"{}\" for relation \"{}\" already exists", own.name, table.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        refuse_weaker(own, valid, &format!("relation \"{}\"", table.name))?;
        self.notices
            .push(Notice::new(format!("merging constraint \"{}\" with inherited definition", own.name)));
        Ok(())
    }

    /// Checks that a new table's CHECK constraints with the same name have the same condition. `repeated`
    /// holds the duplicates from additional parents, and `redefined` those from the CREATE TABLE statement
    /// itself.
    pub(super) fn merge_new_checks(
        &mut self,
        table: &TableInfo,
        repeated: &[NamedCheck<'_>],
        redefined: &[NamedCheck<'_>],
    ) -> SqlResult<()> {
        let stored = |name: &str| table.checks.iter().find(|check| check.name == name);
        for (own, condition) in
            repeated.iter().filter_map(|(name, condition)| Some((stored(name)?, condition)))
        {
            if !self.has_condition(table, own, condition)? {
                let message = format!(
                    "check constraint name \"{}\" appears multiple times but with different expressions",
                    own.name
                );
                return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
            }
        }
        for (own, condition) in
            redefined.iter().filter_map(|(name, condition)| Some((stored(name)?, condition)))
        {
            self.merge_inherited_check(table, own, condition, true)?;
        }
        Ok(())
    }

    /// Whether `condition` means the same as the condition of the table's constraint `own`.
    fn has_condition(
        &mut self,
        table: &TableInfo,
        own: &CheckInfo,
        condition: &ast::Expr,
    ) -> SqlResult<bool> {
        let new = self.binder()?.bind_check_condition(table, condition)?;
        Ok(new == self.binder()?.bind_stored_check(table, own)?)
    }
}

/// Rejects merging `own` with an inherited constraint if `own` is NO INHERIT, or is NOT VALID while the
/// inherited one is `valid`. `table` names the table in the error.
fn refuse_weaker(own: &CheckInfo, valid: bool, table: &str) -> SqlResult<()> {
    let kind = match () {
        () if own.alone => "non-inherited",
        () if valid && !own.valid => "NOT VALID",
        () => return Ok(()),
    };
    let message = format!("constraint \"{}\" conflicts with {kind} constraint on {table}", own.name);
    Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message))
}

/// Returns the condition of a CHECK constraint of `table` for the new table `to`, which inherits or copies it.
pub(super) fn copied_condition(table: &TableInfo, check: &CheckInfo, to: &str) -> SqlResult<ast::Expr> {
    let from = table.name.as_str();
    let text = rename(&check.condition, Renaming::Table { from, to })?;
    if from != to
        && table.column_position(from).is_none()
        && text != rename(&check.condition, Renaming::TableAndRow { from, to })?
    {
        let name = &check.name;
        return Err(SqlError::new(
            sqlstate::FEATURE_NOT_SUPPORTED,
            "cannot convert whole-row table reference",
        )
        .detail(format!("Constraint \"{name}\" contains a whole-row reference to table \"{from}\".")));
    }
    parse_stored_expression(&text)
}
