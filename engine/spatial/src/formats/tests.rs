//! Properties of all formats: they round-trip, and no input makes them panic.

use proptest::collection::vec;
use proptest::prelude::*;

use super::wkb::{ByteOrder, Dialect};
use super::*;
use crate::{Dimensions, ErrorKind};

fn shape(ordinate: BoxedStrategy<f64>) -> impl Strategy<Value = Shape> {
    let vertex =
        vec(ordinate, 4).prop_map(|all| Coord { x: all[0], y: all[1], z: all[2], m: all[3] }).boxed();
    let point = proptest::option::of(vertex.clone());
    let line = prop_oneof![1 => Just(Vec::new()), 5 => vec(vertex.clone(), 2..5)];
    let polygon = vec(vec(vertex, 3..6).prop_map(|open| [&open[..], &open[..1]].concat()), 0..3);
    let single = prop_oneof![
        point.clone().prop_map(Shape::Point),
        line.clone().prop_map(Shape::LineString),
        polygon.clone().prop_map(Shape::Polygon),
        vec(point, 0..3).prop_map(Shape::MultiPoint),
        vec(line, 0..3).prop_map(Shape::MultiLineString),
        vec(polygon, 0..3).prop_map(Shape::MultiPolygon),
    ];
    single.prop_recursive(2, 6, 3, |member| vec(member, 0..3).prop_map(Shape::Collection))
}

fn geometry(ordinate: BoxedStrategy<f64>) -> impl Strategy<Value = Geometry> {
    (shape(ordinate), any::<[bool; 2]>(), prop_oneof![Just(0), Just(4326)]).prop_map(
        |(mut shape, [has_z, has_m], srid)| {
            shape.for_each_vertex_mut(&mut |at| {
                (at.z, at.m) = (if has_z { at.z } else { 0.0 }, if has_m { at.m } else { 0.0 })
            });
            Geometry { srid, dimensions: Dimensions { has_z, has_m }, shape }
        },
    )
}

fn finite_geometry() -> impl Strategy<Value = Geometry> {
    geometry(prop_oneof![-200.0..200.0, any::<f64>()].boxed())
}

fn ewkb(geometry: &Geometry, order: ByteOrder) -> Vec<u8> {
    let mut bytes = Vec::new();
    wkb::write(geometry, Dialect::Extended, order, &mut bytes);
    bytes
}

fn write_all(geometry: &Geometry, decimals: i32) {
    let _ = (
        wkt::write(geometry, true, decimals),
        geojson::write(geometry, decimals, None, true),
        svg::write(geometry, true, decimals),
    );
    let _ = (
        geohash::write(&geometry.shape, 0),
        polyline::write(geometry, decimals),
        twkb::write(geometry, [decimals % 9; 3], true, true),
    );
    let _ = markup::write(geometry, markup::Options::new(markup::Language::Gml3, decimals, "gml"));
    let _ = mvt::Layer::new("layer", 64).add_feature(None, &geometry.shape);
    let grid =
        mvt::Grid::new(Envelope { low: Coord::xy(0.0, 0.0), high: Coord::xy(100.0, 100.0) }, 64, Some(4));
    let _ = grid.and_then(|grid| grid.convert(geometry));
}

proptest! {
    #[test]
    fn formats_round_trip(geometry in finite_geometry()) {
        let mut hex = String::new();
        wkb::write_hex(&ewkb(&geometry, ByteOrder::Little), &mut hex);
        prop_assert_eq!(&read_text(&hex)?, &geometry);
        prop_assert_eq!(&wkb::read(&ewkb(&geometry, ByteOrder::Big))?, &geometry);
        prop_assert_eq!(&read_text(&format!("SRID={};{}", geometry.srid, wkt::write(&geometry, false, 30)))?, &geometry);
        if let Ok(json) = geojson::write(&geometry, 30, None, false) {
            prop_assert_eq!(geojson::write(&read_text(&json)?, 30, None, false)?, json);
        }
    }

    #[test]
    fn no_shape_makes_a_writer_panic(geometry in geometry(prop_oneof![4 => -90.0..90.0, 1 => proptest::num::f64::ANY].boxed()), decimals: i32) {
        write_all(&geometry, decimals);
    }

    #[test]
    fn no_damaged_input_makes_a_reader_panic(
        geometry in finite_geometry(),
        changes in vec((any::<prop::sample::Index>(), prop_oneof![any::<u8>(), 0..8_u8, b' '..b'A']), 1..4),
        cut in proptest::option::weighted(0.2, any::<prop::sample::Index>()),
    ) {
        let json = geojson::write(&geometry, 2, Some("EPSG:4326"), false).unwrap_or_else(|error| error.message);
        for mut bytes in [ewkb(&geometry, ByteOrder::Little), wkt::write(&geometry, true, 2).into_bytes(), json.into_bytes()] {
            changes.iter().for_each(|(at, byte)| *at.get_mut(&mut bytes) = *byte);
            bytes.truncate(cut.map_or(usize::MAX, |at| at.index(bytes.len())));
            let text = String::from_utf8_lossy(&bytes);
            let _ = geohash::read(&text, -1);
            for read in [wkb::read_stored(&bytes), read_text(&text), polyline::read(&text, 5)].iter().flatten() {
                write_all(read, 3);
            }
        }
    }
}

#[test]
fn deep_nesting_is_refused() {
    for level in
        ["GEOMETRYCOLLECTION(", "010700000001000000", r#"{"type":"GeometryCollection","geometries":["#]
    {
        assert_eq!(read_text(&level.repeat(100_000)).map_err(|error| error.kind), Err(ErrorKind::Limit));
    }
}

#[test]
fn curves_are_refused() {
    for text in ["CIRCULARSTRING(0 0,1 1,2 0)", "GEOMETRYCOLLECTION(TIN EMPTY)", "010800000000000000"] {
        assert_eq!(read_text(text).map_err(|error| error.kind), Err(ErrorKind::Unsupported));
    }
}

#[test]
fn a_layer_has_the_bytes_that_postgis_writes() -> Result<()> {
    let mut layer = mvt::Layer::new("default", 4096);
    layer.add_feature(None, &read_text("POLYGON((0 0,1 1,1 0,0 0))")?.shape)?;
    assert_eq!(
        layer.to_tile(),
        wkb::read_hex("1a1d0a0764656661756c74120d1803220909000012020200010f2880207802")?
    );
    Ok(())
}
