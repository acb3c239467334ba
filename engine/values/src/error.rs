//! The error type reported to clients, with PostgreSQL's SQLSTATEs, wording and fields.

use super::sqlstate;

/// The result of an operation that can fail with a SQL error.
pub type SqlResult<T> = Result<T, SqlError>;

/// A statement error, with the fields of PostgreSQL's ErrorResponse (PostgreSQL manual, "Error and Notice Message Fields"). Only the
/// SQLSTATE and the message are required. The fields are boxed to keep `Result` small.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}: {}", .0.fields.sqlstate, .0.fields.message)]
pub struct SqlError(Box<Contents>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Contents {
    fields: Fields,
    /// A DETAIL that shows values of the table with this OID. See [`SqlError::row_detail`].
    withheld: Option<(u32, String)>,
    /// SQL text that a routine ran, and the error position in it.
    internal_query: Option<(String, usize)>,
}

/// The fields of an error.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Fields {
    /// SQLSTATE, one of [`sqlstate`].
    pub sqlstate: &'static str,
    /// The primary error message.
    pub message: String,
    /// The DETAIL text.
    pub detail: Option<String>,
    /// The HINT text.
    pub hint: Option<String>,
    /// The error position in the statement, as a 1-based character offset.
    pub position: Option<usize>,
    /// The name of the schema associated with the error.
    pub schema: Option<String>,
    /// The name of the table associated with the error.
    pub table: Option<String>,
    /// The name of the column associated with the error.
    pub column: Option<String>,
    /// The name of the data type associated with the error.
    pub data_type: Option<String>,
    /// The constraint that was violated.
    pub constraint: Option<String>,
    /// The CONTEXT text, such as `COPY t, line 3`.
    pub context: Option<String>,
    /// The name of the PostgreSQL source function that reports this error. It is set only where drivers inspect it.
    pub routine: Option<String>,
}

impl std::ops::Deref for SqlError {
    type Target = Fields;
    fn deref(&self) -> &Fields {
        &self.0.fields
    }
}

macro_rules! setters {
    ($($name:ident: $what:literal;)*) => {
        $(#[doc = concat!("Returns the error with ", $what, ".")]
        #[must_use]
        pub fn $name(mut self, value: impl Into<String>) -> SqlError {
            self.0.fields.$name = Some(value.into());
            self
        })*
    };
}

impl SqlError {
    pub fn new(sqlstate: &'static str, message: impl Into<String>) -> SqlError {
        let fields = Fields { sqlstate, message: message.into(), ..Fields::default() };
        SqlError(Box::new(Contents { fields, withheld: None, internal_query: None }))
    }

    setters! {
        detail: "a detail";
        hint: "a hint";
        schema: "the schema name set";
        table: "the table name set";
        column: "the column name set";
        data_type: "the data type name set";
        constraint: "the constraint name set";
        context: "the CONTEXT text set";
        routine: "the name of the reporting PostgreSQL routine set";
    }

    /// Sets the error position in the statement, as a 1-based character offset.
    #[must_use]
    pub fn position(mut self, at: usize) -> SqlError {
        self.0.fields.position = Some(at);
        self
    }

    /// Appends an outer CONTEXT line after the existing ones.
    #[must_use]
    pub fn with_context_line(mut self, line: impl AsRef<str>) -> SqlError {
        self.0.fields.context = Some(match self.0.fields.context.take() {
            Some(inner) => inner + "\n" + line.as_ref(),
            None => line.as_ref().to_owned(),
        });
        self
    }

    /// Clears the error position, for errors in SQL text that the client did not send.
    #[must_use]
    pub fn without_position(mut self) -> SqlError {
        self.0.fields.position = None;
        self
    }

    /// Makes the error position refer to `query`, which a routine ran, instead of the client's statement.
    #[must_use]
    pub fn in_internal_query(mut self, query: &str) -> SqlError {
        if let Some(position) = self.0.fields.position.take() {
            self.0.internal_query = Some((query.to_owned(), position));
        }
        self
    }

