//! Syntax trees of commands common to all object kinds (DROP, RENAME, COMMENT and others), and of DDL for types, domains,
//! collations and extensions.

use super::{
    ColumnConstraint, ColumnDeclaration, DefinitionOption, Expr, FunctionSignature, ObjectName,
    OperatorSignature, RoleName, TableConstraint, TypeName,
};

/// The kinds of objects that commands such as DROP, COMMENT, GRANT and ALTER ... OWNER can name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum ObjectKind {
    AccessMethod,
    Aggregate,
    Attribute,
    Cast,
    Collation,
    Column,
    Constraint,
    Conversion,
    Database,
    Domain,
    DomainConstraint,
    EventTrigger,
    Extension,
    ForeignDataWrapper,
    ForeignTable,
    Function,
    Index,
    Language,
    LargeObject,
    MaterializedView,
    Operator,
    OperatorClass,
    OperatorFamily,
    /// A configuration parameter, in GRANT.
    Parameter,
    Policy,
    Procedure,
    Publication,
    Role,
    Routine,
    Rule,
    Schema,
    Sequence,
    Server,
    Statistics,
    Subscription,
    Table,
    Tablespace,
    TextSearchConfiguration,
    TextSearchDictionary,
    TextSearchParser,
    TextSearchTemplate,
    Transform,
    Trigger,
    Type,
    View,
}

/// The SQL keywords of each object kind.
const KINDS: &[(ObjectKind, &str)] = &[
    (ObjectKind::AccessMethod, "ACCESS METHOD"),
    (ObjectKind::Aggregate, "AGGREGATE"),
    (ObjectKind::Attribute, "ATTRIBUTE"),
    (ObjectKind::Cast, "CAST"),
    (ObjectKind::Collation, "COLLATION"),
    (ObjectKind::Column, "COLUMN"),
    (ObjectKind::Constraint, "CONSTRAINT"),
    (ObjectKind::Conversion, "CONVERSION"),
    (ObjectKind::Database, "DATABASE"),
    (ObjectKind::Domain, "DOMAIN"),
    (ObjectKind::DomainConstraint, "CONSTRAINT"),
    (ObjectKind::EventTrigger, "EVENT TRIGGER"),
    (ObjectKind::Extension, "EXTENSION"),
    (ObjectKind::ForeignDataWrapper, "FOREIGN DATA WRAPPER"),
    (ObjectKind::ForeignTable, "FOREIGN TABLE"),
    (ObjectKind::Function, "FUNCTION"),
    (ObjectKind::Index, "INDEX"),
    (ObjectKind::Language, "LANGUAGE"),
    (ObjectKind::LargeObject, "LARGE OBJECT"),
    (ObjectKind::MaterializedView, "MATERIALIZED VIEW"),
    (ObjectKind::Operator, "OPERATOR"),
    (ObjectKind::OperatorClass, "OPERATOR CLASS"),
    (ObjectKind::OperatorFamily, "OPERATOR FAMILY"),
    (ObjectKind::Parameter, "PARAMETER"),
    (ObjectKind::Policy, "POLICY"),
    (ObjectKind::Procedure, "PROCEDURE"),
    (ObjectKind::Publication, "PUBLICATION"),
    (ObjectKind::Role, "ROLE"),
    (ObjectKind::Routine, "ROUTINE"),
    (ObjectKind::Rule, "RULE"),
    (ObjectKind::Schema, "SCHEMA"),
    (ObjectKind::Sequence, "SEQUENCE"),
    (ObjectKind::Server, "SERVER"),
    (ObjectKind::Statistics, "STATISTICS"),
    (ObjectKind::Subscription, "SUBSCRIPTION"),
    (ObjectKind::Table, "TABLE"),
    (ObjectKind::Tablespace, "TABLESPACE"),
    (ObjectKind::TextSearchConfiguration, "TEXT SEARCH CONFIGURATION"),
    (ObjectKind::TextSearchDictionary, "TEXT SEARCH DICTIONARY"),
    (ObjectKind::TextSearchParser, "TEXT SEARCH PARSER"),
    (ObjectKind::TextSearchTemplate, "TEXT SEARCH TEMPLATE"),
    (ObjectKind::Transform, "TRANSFORM"),
    (ObjectKind::Trigger, "TRIGGER"),
    (ObjectKind::Type, "TYPE"),
    (ObjectKind::View, "VIEW"),
];

