//! Composite values: rows of a table type, of a composite type, or from a ROW(...) constructor.

use std::cmp::Ordering;
use std::sync::Arc;

use bytes::{BufMut, BytesMut};

use crate::array::{compare_nulls_last, put_length_prefixed};
use crate::binary::Reader;
use crate::text::append_nested;
use crate::{
    Datum, FormatContext, SqlError, SqlResult, SqlType, TypeCatalog, compare, decode_binary, decode_text,
    sqlstate,
};

/// A field of a composite type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowField {
    pub name: String,
    pub ty: SqlType,
}

/// The field names and types of a composite type, like PostgreSQL's `TupleDesc`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowShape {
    /// The named composite type, or [`SqlType::RECORD`] for an anonymous row.
    pub ty: SqlType,
    /// The fields in order, without dropped columns.
    pub fields: Vec<RowField>,
}

impl RowShape {
    /// Creates the shape of an anonymous record, whose fields are named f1, f2 and so on.
    #[must_use]
    pub fn anonymous(types: &[SqlType]) -> RowShape {
        let field = |(n, ty): (usize, &SqlType)| RowField { name: format!("f{}", n + 1), ty: *ty };
        RowShape { ty: SqlType::RECORD, fields: types.iter().enumerate().map(field).collect() }
    }

    /// Checks that the fields match the query's column definition list for a function, and raises 42804 otherwise.
    pub fn check_column_definitions(&self, declared: &RowShape) -> SqlResult<()> {
        let (got, wanted) = (self.fields.len(), declared.fields.len());
        let mut pairs = self.fields.iter().zip(&declared.fields).enumerate();
        let detail = if got != wanted {
            let s = if got == 1 { "" } else { "s" };
            format!("Returned row contains {got} attribute{s}, but query expects {wanted}.")
        } else if let Some((n, (given, declared))) = pairs.find(|(_, (a, b))| a.ty.oid != b.ty.oid) {
            let (given, declared) = (given.ty.name(), declared.ty.name());
            format!("Returned type {given} at ordinal position {}, but query expects {declared}.", n + 1)
        } else {
            return Ok(());
        };
        let message = "function return row and query-specified return row do not match";
        Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).detail(detail))
    }
}

/// A composite value.
#[derive(Debug, Clone, PartialEq)]
pub struct Record {
    /// The names and types of the fields.
    pub shape: Arc<RowShape>,
    /// The field values, in the order of `shape.fields`.
    pub values: Vec<Datum>,
}

impl Record {
    /// Compares records like `btrecordcmp`: field by field with NULL last, then by field count. Fields that cannot be compared
    /// are ordered by their types, so that sorting and grouping never take them for equal.
    #[must_use]
    pub fn compare(&self, other: &Record) -> Ordering {
        self.compare_fields(other).unwrap_or_else(|(_, a, b)| a.oid.cmp(&b.oid))
    }

    /// Compares records for an SQL operator.
    ///
    /// # Errors
    /// 42804 if the result depends on two fields that cannot be compared.
    pub fn try_compare(&self, other: &Record) -> SqlResult<Ordering> {
        self.compare_fields(other).map_err(|(n, a, b)| dissimilar_fields(n, a.name(), b.name()))
    }

    /// Returns the order, or the index and the types of the first fields that cannot be compared.
    fn compare_fields(&self, other: &Record) -> Result<Ordering, (usize, SqlType, SqlType)> {
        let types = self.shape.fields.iter().zip(&other.shape.fields).map(|(a, b)| (a.ty, b.ty));
        for (n, ((a, b), (ty, other_ty))) in self.values.iter().zip(&other.values).zip(types).enumerate() {
            let order = match (a, b) {
                (Datum::Record(a), Datum::Record(b)) => a.compare_fields(b)?,
                _ if ty.oid == other_ty.oid || a.is_null() || b.is_null() => compare_nulls_last(a, b, ty),
                _ => compare(a, b, ty).ok_or((n, ty, other_ty))?,
            };
            if order.is_ne() {
                return Ok(order);
            }
        }
        Ok(self.values.len().cmp(&other.values.len()))
    }
}

