//! Keeps snapshots open while a workload runs, and checks that each still shows the rows that it showed at first.
//!
//! One is taken before the first statement, and one more at each place. With a replica, they alternate between the engines.

use std::collections::BTreeMap;

use libtest_mimic::Failed;

use super::conditions::Condition;
use super::player::Step;
use super::stage::{Client, Stage, connect};
use crate::file::Answer;

/// Returns a query for the digest of each table. It has only the columns whose text no DDL changes. Its comment changes when
/// the table is emptied or rewritten, which an old snapshot may notice in PostgreSQL too.
const DIGEST_QUERIES: &str = "
    select translate(format('select count(*), sum(hashtext(concat_ws(%L, 0%s))) from only %s /* %s %s %s */', ',',
      string_agg(', ' || quote_ident(attname), '' order by attnum), c.oid::regclass, c.oid, relfilenode,
      string_agg(concat_ws(':', attnum, atttypid, atttypmod), ' ' order by attnum)), e'\\n', ' ')
    from pg_class c left join pg_attribute on attrelid = c.oid and attnum > 0 and not attisdropped and atttypid in (
      select oid from pg_type where oid < 10000 and typcategory in ('B', 'D', 'N', 'S', 'U') and typname !~ '^(reg|acl)')
    where relkind = 'r' and relpersistence = 'p' and c.oid >= 16384 group by c.oid, relfilenode";

/// The timeout ends a wait for a prepared transaction, or for a block that the workload has left open.
const SETTINGS: [(&str, &str); 3] =
    [("search_path", "pg_catalog"), ("lock_timeout", "1s"), ("sextant.read_consistency", "global")];
const LOCK_NOT_AVAILABLE: &str = "55P03";

struct Holder {
    session: Client,
    /// The digest queries with their first answers.
    digests: BTreeMap<String, Answer>,
}

impl Holder {
    /// Runs a query in the snapshot, and releases its locks, for which DDL would wait.
    fn read(&mut self, sql: &str) -> Answer {
        let answer = self.session.run(sql);
        self.session.run_or_panic("rollback to unlocked");
        answer
    }
}

#[derive(Default)]
pub(super) struct OldSnapshots {
    holders: Vec<Holder>,
    generation: usize,
}

impl OldSnapshots {
    /// Checks the open snapshots, and then takes another.
    fn check_and_add(&mut self, stage: &mut Stage) -> Result<(), Failed> {
        let listed = connect(stage.writer(), &SETTINGS)?.run(DIGEST_QUERIES);
        assert_eq!(listed.error, None, "the tables are listed");
        for holder in &mut self.holders {
            holder.digests.retain(|sql, _| listed.rows.contains(sql));
            for (sql, first) in holder.digests.clone() {
                let now = holder.read(&sql);
                if now != first && now.sqlstate() != Some(LOCK_NOT_AVAILABLE) {
                    stage.faults.push(format!("in an old snapshot: {sql}\n{now}instead of\n{first}\n"));
                }
            }
        }
        let replica = stage.replica().filter(|_| self.holders.len() % 2 == 1);
        let mut session = connect(replica.unwrap_or(stage.writer()), &SETTINGS)?;
        session.run_or_panic("begin isolation level repeatable read; select 1; savepoint unlocked");
        let mut holder = Holder { session, digests: BTreeMap::new() };
        for sql in listed.rows {
            let answer = holder.read(&sql);
            if answer.error.is_none() {
                holder.digests.insert(sql, answer);
            }
        }
        self.holders.push(holder);
        Ok(())
    }
}

impl Condition for OldSnapshots {
    fn before(&mut self, stage: &mut Stage, step: &Step<'_>) -> Result<(), Failed> {
        if std::mem::replace(&mut self.generation, stage.generation) != stage.generation {
            self.holders.clear();
        }
        // Apart from VACUUM, the commands that run outside transactions may wait for old snapshots or other sessions.
        let waits = step.facts.kinds.iter().any(|kind| {
            !matches!(kind, sextant_sql::StatementKind::Vacuum(_))
                && kind.non_transactional_command_name().is_some()
        });
        if step.facts.is_idle && (step.is_place || waits || self.holders.is_empty()) {
            self.check_and_add(stage)?;
        }
        if waits {
            self.holders.drain(..).for_each(|mut holder| holder.session.run_or_panic("rollback"));
        }
        Ok(())
    }

    fn after(&mut self, _: &mut Stage, _: &Step<'_>) -> Result<bool, Failed> {
        Ok(!self.holders.is_empty())
    }

    fn end(&mut self, stage: &mut Stage) -> Result<(), Failed> {
        self.check_and_add(stage)
    }
}
