//! Formats the table of `sextant instance list`.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value;
use sextant_node::units::Since;

use crate::status::report::{Paused, Report};
use crate::table::{Table, or_dash};

/// One row of `sextant instance list`.
#[derive(Debug, PartialEq, Serialize)]
pub(super) struct Instance {
    instance: String,
    /// `writer`, `replica` (serves reads), `standby`, or `paused` (the last writer, which resumes when a client connects).
    role: &'static str,
    /// The volume that the engine writes or waits for.
    volume: String,
    /// The SQL address.
    address: String,
    /// Address of `/metrics` and `/health`; null if unknown.
    http: Option<String>,
    /// Whether the engine is renewing or requesting a lease.
    alive: bool,
    /// Seconds since the last lease renewal.
    silent_s: Option<u64>,
    epoch: Option<u64>,
    /// SQL sessions.
    connections: Option<u64>,
    /// Promotion tier: the lowest comes first.
    tier: Option<u64>,
    /// Replication lag in milliseconds.
    lag_ms: Option<f64>,
}

impl Instance {
    /// Lists writers, paused engines and standbys. `waiting` holds the standbys' health details by HTTP address.
    pub(super) fn all(report: &Report, waiting: &BTreeMap<String, Value>) -> Vec<Instance> {
        let writers = report.volumes.iter().filter_map(|volume| {
            let writer = volume.writer.as_ref()?;
            Some(Instance {
                instance: writer.instance.clone(),
                role: "writer",
                volume: volume.name.clone(),
                address: writer.address.clone(),
                http: Some(writer.http.clone()),
                alive: writer.alive,
                silent_s: writer.silent_s,
                epoch: Some(writer.epoch.0),
                connections: writer.connections,
                tier: writer.tier,
                lag_ms: None,
            })
        });
        let paused = report.volumes.iter().filter_map(|volume| {
            let Paused { instance, address, http } = volume.paused.clone()?;
            Some(Instance {
                instance,
                role: "paused",
                volume: volume.name.clone(),
                address,
                http: Some(http),
                alive: true,
                silent_s: None,
                epoch: None,
                connections: Some(0),
                tier: None,
                lag_ms: None,
            })
        });
        let standbys = report.standbys.iter().map(|standby| {
            let volume = report.volumes.iter().find(|volume| volume.id == standby.volume);
            let reported = waiting.get(&standby.http).unwrap_or(&Value::Null);
            Instance {
                instance: standby.instance.clone(),
                role: if reported["role"] == "replica" { "replica" } else { "standby" },
                volume: volume.map_or_else(|| standby.volume.to_string(), |volume| volume.name.clone()),
                address: standby.advertise.clone(),
                http: Some(standby.http.clone()),
                alive: true,
                silent_s: None,
                epoch: None,
                connections: reported["connections"].as_u64(),
                tier: standby.tier.map(u64::from),
                lag_ms: reported["lag_ms"].as_f64(),
            }
        });
        writers.chain(paused).chain(standbys).collect()
    }
}

pub(super) fn table(instances: &[Instance]) -> Table {
    let headings = ["INSTANCE", "ROLE", "VOLUME", "ADDRESS", "STATE", "EPOCH", "SESSIONS", "TIER", "LAG"];
    let mut table = Table::new(headings);
    for instance in instances {
        let state = match instance.alive {
            true => "up".to_owned(),
            false => format!("silent{}", Since(instance.silent_s)),
        };
        table.row([
            instance.instance.clone(),
            instance.role.to_owned(),
            instance.volume.clone(),
            instance.address.clone(),
            state,
            or_dash(instance.epoch),
            or_dash(instance.connections),
            or_dash(instance.tier),
            or_dash(instance.lag_ms.map(|ms| format!("{ms:.1} ms"))),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use sextant_meta::Standby;
    use sextant_redo::VolumeId;

    use super::*;
    use crate::status::samples;

    #[test]
    fn standbys_come_behind_writers() {
        let standby = Standby {
            volume: VolumeId(9),
            instance: "engine-2".to_owned(),
            advertise: "10.0.0.2:5432".to_owned(),
            http: "10.0.0.2:5491".to_owned(),
            tier: Some(0),
        };
        let replica =
            Standby { instance: "engine-3".to_owned(), http: "10.0.0.3:5491".to_owned(), ..standby.clone() };
        let reported = serde_json::json!({ "role": "replica", "connections": 4, "lag_ms": 2.5 });
        let reported = BTreeMap::from([(replica.http.clone(), reported)]);
        let all = Instance::all(&Report { standbys: vec![standby, replica], ..samples::report() }, &reported);
        let text = table(&all).to_string();
        assert!(
            text.contains("engine-1  writer   main    127.0.0.1:5440  up     3      3         1     -"),
            "{text}"
        );
        assert!(
            text.contains("engine-2  standby  main    10.0.0.2:5432   up     -      -         0     -"),
            "{text}"
        );
        assert!(
            text.contains("engine-3  replica  main    10.0.0.2:5432   up     -      4         0     2.5 ms"),
            "{text}"
        );
    }
}
