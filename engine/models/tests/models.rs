//! Runs each model with as many schedules as the tier allows. `SEXTANT_MODEL_SCHEDULES` overrides the number.

use sextant_models::{cache, latches, row_locks, trees};
use sextant_testkit::by_tier;

/// Runs a model. The lower tiers try a part of `schedules`, which is smaller for the slower models.
fn explore(schedules: usize, model: fn()) {
    sextant_models::explore::explore(by_tier(schedules / 10, schedules / 5, 100_000), model);
}

#[test]
fn pins_and_evictions() {
    explore(20_000, cache::pins_and_evictions);
}

#[test]
fn one_frame_for_all() {
    explore(20_000, cache::single_frame_contention);
}

#[test]
fn hints_against_evictions() {
    explore(10_000, cache::hinted_reads_during_eviction);
}

#[test]
fn fetches_that_meet() {
    explore(3_000, cache::concurrent_fetches);
}

#[test]
fn fetches_that_fail_or_are_dropped() {
    explore(3_000, cache::failed_or_dropped_fetches);
}

#[test]
fn no_change_is_lost() {
    explore(3_000, cache::updates_during_eviction);
}

#[test]
fn pages_that_come_together() {
    explore(3_000, cache::batch_reads_during_eviction);
}

#[test]
fn size_changes_under_readers() {
    explore(3_000, cache::resize_during_reads);
}

#[test]
fn mini_transactions_are_seen_whole() {
    explore(3_000, latches::mini_transaction_atomicity);
}

#[test]
fn latches_in_opposite_order() {
    explore(3_000, latches::latches_in_opposite_order);
}

#[test]
fn new_pages_against_fetches() {
    explore(3_000, latches::allocation_during_fetch);
}

#[test]
fn splits_under_readers() {
    explore(1_000, trees::splits_under_readers);
}

#[test]
fn unlinked_leaves_under_readers() {
    explore(1_000, trees::unlinked_leaves_under_readers);
}

#[test]
fn puts_into_a_leaf_that_goes() {
    explore(1_000, trees::inserts_during_leaf_unlink);
}

#[test]
fn merges_under_readers() {
    explore(1_000, trees::merges_under_readers);
}

#[test]
fn merges_during_splits() {
    explore(1_000, trees::merges_during_splits);
}

#[test]
fn inner_merges_under_readers() {
    explore(1_000, trees::inner_merges_under_readers);
}

#[test]
fn forms_of_a_row_lock() {
    explore(20_000, row_locks::three_forms_of_a_lock);
}
