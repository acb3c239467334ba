//! Tests the plan and the search for drift without servers.

use super::drift::{self, Baseline};
use super::globals::{Globals, Property};
use super::plan::Plan;
use super::setting_in_sql;
use crate::check::CheckReport;

fn server(roles: &[&str]) -> Globals {
    let values = roles.iter().map(|role| (Property::Role((*role).to_owned()), String::new())).collect();
    Globals { database: "shop".to_owned(), shows_passwords: true, values, ..Globals::default() }
}

impl Globals {
    fn with(&self, property: Property, value: &str) -> Globals {
        let mut changed = self.clone();
        changed.values.insert(property, value.to_owned());
        changed
    }

    fn granting(&self, role: &str, member: &str) -> Globals {
        self.with(Property::Membership { role: role.to_owned(), member: member.to_owned() }, "")
    }
}

/// Returns the statements of `start`, its obstacles, and the baseline as it is read from the journal.
fn start(source: &Globals, target: &Globals) -> (Vec<String>, Vec<String>, Baseline) {
    let mut report = CheckReport::default();
    let plan = Plan::new(source.clone(), target.clone(), false, &mut report);
    let baseline = Baseline::parse(&plan.baseline(&plan.definitions()).to_note());
    let obstacles = report.findings.into_iter().filter(|one| one.is_obstacle).map(|one| one.object);
    (plan.definitions().into_iter().map(|one| one.sql).collect(), obstacles.collect(), baseline)
}

fn cures(source: &Globals, target: &Globals, baseline: &Baseline) -> Vec<String> {
    let differences = drift::find(source, target, Some(baseline));
    differences
        .iter()
        .map(|one| one.problem.split_once("Run there in BEGIN READ WRITE: ").unwrap().1.to_owned())
        .collect()
}

#[test]
fn a_member_of_the_administrator_does_not_become_a_superuser() {
    let superuser = Property::Attribute("postgres".to_owned(), "SUPERUSER");
    let source =
        server(&["postgres", "app"]).with(superuser.clone(), "NOSUPERUSER").granting("postgres", "app");
    let (statements, obstacles, _) = start(&source, &server(&["postgres"]).with(superuser, "SUPERUSER"));
    assert_eq!(statements, [r#"CREATE ROLE "app""#]);
    assert_eq!(obstacles, ["MEMBERSHIP of app in postgres"]);
}

#[test]
fn a_missing_predefined_role_is_an_obstacle_only_if_a_user_loses_access() {
    let mut source = server(&["pg_maintain", "pg_create_subscription", "rds_superuser", "app"])
        .granting("pg_maintain", "rds_superuser")
        .granting("pg_maintain", "app")
        .granting("pg_create_subscription", "app");
    source.providers_roles.insert("rds_superuser".to_owned());
    assert_eq!(start(&source, &server(&[])).1, ["MEMBERSHIP of app in pg_maintain"]);
}

#[test]
fn the_targets_own_roles_are_no_drift_but_a_dropped_role_is() {
    let source = server(&["app", "two\nlines"]);
    let baseline = start(&source, &server(&["other"])).2;
    let target = server(&["app", "two\nlines", "other"]).granting("app", "other");
    assert!(cures(&source, &target, &baseline).is_empty());
    assert!(cures(&target, &source, &baseline).is_empty());
    assert_eq!(
        cures(&server(&["app", "new"]), &server(&["app", "two\nlines", "later"]), &baseline),
        [r#"CREATE ROLE "new""#, "DROP ROLE \"two\nlines\""]
    );
}

#[test]
fn a_changed_password_is_drift_until_the_target_gets_one_too() {
    let salted = |salt: &str| {
        server(&["app"])
            .with(Property::Password("app".to_owned()), &format!("'SCRAM-SHA-256$4096:{salt}$secret:key'"))
    };
    let baseline = start(&salted("a"), &server(&[])).2;
    assert!(!baseline.to_note().contains("secret"));
    assert_eq!(cures(&salted("b"), &salted("a"), &baseline), [r#"ALTER ROLE "app" PASSWORD '...'"#]);
    assert_eq!(cures(&server(&["app"]), &salted("a"), &baseline), [r#"ALTER ROLE "app" PASSWORD NULL"#]);
    assert!(cures(&salted("b"), &salted("c"), &baseline).is_empty());
    assert!(
        cures(&salted("b"), &Globals { shows_passwords: false, ..server(&["app"]) }, &baseline).is_empty()
    );
}

#[test]
fn only_lists_are_split_into_items() {
    assert_eq!(
        setting_in_sql("search_path", r#""$user", public, "a, ""b""""#),
        r#"'$user', 'public', 'a, "b"'"#
    );
    assert_eq!(setting_in_sql("datestyle", "ISO, DMY"), "'ISO, DMY'");
}
