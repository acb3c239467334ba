//! Text search configurations and dictionaries (format 21). A database gets their system tables with its first such object.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use sextant_resources::Lazy;
use sextant_tables::txn::{LockWait, TableLock, Transaction};
use sextant_values::functions::UNACCENT_DICTIONARY;
use sextant_values::textsearch::{BuiltinDictionary, Configuration, Dictionary, Template, TokenKind};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::comment::ObjectAddress;
use super::object_row::RowKey;
use crate::rows::CatalogRow;
use crate::system_tables::{NAME, OID, SystemRow, SystemTable, TEXT, index};
use crate::{Catalog, CatalogSnapshot, Extension, PG_CATALOG};

/// The OID of pg_ts_config.
pub(crate) const PG_TS_CONFIG: u32 = 3602;
/// The OID of pg_ts_dict.
pub(crate) const PG_TS_DICT: u32 = 3600;
/// The OID of pg_ts_parser.
pub(crate) const PG_TS_PARSER: u32 = 3601;
/// The OID of pg_ts_template.
pub(crate) const PG_TS_TEMPLATE: u32 = 3764;

/// The user-defined configurations. `cfgmap` is a JSON object with a list of dictionary OIDs for each token type number.
pub(crate) static CONFIGURATIONS: SystemTable = SystemTable {
    oid: PG_TS_CONFIG,
    name: "pg_ts_config",
    columns: &[("oid", OID), ("cfgname", NAME), ("cfgnamespace", OID), ("cfgmap", TEXT)],
    indexes: &[
        index(3712, "pg_ts_config_oid_index", &["oid"]),
        index(3608, "pg_ts_config_cfgname_index", &["cfgname", "cfgnamespace"]),
    ],
};

/// The user-defined dictionaries. `dictoptions` is a JSON list of pairs of a name and a value.
pub(crate) static DICTIONARIES: SystemTable = SystemTable {
    oid: PG_TS_DICT,
    name: "pg_ts_dict",
    columns: &[
        ("oid", OID),
        ("dictname", NAME),
        ("dictnamespace", OID),
        ("dicttemplate", OID),
        ("dictoptions", TEXT),
    ],
    indexes: &[
        index(3605, "pg_ts_dict_oid_index", &["oid"]),
        index(3604, "pg_ts_dict_dictname_index", &["dictname", "dictnamespace"]),
    ],
};

/// All tables of this module.
pub(crate) static TABLES: [&SystemTable; 2] = [&CONFIGURATIONS, &DICTIONARIES];

/// A kind of text search object. Parsers and templates are all built in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum TextSearchKind {
    Configuration,
    Dictionary,
    Parser,
    Template,
}

impl TextSearchKind {
    /// Returns the OID of the system catalog that lists the objects.
    pub(crate) fn class(self) -> u32 {
        match self {
            TextSearchKind::Configuration => PG_TS_CONFIG,
            TextSearchKind::Dictionary => PG_TS_DICT,
            TextSearchKind::Parser => PG_TS_PARSER,
            TextSearchKind::Template => PG_TS_TEMPLATE,
        }
    }

    /// Returns the name of the kind in messages.
    pub fn name(self) -> &'static str {
        match self {
            TextSearchKind::Configuration => "text search configuration",
            TextSearchKind::Dictionary => "text search dictionary",
            TextSearchKind::Parser => "text search parser",
            TextSearchKind::Template => "text search template",
        }
    }

    /// Returns the error for a name that no object of this kind has.
    pub fn undefined(self, name: &str) -> SqlError {
        SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("{} \"{name}\" does not exist", self.name()))
    }
}

/// The OIDs of a configuration's dictionaries, in the order in which they are consulted, by token type number.
pub type TokenMappings = BTreeMap<u8, Vec<u32>>;

/// The part of a text search object that depends on its kind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TextSearchDefinition {
    Configuration(TokenMappings),
    /// A template, and the names and values of its options.
    Dictionary(Template, Vec<(String, String)>),
    Parser,
    Template(Template),
}

/// A built-in or user-defined text search object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TextSearchObject {
    pub oid: u32,
    pub namespace: u32,
    pub name: String,
    pub definition: TextSearchDefinition,
}

/// The built-in objects, as if those of the `unaccent` extension were in `pg_catalog`.
static BUILTIN: Lazy<Vec<TextSearchObject>> = Lazy::new(|| {
    use TextSearchDefinition as D;
    let object = |oid, name: &str, definition| TextSearchObject {
        oid,
        namespace: PG_CATALOG,
        name: name.to_owned(),
        definition,
    };
    let configurations = Configuration::all().map(|of| {
        let mapping =
            |(kind, ..): (TokenKind, _, _)| Some((kind as u8, vec![of.dictionary_for_token(kind)?]));
        object(of.oid, of.name, D::Configuration(TokenKind::ALL.into_iter().filter_map(mapping).collect()))
    });
    let dictionaries = BuiltinDictionary::all()
        .iter()
        .map(|of| object(of.oid, &of.name, D::Dictionary(of.template, of.options.clone())));
    let templates = Template::ALL.map(|(template, oid, name)| object(oid, name, D::Template(template)));
    let parser = object(Configuration::PARSER, "default", D::Parser);
    configurations.chain(dictionaries).chain(templates).chain([parser]).collect()
});

