//! The clauses of PostgreSQL 17 and 18 for which the released syntax trees have no field or variant.
//!
//! Those trees are exhaustive types and cannot grow. So each clause is stored in the closest existing node, under a *marker*: a name that
//! starts with NUL, which no SQL text can contain. Only this module knows the markers. All other code uses its methods.

use super::{
    AlterTableAction, ColumnConstraint, ColumnConstraintKind, ColumnDefinition, ConstraintTiming,
    DefinitionOption, Expr, ExprKind, IndexParameters, ObjectName, References, SourcePosition,
    TableConstraint, TableConstraintKind, Vacuum,
};

const NOT_NULL: &str = "\0not null";
const NOT_ENFORCED: &str = "\0not enforced";
const GENERATION: &str = "\0generation expression";
const WITHOUT_OVERLAPS: &str = "\0without overlaps";
const OWN_PERIOD: &str = "\0referencing period";
const REFERENCED_PERIOD: &str = "\0referenced period";
const ONLY: &str = "\0only";
const STORAGE: &str = "\0storage ";

fn is_marker(name: &str) -> bool {
    name.starts_with('\0')
}

impl Expr {
    fn marked(self, marker: &str) -> Expr {
        let (at, collation) = (self.at, ObjectName { parts: vec![marker.to_owned()], at: self.at });
        Expr { kind: ExprKind::Collate { arg: Box::new(self), collation }, at }
    }

    fn under(&self, marker: &str) -> Option<&Expr> {
        match &self.kind {
            ExprKind::Collate { arg: value, collation } if collation.parts == [marker] => Some(value),
            _ => None,
        }
    }

    /// Marks the condition of a CHECK constraint as NOT ENFORCED, unless `is_enforced` is set.
    #[must_use]
    pub fn with_enforcement(self, is_enforced: bool) -> Expr {
        if is_enforced { self } else { self.marked(NOT_ENFORCED) }
    }

    /// Returns the condition of a CHECK constraint, and whether the constraint is enforced.
    #[must_use]
    pub fn split_enforcement(&self) -> (&Expr, bool) {
        self.under(NOT_ENFORCED).map_or((self, true), |condition| (condition, false))
    }
}

/// A NOT NULL constraint, written as a constraint of the table or of the column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct NotNull<'a> {
    /// The name given after CONSTRAINT, if any.
    pub name: Option<&'a str>,
    pub column: &'a str,
    pub no_inherit: bool,
    pub not_valid: bool,
}

impl<'a> NotNull<'a> {
    /// Returns a constraint without a name or attributes.
    #[must_use]
    pub fn on(column: &'a str) -> NotNull<'a> {
        NotNull { name: None, column, no_inherit: false, not_valid: false }
    }

    pub(crate) fn to_constraint(self, at: SourcePosition) -> TableConstraint {
        let condition = Expr { kind: ExprKind::Column(vec![self.column.to_owned()]), at }.marked(NOT_NULL);
        TableConstraint {
            name: self.name.map(str::to_owned),
            kind: TableConstraintKind::Check { condition, no_inherit: self.no_inherit },
            timing: ConstraintTiming { not_valid: self.not_valid, ..ConstraintTiming::default() },
            at,
        }
    }
}

impl TableConstraint {
    /// Returns the constraint if it is `NOT NULL column`. Its `kind` must not be used then.
    #[must_use]
    pub fn as_not_null(&self) -> Option<NotNull<'_>> {
        let TableConstraintKind::Check { condition, no_inherit } = &self.kind else { return None };
        let ExprKind::Column(names) = &condition.under(NOT_NULL)?.kind else { return None };
        let (name, not_valid) = (self.name.as_deref(), self.timing.not_valid);
        Some(NotNull { name, column: names.first()?, no_inherit: *no_inherit, not_valid })
    }
}

impl ColumnConstraint {
    /// Returns the constraint of `column` if it is NOT NULL.
    #[must_use]
    pub fn as_not_null<'a>(&'a self, column: &'a str) -> Option<NotNull<'a>> {
        // A column's constraint cannot be NOT VALID, so that flag holds NO INHERIT.
        let own =
            NotNull { name: self.name.as_deref(), no_inherit: self.timing.not_valid, ..NotNull::on(column) };
        matches!(self.kind, ColumnConstraintKind::NotNull).then_some(own)
    }

    pub(crate) fn set_not_null_no_inherit(&mut self) {
        self.timing.not_valid = true;
    }
}

impl ColumnDefinition {
    pub(crate) fn with_storage(mut self, storage: Option<String>) -> ColumnDefinition {
        if let Some(storage) = storage {
            self.compression = Some(format!("{}{STORAGE}{storage}", self.compression.unwrap_or_default()));
        }
        self
    }

    /// Returns the arguments of the clauses STORAGE and COMPRESSION. The field `compression` holds both.
    #[must_use]
    pub fn storage_and_compression(&self) -> (Option<&str>, Option<&str>) {
        match self.compression.as_deref().and_then(|both| both.split_once(STORAGE)) {
            Some((method, storage)) => (Some(storage), Some(method).filter(|method| !method.is_empty())),
            None => (None, self.compression.as_deref()),
        }
    }
}

