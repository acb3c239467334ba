//! Bulk insertion of a sorted run of entries, used for loading rows, inserting their keys and building indexes.
//!
//! All entries that belong to one leaf are inserted together. Entries after the tree's last key go into new leaves, each of which
//! is written once as a whole. So does a long series of index entries between two keys, such as the new rows of a posting list.

use std::cmp::Ordering;

use super::build::{NodeHeaderPlan, SplitKey, build, entries, size};
use super::change::{entry_size, insert_all, insert_at, set_right, truncate};
use super::descend::Target;
use super::diff::common_prefix;
use super::node::{CAPACITY, Node, SLACK, compare_keys};
use super::shape::start_of_child;
use super::split::Incoming;
use super::{MAX_KEY, Tree, max_value};
use crate::buffer::{Step, StorageError};
use crate::mtr::{MiniTxn, PageHandle};

/// An entry to insert, as (key, value). A *run* is a list of such entries in key order.
pub type RunEntry<'e> = (&'e [u8], &'e [u8]);

/// The maximum number of leaves that one MTR creates, which bounds the pages latched and logged together.
const LEAVES_AT_ONCE: usize = 8;
/// The number of bytes, counting fence keys and entries, to which a new leaf is filled.
const LOADED: usize = CAPACITY - SLACK;
/// An entry with a longer value may use a leaf's slack, because leaving it out would waste far more than the slack.
const LONG_VALUE: usize = 2 * SLACK;
/// The maximum log bytes that a new leaf needs in addition to its entries.
const LEAF_LOG: usize = 256;
/// The bytes of entries between two keys of a leaf from which they get leaves of their own. Fewer would leave the pages around
/// them emptier than a split does.
const LONG_GAP: usize = 2 * CAPACITY;

/// Specifies which entries a sorted bulk insertion skips.
#[derive(Debug)]
pub enum RunFilter<'r> {
    /// Skips entries whose key already exists. The old value remains.
    New,
    /// Like `New`, but for a unique index. The first field is the length in bytes of the row id that ends
    /// each key. An entry is also skipped if an adjacent key is, or may be, the same apart from its row id.
    /// The second field collects the positions of all skipped entries in the run.
    Alone(usize, &'r mut Vec<usize>),
    /// Like `Alone`, but ends the insertion before the first entry that would be skipped.
    WhileAlone(usize),
}

impl RunFilter<'_> {
    /// Returns the key without its row id, which must be unique, or `None` if the index is not unique.
    fn stem<'k>(&self, key: &'k [u8]) -> Option<&'k [u8]> {
        match self {
            RunFilter::New => None,
            RunFilter::Alone(tail, _) | RunFilter::WhileAlone(tail) => {
                Some(&key[..key.len().saturating_sub(*tail)])
            }
        }
    }

    /// Notes an entry that is not inserted, and returns whether the insertion continues after it.
    fn skip(&mut self, at: usize) -> bool {
        if let RunFilter::Alone(_, refused) = self {
            refused.push(at);
        }
        !matches!(self, RunFilter::WhileAlone(_))
    }
}

/// The entries of a sorted run that will be inserted into one leaf.
struct LeafInsertPlan {
    /// One pair per entry to insert: its index in the run, and the index of the leaf's entry before which it
    /// goes.
    entries: Vec<(usize, usize)>,
    /// The number of run entries that were accepted or skipped.
    done: usize,
    /// The position of the next entry in this leaf, if it belongs there but does not fit.
    full_at: Option<usize>,
}

