//! Parses VACUUM, ANALYZE, CLUSTER, REINDEX, LOCK and TRUNCATE.

use crate::ast::{
    Cluster, LockTable, LockWait, ObjectKind, Reindex, Statement, TableLockMode, Truncate, Vacuum,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

impl Parser<'_> {
    /// Parses VACUUM.
    pub(crate) fn vacuum(&mut self) -> Parse<Statement> {
        self.expect(K::Vacuum)?;
        let options = if self.is_sign(Sign::LeftParen) {
            self.command_options()?
        } else {
            self.plain_options(&[K::Full, K::Freeze, K::Verbose, K::Analyze])
        };
        Ok(Statement::Vacuum(Box::new(Vacuum { options, tables: self.vacuumed_tables()? })))
    }

    /// Parses ANALYZE.
    pub(crate) fn analyze(&mut self) -> Parse<Statement> {
        if !self.eat(K::Analyze) {
            self.expect(K::Analyse)?;
        }
        let options = if self.is_sign(Sign::LeftParen) {
            self.command_options()?
        } else {
            self.plain_options(&[K::Verbose])
        };
        Ok(Statement::Analyze(Box::new(Vacuum { options, tables: self.vacuumed_tables()? })))
    }

    /// Parses `table (columns), ...`, if present.
    fn vacuumed_tables(&mut self) -> Parse<Vec<(crate::ast::ObjectName, Vec<String>)>> {
        if !self.is_identifier() && !self.is(K::Only) {
            return Ok(Vec::new());
        }
        self.comma_list(|p| {
            let (only, name) = (p.eat(K::Only), p.relation_path()?);
            if !only {
                p.eat_sign(Sign::Star);
            }
            Ok(Vacuum::target(name, p.optional_column_names()?, only))
        })
    }

    /// Parses CLUSTER.
    pub(crate) fn cluster(&mut self) -> Parse<Statement> {
        self.expect(K::Cluster)?;
        let in_parentheses = self.is_sign(Sign::LeftParen);
        let options =
            if in_parentheses { self.command_options()? } else { self.plain_options(&[K::Verbose]) };
        if !in_parentheses && !self.is_identifier() {
            return Ok(Statement::Cluster(Box::new(Cluster { options, table: None, index: None })));
        }
        let name = self.relation_path()?;
        if !in_parentheses && name.parts.len() == 1 && self.eat(K::On) {
            let table = Some(self.relation_path()?);
            return Ok(Statement::Cluster(Box::new(Cluster {
                options,
                table,
                index: name.parts.into_iter().next(),
            })));
        }
        let index = self.access_method()?;
        Ok(Statement::Cluster(Box::new(Cluster { options, table: Some(name), index })))
    }

    /// Parses REINDEX.
    pub(crate) fn reindex(&mut self) -> Parse<Statement> {
        self.expect(K::Reindex)?;
        let options = if self.is_sign(Sign::LeftParen) { self.command_options()? } else { Vec::new() };
        let kind = match self.keyword() {
            Some(K::Index) => Some(ObjectKind::Index),
            Some(K::Table) => Some(ObjectKind::Table),
            Some(K::Schema) => Some(ObjectKind::Schema),
            Some(K::Database) => Some(ObjectKind::Database),
            Some(K::System) => None,
            _ => return Err(self.unexpected()),
        };
        self.advance();
        let concurrently = self.eat(K::Concurrently);
        let is_relation = matches!(kind, Some(ObjectKind::Index | ObjectKind::Table));
        let name = match kind {
            _ if is_relation => Some(self.relation_path()?),
            None | Some(ObjectKind::Database) if self.is_end() || self.is_sign(Sign::Semicolon) => None,
            _ => Some(self.single_name()?),
        };
        Ok(Statement::Reindex(Box::new(Reindex { options, kind, concurrently, name })))
    }

    /// Parses LOCK.
    pub(crate) fn lock_table(&mut self) -> Parse<Statement> {
        self.expect(K::Lock)?;
        self.eat(K::Table);
        let tables = self.comma_list(Self::relation)?;
        let mode = if self.eat(K::In) { self.table_lock_mode()? } else { TableLockMode::AccessExclusive };
        let wait = if self.eat(K::Nowait) { LockWait::Error } else { LockWait::Block };
        Ok(Statement::LockTable(LockTable { tables, mode, wait }))
    }

    /// Parses a table lock mode such as `ROW SHARE MODE`.
    fn table_lock_mode(&mut self) -> Parse<TableLockMode> {
        let mode = if self.eat(K::Access) {
            let share = self.eat(K::Share);
            if !share {
                self.expect(K::Exclusive)?;
            }
            if share { TableLockMode::AccessShare } else { TableLockMode::AccessExclusive }
        } else if self.eat(K::Row) {
            let share = self.eat(K::Share);
            if !share {
                self.expect(K::Exclusive)?;
            }
            if share { TableLockMode::RowShare } else { TableLockMode::RowExclusive }
        } else if self.eat(K::Share) {
            if self.eat(K::Update) {
                self.expect(K::Exclusive)?;
                TableLockMode::ShareUpdateExclusive
            } else if self.eat(K::Row) {
                self.expect(K::Exclusive)?;
                TableLockMode::ShareRowExclusive
            } else {
                TableLockMode::Share
            }
        } else {
            self.expect(K::Exclusive)?;
            TableLockMode::Exclusive
        };
        self.expect(K::Mode)?;
        Ok(mode)
    }

    /// Parses TRUNCATE.
    pub(crate) fn truncate(&mut self) -> Parse<Statement> {
        self.expect(K::Truncate)?;
        self.eat(K::Table);
        let tables = self.comma_list(Self::relation)?;
        let restart_identity = self.eat(K::Restart);
        if restart_identity || self.eat(K::Continue) {
            self.expect(K::Identity)?;
        }
        Ok(Statement::Truncate(Truncate { tables, restart_identity, cascade: self.cascade() }))
    }
}
