//! Renders INSERT, UPDATE, DELETE and MERGE.

use std::fmt::{Display, Formatter, Result};

use super::{Clause, Joined, ListClause, Name, NameClause, when};
use crate::ast::{
    Assignment, ColumnTarget, ConflictTarget, Delete, IndirectionStep, Insert, Merge, MergeAction, MergeWhen,
    OnConflict, RowVersionNames, Target, Update, With,
};

impl Display for Insert {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        with(f, &self.with)?;
        write!(f, "INSERT INTO {}{}", self.table, NameClause(" AS ", &self.alias))?;
        write!(f, "{}{}", ListClause(" ", &self.columns), overriding(self.overriding_system))?;
        match &self.source {
            Some(query) => write!(f, " {query}"),
            None => f.write_str(" DEFAULT VALUES"),
        }?;
        Clause(" ", &self.on_conflict).fmt(f)?;
        returning(f, &self.returning_names, &self.returning)
    }
}

/// Writes the WITH clause, if any.
fn with(f: &mut Formatter<'_>, with: &Option<With>) -> Result {
    with.as_ref().map_or(Ok(()), |with| write!(f, "{with} "))
}

/// Writes the RETURNING clause, if any.
/// Renders the WITH clause of RETURNING after a space, or nothing.
impl Display for RowVersionNames {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let named = [("OLD", &self.old), ("NEW", &self.new)].into_iter();
        let named: Vec<String> =
            named.filter_map(|(word, name)| Some(format!("{word} AS {}", Name(name.as_ref()?)))).collect();
        ListClause(" WITH ", &named).fmt(f)
    }
}

fn returning(f: &mut Formatter<'_>, names: &RowVersionNames, targets: &[Target]) -> Result {
    if targets.is_empty() { Ok(()) } else { write!(f, " RETURNING{names} {}", Joined(targets, ", ")) }
}

/// Returns the OVERRIDING clause, or an empty string.
fn overriding(system: Option<bool>) -> &'static str {
    match system {
        None => "",
        Some(true) => " OVERRIDING SYSTEM VALUE",
        Some(false) => " OVERRIDING USER VALUE",
    }
}

impl Display for ColumnTarget {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", Name(&self.name), Joined(&self.path, ""))
    }
}

impl Display for IndirectionStep {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            IndirectionStep::Subscript(subscript) => subscript.fmt(f),
            IndirectionStep::Field(field) => write!(f, ".{}", Name(field)),
            IndirectionStep::AllFields => f.write_str(".*"),
        }
    }
}

impl Display for OnConflict {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str("ON CONFLICT ")?;
        match &self.target {
            None => Ok(()),
            Some(ConflictTarget::Constraint(name)) => write!(f, "ON CONSTRAINT {} ", Name(name)),
            Some(ConflictTarget::Columns(columns, filter)) => {
                write!(f, "({}){} ", Joined(columns, ", "), Clause(" WHERE ", filter))
            }
        }?;
        let Some(update) = &self.update else { return f.write_str("DO NOTHING") };
        write!(f, "DO UPDATE SET {}{}", Joined(&update.assignments, ", "), Clause(" WHERE ", &update.filter))
    }
}

impl Display for Assignment {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Assignment::Column(column, value) => write!(f, "{column} = {value}"),
            Assignment::Columns(columns, values) => write!(f, "({}) = {values}", Joined(columns, ", ")),
        }
    }
}

impl Display for Update {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        with(f, &self.with)?;
        write!(f, "UPDATE {}{} SET ", self.table, Clause(" AS ", &self.alias))?;
        write!(f, "{}{}", Joined(&self.assignments, ", "), when(!self.from.is_empty(), " FROM "))?;
        write!(f, "{}{}", Joined(&self.from, ", "), Clause(" WHERE ", &self.filter))?;
        returning(f, &self.returning_names, &self.returning)
    }
}

impl Display for Delete {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        with(f, &self.with)?;
        write!(f, "DELETE FROM {}{}", self.table, Clause(" AS ", &self.alias))?;
        write!(f, "{}{}", when(!self.using.is_empty(), " USING "), Joined(&self.using, ", "))?;
        Clause(" WHERE ", &self.filter).fmt(f)?;
        returning(f, &self.returning_names, &self.returning)
    }
}

impl Display for Merge {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        with(f, &self.with)?;
        write!(f, "MERGE INTO {}{}", self.table, Clause(" AS ", &self.alias))?;
        write!(f, " USING {} ON {}", self.source, self.on)?;
        self.whens.iter().try_for_each(|when| write!(f, " {when}"))?;
        returning(f, &self.returning_names, &self.returning)
    }
}

impl Display for MergeWhen {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let not = when(!self.matched, "NOT ");
        write!(
            f,
            "WHEN {not}MATCHED{}{} THEN {}",
            when(self.by_source, " BY SOURCE"),
            Clause(" AND ", &self.condition),
            self.action
        )
    }
}

impl Display for MergeAction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            MergeAction::Insert { columns, overriding_system, values } => {
                write!(f, "INSERT{}{}", ListClause(" ", columns), overriding(*overriding_system))?;
                match values {
                    Some(values) => write!(f, " VALUES ({})", Joined(values, ", ")),
                    None => f.write_str(" DEFAULT VALUES"),
                }
            }
            MergeAction::Update(assignments) => write!(f, "UPDATE SET {}", Joined(assignments, ", ")),
            MergeAction::Delete => f.write_str("DELETE"),
            MergeAction::Nothing => f.write_str("DO NOTHING"),
        }
    }
}
