//! Evaluates XPath expressions over a parsed document.

use std::collections::BTreeMap;

use roxmltree::{Attribute, Node};

use super::{Axis, Expr, NodeTest, Operator, Step, invalid};
use crate::SqlResult;
use crate::xml::build::escape_text;
use crate::xml::cdata::is_mark;
use crate::xml::serialize::write_node;

/// A node of XPath's data model: a node of the tree, or an attribute of one.
#[derive(Clone, Copy)]
pub(crate) struct Item<'a> {
    pub(super) node: Node<'a, 'a>,
    /// The attribute and its index.
    pub(super) attribute: Option<(usize, Attribute<'a, 'a>)>,
}

impl<'a> From<Node<'a, 'a>> for Item<'a> {
    fn from(node: Node<'a, 'a>) -> Item<'a> {
        Item { node, attribute: None }
    }
}

impl<'a> Item<'a> {
    fn document_order(&self) -> (u32, Option<usize>) {
        (self.node.id().get(), self.attribute.map(|(n, _)| n))
    }

    pub(crate) fn string_value(&self) -> String {
        match (self.attribute, self.node.pi()) {
            (Some((_, attribute)), _) => attribute.value().to_owned(),
            (_, Some(instruction)) => instruction.value.unwrap_or_default().to_owned(),
            _ if self.node.is_comment() => self.node.text().unwrap_or_default().to_owned(),
            _ => self.node.descendants().filter(Node::is_text).filter_map(|text| text.text()).collect(),
        }
    }

    /// Appends the item as XML content. An attribute becomes its value.
    pub(crate) fn write(&self, out: &mut String) {
        match self.attribute {
            Some((_, attribute)) => escape_text(attribute.value(), out),
            None => write_node(self.node, out),
        }
    }

    /// Returns the namespace URI and the local name.
    pub(super) fn expanded_name(&self) -> (Option<&'a str>, &'a str) {
        match (self.attribute, self.node.pi()) {
            (Some((_, attribute)), _) => (attribute.namespace(), attribute.name()),
            (_, Some(instruction)) => (None, instruction.target),
            _ => {
                (self.node.tag_name().namespace().filter(|uri| !uri.is_empty()), self.node.tag_name().name())
            }
        }
    }

    /// Returns the items on an axis, nearest first.
    fn along(self, axis: Axis) -> Box<dyn Iterator<Item = Item<'a>> + 'a> {
        fn items<'a>(
            nodes: impl Iterator<Item = Node<'a, 'a>> + 'a,
        ) -> Box<dyn Iterator<Item = Item<'a>> + 'a> {
            Box::new(nodes.filter(|node| !is_mark(node)).map(Item::from))
        }
        let (node, is_attribute) = (self.node, self.attribute.is_some());
        let ancestors = node.ancestors().skip(usize::from(!is_attribute));
        match axis {
            Axis::Itself => Box::new(std::iter::once(self)),
            Axis::Parent => items(ancestors.take(1)),
            Axis::Ancestor => items(ancestors),
            Axis::AncestorOrSelf => Box::new(std::iter::once(self).chain(items(ancestors))),
            Axis::DescendantOrSelf => Box::new(std::iter::once(self).chain(self.along(Axis::Descendant))),
            Axis::Following => {
                let inside = node.descendants().skip(1).filter(move |_| is_attribute);
                let after = node.ancestors().flat_map(|outer| outer.next_siblings().skip(1));
                items(inside.chain(after.flat_map(|next| next.descendants())))
            }
            Axis::Preceding => {
                let before = node.ancestors().flat_map(|outer| outer.prev_siblings().skip(1));
                items(before.flat_map(|previous| previous.descendants().rev()))
            }
            _ if is_attribute => items(std::iter::empty()),
            Axis::Attribute => Box::new(
                node.attributes().enumerate().map(move |found| Item { node, attribute: Some(found) }),
            ),
            Axis::Child => items(node.children()),
            Axis::Descendant => items(node.descendants().skip(1)),
            Axis::FollowingSibling => items(node.next_siblings().skip(1)),
            Axis::PrecedingSibling => items(node.prev_siblings().skip(1)),
        }
    }

    fn passes(&self, step: &Step) -> bool {
        let is_node = self.attribute.is_none();
        let has_name = step.axis == Axis::Attribute || is_node && self.node.is_element();
        match &step.test {
            NodeTest::Any => true,
            NodeTest::Text => is_node && self.node.is_text(),
            NodeTest::Comment => is_node && self.node.is_comment(),
            NodeTest::Instruction(target) => self
                .node
                .pi()
                .is_some_and(|found| target.as_ref().is_none_or(|target| target == found.target)),
            NodeTest::AnyName => has_name,
            NodeTest::Name(uri, local) => {
                let (own_uri, own_local) = self.expanded_name();
                has_name && own_uri == uri.as_deref() && local.as_ref().is_none_or(|local| local == own_local)
            }
        }
    }
}

