//! Tests the metadata of the largest volume: 256 TiB, or 26,215 protection groups of 10 GiB with 157,290 segments. The test checks
//! limits on memory and processor time, and prints the measurements (`cargo test -p sextant-meta --test size -- --nocapture`).

use std::alloc::{GlobalAlloc, Layout, System};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use sextant_meta::replacement::{AUTOMATIC_REPLACEMENTS_MAX, NodeLiveness, plan_replacements};
use sextant_meta::state::{Command, MetaState, NodeRecord, PgMember, PgRecord};
use sextant_redo::{
    AzId, BranchCopyMode, ClusterId, Geometry, Lsn, MembershipEpoch, NodeId, Origin, PgId, SegmentKind,
    SegmentLayout, VolumeEpoch, VolumeId,
};
use sextant_testkit::cpu_time;

/// The number of protection groups in a 256 TiB volume.
const GROUPS: u32 = 26_215;
/// The number of storage nodes per zone, which puts about 1,300 segments on each.
const NODES_PER_AZ: u64 = 40;
const VOLUME: VolumeId = VolumeId(1000);

/// An allocator that counts the bytes currently allocated.
struct Counted;

static BYTES: AtomicUsize = AtomicUsize::new(0);

// SAFETY: every call is forwarded to the system allocator; this type only adds a counter.
unsafe impl GlobalAlloc for Counted {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        BYTES.fetch_add(layout.size(), Ordering::Relaxed);
        // SAFETY: the caller upholds the contract of `GlobalAlloc::alloc`.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, at: *mut u8, layout: Layout) {
        BYTES.fetch_sub(layout.size(), Ordering::Relaxed);
        // SAFETY: the caller upholds the contract of `GlobalAlloc::dealloc`.
        unsafe { System.dealloc(at, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counted = Counted;

fn apply(state: &mut MetaState, index: u64, command: &Command) {
    state.apply(index, command).0.expect("applies");
}

/// Builds a volume with all but the last group, spread over the nodes as placement would.
fn largest() -> (MetaState, BTreeSet<NodeId>) {
    let mut state = MetaState::default();
    apply(&mut state, 1, &Command::InitCluster { cluster: ClusterId(7) });
    for index in 0..3 * NODES_PER_AZ {
        let addr = ([10, 0, (index / 250) as u8, (index % 250) as u8], 5471).into();
        let uuid = format!("{index:032x}");
        let node = NodeRecord { uuid, az: AzId((index / NODES_PER_AZ) as u16), addr, http: addr };
        apply(&mut state, 100 + index, &Command::RegisterNode { node, cluster: None });
    }
    let alive: BTreeSet<NodeId> = state.nodes.keys().copied().collect();
    let (name, geometry) = ("main".to_owned(), Geometry::DEFAULT);
    let create =
        Command::CreateVolume { name, geometry, segments: SegmentLayout::Full, alive: alive.clone() };
    apply(&mut state, VOLUME.0, &create);
    let node = |zone: u64, place: u64| NodeId(100 + zone * NODES_PER_AZ + place % NODES_PER_AZ);
    let member = |node| PgMember { node, created: true, since: MembershipEpoch(1), kind: SegmentKind::Full };
    let group = |pg: u64| PgRecord {
        membership: MembershipEpoch(1),
        members: (0..3).flat_map(|zone| [node(zone, 2 * pg), node(zone, 2 * pg + 1)]).map(member).collect(),
        replacements: Vec::new(),
        former: BTreeSet::new(),
        left: BTreeMap::new(),
    };
    let volume = state.volumes.get_mut(&VOLUME).expect("created");
    volume.pgs.extend((1..u64::from(GROUPS) - 1).map(group));
    (state, alive)
}

fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let began = cpu_time();
    let done = work();
    (done, cpu_time() - began)
}

#[test]
fn the_largest_volume_fits() {
    let before = BYTES.load(Ordering::Relaxed);
    let (mut state, alive) = largest();
    let last =
        Command::AddPg { volume: VOLUME, epoch: VolumeEpoch(0), pg: PgId(GROUPS - 1), alive: alive.clone() };
    let ((), grown) = timed(|| apply(&mut state, 2000, &last));
    let held = BYTES.load(Ordering::Relaxed) - before;
    let groups = &state.volumes[&VOLUME].pgs;
    let segments: usize = groups.iter().map(|group| group.members.len()).sum();
    assert_eq!((groups.len(), segments), (26_215, 157_290));

    let (snapshot, written) = timed(|| serde_json::to_vec(&state).expect("JSON"));
    let (back, read) = timed(|| serde_json::from_slice::<MetaState>(&snapshot).expect("the same"));
    assert!(back == state, "a snapshot is read back whole");
    drop(back);

    // Time the leader's twice-a-second replacement check when a whole zone is dead and its segments cannot be replaced.
    let lost: BTreeMap<NodeId, Duration> =
        alive.iter().take(NODES_PER_AZ as usize).map(|node| (*node, Duration::from_secs(900))).collect();
    let rest = alive.iter().filter(|node| !lost.contains_key(node)).copied().collect();
    let heard = NodeLiveness { alive: rest, silent: lost };
    let (steps, zone_lost) = timed(|| plan_replacements(&state, &heard, Duration::from_secs(300)));
    assert_eq!(steps.len(), 0, "no node of the zone is left");
    let one = BTreeMap::from([(NodeId(100), Duration::from_secs(900))]);
    let rest = alive.iter().skip(1).copied().collect();
    let (steps, node_lost) = timed(|| {
        plan_replacements(&state, &NodeLiveness { alive: rest, silent: one }, Duration::from_secs(300))
    });
    assert_eq!(steps.len(), 32 * AUTOMATIC_REPLACEMENTS_MAX, "one plan keeps most of the zone busy");

    let origin = Origin {
        archive: "s3://bucket/sextant".to_owned(),
        cluster: ClusterId(7),
        volume: VOLUME,
        lsn: Lsn(1 << 48),
        copying: BranchCopyMode::OnWrite,
    };
    let (name, geometry, segments_of) = ("clone".to_owned(), Geometry::DEFAULT, SegmentLayout::Full);
    let clone =
        Command::CreateBranch { name, geometry, segments: segments_of, origin, alive, encrypted: false };
    let ((), cloned) = timed(|| apply(&mut state, 3000, &clone));
    assert_eq!(state.volumes[&VolumeId(3000)].pgs.len(), 1, "a clone gets groups as it writes");

    println!(
        "{GROUPS} groups, {segments} segments: {:.1} MiB of memory, {:.1} MiB as a snapshot, written in {written:.0?} and read in {read:.0?}; one \
         more group takes {grown:.1?}, a clone {cloned:.1?}; a lost node is looked after in {node_lost:.0?}, a lost zone in {zone_lost:.0?}",
        held as f64 / 1048576.0,
        snapshot.len() as f64 / 1048576.0,
    );
    assert!(held < 64 << 20, "{held} bytes of memory");
    assert!(snapshot.len() < 64 << 20, "a snapshot of {} bytes", snapshot.len());
    // The limit is far above what a test build needs, and far below the time for which a leader may be unresponsive.
    let longest = grown.max(cloned).max(node_lost).max(zone_lost);
    assert!(longest < Duration::from_millis(1500), "{longest:?}");
}
