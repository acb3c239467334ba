//! The OIDs of the built-in functions. Tables and definitions can hold them as `regproc`, so a released OID never changes.
//!
//! `builtin_functions.txt` has the released OIDs. A function that it lacks is numbered after them, and is added to it before
//! a release. The functions of extensions have the OIDs of their definitions or of `extension_functions.txt`, under which
//! their privileges are stored.
//!
//! Each paragraph of `builtin_functions.txt` is one [generation](sextant_values::functions::generations). It may begin with a line
//! such as `version 17`: on a volume of an earlier version, its functions yield to those that users have created.

use std::collections::{HashMap, HashSet};

use sextant_catalog::{Extension, NameResolver, operators, quote_if_needed};
use sextant_expr::aggregates;
use sextant_expr::aggregates::WindowFunction;
use sextant_resources::Lazy;
use sextant_values::functions::{Function, Volatility};
use sextant_values::{PostgresVersion, SqlType, extensions, oids};

use crate::casts::{self, BuiltinCast};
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
    /// Whether the last parameter may be repeated.
    pub is_variadic: bool,
    /// The planner's cost of one call, in operators.
    pub cost: f32,
    /// Whether a call can wait or run statements, which a parallel worker cannot.
    needs_statement: bool,
    is_leakproof: bool,
    /// The extension, if the name and the parameters do not tell it.
    declared_extension: Option<&'static Extension>,
}

/// The functions that convert the values of every type.
pub const DIRECTIONS: [Direction; 4] = [Direction::In, Direction::Out, Direction::Receive, Direction::Send];

/// The OID and the generation of each listed signature.
static LISTED: Lazy<HashMap<&'static str, (u32, usize)>> = Lazy::new(|| {
    let paragraphs = include_str!("builtin_functions.txt").split("\n\n").enumerate();
    let mut listed = HashMap::new();
    for (generation, text) in paragraphs.chain([(0, include_str!("extension_functions.txt"))]) {
        let lines = text.lines().filter_map(|line| line.split_once(' '));
        listed
            .extend(lines.filter_map(|(oid, signature)| Some((signature, (oid.parse().ok()?, generation)))));
    }
    listed
});

fn signature(name: &str, args: &[SqlType]) -> String {
    let args: Vec<&str> = args.iter().map(|ty| ty.name()).collect();
    format!("{name}({})", args.join(","))
}

/// Returns the generation of a function. One that is not listed yet is later than all others.
pub(crate) fn generation(name: &str, args: &[SqlType]) -> usize {
    match LISTED.get(signature(name, args).as_str()) {
        Some((_, generation)) => *generation,
        None if extensions::member(name, args).is_some() => 0,
        None => usize::MAX,
    }
}

/// Whether a function is later than the first generation. `parameters` may repeat a variadic parameter.
pub fn is_later_addition(name: &str, parameters: &[SqlType]) -> bool {
    overload(name, parameters).is_some_and(|known| generation(name, &known.args) > 0)
}

/// Returns the version of PostgreSQL from which on a function hides a user's function with the same name and parameters.
pub fn first_version(name: &str, parameters: &[SqlType]) -> PostgresVersion {
    static BY_GENERATION: Lazy<Vec<PostgresVersion>> = Lazy::new(|| {
        let version = |text: &str| text.lines().next()?.strip_prefix("version ")?.parse().ok();
        include_str!("builtin_functions.txt")
            .split("\n\n")
            .map(|text| version(text).unwrap_or_default())
            .collect()
    });
    let listed =
        overload(name, parameters).and_then(|known| BY_GENERATION.get(generation(name, &known.args)));
    listed.copied().unwrap_or_default()
}

/// Finds the function that a call has resolved to. `parameters` may repeat a variadic parameter.
fn overload(name: &str, parameters: &[SqlType]) -> Option<&'static BuiltinProc> {
    let fitting = named(name).iter().filter(|known| parameters.starts_with(&known.args));
    fitting.max_by_key(|known| known.args.len()).map(|known| &**known)
}

