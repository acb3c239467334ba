//! The built-in casts that `pg_cast` lists, and the functions that it names for them.
//!
//! The binder treats the call of a type's name with one argument as a cast, so only the functions that also
//! take a type modifier have a body here.

use sextant_catalog::Extension;
use sextant_resources::Lazy;
use sextant_values::cast::{self, Context};
use sextant_values::functions::{CallContext, Function, ScalarBody, Volatility};
use sextant_values::{Datum, SqlResult, SqlType, TypeCategory, function, oids};

use crate::type_functions::with_checked_modifier;

fn to_modifier(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let to = with_checked_modifier(cx.result, a.get(1))?;
    cast::cast(&a[0], cx.types[0], to, a.get(2).is_none_or(Datum::is_true), &cx.formatting)
}

/// The functions that apply a length or precision. A third argument says whether the cast is explicit.
pub(crate) static WITH_MODIFIER: &[Function<ScalarBody>] = &[
    function!("bit", [INT4, INT4] -> BIT, to_modifier),
    function!("bit", [INT8, INT4] -> BIT, to_modifier),
    function!("bit", [BIT, INT4, BOOL] -> BIT, to_modifier),
    function!("bpchar", [BPCHAR, INT4, BOOL] -> BPCHAR, to_modifier),
    function!("interval", [INTERVAL, INT4] -> INTERVAL, to_modifier),
    function!("numeric", [NUMERIC, INT4] -> NUMERIC, to_modifier),
    function!("time", [TIME, INT4] -> TIME, to_modifier),
    function!("timestamp", [TIMESTAMP, INT4] -> TIMESTAMP, to_modifier),
    function!("timestamptz", [TIMESTAMPTZ, INT4] -> TIMESTAMPTZ, to_modifier),
    function!("timetz", [TIMETZ, INT4] -> TIMETZ, to_modifier),
    function!("varbit", [VARBIT, INT4, BOOL] -> VARBIT, to_modifier),
    function!("varchar", [VARCHAR, INT4, BOOL] -> VARCHAR, to_modifier),
];

fn modifier_function(from: SqlType, to: SqlType) -> Option<&'static Function<ScalarBody>> {
    WITH_MODIFIER.iter().find(|one| (one.args[0].oid, one.result.oid) == (from.oid, to.oid))
}

/// A row of `pg_cast`.
pub struct BuiltinCast {
    pub from: SqlType,
    pub to: SqlType,
    pub context: Context,
}

/// The name, the parameters and the result of the function of a cast.
pub(crate) type CastFunction = (String, Vec<SqlType>, SqlType);

/// Returns the listed casts, including those of extensions that are not installed.
pub fn all() -> &'static [BuiltinCast] {
    static ALL: Lazy<Vec<BuiltinCast>> = Lazy::new(|| {
        let has_casts = |ty: &SqlType| {
            !ty.is_array() && !matches!(ty.category(), TypeCategory::Pseudo | TypeCategory::Unknown)
        };
        let types: Vec<SqlType> =
            SqlType::all_with_extensions().map(|(ty, _)| ty).filter(has_casts).collect();
        let pairs = types.iter().flat_map(|from| types.iter().map(move |to| (*from, *to)));
        let listed = pairs.filter(|(from, to)| is_listed(*from, *to));
        listed
            .filter_map(|(from, to)| Some(BuiltinCast { from, to, context: cast::context(from, to)? }))
            .collect()
    });
    &ALL
}

fn is_text(ty: SqlType) -> bool {
    matches!(ty.oid, oids::TEXT | oids::VARCHAR | oids::BPCHAR)
}

/// Whether `pg_cast` lists this pair. As in PostgreSQL, it leaves out the casts to and from strings that only
/// use text input and output.
fn is_listed(from: SqlType, to: SqlType) -> bool {
    let is_string = |ty: SqlType| ty.category() == TypeCategory::String;
    let has = |oid: u32| from.oid == oid || to.oid == oid;
    match (from.oid, to.oid) {
        _ if from.oid == to.oid => modifier_function(from, to).is_some(),
        (oids::PG_NODE_TREE, oids::TEXT)
        | (oids::XID8, oids::XID)
        | (oids::INT4, oids::CHAR)
        | (oids::CHAR, oids::INT4)
        | (oids::BOOL | oids::INET, oids::CITEXT)
        | (oids::TEXT | oids::VARCHAR, oids::REGCLASS) => true,
        _ if [oids::PG_NODE_TREE, oids::ACLITEM, oids::XID, oids::CID].into_iter().any(has) => false,
        _ if from.is_oid_alias() && to.is_oid_alias() => {
            has(oids::REGPROC) && has(oids::REGPROCEDURE) || has(oids::REGOPER) && has(oids::REGOPERATOR)
        }
        (oids::BOOL | oids::INET | oids::CIDR | oids::XML | oids::CHAR | oids::NAME | oids::CITEXT, _)
            if is_text(to) =>
        {
            true
        }
        (_, oids::XML | oids::CHAR | oids::NAME | oids::CITEXT) => is_text(from),
        _ => is_text(from) && is_text(to) || !is_string(from) && !is_string(to),
    }
}

