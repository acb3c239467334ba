//! The engine's front door over a volume in memory: raw protocol, real clients, and the tools people use.

mod channels;
mod commits;
mod copy;
mod cursors;
mod door;
mod encodings;
mod harness;
mod large_objects;
mod life;
mod migrations;
mod protocol;
mod raw;
mod routed;
mod session;
mod sql;
mod stops;
mod tools;
mod types;
