//! Decisions on values, each made once.

use super::seen::At;

/// What is known of values by their positions.
#[derive(Clone, Debug, Default)]
pub(super) struct Memo<T> {
    /// By block, then position.
    known: Vec<Vec<Option<T>>>,
}

impl<T: Copy> Memo<T> {
    #[inline]
    pub(super) fn get(&mut self, at: At, decide: impl FnOnce() -> T) -> T {
        // "No value" and the remainder are the last two positions of all: here they come first.
        let (block, position) = (at.block as usize, at.id.wrapping_add(2) as usize);
        let known = self
            .known
            .get(block)
            .and_then(|known| *known.get(position)?);
        known.unwrap_or_else(|| self.learn(block, position, decide))
    }

    #[inline(never)]
    fn learn(&mut self, block: usize, position: usize, decide: impl FnOnce() -> T) -> T {
        if self.known.len() <= block {
            self.known.resize_with(block + 1, Vec::new);
        }
        let known = self.known.get_mut(block).expect("it was made above");
        if known.len() <= position {
            known.resize((position + 1).next_power_of_two(), None);
        }
        let known = known.get_mut(position).expect("it was made above");
        *known.insert(decide())
    }
}
