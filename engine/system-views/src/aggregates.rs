//! The `pg_aggregate` and `pg_operator` catalogs.

use sextant_catalog::{
    AggregateFunctions, AggregateInfo, ObjectAddress, PG_CATALOG, RoutineInfo, operators, rows, stored_expr,
};
use sextant_expr::aggregates;
use sextant_expr::aggregates::InputOrder;
use sextant_functions::procedures;
use sextant_parser::ast::ExprKind;
use sextant_values::{Datum, SqlResult, SqlType};

use super::{Definition, SystemRelation, SystemScanContext, char};

pub(super) const ALL: &[Definition] = &[
    (
        2600,
        "pg_aggregate",
        "aggfnoid regproc, aggkind char, aggnumdirectargs int2, aggtransfn regproc, aggfinalfn regproc, aggcombinefn regproc, \
         aggserialfn regproc, aggdeserialfn regproc, aggmtransfn regproc, aggminvtransfn regproc, aggmfinalfn regproc, \
         aggfinalextra bool, aggmfinalextra bool, aggfinalmodify char, aggmfinalmodify char, aggsortop oid, aggtranstype oid, \
         aggtransspace int4, aggmtranstype oid, aggmtransspace int4, agginitval text, aggminitval text",
        of_aggregates,
    ),
    (
        2617,
        "pg_operator",
        "oid oid, oprname name, oprnamespace oid, oprowner oid, oprkind char, oprcanmerge bool, oprcanhash bool, \
         oprleft oid, oprright oid, oprresult oid, oprcom oid, oprnegate oid, oprcode regproc, oprrest regproc, \
         oprjoin regproc",
        of_operators,
    ),
];

/// Returns the function OID and the argument count of a stored call expression. A built-in function is stored
/// by name, so the types of the first arguments choose among its overloads.
fn stored_call_target(text: &str, types: &[u32]) -> (u32, usize) {
    let Ok(tree) = stored_expr::parse_stored_expression(text) else { return (0, 0) };
    let ExprKind::Call(call) = &tree.kind else { return (0, 0) };
    let fit = |args: &[SqlType]| {
        (args.len() == call.args.len(), args.iter().zip(types).filter(|(ty, oid)| ty.oid == **oid).count())
    };
    let overloads = procedures::named(call.name.name()).iter().rev();
    let systems = || overloads.max_by_key(|known| fit(&known.args)).map_or(0, |known| known.oid);
    (stored_expr::routine_oid_in_name(&call.name).unwrap_or_else(systems), call.args.len())
}

/// Returns the function OID of a stored call, or 0 if there is none.
pub(super) fn function(text: Option<&String>, types: &[u32]) -> Datum {
    Datum::Oid(text.map_or(0, |text| stored_call_target(text, types).0))
}

fn builtin_aggregates(relation: &SystemRelation) -> Vec<Vec<Datum>> {
    let systems = procedures::all().filter(|known| known.prokind == "a").map(|known| {
        let takes = aggregates::overloads(&known.name).first().map(|of| of.run.input_order);
        let (kind, direct) = match takes {
            Some(InputOrder::OrderedSet(direct)) => ("o", direct as i16),
            Some(InputOrder::Hypothetical) => ("h", 1),
            _ => ("n", 0),
        };
        relation.row(&[
            ("aggfnoid", Datum::Oid(known.oid)),
            ("aggkind", char(kind)),
            ("aggnumdirectargs", Datum::Int2(direct)),
            ("aggfinalmodify", char("r")),
            ("aggmfinalmodify", char("r")),
        ])
    });
    systems.collect()
}

fn of_aggregates(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let systems = seen
        .builtin_rows_with_extensions(builtin_aggregates, |oid| procedures::by_oid(oid)?.extension())
        .into_iter();
    let made = seen.routines().filter_map(|routine| Some((routine, routine.aggregate()?)));
    Ok(systems.chain(made.map(|(routine, of)| made_row(relation, routine, of))).collect())
}

