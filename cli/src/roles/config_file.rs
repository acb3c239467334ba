//! Reads a role's configuration file. Its valid keys are derived from the role's flags.

use std::fmt::{self, Formatter};
use std::marker::PhantomData;
use std::path::Path;

use clap::{Args, Command};
use serde::de::{DeserializeOwned, Error, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use sextant_control::archive_key::ArchiveKeys;
use sextant_node::config::{self, ConfigError};

use super::tls::Tls;
use super::{Role, RoleError, controller, engine, meta, router, segment};
use crate::logs::Logs;

/// Configuration keys that every role has in addition to its own options.
const OF_ALL: [&str; 2] = ["log", "log_format"];

/// Returns the configuration keys of a role.
pub(super) fn keys(role: &Command) -> impl Iterator<Item = &str> {
    let ids = role.get_arguments().map(|argument| argument.get_id().as_str());
    OF_ALL.into_iter().chain(ids.filter(|id| *id != "config"))
}

/// Checks the whole file and returns the role's own options, or the defaults if there is no file.
pub(super) fn from_file<T: Args + DeserializeOwned + Default>(path: Option<&Path>) -> Result<T, ConfigError> {
    let Some(path) = path else { return Ok(T::default()) };
    // Each group of options is read separately, because `serde(flatten)` would lose the line of an error.
    config::load::<KnownKeys<T>>(path)?;
    config::load::<Logs>(path)?;
    config::load::<Tls>(path)?;
    config::load::<ArchiveKeys>(path)?;
    config::load(path)
}

/// Checks that a role accepts the keys and values of a file.
pub(crate) fn check_file(role: Role, path: &Path) -> Result<(), ConfigError> {
    let path = Some(path);
    match role {
        Role::Meta => from_file::<meta::Options>(path).map(drop),
        Role::Segment => from_file::<segment::Options>(path).map(drop),
        Role::Engine => from_file::<engine::Options>(path).map(drop),
        Role::Router => from_file::<router::Options>(path).map(drop),
        Role::Controller => from_file::<controller::Options>(path).map(drop),
    }
}

/// Checks that a role would start with a configuration that has all its required keys, on a host that has the
/// files which they name.
pub(crate) fn check_values(role: Role, text: &str) -> Result<(), RoleError> {
    fn read<T: DeserializeOwned>(text: &str) -> Result<T, RoleError> {
        toml::from_str(text).map_err(|error| RoleError::Wrong(error.to_string()))
    }
    read::<ArchiveKeys>(text)?.check()?;
    match role {
        Role::Meta => read::<meta::Options>(text)?.check_values(),
        Role::Segment => read::<segment::Options>(text)?.check_values(),
        Role::Engine => read::<engine::Options>(text)?.check_values(),
        Role::Router => read::<router::Options>(text)?.check_values(),
        Role::Controller => read::<controller::Options>(text)?.check_values(),
    }
}

/// Checks a document in which each table that is named after a configuration file holds keys of that file.
pub(crate) fn check_sections(text: &str) -> Result<(), toml::de::Error> {
    #[derive(Deserialize)]
    #[expect(dead_code, reason = "reading the fields is the check")]
    struct Sections<M, S = M, E = M, R = M, C = M> {
        meta: Option<M>,
        segment: Option<S>,
        engine: Option<E>,
        endpoint: Option<E>,
        router: Option<R>,
        controller: Option<C>,
    }
    type Keys<M, S, E, R, C> = Sections<KnownKeys<M>, KnownKeys<S>, KnownKeys<E>, KnownKeys<R>, KnownKeys<C>>;
    type AllKeys =
        Keys<meta::Options, segment::Options, engine::Options, router::Options, controller::Options>;
    type AllValues =
        Sections<meta::Options, segment::Options, engine::Options, router::Options, controller::Options>;
    toml::from_str::<AllKeys>(text)?;
    toml::from_str::<Sections<Logs>>(text)?;
    toml::from_str::<Sections<ArchiveKeys>>(text)?;
    toml::from_str::<AllValues>(text).map(drop)
}

/// A key of the role with the options `T`.
struct KnownKey<T>(PhantomData<T>);

impl<'de, T: Args> Deserialize<'de> for KnownKey<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (key, role) = (String::deserialize(deserializer)?, T::augment_args(Command::new("role")));
        let known: Vec<&str> = keys(&role).collect();
        if known.contains(&key.as_str()) {
            return Ok(KnownKey(PhantomData));
        }
        Err(D::Error::custom(format!("unknown field `{key}`, expected one of `{}`", known.join("`, `"))))
    }
}

/// A table in which every key is a [`KnownKey`].
struct KnownKeys<T>(PhantomData<T>);

impl<'de, T: Args> Deserialize<'de> for KnownKeys<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(KnownKeys(PhantomData))
    }
}

impl<'de, T: Args> Visitor<'de> for KnownKeys<T> {
    type Value = Self;

    fn expecting(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str("a table of options")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut table: A) -> Result<Self, A::Error> {
        while table.next_entry::<KnownKey<T>, IgnoredAny>()?.is_some() {}
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal<T: Args + DeserializeOwned + Default>(line: &str) -> String {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&file, format!("# A comment.\n{line}\n")).expect("written");
        let error = from_file::<T>(Some(file.path())).map(drop).expect_err(line).to_string();
        assert!(error.contains("line 2"), "{error}");
        error
    }

    /// No option takes a nested list, so a key that accepts one is not read at all.
    fn check_keys<T: Args + DeserializeOwned + Default>() {
        for key in keys(&T::augment_args(Command::new("role"))) {
            let error = refusal::<T>(&format!("{key} = [[]]"));
            assert!(!error.contains("unknown field"), "{error}");
        }
    }

    #[test]
    fn every_flag_is_a_key_whose_value_is_checked() {
        check_keys::<controller::Options>();
        check_keys::<engine::Options>();
        check_keys::<meta::Options>();
        check_keys::<router::Options>();
        check_keys::<segment::Options>();
    }

    #[test]
    fn a_key_that_the_role_lacks_is_refused() {
        for key in ["archive_key_file", "data", "config", "tls", "help"] {
            let error = refusal::<router::Options>(&format!("{key} = 'a'"));
            let expected = format!("unknown field `{key}`, expected one of `log`, `log_format`, `listen`, ");
            assert!(error.contains(&expected), "{error}");
        }
    }
}
