//! Extensions whose members exist only while the extension is installed. Each is one module with an [`ExtensionDefinition`], and one
//! line in [`ALL`].
//!
//! Invariant: the OIDs of an extension's members follow from their positions in its lists, and are stored. Only append to these lists.

mod anon;
mod boolean_query;
mod btree_gist;
mod cube;
mod earthdistance;
pub(crate) mod intarray;
mod ltree;
mod postgis;
mod support;
pub mod vector;

use std::collections::HashMap;

use sextant_resources::Lazy;

use self::support::declared;
pub use self::support::{
    Accumulator, DeclaredFunction, ExtensionAggregate, ExtensionSupport, FunctionGroup, Parameter, SUPPORTED,
    Search, declared_named, search_for,
};
use crate::calling::{Function, ScalarBody, SetReturningFunction};
use crate::cast::Context;
use crate::gist::GistClass;
use crate::types::FIRST_USER_OID;
use crate::{Datum, ExtensionType, SqlResult, SqlType};

/// The registered extensions.
pub const ALL: &[&ExtensionDefinition] = &[
    &anon::EXTENSION,
    &btree_gist::EXTENSION,
    &cube::EXTENSION,
    &earthdistance::EXTENSION,
    &intarray::EXTENSION,
    &ltree::EXTENSION,
    &MODDATETIME,
    &PG_CRON,
    &postgis::EXTENSION,
    &TABLEFUNC,
    &vector::EXTENSION,
];

/// The lowest OID of an extension's type. Drivers expect to know every type below 10,000.
pub const FIRST_TYPE_OID: u32 = 15_000;

/// The members and properties of an extension.
#[derive(Debug)]
pub struct ExtensionDefinition {
    /// The number from which the extension's OID is derived.
    pub number: u32,
    pub name: &'static str,
    pub version: &'static str,
    pub description: &'static str,
    /// The extensions that must be installed first.
    pub requires: &'static [&'static str],
    /// The OID of the first function. Up to 200 OIDs from here on belong to the extension, and
    /// an [`ExtensionSupport`] can add more.
    pub first_oid: u32,
    pub types: &'static [ExtensionType],
    pub functions: &'static [Function<ScalarBody>],
    pub set_returning: &'static [SetReturningFunction],
    /// Each operator's symbol, and the name of the function whose overloads implement it.
    pub operators: &'static [(&'static str, &'static str)],
    /// The operators that PostgreSQL's extension defines for a type, although the built-in ones have the same results.
    pub redefined_operators: &'static [(&'static str, SqlType)],
    pub casts: &'static [ExtensionCast],
    pub operator_classes: &'static [OperatorClassDefinition],
}

/// A cast from or to a type of an extension.
#[derive(Debug)]
pub struct ExtensionCast {
    pub from: SqlType,
    pub to: SqlType,
    pub context: Context,
    /// Converts a value to the given type, without checking its modifier.
    pub convert: fn(&Datum, SqlType) -> SqlResult<Datum>,
}

/// An operator class of an extension.
#[derive(Debug)]
pub struct OperatorClassDefinition {
    pub access_method: &'static str,
    pub name: &'static str,
    pub input_type: SqlType,
    pub is_default: bool,
    pub support: ClassSupport,
}

/// What an index method needs to know about an operator class.
#[derive(Debug, Clone, Copy)]
pub enum ClassSupport {
    /// The method's support for the type applies.
    OfType,
    Gist(&'static GistClass),
    /// The distance by which a vector index orders.
    Distance(vector::Metric),
}

impl OperatorClassDefinition {
    const fn new(
        access_method: &'static str,
        name: &'static str,
        input_type: SqlType,
        support: ClassSupport,
    ) -> Self {
        OperatorClassDefinition { access_method, name, input_type, is_default: false, support }
    }

