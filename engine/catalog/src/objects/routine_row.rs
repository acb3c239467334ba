//! The rows of operators, casts and rules. In memory these are routines, so that they are resolved and inlined like SQL functions.

use sextant_values::functions::Volatility;
use sextant_values::{Datum, SqlType};

use crate::object_tables::{CASTS, OPERATORS, RULES};
use crate::rows::CatalogRow;
use crate::stored_expr::{from_stored, to_stored};
use crate::system_tables::{SystemRow, SystemTable, json_text, optional_text};
use crate::{
    CAST_ROUTINE_NAME, CacheSlot, CastInfo, DeclaredType, Language, OperatorInfo, PG_CATALOG, Parameter,
    ParameterMode, RoutineBody, RoutineInfo, RuleInfo, TriggerEventSet, routines,
};

/// The tables besides pg_proc whose rows are loaded as routines.
pub(crate) static TABLES: [&SystemTable; 3] = [&OPERATORS, &CASTS, &RULES];

/// Returns the `provolatile` letter.
pub(crate) fn volatility_letter(volatility: Volatility) -> &'static str {
    match volatility {
        Volatility::Immutable => "i",
        Volatility::Stable => "s",
        Volatility::Volatile => "v",
    }
}

pub(crate) fn volatility_from_letter(letter: &str) -> Volatility {
    match letter {
        "i" => Volatility::Immutable,
        "s" => Volatility::Stable,
        _ => Volatility::Volatile,
    }
}

/// Returns a routine's catalog row. Operators, casts and rules have their own tables, and the rest use
/// pg_proc.
pub(crate) fn catalog_row(routine: &RoutineInfo) -> CatalogRow {
    let stored = |text: &Option<String>| optional_text(&text.as_deref().map(to_stored));
    let (table, mut set) = match &routine.body {
        RoutineBody::Operator(operator) => (
            &OPERATORS,
            vec![
                ("oprcall", Datum::text(to_stored(&operator.call))),
                ("oprcom", optional_text(&operator.commutator)),
                ("oprnegate", optional_text(&operator.negator)),
                ("oprrest", optional_text(&operator.restrict)),
                ("oprjoin", optional_text(&operator.join)),
                ("oprcanmerge", Datum::Bool(operator.merges)),
                ("oprcanhash", Datum::Bool(operator.hashes)),
            ],
        ),
        RoutineBody::Cast(cast) => (
            &CASTS,
            vec![
                ("castcall", stored(&cast.call)),
                ("castbinary", Datum::Bool(cast.is_same)),
                ("castcontext", Datum::text(cast.context.to_string())),
            ],
        ),
        RoutineBody::Rule(rule) => (
            &RULES,
            vec![
                ("ev_class", Datum::Oid(rule.relation)),
                ("ev_event", Datum::Int2(rule.event.0)),
                ("is_instead", Datum::Bool(rule.instead)),
                ("ev_qual", stored(&rule.condition)),
                ("ev_action", json_text(rule.actions.iter().map(|text| to_stored(text)).collect::<Vec<_>>())),
                ("ev_enabled", Datum::text(rule.state.as_str())),
                ("ev_columns", json_text(rule.known.clone())),
            ],
        ),
        _ => return routines::pg_proc_row(routine),
    };
    set.extend(signature_columns(table, routine));
    (table, table.build_row(&set))
}

/// Returns the columns of one of [`TABLES`] that do not come from the routine's body.
pub(crate) fn signature_columns(table: &SystemTable, routine: &RoutineInfo) -> Vec<(&'static str, Datum)> {
    let mut inputs = routine.input_oids();
    let (last, first) = (Datum::Oid(inputs.pop().unwrap_or(0)), Datum::Oid(inputs.pop().unwrap_or(0)));
    let volatility = Datum::text(volatility_letter(routine.volatility));
    let mut set = vec![("oid", Datum::Oid(routine.oid))];
    if table.oid == OPERATORS.oid {
        set.extend([
            ("oprname", Datum::text(routine.name.as_str())),
            ("oprnamespace", Datum::Oid(routine.namespace)),
            ("oprleft", first),
            ("oprright", last),
            ("oprresult", Datum::Oid(routine.result.oid)),
            ("oprvolatile", volatility),
        ]);
    } else if table.oid == CASTS.oid {
        set.extend([("castsource", first), ("casttarget", last), ("castvolatile", volatility)]);
    } else {
        set.push(("rulename", Datum::text(routine.rule_name())));
    }
    set
}

