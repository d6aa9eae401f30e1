//! The API for erasing a person from a site, deleting a site, and following their progress.

mod deleted_sites;
mod job;

use std::sync::Arc;

use ringtail_accounts::SiteDeletion;
use ringtail_api_model::{
    ErasureDocument, ErasureKind, ErasureList, ErasurePhase, MemberRole, NewErasure,
    NodePurgeDocument, TextId,
};
use ringtail_gateway::hash_client_id;
use ringtail_membership::NodeHealthMonitor;
use ringtail_metadata::{
    ClusterRecord as _, CommandOutcome, Domain, Erasure, ErasureId, ErasureLocation, ErasureStage,
    ErasureSubject, Metadata, MetadataCommand, MetadataError, Scope, Site,
};
use ringtail_proto::{ErrorKind, Feature, QuotaLimit, SiteId, Tenant, subject_hash};

use crate::{
    access::{AccessControl, ApiCaller},
    admin::AUDIT_REASON,
    error::ApiError,
    mirror::MirrorService,
    quotas::QuotaService,
    quotas::{ResourceUse, SharePermit, SharedResource},
    reprocess::ReprocessService,
    shared_sources::end_defaults_of_site,
    wire::api_time,
};

pub(crate) use job::{ErasureJob, Residue, SEARCHES_MAX, redacted_rules};

/// The number of unfinished deletions of sites beyond which only an operator can start another. The remaining erasures
/// stay available for people.
const DELETIONS_MAX: usize = ringtail_metadata::ERASURES_MAX / 4;
/// The maximum number of unfinished deletions per user.
const DELETIONS_PER_USER_MAX: usize = DELETIONS_MAX / 4;

/// Erases people and deletes sites.
#[derive(Clone)]
pub struct ErasureService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    pub(crate) metadata: Metadata,
    pub(crate) reprocess: ReprocessService,
    pub(crate) quotas: QuotaService,
    pub(crate) mirror_service: MirrorService,
    pub(crate) node_health: Arc<NodeHealthMonitor>,
}

impl ErasureService {
    /// Starts an erasure. Repeating the request while it runs returns its progress.
    pub async fn erase(
        &self,
        caller: &ApiCaller,
        domain: &str,
        requested: NewErasure,
    ) -> Result<ErasureDocument, ApiError> {
        self.metadata.read_barrier().await?;
        let site = self.access.controlled_site(caller, domain)?;
        let subject = subject_of(&requested, &site)?;
        let _permit = self.admit(caller, site.id, &subject)?;
        self.reprocess.check_history_available(&site).await?;
        let site = site.id;
        self.begin(caller, MetadataCommand::Erase { site, subject })
            .await
    }

    /// Starts to remove the events of the imports whose sources have these hashes.
    pub(crate) async fn erase_imports(
        &self,
        caller: &ApiCaller,
        site: &Site,
        sources: Vec<u64>,
    ) -> Result<(), ApiError> {
        let subject = ErasureSubject::Imports(sources);
        let _permit = self.admit(caller, site.id, &subject)?;
        self.reprocess.check_history_available(site).await?;
        let command = MetadataCommand::Erase {
            site: site.id,
            subject,
        };
        self.metadata
            .execute(command, &caller.actor(), AUDIT_REASON)
            .await?;
        Ok(())
    }

    /// Checks that the site has room for another erasure. The permit covers it until it is in the metadata.
    fn admit(
        &self,
        caller: &ApiCaller,
        site: SiteId,
        subject: &ErasureSubject,
    ) -> Result<SharePermit, ApiError> {
        let mut others = self.metadata.view().erasures();
        others.retain(|it| it.is_open() && (it.site, &it.subject) != (site, subject));
        let tenant = |site| {
            self.access
                .metadata_view
                .tenant_of_limit(Tenant::Site(site), QuotaLimit::ERASURES)
        };
        let stored = ResourceUse {
            own: others
                .iter()
                .filter(|it| tenant(it.site) == tenant(site))
                .count(),
            total: others.len(),
        };
        self.access.shares.acquire_with_existing_use(
            SharedResource::Erasures,
            caller,
            Some(site),
            stored,
        )
    }

    /// Deletes a site and all of its data. Its domain becomes available immediately.
    pub async fn delete_site(
        &self,
        caller: &ApiCaller,
        domain: &str,
    ) -> Result<ErasureDocument, ApiError> {
        let site = self.prepare_deletion(caller, domain).await?;
        self.admit_deletion(caller, site).await?;
        end_defaults_of_site(&self.metadata, site, &caller.actor()).await?;
        self.begin(caller, MetadataCommand::DeleteSite { site })
            .await
    }

