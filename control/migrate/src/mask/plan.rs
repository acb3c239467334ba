//! Decides the fate of each column of a database, and writes the statements that copy its tables.

use std::collections::{BTreeMap, BTreeSet};

use sextant_parser::{quote_identifier, quote_literal};

use super::facts::{Column, Facts, Table};
use super::rule::Rule;
use crate::error::Result;
use crate::schema::Effects;
use crate::server::Server;

/// A table's OID and the name of one of its columns.
pub(super) type Place = (u32, String);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Fate {
    /// The target computes it from the masked row.
    Generated,
    /// It may hold personal data, and stops the job.
    Unlabelled,
    Kept(KeptBecause),
    Masked(Rule, Option<Origin>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum KeptBecause {
    Label,
    /// It is a number, a boolean or an enum.
    Type,
    /// Its values are those of this kept column.
    Reference(String),
    /// The user keeps all unlabelled columns.
    Option,
    Extension,
}

/// The column from which a foreign key's column has its rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) name: String,
    /// The type to which the rule's result is cast there.
    pub(super) cast: Option<String>,
}

#[derive(Debug)]
pub(super) struct Plan {
    pub(super) facts: Facts,
    pub(super) fates: BTreeMap<Place, Fate>,
    /// The reasons why the job cannot run, apart from unlabelled columns.
    pub(super) problems: BTreeSet<String>,
}

impl Column {
    /// Returns the type to which a rule's result is cast. A cast to an array or a row could check a user's domain in the source.
    pub(super) fn cast(&self) -> Option<String> {
        (!matches!(self.category.as_str(), "A" | "C")).then(|| self.base_type.clone())
    }
}

impl Table {
    pub(super) fn column(&self, name: &str) -> Option<&Column> {
        self.columns.iter().find(|column| column.name == name)
    }

    /// Returns the columns that are copied.
    pub(super) fn stored_columns(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().filter(|column| column.generated_from.is_none())
    }
}

fn cast(sql: String, to: Option<&String>) -> String {
    to.into_iter().fold(sql, |sql, to| format!("CAST({sql} AS {to})"))
}

impl Plan {
    pub(super) fn new(facts: Facts, keeps_unlabelled: bool) -> Plan {
        let mut plan = Plan { facts, fates: BTreeMap::new(), problems: BTreeSet::new() };
        for (oid, table) in &plan.facts.tables {
            for column in &table.columns {
                let place = (*oid, column.name.clone());
                let labelled = plan.labelled_fate(&place);
                if let Err(why) = &labelled {
                    plan.problems
                        .insert(format!("the label of {} is not valid: {why}", plan.name_of(&place)));
                }
                let fate = match labelled.unwrap_or_default() {
                    _ if column.generated_from.is_some() => Fate::Generated,
                    Some(fate) => fate,
                    None if table.is_of_postgis => Fate::Kept(KeptBecause::Extension),
                    None if matches!(column.category.as_str(), "B" | "E" | "N") => {
                        Fate::Kept(KeptBecause::Type)
                    }
                    None => Fate::Unlabelled,
                };
                plan.fates.insert(place, fate);
            }
        }
        plan.follow_foreign_keys();
        for fate in plan.fates.values_mut().filter(|fate| keeps_unlabelled && **fate == Fate::Unlabelled) {
            *fate = Fate::Kept(KeptBecause::Option);
        }
        plan.check_foreign_keys();
        plan.check_unique_keys();
        plan.check_nulls();
        plan
    }

    /// Returns what a column's own label says, or else those of its parents. Of several parents, one that masks it wins.
    fn labelled_fate(&self, (oid, name): &Place) -> std::result::Result<Option<Fate>, String> {
        let Some(table) = self.facts.tables.get(oid) else { return Ok(None) };
        if let Some(label) = table.column(name).and_then(|column| column.label.as_ref()) {
            let fate = Rule::of_label(label)?
                .map_or(Fate::Kept(KeptBecause::Label), |rule| Fate::Masked(rule, None));
            return Ok(Some(fate));
        }
        let inherited = table.parents.iter().map(|parent| self.labelled_fate(&(*parent, name.clone())));
        let inherited: Vec<Option<Fate>> = inherited.collect::<std::result::Result<_, _>>()?;
        Ok(inherited.into_iter().flatten().min_by_key(|fate| !matches!(fate, Fate::Masked(..))))
    }

    fn check_nulls(&mut self) {
        for (place, fate) in &self.fates {
            if matches!(fate, Fate::Masked(rule, _) if rule.is_null)
                && self.column(place).is_some_and(|column| column.is_not_null)
                && !self.is_like_parent(place)
            {
                self.problems.insert(format!("{} is NOT NULL, but its rule is NULL", self.name_of(place)));
            }
        }
    }

    /// Lets the source check each rule on the column to which it will apply, because types and functions may have changed since it was set.
    pub(super) async fn check_rules(&mut self, source: &mut Server) -> Result<()> {
        let masked = self.fates.iter().filter_map(|(place, fate)| match fate {
            Fate::Masked(rule, _) => Some((self.name_of(place), format!("MASKED WITH VALUE {}", rule.sql))),
            _ => None,
        });
        let statement = |(name, label): (String, String)| {
            (format!("SECURITY LABEL FOR anon ON COLUMN {name} IS {}", quote_literal(&label)), name)
        };
        let (statements, names): (Vec<String>, Vec<String>) = masked.map(statement).unzip();
        source.query("BEGIN").await?;
        for (outcome, name) in source.attempt_each(&statements, Effects::Undone).await?.into_iter().zip(names)
        {
            self.problems.extend(
                outcome.err().map(|error| format!("the rule of {name} is not valid: {}", error.message)),
            );
        }
        source.query("ROLLBACK").await.map(drop)
    }

    pub(super) fn column(&self, (oid, name): &Place) -> Option<&Column> {
        self.facts.tables.get(oid)?.column(name)
    }

    pub(super) fn name_of(&self, (oid, column): &Place) -> String {
        let table = self.facts.tables.get(oid).map_or("", |table| &table.name);
        format!("{table}.{}", quote_identifier(column))
    }

    pub(super) fn rule(&self, table: u32, column: &str) -> Option<&Rule> {
        match self.fates.get(&(table, column.to_owned()))? {
            Fate::Masked(rule, _) => Some(rule),
            _ => None,
        }
    }

    /// Whether a partition's column has the fate of its parent's, so that reports need not repeat it.
    pub(super) fn is_like_parent(&self, place: &Place) -> bool {
        let partition = self.facts.tables.get(&place.0).filter(|table| table.is_partition);
        let parent = partition.and_then(|table| table.parents.first());
        parent.is_some_and(|parent| self.fates.get(&(*parent, place.1.clone())) == self.fates.get(place))
    }

    /// Returns the expression whose values a column gets.
    pub(super) fn value_of(&self, table: u32, column: &Column) -> String {
        let name = quote_identifier(&column.name);
        let value = match self.fates.get(&(table, column.name.clone())) {
            Some(Fate::Masked(rule, None)) => rule.sql.clone(),
            Some(Fate::Masked(rule, Some(origin))) => {
                format!(
                    "CASE WHEN {name} IS NOT NULL THEN {} END",
                    cast(rule.sql.clone(), origin.cast.as_ref())
                )
            }
            Some(Fate::Kept(_)) => return name.to_string(),
            // Such a column is never copied.
            Some(Fate::Generated | Fate::Unlabelled) | None => "NULL".to_owned(),
        };
        cast(value, column.cast().as_ref())
    }

    /// Returns the table into which a table's rows are copied. That is an ancestor if they may belong into another partition there: a key
    /// is masked, or has a hash that another volume can compute differently.
    fn destination<'a>(&'a self, oid: u32, table: &'a Table) -> &'a Table {
        let is_masked = |name: &String| self.rule(oid, name).is_some();
        let has_masked_column = table.columns.iter().any(|column| is_masked(&column.name));
        let parent =
            |table: &&Table| self.facts.tables.get(table.parents.first().filter(|_| table.is_partition)?);
        let may_move = |ancestor: &&Table| {
            ancestor.partitioning.as_ref().is_some_and(|by| {
                by.is_by_hash
                    || by.columns.iter().any(|key| key.as_ref().map_or(has_masked_column, is_masked))
            })
        };
        std::iter::successors(Some(table), parent).filter(may_move).last().unwrap_or(table)
    }

    /// Returns the source's and the target's statement.
    pub(super) fn copy_statements(&self, oid: u32, table: &Table) -> [String; 2] {
        let values: Vec<String> = table.stored_columns().map(|column| self.value_of(oid, column)).collect();
        let names: Vec<String> =
            table.stored_columns().map(|column| quote_identifier(&column.name).to_string()).collect();
        let names = if names.is_empty() { String::new() } else { format!("({})", names.join(", ")) };
        [
            format!(
                "COPY (SELECT {} FROM ONLY {} {}) TO STDOUT",
                values.join(", "),
                table.name,
                table.condition
            ),
            format!("COPY {} {names} FROM STDIN", self.destination(oid, table).name),
        ]
    }
}
