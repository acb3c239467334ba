//! Bulk insertion of a sorted run of entries, used for loading rows, inserting their keys and building indexes.
//!
//! All entries that belong to one leaf are inserted together. Entries after the tree's last key go into new leaves, each of which
//! is written once as a whole.

use super::build::{NodeHeaderPlan, SplitKey, build, common_prefix};
use super::change::{entry_size, insert_all, insert_at, set_right};
use super::descend::Target;
use super::node::{CAPACITY, Node, SLACK};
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
    /// Whether the next entry also belongs to this leaf but does not fit.
    is_full: bool,
}

/// Returns an upper bound on the log bytes that one call of [`Tree::insert_sorted`] writes for these entries.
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
    /// Inserts the first entries of an ascending run in one MTR: all that belong to one leaf and fit there, or that follow the
    /// tree's last entry. Returns the number of entries inserted or skipped. It is at least one, unless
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
        let LeafInsertPlan { entries, mut done, is_full } = take(node, run, admit);
        let ends_tree = node.right().is_none() && entries.last().is_none_or(|(_, at)| *at == node.count());
        insert_taken(mtr, leaf, run, &entries);
        if is_full && ends_tree {
            done += self.extend(mtr, leaf, &run[done..], admit)?;
        }
        if done == 0 && is_full {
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

    /// Appends the first entries of a run to the tree in new leaves. The caller has found that the first entry does not fit in
    /// the last leaf. Returns the number of entries appended, or 0 if appending needs a larger change than new entries in the
    /// leaf's parent, such as a split.
    fn extend(
        &self,
        mtr: &mut MiniTxn<'_>,
        leaf: PageHandle,
        run: &[RunEntry<'_>],
        admit: &RunFilter<'_>,
    ) -> Step<usize> {
        mtr.track_staged(leaf);
        let node = Node(mtr.bytes(leaf));
        let Some(last) = node.count().checked_sub(1) else { return Ok(0) };
        let before = [node.prefix(), node.suffix(last)].concat();
        if mtr.page(leaf) == self.root || before.as_slice() >= run[0].0 {
            return Ok(0);
        }
        let mut leaves = cut(&before, run, admit);
        if node.free() < leaves[0].low.len() {
            return Ok(0);
        }
        let parent = self.find_to_change(mtr, Target::At(leaves[0].low), 1, true)?;
        let above = Node(mtr.bytes(parent));
        let (at, mut room) = (above.count(), above.free());
        let fitting = leaves.iter().take_while(|new| {
            let entry = entry_size(new.low.len(), 8);
            let fits = entry <= room;
            room = room.saturating_sub(entry);
            fits
        });
        let fitting = fitting.count();
        if above.right().is_some() || above.search(leaves[0].low) != Err(at) || fitting == 0 {
            return Ok(0);
        }
        leaves.truncate(fitting);
        if let Some(last) = leaves.last_mut() {
            last.to = last.from + fitting_last(last.low, &run[last.from..last.to]);
        }
        let mut pages = Vec::with_capacity(leaves.len());
        for _ in &leaves {
            pages.push(mtr.allocate_beside(self.root)?);
        }
        for (n, new) in leaves.iter().enumerate() {
            let plan = NodeHeaderPlan {
                root: self.root,
                level: 0,
                low: new.low,
                high: leaves.get(n + 1).map(|next| next.low),
                right: pages.get(n + 1).map(|next| mtr.page(*next)),
            };
            build(mtr, pages[n], &plan, run[new.from..new.to].iter().map(whole));
        }
        set_right(mtr, leaf, mtr.page(pages[0]), leaves[0].low);
        let children: Vec<[u8; 8]> = pages.iter().map(|page| mtr.page(*page).0.to_le_bytes()).collect();
        let prefix = Node(mtr.bytes(parent)).prefix_len();
        let entries = leaves.iter().zip(&children).map(|(new, page)| (&new.low[prefix..], &page[..]));
        insert_all(mtr, parent, at, entries);
        Ok(leaves.last().map_or(0, |last| last.to))
    }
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
    let prefix = node.prefix_len();
    let mut taken = LeafInsertPlan { entries: Vec::new(), done: 0, is_full: false };
    let (mut used, mut from) = (0, 0);
    for (n, entry) in run.iter().enumerate() {
        let (key, value) = entry;
        let ascends = n == 0 || run[n - 1].0 < *key;
        if !ascends || !is_legal(entry) || !holds(node, key) {
            break;
        }
        // An entry often goes directly after the previous one, so try that position before searching the
        // node.
        let place = match from < node.count() && node.suffix(from) < &key[prefix..] {
            true => node.search(key),
            false if node.has_key(from, key) => Ok(from),
            false => Err(from),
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
        let size = entry_size(key.len() - prefix, value.len());
        if used + size > node.room_at(at) && used + size + reserve_after(key, value) > node.free() {
            taken.is_full = true;
            break;
        }
        used += size;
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
fn cut<'r>(before: &[u8], run: &[RunEntry<'r>], admit: &RunFilter<'_>) -> Vec<NewLeaf<'r>> {
    let run = &run[..usable(run, admit)];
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
        if before >= key || is_rival || !is_legal(entry) {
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

/// Returns how many entries of a run fit in a new rightmost leaf, which has no high fence and so no prefix compression.
fn fitting_last(low: &[u8], run: &[RunEntry<'_>]) -> usize {
    let mut bytes = low.len();
    let fits = |(key, value): &&RunEntry<'_>| {
        bytes += entry_size(key.len(), value.len());
        bytes + reserve_after(key, value) <= CAPACITY
    };
    run.iter().take_while(fits).count().max(1)
}
