//! Tests the functions of the extension `anon`, whose key is a setting of the session.

use sextant_testkit::cluster::Cluster;

use crate::kept_data::check;
use crate::replicas::{run, text};

#[tokio::test(flavor = "multi_thread")]
async fn a_pseudonym_depends_on_its_seed_its_salt_and_the_key() {
    let mut cluster = Cluster::started();
    let client = cluster.connect().await;
    run(&client, "create extension anon; create extension citext; create extension pgcrypto; set anon.salt = 'key'; set search_path = ''").await;
    // Users with a key file rely on these.
    let pinned = "select anon.pseudo_email('bob'), anon.pseudo_first_name('bob'), anon.pseudo_shift(1), left(anon.hash('bob'), 12)";
    check(&client, &[(pinned, "bianca.meyer.urxt6yhh5o@example.net|Bianca|397334922|361808c5f54e")]).await;
    for condition in [
        "anon.hash(1) = anon.hash(1.00) and anon.hash(1::int8) = anon.hash('1'::char(3))",
        "anon.hash('Bob'::public.citext) = anon.hash('bob'::varchar)",
        "anon.pseudo_email('bob', 'salt') <> anon.pseudo_email('bob')",
        "anon.pseudo_city(null::int) is null and anon.pseudo_xor(null) is null",
        "anon.concat(anon.upper(anon.left('ab', 1)), anon.make_date(2000, 1, 2)::text) = 'A2000-01-02' and anon.dummy_words('[2,2]') ~ '^[a-z]+ [a-z]+$'",
        "anon.pseudo_xor(anon.pseudo_xor(-7)) = -7",
        "anon.digest('a', 'b', 'md5') = md5('ab')",
        "anon.partial('abcdefgh', 1, 'xx', 3) = 'axxfgh' and anon.partial_email('carol@mail.co.uk') = 'ca******@ma******.uk'",
        "(select count(distinct anon.fake_email()) = 9999 and count(distinct anon.pseudo_uuid(n)) = 9999 from generate_series(1, 9999) n)",
        "(select array_agg(distinct anon.random_int_between(1, 3)) = '{1,2,3}' from generate_series(1, 999))",
        "(select array_agg(distinct anon.random_in('{a,b}'::text[])) = '{a,b}' from generate_series(1, 999))",
        "(select min(n) between 90 and 94 and max(n) between 106 and 110 from (select anon.noise(100, 0.1) from generate_series(1, 999)) s (n))",
    ] {
        check(&client, &[(&format!("select {condition}"), "t")]).await;
    }
    let before = text(&client, "select anon.hash('bob')").await;
    run(&client, "set anon.salt = 'other'").await;
    assert_ne!(text(&client, "select anon.hash('bob')").await, before);
    cluster.stop();
}
