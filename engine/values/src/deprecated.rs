//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::borrow::Cow;
use std::cmp::Ordering;
use std::sync::Arc;

use crate::functions::Function;
use crate::functions::resolve::PolymorphicTypes;
use crate::inverted::{GinOperatorClass, GinStrategy, KeyCondition};
use crate::large::{LargeRef, LargeValueInliner};
use crate::row::RowLayout;
use crate::textsearch::{
    Configuration, Lexeme, LexemePosition, Node, NormalizedToken, QueryOperand, TokenKind,
};
use crate::xid::PgSnapshot;
use crate::{
    Array, Comparison, Datum, EnumLabel, EnumType, FormatContext, FormatSettings, Interval, IntervalFields,
    Jsonb, Numeric, RowShape, Shape, SqlError, SqlResult, SqlType, TextOrder, TimeTz, TimeZone, TsQuery,
    TsVector, TypeCatalog, TypeCategory, UserTypes,
};

#[rustfmt::skip]
impl Array {
    #[deprecated(since = "0.3.0", note = "renamed to `from_items`")]
    pub fn of(element: SqlType, items: Vec<Datum>) -> Array { Self::from_items(element, items) }
    #[deprecated(since = "0.3.0", note = "renamed to `from_subarrays`")]
    pub fn of_arrays(element: SqlType, parts: &[Datum]) -> SqlResult<Array> { Self::from_subarrays(element, parts) }
}

#[rustfmt::skip]
impl Comparison {
    #[deprecated(since = "0.3.0", note = "renamed to `is_satisfied_by`")]
    pub fn holds(self, order: Ordering) -> bool { self.is_satisfied_by(order) }
    #[deprecated(since = "0.3.0", note = "renamed to `commutator`")]
    pub fn mirrored(self) -> Comparison { self.commutator() }
    #[deprecated(since = "0.3.0", note = "renamed to `from_symbol`")]
    pub fn of_symbol(symbol: &str) -> Option<Comparison> { Self::from_symbol(symbol) }
}

#[rustfmt::skip]
impl Configuration {
    #[deprecated(since = "0.3.0", note = "renamed to `dictionary_oid`")]
    pub fn dictionary(&self) -> u32 { self.dictionary_oid() }
    #[deprecated(since = "0.3.0", note = "renamed to `has_stemmer`")]
    pub fn has_language(&self) -> bool { self.has_stemmer() }
    #[deprecated(since = "0.3.0", note = "renamed to `dictionary_for_token`")]
    pub fn dictionary_of(&self, kind: TokenKind) -> Option<u32> { self.dictionary_for_token(kind) }
    #[deprecated(since = "0.3.0", note = "renamed to `normalize_token`")]
    pub fn index(&self, kind: TokenKind, text: &str) -> NormalizedToken { self.normalize_token(kind, text) }
    #[deprecated(since = "0.3.0", note = "renamed to `from_name`")]
    pub fn named(name: &str) -> Option<&'static Configuration> { Self::from_name(name) }
    #[deprecated(since = "0.3.0", note = "renamed to `from_oid`")]
    pub fn of(oid: u32) -> Option<&'static Configuration> { Self::from_oid(oid) }
}

#[rustfmt::skip]
impl Datum {
    #[deprecated(since = "0.3.0", note = "renamed to `heap_bytes`")]
    pub fn string_bytes(&self) -> usize { self.heap_bytes() }
}

#[rustfmt::skip]
impl EnumType {
    #[deprecated(since = "0.3.0", note = "renamed to `label_by_name`")]
    pub fn find(&self, name: &str) -> Option<&Arc<EnumLabel>> { self.label_by_name(name) }
    #[deprecated(since = "0.3.0", note = "renamed to `label_by_oid`")]
    pub fn label(&self, oid: u32) -> Option<Arc<EnumLabel>> { self.label_by_oid(oid) }
    #[deprecated(since = "0.3.0", note = "renamed to `parse_value`")]
    pub fn read(&self, text: &str) -> SqlResult<Datum> { self.parse_value(text) }
    #[deprecated(since = "0.3.0", note = "renamed to `with_committed_labels`")]
    pub fn settled(&self) -> EnumType { self.with_committed_labels() }
    #[deprecated(since = "0.3.0", note = "renamed to `value_if_committed`")]
    pub fn usable(&self, label: &Arc<EnumLabel>) -> SqlResult<Datum> { self.value_if_committed(label) }
    #[deprecated(since = "0.3.0", note = "renamed to `with_name_and_labels`")]
    pub fn with(&self, name: &str, labels: Vec<EnumLabel>) -> EnumType { self.with_name_and_labels(name, labels) }
}

