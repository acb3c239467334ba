//! Connects the check for a stale data folder to the real metadata group and to the node's health report.

use std::net::SocketAddr;

use sextant_meta::state::{FolderRecord, FolderReport};
use sextant_meta::{MetaClient, MetaError, VolumeInfo};
use sextant_node::conditions::{self, Kind};

use crate::disk::LocalFuture;
use crate::health::FolderWitness;
use crate::log::LogIdentity;

/// The production implementation of [`FolderWitness`].
pub(crate) struct MetaWitness {
    pub(crate) meta: MetaClient,
    pub(crate) identity: LogIdentity,
    /// The address with which this process registers.
    pub(crate) addr: SocketAddr,
}

impl FolderWitness for MetaWitness {
    fn report(&self, report: FolderReport) -> LocalFuture<'_, Result<FolderRecord, MetaError>> {
        let stale = report.stale_copies;
        let what =
            || format!("its data folder was restored from an old copy; copies not yet repaired: {stale}");
        conditions::set(Kind::StaleFolder, "", (stale > 0).then(what));
        Box::pin(self.meta.report_folder((self.identity.cluster, self.identity.node, self.addr), report))
    }

    fn volumes(&self) -> LocalFuture<'_, Result<Vec<VolumeInfo>, MetaError>> {
        Box::pin(async move {
            let (view, theirs) = (self.meta.cluster().await?, self.identity.cluster);
            if view.cluster != theirs {
                return Err(MetaError::WrongCluster { ours: view.cluster, theirs });
            }
            Ok(view.volumes)
        })
    }
}
