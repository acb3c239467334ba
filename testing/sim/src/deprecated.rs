//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use sextant_invariants::time::Time;

use crate::disk::{DiskCounters, DiskFaultRates, SimDisk};
use crate::profile::{Fault, Profile};
use crate::rng::Rng;
use crate::schedule::EventQueue;
use crate::stats::Stats;

#[rustfmt::skip]
impl<E> EventQueue<E> {
    #[deprecated(since = "0.3.0", note = "renamed to `schedule_after`")]
    pub fn after(&mut self, after: Time, event: E) { self.schedule_after(after, event) }
    #[deprecated(since = "0.3.0", note = "renamed to `schedule_at`")]
    pub fn at(&mut self, at: Time, event: E) { self.schedule_at(at, event) }
}

#[rustfmt::skip]
impl Profile {
    #[deprecated(since = "0.3.0", note = "renamed to `random`")]
    pub fn draw(rng: &mut Rng) -> Profile { Self::random(rng) }
    #[deprecated(since = "0.3.0", note = "renamed to `choose_fault`")]
    pub fn fault(&self, rng: &mut Rng) -> Option<Fault> { self.choose_fault(rng) }
    #[deprecated(since = "0.3.0", note = "renamed to `can_have_archive_gaps`")]
    pub fn may_have_gaps(&self) -> bool { self.can_have_archive_gaps() }
}

#[rustfmt::skip]
impl Rng {
    #[deprecated(since = "0.3.0", note = "renamed to `next_u64`")]
    pub fn bits(&mut self) -> u64 { self.next_u64() }
    #[deprecated(since = "0.3.0", note = "renamed to `chance_percent`")]
    pub fn percent(&mut self, hundredths: u64) -> bool { self.chance_percent(hundredths) }
    #[deprecated(since = "0.3.0", note = "renamed to `chance_ppm`")]
    pub fn ppm(&mut self, millionths: u64) -> bool { self.chance_ppm(millionths) }
}

#[rustfmt::skip]
impl SimDisk {
    #[deprecated(since = "0.3.0", note = "renamed to `counters`")]
    pub fn counts(&self) -> DiskCounters { self.counters() }
    #[deprecated(since = "0.3.0", note = "renamed to `edit_file`")]
    pub fn edit(&self, name: &str, edit: impl FnOnce(&mut [u8])) { self.edit_file(name, edit) }
    #[deprecated(since = "0.3.0", note = "renamed to `repair_damage`")]
    pub fn restore_damage(&self) { self.repair_damage() }
    #[deprecated(since = "0.3.0", note = "renamed to `inject_bit_rot`")]
    pub fn rot(&self) -> bool { self.inject_bit_rot() }
    #[deprecated(since = "0.3.0", note = "renamed to `set_fault_rates`")]
    pub fn set_reliability(&self, reliability: DiskFaultRates) { self.set_fault_rates(reliability) }
}

#[rustfmt::skip]
impl Stats {
    #[deprecated(since = "0.3.0", note = "renamed to `record_fault`")]
    pub fn fault(&mut self, kind: &'static str) { self.record_fault(kind) }
    #[deprecated(since = "0.3.0", note = "renamed to `record_faults`")]
    pub fn faults_add(&mut self, kind: &'static str, count: u64) { self.record_faults(kind, count) }
}
