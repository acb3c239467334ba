//! Reads the rules together with their user name maps, and checks the files that they name.

use std::path::{Path, PathBuf};

use sextant_node::pem;

use super::AuthFilePaths;
use super::key_cache::read_key_file;
use super::rules::name_maps::NameMaps;
use super::rules::options::{KeySource, Provider};
use super::rules::{self, ClientCertificate, ConnectionType, Rule, Rules};

/// The rules and the maps that were read together.
pub(super) struct Policy {
    pub(super) rules: Rules,
    pub(super) maps: NameMaps,
}

/// Returns the folder at which the relative paths in the rules at `path` start.
pub(super) fn folder_of(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new(""))
}

/// Returns the file of the maps for the rules at `path`, unless another one is configured.
pub(super) fn default_ident_file(path: &Path) -> PathBuf {
    folder_of(path).join("pg_ident.conf")
}

fn read(path: &Path) -> Result<String, String> {
    std::fs::read_to_string(path).map_err(|error| format!("cannot read {}: {error}", path.display()))
}

impl Policy {
    /// Reads the rules at `path`, and `ident_file` if one of them names a map.
    pub(super) fn read(path: &Path, ident_file: &Path, files: &AuthFilePaths) -> Result<Policy, String> {
        let name = path.display();
        let rules = rules::parse(&read(path)?).map_err(|mistakes| {
            let told: Vec<String> = mistakes.iter().map(|mistake| format!("{name}, {mistake}")).collect();
            told.join("; ")
        })?;
        let maps = match rules.iter().any(|rule| rule.map.is_some()) {
            true => NameMaps::parse(&read(ident_file)?)
                .map_err(|mistake| format!("{}, {mistake}", ident_file.display()))?,
            false => NameMaps::default(),
        };
        for rule in rules.iter() {
            let line = rule.line;
            check_files(rule, folder_of(path), files).map_err(|why| format!("{name}, line {line}: {why}"))?;
            if let Some(map) = rule.map.as_ref().filter(|map| !maps.has(map)) {
                tracing::warn!(
                    "{name}, line {line}: the rule admits nobody, because {} has no map {map:?}",
                    ident_file.display()
                );
            }
        }
        if files.tls.is_none()
            && let Some(rule) = rules.iter().find(|rule| rule.connections == ConnectionType::Encrypted)
        {
            tracing::warn!(
                "{name}, line {}: the rule can never match, because ssl_cert_file is not set and TLS is disabled",
                rule.line
            );
        }
        Ok(Policy { rules, maps })
    }

    /// Returns the places from which the rules need keys.
    pub(super) fn key_sources(&self) -> Vec<&KeySource> {
        let sources = self.rules.iter().filter_map(|rule| match rule.provider.as_ref()? {
            Provider::Jwt(token) | Provider::Oauth(token) => Some(&token.keys),
            Provider::Ldap(_) => None,
        });
        sources.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
    }
}

fn check_files(rule: &Rule, folder: &Path, files: &AuthFilePaths) -> Result<(), String> {
    if rule.certificate != ClientCertificate::Any
        && files.tls.as_ref().is_none_or(|tls| tls.authorities.is_none())
    {
        return Err("client certificates can only be checked with ssl_ca_file, which is not set".to_owned());
    }
    let authorities = match &rule.provider {
        None => &None,
        Some(Provider::Ldap(ldap)) => &ldap.authorities,
        Some(Provider::Jwt(token) | Provider::Oauth(token)) => match &token.keys {
            KeySource::Url { authorities, .. } | KeySource::Discovery { authorities, .. } => authorities,
            KeySource::File(path) => {
                let path = folder.join(path);
                return read_key_file(&path)
                    .map(drop)
                    .map_err(|why| format!("cannot use {}: {why}", path.display()));
            }
        },
    };
    authorities.iter().try_for_each(|path| {
        pem::load_root_store(&folder.join(path)).map(drop).map_err(|error| error.to_string())
    })
}

/// Checks the file that an option of a rule leads to, as an engine does when it reads the rules. `option` is `map` or one whose value
/// is a path.
///
/// # Errors
/// Returns the reason if an engine could not load the file, or if the file lacks the named map.
pub fn check_file_of_option((option, value): (&str, &str), path: &Path) -> Result<(), String> {
    match option {
        "map" => match NameMaps::parse(&read(path)?).map_err(|mistake| mistake.to_string())?.has(value) {
            true => Ok(()),
            false => Err(format!("it has no map {value:?}")),
        },
        "jwks_file" => read_key_file(path).map(drop),
        _ => pem::load_root_store(path).map(drop).map_err(|error| error.to_string()),
    }
}
