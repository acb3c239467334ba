//! Parses DDL for types and domains.

use super::column::ConstraintOwner;
use crate::ast::{
    AlterBaseType, AlterCompositeType, AlterDomain, AlterEnum, AttributeChange, ColumnDeclaration,
    CreateDomain, CreateType, DomainChange, EnumChange, ObjectName, Statement, TypeDefinition,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE TYPE.
    pub(crate) fn create_type(&mut self) -> Parse<Statement> {
        let name = self.object_name()?;
        let definition = if self.is_sign(Sign::LeftParen) {
            TypeDefinition::Base(self.definition_options()?)
        } else if !self.eat(K::As) {
            TypeDefinition::Shell
        } else if self.eat(K::Enum) {
            TypeDefinition::Enum(self.maybe_empty_list(Self::string)?)
        } else if self.eat(K::Range) {
            TypeDefinition::Range(self.definition_options()?)
        } else {
            TypeDefinition::Composite(self.maybe_empty_list(Self::attribute)?)
        };
        Ok(Statement::CreateType(Box::new(CreateType { name, definition })))
    }

    /// Parses a possibly empty comma-separated list in parentheses.
    fn maybe_empty_list<T>(&mut self, item: impl FnMut(&mut Self) -> Parse<T>) -> Parse<Vec<T>> {
        self.parenthesised(|p| if p.is_sign(Sign::RightParen) { Ok(Vec::new()) } else { p.comma_list(item) })
    }

    /// Parses `name type [COLLATE]` (TableFuncElement).
    fn attribute(&mut self) -> Parse<ColumnDeclaration> {
        let name = self.identifier()?;
        let ty = self.type_name()?;
        let collation = if self.eat(K::Collate) { Some(self.object_name()?) } else { None };
        Ok(ColumnDeclaration { name, ty, collation })
    }

    /// Parses the rest of `ALTER TYPE name`. The caller handles generic actions such as RENAME.
    pub(crate) fn alter_type(&mut self, name: ObjectName) -> Parse<Statement> {
        if self.eat(K::Set) {
            return Ok(Statement::AlterBaseType(Box::new(AlterBaseType {
                name,
                options: self.changed_definition()?,
            })));
        }
        if self.eat_all(&[K::Add, K::Value]) {
            let if_not_exists = self.is(K::If);
            if if_not_exists {
                self.expect_all(&[K::If, K::Not, K::Exists])?;
            }
            let label = self.string()?;
            let before = self.eat(K::Before);
            let beside = if before || self.eat(K::After) { Some((before, self.string()?)) } else { None };
            let change = EnumChange::Add { if_not_exists, label, beside };
            return Ok(Statement::AlterEnum(Box::new(AlterEnum { name, change })));
        }
        let changes = self.comma_list(Self::attribute_change)?;
        Ok(Statement::AlterCompositeType(Box::new(AlterCompositeType { name, changes })))
    }

    /// Parses ADD, DROP, ALTER ATTRIBUTE (alter_type_cmd).
    fn attribute_change(&mut self) -> Parse<AttributeChange> {
        if self.eat(K::Add) {
            self.expect(K::Attribute)?;
            let attribute = self.attribute()?;
            return Ok(AttributeChange::Add { attribute, cascade: self.cascade() });
        }
        if self.eat(K::Drop) {
            self.expect(K::Attribute)?;
            let if_exists = self.if_exists();
            let name = self.identifier()?;
            return Ok(AttributeChange::Drop { if_exists, name, cascade: self.cascade() });
        }
        self.expect_all(&[K::Alter, K::Attribute])?;
        let name = self.identifier()?;
        if self.eat(K::Set) {
            self.expect(K::Data)?;
        }
        self.expect(K::Type)?;
        let ty = self.type_name()?;
        let collation = if self.eat(K::Collate) { Some(self.object_name()?) } else { None };
        let attribute = ColumnDeclaration { name, ty, collation };
        Ok(AttributeChange::SetType { attribute, cascade: self.cascade() })
    }

    /// Parses the rest of the statement after CREATE DOMAIN.
    pub(crate) fn create_domain(&mut self) -> Parse<Statement> {
        let name = self.object_name()?;
        self.eat(K::As);
        let ty = self.type_name()?;
        let (constraints, collation) = self.column_constraints(ConstraintOwner::Domain)?;
        Ok(Statement::CreateDomain(Box::new(CreateDomain { name, ty, collation, constraints })))
    }

    /// Parses the rest of `ALTER DOMAIN name`. The caller handles generic actions such as RENAME.
    pub(crate) fn alter_domain(&mut self, name: ObjectName) -> Parse<Statement> {
        let change = match self.keyword() {
            Some(K::Set) => {
                self.advance();
                if self.eat(K::Default) {
                    DomainChange::SetDefault(self.expression()?)
                } else {
                    self.expect_not_null()?;
                    DomainChange::SetNotNull
                }
            }
            Some(K::Drop) => {
                self.advance();
                if self.eat(K::Default) {
                    DomainChange::DropDefault
                } else if self.eat(K::Constraint) {
                    let if_exists = self.if_exists();
                    let name = self.identifier()?;
                    DomainChange::DropConstraint { if_exists, name, cascade: self.cascade() }
                } else {
                    self.expect_not_null()?;
                    DomainChange::DropNotNull
                }
            }
            Some(K::Add) => {
                self.advance();
                DomainChange::AddConstraint(self.domain_constraint()?)
            }
            _ => {
                self.expect_all(&[K::Validate, K::Constraint])?;
                DomainChange::ValidateConstraint(self.identifier()?)
            }
        };
        Ok(Statement::AlterDomain(Box::new(AlterDomain { name, change })))
    }

    /// Parses the constraint of ALTER DOMAIN ... ADD, where NOT NULL names no column.
    fn domain_constraint(&mut self) -> Parse<crate::ast::TableConstraint> {
        let at = self.next_token_position();
        let is_named = self.keyword() == Some(K::Constraint);
        if self.keyword_at(if is_named { 2 } else { 0 }) != Some(K::Not) {
            return self.table_constraint();
        }
        let name = if self.eat(K::Constraint) { Some(self.identifier()?) } else { None };
        self.expect_not_null()?;
        Ok(crate::ast::NotNull { name: name.as_deref(), ..crate::ast::NotNull::on("value") }
            .to_constraint(at))
    }
}
