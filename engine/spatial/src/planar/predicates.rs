//! The named predicates, with shortcuts that avoid the full intersection matrix.

use super::{BoundaryRule, Location, Prepared, relate};
use crate::{Coord, Kind, Result};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Predicate {
    Intersects,
    Contains,
    ContainsProperly,
    Covers,
    Crosses,
    Equals,
    Overlaps,
    Touches,
}

impl Predicate {
    /// Returns the answer for polygons and a point that has this location in them.
    #[must_use]
    pub fn holds_for_point(self, location: Location) -> bool {
        match self {
            Predicate::Intersects | Predicate::Covers => location != Location::Exterior,
            Predicate::Contains | Predicate::ContainsProperly => location == Location::Interior,
            Predicate::Touches => location == Location::Boundary,
            Predicate::Crosses | Predicate::Equals | Predicate::Overlaps => false,
        }
    }

    /// Whether the predicate can only hold if the first shape's box contains the second's.
    #[must_use]
    pub fn needs_containment(self) -> bool {
        matches!(
            self,
            Predicate::Contains | Predicate::ContainsProperly | Predicate::Covers | Predicate::Equals
        )
    }

    pub fn holds(self, one: &Prepared, other: &Prepared) -> Result<bool> {
        let (Some(own), Some(theirs)) = (one.dimension, other.dimension) else {
            return Ok(self == Predicate::Equals && one.dimension == other.dimension);
        };
        if self == Predicate::Intersects {
            return intersects(one, other);
        }
        if self == Predicate::Equals {
            if one.geometry().shape == other.geometry().shape {
                return Ok(true);
            }
        } else if self.needs_containment()
            && matches!(one.geometry().shape.kind(), Kind::Polygon | Kind::MultiPolygon)
        {
            if find_start(other, |at| one.locate_in_area(at) == Location::Exterior).is_some() {
                return Ok(false);
            }
            if !one.index()?.meets(other.index()?) {
                return Ok(start_within(one, other).is_none());
            }
        } else if !intersects(one, other)? {
            return Ok(false);
        }
        let matrix = relate(one, other, BoundaryRule::Odd)?;
        Ok(match self {
            Predicate::Intersects => !matrix.matches("FF*FF****"),
            Predicate::Contains => matrix.matches("T*****FF*"),
            Predicate::ContainsProperly => matrix.matches("T**FF*FF*"),
            Predicate::Covers => matrix.matches("******FF*"),
            Predicate::Equals => matrix.matches("T*F**FFF*"),
            Predicate::Touches => matrix.matches("F********") && !matrix.matches("FF*FF****"),
            Predicate::Crosses if own < theirs => matrix.matches("T*T******"),
            Predicate::Crosses if own > theirs => matrix.matches("T*****T**"),
            Predicate::Crosses => own == 1 && matrix.matches("0********"),
            Predicate::Overlaps => {
                own == theirs && matrix.matches(if own == 1 { "1*T***T**" } else { "T*T***T**" })
            }
        })
    }
}

/// Returns the first vertex of a point, line or ring that passes a test.
fn find_start(prepared: &Prepared, test: impl Fn(Coord) -> bool) -> Option<Coord> {
    let mut found = None;
    prepared.geometry().shape.for_each_path(&mut |path| {
        found = found.or_else(|| path.first().copied().filter(|at| test(*at)));
    });
    found
}

/// Returns the first vertex of a path of `inner` that the polygons of `outer` cover.
pub(super) fn start_within(inner: &Prepared, outer: &Prepared) -> Option<Coord> {
    if outer.dimension != Some(2) {
        return None;
    }
    find_start(inner, |at| outer.locate_in_area(at) != Location::Exterior)
}

fn intersects(one: &Prepared, other: &Prepared) -> Result<bool> {
    Ok(start_within(other, one).is_some()
        || start_within(one, other).is_some()
        || one.index()?.meets(other.index()?))
}
