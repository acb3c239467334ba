//! Line breaks and indentation of deparsed queries. Each clause starts a new line, with its keyword right-aligned.

use super::Deparser;

/// The indentation of a clause relative to the start of its query.
pub(super) const CLAUSE_INDENT: i32 = 8;
/// The extra indentation of a continuation line in a list.
pub(super) const CONTINUATION_INDENT: i32 = 4;
/// Beyond this indentation, each further level is indented less.
const INDENT_LIMIT: i32 = 40;

impl Deparser<'_> {
    /// Starts a new line with `word`. `before` is added to the indentation level before the line is started, and `after` is added
    /// afterwards. `plus` is extra indentation for this line only.
    pub(super) fn line(&mut self, word: &str, before: i32, after: i32, plus: i32) {
        if self.is_flat {
            let is_apart =
                self.text.is_empty() || self.text.ends_with([' ', '(']) || word.starts_with([' ', ')']);
            self.text.push_str(if is_apart { "" } else { " " });
            return self.text.push_str(word);
        }
        self.indent += before;
        self.drop_blanks();
        self.text.push('\n');
        let depth = match self.indent {
            indent if indent < INDENT_LIMIT => indent.max(0),
            indent => (INDENT_LIMIT + (indent - INDENT_LIMIT) / (CLAUSE_INDENT / 2)) % INDENT_LIMIT,
        };
        self.text.extend(std::iter::repeat_n(' ', usize::try_from(depth + plus).unwrap_or(0)));
        self.text.push_str(word);
        self.indent = (self.indent + after).max(0);
    }

    /// Starts a clause of the current query on a new line.
    pub(super) fn clause(&mut self, word: &str, plus: i32) {
        self.line(word, -CLAUSE_INDENT, CLAUSE_INDENT, plus);
    }

    pub(super) fn drop_blanks(&mut self) {
        self.text.truncate(self.text.trim_end_matches(' ').len());
    }

    /// Runs `f` and returns the text that it writes, without appending that text to the output.
    pub(super) fn capture_text(&mut self, f: impl FnOnce(&mut Self)) -> String {
        let outer = std::mem::take(&mut self.text);
        f(self);
        std::mem::replace(&mut self.text, outer)
    }

    /// Appends a list item other than the first. It goes on a new line if the current line would get too long or `breaks` is set.
    pub(super) fn next_item(&mut self, item: &str, breaks: bool) {
        if item.starts_with('\n') {
            self.drop_blanks();
        } else {
            let line = self.text.rsplit('\n').next().unwrap_or_default();
            if line.len() + item.len() > self.style.wrap || breaks {
                self.line("", -CLAUSE_INDENT, CLAUSE_INDENT, CONTINUATION_INDENT);
            }
        }
        self.text.push_str(item);
    }
}
