//! Creates, lists and limits shared links.

use ringtail_api_model::{GuestScope, LinkDocument, NewSharedLink, RecordOrigin};
use ringtail_metadata::{Scope, Segment, SharedLink, SharedLinkRef, Stored};
use ringtail_proto::{ErrorKind, Feature, SiteId, StoredGuestScope, UnixMillis};

use super::{AUDIT_REASON, AdminService, DAY_MS};
use crate::{access::ApiCaller, error::ApiError, quotas::SharedResource, wire::api_time};

/// The maximum lifetime of an expiring link: ten years. A link without an expiry lasts until it is deleted.
const LINK_DAYS_MAX: u32 = 3_653;

const WITHOUT_SCOPE: &str = "This link has no limits. Its guests see sales and all properties, and can filter down to the events of one person.";

impl AdminService {
    /// Returns a site's shared links. Requires admin permission.
    pub fn links(&self, caller: &ApiCaller, domain: &str) -> Result<Vec<LinkDocument>, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        let links = self.metadata_view.records(site).all::<SharedLink>()?;
        Ok(links
            .into_iter()
            .map(|link| self.link_document(link))
            .collect())
    }

    /// Creates a shared link. Its secret is returned only here and is not stored.
    pub async fn add_link(
        &self,
        caller: &ApiCaller,
        domain: &str,
        link: NewSharedLink,
    ) -> Result<(LinkDocument, String), ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        let expires = expiry(&link, self.clock.now())?;
        self.access.check_room_for_record(caller, site)?;
        let scope = self.checked_scope(site, link.scope.as_ref()).await?;
        let mut password_hash = None;
        if let Some(password) = &link.password {
            self.metadata_view.check_feature(Feature::LinkPasswords)?;
            let _turn = self
                .access
                .shares
                .wait_for(SharedResource::LinkPasswords, caller, Some(site))
                .await;
            password_hash = Some(self.passwords.hash_new(password, &[domain]).await?);
        }
        let (link, random) = SharedLink::new(link.name, expires, self.metadata.random());
        let link = SharedLink {
            password_hash,
            scope,
            ..link
        };
        let actor = caller.actor();
        let link = self
            .metadata
            .put_record(site, None, link, &actor, AUDIT_REASON)
            .await?;
        let secret = SharedLinkRef { site, id: link.id }.secret(&random);
        Ok((self.link_document(link), secret))
    }

    /// Replaces the limits of a shared link.
    pub async fn change_link_scope(
        &self,
        caller: &ApiCaller,
        domain: &str,
        id: u64,
        scope: &GuestScope,
    ) -> Result<LinkDocument, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        let scope = self.checked_scope(site, Some(scope)).await?;
        let change = |link| SharedLink {
            scope: scope.clone(),
            ..link
        };
        Ok(self.link_document(
            self.metadata
                .update_record(site, id, change, &caller.actor(), AUDIT_REASON)
                .await?,
        ))
    }

    /// Returns the requested limits in their stored form, or else the default ones if all nodes can enforce them.
    pub(super) async fn checked_scope(
        &self,
        site: SiteId,
        requested: Option<&GuestScope>,
    ) -> Result<Option<StoredGuestScope>, ApiError> {
        let view = &self.metadata_view;
        let Some(scope) = requested else {
            return Ok(view
                .has_feature(Feature::GuestScopes)
                .then(|| (&GuestScope::default()).into()));
        };
        view.check_feature(Feature::GuestScopes)?;
        if let Some(segment) = scope.segment {
            self.metadata.read_barrier().await?;
            view.records(site)
                .get::<Segment>(segment)
                .map_err(ApiError::invalid)?;
        }
        Ok(Some(scope.into()))
    }

    fn link_document(&self, link: Stored<SharedLink>) -> LinkDocument {
        LinkDocument {
            origin: RecordOrigin {
                id: link.id,
                made_by: Some(self.creator_name(link.made_by)),
                made_at: api_time(link.made_at),
            },
            name: link.record.name,
            expires: link.record.expires.map(api_time),
            has_password: link.record.password_hash.is_some(),
            scope: link.record.scope.as_ref().map(Into::into),
            warning: link
                .record
                .scope
                .is_none()
                .then(|| WITHOUT_SCOPE.to_owned()),
            url: None,
        }
    }
}

fn expiry(link: &NewSharedLink, now: UnixMillis) -> Result<Option<UnixMillis>, ApiError> {
    match link.expires_days {
        None => Ok(None),
        Some(days @ 1..=LINK_DAYS_MAX) => Ok(Some(UnixMillis(now.0 + i64::from(days) * DAY_MS))),
        Some(days) => {
            let message = format!("a link must expire in 1 to {LINK_DAYS_MAX} days, not {days}");
            Err(ApiError::new(ErrorKind::InvalidRequest, message))
        }
    }
}
