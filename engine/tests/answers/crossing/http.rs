//! The condition `http`: repeats each query over HTTP, if a new read-only session gets the expected answer too.

use libtest_mimic::Failed;
use serde_json::{Value, json};
use sextant_testkit::web::Http;

use super::conditions::Condition;
use super::player::{Step, difference};
use super::stage::{Stage, connect};
use crate::file::Answer;

const URL: &str = "postgresql://postgres@localhost/postgres?options=-c%20search_path%3Danswers,%5C%20public";
/// The timeout ends a wait for a lock that the client's session holds.
const READER_SETTINGS: [&str; 2] = ["set transaction read only", "set lock_timeout = '1s'"];
/// The errors of a statement with parameters, which differ between the simple and the extended protocol.
const UNDEFINED_PARAMETER: &str = "42P02";

pub(super) struct OverHttp;

impl Condition for OverHttp {
    fn after(&mut self, stage: &mut Stage, step: &Step<'_>) -> Result<bool, Failed> {
        if !step.is_place {
            return Ok(false);
        }
        let mut reader = connect(stage.writer(), &[])?;
        let mut queries: Vec<&str> = stage.settings().iter().map(String::as_str).collect();
        queries.retain(|sql| {
            sextant_sql::parse(sql).is_ok_and(|all| all.len() == 1) && reader.run(sql).error.is_none()
        });
        queries.extend(READER_SETTINGS);
        reader.run(&format!("begin; {}", READER_SETTINGS.join("; ")));
        let mut answer = reader.run(&step.case.sql);
        reader.run("rollback; select pg_advisory_unlock_all()");
        let has_parameter = answer.error.as_ref().is_some_and(|error| error.starts_with(UNDEFINED_PARAMETER));
        if has_parameter || !step.workload.accepts(step.case, &answer) {
            return Ok(false);
        }
        queries.push(&step.case.sql);
        let body = json!({"queries": queries.iter().map(|sql| json!({"query": sql})).collect::<Vec<_>>()});
        let (_, response) = Http::connect(stage.processes()?.web()).sql(URL, &[], &body);
        // A response has no notices, so those of the other session stay.
        answer = Answer { notes: answer.notes, ..answer_of(&response) };
        if !step.workload.accepts(step.case, &answer) {
            stage.faults.push(difference("over HTTP: ", step.case, &answer));
        }
        Ok(true)
    }
}

fn answer_of(response: &Value) -> Answer {
    let text = |value: &Value| value.as_str().unwrap_or("-").to_owned();
    let elements = |array: &Value| array.as_array().cloned().unwrap_or_default();
    let Some(last) = elements(&response["results"]).pop() else {
        let message = text(&response["message"]);
        let error = format!("{} {}", text(&response["code"]), message.lines().next().unwrap_or_default());
        return Answer { error: Some(error), ..Answer::default() };
    };
    let mut answer = Answer::default();
    for row in elements(&last["rows"]) {
        let line = elements(&row).iter().map(text).collect::<Vec<_>>().join("|");
        answer.rows.extend(line.split('\n').map(str::to_owned));
    }
    while answer.rows.last().is_some_and(String::is_empty) {
        answer.rows.pop();
    }
    answer
}
