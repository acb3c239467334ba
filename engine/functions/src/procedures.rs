//! The OIDs of the built-in functions. Tables and definitions can hold them as `regproc`, so a released OID never changes.
//!
//! `builtin_functions.txt` has the released OIDs. A function that it lacks is numbered after them, and is added to it before
//! a release. The functions of extensions have the OIDs of their definitions or of `extension_functions.txt`, under which
//! their privileges are stored.

use std::collections::HashMap;

use sextant_catalog::{Extension, NameResolver, operators};
use sextant_expr::aggregates;
use sextant_expr::aggregates::WindowFunction;
use sextant_resources::Lazy;
use sextant_values::functions::Volatility;
use sextant_values::{SqlType, extensions};

use crate::type_functions;
pub use crate::type_functions::Direction;

/// The first OID of a built-in function.
pub const FIRST_OID: u32 = 10_000;

/// The name prefixes of the selectivity estimators, such as `eqsel` and `eqjoinsel`. Operators can name them, but nothing calls them.
const ESTIMATORS: &str = "area arraycont cont eq iclike icnlike icregexeq icregexne like matching neq network nlike \
    position prefix regexeq regexne scalarge scalargt scalarle scalarlt tsmatch";

/// Returns the names of the estimators for an operator's JOIN option, or for its RESTRICT option.
pub fn selectivity_estimators(for_join: bool) -> impl Iterator<Item = String> {
    let (suffix, more) = if for_join { ("joinsel", &[][..]) } else { ("sel", &["multirange", "range"][..]) };
    ESTIMATORS.split(' ').chain(more.iter().copied()).map(move |prefix| format!("{prefix}{suffix}"))
}

/// A built-in function as `pg_proc` shows it.
pub struct BuiltinProc {
    pub oid: u32,
    pub name: String,
    /// The value of `prokind`.
    pub prokind: &'static str,
    pub args: Vec<SqlType>,
    pub result: SqlType,
    pub is_strict: bool,
    pub gives_rows: bool,
    pub volatility: Volatility,
}

const DIRECTIONS: [Direction; 4] = [Direction::In, Direction::Out, Direction::Receive, Direction::Send];

static KNOWN: Lazy<Vec<BuiltinProc>> = Lazy::new(|| {
    let called =
        crate::all().chain(sextant_expr::of_extensions()).filter(|f| !f.is_operator()).map(|f| BuiltinProc {
            oid: 0,
            name: f.name.to_owned(),
            prokind: "f",
            args: f.args.to_vec(),
            result: f.result,
            is_strict: f.strict,
            gives_rows: false,
            volatility: f.volatility,
        });
    let rows = sextant_values::functions::all_set_returning()
        .chain(crate::set_returning_of_extensions())
        .map(|rows| BuiltinProc {
            oid: 0,
            name: rows.function.name.to_owned(),
            prokind: "f",
            args: rows.function.args.to_vec(),
            result: rows.function.result,
            is_strict: rows.function.strict,
            gives_rows: true,
            volatility: rows.function.volatility,
        });
    let of_types = type_functions::all().filter(|function| function.callable().is_none());
    let uncallable = of_types.map(|function| BuiltinProc {
        oid: 0,
        name: function.name.to_owned(),
        prokind: "f",
        args: function.args.clone(),
        result: function.result,
        is_strict: true,
        gives_rows: false,
        volatility: function.volatility,
    });
    let io = [SqlType::HSTORE, SqlType::CITEXT].map(|ty| DIRECTIONS.map(|direction| io_name(ty, direction)));
    let estimators = [false, true].into_iter().flat_map(selectivity_estimators);
    let internal = io.into_iter().flatten().chain(estimators).map(|name| BuiltinProc {
        oid: 0,
        name,
        prokind: "f",
        args: vec![SqlType::ANY],
        result: SqlType::ANY,
        is_strict: true,
        gives_rows: false,
        volatility: Volatility::Immutable,
    });
    let of_types =
        extensions::types().flat_map(|(_, ty)| DIRECTIONS.map(|direction| (ty.sql_type(), direction)));
    let internal = internal.chain(of_types.map(|(ty, direction)| BuiltinProc {
        oid: 0,
        name: io_name(ty, direction),
        prokind: "f",
        args: vec![ty],
        result: SqlType::ANY,
        is_strict: true,
        gives_rows: false,
        volatility: Volatility::Immutable,
    }));
    let mut of_operators: Vec<&operators::Operator> =
        operators::all().iter().filter(|operator| !crate::exists(operator.function_name)).collect();
    of_operators.sort_by_key(|operator| operator.function_name);
    of_operators.dedup_by_key(|operator| operator.function_name);
    let of_operators = of_operators.into_iter().map(|operator| BuiltinProc {
        oid: 0,
        name: operator.function_name.to_owned(),
        prokind: "f",
        args: operator.operand_types.clone(),
        result: operator.result_type,
        is_strict: true,
        gives_rows: false,
        volatility: Volatility::Immutable,
    });
    let over_many = aggregates::all().map(|of| (of.name, "a", of.args, of.result, of.strict));
    let windowed = WindowFunction::all().map(|of| (of.name, "w", of.args, of.result, of.strict));
    let over_many = over_many.chain(windowed).map(|(name, kind, args, result, is_strict)| BuiltinProc {
        oid: 0,
        name: name.to_owned(),
        prokind: kind,
        args: args.to_vec(),
        result,
        is_strict,
        gives_rows: false,
        volatility: Volatility::Immutable,
    });
    let mut all: Vec<BuiltinProc> =
        called.chain(rows).chain(uncallable).chain(internal).chain(of_operators).chain(over_many).collect();
    all.sort_by_cached_key(BuiltinProc::signature);
    let lists = [include_str!("builtin_functions.txt"), include_str!("extension_functions.txt")];
    let lines = lists.into_iter().flat_map(str::lines).filter_map(|line| line.split_once(' '));
    let mut fixed: HashMap<&str, u32> =
        lines.filter_map(|(oid, signature)| Some((signature, oid.parse().ok()?))).collect();
    let mut unreleased = fixed.values().fold(FIRST_OID, |next, oid| next.max(oid + 1))..;
    for procedure in &mut all {
        let defined = extensions::member(&procedure.name, &procedure.args).map(|member| member.oid);
        let known = defined.or_else(|| fixed.remove(procedure.signature().as_str()));
        procedure.oid = known.or_else(|| unreleased.next()).unwrap_or_default();
        debug_assert!(
            procedure.supports_grants()
                || procedure.extension().is_none_or(|extension| extension.definition().is_some())
                || procedure.name.starts_with('_'),
            "extension_functions.txt lacks {}",
            procedure.name
        );
    }
    all.sort_by_key(|procedure| procedure.oid);
    all
});

