//! The expression of a masking rule, and what can be told from its syntax.

use std::collections::BTreeSet;

use sextant_parser::ast::{Expr, ExprKind, Literal};
use sextant_parser::{MaskingRule, Node, parse_expression, walk_expression};

/// The starts of the names of functions that choose from a list, or keep a part of a value.
const FEW_RESULTS: [&str; 5] = ["dummy_", "fake_", "partial", "pseudo_", "random_zip"];
/// Those among them whose results practically never collide.
const MANY_RESULTS: &str = "dummy_credit_card_number dummy_free_email dummy_ipv6 dummy_password dummy_safe_email dummy_username \
    dummy_uuidv4 fake_email fake_iban fake_siret pseudo_email pseudo_iban pseudo_shift pseudo_siret pseudo_uuid pseudo_xor";

/// An expression over the unqualified columns of one row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rule {
    pub(super) sql: String,
    pub(super) columns: BTreeSet<String>,
    /// The functions of the extension that it calls.
    pub(super) functions: BTreeSet<String>,
    pub(super) is_null: bool,
    /// Whether different rows are certain to get the same value sooner or later.
    pub(super) has_few_results: bool,
}

fn extension_function(expr: &Expr) -> Option<&str> {
    let ExprKind::Call(call) = &expr.kind else { return None };
    matches!(&call.name.parts[..], [.., schema, _] if schema == "anon").then(|| call.name.name())
}

fn without_casts(mut expr: &Expr) -> &Expr {
    while let ExprKind::Cast { arg, .. } = &expr.kind {
        expr = arg;
    }
    expr
}

impl Rule {
    /// Returns the rule of a label, or `None` if the label keeps the values.
    pub(super) fn of_label(label: &str) -> Result<Option<Rule>, String> {
        let parsed = MaskingRule::parse(label).map_err(|error| error.message)?;
        Ok(parsed.expression.map(|expr| Rule::new(expr, &|name| name)))
    }

    /// Parses an expression that the server has printed.
    pub(super) fn of_expression(sql: &str) -> Option<Rule> {
        parse_expression(sql).ok().map(|expr| Rule::new(expr, &|name| name))
    }

    /// Returns the same rule over other columns.
    pub(super) fn renamed(&self, rename: &dyn Fn(String) -> String) -> Option<Rule> {
        parse_expression(&self.sql).ok().map(|expr| Rule::new(expr, rename))
    }

    pub(super) fn is_constant(&self) -> bool {
        self.columns.is_empty() && self.functions.is_empty()
    }

    fn new(mut expr: Expr, rename: &dyn Fn(String) -> String) -> Rule {
        let (mut columns, mut functions) = (BTreeSet::new(), BTreeSet::new());
        walk_expression(&mut expr, &mut |node| {
            let Node::Expr(expr) = node else { return };
            functions.extend(extension_function(expr).map(str::to_owned));
            if let ExprKind::Column(names) = &mut expr.kind {
                *names = names.pop().map(rename).into_iter().collect();
                columns.extend(names.iter().cloned());
            }
        });
        let outermost = without_casts(&expr);
        let is_null = matches!(outermost.kind, ExprKind::Literal(Literal::Null));
        let has_few_results = match extension_function(outermost) {
            Some(name) => {
                FEW_RESULTS.iter().any(|start| name.starts_with(start))
                    && !MANY_RESULTS.split_whitespace().any(|known| known == name)
            }
            None => columns.is_empty() && functions.is_empty() && !is_null,
        };
        Rule { sql: expr.to_string(), columns, functions, is_null, has_few_results }
    }
}
