//! Somebody is erased from a site, or a site is deleted; and how far that is.

mod job;

use std::sync::Arc;

use ringtail_analytics::ExclusionSubject;
use ringtail_api_model::{
    ErasureDocument, ErasureKind, ErasureList, ErasurePhase, NewErasure, NodePurgeDocument, TextId,
};
use ringtail_gateway::visitor_of_client_id;
use ringtail_membership::NodeHealthMonitor;
use ringtail_metadata::{
    MetadataCommand, Domain, Erasure, ErasureId, ErasureLocation, ErasureStage, ErasureSubject, Metadata,
    MetadataError, CommandOutcome, Scope, Site,
};
use ringtail_proto::ErrorKind;

use crate::{
    access::{Access, Caller},
    error::ApiError,
    mirror::Mirroring,
    reprocess::Reprocess,
    wire::api_time,
};

pub(crate) use job::{Eraser, SEARCHES_MAX, Traces, cleansed};

/// The reason that the audit log shows.
const WHY: &str = "asked through the API";

/// Erases people and deletes sites.
#[derive(Clone)]
pub struct Erasures {
    /// Checks the permissions of callers.
    pub access: Access,
    pub(crate) metadata: Metadata,
    pub(crate) reprocess: Reprocess,
    pub(crate) mirroring: Mirroring,
    pub(crate) vitals: Arc<NodeHealthMonitor>,
}

impl Erasures {
    /// Begins to erase somebody; who asks again while that goes on is told how far it is.
    pub async fn erase(
        &self,
        caller: &Caller,
        domain: &str,
        wanted: NewErasure,
    ) -> Result<ErasureDocument, ApiError> {
        self.metadata.read_barrier().await?;
        let site = self.access.site(caller, Scope::Admin, domain)?;
        let subject = subject_of(&wanted, &site)?;
        self.reprocess.check_past(&site).await?;
        let site = site.id;
        self.begin(caller, MetadataCommand::Erase { site, subject }).await
    }

