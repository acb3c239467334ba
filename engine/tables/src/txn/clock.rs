//! Logs wall-clock time for point-in-time recovery. After each second in which anything was logged, the
//! current second is written to the control page. That page is in protection group 0, so this group gets a
//! record for every active second even if only other groups changed, and the archive can map a time to an
//! LSN.

use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_pages::space::RootSlots;
use sextant_redo::Lsn;

/// The last wall-clock second written to the log, and the log's end LSN at that time. The time is logged
/// again only after the log has grown past that LSN, so an idle volume logs nothing.
#[derive(Debug, Clone, Copy)]
pub(super) struct LoggedTime {
    second: u32,
    last: Lsn,
}

/// Writes the current second to the control page if it has changed and anything was logged since the last write. Opening a volume
/// alone logs nothing.
pub(super) async fn log_current_second(
    pool: &BufferPool,
    noted: &mut Option<LoggedTime>,
) -> Result<(), StorageError> {
    let (second, last) = (pool.store().second(), pool.store().last());
    let before = *noted.get_or_insert(LoggedTime { second, last });
    if second == 0 || second == before.second || last == before.last {
        return Ok(());
    }
    let (_, last) = pool.write(|mtr| RootSlots::set(mtr, RootSlots::CLOCK, second.into())).await?;
    *noted = Some(LoggedTime { second, last });
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering::Relaxed;

    use sextant_pages::space::format_if_new;
    use sextant_pages::testing::TestStore;

    use super::*;

    #[tokio::test]
    async fn a_second_in_which_nothing_was_logged_is_not_noted() {
        let store = TestStore::new();
        let pool = BufferPool::new(store.clone(), 32 << 20).unwrap();
        format_if_new(&pool).await.unwrap();
        let told = || pool.run(|| RootSlots::get(&pool, RootSlots::CLOCK));
        let (mut noted, mut seen) = (None, Vec::new());
        // Each test case is the current second, and whether the test writes a log record before the time is
        // logged.
        for (second, logs) in
            [(100, false), (101, false), (101, true), (102, false), (103, false), (0, true), (105, false)]
        {
            if logs {
                pool.write(|mtr| RootSlots::set(mtr, RootSlots::CATALOG, u64::from(second) + 1))
                    .await
                    .unwrap();
            }
            store.second.store(second, Relaxed);
            log_current_second(&pool, &mut noted).await.unwrap();
            seen.push(told().await.unwrap());
        }
        assert_eq!(seen, [0, 0, 101, 101, 101, 101, 105]);
    }
}
