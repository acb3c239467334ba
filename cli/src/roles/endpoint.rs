//! Completes the configuration of an engine that belongs to an endpoint.

use std::net::TcpListener;
use std::path::PathBuf;

use sextant_engine::EngineConfig;
use sextant_meta::MetaClient;
use sextant_node::host_memory;

use super::RoleError;

/// Applies what the metadata group has recorded for the engine. Returns false if it does not ask for that engine.
pub(super) async fn configure(config: &mut EngineConfig) -> Result<bool, RoleError> {
    let managed = MetaClient::new(config.meta.clone())
        .poll_managed_volumes(None, None)
        .await?
        .volumes
        .unwrap_or_default();
    let Some(engine) = managed.wanted_engines().into_iter().find(|engine| engine.name == config.instance)
    else {
        return Ok(false);
    };
    let settings = engine.settings;
    (config.volume, config.pause_after_s, config.tier) =
        (engine.volume, settings.idle_s, u8::from(engine.number > 1));
    if let Some(max) = settings.cache_bytes_max {
        // The kernel would kill an engine whose cache outgrows the memory of its container or host.
        let fits = host_memory::available_bytes().map_or(usize::MAX, |bytes| bytes / 4 * 3);
        if max as usize > fits {
            tracing::warn!(
                wanted = max,
                used = fits,
                "the endpoint's page cache is limited to 3/4 of the engine's memory"
            );
        }
        config.cache_bytes = fits.min(max as usize);
        config.cache_bytes_min = settings.cache_bytes_min.map(|min| fits.min(min as usize));
    }
    if settings.millicores_max.is_some() {
        [config.processors_min, config.processors_max] = [settings.millicores_min, settings.millicores_max]
            .map(|share| share.map(|share| f64::from(share) / 1000.0));
    }
    // No later engine has this name, so none would read a list of pages to prewarm.
    config.cache_list = Some(PathBuf::new());
    // Both listeners stay open until both ports are chosen, so that the ports differ.
    let mut held = Vec::new();
    for address in [&mut config.listen, &mut config.http].into_iter().filter(|address| address.port() == 0) {
        let listener = TcpListener::bind(*address)?;
        *address = listener.local_addr()?;
        held.push(listener);
    }
    Ok(true)
}
