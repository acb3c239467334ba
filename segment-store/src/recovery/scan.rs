//! Parses log files in order, without I/O: finds the valid groups and the end of the log, and decides whether that end is a torn
//! tail or corruption. Arbitrary input yields entries or an error, never a panic.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::core::{Entry, LogAddress};
use crate::disk::ALIGN;
use crate::log::layout::{FILE_HEADER, GROUP_HEADER};
use crate::log::{FileHeader, GroupHeader, LayoutError, LogIdentity, LogPosition, file_name};

use super::{LogStart, RecoveryError};

/// A callback that receives each entry and its log address.
type Apply<'a> = dyn FnMut(&Entry, LogAddress) -> Result<(), RecoveryError> + 'a;

/// The result of scanning the log to its end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScanEnd {
    /// The position of the next write.
    pub next: LogPosition,
    /// The sequence number of the first write group in each non-empty log file.
    pub first_sequences: BTreeMap<u32, u64>,
    /// The number of write groups read.
    pub groups: u64,
    /// The number of entries applied.
    pub entries: u64,
    /// The address of a partly written group at the end of the log, if any.
    pub torn: Option<LogAddress>,
}

/// A scan of the log during recovery. It must be given every log file, in order of number.
#[derive(Debug)]
pub struct LogScan {
    identity: LogIdentity,
    start: LogStart,
    end: ScanEnd,
    /// The number that the next file must have.
    expected_file: u32,
    /// Set once a file without log was seen. No later file may hold log.
    over: bool,
    /// Why the scan of the last non-empty file stopped, for the error message if that turns out to be corruption.
    stopped: Option<String>,
}

impl LogScan {
    #[must_use]
    pub fn new(identity: LogIdentity, start: LogStart) -> LogScan {
        let end =
            ScanEnd { next: start.scan, first_sequences: BTreeMap::new(), groups: 0, entries: 0, torn: None };
        LogScan { identity, start, end, expected_file: start.scan.file, over: false, stopped: None }
    }

    fn damaged(&self, what: String) -> RecoveryError {
        let LogPosition { file, offset, .. } = self.end.next;
        RecoveryError::Damaged { file: file_name(file), offset, what }
    }

    /// Scans one log file and calls `apply` for each entry.
    pub fn scan_file(
        &mut self,
        number: u32,
        bytes: &Bytes,
        apply: &mut Apply<'_>,
    ) -> Result<(), RecoveryError> {
        if number != self.expected_file {
            let what =
                format!("{} is missing, but {} exists", file_name(self.expected_file), file_name(number));
            return Err(self.damaged(what));
        }
        self.expected_file = number + 1;
        if number == self.start.scan.file && self.start.scan.offset > 0 {
            // Replay starts in the middle of this file. Its header was already valid when the checkpoint's list of pending records
            // was built.
            return self.groups(number, bytes, apply);
        }
        match FileHeader::decode(bytes) {
            Ok(header) if header.number == number => self.check_header(&header)?,
            Err(LayoutError::Version { found }) => {
                let what = format!("log format version {found} is not supported by this build");
                return Err(RecoveryError::Foreign { file: file_name(number), what });
            }
            // Accept the file although its header is torn or corrupt, because its first write group continues
            // the log.
            _ if self.goes_on_in(number, bytes) => {}
            // The file is empty, or was recycled and has not been written under its new number.
            _ => {
                self.over = true;
                return self.refuse_later_groups(number, bytes, 0);
            }
        }
        if self.over {
            return Err(self.damaged(format!(
                "the log ends here, but the later file {} also holds log",
                file_name(number)
            )));
        }
        self.end.first_sequences.insert(number, self.end.next.sequence);
        self.end.next = LogPosition { file: number, offset: FILE_HEADER as u64, ..self.end.next };
        self.end.torn = None;
        self.groups(number, bytes, apply)
    }

    /// Whether the file's first write group is intact and has the next sequence number.
    fn goes_on_in(&self, number: u32, bytes: &Bytes) -> bool {
        let first = GroupHeader::decode(bytes.get(FILE_HEADER..).unwrap_or_default());
        first.is_ok_and(|group| {
            group.node == self.identity.node
                && group.file == number
                && group.sequence == self.end.next.sequence
        })
    }

