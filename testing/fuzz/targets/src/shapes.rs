//! Fuzzes the parsers of shapes, and the overlays of what they accept.

use sextant_spatial::formats::{read_text, wkb};
use sextant_spatial::{Geometry, planar};

/// Overlays of more vertices would make a run slow.
const OVERLAY_VERTICES_MAX: usize = 40;

fn ewkb(geometry: &Geometry) -> Vec<u8> {
    let mut bytes = Vec::new();
    wkb::write(geometry, wkb::Dialect::Extended, wkb::ByteOrder::Little, &mut bytes);
    bytes
}

/// Reads the parts between bars as WKB or text. Each shape must survive being stored, and no overlay of two may panic.
pub fn fuzz_shapes(data: &[u8]) {
    let read = |part: &[u8]| wkb::read(part).ok().or_else(|| read_text(str::from_utf8(part).ok()?).ok());
    let shapes: Vec<Geometry> = data.splitn(2, |byte| *byte == b'|').filter_map(read).collect();
    for stored in shapes.iter().map(ewkb) {
        assert_eq!(wkb::read_stored(&stored).as_ref().map(ewkb), Ok(stored));
    }
    if let [one, other] = &shapes[..]
        && one.shape.vertex_count() + other.shape.vertex_count() <= OVERLAY_VERTICES_MAX
    {
        let _ = (
            planar::intersection(one, other),
            planar::union_all(&[one, other], -1.0),
            planar::make_valid(one),
        );
    }
}

#[must_use]
pub fn seeds() -> Vec<Vec<u8>> {
    let texts = [
        "POLYGON((0 0,0 9,9 9,9 0,0 0),(1 1,2 1,2 2,1 1))|MULTIPOLYGON(((1 2,5 7,8 1,1 2)),EMPTY)",
        "SRID=4;GEOMETRYCOLLECTION Z(POINT Z(1 2 3),LINESTRING Z(0 0 0,3 3 1e9))|SRID=4;MULTILINESTRING((3 0,0 3,1 1,2 2))",
        r#"{"type":"MultiPoint","coordinates":[[1,2],[3,4.5]]}|0101000020E6100000000000000000F03F0000000000000040"#,
    ];
    let binary = texts.iter().flat_map(|text| text.split('|')).filter_map(|text| read_text(text).ok());
    texts.map(Vec::from).into_iter().chain(binary.map(|shape| ewkb(&shape))).collect()
}
