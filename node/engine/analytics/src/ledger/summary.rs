//! Summaries: the facts about expired visits and orders on which reports about the kept days depend.
//!
//! A summary is personal data, so it travels through the log as an event of its visitor and user. The archive then restores
//! it for a new generation, and deletes it with the person's other events. Its time is at most that of the last activity
//! that needs it, so it expires no later than that activity unless retention renews it.
//!
//! Events hold these types as JSON and rows as postcard, so the names and the order of their fields are a format.

use std::{ops::ControlFlow, sync::Arc};

use ringtail_proto::{
    CurrencyCode, Event, EventFlags, EventId, RowReader, SiteRow, Text, UnixMillis, VisitorId,
    stored::StoredEvent,
};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_128;

use super::{Ledger, Sighting, VisitorLink, key_of, order::expired_id};
use crate::{SiteView, StateError, rows::framing::pack_plain, state::BatchTables};

/// The first and the last key of the rows with summaries.
pub(crate) const SUMMARY_ROWS: (SiteRow, SiteRow) =
    (SiteRow::Summaries(u64::MIN), SiteRow::Summaries(u64::MAX));

/// The facts that remain of a visitor's expired visits, or of an expired order's visit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// The visitor id. The summary of an alias has the key of the former user id.
    pub visitor: u64,
    /// The id by which an erasure of the user finds the summary.
    pub user_id: Option<String>,
    /// The time with which the summary expires.
    pub needed_until_ms: i64,
    /// The facts.
    pub content: SummaryContent,
}

/// The facts in a [`Summary`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SummaryContent {
    /// The expired visits of one person under one visitor id.
    Visitor(VisitorHistory),
    /// The attributes of an order whose visit has expired.
    Order(OrderAttributes),
}

/// The history of one person under one visitor id, up to a time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VisitorHistory {
    /// The key of the user, if the visitor had one.
    pub user: Option<u64>,
    /// The link between the visitor and that user, if it has expired.
    pub link: Option<VisitorLink>,
    /// The last expired period in which the user had a shared device.
    pub sighting: Option<Sighting>,
    /// The times of the first and the last summarized event.
    pub period: Option<(i64, i64)>,
    /// The number of visits.
    pub visits: u32,
    /// The start and the source of the first visit. A source beyond the limit on values is `None`.
    pub first_visit: Option<(i64, Option<String>)>,
    /// The first purchase, or all purchases of a person without a visit, whose cohort is still open.
    pub purchases: Vec<ExpiredPurchase>,
    /// The latest visits, which attribution can still credit, in order.
    pub recent_visits: Vec<ExpiredVisit>,
}

/// The time of a purchase, and its amount in millionths if a cohort can still count it.
pub type ExpiredPurchase = (i64, Option<(CurrencyCode, i128)>);

/// The touches of an expired visit. [`campaign_field`](crate::block::campaign_field) reads their campaigns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpiredVisit {
    /// The time of the first event.
    pub start_ms: i64,
    /// The time of the last event.
    pub end_ms: i64,
    /// The visit's own campaign, or `None` if it was beyond the limit on values.
    pub campaign: Option<String>,
    /// The time and the campaign of each further click.
    pub clicks: Vec<(i64, String)>,
}

/// The values by which reports group and filter an order and its refunds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderAttributes {
    /// The output of [`SiteView::order_keys`].
    pub keys: Vec<u64>,
    /// The key of the buyer, if that is a user.
    pub user: Option<u64>,
    /// The names of fields with their values. An empty value is omitted, and one beyond the limit on values is `None`.
    pub values: Vec<(String, Option<String>)>,
}

impl Summary {
    /// Returns the event that stores the summary.
    #[must_use]
    pub fn to_event(&self) -> Event {
        let content =
            serde_json::to_string(&self.content).expect("a summary serializes into memory");
        Event {
            id: EventId(xxh3_128(&pack_plain(self))),
            visitor: VisitorId(self.visitor),
            visitor_previous: None,
            user_id: self.user_id.as_deref().map(Text::from),
            name: Text::from_static("summary"),
            time: Some(UnixMillis(self.needed_until_ms)),
            page: Text::default(),
            hostname: Text::default(),
            client: Arc::default(),
            geo: Arc::default(),
            acquisition: Arc::default(),
            properties: Vec::new(),
            revenue: None,
            extras: Some(content.into()),
            scroll_depth: None,
            engaged_ms: 0,
            flags: EventFlags(EventFlags::SUMMARY),
            dropped: None,
        }
    }

