//! Parses CREATE SEQUENCE and the options of sequences and identity columns.

use crate::ast::{CreateSequence, Persistence, SequenceOption, Statement};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE SEQUENCE.
    pub(crate) fn create_sequence(&mut self, persistence: Persistence) -> Parse<Statement> {
        let if_not_exists = self.if_not_exists()?;
        let name = self.relation_path()?;
        let options = self.sequence_options(Vec::new())?;
        Ok(Statement::CreateSequence(Box::new(CreateSequence { persistence, if_not_exists, name, options })))
    }

    /// Parses any further sequence options and appends them to `options`.
    pub(crate) fn sequence_options(
        &mut self,
        mut options: Vec<SequenceOption>,
    ) -> Parse<Vec<SequenceOption>> {
        while self.is_sequence_option() {
            options.push(self.sequence_option()?);
        }
        Ok(options)
    }

    /// Whether an option of a sequence follows.
    pub(crate) fn is_sequence_option(&self) -> bool {
        matches!(
            self.keyword(),
            Some(
                K::As
                    | K::Cache
                    | K::Cycle
                    | K::Increment
                    | K::Logged
                    | K::Maxvalue
                    | K::Minvalue
                    | K::No
                    | K::Owned
                    | K::Restart
                    | K::Sequence
                    | K::Start
                    | K::Unlogged
            )
        )
    }

    /// Parses an option of a sequence (SeqOptElem).
    pub(crate) fn sequence_option(&mut self) -> Parse<SequenceOption> {
        let Some(word) = self.keyword().filter(|_| self.is_sequence_option()) else {
            return Err(self.unexpected());
        };
        self.advance();
        Ok(match word {
            K::As => SequenceOption::As(self.simple_type_name()?),
            K::Cache => SequenceOption::Cache(self.sequence_number()?),
            K::Cycle => SequenceOption::Cycle(true),
            K::Increment => {
                self.eat(K::By);
                SequenceOption::Increment(self.sequence_number()?)
            }
            K::Logged => SequenceOption::Logged(true),
            K::Unlogged => SequenceOption::Logged(false),
            K::Maxvalue => SequenceOption::MaxValue(Some(self.sequence_number()?)),
            K::Minvalue => SequenceOption::MinValue(Some(self.sequence_number()?)),
            K::No if self.eat(K::Maxvalue) => SequenceOption::MaxValue(None),
            K::No if self.eat(K::Minvalue) => SequenceOption::MinValue(None),
            K::No => {
                self.expect(K::Cycle)?;
                SequenceOption::Cycle(false)
            }
            K::Owned => {
                self.expect(K::By)?;
                let column = self.column_path(Self::identifier)?;
                let none = column.parts == ["none"];
                SequenceOption::OwnedBy(if none { None } else { Some(column) })
            }
            K::Sequence => {
                self.expect(K::Name)?;
                SequenceOption::SequenceName(self.object_name()?)
            }
            K::Restart => {
                let with = self.eat_plain_keyword(K::With);
                SequenceOption::Restart(if with || self.is_signed_number_at(0) {
                    Some(self.sequence_number()?)
                } else {
                    None
                })
            }
            _ => {
                self.eat_plain_keyword(K::With);
                SequenceOption::Start(self.sequence_number()?)
            }
        })
    }

    /// Parses a 64-bit integer. Any other number causes a deferred error, because PostgreSQL rejects it only when it creates the
    /// sequence.
    fn sequence_number(&mut self) -> Parse<i64> {
        let written = self.signed_number()?;
        written.parse().or_else(|_| {
            let digits = written.trim_start_matches('-').bytes().all(|byte| byte.is_ascii_digit());
            let (message, code) = if digits {
                (format!("value \"{written}\" is out of range for type bigint"), "22003")
            } else {
                (format!("invalid input syntax for type bigint: \"{written}\""), "22P02")
            };
            self.defer_error(SyntaxError::new(message, SyntaxErrorCode::Other(code)));
            Ok(0)
        })
    }

    /// Parses an identity column's sequence option after `ALTER COLUMN name SET` (alter_identity_column_option).
    pub(crate) fn identity_set_option(&mut self) -> Parse<SequenceOption> {
        let at = self.next_token_position();
        let option = self.sequence_option()?;
        let name = match &option {
            SequenceOption::As(_) => "as",
            SequenceOption::Restart(_) => "restart",
            SequenceOption::OwnedBy(_) => "owned_by",
            _ => return Ok(option),
        };
        Err(self.error_at(format!("sequence option \"{name}\" not supported here"), at))
    }
}
