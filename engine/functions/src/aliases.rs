//! The other names that PostgreSQL has for some functions and operators.

use std::collections::HashMap;

use sextant_expr::Function;
use sextant_values::SqlType as T;

/// Each alias, with the name and the parameters of what it stands for.
const ALL: &[(&str, &str, &[T])] = &[
    ("dexp", "exp", &[T::FLOAT8]),
    ("dlog1", "ln", &[T::FLOAT8]),
    ("dlog10", "log", &[T::FLOAT8]),
    ("dround", "round", &[T::FLOAT8]),
    ("dtrunc", "trunc", &[T::FLOAT8]),
    ("ishorizontal", "?-", &[T::LINE]),
    ("ishorizontal", "?-", &[T::LSEG]),
    ("ishorizontal", "?-", &[T::POINT, T::POINT]),
    ("isparallel", "?||", &[T::LINE, T::LINE]),
    ("isparallel", "?||", &[T::LSEG, T::LSEG]),
    ("isperp", "?-|", &[T::LINE, T::LINE]),
    ("isperp", "?-|", &[T::LSEG, T::LSEG]),
    ("isvertical", "?|", &[T::LINE]),
    ("isvertical", "?|", &[T::LSEG]),
    ("isvertical", "?|", &[T::POINT, T::POINT]),
    ("numeric_div_trunc", "div", &[T::NUMERIC, T::NUMERIC]),
    ("numeric_exp", "exp", &[T::NUMERIC]),
    ("numeric_ln", "ln", &[T::NUMERIC]),
    ("numeric_log", "log", &[T::NUMERIC, T::NUMERIC]),
    ("numeric_sqrt", "sqrt", &[T::NUMERIC]),
    ("textlen", "length", &[T::TEXT]),
    ("timestamp", "+", &[T::DATE, T::TIME]),
];

pub(super) fn add(by_name: &mut HashMap<&'static str, Vec<Function>>) {
    for &(name, original, args) in ALL {
        let found = by_name.get(original).into_iter().flatten().find(|one| one.args == args);
        let alias = found.map(|one| Function { name, ..*one });
        by_name.entry(name).or_default().extend(alias);
    }
}
