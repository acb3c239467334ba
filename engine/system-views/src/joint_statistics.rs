//! The rows of `pg_stats_ext` and `pg_statistic_ext_data`.

use sextant_catalog::{ExtendedStatistics, JointStatistics, ObjectAddress};
use sextant_values::{Array, Datum, SqlResult, SqlType};

use super::{SystemRelation, SystemScanContext};

/// Returns the analyzed statistics objects. As in PostgreSQL, only a table's owner sees them, and not under row-level security.
pub(super) fn rows(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let (view, role) = (&seen.view, seen.cx.ctx.role());
    let row = |of: ExtendedStatistics| {
        let (table, address) = (&of.table, ObjectAddress::Relation(of.table.oid, 0));
        let joint = table.joint_statistics().iter().find(|joint| joint.object == of.oid)?;
        if !view.has_ownership(role, address) || view.row_security_applies(table, role).is_some() {
            return None;
        }
        let names = of.attnums.iter().map(|n| Datum::text(table.columns[*n as usize - 1].name.as_str()));
        let kinds = of.kind_letters.chars().map(|kind| Datum::text(kind.to_string()));
        let values = || joint.common.iter().flat_map(|one| joint.texts(one));
        let width = Some(joint.columns.len());
        Some(relation.row(&[
            ("schemaname", Datum::text(table.schema.as_str())),
            ("tablename", Datum::text(table.name.as_str())),
            ("statistics_schemaname", Datum::text(view.namespace_name(of.namespace_oid)?)),
            ("statistics_name", Datum::text(of.name.as_str())),
            ("statistics_owner", Datum::text(view.role(view.owner_of(address))?.name.as_str())),
            ("attnames", array(SqlType::NAME, names, None)),
            ("kinds", array(SqlType::CHAR, kinds, None)),
            ("inherited", Datum::Bool(false)),
            ("n_distinct", distinct_counts(joint)),
            ("dependencies", dependencies(joint)),
            (
                "most_common_vals",
                array(SqlType::TEXT, values().map(|text| text.map(Datum::text).unwrap_or_default()), width),
            ),
            (
                "most_common_val_nulls",
                array(SqlType::BOOL, values().map(|text| Datum::Bool(text.is_none())), width),
            ),
            (
                "most_common_freqs",
                array(SqlType::FLOAT8, joint.common.iter().map(|one| Datum::Float8(one.frequency)), None),
            ),
            (
                "most_common_base_freqs",
                array(
                    SqlType::FLOAT8,
                    joint.common.iter().map(|one| Datum::Float8(one.base_frequency)),
                    None,
                ),
            ),
        ]))
    };
    Ok(view.extended_statistics().into_iter().filter_map(row).collect())
}

/// Returns the collected data of each analyzed statistics object. `stxdmcv`, which is opaque in PostgreSQL, lists the frequencies.
pub(super) fn data_rows(
    relation: &SystemRelation,
    seen: &SystemScanContext<'_>,
) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |of: ExtendedStatistics| {
        let joint = of.table.joint_statistics().iter().find(|joint| joint.object == of.oid)?;
        Some(relation.row(&[
            ("stxoid", Datum::Oid(of.oid)),
            ("stxdndistinct", distinct_counts(joint)),
            ("stxddependencies", dependencies(joint)),
            ("stxdmcv", in_braces(joint.common.iter().map(|one| one.frequency.to_string()))),
        ]))
    };
    Ok(seen.view.extended_statistics().into_iter().filter_map(row).collect())
}

fn distinct_counts(joint: &JointStatistics) -> Datum {
    in_braces(joint.distinct.iter().map(|(set, count)| format!("\"{}\": {count:.0}", attnums(joint, *set))))
}

fn dependencies(joint: &JointStatistics) -> Datum {
    in_braces(joint.dependencies.iter().map(|one| {
        format!("\"{} => {}\": {:.6}", attnums(joint, one.from), attnums(joint, 1 << one.to), one.degree)
    }))
}

fn attnums(joint: &JointStatistics, set: u8) -> String {
    let own = joint.columns.iter().enumerate().filter(|(position, _)| set & 1 << position != 0);
    own.map(|(_, (column, _))| (column + 1).to_string()).collect::<Vec<_>>().join(", ")
}

fn in_braces(items: impl Iterator<Item = String>) -> Datum {
    let items: Vec<String> = items.collect();
    if items.is_empty() { Datum::Null } else { Datum::text(format!("{{{}}}", items.join(", "))) }
}

/// Returns an array, which has two dimensions if `width` is given, or NULL if there are no items.
fn array(element: SqlType, items: impl Iterator<Item = Datum>, width: Option<usize>) -> Datum {
    let mut array = Array::from_items(element, items.collect());
    let Some(&whole) = array.dims.first() else { return Datum::Null };
    if let Some(width) = width {
        let (mut outer, mut inner) = (whole, whole);
        (outer.len, inner.len) = (whole.len / width as i32, width as i32);
        array.dims = [outer, inner].into();
    }
    Datum::array(array)
}
