//! Deferred reuse of freed space: a slot or log file is reused only after every read that began before it was freed has ended.
//!
//! A reader takes a pin before it looks up locations and drops it after its last read. Freed space waits for the pins that existed
//! when it was freed.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

/// A guard that prevents reuse of the slots and log files that a reader has looked up.
#[derive(Debug, Clone)]
pub(crate) struct Pin(#[expect(dead_code, reason = "its count is what matters")] Rc<()>);

/// Tracks generations of pins, and the freed space that waits for each.
#[derive(Debug)]
pub(crate) struct Pins<T> {
    current: RefCell<Rc<()>>,
    waiting: RefCell<VecDeque<(Rc<()>, T)>>,
}

impl<T> Pins<T> {
    pub(crate) fn new() -> Pins<T> {
        Pins { current: RefCell::new(Rc::new(())), waiting: RefCell::default() }
    }

    /// Takes a pin, which prevents reuse of everything that can be looked up now.
    pub(crate) fn pin(&self) -> Pin {
        Pin(self.current.borrow().clone())
    }

    /// Queues `freed` for reuse once all current pins are dropped. New readers must not be able to look it up.
    pub(crate) fn retire(&self, freed: T) {
        let before = self.current.replace(Rc::new(()));
        self.waiting.borrow_mut().push_back((before, freed));
    }

    /// Returns the retired items that can now be reused. They are returned in retirement order, because a reader of an older
    /// generation may still use what a newer generation freed.
    pub(crate) fn collect(&self) -> Vec<T> {
        let mut waiting = self.waiting.borrow_mut();
        let mut free = Vec::new();
        while let Some((pins, freed)) = waiting.pop_front() {
            if Rc::strong_count(&pins) > 1 {
                waiting.push_front((pins, freed));
                break;
            }
            free.push(freed);
        }
        free
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_come_back_when_older_readers_are_gone() {
        let pins = Pins::new();
        let first = pins.pin();
        pins.retire(1);
        let second = pins.pin();
        pins.retire(2);
        drop(second);
        assert!(pins.collect().is_empty(), "the first reader may hold what was freed second");
        drop(first);
        let third = pins.pin();
        assert_eq!(pins.collect(), [1, 2]);
        drop(third);
    }
}
