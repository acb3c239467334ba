//! ALTER TYPE ... RENAME VALUE. Rows and index keys do not contain label names, but the literals in stored definitions do, so
//! those are rewritten.

use std::sync::Arc;

use sextant_catalog::TypeInfo;
use sextant_query::bind::DefinitionEdit;
use sextant_values::{EnumLabel, SqlError, SqlResult, sqlstate};

use super::enums::{enum_of, no_label, refuse_label, with_labels};
use crate::ddl::Ddl;

impl Ddl<'_> {
    pub(crate) async fn rename_value(&mut self, info: &TypeInfo, from: &str, to: &str) -> SqlResult<()> {
        let of = enum_of(info)?;
        refuse_label(to)?;
        let old = of.label_by_name(from).ok_or_else(|| no_label(from))?;
        if of.label_by_name(to).is_some() {
            let message = format!("enum label \"{to}\" already exists");
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        let label = EnumLabel { name: to.into(), ..EnumLabel::clone(old) };
        let labels = of
            .labels()
            .iter()
            .map(|one| if one.oid == label.oid { label.clone() } else { EnumLabel::clone(one) });
        let changed = with_labels(info, of, labels.collect());
        let edit = DefinitionEdit::RenameLabel { old_name: from.to_owned(), label: Arc::new(label) };
        self.alter_type_and_definitions(info, changed, edit).await
    }
}
