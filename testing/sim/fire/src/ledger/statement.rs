//! Defines the ledger's schema, the statements of scripts and their SQL text.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub(super) const SCHEMA: &str = "
    CREATE TABLE ledger_entries (transfer bigint NOT NULL, amount bigint NOT NULL, end_date date);
    CREATE PROCEDURE ledger_pay(a bigint, a_amount bigint, b bigint, b_amount bigint, seconds bigint)
    LANGUAGE plpgsql AS $$
    BEGIN
        INSERT INTO ledger_entries VALUES (a, -a_amount), (a, a_amount);
        COMMIT;
        INSERT INTO ledger_entries VALUES (b, -b_amount);
        PERFORM pg_sleep(seconds * random());
        INSERT INTO ledger_entries VALUES (b, b_amount);
    END $$";

/// The unique ID of a transfer. It also names the transfer's prepared transaction.
pub(super) type TransferId = i64;

/// Returns the amounts of a transfer's debit and credit.
pub(super) fn amounts(transfer: TransferId) -> [i64; 2] {
    let amount = transfer % 997 + 1;
    [-amount, amount]
}

/// A spelling of a statement. Some contain the word END, although they do not end a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wording {
    Plain,
    CaseEnd,
    EndDate,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Statement {
    Begin,
    Commit,
    CommitAndChain,
    Rollback,
    Savepoint,
    RollbackTo,
    Debit(TransferId, Wording),
    Credit(TransferId, Wording),
    /// Inserts both rows of a transfer.
    Transfer(TransferId),
    /// Loads both rows of a transfer with COPY FROM STDIN.
    CopyIn(TransferId),
    /// Commits the first transfer, and sleeps for up to this many seconds within the second.
    Call([TransferId; 2], i64),
    /// Sleeps for up to this many seconds. The engine draws the time, so a statement that the router sends
    /// again after every failover still finishes eventually.
    Sleep(i64, Wording),
    DivideByZero,
    Prepare(TransferId),
    CommitPrepared(TransferId),
    RollbackPrepared(TransferId),
}

impl Statement {
    /// Returns the transfers for which the statement inserts rows.
    pub(super) fn transfers(&self) -> &[TransferId] {
        match self {
            Self::Debit(id, _) | Self::Credit(id, _) | Self::Transfer(id) | Self::CopyIn(id) => {
                std::slice::from_ref(id)
            }
            Self::Call(ids, _) => ids,
            _ => &[],
        }
    }

    pub(super) fn is_commit(&self) -> bool {
        matches!(self, Self::Commit | Self::CommitAndChain)
    }

    pub(super) fn ends_block(&self) -> bool {
        matches!(self, Self::Commit | Self::CommitAndChain | Self::Rollback | Self::Prepare(_))
    }

    /// Whether the text is the same for every transfer, so that a named statement can be used again.
    pub(super) fn is_reusable(&self) -> bool {
        !matches!(self, Self::Prepare(_) | Self::CommitPrepared(_) | Self::RollbackPrepared(_))
    }

    /// Returns the command tag of a successful execution.
    pub(super) fn tag(&self) -> &'static str {
        match self {
            Self::Begin => "BEGIN",
            Self::Commit | Self::CommitAndChain => "COMMIT",
            Self::Rollback | Self::RollbackTo => "ROLLBACK",
            Self::Savepoint => "SAVEPOINT",
            Self::Debit(..) | Self::Credit(..) => "INSERT 0 1",
            Self::Transfer(_) => "INSERT 0 2",
            Self::CopyIn(_) => "COPY 2",
            Self::Call(..) => "CALL",
            Self::Sleep(..) | Self::DivideByZero => "SELECT 1",
            Self::Prepare(_) => "PREPARE TRANSACTION",
            Self::CommitPrepared(_) => "COMMIT PREPARED",
            Self::RollbackPrepared(_) => "ROLLBACK PREPARED",
        }
    }

    /// Returns the SQL text with placeholders for the `parameters`.
    pub(super) fn template(&self) -> String {
        let text = match self {
            Self::Begin | Self::Commit | Self::Rollback => self.tag(),
            Self::CommitAndChain => "COMMIT AND CHAIN",
            Self::Savepoint => "SAVEPOINT s",
            Self::RollbackTo => "ROLLBACK TO s",
            Self::Debit(_, wording) | Self::Credit(_, wording) => match wording {
                Wording::Plain => "INSERT INTO ledger_entries VALUES ($1, $2)",
                Wording::CaseEnd => "INSERT INTO ledger_entries VALUES ($1, CASE WHEN $1 > 0 THEN $2 END)",
                Wording::EndDate => {
                    "INSERT INTO ledger_entries (transfer, amount, end_date) VALUES ($1, $2, current_date)"
                }
            },
            Self::Transfer(_) => "INSERT INTO ledger_entries VALUES ($1, $2), ($1, $3)",
            Self::CopyIn(_) => "COPY ledger_entries (transfer, amount) FROM STDIN",
            Self::Call(..) => "CALL ledger_pay($1, $2, $3, $4, $5)",
            Self::Sleep(_, Wording::Plain) => "SELECT pg_sleep($1 * random())",
            Self::Sleep(_, Wording::CaseEnd) => "SELECT pg_sleep(CASE WHEN true THEN $1 * random() END)",
            Self::Sleep(_, Wording::EndDate) => "SELECT pg_sleep($1 * random()), current_date AS end_date",
            Self::DivideByZero => "SELECT 1 / $1",
            Self::Prepare(id) | Self::CommitPrepared(id) | Self::RollbackPrepared(id) => {
                return format!("{} '{id}'", self.tag());
            }
        };
        text.to_owned()
    }

    /// Returns the parameter values, which all have the type `bigint`.
    pub(super) fn parameters(&self) -> Vec<i64> {
        match *self {
            Self::Debit(id, _) => vec![id, amounts(id)[0]],
            Self::Credit(id, _) => vec![id, amounts(id)[1]],
            Self::Transfer(id) => vec![id, amounts(id)[0], amounts(id)[1]],
            Self::Call([a, b], seconds) => vec![a, amounts(a)[1], b, amounts(b)[1], seconds],
            Self::Sleep(seconds, _) => vec![seconds],
            Self::DivideByZero => vec![0],
            _ => Vec::new(),
        }
    }

    /// Returns the SQL text with the parameter values as literals.
    pub(super) fn text(&self) -> String {
        let numbered = self.parameters().into_iter().zip(1..);
        numbered.fold(self.template(), |text, (value, n)| text.replace(&format!("${n}"), &value.to_string()))
    }
}
