//! Buffers.
//!
//! The band beside a path is the sum of a rectangle for each segment and a wedge for each corner that turns away from it. One ring
//! around a run of these winds once around each, so the band is where its winding number is not zero.

use std::f64::consts::{FRAC_PI_2, PI, TAU};

use i_overlay::core::fill_rule::FillRule;
use sextant_resources::checkpoint;

use super::fill::{Fill, combine, dissolve, oriented_rings, untangled_rings};
use super::overlay::polygonal;
use super::segment::side;
use super::tree::Bounds;
use super::{Operation, Parts, Rings, check_coordinate, check_coordinates, signed_area, without_repeats};
use crate::{Coord, Error, Geometry, Result, reserve_vertices};

/// The number of segments in a run. The rectangles of one run may all cross each other.
const RUN_SEGMENTS: usize = 64;
/// The share of the radius below which the gap at a corner gets no join.
const GAP_MIN: f64 = 1e-3;
/// The greatest number of segments in a quarter circle. Arcs that nearly coincide can cross in each of them.
const QUARTER_SEGMENTS_MAX: f64 = 10_000.0;

#[derive(Clone, Copy, PartialEq)]
enum Cap {
    Round,
    Flat,
    Square,
}

#[derive(Clone, Copy, PartialEq)]
enum Join {
    Round,
    Mitre,
    Bevel,
}

#[derive(Clone, Copy, PartialEq)]
enum Side {
    Both,
    Left,
    Right,
}

struct Style {
    radius: f64,
    quarter_segments: f64,
    cap: Cap,
    join: Join,
    mitre_limit: f64,
    side: Side,
}

/// Reads the number at the start of a text, or zero.
fn leading_number(text: &str) -> f64 {
    let prefixes = (1..=text.len().min(40)).rev().filter_map(|end| text.get(..end));
    prefixes.filter_map(|prefix| prefix.parse().ok()).find(|number: &f64| number.is_finite()).unwrap_or(0.0)
}

impl Style {
    fn parse(radius: f64, options: &str) -> Result<Style> {
        let mut style = Style {
            radius,
            quarter_segments: 8.0,
            cap: Cap::Round,
            join: Join::Round,
            mitre_limit: 5.0,
            side: Side::Both,
        };
        for option in options.split(' ').filter(|option| !option.is_empty()) {
            let (name, value) = option.split_once('=').unwrap_or((option, ""));
            let refused = |what: &str, word: &str, accepted: &str| {
                Err(Error::invalid(format!("Invalid {what}: {word} (accept: {accepted})")))
            };
            match (name, value) {
                (_, "") => return Err(Error::invalid(format!("Missing value for buffer parameter {name}"))),
                ("endcap", "round") => style.cap = Cap::Round,
                ("endcap", "flat" | "butt") => style.cap = Cap::Flat,
                ("endcap", "square") => style.cap = Cap::Square,
                ("endcap", _) => {
                    return refused("buffer end cap style", value, "'round', 'flat', 'butt' or 'square'");
                }
                ("join", "round") => style.join = Join::Round,
                ("join", "mitre" | "miter") => style.join = Join::Mitre,
                ("join", "bevel") => style.join = Join::Bevel,
                ("join", _) => {
                    return refused("buffer end cap style", value, "'round', 'mitre', 'miter'  or 'bevel'");
                }
                ("mitre_limit" | "miter_limit", _) => style.mitre_limit = leading_number(value),
                ("quad_segs", _) => style.quarter_segments = leading_number(value).trunc().max(1.0),
                ("side", "both") => style.side = Side::Both,
                ("side", "left") => style.side = Side::Left,
                ("side", "right") => style.side = Side::Right,
                ("side", _) => return refused("side parameter", value, "'right', 'left', 'both'"),
                _ => {
                    let accepted = "'endcap', 'join', 'mitre_limit', 'miter_limit', 'quad_segs' and 'side'";
                    return refused("buffer parameter", name, accepted);
                }
            }
        }
        Ok(style)
    }

    /// Returns the vector along a segment that is as long as the radius.
    fn step(&self, from: Coord, to: Coord) -> Coord {
        let length = (to.x - from.x).hypot(to.y - from.y);
        Coord::xy(self.radius * (to.x - from.x) / length, self.radius * (to.y - from.y) / length)
    }

    /// Adds the inner vertices of a clockwise arc.
    fn add_arc(&self, centre: Coord, start: f64, sweep: f64, ring: &mut Vec<Coord>) -> Result<()> {
        let segments = (sweep / (FRAC_PI_2 / self.quarter_segments) + 0.5).floor();
        reserve_vertices(segments)?;
        for number in 1..segments as usize {
            checkpoint();
            let angle = start - number as f64 * (sweep / segments);
            ring.push(Coord::xy(centre.x + self.radius * angle.cos(), centre.y + self.radius * angle.sin()));
        }
        Ok(())
    }

