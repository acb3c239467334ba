//! The functions and casts of the vector types.

use super::dense::{DIMENSIONS_MAX, Vector, check_dimensions, check_same_dimensions, data_error};
use super::kernels;
use super::sparse::{SparseVector, sum_over_union};
use crate::calling::args::{float, int, int4_from_usize};
use crate::calling::{CallContext, Function, ScalarBody};
use crate::cast::{Context, cast};
use crate::extensions::ExtensionCast;
use crate::{
    Array, Bits, DataType, Datum, FormatContext, SqlError, SqlResult, SqlType, coerce_length, function,
    sqlstate,
};

/// Sums a term over two vectors of any of the three types. `kernel` computes the same sum for dense ones.
fn sum(a: &Datum, b: &Datum, kernel: fn(&[f32], &[f32]) -> f32, term: fn(f32, f32) -> f32) -> SqlResult<f64> {
    if let (Some(a), Some(b)) = (a.downcast::<Vector>(), b.downcast::<Vector>()) {
        check_same_dimensions(a.elements.len(), b.elements.len(), a.sql_type())?;
        return Ok(kernel(&a.elements, &b.elements).into());
    }
    let (a, b) = (a.argument::<SparseVector>()?, b.argument::<SparseVector>()?);
    check_same_dimensions(a.dimensions, b.dimensions, SqlType::SPARSEVEC)?;
    Ok(sum_over_union(&a.elements, b.elements.iter().copied(), term).into())
}

fn dot(a: &Datum, b: &Datum) -> SqlResult<f64> {
    sum(a, b, kernels::dot, |a, b| a * b)
}

fn squared_l2(a: &[Datum]) -> SqlResult<f64> {
    sum(&a[0], &a[1], kernels::squared_l2, |a, b| (a - b) * (a - b))
}

const L2: ScalarBody = |_, a| Ok(Datum::Float8(squared_l2(a)?.sqrt()));
const SQUARED_L2: ScalarBody = |_, a| squared_l2(a).map(Datum::Float8);
const L1: ScalarBody = |_, a| sum(&a[0], &a[1], kernels::l1, |a, b| (a - b).abs()).map(Datum::Float8);
const INNER_PRODUCT: ScalarBody = |_, a| dot(&a[0], &a[1]).map(Datum::Float8);
const NEGATIVE_INNER_PRODUCT: ScalarBody = |_, a| Ok(Datum::Float8(-dot(&a[0], &a[1])?));
const COSINE: ScalarBody = |_, a| {
    let similarity = dot(&a[0], &a[1])? / (dot(&a[0], &a[0])? * dot(&a[1], &a[1])?).sqrt();
    Ok(Datum::Float8(1.0 - similarity.clamp(-1.0, 1.0)))
};

pub(super) fn norm_of(elements: impl Iterator<Item = f32>) -> f64 {
    elements.fold(0.0, |sum, element| sum + f64::from(element) * f64::from(element)).sqrt()
}

fn norm(vector: &Datum) -> SqlResult<f64> {
    Ok(match vector.downcast::<SparseVector>() {
        Some(sparse) => norm_of(sparse.elements.iter().map(|(_, value)| *value)),
        None => norm_of(vector.argument::<Vector>()?.elements.iter().copied()),
    })
}

const NORM: ScalarBody = |_, a| norm(&a[0]).map(Datum::Float8);

fn normalize(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let norm = norm(&a[0])?;
    let scaled = |element: f32| if norm > 0.0 { (f64::from(element) / norm) as f32 } else { 0.0 };
    if let Some(sparse) = a[0].downcast::<SparseVector>() {
        let elements = sparse.elements.iter().map(|(index, value)| (*index, scaled(*value)));
        return SparseVector::new(sparse.dimensions, elements.collect()).map(DataType::into_datum);
    }
    dense(a[0].argument::<Vector>()?.elements.iter().map(|element| scaled(*element)).collect(), cx.result)
}

fn dense(elements: Vec<f32>, ty: SqlType) -> SqlResult<Datum> {
    Vector::new(elements, ty).map(Vector::into_datum)
}

