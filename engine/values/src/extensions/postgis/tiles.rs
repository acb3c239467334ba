//! The functions that make vector tiles: `ST_TileEnvelope`, `ST_AsMVTGeom` and the aggregate `ST_AsMVT`.

use sextant_spatial::formats::mvt::{self, Grid, Layer, Value};
use sextant_spatial::{Coord, Dimensions, Envelope, Error, Geometry, Shape};

use super::boxes::SpatialBox;
use super::output::int_or;
use super::value::{geometry, optional_geometry, spatial};
use crate::calling::CallContext;
use crate::calling::args::{float, int};
use crate::extensions::{Accumulator, DeclaredFunction, ExtensionAggregate, declared};
use crate::json::{Json, Number};
use crate::text::to_text;
use crate::{Datum, RowShape, SqlResult, SqlType, function};

const EXTENT: i32 = 4096;
const BUFFER: i32 = 256;

fn tile_envelope(a: &[Datum]) -> SqlResult<Datum> {
    let ([zoom, x, y], bounds) = ([0, 1, 2].map(|index| int(&a[index]) as i32), spatial(&a[3])?);
    let world =
        bounds.envelope_2d().ok_or_else(|| Error::invalid("ST_TileEnvelope: Unable to compute bbox"))?;
    let Envelope { low, high } = mvt::tile_envelope(zoom, x, y, world, float(&a[4]))?;
    let ring = vec![low, Coord::xy(low.x, high.y), high, Coord::xy(high.x, low.y), low];
    geometry(Geometry { srid: bounds.srid(), dimensions: Dimensions::XY, shape: Shape::Polygon(vec![ring]) })
}

fn tile_geometry(a: &[Datum]) -> SqlResult<Datum> {
    if a[0].is_null() {
        return Ok(Datum::Null);
    }
    if a[1].is_null() {
        return Err(Error::invalid("ST_AsMVTGeom: Geometric bounds cannot be null").into());
    }
    let buffer = (a[4].is_null() || a[4].is_true()).then(|| int_or(a, 3, BUFFER));
    let (value, grid) =
        (spatial(&a[0])?, Grid::new(a[1].argument::<SpatialBox>()?.envelope, int_or(a, 2, EXTENT), buffer)?);
    if value.envelope_2d().is_none_or(|envelope| grid.excludes(value.kind(), envelope)) {
        return Ok(Datum::Null);
    }
    optional_geometry(grid.convert(value.geometry()?)?)
}

/// What a column of the rows is in the layer.
#[derive(Clone, Copy, PartialEq)]
enum Role {
    Shape,
    Id,
    /// An attribute, with the number of its name.
    Attribute(usize),
    /// A `jsonb` column, whose members are attributes.
    Attributes,
}

/// The state of `ST_AsMVT`. The first row decides the layer's name, extent and columns.
#[derive(Default)]
struct Tile {
    layer: Layer,
    roles: Vec<Role>,
}

impl Tile {
    fn new(row: &RowShape, a: &[Datum]) -> SqlResult<Tile> {
        let [name, shape_name, id_name] = [1, 3, 4].map(|index| a.get(index).and_then(Datum::as_str));
        let extent = int_or(a, 2, EXTENT);
        if extent == 0 {
            return Err(Error::invalid("mvt_agg_init_context: extent cannot be 0").into());
        }
        let (mut layer, mut roles) =
            (Layer::new(name.unwrap_or("default"), extent.cast_unsigned()), Vec::new());
        for field in &row.fields {
            let is_shape =
                field.ty.oid == SqlType::GEOMETRY.oid && shape_name.is_none_or(|name| name == field.name);
            let is_integer =
                [SqlType::INT2.oid, SqlType::INT4.oid, SqlType::INT8.oid].contains(&field.ty.oid);
            roles.push(match field.ty.oid {
                _ if is_shape && !roles.contains(&Role::Shape) => Role::Shape,
                _ if is_integer && id_name == Some(&field.name) && !roles.contains(&Role::Id) => Role::Id,
                oid if oid == SqlType::JSONB.oid => Role::Attributes,
                _ => Role::Attribute(layer.key(&field.name)),
            });
        }
        if !roles.contains(&Role::Shape) {
            return Err(Error::invalid("parse_column_keys: no geometry column found").into());
        }
        if let Some(name) = id_name.filter(|_| !roles.contains(&Role::Id)) {
            return Err(Error::invalid(format!(
                "mvt_agg_transfn: Could not find column '{name}' of integer type"
            ))
            .into());
        }
        Ok(Tile { layer, roles })
    }
}

