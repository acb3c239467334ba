//! The output plugins. Each is a pure encoder from changes to messages.

mod pgoutput;
mod test_decoding;
mod wal2json;

use bytes::BytesMut;
use serde::{Deserialize, Serialize};
use sextant_catalog::CatalogSnapshot;
use sextant_redo::Lsn;
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, SqlType, decode_text, sqlstate, to_text};

use crate::record::{Message, RowChange, Truncation};

/// The format in which a slot delivers its changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Plugin {
    Pgoutput,
    Wal2json,
    TestDecoding,
}

/// An option that a consumer passes to the plugin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PluginOption {
    pub name: String,
    pub value: Option<String>,
}

/// The messages that a plugin has written.
#[derive(Default)]
pub struct Output {
    bytes: BytesMut,
    /// Each complete message without its data, and the end of that in `bytes`.
    messages: Vec<(OutputMessage<'static>, usize)>,
    /// The warnings for the consumer.
    pub warnings: Vec<String>,
}

#[derive(Debug, Clone, Copy)]
pub struct OutputMessage<'a> {
    pub lsn: Lsn,
    pub xid: u32,
    /// Whether the message only prepares for the next one. The replication protocol sends it without an LSN.
    pub is_preparatory: bool,
    pub data: &'a [u8],
}

/// The transaction and the change that an encoder is given, and the output to which it writes.
pub(crate) struct Context<'a> {
    pub(crate) xid: u32,
    /// The end of the transaction's commit record.
    pub(crate) end: Lsn,
    pub(crate) time: i64,
    /// The LSN of the current change.
    pub(crate) lsn: Lsn,
    pub(crate) formatting: FormatContext<'a>,
    pub(crate) out: &'a mut Output,
}

pub(crate) trait Encoder: Send + Sync {
    /// Called before the first transaction, and again when the catalog has changed.
    fn use_catalog(&mut self, _view: &CatalogSnapshot) -> SqlResult<()> {
        Ok(())
    }

    fn begin(&mut self, cx: &mut Context<'_>);

    fn row(&mut self, change: &RowChange<'_>, cx: &mut Context<'_>) -> SqlResult<()>;

    fn truncate(&mut self, truncation: &Truncation<'_>, cx: &mut Context<'_>) -> SqlResult<()>;

    /// Encodes a message. One that is not transactional comes without `begin` and `commit`.
    fn message(&mut self, message: &Message<'_>, cx: &mut Context<'_>) -> SqlResult<()>;

    fn commit(&mut self, cx: &mut Context<'_>);
}

impl Plugin {
    pub fn named(name: &str) -> SqlResult<Plugin> {
        [Plugin::Pgoutput, Plugin::Wal2json, Plugin::TestDecoding]
            .into_iter()
            .find(|plugin| plugin.name() == name)
            .ok_or_else(|| {
                SqlError::new("58P01", format!("output plugin \"{name}\" does not exist"))
                    .hint("The output plugins are pgoutput, wal2json and test_decoding.")
            })
    }

    pub fn name(self) -> &'static str {
        match self {
            Plugin::Pgoutput => "pgoutput",
            Plugin::Wal2json => "wal2json",
            Plugin::TestDecoding => "test_decoding",
        }
    }

    pub(crate) fn encoder(self, options: &[PluginOption]) -> SqlResult<Box<dyn Encoder>> {
        match self {
            Plugin::Pgoutput => Ok(Box::new(pgoutput::Pgoutput::new(options)?)),
            Plugin::Wal2json => wal2json::encoder(options),
            Plugin::TestDecoding => Ok(Box::new(test_decoding::TestDecoding::new(options)?)),
        }
    }
}

fn invalid_option(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

impl PluginOption {
    fn text(&self) -> &str {
        self.value.as_deref().unwrap_or_default()
    }

    fn bad_value(&self) -> SqlError {
        invalid_option(format!("could not parse value \"{}\" for parameter \"{}\"", self.text(), self.name))
    }

    fn unknown(&self) -> SqlError {
        invalid_option(format!(
            "option \"{}\" = \"{}\" is unknown",
            self.name,
            self.value.as_deref().unwrap_or("(null)")
        ))
    }

    /// Returns the value of a Boolean option, which is true if it is given without a value.
    fn flag(&self) -> SqlResult<bool> {
        let value =
            decode_text(self.value.as_deref().unwrap_or("on"), SqlType::BOOL, &FormatContext::default());
        value.map(|value| value == Datum::Bool(true)).map_err(|_| self.bad_value())
    }
}

impl Output {
    pub fn messages(&self) -> impl Iterator<Item = OutputMessage<'_>> {
        let starts = std::iter::once(0).chain(self.messages.iter().map(|(_, end)| *end));
        self.messages
            .iter()
            .zip(starts)
            .map(|((message, end), start)| OutputMessage { data: &self.bytes[start..*end], ..*message })
    }

    pub fn clear(&mut self) {
        self.bytes.clear();
        self.messages.clear();
    }
}

impl Context<'_> {
    /// Returns the LSN that stands for the start of the commit record.
    pub(crate) fn commit_lsn(&self) -> Lsn {
        Lsn(self.end.0 - 1)
    }

    fn time_text(&self) -> String {
        to_text(&Datum::TimestampTz(self.time), SqlType::TIMESTAMPTZ, &self.formatting)
    }

    /// Ends the message that has been written to `out.bytes`.
    fn end_message(&mut self, is_preparatory: bool) {
        self.out.messages.push((
            OutputMessage { lsn: self.lsn, xid: self.xid, is_preparatory, data: &[] },
            self.out.bytes.len(),
        ));
    }

    fn send(&mut self, message: impl AsRef<[u8]>) {
        self.out.bytes.extend_from_slice(message.as_ref());
        self.end_message(false);
    }
}
