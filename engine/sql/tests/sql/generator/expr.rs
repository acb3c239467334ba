//! Random expressions, conditions and aggregates over the columns in scope.

use super::Generator;
use super::schema::Column;
use super::types::{FAMILIES, Family};

const COMPARISONS: [&str; 10] =
    ["=", "=", "=", "<>", "<", "<=", ">", ">=", "is distinct from", "is not distinct from"];

impl Generator {
    /// Picks a type family, usually that of a column in scope.
    pub(super) fn family(&mut self, scope: &[Column]) -> Family {
        if scope.is_empty() || self.rng.chance(10) { self.pick(&FAMILIES) } else { self.pick(scope).family }
    }

    pub(super) fn literal(&mut self, family: Family) -> String {
        if self.rng.chance(12) {
            return family.typed("null");
        }
        family.typed(&format!("'{}'", self.rng.of(family.values())))
    }

    pub(super) fn column(&mut self, family: Family, scope: &[Column]) -> Option<Column> {
        let fitting: Vec<&Column> = scope.iter().filter(|column| column.family == family).collect();
        (!fitting.is_empty()).then(|| self.pick(&fitting).clone())
    }

    /// Picks a column of the type family, or a literal if there is none.
    pub(super) fn operand(&mut self, family: Family, scope: &[Column]) -> String {
        match self.column(family, scope) {
            Some(column) => column.name,
            None => self.literal(family),
        }
    }

    pub(super) fn value(&mut self, family: Family, scope: &[Column], depth: usize) -> String {
        if depth == 0 || self.rng.chance(2) {
            return if self.rng.chance(6) { self.literal(family) } else { self.operand(family, scope) };
        }
        let depth = depth - 1;
        let (a, b) = (self.value(family, scope, depth), self.value(family, scope, depth));
        match (self.rng.below(9), family) {
            (0 | 1, _) => format!("coalesce({a}, {})", self.literal(family)),
            (2, _) => format!("case when {} then {a} else {b} end", self.condition(scope, depth)),
            (3, _) if self.budget > 1 => self.scalar_subquery(family, scope, depth),
            (4, Family::Int) => format!("({}).x", self.operand(Family::Pair, scope)),
            (5, Family::Int) => format!("({})[1]", self.value(Family::Array, scope, depth)),
            (_, Family::Int | Family::Numeric | Family::Float) => {
                format!("({a} {} {b})", self.rng.of(&["+", "-"]))
            }
            (_, Family::Text) => format!("left({a} || {b}, 4)"),
            (_, Family::Bool) => self.condition(scope, depth),
            (_, Family::Array) => format!("({a})[{}]", self.rng.of(&["1:2", "2:", ":1"])),
            _ => format!("{}({a}, {b})", self.rng.of(&["coalesce", "greatest", "least"])),
        }
    }

    pub(super) fn condition(&mut self, scope: &[Column], depth: usize) -> String {
        if depth == 0 || self.rng.chance(3) {
            return self.simple_condition(scope);
        }
        let depth = depth - 1;
        match self.rng.below(10) {
            0..=3 if self.budget > 1 => self.subquery_condition(scope, depth),
            4 => format!("(not {})", self.condition(scope, depth)),
            5 => format!("({} is not true)", self.condition(scope, depth)),
            6 | 7 => {
                let family = self.family(scope);
                let (a, b) = (self.value(family, scope, depth + 1), self.value(family, scope, depth));
                format!("({a} {} {b})", self.rng.of(&COMPARISONS))
            }
            _ => {
                let (a, b) = (self.condition(scope, depth), self.condition(scope, depth));
                format!("({a} {} {b})", self.rng.of(&["and", "or", "or"]))
            }
        }
    }

    /// Generates a condition that index scans, partition pruning, vectorized filters and storage pushdown can use.
    fn simple_condition(&mut self, scope: &[Column]) -> String {
        let family = self.family(scope);
        let Some(column) = self.column(family, scope) else { return self.literal(Family::Bool) };
        let name = &column.name;
        let (a, b) = (self.rng.of(family.values()), self.rng.of(family.values()));
        let not = self.rng.of(&["", "", "not "]);
        match (self.rng.below(9), family) {
            (0, _) | (1 | 2, Family::Pair) => format!("({name} is {}null)", self.rng.of(&["", "not "])),
            (3, _) | (_, Family::Pair) => {
                format!("({name} {} {})", self.rng.of(&COMPARISONS), self.operand(family, scope))
            }
            (1, _) => format!("({name} {not}in ('{a}', '{b}'))"),
            (2, _) => format!("({name} {not}between '{a}' and '{b}')"),
            (4, Family::Text | Family::Citext) => {
                format!("({name} {not}like '{}')", self.rng.of(&["a%", "%b", "a", "_", "A%"]))
            }
            (5, _) if column.is_stored && !family.is_exact() => {
                format!("({})", self.rng.of(family.spelling_tests()).replace('$', name))
            }
            _ => format!("({name} {} '{a}')", self.rng.of(&COMPARISONS)),
        }
    }