impl IndexParameters {
    /// Whether the last column of the key is marked WITHOUT OVERLAPS.
    #[must_use]
    pub fn is_without_overlaps(&self) -> bool {
        self.options.iter().any(|option| option.name == WITHOUT_OVERLAPS)
    }

    pub(crate) fn set_without_overlaps(&mut self, at: SourcePosition) {
        self.options.push(DefinitionOption { name: WITHOUT_OVERLAPS.to_owned(), value: None, at });
    }

    /// Returns the storage parameters of the WITH clause.
    #[must_use]
    pub fn storage_options(&self) -> Vec<DefinitionOption> {
        self.options.iter().filter(|option| !is_marker(&option.name)).cloned().collect()
    }
}

impl References {
    fn has(&self, marker: &str) -> bool {
        self.columns.iter().any(|name| name == marker)
    }

    fn mark_if(&mut self, condition: bool, marker: &str) {
        self.columns.extend(condition.then(|| marker.to_owned()));
    }

    /// Returns the referenced columns. An empty list means the primary key.
    #[must_use]
    pub fn column_names(&self) -> &[String] {
        &self.columns[..self.columns.iter().take_while(|name| !is_marker(name)).count()]
    }

    /// Whether the foreign key lacks NOT ENFORCED.
    #[must_use]
    pub fn is_enforced(&self) -> bool {
        !self.has(NOT_ENFORCED)
    }

    pub(crate) fn set_enforced(&mut self, is_enforced: bool) {
        self.mark_if(!is_enforced, NOT_ENFORCED);
    }

    /// Whether the last referencing column and the last referenced column are marked PERIOD.
    #[must_use]
    pub fn periods(&self) -> (bool, bool) {
        (self.has(OWN_PERIOD), self.has(REFERENCED_PERIOD))
    }

    pub(crate) fn set_periods(&mut self, (own, referenced): (bool, bool)) {
        self.mark_if(own, OWN_PERIOD);
        self.mark_if(referenced, REFERENCED_PERIOD);
    }
}

/// What ALTER CONSTRAINT changes. `None` leaves an attribute as it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConstraintChange<'a> {
    /// The name of the constraint.
    pub name: &'a str,
    pub timing: Option<ConstraintTiming>,
    pub is_enforced: Option<bool>,
    pub is_inherited: Option<bool>,
}

impl ConstraintChange<'_> {
    pub(crate) fn to_action(self) -> AlterTableAction {
        let letter = |value: Option<bool>| value.map_or('-', |value| if value { 'y' } else { 'n' });
        let name = match [self.timing.map(|_| true), self.is_enforced, self.is_inherited] {
            [_, None, None] => self.name.to_owned(),
            changes => format!("{}\0{}", self.name, String::from_iter(changes.map(letter))),
        };
        AlterTableAction::AlterConstraint { name, timing: self.timing.unwrap_or_default() }
    }
}

impl AlterTableAction {
    /// Returns the action if it is ALTER CONSTRAINT with ENFORCED, NOT ENFORCED, INHERIT or NO INHERIT. Its fields must not be used then.
    #[must_use]
    pub fn as_constraint_change(&self) -> Option<ConstraintChange<'_>> {
        let AlterTableAction::AlterConstraint { name, timing } = self else { return None };
        let (name, letters) = name.split_once('\0')?;
        let mut values = letters.chars().map(|letter| (letter != '-').then_some(letter == 'y'));
        let timing = values.next()?.map(|_| *timing);
        Some(ConstraintChange { name, timing, is_enforced: values.next()?, is_inherited: values.next()? })
    }

    /// Returns the column and the expression if the action is SET EXPRESSION. Its fields must not be used then.
    #[must_use]
    pub fn as_set_expression(&self) -> Option<(&str, &Expr)> {
        let AlterTableAction::SetDefault { column, value } = self else { return None };
        Some((column, value.under(GENERATION)?))
    }

    pub(crate) fn set_expression(column: String, value: Expr) -> AlterTableAction {
        AlterTableAction::SetDefault { column, value: value.marked(GENERATION) }
    }
}

impl Vacuum {
    /// Returns each table with its columns, and whether it is marked ONLY.
    pub fn targets(&self) -> impl Iterator<Item = (&ObjectName, &[String], bool)> {
        self.tables.iter().map(|(name, columns)| match columns.split_last() {
            Some((last, columns)) if last == ONLY => (name, columns, true),
            _ => (name, &columns[..], false),
        })
    }

    /// Returns an entry of [`Vacuum::tables`].
    pub(crate) fn target(
        name: ObjectName,
        mut columns: Vec<String>,
        only: bool,
    ) -> (ObjectName, Vec<String>) {
        columns.extend(only.then(|| ONLY.to_owned()));
        (name, columns)
    }
}
