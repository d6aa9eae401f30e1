//! The state of a site's archive and generations on its replicas.

use std::collections::BTreeMap;

use ringtail_api_model::{BuildDocument, ReplicaBuildDocument, TextId};
use ringtail_metadata::{MetadataView, Site};
use ringtail_proto::{
    ErrorKind, GroupId, NodeId, SiteId, UnixMillis,
    wire::peer::{GenerationLook, GroupLook},
};

use super::CLOCK_SKEW_MS_MAX;
use crate::{error::ApiError, ring::ClusterStatus, wire::api_time};

/// The status of a site's group on each node that hosts it.
pub(super) struct SiteReplicas {
    site: SiteId,
    group: GroupId,
    /// Each node's status, or the reason why it is unavailable.
    statuses: BTreeMap<NodeId, Result<GroupLook, String>>,
    /// True if a replica that is down might not be able to build a generation later. A retention that keeps visits
    /// removes events without waiting for it.
    needs_all: bool,
}

impl SiteReplicas {
    pub(super) fn new(
        site: SiteId,
        metadata_view: &MetadataView,
        cluster_status: &ClusterStatus,
    ) -> Self {
        let group = metadata_view.group_of(site);
        let placement = metadata_view.placement();
        let group_placement = placement.get(&group);
        let hosts = group_placement.map(|group_placement| group_placement.hosts.as_slice());
        let status = |node: &NodeId| {
            let response = cluster_status.nodes.get(node);
            let response = response.ok_or_else(|| "the node is not in the ring".to_owned())?;
            let mut groups = response.as_ref().map_err(Clone::clone)?.groups.iter();
            let status = groups.find(|status| status.group == group.0).cloned();
            status.ok_or_else(|| "the partition is not open on the node".to_owned())
        };
        Self {
            site,
            group,
            needs_all: metadata_view.truncation_days(site).is_some(),
            statuses: hosts
                .into_iter()
                .flatten()
                .map(|node| (*node, status(node)))
                .collect(),
        }
    }

    /// Fails unless all of the site's events are in the archive or the log. The error is a conflict if that is
    /// permanent, and "unavailable" while it is unknown.
    pub(super) fn check_history_available(&self, site: &Site) -> Result<(), ApiError> {
        self.check_majority()?;
        for (node, status) in self.responsive() {
            let Some(archive) = status.archive else {
                return Err(conflict(format!(
                    "node {node} has no archive, so the history cannot be rebuilt; set `archive` on all nodes"
                )));
            };
            if status.shortened.contains(&self.site.0) {
                return Err(conflict(format!(
                    "the archive lacks the oldest events of site {} or those of a lost file, so a rebuild would lose \
                     reports; this follows a restore from a mirror, an accepted loss, or an `archive_days` from \
                     before feature level 7, which `keep_visits = false` ends",
                    self.site
                )));
            }
            let Some(began_after) = archive.began_after else {
                let message = format!(
                    "node {node} does not know yet where the archive of partition {} starts; wait a few \
                     minutes or run `ringtail archive seal` on the partition's leader",
                    self.group
                );
                return Err(ApiError::new(ErrorKind::Unavailable, message));
            };
            let is_younger = site.created.0 > archive.began_ms.saturating_add(CLOCK_SKEW_MS_MAX);
            if began_after != 0 && !is_younger {
                return Err(conflict(format!(
                    "the archive of partition {} begins at {}, after the first events of site {}",
                    self.group,
                    api_time(UnixMillis(archive.began_ms)),
                    self.site
                )));
            }
        }
        Ok(())
    }

    /// Returns true if every replica responds and has built the generation.
    pub(super) fn is_built_everywhere(&self, generation: u32) -> bool {
        self.statuses.values().all(Result::is_ok) && self.check_complete(generation).is_ok()
    }

    /// Fails unless a majority of the replicas responds and all of those have built the generation. A replica that is
    /// down builds it when it returns, and forwards queries until then.
    pub(super) fn check_complete(&self, generation: u32) -> Result<(), ApiError> {
        self.check_majority()?;
        for (node, status) in self.responsive() {
            let is_complete = find_generation(status, self.site, generation)
                .is_some_and(|status| status.is_complete);
            if !is_complete {
                return Err(conflict(format!(
                    "node {node} has not built generation {generation} of site {} yet",
                    self.site
                )));
            }
        }
        Ok(())
    }

    /// Returns the replicas' build progress for a generation.
    pub(super) fn document(&self, generation: u32) -> BuildDocument {
        let mut progress = 1.0_f64;
        let has_majority = self.check_majority().is_ok();
        let mut events = 0;
        let replicas = self
            .statuses
            .iter()
            .map(|(node, status)| {
                let found = status.as_ref().ok();
                let found = found.and_then(|status| find_generation(status, self.site, generation));
                let fraction = found.map_or(0.0, built_fraction);
                if status.is_ok() || !has_majority {
                    progress = progress.min(fraction);
                }
                events = events.max(found.map_or(0, |status| status.events));
                ReplicaBuildDocument {
                    node: TextId(node.0),
                    is_complete: found.is_some_and(|status| status.is_complete),
                    progress: fraction,
                    events: found.map(|status| status.events),
                    error: status.as_ref().err().cloned(),
                }
            })
            .collect();
        BuildDocument {
            is_complete: self.check_complete(generation).is_ok(),
            progress,
            events,
            replicas,
        }
    }

    fn responsive(&self) -> impl Iterator<Item = (NodeId, &GroupLook)> {
        let statuses = self.statuses.iter();
        statuses.filter_map(|(node, status)| Some((*node, status.as_ref().ok()?)))
    }

    /// Fails unless more than half of the replicas respond, or all of them if that is needed.
    fn check_majority(&self) -> Result<(), ApiError> {
        if self.statuses.is_empty() {
            let message = format!("partition {} is not assigned to any node yet", self.group);
            return Err(ApiError::new(ErrorKind::Unavailable, message));
        }
        let mut statuses = self.statuses.iter();
        match statuses.find_map(|(node, status)| Some((*node, status.as_ref().err()?))) {
            Some((node, reason))
                if self.needs_all || 2 * self.responsive().count() <= self.statuses.len() =>
            {
                Err(self.unresponsive_error(node, reason))
            }
            _ => Ok(()),
        }
    }

    fn unresponsive_error(&self, node: NodeId, reason: &str) -> ApiError {
        let message = format!(
            "node {node}, which hosts partition {}, is not responding: {reason}",
            self.group
        );
        ApiError::new(ErrorKind::Unavailable, message)
    }
}

fn find_generation(status: &GroupLook, site: SiteId, generation: u32) -> Option<&GenerationLook> {
    let mut statuses = status.generations.iter();
    statuses.find(|status| status.site == site.0 && status.generation == generation)
}

/// Returns the fraction of a generation that is built, from 0 to 1.
fn built_fraction(status: &GenerationLook) -> f64 {
    match status {
        GenerationLook {
            is_complete: true, ..
        } => 1.0,
        GenerationLook { through: 0, .. } => 0.0,
        // Only a complete build reports 1.
        status => (status.built as f64 / status.through as f64).min(0.99),
    }
}

fn conflict(message: String) -> ApiError {
    ApiError::new(ErrorKind::Conflict, message)
}