fn combine(a: &[Datum], is_product: bool, operation: fn(f32, f32) -> f32) -> SqlResult<Datum> {
    a[0].argument::<Vector>()?.combine(a[1].argument()?, is_product, operation).map(Vector::into_datum)
}

const ADD: ScalarBody = |_, a| combine(a, false, |a, b| a + b);
const SUBTRACT: ScalarBody = |_, a| combine(a, false, |a, b| a - b);
const MULTIPLY: ScalarBody = |_, a| combine(a, true, |a, b| a * b);
const CONCATENATE: ScalarBody = |cx, a| {
    dense([a[0].argument::<Vector>()?.elements(), a[1].argument::<Vector>()?.elements()].concat(), cx.result)
};
const DIMENSIONS: ScalarBody = |_, a| int4_from_usize(a[0].argument::<Vector>()?.elements.len());
const COMPARE: ScalarBody = |cx, a| {
    Ok(crate::compare(&a[0], &a[1], cx.types[0]).map_or(Datum::Null, |order| Datum::Int4(order as i32)))
};

fn subvector(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (elements, start) = (a[0].argument::<Vector>()?.elements(), int(&a[1]) - 1);
    let [start, end] = [start, start + int(&a[2])].map(|n| n.clamp(0, elements.len() as i64) as usize);
    dense(elements.get(start..end).unwrap_or_default().to_vec(), cx.result)
}

fn binary_quantize(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let elements = a[0].argument::<Vector>()?.elements();
    let byte = |eight: &[f32]| {
        (0..).zip(eight).fold(0, |byte, (n, element)| byte | u8::from(*element > 0.0) << (7 - n))
    };
    Ok(Bits::new(elements.len() as u32, elements.chunks(8).map(byte).collect())
        .map_or(Datum::Null, Datum::bits))
}

fn bit_distance(a: &[Datum], distance: fn(&[u8], &[u8]) -> f64) -> SqlResult<Datum> {
    let (Datum::Bits(a), Datum::Bits(b)) = (&a[0], &a[1]) else { return Ok(Datum::Null) };
    if a.len() != b.len() {
        return Err(data_error(format!("different bit lengths {} and {}", a.len(), b.len())));
    }
    Ok(Datum::Float8(distance(a.bytes(), b.bytes())))
}

/// Returns all elements of an array of numbers or of a vector.
fn elements_of(value: &Datum, to: SqlType) -> SqlResult<Vec<f32>> {
    if let Some(sparse) = value.downcast::<SparseVector>() {
        check_dimensions(sparse.dimensions, to)?;
        let mut elements = vec![0.0; sparse.dimensions.min(DIMENSIONS_MAX)];
        sparse.elements.iter().for_each(|(index, value)| elements[*index as usize] = *value);
        return Ok(elements);
    }
    let Some(array) = value.as_array() else { return Ok(value.argument::<Vector>()?.elements.clone()) };
    if array.dims.len() > 1 {
        return Err(data_error("array must be 1-D"));
    }
    let element = |item: &Datum| match item {
        Datum::Null => Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, "array must not contain nulls")),
        Datum::Float4(_) | Datum::Float8(_) => Ok(float(item) as f32),
        _ => Ok(float(&cast(item, array.element, SqlType::FLOAT4, true, &FormatContext::default())?) as f32),
    };
    array.items.iter().map(element).collect()
}

/// Converts between arrays and the vector types.
fn convert(value: &Datum, to: SqlType) -> SqlResult<Datum> {
    let elements = elements_of(value, to)?;
    match to {
        _ if to.is_array() => Ok(Datum::array(Array::from_items(
            SqlType::FLOAT4,
            elements.into_iter().map(Datum::Float4).collect(),
        ))),
        _ if to.oid == SqlType::SPARSEVEC.oid => {
            SparseVector::new(elements.len(), (0..).zip(elements).collect()).map(DataType::into_datum)
        }
        _ => dense(elements, to),
    }
}

