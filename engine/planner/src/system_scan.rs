//! Scans of system relations. The conditions on a relation's keys select the catalog objects whose rows are computed.
//!
//! Invariant: a key lookup only narrows the set of candidate rows. Every condition is still applied above the scan, so a key that
//! cannot be evaluated is simply not used.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::CatalogSnapshot;
use sextant_expr::rel::{KeyValue, NamePattern, SystemKey, SystemRelationSize, SystemSource};
use sextant_expr::{Expr, KeyCx, LIKE, MATCH, WaitingKeys};
use sextant_values::{Comparison, Datum, SqlResult, SqlType, oids};

use super::term::{is_integer, literal_start};
use super::{KeyValues, Plan, Request, filtered};

/// The assumed selectivity of a condition that uses no key.
const OTHER_SHARE: f64 = 0.7;
/// The assumed number of values in an array or a subquery.
const LISTED_VALUES: f64 = 3.0;

/// A scan of a system relation.
#[derive(Debug)]
pub struct SystemScan {
    pub relation: &'static dyn SystemSource,
    /// The usable key conditions, most selective first. The first one that narrows the scan at run time is used.
    conditions: Vec<KeyCondition>,
    /// The columns that the query reads. The others may have any value.
    wanted: Vec<bool>,
    /// The estimated number of rows that the scan generates before filtering.
    pub(super) rows: f64,
    /// The estimated fraction of those rows that passes the conditions.
    pub(super) share: f64,
}

/// A condition that finds catalog objects by key, with its estimated number of rows.
#[derive(Debug)]
struct KeyCondition {
    search: Search,
    rows: f64,
}

