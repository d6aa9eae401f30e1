//! Rows for new replicas, read from the mirror so that peers do not have to send them.

use bytes::Bytes;
use futures::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use ringtail_cassandra::{Mirror, MirrorError, MirrorReader};
use ringtail_checkpoint::GroupKey;
use ringtail_proto::{GroupId, SiteGeneration};
use ringtail_raft::{MachineError, SnapshotPrefetch};

use crate::group_state::MirroredGroupState;

/// The metadata group, whose rows are not mirrored as site checkpoints.
const METADATA: GroupId = GroupId(0);
/// The maximum number of sites that are read concurrently.
const CONCURRENT_SITES_MAX: usize = 16;
/// The maximum number of rows in one batch.
const BATCH_ROWS_MAX: usize = 256;

/// Supplies a group's rows from the mirror. The receiver verifies them against a peer's rows.
pub struct MirroredRows {
    mirror: Mirror,
}

type Rows = Vec<(Bytes, Bytes)>;

impl MirroredRows {
    /// Creates a source that reads from `mirror`.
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
            // A new node requests rows before its first connection attempt has finished.
            mirror.wait_for_first_attempt().await;
            let reader = mirror.reader();
            let known = reader.group(group).await?;
            let state = known.map(|(_, state)| MirroredGroupState::decode(&state));
            // If the state cannot be decoded, peers send the rows instead.
            let state = state.and_then(Result::ok);
            let sites: Vec<SiteGeneration> =
                state.iter().flat_map(MirroredGroupState::sites).collect();
            let rows = stream::iter(sites)
                .map(move |site| rows_of(&reader, site))
                .flatten_unordered(CONCURRENT_SITES_MAX);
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
    let rows = rows.try_ready_chunks(BATCH_ROWS_MAX);
    rows.map_err(|failed| failed.1).boxed()
}
