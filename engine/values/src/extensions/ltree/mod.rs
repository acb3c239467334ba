//! The extension `ltree`: paths in a tree of labels, with patterns and a GiST operator class.

mod index;
mod path;
mod pattern;

use self::path::Path;
use self::pattern::{LabelQuery, PathPattern};
use super::{ClassSupport, EMPTY, ExtensionDefinition, OperatorClassDefinition, type_names};
use crate::calling::args::{int, int4_from_usize, text};
use crate::{DataType, Datum, ExtensionType, SqlError, SqlResult, SqlType, function, sqlstate};

impl SqlType {
    pub const LTREE: SqlType = SqlType::from_oid_unchecked(15_010);
    const LTREE_ARRAY: SqlType = SqlType::from_oid_unchecked(15_011);
    pub const LQUERY: SqlType = SqlType::from_oid_unchecked(15_012);
    const LQUERY_ARRAY: SqlType = SqlType::from_oid_unchecked(15_013);
    pub const LTXTQUERY: SqlType = SqlType::from_oid_unchecked(15_014);
}

/// Returns the elements of an array, or else the value itself.
fn elements(value: &Datum) -> SqlResult<&[Datum]> {
    let Some(array) = value.as_array() else { return Ok(std::slice::from_ref(value)) };
    if array.dims.len() > 1 {
        return Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, "array must be one-dimensional"));
    }
    if array.items.iter().any(Datum::is_null) {
        return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, "array must not contain nulls"));
    }
    Ok(&array.items)
}

/// A test of a path against an operand.
type Test = fn(&Path, &Datum) -> SqlResult<bool>;

const IS_ANCESTOR: Test = |path, other| Ok(path.is_ancestor_of(other.argument()?));
const IS_DESCENDANT: Test = |path, other| Ok(other.argument::<Path>()?.is_ancestor_of(path));
const MATCHES_QUERY: Test = |path, query| Ok(query.argument::<LabelQuery>()?.matches(path));
const MATCHES_PATTERN: Test = |path, patterns| {
    Ok(elements(patterns)?.iter().filter_map(Datum::downcast::<PathPattern>).any(|one| one.matches(path)))
};

/// Returns the first of a path or an array of paths that passes a test, or NULL.
fn first(paths: &Datum, test: Test, operand: &Datum) -> SqlResult<Datum> {
    for path in elements(paths)? {
        if test(path.argument()?, operand)? {
            return Ok(path.clone());
        }
    }
    Ok(Datum::Null)
}

fn any(paths: &Datum, test: Test, operand: &Datum) -> SqlResult<Datum> {
    Ok(Datum::Bool(!first(paths, test, operand)?.is_null()))
}

/// Returns the labels from position `start` up to `end`, which are zero-based.
fn slice(path: &Path, start: i64, end: i64) -> SqlResult<Datum> {
    if start < 0 || start > end || start >= path.levels() as i64 {
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "invalid positions"));
    }
    Path::from_labels(path.labels().take(end as usize).skip(start as usize)).map(Path::into_datum)
}

/// Implements `subpath`, whose negative arguments count from the end.
fn subpath(a: &[Datum]) -> SqlResult<Datum> {
    let path: &Path = a[0].argument()?;
    let (levels, start) = (path.levels() as i64, int(&a[1]));
    // As in PostgreSQL, an offset before the beginning wraps around once.
    let start = (0..2).fold(start, |start, _| if start < 0 { levels + start } else { start });
    let end = match a.get(2).map(int) {
        None => levels.max(start),
        Some(len) if len < 0 => levels + len,
        Some(len) => start + len,
    };
    slice(path, start, end)
}

/// Returns the position of the first occurrence of one path in another, or -1.
fn position(a: &[Datum]) -> SqlResult<Datum> {
    let [whole, part] =
        [a[0].argument::<Path>()?, a[1].argument()?].map(|path| path.labels().collect::<Vec<_>>());
    let offset = a.get(2).map_or(0, int);
    let from = if offset < 0 { (whole.len() as i64 + offset).max(0) } else { offset } as usize;
    let is_there = |start: &usize| {
        sextant_resources::checkpoint();
        !part.is_empty() && whole[*start..].starts_with(&part)
    };
    Ok(Datum::Int4((from..whole.len()).find(is_there).map_or(-1, |start| start as i32)))
}

/// Returns the longest path that is a proper ancestor of all, or NULL.
fn common_ancestor(paths: &[Datum]) -> SqlResult<Datum> {
    let paths = paths.iter().map(Datum::argument).collect::<SqlResult<Vec<&Path>>>()?;
    let Some(first) = paths.first() else { return Ok(Datum::Null) };
    let shared = |path: &&Path| {
        let same = path.labels().zip(first.labels()).take_while(|(a, b)| a == b).count();
        Some(same.min(path.levels().checked_sub(1)?))
    };
    match paths.iter().map(shared).min().flatten() {
        Some(levels) => Path::from_labels(first.labels().take(levels)).map(Path::into_datum),
        None => Ok(Datum::Null),
    }
}

