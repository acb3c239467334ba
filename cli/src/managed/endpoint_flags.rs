//! The flags for an endpoint's size and idle time.

use clap::Args;
use sextant_control::moment::parse_duration_or_never;
use sextant_meta::managed::EndpointSettings;

/// An optional minimum and a maximum.
type Range<T> = (Option<T>, T);
/// Seconds, or `None` for never. The alias keeps clap from treating the value as optional.
pub(super) type Seconds = Option<u64>;

#[derive(Debug, Args)]
#[group(skip)]
pub(crate) struct EndpointFlags {
    /// Time without clients after which the engines stop, such as 90s or 10m, or never. Default for a new endpoint: 5m
    #[arg(long, value_name = "DURATION", value_parser = parse_duration_or_never)]
    idle: Option<Seconds>,
    /// Number of read replicas, 0 to 15. Default for a new endpoint: 0
    #[arg(long, value_name = "N")]
    replicas: Option<u8>,
    /// Page cache of each engine, such as 1GiB, or 64MiB..1GiB to follow the load. Default: that of the engines' configuration
    #[arg(long, value_name = "[MIN..]MAX", value_parser = |text: &str| parse_range(text, parse_bytes))]
    cache: Option<Range<u64>>,
    /// Processors of each engine, such as 2, or 0.5..4 to follow the load. Default: that of the engines' configuration
    #[arg(long, value_name = "[MIN..]MAX", value_parser = |text: &str| parse_range(text, parse_millicores))]
    processors: Option<Range<u32>>,
}

fn parse_range<T>(text: &str, parse: fn(&str) -> Result<T, String>) -> Result<Range<T>, String> {
    match text.split_once("..") {
        Some((min, max)) => Ok((Some(parse(min)?), parse(max)?)),
        None => Ok((None, parse(text)?)),
    }
}

pub(crate) fn parse_bytes(text: &str) -> Result<u64, String> {
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let size = match unit.trim() {
        "" => Some(1),
        "KiB" | "kB" | "KB" | "K" => Some(1 << 10),
        "MiB" | "MB" | "M" => Some(1 << 20),
        "GiB" | "GB" | "G" => Some(1 << 30),
        "TiB" | "TB" | "T" => Some(1 << 40),
        _ => None,
    };
    let bytes = number.parse::<u64>().ok().zip(size).and_then(|(number, size)| number.checked_mul(size));
    bytes.ok_or_else(|| format!("\"{text}\" is not a size: write it as 256MiB or 4GiB"))
}

fn parse_millicores(text: &str) -> Result<u32, String> {
    let processors = text.parse::<f64>().ok().filter(|processors| (0.0..=4096.0).contains(processors));
    processors
        .map(|processors| (processors * 1000.0).round() as u32)
        .ok_or_else(|| format!("\"{text}\" is not a number of processors"))
}

impl EndpointFlags {
    /// Returns `settings` with the given flags applied.
    pub(super) fn over(&self, mut settings: EndpointSettings) -> EndpointSettings {
        settings.idle_s = self.idle.unwrap_or(settings.idle_s);
        settings.replicas = self.replicas.unwrap_or(settings.replicas);
        if let Some((min, max)) = self.cache {
            (settings.cache_bytes_min, settings.cache_bytes_max) = (min, Some(max));
        }
        if let Some((min, max)) = self.processors {
            (settings.millicores_min, settings.millicores_max) = (min, Some(max));
        }
        settings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_have_units_and_fractions() {
        assert_eq!(parse_range("64MiB..1GiB", parse_bytes), Ok((Some(64 << 20), 1 << 30)));
        assert_eq!(parse_range("0.5..2", parse_millicores), Ok((Some(500), 2000)));
        assert_eq!(parse_range("1.5", parse_millicores), Ok((None, 1500)));
        for wrong in ["", "1.5GiB", "..1GiB", "99999999999999GiB", "4 apples"] {
            assert!(parse_range(wrong, parse_bytes).is_err(), "{wrong}");
        }
    }
}
