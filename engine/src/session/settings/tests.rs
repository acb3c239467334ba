use super::*;

fn code(result: SqlResult<()>) -> &'static str {
    result.unwrap_err().sqlstate
}

#[test]
fn set_is_checked_and_spelled() {
    let mut settings = Settings::default();
    settings.set("STATEMENT_timeout", Some("5000"), false).unwrap();
    assert_eq!(settings.show("statement_timeout").unwrap(), "5s");
    assert_eq!(settings.timeout("statement_timeout"), Some(Duration::from_secs(5)));
    settings.set("statement_timeout", Some("1500ms"), false).unwrap();
    assert_eq!(settings.get("statement_timeout"), "1500ms");
    for (name, value, code_of, message) in [
        (
            "extra_float_digits",
            "9",
            "22023",
            "9 is outside the valid range for parameter \"extra_float_digits\" (-15 .. 3)",
        ),
        (
            "work_mem",
            "10",
            "22023",
            "10 kB is outside the valid range for parameter \"work_mem\" (64 .. 2147483647)",
        ),
        ("enable_seqscan", "2", "22023", "parameter \"enable_seqscan\" requires a Boolean value"),
        ("nonsense", "9", "42704", "unrecognized configuration parameter \"nonsense\""),
        ("server_version", "16", "55P02", "parameter \"server_version\" cannot be changed"),
        (
            "shared_buffers",
            "16",
            "55P02",
            "parameter \"shared_buffers\" cannot be changed without restarting the server",
        ),
        ("autovacuum", "off", "55P02", "parameter \"autovacuum\" cannot be changed now"),
        (
            "client_encoding",
            "KLINGON",
            "22023",
            "invalid value for parameter \"client_encoding\": \"KLINGON\"",
        ),
        (
            "default_transaction_isolation",
            "x",
            "22023",
            "invalid value for parameter \"default_transaction_isolation\": \"x\"",
        ),
        ("role", "somebody", "22023", "role \"somebody\" does not exist"),
        ("a.b-c", "1", "42602", "invalid configuration parameter name \"a.b-c\""),
    ] {
        let error = settings.set(name, Some(value), false).unwrap_err();
        assert_eq!((error.sqlstate, error.message.as_str()), (code_of, message));
    }
    settings.set("synchronous_commit", Some("no"), false).unwrap();
    settings.set("default_transaction_isolation", Some("SERIALIZABLE"), false).unwrap();
    assert_eq!(
        (settings.get("synchronous_commit"), settings.get("default_transaction_isolation")),
        ("off", "serializable")
    );
}

#[test]
fn a_rollback_takes_set_back_and_a_commit_takes_set_local_back() {
    let mut settings = Settings::default();
    settings.set("application_name", Some("a"), false).unwrap();
    settings.end_transaction(false);
    assert_eq!(settings.get("application_name"), "");
    settings.set("application_name", Some("b"), false).unwrap();
    settings.set("application_name", Some("c"), true).unwrap();
    assert_eq!(settings.get("application_name"), "c");
    settings.end_transaction(true);
    assert_eq!(settings.get("application_name"), "b");
    settings.set("application_name", None, false).unwrap();
    settings.end_transaction(true);
    assert_eq!(settings.get("application_name"), "");
}

#[test]
fn a_savepoint_takes_back_what_was_set_behind_it() {
    let mut settings = Settings::default();
    settings.set("application_name", Some("a"), false).unwrap();
    let mark = settings.savepoint_mark();
    settings.set("application_name", Some("b"), false).unwrap();
    settings.set("application_name", Some("c"), true).unwrap();
    settings.set("work_mem", Some("8MB"), false).unwrap();
    settings.rollback_to(mark);
    assert_eq!((settings.get("application_name"), settings.get("work_mem")), ("a", "4MB"));
    settings.end_transaction(true);
    assert_eq!((settings.get("application_name"), settings.get("work_mem")), ("a", "4MB"));
}

#[test]
fn applications_make_settings_of_their_own() {
    let mut settings = Settings::default();
    assert_eq!(settings.show("app.user").unwrap_err().sqlstate, "42704");
    settings.set("App.User", Some("7"), true).unwrap();
    assert_eq!(settings.show("app.user").unwrap(), "7");
    settings.end_transaction(true);
    assert_eq!(settings.show("app.user").unwrap(), "", "known from then on, as in PostgreSQL");
    settings.set("app.user", Some("8"), false).unwrap();
    settings.reset_all();
    assert_eq!(settings.show("app.user").unwrap(), "");
    assert_eq!(code(settings.set("app", Some("8"), false)), "42704");
}

#[test]
fn a_path_is_split_at_commas_outside_of_quotes() {
    let mut settings = Settings::default();
    settings.set_server_setting("session_authorization", "anna");
    assert_eq!(settings.search_path(), ["anna", "public"]);
    settings.set("search_path", Some("Foo, \"Bar, b\", \"a\"\"b\""), false).unwrap();
    assert_eq!(settings.search_path(), ["foo", "Bar, b", "a\"b"]);
    settings.set("search_path", Some("\"\""), false).unwrap();
    assert!(settings.search_path().is_empty());
}

#[test]
fn only_a_custom_setting_takes_a_huge_value() {
    let (mut settings, huge) = (Settings::default(), "a,".repeat(200_000) + "a");
    assert_eq!(settings.set("search_path", Some(&huge), false).unwrap_err().sqlstate, "54000");
    settings.set("app.document", Some(&huge), false).unwrap();
}

#[test]
fn only_changes_are_reported() {
    let mut settings = Settings::default();
    let mut names = Vec::new();
    settings.report_changed_parameters(|name, _| names.push(name));
    assert_eq!(names.len(), 13, "{names:?}");
    settings.set("application_name", Some("x"), false).unwrap();
    settings.set("work_mem", Some("8MB"), false).unwrap();
    let mut changes = Vec::new();
    settings.report_changed_parameters(|name, value| changes.push((name, value.to_owned())));
    assert_eq!(changes, [("application_name", "x".to_owned())]);
}

#[test]
fn settings_are_listed_with_their_base_unit() {
    let mut settings = Settings::default();
    settings.set("work_mem", Some("8MB"), false).unwrap();
    let all: Vec<SettingInfo> = settings.all().collect();
    assert!(all.len() > 350);
    let work_mem = all.iter().find(|setting| setting.name == "work_mem").unwrap();
    assert_eq!(
        (work_mem.shown.as_str(), work_mem.value.as_str(), work_mem.unit),
        ("8MB", "8192", Some("kB"))
    );
    assert_eq!((work_mem.reset_value.as_str(), work_mem.min.as_deref()), ("4096", Some("64")));
}

#[test]
fn unimplemented_values_are_recognized() {
    let mut settings = Settings::default();
    for (name, ignored, implemented) in [
        ("array_nulls", "off", "on"),
        ("quote_all_identifiers", "on", "off"),
        ("backslash_quote", "false", "on"),
        ("exit_on_error", "true", "off"),
        ("lc_monetary", "de_DE.UTF-8", "C.UTF-8"),
        ("lc_numeric", "de_DE.UTF-8", "en_US.UTF-8"),
        ("lc_time", "de_DE.UTF-8", "POSIX"),
        ("lo_compat_privileges", "on", "off"),
        ("password_encryption", "md5", "scram-sha-256"),
        ("timezone_abbreviations", "India", "Default"),
    ] {
        for value in [ignored, implemented] {
            settings.set(name, Some(value), false).unwrap();
            assert_eq!(settings.has_ignored_value(name), value == ignored, "{name} = {value}");
        }
    }
}
