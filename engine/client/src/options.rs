//! Connection strings in libpq's two forms: `host=a dbname=b` and `postgresql://a/b`.

use std::collections::BTreeMap;
use std::time::Duration;

use percent_encoding::percent_decode_str;

use crate::{ClientError, ClientResult};

/// The supported keywords, each with its environment variable and, if they are limited, its values.
const KEYWORDS: [(&str, &str, &[&str]); 17] = [
    ("host", "PGHOST", &[]),
    ("hostaddr", "PGHOSTADDR", &[]),
    ("port", "PGPORT", &[]),
    ("dbname", "PGDATABASE", &[]),
    ("user", "PGUSER", &[]),
    ("password", "PGPASSWORD", &[]),
    ("passfile", "PGPASSFILE", &[]),
    ("options", "PGOPTIONS", &[]),
    ("application_name", "PGAPPNAME", &[]),
    ("connect_timeout", "PGCONNECT_TIMEOUT", &[]),
    ("sslmode", "PGSSLMODE", &["disable", "allow", "prefer", "require", "verify-ca", "verify-full"]),
    ("sslrootcert", "PGSSLROOTCERT", &[]),
    ("sslcert", "PGSSLCERT", &[]),
    ("sslkey", "PGSSLKEY", &[]),
    ("channel_binding", "PGCHANNELBINDING", &["disable", "prefer", "require"]),
    ("gssencmode", "PGGSSENCMODE", &["disable", "prefer"]),
    ("target_session_attrs", "PGTARGETSESSIONATTRS", &["any", "read-write", "primary"]),
];

/// The keywords that only tune libpq. They are accepted and have no effect.
const TUNING_KEYWORDS: [&str; 10] = [
    "client_encoding",
    "fallback_application_name",
    "keepalives",
    "keepalives_count",
    "keepalives_idle",
    "keepalives_interval",
    "load_balance_hosts",
    "sslcompression",
    "sslsni",
    "tcp_user_timeout",
];

const DEFAULT_PORT: u16 = 5432;
const DEFAULT_CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// A parsed connection string. It has no `Debug`, because it may contain a password.
#[derive(Clone, Default)]
pub struct ConnectionOptions(BTreeMap<String, String>);

/// One of the servers that a connection string lists.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Host<'a> {
    /// The name that a certificate must have.
    pub(crate) name: &'a str,
    /// The name or address to connect to, or the directory of a Unix socket.
    pub(crate) address: &'a str,
    pub(crate) port: u16,
}

fn invalid(why: impl Into<String>) -> ClientError {
    ClientError::Options(why.into())
}

impl ConnectionOptions {
    pub fn parse(text: &str) -> ClientResult<ConnectionOptions> {
        let url = text.strip_prefix("postgresql://").or_else(|| text.strip_prefix("postgres://"));
        let options = ConnectionOptions(url.map_or_else(|| parse_keywords(text), parse_url)?);
        options.validate().map(|()| options)
    }

    /// Checks the keywords, and the values that need no server to judge them.
    pub fn validate(&self) -> ClientResult<()> {
        for (keyword, value) in
            self.0.iter().filter(|(keyword, _)| !TUNING_KEYWORDS.contains(&keyword.as_str()))
        {
            let known = KEYWORDS.iter().find(|(known, ..)| known == keyword);
            let (.., values) =
                known.ok_or_else(|| invalid(format!("the option \"{keyword}\" is not supported")))?;
            if !values.is_empty() && !value.is_empty() && !values.contains(&value.as_str()) {
                return Err(invalid(format!("{keyword} must be one of {}", values.join(", "))));
            }
        }
        self.hosts().and(self.connect_timeout()).map(drop)
    }

    /// Fills in the missing options from libpq's environment variables, and the password from the password file.
    pub fn with_environment(mut self) -> ClientResult<ConnectionOptions> {
        for (keyword, variable, _) in KEYWORDS {
            self.set_default(keyword, &std::env::var(variable).unwrap_or_default());
        }
        self.set_default("user", &std::env::var("USER").unwrap_or_default());
        if let Ok(home) = std::env::var("HOME") {
            self.set_default("passfile", &format!("{home}/.pgpass"));
        }
        self.validate()?;
        // As in libpq, a password file that is missing or is not a regular file counts as empty.
        let password = self.hosts()?.iter().find_map(|host| self.password(host).ok()?);
        self.set("passfile", "");
        self.set("password", &password.unwrap_or_default());
        Ok(self)
    }

