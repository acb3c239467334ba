//! Bound, typed expressions and their evaluation. Every operator and function is already resolved to a Rust function, so
//! evaluation needs no lookups. Evaluation is synchronous and borrows values where it can.
//!
//! | module | job |
//! | --- | --- |
//! | `rel` | the logical query tree, which an expression contains as a subquery |
//! | `aggregates` | built-in aggregates and window functions |
//! | `function`, `overloads`, `patterns`, `pure_call`, `set_returning` | calls of built-in functions |
//! | `routine`, `large_object`, `volatile_memo`, `subquery_result` | calls that the executor performs |
//! | `domain`, `in_list`, `quantified`, `switch` | the evaluation of single constructs |
//! | `walk`, `clone`, `implies`, `index_meaning`, `show` | traversal, analysis and printing |
//! | `immutable` | evaluation without a session |
//! | `row_codec`, `sort_key` | the encoding and order of rows |

pub mod aggregates;
mod clone;
mod domain;
mod function;
pub mod immutable;
mod implies;
mod in_list;
mod index_meaning;
mod large_object;
mod overloads;
mod patterns;
mod pure_call;
mod quantified;
pub mod rel;
mod routine;
pub mod row_codec;
mod set_returning;
mod show;
mod sort_key;
mod subquery_result;
mod switch;
pub mod volatile_memo;
mod walk;

use std::borrow::Cow;
use std::cell::RefCell;
use std::cmp::Ordering;
use std::sync::Arc;
use std::time::Duration;

pub use domain::DomainConstraints;
pub use function::{Function, FunctionImpl, SESSION_ARGUMENT_BYTES, SessionBody};
pub use implies::implies;
pub use in_list::{HashedInListCache, InListId, InListItems};
pub use index_meaning::{has_alike_functions, is_printed_with_floats, means_the_same};
pub use large_object::LargeObjectOp;
pub use overloads::{has_extension_type, of_extensions, of_values, resolve_overload};
pub use patterns::{ILIKE, LIKE, MATCH, MATCH_ANY_CASE};
pub use pure_call::pure_part;
pub use routine::{Callee, InputCollation, RoutineCall};
pub use row_codec::encode_values;
pub use set_returning::{ColumnMapping, FunctionScanItem, RowsSource, SetReturningCall};
use sextant_catalog::{
    CatalogSnapshot, NameResolver, ObjectAddress, PrivilegeSet, Relation, SequenceInfo, TableInfo,
};
use sextant_pages::btree::Tree;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::AdvisoryLockRequest;
use sextant_values::functions::CallContext;
use sextant_values::operators::{Binary, Unary};
pub use sextant_values::{Comparison, cast};
use sextant_values::{Datum, EnumType, FormatContext, RowShape, SqlError, SqlResult, SqlType, compare};
pub use sort_key::SortKey;
pub use subquery_result::{SubqueryResult, SubqueryValueSet, SubqueryValueSetBuilder};
pub use switch::{Arm, SimpleCase};
pub use volatile_memo::{
    ASSIGNED_XID_MEMO_KEY, CURRENT_SNAPSHOT_MEMO_KEY, EXPORT_SNAPSHOT_MEMO_KEY, VolatileMemo, crypt_memo_key,
    large_object_memo_key, next_value, sequence_position, set_value, transaction_status_memo_key,
};
pub use walk::is_printed_as_name;

use self::rel::{CorrelatedSubquery, SubPlan};

