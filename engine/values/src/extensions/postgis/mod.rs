//! The extension `postgis`: the vector interface of PostGIS, bound to `sextant_spatial`. Its table, its views and the functions that
//! read them are in a script of `sextant_catalog`.
//!
//! | module | purpose |
//! | --- | --- |
//! | `value`, `modifier`, `boxes`, `spheroid`, `casts` | the types |
//! | `operators`, `index` | operators on boxes, and GiST |
//! | `input`, `output`, `tiles` | formats |
//! | `accessors`, `constructors`, `editors` | the parts of shapes |
//! | `predicates`, `processing` | relations, measures and overlays in the plane |
//! | `geography`, `transform` | the spheroid and coordinate systems |
//! | `aggregates`, `about` | aggregates and versions |

mod about;
mod accessors;
mod aggregates;
mod boxes;
mod casts;
mod constructors;
mod editors;
mod geography;
mod index;
mod input;
mod modifier;
mod operators;
mod output;
mod predicates;
mod processing;
mod spheroid;
mod tiles;
mod transform;
mod value;

use self::boxes::SpatialBox;
use self::spheroid::SpheroidValue;
use self::value::Spatial;
use super::{
    ClassSupport, DeclaredFunction, EMPTY, ExtensionDefinition, ExtensionSupport, FunctionGroup,
    OperatorClassDefinition as Class, type_names,
};
use crate::{ExtensionType, SqlType};

impl SqlType {
    pub const GEOMETRY: SqlType = SqlType::from_oid_unchecked(15_100);
    pub(crate) const GEOMETRY_ARRAY: SqlType = SqlType::from_oid_unchecked(15_101);
    pub const GEOGRAPHY: SqlType = SqlType::from_oid_unchecked(15_102);
    pub(crate) const BOX2D: SqlType = SqlType::from_oid_unchecked(15_104);
    pub(crate) const BOX3D: SqlType = SqlType::from_oid_unchecked(15_106);
    pub(crate) const SPHEROID: SqlType = SqlType::from_oid_unchecked(15_108);
}

pub(super) static EXTENSION: ExtensionDefinition = ExtensionDefinition {
    number: 28,
    name: "postgis",
    version: about::VERSION,
    description: "shapes in the plane and on the Earth, with spatial indexes",
    first_oid: 9600,
    types: &[
        ExtensionType::new::<Spatial>(SqlType::GEOMETRY, type_names!("geometry"), true)
            .with_named_modifiers(modifier::FUNCTIONS),
        ExtensionType::new::<Spatial>(SqlType::GEOGRAPHY, type_names!("geography"), true)
            .with_named_modifiers(modifier::FUNCTIONS),
        ExtensionType::new::<SpatialBox>(SqlType::BOX2D, type_names!("box2d"), false),
        ExtensionType::new::<SpatialBox>(SqlType::BOX3D, type_names!("box3d"), false),
        ExtensionType::new::<SpheroidValue>(SqlType::SPHEROID, type_names!("spheroid"), false),
    ],
    functions: operators::FUNCTIONS,
    set_returning: &[
        accessors::DUMP,
        accessors::DUMP_POINTS,
        accessors::DUMP_RINGS,
        accessors::DUMP_SEGMENTS,
        constructors::SQUARE_GRID,
        constructors::HEXAGON_GRID,
        processing::SUBDIVIDE,
        processing::SUBDIVIDE_1,
        processing::SUBDIVIDE_2,
        transform::REFERENCE_SYSTEMS,
    ],
    operators: operators::OPERATORS,
    casts: casts::ALL,
    operator_classes: &[
        Class::new("btree", "btree_geometry_ops", SqlType::GEOMETRY, ClassSupport::OfType).by_default(),
        Class::new("hash", "hash_geometry_ops", SqlType::GEOMETRY, ClassSupport::OfType).by_default(),
        Class::new("gist", "gist_geometry_ops_2d", SqlType::GEOMETRY, ClassSupport::Gist(&index::PLANAR))
            .by_default(),
        Class::new(
            "gist",
            "gist_geometry_ops_nd",
            SqlType::GEOMETRY,
            ClassSupport::Gist(&index::ALL_DIMENSIONS),
        ),
        Class::new("spgist", "spgist_geometry_ops_2d", SqlType::GEOMETRY, ClassSupport::Gist(&index::PLANAR))
            .by_default(),
        Class::new(
            "spgist",
            "spgist_geometry_ops_nd",
            SqlType::GEOMETRY,
            ClassSupport::Gist(&index::ALL_DIMENSIONS),
        ),
        Class::new("btree", "btree_geography_ops", SqlType::GEOGRAPHY, ClassSupport::OfType).by_default(),
        Class::new("gist", "gist_geography_ops", SqlType::GEOGRAPHY, ClassSupport::Gist(&index::GEOCENTRIC))
            .by_default(),
        Class::new(
            "spgist",
            "spgist_geography_ops_nd",
            SqlType::GEOGRAPHY,
            ClassSupport::Gist(&index::GEOCENTRIC),
        )
        .by_default(),
    ],
    ..EMPTY
};

const fn group(first_oid: u32, functions: &'static [DeclaredFunction]) -> FunctionGroup {
    FunctionGroup { first_oid, functions }
}

pub(super) static SUPPORT: ExtensionSupport = ExtensionSupport {
    extension: "postgis",
    groups: &[
        group(7060, about::FUNCTIONS),
        group(7090, index::FUNCTIONS),
        group(7100, boxes::FUNCTIONS),
        group(7130, tiles::FUNCTIONS),
        group(7140, transform::FUNCTIONS),
        group(7200, input::FUNCTIONS),
        group(7300, output::FUNCTIONS),
        group(7400, accessors::FUNCTIONS),
        group(7500, constructors::FUNCTIONS),
        group(7600, editors::FUNCTIONS),
        group(7700, predicates::FUNCTIONS),
        group(7800, processing::FUNCTIONS),
        group(7900, geography::FUNCTIONS),
    ],
    aggregates: aggregates::ALL,
    first_aggregate_oid: 7160,
    searches: index::SEARCHES,
    omitted_functions: include_str!("omitted_functions.txt"),
};