/// The result of an expression.
pub(crate) enum Value<'a> {
    /// Distinct items in document order.
    Nodes(Vec<Item<'a>>),
    Boolean(bool),
    Number(f64),
    String(String),
}

impl<'a> Value<'a> {
    pub(super) fn to_boolean(&self) -> bool {
        match self {
            Value::Nodes(items) => !items.is_empty(),
            Value::Boolean(value) => *value,
            Value::Number(number) => *number != 0.0 && !number.is_nan(),
            Value::String(text) => !text.is_empty(),
        }
    }

    pub(super) fn to_number(&self) -> f64 {
        match self {
            Value::Boolean(value) => f64::from(*value),
            Value::Number(number) => *number,
            _ => {
                let text = self.to_text();
                let is_numeric =
                    text.trim().bytes().all(|byte| byte.is_ascii_digit() || b".-eE".contains(&byte));
                text.trim().parse().ok().filter(|_| is_numeric).unwrap_or(f64::NAN)
            }
        }
    }

    pub(crate) fn to_text(&self) -> String {
        match self {
            Value::Nodes(items) => items.first().map(Item::string_value).unwrap_or_default(),
            Value::Boolean(value) => value.to_string(),
            Value::Number(number) if number.is_infinite() => {
                if *number > 0.0 { "Infinity" } else { "-Infinity" }.to_owned()
            }
            // Adding zero removes the sign of a negative zero.
            Value::Number(number) => (number + 0.0).to_string(),
            Value::String(text) => text.clone(),
        }
    }

    pub(super) fn into_nodes(self) -> SqlResult<Vec<Item<'a>>> {
        match self {
            Value::Nodes(items) => Ok(items),
            _ => Err(invalid("A node set was expected.")),
        }
    }

    /// Returns the scalars that stand for the value in a comparison with `other`.
    fn comparands(&self, other: &Value<'_>) -> Vec<Value<'a>> {
        match (self, other) {
            (Value::Nodes(_), Value::Boolean(_)) | (Value::Boolean(_), _) => {
                vec![Value::Boolean(self.to_boolean())]
            }
            (Value::Nodes(items), _) => items.iter().map(|item| Value::String(item.string_value())).collect(),
            (Value::Number(number), _) => vec![Value::Number(*number)],
            (Value::String(text), _) => vec![Value::String(text.clone())],
        }
    }
}

fn compare_scalars(operator: Operator, left: &Value<'_>, right: &Value<'_>) -> bool {
    sextant_resources::checkpoint();
    let is_equal = || match (left, right) {
        (Value::Boolean(_), _) | (_, Value::Boolean(_)) => left.to_boolean() == right.to_boolean(),
        (Value::String(a), Value::String(b)) => a == b,
        _ => left.to_number() == right.to_number(),
    };
    match operator {
        Operator::Equal => is_equal(),
        Operator::NotEqual => !is_equal(),
        Operator::Less => left.to_number() < right.to_number(),
        Operator::LessOrEqual => left.to_number() <= right.to_number(),
        Operator::Greater => left.to_number() > right.to_number(),
        _ => left.to_number() >= right.to_number(),
    }
}

/// The item at which an expression is evaluated, with its 1-based position among `size` items.
#[derive(Clone, Copy)]
pub(super) struct Context<'a> {
    pub(super) item: Item<'a>,
    pub(super) position: usize,
    pub(super) size: usize,
}

