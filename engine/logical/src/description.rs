//! The definition of a table as the change log stores it, in JSON. It has all that an output plugin needs.

use std::sync::Arc;

use bytes::BytesMut;
use serde::{Deserialize, Serialize};
use sextant_catalog::{CatalogSnapshot, ColumnInfo, Extension, NameResolver, TableInfo, TablePublication};
use sextant_redo::codec::{Reader, put_byte_string};
use sextant_values::{
    Datum, FormatContext, SqlResult, SqlType, TypeCatalog, UserTypes, encode_binary, encode_text, row,
    to_text,
};

use crate::record::{RowAction, damaged};

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct TableDescription {
    /// The table, followed by the partitioned tables under whose names its changes are published, from the nearest to the root.
    pub(crate) relations: Vec<RelationDescription>,
    pub(crate) publications: Vec<PublicationDescription>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RelationDescription {
    pub(crate) oid: u32,
    pub(crate) schema: String,
    pub(crate) name: String,
    /// The letter of `relreplident`.
    pub(crate) identity: char,
    pub(crate) columns: Vec<ColumnDescription>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ColumnDescription {
    pub(crate) name: String,
    pub(crate) attnum: i16,
    /// The position of the column's value in a stored change.
    pub(crate) position: usize,
    pub(crate) ty: TypeDescription,
    /// Whether the column is part of the replica identity.
    pub(crate) is_key: bool,
    pub(crate) is_primary_key: bool,
    pub(crate) is_generated: bool,
    pub(crate) is_not_null: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct TypeDescription {
    /// The column's `atttypid` and `atttypmod`.
    pub(crate) oid: u32,
    pub(crate) typmod: i32,
    /// The OID and modifier with which values are stored. If only the catalog can print a value, there are none, and the log has the
    /// value's text and binary formats.
    stored_as: Option<(u32, i32)>,
    /// The name with and without its modifier, and the name in `pg_type`: `character varying(5)`, `character varying`, `varchar`.
    pub(crate) full_name: String,
    pub(crate) plain_name: String,
    pub(crate) catalog_name: String,
    /// For a type that is not built into PostgreSQL, its schema and name, or those of a domain's base type.
    pub(crate) announced: Option<(String, String)>,
}

/// How one publication publishes the table.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PublicationDescription {
    pub(crate) oid: u32,
    pub(crate) name: String,
    /// Whether it publishes INSERT, UPDATE, DELETE and TRUNCATE.
    pub(crate) actions: [bool; 4],
    /// The index in `relations` of the table under whose name it publishes.
    pub(crate) relation: usize,
    /// The positions of the listed columns, or none for all columns.
    pub(crate) columns: Vec<usize>,
    /// The index of the row filter's result in a stored change.
    pub(crate) filter: Option<usize>,
}

impl PublicationDescription {
    pub(crate) fn publishes(&self, action: RowAction) -> bool {
        self.actions[action as usize]
    }

    pub(crate) fn publishes_truncate(&self) -> bool {
        self.actions[3]
    }
}

impl TableDescription {
    pub(crate) fn new(
        view: &CatalogSnapshot,
        table: &Arc<TableInfo>,
        publications: &[TablePublication],
    ) -> TableDescription {
        let line =
            std::iter::successors(Some(table), |below| view.table(below.partition_of.as_ref()?.parent));
        let is_needed = |one: &&Arc<TableInfo>| {
            one.oid == table.oid || publications.iter().any(|how| how.published_as.oid == one.oid)
        };
        let relations: Vec<_> =
            line.filter(is_needed).map(|one| RelationDescription::new(view, one, table)).collect();
        let mut filters = 0..;
        let describe = |how: &TablePublication| {
            let relation = relations.iter().position(|one| one.oid == how.published_as.oid).unwrap_or(0);
            let attnums = how.listed.as_ref().map_or(&[][..], |listed| &listed.attnums);
            let listed = relations[relation].columns.iter().filter(|column| attnums.contains(&column.attnum));
            let actions = how.publication.actions;
            PublicationDescription {
                oid: how.publication.oid,
                name: how.publication.name.clone(),
                actions: [actions.insert, actions.update, actions.delete, actions.truncate],
                relation,
                columns: listed.map(|column| column.position).collect(),
                filter: how
                    .listed
                    .as_ref()
                    .and_then(|listed| listed.filter.as_ref())
                    .and_then(|_| filters.next()),
            }
        };
        TableDescription { publications: publications.iter().map(describe).collect(), relations }
    }

    /// Reads a stored description, and checks the indexes in it.
    pub(crate) fn parse(json: &[u8]) -> SqlResult<TableDescription> {
        let parsed: TableDescription = serde_json::from_slice(json).map_err(damaged)?;
        let width = parsed.relations.first().map(|table| table.columns.len());
        let is_sound = width.is_some()
            && parsed
                .relations
                .iter()
                .flat_map(|one| &one.columns)
                .all(|column| Some(column.position) < width)
            && parsed.publications.iter().all(|one| one.relation < parsed.relations.len());
        if is_sound { Ok(parsed) } else { Err(damaged("a table's description contradicts itself")) }
    }

    /// Returns the table that has the rows.
    pub(crate) fn table(&self) -> &RelationDescription {
        &self.relations[0]
    }
}

impl RelationDescription {
    /// Describes `relation`, which is `leaf` or a partitioned table above it.
    fn new(view: &CatalogSnapshot, relation: &TableInfo, leaf: &TableInfo) -> RelationDescription {
        let (identity, key) = view.replica_identity(relation);
        let primary_key = relation
            .primary_key()
            .filter(|index| !index.timing.is_deferrable())
            .and_then(|index| index.plain_columns())
            .unwrap_or_default();
        let positions: foldhash::HashMap<&str, usize> =
            leaf.live_columns().map(|(_, column)| column.name.as_str()).zip(0..).collect();
        let describe = |(n, column): (usize, &ColumnInfo)| {
            Some(ColumnDescription {
                name: column.name.clone(),
                attnum: n as i16 + 1,
                position: *positions.get(column.name.as_str())?,
                ty: TypeDescription::new(view, column),
                is_key: key.contains(&n),
                is_primary_key: primary_key.contains(&n),
                is_generated: column.generated,
                is_not_null: column.not_null,
            })
        };
        let columns = relation.live_columns().filter_map(describe).collect();
        RelationDescription {
            oid: relation.oid,
            schema: relation.schema.clone(),
            name: relation.name.clone(),
            identity,
            columns,
        }
    }
}

/// Returns the schema and the `pg_type` name of a type. The schema of a built-in type is empty.
fn schema_and_name(view: &CatalogSnapshot, ty: SqlType) -> (String, String) {
    if let Some(info) = view.user_type_info(ty.element().unwrap_or(ty)) {
        return (info.schema.clone(), format!("{}{}", if ty.is_array() { "_" } else { "" }, info.name));
    }
    let schema = Extension::providing_type(ty.oid)
        .and_then(|extension| view.namespace_name(view.extension_schema(extension)?));
    (schema.unwrap_or_default().to_owned(), ty.catalog_name().to_owned())
}

impl TypeDescription {
    fn new(view: &CatalogSnapshot, column: &ColumnInfo) -> TypeDescription {
        let (ty, path) = (column.ty, ["public".to_owned()]);
        let oid = column.declared_type_oid().unwrap_or_else(|| view.type_oid(ty));
        let element = ty.element().unwrap_or(ty);
        let needs_catalog = element.is_enum() || element.is_row() || element.is_oid_alias();
        let base = schema_and_name(view, ty);
        let (full_name, plain_name, catalog_name) = match &column.declared {
            Some(info) => {
                let name = NameResolver::new(Some(view), &path)
                    .object_name(SqlType::REGTYPE, oid)
                    .unwrap_or_else(|| column.type_name());
                (
                    name.clone(),
                    name,
                    format!("{}{}", if info.is_element_of(ty) { "_" } else { "" }, info.name),
                )
            }
            None => (ty.name_with_modifier(), ty.name().to_owned(), base.1.clone()),
        };
        let announced = match &column.declared {
            Some(info) if info.is_element_of(ty) => Some((info.schema.clone(), catalog_name.clone())),
            Some(_) => Some(base),
            None => Some(base).filter(|(schema, _)| !schema.is_empty()),
        };
        let typmod = if column.declared.is_some() { -1 } else { ty.typmod };
        TypeDescription {
            oid,
            typmod,
            stored_as: (!needs_catalog).then_some((ty.oid, ty.typmod)),
            full_name,
            plain_name,
            catalog_name,
            announced,
        }
    }

    /// Returns the bytes that the log stores for a value of type `ty`, which must not be NULL.
    pub(crate) fn store(&self, value: &Datum, ty: SqlType, view: &CatalogSnapshot) -> Vec<u8> {
        if self.stored_as.is_some() {
            return row::encode_value(value, ty);
        }
        let (mut stored, mut binary) = (Vec::new(), BytesMut::new());
        let catalog = NameResolver::new(Some(view), &[]);
        put_byte_string(
            &mut stored,
            to_text(value, ty, &FormatContext { catalog: &catalog, ..FormatContext::default() }).as_bytes(),
        );
        encode_binary(value, ty, &mut binary);
        stored.extend_from_slice(&binary);
        stored
    }

    /// Appends a stored value in text format, or in binary format if there is no `formatting`.
    pub(crate) fn print(
        &self,
        stored: &[u8],
        formatting: Option<&FormatContext<'_>>,
        out: &mut BytesMut,
    ) -> SqlResult<()> {
        let Some((oid, typmod)) = self.stored_as else {
            let mut formats = Reader::new(stored);
            let text = formats.byte_string(stored.len(), "a value").map_err(damaged)?;
            out.extend_from_slice(if formatting.is_some() {
                text
            } else {
                &stored[stored.len() - formats.remaining()..]
            });
            return Ok(());
        };
        static NO_USER_TYPES: std::sync::LazyLock<UserTypes> = std::sync::LazyLock::new(UserTypes::default);
        let ty = SqlType { typmod, ..SqlType::from_oid_unchecked(oid) };
        let value = row::decode_value(stored, ty, &NO_USER_TYPES)?;
        match formatting {
            Some(formatting) => encode_text(&value, ty, formatting, out),
            None => encode_binary(&value, ty, out),
        }
        Ok(())
    }

    /// Returns a stored value as text.
    pub(crate) fn text(&self, stored: &[u8], formatting: &FormatContext<'_>) -> SqlResult<String> {
        let mut text = BytesMut::new();
        self.print(stored, Some(formatting), &mut text)?;
        String::from_utf8(text.into()).map_err(damaged)
    }

    /// Whether the values are written without quotes.
    pub(crate) fn is_number(&self) -> bool {
        use SqlType as T;
        [T::INT2, T::INT4, T::INT8, T::OID, T::FLOAT4, T::FLOAT8, T::NUMERIC]
            .iter()
            .any(|number| number.oid == self.oid)
    }
}
