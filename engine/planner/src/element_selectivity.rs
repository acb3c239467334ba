//! Estimates searches in arrays, documents and texts, such as `@>`, `?` and `@@`.

use sextant_catalog::ElementStatistics;
use sextant_expr::{Expr, immutable};
use sextant_values::SqlType;
use sextant_values::inverted::{GinOperatorClass, GinStrategy, KeyCondition};

use super::selectivity::Columns;

/// The default selectivity of containment, overlap, similarity and text search.
const SEARCH: f64 = 0.001;
/// The selectivity of a search in a table with hidden rows, whose statistics it may not see. It can use no index either, so a low
/// estimate would only argue against reading the rows in order.
const HIDDEN_SEARCH: f64 = 0.05;
/// The default selectivity of a pattern.
const PATTERN: f64 = 0.005;
/// The assumed number of lexemes with a given prefix.
const PREFIX_LEXEMES: f64 = 10.0;

/// Returns the selectivity of a search operator about which the statistics say nothing.
pub(super) fn default_selectivity(filter: &Expr) -> Option<f64> {
    let Expr::Call(call) = filter else { return None };
    match call.function.name {
        _ if call.result_type != SqlType::BOOL => None,
        "@>" | "<@" | "&&" | "?" | "?|" | "?&" | "@?" | "@@" | "%" | "<%" | "%>" | "<<%" | "%>>" => {
            Some(SEARCH)
        }
        "~~" | "~~*" | "~" | "~*" => Some(PATTERN),
        _ => None,
    }
}

/// Estimates a search in a column from the frequencies of its elements.
pub(super) fn selectivity(filter: &Expr, columns: Columns<'_, '_>) -> Option<f64> {
    let Expr::Call(call) = filter else { return None };
    let strategy = GinStrategy::from_symbol(call.function.name)?;
    let (column, strategy, operand) = match &call.args[..] {
        [Expr::Column(n), operand] if operand.is_runtime_constant() => (columns(*n)?, strategy, operand),
        [operand, Expr::Column(n)] if operand.is_runtime_constant() => {
            (columns(*n)?, strategy.commutator()?, operand)
        }
        _ => return None,
    };
    if column.table.has_hidden_rows() {
        return Some(HIDDEN_SEARCH);
    }
    let known = column.table.column_statistics(column.column)?;
    let elements = known.elements.as_ref()?;
    let class = match GinOperatorClass::default_for_type(known.ty)? {
        // A value together with its path says more than the two apart.
        GinOperatorClass::Document if GinOperatorClass::Paths.supports(strategy) => GinOperatorClass::Paths,
        class => Some(class).filter(|class| class.supports(strategy))?,
    };
    let Some(operand) = immutable::constant(operand) else { return Some(elements.average) };
    match class.extract_query(strategy, &operand) {
        KeyCondition::Everything if class == GinOperatorClass::Lexemes => {
            Some(PREFIX_LEXEMES * elements.average)
        }
        KeyCondition::Everything => None,
        condition => Some(of_keys(&condition, elements)),
    }
}

/// Estimates a condition as if its keys were independent.
fn of_keys(condition: &KeyCondition, known: &ElementStatistics) -> f64 {
    match condition {
        KeyCondition::Everything => 1.0,
        KeyCondition::Nothing => 0.0,
        KeyCondition::Key(key) => known.frequency(*key),
        KeyCondition::All(parts) => parts.iter().map(|part| of_keys(part, known)).product(),
        KeyCondition::Any(ways) => 1.0 - ways.iter().map(|way| 1.0 - of_keys(way, known)).product::<f64>(),
    }
}
