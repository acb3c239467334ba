//! The memory of all HTTP requests and responses.
//!
//! Half of it is for requests, which are refused before anything has run if it is used up. The other half is for large responses.
//! Their statements are running, so they wait instead. They grow in steps, and so could all wait while each holds a part. A reserve
//! for one response of the largest size lets them finish one after the other.

use std::sync::Arc;

use hyper::StatusCode;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::failure::Failure;
use crate::metrics::WEB_MEMORY;

/// The size up to which a response is covered by its request's reservation.
pub(super) const SMALL_RESPONSE_BYTES: usize = 16 << 10;
/// What a request costs besides its body: its session, the buffers, and a small response with its JSON.
pub(super) const REQUEST_BYTES: usize = 64 << 10;
/// The memory for one byte of a body: the byte itself, and the messages, in which it may be quoted.
pub(super) const BODY_FACTOR: usize = 4;
/// By how much the replies may pass the engine's limit, with what follows its last check and with the router's buffers.
pub(super) const RESPONSE_SLACK_BYTES: usize = 256 << 10;
const UNIT: usize = 1 << 10;

pub(super) struct Budget {
    requests: Arc<Semaphore>,
    /// The part of `requests` that large bodies leave to small ones.
    spared_units: usize,
    responses: Arc<Semaphore>,
    reserve: Arc<Semaphore>,
    reserve_units: u32,
}

/// Reserved memory, which is released on drop.
pub(super) struct Reservation(OwnedSemaphorePermit);

fn units(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(UNIT)).unwrap_or(u32::MAX)
}

impl Reservation {
    fn of(permit: OwnedSemaphorePermit) -> Reservation {
        WEB_MEMORY.add((permit.num_permits() * UNIT) as i64);
        Reservation(permit)
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.num_permits() * UNIT
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        WEB_MEMORY.sub((self.0.num_permits() * UNIT) as i64);
    }
}

impl Budget {
    /// Divides `bytes` for bodies and responses of up to `bytes_max`.
    pub(super) fn new(bytes: usize, bytes_max: usize) -> Budget {
        let (half, reserve_units) = (units(bytes / 2), units(bytes_max + RESPONSE_SLACK_BYTES));
        let part = |units: u32| Arc::new(Semaphore::new(units as usize));
        Budget {
            requests: part(half),
            spared_units: half as usize / 8,
            responses: part(half.saturating_sub(reserve_units)),
            reserve: part(reserve_units),
            reserve_units,
        }
    }

    /// Returns the least budget for bodies and responses of this size.
    pub(super) fn least_for(bytes_max: usize) -> usize {
        bytes_max
            .saturating_mul(BODY_FACTOR)
            .saturating_add(2 * RESPONSE_SLACK_BYTES + REQUEST_BYTES)
            .saturating_mul(3)
    }

    pub(super) fn for_request(&self, bytes: usize) -> Result<Reservation, Failure> {
        let permit = Arc::clone(&self.requests).try_acquire_many_owned(units(bytes)).ok();
        let is_fair = bytes <= 2 * REQUEST_BYTES || self.requests.available_permits() >= self.spared_units;
        permit.filter(|_| is_fair).map(Reservation::of).ok_or_else(|| {
            let message = "the router has no memory for another request, and has run nothing of this one; retry it, or raise web_memory_bytes";
            Failure::http(StatusCode::SERVICE_UNAVAILABLE, message)
        })
    }

    /// Reserves at least `bytes` more for a response.
    pub(super) async fn for_response(&self, bytes: usize) -> Option<Reservation> {
        let permit = tokio::select! {
            biased;
            part = Arc::clone(&self.responses).acquire_many_owned(units(bytes)) => part,
            all = Arc::clone(&self.reserve).acquire_many_owned(self.reserve_units) => all,
        };
        permit.ok().map(Reservation::of)
    }
}
