//! The place of each visit in its person's history: its number, and the source of the first visit.

use std::{
    ops::{ControlFlow, Range},
    sync::Arc,
};

use hashbrown::HashMap;
use ringtail_analytics::{
    ValueId,
    block::{ColumnSet, IdMap, IdSet, VisitBlock},
};
use ringtail_proto::{Reservation, Text};

use crate::{
    HistoryField, ScanError, ScanSource, UserLinks,
    site_visits::{SiteVisits, row_error_for},
    visit_index::{IndexedVisit, VisitIndex},
    windows::{BlockForm, Windows, overlaps},
};

/// The approximate memory that the summarized visits of one visitor take.
const SUMMARY_BYTES: usize = 160;
const PEOPLE_PER_CHECK: usize = 256;

/// By the attributed visitor and the start of a run, an entry in a dictionary of histories. Each entry is a visit number,
/// a space and the first source.
pub(crate) type VisitNumbers = HashMap<(u64, i64), ValueId>;

/// A visit and its source.
type SourcedVisit<'a> = (IndexedVisit, Option<&'a str>);

/// All visits of a site's people.
pub(crate) struct History {
    links: Arc<UserLinks>,
    index: VisitIndex,
    summarized: IdMap<u64, Vec<SummarizedVisits>>,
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
        links: Arc<UserLinks>,
        periods: &[Range<i64>],
    ) -> Result<Self, ScanError> {
        let (mut summarized, memory, mut reserved) =
            (IdMap::<_, Vec<_>>::default(), source.reserve(0)?, Ok(()));
        source
            .view
            .for_each_history(source.rows, &mut |summary, history| {
                if let Some((period, first)) = history.period.zip(history.first_visit.clone())
                    && history.visits > 0
                {
                    let known = summarized
                        .entry(links.person_of(summary.visitor, history))
                        .or_insert_with(|| Vec::with_capacity(1));
                    known.push(SummarizedVisits {
                        visitor: summary.visitor,
                        period,
                        count: history.visits,
                        first,
                    });
                    reserved = memory.grow(SUMMARY_BYTES);
                }
                reserved.map_or(ControlFlow::Break(()), ControlFlow::Continue)
            })?;
        reserved?;
        let index = VisitIndex::load(source, &links, || {
            let (mut people, memory) = (IdSet::default(), source.reserve(0)?);
            Windows::new(
                source,
                periods,
                BlockForm::Visits {
                    with_descriptions: false,
                },
            )
            .for_each(|plan| {
                let window = SiteVisits::load(source, plan, None, None)?;
                people.extend(
                    people_in(&window, &links)?
                        .into_iter()
                        .map(|(person, _)| person),
                );
                Ok(memory.resize(people.capacity() * size_of::<u64>())?)
            })?;
            Ok(people)
        })?;
        Ok(Self {
            links,
            index,
            summarized,
            _memory: memory,
        })
    }

    /// Adds the histories of its visits to a window. A visitor with neither a lasting id nor a user has none.
    pub(crate) fn number_visits(
        &self,
        window: &mut SiteVisits,
        source: &ScanSource<'_>,
    ) -> Result<(), ScanError> {
        let people = people_in(window, &self.links)?;
        let (mut numbers, mut texts, mut entries) = (
            VisitNumbers::with_capacity(people.len()),
            Vec::new(),
            HashMap::new(),
        );
        let mut runs = Vec::new();
        for (position, (person, is_user)) in people.iter().copied().enumerate() {
            if position % PEOPLE_PER_CHECK == 0 {
                source.check()?;
                let next = people.iter().skip(position).take(PEOPLE_PER_CHECK);
                let users = next
                    .clone()
                    .filter(|(_, is_user)| *is_user)
                    .flat_map(|(user, _)| self.links.visitors_of(*user));
                self.index.prefetch(&Vec::from_iter(
                    next.map(|(person, _)| *person).chain(users),
                ));
            }
            self.find_runs(person, is_user, &mut runs);
            let Some((mut number, first_source)) = self.count_before(person, &runs) else {
                continue;
            };
            for (run, _) in &runs {
                // An event without a visit has the history of the person's latest visit.
                number += u32::from(run.has(IndexedVisit::ATTENDED));
                let is_in_window = overlaps(run.run(), &window.range) || run.run_ms == u32::MAX;
                if number > 0 && is_in_window && (is_user || run.has(IndexedVisit::LASTING_ID)) {
                    let entry = entries.entry((number, first_source)).or_insert_with(|| {
                        texts.push(Text::from(format!(
                            "{number} {}",
                            source_label(first_source)
                        )));
                        (texts.len() - 1) as ValueId
                    });
                    numbers.insert((run.visitor(), run.run_first_ms), *entry);
                }
            }
        }
        window.lacks_first_sources = entries.keys().any(|(_, source)| source.is_none());
        window.histories = numbers;
        window.blocks.push(Arc::new(VisitBlock::from_texts(texts)));
        Ok(())
    }

    /// Replaces the contents of `runs` with the first visit of each of a person's runs, in order.
    fn find_runs<'a>(&'a self, person: u64, is_user: bool, runs: &mut Vec<SourcedVisit<'a>>) {
        runs.clear();
        if is_user {
            for visitor in self.links.visitors_of(person) {
                let is_shared = self.links.is_shared(visitor);
                self.index.for_each_visit(visitor, |visit, source| {
                    runs.extend(
                        (!is_shared || self.links.user_at(visitor, visit.run()) == Some(person))
                            .then_some((*visit, source)),
                    );
                });
            }
        } else {
            self.index
                .for_each_visit(person, |visit, source| runs.push((*visit, source)));
        }
        // The stable sort merges the sorted runs of the visitors.
        runs.sort_by_key(|(it, source)| {
            (
                it.run_first_ms,
                it.visitor(),
                !it.has(IndexedVisit::ATTENDED),
                it.has(IndexedVisit::CONTINUES_RUN),
                *source,
            )
        });
        runs.dedup_by_key(|(it, _)| (it.run_first_ms, it.visitor()));
    }

    /// Returns the number of a person's visits that only summaries have, and the source of the first of all visits.
    fn count_before<'a>(
        &'a self,
        person: u64,
        runs: &[SourcedVisit<'a>],
    ) -> Option<(u32, Option<&'a str>)> {
        let summarized = self.summarized.get(&person).map_or(&[][..], Vec::as_slice);
        let stored = runs.iter().filter(|(it, _)| it.has(IndexedVisit::ATTENDED));
        let first_stored = stored
            .clone()
            .next()
            .map(|(it, source)| (it.run_first_ms, *source));
        let firsts = summarized
            .iter()
            .map(|it| (it.first.0, it.first.1.as_deref()))
            .chain(first_stored);
        let (_, first_source) = firsts.min_by_key(|(start_ms, _)| *start_ms)?;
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

/// Returns each person of a window once, with whether the person is a user. Their order is that of the index.
fn people_in(window: &SiteVisits, links: &UserLinks) -> Result<Vec<(u64, bool)>, ScanError> {
    let mut people = Vec::new();
    for (index, block) in window.blocks.iter().enumerate() {
        block
            .unpack(&ColumnSet::default())
            .map_err(row_error_for(block))?;
        let segments = block
            .segments()
            .iter()
            .filter(|segment| window.is_needed(index, segment));
        people.extend(segments.map(|segment| {
            links
                .user(segment)
                .map_or((segment.owner(), false), |user| (user, true))
        }));
    }
    people.sort_unstable();
    people.dedup();
    Ok(people)
}

/// Returns the label of a source. It is never empty, because an empty history field means "unknown".
fn source_label(source: Option<&str>) -> &str {
    match source {
        None => "(other)",
        Some("") => "Direct / None",
        Some(source) => source,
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
