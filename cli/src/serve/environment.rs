//! Reads the variables of the `postgres` container image. They count only at the first start.

use std::ffi::OsString;
use std::io::Read;

/// PostgreSQL truncates longer names.
const NAME_BYTES_MAX: usize = 63;
/// The largest file with a secret.
const SECRET_BYTES_MAX: u64 = 64 << 10;
const METHODS: [&str; 4] = ["scram-sha-256", "md5", "password", "trust"];

type LookUp<'a> = &'a dyn Fn(&str) -> Option<OsString>;

/// What the first start creates.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Environment {
    pub(super) user: String,
    pub(super) password: Option<String>,
    pub(super) database: String,
    /// The authentication method for TCP clients.
    pub(super) host_method: String,
    /// The method for the clients of the socket that run neither as root nor as the server's user.
    pub(super) local_method: String,
    pub(super) collation: Option<String>,
    pub(super) ctype: Option<String>,
    pub(super) icu_locale: Option<String>,
    /// The entries `name=value` for postgresql.conf.
    pub(super) settings: Vec<String>,
}

impl Environment {
    /// The error names the variable and the remedy.
    pub(super) fn read(look_up: LookUp<'_>) -> Result<Environment, String> {
        let name_in = |variable| match value_or_file(look_up, variable)? {
            Some(name) if name.len() > NAME_BYTES_MAX || name.contains(char::is_control) => {
                Err(format!("{variable} must have at most {NAME_BYTES_MAX} bytes, and no control characters"))
            }
            name => Ok(name),
        };
        let user = name_in("POSTGRES_USER")?.unwrap_or_else(|| "postgres".to_owned());
        if user.starts_with("pg_") || ["public", "none"].contains(&user.as_str()) {
            return Err(format!("POSTGRES_USER: the role name \"{user}\" is reserved; choose another"));
        }
        let locale =
            |category| ["LC_ALL", category, "LANG"].into_iter().find_map(|name| value(look_up, name).ok()?);
        let mut environment = Environment {
            database: name_in("POSTGRES_DB")?.unwrap_or_else(|| user.clone()),
            user,
            password: value_or_file(look_up, "POSTGRES_PASSWORD")?,
            host_method: METHODS[0].to_owned(),
            local_method: METHODS[0].to_owned(),
            collation: locale("LC_COLLATE"),
            ctype: locale("LC_CTYPE"),
            ..Environment::default()
        };
        let arguments = value_or_file(look_up, "POSTGRES_INITDB_ARGS")?.unwrap_or_default();
        environment
            .apply_initdb_arguments(&arguments)
            .map_err(|why| format!("POSTGRES_INITDB_ARGS: {why}"))?;
        if let Some(given) = value(look_up, "POSTGRES_HOST_AUTH_METHOD")? {
            environment.host_method =
                method(&given, &[]).map_err(|why| format!("POSTGRES_HOST_AUTH_METHOD: {why}"))?;
        }
        if value(look_up, "POSTGRES_INITDB_WALDIR")?.is_some() {
            return Err(
                "POSTGRES_INITDB_WALDIR is not supported, because the log is the database. Remove it"
                    .to_owned(),
            );
        }
        Ok(environment)
    }

    pub(super) fn check_password(&self) -> Result<(), String> {
        if self.password.is_some() || self.host_method == "trust" {
            return Ok(());
        }
        Err("the data folder is empty, and the superuser has no password. Set POSTGRES_PASSWORD or POSTGRES_PASSWORD_FILE. To let \
             anyone who reaches the port connect without a password, set POSTGRES_HOST_AUTH_METHOD=trust instead"
            .to_owned())
    }

    fn apply_initdb_arguments(&mut self, text: &str) -> Result<(), String> {
        let mut words = shlex::split(text).ok_or("a quotation mark is not closed")?.into_iter();
        let (mut locale, mut collation, mut ctype, mut provider) = (None, None, None, None);
        while let Some(word) = words.next() {
            let (name, attached) = match word.split_once('=') {
                Some((name, value)) if word.starts_with("--") => (name, Some(value)),
                _ if word.starts_with("--") => (word.as_str(), None),
                _ => word
                    .split_at_checked(2)
                    .map_or((&*word, None), |(name, rest)| (name, (!rest.is_empty()).then_some(rest))),
            };
            let mut argument = || {
                attached.map(str::to_owned).or_else(|| words.next()).ok_or(format!("{name} needs a value"))
            };
            match name {
                // Every page has a checksum, and the first start always flushes.
                "-k" | "--data-checksums" | "-N" | "--no-sync" | "--no-instructions" => {}
                "-E" | "--encoding" => match argument()? {
                    given
                        if ["utf8", "unicode"]
                            .contains(&given.to_lowercase().replace(['-', '_'], "").as_str()) => {}
                    given => {
                        return Err(format!(
                            "databases use UTF8, not {given}. Clients can set client_encoding instead"
                        ));
                    }
                },
                "--locale" => locale = Some(argument()?),
                "--no-locale" => locale = Some("C".to_owned()),
                "--lc-collate" => collation = Some(argument()?),
                "--lc-ctype" => ctype = Some(argument()?),
                "--locale-provider" => provider = Some(argument()?),
                "--icu-locale" => self.icu_locale = Some(argument()?),
                "--lc-messages" | "--lc-monetary" | "--lc-numeric" | "--lc-time" => {
                    self.settings.push(format!("{}={}", name[2..].replace('-', "_"), argument()?));
                }
                "-T" | "--text-search-config" => {
                    self.settings.push(format!("default_text_search_config={}", argument()?))
                }
                "-c" | "--set" => self.settings.push(argument()?),
                "-A" | "--auth" => {
                    self.local_method = method(&argument()?, &["peer"])?;
                    self.host_method = self.local_method.replace("peer", METHODS[0]);
                }
                "--auth-host" => self.host_method = method(&argument()?, &[])?,
                "--auth-local" => self.local_method = method(&argument()?, &["peer"])?,
                _ => {
                    return Err(format!(
                        "{name} is not supported. The supported options set the encoding, the locale, the authentication methods and \
                         settings"
                    ));
                }
            }
        }
        if provider.as_deref() == Some("icu") && self.icu_locale.is_none() {
            self.icu_locale = locale.take();
        }
        self.collation = collation.or(locale.clone()).or(self.collation.take());
        self.ctype = ctype.or(locale).or(self.ctype.take());
        match (provider.as_deref(), &self.icu_locale) {
            (None | Some("libc"), None) | (Some("icu"), Some(_)) => Ok(()),
            _ => Err("give --locale-provider=icu together with --icu-locale, or neither".to_owned()),
        }
    }
}

