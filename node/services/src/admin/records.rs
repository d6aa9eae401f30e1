//! What people keep for a site: segments, annotations, and links that show its page to others.

use ringtail_api_model::{ApiTime, LinkDocument, NewSharedLink, RecordOrigin};
use ringtail_metadata::{
    Annotation, GoalCondition, SharedLinkRef, Record, Stored, Scope, Segment, SharedLink, Site,
    SiteRecords,
};
use ringtail_proto::{ErrorKind, UnixMillis};
use ringtail_query::{GoalInfo, QueryError, check_segment};
use serde::Serialize;
use serde_json::Value;

use super::{Admin, DAY_MS, WHY};
use crate::{access::Caller, error::ApiError, wire::api_time};

/// Most days that a link may last: ten years. One without an end lasts until it is withdrawn.
const LINK_DAYS_MAX: u32 = 3_653;

/// A record as callers see it.
#[derive(Clone, Debug, Serialize)]
pub struct RecordDocument<T> {
    /// The id of the record within its site.
    pub id: u64,
    /// The fields of the record.
    #[serde(flatten)]
    pub record: T,
    /// None for who has no key.
    pub made_by: Option<String>,
    /// The creation time.
    pub made_at: ApiTime,
}

/// A record that people write as it is kept.
pub trait Written: Record {
    /// Refuses what would be kept and never be of use. `id` is that of the record in whose place it comes.
    fn check_use(
        &self,
        _id: Option<u64>,
        _site: &Site,
        _records: &SiteRecords,
    ) -> Result<(), QueryError> {
        Ok(())
    }
}

impl Written for Annotation {}

impl Written for Segment {
    fn check_use(
        &self,
        id: Option<u64>,
        site: &Site,
        records: &SiteRecords,
    ) -> Result<(), QueryError> {
        let goals = site.settings.goals.iter().map(|goal| GoalInfo {
            id: goal.id.0,
            name: goal.name.clone(),
            page: match &goal.condition {
                GoalCondition::EventName(_) => None,
                GoalCondition::PagePattern(pattern) => Some(pattern.clone()),
            },
            since: goal.since,
        });
        let goals: Vec<GoalInfo> = goals.collect();
        check_segment(&self.filters, &goals, &|named| match id == Some(named) {
            true => Some(self.filters.clone()),
            false => filters_of(records, named),
        })
    }
}

/// The filters of a segment; none when there is no such one.
pub(crate) fn filters_of(records: &SiteRecords, segment: u64) -> Option<Vec<Value>> {
    let segment = records.get::<Segment>(segment).ok()?;
    Some(segment.record.filters)
}

impl Admin {
    /// The records of a kind, for all who may see the site's page.
    pub fn records<T: Record>(
        &self,
        caller: &Caller,
        domain: &str,
    ) -> Result<Vec<RecordDocument<T>>, ApiError> {
        let site = self.access.shown_site(caller, domain)?.id;
        let records = self.directory.records(site).all::<T>()?;
        let documents = records.into_iter().map(|record| {
            let mut document = RecordDocument::from(record);
            document.made_by = document.made_by.filter(|_| caller.has_key());
            document
        });
        Ok(documents.collect())
    }

    /// Adds a record, or replaces the one of this id.
    pub async fn put_record<T: Written>(
        &self,
        caller: &Caller,
        domain: &str,
        id: Option<u64>,
        record: T,
    ) -> Result<RecordDocument<T>, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        // It may name what was just made at another node.
        self.metadata.read_barrier().await?;
        let (known, records) = (self.site(site)?, self.directory.records(site));
        record.check_use(id, &known, &records)?;
        let by = caller.actor();
        let put = self.metadata.put_record(site, id, record, &by, WHY).await?;
        Ok(put.into())
    }

    /// Removes a record of a site.
    pub async fn remove_record<T: Record>(
        &self,
        caller: &Caller,
        domain: &str,
        id: u64,
    ) -> Result<(), ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        let by = caller.actor();
        Ok(self.metadata.remove_record::<T>(site, id, &by, WHY).await?)
    }

    /// The links to a site's page, for those who may make them.
    pub fn links(&self, caller: &Caller, domain: &str) -> Result<Vec<LinkDocument>, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        let links = self.directory.records(site).all::<SharedLink>()?;
        Ok(links.into_iter().map(link_document).collect())
    }

    /// Makes a link; its secret is known to the caller alone from now on.
    pub async fn add_link(
        &self,
        caller: &Caller,
        domain: &str,
        link: NewSharedLink,
    ) -> Result<(LinkDocument, String), ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        let expires = expiry(&link, self.clock.now())?;
        let (link, random) = SharedLink::new(link.name, expires, self.metadata.random());
        let by = caller.actor();
        let link = self.metadata.put_record(site, None, link, &by, WHY).await?;
        let secret = SharedLinkRef { site, id: link.id }.secret(&random);
        Ok((link_document(link), secret))
    }
}

fn expiry(link: &NewSharedLink, now: UnixMillis) -> Result<Option<UnixMillis>, ApiError> {
    match link.expires_days {
        None => Ok(None),
        Some(days @ 1..=LINK_DAYS_MAX) => Ok(Some(UnixMillis(now.0 + i64::from(days) * DAY_MS))),
        Some(days) => {
            let message = format!("a link lasts 1 to {LINK_DAYS_MAX} days, not {days}");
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
        url: None,
    }
}
