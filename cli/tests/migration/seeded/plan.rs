//! Draws everything about a run from its seed, except for the timing of the writers.

use std::fmt;

use fastrand::Rng;

use super::pieces::{self, Piece};
use super::tables;
use crate::harness::Source;

/// The administrator of each hosted service, with the statements that create its roles.
const PROVIDERS: [(&str, &str); 2] = [
    ("rds_master", include_str!("../providers/rds.sql")),
    ("cloud_master", include_str!("../providers/cloud_sql.sql")),
];

/// Where and when a change of the schema runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sides {
    /// On the target and then on the source, as the manual says.
    Both,
    /// On the source, and on the target only after the cutover has refused.
    TargetLate,
    /// On the source alone, so the migration must be cancelled.
    SourceOnly,
    /// On the source at a drawn statement of the cutover, and on the target after its refusal.
    DuringCutover,
}

pub(super) struct Plan {
    pub(super) source: Source,
    /// The administrator and the roles of a source without a superuser.
    pub(super) provider: Option<(&'static str, &'static str)>,
    pub(super) database: &'static str,
    pub(super) encoding: &'static str,
    pub(super) settings: Vec<String>,
    pub(super) features: Vec<Piece>,
    pub(super) obstacle: Option<Piece>,
    /// The changes of the schema on the way in, and on the way back.
    pub(super) changes: [Option<(Piece, Sides)>; 2],
}

/// Odd seeds use version 18.
pub(super) fn source_of(seed: u64) -> Source {
    if seed.is_multiple_of(2) { Source::Postgres15 } else { Source::Postgres18 }
}

pub(super) fn chance(rng: &mut Rng, percent: u8) -> bool {
    rng.u8(..100) < percent
}

impl Plan {
    pub(super) fn draw(source: Source, rng: &mut Rng) -> Plan {
        // Only version 18 has a way back without a superuser.
        let hosted_percent = if source == Source::Postgres18 { 45 } else { 20 };
        let provider = rng.choice(PROVIDERS).filter(|_| chance(rng, hosted_percent));
        let encoding =
            rng.choice(["LATIN1", "WIN1252", "SQL_ASCII"]).filter(|_| chance(rng, 20)).unwrap_or("UTF8");
        let fits = |piece: &Piece| {
            (!piece.has("superuser") || provider.is_none()) && (!piece.has("utf8") || encoding == "UTF8")
        };
        let mut features = pieces::read("features.sql");
        features.retain(|piece| {
            piece.name == "base"
                || (fits(piece) && chance(rng, if piece.no_way_back.is_some() { 5 } else { 15 }))
        });
        features.extend((0..rng.usize(1..=2)).map(|number| tables::draw(rng, number)));
        let mut changes = pieces::read("changes.sql");
        rng.shuffle(&mut changes);
        let mut change = |percent: u8, is_back: bool| {
            use Sides::*;
            let piece = changes.pop().filter(|piece| chance(rng, percent) && fits(piece))?;
            let sides = match rng.choice([
                Both,
                Both,
                Both,
                TargetLate,
                TargetLate,
                SourceOnly,
                DuringCutover,
                DuringCutover,
            ])? {
                DuringCutover if piece.has("stalls") => TargetLate,
                SourceOnly if is_back => TargetLate,
                sides => sides,
            };
            Some((piece, sides))
        };
        Plan {
            changes: [change(65, false), change(25, true)],
            source,
            provider,
            database: rng.choice(["shop", "shop", "Shop's \"data\""]).expect("a name"),
            encoding,
            settings: pieces::text("settings.txt")
                .lines()
                .filter(|_| chance(rng, 15))
                .map(str::to_owned)
                .collect(),
            features,
            obstacle: rng.choice(pieces::read("obstacles.sql")).filter(|_| chance(rng, 5)),
        }
    }

    pub(super) fn administrator(&self) -> &'static str {
        self.provider.map_or("postgres", |(name, _)| name)
    }

    /// Returns the flags that `check` and `start` need.
    pub(super) fn start_flags(&self) -> &'static str {
        let mut pieces = self.features.iter().chain(self.changes.iter().flatten().map(|(piece, _)| piece));
        if pieces.any(|piece| piece.has("keyless")) { "--replica-identity-full" } else { "" }
    }

    /// Returns the causes of which `cutover --way-back` must name one, if there are any.
    pub(super) fn no_way_back(&self) -> Vec<&str> {
        let is_15 = self.source == Source::Postgres15;
        let features = self.features.iter().filter(|piece| !(is_15 && piece.has("way-back-to-15")));
        let mut causes = Vec::from_iter(features.filter_map(|piece| piece.no_way_back.as_deref()));
        causes.extend((is_15 && self.provider.is_some()).then_some("superuser"));
        causes.extend(["LATIN1", "WIN1252"].into_iter().filter(|encoding| *encoding == self.encoding));
        let uses = |text: &str| self.features.iter().any(|piece| piece.sql.contains(text));
        let has_wide_names = self.encoding == "UTF8" && (uses("größe") || uses("顧客"));
        for (name, matters) in [("client_encoding", has_wide_names), ("xmloption", uses(" xml,"))] {
            let is_set = self.settings.iter().any(|setting| setting.starts_with(name));
            causes.extend((is_set && matters).then_some(name));
        }
        causes
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let features =
            Vec::from_iter(self.features.iter().skip(1).map(|piece| piece.name.as_str())).join(" ");
        write!(f, "{:?} {} as {}, {features}", self.source, self.encoding, self.administrator())
    }
}
