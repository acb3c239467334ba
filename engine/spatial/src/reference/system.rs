//! A coordinate system, read from a PROJ string. `proj4rs` only projects; datums are handled here.

use std::f64::consts::{FRAC_PI_2, PI, TAU};
use std::sync::LazyLock;

use proj4rs::Proj;
use proj4rs::adaptors::transform_vertex_3d;

use super::datum::{Datum, Position, Shift};
use super::registry::Entry;
use crate::{Error, Result};

/// The parameters that `proj4rs` observes. It would ignore any other, so those are refused.
const PROJECTION_PARAMETERS: &str = "proj R R_A a b rf f es e ellps alpha approx axis azi czech gamma guam h h_0 hyperbolic k k_0 lat_0 lat_1 \
                                     lat_2 lat_ts lon_0 lonc no_off no_rot no_uoff over pm south to_meter units x_0 y_0 zone";
const ELLIPSOID_PARAMETERS: [&str; 8] = ["+ellps=", "+R=", "+a=", "+b=", "+rf=", "+f=", "+es=", "+e="];
/// The names that `+datum` accepts, with their ellipsoids and their geographic systems.
const NAMED_DATUMS: [(&str, &str, i32); 10] = [
    ("WGS84", "WGS84", 4326),
    ("NAD83", "GRS80", 4269),
    ("NAD27", "clrk66", 4267),
    ("GGRS87", "GRS80", 4121),
    ("potsdam", "bessel", 4314),
    ("carthage", "clrk80ign", 4223),
    ("hermannskogel", "bessel", 4312),
    ("ire65", "mod_airy", 4300),
    ("nzgd49", "intl", 4272),
    ("OSGB36", "airy", 4277),
];
const WEB_MERCATOR_RADIUS: f64 = 6_378_137.0;
const WEB_MERCATOR: &str = "+proj=merc +a=6378137 +b=6378137 +lat_ts=0 +lon_0=0 +x_0=0 +y_0=0 +k=1 +units=m ";
const WGS84_AXES: (f64, f64) = (6_378_137.0, 6_356_752.314_245_179);

/// Radians from Greenwich. It has no datum, so `proj4rs` shifts nothing.
static RADIANS: LazyLock<Option<Proj>> =
    LazyLock::new(|| Proj::from_proj_string("+proj=longlat +ellps=WGS84").ok());

#[derive(Debug, Clone)]
enum Method {
    /// Degrees from Greenwich.
    Degrees,
    /// Nearly all tiles use this projection. These formulas are faster than the library's, and map the equator to exactly zero.
    WebMercator,
    Library(Box<Proj>),
}

/// A coordinate system.
#[derive(Debug, Clone)]
pub struct System {
    method: Method,
    degrees_per_unit: f64,
    /// The unit of heights, if the system has a vertical part.
    pub(super) metres_per_height: Option<f64>,
    pub(super) datum: Datum,
}

