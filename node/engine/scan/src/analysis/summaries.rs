//! The summaries of visits that are about to expire. Only the people who are active on a kept day get one.

use std::{collections::BTreeMap, ops::Range};

use ringtail_analytics::{
    DAY_MS, Dimension, ExpiredPurchase, ExpiredVisit, Link, LinkReach, REMAINDER, Summary,
    SummaryContent, VisitorHistory,
    block::{
        Attribute, CAMPAIGN_DIMENSIONS, IdMap, IdSet, VisitorLink, campaign_field, campaign_text,
    },
};

use super::{
    analyzer::Analyzer,
    attribution::{AttributionQuery, campaign_clicks},
    bins::bin_of,
    conversions::ConversionReader,
    visit::{ALL_TIME, Visit},
    window::Window,
};
use crate::{Field, Filter, ScanError};

/// How long after their expiry visits remain touches for attribution.
const TOUCH_MS_MAX: i64 = AttributionQuery::LOOKBACK_DAYS_MAX as i64 * DAY_MS;
/// The longest time until a summary is renewed. The archive keeps a replaced summary for this long.
const RENEWAL_MS: i64 = 30 * DAY_MS;
/// The maximum size of the touches in one summary. The earliest ones are dropped.
const TOUCH_BYTES_MAX: usize = 128 << 10;
/// The approximate size of a touch without its campaign.
const TOUCH_BYTES: usize = 100;
/// The maximum number of purchases in one summary.
const PURCHASES_MAX: usize = 1_000;
/// The approximate memory of a summary without its touches and purchases.
const SUMMARY_BYTES: usize = 500;
/// The approximate memory of a person's last activity.
const ACTIVITY_BYTES: usize = 40;
/// A batch of lookups has one link for this many bytes of the memory for queries.
const BUDGET_BYTES_PER_LINK: usize = 4_096;

/// A visitor id and the key of one of its users.
type HistoryKey = (u64, Option<u64>);
/// Histories, each with its person.
type Histories = BTreeMap<HistoryKey, (u64, VisitorHistory)>;
/// The time of each person's last activity.
type LastActivity = IdMap<u64, i64>;

/// The parts of an expiring visit that a summary keeps.
struct ExpiringVisit {
    key: HistoryKey,
    touches: ExpiredVisit,
    is_attended: bool,
    /// Visits are numbered by their runs, and a run of more than a day has several visits.
    begins_run: bool,
    purchases: Vec<ExpiredPurchase>,
}

