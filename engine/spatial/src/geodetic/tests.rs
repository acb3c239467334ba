//! Tests of the poles, the date line and boundaries.

use super::*;
use crate::formats::read_text;

fn prepared(text: &str) -> Prepared {
    Prepared::new(&read_text(text).unwrap()).unwrap()
}

#[test]
fn a_ring_encloses_its_smaller_side() {
    for text in ["POLYGON((0 80,120 80,-120 80,0 80))", "POLYGON((0 80,-120 80,120 80,0 80))"] {
        let cap = prepared(text);
        assert!(intersects(&cap, &prepared("POINT(33 90)")));
        assert!(!intersects(&cap, &prepared("POINT(60 81)")));
        assert_eq!(cap.bounds().unwrap()[2][1], 1.0);
    }
    let south = prepared("POLYGON((0 -1,90 -1,180 -1,-90 -1,0 -1))");
    assert!(intersects(&south, &prepared("POINT(-61 -38)")));
    assert!(!intersects(&south, &prepared("POINT(119 38)")));
}

#[test]
fn edges_cross_the_date_line_and_bulge() {
    let line = prepared("LINESTRING(170 60,-170 60)");
    assert!(intersects(&line, &prepared("LINESTRING(180 60.1,180 61)")));
    assert!(line.bounds().unwrap()[2][1] > 60.3f64.to_radians().sin());
}

#[test]
fn a_polygon_covers_its_boundary_and_not_its_hole() {
    let text = "POLYGON((0 0,9 0,9 9,0 9,0 0),(2 2,3 2,3 3,2 3,2 2))";
    let frame = prepared(text);
    assert!(covers(&frame, &prepared(text)));
    assert!(covers(&frame, &prepared("LINESTRING(2 2,3 2,3 3)")));
    assert!(!covers(&frame, &prepared("LINESTRING(2 2,3 3)")));
    assert!(!covers(&frame, &prepared("POLYGON((2 2,3 2,3 3,2 3,2 2))")));
    assert!(!covers(&frame, &prepared("POLYGON((1 1,4 1,4 4,1 4,1 1))")));
}

#[test]
fn the_bounds_on_a_distance_agree_with_the_geodesic() {
    let spheroid = Spheroid::of_srid(4326).unwrap();
    for (from, to) in [
        ((0.0, 0.0), (0.0, 0.01)),
        ((0.0, 89.99), (180.0, 89.99)),
        ((0.0, 0.0), (179.9, 0.0)),
        ((179.0, 5.0), (-179.0, 6.0)),
    ] {
        let (from, to) = (Coord::xy(from.0, from.1), Coord::xy(to.0, to.1));
        let length = spheroid.distance(from, to);
        assert_eq!(are_points_within(from, to, length, &spheroid), Ok(true));
        assert_eq!(are_points_within(from, to, length - 1e-6, &spheroid), Ok(false));
    }
}

#[test]
fn segmentize_checks_the_size_first() {
    let error = segmentize(read_text("LINESTRING(0 0,90 0)").unwrap(), 1e-300).unwrap_err();
    assert_eq!(error.kind, crate::ErrorKind::Limit);
}
