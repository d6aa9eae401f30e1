//! The streams from this node's groups to all their peers.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use ringtail_proto::NodeId;
use tokio::sync::{mpsc, watch};

use super::Channels;
use super::pipe::Pipe;

/// The streams to other nodes, which are opened on first use.
pub(crate) struct Links {
    channels: Channels,
    links: Mutex<HashMap<NodeId, Arc<Link>>>,
    opened: mpsc::UnboundedSender<(NodeId, watch::Receiver<bool>)>,
}

/// The two streams to one node.
pub(super) struct Link {
    pub(super) appends: Pipe,
    pub(super) heartbeats: Pipe,
}

/// Receives each node to which streams are opened, with a watcher for the connection state.
pub(crate) type OpenedLinks = mpsc::UnboundedReceiver<(NodeId, watch::Receiver<bool>)>;

impl Links {
    pub(crate) fn new(channels: Channels) -> (Arc<Self>, OpenedLinks) {
        let (opened, receiver) = mpsc::unbounded_channel();
        let links = Self {
            channels,
            links: Mutex::default(),
            opened,
        };
        (Arc::new(links), receiver)
    }

    pub(super) fn channels(&self) -> &Channels {
        &self.channels
    }

    /// Returns the streams to a node, opening them if necessary.
    pub(super) fn link(&self, node: NodeId) -> Arc<Link> {
        let mut links = self.links.lock();
        let link = links.entry(node).or_insert_with(|| {
            let link = Link {
                appends: Pipe::start(node, self.channels.clone()),
                heartbeats: Pipe::start(node, self.channels.clone()),
            };
            // The receiver is gone once the node shuts down.
            let _ = self.opened.send((node, link.appends.watch()));
            Arc::new(link)
        });
        link.clone()
    }

    /// Opens the streams to a node even if there is nothing to send.
    pub(crate) fn ensure_open(&self, node: NodeId) {
        drop(self.link(node));
    }

    /// Closes the streams to nodes that have left the ring.
    pub(crate) fn disconnect(&self, is_gone: impl Fn(NodeId) -> bool) {
        self.links.lock().retain(|node, _| !is_gone(*node));
    }
}
