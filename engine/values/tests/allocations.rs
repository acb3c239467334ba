//! Counts the allocations of operations on values. It is a binary of its own because it sets the allocator.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::hint::black_box;
use std::sync::Arc;

use bytes::BytesMut;
use sextant_values::cast::cast;
use sextant_values::operators::{ADD, CONCAT, DIV, MUL, NEG, REM, SUB};
use sextant_values::row::RowLayout;
use sextant_values::{
    Array, Datum, FormatContext, Numeric, RowShape, SqlResult, SqlType, Text, compare, decode_binary,
    decode_text, encode_binary, encode_text, key,
};

thread_local! {
    static ALLOCATIONS: Cell<usize> = const { Cell::new(0) };
}

struct Counting;

// SAFETY: every request goes unchanged to the system's allocator.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATIONS.set(ALLOCATIONS.get() + 1);
        // SAFETY: the caller meets the requirements of `GlobalAlloc`.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: as above.
        unsafe { System.dealloc(block, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

fn allocations<T>(work: impl FnOnce() -> T) -> usize {
    let before = ALLOCATIONS.get();
    black_box(work());
    ALLOCATIONS.get() - before
}

#[test]
fn a_datum_has_three_words() {
    assert_eq!((size_of::<Datum>(), size_of::<SqlResult<Datum>>()), (24, 24));
}

#[test]
fn small_values_are_read_compared_and_written_without_allocating() {
    let f = FormatContext::default();
    for (text, ty) in [
        ("0.00", SqlType::NUMERIC),
        ("-1234.50", SqlType::NUMERIC),
        ("17014118346046923173168730371588410572.7", SqlType::NUMERIC),
        ("fifteen letters", SqlType::TEXT),
        ("padded  ", SqlType::BPCHAR.with_length(8)),
    ] {
        let layout = RowLayout::new([(ty, Datum::Null)]);
        let (mut wire, mut stored) = (BytesMut::with_capacity(200), Vec::with_capacity(200));
        let count = allocations(|| {
            let value = decode_text(text, ty, &f).unwrap();
            encode_text(&value, ty, &f, &mut wire);
            assert_eq!(&wire[..], text.as_bytes());
            wire.clear();
            encode_binary(&value, ty, &mut wire);
            assert_eq!(decode_binary(&wire, ty, &f).unwrap(), value);
            layout.encode(std::slice::from_ref(&value), &mut stored).unwrap();
            let read = layout.read(&stored).unwrap().get(0).unwrap();
            assert!(compare(&read, &value, ty).unwrap().is_eq());
            key::encode(&value, ty, key::KeyOrder::default(), &mut stored);
            key::encode_for_equality(&value, ty, &mut stored);
        });
        assert_eq!(count, 0, "{text}");
    }
}

#[test]
fn small_values_are_computed_without_allocating() {
    let f = FormatContext::default();
    let n = Numeric::parse("123456789012.3456789012345").unwrap();
    let (a, b) = (Datum::numeric(n.clone()), Datum::numeric(Numeric::parse("-7.123456789012").unwrap()));
    for operator in [&ADD, &SUB, &MUL, &DIV, &REM] {
        assert_eq!(allocations(|| (operator.run)(&a, &b).unwrap()), 0, "{}", operator.name);
    }
    assert_eq!(allocations(|| (NEG.run)(&a).unwrap()), 0);
    assert_eq!(allocations(|| (n.round(2), n.trunc(-3), n.ceil(), n.to_i64(), n.apply_typmod(38, 20))), 0);
    assert_eq!(allocations(|| cast(&b, SqlType::NUMERIC, SqlType::TEXT, true, &f).unwrap()), 0);
    let number = || cast(&Datum::Int4(12345), SqlType::INT4, SqlType::TEXT, true, &f).unwrap();
    assert_eq!(allocations(|| (CONCAT.run)(&Datum::text("order "), &number()).unwrap()), 0);
}

#[test]
fn a_string_grows_in_place_and_its_clones_keep_their_value() {
    let mut text = Text::default();
    let count = allocations(|| (0..10_000).for_each(|_| text.append("word ").unwrap()));
    assert!((1..20).contains(&count), "{count}");
    assert_eq!(allocations(|| text.clone()), 0);
    let before = text.clone();
    text.append("!").unwrap();
    assert_eq!(before.as_str(), "word ".repeat(10_000));
    assert_eq!(text.strip_suffix('!'), Some(before.as_str()));
}

#[test]
fn arrays_and_records_change_in_place_and_their_clones_keep_their_values() {
    let shape = Arc::new(RowShape::anonymous(&[SqlType::INT4.array().unwrap()]));
    let mut row = Datum::record(shape, vec![Datum::array(Array::from_items(SqlType::INT4, Vec::new()))]);
    let set = |row: &mut Datum, at: i32, value: i32| {
        row.record_mut().unwrap().values[0].array_mut().unwrap().set(&[at], Datum::Int4(value)).unwrap();
    };
    let count = allocations(|| (1..=10_000).for_each(|at| set(&mut row, at, at)));
    assert!((1..20).contains(&count), "{count}");
    assert_eq!(allocations(|| set(&mut row, 1, 7)), 0);
    let before = row.clone();
    set(&mut row, 1, 8);
    let first = |row: &Datum| row.as_record().unwrap().values[0].as_array().unwrap().items[0].clone();
    assert_eq!((first(&before), first(&row)), (Datum::Int4(7), Datum::Int4(8)));
}
