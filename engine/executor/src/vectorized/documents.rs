//! Calls on a `jsonb` column that read the documents inside the encoded rows, instead of decoding each one first.

use sextant_expr::Expr;
use sextant_values::functions::JsonReader;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids};

use super::code::{Typed, VectorExpr};
use super::compile::Compiler;
use super::vector::{Values, Vector, VectorKind, place};

impl Compiler<'_> {
    /// Recognizes a chain of calls with constant arguments over a `jsonb` column. Returns it with the input that loads the column.
    pub(super) fn document_read(&self, expr: &Expr) -> Option<(JsonReader, Typed)> {
        let Expr::Call(call) = expr else { return None };
        let (first, others) = call.args.split_first().filter(|_| is_document_call(expr))?;
        let (reader, input) = match first {
            Expr::Column(n) if self.column(*n)?.ty.oid == oids::JSONB => {
                // A vector of texts holds the stored bytes of any column.
                let kind = VectorKind::Text;
                (
                    JsonReader::default(),
                    Typed { code: VectorExpr::Column(*n, kind), ty: SqlType::JSONB, kind },
                )
            }
            inner => self.document_read(inner)?,
        };
        let args = others.iter().map(|arg| self.fixed(arg)).collect::<Option<_>>()?;
        Some((reader.followed_by(call.function, args)?, input))
    }

    /// Whether an expression reads documents, and otherwise only converts and compares values. It then takes so little time for a
    /// row that a scan may evaluate it a chunk ahead.
    pub(super) fn only_reads_documents(&self, expr: &Expr) -> bool {
        expr.any_subexpr(&mut |part| is_document_call(part)) && self.is_quick(expr)
    }

    fn is_quick(&self, expr: &Expr) -> bool {
        match expr {
            Expr::Const(_) | Expr::Column(_) | Expr::Param(_) => true,
            Expr::Cast(_) | Expr::Compare(..) | Expr::Coalesce(_) | Expr::IsNull(..) | Expr::IsBool(..) => {
                let mut are_quick = true;
                expr.for_each_child(&mut |child| are_quick = are_quick && self.is_quick(child));
                are_quick
            }
            _ => self.document_read(expr).is_some(),
        }
    }
}

fn is_document_call(expr: &Expr) -> bool {
    matches!(expr, Expr::Call(call)
        if !call.expands_variadic && call.arg_types.first().is_some_and(|ty| ty.oid == oids::JSONB))
}

/// Applies `reader` to the document of row `n`. The rows of a join, and irregular rows, hold their documents as `Datum`s.
#[inline]
pub(super) fn read(reader: &JsonReader, documents: &Vector<'_>, n: usize) -> SqlResult<Datum> {
    match &documents.values {
        _ if documents.is_null(n) => Ok(Datum::Null),
        Values::Texts(stored) => reader.read(stored[place(stored.len(), n)]),
        Values::Datums(values) if let Some(result) = reader.read_datum(&values[place(values.len(), n)]) => {
            result
        }
        _ => Err(SqlError::internal("only the row executor reads large values")),
    }
}
