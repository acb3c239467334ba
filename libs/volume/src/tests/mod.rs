//! Tests of the driver against fake storage nodes on loopback.

mod faults;
mod keeping;
mod lanes;
mod limits;
mod opening;
mod paths;
mod replacing;
mod rounds;
mod together;
