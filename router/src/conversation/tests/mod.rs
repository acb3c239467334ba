//! Runs seeded client scripts through a [`Conversation`] to model engines. Each script runs once for every kind
//! of fault at every point: between any two messages, and before and after each statement and commit.

mod engine;
mod examples;
mod judge;
mod script;

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use fastrand::Rng;
use sextant_pgwire::packet::{self, HEADER};

use self::engine::{Engine, Volume};
use self::judge::{check, judge};
use self::script::{Op, Script, bare};
use super::placement::{Judge, Scan, Verdict, scan};
use super::{Answer, Conversation, Link, Question, Relay, Step};
use crate::errors::RouterError;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    Switchover,
    /// The process dies, and what it has sent still arrives.
    Kill,
    /// The host dies, and some of what it has sent is lost. At times no writer follows.
    PowerLoss,
    FullPool,
}

fn movable_session() -> Conversation {
    let mut conversation = Conversation::default();
    conversation.state.record_parameter_status(b"sextant.kept\0\0");
    conversation
}

fn pool_is_full() -> RouterError {
    RouterError { code: "53300", message: String::new(), hint: "" }
}

fn split(mut messages: Bytes) -> impl Iterator<Item = Bytes> {
    std::iter::from_fn(move || Some(messages.split_to(packet::head(&messages).expect("a message")?.1)))
}

/// Summarizes replies as their SQLSTATEs, command tags, statuses or types.
fn shown(replies: &[Bytes]) -> String {
    let word = |reply: &Bytes| match reply[0] {
        b'E' => packet::field(&reply[HEADER..], b'C').to_owned(),
        b'C' | b'Z' => packet::text(&reply[HEADER..]).0.to_owned(),
        tag => char::from(tag).to_string(),
    };
    replies.iter().map(word).collect::<Vec<_>>().join(" ")
}

/// One run of a script. It plays the part of the session's shell.
struct World<'a> {
    script: &'a Script,
    fault: Fault,
    rng: Rng,
    is_pooled: bool,
    is_pool_full: bool,
    has_old_engines: bool,
    routes_reads: bool,
    volume: Volume,
    engine: Option<Engine>,
    conversation: Conversation,
    /// The number of requests that the client has begun to send, and the rest of their messages.
    begun: usize,
    unsent: VecDeque<Bytes>,
    replies: Vec<Bytes>,
    fatal: Option<&'static str>,
    /// The ways in which losses and offers were resolved.
    resolutions: Vec<String>,
}

