//! `pg_wait_events`: every wait that `pg_stat_activity` can show.

use sextant_values::Datum;

use super::Definition;

/// The type, name and description of each wait.
const EVENTS: [(&str, &str, &str); 12] = [
    ("Client", "ClientRead", "The session waits for a message from its client"),
    ("Client", "ClientWrite", "The session waits for its client to accept output"),
    ("Client", "WalSenderWaitForWAL", "A replication connection has sent all changes"),
    ("IO", "DataFileRead", "A page is read from storage or from the local cache"),
    ("IPC", "SafeSnapshot", "A deferrable transaction waits for a safe snapshot"),
    ("IPC", "SyncRep", "A commit is written to a quorum of storage nodes"),
    ("Lock", "advisory", "Another session holds an advisory lock"),
    ("Lock", "relation", "Another session holds a lock on a relation"),
    ("Lock", "transactionid", "Another transaction has yet to end"),
    ("Lock", "tuple", "Another session holds a lock on a row"),
    ("Lock", "virtualxid", "The transaction of another session has yet to end"),
    ("Timeout", "PgSleep", "The session runs pg_sleep or a related function"),
];

pub(super) const ALL: &[Definition] =
    &[(12_415, "pg_wait_events", "type text 17.., name text 17.., description text 17..", |relation, _| {
        let row = |(kind, name, description): (&str, &str, &str)| {
            let values = [("type", kind), ("name", name), ("description", description)];
            relation.row(&values.map(|(column, value)| (column, Datum::text(value))))
        };
        Ok(EVENTS.into_iter().map(row).collect())
    })];
