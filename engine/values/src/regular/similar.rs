//! Translation of SIMILAR TO patterns to regular expressions.

use crate::{SqlError, SqlResult, sqlstate};

/// Translates a SIMILAR TO pattern to a regular expression. An empty `escape` disables escaping. If escaped double quotes divide
/// the pattern into three parts, the middle part becomes a capture group and the first part is non-greedy.
pub(crate) fn similar_to_regex(pattern: &str, escape: &str) -> SqlResult<String> {
    let mut of_escape = escape.chars();
    let escape = of_escape.next();
    if of_escape.next().is_some() {
        let hint = "Escape string must be empty or one character.";
        return Err(SqlError::new(sqlstate::INVALID_ESCAPE, "invalid escape string").hint(hint));
    }
    let mut out = String::with_capacity(pattern.len() + 8);
    out.push_str("^(?:");
    let (mut separators, mut in_brackets, mut bracket_start) = (0, false, 0);
    let mut chars = pattern.chars();
    while let Some(c) = chars.next() {
        if Some(c) == escape {
            match chars.next() {
                Some('"') if !in_brackets => {
                    separators += 1;
                    out.push_str(match separators {
                        1 => "){1,1}?(",
                        2 => "){1,1}(?:",
                        _ => {
                            let message =
                                "SQL regular expression may not contain more than two escape-double-quote separators";
                            return Err(SqlError::new("2200C", message));
                        }
                    });
                }
                Some(c) => out.extend(['\\', c].into_iter().skip(usize::from(!c.is_ascii()))),
                None => {}
            }
            continue;
        }
        if in_brackets {
            if c == '\\' {
                out.push('\\');
            }
            out.push(c);
            // A closing bracket at the start of a bracket expression is a literal.
            let first = out[bracket_start..].trim_start_matches('^').len() <= 1;
            in_brackets = c != ']' || first;
            continue;
        }
        match c {
            '[' => {
                out.push('[');
                (in_brackets, bracket_start) = (true, out.len());
            }
            '%' => out.push_str(".*"),
            '_' => out.push('.'),
            '(' => out.push_str("(?:"),
            '\\' | '.' | '^' | '$' => out.extend(['\\', c]),
            c => out.push(c),
        }
    }
    out.push_str(")$");
    Ok(out)
}
