//! The text search catalogs: configurations, dictionaries, parsers and templates.

use sextant_catalog::{TextSearchDefinition, TextSearchKind, TextSearchObject};
use sextant_values::Datum;
use sextant_values::textsearch::{Configuration, Dictionary};

use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[
    (
        3602,
        "pg_ts_config",
        "oid oid, cfgname name, cfgnamespace oid, cfgowner oid, cfgparser oid",
        |relation, seen| Ok(objects(relation, seen, TextSearchKind::Configuration)),
    ),
    (
        3603,
        "pg_ts_config_map",
        "mapcfg oid, maptokentype int4, mapseqno int4, mapdict oid",
        |relation, seen| {
            let mut rows = Vec::new();
            for object in seen.view.text_search_objects(TextSearchKind::Configuration) {
                let TextSearchDefinition::Configuration(mappings) = object.definition else { continue };
                for (token_type, dictionaries) in mappings {
                    rows.extend(dictionaries.into_iter().zip(1..).map(|(dictionary, position)| {
                        relation.row(&[
                            ("mapcfg", Datum::Oid(object.oid)),
                            ("maptokentype", Datum::Int4(token_type.into())),
                            ("mapseqno", Datum::Int4(position)),
                            ("mapdict", Datum::Oid(dictionary)),
                        ])
                    }));
                }
            }
            Ok(rows)
        },
    ),
    (
        3600,
        "pg_ts_dict",
        "oid oid, dictname name, dictnamespace oid, dictowner oid, dicttemplate oid, dictinitoption text",
        |relation, seen| Ok(objects(relation, seen, TextSearchKind::Dictionary)),
    ),
    (
        3601,
        "pg_ts_parser",
        "oid oid, prsname name, prsnamespace oid, prsstart regproc, prstoken regproc, prsend regproc, \
         prsheadline regproc, prslextype regproc",
        |relation, seen| Ok(objects(relation, seen, TextSearchKind::Parser)),
    ),
    (
        3764,
        "pg_ts_template",
        "oid oid, tmplname name, tmplnamespace oid, tmplinit regproc, tmpllexize regproc",
        |relation, seen| Ok(objects(relation, seen, TextSearchKind::Template)),
    ),
];

/// Returns the rows of the catalog that lists the objects of one kind.
fn objects(relation: &SystemRelation, seen: &SystemScanContext<'_>, kind: TextSearchKind) -> Vec<Vec<Datum>> {
    let row = |object: TextSearchObject| {
        let owner = Datum::Oid(seen.view.owner_of(object.address()));
        let (name, namespace, mut columns) = match &object.definition {
            TextSearchDefinition::Configuration(_) => (
                "cfgname",
                "cfgnamespace",
                vec![("cfgowner", owner), ("cfgparser", Datum::Oid(Configuration::PARSER))],
            ),
            TextSearchDefinition::Dictionary(template, options) => {
                let options = if options.is_empty() {
                    Datum::Null
                } else {
                    Datum::text(Dictionary::options_text(options))
                };
                let template = Datum::Oid(template.oid());
                (
                    "dictname",
                    "dictnamespace",
                    vec![("dictowner", owner), ("dicttemplate", template), ("dictinitoption", options)],
                )
            }
            TextSearchDefinition::Parser => ("prsname", "prsnamespace", Vec::new()),
            TextSearchDefinition::Template(_) => ("tmplname", "tmplnamespace", Vec::new()),
        };
        columns.extend([
            ("oid", Datum::Oid(object.oid)),
            (name, Datum::text(object.name)),
            (namespace, Datum::Oid(object.namespace)),
        ]);
        relation.row(&columns)
    };
    seen.view.text_search_objects(kind).map(row).collect()
}
