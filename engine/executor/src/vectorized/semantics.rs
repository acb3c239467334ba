//! Decides which comparisons vectorized code may perform. Vectors compare, hash and group plain numbers and bytes. That agrees
//! with [`sextant_values::compare`] and [`sextant_values::key`] only for some types and collations, and everything else is left to
//! the row executor. Filters, join keys, group keys and storage filters all use these checks.

use sextant_values::SqlType;

use super::vector::VectorKind;

/// Returns the vector kind whose equality agrees with that of `ty`, if there is one.
pub(super) fn for_equality(ty: SqlType) -> Option<VectorKind> {
    VectorKind::of(ty).filter(|kind| *kind != VectorKind::Text || ty.text_order().is_deterministic())
}

/// Returns the vector kind whose order agrees with that of `ty`, if there is one.
pub(super) fn for_order(ty: SqlType) -> Option<VectorKind> {
    VectorKind::of(ty).filter(|kind| *kind != VectorKind::Text || ty.text_order().is_byte_order())
}

/// Whether a value's NULL flag alone determines IS NULL. That is not so for a composite value, where IS NULL depends on its
/// fields.
pub(super) fn has_plain_null(ty: SqlType) -> bool {
    !ty.is_row()
}