/// Returns an upper bound on the log bytes that one call of [`Tree::insert_sorted`] writes for these entries. It leaves out
/// the old entries that a long series moves to a new leaf, so such a step may be repeated with a larger reservation.
#[must_use]
pub fn max_run_log_bytes(run: &[RunEntry<'_>]) -> u64 {
    let most = LEAVES_AT_ONCE * CAPACITY;
    let mut bytes = 0;
    for (key, value) in run {
        bytes += entry_size(key.len(), value.len());
        if bytes >= most {
            break;
        }
    }
    (bytes.min(most) + (2 + bytes.min(most) / CAPACITY) * LEAF_LOG + 1024) as u64
}

impl Tree {
    /// Inserts the first entries of an ascending run in one MTR: all that belong to one leaf and fit there, or that fill
    /// new leaves behind it. Returns the number of entries inserted or skipped. It is at least one, unless
    /// [`RunFilter::WhileAlone`] stops at the first.
    ///
    /// # Errors
    /// As [`Tree::edit`], when the first entry is too large.
    pub fn insert_sorted(
        &self,
        mtr: &mut MiniTxn<'_>,
        run: &[RunEntry<'_>],
        admit: &mut RunFilter<'_>,
    ) -> Step<usize> {
        let Some((first, value)) = run.first() else {
            return Ok(0);
        };
        check_size(first, value)?;
        let leaf = self.find_to_change(mtr, Target::At(first), 0, true)?;
        let node = Node(mtr.bytes(leaf));
        let LeafInsertPlan { entries: taken, mut done, full_at } = take(node, run, admit);
        let count = full_at.map_or(0, |at| count_for_new_leaves(node, at, &run[done..], admit));
        insert_taken(mtr, leaf, run, &taken);
        if count > 0 {
            done += self.extend(mtr, leaf, &run[done..done + count])?;
        }
        if done == 0 && full_at.is_some() {
            self.split_for(mtr, leaf, run)?;
            done = 1;
        }
        Ok(done)
    }

    /// Splits a leaf to insert the first entry of a run.
    fn split_for(&self, mtr: &mut MiniTxn<'_>, leaf: PageHandle, run: &[RunEntry<'_>]) -> Step<()> {
        let (node, (key, value)) = (Node(mtr.bytes(leaf)), run[0]);
        let at = node.search(key).unwrap_or_else(|at| at);
        let separator = if at < node.count() { separator_for_run(node, run) } else { None };
        let incoming = Incoming { at, replaces: false, key: key.to_vec(), value: value.to_vec() };
        self.split_at(mtr, leaf, incoming, separator)
    }

    /// Puts the first entries of a run in new leaves behind a full leaf. The run is the result of [`count_for_new_leaves`]. The
    /// leaf's entries after it, its *tail*, move to one more new leaf. Returns the number of entries inserted, or 0 if that needs a
    /// larger change than new entries in the leaf's parent, such as a split.
    fn extend(&self, mtr: &mut MiniTxn<'_>, leaf: PageHandle, run: &[RunEntry<'_>]) -> Step<usize> {
        mtr.track_staged(leaf);
        let copy = *mtr.bytes(leaf);
        let node = Node(&copy);
        let at = match node.search(run[0].0) {
            Err(at) if at > 0 && mtr.page(leaf) != self.root => at,
            _ => return Ok(0),
        };
        let key_at = |n: usize| [node.prefix(), node.suffix(n)].concat();
        let mut leaves = cut(&key_at(at - 1), run);
        let first_of_tail = (at < node.count()).then(|| key_at(at));
        let tail_low = first_of_tail.as_deref().map(|first| separator(run[run.len() - 1].0, first));
        let tail_plan = tail_low.map(|low| NodeHeaderPlan {
            root: self.root,
            level: 0,
            low,
            high: node.high(),
            right: node.right(),
        });
        let tail = || entries(node).skip(at);
        let moved: usize = tail().map(|(key, value)| entry_size(key.suffix.len(), value.len())).sum();
        if node.free() + moved + node.high().map_or(0, <[u8]>::len) < leaves[0].low.len()
            || tail_plan.as_ref().is_some_and(|plan| size(plan, tail()) > CAPACITY)
        {
            return Ok(0);
        }
        let parent = self.find_to_change(mtr, Target::At(leaves[0].low), 1, true)?;
        let above = Node(mtr.bytes(parent));
        let place = match above.search(leaves[0].low) {
            Err(place) if place > 0 && above.child(place - 1) == Some(mtr.page(leaf)) => place,
            _ => return Ok(0),
        };
        let (prefix, room) = (above.prefix_len(), above.free());
        let mut needed = tail_low.map_or(0, |low| entry_size(low.len(), 8));
        leaves.retain(|new| {
            needed += entry_size(new.low.len(), 8);
            needed <= room
        });
        let Some(last) = leaves.last_mut() else { return Ok(0) };
        let fences = last.low.len() + tail_low.or(node.high()).map_or(0, <[u8]>::len);
        last.to = last.from + fitting_last(fences, &run[last.from..last.to]);
        let inserted = last.to;
        let lows: Vec<&[u8]> = leaves.iter().map(|new| new.low).chain(tail_low).collect();
        let mut pages = Vec::with_capacity(lows.len());
        for _ in &lows {
            pages.push(mtr.allocate_beside(self.root)?);
        }
        for (n, new) in leaves.iter().enumerate() {
            let plan = NodeHeaderPlan {
                root: self.root,
                level: 0,
                low: new.low,
                high: lows.get(n + 1).copied().or(node.high()),
                right: pages.get(n + 1).map(|next| mtr.page(*next)).or(node.right()),
            };
            build(mtr, pages[n], &plan, run[new.from..new.to].iter().map(whole));
        }
        if let Some(plan) = &tail_plan {
            build(mtr, pages[leaves.len()], plan, tail());
            truncate(mtr, leaf, at);
        }
        set_right(mtr, leaf, mtr.page(pages[0]), lows[0]);
        let children: Vec<[u8; 8]> = pages.iter().map(|page| mtr.page(*page).0.to_le_bytes()).collect();
        let pointers = lows.iter().zip(&children).map(|(low, page)| (&low[prefix..], &page[..]));
        insert_all(mtr, parent, place, pointers);
        Ok(inserted)
    }
}

