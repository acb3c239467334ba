//! Injects archiver bugs from outside, by altering the objects that the archiver stores and the folder listings that it sees.

use std::cell::RefCell;
use std::collections::BTreeMap;

use bytes::Bytes;
use sextant_history::archive::{Archive, Listing, MemoryArchive};
use sextant_history::list::RunList;
use sextant_history::name::ObjectName;
use sextant_history::run::{Entry, EntryKind, RUN_MAGIC, Run, RunHeader, RunId, RunWriter};
use sextant_redo::wire::Request;
use sextant_redo::{Batch, Lsn, PageId, SegmentId};

use super::{expect_ready, list_number};
use crate::mutant::Mutant;

/// The state of the mutants (deliberately injected bugs) that corrupt the archive.
#[derive(Default)]
pub(crate) struct Sabotage {
    mutant: Option<Mutant>,
    /// The lengths of corrupted archive runs, keyed by the last component of their names.
    lengths: RefCell<BTreeMap<String, u64>>,
    /// An outdated image of each page, which the injected bug substitutes for the current one.
    images: RefCell<BTreeMap<PageId, Entry>>,
    /// All records sent to storage nodes, including those that were later truncated.
    sent: RefCell<BTreeMap<(SegmentId, Lsn), Entry>>,
}

impl Sabotage {
    pub(super) fn new(mutant: Option<Mutant>) -> Sabotage {
        Sabotage { mutant, ..Sabotage::default() }
    }

    /// Records the log in a request that a storage node receives.
    pub(crate) fn observe_request(&self, request: &Request) {
        let (Some(Mutant::PastFromUnclearedCopy), Request::Append(append)) = (self.mutant, request) else {
            return;
        };
        let batch = Batch::decode(&append.batch).expect("writers send valid log");
        for at in batch.record_locations() {
            let bytes = batch.bytes().slice(at.start as usize..(at.start + at.len) as usize);
            let entry = Entry { page: at.page, lsn: at.lsn, kind: EntryKind::Record, bytes };
            self.sent.borrow_mut().insert((append.segment, at.lsn), entry);
        }
    }

    /// Under the mutant `CountOldListNumber`, removes newer run lists from the folder listing of an archiver that has just
    /// written run list `own`.
    pub(super) fn hide_lists_above(&self, own: u64, listing: &mut Listing) {
        if self.mutant == Some(Mutant::CountOldListNumber) {
            listing.objects.retain(|object| list_number(&object.name).is_none_or(|number| number <= own));
        }
    }

    /// Returns the object as an archiver with the injected bug would have written it. `is_folded` is true for a run merged from
    /// other runs.
    pub(super) fn corrupt_object(&self, object: &str, bytes: Bytes, is_folded: bool) -> Bytes {
        let name = object.rsplit('/').next().unwrap_or_default();
        match (self.mutant, ObjectName::parse(name)) {
            (Some(Mutant::ImageOlderThanRun), Some(ObjectName::Run { from, .. })) if !is_folded => {
                self.spoil_run(name, &bytes, |_, entries| self.exchange_images(entries, from))
            }
            (Some(Mutant::PastFromUnclearedCopy), Some(ObjectName::Run { .. })) if !is_folded => {
                self.spoil_run(name, &bytes, |id, entries| self.add_void_records(id, entries))
            }
            (Some(Mutant::FoldDropsRecords), Some(ObjectName::Run { .. })) if is_folded => {
                self.spoil_run(name, &bytes, |_, entries| {
                    let last = entries.last().map(|entry| entry.page);
                    entries.retain(|entry| Some(entry.page) != last);
                })
            }
            (Some(_), Some(ObjectName::List { .. })) => self.right_lengths(bytes),
            _ => bytes,
        }
    }

    fn spoil_run(&self, name: &str, bytes: &Bytes, spoil: impl FnOnce(RunId, &mut Vec<Entry>)) -> Bytes {
        let header = RunHeader::decode(bytes).expect("an archiver writes valid run headers");
        // An archive run ends with its magic number. Keep the timestamps that may follow it unchanged.
        let magic = bytes.windows(RUN_MAGIC.len()).rposition(|window| window == RUN_MAGIC);
        let len = magic.expect("a run has a trailer") + RUN_MAGIC.len();
        let store = MemoryArchive::new();
        expect_ready(store.create(name, bytes.clone())).expect("the new archive is empty");
        let run = expect_ready(Run::open(&store, name, header.id, len as u64)).expect("the run is valid");
        let mut entries =
            expect_ready(run.read_entries(&store, 0..run.chunk_count())).expect("the run is valid");
        spoil(header.id, &mut entries);
        let mut writer = RunWriter::new(&header).expect("the run header is valid");
        entries.iter().for_each(|entry| writer.push(entry).expect("altered entries are still well-formed"));
        writer.finish(run.time_table().to_vec()).expect("the time table comes from a valid run");
        let spoiled = writer.take_output(usize::MAX);
        self.lengths.borrow_mut().insert(name.to_owned(), spoiled.len() as u64);
        [&spoiled[..], &bytes[len..]].concat().into()
    }

    /// Replaces page images with outdated ones. Skips pages that have other entries in the archive run, so
    /// that the run still looks consistent.
    fn exchange_images(&self, entries: &mut [Entry], from: Lsn) {
        let mut images = self.images.borrow_mut();
        for at in 0..entries.len() {
            let is_alone = |other: Option<&Entry>| other.is_none_or(|other| other.page != entries[at].page);
            let is_alone =
                is_alone(at.checked_sub(1).map(|before| &entries[before])) && is_alone(entries.get(at + 1));
            if entries[at].kind != EntryKind::Image {
                continue;
            }
            let early = images.entry(entries[at].page).or_insert_with(|| entries[at].clone());
            if is_alone && entries[at].lsn <= from {
                entries[at] = early.clone();
            }
        }
    }

    /// Adds the records that storage nodes received but the run lacks. A record is added only if it continues its page's chain in
    /// the run, so that the run still looks consistent.
    fn add_void_records(&self, RunId { group, from, to }: RunId, entries: &mut Vec<Entry>) {
        let sent = self.sent.borrow();
        let of_run = sent.range((group.segment, from)..=(group.segment, to));
        for (_, entry) in of_run.filter(|(_, entry)| entry.lsn > from) {
            let at = entries.partition_point(|other| other.page <= entry.page);
            let before = entries[..at].last().filter(|other| other.page == entry.page);
            let link = entry.record().expect("writers send valid log").prev_page;
            if before.map_or(link <= from, |before| before.lsn == link) {
                entries.insert(at, entry.clone());
            }
        }
    }

    /// Updates the sizes in a run list to match the archive runs that were corrupted.
    fn right_lengths(&self, bytes: Bytes) -> Bytes {
        let mut list = RunList::decode(&bytes).expect("an archiver writes valid run lists");
        let lengths = self.lengths.borrow();
        for run in &mut list.runs {
            run.bytes = lengths.get(&run.object).copied().unwrap_or(run.bytes);
        }
        Bytes::from(list.encode().expect("a decoded run list can be encoded again"))
    }
}
