//! The ages of the stalls of purge.

pub(super) use super::stalls::Stalls as SnapshotAges;
