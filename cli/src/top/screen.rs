//! Draws the screen of `sextant top`.

use ratatui::Frame;
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Modifier, Style, Stylize};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Row, Table, Widget, Wrap};
use sextant_node::units::Since;

use super::sample::{Sample, Session};
use crate::status::report::{Node, Report};
use crate::table::bytes;

/// Maximum number of screen lines for problems.
const PROBLEM_LINES_MAX: u16 = 6;

/// Draws the newest sample, or the error from taking it. Rates are computed since the sample `before`.
pub(super) fn draw(frame: &mut Frame<'_>, now: &Result<Sample, String>, before: Option<&Sample>) {
    paint(frame.area(), frame.buffer_mut(), now, before);
}

/// Renders the screen as plain text, 160 columns wide, for output to a pipe.
pub(super) fn as_text(now: &Result<Sample, String>, before: Option<&Sample>) -> String {
    let area = Rect::new(0, 0, 160, 50);
    let mut buffer = Buffer::empty(area);
    paint(area, &mut buffer, now, before);
    let rows = (0..area.height).map(|y| (0..area.width).map(|x| buffer[(x, y)].symbol()).collect::<String>());
    rows.map(|row| row.trim_end().to_owned()).collect::<Vec<_>>().join("\n").trim_end().to_owned()
}

fn paint(area: Rect, buffer: &mut Buffer, now: &Result<Sample, String>, before: Option<&Sample>) {
    let sample = match now {
        Ok(sample) => sample,
        Err(why) => return Paragraph::new(why.as_str()).wrap(Wrap { trim: true }).render(area, buffer),
    };
    let report = &sample.report;
    let problems = u16::try_from(report.problems.len()).unwrap_or(u16::MAX).min(PROBLEM_LINES_MAX);
    let nodes = u16::try_from(report.nodes.len()).unwrap_or(u16::MAX).saturating_add(2).min(area.height / 2);
    let [head, rates, wrong, storage, sessions] = Layout::vertical([
        Constraint::Length(1),
        Constraint::Length(2),
        Constraint::Length(problems),
        Constraint::Length(nodes),
        Constraint::Fill(1),
    ])
    .areas(area);
    heading(report).render(head, buffer);
    figures(sample, before).render(rates, buffer);
    let lines = report.problems.iter().map(|problem| Line::from(problem.to_string()).fg(Color::Red));
    Paragraph::new(lines.collect::<Vec<_>>()).render(wrong, buffer);
    Widget::render(node_table(&report.nodes), storage, buffer);
    match &sample.refused {
        Some(why) => {
            Paragraph::new(format!("sessions: {why}")).wrap(Wrap { trim: true }).render(sessions, buffer)
        }
        None => Widget::render(session_table(&sample.sessions), sessions, buffer),
    }
}

fn heading(report: &Report) -> Line<'static> {
    let volumes = report.volumes.iter().map(|volume| match &volume.writer {
        Some(writer) => format!("{} by {}, epoch {}", volume.name, writer.instance, writer.epoch),
        None => format!("{}, no engine", volume.name),
    });
    let volumes = volumes.collect::<Vec<_>>().join("; ");
    Line::from(vec![Span::from("sextant").bold(), Span::from(format!("  {volumes}  (press q to quit)"))])
}

fn figures(sample: &Sample, before: Option<&Sample>) -> Line<'static> {
    let Some(before) = before else { return Line::from("rates appear after the next refresh") };
    let rates = sample.rates(before);
    Line::from(format!(
        "{:.0} statements/s   {:.0} errors/s   {:.0} commits/s averaging {:.1} ms   log {}/s   oldest commit waits {:.1} s",
        rates.statements_per_s,
        rates.errors_per_s,
        rates.commits_per_s,
        rates.commit_ms,
        bytes(rates.log_bytes_per_s as u64),
        rates.oldest_commit_wait_s,
    ))
}

fn header<const N: usize>(names: [&'static str; N]) -> Row<'static> {
    Row::new(names).style(Style::new().add_modifier(Modifier::REVERSED))
}

fn node_table(nodes: &[Node]) -> Table<'static> {
    let row = |node: &Node| {
        let (state, colour) = match (node.alive, node.takes_log) {
            (false, _) => (format!("silent{}", Since(node.silent_s)), Color::Red),
            (true, Some(false)) => ("rejects log writes".to_owned(), Color::Yellow),
            (true, _) => ("up".to_owned(), Color::Green),
        };
        let space =
            node.space.map(|space| format!("{} / {}", bytes(space.log_bytes), bytes(space.page_bytes)));
        let free = node.disk.map(|disk| bytes(disk.free_bytes));
        Row::new([
            Span::from(node.id.to_string()),
            Span::from(node.az.to_string()),
            Span::from(node.address.to_string()),
            Span::from(state).fg(colour),
            Span::from(space.unwrap_or_default()),
            Span::from(free.unwrap_or_default()),
        ])
    };
    let widths = [6, 4, 22, 18, 20, 10].map(Constraint::Length);
    Table::new(nodes.iter().map(row), widths).header(header([
        "NODE",
        "AZ",
        "ADDRESS",
        "STATE",
        "LOG / PAGES",
        "FREE",
    ]))
}

fn session_table(sessions: &[Session]) -> Table<'static> {
    let row = |session: &Session| {
        // Line breaks and control characters in a statement would corrupt the display.
        let query =
            session.query.as_deref().unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" ");
        let open = session.transaction_s.map(|open| format!("{open:.1} s")).unwrap_or_default();
        let cells = [
            session.pid.to_string(),
            session.user.clone(),
            session.client.clone().unwrap_or_default(),
            session.state.clone(),
            format!("{:.1} s", session.state_s),
            open,
            session.locks.to_string(),
            query,
        ];
        Row::new(cells.map(|cell| crate::table::printable(&cell)))
    };
    let widths = [6, 10, 21, 19, 9, 9, 5].map(Constraint::Length).into_iter().chain([Constraint::Fill(1)]);
    Table::new(sessions.iter().map(row), widths).header(header([
        "PID",
        "USER",
        "CLIENT",
        "STATE",
        "FOR",
        "OPEN",
        "LOCKS",
        "STATEMENT",
    ]))
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::super::sample::Counts;
    use super::*;
    use crate::status::samples;

    #[test]
    fn a_screen_shows_rates_nodes_and_statements() {
        let sample = |at, statements, sessions| Sample {
            at,
            report: samples::report().with_problems(),
            counts: Counts { statements, ..Counts::default() },
            sessions,
            refused: None,
        };
        let session = Session {
            pid: 7,
            user: "ann".to_owned(),
            client: Some("10.0.0.9:4000".to_owned()),
            state: "active".to_owned(),
            state_s: 1.25,
            transaction_s: Some(1.25),
            locks: 0,
            query: Some("SELECT 1,\n\t\u{1b}[2J 2".to_owned()),
        };
        let start = Instant::now();
        let before = sample(start, 100.0, Vec::new());
        let now = Ok(sample(start + Duration::from_secs(2), 300.0, vec![session]));
        let screen = as_text(&now, Some(&before));
        for part in [
            "main by engine-1, epoch 3",
            "100 statements/s",
            "127.0.0.1:5460",
            "SELECT 1, \\u{1b}[2J 2",
            "10.0.0.9:4000",
        ] {
            assert!(screen.contains(part), "{part} in\n{screen}");
        }
        assert!(as_text(&Err("no metadata leader".to_owned()), None).contains("no metadata leader"));
    }
}
