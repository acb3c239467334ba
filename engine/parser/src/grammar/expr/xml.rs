//! Parses the SQL/XML functions and XMLTABLE.

use crate::ast::{
    Expr, ExprKind, FunctionCall, SourcePosition, SpecialCallSyntax, XmlAttribute, XmlFunction,
    XmlStandalone, XmlTable, XmlTableColumn,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

/// A parser for the arguments of an XML function that starts at the given position.
type Arguments<'a> = fn(&mut Parser<'a>, SourcePosition) -> Parse<Expr>;

impl<'a> Parser<'a> {
    /// Returns the argument parser for the XML function `word`, if it is one.
    pub(super) fn xml_function(&self, word: K) -> Option<Arguments<'a>> {
        Some(match word {
            K::Xmlconcat => |p, at| p.xml(at, |p| Ok(XmlFunction::Concat(p.comma_list(Self::expression)?))),
            K::Xmlforest => |p, at| p.xml(at, |p| Ok(XmlFunction::Forest(p.xml_attributes()?))),
            K::Xmlelement => |p, at| p.xml(at, Self::xml_element),
            K::Xmlparse => |p, at| p.xml(at, Self::xml_parse),
            K::Xmlpi => |p, at| p.xml(at, Self::xml_instruction),
            K::Xmlroot => |p, at| p.xml(at, Self::xml_root),
            K::Xmlserialize => |p, at| p.xml(at, Self::xml_serialize),
            K::Xmlexists => Self::xml_exists,
            _ => return None,
        })
    }

    /// Runs `arguments` and wraps the result in an expression.
    fn xml(&mut self, at: SourcePosition, arguments: fn(&mut Self) -> Parse<XmlFunction>) -> Parse<Expr> {
        Ok(Expr { kind: ExprKind::Xml(Box::new(arguments(self)?)), at })
    }

    /// Parses a list of `value [AS name]` items.
    fn xml_attributes(&mut self) -> Parse<Vec<XmlAttribute>> {
        self.comma_list(|p| {
            let value = p.expression()?;
            // The name stays when a view's column is renamed.
            let name = match &value.kind {
                _ if p.eat(K::As) => Some(p.column_label()?),
                ExprKind::Column(names) => names.last().cloned(),
                _ => None,
            };
            Ok(XmlAttribute { value, name })
        })
    }

    fn xml_element(&mut self) -> Parse<XmlFunction> {
        self.expect(K::Name)?;
        let name = self.column_label()?;
        let (mut attributes, mut content) = (Vec::new(), Vec::new());
        if self.eat_sign(Sign::Comma) {
            if self.is(K::Xmlattributes) && self.is_sign_at(1, Sign::LeftParen) {
                self.advance();
                attributes = self.parenthesised(Self::xml_attributes)?;
                if self.eat_sign(Sign::Comma) {
                    content = self.comma_list(Self::expression)?;
                }
            } else {
                content = self.comma_list(Self::expression)?;
            }
        }
        Ok(XmlFunction::Element { name, attributes, content })
    }

    /// Parses DOCUMENT (true) or CONTENT.
    fn is_document(&mut self) -> Parse<bool> {
        let document = self.eat(K::Document);
        if !document {
            self.expect(K::Content)?;
        }
        Ok(document)
    }

    fn xml_parse(&mut self) -> Parse<XmlFunction> {
        let document = self.is_document()?;
        let text = self.expression()?;
        let preserve_whitespace = self.eat(K::Preserve);
        if preserve_whitespace || self.eat(K::Strip) {
            self.expect(K::Whitespace)?;
        }
        Ok(XmlFunction::Parse { document, text, preserve_whitespace })
    }

    fn xml_instruction(&mut self) -> Parse<XmlFunction> {
        self.expect(K::Name)?;
        let name = self.column_label()?;
        let content = if self.eat_sign(Sign::Comma) { Some(self.expression()?) } else { None };
        Ok(XmlFunction::ProcessingInstruction { name, content })
    }

    fn xml_root(&mut self) -> Parse<XmlFunction> {
        let value = self.expression()?;
        self.expect_sign(Sign::Comma)?;
        self.expect(K::Version)?;
        let version = if self.eat_all(&[K::No, K::Value]) { None } else { Some(self.expression()?) };
        let mut standalone = None;
        if self.eat_sign(Sign::Comma) {
            self.expect(K::Standalone)?;
            standalone = Some(if self.eat(K::Yes) {
                XmlStandalone::Yes
            } else {
                self.expect(K::No)?;
                if self.eat(K::Value) { XmlStandalone::NoValue } else { XmlStandalone::No }
            });
        }
        Ok(XmlFunction::Root { value, version, standalone })
    }

    fn xml_serialize(&mut self) -> Parse<XmlFunction> {
        let document = self.is_document()?;
        let value = self.expression()?;
        self.expect(K::As)?;
        let ty = self.simple_type_name()?;
        if self.is_word_at(0, "indent") {
            let message = "XMLSERIALIZE with INDENT is not supported";
            return Err(self.unsupported(message, self.next_token_position()));
        }
        // PostgreSQL 18 prints this default in its dumps.
        if self.eat(K::No) {
            self.expect_word("indent")?;
        }
        Ok(XmlFunction::Serialize { document, value, ty })
    }

    /// Parses `path PASSING document` in XMLEXISTS.
    fn xml_exists(&mut self, at: SourcePosition) -> Parse<Expr> {
        let args = vec![self.primary()?, self.xml_document()?];
        Ok(FunctionCall::spelled("xmlexists", args, SpecialCallSyntax::XmlExists, at).into_expr())
    }

    /// Parses `PASSING [BY REF | BY VALUE] document [BY REF | BY VALUE]`. The passing mode is ignored.
    fn xml_document(&mut self) -> Parse<Expr> {
        self.expect(K::Passing)?;
        self.xml_passing()?;
        let document = self.primary()?;
        self.xml_passing()?;
        Ok(document)
    }

    fn xml_passing(&mut self) -> Parse<()> {
        if self.eat(K::By) && !self.eat(K::Ref) {
            self.expect(K::Value)?;
        }
        Ok(())
    }

    /// Parses `XMLTABLE (...)` in FROM, without its alias.
    pub(crate) fn xml_table(&mut self, lateral: bool) -> Parse<XmlTable> {
        self.expect(K::Xmltable)?;
        self.parenthesised(|p| {
            let mut namespaces = Vec::new();
            if p.is(K::Xmlnamespaces) && p.is_sign_at(1, Sign::LeftParen) {
                p.advance();
                namespaces = p.parenthesised_list(Self::xml_namespace)?;
                p.expect_sign(Sign::Comma)?;
            }
            let rows = p.primary()?;
            let document = p.xml_document()?;
            p.expect(K::Columns)?;
            let columns = p.comma_list(Self::xml_table_column)?;
            Ok(XmlTable { lateral, namespaces, rows, document, columns, alias: None })
        })
    }

    fn xml_namespace(&mut self) -> Parse<(Expr, Option<String>)> {
        if self.eat(K::Default) {
            return Ok((self.restricted_expression()?, None));
        }
        let uri = self.restricted_expression()?;
        self.expect(K::As)?;
        Ok((uri, Some(self.column_label()?)))
    }

    fn xml_table_column(&mut self) -> Parse<XmlTableColumn> {
        let name = self.identifier()?;
        let mut column = XmlTableColumn { name, ty: None, path: None, default: None, not_null: false };
        if self.eat(K::For) {
            self.expect(K::Ordinality)?;
            return Ok(column);
        }
        column.ty = Some(self.type_name()?);
        let mut nullable = false;
        loop {
            let at = self.next_token_position();
            if self.eat(K::Default) {
                let twice = column.default.replace(self.restricted_expression()?).is_some();
                if twice {
                    return Err(self.error_at("only one DEFAULT value is allowed", at));
                }
            } else if self.is(K::Null) || self.is(K::Not) {
                let not = self.eat(K::Not);
                self.expect(K::Null)?;
                if column.not_null || nullable {
                    let message = "conflicting or redundant NULL / NOT NULL declarations for column";
                    return Err(self.error_at(format!("{message} \"{}\"", column.name), at));
                }
                (column.not_null, nullable) = (not, !not);
            } else if matches!(self.kind(), TokenKind::Identifier | TokenKind::QuotedIdentifier) {
                let option = self.identifier()?;
                let value = self.restricted_expression()?;
                if option != "path" {
                    return Err(self.error_at(format!("unrecognized column option \"{option}\""), at));
                }
                if column.path.replace(value).is_some() {
                    return Err(self.error_at("only one PATH value per column is allowed", at));
                }
            } else {
                return Ok(column);
            }
        }
    }
}