impl ObjectKind {
    /// Iterates over all object kinds.
    pub fn all() -> impl Iterator<Item = ObjectKind> {
        KINDS.iter().map(|&(kind, _)| kind)
    }

    /// Returns the kind's SQL keywords, such as `MATERIALIZED VIEW`.
    #[must_use]
    pub fn sql_keywords(self) -> &'static str {
        KINDS.iter().find(|&&(kind, _)| kind == self).map_or("", |&(_, words)| words)
    }
}

/// A reference to an object in a generic command such as DROP or COMMENT.
#[derive(Debug, Clone, PartialEq)]
pub enum ObjectReference {
    /// A qualified name. A column's name is qualified by its table.
    Name(ObjectName),
    /// A type name.
    Type(TypeName),
    /// A function, procedure or aggregate.
    Function(FunctionSignature),
    /// An operator with its operand types.
    Operator(OperatorSignature),
    /// A trigger, rule, policy or constraint on a relation (or a domain).
    On {
        name: String,
        /// The relation or domain that the object belongs to.
        relation: ObjectName,
    },
    /// CAST (a AS b).
    Cast(TypeName, TypeName),
    /// An operator class or family, with the access method given after USING.
    Using(ObjectName, String),
    /// A transform: `TRANSFORM FOR type LANGUAGE name`.
    Transform(TypeName, String),
    /// A large object, by OID.
    LargeObject(u32),
}

/// A DROP statement.
#[derive(Debug, Clone, PartialEq)]
pub struct Drop {
    pub kind: ObjectKind,
    /// Whether CONCURRENTLY is specified.
    pub concurrently: bool,
    /// Whether IF EXISTS is specified.
    pub if_exists: bool,
    pub objects: Vec<ObjectReference>,
    /// Whether CASCADE is specified.
    pub cascade: bool,
}

/// ALTER ... RENAME.
#[derive(Debug, Clone, PartialEq)]
pub struct Rename {
    /// The kind of item renamed. [`ObjectKind::Column`], [`ObjectKind::Constraint`],
    /// [`ObjectKind::Attribute`] and [`ObjectKind::DomainConstraint`] mean that a part of `object` is
    /// renamed, not `object` itself.
    pub kind: ObjectKind,
    /// The object kind written after ALTER. It may differ from the actual kind: ALTER TABLE also accepts a
    /// view.
    pub of: ObjectKind,
    /// Whether IF EXISTS is specified.
    pub if_exists: bool,
    /// ONLY: do not rename the column or constraint in child tables.
    pub only: bool,
    pub object: ObjectReference,
    /// The old name of the column, constraint or attribute, if one of these is renamed.
    pub part: Option<String>,
    pub new_name: String,
    /// CASCADE, when renaming an attribute of a composite type.
    pub cascade: bool,
}

/// ALTER ... SET SCHEMA.
#[derive(Debug, Clone, PartialEq)]
pub struct SetSchema {
    pub kind: ObjectKind,
    /// Whether IF EXISTS is specified.
    pub if_exists: bool,
    pub object: ObjectReference,
    /// The new schema.
    pub schema: String,
}

/// ALTER ... OWNER TO.
#[derive(Debug, Clone, PartialEq)]
pub struct SetOwner {
    pub kind: ObjectKind,
    /// Whether IF EXISTS is specified.
    pub if_exists: bool,
    pub object: ObjectReference,
    /// The new owner.
    pub owner: RoleName,
}

/// ALTER ... DEPENDS ON EXTENSION.
#[derive(Debug, Clone, PartialEq)]
pub struct DependsOnExtension {
    pub kind: ObjectKind,
    pub object: ObjectReference,
    /// True for NO DEPENDS ON EXTENSION, which removes the dependency.
    pub no: bool,
    pub extension: String,
}

/// COMMENT ON.
#[derive(Debug, Clone, PartialEq)]
pub struct Comment {
    pub kind: ObjectKind,
    pub object: ObjectReference,
    /// The comment text. `None` removes the comment.
    pub text: Option<String>,
}