fn concatenate(first: &Path, second: &Path) -> SqlResult<Datum> {
    Path::from_labels(first.labels().chain(second.labels())).map(Path::into_datum)
}

pub(super) static EXTENSION: ExtensionDefinition = ExtensionDefinition {
    number: 21,
    name: "ltree",
    version: "1.2",
    description: "paths of labels in a tree, and patterns that match them",
    first_oid: 8400,
    types: &[
        ExtensionType::new::<Path>(SqlType::LTREE, type_names!("ltree"), true),
        ExtensionType::new::<PathPattern>(SqlType::LQUERY, type_names!("lquery"), false),
        ExtensionType::new::<LabelQuery>(SqlType::LTXTQUERY, type_names!("ltxtquery"), false),
    ],
    functions: &[
        function!("nlevel", [LTREE] -> INT4, |_, a| int4_from_usize(a[0].argument::<Path>()?.levels())),
        function!("subltree", [LTREE, INT4, INT4] -> LTREE, |_, a| slice(a[0].argument()?, int(&a[1]), int(&a[2]))),
        function!("subpath", [LTREE, INT4] -> LTREE, |_, a| subpath(a)),
        function!("subpath", [LTREE, INT4, INT4] -> LTREE, |_, a| subpath(a)),
        function!("index", [LTREE, LTREE] -> INT4, |_, a| position(a)),
        function!("index", [LTREE, LTREE, INT4] -> INT4, |_, a| position(a)),
        function!("text2ltree", [TEXT] -> LTREE, |_, a| Path::parse(text(&a[0])).map(Path::into_datum)),
        function!("ltree2text", [LTREE] -> TEXT, |_, a| Ok(Datum::text(a[0].argument::<Path>()?.as_str()))),
        function!("lca", [LTREE_ARRAY] -> LTREE, |_, a| common_ancestor(elements(&a[0])?)),
        function!("lca", [LTREE, LTREE] -> LTREE, |_, a| common_ancestor(a)),
        function!("lca", [LTREE, LTREE, LTREE] -> LTREE, |_, a| common_ancestor(a)),
        function!("lca", [LTREE, LTREE, LTREE, LTREE] -> LTREE, |_, a| common_ancestor(a)),
        function!("lca", [LTREE, LTREE, LTREE, LTREE, LTREE] -> LTREE, |_, a| common_ancestor(a)),
        function!("lca", [LTREE, LTREE, LTREE, LTREE, LTREE, LTREE] -> LTREE, |_, a| common_ancestor(a)),
        function!("lca", [LTREE, LTREE, LTREE, LTREE, LTREE, LTREE, LTREE] -> LTREE, |_, a| common_ancestor(a)),
        function!("lca", [LTREE, LTREE, LTREE, LTREE, LTREE, LTREE, LTREE, LTREE] -> LTREE, |_, a| common_ancestor(a)),
        function!("ltree_addltree", [LTREE, LTREE] -> LTREE, |_, a| concatenate(a[0].argument()?, a[1].argument()?)),
        function!("ltree_addtext", [LTREE, TEXT] -> LTREE, |_, a| concatenate(a[0].argument()?, &Path::parse(text(&a[1]))?)),
        function!("ltree_textadd", [TEXT, LTREE] -> LTREE, |_, a| concatenate(&Path::parse(text(&a[0]))?, a[1].argument()?)),
        function!("ltree_isparent", [LTREE, LTREE] -> BOOL, |_, a| any(&a[0], IS_ANCESTOR, &a[1])),
        function!("ltree_risparent", [LTREE, LTREE] -> BOOL, |_, a| any(&a[0], IS_DESCENDANT, &a[1])),
        function!("ltq_regex", [LTREE, LQUERY] -> BOOL, |_, a| any(&a[0], MATCHES_PATTERN, &a[1])),
        function!("ltq_rregex", [LQUERY, LTREE] -> BOOL, |_, a| any(&a[1], MATCHES_PATTERN, &a[0])),
        function!("lt_q_regex", [LTREE, LQUERY_ARRAY] -> BOOL, |_, a| any(&a[0], MATCHES_PATTERN, &a[1])),
        function!("lt_q_rregex", [LQUERY_ARRAY, LTREE] -> BOOL, |_, a| any(&a[1], MATCHES_PATTERN, &a[0])),
        function!("ltxtq_exec", [LTREE, LTXTQUERY] -> BOOL, |_, a| any(&a[0], MATCHES_QUERY, &a[1])),
        function!("ltxtq_rexec", [LTXTQUERY, LTREE] -> BOOL, |_, a| any(&a[1], MATCHES_QUERY, &a[0])),
        function!("_ltree_isparent", [LTREE_ARRAY, LTREE] -> BOOL, |_, a| any(&a[0], IS_ANCESTOR, &a[1])),
        function!("_ltree_r_isparent", [LTREE, LTREE_ARRAY] -> BOOL, |_, a| any(&a[1], IS_ANCESTOR, &a[0])),
        function!("_ltree_risparent", [LTREE_ARRAY, LTREE] -> BOOL, |_, a| any(&a[0], IS_DESCENDANT, &a[1])),
        function!("_ltree_r_risparent", [LTREE, LTREE_ARRAY] -> BOOL, |_, a| any(&a[1], IS_DESCENDANT, &a[0])),
        function!("_ltq_regex", [LTREE_ARRAY, LQUERY] -> BOOL, |_, a| any(&a[0], MATCHES_PATTERN, &a[1])),
        function!("_ltq_rregex", [LQUERY, LTREE_ARRAY] -> BOOL, |_, a| any(&a[1], MATCHES_PATTERN, &a[0])),
        function!("_lt_q_regex", [LTREE_ARRAY, LQUERY_ARRAY] -> BOOL, |_, a| any(&a[0], MATCHES_PATTERN, &a[1])),
        function!("_lt_q_rregex", [LQUERY_ARRAY, LTREE_ARRAY] -> BOOL, |_, a| any(&a[1], MATCHES_PATTERN, &a[0])),
        function!("_ltxtq_exec", [LTREE_ARRAY, LTXTQUERY] -> BOOL, |_, a| any(&a[0], MATCHES_QUERY, &a[1])),
        function!("_ltxtq_rexec", [LTXTQUERY, LTREE_ARRAY] -> BOOL, |_, a| any(&a[1], MATCHES_QUERY, &a[0])),
        function!("_ltree_extract_isparent", [LTREE_ARRAY, LTREE] -> LTREE, |_, a| first(&a[0], IS_ANCESTOR, &a[1])),
        function!("_ltree_extract_risparent", [LTREE_ARRAY, LTREE] -> LTREE, |_, a| first(&a[0], IS_DESCENDANT, &a[1])),
        function!("_ltq_extract_regex", [LTREE_ARRAY, LQUERY] -> LTREE, |_, a| first(&a[0], MATCHES_PATTERN, &a[1])),
        function!("_ltxtq_extract_exec", [LTREE_ARRAY, LTXTQUERY] -> LTREE, |_, a| first(&a[0], MATCHES_QUERY, &a[1])),
    ],
    operators: &[
        ("||", "ltree_addltree"),
        ("||", "ltree_addtext"),
        ("||", "ltree_textadd"),
        ("@>", "ltree_isparent"),
        ("@>", "_ltree_isparent"),
        ("@>", "_ltree_r_risparent"),
        ("<@", "ltree_risparent"),
        ("<@", "_ltree_risparent"),
        ("<@", "_ltree_r_isparent"),
        ("~", "ltq_regex"),
        ("~", "ltq_rregex"),
        ("~", "_ltq_regex"),
        ("~", "_ltq_rregex"),
        ("?", "lt_q_regex"),
        ("?", "lt_q_rregex"),
        ("?", "_lt_q_regex"),
        ("?", "_lt_q_rregex"),
        ("@", "ltxtq_exec"),
        ("@", "ltxtq_rexec"),
        ("@", "_ltxtq_exec"),
        ("@", "_ltxtq_rexec"),
        ("?@>", "_ltree_extract_isparent"),
        ("?<@", "_ltree_extract_risparent"),
        ("?~", "_ltq_extract_regex"),
        ("?@", "_ltxtq_extract_exec"),
        // These variants never use an index.
        ("^@>", "ltree_isparent"),
        ("^<@", "ltree_risparent"),
        ("^~", "ltq_regex"),
        ("^?", "lt_q_regex"),
        ("^@", "ltxtq_exec"),
    ],
    operator_classes: &[
        OperatorClassDefinition::new("btree", "ltree_ops", SqlType::LTREE, ClassSupport::OfType).by_default(),
        OperatorClassDefinition::new(
            "gist",
            "gist_ltree_ops",
            SqlType::LTREE,
            ClassSupport::Gist(&index::PATHS),
        )
        .by_default(),
        OperatorClassDefinition::new(
            "gist",
            "gist__ltree_ops",
            SqlType::LTREE_ARRAY,
            ClassSupport::Gist(&index::PATHS),
        )
        .by_default(),
        OperatorClassDefinition::new("hash", "hash_ltree_ops", SqlType::LTREE, ClassSupport::OfType)
            .by_default(),
    ],
    ..EMPTY
};
