//! Renders DDL for triggers, rules and policies.

use std::fmt::{Display, Formatter, Result};

use crate::ast::{
    AlterEventTrigger, AlterPolicy, CreateEventTrigger, CreatePolicy, CreateRule, CreateTrigger, Expr,
    TriggerEvent, TriggerTime,
};
use crate::render::{Clause, Joined, Name, Names, Text, when};

impl Display for CreateTrigger {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let replace = when(self.or_replace, "OR REPLACE ");
        let constraint = when(self.constraint, "CONSTRAINT ");
        let time = match self.time {
            TriggerTime::Before => "BEFORE",
            TriggerTime::After => "AFTER",
            TriggerTime::InsteadOf => "INSTEAD OF",
        };
        write!(f, "CREATE {replace}{constraint}TRIGGER {} {time} ", Name(&self.name))?;
        write!(f, "{} ON {}{}", Joined(&self.events, " OR "), self.table, Clause(" FROM ", &self.from))?;
        self.timing.fmt(f)?;
        for (place, (new, name)) in self.transition_tables.iter().enumerate() {
            let referencing = when(place == 0, " REFERENCING");
            write!(f, "{referencing} {} TABLE AS {}", if *new { "NEW" } else { "OLD" }, Name(name))?;
        }
        f.write_str(if self.each_row { " FOR EACH ROW" } else { " FOR EACH STATEMENT" })?;
        if let Some(condition) = &self.condition {
            write!(f, " WHEN ({condition})")?;
        }
        let args: Vec<Text<'_>> = self.args.iter().map(|arg| Text(arg)).collect();
        write!(f, " EXECUTE FUNCTION {}({})", self.function, Joined(&args, ", "))
    }
}

impl Display for TriggerEvent {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            TriggerEvent::Insert => f.write_str("INSERT"),
            TriggerEvent::Update(columns) if columns.is_empty() => f.write_str("UPDATE"),
            TriggerEvent::Update(columns) => write!(f, "UPDATE OF {}", Names(columns)),
            TriggerEvent::Delete => f.write_str("DELETE"),
            TriggerEvent::Truncate => f.write_str("TRUNCATE"),
        }
    }
}

impl Display for CreateEventTrigger {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE EVENT TRIGGER {} ON {}", Name(&self.name), Name(&self.event))?;
        for (place, (variable, values)) in self.conditions.iter().enumerate() {
            let word = if place == 0 { "WHEN" } else { "AND" };
            let values: Vec<Text<'_>> = values.iter().map(|value| Text(value)).collect();
            write!(f, " {word} {} IN ({})", Name(variable), Joined(&values, ", "))?;
        }
        write!(f, " EXECUTE FUNCTION {}()", self.function)
    }
}

impl Display for AlterEventTrigger {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER EVENT TRIGGER {} {}", Name(&self.name), self.state.words())
    }
}

impl Display for CreateRule {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let replace = when(self.or_replace, "OR REPLACE ");
        let event = self.event.to_ascii_uppercase();
        write!(f, "CREATE {replace}RULE {} AS ON {event} TO {}", Name(&self.name), self.table)?;
        write!(f, "{} DO {}", Clause(" WHERE ", &self.condition), when(self.instead, "INSTEAD "))?;
        match self.actions.as_slice() {
            [] => f.write_str("NOTHING"),
            actions => write!(f, "({})", Joined(actions, "; ")),
        }
    }
}

impl Display for CreatePolicy {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let restrictive = when(!self.permissive, " AS RESTRICTIVE");
        write!(f, "CREATE POLICY {} ON {}{restrictive}", Name(&self.name), self.table)?;
        write!(f, " FOR {} TO {}", self.command.to_ascii_uppercase(), Joined(&self.roles, ", "))?;
        policy_conditions(f, &self.using, &self.check)
    }
}

impl Display for AlterPolicy {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER POLICY {} ON {}", Name(&self.name), self.table)?;
        if !self.roles.is_empty() {
            write!(f, " TO {}", Joined(&self.roles, ", "))?;
        }
        policy_conditions(f, &self.using, &self.check)
    }
}

/// Writes a policy's USING and WITH CHECK clauses.
fn policy_conditions(f: &mut Formatter<'_>, using: &Option<Expr>, check: &Option<Expr>) -> Result {
    if let Some(using) = using {
        write!(f, " USING ({using})")?;
    }
    check.as_ref().map_or(Ok(()), |check| write!(f, " WITH CHECK ({check})"))
}
