//! The place of each visit in its person's history: its number, and the source of the first visit.

mod window;

use std::ops::Range;

use ringtail_analytics::{
    DAY_MS, LinkReach,
    block::{IdMap, IdSet},
};
use ringtail_proto::{LogIndex, Reservation};

use crate::{
    HistoryField, ScanError, ScanSource, SiteLinks, UserLinks,
    visit_index::{IndexedVisit, VisitIndex},
    windows::overlaps,
};

/// The approximate memory that the summarized visits of one visitor take.
const SUMMARY_BYTES: usize = 160;

/// All visits of a site's people.
pub(crate) struct History {
    pub(crate) index: VisitIndex,
    /// See [`UserLinks::base_version`]. It is `None` if each window looks up its own links.
    links_version: Option<LogIndex>,
    /// See [`UserLinks::changed_visitors`].
    changed: IdSet<u64>,
    summarized: IdMap<u64, Vec<SummarizedVisits>>,
    /// The time of the last summarized event.
    summarized_until_ms: i64,
    _memory: Reservation,
}

/// The visits of one person under one visitor id that a summary covers. The last ones may still be stored too.
struct SummarizedVisits {
    visitor: u64,
    period: (i64, i64),
    count: u32,
    /// The start and the source of the first visit.
    first: (i64, Option<String>),
}

impl History {
    /// Loads at least the visits of the people who are active in some periods.
    pub(crate) fn load(
        source: &ScanSource<'_>,
        links: &SiteLinks,
        periods: &[Range<i64>],
    ) -> Result<Self, ScanError> {
        // The visit numbers of a block can be cached only under a version of all links.
        let all = links.try_load_all(source)?;
        let (mut summarized, memory) = (IdMap::<_, Vec<_>>::default(), source.reserve(0)?);
        links.for_each_history(source, |person, summary, history| {
            if let Some((period, first)) = history.period.zip(history.first_visit.clone())
                && history.visits > 0
            {
                let known = summarized
                    .entry(person)
                    .or_insert_with(|| Vec::with_capacity(1));
                known.push(SummarizedVisits {
                    visitor: summary.visitor,
                    period,
                    count: history.visits,
                    first,
                });
                memory.grow(SUMMARY_BYTES)?;
            }
            Ok(())
        })?;
        let index = VisitIndex::load(source, |filter| {
            periods.iter().try_for_each(|period| {
                // A visit can overlap a short period without having an event in it.
                let around = period.start.saturating_sub(DAY_MS)..period.end;
                source.for_each_visitor_list(&around, |list| {
                    let entries = list.entries.iter().filter(|it| overlaps(it.run(), period));
                    let links = links.of(
                        source,
                        entries.clone().map(|it| it.owner),
                        LinkReach::Devices,
                    )?;
                    for entry in entries {
                        filter.add(entry.owner);
                        links
                            .users_of(entry.owner)
                            .for_each(|user| filter.add_person(user, &links));
                    }
                    Ok(())
                })
            })
        })?;
        Ok(Self {
            changed: all.map(|it| it.changed_visitors()).unwrap_or_default(),
            links_version: all.map(|it| it.base_version()),
            index,
            summarized_until_ms: summarized
                .values()
                .flatten()
                .map(|it| it.period.1)
                .fold(i64::MIN, i64::max),
            summarized,
            _memory: memory,
        })
    }

    /// Replaces the contents of `runs` with the first visit of each run of a person's visitors, in order. It omits the runs that begin after `until_ms`.
    fn find_runs<'a>(
        &'a self,
        links: &UserLinks,
        user: Option<u64>,
        visitors: &[u64],
        until_ms: i64,
        runs: &mut Vec<IndexedVisit<'a>>,
    ) {
        self.index.find_visits(visitors, until_ms, runs);
        if user.is_some() && visitors.iter().any(|it| links.is_shared(*it)) {
            runs.retain(|(it, _)| links.user_at(it.owner, it.run()) == user);
        }
        runs.dedup_by(|later, first| {
            let is_same_run =
                (later.0.run().0, later.0.visitor()) == (first.0.run().0, first.0.visitor());
            if is_same_run && later.0.is_attended() && !first.0.is_attended() {
                *first = *later;
            }
            is_same_run
        });
    }

    /// Returns the number of a person's visits that only summaries have, and the source of the first of all visits.
    fn count_before<'a>(
        &'a self,
        person: u64,
        runs: &[IndexedVisit<'a>],
    ) -> Option<(u32, Option<&'a str>)> {
        let summarized = self.summarized.get(&person).map_or(&[][..], Vec::as_slice);
        let stored = runs.iter().filter(|(it, _)| it.is_attended());
        let first_stored = stored
            .clone()
            .next()
            .map(|(it, source)| (it.run().0, *source));
        let firsts = summarized
            .iter()
            .map(|it| (it.first.0, it.first.1.as_deref()))
            .chain(first_stored);
        let (_, first_source) = firsts.min_by_key(|(start_ms, _)| *start_ms)?;
        if summarized.is_empty() {
            return Some((0, first_source));
        }
        let counted_twice = stored.filter(|(run, _)| {
            summarized.iter().any(|it| {
                it.visitor == run.visitor() && overlaps(run.run(), &(it.period.0..it.period.1 + 1))
            })
        });
        let count: u32 = summarized.iter().map(|it| it.count).sum();
        Some((
            count.saturating_sub(counted_twice.count() as u32),
            first_source,
        ))
    }
}

/// Returns one field of an entry in the dictionary of histories.
pub(crate) fn history_field(entry: &str, field: HistoryField) -> &str {
    match (entry.split_once(' '), field) {
        (None, _) => "",
        (Some(("1", _)), HistoryField::VisitorType) => "new",
        (Some(_), HistoryField::VisitorType) => "returning",
        (Some((number, _)), HistoryField::VisitNumber) => number,
        (Some((_, source)), HistoryField::FirstSource) => source,
    }
}