fn made_row(relation: &SystemRelation, routine: &RoutineInfo, of: &AggregateInfo) -> Vec<Datum> {
    let text = |text: &Option<String>| text.as_deref().map_or(Datum::Null, Datum::text);
    // FINALFUNC_EXTRA is inferred from the final function having extra arguments after the state.
    let given = 1 + of.direct.map_or(0, |(count, _)| count);
    let sees_types = |steps: &AggregateFunctions| {
        steps.finish.as_ref().is_some_and(|call| stored_call_target(call, &[]).1 > given)
    };
    let sort_operator = of.sort_operator.as_ref().and_then(|symbol| {
        let side = routine.inputs().next()?.of.ty;
        operators::find_exact(symbol, &[side, side]).map(|operator| operator.oid)
    });
    let step = |call: Option<&String>, steps: &AggregateFunctions| {
        function(call, &[vec![steps.state.oid], routine.input_oids()].concat())
    };
    let mut row = vec![
        ("aggfnoid", Datum::Oid(routine.oid)),
        (
            "aggkind",
            char(match of.direct {
                None => "n",
                Some((_, false)) => "o",
                Some((_, true)) => "h",
            }),
        ),
        ("aggnumdirectargs", Datum::Int2(of.direct.map_or(0, |(count, _)| count as i16))),
        ("aggtransfn", step(Some(&of.plain.transition), &of.plain)),
        ("aggfinalfn", step(of.plain.finish.as_ref(), &of.plain)),
        ("aggcombinefn", step(of.parts[0].as_ref(), &of.plain)),
        ("aggfinalextra", Datum::Bool(sees_types(&of.plain))),
        ("aggfinalmodify", char(&of.plain.modify)),
        ("aggmfinalmodify", char(of.moving.as_ref().map_or("r", |moving| moving.modify.as_str()))),
        ("aggsortop", Datum::Oid(sort_operator.unwrap_or(0))),
        ("aggtranstype", Datum::Oid(of.plain.state.oid)),
        ("aggtransspace", Datum::Int4(of.plain.space)),
        ("agginitval", text(&of.plain.initial)),
    ];
    if let Some(moving) = &of.moving {
        row.extend([
            ("aggmtransfn", step(Some(&moving.transition), moving)),
            ("aggminvtransfn", step(moving.inverse.as_ref(), moving)),
            ("aggmfinalfn", step(moving.finish.as_ref(), moving)),
            ("aggmfinalextra", Datum::Bool(sees_types(moving))),
            ("aggmtranstype", Datum::Oid(moving.state.oid)),
            ("aggmtransspace", Datum::Int4(moving.space)),
            ("aggminitval", text(&moving.initial)),
        ]);
    }
    relation.row(&row)
}

/// Returns the `oprkind` of an operator with this number of operands.
fn kind(sides: usize) -> Datum {
    char(if sides == 2 { "b" } else { "l" })
}

fn builtin_operators(relation: &SystemRelation) -> Vec<Vec<Datum>> {
    let systems = operators::all().iter().chain(operators::extension_operators());
    let systems = systems.map(|operator| {
        let types: Vec<u32> = operator.operand_types.iter().map(|side| side.oid).collect();
        let (left, right) = sides(&types);
        relation.row(&[
            ("oid", Datum::Oid(operator.oid)),
            ("oprname", Datum::text(operator.symbol)),
            ("oprnamespace", Datum::Oid(PG_CATALOG)),
            ("oprowner", Datum::Oid(rows::BOOTSTRAP_OWNER)),
            ("oprkind", kind(operator.operand_types.len())),
            ("oprcanmerge", Datum::Bool(operator.can_merge)),
            ("oprcanhash", Datum::Bool(operator.can_hash)),
            ("oprleft", left),
            ("oprright", right),
            ("oprresult", Datum::Oid(operator.result_type.oid)),
            ("oprcom", Datum::Oid(operator.commutator_oid)),
            ("oprnegate", Datum::Oid(operator.negator_oid)),
            ("oprcode", Datum::Oid(procedures::of_operator(operator))),
        ])
    });
    systems.collect()
}

fn of_operators(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let systems = seen
        .builtin_rows_with_extensions(builtin_operators, |oid| operators::by_oid(oid)?.extension)
        .into_iter();
    let made = seen.routines().filter_map(|routine| {
        let (of, types) = (routine.operator()?, routine.input_oids());
        let (left, right) = sides(&types);
        let other = |symbol: &Option<String>, reversed: bool| {
            let mut types = types.clone();
            if reversed {
                types.reverse();
            }
            let named = seen.view.routines_named(symbol.as_deref()?).iter();
            let own = named
                .clone()
                .find(|one| one.operator().is_some() && one.input_oids() == types)
                .map(|one| one.oid);
            let sides: Vec<SqlType> = types.into_iter().map(SqlType::from_oid_unchecked).collect();
            own.or_else(|| Some(operators::find_exact(symbol.as_deref()?, &sides)?.oid))
        };
        let named = |name: &Option<String>| {
            let found = name
                .as_ref()
                .and_then(|name| procedures::named(name.trim_start_matches("pg_catalog.")).first());
            Datum::Oid(found.map_or(0, |known| known.oid))
        };
        Some(relation.row(&[
            ("oid", Datum::Oid(routine.oid)),
            ("oprname", Datum::text(routine.name.as_str())),
            ("oprnamespace", Datum::Oid(routine.namespace)),
            ("oprowner", Datum::Oid(seen.view.owner_of(ObjectAddress::Routine(routine.oid)))),
            ("oprkind", kind(types.len())),
            ("oprcanmerge", Datum::Bool(of.merges)),
            ("oprcanhash", Datum::Bool(of.hashes)),
            ("oprleft", left),
            ("oprright", right),
            ("oprresult", Datum::Oid(routine.result.oid)),
            ("oprcom", Datum::Oid(other(&of.commutator, true).unwrap_or(0))),
            ("oprnegate", Datum::Oid(other(&of.negator, false).unwrap_or(0))),
            ("oprcode", function(Some(&of.call), &types)),
            ("oprrest", named(&of.restrict)),
            ("oprjoin", named(&of.join)),
        ]))
    });
    Ok(systems.chain(made).collect())
}

/// Returns an operator's left and right operand types. The left one is 0 for a prefix operator.
fn sides(types: &[u32]) -> (Datum, Datum) {
    match types {
        [left, right] => (Datum::Oid(*left), Datum::Oid(*right)),
        _ => (Datum::Oid(0), Datum::Oid(types.first().copied().unwrap_or(0))),
    }
}
