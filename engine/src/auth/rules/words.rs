//! The tokenizer for pg_hba.conf: quotes, comments, comma-separated lists and continuation lines.

/// A token. A token that starts with a quote is always a name and never a keyword.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Word {
    /// The text without quotes.
    pub(super) text: String,
    /// Whether the token started with a quote.
    pub(super) quoted: bool,
}

impl Word {
    /// Whether the token is the unquoted `keyword`.
    #[must_use]
    pub(super) fn is(&self, keyword: &str) -> bool {
        !self.quoted && self.text == keyword
    }

    /// Returns the text after an unquoted prefix character, such as `role` in `+role`.
    #[must_use]
    pub(super) fn strip_unquoted_prefix(&self, sign: char) -> Option<&str> {
        self.text.strip_prefix(sign).filter(|_| !self.quoted)
    }
}

/// One field of a line: a comma-separated list of tokens.
pub(super) type Field = Vec<Word>;

/// Returns the line number and fields of each non-empty line. A trailing backslash continues a line.
#[must_use]
pub(super) fn lines(text: &str) -> Vec<(usize, Vec<Field>)> {
    let mut found = Vec::new();
    let mut physical = text.strip_prefix('\u{feff}').unwrap_or(text).lines().enumerate();
    while let Some((number, first)) = physical.next() {
        let mut line = first.to_owned();
        while line.ends_with('\\') {
            line.pop();
            let Some((_, more)) = physical.next() else { break };
            line.push_str(more);
        }
        let fields = fields(&line);
        if !fields.is_empty() {
            found.push((number + 1, fields));
        }
    }
    found
}

fn fields(line: &str) -> Vec<Field> {
    let mut fields = vec![Field::new()];
    let mut rest = line.chars().peekable();
    loop {
        // Skip whitespace and stray commas between tokens.
        while rest.next_if(|c| is_blank(*c) || *c == ',').is_some() {}
        let Some((word, goes_on)) = word(&mut rest) else { break };
        if let Some(field) = fields.last_mut() {
            field.push(word);
        }
        if !goes_on {
            fields.push(Field::new());
        }
    }
    fields.retain(|field| !field.is_empty());
    fields
}

/// Returns the next token and whether a following comma continues its list.
fn word(rest: &mut std::iter::Peekable<std::str::Chars<'_>>) -> Option<(Word, bool)> {
    let mut word = Word { text: String::new(), quoted: false };
    let (mut in_quotes, mut had_quotes) = (false, false);
    let mut goes_on = false;
    while let Some(c) = rest.next_if(|c| in_quotes || !is_blank(*c)) {
        match c {
            '#' if !in_quotes => {
                rest.by_ref().for_each(drop);
                break;
            }
            ',' if !in_quotes => {
                goes_on = true;
                break;
            }
            // Inside quotes, a doubled quote is a literal quote.
            '"' if in_quotes && rest.next_if_eq(&'"').is_some() => word.text.push('"'),
            '"' => {
                word.quoted |= word.text.is_empty() && !had_quotes;
                (in_quotes, had_quotes) = (!in_quotes, true);
            }
            c => word.text.push(c),
        }
    }
    (had_quotes || !word.text.is_empty()).then_some((word, goes_on))
}

fn is_blank(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\r')
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn texts(text: &str) -> Vec<(usize, Vec<Vec<String>>)> {
        let plain = |field: Field| field.into_iter().map(|word| word.text).collect();
        lines(text).into_iter().map(|(at, fields)| (at, fields.into_iter().map(plain).collect())).collect()
    }

    #[test]
    fn lines_are_cut_as_postgres_does() {
        let text =
            "# a comment\r\n\r\nhost  a,b, c\t\"d e\",\"f\"\"g\" all#behind\r\nlocal \\\r\n  x \\\n y\nz\\";
        let owned = |fields: &[&[&str]]| {
            fields
                .iter()
                .map(|field| field.iter().map(|word| (*word).to_owned()).collect())
                .collect::<Vec<Vec<_>>>()
        };
        assert_eq!(
            texts(text),
            [
                (3, owned(&[&["host"], &["a", "b", "c"], &["d e", "f\"g"], &["all"]])),
                (4, owned(&[&["local"], &["x"], &["y"]])),
                (7, owned(&[&["z"]])),
            ]
        );
    }

    #[test]
    fn a_quoted_word_is_a_name() {
        let fields = &lines("all \"all\" +a \"+a\" x\"all\"")[0].1;
        let is_all: Vec<bool> = fields.iter().map(|field| field[0].is("all")).collect();
        assert_eq!(is_all, [true, false, false, false, false]);
        assert_eq!(
            (fields[2][0].strip_unquoted_prefix('+'), fields[3][0].strip_unquoted_prefix('+')),
            (Some("a"), None)
        );
        assert_eq!(lines("\"\"")[0].1[0][0], Word { text: String::new(), quoted: true });
    }

    proptest! {
        #[test]
        fn quoted_names_come_through(names in proptest::collection::vec("[ -~äß,#]{1,8}", 1..5)) {
            let quoted: Vec<String> = names.iter().map(|name| format!("\"{}\"", name.replace('"', "\"\""))).collect();
            let found = texts(&format!("{} end", quoted.join(",")));
            prop_assert_eq!(&found[0].1[0], &names);
        }

        #[test]
        fn no_text_panics(text: String) {
            for (number, fields) in lines(&text) {
                prop_assert!(number > 0 && !fields.is_empty());
            }
        }
    }
}
