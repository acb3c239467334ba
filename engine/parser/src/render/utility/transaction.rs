//! Renders transaction control statements and SET.

use std::fmt::{Display, Formatter, Result};

use crate::ast::{
    Expr, ExprKind, IsolationLevel, Literal, SetConstraints, SetTransaction, SetValue, SetVariable,
    TransactionEnd, TransactionModes,
};
use crate::render::{Joined, Name, Text, when};

impl Display for TransactionModes {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let isolation = self.isolation.map(|level| match level {
            IsolationLevel::ReadUncommitted => "ISOLATION LEVEL READ UNCOMMITTED",
            IsolationLevel::ReadCommitted => "ISOLATION LEVEL READ COMMITTED",
            IsolationLevel::RepeatableRead => "ISOLATION LEVEL REPEATABLE READ",
            IsolationLevel::Serializable => "ISOLATION LEVEL SERIALIZABLE",
        });
        let access = self.read_only.map(|only| if only { "READ ONLY" } else { "READ WRITE" });
        let deferrable = self.deferrable.map(|on| if on { "DEFERRABLE" } else { "NOT DEFERRABLE" });
        let modes: Vec<&str> = [isolation, access, deferrable].into_iter().flatten().collect();
        Joined(&modes, ", ").fmt(f)
    }
}

impl Display for TransactionEnd {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(when(self.chain, " AND CHAIN"))
    }
}

impl Display for SetTransaction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match &self.snapshot {
            Some(snapshot) => write!(f, "SET TRANSACTION SNAPSHOT {}", Text(snapshot)),
            None if self.session => write!(f, "SET SESSION CHARACTERISTICS AS TRANSACTION {}", self.modes),
            None => write!(f, "SET TRANSACTION {}", self.modes),
        }
    }
}

impl Display for SetConstraints {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str("SET CONSTRAINTS ")?;
        if self.names.is_empty() { f.write_str("ALL") } else { Joined(&self.names, ", ").fmt(f) }?;
        f.write_str(if self.deferred { " DEFERRED" } else { " IMMEDIATE" })
    }
}

impl Display for SetVariable {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(when(self.local, "LOCAL "))?;
        match &self.value {
            SetValue::Default => write!(f, "{} TO DEFAULT", Setting(&self.name)),
            SetValue::Current => write!(f, "{} FROM CURRENT", Setting(&self.name)),
            SetValue::Values(values) => {
                let values: Vec<Text<'_>> = values.iter().map(|value| Text(value)).collect();
                write!(f, "{} TO {}", Setting(&self.name), Joined(&values, ", "))
            }
            SetValue::Interval(value) => write!(f, "TIME ZONE {}", Interval(value)),
        }
    }
}

/// Renders a setting's dotted name, quoting each part as needed.
pub(crate) struct Setting<'a>(pub(crate) &'a str);

impl Display for Setting<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let parts: Vec<Name<'_>> = self.0.split('.').map(Name).collect();
        Joined(&parts, ".").fmt(f)
    }
}

/// Renders `INTERVAL '...' HOUR TO MINUTE`, the only interval syntax allowed after TIME ZONE.
struct Interval<'a>(&'a Expr);

impl Display for Interval<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let ExprKind::Cast { arg, ty } = &self.0.kind else { return self.0.fmt(f) };
        let ExprKind::Literal(Literal::String(text)) = &arg.kind else { return self.0.fmt(f) };
        f.write_str("INTERVAL")?;
        if !ty.modifiers.is_empty() {
            write!(f, "({})", Joined(&ty.modifiers, ", "))?;
        }
        write!(f, " {}", Text(text))?;
        ty.interval.map_or(Ok(()), |fields| write!(f, " {fields}"))
    }
}