/// Returns the error (42804) for comparing two records whose fields at `index` have the named, different types.
#[must_use]
pub fn dissimilar_fields(index: usize, a: &str, b: &str) -> SqlError {
    let message =
        format!("cannot compare dissimilar column types {a} and {b} at record column {}", index + 1);
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

impl Datum {
    #[must_use]
    pub fn record(shape: Arc<RowShape>, values: Vec<Datum>) -> Datum {
        Datum::Record(Arc::new(Record { shape, values }))
    }

    /// Returns the record for a change in place, after copying it if it is shared.
    #[inline]
    pub fn record_mut(&mut self) -> Option<&mut Record> {
        match self {
            Datum::Record(record) => Some(Arc::make_mut(record)),
            _ => None,
        }
    }

    /// Returns the record, or `None` if the datum is not a composite value.
    #[inline]
    #[must_use]
    pub fn as_record(&self) -> Option<&Record> {
        match self {
            Datum::Record(record) => Some(record),
            _ => None,
        }
    }
}

/// Appends the text form of a record, such as `(1,"a b",)`. A NULL field is left empty.
pub(crate) fn write(record: &Record, f: &FormatContext<'_>, out: &mut String) {
    out.push('(');
    for (n, (value, field)) in record.values.iter().zip(&record.shape.fields).enumerate() {
        if n > 0 {
            out.push(',');
        }
        if !value.is_null() {
            append_nested((value, field.ty), f, (needs_quotes, None), out);
        }
    }
    out.push(')');
}

fn needs_quotes(text: &[u8]) -> bool {
    text.iter().any(|byte| matches!(byte, b'"' | b'\\' | b'(' | b')' | b',' | b' ' | b'\t'..=b'\r'))
}

/// Parses a literal of a named composite type.
pub(crate) fn parse(text: &str, ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Datum> {
    if ty.oid == SqlType::RECORD.oid {
        return Err(anonymous("input"));
    }
    let shape = f.row_shape(ty)?;
    let malformed = |detail: &str| {
        SqlError::new(sqlstate::INVALID_TEXT, format!("malformed record literal: \"{text}\"")).detail(detail)
    };
    let rest = text.trim_start().strip_prefix('(').ok_or_else(|| malformed("Missing left parenthesis."))?;
    let (texts, rest) = fields(rest).ok_or_else(|| malformed("Unexpected end of input."))?;
    if !rest.trim_start().is_empty() {
        return Err(malformed("Junk after right parenthesis."));
    }
    // `()` is either a row without fields or a row with one NULL field.
    let count = if texts == [None] { shape.fields.len().min(1) } else { texts.len() };
    match count.cmp(&shape.fields.len()) {
        Ordering::Less => return Err(malformed("Too few columns.")),
        Ordering::Greater => return Err(malformed("Too many columns.")),
        Ordering::Equal => {}
    }
    let read = |(text, field): (&Option<String>, &RowField)| match text {
        None => Ok(Datum::Null),
        Some(text) => decode_text(text, field.ty, f),
    };
    let values = texts.iter().zip(&shape.fields).map(read).collect::<SqlResult<_>>()?;
    Ok(Datum::record(shape, values))
}

/// Parses the fields up to the closing parenthesis, and returns them with the remaining input.
fn fields(text: &str) -> Option<(Vec<Option<String>>, &str)> {
    let (mut found, mut field, mut is_null, mut quoted) = (Vec::new(), String::new(), true, false);
    let mut chars = text.char_indices().peekable();
    loop {
        let (at, c) = chars.next()?;
        match c {
            ',' | ')' if !quoted => {
                found.push((!std::mem::replace(&mut is_null, true)).then(|| std::mem::take(&mut field)));
                if c == ')' {
                    return Some((found, &text[at + 1..]));
                }
                continue;
            }
            '\\' => field.push(chars.next()?.1),
            '"' if quoted && chars.next_if(|(_, next)| *next == '"').is_some() => field.push('"'),
            '"' => quoted = !quoted,
            c => field.push(c),
        }
        is_null = false;
    }
}

fn anonymous(what: &str) -> SqlError {
    SqlError::new(
        sqlstate::FEATURE_NOT_SUPPORTED,
        format!("{what} of anonymous composite types is not implemented"),
    )
}

/// Appends a row in PostgreSQL's binary format.
pub(crate) fn encode(record: &Record, catalog: &dyn TypeCatalog, out: &mut BytesMut) {
    out.put_i32(record.values.len() as i32);
    let declared = catalog.declared_field_oids(record.shape.ty);
    for (n, (value, field)) in record.values.iter().zip(&record.shape.fields).enumerate() {
        let oid = declared.get(n).copied().unwrap_or_else(|| catalog.type_oid(field.ty));
        out.put_u32(oid);
        put_length_prefixed(value, (field.ty, oid), catalog, out);
    }
}

/// Reads a row in PostgreSQL's binary format.
pub(crate) fn decode(bytes: &[u8], ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Datum> {
    if ty.oid == SqlType::RECORD.oid {
        return Err(anonymous("input"));
    }
    let shape = f.row_shape(ty)?;
    let mut rest = Reader::new(bytes, ty);
    let count = rest.count()?;
    if count != shape.fields.len() {
        let message = format!("wrong number of columns: {count}, expected {}", shape.fields.len());
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
    }
    let mut values = Vec::with_capacity(count);
    for field in &shape.fields {
        let sent = rest.int()? as u32;
        if !field.ty.accepts_binary_oid(sent) {
            let message =
                format!("binary data has type {sent} instead of expected {} in record column", field.ty.oid);
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        }
        values.push(match rest.field()? {
            None => Datum::Null,
            Some(bytes) => decode_binary(bytes, field.ty, f)?,
        });
    }
    if rest.is_empty() { Ok(Datum::record(shape, values)) } else { Err(rest.bad()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::to_text;
    use crate::{EnumType, TypeCatalog, types::ROW_TYPE_OID_OFFSET};

    /// A test catalog with a single composite type, (a int4, b text).
    struct One;

    impl TypeCatalog for One {
        fn enum_type(&self, _: u32) -> Option<Arc<EnumType>> {
            None
        }

        fn row_shape(&self, oid: u32) -> Option<Arc<RowShape>> {
            let field = |name: &str, ty| RowField { name: name.to_owned(), ty };
            let fields = vec![field("a", SqlType::INT4), field("b", SqlType::TEXT)];
            Some(Arc::new(RowShape { ty: SqlType::from_oid_unchecked(oid), fields }))
        }
    }

    #[test]
    fn rows_are_written_and_read_as_in_postgresql() {
        let ty = SqlType::from_oid_unchecked(ROW_TYPE_OID_OFFSET + 20_000);
        let f = FormatContext { catalog: &One, ..FormatContext::default() };
        for (text, wanted) in [
            ("(1,a)", "(1,a)"),
            ("( 1 ,\" a\")", "(1,\" a\")"),
            ("(,)", "(,)"),
            ("(1,\"\")", "(1,\"\")"),
            (r#"(1,"a""b\\c")"#, r#"(1,"a""b\\c")"#),
            ("(1,a,)", "Too many columns."),
            ("(1)", "Too few columns."),
            ("1,a", "Missing left parenthesis."),
            ("(1,a) b", "Junk after right parenthesis."),
            ("(1,\"a)", "Unexpected end of input."),
        ] {
            match parse(text, ty, &f) {
                Ok(row) => {
                    assert_eq!(to_text(&row, ty, &f), wanted, "{text}");
                    let mut bytes = BytesMut::new();
                    encode(row.as_record().unwrap(), &crate::formatting::NoCatalog, &mut bytes);
                    assert_eq!(decode(&bytes, ty, &f).unwrap(), row);
                }
                Err(error) => assert_eq!(error.detail.as_deref(), Some(wanted), "{text}"),
            }
        }
    }
}
