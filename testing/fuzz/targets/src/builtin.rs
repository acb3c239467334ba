//! Calls built-in SQL functions, which are the only way to reach some parsers from outside their crate.

use sextant_values::functions::{self, CallContext};
use sextant_values::{Datum, FormatContext, SqlResult};

/// Calls the function with this name and number of arguments.
pub(crate) fn call(name: &str, arguments: &[Datum]) -> SqlResult<Datum> {
    let function = functions::all()
        .find(|function| function.name == name && function.args.len() == arguments.len())
        .unwrap_or_else(|| panic!("there is no function {name} with {} arguments", arguments.len()));
    let context = CallContext {
        formatting: FormatContext::default(),
        types: function.args,
        result: function.result,
        declared: None,
    };
    (function.run)(&context, arguments)
}
