//! Parses DDL for views and materialized views.

use crate::ast::{
    CheckOption, CreateTableAs, CreateTableSource, CreateView, Persistence, RefreshMaterializedView,
    Statement,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

impl Parser<'_> {
    /// Parses CREATE [OR REPLACE] [TEMPORARY] [RECURSIVE] VIEW, starting at RECURSIVE or VIEW.
    pub(crate) fn create_view(&mut self, or_replace: bool, persistence: Persistence) -> Parse<Statement> {
        let recursive = self.eat(K::Recursive);
        self.expect(K::View)?;
        let name = self.relation_path()?;
        let columns = if recursive { self.column_names()? } else { self.optional_column_names()? };
        let options = self.with_storage_options()?;
        self.expect(K::As)?;
        let at = self.next_token_position();
        let query = self.query()?;
        let text = self.source_from(at);
        let at = self.next_token_position();
        let check = self.check_option()?;
        if recursive && check.is_some() {
            return Err(self.unsupported("WITH CHECK OPTION not supported on recursive views", at));
        }
        Ok(Statement::CreateView(Box::new(CreateView {
            or_replace,
            persistence,
            recursive,
            name,
            columns,
            options,
            query,
            text,
            check,
        })))
    }

    /// Parses WITH [LOCAL | CASCADED] CHECK OPTION, if present.
    fn check_option(&mut self) -> Parse<Option<CheckOption>> {
        if !self.eat_plain_keyword(K::With) {
            return Ok(None);
        }
        let local = self.eat(K::Local);
        if !local {
            self.eat(K::Cascaded);
        }
        self.expect_all(&[K::Check, K::Option])?;
        Ok(Some(if local { CheckOption::Local } else { CheckOption::Cascaded }))
    }

    /// Parses CREATE [UNLOGGED] MATERIALIZED VIEW, starting at MATERIALIZED.
    pub(crate) fn create_materialized_view(&mut self, persistence: Persistence) -> Parse<Statement> {
        self.expect_all(&[K::Materialized, K::View])?;
        let if_not_exists = self.if_not_exists()?;
        let name = self.relation_path()?;
        let columns = self.optional_column_names()?;
        let access_method = self.access_method()?;
        let options = self.with_storage_options()?;
        let tablespace = self.tablespace()?;
        self.expect(K::As)?;
        let at = self.next_token_position();
        let query = self.query()?;
        let source = CreateTableSource::Query(query, self.source_from(at));
        Ok(Statement::CreateTableAs(Box::new(CreateTableAs {
            materialized_view: true,
            persistence,
            if_not_exists,
            name,
            columns,
            access_method,
            options,
            on_commit: None,
            tablespace,
            source,
            with_data: self.with_data()?,
        })))
    }

    /// Parses REFRESH MATERIALIZED VIEW.
    pub(crate) fn refresh(&mut self) -> Parse<Statement> {
        self.expect_all(&[K::Refresh, K::Materialized, K::View])?;
        let concurrently = self.eat(K::Concurrently);
        let name = self.relation_path()?;
        let with_data = self.with_data()?;
        Ok(Statement::RefreshMaterializedView(Box::new(RefreshMaterializedView {
            concurrently,
            name,
            with_data,
        })))
    }
}
