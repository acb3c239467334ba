//! The interface of a data type. A type implements [`DataType`], and all generic code reaches it through that trait: the wire
//! formats, comparison, index keys, stored rows and temporary files.
//!
//! The scalar types that the executor computes with directly, and the containers, have their own arms in that code instead.

use std::any::Any;
use std::cmp::Ordering;
use std::fmt::Debug;
use std::sync::Arc;

use bytes::BytesMut;

use crate::types::BuiltinType;
use crate::{Datum, FormatContext, JsonPath, Shape, SqlError, SqlResult, SqlType, TsQuery, TsVector};
use crate::{TypeCategory, extensions, oids};

/// A data type, implemented by the Rust type of its values. One Rust type may serve several SQL types.
pub trait DataType: Any + Debug + PartialEq + Send + Sync + Sized {
    /// Parses the text format.
    fn input(text: &str, ty: SqlType) -> SqlResult<Self>;

    /// Appends the text format.
    fn output(&self, f: &FormatContext<'_>, out: &mut String);

    /// Parses the binary format.
    fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<Self>;

    /// Appends the binary format.
    fn send(&self, out: &mut BytesMut);

    /// Parses the format in stored rows, which must never change.
    fn load(bytes: &[u8], ty: SqlType) -> Option<Self> {
        Self::receive(bytes, ty).ok()
    }

    /// Appends the format in stored rows.
    fn store(&self, out: &mut Vec<u8>) {
        let mut bytes = BytesMut::new();
        self.send(&mut bytes);
        out.extend_from_slice(&bytes);
    }

    /// Appends bytes that sort like the value and are no prefix of those of another value. Indexes store them.
    fn encode_key(&self, out: &mut Vec<u8>);

    /// Compares two values in the order of their keys.
    fn compare(&self, other: &Self) -> Ordering {
        let (mut own_key, mut other_key) = (Vec::new(), Vec::new());
        self.encode_key(&mut own_key);
        other.encode_key(&mut other_key);
        own_key.cmp(&other_key)
    }

    /// Returns the type with which [`DataType::load`] reads the value.
    fn sql_type(&self) -> SqlType;

    /// Returns the size in memory, which must be at least the size of the stored format.
    fn heap_bytes(&self) -> usize;

    /// Validates the modifiers of a type name, as in `vector(3)`, and returns the type modifier. `None` if the type takes none.
    fn parse_modifier(_ty: SqlType, _modifiers: &[i64]) -> Option<SqlResult<i32>> {
        None
    }

    /// Checks that the value satisfies the modifier and constraints of `ty`.
    fn check(&self, _ty: SqlType) -> SqlResult<()> {
        Ok(())
    }

    /// Returns the value that a column of type `ty` stores for this one, if that is another.
    fn adapted_to(&self, _ty: SqlType) -> SqlResult<Option<Self>> {
        Ok(None)
    }

    /// Returns the value's JSON text, if it is not simply its text format as a string.
    fn to_json(&self) -> Option<SqlResult<String>> {
        None
    }

    /// Returns a small value that stands for this one in the statistics, if they keep a sample of the type in place of a histogram.
    fn outline(&self) -> Option<Datum> {
        None
    }

    fn into_datum(self) -> Datum {
        Datum::Custom(Arc::new(self))
    }
}

/// The methods of [`DataType`] that apply to a value whose Rust type is unknown.
pub trait DescribedValue: Any + Debug + Send + Sync {
    fn write_text(&self, f: &FormatContext<'_>, out: &mut String);
    fn write_binary(&self, out: &mut BytesMut);
    fn write_stored(&self, out: &mut Vec<u8>);
    fn write_key(&self, out: &mut Vec<u8>);
    /// Returns `None` for a value of another type.
    fn compare_to(&self, other: &dyn DescribedValue) -> Option<Ordering>;
    fn is_identical(&self, other: &dyn DescribedValue) -> bool;
    fn stored_type(&self) -> SqlType;
    fn size_bytes(&self) -> usize;
    fn check_against(&self, ty: SqlType) -> SqlResult<()>;

    fn datum_adapted_to(&self, _ty: SqlType) -> SqlResult<Option<Datum>> {
        Ok(None)
    }

    fn json_text(&self) -> Option<SqlResult<String>> {
        None
    }

    fn sampled_outline(&self) -> Option<Datum> {
        None
    }
}

impl<T: DataType> DescribedValue for T {
    fn write_text(&self, f: &FormatContext<'_>, out: &mut String) {
        self.output(f, out);
    }

    fn write_binary(&self, out: &mut BytesMut) {
        self.send(out);
    }

    fn write_stored(&self, out: &mut Vec<u8>) {
        self.store(out);
    }

    fn write_key(&self, out: &mut Vec<u8>) {
        self.encode_key(out);
    }

    fn compare_to(&self, other: &dyn DescribedValue) -> Option<Ordering> {
        Some(self.compare((other as &dyn Any).downcast_ref()?))
    }

    fn is_identical(&self, other: &dyn DescribedValue) -> bool {
        (other as &dyn Any).downcast_ref() == Some(self)
    }

    fn stored_type(&self) -> SqlType {
        self.sql_type()
    }

    fn size_bytes(&self) -> usize {
        self.heap_bytes()
    }

    fn check_against(&self, ty: SqlType) -> SqlResult<()> {
        self.check(ty)
    }

