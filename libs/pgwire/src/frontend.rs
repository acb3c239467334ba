//! Decodes frontend (client to server) messages after the startup packet. The decoded messages borrow from their frame.

use super::cursor::Cursor;

/// The reason why a message cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MessageError {
    /// The body does not match the message type (08P01). The frame is complete, so the stream is still in sync.
    #[error("{0}")]
    Malformed(&'static str),
    /// Text that is not UTF-8 (22021).
    #[error("invalid byte sequence for encoding \"UTF8\": 0x{0:02x}")]
    Encoding(u8),
    /// An unknown message type (08P01). The connection is closed, because the following data cannot be trusted.
    #[error("invalid frontend message type {0}")]
    UnknownType(u8),
}

/// The kind of object that Describe or Close refers to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// A prepared statement.
    Statement,
    /// A portal.
    Portal,
}

/// A frontend message.
#[derive(Debug, Clone, Copy)]
pub enum FrontendMessage<'a> {
    /// A simple query: one string, any number of statements.
    Query(&'a str),
    /// Prepare `sql` as `name` (empty: the unnamed statement).
    Parse {
        /// The statement's name.
        name: &'a str,
        /// The statement's SQL text.
        sql: &'a str,
        /// The declared parameter types, as big-endian type OIDs. Zero means that the type is inferred.
        types: Int32List<'a>,
    },
    /// Create a portal from a prepared statement.
    Bind(Bind<'a>),
    /// Describe the parameters and result columns of a statement or portal.
    Describe(Target, &'a str),
    /// Run a portal, optionally with a row limit.
    Execute {
        /// The portal's name.
        portal: &'a str,
        /// The maximum number of rows to return. Zero or less means no limit.
        max_rows: i32,
    },
    /// Close a statement or portal.
    Close(Target, &'a str),
    /// Flush the buffered responses.
    Flush,
    /// End a pipeline: commit the implicit transaction and stop skipping messages after an error.
    Sync,
    /// A chunk of COPY data.
    CopyData(&'a [u8]),
    /// The end of COPY data.
    CopyDone,
    /// The client aborts COPY, with this reason.
    CopyFail(&'a str),
    /// An answer to an authentication request.
    Password,
    /// A fast-path call of a function by its OID.
    FunctionCall(FunctionCall<'a>),
    /// The client closes the connection.
    Terminate,
}

/// The body of a Bind message.
#[derive(Debug, Clone, Copy)]
pub struct Bind<'a> {
    /// The name of the portal to create.
    pub portal: &'a str,
    /// The name of the prepared statement.
    pub statement: &'a str,
    /// The parameter format codes: none (all text), one for all, or one per parameter.
    pub parameter_formats: Int16List<'a>,
    /// The parameter values.
    pub parameters: Parameters<'a>,
    /// The result format codes: none (all text), one for all, or one per column.
    pub result_formats: Int16List<'a>,
}

/// The body of a FunctionCall message.
#[derive(Debug, Clone, Copy)]
pub struct FunctionCall<'a> {
    /// The function's OID.
    pub function: u32,
    /// The argument format codes: none (all text), one for all, or one per argument.
    pub formats: Int16List<'a>,
    pub arguments: Parameters<'a>,
    /// The format code of the result.
    pub result_format: u16,
}

/// A list of 32-bit numbers.
#[derive(Debug, Clone, Copy)]
pub struct Int32List<'a>(&'a [u8]);

impl<'a> Int32List<'a> {
    /// Iterates over the numbers.
    pub fn iter(self) -> impl Iterator<Item = u32> + 'a {
        self.0.chunks_exact(4).map(|c| u32::from_be_bytes([c[0], c[1], c[2], c[3]]))
    }
}

/// A list of 16-bit numbers.
#[derive(Debug, Clone, Copy)]
pub struct Int16List<'a>(&'a [u8]);

impl<'a> Int16List<'a> {
    #[must_use]
    pub fn len(self) -> usize {
        self.0.len() / 2
    }

    #[must_use]
    pub fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    /// Iterates over the numbers.
    pub fn iter(self) -> impl Iterator<Item = u16> + 'a {
        self.0.chunks_exact(2).map(|c| u16::from_be_bytes([c[0], c[1]]))
    }
}

