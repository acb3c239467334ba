//! Lists a volume's engines from the metadata group and polls each for its load.

use std::time::Duration;

use serde_json::Value;
use sextant_meta::{MetaClient, MetaError, Standby, WriterInfo};
use sextant_node::{BoxFuture, http_get};
use tokio::task::JoinSet;

use super::plan::{Engine, EngineSnapshot};

/// Timeout for each request to the metadata group or an engine.
const TIMEOUT: Duration = Duration::from_secs(2);

/// A poller of one volume's engines.
pub struct Watcher {
    meta: MetaClient,
    volume: String,
}

impl Watcher {
    pub fn new(meta: &MetaClient, volume: &str) -> Watcher {
        Watcher { meta: meta.with_call_timeout(TIMEOUT), volume: volume.to_owned() }
    }

    /// Returns the current engines and their load.
    pub fn poll(&self) -> BoxFuture<'_, Result<EngineSnapshot, MetaError>> {
        Box::pin(async move {
            let (writer, standbys) = match self.meta.poll_engines(&self.volume, None).await {
                Err(MetaError::NotKnownYet { .. }) => self.ask_for_all().await?,
                engines => engines.map(|engines| (engines.writer, engines.standbys))?,
            };
            let mut asking = JoinSet::new();
            let writer_is = writer.as_ref().map(|writer| writer.instance.clone());
            let waiting = standbys.into_iter().map(|standby| (standby.instance, standby.http));
            // Leave out the writer, which the metadata group may still list as a standby.
            let waiting = waiting.filter(|(instance, _)| Some(instance) != writer_is.as_ref());
            for (instance, http) in
                writer.map(|writer| (writer.instance, writer.http)).into_iter().chain(waiting)
            {
                asking.spawn(async move {
                    engine(instance, http_get::health(&http, TIMEOUT).await.ok().as_ref())
                });
            }
            let mut others = asking.join_all().await;
            others.sort_unstable_by(|a, b| a.instance.cmp(&b.instance));
            let place = others.iter().position(|engine| Some(&engine.instance) == writer_is.as_ref());
            Ok(EngineSnapshot { writer: place.map(|place| others.remove(place)), others })
        })
    }

    /// Lists the engines from the full cluster view, for older metadata groups that lack the `engines` request.
    async fn ask_for_all(&self) -> Result<(Option<WriterInfo>, Vec<Standby>), MetaError> {
        let view = self.meta.cluster().await?;
        let volume = view.volumes.into_iter().find(|volume| volume.name == self.volume);
        let volume = volume.ok_or_else(|| MetaError::UnknownVolume { name: self.volume.clone() })?;
        let standbys = view.standbys.into_iter().filter(|standby| standby.volume == volume.id).collect();
        Ok((volume.writer, standbys))
    }
}

/// Parses an engine's `/health` response. Older builds report no load.
fn engine(instance: String, said: Option<&Value>) -> Engine {
    let detail = said.map_or(&Value::Null, |said| &said["detail"]);
    let load = &detail["load"];
    Engine {
        instance,
        serves: detail["role"] == "replica",
        load: load["used"].as_f64().map(|share| (share * 100.0).clamp(0.0, 100.0)),
        sessions: load["sessions"].as_u64(),
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use serde_json::json;
    use sextant_node::http::{self, Health};

    use super::*;

    /// Starts a mock engine HTTP server that reports `detail`.
    async fn says(detail: Value) -> SocketAddr {
        let address = sextant_node::testing::reserve_address();
        http::serve(address, move || Health { ok: false, detail: detail.clone() }).await.expect("serves");
        address
    }

    #[tokio::test]
    async fn engines_tell_their_load_if_they_know_it() {
        for (detail, serves, load, sessions) in [
            (
                json!({ "role": "replica", "load": { "processors": 2.0, "used": 0.73, "sessions": 12 } }),
                true,
                Some(73.0),
                Some(12),
            ),
            (json!({ "role": "replica", "connections": 3 }), true, None, None),
            (json!({ "role": "opening", "load": { "used": 7.5 } }), false, Some(100.0), None),
            (json!({ "role": "stopping", "load": { "used": "much" } }), false, None, None),
        ] {
            let address = says(detail.clone()).await.to_string();
            let said = http_get::health(&address, TIMEOUT).await.expect("an answer");
            let expected = Engine { instance: "a".to_owned(), serves, load, sessions };
            assert_eq!(engine("a".to_owned(), Some(&said)), expected, "{detail}");
        }
        assert_eq!(engine("a".to_owned(), None), Engine { instance: "a".to_owned(), ..Engine::default() });
    }
}
