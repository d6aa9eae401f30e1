//! The encoding of rows in snapshot parts.
//!
//! A row is sent as it is stored, as a key and a value. If a value does not fit into one part, the remainder follows in
//! chunks. A chunk's key consists of the row's key, a zero byte and the chunk number (four bytes, big-endian, starting
//! at 1). Chunks sort between their row and the next one, because no site row key is a prefix of another and no group
//! row name contains a zero byte.

use bytes::{BufMut, Bytes, BytesMut};

const SEPARATOR: u8 = 0;

/// Returns the key of a chunk of a row's value.
pub(crate) fn chunk_key(key: &[u8], chunk: u32) -> Bytes {
    let mut bytes = BytesMut::with_capacity(key.len() + 5);
    bytes.put_slice(key);
    bytes.put_u8(SEPARATOR);
    bytes.put_u32(chunk);
    bytes.freeze()
}

/// Returns the chunk number in `key` if it is a chunk of the row `row_key`.
pub(crate) fn chunk_number(key: &[u8], row_key: &[u8]) -> Option<u32> {
    let [SEPARATOR, number @ ..] = key.strip_prefix(row_key)? else {
        return None;
    };
    number.try_into().ok().map(u32::from_be_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunk_keys_identify_their_row_and_sort_after_it() {
        let row = &b"\x02row"[..];
        let chunks = [chunk_key(row, 1), chunk_key(row, 2), chunk_key(row, 256)];
        assert!(*row < chunks[0][..] && chunks.is_sorted());
        assert!(chunks[2] < b"\x02row\x01"[..] && chunks[2] < b"\x02rox"[..]);
        let numbers = chunks.map(|chunk| chunk_number(&chunk, row));
        assert_eq!(numbers, [Some(1), Some(2), Some(256)]);
        for other in [
            &b"\x02row"[..],
            b"\x02row\0",
            b"\x02row\0\0\0\x01",
            b"\x02rox\0\0\0\0\x01",
        ] {
            assert_eq!(chunk_number(other, row), None);
        }
    }
}
