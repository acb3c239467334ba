//! Reports every changed setting to a router, so that it can recreate the session on another engine.

use std::collections::BTreeMap;

use super::{Key, Settings, Value};

/// The setting values last reported to the router.
#[derive(Debug, Default)]
pub(in crate::session) struct ReportedSettings {
    values: BTreeMap<Key, Value>,
    generation: Option<u64>,
}

impl ReportedSettings {
    /// Calls `report` for each setting that changed since the last call. The first call reports all non-default settings. Skips
    /// per-transaction settings and those that are reported to every client.
    pub(in crate::session) fn report(&mut self, settings: &Settings, mut report: impl FnMut(&str, &str)) {
        if self.generation.replace(settings.generation) == Some(settings.generation) {
            return;
        }
        for (key, value) in &settings.values {
            let name: &str = match (key.setting(), key) {
                (Some(setting), _) if setting.reported || setting.name.starts_with("transaction_") => {
                    continue;
                }
                (Some(setting), _) => setting.name,
                (None, Key::Custom(name)) => name,
                (None, Key::Known(_)) => continue,
            };
            let is_known = match self.values.get(key) {
                Some(told) => told == value,
                None => *value == key.default(),
            };
            if !is_known {
                report(name, value);
                self.values.insert(key.clone(), value.clone());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_is_told_once() {
        let (mut settings, mut told) = (Settings::default(), ReportedSettings::default());
        settings.apply_startup_setting("work_mem", "1MB").unwrap();
        let mut news = |settings: &Settings| {
            let mut news = Vec::new();
            told.report(settings, |name, value| news.push(format!("{name}={value}")));
            news.join(" ")
        };
        assert_eq!(news(&settings), "work_mem=1MB");
        settings.set("app.tenant", Some("7"), false).unwrap();
        settings.set("TimeZone", Some("UTC"), false).unwrap();
        settings.set("work_mem", Some("2MB"), false).unwrap();
        assert_eq!(news(&settings), "work_mem=2MB app.tenant=7");
        assert_eq!(news(&settings), "");
        settings.set("work_mem", None, false).unwrap();
        assert_eq!(news(&settings), "work_mem=1MB");
    }
}
