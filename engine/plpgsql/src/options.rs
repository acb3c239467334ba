//! The settings, mostly `plpgsql.*`, that apply while a routine runs.

use sextant_session::{Notice, SessionContext};
use sextant_values::{SqlError, SqlResult};

/// The levels of `log_min_messages` after those for debugging, in ascending order.
const LOG_LEVELS: [&str; 7] = ["info", "notice", "warning", "error", "log", "fatal", "panic"];

/// Whether the server's log gets the messages of RAISE with this severity.
#[must_use]
pub fn is_logged(severity: &str, ctx: &SessionContext) -> bool {
    let rank = |level: &str| LOG_LEVELS.iter().position(|known| known.eq_ignore_ascii_case(level));
    rank(severity) >= rank(ctx.setting("log_min_messages").as_deref().unwrap_or("warning"))
}

#[derive(Debug, Clone, Copy)]
pub struct Options {
    pub checks_asserts: bool,
    pub prints_strict_params: bool,
    pub too_many_rows: ExtraCheck,
    pub strict_multi_assignment: ExtraCheck,
}

/// What `plpgsql.extra_warnings` and `plpgsql.extra_errors` say about one check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExtraCheck {
    Off,
    Warning,
    Error,
}

impl Options {
    pub(crate) fn read(ctx: &SessionContext) -> Options {
        let is_any_of = |name: &str, values: [&str; 6]| {
            ctx.setting(name).is_some_and(|value| values.iter().any(|one| one.eq_ignore_ascii_case(&value)))
        };
        Options {
            checks_asserts: !is_any_of("plpgsql.check_asserts", ["off", "false", "f", "no", "n", "0"]),
            prints_strict_params: is_any_of(
                "plpgsql.print_strict_params",
                ["on", "true", "t", "yes", "y", "1"],
            ),
            too_many_rows: ExtraCheck::read(ctx, "too_many_rows"),
            strict_multi_assignment: ExtraCheck::read(ctx, "strict_multi_assignment"),
        }
    }
}

impl ExtraCheck {
    #[must_use]
    pub fn read(ctx: &SessionContext, check: &str) -> ExtraCheck {
        let is_check = |item: &str| ["all", check].iter().any(|name| name.eq_ignore_ascii_case(item.trim()));
        let lists = |setting: &str| ctx.setting(setting).is_some_and(|list| list.split(',').any(is_check));
        if lists("plpgsql.extra_errors") {
            ExtraCheck::Error
        } else if lists("plpgsql.extra_warnings") {
            ExtraCheck::Warning
        } else {
            ExtraCheck::Off
        }
    }

    /// Turns a finding of the check into an error or a warning.
    pub fn report(self, finding: SqlError) -> SqlResult<Option<Notice>> {
        match self {
            ExtraCheck::Off => Ok(None),
            ExtraCheck::Warning => Ok(Some(Notice { severity: "WARNING", fields: finding })),
            ExtraCheck::Error => Err(finding),
        }
    }
}
