//! Loads the keys of token issuers, and keeps them current.
//!
//! Invariants: clients cause at most one request to an issuer in [`UNKNOWN_KEY_INTERVAL`], once it has answered. The last keys serve
//! for [`KEYS_AGE_MAX`] while it cannot be reached.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use reqwest::Url;
use serde_json::Value;
use sextant_node::conditions::{self, Kind};
use sextant_resources::sync::Mutex;

use super::metrics;
use super::outside::{TIMEOUT, causes, client_tls};
use super::rules::options::{KeySource, is_loopback, key_url};
use super::token::{KEY_SET_BYTES_MAX, KeySet, is_issuer};

const REFRESH_INTERVAL: Duration = Duration::from_secs(300);
const UNKNOWN_KEY_INTERVAL: Duration = Duration::from_secs(30);
/// The interval between reads of a file, and between requests while there are no keys.
const SHORT_INTERVAL: Duration = Duration::from_secs(2);
const KEYS_AGE_MAX: Duration = Duration::from_secs(24 * 3600);

/// The keys of all sources that the rules name.
#[derive(Default)]
pub(super) struct KeyCache(Mutex<BTreeMap<KeySource, Arc<IssuerKeys>>>);

impl KeyCache {
    /// Returns the keys of a source, whose relative paths start at `folder`.
    pub(super) fn of(&self, source: &KeySource, folder: &Path) -> Arc<IssuerKeys> {
        static NUMBER: AtomicU64 = AtomicU64::new(1);
        let new = || IssuerKeys {
            condition: format!("key set {}", NUMBER.fetch_add(1, Relaxed)),
            source: source.clone(),
            folder: folder.into(),
            state: Mutex::default(),
            turn: tokio::sync::Mutex::new(()),
        };
        Arc::clone(self.0.lock().entry(source.clone()).or_insert_with(|| Arc::new(new())))
    }

    /// Forgets all other sources, and starts to refresh these if that is due or `is_forced`.
    pub(super) fn maintain(&self, sources: &[&KeySource], folder: &Path, is_forced: bool) {
        self.0.lock().retain(|source, _| sources.contains(&source));
        for keys in sources.iter().map(|source| self.of(source, folder)) {
            let is_due =
                move |state: &State| is_forced || state.next_refresh.is_none_or(|at| at <= Instant::now());
            if is_due(&keys.state.lock()) {
                tokio::spawn(async move { keys.refresh_if(|state| is_due(state)).await });
            }
        }
    }
}

#[derive(Default)]
struct State {
    /// The last keys, and when they were loaded.
    loaded: Option<(Arc<KeySet>, Instant)>,
    /// Why the last attempt has failed.
    failure: Option<String>,
    next_refresh: Option<Instant>,
    /// When a client has last caused an attempt.
    requested: Option<Instant>,
}

impl State {
    fn keys(&self) -> Option<Arc<KeySet>> {
        self.loaded.as_ref().filter(|(_, at)| at.elapsed() < KEYS_AGE_MAX).map(|(keys, _)| Arc::clone(keys))
    }
}

pub(super) struct IssuerKeys {
    source: KeySource,
    folder: PathBuf,
    /// The key of its condition. Two rules may name one address with different authorities.
    condition: String,
    state: Mutex<State>,
    /// Lets one attempt run at a time.
    turn: tokio::sync::Mutex<()>,
}

impl Drop for IssuerKeys {
    fn drop(&mut self) {
        conditions::clear(Kind::Certificate, &self.condition);
    }
}

impl IssuerKeys {
    pub(super) fn current(&self) -> Option<Arc<KeySet>> {
        self.state.lock().keys()
    }

    /// Returns the keys for a token that no known key has signed, after an attempt to load them if one is allowed.
    pub(super) async fn after_unknown_key(&self) -> Result<Arc<KeySet>, String> {
        let before = self.state.lock().next_refresh;
        self.refresh_if(|state| {
            let is_cheap = state.keys().is_none() || matches!(self.source, KeySource::File(_));
            let interval = if is_cheap { SHORT_INTERVAL } else { UNKNOWN_KEY_INTERVAL };
            // An attempt that has ended while this client waited serves it too.
            let is_allowed =
                state.next_refresh == before && state.requested.is_none_or(|at| at.elapsed() >= interval);
            state.requested = if is_allowed { Some(Instant::now()) } else { state.requested };
            is_allowed
        })
        .await;
        let state = self.state.lock();
        state.keys().ok_or_else(|| state.failure.clone().unwrap_or_default())
    }

