//! `sextant.route_reads`: runs on a replica what a router offers in the writer's place, and reports what the router needs for that.
//! See [`sextant_node::router_protocol::Offer`].
//!
//! Invariant: the client cannot tell which engine has run a statement outside a block. If it could, the replica declines.

use std::time::Duration;

use bytes::BytesMut;
use sextant_node::router_protocol::{NEEDS_WRITER, OFFERS, Offer, PLACEMENT, POSITION, REPLICA_BEHIND};
use sextant_redo::Lsn;
use sextant_sql::{IsolationLevel, OfferMode, StatementKind, TransactionModes, needs_writer};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::block::State;
use super::travel::AS_OF;
use super::{Failure, Flow, Session, Settings, protocol_violation};
use crate::auth::grant::Standing;
use crate::wire::backend::parameter_status;

/// How long a request that can still move waits for the replica to catch up.
pub(super) const CATCH_UP: Duration = Duration::from_millis(20);

/// The value of `sextant.route_reads`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RouteReads {
    Off,
    Declared,
    Auto,
}

impl RouteReads {
    pub(super) fn of(settings: &Settings) -> RouteReads {
        match settings.get("sextant.route_reads") {
            "declared" => RouteReads::Declared,
            "auto" => RouteReads::Auto,
            _ => RouteReads::Off,
        }
    }
}

#[derive(Default)]
pub(super) struct Offers {
    /// Whether a trusted router has asked for [`PLACEMENT`] reports.
    is_reported: bool,
    /// The offer of the current request.
    current: Option<Offer>,
    /// The name by which the router's clients know the database.
    database: String,
    /// The role with which the router has logged in, and its standing at that time.
    login: Option<(String, Standing)>,
    /// The catalog version in which that standing was last checked, and whether it had changed.
    revocation: (u64, bool),
}

pub(super) fn replica_behind() -> SqlError {
    SqlError::new(
        sqlstate::SERIALIZATION_FAILURE,
        "the transaction runs on a replica, which has fallen behind",
    )
    .hint("Nothing has committed. Retry the transaction, which then runs on the writer.")
    .routine(REPLICA_BEHIND)
}

impl Session {
    /// Starts the reports for a trusted router. A replica also agrees to take offers if the router wants that for the user and the database in `offered`.
    pub(crate) fn start_placement_reports(&mut self, offered: Option<(&str, &str)>, out: &mut BytesMut) {
        self.offers.is_reported = true;
        if let Some((user, database)) = offered.filter(|_| self.is_on_replica()) {
            self.offers.login = Some((user.to_owned(), Standing::of(&self.db, user, database)));
            database.clone_into(&mut self.offers.database);
            self.context.start_taking_offers();
            self.set_server_setting("in_hot_standby", "off");
            parameter_status(out, OFFERS, "on");
        }
    }

    /// Whether the session's next request may run elsewhere, so that only the router knows whether the client is idle.
    pub(super) fn routes_reads(&self) -> bool {
        self.offers.is_reported && self.derived.route_reads != RouteReads::Off
    }

    pub(super) fn take_offer(&mut self, body: &[u8]) -> Result<Flow, Failure> {
        self.offers.current = Some(Offer::decode(body).ok_or_else(|| protocol_violation("invalid offer"))?);
        // Terminating a role's sessions on the writer does not reach this one, so it serves no role that has been locked out.
        let version = self.db.catalog.version(None);
        if let Some((user, standing)) =
            self.offers.login.as_ref().filter(|_| version != self.offers.revocation.0)
        {
            self.offers.revocation =
                (version, *standing != Standing::of(&self.db, user, &self.offers.database));
        }
        Ok(Flow::Continue)
    }

    pub(super) fn can_move(&self) -> bool {
        self.offers.current.is_some_and(|offer| offer.can_move)
    }

    /// Returns the LSN that the offered request must see.
    pub(super) fn offered_position(&self) -> Lsn {
        let has_snapshot = || self.block.used && matches!(self.isolation(), IsolationLevel::RepeatableRead);
        self.offers.current.filter(|_| !has_snapshot()).map_or(Lsn::ZERO, |offer| Lsn(offer.position))
    }

