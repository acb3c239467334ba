//! jsonpath evaluation. Items flow one at a time through the accessors into a [`Sink`], which can halt the flow, so an existence
//! check stops at the first result.

use smallvec::{SmallVec, smallvec};

use super::arithmetic::Operand;
use super::method::DateTimeItem;
use super::{Accessor, Expr, JsonPath, Method};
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

/// The result of evaluating an operand or a predicate.
pub(super) type Outcome<T> = Result<T, EvalError>;

/// The reason why items stopped flowing before the last one.
pub(super) enum Halt {
    /// An item has reached [`Sink::First`].
    Satisfied,
    Failed(EvalError),
}

impl<E: Into<EvalError>> From<E> for Halt {
    fn from(error: E) -> Halt {
        Halt::Failed(error.into())
    }
}

/// The result of sending items towards a sink.
pub(super) type Flow = Result<(), Halt>;

/// The items of an expression. Most operands of a predicate have one.
pub(super) type Items<'a> = SmallVec<[Value<'a>; 2]>;

/// The receiver of the items that have passed all accessors.
pub(super) enum Sink<'o, 'a> {
    /// Halts at the first item.
    First,
    All(&'o mut Items<'a>),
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

    /// Handles an accessor that does not fit its item. A lenient scope goes on without a result.
    fn misfit(&self, sqlstate: &'static str, message: impl std::fmt::Display) -> Flow {
        if self.lenient {
            Ok(())
        } else {
            Err(self.raise_or_suppress(sqlstate, || message.to_string()).into())
        }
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
        let mut values = Items::new();
        let any = match wanted {
            ResultMode::Any if self.is_lax() => self.yields_any(&self.path.root, scope),
            _ => self.collect(&self.path.root, scope, &mut values).map(|()| !values.is_empty()),
        };
        let any = match any {
            Err(EvalError::Suppressed) => None,
            Err(EvalError::Error(error)) => return Err(error),
            Ok(any) => Some(any),
        };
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
        let (whole, mut values) = (Value::Part(self.root), Items::new());
        if let Err(EvalError::Error(error)) =
            self.collect(&self.path.root, self.first_scope(&whole)?, &mut values)
        {
            return Err(error);
        }
        let one = match &values[..] {
            [one] => one.json(),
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

    /// Appends the items of an expression to `items`. After an error, those found before it remain.
    fn collect(&self, expr: &'a Expr, scope: Scope<'_, 'a>, items: &mut Items<'a>) -> Outcome<()> {
        match self.run(expr, &[], scope, &mut Sink::All(items)) {
            Err(Halt::Failed(error)) => Err(error),
            Ok(()) | Err(Halt::Satisfied) => Ok(()),
        }
    }

    /// Evaluates `expr` and applies the accessors in `rest` to each resulting item.
    fn run(
        &self,
        expr: &'a Expr,
        rest: &'a [Accessor],
        scope: Scope<'_, 'a>,
        out: &mut Sink<'_, 'a>,
    ) -> Flow {
        let value = match expr {
            Expr::Root => Value::Part(self.root),
            Expr::Current => scope.current.clone(),
            Expr::Literal(json) => Value::Part(json.root()),
            Expr::Last => {
                let len = scope.len.unwrap_or_default() as i64;
                Value::Part(Json::Number(Number::Integer(len - 1)))
            }
            Expr::Variable(name) => match self.variables {
                Json::Object(members)
                    if members.get(name).is_none()
                        && let Some(passed) = members.get(&super::JsonPath::datetime_variable(name)) =>
                {
                    match passed {
                        Json::String(text) => {
                            Value::Time(Box::new(self.iso_item(text).ok_or_else(|| {
                                SqlError::new(
                                    "22031",
                                    format!("datetime format is not recognized: \"{text}\""),
                                )
                            })?))
                        }
                        null => Value::Part(null),
                    }
                }
                Json::Object(members) => Value::Part(members.get(name).ok_or_else(|| {
                    SqlError::new("42704", format!("could not find jsonpath variable \"{name}\""))
                })?),
                _ => Value::Part(Json::Null),
            },
            Expr::Path(start, steps) => return self.run(start, steps, scope, out),
            Expr::Sign(is_minus, of) => {
                // An existence check skips non-numeric items instead of failing, because it needs to find only one number.
                let skips = rest.is_empty() && matches!(out, Sink::First);
                let signed =
                    self.values(of, true, scope)?.into_iter().map(|n| self.signed(*is_minus, n, scope));
                return signed
                    .filter(|n| n.is_ok() || !skips)
                    .try_for_each(|n| self.next(n?, rest, scope, out));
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
                let mut items = Items::new();
                self.collect(expr, scope, &mut items)?;
                items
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
    pub(super) fn yields_any(&self, expr: &'a Expr, scope: Scope<'_, 'a>) -> Outcome<bool> {
        // A strict path must be evaluated completely, because a later item may raise an error.
        if !self.is_lax() {
            return self.values(expr, false, scope).map(|values| !values.is_empty());
        }
        match self.run(expr, &[], scope, &mut Sink::First) {
            Ok(()) => Ok(false),
            Err(Halt::Satisfied) => Ok(true),
            Err(Halt::Failed(error)) => Err(error),
        }
    }

    /// Passes an item to the remaining accessors, or to the sink if there are none.
    fn next(
        &self,
        value: Value<'a>,
        rest: &'a [Accessor],
        scope: Scope<'_, 'a>,
        out: &mut Sink<'_, 'a>,
    ) -> Flow {
        sextant_resources::checkpoint();
        let Some((step, rest)) = rest.split_first() else {
            let Sink::All(items) = out else { return Err(Halt::Satisfied) };
            items.push(value);
            return Ok(());
        };
        match value {
            Value::Part(Json::Array(items)) if self.is_lax() && applies_to_elements(step) => {
                items.iter().try_for_each(|item| self.step(step, rest, Value::Part(item), scope, out))
            }
            value => self.step(step, rest, value, scope, out),
        }
    }

    /// Applies one accessor to an item.
    fn step(
        &self,
        step: &'a Accessor,
        rest: &'a [Accessor],
        value: Value<'a>,
        scope: Scope<'_, 'a>,
        out: &mut Sink<'_, 'a>,
    ) -> Flow {
        sextant_resources::checkpoint();
        let mut pass = |value: Value<'a>| self.next(value, rest, scope, out);
        match (step, &value) {
            (Accessor::Key(name), Value::Part(Json::Object(members))) => match members.get(name) {
                Some(member) => pass(Value::Part(member)),
                None => scope.misfit("2203A", format_args!("JSON object does not contain key \"{name}\"")),
            },
            (Accessor::Key(_), _) => {
                scope.misfit("2203A", "jsonpath member accessor can only be applied to an object")
            }
            (Accessor::AnyKey, Value::Part(Json::Object(members))) => {
                members.iter().try_for_each(|(_, member)| pass(Value::Part(member)))
            }
            (Accessor::AnyKey, _) => {
                scope.misfit("2203C", "jsonpath wildcard member accessor can only be applied to an object")
            }
            (Accessor::AnyElement, Value::Part(Json::Array(items))) => {
                items.iter().map(Value::Part).try_for_each(pass)
            }
            (Accessor::AnyElement, _) if self.is_lax() => pass(value),
            (Accessor::AnyElement, _) => {
                scope.misfit("22039", "jsonpath wildcard array accessor can only be applied to an array")
            }
            (Accessor::Elements(subscripts), Value::Part(Json::Array(items))) => {
                let element = |n| Value::Part(items.get(n).unwrap_or(Json::Null));
                self.for_each_position(subscripts, items.len(), scope, |n| pass(element(n)))
            }
            // In lax mode, a non-array is treated as a one-element array.
            (Accessor::Elements(subscripts), _) if self.is_lax() => {
                self.for_each_position(subscripts, 1, scope, |_| pass(value.clone()))
            }
            (Accessor::Elements(_), _) => {
                scope.misfit("22039", "jsonpath array accessor can only be applied to an array")
            }
            (Accessor::Any(from, to), _) => {
                let scope = Scope { lenient: true, ..scope };
                let (from, to) = (from.unwrap_or(u32::MAX), to.unwrap_or(u32::MAX));
                // `.**{last}` selects the scalars at any depth below the item.
                let wants_leaves = from == u32::MAX && to == u32::MAX;
                let Value::Part(json) = value else {
                    return if from == 0 { self.next(value, rest, scope, out) } else { Ok(()) };
                };
                descendants(json, to)
                    .filter(|(depth, json)| {
                        *depth >= from || wants_leaves && *depth > 0 && !json.is_container()
                    })
                    .try_for_each(|(_, json)| self.next(Value::Part(json), rest, scope, out))
            }
            (Accessor::Filter(condition), _) => {
                match self.evaluate_predicate(condition, scope.with_current(&value))? {
                    Some(true) => pass(value),
                    _ => Ok(()),
                }
            }
            (Accessor::Method(Method::KeyValue), _) => self.key_values(&value, rest, scope, out),
            (Accessor::Method(method), _) => pass(self.method(*method, &value, scope)?),
            (Accessor::Convert(conversion, arguments), _) => {
                pass(self.convert(*conversion, arguments, &value, scope)?)
            }
            (Accessor::Datetime(template), _) => pass(self.datetime(template.as_deref(), &value, scope)?),
        }
    }

    /// Visits the positions that subscripts such as `[1, 2 to last]` select in an array of `len` elements.
    fn for_each_position(
        &self,
        subscripts: &'a [(Expr, Option<Expr>)],
        len: usize,
        scope: Scope<'_, 'a>,
        mut visit: impl FnMut(usize) -> Flow,
    ) -> Flow {
        let (inner, len) = (Scope { len: Some(len), ..scope }, len as i64);
        subscripts.iter().try_for_each(|(from, to)| {
            let from = self.subscript(from, inner)?;
            let to = to.as_ref().map_or(Ok(from), |to| self.subscript(to, inner))?;
            if !(0 <= from && from <= to && to < len) {
                scope.misfit("22033", "jsonpath array subscript is out of bounds")?;
            }
            (from.max(0)..len.min(to + 1)).try_for_each(|n| visit(n as usize))
        })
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
        out: &mut Sink<'_, 'a>,
    ) -> Flow {
        if rest.is_empty() {
            return self.next(Value::Computed(made), rest, scope, out);
        }
        search_computed(self, &made, rest, scope, out)
    }
}

/// Whether an accessor in lax mode applies to the elements of an array instead of the array.
fn applies_to_elements(step: &Accessor) -> bool {
    match step {
        Accessor::Method(method) => !matches!(method, Method::Size | Method::Type),
        Accessor::Key(_)
        | Accessor::AnyKey
        | Accessor::Filter(_)
        | Accessor::Datetime(_)
        | Accessor::Convert(..) => true,
        Accessor::AnyElement | Accessor::Elements(_) | Accessor::Any(..) => false,
    }
}

/// Returns a value and all values within it down to `depth_max`, in document order and each with its depth.
fn descendants(json: Json<'_>, depth_max: u32) -> impl Iterator<Item = (u32, Json<'_>)> {
    let mut pending = vec![(0, json)];
    std::iter::from_fn(move || {
        sextant_resources::checkpoint();
        let (depth, json) = pending.pop()?;
        let start = pending.len();
        match json {
            _ if depth == depth_max => {}
            Json::Array(items) => pending.extend(items.iter().map(|item| (depth + 1, item))),
            Json::Object(members) => pending.extend(members.iter().map(|(_, member)| (depth + 1, member))),
            _ => {}
        }
        pending[start..].reverse();
        Some((depth, json))
    })
}

/// Evaluates accessors on a temporary value, and copies the results so that they outlive it.
fn search_computed<'m, 'a: 'm>(
    run: &PathEvaluation<'a>,
    made: &'m Jsonb,
    rest: &'m [Accessor],
    scope: Scope<'_, 'a>,
    out: &mut Sink<'_, 'a>,
) -> Flow {
    let run: &PathEvaluation<'m> = run;
    let Sink::All(all) = out else {
        return run.next(Value::Part(made.root()), rest, scope, &mut Sink::First);
    };
    let mut found: Items<'m> = Items::new();
    run.next(Value::Part(made.root()), rest, scope, &mut Sink::All(&mut found))?;
    for value in found {
        all.push(match value {
            Value::Time(moment) => Value::Time(moment),
            other => Value::Computed(other.into_jsonb()?),
        });
    }
    Ok(())
}

fn not_a_number(scope: Scope<'_, '_>) -> EvalError {
    scope.raise_or_suppress("22033", || "jsonpath array subscript is not a single numeric value".to_owned())
}