/// Returns the text search objects that belong to an extension.
pub(crate) fn members_of(extension: &Extension) -> impl Iterator<Item = &'static TextSearchObject> {
    BUILTIN.iter().filter(|one| one.extension().is_some_and(|own| own.oid == extension.oid))
}

impl TextSearchObject {
    pub fn kind(&self) -> TextSearchKind {
        match self.definition {
            TextSearchDefinition::Configuration(_) => TextSearchKind::Configuration,
            TextSearchDefinition::Dictionary(..) => TextSearchKind::Dictionary,
            TextSearchDefinition::Parser => TextSearchKind::Parser,
            TextSearchDefinition::Template(_) => TextSearchKind::Template,
        }
    }

    pub fn address(&self) -> ObjectAddress {
        ObjectAddress::TextSearch(self.kind(), self.oid)
    }

    /// Looks up a built-in object, whether or not its extension is installed.
    pub(crate) fn builtin(oid: u32) -> Option<&'static TextSearchObject> {
        BUILTIN.iter().find(|one| one.oid == oid)
    }

    /// Returns the extension that the object belongs to.
    pub fn extension(&self) -> Option<&'static Extension> {
        let is_member = self.oid == UNACCENT_DICTIONARY || self.oid == Template::Unaccent.oid();
        is_member.then(|| Extension::by_name("unaccent"))?
    }

    /// Returns the comment on a built-in object.
    pub fn builtin_comment(&self) -> Option<String> {
        use TextSearchDefinition as D;
        if self.oid >= crate::FIRST_USER_OID || self.extension().is_some() {
            return None;
        }
        Some(match (&self.definition, self.name.trim_end_matches("_stem")) {
            (D::Configuration(_), "simple") => "indexes every word in lower case".to_owned(),
            (D::Configuration(_), language) => format!("indexes the stems of {language} words"),
            (D::Parser, _) => "splits text into words, numbers, addresses and tags".to_owned(),
            (_, "simple") => "folds words to lower case, without stemming".to_owned(),
            (D::Dictionary(..), language) => format!("reduces {language} words to their Snowball stems"),
            (D::Template(_), _) => "reduces words to their Snowball stems".to_owned(),
        })
    }

    fn to_catalog_row(&self) -> SqlResult<CatalogRow> {
        let json = |text: serde_json::Result<String>| {
            text.map(Datum::text).map_err(|error| SqlError::internal(error.to_string()))
        };
        let mut row = vec![Datum::Oid(self.oid), Datum::text(self.name.as_str()), Datum::Oid(self.namespace)];
        match &self.definition {
            TextSearchDefinition::Configuration(mappings) => {
                row.push(json(serde_json::to_string(mappings))?);
                Ok((&CONFIGURATIONS, row))
            }
            TextSearchDefinition::Dictionary(template, options) => {
                row.extend([Datum::Oid(template.oid()), json(serde_json::to_string(options))?]);
                Ok((&DICTIONARIES, row))
            }
            _ => Err(SqlError::internal("text search parsers and templates are not stored")),
        }
    }

    fn from_row(row: SystemRow<'_>) -> Option<TextSearchObject> {
        let (name, namespace, definition) = if row.table.oid == PG_TS_CONFIG {
            let mappings = serde_json::from_str(&row.text("cfgmap")).ok()?;
            ("cfgname", "cfgnamespace", TextSearchDefinition::Configuration(mappings))
        } else {
            let template = Template::from_oid(row.oid("dicttemplate"))?;
            let options = serde_json::from_str(&row.text("dictoptions")).ok()?;
            ("dictname", "dictnamespace", TextSearchDefinition::Dictionary(template, options))
        };
        Some(TextSearchObject {
            oid: row.oid("oid"),
            namespace: row.oid(namespace),
            name: row.text(name),
            definition,
        })
    }
}

/// The user-defined text search objects of a snapshot. Each change makes a new `Arc` of it, by which index expressions notice it.
#[derive(Debug, Clone, Default)]
pub(crate) struct UserTextSearch {
    objects: OrdMap<u32, Arc<TextSearchObject>>,
    /// The configurations with their dictionaries looked up.
    configurations: OrdMap<u32, Arc<Configuration>>,
}

impl UserTextSearch {
    pub(crate) fn configuration(&self, oid: u32) -> Option<&Configuration> {
        self.configurations.get(&oid).map(|one| &**one)
    }

