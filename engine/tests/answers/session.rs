//! A simple-query client that returns results in the answer file format. It is used for both Sextant and PostgreSQL.

use std::io::{BufReader, Read, Write};

use crate::file::{Answer, Note, Sender};

const PROTOCOL_3: u32 = 3 << 16;

pub(crate) struct Session<S> {
    stream: BufReader<S>,
    is_idle: bool,
    has_unmovable_state: bool,
}

impl<S: Read + Write> Session<S> {
    /// Logs in as `postgres`, without a password.
    pub(crate) fn start(stream: S, database: &str, settings: &[(&str, &str)]) -> Session<S> {
        let fixed = [("user", "postgres"), ("database", database), ("search_path", "answers, public")];
        let texts = fixed.iter().chain(settings).flat_map(|(name, value)| [*name, *value]).chain([""]);
        let body = PROTOCOL_3.to_be_bytes().into_iter().chain(texts.flat_map(|text| text.bytes().chain([0])));
        let mut session =
            Session { stream: BufReader::new(stream), is_idle: true, has_unmovable_state: false };
        session.send(&[], &body.collect::<Vec<u8>>());
        assert_eq!(session.answer().0.error, None, "the session starts");
        session
    }

    pub(crate) fn run(&mut self, sql: &str) -> Answer {
        self.run_with_copy_data(sql).0
    }

    /// Also returns the lines of COPY TO STDOUT, which answer files do not record.
    pub(crate) fn run_with_copy_data(&mut self, sql: &str) -> (Answer, Vec<String>) {
        self.send(b"Q", &[sql.as_bytes(), &[0]].concat());
        self.answer()
    }

    pub(crate) fn run_or_panic(&mut self, sql: &str) {
        assert_eq!(self.run(sql).error, None, "{sql}");
    }

    /// Whether the session is outside a transaction block.
    pub(crate) fn is_idle(&self) -> bool {
        self.is_idle
    }

    /// Whether the session has state that cannot move to another engine. Sextant reports that if `sextant.router` is on.
    pub(crate) fn has_unmovable_state(&self) -> bool {
        self.has_unmovable_state
    }

    fn send(&mut self, tag: &[u8], body: &[u8]) {
        let length = (body.len() as u32 + 4).to_be_bytes();
        self.stream.get_mut().write_all(&[tag, &length, body].concat()).expect("the server reads");
    }

    /// Reads up to ReadyForQuery.
    fn answer(&mut self) -> (Answer, Vec<String>) {
        let (mut answer, mut copied, mut has_result) = (Answer::default(), Vec::<u8>::new(), false);
        loop {
            let mut header = [0; 5];
            self.stream
                .read_exact(&mut header)
                .unwrap_or_else(|error| panic!("the session ended ({error}) after\n{answer}"));
            let [tag, length @ ..] = header;
            let mut body = vec![0; u32::from_be_bytes(length) as usize - 4];
            self.stream.read_exact(&mut body).expect("a whole message");
            match tag {
                // The router's WebSocket asks every client for a password.
                b'R' if body == 3u32.to_be_bytes() => self.send(b"p", b"\0"),
                b'T' => has_result = true,
                b'D' => answer.rows.extend(row(&body).split('\n').map(str::to_owned)),
                b'd' => copied.extend(&body),
                b'C' if !std::mem::take(&mut has_result) => answer.rows.push(text(&body[..body.len() - 1])),
                b'E' => {
                    let message = field(&body, b'M').unwrap_or_default();
                    let code = field(&body, b'C').unwrap_or_default();
                    answer.error = Some(format!("{code} {}", message.lines().next().unwrap_or_default()));
                    answer.rows.clear();
                    add_notes(&mut answer, &body, None);
                }
                b'N' => add_notes(&mut answer, &body, field(&body, b'S')),
                b'S' if let Some(state) = body.strip_prefix(b"sextant.kept\0") => {
                    self.has_unmovable_state = state != b"\0"
                }
                b'Z' => {
                    self.is_idle = body == b"I";
                    break;
                }
                _ => {}
            }
        }
        // An empty last line is not recorded.
        while answer.rows.last().is_some_and(String::is_empty) {
            answer.rows.pop();
        }
        (answer, text(&copied).lines().map(str::to_owned).collect())
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Formats the values of a DataRow, separated by `|`.
fn row(body: &[u8]) -> String {
    let (mut values, mut rest) = (Vec::new(), &body[2..]);
    while let Some((length, after)) = rest.split_first_chunk() {
        let length = usize::try_from(i32::from_be_bytes(*length)).ok();
        values.push(length.map_or_else(|| "-".to_owned(), |length| text(&after[..length])));
        rest = &after[length.unwrap_or(0)..];
    }
    values.join("|")
}

fn field(body: &[u8], code: u8) -> Option<String> {
    body.split(|byte| *byte == 0).find_map(|field| field.strip_prefix(&[code])).map(text)
}

/// Adds the message of a notice with this severity, and the DETAIL and HINT of a notice or an error.
fn add_notes(answer: &mut Answer, body: &[u8], severity: Option<String>) {
    let fields = severity
        .into_iter()
        .map(|severity| (severity, b'M'))
        .chain([("DETAIL".into(), b'D'), ("HINT".into(), b'H')]);
    for (label, code) in fields {
        for line in field(body, code).iter().flat_map(|text| text.lines()) {
            answer
                .notes
                .push(Note { sender: Sender::Both, text: format!("{label}: {line}").trim_end().to_owned() });
        }
    }
}
