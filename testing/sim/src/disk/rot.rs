//! Corrupts the page images in a page store's file, and hides that corruption for the mutant `scrub-sees-nothing`.

use sextant_redo::{Lsn, PAGE_SIZE, page};

/// The start of a zstd frame, which is the payload of a compressed image.
const FRAME: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
const ROTTEN_FRAME: [u8; 4] = [FRAME[0] ^ 1, FRAME[1], FRAME[2], FRAME[3]];

/// Whether a whole slot holds a valid page image, rather than a block of the page map or nothing.
fn is_image(slot: &[u8]) -> bool {
    let image = <&[u8; PAGE_SIZE]>::try_from(slot);
    image.is_ok_and(|image| page::lsn(image) > Lsn::ZERO && page::verify(image, page::id(image)).is_ok())
}

/// Counts the whole and the compressed images, including those that are no longer in use.
pub(crate) fn count_images(file: &[u8]) -> usize {
    let whole = file.chunks_exact(PAGE_SIZE).filter(|slot| is_image(slot)).count();
    whole + file.windows(FRAME.len()).filter(|bytes| *bytes == FRAME).count()
}

/// Flips a bit in each whole and each compressed image.
pub(crate) fn corrupt_images(file: &mut [u8]) {
    file.chunks_exact_mut(PAGE_SIZE).filter(|slot| is_image(slot)).for_each(|slot| slot[PAGE_SIZE / 2] ^= 1);
    replace(file, FRAME, ROTTEN_FRAME);
}

/// Makes the images that a read has returned pass their checks.
pub(super) fn hide(read: &mut [u8]) {
    for slot in read.chunks_exact_mut(PAGE_SIZE) {
        slot[PAGE_SIZE / 2] ^= 1;
        if !is_image(slot) {
            slot[PAGE_SIZE / 2] ^= 1;
        }
    }
    replace(read, ROTTEN_FRAME, FRAME);
}

fn replace(bytes: &mut [u8], from: [u8; 4], to: [u8; 4]) {
    for at in 0..bytes.len().saturating_sub(from.len() - 1) {
        if bytes[at..at + from.len()] == from {
            bytes[at..at + to.len()].copy_from_slice(&to);
        }
    }
}
