//! The contents of a simulated disk's files: durable bytes, overlaid with unflushed writes. A crash preserves an arbitrary subset
//! of the unflushed sectors. Silent corruption is recorded with the correct bytes, so that a simulated operator can restore them.

use std::collections::BTreeMap;

use crate::rng::Rng;

/// A write of bytes at a file offset.
#[derive(Debug, Clone)]
pub(super) struct Write {
    pub(super) offset: usize,
    pub(super) bytes: Vec<u8>,
}

impl Write {
    /// Copies the overlapping part of this write into `target`, which starts at file offset `start`.
    fn onto(&self, target: &mut [u8], start: usize) {
        let from = self.offset.max(start);
        let to = (self.offset + self.bytes.len()).min(start + target.len());
        if from < to {
            target[from - start..to - start]
                .copy_from_slice(&self.bytes[from - self.offset..to - self.offset]);
        }
    }
}

#[derive(Debug, Clone, Default)]
struct Content {
    durable: Vec<u8>,
    /// Unflushed writes with their sequence numbers, in order of completion.
    dirty: Vec<(u64, Write)>,
}

/// A file's identity, which survives renames.
pub(super) type Inode = u64;

/// The files of one simulated disk.
#[derive(Debug, Clone, Default)]
pub(super) struct Files {
    contents: BTreeMap<Inode, Content>,
    names: BTreeMap<String, Inode>,
    next: Inode,
    writes_done: u64,
    damage: Vec<(Inode, Write)>,
    /// Whether silent corruption ever occurred. It stays set, because restoring the bytes does not undo their effect on the node.
    pub(super) was_damaged: bool,
}

impl Files {
    pub(super) fn names(&self) -> Vec<String> {
        self.names.keys().cloned().collect()
    }

    pub(super) fn find(&self, name: &str) -> Option<Inode> {
        self.names.get(name).copied()
    }

    pub(super) fn name_of(&self, file: Inode) -> &str {
        self.names.iter().find(|(_, inode)| **inode == file).map_or("", |(name, _)| name)
    }

    /// Creates a file with the durable contents `bytes`, replacing any file called `name`.
    pub(super) fn put_file(&mut self, name: &str, bytes: Vec<u8>) -> Inode {
        self.next += 1;
        self.contents.insert(self.next, Content { durable: bytes, dirty: Vec::new() });
        self.names.insert(name.to_owned(), self.next);
        self.next
    }

    pub(super) fn rename(&mut self, from: &str, to: &str) -> bool {
        let moved = self.names.remove(from);
        moved.map(|inode| self.names.insert(to.to_owned(), inode)).is_some()
    }

    /// Links `name` to `inode`, or removes the name if `inode` is `None`.
    pub(super) fn name(&mut self, name: &str, inode: Option<Inode>) {
        match inode {
            Some(inode) => self.names.insert(name.to_owned(), inode),
            None => self.names.remove(name),
        };
    }

    pub(super) fn len(&self, file: Inode) -> Option<usize> {
        self.contents.get(&file).map(|content| content.durable.len())
    }

    pub(super) fn resize(&mut self, file: Inode, len: usize) {
        if let Some(content) = self.contents.get_mut(&file) {
            content.durable.resize(len, 0);
        }
    }

    /// Reads bytes, including unflushed writes. Returns false if the file is too short.
    pub(super) fn read(&self, file: Inode, offset: usize, into: &mut [u8]) -> bool {
        let Some(content) = self.contents.get(&file) else { return false };
        let Some(durable) = content.durable.get(offset..offset + into.len()) else { return false };
        into.copy_from_slice(durable);
        content.dirty.iter().for_each(|(_, write)| write.onto(into, offset));
        true
    }

    pub(super) fn load(&self, name: &str) -> Option<Vec<u8>> {
        let file = self.find(name)?;
        let mut bytes = vec![0; self.len(file)?];
        self.read(file, 0, &mut bytes).then_some(bytes)
    }

    /// Completes a write, either durably or into the drive's cache.
    pub(super) fn write(&mut self, file: Inode, write: Write, durable: bool) {
        self.writes_done += 1;
        let Some(content) = self.contents.get_mut(&file) else { return };
        let end = write.offset + write.bytes.len();
        content.durable.resize(content.durable.len().max(end), 0);
        // Update the saved correct bytes, so that restoring them later does not undo this write.
        let damaged_here = self.damage.iter_mut().filter(|(inode, _)| *inode == file);
        damaged_here.for_each(|(_, truth)| write.onto(&mut truth.bytes, truth.offset));
        if durable {
            write.onto(&mut content.durable, 0);
            content.dirty.iter_mut().for_each(|(_, older)| write.onto(&mut older.bytes, older.offset));
        } else {
            content.dirty.push((self.writes_done, write));
        }
    }

    /// Returns the number of writes completed so far.
    pub(super) fn writes_done(&self) -> u64 {
        self.writes_done
    }

    /// Makes the file's earlier writes durable: those that had completed when [`Files::writes_done`] returned
    /// `writes`.
    pub(super) fn flush(&mut self, file: Inode, writes: u64) {
        let Some(content) = self.contents.get_mut(&file) else { return };
        let later = content.dirty.partition_point(|(done, _)| *done <= writes);
        for (_, write) in content.dirty.drain(..later) {
            write.onto(&mut content.durable, 0);
        }
    }

