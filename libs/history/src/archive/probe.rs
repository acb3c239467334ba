//! Checks that an object store provides the guarantees that archiving relies on. Some S3-compatible stores ignore conditional
//! writes, so two archiving nodes could both believe that they had created the same run list.

use bytes::Bytes;

use super::{Archive, ArchiveError};

/// Tests the store with a temporary object, which is deleted afterwards. `random` gives each concurrent probe
/// its own object name. Call this when archiving is enabled, and whenever an archiving node starts.
pub async fn probe(archive: &dyn Archive, random: u64) -> Result<(), ArchiveError> {
    let object = format!("probe-{random:016x}");
    archive.create(&object, Bytes::from_static(b"first")).await?;
    let found = try_object(archive, &object).await;
    // An error from the probe takes precedence over a failure to delete the probe object.
    let deleted = archive.delete(&object).await;
    found.and(deleted)
}

async fn try_object(archive: &dyn Archive, object: &str) -> Result<(), ArchiveError> {
    let unsuitable = |why| Err(ArchiveError::Unsuitable { why });
    match archive.create(object, Bytes::from_static(b"second")).await {
        Err(ArchiveError::Exists { .. }) => {}
        Ok(()) => return unsuitable("it ignores conditional writes and overwrites existing objects"),
        Err(error) => return Err(error),
    }
    if archive.read(object, 1..4).await? != "irs" {
        return unsuitable("a range read returns the wrong bytes");
    }
    let listing = archive.list("").await?;
    if !listing.objects.iter().any(|found| found.name == object && found.bytes == 5) {
        return unsuitable("a newly created object is missing from the listing");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::{Fault, MemoryArchive, Operation};
    use crate::testing::block_on;

    #[test]
    fn a_store_that_ignores_conditions_is_found_out() {
        let archive = MemoryArchive::new();
        block_on(probe(&archive, 1)).expect("suitable");
        archive.set_faults(|operation| {
            matches!(operation, Operation::Create(_)).then_some(Fault::IgnoredCondition)
        });
        let found = block_on(probe(&archive, 1));
        assert!(matches!(found, Err(ArchiveError::Unsuitable { .. })), "{found:?}");
        assert!(archive.names().is_empty());
    }
}