impl System {
    /// Returns a built-in system, or `None` if there is none with this SRID.
    pub fn built_in(srid: i32) -> Result<Option<&'static System>> {
        Entry::find(srid).map(Entry::system).transpose()
    }

    pub(crate) fn required(srid: i32) -> Result<&'static System> {
        System::built_in(srid)?.ok_or_else(|| {
            Error::unsupported(format_args!("projecting a geography whose SRID {srid} is not built in"))
        })
    }

    /// Parses a PROJ string, or a code such as `EPSG:3857`.
    pub fn parse(text: &str) -> Result<System> {
        let text = text.trim();
        let code =
            text.strip_prefix("+init=").map_or(text, |rest| rest.trim_end_matches("+no_defs").trim_end());
        if let Some((authority, number)) = code.split_once(':')
            && ["EPSG", "ESRI"].iter().any(|known| known.eq_ignore_ascii_case(authority))
            && let Ok(srid) = number.parse()
        {
            return System::built_in(srid)?.cloned().ok_or_else(|| unreadable(text));
        }
        if text.contains(['[', '{']) {
            return Err(Error::unsupported("a coordinate system in WKT or JSON instead of a PROJ string"));
        }
        if text.contains("proj=") { System::new(text, None, 1.0) } else { Err(unreadable(text)) }
    }

    /// `known_shifts` replace what the definition says about its datum.
    pub(super) fn new(
        definition: &str,
        known_shifts: Option<Vec<Shift>>,
        degrees_per_unit: f64,
    ) -> Result<System> {
        let (mut projection, mut name, mut metres_per_height) = (String::new(), "", None);
        let (mut named_datum, mut towgs84, mut is_on_wgs84) = (None, None, false);
        for word in definition.split_whitespace().map(|word| word.trim_start_matches('+')) {
            let (key, value) = word.split_once('=').unwrap_or((word, ""));
            match (key, value) {
                ("no_defs" | "wktext" | "type", _) => {}
                ("datum", _) => {
                    named_datum = Some(
                        NAMED_DATUMS
                            .iter()
                            .find(|datum| datum.0 == value)
                            .ok_or_else(|| unreadable(definition))?,
                    )
                }
                ("towgs84", _) => {
                    towgs84 = Some(Shift::from_towgs84(value).ok_or_else(|| unreadable(definition))?)
                }
                ("nadgrids", "@null" | "null") => is_on_wgs84 = true,
                ("vunits", "m") => metres_per_height = Some(1.0),
                ("vunits", "ft") => metres_per_height = Some(0.3048),
                ("vunits", "us-ft") => metres_per_height = Some(1200.0 / 3937.0),
                _ if PROJECTION_PARAMETERS.split(' ').any(|known| known == key) => {
                    name = if key == "proj" { value } else { name };
                    projection.extend(["+", word, " "]);
                }
                _ => {
                    return Err(Error::unsupported(format_args!(
                        "the parameter +{word} of a coordinate system"
                    )));
                }
            }
        }
        if let Some((_, ellipsoid, _)) =
            named_datum.filter(|_| !["+ellps=", "+a=", "+R="].iter().any(|key| projection.contains(key)))
        {
            projection.extend(["+ellps=", ellipsoid]);
        }
        // A projection with formulas only for the sphere replaces its ellipsoid, and the datum needs the original one.
        let is_of_ellipsoid = |word: &&str| ELLIPSOID_PARAMETERS.iter().any(|key| word.starts_with(key));
        let ellipsoid = projection.split(' ').filter(is_of_ellipsoid).collect::<Vec<_>>().join(" ");
        let axes = compile(&format!("+proj=longlat {ellipsoid}"), name, definition)?.ellipse_parameters();
        if name == "gnom" {
            // This is such a projection in the PROJ from which the built-in systems come.
            projection.insert_str(0, &format!("+R={} ", axes.0));
        }
        let library = compile(&projection, name, definition)?;
        // A built-in system that projects a sphere and has a known datum takes its latitudes from WGS 84.
        is_on_wgs84 |= axes.0 == axes.1 && known_shifts.as_ref().is_some_and(|shifts| !shifts.is_empty());
        let shifts = known_shifts
            .or_else(|| is_on_wgs84.then_some(Shift::NONE).or(towgs84).map(|shift| vec![shift]))
            .or_else(|| Entry::find(named_datum?.2).map(Entry::shifts))
            .unwrap_or_default();
        let (major_axis, minor_axis) = if is_on_wgs84 { WGS84_AXES } else { axes };
        let method = if library.is_latlong()
            && library.from_greenwich() == 0.0
            && library.is_normalized_axis()
            && degrees_per_unit == 1.0
        {
            Method::Degrees
        } else if projection == WEB_MERCATOR {
            Method::WebMercator
        } else {
            Method::Library(Box::new(library))
        };
        Ok(System {
            method,
            degrees_per_unit,
            metres_per_height,
            datum: Datum { major_axis, minor_axis, shifts },
        })
    }

    pub(super) fn is_degrees(&self) -> bool {
        matches!(self.method, Method::Degrees)
    }

    pub(super) fn is_geocentric(&self) -> bool {
        matches!(&self.method, Method::Library(library) if library.is_geocent())
    }

    /// Returns the geographic position of coordinates in this system.
    pub(super) fn unproject(&self, (x, y, z): Position) -> Result<Position> {
        match &self.method {
            Method::Degrees => Ok((x.to_radians(), y.to_radians(), z)),
            Method::WebMercator => {
                let scale = 1.0 / WEB_MERCATOR_RADIUS;
                Ok((wrapped(x * scale), (y * scale).sinh().atan(), z))
            }
            Method::Library(library) => {
                let scale = if library.is_latlong() { self.degrees_per_unit.to_radians() } else { 1.0 };
                let position = RADIANS.as_ref().and_then(|radians| {
                    transform_vertex_3d(library, radians, (x * scale, y * scale, z)).ok()
                });
                position
                    .map(|(longitude, latitude, height)| (wrapped(longitude), latitude, height))
                    .ok_or_else(outside_domain)
            }
        }
    }

    pub(super) fn project(&self, (longitude, latitude, height): Position) -> Result<Position> {
        if !self.is_degrees() && (latitude.abs() > FRAC_PI_2 + 1e-12 || longitude.abs() > 10.0) {
            return Err(invalid_coordinate());
        }
        match &self.method {
            Method::Degrees => Ok((longitude.to_degrees(), latitude.to_degrees(), height)),
            Method::WebMercator => {
                let northing = inverse_sinh(latitude.clamp(-FRAC_PI_2, FRAC_PI_2).tan());
                Ok((WEB_MERCATOR_RADIUS * wrapped(longitude), WEB_MERCATOR_RADIUS * northing, height))
            }
            Method::Library(library) => {
                let position = RADIANS.as_ref().and_then(|radians| {
                    transform_vertex_3d(radians, library, (longitude, latitude, height)).ok()
                });
                let (x, y, z) = position.ok_or_else(outside_domain)?;
                let scale = 1.0 / self.degrees_per_unit.to_radians();
                Ok(if library.is_latlong() { (wrapped(x) * scale, y * scale, z) } else { (x, y, z) })
            }
        }
    }
}

