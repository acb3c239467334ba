//! Validates the options of COPY, fills in their defaults, and builds the query for COPY TO.

use std::sync::Arc;

use sextant_catalog::identifiers::to_qualified_name;
use sextant_parser::ast::{
    Copy, CopySource, DefinitionOption, Expr, ExprKind, FromItem, OptionValue, RelationName, Select,
    SourcePosition, Statement, Target,
};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::char_position;
use super::kind::{boolean_option, selecting};
use crate::encoding::CopyEncoding;
use crate::statement::{CopyErrorSkipping, CopyFilter, CopyFormat, CopySpec, StatementKind};

/// The COPY options as written. The defaults of missing ones depend on the format.
#[derive(Default)]
struct Options {
    format: Option<CopyFormat>,
    delimiter: Option<String>,
    null: Option<String>,
    default: Option<String>,
    header: Option<Header>,
    quote: Option<String>,
    escape: Option<String>,
    encoding: Option<CopyEncoding>,
    force_quote: Option<Forced>,
    force_not_null: Option<Forced>,
    force_null: Option<Forced>,
    /// Whether ON_ERROR is `ignore`.
    ignores_errors: bool,
    reject_limit: Option<u64>,
    log_verbosity: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Header {
    No,
    Yes,
    Match,
}

/// The columns of FORCE_QUOTE, FORCE_NULL or FORCE_NOT_NULL.
enum Forced {
    All,
    Columns(Vec<String>),
}

/// Returns the listed columns, and whether the option applies to all.
fn split_forced(forced: Option<Forced>) -> (Vec<String>, bool) {
    match forced {
        Some(Forced::Columns(columns)) => (columns, false),
        forced => (Vec::new(), forced.is_some()),
    }
}

/// [`CopySpec`] was released without the option DEFAULT. It is the last item of `force_null`, behind a character that no name has.
const DEFAULT_PREFIX: char = '\0';

impl CopySpec {
    /// Returns the string that stands for a column's default.
    #[must_use]
    pub fn default_marker(&self) -> Option<&str> {
        self.force_null.last()?.strip_prefix(DEFAULT_PREFIX)
    }