fn add_attribute(layer: &mut Layer, key: usize, datum: &Datum, ty: SqlType, cx: &CallContext<'_>) {
    let value = match datum {
        Datum::Null => return,
        Datum::Bool(truth) => Value::Bool(*truth),
        Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_) => Value::Integer(int(datum)),
        Datum::Float4(number) => Value::Float(*number),
        Datum::Float8(number) => Value::Double(*number),
        Datum::Text(text) if ty.oid == SqlType::TEXT.oid => Value::String(text),
        _ => Value::String(&to_text(datum, ty, cx)),
    };
    layer.add_attribute(key, value);
}

/// Adds the scalar members of a JSON object. A tile has no type for the others.
fn add_members(layer: &mut Layer, datum: &Datum) {
    let Datum::Jsonb(json) = datum else { return };
    let Json::Object(members) = json.root() else { return };
    for (name, member) in members.iter() {
        sextant_resources::checkpoint();
        let key = layer.key(name);
        let value = match member {
            Json::Bool(truth) => Value::Bool(truth),
            Json::String(text) => Value::String(text),
            Json::Number(Number::Integer(number)) => Value::Integer(number),
            Json::Number(number) => match number.numeric().to_f64() {
                whole if whole.fract() == 0.0 && whole.abs() < i64::MAX as f64 => {
                    Value::Integer(whole as i64)
                }
                other => Value::Double(other),
            },
            _ => continue,
        };
        layer.add_attribute(key, value);
    }
}

impl Accumulator for Tile {
    fn add(&mut self, args: &[Datum], cx: &CallContext<'_>) -> SqlResult<usize> {
        let row = match &args[0] {
            Datum::Record(row) => row,
            Datum::Null => return Ok(0),
            _ => {
                return Err(Error::invalid(
                    "pgis_asmvt_transfn: parameter row cannot be other than a rowtype",
                )
                .into());
            }
        };
        let bytes_before = self.layer.heap_bytes();
        if self.roles.is_empty() {
            *self = Tile::new(&row.shape, args)?;
        }
        let Tile { layer, roles } = self;
        let column = |wanted: Role| {
            roles.iter().zip(&row.values).find(|(role, value)| **role == wanted && !value.is_null())
        };
        if let Some(shape) = column(Role::Shape)
            .map(|(_, value)| spatial(value))
            .transpose()?
            .filter(|shape| !shape.is_empty())
        {
            for ((role, value), field) in roles.iter().zip(&row.values).zip(&row.shape.fields) {
                match role {
                    Role::Attribute(key) => add_attribute(layer, *key, value, field.ty, cx),
                    Role::Attributes => add_members(layer, value),
                    Role::Shape | Role::Id => {}
                }
            }
            let id = column(Role::Id).and_then(|(_, value)| u64::try_from(int(value)).ok());
            layer.add_feature(id, &shape.geometry()?.shape)?;
        }
        Ok(layer.heap_bytes() - bytes_before)
    }

    fn result(&self, _: &CallContext<'_>) -> SqlResult<Datum> {
        Datum::Bytea(self.layer.to_tile().into()).checked_size()
    }
}

fn new_tile() -> Box<dyn Accumulator> {
    Box::new(Tile::default())
}

pub(super) const AGGREGATES: [ExtensionAggregate; 5] = [
    function!(nullable "st_asmvt", [ANYELEMENT] -> BYTEA, new_tile),
    function!(nullable "st_asmvt", [ANYELEMENT, TEXT] -> BYTEA, new_tile),
    function!(nullable "st_asmvt", [ANYELEMENT, TEXT, INT4] -> BYTEA, new_tile),
    function!(nullable "st_asmvt", [ANYELEMENT, TEXT, INT4, TEXT] -> BYTEA, new_tile),
    function!(nullable "st_asmvt", [ANYELEMENT, TEXT, INT4, TEXT, TEXT] -> BYTEA, new_tile),
];

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    // The default bounds are the diagonal of the world in Web Mercator. They are hexadecimal, because a default cannot have a comma.
    declared!(
        "zoom, x, y, bounds=0102000020110F00000200000093107C45F81B73C193107C45F81B73C193107C45F81B734193107C45F81B7341, margin=0.0",
        "st_tileenvelope", [INT4, INT4, INT4, GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| tile_envelope(a)
    ),
    declared!(
        "geom, bounds, extent=4096, buffer=256, clip_geom=true",
        nullable "st_asmvtgeom", [GEOMETRY, BOX2D, INT4, INT4, BOOL] -> GEOMETRY, |_, a| tile_geometry(a)
    ),
];
