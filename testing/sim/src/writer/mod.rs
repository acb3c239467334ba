//! A simulated writer process: the real storage driver on a simulated machine, network and metadata service,
//! with a client that uses the volume like an engine. It consumes events and produces [`WriterOutput`]s,
//! which the simulator's event loop carries out.
//!
//! | module | purpose |
//! | --- | --- |
//! | `machine` | the driver's clock, timers, tasks and connections |
//! | `connection` | conversion between the driver's bytes and the world's messages |
//! | `directory` | the driver's interface to the metadata service |
//! | `client` | the workload: mini-transactions and page reads |
//! | `out` | the process's actions and reports |
//! | `region` | a follower volume, which copies another volume's log instead of running the workload |
//! | `replica` | a read replica, which only follows a writer's log |
//! | `sabotage` | mutants, injected between driver and network |

mod client;
mod connection;
mod directory;
mod machine;
mod out;
mod region;
mod replica;
mod sabotage;

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use sextant_meta::MetaError;
use sextant_meta::promotion::TIER_DEFAULT;
use sextant_redo::wire::{PageResult, Reply, Request};
use sextant_redo::{Geometry, Lsn, Page, PageId, VolumeEpoch, VolumeId, page};
use sextant_volume::directory::Instance;
use sextant_volume::follow::ToReplica;
use sextant_volume::status::VolumeStatus;
use sextant_volume::{Candidacy, Feed, LogStore, OpenReport, OpenResult, Opener, Tuning, Volume};
use tokio::sync::oneshot;

use crate::archive::SimArchive;
use crate::meta::MetaReply;
use crate::model::Model;
use crate::mutant::Mutant;
use crate::profile::Profile;
use crate::rng::Rng;
use crate::schedule::Time;
use crate::stats::DriverStats;
use client::Client;
pub(crate) use client::ReadKind;
use directory::SimDirectory;
use machine::{DriverHost, Machine, Sent};
pub(crate) use out::WriterOutput;
use region::Follower;
use replica::Replica;
use sabotage::{RequestAction, Sabotage};

/// The timeout for opening the volume.
const OPENING_DEADLINE: Duration = Duration::from_secs(20);

/// The startup parameters of a writer.
#[derive(Debug, Clone)]
pub(crate) struct Task {
    /// The index from which the writer's instance name is derived.
    pub(crate) instance: usize,
    /// The volume's name.
    pub(crate) name: String,
    /// The highest LSN that the writer must be able to append after opening the volume; see
    /// [`Opener::reach`].
    pub(crate) reach: Lsn,
    /// Whether the volume follows another one. Only an injected bug uses this.
    pub(crate) follows: bool,
}

/// The kinds of timers that a writer sets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Timer {
    /// A timer of the writer's machine.
    Machine(u64),
    /// The client's next step.
    Client,
}

/// A simulated engine process, acting as a writer, follower or read replica.
pub(crate) struct Writer {
    pub(crate) instance: usize,
    /// The name of the volume that the writer requested.
    pub(crate) name: String,
    /// The volume's ID, known once it is open.
    pub(crate) volume: VolumeId,
    pub(crate) alive: bool,
    /// The time until which the process is paused.
    pub(crate) resume_at: Time,
    /// The volume epoch, or zero until the volume is open.
    pub(crate) epoch: VolumeEpoch,
    /// Whether the client logs new mini-transactions.
    pub(crate) working: bool,
    profile: Profile,
    mutant: Option<Mutant>,
    rng: Option<Rng>,
    machine: Rc<Machine>,
    directory: Rc<SimDirectory>,
    opened: oneshot::Receiver<OpenResult>,
    client: Option<Client>,
    /// Present if the volume copies another volume's log.
    follower: Option<Follower>,
    /// Present if this process is a read replica.
    replica: Option<Replica>,
    points: (Lsn, Lsn),
    /// Page reads in flight, by connection and request ID.
    reads: BTreeMap<(u64, u64), (Vec<PageId>, Lsn)>,
    sabotage: Option<Sabotage>,
}

