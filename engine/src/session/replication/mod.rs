//! The commands of the logical replication protocol, which a session accepts beside SQL if it was opened with `replication=database`.

mod command;
mod stream;

use std::pin::pin;

use bytes::BufMut;
use command::{Command, SnapshotAction};
use sextant_logical::{NewSlot, Plugin};
use sextant_sql::IsolationLevel;
use sextant_tables::txn::{Isolation, Transaction};
use sextant_values::lsn::format_lsn;
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

use super::block::{State, in_failed_block};
use super::{Failure, Session};
use crate::wire::backend::Field;
use crate::wire::{Wire, backend};

#[derive(Default)]
pub(super) struct ReplicationState {
    /// The transaction that keeps a new slot's exported snapshot until the next command.
    _exporting: Option<Transaction>,
}

/// Writes a result of one row.
fn write_row(wire: &mut Wire, columns: &[(&str, SqlType, Option<&str>)]) {
    let fields = columns.iter().map(|(name, ty, _)| Field {
        name,
        table: 0,
        attribute: 0,
        type_oid: ty.oid,
        type_len: ty.len(),
        typmod: -1,
        format: 0,
    });
    backend::row_description(&mut wire.out, fields);
    backend::message(&mut wire.out, b'D', |out| {
        out.put_u16(columns.len() as u16);
        for (.., value) in columns {
            out.put_i32(value.map_or(-1, |text| text.len() as i32));
            out.put_slice(value.unwrap_or_default().as_bytes());
        }
    });
}

impl Session {
    /// Makes this a replication connection, which needs the REPLICATION attribute.
    pub(crate) fn accept_replication_commands(&mut self) -> SqlResult<()> {
        self.check_may_replicate()?;
        self.replication = Some(Box::default());
        Ok(())
    }

    fn check_may_replicate(&self) -> SqlResult<()> {
        match self.db.catalog.view(None).may_replicate(self.context.session().login_role) {
            true => Ok(()),
            false => Err(SqlError::new(
                sqlstate::INSUFFICIENT_PRIVILEGE,
                "must be superuser or replication role to start walsender",
            )),
        }
    }

    /// Runs a query string if it is a replication command, and returns whether it was.
    pub(super) async fn run_replication_command(
        &mut self,
        text: &str,
        wire: &mut Wire,
    ) -> Result<bool, Failure> {
        self.replication = Some(Box::default());
        let Some(command) = command::parse(text)? else { return Ok(false) };
        if self.block.state == State::Failed {
            return Err(in_failed_block().into());
        }
        self.check_may_replicate()?;
        self.activity.mark_running(&text.into());
        self.log_replication_command(text);
        // As in PostgreSQL, `statement_timeout` does not apply.
        self.guard.start((None, None), self.derived.client_check);
        let pid = self.context.session().backend_pid;
        let tag = match command {
            Command::IdentifySystem => {
                let (system, end) = (
                    self.db.changes.log.system_identifier().to_string(),
                    format_lsn(self.db.txns.pool().store().vdl().0),
                );
                let (text, database) = (SqlType::TEXT, Some(&*self.context.session().database));
                write_row(
                    wire,
                    &[
                        ("systemid", text, Some(&system)),
                        ("timeline", SqlType::INT4, Some("1")),
                        ("xlogpos", text, Some(&end)),
                        ("dbname", text, database),
                    ],
                );
                "IDENTIFY_SYSTEM"
            }
            Command::CreateSlot { name, is_temporary, plugin, snapshot } => {
                let new = NewSlot {
                    name: &name,
                    plugin: Plugin::named(&plugin)?,
                    is_temporary,
                    takes_snapshot: snapshot != SnapshotAction::Nothing,
                    pid,
                };
                self.create_slot(new, snapshot, wire).await?;
                "CREATE_REPLICATION_SLOT"
            }
            Command::DropSlot { name, waits } => {
                self.guard.run(wire, pin!(self.db.changes.log.drop_slot(&name, pid, waits))).await?;
                "DROP_REPLICATION_SLOT"
            }
            Command::Start { slot, from, options } => {
                self.refuse_block("START_REPLICATION cannot run inside a transaction block")?;
                self.stream_changes(self.db.changes.log.acquire_slot(&slot, pid)?, from, &options, wire)
                    .await?;
                "START_REPLICATION"
            }
        };
        backend::command_complete(&mut wire.out, tag);
        Ok(true)
    }

    fn refuse_block(&self, message: &str) -> SqlResult<()> {
        if self.block.is_explicit() {
            Err(SqlError::new(sqlstate::ACTIVE_TRANSACTION, message))
        } else {
            Ok(())
        }
    }

    fn check_can_use_snapshot(&self) -> SqlResult<()> {
        let when = match () {
            () if !self.block.is_explicit() => "inside a transaction",
            () if self.isolation() != IsolationLevel::RepeatableRead => {
                "in REPEATABLE READ isolation mode transaction"
            }
            () if self.block.used || !self.block.savepoints.is_empty() => "before any query",
            () => return Ok(()),
        };
        Err(SqlError::new(
            sqlstate::ACTIVE_TRANSACTION,
            format!("CREATE_REPLICATION_SLOT ... (SNAPSHOT 'use') must be called {when}"),
        ))
    }

    async fn create_slot(
        &mut self,
        new: NewSlot<'_>,
        snapshot: SnapshotAction,
        wire: &mut Wire,
    ) -> SqlResult<()> {
        match snapshot {
            SnapshotAction::Export => self.refuse_block(
                "CREATE_REPLICATION_SLOT ... (SNAPSHOT 'export') must not be called inside a transaction",
            )?,
            SnapshotAction::Use => self.check_can_use_snapshot().map(|()| self.block.used = true)?,
            SnapshotAction::Nothing => {}
        }
        let mut own = self
            .block
            .txn
            .is_none()
            .then(|| self.context.begin_inner(&self.db.txns, Isolation::RepeatableRead));
        let txn = own
            .as_mut()
            .or(self.block.txn.as_mut())
            .ok_or_else(|| SqlError::internal("a slot is created without a transaction"))?;
        let position =
            self.guard.run(wire, pin!(self.db.changes.log.create_slot(&self.db.catalog, txn, new))).await?;
        let exported = (snapshot == SnapshotAction::Export).then(|| self.db.catalog.export_snapshot(txn));
        self.replication =
            Some(Box::new(ReplicationState { _exporting: own.filter(|_| exported.is_some()) }));
        let position = format_lsn(position.0);
        let values = [Some(new.name), Some(&*position), exported.as_deref(), Some(new.plugin.name())];
        let names = ["slot_name", "consistent_point", "snapshot_name", "output_plugin"];
        write_row(
            wire,
            &names
                .into_iter()
                .zip(values)
                .map(|(name, value)| (name, SqlType::TEXT, value))
                .collect::<Vec<_>>(),
        );
        Ok(())
    }
}
