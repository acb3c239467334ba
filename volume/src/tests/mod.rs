//! Tests of the driver against fake storage nodes on loopback.

mod faults;
mod keeping;
mod opening;
mod paths;
mod replacing;
mod together;
