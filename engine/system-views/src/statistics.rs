//! The catalogs and views of the statistics that ANALYZE gathers for the planner.

use sextant_catalog::stored_expr::list_to_stored;
use sextant_catalog::{
    ColumnStatistics, ExtendedStatistics, ObjectAddress, PG_STATISTIC_EXT, PrivilegeSet, Relation, TableInfo,
};
use sextant_values::{Array, Datum, FormatContext, SqlResult, SqlType, decode_text, to_text};

use super::type_facts::operator_oid;
use super::types::collation_of;
use super::{Definition, SystemRelation, SystemScanContext, put};

pub(super) const ALL: &[Definition] = &[
    (
        PG_STATISTIC_EXT,
        "pg_statistic_ext",
        "oid oid, stxrelid oid, stxname name, stxnamespace oid, stxowner oid, stxstattarget int4 ..15, stxkeys int2vector, \
         stxstattarget int2 17.., stxkind _char, stxexprs pg_node_tree",
        extended,
    ),
    (
        3429,
        "pg_statistic_ext_data",
        "stxoid oid, stxdinherit bool, stxdndistinct text, stxddependencies text, stxdmcv text, stxdexpr _text",
        super::joint_statistics::data_rows,
    ),
    (
        2619,
        "pg_statistic",
        "starelid oid, staattnum int2, stainherit bool, stanullfrac float4, stawidth int4, stadistinct float4, \
         stakind1 int2, stakind2 int2, stakind3 int2, stakind4 int2, stakind5 int2, \
         staop1 oid, staop2 oid, staop3 oid, staop4 oid, staop5 oid, \
         stacoll1 oid, stacoll2 oid, stacoll3 oid, stacoll4 oid, stacoll5 oid, \
         stanumbers1 _float4, stanumbers2 _float4, stanumbers3 _float4, stanumbers4 _float4, stanumbers5 _float4, \
         stavalues1 _text, stavalues2 _text, stavalues3 _text, stavalues4 _text, stavalues5 _text",
        slots,
    ),
    (
        12_053,
        "pg_stats",
        "schemaname name, tablename name, attname name, inherited bool, null_frac float4, avg_width int4, n_distinct float4, \
         most_common_vals _text, most_common_freqs _float4, histogram_bounds _text, correlation float4, \
         most_common_elems _text, most_common_elem_freqs _float4, elem_count_histogram _float4, \
         range_length_histogram _text 17.., range_empty_frac float4 17.., range_bounds_histogram _text 17..",
        columns,
    ),
    (
        12_058,
        "pg_stats_ext",
        "schemaname name, tablename name, statistics_schemaname name, statistics_name name, statistics_owner name, \
         attnames _name, exprs _text, kinds _char, inherited bool, n_distinct text, dependencies text, \
         most_common_vals _text, most_common_val_nulls _bool, most_common_freqs _float8, most_common_base_freqs _float8",
        super::joint_statistics::rows,
    ),
];

/// Computes `pg_statistic_ext`, which lists the objects of CREATE STATISTICS.
fn extended(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |of: ExtendedStatistics| {
        let keys = of.attnums.iter().map(i16::to_string).collect::<Vec<_>>().join(" ");
        let keys = decode_text(&keys, SqlType::INT2VECTOR, &FormatContext::default())?;
        let kinds = of.kind_letters.chars().map(|kind| Datum::text(kind.to_string())).collect();
        let expressions = (!of.expressions.is_empty()).then(|| Datum::text(list_to_stored(&of.expressions)));
        Ok(relation.row(&[
            ("oid", Datum::Oid(of.oid)),
            ("stxrelid", Datum::Oid(of.table.oid)),
            ("stxname", Datum::text(of.name.as_str())),
            ("stxnamespace", Datum::Oid(of.namespace_oid)),
            ("stxowner", Datum::Oid(seen.view.owner_of(ObjectAddress::Relation(of.table.oid, 0)))),
            (
                "stxstattarget",
                relation.statistics_target(seen.view.extended_statistics_target(of.table.oid, of.oid)),
            ),
            ("stxkeys", keys),
            ("stxkind", Datum::array(Array::from_items(SqlType::CHAR, kinds))),
            ("stxexprs", expressions.unwrap_or_default()),
        ]))
    };
    seen.select(|| seen.view.extended_statistics(), |table| seen.view.extended_statistics_on(table))
        .map(row)
        .collect()
}

