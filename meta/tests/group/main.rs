//! Integration tests of the metadata group, with real sockets and files, and with members that get killed.

mod branches;
mod garbage;
mod harness;
mod leases;
mod leaving;
mod levels;
mod life;
mod members;
mod promotion;
mod refusals;
mod replacing;
