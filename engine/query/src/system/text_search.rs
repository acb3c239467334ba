//! The text search catalogs: configurations, dictionaries, parsers and templates.

use sextant_catalog::PG_CATALOG;
use sextant_catalog::rows::BOOTSTRAP_OWNER;
use sextant_values::Datum;
use sextant_values::textsearch::{Configuration, TokenKind};

use super::{Definition, SystemRelation};

const PARSER: u32 = 3722;
const SIMPLE: u32 = 3727;
const SNOWBALL: u32 = 13_150;

pub(super) const ALL: &[Definition] = &[
    (
        3602,
        "pg_ts_config",
        "oid oid, cfgname name, cfgnamespace oid, cfgowner oid, cfgparser oid",
        |relation, _| {
            let row = |of: &Configuration| {
                relation.row(&[
                    ("oid", Datum::Oid(of.oid)),
                    ("cfgname", Datum::text(of.name)),
                    ("cfgnamespace", Datum::Oid(PG_CATALOG)),
                    ("cfgowner", Datum::Oid(BOOTSTRAP_OWNER)),
                    ("cfgparser", Datum::Oid(PARSER)),
                ])
            };
            Ok(Configuration::all().map(row).collect())
        },
    ),
    (3603, "pg_ts_config_map", "mapcfg oid, maptokentype int4, mapseqno int4, mapdict oid", |relation, _| {
        let row = |(of, kind, dictionary): (&Configuration, TokenKind, u32)| {
            relation.row(&[
                ("mapcfg", Datum::Oid(of.oid)),
                ("maptokentype", Datum::Int4(kind as i32)),
                ("mapseqno", Datum::Int4(1)),
                ("mapdict", Datum::Oid(dictionary)),
            ])
        };
        let of_one = |of: &'static Configuration| {
            TokenKind::ALL
                .into_iter()
                .filter_map(move |(kind, ..)| Some((of, kind, of.dictionary_for_token(kind)?)))
        };
        Ok(Configuration::all().flat_map(of_one).map(row).collect())
    }),
    (
        3600,
        "pg_ts_dict",
        "oid oid, dictname name, dictnamespace oid, dictowner oid, dicttemplate oid, dictinitoption text",
        |relation, _| {
            let row = |of: &Configuration| {
                let (name, template, options) = match of.has_stemmer() {
                    true => (format!("{}_stem", of.name), SNOWBALL, Datum::text(of.dictionary_options())),
                    false => (of.name.to_owned(), SIMPLE, Datum::Null),
                };
                relation.row(&[
                    ("oid", Datum::Oid(of.dictionary_oid())),
                    ("dictname", Datum::text(name)),
                    ("dictnamespace", Datum::Oid(PG_CATALOG)),
                    ("dictowner", Datum::Oid(BOOTSTRAP_OWNER)),
                    ("dicttemplate", Datum::Oid(template)),
                    ("dictinitoption", options),
                ])
            };
            Ok(Configuration::all().map(row).collect())
        },
    ),
    (
        3601,
        "pg_ts_parser",
        "oid oid, prsname name, prsnamespace oid, prsstart regproc, prstoken regproc, prsend regproc, \
         prsheadline regproc, prslextype regproc",
        |relation, _| Ok(vec![named(relation, "prs", PARSER, "default")]),
    ),
    (
        3764,
        "pg_ts_template",
        "oid oid, tmplname name, tmplnamespace oid, tmplinit regproc, tmpllexize regproc",
        |relation, _| {
            Ok([(SIMPLE, "simple"), (SNOWBALL, "snowball")]
                .map(|(oid, name)| named(relation, "tmpl", oid, name))
                .to_vec())
        },
    ),
];

/// Builds a row with only an OID, a name and the `pg_catalog` namespace.
fn named(relation: &SystemRelation, prefix: &str, oid: u32, name: &str) -> Vec<Datum> {
    relation.row(&[
        ("oid", Datum::Oid(oid)),
        (&format!("{prefix}name"), Datum::text(name)),
        (&format!("{prefix}namespace"), Datum::Oid(PG_CATALOG)),
    ])
}
