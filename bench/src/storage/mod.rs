//! Benchmarks of what storage costs as a volume grows.

pub(crate) mod footprint;
pub(crate) mod large;
mod ledger;
pub(crate) mod scale;

const MIB: f64 = (1 << 20) as f64;
