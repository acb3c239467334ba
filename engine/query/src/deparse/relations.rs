//! The range table of a deparsed query: its FROM items and joins. Names are resolved here as they appear in the stored definition,
//! even if the objects were renamed later.

use sextant_catalog::{ColumnInfo, Relation};
use sextant_functions::common_type;
use sextant_parser::ast::{Alias, FromItem, JoinCondition, JoinKind};
use sextant_session::parse::bound_column_name;
use sextant_values::SqlType;

use super::Deparser;
use super::names::PrintedColumns;
use crate::bind::{from_item_position, is_system_column};

/// The name scope of one query level.
#[derive(Debug, Default)]
pub(super) struct QueryLevel {
    pub(super) entries: Vec<RangeEntry>,
    /// The index of the first FROM entry. The entries before it can be referenced without being in FROM.
    pub(super) first: usize,
    /// The FROM entries that are visible to the clause being written.
    pub(super) visible: Vec<usize>,
    /// The names of merged join columns, if they must be unique across the whole query.
    pub(super) merged: Option<Vec<String>>,
    /// The names of the query's CTEs.
    pub(super) cte_names: Vec<String>,
}

/// A range table entry.
#[derive(Debug)]
pub(super) struct RangeEntry {
    pub(super) source: Source,
    /// The entry's name in the stored definition, or `None` for a join without an alias.
    pub(super) stored_name: Option<String>,
    /// The name to print for the entry.
    pub(super) name: Option<String>,
    pub(super) has_alias: bool,
    /// The number of names in the entry's column alias list.
    pub(super) renamed: usize,
    pub(super) columns: Vec<Column>,
    pub(super) shown: PrintedColumns,
}

#[derive(Debug)]
pub(super) enum Source {
    Relation(u32),
    /// A CTE.
    Cte(String),
    Query,
    Function,
    /// A function with a scalar result. Its name stands for its only column.
    ScalarFunction,
    Join(Join),
}

/// A join of two range table entries.
#[derive(Debug)]
pub(super) struct Join {
    pub(super) sides: [usize; 2],
    /// The columns merged by USING. They come first in the join's output.
    pub(super) using: Vec<String>,
    /// The alias in `USING (...) AS alias`.
    using_alias: Option<String>,
}

/// A column as the stored definition sees it.
#[derive(Debug, Clone)]
pub(super) struct Column {
    /// The column name, or `None` if the column was dropped.
    pub(super) name: Option<String>,
    pub(super) ty: SqlType,
    /// Whether the column's type is a domain over `ty`.
    pub(super) is_domain: bool,
    /// For a join column, its position in the left and right inputs.
    pub(super) sides: [Option<usize>; 2],
    /// For a join column, the input that supplies it, or `None` if it is computed from both.
    pub(super) source_side: Option<usize>,
}

/// A resolved column or whole-row reference. The first two fields are the query level and the entry index.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum ResolvedName {
    Column(usize, usize, usize),
    Row(usize, usize),
    System(usize, usize, String),
}

impl RangeEntry {
    pub(super) fn new(source: Source, known: String, alias: Option<&Alias>) -> RangeEntry {
        let known = alias.map_or(known, |alias| alias.name.clone());
        RangeEntry {
            source,
            name: Some(known.clone()),
            stored_name: Some(known),
            has_alias: alias.is_some(),
            renamed: alias.map_or(0, |alias| alias.columns.len()),
            columns: Vec::new(),
            shown: PrintedColumns::default(),
        }
    }

    /// Creates an entry for a row that can be referenced without being in FROM, such as OLD or NEW.
    pub(super) fn row(name: &str, relation: u32, columns: Vec<(String, SqlType)>) -> RangeEntry {
        let columns = columns.into_iter().map(Column::plain).collect();
        RangeEntry { columns, ..RangeEntry::new(Source::Relation(relation), name.to_owned(), None) }
    }

    /// Creates an entry for a table's row that can be referenced without being in FROM.
    pub(super) fn table_row(name: &str, relation: u32, columns: &[ColumnInfo]) -> RangeEntry {
        let mut row = RangeEntry::row(name, relation, columns_of(columns));
        row.mark_domains(columns);
        row
    }

    fn mark_domains(&mut self, columns: &[ColumnInfo]) {
        for (column, info) in self.columns.iter_mut().zip(columns) {
            column.is_domain = info.domain().is_some();
        }
    }

    pub(super) fn join(&self) -> Option<&Join> {
        match &self.source {
            Source::Join(join) => Some(join),
            _ => None,
        }
    }