    fn around_point(&self, at: Coord) -> Result<Option<Rings>> {
        let corner = |x: f64, y: f64| Coord::xy(at.x + x * self.radius, at.y + y * self.radius);
        let mut ring = match self.cap {
            Cap::Flat => return Ok(None),
            Cap::Square => vec![corner(1.0, 1.0), corner(1.0, -1.0), corner(-1.0, -1.0), corner(-1.0, 1.0)],
            Cap::Round => vec![corner(1.0, 0.0)],
        };
        if self.cap == Cap::Round {
            self.add_arc(at, 0.0, TAU, &mut ring)?;
        }
        ring.push(ring[0]);
        Ok(Some(vec![without_repeats(&ring)]).filter(|rings| rings[0].len() > 3))
    }

    /// Adds the outline around the end of a line.
    fn add_cap(&self, before: Coord, end: Coord, ring: &mut Vec<Coord>) -> Result<()> {
        let step = self.step(before, end);
        let sides = [left_of(end, step), left_of(end, self.step(end, before))];
        match self.cap {
            Cap::Square => ring.extend(sides.map(|at| moved(at, step, 1.0))),
            Cap::Flat => ring.extend(sides),
            Cap::Round => {
                ring.push(sides[0]);
                self.add_arc(end, (end.y - before.y).atan2(end.x - before.x) + FRAC_PI_2, PI, ring)?;
                ring.push(sides[1]);
            }
        }
        Ok(())
    }

    /// Adds the outline on the left of a corner. At the end of a run it must end beside the next segment's start.
    fn add_corner(
        &self,
        [before, corner, after]: [Coord; 3],
        ends_run: bool,
        ring: &mut Vec<Coord>,
    ) -> Result<()> {
        let (inward, outward) = (self.step(before, corner), self.step(corner, after));
        let (first, last) = (left_of(corner, inward), left_of(corner, outward));
        let unit = |step: Coord| (step.x / self.radius, step.y / self.radius);
        let ((ax, ay), (bx, by)) = (unit(inward), unit(outward));
        let (sine, cosine) = ((ax * by - ay * bx).abs(), ax * bx + ay * by);
        let (turn, angle) = (side(before, corner, after), sine.atan2(cosine));
        let (half_sine, half_cosine) = (angle / 2.0).sin_cos();
        let half_tangent = if cosine > 0.0 { sine / (1.0 + cosine) } else { (1.0 - cosine) / sine };
        if turn == 0 && cosine > 0.0 {
            ring.extend(ends_run.then_some(last));
        } else if turn > 0 {
            // Where both rectangles contain their whole overlap, the ring need not go around it twice.
            let shorter = before.distance_2d(corner).min(corner.distance_2d(after));
            if !ends_run && self.radius * half_tangent.max(sine) <= shorter {
                ring.push(moved(first, inward, -half_tangent));
            } else {
                ring.extend([first, corner, last]);
            }
        } else if first.distance_2d(last) < self.radius * GAP_MIN {
            ring.push(if ends_run { last } else { first });
        } else if self.join == Join::Mitre && turn != 0 && half_cosine < self.mitre_limit {
            if half_cosine * self.mitre_limit >= 1.0 {
                ring.push(moved(first, inward, half_tangent));
            } else {
                let reach = (self.mitre_limit - half_cosine) / half_sine;
                ring.extend([moved(first, inward, reach), moved(last, outward, -reach)]);
            }
            ring.extend(ends_run.then_some(last));
        } else {
            ring.push(first);
            if self.join == Join::Round {
                self.add_arc(corner, (first.y - corner.y).atan2(first.x - corner.x), angle, ring)?;
            }
            ring.push(last);
        }
        Ok(())
    }

    /// Adds the band on the left of a path that has at least two vertices and no repeated ones.
    fn add_band(&self, path: &[Coord], course: Course, bands: &mut Vec<Rings>) -> Result<()> {
        let segments = path.len() - 1;
        // A whole cycle needs no way back to its start.
        let is_cycle = course != Course::Open && segments <= RUN_SEGMENTS;
        for start in (0..segments).step_by(RUN_SEGMENTS) {
            let end = segments.min(start + RUN_SEGMENTS);
            let mut ring = Vec::new();
            if !is_cycle {
                ring.push(left_of(path[start], self.step(path[start], path[start + 1])));
            }
            for corner in start + 1..=end {
                let [before, at, after] = [path[corner - 1], path[corner], path[corner % segments + 1]];
                match course {
                    Course::ThereAndBack if corner == segments || corner * 2 == segments => {
                        self.add_cap(before, at, &mut ring)?;
                    }
                    Course::Open if corner == segments => ring.push(left_of(at, self.step(before, at))),
                    _ => {
                        // With all of its corners cut short, a cycle could turn inside out.
                        let ends_run = corner == end && (!is_cycle || side(before, at, after) > 0);
                        self.add_corner([before, at, after], ends_run, &mut ring)?;
                    }
                }
            }
            let mut way_back: Vec<Coord> = path[start..=end].iter().rev().copied().collect();
            if !is_cycle {
                ring.append(&mut way_back);
            }
            ring.extend(ring.first().copied());
            ring.iter().try_for_each(|at| check_coordinate(*at))?;
            let fill = Fill {
                rings: [&[ring, way_back], &[]],
                operation: Operation::Union,
                rule: FillRule::NonZero,
            };
            bands.extend(fill.polygons()?);
        }
        Ok(())
    }

