//! Tests the encrypted archive on top of an in-memory archive: round trips, confidentiality and tamper detection.

use super::*;
use crate::archive::{Fault, MemoryArchive, Operation, UPLOAD_PART_BYTES};
use crate::list::{RunList, publish, read_newest};
use crate::retention::{create_retention_mark, retention_marks};
use crate::survey::verify;
use crate::testing::{Random, Volume as Model, archive_runs, block_on, group};

fn volume() -> Volume {
    (group().cluster, group().segment.volume)
}

fn key(byte: u8) -> ArchiveKey {
    ArchiveKey::new(&[byte; 32])
}

/// Returns an encrypting layer over `archive` that uses the given operator keys.
fn with(archive: &Rc<MemoryArchive>, keys: &[u8]) -> EncryptedArchive {
    EncryptedArchive::new(archive.clone(), keys.iter().map(|byte| key(*byte)).collect())
}

#[test]
fn every_part_of_an_object_is_read_as_it_was_written_and_nothing_else_is() {
    let (archive, mut random) = (Rc::new(MemoryArchive::new()), Random(5));
    let encrypted = with(&archive, &[1]);
    block_on(async {
        encrypted.protect(volume()).await.expect("a key");
        for len in [0, 1, 4095, 4096, 4097, 20_000] {
            let (object, bytes) = (group().object(format!("of-{len}")), Bytes::from(random.bytes(len)));
            encrypted.create(&object, bytes.clone()).await.expect("made");
            let stored = archive.list(&group().folder()).await.expect("listed").objects;
            let stored =
                stored.iter().find(|found| object.ends_with(&found.name)).expect("it is there").bytes;
            assert!(stored as usize >= len && (len > 0) == (stored > 0), "{stored} bytes for {len}");
            assert_eq!(encrypted.whole(&object, stored).await, Ok(bytes.clone()));
            if len == 0 {
                continue;
            }
            for _ in 0..40 {
                let start = random.below(len as u64 + 1);
                let range = start..start + random.below(len as u64 - start + 1);
                let part = bytes.slice(range.start as usize..range.end as usize);
                assert_eq!(encrypted.read(&object, range.clone()).await, Ok(part), "{range:?} of {len}");
            }
            for _ in 0..20 {
                let at = random.below(stored) as usize;
                archive.corrupt(&object, |bytes| bytes[at] ^= 4);
                let fresh = with(&archive, &[1]);
                let read = fresh.whole(&object, stored).await;
                assert!(read.is_err() || read == archive.read(&object, 0..stored).await, "byte {at}");
                archive.corrupt(&object, |bytes| bytes[at] ^= 4);
            }
        }
        // Replace one object's bytes with those of another object.
        let (one, other) = (group().object("of-4096"), group().object("of-4097"));
        let taken = archive.read(&one, 0..8264).await.expect("read");
        archive.corrupt(&other, |bytes| *bytes = taken.to_vec());
        let exchanged = with(&archive, &[1]).read(&other, 0..100).await;
        assert!(matches!(exchanged, Err(ArchiveError::Damaged { .. })), "{exchanged:?}");
    });
}

#[test]
fn a_large_object_is_stored_in_parts_of_one_length() {
    let (archive, mut random) = (Rc::new(MemoryArchive::new()), Random(6));
    let encrypted = with(&archive, &[1]);
    block_on(async {
        encrypted.protect(volume()).await.expect("a key");
        let (object, bytes) = (group().object("large"), Bytes::from(random.bytes(2 * UPLOAD_PART_BYTES + 5)));
        let mut upload = encrypted.upload(&object).await.expect("begun");
        for part in [
            0..UPLOAD_PART_BYTES,
            UPLOAD_PART_BYTES..2 * UPLOAD_PART_BYTES,
            2 * UPLOAD_PART_BYTES..bytes.len(),
        ] {
            upload.part(bytes.slice(part)).await.expect("sent");
        }
        upload.finish().await.expect("made");
        drop(upload);
        assert_eq!(encrypted.read(&object, 0..bytes.len() as u64).await, Ok(bytes));
    });
}

