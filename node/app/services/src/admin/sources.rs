//! Adds, lists and removes the sources of a site, and changes their secrets.
//!
//! A secret is as trusted as a write key, so every call requires the same permission as adding a key.

mod instructions;
mod secrets;

use ringtail_api_model::{NewSource, RecordOrigin, SourceDocument, SourceVendor};
use ringtail_metadata::{Actor, ClusterRecord as _, MetadataError, Stored, VendorSource};
use ringtail_proto::{ErrorKind, SecretPlacement, SiteId, Vendor};

use super::{AUDIT_REASON, AdminService};
use crate::{
    access::ApiCaller,
    error::ApiError,
    shared_sources::{default_source, end_default_of_source},
    wire::api_time,
};

impl AdminService {
    /// Lists the sources of a site. `base_url` is the address of this server in their instructions.
    pub fn sources(
        &self,
        caller: &ApiCaller,
        domain: &str,
        base_url: &str,
    ) -> Result<Vec<SourceDocument>, ApiError> {
        let site = self.access.controlled_site(caller, domain)?.id;
        let sources = self.sources_of(site, usize::MAX)?.into_iter();
        Ok(sources
            .map(|source| self.source_document(source, base_url))
            .collect())
    }

    /// Adds a source. If its secret cannot be stored, the source is removed again.
    pub async fn add_source(
        &self,
        caller: &ApiCaller,
        domain: &str,
        new: &NewSource,
        base_url: &str,
    ) -> Result<SourceDocument, ApiError> {
        self.metadata.read_barrier().await?;
        let site = self.access.controlled_site(caller, domain)?.id;
        let (vendor, id) = (stored_vendor(new.vendor), new.public_id.trim());
        let records = self.metadata_view.cluster_records();
        let is_in_use =
            records.source(vendor, id).is_some() || !records.sites_sharing(vendor, id).is_empty();
        let source = VendorSource {
            site,
            vendor,
            public_id: id.to_owned(),
            is_shared: is_in_use && (vendor.has_local_ids() || self.may_contest(site, vendor, id)),
        };
        let secret = new.secret.as_deref().map(str::trim);
        self.check_new_source(&source)?;
        if let Some(secret) = secret {
            self.check_source_secret(&source, secret)?;
        }
        let (actor, taken) = (caller.actor(), id_taken(&source));
        let source = self
            .metadata
            .insert_cluster_record(source, &actor, AUDIT_REASON)
            .await
            .map_err(|error| replace_conflict(error, taken))?;
        if let Err(error) = self.complete_source(&source, secret, &actor).await {
            let reason = "the source could not be added completely";
            self.metadata
                .remove_cluster_record::<VendorSource>(source.id, &actor, reason)
                .await?;
            return Err(error);
        }
        Ok(self.source_document(source, base_url))
    }

    /// Sets or replaces the secret of a source, or removes it if `secret` is `None`.
    pub async fn change_source_secret(
        &self,
        caller: &ApiCaller,
        domain: &str,
        id: u64,
        secret: Option<&str>,
        base_url: &str,
    ) -> Result<SourceDocument, ApiError> {
        let source = self.controlled_source(caller, domain, id).await?;
        let actor = caller.actor();
        match secret.map(str::trim) {
            Some(secret) => {
                self.check_source_secret(&source.record, secret)?;
                self.store_secret(&source, secret, &actor).await?;
            }
            None => self.clear_secret(id, &actor).await?,
        }
        Ok(self.source_document(source, base_url))
    }

    /// Removes a source and its secret. Its events are kept.
    pub async fn remove_source(
        &self,
        caller: &ApiCaller,
        domain: &str,
        id: u64,
    ) -> Result<(), ApiError> {
        let source = self.controlled_source(caller, domain, id).await?;
        end_default_of_source(&self.metadata, &source.record, &caller.actor()).await?;
        Ok(self
            .metadata
            .remove_cluster_record::<VendorSource>(id, &caller.actor(), AUDIT_REASON)
            .await?)
    }

    /// Returns the latest state of a source. A source of another site is reported as not found.
    async fn controlled_source(
        &self,
        caller: &ApiCaller,
        domain: &str,
        id: u64,
    ) -> Result<Stored<VendorSource>, ApiError> {
        self.metadata.read_barrier().await?;
        let site = self.access.controlled_site(caller, domain)?.id;
        let mut sources = self.sources_of(site, usize::MAX)?.into_iter();
        sources
            .find(|source| source.id == id)
            .ok_or_else(|| ApiError::new(ErrorKind::NotFound, format!("there is no source {id}")))
    }