    pub(super) fn position(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|column| column.name.as_deref() == Some(name))
    }
}

impl Column {
    fn plain((name, ty): (String, SqlType)) -> Column {
        let name = Some(name).filter(|name| !name.is_empty());
        Column { name, ty, is_domain: false, sides: [None; 2], source_side: None }
    }
}

/// Returns the names and types of a table's columns. Dropped columns get an empty name.
pub(super) fn columns_of(columns: &[ColumnInfo]) -> Vec<(String, SqlType)> {
    let name = |dropped: bool, name: &String| if dropped { String::new() } else { name.clone() };
    columns.iter().map(|column| (name(column.dropped, &column.name), column.ty)).collect()
}

impl QueryLevel {
    /// Resolves a possibly qualified name at this query level.
    fn find(&self, n: usize, names: &[String]) -> Option<ResolvedName> {
        let [before @ .., name] = names else { return None };
        let Some(table) = before.last() else {
            let column =
                self.visible.iter().find_map(|entry| Some((*entry, self.entries[*entry].position(name)?)));
            if let Some((entry, column)) = column {
                let (entry, column) = self.underlying_column(entry, column);
                return Some(ResolvedName::Column(n, entry, column));
            }
            let row = self.entry(name).map(|entry| ResolvedName::Row(n, entry));
            let system = || self.visible.first().map(|entry| ResolvedName::System(n, *entry, name.clone()));
            return row.or_else(|| system().filter(|_| is_system_column(name)));
        };
        if let Some(entry) = self.entry(table) {
            return match self.entries[entry].position(name) {
                Some(column) => {
                    let (entry, column) = self.underlying_column(entry, column);
                    Some(ResolvedName::Column(n, entry, column))
                }
                None if is_system_column(name) => Some(ResolvedName::System(n, entry, name.clone())),
                None => None,
            };
        }
        // The qualifier may be the USING alias of a join, which covers its merged columns.
        let entry = self.join_with_using_alias(table)?;
        let (entry, column) = self.underlying_column(entry, self.entries[entry].position(name)?);
        Some(ResolvedName::Column(n, entry, column))
    }

    /// Returns the FROM items to the left of an entry, which it can reference if it is LATERAL.
    pub(super) fn items_before(&self, entry: usize) -> Vec<usize> {
        let mut items = Vec::new();
        for n in self.first..entry {
            // A join follows its two inputs and replaces them.
            if self.entries[n].join().is_some() {
                items.truncate(items.len().saturating_sub(2));
            }
            items.push(n);
        }
        items
    }

    fn join_with_using_alias(&self, name: &str) -> Option<usize> {
        self.entries
            .iter()
            .position(|entry| entry.join().is_some_and(|join| join.using_alias.as_deref() == Some(name)))
    }

    /// Finds an entry by its name in the stored definition.
    fn entry(&self, name: &str) -> Option<usize> {
        let found = self.visible.iter().find_map(|entry| self.below(*entry, name));
        // The OLD and NEW rows of a rule are not in FROM.
        found.or_else(|| {
            let is_apart =
                |entry: &RangeEntry| entry.stored_name.as_deref() == Some(name) && !entry.columns.is_empty();
            let apart = self.entries.iter().take(2).position(is_apart)?;
            matches!(name, "old" | "new").then_some(apart)
        })
    }

    fn below(&self, entry: usize, name: &str) -> Option<usize> {
        let of = &self.entries[entry];
        if of.stored_name.as_deref() == Some(name) {
            return Some(entry);
        }
        let join = of.join().filter(|_| !of.has_alias)?;
        join.sides.iter().find_map(|side| self.below(*side, name))
    }

    /// Follows a column of an unaliased join down to the input column that supplies it.
    pub(super) fn underlying_column(&self, mut entry: usize, mut column: usize) -> (usize, usize) {
        while let Some(join) = self.entries[entry].join().filter(|_| !self.entries[entry].has_alias) {
            let of = &self.entries[entry].columns[column];
            match of.source_side.and_then(|side| Some((join.sides[side], of.sides[side]?))) {
                Some(below) => (entry, column) = below,
                None => break,
            }
        }
        (entry, column)
    }

