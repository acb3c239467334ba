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

/// Enforces each inherited CHECK constraint of a new table that another parent or the table itself defines as enforced.
pub(super) fn merge_enforcement(
    checks: &mut [(Option<String>, Cow<'_, ast::Expr>)],
    repeated: &[NamedCheck<'_>],
    redefined: &[NamedCheck<'_>],
) -> SqlResult<()> {
    for (name, inherited) in
        checks.iter_mut().filter_map(|(name, condition)| Some((name.as_ref()?, condition)))
    {
        let has = |all: &[NamedCheck<'_>], is_enforced: bool| {
            all.iter().any(|(own, condition)| own == name && condition.split_enforcement().1 == is_enforced)
        };
        let (condition, is_enforced) = inherited.split_enforcement();
        if (is_enforced || has(repeated, true)) && has(redefined, false) {
            let message =
                format!("NOT ENFORCED constraint \"{name}\" conflicts with an inherited constraint");
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        if !is_enforced && (has(repeated, true) || has(redefined, true)) {
            *inherited = Cow::Owned(condition.clone());
        }
    }
    Ok(())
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
            let is_enforced = self.view().is_enforced(check.oid);
            self.refuse_weaker(own, (check.valid, is_enforced), &format!("child table \"{child}\""))?;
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
        self.refuse_weaker(
            own,
            (valid, condition.split_enforcement().1),
            &format!("relation \"{}\"", table.name),
        )?;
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
            self.refuse_weaker(
                own,
                (true, condition.split_enforcement().1),
                &format!("relation \"{}\"", table.name),
            )?;
        }
        for (own, condition) in
            redefined.iter().filter_map(|(name, condition)| Some((stored(name)?, condition)))
        {
            self.merge_inherited_check(table, own, condition, true)?;
        }
        Ok(())
    }

    /// Returns the condition of a CHECK constraint of `table` for the new table `to`, which inherits or copies it.
    pub(super) fn copied_condition(
        &mut self,
        table: &TableInfo,
        check: &CheckInfo,
        to: &str,
    ) -> SqlResult<ast::Expr> {
        Ok(renamed_condition(table, check, to)?.with_enforcement(self.view().is_enforced(check.oid)))
    }

    /// Rejects merging `own` with an inherited constraint that is stronger. `table` names the table in the error.
    fn refuse_weaker(
        &mut self,
        own: &CheckInfo,
        (is_valid, is_enforced): (bool, bool),
        table: &str,
    ) -> SqlResult<()> {
        let kind = match () {
            () if own.alone => "non-inherited",
            () if is_enforced && !self.view().is_enforced(own.oid) => "NOT ENFORCED",
            () if is_valid && is_enforced && !own.valid => "NOT VALID",
            () => return Ok(()),
        };
        let message = format!("constraint \"{}\" conflicts with {kind} constraint on {table}", own.name);
        Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message))
    }

    /// Whether `condition` means the same as the condition of the table's constraint `own`.
    fn has_condition(
        &mut self,
        table: &TableInfo,
        own: &CheckInfo,
        condition: &ast::Expr,
    ) -> SqlResult<bool> {
        let new = self.binder()?.bind_check_condition(table, condition.split_enforcement().0)?;
        Ok(new == self.binder()?.bind_stored_check(table, own)?)
    }
}

fn renamed_condition(table: &TableInfo, check: &CheckInfo, to: &str) -> SqlResult<ast::Expr> {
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
