//! The limits on what a team stores in the metadata, which every node holds in memory.

use ringtail_api_model::ErrorCode;
use ringtail_proto::{ErrorKind, QuotaLimit, SiteId, Tenant};

use crate::{
    access::{AccessControl, ApiCaller},
    error::ApiError,
};

impl AccessControl {
    /// Fails if the site's team has used up its quota of record bytes.
    pub fn check_room_for_record(&self, caller: &ApiCaller, site: SiteId) -> Result<(), ApiError> {
        let view = &self.metadata_view;
        self.check_sum(
            caller,
            site,
            (
                QuotaLimit::RECORD_BYTES,
                view.quota(Some(site)).record_bytes,
            ),
            |site| view.records(site).bytes(),
        )
    }

    /// Fails if the site's team has used up its quota of keys. The metadata group checks the keys of a single site.
    pub(crate) fn check_room_for_key(
        &self,
        caller: &ApiCaller,
        site: SiteId,
    ) -> Result<(), ApiError> {
        let (view, now) = (&self.metadata_view, self.now());
        let valid_keys = |site| {
            view.keys_of(site)
                .iter()
                .filter(|key| !key.is_revoked && !key.is_expired(now))
                .count()
        };
        self.check_sum(
            caller,
            site,
            (QuotaLimit::KEYS, view.quota(Some(site)).keys.into()),
            valid_keys,
        )
    }

    fn check_sum(
        &self,
        caller: &ApiCaller,
        site: SiteId,
        (limit, max): (QuotaLimit, u64),
        of_site: impl Fn(SiteId) -> usize,
    ) -> Result<(), ApiError> {
        let view = &self.metadata_view;
        if max == 0 || view.team_of(site).is_none() || caller.is_operator() {
            return Ok(());
        }
        let tenant = view.tenant_of_limit(Tenant::Site(site), limit);
        let used: usize = view
            .sites_sharing_limit(tenant, limit)
            .into_iter()
            .map(of_site)
            .sum();
        if (used as u64) < max {
            return Ok(());
        }
        let message = format!(
            "the {} has reached its quota `{}` of {max}; remove some first",
            tenant.noun(),
            limit.name()
        );
        Err(ApiError::new(ErrorKind::Conflict, message).with_code(ErrorCode::LimitReached))
    }
}
