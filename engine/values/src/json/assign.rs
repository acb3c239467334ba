//! jsonb subscript assignment, such as `j['a'][0] = value`, which creates any missing part of the path.

use super::edit::index;
use super::{Json, Node};
use crate::{Datum, SqlError, SqlResult, sqlstate};

/// The maximum number of null elements used as padding when assigning past the end of an array.
const GAP_MAX: usize = 1_000_000;

/// Returns the value of `j` after `j[...] = new`. A NULL `j` starts as an array if the path begins with a number, and as an object
/// otherwise. A SQL NULL `new` is stored as JSON null.
pub fn assign_subscript(
    j: &Datum,
    path: &[Option<String>],
    begins_with_number: bool,
    new: &Datum,
) -> SqlResult<Datum> {
    let path: Vec<&str> = path.iter().map(Option::as_deref).collect::<Option<_>>().ok_or_else(|| {
        SqlError::new(sqlstate::NULL_NOT_ALLOWED, "jsonb subscript in assignment must not be null")
    })?;
    let new = root(new).unwrap_or(Json::Null);
    let changed = match (root(j), path.split_first()) {
        (Some(json), _) => at(json, &path, 0, new)?,
        (None, Some(_)) if begins_with_number => in_array(Vec::new(), &path, 0, new)?,
        (None, Some((first, rest))) => Node::Object(vec![((*first).into(), build_missing_path(rest, new)?)]),
        (None, None) => new.into(),
    };
    changed.encode().map(Datum::Jsonb)
}

fn root(datum: &Datum) -> Option<Json<'_>> {
    match datum {
        Datum::Jsonb(json) => Some(json.root()),
        _ => None,
    }
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn at<'a>(json: Json<'a>, path: &[&'a str], level: usize, new: Json<'a>) -> SqlResult<Node<'a>> {
    let Some(step) = path.get(level) else { return Ok(new.into()) };
    match json {
        Json::Object(members) => {
            let inner = match members.get(step) {
                Some(found) => at(found, path, level + 1, new)?,
                None => build_missing_path(&path[level + 1..], new)?,
            };
            let others = members.iter().map(|(key, value)| (key.into(), value.into()));
            // The new member replaces the old one, because the last duplicate key wins.
            Ok(Node::Object(others.chain([((*step).into(), inner)]).collect()))
        }
        Json::Array(items) => {
            let n = index(step, level)?;
            let place = if n < 0 { i64::from(n) + items.len() as i64 } else { i64::from(n) };
            let mut kept: Vec<Node<'a>> = items.iter().map(Node::from).collect();
            match usize::try_from(place).ok().and_then(|place| Some((place, items.get(place)?))) {
                Some((place, item)) => {
                    kept[place] = at(item, path, level + 1, new)?;
                    Ok(Node::Array(kept))
                }
                None => in_array(kept, path, level, new),
            }
        }
        _ => {
            let detail = "The path assumes key is a composite object, but it is a scalar value.";
            Err(invalid("cannot replace existing key").detail(detail))
        }
    }
}

/// Assigns to an index past the end of an array.
fn in_array<'a>(
    mut items: Vec<Node<'a>>,
    path: &[&'a str],
    level: usize,
    new: Json<'a>,
) -> SqlResult<Node<'a>> {
    let n = index(path[level], level)?;
    let Ok(place) = usize::try_from(n) else {
        return Err(invalid(format!("path element at position {} is out of range: {n}", level + 1)));
    };
    let new = build_missing_path(&path[level + 1..], new)?;
    pad_and_push(&mut items, place, new)?;
    Ok(Node::Array(items))
}

/// Builds the missing containers along `path`: an array for each integer step and an object for any other.
fn build_missing_path<'a>(path: &[&'a str], new: Json<'a>) -> SqlResult<Node<'a>> {
    path.iter().rev().try_fold(Node::from(new), |inner, step| match step.parse::<i32>() {
        Ok(n) => {
            let mut items = Vec::new();
            pad_and_push(&mut items, usize::try_from(n).unwrap_or(0), inner)?;
            Ok(Node::Array(items))
        }
        Err(_) => Ok(Node::Object(vec![((*step).into(), inner)])),
    })
}

/// Pads the array with nulls up to index `place`, then appends `new`.
fn pad_and_push<'a>(items: &mut Vec<Node<'a>>, place: usize, new: Node<'a>) -> SqlResult<()> {
    let gap = place.saturating_sub(items.len());
    if gap > GAP_MAX {
        let message =
            format!("jsonb subscript {place} is more than {GAP_MAX} elements past the end of the array");
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message));
    }
    items.extend((0..gap).map(|_| Node::from(Json::Null)));
    items.push(new);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{FormatContext, SqlType, decode_text, oids};

    /// The expected results come from PostgreSQL 15.
    #[test]
    fn what_is_missing_on_the_way_is_made() {
        let json = |text: &str| {
            decode_text(text, SqlType::from_oid_unchecked(oids::JSONB), &FormatContext::default())
                .expect("valid")
        };
        for (j, path, new, wanted) in [
            ("{}", &["a"][..], "1", r#"{"a": 1}"#),
            (r#"{"a": 1, "b": 2}"#, &["a"], "[]", r#"{"a": [], "b": 2}"#),
            (r#"{"a": {"x": 1}}"#, &["a", "y", "z"], "2", r#"{"a": {"x": 1, "y": {"z": 2}}}"#),
            ("{}", &["d", "2"], "3", r#"{"d": [null, null, 3]}"#),
            ("[1, 2]", &["-1"], "9", "[1, 9]"),
            ("[1]", &["3", "b"], "true", r#"[1, null, null, {"b": true}]"#),
        ] {
            let path: Vec<Option<String>> = path.iter().map(|step| Some((*step).to_owned())).collect();
            assert_eq!(
                assign_subscript(&json(j), &path, false, &json(new)),
                Ok(json(wanted)),
                "{j} {path:?}"
            );
        }
        let one = [Some("1".to_owned())];
        assert_eq!(assign_subscript(&Datum::Null, &one, true, &Datum::Null), Ok(json("[null, null]")));
        assert_eq!(assign_subscript(&Datum::Null, &one, false, &json("5")), Ok(json(r#"{"1": 5}"#)));
        for (j, step, code) in [
            ("3", Some("a"), "22023"),
            ("[]", Some("-1"), "22023"),
            ("[]", Some("a"), "22P02"),
            ("[]", None, "22004"),
            ("[]", Some("2000000000"), "54000"),
        ] {
            let error =
                assign_subscript(&json(j), &[step.map(str::to_owned)], false, &Datum::Null).unwrap_err();
            assert_eq!(error.sqlstate, code, "{j}[{step:?}]");
        }
    }
}