/// The body of a cast's function, whose second argument is the type modifier.
const CAST_FUNCTION: ScalarBody = |cx, a| {
    coerce_length(convert(&a[0], cx.result)?, SqlType { typmod: int(&a[1]) as i32, ..cx.result }, true)
};

const fn implicit(from: SqlType, to: SqlType) -> ExtensionCast {
    ExtensionCast { from, to, context: Context::Implicit, convert }
}

const fn assignment(from: SqlType, to: SqlType) -> ExtensionCast {
    ExtensionCast { context: Context::Assignment, ..implicit(from, to) }
}

pub(super) const CASTS: &[ExtensionCast] = {
    use SqlType as T;
    &[
        implicit(T::VECTOR, T::FLOAT4_ARRAY),
        implicit(T::VECTOR, T::HALFVEC),
        implicit(T::VECTOR, T::SPARSEVEC),
        implicit(T::HALFVEC, T::SPARSEVEC),
        assignment(T::HALFVEC, T::FLOAT4_ARRAY),
        assignment(T::HALFVEC, T::VECTOR),
        assignment(T::SPARSEVEC, T::VECTOR),
        assignment(T::SPARSEVEC, T::HALFVEC),
        assignment(T::INT4_ARRAY, T::VECTOR),
        assignment(T::FLOAT4_ARRAY, T::VECTOR),
        assignment(T::FLOAT8_ARRAY, T::VECTOR),
        assignment(T::NUMERIC_ARRAY, T::VECTOR),
        assignment(T::INT4_ARRAY, T::HALFVEC),
        assignment(T::FLOAT4_ARRAY, T::HALFVEC),
        assignment(T::FLOAT8_ARRAY, T::HALFVEC),
        assignment(T::NUMERIC_ARRAY, T::HALFVEC),
        assignment(T::INT4_ARRAY, T::SPARSEVEC),
        assignment(T::FLOAT4_ARRAY, T::SPARSEVEC),
        assignment(T::FLOAT8_ARRAY, T::SPARSEVEC),
        assignment(T::NUMERIC_ARRAY, T::SPARSEVEC),
    ]
};