/// Describes a strict, immutable scalar function.
fn plain(name: impl Into<String>, args: &[SqlType], result: SqlType) -> BuiltinProc {
    let name = name.into();
    BuiltinProc {
        oid: 0,
        cost: sextant_expr::builtin_cost(&name),
        is_leakproof: sextant_expr::is_leakproof_function(&name, args),
        name,
        is_variadic: false,
        needs_statement: false,
        prokind: "f",
        args: args.to_vec(),
        result,
        is_strict: true,
        gives_rows: false,
        volatility: Volatility::Immutable,
        declared_extension: None,
    }
}

fn described<Run>(of: &Function<Run>) -> BuiltinProc {
    BuiltinProc {
        is_strict: of.strict,
        is_variadic: of.variadic,
        volatility: of.volatility,
        ..plain(of.name, of.args, of.result)
    }
}

/// Returns the functions that the registries resolve.
fn registered() -> Vec<BuiltinProc> {
    let scalar = crate::all().chain(sextant_expr::of_extensions()).filter(|f| !f.is_operator());
    let mut all: Vec<BuiltinProc> = scalar
        .map(|of| BuiltinProc {
            needs_statement: matches!(of.run, crate::FunctionImpl::Waiting(_)),
            ..described(of)
        })
        .collect();
    let sets = crate::ROWS_BY_NAME.values().flatten();
    all.extend(sets.map(|of| BuiltinProc { gives_rows: true, ..described(of) }));
    let over_many = aggregates::all().map(|of| (of.name, "a", of.args, of.result, of.strict));
    let windowed = WindowFunction::all().map(|of| (of.name, "w", of.args, of.result, of.strict));
    all.extend(over_many.chain(windowed).map(|(name, prokind, args, result, is_strict)| BuiltinProc {
        prokind,
        is_strict,
        volatility: match name {
            "json_agg" | "json_object_agg" | "jsonb_agg" => Volatility::Stable,
            _ => Volatility::Immutable,
        },
        ..plain(name, args, result)
    }));
    all.extend(sextant_catalog::all_builtin_routines().map(|of| {
        let args: Vec<SqlType> = of.inputs().map(|input| input.of.ty).collect();
        let (is_strict, gives_rows, volatility) = (of.strict, of.gives_rows, of.volatility);
        BuiltinProc {
            is_strict,
            gives_rows,
            volatility,
            cost: of.cost,
            needs_statement: true,
            ..plain(&of.name, &args, of.result.ty)
        }
    }));
    all
}

/// Returns the functions that types, operators and languages name, but that SQL cannot call.
fn uncallable() -> Vec<BuiltinProc> {
    use SqlType as T;
    let of_types = type_functions::all().filter(|function| function.callable().is_none());
    let mut all: Vec<BuiltinProc> = of_types
        .map(|of| BuiltinProc { volatility: of.volatility, ..plain(of.name, &of.args, of.result) })
        .collect();
    let (internal, cstring) = (T::INTERNAL, T::CSTRING);
    for ty in extensions::types().map(|(_, ty)| ty.sql_type()).chain([T::HSTORE, T::CITEXT]) {
        let declared_extension = Extension::providing_type(ty.oid);
        let signatures = [(cstring, ty), (ty, cstring), (internal, ty), (ty, T::BYTEA)];
        for (direction, (arg, result)) in DIRECTIONS.into_iter().zip(signatures) {
            all.push(BuiltinProc { declared_extension, ..plain(io_name(ty, direction), &[arg], result) });
        }
    }
    for (for_join, more) in [(false, &[T::INT4][..]), (true, &[T::INT2, internal][..])] {
        let args = [&[internal, T::OID, internal][..], more].concat();
        let estimator =
            |name: String| BuiltinProc { volatility: Volatility::Stable, ..plain(name, &args, T::FLOAT8) };
        all.extend(selectivity_estimators(for_join).map(estimator));
    }
    let of_plpgsql = [
        BuiltinProc { is_strict: false, ..plain("plpgsql_call_handler", &[], T::LANGUAGE_HANDLER) },
        plain("plpgsql_inline_handler", &[internal], T::VOID),
        plain("plpgsql_validator", &[T::OID], T::VOID),
    ];
    all.extend(of_plpgsql.map(|function| BuiltinProc { volatility: Volatility::Volatile, ..function }));
    all
}

