//! Translates PostgreSQL's settings, from `postgresql.conf`, ALTER SYSTEM and `-c name=value`, into those of the server's processes.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

use sextant_engine::types::sqlstate;

use super::sizes;

/// Where Debian's clients look for the socket.
pub(super) const SOCKET_DIR: &str = "/var/run/postgresql";
pub(super) const FILE: &str = "postgresql.conf";
/// The file in which ALTER SYSTEM stores the settings of the server.
pub(super) const AUTO_FILE: &str = "postgresql.auto.conf";

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Settings {
    pub(super) config_file: PathBuf,
    pub(super) port: Option<u16>,
    pub(super) listen: Option<IpAddr>,
    pub(super) socket_dir: Option<PathBuf>,
    pub(super) page_cache: Option<u64>,
    pub(super) hba_file: Option<PathBuf>,
    pub(super) ident_file: Option<PathBuf>,
    pub(super) is_tls_off: bool,
    /// The certificate for clients and its key.
    pub(super) certificate: Option<[PathBuf; 2]>,
    /// Further flags of the engines, with their values.
    pub(super) engine_flags: Vec<(&'static str, String)>,
    /// One for each setting that PostgreSQL would obey, but that has no effect.
    pub(super) warnings: Vec<String>,
}

impl Settings {
    /// Combines the `given` entries with the files, whose relative paths start at `dir`.
    pub(super) fn read(dir: &Path, given: &[String]) -> Result<Settings, String> {
        let mut given =
            given.iter().map(|entry| split_entry(entry)).collect::<Result<BTreeMap<_, _>, _>>()?;
        let named = given.remove("config_file");
        let config_file = dir.join(named.as_deref().unwrap_or(FILE));
        let mut all = read_file(&config_file, named.is_some())?;
        all.extend(read_file(&dir.join(AUTO_FILE), false)?);
        all.extend(given);
        let place = |why| {
            format!("{why}. Correct it in -c, {} or {}", config_file.display(), dir.join(AUTO_FILE).display())
        };
        let settings = Settings::of(dir, all).map_err(place)?;
        Ok(Settings { config_file, ..settings })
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
        let number = || value.parse::<u32>().map_err(|_| format!("\"{value}\" is not a number"));
        match name {
            "port" => self.port = Some(u16::try_from(number()?).map_err(|_| "give 1 to 65535")?),
            "listen_addresses" => self.listen = listen_address(value)?,
            "unix_socket_directories" => {
                let (first, rest) = value.split_once(',').unwrap_or((value, ""));
                let first = Path::new(first.trim().trim_matches('"'));
                if !first.is_absolute() {
                    return Err("give an absolute path".to_owned());
                }
                self.socket_dir = Some(first.into());
                if !rest.is_empty() {
                    self.warnings.push(format!(
                        "the server has one socket, in {}, and none in {}",
                        first.display(),
                        rest.trim()
                    ));
                }
            }
            "shared_buffers" => {
                let in_pages = value.parse::<u32>().map(|pages| u64::from(pages) << 13);
                self.page_cache = Some(in_pages.or_else(|_| sizes::parse(value))?);
            }
            "max_connections" => self.engine_flags.push(("--connections-max", number()?.to_string())),
            "superuser_reserved_connections" => {
                self.engine_flags.push(("--superuser-reserved-connections", number()?.to_string()));
            }
            "hba_file" => self.hba_file = Some(dir.join(value)),
            "ident_file" => self.ident_file = Some(dir.join(value)),
            "ssl" => match value.to_lowercase().as_str() {
                "on" | "true" | "t" | "yes" | "y" | "1" => {}
                "off" | "false" | "f" | "no" | "n" | "0" => self.is_tls_off = true,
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

/// Returns the address for a list of `listen_addresses`, or `None` for all of the host's. The router always has a TCP port.
fn listen_address(list: &str) -> Result<Option<IpAddr>, &'static str> {
    let entries: Vec<&str> = list.split(',').map(str::trim).collect();
    match entries[..] {
        [one] if one != "::" && one.parse::<IpAddr>().is_ok() => Ok(one.parse().ok()),
        _ if entries.iter().any(|one| ["*", "0.0.0.0", "::"].contains(one)) => Ok(None),
        _ if entries.iter().all(|one| ["", "localhost", "127.0.0.1", "::1"].contains(one)) => {
            Ok(Some(Ipv4Addr::LOCALHOST.into()))
        }
        _ => Err("give *, localhost or one IP address"),
    }
}

/// Splits `name=value`, and gives the name its canonical spelling.
pub(super) fn split_entry(entry: &str) -> Result<(String, String), String> {
    let (name, value) =
        entry.split_once('=').ok_or(format!("the setting \"{entry}\" is not of the form name=value"))?;
    Ok((name.trim().to_lowercase().replace('-', "_"), value.to_owned()))
}

fn read_file(path: &Path, must_exist: bool) -> Result<BTreeMap<String, String>, String> {
    let text = match std::fs::read(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound && !must_exist => Ok(String::new()),
        read => read.map_err(|error| error.to_string()).and_then(|bytes| crate::deploy::decode(&bytes)),
    };
    text.and_then(|text| parse_file(&text)).map_err(|why| format!("{}: {why}", path.display()))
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
        let settings =
            of(&(text.to_owned() + &sextant_engine::conf_line("search_path", "\"it's #1\", b\\c"))).unwrap();
        assert_eq!((settings.port, settings.page_cache), (Some(2), Some(8 << 20)));
        assert_eq!(settings.hba_file, Some("/d/rules".into()));
        let passed: Vec<&str> = settings.engine_flags.iter().map(|(_, value)| value.as_str()).collect();
        assert_eq!(passed, ["search_path=\"it's #1\", b\\c", "work_mem=8MB"]);
        assert!(matches!(&settings.warnings[..], [one] if one.contains("fsync")), "{:?}", settings.warnings);
    }

    #[test]
    fn a_list_of_addresses_never_opens_more_than_it_names() {
        let address = |list| listen_address(list).map(|ip| ip.map(|ip| ip.to_string()));
        assert_eq!(["", "localhost, ::1"].map(address), [(); 2].map(|()| Ok(Some("127.0.0.1".to_owned()))));
        assert_eq!(address("localhost,*"), Ok(None));
        assert!(address("localhost,10.0.0.1").is_err());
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
