//! Runs engines as pods, which Kubernetes places. The controller needs to list, create and delete pods in its namespace.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};
use sextant_meta::managed::{WantedEngine, is_endpoint_engine};

use super::{Runner, pod_resources};
use crate::kubernetes_api::{KubernetesApi, read};

/// The label that has an engine's name. The template passes it to the engine.
const ENGINE_LABEL: &str = "sextant/engine";

pub struct Kubernetes {
    api: KubernetesApi,
    template: Value,
    /// The pods that are being deleted, as of the last listing, and when that was first seen.
    terminating: BTreeMap<String, Instant>,
}

/// Returns an owner reference to the service account that a token is for. `kubectl drain` refuses pods without a controlling owner,
/// and Kubernetes deletes the pods when the account is uninstalled. The controller's own pod would not do, because it is replaced.
fn owner_in(token: &str) -> Option<Value> {
    let claims: Value =
        serde_json::from_slice(&URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?).ok()?;
    let account = &claims["kubernetes.io"]["serviceaccount"];
    let (name, uid) = (account["name"].as_str()?, account["uid"].as_str()?);
    Some(
        json!({ "apiVersion": "v1", "kind": "ServiceAccount", "name": name, "uid": uid, "controller": true }),
    )
}

impl Kubernetes {
    pub fn new(template_file: &Path, account: PathBuf) -> Result<Kubernetes, String> {
        let api = KubernetesApi::new(account)?;
        let wrong = |why: String| format!("{}: {why}", template_file.display());
        let template: Value =
            serde_json::from_str(&read(template_file)?).map_err(|error| wrong(error.to_string()))?;
        if !template["metadata"]["name"].is_string()
            || template["metadata"]["labels"].as_object().is_none_or(|all| all.is_empty())
        {
            return Err(wrong(
                "the pod needs a name and labels, by which its copies are told from others".to_owned(),
            ));
        }
        Ok(Kubernetes { api, template, terminating: BTreeMap::new() })
    }

    fn pod_name(&self, engine: &str) -> String {
        format!("{}-{engine}", self.template["metadata"]["name"].as_str().unwrap_or_default())
    }
}

impl Runner for Kubernetes {
    const CHECK_INTERVAL: Duration = Duration::from_secs(5);

    async fn running(&mut self) -> Result<BTreeSet<String>, String> {
        let labels = self.template["metadata"]["labels"]
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(name, _)| *name != ENGINE_LABEL);
        let selector: String =
            labels.map(|(name, value)| format!(",{name}={}", value.as_str().unwrap_or_default())).collect();
        let (pods, mut running) =
            (self.api.list_pods(&format!("{ENGINE_LABEL}{selector}")).await?, BTreeSet::new());
        let before = std::mem::take(&mut self.terminating);
        for pod in &pods {
            let Some(name) =
                pod["metadata"]["labels"][ENGINE_LABEL].as_str().filter(|name| is_endpoint_engine(name))
            else {
                continue;
            };
            if !pod["metadata"]["deletionTimestamp"].is_null() {
                self.terminating
                    .insert(name.to_owned(), before.get(name).copied().unwrap_or_else(Instant::now));
            }
            // A pod that has ended is never started again, and blocks its name.
            if matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed")) {
                self.stop(name).await?;
            } else {
                running.insert(name.to_owned());
            }
        }
        Ok(running)
    }

    fn ending_for(&self, name: &str) -> Option<Duration> {
        self.terminating.get(name).map(Instant::elapsed)
    }

    async fn start(&mut self, engine: &WantedEngine) -> Result<(), String> {
        let mut pod = self.template.clone();
        pod["metadata"]["name"] = self.pod_name(&engine.name).into();
        pod["metadata"]["labels"][ENGINE_LABEL] = engine.name.clone().into();
        if pod["metadata"]["ownerReferences"].is_null() {
            match owner_in(&self.api.token()?) {
                Some(owner) => pod["metadata"]["ownerReferences"] = json!([owner]),
                None => tracing::warn!(
                    engine = engine.name,
                    "the token names no service account, so this pod has no owner, and `kubectl drain` needs --force"
                ),
            }
        }
        pod_resources::fit(&mut pod, &engine.settings);
        self.api.create_pod(&pod).await
    }

    async fn stop(&mut self, name: &str) -> Result<(), String> {
        if self.terminating.contains_key(name) {
            return Ok(());
        }
        self.api.delete_pod(&self.pod_name(name)).await
    }
}