/// Returns the routine of a row in one of [`TABLES`], with an empty body. `declared` looks up a type by OID.
pub(crate) fn signature_of(row: &SystemRow<'_>, declared: &dyn Fn(u32) -> DeclaredType) -> RoutineInfo {
    let parameters = |columns: [&str; 2]| {
        let types = columns.map(|column| row.oid(column)).into_iter().filter(|oid| *oid != 0).map(declared);
        types.map(|of| Parameter { name: None, way: ParameterMode::In, of, default: None }).collect()
    };
    let common = RoutineInfo {
        oid: row.oid("oid"),
        namespace: PG_CATALOG,
        name: String::new(),
        is_procedure: false,
        language: Language::Sql,
        parameters: Vec::new(),
        result: DeclaredType { ty: SqlType::VOID, oid: SqlType::VOID.oid },
        gives_rows: false,
        volatility: Volatility::Volatile,
        strict: false,
        definer: false,
        leakproof: false,
        parallel: "s".to_owned(),
        cost: 1.0,
        rows: 0.0,
        settings: Vec::new(),
        body: RoutineBody::Text(String::new()),
        parsed_body: CacheSlot::default(),
    };
    if row.table.oid == OPERATORS.oid {
        RoutineInfo {
            namespace: row.oid("oprnamespace"),
            name: row.text("oprname"),
            parameters: parameters(["oprleft", "oprright"]),
            result: declared(row.oid("oprresult")),
            volatility: volatility_from_letter(&row.text("oprvolatile")),
            ..common
        }
    } else if row.table.oid == CASTS.oid {
        RoutineInfo {
            name: CAST_ROUTINE_NAME.to_owned(),
            parameters: parameters(["castsource", "casttarget"]),
            result: declared(row.oid("casttarget")),
            volatility: volatility_from_letter(&row.text("castvolatile")),
            ..common
        }
    } else {
        let name = RuleInfo::routine_name(row.oid("ev_class"), &row.text("rulename"));
        RoutineInfo { name, parallel: "u".to_owned(), ..common }
    }
}

/// Returns the routine of a row in one of [`TABLES`].
pub(crate) fn from_row(row: &SystemRow<'_>, declared: &dyn Fn(u32) -> DeclaredType) -> RoutineInfo {
    let stored = |column: &str| row.get(column).as_str().map(from_stored);
    let body = if row.table.oid == OPERATORS.oid {
        RoutineBody::Operator(Box::new(OperatorInfo {
            call: from_stored(&row.text("oprcall")),
            commutator: row.optional_text("oprcom"),
            negator: row.optional_text("oprnegate"),
            restrict: row.optional_text("oprrest"),
            join: row.optional_text("oprjoin"),
            merges: row.flag("oprcanmerge"),
            hashes: row.flag("oprcanhash"),
        }))
    } else if row.table.oid == CASTS.oid {
        RoutineBody::Cast(Box::new(CastInfo {
            call: stored("castcall"),
            is_same: row.flag("castbinary"),
            context: row.text("castcontext").chars().next().unwrap_or('e'),
        }))
    } else {
        RoutineBody::Rule(Box::new(RuleInfo {
            relation: row.oid("ev_class"),
            event: TriggerEventSet(row.number("ev_event") as i16),
            instead: row.flag("is_instead"),
            condition: stored("ev_qual"),
            actions: row.texts("ev_action").iter().map(|text| from_stored(text)).collect(),
            state: row.text("ev_enabled"),
            known: row.texts("ev_columns"),
        }))
    };
    RoutineInfo { body, ..signature_of(row, declared) }
}
