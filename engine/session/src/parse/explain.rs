//! The options of EXPLAIN.

use sextant_parser::ast::{DefinitionOption, OptionValue};
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

use super::boolean_option;
use crate::Column;

/// A structured output format of EXPLAIN.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Json,
    Yaml,
    Xml,
}

/// The parsed options of an EXPLAIN statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExplainOptions {
    pub analyze: bool,
    pub timing: bool,
    pub summary: bool,
    pub costs: bool,
    pub buffers: bool,
    /// The output format, or `None` for text.
    pub format: Option<Format>,
}

impl ExplainOptions {
    /// Parses and validates the option list of EXPLAIN.
    pub fn parse(options: &[DefinitionOption]) -> SqlResult<ExplainOptions> {
        let (mut analyze, mut timing, mut summary, mut format) = (false, None, None, None);
        let (mut costs, mut buffers) = (true, false);
        for DefinitionOption { name, value, .. } in options {
            let truth = || {
                boolean_option(value.as_ref())
                    .ok_or_else(|| SqlError::syntax(format!("{name} requires a Boolean value")))
            };
            match name.as_str() {
                "analyze" => analyze = truth()?,
                "timing" => timing = Some(truth()?),
                "summary" => summary = Some(truth()?),
                "costs" => costs = truth()?,
                "buffers" => buffers = truth()?,
                // These options are accepted and ignored, because client tools send them.
                "verbose" | "wal" | "settings" => _ = truth()?,
                "format" => format = format_of(value.as_ref())?,
                _ => return Err(SqlError::syntax(format!("unrecognized EXPLAIN option \"{name}\""))),
            }
        }
        if timing == Some(true) && !analyze {
            let message = "EXPLAIN option TIMING requires ANALYZE";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        let (timing, summary) = (timing.unwrap_or(true), summary.unwrap_or(analyze));
        Ok(ExplainOptions { analyze, timing, summary, costs, buffers, format })
    }

    /// Returns the description of the result column.
    pub fn result_column(&self) -> Column {
        let ty = if self.format == Some(Format::Json) { SqlType::JSON } else { SqlType::TEXT };
        Column::new("QUERY PLAN", ty)
    }
}

fn format_of(value: Option<&OptionValue>) -> SqlResult<Option<Format>> {
    match value.and_then(OptionValue::text).map(str::to_ascii_lowercase).as_deref() {
        Some("text") => Ok(None),
        Some("json") => Ok(Some(Format::Json)),
        Some("xml") => Ok(Some(Format::Xml)),
        Some("yaml") => Ok(Some(Format::Yaml)),
        other => Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            format!("unrecognized value for EXPLAIN option \"format\": \"{}\"", other.unwrap_or_default()),
        )),
    }
}
