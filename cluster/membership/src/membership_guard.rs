//! Detection of a node that was removed from the ring or runs from an old copy of its data directory.
//!
//! A removed node is not notified, and an old copy cannot know which writes it has lost. A node therefore checks with
//! its peers before it starts its groups, and periodically afterwards. Old copies are detected by their incarnation: a
//! node increments it at each start and once a minute, persists it, and sends it to its peers, which remember the
//! highest value. An exclusion is persisted, because the peers that know of it may be down at the next start.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::Duration,
};

use futures::future::{join_all, pending};
use parking_lot::Mutex;
use ringtail_metadata::MetadataView;
use ringtail_peers::Peers;
use ringtail_proto::{
    NodeId,
    wire::peer::{VitalsReply, VitalsRequest, look_client::LookClient},
};
use ringtail_runtime::spawn_blocking;
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};
use tonic::{Code, Status};

use crate::{
    data_directory::{
        DataDirectory, DataDirectoryError, Exclusion, read_exclusion, read_incarnations,
        remove_exclusion, write_exclusion, write_incarnations,
    },
    error::{MembershipError, MembershipErrorKind},
};

/// How long startup waits for the peers. If all nodes start at once, none responds, and the check is repeated later.
const STARTUP_TIMEOUT: Duration = Duration::from_millis(500);
/// The delay before a rejection is confirmed. A peer may briefly reject a node that has just joined.
const RECHECK_DELAY: Duration = Duration::from_millis(50);
/// The interval between incarnation increments. A copy of a running node that is more recent than this is not detected.
const INCARNATION_INTERVAL: Duration = Duration::from_secs(60);

/// This node's membership according to its peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MembershipStatus {
    /// No peer has responded yet.
    Unknown,
    /// The node is a member.
    Member,
    /// The node must exit.
    Excluded(Exclusion),
}

/// Checks that this node is still a valid member of the ring.
pub struct MembershipGuard {
    node: NodeId,
    directory: PathBuf,
    /// The highest incarnation reported by each node. This node's own value is persisted before it is stored here.
    incarnations: Mutex<BTreeMap<NodeId, u64>>,
    status: watch::Sender<MembershipStatus>,
}

impl MembershipGuard {
    /// Loads the incarnations and the exclusion that earlier runs recorded.
    ///
    /// # Errors
    ///
    /// Fails if a file is damaged.
    pub fn open(data: &DataDirectory) -> Result<Self, DataDirectoryError> {
        Self::load(data.identity.node, data.path())
    }

    fn load(node: NodeId, directory: &Path) -> Result<Self, DataDirectoryError> {
        let incarnations = read_incarnations(directory)?;
        let mut exclusion = read_exclusion(directory)?;
        // An operator deletes the incarnations to start a ring that consists of old copies.
        if exclusion == Some(Exclusion::OldCopy) && incarnations.is_empty() {
            remove_exclusion(directory)?;
            exclusion = None;
        }
        let status = exclusion.map_or(MembershipStatus::Unknown, MembershipStatus::Excluded);
        Ok(Self {
            node,
            directory: directory.to_owned(),
            incarnations: Mutex::new(incarnations),
            status: watch::Sender::new(status),
        })
    }

    /// Checks the membership with all known peers at startup.
    ///
    /// # Errors
    ///
    /// Fails if this node was removed or runs from an old copy.
    pub async fn check_at_startup(
        &self,
        peers: &Peers,
        directory: &MetadataView,
    ) -> Result<(), MembershipError> {
        // The node's removal may be the last metadata entry that it received.
        let own = directory.node(self.node);
        if own.is_some_and(|own| !own.is_member()) {
            self.update_status(MembershipStatus::Excluded(Exclusion::Left));
        } else {
            self.poll_all(peers).await;
        }
        self.membership_error().map_or(Ok(()), Err)
    }

    async fn poll_all(&self, peers: &Peers) {
        let nodes = peers.nodes().into_iter();
        let result = join_all(nodes.map(|node| self.poll(peers, node)));
        // Responses that arrived before the timeout have been recorded.
        let _ = timeout(STARTUP_TIMEOUT, result).await;
    }

    /// Polls a peer's health and records its view of this node's membership.
    pub async fn poll(&self, peers: &Peers, node: NodeId) -> Option<VitalsReply> {
        let mut client = LookClient::new(peers.channel(node)?);
        let request = VitalsRequest {
            age: self.incarnation(),
        };
        let result = client.vitals(request).await;
        if result.as_ref().is_err_and(is_rejection) {
            sleep(RECHECK_DELAY).await;
            let again = client.vitals(request).await;
            if again.as_ref().is_err_and(is_rejection) {
                self.update_status(MembershipStatus::Excluded(Exclusion::Left));
            }
        }
        let reply = result.ok()?.into_inner();
        self.update_status(if reply.caller_age > self.incarnation() {
            MembershipStatus::Excluded(Exclusion::OldCopy)
        } else {
            MembershipStatus::Member
        });
        Some(reply)
    }

    /// Records a peer's incarnation and returns the highest one that it has ever reported.
    pub fn record_incarnation(&self, node: NodeId, incarnation: u64) -> u64 {
        let mut incarnations = self.incarnations.lock();
        let known = incarnations.entry(node).or_default();
        *known = incarnation.max(*known);
        *known
    }

