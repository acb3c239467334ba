//! CREATE, ALTER and DROP COLLATION, and the COLLATE clause of a column.

use sextant_catalog::identifiers::display_name;
use sextant_catalog::{
    CollationInfo, FIRST_USER_OID, ObjectAddress, icu_locale_for_libc, is_byte_order_locale,
    undefined_collation,
};
use sextant_parser::ast::{CreateCollation, DefinitionOption, ObjectName, SourcePosition};
use sextant_query::bind::find_collation;
use sextant_session::Notice;
use sextant_session::parse::{boolean_option, char_position};
use sextant_tables::txn::TableLock;
use sextant_values::collation::{BUILTIN_PROVIDER_VERSION, DEFAULT_COLLATION, ICU_VERSION, known};
use sextant_values::{Collation, SqlError, SqlResult, SqlType, TextOrder, sqlstate};

use super::Ddl;

/// The parsed options of CREATE COLLATION.
#[derive(Default)]
struct Options<'a> {
    locale: Option<&'a str>,
    collate: Option<&'a str>,
    ctype: Option<&'a str>,
    provider: Option<&'a str>,
    deterministic: Option<bool>,
    version: Option<&'a str>,
}

impl<'a> Options<'a> {
    fn of(given: &'a [DefinitionOption], source: &str) -> SqlResult<Options<'a>> {
        let mut options = Options::default();
        let mut seen: Vec<&str> = Vec::new();
        for option in given {
            let name = option.name.as_str();
            let placed = |error: SqlError| match char_position(source, option.at.0 as usize) {
                Some(at) => error.position(at),
                None => error,
            };
            if seen.contains(&name) {
                return Err(placed(SqlError::syntax("conflicting or redundant options")));
            }
            seen.push(name);
            let text = option.value.as_ref().and_then(|value| value.text());
            match name {
                "locale" => options.locale = text,
                "lc_collate" => options.collate = text,
                "lc_ctype" => options.ctype = text,
                "provider" => options.provider = text,
                "version" => options.version = text,
                "rules" => return Err(placed(SqlError::unsupported("a collation with ICU rules"))),
                "deterministic" => {
                    let value = boolean_option(option.value.as_ref());
                    let wrong = || placed(SqlError::syntax("deterministic requires a Boolean value"));
                    options.deterministic = Some(value.ok_or_else(wrong)?);
                }
                _ => {
                    let message = format!("collation attribute \"{name}\" not recognized");
                    return Err(placed(SqlError::syntax(message)));
                }
            }
        }
        if options.locale.is_some() && (options.collate.is_some() || options.ctype.is_some()) {
            return Err(SqlError::syntax("conflicting or redundant options")
                .detail("LOCALE cannot be specified together with LC_COLLATE or LC_CTYPE."));
        }
        Ok(options)
    }

    fn refuse_nondeterministic(&self) -> SqlResult<()> {
        let message = "nondeterministic collations not supported with this provider";
        match self.deterministic {
            Some(false) => Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)),
            _ => Ok(()),
        }
    }

    /// Returns the version to record, if the options decide it.
    fn version(&self) -> Option<&str> {
        match self.provider.filter(|provider| provider.eq_ignore_ascii_case("builtin")) {
            Some(_) => (self.locale != Some("C")).then_some(BUILTIN_PROVIDER_VERSION),
            None => self.version,
        }
    }

    /// Returns the ICU locale, or `None` for bytewise ordering.
    fn locale(&self) -> SqlResult<Option<String>> {
        let wrong = |message: String| SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message);
        let missing = |name: &str| wrong(format!("parameter \"{name}\" must be specified"));
        match self.provider.unwrap_or("libc").to_ascii_lowercase().as_str() {
            "icu" => Ok(Some(self.locale.ok_or_else(|| missing("locale"))?.to_owned())),
            "builtin" => {
                builtin_locale(self.locale.ok_or_else(|| missing("locale"))?)?;
                self.refuse_nondeterministic().map(|()| None)
            }
            "libc" => {
                let collate = self.locale.or(self.collate).ok_or_else(|| missing("lc_collate"))?;
                self.locale.or(self.ctype).ok_or_else(|| missing("lc_ctype"))?;
                self.refuse_nondeterministic()?;
                if is_byte_order_locale(collate) {
                    return Ok(None);
                }
                // Known libc locale names are mapped to ICU locales, so both providers sort identically.
                let unknown = || {
                    let message = format!("could not create locale \"{collate}\": No such file or directory");
                    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).detail(format!(
                        "The operating system could not find any locale data for the locale name \"{collate}\"."
                    ))
                };
                icu_locale_for_libc(collate).map(|locale| Some(locale.to_owned())).ok_or_else(unknown)
            }
            _ => {
                let name = self.provider.unwrap_or_default();
                Err(wrong(format!("unrecognized collation provider: {name}")))
            }
        }
    }
}