    /// Authorizes the deletion of a site, and stores its usage.
    async fn prepare_deletion(&self, caller: &ApiCaller, domain: &str) -> Result<SiteId, ApiError> {
        self.metadata.read_barrier().await?;
        let site = self
            .access
            .site_with_role(caller, MemberRole::Owner, domain)?;
        // Require an exact match, so that deleting `www.example.com` twice does not delete `example.com`.
        let is_exact_match = |name: &Domain| *name.as_str() == *Domain::normalise(domain);
        if !site.domains().any(is_exact_match) {
            let message = format!(
                "there is no site {domain:?}; did you mean {:?}?",
                site.domain
            );
            return Err(ApiError::new(ErrorKind::NotFound, message));
        }
        match self.quotas.keep_usage(site.id, &caller.actor()).await {
            // The operator must be able to delete a site whose data is lost.
            Err(error) if caller.is_operator() => {
                tracing::warn!(site = %site.id, %error, "the usage of the deleted site is not kept")
            }
            kept => kept?,
        }
        Ok(site.id)
    }

    /// Checks that there is room for a user's deletion, and records who asked for it.
    async fn admit_deletion(&self, caller: &ApiCaller, site: SiteId) -> Result<(), ApiError> {
        if caller.is_operator() {
            return Ok(());
        }
        let (user, view) = (caller.require_account()?.user, self.metadata.view());
        let own = view
            .erasures()
            .iter()
            .filter(|it| it.is_open() && self.has_deleted(user, it.site))
            .count();
        if own >= DELETIONS_PER_USER_MAX || self.open_deletions() >= DELETIONS_MAX {
            let message = "too many sites are being deleted; try again later";
            return Err(ApiError::new(ErrorKind::RateLimited, message));
        }
        if view.has_feature(Feature::Tenants) && !self.has_deleted(user, site) {
            self.metadata
                .insert_cluster_record(SiteDeletion { site, user }, &caller.actor(), "")
                .await?;
        }
        Ok(())
    }

    fn has_deleted(&self, user: u64, site: SiteId) -> bool {
        self.access
            .directory()
            .by_name::<SiteDeletion>(&SiteDeletion { site, user }.key().name)
            .is_some()
    }

    fn may_see(&self, caller: &ApiCaller, erasure: &Erasure) -> bool {
        let is_own_deletion = erasure.subject == ErasureSubject::Site
            && caller
                .account()
                .is_some_and(|it| self.has_deleted(it.user, erasure.site));
        // The list of imports shows the progress of an undo.
        is_own_deletion
            || !erasure.undoes_import() && caller.require(Scope::Admin, Some(erasure.site)).is_ok()
    }

    fn open_deletions(&self) -> usize {
        let is_deletion = |it: &&Arc<Erasure>| it.is_open() && it.subject == ErasureSubject::Site;
        self.metadata
            .view()
            .erasures()
            .iter()
            .filter(is_deletion)
            .count()
    }

    /// Returns the progress of an erasure.
    pub async fn document(
        &self,
        caller: &ApiCaller,
        id: &str,
    ) -> Result<ErasureDocument, ApiError> {
        let unknown = || ApiError::new(ErrorKind::NotFound, format!("there is no erasure {id:?}"));
        let id = id.parse().map(ErasureId).map_err(|_| unknown())?;
        let erasure = self.metadata.view().erasure(id);
        let erasure = erasure.filter(|erasure| self.may_see(caller, erasure));
        self.build_document(&*erasure.ok_or_else(unknown)?).await
    }

    /// Returns all recorded erasures that the caller may see, newest first.
    pub async fn documents(&self, caller: &ApiCaller) -> Result<ErasureList, ApiError> {
        let erasures = self.metadata.view().erasures();
        let mut documents = Vec::new();
        for erasure in erasures
            .iter()
            .rev()
            .filter(|erasure| self.may_see(caller, erasure))
        {
            documents.push(self.build_document(erasure).await?);
        }
        Ok(ErasureList {
            erasures: documents,
        })
    }

    async fn begin(
        &self,
        caller: &ApiCaller,
        command: MetadataCommand,
    ) -> Result<ErasureDocument, ApiError> {
        let outcome = self
            .metadata
            .execute(command, &caller.actor(), AUDIT_REASON)
            .await?;
        let CommandOutcome::Erasure(id) = outcome else {
            return Err(ApiError::internal(format!(
                "unexpected outcome of starting an erasure: {outcome:?}"
            )));
        };
        let erasure = self.metadata.view().erasure(id);
        let erasure = erasure.ok_or(MetadataError::UnknownErasure { erasure: id })?;
        self.build_document(&erasure).await
    }

