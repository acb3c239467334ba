//! Runs steps on several connections.

use std::cell::RefCell;

use futures_util::future::try_join_all;

use crate::error::Result;
use crate::server::Server;

/// Runs `work` for each item, in order, on up to `jobs` sets of connections from `open`. The first failure ends all.
pub(super) async fn for_each<T, const N: usize>(
    items: &[T],
    jobs: usize,
    open: impl AsyncFn() -> Result<[Server; N]>,
    work: impl AsyncFn(&mut [Server; N], &T) -> Result<()>,
) -> Result<()> {
    let rest = RefCell::new(items.iter());
    let next = || rest.borrow_mut().next();
    let worker = async || {
        let mut servers = open().await?;
        while let Some(item) = next() {
            work(&mut servers, item).await?;
        }
        for server in servers {
            server.close().await;
        }
        Ok(())
    };
    try_join_all((0..jobs.max(1).min(items.len())).map(|_| worker())).await.map(drop)
}