/// Parameter values, checked when the message was decoded.
#[derive(Debug, Clone, Copy)]
pub struct Parameters<'a> {
    count: u16,
    bytes: &'a [u8],
}

impl<'a> Parameters<'a> {
    #[must_use]
    pub fn len(self) -> usize {
        usize::from(self.count)
    }

    #[must_use]
    pub fn is_empty(self) -> bool {
        self.count == 0
    }

    /// Iterates over the values. `None` is NULL.
    pub fn iter(self) -> impl Iterator<Item = Option<&'a [u8]>> {
        let mut cursor = Cursor::new(self.bytes);
        (0..self.count).map(move |_| value(&mut cursor).ok().flatten())
    }
}

fn value<'a>(cursor: &mut Cursor<'a>) -> Result<Option<&'a [u8]>, MessageError> {
    match cursor.i32()? {
        -1 => Ok(None),
        len => {
            let len = usize::try_from(len).map_err(|_| MessageError::Malformed("invalid message format"))?;
            cursor.take(len).map(Some)
        }
    }
}

fn shorts<'a>(cursor: &mut Cursor<'a>) -> Result<Int16List<'a>, MessageError> {
    let count = usize::from(cursor.u16()?);
    cursor.take(count * 2).map(Int16List)
}

fn parameters<'a>(cursor: &mut Cursor<'a>) -> Result<Parameters<'a>, MessageError> {
    let count = cursor.u16()?;
    let mut after = *cursor;
    for _ in 0..count {
        value(&mut after)?;
    }
    let rest_len = after.remainder().len();
    let mut probe = *cursor;
    let all = probe.remainder();
    let bytes = cursor.take(all.len() - rest_len)?;
    Ok(Parameters { count, bytes })
}

fn target(cursor: &mut Cursor<'_>) -> Result<Target, MessageError> {
    match cursor.u8()? {
        b'S' => Ok(Target::Statement),
        b'P' => Ok(Target::Portal),
        _ => Err(MessageError::Malformed("invalid message subtype")),
    }
}

fn bind<'a>(cursor: &mut Cursor<'a>) -> Result<Bind<'a>, MessageError> {
    Ok(Bind {
        portal: cursor.string()?,
        statement: cursor.string()?,
        parameter_formats: shorts(cursor)?,
        parameters: parameters(cursor)?,
        result_formats: shorts(cursor)?,
    })
}

