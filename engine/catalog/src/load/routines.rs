//! Loads routines, including operators, casts and rules, and triggers.

use sextant_values::{Datum, SqlError, sqlstate};

use super::Loader;
use crate::broken::DefinitionId;
use crate::model::CatalogSnapshot;
use crate::objects::aggregate::AggregateInfo;
use crate::objects::routine::{DeclaredType, Language, Parameter, ParameterMode, RoutineBody, RoutineInfo};
use crate::objects::routine_row::{self, volatility_from_letter};
use crate::objects::trigger::TriggerInfo;
use crate::stored_expr::from_stored;
use crate::system_tables::SystemRow;
use crate::{CacheSlot, system_tables};

/// Returns the user-defined routines.
pub(super) fn routines(loader: &Loader<'_>, view: &CatalogSnapshot) -> Vec<RoutineInfo> {
    let declared = |oid: u32| DeclaredType::from_oid(oid, view);
    let one = |row: SystemRow<'_>| {
        let damaged = || {
            let cause = SqlError::new(sqlstate::DATA_CORRUPTED, "its row in pg_proc cannot be decoded");
            loader.fail(DefinitionId::Routine(row.oid("oid")), cause);
        };
        routine(&row, &declared, &damaged)
    };
    let others = routine_row::TABLES.into_iter().flat_map(|table| loader.rows(table));
    let others = others.map(|row| routine_row::from_row(&row, &declared));
    loader.rows(&system_tables::PG_PROC).map(one).chain(others).collect()
}

/// Builds a routine from its row in pg_proc. `declared` looks up a type by OID, and `damaged` is called for a part that cannot be decoded.
pub(crate) fn routine(
    row: &SystemRow<'_>,
    declared: &dyn Fn(u32) -> DeclaredType,
    damaged: &dyn Fn(),
) -> RoutineInfo {
    let types = row.text("proallargtypes");
    let types = types.split_ascii_whitespace().filter_map(|oid| oid.parse().ok()).map(declared);
    let (ways, names) = (row.text("proargmodes"), row.texts("proargnames"));
    let mut parameters = Vec::new();
    for ((of, way), name) in types.zip(ways.chars()).zip(names) {
        let way =
            ParameterMode::from_letter(&way.to_string()).ok_or_else(damaged).unwrap_or(ParameterMode::In);
        let name = (!name.is_empty()).then_some(name);
        parameters.push(Parameter { name, way, of, default: None });
    }
    // The defaults belong to the last input parameters.
    let defaults = row.texts("proargdefaults");
    let inputs = parameters.iter_mut().filter(|parameter| parameter.way.is_input()).rev();
    for (parameter, default) in inputs.zip(defaults.iter().rev()) {
        parameter.default = Some(from_stored(default));
    }
    let source = row.text("prosrc");
    let body = match (row.text("prokind").as_str(), row.get("prosqlbody")) {
        ("a", _) => AggregateInfo::from_json(&source, declared).map(Box::new).map(RoutineBody::Aggregate),
        // The row of an operator, cast or rule remains in pg_proc only if it cannot be converted.
        ("o" | "c" | "r", _) => None,
        (_, Datum::Text(text)) => {
            serde_json::from_str(text).ok().map(|(statements, is_return): (Vec<String>, bool)| {
                RoutineBody::Statements(statements.iter().map(|text| from_stored(text)).collect(), is_return)
            })
        }
        _ => Some(RoutineBody::Text(source.clone())),
    };
    let body = body.ok_or_else(damaged).unwrap_or(RoutineBody::Text(source));
    let real = |column: &str| match row.get(column) {
        Datum::Float4(number) => *number,
        _ => 0.0,
    };
    RoutineInfo {
        oid: row.oid("oid"),
        namespace: row.oid("pronamespace"),
        is_procedure: row.text("prokind") == "p",
        language: Language::from_oid(row.oid("prolang")).ok_or_else(damaged).unwrap_or(Language::Sql),
        parameters,
        result: declared(row.oid("prorettype")),
        gives_rows: row.flag("proretset"),
        volatility: volatility_from_letter(&row.text("provolatile")),
        strict: row.flag("proisstrict"),
        definer: row.flag("prosecdef"),
        leakproof: row.flag("proleakproof"),
        parallel: row.text("proparallel"),
        cost: real("procost"),
        rows: real("prorows"),
        settings: row.texts("proconfig"),
        body,
        parsed_body: CacheSlot::default(),
        name: row.text("proname"),
    }
}

pub(super) fn triggers(loader: &Loader<'_>) -> Vec<TriggerInfo> {
    let one = |row: SystemRow<'_>| {
        let (time, each_row, events) = TriggerInfo::decode_tgtype(row.number("tgtype") as i16);
        let text = |column: &str| row.get(column).as_str().map(str::to_owned);
        let timing = (row.flag("tgdeferrable"), row.flag("tginitdeferred"));
        TriggerInfo {
            oid: row.oid("oid"),
            name: row.text("tgname"),
            relation: row.oid("tgrelid"),
            routine: row.oid("tgfoid"),
            time,
            each_row,
            events,
            columns: row.numbers("tgattr").iter().map(|n| (*n - 1).max(0) as usize).collect(),
            args: row.texts("tgargs"),
            condition: text("tgqual").map(|text| from_stored(&text)),
            old_table: text("tgoldtable"),
            new_table: text("tgnewtable"),
            constraint: (row.oid("tgconstraint") != 0).then_some(timing),
            state: row.text("tgenabled"),
        }
    };
    loader.rows(&system_tables::PG_TRIGGER).map(one).collect()
}
