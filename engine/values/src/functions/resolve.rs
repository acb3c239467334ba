//! Function and operator overload resolution, including the argument and result types of a call (PostgreSQL 15 manual, 10.2 and
//! 10.3; `func_select_candidate`, `enforce_generic_type_consistency`).

use super::Function;
use crate::cast::{Context, common_type, context};
use crate::{SqlType, TypeCategory, oids};

/// The signature of a candidate function or operator in overload resolution.
pub trait Callable {
    /// Returns the declared type of argument `n` (0-based).
    fn arg(&self, n: usize) -> Option<SqlType>;

    /// Whether the candidate accepts `count` arguments.
    fn takes_count(&self, count: usize) -> bool;

    /// Whether the candidate is an operator.
    fn is_operator(&self) -> bool;

    /// Returns the declared result type.
    fn result(&self) -> SqlType;
}

impl<Run> Callable for Function<Run> {
    fn arg(&self, n: usize) -> Option<SqlType> {
        Function::arg_type(self, n)
    }

    fn takes_count(&self, count: usize) -> bool {
        Function::accepts_arg_count(self, count)
    }

    fn is_operator(&self) -> bool {
        Function::is_operator(self)
    }

    fn result(&self) -> SqlType {
        self.result
    }
}

impl<F: Callable> Callable for &F {
    fn arg(&self, n: usize) -> Option<SqlType> {
        (**self).arg(n)
    }

    fn takes_count(&self, count: usize) -> bool {
        (**self).takes_count(count)
    }

    fn is_operator(&self) -> bool {
        (**self).is_operator()
    }

    fn result(&self) -> SqlType {
        (**self).result()
    }
}

/// The result of overload resolution: the selected function and the actual types of the call.
#[derive(Debug)]
pub struct ResolvedCall<'f, F> {
    /// The selected function.
    pub function: &'f F,
    /// The type that each argument is coerced to.
    pub types: Vec<SqlType>,
    /// The actual result type.
    pub result: SqlType,
}

/// A resolved call of a built-in function.
pub type ResolvedBuiltin<'f, Run> = ResolvedCall<'f, Function<Run>>;

/// The reason why overload resolution failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OverloadError {
    /// No candidate accepts the argument types.
    None,
    /// Several candidates match equally well.
    Ambiguous,
    /// The actual type of a polymorphic argument, such as `anyelement`, cannot be determined.
    Undetermined,
}

/// Selects the best match among the overloads of one name.
///
/// # Errors
/// When no candidate matches, or several match equally well.
pub fn resolve<'f, F: Callable + 'f>(
    candidates: impl IntoIterator<Item = &'f F>,
    given: &[SqlType],
) -> Result<ResolvedCall<'f, F>, OverloadError> {
    let all: Vec<&F> = candidates.into_iter().filter(|f| f.takes_count(given.len())).collect();
    let is_exact = |f: &&&F| given.iter().enumerate().all(|(n, ty)| declared(f, n).oid == ty.oid);
    if let Some(function) = all.iter().find(is_exact) {
        return typed(*function, given).ok_or(OverloadError::Undetermined);
    }
    let is_operator = all.first().is_some_and(|f| f.is_operator());
    if let (true, Some(same)) = (is_operator, one_type(given)) {
        // An untyped literal operand takes the type of the other operand, if such an operator exists.
        let is_same = |f: &&&F| (0..given.len()).all(|n| declared(f, n).oid == same.oid);
        if let Some(function) = all.iter().find(is_same) {
            return typed(*function, given).ok_or(OverloadError::Undetermined);
        }
    }
    let mut undetermined = false;
    let mut left: Vec<&F> = Vec::new();
    for f in all {
        if given.iter().enumerate().all(|(n, ty)| takes(declared(f, n), *ty)) {
            match typed(f, given) {
                Some(_) => left.push(f),
                None => undetermined |= given.iter().all(|ty| ty.oid == oids::UNKNOWN),
            }
        }
    }
    let function = match select(left, given) {
        Err(OverloadError::None) if undetermined => return Err(OverloadError::Undetermined),
        chosen => chosen?,
    };
    typed(function, given).ok_or(OverloadError::Undetermined)
}

