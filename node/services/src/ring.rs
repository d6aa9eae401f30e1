//! The ring for operators: its nodes, where groups are, tokens for new nodes, and the ways out.

mod document;
mod gauges;
mod leaving;
mod look_service;
mod overview;
mod survey;

use std::{collections::BTreeMap, sync::Arc};

use ringtail_api_model::{
    AuditEntryDocument, AuditLogDocument, ChangedNodeDocument, GroupHashesDocument,
    JoinTokenDocument, NewJoinToken, RingChange, RingDocument, RingSettingsDocument,
    StateHashesDocument, TextId,
};
use ringtail_membership::NodeHealthMonitor;
use ringtail_metadata::{
    MetadataCommand, Metadata, NodeState, PeerReachability, Scope, reconcile::drain_progress,
};
use ringtail_partition::Partitions;
use ringtail_peers::PeerState;
use ringtail_proto::{ErrorKind, NodeId, SiteId, wire::peer::NodeLookReply};

use self::{document::Seen, leaving::Leaving};
use super::reprocess::Building;
use crate::{
    access::{Access, Caller},
    error::ApiError,
    wire::api_time,
};

pub(crate) use gauges::measure_ring;
pub(crate) use look_service::LookService;
pub(crate) use overview::Overview;
pub(crate) use survey::{Survey, Surveyor};

const HOUR_MS: u64 = 3_600_000;
/// How long a join token is good when nobody says.
const TOKEN_HOURS: u32 = 24;
/// Records of the audit log in one answer.
const AUDIT_RECORDS_MAX: usize = 10_000;
/// The reason that the audit log shows.
const WHY: &str = "asked through the API";

/// Shows and changes the ring.
#[derive(Clone)]
pub struct Ring {
    /// Checks the permissions of callers.
    pub access: Access,
    pub(crate) metadata: Metadata,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) surveyor: Surveyor,
    pub(crate) vitals: Arc<NodeHealthMonitor>,
    /// What new nodes know the ring by.
    pub(crate) fingerprint: Arc<str>,
}

impl Ring {
    /// Makes a token for one node; its text is shown this once.
    pub async fn create_token(
        &self,
        caller: &Caller,
        token: &NewJoinToken,
    ) -> Result<JoinTokenDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        self.can_be_joined()?;
        let lifetime_ms = u64::from(token.expires_hours.unwrap_or(TOKEN_HOURS)) * HOUR_MS;
        let made = self
            .metadata
            .create_join_token(&token.name, lifetime_ms, &caller.actor(), WHY)
            .await?;
        let (token, secret) = made;
        Ok(JoinTokenDocument {
            id: TextId(token.id.0),
            name: token.name.clone(),
            expires: api_time(token.expires),
            token: format!("{}.{}", secret.expose(), self.fingerprint),
        })
    }

    /// A token is of no use while nobody finds the nodes that are there.
    fn can_be_joined(&self) -> Result<(), ApiError> {
        let nodes = self.metadata.view().nodes();
        let unreachable = nodes
            .iter()
            .find(|node| node.is_member() && node.addresses.peer_reachability() == PeerReachability::Nowhere);
        let Some(node) = unreachable else {
            return Ok(());
        };
        let message = format!(
            "peer address {} of node {} tells no other node where to call: start it with peer_advertised first",
            node.addresses.peer, node.id
        );
        Err(ApiError::new(ErrorKind::Conflict, message))
    }

    /// Nodes, groups, the plan, and sites that are derived anew; what only leaders know is asked from them.
    pub async fn document(&self, caller: &Caller) -> Result<RingDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let building = Building::of(&self.metadata.view());
        Ok(self.look(&building.sites()).await.ring(&building))
    }

    /// Lets a node's groups move away, or takes it back.
    pub async fn set_state(
        &self,
        caller: &Caller,
        node: u64,
        state: NodeState,
        is_forced: bool,
    ) -> Result<ChangedNodeDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let node = NodeId(node);
        let command = MetadataCommand::SetNodeState {
            node,
            state,
            is_forced,
        };
        let mut warnings = Vec::new();
        if matches!(state, NodeState::Draining | NodeState::Left) {
            warnings.extend(self.replicas_left(node, state, is_forced).await?);
        }
        if state == NodeState::Left {
            let look = self.surveyor.ask_one(node).await;
            let is_reached = self.surveyor.peers.state(node) == PeerState::Reached;
            warnings.extend(spool_left(node, look, is_reached, is_forced)?);
        }
        self.metadata.execute(command, &caller.actor(), WHY).await?;
        let found = self.metadata.view().node(node).ok_or_else(|| {
            ApiError::new(ErrorKind::NotFound, format!("there is no node {node}"))
        })?;
        let node = self.look(&[]).await.node(&found);
        Ok(ChangedNodeDocument { node, warnings })
    }

    /// What groups are left with when a node goes, if that is less; refused unless it is forced.
    async fn replicas_left(
        &self,
        node: NodeId,
        state: NodeState,
        is_forced: bool,
    ) -> Result<Option<String>, ApiError> {
        let directory = self.metadata.view();
        let (nodes, placement) = (directory.nodes(), directory.placement());
        let leaving = Leaving {
            node,
            nodes: &nodes,
            answering: &self.surveyor.ask().await.answering(),
            placement: &placement,
            replicas_max: directory.replicas_max(),
        };
        let cost = leaving.cost();
        let holds = !drain_progress(node, &placement, &BTreeMap::new()).is_done();
        match &cost {
            Some(cost) if holds && !is_forced => {
                let message = leaving.advice(cost, state);
                Err(ApiError::new(ErrorKind::Conflict, message))
            }
            _ => Ok(cost),
        }
    }

    /// Who changed what of the ring, of sites and of keys, when and why, newest first.
    pub fn audit(&self, caller: &Caller, limit: usize) -> Result<AuditLogDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let records = self.metadata.audit(limit.min(AUDIT_RECORDS_MAX))?;
        let records = records.into_iter().map(|record| AuditEntryDocument {
            index: record.index.0,
            at: api_time(record.at),
            who: record.who,
            what: record.what,
            why: record.why,
            refused: record.refused.map(|error| error.to_string()),
        });
        Ok(AuditLogDocument {
            records: records.collect(),
        })
    }

    /// The canonical state hash of every site of every replica here that is whole, each with the index that it belongs
    /// to: at equal indexes replicas have equal hashes. Reads all sites, so it is for checks and not for dashboards.
    pub async fn hashes(&self, caller: &Caller) -> Result<StateHashesDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let mut groups = Vec::new();
        for group in self.partitions.hosted() {
            // A replica that is on its way here or away has no hashes to compare.
            if let Ok(hashes) = self.partitions.site_hashes(group).await {
                let sites = hashes.sites.iter();
                let sites = sites.map(|(site, hash)| (site.to_string(), hex::encode(hash)));
                groups.push(GroupHashesDocument {
                    group: group.0,
                    index: hashes.index.0,
                    sites: sites.collect(),
                    building: hashes.building.iter().map(ToString::to_string).collect(),
                });
            }
        }
        Ok(StateHashesDocument { groups })
    }

    /// Sets the most replicas of a group.
    pub async fn change(
        &self,
        caller: &Caller,
        change: &RingChange,
    ) -> Result<RingSettingsDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let replicas_max = change.replicas_max;
        let command = MetadataCommand::SetReplicationFactor { replicas_max };
        self.metadata.execute(command, &caller.actor(), WHY).await?;
        Ok(RingSettingsDocument {
            replicas_max: self.metadata.view().replicas_max(),
        })
    }

    async fn look(&self, sites: &[SiteId]) -> Seen<'_> {
        Seen {
            metadata: &self.metadata,
            vitals: &self.vitals,
            survey: self.surveyor.ask_about(sites).await,
        }
    }
}

