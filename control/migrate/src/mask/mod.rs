//! Fills an empty volume with the roles and the schemas of a source, and for a masked branch, with its masked rows.
//!
//! | module | purpose |
//! | --- | --- |
//! | here | the order of the steps |
//! | `facts` | reads the tables, labels and keys of a database |
//! | `rule` | a masking rule's expression |
//! | `plan`, `keys` | decide the fate of each column, so that foreign and unique keys still hold |
//! | `past` | applies the present rules to a past state |
//! | `sample` | tries the rules on some rows, in a dry run |
//! | `report` | describes the plan, and what is not copied |
//! | `globals` | creates the roles and the databases |
//! | `schema` | dumps and restores a database's schema |
//! | `rows` | copies rows and the values of sequences |
//! | `parallel` | runs steps on several connections |
//!
//! Invariants: the source's engine masks the values, so no original one reaches this process or the target. Of an error that the source
//! raises while it reads rows, only the SQLSTATE is passed on. Nothing is written before every database's plan is free of problems.

mod facts;
mod globals;
mod keys;
mod parallel;
mod past;
mod plan;
mod report;
mod rows;
mod rule;
mod sample;
mod schema;
#[cfg(test)]
mod tests;

use std::cell::RefCell;

use serde::Deserialize;

pub(crate) use self::globals::open_with_version;
use self::plan::Plan;
pub use self::report::{ColumnFate, CopyReport};
use self::schema::Section;
use crate::error::Result;
use crate::options::Progress;
use crate::server::Server;

const VERSION_SETTING: &str = "sextant.postgres_version";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CopyRequest {
    /// The URL of the source. For a masked branch, that is a clone which the job may change.
    source: String,
    /// The URL of the empty volume, or `None` for a dry run.
    target: Option<String>,
    /// `None` for a schema-only branch.
    masking: Option<Masking>,
    /// The verifier that replaces the passwords of superusers, or `None` to copy all passwords.
    password_verifier: Option<String>,
    keeps_user_mappings: bool,
    /// Whether the job logs in to the target with a password of its own, which those of roles do not affect.
    has_job_password: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Masking {
    /// If the source is a past state, the URL of a clone of the present one.
    present: Option<String>,
    /// The key of the pseudonyms.
    key: String,
    keeps_unlabelled: bool,
    /// The number of tables that are copied at once.
    jobs: usize,
}

/// The state that the steps of one copy share.
struct Job<'a> {
    request: &'a CopyRequest,
    /// The version that all sessions report, which `pg_dump` must know.
    reported_version: u32,
    report: RefCell<CopyReport>,
    progress: RefCell<&'a mut dyn Progress>,
}

/// Returns the report. If that has problems, the target has not been changed.
pub(crate) async fn copy<'a>(request: &'a CopyRequest, progress: &'a mut dyn Progress) -> Result<CopyReport> {
    let mut source = Server::open_volume("the parent", &request.source).await?;
    let version = source.behaviour_version(true).await?;
    let mut report = CopyReport::default();
    let reported_version =
        schema::version_for_dumps(version.max(source.major_version()), &mut report).await?;
    let job =
        Job { request, reported_version, report: RefCell::new(report), progress: RefCell::new(progress) };
    let mut databases = Vec::new();
    for name in source.databases().await? {
        job.show(&format!("reading the database {name}"));
        let plan = job.plan(&source, &name).await?;
        databases.push((name, plan));
    }
    job.note_global_omissions(&mut source).await?;
    let has_problems = !job.report.borrow().problems.is_empty();
    if let Some(url) = request.target.as_ref().filter(|_| !has_problems) {
        let mut target = globals::open_with_version(url, version).await?;
        job.show("creating the roles");
        job.copy_roles(&source, &mut target).await?;
        // The password comes before all contents, because any point of the volume's history can be restored.
        if request.has_job_password {
            job.set_password(&mut source, &mut target).await?;
        }
        let names: Vec<&str> = databases.iter().map(|(name, _)| name.as_str()).collect();
        let mut target = globals::make_room(&mut source, target, &names).await?;
        for (name, plan) in &databases {
            job.copy_database(&source, &mut target, name, plan.as_ref()).await?;
        }
        let mut target = globals::drop_scratch(target, &names).await?;
        if !request.has_job_password {
            job.set_password(&mut source, &mut target).await?;
        }
        target.close().await;
    }
    source.close().await;
    Ok(job.report.into_inner())
}

impl Job<'_> {
    fn show(&self, activity: &str) {
        self.progress.borrow_mut().report(activity);
    }

    fn note(&self, note: String) {
        self.report.borrow_mut().notes.push(note);
    }

    /// Opens a session in which dumps are read or restored.
    async fn connect(&self, server: &Server, database: &str) -> Result<Server> {
        let version = self.reported_version.to_string();
        server.with_settings(database, &[(VERSION_SETTING, &version), ("check_function_bodies", "off")]).await
    }

    /// Returns the plan for a database's rows, or `None` if it gets none.
    async fn plan(&self, source: &Server, database: &str) -> Result<Option<Plan>> {
        let Some(masking) = &self.request.masking else { return Ok(None) };
        let mut source = source.other_database(database).await?;
        source.roll_back_prepared().await?;
        let mut present = None;
        if let Some(url) = &masking.present {
            let mut server = Server::open_volume("the parent", url).await?;
            present = past::present_plan(&mut source, &mut server).await?;
            server.close().await;
        }
        let mut facts = source.masking_facts().await?;
        present.iter().for_each(|present| facts.adopt(present));
        let mut plan = Plan::new(facts, masking.keeps_unlabelled);
        plan.check_rules(&mut source).await?;
        if self.request.target.is_none() && plan.problems.is_empty() {
            plan.try_rules(&mut source).await?;
        }
        self.report.borrow_mut().add(database, &plan);
        self.note_omissions(&mut source, database).await?;
        source.close().await;
        Ok(Some(plan))
    }

    /// Creates one database. `other` is a session of the target in any database.
    async fn copy_database(
        &self,
        source: &Server,
        other: &mut Server,
        name: &str,
        plan: Option<&Plan>,
    ) -> Result<()> {
        self.show(&format!("creating the tables of {name}"));
        let mut source = self.connect(source, name).await?;
        let mut first =
            self.dump(&source, if plan.is_some() { Section::BeforeRows } else { Section::All }).await?;
        source.omit_own_objects(&mut first).await?;
        let first = globals::create_database(other, name, first).await?;
        let mut target = self.connect(other, name).await?;
        globals::copy_extension_files(&mut source, &mut target).await?;
        match plan.zip(self.request.masking.as_ref()) {
            None => self.restore(&mut target, &first).await?,
            Some((plan, masking)) => {
                let fill = async {
                    self.restore(&mut target, &first).await?;
                    self.copy_rows((&source, &target), plan, masking).await
                };
                let (mut last, ()) = tokio::try_join!(self.dump(&source, Section::AfterRows), fill)?;
                source.omit_own_objects(&mut last).await?;
                rows::copy_sequences(&mut source, &mut target, plan).await?;
                self.complete_schema(&mut target, last, plan, masking.jobs).await?;
            }
        }
        tokio::join!(source.close(), target.close());
        Ok(())
    }
}
