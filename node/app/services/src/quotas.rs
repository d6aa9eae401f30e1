//! The quotas and the usage of sites. Quotas keep one site from exhausting a shared resource.

mod shares;
mod usage;

use std::sync::Arc;

use ringtail_api_model::{QuotaDocument, QuotaLimits};
use ringtail_metadata::{Metadata, Scope, Site};
use serde::Serialize;
use serde_json::{Map, Value};

use crate::{
    access::{AccessControl, ApiCaller},
    admin::AUDIT_REASON,
    error::ApiError,
    reports::ReportService,
};

#[cfg(test)]
pub(crate) use shares::Holdings;
pub(crate) use shares::ResourceUse;
pub use shares::{SharePermit, SharedResource, Shares};

/// Reads and changes quotas, and reports usage.
#[derive(Clone)]
pub struct QuotaService {
    pub(crate) access: AccessControl,
    pub(crate) metadata: Metadata,
    pub(crate) reports: ReportService,
}

impl QuotaService {
    /// Returns the quota of a site, or the ring's defaults.
    pub fn quota(
        &self,
        caller: &ApiCaller,
        domain: Option<&str>,
    ) -> Result<QuotaDocument, ApiError> {
        let site = self.site(caller, domain)?;
        let (view, id) = (
            &self.access.metadata_view,
            site.as_ref().map(|site| site.id),
        );
        Ok(QuotaDocument {
            site: site.map(|site| site.domain.to_string()),
            limits: limits(view.quota(id))?,
            overrides: limits(view.quota_overrides(id))?,
        })
    }

    /// Changes the quota of a site, or the ring's defaults. Only the operator may do so.
    pub async fn change_quota(
        &self,
        caller: &ApiCaller,
        domain: Option<&str>,
        patch: &Map<String, Value>,
    ) -> Result<QuotaDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        self.metadata.read_barrier().await?;
        let site = self.site(caller, domain)?.map(|site| site.id);
        let actor = caller.actor();
        self.metadata
            .change_quota(site, patch, &actor, AUDIT_REASON)
            .await?;
        self.quota(caller, domain)
    }

    fn site(
        &self,
        caller: &ApiCaller,
        domain: Option<&str>,
    ) -> Result<Option<Arc<Site>>, ApiError> {
        match domain {
            Some(domain) => self.access.site(caller, Scope::Admin, domain).map(Some),
            None => caller.require(Scope::Admin, None).map(|()| None),
        }
    }
}

/// Converts stored limits to the API's type, which has the same field names.
fn limits(stored: impl Serialize) -> Result<QuotaLimits, ApiError> {
    let converted = serde_json::to_value(stored).and_then(serde_json::from_value);
    converted.map_err(ApiError::internal)
}

#[cfg(test)]
mod tests {
    use ringtail_proto::Quota;

    use super::*;

    #[test]
    fn the_api_shows_every_limit() {
        let quota = Quota {
            events_per_second: Some(1),
            ..Quota::default()
        };
        let shown = serde_json::to_value(limits(quota).unwrap()).unwrap();
        assert_eq!(shown, serde_json::to_value(quota).unwrap());
    }
}