impl Writer {
    /// Starts writer `number` of the run.
    pub(crate) fn start(
        (number, task): (usize, Task),
        profile: &Profile,
        mutant: Option<Mutant>,
        rng: Rng,
        archive: Option<Rc<SimArchive>>,
    ) -> Writer {
        let machine = Rc::new(Machine::new(number, archive.clone()));
        let directory = Rc::new(SimDirectory::new(Rc::clone(&machine), mutant, archive));
        directory.write_rate.set(profile.write_rate);
        let (tell, opened) = oneshot::channel();
        let seam = Rc::new(DriverHost(Rc::clone(&machine)));
        let driver = opener(&task, profile, mutant).run(seam.clone(), directory.clone(), tell);
        sextant_volume::host::Host::spawn(&*seam, Box::pin(driver));
        Writer {
            instance: task.instance,
            name: task.name,
            volume: VolumeId(0),
            alive: true,
            resume_at: 0,
            epoch: VolumeEpoch(0),
            working: true,
            profile: profile.clone(),
            mutant,
            rng: Some(rng),
            machine,
            directory,
            opened,
            client: None,
            follower: None,
            replica: None,
            points: Default::default(),
            reads: BTreeMap::new(),
            sabotage: mutant.map(Sabotage::new),
        }
    }

    /// Starts process `number` as a replica of `volume`.
    pub(crate) fn follow(
        number: usize,
        volume: VolumeId,
        profile: &Profile,
        mutant: Option<Mutant>,
        rng: Rng,
    ) -> Writer {
        let machine = Rc::new(Machine::new(number, None));
        let directory = Rc::new(SimDirectory::new(Rc::clone(&machine), mutant, None));
        let seam = DriverHost(Rc::clone(&machine));
        let replica = Replica::new(seam, Rc::clone(&directory), volume, profile, mutant, rng);
        Writer {
            instance: usize::MAX,
            name: String::new(),
            volume,
            alive: true,
            resume_at: 0,
            epoch: VolumeEpoch(0),
            working: false,
            profile: profile.clone(),
            mutant,
            rng: None,
            machine,
            directory,
            opened: oneshot::channel().1,
            client: None,
            follower: None,
            replica: Some(replica),
            points: Default::default(),
            reads: BTreeMap::new(),
            sabotage: None,
        }
    }

    /// Whether the writer is still opening the volume.
    pub(crate) fn is_opening(&self) -> bool {
        self.alive && self.client.is_none() && self.replica.is_none()
    }

    /// Whether the volume is open for writing.
    pub(crate) fn is_serving(&self) -> bool {
        self.alive && self.client.is_some()
    }

    pub(crate) fn vdl(&self) -> Lsn {
        self.client.as_ref().map_or(Lsn::ZERO, |client| client.volume().vdl())
    }

    /// Returns the status of the open volume and the LSN of its newest record.
    pub(crate) fn status(&self) -> Option<(VolumeStatus, Lsn)> {
        self.client.as_ref().map(|client| (client.volume().status(), client.volume().last()))
    }

    /// Returns the log feed for replicas, once the volume is open.
    pub(crate) fn feed(&self) -> Option<Arc<Feed>> {
        self.client.as_ref().and_then(|client| client.volume().feed())
    }

    /// Returns how many times this replica has started with an empty cache.
    pub(crate) fn caches(&self) -> u64 {
        self.replica.as_ref().map_or(0, Replica::caches)
    }

    /// Returns the LSN up to which this replica or follower has received all log, or `None` if it has no log or is not listening.
    pub(crate) fn newest(&self) -> Option<Lsn> {
        self.replica.as_ref().and_then(Replica::newest).or_else(|| self.follower.as_ref()?.has())
    }

    /// Returns the source volume, if this process is a follower.
    pub(crate) fn source(&self) -> Option<VolumeId> {
        self.follower.as_ref().map(Follower::source)
    }

    /// Returns the LSN of the last mini-transaction that this replica has applied.
    pub(crate) fn applied(&self) -> Option<Lsn> {
        self.replica.as_ref().and_then(Replica::applied)
    }

    /// Handles a message from the writer that this replica or follower follows.
    pub(crate) fn on_news(&mut self, news: ToReplica, out: &mut Vec<WriterOutput>) {
        if let Some(replica) = &mut self.replica {
            replica.on_message(news, out);
            self.epoch = replica.epoch();
        } else if let Some(follower) = &self.follower {
            follower.on_message(news);
        }
    }

    /// Returns the number of protection groups that the client can write to.
    pub(crate) fn groups(&self) -> u64 {
        self.client.as_ref().map_or(0, Client::groups)
    }

    /// Returns the oldest read point that this process still uses.
    pub(crate) fn oldest_read(&self) -> Lsn {
        self.client.as_ref().map_or(Lsn::ZERO, Client::oldest_read)
    }

