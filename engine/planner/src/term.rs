//! Extracts indexable conditions from filters.

use sextant_catalog::{IndexColumn, IndexInfo, KeySource};
use sextant_expr::immutable::{self, index_expr_tree};
use sextant_expr::{Expr, LIKE, MATCH, implies, means_the_same};
use sextant_values::{Comparison, Datum, SqlType, key};

use super::access::{Bounds, KeyValues};
use super::system_scan::regex_start;
use super::time_bounds::WidenedTime;

/// The most branches of an OR that get their own key ranges.
const BRANCHES_MAX: usize = 10_000;

static TRUE: Expr = Expr::Const(Datum::Bool(true));
static FALSE: Expr = Expr::Const(Datum::Bool(false));

/// An indexable condition on one column or expression.
#[derive(Clone)]
pub(super) struct Term<'a> {
    /// The column or expression being tested.
    of: &'a Expr,
    pub(super) kind: TermKind<'a>,
    /// The comparison type, or `None` if the test does not depend on one.
    compared: Option<SqlType>,
}

#[derive(Clone)]
pub(super) enum TermKind<'a> {
    Compare(Comparison, &'a Expr),
    In(&'a [Expr]),
    /// The value equals an element of this array.
    AnyOf(&'a Expr),
    Null,
    NotNull,
    /// The value is among the results of the subquery with this index.
    InSubquery(usize),
    /// The value lies in one of these ranges.
    Ranges(Vec<Bounds>),
    /// The value lies in this range, which other conditions may narrow.
    Within(Bounds),
}

/// Returns the indexable conditions that `filter` implies.
pub(super) fn terms(filter: &Expr) -> Vec<Term<'_>> {
    match filter {
        Expr::Or(ways) => either(ways),
        _ => {
            let own = term(filter);
            let below_cast = own.as_ref().and_then(Term::below_time_cast);
            own.into_iter().chain(below_cast).collect()
        }
    }
}

/// Expands an OR into its branches, each a list of conditions. In an AND, the first nested OR is expanded too. Returns `None` for
/// any other expression, and if there are too many branches.
pub(super) fn branches(filter: &Expr) -> Option<Vec<Vec<&Expr>>> {
    fn expand<'e>(expr: &'e Expr, common: &[&'e Expr], out: &mut Vec<Vec<&'e Expr>>) -> Option<()> {
        sextant_resources::checkpoint_after(size_of_val(common));
        let parts = match expr {
            Expr::Or(ways) => return ways.iter().try_for_each(|way| expand(way, common, out)),
            Expr::And(parts) => parts.as_slice(),
            one => std::slice::from_ref(one),
        };
        let is_or = |part: &&Expr| matches!(part, Expr::Or(_));
        let all: Vec<&Expr> =
            common.iter().copied().chain(parts.iter().filter(|part| !is_or(part))).collect();
        match parts.iter().find(is_or) {
            Some(nested) => return expand(nested, &all, out),
            None => out.push(all),
        }
        (out.len() <= BRANCHES_MAX).then_some(())
    }
    let mut all = Vec::new();
    matches!(filter, Expr::Or(_)).then(|| expand(filter, &[], &mut all))??;
    Some(all)
}

/// Returns the indexable condition that `filter` implies, unless it is an OR.
pub(super) fn term(filter: &Expr) -> Option<Term<'_>> {
    let boolean = |of, value| {
        let kind = TermKind::Compare(Comparison::Eq, if value { &TRUE } else { &FALSE });
        matches!(of, &Expr::Column(_)).then_some(Term { of, kind, compared: Some(SqlType::BOOL) })
    };
    match filter {
        Expr::Column(_) => boolean(filter, true),
        Expr::Not(of) => boolean(of, false),
        Expr::IsBool(value, false, of) => boolean(of, *value),
        Expr::Compare(..) => {
            let Compared { of, op, value, ty } = comparison(filter)?;
            Some(Term { of, kind: TermKind::Compare(op, value), compared: Some(ty) })
        }
        Expr::In(needle, list, ty, false) => {
            let answerable = !needle.is_runtime_constant() && list.iter().all(Expr::is_runtime_constant);
            answerable.then_some(Term { of: needle, kind: TermKind::In(list), compared: Some(*ty) })
        }
        Expr::InSubquery(needle, n, ty, false) => (!needle.is_runtime_constant()).then_some(Term {
            of: needle,
            kind: TermKind::InSubquery(*n),
            compared: Some(*ty),
        }),
        Expr::Quantified(of) if !of.requires_all => {
            let ty = of.membership_test_type()?;
            let answerable = !of.left_operand.is_runtime_constant() && of.array.is_runtime_constant();
            answerable.then_some(Term {
                of: &of.left_operand,
                kind: TermKind::AnyOf(&of.array),
                compared: Some(ty),
            })
        }
        Expr::IsNull(is_negated, of) => {
            let kind = if *is_negated { TermKind::NotNull } else { TermKind::Null };
            (!of.is_runtime_constant()).then_some(Term { of, kind, compared: None })
        }
        Expr::Call(call) if call.function.name == LIKE.name => prefix_range(&call.args, literal_start),
        Expr::Call(call) if call.function.name == MATCH.name => prefix_range(&call.args, |pattern| {
            (regex_start(pattern).map_or("", |(start, _)| start).to_owned(), false)
        }),
        Expr::Call(call) if matches!(call.function.name, "starts_with" | "^@") => {
            prefix_range(&call.args, |prefix| (prefix.to_owned(), false))
        }
        _ => None,
    }
}

