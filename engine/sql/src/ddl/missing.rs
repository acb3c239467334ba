//! Errors and notices for objects that do not exist, including DROP of unsupported object kinds, which scripts issue with IF
//! EXISTS.

use sextant_catalog::identifiers;
use sextant_parser::ast::{FunctionSignature, ObjectKind, ObjectName, ObjectReference, TypeName};
use sextant_query::bind::undefined_table;
use sextant_session::Notice;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Ddl;

/// Returns the name of an object kind as used in messages.
fn word(kind: ObjectKind) -> String {
    match kind {
        ObjectKind::ForeignDataWrapper => "foreign-data wrapper".to_owned(),
        ObjectKind::Statistics => "statistics object".to_owned(),
        other => other.sql_keywords().to_lowercase(),
    }
}

impl Ddl<'_> {
    /// Returns `error`, or turns it into a "skipping" notice if `skip` is set.
    pub(super) fn skip_or_fail(&mut self, error: SqlError, skip: bool) -> SqlResult<()> {
        if !skip {
            return Err(error);
        }
        self.notices.push(Notice::new(format!("{}, skipping", error.message)));
        Ok(())
    }

    /// Like `skip_or_fail`, for an object that belongs to a relation. Also skips if the relation itself is missing.
    pub(super) fn skip_missing_on(&mut self, error: SqlError, skip: bool) -> SqlResult<()> {
        let is_missing = matches!(error.sqlstate, sqlstate::UNDEFINED_OBJECT | sqlstate::UNDEFINED_TABLE);
        if !(skip && is_missing) {
            return Err(error);
        }
        // PostgreSQL's notice says "relation" where its error says "table".
        self.skip_or_fail(
            SqlError::new(error.sqlstate, error.message.replacen("\" for table \"", "\" for relation \"", 1)),
            true,
        )
    }

    pub(super) fn missing(&mut self, kind: ObjectKind, object: &ObjectReference) -> SqlResult<SqlError> {
        let undefined = |message: String| SqlError::new(sqlstate::UNDEFINED_OBJECT, message);
        Ok(match object {
            ObjectReference::Name(name) => {
                let code = match kind {
                    ObjectKind::ForeignTable => sqlstate::UNDEFINED_TABLE,
                    _ => sqlstate::UNDEFINED_OBJECT,
                };
                let shown = identifiers::display_name(name);
                let encoding = if kind == ObjectKind::Collation { " for encoding \"UTF8\"" } else { "" };
                SqlError::new(code, format!("{} \"{shown}\"{encoding} does not exist", word(kind)))
            }
            ObjectReference::Function(signature) => self.missing_function(kind, signature)?,
            ObjectReference::On { name, relation } => self.missing_on(kind, name, relation)?,
            ObjectReference::Using(name, method) => undefined(format!(
                "{} \"{}\" does not exist for access method \"{method}\"",
                word(kind),
                identifiers::display_name(name)
            )),
            ObjectReference::Cast(from, to) => {
                let (from, to) = (self.routine_type(from)?, self.routine_type(to)?);
                let (from, to) = (self.cast_side(from)?, self.cast_side(to)?);
                undefined(format!("cast from type {from} to type {to} does not exist"))
            }
            _ => return Err(SqlError::unsupported(format!("DROP {}", kind.sql_keywords()))),
        })
    }

    pub(super) fn missing_function(
        &mut self,
        kind: ObjectKind,
        signature: &FunctionSignature,
    ) -> SqlResult<SqlError> {
        let name = identifiers::display_name(&signature.name);
        let Some(args) = signature.input_types() else {
            let message = format!("could not find a {} named \"{name}\"", word(kind));
            return Ok(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message));
        };
        let types = args.into_iter().map(|arg| self.type_shown(arg)).collect::<SqlResult<Vec<String>>>()?;
        let types = match &types[..] {
            [] if kind == ObjectKind::Aggregate => "*".to_owned(),
            types => types.join(", "),
        };
        let message = format!("{} {name}({types}) does not exist", word(kind));
        Ok(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message))
    }

    fn missing_on(&mut self, kind: ObjectKind, name: &str, relation: &ObjectName) -> SqlResult<SqlError> {
        if self.find(relation)?.is_none() {
            return Ok(undefined_table(relation));
        }
        let of = if kind == ObjectKind::Rule { "relation" } else { "table" };
        let message = format!("{} \"{name}\" for {of} \"{}\" does not exist", word(kind), relation.name());
        Ok(SqlError::new(sqlstate::UNDEFINED_OBJECT, message))
    }

    pub(super) fn type_shown(&mut self, name: &TypeName) -> SqlResult<String> {
        let binder = self.binder()?;
        Ok(binder.type_display_name(binder.resolve_type_name(name)?.ty))
    }
}

/// Returns the command tag for dropping an object of this kind, such as `DROP FUNCTION`.
pub(super) fn drop_tag(kind: ObjectKind) -> &'static str {
    use ObjectKind as K;
    match kind {
        K::AccessMethod => "DROP ACCESS METHOD",
        K::Aggregate => "DROP AGGREGATE",
        K::Cast => "DROP CAST",
        K::Collation => "DROP COLLATION",
        K::Conversion => "DROP CONVERSION",
        K::Domain => "DROP DOMAIN",
        K::EventTrigger => "DROP EVENT TRIGGER",
        K::Extension => "DROP EXTENSION",
        K::ForeignDataWrapper => "DROP FOREIGN DATA WRAPPER",
        K::ForeignTable => "DROP FOREIGN TABLE",
        K::Function => "DROP FUNCTION",
        K::Index => "DROP INDEX",
        K::Language => "DROP LANGUAGE",
        K::MaterializedView => "DROP MATERIALIZED VIEW",
        K::Operator => "DROP OPERATOR",
        K::OperatorClass => "DROP OPERATOR CLASS",
        K::OperatorFamily => "DROP OPERATOR FAMILY",
        K::Policy => "DROP POLICY",
        K::Procedure => "DROP PROCEDURE",
        K::Publication => "DROP PUBLICATION",
        K::Routine => "DROP ROUTINE",
        K::Rule => "DROP RULE",
        K::Schema => "DROP SCHEMA",
        K::Sequence => "DROP SEQUENCE",
        K::Server => "DROP SERVER",
        K::Statistics => "DROP STATISTICS",
        K::Subscription => "DROP SUBSCRIPTION",
        K::Table => "DROP TABLE",
        K::TextSearchConfiguration => "DROP TEXT SEARCH CONFIGURATION",
        K::TextSearchDictionary => "DROP TEXT SEARCH DICTIONARY",
        K::TextSearchParser => "DROP TEXT SEARCH PARSER",
        K::TextSearchTemplate => "DROP TEXT SEARCH TEMPLATE",
        K::Transform => "DROP TRANSFORM",
        K::Trigger => "DROP TRIGGER",
        K::Type => "DROP TYPE",
        K::View => "DROP VIEW",
        _ => "DROP",
    }
}
