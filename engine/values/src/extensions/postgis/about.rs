//! The functions that describe the extension and its type modifiers.

use super::modifier::Modifier;
use crate::calling::args::int;
use crate::extensions::{DeclaredFunction, declared};
use crate::{Datum, SqlResult};

/// The release of PostGIS whose interface the extension has.
pub(super) const VERSION: &str = "3.3.2";
/// Clients decide by these versions which functions they may call, so they are those of that release's libraries.
const GEOS_VERSION: &str = "3.11.1-CAPI-1.17.1";
const PROJ_VERSION: &str = "9.1.1";

fn modifier(a: &[Datum]) -> Option<Modifier> {
    Modifier::from_typmod(int(&a[0]) as i32)
}

fn full_version() -> SqlResult<Datum> {
    Ok(Datum::text(format!(
        "POSTGIS=\"{VERSION} Sextant\" [EXTENSION] PGSQL=\"150\" GEOS=\"{GEOS_VERSION}\" PROJ=\"{PROJ_VERSION}\""
    )))
}

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("", "postgis_version", [] -> TEXT, |_, _| Ok(Datum::text("3.3 USE_GEOS=1 USE_PROJ=1 USE_STATS=1"))),
    declared!("", "postgis_full_version", [] -> TEXT, |_, _| full_version()),
    declared!("", "postgis_lib_version", [] -> TEXT, |_, _| Ok(Datum::text(VERSION))),
    declared!("", "postgis_scripts_installed", [] -> TEXT, |_, _| Ok(Datum::text(VERSION))),
    declared!("", "postgis_scripts_released", [] -> TEXT, |_, _| Ok(Datum::text(VERSION))),
    declared!("", "postgis_geos_version", [] -> TEXT, |_, _| Ok(Datum::text(GEOS_VERSION))),
    declared!("", "postgis_proj_version", [] -> TEXT, |_, _| Ok(Datum::text(PROJ_VERSION))),
    declared!("", "postgis_typmod_srid", [INT4] -> INT4, |_, a| Ok(Datum::Int4(modifier(a).map_or(0, |of| of.srid)))),
    declared!("", "postgis_typmod_type", [INT4] -> TEXT, |_, a| {
        Ok(modifier(a).map_or_else(|| Datum::text("Geometry"), |of| Datum::text(of.type_name())))
    }),
    declared!("", "postgis_typmod_dims", [INT4] -> INT4, |_, a| {
        Ok(modifier(a).map_or(Datum::Null, |of| Datum::Int4(of.dimensions.count() as i32)))
    }),
];
