//! Text output for jsonpath, in PostgreSQL's format.

use std::fmt;

use super::{Accessor, Expr, JsonPath};
use crate::json::{Json, quote, write};

impl fmt::Display for JsonPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = String::from(if self.strict { "strict " } else { "" });
        put(&self.root, true, &mut text);
        f.write_str(&text)
    }
}

/// Returns the operator precedence of an expression. Higher values bind more tightly.
fn priority(expr: &Expr) -> u8 {
    match expr {
        Expr::Or(_) => 0,
        Expr::And(_) => 1,
        Expr::Compare(..) | Expr::StartsWith(_) => 2,
        Expr::Arithmetic(op, _) if matches!(op.symbol(), "+" | "-") => 3,
        Expr::Arithmetic(..) => 4,
        Expr::Sign(..) => 5,
        _ => 6,
    }
}

fn put_string(text: &str, out: &mut String) {
    quote(text, out);
}

/// Appends an expression. With `enclosed`, an operator expression is parenthesized.
fn put(expr: &Expr, enclosed: bool, out: &mut String) {
    let part = |inner: &Expr, out: &mut String| put(inner, priority(inner) <= priority(expr), out);
    let pair = |a: &Expr, symbol: &str, b: &Expr, out: &mut String| {
        part(a, out);
        out.push_str(&format!(" {symbol} "));
        part(b, out);
    };
    let is_made = matches!(
        expr,
        Expr::Arithmetic(..)
            | Expr::Compare(..)
            | Expr::StartsWith(_)
            | Expr::And(_)
            | Expr::Or(_)
            | Expr::Sign(..)
    ) || matches!(expr, Expr::LikeRegex(..));
    if enclosed && is_made {
        out.push('(');
    }
    match expr {
        Expr::Root => out.push('$'),
        Expr::Current => out.push('@'),
        Expr::Last => out.push_str("last"),
        Expr::Variable(name) => {
            out.push('$');
            put_string(name, out);
        }
        Expr::Literal(json) => write(json.root(), out),
        Expr::Sign(is_minus, of) => {
            out.push(if *is_minus { '-' } else { '+' });
            part(of, out);
        }
        Expr::Arithmetic(op, ab) => pair(&ab.0, op.symbol(), &ab.1, out),
        Expr::Compare(op, ab) => {
            let symbol = match op.symbol() {
                "=" => "==",
                "<>" => "!=",
                same => same,
            };
            pair(&ab.0, symbol, &ab.1, out);
        }
        Expr::StartsWith(ab) => pair(&ab.0, "starts with", &ab.1, out),
        Expr::And(all) | Expr::Or(all) => {
            let symbol = if matches!(expr, Expr::And(_)) { " && " } else { " || " };
            // The operator is left-associative, so every application but the last is parenthesized.
            out.extend(std::iter::repeat_n('(', all.len().saturating_sub(2)));
            for (n, one) in all.iter().enumerate() {
                if n > 0 {
                    out.push_str(symbol);
                }
                part(one, out);
                if n > 0 && n + 1 < all.len() {
                    out.push(')');
                }
            }
        }
        Expr::Not(of) => {
            out.push_str("!(");
            put(of, false, out);
            out.push(')');
        }
        Expr::IsUnknown(of) => {
            out.push('(');
            put(of, false, out);
            out.push_str(") is unknown");
        }
        Expr::Exists(of) => {
            out.push_str("exists (");
            put(of, false, out);
            out.push(')');
        }
        Expr::LikeRegex(of, pattern) => {
            part(of, out);
            out.push_str(" like_regex ");
            put_string(&pattern.text, out);
            if !pattern.flags.is_empty() {
                out.push_str(&format!(" flag \"{}\"", pattern.flags));
            }
        }
        Expr::Path(start, steps) => {
            let is_number = matches!(&**start, Expr::Literal(json) if matches!(json.root(), Json::Number(_)));
            if is_number {
                out.push('(');
            }
            put(start, true, out);
            if is_number {
                out.push(')');
            }
            steps.iter().for_each(|step| put_step(step, out));
        }
    }
    if enclosed && is_made {
        out.push(')');
    }
}

