//! Delays IP packets between TUN devices, for kernels without netem. One thread reads each packet, holds it, and writes it to the
//! device of its destination. Checksum and segmentation offload are on, so 64 KiB of a TCP stream cost one read and one write.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::process::checked;

/// Size of the `virtio_net_hdr` before each packet, which describes the offloads and is passed on unchanged.
const HEADER: usize = 10;
const PACKET_MAX: usize = HEADER + (64 << 10);
/// How often an idle line checks whether it should stop.
const IDLE: Duration = Duration::from_millis(100);
/// A packet may leave this early along with another, which saves a timer. It is less than the time that a wake-up takes.
const EARLY: Duration = Duration::from_micros(25);
/// The most by which the hold is shortened, and its change for each measurement, in microseconds.
const CORRECTION_MAX_US: u64 = 200;
const STEP_US: u64 = 5;

/// How long packets are held. The line's own wake-ups and system calls add to the delay, so measurements shorten the hold until
/// the median round trip is the one requested.
pub(super) struct Hold {
    round_trip: Duration,
    correction_us: AtomicU64,
}

impl Hold {
    pub(super) fn new(round_trip: Duration) -> Hold {
        Hold { round_trip, correction_us: AtomicU64::new(0) }
    }

    fn time(&self) -> Duration {
        (self.round_trip / 2)
            .saturating_sub(Duration::from_micros(self.correction_us.load(Ordering::Relaxed)))
    }

    pub(super) fn correct(&self, measured: Duration) {
        let us = self.correction_us.load(Ordering::Relaxed);
        let us = if measured > self.round_trip { us + STEP_US } else { us.saturating_sub(STEP_US) };
        self.correction_us.store(us.min(CORRECTION_MAX_US), Ordering::Relaxed);
    }
}

/// Creates the TUN device `name` in the calling thread's network namespace. It exists until the file is closed.
pub(super) fn create_device(name: &str) -> io::Result<File> {
    let file = File::options().read(true).write(true).custom_flags(libc::O_NONBLOCK).open("/dev/net/tun")?;
    // SAFETY: all zeros are a valid `ifreq`, which is what TUNSETIFF takes. TUNSETOFFLOAD takes an integer.
    unsafe {
        let mut request: libc::ifreq = std::mem::zeroed();
        request.ifr_name.iter_mut().zip(name.bytes()).for_each(|(to, byte)| *to = byte as libc::c_char);
        request.ifr_ifru.ifru_flags = (libc::IFF_TUN | libc::IFF_NO_PI | libc::IFF_VNET_HDR) as libc::c_short;
        checked(libc::ioctl(file.as_raw_fd(), libc::TUNSETIFF, &mut request))?;
        let offloads = libc::c_ulong::from(libc::TUN_F_CSUM | libc::TUN_F_TSO4);
        checked(libc::ioctl(file.as_raw_fd(), libc::TUNSETOFFLOAD, offloads))?;
    }
    Ok(file)
}

/// Forwards packets between `devices` after `hold`, until `stop` is set.
pub(super) fn forward(devices: &[(Ipv4Addr, File)], hold: &Hold, stop: &AtomicBool) {
    let watch = |(_, file): &(Ipv4Addr, File)| libc::pollfd {
        fd: file.as_raw_fd(),
        events: libc::POLLIN,
        revents: 0,
    };
    let mut watched: Vec<libc::pollfd> = devices.iter().map(watch).collect();
    // Packets leave in the order of their arrival.
    let mut held: VecDeque<(Instant, &File, Vec<u8>)> = VecDeque::new();
    let mut buffer = vec![0; PACKET_MAX];
    while !stop.load(Ordering::Relaxed) {
        wait(
            &mut watched,
            held.front().map_or(IDLE, |(due, ..)| due.saturating_duration_since(Instant::now())),
        );
        let now = Instant::now();
        for ((_, from), watch) in devices.iter().zip(&watched) {
            if watch.revents != 0
                && let Ok(length) = (&*from).read(&mut buffer)
                && let Some(address) = destination(&buffer[..length])
                && let Some((_, to)) = devices.iter().find(|(own, _)| *own == address)
            {
                held.push_back((now + hold.time(), to, buffer[..length].to_vec()));
            }
        }
        while let Some((_, mut to, packet)) = held.pop_front_if(|(due, ..)| *due <= Instant::now() + EARLY) {
            // A packet that the kernel refuses is lost, as on a real link.
            let _ = to.write_all(&packet);
        }
    }
}

fn wait(watched: &mut [libc::pollfd], limit: Duration) {
    let limit = libc::timespec { tv_sec: limit.as_secs() as _, tv_nsec: limit.subsec_nanos().into() };
    // SAFETY: the pointers and the length describe live values. After an error the caller only finds nothing to read.
    unsafe { libc::ppoll(watched.as_mut_ptr(), watched.len() as libc::nfds_t, &limit, std::ptr::null()) };
}

/// Returns the destination of an IPv4 packet, or `None` for anything else.
fn destination(packet: &[u8]) -> Option<Ipv4Addr> {
    let &[version, .., a, b, c, d] = packet.get(HEADER..HEADER + 20)? else { return None };
    (version >> 4 == 4).then_some(Ipv4Addr::new(a, b, c, d))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hold_makes_up_for_the_overhead_within_a_limit() {
        let hold = Hold::new(Duration::from_millis(1));
        for (overhead_us, hold_us) in [(200, 400), (5000, 300), (0, 500)] {
            (0..100).for_each(|_| hold.correct(hold.time() * 2 + Duration::from_micros(overhead_us)));
            assert!(hold.time().as_micros().abs_diff(hold_us) <= 5, "{:?}", hold.time());
        }
    }

    #[test]
    fn only_whole_ipv4_headers_have_a_destination() {
        let packet = |version: u8| [&[0; HEADER][..], &[version], &[0; 15], &[10, 0, 2, 1]].concat();
        assert_eq!(destination(&packet(0x45)), Some(Ipv4Addr::new(10, 0, 2, 1)));
        assert_eq!(destination(&packet(0x60)), None);
        assert_eq!(destination(&packet(0x45)[..HEADER + 19]), None);
    }
}
