//! Built-in functions that run queries or read tables. They are compiled into the program and have no rows in the system tables.
//! The text search functions are written in PL/pgSQL, and `sextant_sql::check` implements the checks.
//! `scripts` reads those that are declared in SQL.

mod scripts;

use std::sync::Arc;

use sextant_resources::Lazy;
use sextant_values::SqlType;
use sextant_values::functions::Volatility;

use super::routine::{DeclaredType, Language, Parameter, ParameterMode, RoutineBody, RoutineInfo};
use crate::{CacheSlot, PG_CATALOG};

/// The OID of `sextant_check_definitions`, from the range that PostgreSQL leaves to its forks.
pub const CHECK_DEFINITIONS_OID: u32 = 9_900;
/// The OID of `sextant_check_rows`.
pub const CHECK_ROWS_OID: u32 = 9_901;

/// The body of `ts_stat`. If no weights are specified, a lexeme without positions counts once. The caller's query needs the caller's
/// search path, so the body qualifies its own names instead of setting one.
const TS_STAT: &str = "BEGIN RETURN QUERY EXECUTE pg_catalog.concat(
    'SELECT word, pg_catalog.count(*)::int, pg_catalog.sum(places)::int FROM (
        SELECT one.lexeme COLLATE \"C\" AS word, CASE WHEN $1 = ''{}'' THEN coalesce(pg_catalog.cardinality(one.weights), 1)
            ELSE (SELECT pg_catalog.count(*) FROM pg_catalog.unnest(one.weights) AS weight WHERE weight = ANY ($1)) END AS places
        FROM (', pg_catalog.rtrim(query, E'; \\t\\r\\n'), E'\\n) AS given (vector), pg_catalog.unnest(given.vector::tsvector) AS one
    ) AS counted WHERE places > 0 GROUP BY word ORDER BY word DESC')
    USING ARRAY(SELECT weight FROM pg_catalog.unnest('{A,B,C,D}'::text[]) AS weight
        WHERE pg_catalog.strpos(pg_catalog.upper(WEIGHTS), weight) > 0);
END";

const TS_REWRITE: &str = "DECLARE target tsquery; substitute tsquery; BEGIN
    FOR target, substitute IN EXECUTE rules LOOP
        query := coalesce(pg_catalog.ts_rewrite(query, target, substitute), query);
    END LOOP;
    RETURN pg_catalog._ts_sorted(query);
END";

fn declared(ty: SqlType) -> DeclaredType {
    DeclaredType { ty, oid: ty.oid }
}

/// Defines a built-in routine. It is set-returning if `columns` is not empty.
pub(super) fn routine(
    (oid, name): (u32, &str),
    inputs: &[(&str, SqlType)],
    (result, columns): (SqlType, &[(&str, SqlType)]),
    body: String,
) -> RoutineInfo {
    let parameter = |way| {
        move |(name, ty): &(&str, SqlType)| Parameter {
            name: Some((*name).to_owned()),
            way,
            of: declared(*ty),
            default: None,
        }
    };
    RoutineInfo {
        oid,
        namespace: PG_CATALOG,
        name: name.to_owned(),
        is_procedure: false,
        language: Language::PlPgSql,
        parameters: inputs
            .iter()
            .map(parameter(ParameterMode::In))
            .chain(columns.iter().map(parameter(ParameterMode::Out)))
            .collect(),
        result: declared(result),
        gives_rows: !columns.is_empty(),
        volatility: Volatility::Volatile,
        strict: true,
        definer: false,
        leakproof: false,
        parallel: "u".to_owned(),
        cost: 100.0,
        rows: 10_000.0,
        settings: Vec::new(),
        body: RoutineBody::Text(body),
        parsed_body: CacheSlot::default(),
    }
}

/// All built-in routines, sorted by name. Their OIDs are not stored, and `pg_proc` shows others.
static ALL: Lazy<Vec<Arc<RoutineInfo>>> = Lazy::new(|| {
    let (query, weights) = (("query", SqlType::TEXT), ("weights", SqlType::TEXT));
    let words =
        (SqlType::RECORD, &[("word", SqlType::TEXT), ("ndoc", SqlType::INT4), ("nentry", SqlType::INT4)][..]);
    let rewritten = [("query", SqlType::TSQUERY), ("rules", SqlType::TEXT)];
    let (checked, findings) = (("checked", SqlType::INT8), ("findings", SqlType::JSON));
    let rows = [("relation", SqlType::REGCLASS), ("first_row", SqlType::INT8), ("max_rows", SqlType::INT8)];
    let of_rows = [checked, ("next_row", SqlType::INT8), findings];
    let listed = [
        routine(
            (CHECK_DEFINITIONS_OID, "sextant_check_definitions"),
            &[],
            (SqlType::RECORD, &[checked, findings]),
            String::new(),
        ),
        routine((CHECK_ROWS_OID, "sextant_check_rows"), &rows, (SqlType::RECORD, &of_rows), String::new()),
        routine((3689, "ts_stat"), &[query], words, TS_STAT.replace("WEIGHTS", "''")),
        routine((3690, "ts_stat"), &[query, weights], words, TS_STAT.replace("WEIGHTS", "weights")),
        routine((3685, "ts_rewrite"), &rewritten, (SqlType::TSQUERY, &[]), TS_REWRITE.to_owned()),
    ];
    let others = super::slot_routines::all().chain(super::package_routines::all()).chain(scripts::all());
    let mut all: Vec<_> = listed.into_iter().chain(others).map(Arc::new).collect();
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all
});

pub fn all_builtin_routines() -> impl Iterator<Item = &'static Arc<RoutineInfo>> {
    ALL.iter()
}

/// Returns the built-in routines with this name.
pub fn builtin_routines(name: &str) -> impl Iterator<Item = &'static Arc<RoutineInfo>> {
    let first = ALL.partition_point(|routine| routine.name.as_str() < name);
    ALL[first..].iter().take_while(move |routine| routine.name == name)
}

impl RoutineInfo {
    /// Whether the routine is built in, and may be newer than a definition that calls a user's routine of its
    /// name.
    pub fn is_later_builtin(&self) -> bool {
        scripts::OIDS.contains(&self.oid)
    }

    /// Whether the routine is built in. Every role may call such a routine, and no dependencies on it are tracked.
    pub fn is_builtin(&self) -> bool {
        self.oid < crate::FIRST_USER_OID
    }
}
