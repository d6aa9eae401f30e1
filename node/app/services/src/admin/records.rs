//! The records that users store for a site: segments, funnels, annotations and shared links.

use ringtail_api_model::{
    ApiTime, FunnelOptions, LinkDocument, NewSharedLink, RecordOrigin, StatsFilter,
};
use ringtail_metadata::{
    Annotation, GoalCondition, Record, SavedFunnel, Scope, Segment, SharedLink, SharedLinkRef,
    Site, SiteRecords, Stored,
};
use ringtail_proto::{ErrorKind, Feature, UnixMillis};
use ringtail_query::{GoalInfo, QueryError, check_funnel, check_segment};
use serde::Serialize;

use super::{AUDIT_REASON, AdminService, DAY_MS};
use crate::{access::ApiCaller, error::ApiError, wire::api_time};

/// The maximum lifetime of an expiring link: ten years. A link without an expiry lasts until it is deleted.
const LINK_DAYS_MAX: u32 = 3_653;

/// The JSON representation of a record.
#[derive(Clone, Debug, Serialize)]
pub struct RecordDocument<T> {
    /// The id of the record within its site.
    pub id: u64,
    /// The fields of the record.
    #[serde(flatten)]
    pub record: T,
    /// The creator, or `None` if the caller is a guest.
    pub made_by: Option<String>,
    /// The creation time.
    pub made_at: ApiTime,
}

/// A record that users submit in its stored form.
pub trait EditableRecord: Record {
    /// Rejects a record that could be stored but never used. `id` identifies the record that it replaces, if any.
    fn check_usable(
        &self,
        _id: Option<u64>,
        _site: &Site,
        _records: &SiteRecords,
    ) -> Result<(), QueryError> {
        Ok(())
    }
}

impl EditableRecord for Annotation {}

impl EditableRecord for Segment {
    fn check_usable(
        &self,
        id: Option<u64>,
        site: &Site,
        records: &SiteRecords,
    ) -> Result<(), QueryError> {
        let filters = StatsFilter::from_stored(&self.filters);
        check_segment(&filters, &goals(site), &|named| {
            if id == Some(named) {
                Some(filters.clone())
            } else {
                segment_filters(records, named)
            }
        })
    }
}

impl EditableRecord for SavedFunnel {
    fn check_usable(
        &self,
        _id: Option<u64>,
        site: &Site,
        records: &SiteRecords,
    ) -> Result<(), QueryError> {
        let options = FunnelOptions {
            steps: StatsFilter::from_stored(&self.steps),
            within_seconds: self.within_seconds,
            consecutive: self.consecutive,
            ..FunnelOptions::default()
        };
        check_funnel(&options, &goals(site), &|id| segment_filters(records, id))
    }
}

fn goals(site: &Site) -> Vec<GoalInfo> {
    let goals = site.settings.goals.iter().map(|goal| GoalInfo {
        id: goal.id.0,
        name: goal.name.clone(),
        page: match &goal.condition {
            GoalCondition::EventName(_) => None,
            GoalCondition::PagePattern(pattern) => Some(pattern.clone()),
        },
        since: goal.since,
    });
    goals.collect()
}

/// Returns the filters of a segment, or `None` if it does not exist.
pub(crate) fn segment_filters(records: &SiteRecords, segment: u64) -> Option<Vec<StatsFilter>> {
    let segment = records.get::<Segment>(segment).ok()?;
    Some(StatsFilter::from_stored(&segment.record.filters))
}

impl AdminService {
    /// Returns a site's records of one type, if the caller may view its dashboard.
    pub fn records<T: Record>(
        &self,
        caller: &ApiCaller,
        domain: &str,
    ) -> Result<Vec<RecordDocument<T>>, ApiError> {
        let site = self.access.viewable_site(caller, domain)?.id;
        let records = self.metadata_view.records(site).all::<T>()?;
        let documents = records.into_iter().map(|record| {
            let mut document = RecordDocument::from(record);
            document.made_by = document.made_by.filter(|_| !caller.is_guest());
            document
        });
        Ok(documents.collect())
    }

    /// Adds a record, or replaces the one with the given ID.
    pub async fn put_record<T: EditableRecord>(
        &self,
        caller: &ApiCaller,
        domain: &str,
        id: Option<u64>,
        record: T,
    ) -> Result<RecordDocument<T>, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        // The record may refer to a goal or segment that was just created on another node.
        self.metadata.read_barrier().await?;
        let (known, records) = (self.site(site)?, self.metadata_view.records(site));
        record.check_usable(id, &known, &records)?;
        let actor = caller.actor();
        let put = self
            .metadata
            .put_record(site, id, record, &actor, AUDIT_REASON)
            .await?;
        Ok(put.into())
    }

    /// Removes a record of a site.
    pub async fn remove_record<T: Record>(
        &self,
        caller: &ApiCaller,
        domain: &str,
        id: u64,
    ) -> Result<(), ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        let actor = caller.actor();
        Ok(self
            .metadata
            .remove_record::<T>(site, id, &actor, AUDIT_REASON)
            .await?)
    }

    /// Returns a site's shared links. Requires admin permission.
    pub fn links(&self, caller: &ApiCaller, domain: &str) -> Result<Vec<LinkDocument>, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        let links = self.metadata_view.records(site).all::<SharedLink>()?;
        Ok(links.into_iter().map(link_document).collect())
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
        let mut password_hash = None;
        if let Some(password) = &link.password {
            self.metadata_view.check_feature(Feature::LinkPasswords)?;
            password_hash = Some(self.passwords.hash_new(password, &[domain]).await?);
        }
        let (link, random) = SharedLink::new(link.name, expires, self.metadata.random());
        let link = SharedLink {
            password_hash,
            ..link
        };
        let actor = caller.actor();
        let link = self
            .metadata
            .put_record(site, None, link, &actor, AUDIT_REASON)
            .await?;
        let secret = SharedLinkRef { site, id: link.id }.secret(&random);
        Ok((link_document(link), secret))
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

impl<T> From<Stored<T>> for RecordDocument<T> {
    fn from(recorded: Stored<T>) -> Self {
        Self {
            id: recorded.id,
            record: recorded.record,
            made_by: Some(recorded.made_by),
            made_at: api_time(recorded.made_at),
        }
    }
}

fn link_document(link: Stored<SharedLink>) -> LinkDocument {
    LinkDocument {
        origin: RecordOrigin {
            id: link.id,
            made_by: Some(link.made_by),
            made_at: api_time(link.made_at),
        },
        name: link.record.name,
        expires: link.record.expires.map(api_time),
        has_password: link.record.password_hash.is_some(),
        url: None,
    }
}
