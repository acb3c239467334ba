//! Runs a job's command as one simple query, over an in-memory connection to a session of its own.

use std::io;
use std::sync::Arc;

use sextant_sql::cron::ClaimedRun;
use sextant_values::SqlError;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader, DuplexStream};

use crate::server::Server;

/// The capacity of the connection in each direction.
const BUFFER_BYTES: usize = 64 << 10;
/// How much of a message is read. The rest is skipped.
const MESSAGE_BYTES_MAX: u64 = 8 << 10;

/// Returns the message for `cron.job_run_details`: the result of the last statement, or the error.
pub(super) async fn run(
    server: &Arc<Server>,
    run: ClaimedRun,
    started: impl FnOnce(i32),
) -> Result<String, String> {
    let describe = |error: SqlError| {
        let detail = error.detail.as_ref().map(|detail| format!("\nDETAIL:  {detail}")).unwrap_or_default();
        format!("FATAL:  {}{detail}", error.message)
    };
    let command = run.command.map_err(describe)?;
    let (near, far) = tokio::io::duplex(BUFFER_BYTES);
    let (served, answer) = tokio::join!(
        server.serve_job(&run.user, &run.database, far, started),
        query(BufReader::new(near), &command)
    );
    served.map_err(describe)?;
    answer.unwrap_or_else(|_| Err("connection lost".to_owned()))
}

async fn send(stream: &mut BufReader<DuplexStream>, kind: u8, text: &str) -> io::Result<()> {
    let length = u32::try_from(text.len() + 5).map_err(io::Error::other)?;
    stream.write_all(&[&[kind][..], &length.to_be_bytes(), text.as_bytes(), &[0]].concat()).await
}

async fn query(mut stream: BufReader<DuplexStream>, command: &str) -> io::Result<Result<String, String>> {
    // A session that has refused the command still sends the reason.
    send(&mut stream, b'Q', command).await.ok();
    let (mut outcome, mut rows) = (Ok(String::new()), None::<u64>);
    loop {
        let kind = match stream.read_u8().await {
            Err(_) if outcome.is_err() => return Ok(outcome),
            kind => kind?,
        };
        let length = u64::from(stream.read_u32().await?).saturating_sub(4);
        let (mut body, kept) = (Vec::new(), length.min(MESSAGE_BYTES_MAX));
        (&mut stream).take(kept).read_to_end(&mut body).await?;
        if length > kept {
            tokio::io::copy(&mut (&mut stream).take(length - kept), &mut tokio::io::sink()).await?;
        }
        let mut strings = body.split(|byte| *byte == 0).map(String::from_utf8_lossy);
        match kind {
            // RowDescription, DataRow and CommandComplete.
            b'T' => rows = Some(0),
            b'D' => rows = rows.map(|count| count + 1),
            b'C' => {
                outcome = Ok(match rows.take() {
                    Some(1) => "1 row".to_owned(),
                    Some(count) => format!("{count} rows"),
                    None => strings.next().unwrap_or_default().into_owned(),
                });
            }
            b'E' => outcome = Err(strings.filter_map(|field| error_part(&field)).collect()),
            // CopyInResponse, answered with CopyFail.
            b'G' => send(&mut stream, b'f', "a job has no input").await?,
            // ReadyForQuery.
            b'Z' if body == b"T" => {
                return Ok(Err("the job left a transaction open, which was rolled back".to_owned()));
            }
            b'Z' => return Ok(outcome),
            _ => {}
        }
    }
}

/// Formats a field of an ErrorResponse as psql does, if it is one that psql shows.
fn error_part(field: &str) -> Option<String> {
    let (kind, text) = field.split_at_checked(1)?;
    Some(match kind {
        "S" => format!("{text}:  "),
        "M" => text.to_owned(),
        "D" => format!("\nDETAIL:  {text}"),
        "H" => format!("\nHINT:  {text}"),
        "W" => format!("\nCONTEXT:  {text}"),
        _ => return None,
    })
}
