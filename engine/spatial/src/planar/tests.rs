use super::*;
use crate::formats::read_text;

fn shape(text: &str) -> Geometry {
    read_text(text).unwrap()
}

fn matrix(one: &str, other: &str) -> String {
    relate(&Prepared::new(shape(one)), &Prepared::new(shape(other)), BoundaryRule::Odd).unwrap().to_string()
}

const SQUARE: &str = "POLYGON((0 0,2 0,2 2,0 2,0 0))";

#[test]
fn relates_touching_shapes() {
    assert_eq!(matrix(SQUARE, "POLYGON((2 1,3 1,3 3,2 3,2 1))"), "FF2F11212");
    assert_eq!(matrix(SQUARE, "LINESTRING(0 0,1 0,1 1)"), "102101FF2");
    assert_eq!(matrix("LINESTRING(0 0,1 0,1 1,0 0)", "POINT(0 0)"), "0F1FFFFF2");
}

#[test]
fn a_member_covers_the_ring_of_another() {
    let overlapping = format!("GEOMETRYCOLLECTION({SQUARE},POLYGON((1 1,5 1,5 4,1 1)))");
    assert_eq!(matrix(&overlapping, "POINT(1 1)"), "0F2FF1FF2");
    assert_eq!(matrix(&overlapping, "POINT(5 1)"), "FF20F1FF2");
}

#[test]
fn an_inverted_ring_forms_a_hole_and_not_two_lobes() {
    let is_valid = |text| find_defect(&shape(text).shape, true).unwrap().is_none();
    assert!(is_valid("POLYGON((0 0,5 0,3 3,7 3,5 0,10 0,10 10,0 10,0 0))"));
    assert!(!is_valid("POLYGON((2 2,5 5,8 2,8 8,5 5,2 8,2 2))"));
}

#[test]
fn a_vertical_edge_counts_in_space() {
    let [line, point] =
        ["LINESTRING(0 0 0,0 0 4,9 9 4)", "POINT(1 0 2)"].map(|text| Prepared::new(shape(text)));
    assert_eq!(distance_3d(&line, &point), Ok(Some(1.0)));
}

#[test]
fn lines_through_one_point_agree_on_it() {
    let lines = shape("MULTILINESTRING((0 0,1 1),(0 1,1 -1),(1 0,-1 1))");
    assert_eq!(node_lines(&lines).unwrap().shape.into_members().len(), 6);
}

#[test]
fn the_index_locates_points_as_a_scan_does() {
    let ring = buffer(&shape("LINESTRING(0 0,9 0,9 9,0 9,0 0)"), 2.0, "quad_segs=20").unwrap();
    let reused = Prepared::new(ring.clone());
    for at in (0..225).map(|n| Coord::xy(f64::from(n % 15 - 3), f64::from(n / 15 - 3))) {
        assert_eq!(reused.locate_in_area(at), Prepared::new(ring.clone()).locate_in_area(at));
    }
}

#[test]
fn an_intersection_keeps_a_shared_edge() {
    let shared = intersection(&shape(SQUARE), &shape("POLYGON((2 1,3 1,3 3,2 3,2 1))")).unwrap();
    assert_eq!(shared, shape("LINESTRING(2 1,2 2)"));
}

#[test]
fn an_overlay_keeps_input_vertices_exactly() {
    let wide = shape("POLYGON((1e-30 0.1,1e7 0.1,1e7 1e7,1e-30 0.1))");
    let union = overlay(&wide, &shape("POLYGON((5 -1,6 -1,6 1,5 -1))"), Operation::Union, -1.0).unwrap();
    assert!(vertices(&union.shape).contains(&Coord::xy(1e-30, 0.1)));
}

#[test]
fn repairs_a_bow_tie() {
    let bow_tie = shape("POLYGON((0 0,2 2,2 0,0 2,0 0))");
    assert_eq!(
        find_defect(&bow_tie.shape, false).unwrap().map(|defect| defect.at),
        Some(Coord::xy(1.0, 1.0))
    );
    let repaired = make_valid(&bow_tie).unwrap().shape;
    assert_eq!((find_defect(&repaired, false), area(&repaired)), (Ok(None), 2.0));
}

