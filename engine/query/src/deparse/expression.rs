//! Writes expressions as SQL text. Every operator is parenthesized, except in pretty mode, which writes only the necessary
//! parentheses.

use sextant_catalog::quote_if_needed;
use sextant_parser::ast::{
    Frame, FrameBound, FrameExclusion, FrameUnits, FunctionCall, OverClause, SortBy, SpecialCallSyntax,
    Subscript, Window,
};
use sextant_parser::{Piece, Pieces};
use sextant_values::{Datum, SqlType};

use super::Deparser;
use super::constant::LiteralCast;
use super::layout::CONTINUATION_INDENT;
use super::relations::{ResolvedName, Source};
use super::term::{Call, Case, CastTarget, Kind, SubLinkKind, Term};

/// The kind of the parent expression, which determines whether a child needs parentheses.
#[derive(Debug, Clone, Copy)]
pub(super) enum ParentKind<'t> {
    /// An operator, and whether the child is its left operand.
    Operator(&'t str, bool),
    And,
    Or,
    Not,
    /// A function call or list, which has its own separators.
    List,
    Other,
}

fn is_sum(symbol: &str) -> bool {
    matches!(symbol, "+" | "-")
}

fn is_product(symbol: &str) -> bool {
    matches!(symbol, "*" | "/" | "%")
}

/// Whether `term` parses correctly without parentheses inside the parent `around`.
fn is_simple(term: &Term<'_>, around: ParentKind<'_>) -> bool {
    match &term.kind {
        Kind::Named(_) | Kind::Constant(..) | Kind::Word(_) | Kind::Pieces(_) => true,
        Kind::Call(_) | Kind::SpecialSyntax(..) | Kind::Subscript(..) | Kind::Array(_) | Kind::Row(_) => true,
        Kind::RowCall(..) | Kind::List(..) | Kind::Case(_) | Kind::Field(..) => true,
        Kind::Cast(arg, to) => to.by_function || is_simple(arg, ParentKind::Other),
        Kind::Operator(symbol, sides) => match around {
            ParentKind::Operator(outer, is_left) => {
                let (own, outer) = (symbol.as_str(), outer);
                sides.len() == 2
                    && (is_product(own) && is_sum(outer)
                        || is_left && is_sum(own) && is_sum(outer)
                        || is_left && is_product(own) && is_product(outer))
            }
            ParentKind::And | ParentKind::Or | ParentKind::Not | ParentKind::List => true,
            ParentKind::Other => false,
        },
        Kind::Query(..) | Kind::Is(..) | Kind::Distinct(_) => {
            matches!(around, ParentKind::And | ParentKind::Or | ParentKind::Not | ParentKind::List)
        }
        Kind::And(_) | Kind::Not(_) => matches!(around, ParentKind::And | ParentKind::Or | ParentKind::List),
        Kind::Or(_) => matches!(around, ParentKind::Or | ParentKind::List),
        Kind::Any(..) | Kind::Collate(..) | Kind::Rows(..) => false,
    }
}

