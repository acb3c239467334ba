//! Holds the arguments of a call side by side on the stack, without cloning those that are borrowed. A clone of
//! a string or array would cost two atomic operations.

use std::borrow::Cow;
use std::mem::MaybeUninit;

use sextant_values::Datum;

/// The maximum number of arguments that are held on the stack.
pub(crate) const FEW_ARGUMENTS: usize = 8;

/// Invariant: the first `len` values are initialised. Those in `owned` belong to this list, and the others are
/// bitwise copies of values that are plain or stay borrowed for `'a`.
pub(crate) struct Arguments<'a> {
    values: &'a mut [MaybeUninit<Datum>; FEW_ARGUMENTS],
    len: usize,
    /// One bit for each value that must be dropped.
    owned: u32,
}

impl<'a> Arguments<'a> {
    #[inline(always)]
    pub(crate) fn new(space: &'a mut [MaybeUninit<Datum>; FEW_ARGUMENTS]) -> Arguments<'a> {
        Arguments { values: space, len: 0, owned: 0 }
    }

    #[inline(always)]
    pub(crate) fn push(&mut self, value: Cow<'a, Datum>) {
        let place = &mut self.values[self.len];
        match value {
            // SAFETY: the copy is neither changed nor dropped, and the original outlives it. A `Datum` has no
            // interior mutability and no unique pointer of its own.
            Cow::Borrowed(value) => _ = place.write(unsafe { std::ptr::read(value) }),
            Cow::Owned(value) => self.owned |= u32::from(!place.write(value).is_plain()) << self.len,
        }
        self.len += 1;
    }

    #[inline(always)]
    pub(crate) fn as_slice(&self) -> &[Datum] {
        // SAFETY: the first `len` values are initialised.
        unsafe { std::slice::from_raw_parts(self.values.as_ptr().cast(), self.len) }
    }
}

impl Drop for Arguments<'_> {
    #[inline(always)]
    fn drop(&mut self) {
        while self.owned != 0 {
            let n = self.owned.trailing_zeros() as usize;
            self.owned &= self.owned - 1;
            // SAFETY: the value is initialised and belongs to this list, and its bit is now clear.
            unsafe { self.values[n].assume_init_drop() };
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn only_owned_arguments_are_dropped() {
        let bytes: Arc<[u8]> = Arc::from(&b"shared"[..]);
        let borrowed = Datum::Bytea(bytes.clone());
        let mut space = [const { MaybeUninit::uninit() }; FEW_ARGUMENTS];
        let mut arguments = Arguments::new(&mut space);
        arguments.push(Cow::Borrowed(&borrowed));
        arguments.push(Cow::Owned(Datum::Int4(1)));
        arguments.push(Cow::Owned(borrowed.clone()));
        assert_eq!(Arc::strong_count(&bytes), 3);
        assert_eq!(arguments.as_slice(), [borrowed.clone(), Datum::Int4(1), borrowed.clone()]);
        drop(arguments);
        assert_eq!(Arc::strong_count(&bytes), 2);
    }
}