#[derive(Debug)]
enum Search {
    /// A test of one key. The last field holds the values that the query allows in the key's scope column,
    /// such as the schema of a name.
    Key(&'static dyn SystemKey, Test, Option<KeyValues>),
    /// The branches of an OR, each with its usable conditions.
    AnyOf(Vec<Vec<KeyCondition>>),
}

/// A test of a column against values that do not depend on the row. It is never true for NULL.
#[derive(Debug)]
enum Test {
    Oids(KeyValues),
    Names(KeyValues),
    Like(Expr),
    Regex(Expr),
}

pub(super) fn build(
    relation: &'static dyn SystemSource,
    size: SystemRelationSize,
    mut request: Request,
) -> Plan {
    let width = relation.columns.len();
    let filters = request.keep_filters(width);
    let conditions = key_conditions(relation, size, &filters);
    let scan = SystemScan {
        relation,
        wanted: (0..width).map(|n| request.needs(n)).collect(),
        rows: conditions.first().map_or(size.rows, |best| best.rows.min(size.rows)),
        share: OTHER_SHARE.powi(filters.len().saturating_sub(conditions.len()).min(8) as i32),
        conditions,
    };
    filtered(Plan::System(Arc::new(scan)), filters)
}

/// Returns the key conditions among `filters`, most selective first.
fn key_conditions(
    relation: &'static dyn SystemSource,
    size: SystemRelationSize,
    filters: &[Expr],
) -> Vec<KeyCondition> {
    let listed = |column: usize| {
        filters.iter().find_map(|filter| match test_of(filter)? {
            (tested, Test::Oids(values)) if tested == column => Some(values),
            _ => None,
        })
    };
    let condition = |filter: &Expr| {
        if let Expr::Or(ways) = filter {
            let ways = ways.iter().map(|way| key_conditions(relation, size, conjuncts(way)));
            let ways: Vec<Vec<KeyCondition>> = ways.collect();
            let rows = ways.iter().map(|way| Some(way.first()?.rows)).sum::<Option<f64>>()?;
            return Some(KeyCondition { search: Search::AnyOf(ways), rows });
        }
        let (column, test) = test_of(filter)?;
        let key = relation.key(column).filter(|key| key.is_name() != matches!(test, Test::Oids(_)))?;
        let scope = key.scope().and_then(listed);
        let rows = key.rows(size, scope.is_some()) * test.value_count();
        Some(KeyCondition { search: Search::Key(key, test, scope), rows })
    };
    let mut conditions: Vec<KeyCondition> = filters.iter().filter_map(condition).collect();
    conditions.sort_by(|a, b| a.rows.total_cmp(&b.rows));
    conditions
}

pub(super) fn conjuncts(condition: &Expr) -> &[Expr] {
    match condition {
        Expr::And(parts) => parts,
        one => std::slice::from_ref(one),
    }
}

fn is_number(ty: SqlType) -> bool {
    ty.is_oid() || is_integer(ty)
}

/// Returns the column that `expr` reads, looking through casts between OID and integer types, which preserve
/// valid OIDs.
pub(super) fn key_column(expr: &Expr) -> Option<usize> {
    match expr {
        Expr::Column(n) => Some(*n),
        Expr::Cast(cast) if is_number(cast.source_type) && is_number(cast.target_type) => {
            key_column(&cast.expr)
        }
        _ => None,
    }
}

/// Returns the column that a condition tests, if the test is usable for a key lookup. Such a condition is
/// never true for NULL.
pub(super) fn tested_column(filter: &Expr) -> Option<usize> {
    test_of(filter).map(|(column, _)| column)
}

fn test_of(filter: &Expr) -> Option<(usize, Test)> {
    let is_known = Expr::is_runtime_constant;
    let (tested, values, ty) = match filter {
        Expr::Compare(Comparison::Eq, ty, pair) => {
            let (tested, value) = if is_known(&pair.1) { (&pair.0, &pair.1) } else { (&pair.1, &pair.0) };
            (tested, is_known(value).then(|| KeyValues::Values(vec![value.clone()]))?, *ty)
        }
        Expr::In(tested, list, ty, false) if list.iter().all(is_known) => {
            (&**tested, KeyValues::Values(list.to_vec()), *ty)
        }
        Expr::InSubquery(tested, n, ty, false) => (&**tested, KeyValues::Subquery(*n), *ty),
        Expr::Quantified(of) if !of.requires_all && is_known(&of.array) => {
            let Expr::Compare(Comparison::Eq, ty, pair) = &of.comparison else { return None };
            let is_plain = (key_column(&pair.0), key_column(&pair.1)) == (Some(0), Some(1));
            (&of.left_operand, is_plain.then(|| KeyValues::Elements(of.array.clone()))?, *ty)
        }
        Expr::Call(call) => {
            let [Expr::Column(column), pattern] = &call.args[..] else { return None };
            let is = |function| std::ptr::eq(call.function, function) && is_known(pattern);
            let like = is(&LIKE).then(|| Test::Like(pattern.clone()));
            let test = like.or_else(|| is(&MATCH).then(|| Test::Regex(pattern.clone())))?;
            // A pattern without a literal prefix, such as the `%` that JDBC drivers send, cannot narrow a key lookup.
            let is_open = matches!(pattern, Expr::Const(Datum::Text(text)) if test.pattern(text).is_none());
            return (!is_open).then_some((*column, test));
        }
        _ => return None,
    };
    let column = key_column(tested)?;
    match ty.oid {
        oids::TEXT | oids::VARCHAR | oids::NAME if ty.text_order().is_deterministic() => {
            Some((column, Test::Names(values)))
        }
        _ => is_number(ty).then_some((column, Test::Oids(values))),
    }
}

/// Returns the literal text with which every match of a regular expression starts, and whether that text is the whole match. It
/// understands the forms that psql and pg_dump generate: `^(name)$` and `^(prefix.*)$`.
pub(super) fn regex_start(pattern: &str) -> Option<(&str, bool)> {
    let body = pattern.strip_prefix('^')?;
    let group = body.strip_prefix('(').and_then(|group| group.strip_suffix(")$"));
    let (body, is_anchored) = group.or(body.strip_suffix('$')).map_or((body, false), |body| (body, true));
    if body.contains(['|', '(', ')']) {
        return None;
    }
    let end =
        body.find(|c: char| !c.is_alphanumeric() && !matches!(c, '_' | ' ' | '-')).unwrap_or(body.len());
    let (start, rest) = body.split_at(end);
    match start.char_indices().next_back() {
        // A quantifier makes the last character optional.
        Some((last, _)) if rest.starts_with(['*', '?', '{']) => Some((&start[..last], false)),
        _ => Some((start, is_anchored && rest.is_empty())),
    }
}

impl Test {
    fn value_count(&self) -> f64 {
        match self {
            Test::Oids(KeyValues::Values(values)) | Test::Names(KeyValues::Values(values)) => {
                values.len() as f64
            }
            Test::Oids(_) | Test::Names(_) => LISTED_VALUES,
            Test::Like(_) | Test::Regex(_) => 1.0,
        }
    }

    /// Returns the names that may pass the test with this value, or `None` if any name may.
    fn pattern(&self, value: &str) -> Option<NamePattern> {
        let (start, is_whole) = match self {
            Test::Like(_) => literal_start(value),
            Test::Regex(_) => regex_start(value).map(|(start, is_whole)| (start.to_owned(), is_whole))?,
            Test::Oids(_) | Test::Names(_) => (value.to_owned(), true),
        };
        let like = matches!(self, Test::Like(_)).then(|| value.to_owned());
        (is_whole || !start.is_empty()).then_some(NamePattern { start, is_whole, like })
    }

