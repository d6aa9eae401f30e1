//! The quotas and the usage of sites. Quotas keep one site from exhausting a shared resource.

mod shares;
mod usage;

use std::sync::Arc;

use ringtail_api_model::{QuotaDocument, QuotaLimits};
use ringtail_metadata::{Metadata, Scope, Site};
use ringtail_proto::Quota;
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
        let (quota, overrides) = (view.quota(id), view.quota_overrides(id));
        Ok(QuotaDocument {
            site: site.map(|site| site.domain.to_string()),
            limits: limits(quota, |_| true),
            overrides: limits(quota, |name| overrides.contains_key(name)),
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

/// Returns the limits whose names are selected.
fn limits(quota: Quota, is_selected: impl Fn(&str) -> bool) -> QuotaLimits {
    macro_rules! convert {
        ($($name:ident),+) => {{
            let Quota { $($name),+ } = quota;
            QuotaLimits { $($name: Option::from($name).filter(|_| is_selected(stringify!($name)))),+ }
        }};
    }
    convert!(
        suspended,
        may_claim_domains,
        events_per_second,
        events_per_month,
        retention_days,
        subscriptions,
        realtime_streams,
        sql_connections,
        sql_statements,
        import_chunks,
        sign_in_links,
        changes_per_minute,
        erasures,
        keys,
        audit_records
    )
}
