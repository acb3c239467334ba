//! Storage parameters, such as `WITH (fillfactor = 70)`. They are stored and displayed for compatibility, but have no effect.

use sextant_parser::ast::{DefinitionOption, ObjectName};
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ddl::Ddl;

/// The storage parameters of tables, in addition to those that start with `autovacuum_`.
const OF_TABLES: &[&str] = &[
    "fillfactor",
    "toast_tuple_target",
    "parallel_workers",
    "user_catalog_table",
    "vacuum_index_cleanup",
    "vacuum_truncate",
    "log_autovacuum_min_duration",
];

/// The storage parameters of indexes.
const OF_INDEXES: &[&str] = &["fillfactor", "deduplicate_items", "buffering"];

fn is_known(name: &str, of_index: bool) -> bool {
    let bare = name.strip_prefix("toast.").unwrap_or(name);
    match of_index {
        true => OF_INDEXES.contains(&name),
        false => OF_TABLES.contains(&bare) || bare.starts_with("autovacuum_"),
    }
}

/// Validates `given` and appends it to the `name=value` entries in `before`. A later value for an option replaces an earlier one.
pub(crate) fn merge_storage_options(
    mut before: Vec<String>,
    given: &[DefinitionOption],
    of_index: bool,
) -> SqlResult<Vec<String>> {
    for option in given {
        let name = option.name.to_ascii_lowercase();
        let value = option.value.as_ref().map_or(Some("true"), |value| value.text()).unwrap_or_default();
        // Old dumps specify `oids = false`.
        if name == "oids" && matches!(value.to_ascii_lowercase().as_str(), "false" | "off" | "0") {
            continue;
        }
        if !is_known(&name, of_index) {
            let message = format!("unrecognized parameter \"{name}\"");
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        if name == "fillfactor" {
            refuse_fillfactor(value)?;
        }
        without(&mut before, &name);
        before.push(format!("{name}={value}"));
    }
    Ok(before)
}

fn refuse_fillfactor(value: &str) -> SqlResult<()> {
    let number = value.parse::<i64>().map_err(|_| {
        let message = format!("invalid value for integer option \"fillfactor\": {value}");
        SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
    })?;
    if (10..=100).contains(&number) {
        return Ok(());
    }
    let message = format!("value {number} out of bounds for option \"fillfactor\"");
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
        .detail("Valid values are between \"10\" and \"100\"."))
}

fn without(options: &mut Vec<String>, name: &str) {
    options.retain(|option| option.split('=').next() != Some(name));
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
        changed.options = merge_storage_options(changed.options, set, false)?;
        reset.iter().for_each(|name| without(&mut changed.options, name));
        self.db.catalog.alter_table(self.txn, &table, changed).await.map(|_| ())
    }
}

#[cfg(test)]
mod tests {
    use sextant_parser::ast::{OptionValue, SourcePosition};

    use super::*;

    #[test]
    fn the_last_value_of_an_option_counts() {
        let option = |name: &str, value: &str| DefinitionOption {
            name: name.to_owned(),
            value: Some(OptionValue::Number(value.to_owned())),
            at: SourcePosition(0),
        };
        let given = [option("autovacuum_enabled", "false"), option("fillfactor", "70")];
        let options = merge_storage_options(vec!["fillfactor=90".to_owned()], &given, false).unwrap();
        assert_eq!(options, ["autovacuum_enabled=false", "fillfactor=70"]);
        let refusal = |given: DefinitionOption| {
            merge_storage_options(Vec::new(), &[given], true).unwrap_err().message.clone()
        };
        assert_eq!(refusal(option("nothing", "1")), "unrecognized parameter \"nothing\"");
        assert_eq!(refusal(option("fillfactor", "5")), "value 5 out of bounds for option \"fillfactor\"");
        assert!(merge_storage_options(Vec::new(), &[option("oids", "false")], false).unwrap().is_empty());
    }
}