/// Returns how many leading entries of a run may go into new leaves, given that the first has passed the filter `admit` and belongs
/// before the entry `at` of a full leaf. They all lie between the same two keys of the tree.
fn count_for_new_leaves(node: Node<'_>, at: usize, run: &[RunEntry<'_>], admit: &RunFilter<'_>) -> usize {
    let Some(end) = start_of_child(node, at) else { return usable(run, admit) };
    let (mut count, mut bytes) = (0, 0);
    for (key, value) in run {
        let may_be_rival = admit.stem(key).is_some_and(|stem| end.starts_with(stem));
        // Entries with values gain too little from a longer common prefix.
        if bytes >= LEAVES_AT_ONCE * CAPACITY || !value.is_empty() || *key >= end.as_slice() || may_be_rival {
            break;
        }
        (count, bytes) = (count + 1, bytes + entry_size(key.len(), 0));
    }
    let run = if bytes >= LONG_GAP { &run[..usable(&run[..count], admit)] } else { &[] };
    // A duplicate key may have ended the series early.
    let bytes: usize = run.iter().map(|(key, _)| entry_size(key.len(), 0)).sum();
    if bytes >= LONG_GAP { run.len() } else { 0 }
}

/// Returns the separator that leaves a full leaf nine tenths full once the run has been merged into it. Returns `None` if the run
/// has too few entries for the leaf to fill a good part of the right side too.
fn separator_for_run(node: Node<'_>, run: &[RunEntry<'_>]) -> Option<Vec<u8>> {
    let (count, prefix) = (node.count(), node.prefix());
    let mut new = run.iter().take_while(|entry| is_legal(entry) && holds(node, entry.0)).map(|(key, _)| *key);
    new.clone().nth(count / 2)?;
    let (mut next, mut at) = (new.next(), 0);
    let mut merged = std::iter::from_fn(|| match next.and_then(|key| key.strip_prefix(prefix)) {
        Some(suffix) if suffix < node.suffix(at) => {
            next = new.next();
            Some(suffix)
        }
        _ => {
            at += 1;
            Some(node.suffix(at - 1))
        }
    });
    // At most `count` keys are taken, so `at` stays inside the node.
    let (last, first) = (merged.nth((count * 9 / 10).checked_sub(1)?)?, merged.next()?);
    Some([prefix, first.get(..=common_prefix(last, first)).unwrap_or(first)].concat())
}

