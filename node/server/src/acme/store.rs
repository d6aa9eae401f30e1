//! Reads and writes the domain's record in the metadata.

use std::sync::Arc;

use base64::{Engine as _, prelude::BASE64_URL_SAFE_NO_PAD};
use ring::digest::{SHA256, digest};
use ringtail_metadata::{Actor, ClusterRecord as _, Metadata, MetadataError, Stored};
use ringtail_peers::NodeCredentials;
use ringtail_proto::NodeId;

use super::{AcmeClient, encryption::KeyCipher, record::AcmeRecord};
use crate::wiring::RunningNode;

/// One node's access to the record.
#[derive(Clone)]
pub(super) struct RecordStore {
    pub(super) node: NodeId,
    name: String,
    metadata: Metadata,
    credentials: Arc<NodeCredentials>,
    actor: Actor,
}

impl RecordStore {
    /// Each directory has its own record, so that nodes with different settings do not replace each other's certificates.
    pub(super) fn new(node: &RunningNode, client: &AcmeClient) -> Self {
        let directory = BASE64_URL_SAFE_NO_PAD.encode(digest(&SHA256, client.directory.as_bytes()));
        Self {
            node: node.identity.node,
            name: format!("{} {directory}", client.domain),
            metadata: node.metadata.clone(),
            credentials: Arc::clone(&node.credentials),
            actor: node.actor().clone(),
        }
    }

    pub(super) fn cipher(&self) -> KeyCipher {
        KeyCipher::new(&self.credentials.authority().key())
    }

    /// Returns true while other nodes may use another cipher.
    pub(super) fn is_cipher_changing(&self) -> bool {
        self.credentials.is_rotating()
    }

    pub(super) fn has_other_nodes(&self) -> bool {
        let nodes = self.metadata.view().nodes();
        nodes.iter().filter(|node| node.is_member()).count() > 1
    }

    /// Returns the record as this node has applied it, which needs no quorum.
    pub(super) fn read(&self) -> Result<Option<Stored<AcmeRecord>>, MetadataError> {
        self.metadata.view().cluster_records().by_name(&self.name)
    }

    pub(super) async fn read_or_create(&self) -> Result<Stored<AcmeRecord>, MetadataError> {
        if let Some(stored) = self.read()? {
            return Ok(stored);
        }
        let record = AcmeRecord {
            name: self.name.clone(),
            ..AcmeRecord::default()
        };
        self.metadata
            .insert_cluster_record(record, &self.actor, "")
            .await
    }

    /// Replaces the record. Fails with [`MetadataError::ClusterRecordChanged`] if it no longer equals `expected`.
    pub(super) async fn replace(
        &self,
        expected: &Stored<AcmeRecord>,
        new: &AcmeRecord,
    ) -> Result<(), MetadataError> {
        let id = expected.id;
        let change = |record: &mut AcmeRecord| {
            if *record != expected.record {
                let kind = AcmeRecord::KIND.to_owned();
                return Err(MetadataError::ClusterRecordChanged { kind, id });
            }
            record.clone_from(new);
            Ok(())
        };
        self.metadata
            .update_cluster_record(id, change, &self.actor, "")
            .await
            .map(drop)
    }

    /// Applies `change` to the newest version of the record.
    pub(super) async fn update(
        &self,
        id: u64,
        change: impl Fn(&mut AcmeRecord),
    ) -> Result<(), MetadataError> {
        let change = |record: &mut AcmeRecord| {
            change(record);
            Ok(())
        };
        self.metadata
            .update_cluster_record(id, change, &self.actor, "")
            .await
            .map(drop)
    }
}
