//! Implements `nextval`, which waits only if the sequence's reserved values have run out.

use std::sync::Arc;

use sextant_catalog::{ObjectAddress, PrivilegeSet, SequenceInfo};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_values::{Datum, SqlResult};

use crate::{EvalCx, Statement, Step, wait};

impl EvalCx<'_> {
    /// Checks that `function` may change a sequence. A read-only transaction may change only temporary ones.
    pub fn check_sequence_writable(&self, sequence: &SequenceInfo, function: &str) -> SqlResult<()> {
        match self.ctx.session().read_only
            && !sextant_catalog::is_temporary(&*self.catalog_snapshot()?, sequence.oid)
        {
            true => self.ctx.refuse_if_read_only(function),
            false => Ok(()),
        }
    }
}

pub(crate) fn checked_next_value(cx: &EvalCx<'_>, sequence: &Arc<SequenceInfo>) -> Step<Datum> {
    cx.require_privilege(
        ObjectAddress::Relation(sequence.oid, 0),
        PrivilegeSet::USAGE | PrivilegeSet::UPDATE,
    )?;
    next_value(cx, sequence)
}

/// Advances a sequence on which the caller has checked the privileges.
pub fn next_value(cx: &EvalCx<'_>, sequence: &Arc<SequenceInfo>) -> Step<Datum> {
    cx.check_sequence_writable(sequence, "nextval()")?;
    if let Some(value) = take_reserved(cx.db()?, cx.ctx, sequence) {
        return Ok(value);
    }
    let sequence = sequence.clone();
    wait(move |host| {
        let Statement { db, ctx, .. } = host.statement();
        Box::pin(async move {
            // Other sessions may use up the new values first.
            loop {
                db.catalog.sequences.reserve_values(&sequence).await?;
                if let Some(value) = take_reserved(db, ctx, &sequence) {
                    return Ok(value);
                }
            }
        })
    })
}

fn take_reserved(db: &OpenDatabase, ctx: &SessionContext, sequence: &SequenceInfo) -> Option<Datum> {
    let (value, logged) = db.catalog.sequences.take_next_value(sequence)?;
    ctx.record_nextval(sequence.oid, value, logged);
    Some(Datum::Int8(value))
}