fn check_size(key: &[u8], value: &[u8]) -> Result<(), StorageError> {
    if key.len() > MAX_KEY {
        return Err(StorageError::KeyTooLarge { len: key.len(), limit: MAX_KEY });
    }
    let (len, limit) = (value.len(), max_value(key.len()));
    if len > limit { Err(StorageError::ValueTooLarge { len, limit }) } else { Ok(()) }
}

fn is_legal((key, value): &RunEntry<'_>) -> bool {
    check_size(key, value).is_ok()
}

fn whole<'e>(entry: &RunEntry<'e>) -> (SplitKey<'e>, &'e [u8]) {
    let (key, value) = *entry;
    (SplitKey { prefix: &[], suffix: key }, value)
}

/// Returns the bytes that stay free after the last entry of a loaded leaf: the slack, or only room for a high fence.
fn reserve_after(key: &[u8], value: &[u8]) -> usize {
    if value.len() > LONG_VALUE { key.len() } else { SLACK }
}

/// Whether the key lies between the node's fences.
fn holds(node: Node<'_>, key: &[u8]) -> bool {
    key >= node.low() && node.high().is_none_or(|high| key < high)
}

/// Chooses the leading entries of `run` that are in the node's key range and fit in its free space.
fn take(node: Node<'_>, run: &[RunEntry<'_>], admit: &mut RunFilter<'_>) -> LeafInsertPlan {
    let (prefix, count, high) = (node.prefix_len(), node.count(), node.high());
    let mut taken = LeafInsertPlan { entries: Vec::new(), done: 0, full_at: None };
    let (mut used, mut from) = (0, 0);
    for (n, entry) in run.iter().enumerate() {
        let (key, value) = entry;
        let ascends = if n == 0 { *key >= node.low() } else { compare_keys(run[n - 1].0, key).is_lt() };
        if !ascends || !is_legal(entry) || high.is_some_and(|high| compare_keys(key, high).is_ge()) {
            break;
        }
        // An entry often goes directly after the previous one, so try that position before searching the
        // node.
        let place = match (from < count).then(|| compare_keys(node.suffix(from), &key[prefix..])) {
            Some(Ordering::Less) => node.search(key),
            Some(Ordering::Equal) => Ok(from),
            Some(Ordering::Greater) | None => Err(from),
        };
        let is_admitted = |at: &usize| {
            admit.stem(key).is_none_or(|stem| {
                is_alone(node, *at, stem, key.len())
                    && taken.entries.last().is_none_or(|(last, _)| admit.stem(run[*last].0) != Some(stem))
            })
        };
        let Some(at) = place.err().filter(is_admitted) else {
            if !admit.skip(n) {
                break;
            }
            taken.done += 1;
            continue;
        };
        from = at;
        used += entry_size(key.len() - prefix, value.len());
        // A new leaf behind this one needs room here for a longer high fence.
        let fence =
            high.filter(|_| at == count && at > 0).map_or(0, |high| key.len().saturating_sub(high.len()));
        if used + fence > node.room_at(at) && used + reserve_after(key, value) > node.free() {
            taken.full_at = Some(at);
            break;
        }
        taken.entries.push((n, at));
        taken.done += 1;
    }
    taken
}

/// Whether no entry next to position `at` can have the same key prefix `stem`, in this node or in a neighbouring one.
pub(super) fn is_alone(node: Node<'_>, at: usize, stem: &[u8], len: usize) -> bool {
    let prefix = node.prefix();
    let is_rival = |n: usize| {
        let suffix = node.suffix(n);
        prefix.len() + suffix.len() == len
            && match stem.strip_prefix(prefix) {
                Some(rest) => suffix.starts_with(rest),
                None => prefix.starts_with(stem),
            }
    };
    stem >= node.low()
        && node.high().is_none_or(|high| !high.starts_with(stem))
        && !(at > 0 && is_rival(at - 1))
        && !(at < node.count() && is_rival(at))
}

