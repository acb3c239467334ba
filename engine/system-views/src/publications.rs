//! The catalogs and views of publications.

use sextant_catalog::{ObjectAddress, Publication, PublishedSchema, PublishedTable, TablePublication};
use sextant_functions::{DeparseScope, binder_of};
use sextant_values::{Array, Datum, FormatContext, SqlResult, SqlType, decode_text};

use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[
    (
        6104,
        "pg_publication",
        "oid oid, pubname name, pubowner oid, puballtables bool, pubinsert bool, pubupdate bool, pubdelete bool, \
         pubtruncate bool, pubviaroot bool, pubgencols char 18..",
        |relation, seen| {
            let row = |one: Publication| {
                let (owner, actions) = (seen.view.owner_of(ObjectAddress::Publication(one.oid)), one.actions);
                let flags = [
                    one.has_all_tables,
                    actions.insert,
                    actions.update,
                    actions.delete,
                    actions.truncate,
                    one.is_via_root,
                ];
                [Datum::Oid(one.oid), Datum::text(one.name), Datum::Oid(owner)]
                    .into_iter()
                    .chain(flags.map(Datum::Bool))
                    .chain([super::char("n")])
                    .take(relation.columns.len())
                    .collect()
            };
            Ok(seen.view.publications().map(row).collect())
        },
    ),
    (
        6106,
        "pg_publication_rel",
        "oid oid, prpubid oid, prrelid oid, prqual pg_node_tree, prattrs int2vector",
        |_, seen| {
            let row = |one: PublishedTable| {
                let [columns, filter] = columns_and_filter(Some(&one))?;
                Ok(vec![
                    Datum::Oid(one.oid),
                    Datum::Oid(one.publication),
                    Datum::Oid(one.table),
                    filter,
                    columns,
                ])
            };
            seen.view.published_tables(None).map(row).collect()
        },
    ),
    (6237, "pg_publication_namespace", "oid oid, pnpubid oid, pnnspid oid", |_, seen| {
        let row = |one: PublishedSchema| [one.oid, one.publication, one.schema].map(Datum::Oid).to_vec();
        Ok(seen.view.published_schemas().map(row).collect())
    }),
    (
        12_068,
        "pg_publication_tables",
        "pubname name, schemaname name, tablename name, attnames _name, rowfilter text",
        tables,
    ),
];

/// Returns the column list of a publication's table as an `int2vector`, and its row filter for `pg_get_expr`. Each may be NULL.
pub fn columns_and_filter(listed: Option<&PublishedTable>) -> SqlResult<[Datum; 2]> {
    let attnums: Vec<String> = listed.iter().flat_map(|listed| &listed.attnums).map(i16::to_string).collect();
    let columns = match attnums.is_empty() {
        true => Datum::Null,
        false => decode_text(&attnums.join(" "), SqlType::INT2VECTOR, &FormatContext::default())?,
    };
    Ok([columns, listed.and_then(|listed| listed.filter.as_deref()).map_or(Datum::Null, Datum::text)])
}

fn tables(_: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |TablePublication { publication, published_as: table, listed }| {
        let (attnums, filter) = listed.map(|listed| (listed.attnums, listed.filter)).unwrap_or_default();
        let columns =
            table.live_columns().filter(|(n, _)| attnums.is_empty() || attnums.contains(&(*n as i16 + 1)));
        let columns = columns
            .filter(|(_, column)| !column.generated || !seen.reports(sextant_values::PostgresVersion::V18));
        let names = Array::from_items(
            SqlType::NAME,
            columns.map(|(_, column)| Datum::text(column.name.as_str())).collect(),
        );
        let filter = filter.map(|text| {
            binder_of(&seen.view)?.deparse_expression(
                seen.cx,
                &seen.view,
                DeparseScope::table(&table),
                &text,
                false,
            )
        });
        let filter = filter.transpose()?.map_or(Datum::Null, Datum::text);
        Ok(vec![
            Datum::text(publication.name),
            Datum::text(table.schema.as_str()),
            Datum::text(table.name.as_str()),
            Datum::array(names),
            filter,
        ])
    };
    seen.view
        .publications()
        .flat_map(|publication| seen.view.tables_of_publication(&publication))
        .map(row)
        .collect()
}
