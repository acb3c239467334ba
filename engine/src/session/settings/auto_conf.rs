//! The file in which ALTER SYSTEM stores the settings of the server for `sextant serve`, which reads it at its start.

use std::io;
use std::path::Path;

use sextant_resources::sync::Mutex;

/// The settings that `sextant serve` applies.
pub(in crate::session) const SETTINGS: [&str; 10] = [
    "hba_file",
    "listen_addresses",
    "max_connections",
    "port",
    "shared_buffers",
    "ssl",
    "ssl_cert_file",
    "ssl_key_file",
    "superuser_reserved_connections",
    "unix_socket_directories",
];
/// The settings that ask for a check of client certificates. A warning would not do, because the server would admit more clients.
pub(in crate::session) const REFUSED: [&str; 2] = ["ssl_ca_file", "ssl_crl_file"];

/// Keeps two sessions from replacing the file at once.
static WRITING: Mutex<()> = Mutex::new(());

/// Formats a line of `postgresql.conf`.
#[must_use]
pub fn conf_line(name: &str, value: &str) -> String {
    format!("{name} = '{}'\n", value.replace('\\', "\\\\").replace('\'', "''").replace('\n', "\\n"))
}

/// Durably sets or removes the entry `name`, or removes all entries if there is no name. Blocks.
pub(in crate::session) fn update(path: &Path, name: Option<&str>, value: Option<&str>) -> io::Result<()> {
    let _writing = WRITING.lock();
    let before = match std::fs::read_to_string(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
        read => read?,
    };
    let after = edited(&before, name, value);
    if after == before { Ok(()) } else { sextant_node::identity::write_atomically(path, after.as_bytes()) }
}

fn edited(text: &str, name: Option<&str>, value: Option<&str>) -> String {
    let is_kept = |line: &&str| {
        let first =
            line.trim_start().split(|c: char| c == '=' || c.is_whitespace()).next().unwrap_or_default();
        first.starts_with('#') || name.is_some_and(|name| !first.eq_ignore_ascii_case(name))
    };
    let kept = text.lines().filter(is_kept).map(|line| format!("{line}\n"));
    kept.chain(name.zip(value).map(|(name, value)| conf_line(name, value))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_replaces_the_earlier_ones_of_its_name() {
        let text = "# kept\nPort=1\nportal = 2";
        assert_eq!(edited(text, Some("port"), Some("it's\n")), "# kept\nportal = 2\nport = 'it''s\\n'\n");
        assert_eq!(edited(text, Some("portal"), None), "# kept\nPort=1\n");
        assert_eq!(edited(text, None, None), "# kept\n");
    }
}