impl<'a> Context<'a> {
    pub(super) fn evaluate(self, expr: &Expr) -> SqlResult<Value<'a>> {
        sextant_resources::checkpoint();
        Ok(match expr {
            Expr::Literal(text) => Value::String(text.clone()),
            Expr::Number(number) => Value::Number(*number),
            Expr::Negated(operand) => Value::Number(-self.evaluate(operand)?.to_number()),
            Expr::Chain(first, rest) => {
                rest.iter().try_fold(self.evaluate(first)?, |left, (operator, right)| {
                    self.apply(left, *operator, right)
                })?
            }
            Expr::Call(name, args) => {
                self.call(name, args.iter().map(|arg| self.evaluate(arg)).collect::<SqlResult<_>>()?)?
            }
            Expr::Filtered(nodes, predicates) => {
                Value::Nodes(predicates.iter().try_fold(self.evaluate(nodes)?.into_nodes()?, filter)?)
            }
            Expr::Path(start, steps) => {
                Value::Nodes(steps.iter().try_fold(self.evaluate(start)?.into_nodes()?, follow)?)
            }
            Expr::Root => Value::Nodes(vec![self.item.node.document().root().into()]),
            Expr::ContextNode => Value::Nodes(vec![self.item]),
        })
    }

    fn apply(self, left: Value<'a>, operator: Operator, right: &Expr) -> SqlResult<Value<'a>> {
        if matches!(operator, Operator::Or | Operator::And) && left.to_boolean() == (operator == Operator::Or)
        {
            return Ok(Value::Boolean(left.to_boolean()));
        }
        let right = self.evaluate(right)?;
        Ok(match operator {
            Operator::Or | Operator::And => Value::Boolean(right.to_boolean()),
            Operator::Add => Value::Number(left.to_number() + right.to_number()),
            Operator::Subtract => Value::Number(left.to_number() - right.to_number()),
            Operator::Multiply => Value::Number(left.to_number() * right.to_number()),
            Operator::Divide => Value::Number(left.to_number() / right.to_number()),
            Operator::Modulo => Value::Number(left.to_number() % right.to_number()),
            Operator::Union => {
                let mut items = left.into_nodes()?;
                items.extend(right.into_nodes()?);
                items.sort_by_key(Item::document_order);
                items.dedup_by_key(|item| item.document_order());
                Value::Nodes(items)
            }
            _ => {
                let others = right.comparands(&left);
                let holds =
                    |one: &Value<'_>| others.iter().any(|other| compare_scalars(operator, one, other));
                Value::Boolean(left.comparands(&right).iter().any(holds))
            }
        })
    }
}

/// Keeps the items for which a predicate holds. A number is compared with the position.
fn filter<'a>(items: Vec<Item<'a>>, predicate: &Expr) -> SqlResult<Vec<Item<'a>>> {
    let (size, mut kept) = (items.len(), Vec::new());
    for (item, position) in items.into_iter().zip(1..) {
        let holds = match (Context { item, position, size }).evaluate(predicate)? {
            Value::Number(number) => number == position as f64,
            other => other.to_boolean(),
        };
        kept.extend(holds.then_some(item));
    }
    Ok(kept)
}

/// Returns the items that one step reaches from any of `items`.
fn follow<'a>(items: Vec<Item<'a>>, step: &Step) -> SqlResult<Vec<Item<'a>>> {
    // A constant position ends the search, as in `following-sibling::a[1]`.
    let limit = match step.predicates.first() {
        Some(Expr::Number(position)) => *position as usize,
        _ => usize::MAX,
    };
    let mut reached = BTreeMap::new();
    for item in items {
        let on_axis = item.along(step.axis).inspect(|_| sextant_resources::checkpoint());
        let found = on_axis.filter(|found| found.passes(step)).take(limit).collect();
        reached.extend(
            step.predicates
                .iter()
                .try_fold(found, filter)?
                .into_iter()
                .map(|item| (item.document_order(), item)),
        );
    }
    Ok(reached.into_values().collect())
}
