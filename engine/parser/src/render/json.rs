//! Renders SQL/JSON.

use super::pieces::{Piece, Pieces};
use super::{Name, Text, when};
use crate::ast::{
    Expr, ExprKind, JsonBehavior, JsonCall, JsonFunction, JsonItemKind, JsonTableColumn, JsonTablePath,
    JsonWrapper,
};

impl JsonCall {
    /// Returns the text of the construct.
    #[must_use]
    pub fn pieces(&self) -> Pieces<'_> {
        let mut out = Pieces::default();
        let aggregate = match (&self.function, self.args.first().map(|arg| &arg.kind)) {
            (JsonFunction::ObjectAggregate | JsonFunction::ArrayAggregate, Some(ExprKind::Call(call))) => {
                Some(&**call)
            }
            _ => None,
        };
        let args: Vec<&Expr> = aggregate.map_or_else(
            || self.args.iter().collect(),
            |call| call.args.iter().map(|arg| &arg.value).collect(),
        );
        if let Some(name) = self.function.name() {
            out.text(name.to_ascii_uppercase()).text("(");
        }
        match (&self.function, &args[..]) {
            (JsonFunction::Formatted, [value]) => {
                out.expr(value).text(" FORMAT JSON");
                return out;
            }
            (JsonFunction::Is(kind), [value]) => out.text("(").push(Piece::Operand(value)).text(match kind {
                JsonItemKind::Value => " IS JSON",
                JsonItemKind::Scalar => " IS JSON SCALAR",
                JsonItemKind::Array => " IS JSON ARRAY",
                JsonItemKind::Object => " IS JSON OBJECT",
            }),
            (JsonFunction::Object | JsonFunction::ObjectAggregate, _) => {
                out.list(args.chunks_exact(2), |out, pair| out.expr(pair[0]).text(" : ").expr(pair[1]))
            }
            (JsonFunction::ArrayOfQuery, [Expr { kind: ExprKind::Subquery(query), .. }]) => {
                out.push(Piece::Query(query))
            }
            (JsonFunction::Table(root), [document]) => path(out.expr(document).text(", "), root),
            _ => out.list(args.iter().copied(), Pieces::expr),
        };
        if !self.passing.is_empty() {
            out.text(" PASSING ")
                .list(&self.passing, |out, (value, name)| out.expr(value).text(" AS ").text(Name(name)));
        }
        if let JsonFunction::Table(root) = &self.function {
            columns(&mut out, root);
        }
        if let Some(call) = aggregate.filter(|call| !call.order_by.is_empty()) {
            out.text(" ORDER BY ").push(Piece::SortKeys(&call.order_by));
        }
        out.text(
            self.absent_on_null.map_or("", |absent| if absent { " ABSENT ON NULL" } else { " NULL ON NULL" }),
        );
        out.text(when(self.unique_keys, " WITH UNIQUE KEYS"));
        if let Some(ty) = &self.returning {
            out.text(if args.is_empty() { "RETURNING " } else { " RETURNING " }).push(Piece::Type(ty));
        }
        self.result_clauses(&mut out)
            .push(aggregate.map_or_else(|| Piece::Text(")".to_owned()), Piece::CallEnd));
        out
    }

    fn result_clauses<'a, 'o>(&'a self, out: &'o mut Pieces<'a>) -> &'o mut Pieces<'a> {
        out.text(match self.wrapper {
            JsonWrapper::Without => when(self.function == JsonFunction::Query, " WITHOUT WRAPPER"),
            JsonWrapper::Conditional => " WITH CONDITIONAL WRAPPER",
            JsonWrapper::Unconditional => " WITH UNCONDITIONAL WRAPPER",
        });
        out.text(when(self.omit_quotes, " OMIT QUOTES"));
        for (behavior, event) in [(&self.on_empty, " ON EMPTY"), (&self.on_error, " ON ERROR")] {
            match behavior {
                None => continue,
                Some(JsonBehavior::Error) => out.text(" ERROR"),
                Some(JsonBehavior::Null) => out.text(" NULL"),
                Some(JsonBehavior::True) => out.text(" TRUE"),
                Some(JsonBehavior::False) => out.text(" FALSE"),
                Some(JsonBehavior::Unknown) => out.text(" UNKNOWN"),
                Some(JsonBehavior::EmptyArray) => out.text(" EMPTY ARRAY"),
                Some(JsonBehavior::EmptyObject) => out.text(" EMPTY OBJECT"),
                Some(JsonBehavior::Default(value)) => out.text(" DEFAULT ").expr(value),
            }
            .text(event);
        }
        out
    }
}

fn path<'a, 'o>(out: &'o mut Pieces<'a>, path: &JsonTablePath) -> &'o mut Pieces<'a> {
    out.text(Text(&path.path))
        .text(path.name.as_ref().map(|name| format!(" AS {}", Name(name))).unwrap_or_default())
}

fn columns<'a, 'o>(out: &'o mut Pieces<'a>, of: &'a JsonTablePath) -> &'o mut Pieces<'a> {
    out.text(" COLUMNS (").list(&of.columns, |out, column| match column {
        JsonTableColumn::Ordinality(name) => out.text(Name(name)).text(" FOR ORDINALITY"),
        JsonTableColumn::Nested(nested) => columns(path(out.text("NESTED PATH "), nested), nested),
        JsonTableColumn::Value(name, path, call) => {
            out.text(Name(name)).text(" ").0.extend(call.returning.as_ref().map(Piece::Type));
            out.text(when(call.function == JsonFunction::Exists, " EXISTS"));
            call.result_clauses(
                out.text(path.as_ref().map(|path| format!(" PATH {}", Text(path))).unwrap_or_default()),
            )
        }
    });
    out.text(")")
}
