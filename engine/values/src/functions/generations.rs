//! Keeps a new overload of a built-in function from taking over the calls of an earlier one.
//!
//! A stored definition names a built-in function, and its call is resolved each time it is bound. So each
//! overload has a *generation*, and a call sees a later generation only if the earlier ones cannot resolve
//! it.

use std::collections::{BTreeSet, HashMap};

use super::Function;
use super::resolve::{ResolvedBuiltin, resolve};
use crate::SqlType;

/// For each name with overloads of several generations, those that existed before each addition, oldest
/// first.
#[derive(Debug)]
pub struct EarlierOverloads<Run>(HashMap<&'static str, Vec<Vec<Function<Run>>>>);

impl<Run: Clone> EarlierOverloads<Run> {
    /// Collects them from the present overloads. `generation` takes a name and the parameter types.
    #[must_use]
    pub fn new(
        by_name: &HashMap<&'static str, Vec<Function<Run>>>,
        generation: fn(&str, &[SqlType]) -> usize,
    ) -> Self {
        let mut earlier: HashMap<_, Vec<Vec<Function<Run>>>> = HashMap::new();
        for (name, all) in by_name.iter().filter(|(_, all)| all.len() > 1 && !all[0].is_operator()) {
            let generations: BTreeSet<usize> = all.iter().map(|one| generation(name, one.args)).collect();
            for added in generations.into_iter().skip(1) {
                let before = all.iter().filter(|one| generation(name, one.args) < added);
                earlier.entry(*name).or_default().push(before.cloned().collect());
            }
        }
        EarlierOverloads(earlier)
    }

    /// Resolves a call as it was resolved before the latest overloads were added, if it was valid then.
    #[must_use]
    pub fn resolve(&self, name: &str, given: &[SqlType]) -> Option<ResolvedBuiltin<'_, Run>> {
        self.0.get(name)?.iter().find_map(|overloads| resolve(overloads, given).ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::function;

    #[test]
    fn a_later_overload_gets_only_the_calls_that_were_invalid() {
        let all: Vec<Function<&'static str>> = vec![
            function!("f", [FLOAT8] -> FLOAT8, "released"),
            function!("f", [INT4] -> INT4, "closer"),
            function!("f", [BOOL] -> BOOL, "new"),
        ];
        assert_eq!(resolve(&all, &[SqlType::INT4]).unwrap().function.run, "closer");
        let earlier = EarlierOverloads::new(&HashMap::from([("f", all)]), |_, args| {
            usize::from(args[0] != SqlType::FLOAT8)
        });
        let chosen = |ty: SqlType| earlier.resolve("f", &[ty]).map(|call| call.function.run);
        assert_eq!(chosen(SqlType::INT4), Some("released"));
        assert_eq!(chosen(SqlType::UNKNOWN), Some("released"));
        assert_eq!(chosen(SqlType::BOOL), None);
    }
}
