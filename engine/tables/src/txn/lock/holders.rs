//! The holders of one lock, indexed by mode so that no operation scans them.

use std::collections::BTreeSet;

use super::mode::{MODES, mode_numbers};
use crate::txn::LockOwner;

#[derive(Debug, Default)]
pub(super) enum Holders {
    #[default]
    None,
    /// One owner and its modes. Most locks never have more, and so allocate nothing.
    One(LockOwner, u8),
    ByMode(Box<[BTreeSet<LockOwner>; MODES]>),
}

impl Holders {
    pub(super) fn modes_of(&self, owner: LockOwner) -> u8 {
        match self {
            Holders::One(only, modes) if *only == owner => *modes,
            Holders::None | Holders::One(..) => 0,
            Holders::ByMode(sets) => {
                sets.iter().rev().fold(0, |modes, set| modes << 1 | u8::from(set.contains(&owner)))
            }
        }
    }

    /// Iterates over the holders of `modes`. An owner may appear once for each mode.
    pub(super) fn of(&self, modes: u8) -> impl Iterator<Item = LockOwner> {
        let (only, sets) = match self {
            Holders::None => (None, None),
            Holders::One(only, held) => ((held & modes != 0).then_some(*only), None),
            Holders::ByMode(sets) => (None, Some(&**sets)),
        };
        let many = sets.into_iter().flat_map(move |sets| mode_numbers(modes).flat_map(move |n| &sets[n]));
        only.into_iter().chain(many.copied())
    }

    pub(super) fn add(&mut self, owner: LockOwner, modes: u8) {
        match self {
            _ if modes == 0 => {}
            Holders::None => *self = Holders::One(owner, modes),
            Holders::One(only, held) if *only == owner => *held |= modes,
            Holders::One(only, held) => {
                let (only, held) = (*only, *held);
                *self = Holders::ByMode(Box::default());
                self.add(only, held);
                self.add(owner, modes);
            }
            Holders::ByMode(sets) => mode_numbers(modes).for_each(|n| _ = sets[n].insert(owner)),
        }
    }

    pub(super) fn remove(&mut self, owner: LockOwner, modes: u8) {
        let is_empty = match self {
            Holders::One(only, held) if *only == owner => {
                *held &= !modes;
                *held == 0
            }
            Holders::None | Holders::One(..) => false,
            Holders::ByMode(sets) => {
                mode_numbers(modes).for_each(|n| _ = sets[n].remove(&owner));
                sets.iter().all(BTreeSet::is_empty)
            }
        };
        if is_empty {
            *self = Holders::None;
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        matches!(self, Holders::None)
    }
}
