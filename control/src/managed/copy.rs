//! Fills masked and schema-only branches through SQL. Such a branch shares no page with its parent, so nothing that was left out can
//! be read from it, not even at a past time.

use serde_json::{Value, json};
use sextant_history::archive::LocalFuture;
use sextant_meta::branch_jobs::Recipe;
use sextant_meta::limits::VolumeLimits;
use sextant_meta::{MetaError, VolumeInfo};

use super::job::{Job, JobControl, Password, random_secret};
use super::{ManageError, Manager, url};
use crate::moment::Moment;

const JOBS_DEFAULT: u16 = 4;
const JOBS_MAX: u16 = 64;
const KEY_BYTES_MAX: usize = 4096;
/// The number of problems that a refusal lists.
const PROBLEMS_MAX: usize = 10;

/// What a branch with [`Source::Schema`](super::Source::Schema) gets besides the roles and the schema.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct CopyOptions {
    /// Whether it gets the parent's rows, masked.
    pub is_masked: bool,
    /// Whether unlabelled columns that may hold personal data are kept, instead of stopping the job.
    pub keeps_unlabelled: bool,
    /// The key of the pseudonyms. The default is a random one.
    pub key: Option<String>,
    /// The number of tables that are copied at once.
    pub jobs: Option<u16>,
    pub keeps_passwords: bool,
    pub keeps_user_mappings: bool,
    /// Whether a reset gives the superusers another password than the one with which the branch was created.
    pub has_new_password: bool,
    pub control: JobControl,
}

/// A branch that has been created or reset.
#[non_exhaustive]
pub struct Created {
    /// It includes the password, if the branch has got a new one.
    pub url: String,
    /// The new password of its superusers, which is stored nowhere.
    pub password: Option<String>,
    /// The report of a masked or schema-only copy, a `CopyReport` of `sextant-migrate`.
    pub report: Option<Value>,
}

/// What a job has put into a masked or schema-only branch.
pub(super) struct Filled {
    pub(super) recipe: Recipe,
    report: Value,
    /// A superuser who has got a password that the user does not know yet, and that password.
    login: Option<(String, String)>,
}

impl Created {
    pub(super) fn new(url: String, filled: Option<Filled>) -> Created {
        let (report, login) = filled.map_or((None, None), |filled| (Some(filled.report), filled.login));
        match login {
            Some((user, password)) => {
                Created { url: url::with_login(&url, &user, &password), password: Some(password), report }
            }
            None => Created { url, password: None, report },
        }
    }
}

fn invalid<T>(why: impl Into<String>) -> Result<T, ManageError> {
    Err(ManageError::Invalid(why.into()))
}

fn upgrade_unfinished() -> ManageError {
    ManageError::Conflict(
        "masked branches need a finished upgrade; nothing was changed. Run `sextant finish-upgrade`"
            .to_owned(),
    )
}

impl CopyOptions {
    /// Returns the recipe of a new branch, or `None` if it is not filled through SQL.
    pub(super) fn recipe(&self, is_copy: bool) -> Result<Option<Recipe>, ManageError> {
        if self.is_masked && !is_copy {
            return invalid("a masked branch needs a parent");
        }
        if (self.keeps_passwords || self.keeps_user_mappings) && (self.is_masked || !is_copy) {
            return invalid("only a schema-only branch can keep passwords or user mappings");
        }
        self.check_masking(self.is_masked)?;
        let mut recipe = Recipe::default();
        (recipe.is_masked, recipe.keeps_unlabelled, recipe.has_key) =
            (self.is_masked, self.keeps_unlabelled, self.key.is_some());
        (recipe.keeps_passwords, recipe.keeps_user_mappings) =
            (self.keeps_passwords, self.keeps_user_mappings);
        Ok(is_copy.then_some(recipe))
    }

    /// Returns the recipe with which a branch is reset.
    pub(super) fn repeat(
        &self,
        name: &str,
        mut recipe: Option<Recipe>,
    ) -> Result<Option<Recipe>, ManageError> {
        self.check_masking(recipe.as_ref().is_some_and(|recipe| recipe.is_masked))?;
        if self.has_new_password && recipe.as_ref().is_none_or(|recipe| recipe.keeps_passwords) {
            return invalid(format!(
                "branch \"{name}\" has its parent's passwords, so it cannot get a new one; nothing was changed"
            ));
        }
        if let Some(recipe) = &mut recipe {
            recipe.password_verifier.take_if(|_| self.has_new_password);
            if recipe.has_key && self.key.is_none() {
                return invalid(format!(
                    "branch \"{name}\" was masked with a key of yours, which is not stored; nothing was changed. Give it again with \
                     --key-file"
                ));
            }
            recipe.has_key = self.key.is_some();
        }
        Ok(recipe)
    }

    fn check_masking(&self, is_masked: bool) -> Result<(), ManageError> {
        let is_wrong_key =
            |key: &String| key.is_empty() || key.len() > KEY_BYTES_MAX || key.contains(char::is_control);
        match () {
            () if !is_masked && (self.keeps_unlabelled || self.key.is_some() || self.jobs.is_some()) => {
                invalid(
                    "a key, a number of jobs and keeping unlabelled columns apply only to a masked branch",
                )
            }
            () if self.key.as_ref().is_some_and(is_wrong_key) => {
                invalid(format!("the key must have 1 to {KEY_BYTES_MAX} bytes, and no control characters"))
            }
            () if self.jobs.is_some_and(|jobs| !(1..=JOBS_MAX).contains(&jobs)) => {
                invalid(format!("the number of jobs must be between 1 and {JOBS_MAX}"))
            }
            () => Ok(()),
        }
    }

