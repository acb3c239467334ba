//! User-defined aggregates. Each is a routine ([`crate::RoutineInfo`]) whose body lists its support functions as SQL calls, with
//! the state as `$1` followed by the arguments. Lookup, renaming and dependency checks therefore treat these functions like those
//! in any other stored expression.
//!
//! The definition is stored as JSON in `pg_proc.prosrc`. An engine that predates aggregates sees a function whose body cannot be
//! parsed.

use serde_json::json;

use crate::DeclaredType;
use crate::stored_expr::{from_stored, to_stored};

/// The definition of a user-defined aggregate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AggregateInfo {
    /// The state and support functions for ordinary aggregation.
    pub plain: AggregateFunctions,
    /// The state and support functions for moving-aggregate mode, in which rows can leave a window frame.
    pub moving: Option<AggregateFunctions>,
    /// COMBINEFUNC, SERIALFUNC and DESERIALFUNC. They are stored and displayed but never called.
    pub parts: [Option<String>; 3],
    /// The SORTOP option. It is stored and displayed but never used.
    pub sort_operator: Option<String>,
    /// For an ordered-set aggregate (WITHIN GROUP), the number of direct arguments and whether it is HYPOTHETICAL.
    pub direct: Option<(usize, bool)>,
}

/// The state type and support functions of one aggregation mode.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AggregateFunctions {
    /// The state type (STYPE), which may be polymorphic, such as `anyelement`.
    pub state: DeclaredType,
    /// The initial state (INITCOND), in the text form of the state type.
    pub initial: Option<String>,
    /// The call of the transition function (SFUNC), which adds a row to the state.
    pub transition: String,
    /// The call of the inverse transition function (MINVFUNC), which removes the oldest row from the state.
    pub inverse: Option<String>,
    /// The call of the final function (FINALFUNC), which computes the result from the state.
    pub finish: Option<String>,
    /// The FINALFUNC_MODIFY option, as its `aggfinalmodify` letter.
    pub modify: String,
    /// The estimated state size (SSPACE).
    pub space: i32,
}

/// The stored form of [`AggregateFunctions`], with the state type as an OID.
type StoredSteps = (u32, Option<String>, String, Option<String>, Option<String>, String, i32);

impl AggregateFunctions {
    fn stored(&self) -> StoredSteps {
        let text = |text: &Option<String>| text.as_deref().map(to_stored);
        let (transition, modify) = (to_stored(&self.transition), self.modify.clone());
        let (inverse, finish) = (text(&self.inverse), text(&self.finish));
        (self.state.oid, self.initial.clone(), transition, inverse, finish, modify, self.space)
    }

    fn read(stored: StoredSteps, declared: &dyn Fn(u32) -> DeclaredType) -> AggregateFunctions {
        let (state, initial, transition, inverse, finish, modify, space) = stored;
        let text = |text: Option<String>| text.as_deref().map(from_stored);
        AggregateFunctions {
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
    /// Serializes the definition as JSON for `prosrc`.
    pub fn to_json(&self) -> String {
        let moving = self.moving.as_ref().map(AggregateFunctions::stored);
        let (plain, parts) = (self.plain.stored(), &self.parts);
        match self.direct {
            None => json!([plain, moving, parts, self.sort_operator]).to_string(),
            Some(direct) => json!([plain, moving, parts, self.sort_operator, direct]).to_string(),
        }
    }

    pub fn from_json(text: &str, declared: &dyn Fn(u32) -> DeclaredType) -> Option<AggregateInfo> {
        type Stored = (StoredSteps, Option<StoredSteps>, [Option<String>; 3], Option<String>);
        type Ordered = (StoredSteps, Option<StoredSteps>, [Option<String>; 3], Option<String>, (usize, bool));
        let ((plain, moving, parts, sort_operator), direct): (Stored, _) = match serde_json::from_str(text) {
            Ok(stored) => (stored, None),
            Err(_) => {
                let (plain, moving, parts, operator, direct): Ordered = serde_json::from_str(text).ok()?;
                ((plain, moving, parts, operator), Some(direct))
            }
        };
        let moving = moving.map(|moving| AggregateFunctions::read(moving, declared));
        Some(AggregateInfo {
            plain: AggregateFunctions::read(plain, declared),
            moving,
            parts,
            sort_operator,
            direct,
        })
    }

    /// Returns the ordinary mode, followed by the moving-aggregate mode if there is one.
    pub fn modes(&self) -> impl Iterator<Item = &AggregateFunctions> {
        std::iter::once(&self.plain).chain(&self.moving)
    }

    /// Returns the SQL text of all support function calls.
    pub fn expression_texts(&self) -> impl Iterator<Item = &str> {
        self.modes()
            .flat_map(AggregateFunctions::texts)
            .chain(self.parts.iter().flatten().map(String::as_str))
    }
}
