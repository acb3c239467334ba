//! Time zone abbreviations, matching PostgreSQL's `timezone_abbreviations = 'Default'`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

/// Offsets in seconds east of UTC, with their abbreviations.
const ABBREVIATIONS: &[(i32, &str)] = &[
    (-36_000, "hst taht"),
    (-34_200, "mart"),
    (-32_400, "akst gamt"),
    (-28_800, "akdt pst"),
    (-25_200, "mst pdt"),
    (-21_600, "cst galt mdt"),
    (-18_000, "act cdt cot est pet"),
    (-14_400, "amt ast bot edt"),
    (-12_600, "nft nst"),
    (-10_800, "adt bra brt clst gft pmst pyst uyt wgt"),
    (-9_000, "ndt"),
    (-7_200, "brst fnt pmdt uyst wgst"),
    (-3_600, "azot egt fnst"),
    (0, "azost egst gmt uct ut utc wet z zulu"),
    (3_600, "bst cet met mez wat wetdst"),
    (7_200, "bdst cest cetdst eet ist mest mesz metdst sast"),
    (10_800, "eat eest eetdst fet idt"),
    (12_600, "irt"),
    (14_400, "msd mut ret sct"),
    (16_200, "aft"),
    (18_000, "must mvt pkt tft tjt uzt"),
    (20_700, "npt"),
    (21_600, "almt bdt btt kgst pkst uzst xjt yekst"),
    (23_400, "mmt"),
    (25_200, "almst cxt ict wast"),
    (28_800, "awst bnt bort cct hkt myt pht wadt"),
    (31_500, "acwst"),
    (32_400, "awsst jayt jst kst pwt ulast wdt"),
    (34_200, "acst cast"),
    (36_000, "aest chut ddut kdt ligt mpt pgt trut yapt"),
    (37_800, "acdt acsst cadt lhst sadt"),
    (39_600, "aedt aesst pont vut"),
    (43_200, "fjt gilt mht nzst nzt tvt wakt wft"),
    (45_900, "chast"),
    (46_800, "fjst nzdt tot"),
    (49_500, "chadt"),
];

/// Abbreviations whose offset has changed over time, each with the tz database zone that defines the offset.
const ZONE_ABBREVIATIONS: &[(&str, &str)] = &[
    ("America/Argentina/Buenos_Aires", "art arst"),
    ("America/Asuncion", "pyt"),
    ("America/Caracas", "vet"),
    ("America/Guyana", "gyt"),
    ("America/Santiago", "clt"),
    ("Antarctica/Davis", "davt"),
    ("Antarctica/Mawson", "mawt"),
    ("Asia/Anadyr", "anast anat"),
    ("Asia/Ashgabat", "tmt"),
    ("Asia/Baku", "azst azt"),
    ("Asia/Bishkek", "kgt"),
    ("Asia/Colombo", "lkt"),
    ("Asia/Irkutsk", "irkst irkt"),
    ("Asia/Kamchatka", "petst pett"),
    ("Asia/Krasnoyarsk", "krast krat"),
    ("Asia/Magadan", "magst magt"),
    ("Asia/Novosibirsk", "novst novt"),
    ("Asia/Omsk", "omsst omst"),
    ("Asia/Singapore", "sgt"),
    ("Asia/Tbilisi", "gest get"),
    ("Asia/Ulaanbaatar", "ulat"),
    ("Asia/Vladivostok", "vlast vlat"),
    ("Asia/Yakutsk", "yakst yakt"),
    ("Asia/Yekaterinburg", "yekt"),
    ("Asia/Yerevan", "amst"),
    ("Atlantic/Stanley", "fkst fkt"),
    ("Australia/Lord_Howe", "lhdt"),
    ("Europe/Moscow", "msk"),
    ("Europe/Volgograd", "volt"),
    ("Indian/Chagos", "iot"),
    ("Pacific/Easter", "easst east"),
    ("Pacific/Fakaofo", "tkt"),
    ("Pacific/Kiritimati", "lint"),
    ("Pacific/Kosrae", "kost"),
    ("Pacific/Niue", "nut"),
    ("Pacific/Rarotonga", "ckt"),
];

/// The entries of [`ABBREVIATIONS`] that denote daylight saving time.
const DST_ABBREVIATIONS: &str = "acdt acsst adt aedt aesst akdt almst awsst azost bdst brst bst cadt cdt cest cetdst chadt clst edt eest \
                         eetdst egst fjst fnst idt kdt kgst mdt mest mesz metdst msd must ndt nzdt pdt pkst pmdt pyst sadt ulast \
                         uyst uzst wadt wdt wetdst wgst yekst";

/// The definition of a time zone abbreviation.
#[derive(Clone, Copy)]
pub(super) enum AbbreviationDefinition {
    /// A fixed offset, in seconds east of UTC.
    Offset(i32),
    /// The offset is whatever the abbreviation means in this tz database zone.
    Of(&'static str),
}

/// Every abbreviation with its definition. A fixed offset takes precedence.
static DEFINITIONS: LazyLock<BTreeMap<&str, AbbreviationDefinition>> = LazyLock::new(|| {
    let of_zones = ZONE_ABBREVIATIONS.iter().map(|(zone, names)| (*names, AbbreviationDefinition::Of(zone)));
    let fixed = ABBREVIATIONS.iter().map(|(offset, names)| (*names, AbbreviationDefinition::Offset(*offset)));
    of_zones.chain(fixed).flat_map(|(names, of)| names.split(' ').map(move |name| (name, of))).collect()
});

/// Looks up a lowercase abbreviation.
pub(super) fn lookup_abbreviation(abbreviation: &str) -> Option<AbbreviationDefinition> {
    DEFINITIONS.get(abbreviation).copied()
}

/// Iterates over all abbreviations, in lowercase.
pub(super) fn all() -> impl Iterator<Item = &'static str> {
    DEFINITIONS.keys().copied()
}

/// Whether a fixed-offset abbreviation denotes daylight saving time. The match is case-insensitive.
pub(super) fn is_dst_abbreviation(abbreviation: &str) -> bool {
    DST_ABBREVIATIONS.split(' ').any(|name| name.eq_ignore_ascii_case(abbreviation))
}
