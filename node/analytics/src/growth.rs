//! Vectors of which memory holds very many.

/// Makes room for one more element: by a quarter, where a vector itself would begin with four and then double.
pub(crate) fn make_room<T>(elements: &mut Vec<T>) {
    if elements.len() == elements.capacity() {
        elements.reserve_exact(1 + elements.len() / 4);
    }
}
