//! Calls that read only a part of a column: how they are recognized, and their evaluation over a
//! [deferred value](sextant_values::large::DeferredValue).

use sextant_tables::table::ValueReader;
use sextant_values::functions::partial::{ChainedRead, PartialRead, read_inline_json, read_large};
use sextant_values::large::{Deferral, DeferredValue, is_deferred, whole_value};
use sextant_values::{Datum, SqlError, SqlType, function, oids};

use crate::eval::{Value, owned};
use crate::suspend::{Entry, Step, wait};
use crate::{Call, EvalCx, Expr, Function, FunctionImpl};

/// The function with which the planner unwraps a column that is scanned with its stored form. SQL cannot name it.
pub(crate) static WHOLE_VALUE: Function = function!("_whole_value", [ANYELEMENT] -> ANYELEMENT, FunctionImpl::Values(|_, a| Ok(whole_value(&a[0]).clone())));

/// How expressions use a column.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ColumnUse {
    pub whole: bool,
    pub parts: bool,
    /// The column's type, if its stored size or compression is asked for.
    pub storage: Option<SqlType>,
}

impl ColumnUse {
    pub const WHOLE: ColumnUse = ColumnUse { whole: true, parts: false, storage: None };

    pub fn include(&mut self, other: ColumnUse) {
        self.whole |= other.whole;
        self.parts |= other.parts;
        self.storage = self.storage.or(other.storage);
    }

    /// Returns the form in which a column of type `ty` serves these uses.
    pub fn deferral(self, ty: SqlType) -> Deferral {
        match self {
            // IS NULL reads the fields of a composite value.
            _ if ty.is_fixed_length() || ty.is_row() => Deferral::None,
            ColumnUse { whole: false, parts: true, .. } => Deferral::Unread,
            ColumnUse { storage: Some(_), .. } => Deferral::WithValue,
            _ => Deferral::None,
        }
    }
}

impl Expr {
    /// Calls `f` for each reference to a column.
    pub fn for_each_column_use(&self, f: &mut dyn FnMut(usize, ColumnUse)) {
        let parts = ColumnUse { parts: true, ..ColumnUse::default() };
        match self {
            Expr::Column(n) => f(*n, ColumnUse::WHOLE),
            Expr::IsNull(_, of) if let Expr::Column(n) = **of => f(n, parts),
            Expr::Call(call) if let Some((n, read)) = call.column_read() => {
                f(n, ColumnUse { storage: read.describes_storage().then(|| call.arg_types[0]), ..parts });
                call.args[1..].iter().for_each(|arg| arg.for_each_column_use(f));
            }
            _ => self.for_each_child(&mut |child| child.for_each_column_use(f)),
        }
    }

    /// Unwraps the whole value wherever it is used, in the columns for which `wrapped` returns a type.
    pub fn unwrap_whole_values(&mut self, wrapped: &dyn Fn(usize) -> Option<SqlType>) {
        match self {
            Expr::Column(n) => {
                if let Some(ty) = wrapped(*n) {
                    let (args, arg_types) = (vec![Expr::Column(*n)], vec![ty]);
                    let call = Call {
                        function: &WHOLE_VALUE,
                        args,
                        arg_types,
                        result_type: ty,
                        expands_variadic: false,
                    };
                    *self = Expr::Call(Box::new(call));
                }
            }
            Expr::Call(call) if call.column_read().is_some() => {
                call.args[1..].iter_mut().for_each(|arg| arg.unwrap_whole_values(wrapped));
            }
            _ => self.for_each_child_mut(&mut |child| child.unwrap_whole_values(wrapped)),
        }
    }

    /// Returns the column whose value the expression passes on unchanged.
    #[inline]
    fn source_column(&self) -> Option<usize> {
        match self {
            Expr::Column(n) => Some(*n),
            Expr::Cast(cast)
                if (cast.source_type.oid, cast.target_type.oid) == (oids::VARCHAR, oids::TEXT) =>
            {
                if let Expr::Column(n) = cast.expr {
                    Some(n)
                } else {
                    None
                }
            }
            _ => None,
        }
    }
}

impl Call {
    /// Returns what the call reads of its first argument, unless it needs all of it.
    pub fn partial_read(&self) -> Option<PartialRead> {
        PartialRead::of(self.function).filter(|_| !self.expands_variadic && !self.arg_types.is_empty())
    }

    fn column_read(&self) -> Option<(usize, PartialRead)> {
        Some((self.args.first()?.source_column()?, self.partial_read()?))
    }

    /// Returns the deferred value at which the call, or a chain of jsonb calls that ends with it, starts.
    #[inline]
    pub(crate) fn deferred_source<'r>(&self, row: &'r [Datum]) -> Option<&'r Datum> {
        let mut call = self;
        loop {
            match (call.args.first()?, call.arg_types.first()?) {
                (Expr::Call(inner), ty) if ty.oid == oids::JSONB => call = inner,
                (first, ty) => {
                    return row.get(first.source_column()?).filter(|value| is_deferred(value, *ty));
                }
            }
        }
    }

    /// Returns the chain of partial reads from a column to this call, and their other arguments.
    pub(crate) fn read_chain(&self) -> Option<(Vec<ChainedRead>, Vec<&Expr>)> {
        let (read, (first, others)) = (self.partial_read()?, self.args.split_first()?);
        let (mut chain, mut args) = match first {
            Expr::Call(inner) if read.can_follow(inner.partial_read()?) => inner.read_chain()?,
            _ => first.source_column().map(|_| (Vec::new(), Vec::new()))?,
        };
        chain.push((read, others.len()));
        args.extend(others);
        Some((chain, args))
    }
}

/// Evaluates the result of [`Call::read_chain`] over a deferred value.
#[inline(never)]
pub(crate) fn run<'a>(
    source: &Datum,
    (chain, operands): (Vec<ChainedRead>, Vec<&Expr>),
    row: &[Datum],
    cx: &EvalCx<'_>,
    entry: &mut impl Entry,
) -> Step<Value<'a>> {
    let mut args = entry.restore().map(|frame| frame.values).unwrap_or_default();
    for operand in &operands[args.len()..] {
        match operand.run(row, cx, entry) {
            Ok(value) => args.push(value.into_owned()),
            Err(stop) => return Err(stop.saving(0, args)),
        }
    }
    if let Some(result) = entry.result() {
        return owned(result);
    }
    if let Datum::Bytea(stored) = source {
        return owned(read_inline_json(stored, &chain, &args)?);
    }
    wait_for_read(source.clone(), chain, args.clone()).map(Value::Owned).map_err(|stop| stop.saving(0, args))
}

fn wait_for_read(source: Datum, chain: Vec<ChainedRead>, args: Vec<Datum>) -> Step<Datum> {
    wait(move |host| {
        let system = host.statement().txn.system().clone();
        Box::pin(async move {
            let value = DeferredValue::from_datum(&source)
                .ok_or_else(|| SqlError::internal("a deferred value has no location"))?;
            let mut reader = ValueReader::open(system.pool(), value);
            read_large(&mut reader, &chain, &args).await
        })
    })
}
