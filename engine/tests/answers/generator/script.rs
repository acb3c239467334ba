//! A generated series of statements, and its reduction.

use super::grammar::{OPTIONAL_END, OPTIONAL_START};

/// Statements that each end with `;;`, with marks around the parts that may be removed.
pub(crate) struct Script(pub(crate) String);

impl Script {
    /// Returns the statements as an answer file has them, without empty lines.
    pub(crate) fn statements(&self) -> Vec<String> {
        let tidy = |sql: &str| {
            let lines: Vec<&str> = sql.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect();
            (!lines.is_empty()).then(|| lines.join("\n") + ";\n")
        };
        self.0.replace([OPTIONAL_START, OPTIONAL_END], "").split(";;").filter_map(tidy).collect()
    }

    /// Returns the outermost optional parts, each with its marks.
    pub(crate) fn parts(&self) -> Vec<Script> {
        let mut open = 0;
        let parts = self.0.split_inclusive(|c: char| {
            open += i32::from(c == OPTIONAL_START) - i32::from(c == OPTIONAL_END);
            c == OPTIONAL_END && open == 0
        });
        parts.filter_map(|part| Some(Script(part[part.find(OPTIONAL_START)?..].to_owned()))).collect()
    }

    /// Removes each optional part without which `still_fails` holds.
    pub(crate) fn reduced(mut self, mut still_fails: impl FnMut(&Script) -> bool) -> Script {
        // From the end, so that the uses of a name go before its declaration, and a whole before its parts.
        let mut before = self.0.len();
        while let Some(end) = self.0[..before].rfind(OPTIONAL_END) {
            let mut open = 1;
            let start = self.0[..end].rfind(|c: char| {
                open += i32::from(c == OPTIONAL_END) - i32::from(c == OPTIONAL_START);
                open == 0
            });
            let start = start.expect("the marks are balanced");
            let shorter = Script([&self.0[..start], &self.0[end + 1..]].concat());
            before = end;
            if still_fails(&shorter) {
                (self, before) = (shorter, start);
            }
        }
        self
    }
}
