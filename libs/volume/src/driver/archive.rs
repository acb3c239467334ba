//! Makes storage nodes archive their log immediately, for a follower in another region that needs log which the writer no longer
//! retains.

use std::rc::Rc;
use std::time::Duration;

use sextant_redo::Feature;
use sextant_redo::wire::Request;

use super::Driver;

/// The minimum interval between two archive requests.
const PAUSE: Duration = Duration::from_secs(1);

impl Driver {
    /// Sends an archive request to every copy whenever the replication feed asks for one on behalf of a follower.
    pub(crate) async fn archive_on_demand(self: Rc<Self>) {
        let Some(shared) = self.shared.get().cloned() else { return };
        loop {
            shared.feed.wait_for_archive_request().await;
            let copies: Vec<(usize, Request)> = {
                let core = self.core.borrow();
                let of = |group: &super::state::Group| {
                    let request = Request::Archive { segment: group.segment };
                    let nodes = group.membership.members().map(|member| group.members[member].node);
                    nodes.map(|node| (node, request.clone())).collect::<Vec<_>>()
                };
                let all = core.groups.iter().flat_map(of);
                all.filter(|(node, _)| core.nodes[*node].knows(Feature::Branches)).collect()
            };
            // Send the request to all copies, because the driver does not know which one is the archiver. If
            // the request is lost, the archiver writes its log within a minute anyway.
            copies.into_iter().for_each(|(node, request)| drop(self.start_call(node, &request)));
            self.host.sleep(PAUSE).await;
        }
    }
}
