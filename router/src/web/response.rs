//! Translates the replies to a request into JSON. This module is pure. It produces the text in chunks, because that can be many
//! times as large as the replies.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::VecDeque;

use bytes::{Buf, Bytes};
use serde_json::{Value, json};
use sextant_pgwire::packet::{self, HEADER};

use super::request::Shape;

const CHUNK_BYTES: usize = 32 << 10;

/// Whether a reply of this type is a part of a result.
pub(super) fn is_of_result(tag: u8) -> bool {
    matches!(tag, b'T' | b'D' | b'C' | b'I')
}

enum Piece {
    Json(Bytes),
    /// The rest of a string's contents.
    Text(Bytes),
}

/// An iterator over the chunks of a response.
pub(super) struct Encoder {
    /// The replies that are parts of results, and have not been translated.
    replies: Bytes,
    array_modes: std::vec::IntoIter<bool>,
    is_batch: bool,
    /// Whether the current result's rows are arrays, while one is open.
    current: Option<bool>,
    /// Each column's name in JSON, with a colon.
    keys: Vec<Bytes>,
    has_rows: bool,
    pieces: VecDeque<Piece>,
}

impl Encoder {
    pub(super) fn new(replies: Bytes, Shape { is_batch, array_modes }: Shape) -> Encoder {
        let array_modes = array_modes.into_iter();
        let mut encoder = Encoder {
            replies,
            array_modes,
            is_batch,
            current: None,
            keys: Vec::new(),
            has_rows: false,
            pieces: VecDeque::new(),
        };
        if is_batch {
            // The first result is that of the router's BEGIN.
            encoder.next_reply();
            encoder.push(if encoder.array_modes.len() > 0 { r#"{"results":["# } else { r#"{"results":[]}"# });
        }
        encoder
    }

    fn push(&mut self, json: impl Into<Bytes>) {
        self.pieces.push_back(Piece::Json(json.into()));
    }

    fn next_reply(&mut self) -> Option<(u8, Bytes)> {
        let (tag, len) = packet::head(&self.replies).ok()?.filter(|(_, len)| *len <= self.replies.len())?;
        Some((tag, self.replies.split_to(len).split_off(HEADER)))
    }

    /// Translates the next reply. Returns `None` after the last query's result.
    fn translate_next(&mut self) -> Option<()> {
        let (tag, body) = self.next_reply()?;
        let is_array = match self.current {
            Some(is_array) => is_array,
            None => {
                let is_array = *self.current.insert(self.array_modes.next()?);
                let fields = if tag == b'T' { fields(body.clone())? } else { Vec::new() };
                self.keys = fields.iter().map(|field| format!("{}:", field["name"]).into()).collect();
                self.has_rows = false;
                self.push(format!(r#"{{"fields":{},"rowAsArray":{is_array},"rows":["#, Value::Array(fields)));
                is_array
            }
        };
        match tag {
            b'T' => {}
            b'D' => self.translate_row(body, is_array)?,
            _ => {
                let words = packet::text(&body).0;
                let command = Value::from(words.split(' ').next().filter(|word| !word.is_empty()));
                let count = Value::from(words.rsplit(' ').next().and_then(|last| last.parse::<u64>().ok()));
                let end = match (self.is_batch, self.array_modes.len()) {
                    (false, _) => "",
                    (true, 0) => "]}",
                    (true, _) => ",",
                };
                self.push(format!(r#"],"command":{command},"rowCount":{count}}}{end}"#));
                self.current = None;
            }
        }
        Some(())
    }

    fn translate_row(&mut self, mut body: Bytes, is_array: bool) -> Option<()> {
        if std::mem::replace(&mut self.has_rows, true) {
            self.push(",");
        }
        self.push(if is_array { "[" } else { "{" });
        for column in 0..usize::from(body.try_get_u16().ok()?) {
            if column > 0 {
                self.push(",");
            }
            if !is_array {
                self.push(self.keys.get(column)?.clone());
            }
            match usize::try_from(body.try_get_i32().ok()?) {
                Ok(len) => {
                    self.push("\"");
                    self.pieces.push_back(Piece::Text(body.split_to(len.min(body.len()))));
                    self.push("\"");
                }
                Err(_) => self.push("null"),
            }
        }
        self.push(if is_array { "]" } else { "}" });
        Some(())
    }
}

/// Describes the columns of a RowDescription.
fn fields(mut body: Bytes) -> Option<Vec<Value>> {
    let field = |body: &mut Bytes| {
        let name = String::from_utf8_lossy(packet::c_string(body)?.0).into_owned();
        body.advance(packet::c_string(body)?.0.len() + 1);
        let mut rest = (body.len() >= 18).then(|| body.split_to(18))?;
        let (table, column, ty, size, modifier) =
            (rest.get_u32(), rest.get_i16(), rest.get_u32(), rest.get_i16(), rest.get_i32());
        Some(json!({
            "name": name, "dataTypeID": ty, "tableID": table, "columnID": column,
            "dataTypeSize": size, "dataTypeModifier": modifier, "format": "text",
        }))
    };
    (0..body.try_get_u16().ok()?).map(|_| field(&mut body)).collect()
}

impl Iterator for Encoder {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        let mut out = Vec::with_capacity(CHUNK_BYTES.min(512 + 2 * self.replies.len()));
        while out.len() < CHUNK_BYTES {
            match self.pieces.pop_front() {
                Some(Piece::Json(json)) => out.extend_from_slice(&json),
                Some(Piece::Text(mut text)) => {
                    // A long text is cut before the first byte of a character.
                    if let Some(end) = (CHUNK_BYTES..text.len()).find(|at| text[*at] & 0xc0 != 0x80) {
                        self.pieces.push_front(Piece::Text(text.split_off(end)));
                    }
                    let start = out.len();
                    // Writing to a vector cannot fail.
                    let _ = serde_json::to_writer(&mut out, &String::from_utf8_lossy(&text));
                    out.pop();
                    out.remove(start);
                }
                None if self.translate_next().is_some() => {}
                None => break,
            }
        }
        (!out.is_empty()).then(|| out.into())
    }
}

#[cfg(test)]
mod tests {
    use bytes::BufMut;

    use super::*;

    fn encode(replies: &[Bytes], is_batch: bool, array_modes: &[bool]) -> Value {
        let chunks: Vec<Bytes> =
            Encoder::new(replies.concat().into(), Shape { is_batch, array_modes: array_modes.into() })
                .collect();
        assert!(chunks.iter().all(|chunk| chunk.len() < 8 * CHUNK_BYTES));
        serde_json::from_slice(&chunks.concat()).expect("JSON")
    }

    #[test]
    fn a_batch_has_the_results_of_its_own_queries() {
        let complete = |tag| packet::message(b'C', |out| packet::put_text(out, tag));
        let columns = packet::message(b'T', |out| {
            out.put_u16(2);
            for name in ["a\"", "b"] {
                packet::put_text(out, name);
                out.put_bytes(0, 18);
            }
        });
        let long = "\u{1}é\u{1f600}\"".repeat(100_000);
        let row = packet::message(b'D', |out| {
            out.put_u16(2);
            out.put_u32(long.len() as u32);
            out.put_slice(long.as_bytes());
            out.put_i32(-1);
        });
        let empty = packet::message(b'I', |_| {});
        let replies = [
            complete("BEGIN"),
            columns,
            row.clone(),
            row,
            complete("INSERT 0 2"),
            complete("CREATE TABLE"),
            empty,
            complete("COMMIT"),
        ];
        let results = &encode(&replies, true, &[false, true, true])["results"];
        assert!(results[0]["rows"] == json!([{"a\"": long, "b": null}, {"a\"": long, "b": null}]));
        let summary: Vec<Value> = results
            .as_array()
            .expect("results")
            .iter()
            .map(|one| json!([one["command"], one["rowCount"]]))
            .collect();
        assert_eq!(summary, [json!(["INSERT", 2]), json!(["CREATE", null]), json!([null, null])]);
        assert!(encode(&replies[1..5], false, &[true])["rows"][1] == json!([long, null]));
        assert_eq!(encode(&[complete("BEGIN"), complete("COMMIT")], true, &[]), json!({"results": []}));
    }
}
