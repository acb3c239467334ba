//! Describes to event triggers the statements that change no definition: COMMENT and those on privileges.

use sextant_catalog::{CatalogSnapshot, EventObject, ObjectAddress, ObjectId};
use sextant_parser::ast::{Grant, GrantTarget, ObjectKind, Statement};
use sextant_values::SqlResult;

use super::Ddl;

/// The types of the objects that can have a comment, as `pg_identify_object` spells them.
const COMMENTED_TYPES: [&str; 33] = [
    "aggregate",
    "cast",
    "collation",
    "domain constraint",
    "extension",
    "foreign table",
    "foreign table column",
    "foreign-data wrapper",
    "function",
    "index",
    "materialized view",
    "materialized view column",
    "operator",
    "policy",
    "procedure",
    "publication",
    "rule",
    "schema",
    "sequence",
    "server",
    "statistics object",
    "subscription",
    "table",
    "table column",
    "table constraint",
    "text search configuration",
    "text search dictionary",
    "text search parser",
    "text search template",
    "trigger",
    "type",
    "view",
    "view column",
];

fn granted_kind(grant: &Grant) -> ObjectKind {
    match &grant.on {
        GrantTarget::Objects(kind, _) | GrantTarget::AllInSchemas(kind, _) | GrantTarget::Later(kind) => {
            *kind
        }
    }
}

/// Whether a COMMENT, GRANT or REVOKE concerns an object for which no event trigger fires.
pub(super) fn is_about_shared_object(statement: &Statement) -> bool {
    use ObjectKind as K;
    let kind = match statement {
        Statement::Comment(comment) => comment.kind,
        Statement::Grant(grant) => granted_kind(grant),
        Statement::GrantRole(_) => K::Role,
        _ => return false,
    };
    matches!(kind, K::Database | K::Role | K::Tablespace | K::Parameter | K::EventTrigger)
}

/// Returns an entry that has only a type, as PostgreSQL reports a change of privileges.
fn without_address(object_type: &'static str) -> EventObject {
    EventObject {
        object_key: (0, 0, 0),
        object_type,
        address_names: Vec::new(),
        identity: String::new(),
        argument_types: Vec::new(),
    }
}

/// Returns the name that an identifier of `pg_identify_object` stands for.
fn unquoted(identifier: &str) -> String {
    match identifier.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(inner) => inner.replace("\"\"", "\""),
        None => identifier.to_owned(),
    }
}

fn describe_commented(on: ObjectAddress, kind: ObjectKind, view: &CatalogSnapshot) -> Option<EventObject> {
    let object_key = on.object_key();
    let oid = object_key.1;
    // Casts, operators and rules have the addresses of routines.
    let object = match kind {
        ObjectKind::Cast => ObjectId::Cast(oid),
        ObjectKind::Operator => ObjectId::Operator(oid),
        ObjectKind::Rule => ObjectId::Rule(view.routine(oid)?.rule()?.relation, oid),
        ObjectKind::LargeObject => {
            return Some(EventObject {
                object_key,
                identity: oid.to_string(),
                ..without_address("large object")
            });
        }
        _ => view.object_by_key(object_key)?,
    };
    let found = view.identify_object(object)?;
    let object_type = COMMENTED_TYPES.into_iter().find(|name| *name == found.object_type)?;
    Some(EventObject {
        object_key: object.object_key(),
        address_names: found.schema.as_deref().map(unquoted).into_iter().collect(),
        identity: found.identity,
        ..without_address(object_type)
    })
}

impl Ddl<'_> {
    /// Returns what `pg_event_trigger_ddl_commands` lists for such a statement, which has just run.
    pub(super) async fn event_subject(&mut self, statement: &Statement) -> SqlResult<Option<EventObject>> {
        Ok(match statement {
            Statement::Comment(comment) => {
                let on = Box::pin(self.commented_object(comment)).await?;
                describe_commented(on, comment.kind, &self.view())
            }
            Statement::SecurityLabel(label) => {
                let (table, n) = Box::pin(self.labelled_column(label)).await?;
                describe_commented(ObjectAddress::Relation(table, n as i32 + 1), label.kind, &self.view())
            }
            Statement::Grant(grant) => Some(without_address(granted_kind(grant).sql_keywords())),
            Statement::AlterDefaultPrivileges(alter) => {
                Some(without_address(match granted_kind(&alter.grant) {
                    ObjectKind::Table => "TABLES",
                    ObjectKind::Sequence => "SEQUENCES",
                    ObjectKind::Type => "TYPES",
                    ObjectKind::Schema => "SCHEMAS",
                    _ => "FUNCTIONS",
                }))
            }
            _ => None,
        })
    }
}
