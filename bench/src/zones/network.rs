//! Three zones with a delay between them. Each zone is an unnamed network namespace without a link to the host's, so the host's
//! network does not change and no packet can leave. A probe measures the round trip for as long as the zones exist.

use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, UdpSocket};
use std::os::fd::AsRawFd;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::delay_line::{self, Hold};
use crate::cpu::NETWORK_ROLE;
use crate::process::checked;
use crate::rounds::{Series, ms};
use crate::{BenchError, command};

/// The addresses of all zones.
pub(crate) const SUBNET: &str = "10.0.0.0/16";
/// Jumbo frames, as between the zones of a cloud, and a queue that drops nothing.
const LINK: &str = "mtu 9000 txqueuelen 10000 up";
const PROBE_INTERVAL: Duration = Duration::from_millis(40);
const PROBE_LIMIT: Duration = Duration::from_secs(2);

/// A network namespace with one address.
#[derive(Debug, Clone)]
pub(super) struct Zone {
    pub(super) number: u8,
    namespace: Arc<File>,
}

impl Zone {
    fn new(number: u8) -> Result<Zone, BenchError> {
        let namespace = on_new_thread(|| {
            // SAFETY: the call accesses no memory, and affects only this thread.
            checked(unsafe { libc::unshare(libc::CLONE_NEWNET) })?;
            File::open("/proc/thread-self/ns/net")
        });
        let zone = Zone { number, namespace: Arc::new(namespace.map_err(unable("a network namespace"))?) };
        zone.configure("ip", "link set lo up")?;
        Ok(zone)
    }

    pub(super) fn address(&self) -> Ipv4Addr {
        Ipv4Addr::new(10, 0, self.number, 1)
    }

    /// Moves the calling thread into the zone. This is async-signal-safe.
    pub(super) fn enter(&self) -> io::Result<()> {
        // SAFETY: the call accesses no memory, and the file is open.
        checked(unsafe { libc::setns(self.namespace.as_raw_fd(), libc::CLONE_NEWNET) })
    }

    /// Runs `work` in the zone. The sockets, threads and processes that it creates belong to the zone.
    pub(super) fn run<T: Send>(
        &self,
        work: impl FnOnce() -> Result<T, BenchError> + Send,
    ) -> Result<T, BenchError> {
        on_new_thread(|| {
            self.enter().map_err(BenchError::io("cannot enter a zone"))?;
            work()
        })
    }

    fn configure(&self, program: &str, words: &str) -> Result<(), BenchError> {
        let program = command::find(program, "iproute2")?;
        self.run(|| command::output(Command::new(program).args(words.split(' '))).map(drop))
    }

    fn probe_socket(&self) -> Result<UdpSocket, BenchError> {
        self.run(|| {
            UdpSocket::bind((self.address(), 0))
                .and_then(|socket| socket.set_read_timeout(Some(PROBE_LIMIT)).map(|()| socket))
                .map_err(BenchError::io("cannot open a socket in a zone"))
        })
    }
}

/// The zones and their links. Its threads stop on drop.
pub(super) struct Network {
    pub(super) zones: [Zone; 3],
    /// What delays the packets, for the report.
    pub(super) emulator: &'static str,
    round_trips: Arc<Mutex<Series>>,
    stop: Arc<AtomicBool>,
}

impl Network {
    pub(super) fn new(round_trip: Duration) -> Result<Network, BenchError> {
        let zones = [Zone::new(0)?, Zone::new(1)?, Zone::new(2)?];
        let has_netem = Zone::new(0)?.configure("tc", "qdisc add dev lo root netem").is_ok();
        let emulator = if has_netem {
            "netem, whose CPU time counts as that of the other processes"
        } else {
            "a delay line between TUN devices, whose CPU time is listed as \"network\""
        };
        let network = Network { zones, emulator, round_trips: Arc::default(), stop: Arc::default() };
        let hold = (!has_netem).then(|| Arc::new(Hold::new(round_trip)));
        match &hold {
            Some(hold) => network.link_by_delay_line(Arc::clone(hold))?,
            None => network.link_by_netem(round_trip / 2)?,
        }
        network.start_probe(hold)?;
        Ok(network)
    }

    /// Returns the round trips in milliseconds that were measured since the last call.
    pub(super) fn take_round_trips(&self) -> Series {
        std::mem::take(&mut self.round_trips.lock())
    }

