//! Tests that run the simulator.

mod scenarios;
mod seeds;
