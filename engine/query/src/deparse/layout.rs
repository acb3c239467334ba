//! Lines and blanks: each clause begins a line, which ends where its keyword does.

use super::Deparser;

/// How far a clause stands from the beginning of its query.
pub(super) const STEP: i32 = 8;
/// The same of what goes on with a list.
pub(super) const GOES_ON: i32 = 4;
/// From here on lines move less.
const DEEP: i32 = 40;

impl Deparser<'_> {
    /// Begins a line with a word. The indentation changes by `before` for it, and by `after` behind it; it alone stands `plus` further.
    pub(super) fn line(&mut self, word: &str, before: i32, after: i32, plus: i32) {
        self.indent += before;
        self.drop_blanks();
        self.text.push('\n');
        let depth = match self.indent {
            indent if indent < DEEP => indent.max(0),
            indent => (DEEP + (indent - DEEP) / (STEP / 2)) % DEEP,
        };
        self.text.extend(std::iter::repeat_n(' ', usize::try_from(depth + plus).unwrap_or(0)));
        self.text.push_str(word);
        self.indent = (self.indent + after).max(0);
    }

    /// A clause of the query that is being written.
    pub(super) fn clause(&mut self, word: &str, plus: i32) {
        self.line(word, -STEP, STEP, plus);
    }

    pub(super) fn drop_blanks(&mut self) {
        self.text.truncate(self.text.trim_end_matches(' ').len());
    }

    /// What `f` writes, apart from the text.
    pub(super) fn apart(&mut self, f: impl FnOnce(&mut Self)) -> String {
        let outer = std::mem::take(&mut self.text);
        f(self);
        std::mem::replace(&mut self.text, outer)
    }

    /// An item of a list behind the first one: in a new line where the last one would be too long, or `breaks` says so.
    pub(super) fn next_item(&mut self, item: &str, breaks: bool) {
        if item.starts_with('\n') {
            self.drop_blanks();
        } else {
            let line = self.text.rsplit('\n').next().unwrap_or_default();
            if line.len() + item.len() > self.style.wrap || breaks {
                self.line("", -STEP, STEP, GOES_ON);
            }
        }
        self.text.push_str(item);
    }
}