    pub(crate) fn dictionary(&self, oid: u32) -> Option<Dictionary> {
        match &self.objects.get(&oid)?.definition {
            TextSearchDefinition::Dictionary(template, options) => Dictionary::new(*template, options).ok(),
            _ => None,
        }
    }

    /// Returns the objects after a row of one of [`TABLES`] has been stored or removed.
    pub(crate) fn with_row(&self, key: RowKey, row: Option<&[Datum]>) -> UserTextSearch {
        let (mut new, oid) = (self.clone(), key.ids[0]);
        let table = if key.table == PG_TS_CONFIG { &CONFIGURATIONS } else { &DICTIONARIES };
        match row.and_then(|row| TextSearchObject::from_row(SystemRow { table, row })) {
            Some(object) => new.objects.insert(oid, Arc::new(object)),
            None => new.objects.remove(&oid),
        };
        new.configurations.remove(&oid);
        for object in new.objects.clone().values() {
            if let TextSearchDefinition::Configuration(mappings) = &object.definition
                && (object.oid == oid || mappings.values().any(|list| list.contains(&oid)))
            {
                let configuration = new.resolve(object.oid, mappings);
                new.configurations.insert(object.oid, Arc::new(configuration));
            }
        }
        new
    }

    fn resolve(&self, oid: u32, mappings: &TokenMappings) -> Configuration {
        let dictionary = |oid: &u32| {
            let builtin = BuiltinDictionary::from_oid(*oid).map(|one| one.dictionary);
            Some((*oid, builtin.or_else(|| self.dictionary(*oid))?))
        };
        Configuration::new(oid, |kind| {
            mappings.get(&(kind as u8)).into_iter().flatten().filter_map(dictionary).collect()
        })
    }
}

impl CatalogSnapshot {
    pub(crate) fn has_text_search_tables(&self) -> bool {
        self.table(PG_TS_CONFIG).is_some()
    }

    /// Returns the schema of an object, or `None` if it belongs to an extension that is not installed.
    pub(crate) fn text_search_schema(&self, object: &TextSearchObject) -> Option<u32> {
        object.extension().map_or(Some(object.namespace), |extension| self.extension_schema(extension))
    }

    fn placed(&self, object: &TextSearchObject) -> Option<TextSearchObject> {
        Some(TextSearchObject { namespace: self.text_search_schema(object)?, ..object.clone() })
    }

    fn text_search_candidates(&self, kind: TextSearchKind) -> impl Iterator<Item = &TextSearchObject> {
        let own = self.text_search.objects.values().map(|one| &**one);
        BUILTIN.iter().chain(own).filter(move |one| one.kind() == kind)
    }

    /// Returns the text search objects of one kind, starting with the built-in ones.
    pub fn text_search_objects(&self, kind: TextSearchKind) -> impl Iterator<Item = TextSearchObject> {
        self.text_search_candidates(kind).filter_map(|one| self.placed(one))
    }

    /// Looks up a text search object by OID.
    pub fn text_search_object(&self, oid: u32) -> Option<TextSearchObject> {
        self.placed(self.text_search_definition(oid)?)
    }

    /// Looks up an object without copying it. It may belong to an extension that is not installed.
    pub(crate) fn text_search_definition(&self, oid: u32) -> Option<&TextSearchObject> {
        let own = self.text_search.objects.get(&oid).map(|one| &**one);
        own.or_else(|| TextSearchObject::builtin(oid))
    }

    /// Returns the OID of the text search object with this kind, schema and name.
    pub fn find_text_search_object(&self, kind: TextSearchKind, namespace: u32, name: &str) -> Option<u32> {
        self.text_search_candidates(kind)
            .find(|one| one.name == name && self.text_search_schema(one) == Some(namespace))
            .map(|one| one.oid)
    }
}

impl Catalog {
    /// Stores a new configuration or dictionary.
    pub async fn create_text_search_object(
        &self,
        txn: &mut Transaction,
        new: &TextSearchObject,
        owner: u32,
    ) -> SqlResult<()> {
        if !self.view(Some(txn)).has_text_search_tables() {
            self.require_extensions_format("have text search configurations or dictionaries").await?;
            txn.lock_table(PG_TS_CONFIG, TableLock::ShareUpdateExclusive, LockWait::Block).await?;
            txn.begin_statement();
            if !self.view(Some(txn)).has_text_search_tables() {
                self.add_system_tables(txn, &TABLES).await?;
            }
        }
        self.alter_text_search_object(txn, new).await?;
        self.set_owner(txn, new.address(), owner).await
    }

    /// Replaces the configuration or dictionary that has the OID of `new`.
    pub async fn alter_text_search_object(
        &self,
        txn: &mut Transaction,
        new: &TextSearchObject,
    ) -> SqlResult<()> {
        self.put_object(txn, new.to_catalog_row()?).await
    }
}
