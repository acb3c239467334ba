//! Parses the subcommands of ALTER TABLE, which other relation kinds share.

use crate::ast::{AlterTableAction as Action, FiringState, NotNull, ReplicaIdentity, TriggerSelection};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

impl Parser<'_> {
    /// Parses one item of a comma-separated list of subcommands (alter_table_cmd).
    pub(crate) fn alter_table_action(&mut self) -> Parse<Action> {
        let Some(word) = self.keyword() else { return Err(self.unexpected()) };
        match word {
            K::Add => self.add_action(),
            K::Alter => self.alter_action(),
            K::Drop => self.drop_action(),
            K::Set => self.set_action(),
            K::Enable | K::Disable => self.firing_action(),
            K::Reset => {
                self.advance();
                Ok(Action::ResetOptions(self.option_names()?))
            }
            K::Validate => {
                self.expect_all(&[K::Validate, K::Constraint])?;
                Ok(Action::ValidateConstraint { name: self.identifier()? })
            }
            K::Cluster => {
                self.expect_all(&[K::Cluster, K::On])?;
                Ok(Action::ClusterOn(self.identifier()?))
            }
            K::Inherit => {
                self.advance();
                Ok(Action::Inherit(self.relation_path()?))
            }
            K::No => {
                self.advance();
                if self.eat(K::Inherit) {
                    return Ok(Action::NoInherit(self.relation_path()?));
                }
                self.expect(K::Force)?;
                self.row_level_security()?;
                Ok(Action::ForceRowSecurity(false))
            }
            K::Force => {
                self.advance();
                self.row_level_security()?;
                Ok(Action::ForceRowSecurity(true))
            }
            K::Of => {
                self.advance();
                Ok(Action::OfType(self.object_name()?))
            }
            K::Not => {
                self.expect_plain_keyword(K::Not)?;
                self.expect(K::Of)?;
                Ok(Action::NotOf)
            }
            K::Owner => {
                self.expect_all(&[K::Owner, K::To])?;
                Ok(Action::SetOwner(self.role()?))
            }
            K::Replica => {
                self.expect_all(&[K::Replica, K::Identity])?;
                Ok(Action::ReplicaIdentity(self.replica_identity()?))
            }
            K::Options => {
                self.advance();
                Ok(Action::AlterForeignOptions(self.foreign_option_changes()?))
            }
            _ => Err(self.unexpected()),
        }
    }

    /// Parses ADD [COLUMN], ADD constraint.
    fn add_action(&mut self) -> Parse<Action> {
        self.expect(K::Add)?;
        let column = self.eat(K::Column);
        if !column && self.is_table_constraint() {
            let constraint = self.table_constraint()?;
            return Ok(match constraint.as_not_null() {
                Some(own) if own == NotNull::on(own.column) => {
                    Action::SetNotNull { column: own.column.to_owned() }
                }
                _ => Action::AddConstraint(constraint),
            });
        }
        let if_not_exists = self.if_not_exists()?;
        Ok(Action::AddColumn { if_not_exists, column: self.column_definition()? })
    }

    /// Parses DROP [COLUMN], DROP CONSTRAINT.
    fn drop_action(&mut self) -> Parse<Action> {
        self.expect(K::Drop)?;
        let constraint = self.eat(K::Constraint);
        if !constraint {
            self.eat(K::Column);
        }
        let if_exists = self.if_exists();
        let name = self.identifier()?;
        let cascade = self.cascade();
        Ok(if constraint {
            Action::DropConstraint { if_exists, name, cascade }
        } else {
            Action::DropColumn { if_exists, name, cascade }
        })
    }

    /// Parses a table-level SET subcommand.
    fn set_action(&mut self) -> Parse<Action> {
        self.expect(K::Set)?;
        if self.is_sign(Sign::LeftParen) {
            return Ok(Action::SetOptions(self.relation_options()?));
        }
        if self.eat(K::Without) {
            if self.eat(K::Cluster) {
                return Ok(Action::SetWithoutCluster);
            }
            self.expect(K::Oids)?;
            return Ok(Action::SetWithoutOids);
        }
        if self.eat(K::Logged) {
            return Ok(Action::SetLogged);
        }
        if self.eat(K::Unlogged) {
            return Ok(Action::SetUnlogged);
        }
        if self.eat(K::Access) {
            self.expect(K::Method)?;
            return Ok(Action::SetAccessMethod(if self.eat(K::Default) {
                "heap".to_owned()
            } else {
                self.identifier()?
            }));
        }
        self.expect(K::Tablespace)?;
        Ok(Action::SetTablespace(self.identifier()?))
    }

    /// Parses ALTER [COLUMN], ALTER CONSTRAINT.
    fn alter_action(&mut self) -> Parse<Action> {
        self.expect(K::Alter)?;
        if self.eat(K::Constraint) {
            return self.constraint_change();
        }
        self.eat(K::Column);
        if self.kind() == TokenKind::Integer {
            return self.alter_numbered_column();
        }
        let column = self.identifier()?;
        match self.keyword() {
            Some(K::Set) => {
                self.advance();
                self.set_column(column)
            }
            Some(K::Drop) => {
                self.advance();
                self.drop_from_column(column)
            }
            Some(K::Type) => self.set_column_type(column),
            Some(K::Add) => {
                self.expect_all(&[K::Add, K::Generated])?;
                let always = self.always_or_by_default()?;
                self.expect_all(&[K::As, K::Identity])?;
                Ok(Action::AddIdentity { column, always, options: self.optional_sequence_options()? })
            }
            Some(K::Restart) => self.set_identity(column, false),
            Some(K::Reset) => {
                self.advance();
                Ok(Action::ResetColumnOptions { column, names: self.option_names()? })
            }
            Some(K::Options) => {
                self.advance();
                Ok(Action::AlterForeignColumnOptions { column, changes: self.foreign_option_changes()? })
            }
            _ => Err(self.unexpected()),
        }
    }

    /// Parses `ALTER COLUMN number SET STATISTICS` for an index.
    fn alter_numbered_column(&mut self) -> Parse<Action> {
        let at = self.next_token_position();
        let number = self.integer()?;
        self.expect_all(&[K::Set, K::Statistics])?;
        let target = self.statistics_target()?;
        match i16::try_from(number) {
            Ok(number) if number > 0 => Ok(Action::SetStatisticsByNumber { number, target }),
            _ => {
                let mut error = self.error_at("column number must be in range from 1 to 32767", at);
                error.code = SyntaxErrorCode::Other("22023");
                Err(error)
            }
        }
    }

    /// Parses the rest of the subcommand after `ALTER COLUMN name SET`.
    fn set_column(&mut self, column: String) -> Parse<Action> {
        match self.keyword() {
            Some(K::Default) => {
                self.advance();
                Ok(Action::SetDefault { column, value: self.expression()? })
            }
            Some(K::Not) => {
                self.expect_not_null()?;
                Ok(Action::SetNotNull { column })
            }
            Some(K::Expression) => {
                self.expect_all(&[K::Expression, K::As])?;
                Ok(Action::set_expression(column, self.parenthesised(Self::expression)?))
            }
            Some(K::Data) => {
                self.advance();
                self.set_column_type(column)
            }
            Some(K::Statistics) => {
                self.advance();
                Ok(Action::SetStatistics { column, target: self.statistics_target()? })
            }
            Some(K::Storage) => {
                self.advance();
                Ok(Action::SetStorage { column, storage: self.identifier_or_default()? })
            }
            Some(K::Compression) => {
                self.advance();
                Ok(Action::SetCompression { column, method: self.identifier_or_default()? })
            }
            Some(_) => self.set_identity(column, true),
            None => Ok(Action::SetColumnOptions { column, options: self.relation_options()? }),
        }
    }

    /// Parses the number after SET STATISTICS. DEFAULT gives -1.
    pub(crate) fn statistics_target(&mut self) -> Parse<i32> {
        if self.eat(K::Default) { Ok(-1) } else { self.small_integer() }
    }

    /// Parses TYPE type [COLLATE] [USING].
    fn set_column_type(&mut self, column: String) -> Parse<Action> {
        self.expect(K::Type)?;
        let ty = self.type_name()?;
        let collation = if self.eat(K::Collate) { Some(self.object_name()?) } else { None };
        let using = if self.eat(K::Using) { Some(self.expression()?) } else { None };
        Ok(Action::SetType { column, ty, collation, using })
    }

    /// Parses the RESTART, SET GENERATED and SET options of an identity column. `behind_set` means that the first SET was already
    /// consumed.
    fn set_identity(&mut self, column: String, mut behind_set: bool) -> Parse<Action> {
        let (mut always, mut options) = (None, Vec::new());
        loop {
            if behind_set || self.eat(K::Set) {
                if self.eat(K::Generated) {
                    always = Some(self.always_or_by_default()?);
                } else {
                    options.push(self.identity_set_option()?);
                }
            } else if self.is(K::Restart) {
                options.push(self.sequence_option()?);
            } else {
                return Ok(Action::SetIdentity { column, always, options });
            }
            behind_set = false;
        }
    }

    /// Parses the rest of the subcommand after `ALTER COLUMN name DROP`.
    fn drop_from_column(&mut self, column: String) -> Parse<Action> {
        match self.keyword() {
            Some(K::Default) => {
                self.advance();
                Ok(Action::DropDefault { column })
            }
            Some(K::Not) => {
                self.expect_not_null()?;
                Ok(Action::DropNotNull { column })
            }
            Some(K::Expression) => {
                self.advance();
                Ok(Action::DropExpression { column, if_exists: self.only_if_exists()? })
            }
            _ => {
                self.expect(K::Identity)?;
                Ok(Action::DropIdentity { column, if_exists: self.only_if_exists()? })
            }
        }
    }

    /// Parses ENABLE and DISABLE of triggers, rules and row level security.
    fn firing_action(&mut self) -> Parse<Action> {
        let enable = self.eat(K::Enable);
        if !enable {
            self.expect(K::Disable)?;
        }
        if self.is(K::Row) {
            self.row_level_security()?;
            return Ok(Action::RowSecurity(enable));
        }
        let state = if !enable {
            FiringState::Disabled
        } else if self.eat(K::Replica) {
            FiringState::Replica
        } else if self.eat(K::Always) {
            FiringState::Always
        } else {
            FiringState::Enabled
        };
        if self.eat(K::Rule) {
            return Ok(Action::SetRule { name: self.identifier()?, state });
        }
        self.expect(K::Trigger)?;
        let several = matches!(state, FiringState::Enabled | FiringState::Disabled);
        let which = if several && self.eat(K::All) {
            TriggerSelection::All
        } else if several && self.eat(K::User) {
            TriggerSelection::User
        } else {
            TriggerSelection::Name(self.identifier()?)
        };
        Ok(Action::SetTrigger { which, state })
    }

    /// Parses ROW LEVEL SECURITY.
    fn row_level_security(&mut self) -> Parse<()> {
        self.expect_all(&[K::Row, K::Level, K::Security])
    }

    /// Parses the argument of REPLICA IDENTITY.
    fn replica_identity(&mut self) -> Parse<ReplicaIdentity> {
        for (word, identity) in [
            (K::Default, ReplicaIdentity::Default),
            (K::Full, ReplicaIdentity::Full),
            (K::Nothing, ReplicaIdentity::Nothing),
        ] {
            if self.eat(word) {
                return Ok(identity);
            }
        }
        self.expect_all(&[K::Using, K::Index])?;
        Ok(ReplicaIdentity::Index(self.identifier()?))
    }

    /// Parses the option names after RESET. Values are accepted by the grammar but cause a deferred error.
    pub(crate) fn option_names(&mut self) -> Parse<Vec<String>> {
        let options = self.relation_options()?;
        if options.iter().any(|option| option.value.is_some()) {
            let message = "RESET must not include values for parameters";
            self.defer_error(SyntaxError::new(message, SyntaxErrorCode::Syntax));
        }
        Ok(options.into_iter().map(|option| option.name).collect())
    }
}
