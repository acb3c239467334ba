//! Client calls for changing the membership of the metadata group.

use std::net::SocketAddr;

use super::{MetaClient, unexpected};
use crate::api::{Reply, Request};
use crate::{MemberChange, MemberChangePlan, Result};

impl MetaClient {
    /// Adds or removes a metadata member, or with `dry_run` only reports the effect. The change proceeds in steps, across leader
    /// changes; [`MetaClient::cluster`] shows its progress. Fails with [`crate::MetaError::Refused`] if another change is in
    /// progress, if the group would lose its quorum, or if the new member does not respond, and with
    /// [`crate::MetaError::NotKnownYet`] while a member runs an older build.
    pub async fn change_members(&self, change: MemberChange, dry_run: bool) -> Result<MemberChangePlan> {
        let request = Request::ChangeMembers { change, dry_run };
        let answer = match dry_run {
            true => self.call(&request).await?,
            false => self.call_as_operator(request).await?,
        };
        match answer {
            Reply::Members(plan) => Ok(plan),
            other => Err(unexpected(&other)),
        }
    }

    /// Reports that a metadata member has a new address.
    pub(crate) async fn report_member_moved(&self, id: u64, uuid: &str, addr: SocketAddr) -> Result<()> {
        self.call_expecting_done(&Request::MemberMoved { id, uuid: uuid.to_owned(), addr }).await
    }
}
