//! Tests that fail the n-th disk operation, for every n. A failed write, flush or file change must stop the node with an error
//! that names the file. A failed read must return an error to the requester, never wrong data. The node must then recover
//! everything that it acknowledged, whether or not unflushed writes survive. In the quick tier, the
//! workload fails only at a sample of its operations.

use std::rc::Rc;

use sextant_testkit::by_tier;

use super::load::{Load, converting, open};
use crate::NodeError;
use crate::disk::memory::trace::{DiskState, LoseUnflushed};
use crate::disk::memory::{Image, MemoryDisk};
use crate::recovery::RecoveryError;
use crate::testing::{Clock, block_on, encrypted};

fn names_the_file(error: &NodeError) -> bool {
    let reported = error.to_string();
    let names = [".sxl", "page store", "checkpoint", "data folder", "pages.sxp"];
    let typed = matches!(error, NodeError::Disk { .. } | NodeError::Recovery(RecoveryError::Io { .. }));
    typed && names.iter().any(|name| reported.contains(name))
}

/// Returns two states of the disk: with all writes, and with only the flushed ones.
fn survivors(disk: &MemoryDisk, start: &Image) -> [DiskState; 2] {
    let mut platter = DiskState::new(start.clone());
    disk.take_trace().iter().for_each(|operation| platter.done(operation));
    assert!(platter.image() == disk.image(), "replaying the trace must reproduce the disk's contents");
    let flushed = DiskState::new(platter.crash(None, &mut LoseUnflushed));
    [platter, flushed]
}

/// Runs the workload with the `n`-th disk operation failing.
async fn run_failing(n: u64) -> (Rc<MemoryDisk>, Load, Result<(), NodeError>) {
    let disk = Rc::new(MemoryDisk::default());
    disk.fail_nth(n);
    let mut load = Load::new(&disk);
    let ended = load.run().await;
    (disk, load, ended)
}

#[test]
#[ignore = "long tier"]
fn a_run_on_an_encrypted_disk_survives_as_much() {
    encrypted(a_run_survives_the_failure_of_any_operation);
}

#[test]
#[ignore = "ci tier"]
fn a_conversion_survives_as_much() {
    converting(a_run_survives_the_failure_of_any_operation);
    converting(a_start_survives_the_failure_of_any_operation);
}

#[test]
fn a_run_survives_the_failure_of_any_operation() {
    block_on(async {
        let (disk, _, ended) = run_failing(u64::MAX).await;
        ended.expect("nothing failed");
        let asked = disk.operation_names();
        let (mut refused, step) = (0, by_tier(5, 1, 1));
        for (n, kind) in (1..).zip(asked.iter().copied()).step_by(step) {
            let what = format!("operation {n}, {kind}");
            let (disk, load, ended) = run_failing(n).await;
            assert!(disk.has_failed(), "{what}: the run ended before the injected failure");
            match ended {
                // A failed read is reported to the requester and does not stop the node.
                Ok(()) => assert_eq!(kind, "read", "{what} failed, but the node did not stop"),
                Err(error) => assert!(kind != "read" && names_the_file(&error), "{what}: {error}"),
            }
            refused += load.refused_reads;
            for (left, how) in survivors(&disk, &Image::new()).into_iter().zip(["all kept", "flushed alone"])
            {
                load.recovers(left, load.at(usize::MAX), &format!("{what}, {how}")).await;
            }
        }
        println!("{} operations, {refused} reads refused", asked.len());
        assert!(step > 1 || refused > 0, "no failed read was reported to a requester");
    });
}

#[test]
fn a_start_from_an_encrypted_disk_survives_as_much() {
    encrypted(a_start_survives_the_failure_of_any_operation);
}

#[test]
fn a_start_survives_the_failure_of_any_operation() {
    block_on(async {
        let (disk, load, ended) = run_failing(u64::MAX).await;
        ended.expect("nothing failed");
        let (image, moment) = (disk.image(), load.at(usize::MAX));
        for n in 1.. {
            let disk = Rc::new(MemoryDisk::from_image(image.clone()));
            disk.fail_nth(n);
            let opened = open(&disk, &Clock::default()).await;
            if !disk.has_failed() {
                opened.expect("nothing failed");
                println!("a start is {} operations", n - 1);
                assert!(n > 8, "startup should take more than {n} disk operations");
                return load.recovers(DiskState::new(image), moment, "a clean start").await;
            }
            let error = opened.map(|_| ()).expect_err("an operation failed");
            assert!(names_the_file(&error), "operation {n}: {error}");
            for left in survivors(&disk, &image) {
                load.recovers(left, moment, &format!("operation {n} of a start")).await;
            }
        }
    });
}
