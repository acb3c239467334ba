//! Pins messages and archive objects of format 23. The bytes and names never change.

use bytes::Bytes;
use sextant_history::archive::MemoryArchive;
use sextant_history::retention::{declare_window, longest_window};
use sextant_history::timeline::{Lineage, close, lineage_of};
use sextant_redo::wire::{Reply, Request};
use sextant_redo::{ClusterId, Lsn, NodeId, TruncationRange, VolumeEpoch, VolumeId};

#[test]
fn the_messages_that_vouch_for_a_node() {
    let (volume, payload) = (VolumeId(0x0102), Bytes::from_static(&[2, 1, 0, 0, 0, 0, 0, 0]));
    for (kind, request) in [(17, Request::IsVouched { volume }), (18, Request::Vouch { volume })] {
        assert_eq!((request.kind(), request.payload()), (kind, payload.to_vec()));
        assert_eq!(Request::decode(kind, &payload).expect("decoded"), request);
    }
    for (byte, reply) in [(0_u8, Reply::Vouched(false)), (1, Reply::Vouched(true))] {
        assert_eq!((reply.kind(), reply.payload()), (142, vec![byte]));
        assert_eq!(Reply::decode(142, &Bytes::from(vec![byte])).expect("decoded"), reply);
    }
}

#[tokio::test]
async fn the_names_of_closed_timelines_and_retention_windows() {
    let (archive, key) = (MemoryArchive::new(), (ClusterId(0xc1), VolumeId(0x10)));
    let opening = TruncationRange { epoch: VolumeEpoch(3), from: Lsn(0xa0), to: Lsn(0xb0) };
    close(&archive, key, &opening).await.expect("closed");
    declare_window(&archive, (key.0, NodeId(7)), 168).await.expect("declared");
    let names = [
        "0000000000000010/closed-0000000000000003-00000000000000a0-00000000000000b0",
        "window-0000000000000007-00000000000000a8",
    ];
    assert_eq!(archive.names(), names.map(|name| format!("000000000000000000000000000000c1/{name}")));
    assert_eq!(lineage_of(&archive, key, &[opening]).await, Ok(Lineage::Closed));
    assert_eq!(longest_window(&archive, key.0, &[NodeId(7)]).await, Ok(168));
}
