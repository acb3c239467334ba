//! What keeps something from being dropped without CASCADE, and what goes along with it.

use sextant_query::Notice;
use sextant_values::{SqlError, sqlstate};

use super::Ddl;

/// 2BP01: `what` stays, for each of `lines` says what depends on what.
pub(super) fn others_depend(what: &str, lines: impl IntoIterator<Item = String>) -> SqlError {
    let message = format!("cannot drop {what} because other objects depend on it");
    SqlError::new(sqlstate::DEPENDENT_OBJECTS, message)
        .detail(lines.into_iter().collect::<Vec<_>>().join("\n"))
        .hint("Use DROP ... CASCADE to drop the dependent objects too.")
}

/// What a notice says that something cascades to.
pub(super) fn cascades(notice: Notice) -> Vec<String> {
    let lines = notice.fields.detail.as_deref().unwrap_or(&notice.fields.message);
    lines.lines().filter_map(|line| line.strip_prefix("drop cascades to ")).map(str::to_owned).collect()
}

impl Ddl<'_> {
    /// Says what else goes.
    pub(super) fn note_cascade(&mut self, objects: &[String]) {
        match objects {
            [] => {}
            [one] => self.notices.push(Notice::note(format!("drop cascades to {one}"))),
            several => {
                let mut notice = Notice::note(format!("drop cascades to {} other objects", several.len()));
                let lines: Vec<String> =
                    several.iter().map(|one| format!("drop cascades to {one}")).collect();
                notice.fields = notice.fields.detail(lines.join("\n"));
                self.notices.push(notice);
            }
        }
    }
}
