//! The built-in operators as PostgreSQL lists them, with their function names. For example, `int4pl` is `+` on two integers.
//!
//! `operators.txt` has one line per operator: OID, symbol, left, right and result types, function, commutator, negator, and
//! whether it supports merge (`m`) and hash (`h`) joins. The binder decides which operators exist, and resolves some of them
//! without a table. `extension_operators.txt` has the operators of extensions in the same form, each followed by its extension.

use std::collections::HashMap;

use sextant_resources::Lazy;
use sextant_values::SqlType;
use sextant_values::extensions::{self, ExtensionDefinition};
use sextant_values::functions::resolve::{Callable, ResolvedCall, resolve};

use crate::Extension;
use crate::objects::extension::MEMBER_OID_OFFSET;

/// A built-in operator, parsed from one line of `operators.txt`.
#[derive(Debug)]
pub struct Operator {
    pub oid: u32,
    pub symbol: &'static str,
    /// The operand types: one for a prefix operator, otherwise two.
    pub operand_types: Vec<SqlType>,
    pub result_type: SqlType,
    pub function_name: &'static str,
    pub commutator_oid: u32,
    pub negator_oid: u32,
    pub can_merge: bool,
    pub can_hash: bool,
    pub extension: Option<&'static Extension>,
}

impl Callable for Operator {
    fn arg(&self, n: usize) -> Option<SqlType> {
        self.operand_types.get(n).copied()
    }

    fn takes_count(&self, count: usize) -> bool {
        count == self.operand_types.len()
    }

    fn is_operator(&self) -> bool {
        false
    }

    fn result(&self) -> SqlType {
        self.result_type
    }
}

/// The listed operators whose types are all supported.
static ALL: Lazy<Vec<Operator>> =
    Lazy::new(|| include_str!("operators.txt").lines().filter_map(read).collect());

static OF_EXTENSIONS: Lazy<Vec<Operator>> = Lazy::new(|| {
    let listed = include_str!("extension_operators.txt").lines().filter_map(read);
    let mut all: Vec<_> =
        listed.chain(extensions::ALL.iter().flat_map(|definition| defined_by(definition))).collect();
    all.sort_by_key(|operator| operator.oid);
    all
});

/// Returns the operators of an extension, including the comparisons of its types.
fn defined_by(definition: &'static ExtensionDefinition) -> impl Iterator<Item = Operator> {
    let own = definition
        .operator_functions()
        .map(|(symbol, function)| (symbol, function.args.to_vec(), function.result, function.name));
    let comparable = definition.types.iter().filter(|ty| ty.is_comparable);
    let comparisons =
        comparable.flat_map(|ty| ["=", "<>", "<", "<=", ">", ">="].map(|symbol| (symbol, ty.sql_type())));
    let built_in = comparisons.chain(definition.redefined_operators.iter().copied());
    let all = own.chain(built_in.map(|(symbol, ty)| (symbol, vec![ty; 2], SqlType::BOOL, "")));
    all.zip(definition.first_oid + MEMBER_OID_OFFSET..).map(
        |((symbol, operand_types, result_type, function_name), oid)| Operator {
            oid,
            symbol,
            operand_types,
            result_type,
            function_name,
            commutator_oid: 0,
            negator_oid: 0,
            can_merge: symbol == "=",
            can_hash: false,
            extension: Extension::by_name(definition.name),
        },
    )
}

static BY_FUNCTION: Lazy<HashMap<&'static str, Vec<&'static Operator>>> = Lazy::new(|| {
    let mut by_function: HashMap<_, Vec<_>> = HashMap::new();
    ALL.iter().for_each(|operator| by_function.entry(operator.function_name).or_default().push(operator));
    by_function
});

