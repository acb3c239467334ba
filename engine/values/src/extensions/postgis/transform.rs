//! The built-in parts of ST_Transform and `spatial_ref_sys`. The extension's script declares the functions that users call, because
//! those read the table.

use sextant_spatial::Error;
use sextant_spatial::reference::{self, Description, System};

use super::value::{clamped_srid, geometry, optional_geometry, spatial};
use crate::calling::SetReturningFunction;
use crate::calling::args::{int, text};
use crate::extensions::{DeclaredFunction, declared};
use crate::{Datum, SqlResult, SqlType, function};

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("geom, to_srid", "_st_transform", [GEOMETRY, INT4] -> GEOMETRY, |_, a| between_built_in(a)).costly(),
    declared!("geom, from_proj, to_proj, to_srid", "_st_transform", [GEOMETRY, TEXT, TEXT, INT4] -> GEOMETRY, |_, a| {
        let (source, target) = (System::parse(text(&a[1]))?, System::parse(text(&a[2]))?);
        geometry(reference::convert(spatial(&a[0])?.to_geometry()?, &source, &target, clamped_srid(int(&a[3])))?)
    })
    .costly(),
    declared!("srid", "_postgis_is_builtin_srid", [INT4] -> BOOL, |_, a| {
        Ok(Datum::Bool(i32::try_from(int(&a[0])).ok().and_then(reference::authority).is_some()))
    }),
];

pub(super) const REFERENCE_SYSTEMS: SetReturningFunction = SetReturningFunction {
    function: function!("_postgis_reference_systems", [] -> RECORD, |_, _| Ok(Box::new(reference::descriptions().into_iter().map(row)))),
    columns: &[
        ("srid", SqlType::INT4),
        ("auth_name", SqlType::TEXT),
        ("auth_srid", SqlType::INT4),
        ("srtext", SqlType::TEXT),
        ("proj4text", SqlType::TEXT),
    ],
};

fn row(system: Description) -> SqlResult<Vec<Datum>> {
    let srid = Datum::Int4(system.srid);
    Ok(vec![
        srid.clone(),
        Datum::text(system.authority),
        srid,
        Datum::text(system.wkt),
        Datum::text(system.proj),
    ])
}

/// Returns NULL if an SRID is not built in.
fn between_built_in(args: &[Datum]) -> SqlResult<Datum> {
    let (value, to_srid) = (spatial(&args[0])?, i32::try_from(int(&args[1])).unwrap_or_default());
    if to_srid == 0 {
        return Err(Error::invalid("ST_Transform: 0 is an invalid target SRID").into());
    }
    if value.srid() == 0 {
        return Err(Error::invalid("ST_Transform: Input geometry has unknown (0) SRID").into());
    }
    if value.srid() == to_srid {
        return Ok(args[0].clone());
    }
    optional_geometry(reference::transform(value.to_geometry()?, to_srid)?)
}
