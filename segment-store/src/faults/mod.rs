//! Disk fault tests. One workload covers everything that a node does with its disk, and runs with its n-th operation failing
//! ([`fail_nth`]) and with crashes at every point of its trace ([`crash_points`]). The workload controls the clock, so all runs
//! are identical up to the injected fault.

mod crash_points;
mod fail_nth;
mod load;
mod recovered;