    /// Returns the keywords that a connection string may have.
    pub fn keywords() -> impl Iterator<Item = &'static str> {
        KEYWORDS.iter().map(|(keyword, ..)| *keyword).chain(TUNING_KEYWORDS)
    }

    /// Returns an option. An empty value counts as none.
    pub fn get(&self, keyword: &str) -> Option<&str> {
        self.0.get(keyword).map(String::as_str).filter(|value| !value.is_empty())
    }

    pub fn set(&mut self, keyword: &str, value: &str) {
        self.0.insert(keyword.to_owned(), value.to_owned());
    }

    /// Sets an option unless it has a value.
    pub fn set_default(&mut self, keyword: &str, value: &str) {
        if self.get(keyword).is_none() {
            self.set(keyword, value);
        }
    }

    /// Returns the options in keyword form, including the password.
    pub fn to_connection_string(&self) -> String {
        let given = self.0.iter().filter(|(_, value)| !value.is_empty());
        let pair = |(keyword, value): (&String, &String)| {
            format!("{keyword}='{}'", value.replace('\\', "\\\\").replace('\'', "\\'"))
        };
        given.map(pair).collect::<Vec<_>>().join(" ")
    }

    pub(crate) fn user(&self) -> &str {
        self.get("user").unwrap_or("postgres")
    }

    pub fn database(&self) -> &str {
        self.get("dbname").unwrap_or(self.user())
    }

    pub(crate) fn connect_timeout(&self) -> ClientResult<Duration> {
        match self.get("connect_timeout").map(str::parse::<i32>) {
            Some(Err(_)) => Err(invalid("connect_timeout must be a number of seconds")),
            Some(Ok(seconds @ 1..)) => Ok(Duration::from_secs(seconds.unsigned_abs().into())),
            _ => Ok(DEFAULT_CONNECT_TIMEOUT),
        }
    }

    pub(crate) fn hosts(&self) -> ClientResult<Vec<Host<'_>>> {
        let list = |keyword| {
            self.get(keyword).map_or_else(Vec::new, |text| text.split(',').map(str::trim).collect())
        };
        let (names, addresses, ports) = (list("host"), list("hostaddr"), list("port"));
        let count = names.len().max(addresses.len()).max(1);
        if ports.len() > 1 && ports.len() != count {
            return Err(invalid(format!("it has {} port numbers for {count} hosts", ports.len())));
        }
        fn nth<'a>(list: &[&'a str], n: usize) -> Option<&'a str> {
            list.get(n).copied().filter(|item| !item.is_empty())
        }
        let host = |n: usize| {
            let port = nth(&ports, if ports.len() == 1 { 0 } else { n }).map_or(Ok(DEFAULT_PORT), str::parse);
            let address = nth(&addresses, n).or(nth(&names, n)).unwrap_or("localhost");
            let port = port.map_err(|_| invalid("a port must be a number below 65536"))?;
            Ok(Host { name: nth(&names, n).unwrap_or(address), address, port })
        };
        (0..count).map(host).collect()
    }

    /// Returns the given password, or else the first one for `host` in the password file.
    pub(crate) fn password(&self, host: &Host<'_>) -> ClientResult<Option<String>> {
        if let Some(given) = self.get("password") {
            return Ok(Some(given.to_owned()));
        }
        let name = if host.name.starts_with('/') { "localhost" } else { host.name };
        let wanted = [name, &host.port.to_string(), self.database(), self.user()].map(str::to_owned);
        let Some(path) = self.get("passfile") else { return Ok(None) };
        let file = String::from_utf8_lossy(&crate::files::read(path)?).into_owned();
        let matches = |fields: &Vec<String>| {
            fields.iter().zip(&wanted).all(|(field, wanted)| field == "*" || field == wanted)
        };
        Ok(file
            .lines()
            .map(password_file_fields)
            .filter(matches)
            .find_map(|fields| fields.into_iter().nth(4)))
    }
}

fn password_file_fields(line: &str) -> Vec<String> {
    let (mut fields, mut field, mut chars) = (Vec::new(), String::new(), line.chars());
    while let Some(c) = chars.next() {
        match c {
            '\\' => field.extend(chars.next()),
            ':' => fields.push(std::mem::take(&mut field)),
            _ => field.push(c),
        }
    }
    fields.push(field);
    fields
}

