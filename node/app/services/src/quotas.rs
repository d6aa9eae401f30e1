//! The quotas and the usage of teams and sites. Quotas keep one tenant from exhausting a shared resource.

mod allowances;
mod pacing;
mod shares;
mod stored;
mod usage;

use std::sync::Arc;

use ringtail_api_model::{MemberRole, QuotaDocument, QuotaLimits};
use ringtail_metadata::{Metadata, QuotaLevel, Scope, Site};
use ringtail_proto::Quota;
use serde_json::{Map, Value};

use crate::{
    access::{AccessControl, ApiCaller, RequestTarget},
    admin::AUDIT_REASON,
    error::ApiError,
    reports::ReportService,
};

pub use pacing::RequestTurn;
#[cfg(test)]
pub(crate) use shares::Holdings;
pub(crate) use shares::ResourceUse;
pub use shares::{SharePermit, SharedResource, Shares};
pub(crate) use usage::oldest_kept_month;

/// Reads and changes quotas, and reports usage.
#[derive(Clone)]
pub struct QuotaService {
    pub(crate) access: AccessControl,
    pub(crate) metadata: Metadata,
    pub(crate) reports: ReportService,
}

impl QuotaService {
    /// Returns the quota of a site or team, or the ring's defaults.
    pub fn quota(
        &self,
        caller: &ApiCaller,
        target: &RequestTarget,
    ) -> Result<QuotaDocument, ApiError> {
        let ((level, site), view) = (self.level(caller, target)?, &self.access.metadata_view);
        let (quota, overrides) = (view.quota_at(level), view.quota_overrides(level));
        Ok(QuotaDocument {
            site: site.map(|site| site.domain.to_string()),
            limits: limits(quota, |_| true),
            overrides: limits(quota, |name| overrides.contains_key(name)),
        })
    }

    /// Changes the quota of a site or team, or the ring's defaults. Only the operator may do so.
    pub async fn change_quota(
        &self,
        caller: &ApiCaller,
        target: &RequestTarget,
        patch: &Map<String, Value>,
    ) -> Result<QuotaDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        self.metadata.read_barrier().await?;
        let (level, _) = self.level(caller, target)?;
        self.metadata
            .change_quota(level, patch, &caller.actor(), AUDIT_REASON)
            .await?;
        self.quota(caller, target)
    }

    fn level(
        &self,
        caller: &ApiCaller,
        target: &RequestTarget,
    ) -> Result<(QuotaLevel, Option<Arc<Site>>), ApiError> {
        match (&target.domain, target.team) {
            (Some(domain), _) => self
                .access
                .site(caller, Scope::Admin, domain)
                .map(|site| (QuotaLevel::Site(site.id), Some(site))),
            (None, Some(team)) => self
                .access
                .team(caller, MemberRole::Viewer, team)
                .map(|_| (QuotaLevel::Team(team), None)),
            (None, None) => caller
                .require(Scope::Admin, None)
                .map(|()| (QuotaLevel::Ring, None)),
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
        audit_records,
        sites,
        reports,
        record_bytes,
        notifications_per_hour
    )
}