impl BuiltinProc {
    pub fn arg_types(&self) -> &[SqlType] {
        &self.args
    }

    /// Returns the extension that the function belongs to.
    pub fn extension(&self) -> Option<&'static Extension> {
        Extension::providing_function(&self.name, &self.args)
    }

    /// Whether GRANT and REVOKE apply to the function, which needs a fixed OID.
    pub fn supports_grants(&self) -> bool {
        self.oid < FIRST_OID
    }

    /// Returns the result type as `pg_get_function_result` prints it.
    pub(crate) fn result_text(&self, names: &NameResolver<'_>) -> String {
        let name = names.qualify_builtin(Extension::providing_type(self.result.oid), self.result.name());
        if self.gives_rows { format!("SETOF {name}") } else { name }
    }
}

static BY_NAME: Lazy<HashMap<&'static str, Vec<&'static BuiltinProc>>> = Lazy::new(|| {
    let mut by_name: HashMap<_, Vec<_>> = HashMap::new();
    KNOWN.iter().for_each(|procedure| by_name.entry(procedure.name.as_str()).or_default().push(procedure));
    by_name
});

/// Returns the built-in functions with this name.
pub fn named(name: &str) -> &'static [&'static BuiltinProc] {
    BY_NAME.get(name).map_or(&[], Vec::as_slice)
}

/// Looks up a built-in function by OID.
pub fn by_oid(oid: u32) -> Option<&'static BuiltinProc> {
    KNOWN.binary_search_by_key(&oid, |known| known.oid).ok().map(|n| &KNOWN[n])
}

/// Returns all built-in functions.
pub fn all() -> impl Iterator<Item = &'static BuiltinProc> {
    KNOWN.iter()
}

/// Returns the OIDs of the built-in functions that belong to an extension.
pub fn of_extension(extension: &Extension) -> Vec<u32> {
    static MEMBERS: Lazy<Vec<(u32, u32)>> =
        Lazy::new(|| all().filter_map(|known| Some((known.extension()?.oid, known.oid))).collect());
    MEMBERS.iter().filter(|(own, _)| *own == extension.oid).map(|(_, oid)| *oid).collect()
}

/// Returns the OID of the function that implements a built-in operator.
pub fn of_operator(operator: &operators::Operator) -> u32 {
    let named = named(operator.function_name);
    let exact = named.iter().find(|known| known.args == operator.operand_types);
    exact.or(named.first()).map_or(0, |known| known.oid)
}

impl BuiltinProc {
    /// Returns the name with the argument types, as `regprocedure` prints it.
    pub fn signature(&self) -> String {
        let args: Vec<&str> = self.args.iter().map(|ty| ty.name()).collect();
        format!("{}({})", self.name, args.join(","))
    }
}

/// Returns the OID of one of a type's functions, or 0 if it has none. `kind` is the type's `typtype`.
pub fn io_function_oid(ty: SqlType, kind: &str, direction: Direction) -> u32 {
    let is_of_extension = !ty.is_array() && Extension::providing_type(ty.oid).is_some();
    let found = match type_functions::name(ty, kind, direction) {
        Some(name) => named(name),
        None if is_of_extension => named(&io_name(ty, direction)),
        None => return 0,
    };
    found.first().map_or(0, |procedure| procedure.oid)
}

/// Returns the name of a function of an extension's type.
fn io_name(ty: SqlType, direction: Direction) -> String {
    let word = match direction {
        Direction::In => "in",
        Direction::Out => "out",
        Direction::Receive => "recv",
        Direction::Send => "send",
        Direction::ModifierIn => "typmod_in",
        Direction::ModifierOut => "typmod_out",
        Direction::Subscript => "subscript_handler",
        Direction::Analyze => "typanalyze",
    };
    let between = if extensions::defining(ty).is_some() { "_" } else { "" };
    format!("{}{between}{word}", ty.catalog_name())
}