impl Deparser<'_> {
    /// Writes an expression. If `implicit` is set, a top-level implicit cast is written too.
    pub(super) fn write(&mut self, term: &Term<'_>, implicit: bool) {
        match &term.kind {
            Kind::Named(named) => self.named_text(named, false),
            Kind::Constant(value, _) => self.constant(value, term.ty, LiteralCast::Needed),
            Kind::Word(word) => self.text.push_str(word),
            Kind::Call(call) => self.called(call),
            Kind::SpecialSyntax(spelling, args) => self.spelled(*spelling, args),
            Kind::Pieces(pieces) => self.write_pieces(pieces),
            Kind::RowCall(name, row) => {
                self.text.push_str(name);
                self.in_parentheses(true, |this| this.write(row, true));
            }
            Kind::List(name, args) => {
                self.text.push_str(name);
                self.text.push('(');
                self.all(args, ", ", true);
                self.text.push(')');
            }
            Kind::Operator(symbol, sides) => self.enclosed(|this| match &sides[..] {
                [arg] => {
                    this.text.push_str(&format!("{symbol} "));
                    this.write_in(arg, true, ParentKind::Operator(symbol, false));
                }
                sides => {
                    for (n, side) in sides.iter().enumerate() {
                        if n > 0 {
                            this.text.push_str(&format!(" {symbol} "));
                        }
                        this.write_in(side, true, ParentKind::Operator(symbol, n == 0));
                    }
                }
            }),
            Kind::Any(symbol, all, sides) => self.enclosed(|this| {
                this.write_in(&sides.0, true, ParentKind::Other);
                this.text.push_str(&format!(" {symbol} {} (", if *all { "ALL" } else { "ANY" }));
                this.write_in(&sides.1, true, ParentKind::Other);
                if matches!(sides.1.kind, Kind::Query(SubLinkKind::Value, _)) {
                    let ty = this.type_shown(sides.1.ty);
                    this.text.push_str(&format!("::{ty}"));
                }
                this.text.push(')');
            }),
            Kind::And(parts) => self.junction(parts, " AND ", ParentKind::And),
            Kind::Or(parts) => self.junction(parts, " OR ", ParentKind::Or),
            Kind::Not(arg) => self.enclosed(|this| {
                this.text.push_str("NOT ");
                this.write_in(arg, false, ParentKind::Not);
            }),
            Kind::Is(arg, words) => self.enclosed(|this| {
                this.write_in(arg, words.ends_with("NULL"), ParentKind::Other);
                this.text.push_str(&format!(" IS {words}"));
            }),
            Kind::Distinct(sides) => self.enclosed(|this| {
                this.write_in(&sides.0, true, ParentKind::Other);
                this.text.push_str(" IS DISTINCT FROM ");
                this.write_in(&sides.1, true, ParentKind::Other);
            }),
            Kind::Cast(arg, to) if to.implicit && !implicit => self.write_in(arg, false, ParentKind::Other),
            Kind::Cast(arg, to) => self.converted_text(arg, to, term.ty),
            Kind::Collate(arg, collation) => self.enclosed(|this| {
                this.write_in(arg, implicit, ParentKind::Other);
                this.text.push_str(&format!(" COLLATE {collation}"));
            }),
            Kind::Case(case) => self.case(case),
            Kind::Array(items) => {
                self.text.push_str("ARRAY[");
                self.all(items, ", ", true);
                self.text.push(']');
                if items.is_empty() {
                    let ty = self.type_shown(term.ty);
                    self.text.push_str(&format!("::{ty}"));
                }
            }
            Kind::Row(fields) => self.row(fields),
            Kind::Rows(symbol, left, right) => {
                self.text.push('(');
                self.row(left);
                self.text.push_str(&format!(" {symbol} "));
                self.row(right);
                self.text.push(')');
            }
            Kind::Subscript(arg, subscripts) => {
                let is_plain = arg.is_column() || matches!(arg.kind, Kind::Field(..));
                self.in_parentheses(!is_plain, |this| this.write(arg, implicit));
                subscripts.iter().for_each(|subscript| self.subscript(subscript));
            }
            Kind::Field(arg, field) => {
                let is_plain = matches!(arg.kind, Kind::Field(..) | Kind::Subscript(..));
                self.in_parentheses(!is_plain, |this| this.write(arg, true));

                self.text.push_str(&format!(".{}", quote_if_needed(field)));
            }
            Kind::Query(asked, query) => self.write_sublink(asked, query),
        }
    }

    /// Writes a subexpression, with parentheses if pretty mode needs them inside the parent `around`.
    fn write_in(&mut self, term: &Term<'_>, implicit: bool, around: ParentKind<'_>) {
        let needs = self.style.pretty && !is_simple(term, around);
        self.in_parentheses(needs, |this| this.write(term, implicit));
    }

    /// Writes a top-level expression. A whole-row reference gets a cast, because a bare `t.*` would expand to all columns.
    pub(super) fn write_top(&mut self, term: &Term<'_>, implicit: bool) {
        match &term.kind {
            Kind::Named(named) => self.named_text(named, true),
            _ => self.write(term, implicit),
        }
    }

    pub(super) fn in_parentheses(&mut self, needs: bool, f: impl FnOnce(&mut Self)) {
        if needs {
            self.text.push('(');
        }
        f(self);
        if needs {
            self.text.push(')');
        }
    }

    /// Runs `f` inside parentheses, which are omitted in pretty mode.
    fn enclosed(&mut self, f: impl FnOnce(&mut Self)) {
        self.in_parentheses(!self.style.pretty, f);
    }

    pub(super) fn all(&mut self, terms: &[Term<'_>], between: &str, implicit: bool) {
        for (n, term) in terms.iter().enumerate() {
            if n > 0 {
                self.text.push_str(between);
            }
            self.write(term, implicit);
        }
    }

    fn junction(&mut self, parts: &[Term<'_>], word: &str, around: ParentKind<'_>) {
        self.enclosed(|this| {
            for (n, part) in parts.iter().enumerate() {
                if n > 0 {
                    this.text.push_str(word);
                }
                this.write_in(part, false, around);
            }
        });
    }

    fn row(&mut self, fields: &[Term<'_>]) {
        self.text.push_str("ROW(");
        for (n, field) in fields.iter().enumerate() {
            if n > 0 {
                self.text.push_str(", ");
            }
            self.write_top(field, true);
        }
        self.text.push(')');
    }

    /// Returns the unqualified name to print for a column reference.
    pub(super) fn column_name(&self, named: &ResolvedName) -> Option<String> {
        match named {
            ResolvedName::Column(level, entry, column) => {
                self.levels[*level].entries[*entry].shown.columns.get(*column).cloned().flatten()
            }
            ResolvedName::System(_, _, name) => Some(name.clone()),
            ResolvedName::Row(..) => None,
        }
    }

    fn named_text(&mut self, named: &ResolvedName, at_top: bool) {
        let (ResolvedName::Column(level, entry, _)
        | ResolvedName::Row(level, entry)
        | ResolvedName::System(level, entry, _)) = named;
        let of = &self.levels[*level].entries[*entry];
        let column = self.column_name(named);
        let table = of.name.as_deref().filter(|_| self.is_qualified || column.is_none()).map(quote_if_needed);
        let row = matches!(named, ResolvedName::Row(..)).then(|| match of.source {
            Source::Relation(oid) => {
                let shown = self.cx.name_resolver.relation_is_visible(oid).unwrap_or(true);
                let name = quote_if_needed(&self.bare_name(oid));
                match self.view.relation(oid).filter(|_| !shown) {
                    Some(relation) => {
                        let schema = self.view.namespace_name(relation.name().0).unwrap_or_default();
                        format!("{}.{name}", quote_if_needed(schema))
                    }
                    None => name,
                }
            }
            _ => "record".to_owned(),
        });
        if let Some(table) = table {
            self.text.push_str(&format!("{table}."));
        }
        match (column, row) {
            (Some(column), _) => self.text.push_str(&quote_if_needed(&column)),
            (None, Some(ty)) if at_top => self.text.push_str(&format!("*::{ty}")),
            (None, Some(_)) => self.text.push('*'),
            // The column was dropped, so only a placeholder can be printed.
            (None, None) => self.text.push_str("\"?dropped?column?\""),
        }
    }

    fn converted_text(&mut self, arg: &Term<'_>, to: &CastTarget, ty: SqlType) {
        match &arg.kind {
            Kind::Row(_) if ty.is_composite() => self.write(arg, false),
            Kind::Constant(value, _) if arg.ty.oid == ty.oid && !to.is_domain => {
                self.constant(value, arg.ty, LiteralCast::None)
            }
            _ => self.enclosed(|this| this.write_in(arg, false, ParentKind::Other)),
        }
        self.text.push_str(&format!("::{}", to.ty));
    }

    fn case(&mut self, case: &Case<'_>) {
        self.line("CASE", 0, CONTINUATION_INDENT, 0);
        if let Some(operand) = &case.operand {
            self.text.push(' ');
            self.write(operand, true);
        }
        for (when, then) in &case.whens {
            self.line("WHEN ", 0, 0, 0);
            self.write(when, false);
            self.text.push_str(" THEN ");
            self.write(then, true);
        }
        self.line("ELSE ", 0, 0, 0);
        self.write(&case.otherwise, true);
        self.line("END", -CONTINUATION_INDENT, 0, 0);
    }

    pub(super) fn subscript(&mut self, subscript: &Subscript) {
        self.text.push('[');
        match subscript {
            Subscript::Index(index) => {
                let index = self.term(index);
                self.write(&index, false);
            }
            Subscript::Slice(lower, upper) => {
                for (n, end) in [lower, upper].into_iter().enumerate() {
                    if n > 0 {
                        self.text.push(':');
                    }
                    if let Some(end) = end {
                        let end = self.term(end);
                        self.write(&end, false);
                    }
                }
            }
        }
        self.text.push(']');
    }

    fn called(&mut self, call: &Call<'_>) {
        let source = call.source;
        self.text.push_str(&format!("{}(", call.name));
        self.text.push_str(if source.distinct { "DISTINCT " } else { "" });
        self.text.push_str(if source.star { "*" } else { "" });
        for (n, (name, arg)) in call.args.iter().enumerate() {
            if n > 0 {
                self.text.push_str(", ");
            }
            if call.variadic && n + 1 == call.args.len() {
                self.text.push_str("VARIADIC ");
            }
            if let Some(name) = name {
                self.text.push_str(&format!("{} => ", quote_if_needed(name)));
            }
            self.write(arg, true);
        }
        if !source.order_by.is_empty() {
            self.text.push_str(" ORDER BY ");
            self.sorted_by(&source.order_by);
        }
        self.call_end(source);
    }

    /// Writes the closing parenthesis of a call and the clauses that follow it.
    fn call_end(&mut self, source: &FunctionCall) {
        if !source.within_group.is_empty() {
            self.text.push_str(") WITHIN GROUP (ORDER BY ");
            self.sorted_by(&source.within_group);
        }
        if let Some(filter) = &source.filter {
            self.text.push_str(") FILTER (WHERE ");
            let filter = self.term(filter);
            self.write(&filter, false);
        }
        self.text.push(')');
        match &source.over {
            Some(OverClause::Name(name)) => self.text.push_str(&format!(" OVER {}", quote_if_needed(name))),
            Some(OverClause::Window(window)) => {
                self.text.push_str(" OVER ");
                self.window(window);
            }
            None => {}
        }
    }

    pub(super) fn write_pieces(&mut self, pieces: &Pieces<'_>) {
        for piece in &pieces.0 {
            match piece {
                Piece::Text(text) => self.text.push_str(text),
                Piece::Expr(expr) => self.write(&self.term(expr), false),
                Piece::Operand(expr) => {
                    let term = self.term(expr);
                    self.in_parentheses(!term.is_column(), |this| this.write(&term, false));
                }
                Piece::Type(ty) => self.text.push_str(&self.type_name_shown(ty)),
                Piece::Query(query) => {
                    _ = self.hiding_names(true, |this| this.query(query, None, Vec::new()))
                }
                Piece::SortKeys(keys) => self.sorted_by(keys),
                Piece::CallEnd(call) => self.call_end(call),
            }
        }
    }

    /// Writes an ORDER BY list whose numbers and names are plain expressions, not references to the select list.
    pub(super) fn sorted_by(&mut self, items: &[SortBy]) {
        for (n, item) in items.iter().enumerate() {
            if n > 0 {
                self.text.push_str(", ");
            }
            let key = self.term(&item.value);
            self.sort_key(&key);
            self.direction(item);
        }
    }

    /// Writes a sort or grouping key so that it cannot be mistaken for a column number or a grouping list.
    pub(super) fn sort_key(&mut self, key: &Term<'_>) {
        match &key.kind {
            Kind::Constant(value, _) => self.constant(value, key.ty, LiteralCast::Always),
            Kind::Named(named) => {
                let own = self.column_name(named);
                let hides = |(name, column): &(String, Option<ResolvedName>)| {
                    Some(name) == own.as_ref() && column.as_ref() != Some(named)
                };
                let outer = self.is_qualified;
                self.is_qualified |= self.unqualified_outputs.iter().any(hides);
                self.write(key, true);
                self.is_qualified = outer;
            }
            kind => {
                let is_call = match kind {
                    Kind::Call(_) | Kind::SpecialSyntax(..) => true,
                    Kind::Cast(_, to) => to.by_function,
                    _ => false,
                };
                self.in_parentheses(self.style.pretty || is_call, |this| this.write(key, true));
            }
        }
    }

    pub(super) fn direction(&mut self, item: &SortBy) {
        let descending = match item.using.as_ref().map(|op| op.symbol.as_ref()) {
            None => item.descending,
            Some("<") => false,
            Some(">") => true,
            Some(symbol) => {
                let nulls = if item.nulls_first == Some(true) { "FIRST" } else { "LAST" };
                self.text.push_str(&format!(" USING {symbol} NULLS {nulls}"));
                return;
            }
        };
        self.text.push_str(match (descending, item.nulls_first) {
            (false, Some(true)) => " NULLS FIRST",
            (true, Some(false)) => " DESC NULLS LAST",
            (true, _) => " DESC",
            _ => "",
        });
    }

    pub(super) fn window(&mut self, window: &Window) {
        self.text.push('(');
        let start = self.text.len();
        let blank = |this: &mut Self| {
            if this.text.len() > start {
                this.text.push(' ');
            }
        };
        if let Some(base) = &window.base {
            self.text.push_str(&quote_if_needed(base));
        }
        if !window.partition_by.is_empty() {
            blank(self);
            self.text.push_str("PARTITION BY ");
            for (n, key) in window.partition_by.iter().enumerate() {
                if n > 0 {
                    self.text.push_str(", ");
                }
                let key = self.term(key);
                self.sort_key(&key);
            }
        }
        if !window.order_by.is_empty() {
            blank(self);
            self.text.push_str("ORDER BY ");
            self.sorted_by(&window.order_by);
        }
        if let Some(frame) = &window.frame {
            blank(self);
            self.frame(frame);
        }
        self.text.push(')');
    }

    fn frame(&mut self, frame: &Frame) {
        self.text.push_str(match frame.units {
            FrameUnits::Rows => "ROWS BETWEEN ",
            FrameUnits::Range => "RANGE BETWEEN ",
            FrameUnits::Groups => "GROUPS BETWEEN ",
        });
        for (n, bound) in [&frame.start, &frame.end].into_iter().enumerate() {
            if n > 0 {
                self.text.push_str(" AND ");
            }
            let (distance, words) = match bound {
                FrameBound::UnboundedPreceding => (None, "UNBOUNDED PRECEDING"),
                FrameBound::CurrentRow => (None, "CURRENT ROW"),
                FrameBound::UnboundedFollowing => (None, "UNBOUNDED FOLLOWING"),
                FrameBound::Preceding(distance) => (Some(distance), " PRECEDING"),
                FrameBound::Following(distance) => (Some(distance), " FOLLOWING"),
            };
            if let Some(distance) = distance {
                let distance = self.term(distance);
                self.write(&distance, false);
            }
            self.text.push_str(words);
        }
        self.text.push_str(match frame.exclude {
            FrameExclusion::NoOthers => "",
            FrameExclusion::CurrentRow => " EXCLUDE CURRENT ROW",
            FrameExclusion::Group => " EXCLUDE GROUP",
            FrameExclusion::Ties => " EXCLUDE TIES",
        });
    }

    /// Writes each argument that is present, preceded by its keywords.
    fn with_words(&mut self, parts: &[(&str, Option<&Term<'_>>)]) {
        for (words, arg) in parts {
            let Some(arg) = arg else { continue };
            self.text.push_str(words);
            self.write(arg, false);
        }
    }

    fn spelled(&mut self, spelling: SpecialCallSyntax, args: &[Term<'_>]) {
        let word = |term: Option<&Term<'_>>| match term.map(|term| &term.kind) {
            Some(Kind::Constant(Datum::Text(text), _)) => text.to_string(),
            _ => String::new(),
        };
        let arg = |n: usize| args.get(n);
        match spelling {
            SpecialCallSyntax::AtTimeZone => {
                self.text.push('(');
                for (n, arg) in args.iter().rev().enumerate() {
                    self.text.push_str(if n > 0 { " AT TIME ZONE " } else { "" });
                    self.write_in(arg, false, ParentKind::List);
                }
                self.text.push(')');
            }
            SpecialCallSyntax::CollationFor => self.with_words(&[("COLLATION FOR (", arg(0))]),
            SpecialCallSyntax::Extract => {
                let field = quote_if_needed(&word(arg(0)));
                self.with_words(&[(&format!("EXTRACT({field} FROM "), arg(1))]);
            }
            SpecialCallSyntax::IsNormalized
            | SpecialCallSyntax::IsNotNormalized
            | SpecialCallSyntax::IsDocument
            | SpecialCallSyntax::IsNotDocument => {
                let is_not =
                    matches!(spelling, SpecialCallSyntax::IsNotNormalized | SpecialCallSyntax::IsNotDocument);
                self.text.push_str(if is_not { "(NOT " } else { "" });
                self.with_words(&[("((", arg(0))]);
                let form = word(arg(1));
                let form = if form.is_empty() { form } else { format!(" {form}") };
                let is_xml =
                    matches!(spelling, SpecialCallSyntax::IsDocument | SpecialCallSyntax::IsNotDocument);
                self.text.push_str(&format!(") IS{form} {}", if is_xml { "DOCUMENT" } else { "NORMALIZED" }));
                self.text.push_str(if is_not { ")" } else { "" });
            }
            SpecialCallSyntax::Normalize => {
                self.with_words(&[("NORMALIZE(", arg(0))]);
                let form = word(arg(1));
                self.text.push_str(&if form.is_empty() { form } else { format!(", {form}") });
            }
            SpecialCallSyntax::Overlaps => {
                self.with_words(&[("((", arg(0)), (", ", arg(1)), (") OVERLAPS (", arg(2)), (", ", arg(3))]);
                self.text.push(')');
            }
            SpecialCallSyntax::Overlay => self.with_words(&[
                ("OVERLAY(", arg(0)),
                (" PLACING ", arg(1)),
                (" FROM ", arg(2)),
                (" FOR ", arg(3)),
            ]),
            SpecialCallSyntax::Position => {
                self.with_words(&[("POSITION((", arg(1)), (") IN (", arg(0))]);
                self.text.push(')');
            }
            SpecialCallSyntax::Substring => {
                self.with_words(&[("SUBSTRING(", arg(0)), (" FROM ", arg(1)), (" FOR ", arg(2))]);
            }
            SpecialCallSyntax::TrimBoth
            | SpecialCallSyntax::TrimLeading
            | SpecialCallSyntax::TrimTrailing => {
                self.text.push_str(match spelling {
                    SpecialCallSyntax::TrimLeading => "TRIM(LEADING",
                    SpecialCallSyntax::TrimTrailing => "TRIM(TRAILING",
                    _ => "TRIM(BOTH",
                });
                self.with_words(&[(" ", arg(1)), (" FROM ", arg(0))]);
            }
            SpecialCallSyntax::XmlExists => {
                self.with_words(&[("XMLEXISTS((", arg(0)), (") PASSING (", arg(1))]);
                self.text.push(')');
            }
        }
        if spelling != SpecialCallSyntax::AtTimeZone {
            self.text.push(')');
        }
    }
}
