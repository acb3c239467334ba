//! jsonpath evaluation (`jsonpath_exec.c`). Each accessor passes its items directly to the next, so an existence check can stop at
//! the first result.

use smallvec::{SmallVec, smallvec};

use super::arithmetic::Operand;
use super::method::DateTimeItem;
use super::{Accessor, Expr, JsonPath};
use crate::json::{Json, Jsonb, Node, Number};
use crate::{FormatContext, Numeric, SqlError, SqlResult};

/// One evaluation of a jsonpath against a jsonb value.
pub(crate) struct PathEvaluation<'a> {
    pub(crate) path: &'a JsonPath,
    pub(crate) root: Json<'a>,
    /// The `vars` object, which holds the values of the path's variables.
    pub(crate) variables: Json<'a>,
    /// Whether to suppress structural, type, numeric and datetime errors (the `silent` argument).
    pub(crate) silent: bool,
    /// Whether values with and without a time zone may be compared, using the session's zone (the `_tz` functions).
    pub(crate) zoned: bool,
    pub(crate) formatting: FormatContext<'a>,
}

/// How much of the result the caller needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ResultMode {
    /// Only whether any item matches.
    Any,
    /// All matching items.
    All,
    /// All matching items, with dates and times as SQL prints them instead of in ISO 8601 format.
    AllWithSqlTimes,
}

/// A SQL/JSON item: part of the input, a computed value, or a datetime.
#[derive(Debug, Clone)]
pub(super) enum Value<'a> {
    Part(Json<'a>),
    Computed(Jsonb),
    Time(Box<DateTimeItem>),
}

impl<'a> Value<'a> {
    pub(super) fn number(n: Numeric) -> SqlResult<Value<'a>> {
        Node::Number(n).encode().map(Value::Computed)
    }

    pub(super) fn string(text: &str) -> SqlResult<Value<'a>> {
        Node::String(text.into()).encode().map(Value::Computed)
    }

    /// Returns the item as JSON, or `None` for a datetime.
    pub(super) fn json(&self) -> Option<Json<'_>> {
        match self {
            Value::Part(json) => Some(*json),
            Value::Computed(json) => Some(json.root()),
            Value::Time(_) => None,
        }
    }

    fn into_jsonb(self) -> SqlResult<Jsonb> {
        match self {
            Value::Part(json) => Node::from(json).encode(),
            Value::Computed(json) => Ok(json),
            Value::Time(moment) => Node::String(moment.text.as_str().into()).encode(),
        }
    }
}

/// The reason why evaluation stopped early.
#[derive(Debug)]
pub(super) enum EvalError {
    /// A suppressed error: the data does not match the path, in a context that does not raise errors.
    Suppressed,
    Error(SqlError),
}

impl From<SqlError> for EvalError {
    fn from(error: SqlError) -> EvalError {
        EvalError::Error(error)
    }
}

/// The result of an evaluation step. By default, the value is whether any item was found.
pub(super) type Outcome<T = bool> = Result<T, EvalError>;

/// The items of an expression. Most operands of a predicate have one.
pub(super) type Items<'a> = SmallVec<[Value<'a>; 2]>;

/// The collected result items, or `None` if only their existence matters.
pub(super) struct Found<'a>(Option<Items<'a>>);

impl Found<'_> {
    /// Whether evaluation can stop, because an item was found and only existence matters.
    fn is_enough(&self, found: bool) -> bool {
        found && self.0.is_none()
    }
}

/// The evaluation context at one point in the path.
#[derive(Clone, Copy)]
pub(super) struct Scope<'s, 'a> {
    /// The current item, `@`.
    current: &'s Value<'a>,
    /// The length of the array being subscripted, which defines `last`.
    len: Option<usize>,
    /// Whether missing object members and array elements are ignored rather than treated as errors.
    lenient: bool,
    /// Whether a mismatch between the data and the path raises a SQL error.
    pub(super) throws: bool,
}

impl<'s, 'a> Scope<'s, 'a> {
    /// Returns a scope that suppresses errors, so that a mismatch makes a predicate unknown.
    pub(super) fn quiet(self) -> Scope<'s, 'a> {
        Scope { throws: false, ..self }
    }

