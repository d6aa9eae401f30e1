//! The records that users store for a site: segments, funnels and annotations.

use ringtail_api_model::{ApiTime, FunnelOptions, GuestReport, StatsFilter};
use ringtail_metadata::{
    Annotation, GoalCondition, Record, SavedFunnel, Scope, Segment, Site, SiteRecords, Stored,
};
use ringtail_query::{GoalInfo, QueryError, check_funnel, check_segment};
use serde::Serialize;

use super::{AUDIT_REASON, AdminService};
use crate::{access::ApiCaller, error::ApiError, wire::api_time};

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
        let mut records = self.metadata_view.records(site).all::<T>()?;
        if let Some(scope) = self.access.guest_scope(caller)? {
            records.retain(|record| match T::KIND {
                Segment::KIND => scope.segment == Some(record.id),
                SavedFunnel::KIND => scope.shows(GuestReport::Funnels),
                Annotation::KIND => scope.shows(GuestReport::Annotations),
                _ => false,
            });
        }
        let documents = records.into_iter().map(|record| {
            let mut document = self.record_document(record);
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
        self.access.check_room_for_record(caller, site)?;
        let actor = caller.actor();
        let put = self
            .metadata
            .put_record(site, id, record, &actor, AUDIT_REASON)
            .await?;
        Ok(self.record_document(put))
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

    /// Returns the JSON representation of a record.
    pub fn record_document<T>(&self, stored: Stored<T>) -> RecordDocument<T> {
        RecordDocument {
            id: stored.id,
            record: stored.record,
            made_by: Some(self.creator_name(stored.made_by)),
            made_at: api_time(stored.made_at),
        }
    }
}
