//! The `/config` endpoint, which shows this process's settings and their sources to clients that [`AccessPolicy`] admits.
//!
//! Invariants: it never reveals a secret, whether in use or in the configuration file.

use std::path::PathBuf;
use std::sync::OnceLock;

use axum::body::Bytes;
use axum::extract::ConnectInfo;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::access::AccessPolicy;
use crate::config;
use crate::http::Caller;
use crate::live::{self, SettingChange};

/// The keys whose values are or may contain secrets.
const SECRET: [&str; 2] = ["http_token", "encryption_key_command"];
/// The placeholder shown instead of a secret.
const HIDDEN: &str = "(hidden)";

/// Where a setting comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Source {
    /// The default, because neither the file nor a flag sets it.
    Default,
    /// The configuration file.
    File,
    /// A command-line flag, which overrides the file.
    Flag,
}

/// A setting as the process uses it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Setting {
    /// The setting's key in the configuration file.
    pub key: String,
    /// The value; null where nothing is set.
    pub value: Value,
    /// The raw value from the flag or file, from which `value` was derived.
    #[serde(skip)]
    pub said: Value,
    /// The source of the value.
    pub source: Source,
    /// The configuration file's current value, if it differs from the value in use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub differs: Option<Difference>,
    /// Whether the setting was changed at run time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub live: bool,
}

/// A difference between the configuration file and the running process.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Difference {
    /// The value in the file, or null if it has none.
    pub file: Value,
    /// Why the values differ, and what to do.
    pub why: String,
}

/// The settings of this process.
#[derive(Debug)]
pub struct Settings {
    /// The kind of process, such as "engine".
    pub role: &'static str,
    /// The path of the configuration file.
    pub file: Option<PathBuf>,
    /// The configuration file's contents when the process started.
    pub then: Map<String, Value>,
    /// The settings, in display order.
    pub settings: Vec<Setting>,
    /// The policy that controls access to the settings.
    pub access: AccessPolicy,
}

static SETTINGS: OnceLock<Settings> = OnceLock::new();

/// Publishes the settings at `/config`. Only the first call has an effect.
pub fn publish(settings: Settings) {
    // A second call fails to set `SETTINGS`, which is harmless.
    let _ = SETTINGS.set(settings);
}

/// Returns the process's access policy. Until the settings are published, it has no token.
pub(crate) fn published_policy() -> AccessPolicy {
    SETTINGS.get().map(|settings| settings.access.clone()).unwrap_or_default()
}

impl Settings {
    /// Returns the settings to display, compared with the file's current contents `now`.
    fn shown(&self, now: Option<&Map<String, Value>>) -> Vec<Setting> {
        let set = live::changed_settings();
        let compared = self.settings.iter().cloned().map(|setting| {
            let in_file = now.and_then(|now| now.get(&setting.key));
            if let Some(value) = set.get(setting.key.as_str()) {
                let why = "it was set at run time; the value in the file applies at the next start";
                let differs = now.filter(|_| in_file.map(format_value) != Some(format_value(value)));
                let file = in_file.cloned().unwrap_or_default();
                let differs = differs.map(|_| Difference { file, why: why.to_owned() });
                return Setting { value: value.clone(), live: true, differs, ..setting };
            }
            let differs = now.and_then(|_| self.differs(&setting, in_file));
            Setting { differs, ..setting }
        });
        compared.map(hide).collect()
    }

    fn differs(&self, setting: &Setting, now: Option<&Value>) -> Option<Difference> {
        let then = self.then.get(&setting.key);
        let why = match setting.source {
            Source::Flag if now.is_some_and(|now| format_value(now) == format_value(&setting.said)) => {
                return None;
            }
            Source::Flag => "a command-line flag sets it",
            _ if now == then => return None,
            _ => "the file was changed since the process started; the new value applies at the next start",
        };
        Some(Difference { file: now.cloned().unwrap_or_default(), why: why.to_owned() })
    }
}

/// Formats a value as plain text.
#[must_use]
pub fn format_value(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(parts) => parts.iter().map(format_value).collect::<Vec<_>>().join(","),
        other => other.to_string(),
    }
}

fn hide(setting: Setting) -> Setting {
    let is_secret = SECRET.contains(&setting.key.as_str());
    let hidden = |value: Value| match value {
        Value::Null => Value::Null,
        _ if is_secret => HIDDEN.into(),
        Value::String(text) => without_password(&text).into(),
        other => other,
    };
    let differs = setting.differs.map(|differs| Difference { file: hidden(differs.file), ..differs });
    Setting { value: hidden(setting.value), differs, ..setting }
}

/// Hides the credentials in a URL such as `s3://key:secret@host/path`.
fn without_password(text: &str) -> String {
    let Some((scheme, rest)) = text.split_once("://") else { return text.to_owned() };
    let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    match host.rsplit_once('@') {
        Some((_, host)) => format!("{scheme}://{HIDDEN}@{host}{path}"),
        None => text.to_owned(),
    }
}

