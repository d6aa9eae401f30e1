//! Opening of the node's log, which is replaced with the help of the peers if it is damaged.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_log::{
    LocalDisk, LogError, LogOptions, Promises, SegmentLog, has_recorded_end, replace_log,
};
use ringtail_membership::{
    MembershipError, MembershipErrorKind, PeerReplicas, data_directory::DataDirectory,
    expects_recorded_end, query_peer_replicas,
};
use ringtail_metadata::MetadataView;
use ringtail_peers::Peers;
use ringtail_proto::{GroupId, NodeId};
use ringtail_raft::Channels;

use crate::exit::{ExitError, exit_error};

/// Returns the lookup of gRPC channels to peers.
pub(super) fn channels(peers: &Peers) -> Channels {
    let peers = peers.clone();
    Arc::new(move |node| peers.channel(node))
}

/// Opens or replaces the log of a data directory.
pub(super) struct LogOpener<'a> {
    pub(super) data: &'a DataDirectory,
    pub(super) options: LogOptions,
    pub(super) peers: &'a Peers,
}

impl LogOpener<'_> {
    /// Opens the log. A damaged log is left unchanged unless the other nodes have all of its entries.
    pub(super) async fn open(
        &self,
        view: &MetadataView,
        addresses: BTreeMap<NodeId, String>,
    ) -> Result<Arc<SegmentLog>, ExitError> {
        if expects_recorded_end(view, self.data.identity.node)
            && !has_recorded_end(&LocalDisk, &self.data.log()).map_err(ExitError::damaged)?
        {
            tracing::error!(
                "log/end is damaged or missing; checking whether other nodes have the log's entries"
            );
            match self.peer_replicas(addresses.clone()).await {
                Ok(replicas) => return self.replace(&replicas.promises),
                // No better copy exists, so the log is used as it is.
                Err(error) if error.kind == MembershipErrorKind::DataDirectory => {}
                Err(error) => return Err(exit_error(error)),
            }
        }
        let damage = match open_existing(self.data, &self.options) {
            Err(error) if error.is_damage() => error,
            opened => return opened.map_err(ExitError::damaged),
        };
        tracing::error!(error = %damage, "the log is damaged; checking whether other nodes have its entries");
        let is_single_node = self.peers.nodes().is_empty();
        let replicas = self.peer_replicas(addresses).await.map_err(|mut error| {
            let advice = match damage {
                LogError::LostEnd { .. } if is_single_node => {
                    "; on a single node, restore a backup, or delete log/end in the data directory to accept the loss"
                }
                _ => "",
            };
            error.message = format!("{damage}; {}{advice}", error.message);
            exit_error(error)
        })?;
        self.replace(&replicas.promises)
    }

    pub(super) async fn peer_replicas(
        &self,
        addresses: BTreeMap<NodeId, String>,
    ) -> Result<PeerReplicas, MembershipError> {
        let connect = |addresses: &_| {
            self.peers
                .set_addresses(addresses)
                .map_err(MembershipError::failure)?;
            Ok(channels(self.peers))
        };
        query_peer_replicas(self.data.identity.node, connect, addresses).await
    }

    /// Replaces the closed log by one without entries.
    pub(super) fn replace(
        &self,
        promises: &BTreeMap<GroupId, Promises>,
    ) -> Result<Arc<SegmentLog>, ExitError> {
        replace_log(&LocalDisk, &self.data.log(), &self.options, promises)
            .map_err(ExitError::damaged)?;
        tracing::warn!("replaced the log; the leaders will send its entries again");
        open_existing(self.data, &self.options).map_err(ExitError::damaged)
    }
}

fn open_existing(data: &DataDirectory, options: &LogOptions) -> Result<Arc<SegmentLog>, LogError> {
    let (log, report) = SegmentLog::open(Arc::new(LocalDisk), &data.log(), options.clone())?;
    match report.torn_tail {
        Some(_) => tracing::info!(%report, "log opened"),
        None => tracing::debug!(%report, "log opened"),
    }
    Ok(log)
}