fn declared<F: Callable>(f: &F, n: usize) -> SqlType {
    f.arg(n).unwrap_or(SqlType::ANY)
}

/// Returns the type shared by all arguments of known type, or `None` if they differ.
fn one_type(given: &[SqlType]) -> Option<SqlType> {
    let mut known = given.iter().filter(|ty| ty.oid != oids::UNKNOWN);
    let first = *known.next()?;
    known.all(|ty| ty.oid == first.oid).then_some(first)
}

/// Whether a parameter of type `declared` accepts an argument of type `given` without an explicit cast.
fn takes(declared: SqlType, given: SqlType) -> bool {
    if given.oid == oids::UNKNOWN {
        return true;
    }
    match declared.oid {
        oids::ANY | oids::ANYELEMENT | oids::ANYCOMPATIBLE => true,
        oids::ANYARRAY | oids::ANYCOMPATIBLEARRAY => given.is_array(),
        oids::ANYNONARRAY | oids::ANYCOMPATIBLENONARRAY => !given.is_array(),
        oids::ANYENUM => given.is_enum(),
        oids::RECORD => given.is_row(),
        oids::ANYRANGE | oids::ANYCOMPATIBLERANGE => given.range_element().is_some(),
        oids::ANYMULTIRANGE | oids::ANYCOMPATIBLEMULTIRANGE => given.multirange_element().is_some(),
        // A ROW(...) constructor matches any composite type.
        _ if given.oid == oids::RECORD && declared.is_composite() => true,
        _ => context(given, declared) == Some(Context::Implicit),
    }
}

/// Selects the best of the matching candidates, like `func_select_candidate`.
fn select<'f, F: Callable>(mut left: Vec<&'f F>, given: &[SqlType]) -> Result<&'f F, OverloadError> {
    let known = |n: usize| given[n].oid != oids::UNKNOWN;
    let exact = |f: &F, n: usize| declared(f, n).oid == given[n].oid;
    let preferred = |f: &F, n: usize| {
        let ty = declared(f, n);
        ty.is_preferred() && ty.category() == given[n].category()
    };
    keep_best(&mut left, |f| (0..given.len()).filter(|n| known(*n) && exact(f, *n)).count());
    keep_best(&mut left, |f| {
        (0..given.len()).filter(|n| known(*n) && (exact(f, *n) || preferred(f, *n))).count()
    });
    if let [] | [_] = left[..] {
        return left.pop().ok_or(OverloadError::None);
    }
    for n in (0..given.len()).filter(|n| !known(*n)) {
        let classes: Vec<TypeCategory> = left.iter().map(|f| declared(f, n).category()).collect();
        let class = match classes.contains(&TypeCategory::String) {
            true => TypeCategory::String,
            false if classes.iter().all(|class| *class == classes[0]) => classes[0],
            false => continue,
        };
        left.retain(|f| declared(f, n).category() == class);
        if left.iter().any(|f| declared(f, n).is_preferred()) {
            left.retain(|f| declared(f, n).is_preferred());
        }
    }
    if left.len() > 1
        && let Some(same) = one_type(given)
    {
        let all = vec![same; given.len()];
        let takes_same =
            |f: &&F| (0..given.len()).all(|n| takes(declared(f, n), same)) && typed(f, &all).is_some();
        if left.iter().copied().filter(takes_same).count() == 1 {
            left.retain(takes_same);
        }
    }
    match left[..] {
        [one] => Ok(one),
        [] => Err(OverloadError::None),
        _ => Err(OverloadError::Ambiguous),
    }
}

fn keep_best<T>(left: &mut Vec<T>, score: impl Fn(&T) -> usize) {
    let best = left.iter().map(&score).max().unwrap_or(0);
    left.retain(|f| score(f) == best);
}

