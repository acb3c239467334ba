//! jsonpath predicates, which evaluate to true or false, or to unknown after a suppressed error.

use smallvec::smallvec;

use super::Expr;
use super::arithmetic::suppressed_to_none;
use super::eval::{Items, Outcome, PathEvaluation, Scope, Value};
use crate::Comparison;
use crate::json::{Json, compare_numbers};

impl<'a> PathEvaluation<'a> {
    /// Evaluates a predicate. `None` means unknown.
    pub(super) fn evaluate_predicate(
        &self,
        condition: &'a Expr,
        scope: Scope<'_, 'a>,
    ) -> Outcome<Option<bool>> {
        match condition {
            Expr::And(all) => self.joined(all, false, scope),
            Expr::Or(all) => self.joined(all, true, scope),
            Expr::Not(of) => Ok(self.evaluate_predicate(of, scope)?.map(|is_so| !is_so)),
            Expr::IsUnknown(of) => Ok(Some(self.evaluate_predicate(of, scope)?.is_none())),
            Expr::Exists(of) => suppressed_to_none(self.yields_any(of, scope.quiet())),
            Expr::Compare(op, pair) => {
                let rights = suppressed_to_none(self.values(&pair.1, true, scope.quiet()));
                self.any_of(&pair.0, rights, scope, |a, b| self.compare(*op, a, b))
            }
            Expr::StartsWith(pair) => {
                let starts = suppressed_to_none(self.values(&pair.1, false, scope.quiet()));
                self.any_of(&pair.0, starts, scope, |text, start| {
                    Ok(match (text.json(), start.json()) {
                        (Some(Json::String(text)), Some(Json::String(start))) => {
                            Some(text.starts_with(start))
                        }
                        _ => None,
                    })
                })
            }
            Expr::LikeRegex(of, pattern) => {
                let one = Ok(Some(smallvec![Value::Part(Json::Null)]));
                self.any_of(of, one, scope, |text, _| {
                    Ok(match text.json() {
                        Some(Json::String(text)) => Some(pattern.regex.is_match(text)?),
                        _ => None,
                    })
                })
            }
            // Unreachable: the parser accepts no other expression as a predicate.
            _ => Ok(None),
        }
    }

    /// Evaluates `&&` (`decisive` is false) or `||` (`decisive` is true), stopping at the first operand that equals `decisive`.
    fn joined(&self, all: &'a [Expr], decisive: bool, scope: Scope<'_, 'a>) -> Outcome<Option<bool>> {
        let mut result = Some(!decisive);
        for part in all {
            match self.evaluate_predicate(part, scope)? {
                Some(is_so) if is_so == decisive => return Ok(Some(decisive)),
                Some(_) => {}
                None => result = None,
            }
        }
        Ok(result)
    }

    /// Whether `test` holds for any pair of items (`executePredicate`). Strict mode must examine all pairs.
    fn any_of(
        &self,
        lefts: &'a Expr,
        rights: Outcome<Option<Items<'a>>>,
        scope: Scope<'_, 'a>,
        test: impl Fn(&Value<'a>, &Value<'a>) -> Outcome<Option<bool>>,
    ) -> Outcome<Option<bool>> {
        let Some(lefts) = suppressed_to_none(self.values(lefts, true, scope.quiet()))? else {
            return Ok(None);
        };
        let Some(rights) = rights? else { return Ok(None) };
        let (mut found, mut unknown) = (false, false);
        for left in &lefts {
            for right in &rights {
                match test(left, right)? {
                    None if !self.is_lax() => return Ok(None),
                    None => unknown = true,
                    Some(true) if self.is_lax() => return Ok(Some(true)),
                    Some(true) => found = true,
                    Some(false) => {}
                }
            }
        }
        Ok(if !found && unknown { None } else { Some(found) })
    }

    fn compare(&self, op: Comparison, a: &Value<'a>, b: &Value<'a>) -> Outcome<Option<bool>> {
        let order = match (a, b) {
            (Value::Time(a), Value::Time(b)) => match self.compare_times(a, b)? {
                Some(order) => order,
                None => return Ok(None),
            },
            _ => match (a.json(), b.json()) {
                (Some(Json::Null), Some(Json::Null)) => std::cmp::Ordering::Equal,
                (Some(Json::Null), _) | (_, Some(Json::Null)) => return Ok(Some(op == Comparison::Ne)),
                (Some(Json::Bool(a)), Some(Json::Bool(b))) => a.cmp(&b),
                (Some(Json::Number(a)), Some(Json::Number(b))) => compare_numbers(a, b),
                (Some(Json::String(a)), Some(Json::String(b))) => a.cmp(b),
                _ => return Ok(None),
            },
        };
        Ok(Some(op.is_satisfied_by(order)))
    }
}
