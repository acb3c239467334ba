//! Syntax trees of ALTER TABLE and of the equivalent commands for other relation kinds.

use super::{
    ColumnDefinition, ConstraintTiming, DefinitionOption, Expr, ObjectKind, ObjectName, PartitionBound,
    RelationName, RoleName, SequenceOption, TableConstraint, TypeName,
};

/// ALTER TABLE, INDEX, VIEW, MATERIALIZED VIEW, FOREIGN TABLE or SEQUENCE (except for sequence options).
#[derive(Debug, Clone, PartialEq)]
pub struct AlterTable {
    /// The kind of relation named in the statement.
    pub kind: ObjectKind,
    /// Whether IF EXISTS is specified.
    pub if_exists: bool,
    pub table: RelationName,
    /// The actions in the order written.
    pub actions: Vec<AlterTableAction>,
}

/// An action of ALTER TABLE.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum AlterTableAction {
    AddColumn {
        if_not_exists: bool,
        column: ColumnDefinition,
    },
    DropColumn {
        if_exists: bool,
        name: String,
        cascade: bool,
    },
    SetType {
        column: String,
        ty: TypeName,
        collation: Option<ObjectName>,
        using: Option<Expr>,
    },
    SetDefault {
        column: String,
        value: Expr,
    },
    DropDefault {
        column: String,
    },
    SetNotNull {
        column: String,
    },
    DropNotNull {
        column: String,
    },
    DropExpression {
        column: String,
        if_exists: bool,
    },
    AddIdentity {
        column: String,
        always: bool,
        options: Vec<SequenceOption>,
    },
    /// Alters an identity column. `always` is set by SET GENERATED ALWAYS (true) or BY DEFAULT (false).
    SetIdentity {
        column: String,
        always: Option<bool>,
        options: Vec<SequenceOption>,
    },
    DropIdentity {
        column: String,
        if_exists: bool,
    },
    SetStatistics {
        column: String,
        target: i32,
    },
    /// SET STATISTICS for an index column, which is identified by number.
    SetStatisticsByNumber {
        number: i16,
        target: i32,
    },
    SetColumnOptions {
        column: String,
        options: Vec<DefinitionOption>,
    },
    ResetColumnOptions {
        column: String,
        names: Vec<String>,
    },
    SetStorage {
        column: String,
        storage: String,
    },
    SetCompression {
        column: String,
        method: String,
    },
    /// OPTIONS of a foreign table's column.
    AlterForeignColumnOptions {
        column: String,
        changes: Vec<ForeignOptionChange>,
    },
    AddConstraint(TableConstraint),
    AlterConstraint {
        name: String,
        timing: ConstraintTiming,
    },
    ValidateConstraint {
        name: String,
    },
    DropConstraint {
        if_exists: bool,
        name: String,
        cascade: bool,
    },
    ClusterOn(String),
    SetWithoutCluster,
    SetWithoutOids,
    SetLogged,
    SetUnlogged,
    SetAccessMethod(String),
    SetTablespace(String),
    SetOptions(Vec<DefinitionOption>),
    ResetOptions(Vec<String>),
    SetTrigger {
        which: TriggerSelection,
        state: FiringState,
    },
    SetRule {
        name: String,
        state: FiringState,
    },
    Inherit(ObjectName),
    NoInherit(ObjectName),
    OfType(ObjectName),
    NotOf,
    /// True for ENABLE ROW LEVEL SECURITY, false for DISABLE.
    RowSecurity(bool),
    /// True for FORCE ROW LEVEL SECURITY, false for NO FORCE.
    ForceRowSecurity(bool),
    ReplicaIdentity(ReplicaIdentity),
    AttachPartition {
        name: ObjectName,
        bound: Option<PartitionBound>,
    },
    DetachPartition {
        name: ObjectName,
        concurrently: bool,
        finalize: bool,
    },
    /// OWNER TO in a list of several actions. On its own it is parsed as [`super::Statement::SetOwner`].
    SetOwner(RoleName),
    /// OPTIONS of a foreign table.
    AlterForeignOptions(Vec<ForeignOptionChange>),
}

/// The triggers that ENABLE and DISABLE TRIGGER name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TriggerSelection {
    /// A single trigger, by name.
    Name(String),
    /// ALL, which includes the internal triggers for foreign keys.
    All,
    /// USER: all triggers except the internal ones for foreign keys.
    User,
}

/// One entry in the OPTIONS clause of ALTER for a foreign table or one of its columns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ForeignOptionChange {
    /// ADD, which is the default if no keyword is written.
    Add(String, String),
    /// SET.
    Set(String, String),
    /// DROP.
    Drop(String),
}

/// Whether a trigger or rule is enabled, and under which values of `session_replication_role`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum FiringState {
    Enabled,
    Disabled,
    Replica,
    Always,
}

/// REPLICA IDENTITY.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum ReplicaIdentity {
    Default,
    Full,
    Nothing,
    Index(String),
}
