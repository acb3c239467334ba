//! Enters a reference at each moment of an expiry and of a deletion. Either it is refused, or its point stays.

use std::cell::RefCell;
use std::rc::Rc;

use sextant_redo::Lsn;

use super::volume::State;
use super::world::{PRODUCTION, WINDOW_S, World};
use crate::archive::{Fault, MemoryArchive};
use crate::references::{Deleter, Registry};
use crate::retention::ArchivedVolume;
use crate::testing::block_on;
use crate::volume::VolumeHistory;

/// Returns a world whose volume has an old point that the next maintenance expires.
async fn with_old_point() -> (World, Lsn) {
    let mut world = World::new(1, None);
    world.create().await;
    let point = world.volumes[0].list.archived;
    world.volumes[0].is_sweep_requested = true;
    world.volumes[0].write(&mut world.random, 0);
    world.maintain(0).await;
    world.pass(2 * WINDOW_S);
    (world, point)
}

/// Runs `remove` once for each of its requests, before which a restore point is entered. Both outcomes must occur.
async fn race(remove: impl AsyncFn(&mut World)) {
    let mut outcomes = Vec::new();
    for request in 0.. {
        let (mut world, point) = with_old_point().await;
        let (archive, key, now) = (world.archives[PRODUCTION].clone(), world.volumes[0].key, world.now);
        let (is_entered, mut requests) = (Rc::new(RefCell::new(None)), 0..);
        let (shared, result): (Rc<MemoryArchive>, _) = (archive.clone(), is_entered.clone());
        archive.set_faults(move |_| {
            let (archive, result) = (shared.clone(), result.clone());
            let enter = async move {
                let entered = Registry::new(&*archive, now).enter((key, point), (1, "late"), false).await;
                result.replace(Some(entered.is_ok()));
            };
            (requests.next() == Some(request)).then(|| Fault::Slow(Box::pin(enter)))
        });
        remove(&mut world).await;
        archive.set_faults(|_| None);
        let Some(is_entered) = is_entered.take() else { break };
        let stays =
            VolumeHistory::open(&*archive, key).await.and_then(|history| history.check_restorable(point));
        assert!(!is_entered || stays.is_ok(), "before request {request}: {stays:?}");
        outcomes.push(is_entered);
    }
    assert!(outcomes.contains(&true) && outcomes.contains(&false), "{outcomes:?}");
}

#[test]
fn a_reference_races_with_expiry() {
    block_on(race(async |world| world.maintain(0).await));
}

#[test]
fn a_reference_races_with_deletion() {
    block_on(race(async |world| {
        world.volumes[0].state = State::Dropped;
        let all = ArchivedVolume::all_of(&*world.archives[PRODUCTION], world.clusters[PRODUCTION]).await;
        let (all, sites) = (all.expect("readable"), (PRODUCTION, Some(PRODUCTION)));
        let _refused = world.command(sites, async |it| it.delete(&all, &all, Deleter::Operator).await).await;
    }));
}