/// SECURITY LABEL.
#[derive(Debug, Clone, PartialEq)]
pub struct SecurityLabel {
    /// The label provider named after FOR.
    pub provider: Option<String>,
    pub kind: ObjectKind,
    pub object: ObjectReference,
    /// The label. `None` removes it.
    pub label: Option<String>,
}

/// CREATE TYPE.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateType {
    pub name: ObjectName,
    pub definition: TypeDefinition,
}

/// The form of a CREATE TYPE statement.
#[derive(Debug, Clone, PartialEq)]
pub enum TypeDefinition {
    /// AS ENUM.
    Enum(Vec<String>),
    /// AS (columns).
    Composite(Vec<ColumnDeclaration>),
    /// AS RANGE.
    Range(Vec<DefinitionOption>),
    /// A base type, defined by its I/O functions and other options.
    Base(Vec<DefinitionOption>),
    /// A shell type: only a name, to be defined later.
    Shell,
}

/// ALTER TYPE ... ADD VALUE, RENAME VALUE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlterEnum {
    pub name: ObjectName,
    pub change: EnumChange,
}

/// A change to an enum's labels.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EnumChange {
    /// ADD VALUE.
    Add {
        /// Whether IF NOT EXISTS is specified.
        if_not_exists: bool,
        label: String,
        /// BEFORE (true) or AFTER (false) an existing label. `None` adds the label at the end.
        beside: Option<(bool, String)>,
    },
    /// RENAME VALUE.
    Rename { from: String, to: String },
}

/// ALTER TYPE ... ADD, DROP, ALTER ATTRIBUTE.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterCompositeType {
    pub name: ObjectName,
    /// The changes in the order written.
    pub changes: Vec<AttributeChange>,
}

/// A change to an attribute of a composite type.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum AttributeChange {
    Add { attribute: ColumnDeclaration, cascade: bool },
    Drop { if_exists: bool, name: String, cascade: bool },
    SetType { attribute: ColumnDeclaration, cascade: bool },
}

/// ALTER TYPE ... SET for a base type.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterBaseType {
    pub name: ObjectName,
    /// Options such as RECEIVE and STORAGE. An option set to NONE has no value.
    pub options: Vec<DefinitionOption>,
}

/// CREATE DOMAIN.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateDomain {
    pub name: ObjectName,
    /// The domain's base type.
    pub ty: TypeName,
    pub collation: Option<ObjectName>,
    /// The DEFAULT, NOT NULL, NULL and CHECK clauses in the order written.
    pub constraints: Vec<ColumnConstraint>,
}

/// ALTER DOMAIN, except for the generic RENAME, OWNER TO and SET SCHEMA forms.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterDomain {
    pub name: ObjectName,
    pub change: DomainChange,
}

/// A change to a domain.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum DomainChange {
    SetDefault(Expr),
    DropDefault,
    SetNotNull,
    DropNotNull,
    /// The grammar accepts any table constraint here, but only CHECK is valid for a domain.
    AddConstraint(TableConstraint),
    DropConstraint {
        if_exists: bool,
        name: String,
        cascade: bool,
    },
    ValidateConstraint(String),
}

/// CREATE COLLATION.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateCollation {
    /// Whether IF NOT EXISTS is specified.
    pub if_not_exists: bool,
    pub name: ObjectName,
    /// The existing collation to copy, named after FROM.
    pub from: Option<ObjectName>,
    /// Options such as LOCALE and PROVIDER.
    pub options: Vec<DefinitionOption>,
}

/// CREATE EXTENSION.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CreateExtension {
    /// Whether IF NOT EXISTS is specified.
    pub if_not_exists: bool,
    pub name: String,
    pub schema: Option<String>,
    pub version: Option<String>,
    /// Whether CASCADE is specified.
    pub cascade: bool,
}

/// ALTER EXTENSION ... UPDATE, ADD or DROP.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterExtension {
    pub name: String,
    pub change: ExtensionChange,
}

/// A change to an extension.
#[derive(Debug, Clone, PartialEq)]
pub enum ExtensionChange {
    /// UPDATE TO; `None` for the newest version.
    Update(Option<String>),
    /// ADD: makes the object a member of the extension.
    Add(ObjectKind, ObjectReference),
    /// DROP: removes the object from the extension without dropping it.
    Drop(ObjectKind, ObjectReference),
}
