//! `sextant top`: a live full-screen view of cluster activity.
//!
//! [`sample`] polls the cluster once a second and computes rates from consecutive samples; [`screen`] draws them.
//!
//! Invariants: the terminal is restored on every exit path. Keys are handled even while a process does not respond.

use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};

use clap::Args;
use ratatui::DefaultTerminal;
use ratatui::crossterm::event::{self, Event, KeyCode, KeyEventKind, KeyModifiers};
use serde::Serialize;
use tokio::task::JoinHandle;

use crate::status::StatusError;
use crate::status::report::Report;
use crate::target::{Output, Target};
use sample::{Rates, Sample, SampleTarget, Session};

mod sample;
mod screen;

/// Interval between samples.
const EVERY: Duration = Duration::from_secs(1);
/// Keyboard polling interval.
const KEYS: Duration = Duration::from_millis(50);

/// Watch a cluster live: statements, commits, storage nodes and sessions. Press q to quit
#[derive(Debug, Args)]
pub(crate) struct Top {
    #[command(flatten)]
    target: Target,
    /// The engines' http_token, required to see statements from another host. Prefer the environment variable SEXTANT_HTTP_TOKEN,
    /// which other users cannot see
    #[arg(long, value_name = "TOKEN")]
    http_token: Option<String>,
    /// Output format; json prints one sample and exits
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

/// The JSON output: one sample.
#[derive(Serialize)]
struct Now {
    rates: Rates,
    sessions: Vec<Session>,
    /// Why sessions are not shown.
    sessions_error: Option<String>,
    /// What `sextant status` shows.
    status: Report,
}

/// Runs `sextant top` until the user quits. Without a terminal, or with JSON output, prints a single sample.
pub(crate) async fn run(top: Top) -> Result<(), StatusError> {
    let token = top.http_token.or_else(|| std::env::var("SEXTANT_HTTP_TOKEN").ok());
    let asked = SampleTarget { meta: top.target.addresses()?, token };
    if top.output == Output::Json || !std::io::stdout().is_terminal() {
        let first = Sample::take(&asked).await?;
        tokio::time::sleep(EVERY).await;
        let now = Sample::take(&asked).await?;
        let text = match top.output {
            Output::Text => screen::as_text(&Ok(now), Some(&first)),
            Output::Json => {
                let rates = now.rates(&first);
                let Sample { report: status, sessions, refused: sessions_error, .. } = now;
                crate::target::json_text(&Now { rates, sessions, sessions_error, status })
                    .map_err(std::io::Error::from)?
            }
        };
        return Ok(writeln!(std::io::stdout(), "{text}")?);
    }
    let mut terminal = ratatui::try_init()?;
    let outcome = watch(&mut terminal, &asked).await;
    ratatui::restore();
    Ok(outcome?)
}

async fn watch(terminal: &mut DefaultTerminal, asked: &SampleTarget) -> std::io::Result<()> {
    let mut question = Poller::default();
    let (mut before, mut now) = (None, Err("asking ...".to_owned()));
    loop {
        let ask = || {
            let asked = asked.clone();
            async move { Sample::take(&asked).await.map_err(|error| error.to_string()) }
        };
        if let Some(fresh) = question.answer(EVERY, ask).await {
            before = std::mem::replace(&mut now, fresh).ok().or(before);
        }
        terminal.draw(|frame| screen::draw(frame, &now, before.as_ref()))?;
        if is_over()? {
            return Ok(());
        }
        tokio::time::sleep(KEYS).await;
    }
}

/// A request that is repeated in the background. Each result is returned once.
struct Poller<T> {
    asking: Option<JoinHandle<T>>,
    last: Option<Instant>,
}

impl<T> Default for Poller<T> {
    fn default() -> Poller<T> {
        Poller { asking: None, last: None }
    }
}

impl<T: Send + 'static> Poller<T> {
    /// Returns the latest result if one is ready, without blocking. Starts a new request once `every` has elapsed.
    async fn answer<F>(&mut self, every: Duration, ask: impl Fn() -> F) -> Option<T>
    where
        F: Future<Output = T> + Send + 'static,
    {
        let answer = match self.asking.take_if(|asking| asking.is_finished()) {
            Some(asking) => asking.await.ok(),
            None => None,
        };
        if self.asking.is_none() && self.last.is_none_or(|last| last.elapsed() >= every) {
            self.asking = Some(tokio::spawn(ask()));
            self.last = Some(Instant::now());
        }
        answer
    }
}

/// Whether a quit key was pressed.
fn is_over() -> std::io::Result<bool> {
    while event::poll(Duration::ZERO)? {
        if let Event::Key(key) = event::read()?
            && key.kind == KeyEventKind::Press
            && (matches!(key.code, KeyCode::Char('q') | KeyCode::Esc)
                || (key.code == KeyCode::Char('c') && key.modifiers.contains(KeyModifiers::CONTROL)))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

    use super::*;

    #[tokio::test]
    async fn no_answer_is_lost_whenever_it_comes() {
        let (mut question, asked) = (Poller::default(), AtomicU64::new(0));
        let mut answers = Vec::new();
        while answers.len() < 20 {
            let ask = || {
                let n = asked.fetch_add(1, Relaxed);
                async move {
                    tokio::time::sleep(Duration::from_millis(n)).await;
                    n
                }
            };
            answers.extend(question.answer(Duration::from_millis(15), ask).await);
            tokio::time::sleep(Duration::from_millis(4)).await;
        }
        assert_eq!(answers, (0..20).collect::<Vec<_>>());
    }
}
