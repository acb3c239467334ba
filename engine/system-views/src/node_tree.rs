//! The part of PostgreSQL's node tree format that tools read from `pg_rewrite.ev_action`: the origin of
//! each view column, and the relations and functions that the view uses.

use std::collections::BTreeSet;

use sextant_catalog::{CatalogSnapshot, ObjectId};
use sextant_session::Column;

/// Returns the tree of a view's query, with only a range table and a target list.
pub(super) fn query(catalog: &CatalogSnapshot, view: u32, columns: &[Column]) -> String {
    let entry = |(n, column): (usize, &Column)| {
        let (number, name) = (n + 1, token(&column.name));
        format!(
            "{{TARGETENTRY :expr <> :resno {number} :resname {name} :ressortgroupref 0 :resorigtbl {} :resorigcol {} :resjunk false}}",
            column.table_oid, column.attnum
        )
    };
    let targets = list(columns.iter().enumerate().map(entry));
    let edges = catalog.dependencies_of_definitions(&[view]);
    let of_query = edges.iter().filter(|edge| edge.dependent == ObjectId::Rule(view, view));
    let used: BTreeSet<String> = of_query.filter_map(|edge| range_table_entry(edge.referenced)).collect();
    let used = list(used.into_iter());
    format!(
        "({{QUERY :commandType 1 :querySource 0 :canSetTag true :rtable {used} \
         :targetList {targets} :stmt_location 0 :stmt_len 0}})"
    )
}

fn range_table_entry(object: ObjectId) -> Option<String> {
    let fields = match object {
        ObjectId::Relation(oid) | ObjectId::Column(oid, _) => format!(":rtekind 0 :relid {oid}"),
        ObjectId::Routine(oid) => {
            format!(
                ":rtekind 3 :functions ({{RANGETBLFUNCTION :funcexpr {{FUNCEXPR :funcid {oid} :args <>}}}})"
            )
        }
        _ => return None,
    };
    Some(format!("{{RANGETBLENTRY {fields} :lateral false}}"))
}

fn list(nodes: impl Iterator<Item = String>) -> String {
    let nodes: Vec<String> = nodes.collect();
    if nodes.is_empty() { "<>".to_owned() } else { format!("({})", nodes.join(" ")) }
}

/// Escapes a name as `outToken` does.
fn token(name: &str) -> String {
    let mut token = String::with_capacity(name.len());
    for (at, c) in name.char_indices() {
        let starts_another_token = at == 0 && (matches!(c, '<' | '"') || c.is_ascii_digit());
        if starts_another_token || matches!(c, ' ' | '\n' | '\t' | '(' | ')' | '{' | '}' | '\\') {
            token.push('\\');
        }
        token.push(c);
    }
    token
}
