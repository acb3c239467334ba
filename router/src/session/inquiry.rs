//! Asks the writer what a session had committed when its engine was lost.

use std::io;
use std::time::Duration;

use sextant_pgwire::packet::HEADER;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::{Session, SessionEnd};
use crate::backend::Backend;
use crate::conversation::{Answer, Question};
use crate::errors::is_too_many_connections;
use crate::run::RouterPort;

/// The delay before a question is repeated.
const AGAIN: Duration = Duration::from_millis(20);
/// Timeout for one answer, after which another engine may have become the writer.
const TIMEOUT: Duration = Duration::from_secs(2);

impl Session {
    /// Asks until a writer answers, or `RouterConfig::hold` has passed.
    pub(super) async fn inquire(&mut self, question: Question) -> Answer {
        let began = Instant::now();
        let deadline = began + self.router.config.hold;
        let asking = async {
            loop {
                match self.find_engine(RouterPort::Writer, began, false).await {
                    // A reset or a rewind has put another volume under the name.
                    Ok((backend, ..))
                        if backend.link.volume.is_some_and(|volume| volume != question.volume) =>
                    {
                        return Answer::Unknown;
                    }
                    Ok((_, state, _)) if state.is_standby() => return Answer::Unknown,
                    Ok((mut backend, ..)) => match ask(&mut backend, question).await {
                        Ok(answer) => {
                            backend.close().await;
                            return answer;
                        }
                        Err(error) => {
                            tracing::debug!(%error, "a writer did not give the outcome of a request")
                        }
                    },
                    Err(SessionEnd::WithError(error)) if is_too_many_connections(&error[HEADER..]) => {}
                    Err(_) => return Answer::Unknown,
                }
                sleep(AGAIN).await;
            }
        };
        timeout_at(deadline, asking).await.unwrap_or(Answer::Unknown)
    }
}

async fn ask(backend: &mut Backend, question: Question) -> io::Result<Answer> {
    let status = |id| format!("pg_catalog.pg_xact_status('{id}'::pg_catalog.xid8)");
    // The role's defaults must not make the query wait for a safe snapshot. The position is read after the
    // COMMIT, which waits until the reported commits are durable.
    let sql = format!(
        "begin isolation level read committed; select {}; select {}; commit; \
         begin isolation level read committed; select pg_catalog.pg_current_wal_lsn(); commit",
        question.receipt.map_or("''".to_owned(), status),
        question.transaction.map_or("''".to_owned(), status),
    );
    loop {
        let values = timeout(TIMEOUT, backend.query_values(&sql)).await??;
        let values: Vec<&str> = values.iter().flatten().map(String::as_str).collect();
        return Ok(match values[..] {
            // Only the connection was lost, and the engine has not closed its session yet.
            ["in progress", ..] => {
                sleep(AGAIN).await;
                continue;
            }
            ["aborted", ..] => Answer::NothingCommitted,
            [_, "committed", position] => {
                sextant_pgwire::lsn::parse_lsn(position).map_or(Answer::Unknown, Answer::BlockCommitted)
            }
            _ => Answer::Unknown,
        });
    }
}
