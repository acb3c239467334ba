//! CREATE, ALTER and DROP for text search configurations and dictionaries.

use sextant_catalog::identifiers::display_name;
use sextant_catalog::{
    FIRST_USER_OID, NameResolver, ObjectAddress, ObjectId, PG_CATALOG, PrivilegeSet, TextSearchDefinition,
    TextSearchKind, TextSearchObject, TokenMappings,
};
use sextant_parser::ast::{
    AlterTextSearchDictionary, AlterTextSearchMapping, CreateTextSearch, DefinitionOption, MappingChange,
    ObjectKind, ObjectName, OptionValue,
};
use sextant_tables::txn::TableLock;
use sextant_values::textsearch::{Dictionary, TokenKind};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Ddl, undefined_schema};

/// PostgreSQL's templates that read their words from files on the server.
const FILE_TEMPLATES: [&str; 3] = ["ispell", "synonym", "thesaurus"];

/// Returns the kind of text search object that a statement names, or `None` for any other kind of object.
pub(super) fn text_search_kind(kind: ObjectKind) -> Option<TextSearchKind> {
    match kind {
        ObjectKind::TextSearchConfiguration => Some(TextSearchKind::Configuration),
        ObjectKind::TextSearchDictionary => Some(TextSearchKind::Dictionary),
        ObjectKind::TextSearchParser => Some(TextSearchKind::Parser),
        ObjectKind::TextSearchTemplate => Some(TextSearchKind::Template),
        _ => None,
    }
}

fn missing_value(option: &DefinitionOption) -> SqlError {
    SqlError::syntax(format!("{} requires a parameter", option.name))
}

/// Returns the value of an option that names an object.
fn name_in(option: &DefinitionOption) -> SqlResult<ObjectName> {
    match option.value.as_ref().ok_or_else(|| missing_value(option))? {
        OptionValue::Type(ty) => Ok(ty.name.clone()),
        OptionValue::String(name) | OptionValue::Word(name) => {
            Ok(ObjectName { parts: vec![name.clone()], at: option.at })
        }
        _ => Err(SqlError::syntax(format!("argument of {} must be a name", option.name))),
    }
}

/// Returns the name and value of a dictionary's option.
fn name_and_value(option: &DefinitionOption) -> SqlResult<(String, String)> {
    let value = option.value.as_ref().ok_or_else(|| missing_value(option))?;
    Ok((option.name.clone(), value.text().map_or_else(|| value.to_string(), str::to_owned)))
}

/// Returns the number and name of each token type, once.
fn token_types(names: &[String]) -> SqlResult<Vec<(u8, &str)>> {
    let mut found = Vec::new();
    for name in names {
        let (kind, ..) = TokenKind::ALL.into_iter().find(|(_, alias, _)| alias == name).ok_or_else(|| {
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("token type \"{name}\" does not exist"))
        })?;
        if !found.contains(&(kind as u8, name.as_str())) {
            found.push((kind as u8, name.as_str()));
        }
    }
    Ok(found)
}

/// Returns the error with which PostgreSQL rejects a duplicate name or mapping. Scripts catch it as `unique_violation`.
fn duplicate_key(index: &str, columns: &str, values: &str) -> SqlError {
    let message = format!("duplicate key value violates unique constraint \"{index}\"");
    SqlError::new(sqlstate::UNIQUE_VIOLATION, message)
        .detail(format!("Key ({columns})=({values}) already exists."))
}