fn parse_keywords(text: &str) -> ClientResult<BTreeMap<String, String>> {
    let (mut options, mut rest) = (BTreeMap::new(), text.trim_start());
    while !rest.is_empty() {
        // The message does not quote the word, which may be the second half of a password.
        let pair = rest.split_once('=').map(|(keyword, after)| (keyword.trim_end(), after.trim_start()));
        let pair = pair.filter(|(keyword, _)| keyword.chars().all(|c| c.is_ascii_alphabetic() || c == '_'));
        let (keyword, after) = pair
            .ok_or_else(|| invalid("it is neither a postgresql:// URL nor a list of keyword=value pairs"))?;
        let is_quoted = after.starts_with('\'');
        let (mut value, mut chars) = (String::new(), after[usize::from(is_quoted)..].chars());
        loop {
            match chars.next() {
                None if is_quoted => return Err(invalid("a quoted value has no closing quote")),
                Some('\\') => value.extend(chars.next()),
                Some('\'') if is_quoted => break,
                Some(c) if is_quoted || !c.is_whitespace() => value.push(c),
                _ => break,
            }
        }
        options.insert(keyword.to_owned(), value);
        rest = chars.as_str().trim_start();
    }
    Ok(options)
}

fn parse_url(url: &str) -> ClientResult<BTreeMap<String, String>> {
    let mut pairs: Vec<(&str, &str)> = Vec::new();
    let authority = url.split('/').next().unwrap_or_default();
    let rest = match authority.rsplit_once('@') {
        Some((login, _)) => {
            let (user, password) = login.split_once(':').unwrap_or((login, ""));
            pairs.extend([("user", user), ("password", password)]);
            &url[login.len() + 1..]
        }
        None => url,
    };
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (servers, database) = rest.split_once('/').unwrap_or((rest, ""));
    let (hosts, ports): (Vec<&str>, Vec<&str>) = servers
        .split(',')
        .map(|server| match server.strip_prefix('[').and_then(|server| server.split_once(']')) {
            Some((address, port)) => (address, port.trim_start_matches(':')),
            None => server.split_once(':').unwrap_or((server, "")),
        })
        .unzip();
    let (hosts, ports) = (hosts.join(","), ports.join(","));
    pairs.extend([("host", &*hosts), ("port", &*ports), ("dbname", database)]);
    for parameter in query.split('&').filter(|parameter| !parameter.is_empty()) {
        match parameter.split_once('=').ok_or_else(|| invalid("a parameter of the URL has no value"))? {
            ("ssl", "true") => pairs.push(("sslmode", "require")),
            pair => pairs.push(pair),
        }
    }
    let decode = |text: &str| match percent_decode_str(text).decode_utf8() {
        Ok(decoded) => Ok(decoded.into_owned()),
        Err(_) => Err(invalid("the URL is not UTF-8 after percent-decoding")),
    };
    pairs.into_iter().map(|(keyword, value)| Ok((decode(keyword)?, decode(value)?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn normalized(text: &str) -> String {
        ConnectionOptions::parse(text)
            .map_or_else(|error| error.to_string(), |options| options.to_connection_string())
    }

    #[test]
    fn both_forms_give_the_same_options() {
        let expected =
            r"dbname='shop' host='a,::1' password='it\'s a/b' port='1,2' sslmode='require' user='me'";
        assert_eq!(normalized("postgres://me:it's%20a%2Fb@a:1,[::1]:2/shop?sslmode=require"), expected);
        assert_eq!(
            normalized(r" host = a,::1 port=1,2 user=me password='it\'s a/b' dbname=shop sslmode=require"),
            expected
        );
        assert_eq!(normalized(expected), expected);
    }

    #[test]
    fn errors_do_not_quote_the_password() {
        for text in [
            "password=top secret",
            "password='top secret",
            "postgres://me:secret/x@host/db",
            "password=top secret host=a",
        ] {
            let message = normalized(text);
            assert!(
                message.starts_with("invalid connection string") && !message.contains("secret"),
                "{message}"
            );
        }
    }

    #[test]
    fn options_that_would_be_ignored_are_refused() {
        assert!(normalized("sslcrl=revoked.pem").contains("\"sslcrl\" is not supported"));
        assert!(normalized("sslmode=always").contains("sslmode must be one of"));
        assert!(normalized("host=a,b,c port=1,2").contains("2 port numbers for 3 hosts"));
    }

    #[test]
    fn the_first_matching_line_of_the_password_file_applies() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "other:*:*:me:no\r\nh:5432:*:me:a\\:b\r\n*:*:*:*:late\n").unwrap();
        let options =
            ConnectionOptions::parse(&format!("host=h user=me passfile={}", file.path().display())).unwrap();
        assert_eq!(options.password(&options.hosts().unwrap()[0]).unwrap().unwrap(), "a:b");
    }
}
