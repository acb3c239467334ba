//! Reads the files in `pieces/`, from which a seed draws. They can change without a build.
//!
//! In an SQL file, `-- # NAME TAG...` starts a piece. A piece with the tag `superuser` or `utf8` needs such a source, and a `keyless`
//! one needs `--replica-identity-full`.

use std::path::Path;

#[derive(Debug, Clone, Default)]
pub(super) struct Piece {
    pub(super) name: String,
    pub(super) tags: Vec<String>,
    /// The DDL, which the role `app` runs.
    pub(super) sql: String,
    /// The statements after `-- write:`, which change the piece's rows.
    pub(super) write: String,
    /// The text after `-- cause:`, which a refusal because of this piece must contain.
    pub(super) cause: String,
    /// The text after `-- no way back:`, with which `cutover --way-back` must refuse. The tag `way-back-to-15` exempts that version.
    pub(super) no_way_back: Option<String>,
}

impl Piece {
    pub(super) fn has(&self, tag: &str) -> bool {
        self.tags.iter().any(|own| own == tag)
    }
}

pub(super) fn text(file: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/migration/seeded/pieces");
    std::fs::read_to_string(folder.join(file)).expect(file)
}

pub(super) fn read(file: &str) -> Vec<Piece> {
    text(file).split("\n-- # ").skip(1).map(parse).collect()
}

fn parse(text: &str) -> Piece {
    let (header, body) = text.split_once('\n').expect("a piece has statements");
    let mut words = header.split(' ').map(str::to_owned);
    let (sql, write) = body.split_once("-- write:\n").unwrap_or((body, ""));
    let value = |key: &str| body.lines().find_map(|line| line.strip_prefix(key)).map(str::to_owned);
    Piece {
        name: words.next().unwrap_or_default(),
        tags: words.collect(),
        sql: sql.to_owned(),
        write: write.to_owned(),
        cause: value("-- cause: ").unwrap_or_default(),
        no_way_back: value("-- no way back: "),
    }
}