    /// Returns true if another team has the id, and the site's team has proved its domain. The site then gets the events of its own pages.
    fn may_contest(&self, site: SiteId, vendor: Vendor, id: &str) -> bool {
        let (view, team) = (&self.metadata_view, self.metadata_view.team_of(site));
        let proof = view
            .site(site)
            .and_then(|site| self.access.directory().proof_of(&site.domain));
        vendor != Vendor::Ga4Property
            && proof.is_some_and(|proof| Some(proof.record.team) == team)
            && view
                .cluster_records()
                .source(vendor, id)
                .is_some_and(|(_, first)| {
                    view.team_of(first).is_some_and(|other| Some(other) != team)
                })
    }

    fn check_new_source(&self, source: &VendorSource) -> Result<(), ApiError> {
        source.validate()?;
        let (records, id) = (self.metadata_view.cluster_records(), &source.public_id);
        let is_a_secret = source.vendor.secret_placement() == SecretPlacement::InsteadOfId
            && (records.site_by_source_secret(source.vendor, id, id)).is_some();
        let is_taken = records
            .source_of_site(source.vendor, id, source.site)
            .is_some()
            || (!source.is_shared && records.source(source.vendor, id).is_some());
        if is_a_secret || is_taken {
            return Err(id_taken(source));
        }
        let count = self.sources_of(source.site, usize::MAX)?.len();
        if count < VendorSource::PER_SITE_MAX {
            Ok(())
        } else {
            Err(too_many_sources())
        }
    }

    /// Finishes a source that was just inserted.
    async fn complete_source(
        &self,
        source: &Stored<VendorSource>,
        secret: Option<&str>,
        actor: &Actor,
    ) -> Result<(), ApiError> {
        // Concurrent requests can all pass the first check of the limit. The oldest sources stay.
        let oldest = self.sources_of(source.record.site, VendorSource::PER_SITE_MAX)?;
        if oldest.len() == VendorSource::PER_SITE_MAX && oldest.iter().all(|it| it.id < source.id) {
            return Err(too_many_sources());
        }
        match secret {
            Some(secret) => self.store_secret(source, secret, actor).await,
            None => Ok(()),
        }
    }

    fn sources_of(
        &self,
        site: SiteId,
        count_max: usize,
    ) -> Result<Vec<Stored<VendorSource>>, MetadataError> {
        let records = self.metadata_view.cluster_records();
        records.of_site(site, 0, count_max)
    }

    fn source_document(&self, source: Stored<VendorSource>, base_url: &str) -> SourceDocument {
        let records = self.metadata_view.cluster_records();
        let VendorSource {
            vendor,
            public_id,
            is_shared,
            ..
        } = source.record;
        SourceDocument {
            origin: RecordOrigin {
                id: source.id,
                made_by: Some(self.creator_name(source.made_by)),
                made_at: api_time(source.made_at),
            },
            vendor: api_vendor(vendor),
            is_shared: is_shared
                || default_source(&self.metadata_view, vendor, &public_id).is_none(),
            has_secret: records.source_has_secret(source.id),
            instructions: instructions::for_source(vendor, &public_id, base_url),
            public_id,
        }
    }
}

fn id_taken(source: &VendorSource) -> ApiError {
    let (vendor, id) = (source.vendor, &source.public_id);
    let message = format!("the {vendor} id {id:?} already belongs to a source on this server");
    ApiError::new(ErrorKind::Conflict, message)
}

fn too_many_sources() -> ApiError {
    let max = VendorSource::PER_SITE_MAX;
    let message = format!("the site has reached its limit of {max} sources");
    ApiError::new(ErrorKind::TooLarge, message)
}

/// Replaces the error for a taken name, which would reveal the record of another site.
fn replace_conflict(error: MetadataError, conflict: ApiError) -> ApiError {
    match error {
        MetadataError::RecordExists { .. } => conflict,
        other => other.into(),
    }
}

const fn stored_vendor(vendor: SourceVendor) -> Vendor {
    match vendor {
        SourceVendor::Ga4 => Vendor::Ga4,
        SourceVendor::Ga4Property => Vendor::Ga4Property,
        SourceVendor::Segment => Vendor::Segment,
        SourceVendor::Posthog => Vendor::Posthog,
        SourceVendor::Amplitude => Vendor::Amplitude,
        SourceVendor::Mixpanel => Vendor::Mixpanel,
        SourceVendor::Snowplow => Vendor::Snowplow,
        SourceVendor::Matomo => Vendor::Matomo,
        SourceVendor::Umami => Vendor::Umami,
    }
}

const fn api_vendor(vendor: Vendor) -> SourceVendor {
    match vendor {
        Vendor::Ga4 => SourceVendor::Ga4,
        Vendor::Ga4Property => SourceVendor::Ga4Property,
        Vendor::Segment => SourceVendor::Segment,
        Vendor::Posthog => SourceVendor::Posthog,
        Vendor::Amplitude => SourceVendor::Amplitude,
        Vendor::Mixpanel => SourceVendor::Mixpanel,
        Vendor::Snowplow => SourceVendor::Snowplow,
        Vendor::Matomo => SourceVendor::Matomo,
        Vendor::Umami => SourceVendor::Umami,
    }
}
