//! Serves a connection that a router's pool hands from client to client; see [`sextant_node::client_switch`].
//!
//! Invariant: after a switch, nothing of the previous client is left. The router switches only when the session has reported that all
//! its state can move. The next client's prepared statements are only recorded, and each is prepared when it is first used.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::BytesMut;
use sextant_node::client_switch::{ClientSwitch, POOL_PARAMETER, SwitchedStatement};
use sextant_sql::StatementKind;
use sextant_values::{SqlError, sqlstate};

use super::portal::{Statement, Unprepared};
use super::routed::{Routed, definition, result_columns};
use super::{Failure, Flow, Session, Settings, protocol_violation};
use crate::wire::Wire;
use crate::wire::backend::parameter_status;

/// The state of a pooled connection.
pub(super) struct Pooled {
    secret: String,
    /// The settings with which the connection began, and what the router was told then.
    initial: Option<(Settings, Routed)>,
    /// The sequence values that the router knows.
    sequences: String,
}

fn is_same(switched: &SwitchedStatement<'_>, statement: &Statement) -> bool {
    definition(statement) == switched.definition && result_columns(statement) == switched.result
}

impl Session {
    /// Accepts switches on this connection, and sends the router the secret for them. Call this before the first ReadyForQuery.
    pub(crate) fn allow_client_switches(&mut self, out: &mut BytesMut) {
        let mut random = [0; 18];
        if getrandom::fill(&mut random).is_ok() {
            let secret = BASE64.encode(random);
            parameter_status(out, POOL_PARAMETER, &secret);
            self.pooled = Some(Box::new(Pooled { secret, initial: None, sequences: String::new() }));
        }
    }

    /// Reports changed sequence values. `routed` is what the router has been told besides.
    pub(super) fn report_to_pool(&mut self, routed: &Routed, out: &mut BytesMut) {
        let Some(pooled) = &mut self.pooled else { return };
        pooled.initial.get_or_insert_with(|| (self.settings.lock().clone(), routed.clone()));
        let sequences = self.context.export_sequence_values();
        if sequences != pooled.sequences {
            parameter_status(out, "sextant.sequences", &sequences);
            pooled.sequences = sequences;
        }
    }

    pub(super) fn switch_client(&mut self, body: &[u8], wire: &mut Wire) -> Result<Flow, Failure> {
        let is_between_transactions = !self.is_in_block_or_pipeline() && !self.skipping;
        let switch = ClientSwitch::decode(body).filter(|_| is_between_transactions);
        // A session that moves here brings only its statements, which any client may prepare, so it needs no secret.
        if let Some(ClientSwitch { secret: "", statements: Some(statements), .. }) = &switch {
            match &statements[..] {
                [unnamed] if unnamed.name.is_empty() => self.statements.replace_unnamed(unnamed),
                named => self.statements.replace_named(named, is_same),
            }
            return Ok(Flow::Continue);
        }
        let (switch, pooled) = switch
            .zip(self.pooled.as_mut())
            .filter(|(switch, pooled)| switch.secret == pooled.secret)
            .ok_or_else(|| protocol_violation("invalid request to switch clients"))?;
        self.activity.switch_client(switch.address);
        self.context.import_sequence_values(switch.sequences);
        switch.sequences.clone_into(&mut pooled.sequences);
        self.portals.clear();
        self.statements.remove("");
        if let Some(statements) = &switch.statements {
            self.statements.replace_named(statements, is_same);
        }
        if let Some((settings, routed)) = pooled.initial.as_ref().filter(|_| switch.resets_settings) {
            self.settings.lock().return_to(settings);
            self.routed = Some(Box::new(routed.clone()));
            self.names_version = None;
            self.refresh();
            self.configure_connection(wire);
        }
        Ok(Flow::Continue)
    }

    /// Handles the message that gives the session the identity of the pool's next client.
    pub(super) fn switch_identity(&mut self, body: &[u8]) -> Result<Flow, Failure> {
        let (secret, rest) = sextant_pgwire::packet::text(body);
        let is_allowed = self.pooled.as_ref().is_some_and(|pooled| pooled.secret == secret)
            && !self.is_in_block_or_pipeline();
        let identity =
            crate::auth::grant::decode_identity(sextant_pgwire::packet::text(rest).0).filter(|_| is_allowed);
        self.set_login_identity(
            identity.ok_or_else(|| protocol_violation("invalid request to switch identities"))?,
            true,
        );
        Ok(Flow::Continue)
    }

    /// Returns a prepared statement, which is prepared now if it came with a switch.
    pub(super) async fn prepared_statement(
        &mut self,
        name: &str,
        wire: &Wire,
    ) -> Result<Arc<Statement>, Failure> {
        if self.statements.has_unprepared() {
            Box::pin(self.prepare_switched(name, wire)).await?;
            // The columns of EXECUTE are those of the statement that it names.
            if let StatementKind::Execute { name, .. } = Arc::clone(self.statements.get(name)?).kind() {
                Box::pin(self.prepare_switched(name, wire)).await?;
            }
        }
        Ok(Arc::clone(self.statements.get(name)?))
    }

    async fn prepare_switched(&mut self, name: &str, wire: &Wire) -> Result<(), Failure> {
        let Some(Unprepared { text, types, result }) = self.statements.unprepared(name).cloned() else {
            return Ok(());
        };
        let statement = match self.known_plan(&text, &types) {
            Some(statement) => statement,
            None => self.parse_anew(&text, types, wire).await?,
        };
        // The client may have cached the columns. None are recorded for a statement that it has not seen described.
        if !result.is_empty() && result_columns(&statement) != *result {
            let error =
                SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, "cached plan must not change result type");
            return Err(error.routine("RevalidateCachedQuery").into());
        }
        self.statements.put_prepared(name, statement);
        Ok(())
    }
}
