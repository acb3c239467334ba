//! The data of the console's page of load: the running engines, and the load history of one of them.

use std::time::Duration;

use axum::http::StatusCode;
use serde_json::{Value, json};
use sextant_node::http_get;
use sextant_redo::VolumeId;

use crate::ClusterView;

const ENGINE_TIMEOUT: Duration = Duration::from_secs(5);

struct Engine<'a> {
    volume: VolumeId,
    instance: &'a str,
    http: &'a str,
    name: String,
}

/// Returns the engines of each volume, beginning with its writer.
fn engines(view: &ClusterView) -> impl Iterator<Item = Engine<'_>> {
    view.volumes.iter().flat_map(|volume| {
        let writer = volume.writer.iter().map(|one| (&one.instance, &one.http, "writer"));
        let standbys = view.standbys.iter().filter(|one| one.volume == volume.id);
        writer.chain(standbys.map(|one| (&one.instance, &one.http, "standby"))).map(
            |(instance, http, role)| Engine {
                volume: volume.id,
                instance,
                http,
                name: format!("{}: {instance} ({role})", volume.name),
            },
        )
    })
}

/// Lists each engine's name, and the part of a path that selects it.
pub(super) fn list_engines(view: &ClusterView) -> Value {
    let entry = |engine: Engine<'_>| {
        let instance: String = engine.instance.bytes().map(|byte| format!("%{byte:02x}")).collect();
        json!({ "name": engine.name, "path": format!("{}/{instance}", engine.volume.0) })
    };
    engines(view).map(entry).collect()
}

/// Asks an engine for a period of its load history.
pub(super) async fn ask_engine(
    view: &ClusterView,
    (volume, instance, from, to): (u64, String, i64, i64),
    token: Option<&str>,
) -> Result<Value, (StatusCode, String)> {
    let Some(engine) = engines(view).find(|one| one.volume.0 == volume && one.instance == instance) else {
        return Err((StatusCode::NOT_FOUND, format!("The engine {instance} is not running.")));
    };
    let path = format!("/load/{from}/{to}");
    let why = match http_get::get_json_authenticated(engine.http, &path, token, ENGINE_TIMEOUT).await {
        Ok(answer) => match answer["error"].as_str() {
            None => return Ok(answer),
            Some(why) => why.to_owned(),
        },
        Err(why) => format!("{why}. It may be of an earlier release"),
    };
    Err((StatusCode::BAD_GATEWAY, format!("The engine {instance} sent no load history: {why}.")))
}
