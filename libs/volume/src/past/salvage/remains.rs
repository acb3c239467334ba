//! Reads what is left of a volume: its surviving copies and its archive.

use std::time::Duration;

use futures_util::{StreamExt, stream};
use sextant_history::archive::Archive;
use sextant_history::fork::archived_ends;
use sextant_history::page::GroupHistory;
use sextant_history::timeline::{self, Lineage, lineage_of};
use sextant_history::volume::{VolumeHistory, VolumeHistoryError};
use sextant_meta::{ClusterView, VolumeInfo};
use sextant_redo::wire::{Epochs, PagesReply, Reply, Request, SegmentError};
use sextant_redo::{Batch, Lsn, NodeId, PageId, PgId, RecordLinks, SegmentId, TruncationRange};

use super::SalvageError;
use super::sources::{GroupSources, Survivor};
use crate::past::fork::has_other_records;
use crate::past::nodes::{Nodes, States, newest_openings};
use crate::past::settle::last_lsns;

/// A survivor is precious, so it gets much longer to answer than a copy of a healthy volume.
const TIMEOUT: Duration = Duration::from_secs(15);
/// How often a request is repeated because an engine, which cannot open the volume, has raised the epoch.
const EPOCH_RACES_MAX: usize = 8;
const CONCURRENT_GROUPS: usize = 16;
const CHAIN_RECORDS: u32 = 4096;
const REPLY_BYTES: u32 = 1 << 20;

pub(super) struct Remains<'a> {
    nodes: Nodes,
    pub(super) states: States,
    pub(super) history: Option<VolumeHistory<'a>>,
    /// The point up to which the whole volume is archived, or at which its log begins.
    pub(super) archived: Lsn,
    pub(super) groups: Vec<GroupSources>,
}

