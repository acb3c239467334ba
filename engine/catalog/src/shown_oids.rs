//! The OIDs that the system catalogs show for constraints and rules.
//!
//! A key is stored under the OID of its index, a view's rule under that of the view, and the constraint of a constraint
//! trigger under that of the trigger. Tools join catalogs by OID alone, so these objects must be shown with OIDs of their
//! own. All user-defined constraints and rules are moved by the same offset, which keeps them in the order of creation.
//!
//! Functions accept the stored OID as well, because earlier releases showed it.

use sextant_values::types::{FIRST_USER_RANGE_OID, ROW_TYPE_OID_OFFSET};

use crate::system_tables::{PG_CONSTRAINT, PG_REWRITE};
use crate::{FIRST_USER_OID, ObjectKey};

/// The start of the unused OIDs between those of row types and those of array types.
const OFFSET: u32 = ROW_TYPE_OID_OFFSET + FIRST_USER_RANGE_OID;

fn is_allocated(oid: u32) -> bool {
    (FIRST_USER_OID..FIRST_USER_RANGE_OID).contains(&oid)
}

fn is_moved(class: u32) -> bool {
    class == PG_CONSTRAINT.oid || class == PG_REWRITE.oid
}

/// Returns the OID that clients see for a constraint or rule.
#[must_use]
pub fn shown_oid(stored: u32) -> u32 {
    if is_allocated(stored) { stored + OFFSET } else { stored }
}

/// Inverts [`shown_oid`]. Any other OID is returned unchanged.
#[must_use]
pub fn stored_oid(shown: u32) -> u32 {
    shown.checked_sub(OFFSET).filter(|stored| is_allocated(*stored)).unwrap_or(shown)
}

/// Returns the key that clients see for an object of any class.
#[must_use]
pub fn shown_key((class, oid, part): ObjectKey) -> ObjectKey {
    (class, if is_moved(class) { shown_oid(oid) } else { oid }, part)
}

/// Inverts [`shown_key`].
#[must_use]
pub fn stored_key((class, oid, part): ObjectKey) -> ObjectKey {
    (class, if is_moved(class) { stored_oid(oid) } else { oid }, part)
}
