//! Sets the target's sequences. `last_value` covers the values that sessions have cached, so none is given out twice.

use std::collections::BTreeMap;

use sextant_client::{ClientError, qualified_name, quote_literal};

use crate::check::CheckReport;
use crate::checksum::JOIN_EXTENSION;
use crate::error::{MigrateError, Result};
use crate::migration::Migration;
use crate::server::{OF_USER, RELATIONS, Server};

/// The number of sequences in one transaction. PostgreSQL takes a lock for each.
const BATCH_SEQUENCES: usize = 500;

/// Selects a statement for each column that a sequence fills, which moves the sequence past its values, and the sequence.
const ADVANCES: &str = "SELECT format('SELECT setval(%1$L, used) FROM %1$s, (SELECT %2$s(%3$I)::int8 AS used FROM %4$s WHERE %3$I BETWEEN %5$s AND %6$s) u WHERE used %7$s last_value',
        seqrelid::regclass, CASE WHEN seqincrement > 0 THEN 'max' ELSE 'min' END, attname, attrelid::regclass, seqmin, seqmax,
        CASE WHEN seqincrement > 0 THEN '>=' ELSE '<=' END), seqrelid::regclass
    FROM (SELECT objid, refobjid, refobjsubid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refclassid = classid AND deptype IN ('a', 'i')
          UNION SELECT refobjid, adrelid, adnum FROM pg_depend JOIN pg_attrdef d ON d.oid = objid
                WHERE classid = 'pg_attrdef'::regclass AND refclassid = 'pg_class'::regclass) fed (sequence, relation, number)
    JOIN pg_sequence ON seqrelid = sequence JOIN pg_attribute ON attrelid = relation AND attnum = number JOIN pg_type t ON t.oid = atttypid
    WHERE NOT seqcycle AND coalesce(nullif(typbasetype, 0), t.oid)::regtype = ANY ('{int2,int4,int8,numeric}'::regtype[])";

struct Sequence {
    name: String,
    min: i64,
    max: i64,
    increment: i64,
    is_readable: bool,
}

impl Sequence {
    /// Returns the arguments of `setval` for a state. After a restart, Sextant can show the value before the first one.
    fn settable(&self, last_value: i64, is_called: bool) -> (i64, bool) {
        if (self.min..=self.max).contains(&last_value) {
            (last_value, is_called)
        } else {
            (last_value.saturating_add(self.increment), false)
        }
    }
}

impl Server {
    /// Moves the sequences past the replicated rows, for a follower that opens without a cutover. Returns a note for each
    /// that it could not move.
    pub(crate) async fn advance_sequences(&mut self) -> Result<Vec<String>> {
        let mut notes = Vec::new();
        for advance in self.query(ADVANCES).await? {
            match self.query(advance.text(0)).await {
                Ok(_) => {}
                Err(MigrateError::Server { error: ClientError::Server(error), .. }) => {
                    notes.push(format!(
                        "The sequence {} may be behind its column: {error}. Use setval.",
                        advance.text(1)
                    ));
                }
                Err(error) => return Err(error),
            }
        }
        Ok(notes)
    }

    /// Returns the sequences by schema and name, which the versions quote differently.
    async fn sequences(&mut self) -> Result<BTreeMap<String, Sequence>> {
        let sql = format!(
            "SELECT n.nspname, c.relname, format('%I.%I', n.nspname, c.relname), s.seqmin, s.seqmax, s.seqincrement,
                    has_schema_privilege(n.oid, 'USAGE') AND has_sequence_privilege(s.seqrelid, 'SELECT')
             FROM {RELATIONS} JOIN pg_sequence s ON s.seqrelid = c.oid {JOIN_EXTENSION}
             WHERE {OF_USER} AND e.extname IS DISTINCT FROM 'pg_cron'"
        );
        let mut sequences = BTreeMap::new();
        for row in self.query(&sql).await? {
            let (min, max, increment) = (self.number(&row, 3)?, self.number(&row, 4)?, self.number(&row, 5)?);
            let sequence =
                Sequence { name: row.text(2).to_owned(), min, max, increment, is_readable: row.flag(6) };
            sequences.insert(qualified_name(row.text(0), row.text(1)), sequence);
        }
        Ok(sequences)
    }
}

impl Migration<'_> {
    pub(super) async fn check_sequences(&mut self, report: &mut CheckReport) -> Result<()> {
        for sequence in self.source.sequences().await?.values().filter(|one| !one.is_readable) {
            let problem = "its value cannot be read. Grant SELECT on it, and USAGE on its schema, to the user in --from";
            report.add(true, "privileges", format!("SEQUENCE {}", sequence.name), problem);
        }
        Ok(())
    }

    /// Returns the number of sequences that both sides have. The comparison of the schemas answers for the others.
    pub(super) async fn carry_sequences(&mut self) -> Result<usize> {
        let (in_source, in_target) = tokio::join!(self.source.sequences(), self.target.sequences());
        let (in_source, in_target) = (in_source?, in_target?);
        let sequences: Vec<_> = in_source.iter().filter(|(name, _)| in_target.contains_key(*name)).collect();
        for batch in sequences.chunks(BATCH_SEQUENCES) {
            let read: String =
                batch.iter().map(|(name, _)| format!("SELECT last_value, is_called FROM {name};")).collect();
            let (wanted, found) = tokio::join!(self.source.query(&read), self.target.query(&read));
            let mut set = String::new();
            for ((name, sequence), (wanted, found)) in batch.iter().zip(wanted?.into_iter().zip(found?)) {
                if wanted != found {
                    let (value, is_called) =
                        sequence.settable(self.source.number(&wanted, 0)?, wanted.flag(1));
                    set += &format!("SELECT setval({}, '{value}', {is_called});", quote_literal(name));
                }
            }
            self.target.query(&set).await?;
        }
        Ok(sequences.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_before_the_first_becomes_the_uncalled_first() {
        let sequence =
            |increment| Sequence { name: String::new(), min: 1, max: 9, increment, is_readable: true };
        assert_eq!(sequence(1).settable(0, true), (1, false));
        assert_eq!(sequence(-2).settable(11, true), (9, false));
        assert_eq!(sequence(1).settable(9, true), (9, true));
    }
}
