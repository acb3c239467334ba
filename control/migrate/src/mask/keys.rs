//! Keeps foreign and unique keys valid: a referencing column gets the fate of the referenced one, and a rule that would break a key
//! is a problem.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::ForeignKey;
use super::plan::{Fate, KeptBecause, Origin, Place, Plan};
use super::rule::Rule;

/// One column of a foreign key, in its table or in a partition or child of that.
struct Link<'a> {
    key: &'a ForeignKey,
    own: Place,
    referenced: Place,
}

/// Returns the links of each key in the tree of tables below the one that `top` gives for the key's own.
fn links<'a>(
    keys: &'a [ForeignKey],
    children: &BTreeMap<u32, Vec<u32>>,
    top: impl Fn(u32) -> u32,
) -> Vec<Link<'a>> {
    let (mut all, mut seen) = (Vec::new(), BTreeSet::new());
    // The partitions of one table often have the same key each.
    for key in keys.iter().filter(|key| seen.insert((top(key.table), key.referenced, &key.columns))) {
        let mut tables = vec![top(key.table)];
        while let Some(table) = tables.pop() {
            tables.extend(children.get(&table).into_iter().flatten());
            all.extend(key.columns.iter().map(|(own, referenced)| Link {
                key,
                own: (table, own.clone()),
                referenced: (key.referenced, referenced.clone()),
            }));
        }
    }
    all
}

impl Plan {
    fn children(&self) -> BTreeMap<u32, Vec<u32>> {
        let mut children = BTreeMap::<u32, Vec<u32>>::new();
        for (oid, table) in &self.facts.tables {
            table.parents.iter().for_each(|parent| children.entry(*parent).or_default().push(*oid));
        }
        children
    }

    fn root_of(&self, table: u32) -> u32 {
        let parent = |oid: &u32| {
            self.facts.tables.get(oid).filter(|table| table.is_partition)?.parents.first().copied()
        };
        std::iter::successors(Some(table), parent).last().unwrap_or(table)
    }

    /// Whether a column is generated from one that is masked.
    fn is_computed_from_masked(&self, place: &Place) -> bool {
        let inputs = self.column(place).and_then(|column| column.generated_from.as_ref());
        inputs.into_iter().flatten().any(|name| self.rule(place.0, name).is_some())
    }

    /// Returns the rule with which a referencing column gets the values of the masked column that it references, or why there is none.
    fn translated(&self, rule: &Rule, key: &ForeignKey) -> Result<Rule, &'static str> {
        let own_name =
            |name: &String| key.columns.iter().find(|(_, referenced)| referenced == name).map(|(own, _)| own);
        if !rule.functions.is_disjoint(&self.facts.random_functions) {
            return Err("its rule is random");
        }
        let renamed = rule.renamed(&|name| own_name(&name).cloned().unwrap_or(name));
        renamed
            .filter(|_| rule.columns.iter().all(|name| own_name(name).is_some()))
            .ok_or("its rule reads a column outside that key")
    }

    /// Returns the fate that a referencing column takes over, if it has no other yet.
    fn inherited(&self, Link { key, own, referenced }: &Link<'_>, masks: bool) -> Option<Fate> {
        match (self.fates.get(referenced)?, self.fates.get(own)?) {
            (Fate::Masked(rule, origin), own) if masks => {
                let rule = self.translated(rule, key).ok()?;
                let is_free = match own {
                    Fate::Unlabelled | Fate::Kept(KeptBecause::Type) => true,
                    Fate::Masked(labelled, None) => *labelled == rule,
                    _ => false,
                };
                let first = || Origin {
                    name: self.name_of(referenced),
                    cast: self.column(referenced).and_then(|of| of.cast()),
                };
                is_free.then(|| Fate::Masked(rule, Some(origin.clone().unwrap_or_else(first))))
            }
            (Fate::Kept(_), Fate::Unlabelled) if !masks => {
                Some(Fate::Kept(KeptBecause::Reference(self.name_of(referenced))))
            }
            _ => None,
        }
    }

    /// Passes fates along chains of foreign keys. Rules go first, because a number counts as kept only if it gets none.
    pub(super) fn follow_foreign_keys(&mut self) {
        let (keys, children) = (&self.facts.foreign_keys, self.children());
        let direct = links(keys, &children, |table| table);
        // A key on one partition says what the column means in the others too, unless they have their own.
        let declared: BTreeSet<&Place> = direct.iter().map(|link| &link.own).collect();
        let mut implied = links(keys, &children, |table| self.root_of(table));
        implied.retain(|link| !declared.contains(&link.own));
        for (masks, implied) in [(true, &implied[..]), (false, &[])] {
            let mut has_changed = true;
            while std::mem::take(&mut has_changed) {
                for link in direct.iter().chain(implied) {
                    if let Some(fate) = self.inherited(link, masks) {
                        self.fates.insert(link.own.clone(), fate);
                        has_changed = true;
                    }
                }
            }
        }
    }

    pub(super) fn check_foreign_keys(&mut self) {
        let links = links(&self.facts.foreign_keys, &self.children(), |table| table);
        let own = links.iter().filter(|link| link.own.0 == link.key.table || !self.is_like_parent(&link.own));
        let problems: Vec<String> = own.filter_map(|link| self.problem_of(link)).collect();
        self.problems.extend(problems);
    }

    fn problem_of(&self, Link { key, own, referenced }: &Link<'_>) -> Option<String> {
        let (own_rule, name) = (self.rule(own.0, &own.1), &key.name);
        let is_left_behind = self.is_computed_from_masked(referenced) && !self.is_computed_from_masked(own);
        let (own, fate, referenced) =
            (self.name_of(own), self.fates.get(referenced)?, self.name_of(referenced));
        match (fate, own_rule) {
            (_, Some(rule)) if rule.is_null => None,
            (Fate::Masked(rule, _), _) => match self.translated(rule, key) {
                Ok(rule) if own_rule == Some(&rule) => None,
                Ok(_) => Some(format!(
                    "{own} references the masked column {referenced} in the foreign key {name}, but would get other values. Remove \
                     its label, so that it follows that column"
                )),
                Err(why) => Some(format!(
                    "{referenced} is referenced by the foreign key {name}, but {why}. Compute it from its own value, as \
                     anon.pseudo_email and anon.hash do"
                )),
            },
            (Fate::Generated, None) if is_left_behind => Some(format!(
                "{own} references {referenced} in the foreign key {name}, and that column is generated from a masked one. Give it a \
                 rule with the same results, or NULL"
            )),
            (Fate::Kept(_), Some(rule)) if !rule.is_constant() => Some(format!(
                "{own} is masked, but the foreign key {name} references {referenced}, which is not. Put the rule on that column instead"
            )),
            _ => None,
        }
    }

    /// Refuses the keys that are certain to collide. For the others, the build of the index decides.
    pub(super) fn check_unique_keys(&mut self) {
        for key in &self.facts.unique_keys {
            let has_few_results =
                |name: &String| self.rule(key.table, name).is_some_and(|rule| rule.has_few_results);
            if let Some(name) = key.columns.first().filter(|_| key.columns.iter().all(has_few_results)) {
                self.problems.insert(format!(
                    "{} is part of the unique key {}, but its rule has few distinct results. Use a function such as anon.hash or \
                     anon.pseudo_email, or append the row's ID",
                    self.name_of(&(key.table, name.clone())),
                    key.name
                ));
            }
        }
    }
}
