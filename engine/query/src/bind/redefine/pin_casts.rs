//! Makes the type conversions in a stored definition explicit, so that creating or dropping a cast does not
//! change them.

use std::collections::HashMap;

use sextant_catalog::CastInfo;
use sextant_parser::Walk;
use sextant_values::cast::Context;
use sextant_values::oids;

use super::DefinitionEditor;
use crate::bind::DeparseNotes;
use crate::bind::operands::{stored_type, wrap_operands};
use crate::bind::user_cast::OpenCast;

/// How to rewrite a type conversion so that it does not depend on a user-defined cast.
enum Pin {
    Unneeded,
    /// The operand is substituted for `$1` in this expression.
    Wrapper(String),
    Impossible,
}

impl DefinitionEditor<'_> {
    /// Wraps the operands of the conversions that `casts` affect. Returns whether the tree changed.
    pub(super) fn pin_casts(
        &self,
        tree: &mut dyn Walk,
        notes: &DeparseNotes,
        casts: &[(u32, u32, Context)],
    ) -> bool {
        let is_affected = |open: &&OpenCast| {
            casts.iter().any(|(from, to, context)| {
                (*from, *to) == (open.from.oid, open.to.oid) && *context <= open.context
            })
        };
        let mut wrappers = HashMap::new();
        for open in notes.open_casts.iter().filter(is_affected) {
            match (self.pin(open), open.operand) {
                (Pin::Unneeded, _) => {}
                (Pin::Wrapper(wrapper), Some(operand)) => _ = wrappers.insert(operand, wrapper),
                _ => return self.fail(),
            }
        }
        wrap_operands(tree, &|operand| wrappers.get(&operand).cloned())
    }

    /// Chooses how to rewrite a conversion: as a call of the cast's function, or else as two casts through a
    /// string type.
    fn pin(&self, open: &OpenCast) -> Pin {
        let (from, to) = (open.from, open.to);
        let has_string = from.is_string() || to.is_string();
        let brackets = if open.of_elements { "[]" } else { "" };
        // A string converts to other types only explicitly, so add that cast unless the definition already
        // has one.
        let last = match open.context {
            Context::Explicit => String::new(),
            _ => format!("::{}{brackets}", stored_type(&self.catalog_before_edit, to)),
        };
        match self.catalog_before_edit.cast(from.oid, to.oid).and_then(|routine| routine.cast()) {
            Some(CastInfo { call: Some(_), .. }) if open.of_elements => Pin::Impossible,
            Some(CastInfo { call: Some(call), .. }) => Pin::Wrapper(call.clone()),
            // An explicit cast through text keeps working without the user-defined cast if one side is a string.
            Some(_) if has_string && last.is_empty() => Pin::Unneeded,
            Some(_) if has_string => Pin::Wrapper(format!("$1{last}")),
            None if !has_string => Pin::Unneeded,
            _ => {
                let is_plain = |via: u32| {
                    ![from.oid, to.oid].contains(&via)
                        && self.catalog_before_edit.cast(from.oid, via).is_none()
                        && self.catalog_before_edit.cast(via, to.oid).is_none()
                };
                let strings = [(oids::TEXT, "text"), (oids::VARCHAR, "varchar"), (oids::BPCHAR, "bpchar")];
                let via = strings.into_iter().find(|(via, _)| is_plain(*via));
                via.map_or(Pin::Impossible, |(_, via)| Pin::Wrapper(format!("$1::{via}{brackets}{last}")))
            }
        }
    }
}
