//! Random secrets and their hashes.

pub(crate) fn random_bytes<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).expect("the system's random number generator failed");
    bytes
}

/// Returns 256 random bits as 64 hexadecimal digits.
#[must_use]
pub fn random_hex() -> String {
    hex::encode(random_bytes::<32>())
}

/// Returns the BLAKE3 hash of a text as 64 hexadecimal digits.
pub(crate) fn hash_hex(text: &str) -> String {
    blake3::hash(text.as_bytes()).to_hex().to_string()
}

/// Returns `true` if `hash` is the result of [`hash_hex`] for `text`. The comparison takes constant time.
pub(crate) fn matches_hash(text: &str, hash: &str) -> bool {
    blake3::Hash::from_hex(hash).is_ok_and(|hash| hash == blake3::hash(text.as_bytes()))
}
