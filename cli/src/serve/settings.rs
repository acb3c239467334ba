//! Translates PostgreSQL's settings, from `postgresql.conf` and `-c name=value`, into those of the server's processes.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

use sextant_engine::types::sqlstate;

use super::sizes;

/// Where Debian's clients look for the socket.
pub(super) const SOCKET_DIR: &str = "/var/run/postgresql";
pub(super) const FILE: &str = "postgresql.conf";

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Settings {
    pub(super) port: Option<u16>,
    pub(super) listen: Option<IpAddr>,
    pub(super) socket_dir: Option<PathBuf>,
    pub(super) page_cache: Option<u64>,
    pub(super) hba_file: Option<PathBuf>,
    pub(super) is_tls_off: bool,
    /// The certificate for clients and its key.
    pub(super) certificate: Option<[PathBuf; 2]>,
    /// Further flags of the engines, with their values.
    pub(super) engine_flags: Vec<(&'static str, String)>,
    /// One for each setting that PostgreSQL would obey, but that has no effect.
    pub(super) warnings: Vec<String>,
}

impl Settings {
    /// Combines the `given` entries with the file, whose relative paths start at `dir`.
    pub(super) fn read(dir: &Path, given: &[String]) -> Result<Settings, String> {
        let mut given =
            given.iter().map(|entry| split_entry(entry)).collect::<Result<BTreeMap<_, _>, _>>()?;
        let named = given.remove("config_file");
        let path = dir.join(named.as_deref().unwrap_or(FILE));
        let text = match std::fs::read(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound && named.is_none() => {
                Ok(String::new())
            }
            read => read.map_err(|error| error.to_string()).and_then(|bytes| crate::deploy::decode(&bytes)),
        };
        let mut all =
            text.and_then(|text| parse_file(&text)).map_err(|why| format!("{}: {why}", path.display()))?;
        all.extend(given);
        Settings::of(dir, all)
    }

    fn of(dir: &Path, mut all: BTreeMap<String, String>) -> Result<Settings, String> {
        let certificate = match ["ssl_cert_file", "ssl_key_file"].map(|name| all.remove(name)) {
            [Some(certificate), Some(key)] => Some([dir.join(certificate), dir.join(key)]),
            [None, None] => None,
            _ => return Err("set both ssl_cert_file and ssl_key_file, or neither".to_owned()),
        };
        let mut settings = Settings { certificate, ..Settings::default() };
        for (name, value) in all {
            settings.apply(dir, &name, &value).map_err(|why| format!("setting {name}: {why}"))?;
        }
        Ok(settings)
    }

    fn apply(&mut self, dir: &Path, name: &str, value: &str) -> Result<(), String> {
        let number =
            || value.parse::<u16>().map_err(|_| format!("\"{value}\" is not a number from 0 to 65535"));
        match name {
            "port" => self.port = Some(number()?),
            "listen_addresses" => {
                self.listen = match value.trim() {
                    list if list.split(',').any(|one| ["*", "0.0.0.0", "::"].contains(&one.trim()))
                        && list != "0.0.0.0" =>
                    {
                        None
                    }
                    "localhost" => Some(Ipv4Addr::LOCALHOST.into()),
                    one => Some(one.parse().map_err(|_| "give *, localhost or one IP address")?),
                }
            }
            "unix_socket_directories" if value.starts_with('/') && !value.contains(',') => {
                self.socket_dir = Some(value.into())
            }
            "unix_socket_directories" => return Err("give one absolute path".to_owned()),
            "shared_buffers" => {
                let in_pages = value.parse::<u32>().map(|pages| u64::from(pages) << 13);
                self.page_cache = Some(in_pages.or_else(|_| sizes::parse(value))?);
            }
            "max_connections" => self.engine_flags.push(("--connections-max", number()?.to_string())),
            "superuser_reserved_connections" => {
                self.engine_flags.push(("--superuser-reserved-connections", number()?.to_string()));
            }
            "hba_file" => self.hba_file = Some(dir.join(value)),
            "ssl" => match value.to_lowercase().as_str() {
                "on" | "true" | "yes" | "1" => {}
                "off" | "false" | "no" | "0" => self.is_tls_off = true,
                _ => return Err("give on or off".to_owned()),
            },
            "ssl_ca_file" | "ssl_crl_file" if !value.is_empty() => {
                return Err(
                    "client certificates cannot be checked, because the router terminates TLS. Remove it"
                        .to_owned(),
                );
            }
            "data_directory" if Path::new(value).canonicalize().is_ok_and(|named| named == dir) => {}
            "data_directory" => return Err("give the folder with --data or PGDATA".to_owned()),
            _ => match sextant_engine::check_session_default(name, value) {
                Ok(()) => self.engine_flags.push(("--set", format!("{name}={value}"))),
                Err(error) if error.sqlstate == sqlstate::FEATURE_NOT_SUPPORTED => {
                    self.warnings.push(format!(
                        "{}. {}",
                        error.message,
                        error.hint.as_deref().unwrap_or_default()
                    ));
                }
                Err(error) => return Err(error.message.clone()),
            },
        }
        Ok(())
    }
}

/// Splits `name=value`, and gives the name its canonical spelling.
pub(super) fn split_entry(entry: &str) -> Result<(String, String), String> {
    let (name, value) =
        entry.split_once('=').ok_or(format!("the setting \"{entry}\" is not of the form name=value"))?;
    Ok((name.trim().to_lowercase().replace('-', "_"), value.to_owned()))
}

/// Formats a line of `postgresql.conf`.
pub(super) fn line(name: &str, value: &str) -> String {
    format!("{name} = '{}'\n", value.replace('\\', "\\\\").replace('\'', "''").replace('\n', "\\n"))
}

/// Parses `postgresql.conf`, in which the last line for a name counts.
fn parse_file(text: &str) -> Result<BTreeMap<String, String>, String> {
    let mut all = BTreeMap::new();
    for (number, line) in (1..).zip(text.lines().map(str::trim)) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let (name, rest) =
            line.split_at(line.find(|c: char| c == '=' || c.is_whitespace()).unwrap_or(line.len()));
        if name.to_lowercase().starts_with("include") {
            return Err(format!("line {number}: {name} is not supported; put those settings in this file"));
        }
        let rest = rest.trim_start();
        let value = parse_value(rest.strip_prefix('=').unwrap_or(rest).trim_start());
        all.insert(
            name.to_lowercase(),
            value.ok_or(format!("line {number} is not of the form name = 'value'"))?,
        );
    }
    Ok(all)
}

