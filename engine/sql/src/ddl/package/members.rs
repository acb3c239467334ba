//! ALTER EXTENSION ... ADD, DROP and SET SCHEMA, for an extension that was installed from a package.

use sextant_catalog::{ExtensionMember, NameResolver, ObjectId, Relation, quote_if_needed};
use sextant_parser::ast::{Drop, ObjectKind, ObjectReference};
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ddl::{Ddl, undefined_schema};

impl Ddl<'_> {
    /// Makes an object that the current role owns a member of an extension, or ends its membership.
    pub(in crate::ddl) async fn set_membership(
        &mut self,
        oid: u32,
        (kind, object): (ObjectKind, &ObjectReference),
        is_added: bool,
    ) -> SqlResult<()> {
        let mut extension = self.lock_installed_extension(oid).await?;
        let like_drop =
            Drop { kind, concurrently: false, if_exists: false, objects: Vec::new(), cascade: false };
        let object = self.drop_target(&like_drop, object).await??;
        let (view, own) = (self.view(), object.object_key().1);
        let names = NameResolver::new(Some(&view), &self.ctx.session().search_path);
        let shown = view.describe_object(object, &names).unwrap_or_default();
        if view.possible_extension_member(own) != Some(object) {
            let message = "cannot add an object of this type to an extension";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        let owner = view.extension_member(own).map(|member| member.extension);
        let owner = owner.or_else(|| view.extension_of_script_member(object).map(|builtin| builtin.oid));
        let problem = match (is_added, owner) {
            (true, Some(other)) => {
                format!(
                    "{shown} is already a member of extension \"{}\"",
                    view.extension_name(other).unwrap_or_default()
                )
            }
            (true, None) if object == ObjectId::Schema(extension.namespace) => format!(
                "cannot add schema \"{}\" to extension \"{}\" because the schema contains the extension",
                view.namespace_name(own).unwrap_or_default(),
                extension.name
            ),
            (true, None) => {
                let initial_acl = view.explicit_acl(object.object_key()).map(std::borrow::Cow::into_owned);
                let member = ExtensionMember { object, extension: oid, initial_acl };
                return self.db.catalog.put_extension_member(self.txn, &member).await;
            }
            (false, _) if owner != Some(oid) => {
                format!("{shown} is not a member of extension \"{}\"", extension.name)
            }
            (false, _) => {
                extension.dumped.retain(|(relation, _)| *relation != own);
                self.db.catalog.put_installed_extension(self.txn, &extension).await?;
                return self.db.catalog.remove_extension_member(self.txn, own).await;
            }
        };
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, problem))
    }

    /// Moves an extension and its members to another schema.
    pub(in crate::ddl) async fn move_packaged_extension(&mut self, oid: u32, schema: &str) -> SqlResult<()> {
        let (mut extension, view) = (self.lock_installed_extension(oid).await?, self.view());
        let to = view.namespace(schema).ok_or_else(|| undefined_schema(schema))?;
        self.require_create(to)?;
        self.refuse_temporary_move(extension.namespace, to)?;
        if view.extension_member(to).is_some_and(|member| member.extension == oid) {
            let message = format!(
                "cannot move extension \"{}\" into schema \"{schema}\" because the extension contains the schema",
                extension.name
            );
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
        }
        if to == extension.namespace {
            return Ok(());
        }
        let fixed = SqlError::new(
            sqlstate::FEATURE_NOT_SUPPORTED,
            format!("extension \"{}\" does not support SET SCHEMA", extension.name),
        );
        if !extension.is_relocatable {
            return Err(fixed);
        }
        let from = quote_if_needed(view.namespace_name(extension.namespace).unwrap_or_default());
        let members: Vec<ExtensionMember> =
            view.extension_members().filter(|member| member.extension == oid).collect();
        for ExtensionMember { object, .. } in members {
            // A sequence moves with the table that owns it.
            if matches!(view.relation(object.base_oid()), Some(Relation::Sequence(sequence)) if sequence.owner.is_some())
            {
                continue;
            }
            // The name of a function changes as the types of its parameters move.
            let Some(one) = self.view().identify_object(object) else { continue };
            match one.schema {
                None => {}
                Some(own) if own == from => {
                    let statement = format!(
                        "ALTER {} {} SET SCHEMA {}",
                        one.object_type,
                        one.identity,
                        quote_if_needed(schema)
                    );
                    self.run_script(&statement, self.ctx.role()).await?;
                }
                Some(_) => {
                    return Err(fixed.detail(format!(
                        "{} {} is not in the extension's schema {from}",
                        one.object_type, one.identity
                    )));
                }
            }
        }
        extension.namespace = to;
        self.db.catalog.put_installed_extension(self.txn, &extension).await
    }
}
