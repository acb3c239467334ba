//! Collects the inventories of the storage nodes. Their addresses may be lost with the metadata, but they
//! keep polling the members' addresses, so the survey listens on one of those.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use sextant_node::cluster_transport;
use sextant_node::net::{self, FrameReader};
use sextant_redo::{ClusterId, NodeId, frame};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::sync::{Mutex, Notify};
use tokio::task::JoinSet;

use super::{Evidence, NodeInventory};
use crate::api::{KIND_REPLY, KIND_REQUEST, MemberStatus, Reply, Request};
use crate::raft::SNAPSHOT_MAX;
use crate::witness::WitnessReply;
use crate::{MetaConfig, MetaError, Result};

struct Survey {
    member: u64,
    /// The inventories that have arrived in part.
    parts: BTreeMap<(ClusterId, NodeId), String>,
    evidence: Evidence,
    reported: Arc<Notify>,
}

/// Adds inventories to `evidence` until every known node has sent one, or until `wait` has passed.
pub(super) async fn collect(config: &MetaConfig, evidence: &mut Evidence, wait: Duration) -> Result<()> {
    let listener = net::bind(config.listen, "metadata").await.map_err(MetaError::refused)?;
    let reported = Arc::new(Notify::new());
    let survey = Arc::new(Mutex::new(Survey {
        member: config.id,
        parts: BTreeMap::new(),
        evidence: std::mem::take(evidence),
        reported: Arc::clone(&reported),
    }));
    let mut connections = JoinSet::new();
    let mut deadline = std::pin::pin!(tokio::time::sleep(wait));
    loop {
        while connections.try_join_next().is_some() {}
        tokio::select! {
            () = &mut deadline => break,
            () = reported.notified() => {
                if survey.lock().await.evidence.is_complete() {
                    break;
                }
            }
            accepted = listener.accept() => match accepted {
                Ok((stream, _)) => drop(connections.spawn(serve(stream, Arc::clone(&survey)))),
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            },
        }
    }
    connections.shutdown().await;
    *evidence = std::mem::take(&mut survey.lock().await.evidence);
    evidence.nodes.sort_by_key(|inventory| inventory.node);
    Ok(())
}

/// Answers requests until the connection fails. Clients then connect again.
async fn serve(stream: TcpStream, survey: Arc<Mutex<Survey>>) -> Option<()> {
    let (reader, mut writer) = cluster_transport::accept(stream).await.ok()?.into_split();
    let mut reader = FrameReader::new(reader);
    loop {
        let asked = reader.next().await.ok()?.filter(|asked| asked.kind == KIND_REQUEST)?;
        let request: Request = serde_json::from_slice(&asked.payload).ok()?;
        let answer = survey.lock().await.answer(request);
        let mut out = Vec::new();
        frame::encode(&mut out, KIND_REPLY, asked.request, &serde_json::to_vec(&answer).ok()?);
        writer.write_all(&out).await.ok()?;
    }
}

impl Survey {
    fn has(&self, cluster: ClusterId, node: NodeId) -> bool {
        self.evidence.nodes.iter().any(|known| (known.cluster, known.node) == (cluster, node))
    }

    fn answer(&mut self, request: Request) -> Result<Reply> {
        let problem = "the metadata group is being rebuilt";
        match request {
            Request::Hello { .. } => Ok(Reply::Hello(MemberStatus {
                id: self.member,
                cluster: None,
                // This keeps members with empty folders from forming a new cluster.
                has_history: true,
                your_uuid: None,
                process: None,
                your_addr: None,
                leader: None,
                problem: Some(problem.to_owned()),
                uuid: None,
                you_left: false,
                members: Vec::new(),
            })),
            Request::Witness(poll) if !self.has(poll.cluster, poll.node) => {
                Ok(Reply::Witness(WitnessReply::SendInventory))
            }
            Request::Inventory { cluster, node, .. } if self.has(cluster, node) => Ok(Reply::Done),
            Request::Inventory { cluster, node, offset, total, text } => {
                let received = self.parts.entry((cluster, node)).or_default();
                if !received.is_char_boundary(offset) || total > SNAPSHOT_MAX {
                    return Err(MetaError::refused("an inventory is too long, or a part of it is missing"));
                }
                received.truncate(offset);
                received.push_str(&text);
                if received.len() >= total {
                    let inventory = serde_json::from_str::<NodeInventory>(&std::mem::take(received));
                    self.evidence.nodes.push(inventory.map_err(MetaError::refused)?);
                    self.reported.notify_one();
                }
                Ok(Reply::Done)
            }
            _ => Err(MetaError::unavailable(problem)),
        }
    }
}