/// Parses a word or a quoted string, after which only a comment may follow.
fn parse_value(text: &str) -> Option<String> {
    let Some(quoted) = text.strip_prefix('\'') else {
        let word = text.split('#').next()?.trim_end();
        return (!word.is_empty() && !word.contains(char::is_whitespace)).then(|| word.to_owned());
    };
    let (mut value, mut rest) = (String::new(), quoted.chars().peekable());
    loop {
        value.push(match rest.next()? {
            '\\' => match rest.next()? {
                'n' => '\n',
                't' => '\t',
                other => other,
            },
            '\'' if rest.next_if_eq(&'\'').is_none() => break,
            other => other,
        });
    }
    rest.find(|c| !c.is_whitespace()).is_none_or(|c| c == '#').then_some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(text: &str) -> Result<Settings, String> {
        Settings::of(Path::new("/d"), parse_file(text)?)
    }

    #[test]
    fn settings_are_translated_passed_on_or_reported() {
        let text = "# a comment\r\nport 1\nPort=2 # later\nshared_buffers = 1024\nhba_file = 'rules'\nfsync = off\nwork_mem = 8MB\n";
        let settings = of(&(text.to_owned() + &line("search_path", "\"it's #1\", b\\c"))).unwrap();
        assert_eq!((settings.port, settings.page_cache), (Some(2), Some(8 << 20)));
        assert_eq!(settings.hba_file, Some("/d/rules".into()));
        let passed: Vec<&str> = settings.engine_flags.iter().map(|(_, value)| value.as_str()).collect();
        assert_eq!(passed, ["search_path=\"it's #1\", b\\c", "work_mem=8MB"]);
        assert!(matches!(&settings.warnings[..], [one] if one.contains("fsync")), "{:?}", settings.warnings);
    }

    #[test]
    fn mistakes_are_named() {
        for (text, why) in [
            ("\nwork_mem = 8 MB", "line 2"),
            ("work_mem = 'much'", "work_mem"),
            ("wrok_mem = 1", "unrecognized"),
            ("include_dir = 'conf.d'", "include_dir"),
            ("ssl_key_file = 'k'", "both"),
        ] {
            assert!(of(text).unwrap_err().contains(why), "{text}");
        }
    }
}
