//! Tests the plan on made-up catalogs.

use super::facts::{Column, Facts, ForeignKey, Partitioning, Table, UniqueKey};
use super::plan::{Fate, Plan};

/// Makes the table `tN` from columns of the form `name type [label]`. The type `int` is a number.
fn table(oid: u32, columns: &[&str]) -> (u32, Table) {
    let column = |text: &&str| {
        let mut parts = text.splitn(3, ' ').map(str::to_owned);
        let (name, base_type) = (parts.next().unwrap(), parts.next().unwrap());
        let category = if base_type == "int" { "N" } else { "S" }.to_owned();
        Column { name, category, base_type, label: parts.next(), ..Column::default() }
    };
    (
        oid,
        Table { name: format!("t{oid}"), columns: columns.iter().map(column).collect(), ..Table::default() },
    )
}

/// Makes a plan in which the column `b` of each table references the column `b` of the next one, unless that has only `a`.
fn chain(tables: &[&[&str]]) -> Plan {
    let key = |table: u32| ForeignKey {
        name: "fk".to_owned(),
        table,
        referenced: table + 1,
        columns: vec![(
            "b".to_owned(),
            if table as usize + 1 == tables.len() { "a" } else { "b" }.to_owned(),
        )],
    };
    let facts = Facts {
        tables: (1..).zip(tables).map(|(oid, columns)| table(oid, columns)).collect(),
        foreign_keys: (1..tables.len() as u32).map(key).collect(),
        random_functions: ["fake_email".to_owned()].into(),
        ..Facts::default()
    };
    Plan::new(facts, false)
}

fn statements(plan: &Plan, oid: u32) -> [String; 2] {
    plan.copy_statements(oid, &plan.facts.tables[&oid])
}

#[track_caller]
fn has_problem(plan: &Plan, part: &str) {
    assert!(
        plan.problems.len() == 1 && plan.problems.iter().all(|one| one.contains(part)),
        "{:?}",
        plan.problems
    );
}

#[test]
fn a_rule_follows_a_chain_of_foreign_keys_with_its_first_type() {
    let plan = chain(&[&["b text"], &["b text"], &["a char(9) MASKED WITH FUNCTION anon.hash(t3.a)"]]);
    assert!(plan.problems.is_empty());
    assert_eq!(
        statements(&plan, 1)[0],
        "COPY (SELECT CAST(CASE WHEN b IS NOT NULL THEN CAST(anon.hash(b) AS char(9)) END AS text) FROM ONLY t1 ) TO STDOUT"
    );
}

#[test]
fn a_column_that_references_a_masked_number_is_not_kept() {
    let plan = chain(&[&["b text"], &["b int"], &["a int MASKED WITH FUNCTION anon.pseudo_xor(a)"]]);
    assert!(plan.rule(1, "b").is_some() && plan.rule(2, "b").is_some());
    let plan = chain(&[&["b uuid", "c uuid"], &["a uuid NOT MASKED"]]);
    assert!(matches!(plan.fates[&(1, "b".to_owned())], Fate::Kept(_)));
    assert_eq!(plan.fates[&(1, "c".to_owned())], Fate::Unlabelled);
}

#[test]
fn a_rule_that_breaks_a_foreign_key_is_a_problem() {
    let hashed = "a text MASKED WITH FUNCTION anon.hash(a)";
    has_problem(&chain(&[&["b text"], &["a text MASKED WITH FUNCTION anon.fake_email()"]]), "is random");
    has_problem(
        &chain(&[&["b text"], &["a text MASKED WITH FUNCTION anon.hash(c)", "c int"]]),
        "outside that key",
    );
    has_problem(&chain(&[&["b text NOT MASKED"], &[hashed]]), "would get other values");
    has_problem(
        &chain(&[&["b text MASKED WITH FUNCTION anon.hash(b)"], &["a text NOT MASKED"]]),
        "which is not",
    );
    for label in ["b text MASKED WITH VALUE NULL", "b text MASKED WITH FUNCTION anon.hash(b)"] {
        assert!(chain(&[&[label], &[hashed]]).problems.is_empty(), "{label}");
    }
}

#[test]
fn a_unique_key_needs_a_column_with_many_results() {
    let is_refused = |rule: &str, keys: &[&[&str]]| {
        let key = |columns: &&[&str]| UniqueKey {
            name: "key".to_owned(),
            table: 1,
            columns: columns.iter().map(|name| (*name).to_owned()).collect(),
        };
        let tables = [table(1, &["id int", &format!("a text MASKED WITH VALUE {rule}")])].into();
        !Plan::new(Facts { tables, unique_keys: keys.iter().map(key).collect(), ..Facts::default() }, false)
            .problems
            .is_empty()
    };
    for few in ["'x'", "anon.pseudo_city(a)", "anon.fake_last_name()::text", "anon.partial_email(a)"] {
        assert!(is_refused(few, &[&["a"]]) && !is_refused(few, &[&["a", "id"]]), "{few}");
    }
    for many in ["NULL", "anon.fake_email()", "anon.hash(a)", "anon.fake_city() || id"] {
        assert!(!is_refused(many, &[&["a"]]), "{many}");
    }
}

#[test]
fn a_partition_follows_its_parent_and_is_routed_again_if_the_key_is_masked() {
    let with_key = |key: &str| {
        let (mut parent, mut partition) =
            (table(1, &["a text MASKED WITH VALUE 'x'", "n int"]), table(2, &["n int", "a text"]));
        parent.1.partitioning = Some(Partitioning { is_by_hash: false, columns: vec![Some(key.to_owned())] });
        (partition.1.parents, partition.1.is_partition) = (vec![1], true);
        statements(&Plan::new(Facts { tables: [parent, partition].into(), ..Facts::default() }, false), 2)
    };
    assert_eq!(
        with_key("n"),
        ["COPY (SELECT n, CAST('x' AS text) FROM ONLY t2 ) TO STDOUT", "COPY t2 (n, a) FROM STDIN"]
    );
    assert_eq!(with_key("a")[1], "COPY t1 (n, a) FROM STDIN");
}

#[test]
fn a_key_on_one_partition_masks_the_others_too() {
    let mut tables = [
        table(1, &["a int MASKED WITH FUNCTION anon.pseudo_xor(a)"]),
        table(2, &["b int"]),
        table(3, &["b int"]),
        table(4, &["b int"]),
    ];
    for (_, partition) in &mut tables[2..] {
        (partition.parents, partition.is_partition) = (vec![2], true);
    }
    let key = ForeignKey {
        name: "fk".to_owned(),
        table: 3,
        referenced: 1,
        columns: vec![("b".to_owned(), "a".to_owned())],
    };
    let plan = Plan::new(Facts { tables: tables.into(), foreign_keys: vec![key], ..Facts::default() }, false);
    assert!(plan.problems.is_empty() && (2..=4).all(|oid| plan.rule(oid, "b").is_some()), "{plan:?}");
}

#[test]
fn a_key_to_a_column_that_is_generated_from_a_masked_one_needs_a_rule() {
    let mut facts = chain(&[&["b int"], &["a int", "c int MASKED WITH VALUE 0"]]).facts;
    facts.tables.get_mut(&2).unwrap().columns[0].generated_from = Some(["c".to_owned()].into());
    has_problem(&Plan::new(facts, true), "generated from a masked one");
}
