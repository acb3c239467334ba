//! The table `plays`, a log of a video service. Its values are pseudo-random functions of the row number, in SQL that all three
//! systems evaluate alike.

/// Each column's definition and value. `g` is the row number, `a` to `f` are uniform below 2^31, and `viewer` and `video` are
/// skewed toward small numbers.
const COLUMNS: [(&str, &str); 40] = [
    ("play_id bigint", "a * 4000000000 + g"),
    ("started timestamp", "timestamp '2026-03-01' + (g * 2 + a % 60) * interval '1 second'"),
    ("play_date date", "date '2026-03-01' + ((g * 2 + a % 60) / 86400)::int"),
    ("viewer_id bigint", "viewer * 7046029254 + 11"),
    ("visit_id bigint", "g / 4"),
    ("video_id int", "video"),
    ("channel_id int", "video % 2003"),
    ("city_id int", "(viewer % 97) * (viewer % 89)"),
    ("address int", "(viewer * 48271 + c % 2) % 2147483647"),
    ("country char(2)", "chr(65 + (viewer % 13)::int) || chr(65 + (viewer % 7)::int)"),
    (
        "lang varchar(8)",
        "case viewer % 9 when 0 then 'de' when 1 then 'fr' when 2 then 'pt-BR' else 'en' end",
    ),
    (
        "device text",
        "case c % 7 when 0 then 'television' when 1 then 'tablet' when 2 then 'desktop' else 'phone' end",
    ),
    ("model text", "case when c % 7 > 2 then 'Model ' || (viewer % 170) else '' end"),
    ("os smallint", "viewer % 11"),
    ("app_version smallint", "100 + d % 40"),
    ("width smallint", "640 + 160 * (c % 13)"),
    ("height smallint", "360 + 90 * (c % 13)"),
    ("age smallint", "case when viewer % 5 > 0 then 16 + viewer % 61 end"),
    ("tier smallint", "viewer % 4"),
    ("campaign_id int", "case when d % 50 = 0 then 1 + e % 30 else 0 end"),
    (
        "title text",
        "case video % 23 when 0 then 'Cooking with ' when 1 then 'Über den ' else 'Episode of ' end || substr(md5(video::text), 1, 8 + (video % 20)::int)",
    ),
    (
        "page text",
        "'https://video.example/' || case d % 17 when 0 then 'live/' when 1 then 'shorts/' else 'watch/' end || video || '?list=' || (e % 3)",
    ),
    (
        "origin text",
        "case when e % 5 < 2 then 'https://site' || ((f % 40) * (d % 30)) || '.example/article/' || (f % 500) else '' end",
    ),
    (
        "search text",
        "case when f % 7 = 0 then 'how to ' || substr(md5(((e % 600) * (d % 400))::text), 1, 10) else '' end",
    ),
    ("edge text", "'edge-' || (e % 64)"),
    ("failure text", "case when f % 101 = 0 then 'timeout ' || (e % 9) end"),
    ("seconds int", "(d % 60) * (e % 61)"),
    ("resumed_at int", "f % 3600"),
    ("bytes bigint", "(d % 60) * (e % 61) * (200000 + f % 400000)"),
    ("startup_ms int", "50 + (c % 70) * (f % 50)"),
    ("stalls smallint", "(d % 5) * (f % 3) / 3"),
    ("seeks smallint", "e % 6"),
    ("bitrate float8", "(300 + f % 80000)::float8 / 10"),
    ("watched float8", "(e % 1001)::float8 / 1000"),
    ("loudness real", "(d % 64)::float8 / 4"),
    ("revenue numeric(10,4)", "(c % 5000) * 0.0001"),
    ("is_live boolean", "d % 17 = 0"),
    ("is_muted boolean", "f % 9 = 0"),
    ("is_autoplay boolean", "c % 3 = 0"),
    ("is_finished boolean", "e % 1001 > 900"),
];

pub(super) fn create_table() -> String {
    format!("create table plays ({})", COLUMNS.map(|(definition, _)| definition).join(", "))
}

/// Returns the statement that inserts a row for each number of `series`, a call of `generate_series` with an alias.
pub(super) fn insert(series: &str) -> String {
    let factors = [
        ("a", 1_103_515_245),
        ("b", 742_938_285),
        ("c", 950_706_376),
        ("d", 1_226_874_159),
        ("e", 62_089_911),
        ("f", 1_343_714_438),
    ];
    let random = factors.map(|(name, factor)| {
        let linear = format!("((g::bigint + 1) * {factor} % 2147483647)");
        format!("{linear} * {linear} % 2147483647 as {name}")
    });
    // OFFSET keeps the planners from computing a random number again for each of its uses.
    format!(
        "insert into plays select {} from (select *, (a % 20011) * (b % 20021) / 1500 as viewer, \
         (b % 1009) * (c % 1013) * (a % 1019) / 10000 as video from (select g::bigint as g, {} from {series}(g) offset 0) r offset 0) s",
        COLUMNS.map(|(_, value)| value).join(", "),
        random.join(", "),
    )
}
