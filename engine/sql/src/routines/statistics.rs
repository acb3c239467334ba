//! The functions with which dumps of PostgreSQL 18 restore the planner's statistics, and those that clear them.
//!
//! Only the row counts of tables and the distributions of their own columns are kept. The planner measures sizes itself, and has no
//! statistics of indexes or inheritance trees.

use std::sync::Arc;

use serde_json::{Map, Value};
use sextant_catalog::{ColumnStatistics, LocalName, ObjectAddress, Relation, TableInfo, TableStatistics};
use sextant_query::bind::lookup_relation;
use sextant_session::Notice;
use sextant_tables::txn::{LockWait, TableLock};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, decode_text, now_micros, sqlstate};

use super::runner::Runner;

const OF_RELATIONS: &str = "schemaname relname version relpages reltuples relallvisible relallfrozen";
const OF_COLUMNS: &str = "schemaname relname version attname attnum inherited null_frac avg_width n_distinct most_common_vals \
    most_common_freqs histogram_bounds correlation most_common_elems most_common_elem_freqs elem_count_histogram \
    range_length_histogram range_empty_frac range_bounds_histogram";

type Arguments = Map<String, Value>;

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn required<'a>(given: &'a Arguments, name: &str) -> SqlResult<&'a str> {
    given
        .get(name)
        .and_then(Value::as_str)
        .ok_or_else(|| invalid(format!("argument \"{name}\" must not be null")))
}

fn number(given: &Arguments, name: &str) -> SqlResult<Option<f64>> {
    let wrong = || invalid(format!("argument \"{name}\" must be a finite number"));
    given.get(name).map(|value| value.as_f64().ok_or_else(wrong)).transpose()
}

/// Returns the position of the column that the arguments name.
fn column_of(table: &TableInfo, given: &Arguments) -> SqlResult<usize> {
    let (found, shown) = match (given.get("attname").and_then(Value::as_str), number(given, "attnum")?) {
        (Some(name), None) => (table.column_position(name), format!("\"{name}\"")),
        (None, Some(number)) => {
            (table.live_columns().map(|(n, _)| n).find(|n| (n + 1) as f64 == number), number.to_string())
        }
        (None, None) => return Err(invalid("must specify either \"attname\" or \"attnum\"")),
        _ => return Err(invalid("cannot specify both \"attname\" and \"attnum\"")),
    };
    let message = format!("column {shown} of relation \"{}\" does not exist", table.name);
    found.ok_or_else(|| SqlError::new(sqlstate::UNDEFINED_COLUMN, message))
}