    /// Applies a random part of a write that a crash interrupted. Returns whether any of it was applied.
    pub(super) fn tear(&mut self, file: Inode, write: &Write, sector: usize, rng: &mut Rng) -> bool {
        let kept = torn(write, sector, rng);
        let any = !kept.is_empty();
        kept.into_iter().for_each(|part| self.write(file, part, false));
        any
    }

    /// Simulates a power loss, which preserves a random subset of the unflushed sectors.
    pub(super) fn lose_power(&mut self, sector: usize, rng: &mut Rng) {
        for content in self.contents.values_mut() {
            for (_, write) in std::mem::take(&mut content.dirty) {
                torn(&write, sector, rng).iter().for_each(|part| part.onto(&mut content.durable, 0));
            }
        }
    }

    /// Removes unlinked files, once no process has them open.
    pub(super) fn forget_nameless(&mut self) {
        let named: std::collections::BTreeSet<Inode> = self.names.values().copied().collect();
        self.contents.retain(|inode, _| named.contains(inode));
        self.damage.retain(|(inode, _)| named.contains(inode));
    }

    /// Flips a bit of a nonzero durable byte in a random file. Returns false if it finds no such byte.
    pub(super) fn rot(&mut self, rng: &mut Rng) -> bool {
        let files: Vec<Inode> = self.names.values().copied().collect();
        if files.is_empty() {
            return false;
        }
        let file = files[rng.index(files.len())];
        let Some(content) = self.contents.get_mut(&file) else { return false };
        for _ in 0..64 {
            let at = rng.index(content.durable.len().max(1));
            if let Some(byte) = content.durable.get_mut(at).filter(|byte| **byte != 0) {
                let truth = Write { offset: at, bytes: vec![*byte] };
                *byte ^= 1 << rng.below(8);
                self.note_damage(file, truth);
                return true;
            }
        }
        false
    }

    /// Records the correct bytes of a range that was silently corrupted.
    pub(super) fn note_damage(&mut self, file: Inode, truth: Write) {
        self.was_damaged = true;
        self.damage.push((file, truth));
    }

    /// Undoes all silent corruption.
    pub(super) fn restore_damage(&mut self) {
        // Restore in reverse order, because each entry holds the bytes from just before its corruption.
        for (file, truth) in std::mem::take(&mut self.damage).into_iter().rev() {
            if let Some(content) = self.contents.get_mut(&file) {
                truth.onto(&mut content.durable, 0);
                content.dirty.iter_mut().for_each(|(_, write)| truth.onto(&mut write.bytes, write.offset));
            }
        }
    }

    /// Flushes a file and modifies its bytes directly.
    pub(super) fn edit(&mut self, name: &str, edit: impl FnOnce(&mut [u8])) {
        if let Some(file) = self.find(name) {
            self.flush(file, u64::MAX);
            if let Some(content) = self.contents.get_mut(&file) {
                edit(&mut content.durable);
            }
        }
    }
}

/// Returns the parts of a write that survive a crash: nothing, everything, a prefix or a random subset of its sectors.
fn torn(write: &Write, sector: usize, rng: &mut Rng) -> Vec<Write> {
    let sectors = write.bytes.len().div_ceil(sector);
    let prefix = match rng.below(5) {
        0 => return Vec::new(),
        1 => return vec![write.clone()],
        2 | 3 => Some(rng.index(sectors.max(1))),
        _ => None,
    };
    let mut kept = Vec::new();
    for n in 0..sectors {
        if prefix.map_or_else(|| rng.chance_percent(50), |prefix| n < prefix) {
            let bytes = &write.bytes[n * sector..((n + 1) * sector).min(write.bytes.len())];
            kept.push(Write { offset: write.offset + n * sector, bytes: bytes.to_vec() });
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(offset: usize, byte: u8, len: usize) -> Write {
        Write { offset, bytes: vec![byte; len] }
    }

    #[test]
    fn a_flush_covers_what_was_done_before_it_was_asked_for() {
        let (mut files, mut rng) = (Files::default(), Rng::new(1));
        let file = files.put_file("f", vec![0; 2048]);
        files.write(file, write(0, 1, 512), false);
        let asked = files.writes_done();
        files.write(file, write(512, 2, 512), false);
        files.flush(file, asked);
        for _ in 0..200 {
            files.write(file, write(512, 2, 512), false);
            files.lose_power(512, &mut rng);
            let bytes = files.load("f").expect("there");
            assert_eq!(bytes[0], 1, "what was flushed stays");
        }
    }

    #[test]
    fn damage_is_brought_back_but_not_over_later_writes() {
        let mut files = Files::default();
        let file = files.put_file("f", vec![7; 1024]);
        files.note_damage(file, write(0, 9, 1024));
        files.write(file, write(512, 3, 512), true);
        files.restore_damage();
        let bytes = files.load("f").expect("there");
        assert_eq!((bytes[0], bytes[1023]), (9, 3));
        assert!(files.was_damaged);
    }
}
