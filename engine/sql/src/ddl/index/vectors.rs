//! The requirements of `hnsw` and `ivfflat` indexes, which are those of pgvector.

use sextant_catalog::{AccessMethod, IndexClauses, IndexColumn};
use sextant_tables::table::method::Hnsw;
use sextant_values::{SqlError, SqlResult, SqlType, oids, sqlstate};

pub(crate) fn check(method: AccessMethod, columns: &[IndexColumn], clauses: &IndexClauses) -> SqlResult<()> {
    let (AccessMethod::Hnsw | AccessMethod::Ivfflat, [IndexColumn { ty, .. }]) = (method, columns) else {
        return Ok(());
    };
    let invalid = |message: &str| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
    let dimensions_max = match ty.oid {
        oids::VARBIT => {
            return Err(SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                format!("type not supported for {} index", method.name()),
            ));
        }
        oids::BIT => 64_000,
        oid if oid == SqlType::VECTOR.oid => 2000,
        oid if oid == SqlType::HALFVEC.oid => 4000,
        _ => i32::MAX,
    };
    if ty.typmod < 0 {
        return Err(invalid("column does not have dimensions")
            .hint("Declare the column or cast the expression with its dimensions."));
    }
    if ty.typmod > dimensions_max {
        let message =
            format!("column cannot have more than {dimensions_max} dimensions for {} index", method.name());
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message));
    }
    let m = clauses.integer_parameter("m").unwrap_or(Hnsw::DEFAULT_M);
    if clauses.integer_parameter("ef_construction").unwrap_or(Hnsw::DEFAULT_EF_CONSTRUCTION) < 2 * m {
        return Err(invalid("ef_construction must be greater than or equal to 2 * m"));
    }
    Ok(())
}
