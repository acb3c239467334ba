//! START_REPLICATION: sends a slot's changes as they become durable, and takes the consumer's feedback.

use std::time::{Duration, Instant};

use bytes::{Buf, BufMut, BytesMut};
use sextant_logical::{ActiveSlot, Decoder, Output, PluginOption, SenderProgress};
use sextant_pages::wait_events::WaitEvent;
use sextant_redo::Lsn;
use sextant_sql::CopyEncoding;
use sextant_tables::yielding;
use sextant_values::{SqlError, now_micros, sqlstate};

use crate::session::{Failure, Session, codes, protocol_violation};
use crate::wire::{Frame, Wire, WireError, backend};

/// The interval at which a sender that is decoding, or waiting to write, attends to its consumer.
const BLOCKED_POLL: Duration = Duration::from_secs(1);

struct Sender {
    decoder: Decoder,
    progress: SenderProgress,
    /// The `wal_sender_timeout`.
    timeout: Option<Duration>,
    heard_at: Instant,
    /// Whether a keepalive that asks for a reply has been sent since then.
    has_pinged: bool,
    /// Whether the consumer has sent CopyDone.
    is_done: bool,
}

impl Sender {
    fn write_keepalive(&mut self, out: &mut BytesMut, wants_reply: bool) {
        self.progress.sent = self.decoder.position();
        write_keepalive(out, self.progress.sent, wants_reply);
    }

    fn receive(&mut self, frame: Option<Frame>, out: &mut BytesMut) -> Result<(), Failure> {
        (self.heard_at, self.has_pinged) = (Instant::now(), false);
        let Frame { tag, mut body } = frame.ok_or(WireError::Closed)?;
        match (tag, body.first()) {
            (b'c', _) => self.is_done = true,
            (b'X', _) => return Err(WireError::Closed.into()),
            (b'd', Some(b'r')) if body.len() >= 34 => {
                body.advance(1);
                self.progress.reported = std::array::from_fn(|_| Lsn(body.get_u64()));
                self.progress.reported_at = Some(body.get_i64());
                // A consumer cannot confirm what it has not been sent.
                self.decoder.slot.confirm(self.progress.reported[1].min(self.decoder.position()));
                if body.get_u8() != 0 {
                    self.write_keepalive(out, false);
                }
            }
            // Hot standby feedback concerns only physical replication.
            (b'd', Some(b'h')) => {}
            _ => return Err(protocol_violation("invalid standby message")),
        }
        Ok(())
    }

    /// Takes the feedback that has arrived, without waiting. Asks a silent consumer for a reply, and gives up after the timeout.
    async fn poll_feedback(&mut self, wire: &mut Wire) -> Result<(), Failure> {
        while !self.is_done {
            let frame = tokio::select! {
                biased;
                frame = wire.next() => frame?,
                () = std::future::ready(()) => break,
            };
            self.receive(frame, &mut wire.out)?;
        }
        self.decoder.slot.set_sender_progress(self.progress);
        let Some(timeout) = self.timeout.filter(|timeout| self.heard_at.elapsed() >= *timeout / 2) else {
            return Ok(());
        };
        if self.heard_at.elapsed() >= timeout {
            return Err(Failure::Fatal(SqlError::new(
                codes::CONNECTION_FAILURE,
                "terminating walsender process due to replication timeout",
            )));
        }
        if !std::mem::replace(&mut self.has_pinged, true) {
            self.write_keepalive(&mut wire.out, true);
        }
        Ok(())
    }

    async fn flush(&mut self, wire: &mut Wire) -> Result<(), Failure> {
        loop {
            let flushed = tokio::time::timeout(BLOCKED_POLL, wire.flush()).await;
            self.poll_feedback(wire).await?;
            match flushed {
                Ok(flushed) if flushed.is_err() || wire.out.is_empty() => return Ok(flushed?),
                _ => {}
            }
        }
    }
}

fn write_keepalive(out: &mut BytesMut, position: Lsn, wants_reply: bool) {
    backend::message(out, b'd', |out| {
        out.put_u8(b'k');
        out.put_u64(position.0);
        out.put_i64(now_micros());
        out.put_u8(wants_reply.into());
    });
}

fn write_changes(output: &Output, out: &mut BytesMut) {
    let now = now_micros();
    for message in output.messages() {
        let lsn = if message.is_preparatory { 0 } else { message.lsn.0 };
        backend::message(out, b'd', |out| {
            out.put_u8(b'w');
            out.put_u64(lsn);
            out.put_u64(lsn);
            out.put_i64(now);
            out.put_slice(message.data);
        });
    }
}

impl Session {
    /// Streams until the consumer ends the copy or the session must end.
    pub(super) async fn stream_changes(
        &self,
        slot: ActiveSlot,
        from: Lsn,
        options: &[PluginOption],
        wire: &mut Wire,
    ) -> Result<(), Failure> {
        if !matches!(self.derived.encoding.name(), "UTF8" | "SQL_ASCII") {
            return Err(SqlError::unsupported(format!(
                "logical replication with a client_encoding other than {}",
                CopyEncoding::Utf8.name()
            ))
            .into());
        }
        let decoder = Decoder::new(slot, &self.db.catalog, from, options, self.derived.styles.clone())?;
        let timeout = self.settings.lock().timeout("wal_sender_timeout");
        let mut sender = Sender {
            decoder,
            progress: SenderProgress::default(),
            timeout,
            heard_at: Instant::now(),
            has_pinged: false,
            is_done: false,
        };
        backend::copy_response(&mut wire.out, b'W', 0, false);
        let interrupt = self.guard.interrupt();
        tokio::select! {
            biased;
            end = interrupt.wait_for_termination(false) => return Err(Failure::Fatal(end.error())),
            error = interrupt.wait_for_statement_interrupt() => return Err(error.into()),
            sent = self.send_changes(&mut sender, wire) => sent?,
        }
        sender.decoder.slot.save().await?;
        backend::copy_done(&mut wire.out);
        backend::command_complete(&mut wire.out, "COPY 0");
        Ok(())
    }

    async fn send_changes(&self, sender: &mut Sender, wire: &mut Wire) -> Result<(), Failure> {
        let (mut output, mut announced) = (Output::default(), Lsn::ZERO);
        while !sender.is_done {
            let (mut has_more, started) = (true, Instant::now());
            while has_more && !wire.needs_flush() && started.elapsed() < BLOCKED_POLL {
                has_more = sender.decoder.decode(&self.db.catalog, Lsn::MAX, &mut output).await?;
                write_changes(&output, &mut wire.out);
                announced = output.messages().last().map_or(announced, |last| last.lsn);
                output.clear();
                output.warnings.drain(..).for_each(|warning| {
                    self.notify("WARNING", &SqlError::new(sqlstate::WARNING, warning), wire)
                });
                yielding::yield_if_due().await;
            }
            sender.progress.sent = sender.decoder.position();
            sender.progress.is_caught_up |= !has_more;
            // A keepalive lets the consumer confirm log that has no changes for it.
            if wire.out.is_empty() && !sender.decoder.is_in_transaction() && announced < sender.progress.sent
            {
                sender.write_keepalive(&mut wire.out, false);
                announced = sender.progress.sent;
            }
            sender.flush(wire).await?;
            if !has_more && !sender.is_done {
                yielding::mark_idle();
                let _waits = WaitEvent::Changes.begin();
                tokio::select! {
                    biased;
                    frame = wire.next() => sender.receive(frame?, &mut wire.out)?,
                    () = sender.decoder.wait() => {}
                }
            }
        }
        Ok(())
    }
}