/// What a node that goes for good takes with it of events that were acknowledged: refused while it is known to hold any, or
/// runs and could be asked again; told when nobody can know.
fn spool_left(
    leaving: NodeId,
    look: Result<NodeLookReply, String>,
    is_reached: bool,
    is_forced: bool,
) -> Result<Option<String>, ApiError> {
    let lost = "are lost with it unless another node holds a copy";
    match look {
        Ok(reply) if reply.spool_files == 0 => Ok(None),
        Ok(reply) => {
            let files = reply.spool_files;
            let message = format!(
                "{files} files of acknowledged events wait on node {leaving} for a leader and {lost}"
            );
            match is_forced {
                true => Ok(Some(message)),
                false => Err(ApiError::new(
                    ErrorKind::Conflict,
                    format!("{message}: wait until they are forwarded, or force it"),
                )),
            }
        }
        Err(reason) if is_reached && !is_forced => Err(ApiError::new(
            ErrorKind::Conflict,
            format!(
                "node {leaving} runs and did not say what waits in its spool ({reason}): ask again, or force it"
            ),
        )),
        Err(_) => Ok(Some(format!(
            "node {leaving} does not answer: acknowledged events that wait in its spool, if there are any, {lost}"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_does_not_go_with_events_that_wait_on_it() {
        let left = |answer: Result<u64, &str>, is_reached, is_forced| {
            let look = answer.map(|spool_files| NodeLookReply {
                spool_files,
                ..NodeLookReply::default()
            });
            spool_left(
                NodeId(3),
                look.map_err(str::to_owned),
                is_reached,
                is_forced,
            )
            .map_err(|error| error.to_string())
        };
        let hiccup = left(Err("no answer within 1s"), true, false);
        assert!(hiccup.unwrap_err().contains("ask again"));
        assert_eq!(left(Ok(0), false, false), Ok(None));
        let refused = left(Ok(2), false, false).unwrap_err();
        assert!(
            refused.contains("2 files of acknowledged events"),
            "{refused}"
        );
        for (answer, expect) in [(Ok(2), "2 files"), (Err("silent"), "does not answer")] {
            let warning = left(answer, false, true).unwrap().unwrap();
            assert!(warning.contains(expect), "{warning}");
        }
    }
}
