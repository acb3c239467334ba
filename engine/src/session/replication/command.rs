//! Parses the commands of the replication protocol, which have a grammar of their own.

use sextant_logical::PluginOption;
use sextant_redo::Lsn;
use sextant_values::lsn::parse_lsn;
use sextant_values::{SqlError, SqlResult};

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Command {
    IdentifySystem,
    CreateSlot { name: String, is_temporary: bool, plugin: String, snapshot: SnapshotAction },
    DropSlot { name: String, waits: bool },
    Start { slot: String, from: Lsn, options: Vec<PluginOption> },
}

/// What CREATE_REPLICATION_SLOT does with the snapshot at the slot's position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SnapshotAction {
    Export,
    /// The open transaction takes it as its own.
    Use,
    Nothing,
}

/// The unread part of a command.
struct Tokens<'a>(&'a str);

fn physical() -> SqlError {
    SqlError::unsupported("physical replication")
}

impl Tokens<'_> {
    fn unexpected(&self) -> SqlError {
        match self.0.split_whitespace().next() {
            Some(word) => SqlError::syntax(format!("syntax error at or near \"{word}\"")),
            None => SqlError::syntax("syntax error at end of input"),
        }
    }

    fn symbol(&mut self, symbol: char) -> bool {
        self.0.trim_start().strip_prefix(symbol).map(|rest| self.0 = rest).is_some()
    }

    /// Reads an unquoted word or log position in lower case, which is empty if there is none.
    fn word(&mut self) -> String {
        let text = self.0.trim_start();
        let (word, rest) = text
            .split_at(text.find(|c: char| !(c.is_alphanumeric() || "_$/".contains(c))).unwrap_or(text.len()));
        self.0 = rest;
        word.to_ascii_lowercase()
    }

    fn keyword(&mut self, keyword: &str) -> bool {
        let mut ahead = Tokens(self.0);
        (ahead.word() == keyword).then(|| self.0 = ahead.0).is_some()
    }

    /// Reads text in `quote` characters, in which that character is doubled.
    fn quoted(&mut self, quote: char) -> SqlResult<Option<String>> {
        let mut parts = Vec::new();
        while (parts.is_empty() || self.0.starts_with(quote)) && self.symbol(quote) {
            let (part, rest) =
                self.0.split_once(quote).ok_or_else(|| SqlError::syntax("unterminated quoted string"))?;
            parts.push(part);
            self.0 = rest;
        }
        Ok((!parts.is_empty()).then(|| parts.join(&quote.to_string())))
    }

    fn identifier(&mut self) -> SqlResult<String> {
        let name = self.quoted('"')?.unwrap_or_else(|| self.word());
        if name.is_empty() { Err(self.unexpected()) } else { Ok(name) }
    }

    /// Reads `(name [value], ...)`, if it follows.
    fn options(&mut self) -> SqlResult<Vec<PluginOption>> {
        let mut options = Vec::new();
        if !self.symbol('(') {
            return Ok(options);
        }
        loop {
            let name = self.identifier()?;
            let value = self.quoted('\'')?.or_else(|| Some(self.word()).filter(|word| !word.is_empty()));
            options.push(PluginOption { name, value });
            if !self.symbol(',') {
                return if self.symbol(')') { Ok(options) } else { Err(self.unexpected()) };
            }
        }
    }

    fn create_slot(&mut self) -> SqlResult<Command> {
        let (name, is_temporary) = (self.identifier()?, self.keyword("temporary"));
        if !self.keyword("logical") {
            return Err(if self.keyword("physical") { physical() } else { self.unexpected() });
        }
        let (plugin, mut options) = (self.identifier()?, self.options()?);
        // Clients from before version 15 write the options as bare words.
        options.extend(
            std::iter::from_fn(|| Some(self.word()).filter(|word| !word.is_empty()))
                .map(|name| PluginOption { name, value: None }),
        );
        let mut snapshot = SnapshotAction::Export;
        for option in options {
            snapshot = match (option.name.as_str(), option.value.as_deref()) {
                ("snapshot", Some("export")) | ("export_snapshot", None) => SnapshotAction::Export,
                ("snapshot", Some("use")) | ("use_snapshot", None) => SnapshotAction::Use,
                ("snapshot", Some("nothing")) | ("noexport_snapshot", None) => SnapshotAction::Nothing,
                ("two_phase", Some("false" | "off" | "0")) => continue,
                ("two_phase", _) => return Err(SqlError::unsupported("two-phase commit")),
                (other, _) => {
                    return Err(SqlError::syntax(format!(
                        "unrecognized option or value for CREATE_REPLICATION_SLOT: \"{other}\""
                    )));
                }
            };
        }
        Ok(Command::CreateSlot { name, is_temporary, plugin, snapshot })
    }

    fn start(&mut self) -> SqlResult<Command> {
        let slot = self.keyword("slot").then(|| self.identifier()).transpose()?;
        let slot = slot.filter(|_| self.keyword("logical")).ok_or_else(physical)?;
        let at = Tokens(self.0);
        let from = parse_lsn(&self.word()).ok_or_else(|| at.unexpected())?;
        Ok(Command::Start { slot, from: Lsn(from), options: self.options()? })
    }
}