pub(super) const ALL: &[Function<ScalarBody>] = &[
    function!("l2_distance", [VECTOR, VECTOR] -> FLOAT8, L2),
    function!("inner_product", [VECTOR, VECTOR] -> FLOAT8, INNER_PRODUCT),
    function!("cosine_distance", [VECTOR, VECTOR] -> FLOAT8, COSINE),
    function!("l1_distance", [VECTOR, VECTOR] -> FLOAT8, L1),
    function!("vector_negative_inner_product", [VECTOR, VECTOR] -> FLOAT8, NEGATIVE_INNER_PRODUCT),
    function!("vector_l2_squared_distance", [VECTOR, VECTOR] -> FLOAT8, SQUARED_L2),
    function!("vector_cmp", [VECTOR, VECTOR] -> INT4, COMPARE),
    function!("vector_norm", [VECTOR] -> FLOAT8, NORM),
    function!("l2_normalize", [VECTOR] -> VECTOR, normalize),
    function!("vector_dims", [VECTOR] -> INT4, DIMENSIONS),
    function!("binary_quantize", [VECTOR] -> BIT, binary_quantize),
    function!("subvector", [VECTOR, INT4, INT4] -> VECTOR, subvector),
    function!("vector_add", [VECTOR, VECTOR] -> VECTOR, ADD),
    function!("vector_sub", [VECTOR, VECTOR] -> VECTOR, SUBTRACT),
    function!("vector_mul", [VECTOR, VECTOR] -> VECTOR, MULTIPLY),
    function!("vector_concat", [VECTOR, VECTOR] -> VECTOR, CONCATENATE),
    function!("vector_to_float4", [VECTOR, INT4, BOOL] -> FLOAT4_ARRAY, CAST_FUNCTION),
    function!("array_to_vector", [INT4_ARRAY, INT4, BOOL] -> VECTOR, CAST_FUNCTION),
    function!("array_to_vector", [FLOAT4_ARRAY, INT4, BOOL] -> VECTOR, CAST_FUNCTION),
    function!("array_to_vector", [FLOAT8_ARRAY, INT4, BOOL] -> VECTOR, CAST_FUNCTION),
    function!("array_to_vector", [NUMERIC_ARRAY, INT4, BOOL] -> VECTOR, CAST_FUNCTION),
    function!("l2_distance", [HALFVEC, HALFVEC] -> FLOAT8, L2),
    function!("inner_product", [HALFVEC, HALFVEC] -> FLOAT8, INNER_PRODUCT),
    function!("cosine_distance", [HALFVEC, HALFVEC] -> FLOAT8, COSINE),
    function!("l1_distance", [HALFVEC, HALFVEC] -> FLOAT8, L1),
    function!("halfvec_negative_inner_product", [HALFVEC, HALFVEC] -> FLOAT8, NEGATIVE_INNER_PRODUCT),
    function!("halfvec_l2_squared_distance", [HALFVEC, HALFVEC] -> FLOAT8, SQUARED_L2),
    function!("halfvec_cmp", [HALFVEC, HALFVEC] -> INT4, COMPARE),
    function!("l2_norm", [HALFVEC] -> FLOAT8, NORM),
    function!("l2_normalize", [HALFVEC] -> HALFVEC, normalize),
    function!("vector_dims", [HALFVEC] -> INT4, DIMENSIONS),
    function!("binary_quantize", [HALFVEC] -> BIT, binary_quantize),
    function!("subvector", [HALFVEC, INT4, INT4] -> HALFVEC, subvector),
    function!("halfvec_add", [HALFVEC, HALFVEC] -> HALFVEC, ADD),
    function!("halfvec_sub", [HALFVEC, HALFVEC] -> HALFVEC, SUBTRACT),
    function!("halfvec_mul", [HALFVEC, HALFVEC] -> HALFVEC, MULTIPLY),
    function!("halfvec_concat", [HALFVEC, HALFVEC] -> HALFVEC, CONCATENATE),
    function!("halfvec_to_float4", [HALFVEC, INT4, BOOL] -> FLOAT4_ARRAY, CAST_FUNCTION),
    function!("array_to_halfvec", [INT4_ARRAY, INT4, BOOL] -> HALFVEC, CAST_FUNCTION),
    function!("array_to_halfvec", [FLOAT4_ARRAY, INT4, BOOL] -> HALFVEC, CAST_FUNCTION),
    function!("array_to_halfvec", [FLOAT8_ARRAY, INT4, BOOL] -> HALFVEC, CAST_FUNCTION),
    function!("array_to_halfvec", [NUMERIC_ARRAY, INT4, BOOL] -> HALFVEC, CAST_FUNCTION),
    function!("l2_distance", [SPARSEVEC, SPARSEVEC] -> FLOAT8, L2),
    function!("inner_product", [SPARSEVEC, SPARSEVEC] -> FLOAT8, INNER_PRODUCT),
    function!("cosine_distance", [SPARSEVEC, SPARSEVEC] -> FLOAT8, COSINE),
    function!("l1_distance", [SPARSEVEC, SPARSEVEC] -> FLOAT8, L1),
    function!("sparsevec_negative_inner_product", [SPARSEVEC, SPARSEVEC] -> FLOAT8, NEGATIVE_INNER_PRODUCT),
    function!("sparsevec_l2_squared_distance", [SPARSEVEC, SPARSEVEC] -> FLOAT8, SQUARED_L2),
    function!("sparsevec_cmp", [SPARSEVEC, SPARSEVEC] -> INT4, COMPARE),
    function!("l2_norm", [SPARSEVEC] -> FLOAT8, NORM),
    function!("l2_normalize", [SPARSEVEC] -> SPARSEVEC, normalize),
    function!("hamming_distance", [BIT, BIT] -> FLOAT8, |_, a| bit_distance(a, |a, b| kernels::differing_bits(a, b).into())),
    function!("jaccard_distance", [BIT, BIT] -> FLOAT8, |_, a| bit_distance(a, kernels::jaccard)),
];