fn compile(projection: &str, name: &str, definition: &str) -> Result<Proj> {
    match std::panic::catch_unwind(|| Proj::from_proj_string(projection)) {
        Ok(Ok(library)) => Ok(library),
        Ok(Err(proj4rs::errors::Error::ProjectionNotFound)) => {
            Err(Error::unsupported(format_args!("the projection \"{name}\"")))
        }
        _ => Err(unreadable(definition)),
    }
}

/// Moves a longitude into its range, unless it is outside only by a rounding error.
fn wrapped(longitude: f64) -> f64 {
    if longitude.abs() < PI + 1e-12 { longitude } else { (longitude + PI).rem_euclid(TAU) - PI }
}

/// `f64::asinh` rounds differently from the C library, which would show in the last digit of coordinates.
fn inverse_sinh(value: f64) -> f64 {
    let (size, root) = (value.abs(), (1.0 + value * value).sqrt());
    let result = if size > 2.0 {
        (2.0 * size + 1.0 / (root + size)).ln()
    } else {
        (size + size * size / (1.0 + root)).ln_1p()
    };
    result.copysign(value)
}

fn unreadable(definition: &str) -> Error {
    Error::invalid(format!("could not parse proj string '{definition}'"))
}

pub(super) fn invalid_coordinate() -> Error {
    Error::invalid("transform: Invalid coordinate (2049)")
}

pub(super) fn outside_domain() -> Error {
    Error::invalid("transform: Point outside of projection domain (2050)")
}
