//! Chooses the table and column names to print. They are the current names, made unique where they would be ambiguous.
//!
//! A column merged by USING must have the same name on both sides of its join. An input's column may therefore need an alias,
//! which is printed in a column list after the table name.

use std::collections::HashMap;

use super::Deparser;
use super::relations::{QueryLevel, RangeEntry, Source, columns_now};

/// The maximum length of an identifier.
const NAME_BYTES_MAX: usize = 63;

/// The names to print for the columns of a range table entry.
#[derive(Debug, Default)]
pub(super) struct PrintedColumns {
    /// The names by column position in the definition. Dropped columns are `None`.
    pub(super) columns: Vec<Option<String>>,
    /// The entry's current columns, each with a flag for whether it was added after the definition was created.
    pub(super) current: Vec<(String, bool)>,
    /// Whether a column alias list is printed after the entry's name.
    pub(super) needs_alias_list: bool,
    /// The column names in this join's USING clause.
    pub(super) using: Vec<String>,
    /// The column names in the USING clauses of the enclosing joins.
    around: Vec<String>,
}

impl PrintedColumns {
    fn place(&mut self, n: usize) -> &mut Option<String> {
        if self.columns.len() <= n {
            self.columns.resize(n + 1, None);
        }
        &mut self.columns[n]
    }
}

/// Appends a numeric suffix to a name, truncating the name to fit the identifier limit.
fn numbered(name: &str, number: usize) -> String {
    let suffix = format!("_{number}");
    let mut end = name.len().min(NAME_BYTES_MAX - suffix.len());
    while !name.is_char_boundary(end) {
        end -= 1;
    }
    format!("{}{suffix}", &name[..end])
}

impl Deparser<'_> {
    /// Assigns unique names to a query's range table entries and their columns.
    pub(super) fn give_names(&self, level: &mut QueryLevel) {
        let outer =
            self.levels.iter().flat_map(|level| &level.entries).filter_map(|entry| entry.name.clone());
        let mut taken: HashMap<String, usize> = outer.map(|name| (name, 0)).collect();
        for entry in &mut level.entries {
            let Some(wanted) = entry.name.take() else { continue };
            let mut name = wanted.clone();
            while taken.contains_key(&name) {
                let count = taken.entry(wanted.clone()).or_default();
                *count += 1;
                name = numbered(&wanted, *count);
            }
            taken.insert(name.clone(), 0);
            entry.name = Some(name);
        }
        // A merged join column that is computed from both inputs can only be referenced without a table name.
        let is_neither = |entry: &RangeEntry| {
            let merged = entry.join().filter(|_| !entry.has_alias).map_or(0, |join| join.using.len());
            entry.columns.iter().take(merged).any(|column| column.source_side.is_none())
        };
        level.merged = level.entries.iter().any(is_neither).then(Vec::new);
        for item in level.visible.clone() {
            name_merged(level, item, &[]);
        }
        for n in 0..level.entries.len() {
            match &level.entries[n].source {
                Source::Join(_) => name_joined(level, n),
                source => {
                    let now = self.current_column_names(source);
                    name_plain(level, n, now);
                }
            }
        }
    }

    /// Returns the current column names of a relation, or `None` for a source whose columns are fixed by the definition.
    fn current_column_names(&self, source: &Source) -> Option<Vec<Option<String>>> {
        let Source::Relation(oid) = source else { return None };
        // A system relation has the columns of the definition's version. A stored system table may have the same OID.
        if sextant_system_views::by_oid(sextant_values::PostgresVersion::V15, *oid).is_some() {
            return None;
        }
        self.view.relation(*oid).and_then(columns_now)
    }
}

/// Returns a name based on `wanted` that no other column of the entry has.
fn unique(level: &QueryLevel, n: usize, wanted: &str) -> String {
    let shown = &level.entries[n].shown;
    let is_taken = |name: &str| {
        shown.columns.iter().flatten().any(|other| other == name)
            || shown.current.iter().any(|(other, _)| other == name)
            || shown.around.iter().chain(level.merged.iter().flatten()).any(|other| other == name)
    };
    if !is_taken(wanted) {
        return wanted.to_owned();
    }
    (1..).map(|number| numbered(wanted, number)).find(|name| !is_taken(name)).unwrap_or_default()
}