    fn request(&self, recipe: &Recipe, urls: &Urls) -> Result<Value, ManageError> {
        let masking = json!({
            "present": urls.present,
            "key": self.key.clone().map_or_else(random_secret, Ok)?,
            "keeps_unlabelled": recipe.keeps_unlabelled,
            "jobs": self.jobs.unwrap_or(JOBS_DEFAULT),
        });
        Ok(json!({ "copy": {
            "source": urls.source,
            "target": urls.target,
            "has_job_password": urls.is_target_locked,
            "masking": recipe.is_masked.then_some(masking),
            "password_verifier": recipe.password_verifier,
            "keeps_user_mappings": recipe.keeps_user_mappings,
        }}))
    }
}

/// The volumes that a copy connects to.
#[derive(Default)]
struct Urls {
    source: String,
    /// The parent as it is now, whose rules also apply to a past source.
    present: Option<String>,
    target: Option<String>,
    is_target_locked: bool,
}

fn texts<'a>(report: &'a Value, field: &str) -> Vec<&'a str> {
    report[field].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
}

fn not_masked(why: &str) -> ManageError {
    ManageError::Conflict(format!("cannot mask, so no branch was created or changed: {why}"))
}

impl Job<'_> {
    async fn clone_for_masking(&self, parent: &VolumeInfo, at: Option<Moment>) -> Result<Urls, ManageError> {
        let clone = async |at| self.hidden_clone(parent, at).await?.ok_or_else(upgrade_unfinished);
        let source = clone(at).await?;
        let present = if at.is_some() { Some(clone(None).await?) } else { None };
        Ok(Urls { source, present, ..Urls::default() })
    }

    /// Creates the reserved volume `name`, and fills it from `parent`.
    pub(super) async fn fill(
        &self,
        (name, id): (&str, u64),
        (parent, at): (&VolumeInfo, Option<Moment>),
        mut recipe: Recipe,
        options: &CopyOptions,
    ) -> Result<Filled, ManageError> {
        let (manager, router) = (self.manager, &self.controller.url);
        let locked = self.lock(name, id, Some(recipe.clone())).await?;
        let mut urls = match recipe.is_masked {
            true => self.clone_for_masking(parent, at).await?,
            false => Urls { source: self.direct_url(parent, at).await?, ..Urls::default() },
        };
        (urls.is_target_locked, urls.target) = (locked.is_some(), locked);
        if !urls.is_target_locked {
            // The upgrade may have finished between the lock and the clone.
            if recipe.is_masked {
                return Err(upgrade_unfinished());
            }
            manager
                .notices
                .send("until the upgrade is finished, clients can connect to a branch that is being created");
            urls.target = Some(url::as_first_superuser(router, name, &manager.notices).await);
        }
        manager.create_empty(name, Some(parent)).await?;
        let needs_password = !recipe.keeps_passwords && recipe.password_verifier.is_none();
        let password = needs_password.then(Password::generate).transpose()?;
        recipe.password_verifier =
            password.as_ref().map(|new| new.verifier.clone()).or(recipe.password_verifier);
        let report = self.work(&options.request(&recipe, &urls)?).await;
        let report = report
            .map_err(|why| if recipe.is_masked { not_masked(&why) } else { ManageError::Schema(why) })?;
        let mut problems = texts(&report, "problems");
        if !problems.is_empty() {
            let rest = problems.split_off(problems.len().min(PROBLEMS_MAX)).len();
            let rest =
                if rest == 0 { String::new() } else { format!(". A dry run lists {rest} more problems") };
            return Err(not_masked(&(problems.join("; ") + &rest)));
        }
        let limits = match manager.client.volume_summary(&parent.name).await {
            Err(MetaError::NotKnownYet { .. }) => VolumeLimits::default(),
            summary => summary?.limits,
        };
        if limits != VolumeLimits::default() {
            manager.client.limit_volume(name, limits.to_changes()).await?;
        }
        let superusers = texts(&report, "superusers");
        let user = superusers.iter().find(|name| url::has_user(router, name)).or(superusers.first());
        // If the parent admits everyone, so does the branch, and nobody is told the password.
        recipe.password_verifier.take_if(|_| user.is_none() && password.is_some());
        let login = user.zip(password).map(|(user, password)| ((*user).to_owned(), password.text));
        Ok(Filled { recipe, report, login })
    }
}

impl Manager {
    /// Describes a branch in JSON, with the fields `password` and `report` if it has just got them.
    pub fn describe_created<'a>(
        &'a self,
        name: &'a str,
        created: Created,
    ) -> LocalFuture<'a, Result<Value, ManageError>> {
        Box::pin(async move {
            let mut described = json!(self.describe_with_details(name).await?);
            if let Some(password) = created.password {
                (described["url"], described["password"]) = (created.url.into(), password.into());
            }
            created.report.into_iter().for_each(|report| described["report"] = report);
            Ok(described)
        })
    }

    /// Returns the report that masking `parent` would give, with each column's fate and all problems. No branch is created.
    pub fn plan_masking<'a>(
        &'a self,
        parent: &'a str,
        at: Option<Moment>,
        options: &'a CopyOptions,
    ) -> LocalFuture<'a, Result<Value, ManageError>> {
        Box::pin(async move {
            let Some(recipe) = options.recipe(true)?.filter(|recipe| recipe.is_masked) else {
                return invalid("only a masked branch has a dry run");
            };
            let plan = async |job: &Job<'_>| {
                let urls = job.clone_for_masking(&self.ready_volume(parent).await?, at).await?;
                job.work(&options.request(&recipe, &urls)?).await.map_err(|why| not_masked(&why))
            };
            self.with_job(&options.control, plan).await
        })
    }
}