impl Analyzer<'_> {
    /// Returns the summaries that must be stored before the visits that end before a time expire. New ones lack their user ids.
    pub fn summarize_visits(&self, before_ms: i64) -> Result<Vec<Summary>, ScanError> {
        let mut summaries = Vec::new();
        self.in_passes(1, |bins| {
            summaries.extend(self.summarize_people(bins, before_ms)?);
            // The result is not counted, because further passes cannot shrink it and a refusal would lose the history.
            self.kept.shrink_to(0);
            Ok(())
        })?;
        Ok(summaries)
    }

    /// Like [`Self::summarize_visits`], for the people in some bins.
    fn summarize_people(
        &self,
        bins: &Range<usize>,
        before_ms: i64,
    ) -> Result<Vec<Summary>, ScanError> {
        let (mut stored, mut histories) = (BTreeMap::new(), Histories::new());
        self.people()?
            .links
            .for_each_history(self.source.scan, |person, summary, history| {
                if bins.contains(&bin_of(person)) {
                    self.kept.grow(2 * summary_bytes(history))?;
                    stored.insert((summary.visitor, history.user), summary.clone());
                    histories.insert((summary.visitor, history.user), (person, history.clone()));
                }
                Ok(())
            })?;
        let mut active = self.add_expiring_links(&mut histories, bins, before_ms)?;
        let people = histories.values().map(|(person, _)| *person);
        self.add_kept_activity(&mut active, people.collect(), bins, before_ms)?;

        let read = self.read_ranges(std::slice::from_ref(&(i64::MIN..before_ms)), |window| {
            read_expiring(window, &active, before_ms)
        })?;
        add_visits(&mut histories, read.into_iter().flatten().collect());
        let with_visits = histories.values().filter(|(_, history)| history.visits > 0);
        let with_visits = IdSet::from_iter(with_visits.map(|(person, _)| *person));

        let summaries =
            histories
                .into_iter()
                .filter_map(|(key @ (visitor, _), (person, mut history))| {
                    let known = stored.remove(&key);
                    let needed_until_ms = (before_ms + RENEWAL_MS).min(*active.get(&person)?);
                    trim(&mut history, with_visits.contains(&person), before_ms);
                    let is_current = known.as_ref().is_some_and(|it| {
                        it.needed_until_ms >= before_ms && it.history() == Some(&history)
                    });
                    (!is_current).then(|| Summary {
                        visitor,
                        user_id: known.and_then(|known| known.user_id),
                        needed_until_ms,
                        content: SummaryContent::Visitor(history),
                    })
                });
        Ok(summaries.collect())
    }

    /// Adds the links and sightings that expire, and returns the last activity of the users with a link that is kept.
    fn add_expiring_links(
        &self,
        histories: &mut Histories,
        bins: &Range<usize>,
        before_ms: i64,
    ) -> Result<LastActivity, ScanError> {
        let (view, rows) = (self.source.scan.view, self.source.scan.rows);
        let (mut active, mut batch) = (LastActivity::default(), Vec::new());
        let mut add = |batch: Vec<Link>| {
            let links =
                self.links_of(batch.iter().map(|(link, _)| link.visitor), LinkReach::Users)?;
            for (link, user) in batch {
                let (person, has_expired) =
                    (links.merged().current(user), link.last_ms < before_ms);
                if !bins.contains(&bin_of(person)) {
                    continue;
                }
                if !has_expired {
                    self.kept.grow(ACTIVITY_BYTES)?;
                    record_activity(&mut active, person, link.last_ms);
                }
                let was_shared = link.first_ms < before_ms && links.is_shared(link.visitor);
                if has_expired || was_shared {
                    self.kept.grow(SUMMARY_BYTES)?;
                    let history = history_mut(histories, (link.visitor, Some(user)), person);
                    // A link can be both in the user's row and in a summary, and the later version must win.
                    let is_outdated = |known: VisitorLink| {
                        known.last_ms < link.last_ms || known.is_of_buyer() && !link.is_of_buyer()
                    };
                    if has_expired && history.link.is_none_or(is_outdated) {
                        history.link = Some(link);
                    }
                    if was_shared {
                        let mut sightings = view.sightings(link.visitor, rows)?.into_iter();
                        history.sighting =
                            sightings.rfind(|it| it.user == user && it.last_ms < before_ms);
                    }
                }
            }
            self.check()
        };
        view.for_each_counted_link(rows, |_| true, &mut |link| {
            batch.push(link);
            if batch.len() > self.source.scan.cache.memory.bytes_max() / BUDGET_BYTES_PER_LINK {
                add(std::mem::take(&mut batch))
            } else {
                Ok(())
            }
        })?;
        add(batch)?;
        Ok(active)
    }

    /// Records the last kept visit of `people`, and of the people whose visits expire.
    fn add_kept_activity(
        &self,
        active: &mut LastActivity,
        mut people: IdSet<u64>,
        bins: &Range<usize>,
        before_ms: i64,
    ) -> Result<(), ScanError> {
        let expiring =
            self.last_activity(i64::MIN..before_ms, bins, &[Field::Revenue], |visit| {
                visit.is_identified()
            })?;
        people.extend(expiring.into_keys());
        // A daily visitor id recurs only in a visit that continues after midnight.
        let end_ms = if people.is_empty() {
            before_ms + 1
        } else {
            i64::MAX
        };
        let is_needed = |visit: &Visit<'_, '_>| {
            visit.key.start_ms < before_ms
                || visit.is_on_shared_device()
                || people.contains(&visit.person())
        };
        for (person, time_ms) in self.last_activity(before_ms..end_ms, bins, &[], is_needed)? {
            record_activity(active, person, time_ms);
        }
        Ok(())
    }

    /// Returns the end of each person's last selected visit in a period. `is_selected` may read the columns of `fields`.
    fn last_activity(
        &self,
        period: Range<i64>,
        bins: &Range<usize>,
        fields: &[Field],
        is_selected: impl Fn(&Visit<'_, '_>) -> bool + Sync,
    ) -> Result<LastActivity, ScanError> {
        let windows = self.read_ranges(&[period], |window| {
            let mut found = LastActivity::default();
            window.require_fields(fields);
            window.for_each_visit(|visit| {
                if is_selected(visit) {
                    let people = visit.sharing_users().into_iter().chain([visit.person()]);
                    for person in people.filter(|it| bins.contains(&bin_of(*it))) {
                        record_activity(&mut found, person, visit.end_ms());
                    }
                }
                Ok(())
            })?;
            self.track_memory(2 * found.len() * ACTIVITY_BYTES);
            Ok(found)
        })?;
        let mut all = LastActivity::default();
        for (person, time_ms) in windows.into_iter().flatten() {
            record_activity(&mut all, person, time_ms);
        }
        Ok(all)
    }
}

fn record_activity(active: &mut LastActivity, person: u64, time_ms: i64) {
    let last_ms = active.entry(person).or_insert(time_ms);
    *last_ms = time_ms.max(*last_ms);
}

fn history_mut(
    histories: &mut Histories,
    key @ (_, user): HistoryKey,
    person: u64,
) -> &mut VisitorHistory {
    let empty = || {
        (
            person,
            VisitorHistory {
                user,
                ..VisitorHistory::default()
            },
        )
    };
    &mut histories.entry(key).or_insert_with(empty).1
}