    /// Returns the columns that `*` or `table.*` expands to.
    pub(super) fn all_columns(&self, table: Option<&str>) -> Option<Vec<(usize, usize, String)>> {
        let (entries, count) = match table {
            Some(table) if let Some(entry) = self.entry(table) => (vec![entry], usize::MAX),
            Some(table) => {
                let entry = self.join_with_using_alias(table)?;
                (vec![entry], self.entries[entry].join()?.using.len())
            }
            None => (self.visible.clone(), usize::MAX),
        };
        let columns = entries.into_iter().flat_map(|entry| {
            let of = self.entries[entry].columns.iter().enumerate().take(count);
            of.filter_map(move |(n, column)| {
                let (own, n) = self.underlying_column(entry, n);
                Some((own, n, column.name.clone()?))
            })
        });
        Some(columns.collect())
    }
}

impl Deparser<'_> {
    /// Opens a query level for these FROM items. `rows` are extra entries that the query can refer to.
    pub(super) fn open(&mut self, from: &[FromItem], rows: Vec<RangeEntry>) {
        let mut level = QueryLevel { first: rows.len(), entries: rows, ..QueryLevel::default() };
        let items = from.iter().map(|item| self.enter(item, &mut level)).collect();
        level.visible = items;
        self.give_names(&mut level);
        self.levels.push(level);
    }

    /// Runs `f` while only the entries `visible` of the innermost query level can be referenced.
    pub(super) fn with_visible<T>(&mut self, visible: Vec<usize>, f: impl FnOnce(&mut Self) -> T) -> T {
        let before = self.levels.last_mut().map(|level| std::mem::replace(&mut level.visible, visible));
        let result = f(self);
        if let Some((level, before)) = self.levels.last_mut().zip(before) {
            level.visible = before;
        }
        result
    }

    /// Resolves a name from the stored definition, searching from the innermost query level outward.
    pub(super) fn named(&self, names: &[String]) -> Option<ResolvedName> {
        self.levels_for(names.split_last()?.1)
            .find_map(|(n, level)| level.find(n, names))
            .map(|name| self.scalar_as_column(name))
    }

    fn scalar_as_column(&self, name: ResolvedName) -> ResolvedName {
        match name {
            ResolvedName::Row(level, entry)
                if matches!(self.levels[level].entries[entry].source, Source::ScalarFunction) =>
            {
                ResolvedName::Column(level, entry, 0)
            }
            name => name,
        }
    }

    /// Returns the levels that a name with this qualifier may belong to, innermost first.
    pub(super) fn levels_for(&self, qualifier: &[String]) -> impl Iterator<Item = (usize, &QueryLevel)> {
        let wanted = self.notes.shadowed_tables.get(qualifier).zip(qualifier.last());
        self.levels.iter().enumerate().rev().filter(move |(_, level)| {
            wanted.is_none_or(|(oid, table)| {
                level
                    .entry(table)
                    .is_some_and(|n| matches!(level.entries[n].source, Source::Relation(own) if own == *oid))
            })
        })
    }

    /// Resolves `t.*`, which is the whole row even if a column is also named `t`.
    pub(super) fn named_row(&self, names: &[String]) -> Option<ResolvedName> {
        let row = |(n, level): (usize, &QueryLevel)| Some(ResolvedName::Row(n, level.entry(names.last()?)?));
        self.levels_for(names)
            .find_map(row)
            .map(|name| self.scalar_as_column(name))
            .or_else(|| self.named(names))
    }

    /// Returns the unqualified name of a relation.
    pub(super) fn bare_name(&self, oid: u32) -> String {
        let system = || {
            sextant_system_views::by_oid(sextant_values::PostgresVersion::LATEST, oid)
                .map(|system| system.name.to_owned())
        };
        let known = self.view.relation(oid).map(|relation| relation.name().1.to_owned());
        known.or_else(system).unwrap_or_default()
    }

    fn enter(&self, item: &FromItem, level: &mut QueryLevel) -> usize {
        let entry = match item {
            FromItem::Join { kind, left, right, condition, alias, .. } => {
                let sides = [self.enter(left, level), self.enter(right, level)];
                joined(level, sides, *kind, condition, alias.as_ref())
            }
            item => {
                let given = self.notes.columns.get(&from_item_position(item).0).cloned().unwrap_or_default();
                let mut entry =
                    RangeEntry { columns: given.into_iter().map(Column::plain).collect(), ..self.read(item) };
                if let Source::Relation(oid) = entry.source {
                    entry.mark_domains(self.view.relation(oid).map_or(&[], Relation::columns));
                }
                entry
            }
        };
        level.entries.push(entry);
        level.entries.len() - 1
    }

    fn read(&self, item: &FromItem) -> RangeEntry {
        match item {
            FromItem::Table { relation, alias, .. } => {
                let (name, alias) = (relation.name.name().to_owned(), alias.as_ref());
                match self.notes.relations.get(&relation.name.at.0) {
                    Some(oid) => {
                        let mut entry = RangeEntry::new(Source::Relation(*oid), name, alias);
                        if alias.is_none() {
                            entry.name = Some(self.bare_name(*oid));
                        }
                        entry
                    }
                    None => RangeEntry::new(Source::Cte(name.clone()), name, alias),
                }
            }
            FromItem::Function { functions, alias, .. } => {
                let name = functions.first().and_then(|(function, _)| bound_column_name(self.view, function));
                let is_scalar = self.notes.scalar_functions.contains(&from_item_position(item).0);
                RangeEntry::new(
                    if is_scalar { Source::ScalarFunction } else { Source::Function },
                    name.unwrap_or_default(),
                    alias.as_ref(),
                )
            }
            FromItem::Query { alias, .. } => {
                RangeEntry::new(Source::Query, "unnamed_subquery".to_owned(), alias.as_ref())
            }
            FromItem::XmlTable(table) => {
                RangeEntry::new(Source::Function, "xmltable".to_owned(), table.alias.as_ref())
            }
            FromItem::Join { .. } => RangeEntry::new(Source::Query, String::new(), None),
        }
    }
}

