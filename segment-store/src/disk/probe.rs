//! Measures once, at startup, which flush method is faster on this device.

use std::io;
use std::time::{Duration, Instant};

use super::{ALIGN, AlignedBuf, Disk, FlushMethod};

/// The scratch file for the measurement, which is removed afterwards.
const PROBE_FILE: &str = "probe.tmp";
/// The number of writes per flush method. The methods alternate, so that both see the same noise.
const ROUNDS: usize = 16;

/// Times both flush methods. Returns the better one, and the median latencies of `DsyncWrite` and `LinkedFdatasync`.
pub async fn choose_flush(disk: &dyn Disk) -> io::Result<(FlushMethod, Duration, Duration)> {
    if disk.list()?.iter().any(|name| name == PROBE_FILE) {
        disk.delete(PROBE_FILE).await?;
    }
    let file = match disk.create(PROBE_FILE, (2 * ROUNDS * ALIGN) as u64).await {
        // A node must be able to start on a full disk.
        Err(error) if super::is_out_of_space(&error) => {
            return Ok((FlushMethod::DsyncWrite, Duration::ZERO, Duration::ZERO));
        }
        created => created?,
    };
    let ways = [FlushMethod::DsyncWrite, FlushMethod::LinkedFdatasync];
    let mut times = [Vec::new(), Vec::new()];
    let mut buffer = AlignedBuf::zeroed(ALIGN);
    for round in 0..ROUNDS {
        for (n, way) in ways.into_iter().enumerate() {
            let started = Instant::now();
            let offset = ((2 * round + n) * ALIGN) as u64;
            let (result, back) = disk.append(file, offset, buffer, way).await;
            result?;
            buffer = back;
            times[n].push(started.elapsed());
        }
    }
    disk.close(file);
    disk.delete(PROBE_FILE).await?;
    let [dsync, linked] = times.map(|mut all| {
        all.sort();
        all[all.len() / 2]
    });
    Ok((better(dsync, linked), dsync, linked))
}

/// Chooses the linked fdatasync only if it is clearly faster, because two linked operations cost more CPU than one. On most
/// devices the two are about equal, and without the margin six nodes starting on a busy machine would choose at random.
fn better(dsync: Duration, linked: Duration) -> FlushMethod {
    if linked * 5 < dsync * 4 { FlushMethod::LinkedFdatasync } else { FlushMethod::DsyncWrite }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_write_is_taken_unless_two_operations_are_clearly_faster() {
        let us = Duration::from_micros;
        assert_eq!(better(us(711), us(736)), FlushMethod::DsyncWrite);
        assert_eq!(better(us(180), us(177)), FlushMethod::DsyncWrite);
        assert_eq!(better(us(1000), us(800)), FlushMethod::DsyncWrite);
        assert_eq!(better(us(1000), us(790)), FlushMethod::LinkedFdatasync);
    }
}
