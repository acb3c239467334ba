//! Storage folders or the metadata are restored from old copies.

use sextant_redo::VolumeEpoch;

use super::stale_writer::sender;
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
            Step::new("zone 1 returns", |w| w.since_remembered() > 15 * SECOND, |w| w.return_lost_nodes()),
        ]
    },
};

pub(super) const RECENT_SNAPSHOTS: Scenario = Scenario {
    name: "recent-snapshots",
    shows: "two snapshots that pass as current and two lagging copies wait for a copy with the last commits",
    catches: &[Mutant::TrustRestartedNodes],
    profile: |profile| profile.self_healing = true,
    steps: || {
        vec![
            Step::new(
                "zone 0 is copied and records no more generations, and zone 2 goes down",
                |w| w.acked_count() > 50,
                |w| {
                    w.set_apart(&[0, 1]);
                    w.copy_folders(&[0, 1]);
                    w.power_off(&[4, 5]);
                    w.remember_acked();
                },
            ),
            Step::new(
                "zone 0 goes back and zone 2 returns, while zone 1 and the writer are down",
                |w| w.acked_since() > 20,
                |w| {
                    w.kill_writer();
                    w.lose_nodes(&[2, 3]);
                    w.restore_folders();
                    w.set_apart(&[]);
                    w.power_on();
                    w.remember_now();
                },
            ),
            Step::new("zone 1 returns", |w| w.since_remembered() > 6 * SECOND, |w| w.return_lost_nodes()),
        ]
    },
};

pub(super) const OLD_WRITER: Scenario = Scenario {
    name: "snapshots-and-old-writer",
    shows: "snapshots that lack the newest epoch refuse the old writer, with or without the metadata group",
    catches: &[Mutant::NoEpochFloor],
    profile: |profile| (profile.self_healing, profile.groups) = (true, 1),
    steps: || {
        vec![
            Step::new(
                "zone 0 is copied, and the writer is left with zone 2, which the next one cannot reach",
                |w| w.acked_count() > 50,
                |w| {
                    w.cut_writer_from_meta(true);
                    w.set_apart(&[0, 1]);
                    w.silence_peers(true);
                    w.copy_folders(&[0, 1]);
                    w.lose_requests(Some(|node, request| {
                        sender(request).is_some_and(|epoch| (epoch == VolumeEpoch(1)) != (node >= 4))
                    }));
                    w.start_other_writer();
                },
            ),
            Step::new("the next writer opens the volume", |w| w.openings() == 2, |w| w.remember_acked()),
            Step::new(
                "zone 0 goes back, and hears only from the old writer",
                |w| w.acked_since() > 20,
                |w| {
                    w.restore_folders();
                    w.lose_requests(Some(|node, request| {
                        sender(request).is_some_and(|epoch| (epoch == VolumeEpoch(1)) == (node / 2 == 1))
                    }));
                    w.remember_now();
                },
            ),
            Step::new(
                "zone 0 reaches the metadata group",
                |w| w.since_remembered() > 5 * SECOND,
                |w| w.set_apart(&[]),
            ),
            Step::new(
                "the partition ends",
                |w| w.since_remembered() > 10 * SECOND,
                |w| {
                    w.cut_writer_from_meta(false);
                    w.silence_peers(false);
                    w.lose_requests(None);
                },
            ),
        ]
    },
};

pub(super) const RESTART_WITHOUT_ZONE: Scenario = Scenario {
    name: "restart-without-a-zone",
    shows: "three restarted copies repair a volume, and the failover after that waits for no lost node",
    catches: &[],
    profile: |profile| (profile.self_healing, profile.fault_time) = (true, 40 * SECOND),
    steps: || {
        vec![
            Step::new(
                "the power fails, and only three nodes and an empty one return",
                |w| w.acked_count() > 50,
                |w| {
                    w.kill_writer();
                    w.lose_nodes(&[3, 4, 5]);
                    w.power_off(&[0, 1, 2]);
                    w.power_on();
                    w.add_nodes_beside(&[3]);
                    w.remember_acked();
                },
            ),
            Step::new(
                "the next writer is killed",
                |w| w.acked_since() > 50,
                |w| {
                    w.kill_writer();
                    w.remember_now();
                },
            ),
            Step::new(
                "its successor opens the volume at once",
                |w| w.is_serving() && w.since_remembered() < 3 * SECOND,
                |w| w.add_nodes_beside(&[4, 5]),
            ),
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
