//! Parses routine bodies, once per definition, and caches the result with the definition.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use sextant_catalog::stored_expr::{mark_as_stored, parse_stored_expression, split_body_statement};
use sextant_catalog::{Language, NameResolver, RoutineBody, RoutineInfo, ViewReference};
use sextant_parser::{build, mark_escape_strings, plpgsql, walk_statement};
use sextant_values::{SqlError, SqlResult, SqlType};

use crate::parse::{parse, refuse_reserved_names};
use crate::variables::{ROUTINE_LABEL, ValueDomain, VariableScope, VariableType, Variables, is_polymorphic};
use crate::{ParsedStatement, SessionContext};

/// The parsed body of a routine.
pub struct ParsedBody {
    /// A unique ID, under which the plans of the body's statements are cached.
    pub plan_cache_id: u64,
    pub kind: BodyKind,
    /// Whether the body's language can end a transaction.
    #[deprecated(since = "0.4.0", note = "only running a body shows whether it ends a transaction")]
    pub may_end_transaction: bool,
    /// The objects that the names in a SQL-standard body resolved to when the routine was created.
    references: Option<Arc<[ViewReference]>>,
    /// The text that was parsed, if it is not the routine's own.
    rewritten_text: Option<String>,
}

/// The parsed forms of one definition.
struct Readings {
    standard: SqlResult<Arc<ParsedBody>>,
    /// The form for `standard_conforming_strings = off`, if that can differ.
    with_escapes: Option<OnceLock<SqlResult<Arc<ParsedBody>>>>,
}

const CONFORMING_STRINGS: &str = "standard_conforming_strings";

/// Whether a valid value of a boolean setting is false.
fn is_off(value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    value.starts_with(['f', 'n', '0']) || value.starts_with("of")
}

impl SessionContext {
    /// Whether `standard_conforming_strings` is off.
    pub fn has_backslash_escapes(&self) -> bool {
        self.setting(CONFORMING_STRINGS).is_some_and(|value| is_off(&value))
    }

    /// Rewrites SQL that the session passes as a string, so that [`parse`] reads it as the session means it.
    pub fn with_conforming_strings(&self, sql: String) -> String {
        if sql.contains('\\') && self.has_backslash_escapes() { mark_escape_strings(&sql) } else { sql }
    }
}

pub enum BodyKind {
    Sql(Vec<ParsedStatement>),
    Block(plpgsql::Function),
}

static NEXT_BODY_NUMBER: AtomicU64 = AtomicU64::new(0);

impl ParsedBody {
    fn new(kind: BodyKind) -> ParsedBody {
        let number = NEXT_BODY_NUMBER.fetch_add(1, Ordering::Relaxed);
        let may_end_transaction = matches!(kind, BodyKind::Block(_));
        #[expect(deprecated, reason = "release 0.3.0 exported the field")]
        ParsedBody {
            plan_cache_id: number,
            kind,
            may_end_transaction,
            references: None,
            rewritten_text: None,
        }
    }

    /// Returns the text to which the positions in the tree refer, if it is not the routine's own.
    pub fn rewritten_text(&self) -> Option<&str> {
        self.rewritten_text.as_deref()
    }

    fn with_escapes(text: &str, language: Language) -> SqlResult<Arc<ParsedBody>> {
        let text = mark_escape_strings(text);
        let kind = match language {
            Language::PlPgSql => BodyKind::Block(parse_block(&text)?),
            _ => BodyKind::Sql(parse(&text)?),
        };
        Ok(Arc::new(ParsedBody { rewritten_text: Some(text), ..ParsedBody::new(kind) }))
    }

    /// Builds the body of an operator or cast from its stored call. Without a call, it returns its argument.
    fn from_call(call: Option<&str>) -> SqlResult<Arc<ParsedBody>> {
        let value = call.map_or(Ok(build::parameter(1)), parse_stored_expression)?;
        let statement = crate::parse::from_tree(build::select_value(value))?;
        Ok(Arc::new(ParsedBody::new(BodyKind::Sql(vec![statement]))))
    }

    /// Parses statements that were bound when their routine was created.
    fn from_stored(texts: &[String]) -> SqlResult<Arc<ParsedBody>> {
        let (mut statements, mut references) = (Vec::new(), Vec::new());
        for text in texts {
            let (sql, recorded) = split_body_statement(text);
            statements.extend(crate::parse::parse_generated(sql)?);
            references.extend(recorded);
        }
        for tree in statements.iter_mut().filter_map(|statement| statement.tree.as_mut()) {
            walk_statement(Arc::make_mut(tree), &mut mark_as_stored);
        }
        let references = (!references.is_empty()).then(|| references.into());
        Ok(Arc::new(ParsedBody { references, ..ParsedBody::new(BodyKind::Sql(statements)) }))
    }
}

