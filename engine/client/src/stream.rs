//! The stream of changes that START_REPLICATION opens, and the feedback that the subscriber sends.

use bytes::{BufMut, Bytes};
use postgres_protocol::message::frontend::CopyData;
use sextant_redo::Lsn;
use sextant_values::lsn::format_lsn;
use sextant_values::now_micros;

use crate::cursor::Cursor;
use crate::{ClientError, ClientResult, Connection, quote_identifier};

/// A connection that receives changes.
pub struct ReplicationStream(Connection);

/// A message from the publisher. Times are in microseconds since 2000-01-01 UTC.
#[derive(Debug)]
pub enum StreamEvent {
    /// A message of the output plugin.
    Data { sent_at: i64, message: Bytes },
    /// The publisher has sent all commits before `position`.
    Keepalive { sent_at: i64, position: Lsn, wants_reply: bool },
}

impl Connection {
    /// Starts to stream the commits after `from`, or after the slot's position if that is later.
    pub async fn start_replication(
        mut self,
        slot: &str,
        from: Lsn,
        publications: &[String],
        is_binary: bool,
    ) -> ClientResult<ReplicationStream> {
        // The grammar of replication commands has no escape strings, which `quote_literal` may write.
        let names: Vec<String> =
            publications.iter().map(|name| quote_identifier(name).replace('\'', "''")).collect();
        let binary = if is_binary && self.major_version() >= 14 { ", binary 'true'" } else { "" };
        let (slot, from, names) = (quote_identifier(slot), format_lsn(from.0), names.join(","));
        self.start_copy(&format!("START_REPLICATION SLOT {slot} LOGICAL {from} (proto_version '1', publication_names '{names}'{binary})")).await?;
        Ok(ReplicationStream(self))
    }
}

impl ReplicationStream {
    /// Waits for the next message. This is cancel-safe.
    pub async fn next(&mut self) -> ClientResult<StreamEvent> {
        parse(self.0.receive().await?)
    }

    /// Returns the next message if it has arrived already.
    pub async fn next_if_arrived(&mut self) -> ClientResult<Option<StreamEvent>> {
        if let Some(message) = self.0.take_buffered()? {
            return parse(message).map(Some);
        }
        tokio::select! {
            biased;
            event = self.next() => event.map(Some),
            () = std::future::ready(()) => Ok(None),
        }
    }

    /// Reports that the commits before `applied` are durable here, so that the publisher can discard them.
    pub async fn send_feedback(
        &mut self,
        received: Lsn,
        applied: Lsn,
        wants_reply: bool,
    ) -> ClientResult<()> {
        let mut body = vec![b'r'];
        [received, applied, applied].iter().for_each(|position| body.put_u64(position.0));
        body.put_i64(now_micros());
        body.put_u8(wants_reply.into());
        CopyData::new(&body[..])?.write(&mut self.0.output);
        self.0.flush().await
    }
}

fn parse((tag, body): (u8, Bytes)) -> ClientResult<StreamEvent> {
    let mut fields = Cursor(&body);
    match tag {
        b'd' => {}
        b'E' => return Err(ClientError::from_response(&body)),
        // A publisher that shuts down ends the copy.
        _ => return Err(ClientError::Closed),
    }
    match fields.u8()? {
        b'w' => {
            fields.bytes(16)?;
            Ok(StreamEvent::Data { sent_at: fields.i64()?, message: body.slice_ref(fields.0) })
        }
        b'k' => Ok(StreamEvent::Keepalive {
            position: fields.lsn()?,
            sent_at: fields.i64()?,
            wants_reply: fields.u8()? != 0,
        }),
        _ => Err(ClientError::protocol("the replication stream has a message of an unknown type")),
    }
}