/// A bound expression over the columns of an input row.
#[derive(Debug)]
pub enum Expr {
    Const(Datum),
    /// A column of the input row.
    Column(usize),
    /// A statement parameter (0-based).
    Param(usize),
    /// An aggregate of the query (0-based). It is replaced by a column reference before planning.
    Aggregate(usize),
    /// A set-returning function in the select list (0-based). It is replaced by a column reference before planning.
    SetReturning(usize),
    /// A window function of the query (0-based). It is replaced by a column reference before planning.
    Window(usize),
    /// `GROUPING(...)` over grouping expressions. It is replaced by a column reference before planning.
    Grouping(Vec<Expr>),
    /// An outer reference: an argument (0-based) of the enclosing correlated subquery.
    Outer(usize),
    /// The value of a correlated subquery.
    SubPlan(Box<SubPlan>),
    /// The value of an uncorrelated subquery (0-based), which runs before the statement.
    Subquery(usize),
    Unary(&'static Unary, Box<Expr>),
    Binary(&'static Binary, Box<(Expr, Expr)>),
    Compare(Comparison, SqlType, Box<(Expr, Expr)>),
    /// `IS [NOT] DISTINCT FROM`. The flag is true for NOT.
    Distinct(bool, SqlType, Box<(Expr, Expr)>),
    And(Vec<Expr>),
    Or(Vec<Expr>),
    Not(Box<Expr>),
    /// `IS [NOT] NULL`. The flag is true for NOT.
    IsNull(bool, Box<Expr>),
    /// `IS [NOT] TRUE` or `IS [NOT] FALSE`: the value to test for, and whether the test is negated.
    IsBool(bool, bool, Box<Expr>),
    /// `[NOT] IN (list)`: the operand, the list, the comparison type, and whether the test is negated.
    In(Box<Expr>, InListItems, SqlType, bool),
    /// `[NOT] IN` over an uncorrelated subquery: the operand, the subquery's index, the comparison type, and whether the test is
    /// negated.
    InSubquery(Box<Expr>, usize, SqlType, bool),
    Case(Vec<(Expr, Expr)>, Box<Expr>),
    /// A CASE whose operand must be evaluated only once.
    Switch(Box<SimpleCase>),
    Coalesce(Vec<Expr>),
    /// GREATEST if the flag is true, otherwise LEAST.
    MinMax(bool, SqlType, Vec<Expr>),
    Cast(Box<Cast>),
    Call(Box<Call>),
    /// A call of a user-defined routine.
    Routine(Box<RoutineCall>),
    /// An ANY or ALL comparison with an array.
    Quantified(Box<Quantified>),
    /// A `ROW(...)` constructor.
    Row(Arc<RowShape>, Vec<Expr>),
    /// A field (0-based) of a composite value.
    Field(Box<Expr>, usize),
    NextVal(Arc<SequenceInfo>),
    /// A coercion to a domain, which checks the domain's constraints.
    Domain(Box<Expr>, Arc<DomainConstraints>),
}

/// A call of a built-in function or operator.
#[derive(Debug, Clone)]
pub struct Call {
    pub function: &'static Function,
    pub args: Vec<Expr>,
    /// The types of the arguments.
    pub arg_types: Vec<SqlType>,
    pub result_type: SqlType,
    /// Whether the last argument is a VARIADIC array that is expanded into separate arguments.
    pub expands_variadic: bool,
}

/// A comparison with any or all elements of an array.
#[derive(Debug, Clone)]
pub struct Quantified {
    pub in_list_id: InListId,
    pub requires_all: bool,
    /// Whether the elements are the rows of a subquery instead of an array value.
    pub is_subquery: bool,
    pub left_operand: Expr,
    pub array: Expr,
    /// The comparison, evaluated over a two-column row of the left operand and one element.
    pub comparison: Expr,
}

/// A type cast.
#[derive(Debug, Clone)]
pub struct Cast {
    pub expr: Expr,
    pub source_type: SqlType,
    pub target_type: SqlType,
    pub explicit: bool,
    /// Whether the result is only compared. A date beyond the range of timestamps then sorts after every finite timestamp.
    pub is_compared: bool,
    /// Whether the session prints the value differently from the default settings, with which index and partition keys are computed.
    pub has_session_format: bool,
    /// The target enum type, if this is a cast to an enum.
    pub enum_type: Option<Arc<EnumType>>,
}

/// The context of expression evaluation: everything an expression can read besides its input row.
pub struct EvalCx<'a> {
    pub db: Option<&'a OpenDatabase>,
    pub ctx: &'a SessionContext,
    pub params: &'a [Datum],
    /// The results of the statement's uncorrelated subqueries.
    pub subquery_results: &'a [SubqueryResult],
    /// The outer references of the correlated subquery being run.
    pub outer_values: &'a [Datum],
    /// The cached results of correlated subqueries.
    pub subplan_cache: Option<&'a dyn SubplanResults>,
    /// The lookup of catalog object names.
    pub name_resolver: NameResolver<'a>,
    /// The asynchronous call that interrupted evaluation. The caller must perform it and evaluate again.
    pub pending_call: RefCell<Option<PendingCall>>,
    /// The memoized results of the current row's volatile calls.
    pub volatile_memo: RefCell<VolatileMemo>,
}

/// The results that a running statement has cached. The executor implements this trait.
pub trait SubplanResults: Sync {
    /// Returns the result of a correlated subquery for these arguments, if it is cached and still valid.
    fn answer(&self, query: &Arc<CorrelatedSubquery>, args: &[Datum]) -> Option<Datum>;

