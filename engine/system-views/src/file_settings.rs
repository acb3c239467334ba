//! The `pg_file_settings` view, which shows what ALTER SYSTEM has stored.

use sextant_session::SYSTEM_SETTINGS_FILE;
use sextant_values::{Datum, SqlResult};

use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[(
    12_110,
    "pg_file_settings",
    "sourcefile text, sourceline int4, seqno int4, name text, setting text, applied bool, error text",
    entries,
)];

fn entries(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let stored = seen.cx.ctx.sessions().map(|sessions| sessions.stored_settings()).unwrap_or_default();
    let rows = stored.into_iter().zip(1..).map(|(entry, line)| {
        relation.row(&[
            ("sourcefile", Datum::text(SYSTEM_SETTINGS_FILE)),
            ("sourceline", Datum::Int4(line)),
            ("seqno", Datum::Int4(line)),
            ("name", Datum::text(entry.name)),
            ("setting", Datum::text(entry.value)),
            ("applied", Datum::Bool(entry.error.is_none())),
            ("error", entry.error.map_or(Datum::Null, Datum::text)),
        ])
    });
    Ok(rows.collect())
}
