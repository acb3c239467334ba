//! Which comparisons vector code may make by itself. Vectors compare, hash and group plain numbers and bytes. That agrees with
//! [`sextant_values::compare`] and [`sextant_values::key`] only for some types and collations, and everything else is left to the row executor.
//! Filters, join keys, group keys and storage filters all ask here.

use sextant_values::SqlType;

use super::vector::Kind;

/// The kind of vector in which two values are equal exactly if they are equal as `ty`.
pub(super) fn for_equality(ty: SqlType) -> Option<Kind> {
    Kind::of(ty).filter(|kind| *kind != Kind::Text || ty.text_order().is_deterministic())
}

/// The kind of vector whose values are ordered as `ty` orders them. Vectors never order text.
pub(super) fn for_order(ty: SqlType) -> Option<Kind> {
    Kind::of(ty).filter(|kind| *kind != Kind::Text)
}

/// Whether a value's NULL flag answers IS NULL. For a composite value the fields decide.
pub(super) fn has_plain_null(ty: SqlType) -> bool {
    !ty.is_row()
}