    /// Ends the evaluation of a row, which invalidates the results of volatile subqueries.
    fn row_done(&self);

    /// Returns the hashed IN lists of the statement.
    fn value_sets(&self) -> &HashedInListCache;
}

/// An asynchronous call that the executor must perform before evaluation can be retried.
#[derive(Debug)]
pub enum PendingCall {
    /// Reserve more values of a sequence, because the reserved ones ran out.
    ReserveSequenceValues(Arc<SequenceInfo>),
    /// Load the position of a sequence, which is not cached.
    SequencePosition(Arc<SequenceInfo>),
    /// Run `setval` with this value and `is_called` flag.
    SetVal(Arc<SequenceInfo>, i64, bool),
    /// Wait for an advisory lock that another session holds.
    Lock(AdvisoryLockRequest),
    /// Sleep for `pg_sleep`.
    Sleep(Duration),
    /// Measure the size of a relation's B+trees. See [`volatile_memo::size`].
    RelationSize(u32, Vec<Tree>),
    /// Measure the size of a database.
    DatabaseSize(u32),
    /// Get the transaction's ID, assigning one if necessary.
    TransactionId,
    /// Get the transaction's ID, if one is assigned.
    TransactionIdIfAssigned,
    /// Get the statement's snapshot, for `pg_current_snapshot`.
    CurrentSnapshot,
    /// Look up the outcome of the transaction with this ID.
    TransactionStatus(u64),
    /// Export the transaction's snapshot and get the name under which other sessions can import it.
    ExportSnapshot,
    /// Run `crypt` on a password and a salt, which may take seconds.
    Crypt(String, String),
    /// Get the transaction ID with which the current statement's row versions are stamped (their `xmin`).
    WriteId,
    /// Perform a large-object operation.
    LargeObject(LargeObjectOp),
    /// Look up the transaction that wrote a row of a table.
    RowWriter(Arc<TableInfo>, i64),
    /// Run a correlated subquery with these outer values.
    Subquery(Arc<CorrelatedSubquery>, Vec<Datum>),
    /// Call a user-defined routine with these arguments.
    Routine(Arc<Callee>, Vec<Datum>),
}

impl<'a> EvalCx<'a> {
    pub fn new(db: &'a OpenDatabase, ctx: &'a SessionContext, params: &'a [Datum]) -> EvalCx<'a> {
        EvalCx { db: Some(db), params, ..EvalCx::detached(ctx) }
    }

    /// Creates a context without a database, for expressions that read only their input row.
    pub fn detached(ctx: &'a SessionContext) -> EvalCx<'a> {
        EvalCx {
            db: None,
            ctx,
            params: &[],
            subquery_results: &[],
            outer_values: &[],
            subplan_cache: None,
            name_resolver: ctx.name_resolver(),
            pending_call: RefCell::new(None),
            volatile_memo: RefCell::default(),
        }
    }

    /// Returns this context with names resolved in the catalog snapshot `view`.
    pub fn with_view(self, view: &'a CatalogSnapshot) -> EvalCx<'a> {
        let names = NameResolver::new(Some(view), &self.ctx.session().search_path);
        EvalCx { name_resolver: names.for_role(self.ctx.role()), ..self }
    }

    /// Ends the evaluation of a row and discards its memoized volatile results.
    pub fn finish_row(&self) {
        self.volatile_memo.borrow_mut().clear();
        if let Some(remembered) = self.subplan_cache {
            remembered.row_done();
        }
    }

    /// Returns the settings for converting values to and from text.
    pub fn format_context(&self) -> FormatContext<'_> {
        self.ctx.formatting(&self.name_resolver)
    }

    /// Returns the statement's catalog snapshot.
    pub fn catalog_snapshot(&self) -> SqlResult<Arc<CatalogSnapshot>> {
        match self.ctx.catalog_snapshot() {
            Some(view) => Ok(view.clone()),
            None => Ok(self.db()?.catalog.view(None)),
        }
    }

    /// Returns the catalog snapshot that system relations show. Functions that describe the objects listed
    /// there must use it too.
    pub fn visible_catalog(&self) -> SqlResult<Arc<CatalogSnapshot>> {
        self.ctx.catalog_at_snapshot().map_or_else(|| self.catalog_snapshot(), |view| Ok(view.clone()))
    }

    /// Runs `describe` with [`EvalCx::visible_catalog`] as the statement's catalog, so that a definition and the names in it match.
    pub fn with_visible_catalog<T>(&self, describe: impl FnOnce(&EvalCx<'_>) -> T) -> T {
        let Some(view) = self.ctx.catalog_at_snapshot() else { return describe(self) };
        let ctx = self.ctx.with_catalog(view.clone());
        describe(&EvalCx { db: self.db, ..EvalCx::detached(&ctx) })
    }

    /// Fails with 42501 unless the current role has one of these privileges on a routine or sequence. Statements are checked when
    /// they are bound; this also covers the expressions that DDL and PL/pgSQL evaluate.
    fn require_privilege(&self, on: ObjectAddress, any_of: PrivilegeSet) -> SqlResult<()> {
        let (Some(db), role) = (self.db, self.ctx.role()) else { return Ok(()) };
        let check = |view: &CatalogSnapshot| {
            let is_known = || match on {
                ObjectAddress::Relation(oid, _) => {
                    matches!(view.relation(oid), Some(Relation::Sequence(one)) if !view.is_identity_sequence(one))
                }
                _ => true,
            };
            match view.is_superuser(role)
                || !(view.privileges_on(role, on) & any_of).is_empty()
                || !is_known()
            {
                true => Ok(()),
                false => Err(view.permission_denied(on)),
            }
        };
        self.name_resolver.catalog_snapshot().map_or_else(|| check(&db.catalog.view(None)), check)
    }

    pub fn db(&self) -> SqlResult<&'a OpenDatabase> {
        self.db.ok_or_else(|| {
            SqlError::unsupported(
                "a function that reads the session or the database, in an index or partition key,",
            )
        })
    }

    /// Returns the value set of the uncorrelated IN subquery number `n`.
    pub fn subquery_values(&self, n: usize) -> SqlResult<&'a SubqueryValueSet> {
        match self.subquery_results.get(n) {
            Some(SubqueryResult::List(list)) => Ok(list),
            Some(SubqueryResult::Failed(error)) => Err(SqlError::clone(error)),
            _ => Err(missing_subquery_result()),
        }
    }
}

pub(crate) fn missing_subquery_result() -> SqlError {
    SqlError::internal("the result of a subquery or routine call is not available")
}

fn borrowed(datum: &Datum) -> SqlResult<Cow<'_, Datum>> {
    Ok(Cow::Borrowed(datum))
}

fn owned<'a>(datum: Datum) -> SqlResult<Cow<'a, Datum>> {
    Ok(Cow::Owned(datum))
}

fn boolean<'a>(value: Option<bool>) -> SqlResult<Cow<'a, Datum>> {
    owned(value.map_or(Datum::Null, Datum::Bool))
}

/// Compares two values like [`compare`], but rejects records whose field types turn out to differ at run time.
#[inline]
fn try_compare(a: &Datum, b: &Datum, ty: SqlType) -> SqlResult<Option<Ordering>> {
    match (a, b) {
        (Datum::Record(a), Datum::Record(b)) => a.try_compare(b).map(Some),
        _ => Ok(compare(a, b, ty)),
    }
}

impl Expr {
    /// Evaluates the expression for a row.
    pub fn eval<'a>(&'a self, row: &'a [Datum], cx: &'a EvalCx<'_>) -> SqlResult<Cow<'a, Datum>> {
        match self {
            Expr::Const(datum) => borrowed(datum),
            Expr::Column(n) => borrowed(&row[*n]),
            Expr::Param(n) => match cx.params.get(*n) {
                Some(value) => borrowed(value),
                None => {
                    let message = format!("there is no parameter ${}", n + 1);
                    Err(SqlError::new(sextant_values::sqlstate::UNDEFINED_PARAMETER, message))
                }
            },
            Expr::Aggregate(_) => {
                Err(SqlError::internal("an aggregate function was evaluated outside an aggregation node"))
            }
            Expr::Outer(n) => cx.outer_values.get(*n).map(Cow::Borrowed).ok_or_else(missing_subquery_result),
            Expr::Subquery(n) => match cx.subquery_results.get(*n) {
                Some(SubqueryResult::Value(value)) => borrowed(value),
                Some(SubqueryResult::Failed(error)) => Err(SqlError::clone(error)),
                _ => Err(missing_subquery_result()),
            },
            Expr::Unary(f, arg) => match arg.eval(row, cx)?.as_ref() {
                Datum::Null => owned(Datum::Null),
                value => owned((f.run)(value)?),
            },
            Expr::Binary(f, args) => {
                let (a, b) = (args.0.eval(row, cx)?, args.1.eval(row, cx)?);
                match (&*a, &*b) {
                    (Datum::Null, _) | (_, Datum::Null) => owned(Datum::Null),
                    (a, b) if a.estimated_bytes() + b.estimated_bytes() < SHORT_OPERAND_BYTES => {
                        owned((f.run)(a, b)?)
                    }
                    (a, b) => owned(pure_call::binary(f, cx, &[a.clone(), b.clone()])?),
                }
            }
            Expr::Compare(op, ty, args) => {
                let (a, b) = (args.0.eval(row, cx)?, args.1.eval(row, cx)?);
                let order = match (&*a, &*b) {
                    (Datum::Jsonb(_) | Datum::Array(_), _) => pure_call::compare(*ty, cx, &a, &b)?,
                    (Datum::Text(left), Datum::Text(right))
                        if left.len() + right.len() > 64 * SHORT_OPERAND_BYTES =>
                    {
                        pure_call::compare(*ty, cx, &a, &b)?
                    }
                    _ => try_compare(&a, &b, *ty)?,
                };
                boolean(order.map(|order| op.is_satisfied_by(order)))
            }
            Expr::Cast(cast) => cast.eval(row, cx),
            Expr::And(parts) => boolean(all(parts, row, cx)?),
            Expr::Or(parts) => boolean(any(parts, row, cx)?),
            _ => self.eval_rare(row, cx),
        }
    }