    /// Increments the incarnation periodically, but only while peers confirm the membership. Otherwise an undetected
    /// copy would catch up with its original. Runs until aborted.
    pub async fn run(&self, peers: &Peers) {
        let mut status = self.status.subscribe();
        while status
            .wait_for(|status| *status == MembershipStatus::Member)
            .await
            .is_ok()
        {
            match self.increment_incarnation().await {
                // Once the peers know the new incarnation, they detect all earlier copies.
                Ok(()) => self.poll_all(peers).await,
                Err(error) => tracing::warn!(error, "cannot persist the node's incarnation"),
            }
            sleep(INCARNATION_INTERVAL).await;
        }
    }

    async fn increment_incarnation(&self) -> Result<(), String> {
        let mut incarnations = self.incarnations.lock().clone();
        let incarnation = self.incarnation().saturating_add(1);
        incarnations.insert(self.node, incarnation);
        let directory = self.directory.clone();
        let written = spawn_blocking(move || write_incarnations(&directory, &incarnations)).await;
        written
            .map_err(|error| error.to_string())?
            .map_err(|error| error.to_string())?;
        self.incarnations.lock().insert(self.node, incarnation);
        Ok(())
    }

    fn incarnation(&self) -> u64 {
        let incarnations = self.incarnations.lock();
        incarnations.get(&self.node).copied().unwrap_or_default()
    }

    /// Updates the status. A single negative report is final.
    fn update_status(&self, reported: MembershipStatus) {
        self.status.send_if_modified(|status| {
            let is_changed = *status != reported
                && matches!(status, MembershipStatus::Unknown | MembershipStatus::Member);
            if is_changed {
                self.persist(reported);
                *status = reported;
            }
            is_changed
        });
    }

    /// Writes an exclusion to disk. This blocks, but only once and just before the node exits.
    fn persist(&self, status: MembershipStatus) {
        let MembershipStatus::Excluded(exclusion) = status else {
            return;
        };
        let incarnations = self.incarnations.lock().clone();
        let written = if exclusion == Exclusion::OldCopy && incarnations.is_empty() {
            // The copy is older than the first incarnation, and an exclusion without incarnations would be ignored.
            write_incarnations(&self.directory, &[(self.node, 0)].into())
        } else {
            Ok(())
        };
        if let Err(error) = written.and_then(|()| write_exclusion(&self.directory, exclusion)) {
            tracing::error!(%error, "cannot record that this node is excluded; do not start it again");
        }
    }

    /// Waits until this node is no longer a valid member and returns the reason.
    pub async fn wait_until_invalid(&self) -> MembershipError {
        let mut status = self.status.subscribe();
        loop {
            if let Some(error) = self.membership_error() {
                return error;
            }
            if status.changed().await.is_err() {
                pending::<()>().await;
            }
        }
    }

    fn membership_error(&self) -> Option<MembershipError> {
        let node = self.node;
        match *self.status.borrow() {
            MembershipStatus::Unknown | MembershipStatus::Member => None,
            MembershipStatus::Excluded(Exclusion::Left) => {
                let message =
                    format!("node {node} has left the ring and no longer accepts requests");
                Some(MembershipError::new(MembershipErrorKind::Left, message))
            }
            MembershipStatus::Excluded(Exclusion::OldCopy) => {
                Some(MembershipError::damaged(format!(
                    "{} is an old copy of node {node}; start with an empty directory and a join token",
                    self.directory.display()
                )))
            }
        }
    }
}

/// Returns `true` if a peer denied access. With a valid certificate, that only happens to a removed node.
fn is_rejection(status: &Status) -> bool {
    status.code() == Code::PermissionDenied
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(2);

    #[tokio::test]
    async fn own_and_peer_incarnations_are_persisted() {
        let directory = tempfile::tempdir().unwrap();
        let open = || MembershipGuard::load(NODE, directory.path()).unwrap();
        let membership_guard = open();
        assert_eq!(membership_guard.record_incarnation(NodeId(1), 7), 7);
        membership_guard.increment_incarnation().await.unwrap();
        let again = open();
        assert_eq!(again.incarnation(), 1);
        assert_eq!(again.record_incarnation(NodeId(1), 6), 7);
    }

    #[tokio::test]
    async fn incarnation_does_not_advance_if_it_cannot_be_persisted() {
        let directory = tempfile::tempdir().unwrap();
        let membership_guard =
            MembershipGuard::load(NODE, &directory.path().join("absent")).unwrap();
        assert!(membership_guard.increment_incarnation().await.is_err());
        assert_eq!(membership_guard.incarnation(), 0);
    }

    #[tokio::test]
    async fn one_negative_report_is_final_even_after_a_restart() {
        for (reported, exit) in [
            (
                MembershipStatus::Excluded(Exclusion::Left),
                MembershipErrorKind::Left,
            ),
            (
                MembershipStatus::Excluded(Exclusion::OldCopy),
                MembershipErrorKind::DataDirectory,
            ),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let membership_guard = MembershipGuard::load(NODE, directory.path()).unwrap();
            for status in [MembershipStatus::Member, reported, MembershipStatus::Member] {
                membership_guard.update_status(status);
            }
            assert_eq!(membership_guard.wait_until_invalid().await.kind, exit);
            let restarted = || {
                let membership_guard = MembershipGuard::load(NODE, directory.path()).unwrap();
                membership_guard.membership_error().map(|error| error.kind)
            };
            assert_eq!(restarted(), Some(exit));
            if exit == MembershipErrorKind::DataDirectory {
                std::fs::remove_file(directory.path().join("ages.json")).unwrap();
                assert_eq!(restarted(), None);
            }
        }
    }
}