/// Returns the volatility of an operator's function, which is stable if it depends on the session's settings.
fn operator_volatility(of: &operators::Operator) -> Volatility {
    let zoned = of.operand_types.iter().filter(|ty| ty.oid == oids::TIMESTAMPTZ).count();
    let uses_text_form =
        matches!(of.function_name, "anytextcat" | "textanycat" | "ts_match_tq" | "ts_match_tt");
    if zoned == 1 || uses_text_form { Volatility::Stable } else { Volatility::Immutable }
}

/// Returns the functions whose calls the binder turns into an operator or a cast.
fn of_operators_and_casts() -> impl Iterator<Item = BuiltinProc> {
    let mut named = HashSet::new();
    let of_operators = operators::all()
        .iter()
        .filter(move |of| !crate::exists(of.function_name) && named.insert(of.function_name));
    let of_operators = of_operators.map(|of| BuiltinProc {
        volatility: operator_volatility(of),
        is_leakproof: sextant_expr::is_leakproof_function(of.symbol, &of.operand_types),
        ..plain(of.function_name, &of.operand_types, of.result_type)
    });
    of_operators.chain(casts::all().iter().filter_map(|cast| {
        let (name, args, result) = cast.function()?;
        let (volatility, declared_extension) = (cast.volatility(), cast.extension());
        let is_leakproof =
            matches!(args[..], [from] if from.oid != result.oid && sextant_expr::is_leakproof_cast(from, result));
        Some(BuiltinProc { volatility, is_leakproof, declared_extension, ..plain(name, &args, result) })
    }))
}

static KNOWN: Lazy<Vec<BuiltinProc>> = Lazy::new(|| {
    let mut all = registered();
    all.extend(uncallable().into_iter().chain(of_operators_and_casts()));
    all.sort_by_cached_key(BuiltinProc::signature);
    all.dedup_by(|next, first| next.name == first.name && next.args == first.args);
    let mut unreleased = LISTED.values().fold(FIRST_OID, |next, (oid, _)| next.max(oid + 1))..;
    for procedure in &mut all {
        let defined = extensions::member(&procedure.name, &procedure.args).map(|member| member.oid);
        let known = defined.or_else(|| Some(LISTED.get(procedure.signature().as_str())?.0));
        procedure.oid = known.or_else(|| unreleased.next()).unwrap_or_default();
        debug_assert!(
            procedure.supports_grants()
                || procedure.declared_extension.is_some()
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
    /// Whether the function may see rows that a policy hides.
    pub fn is_leakproof(&self) -> bool {
        self.is_leakproof
    }

    pub fn arg_types(&self) -> &[SqlType] {
        &self.args
    }

    /// Returns the extension that the function belongs to.
    pub fn extension(&self) -> Option<&'static Extension> {
        self.declared_extension.or_else(|| Extension::providing_function(&self.name, &self.args))
    }

    /// Whether parallel workers may call the function. Otherwise only the session's own task does.
    pub fn is_parallel_safe(&self) -> bool {
        !self.needs_statement && self.volatility != Volatility::Volatile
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
    /// Returns the name with the argument types, as the lists of OIDs have it.
    pub fn signature(&self) -> String {
        signature(&self.name, &self.args)
    }

    /// Returns the signature as `regprocedure` prints it.
    pub fn quoted_signature(&self) -> String {
        signature(&quote_if_needed(&self.name), &self.args)
    }
}

/// Returns the OID of the function of a built-in cast, or 0 if it needs none.
pub fn of_cast(cast: &BuiltinCast) -> u32 {
    let found =
        cast.function().and_then(|(name, args, _)| named(&name).iter().find(|known| known.args == args));
    found.map_or(0, |known| known.oid)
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
    let between = if ty.oid == oids::CITEXT { "" } else { "_" };
    format!("{}{between}{word}", ty.catalog_name())
}