/// Parses a query string. Returns `None` if it is not a replication command, and so must be SQL.
pub(super) fn parse(text: &str) -> SqlResult<Option<Command>> {
    let mut tokens = Tokens(text);
    let command = match tokens.word().as_str() {
        "identify_system" => Command::IdentifySystem,
        "create_replication_slot" => tokens.create_slot()?,
        "drop_replication_slot" => {
            Command::DropSlot { name: tokens.identifier()?, waits: tokens.keyword("wait") }
        }
        "start_replication" => tokens.start()?,
        "base_backup" | "timeline_history" | "read_replication_slot" => return Err(physical()),
        _ => return Ok(None),
    };
    tokens.symbol(';');
    if tokens.0.trim().is_empty() { Ok(Some(command)) } else { Err(tokens.unexpected()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_and_new_slot_options_mean_the_same() {
        let expected = Command::CreateSlot {
            name: "a\"b".into(),
            is_temporary: true,
            plugin: "pgoutput".into(),
            snapshot: SnapshotAction::Use,
        };
        for options in ["USE_SNAPSHOT", "( SNAPSHOT 'use', TWO_PHASE false );"] {
            let parsed =
                parse(&format!("CREATE_REPLICATION_SLOT \"a\"\"b\" TEMPORARY LOGICAL pgoutput {options}"));
            assert_eq!(parsed.unwrap().as_ref(), Some(&expected));
        }
    }

    #[test]
    fn plugin_options_keep_their_quoted_text() {
        let option = |name: &str, value: Option<&str>| PluginOption {
            name: name.into(),
            value: value.map(Into::into),
        };
        let options =
            vec![option("include-xids", None), option("names", Some("\"it's\"")), option("empty", Some(""))];
        let parsed =
            parse(r#"START_REPLICATION SLOT s LOGICAL 1/A ("include-xids", Names '"it''s"', empty '')"#);
        assert_eq!(
            parsed.unwrap(),
            Some(Command::Start { slot: "s".into(), from: Lsn(0x1_0000_000a), options })
        );
    }

    #[test]
    fn sql_passes_and_garbled_commands_fail() {
        assert_eq!(parse("SELECT 1").unwrap(), None);
        for garbled in [
            "IDENTIFY_SYSTEM now",
            "START_REPLICATION SLOT s LOGICAL 5",
            "START_REPLICATION SLOT s LOGICAL 0/0 (a 'b",
            "DROP_REPLICATION_SLOT",
        ] {
            assert_eq!(parse(garbled).unwrap_err().sqlstate, "42601", "{garbled}");
        }
        assert_eq!(parse("START_REPLICATION 0/0").unwrap_err().sqlstate, "0A000");
    }
}