    /// Deletes a site with all that it has. Its name is free at once.
    pub async fn delete_site(
        &self,
        caller: &Caller,
        domain: &str,
    ) -> Result<ErasureDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        self.metadata.read_barrier().await?;
        let site = self.access.site(caller, Scope::Admin, domain)?;
        // Who deletes `www.example.com` twice must not lose `example.com`.
        let is_its_name = |name: &Domain| *name.as_str() == *Domain::normalise(domain);
        if !site.domains().any(is_its_name) {
            let message = format!("there is no site {domain:?}, but {:?}", site.domain);
            return Err(ApiError::new(ErrorKind::NotFound, message));
        }
        let site = site.id;
        self.begin(caller, MetadataCommand::DeleteSite { site }).await
    }

    /// How far an erasure is.
    pub async fn document(&self, caller: &Caller, id: &str) -> Result<ErasureDocument, ApiError> {
        let unknown = || ApiError::new(ErrorKind::NotFound, format!("there is no erasure {id:?}"));
        let id = id.parse().map(ErasureId).map_err(|_| unknown())?;
        let erasure = self.metadata.view().erasure(id);
        let erasure = erasure.filter(|erasure| caller.may_see(erasure));
        self.document_of(&*erasure.ok_or_else(unknown)?).await
    }

    /// All erasures that are remembered, the newest first.
    pub async fn documents(&self, caller: &Caller) -> Result<ErasureList, ApiError> {
        let erasures = self.metadata.view().erasures();
        let mut documents = Vec::new();
        for erasure in erasures
            .iter()
            .rev()
            .filter(|erasure| caller.may_see(erasure))
        {
            documents.push(self.document_of(erasure).await?);
        }
        Ok(ErasureList {
            erasures: documents,
        })
    }

    async fn begin(&self, caller: &Caller, command: MetadataCommand) -> Result<ErasureDocument, ApiError> {
        let begun = self.metadata.execute(command, &caller.actor(), WHY).await?;
        let CommandOutcome::Erasure(id) = begun else {
            return Err(ApiError::internal(format!("an erasure made {begun:?}")));
        };
        let erasure = self.metadata.view().erasure(id);
        let erasure = erasure.ok_or(MetadataError::UnknownErasure { erasure: id })?;
        self.document_of(&erasure).await
    }

    async fn document_of(&self, erasure: &Erasure) -> Result<ErasureDocument, ApiError> {
        let (state, progress) = match &erasure.stage {
            ErasureStage::Requested => (ErasurePhase::Looking, Some(0.0)),
            ErasureStage::Resolved => (ErasurePhase::Waiting, Some(0.0)),
            ErasureStage::Building => (ErasurePhase::Building, self.progress(erasure).await?),
            ErasureStage::Clearing => (ErasurePhase::Clearing, Some(1.0)),
            ErasureStage::Done(_) => (ErasurePhase::Done, Some(1.0)),
            ErasureStage::Rejected(_) => (ErasurePhase::Refused, None),
        };
        let is_site = erasure.subject == ErasureSubject::Site;
        Ok(ErasureDocument {
            id: erasure.id.to_string(),
            site: erasure.domain.to_string(),
            what: match erasure.subject {
                ErasureSubject::Visitor(_) => ErasureKind::Visitor,
                ErasureSubject::User(_) => ErasureKind::User,
                ErasureSubject::Site => ErasureKind::Site,
            },
            asked: api_time(erasure.requested_at),
            until: (!is_site && erasure.stage != ErasureStage::Requested)
                .then_some(api_time(erasure.until)),
            linked_visitors: erasure.visitors.len(),
            state,
            reason: match &erasure.stage {
                ErasureStage::Rejected(reason) => Some(reason.clone()),
                _ => None,
            },
            built: progress,
            done: match erasure.stage {
                ErasureStage::Done(at) => Some(api_time(at)),
                _ => None,
            },
            nodes: self.nodes(erasure),
            left_to_you: self.left().into_iter().map(str::to_owned).collect(),
        })
    }

    async fn progress(&self, erasure: &Erasure) -> Result<Option<f64>, ApiError> {
        let site = self.metadata.view().site(erasure.site);
        let Some(site) = site else {
            return Ok(None);
        };
        let build = self.reprocess.progress(&site, erasure.generation).await?;
        Ok(Some(build.progress))
    }

    /// When each node had cleared which place; null where it has not. A node whose disk has no room to clear its store says
    /// how much has to be free.
    fn nodes(&self, erasure: &Erasure) -> Vec<NodePurgeDocument> {
        let nodes = self.metadata.view().nodes();
        let nodes = nodes.iter().filter(|node| {
            let has_cleared = erasure.cleared.contains_key(&node.id);
            has_cleared || erasure.is_open() && node.is_member()
        });
        let nodes = nodes.map(|node| {
            let cleared = erasure.cleared.get(&node.id);
            let at = |place| cleared?.get(&place).copied().map(api_time);
            let wanted = self.vitals.erasure_required_bytes(node.id);
            let is_waiting = wanted > 0
                && erasure.is_open()
                && !erasure.is_cleared(node.id, ErasureLocation::Store);
            NodePurgeDocument {
                node: TextId(node.id.0),
                spool: at(ErasureLocation::Spool),
                state: at(ErasureLocation::State),
                archive: at(ErasureLocation::Archive),
                mirror: at(ErasureLocation::Mirror),
                log: at(ErasureLocation::Log),
                store: at(ErasureLocation::Store),
                waits_for_free_bytes: is_waiting.then_some(wanted),
            }
        });
        nodes.collect()
    }

    /// Where the ring cannot reach.
    fn left(&self) -> Vec<&'static str> {
        let mut left = vec![
            "backups and copies that were made before it is done: delete them",
            "what subscribers and readers of the archive took elsewhere",
        ];
        if self.mirroring.is_on() {
            left.push(
                "the mirror's files: no query finds anything there, the bytes go with a compaction after gc_grace_seconds \
                 of its tables",
            );
        }
        left
    }
}

fn subject_of(request: &NewErasure, site: &Site) -> Result<ErasureSubject, ApiError> {
    let is_given = |text: &&String| !text.is_empty();
    let visitor = request.visitor.as_ref().filter(is_given);
    match (visitor, request.user.as_ref().filter(is_given)) {
        (Some(visitor), None) => {
            let named = visitor_of_client_id(site.id, site.settings.sketch_key, visitor);
            // A client may have named somebody by a number, too: then all are meant, and all but one are nobody.
            let visitors = std::iter::once(named.0).chain(numbers(visitor));
            let hashes = visitors.map(ExclusionSubject::visitor_hash);
            Ok(ErasureSubject::Visitor(hashes.collect()))
        }
        (None, Some(user)) => Ok(ErasureSubject::User(ExclusionSubject::user_hash(user.as_bytes()))),
        _ => Err(ApiError::invalid(
            "an erasure has either `visitor` or `user`",
        )),
    }
}

/// The numbers of visitors that a text may be: the archive shows decimal ones, answers in JSON show 16 hex digits.
fn numbers(text: &str) -> impl Iterator<Item = u64> {
    let decimal = text.parse().ok();
    let hex = u64::from_str_radix(text, 16).ok();
    decimal.into_iter().chain(hex.filter(|_| text.len() == 16))
}

impl Caller {
    fn may_see(&self, erasure: &Erasure) -> bool {
        self.require(Scope::Admin, Some(erasure.site)).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_visitor_is_named_by_a_number_as_it_is_shown_anywhere() {
        let check = |text: &str, expect: &[u64]| {
            assert_eq!(numbers(text).collect::<Vec<_>>(), expect, "{text}");
        };
        check("18446744073709551615", &[u64::MAX]);
        check("ffffffffffffffff", &[u64::MAX]);
        check("00000000000000ff", &[255]);
        check("0000000000000010", &[10, 16]);
        check("ff", &[]);
        check("phone of jane", &[]);
    }
}