/// Stages the insertion of the entries that `take` chose for this leaf.
fn insert_taken(mtr: &mut MiniTxn<'_>, leaf: PageHandle, run: &[RunEntry<'_>], taken: &[(usize, usize)]) {
    let (Some((first, at)), Some((last, end))) = (taken.first(), taken.last()) else { return };
    let prefix = Node(mtr.bytes(leaf)).prefix_len();
    let entry = |n: usize| (&run[n].0[prefix..], run[n].1);
    if at == end && last - first + 1 == taken.len() {
        insert_all(mtr, leaf, *at, (*first..=*last).map(entry));
    } else {
        insert_at(mtr, leaf, taken.iter().map(|(n, at)| (*at, entry(*n))));
    }
}

/// A planned leaf: its low fence and its range of entries in the run.
struct NewLeaf<'r> {
    low: &'r [u8],
    from: usize,
    to: usize,
}

/// Returns the shortest prefix of `key` that sorts after `before`.
fn separator<'k>(before: &[u8], key: &'k [u8]) -> &'k [u8] {
    &key[..key.len().min(common_prefix(before, key) + 1)]
}

/// Divides the start of a run into new leaves. Each leaf keeps a tenth of its space free, like other leaves that fill up at the
/// end of the tree.
fn cut<'r>(before: &[u8], run: &[RunEntry<'r>]) -> Vec<NewLeaf<'r>> {
    let (mut leaves, mut from, mut low) = (Vec::new(), 0, separator(before, run[0].0));
    while from < run.len() && leaves.len() < LEAVES_AT_ONCE {
        let to = from + fitting(low, &run[from..]);
        leaves.push(NewLeaf { low, from, to });
        if let Some((next, _)) = run.get(to) {
            low = separator(run[to - 1].0, next);
        }
        from = to;
    }
    leaves
}

/// Returns how many leading entries of a run can go into new leaves. They must be in ascending order, be within the size limits,
/// and pass the filter `admit`.
fn usable(run: &[RunEntry<'_>], admit: &RunFilter<'_>) -> usize {
    let (mut bytes, mut count) = (0, 1);
    while let Some(entry) = run.get(count)
        && bytes < LEAVES_AT_ONCE * CAPACITY
    {
        let (before, key) = (run[count - 1].0, entry.0);
        let is_rival = admit.stem(key).is_some_and(|stem| admit.stem(before) == Some(stem));
        if compare_keys(before, key).is_ge() || is_rival || !is_legal(entry) {
            break;
        }
        bytes += entry_size(key.len(), entry.1.len());
        count += 1;
    }
    count
}

/// Returns how many entries of a run fit in a new leaf that has a right sibling. The result is at least one.
fn fitting(low: &[u8], run: &[RunEntry<'_>]) -> usize {
    let (mut bytes, mut count) = (0, 0);
    while let Some((key, value)) = run.get(count) {
        bytes += entry_size(key.len(), value.len());
        let loaded = if value.len() > LONG_VALUE { CAPACITY } else { LOADED };
        let fences = |high: &[u8]| low.len() + high.len();
        let fits = match run.get(count + 1) {
            None => fences(&[]) + bytes + reserve_after(key, value) <= CAPACITY,
            Some((next, _)) if fences(next) + bytes <= loaded => true,
            Some((next, _)) => {
                let high = separator(key, next);
                fences(high) + bytes - (count + 1) * common_prefix(low, high) <= loaded
            }
        };
        if !fits && count > 0 {
            break;
        }
        count += 1;
    }
    count
}

/// Returns how many entries of a run fit in the last new leaf, whose fences take `fences` bytes and may have no common prefix.
fn fitting_last(fences: usize, run: &[RunEntry<'_>]) -> usize {
    let mut bytes = fences;
    let fits = |(key, value): &&RunEntry<'_>| {
        bytes += entry_size(key.len(), value.len());
        bytes + reserve_after(key, value) <= CAPACITY
    };
    run.iter().take_while(fits).count().max(1)
}