/// Returns what the names in a routine's SQL-standard body resolved to when it was created.
pub(crate) fn recorded_references(routine: &RoutineInfo) -> Option<Arc<[ViewReference]>> {
    match routine.body {
        RoutineBody::Statements(..) => parsed_body(routine).ok()?.references.clone(),
        _ => None,
    }
}

/// Returns the parsed body of a routine, parsing it on first use.
pub fn parsed_body(routine: &RoutineInfo) -> SqlResult<Arc<ParsedBody>> {
    readings(routine).standard.clone()
}

/// Like [`parsed_body`], but reads the strings in the body as a call from `ctx` does.
pub fn parsed_body_for(routine: &RoutineInfo, ctx: &SessionContext) -> SqlResult<Arc<ParsedBody>> {
    let has_escapes = || {
        let own = routine.set_clauses().find(|(name, _)| name.eq_ignore_ascii_case(CONFORMING_STRINGS));
        own.map_or_else(|| ctx.has_backslash_escapes(), |(_, value)| is_off(value))
    };
    let all = readings(routine);
    match (&all.with_escapes, &routine.body) {
        (Some(parsed), RoutineBody::Text(text)) if has_escapes() => {
            parsed.get_or_init(|| ParsedBody::with_escapes(text, routine.language)).clone()
        }
        _ => all.standard.clone(),
    }
}

fn readings(routine: &RoutineInfo) -> &Readings {
    routine.parsed_body.get_or_init(|| {
        let has_backslash = matches!(&routine.body, RoutineBody::Text(text) if text.contains('\\'));
        let with_escapes = (has_backslash && !routine.is_builtin()).then(OnceLock::new);
        Readings { standard: parse_body(routine), with_escapes }
    })
}

pub fn parse_body(routine: &RoutineInfo) -> SqlResult<Arc<ParsedBody>> {
    match (&routine.body, routine.language) {
        (RoutineBody::Aggregate(_) | RoutineBody::Rule(_), _) => {
            let what = routine.kind_name();
            Err(SqlError::internal(format!("{what} \"{}\" was called as a function", routine.name)))
        }
        (RoutineBody::Operator(of), _) => ParsedBody::from_call(Some(&of.call)),
        (RoutineBody::Cast(of), _) => ParsedBody::from_call(of.call.as_deref()),
        (RoutineBody::Text(_), Language::Internal) => ParsedBody::from_stored(&[]),
        (RoutineBody::Text(text), Language::PlPgSql) => parse_plpgsql_block(text),
        (RoutineBody::Text(text), Language::Sql) => {
            parse(text).map(|all| Arc::new(ParsedBody::new(BodyKind::Sql(all))))
        }
        (RoutineBody::Statements(texts, _), _) => ParsedBody::from_stored(texts),
    }
}

/// Parses a PL/pgSQL body. The position of an error refers to `text`.
pub fn parse_plpgsql_block(text: &str) -> SqlResult<Arc<ParsedBody>> {
    Ok(Arc::new(ParsedBody::new(BodyKind::Block(parse_block(text)?))))
}

fn parse_block(text: &str) -> SqlResult<plpgsql::Function> {
    refuse_reserved_names(text, false)?;
    let refused = |error: sextant_parser::SyntaxError| {
        let position = error.at.and_then(|at| crate::parse::char_position(text, at));
        position.into_iter().fold(SqlError::new(error.code.sqlstate(), error.message), SqlError::position)
    };
    plpgsql::parse(text).map_err(refused)
}

impl Variables {
    /// Returns a routine's arguments as variables, accessible by name and by number.
    pub fn from_arguments(routine: &RoutineInfo, types: &[SqlType], names: &NameResolver<'_>) -> Variables {
        use sextant_values::TypeCatalog;
        let of = |ty: &SqlType| match names.row_shape(ty.oid).filter(|_| ty.is_composite()) {
            Some(shape) => VariableType::Row(shape),
            None => VariableType::Value(*ty),
        };
        let named = routine.inputs().enumerate().filter_map(|(n, input)| Some((input.name.clone()?, n)));
        let references = recorded_references(routine);
        let recorded = references
            .iter()
            .flat_map(|all| all.iter())
            .find_map(|one| one.written.strip_prefix(ROUTINE_LABEL));
        let label = Some(recorded.unwrap_or(&routine.name).to_owned());
        let scope = VariableScope { label, variables: named.collect() };
        Variables {
            scopes: vec![scope],
            types: types.iter().map(of).collect(),
            domains: routine
                .inputs()
                .map(|input| match &input.of {
                    of if is_polymorphic(of.ty) => ValueDomain::Unknown,
                    of if of.oid == of.ty.oid => ValueDomain::Base,
                    of => ValueDomain::Of(of.defining_oid()),
                })
                .collect(),
            argument_indexes: (0..types.len()).collect(),
            conflict_resolution: sextant_parser::plpgsql::VariableConflict::Column,
            transition_tables: Vec::new(),
            resolved_references: references,
        }
    }
}
