//! Values of enum types.
//!
//! A row stores a label's OID, and an index stores its [`order_key`](super::order_key). Neither changes when the label is renamed
//! or other labels are added. In memory, a value is the label itself, including its name.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_resources::sync::RwLock;

use super::{Datum, SqlError, SqlResult, sqlstate};

/// A label of an enum type.
#[derive(Clone)]
pub struct EnumLabel {
    /// The OID of the label in `pg_enum`.
    pub oid: u32,
    /// The sort key, which orders the label among the labels of its type.
    pub key: Box<[u8]>,
    /// The value of `pg_enum.enumsortorder`.
    pub sort_order: f32,
    pub name: Arc<str>,
    /// The name of the enum type, as error messages spell it.
    pub of: Arc<str>,
    /// Whether the label was added by an uncommitted transaction, in which case it cannot be used yet.
    pub fresh: bool,
}

impl PartialEq for EnumLabel {
    fn eq(&self, other: &EnumLabel) -> bool {
        self.oid == other.oid
    }
}

impl std::fmt::Debug for EnumLabel {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{:?}", self.oid, self.name)
    }
}

/// The labels, by OID, of every version of an enum type since startup. They are shared because a plan built before a label was
/// added can still encounter that label in the newest version of a row.
type LabelsByOid = RwLock<BTreeMap<u32, Arc<EnumLabel>>>;

/// One version of the definition of an enum type.
#[derive(Debug, Clone)]
pub struct EnumType {
    oid: u32,
    name: Arc<str>,
    /// The labels in sort order.
    labels: Vec<Arc<EnumLabel>>,
    known: Arc<LabelsByOid>,
}

impl EnumType {
    /// Creates an enum type with the given labels. `name` is the spelling used in error messages.
    #[must_use]
    pub fn new(oid: u32, name: &str, labels: Vec<EnumLabel>) -> EnumType {
        let empty = EnumType { oid, name: name.into(), labels: Vec::new(), known: Arc::default() };
        empty.with_name_and_labels(name, labels)
    }

    /// Returns a new version of this type with the given name and labels.
    #[must_use]
    pub fn with_name_and_labels(&self, name: &str, mut labels: Vec<EnumLabel>) -> EnumType {
        let name: Arc<str> = name.into();
        labels.sort_by(|a, b| a.key.cmp(&b.key));
        let named = |label: EnumLabel| Arc::new(EnumLabel { of: name.clone(), ..label });
        let labels: Vec<Arc<EnumLabel>> = labels.into_iter().map(named).collect();
        let mut known = self.known.write();
        for label in &labels {
            known.insert(label.oid, label.clone());
        }
        drop(known);
        EnumType { oid: self.oid, name, labels, known: self.known.clone() }
    }

    /// Returns a new version of this type with all labels marked as committed.
    #[must_use]
    pub fn with_committed_labels(&self) -> EnumType {
        let settled = |label: &Arc<EnumLabel>| EnumLabel { fresh: false, ..(**label).clone() };
        self.with_name_and_labels(&self.name, self.labels.iter().map(settled).collect())
    }

    #[must_use]
    pub fn oid(&self) -> u32 {
        self.oid
    }

    /// Returns the type name as error messages spell it.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the labels in sort order.
    #[must_use]
    pub fn labels(&self) -> &[Arc<EnumLabel>] {
        &self.labels
    }

    /// Looks up a label by name.
    #[must_use]
    pub fn label_by_name(&self, name: &str) -> Option<&Arc<EnumLabel>> {
        self.labels.iter().find(|label| &*label.name == name)
    }

    /// Looks up a label by the OID stored in a row, including labels from other versions of the type.
    #[must_use]
    pub fn label_by_oid(&self, oid: u32) -> Option<Arc<EnumLabel>> {
        let own = self.labels.iter().find(|label| label.oid == oid).cloned();
        own.or_else(|| self.known.read().get(&oid).cloned())
    }

    /// Parses a label name into a value, like `enum_in`.
    pub fn parse_value(&self, text: &str) -> SqlResult<Datum> {
        let label = self.label_by_name(text).ok_or_else(|| {
            let message = format!("invalid input value for enum {}: \"{text}\"", self.name);
            SqlError::new(sqlstate::INVALID_TEXT, message)
        })?;
        self.value_if_committed(label)
    }

    /// Converts a label to a value. Fails with 55P04 if the transaction that added the label has not committed.
    pub fn value_if_committed(&self, label: &Arc<EnumLabel>) -> SqlResult<Datum> {
        if label.fresh {
            let message = format!("unsafe use of new value \"{}\" of enum type {}", label.name, self.name);
            return Err(SqlError::new(sqlstate::UNSAFE_NEW_ENUM_VALUE, message)
                .hint("New enum values must be committed before they can be used."));
        }
        Ok(Datum::Enum(label.clone()))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::key::{self, KeyOrder};
    use crate::{SqlType, compare, order_key};

    fn label(oid: u32, key: Vec<u8>) -> EnumLabel {
        let name = format!("label {oid}").into();
        EnumLabel { oid, key: key.into(), sort_order: 0.0, name, of: "".into(), fresh: false }
    }

    fn encoded(label: &Arc<EnumLabel>, descending: bool) -> Vec<u8> {
        let mut bytes = Vec::new();
        let order = KeyOrder { descending, nulls_first: false };
        key::encode(&Datum::Enum(label.clone()), SqlType::from_oid_unchecked(20_000), order, &mut bytes);
        // Simulate a following key column, which must not affect the order of this one.
        bytes.push(0x7f);
        bytes
    }

    proptest! {
        #[test]
        fn keys_of_an_index_survive_labels_put_anywhere(places in prop::collection::vec(0usize..100, 1..60)) {
            let mut state = EnumType::new(20_000, "mood", Vec::new());
            let mut written: Vec<(u32, Vec<u8>, Vec<u8>)> = Vec::new();
            for (n, place) in places.iter().enumerate() {
                let at = place % (state.labels().len() + 1);
                let low = at.checked_sub(1).map(|n| &*state.labels()[n].key);
                let new = order_key::between(low, state.labels().get(at).map(|label| &*label.key));
                let mut labels: Vec<EnumLabel> = state.labels().iter().map(|l| (**l).clone()).collect();
                labels.push(label(n as u32, new));
                let older = state.clone();
                state = state.with_name_and_labels("mood", labels);
                prop_assert_eq!(state.labels()[at].oid, n as u32, "it is where it was put");
                prop_assert_eq!(older.label_by_oid(n as u32).map(|l| l.oid), Some(n as u32), "an older state knows it");
                let new = &state.labels()[at];
                written.push((new.oid, encoded(new, false), encoded(new, true)));
            }
            let place = |oid: u32| state.labels().iter().position(|label| label.oid == oid);
            for (a, up_a, down_a) in &written {
                let a_label = state.label_by_oid(*a).unwrap();
                prop_assert_eq!(&encoded(&a_label, false), up_a, "a label's key never changes");
                for (b, up_b, down_b) in &written {
                    let wanted = place(*a).cmp(&place(*b));
                    prop_assert_eq!(up_a.cmp(up_b), wanted);
                    prop_assert_eq!(down_b.cmp(down_a), wanted);
                    let values = (Datum::Enum(a_label.clone()), Datum::Enum(state.label_by_oid(*b).unwrap()));
                    prop_assert_eq!(compare(&values.0, &values.1, SqlType::TEXT), Some(wanted));
                }
            }
        }
    }
}
