//! Describes the plan, and what a branch does not get.

use serde::{Deserialize, Serialize};

use super::Job;
use super::plan::{Fate, KeptBecause, Plan};
use crate::error::Result;
use crate::server::Server;

/// The number of unlabelled columns that a problem names.
const NAMES_MAX: usize = 20;
const LITERALS: &str =
    "Literals in definitions, comments, partition bounds and settings are copied as they are";

/// What a masked branch does not get, each with a query that counts it.
const OMISSIONS: [(&str, &str); 4] = [
    ("large objects", "pg_largeobject_metadata"),
    ("user mappings", "pg_user_mappings"),
    (
        "subscriptions",
        "pg_subscription s JOIN pg_database d ON d.oid = s.subdbid WHERE d.datname = current_database()",
    ),
    ("scheduled jobs", "pg_extension WHERE extname = 'pg_cron'"),
];

/// The outcome of a copy, or of its dry run.
#[derive(Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CopyReport {
    /// The columns of all tables. Those of a partition are listed only if they differ from its parent's.
    pub columns: Vec<ColumnFate>,
    /// The reasons why the branch cannot be created.
    pub problems: Vec<String>,
    pub notes: Vec<String>,
    pub tables: u64,
    pub rows: u64,
    /// The superusers that have got the new password.
    pub superusers: Vec<String>,
}

/// What becomes of one column.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ColumnFate {
    pub database: String,
    /// The qualified name.
    pub column: String,
    #[serde(rename = "type")]
    pub base_type: String,
    /// `masked`, `kept`, `generated` or `unlabelled`.
    pub fate: String,
    /// The rule, or the reason.
    pub detail: String,
}

fn describe(fate: &Fate) -> (&'static str, String) {
    match fate {
        Fate::Generated => ("generated", "computed from the masked row".to_owned()),
        Fate::Unlabelled => ("unlabelled", "needs a label".to_owned()),
        Fate::Masked(rule, None) => ("masked", rule.sql.clone()),
        Fate::Masked(rule, Some(origin)) => ("masked", format!("{}, like {}", rule.sql, origin.name)),
        Fate::Kept(KeptBecause::Label) => ("kept", "NOT MASKED".to_owned()),
        Fate::Kept(KeptBecause::Type) => ("kept", "a number, boolean or enum without a label".to_owned()),
        Fate::Kept(KeptBecause::Reference(name)) => ("kept", format!("references {name}")),
        Fate::Kept(KeptBecause::Option) => ("kept", "no label, and unlabelled columns are kept".to_owned()),
        Fate::Kept(KeptBecause::Extension) => ("kept", "part of an extension".to_owned()),
    }
}

impl CopyReport {
    pub(super) fn add(&mut self, database: &str, plan: &Plan) {
        let mut tables: Vec<_> = plan.facts.tables.iter().collect();
        tables.sort_by_key(|(_, table)| &table.name);
        let mut unlabelled = Vec::new();
        for (oid, column) in
            tables.iter().flat_map(|(oid, table)| table.columns.iter().map(|column| (**oid, column)))
        {
            let place = (oid, column.name.clone());
            let Some(fate) = plan.fates.get(&place).filter(|_| !plan.is_like_parent(&place)) else {
                continue;
            };
            let (name, (word, detail)) = (plan.name_of(&place), describe(fate));
            unlabelled.extend((*fate == Fate::Unlabelled).then(|| name.clone()));
            self.columns.push(ColumnFate {
                database: database.to_owned(),
                column: name,
                base_type: column.base_type.clone(),
                fate: word.to_owned(),
                detail,
            });
        }
        if !unlabelled.is_empty() {
            let rest = unlabelled.split_off(unlabelled.len().min(NAMES_MAX)).len();
            let rest =
                if rest == 0 { String::new() } else { format!(" and {rest} more, which a dry run lists") };
            self.problems.push(format!(
                "in the database {database}, these columns have no label and may hold personal data: {}{rest}. Give each a rule or \
                 the label NOT MASKED with SECURITY LABEL FOR anon, or keep them all with --keep-unlabelled",
                unlabelled.join(", ")
            ));
        }
        self.problems
            .extend(plan.problems.iter().map(|problem| format!("in the database {database}, {problem}")));
        if !self.notes.iter().any(|note| note == LITERALS) {
            self.notes.push(LITERALS.to_owned());
        }
    }
}

impl Job<'_> {
    pub(super) async fn note_omissions(&self, source: &mut Server, database: &str) -> Result<()> {
        for (what, from) in OMISSIONS {
            if source.is_true(&format!("EXISTS (SELECT FROM {from})")).await? {
                self.note(format!("The {what} of the database {database} are not copied"));
            }
        }
        Ok(())
    }

    pub(super) async fn note_global_omissions(&self, source: &mut Server) -> Result<()> {
        if source
            .is_true("EXISTS (SELECT FROM pg_db_role_setting WHERE setdatabase = 0 AND setrole = 0)")
            .await?
        {
            self.note("The settings of ALTER ROLE ALL are not copied".to_owned());
        }
        for name in source
            .column("SELECT datname FROM pg_database WHERE NOT datallowconn AND datname <> 'template0'")
            .await?
        {
            self.note(format!("The database {name} accepts no connections, and is not copied"));
        }
        Ok(())
    }
}
