//! Finds the volume that a client asks for: by the setting `sextant.volume`, by the TLS server name, or by a suffix of the database name.

use bytes::Bytes;
use sextant_node::sql_startup::{VOLUME_PARAMETER, parse_options};
use sextant_pgwire::packet;

use crate::errors::RouterError;
use crate::run::RouterOptions;

/// Separates a database from its volume, as in `shop--test`. Unlike `@`, it means nothing to any parser of URLs.
const SEPARATOR: &str = "--";

/// Returns the last value that a startup packet has for a parameter, which is the one that counts.
pub(crate) fn parameter<'a>(startup: &'a [u8], wanted: &str) -> Option<&'a str> {
    let values = packet::parameters(startup).filter(|(name, _)| name.eq_ignore_ascii_case(wanted.as_bytes()));
    values.last().and_then(|(_, value)| std::str::from_utf8(value).ok())
}

/// Returns the volume that a startup packet names, directly or in `options`.
fn named_volume(startup: &[u8]) -> Option<String> {
    parameter(startup, VOLUME_PARAMETER).map(str::to_owned).or_else(|| {
        let settings = parse_options(parameter(startup, "options")?).ok()?;
        settings
            .into_iter()
            .rfind(|(name, _)| name.eq_ignore_ascii_case(VOLUME_PARAMETER))
            .map(|(_, value)| value)
    })
}

fn rejected(message: String, hint: &'static str) -> RouterError {
    RouterError { code: "08004", message, hint }
}

/// Returns the client's volume, and the startup packet for that volume's engines.
pub(crate) fn choose_volume(
    startup: &Bytes,
    server_name: Option<&str>,
    default: &str,
    options: &RouterOptions,
) -> Result<(String, Bytes), RouterError> {
    let by_setting = named_volume(startup);
    // The engine checks the name, because it may have taken over the address of another volume's engine.
    let checked = |named: &str, startup: &Bytes| {
        Ok((named.to_owned(), packet::with_setting(startup, VOLUME_PARAMETER, named)))
    };
    let by_host = server_name
        .zip(options.domain.as_deref())
        .and_then(|(name, domain)| name.strip_suffix(domain)?.strip_suffix('.'));
    let by_suffix = parameter(startup, "database").and_then(|database| database.rsplit_once(SEPARATOR));
    match (by_setting.as_deref(), by_host, by_suffix) {
        (Some(named), Some(host), _) if !named.eq_ignore_ascii_case(host) => Err(rejected(
            format!("the host name selects volume \"{host}\", but {VOLUME_PARAMETER} is \"{named}\""),
            "Give only one of them.",
        )),
        (Some(named), ..) if named != default && !options.serves_all_volumes => Err(rejected(
            format!("this router serves only volume \"{default}\", not \"{named}\""),
            "Connect to another router, or start this one with all_volumes.",
        )),
        (Some(named), ..) => Ok((named.to_owned(), startup.clone())),
        (None, Some(named), _) => checked(named, startup),
        (None, None, Some((database, named)))
            if options.serves_all_volumes && !database.is_empty() && !named.is_empty() =>
        {
            checked(named, &packet::with_setting(startup, "database", database))
        }
        // The client may have meant a volume by its host name, and then have fallen back to plain text.
        _ if options.domain.is_some() && server_name.is_none() => Err(rejected(
            "this router chooses volumes by the TLS server name, and the client has sent none".to_owned(),
            "Connect to a host name with sslmode=require, or name the volume in sextant.volume.",
        )),
        _ => Ok((default.to_owned(), startup.clone())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns `volume/database`, or the error message.
    fn chosen(serves_all_volumes: bool, host: Option<&str>, parameters: &[(&str, &str)]) -> String {
        let empty = Bytes::from_static(&[0, 0, 0, 9, 0, 3, 0, 0, 0]);
        let startup = [("database", "shop")]
            .iter()
            .chain(parameters)
            .fold(empty, |packet, (name, value)| packet::with_setting(&packet, name, value));
        let options = RouterOptions {
            serves_all_volumes,
            domain: serves_all_volumes.then(|| "db.test".to_owned()),
            ..RouterOptions::default()
        };
        match choose_volume(&startup, host, "main", &options) {
            Ok((volume, startup)) => {
                format!("{volume}/{}", parameter(&startup, "database").unwrap_or_default())
            }
            Err(error) => error.message,
        }
    }

    #[test]
    fn a_volume_is_chosen_in_three_ways() {
        for options in [
            "-c sextant.volume=a",
            "-csextant.volume=b --Sextant.Volume=a",
            "-c sextant.volume=a -c x.y=1\\ sextant.volume=b",
        ] {
            assert_eq!(chosen(true, None, &[("options", options)]), "a/shop", "{options}");
        }
        assert_eq!(
            chosen(true, None, &[("sextant.volume", "a"), ("options", "-c sextant.volume=b")]),
            "a/shop"
        );
        assert_eq!(chosen(true, Some("a.db.test"), &[]), "a/shop");
        assert_eq!(chosen(true, None, &[("database", "my--shop--pr-7")]), "pr-7/my--shop");
        for host in [Some("db.test"), Some("adb.test"), Some("a.example")] {
            assert_eq!(chosen(true, host, &[]), "main/shop");
        }
    }

    #[test]
    fn a_client_never_gets_another_volume_than_it_names() {
        assert_eq!(chosen(true, Some("a.db.test"), &[("database", "shop--b")]), "a/shop--b");
        assert!(chosen(true, None, &[]).contains("has sent none"));
        assert_eq!(chosen(false, None, &[("database", "shop--b")]), "main/shop--b");
        assert!(chosen(true, Some("a.db.test"), &[("sextant.volume", "b")]).contains("selects volume \"a\""));
        assert!(chosen(false, None, &[("sextant.volume", "b")]).contains("serves only volume \"main\""));
    }
}