fn json(status: StatusCode, body: &Value) -> Response {
    (status, [(header::CONTENT_TYPE, "application/json")], body.to_string()).into_response()
}

/// Handles an operator's POST to `/config`, which changes a setting at run time.
pub(crate) async fn set(ConnectInfo(caller): ConnectInfo<Caller>, body: Bytes) -> Response {
    let request: SettingChange = match serde_json::from_slice(&body) {
        Ok(request) => request,
        Err(error) => return json(StatusCode::BAD_REQUEST, &json!({ "error": error.to_string() })),
    };
    let address = caller.addr.ip().to_canonical();
    match live::apply_change(&request) {
        Ok(value) => {
            tracing::info!(target: "audit", class = "config", %address, key = request.key, %value,
                "a setting was changed at run time");
            json(StatusCode::OK, &json!({ "key": request.key, "value": value }))
        }
        Err((status, why)) => {
            // The value is left out, because the key may be that of a secret.
            tracing::info!(target: "audit", class = "config", %address, key = request.key,
                "a change of a setting was rejected");
            json(status, &json!({ "error": why }))
        }
    }
}

/// Handles a GET of `/config`.
pub(crate) async fn answer() -> Response {
    let Some(settings) = SETTINGS.get() else {
        return json(StatusCode::NOT_FOUND, &json!({ "error": "this process does not report its settings" }));
    };
    // Read on a blocking thread, so that a storage node's single thread keeps serving.
    let read = || settings.file.as_deref().map(config::load::<Map<String, Value>>).transpose();
    let (now, problem) = match tokio::task::spawn_blocking(read).await {
        Ok(Ok(now)) => (now, None),
        Ok(Err(error)) => (None, Some(error.to_string())),
        Err(error) => (None, Some(error.to_string())),
    };
    let shown = settings.shown(now.as_ref());
    json(
        StatusCode::OK,
        &json!({ "role": settings.role, "file": settings.file, "file_problem": problem, "settings": shown }),
    )
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `format_value`")]
pub use self::format_value as text;

#[cfg(test)]
mod tests {
    use super::*;

    fn setting(key: &str, value: Value, source: Source) -> Setting {
        Setting { key: key.to_owned(), said: value.clone(), value, source, differs: None, live: false }
    }

    fn map(text: &str) -> Map<String, Value> {
        serde_json::from_str(text).expect("JSON")
    }

    #[test]
    fn what_the_file_has_by_now_is_told_and_why_it_is_not_used() {
        let settings = Settings {
            role: "engine",
            file: None,
            then: map(r#"{"cache_bytes": 100, "tier": 2, "volume": "main"}"#),
            settings: vec![
                setting("cache_bytes", 100.into(), Source::File),
                setting("tier", "3".into(), Source::Flag),
                setting("volume", "main".into(), Source::Flag),
                setting("instance", "a".into(), Source::Flag),
                setting("connections_max", 1000.into(), Source::Default),
                setting("temp_dir", "/tmp".into(), Source::Default),
            ],
            access: AccessPolicy::default(),
        };
        assert!(settings.shown(None).iter().all(|setting| setting.differs.is_none()), "without a file");
        let now = map(r#"{"cache_bytes": 200, "tier": 2, "volume": "main", "connections_max": 50}"#);
        let shown = settings.shown(Some(&now));
        let differ: Vec<(&str, String, bool)> = shown
            .iter()
            .filter_map(|setting| Some((setting, setting.differs.as_ref()?)))
            .map(|(setting, now)| {
                (setting.key.as_str(), format_value(&now.file), now.why.contains("next start"))
            })
            .collect();
        let expected = [
            ("cache_bytes", "200", true),
            ("tier", "2", false),
            ("instance", "null", false),
            ("connections_max", "50", true),
        ];
        assert_eq!(differ, expected.map(|(key, file, changed)| (key, file.to_owned(), changed)));
    }

    #[test]
    fn secrets_are_not_shown() {
        let settings = Settings {
            role: "segment",
            file: None,
            then: Map::new(),
            settings: vec![
                setting("http_token", "s3cret".into(), Source::File),
                setting("encryption_key_command", "fetch --password s3cret".into(), Source::Flag),
                setting("archive", "s3://me:s3cret@host/bucket".into(), Source::Flag),
                setting("encryption_key_file", Value::Null, Source::Default),
            ],
            access: AccessPolicy::default(),
        };
        let now = map(r#"{"http_token": "s3cret2", "archive": "s3://me:s3cret3@host"}"#);
        let shown = serde_json::to_string(&settings.shown(Some(&now))).expect("JSON");
        assert!(!shown.contains("s3cret") && shown.contains("s3://(hidden)@host/bucket"), "{shown}");
        assert!(
            shown.contains(r#""key":"encryption_key_file","value":null"#),
            "nothing there is no secret: {shown}"
        );
    }
}
