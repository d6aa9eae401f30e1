//! Access control: API keys, join tokens and the audit log.

pub(crate) mod audit;
pub(crate) mod join_token;
pub(crate) mod key;
pub(crate) mod key_index;