    /// Whether everything logged is durable and no read is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.client.as_ref().is_some_and(Client::is_idle)
    }

    /// Returns what the driver has done since the last call.
    pub(crate) fn take_stats(&self) -> DriverStats {
        self.machine.stats.take()
    }

    /// Returns the number of unfinished tasks.
    pub(crate) fn load(&self) -> usize {
        self.machine.tasks()
    }

    /// Completes a connection attempt that a node has accepted or refused.
    pub(crate) fn on_dialed(&mut self, link: u64, accepted: bool) {
        self.machine.dialed(link, accepted);
    }

    /// Handles a connection reset.
    pub(crate) fn on_reset(&mut self, link: u64) {
        self.machine.reset(link);
    }

    /// Frees `bytes` of a connection's send buffer. Returns whether a task was waiting for space.
    pub(crate) fn on_delivered(&mut self, link: u64, bytes: usize) -> bool {
        self.machine.delivered(link, bytes)
    }

    /// Handles a storage node's reply.
    pub(crate) fn on_reply(
        &mut self,
        node: usize,
        link: u64,
        id: u64,
        mut reply: Reply,
        out: &mut Vec<WriterOutput>,
    ) {
        if let Some((pages, read_point)) = self.reads.remove(&(link, id)) {
            let served = |(page, image): (PageId, Option<Bytes>)| {
                Some(WriterOutput::Served { page, read_point, image: image? })
            };
            match &reply {
                Reply::Page { image } => out.extend(served((pages[0], Some(image.clone())))),
                Reply::PageResults(results) => {
                    out.extend(pages.into_iter().zip(results.iter().map(image_of)).filter_map(served));
                }
                // A replica retries at a newer read point, so its errors are not checked.
                Reply::Error(_) if self.replica.is_some() => {}
                Reply::Error(error) => {
                    let floor = self.oldest_read();
                    out.push(WriterOutput::Refused { read_point, floor, error: error.clone() });
                }
                _ => {}
            }
        }
        let forged = self.sabotage.as_mut().map(|sabotage| sabotage.reply(node, id, &mut reply));
        self.machine.receive(link, id, &reply);
        for forged in forged.into_iter().flatten() {
            self.machine.receive(forged.link, forged.id, &forged.reply);
        }
    }

    /// Handles a response from the metadata service.
    pub(crate) fn on_meta(&mut self, id: u64, reply: Result<MetaReply, MetaError>) {
        self.directory.answer(id, reply);
    }

    /// Handles an expired timer.
    pub(crate) fn on_timer(&mut self, now: Time, timer: Timer, model: &Model, out: &mut Vec<WriterOutput>) {
        match (timer, &mut self.client) {
            (Timer::Machine(number), _) => self.machine.fire(number),
            (Timer::Client, Some(client)) => client.step(now, self.working, self.epoch, model, out),
            (Timer::Client, None) => {
                if let Some(replica) = &mut self.replica {
                    replica.step(out);
                }
            }
        }
    }

    /// Reads every page for the final verification.
    pub(crate) fn read_all(&mut self) {
        if let Some(client) = &mut self.client {
            client.read_all();
        }
    }

    /// Sets the process's clock to `now`.
    pub(crate) fn set_now(&mut self, now: Time) {
        self.machine.set_now(now);
    }

    /// Runs the process's tasks until all are waiting, and appends its actions and reports to `out`.
    pub(crate) fn run(&mut self, out: &mut Vec<WriterOutput>) {
        self.machine.run();
        if self.client.is_none()
            && let Ok(result) = self.opened.try_recv()
        {
            match result {
                Ok((volume, found)) => self.begin_service(volume, found, out),
                Err(error) => return self.end(format!("cannot open the volume: {error}"), out),
            }
            self.machine.run();
        }
        if let Some(client) = &mut self.client {
            let points = (client.volume().vcl(), client.volume().vdl());
            if std::mem::replace(&mut self.points, points) != points {
                out.push(WriterOutput::Points { vcl: points.0, vdl: points.1 });
            }
            client.report_results(out);
            if let Some(error) = client.lost() {
                return self.end(error.to_string(), out);
            }
        }
        if let Some(why) = self.follower.as_mut().and_then(|follower| follower.report_results(out)) {
            return self.end(why, out);
        }
        if let Some(replica) = &mut self.replica {
            replica.install_loaded_pages(out);
        }
        loop {
            // Run the tasks again, because an injected bug may have forged a reply that wakes more of them.
            self.machine.run();
            let sent = self.machine.take_sent();
            if sent.is_empty() {
                break;
            }
            sent.into_iter().for_each(|sent| self.pass_on(sent, out));
        }
        for due in self.machine.take_timers() {
            out.push(WriterOutput::Timer { after: due.after, timer: Timer::Machine(due.number) });
        }
    }

    fn begin_service(&mut self, volume: Arc<Volume>, found: OpenReport, out: &mut Vec<WriterOutput>) {
        (self.volume, self.epoch) = (volume.status().volume, volume.epoch());
        let vdl = volume.vdl();
        self.points = (vdl, vdl);
        out.push(WriterOutput::Opened { vdl, base: Lsn(volume.status().next_lsn.0 - 1) });
        out.push(WriterOutput::Timer { after: self.profile.commit_gap, timer: Timer::Client });
        let rng = self.rng.take().unwrap_or_else(|| Rng::new(0));
        let client =
            Client::new(Arc::clone(&volume), Rc::clone(&self.machine), &self.profile, self.mutant, rng);
        match found.follows {
            Some(upstream) => {
                self.follower =
                    Some(Follower::start(volume, upstream, &self.machine, &self.directory, &self.profile));
            }
            // Grow the volume only if it is not a follower. On a follower, the client writes nothing and only
            // advances the minimum read point.
            None => client.grow(),
        }
        self.client = Some(client);
    }

    /// Forwards the driver's network action to the simulator's event loop, unless an injected bug alters or
    /// drops it.
    fn pass_on(&mut self, sent: Sent, out: &mut Vec<WriterOutput>) {
        match sent {
            Sent::Dial { link, node } => out.push(WriterOutput::Dial { link, node }),
            Sent::Close { link } => out.push(WriterOutput::Close { link }),
            Sent::ToMeta { id, request } => out.push(WriterOutput::ToMeta { id, request }),
            Sent::Frame { link, id, mut request, bytes } => {
                let is_opening = self.client.is_none();
                let node = self.machine.node_of(link);
                let fate = match &mut self.sabotage {
                    Some(sabotage) => sabotage.request((node, link, id), &mut request, is_opening),
                    None => RequestAction::Send,
                };
                let to = match fate {
                    RequestAction::Send => None,
                    RequestAction::SendTo(node) => Some(node),
                    RequestAction::SendAndAnswer(reply) => {
                        self.machine.receive(link, id, &reply);
                        None
                    }
                    RequestAction::Answer(reply) => {
                        self.machine.receive(link, id, &reply);
                        self.machine.delivered(link, bytes);
                        return;
                    }
                    RequestAction::Lose => {
                        self.machine.delivered(link, bytes);
                        return;
                    }
                };
                match &request {
                    Request::ReadPage { page, read_point, .. } => {
                        self.reads.insert((link, id), (vec![*page], *read_point));
                    }
                    Request::ReadPages { pages, read_point, .. } => {
                        self.reads.insert((link, id), (pages.clone(), *read_point));
                    }
                    _ => {}
                }
                out.push(WriterOutput::Frame { link, id, request, bytes, to });
            }
        }
    }

    fn end(&mut self, why: String, out: &mut Vec<WriterOutput>) {
        if std::mem::take(&mut self.alive) {
            out.push(WriterOutput::Ended { why });
        }
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        // Break the reference cycle between the machine and its tasks.
        self.machine.kill();
    }
}