/// Converts a prefix test to a range: `a LIKE 'abc%'` implies that `a` lies between `abc` and `abd`. `prefix_of` returns the prefix of
/// the second argument, and whether it is the whole value.
fn prefix_range(args: &[Expr], prefix_of: fn(&str) -> (String, bool)) -> Option<Term<'_>> {
    let [of, pattern] = args else { return None };
    let Datum::Text(pattern) = immutable::constant(pattern)? else { return None };
    let (start, is_whole) = prefix_of(&pattern);
    if of.is_runtime_constant() || start.is_empty() {
        return None;
    }
    let bound = |text: String, included| Some((Expr::Const(Datum::text(text)), included));
    let upper = match is_whole {
        true => bound(start.clone(), true),
        false => after(&start).and_then(|next| bound(next, false)),
    };
    let kind = TermKind::Ranges(vec![Bounds { lower: bound(start, true), upper }]);
    Some(Term { of, kind, compared: Some(SqlType::TEXT) })
}

/// Returns the literal prefix of a LIKE pattern, and whether that is the whole pattern.
pub(super) fn literal_start(pattern: &str) -> (String, bool) {
    let (mut start, mut chars) = (String::new(), pattern.chars());
    while let Some(c) = chars.next() {
        match c {
            '%' | '_' => return (start, false),
            '\\' => start.extend(chars.next()),
            c => start.push(c),
        }
    }
    (start, true)
}

/// Returns the smallest string that is greater than every string with this prefix.
fn after(start: &str) -> Option<String> {
    let (n, last) = start.char_indices().rfind(|(_, c)| *c != char::MAX)?;
    // Skip the surrogate code points, which are not characters.
    let next = if last == '\u{d7ff}' { Some('\u{e000}') } else { char::from_u32(u32::from(last) + 1) };
    Some(format!("{}{}", &start[..n], next?))
}

/// A comparison of a row-dependent expression with a row-independent one.
struct Compared<'a> {
    of: &'a Expr,
    op: Comparison,
    value: &'a Expr,
    ty: SqlType,
}

fn comparison(filter: &Expr) -> Option<Compared<'_>> {
    let Expr::Compare(op, ty, pair) = filter else { return None };
    let (of, op, value) = match (pair.0.is_runtime_constant(), pair.1.is_runtime_constant()) {
        _ if *op == Comparison::Ne => return None,
        (false, true) => (&pair.0, *op, &pair.1),
        (true, false) => (&pair.1, op.commutator(), &pair.0),
        _ => return None,
    };
    Some(Compared { of, op, value, ty: *ty })
}

fn comparisons(way: &Expr) -> impl Iterator<Item = Compared<'_>> {
    let parts = match way {
        Expr::And(parts) => parts.as_slice(),
        one => std::slice::from_ref(one),
    };
    parts.iter().filter_map(comparison)
}

/// Returns range conditions for the columns that every branch of an OR bounds.
fn either(ways: &[Expr]) -> Vec<Term<'_>> {
    let Some((first, _)) = ways.split_first() else { return Vec::new() };
    comparisons(first)
        .filter_map(|Compared { of, ty, .. }| {
            let ranges = ways.iter().map(|way| range_of(of, ty, way)).collect::<Option<Vec<Bounds>>>()?;
            Some(Term { of, kind: TermKind::Ranges(ranges), compared: Some(ty) })
        })
        .collect()
}

fn range_of(of: &Expr, ty: SqlType, way: &Expr) -> Option<Bounds> {
    let mut bounds = Bounds::default();
    comparisons(way).filter(|c| c.of == of && c.ty == ty).for_each(|c| bounds.narrow(c.op, c.value));
    (bounds.ends() > 0).then_some(bounds)
}

