//! Exchanges the names of two volumes, so that one takes the other's place.

use std::time::Duration;

use sextant_meta::{MetaClient, MetaError};
use sextant_volume::past::now_micros;

use super::{ArchiveLocation, BranchError};
use crate::caretaker;
use crate::notices::Notices;

/// How long storage may take to fence a writer.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Gives `name` to the volume `other`, fences the writer of the previous volume, and records both names in the archive.
pub(crate) async fn replace(
    client: &MetaClient,
    place: Option<&ArchiveLocation>,
    name: &str,
    other: &str,
    notices: &Notices,
) -> Result<(), BranchError> {
    exchange(client, name, other).await?;
    let exchanged = now_micros();
    let record = async {
        if let (Some(place), Ok(view)) = (place, client.cluster().await) {
            place.record_name(&view, name, exchanged).await;
            place.record_name(&view, other, exchanged).await;
        }
    };
    tokio::join!(record, fence(client, other, notices));
    Ok(())
}

/// Exchanges the names of two volumes, retrying if either is opened concurrently.
pub(crate) async fn exchange(client: &MetaClient, one: &str, other: &str) -> Result<(), BranchError> {
    loop {
        let (one, other) = (client.volume(one).await?, client.volume(other).await?);
        match client.swap_volume_names((one.id, one.epoch), (other.id, other.epoch)).await {
            Err(MetaError::Fenced { .. }) => {}
            answer => return Ok(answer?),
        }
    }
}

/// Fences the writer of the volume that a rewind replaced. A writer cut off from the metadata group would
/// otherwise keep writing.
async fn fence(client: &MetaClient, left: &str, notices: &Notices) {
    match caretaker::open(client, left, "sextant rewind", TIMEOUT).await {
        Ok(volume) => volume.close().await,
        Err(error) => notices.send(&format!(
            "the volume names were swapped, but storage has not fenced the writer of \"{left}\": {error}. An engine that cannot reach \
             the metadata group may keep committing there; stop it"
        )),
    }
}
