//! Derives the GIN keys that a document must have to satisfy a jsonpath under `@?` or `@@`.
//!
//! Keys ignore array nesting, so neither array unwrapping nor strict mode affects the result.

use super::document::{element_key, name_key, path_key, scalar_key};
use super::{GinOperatorClass, KeyCondition};
use crate::Comparison;
use crate::jsonpath::{Accessor, Expr, JsonPath};

/// What is known, without seeing a document, about the location that a jsonpath expression selects.
#[derive(Clone)]
struct Place {
    /// The hash of the object keys on the path, or `None` if a wildcard makes them unknown.
    path: Option<u64>,
    /// Whether the item is part of the document, rather than computed by a method.
    is_part: bool,
    /// The index conditions that must hold for the location to exist.
    needed: Vec<KeyCondition>,
}

/// Returns the index condition for the `@?` operator.
pub(super) fn exists_condition(class: GinOperatorClass, path: &JsonPath) -> KeyCondition {
    found(class, &path.root, &Place::root())
}

/// Returns the index condition for the `@@` operator.
pub(super) fn match_condition(class: GinOperatorClass, path: &JsonPath) -> KeyCondition {
    match path.root.is_condition() {
        true => holds(class, &path.root, &Place::root()),
        // A path that is not a predicate matches only if it finds the item `true`.
        false => exists_condition(class, path),
    }
}

impl Place {
    fn root() -> Place {
        Place { path: Some(0), is_part: true, needed: Vec::new() }
    }

    fn is(&self, class: GinOperatorClass, literal: &Expr) -> Option<KeyCondition> {
        let Expr::Literal(value) = literal else { return None };
        let value = value.root();
        Some(match class {
            _ if !self.is_part => KeyCondition::Everything,
            GinOperatorClass::Paths => {
                self.path.map_or(KeyCondition::Everything, |path| KeyCondition::Key(scalar_key(path, value)))
            }
            // Lax mode unwraps arrays, so the value may also be indexed as an array element.
            _ if element_key(value) != scalar_key(0, value) => KeyCondition::any([
                KeyCondition::Key(element_key(value)),
                KeyCondition::Key(scalar_key(0, value)),
            ]),
            _ => KeyCondition::Key(scalar_key(0, value)),
        })
    }
}

/// Returns the location that an expression selects, or `None` if it is not a path.
fn place(class: GinOperatorClass, expr: &Expr, current: &Place) -> Option<Place> {
    let (base, accessors) = match expr {
        Expr::Root => return Some(Place::root()),
        Expr::Current => return Some(Place { needed: Vec::new(), ..current.clone() }),
        Expr::Path(base, accessors) => (base, accessors),
        _ => return None,
    };
    let mut place = place(class, base, current)?;
    for accessor in accessors {
        match accessor {
            // Accessors after a method apply to its result, not to the document.
            _ if !place.is_part => break,
            Accessor::Key(name) => {
                if class == GinOperatorClass::Document {
                    place.needed.push(KeyCondition::Key(name_key(name)));
                }
                place.path = place.path.map(|path| path_key(path, name));
            }
            Accessor::AnyKey | Accessor::Any(..) => place.path = None,
            Accessor::AnyElement | Accessor::Elements(_) => {}
            Accessor::Filter(condition) => {
                let holds = holds(class, condition, &place);
                place.needed.push(holds);
            }
            Accessor::Method(_) | Accessor::Datetime(_) | Accessor::Convert(..) => place.is_part = false,
        }
    }
    Some(place)
}

/// Returns the index condition for an expression to yield any item.
fn found(class: GinOperatorClass, expr: &Expr, current: &Place) -> KeyCondition {
    place(class, expr, current).map_or(KeyCondition::Everything, |place| KeyCondition::all(place.needed))
}

/// Returns the index condition for a predicate to be true.
fn holds(class: GinOperatorClass, condition: &Expr, current: &Place) -> KeyCondition {
    match condition {
        Expr::And(parts) => KeyCondition::all(parts.iter().map(|part| holds(class, part, current))),
        Expr::Or(ways) => KeyCondition::any(ways.iter().map(|way| holds(class, way, current))),
        Expr::Compare(op, pair) => {
            let (a, b) = (&pair.0, &pair.1);
            let equals = |of: &Expr, literal: &Expr| {
                let place = place(class, of, current).filter(|_| *op == Comparison::Eq)?;
                let is = place.is(class, literal)?;
                Some(KeyCondition::all(place.needed.into_iter().chain([is])))
            };
            equals(a, b)
                .or_else(|| equals(b, a))
                .unwrap_or_else(|| KeyCondition::all([found(class, a, current), found(class, b, current)]))
        }
        Expr::StartsWith(pair) => found(class, &pair.0, current),
        Expr::Exists(of) | Expr::LikeRegex(of, _) => found(class, of, current),
        _ => KeyCondition::Everything,
    }
}
