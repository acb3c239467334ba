//! Tests of the SSI core against a model of snapshot isolation, whose histories are checked by trying serial orders.

mod bounds;
mod histories;
mod model;
mod serial;
mod structures;