    /// Evaluates the test's values. Returns `None` if one of them fails or is not a valid key.
    fn key_values(&self, cx: &KeyCx<'_>) -> Option<Vec<KeyValue>> {
        let values = match self {
            Test::Oids(values) => return Some(oids_of(values, cx)?.into_iter().map(KeyValue::Oid).collect()),
            Test::Names(values) => evaluate(values, cx)?,
            Test::Like(pattern) | Test::Regex(pattern) => vec![cx.value(pattern).ok()?.into_owned()],
        };
        let given = values.iter().filter(|value| !value.is_null());
        given.map(|value| self.pattern(value.as_str()?).map(KeyValue::Name)).collect()
    }
}

fn evaluate(values: &KeyValues, cx: &KeyCx<'_>) -> Option<Vec<Datum>> {
    match values {
        KeyValues::Values(all) => all.iter().map(|one| cx.value(one).ok().map(Cow::into_owned)).collect(),
        KeyValues::Elements(array) => {
            Some(cx.value(array).ok()?.as_array().map_or_else(Vec::new, |array| array.items.to_vec()))
        }
        KeyValues::Subquery(n) => Some(cx.eval.subquery_values(*n).ok()?.retained_values()?.to_vec()),
        KeyValues::Null | KeyValues::Each => None,
    }
}

fn oids_of(values: &KeyValues, cx: &KeyCx<'_>) -> Option<Vec<u32>> {
    let values = evaluate(values, cx)?;
    values.iter().filter(|value| !value.is_null()).map(|value| u32::try_from(value.as_i64()?).ok()).collect()
}

/// Returns the objects that the first usable condition finds, or `None` if no condition narrows the scan.
fn find(conditions: &[KeyCondition], view: &CatalogSnapshot, cx: &KeyCx<'_>) -> Option<Vec<u32>> {
    conditions.iter().find_map(|condition| {
        let mut sources = Vec::new();
        match &condition.search {
            Search::Key(key, test, scope) => {
                let scope = scope.as_ref().and_then(|scope| oids_of(scope, cx));
                let mut values = test.key_values(cx)?;
                values.sort_unstable();
                values.dedup();
                for value in &values {
                    sources.extend(key.find(view, value, scope.as_deref())?);
                }
            }
            Search::AnyOf(ways) => {
                for way in ways {
                    sources.extend(find(way, view, cx)?);
                }
            }
        }
        sources.sort_unstable();
        sources.dedup();
        Some(sources)
    })
}

fn key_columns(conditions: &[KeyCondition], columns: &mut Vec<usize>) {
    match conditions.first().map(|best| &best.search) {
        Some(Search::Key(key, _, scope)) => {
            for column in std::iter::once(key.column()).chain(key.scope().filter(|_| scope.is_some())) {
                if !columns.contains(&column) {
                    columns.push(column);
                }
            }
        }
        Some(Search::AnyOf(ways)) => ways.iter().for_each(|way| key_columns(way, columns)),
        None => {}
    }
}

fn add_keys<'p>(conditions: &'p [KeyCondition], keys: &mut WaitingKeys<'p>) {
    for condition in conditions {
        match &condition.search {
            Search::Key(_, test, scope) => {
                scope.iter().for_each(|values| values.add_keys(keys));
                match test {
                    Test::Oids(values) | Test::Names(values) => values.add_keys(keys),
                    Test::Like(pattern) | Test::Regex(pattern) => keys.add(pattern),
                }
            }
            Search::AnyOf(ways) => ways.iter().for_each(|way| add_keys(way, keys)),
        }
    }
}

impl SystemScan {
    /// Returns the values that the executor must compute for [`SystemScan::rows_for_keys`].
    pub fn waiting_keys(&self) -> WaitingKeys<'_> {
        let mut keys = WaitingKeys::default();
        add_keys(&self.conditions, &mut keys);
        keys
    }

    /// Computes the rows that may pass the scan's conditions.
    pub fn rows_for_keys(&self, cx: &KeyCx<'_>) -> SqlResult<Vec<Vec<Datum>>> {
        let view = cx.eval.visible_catalog()?;
        let sources = find(&self.conditions, &view, cx);
        self.relation.compute_rows(view, &cx.eval, sources.as_deref(), &self.wanted)
    }

    /// Returns the names of the key columns that the scan prefers, for EXPLAIN.
    pub(super) fn key_names(&self) -> Vec<String> {
        let mut columns = Vec::new();
        key_columns(&self.conditions, &mut columns);
        columns.into_iter().map(|n| self.relation.columns[n].0.to_owned()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::regex_start;

    #[test]
    fn a_regular_expression_yields_only_text_that_every_match_starts_with() {
        assert_eq!(regex_start("^(order_items)$"), Some(("order_items", true)));
        assert_eq!(regex_start("^t$"), Some(("t", true)));
        assert_eq!(regex_start("^(ord.*)$"), Some(("ord", false)));
        assert_eq!(regex_start("^ord"), Some(("ord", false)));
        assert_eq!(regex_start("^ab?c$"), Some(("a", false)));
        assert_eq!(regex_start("^aé{0}$"), Some(("a", false)));
        assert_eq!(regex_start("^a\\$"), Some(("a", false)));
        for open in ["t", "^(a|b)$", "^a|b", "^(ab)?c", "^(a)(b)$", "^(?i)a"] {
            assert_eq!(regex_start(open), None, "{open}");
        }
    }
}