    fn link_by_netem(&self, delay: Duration) -> Result<(), BenchError> {
        let [a, b, c] = &self.zones;
        for (one, other) in [(a, b), (a, c), (b, c)] {
            let there = format!("/proc/{}/fd/{}", std::process::id(), other.namespace.as_raw_fd());
            one.configure(
                "ip",
                &format!("link add to{} type veth peer name to{} netns {there}", other.number, one.number),
            )?;
            for (from, to) in [(one, other), (other, one)] {
                let device = format!("dev to{}", to.number);
                from.configure(
                    "ip",
                    &format!("address add {} peer {} {device}", from.address(), to.address()),
                )?;
                from.configure("ip", &format!("link set {device} {LINK}"))?;
                from.configure(
                    "tc",
                    &format!("qdisc add {device} root netem limit 100000 delay {}us", delay.as_micros()),
                )?;
            }
        }
        Ok(())
    }

    fn link_by_delay_line(&self, hold: Arc<Hold>) -> Result<(), BenchError> {
        let mut devices = Vec::new();
        for zone in &self.zones {
            let device = zone.run(|| delay_line::create_device("zones").map_err(unable("a TUN device")))?;
            devices.push((zone.address(), device));
            zone.configure("ip", &format!("address add {} dev zones", zone.address()))?;
            zone.configure("ip", &format!("link set dev zones {LINK}"))?;
            zone.configure("ip", &format!("route add {SUBNET} dev zones"))?;
        }
        self.spawn(move |stop| delay_line::forward(&devices, &hold, stop))
    }

    fn start_probe(&self, hold: Option<Arc<Hold>>) -> Result<(), BenchError> {
        let [a, b, c] = &self.zones;
        let (home, others) = (a.probe_socket()?, [b.probe_socket()?, c.probe_socket()?]);
        for other in &others {
            round_trip(&home, other).map_err(BenchError::io("the zones do not reach each other"))?;
        }
        let round_trips = Arc::clone(&self.round_trips);
        self.spawn(move |stop| {
            for other in others.iter().cycle().take_while(|_| !stop.load(Ordering::Relaxed)) {
                let time = round_trip(&home, other).unwrap_or(PROBE_LIMIT);
                hold.iter().for_each(|hold| hold.correct(time));
                round_trips.lock().values.push(ms(time));
                std::thread::sleep(PROBE_INTERVAL);
            }
        })
    }

    /// Starts a thread with real-time priority, so that busy processors do not add to the delay. Where that priority is refused,
    /// the measured round trip shows the effect.
    fn spawn(&self, work: impl FnOnce(&AtomicBool) + Send + 'static) -> Result<(), BenchError> {
        let stop = Arc::clone(&self.stop);
        let thread = std::thread::Builder::new().name(NETWORK_ROLE.into()).spawn(move || {
            // SAFETY: all zeros are a valid `sched_param`, which is only read. Both calls affect only this thread.
            unsafe {
                let mut priority: libc::sched_param = std::mem::zeroed();
                priority.sched_priority = 1;
                libc::prctl(libc::PR_SET_TIMERSLACK, 1 as libc::c_ulong);
                libc::pthread_setschedparam(libc::pthread_self(), libc::SCHED_FIFO, &priority);
            }
            work(&stop);
        });
        thread.map(drop).map_err(BenchError::io("cannot start a thread"))
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
    }
}

fn round_trip(home: &UdpSocket, other: &UdpSocket) -> io::Result<Duration> {
    let (began, sent) = (Instant::now(), fastrand::u64(1..).to_le_bytes());
    for (from, to) in [(home, other), (other, home)] {
        from.send_to(&sent, to.local_addr()?)?;
        // Skip the late packets of probes that timed out.
        let mut received = [0; 8];
        while received != sent {
            to.recv(&mut received)?;
        }
    }
    Ok(began.elapsed())
}

fn on_new_thread<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    std::thread::scope(|scope| scope.spawn(work).join())
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

fn unable(what: &'static str) -> impl FnOnce(io::Error) -> BenchError {
    move |error| {
        BenchError::Unable(format!(
            "cannot create {what}: {error}. --zone-delay requires root; nothing was measured"
        ))
    }
}
