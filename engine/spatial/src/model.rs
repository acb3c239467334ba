//! Coordinates, shapes and their boxes.

/// A vertex. An ordinate that its geometry lacks is zero.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Coord {
    pub x: f64,
    pub y: f64,
    pub z: f64,
    pub m: f64,
}

impl Coord {
    #[must_use]
    pub const fn xy(x: f64, y: f64) -> Coord {
        Coord { x, y, z: 0.0, m: 0.0 }
    }

    #[must_use]
    pub fn equals_2d(self, other: Coord) -> bool {
        self.x == other.x && self.y == other.y
    }

    #[must_use]
    pub fn distance_2d(self, other: Coord) -> f64 {
        let (dx, dy) = (other.x - self.x, other.y - self.y);
        (dx * dx + dy * dy).sqrt()
    }

    /// Interpolates all ordinates.
    #[must_use]
    pub fn towards(self, other: Coord, fraction: f64) -> Coord {
        let between = |a: f64, b: f64| a + (b - a) * fraction;
        Coord {
            x: between(self.x, other.x),
            y: between(self.y, other.y),
            z: between(self.z, other.z),
            m: between(self.m, other.m),
        }
    }

    #[must_use]
    pub fn ordinates(self) -> [f64; 4] {
        [self.x, self.y, self.z, self.m]
    }
}

/// The ordinates that a geometry has besides X and Y.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Dimensions {
    pub has_z: bool,
    pub has_m: bool,
}

impl Dimensions {
    pub const XY: Dimensions = Dimensions { has_z: false, has_m: false };

    #[must_use]
    pub fn count(self) -> usize {
        2 + usize::from(self.has_z) + usize::from(self.has_m)
    }
}

/// The type of a shape, with its number in WKB.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Point = 1,
    LineString,
    Polygon,
    MultiPoint,
    MultiLineString,
    MultiPolygon,
    Collection,
}

impl Kind {
    pub const ALL: [Kind; 7] = [
        Kind::Point,
        Kind::LineString,
        Kind::Polygon,
        Kind::MultiPoint,
        Kind::MultiLineString,
        Kind::MultiPolygon,
        Kind::Collection,
    ];

    #[must_use]
    pub fn from_number(number: u32) -> Option<Kind> {
        Kind::ALL.get(number.checked_sub(1)? as usize).copied()
    }

    /// Returns the name as GeoJSON spells it.
    #[must_use]
    pub fn name(self) -> &'static str {
        [
            "Point",
            "LineString",
            "Polygon",
            "MultiPoint",
            "MultiLineString",
            "MultiPolygon",
            "GeometryCollection",
        ][self as usize - 1]
    }
}

/// A shape. A point without a vertex, a line without vertices and a polygon without rings are empty. A polygon's first ring is its
/// shell, and each ring repeats its first vertex at the end.
#[derive(Debug, Clone, PartialEq)]
pub enum Shape {
    Point(Option<Coord>),
    LineString(Vec<Coord>),
    Polygon(Vec<Vec<Coord>>),
    MultiPoint(Vec<Option<Coord>>),
    MultiLineString(Vec<Vec<Coord>>),
    MultiPolygon(Vec<Vec<Vec<Coord>>>),
    Collection(Vec<Shape>),
}

impl Shape {
    #[must_use]
    pub fn empty(kind: Kind) -> Shape {
        match kind {
            Kind::Point => Shape::Point(None),
            Kind::LineString => Shape::LineString(Vec::new()),
            Kind::Polygon => Shape::Polygon(Vec::new()),
            Kind::MultiPoint => Shape::MultiPoint(Vec::new()),
            Kind::MultiLineString => Shape::MultiLineString(Vec::new()),
            Kind::MultiPolygon => Shape::MultiPolygon(Vec::new()),
            Kind::Collection => Shape::Collection(Vec::new()),
        }
    }

    #[must_use]
    pub fn kind(&self) -> Kind {
        match self {
            Shape::Point(_) => Kind::Point,
            Shape::LineString(_) => Kind::LineString,
            Shape::Polygon(_) => Kind::Polygon,
            Shape::MultiPoint(_) => Kind::MultiPoint,
            Shape::MultiLineString(_) => Kind::MultiLineString,
            Shape::MultiPolygon(_) => Kind::MultiPolygon,
            Shape::Collection(_) => Kind::Collection,
        }
    }

    /// Returns the members of a multi-shape or collection, or else the shape itself.
    #[must_use]
    pub fn into_members(self) -> Vec<Shape> {
        match self {
            Shape::MultiPoint(all) => all.into_iter().map(Shape::Point).collect(),
            Shape::MultiLineString(all) => all.into_iter().map(Shape::LineString).collect(),
            Shape::MultiPolygon(all) => all.into_iter().map(Shape::Polygon).collect(),
            Shape::Collection(all) => all,
            single => vec![single],
        }
    }

    /// Returns a multi-shape if all members are single shapes of one type, and otherwise a collection.
    #[must_use]
    pub fn collect(members: Vec<Shape>) -> Shape {
        let kind =
            members.first().map(Shape::kind).filter(|kind| members.iter().all(|one| one.kind() == *kind));
        let all = members.into_iter();
        match kind {
            Some(Kind::Point) => Shape::MultiPoint(
                all.filter_map(|one| if let Shape::Point(at) = one { Some(at) } else { None }).collect(),
            ),
            Some(Kind::LineString) => Shape::MultiLineString(
                all.filter_map(|one| if let Shape::LineString(line) = one { Some(line) } else { None })
                    .collect(),
            ),
            Some(Kind::Polygon) => Shape::MultiPolygon(
                all.filter_map(|one| if let Shape::Polygon(rings) = one { Some(rings) } else { None })
                    .collect(),
            ),
            _ => Shape::Collection(all.collect()),
        }
    }