    pub(super) fn with_current(self, current: &'s Value<'a>) -> Scope<'s, 'a> {
        Scope { current, ..self }
    }

    pub(super) fn raise_or_suppress(
        &self,
        sqlstate: &'static str,
        message: impl FnOnce() -> String,
    ) -> EvalError {
        if self.throws { EvalError::Error(SqlError::new(sqlstate, message())) } else { EvalError::Suppressed }
    }

    /// Raises or suppresses an existing error, depending on `throws`.
    pub(super) fn failed(&self, error: SqlError) -> EvalError {
        if self.throws { EvalError::Error(error) } else { EvalError::Suppressed }
    }
}

impl<'a> PathEvaluation<'a> {
    /// Evaluates the path. Returns whether any item matched, and the list of matching items. With [`ResultMode::Any`], the list
    /// may be incomplete. After a suppressed error, the first value is `None` and the list holds the items found so far.
    pub(crate) fn search(&self, wanted: ResultMode) -> SqlResult<(Option<bool>, Vec<Jsonb>)> {
        let whole = Value::Part(self.root);
        let scope = self.first_scope(&whole)?;
        // A strict path must be evaluated completely, because a later item may raise an error.
        let all = wanted != ResultMode::Any || self.path.strict;
        let mut found = Found(all.then(Items::new));
        let any = match self.run(&self.path.root, &[], scope, &mut found) {
            Err(EvalError::Suppressed) => None,
            Err(EvalError::Error(error)) => return Err(error),
            Ok(any) => Some(any),
        };
        let values = found.0.unwrap_or_default();
        let any = any.map(|any| if all { !values.is_empty() } else { any });
        let encode = |value: Value<'_>| match value {
            Value::Time(moment) if wanted == ResultMode::AllWithSqlTimes => {
                Node::String(moment.sql_text(&self.formatting).as_str().into()).encode()
            }
            value => value.into_jsonb(),
        };
        Ok((any, values.into_iter().map(encode).collect::<SqlResult<_>>()?))
    }

    fn first_scope<'s>(&self, whole: &'s Value<'a>) -> SqlResult<Scope<'s, 'a>> {
        if !matches!(self.variables, Json::Object(_)) {
            let detail = "Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.";
            return Err(SqlError::new("22023", "\"vars\" argument is not an object").detail(detail));
        }
        Ok(Scope { current: whole, len: None, lenient: !self.path.strict, throws: !self.silent })
    }

    /// Whether the path yields any item. Returns `None` after a suppressed error.
    pub(crate) fn exists(&self) -> SqlResult<Option<bool>> {
        let whole = Value::Part(self.root);
        match self.yields_any(&self.path.root, self.first_scope(&whole)?) {
            Ok(any) => Ok(Some(any)),
            Err(EvalError::Suppressed) => Ok(None),
            Err(EvalError::Error(error)) => Err(error),
        }
    }

    /// Returns the single Boolean that the path yields, or `None` for unknown.
    pub(crate) fn matches(&self) -> SqlResult<Option<bool>> {
        let (whole, mut found) = (Value::Part(self.root), Found(Some(Items::new())));
        if let Err(EvalError::Error(error)) =
            self.run(&self.path.root, &[], self.first_scope(&whole)?, &mut found)
        {
            return Err(error);
        }
        let one = match found.0.as_deref() {
            Some([one]) => one.json(),
            _ => None,
        };
        match one {
            Some(Json::Bool(is_so)) => Ok(Some(is_so)),
            Some(Json::Null) => Ok(None),
            _ if self.silent => Ok(None),
            _ => Err(SqlError::new("22038", "single boolean result is expected")),
        }
    }

    pub(super) fn is_lax(&self) -> bool {
        !self.path.strict
    }

    /// Evaluates `expr` and applies the accessors in `rest` to each resulting item.
    pub(super) fn run(
        &self,
        expr: &'a Expr,
        rest: &'a [Accessor],
        scope: Scope<'_, 'a>,
        out: &mut Found<'a>,
    ) -> Outcome {
        let value = match expr {
            Expr::Root => Value::Part(self.root),
            Expr::Current => scope.current.clone(),
            Expr::Literal(json) => Value::Part(json.root()),
            Expr::Last => {
                let len = scope.len.unwrap_or_default() as i64;
                Value::Part(Json::Number(Number::Integer(len - 1)))
            }
            Expr::Variable(name) => match self.variables {
                Json::Object(members) => Value::Part(members.get(name).ok_or_else(|| {
                    SqlError::new("42704", format!("could not find jsonpath variable \"{name}\""))
                })?),
                _ => Value::Part(Json::Null),
            },
            Expr::Path(start, steps) => return self.run(start, steps, scope, out),
            Expr::Sign(is_minus, of) => {
                let mut any = false;
                for value in self.values(of, true, scope)? {
                    let signed = match self.signed(*is_minus, value, scope) {
                        // An existence check skips non-numeric items instead of failing, because it needs to find only one
                        // number.
                        Err(_) if rest.is_empty() && out.0.is_none() => continue,
                        signed => signed?,
                    };
                    any |= self.next(signed, rest, scope, out)?;
                    if out.is_enough(any) {
                        break;
                    }
                }
                return Ok(any);
            }
            Expr::Arithmetic(op, pair) => {
                let (left, right) = (Operand::Left, Operand::Right);
                let a = self.operand(&pair.0, *op, left, scope)?;
                let b = self.operand(&pair.1, *op, right, scope)?;
                Value::number(op.apply(&a, &b).map_err(|error| scope.failed(error))?)?
            }
            condition => match self.evaluate_predicate(condition, scope)? {
                Some(is_so) => Value::Part(Json::Bool(is_so)),
                None => Value::Part(Json::Null),
            },
        };
        self.next(value, rest, scope, out)
    }

    /// Collects all items of an expression. With `opened`, arrays are unwrapped in lax mode.
    pub(super) fn values(&self, expr: &'a Expr, opened: bool, scope: Scope<'_, 'a>) -> Outcome<Items<'a>> {
        let values: Items<'a> = match expr {
            Expr::Literal(json) => return Ok(smallvec![Value::Part(json.root())]),
            Expr::Current => smallvec![scope.current.clone()],
            _ => {
                let mut found = Found(Some(Items::new()));
                self.run(expr, &[], scope, &mut found)?;
                found.0.unwrap_or_default()
            }
        };
        let is_array = |value: &Value<'_>| matches!(value.json(), Some(Json::Array(_)));
        if !opened || !self.is_lax() || !values.iter().any(is_array) {
            return Ok(values);
        }
        let mut all = Items::new();
        for value in values {
            match &value {
                Value::Part(Json::Array(items)) => all.extend(items.iter().map(Value::Part)),
                Value::Computed(json) => match json.root() {
                    Json::Array(items) => {
                        for item in items.iter() {
                            all.push(Value::Computed(Node::from(item).encode()?));
                        }
                    }
                    _ => all.push(value),
                },
                _ => all.push(value),
            }
        }
        Ok(all)
    }

    /// Whether an expression yields any item.
    pub(super) fn yields_any(&self, expr: &'a Expr, scope: Scope<'_, 'a>) -> Outcome {
        if self.is_lax() {
            return self.run(expr, &[], scope, &mut Found(None));
        }
        self.values(expr, false, scope).map(|values| !values.is_empty())
    }

    /// Passes an item to the remaining accessors, or adds it to the result if there are none.
    pub(super) fn next(
        &self,
        value: Value<'a>,
        rest: &'a [Accessor],
        scope: Scope<'_, 'a>,
        out: &mut Found<'a>,
    ) -> Outcome {
        sextant_resources::checkpoint();
        match rest {
            [] => {
                if let Some(all) = &mut out.0 {
                    all.push(value);
                }
                Ok(true)
            }
            [step, rest @ ..] => self.step(step, rest, value, self.is_lax(), scope, out),
        }
    }

    /// Calls `next` for each of several items.
    fn each(
        &self,
        values: impl Iterator<Item = Json<'a>>,
        rest: &'a [Accessor],
        scope: Scope<'_, 'a>,
        out: &mut Found<'a>,
    ) -> Outcome {
        let mut any = false;
        for value in values {
            any |= self.next(Value::Part(value), rest, scope, out)?;
            if out.is_enough(any) {
                break;
            }
        }
        Ok(any)
    }

    /// Applies one accessor to an item. With `opens`, an array is unwrapped and the accessor applies to its elements.
    fn step(
        &self,
        step: &'a Accessor,
        rest: &'a [Accessor],
        value: Value<'a>,
        opens: bool,
        scope: Scope<'_, 'a>,
        out: &mut Found<'a>,
    ) -> Outcome {
        sextant_resources::checkpoint();
        let opens_arrays = matches!(
            step,
            Accessor::Key(_)
                | Accessor::AnyKey
                | Accessor::Filter(_)
                | Accessor::Datetime(_)
                | Accessor::Method(_)
        ) && !matches!(step, Accessor::Method(super::Method::Size | super::Method::Type));
        if let (true, true, Value::Part(Json::Array(items))) = (opens, opens_arrays, &value) {
            let mut any = false;
            for item in items.iter() {
                any |= self.step(step, rest, Value::Part(item), false, scope, out)?;
                if out.is_enough(any) {
                    break;
                }
            }
            return Ok(any);
        }
        let misfit = |sqlstate: &'static str, message: &str| match scope.lenient {
            true => Ok(false),
            false => Err(scope.raise_or_suppress(sqlstate, || message.to_owned())),
        };
        match (step, &value) {
            (Accessor::Key(name), Value::Part(Json::Object(members))) => match members.get(name) {
                Some(member) => self.next(Value::Part(member), rest, scope, out),
                None if scope.lenient => Ok(false),
                None => Err(scope
                    .raise_or_suppress("2203A", || format!("JSON object does not contain key \"{name}\""))),
            },
            (Accessor::Key(_), _) => {
                misfit("2203A", "jsonpath member accessor can only be applied to an object")
            }
            (Accessor::AnyKey, Value::Part(Json::Object(members))) => {
                self.each(members.iter().map(|(_, member)| member), rest, scope, out)
            }
            (Accessor::AnyKey, _) => {
                misfit("2203C", "jsonpath wildcard member accessor can only be applied to an object")
            }
            (Accessor::AnyElement, Value::Part(Json::Array(items))) => {
                self.each(items.iter(), rest, scope, out)
            }
            (Accessor::AnyElement, _) if self.is_lax() => self.next(value, rest, scope, out),
            (Accessor::AnyElement, _) => {
                misfit("22039", "jsonpath wildcard array accessor can only be applied to an array")
            }
            (Accessor::Elements(subscripts), _) => self.elements(subscripts, rest, value, scope, out),
            (Accessor::Any(from, to), _) => {
                let levels = (from.unwrap_or(u32::MAX), to.unwrap_or(u32::MAX));
                let scope = Scope { lenient: true, ..scope };
                let mut any = levels.0 == 0 && self.next(value.clone(), rest, scope, out)?;
                if let Value::Part(json) = value
                    && !out.is_enough(any)
                {
                    any |= self.below(json, 1, levels, rest, scope, out)?;
                }
                Ok(any)
            }
            (Accessor::Filter(condition), _) => {
                match self.evaluate_predicate(condition, scope.with_current(&value))? {
                    Some(true) => self.next(value, rest, scope, out),
                    _ => Ok(false),
                }
            }
            (Accessor::Method(super::Method::KeyValue), _) => self.key_values(&value, rest, scope, out),
            (Accessor::Method(method), _) => {
                self.next(self.method(*method, &value, scope)?, rest, scope, out)
            }
            (Accessor::Datetime(template), _) => {
                let moment = self.datetime(template.as_deref(), &value, scope)?;
                self.next(moment, rest, scope, out)
            }
        }
    }

    /// Implements `.**`: visits the descendants whose depth is between `first` and `last`.
    fn below(
        &self,
        json: Json<'a>,
        level: u32,
        (first, last): (u32, u32),
        rest: &'a [Accessor],
        scope: Scope<'_, 'a>,
        out: &mut Found<'a>,
    ) -> Outcome {
        if level > last {
            return Ok(false);
        }
        let mut any = false;
        let mut visit = |inner: Json<'a>| -> Outcome {
            let is_leaf = first == u32::MAX && last == u32::MAX && !inner.is_container();
            if level >= first || is_leaf {
                any |= self.next(Value::Part(inner), rest, scope, out)?;
            }
            if !out.is_enough(any) && inner.is_container() {
                any |= self.below(inner, level + 1, (first, last), rest, scope, out)?;
            }
            Ok(out.is_enough(any))
        };
        match json {
            Json::Array(items) => {
                for item in items.iter() {
                    if visit(item)? {
                        break;
                    }
                }
            }
            Json::Object(members) => {
                for (_, member) in members.iter() {
                    if visit(member)? {
                        break;
                    }
                }
            }
            _ => {}
        }
        Ok(any)
    }

    /// Applies an array accessor such as `[1, 2 to last]`.
    fn elements(
        &self,
        subscripts: &'a [(Expr, Option<Expr>)],
        rest: &'a [Accessor],
        value: Value<'a>,
        scope: Scope<'_, 'a>,
        out: &mut Found<'a>,
    ) -> Outcome {
        let items = match &value {
            Value::Part(Json::Array(items)) => Some(*items),
            _ if self.is_lax() => None,
            _ if scope.lenient => return Ok(false),
            _ => {
                let message = "jsonpath array accessor can only be applied to an array";
                return Err(scope.raise_or_suppress("22039", || message.to_owned()));
            }
        };
        // In lax mode, a non-array is treated as a one-element array.
        let len = items.map_or(1, |items| items.len());
        let inner = Scope { len: Some(len), ..scope };
        let mut any = false;
        for (from, to) in subscripts {
            let from = self.subscript(from, inner)?;
            let to = to.as_ref().map_or(Ok(from), |to| self.subscript(to, inner))?;
            if !scope.lenient && (from < 0 || from > to || to >= len as i64) {
                return Err(scope
                    .raise_or_suppress("22033", || "jsonpath array subscript is out of bounds".to_owned()));
            }
            for n in from.max(0)..=to.min(len as i64 - 1) {
                let item = match items {
                    Some(items) => items.get(n as usize).map_or(Value::Part(Json::Null), Value::Part),
                    None => value.clone(),
                };
                any |= self.next(item, rest, scope, out)?;
                if out.is_enough(any) {
                    return Ok(true);
                }
            }
        }
        Ok(any)
    }

    fn subscript(&self, expr: &'a Expr, scope: Scope<'_, 'a>) -> Outcome<i64> {
        let values = self.values(expr, false, scope)?;
        let [value] = &values[..] else { return Err(not_a_number(scope)) };
        let Some(Json::Number(n)) = value.json() else { return Err(not_a_number(scope)) };
        let whole = match n {
            Number::Integer(n) => Some(n),
            n => n.numeric().trunc(0).to_i64(),
        };
        let whole = whole.filter(|n| i32::try_from(*n).is_ok());
        whole.ok_or_else(|| {
            scope.raise_or_suppress("22033", || "jsonpath array subscript is out of integer range".to_owned())
        })
    }

    /// Applies the remaining accessors to a value that was computed during evaluation.
    pub(super) fn next_in_computed(
        &self,
        made: Jsonb,
        rest: &'a [Accessor],
        scope: Scope<'_, 'a>,
        out: &mut Found<'a>,
    ) -> Outcome {
        if rest.is_empty() {
            return self.next(Value::Computed(made), rest, scope, out);
        }
        search_computed(self, &made, rest, scope, out)
    }
}

/// Evaluates accessors on a temporary value, and copies the results so that they outlive it.
fn search_computed<'m, 'a: 'm>(
    run: &PathEvaluation<'a>,
    made: &'m Jsonb,
    rest: &'m [Accessor],
    scope: Scope<'_, 'a>,
    out: &mut Found<'a>,
) -> Outcome {
    let run: &PathEvaluation<'m> = run;
    let mut found: Found<'m> = Found(out.0.is_some().then(Items::new));
    let any = run.next(Value::Part(made.root()), rest, scope, &mut found)?;
    if let Some(all) = &mut out.0 {
        for value in found.0.into_iter().flatten() {
            all.push(match value {
                Value::Time(moment) => Value::Time(moment),
                other => Value::Computed(other.into_jsonb()?),
            });
        }
    }
    Ok(any)
}

fn not_a_number(scope: Scope<'_, '_>) -> EvalError {
    scope.raise_or_suppress("22033", || "jsonpath array subscript is not a single numeric value".to_owned())
}
