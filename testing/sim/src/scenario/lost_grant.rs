//! The metadata leader applies a grant and dies before responding. The next leader waits for the lease of
//! that grant to expire, and the writer retries and is granted a later epoch. The skipped epoch has no writer
//! and no recovery, and must be harmless. Detects the mutant `lease-instead-of-epoch`.

use super::{Scenario, Step};
use crate::mutant::Mutant;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "lost-grant",
    shows: "a lease grant whose response was lost is repeated under a later epoch",
    catches: &[Mutant::LeaseInsteadOfEpoch],
    profile: |_| (),
    steps: || {
        vec![
            Step::new(
                "the writer is killed",
                |w| w.acked_count() > 50,
                |w| {
                    w.lose_the_next_grant();
                    w.kill_writer();
                },
            ),
            Step::new(
                "the response to a lease grant was lost",
                |w| w.grant_was_lost(),
                |w| w.change_meta_leader(),
            ),
            Step::new("the volume is open again", |w| w.openings() == 2, |w| w.remember_acked()),
            Step::new("the volume accepts commits", |w| w.acked_since() > 20, |_| ()),
        ]
    },
};
