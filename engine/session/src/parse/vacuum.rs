//! Checks and interprets the options of VACUUM and ANALYZE.

use sextant_catalog::identifiers::to_qualified_name;
use sextant_parser::ast::{OptionValue, Statement, Vacuum};
use sextant_tables::table::VacuumPasses;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::boolean_option;
use crate::statement::{ParsedStatement, VacuumOptions, VacuumSpec};

/// PostgreSQL's limit for the option PARALLEL.
const WORKERS_MAX: i32 = 1024;

impl Default for VacuumOptions {
    fn default() -> VacuumOptions {
        let passes = VacuumPasses { indexes: true, large_values: true };
        VacuumOptions {
            full: false,
            skip_locked: false,
            verbose: false,
            passes,
            columns: Vec::new(),
            only: Vec::new(),
            processes_tables: true,
        }
    }
}

impl ParsedStatement {
    /// Returns the options of VACUUM or ANALYZE, or the defaults for another statement.
    ///
    /// # Errors
    /// An option is invalid.
    pub fn vacuum_options(&self) -> SqlResult<VacuumOptions> {
        Ok(match self.tree.as_deref() {
            Some(Statement::Vacuum(given)) => interpret_vacuum(given, true)?.1,
            Some(Statement::Analyze(given)) => interpret_vacuum(given, false)?.1,
            _ => VacuumOptions::default(),
        })
    }
}

/// Interprets VACUUM, or ANALYZE if `vacuum` is false. The last of repeated options counts.
pub(super) fn interpret_vacuum(given: &Vacuum, vacuum: bool) -> SqlResult<(VacuumSpec, VacuumOptions)> {
    let (tables, columns) =
        given.targets().map(|(name, columns, _)| (to_qualified_name(name), columns.to_vec())).unzip();
    let only = given.targets().map(|(.., only)| only).collect();
    let mut spec = VacuumSpec { vacuum, analyze: !vacuum, tables };
    let mut options = VacuumOptions { columns, only, ..VacuumOptions::default() };
    // A vacuum always reads every page, and one task stays within any limit on workers.
    let (mut reads_all_pages, mut workers) = (false, 0);
    let (mut limits_buffers, mut is_only_database) = (false, false);
    for option in &given.options {
        let (name, value) = (option.name.as_str(), option.value.as_ref());
        let is_on = || {
            boolean_option(value).ok_or_else(|| SqlError::syntax(format!("{name} requires a Boolean value")))
        };
        match name {
            "verbose" => options.verbose = is_on()?,
            "skip_locked" => options.skip_locked = is_on()?,
            "buffer_usage_limit" => limits_buffers = check_buffer_limit(value).map(|()| true)?,
            _ if !vacuum => return Err(SqlError::syntax(format!("unrecognized ANALYZE option \"{name}\""))),
            "analyze" => spec.analyze = is_on()?,
            "full" => options.full = is_on()?,
            "index_cleanup" => {
                let is_auto =
                    value.and_then(OptionValue::text).is_some_and(|text| text.eq_ignore_ascii_case("auto"));
                options.passes.indexes = is_auto || is_on()?;
            }
            "process_toast" => options.passes.large_values = is_on()?,
            "disable_page_skipping" => reads_all_pages = is_on()?,
            "parallel" => workers = worker_count(value)?,
            // Transaction ids do not wrap around, and a table has no file to shorten.
            "freeze" | "truncate" | "skip_database_stats" => _ = is_on()?,
            "only_database_stats" => is_only_database = is_on()?,
            "process_main" => options.processes_tables = is_on()?,
            _ => return Err(SqlError::syntax(format!("unrecognized VACUUM option \"{name}\""))),
        }
    }
    options.processes_tables &= !is_only_database;
    let conflict = match () {
        () if is_only_database && !spec.tables.is_empty() => {
            "ONLY_DATABASE_STATS cannot be specified with a list of tables"
        }
        () if is_only_database && (options.full || spec.analyze) => {
            "ONLY_DATABASE_STATS cannot be specified with other VACUUM options"
        }
        () if limits_buffers && options.full && !spec.analyze => {
            "BUFFER_USAGE_LIMIT cannot be specified for VACUUM FULL"
        }
        () if options.full && workers > 0 => "VACUUM FULL cannot be performed in parallel",
        () if !spec.analyze && options.columns.iter().any(|columns| !columns.is_empty()) => {
            "ANALYZE option must be specified when a column list is provided"
        }
        () if options.full && reads_all_pages => {
            "VACUUM option DISABLE_PAGE_SKIPPING cannot be used with FULL"
        }
        () if options.full && !options.passes.large_values => "PROCESS_TOAST required with VACUUM FULL",
        () => return Ok((spec, options)),
    };
    Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, conflict))
}

/// Checks the option BUFFER_USAGE_LIMIT. It has no effect, because no scan displaces the pages that are used often.
fn check_buffer_limit(value: Option<&OptionValue>) -> SqlResult<()> {
    let text = value.and_then(OptionValue::text).unwrap_or_default().trim();
    let (digits, unit) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
    let units = [("", 1.0), ("B", 1.0 / 1024.0), ("kB", 1.0), ("MB", 1024.0), ("GB", 1024.0 * 1024.0)];
    let factor = units.into_iter().find(|(name, _)| *name == unit.trim()).map(|(_, factor)| factor);
    match digits.parse::<f64>().ok().zip(factor).map(|(number, factor)| number * factor) {
        Some(0.0 | 128.0..=16_777_216.0) => Ok(()),
        _ => Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            "BUFFER_USAGE_LIMIT option must be 0 or between 128 kB and 16777216 kB",
        )),
    }
}

fn worker_count(value: Option<&OptionValue>) -> SqlResult<i32> {
    let count: Option<i32> = match value {
        Some(OptionValue::Number(digits)) => digits.parse().ok(),
        Some(_) => None,
        None => {
            return Err(SqlError::syntax(format!(
                "parallel option requires a value between 0 and {WORKERS_MAX}"
            )));
        }
    };
    match count {
        Some(count @ 0..=WORKERS_MAX) => Ok(count),
        Some(_) => {
            Err(SqlError::syntax(format!("parallel workers for vacuum must be between 0 and {WORKERS_MAX}")))
        }
        None => Err(SqlError::syntax("parallel requires an integer value")),
    }
}
