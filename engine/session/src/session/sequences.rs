//! The sequence values that a session has received, for `currval` and `lastval`.

use std::collections::BTreeMap;

use sextant_redo::Lsn;

use crate::session::SessionContext;

#[derive(Debug, Default)]
pub(super) struct LastValues {
    by_sequence: BTreeMap<u32, i64>,
    last: Option<u32>,
    /// The highest LSN at which the reservation of any of these sequence values was logged.
    logged: Lsn,
}

impl SessionContext {
    /// Records a value returned by `nextval`. `logged` is the LSN at which its block of values was logged.
    pub fn record_nextval(&self, sequence: u32, value: i64, logged: Lsn) {
        let mut values = self.own.sequences.lock();
        values.by_sequence.insert(sequence, value);
        values.last = Some(sequence);
        values.logged = values.logged.max(logged);
    }

    /// Clears the values of `currval` and `lastval`, for DISCARD SEQUENCES.
    pub fn discard_sequence_values(&self) {
        let mut values = self.own.sequences.lock();
        *values = LastValues { logged: values.logged, ..LastValues::default() };
    }

    /// Returns the values of `currval` and `lastval` as text, with the sequence of `lastval` marked by a star: `7=1,9*=5`.
    #[must_use]
    pub fn export_sequence_values(&self) -> String {
        let values = self.own.sequences.lock();
        let item = |(sequence, value): (&u32, &i64)| {
            format!("{sequence}{}={value}", if values.last == Some(*sequence) { "*" } else { "" })
        };
        values.by_sequence.iter().map(item).collect::<Vec<_>>().join(",")
    }

    /// Replaces the values of `currval` and `lastval` by those that [`SessionContext::export_sequence_values`] has returned.
    pub fn import_sequence_values(&self, text: &str) {
        self.discard_sequence_values();
        let mut values = self.own.sequences.lock();
        for (name, value) in text.split(',').filter_map(|item| item.split_once('=')) {
            let (Ok(sequence), Ok(value)) = (name.trim_end_matches('*').parse(), value.parse()) else {
                continue;
            };
            values.by_sequence.insert(sequence, value);
            values.last = name.ends_with('*').then_some(sequence).or(values.last);
        }
    }

    /// Records the LSN of a sequence change, which must be durable before the client relies on it.
    pub fn record_sequence_lsn(&self, logged: Lsn) {
        let mut values = self.own.sequences.lock();
        values.logged = values.logged.max(logged);
    }

    /// Records the value that `setval` assigned, for `currval`.
    pub fn record_setval(&self, sequence: u32, value: i64) {
        self.own.sequences.lock().by_sequence.insert(sequence, value);
    }

    /// Returns the LSN that must be durable before the client can rely on the sequence values that it received.
    pub fn sequence_lsn(&self) -> Lsn {
        self.own.sequences.lock().logged
    }

    /// Returns the OID of the sequence whose value `lastval` returns.
    pub fn last_used_sequence(&self) -> Option<u32> {
        self.own.sequences.lock().last
    }

    /// Returns `currval` of a sequence, or `lastval` if `sequence` is `None`.
    pub fn last_sequence_value(&self, sequence: Option<u32>) -> Option<i64> {
        let values = self.own.sequences.lock();
        values.by_sequence.get(&sequence.or(values.last)?).copied()
    }
}
