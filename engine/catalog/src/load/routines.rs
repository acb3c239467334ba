//! Loads routines and triggers from pg_proc and pg_trigger.

use sextant_values::functions::Volatility;
use sextant_values::{Datum, SqlError, SqlType, sqlstate};

use super::{Loader, list};
use crate::broken::DefinitionId;
use crate::model::CatalogSnapshot;
use crate::objects::aggregate::AggregateInfo;
use crate::objects::cast::CastInfo;
use crate::objects::operator::OperatorInfo;
use crate::objects::routine::{DeclaredType, Language, Parameter, ParameterMode, RoutineBody, RoutineInfo};
use crate::objects::rule::RuleInfo;
use crate::objects::trigger::TriggerInfo;
use crate::stored_expr::from_stored;
use crate::system_tables::SystemRow;
use crate::{CacheSlot, system_tables};

/// Returns the user-defined routines.
pub(super) fn routines(loader: &Loader<'_>, view: &CatalogSnapshot) -> Vec<RoutineInfo> {
    let declared = |oid: u32| {
        let of_user = view.type_info(oid).map(|info| info.value_type());
        DeclaredType {
            ty: of_user.or_else(|| SqlType::from_stored_oid(oid)).unwrap_or(SqlType::from_oid_unchecked(oid)),
            oid,
        }
    };
    let one = |row: SystemRow<'_>| {
        let name = row.text("proname");
        let damaged = || {
            let cause = SqlError::new(sqlstate::DATA_CORRUPTED, "its row in pg_proc cannot be decoded");
            loader.fail(DefinitionId::Routine(row.oid("oid")), cause);
        };
        let types = row.text("proallargtypes");
        let types = types.split_ascii_whitespace().filter_map(|oid| oid.parse().ok()).map(declared);
        let (ways, names) = (row.text("proargmodes"), list(&row, "proargnames"));
        let mut parameters = Vec::new();
        for ((of, way), name) in types.zip(ways.chars()).zip(names) {
            let way =
                ParameterMode::from_letter(&way.to_string()).ok_or_else(damaged).unwrap_or(ParameterMode::In);
            let name = (!name.is_empty()).then_some(name);
            parameters.push(Parameter { name, way, of, default: None });
        }
        // The defaults belong to the last input parameters.
        let defaults = list(&row, "proargdefaults");
        let inputs = parameters.iter_mut().filter(|parameter| parameter.way.is_input()).rev();
        for (parameter, default) in inputs.zip(defaults.iter().rev()) {
            parameter.default = Some(from_stored(default));
        }
        let source = row.text("prosrc");
        let body = match (row.text("prokind").as_str(), row.get("prosqlbody")) {
            ("a", _) => {
                AggregateInfo::from_json(&source, &declared).map(Box::new).map(RoutineBody::Aggregate)
            }
            ("c", _) => CastInfo::from_json(&source).map(Box::new).map(RoutineBody::Cast),
            ("r", _) => RuleInfo::from_json(&source).map(Box::new).map(RoutineBody::Rule),
            ("o", _) => OperatorInfo::from_json(&source).map(Box::new).map(RoutineBody::Operator),
            (_, Datum::Text(text)) => {
                serde_json::from_str(text).ok().map(|(statements, is_return): (Vec<String>, bool)| {
                    RoutineBody::Statements(
                        statements.iter().map(|text| from_stored(text)).collect(),
                        is_return,
                    )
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
            volatility: match row.text("provolatile").as_str() {
                "i" => Volatility::Immutable,
                "s" => Volatility::Stable,
                _ => Volatility::Volatile,
            },
            strict: row.flag("proisstrict"),
            definer: row.flag("prosecdef"),
            leakproof: row.flag("proleakproof"),
            parallel: row.text("proparallel"),
            cost: real("procost"),
            rows: real("prorows"),
            settings: list(&row, "proconfig"),
            body,
            program: CacheSlot::default(),
            name,
        }
    };
    loader.rows(&system_tables::PG_PROC).map(one).collect()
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
            args: list(&row, "tgargs"),
            condition: text("tgqual").map(|text| from_stored(&text)),
            old_table: text("tgoldtable"),
            new_table: text("tgnewtable"),
            constraint: (row.oid("tgconstraint") != 0).then_some(timing),
            state: row.text("tgenabled"),
        }
    };
    loader.rows(&system_tables::PG_TRIGGER).map(one).collect()
}