#[rustfmt::skip]
impl<'a> FormatContext<'a> {
    #[deprecated(since = "0.3.0", note = "renamed to `from_settings`")]
    pub fn of(styles: &'a FormatSettings) -> FormatContext<'a> { Self::from_settings(styles) }
}

#[rustfmt::skip]
impl<Run> Function<Run> {
    #[deprecated(since = "0.3.0", note = "renamed to `arg_type`")]
    pub fn arg(&self, n: usize) -> Option<SqlType> { self.arg_type(n) }
    #[deprecated(since = "0.3.0", note = "renamed to `accepts_arg_count`")]
    pub fn takes_count(&self, count: usize) -> bool { self.accepts_arg_count(count) }
}

#[rustfmt::skip]
impl GinOperatorClass {
    #[deprecated(since = "0.3.0", note = "renamed to `supports`")]
    pub fn helps(self, question: GinStrategy) -> bool { self.supports(question) }
    #[deprecated(since = "0.3.0", note = "renamed to `extract_keys`")]
    pub fn keys(self, value: &Datum, out: &mut Vec<u64>) { self.extract_keys(value, out) }
    #[deprecated(since = "0.3.0", note = "renamed to `from_name`")]
    pub fn named(name: &str, ty: SqlType) -> Option<GinOperatorClass> { Self::from_name(name, ty) }
    #[deprecated(since = "0.3.0", note = "renamed to `default_for_type`")]
    pub fn of_type(ty: SqlType) -> Option<GinOperatorClass> { Self::default_for_type(ty) }
    #[deprecated(since = "0.3.0", note = "renamed to `extract_query`")]
    pub fn search(self, question: GinStrategy, asked: &Datum) -> KeyCondition { self.extract_query(question, asked) }
}

#[rustfmt::skip]
impl GinStrategy {
    #[deprecated(since = "0.3.0", note = "renamed to `commutator`")]
    pub fn mirrored(self) -> Option<GinStrategy> { self.commutator() }
    #[deprecated(since = "0.3.0", note = "renamed to `from_symbol`")]
    pub fn of_symbol(symbol: &str) -> Option<GinStrategy> { Self::from_symbol(symbol) }
}

#[rustfmt::skip]
impl Interval {
    #[deprecated(since = "0.3.0", note = "renamed to `from_micros`")]
    pub const fn of_micros(micros: i64) -> Interval { Self::from_micros(micros) }
}

#[rustfmt::skip]
impl IntervalFields {
    #[deprecated(since = "0.3.0", note = "renamed to `interval_type`")]
    pub fn interval(fields: Option<&str>, digits: Option<u64>) -> SqlType { Self::interval_type(fields, digits) }
}

#[rustfmt::skip]
impl Jsonb {
    #[deprecated(since = "0.3.0", note = "renamed to `from_datum`")]
    pub fn of(datum: &Datum, ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Jsonb> { Self::from_datum(datum, ty, f) }
}

#[rustfmt::skip]
impl LargeValueInliner {
    #[deprecated(since = "0.3.0", note = "renamed to `buffer_mut`")]
    pub fn bytes(&mut self) -> &mut Vec<u8> { self.buffer_mut() }
    #[deprecated(since = "0.3.0", note = "renamed to `record_fetched`")]
    pub fn filled(&mut self, column: usize, start: usize) { self.record_fetched(column, start) }
    #[deprecated(since = "0.3.0", note = "renamed to `unfetched_columns`")]
    pub fn missing(&self) -> Vec<(usize, LargeRef)> { self.unfetched_columns() }
}

#[rustfmt::skip]
impl LexemePosition {
    #[deprecated(since = "0.3.0", note = "renamed to `position`")]
    pub fn at(self) -> u16 { self.position() }
}

#[rustfmt::skip]
impl Node {
    #[deprecated(since = "0.3.0", note = "renamed to `node_count`")]
    pub fn count(&self) -> usize { self.node_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `for_each_operand`")]
    pub fn words<'n>(&'n self, f: &mut dyn FnMut(&'n QueryOperand)) { self.for_each_operand(f) }
}

#[rustfmt::skip]
impl Numeric {
    #[deprecated(since = "0.3.0", note = "renamed to `div_trunc`")]
    pub fn div_whole(&self, other: &Numeric) -> SqlResult<Numeric> { self.div_trunc(other) }
    #[deprecated(since = "0.3.0", note = "renamed to `apply_typmod`")]
    pub fn fit(&self, precision: u16, scale: i16) -> SqlResult<Numeric> { self.apply_typmod(precision, scale) }
    #[deprecated(since = "0.3.0", note = "renamed to `to_i64_parts`")]
    pub fn small_parts(&self) -> Option<(i64, u32)> { self.to_unscaled_and_scale() }
    #[deprecated(since = "0.3.0", note = "renamed to `trim_scale`")]
    pub fn trimmed(self) -> Numeric { self.trim_scale() }
}

#[rustfmt::skip]
impl PgSnapshot {
    #[deprecated(since = "0.3.0", note = "renamed to `from_datum`")]
    pub fn of(value: &Datum) -> PgSnapshot { Self::from_datum(value) }
    #[deprecated(since = "0.3.0", note = "renamed to `is_visible`")]
    pub fn sees(&self, id: u64) -> bool { self.is_visible(id) }
}

#[rustfmt::skip]
impl PolymorphicTypes {
    #[deprecated(since = "0.3.0", note = "renamed to `infer`")]
    pub fn of(declared: &[SqlType], given: &[SqlType]) -> Option<PolymorphicTypes> { Self::infer(declared, given) }
    #[deprecated(since = "0.3.0", note = "renamed to `actual_type`")]
    pub fn of_type(self, ty: SqlType) -> Option<SqlType> { self.actual_type(ty) }
}

#[rustfmt::skip]
impl RowLayout {
    #[deprecated(since = "0.3.0", note = "renamed to `stored_bytes`")]
    pub fn bytes_of<'d>(&self, column: usize, datum: &'d Datum) -> Cow<'d, [u8]> { self.stored_bytes(column, datum) }
    #[deprecated(since = "0.3.0", note = "renamed to `is_longer_than`")]
    pub fn is_longer(&self, column: usize, datum: &Datum, limit: usize) -> bool { self.is_longer_than(column, datum, limit) }
    #[deprecated(since = "0.3.0", note = "renamed to `choose_out_of_line_columns`")]
    pub fn too_large(&self, row: &[Datum], limit: usize) -> Vec<usize> { self.choose_out_of_line_columns(row, limit) }
    #[deprecated(since = "0.3.0", note = "renamed to `column_count`")]
    pub fn width(&self) -> usize { self.column_count() }
}

#[rustfmt::skip]
impl RowShape {
    #[deprecated(since = "0.3.0", note = "renamed to `check_matches`")]
    pub fn must_be(&self, declared: &RowShape) -> SqlResult<()> { self.check_column_definitions(declared) }
}

#[rustfmt::skip]
impl Shape {
    #[deprecated(since = "0.3.0", note = "renamed to `memory_bytes`")]
    pub fn memory(&self) -> usize { self.memory_bytes() }
}

#[rustfmt::skip]
impl SqlError {
    #[deprecated(since = "0.3.0", note = "renamed to `without_position`")]
    pub fn unplaced(self) -> SqlError { self.without_position() }
    #[deprecated(since = "0.3.0", note = "renamed to `with_context_line`")]
    pub fn within(self, line: impl AsRef<str>) -> SqlError { self.with_context_line(line) }
}

#[rustfmt::skip]
impl SqlType {
    #[deprecated(since = "0.3.0", note = "renamed to `precision_and_scale`")]
    pub fn precision(self) -> Option<(u16, i16)> { self.precision_and_scale() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_int2vector_or_oidvector`")]
    pub fn is_vector(self) -> bool { self.is_int2vector_or_oidvector() }
    #[deprecated(since = "0.3.0", note = "renamed to `bit_length`")]
    pub fn bits(self) -> Option<u32> { self.bit_length() }
    #[deprecated(since = "0.3.0", note = "renamed to `category`")]
    pub fn class(self) -> TypeCategory { self.category() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_fixed_length`")]
    pub fn is_fixed(self) -> bool { self.is_fixed_length() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_bpchar_or_citext`")]
    pub fn is_loose_string(self) -> bool { self.is_bpchar_or_citext() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_oid_alias`")]
    pub fn is_named_oid(self) -> bool { self.is_oid_alias() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_operator_oid_alias`")]
    pub fn is_operator(self) -> bool { self.is_operator_oid_alias() }
    #[deprecated(since = "0.3.0", note = "renamed to `multirange_type`")]
    pub fn multirange(self) -> Option<SqlType> { self.multirange_type() }
    #[deprecated(since = "0.3.0", note = "renamed to `from_oid_unchecked`")]
    pub const fn of(oid: u32) -> SqlType { Self::from_oid_unchecked(oid) }
    #[deprecated(since = "0.3.0", note = "renamed to `without_modifier`")]
    pub const fn plain(self) -> SqlType { self.without_modifier() }
    #[deprecated(since = "0.3.0", note = "renamed to `range_type`")]
    pub fn range(self) -> Option<SqlType> { self.range_type() }
    #[deprecated(since = "0.3.0", note = "renamed to `time_precision`")]
    pub fn second_digits(self) -> Option<u32> { self.time_precision() }
    #[deprecated(since = "0.3.0", note = "renamed to `name_with_modifier`")]
    pub fn spelled(self) -> String { self.name_with_modifier() }
    #[deprecated(since = "0.3.0", note = "renamed to `has_same_equality`")]
    pub fn tells_apart_as(self, other: SqlType) -> bool { self.has_same_equality(other) }
    #[deprecated(since = "0.3.0", note = "renamed to `for_equality_comparison`")]
    pub fn told_apart(self) -> SqlType { self.for_equality_comparison() }
    #[deprecated(since = "0.3.0", note = "renamed to `with_time_precision`")]
    pub fn with_second_digits(self, digits: u64) -> SqlType { self.with_time_precision(digits) }
}

#[rustfmt::skip]
impl TextOrder {
    #[deprecated(since = "0.3.0", note = "renamed to `is_byte_order`")]
    pub fn is_bytes(self) -> bool { self.is_byte_order() }
}

#[rustfmt::skip]
impl TimeTz {
    #[deprecated(since = "0.3.0", note = "renamed to `utc_micros`")]
    pub fn utc(self) -> i64 { self.utc_micros() }
}

#[rustfmt::skip]
impl TimeZone {
    #[deprecated(since = "0.3.0", note = "renamed to `is_dst_at`")]
    pub fn is_summer_at(&self, utc: i64) -> bool { self.is_dst_at(utc) }
    #[deprecated(since = "0.3.0", note = "renamed to `from_name_or_abbreviation`")]
    pub fn named(name: &str) -> SqlResult<TimeZone> { Self::from_name_or_abbreviation(name) }
}

#[rustfmt::skip]
impl TsQuery {
    #[deprecated(since = "0.3.0", note = "renamed to `sort_key`")]
    pub fn order(&self) -> Vec<u8> { self.sort_key() }
    #[deprecated(since = "0.3.0", note = "renamed to `from_phrase`")]
    pub fn phrase(configuration: &Configuration, text: &str) -> SqlResult<TsQuery> { Self::from_phrase(configuration, text) }
    #[deprecated(since = "0.3.0", note = "renamed to `from_plain_text`")]
    pub fn plain(configuration: &Configuration, text: &str) -> SqlResult<TsQuery> { Self::from_plain_text(configuration, text) }
    #[deprecated(since = "0.3.0", note = "renamed to `from_websearch`")]
    pub fn web(configuration: &Configuration, text: &str) -> SqlResult<TsQuery> { Self::from_websearch(configuration, text) }
    #[deprecated(since = "0.3.0", note = "renamed to `from_operator_syntax`")]
    pub fn with_operators(configuration: &Configuration, text: &str) -> SqlResult<TsQuery> { Self::from_operator_syntax(configuration, text) }
}

#[rustfmt::skip]
impl TsVector {
    #[deprecated(since = "0.3.0", note = "renamed to `concat`")]
    pub fn followed_by(&self, next: &TsVector) -> SqlResult<TsVector> { self.concat(next) }
    #[deprecated(since = "0.3.0", note = "renamed to `filter_lexemes`")]
    pub fn keep(&self, keeps: impl Fn(&Lexeme) -> bool) -> TsVector { self.filter_lexemes(keeps) }
    #[deprecated(since = "0.3.0", note = "renamed to `memory_bytes`")]
    pub fn memory(&self) -> usize { self.memory_bytes() }
    #[deprecated(since = "0.3.0", note = "renamed to `sort_key`")]
    pub fn order(&self) -> Vec<u8> { self.sort_key() }
    #[deprecated(since = "0.3.0", note = "renamed to `lexemes_with_prefix`")]
    pub fn starting_with(&self, start: &str) -> &[Lexeme] { self.lexemes_with_prefix(start) }
    #[deprecated(since = "0.3.0", note = "renamed to `with_positions`")]
    pub fn with_places(&self, places: impl Fn(&Lexeme) -> Vec<LexemePosition>) -> TsVector { self.with_positions(places) }
    #[deprecated(since = "0.3.0", note = "renamed to `extract_lexemes`")]
    pub fn words_of(configuration: &Configuration, document: &str, offset: &mut usize, out: &mut Vec<Lexeme>) { Self::extract_lexemes(configuration, document, offset, out) }
}

#[rustfmt::skip]
impl UserTypes {
    #[deprecated(since = "0.3.0", note = "renamed to `collect_from`")]
    pub fn needed(types: impl IntoIterator<Item = SqlType>, catalog: &dyn TypeCatalog) -> UserTypes { Self::collect_from(types, catalog) }
}