/// Names the columns merged by USING, starting at the outermost join, and passes the names down to both inputs.
fn name_merged(level: &mut QueryLevel, n: usize, around: &[String]) {
    let Some(join) = level.entries[n].join() else { return };
    let (sides, using) = (join.sides, join.using.clone());
    let hand_down = |level: &mut QueryLevel, column: usize, name: &String| {
        let places = level.entries[n].columns.get(column).map_or([None; 2], |of| of.sides);
        for (side, place) in sides.iter().zip(places) {
            if let Some(place) = place {
                *level.entries[*side].shown.place(place) = Some(name.clone());
            }
        }
    };
    if !level.entries[n].has_alias {
        // A join without an alias has no column names of its own, so the required names are passed down to its inputs.
        for (column, name) in level.entries[n].shown.columns.clone().iter().enumerate() {
            name.iter().for_each(|name| hand_down(level, column, name));
        }
    }
    let mut around = around.to_vec();
    for (column, own) in using.iter().enumerate() {
        let given = level.entries[n].shown.place(column).clone();
        let name = match given {
            Some(name) => name,
            None => {
                let entry = &level.entries[n];
                let renamed = entry.columns.get(column).filter(|_| column < entry.renamed);
                let wanted = renamed.and_then(|of| of.name.clone()).unwrap_or_else(|| own.clone());
                let name = unique(level, n, &wanted);
                level.merged.iter_mut().for_each(|merged| merged.push(name.clone()));
                *level.entries[n].shown.place(column) = Some(name.clone());
                name
            }
        };
        hand_down(level, column, &name);
        level.entries[n].shown.using.push(name.clone());
        around.push(name);
    }
    for side in sides {
        level.entries[side].shown.around = around.clone();
    }
    sides.iter().for_each(|side| name_merged(level, *side, &around));
}

/// Names the columns of an entry that is not a join.
fn name_plain(level: &mut QueryLevel, n: usize, now: Option<Vec<Option<String>>>) {
    let entry = &level.entries[n];
    let known: Vec<Option<String>> = entry.columns.iter().map(|column| column.name.clone()).collect();
    let is_relation = now.is_some();
    let mut renamed = entry.renamed;
    let (mut live, mut changed) = (Vec::new(), false);
    for (column, real) in now.unwrap_or_else(|| known.clone()).into_iter().enumerate() {
        let own = known.get(column).cloned().flatten();
        let (is_new, is_renamed) = (own.is_none(), own.is_some() && renamed > 0);
        renamed -= usize::from(is_renamed);
        let Some(real) = real else {
            level.entries[n].shown.place(column).take();
            continue;
        };
        let given = level.entries[n].shown.place(column).clone();
        let name = given.unwrap_or_else(|| {
            let wanted = own.filter(|_| is_renamed).unwrap_or_else(|| real.clone());
            unique(level, n, &wanted)
        });
        changed |= name != real;
        *level.entries[n].shown.place(column) = Some(name.clone());
        live.push((name, is_new));
    }
    let entry = &mut level.entries[n];
    entry.shown.current = live;
    entry.shown.needs_alias_list = match entry.source {
        Source::Function | Source::ScalarFunction => true,
        _ => changed || !is_relation && entry.renamed > 0,
    };
}

/// Names the columns of a join whose inputs are already named.
fn name_joined(level: &mut QueryLevel, n: usize) {
    let entry = &level.entries[n];
    let Some(join) = entry.join() else { return };
    let (sides, has_alias, merged) = (join.sides, entry.has_alias, entry.shown.using.len());
    let columns = entry.columns.clone();
    let mut changed = false;
    for (column, of) in columns.iter().enumerate().skip(merged) {
        let below = (0..2).find_map(|side| Some((sides[side], of.sides[side]?)));
        let real =
            below.and_then(|(side, place)| level.entries[side].shown.columns.get(place).cloned().flatten());
        let Some(real) = real else { continue };
        let given = level.entries[n].shown.place(column).clone().filter(|_| has_alias);
        let name = match given {
            Some(name) => name,
            None if !has_alias => real.clone(),
            None => {
                let wanted = of.name.clone().filter(|_| column < level.entries[n].renamed);
                unique(level, n, &wanted.unwrap_or_else(|| real.clone()))
            }
        };
        changed |= name != real;
        *level.entries[n].shown.place(column) = Some(name);
    }
    // Compute the join's current columns: the merged ones, then those of the left and right inputs, including columns added later.
    let names = level.entries[n].shown.columns.clone();
    let mut live: Vec<(String, bool)> =
        names.iter().take(merged).flatten().map(|name| (name.clone(), false)).collect();
    for (side, entry) in sides.into_iter().enumerate() {
        let below = &level.entries[entry].shown;
        let is_known = |place: &usize| {
            level.entries[entry].columns.get(*place).is_some_and(|column| column.name.is_some())
        };
        let old = below
            .columns
            .iter()
            .enumerate()
            .filter(|(_, name)| name.is_some())
            .map(|(place, _)| place)
            .filter(is_known);
        let (mut old, all) = (old.collect::<Vec<_>>().into_iter(), below.current.clone());
        for (name, is_new) in all {
            if is_new {
                level.entries[n].shown.current = live.clone();
                let own = if has_alias { unique(level, n, &name) } else { name.clone() };
                changed |= own != name;
                live.push((own, true));
                continue;
            }
            let Some(place) = old.next() else { continue };
            let column = columns.iter().position(|of| of.sides[side] == Some(place));
            let own = column.filter(|column| *column >= merged).and_then(|column| names.get(column)?.clone());
            live.extend(own.map(|own| (own, false)));
        }
    }
    let shown = &mut level.entries[n].shown;
    shown.current = live;
    shown.needs_alias_list = has_alias && changed;
}
