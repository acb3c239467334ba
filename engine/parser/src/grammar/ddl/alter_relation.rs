//! Parses ALTER for tables, indexes, sequences and views, and RENAME for their columns and constraints and for parts of types.

use crate::ast::{
    AlterSequence, AlterTable, AlterTableAction, EnumChange, ObjectKind, ObjectName, ObjectReference,
    RelationName, Rename, SetOwner, SetSchema, Statement,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

impl Parser<'_> {
    /// Parses the rest of ALTER TABLE, or of ALTER for another relation kind.
    pub(crate) fn alter_relation(&mut self, kind: ObjectKind) -> Parse<Statement> {
        let in_tablespace = match kind {
            ObjectKind::Table => Some("ALTER TABLE ALL IN TABLESPACE"),
            ObjectKind::Index => Some("ALTER INDEX ALL IN TABLESPACE"),
            ObjectKind::MaterializedView => Some("ALTER MATERIALIZED VIEW ALL IN TABLESPACE"),
            _ => None,
        };
        if let Some(tag) = in_tablespace.filter(|_| self.is(K::All)) {
            self.expect_all(&[K::All, K::In, K::Tablespace])?;
            return self.skip_statement(tag);
        }
        let if_exists = self.if_exists();
        let table = match kind {
            ObjectKind::Table | ObjectKind::ForeignTable => self.relation()?,
            _ => RelationName { name: self.relation_path()?, only: false },
        };
        let may_depend = matches!(kind, ObjectKind::Index | ObjectKind::MaterializedView) && !if_exists;
        if self.is(K::Rename) {
            return self.rename_relation(kind, if_exists, table);
        }
        if kind != ObjectKind::Index && self.eat_all(&[K::Set, K::Schema]) {
            let object = ObjectReference::Name(table.name);
            let schema = self.identifier()?;
            return Ok(Statement::SetSchema(Box::new(SetSchema { kind, if_exists, object, schema })));
        }
        if may_depend && (self.is(K::Depends) || self.is_all(&[K::No, K::Depends])) {
            return self.dependency(kind, ObjectReference::Name(table.name));
        }
        if kind == ObjectKind::Sequence && self.is_sequence_option() && !self.is_all(&[K::No, K::Inherit]) {
            let options = self.sequence_options(Vec::new())?;
            let name = table.name;
            return Ok(Statement::AlterSequence(Box::new(AlterSequence { if_exists, name, options })));
        }
        let mut actions = match self.keyword() {
            Some(K::Attach) if matches!(kind, ObjectKind::Table | ObjectKind::Index) => {
                vec![self.attach_partition(kind)?]
            }
            Some(K::Detach) if kind == ObjectKind::Table => vec![self.detach_partition()?],
            _ => self.comma_list(Self::alter_table_action)?,
        };
        match actions.pop() {
            Some(AlterTableAction::SetOwner(owner)) if actions.is_empty() => {
                let object = ObjectReference::Name(table.name);
                Ok(Statement::SetOwner(Box::new(SetOwner { kind, if_exists, object, owner })))
            }
            last => {
                actions.extend(last);
                Ok(Statement::AlterTable(Box::new(AlterTable { kind, if_exists, table, actions })))
            }
        }
    }

    /// Parses ATTACH PARTITION. An index partition has no bound.
    fn attach_partition(&mut self, kind: ObjectKind) -> Parse<AlterTableAction> {
        self.expect_all(&[K::Attach, K::Partition])?;
        let name = self.relation_path()?;
        let bound = if kind == ObjectKind::Table { Some(self.partition_bound()?) } else { None };
        Ok(AlterTableAction::AttachPartition { name, bound })
    }

    /// Parses DETACH PARTITION.
    fn detach_partition(&mut self) -> Parse<AlterTableAction> {
        self.expect_all(&[K::Detach, K::Partition])?;
        let name = self.relation_path()?;
        let concurrently = self.eat(K::Concurrently);
        let finalize = !concurrently && self.eat(K::Finalize);
        Ok(AlterTableAction::DetachPartition { name, concurrently, finalize })
    }

    /// Parses RENAME TO, RENAME [COLUMN], RENAME CONSTRAINT.
    fn rename_relation(&mut self, of: ObjectKind, if_exists: bool, table: RelationName) -> Parse<Statement> {
        self.expect(K::Rename)?;
        let (mut kind, mut part) = (of, None);
        let has_columns = !matches!(of, ObjectKind::Index | ObjectKind::Sequence);
        if has_columns && !self.is(K::To) {
            kind = ObjectKind::Column;
            if of == ObjectKind::Table && self.eat(K::Constraint) {
                kind = ObjectKind::Constraint;
            } else {
                self.eat(K::Column);
            }
            part = Some(self.identifier()?);
        }
        self.expect(K::To)?;
        let new_name = self.identifier()?;
        let RelationName { name, only } = table;
        let object = ObjectReference::Name(name);
        let cascade = false;
        Ok(Statement::Rename(Box::new(Rename { kind, of, if_exists, only, object, part, new_name, cascade })))
    }

    /// Parses RENAME VALUE for an enum, or RENAME ATTRIBUTE for a composite type.
    pub(crate) fn rename_part_of_type(&mut self, name: ObjectName) -> Parse<Statement> {
        self.expect(K::Rename)?;
        if self.eat(K::Value) {
            let from = self.string()?;
            self.expect(K::To)?;
            let change = EnumChange::Rename { from, to: self.string()? };
            return Ok(Statement::AlterEnum(Box::new(crate::ast::AlterEnum { name, change })));
        }
        self.expect(K::Attribute)?;
        let attribute = self.identifier()?;
        self.expect(K::To)?;
        let new_name = self.identifier()?;
        Ok(Statement::Rename(Box::new(Rename {
            kind: ObjectKind::Attribute,
            of: ObjectKind::Type,
            if_exists: false,
            only: false,
            object: ObjectReference::Name(name),
            part: Some(attribute),
            new_name,
            cascade: self.cascade(),
        })))
    }
}
