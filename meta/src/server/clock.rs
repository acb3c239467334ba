//! A member's share in the agreed time. It stores its bounded clock, so that a restart does not lift the
//! bound.

use std::convert::Infallible;
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::sync::PoisonError;
use std::time::Duration;

use sextant_node::conditions::{self, Kind};

use super::Member;
use crate::clock::{BoundedClock, ClockReading, SteadyClock, wall_micros};

/// The file in the data folder that holds the bounded clock, as decimal Unix time in microseconds.
const FILE: &str = "clock";
const SAVE_INTERVAL_S: u32 = 60;
const REPORTED_JUMP_S: u64 = 600;
/// The clock may skip this much at a start, so that a short stop delays no expiry.
const RESTART_ALLOWANCE_MICROS: u64 = 300_000_000;

fn saved_micros(data: &Path) -> Option<u64> {
    std::fs::read_to_string(data.join(FILE)).ok()?.trim().parse().ok()
}

fn save(data: &Path, micros: u64) -> std::io::Result<()> {
    let new = data.join(FILE).with_extension("new");
    let mut file = File::create(&new)?;
    writeln!(file, "{micros}")?;
    file.sync_all()?;
    std::fs::rename(new, data.join(FILE))
}

/// Returns the bounded clock of a member that is starting.
pub(super) fn load(data: &Path) -> BoundedClock {
    let resumed = |saved: u64| wall_micros().clamp(saved, saved.saturating_add(RESTART_ALLOWANCE_MICROS));
    BoundedClock::new(saved_micros(data).map_or_else(wall_micros, resumed), Duration::ZERO)
}

/// Returns the steady clock of a member that is starting.
pub(super) fn load_steady(data: &Path) -> SteadyClock {
    SteadyClock::resumed(saved_micros(data).unwrap_or(0))
}

impl Member {
    fn bounded_micros(&self) -> u64 {
        self.clock.lock().unwrap_or_else(PoisonError::into_inner).read(wall_micros(), self.now())
    }

    fn steady_micros(&self) -> u64 {
        let mut clock = self.steady_clock.lock().unwrap_or_else(PoisonError::into_inner);
        let wall = wall_micros();
        let steady = clock.read(wall, self.bounded_micros(), self.now());
        let behind_s = (steady - wall) / 1_000_000;
        if behind_s >= REPORTED_JUMP_S {
            let what = format!("its clock jumped back by {behind_s} s; if that was a correction, restart it");
            conditions::raise_for(Kind::ClockSkew, "jump", what, Duration::from_secs(3));
        }
        steady
    }

    pub(super) fn read_clock(&self) -> ClockReading {
        let (id, members) = (self.config.id, self.peers().into_values().collect());
        let (bounded_micros, wall_micros) = (self.bounded_micros(), self.steady_micros());
        let passed_micros = self.steady_clock.lock().unwrap_or_else(PoisonError::into_inner).passed_micros();
        ClockReading { id, wall_micros, bounded_micros, passed_micros, members }
    }

    /// Advances and stores the bounded clock. A restarted member first runs for a whole interval, so that
    /// rapid restarts do not add up their allowances.
    pub(super) async fn keep_clock(&self) -> Infallible {
        let mut saved = saved_micros(&self.config.data);
        let mut pause_s = if saved.is_some() { SAVE_INTERVAL_S } else { 0 };
        loop {
            for _ in 0..pause_s {
                self.steady_micros();
                tokio::time::sleep(Duration::from_secs(1)).await;
                self.bounded_micros();
            }
            let (data, micros) = (self.config.data.clone(), self.bounded_micros().max(saved.unwrap_or(0)));
            if let Ok(Err(error)) = tokio::task::spawn_blocking(move || save(&data, micros)).await {
                tracing::warn!(%error, "cannot store the clock; after a restart, backups may expire late");
            }
            (saved, pause_s) = (Some(micros), SAVE_INTERVAL_S);
        }
    }
}
