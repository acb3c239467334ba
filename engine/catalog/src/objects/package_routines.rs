//! The built-in functions for extensions that are written in SQL. `sextant_sql` implements the internal ones.

use sextant_values::SqlType;
use sextant_values::functions::Volatility;

use super::builtin_routines::routine;
use super::routine::{Language, RoutineInfo};

const AVAILABLE: &str = "BEGIN RETURN QUERY SELECT e.name, e.default_version, e.comment FROM pg_catalog.pg_available_extensions e; END";

pub(super) fn all() -> impl Iterator<Item = RoutineInfo> {
    let internal = |(oid, name): (u32, &str),
                    inputs: &[(&str, SqlType)],
                    result: (SqlType, &[(&str, SqlType)])| RoutineInfo {
        language: Language::Internal,
        ..routine((oid, name), inputs, result, name.to_owned())
    };
    let (name, files) = (("name", SqlType::TEXT), ("files", SqlType::JSON));
    let dumped = [("relation", SqlType::REGCLASS), ("condition", SqlType::TEXT)];
    let paths = ["source", "target", "path"].map(|column| (column, SqlType::TEXT));
    let available = [("name", SqlType::NAME), ("default_version", SqlType::TEXT), ("comment", SqlType::TEXT)];
    let stable = |routine: RoutineInfo| RoutineInfo { volatility: Volatility::Stable, ..routine };
    [
        internal((9140, "sextant_add_extension"), &[name, files], (SqlType::VOID, &[])),
        internal((9141, "sextant_remove_extension"), &[name], (SqlType::BOOL, &[])),
        internal((9142, "sextant_set_postgres_version"), &[("version", SqlType::INT4)], (SqlType::VOID, &[])),
        internal((3086, "pg_extension_config_dump"), &dumped, (SqlType::VOID, &[])),
        stable(internal(
            (3084, "pg_extension_update_paths"),
            &[("name", SqlType::NAME)],
            (SqlType::RECORD, &paths),
        )),
        stable(routine(
            (3082, "pg_available_extensions"),
            &[],
            (SqlType::RECORD, &available),
            AVAILABLE.to_owned(),
        )),
    ]
    .into_iter()
}
