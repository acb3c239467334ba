//! The options of EXPLAIN.

use sextant_parser::ast::{DefinitionOption, OptionValue};
use sextant_values::{PostgresVersion, SqlError, SqlResult, SqlType, sqlstate};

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

/// The options of EXPLAIN that [`ExplainOptions`] lacks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FurtherExplainOptions {
    /// Whether the statement may have parameters without values.
    pub generic_plan: bool,
    /// Whether the memory that planning took is shown.
    pub memory: bool,
    /// With SERIALIZE, whether the rows are converted to the binary format instead of text.
    pub serializes_binary: Option<bool>,
}

impl ExplainOptions {
    /// Parses and validates the option list of EXPLAIN.
    pub fn parse(options: &[DefinitionOption]) -> SqlResult<ExplainOptions> {
        ExplainOptions::parse_all(options, PostgresVersion::V15).map(|(options, _)| options)
    }

    /// Like [`ExplainOptions::parse`], with the defaults of a version.
    pub fn parse_all(
        options: &[DefinitionOption],
        version: PostgresVersion,
    ) -> SqlResult<(ExplainOptions, FurtherExplainOptions)> {
        let mut further = FurtherExplainOptions::default();
        let (mut analyze, mut timing, mut summary, mut format) = (false, None, None, None);
        let (mut costs, mut buffers) = (true, None);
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
                "buffers" => buffers = Some(truth()?),
                "generic_plan" => further.generic_plan = truth()?,
                "memory" => further.memory = truth()?,
                "serialize" => further.serializes_binary = serialization_of(value.as_ref())?,
                // These options are accepted and ignored, because client tools send them.
                "verbose" | "wal" | "settings" => _ = truth()?,
                "format" => format = format_of(value.as_ref())?,
                _ => return Err(SqlError::syntax(format!("unrecognized EXPLAIN option \"{name}\""))),
            }
        }
        let conflicts = [
            (timing == Some(true) && !analyze, "EXPLAIN option TIMING requires ANALYZE"),
            (further.serializes_binary.is_some() && !analyze, "EXPLAIN option SERIALIZE requires ANALYZE"),
            (
                further.generic_plan && analyze,
                "EXPLAIN options ANALYZE and GENERIC_PLAN cannot be used together",
            ),
        ];
        if let Some((_, message)) = conflicts.into_iter().find(|(applies, _)| *applies) {
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        let buffers = buffers.unwrap_or(analyze && version >= PostgresVersion::V18);
        let (timing, summary) = (timing.unwrap_or(true), summary.unwrap_or(analyze));
        Ok((ExplainOptions { analyze, timing, summary, costs, buffers, format }, further))
    }

    /// Returns the description of the result column.
    pub fn result_column(&self) -> Column {
        let ty = if self.format == Some(Format::Json) { SqlType::JSON } else { SqlType::TEXT };
        Column::new("QUERY PLAN", ty)
    }
}

fn serialization_of(value: Option<&OptionValue>) -> SqlResult<Option<bool>> {
    match value.map_or(Some("text"), OptionValue::text).unwrap_or_default() {
        "none" | "off" => Ok(None),
        "text" => Ok(Some(false)),
        "binary" => Ok(Some(true)),
        other => Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            format!("unrecognized value for EXPLAIN option \"serialize\": \"{other}\""),
        )),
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
