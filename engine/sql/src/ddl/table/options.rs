//! Storage parameters, such as `WITH (fillfactor = 70)`. Only those of vector indexes have an effect. The others are stored and
//! displayed for compatibility.

use sextant_catalog::{AccessMethod, OperatorClass};
use sextant_parser::ast::{DefinitionOption, ObjectName};
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use self::Values::{Boolean, Integer, Real, Switch};
use crate::ddl::Ddl;

/// The kind of object that a list of parameters belongs to.
#[derive(Clone, Copy)]
pub(crate) enum ParameterOwner {
    Table,
    Column,
    Index(AccessMethod),
    OperatorClass(&'static OperatorClass),
}

/// The values that a parameter accepts.
#[derive(Clone, Copy)]
enum Values {
    Boolean,
    /// A Boolean or `auto`.
    Switch,
    Integer(i32, i32),
    Real(f64, f64),
}

impl ParameterOwner {
    /// Returns the values that the named parameter accepts, or `None` if there is no such parameter.
    fn values_of(self, name: &str) -> Option<Values> {
        use AccessMethod as M;
        use ParameterOwner::{Column, Index, OperatorClass, Table};
        Some(match (self, name) {
            (Table | Index(M::Btree | M::Hash | M::Gist | M::Spgist), "fillfactor") => Integer(10, 100),
            (Table, _) => return table_values(name.strip_prefix("toast.").unwrap_or(name)),
            (Column, "n_distinct" | "n_distinct_inherited") => Real(-1.0, f64::MAX),
            (Index(M::Btree), "deduplicate_items")
            | (Index(M::Gin), "fastupdate")
            | (Index(M::Brin), "autosummarize") => Boolean,
            (Index(M::Btree), "vacuum_cleanup_index_scale_factor") => Real(0.0, 1e10),
            (Index(M::Gist), "buffering") => Switch,
            (Index(M::Gin), "gin_pending_list_limit") => Integer(64, i32::MAX),
            (Index(M::Brin), "pages_per_range") => Integer(1, 131_072),
            (Index(M::Hnsw), "m") => Integer(2, 100),
            (Index(M::Hnsw), "ef_construction") => Integer(4, 1000),
            (Index(M::Ivfflat), "lists") => Integer(1, 32_768),
            (Index(M::Bloom), "length") => Integer(1, 4096),
            (Index(M::Bloom), _) if (1..=32).any(|n| name == format!("col{n}")) => Integer(1, 4095),
            (OperatorClass(class), _) => return class_values(class.access_method, class.name, name),
            _ => return None,
        })
    }
}

fn table_values(name: &str) -> Option<Values> {
    Some(match name {
        "autovacuum_enabled" | "user_catalog_table" | "vacuum_truncate" => Boolean,
        "vacuum_index_cleanup" => Switch,
        "toast_tuple_target" => Integer(128, 8160),
        "parallel_workers" => Integer(0, 1024),
        "log_autovacuum_min_duration"
        | "autovacuum_vacuum_insert_threshold"
        | "autovacuum_vacuum_max_threshold" => Integer(-1, i32::MAX),
        "vacuum_max_eager_freeze_failure_rate" => Real(0.0, 1.0),
        "autovacuum_vacuum_threshold" | "autovacuum_analyze_threshold" => Integer(0, i32::MAX),
        "autovacuum_vacuum_cost_limit" => Integer(1, 10_000),
        "autovacuum_freeze_min_age" | "autovacuum_multixact_freeze_min_age" => Integer(0, 1_000_000_000),
        "autovacuum_freeze_table_age" | "autovacuum_multixact_freeze_table_age" => Integer(0, 2_000_000_000),
        "autovacuum_freeze_max_age" => Integer(100_000, 2_000_000_000),
        "autovacuum_multixact_freeze_max_age" => Integer(10_000, 2_000_000_000),
        "autovacuum_vacuum_cost_delay"
        | "autovacuum_vacuum_scale_factor"
        | "autovacuum_vacuum_insert_scale_factor"
        | "autovacuum_analyze_scale_factor" => Real(0.0, 100.0),
        _ => return None,
    })
}

fn class_values(method: AccessMethod, class: &str, name: &str) -> Option<Values> {
    let has_signatures = method == AccessMethod::Gist
        && matches!(
            class,
            "tsvector_ops"
                | "gist_trgm_ops"
                | "gist_hstore_ops"
                | "gist_ltree_ops"
                | "gist__ltree_ops"
                | "gist__intbig_ops"
        );
    Some(match name {
        "siglen" if has_signatures => Integer(1, 2024),
        "numranges" if class == "gist__int_ops" => Integer(1, 252),
        "n_distinct_per_range" if class.ends_with("_bloom_ops") => Real(-1.0, f64::from(i32::MAX)),
        "false_positive_rate" if class.ends_with("_bloom_ops") => Real(0.0001, 0.25),
        "values_per_range" if class.ends_with("_minmax_multi_ops") => Integer(8, 256),
        _ => return None,
    })
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn is_boolean(value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    let abbreviates = |word: &&str| !value.is_empty() && word.starts_with(&value);
    matches!(value.as_str(), "on" | "of" | "off" | "1" | "0")
        || ["true", "false", "yes", "no"].iter().any(abbreviates)
}

impl Values {
    fn check(self, name: &str, value: &str) -> SqlResult<()> {
        let malformed = |kind: &str| invalid(format!("invalid value for {kind} option \"{name}\": {value}"));
        let (kind, min, max, digits) = match self {
            Boolean | Switch if is_boolean(value) => return Ok(()),
            Switch if value.eq_ignore_ascii_case("auto") => return Ok(()),
            Boolean => return Err(malformed("boolean")),
            Switch => return Err(malformed("enum").detail("Valid values are \"on\", \"off\", and \"auto\".")),
            Integer(min, max) => ("integer", f64::from(min), f64::from(max), 0),
            Real(min, max) => ("floating point", min, max, 6),
        };
        if (min..=max).contains(&value.trim().parse::<f64>().map_err(|_| malformed(kind))?) {
            return Ok(());
        }
        Err(invalid(format!("value {value} out of bounds for option \"{name}\""))
            .detail(format!("Valid values are between \"{min:.digits$}\" and \"{max:.digits$}\".")))
    }
}

/// Validates `given` and appends it to the `name=value` entries in `before`. A later value for an option replaces an earlier one.
pub(crate) fn merge_storage_options(
    mut before: Vec<String>,
    given: &[DefinitionOption],
    owner: ParameterOwner,
) -> SqlResult<Vec<String>> {
    for option in given {
        let name = option.name.to_ascii_lowercase();
        let value = option.value.as_ref().map_or(Some("true"), |value| value.text()).unwrap_or_default();
        // Old dumps specify `oids = false`.
        if name == "oids" && matches!(value.to_ascii_lowercase().as_str(), "false" | "off" | "0") {
            continue;
        }
        // PostgreSQL 15.20 keeps this for itself and ignores it here, because an older pg_dump prints it.
        if name == "pg_attver" && matches!(owner, ParameterOwner::Column) {
            continue;
        }
        let values =
            owner.values_of(&name).ok_or_else(|| invalid(format!("unrecognized parameter \"{name}\"")))?;
        values.check(&name, value)?;
        before = without_options(before, std::slice::from_ref(&name));
        before.push(format!("{name}={value}"));
    }
    Ok(before)
}

/// Removes the named parameters from a list of `name=value` entries.
pub(crate) fn without_options(mut options: Vec<String>, names: &[String]) -> Vec<String> {
    options.retain(|option| !names.iter().any(|name| option.split('=').next() == Some(name)));
    options
}

impl Ddl<'_> {
    /// Executes ALTER TABLE ... SET (...) and RESET (...).
    pub(crate) async fn set_options(
        &mut self,
        name: &ObjectName,
        set: &[DefinitionOption],
        reset: &[String],
    ) -> SqlResult<()> {
        let table = self.lock(name, TableLock::ShareUpdateExclusive).await?;
        let mut changed = (*table).clone();
        changed.options =
            without_options(merge_storage_options(changed.options, set, ParameterOwner::Table)?, reset);
        self.db.catalog.alter_table(self.txn, &table, changed).await.map(|_| ())
    }
}
