//! The grammar of masking rules, which are the security labels of the provider `anon`.

use std::fmt::{self, Display, Formatter};

use crate::ast::Expr;
use crate::{SyntaxError, SyntaxErrorCode, parse_expression};

const NOT_MASKED: &str = "NOT MASKED";
const WITH_EXPRESSION: [&str; 2] = ["MASKED WITH FUNCTION", "MASKED WITH VALUE"];

/// What a masked branch gets in place of a column's values.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct MaskingRule {
    keywords: &'static str,
    /// The replacement, or `None` if the values are kept.
    pub expression: Option<Expr>,
}

/// Returns the text after `keywords`, in any case and with any white space between them.
fn after_keywords<'a>(label: &'a str, keywords: &str) -> Option<&'a str> {
    keywords.split(' ').try_fold(label, |rest, keyword| {
        let (word, rest) = rest.trim_start().split_at_checked(keyword.len())?;
        let is_whole = !rest.starts_with(|c: char| c.is_alphanumeric() || c == '_');
        (is_whole && word.eq_ignore_ascii_case(keyword)).then_some(rest)
    })
}

impl MaskingRule {
    /// Parses a label. An error has no position, because the label is only a part of its statement.
    pub fn parse(label: &str) -> Result<MaskingRule, SyntaxError> {
        if after_keywords(label, NOT_MASKED).is_some_and(|rest| rest.trim().is_empty()) {
            return Ok(MaskingRule { keywords: NOT_MASKED, expression: None });
        }
        for keywords in WITH_EXPRESSION {
            if let Some(text) = after_keywords(label, keywords) {
                let expression = parse_expression(text).map_err(|error| SyntaxError { at: None, ..error })?;
                return Ok(MaskingRule { keywords, expression: Some(expression) });
            }
        }
        Err(SyntaxError {
            message: format!("\"{label}\" is not a valid label for a column"),
            code: SyntaxErrorCode::Syntax,
            at: None,
            hint: Some(
                "Write MASKED WITH FUNCTION expression, MASKED WITH VALUE expression or NOT MASKED."
                    .to_owned(),
            ),
        })
    }
}

impl Display for MaskingRule {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(self.keywords)?;
        self.expression.iter().try_for_each(|expression| write!(f, " {expression}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_is_keywords_and_at_most_one_expression() {
        let parsed = |label: &str| MaskingRule::parse(label).ok().map(|rule| rule.to_string());
        assert_eq!(parsed(" not\n masked ").as_deref(), Some("NOT MASKED"));
        assert_eq!(parsed("Masked With Value$$a$$ -- why").as_deref(), Some("MASKED WITH VALUE 'a'"));
        for wrong in
            ["", "MASKED", "NOT MASKED 1", "MASKED WITH VALUES", "MASKED WITH VALUE 1; SELECT 2", "ééé"]
        {
            assert_eq!(parsed(wrong), None, "{wrong}");
        }
    }
}
