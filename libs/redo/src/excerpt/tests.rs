//! Tests on leaves built by hand from the format documentation. The engine's tests check that its leaves match.

use proptest::prelude::*;

use super::*;

/// Returns a selection on a table `(int, text, bigint, text)`.
fn selection(wanted: [bool; 4]) -> Selection {
    let column = |(size, is_wanted)| Column { size, is_wanted };
    Selection::new([4, 0, 8, 0].into_iter().zip(wanted).map(column).collect()).unwrap()
}

fn row(a: Option<i32>, b: Option<&str>, c: Option<i64>, d: Option<&str>) -> Vec<u8> {
    let nulls = [a.is_none(), b.is_none(), c.is_none(), d.is_none()];
    let mut row = vec![4, 0, (0..4).map(|n| u8::from(nulls[n]) << n).sum()];
    let (b, d) = (b.unwrap_or(""), d.unwrap_or(""));
    row.extend(a.unwrap_or(0).to_le_bytes());
    row.extend(c.unwrap_or(0).to_le_bytes());
    row.extend([b.len() as u8, 0, (b.len() + d.len()) as u8, 0]);
    row.extend(b.bytes().chain(d.bytes()));
    row
}

/// Builds the only leaf of tree 9 from rows given as (ID, writer, is deleted, data).
fn leaf(rows: &[(u64, u64, bool, Vec<u8>)]) -> [u8; PAGE_SIZE] {
    let (mut page, mut heap) = ([0; PAGE_SIZE], PAGE_SIZE);
    (page[0], page[24], page[26], page[56]) = (77, 3, rows.len() as u8, 9);
    for (n, (id, writer, is_deleted, row)) in rows.iter().enumerate() {
        let mut version = [0; 23];
        version[0] = u8::from(*is_deleted);
        version[7..15].copy_from_slice(&writer.to_le_bytes());
        let cell = [&[8, 0, 23 + row.len() as u8, 0], &id.to_be_bytes()[..], &version, row].concat();
        heap -= cell.len();
        page[heap..][..cell.len()].copy_from_slice(&cell);
        page[64 + 2 * n..][..2].copy_from_slice(&(heap as u16).to_le_bytes());
    }
    page
}

fn some_leaf() -> [u8; PAGE_SIZE] {
    leaf(&[
        (1, 50, false, row(Some(-5), Some("apple"), Some(1), Some("pie"))),
        (2, 50, false, row(Some(7), None, Some(2), Some("tart"))),
        (4, 51, true, row(Some(7), Some("gone"), Some(3), None)),
        (900, 50, false, row(None, Some("plum"), None, None)),
        // A row written before columns were added to the table.
        (901, 52, false, vec![1, 0, 0, 9, 0, 0, 0]),
        (ROWS_END | 1, 53, false, Vec::new()),
    ])
}

fn cut(selection: &Selection, page: &[u8; PAGE_SIZE]) -> Option<FilteredPage> {
    PageFilter::new(selection).apply(page).map(|bytes| FilteredPage::decode(&bytes.into()).unwrap())
}

fn rows(selection: &Selection, excerpt: &FilteredPage) -> Vec<(u64, Vec<u8>)> {
    let (mut bytes, mut places) = (vec![1, 2, 3], Vec::new());
    excerpt.unpack(selection, &mut bytes, |id, place| places.push((id, place))).unwrap();
    places.into_iter().map(|(id, place)| (id, bytes[place].to_vec())).collect()
}

#[test]
fn columns_that_nobody_wants_come_as_null_and_odd_rows_whole() {
    let selection = selection([false, true, true, false]);
    let excerpt = cut(&selection, &some_leaf()).unwrap();
    assert_eq!((excerpt.lsn, excerpt.root, excerpt.ids.clone()), (Lsn(77), PageId(9), 0..ROWS_END));
    let wanted = [
        (1, row(None, Some("apple"), Some(1), None)),
        (2, row(None, None, Some(2), None)),
        (900, row(None, Some("plum"), None, None)),
        (901, vec![1, 0, 0, 9, 0, 0, 0]),
    ];
    assert_eq!(rows(&selection, &excerpt), wanted);
}