    /// Visits each point, line and polygon that is not empty, at any depth.
    pub fn for_each_part<'s>(&'s self, visit: &mut impl FnMut(Part<'s>)) {
        let is_filled = |rings: &&Vec<Vec<Coord>>| rings.first().is_some_and(|shell| !shell.is_empty());
        match self {
            Shape::Point(at) => at.iter().for_each(|at| visit(Part::Point(at))),
            Shape::MultiPoint(all) => all.iter().flatten().for_each(|at| visit(Part::Point(at))),
            Shape::LineString(line) if line.is_empty() => {}
            Shape::LineString(line) => visit(Part::Line(line)),
            Shape::MultiLineString(all) => {
                all.iter().filter(|line| !line.is_empty()).for_each(|line| visit(Part::Line(line)))
            }
            Shape::Polygon(rings) => {
                Some(rings).filter(is_filled).into_iter().for_each(|rings| visit(Part::Polygon(rings)))
            }
            Shape::MultiPolygon(all) => {
                all.iter().filter(is_filled).for_each(|rings| visit(Part::Polygon(rings)))
            }
            Shape::Collection(all) => all.iter().for_each(|one| one.for_each_part(visit)),
        }
    }

    /// Visits the vertices of each point, line and ring.
    pub fn for_each_path<'s>(&'s self, visit: &mut impl FnMut(&'s [Coord])) {
        self.for_each_part(&mut |part| match part {
            Part::Point(at) => visit(std::slice::from_ref(at)),
            Part::Line(line) => visit(line),
            Part::Polygon(rings) => rings.iter().for_each(|ring| visit(ring)),
        });
    }

    pub fn for_each_vertex_mut(&mut self, change: &mut impl FnMut(&mut Coord)) {
        match self {
            Shape::Point(at) => at.iter_mut().for_each(change),
            Shape::MultiPoint(all) => all.iter_mut().flatten().for_each(change),
            Shape::LineString(line) => line.iter_mut().for_each(change),
            Shape::Polygon(paths) | Shape::MultiLineString(paths) => {
                paths.iter_mut().flatten().for_each(change)
            }
            Shape::MultiPolygon(all) => all.iter_mut().flatten().flatten().for_each(change),
            Shape::Collection(all) => all.iter_mut().for_each(|one| one.for_each_vertex_mut(change)),
        }
    }

    #[must_use]
    pub fn vertex_count(&self) -> usize {
        let mut count = 0;
        self.for_each_path(&mut |path| count += path.len());
        count
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.vertex_count() == 0
    }

    /// Returns the number of collections around the most deeply nested member.
    #[must_use]
    pub fn nesting(&self) -> usize {
        match self {
            Shape::Collection(all) => 1 + all.iter().map(Shape::nesting).max().unwrap_or(0),
            _ => 0,
        }
    }

    /// Returns the box around all vertices, or `None` for an empty shape. An ordinate that is NaN anywhere is NaN in the box.
    #[must_use]
    pub fn envelope(&self) -> Option<Envelope> {
        let mut envelope: Option<Envelope> = None;
        self.for_each_path(&mut |path| {
            for at in path {
                let own = Envelope { low: *at, high: *at };
                envelope = Some(envelope.map_or(own, |others| others.union(own)));
            }
        });
        envelope
    }
}

/// A point, line or polygon of a shape.
#[derive(Debug, Clone, Copy)]
pub enum Part<'s> {
    Point(&'s Coord),
    Line(&'s [Coord]),
    Polygon(&'s [Vec<Coord>]),
}

/// The least and the greatest value of each ordinate.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Envelope {
    pub low: Coord,
    pub high: Coord,
}

impl Envelope {
    #[must_use]
    pub fn union(self, other: Envelope) -> Envelope {
        let combined = |a: Coord, b: Coord, choose: fn(f64, f64) -> f64| Coord {
            x: choose(a.x, b.x),
            y: choose(a.y, b.y),
            z: choose(a.z, b.z),
            m: choose(a.m, b.m),
        };
        Envelope {
            low: combined(self.low, other.low, |a, b| if b < a || b.is_nan() { b } else { a }),
            high: combined(self.high, other.high, |a, b| if b > a || b.is_nan() { b } else { a }),
        }
    }

    #[must_use]
    pub fn intersects_2d(self, other: Envelope) -> bool {
        self.low.x <= other.high.x
            && other.low.x <= self.high.x
            && self.low.y <= other.high.y
            && other.low.y <= self.high.y
    }

    #[must_use]
    pub fn contains_2d(self, other: Envelope) -> bool {
        self.low.x <= other.low.x
            && other.high.x <= self.high.x
            && self.low.y <= other.low.y
            && other.high.y <= self.high.y
    }
}

/// A shape with its coordinate system. An SRID of zero is unknown.
#[derive(Debug, Clone, PartialEq)]
pub struct Geometry {
    pub srid: i32,
    pub dimensions: Dimensions,
    pub shape: Shape,
}

impl Geometry {
    /// Returns another shape with this geometry's SRID and dimensions.
    #[must_use]
    pub fn with_shape(&self, shape: Shape) -> Geometry {
        Geometry { srid: self.srid, dimensions: self.dimensions, shape }
    }

    /// Returns a shape without Z and M that has this geometry's SRID.
    #[must_use]
    pub fn with_flat_shape(&self, mut shape: Shape) -> Geometry {
        shape.for_each_vertex_mut(&mut |at| *at = Coord::xy(at.x, at.y));
        Geometry { srid: self.srid, dimensions: Dimensions::XY, shape }
    }
}
