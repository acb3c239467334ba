//! Parses CREATE TABLE and CREATE TABLE AS.

use crate::ast::{
    CreateTable, CreateTableAs, CreateTableSource, DefinitionOption, LikeClause, ObjectName, OnCommit,
    Persistence, Statement, TableElement,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

/// The storage clauses that follow the column list.
#[derive(Default)]
struct Storage {
    access_method: Option<String>,
    options: Vec<DefinitionOption>,
    on_commit: Option<OnCommit>,
    tablespace: Option<String>,
}

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE TABLE.
    pub(crate) fn create_table(&mut self, persistence: Persistence) -> Parse<Statement> {
        let if_not_exists = self.if_not_exists()?;
        let name = self.relation_path()?;
        let has_elements = self.is_sign(Sign::LeftParen) && !self.is_column_list();
        if !has_elements && !self.is(K::Of) && !self.is(K::Partition) {
            return self.create_table_as(persistence, if_not_exists, name);
        }
        Ok(Statement::CreateTable(Box::new(self.table_definition(persistence, if_not_exists, name)?)))
    }

    /// Parses the rest of a plain CREATE TABLE after the table name.
    pub(crate) fn table_definition(
        &mut self,
        persistence: Persistence,
        if_not_exists: bool,
        name: ObjectName,
    ) -> Parse<CreateTable> {
        let mut table = self.table_columns(persistence, if_not_exists, name)?;
        table.partition_by = self.partition_by()?;
        let storage = self.table_storage()?;
        table.access_method = storage.access_method;
        table.options = storage.options;
        table.on_commit = storage.on_commit;
        table.tablespace = storage.tablespace;
        Ok(table)
    }

    /// Parses the columns and the parents of a table or foreign table.
    pub(crate) fn table_columns(
        &mut self,
        persistence: Persistence,
        if_not_exists: bool,
        name: ObjectName,
    ) -> Parse<CreateTable> {
        let mut table = CreateTable {
            persistence,
            if_not_exists,
            name,
            elements: Vec::new(),
            inherits: Vec::new(),
            partition_of: None,
            of_type: None,
            partition_by: None,
            access_method: None,
            options: Vec::new(),
            on_commit: None,
            tablespace: None,
        };
        if self.eat(K::Of) {
            table.of_type = Some(self.object_name()?);
            table.elements = self.typed_elements()?;
        } else if self.eat(K::Partition) {
            self.expect(K::Of)?;
            let parent = self.relation_path()?;
            table.elements = self.typed_elements()?;
            table.partition_of = Some((parent, self.partition_bound()?));
        } else {
            table.elements = self.parenthesised(|p| {
                if p.is_sign(Sign::RightParen) { Ok(Vec::new()) } else { p.comma_list(Self::table_element) }
            })?;
            if self.eat(K::Inherits) {
                table.inherits = self.parenthesised_list(Self::relation_path)?;
            }
        }
        Ok(table)
    }

    /// Whether `(name,` or `(name)` follows, which starts the untyped column list of CREATE TABLE AS.
    fn is_column_list(&self) -> bool {
        self.is_identifier_at(1) && (self.is_sign_at(2, Sign::Comma) || self.is_sign_at(2, Sign::RightParen))
    }

    /// Parses the rest of CREATE TABLE AS after the table name.
    pub(crate) fn create_table_as(
        &mut self,
        persistence: Persistence,
        if_not_exists: bool,
        name: ObjectName,
    ) -> Parse<Statement> {
        let columns = self.optional_column_names()?;
        let storage = self.table_storage()?;
        self.expect(K::As)?;
        let source = if self.is(K::Execute) {
            CreateTableSource::Execute(self.execute()?)
        } else {
            let at = self.next_token_position();
            let query = self.query()?;
            CreateTableSource::Query(query, self.source_from(at))
        };
        Ok(Statement::CreateTableAs(Box::new(CreateTableAs {
            materialized_view: false,
            persistence,
            if_not_exists,
            name,
            columns,
            access_method: storage.access_method,
            options: storage.options,
            on_commit: storage.on_commit,
            tablespace: storage.tablespace,
            source,
            with_data: self.with_data()?,
        })))
    }

    /// Parses WITH [NO] DATA, if present. Returns false only for WITH NO DATA.
    pub(crate) fn with_data(&mut self) -> Parse<bool> {
        if !self.eat_plain_keyword(K::With) {
            return Ok(true);
        }
        let no = self.eat(K::No);
        self.expect(K::Data)?;
        Ok(!no)
    }

    /// Parses a column, a constraint or LIKE (TableElement).
    fn table_element(&mut self) -> Parse<TableElement> {
        if let Some(constraint) = self.constraint_element()? {
            return Ok(constraint);
        }
        if !self.eat(K::Like) {
            return Ok(TableElement::Column(self.column_definition()?));
        }
        let table = self.relation_path()?;
        let mut options = Vec::new();
        while self.is(K::Including) || self.is(K::Excluding) {
            let including = self.eat(K::Including) || !self.eat(K::Excluding);
            options.push((including, self.like_option()?));
        }
        Ok(TableElement::Like(LikeClause { table, options }))
    }

    /// Parses a table constraint if one follows.
    fn constraint_element(&mut self) -> Parse<Option<TableElement>> {
        if !self.is_table_constraint() {
            return Ok(None);
        }
        let constraint = self.table_constraint()?;
        Ok(Some(match constraint.as_not_null() {
            Some(own) if own == crate::ast::NotNull::on(own.column) => {
                TableElement::NotNull(own.column.to_owned())
            }
            _ => TableElement::Constraint(constraint),
        }))
    }

    /// Parses the keyword after INCLUDING or EXCLUDING in a LIKE clause.
    fn like_option(&mut self) -> Parse<String> {
        match self.keyword() {
            Some(
                word @ (K::All
                | K::Comments
                | K::Compression
                | K::Constraints
                | K::Defaults
                | K::Generated
                | K::Identity
                | K::Indexes
                | K::Statistics
                | K::Storage),
            ) => {
                self.advance();
                Ok(word.word().to_owned())
            }
            _ => Err(self.unexpected()),
        }
    }

    /// Parses the optional column options and constraints of a typed table or partition.
    fn typed_elements(&mut self) -> Parse<Vec<TableElement>> {
        if !self.is_sign(Sign::LeftParen) {
            return Ok(Vec::new());
        }
        self.parenthesised_list(|p| match p.constraint_element()? {
            Some(constraint) => Ok(constraint),
            None => Ok(TableElement::Column(p.typed_column()?)),
        })
    }

    /// Parses USING, WITH, ON COMMIT, TABLESPACE.
    fn table_storage(&mut self) -> Parse<Storage> {
        let access_method = self.access_method()?;
        let options = if self.eat(K::Without) {
            self.expect(K::Oids)?;
            Vec::new()
        } else {
            self.with_storage_options()?
        };
        let on_commit = if self.eat(K::On) { Some(self.on_commit()?) } else { None };
        Ok(Storage { access_method, options, on_commit, tablespace: self.tablespace()? })
    }

    /// Parses the rest of an ON COMMIT clause after ON.
    fn on_commit(&mut self) -> Parse<OnCommit> {
        self.expect(K::Commit)?;
        if self.eat(K::Drop) {
            return Ok(OnCommit::Drop);
        }
        let preserve = self.eat(K::Preserve);
        if !preserve {
            self.expect(K::Delete)?;
        }
        self.expect(K::Rows)?;
        Ok(if preserve { OnCommit::PreserveRows } else { OnCommit::DeleteRows })
    }

    /// Parses TABLESPACE name, if present.
    pub(crate) fn tablespace(&mut self) -> Parse<Option<String>> {
        if self.eat(K::Tablespace) { Ok(Some(self.identifier()?)) } else { Ok(None) }
    }
}
