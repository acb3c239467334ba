//! The dependencies of the objects for foreign data, and of the extensions that were installed from packages.

use super::DependencyKind::{Extension, Normal};
use super::ObjectId;
use super::edges::{Collector, Detail};
use crate::{
    ExtensionMember, FIRST_USER_OID, ForeignDefinition, ForeignKind, ForeignObject, InstalledExtension,
};

impl Collector<'_> {
    pub(super) fn foreign_object(&mut self, object: &ForeignObject) {
        match object.definition {
            ForeignDefinition::Wrapper { handler, validator } => {
                for function in [handler, validator].into_iter().filter(|oid| *oid >= FIRST_USER_OID) {
                    self.add(object.id(), ObjectId::Routine(function), Normal);
                }
            }
            ForeignDefinition::Server { wrapper, .. } => {
                self.add(object.id(), ObjectId::Foreign(ForeignKind::Wrapper, wrapper), Normal);
            }
            ForeignDefinition::UserMapping { server, .. } => {
                self.add(object.id(), ObjectId::Foreign(ForeignKind::Server, server), Normal);
            }
        }
    }

    pub(super) fn installed_extension(&mut self, extension: &InstalledExtension) {
        let (catalog, object) = (self.catalog, ObjectId::Extension(extension.oid));
        self.in_schema(object, extension.namespace);
        extension.requires.iter().for_each(|oid| self.add(object, ObjectId::Extension(*oid), Normal));
        if self.detail == Detail::Exact && !extension.is_in_script {
            for member in catalog.extension_members().filter(|member| member.extension == extension.oid) {
                self.add(member.object, object, Extension);
            }
        }
    }

    /// Ties a member to its extension, except while a script of that extension runs and may drop it.
    pub(super) fn membership(&mut self, member: &ExtensionMember) {
        if self.catalog.installed_extension(member.extension).is_some_and(|own| !own.is_in_script) {
            self.add(member.object, ObjectId::Extension(member.extension), Extension);
        }
    }
}