impl Ddl<'_> {
    /// Looks up a text search object. Returns `None` if it does not exist.
    fn find_text_search(
        &mut self,
        kind: TextSearchKind,
        name: &ObjectName,
    ) -> SqlResult<Option<TextSearchObject>> {
        let view = self.view();
        let name = self.ctx.local_name(name)?;
        let oid = match name.schema() {
            Some(schema) => {
                let Some(namespace) = self.ctx.schema_oid_by_name(&view, schema)? else { return Ok(None) };
                if namespace != PG_CATALOG
                    && self.ctx.resolve_schema_alias(schema) != self.ctx.temporary_schema()
                {
                    self.require_privilege(ObjectAddress::Schema(namespace), PrivilegeSet::USAGE)?;
                }
                view.find_text_search_object(kind, namespace, name.name())
            }
            None => NameResolver::new(Some(&view), &self.ctx.session().search_path)
                .for_role(self.ctx.role())
                .lookup_text_search(kind, name),
        };
        Ok(oid.and_then(|oid| view.text_search_object(oid)))
    }

    fn require_text_search(
        &mut self,
        kind: TextSearchKind,
        name: &ObjectName,
    ) -> SqlResult<TextSearchObject> {
        if let Some(found) = self.find_text_search(kind, name)? {
            return Ok(found);
        }
        Err(match self.ctx.local_name(name)?.schema() {
            _ if kind == TextSearchKind::Template && FILE_TEMPLATES.contains(&name.name()) => {
                SqlError::unsupported(format!("text search template \"{}\"", name.name())).hint(
                    "It needs files on the server. The available templates are simple, snowball and unaccent.",
                )
            }
            Some(schema) if self.view().namespace(schema).is_none() => undefined_schema(schema),
            _ => kind.undefined(&display_name(name)),
        })
    }

    /// Looks up and locks a user-defined object that the current role owns.
    pub(super) async fn text_search_to_alter(
        &mut self,
        kind: TextSearchKind,
        name: &ObjectName,
    ) -> SqlResult<TextSearchObject> {
        let found = self.require_text_search(kind, name)?;
        self.must_own(found.address())?;
        if found.oid < FIRST_USER_OID {
            let message = format!("cannot change the built-in {} {}", kind.name(), found.name);
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .hint("Create one of your own, and change that."));
        }
        self.lock_oid(found.oid, TableLock::ShareUpdateExclusive).await?;
        self.view().text_search_object(found.oid).ok_or_else(|| kind.undefined(&display_name(name)))
    }

    /// Resolves a name in DROP. Returns `None` if the object does not exist.
    pub(super) fn text_search_to_drop(
        &mut self,
        kind: TextSearchKind,
        name: &ObjectName,
    ) -> SqlResult<Option<ObjectId>> {
        let Some(found) = self.find_text_search(kind, name)? else { return Ok(None) };
        self.must_own_or_schema(found.address(), found.namespace)?;
        if found.oid >= FIRST_USER_OID {
            return Ok(Some(ObjectId::TextSearch(kind, found.oid)));
        }
        let refused = |why: &str| {
            let message = format!("cannot drop {} {} because {why}", kind.name(), display_name(name));
            SqlError::new(sqlstate::DEPENDENT_OBJECTS, message)
        };
        Err(match found.extension() {
            Some(extension) => refused(&format!("extension {} requires it", extension.name))
                .hint(format!("You can drop extension {} instead.", extension.name)),
            None => refused("it is required by the database system"),
        })
    }

    /// Executes CREATE TEXT SEARCH CONFIGURATION or DICTIONARY, and returns the command tag.
    pub(super) async fn create_text_search(&mut self, create: &CreateTextSearch) -> SqlResult<&'static str> {
        let (namespace, name) = self.object_namespace(&create.name).await?;
        let (definition, tag, index, columns) = match create.kind {
            ObjectKind::TextSearchDictionary => (
                self.new_dictionary(&create.options)?,
                "CREATE TEXT SEARCH DICTIONARY",
                "pg_ts_dict_dictname_index",
                "dictname, dictnamespace",
            ),
            _ => (
                self.new_configuration(&create.options)?,
                "CREATE TEXT SEARCH CONFIGURATION",
                "pg_ts_config_cfgname_index",
                "cfgname, cfgnamespace",
            ),
        };
        let new = TextSearchObject { oid: self.db.catalog.allocate_oid(), namespace, name, definition };
        if self.view().find_text_search_object(new.kind(), namespace, &new.name).is_some() {
            return Err(duplicate_key(index, columns, &format!("{}, {namespace}", new.name)));
        }
        self.db.catalog.create_text_search_object(self.txn, &new, self.ctx.role()).await?;
        Ok(tag)
    }

    fn new_configuration(&mut self, options: &[DefinitionOption]) -> SqlResult<TextSearchDefinition> {
        let (mut parser, mut source) = (None, None);
        for option in options {
            match option.name.as_str() {
                "parser" => {
                    parser = Some(self.require_text_search(TextSearchKind::Parser, &name_in(option)?)?)
                }
                "copy" => {
                    source = Some(self.require_text_search(TextSearchKind::Configuration, &name_in(option)?)?)
                }
                other => {
                    let message = format!("text search configuration parameter \"{other}\" not recognized");
                    return Err(SqlError::syntax(message));
                }
            }
        }
        match (parser, source) {
            (Some(_), Some(_)) => Err(SqlError::syntax("cannot specify both PARSER and COPY options")),
            (Some(_), None) => Ok(TextSearchDefinition::Configuration(TokenMappings::new())),
            (None, Some(source)) => Ok(source.definition),
            (None, None) => {
                Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, "text search parser is required"))
            }
        }
    }

    fn new_dictionary(&mut self, given: &[DefinitionOption]) -> SqlResult<TextSearchDefinition> {
        let (mut template, mut options) = (None, Vec::new());
        for option in given {
            match option.name.as_str() {
                "template" => {
                    template = Some(self.require_text_search(TextSearchKind::Template, &name_in(option)?)?)
                }
                _ => options.push(name_and_value(option)?),
            }
        }
        let Some(TextSearchDefinition::Template(template)) = template.map(|one| one.definition) else {
            return Err(SqlError::new(
                sqlstate::INVALID_OBJECT_DEFINITION,
                "text search template is required",
            ));
        };
        Dictionary::new(template, &options)?;
        Ok(TextSearchDefinition::Dictionary(template, options))
    }

    /// Executes ALTER TEXT SEARCH DICTIONARY with options.
    pub(super) async fn alter_text_search_dictionary(
        &mut self,
        alter: &AlterTextSearchDictionary,
    ) -> SqlResult<()> {
        let mut object = self.text_search_to_alter(TextSearchKind::Dictionary, &alter.name).await?;
        let TextSearchDefinition::Dictionary(template, options) = &mut object.definition else {
            return Err(SqlError::internal("a text search dictionary has no template"));
        };
        for option in &alter.options {
            options.retain(|(name, _)| *name != option.name);
            if option.value.is_some() {
                options.push(name_and_value(option)?);
            }
        }
        Dictionary::new(*template, options)?;
        self.db.catalog.alter_text_search_object(self.txn, &object).await
    }

    /// Executes ALTER TEXT SEARCH CONFIGURATION ... MAPPING.
    pub(super) async fn alter_text_search_mapping(
        &mut self,
        alter: &AlterTextSearchMapping,
    ) -> SqlResult<()> {
        let mut object = self.text_search_to_alter(TextSearchKind::Configuration, &alter.name).await?;
        let TextSearchDefinition::Configuration(mappings) = &mut object.definition else {
            return Err(SqlError::internal("a text search configuration has no mappings"));
        };
        let types = token_types(&alter.token_types)?;
        match &alter.change {
            MappingChange::Add(names) | MappingChange::Set(names) => {
                let oids =
                    names.iter().map(|name| self.dictionary_oid(name)).collect::<SqlResult<Vec<u32>>>()?;
                for (number, _) in types {
                    if mappings.insert(number, oids.clone()).is_some()
                        && matches!(alter.change, MappingChange::Add(_))
                    {
                        let key = format!("{}, {number}, 1", object.oid);
                        return Err(duplicate_key(
                            "pg_ts_config_map_index",
                            "mapcfg, maptokentype, mapseqno",
                            &key,
                        ));
                    }
                }
            }
            MappingChange::Replace { old, new } => {
                let (old, new) = (self.dictionary_oid(old)?, self.dictionary_oid(new)?);
                for (number, oids) in mappings {
                    if types.is_empty() || types.iter().any(|(listed, _)| listed == number) {
                        oids.iter_mut().filter(|oid| **oid == old).for_each(|oid| *oid = new);
                    }
                }
            }
            MappingChange::Drop { if_exists } => {
                for (number, name) in types {
                    if mappings.remove(&number).is_none() {
                        let message = format!("mapping for token type \"{name}\" does not exist");
                        self.skip_or_fail(SqlError::new(sqlstate::UNDEFINED_OBJECT, message), *if_exists)?;
                    }
                }
            }
        }
        self.db.catalog.alter_text_search_object(self.txn, &object).await
    }

    fn dictionary_oid(&mut self, name: &ObjectName) -> SqlResult<u32> {
        Ok(self.require_text_search(TextSearchKind::Dictionary, name)?.oid)
    }

    /// Executes ALTER TEXT SEARCH ... RENAME and SET SCHEMA.
    pub(super) async fn move_text_search(
        &mut self,
        (kind, name): (TextSearchKind, &ObjectName),
        schema: Option<&str>,
        to: Option<&str>,
    ) -> SqlResult<()> {
        let mut object = self.text_search_to_alter(kind, name).await?;
        let view = self.view();
        if let Some(schema) = schema {
            let namespace =
                self.ctx.schema_oid_by_name(&view, schema)?.ok_or_else(|| undefined_schema(schema))?;
            if namespace == object.namespace {
                return Ok(());
            }
            self.refuse_temporary_move(object.namespace, namespace)?;
            object.namespace = namespace;
        }
        self.require_create(object.namespace)?;
        object.name = to.map_or(object.name, str::to_owned);
        if view.find_text_search_object(kind, object.namespace, &object.name).is_some() {
            let schema = view.namespace_name(object.namespace).unwrap_or_default();
            let message =
                format!("{} \"{}\" already exists in schema \"{schema}\"", kind.name(), object.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        self.db.catalog.alter_text_search_object(self.txn, &object).await
    }
}