impl World<'_> {
    fn play(script: &Script, seed: u64, fault: Fault, faults_at: Vec<usize>) -> World<'_> {
        let (mut rng, mut volume) = (Rng::with_seed(seed), Volume::default());
        volume.faults_at = faults_at;
        let mut world = World {
            script,
            fault,
            is_pooled: rng.bool() || fault == Fault::FullPool,
            is_pool_full: false,
            has_old_engines: seed % 4 == 3,
            routes_reads: seed.is_multiple_of(2),
            rng,
            volume,
            engine: None,
            conversation: movable_session(),
            begun: 0,
            unsent: VecDeque::new(),
            replies: Vec::new(),
            fatal: None,
            resolutions: Vec::new(),
        };
        while world.fatal.is_none() && world.advance() {}
        world
    }

    /// Lets the client, the engine or the network move one message. Returns false when none can.
    fn advance(&mut self) -> bool {
        let answered = self.replies.iter().filter(|reply| reply[0] == b'Z').count();
        if let Some(next) =
            self.script.requests.get(self.begun).filter(|next| next.is_pipelined || answered == self.begun)
        {
            self.unsent.extend(next.messages.iter().cloned());
            self.begun += 1;
        }
        let queues = [
            Some(&self.unsent),
            self.engine.as_ref().map(|one| &one.input),
            self.engine.as_ref().map(|one| &one.output),
        ];
        let ready: Vec<usize> =
            (0..3).filter(|at| queues[*at].is_some_and(|queue| !queue.is_empty())).collect();
        let Some(choice) = self.rng.choice(ready) else { return false };
        match (choice, &mut self.engine) {
            _ if self.volume.tick().is_err() => self.strike(false),
            (1, Some(engine)) => {
                // A full pool does not interrupt a statement.
                let spared =
                    (self.fault == Fault::FullPool).then(|| std::mem::take(&mut self.volume.faults_at));
                if !engine.work(&mut self.volume) {
                    self.strike(true);
                }
                self.volume.faults_at.extend(spared.into_iter().flatten());
            }
            (2, Some(engine)) => {
                let reply = engine.output.pop_front().expect("a reply");
                self.relay(reply);
            }
            _ => {
                if !self.offer() {
                    self.conversation.on_client_message(self.unsent.pop_front().expect("a message"));
                }
            }
        }
        self.take_steps();
        if self.is_pooled && self.conversation.is_idle() && self.engine.take().is_some() {
            self.conversation.detach();
        }
        true
    }

    /// Offers the client's next request to a replica, and returns whether that has run it.
    fn offer(&mut self) -> bool {
        if !(self.routes_reads && self.conversation.is_idle()) {
            return false;
        }
        let input = Bytes::from(self.unsent.make_contiguous().concat());
        let Scan::Request { len, .. } = scan(&input, &self.conversation.state, ()) else { return false };
        let (request, (mut replica, link)) = (input.slice(..len), self.open(false));
        (replica.is_replica, replica.input) = (true, split(request.clone()).collect());
        while !replica.input.is_empty() {
            if !replica.work(&mut self.volume) {
                replica.stop(true);
                break;
            }
        }
        let verdict = Judge::default().follow(&replica.output.make_contiguous().concat());
        self.resolutions.push(format!("{:.4}", format!("{:?}", verdict.expect("the replies decide"))));
        if verdict != Some(Verdict::Accepted) {
            return false;
        }
        self.unsent.drain(..split(request.clone()).count());
        if self.engine.take().is_some() {
            self.conversation.detach();
        }
        self.conversation.attach(link);
        self.conversation.record_accepted(&request);
        replica.output.into_iter().for_each(|reply| assert!(self.relay(reply)));
        self.conversation.detach();
        true
    }

    /// Returns false if the reply says that the engine ends.
    fn relay(&mut self, reply: Bytes) -> bool {
        let relay = self.conversation.on_engine_message(reply[0], &reply[HEADER..]);
        if reply[0] == b'G' {
            let is_extended = self.script.requests[self.begun - 1].messages[0][0] != b'Q';
            // A client that has not sent its Sync yet sends one only after the data.
            self.unsent.clear();
            self.unsent.extend([b'd', b'c'].into_iter().chain(is_extended.then_some(b'S')).map(bare));
        }
        self.replies.extend((relay == Relay::Pass).then_some(reply));
        relay != Relay::EngineEnds
    }

    fn strike(&mut self, is_in_statement: bool) {
        // After a failover, all clients want a connection at once.
        self.is_pool_full = self.fault == Fault::FullPool || self.is_pooled && self.rng.u8(..4) == 0;
        let Some(mut engine) = self.engine.take_if(|_| self.fault != Fault::FullPool) else { return };
        match self.fault {
            Fault::Switchover => engine.stop(is_in_statement),
            Fault::PowerLoss => engine.output.truncate(self.rng.usize(..=engine.output.len())),
            Fault::Kill | Fault::FullPool => {}
        }
        while engine.output.pop_front().is_some_and(|reply| self.relay(reply)) {}
        let resolution = self.conversation.lose_engine().unwrap_or_else(|question| {
            let answer = self.answer(question);
            self.conversation.resolve(answer)
        });
        self.resolutions.push(format!("{resolution:?}"));
    }

    fn answer(&mut self, question: Question) -> Answer {
        let has_committed = |id| self.volume.committed.contains(&id);
        match (question.receipt.is_none_or(has_committed), question.transaction.is_some_and(has_committed)) {
            _ if self.fault == Fault::PowerLoss && self.rng.u8(..8) == 0 => Answer::Unknown,
            (false, _) => Answer::NothingCommitted,
            (true, true) => Answer::BlockCommitted(1),
            (true, false) => Answer::Unknown,
        }
    }

    fn take_steps(&mut self) {
        while self.fatal.is_none()
            && let Some(step) = self.conversation.step()
        {
            match step {
                Step::Forward(message) => self.engine.as_mut().expect("an engine").input.push_back(message),
                Step::Reply(messages) => self.replies.extend(split(messages)),
                Step::NeedEngine(_) if std::mem::take(&mut self.is_pool_full) => {
                    self.conversation.refuse(pool_is_full())
                }
                Step::NeedEngine(_) => self.connect(),
                Step::End(error) => self.fatal = Some(error.expect("the client sends no Terminate").code),
            }
        }
    }

    fn connect(&mut self) {
        let is_old = self.has_old_engines && self.rng.u8(..4) > 0;
        let (engine, link) = self.open(is_old);
        self.engine = Some(engine);
        self.conversation.attach(link);
    }

    /// Returns a connection that has the session's state.
    fn open(&mut self, is_old: bool) -> (Engine, Link) {
        let (mut engine, link) = Engine::connect(&mut self.volume, is_old);
        let (restore, _) = self.conversation.state.restore(&movable_session().state);
        let unnamed = self.conversation.state.unnamed_statement_for(b"H").unwrap_or_default();
        for parse in split(restore).chain(split(unnamed)).filter(|message| message[0] == b'P') {
            let (name, rest) = packet::text(&parse[HEADER..]);
            engine.statements.insert(name.to_owned(), Op::of(packet::text(rest).0));
        }
        (engine, link)
    }

    fn verdict(&self) -> Result<(), String> {
        judge(self.script, &self.replies, self.fatal, &self.volume.rows)?;
        let knows_all =
            self.script.has_only_blocks && !self.has_old_engines && self.fault != Fault::PowerLoss;
        let must_go_on = knows_all || self.fault == Fault::FullPool || self.volume.faults_at.is_empty();
        check(!must_go_on || self.fatal.is_none(), "the session has ended without need")
    }
}

