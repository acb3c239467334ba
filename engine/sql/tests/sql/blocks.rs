//! Transaction block handling (BEGIN, COMMIT, savepoints) for the test client.

use super::*;

/// The state of an open transaction block.
#[derive(Default)]
pub(super) struct Block {
    savepoints: Vec<String>,
    /// Whether a statement has failed. Only ending the block or rolling back to a savepoint clears this.
    failed: bool,
}

impl Client {
    /// Runs a transaction control statement and returns its tag. Returns `None` for other statements.
    pub(super) async fn steer(&mut self, kind: &StatementKind) -> Option<SqlResult<String>> {
        let answer = match kind {
            StatementKind::Begin(..) => {
                self.begin(Isolation::ReadCommitted);
                self.block = Some(Block::default());
                Ok("BEGIN")
            }
            StatementKind::Commit { .. } if self.block.take()?.failed => {
                self.rollback();
                Ok("ROLLBACK")
            }
            StatementKind::Commit { .. } => self.try_commit().await.map(|()| "COMMIT"),
            StatementKind::Rollback { .. } => {
                self.block = None;
                self.rollback();
                Ok("ROLLBACK")
            }
            StatementKind::RollbackTo(name) => {
                let block = self.block.as_mut()?;
                let number = block.savepoints.iter().rposition(|savepoint| savepoint == name)?;
                block.savepoints.truncate(number + 1);
                block.failed = false;
                self.txn.as_mut()?.rollback_to_savepoint(number);
                Ok("ROLLBACK")
            }
            _ if self.block.as_ref().is_some_and(|block| block.failed) => {
                let message =
                    "current transaction is aborted, commands ignored until end of transaction block";
                Err(SqlError::new("25P02", message))
            }
            StatementKind::Savepoint(name) => {
                self.block.as_mut()?.savepoints.push(name.clone());
                self.txn.as_mut()?.set_savepoint();
                Ok("SAVEPOINT")
            }
            StatementKind::SetConstraints(settings) => {
                let set = set_constraints(&self.db, &self.ctx, self.txn.as_mut()?, settings).await;
                set.map(|()| "SET CONSTRAINTS")
            }
            _ => return None,
        };
        Some(answer.map(str::to_owned))
    }

    /// Marks the open transaction block as failed.
    pub(super) fn fail(&mut self) {
        if let Some(block) = &mut self.block {
            block.failed = true;
        }
    }
}