impl<'a> Term<'a> {
    /// Returns what this condition implies for a `date` or `timestamp` that it casts to a wider type.
    fn below_time_cast(&self) -> Option<Term<'a>> {
        let time = WidenedTime::of(self.of)?;
        let kind = match self.kind {
            TermKind::Compare(op, value) => TermKind::Within(time.range(op, value)),
            TermKind::In(list) if list.len() <= BRANCHES_MAX => {
                TermKind::Ranges(list.iter().map(|value| time.range(Comparison::Eq, value)).collect())
            }
            _ => return None,
        };
        Some(Term { of: time.key, kind, compared: Some(time.key_type()) })
    }

    /// Whether this condition can be evaluated with the index column `part`.
    pub(super) fn matches_index_column(&self, part: &IndexColumn) -> bool {
        let is_equality = match &self.kind {
            TermKind::Compare(op, _) => *op == Comparison::Eq,
            TermKind::In(_) | TermKind::AnyOf(_) | TermKind::InSubquery(_) => true,
            // Single-value ranges, as from `a = 1 OR a = 2`, count as equalities.
            TermKind::Ranges(ranges) => ranges.iter().all(|of| of.lower.is_some() && of.lower == of.upper),
            // A composite value whose fields are all NULL is NULL too, and one with any NULL field is not "NOT NULL".
            TermKind::Null | TermKind::NotNull if part.ty.is_row() => return false,
            TermKind::Null | TermKind::NotNull | TermKind::Within(_) => false,
        };
        let is_ordered_as = |compared: SqlType| {
            let by_order = part.ty.text_order() == compared.text_order() && key::keeps_order(part.ty);
            by_order || (is_equality && part.ty.has_same_equality(compared))
        };
        let fits = |compared| comparable_as(part.ty, compared) && is_ordered_as(compared);
        is_value_of(part, self.of) && self.compared.is_none_or(fits)
    }

    pub(super) fn is_of_column(&self, column: usize) -> bool {
        *self.of == Expr::Column(column)
    }

    /// Returns the values that the condition allows, if it lists them.
    pub(super) fn key_values(&self) -> Option<KeyValues> {
        Some(match self.kind {
            TermKind::Compare(Comparison::Eq, value) => KeyValues::Values(vec![value.clone()]),
            TermKind::In(list) => KeyValues::Values(list.to_vec()),
            TermKind::AnyOf(array) => KeyValues::Elements(array.clone()),
            TermKind::InSubquery(n) => KeyValues::Subquery(n),
            TermKind::Null => KeyValues::Null,
            TermKind::Compare(..) | TermKind::NotNull | TermKind::Ranges(_) | TermKind::Within(_) => {
                return None;
            }
        })
    }

    /// Whether the keys of a matching index column compare exactly as the condition compares values.
    pub(super) fn is_exact_for(&self, part: &IndexColumn) -> bool {
        use sextant_values::oids::{BOOL, DATE, TEXT, TIMESTAMP, TIMESTAMPTZ, UUID, VARCHAR};
        self.compared.is_some_and(|compared| match part.ty.oid {
            BOOL | DATE | TIMESTAMP | TIMESTAMPTZ | UUID => compared.oid == part.ty.oid,
            TEXT | VARCHAR => {
                matches!(compared.oid, TEXT | VARCHAR) && compared.text_order() == part.ty.text_order()
            }
            _ => is_integer(part.ty) && is_integer(compared),
        })
    }
}

/// Whether `expr` is the column or expression that the index column `part` stores.
pub(super) fn is_value_of(part: &IndexColumn, expr: &Expr) -> bool {
    match (&part.source, expr) {
        (KeySource::Column(n), Expr::Column(m)) => n == m,
        (KeySource::Expr(formula), of) => {
            let stored = index_expr_tree(formula);
            stored == of && means_the_same(stored, std::slice::from_ref(of))
        }
        (KeySource::Column(_), _) => false,
    }
}

/// Whether an index has an entry for every row that passes `filters`.
pub(super) fn has_all_rows(index: &IndexInfo, filters: &[Expr]) -> bool {
    sextant_expr::immutable::has_repeatable_keys(index)
        && index
            .predicate
            .iter()
            .map(|predicate| index_expr_tree(predicate))
            .all(|stored| implies(filters, stored) && means_the_same(stored, filters))
}

pub(super) fn is_integer(ty: SqlType) -> bool {
    use sextant_values::oids::{INT2, INT4, INT8};
    matches!(ty.oid, INT2 | INT4 | INT8)
}

/// Whether index keys of type `column` sort the same way as a comparison of type `compared`.
fn comparable_as(column: SqlType, compared: SqlType) -> bool {
    column.oid == compared.oid
        || (is_integer(column) && is_integer(compared))
        || (column.is_string()
            && compared.is_string()
            && !column.is_bpchar_or_citext()
            && !compared.is_bpchar_or_citext())
        || (compared.oid == SqlType::OID.oid
            && column.category() == compared.category()
            && column.len() == 4
            && !is_integer(column))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_begins_with_what_stands_before_its_wildcards() {
        let start = |pattern: &str| literal_start(pattern);
        assert_eq!(start("abc%"), ("abc".to_owned(), false));
        assert_eq!(start("a_c"), ("a".to_owned(), false));
        assert_eq!(start("a\\%b%"), ("a%b".to_owned(), false));
        assert_eq!(start("abc"), ("abc".to_owned(), true));
        assert_eq!(start("%"), (String::new(), false));
    }

    #[test]
    fn the_next_string_lies_behind_all_with_the_same_start() {
        assert_eq!(after("abc").as_deref(), Some("abd"));
        assert_eq!(after("a\u{10ffff}").as_deref(), Some("b"));
        assert_eq!(after("\u{d7ff}").as_deref(), Some("\u{e000}"));
        assert_eq!(after("\u{10ffff}"), None);
    }
}
