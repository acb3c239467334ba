//! Syntax trees for triggers, rules and row-level security policies.

use super::{ConstraintTiming, Expr, FiringState, ObjectName, RoleName, Statement};

/// The syntax tree of CREATE TRIGGER.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateTrigger {
    /// Whether OR REPLACE is specified.
    pub or_replace: bool,
    /// True for CREATE CONSTRAINT TRIGGER.
    pub constraint: bool,
    pub name: String,
    pub time: TriggerTime,
    /// INSERT, UPDATE [OF], DELETE, TRUNCATE.
    pub events: Vec<TriggerEvent>,
    pub table: ObjectName,
    /// The referenced table (FROM) of a constraint trigger.
    pub from: Option<ObjectName>,
    /// The DEFERRABLE, INITIALLY and NOT VALID attributes.
    pub timing: ConstraintTiming,
    /// The transition tables of REFERENCING: NEW TABLE (true) or OLD TABLE (false), each with its name.
    pub transition_tables: Vec<(bool, String)>,
    /// Whether FOR EACH ROW is specified.
    pub each_row: bool,
    /// The WHEN clause.
    pub condition: Option<Expr>,
    /// The trigger function.
    pub function: ObjectName,
    pub args: Vec<String>,
}

/// When a trigger fires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum TriggerTime {
    Before,
    After,
    InsteadOf,
}

/// An event that fires a trigger.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TriggerEvent {
    Insert,
    /// UPDATE OF the listed columns, or of any column if the list is empty.
    Update(Vec<String>),
    Delete,
    Truncate,
}

/// The syntax tree of CREATE EVENT TRIGGER.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CreateEventTrigger {
    pub name: String,
    /// The event name given after ON.
    pub event: String,
    /// The filters `WHEN variable IN (values) AND ...`.
    pub conditions: Vec<(String, Vec<String>)>,
    /// The trigger function.
    pub function: ObjectName,
}

/// ALTER EVENT TRIGGER ... ENABLE, DISABLE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlterEventTrigger {
    pub name: String,
    pub state: FiringState,
}

/// The syntax tree of CREATE RULE.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateRule {
    /// Whether OR REPLACE is specified.
    pub or_replace: bool,
    pub name: String,
    /// The command that the rule applies to: `select`, `insert`, `update` or `delete`.
    pub event: String,
    pub table: ObjectName,
    /// The WHERE clause.
    pub condition: Option<Expr>,
    /// Whether INSTEAD is specified.
    pub instead: bool,
    /// The rule's actions. An empty list means DO NOTHING.
    pub actions: Vec<Statement>,
}

/// The syntax tree of CREATE POLICY.
#[derive(Debug, Clone, PartialEq)]
pub struct CreatePolicy {
    pub name: String,
    pub table: ObjectName,
    /// True for AS PERMISSIVE, false for AS RESTRICTIVE.
    pub permissive: bool,
    /// The command after FOR: `all`, `select`, `insert`, `update` or `delete`.
    pub command: String,
    /// The roles that the policy applies to, by default PUBLIC.
    pub roles: Vec<RoleName>,
    /// The USING clause.
    pub using: Option<Expr>,
    /// The WITH CHECK clause.
    pub check: Option<Expr>,
}

/// The syntax tree of ALTER POLICY.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterPolicy {
    pub name: String,
    pub table: ObjectName,
    /// The new list of roles. An empty list leaves the roles unchanged.
    pub roles: Vec<RoleName>,
    /// The USING clause.
    pub using: Option<Expr>,
    /// The WITH CHECK clause.
    pub check: Option<Expr>,
}