    async fn build_document(&self, erasure: &Erasure) -> Result<ErasureDocument, ApiError> {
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
                ErasureSubject::Imports(_) => {
                    return Err(ApiError::internal("an undo has no erasure document"));
                }
            },
            asked: api_time(erasure.requested_at),
            until: (!is_site && erasure.stage != ErasureStage::Requested)
                .then_some(api_time(erasure.until)),
            linked_visitors: erasure.visitors.len()
                + erasure
                    .shared_devices
                    .chunk_by(|one, other| one.visitor == other.visitor)
                    .count(),
            state,
            reason: match &erasure.stage {
                ErasureStage::Rejected(reason) => Some(reason.clone()),
                _ => None,
            },
            built: progress,
            done: match erasure.stage {
                ErasureStage::Done(purged_at) => Some(api_time(purged_at)),
                _ => None,
            },
            nodes: self.nodes(erasure),
            left_to_you: self.manual_steps().into_iter().map(str::to_owned).collect(),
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

    /// Returns when each node purged each location, or null if it has not yet. For a node that lacks the disk space to
    /// purge its store, it includes the space required.
    fn nodes(&self, erasure: &Erasure) -> Vec<NodePurgeDocument> {
        let nodes = self.metadata.view().nodes();
        let nodes = nodes.iter().filter(|node| {
            let has_cleared = erasure.cleared.contains_key(&node.id);
            has_cleared || erasure.is_open() && node.is_member()
        });
        let nodes = nodes.map(|node| {
            let cleared = erasure.cleared.get(&node.id);
            let purged_at = |location| cleared?.get(&location).copied().map(api_time);
            let requested = self.node_health.erasure_required_bytes(node.id);
            let is_waiting = requested > 0
                && erasure.is_open()
                && !erasure.is_cleared(node.id, ErasureLocation::Store);
            NodePurgeDocument {
                node: TextId(node.id.0),
                spool: purged_at(ErasureLocation::Spool),
                state: purged_at(ErasureLocation::State),
                archive: purged_at(ErasureLocation::Archive),
                mirror: purged_at(ErasureLocation::Mirror),
                log: purged_at(ErasureLocation::Log),
                store: purged_at(ErasureLocation::Store),
                waits_for_free_bytes: is_waiting.then_some(requested),
            }
        });
        nodes.collect()
    }

    /// Lists the copies of the data that the ring cannot erase.
    fn manual_steps(&self) -> Vec<&'static str> {
        let mut steps = vec![
            "backups and copies made before the erasure finished: delete them",
            "data that subscribers and archive readers have copied elsewhere",
        ];
        if self.mirror_service.is_enabled() {
            steps.push(
                "the mirror's files: queries no longer return the data, and compaction removes it after the \
                 tables' gc_grace_seconds",
            );
        }
        steps
    }
}

fn subject_of(request: &NewErasure, site: &Site) -> Result<ErasureSubject, ApiError> {
    let is_given = |text: &&String| !text.is_empty();
    let visitor = request.visitor.as_ref().filter(is_given);
    match (visitor, request.user.as_ref().filter(is_given)) {
        (Some(visitor), None) => {
            let named = visitor_spellings(visitor)
                .map(|id| hash_client_id(site.id, site.settings.sketch_key, &id).0);
            // A client's ID may itself look like a number, so erase all interpretations. The wrong ones match no
            // visitor.
            let visitors = named.chain(visitor_numbers(visitor));
            let hashes = visitors.map(subject_hash::visitor);
            Ok(ErasureSubject::Visitor(hashes.collect()))
        }
        (None, Some(user)) => Ok(ErasureSubject::User(subject_hash::user(user.as_bytes()))),
        _ => Err(ApiError::invalid(
            "an erasure needs exactly one of `visitor` and `user`",
        )),
    }
}

/// Returns the id and, for an email address, the lower-case form that imports use.
fn visitor_spellings(id: &str) -> impl Iterator<Item = String> {
    let address = Some(id.to_lowercase()).filter(|it| it.contains('@') && it != id);
    std::iter::once(id.to_owned()).chain(address)
}

/// Returns the visitor numbers that `text` could denote. The archive shows them in decimal, and JSON responses as 16
/// hex digits.
fn visitor_numbers(text: &str) -> impl Iterator<Item = u64> {
    let decimal = text.parse().ok();
    let hex = u64::from_str_radix(text, 16).ok();
    decimal.into_iter().chain(hex.filter(|_| text.len() == 16))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn email_address_is_also_erased_in_lower_case() {
        assert!(visitor_spellings("Jo@X.test").eq(["Jo@X.test", "jo@x.test"]));
        assert!(visitor_spellings("Jo").eq(["Jo"]));
    }

    #[test]
    fn visitor_number_is_parsed_as_decimal_and_hex() {
        let check = |text: &str, expected: &[u64]| {
            assert_eq!(
                visitor_numbers(text).collect::<Vec<_>>(),
                expected,
                "{text}"
            );
        };
        check("18446744073709551615", &[u64::MAX]);
        check("ffffffffffffffff", &[u64::MAX]);
        check("00000000000000ff", &[255]);
        check("0000000000000010", &[10, 16]);
        check("ff", &[]);
        check("phone of jane", &[]);
    }
}
