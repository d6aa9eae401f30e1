//! Rows of new replicas, read from the mirror so that peers need not send them.

use bytes::Bytes;
use futures::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use ringtail_cassandra::{Mirror, MirrorError, MirrorReader};
use ringtail_checkpoint::GroupKey;
use ringtail_proto::{GroupId, SiteGeneration};
use ringtail_raft::{MachineError, SnapshotPrefetch};

use crate::group_state::GroupState;

/// The ring's own rows are nobody's checkpoints.
const METADATA: GroupId = GroupId(0);
/// Sites that are read at once.
const SITES_AT_ONCE: usize = 16;
/// Rows that are handed on together.
const ROWS_TOGETHER: usize = 256;

/// Gives what the mirror has of a group. Whoever takes it checks it against a peer's rows.
pub struct MirroredRows {
    mirror: Mirror,
}

type Rows = Vec<(Bytes, Bytes)>;

impl MirroredRows {
    /// Of this mirror.
    #[must_use]
    pub const fn new(mirror: Mirror) -> Self {
        Self { mirror }
    }
}

impl SnapshotPrefetch for MirroredRows {
    fn may_contain(&self, group: GroupId) -> bool {
        group != METADATA
    }

    fn rows(&self, group: GroupId) -> BoxStream<'static, Result<Rows, MachineError>> {
        let mirror = self.mirror.clone();
        let sites = async move {
            // A new node asks when it has hardly begun to connect.
            mirror.wait_for_first_attempt().await;
            let reader = mirror.reader();
            let known = reader.group(group).await?;
            let state = known.map(|(_, state)| GroupState::decode(&state));
            // What cannot be understood is sent by peers.
            let state = state.and_then(Result::ok);
            let sites: Vec<SiteGeneration> = state.iter().flat_map(GroupState::sites).collect();
            let rows = stream::iter(sites)
                .map(move |site| rows_of(&reader, site))
                .flatten_unordered(SITES_AT_ONCE);
            Ok::<_, MirrorError>(rows)
        };
        stream::once(sites)
            .try_flatten()
            .map_err(MachineError::new)
            .boxed()
    }
}

fn rows_of(
    reader: &MirrorReader,
    site: SiteGeneration,
) -> BoxStream<'static, Result<Rows, MirrorError>> {
    let rows = reader.site(site).try_filter_map(move |found| {
        let key = GroupKey::Site(site, found.row).encode();
        let row = found.value.map(|value| (key, value));
        std::future::ready(Ok(row))
    });
    let rows = rows.try_ready_chunks(ROWS_TOGETHER);
    rows.map_err(|failed| failed.1).boxed()
}
