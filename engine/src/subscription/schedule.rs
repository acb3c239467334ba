//! Decides which of the received changes need a statement of their own.
//!
//! An update that a later one overwrites is left out, and insertions into one table share a statement. In both cases a change takes
//! effect only with a later message, so the local transaction must not commit before that. Only code that runs inside the transaction
//! could see the difference, so nothing is moved past a change that runs such code.

use foldhash::HashMap;
use sextant_client::pgoutput::{Message, Value};

/// The number of rows in a shared INSERT. With 1,600 columns, this stays below the limit for parameters.
pub(super) const GROUP_ROWS: usize = 32;

/// How the changes of one table may be combined.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum Combining {
    /// The changes run code or are routed, so all earlier changes must have been made.
    #[default]
    Never,
    /// A slot records the changes, so only adjacent insertions are combined.
    InOrder,
    /// The remote columns of the key are given if an update can be left out. That needs a table without other unique constraints,
    /// for which the update could have freed a value.
    Freely(Option<Vec<usize>>),
}

/// What to do for one message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    Apply,
    /// The change takes effect with the message at this position.
    DeferTo(usize),
    /// Inserts the rows of the messages at these positions, of which this one is the last.
    InsertGroup(Vec<usize>),
}

/// The changes of one table that a later change can still be combined with.
#[derive(Default)]
struct Open<'a> {
    insertions: Vec<usize>,
    updates: HashMap<Vec<Value<'a>>, (usize, &'a [Value<'a>])>,
}

fn overwrites(later: &[Value<'_>], earlier: &[Value<'_>]) -> bool {
    later.len() == earlier.len()
        && later
            .iter()
            .zip(earlier)
            .all(|(later, earlier)| *later != Value::Unchanged || *earlier == Value::Unchanged)
}

/// Returns a step for each message. Only the last message may describe or truncate a table.
pub(super) fn schedule(messages: &[Message<'_>], mut combining: impl FnMut(u32) -> Combining) -> Vec<Step> {
    let mut steps = vec![Step::Apply; messages.len()];
    let last_commit = messages.iter().rposition(|message| matches!(message, Message::Commit { .. }));
    let (mut known, mut open) = (HashMap::default(), HashMap::<u32, Open<'_>>::default());
    for (at, message) in messages.iter().enumerate() {
        // No complete transaction waits for one whose end has not arrived.
        if Some(at) == last_commit {
            open.clear();
        }
        let Some(change) = message.row_change() else { continue };
        let key = match known.entry(change.relation).or_insert_with(|| combining(change.relation)) {
            Combining::Never => {
                open.clear();
                continue;
            }
            Combining::InOrder => {
                open.retain(|relation, _| *relation == change.relation);
                None
            }
            Combining::Freely(key) => key.as_deref(),
        };
        let (open, new) =
            (open.entry(change.relation).or_default(), change.new.as_deref().unwrap_or_default());
        if matches!(message, Message::Insert(_)) && !new.contains(&Value::Unchanged) {
            open.insertions.push(at);
            if open.insertions.len() == GROUP_ROWS {
                open.insertions.iter().for_each(|earlier| steps[*earlier] = Step::DeferTo(at));
                steps[at] = Step::InsertGroup(std::mem::take(&mut open.insertions));
            }
            continue;
        }
        open.insertions.clear();
        let (Message::Update(_), Some(key)) = (message, key) else { continue };
        let values: Option<Vec<Value<'_>>> =
            key.iter().map(|n| new.get(*n).copied().filter(|value| *value != Value::Unchanged)).collect();
        // A row that gets another key takes its unchanged large values along.
        let Some(values) = values.filter(|_| change.old.is_none()) else {
            open.updates.clear();
            continue;
        };
        if let Some((earlier, row)) = open.updates.insert(values, (at, new))
            && overwrites(new, row)
        {
            steps[earlier] = Step::DeferTo(at);
        }
    }
    steps
}

#[cfg(test)]
mod tests {
    use sextant_client::pgoutput::RowChange;
    use sextant_redo::Lsn;

    use super::*;

    const WITH_TRIGGER: u32 = 9;
    const COMMIT: Message<'_> = Message::Commit { end: Lsn::ZERO };

    fn row<'a>(relation: u32, old: Option<&'a str>, key: &'a str, value: Value<'a>) -> RowChange<'a> {
        RowChange {
            relation,
            old: old.map(|old| vec![Value::Text(old), Value::Null]),
            new: Some(vec![Value::Text(key), value]),
        }
    }

    fn update(relation: u32, key: &str) -> Message<'_> {
        Message::Update(row(relation, None, key, Value::Null))
    }

    fn insertions(relation: u32, count: usize) -> impl Iterator<Item = Message<'static>> {
        (0..count).map(move |_| Message::Insert(row(relation, None, "", Value::Null)))
    }

    /// Returns the deferred messages with the positions that they wait for.
    fn deferred(messages: &[Message<'_>], combining: &Combining) -> Vec<(usize, usize)> {
        let of = |relation| if relation == WITH_TRIGGER { Combining::Never } else { combining.clone() };
        let waiting = |(at, step)| if let Step::DeferTo(later) = step { Some((at, later)) } else { None };
        schedule(messages, of).into_iter().enumerate().filter_map(waiting).collect()
    }

    #[test]
    fn an_update_is_left_out_only_if_nothing_can_tell() {
        let keyed = Combining::Freely(Some(vec![0]));
        let hot =
            [update(1, "a"), update(1, "b"), update(2, "a"), COMMIT, update(1, "a"), COMMIT, update(1, "a")];
        assert_eq!(deferred(&hot, &keyed), [(0, 4)]);
        assert_eq!(deferred(&hot, &Combining::Freely(None)), []);
        assert_eq!(deferred(&hot, &Combining::InOrder), []);
        let partial = || Message::Update(row(1, None, "a", Value::Unchanged));
        assert_eq!(
            deferred(&[update(1, "a"), partial(), partial(), update(1, "a")], &keyed),
            [(1, 2), (2, 3)]
        );
        for between in [update(WITH_TRIGGER, "a"), Message::Update(row(1, Some("a"), "b", Value::Unchanged))]
        {
            assert_eq!(deferred(&[update(1, "a"), between, update(1, "a")], &keyed), []);
        }
    }

    #[test]
    fn insertions_share_a_statement_unless_a_change_between_them_may_need_them() {
        let around = |between, combining: &Combining| {
            let messages: Vec<_> =
                insertions(1, 1).chain([between]).chain(insertions(1, GROUP_ROWS)).collect();
            deferred(&messages, combining)[0]
        };
        let (with_first, without_first) = ((0, GROUP_ROWS), (2, GROUP_ROWS + 1));
        assert_eq!(around(update(2, "a"), &Combining::Freely(None)), with_first);
        assert_eq!(around(update(1, "a"), &Combining::Freely(None)), without_first);
        assert_eq!(around(update(WITH_TRIGGER, "a"), &Combining::Freely(None)), without_first);
        assert_eq!(around(update(2, "a"), &Combining::InOrder), without_first);
        assert_eq!(around(COMMIT, &Combining::Freely(None)), without_first);
    }
}
