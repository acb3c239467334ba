//! Client calls for the audit trail: appending and reading records, and attributing changes to an operator.

use sextant_redo::Feature;

use super::{MetaClient, unexpected};
use crate::api::{Reply, Request};
use crate::{AuditRecord, MetaError, Result};

impl MetaClient {
    /// Sets the operator name that the audit trail records for this client's changes.
    #[must_use]
    pub fn with_operator(self, operator: &str) -> MetaClient {
        MetaClient { operator: Some(operator.into()), ..self }
    }

    /// Appends records to the audit trail. Fails with [`MetaError::NotKnownYet`] until the group has started an audit trail.
    pub async fn append_audit_records(&self, records: Vec<AuditRecord>) -> Result<()> {
        self.call_expecting_done(&Request::Audited { records }).await
    }

    /// Returns the retained audit trail, oldest record first. Fails with [`MetaError::NotKnownYet`] if the leader's build has no
    /// audit trail.
    pub async fn audit_trail(&self) -> Result<Vec<AuditRecord>> {
        match self.call(&Request::AuditTrail).await? {
            Reply::AuditTrail(records) => Ok(records),
            other => Err(unexpected(&other)),
        }
    }

    /// Sends an administrative request, attributed to the operator if one is set and the leader supports the audit trail.
    pub(super) async fn call_as_operator(&self, request: Request) -> Result<Reply> {
        let Some(operator) = &self.operator else { return self.call(&request).await };
        let signed = Request::By { who: operator.to_string(), request: Box::new(request.clone()) };
        match self.call(&signed).await {
            Err(MetaError::NotKnownYet { level, .. }) if level == Feature::Audit.level() => {
                self.call(&request).await
            }
            answer => answer,
        }
    }
}
