//! Runs queries and changes as a role that is subject to a policy on every table. The policy admits every row, but the planner
//! cannot tell that. The role and the policies exist only between other statements, which could see them in the catalog.
//!
//! In a control run the role bypasses the policies.

use std::collections::BTreeSet;

use libtest_mimic::Failed;
use sextant_sql::StatementKind;

use super::conditions::Condition;
use super::player::{Facts, Step};
use super::stage::Stage;
use crate::file::{Answer, Case};

/// Returns the statements that add the policy to each table without row security, and those that remove it, on alternate rows.
const POLICY_STATEMENTS: &str = "
    select unnest(array[
      format('alter table %s enable row level security, force row level security; '
        'create policy crossing on %1$s using (pg_catalog.num_nulls(%I) < 2);', c.oid::regclass, attname),
      format('drop policy if exists crossing on %s; '
        'alter table if exists %1$s disable row level security, no force row level security;', c.oid::regclass)])
    from pg_catalog.pg_class c, lateral (select attname from pg_catalog.pg_attribute
      where attrelid = c.oid and attnum > 0 and not attisdropped order by attnum limit 1) a
    where relkind in ('r', 'p') and c.oid >= 16384 and not relrowsecurity and not relforcerowsecurity
      and current_user = 'postgres' and session_user = 'postgres' and not pg_is_other_temp_schema(relnamespace)
      and not exists (select from pg_catalog.pg_policy where polrelid = c.oid)";

fn reads_or_writes(kind: &StatementKind) -> bool {
    use StatementKind::{Call, Delete, Do, Insert, Merge, Query, Update};
    matches!(kind, Query | Insert | Update | Delete | Merge | Call | Do)
}

/// Returns the starts of the transactions that only read and write rows.
pub(super) fn places(facts: &[Facts]) -> BTreeSet<usize> {
    use StatementKind::{Begin, Commit, Release, Rollback, RollbackTo, Savepoint};
    let is_allowed = |kind: &StatementKind| {
        reads_or_writes(kind)
            || matches!(
                kind,
                Begin(..) | Commit { .. } | Rollback { .. } | Savepoint(_) | Release(_) | RollbackTo(_)
            )
    };
    let qualifies = |at: &usize| {
        let rest = facts[at + 1..].iter().take_while(|one| !one.is_idle);
        facts[*at].is_idle && rest.chain([&facts[*at]]).flat_map(|one| &one.kinds).all(is_allowed)
    };
    (0..facts.len()).filter(qualifies).collect()
}

#[derive(Default)]
pub(super) struct Policies {
    /// The statements that remove the policies. There are none while the client has its own role.
    removals: Vec<String>,
    /// Whether the engine applies a policy to the current statement.
    is_affected: bool,
}

impl Policies {
    fn add(&mut self, stage: &mut Stage) {
        let rows = stage.client.run(POLICY_STATEMENTS).rows;
        let additions: String = rows.iter().step_by(2).map(String::as_str).collect();
        let bypass = if stage.layout.is_control { "bypassrls" } else { "nobypassrls" };
        let sql = format!("create role crossing {bypass} in role postgres; {additions}");
        if !rows.is_empty() && stage.client.run(&sql).error.is_none() {
            self.removals = rows.into_iter().skip(1).step_by(2).collect();
            assert_eq!(stage.set("set role crossing").error, None);
        }
    }

    /// A failure shows in later answers, also in the control run, which then gives the place up.
    fn remove(&mut self, stage: &mut Stage) {
        stage.set("reset role");
        stage.client.run(&std::mem::take(&mut self.removals).concat());
        stage.client.run("reassign owned by crossing to postgres; drop role crossing");
    }
}

impl Condition for Policies {
    fn before(&mut self, stage: &mut Stage, step: &Step<'_>) -> Result<(), Failed> {
        if step.facts.is_idle && step.is_place && self.removals.is_empty() {
            self.add(stage);
        } else if step.facts.is_idle && !step.is_place && !self.removals.is_empty() {
            self.remove(stage);
        }
        self.is_affected = false;
        if !self.removals.is_empty() && matches!(&step.facts.kinds[..], [kind] if reads_or_writes(kind)) {
            // Without row security, the engine refuses a statement to which it would apply a policy.
            let (start, end) = match stage.client.is_idle() {
                true => ("begin", "rollback"),
                false => ("savepoint crossing", "rollback to crossing; release crossing"),
            };
            if stage.client.run(start).error.is_none() {
                let probe =
                    stage.client.run(&format!("set local row_security = off; explain {}", step.case.sql));
                self.is_affected =
                    probe.error.is_some_and(|error| error.starts_with("42501 query would be affected"));
                stage.client.run_or_panic(end);
            }
        }
        Ok(())
    }

    /// Under a policy, the violation of a constraint does not show the values of the row.
    fn complete_answer(&self, case: &Case, answer: &mut Answer) {
        let is_violation = answer.sqlstate().is_some_and(|code| code.starts_with("23") || code == "44000");
        if !self.removals.is_empty() && is_violation {
            answer.notes.clone_from(&case.answer.notes);
            answer.notes.retain(|note| note.sender != crate::file::Sender::Postgres);
        }
    }

    fn after(&mut self, _: &mut Stage, _: &Step<'_>) -> Result<bool, Failed> {
        Ok(self.is_affected)
    }
}
