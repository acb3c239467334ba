//! The type modifiers of `geometry` and `geography`, as in `geometry(PointZ, 4326)`.
//!
//! Clients decode `atttypmod` themselves, so it has PostGIS's layout: the SRID from bit 8, the type from bit 2, then Z and M.

use sextant_spatial::{Coord, Dimensions, Error, Geometry, Kind, Shape, geodetic};

use super::value::{Spatial, WGS84, clamped_srid};
use crate::descriptor::NamedModifiers;
use crate::{SqlError, SqlResult, SqlType, sqlstate};

/// The types of PostGIS that Sextant leaves out.
const OMITTED_KINDS: [&str; 8] = [
    "circularstring",
    "compoundcurve",
    "curvepolygon",
    "multicurve",
    "multisurface",
    "polyhedralsurface",
    "tin",
    "triangle",
];

pub(super) const FUNCTIONS: NamedModifiers = NamedModifiers { parse, show };

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Modifier {
    /// Zero allows any SRID.
    pub(super) srid: i32,
    /// `None` allows any type.
    kind: Option<Kind>,
    pub(super) dimensions: Dimensions,
}

fn refused(message: String) -> SqlError {
    Error::parameter(message).into()
}

fn parse(ty: SqlType, words: &[String]) -> SqlResult<i32> {
    let (written, srid) = match words {
        [kind] => (kind, None),
        [kind, srid] => (kind, Some(srid)),
        _ => return Err(refused(format!("{} takes a type and an SRID as its modifiers", ty.name()))),
    };
    let name = written.trim().to_ascii_lowercase();
    let (name, has_m) = name.strip_suffix('m').map_or((&name[..], false), |rest| (rest, true));
    let (name, has_z) = name.strip_suffix('z').map_or((name, false), |rest| (rest, true));
    let kind = match Kind::ALL.into_iter().find(|kind| kind.name().eq_ignore_ascii_case(name)) {
        None if OMITTED_KINDS.contains(&name) => {
            return Err(Error::unsupported(format!("the geometry type {written}")).into());
        }
        None if name != "geometry" => {
            return Err(refused(format!("Invalid geometry type modifier: {written}")));
        }
        kind => kind,
    };
    let number = |text: &String| {
        let invalid = format!("invalid input syntax for type integer: \"{text}\"");
        text.trim().parse::<i32>().map_err(|_| SqlError::new(sqlstate::INVALID_TEXT, invalid))
    };
    let mut srid = clamped_srid(srid.map_or(Ok(0), number)?.into());
    if ty.oid == SqlType::GEOGRAPHY.oid {
        srid = if srid == 0 { WGS84 } else { srid };
        geodetic::normalize(&mut Geometry {
            srid,
            dimensions: Dimensions::XY,
            shape: Shape::Point(Some(Coord::default())),
        })?;
    }
    Ok(srid << 8 | kind.map_or(0, |kind| kind as i32) << 2 | i32::from(has_z) << 1 | i32::from(has_m))
}

fn show(ty: SqlType) -> String {
    match Modifier::of(ty).filter(|_| ty.typmod > 0) {
        None => String::new(),
        Some(modifier) if modifier.srid == 0 => format!("({})", modifier.type_name()),
        Some(modifier) => format!("({},{})", modifier.type_name(), modifier.srid),
    }
}

impl Modifier {
    pub(super) fn of(ty: SqlType) -> Option<Modifier> {
        Modifier::from_typmod(ty.typmod)
    }

    pub(super) fn from_typmod(typmod: i32) -> Option<Modifier> {
        (typmod >= 0).then(|| Modifier {
            srid: typmod >> 8 & 0xf_ffff,
            kind: Kind::from_number((typmod >> 2 & 0x3f).cast_unsigned()),
            dimensions: Dimensions { has_z: typmod & 2 != 0, has_m: typmod & 1 != 0 },
        })
    }

    pub(super) fn type_name(self) -> String {
        let suffix = |is_there, letter| if is_there { letter } else { "" };
        [
            self.kind.map_or("Geometry", Kind::name),
            suffix(self.dimensions.has_z, "Z"),
            suffix(self.dimensions.has_m, "M"),
        ]
        .concat()
    }

    /// Gives a value without an SRID that of the column. An empty multipoint becomes a point, as which older programs write one.
    pub(super) fn adapt(self, value: &Spatial) -> SqlResult<Option<Geometry>> {
        let lacks_srid = value.srid() == 0 && self.srid != 0;
        let is_empty_point =
            self.kind == Some(Kind::Point) && value.kind() == Kind::MultiPoint && value.is_empty();
        if !lacks_srid && !is_empty_point {
            return Ok(None);
        }
        let Geometry { srid, dimensions, shape } = value.to_geometry()?;
        let (srid, shape) = (
            if lacks_srid { self.srid } else { srid },
            if is_empty_point { Shape::Point(None) } else { shape },
        );
        Ok(Some(Geometry { srid, dimensions, shape }))
    }

    pub(super) fn check(self, value: &Spatial) -> SqlResult<()> {
        if self.srid != 0 && self.srid != value.srid() {
            return Err(refused(format!(
                "Geometry SRID ({}) does not match column SRID ({})",
                value.srid(),
                self.srid
            )));
        }
        if let Some(kind) = self.kind.filter(|kind| *kind != value.kind()) {
            return Err(refused(format!(
                "Geometry type ({}) does not match column type ({})",
                value.kind().name(),
                kind.name()
            )));
        }
        let (column, own) = (self.dimensions, value.dimensions());
        match [("Z", column.has_z, own.has_z), ("M", column.has_m, own.has_m)]
            .into_iter()
            .find(|(_, column, own)| column != own)
        {
            Some((letter, true, _)) => {
                Err(refused(format!("Column has {letter} dimension but geometry does not")))
            }
            Some((letter, ..)) => {
                Err(refused(format!("Geometry has {letter} dimension but column does not")))
            }
            None => Ok(()),
        }
    }
}
