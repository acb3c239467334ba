//! Publications and subscriptions.

use super::*;

/// An entry in the object list of a publication.
#[derive(Debug, Clone, PartialEq)]
pub enum PublishedObject {
    /// `TABLE name [(columns)] [WHERE (filter)]`.
    Table {
        /// The table, with or without its child tables.
        relation: RelationName,
        /// The column list, which is empty if all columns are published.
        columns: Vec<String>,
        /// The row filter.
        filter: Option<Expr>,
    },
    /// `TABLES IN SCHEMA name`. `None` stands for CURRENT_SCHEMA.
    Schema(Option<String>),
}

/// The syntax tree of CREATE PUBLICATION.
#[derive(Debug, Clone, PartialEq)]
pub struct CreatePublication {
    pub name: String,
    /// Whether FOR ALL TABLES is specified.
    pub all_tables: bool,
    pub objects: Vec<PublishedObject>,
    pub options: Vec<DefinitionOption>,
}

/// How ALTER changes the objects of a publication or the publications of a subscription.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum ListChange {
    Add,
    Set,
    Drop,
}

/// The syntax tree of ALTER PUBLICATION, except RENAME and OWNER TO.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterPublication {
    pub name: String,
    pub change: PublicationChange,
}

/// The action of ALTER PUBLICATION.
#[derive(Debug, Clone, PartialEq)]
pub enum PublicationChange {
    /// `SET (options)`.
    Options(Vec<DefinitionOption>),
    /// ADD, SET or DROP with tables and schemas.
    Objects(ListChange, Vec<PublishedObject>),
}

/// The syntax tree of CREATE SUBSCRIPTION.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateSubscription {
    pub name: String,
    /// The connection string, which may contain a password.
    pub connection: String,
    pub publications: Vec<String>,
    pub options: Vec<DefinitionOption>,
}

/// The syntax tree of ALTER SUBSCRIPTION, except RENAME and OWNER TO.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterSubscription {
    pub name: String,
    pub change: SubscriptionChange,
}

/// The action of ALTER SUBSCRIPTION.
#[derive(Debug, Clone, PartialEq)]
pub enum SubscriptionChange {
    /// `CONNECTION 'string'`.
    Connection(String),
    /// ADD, SET or DROP PUBLICATION, with its options.
    Publications(ListChange, Vec<String>, Vec<DefinitionOption>),
    /// REFRESH PUBLICATION, with its options.
    Refresh(Vec<DefinitionOption>),
    /// ENABLE or DISABLE.
    Enable(bool),
    /// `SET (options)`.
    Options(Vec<DefinitionOption>),
    /// `SKIP (options)`.
    Skip(Vec<DefinitionOption>),
}