/// Returns the page image for a read result, or `None` if the read failed.
fn image_of(result: &PageResult) -> Option<Bytes> {
    match result {
        PageResult::Image(image) => Some(image.clone()),
        PageResult::Zero => {
            let mut zero = Page::zero();
            page::set_checksum(&mut zero.0);
            Some(Bytes::copy_from_slice(&zero.0[..]))
        }
        PageResult::Failed => None,
    }
}

fn opener(task: &Task, profile: &Profile, mutant: Option<Mutant>) -> Opener {
    let is_unlimited = mutant == Some(Mutant::NoAllocationLimit)
        || (task.follows && mutant == Some(Mutant::FollowOverAJump));
    let tuning = Tuning {
        lal_max: if mutant == Some(Mutant::ShortRange) { 1 } else { profile.lal },
        call_timeout: Duration::from_millis(400),
        read_deadline: Duration::from_secs(2),
        stalled_ticks: 1,
        retained_bytes: profile.retained_bytes,
        batch_bytes: 8 << 10,
        copy_bytes: 16 << 10,
        chain_records: 50,
        ranges_few: 2,
        ..Tuning::default()
    };
    Opener {
        volume: task.name.clone(),
        geometry: Geometry { pages_per_pg: profile.pages_per_pg },
        segments: None,
        instance: Instance {
            name: format!("engine-{}", task.instance),
            advertise: "engine:5432".to_owned(),
            http: "engine:9000".to_owned(),
            standing: Candidacy::without_writer(TIER_DEFAULT, 0),
        },
        granted: None,
        reach: task.reach,
        lal_bytes: if is_unlimited { 1 << 40 } else { profile.lal },
        deadline: OPENING_DEADLINE,
        tuning,
    }
}
