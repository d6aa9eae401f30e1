//! A cache of results for the rows of a batch's table, computed once per row on demand.

use hashbrown::HashMap;

/// Results by table position. Uses a map if the slice has too few events to justify a full table.
pub(super) enum PositionCache<T> {
    Table(Vec<Option<T>>),
    Map(HashMap<u32, T>),
}

impl<T: Copy> PositionCache<T> {
    pub(super) fn new(rows: usize, events: usize) -> Self {
        if rows <= events.saturating_mul(4) {
            Self::Table(vec![None; rows])
        } else {
            Self::Map(HashMap::new())
        }
    }

    /// Returns the cached result for a row, calling `compute` on the first access.
    pub(super) fn get_or_insert_with(&mut self, position: u32, compute: impl FnOnce() -> T) -> T {
        match self {
            Self::Map(cached) => *cached.entry(position).or_insert_with(compute),
            Self::Table(cached) => match cached.get_mut(position as usize) {
                Some(cached) => *cached.get_or_insert_with(compute),
                None => compute(),
            },
        }
    }
}
