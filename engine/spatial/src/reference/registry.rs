//! The built-in coordinate systems. `data/generate.py` writes their files and describes the formats.

use std::sync::{LazyLock, OnceLock};

use super::System;
use super::datum::Shift;
use crate::{Error, Result};

static SYSTEMS_TEXT: LazyLock<String> = LazyLock::new(|| unpack(include_bytes!("../../data/systems.zlib")));
static SHIFTS_TEXT: LazyLock<String> = LazyLock::new(|| unpack(include_bytes!("../../data/shifts.zlib")));
/// Sorted by SRID.
static ENTRIES: LazyLock<Vec<Entry>> =
    LazyLock::new(|| SYSTEMS_TEXT.lines().filter_map(Entry::parse).collect());

fn unpack(packed: &[u8]) -> String {
    let bytes = miniz_oxide::inflate::decompress_to_vec_zlib(packed).unwrap_or_default();
    String::from_utf8(bytes).unwrap_or_default()
}

pub(super) struct Entry {
    srid: i32,
    pub(super) authority: &'static str,
    shifts_line: usize,
    degrees_per_unit: f64,
    pub(super) definition: &'static str,
    system: OnceLock<Box<Result<System>>>,
}

impl Entry {
    fn parse(line: &'static str) -> Option<Entry> {
        let mut fields = line.split('\t');
        Some(Entry {
            srid: fields.next()?.parse().ok()?,
            authority: fields.next()?,
            shifts_line: fields.next()?.parse().ok()?,
            degrees_per_unit: fields.next()?.parse().ok()?,
            definition: fields.next()?,
            system: OnceLock::new(),
        })
    }

    pub(super) fn find(srid: i32) -> Option<&'static Entry> {
        ENTRIES.get(ENTRIES.binary_search_by_key(&srid, |entry| entry.srid).ok()?)
    }

    pub(super) fn shifts(&self) -> Vec<Shift> {
        SHIFTS_TEXT
            .lines()
            .nth(self.shifts_line)
            .into_iter()
            .flat_map(|line| line.split('\t'))
            .filter_map(Shift::parse)
            .collect()
    }

    pub(super) fn system(&self) -> Result<&System> {
        let build = || match self.definition {
            "" => Err(Error::unsupported(format_args!("the projection of SRID {}", self.srid))),
            definition => System::new(definition, Some(self.shifts()), self.degrees_per_unit),
        };
        self.system.get_or_init(|| Box::new(build())).as_ref().as_ref().map_err(Error::clone)
    }
}

/// A built-in coordinate system, as `spatial_ref_sys` lists it. A text is empty if its format cannot express the system.
#[derive(Debug)]
#[non_exhaustive]
pub struct Description {
    pub srid: i32,
    pub authority: &'static str,
    pub wkt: String,
    pub proj: &'static str,
}

/// Lists the built-in systems. Their WKT takes megabytes and is rarely needed, so it is unpacked for each call.
#[must_use]
pub fn descriptions() -> Vec<Description> {
    let texts = unpack(include_bytes!("../../data/wkt.zlib"));
    let describe = |(entry, wkt): (&Entry, &str)| Description {
        srid: entry.srid,
        authority: entry.authority,
        wkt: wkt.to_owned(),
        proj: entry.definition,
    };
    ENTRIES.iter().zip(texts.lines()).map(describe).collect()
}
