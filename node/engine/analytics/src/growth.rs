//! A frugal growth policy for vectors that exist in very large numbers.

/// Reserves capacity for one more element. Grows by a quarter, whereas `Vec` starts at four elements and then doubles.
pub(crate) fn reserve_one<T>(elements: &mut Vec<T>) {
    if elements.len() == elements.capacity() {
        elements.reserve_exact(1 + elements.len() / 4);
    }
}