    fn datum_adapted_to(&self, ty: SqlType) -> SqlResult<Option<Datum>> {
        self.adapted_to(ty)?.map(|adapted| checked(adapted, ty)).transpose()
    }

    fn json_text(&self) -> Option<SqlResult<String>> {
        self.to_json()
    }

    fn sampled_outline(&self) -> Option<Datum> {
        self.outline()
    }
}

/// A pattern for the datums that [`Datum::described`] accepts.
#[macro_export]
macro_rules! described_datum {
    () => {
        $crate::Datum::Custom(_)
            | $crate::Datum::JsonPath(_)
            | $crate::Datum::Shape(_)
            | $crate::Datum::TsVector(_)
            | $crate::Datum::TsQuery(_)
    };
}

impl Datum {
    /// Returns the value, if its type implements [`DataType`].
    #[must_use]
    pub fn described(&self) -> Option<&dyn DescribedValue> {
        Some(match self {
            Datum::Custom(value) => &**value,
            Datum::JsonPath(path) => &**path,
            Datum::Shape(shape) => &**shape,
            Datum::TsVector(vector) => &**vector,
            Datum::TsQuery(query) => &**query,
            _ => return None,
        })
    }

    /// Returns the value as a `T`, or `None` if it has another type.
    #[must_use]
    pub fn downcast<T: DataType>(&self) -> Option<&T> {
        (self.described()? as &dyn Any).downcast_ref()
    }

    /// Returns a function's argument, which the binder has coerced to a type of `T`.
    pub(crate) fn argument<T: DataType>(&self) -> SqlResult<&T> {
        self.downcast()
            .ok_or_else(|| SqlError::internal("a function was called with an argument of the wrong type"))
    }
}

/// The functions of a [`DataType`] that create values.
#[derive(Debug, Clone, Copy)]
pub struct TypeDescriptor {
    pub input: fn(&str, SqlType) -> SqlResult<Datum>,
    pub receive: fn(&[u8], SqlType) -> SqlResult<Datum>,
    pub load: fn(&[u8], SqlType) -> Option<Datum>,
    pub parse_modifier: fn(SqlType, &[i64]) -> Option<SqlResult<i32>>,
}

fn checked<T: DataType>(value: T, ty: SqlType) -> SqlResult<Datum> {
    value.check(ty)?;
    Ok(value.into_datum())
}

impl TypeDescriptor {
    pub(crate) const fn of<T: DataType>() -> TypeDescriptor {
        TypeDescriptor {
            input: |text, ty| checked(T::input(text, ty)?, ty),
            receive: |bytes, ty| checked(T::receive(bytes, ty)?, ty),
            load: |bytes, ty| T::load(bytes, ty).map(T::into_datum),
            parse_modifier: T::parse_modifier,
        }
    }
}

/// The functions of a type whose modifiers may be names, as in `geometry(Point, 4326)`.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct NamedModifiers {
    /// Returns the type modifier for the texts of at least one name or constant.
    pub parse: fn(SqlType, &[String]) -> SqlResult<i32>,
    /// Returns what follows the type's name.
    pub show: fn(SqlType) -> String,
}

/// A type of an extension.
#[derive(Debug)]
pub struct ExtensionType {
    pub(crate) names: BuiltinType,
    pub(crate) descriptor: TypeDescriptor,
    /// Whether the type has comparison operators.
    pub is_comparable: bool,
    named_modifiers: Option<NamedModifiers>,
}

impl ExtensionType {
    /// Describes the type `ty`, whose array type has the next OID. `names` are those of the type, of its array type, and of the
    /// array type as SQL spells it.
    pub(crate) const fn new<T: DataType>(
        ty: SqlType,
        names: [&'static str; 3],
        is_comparable: bool,
    ) -> ExtensionType {
        ExtensionType {
            names: BuiltinType::of_extension(ty.oid, names),
            descriptor: TypeDescriptor::of::<T>(),
            is_comparable,
            named_modifiers: None,
        }
    }

    pub(crate) const fn with_named_modifiers(self, modifiers: NamedModifiers) -> ExtensionType {
        ExtensionType { named_modifiers: Some(modifiers), ..self }
    }

    #[must_use]
    pub fn sql_type(&self) -> SqlType {
        SqlType::from_oid_unchecked(self.names.oid)
    }
}

impl SqlType {
    /// Returns the functions for the modifiers of a type that accepts names there.
    #[must_use]
    pub fn named_modifiers(self) -> Option<NamedModifiers> {
        extensions::type_by_oid(self.oid)?.1.named_modifiers
    }

    /// Returns the descriptor of a type that implements [`DataType`].
    #[inline]
    #[must_use]
    pub fn descriptor(self) -> Option<&'static TypeDescriptor> {
        Some(match self.oid {
            oids::TEXT | oids::VARCHAR | oids::BPCHAR => return None,
            oids::JSONPATH => const { &TypeDescriptor::of::<JsonPath>() },
            oids::TSVECTOR => const { &TypeDescriptor::of::<TsVector>() },
            oids::TSQUERY => const { &TypeDescriptor::of::<TsQuery>() },
            _ if self.category() == TypeCategory::Geometric => const { &TypeDescriptor::of::<Shape>() },
            oid => &extensions::type_by_oid(oid)?.1.descriptor,
        })
    }
}