#[test]
fn a_negative_buffer_can_remove_everything() {
    assert_eq!(area(&buffer(&shape(SQUARE), -0.5, "").unwrap().shape), 1.0);
    assert!(buffer(&shape(SQUARE), -1.5, "").unwrap().shape.is_empty());
}

#[test]
fn refuses_what_is_not_finite_or_too_large() {
    assert!(buffer(&shape(SQUARE), f64::NAN, "").is_err());
    assert!(buffer(&shape(SQUARE), 1.0, "quad_segs=2000000000").is_err());
    assert!(intersection(&shape(SQUARE), &shape("LINESTRING(0 0,1e308 1)")).is_err());
}

#[test]
fn a_crossing_that_rounds_to_a_vertex_stays_a_crossing() {
    let triangle = "POLYGON((0 0,3 1,0 1,0 0))";
    assert_eq!(matrix(triangle, "LINESTRING(1 0.9,1 0.3333333333333333)"), "1020F1102");
}

#[test]
fn a_buffer_has_no_slivers() {
    let inner = buffer(&shape("POLYGON((1 5,4 3,2 0,1 5))"), -0.3, "").unwrap().shape;
    assert_eq!((inner.kind(), inner.vertex_count()), (Kind::Polygon, 4));
}

#[test]
fn a_point_outlives_a_line_that_collapses_on_it() {
    let union = overlay(&shape("POINT(0.1 0)"), &shape("LINESTRING(0 0.1,0.2 0.2)"), Operation::Union, 1.0);
    assert_eq!(union, Ok(shape("POINT(0 0)")));
}

#[test]
fn clips_to_an_integer_grid() {
    let bounds = shape("LINESTRING(0 0,4 4)").shape.envelope().unwrap();
    let polygons = Parts::of(&shape("POLYGON((1.2 -9,9 -9,9 2.6,1.2 2.6,1.2 -9))").shape).polygons;
    assert_eq!(area(&Shape::MultiPolygon(clip_to_grid(&polygons, bounds).unwrap())), 9.0);
}

#[test]
fn a_grid_collapses_a_thin_polygon_to_a_line() {
    let thin = unary_union(&shape("POLYGON((0 0,5 0,5 0.1,0 0))"), 1.0).unwrap();
    assert_eq!(thin, shape("LINESTRING(0 0,5 0)"));
}

/// Floats cannot express the points where the square crosses this triangle.
const MEMBER: &str = "POLYGON((-1.3 0.26,-1.1 2.65,1.7 0.77,-1.3 0.26))";

#[test]
fn a_collection_covers_a_member_that_another_member_crosses() {
    let collection = format!("GEOMETRYCOLLECTION({MEMBER},{SQUARE})");
    assert_eq!(matrix(&collection, MEMBER), "212F11FF2");
    assert_eq!(matrix(MEMBER, &collection), "2FF11F212");
    assert_eq!(matrix(&collection, "LINESTRING(1.7 0.77,-1.3 0.26)"), "102101FF2");
    let rest = overlay(&shape(MEMBER), &shape(&collection), Operation::Difference, -1.0).unwrap();
    assert_eq!(rest, shape("POLYGON EMPTY"));
}

#[test]
fn a_union_with_a_distant_shape_merges_the_overlapping_members_of_a_collection() {
    let collection = shape(&format!("GEOMETRYCOLLECTION({SQUARE},POLYGON((1 1,3 1,3 3,1 3,1 1)))"));
    let distant = shape("POLYGON((8 8,9 8,9 9,8 9,8 8))");
    for operation in [Operation::Union, Operation::SymmetricDifference] {
        assert_eq!(area(&overlay(&collection, &distant, operation, -1.0).unwrap().shape), 8.0);
    }
}
