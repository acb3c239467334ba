//! Chooses among the overloads of a built-in function or operator, including those of extensions.

use std::collections::HashMap;

use sextant_resources::Lazy;
use sextant_values::functions::ScalarBody;
use sextant_values::functions::resolve::{OverloadError, ResolvedBuiltin, resolve};
use sextant_values::{SqlType, extensions, functions, oids};

use crate::{Call, Expr, Function, FunctionImpl};

/// The functions and operators of [`extensions::ALL`], by name.
static OF_EXTENSIONS: Lazy<HashMap<&'static str, Vec<Function>>> = Lazy::new(|| {
    let mut by_name: HashMap<_, Vec<Function>> = HashMap::new();
    for extension in extensions::ALL {
        let functions = extension.functions.iter().map(|function| (function.name, function));
        for (name, function) in functions.chain(extension.operator_functions()) {
            by_name.entry(name).or_default().push(Function { name, ..of_values(function) });
        }
    }
    for (declared, _) in extensions::SUPPORTED.iter().flat_map(|support| support.functions()) {
        by_name.entry(declared.function.name).or_default().push(of_values(&declared.function));
    }
    by_name
});

pub fn of_extensions() -> impl Iterator<Item = &'static Function> {
    OF_EXTENSIONS.values().flatten()
}

pub fn of_values(function: &functions::Function<ScalarBody>) -> Function {
    function.with_body(FunctionImpl::Values(function.run))
}

/// Whether one of these types belongs to one of [`extensions::ALL`].
pub fn has_extension_type(types: &[SqlType]) -> bool {
    types.iter().any(|ty| extensions::defining(*ty).is_some())
}

/// Resolves a call to a built-in function or operator by name and argument types. The overloads of [`extensions::ALL`] compete only
/// for arguments of their types, or if no other fits, so that they never change the meaning of a statement. The binder checks that
/// the extension is installed.
pub fn resolve_overload(
    by_name: &'static HashMap<&'static str, Vec<Function>>,
    name: &str,
    given: &[SqlType],
) -> Result<ResolvedBuiltin<'static, FunctionImpl>, OverloadError> {
    let named = || by_name.get(name).into_iter().flatten();
    let of_extensions = || OF_EXTENSIONS.get(name).into_iter().flatten();
    if has_extension_type(given) {
        return resolve(named().chain(of_extensions()), given);
    }
    match resolve(named(), given) {
        Err(OverloadError::None) => resolve(of_extensions(), given),
        // If the call is ambiguous, retry without the `hstore` and `xid` overloads, so that an untyped literal does not resolve
        // to those types.
        Err(OverloadError::Ambiguous) => resolve(
            named().filter(|f| f.args.iter().all(|ty| !matches!(ty.oid, oids::HSTORE | oids::XID))),
            given,
        ),
        found => found,
    }
}

/// Builds the call of an extension's function for arguments that have exactly its parameter types.
pub fn extension_call(name: &str, args: Vec<Expr>, arg_types: Vec<SqlType>) -> Option<Expr> {
    let ResolvedBuiltin { function, result, .. } = resolve(OF_EXTENSIONS.get(name)?, &arg_types).ok()?;
    Some(Expr::Call(Box::new(Call {
        function,
        args,
        arg_types,
        result_type: result,
        expands_variadic: false,
    })))
}

/// Resolves a call to a built-in operator that does not depend on the session.
pub(crate) fn find_pure_operator(
    symbol: &str,
    given: &[SqlType],
) -> Result<ResolvedBuiltin<'static, FunctionImpl>, OverloadError> {
    static BY_SYMBOL: Lazy<HashMap<&'static str, Vec<Function>>> = Lazy::new(|| {
        let mut by_symbol: HashMap<_, Vec<Function>> = HashMap::new();
        for operator in functions::all().filter(|function| function.is_operator()) {
            by_symbol.entry(operator.name).or_default().push(of_values(operator));
        }
        by_symbol
    });
    resolve_overload(&BY_SYMBOL, symbol, given)
}
