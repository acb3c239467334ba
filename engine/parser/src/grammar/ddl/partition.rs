//! Parses PARTITION BY and partition bounds.

use crate::ast::{IndexColumn, PartitionBound, PartitionBy, SourcePosition};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

impl Parser<'_> {
    /// Parses PARTITION BY strategy (key), if present.
    pub(crate) fn partition_by(&mut self) -> Parse<Option<PartitionBy>> {
        let at = self.next_token_position();
        if !self.eat(K::Partition) {
            return Ok(None);
        }
        self.expect(K::By)?;
        let strategy = self.identifier()?;
        let columns = self.parenthesised_list(|p| {
            let value = p.index_value()?;
            let collation = if p.eat(K::Collate) { Some(p.object_name()?) } else { None };
            let operator_class = if p.is_identifier() { Some(p.object_name()?) } else { None };
            Ok(IndexColumn {
                value,
                collation,
                operator_class,
                class_options: Vec::new(),
                descending: false,
                nulls_first: None,
            })
        })?;
        Ok(Some(PartitionBy { strategy, columns, at }))
    }

    /// Parses a partition bound: `FOR VALUES ...` or `DEFAULT` (PartitionBoundSpec).
    pub(crate) fn partition_bound(&mut self) -> Parse<PartitionBound> {
        if self.eat(K::Default) {
            return Ok(PartitionBound::Default);
        }
        self.expect_all(&[K::For, K::Values])?;
        if self.eat(K::In) {
            return Ok(PartitionBound::In(self.parenthesised_list(Self::expression)?));
        }
        if self.eat(K::From) {
            let from = self.parenthesised_list(Self::expression)?;
            self.expect(K::To)?;
            return Ok(PartitionBound::Range(from, self.parenthesised_list(Self::expression)?));
        }
        self.expect_plain_keyword(K::With)?;
        let numbers = self.parenthesised_list(|p| Ok((p.next_token_position(), p.word()?, p.integer()?)))?;
        self.hash_bound(numbers)
    }

    /// Builds a hash partition bound, checking that MODULUS and REMAINDER each appear exactly once.
    fn hash_bound(&self, numbers: Vec<(SourcePosition, String, i32)>) -> Parse<PartitionBound> {
        let (mut modulus, mut remainder) = (None, None);
        for (at, name, number) in numbers {
            let place = match name.as_str() {
                "modulus" => &mut modulus,
                "remainder" => &mut remainder,
                _ => {
                    let message = format!("unrecognized hash partition bound specification \"{name}\"");
                    return Err(self.error_at(message, at));
                }
            };
            if place.replace(number).is_some() {
                let message = format!("{name} for hash partition provided more than once");
                let mut error = self.error_at(message, at);
                error.code = SyntaxErrorCode::Other("42710");
                return Err(error);
            }
        }
        let missing = |name| {
            let message = format!("{name} for hash partition must be specified");
            SyntaxError::new(message, SyntaxErrorCode::Syntax)
        };
        Ok(PartitionBound::Hash {
            modulus: modulus.ok_or_else(|| missing("modulus"))?,
            remainder: remainder.ok_or_else(|| missing("remainder"))?,
        })
    }
}
