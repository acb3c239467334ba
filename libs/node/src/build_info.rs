//! Exports a process's role, version and feature level on `/metrics`.

use prometheus::{IntGauge, Opts};
use sextant_redo::FeatureLevel;

/// This build's version.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Registers `sextant_build_info` with this process's role. Only the first call has an effect.
pub fn register(role: &str) {
    let opts = Opts::new(
        "sextant_build_info",
        "Always 1; the labels hold the role, version and feature level of this process",
    )
    .const_label("role", role)
    .const_label("version", VERSION)
    .const_label("level", FeatureLevel::CURRENT.to_string());
    if let Ok(gauge) = IntGauge::with_opts(opts) {
        gauge.set(1);
        // Registration fails if the metric already exists, which is harmless.
        let _ = prometheus::register(Box::new(gauge));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn role_and_version_are_shown() {
        register("test");
        register("test");
        let families = prometheus::gather();
        let info = families.iter().find(|family| family.name() == "sextant_build_info").expect("registered");
        let labels: Vec<_> = info.get_metric()[0].get_label().iter().map(|l| (l.name(), l.value())).collect();
        assert!(labels.contains(&("role", "test")) && labels.contains(&("version", VERSION)), "{labels:?}");
    }
}
