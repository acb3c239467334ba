//! The answer of `GET /load/FROM/TO`: a span of the load history as JSON, for the console's chart.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use sextant_sql::load_history::{LoadPeriod, LoadSummary, SampledStatement, Wait};

/// The longest span, in seconds.
const SPAN_MAX: i64 = 7 * 86_400;

/// Reports the seconds `from..to`. A time that is not positive counts from `now`, so that a caller needs no clock.
pub(crate) fn report(periods: &[LoadPeriod], now: i64, span: (i64, i64)) -> Result<Value, &'static str> {
    let [from, to] = [span.0, span.1].map(|time| if time > 0 { time.min(now) } else { (now + time).max(0) });
    if !(1..=SPAN_MAX).contains(&(to - from)) {
        return Err("the period must begin in the past, and last from one second to seven days");
    }
    let summary = LoadSummary::of(periods, from, to);
    let bars = summary.bars.iter().map(|bar| json!({ "start": bar.start, "waits": by_name(&bar.waits) }));
    let statements = summary.statements.iter().map(|share| {
        json!({ "sessions": share.sessions, "waits": by_name(&share.waits), "statement": statement(share.of) })
    });
    let blockers = summary.blockers.iter().map(|share| {
        let (blocker, sessions) = (share.of, share.sessions);
        let statement = statement(blocker.statement.as_ref());
        json!({ "sessions": sessions, "pid": blocker.pid, "state": blocker.state, "statement": statement })
    });
    Ok(json!({
        "from": from,
        "to": to,
        "bar_s": summary.bar_seconds,
        "bars": bars.collect::<Value>(),
        "statements": statements.collect::<Value>(),
        "blockers": blockers.collect::<Value>(),
    }))
}

fn by_name(waits: &BTreeMap<Wait, f64>) -> BTreeMap<String, f64> {
    let name = |wait: &Wait| wait.map_or_else(|| "CPU".to_owned(), |(kind, name)| format!("{kind}:{name}"));
    waits.iter().map(|(wait, sessions)| (name(wait), *sessions)).collect()
}

fn statement(statement: Option<&SampledStatement>) -> Value {
    statement.map_or(Value::Null, |SampledStatement { database, user, application, query, .. }| {
        json!({ "database": database, "user": user, "application": application, "query": query })
    })
}
