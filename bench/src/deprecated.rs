//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::path::PathBuf;

use crate::cpu::CpuSecondsByRole;
use crate::machine::Machine;
use crate::peer::{Postgres, SextantCluster, SystemUnderTest};
use crate::report::{Report, SystemResults};
use crate::rounds::Series;
use crate::workload::Measurements;
use crate::{BenchError, BenchName};

#[rustfmt::skip]
impl BenchName {
    #[deprecated(since = "0.3.0", note = "renamed to `is_standard_workload`")]
    pub fn is_load(self) -> bool { self.is_standard_workload() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_storage_benchmark`")]
    pub fn is_of_device(self) -> bool { self.is_storage_benchmark() }
    #[deprecated(since = "0.3.0", note = "renamed to `selected_benchmarks`")]
    pub fn parts(self) -> Vec<BenchName> { self.selected_benchmarks() }
    #[deprecated(since = "0.3.0", note = "renamed to `sysbench_script`")]
    pub fn script(self) -> Option<&'static str> { self.sysbench_script() }
    #[deprecated(since = "0.3.0", note = "renamed to `result_prefix`")]
    pub fn short(self) -> &'static str { self.result_prefix() }
}

#[rustfmt::skip]
impl Machine {
    #[deprecated(since = "0.3.0", note = "renamed to `summary_line`")]
    pub fn line(&self) -> String { self.summary_line() }
    #[deprecated(since = "0.3.0", note = "renamed to `sample`")]
    pub fn look() -> Machine { Self::sample() }
}

#[rustfmt::skip]
impl Measurements {
    #[deprecated(since = "0.3.0", note = "renamed to `comparison_tps`")]
    pub fn rate(&self) -> f64 { self.comparison_tps() }
}

#[rustfmt::skip]
impl Postgres {
    #[deprecated(since = "0.3.0", note = "renamed to `run_sql`")]
    pub fn sql(&self, statement: &str) -> Result<String, BenchError> { self.run_sql(statement) }
}

#[rustfmt::skip]
impl Report {
    #[deprecated(since = "0.3.0", note = "renamed to `footnotes`")]
    pub fn remarks(&self) -> Vec<String> { self.footnotes() }
}

#[rustfmt::skip]
impl SextantCluster {
    #[deprecated(since = "0.3.0", note = "renamed to `data_dir`")]
    pub fn data(&self) -> PathBuf { self.data_dir() }
}

#[rustfmt::skip]
impl SystemResults {
    #[deprecated(since = "0.3.0", note = "renamed to `comparison_tps`")]
    pub fn rate(&self) -> Series { self.comparison_tps() }
    #[deprecated(since = "0.3.0", note = "renamed to `cpu_us_per_transaction`")]
    pub fn cpu_us(&self) -> CpuSecondsByRole { self.cpu_us_per_transaction() }
    #[deprecated(since = "0.3.0", note = "renamed to `log_bytes_per_transaction`")]
    pub fn log_bytes(&self) -> f64 { self.log_bytes_per_transaction() }
    #[deprecated(since = "0.3.0", note = "renamed to `for_system`")]
    pub fn of(peer: &dyn SystemUnderTest) -> SystemResults { Self::for_system(peer) }
    #[deprecated(since = "0.3.0", note = "renamed to `log_writes_per_transaction`")]
    pub fn requests(&self) -> Option<f64> { self.log_writes_per_transaction() }
}
