//! The list type of the public API.
//!
//! Every record, change and reply contains one. Five seats take 24 bytes with room for an enclosing
//! enum's tag, where `SmallVec` needs 40.

#![expect(unsafe_code, reason = "the unused part of the array is uninitialised")]

use std::fmt;
use std::mem::{MaybeUninit, needs_drop};
use std::ops::Deref;

/// A list that stores up to `N` items inline, unless they have a destructor.
pub struct InlineVec<T, const N: usize>(Storage<T, N>);

enum Storage<T, const N: usize> {
    /// The first `len` items are initialised. They are never dropped.
    Inline { len: u8, items: [MaybeUninit<T>; N] },
    #[expect(clippy::box_collection, reason = "a `Vec` is larger than the inline items")]
    Heap(Box<Vec<T>>),
}

impl<T, const N: usize> InlineVec<T, N> {
    const INLINE: usize = if needs_drop::<T>() || N > u8::MAX as usize { 0 } else { N };

    /// An empty list.
    #[inline]
    pub fn new() -> Self {
        Self(Storage::Inline { len: 0, items: [const { MaybeUninit::uninit() }; N] })
    }

    /// A list of one item.
    #[inline]
    pub fn one(item: T) -> Self {
        let mut list = Self::new();
        list.push(item);
        list
    }

    /// Appends an item.
    #[inline]
    pub fn push(&mut self, item: T) {
        match &mut self.0 {
            Storage::Inline { len, items } if usize::from(*len) < Self::INLINE => {
                items[usize::from(*len)].write(item);
                *len += 1;
            }
            _ => self.push_to_heap(item),
        }
    }

    #[cold]
    fn push_to_heap(&mut self, item: T) {
        let mut all = match std::mem::take(self).0 {
            Storage::Heap(all) => all,
            Storage::Inline { len, items } => {
                let mut all = Vec::with_capacity(2 * N);
                // SAFETY: the first `len` items are initialised, and the array is consumed.
                all.extend(
                    items.into_iter().take(len.into()).map(|it| unsafe { it.assume_init() }),
                );
                Box::new(all)
            }
        };
        all.push(item);
        self.0 = Storage::Heap(all);
    }
}

impl<T, const N: usize> Deref for InlineVec<T, N> {
    type Target = [T];

    #[inline]
    fn deref(&self) -> &[T] {
        match &self.0 {
            // SAFETY: the first `len` items are initialised.
            Storage::Inline { len, items } => unsafe { items[..(*len).into()].assume_init_ref() },
            Storage::Heap(all) => all,
        }
    }
}

impl<T, const N: usize> Default for InlineVec<T, N> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: Clone, const N: usize> Clone for InlineVec<T, N> {
    #[inline]
    fn clone(&self) -> Self {
        match (&self.0, &self[..]) {
            (_, [only]) => Self::one(only.clone()),
            (Storage::Heap(all), _) => Self(Storage::Heap(all.clone())),
            (_, items) => items.iter().cloned().collect(),
        }
    }
}

impl<T: PartialEq, const N: usize> PartialEq for InlineVec<T, N> {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl<T: Eq, const N: usize> Eq for InlineVec<T, N> {}

impl<T: Copy, const N: usize> From<&[T]> for InlineVec<T, N> {
    #[inline]
    fn from(items: &[T]) -> Self {
        items.iter().copied().collect()
    }
}

impl<T, const N: usize> From<Vec<T>> for InlineVec<T, N> {
    fn from(items: Vec<T>) -> Self {
        items.into_iter().collect()
    }
}

impl<T, const N: usize> FromIterator<T> for InlineVec<T, N> {
    #[inline]
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut list = Self::new();
        let items = items.into_iter();
        if items.size_hint().0 > Self::INLINE {
            return Self(Storage::Heap(Box::new(items.collect())));
        }
        items.for_each(|item| list.push(item));
        list
    }
}

impl<'a, T, const N: usize> IntoIterator for &'a InlineVec<T, N> {
    type Item = &'a T;
    type IntoIter = std::slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<T: fmt::Debug, const N: usize> fmt::Debug for InlineVec<T, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use super::*;

    #[test]
    fn it_matches_a_vec_below_and_above_its_inline_capacity() {
        let mut list = InlineVec::<u32, 5>::new();
        let mut model = Vec::new();
        for item in 0..300 {
            assert_eq!(*list, *model);
            let unsized_copy = model.iter().copied().filter(|_| true).collect();
            for copy in [list.clone(), model[..].into(), model.clone().into(), unsized_copy] {
                assert_eq!(list, copy);
            }
            assert_eq!(*InlineVec::<_, 300>::from(&model[..]), *model);
            list.push(item);
            model.push(item);
        }
    }

    #[test]
    fn each_item_is_dropped_once() {
        let item = Rc::new(());
        for count in 0..5 {
            let mut list = InlineVec::<_, 2>::new();
            (0..count).for_each(|_| list.push(Rc::clone(&item)));
            let _copy = list.clone();
            assert_eq!(Rc::strong_count(&item), 1 + 2 * count);
        }
    }
}