    /// Returns the text and position that [`SqlError::in_internal_query`] recorded.
    #[must_use]
    pub fn internal_query(&self) -> Option<(&str, usize)> {
        self.0.internal_query.as_ref().map(|(query, position)| (query.as_str(), *position))
    }

    /// Attaches a DETAIL that shows values of a row of `table`. A role may be allowed to write a table but not to read it, so the
    /// text is withheld until [`SqlError::reveal_row_detail`] permits it.
    #[must_use]
    pub fn row_detail(mut self, table: u32, text: impl Into<String>) -> SqlError {
        self.0.withheld = Some((table, text.into()));
        self
    }

    /// Records that the withheld values of `table` were taken from a row of `source`, whose privileges then decide.
    #[must_use]
    pub fn with_row_source(mut self, table: u32, source: u32) -> SqlError {
        if let Some((of, _)) = self.0.withheld.as_mut().filter(|(of, _)| *of == table) {
            *of = source;
        }
        self
    }

    /// Returns the text of [`SqlError::row_detail`], if it is still withheld.
    #[must_use]
    pub fn withheld_detail(&self) -> Option<&str> {
        self.0.withheld.as_ref().map(|(_, text)| text.as_str())
    }

    /// Replaces the DETAIL by the withheld one if `may_read` accepts its table, and otherwise discards it.
    #[must_use]
    pub fn reveal_row_detail(mut self, may_read: impl FnOnce(u32) -> bool) -> SqlError {
        if let Some((_, text)) = self.0.withheld.take().filter(|(table, _)| may_read(*table)) {
            self.0.fields.detail = Some(text);
        }
        self
    }

    /// Clears the DETAIL text.
    #[must_use]
    #[deprecated(since = "0.5.0", note = "Sextant no longer uses it")]
    pub fn without_detail(mut self) -> SqlError {
        self.0.fields.detail = None;
        self
    }

    /// Creates a `0A000` error: "`what` is not supported".
    pub fn unsupported(what: impl std::fmt::Display) -> SqlError {
        SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, format!("{what} is not supported"))
    }

    /// Creates a `42601` syntax error.
    pub fn syntax(message: impl Into<String>) -> SqlError {
        SqlError::new(sqlstate::SYNTAX_ERROR, message)
    }

    /// Creates an `XX001` data corruption error, for stored bytes that no version of Sextant writes.
    pub fn corrupt(what: impl std::fmt::Display) -> SqlError {
        SqlError::new(sqlstate::DATA_CORRUPTED, format!("stored data is damaged: {what}"))
    }

    /// Creates an `XX000` internal error.
    pub fn internal(what: impl Into<String>) -> SqlError {
        SqlError::new(sqlstate::INTERNAL, what)
    }

    /// Creates a `22003` error with PostgreSQL's wording, such as "integer out of range".
    pub fn out_of_range(type_name: &str) -> SqlError {
        SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, format!("{type_name} out of range"))
    }

    /// Creates a `22012` division-by-zero error.
    pub fn division_by_zero() -> SqlError {
        SqlError::new(sqlstate::DIVISION_BY_ZERO, "division by zero")
    }

    /// Creates a `22P02` error for text that is not valid input for the type.
    pub fn invalid_text(type_name: &str, text: &str) -> SqlError {
        SqlError::new(
            sqlstate::INVALID_TEXT,
            format!("invalid input syntax for type {type_name}: \"{text}\""),
        )
    }

    /// Whether the error says that a value is invalid for its type or domain. Callers that tolerate bad input catch only these.
    #[must_use]
    pub fn is_invalid_input(&self) -> bool {
        self.sqlstate.starts_with("22") || matches!(self.sqlstate, "23502" | "23514")
    }

    /// Whether the transaction may succeed if the client retries it.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(
            self.sqlstate,
            sqlstate::SERIALIZATION_FAILURE | sqlstate::DEADLOCK | sqlstate::LOCK_NOT_AVAILABLE
        )
    }
}
