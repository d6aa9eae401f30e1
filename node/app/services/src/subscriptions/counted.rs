//! Adds to exported events the name, the visitor, the person and the revenue under which reports count them.

use std::{collections::HashMap, sync::Arc};

use ringtail_analytics::{
    CopyStatus, HourVisits, LinkReach, ReportingCurrency, SiteView, StateError, VisitFinder,
};
use ringtail_history::HistoryError;
use ringtail_metadata::MetadataView;
use ringtail_partition::{PartitionError, Partitions, SiteMachineError, ViewAt};
use ringtail_proto::{EventRole, HourStart, SiteId, UnixMillis, VisitorId, wire::v1};
use ringtail_query::{QueryError, ReportEngine};
use ringtail_scan::{Identity, LinkSource, ScanError, UserLinks};
use tokio::task::spawn_blocking;

use super::{
    SubscriptionService,
    event::{self, AMOUNT_DECIMALS, StoredFacts},
};
use crate::decimal::format_decimal;

/// The number of visit segments that are kept between batches, at about 130 bytes each.
const CACHED_SEGMENTS_MAX: usize = 256 << 10;

/// Looks up the events of one export in their site's state.
pub(super) struct EventCounter {
    partitions: Arc<Partitions>,
    metadata_view: Arc<MetadataView>,
    site: SiteId,
    hours: HashMap<HourStart, Arc<HourVisits>>,
    engine: Arc<ReportEngine>,
    /// All links of a site without a link index.
    links: Option<Arc<UserLinks>>,
    /// Set if those links exceed the memory for queries. `counted_person` then stays empty.
    has_too_many_links: bool,
}

impl EventCounter {
    pub(super) fn new(subscriptions: &SubscriptionService, site: SiteId) -> Self {
        Self {
            partitions: Arc::clone(&subscriptions.partitions),
            metadata_view: Arc::clone(&subscriptions.metadata_view),
            site,
            hours: HashMap::new(),
            engine: Arc::clone(&subscriptions.engine),
            links: None,
            has_too_many_links: false,
        }
    }

    /// Drops the data that the next batch can load again, so that a stalled reader takes no memory from queries.
    pub(super) fn release_caches(&mut self) {
        self.hours.clear();
        self.links = None;
    }

    /// Returns links that cover some ids.
    async fn links_of(
        &mut self,
        snapshot: ViewAt<SiteView>,
        ids: Vec<u64>,
    ) -> Result<Option<Arc<UserLinks>>, HistoryError> {
        if self.links.is_some() || self.has_too_many_links {
            return Ok(self.links.clone());
        }
        let engine = Arc::clone(&self.engine);
        let loaded = spawn_blocking(move || {
            let (view, rows) = (&snapshot.view, &snapshot.reader);
            let Some(index) = view.link_index(rows)? else {
                return Ok((engine.links_for_export(view, rows)?, true));
            };
            let source = LinkSource {
                view,
                rows,
                memory: engine.memory(),
                is_cancelled: &|| false,
            };
            match source.look_up(&index, ids, LinkReach::Users) {
                Ok(links) => Ok((Some(links), false)),
                Err(ScanError::Rows(error)) => Err(error.into()),
                Err(_) => Err(QueryError::MemoryInUse),
            }
        });
        let loaded = loaded.await.map_err(|_| HistoryError::Stopping)?;
        let (links, has_everyone) = loaded.map_err(|error| HistoryError::UserLinksUnavailable {
            message: error.to_string(),
        })?;
        let links = links.map(Arc::new);
        if has_everyone {
            (self.links, self.has_too_many_links) = (links.clone(), links.is_none());
        }
        Ok(links)
    }

