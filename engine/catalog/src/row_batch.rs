//! Batches of rows, which executor operators pass to each other and to the client.

use sextant_tables::yielding::YieldCheck;
use sextant_values::Datum;

/// A batch of rows of equal width, stored contiguously.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct RowBatch {
    width: usize,
    count: usize,
    data: Vec<Datum>,
}

impl Drop for RowBatch {
    #[inline]
    fn drop(&mut self) {
        if !self.data.is_empty() {
            Datum::truncate_list(&mut self.data, 0);
        }
    }
}

/// The progress of an interrupted [`RowBatch::retain_resumable`].
#[derive(Debug, Default)]
pub struct RetainProgress {
    asked: usize,
    kept: usize,
}

impl RowBatch {
    /// Creates an empty batch for rows with `width` columns.
    #[must_use]
    #[inline]
    pub fn new(width: usize) -> RowBatch {
        RowBatch { width, count: 0, data: Vec::new() }
    }

    /// Creates a batch of one row.
    #[must_use]
    #[inline]
    pub fn from_row(row: Vec<Datum>) -> RowBatch {
        RowBatch { width: row.len(), count: 1, data: row }
    }

    /// Returns the first row, and discards the others.
    #[must_use]
    #[inline]
    pub fn into_first_row(mut self) -> Option<Vec<Datum>> {
        if self.count > 1 {
            self.data.truncate(self.width);
            self.data.shrink_to_fit();
        }
        (self.count > 0).then(|| std::mem::take(&mut self.data))
    }

    /// Returns the values of row `n` for changing them.
    #[inline]
    pub fn row_mut(&mut self, n: usize) -> &mut [Datum] {
        &mut self.data[n * self.width..(n + 1) * self.width]
    }

    /// Returns the values of a row, and leaves NULLs in their place.
    #[inline]
    pub fn take_row(&mut self, n: usize) -> Vec<Datum> {
        self.data[n * self.width..(n + 1) * self.width].iter_mut().map(std::mem::take).collect()
    }

    /// Appends row `n` to `out`, and leaves NULLs in its place.
    #[inline]
    pub fn move_row(&mut self, n: usize, out: &mut RowBatch) {
        out.push(self.data[n * self.width..(n + 1) * self.width].iter_mut().map(std::mem::take));
    }

    /// Allocates memory for `rows` more rows.
    #[inline]
    pub fn reserve(&mut self, rows: usize) {
        self.data.reserve(rows * self.width);
    }

    /// Frees the memory that no row uses.
    pub fn shrink_to_fit(&mut self) {
        self.data.shrink_to_fit();
    }

    /// Returns the number of columns.
    #[must_use]
    #[inline]
    pub fn width(&self) -> usize {
        self.width
    }

    /// Returns the number of rows.
    #[must_use]
    #[inline]
    pub fn len(&self) -> usize {
        self.count
    }

    #[must_use]
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    #[must_use]
    #[inline]
    pub fn row(&self, n: usize) -> &[Datum] {
        &self.data[n * self.width..(n + 1) * self.width]
    }

    #[inline]
    pub fn rows(&self) -> impl Iterator<Item = &[Datum]> {
        (0..self.count).map(|n| self.row(n))
    }

    #[inline]
    pub fn push(&mut self, row: impl IntoIterator<Item = Datum>) {
        self.data.extend(row);
        self.count += 1;
        debug_assert_eq!(
            self.data.len(),
            self.count * self.width,
            "every row must have the batch's number of columns"
        );
    }

    /// Appends the row that `fill` writes. The row is discarded if `fill` fails or returns false.
    #[inline]
    pub fn push_with<E>(&mut self, fill: impl FnOnce(&mut Vec<Datum>) -> Result<bool, E>) -> Result<bool, E> {
        let start = self.data.len();
        match fill(&mut self.data) {
            Ok(true) => {
                self.count += 1;
                debug_assert_eq!(
                    self.data.len(),
                    self.count * self.width,
                    "every row must have the batch's number of columns"
                );
                Ok(true)
            }
            other => {
                self.data.truncate(start);
                other
            }
        }
    }