#[test]
fn a_volume_that_becomes_encrypted_keeps_its_past_and_is_never_plain_again() {
    let archive = Rc::new(MemoryArchive::new());
    block_on(async {
        let mut model = Model::new();
        archive_runs(&with(&archive, &[]), &mut model, 3).await;
        let keeper = with(&archive, &[1]);
        let before = archive.names();
        keeper.protect(volume()).await.expect("a key");
        archive_runs(&keeper, &mut model, 3).await;
        create_retention_mark(&keeper, volume(), sextant_redo::Lsn(5), 1, "the marmot").await.expect("kept");
        for name in archive.names().iter().filter(|name| !before.contains(name) && !name.contains("key-")) {
            let head = archive.read(name, 0..4).await.expect("read");
            assert_eq!(&head[..], b"SXA1", "{name} is plain");
        }
        // A new reader with the right key can read both the old and the new objects.
        for keys in [&[1][..], &[9, 1]] {
            let reader = with(&archive, keys);
            let verified = verify(&reader, group()).await.expect("readable").expect("it has a list");
            assert!(verified.faults.is_empty() && verified.pages > 0, "{verified:?}");
            assert_eq!(retention_marks(&reader, volume()).await.expect("readable")[0].why, "the marmot");
        }
        let refused = async |keys: &[u8]| {
            read_newest::<RunList>(&with(&archive, keys), &group())
                .await
                .expect_err("it is encrypted")
                .to_string()
        };
        let (without, wrong) = (refused(&[]).await, refused(&[2]).await);
        assert!(without.contains("archive_key_file") && without.contains("no key"), "{without}");
        assert!(wrong.contains("another key"), "{wrong}");
        let refused = with(&archive, &[]).protect(volume()).await;
        assert!(matches!(refused, Err(ArchiveError::NoKey { .. })), "{refused:?}");
    });
}

#[test]
fn the_operators_key_is_changed_by_one_small_object() {
    let archive = Rc::new(MemoryArchive::new());
    block_on(async {
        let encrypted = with(&archive, &[1]);
        encrypted.protect(volume()).await.expect("a key");
        archive_runs(&encrypted, &mut Model::new(), 2).await;
        let names = archive.names();
        assert!(rotate_key(&*archive, volume(), &[key(3)], &key(2)).await.is_err(), "not its key");
        assert_eq!(rotate_key(&*archive, volume(), &[key(1)], &key(2)).await, Ok(true));
        assert_eq!(archive.names().iter().filter(|name| !names.contains(name)).count(), 1);
        assert!(verify(&with(&archive, &[1]), group()).await.is_err());
        let verified = verify(&with(&archive, &[2]), group()).await.expect("readable").expect("a list");
        assert!(verified.faults.is_empty(), "{verified:?}");
        let other = (volume().0, VolumeId(99));
        assert_eq!(rotate_key(&*archive, other, &[key(1)], &key(2)).await, Ok(false), "it is plain");
    });
}

#[test]
fn of_two_keys_that_are_made_at_once_one_counts() {
    let archive = Rc::new(MemoryArchive::new());
    block_on(async {
        let (one, other) = (with(&archive, &[1]), with(&archive, &[1]));
        assert_eq!(one.is_encrypted(volume()).await, Ok(false));
        assert_eq!(other.is_encrypted(volume()).await, Ok(false));
        // The response to the first create request is lost.
        let mut lost = [Fault::LostAnswer].into_iter();
        archive.set_faults(move |operation| match operation {
            Operation::Create(_) => lost.next(),
            _ => None,
        });
        assert!(one.protect(volume()).await.is_err());
        other.protect(volume()).await.expect("the key that is there");
        one.protect(volume()).await.expect("the same");
        let list = RunList::empty(sextant_redo::NodeId(1), sextant_redo::Lsn(7));
        assert_eq!(publish(&one, &group(), 1, &list).await, Ok(true));
        let found = read_newest::<RunList>(&other, &group()).await.expect("readable").expect("it is there");
        assert_eq!(found.document, list);
    });
}