    fn eval_rare<'a>(&'a self, row: &'a [Datum], cx: &'a EvalCx<'_>) -> SqlResult<Cow<'a, Datum>> {
        match self {
            Expr::Not(arg) => match arg.eval(row, cx)?.as_ref() {
                Datum::Bool(b) => owned(Datum::Bool(!b)),
                _ => owned(Datum::Null),
            },
            Expr::IsNull(not, arg) => owned(Datum::Bool(match arg.eval(row, cx)?.as_ref() {
                // A row is NULL when all of its fields are, and not NULL when none is.
                Datum::Record(record) => record.values.iter().all(|value| value.is_null() != *not),
                value => value.is_null() != *not,
            })),
            Expr::IsBool(wanted, not, arg) => {
                let is = matches!(arg.eval(row, cx)?.as_ref(), Datum::Bool(b) if b == wanted);
                owned(Datum::Bool(is != *not))
            }
            Expr::Distinct(not, ty, args) => {
                let (a, b) = (args.0.eval(row, cx)?, args.1.eval(row, cx)?);
                let distinct = match try_compare(&a, &b, *ty)? {
                    Some(order) => order.is_ne(),
                    None => a.is_null() != b.is_null(),
                };
                owned(Datum::Bool(distinct != *not))
            }
            Expr::In(needle, list, ty, not) => {
                let needle = needle.eval(row, cx)?;
                let found = match list.set(*ty, cx)? {
                    Some(set) => set.contains(&needle, *ty),
                    None => is_in(&needle, list.iter().map(|item| item.eval(row, cx)), *ty)?,
                };
                boolean(found.map(|found| found != *not))
            }
            Expr::InSubquery(needle, n, ty, not) => {
                let needle = needle.eval(row, cx)?;
                boolean(cx.subquery_values(*n)?.contains(&needle, *ty)?.map(|found| found != *not))
            }
            Expr::Case(whens, otherwise) => {
                for (when, then) in whens {
                    if when.eval(row, cx)?.is_true() {
                        return then.eval(row, cx);
                    }
                }
                otherwise.eval(row, cx)
            }
            Expr::Switch(switch) => switch.eval(row, cx),
            Expr::Coalesce(args) => {
                for arg in args {
                    let value = arg.eval(row, cx)?;
                    if !value.is_null() {
                        return Ok(value);
                    }
                }
                owned(Datum::Null)
            }
            Expr::MinMax(greatest, ty, args) => extreme(*greatest, *ty, args, row, cx),
            Expr::Domain(arg, rules) => {
                let value = arg.eval(row, cx)?;
                rules.check(&value, cx)?;
                Ok(value)
            }
            Expr::Call(call) => call.eval(row, cx).map(Cow::Owned),
            Expr::Routine(call) => call.eval(row, cx).map(Cow::Owned),
            Expr::SubPlan(plan) => plan.eval(row, cx).map(Cow::Owned),
            Expr::Quantified(comparison) => boolean(comparison.eval(row, cx)?),
            Expr::Row(shape, fields) => {
                let values = fields.iter().map(|field| field.eval(row, cx).map(Cow::into_owned));
                owned(Datum::record(shape.clone(), values.collect::<SqlResult<_>>()?).checked_size()?)
            }
            Expr::Field(of, n) => {
                let of = of.eval(row, cx)?;
                owned(of.as_record().and_then(|record| record.values.get(*n)).cloned().unwrap_or_default())
            }
            Expr::NextVal(sequence) => {
                cx.require_privilege(
                    ObjectAddress::Relation(sequence.oid, 0),
                    PrivilegeSet::USAGE | PrivilegeSet::UPDATE,
                )?;
                owned(Datum::Int8(next_value(cx, sequence)?))
            }
            _ => Err(SqlError::internal("cannot evaluate this kind of expression in this context")),
        }
    }

