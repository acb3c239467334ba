//! The stored form of a statement in a SQL-standard function body: its text, followed by a comment that records what each name
//! resolved to, as for a view. Engines of release 0.2.0 ignore the comment.

use sextant_parser::ast::Statement;

use crate::ViewReference;
use crate::objects::view::StoredReference;

/// Returns the text to store for a statement whose names resolved to `references`.
pub fn body_statement_text(statement: &Statement, references: &[ViewReference]) -> String {
    let stored: Vec<StoredReference> = references.iter().map(ViewReference::to_stored).collect();
    // Escape slashes, so that `/*` or `*/` in a name cannot open or close a SQL comment.
    let json = serde_json::json!(stored).to_string().replace('/', "\\u002f");
    format!("{statement} /*{json}*/")
}

/// Splits a stored statement into its SQL and its recorded references. Release 0.2.0 recorded none.
pub fn split_body_statement(text: &str) -> (&str, Vec<ViewReference>) {
    let split = || {
        let (sql, json) = text.strip_suffix("*/")?.rsplit_once(" /*")?;
        let stored: Vec<StoredReference> = serde_json::from_str(json).ok()?;
        let reference = |(written, oid, columns, used)| ViewReference { written, oid, columns, used };
        Some((sql, stored.into_iter().map(reference).collect()))
    };
    split().unwrap_or((text, Vec::new()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stored_expr::parse_stored_statement;

    #[test]
    fn names_with_comment_marks_survive() {
        let statement = parse_stored_statement("SELECT ' /*[]*/' FROM \"*/ t /*\"").unwrap();
        let references = vec![ViewReference {
            written: "\"*/ t /*\"".into(),
            oid: 16_400,
            columns: vec!["*/".into()],
            used: vec![0],
        }];
        let text = body_statement_text(&statement, &references);
        assert_eq!(split_body_statement(&text), (&*statement.to_string(), references));
        assert_eq!(parse_stored_statement(&text).unwrap(), statement);
        assert_eq!(split_body_statement("SELECT 1"), ("SELECT 1", Vec::new()));
    }
}