/// Decodes the body of a message of type `tag`.
///
/// # Errors
/// See [`MessageError`].
pub fn decode(tag: u8, body: &[u8]) -> Result<FrontendMessage<'_>, MessageError> {
    let cursor = &mut Cursor::new(body);
    let message = match tag {
        b'Q' => FrontendMessage::Query(cursor.string()?),
        b'P' => FrontendMessage::Parse {
            name: cursor.string()?,
            sql: cursor.string()?,
            types: {
                let count = usize::from(cursor.u16()?);
                Int32List(cursor.take(count * 4)?)
            },
        },
        b'B' => FrontendMessage::Bind(bind(cursor)?),
        b'D' => FrontendMessage::Describe(target(cursor)?, cursor.string()?),
        b'E' => FrontendMessage::Execute { portal: cursor.string()?, max_rows: cursor.i32()? },
        b'C' => FrontendMessage::Close(target(cursor)?, cursor.string()?),
        b'H' => FrontendMessage::Flush,
        b'S' => FrontendMessage::Sync,
        b'd' => FrontendMessage::CopyData(cursor.remainder()),
        b'c' => FrontendMessage::CopyDone,
        b'f' => FrontendMessage::CopyFail(cursor.string()?),
        b'p' => {
            cursor.remainder();
            FrontendMessage::Password
        }
        b'F' => FrontendMessage::FunctionCall(FunctionCall {
            function: cursor.i32()? as u32,
            formats: shorts(cursor)?,
            arguments: parameters(cursor)?,
            result_format: cursor.u16()?,
        }),
        b'X' => FrontendMessage::Terminate,
        other => return Err(MessageError::UnknownType(other)),
    };
    cursor.expect_end()?;
    Ok(message)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FrontendMessage`")]
pub use self::FrontendMessage as Frontend;
#[deprecated(since = "0.3.0", note = "renamed to `Int16List`")]
pub use self::Int16List as Shorts;
#[deprecated(since = "0.3.0", note = "renamed to `Int32List`")]
pub use self::Int32List as Words;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn bind_body() -> Vec<u8> {
        let mut body = b"p\0s\0".to_vec();
        body.extend([0, 1, 0, 1]); // one format: binary
        body.extend([0, 2]);
        body.extend([0, 0, 0, 3, b'a', b'b', b'c']);
        body.extend((-1i32).to_be_bytes());
        body.extend([0, 2, 0, 0, 0, 1]);
        body
    }

    #[test]
    fn bind_gives_names_values_and_formats() {
        let body = bind_body();
        let Ok(FrontendMessage::Bind(bind)) = decode(b'B', &body) else {
            panic!("a Bind");
        };
        assert_eq!((bind.portal, bind.statement), ("p", "s"));
        assert_eq!(bind.parameter_formats.iter().collect::<Vec<_>>(), [1]);
        assert_eq!(bind.parameters.iter().collect::<Vec<_>>(), [Some(&b"abc"[..]), None]);
        assert_eq!(bind.result_formats.iter().collect::<Vec<_>>(), [0, 1]);
    }

    #[test]
    fn a_function_call_gives_its_arguments() {
        let mut body = 715_i32.to_be_bytes().to_vec();
        body.extend([0, 1, 0, 1, 0, 1, 0, 0, 0, 4, 0, 0, 0, 7, 0, 1]);
        let Ok(FrontendMessage::FunctionCall(call)) = decode(b'F', &body) else { panic!("a FunctionCall") };
        assert_eq!((call.function, call.result_format), (715, 1));
        assert_eq!(call.arguments.iter().collect::<Vec<_>>(), [Some(&[0, 0, 0, 7][..])]);
        assert!((0..body.len()).all(|len| decode(b'F', &body[..len]).is_err()));
    }

    #[test]
    fn every_prefix_of_a_bind_is_refused() {
        let body = bind_body();
        for len in 0..body.len() {
            assert!(decode(b'B', &body[..len]).is_err(), "{len}");
        }
        let mut long = body.clone();
        long.push(0);
        assert!(matches!(decode(b'B', &long), Err(MessageError::Malformed(_))));
    }

    #[test]
    fn a_negative_length_other_than_null_is_refused() {
        let mut body = b"\0\0\0\0\0\x01".to_vec();
        body.extend((-2i32).to_be_bytes());
        body.extend([0, 0]);
        assert!(matches!(decode(b'B', &body), Err(MessageError::Malformed(_))));
    }

    #[test]
    fn text_that_is_not_utf8_is_an_encoding_error() {
        assert_eq!(decode(b'Q', b"a\xff\0").err(), Some(MessageError::Encoding(0xff)));
    }

    proptest! {
        #[test]
        fn no_body_panics(tag in any::<u8>(), body in proptest::collection::vec(any::<u8>(), 0..64)) {
            if let Ok(FrontendMessage::Bind(bind)) = decode(tag, &body) {
                prop_assert_eq!(bind.parameters.iter().count(), bind.parameters.len());
            }
        }
    }
}