#[test]
fn rows_that_fail_a_test_are_left_out_and_their_writers_are_not() {
    let text = |text: &str| text.as_bytes().to_vec();
    for (column, test, ids) in [
        (0, Predicate::Null, &[900][..]),
        (0, Predicate::NotNull, &[1, 2]),
        (0, Predicate::Within(vec![i64::MIN..=0]), &[1]),
        (2, Predicate::Within(vec![0..=0, 2..=3]), &[2]),
        (1, Predicate::Among(vec![text(""), text("plum")]), &[900]),
        (3, Predicate::StartsWith(text("t")), &[2]),
        (1, Predicate::EndsWith(text("le")), &[1]),
        (1, Predicate::Contains(text("pl")), &[1, 900]),
    ] {
        let mut selection = selection([true; 4]);
        assert!(
            selection.is_unfiltered()
                && selection.add_predicate(column, test.clone())
                && !selection.is_unfiltered()
        );
        let excerpt = cut(&selection, &some_leaf()).unwrap();
        let found: Vec<u64> = rows(&selection, &excerpt).into_iter().map(|(id, _)| id).collect();
        assert_eq!(found, [ids, &[901]].concat(), "{test:?}");
        assert_eq!(excerpt.writer_xids().collect::<Vec<_>>(), [50, 51, 50, 52]);

        let mut bytes = Vec::new();
        selection.encode(&mut bytes);
        assert_eq!(Selection::decode(&mut Reader::new(&bytes)), Ok(selection));
    }
}

#[test]
fn tests_that_do_not_suit_their_column_or_are_too_many_are_not_taken() {
    let mut selection = selection([true; 4]);
    assert!(!selection.add_predicate(1, Predicate::Within(vec![1..=2])));
    assert!(!selection.add_predicate(0, Predicate::Contains(vec![1])));
    assert!(!selection.add_predicate(1, Predicate::Contains(vec![1; 257])));
    assert!(!selection.add_predicate(4, Predicate::Null));
    assert_eq!((0..20).filter(|_| selection.add_predicate(0, Predicate::NotNull)).count(), 16);
}

#[test]
fn only_leaves_have_excerpts() {
    let mut inner = some_leaf();
    inner[25] = 1;
    assert_eq!([inner, [0; PAGE_SIZE]].map(|page| cut(&selection([true; 4]), &page)), [None, None]);
}

#[test]
fn keys_of_any_length_are_bounds_of_rows() {
    let keys: [&[u8]; 5] = [&[], &[0, 0, 0, 0, 0, 0, 1], &[0, 0, 0, 0, 0, 0, 0, 5, 0], &[0x80], &[0xff; 24]];
    assert_eq!(keys.map(row_id_lower_bound), [0, 256, 6, ROWS_END, ROWS_END]);
}

proptest! {
    #[test]
    fn damaged_pages_are_cut_without_panic(
        wanted: [bool; 4],
        damage in prop::collection::vec((prop_oneof![24usize..80, PAGE_SIZE - 340..PAGE_SIZE], any::<u8>()), 1..6),
    ) {
        let (mut page, mut selection) = (some_leaf(), selection(wanted));
        selection.add_predicate(3, Predicate::Contains(b"t".to_vec()));
        damage.into_iter().for_each(|(at, byte)| page[at] = byte);
        if let Some(excerpt) = cut(&selection, &page) {
            prop_assert!(rows(&selection, &excerpt).is_sorted_by_key(|(id, _)| *id));
        }
    }

    #[test]
    fn any_bytes_are_read_without_panic(wanted: [bool; 4], bytes: Vec<u8>) {
        if let Ok(selection) = Selection::decode(&mut Reader::new(&bytes)) {
            let _ = cut(&selection, &some_leaf());
        }
        let excerpt = [&[0; 32][..], &(bytes.len() as u16).to_le_bytes(), &bytes].concat();
        let _ = FilteredPage::decode(&excerpt.into()).unwrap().unpack(&selection(wanted), &mut Vec::new(), |_, _| {});
    }
}
