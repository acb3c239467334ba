//! Lists the pods of a release of the Helm chart. Only those of StatefulSets count, because `helm upgrade` replaces the others itself.

use std::net::{IpAddr, SocketAddr};

use serde_json::Value;
use sextant_control::kubernetes_api::{KubernetesApi, SERVICE_ACCOUNT_DIR};
use sextant_node::names;

use super::inventory::Listed;
use crate::roles::Role;

pub(super) struct Release {
    name: String,
    api: KubernetesApi,
}

impl Release {
    pub(super) fn open(name: &str) -> Result<Release, String> {
        let api = KubernetesApi::new(SERVICE_ACCOUNT_DIR.into())
            .map_err(|why| format!("{why}. Run the command in the controller's pod, with `kubectl exec`"))?;
        Ok(Release { name: name.to_owned(), api })
    }

    pub(super) async fn list(&self) -> Result<Vec<Listed>, String> {
        let selector = format!("app.kubernetes.io/name=sextant,app.kubernetes.io/instance={}", self.name);
        let (sets, pods) =
            (self.api.list_stateful_sets(&selector).await?, self.api.list_pods(&selector).await?);
        if sets.iter().any(|set| set["status"]["observedGeneration"] != set["metadata"]["generation"]) {
            return Err("Kubernetes has not processed the last `helm upgrade` yet".to_owned());
        }
        let resolve = |service: &str| names::resolve_or_placeholder(service);
        let listed: Vec<_> = sets.iter().filter_map(|set| pods_of(set, &pods, resolve)).flatten().collect();
        match listed.is_empty() {
            true => Err(format!("this namespace has no release \"{}\"; see `helm list`", self.name)),
            false => Ok(listed),
        }
    }

    pub(super) async fn restart(&self, pod: &Listed) -> Result<(), String> {
        self.api.delete_pod(&pod.host).await
    }
}

/// Lists the pods that a StatefulSet should have. One that is missing, is being deleted or does not run has no addresses.
fn pods_of(set: &Value, pods: &[Value], resolve: impl Fn(&str) -> SocketAddr) -> Option<Vec<Listed>> {
    let (name, status) = (set["metadata"]["name"].as_str()?, &set["status"]);
    let role: Role =
        serde_json::from_value(set["metadata"]["labels"]["app.kubernetes.io/component"].clone()).ok()?;
    let listed = |ordinal| {
        let host = format!("{name}-{ordinal}");
        let pod = pods
            .iter()
            .find(|pod| pod["metadata"]["name"] == host && pod["metadata"]["deletionTimestamp"].is_null());
        let pod = pod.unwrap_or(&Value::Null);
        let mut containers = pod["status"]["containerStatuses"].as_array().into_iter().flatten();
        let is_running =
            containers.any(|one| one["name"] == "sextant" && one["state"]["running"].is_object());
        let ip =
            pod["status"]["podIP"].as_str().filter(|_| is_running).and_then(|ip| ip.parse::<IpAddr>().ok());
        let address = |port: &str| Some(SocketAddr::new(ip?, port_of(pod, port)?));
        let main = match role {
            // The group knows a member by the address of its Service.
            Role::Meta => {
                port_of(&set["spec"]["template"], "meta").map(|port| resolve(&format!("{name}:{port}")))
            }
            _ => address(&role.to_string()),
        };
        let has_old_template = !pod.is_null()
            && pod["metadata"]["labels"]["controller-revision-hash"] != status["updateRevision"];
        let (ports, http) = (Vec::from_iter(main), Vec::from_iter(address("http")));
        Listed { role, host, ports, http, has_old_template }
    };
    Some((0..set["spec"]["replicas"].as_u64()?).map(listed).collect())
}

fn port_of(pod: &Value, name: &str) -> Option<u16> {
    let containers =
        pod["spec"]["containers"].as_array()?.iter().filter(|container| container["name"] == "sextant");
    let mut ports = containers.filter_map(|container| container["ports"].as_array()).flatten();
    ports.find(|port| port["name"] == name)?["containerPort"].as_u64()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_pod_is_outdated_by_its_revision_and_has_no_address_while_it_is_replaced() {
        let set = json!({
            "metadata": { "name": "e", "labels": { "app.kubernetes.io/component": "engine" } },
            "spec": { "replicas": 5 }, "status": { "updateRevision": "new" },
        });
        let pod = |name: &str, revision: &str, deleted: Option<&str>| {
            json!({
                "metadata": { "name": name, "deletionTimestamp": deleted, "labels": { "controller-revision-hash": revision } },
                "spec": { "containers": [{ "name": "sextant", "ports": [{ "name": "http", "containerPort": 80 }] }] },
                "status": { "podIP": "10.0.0.1", "containerStatuses": [{ "name": "sextant", "state": { "running": {} } }] },
            })
        };
        let mut pods =
            [("e-0", "new", None), ("e-1", "old", None), ("e-2", "old", Some("now")), ("e-4", "old", None)]
                .map(|(name, revision, deleted)| pod(name, revision, deleted));
        pods[3]["status"]["containerStatuses"][0]["state"] = json!({ "waiting": {} });
        let listed = pods_of(&set, &pods, |_| unreachable!("only members have a Service")).expect("a role");
        let found: Vec<_> = listed.iter().map(|one| (one.has_old_template, one.http.len())).collect();
        assert_eq!(found, [(false, 1), (true, 1), (false, 0), (false, 0), (true, 0)]);
    }
}
