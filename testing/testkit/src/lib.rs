//! Support for the tests of all crates. `docs/internals/testing.md` explains how to use it.
//!
//! | module | purpose |
//! | --- | --- |
//! | `tier` | how much a run tests, and whether it rewrites expected results |
//! | `tools` | finds external programs, and reports what a test skips |
//! | `polling` | waits for conditions |
//! | `cpu` | measures the processor time of a thread |
//! | `process` | runs, signals and waits for processes |
//! | `ports`, `scratch` | reserves ports and folders |
//! | `connect` | opens SQL connections |
//! | [`cluster`] | runs Sextant clusters |
//! | [`faults`] | gives single processes a wrong clock, or a full or hung disk |
//! | [`manual`] | runs the commands of the manual's page on disasters |
//! | [`postgres`] | runs PostgreSQL servers |
//! | [`tokens`] | issues JSON Web Tokens |
//! | [`web`] | clients of the router's web port, and of metrics |
//!
//! A function panics when it fails, which fails the calling test.

pub mod cluster;
mod connect;
mod cpu;
mod deprecated;
pub mod faults;
pub mod manual;
mod polling;
mod ports;
pub mod postgres;
mod process;
mod scratch;
mod tier;
pub mod tokens;
mod tools;
pub mod web;

pub use connect::{any_engine, connect_to, connect_to_engine, connect_to_writer, try_connect_to_writer};
pub use cpu::cpu_time;
pub use polling::{DEADLINE, eventually, eventually_ok, wait_for, wait_for_log, wait_for_ok, wait_until};
pub use ports::Ports;
pub use process::{is_running, output, signal, wait, wait_gone};
pub use scratch::scratch_folder;
pub use tier::{Tier, assert_within, by_tier, updating};
pub use tools::{find_tool, installed, program, require_tool, skip, skip_unsupported, tool_command};
