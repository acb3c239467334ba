//! Aggregates that users made. Each is a routine ([`crate::RoutineInfo`]) whose body says how it works: with functions, written as calls
//! over `$1`, the state, and the arguments behind it. So they are found, renamed and missed as the functions in any kept text.
//!
//! `pg_proc` keeps it in `prosrc`, as JSON. An engine from before there were any takes it for a function whose body cannot be read.

use serde_json::json;

use crate::DeclaredType;
use crate::stored_expr::{from_stored, to_stored};

/// How an aggregate works.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AggregateInfo {
    /// How it takes all rows of a group.
    pub plain: Steps,
    /// How it takes rows that leave a window's frame again, if it can do so.
    pub moving: Option<Steps>,
    /// COMBINEFUNC, SERIALFUNC, DESERIALFUNC: kept and shown.
    pub parts: [Option<String>; 3],
    /// SORTOP: kept and shown.
    pub sort_operator: Option<String>,
    /// Of one that is called WITHIN GROUP: how many arguments are the same for a whole group, and whether it is HYPOTHETICAL.
    pub direct: Option<(usize, bool)>,
}

/// A state, and what is done with it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Steps {
    /// STYPE, which may be `anyelement` or its kin.
    pub state: DeclaredType,
    /// INITCOND: what it is at first, as text of that type.
    pub initial: Option<String>,
    /// SFUNC: the state after another row.
    pub transition: String,
    /// MINVFUNC: the state without its first row.
    pub inverse: Option<String>,
    /// FINALFUNC: what the state comes to.
    pub finish: Option<String>,
    /// FINALFUNC_MODIFY, as `aggfinalmodify` has it.
    pub modify: String,
    /// SSPACE.
    pub space: i32,
}

/// What is kept of [`Steps`]: a type by its OID.
type StoredSteps = (u32, Option<String>, String, Option<String>, Option<String>, String, i32);

impl Steps {
    fn stored(&self) -> StoredSteps {
        let text = |text: &Option<String>| text.as_deref().map(to_stored);
        let (transition, modify) = (to_stored(&self.transition), self.modify.clone());
        let (inverse, finish) = (text(&self.inverse), text(&self.finish));
        (self.state.oid, self.initial.clone(), transition, inverse, finish, modify, self.space)
    }

    fn read(stored: StoredSteps, declared: &dyn Fn(u32) -> DeclaredType) -> Steps {
        let (state, initial, transition, inverse, finish, modify, space) = stored;
        let text = |text: Option<String>| text.as_deref().map(from_stored);
        Steps {
            state: declared(state),
            initial,
            transition: from_stored(&transition),
            inverse: text(inverse),
            finish: text(finish),
            modify,
            space,
        }
    }

    fn texts(&self) -> impl Iterator<Item = &str> {
        [Some(&self.transition), self.inverse.as_ref(), self.finish.as_ref()]
            .into_iter()
            .flatten()
            .map(String::as_str)
    }
}

impl AggregateInfo {
    /// What is kept of it.
    pub fn stored(&self) -> String {
        let moving = self.moving.as_ref().map(Steps::stored);
        let (plain, parts) = (self.plain.stored(), &self.parts);
        match self.direct {
            None => json!([plain, moving, parts, self.sort_operator]).to_string(),
            Some(direct) => json!([plain, moving, parts, self.sort_operator, direct]).to_string(),
        }
    }

    pub fn read(text: &str, declared: &dyn Fn(u32) -> DeclaredType) -> Option<AggregateInfo> {
        type Stored = (StoredSteps, Option<StoredSteps>, [Option<String>; 3], Option<String>);
        type Ordered = (StoredSteps, Option<StoredSteps>, [Option<String>; 3], Option<String>, (usize, bool));
        let ((plain, moving, parts, sort_operator), direct): (Stored, _) = match serde_json::from_str(text) {
            Ok(stored) => (stored, None),
            Err(_) => {
                let (plain, moving, parts, operator, direct): Ordered = serde_json::from_str(text).ok()?;
                ((plain, moving, parts, operator), Some(direct))
            }
        };
        let moving = moving.map(|moving| Steps::read(moving, declared));
        Some(AggregateInfo { plain: Steps::read(plain, declared), moving, parts, sort_operator, direct })
    }

    /// Both ways that it may go.
    pub fn steps(&self) -> impl Iterator<Item = &Steps> {
        std::iter::once(&self.plain).chain(&self.moving)
    }

    /// The calls that it is made of.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.steps().flat_map(Steps::texts).chain(self.parts.iter().flatten().map(String::as_str))
    }
}
