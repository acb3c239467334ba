//! Tests that delete objects from the archive of a volume with four protection groups, of which group 2 is never written.

use sextant_redo::{BranchCopyMode, Geometry, NodeId, Origin, PageId, SegmentId, SegmentLayout, Truncations};

use super::*;
use crate::archive::{MemoryArchive, create_uniquely_named};
use crate::list::{DESCRIPTION_FORMAT, RunList, VolumeDescription};
use crate::page::PastPage;
use crate::run::RunBuilder;
use crate::survey::{verify_live_volume, verify_volume};
use crate::testing::{Random, Volume, block_on, group};

const OF: (ClusterId, VolumeId) = (ClusterId(0xc1), VolumeId(7));
/// The pages written in each archiving round. A group has ten pages.
const ROUNDS: [&[u64]; 3] = [&[0, 1, 0], &[10, 0, 30, 1], &[11, 31, 0]];

fn group_of(pg: u32) -> Group {
    Group { segment: SegmentId { pg: PgId(pg), ..group().segment }, ..group() }
}

fn description(origin: Option<Origin>) -> VolumeDescription {
    let (name, geometry, segments) = ("main".to_owned(), Geometry { pages_per_pg: 10 }, SegmentLayout::Full);
    VolumeDescription { format: DESCRIPTION_FORMAT, name, geometry, segments, window_h: 24, origin }
}

struct Archived {
    archive: MemoryArchive,
    volume: Volume,
    /// The last LSN of each round.
    points: Vec<Lsn>,
}

impl Archived {
    /// Archives all rounds. The first `recorded` rounds update `groups-N.json`, and the first `followed`
    /// advance `RunList::whole`.
    async fn new(recorded: usize, followed: usize) -> Archived {
        let (archive, mut volume, mut random) = (MemoryArchive::new(), Volume::new(), Random(4));
        assert_eq!(publish(&archive, &OF, 1, &description(None)).await, Ok(true));
        let (mut lists, mut points) = (vec![RunList::empty(NodeId(3), Lsn::ZERO); 4], Vec::new());
        for (round, pages) in ROUNDS.into_iter().enumerate() {
            let (start, number) = (volume.batches.len(), round as u64 + 1);
            let lsns: Vec<_> = pages.iter().map(|page| volume.write(&mut random, &[*page])).collect();
            let point = volume.last(Lsn::MAX);
            for (pg, list) in (0..).zip(&mut lists) {
                let own: Vec<_> = (0..pages.len()).filter(|at| pages[*at] / 10 == u64::from(pg)).collect();
                let Some(to) = own.last().map(|at| lsns[*at]) else { continue };
                let mut builder = RunBuilder::new(group_of(pg), list.archived);
                for at in own {
                    builder.add_batch(&volume.batches[start + at], to, &Truncations::default());
                }
                let (finished, bytes) = builder.finish(to, PageId(0)..PageId(0)).expect("whole");
                let run = finished.run_list_entry(number, random.next());
                create_uniquely_named(&archive, &group_of(pg).object(&run.object), bytes)
                    .await
                    .expect("stored");
                list.push(run);
                if pg == 0 && round < followed {
                    list.whole = Some(point);
                }
                assert_eq!(publish(&archive, &group_of(pg), number, &*list).await, Ok(true));
            }
            if round < recorded {
                let history = VolumeHistory::open(&archive, OF).await.expect("opens");
                assert_eq!(history.record_archived_groups(point).await, Ok(true));
            }
            points.push(point);
        }
        Archived { archive, volume, points }
    }

    async fn delete(&self, prefix: &str) {
        let names: Vec<_> =
            self.archive.names().into_iter().filter(|name| name.starts_with(prefix)).collect();
        assert!(!names.is_empty(), "{prefix}");
        for name in names {
            self.archive.delete(&name).await.expect("deleted");
        }
    }

    async fn open(&self) -> VolumeHistory<'_> {
        VolumeHistory::open(&self.archive, OF).await.expect("opens")
    }

    /// Reads a page, and checks that it is right if it can be read.
    async fn read(&self, page: u64, point: Lsn) -> Result<(), String> {
        let on_demand = VolumeHistory::open_for_pages(&self.archive, OF).await.expect("opens");
        let found = on_demand.reconstruct_page(PageId(page), point).await;
        assert_eq!(
            found.as_ref().err(),
            self.open().await.reconstruct_page(PageId(page), point).await.err().as_ref()
        );
        let found = found.map_err(|error| error.to_string())?;
        let PastPage::Whole(found) = found else { panic!("the volume has no origin") };
        assert_eq!(found.lsn(), self.volume.page(PageId(page), point).lsn(), "page {page} as of {point}");
        Ok(())
    }

    async fn faults(&self) -> Vec<(u32, String)> {
        let reports = verify_volume(&self.archive, OF).await.expect("readable");
        reports.iter().flat_map(|at| at.faults.iter().map(|fault| (at.survey.pg.0, fault.clone()))).collect()
    }
}

#[test]
fn groups_that_were_never_written_are_empty() {
    block_on(async {
        for (recorded, followed) in [(3, 3), (1, 1), (0, 3), (0, 0)] {
            let archived = Archived::new(recorded, followed).await;
            for &point in &archived.points {
                assert_eq!(archived.open().await.check_complete(point).await, Ok(()));
                for page in [0, 10, 20, 30, 40] {
                    assert_eq!(archived.read(page, point).await, Ok(()));
                }
            }
            assert_eq!(archived.faults().await, []);
        }
    });
}