    /// Declines an offered statement whose kind needs the writer. Its plan is checked when it runs.
    #[inline]
    pub(super) fn check_offer(&self, kind: &StatementKind) -> SqlResult<()> {
        if self.offers.current.is_none() {
            return Ok(());
        }
        let (mode, is_allowed) = match self.block.is_explicit() {
            true => (OfferMode::Block, runs_in_block(kind)),
            false => (OfferMode::Statement, self.runs_outside_block(kind)),
        };
        self.context.set_offer_mode(mode);
        if is_allowed && !self.offers.revocation.1 { Ok(()) } else { Err(needs_writer()) }
    }

    fn runs_outside_block(&self, kind: &StatementKind) -> bool {
        use StatementKind as K;
        let route = self.derived.route_reads;
        let (isolation, is_routed) = match kind {
            K::Begin(modes, _) => (modes.isolation, modes.read_only.unwrap_or(self.is_declared_read_only())),
            K::Query | K::CopyTo(_) | K::Execute { .. } => {
                (None, route == RouteReads::Auto || self.is_declared_read_only())
            }
            _ => (None, false),
        };
        // A rename waits only for the sessions of the writer.
        is_routed
            && self.db.name().is_none_or(|name| *name == *self.offers.database)
            && route != RouteReads::Off
            && isolation.unwrap_or(self.isolation()) != IsolationLevel::Serializable
    }

    /// Declines the modes that only the writer can give an offered transaction.
    pub(super) fn check_offered_modes(&self, modes: TransactionModes) -> SqlResult<()> {
        let needs = modes.read_only == Some(false) || modes.isolation == Some(IsolationLevel::Serializable);
        if needs && self.offers.current.is_some() { Err(needs_writer()) } else { Ok(()) }
    }

    /// Returns the error that tells the router to use the writer, if `error` calls for that.
    pub(super) fn declining_error(&self, error: &SqlError) -> Option<SqlError> {
        self.offers.current?;
        match error.routine.as_deref() {
            Some(REPLICA_BEHIND) => Some(error.clone()),
            _ => self.context.declines_offer(error).then(|| needs_writer().routine(NEEDS_WRITER)),
        }
    }

    /// Ends the offer of a request, and writes the report that precedes its ReadyForQuery.
    pub(super) fn report_placement(&mut self, out: &mut BytesMut) {
        let (routes, was_offered) = (self.routes_reads(), self.offers.current.take().is_some());
        if was_offered {
            self.context.set_offer_mode(OfferMode::NotOffered);
        } else if self.block.is_explicit() || self.context.takes_offers() {
            return;
        }
        let was_routing =
            self.routed.as_mut().is_some_and(|routed| std::mem::replace(&mut routed.routes_reads, routes));
        if routes {
            let position = self.visible_position();
            let begin = self.statement_of_unused_block().unwrap_or_default();
            parameter_status(out, PLACEMENT, &format!("{}{begin}", position.0));
        } else if was_routing || was_offered {
            parameter_status(out, PLACEMENT, "");
        }
    }

    /// Tells a trusted router what routed reads must see from now on.
    pub(super) fn report_position(&self, out: &mut BytesMut) {
        if self.offers.is_reported {
            parameter_status(out, POSITION, &self.visible_position().0.to_string());
        }
    }

    fn visible_position(&self) -> Lsn {
        self.db.txns.pool().store().vdl().max(self.unresolved_commit())
    }

    /// Returns a space and the statement that begins an equal block, if the open one has only been given its modes.
    fn statement_of_unused_block(&self) -> Option<String> {
        (self.block.state == State::Open && !self.block.used && !self.block.has_run_utility).then(|| {
            let deferrable = if self.deferrable() { "" } else { "not " };
            format!(" begin isolation level {}, read only, {deferrable}deferrable", self.isolation().name())
        })
    }
}

/// Whether a replica treats a statement in a read-only block as the writer does. It refuses writes with the same error.
fn runs_in_block(kind: &StatementKind) -> bool {
    use StatementKind as K;
    match kind {
        K::Set { name, .. } | K::Reset(Some(name)) => !name.eq_ignore_ascii_case(AS_OF),
        K::Declare { options, .. } => !options.hold,
        K::Empty
        | K::Begin(..)
        | K::Commit { .. }
        | K::Rollback { .. }
        | K::Savepoint(_)
        | K::Release(_)
        | K::RollbackTo(_)
        | K::SetTransaction { .. }
        | K::SetConstraints(_)
        | K::Reset(None)
        | K::Show(_)
        | K::Prepare { .. }
        | K::Execute { .. }
        | K::Deallocate(_)
        | K::Fetch { .. }
        | K::Close(_)
        | K::CopyFrom(_) => true,
        _ => kind.needs_executor(),
    }
}
