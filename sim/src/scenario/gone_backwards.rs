//! Storage folders or the metadata are restored from old copies.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::SECOND;

pub(super) const TWO_FOLDERS: Scenario = Scenario {
    name: "stale-folders",
    shows: "two old folders and two lagging copies cannot open a volume without its commits",
    catches: &[Mutant::TrustOldFolders],
    profile: |profile| (profile.self_healing, profile.fault_time) = (true, 40 * SECOND),
    steps: || {
        vec![
            Step::new(
                "zone 0 is copied, and zone 2 goes down",
                |w| w.acked_count() > 50,
                |w| {
                    w.copy_folders(&[0, 1]);
                    w.power_off(&[4, 5]);
                    w.remember_acked();
                },
            ),
            Step::new(
                "zone 0 goes back and zone 2 returns, while zone 1 and the writer are down",
                |w| w.acked_since() > 200 && w.are_snapshots_old(),
                |w| {
                    w.kill_writer();
                    w.lose_nodes(&[2, 3]);
                    w.restore_folders();
                    w.power_on();
                    w.remember_now();
                },
            ),
            Step::new("zone 1 returns", |w| w.since_remembered() > 5 * SECOND, |w| w.return_lost_nodes()),
        ]
    },
};

pub(super) const THREE_FOLDERS: Scenario = Scenario {
    name: "three-stale-folders",
    shows: "three intact copies repair three old ones during an opening, even if those lack whole segments",
    catches: &[],
    profile: |profile| (profile.self_healing, profile.fault_time) = (true, 40 * SECOND),
    steps: || {
        vec![
            Step::new("three empty folders are copied", |_| true, |w| w.copy_folders(&[0, 1, 2])),
            Step::new(
                "the folders go back, and the writer is killed",
                |w| w.acked_count() > 200 && w.are_snapshots_old(),
                |w| {
                    w.kill_writer();
                    w.restore_folders();
                    w.remember_acked();
                },
            ),
            Step::new("the next writer commits", |w| w.acked_since() > 50, |_| ()),
        ]
    },
};

pub(super) const METADATA: Scenario = Scenario {
    name: "old-metadata",
    shows: "storage nodes object to metadata that went backwards, and a rebuilt group loses nothing",
    catches: &[Mutant::TrustOldMetadata],
    profile: |profile| (profile.self_healing, profile.nodes_per_az) = (true, 3),
    steps: || {
        vec![
            Step::new(
                "the metadata is copied; then the members and the writer change",
                |w| w.acked_count() > 0,
                |w| {
                    w.copy_metadata();
                    w.begin_replacement();
                    w.kill_writer();
                },
            ),
            Step::new(
                "the metadata goes back",
                |w| w.openings() == 2 && w.check_six_copies().is_ok(),
                |w| w.restore_metadata(),
            ),
            Step::new("the volume is open again", |w| w.openings() == 3, |_| ()),
        ]
    },
};