impl Runner<'_> {
    /// Runs the function with this implementation name.
    pub(super) async fn change_statistics(&mut self, function: &str, args: &[Datum]) -> SqlResult<()> {
        self.ctx.refuse_if_read_only("a change of statistics")?;
        let restores = function.starts_with("restore");
        let mut given: Arguments = match restores {
            true => serde_json::from_str(args[0].as_str().unwrap_or_default())
                .map_err(|why| invalid(why.to_string()))?,
            false => {
                let value = |arg: &Datum| arg.as_str().map_or(Value::Bool(arg.is_true()), Value::from);
                ["schemaname", "relname", "attname", "inherited"]
                    .map(str::to_owned)
                    .into_iter()
                    .zip(args.iter().map(value))
                    .collect()
            }
        };
        given.retain(|_, value| !value.is_null());
        let is_of_column = function.ends_with("attribute_stats");
        let known = if is_of_column { OF_COLUMNS } else { OF_RELATIONS };
        let unknown = given.keys().filter(|name| !known.split(' ').any(|own| own == *name));
        let mut problems: Vec<SqlError> =
            unknown.map(|name| invalid(format!("unrecognized argument name: \"{name}\""))).collect();
        if let Some(table) = self.table_of_statistics(&given).await? {
            let column = is_of_column.then(|| column_of(&table, &given)).transpose()?;
            // This initializes the table's row id counter.
            let rows = table.store.row_count_upper_bound().await? as f64;
            let ids = table.store.allocated_row_id_count();
            let empty =
                TableStatistics { rows, ids, at: now_micros(), by_itself: false, columns: Vec::new() };
            let mut statistics = table.table_statistics().cloned().unwrap_or_else(|| empty.clone());
            let changed = match column {
                Some(_) if given.get("inherited") == Some(&Value::Bool(true)) => Ok(false),
                Some(column) if restores => {
                    self.restore_column(&mut statistics, (&table, column), &given).map(|()| true)
                }
                Some(column) => Ok(statistics.columns.extract_if(.., |of| of.column == column).count() > 0),
                None if restores => number(&given, "reltuples").map(|rows| {
                    rows.filter(|rows| *rows >= 0.0)
                        .map(|rows| (statistics.rows, statistics.ids) = (rows, ids))
                        .is_some()
                }),
                None => {
                    (statistics.rows, statistics.ids) = (empty.rows, empty.ids);
                    Ok(table.table_statistics().is_some())
                }
            };
            match changed {
                Ok(true) => {
                    self.db
                        .catalog
                        .put_statistics(self.txn, &table, &statistics, table.joint_statistics())
                        .await?
                }
                Ok(false) => {}
                Err(problem) => problems.push(problem),
            }
        }
        if restores {
            self.call.machine.frame.slots[self.code.result] = Datum::Bool(problems.is_empty());
        }
        problems.into_iter().for_each(|fields| self.ctx.queue_notice(Notice { severity: "WARNING", fields }));
        Ok(())
    }

    /// Locks the table that the arguments name. Returns `None` for an index.
    async fn table_of_statistics(&mut self, given: &Arguments) -> SqlResult<Option<Arc<TableInfo>>> {
        let (schema, name) = (required(given, "schemaname")?, required(given, "relname")?);
        let missing = || {
            SqlError::new(sqlstate::UNDEFINED_TABLE, format!("relation \"{schema}.{name}\" does not exist"))
        };
        let view = self.db.catalog.view(Some(self.txn));
        let table = match lookup_relation(&view, &self.ctx, LocalName::new(Some(schema), name))?
            .ok_or_else(missing)?
        {
            Relation::Table(table) if !table.is_system() => table.oid,
            Relation::Index(_) => return Ok(None),
            _ => {
                return Err(SqlError::new(
                    sqlstate::WRONG_OBJECT_TYPE,
                    format!("cannot modify statistics for relation \"{name}\""),
                ));
            }
        };
        let (role, address) = (self.ctx.role(), ObjectAddress::Relation(table, 0));
        if !view.may_maintain(role, address) && !view.has_ownership(role, view.current_database_address()) {
            return Err(view.permission_denied(address));
        }
        self.txn.lock_table(table, TableLock::ShareUpdateExclusive, LockWait::Block).await?;
        self.txn.begin_statement();
        self.db.catalog.view(Some(self.txn)).table(table).cloned().map(Some).ok_or_else(missing)
    }

    fn restore_column(
        &self,
        statistics: &mut TableStatistics,
        (table, column): (&TableInfo, usize),
        given: &Arguments,
    ) -> SqlResult<()> {
        let ty = table.columns[column].ty;
        let (common, histogram) = (Vec::new(), Vec::new());
        let unknown = ColumnStatistics {
            column,
            ty,
            nulls: 0.0,
            width: 0.0,
            distinct: 0.0,
            correlation: 0.0,
            common,
            histogram,
            elements: None,
        };
        let mut new = table.column_statistics(column).cloned().unwrap_or(unknown);
        new.nulls = number(given, "null_frac")?.unwrap_or(new.nulls).clamp(0.0, 1.0);
        new.width = number(given, "avg_width")?.unwrap_or(new.width).max(0.0);
        new.distinct = number(given, "n_distinct")?.unwrap_or(new.distinct).max(-1.0);
        new.correlation = number(given, "correlation")?.unwrap_or(new.correlation).clamp(-1.0, 1.0);
        match (
            self.values_of(given, "most_common_vals", ty)?,
            given.get("most_common_freqs").and_then(Value::as_array),
        ) {
            (None, None) => {}
            (Some(values), Some(shares)) if values.len() == shares.len() => {
                new.common = values
                    .into_iter()
                    .zip(shares.iter().map(|share| share.as_f64().unwrap_or(0.0).clamp(0.0, 1.0)))
                    .collect();
            }
            _ => {
                return Err(invalid(
                    "\"most_common_vals\" and \"most_common_freqs\" must be given together, with as many elements",
                ));
            }
        }
        if let Some(mut bounds) = self
            .values_of(given, "histogram_bounds", ty)?
            .filter(|bounds| bounds.len() > 1 && ty.is_comparable())
        {
            // The source may have sorted text by another collation.
            bounds.sort_by(|a, b| sextant_values::compare_nulls_last(a, b, ty));
            new.histogram = bounds;
        }
        statistics.columns.retain(|of| of.column != column);
        statistics.columns.insert(statistics.columns.partition_point(|of| of.column < column), new);
        Ok(())
    }

    /// Reads an argument that is the text of an array.
    fn values_of(&self, given: &Arguments, name: &str, ty: SqlType) -> SqlResult<Option<Vec<Datum>>> {
        let Some(text) = given.get(name).and_then(Value::as_str) else { return Ok(None) };
        let names = self.ctx.name_resolver();
        let formatting = self.ctx.formatting(&names);
        let texts = decode_text(text, SqlType::TEXT_ARRAY, &formatting)?;
        let value = |item: &Datum| {
            let text = item
                .as_str()
                .ok_or_else(|| invalid(format!("\"{name}\" array must not contain null values")))?;
            decode_text(text, ty, &formatting)
        };
        texts.as_array().map(|array| array.items.iter().map(value).collect()).transpose()
    }
}
