//! Expands a weighted grammar with lexical scopes into text.
//!
//! A rule is a line `NAME:`, followed by its alternatives. An alternative is a weight in the first three
//! columns and a template from the fifth column on, which may continue on further lines. `NAME: a | b` is
//! short for alternatives of equal weight. A template is text with these directives:
//!
//! | directive | meaning |
//! | --- | --- |
//! | `{RULE}` | a random alternative of the rule |
//! | `{1..9}`, `{unique}` | a random number; a number that was not used before |
//! | `{repeat 1..3 RULE}` | several expansions on lines of their own, each of which a reduction may remove |
//! | `{x=DIRECTIVE}` | binds `@x` to the result, in the rest of the template and the rules that it uses |
//! | `{word TEXT}` | the text itself |
//! | `{scope}`, `{scope LABEL}` | opens a scope, which ends with the template |
//! | `{fresh RULE}` | an expansion that the innermost scope has not declared |
//! | `{declare NAME TAG...}` | declares a name, which hides `NAME` and `NAME.FIELD` of outer scopes |
//! | `{any TAG}` | a visible name with the tag |
//! | `{qualified TAG}` | `LABEL.NAME` for a name with the tag, which may be hidden |
//! | `{if TAG}`, `{unless TAG}` | requires that some, or no, visible name has the tag |
//!
//! If a directive cannot be met, another alternative is tried. `{{` is a brace, and an `@` that no letter follows
//! stands for itself.

use std::borrow::Cow;
use std::collections::BTreeMap;

/// The marks around each expansion of `repeat`.
pub(super) const OPTIONAL_START: char = '\u{1}';
pub(super) const OPTIONAL_END: char = '\u{2}';
/// A rule that is nested this deeply in itself takes its first alternative.
const NESTING_MAX: usize = 3;

/// The weights and templates of each rule.
pub(crate) struct Grammar(BTreeMap<String, Vec<(usize, String)>>);

impl Grammar {
    pub(crate) fn parse(text: &str) -> Grammar {
        let mut rules: Vec<(String, Vec<(usize, String)>)> = Vec::new();
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            if line.starts_with(char::is_alphabetic) {
                let (name, rest) = line.split_once(':').expect(line);
                assert!(rules.iter().all(|(other, _)| other != name), "{name} is defined twice");
                let templates = rest.split_terminator(" | ");
                rules.push((name.to_owned(), templates.map(|text| (1, text.trim().to_owned())).collect()));
                continue;
            }
            let alternatives = &mut rules.last_mut().expect(line).1;
            let (weight, template) = line.split_at(line.len().min(4));
            match weight.trim() {
                "" => alternatives.last_mut().expect(line).1.extend(["\n", template]),
                weight => alternatives.push((weight.parse().expect(line), template.to_owned())),
            }
        }
        Grammar(rules.into_iter().collect())
    }

    pub(crate) fn expand(&self, rule: &str, seed: u64) -> String {
        let mut expansion = Expansion {
            grammar: self,
            // Neighbouring seeds must give unrelated sequences, and xorshift must not start at zero.
            random: seed.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1,
            active_rules: Vec::new(),
            bindings: Vec::new(),
            labels: Vec::new(),
            names: Vec::new(),
            last_unique: 0,
        };
        expansion.rule(rule).unwrap_or_else(|| panic!("seed {seed} meets no alternative of {rule}"))
    }
}

struct Name {
    text: String,
    tags: Vec<String>,
    /// The number of scopes that were open at its declaration.
    depth: usize,
}

struct Expansion<'g> {
    grammar: &'g Grammar,
    random: u64,
    active_rules: Vec<&'g str>,
    /// The name and the text of each binding such as `@x`, innermost last.
    bindings: Vec<(String, String)>,
    /// The labels of the open scopes.
    labels: Vec<Option<String>>,
    names: Vec<Name>,
    last_unique: usize,
}