fn joined(
    level: &QueryLevel,
    sides: [usize; 2],
    kind: JoinKind,
    condition: &JoinCondition,
    alias: Option<&Alias>,
) -> RangeEntry {
    let [left, right] = sides.map(|side| &level.entries[side].columns);
    let has = |side: &[Column], name: &String| side.iter().position(|one| one.name.as_ref() == Some(name));
    let (using, using_alias): (Vec<String>, _) = match condition {
        JoinCondition::Using(columns, alias) => (columns.clone(), alias.clone()),
        JoinCondition::Natural => {
            let names = left.iter().filter_map(|column| column.name.clone());
            (names.filter(|name| has(right, name).is_some()).collect(), None)
        }
        JoinCondition::None | JoinCondition::On(_) => (Vec::new(), None),
    };
    let mut columns = Vec::with_capacity(left.len() + right.len());
    for name in &using {
        let places = [has(left, name), has(right, name)];
        let [Some(a), Some(b)] = places else { continue };
        let (a, b) = (left[a].ty, right[b].ty);
        let ty = common_type(&[a, b]).unwrap_or(a);
        let is_left = a.oid == ty.oid;
        let is_right = b.oid == ty.oid;
        let of = match kind {
            JoinKind::Inner if is_left => Some(0),
            JoinKind::Inner | JoinKind::Right if is_right => Some(1),
            JoinKind::Left if is_left => Some(0),
            _ => None,
        };
        columns.push(Column {
            name: Some(name.clone()),
            ty,
            is_domain: false,
            sides: places,
            source_side: of,
        });
    }
    let merged = columns.len();
    for (side, own) in [left, right].into_iter().enumerate() {
        for (n, column) in own.iter().enumerate().filter(|(_, column)| column.name.is_some()) {
            if columns[..merged].iter().any(|known| known.sides[side] == Some(n)) {
                continue;
            }
            let mut places = [None; 2];
            places[side] = Some(n);
            columns.push(Column { sides: places, source_side: Some(side), ..column.clone() });
        }
    }
    let given = alias.map_or(&[][..], |alias| &alias.columns);
    columns.iter_mut().zip(given).for_each(|(column, name)| column.name = Some(name.clone()));
    let name = alias.map(|alias| alias.name.clone());
    RangeEntry {
        source: Source::Join(Join { sides, using, using_alias }),
        name: name.clone(),
        stored_name: name,
        has_alias: alias.is_some(),
        renamed: given.len(),
        columns,
        shown: PrintedColumns::default(),
    }
}

/// Returns the columns of the target relation of a data-modifying statement.
pub(super) fn columns_of_relation(relation: &Relation) -> Vec<Column> {
    let columns = match relation {
        Relation::Table(table) => &table.columns[..],
        Relation::View(view) => &view.columns[..],
        _ => &[],
    };
    let name = |dropped: bool, name: &String| if dropped { String::new() } else { name.clone() };
    columns.iter().map(|column| Column::plain((name(column.dropped, &column.name), column.ty))).collect()
}

/// Returns the current column names of a relation, with `None` for dropped columns.
pub(super) fn columns_now(relation: &Relation) -> Option<Vec<Option<String>>> {
    let columns = match relation {
        Relation::Table(table) => &table.columns,
        Relation::View(view) => &view.columns,
        _ => return None,
    };
    Some(columns.iter().map(|column| (!column.dropped).then(|| column.name.clone())).collect())
}
