//! Draws a table: its name, column types, kind of key and layout.

use fastrand::Rng;

use super::pieces::{self, Piece};

/// Table names, in which `#` stands for a suffix.
const NAMES: [&str; 6] = [
    "plain#",
    r#""Mixed Case#""#,
    r#""it's ""a"".b\ %s $$ #""#,
    r#""Odd ""schema""; --"."größe#""#,
    r#""Odd ""schema""; --"."a,b#""#,
    "t#_has_a_name_that_is_nearly_as_long_as_any_name_can_ever_be",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Key {
    Primary,
    Composite,
    UniqueIndex,
    FullWithPrimary,
    Full,
    Deferrable,
    Nothing,
    Missing,
}

impl Key {
    fn sql(self, table: &str, number: usize) -> String {
        let alter = |action: &str| format!("alter table {table} {action};");
        match self {
            Key::Primary => alter("add primary key (k)"),
            Key::Composite => alter("add primary key (n, k)"),
            Key::UniqueIndex => {
                format!("create unique index key_{number} on {table} (k);")
                    + &alter(&format!("replica identity using index key_{number}"))
            }
            Key::FullWithPrimary => alter("add primary key (k), replica identity full"),
            Key::Full => alter("replica identity full"),
            Key::Deferrable => alter("add primary key (k) deferrable"),
            Key::Nothing => alter("add primary key (k), replica identity nothing"),
            Key::Missing => String::new(),
        }
    }
}

/// Draws a type of one of these classes, and an expression of `$v` that has this type.
fn column(rng: &mut Rng, classes: &[&str]) -> (String, String) {
    let text = pieces::text("types.txt");
    let lines = text.lines().map(|line| Vec::from_iter(line.splitn(3, " | ")));
    let fields =
        rng.choice(Vec::from_iter(lines.filter(|fields| classes.contains(&fields[0])))).expect("a type");
    (fields[1].to_owned(), fields[2].to_owned())
}

pub(super) fn draw(rng: &mut Rng, number: usize) -> Piece {
    use Key::*;
    let pattern = rng.choice(NAMES).expect("a name");
    let table = pattern.replace('#', &number.to_string());
    let keys =
        [Primary, Primary, Composite, UniqueIndex, FullWithPrimary, Full, Deferrable, Nothing, Missing];
    let key = rng.choice(keys).expect("a key");
    let is_hashed = matches!(key, Primary | Composite) && rng.bool();
    let persistence = if !is_hashed && rng.u8(..8) == 0 { "unlogged" } else { "" };
    // PostgreSQL needs a key to find a row with a value that has no equality.
    let classes: &[&str] = match key {
        Full | Deferrable | Missing => &["key", "comparable"],
        _ => &["key", "comparable", "other"],
    };
    let (k, a, b) = (column(rng, &["key"]), column(rng, classes), column(rng, classes));
    let generated = if rng.u8(..3) == 0 { "g int generated always as (n + 1) stored," } else { "" };
    let layout = if is_hashed { "partition by hash (k)" } else { "" };
    let mut sql = format!(
        r#"create {persistence} table {table} (gone int, k {} not null, {generated} "select" {}, "B b" {}, n int) {layout};
        alter table {table} drop gone; {}"#,
        k.0,
        a.0,
        b.0,
        key.sql(&table, number)
    );
    for remainder in (0..2).filter(|_| is_hashed) {
        let partition = pattern.replace('#', &format!("{number}_{remainder}"));
        sql += &format!(
            "create table {partition} partition of {table} for values with (modulus 2, remainder {remainder});"
        );
    }
    let insert =
        format!(r#"insert into {table} (k, "select", "B b", n) values ({}, {}, {}, $n);"#, k.1, a.1, b.1);
    let changes = format!(
        r#"update {table} set "select" = {} where n = $n - 10;
        update {table} set k = {} where n = $n - 20;
        delete from {table} where n = $n - 40;"#,
        a.1, k.1
    );
    Piece {
        name: format!("{key:?}({})", k.0),
        tags: Vec::from_iter(matches!(key, Deferrable | Nothing | Missing).then(|| "keyless".to_owned())),
        sql,
        write: insert.replace("$v", "$n") + &changes.replace("$v", "($n + 5)"),
        ..Piece::default()
    }
}
