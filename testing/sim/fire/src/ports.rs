//! Exports the port reservation of the test kit under its released path.

pub use sextant_testkit::Ports;