    /// Returns the columns that FORCE_NULL lists.
    #[must_use]
    pub fn force_null_columns(&self) -> &[String] {
        &self.force_null[..self.force_null.len() - usize::from(self.default_marker().is_some())]
    }
}

/// Classifies a COPY statement. For COPY TO, also returns the statement that produces the rows.
pub(super) fn classify_copy(source: &str, copy: Copy) -> SqlResult<(StatementKind, Option<Statement>)> {
    if copy.program || copy.file.is_some() {
        return Err(SqlError::unsupported("COPY with a file or a program"));
    }
    let mut options = Options::default();
    for (n, option) in copy.options.iter().enumerate() {
        let placed = |error: SqlError| match char_position(source, option.at.0 as usize) {
            Some(at) => error.position(at),
            None => error,
        };
        if copy.options[..n].iter().any(|other| other.name == option.name) {
            return Err(placed(SqlError::syntax("conflicting or redundant options")));
        }
        set(&mut options, option, copy.from).map_err(placed)?;
    }
    let mut spec = finish(options, copy.from)?;
    match copy.source {
        CopySource::Table(name, columns) if copy.from => {
            spec.table = Some(to_qualified_name(&name));
            spec.columns = columns;
            spec.filter = copy.filter.map(|filter| CopyFilter(Arc::new(filter)));
            Ok((StatementKind::CopyFrom(spec), None))
        }
        CopySource::Table(name, columns) => {
            spec.table = Some(to_qualified_name(&name));
            spec.columns.clone_from(&columns);
            Ok((
                StatementKind::CopyTo(spec),
                Some(select_from_table(RelationName { name, only: true }, columns)),
            ))
        }
        CopySource::Statement(tree, _) => {
            match &tree {
                Statement::Query(_)
                | Statement::Insert(_)
                | Statement::Update(_)
                | Statement::Delete(_)
                | Statement::Merge(_) => {}
                _ => return Err(SqlError::unsupported("COPY of this kind of statement")),
            }
            Ok((StatementKind::CopyTo(spec), Some(tree)))
        }
    }
}

/// Builds `SELECT columns FROM relation`, with `*` if `columns` is empty.
pub fn select_from_table(relation: RelationName, columns: Vec<String>) -> Statement {
    let at = relation.name.at;
    let target = |kind| Target { value: Expr { kind, at }, alias: None };
    let mut targets: Vec<Target> =
        columns.into_iter().map(|column| target(ExprKind::Column(vec![column]))).collect();
    if targets.is_empty() {
        targets.push(target(ExprKind::Star(Vec::new())));
    }
    let from = vec![FromItem::Table { relation, alias: None, sample: None }];
    Statement::Query(selecting(Select { targets, from, ..Select::default() }, SourcePosition(at.0)))
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn set(options: &mut Options, option: &DefinitionOption, from: bool) -> SqlResult<()> {
    let DefinitionOption { name, value, .. } = option;
    let text = || {
        let text = value.as_ref().and_then(|value| value.text()).map(str::to_owned);
        text.ok_or_else(|| SqlError::syntax(format!("{name} requires a parameter")))
    };
    match name.as_str() {
        "format" => {
            options.format = Some(match text()?.as_str() {
                "text" => CopyFormat::Text,
                "csv" => CopyFormat::Csv,
                "binary" => CopyFormat::Binary,
                other => return Err(invalid(format!("COPY format \"{other}\" not recognized"))),
            });
        }
        // FREEZE is accepted and ignored, because row versions never need freezing here.
        "freeze" => {
            let truth = boolean_option(value.as_ref());
            truth.ok_or_else(|| SqlError::syntax(format!("{name} requires a Boolean value")))?;
        }
        "header" => options.header = Some(header(value.as_ref(), from)?),
        "encoding" => {
            let encoding = CopyEncoding::from_name(&text()?);
            let message = "argument to option \"encoding\" must be a valid encoding name";
            options.encoding = Some(encoding.ok_or_else(|| invalid(message))?);
        }
        "delimiter" => options.delimiter = Some(text()?),
        "null" => options.null = Some(text()?),
        "default" if !from => return Err(refused("COPY DEFAULT cannot be used with COPY TO")),
        "default" => options.default = Some(text()?),
        "quote" => options.quote = Some(text()?),
        "escape" => options.escape = Some(text()?),
        "force_quote" => options.force_quote = Some(columns(name, value.as_ref())?),
        "force_not_null" => options.force_not_null = Some(columns(name, value.as_ref())?),
        "force_null" => options.force_null = Some(columns(name, value.as_ref())?),
        "on_error" if !from => return Err(invalid("COPY ON_ERROR cannot be used with COPY TO")),
        "on_error" => options.ignores_errors = one_of(text()?, "ON_ERROR", &["stop", "ignore"])? == "ignore",
        "log_verbosity" => {
            options.log_verbosity = Some(one_of(text()?, "LOG_VERBOSITY", &["silent", "default", "verbose"])?)
        }
        "reject_limit" => {
            let limit: i64 =
                text()?.parse().map_err(|_| SqlError::syntax(format!("{name} requires a numeric value")))?;
            let too_low = || invalid(format!("REJECT_LIMIT ({limit}) must be greater than zero"));
            options.reject_limit =
                Some(u64::try_from(limit).ok().filter(|limit| *limit > 0).ok_or_else(too_low)?);
        }
        _ => return Err(SqlError::syntax(format!("option \"{name}\" not recognized"))),
    }
    Ok(())
}

fn header(value: Option<&OptionValue>, from: bool) -> SqlResult<Header> {
    if let Some(word) = value.and_then(OptionValue::text)
        && word.eq_ignore_ascii_case("match")
    {
        if !from {
            let message = format!("cannot use \"{word}\" with HEADER in COPY TO");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        return Ok(Header::Match);
    }
    match boolean_option(value) {
        Some(true) => Ok(Header::Yes),
        Some(false) => Ok(Header::No),
        None => Err(SqlError::syntax("header requires a Boolean value or \"match\"")),
    }
}

fn one_of(word: String, option: &str, choices: &[&str]) -> SqlResult<String> {
    let lower = word.to_ascii_lowercase();
    if choices.contains(&&*lower) {
        Ok(lower)
    } else {
        Err(invalid(format!("COPY {option} \"{word}\" not recognized")))
    }
}

fn columns(name: &str, value: Option<&OptionValue>) -> SqlResult<Forced> {
    let wrong = || invalid(format!("argument to option \"{name}\" must be a list of column names"));
    match value {
        Some(OptionValue::Star) => Ok(Forced::All),
        Some(OptionValue::List(names)) => names
            .iter()
            .map(|name| name.text().map(str::to_owned).ok_or_else(wrong))
            .collect::<SqlResult<_>>()
            .map(Forced::Columns),
        _ => Err(wrong()),
    }
}

fn one_byte(value: Option<String>, default: u8, what: &str) -> SqlResult<u8> {
    match value.as_deref().map(str::as_bytes) {
        None => Ok(default),
        Some([b]) => Ok(*b),
        Some(_) => Err(refused(format!("COPY {what} must be a single one-byte character"))),
    }
}

fn refused(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
}

/// Checks the options against each other in PostgreSQL's order, and fills in the defaults.
fn finish(options: Options, from: bool) -> SqlResult<CopySpec> {
    let format = options.format.unwrap_or(CopyFormat::Text);
    let (is_csv, is_binary) = (format == CopyFormat::Csv, format == CopyFormat::Binary);
    for (is_given, what) in [
        (options.delimiter.is_some(), "DELIMITER"),
        (options.null.is_some(), "NULL"),
        (options.default.is_some(), "DEFAULT"),
    ] {
        if is_binary && is_given {
            return Err(SqlError::syntax(format!("cannot specify {what} in BINARY mode")));
        }
    }
    let delimiter = one_byte(options.delimiter, if is_csv { b',' } else { b'\t' }, "delimiter")?;
    let null = options.null.unwrap_or_else(|| if is_csv { String::new() } else { "\\N".to_owned() });
    let is_break = |byte: u8| matches!(byte, b'\n' | b'\r');
    if is_break(delimiter) {
        return Err(invalid("COPY delimiter cannot be newline or carriage return"));
    }
    if null.bytes().any(is_break) {
        return Err(invalid("COPY null representation cannot use newline or carriage return"));
    }
    if !is_csv && matches!(delimiter, b'\\' | b'.' | b'a'..=b'z' | b'0'..=b'9') {
        return Err(invalid(format!("COPY delimiter cannot be \"{}\"", char::from(delimiter))));
    }
    let header = options.header.unwrap_or(Header::No);
    if is_binary && header != Header::No {
        return Err(refused("cannot specify HEADER in BINARY mode"));
    }
    if !is_csv && options.quote.is_some() {
        return Err(refused("COPY quote available only in CSV mode"));
    }
    let quote = one_byte(options.quote, b'"', "quote")?;
    if is_csv && quote == delimiter {
        return Err(invalid("COPY delimiter and quote must be different"));
    }
    if !is_csv && options.escape.is_some() {
        return Err(refused("COPY escape available only in CSV mode"));
    }
    let escape = one_byte(options.escape, quote, "escape")?;
    for (is_given, what, of_from) in [
        (options.force_quote.is_some(), "quote", false),
        (options.force_not_null.is_some(), "not null", true),
        (options.force_null.is_some(), "null", true),
    ] {
        if is_given && !is_csv {
            return Err(refused(format!("COPY force {what} available only in CSV mode")));
        }
        if is_given && from != of_from {
            let direction = if of_from { "FROM" } else { "TO" };
            return Err(refused(format!("COPY force {what} only available using COPY {direction}")));
        }
    }
    if null.as_bytes().contains(&delimiter) {
        return Err(refused("COPY delimiter must not appear in the NULL specification"));
    }
    if is_csv && null.as_bytes().contains(&quote) {
        return Err(refused("CSV quote character must not appear in the NULL specification"));
    }
    match options.default.as_deref().map(str::as_bytes) {
        Some(default) if default.iter().copied().any(is_break) => {
            return Err(invalid("COPY default representation cannot use newline or carriage return"));
        }
        Some(default) if default.contains(&delimiter) => {
            return Err(refused("COPY delimiter character must not appear in the DEFAULT specification"));
        }
        Some(default) if is_csv && default.contains(&quote) => {
            return Err(refused("CSV quote character must not appear in the DEFAULT specification"));
        }
        Some(default) if default == null.as_bytes() => {
            return Err(refused("NULL specification and DEFAULT specification cannot be the same"));
        }
        _ => {}
    }
    if is_binary && options.ignores_errors {
        return Err(SqlError::syntax("only ON_ERROR STOP is allowed in BINARY mode"));
    }
    if options.reject_limit.is_some() && !options.ignores_errors {
        return Err(invalid("COPY REJECT_LIMIT requires ON_ERROR to be set to IGNORE"));
    }
    let verbosity = options.log_verbosity.as_deref();
    let skips_errors = options.ignores_errors.then_some(CopyErrorSkipping {
        limit: options.reject_limit,
        reports_rows: verbosity == Some("verbose"),
        reports_count: verbosity != Some("silent"),
    });
    let (force_quote, force_quote_all) = split_forced(options.force_quote);
    let (force_not_null, force_not_null_all) = split_forced(options.force_not_null);
    let (mut force_null, force_null_all) = split_forced(options.force_null);
    force_null.extend(options.default.map(|marker| format!("{DEFAULT_PREFIX}{marker}")));
    Ok(CopySpec {
        format,
        delimiter,
        null,
        header: header != Header::No,
        header_match: header == Header::Match,
        quote,
        escape,
        encoding: options.encoding,
        force_quote,
        force_quote_all,
        force_not_null,
        force_null,
        force_not_null_all,
        force_null_all,
        skips_errors,
        table: None,
        columns: Vec::new(),
        filter: None,
    })
}
