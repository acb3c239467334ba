//! Decides whether two texts spell the same definition.
//!
//! Versions and products print one expression differently, and parsing a printed expression can change how it is printed.
//! So one server creates a temporary object from each text and prints it again, until the texts meet or stop changing.

use super::{Mismatch, Object, Pair, Way};
use crate::error::Result;
use crate::schema::Effects;
use crate::server::Server;

/// Texts stop changing after two rounds.
const ROUNDS_MAX: usize = 3;

/// The spellings that are known for the attribute of one mismatch.
struct Spellings<'a> {
    position: usize,
    object: &'a Object,
    label: &'a str,
    /// Those of the source and of the target. Each is the result of reparsing the one before it.
    sides: [Vec<String>; 2],
    is_final: [bool; 2],
}

impl Spellings<'_> {
    fn meet(&self) -> bool {
        self.sides[0].iter().any(|text| self.sides[1].contains(text))
    }
}

fn is_expression(label: &str) -> bool {
    matches!(label, "default" | "generation" | "condition" | "check" | "expressions")
}

/// Whether the attribute with this label is printed from a tree.
pub(super) fn is_reparsed(label: &str) -> bool {
    is_expression(label)
        || matches!(
            label,
            "query" | "keys" | "exclusion" | "partition key" | "action" | "arguments" | "SQL body"
        )
}

/// Returns the text to start from. Expressions are wrapped in a query.
fn first_spelling(object: &Object, label: &str, text: &str) -> String {
    match object.scope.as_str() {
        _ if !is_expression(label) => text.to_owned(),
        "" => format!("SELECT ROW({text}) IS NULL AS probe"),
        scope => format!("SELECT ROW({text}) IS NULL AS probe FROM {scope}"),
    }
}

/// Returns statements that select the server's spelling of `text`.
fn reparsing(object: &Object, label: &str, text: &str) -> Option<String> {
    const PROBE: &str = "'pg_temp.probe'::regclass";
    const ROUTINE: &str = "FROM pg_proc WHERE pronamespace = pg_my_temp_schema()";
    let table = format!("CREATE TEMP TABLE probe (LIKE {})", object.scope);
    let routine = |arguments: &str| match object.attribute("result") {
        "" => format!("CREATE PROCEDURE pg_temp.{}({arguments})", object.scope),
        result => format!("CREATE FUNCTION pg_temp.{}({arguments}) RETURNS {result}", object.scope),
    };
    Some(match label {
        _ if label == "query" || is_expression(label) => {
            format!("CREATE TEMP VIEW probe AS {text}; SELECT pg_get_viewdef({PROBE})")
        }
        "keys" => format!(
            "{table}; CREATE INDEX probe_keys ON pg_temp.probe {text};
             SELECT substring(pg_get_indexdef('pg_temp.probe_keys'::regclass) FROM 'USING .*')"
        ),
        "exclusion" => format!(
            "{table}; ALTER TABLE pg_temp.probe ADD {text};
             SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = {PROBE} AND contype = 'x'"
        ),
        "partition key" => format!("{table} PARTITION BY {text}; SELECT pg_get_partkeydef({PROBE})"),
        "action" => format!(
            "{table}; CREATE RULE action AS ON {} TO pg_temp.probe {text};
             SELECT substring(pg_get_ruledef(oid) FROM 'probe(.*)') FROM pg_rewrite WHERE ev_class = {PROBE}",
            object.attribute("event")
        ),
        "arguments" => format!(
            "{} LANGUAGE plpgsql AS 'BEGIN END'; SELECT pg_get_function_arguments(oid) {ROUTINE}",
            routine(text)
        ),
        "SQL body" => format!(
            "{} LANGUAGE sql {text}; SELECT pg_get_function_sqlbody(oid) {ROUTINE}",
            routine(object.attribute("arguments"))
        ),
        _ => return None,
    })
}

fn spellings<'a>(pair: Pair<'a>, position: usize, mismatch: &'a Mismatch) -> Option<Spellings<'a>> {
    let Way::Attribute(label) = &mismatch.way else { return None };
    let (object, values) = (pair.source.get(&mismatch.object)?, pair.values(&mismatch.object, label));
    if !is_reparsed(label) || values.contains(&"") {
        return None;
    }
    let sides = values.map(|text| vec![first_spelling(object, label, text)]);
    Some(Spellings { position, object, label, sides, is_final: [false; 2] })
}

impl Server {
    /// Removes the mismatches whose texts mean the same to this server. The caller must roll back the open transaction.
    pub(crate) async fn remove_respellings(
        &mut self,
        pair: Pair<'_>,
        mismatches: &mut Vec<Mismatch>,
    ) -> Result<()> {
        let mut all: Vec<Spellings<'_>> =
            mismatches.iter().enumerate().filter_map(|(n, one)| spellings(pair, n, one)).collect();
        if all.is_empty() || !self.silence_event_triggers().await? {
            return Ok(());
        }
        self.query("SET LOCAL lock_timeout = '10s'; SET LOCAL check_function_bodies = off").await?;
        for side in [0, 1].repeat(ROUNDS_MAX) {
            let open = all.iter_mut().filter(|one| !one.is_final[side] && !one.meet());
            let (statements, open): (Vec<String>, Vec<_>) = open
                .filter_map(|one| Some((reparsing(one.object, one.label, one.sides[side].last()?)?, one)))
                .unzip();
            for (one, outcome) in open.into_iter().zip(self.attempt_each(&statements, Effects::Undone).await?)
            {
                match outcome {
                    Ok(text) if !text.is_empty() && !one.sides[side].contains(&text) => {
                        one.sides[side].push(text)
                    }
                    _ => one.is_final[side] = true,
                }
            }
        }
        let mut is_kept = vec![true; mismatches.len()];
        all.into_iter().for_each(|one| is_kept[one.position] = !one.meet());
        let mut is_kept = is_kept.into_iter();
        mismatches.retain(|_| is_kept.next().unwrap_or(true));
        Ok(())
    }
}