fn read_expiring(
    window: &mut Window<'_>,
    active: &LastActivity,
    before_ms: i64,
) -> Result<Vec<ExpiringVisit>, ScanError> {
    let mut reader = ConversionReader::new(window, &Filter::purchases());
    let (mut found, mut events) = (Vec::new(), Vec::new());
    window.for_each_visit(|visit| {
        let Some(first) = visit
            .segments
            .first()
            .filter(|_| visit.end_ms() < before_ms)
        else {
            return Ok(());
        };
        let (visitor, own_person) = (first.segment.owner(), visit.person());
        let purchases = reader.read(visit, &ALL_TIME)?;
        let by_buyer = reader.by_buyer(visit, &purchases)?;
        for (person, purchases) in by_buyer
            .into_iter()
            .filter(|(person, _)| active.contains_key(person))
        {
            let clicks = campaign_clicks(visit, &mut events)?.into_iter();
            let clicks = clicks.filter(|(time_ms, _)| visit.person_at(*time_ms) == person);
            found.push(ExpiringVisit {
                key: (visitor, (person != visitor).then_some(person)),
                touches: ExpiredVisit {
                    start_ms: visit.key.start_ms,
                    end_ms: visit.end_ms(),
                    campaign: own_campaign(visit),
                    clicks: clicks
                        .map(|(time_ms, campaign)| (time_ms, campaign.to_owned()))
                        .collect(),
                },
                is_attended: visit.attributes.is_attended,
                begins_run: person == own_person
                    && first.time_ms(first.segment.first) == first.segment.run.0,
                purchases: purchases
                    .iter()
                    .map(|it| (it.event.time_ms, it.amount))
                    .collect(),
            });
        }
        Ok(())
    })?;
    window.analyzer.track_memory(
        found
            .iter()
            .map(|it| SUMMARY_BYTES + touch_bytes(&it.touches))
            .sum(),
    );
    Ok(found)
}

fn own_campaign(visit: &Visit<'_, '_>) -> Option<String> {
    let own = visit.attributes.attribute(Attribute::Acquisition);
    let values = own.values(visit.blocks()).filter(|_| own.id != REMAINDER)?;
    let fields = CAMPAIGN_DIMENSIONS.map(|dimension| values.value(dimension, own.id));
    Some(campaign_text(
        fields.each_ref().map(|field| field.as_bytes()),
    ))
}

/// Adds the visits that no history has yet. An interrupted expiry may have summarized some of them.
fn add_visits(histories: &mut Histories, mut visits: Vec<ExpiringVisit>) {
    visits.retain(|visit| {
        // A login or an alias may have changed the key since then.
        let (visitor, user) = visit.key;
        let known = histories.range((visitor, None)..=(visitor, Some(u64::MAX)));
        known
            .filter(|(_, (person, _))| *person == user.unwrap_or(visitor))
            .filter_map(|(_, (_, it))| it.period)
            .all(|(_, last_ms)| last_ms < visit.touches.end_ms)
    });
    visits.sort_unstable_by_key(|visit| visit.touches.start_ms);
    for ExpiringVisit {
        key,
        touches,
        is_attended,
        begins_run,
        purchases,
    } in visits
    {
        let history = history_mut(histories, key, key.1.unwrap_or(key.0));
        let (_, last_ms) = history
            .period
            .get_or_insert((touches.start_ms, touches.end_ms));
        *last_ms = touches.end_ms.max(*last_ms);
        history.purchases.extend(purchases);
        if is_attended {
            history.visits = history.visits.saturating_add(begins_run.into());
            history.first_visit.get_or_insert_with(|| {
                let source = touches
                    .campaign
                    .as_deref()
                    .and_then(|it| campaign_field(it, Dimension::Source));
                (touches.start_ms, source.map(str::to_owned))
            });
            history.recent_visits.push(touches);
        }
    }
}

/// Drops the parts of a history that no report about the kept days reads.
fn trim(history: &mut VisitorHistory, has_visited: bool, before_ms: i64) {
    history.purchases.sort_unstable();
    history
        .purchases
        .truncate(if has_visited { 1 } else { PURCHASES_MAX });
    if let Some((_, amount)) = history.purchases.first_mut().filter(|_| has_visited) {
        *amount = None;
    }
    let mut bytes: usize = history.recent_visits.iter().map(touch_bytes).sum();
    history.recent_visits.retain(|visit| {
        let is_kept = bytes <= TOUCH_BYTES_MAX && visit.start_ms >= before_ms - TOUCH_MS_MAX;
        bytes -= touch_bytes(visit);
        is_kept
    });
}

fn summary_bytes(history: &VisitorHistory) -> usize {
    SUMMARY_BYTES
        + size_of_val(history.purchases.as_slice())
        + history.recent_visits.iter().map(touch_bytes).sum::<usize>()
}

fn touch_bytes(visit: &ExpiredVisit) -> usize {
    let clicks = visit
        .clicks
        .iter()
        .map(|(_, campaign)| TOUCH_BYTES + campaign.len());
    TOUCH_BYTES + visit.campaign.as_ref().map_or(0, String::len) + clicks.sum::<usize>()
}
