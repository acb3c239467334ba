//! Turns the changes of a slot into the messages of its output plugin, a bounded amount at a time.

use sextant_catalog::Catalog;
use sextant_redo::Lsn;
use sextant_redo::codec::Reader as Fields;
use sextant_values::{FormatContext, FormatSettings, SqlResult};

use crate::log::{Committed, Reader, Search};
use crate::plugins::{Context, Encoder};
use crate::record::{self, Change};
use crate::{ActiveSlot, Output, PluginOption};

/// A reader of one slot. It does not move the slot's position.
pub struct Decoder {
    pub slot: ActiveSlot,
    reader: Reader,
    encoder: Box<dyn Encoder>,
    styles: FormatSettings,
    /// The transaction whose changes are being decoded, and whether the encoder has begun it.
    current: Option<(Committed, bool)>,
    /// The next transaction, while a hold of the slot keeps it back.
    held: Option<Committed>,
    /// The version of the catalog in which the encoder has looked up its publications.
    catalog_version: u64,
}

impl Decoder {
    /// Starts to decode the commits above `from` and above the slot's position. `styles` are the settings with which values are printed.
    pub fn new(
        slot: ActiveSlot,
        catalog: &Catalog,
        from: Lsn,
        options: &[PluginOption],
        styles: FormatSettings,
    ) -> SqlResult<Decoder> {
        slot.check_database(catalog.view(None).current_database_oid())?;
        slot.check_not_lost()?;
        let encoder = slot.plugin.encoder(options)?;
        let reader = Reader::new(slot.log.clone(), slot.database, from.max(slot.confirmed()))?;
        Ok(Decoder { slot, reader, encoder, styles, current: None, held: None, catalog_version: u64::MAX })
    }

    /// Whether the messages are binary rather than text.
    pub fn is_binary(&self) -> bool {
        self.slot.plugin == crate::Plugin::Pgoutput
    }

    /// Whether the messages so far end within a transaction.
    pub fn is_in_transaction(&self) -> bool {
        self.current.is_some()
    }

    /// Returns the LSN up to which all commits have been decoded.
    pub fn position(&self) -> Lsn {
        let next = self.current.as_ref().map(|(txn, _)| txn).or(self.held.as_ref());
        next.map_or(self.reader.position(), |txn| Lsn(txn.end.0 - 1))
    }

    /// Waits until there may be more to decode.
    pub async fn wait(&self) {
        self.reader.wait().await;
    }

    /// Does a bounded amount of work, and appends the messages for the changes that it finds. Returns false if no more durable commit is at or below `upto`,
    /// or a hold keeps the next one back.
    pub async fn decode(&mut self, catalog: &Catalog, upto: Lsn, out: &mut Output) -> SqlResult<bool> {
        let decoded = self.decode_next(catalog, upto, out).await;
        // A lost slot stops the recording of changes, so the reader's position cannot be trusted after that.
        self.slot.check_not_lost().and(decoded)
    }

    async fn decode_next(&mut self, catalog: &Catalog, upto: Lsn, out: &mut Output) -> SqlResult<bool> {
        let (txn, has_begun) = match &mut self.current {
            Some(current) => current,
            none => {
                let next = match self.held.take() {
                    Some(txn) => Search::Found(txn),
                    None => self.reader.next(upto).await?,
                };
                match next {
                    Search::Found(txn) if self.slot.holds_back(txn.end) => {
                        self.held = Some(txn);
                        return Ok(false);
                    }
                    Search::Found(txn) => none.insert((txn, false)),
                    Search::Unfinished => return Ok(true),
                    Search::CaughtUp => return Ok(false),
                }
            }
        };
        if self.catalog_version != catalog.version(None) {
            let view = catalog.view(None);
            self.encoder.use_catalog(&view)?;
            self.catalog_version = view.version;
        }
        let records = self.reader.records(txn).await?;
        let mut fields = Fields::new(&records.bytes);
        let formatting = FormatContext::from_settings(&self.styles);
        let mut cx =
            Context { xid: txn.id.0 as u32, end: txn.end, time: txn.time, lsn: txn.end, formatting, out };
        while !fields.is_empty() {
            let (lsn, change) = record::read(&mut fields, &records.tables)?;
            if let Change::Message(message) = &change
                && !message.is_transactional
            {
                cx.xid = 0;
                self.encoder.message(message, &mut cx)?;
                continue;
            }
            // A consumer may confirm the LSN of a change, or the next one. Neither must confirm the transaction.
            cx.lsn = lsn.min(Lsn(txn.end.0 - 2));
            if !std::mem::replace(has_begun, true) {
                self.encoder.begin(&mut cx);
            }
            match &change {
                Change::Row(row) => self.encoder.row(row, &mut cx),
                Change::Truncate(truncation) => self.encoder.truncate(truncation, &mut cx),
                Change::Message(message) => self.encoder.message(message, &mut cx),
            }?;
        }
        if txn.is_exhausted() {
            if *has_begun {
                cx.lsn = txn.end;
                self.encoder.commit(&mut cx);
            }
            self.current = None;
        }
        Ok(true)
    }
}
