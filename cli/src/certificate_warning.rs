//! Reads how long before its expiry a certificate is reported. Every role and command reads the same variable, because all
//! of a host's certificates usually come from one issuer.

use sextant_node::certificate_expiry::set_warning_hours;

const VARIABLE: &str = "SEXTANT_CERTIFICATE_WARNING_HOURS";
const HOURS_MAX: u16 = 365 * 24;

#[derive(Debug, thiserror::Error)]
#[error("{VARIABLE} is {0:?}, but must be a number of hours from 1 to {HOURS_MAX}; nothing was done")]
pub(crate) struct InvalidHours(String);

pub(crate) fn read_from_environment() -> Result<(), InvalidHours> {
    let Some(text) = std::env::var_os(VARIABLE).filter(|text| !text.is_empty()) else { return Ok(()) };
    let text = text.to_string_lossy();
    let hours = text.trim().parse().ok().filter(|hours| (1..=HOURS_MAX).contains(hours));
    hours.map(set_warning_hours).ok_or_else(|| InvalidHours(text.into_owned()))
}