/// Whether the cast is binary-coercible, that is, leaves the value unchanged.
fn is_same_value(from: SqlType, to: SqlType) -> bool {
    let is_number = |ty: SqlType| ty.is_oid() || ty.oid == oids::INT4;
    match (from.oid, to.oid) {
        _ if from.oid == to.oid => false,
        (oids::TEXT | oids::VARCHAR | oids::CITEXT | oids::XML | oids::PG_NODE_TREE, _) => {
            is_text(to) || to.oid == oids::CITEXT
        }
        (oids::CIDR, oids::INET) | (oids::BIT, oids::VARBIT) | (oids::VARBIT, oids::BIT) => true,
        _ => is_number(from) && is_number(to),
    }
}

/// Whether PostgreSQL has a function for this cast, which is named after the target type.
pub fn has_cast_function(from: SqlType, to: SqlType) -> bool {
    let is_builtin = |ty: SqlType| SqlType::from_oid(ty.oid).is_some() && !ty.is_array();
    from.oid != to.oid
        && is_builtin(from)
        && is_builtin(to)
        && is_listed(from, to)
        && !is_same_value(from, to)
        && cast::context(from, to).is_some()
}

impl BuiltinCast {
    /// Returns the value of `castmethod`.
    pub fn method(&self) -> &'static str {
        match (self.from.oid, self.to.oid) {
            (oids::JSON, oids::JSONB) | (oids::JSONB, oids::JSON) => "i",
            _ if is_same_value(self.from, self.to) => "b",
            _ => "f",
        }
    }

    /// Returns the extension that the cast needs. Of two, that is the one which requires the other.
    pub fn extension(&self) -> Option<&'static Extension> {
        let both = [self.from, self.to].into_iter().filter_map(|ty| Extension::providing_type(ty.oid));
        both.max_by_key(|extension| extension.required().count())
    }

    /// Returns the cast's function. As in PostgreSQL, binary-coercible types share most of theirs.
    pub(crate) fn function(&self) -> Option<CastFunction> {
        let BuiltinCast { from, to, .. } = *self;
        if let Some(function) = modifier_function(from, to) {
            return Some((function.name.to_owned(), function.args.to_vec(), to));
        }
        let (from, to) = match (from.oid, to.oid) {
            _ if self.method() != "f" => return None,
            (oids::HSTORE, _) => return Some((format!("hstore_to_{}", to.catalog_name()), vec![from], to)),
            (oids::INT2, _) if to.is_oid() => (from, SqlType::INT4),
            (oids::INT8, _) if to.is_oid() => (from, SqlType::OID),
            (_, oids::INT8) if from.is_oid() => (SqlType::OID, to),
            (oids::CIDR, _) => (SqlType::INET, SqlType::TEXT),
            (oids::BOOL | oids::INET | oids::BPCHAR, _) if is_text(to) => (from, SqlType::TEXT),
            (oids::CHAR, oids::VARCHAR) => (from, SqlType::TEXT),
            (_, oids::CHAR | oids::XML | oids::REGCLASS) if is_text(from) => (SqlType::TEXT, to),
            _ => (from, to),
        };
        Some((to.catalog_name().to_owned(), vec![from], to))
    }

    /// Returns the volatility of the cast's function, which is stable if it depends on a setting or the
    /// catalog.
    pub(crate) fn volatility(&self) -> Volatility {
        match (self.from.oid, self.to.oid) {
            (oids::TIMESTAMPTZ | oids::MONEY, _)
            | (_, oids::TIMESTAMPTZ | oids::TIMETZ | oids::MONEY | oids::XML)
            | (oids::TEXT | oids::VARCHAR, oids::REGCLASS) => Volatility::Stable,
            _ => Volatility::Immutable,
        }
    }
}
