//! Parses queries stored in format 1.

use sextant_parser::ast::{
    Alias, CommonTableExpr, Distinct, Expr, ExprKind, FromItem, GroupBy, GroupingItem, JoinCondition,
    JoinKind, Limit, Literal, ObjectName, Query, QueryBody, RelationName, Select, SetOperation, SetOperator,
    SortBy, SourcePosition, Statement, Target, With,
};

use super::tokens::Token;
use super::{Read, Reader};

/// The keywords that are not taken as an alias when they follow a table name.
const NO_ALIAS: [&str; 24] = [
    "WHERE",
    "GROUP",
    "HAVING",
    "ORDER",
    "LIMIT",
    "OFFSET",
    "FETCH",
    "UNION",
    "EXCEPT",
    "INTERSECT",
    "MINUS",
    "ON",
    "JOIN",
    "INNER",
    "CROSS",
    "FULL",
    "LEFT",
    "RIGHT",
    "NATURAL",
    "USING",
    "WITH",
    "SELECT",
    "WINDOW",
    "FOR",
];

fn bare(body: QueryBody) -> Query {
    Query {
        with: None,
        body,
        order_by: Vec::new(),
        limit: None,
        offset: None,
        locking: Vec::new(),
        at: SourcePosition(0),
    }
}

impl Reader {
    /// Whether the tokens after an opening parenthesis form a query.
    pub(super) fn is_query(&self) -> bool {
        let mut ahead = 0;
        while self.is_sign_at(ahead, "(") {
            ahead += 1;
        }
        ["SELECT", "WITH", "VALUES"].iter().any(|word| self.is_at(ahead, word))
            && (ahead == 0 || self.closes_as_query(ahead))
    }

    /// Whether text that opens with several parentheses is a query as a whole, like `((SELECT 1) UNION ...)` but unlike `((SELECT 1)
    /// + 1)`.
    fn closes_as_query(&self, opened: usize) -> bool {
        let (mut depth, mut ahead) = (opened, opened);
        while depth >= opened {
            match self.token(ahead) {
                Some(Token::Sign("(")) => depth += 1,
                Some(Token::Sign(")")) => depth -= 1,
                None => return false,
                _ => {}
            }
            ahead += 1;
        }
        let ends = ["UNION", "EXCEPT", "INTERSECT", "MINUS", "ORDER", "LIMIT", "OFFSET", "FETCH"];
        self.is_sign_at(ahead, ")") || ends.iter().any(|word| self.is_at(ahead, word))
    }

    pub(super) fn query(&mut self) -> Read<Query> {
        let with = if self.eat("WITH") { Some(self.with()?) } else { None };
        let mut query = self.set_operations(0)?;
        query.with = with;
        if self.eat("ORDER BY") {
            query.order_by = self.list(Self::sort_by)?;
        }
        if self.eat("LIMIT") {
            query.limit = Some(Box::new(Limit { count: Some(self.expression(0)?), with_ties: false }));
        }
        if self.eat("OFFSET") {
            query.offset = Some(Box::new(self.expression(0)?));
            let _ = self.eat("ROWS") || self.eat("ROW");
        }
        if self.eat("FETCH FIRST") {
            let one = Expr { kind: ExprKind::Literal(Literal::Integer(1)), at: SourcePosition(0) };
            let count = if self.is("ROWS") { one } else { self.expression(0)? };
            self.expect("ROWS ONLY")?;
            query.limit = Some(Box::new(Limit { count: Some(count), with_ties: false }));
        }
        Some(query)
    }

    fn with(&mut self) -> Read<With> {
        let queries = self.list(|r| {
            let (name, columns) = (r.name()?, r.columns()?);
            r.expect("AS")?;
            let materialized = match () {
                () if r.eat("NOT MATERIALIZED") => Some(false),
                () if r.eat("MATERIALIZED") => Some(true),
                () => None,
            };
            let statement = Box::new(Statement::Query(Box::new(r.parenthesised(Self::query)?)));
            let (search, cycle) = (None, None);
            Some(CommonTableExpr {
                name,
                columns,
                materialized,
                statement,
                search,
                cycle,
                at: SourcePosition(0),
            })
        })?;
        Some(With { recursive: false, queries, at: SourcePosition(0) })
    }

    /// Parses an optional parenthesized list of column names.
    fn columns(&mut self) -> Read<Vec<String>> {
        if !self.is_sign("(") {
            return Some(Vec::new());
        }
        self.parenthesised(|r| r.list(Self::name))
    }

    fn sort_by(&mut self) -> Read<SortBy> {
        let value = self.expression(0)?;
        let descending = self.eat("DESC");
        self.eat("ASC");
        let nulls_first = match () {
            () if self.eat("NULLS FIRST") => Some(true),
            () if self.eat("NULLS LAST") => Some(false),
            () => None,
        };
        Some(SortBy { value, descending, using: None, nulls_first })
    }

    fn set_operations(&mut self, before: u8) -> Read<Query> {
        let mut left = self.set_operand()?;
        loop {
            let (op, binding) = match () {
                () if self.is("UNION") => (SetOperator::Union, 1),
                () if self.is("EXCEPT") || self.is("MINUS") => (SetOperator::Except, 1),
                () if self.is("INTERSECT") => (SetOperator::Intersect, 2),
                () => return Some(left),
            };
            if binding <= before {
                return Some(left);
            }
            self.next += 1;
            let all = self.eat("ALL");
            self.eat("DISTINCT");
            let right = Box::new(self.set_operations(binding)?);
            let operation = SetOperation { op, all, right };
            let is_bare = left == bare(left.body.clone());
            match &mut left.body {
                QueryBody::SetOperations { rest, .. } if is_bare => rest.push(operation),
                _ => {
                    let (first, rest) = (Box::new(left), vec![operation]);
                    left = bare(QueryBody::SetOperations { first, rest });
                }
            }
        }
    }