fn put_step(step: &Accessor, out: &mut String) {
    let level = |level: &Option<u32>| level.map_or_else(|| "last".to_owned(), |level| level.to_string());
    match step {
        Accessor::Key(name) => {
            out.push('.');
            put_string(name, out);
        }
        Accessor::AnyKey => out.push_str(".*"),
        Accessor::Any(Some(0), None) => out.push_str(".**"),
        Accessor::Any(from, to) if from == to => out.push_str(&format!(".**{{{}}}", level(from))),
        Accessor::Any(from, to) => out.push_str(&format!(".**{{{} to {}}}", level(from), level(to))),
        Accessor::AnyElement => out.push_str("[*]"),
        Accessor::Elements(all) => {
            for (n, (from, to)) in all.iter().enumerate() {
                out.push(if n > 0 { ',' } else { '[' });
                put(from, false, out);
                if let Some(to) = to {
                    out.push_str(" to ");
                    put(to, false, out);
                }
            }
            out.push(']');
        }
        Accessor::Filter(condition) => {
            out.push_str("?(");
            put(condition, false, out);
            out.push(')');
        }
        Accessor::Method(method) => out.push_str(&format!(".{}()", method.name())),
        Accessor::Convert(conversion, arguments) => {
            let arguments: Vec<String> = arguments.iter().map(i32::to_string).collect();
            out.push_str(&format!(".{}({})", conversion.name(), arguments.join(",")));
        }
        Accessor::Datetime(template) => {
            out.push_str(".datetime(");
            template.iter().for_each(|template| put_string(template, out));
            out.push(')');
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> String {
        JsonPath::parse(text).map_or_else(|error| error.message.clone(), |path| path.to_string())
    }

    #[test]
    fn paths_are_written_as_by_postgresql() {
        for (text, written) in [
            (
                r#"strict $.a[*]."b c" ? (@ > 1 && exists(@.x))"#,
                r#"strict $."a"[*]."b c"?(@ > 1 && exists (@."x"))"#,
            ),
            ("$.a + 1 * 2", r#"($."a" + 1 * 2)"#),
            ("($.a + 1) * 2", r#"(($."a" + 1) * 2)"#),
            ("$.a == 1 && $.b == 2 && $.c == 3", r#"(($."a" == 1 && $."b" == 2) && $."c" == 3)"#),
            ("$.a == 1 && ($.b == 2 && $.c == 3)", r#"($."a" == 1 && ($."b" == 2 && $."c" == 3))"#),
            (
                r#"$ ? (!(@.a == 1) || @.b starts with "x" || (@.c > 0) is unknown)"#,
                r#"$?((!(@."a" == 1) || @."b" starts with "x") || (@."c" > 0) is unknown)"#,
            ),
            ("$.**{2 to last}.x[last - 1, 2 to 3]", r#"$.**{2 to last}."x"[last - 1,2 to 3]"#),
            ("$.a/+-1", r#"($."a" / -1)"#),
            ("-1.5.abs()", "(-(1.5).abs())"),
            ("1e3", "1000"),
            (r#"$ ? (@ like_regex "a" flag "qi")"#, r#"$?(@ like_regex "a" flag "iq")"#),
            ("$ ? (!exists (@.a))", r#"$?(!(exists (@."a")))"#),
            ("($.a == 1).type()", r#"($."a" == 1).type()"#),
            ("/* c */ $.strict.é.to", r#"$."strict"."é"."to""#),
            ("1a", "trailing junk after numeric literal at or near \"1a\" of jsonpath input"),
            ("$ & 1", "syntax error at or near \"&\" of jsonpath input"),
            ("$.a ?", "syntax error at end of jsonpath input"),
            ("$ ? (@)", "syntax error at or near \")\" of jsonpath input"),
            ("@", "@ is not allowed in root expressions"),
            ("last", "LAST is allowed only in array subscripts"),
            ("", "invalid input syntax for type jsonpath: \"\""),
        ] {
            assert_eq!(shown(text), written, "{text}");
        }
    }

    #[test]
    fn depth_is_bounded_and_alternatives_are_not() {
        let deep = "(".repeat(100_000) + "$" + &")".repeat(100_000);
        assert_eq!(shown(&deep), "stack depth limit exceeded");
        assert_eq!(shown(&("$".to_owned() + &" + 1".repeat(100_000))), "stack depth limit exceeded");
        assert_eq!(shown(&("-".repeat(100_000) + "$")), "stack depth limit exceeded");
        let many = "$ == 1".to_owned() + &" || $ == 2".repeat(20_000);
        assert!(shown(&many).ends_with(" || $ == 2)"));
    }
}