    fn check_header(&self, header: &FileHeader) -> Result<(), RecoveryError> {
        if header.identity != self.identity {
            let what = format!("node {} of cluster {}", header.identity.node, header.identity.cluster);
            return Err(RecoveryError::Foreign { file: file_name(header.number), what });
        }
        if header.first_sequence != self.end.next.sequence {
            let why = self.stopped.as_deref().unwrap_or("not found");
            let what = format!(
                "write group {} cannot be read ({why}), but {} continues with group {}",
                self.end.next.sequence,
                file_name(header.number),
                header.first_sequence
            );
            return Err(self.damaged(what));
        }
        Ok(())
    }

    fn groups(&mut self, number: u32, bytes: &Bytes, apply: &mut Apply<'_>) -> Result<(), RecoveryError> {
        loop {
            let offset = self.end.next.offset as usize;
            let rest = bytes.slice(offset.min(bytes.len())..);
            if rest.is_empty() {
                self.stopped = Some("the file is full".into());
                return Ok(());
            }
            match self.group(number, offset, &rest, apply) {
                Ok(space) => self.end.next.offset += space as u64,
                Err(Stop::Fatal(error)) => return Err(error),
                Err(Stop::NotAGroup(why)) => {
                    self.stopped = Some(why);
                    if GroupHeader::has_group_prefix(&rest, self.end.next.sequence) {
                        self.end.torn = Some(LogAddress::new(number, offset as u32));
                    }
                    return self.refuse_later_groups(number, bytes, offset + ALIGN);
                }
            }
        }
    }

    /// Validates and applies one group, and returns its size in the file.
    fn group(
        &mut self,
        number: u32,
        offset: usize,
        rest: &Bytes,
        apply: &mut Apply<'_>,
    ) -> Result<usize, Stop> {
        let not = |why: String| Stop::NotAGroup(why);
        let header = GroupHeader::decode(rest).map_err(|e| not(e.to_string()))?;
        if header.node != self.identity.node || header.file != number {
            return Err(not(LayoutError::Foreign { what: "file" }.to_string()));
        }
        if header.sequence != self.end.next.sequence {
            return Err(not(format!("found write group {} instead", header.sequence)));
        }
        let group = rest.slice(..GROUP_HEADER + header.payload as usize);
        let mut entries = Vec::with_capacity(header.entries.min(1024) as usize);
        let mut at = GROUP_HEADER;
        while at < group.len() {
            // The group's checksum is valid, so a decoding error means that it was written this way, by a bug or deliberately.
            let (entry, end) =
                Entry::decode(&group, at).map_err(|e| Stop::Fatal(self.damaged(e.to_string())))?;
            entries.push((entry, LogAddress::new(number, (offset + at + Entry::HEADER_SIZE) as u32)));
            at = end;
        }
        if entries.len() != header.entries as usize {
            return Err(Stop::Fatal(
                self.damaged("a write group's number of entries does not match its header".into()),
            ));
        }
        for (entry, at) in &entries {
            apply(entry, *at).map_err(Stop::Fatal)?;
        }
        self.end.groups += 1;
        self.end.entries += entries.len() as u64;
        self.end.next.sequence += 1;
        Ok(header.size_on_disk().min(rest.len()))
    }

    /// Fails if a group with a later sequence number follows the end of the log. Leftovers from the file's earlier use are
    /// allowed.
    fn refuse_later_groups(&self, number: u32, bytes: &Bytes, from: usize) -> Result<(), RecoveryError> {
        for at in (from..bytes.len()).step_by(ALIGN) {
            let Ok(later) = GroupHeader::decode(&bytes[at..]) else {
                continue;
            };
            let ours = later.node == self.identity.node && later.file == number;
            if ours && later.sequence >= self.end.next.sequence {
                let why = self.stopped.as_deref().unwrap_or("no data at its offset");
                let what = format!(
                    "write group {} cannot be read ({why}), but group {} follows at offset {at} of {}",
                    self.end.next.sequence,
                    later.sequence,
                    file_name(number)
                );
                return Err(self.damaged(what));
            }
        }
        Ok(())
    }

    /// Ends the scan after the last file, and checks that the log extends as far as the checkpoint recorded.
    pub fn finish(self) -> Result<ScanEnd, RecoveryError> {
        let reached = self.end.next.sequence - 1;
        if reached < self.start.reached {
            let what = format!(
                "the log ends at write group {reached}, but group {} was durable when the checkpoint was written",
                self.start.reached
            );
            return Err(self.damaged(what));
        }
        Ok(self.end)
    }
}

enum Stop {
    NotAGroup(String),
    Fatal(RecoveryError),
}