    fn set_operand(&mut self) -> Read<Query> {
        if self.is_sign("(") {
            return self.parenthesised(Self::query);
        }
        if self.eat("VALUES") {
            let rows = self.list(|r| r.parenthesised(|r| r.list(|r| r.expression(0))))?;
            return Some(bare(QueryBody::Values(rows)));
        }
        let mut select = Select::default();
        if self.eat("TABLE") {
            let value = Expr { kind: ExprKind::Star(Vec::new()), at: SourcePosition(0) };
            select.targets = vec![Target { value, alias: None }];
            select.from = vec![self.table()?];
            return Some(bare(QueryBody::Select(Box::new(select))));
        }
        self.expect("SELECT")?;
        self.eat("ALL");
        if self.eat("DISTINCT ON") {
            select.distinct = Some(Distinct::On(self.parenthesised(|r| r.list(|r| r.expression(0)))?));
        } else if self.eat("DISTINCT") {
            select.distinct = Some(Distinct::Rows);
        }
        if !self.is("FROM") {
            select.targets = self.list(Self::target)?;
        }
        if self.eat("FROM") {
            select.from = self.list(Self::joins)?;
        }
        if self.eat("WHERE") {
            select.filter = Some(self.expression(0)?);
        }
        if self.eat("GROUP BY") {
            let items = self.list(|r| r.expression(0).map(GroupingItem::Expr))?;
            select.group_by = Some(GroupBy { distinct: false, items });
        }
        if self.eat("HAVING") {
            select.having = Some(self.expression(0)?);
        }
        Some(bare(QueryBody::Select(Box::new(select))))
    }

    fn target(&mut self) -> Read<Target> {
        let start = self.next;
        let mut names = Vec::new();
        while !self.eat_sign("*") {
            match self.name().filter(|_| self.eat_sign(".")) {
                Some(name) => names.push(name),
                None => {
                    self.next = start;
                    let value = self.expression(0)?;
                    let alias = if self.eat("AS") { Some(self.name()?) } else { None };
                    return Some(Target { value, alias });
                }
            }
        }
        Some(Target { value: Expr { kind: ExprKind::Star(names), at: SourcePosition(0) }, alias: None })
    }

    /// Parses a FROM item and the joins that follow it.
    fn joins(&mut self) -> Read<FromItem> {
        let mut left = self.table()?;
        loop {
            let natural = self.eat("NATURAL");
            let cross = self.eat("CROSS");
            let kind = match () {
                () if self.eat("LEFT") => JoinKind::Left,
                () if self.eat("RIGHT") => JoinKind::Right,
                () => {
                    self.eat("INNER");
                    JoinKind::Inner
                }
            };
            self.eat("OUTER");
            if !self.eat("JOIN") {
                return if natural || cross || kind != JoinKind::Inner { None } else { Some(left) };
            }
            let right = Box::new(self.table()?);
            let condition = match () {
                () if natural => JoinCondition::Natural,
                () if self.eat("ON") => JoinCondition::On(self.expression(0)?),
                () if self.eat("USING") => {
                    JoinCondition::Using(self.parenthesised(|r| r.list(Self::name))?, None)
                }
                () if kind == JoinKind::Inner => JoinCondition::None,
                () => {
                    let always = ExprKind::Literal(Literal::Bool(true));
                    JoinCondition::On(Expr { kind: always, at: SourcePosition(0) })
                }
            };
            left = FromItem::Join {
                kind,
                left: Box::new(left),
                right,
                condition,
                alias: None,
                at: SourcePosition(0),
            };
        }
    }

    fn table(&mut self) -> Read<FromItem> {
        if self.is_sign("(") {
            self.next += 1;
            if self.is_query() {
                let query = Box::new(self.query()?);
                self.expect_sign(")")?;
                let alias = Some(self.alias()?.unwrap_or_else(|| self.made_up_alias()));
                return Some(FromItem::Query { lateral: false, query, alias, at: SourcePosition(0) });
            }
            let mut join = self.joins()?;
            self.expect_sign(")")?;
            let given = self.alias()?;
            if let FromItem::Join { alias, .. } | FromItem::Table { alias, .. } = &mut join
                && given.is_some()
            {
                *alias = given;
            }
            return Some(join);
        }
        let names = self.names()?;
        if self.is_sign("(") {
            let call = ExprKind::Call(Box::new(self.call(&names)?));
            return Some(FromItem::Function {
                lateral: false,
                functions: vec![(Expr { kind: call, at: SourcePosition(0) }, Vec::new())],
                rows_from: false,
                ordinality: false,
                alias: self.alias()?,
                columns: Vec::new(),
            });
        }
        let relation = RelationName { name: ObjectName { parts: names, at: SourcePosition(0) }, only: false };
        Some(FromItem::Table { relation, alias: self.alias()?, sample: None })
    }

    fn alias(&mut self) -> Read<Option<Alias>> {
        let follows = match self.token(0) {
            Some(Token::Name(_)) => true,
            Some(Token::Word(word)) => !NO_ALIAS.contains(&word.to_ascii_uppercase().as_str()),
            _ => false,
        };
        if !self.eat("AS") && !follows {
            return Some(None);
        }
        Some(Some(Alias { name: self.name()?, columns: self.columns()? }))
    }

    /// Generates a subquery alias, named as in PostgreSQL 16.
    fn made_up_alias(&mut self) -> Alias {
        let number = if self.unnamed == 0 { String::new() } else { format!("_{}", self.unnamed) };
        self.unnamed += 1;
        Alias { name: format!("unnamed_subquery{number}"), columns: Vec::new() }
    }
}
