//! Settings that can change at run time. An [operator](crate::access::Audience::Operators) posts `{"key": ..., "value": ...}` to
//! `/config`. A change lasts until the process exits, after which the configuration file applies again.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A function that applies a new value, or returns why it is invalid.
type Set = Box<dyn Fn(&str) -> Result<Value, String> + Send + Sync>;

static LIVE: Mutex<BTreeMap<&'static str, Live>> = Mutex::new(BTreeMap::new());

struct Live {
    set: Set,
    /// The value set at run time, if any.
    now: Option<Value>,
}

/// A request to change one setting.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SettingChange {
    /// The setting's key in the configuration file.
    pub key: String,
    /// The new value, as text.
    pub value: String,
}

/// Makes `key` changeable at run time. `set` applies the value's text and returns the value to display.
pub fn register_setting(
    key: &'static str,
    set: impl Fn(&str) -> Result<Value, String> + Send + Sync + 'static,
) {
    live().insert(key, Live { set: Box::new(set), now: None });
}

/// Like [`register_setting`], for a number that must be at least `least`.
pub fn register_numeric_setting(key: &'static str, least: u64, set: impl Fn(u64) + Send + Sync + 'static) {
    register_setting(key, move |text| match text.parse::<u64>() {
        Ok(number) if number >= least => {
            set(number);
            Ok(number.into())
        }
        _ => Err(format!("{key} must be a number of at least {least}, not \"{text}\"")),
    });
}

/// Returns the settings changed since the process started, by key.
pub(crate) fn changed_settings() -> BTreeMap<&'static str, Value> {
    live().iter().filter_map(|(key, live)| Some((*key, live.now.clone()?))).collect()
}

/// Applies a change request and returns the value to display.
pub(crate) fn apply_change(request: &SettingChange) -> Result<Value, (StatusCode, String)> {
    let mut live = live();
    let keys: Vec<&str> = live.keys().copied().collect();
    let Some(found) = live.get_mut(request.key.as_str()) else {
        let keys = keys.join(", ");
        let why = format!(
            "{} cannot change while this process runs: set it in the configuration file and start the process again. Settings that can change at run time: {keys}",
            request.key
        );
        return Err((StatusCode::NOT_FOUND, why));
    };
    let value = (found.set)(&request.value).map_err(|why| (StatusCode::BAD_REQUEST, why))?;
    found.now = Some(value.clone());
    Ok(value)
}

fn live() -> MutexGuard<'static, BTreeMap<&'static str, Live>> {
    LIVE.lock().unwrap_or_else(PoisonError::into_inner)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `SettingChange`")]
pub use self::SettingChange as Wish;
#[deprecated(since = "0.3.0", note = "renamed to `register_numeric_setting`")]
pub use self::register_numeric_setting as offer_number;
#[deprecated(since = "0.3.0", note = "renamed to `register_setting`")]
pub use self::register_setting as offer;

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    #[test]
    fn a_value_is_checked_taken_and_shown() {
        let rate = Arc::new(AtomicU64::new(0));
        let taken = rate.clone();
        register_numeric_setting("test_rate", 10, move |value| taken.store(value, Ordering::Relaxed));
        let request = |key: &str, value: &str| {
            apply_change(&SettingChange { key: key.to_owned(), value: value.to_owned() })
        };
        assert_eq!(request("test_rate", "20"), Ok(20.into()));
        assert_eq!(
            (rate.load(Ordering::Relaxed), changed_settings().get("test_rate")),
            (20, Some(&20.into()))
        );
        let (status, why) = request("test_rate", "9").expect_err("too small");
        assert_eq!((status, rate.load(Ordering::Relaxed)), (StatusCode::BAD_REQUEST, 20));
        assert!(why.contains("at least 10"), "{why}");
        let (_, why) = request("listen", "1").expect_err("fixed");
        assert!(why.contains("test_rate"), "{why}");
    }
}
