//! Client calls for [vitals](crate::vitals). They fail while the member that is asked runs an older build.

use std::net::SocketAddr;

use super::{MetaClient, unexpected};
use crate::Result;
use crate::api::{Reply, Request};
use crate::vitals::{Vitals, VitalsRequest};

impl MetaClient {
    /// Sends a request to the leader, and returns its vitals.
    pub async fn vitals(&self, request: VitalsRequest) -> Result<Vitals> {
        expect_vitals(self.call(&Request::Vitals(request)).await?)
    }

    /// Returns the vitals of the member at `addr`. Does not retry.
    pub async fn member_vitals(&self, addr: SocketAddr) -> Result<Vitals> {
        expect_vitals(self.call_member(addr, &Request::Vitals(VitalsRequest::Member)).await?)
    }
}

fn expect_vitals(reply: Reply) -> Result<Vitals> {
    match reply {
        Reply::Vitals(vitals) => Ok(vitals),
        other => Err(unexpected(&other)),
    }
}
