//! Sizes an engine's pod for the settings of its endpoint. The template's resources are only ever raised.

use serde_json::Value;
use sextant_meta::managed::EndpointSettings;

/// The memory that an idle engine needs beside its page cache.
const IDLE_BYTES: u64 = 256 << 20;
/// The least memory that the limit leaves for statements. A large cache gets half its size.
const WORKING_BYTES_MIN: u64 = 1 << 30;

/// Raises the requests of the pod's first container to the endpoint's minimum, and its limits to the maximum.
pub(super) fn fit(pod: &mut Value, settings: &EndpointSettings) {
    let Some(container) = pod.pointer_mut("/spec/containers/0") else { return };
    if let Some(max) = settings.cache_bytes_max {
        let request = settings.cache_bytes_min.unwrap_or(max).saturating_add(IDLE_BYTES);
        let limit = max.saturating_add((max / 2).max(WORKING_BYTES_MIN));
        raise(container, "memory", [request, limit].map(|bytes| format!("{}Mi", bytes.div_ceil(1 << 20))));
    }
    if let Some(max) = settings.millicores_max {
        raise(
            container,
            "cpu",
            [settings.millicores_min.unwrap_or(max), max].map(|share| format!("{share}m")),
        );
    }
}

fn raise(container: &mut Value, resource: &str, amounts: [String; 2]) {
    let [request, limit] = amounts.map(Value::from);
    // An absent limit allows any amount.
    if let Some(present) = container.pointer_mut(&format!("/resources/limits/{resource}"))
        && quantity(present) < quantity(&limit)
    {
        *present = limit;
    }
    let present = ["resources", "requests", resource].into_iter().try_fold(container, |parent, key| {
        if parent.is_object() || parent.is_null() { Some(&mut parent[key]) } else { None }
    });
    if let Some(present) = present.filter(|present| quantity(present) < quantity(&request)) {
        *present = request;
    }
}

/// Parses a Kubernetes quantity, such as `2Gi`, `500m` or `1e9`.
fn quantity(value: &Value) -> Option<f64> {
    let Some(text) = value.as_str() else { return value.as_f64() };
    let number = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let factor = |base: f64, suffixes: [&str; 7]| {
        suffixes
            .iter()
            .position(|suffix| **suffix == text[number.len()..])
            .map(|power| base.powi(power as i32))
    };
    let factor = factor(1000.0, ["", "k", "M", "G", "T", "P", "E"])
        .or(factor(1024.0, ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"]))
        .or(text.ends_with('m').then_some(0.001));
    Some(number.parse::<f64>().ok()? * factor?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_pod_grows_with_its_endpoint_and_never_shrinks() {
        let fitted = |resources: &Value, cache_mib: u64| {
            let mut pod = json!({ "spec": { "containers": [{ "resources": resources }] } });
            let settings = EndpointSettings { cache_bytes_max: Some(cache_mib << 20), ..Default::default() };
            fit(&mut pod, &settings);
            pod["spec"]["containers"][0]["resources"].take()
        };
        let sized =
            |request, limit| json!({ "requests": { "memory": request }, "limits": { "memory": limit } });
        let chart = sized("512Mi", "2Gi");
        assert_eq!(fitted(&chart, 64), chart);
        assert_eq!(fitted(&chart, 4096), sized("4352Mi", "6144Mi"));
        assert_eq!(fitted(&sized("5e9", "1.5T"), 4096), sized("5e9", "1.5T"));
        assert_eq!(fitted(&Value::Null, 64), json!({ "requests": { "memory": "320Mi" } }));
    }
}