    /// Returns the events with their `counted_` fields.
    pub(super) async fn annotate(
        &mut self,
        mut events: Vec<v1::SubscribedEvent>,
        facts: Vec<StoredFacts>,
    ) -> Result<Vec<v1::SubscribedEvent>, HistoryError> {
        let site = self.metadata_view.serving(self.site);
        let snapshot: ViewAt<SiteView> = self.partitions.view(site).await?;
        let code = self
            .metadata_view
            .site(self.site)
            .and_then(|site| site.config.reporting_currency());
        let target = code.map(|code| ReportingCurrency {
            code,
            rates: self.metadata_view.exchange_rates(),
        });
        let mut hours = std::mem::take(&mut self.hours);

        let annotated = spawn_blocking(move || {
            let mut finder = VisitFinder::new(&snapshot.view, |hour| {
                if let Some(visits) = hours.get(&hour) {
                    return Ok(Arc::clone(visits));
                }
                if hours.len() > 2
                    && hours
                        .values()
                        .map(|it| it.segment_count() + 100)
                        .sum::<usize>()
                        > CACHED_SEGMENTS_MAX
                {
                    hours.clear();
                }
                let visits = Arc::new(snapshot.view.hour_visits(hour, &snapshot.reader)?);
                hours.insert(hour, Arc::clone(&visits));
                Ok(visits)
            });
            let mut identities = vec![None; events.len()];
            for ((event, facts), identity) in events.iter_mut().zip(facts).zip(&mut identities) {
                let role = event::classify(event, snapshot.view.flags_of(facts.flags));
                if role.is_counted() && event.name != "engagement" {
                    let visit =
                        finder.find(VisitorId(event.visitor), UnixMillis(event.time_unix_ms))?;
                    *identity = Some(Identity::of_event(
                        &event.user_id,
                        event.visitor,
                        event.time_unix_ms,
                        visit.as_ref(),
                    ));
                    event.counted_visitor =
                        visit.map_or(Some(event.visitor), |visit| Some(visit.visitor?.0));
                    set_name_and_revenue(event, &facts, role, &snapshot, target.as_ref())?;
                }
            }
            drop(finder);
            Ok::<_, ScanError>((events, identities, hours, snapshot))
        });
        let (mut events, identities, hours, snapshot) = annotated
            .await
            .map_err(|_| HistoryError::Stopping)?
            .map_err(|error| {
                let error = SiteMachineError::Damaged {
                    message: error.to_string(),
                }
                .into();
                PartitionError::Site { site, error }
            })?;
        self.hours = hours;
        let ids = identities.iter().flatten().map(Identity::id).collect();
        if let Some(links) = self.links_of(snapshot, ids).await? {
            for (event, identity) in events.iter_mut().zip(identities) {
                event.counted_person = identity.map(|it| it.person(&links));
            }
        }
        Ok(events)
    }
}

fn set_name_and_revenue(
    event: &mut v1::SubscribedEvent,
    facts: &StoredFacts,
    role: EventRole,
    snapshot: &ViewAt<SiteView>,
    target: Option<&ReportingCurrency>,
) -> Result<(), StateError> {
    let time = UnixMillis(event.time_unix_ms);
    let status = match role {
        EventRole::Order => snapshot.view.copy_status(
            &event.order_id,
            &event.name,
            facts.id,
            time,
            &snapshot.reader,
        )?,
        EventRole::Mention => Some(CopyStatus::OtherName),
        EventRole::Plain if facts.has_guessable_id => {
            snapshot
                .view
                .plain_sale_status(facts.id, facts.flags, time, &snapshot.reader)?
        }
        _ => None,
    };
    let name = status
        .as_ref()
        .and_then(CopyStatus::name)
        .filter(|_| event.name != "pageview");
    name.unwrap_or(&event.name)
        .clone_into(&mut event.counted_name);
    let amount = match status {
        Some(CopyStatus::Order(order)) => order.reported_amount(target),
        Some(_) => None,
        None => facts.amount.map(|amount| {
            target.map_or(amount, |target| {
                target.convert(amount, facts.rate.as_ref(), time)
            })
        }),
    };
    event.counted_revenue = amount.map(|(currency, micros)| v1::Revenue {
        amount: format_decimal(micros, AMOUNT_DECIMALS),
        currency: currency.to_string(),
        rate: String::new(),
    });
    Ok(())
}