    const fn by_default(self) -> Self {
        OperatorClassDefinition { is_default: true, ..self }
    }
}

/// A definition without members, which the others extend.
const EMPTY: ExtensionDefinition = ExtensionDefinition {
    number: 0,
    name: "",
    version: "",
    description: "",
    requires: &[],
    first_oid: 0,
    types: &[],
    functions: &[],
    set_returning: &[],
    operators: &[],
    redefined_operators: &[],
    casts: &[],
    operator_classes: &[],
};

/// The members of this and the next two extensions are ordinary objects, which CREATE EXTENSION creates from a script.
static MODDATETIME: ExtensionDefinition = ExtensionDefinition {
    number: 26,
    name: "moddatetime",
    version: "1.0",
    description: "a trigger that stamps each updated row with the time",
    ..EMPTY
};

static PG_CRON: ExtensionDefinition = ExtensionDefinition {
    number: 27,
    name: "pg_cron",
    version: "1.6",
    description: "runs SQL commands on a schedule",
    ..EMPTY
};

static TABLEFUNC: ExtensionDefinition = ExtensionDefinition {
    number: 25,
    name: "tablefunc",
    version: "1.0",
    description: "pivot tables with crosstab, and other functions that return rows",
    ..EMPTY
};

/// Returns the names that [`ExtensionType::new`] takes.
macro_rules! type_names {
    ($name:literal) => {
        [$name, concat!("_", $name), concat!($name, "[]")]
    };
}
use type_names;

pub(crate) const TYPE_COUNT: usize = {
    let (mut count, mut n) = (0, 0);
    while n < ALL.len() {
        count += ALL[n].types.len();
        n += 1;
    }
    count
};

pub(crate) const fn nth_type(mut n: usize) -> &'static ExtensionType {
    let mut extension = 0;
    while n >= ALL[extension].types.len() {
        n -= ALL[extension].types.len();
        extension += 1;
    }
    &ALL[extension].types[n]
}

/// Iterates over the types of all extensions, without their array types.
pub fn types() -> impl Iterator<Item = (&'static ExtensionDefinition, &'static ExtensionType)> {
    ALL.iter().flat_map(|extension| extension.types.iter().map(move |ty| (*extension, ty)))
}

/// Looks up a type that is not an array type.
#[inline]
#[must_use]
pub fn type_by_oid(oid: u32) -> Option<(&'static ExtensionDefinition, &'static ExtensionType)> {
    if !(FIRST_TYPE_OID..FIRST_USER_OID).contains(&oid) {
        return None;
    }
    types().find(|(_, ty)| ty.names.oid == oid)
}

/// Returns the extension that defines a type or its element type.
#[must_use]
pub fn defining(ty: SqlType) -> Option<&'static ExtensionDefinition> {
    Some(type_by_oid(ty.element().unwrap_or(ty).oid)?.0)
}

pub(crate) fn cast_between(from: SqlType, to: SqlType) -> Option<&'static ExtensionCast> {
    let extensions = [from, to].into_iter().filter_map(|ty| type_by_oid(ty.oid));
    extensions.flat_map(|(of, _)| of.casts).find(|cast| (cast.from.oid, cast.to.oid) == (from.oid, to.oid))
}

/// A function or operator of an extension.
#[derive(Debug)]
pub struct Member {
    pub extension: &'static ExtensionDefinition,
    pub args: &'static [SqlType],
    /// The OID of the function. An operator has that of its function.
    pub oid: u32,
}

/// The offset of the first set-returning function's OID from [`ExtensionDefinition::first_oid`].
const SET_RETURNING_OID_OFFSET: u32 = 180;

impl ExtensionDefinition {
    /// Iterates over the operators, each with its function.
    pub fn operator_functions(
        &self,
    ) -> impl Iterator<Item = (&'static str, &'static Function<ScalarBody>)> + use<> {
        let functions = self.functions;
        self.operators.iter().flat_map(move |(symbol, name)| {
            functions
                .iter()
                .filter(move |function| function.name == *name)
                .map(move |function| (*symbol, function))
        })
    }
}

