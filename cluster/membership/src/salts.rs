//! Synchronizes this node's salts with the metadata leader, so that a visitor has the same hash on all nodes.

use std::{sync::Arc, time::Duration};

use ringtail_peers::Peers;
use ringtail_proto::{
    NodeId,
    wire::peer::{FetchSaltsRequest, ring_client::RingClient},
};
use ringtail_raft::Group;
use ringtail_runtime::JobRunner;

/// The interval between fetches. The leader creates salts half a day before they are used.
const INTERVAL: Duration = Duration::from_secs(20);
/// The maximum size of the file of salts and import keys.
const SALTS_BYTES_MAX: usize = 1 << 20;

/// The salts and import keys of a node, which must be the same on all nodes of a ring.
pub trait SaltStore: Send + Sync {
    /// Returns the salts in the text form that other nodes adopt.
    fn export(&self) -> String;

    /// Adopts the salts that another node exported.
    fn adopt(&self, exported: &str) -> Result<(), String>;
}

/// Copies the salts from the metadata leader.
pub struct SaltsFollower {
    /// The metadata group, whose leader owns the salts.
    pub group: Group,
    /// The connections to the other nodes.
    pub peers: Peers,
    /// The salts of this node.
    pub salts: Arc<dyn SaltStore>,
}

impl SaltsFollower {
    /// Starts the job that fetches the salts from the leader.
    pub fn start(self, jobs: &mut JobRunner) {
        let follower = Arc::new(self);
        jobs.every("salt sync", INTERVAL, move || {
            let follower = Arc::clone(&follower);
            async move { follower.fetch().await }
        });
    }

    /// Fetches the leader's salts now, unless this node is the leader.
    pub async fn fetch(&self) -> Result<(), String> {
        if self.group.is_leader() {
            return Ok(());
        }
        let leader = self.group.leader();
        self.fetch_from(leader.ok_or_else(|| "the metadata group has no leader".to_owned())?)
            .await
    }

    async fn fetch_from(&self, node: NodeId) -> Result<(), String> {
        let channel = self.peers.channel(node);
        let channel = channel.ok_or_else(|| "the leader's address is unknown".to_owned())?;
        let mut client = RingClient::new(channel).max_decoding_message_size(SALTS_BYTES_MAX);
        let reply = client.fetch_salts(FetchSaltsRequest {}).await;
        let salts = reply
            .map_err(|status| status.to_string())?
            .into_inner()
            .salts;
        let text = std::str::from_utf8(&salts).map_err(|error| error.to_string())?;
        self.salts.adopt(text)
    }
}
