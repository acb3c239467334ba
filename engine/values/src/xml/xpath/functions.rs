//! The core function library of XPath 1.0, except `id`.

use super::evaluate::{Context, Item, Value};
use super::invalid;
use crate::SqlResult;
use crate::xml::serialize::{attribute_name, element_name};

/// The functions whose argument defaults to the context node.
const OF_CONTEXT_NODE: [&str; 7] =
    ["local-name", "name", "namespace-uri", "normalize-space", "number", "string", "string-length"];

/// Rounds halves upward.
fn round(value: &Value<'_>) -> f64 {
    (value.to_number() + 0.5).floor()
}

fn qualified_name<'a>(item: &Item<'a>) -> &'a str {
    match item.attribute {
        Some((_, attribute)) => attribute_name(item.node, &attribute),
        None if item.node.is_element() => element_name(item.node),
        None => item.expanded_name().1,
    }
}

fn substring(text: &str, first: f64, end: f64) -> String {
    text.chars().zip(1..).filter(|(_, n)| (first..end).contains(&f64::from(*n))).map(|(c, _)| c).collect()
}

fn translate(text: &str, from: &str, to: &str) -> String {
    let replaced = |c: char| {
        sextant_resources::checkpoint();
        from.chars().position(|own| own == c).map_or(Some(c), |n| to.chars().nth(n))
    };
    text.chars().filter_map(replaced).collect()
}

impl<'a> Context<'a> {
    pub(super) fn call(self, name: &str, mut args: Vec<Value<'a>>) -> SqlResult<Value<'a>> {
        use Value::{Boolean, Nodes, Number, String as Text};
        if args.is_empty() && OF_CONTEXT_NODE.contains(&name) {
            args.push(Nodes(vec![self.item]));
        }
        let of_first = |items: &[Item<'a>], part: fn(&Item<'a>) -> &'a str| {
            Text(items.first().map_or("", part).to_owned())
        };
        Ok(match (name, &args[..]) {
            ("last", []) => Number(self.size as f64),
            ("position", []) => Number(self.position as f64),
            ("count", [Nodes(items)]) => Number(items.len() as f64),
            ("local-name", [Nodes(items)]) => of_first(items, |item| item.expanded_name().1),
            ("namespace-uri", [Nodes(items)]) => {
                of_first(items, |item| item.expanded_name().0.unwrap_or_default())
            }
            ("name", [Nodes(items)]) => of_first(items, qualified_name),
            ("string", [value]) => Text(value.to_text()),
            ("concat", [_, _, ..]) => Text(args.iter().map(Value::to_text).collect()),
            ("starts-with", [text, part]) => Boolean(text.to_text().starts_with(&part.to_text())),
            ("contains", [text, part]) => Boolean(text.to_text().contains(&part.to_text())),
            ("substring-before", [text, part]) => {
                Text(text.to_text().split_once(&part.to_text()).unwrap_or_default().0.to_owned())
            }
            ("substring-after", [text, part]) => {
                Text(text.to_text().split_once(&part.to_text()).unwrap_or_default().1.to_owned())
            }
            ("substring", [text, first]) => Text(substring(&text.to_text(), round(first), f64::INFINITY)),
            ("substring", [text, first, len]) => {
                Text(substring(&text.to_text(), round(first), round(first) + round(len)))
            }
            ("string-length", [text]) => Number(text.to_text().chars().count() as f64),
            ("normalize-space", [text]) => {
                Text(text.to_text().split_ascii_whitespace().collect::<Vec<_>>().join(" "))
            }
            ("translate", [text, from, to]) => {
                Text(translate(&text.to_text(), &from.to_text(), &to.to_text()))
            }
            ("boolean", [value]) => Boolean(value.to_boolean()),
            ("not", [value]) => Boolean(!value.to_boolean()),
            ("true" | "false", []) => Boolean(name == "true"),
            ("lang", [wanted]) => Boolean(self.has_language(&wanted.to_text())),
            ("number", [value]) => Number(value.to_number()),
            ("sum", [Nodes(items)]) => {
                Number(items.iter().fold(0.0, |sum, item| sum + Text(item.string_value()).to_number()))
            }
            ("floor", [value]) => Number(value.to_number().floor()),
            ("ceiling", [value]) => Number(value.to_number().ceil()),
            ("round", [value]) => Number(round(value)),
            _ => return Err(invalid(format!("There is no function {name}() for these arguments."))),
        })
    }

    /// Whether the nearest `xml:lang` attribute names the language or a variant of it.
    fn has_language(self, wanted: &str) -> bool {
        let own = self.item.node.ancestors().find_map(|node| node.attribute((roxmltree::NS_XML_URI, "lang")));
        own.is_some_and(|own| {
            format!("{}-", own.to_lowercase()).starts_with(&format!("{}-", wanted.to_lowercase()))
        })
    }
}