/// Returns the functions with this name, or the operators with this symbol.
#[must_use]
pub fn members_named(name: &str) -> &'static [Member] {
    static BY_NAME: Lazy<HashMap<&'static str, Vec<Member>>> = Lazy::new(|| {
        let mut by_name: HashMap<_, Vec<Member>> = HashMap::new();
        for extension in ALL.iter().copied() {
            let mut add =
                |name, args, oid| by_name.entry(name).or_default().push(Member { extension, args, oid });
            for (function, oid) in extension.functions.iter().zip(extension.first_oid..) {
                add(function.name, function.args, oid);
                let symbols = extension.operators.iter().filter(|(_, name)| *name == function.name);
                symbols.for_each(|(symbol, _)| add(symbol, function.args, oid));
            }
            for (rows, oid) in
                extension.set_returning.iter().zip(extension.first_oid + SET_RETURNING_OID_OFFSET..)
            {
                add(rows.function.name, rows.function.args, oid);
            }
            for support in SUPPORTED.iter().filter(|support| support.extension == extension.name) {
                support.functions().for_each(|(of, oid)| add(of.function.name, of.function.args, oid));
                let aggregates = support.aggregates.iter().zip(support.first_aggregate_oid..);
                aggregates.for_each(|(of, oid)| add(of.name, of.args, oid));
            }
        }
        by_name
    });
    BY_NAME.get(name).map_or(&[], Vec::as_slice)
}

/// Looks up a function or operator by its declared parameter types.
#[must_use]
pub fn member(name: &str, args: &[SqlType]) -> Option<&'static Member> {
    members_named(name)
        .iter()
        .find(|member| member.args.iter().map(|ty| ty.oid).eq(args.iter().map(|ty| ty.oid)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_oids_stay() {
        for (name, args, oid) in [
            ("l2_distance", &[SqlType::VECTOR, SqlType::VECTOR][..], 8200),
            ("nlevel", &[SqlType::LTREE], 8400),
            ("cube_dim", &[SqlType::CUBE], 8606),
            ("icount", &[SqlType::INT4_ARRAY], 9000),
            ("geometry_overlaps", &[SqlType::GEOMETRY, SqlType::GEOMETRY], 9600),
            ("st_extent", &[SqlType::GEOMETRY], 7160),
        ] {
            assert_eq!(member(name, args).map(|member| member.oid), Some(oid), "{name}");
        }
    }

    #[test]
    fn each_further_member_has_its_own_oid_and_signature() {
        let mut oids = std::collections::HashSet::new();
        let names = ALL.iter().flat_map(|extension| extension.functions).map(|function| function.name);
        let rows = ALL.iter().flat_map(|extension| extension.set_returning).map(|rows| rows.function.name);
        let declared =
            SUPPORTED.iter().flat_map(|support| support.functions()).map(|(of, _)| of.function.name);
        let aggregates = SUPPORTED.iter().flat_map(|support| support.aggregates).map(|of| of.name);
        for name in
            names.chain(rows).chain(declared).chain(aggregates).collect::<std::collections::BTreeSet<_>>()
        {
            assert!(!SUPPORTED.iter().any(|support| support.omits(name)), "{name} is listed as omitted");
            for one in members_named(name) {
                assert!(one.oid < 10_000 && oids.insert(one.oid), "{name} has the OID {}", one.oid);
                assert_eq!(
                    member(name, one.args).map(|first| first.oid),
                    Some(one.oid),
                    "{name} is declared twice"
                );
            }
        }
    }

    #[test]
    fn every_operator_has_a_function_and_oids_do_not_overlap() {
        for extension in ALL {
            assert!(extension.functions.len() <= SET_RETURNING_OID_OFFSET as usize);
            for (symbol, name) in extension.operators {
                assert!(extension.functions.iter().any(|function| function.name == *name), "{symbol} {name}");
            }
            let is_near = |other: &&&ExtensionDefinition| other.first_oid.abs_diff(extension.first_oid) < 200;
            assert!(
                extension.first_oid == 0 || ALL.iter().filter(is_near).count() == 1,
                "{}",
                extension.name
            );
        }
    }
}
