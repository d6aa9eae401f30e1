//! The hashes by which erasures and rows refer to people without retaining their identifiers. They are stored, so they
//! must never change.

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

const USER_CONTEXT: &str = "ringtail 2026-11 user id of a subject that is left out";
const VISITOR_SEED: u64 = 0x5AB1_EC70_0FF0_0001;
const IMPORT_SEED: u64 = 0x5AB1_EC70_0FF0_0002;

/// Returns the key of the row of an order id or a user id.
#[must_use]
pub fn key_of(id: &[u8]) -> u64 {
    xxh3_64(id)
}

/// Returns the hash of a visitor id.
#[must_use]
pub fn visitor(visitor: u64) -> u64 {
    xxh3_64_with_seed(&visitor.to_le_bytes(), VISITOR_SEED)
}

/// Returns the hash of a user id.
#[must_use]
pub fn user(user_id: &[u8]) -> [u8; 16] {
    let hash = blake3::derive_key(USER_CONTEXT, user_id);
    let mut id = [0; 16];
    id.copy_from_slice(hash.split_at(16).0);
    id
}

/// Returns the hash of an import's source name.
#[must_use]
pub fn import(source: &[u8]) -> u64 {
    xxh3_64_with_seed(source, IMPORT_SEED)
}