    fn add_line(&self, line: &[Coord], bands: &mut Vec<Rings>) -> Result<()> {
        let mut path = without_repeats(line);
        let is_ring = path.len() > 3 && path[0].equals_2d(path[path.len() - 1]);
        if let [at] = path[..] {
            bands.extend(self.around_point(at)?);
        } else if self.side != Side::Both {
            if self.side == Side::Right {
                path.reverse();
            }
            self.add_band(&path, Course::Open, bands)?;
        } else if is_ring {
            self.add_band(&path, Course::Closed, bands)?;
            path.reverse();
            self.add_band(&path, Course::Closed, bands)?;
        } else {
            let both_ways: Vec<Coord> = path.iter().chain(path.iter().rev().skip(1)).copied().collect();
            self.add_band(&both_ways, Course::ThereAndBack, bands)?;
        }
        Ok(())
    }
}

/// How a path runs.
#[derive(Clone, Copy, PartialEq)]
enum Course {
    Open,
    Closed,
    /// Along a line and back again, with a cap at each turning point.
    ThereAndBack,
}

fn left_of(at: Coord, step: Coord) -> Coord {
    Coord::xy(at.x - step.y, at.y + step.x)
}

fn moved(at: Coord, step: Coord, times: f64) -> Coord {
    Coord::xy(at.x + step.x * times, at.y + step.y * times)
}

/// Returns the points within `radius` of a shape. `options` are those of `ST_Buffer`.
pub fn buffer(input: &Geometry, radius: f64, options: &str) -> Result<Geometry> {
    let mut style = Style::parse(radius.abs(), options)?;
    check_coordinates(&input.shape)?;
    check_coordinate(Coord::xy(radius, 0.0))
        .map_err(|_| Error::invalid("the radius of a buffer must be between -1e100 and 1e100"))?;
    let parts = Parts::of(&input.shape);
    if style.quarter_segments > QUARTER_SEGMENTS_MAX && input.shape.vertex_count() > 1 {
        return Err(Error::limit(format!(
            "quad_segs cannot be greater than {QUARTER_SEGMENTS_MAX}, except for a point"
        )));
    }
    let arcs = if radius == 0.0 { 0 } else { parts.points.len() + parts.lines.len() + parts.polygons.len() };
    reserve_vertices(arcs as f64 * 4.0 * style.quarter_segments)?;
    let signed = if style.side == Side::Right { -radius } else { radius };
    if style.side != Side::Both {
        style.side = if signed < 0.0 { Side::Right } else { Side::Left };
    }
    let mut bands = Vec::new();
    if signed > 0.0 {
        for at in &parts.points {
            bands.extend(style.around_point(*at)?);
        }
    }
    if signed > 0.0 || signed < 0.0 && style.side != Side::Both {
        parts.lines.iter().try_for_each(|line| style.add_line(line, &mut bands))?;
    }
    let rings = untangled_rings(&parts.polygons)?;
    let mut area = Vec::new();
    if !rings.is_empty() {
        area = Fill { rings: [&rings, &[]], operation: Operation::Union, rule: FillRule::Positive }
            .polygons()?;
    }
    if signed > 0.0 {
        for mut ring in rings.iter().map(|ring| without_repeats(ring)) {
            ring.reverse();
            match ring[..] {
                [] => {}
                [at] => bands.extend(style.around_point(at)?),
                _ => style.add_band(&ring, Course::Closed, &mut bands)?,
            }
        }
    } else if signed < 0.0 && !area.is_empty() {
        let mut rims = Vec::new();
        oriented_rings(&area).iter().try_for_each(|ring| style.add_band(ring, Course::Closed, &mut rims))?;
        area = combine([&area, &dissolve(rims)?], Operation::Difference)?;
    }
    let is_single = bands.is_empty() || bands.len() == 1 && area.is_empty();
    bands.append(&mut area);
    let mut polygons = if is_single { bands } else { dissolve(bands)? };
    if radius != 0.0 {
        polygons.retain(|rings| rings.first().is_some_and(|shell| !is_sliver(shell)));
        polygons.iter_mut().for_each(|rings| rings.retain(|ring| !is_sliver(ring)));
    }
    Ok(input.with_flat_shape(polygonal(polygons)))
}

/// Whether a ring is no wider than rounding errors. Such gaps remain between bands whose shared edge was cut in only one of them.
fn is_sliver(ring: &[Coord]) -> bool {
    let Bounds { low, high } = Bounds::around(ring);
    let magnitude = low.into_iter().chain(high).fold(0.0, |most: f64, ordinate| most.max(ordinate.abs()));
    let length: f64 = ring.windows(2).map(|ends| ends[0].distance_2d(ends[1])).sum();
    signed_area(ring).abs() <= length * magnitude * 16.0 * f64::EPSILON
}