fn method(name: &str, further: &[&str]) -> Result<String, String> {
    match METHODS.contains(&name) || further.contains(&name) {
        true => Ok(name.to_owned()),
        false => Err(format!("\"{name}\" is not one of the authentication methods {}", METHODS.join(", "))),
    }
}

/// Returns a variable's value. An empty one counts as missing.
fn value(look_up: LookUp<'_>, name: &str) -> Result<Option<String>, String> {
    let text = look_up(name).filter(|text| !text.is_empty());
    text.map(|text| text.into_string().map_err(|_| format!("{name} is not valid UTF-8"))).transpose()
}

/// Returns a variable's value, or the text of the file that its `_FILE` form names.
fn value_or_file(look_up: LookUp<'_>, name: &str) -> Result<Option<String>, String> {
    let path = match (value(look_up, name)?, value(look_up, &format!("{name}_FILE"))?) {
        (Some(_), Some(_)) => return Err(format!("both {name} and {name}_FILE are set; remove one of them")),
        (given, None) => return Ok(given),
        (None, Some(path)) => path,
    };
    let mut bytes = Vec::new();
    let read =
        std::fs::File::open(&path).and_then(|file| file.take(SECRET_BYTES_MAX + 1).read_to_end(&mut bytes));
    let text = match read {
        Err(error) => Err(error.to_string()),
        Ok(count) if count as u64 > SECRET_BYTES_MAX => Err("it is larger than 64 KiB".to_owned()),
        Ok(_) => crate::deploy::decode(&bytes),
    };
    let text = text.map_err(|why| format!("{name}_FILE: cannot read {path}: {why}"))?;
    Ok(Some(text.trim_end_matches(['\r', '\n']).to_owned()).filter(|text| !text.is_empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(variables: &[(&str, &str)]) -> Result<Environment, String> {
        Environment::read(&|name| {
            variables.iter().find(|(known, _)| *known == name).map(|(_, value)| value.into())
        })
    }

    #[test]
    fn the_database_is_named_after_the_user_and_a_password_is_required() {
        let bare = read(&[("POSTGRES_DB", ""), ("POSTGRES_USER", "app")]).unwrap();
        assert_eq!((bare.user.as_str(), bare.database.as_str()), ("app", "app"));
        assert!(bare.check_password().unwrap_err().contains("POSTGRES_PASSWORD"));
        assert_eq!(read(&[("POSTGRES_HOST_AUTH_METHOD", "trust")]).unwrap().check_password(), Ok(()));
    }

    #[test]
    fn a_secret_has_the_same_value_however_its_file_was_saved() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let path = file.path().to_str().unwrap();
        for bytes in [&b"a'b"[..], b"a'b\n\n", b"\xef\xbb\xbfa'b\r\n", b"\xff\xfea\0'\0b\0\r\0\n\0"] {
            std::fs::write(path, bytes).unwrap();
            assert_eq!(read(&[("POSTGRES_PASSWORD_FILE", path)]).unwrap().password.as_deref(), Some("a'b"));
        }
        let both = read(&[("POSTGRES_PASSWORD_FILE", path), ("POSTGRES_PASSWORD", "x")]);
        assert!(both.unwrap_err().contains("remove one"));
    }

    #[test]
    fn the_arguments_of_initdb_override_the_locale_of_the_environment() {
        let with = |arguments| read(&[("LANG", "en_US.utf8"), ("POSTGRES_INITDB_ARGS", arguments)]);
        let given = with("-k -E UTF-8 --lc-collate=C --auth-host md5 -cwork_mem=8MB").unwrap();
        assert_eq!((given.collation.as_deref(), given.ctype.as_deref()), (Some("C"), Some("en_US.utf8")));
        assert_eq!((given.host_method.as_str(), given.settings), ("md5", vec!["work_mem=8MB".to_owned()]));
        for (bad, why) in [
            ("--waldir=/x", "--waldir"),
            ("-E LATIN1", "UTF8"),
            ("--locale", "needs a value"),
            ("'", "closed"),
        ] {
            assert!(with(bad).unwrap_err().contains(why), "{bad}");
        }
    }
}
