//! The generator for `random()`. It returns the same numbers as PostgreSQL after the same `setseed` (xoroshiro128**, seeded by
//! splitmix64).

use std::hash::{BuildHasher, RandomState};

/// The state of a session's random number generator.
#[derive(Debug)]
pub struct Random([u64; 2]);

impl Default for Random {
    fn default() -> Random {
        Random::seeded(RandomState::new().hash_one(0))
    }
}

impl Random {
    fn seeded(mut seed: u64) -> Random {
        Random([splitmix(&mut seed), splitmix(&mut seed)])
    }

    /// Creates a generator from a `setseed` argument between -1 and 1.
    pub(crate) fn from_seed(seed: f64) -> Random {
        Random::seeded((((1_u64 << 52) - 1) as f64 * seed) as i64 as u64)
    }

    /// Returns the next number, at least 0 and less than 1.
    pub fn next_f64(&mut self) -> f64 {
        (self.next_bits() >> 12) as f64 / (1_u64 << 52) as f64
    }

    /// Returns the next number from 0 to `most`.
    pub(crate) fn next_up_to(&mut self, most: u64) -> u64 {
        if most == 0 {
            return 0;
        }
        let mut candidates = std::iter::repeat_with(|| self.next_bits() >> most.leading_zeros());
        candidates.find(|number| *number <= most).unwrap_or_default()
    }

    fn next_bits(&mut self) -> u64 {
        let [first, second] = self.0;
        let mixed = second ^ first;
        let value = first.wrapping_mul(5).rotate_left(7).wrapping_mul(9);
        self.0 = [first.rotate_left(24) ^ mixed ^ (mixed << 16), mixed.rotate_left(37)];
        value
    }
}

fn splitmix(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut value = *state;
    value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ (value >> 31)
}