/// Resolves the polymorphic types of a call. Returns `None` if the arguments conflict or do not determine them.
fn typed<'f, F: Callable>(function: &'f F, given: &[SqlType]) -> Option<ResolvedCall<'f, F>> {
    let declared: Vec<SqlType> = (0..given.len()).map(|n| declared(function, n)).collect();
    let meaning = PolymorphicTypes::infer(&declared, given)?;
    let stands_for = |ty| meaning.actual_type(ty);
    let taken = |(declared, given): (&SqlType, &SqlType)| match declared.oid {
        oids::ANY if given.oid == oids::UNKNOWN => Some(SqlType::TEXT),
        oids::ANY | oids::RECORD => Some(*given),
        _ => stands_for(*declared),
    };
    let types = declared.iter().zip(given).map(taken).collect::<Option<Vec<_>>>()?;
    Some(ResolvedCall { function, types, result: stands_for(function.result())? })
}

/// The actual types that a function's polymorphic pseudo-types resolve to in one call.
#[derive(Debug, Clone, Copy)]
pub struct PolymorphicTypes {
    exact: Option<SqlType>,
    compatible: Option<SqlType>,
    /// The range type of each family's range and multirange arguments. Several range types can have the same subtype.
    exact_range: Option<SqlType>,
    compatible_range: Option<SqlType>,
    /// Whether an argument is a nested array, so that an array type can be the element type.
    has_nested_array: bool,
}

impl PolymorphicTypes {
    /// Infers the actual types from the arguments. Returns `None` if the arguments conflict or do not determine them.
    #[must_use]
    pub fn infer(declared: &[SqlType], given: &[SqlType]) -> Option<PolymorphicTypes> {
        let exact = element(declared, given, Family::Same)?;
        Some(PolymorphicTypes {
            exact,
            has_nested_array: given.iter().any(|ty| ty.is_nested_array()),
            compatible: element(declared, given, Family::Compatible)?,
            exact_range: range(declared, given, [oids::ANYRANGE, oids::ANYMULTIRANGE])?,
            compatible_range: range(
                declared,
                given,
                [oids::ANYCOMPATIBLERANGE, oids::ANYCOMPATIBLEMULTIRANGE],
            )?,
        })
    }

    /// Returns the actual type for a declared type. A non-polymorphic type is returned unchanged.
    #[must_use]
    pub fn actual_type(self, ty: SqlType) -> Option<SqlType> {
        let array = |of: SqlType| if self.has_nested_array { of.array_of_domain() } else { of.array() };
        match ty.oid {
            oids::ANYELEMENT | oids::ANYNONARRAY | oids::ANYENUM => self.exact,
            oids::ANYARRAY => self.exact.and_then(array),
            oids::ANYRANGE => self.exact_range.or_else(|| self.exact?.range_type()),
            oids::ANYMULTIRANGE => Some(self.actual_type(SqlType::ANYRANGE)?.range_family()?.1),
            oids::ANYCOMPATIBLE | oids::ANYCOMPATIBLENONARRAY => self.compatible,
            oids::ANYCOMPATIBLEARRAY => self.compatible.and_then(array),
            oids::ANYCOMPATIBLERANGE => self.compatible_range.or_else(|| self.compatible?.range_type()),
            oids::ANYCOMPATIBLEMULTIRANGE => {
                Some(self.actual_type(SqlType::ANYCOMPATIBLERANGE)?.range_family()?.1)
            }
            _ => Some(ty),
        }
    }
}