    /// Whether the expression evaluates to TRUE. As in PostgreSQL, an AND stops at the first operand that is FALSE or NULL.
    pub fn is_true(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<bool> {
        if let Expr::And(parts) = self {
            for part in parts {
                if !part.is_true(row, cx)? {
                    return Ok(false);
                }
            }
            return Ok(true);
        }
        Ok(self.eval(row, cx)?.is_true())
    }
}

/// Evaluates AND in three-valued logic, where FALSE takes precedence over NULL.
fn all(parts: &[Expr], row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Option<bool>> {
    let mut result = Some(true);
    for part in parts {
        match part.eval(row, cx)?.as_ref() {
            Datum::Bool(true) => {}
            Datum::Bool(false) => return Ok(Some(false)),
            _ => result = None,
        }
    }
    Ok(result)
}

/// Evaluates OR in three-valued logic, where TRUE takes precedence over NULL.
fn any(parts: &[Expr], row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Option<bool>> {
    let mut result = Some(false);
    for part in parts {
        match part.eval(row, cx)?.as_ref() {
            Datum::Bool(false) => {}
            Datum::Bool(true) => return Ok(Some(true)),
            _ => result = None,
        }
    }
    Ok(result)
}

fn is_in<'a>(
    needle: &Datum,
    list: impl Iterator<Item = SqlResult<Cow<'a, Datum>>>,
    ty: SqlType,
) -> SqlResult<Option<bool>> {
    let mut result = Some(false);
    for item in list {
        let item = item?;
        match try_compare(needle, &item, ty)? {
            Some(Ordering::Equal) => return Ok(Some(true)),
            Some(_) => {}
            None => result = None,
        }
    }
    Ok(result)
}

fn extreme<'a>(
    greatest: bool,
    ty: SqlType,
    args: &'a [Expr],
    row: &'a [Datum],
    cx: &'a EvalCx<'_>,
) -> SqlResult<Cow<'a, Datum>> {
    let mut best: Cow<'a, Datum> = Cow::Owned(Datum::Null);
    for arg in args {
        let value = arg.eval(row, cx)?;
        if value.is_null() {
            continue;
        }
        let better = match try_compare(&value, &best, ty)? {
            None => true,
            Some(order) => order == if greatest { Ordering::Greater } else { Ordering::Less },
        };
        if better {
            best = value;
        }
    }
    Ok(best)
}

impl Call {
    fn eval(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Datum> {
        let mut values = Vec::with_capacity(self.args.len());
        for arg in &self.args {
            values.push(arg.eval(row, cx)?.into_owned());
        }
        let mut types = Cow::Borrowed(&self.arg_types[..]);
        if self.expands_variadic {
            types.to_mut().truncate(self.args.len() - 1);
            match values.pop() {
                Some(Datum::Array(last)) => {
                    values.extend_from_slice(&last.items);
                    types.to_mut().resize(values.len(), last.element);
                }
                // Only `format` treats a NULL VARIADIC array as an empty one.
                _ if self.function.name == "format" => {}
                _ => return Ok(Datum::Null),
            }
        }
        if self.function.strict && values.iter().any(Datum::is_null) {
            return Ok(Datum::Null);
        }
        let run = || self.function.run.call(cx, (&types, self.result_type), &values);
        match self.function.run {
            FunctionImpl::Session(_)
                if values.iter().any(|value| value.estimated_bytes() > SESSION_ARGUMENT_BYTES) =>
            {
                function::with_large_argument(self.function, run)
            }
            _ => run(),
        }
    }
}

impl SubPlan {
    fn eval(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<Datum> {
        let args = self.outer_refs.iter().map(|arg| arg.eval(row, cx).map(Cow::into_owned));
        let args = args.collect::<SqlResult<Vec<Datum>>>()?;
        if let Some(known) = cx.subplan_cache.and_then(|remembered| remembered.answer(&self.query, &args)) {
            return Ok(known);
        }
        *cx.pending_call.borrow_mut() = Some(PendingCall::Subquery(self.query.clone(), args));
        Err(missing_subquery_result())
    }
}

/// An operator or cast cannot take long for smaller operands.
const SHORT_OPERAND_BYTES: usize = 256;

/// Returns the length to which a cast to `ty` pads a value or each of its elements, or 0 if it does not pad.
fn padded_length(ty: SqlType) -> usize {
    let Ok(length) = usize::try_from(ty.typmod) else { return 0 };
    let oid = ty.element().unwrap_or(ty).oid;
    if matches!(oid, sextant_values::oids::BIT | sextant_values::oids::BPCHAR) { length } else { 0 }
}

impl Cast {
    fn eval<'a>(&'a self, row: &'a [Datum], cx: &'a EvalCx<'_>) -> SqlResult<Cow<'a, Datum>> {
        let value = self.expr.eval(row, cx)?;
        if value.is_null() {
            return Ok(value);
        }
        if let Some(of) = &self.enum_type {
            return of.parse_value(value.as_str().unwrap_or_default()).map(Cow::Owned);
        }
        let (from, to, explicit) = (self.source_type, self.target_type, self.explicit);
        let result = if value.estimated_bytes().max(padded_length(to)) < SHORT_OPERAND_BYTES {
            let result = cast::cast(value.as_ref(), from, to, explicit, &cx.format_context());
            if result.as_ref().is_ok_and(|result| result.estimated_bytes() >= SHORT_OPERAND_BYTES) {
                sextant_resources::count_call()?;
            }
            result
        } else {
            let run = move |cx: &CallContext<'_>, args: &[Datum]| {
                let count = args[0].as_array().map_or(1, |array| array.items.len());
                sextant_resources::reserve(padded_length(to).saturating_mul(count));
                cast::cast(&args[0], from, to, explicit, cx)
            };
            let id = (from.oid as usize) << 32 | to.oid as usize;
            let signature = pure_call::Signature { types: &[], result: to, declared: None };
            pure_call::call((id, run), cx, signature, std::slice::from_ref(&value))
        };
        match result {
            // A value beyond the range of timestamps becomes `i64::MAX - 1`, which sorts just before infinity (`i64::MAX`).
            Err(_) if self.is_compared => Ok(Cow::Owned(match self.target_type.oid {
                sextant_values::oids::TIMESTAMP => Datum::Timestamp(i64::MAX - 1),
                _ => Datum::TimestampTz(i64::MAX - 1),
            })),
            result => result.map(Cow::Owned),
        }
    }
}