/// Builds a row from its leading `values`, and fills the remaining columns with NULL.
pub(super) fn null_padded_row(relation: &SystemRelation, values: Vec<Datum>) -> Vec<Datum> {
    values.into_iter().chain(std::iter::repeat(Datum::Null)).take(relation.columns.len()).collect()
}

/// Builds a row from the ANALYZE statistics of each column that the role may read.
fn readable(
    seen: &SystemScanContext<'_>,
    row: impl Fn(&TableInfo, &ColumnStatistics) -> Vec<Datum>,
) -> Vec<Vec<Datum>> {
    let tables = seen.relations().filter_map(|of| match of {
        Relation::Table(table) => Some((table, table.table_statistics()?)),
        _ => None,
    });
    let role = seen.cx.ctx.role();
    let may_read = |table: u32, column: usize| {
        [0, column as i32 + 1].into_iter().any(|part| {
            seen.view.privileges_on(role, ObjectAddress::Relation(table, part)).contains(PrivilegeSet::SELECT)
        })
    };
    let mut rows = Vec::new();
    for (table, known) in tables.filter(|(table, _)| seen.view.row_security_applies(table, role).is_none()) {
        for of in known.columns.iter().filter(|of| !seen.view.is_virtual_column(table, of.column)) {
            if may_read(table.oid, of.column) && table.column_statistics(of.column).is_some() {
                rows.push(row(table, of));
            }
        }
    }
    rows
}

fn array_or_null(element: SqlType, items: Vec<Datum>) -> Datum {
    if items.is_empty() { Datum::Null } else { Datum::array(Array::from_items(element, items)) }
}

/// Returns a column's most common values, their frequencies and its histogram. Values of any type are shown as text.
fn distribution(of: &ColumnStatistics) -> [Datum; 3] {
    let text = |value: &Datum| Datum::text(to_text(value, of.ty, &FormatContext::default()));
    [
        array_or_null(SqlType::TEXT, of.common.iter().map(|(value, _)| text(value)).collect()),
        array_or_null(
            SqlType::FLOAT4,
            of.common.iter().map(|(_, share)| Datum::Float4(*share as f32)).collect(),
        ),
        array_or_null(SqlType::TEXT, of.histogram.iter().map(text).collect()),
    ]
}

/// Computes `pg_stats`.
fn columns(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    Ok(readable(seen, |table, of| {
        let [common, shares, histogram] = distribution(of);
        let values = [
            Datum::text(table.schema.as_str()),
            Datum::text(table.name.as_str()),
            Datum::text(table.columns[of.column].name.as_str()),
            Datum::Bool(false),
            Datum::Float4(of.nulls as f32),
            Datum::Int4(of.width.round() as i32),
            Datum::Float4(of.distinct as f32),
            common,
            shares,
            histogram,
            Datum::Float4(of.correlation as f32),
        ];
        null_padded_row(relation, values.into())
    }))
}

/// Computes `pg_statistic`. The most common values, the histogram and the correlation fill its slots in this order.
fn slots(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    Ok(readable(seen, |table, of| {
        let mut row = relation.row(&[
            ("starelid", Datum::Oid(table.oid)),
            ("staattnum", Datum::Int2(of.column as i16 + 1)),
            ("stanullfrac", Datum::Float4(of.nulls as f32)),
            ("stawidth", Datum::Int4(of.width.round() as i32)),
            ("stadistinct", Datum::Float4(of.distinct as f32)),
        ]);
        let [common, shares, histogram] = distribution(of);
        let correlation = array_or_null(SqlType::FLOAT4, vec![Datum::Float4(of.correlation as f32)]);
        let kinds =
            [(1, "=", shares, common), (2, "<", Datum::Null, histogram), (3, "<", correlation, Datum::Null)];
        let filled =
            kinds.into_iter().filter(|(.., numbers, values)| !numbers.is_null() || !values.is_null());
        for ((kind, symbol, numbers, values), slot) in filled.zip(1..=3) {
            let operator = operator_oid(symbol, [of.ty; 2]).unwrap_or(0);
            for (column, value) in [
                ("stakind", Datum::Int2(kind)),
                ("staop", Datum::Oid(operator)),
                ("stacoll", collation_of(of.ty)),
                ("stanumbers", numbers),
                ("stavalues", values),
            ] {
                put(relation, &mut row, &format!("{column}{slot}"), value);
            }
        }
        row
    }))
}
