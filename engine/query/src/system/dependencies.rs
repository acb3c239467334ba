//! The `pg_depend` catalog, which `pg_dump` uses to order objects.

use std::collections::BTreeSet;

use sextant_catalog::{ColumnInfo, FIRST_USER_OID, PG_CATALOG, Relation, TableInfo, TypeKind, stored_expr};
use sextant_values::types::{ARRAY_TYPE_OID_OFFSET, ROW_TYPE_OID_OFFSET};
use sextant_values::{Datum, SqlResult};

use super::aggregates::stored_call_target;
use super::relations::default_oid;
use super::{Definition, SystemRelation, SystemScanContext, char};
use crate::bind::{Binder, Scope};
use crate::expr::Expr;

/// The OIDs of the catalogs whose objects appear in `pg_depend`.
const TYPE: u32 = 1247;
const ROUTINE: u32 = 1255;
const CLASS: u32 = 1259;
const CAST: u32 = 2605;
const CONSTRAINT: u32 = 2606;

pub(super) const ALL: &[Definition] = &[(
    2608,
    "pg_depend",
    "classid oid, objid oid, objsubid int4, refclassid oid, refobjid oid, refobjsubid int4, deptype char",
    dependencies,
)];

fn dependencies(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = Vec::new();
    let mut depends = |(class, object): (u32, u32), (of, on, part): (u32, u32, usize), kind: &str| {
        rows.push(relation.row(&[
            ("classid", Datum::Oid(class)),
            ("objid", Datum::Oid(object)),
            ("refclassid", Datum::Oid(of)),
            ("refobjid", Datum::Oid(on)),
            ("refobjsubid", Datum::Int4(part as i32)),
            ("deptype", char(kind)),
        ]));
    };
    for of in seen.view.relations().filter(|of| of.name().0 != PG_CATALOG) {
        match of {
            Relation::Sequence(sequence) => {
                let Some((table, column)) = sequence.owner else { continue };
                let info = seen.view.table(table).and_then(|table| table.columns.get(column as usize - 1));
                let is_identity = info.is_some_and(|column| column.identity.is_some());
                let kind = if is_identity { "i" } else { "a" };
                depends((CLASS, sequence.oid), (CLASS, table, column as usize), kind);
            }
            Relation::Table(table) => {
                for parent in &table.inherits {
                    depends((CLASS, table.oid), (CLASS, *parent, 0), "n");
                }
                let defaults = table.live_columns().filter(|(_, column)| column.default.is_some());
                for (n, column) in defaults.filter(|(_, column)| column.identity.is_none()) {
                    let default = (2604, default_oid(table.oid, n));
                    depends(default, (CLASS, table.oid, n + 1), "a");
                    let sequences = sequences_of(column, table, seen)?;
                    sequences.into_iter().for_each(|sequence| depends(default, (CLASS, sequence, 0), "n"));
                }
            }
            // With these dependencies, `pg_restore` attaches a partition's index only after both indexes exist.
            Relation::Index(index) => {
                if index.constraint {
                    depends((CLASS, index.oid), (CONSTRAINT, index.oid, 0), "i");
                }
                if let Some(parent) = seen.view.partition_parent(index.oid) {
                    let classes: &[u32] = if index.constraint { &[CLASS, CONSTRAINT] } else { &[CLASS] };
                    for class in classes {
                        depends((*class, index.oid), (*class, parent, 0), "P");
                        depends((*class, index.oid), (CLASS, index.table, 0), "S");
                    }
                }
            }
            Relation::View(view) => {
                let defaults = view.columns.iter().enumerate().filter(|(_, column)| column.default.is_some());
                defaults.for_each(|(n, _)| {
                    depends((2604, default_oid(view.oid, n)), (CLASS, view.oid, n + 1), "a");
                });
            }
        }
        if let Some(definition) = of.view_definition() {
            let rule = (2618, of.oid());
            depends((CLASS, of.oid()), (2615, of.name().0, 0), "n");
            depends(rule, (CLASS, of.oid(), 0), "i");
            for meant in
                definition.references().iter().filter(|meant| seen.view.relation(meant.oid).is_some())
            {
                meant.used.iter().for_each(|n| depends(rule, (CLASS, meant.oid, n + 1), "n"));
                if meant.used.is_empty() {
                    depends(rule, (CLASS, meant.oid, 0), "n");
                }
            }
        }
    }
    of_types(seen, &mut depends);
    of_routines(seen, &mut depends);
    Ok(rows)
}