    /// Generates an equality between the two scopes, using columns if they share a type family.
    pub(super) fn equality(&mut self, left: &[Column], right: &[Column]) -> String {
        let is_shared = |column: &&Column| right.iter().any(|other| other.family == column.family);
        let shared: Vec<&Column> = left.iter().filter(is_shared).collect();
        let family = if shared.is_empty() { Family::Int } else { self.pick(&shared).family };
        format!("{} = {}", self.operand(family, left), self.operand(family, right))
    }

    /// Generates an aggregate whose result does not depend on row order. Its argument uses a column of `own`, so that it belongs
    /// to that query and not to an outer one.
    pub(super) fn aggregate(&mut self, family: Family, own: &[Column]) -> Option<String> {
        let call = match self.column(family, own) {
            _ if family == Family::Int && self.rng.chance(2) => {
                let counted = self.pick(own).name;
                self.pick(&[
                    "count(*)".to_owned(),
                    format!("count({counted})"),
                    format!("count(distinct {counted})"),
                ])
            }
            None if family == Family::Int => "count(*)".to_owned(),
            Some(column) if family == Family::Bool => {
                format!("{}({})", self.rng.of(&["bool_and", "bool_or"]), column.name)
            }
            Some(column)
                if matches!(family, Family::Int | Family::Numeric | Family::Float) && self.rng.chance(2) =>
            {
                format!("sum({})", column.name)
            }
            Some(column) if family.has_extremes() => {
                format!("{}({})", self.rng.of(&["min", "max"]), column.name)
            }
            _ => return None,
        };
        let call = match self.rng.chance(6) {
            true => format!("{call} filter (where {})", self.simple_condition(own)),
            false => call,
        };
        // Cast the result, because the sum of bigints has type numeric.
        Some(if family == Family::Int && call.starts_with("sum") {
            format!("({call})::bigint")
        } else {
            call
        })
    }

    /// Generates FROM and WHERE of a subquery that is usually correlated. Also returns its columns.
    fn correlated(&mut self, scope: &[Column], depth: usize) -> (String, Vec<Column>) {
        let (from, own) = self.from(scope, depth);
        let mut conditions = Vec::new();
        if !self.rng.chance(4) {
            conditions.push(self.equality(&own, scope));
        }
        if conditions.is_empty() || self.rng.chance(3) {
            let visible = if self.rng.chance(2) { own.clone() } else { [scope, &own].concat() };
            conditions.push(self.condition(&visible, depth));
        }
        (format!("from {from} where {}", conditions.join(" and ")), own)
    }

    fn scalar_subquery(&mut self, family: Family, scope: &[Column], depth: usize) -> String {
        let (rows, own) = self.correlated(scope, depth);
        match self.aggregate(family, &own).filter(|_| !self.rng.chance(4)) {
            Some(aggregate) => format!("(select {aggregate} {rows})"),
            None => format!("(select {} {rows} order by 1 limit 1)", self.value(family, &own, 0)),
        }
    }

    fn subquery_condition(&mut self, scope: &[Column], depth: usize) -> String {
        let (family, not) = (self.family(scope), self.rng.of(&["", "", "not "]));
        let (left, comparison) = (self.operand(family, scope), self.rng.of(&COMPARISONS[..8]));
        match self.rng.below(8) {
            0 | 1 => return format!("({left} {comparison} {})", self.scalar_subquery(family, scope, depth)),
            2 => return format!("({left} {not}in ({}))", self.query(&[family], scope, depth).sql),
            _ => {}
        }
        let (rows, own) = self.correlated(scope, depth);
        let right = self.value(family, &own, 1);
        match self.rng.below(5) {
            0 => format!("({left} {not}in (select {right} {rows}))"),
            1 => format!("({left} {comparison} {} (select {right} {rows}))", self.rng.of(&["any", "all"])),
            2 => {
                let (a, b) = (self.operand(Family::Int, scope), self.operand(Family::Int, &own));
                format!("(({left}, {a}) {not}in (select {right}, {b} {rows}))")
            }
            _ => format!("({not}exists (select {right} {rows}))"),
        }
    }
}
