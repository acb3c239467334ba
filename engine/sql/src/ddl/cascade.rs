//! Errors and notices about dependent objects in DROP, with and without CASCADE.

use sextant_query::Notice;
use sextant_values::{SqlError, sqlstate};

use super::Ddl;

/// Returns error 2BP01: `what` cannot be dropped. Each of `lines` describes one dependency.
pub(super) fn dependent_objects_error(what: &str, lines: impl IntoIterator<Item = String>) -> SqlError {
    let message = format!("cannot drop {what} because other objects depend on it");
    SqlError::new(sqlstate::DEPENDENT_OBJECTS, message)
        .detail(lines.into_iter().collect::<Vec<_>>().join("\n"))
        .hint("Use DROP ... CASCADE to drop the dependent objects too.")
}

/// Extracts the object descriptions from a "drop cascades to" notice.
pub(super) fn cascaded_objects(notice: Notice) -> Vec<String> {
    let lines = notice.fields.detail.as_deref().unwrap_or(&notice.fields.message);
    lines.lines().filter_map(|line| line.strip_prefix("drop cascades to ")).map(str::to_owned).collect()
}

impl Ddl<'_> {
    /// Emits the "drop cascades to" notice for `objects`.
    pub(super) fn note_cascade(&mut self, objects: &[String]) {
        match objects {
            [] => {}
            [one] => self.notices.push(Notice::new(format!("drop cascades to {one}"))),
            several => {
                let mut notice = Notice::new(format!("drop cascades to {} other objects", several.len()));
                let lines: Vec<String> =
                    several.iter().map(|one| format!("drop cascades to {one}")).collect();
                notice.fields = notice.fields.detail(lines.join("\n"));
                self.notices.push(notice);
            }
        }
    }
}
