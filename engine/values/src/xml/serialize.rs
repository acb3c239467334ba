//! Writes a parsed node as XML text.

use std::fmt::Write;

use roxmltree::{Attribute, Namespace, Node, NodeType};

use super::build::{escape_text, write_attribute};
use super::cdata::{is_cdata, is_mark, write_cdata};

/// Returns the name of an element as it is written, with its prefix.
pub(crate) fn element_name<'t>(element: Node<'_, 't>) -> &'t str {
    let tag = element.document().input_text().get(element.range().start + 1..).unwrap_or_default();
    tag.split(|c: char| c.is_ascii_whitespace() || matches!(c, '/' | '>')).next().unwrap_or_default()
}

/// Returns the name of an attribute as it is written, with its prefix.
pub(crate) fn attribute_name<'t>(element: Node<'_, 't>, attribute: &Attribute<'_, 't>) -> &'t str {
    element.document().input_text().get(attribute.range_qname()).unwrap_or_default()
}

/// Appends a node with its descendants. It does not recurse, because documents can be nested deeply.
pub(crate) fn write_node(top: Node<'_, '_>, out: &mut String) {
    let mut node = top;
    loop {
        sextant_resources::checkpoint();
        write_start(node, node == top, out);
        if let Some(child) = node.first_child() {
            node = child;
            continue;
        }
        loop {
            if node.is_element() && node.has_children() {
                _ = write!(out, "</{}>", element_name(node));
            }
            if node.parent() == Some(top) && top.is_root() {
                out.push('\n');
            }
            match (node.next_sibling(), node.parent()) {
                _ if node == top => return,
                (Some(next), _) => break node = next,
                (None, Some(parent)) => node = parent,
                (None, None) => return,
            }
        }
    }
}

fn write_start(node: Node<'_, '_>, is_top: bool, out: &mut String) {
    let text = || node.text().unwrap_or_default();
    match node.node_type() {
        NodeType::Root => {}
        NodeType::PI if is_mark(&node) => {}
        NodeType::Text if is_cdata(node) => write_cdata(text(), out),
        NodeType::Text => escape_text(text(), out),
        NodeType::Comment => _ = write!(out, "<!--{}-->", text()),
        NodeType::PI => {
            let Some(instruction) = node.pi() else { return };
            let content = instruction.value.map(|value| format!(" {value}")).unwrap_or_default();
            _ = write!(out, "<?{}{content}?>", instruction.target);
        }
        NodeType::Element => {
            _ = write!(out, "<{}", element_name(node));
            let is_inherited = |namespace: &Namespace<'_>| {
                node.parent().is_some_and(|parent| parent.namespaces().any(|outer| outer == namespace))
            };
            // The top element also declares the namespaces of its ancestors that the result uses.
            for namespace in
                node.namespaces().filter(|own| !is_inherited(own) || is_top && is_used(node, own))
            {
                let name =
                    namespace.name().map_or_else(|| "xmlns".to_owned(), |prefix| format!("xmlns:{prefix}"));
                write_attribute(&name, namespace.uri(), out);
            }
            for attribute in node.attributes() {
                write_attribute(attribute_name(node, &attribute), attribute.value(), out);
            }
            out.push_str(if node.has_children() { ">" } else { "/>" });
        }
    }
}

fn is_used(top: Node<'_, '_>, namespace: &Namespace<'_>) -> bool {
    let prefix = |name: &str| name.split_once(':').map(|(prefix, _)| prefix.to_owned());
    let is_it = |name: &str, uri: Option<&str>| {
        uri == Some(namespace.uri()) && prefix(name).as_deref() == namespace.name()
    };
    top.descendants().filter(Node::is_element).any(|element| {
        is_it(element_name(element), element.tag_name().namespace())
            || element
                .attributes()
                .any(|attribute| is_it(attribute_name(element, &attribute), attribute.namespace()))
    })
}