impl<'a> Remains<'a> {
    /// Asks every storage node, because a former member may still have a copy.
    pub(super) async fn survey(
        view: &ClusterView,
        volume: &VolumeInfo,
        archive: Option<&'a dyn Archive>,
    ) -> Result<Remains<'a>, SalvageError> {
        let nodes = Nodes::of_cluster(view, volume, TIMEOUT);
        let states = nodes.states().await;
        let openings = newest_openings(&states).to_vec();
        let mut history = None;
        if let Some(archive) = archive {
            let key = timeline::current(archive, (view.cluster, volume.id)).await;
            let key = key.map_err(VolumeHistoryError::from)?;
            let lineage = lineage_of(archive, key, &openings).await.map_err(VolumeHistoryError::from)?;
            if matches!(lineage, Lineage::Diverged | Lineage::Closed) {
                return Err(SalvageError::Diverged);
            }
            history = crate::past::point::open_history(archive, key, &[]).await?;
            if let Some(history) = &history {
                let ends = archived_ends(history).await.map_err(VolumeHistoryError::from)?;
                let differs = has_other_records(archive, ends, (&nodes, &states)).await;
                if differs.map_err(VolumeHistoryError::from)? {
                    return Err(SalvageError::Diverged);
                }
            }
        }
        let archived = match &history {
            Some(history) => history.newest_point().await?,
            None => volume.origin.as_ref().map_or(Lsn::ZERO, |origin| origin.lsn),
        };
        let last = last_lsns(volume, &states);
        let remains = Remains { nodes, states, history, archived, groups: Vec::new() };
        let groups: Vec<GroupSources> = stream::iter(volume.pgs.iter().zip(last))
            .map(|(group, last)| remains.survey_group(group.pg, last.is_some(), &openings))
            .buffered(CONCURRENT_GROUPS)
            .collect()
            .await;
        Ok(Remains { groups, ..remains })
    }

    async fn survey_group(&self, pg: PgId, has_quorum: bool, openings: &[TruncationRange]) -> GroupSources {
        let intact = self.history.as_ref().filter(|history| !history.has_lost_recorded_log(pg));
        let archived = intact.and_then(|history| match history.group(pg).map(GroupHistory::list) {
            Some(list) => list.restorable_from_lsn().map(|_| [list.contiguous_from(), list.archived]),
            None => Some([Lsn::ZERO; 2]),
        });
        let mut survivors = Vec::new();
        for (&(_, node), state) in self.states.range((pg, NodeId(0))..=(pg, NodeId(u64::MAX))) {
            let mut copy = Survivor::new(node, state, openings);
            // Up to that point, a record that the archive lacks was voided by an opening that no survivor knows.
            if let Some([_, to]) = archived.filter(|_| copy.end <= self.archived) {
                copy.end = copy.end.min(to);
            }
            copy.pages_at = self.pages((pg, node), Lsn::ZERO, PageId(u64::MAX)).await.ok().map(|it| it.point);
            survivors.push(copy);
        }
        GroupSources { pg, survivors, archived, has_quorum }
    }

    /// Returns the highest LSN that is known to have been durable.
    pub(super) fn durable(&self) -> Lsn {
        self.states.values().map(|state| state.vdl).fold(self.archived, Lsn::max)
    }

    pub(super) fn archive_of(&self, pg: PgId) -> Option<&GroupHistory<'a>> {
        self.history.as_ref()?.group(pg)
    }

    /// Sends a request with the copy's own epochs, so that it changes nothing there.
    async fn ask(
        &self,
        (pg, node): (PgId, NodeId),
        request: impl Fn(SegmentId, Epochs) -> Request,
    ) -> Result<Reply, SalvageError> {
        let state = &self.states[&(pg, node)];
        let mut epochs = state.epochs;
        for _ in 0..EPOCH_RACES_MAX {
            match self.nodes.call_all([(node, request(state.segment, epochs))]).await.pop() {
                Some((_, Reply::Error(SegmentError::Fenced { current }))) => epochs.volume = current,
                Some((_, Reply::Error(SegmentError::StaleMembership { current }))) => {
                    epochs.membership = current
                }
                Some((_, Reply::Error(error))) => {
                    return Err(unreadable(pg, format!("node {node}: {error}")));
                }
                Some((_, reply)) => return Ok(reply),
                None => break,
            }
        }
        Err(unreadable(pg, format!("node {node} does not answer")))
    }

    /// Reads a copy's next pages as of `at`. With LSN zero, the copy chooses the point.
    pub(super) async fn pages(
        &self,
        copy: (PgId, NodeId),
        at: Lsn,
        from: PageId,
    ) -> Result<PagesReply, SalvageError> {
        let request =
            |segment, epochs| Request::CopyPages { segment, epochs, at, from, max_bytes: REPLY_BYTES };
        match self.ask(copy, request).await? {
            Reply::Pages(pages) => Ok(pages),
            _ => Err(unreadable(copy.0, "a copy did not send its pages")),
        }
    }

    /// Returns the links of a group's next records after `after`, or none at the group's end.
    pub(super) async fn links(
        &self,
        group: &GroupSources,
        after: Lsn,
    ) -> Result<Vec<RecordLinks>, SalvageError> {
        let (end, mut outcome) = (group.end(), Ok(Vec::new()));
        let request =
            |segment, epochs| Request::ReadChain { segment, epochs, after, max_records: CHAIN_RECORDS };
        for copy in group.with_log_after(after).filter(|_| after < end) {
            match self.ask((group.pg, copy.node), request).await {
                Ok(Reply::Chain { mut links, .. }) => {
                    links.retain(|links| links.lsn <= copy.end);
                    if !links.is_empty() {
                        return Ok(links);
                    }
                }
                other => outcome = other.and(Err(unreadable(group.pg, "a copy did not send its log"))),
            }
        }
        match self.archive_of(group.pg).zip(group.archived) {
            Some((archive, [from, to])) if from <= after && after < to => {
                Ok(archive.links_after(after).await.map_err(VolumeHistoryError::from)?)
            }
            _ => outcome,
        }
    }

    /// Reads a survivor's next batches in `(after, up_to]`. Also returns the LSN up to which they are complete.
    pub(super) async fn log(
        &self,
        group: &GroupSources,
        after: Lsn,
        up_to: Lsn,
    ) -> Result<(Vec<Batch>, Lsn), SalvageError> {
        let mut failure = unreadable(group.pg, format!("no copy has the log after LSN {after}"));
        for copy in group.with_log_after(after) {
            let up_to = up_to.min(copy.end);
            let request =
                |segment, epochs| Request::ReadLog { segment, epochs, after, up_to, max_bytes: REPLY_BYTES };
            match self.ask((group.pg, copy.node), request).await {
                Ok(Reply::Log { batches: mut bytes, last }) => {
                    let mut batches = Vec::new();
                    while !bytes.is_empty() {
                        let batch = Batch::decode(&bytes).map_err(|error| unreadable(group.pg, error))?;
                        bytes = bytes.slice(batch.bytes().len()..);
                        batches.push(batch);
                    }
                    return Ok((batches, if last > after { last } else { up_to }));
                }
                Ok(_) => {}
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }
}

pub(super) fn unreadable(pg: PgId, why: impl ToString) -> SalvageError {
    SalvageError::Unreadable { pg, why: why.to_string() }
}