    /// Removes the last row, so that a caller can reject a row after inspecting it.
    #[inline]
    pub fn pop(&mut self) {
        if self.count > 0 {
            self.count -= 1;
            Datum::truncate_list(&mut self.data, self.count * self.width);
        }
    }

    /// Keeps only the rows for which `keep` returns true.
    pub fn retain<E>(&mut self, mut keep: impl FnMut(&[Datum]) -> Result<bool, E>) -> Result<(), E> {
        let mut kept = 0;
        for n in 0..self.count {
            if keep(self.row(n))? {
                for column in 0..self.width {
                    self.data.swap(kept * self.width + column, n * self.width + column);
                }
                kept += 1;
            }
        }
        self.truncate(kept);
        Ok(())
    }

    /// Like `retain`, but stops when the task's time slice ends. It then returns false, and the next call resumes from `sifted`.
    pub fn retain_resumable<E>(
        &mut self,
        sifted: &mut RetainProgress,
        mut keep: impl FnMut(&[Datum]) -> Result<bool, E>,
    ) -> Result<bool, E> {
        let mut pace = YieldCheck::default();
        while sifted.asked < self.count {
            if pace.should_yield() {
                return Ok(false);
            }
            if keep(self.row(sifted.asked))? {
                for column in 0..self.width {
                    self.data.swap(sifted.kept * self.width + column, sifted.asked * self.width + column);
                }
                sifted.kept += 1;
            }
            sifted.asked += 1;
        }
        self.truncate(sifted.kept);
        Ok(true)
    }

    /// Projects the batch onto the given columns, each of which may be listed only once.
    #[inline]
    pub fn into_columns(mut self, columns: &[usize]) -> RowBatch {
        if self.width == columns.len() && columns.iter().copied().eq(0..self.width) {
            return self;
        }
        let mut out = RowBatch { width: columns.len(), count: self.count, data: Vec::new() };
        out.data.reserve_exact(self.count * columns.len());
        for row in self.data.chunks_exact_mut(self.width.max(1)) {
            let taken = columns.iter().map(|n| std::mem::replace(&mut row[*n], Datum::Null));
            out.data.extend(taken);
        }
        out
    }

    /// Reverses [`RowBatch::into_columns`] for rows of `width` columns. The other columns are NULL.
    #[inline]
    #[must_use]
    pub fn into_width(mut self, width: usize, columns: &[usize]) -> RowBatch {
        let mut data: Vec<Datum> = std::iter::repeat_with(|| Datum::Null).take(self.count * width).collect();
        let mut values = std::mem::take(&mut self.data).into_iter();
        for row in data.chunks_exact_mut(width.max(1)) {
            columns.iter().zip(&mut values).for_each(|(n, value)| row[*n] = value);
        }
        RowBatch { width, count: self.count, data }
    }

    #[inline]
    pub fn truncate(&mut self, rows: usize) {
        if rows < self.count {
            self.count = rows;
            Datum::truncate_list(&mut self.data, rows * self.width);
        }
    }

    #[inline]
    pub fn skip(&mut self, rows: usize) {
        if rows >= self.count {
            return self.truncate(0);
        }
        self.data.drain(..rows * self.width);
        self.count -= rows;
    }

    /// Appends each row to `out`, preceded by the values of `prefix`.
    #[inline]
    pub fn append_to(mut self, out: &mut RowBatch, prefix: &[Datum]) {
        if prefix.is_empty() {
            out.count += self.count;
            return out.data.append(&mut self.data);
        }
        let mut data = std::mem::take(&mut self.data).into_iter();
        for _ in 0..self.count {
            out.data.extend_from_slice(prefix);
            out.push(data.by_ref().take(self.width));
        }
    }

    pub fn into_rows(mut self) -> impl Iterator<Item = Vec<Datum>> {
        let width = self.width;
        let mut data = std::mem::take(&mut self.data).into_iter();
        (0..self.count).map(move |_| data.by_ref().take(width).collect())
    }
}