fn read(line: &'static str) -> Option<Operator> {
    let mut words = line.split(' ');
    let (oid, symbol) = (words.next()?.parse().ok()?, words.next()?);
    let (left, right) = (words.next()?, words.next()?);
    let ty = SqlType::from_name;
    let sides = if left == "-" { vec![ty(right)?] } else { vec![ty(left)?, ty(right)?] };
    let (result, function) = (ty(words.next()?)?, words.next()?);
    let (commutator, negator) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
    let flags = words.next()?;
    let (merges, hashes) = (flags.contains('m'), flags.contains('h'));
    Some(Operator {
        oid,
        symbol,
        operand_types: sides,
        result_type: result,
        function_name: function,
        commutator_oid: commutator,
        negator_oid: negator,
        can_merge: merges,
        can_hash: hashes,
        extension: words.next().and_then(Extension::by_name),
    })
}

/// Returns all built-in operators, sorted by OID.
pub fn all() -> &'static [Operator] {
    &ALL
}

/// Returns the operators of all extensions, sorted by OID.
pub fn extension_operators() -> &'static [Operator] {
    &OF_EXTENSIONS
}

/// Resolves an operator among those of the extensions.
pub fn resolve_in_extensions(symbol: &str, given: &[SqlType]) -> Option<&'static Operator> {
    let named =
        OF_EXTENSIONS.iter().filter(|operator| operator.symbol == symbol && operator.may_apply_to(given));
    resolve(named, given).ok().map(|found| found.function)
}

impl Operator {
    /// Whether the operator is a candidate for these operands. If it takes a type of an extension, one operand must have such a type.
    pub fn may_apply_to(&self, given: &[SqlType]) -> bool {
        let is_own = |ty: &SqlType| match self.extension.and_then(Extension::defined_type) {
            Some(own) => ty.oid == own.oid,
            None => extensions::defining(*ty).is_some(),
        };
        !self.depends_through_type() || given.iter().any(is_own)
    }

    /// Whether a definition that uses the operator also depends on a type of its extension.
    pub fn depends_through_type(&self) -> bool {
        self.extension.and_then(Extension::defined_type).is_some()
            || self.operand_types.iter().any(|ty| extensions::defining(*ty).is_some())
    }
}

/// Looks up a built-in operator or an operator of an extension by OID.
pub fn by_oid(oid: u32) -> Option<&'static Operator> {
    let find = |all: &'static [Operator]| {
        all.binary_search_by_key(&oid, |operator| operator.oid).ok().map(|n| &all[n])
    };
    find(&ALL).or_else(|| find(&OF_EXTENSIONS))
}

/// Looks up the built-in operator with exactly this symbol and these operand types.
pub fn find_exact(symbol: &str, sides: &[SqlType]) -> Option<&'static Operator> {
    let is_it = |operator: &&Operator| {
        let same = operator.operand_types.iter().zip(sides).all(|(own, given)| own.oid == given.oid);
        operator.symbol == symbol && operator.operand_types.len() == sides.len() && same
    };
    ALL.iter().find(is_it)
}

/// Resolves a call of an operator's function, such as `int4pl`, to the operator.
pub fn resolve_by_function(name: &str, given: &[SqlType]) -> Option<ResolvedCall<'static, Operator>> {
    resolve(BY_FUNCTION.get(name)?.iter().copied(), given).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_stand_for_operators() {
        let found = resolve_by_function("int4pl", &[SqlType::INT4, SqlType::INT2]).unwrap();
        assert_eq!((found.function.symbol, found.result), ("+", SqlType::INT4));
        assert!(resolve_by_function("int4pl", &[SqlType::TEXT, SqlType::INT2]).is_none());
        assert_eq!(find_exact("=", &[SqlType::INT4, SqlType::INT8]).unwrap().oid, 15);
        assert!(extension_operators().is_sorted_by(|a, b| a.oid < b.oid), "two operators share an OID");
        assert_eq!(by_oid(96).unwrap().function_name, "int4eq");
        assert!(all().iter().all(|one| one.commutator_oid == 0 || by_oid(one.commutator_oid).is_some()));
    }
}
