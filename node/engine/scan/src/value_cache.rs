//! A cache of per-value results.

use ringtail_analytics::block::decode_id;

use crate::refs::ValueRef;

/// Cached results, keyed by value id.
#[derive(Clone, Debug, Default)]
pub(crate) struct ValueCache<T> {
    /// Indexed by block, then by value id.
    results: Vec<Vec<Option<T>>>,
}

impl<T: Copy> ValueCache<T> {
    #[inline]
    pub(crate) fn get_or_insert_with(
        &mut self,
        value_ref: ValueRef,
        compute: impl FnOnce() -> T,
    ) -> T {
        // "No value" and the remainder are the two largest ids and map to 0 and 1.
        let (block, position) = (
            value_ref.block as usize,
            value_ref.id.wrapping_add(2) as usize,
        );
        let cached = self
            .results
            .get(block)
            .and_then(|cached| *cached.get(position)?);
        cached.unwrap_or_else(|| self.insert_with(block, position, compute))
    }

    /// Returns the values that have a result, by block and then by id.
    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (ValueRef, &mut T)> {
        (0..).zip(&mut self.results).flat_map(|(block, results)| {
            (0..).zip(results).filter_map(move |(position, result)| {
                Some((
                    ValueRef {
                        block,
                        id: decode_id(position),
                    },
                    result.as_mut()?,
                ))
            })
        })
    }

    #[inline(never)]
    fn insert_with(&mut self, block: usize, position: usize, compute: impl FnOnce() -> T) -> T {
        if self.results.len() <= block {
            self.results.resize_with(block + 1, Vec::new);
        }
        let cached = self
            .results
            .get_mut(block)
            .expect("the vector was resized above");
        if cached.len() <= position {
            cached.resize((position + 1).next_power_of_two(), None);
        }
        let cached = cached
            .get_mut(position)
            .expect("the vector was resized above");
        *cached.insert(compute())
    }
}