    /// Reads the output of [`Self::to_event`]. Returns `None` if it is invalid.
    pub(crate) fn from_event(
        event: &StoredEvent,
        time_ms: i64,
        tables: BatchTables<'_>,
    ) -> Option<Self> {
        let text = |plus_one: u32| tables.original_text(plus_one.checked_sub(1)?);
        Some(Self {
            visitor: event.visitor,
            user_id: text(event.user_id_plus_one)
                .map(|id| String::from_utf8_lossy(id).into_owned()),
            needed_until_ms: time_ms,
            content: serde_json::from_slice(text(event.extras_plus_one)?).ok()?,
        })
    }

    /// Returns the history, unless this is the summary of an order.
    #[must_use]
    pub const fn history(&self) -> Option<&VisitorHistory> {
        match &self.content {
            SummaryContent::Visitor(history) => Some(history),
            SummaryContent::Order(_) => None,
        }
    }

    /// Returns the key of the user whom the summary describes.
    #[must_use]
    pub const fn user(&self) -> Option<u64> {
        match &self.content {
            SummaryContent::Visitor(history) => history.user,
            SummaryContent::Order(order) => order.user,
        }
    }

    fn row_keys(&self) -> &[u64] {
        match &self.content {
            SummaryContent::Visitor(_) => std::slice::from_ref(&self.visitor),
            SummaryContent::Order(order) => &order.keys,
        }
    }
}

impl Ledger {
    /// Stores a summary in place of an earlier one about the same subject.
    pub(crate) fn add_summary(
        &mut self,
        summary: &Summary,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        let subject = |it: &Summary| it.history().map(|history| history.user);
        // A spool can deliver an earlier summary after a later one.
        let version = |it: &Summary| {
            (
                it.history().and_then(|history| history.period),
                it.needed_until_ms,
            )
        };
        self.restart_link_changes();
        for key in summary.row_keys() {
            let row = self.summaries.get_mut(SiteRow::Summaries(*key), rows)?;
            let position = row.partition_point(|known| subject(known) < subject(summary));
            match row
                .get_mut(position)
                .filter(|known| subject(known) == subject(summary))
            {
                Some(known) if version(known) > version(summary) => {}
                Some(known) => known.clone_from(summary),
                None => row.insert(position, summary.clone()),
            }
        }
        Ok(())
    }

    /// Removes the summaries that match a predicate.
    pub(crate) fn remove_summaries(
        &mut self,
        rows: &dyn RowReader,
        is_removed: impl Fn(&Summary) -> bool,
    ) -> Result<(), StateError> {
        let mut affected = Vec::new();
        self.summaries
            .for_each(SUMMARY_ROWS, rows, &mut |row, summaries| {
                affected.extend(summaries.iter().any(&is_removed).then_some(row));
                ControlFlow::Continue(())
            })?;
        self.restart_link_changes();
        for row in affected {
            self.summaries
                .get_mut(row, rows)?
                .retain(|it| !is_removed(it));
        }
        Ok(())
    }
}

impl SiteView {
    /// Visits the summaries of visitors, in no particular order, until `each` breaks.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn for_each_history(
        &self,
        rows: &dyn RowReader,
        each: &mut dyn FnMut(&Summary, &VisitorHistory) -> ControlFlow<()>,
    ) -> Result<(), StateError> {
        self.ledger
            .summaries
            .for_each(SUMMARY_ROWS, rows, &mut |_, summaries| {
                let mut histories = summaries.iter().filter_map(|it| Some((it, it.history()?)));
                histories.try_for_each(|(summary, history)| each(summary, history))
            })
    }

    /// Returns the summary of an order's expired visit.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn order_summary(
        &self,
        order_id: &str,
        rows: &dyn RowReader,
    ) -> Result<Option<Summary>, StateError> {
        let row = SiteRow::Summaries(key_of(order_id.as_bytes()));
        let summaries = self.ledger.summaries.get(row, rows)?;
        Ok(summaries.iter().find(|it| it.history().is_none()).cloned())
    }

    /// Returns the keys of all ids that the refunds of an order can have once it has expired.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn order_keys(&self, order_id: &str, rows: &dyn RowReader) -> Result<Vec<u64>, StateError> {
        let (key, order) = self.ledger.find_order(order_id, rows)?;
        let expired = expired_id(key);
        let ids = order
            .ids()
            .chain([&expired])
            .map(|id| key_of(id.as_bytes()));
        Ok(ids.filter(|other| *other != key).chain([key]).collect())
    }
}
