//! The prewarm file, which lists the pages of a cache. It holds only page numbers, so a wrong file can at worst cause useless
//! reads.
//!
//! | bytes | little-endian |
//! | --- | --- |
//! | 8 | `SXPAGES`, and the format as a digit |
//! | 16 | cluster |
//! | 8 | volume |
//! | 8 | number of pages |
//! | 8 each | pages, the most used first |
//! | 4 | CRC-32C of all preceding bytes |

use std::fs::{File, OpenOptions};
use std::io::{ErrorKind, Read, Write};
use std::path::Path;

use sextant_redo::{ClusterId, PageId, VolumeId};

const MAGIC: &[u8; 7] = b"SXPAGES";
const FORMAT: u8 = b'1';
/// The maximum number of listed pages, equal to a 1 TiB cache. The most used pages come first, so the rest matter little.
const PAGES_MAX: usize = 1 << 27;
const HEAD: usize = 40;
const TAIL: usize = 4;

/// The cluster and volume that the pages belong to.
pub(crate) type Identity = (ClusterId, VolumeId);

fn encode((cluster, volume): Identity, pages: &[PageId]) -> Vec<u8> {
    let mut out = Vec::with_capacity(HEAD + 8 * pages.len() + TAIL);
    out.extend(MAGIC);
    out.push(FORMAT);
    out.extend(cluster.0.to_le_bytes());
    out.extend(volume.0.to_le_bytes());
    out.extend((pages.len() as u64).to_le_bytes());
    out.extend(pages.iter().flat_map(|page| page.0.to_le_bytes()));
    out.extend(crc32c::crc32c(&out).to_le_bytes());
    out
}

fn number(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

/// Decodes the page list of the given volume. An error explains why it is unusable.
fn decode(bytes: &[u8], (cluster, volume): Identity) -> Result<Vec<PageId>, String> {
    let Some((head, rest)) = bytes.split_at_checked(HEAD).filter(|(head, _)| head.starts_with(MAGIC)) else {
        return Err("the file is not a page list".to_owned());
    };
    if head[7] != FORMAT {
        return Err("the file was written by another version of Sextant".to_owned());
    }
    let Some((pages, sum)) = rest.split_last_chunk::<TAIL>() else {
        return Err("the file is truncated: its end is missing".to_owned());
    };
    if number(&head[32..]).checked_mul(8) != Some(pages.len() as u64) {
        return Err("the file is truncated: its end is missing".to_owned());
    }
    if crc32c::crc32c(&bytes[..bytes.len() - TAIL]) != u32::from_le_bytes(*sum) {
        return Err("the file is damaged".to_owned());
    }
    if head[8..24] != cluster.0.to_le_bytes() || head[24..32] != volume.0.to_le_bytes() {
        return Err("the file belongs to another cluster or volume".to_owned());
    }
    Ok(pages.chunks_exact(8).map(|page| PageId(number(page))).collect())
}

/// Reads the volume's page list, or returns `None` if the file does not exist. An error explains why it is unusable.
pub(super) fn read(path: &Path, identity: Identity) -> Result<Option<Vec<PageId>>, String> {
    let kind = match std::fs::metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        found => found.map_err(|error| error.to_string())?.file_type(),
    };
    // Accept only regular files: opening a named pipe would block until it has a writer.
    if !kind.is_file() {
        return Err("the path is not a regular file".to_owned());
    }
    let file = File::open(path).map_err(|error| error.to_string())?;
    let mut bytes = Vec::new();
    // Check the magic number first, because an unrelated file could be huge.
    let began = (&file).take(HEAD as u64).read_to_end(&mut bytes);
    let read = began.and_then(|_| match bytes.starts_with(MAGIC) {
        true => file.take((8 * PAGES_MAX + TAIL) as u64).read_to_end(&mut bytes),
        false => Ok(0),
    });
    read.map_err(|error| error.to_string())?;
    decode(&bytes, identity).map(Some)
}

/// Whether `path` may be overwritten. The operator may have named an unrelated file or a device by mistake.
fn is_free(path: &Path) -> std::io::Result<bool> {
    let there = match std::fs::metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(true),
        found => found?,
    };
    if !there.is_file() {
        return Ok(false);
    }
    let mut start = Vec::new();
    File::open(path)?.take(MAGIC.len() as u64).read_to_end(&mut start)?;
    Ok(start.is_empty() || start == MAGIC)
}

/// Replaces the list atomically, so that the file stays valid even if another process writes to the same
/// path.
pub(super) fn write(path: &Path, identity: Identity, pages: &[PageId]) -> std::io::Result<()> {
    if !is_free(path)? {
        return Err(std::io::Error::new(ErrorKind::AlreadyExists, "the path exists and is not a page list"));
    }
    let pages = &pages[..pages.len().min(PAGES_MAX)];
    let making = path.with_extension(format!("{}.new", std::process::id()));
    // Remove any leftover of a killed process with the same PID. Never open an existing file, because in a shared directory it
    // could be a link to somewhere else.
    match std::fs::remove_file(&making) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut file = OpenOptions::new().write(true).create_new(true).open(&making)?;
    let written = file.write_all(&encode(identity, pages)).and_then(|()| std::fs::rename(&making, path));
    if written.is_err() {
        // Report the original error, not a failure of the cleanup.
        let _ = std::fs::remove_file(&making);
    }
    written
}

#[cfg(test)]
mod tests {
    use super::*;

    const OURS: Identity = (ClusterId(7 << 100), VolumeId(3));

    #[test]
    fn a_list_comes_back_as_it_was_and_nothing_else_is_taken_for_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("engine.pages");
        assert_eq!(read(&path, OURS), Ok(None));
        let pages: Vec<_> = [5, u64::MAX - 1, 0, 77].map(PageId).to_vec();
        write(&path, OURS, &pages).unwrap();
        write(&path, OURS, &pages).unwrap();
        assert_eq!(read(&path, OURS), Ok(Some(pages.clone())));
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1, "nothing is left beside it");

        let good = encode(OURS, &pages);
        let refused = |bytes: &[u8], why: &str| {
            std::fs::write(&path, bytes).unwrap();
            let reported = read(&path, OURS).unwrap_err();
            assert!(reported.contains(why), "{reported}, not {why}");
        };
        for other in [(ClusterId(1), OURS.1), (OURS.0, VolumeId(4))] {
            refused(&encode(other, &pages), "another cluster");
        }
        let mut newer = good.clone();
        newer[7] = b'2';
        refused(&newer, "another version");
        refused(b"", "not a page list");
        refused(&[0; 100_000], "not a page list");
        for end in HEAD..good.len() {
            refused(&good[..end], "end is missing");
        }
        for at in HEAD..good.len() {
            let mut damaged = good.clone();
            damaged[at] ^= 4;
            refused(&damaged, "damaged");
        }
        std::fs::write(&path, "a diary").unwrap();
        assert!(write(&path, OURS, &pages).is_err());
        assert_eq!(std::fs::read(&path).unwrap(), b"a diary");
        std::fs::remove_file(&path).unwrap();
        std::fs::create_dir(&path).unwrap();
        assert_eq!(read(&path, OURS), Err("the path is not a regular file".to_owned()));
        assert!(write(&path, OURS, &pages).is_err());
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}
