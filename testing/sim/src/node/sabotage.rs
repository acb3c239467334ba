//! Injects storage node bugs from outside, by altering the node's requests, replies and disk contents. The node's own code is
//! unaware of them.

use bytes::Bytes;
use sextant_redo::wire::{Append, Epochs, PageResult, Reply, Request, SegmentError};
use sextant_redo::{Lsn, PAGE_SIZE, Page, page};
use sextant_segment_store::core::{Entry, ReplyAddress, Store};
use sextant_segment_store::disk::Disk;
use sextant_segment_store::log::{self, FileHeader, GroupHeader};

use crate::disk::SimDisk;
use crate::mutant::Mutant;

/// The size of the header of a group of log entries, in bytes.
const GROUP_HEADER: usize = 40;
/// The size of a log file's header, in bytes.
const FILE_HEADER: usize = 4096;

/// Changes a request before the node sees it.
pub(super) fn request(mutant: Mutant, store: &Store, request: &mut Request) {
    if let (Mutant::CopyMissesChanges, Request::CopyChanges { segment, since, .. }) = (mutant, &mut *request)
        && let Some(slot) = store.segments().get(segment)
    {
        *since = slot.segment.chain().log_start().max(*since);
    }
    if let (Mutant::NoEpochCheck, Request::Append(Append { segment, epochs, .. })) = (mutant, request)
        && let Some(slot) = store.segments().get(segment)
    {
        *epochs = slot.segment.state().epochs;
    }
}

/// Returns a forged request to deliver just before `request`, if the injected bug needs one.
pub(super) fn before(mutant: Mutant, store: &Store, request: &Request) -> Option<Request> {
    let (Mutant::ArchiveAboveVdl, Request::Archive { segment }) = (mutant, request) else { return None };
    let state = store.segments().get(segment)?.segment.state();
    Some(Request::Advance { segment: *segment, epochs: state.epochs, vdl: state.scl, pgmrpl: Lsn::ZERO })
}

/// Alters an outgoing reply. `reads_page` is true if it answers a page read.
pub(super) fn reply(mutant: Mutant, store: &Store, reads_page: bool, reply: &mut Reply) {
    match (mutant, &mut *reply) {
        (Mutant::AckHighest, Reply::Appended { segment, scl }) => {
            if let Some(slot) = store.segments().get(segment) {
                *scl = slot.segment.chain().highest_lsn();
            }
        }
        (Mutant::ServeUnchecked, Reply::PageResults(results)) => {
            let failed = results.iter_mut().filter(|result| **result == PageResult::Failed);
            failed.for_each(|result| *result = PageResult::Zero);
        }
        (Mutant::TrustRestartedNodes, Reply::Vouched(is_vouched)) => *is_vouched = true,
        (Mutant::PagesMixedUp, Reply::PageResults(results)) => results.reverse(),
        (Mutant::ServeUnchecked, Reply::Error(SegmentError::Damaged { .. })) if reads_page => {
            let mut made = Page::zero();
            page::set_checksum(&mut made.0);
            *reply = Reply::Page { image: Bytes::copy_from_slice(&made.0[..]) };
        }
        _ => {}
    }
}

/// Alters a peer's response before the node receives it.
pub(super) fn answer(mutant: Mutant, reply: &mut Reply) {
    match (mutant, reply) {
        (Mutant::CopyOverwrites, Reply::Pages(part) | Reply::Changes { part, .. }) => {
            let mut images = part.images.to_vec();
            for bytes in images.chunks_exact_mut(PAGE_SIZE) {
                if let Ok(image) = <&mut [u8; PAGE_SIZE]>::try_from(bytes) {
                    page::set_lsn_and_id(image, page::id(image), part.pgmrpl);
                    page::set_checksum(image);
                }
            }
            part.images = images.into();
        }
        (Mutant::TakeOldList, Reply::State(state)) => {
            if let Some(last) = state.truncations.last_mut() {
                last.epoch = state.epochs.volume;
            }
        }
        _ => {}
    }
}

/// Whether the request reads a single page.
pub(super) fn reads_page(request: &Request) -> bool {
    matches!(request, Request::ReadPage { .. })
}

/// The reply addresses of page reads in progress.
pub(super) type Reads = std::collections::BTreeSet<ReplyAddress>;

/// Decodes the log entries in a log write.
pub(super) fn entries(bytes: &[u8]) -> Vec<Entry> {
    groups(bytes).into_iter().flat_map(|(at, header)| located(bytes, at, header)).map(|(_, e)| e).collect()
}

fn groups(bytes: &[u8]) -> Option<(usize, GroupHeader)> {
    let at = if FileHeader::decode(bytes).is_ok() { FILE_HEADER } else { 0 };
    Some((at, GroupHeader::decode(bytes.get(at..)?).ok()?))
}

fn located(bytes: &[u8], at: usize, header: GroupHeader) -> Vec<(usize, Entry)> {
    let group = Bytes::copy_from_slice(&bytes[at..at + GROUP_HEADER + header.payload as usize]);
    let (mut found, mut next) = (Vec::new(), GROUP_HEADER);
    while let Ok((entry, end)) = Entry::decode(&group, next) {
        found.push((at + next, entry));
        next = end;
    }
    found
}

/// Zeroes the epochs in a log write, so that the node acknowledges epochs that it does not persist.
pub(crate) fn forget_epochs(bytes: &mut [u8]) {
    let Some((at, header)) = groups(bytes) else { return };
    for (mut place, entry) in located(bytes, at, header) {
        if let Entry::Epochs(segment, _) = entry {
            Entry::Epochs(segment, Epochs::default()).encode(&mut |part| {
                bytes[place..place + part.len()].copy_from_slice(part);
                place += part.len();
            });
        }
    }
    header.encode(&mut bytes[at..]);
}

/// Recomputes the checksum of a torn log group, so that recovery accepts it.
pub(super) fn believe_torn_group(disk: &SimDisk) {
    let names = disk.list().unwrap_or_default();
    let mut files: Vec<(u32, String)> =
        names.into_iter().filter_map(|name| Some((log::file_number(&name)?, name))).collect();
    files.sort();
    for (number, name) in files {
        disk.edit_file(&name, |bytes| {
            let Ok(header) = FileHeader::decode(bytes) else { return };
            let (mut at, mut sequence) = (FILE_HEADER, header.first_sequence);
            while at < bytes.len() && GroupHeader::has_group_prefix(&bytes[at..], sequence) {
                let word = |from| u32::from_le_bytes(bytes[from..from + 4].try_into().expect("four bytes"));
                let (payload, entries, node) = (word(at + 4), word(at + 28), header.identity.node);
                let group = GroupHeader { payload, sequence, node, file: number, entries };
                if at + group.size_on_disk() > bytes.len() {
                    return;
                }
                group.encode(&mut bytes[at..]);
                at += group.size_on_disk();
                sequence += 1;
            }
        });
    }
}