#[test]
fn what_a_client_is_told_agrees_with_the_data() {
    let (mut resolutions, mut runs) = (BTreeSet::new(), 0);
    for seed in 0..sextant_testkit::by_tier(40, 60, 3000) {
        let mut rng = Rng::with_seed(seed);
        let script =
            if seed % 5 == 4 { Script::generate_for_http(&mut rng) } else { Script::generate(&mut rng) };
        for fault in [Fault::Switchover, Fault::Kill, Fault::PowerLoss, Fault::FullPool] {
            let mut run = |faults_at: Vec<usize>| {
                let world = World::play(&script, seed, fault, faults_at.clone());
                if let Err(violation) = world.verdict() {
                    let requests =
                        script.requests.iter().map(|one| (char::from(one.messages[0][0]), &one.ops));
                    panic!(
                        "seed {seed}, {fault:?} at {faults_at:?}: {violation}\nsent {:?}\ntold {} {:?}\nrows {:?}",
                        requests.collect::<Vec<_>>(),
                        shown(&world.replies),
                        world.fatal,
                        world.volume.rows
                    );
                }
                resolutions.extend(world.resolutions);
                runs += 1;
                world.volume.ticks
            };
            for at in 1..=run(Vec::new()) {
                run([at].into_iter().chain(rng.bool().then(|| at + rng.usize(1..20))).collect());
            }
        }
    }
    println!("{runs} runs");
    // A loss has five resolutions, and an offer three verdicts.
    assert_eq!(resolutions.len(), 8, "only {resolutions:?} have occurred");
}