impl Expansion<'_> {
    fn below(&mut self, bound: usize) -> usize {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        (self.random >> 32) as usize % bound
    }

    fn within(&mut self, range: &str) -> usize {
        let (low, high) = range.split_once("..").expect(range);
        let (low, high): (usize, usize) = (low.parse().expect(range), high.parse().expect(range));
        low + self.below(high - low + 1)
    }

    fn pick(&mut self, mut names: Vec<String>) -> Option<String> {
        let count = names.len();
        (count > 0).then(|| names.swap_remove(self.below(count)))
    }

    fn rule(&mut self, name: &str) -> Option<String> {
        let grammar = self.grammar;
        let (name, all) = grammar.0.get_key_value(name).unwrap_or_else(|| panic!("no rule is named {name}"));
        let nesting = self.active_rules.iter().filter(|active| **active == name.as_str()).count();
        let mut untried: Vec<&(usize, String)> = all.iter().collect();
        if nesting >= NESTING_MAX {
            untried.truncate(1);
        }
        self.active_rules.push(name);
        let mut text = None;
        while text.is_none() && !untried.is_empty() {
            let (mut ticket, mut at) = (self.below(untried.iter().map(|one| one.0).sum()), 0);
            while ticket >= untried[at].0 {
                ticket -= untried[at].0;
                at += 1;
            }
            text = self.alternative(&untried.remove(at).1);
        }
        self.active_rules.pop();
        text
    }

    /// Expands a template, and ends its bindings and scopes. A failed one declares nothing.
    fn alternative(&mut self, template: &str) -> Option<String> {
        let (bindings, depth, names) = (self.bindings.len(), self.labels.len(), self.names.len());
        let text = self.template(template);
        self.bindings.truncate(bindings);
        self.labels.truncate(depth);
        let kept = self.names.partition_point(|name| name.depth <= depth);
        self.names.truncate(if text.is_some() { kept } else { names });
        text
    }

    fn template(&mut self, template: &str) -> Option<String> {
        let (mut out, mut rest) = (String::new(), template);
        while let Some((text, after)) = rest.split_once('{') {
            out += &self.substituted(text);
            if let Some(after) = after.strip_prefix('{') {
                out.push('{');
                rest = after;
                continue;
            }
            let (directive, after) = after.split_once('}').expect(template);
            let expanded = self.directive(&self.substituted(directive))?;
            if expanded.contains('\n') {
                let line = out.rsplit('\n').next().unwrap_or_default();
                let line_break = format!("\n{}", &line[..line.len() - line.trim_start().len()]);
                out += &expanded.replace('\n', &line_break);
            } else {
                out += &expanded;
            }
            rest = after;
        }
        Some(out + &self.substituted(rest))
    }

    fn substituted<'t>(&self, text: &'t str) -> Cow<'t, str> {
        let mut pieces = text.split('@');
        let mut out = Cow::Borrowed(pieces.next().unwrap_or_default());
        for piece in pieces {
            if !piece.starts_with(char::is_alphabetic) {
                out.to_mut().extend(["@", piece]);
                continue;
            }
            let (name, value) =
                self.bindings.iter().rfind(|(name, _)| piece.starts_with(name.as_str())).expect(text);
            out.to_mut().extend([value.as_str(), &piece[name.len()..]]);
        }
        out
    }

    fn directive(&mut self, directive: &str) -> Option<String> {
        if let Some((name, directive)) = directive.split_once('=') {
            let value = self.directive(directive)?;
            self.bindings.push((name.to_owned(), value));
            return Some(String::new());
        }
        let (words, depth): (Vec<&str>, _) = (directive.split(' ').collect(), self.labels.len());
        match words[..] {
            ["word", text] => Some(text.to_owned()),
            ["unique"] => {
                self.last_unique += 1;
                Some(self.last_unique.to_string())
            }
            ["repeat", range, rule] => {
                let count = self.within(range);
                let part = |_| Some(format!("{OPTIONAL_START}{}{OPTIONAL_END}", self.rule(rule)?));
                Some((0..count).map(part).collect::<Option<Vec<String>>>()?.join("\n"))
            }
            ["scope", ref label @ ..] => {
                self.labels.push(label.first().map(|label| (*label).to_owned()));
                Some(String::new())
            }
            ["fresh", rule] => (0..100).find_map(|_| {
                let text = self.rule(rule)?;
                self.names.iter().all(|name| name.depth < depth || name.text != text).then_some(text)
            }),
            ["declare", name, ref tags @ ..] => {
                let tags = tags.iter().map(|tag| (*tag).to_owned()).collect();
                self.names.push(Name { text: name.to_owned(), tags, depth });
                Some(String::new())
            }
            ["any", tag] => self.pick(self.visible(tag)),
            ["qualified", tag] => self.pick(self.qualified(tag)),
            ["if", tag] => (!self.visible(tag).is_empty()).then(String::new),
            ["unless", tag] => self.visible(tag).is_empty().then(String::new),
            [range] if range.contains("..") => Some(self.within(range).to_string()),
            _ => self.rule(directive),
        }
    }

    fn tagged(&self, tag: &str) -> Vec<&Name> {
        self.names.iter().filter(|name| name.tags.iter().any(|own| own == tag)).collect()
    }

    fn visible(&self, tag: &str) -> Vec<String> {
        let is_hidden = |name: &Name| {
            let root = name.text.split('.').next().unwrap_or_default();
            self.names.iter().any(|other| other.depth > name.depth && other.text == root)
        };
        self.tagged(tag).into_iter().filter(|name| !is_hidden(name)).map(|name| name.text.clone()).collect()
    }

    fn qualified(&self, tag: &str) -> Vec<String> {
        let with_label = |name: &Name| {
            let label = self.labels[..name.depth].last()?.as_ref()?;
            Some(format!("{label}.{}", name.text))
        };
        self.tagged(tag).into_iter().filter_map(with_label).collect()
    }
}
