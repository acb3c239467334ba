//! Keeps CDATA sections apart from the text around them, as libxml2 does.
//!
//! The parser merges them with that text, so each run of sections is first enclosed in two processing instructions. XPath and the
//! serializer skip these marks.

use std::borrow::Cow;
use std::fmt::Write;

use roxmltree::Node;

const START_MARK: &str = "sextant-cdata-start";
const END_MARK: &str = "sextant-cdata-end";
const CDATA: &str = "<![CDATA[";
/// The delimiters of the constructs whose content is not markup.
const UNPARSED: [(&str, &str); 3] = [(CDATA, "]]>"), ("<!--", "-->"), ("<?", "?>")];

/// Returns a document with marks around its CDATA sections.
pub(crate) fn mark_cdata(text: &str) -> Cow<'_, str> {
    if !text.contains(CDATA) {
        return text.into();
    }
    let (mut marked, mut rest, mut is_open) = (String::with_capacity(text.len()), text, false);
    while let Some(at) = rest.find('<') {
        sextant_resources::checkpoint();
        marked.push_str(&rest[..at]);
        rest = &rest[at..];
        let length = UNPARSED.iter().find_map(|(open, close)| {
            let content = rest.strip_prefix(open)?;
            Some(content.find(close).map_or(rest.len(), |end| open.len() + end + close.len()))
        });
        let (construct, after) = rest.split_at(length.unwrap_or(1));
        if !is_open && construct.starts_with(CDATA) {
            _ = write!(marked, "<?{START_MARK}?>");
            is_open = true;
        }
        marked.push_str(construct);
        if is_open && !after.starts_with(CDATA) {
            _ = write!(marked, "<?{END_MARK}?>");
            is_open = false;
        }
        rest = after;
    }
    (marked + rest).into()
}

pub(super) fn is_mark(node: &Node<'_, '_>) -> bool {
    node.pi().is_some_and(|instruction| matches!(instruction.target, START_MARK | END_MARK))
}

/// Whether a text node was written as CDATA.
pub(super) fn is_cdata(text: Node<'_, '_>) -> bool {
    text.prev_sibling().and_then(|before| before.pi()).is_some_and(|mark| mark.target == START_MARK)
}

pub(super) fn write_cdata(text: &str, out: &mut String) {
    _ = write!(out, "{CDATA}{}]]>", text.replace("]]>", "]]]]><![CDATA[>"));
}
