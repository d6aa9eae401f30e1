//! The stored records. Their kinds, field names and keys are a stored format.

pub(crate) mod link;
pub(crate) mod session;
pub(crate) mod team;
pub(crate) mod tenant;
pub(crate) mod user;

use ringtail_metadata::ClusterRecordKey;

/// Returns the key of a record that is deleted with its parent, if it has one.
fn key(name: &str, parent: Option<u64>) -> ClusterRecordKey {
    ClusterRecordKey {
        name: name.into(),
        site: None,
        parent,
    }
}
