//! A server's use of its archive: the checks of a first start, the restore into an empty folder, and the last log at a stop.

use std::path::Path;
use std::time::Duration;

use sextant_control::archive_key::ArchiveKeys;
use sextant_control::branch::{ArchiveLocation, BranchError};
use sextant_control::managed::Manager;
use sextant_control::moment::Moment;
use sextant_control::recovery::{self, NewVolume, SourceState};
use sextant_history::archive::ArchiveError;
use sextant_history::survey;
use sextant_meta::MetaClient;
use sextant_node::logging::print_line;
use sextant_redo::ClusterId;

use super::processes::Server;
use super::sizes::NODES;
use super::{Serve, ServeError, os_user};
use crate::progress::notices;

const VOLUME: &str = "main";
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Checks the value of `--archive`, and returns its URL or absolute path. A folder is created if its parent exists.
pub(super) fn prepare_archive(given: &str) -> Result<String, ServeError> {
    let path = Path::new(given);
    if !given.contains("://") && std::fs::create_dir(path).is_err() && !os_user::can_write(path) {
        return Err(ServeError::Usage(format!(
            "--archive: the folder {given} is missing, or the server's user cannot write to it. Mount it, or change its owner"
        )));
    }
    Ok(open(given)?.address)
}

fn open(address: &str) -> Result<ArchiveLocation, ServeError> {
    ArchiveLocation::open(address, &notices()).map_err(|error| ServeError::Usage(error.to_string()))
}

fn unreadable(address: &str) -> impl Fn(ArchiveError) -> ServeError {
    move |error| {
        ServeError::Failed(format!(
            "cannot read the archive {address}, so the server has not started: {error}"
        ))
    }
}

/// Refuses to create an empty database beside the backups of another, whose folder was probably lost or not mounted.
pub(super) async fn refuse_used_archive(address: &str) -> Result<(), ServeError> {
    if survey::list_volumes(&open(address)?.archive).await.map_err(unreadable(address))?.is_empty() {
        return Ok(());
    }
    Err(ServeError::Usage(format!(
        "the data folder is empty, but the archive {address} holds backups; nothing was changed. Mount the data folder, or restore \
         the backups with --restore. For a new database, give another --archive"
    )))
}

/// What is restored.
pub(super) struct Source {
    place: ArchiveLocation,
    cluster: ClusterId,
    at: Option<Moment>,
}

impl Source {
    pub(super) async fn find(address: &str, serve: &Serve) -> Result<Source, ServeError> {
        let place = open(address)?;
        let cluster = match serve.restore_cluster {
            Some(cluster) => Some(cluster),
            None => last_writer(&place).await.map_err(unreadable(address))?,
        };
        let empty = || {
            ServeError::Usage(format!(
                "the archive {address} has no backups. For a new database, leave --restore out"
            ))
        };
        Ok(Source { place, cluster: cluster.ok_or_else(empty)?, at: serve.restore_at })
    }

    /// Creates the volume in the new cluster. Its engine copies the pages later.
    pub(super) async fn restore(&self, server: &Server) -> Result<(), ServeError> {
        let client = MetaClient::new(server.members()).with_operator("sextant serve");
        let has_storage = async || {
            client
                .cluster()
                .await
                .is_ok_and(|view| view.nodes.iter().filter(|node| node.alive).count() >= NODES.into())
        };
        while !has_storage().await {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let manager = Manager {
            client,
            archive: Some(server.archive()),
            keys: ArchiveKeys::default(),
            notices: notices(),
        };
        let from = SourceState { volume: VOLUME.to_owned(), at: self.at, restore_point: None };
        let to = NewVolume { name: VOLUME.to_owned(), has_endpoint: false, is_dry_run: false };
        let restored =
            recovery::restore(&manager, &self.place, from, (Some(self.cluster), None), to, false).await;
        let restored = restored.map_err(|error| {
            ServeError::Failed(format!("cannot restore from {}: {error}", self.place.address))
        })?;
        let time = restored.at.map(|at| format!(" as of {at} UTC")).unwrap_or_default();
        print_line(&format!(
            "restored the data of cluster {}{time}, with its roles and passwords, but not the settings of its server. Keep {} until the engine has copied all pages",
            self.cluster, self.place.address
        ));
        Ok(())
    }
}

/// Returns the cluster that has archived log most recently. Each restore adds a cluster to the archive.
async fn last_writer(place: &ArchiveLocation) -> Result<Option<ClusterId>, ArchiveError> {
    use sextant_history::archive::Archive;
    let mut newest = None;
    for group in survey::list_groups(&place.archive).await? {
        let objects = place.archive.list(&group.folder()).await?.objects;
        newest = newest.max(objects.iter().map(|object| (object.modified, group.cluster)).max());
    }
    Ok(newest.map(|(_, cluster)| cluster))
}

/// Makes storage archive all that is durable. The engines have stopped.
pub(super) async fn archive_newest_log(server: &Server) {
    let archived = async {
        let place = ArchiveLocation::open(&server.archive(), &notices())?;
        let view = MetaClient::new(server.members()).cluster().await?;
        if let Some(volume) = view.volumes.iter().find(|volume| volume.name == VOLUME) {
            place.of_present(&view, volume).await?;
        }
        Ok::<_, BranchError>(())
    };
    // A server that runs only its router has no storage.
    let has_storage =
        super::State::read(&server.dir).ok().flatten().is_none_or(|state| state.other_members.is_empty());
    if has_storage && let Err(error) = archived.await {
        print_line(&format!("the newest log is not archived yet; the next start does that: {error}"));
    }
}
