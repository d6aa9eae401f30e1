//! Converts values that many responses contain to their API types.

use ringtail_api_model::{ApiTime, CallerScope};
use ringtail_metadata::Scope;
use ringtail_proto::{NodeId, UnixMillis};

pub(crate) const fn api_time(time: UnixMillis) -> ApiTime {
    ApiTime(time.0)
}

pub(crate) const fn api_scope(scope: Scope) -> CallerScope {
    match scope {
        Scope::Read => CallerScope::Read,
        Scope::Write => CallerScope::Write,
        Scope::Admin => CallerScope::Admin,
    }
}

pub(crate) fn node_ids<'a>(nodes: impl IntoIterator<Item = &'a NodeId>) -> Vec<u64> {
    nodes.into_iter().map(|node| node.0).collect()
}