#[test]
fn a_group_is_not_lost_before_its_first_list_is_due() {
    block_on(async {
        for (recorded, pg, objects) in [(0, 0, ""), (0, 0, "list-"), (0, 1, "list-"), (3, 1, "list-")] {
            let archived = Archived::new(recorded, 0).await;
            let written =
                archived.archive.list(&group_of(0).folder()).await.expect("listed").objects[0].modified;
            archived.delete(&group_of(pg).object(objects)).await;
            for (age, is_lost) in [(60, recorded > 0), (120, true)] {
                let reports =
                    verify_live_volume(&archived.archive, OF, written + age).await.expect("readable");
                assert_eq!(
                    reports.iter().any(|report| !report.faults.is_empty()),
                    is_lost,
                    "{pg} {objects} {age}"
                );
            }
        }
    });
}

#[test]
fn a_lost_folder_or_list_fails_reads_and_is_named() {
    block_on(async {
        for (pg, objects) in [0, 1, 3].into_iter().flat_map(|pg| [(pg, ""), (pg, "list-")]) {
            let archived = Archived::new(3, 3).await;
            archived.delete(&group_of(pg).object(objects)).await;
            let (history, point, folder) = (archived.open().await, archived.points[2], group_of(pg).folder());
            let error = archived.read(u64::from(pg) * 10, point).await.expect_err("lost");
            assert!(error.contains(&folder), "{error}");
            assert!(history.check_restorable(point).is_err() && history.written_pages(point).await.is_err());
            assert_eq!(history.newest_point().await.is_err(), pg == 0);
            // A later update of `groups-N.json` must still list the lost group.
            assert_eq!(history.record_archived_groups(point).await, Ok(true));
            let faults = archived.faults().await;
            assert!(matches!(&faults[..], [(at, why)] if *at == pg && why.contains(&folder)), "{faults:?}");
        }
    });
}

#[test]
fn points_before_the_first_record_of_a_lost_group_stay_readable() {
    block_on(async {
        let archived = Archived::new(3, 3).await;
        archived.delete(&group_of(3).folder()).await;
        assert_eq!(archived.read(30, archived.points[0]).await, Ok(()));
        assert_eq!(archived.read(10, archived.points[2]).await, Ok(()));
        let early = archived.volume.batches[0].header().first;
        assert_eq!(archived.open().await.check_complete(early).await, Ok(()));
    });
}

#[test]
fn an_outdated_list_or_missing_runs_do_not_give_old_pages() {
    block_on(async {
        for objects in [ObjectName::List { number: 3 }.to_string(), "run-".to_owned()] {
            let archived = Archived::new(3, 3).await;
            archived.delete(&group_of(1).object(objects)).await;
            assert!(archived.read(11, archived.points[2]).await.is_err());
            let faults = archived.faults().await;
            assert!(!faults.is_empty() && faults.iter().all(|(pg, _)| *pg == 1), "{faults:?}");
        }
    });
}

#[test]
fn the_record_chain_reveals_a_lost_folder_in_an_older_archive() {
    block_on(async {
        // If the highest-numbered folder is lost, the error can give only a lower bound for the group's
        // number.
        for (pg, named) in [(0, "group 0"), (1, "group 1"), (3, "group 2 and above")] {
            let archived = Archived::new(0, 3).await;
            archived.delete(&group_of(pg).folder()).await;
            let point = archived.points[2];
            assert!(archived.read(u64::from(pg) * 10, point).await.is_err());
            assert!(archived.open().await.check_complete(point).await.is_err());
            let faults = archived.faults().await;
            assert!(matches!(&faults[..], [(_, why)] if why.contains(named)), "{faults:?}");
        }
    });
}

#[test]
fn a_group_that_is_lost_before_it_is_recorded_fails_the_reads_of_a_branch() {
    block_on(async {
        let archived = Archived::new(1, 1).await;
        archived.delete(&group_of(3).folder()).await;
        assert!(archived.read(30, archived.points[2]).await.is_err());
    });
}

#[test]
fn a_damaged_record_is_replaced_and_old_versions_are_deleted() {
    block_on(async {
        let archived = Archived::new(3, 3).await;
        let versions = || archived.archive.names().into_iter().filter(|name| name.contains("/groups-"));
        for _ in 0..3 {
            archived.archive.corrupt(&versions().max().expect("recorded"), |bytes| bytes[40] ^= 1);
            assert_eq!(archived.open().await.record_archived_groups(archived.points[2]).await, Ok(true));
        }
        assert_eq!(versions().count(), VERSIONS_RETAINED);
        archived.delete(&group_of(3).folder()).await;
        assert!(archived.open().await.has_lost_recorded_log(PgId(3)));
    });
}

#[test]
fn verification_reports_a_missing_description_and_a_missing_origin() {
    block_on(async {
        let archived = Archived::new(3, 3).await;
        let (cluster, volume, lsn) = (OF.0, OF.1, archived.points[2]);
        let origin =
            Origin { archive: String::new(), cluster, volume, lsn, copying: BranchCopyMode::OnWrite };
        let branch = (cluster, VolumeId(8));
        assert_eq!(publish(&archived.archive, &branch, 1, &description(Some(origin))).await, Ok(true));
        assert_eq!(verify_volume(&archived.archive, branch).await, Ok(Vec::new()));
        let folder = volume_folder(cluster, volume);
        archived.delete(&format!("{folder}/about-")).await;
        assert!(matches!(&archived.faults().await[..], [(0, why)] if why.contains("about-")));
        archived.delete(&folder).await;
        let reports = verify_volume(&archived.archive, branch).await.expect("readable");
        assert!(reports[0].faults[0].contains(&folder), "{reports:?}");
    });
}
