//! Parses the body of a PL/pgSQL function into a syntax tree.
//!
//! Embedded SQL is kept as text ([`SqlFragment`]), because its names can only be resolved at run time. Each fragment is parsed once,
//! so that syntax errors are reported when the function is created.
//!
//! | module | parses |
//! | --- | --- |
//! | `block` | blocks, declarations, exception handlers |
//! | `statement` | statements |
//! | `raise` | RAISE, ASSERT, GET DIAGNOSTICS |
//! | `fragment` | embedded SQL |

mod block;
mod fragment;
mod raise;
mod statement;
mod tree;

pub use tree::*;

use crate::SyntaxError;
use fragment::Reader;

/// Parses the body of a PL/pgSQL function, which is a single block.
pub fn parse(text: &str) -> Result<Function, SyntaxError> {
    Reader::new(text).function().map_err(|error| *error)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first(text: &str) -> StatementKind {
        parse(text).unwrap().block.body.remove(0).kind
    }

    fn refused(text: &str) -> String {
        parse(text).unwrap_err().message
    }

    #[test]
    fn a_block_is_read_with_its_lines() {
        let text = "\ndeclare\n  a int := 1;\n  b constant text not null default 'x;y';\nbegin\n  a := a + 1;\n  return a;\nend";
        let function = parse(text).unwrap();
        let names: Vec<&str> = function.block.declarations.iter().map(|one| one.name.as_str()).collect();
        assert_eq!(names, ["a", "b"]);
        let lines: Vec<u32> = function.block.body.iter().map(|one| one.line).collect();
        assert_eq!(lines, [6, 7]);
        let DeclarationKind::Variable { constant, not_null, default, .. } =
            &function.block.declarations[1].what
        else {
            panic!("it is a variable");
        };
        assert!(*constant && *not_null);
        assert_eq!(default.as_ref().map(|one| one.text.as_str()), Some("'x;y'"));
    }

    #[test]
    fn loops_know_what_they_go_over() {
        let text = |head: &str| format!("begin for {head} loop null; end loop; end");
        assert!(matches!(
            first(&text("i in reverse 10..1 by 2")),
            StatementKind::ForRange { reverse: true, by: Some(_), .. }
        ));
        assert!(matches!(first(&text("r in select 1, (2) from t")), StatementKind::ForQuery { .. }));
        assert!(
            matches!(first(&text("r in execute 'select $1' using 1, 2")), StatementKind::ForDynamic { using, .. } if using.len() == 2)
        );
    }

    #[test]
    fn into_is_taken_out_of_a_statement() {
        let StatementKind::Sql { text, into: Some(into) } =
            first("begin select a, b into strict x, y.z from t; end")
        else {
            panic!("it has an INTO");
        };
        assert!(into.strict && into.targets.len() == 2);
        assert_eq!(text.text.split_whitespace().collect::<Vec<_>>().join(" "), "select a, b from t");
        assert!(matches!(
            first("begin insert into t values (1); end"),
            StatementKind::Sql { into: None, .. }
        ));
    }

    #[test]
    fn mistakes_are_found_where_they_are() {
        assert_eq!(refused("begin if a the end if; end"), "missing \"THEN\" at end of SQL expression");
        assert_eq!(refused("begin a := ; end"), "syntax error at or near \";\"");
        assert_eq!(refused("begin selekt 1; end"), "syntax error at or near \"selekt\"");
        assert_eq!(refused("begin null"), "syntax error at end of input");
        assert_eq!(refused("<<a>> begin null; end b"), "end label \"b\" differs from block's label \"a\"");
    }
}