    fn place(&self) -> String {
        match &self.source {
            KeySource::File(path) => self.folder.join(path).display().to_string(),
            KeySource::Url { url, .. } | KeySource::Discovery { url, .. } => {
                format!("{}{}", url.origin().ascii_serialization(), url.path())
            }
        }
    }

    async fn refresh_if(&self, is_wanted: impl FnOnce(&mut State) -> bool) {
        let _turn = self.turn.lock().await;
        if !is_wanted(&mut self.state.lock()) {
            return;
        }
        let loaded = tokio::time::timeout(TIMEOUT, self.load()).await;
        let loaded = loaded.unwrap_or_else(|_| Err(format!("there was no answer within {TIMEOUT:?}")));
        let (place, now, mut state) = (self.place(), Instant::now(), self.state.lock());
        let interval = match (&self.source, &loaded) {
            (KeySource::File(_), _) => SHORT_INTERVAL,
            (_, Ok(_)) => REFRESH_INTERVAL,
            (_, Err(_)) => UNKNOWN_KEY_INTERVAL,
        };
        state.next_refresh = Some(now + interval);
        metrics::KEY_LOADS.with_label_values(&[if loaded.is_ok() { "done" } else { "failed" }]).inc();
        let failure = match loaded {
            Ok(keys) => state.loaded.insert((Arc::new(keys), now)).0.is_empty().then(|| NO_KEYS.to_owned()),
            Err(why) => Some(why),
        };
        let failure = failure.map(|why| format!("the keys of tokens cannot be loaded from {place}: {why}"));
        if let Some(failure) = failure.as_ref().filter(|_| failure != state.failure) {
            tracing::warn!("{failure}");
        }
        conditions::set(Kind::Certificate, &self.condition, failure.clone());
        state.failure = failure;
    }

    async fn load(&self) -> Result<KeySet, String> {
        let text = match &self.source {
            KeySource::File(path) => {
                let path = self.folder.join(path);
                return tokio::task::spawn_blocking(move || read_key_file(&path))
                    .await
                    .map_err(|error| error.to_string())?;
            }
            KeySource::Url { url, authorities } => self.fetch(url, authorities.as_deref()).await?,
            KeySource::Discovery { url, issuer, authorities } => {
                let document = self.fetch(url, authorities.as_deref()).await?;
                let document: Value =
                    serde_json::from_slice(&document).map_err(|error| format!("it is not JSON: {error}"))?;
                if !is_issuer(&document["issuer"], issuer) {
                    return Err(format!(
                        "it names the issuer {:.200}, but the rule has {issuer:?}",
                        document["issuer"].to_string()
                    ));
                }
                let keys = key_url(document["jwks_uri"].as_str().ok_or("it has no jwks_uri")?)?;
                if is_loopback(&keys) && !is_loopback(url) {
                    return Err("its jwks_uri is an address of this host".to_owned());
                }
                self.fetch(&keys, authorities.as_deref()).await.map_err(|why| format!("{keys}: {why}"))?
            }
        };
        KeySet::parse(&text)
    }

    /// Fetches a document. Requests are rare and come from several runtimes, so each has its own connection.
    async fn fetch(&self, url: &Url, authorities: Option<&Path>) -> Result<Vec<u8>, String> {
        let tls = client_tls(authorities.map(|path| self.folder.join(path))).await?;
        let builder = reqwest::Client::builder()
            .tls_backend_preconfigured(rustls::ClientConfig::clone(&tls))
            .redirect(reqwest::redirect::Policy::none())
            .user_agent(concat!("sextant/", env!("CARGO_PKG_VERSION")));
        let client = if is_loopback(url) { builder.no_proxy() } else { builder }.build();
        let describe = |error: reqwest::Error| causes(&error.without_url());
        let mut response = client.map_err(describe)?.get(url.clone()).send().await.map_err(describe)?;
        if !response.status().is_success() {
            return Err(format!("the server answered {}", response.status()));
        }
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(describe)? {
            body.extend_from_slice(&chunk);
            check_size(&body)?;
        }
        Ok(body)
    }
}

const NO_KEYS: &str = "it has no RSA, ECDSA or Ed25519 key for signatures";

fn check_size(text: &[u8]) -> Result<(), String> {
    match text.len() > KEY_SET_BYTES_MAX {
        true => Err(format!("it is larger than the limit of {KEY_SET_BYTES_MAX} bytes")),
        false => Ok(()),
    }
}

pub(super) fn read_key_file(path: &Path) -> Result<KeySet, String> {
    let mut text = Vec::new();
    let read = std::fs::File::open(path)
        .and_then(|file| file.take(KEY_SET_BYTES_MAX as u64 + 1).read_to_end(&mut text));
    read.map_err(|error| error.to_string())?;
    check_size(&text)?;
    KeySet::parse(&text)
}