/// Whether the polymorphic type `ty` can be inferred from arguments of the `declared` types. A range type can be inferred only
/// from a range or multirange.
#[must_use]
pub fn can_infer_type(ty: SqlType, declared: &[SqlType]) -> bool {
    let has = |all: &[u32]| declared.iter().any(|input| all.contains(&input.oid));
    let (ranges, others) =
        ([oids::ANYRANGE, oids::ANYMULTIRANGE], [oids::ANYCOMPATIBLERANGE, oids::ANYCOMPATIBLEMULTIRANGE]);
    let elements = [oids::ANYELEMENT, oids::ANYARRAY, oids::ANYNONARRAY, oids::ANYENUM];
    let compatible = [oids::ANYCOMPATIBLE, oids::ANYCOMPATIBLEARRAY, oids::ANYCOMPATIBLENONARRAY];
    match ty.oid {
        oid if ranges.contains(&oid) => has(&ranges),
        oid if others.contains(&oid) => has(&others),
        oid if elements.contains(&oid) => has(&ranges) || has(&elements),
        oid if compatible.contains(&oid) => has(&others) || has(&compatible),
        _ => true,
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Family {
    /// The anyelement family: all arguments must have the same element type.
    Same,
    /// The anycompatible family: the arguments are coerced to a common type.
    Compatible,
}

/// Infers the element type of one polymorphic family. Returns `Some(None)` if no argument belongs to the family, and `None` if the
/// arguments conflict or are all of unknown type.
fn element(declared: &[SqlType], given: &[SqlType], family: Family) -> Option<Option<SqlType>> {
    let mut found = Vec::new();
    let mut is_used = false;
    // Range arguments are never coerced, so a range fixes the element type.
    let mut fixed = None;
    for (declared, given) in declared.iter().zip(given) {
        let itself: fn(SqlType) -> Option<SqlType> = Some;
        let (of, element) = match declared.oid {
            oids::ANYELEMENT | oids::ANYNONARRAY | oids::ANYENUM => (Family::Same, itself),
            oids::ANYARRAY => (Family::Same, SqlType::element as fn(SqlType) -> Option<SqlType>),
            oids::ANYRANGE => (Family::Same, SqlType::range_element as fn(SqlType) -> Option<SqlType>),
            oids::ANYMULTIRANGE => {
                (Family::Same, SqlType::multirange_element as fn(SqlType) -> Option<SqlType>)
            }
            oids::ANYCOMPATIBLE | oids::ANYCOMPATIBLENONARRAY => (Family::Compatible, itself),
            oids::ANYCOMPATIBLEARRAY => {
                (Family::Compatible, SqlType::element as fn(SqlType) -> Option<SqlType>)
            }
            oids::ANYCOMPATIBLERANGE => {
                (Family::Compatible, SqlType::range_element as fn(SqlType) -> Option<SqlType>)
            }
            oids::ANYCOMPATIBLEMULTIRANGE => {
                (Family::Compatible, SqlType::multirange_element as fn(SqlType) -> Option<SqlType>)
            }
            _ => continue,
        };
        if of != family {
            continue;
        }
        is_used = true;
        if given.oid != oids::UNKNOWN {
            found.push(element(*given)?.without_modifier());
            if matches!(declared.oid, oids::ANYCOMPATIBLERANGE | oids::ANYCOMPATIBLEMULTIRANGE) {
                fixed = found.last().copied();
            }
        }
    }
    match (is_used, &found[..], family) {
        (false, ..) => Some(None),
        (true, [], Family::Same) => None,
        // As in UNION, arguments that are all untyped literals resolve to text.
        (true, [], Family::Compatible) => Some(Some(SqlType::TEXT)),
        (true, all @ [first, ..], Family::Same) => {
            let collated = all.iter().find(|ty| !ty.collation.is_default()).unwrap_or(first);
            all.iter().all(|ty| ty.oid == first.oid).then_some(Some(*collated))
        }
        (true, all, Family::Compatible) => {
            common_type(all).filter(|common| fixed.is_none_or(|fixed| fixed == *common)).map(Some)
        }
    }
}

/// Returns the range type of the arguments that are declared as one of `pseudo_types`. Returns `Some(None)` if there are none, and
/// `None` if they conflict.
fn range(declared: &[SqlType], given: &[SqlType], pseudo_types: [u32; 2]) -> Option<Option<SqlType>> {
    let arguments = declared.iter().zip(given).filter(|(declared, _)| pseudo_types.contains(&declared.oid));
    let mut ranges = arguments.filter_map(|(_, given)| given.range_family()).map(|(range, ..)| range);
    let first = ranges.next();
    ranges.all(|other| Some(other) == first).then_some(first)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `OverloadError`")]
pub use self::OverloadError as Unresolved;
#[deprecated(since = "0.3.0", note = "renamed to `PolymorphicTypes`")]
pub use self::PolymorphicTypes as Meaning;
#[deprecated(since = "0.3.0", note = "renamed to `ResolvedBuiltin`")]
pub use self::ResolvedBuiltin as Resolved;
#[deprecated(since = "0.3.0", note = "renamed to `ResolvedCall`")]
pub use self::ResolvedCall as Chosen;
#[deprecated(since = "0.3.0", note = "renamed to `can_infer_type`")]
pub use self::can_infer_type as is_determined;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::function;

    type Named = Function<&'static str>;

    fn chosen(candidates: &[Named], given: &[SqlType]) -> Result<(&'static str, SqlType), OverloadError> {
        resolve(candidates, given).map(|call| (call.function.run, call.result))
    }

    #[test]
    fn the_nearest_types_win() {
        let f: &[Named] = &[
            function!("f", [INT8] -> INT8, "int8"),
            function!("f", [FLOAT8] -> FLOAT8, "float8"),
            function!("f", [TEXT] -> TEXT, "text"),
        ];
        assert_eq!(chosen(f, &[SqlType::INT8]).unwrap().0, "int8");
        assert_eq!(chosen(f, &[SqlType::INT4]).unwrap().0, "float8", "the preferred type of its class");
        assert_eq!(chosen(f, &[SqlType::VARCHAR]).unwrap().0, "text");
        assert_eq!(chosen(f, &[SqlType::UNKNOWN]).unwrap().0, "text");
        assert_eq!(chosen(f, &[SqlType::BOOL]), Err(OverloadError::None));
        assert_eq!(chosen(&f[..2], &[SqlType::UNKNOWN]).unwrap().0, "float8");
        let g: &[Named] = &[function!("g", [INT2] -> INT2, "a"), function!("g", [INT4] -> INT2, "b")];
        assert_eq!(chosen(g, &[SqlType::UNKNOWN]), Err(OverloadError::Ambiguous));
    }

    #[test]
    fn a_literal_beside_an_operator_has_the_other_sides_type() {
        let minus: &[Named] = &[
            function!("-", [DATE, INT4] -> DATE, "days"),
            function!("-", [DATE, DATE] -> INT4, "difference"),
        ];
        assert_eq!(chosen(minus, &[SqlType::DATE, SqlType::UNKNOWN]).unwrap().0, "difference");
        assert_eq!(chosen(minus, &[SqlType::DATE, SqlType::INT2]).unwrap().0, "days");
    }

    #[test]
    fn pseudo_types_stand_for_one_type() {
        let ints = SqlType::INT4.array().unwrap();
        let append: &[Named] = &[function!("f", [ANYARRAY, ANYELEMENT] -> ANYARRAY, "")];
        assert_eq!(chosen(append, &[ints, SqlType::INT4]).unwrap().1, ints);
        assert_eq!(chosen(append, &[ints, SqlType::UNKNOWN]).unwrap().1, ints);
        assert_eq!(chosen(append, &[ints, SqlType::INT8]), Err(OverloadError::None));
        assert_eq!(chosen(append, &[SqlType::UNKNOWN; 2]), Err(OverloadError::Undetermined));
        let compatible: &[Named] =
            &[function!("f", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLE] -> ANYCOMPATIBLEARRAY, "")];
        let call = resolve(compatible, &[ints, SqlType::INT8]).unwrap();
        let join: &[Named] = &[
            function!("||", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLEARRAY] -> ANYCOMPATIBLEARRAY, "arrays"),
            function!("||", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLE] -> ANYCOMPATIBLEARRAY, "element"),
        ];
        assert_eq!(chosen(join, &[ints, SqlType::UNKNOWN]).unwrap().0, "arrays");
        assert_eq!(chosen(join, &[ints, SqlType::INT4]).unwrap().0, "element");
        let longs = SqlType::INT8.array().unwrap();
        assert_eq!((call.types, call.result), (vec![longs, SqlType::INT8], longs));
    }
}
