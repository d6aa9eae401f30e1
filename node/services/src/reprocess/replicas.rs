//! What the replicas of a site say about its past.

use std::collections::BTreeMap;

use ringtail_api_model::{BuildDocument, ReplicaBuildDocument, TextId};
use ringtail_metadata::{MetadataView, Site};
use ringtail_proto::{
    ErrorKind, GroupId, NodeId, SiteId, UnixMillis,
    wire::peer::{GenerationLook, GroupLook},
};

use super::CLOCKS_DIFFER_MS_MAX;
use crate::{error::ApiError, ring::Survey, wire::api_time};

/// What every node that hosts a site's group says of it.
pub(super) struct Replicas {
    site: SiteId,
    group: GroupId,
    /// The reason where one says nothing.
    looks: BTreeMap<NodeId, Result<GroupLook, String>>,
}

impl Replicas {
    pub(super) fn new(site: SiteId, directory: &MetadataView, survey: &Survey) -> Self {
        let group = directory.group_of(site);
        let placement = directory.placement();
        let place = placement.get(&group);
        let hosts = place.map(|place| place.hosts.as_slice());
        let look = |node: &NodeId| {
            let answer = survey.nodes.get(node);
            let answer = answer.ok_or_else(|| "it is not in the ring".to_owned())?;
            let mut groups = answer.as_ref().map_err(Clone::clone)?.groups.iter();
            let look = groups.find(|look| look.group == group.0).cloned();
            look.ok_or_else(|| "the partition is not open there".to_owned())
        };
        Self {
            site,
            group,
            looks: hosts
                .into_iter()
                .flatten()
                .map(|node| (*node, look(node)))
                .collect(),
        }
    }

    /// Refuses a site of whose events not all are in the archive or in the log: as a conflict when they never will be, as
    /// unavailable while that is not known.
    pub(super) fn check_past(&self, site: &Site) -> Result<(), ApiError> {
        self.check_hosted()?;
        for (node, look) in &self.looks {
            let look = look.as_ref().map_err(|reason| self.silent(*node, reason))?;
            let Some(archive) = look.archive else {
                return Err(conflict(format!(
                    "node {node} archives nothing, so there is no past to derive anything from: set `archive` on all nodes"
                )));
            };
            if look.shortened.contains(&self.site.0) {
                return Err(conflict(format!(
                    "the archive has given up the oldest events of site {}, as `archive_days` says, or began after them, with a \
                     ring that was made from a mirror: what is derived from the rest would lack them, and reports of that \
                     time would be gone",
                    self.site
                )));
            }
            let Some(began_after) = archive.began_after else {
                let message = format!(
                    "node {node} does not know yet where the archive of partition {} begins; its first seal tells, within \
                     minutes or after `ringtail archive seal` on the leader's node",
                    self.group
                );
                return Err(ApiError::new(ErrorKind::Unavailable, message));
            };
            let is_younger = site.created.0 > archive.began_ms.saturating_add(CLOCKS_DIFFER_MS_MAX);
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

    /// Refuses while a replica does not hold a generation.
    pub(super) fn check_complete(&self, generation: u32) -> Result<(), ApiError> {
        self.check_hosted()?;
        for (node, look) in &self.looks {
            let look = look.as_ref().map_err(|reason| self.silent(*node, reason))?;
            let is_complete =
                find(look, self.site, generation).is_some_and(|look| look.is_complete);
            if !is_complete {
                return Err(conflict(format!(
                    "node {node} does not hold generation {generation} of site {} yet",
                    self.site
                )));
            }
        }
        Ok(())
    }

    /// How far the replicas are with a generation.
    pub(super) fn document(&self, generation: u32) -> BuildDocument {
        let mut progress = 1.0_f64;
        let mut is_complete = !self.looks.is_empty();
        let mut events = 0;
        let replicas = self
            .looks
            .iter()
            .map(|(node, look)| {
                let found = look.as_ref().ok();
                let found = found.and_then(|look| find(look, self.site, generation));
                let share = found.map_or(0.0, share);
                progress = progress.min(share);
                is_complete &= found.is_some_and(|look| look.is_complete);
                events = events.max(found.map_or(0, |look| look.events));
                ReplicaBuildDocument {
                    node: TextId(node.0),
                    is_complete: found.is_some_and(|look| look.is_complete),
                    progress: share,
                    events: found.map(|look| look.events),
                    error: look.as_ref().err().cloned(),
                }
            })
            .collect();
        BuildDocument {
            is_complete,
            progress,
            events,
            replicas,
        }
    }

    fn check_hosted(&self) -> Result<(), ApiError> {
        if self.looks.is_empty() {
            let message = format!("partition {} has no place yet", self.group);
            return Err(ApiError::new(ErrorKind::Unavailable, message));
        }
        Ok(())
    }

    fn silent(&self, node: NodeId, reason: &str) -> ApiError {
        let message = format!(
            "node {node}, which holds partition {}, does not answer: {reason}",
            self.group
        );
        ApiError::new(ErrorKind::Unavailable, message)
    }
}

fn find(look: &GroupLook, site: SiteId, generation: u32) -> Option<&GenerationLook> {
    let mut looks = look.generations.iter();
    looks.find(|look| look.site == site.0 && look.generation == generation)
}

/// How much of a generation is built, 0 to 1.
fn share(look: &GenerationLook) -> f64 {
    match look {
        GenerationLook {
            is_complete: true, ..
        } => 1.0,
        GenerationLook { through: 0, .. } => 0.0,
        // The rest comes with the end of the build.
        look => (look.built as f64 / look.through as f64).min(0.99),
    }
}

fn conflict(message: String) -> ApiError {
    ApiError::new(ErrorKind::Conflict, message)
}