/// Checks a locale of the provider `builtin`, and returns its canonical name.
pub(super) fn builtin_locale(name: &str) -> SqlResult<&'static str> {
    match name {
        "C" => Ok("C"),
        "C.UTF-8" | "C.UTF8" => Ok("C.UTF-8"),
        "PG_UNICODE_FAST" => {
            Err(SqlError::unsupported("a database or collation with the locale PG_UNICODE_FAST")
                .hint("Use the locale C.UTF-8, or the built-in collation pg_unicode_fast."))
        }
        _ => Err(SqlError::new(
            sqlstate::WRONG_OBJECT_TYPE,
            format!("invalid locale name \"{name}\" for builtin provider"),
        )),
    }
}

impl Ddl<'_> {
    pub(super) async fn create_collation(&mut self, create: &CreateCollation) -> SqlResult<()> {
        let (namespace, name) = self.object_namespace(&create.name).await?;
        let (locale, deterministic, version) = match &create.from {
            Some(from) => self.copied_collation(from)?,
            None => {
                let options = Options::of(&create.options, self.source)?;
                let version = options.version().map(str::to_owned);
                (options.locale()?, options.deterministic.unwrap_or(true), version)
            }
        };
        if self.view().find_collation(namespace, &name).is_some() {
            let message = format!("collation \"{name}\" already exists");
            if !create.if_not_exists {
                return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
            }
            self.notices.push(Notice::already_exists(format!("{message}, skipping")));
            return Ok(());
        }
        let version = version.or_else(|| locale.is_some().then(|| ICU_VERSION.to_owned()));
        let oid = self.db.catalog.allocate_oid();
        let made = CollationInfo {
            oid,
            namespace_oid: namespace,
            name,
            icu_locale: locale,
            is_deterministic: deterministic,
            version,
        };
        made.resolve()?;
        self.db.catalog.create_collation(self.txn, &made).await
    }

    /// Returns the locale, determinism flag and version of the collation named in CREATE COLLATION ... FROM.
    fn copied_collation(&mut self, from: &ObjectName) -> SqlResult<(Option<String>, bool, Option<String>)> {
        let view = self.view();
        let found = find_collation(&view, self.ctx, from)?;
        if found.oid == DEFAULT_COLLATION {
            let message = "collation \"default\" cannot be copied";
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        if let Some(known) = known::by_oid(found.oid) {
            if known.oid == known::PG_UNICODE_FAST {
                builtin_locale("PG_UNICODE_FAST")?;
            }
            let version = (known.oid == known::PG_C_UTF8).then(|| BUILTIN_PROVIDER_VERSION.to_owned());
            return Ok((known.locale.map(str::to_owned), true, version));
        }
        let made = view.user_collation(found.oid);
        let made = made.ok_or_else(|| undefined_collation(&display_name(from)))?;
        Ok((made.icu_locale, made.is_deterministic, made.version))
    }

    /// Looks up a user-defined collation and checks that the current role owns it. Returns `None` if it does not exist.
    pub(super) fn own_collation(&mut self, name: &ObjectName) -> SqlResult<Option<CollationInfo>> {
        let view = self.view();
        let found = match find_collation(&view, self.ctx, name) {
            Ok(found) => found,
            Err(error) if error.sqlstate == sqlstate::UNDEFINED_OBJECT => return Ok(None),
            Err(error) => return Err(error),
        };
        self.must_own(ObjectAddress::Collation(found.oid))?;
        if found.oid < FIRST_USER_OID {
            let message = format!(
                "cannot change collation {} because it is required by the database system",
                display_name(name)
            );
            return Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, message));
        }
        Ok(view.user_collation(found.oid))
    }

    fn require_collation(&mut self, name: &ObjectName) -> SqlResult<CollationInfo> {
        self.own_collation(name)?.ok_or_else(|| undefined_collation(&display_name(name)))
    }

    /// Executes ALTER COLLATION ... RENAME and SET SCHEMA.
    pub(super) async fn move_collation(
        &mut self,
        name: &ObjectName,
        schema: Option<&str>,
        to: Option<&str>,
    ) -> SqlResult<()> {
        let old = self.require_collation(name)?;
        let view = self.view();
        let namespace = match schema {
            Some(schema) => {
                self.ctx.schema_oid_by_name(&view, schema)?.ok_or_else(|| super::undefined_schema(schema))?
            }
            None => old.namespace_oid,
        };
        self.require_create(namespace)?;
        self.refuse_temporary_move(old.namespace_oid, namespace)?;
        let new = CollationInfo {
            namespace_oid: namespace,
            name: to.unwrap_or(&old.name).to_owned(),
            ..old.clone()
        };
        if view.find_collation(namespace, &new.name).is_some() {
            let schema = view.namespace_name(namespace).unwrap_or_default();
            let message = format!("collation \"{}\" already exists in schema \"{schema}\"", new.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        self.db.catalog.put_object(self.txn, new.to_catalog_row()).await
    }

    /// Executes ALTER COLLATION ... REFRESH VERSION.
    pub(super) async fn refresh_collation(&mut self, name: &ObjectName) -> SqlResult<()> {
        let old = self.require_collation(name)?;
        match &old.version {
            Some(version) if version != ICU_VERSION => {
                let message = format!("changing version from {version} to {ICU_VERSION}");
                self.notices.push(Notice::new(message));
                let new = CollationInfo { version: Some(ICU_VERSION.to_owned()), ..old.clone() };
                self.db.catalog.put_object(self.txn, new.to_catalog_row()).await
            }
            _ => {
                self.notices.push(Notice::new("version has not changed"));
                Ok(())
            }
        }
    }

    /// Returns `ty` with the collation of the column's COLLATE clause, or else the database's collation.
    pub(super) fn with_collation(&mut self, ty: SqlType, given: Option<&ObjectName>) -> SqlResult<SqlType> {
        let view = self.view();
        let Some(name) = given else { return view.apply_collation(ty, ty.collation.oid) };
        let source = self.source;
        let placed = |error: SqlError| match char_position(source, name.at.0 as usize) {
            Some(at) => error.position(at),
            None => error,
        };
        if !ty.is_collatable() {
            let error = self.binder()?.not_collatable_error(ty);
            return Err(placed(error));
        }
        let found = find_collation(&view, self.ctx, name).map_err(placed)?;
        Ok(ty.with_collation(found))
    }

    /// Locks a collation that a new object will use, so that it cannot be dropped. Fails with 42704 if it no longer exists.
    pub(super) async fn lock_collation(&mut self, ty: SqlType) -> SqlResult<()> {
        let oid = ty.collation.oid;
        if oid < FIRST_USER_OID || ty.collation == Collation::INDETERMINATE {
            return Ok(());
        }
        self.lock_oid(oid, TableLock::AccessShare).await?;
        match self.view().collation_name(oid) {
            Some(_) => Ok(()),
            None => Err(undefined_collation(&oid.to_string())),
        }
    }
}

/// Fails with 42P22 if no collation could be derived for a query's output column.
pub(super) fn refuse_indeterminate(name: &str, ty: SqlType) -> SqlResult<()> {
    if ty.collation != Collation::INDETERMINATE {
        return Ok(());
    }
    let message =
        format!("no collation was derived for column \"{name}\" with collatable type {}", ty.name());
    Err(SqlError::new("42P22", message).hint("Use the COLLATE clause to set the collation explicitly."))
}

/// Encodes a collation OID as an object name, for code that expects a name.
pub(super) fn collation_name_from_oid(oid: u32) -> ObjectName {
    ObjectName { parts: vec!["pg_collation".to_owned(), oid.to_string()], at: SourcePosition(0) }
}

/// Returns the collation that an operator class implies: the `*_pattern_ops` classes compare bytewise.
pub(super) fn operator_class_collation(class: Option<&ObjectName>) -> Option<Collation> {
    let is_of_patterns = class.is_some_and(|class| class.name().ends_with("_pattern_ops"));
    is_of_patterns.then_some(Collation { order: TextOrder::BYTES, ..Collation::C })
}