/// A callback that records a dependency: the dependent object, the referenced object or column, and the `deptype`.
type Depends<'a> = dyn FnMut((u32, u32), (u32, u32, usize), &str) + 'a;

/// Records the dependencies of types. A table's row type depends on the table, whereas the relation of a standalone composite type
/// depends on the type.
fn of_types(seen: &SystemScanContext<'_>, depends: &mut Depends<'_>) {
    let is_users = |oid: u32| oid >= FIRST_USER_OID;
    let declared = |column: &ColumnInfo| match &column.declared {
        Some(info) if info.is_element_of(column.ty) => info.oid + ARRAY_TYPE_OID_OFFSET,
        Some(info) => info.oid,
        None => column.ty.oid,
    };
    for info in seen.view.types() {
        depends((TYPE, info.oid + ARRAY_TYPE_OID_OFFSET), (TYPE, info.oid, 0), "i");
        match &info.kind {
            TypeKind::Enum(_) => {}
            TypeKind::Domain(domain) => {
                let below = domain.below.as_ref().map_or(domain.base.oid, |below| below.oid);
                if is_users(below) {
                    depends((TYPE, info.oid), (TYPE, below, 0), "n");
                }
            }
            TypeKind::Composite(fields) => {
                depends((CLASS, info.oid), (TYPE, info.oid, 0), "i");
                let types = fields.iter().map(declared).filter(|ty| is_users(*ty));
                types.for_each(|ty| depends((CLASS, info.oid), (TYPE, ty, 0), "n"));
            }
        }
    }
    for of in seen.view.relations().filter(|of| of.name().0 != PG_CATALOG) {
        if let Relation::Table(_) | Relation::View(_) = of {
            depends((TYPE, of.oid() + ROW_TYPE_OID_OFFSET), (CLASS, of.oid(), 0), "i");
        }
        if let Relation::Table(table) = of {
            let types = table.live_columns().map(|(_, column)| declared(column)).filter(|ty| is_users(*ty));
            types.for_each(|ty| depends((CLASS, table.oid), (TYPE, ty, 0), "n"));
        }
    }
}

/// Records the dependencies of routines on their parameter and result types, and of casts on their types and function.
fn of_routines(seen: &SystemScanContext<'_>, depends: &mut Depends<'_>) {
    for routine in seen.view.routines() {
        if let Some(cast) = routine.cast() {
            let function = cast.call.as_deref().map_or(0, |call| stored_call_target(call).0);
            if function >= FIRST_USER_OID {
                depends((CAST, routine.oid), (ROUTINE, function, 0), "n");
            }
            let types = routine.input_oids().into_iter().filter(|ty| *ty >= FIRST_USER_OID);
            types.for_each(|ty| depends((CAST, routine.oid), (TYPE, ty, 0), "n"));
        }
        if routine.is_callable() {
            let types = routine.parameters.iter().map(|one| one.of.oid).chain([routine.result.oid]);
            let types: BTreeSet<u32> = types.filter(|ty| *ty >= FIRST_USER_OID).collect();
            types.into_iter().for_each(|ty| depends((ROUTINE, routine.oid), (TYPE, ty, 0), "n"));
        }
    }
}

/// Returns the sequences on which a column's default calls `nextval`.
fn sequences_of(column: &ColumnInfo, table: &TableInfo, seen: &SystemScanContext<'_>) -> SqlResult<Vec<u32>> {
    let Some(text) = column.default.as_deref().filter(|text| text.contains("nextval")) else {
        return Ok(Vec::new());
    };
    let mut binder = Binder::new(seen.cx.db()?, seen.cx.ctx, seen.view.clone(), &[])?;
    let (default, _) = binder.row_expression(
        &stored_expr::parse_stored_expression(text)?,
        &Scope::for_table(table, &table.name),
    )?;
    let mut sequences = Vec::new();
    default.any(&mut |part| {
        if let Expr::NextVal(sequence) = part {
            sequences.push(sequence.oid);
        }
        false
    });
    Ok(sequences)
}
