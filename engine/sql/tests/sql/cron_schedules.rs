//! Tests of the schedules of `pg_cron` jobs.

use sextant_sql::cron::Schedule;
use sextant_values::make_date;

/// Returns the days of February 2024 on which a schedule matches at some time. The first was a Thursday.
fn days_of_february(text: &str) -> Vec<u32> {
    let Ok(Schedule::Calendar(calendar)) = Schedule::parse(text) else { panic!("{text}") };
    let start = |day| i64::from(make_date(2024, 2, day).unwrap()) * 86_400;
    (1..=29).filter(|day| calendar.last_match(start(*day) - 1, start(*day) + 86_399).is_some()).collect()
}

#[test]
fn days_match_as_in_crontab() {
    for (text, days) in [
        ("0 12 $ * *", &[29][..]),
        ("0 12 1,$ FEB *", &[1, 29]),
        ("0 0 * jan,mar-dec *", &[]),
        ("@weekly", &[4, 11, 18, 25]),
        ("5 4 * * 7", &[4, 11, 18, 25]),
        ("0 0 13 * fri", &[2, 9, 13, 16, 23]),
        ("0 0 */2 * fri", &[9, 23]),
        ("0 0 3-20/8 * *", &[3, 11, 19]),
        ("0 0 */10 * sat-sun", &[11]),
        ("@monthly", &[1]),
    ] {
        assert_eq!(days_of_february(text), days, "{text}");
    }
}

#[test]
fn the_last_match_excludes_the_start_of_the_period() {
    let Ok(Schedule::Calendar(calendar)) = Schedule::parse(" */15  1-2 * * * ") else { panic!() };
    assert_eq!(calendar.last_match(0, 3599), None);
    assert_eq!(calendar.last_match(3599, 3600), Some(3600));
    assert_eq!(calendar.last_match(3600, 4499), None);
    assert_eq!(calendar.last_match(0, 86_399), Some(2 * 3600 + 45 * 60));
}

#[test]
fn text_after_the_last_field_is_ignored() {
    for (text, meaning) in
        [("0 3 * * * *", "0 3 * * *"), ("0 3 * * 1 # weekly", "0 3 * * 1"), ("@daily 5", "@daily")]
    {
        assert_eq!(Schedule::parse(text).unwrap(), Schedule::parse(meaning).unwrap(), "{text}");
    }
}

#[test]
fn invalid_schedules_are_refused() {
    assert_eq!(Schedule::parse("59 Seconds").ok(), Some(Schedule::Interval(59)));
    let fields =
        ["60 * * * *", "* * 0 * *", "* * * * 8", "5-1 * * * *", "*/0 * * * *", "5/2 * * * *", "$ * * * *"];
    let others =
        ["", "* * * *", "5 seconds *", "1, * * * *", "0 seconds", "60 seconds", "1 minute", "@often"];
    for text in fields.into_iter().chain(others) {
        assert!(Schedule::parse(text).is_err(), "{text}");
    }
}

#[test]
fn a_job_for_one_hour_runs_once_on_the_days_when_the_clock_changes() {
    let berlin = sextant_values::TimeZone::parse("Europe/Berlin").unwrap();
    // Returns the minutes of a day, in UTC, at which a job runs.
    let runs = |schedule: &str, day: i64| {
        let Ok(Schedule::Calendar(calendar)) = Schedule::parse(schedule) else { panic!("{schedule}") };
        let is_due = |second: i64| calendar.last_match_in(&berlin, second - 1, second).is_some();
        (0..180).filter(|minute| is_due(day * 86_400 + minute * 60)).collect::<Vec<_>>()
    };
    // The clock changed at 01:00 UTC on 2000-03-26 and on 2000-10-29.
    let (winter, spring, autumn) = (10, 85, 302);
    assert_eq!([winter, spring, autumn].map(|day| runs("30 2 * * *", day)), [[90], [60], [30]]);
    assert_eq!([winter, spring, autumn].map(|day| runs("30 * * * *", day)), [[30, 90, 150]; 3]);
}
