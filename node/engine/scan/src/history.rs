//! The place of each visit in its person's history: its number, and the source of the first visit.

use std::{
    ops::{ControlFlow, Range},
    sync::Arc,
};

use hashbrown::HashMap;
use ringtail_analytics::{
    NO_VALUE, ValueId,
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
const PEOPLE_PER_BATCH: usize = 128;

/// For each block and each of its segments, an entry in a dictionary of histories. Each entry is a visit number, a space and the
/// first source.
pub(crate) type VisitNumbers = Vec<Vec<ValueId>>;

/// A segment of a window, with its person.
struct PersonSegment {
    person: u64,
    is_user: bool,
    /// The start of the run, and the visitor to whom it is attributed.
    run: (i64, u64),
    block: u32,
    number: u32,
}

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
            Windows::new(source, periods, BlockForm::Joined).for_each(|plan| {
                let window = SiteVisits::load(source, plan, None, None)?;
                people.extend(
                    segments_by_person(&window, &links)?
                        .iter()
                        .map(|it| it.person),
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
        let count: usize = window.blocks.iter().map(|it| it.segment_count()).sum();
        let _memory =
            source.reserve(count * (size_of::<PersonSegment>() + size_of::<&[PersonSegment]>()))?;
        let segments = segments_by_person(window, &self.links)?;
        let mut numbers = Vec::from_iter(
            window
                .blocks
                .iter()
                .map(|it| vec![NO_VALUE; it.segments().len()]),
        );
        let (mut texts, mut entries, mut runs, mut owners) =
            (Vec::new(), HashMap::new(), Vec::new(), Vec::new());
        let people = Vec::from_iter(
            segments
                .chunk_by(|one, other| (one.person, one.is_user) == (other.person, other.is_user)),
        );
        for batch in people.chunks(PEOPLE_PER_BATCH) {
            source.check()?;
            owners.clear();
            for first in batch.iter().filter_map(|own| own.first()) {
                if first.is_user {
                    owners.extend(self.links.visitors_of(first.person));
                } else {
                    owners.push(first.person);
                }
            }
            self.index.prefetch(&owners);
            for own in batch {
                let Some(&PersonSegment {
                    person, is_user, ..
                }) = own.first()
                else {
                    continue;
                };
                self.find_runs(person, is_user, &mut runs);
                let Some((mut number, first_source)) = self.count_before(person, &runs) else {
                    continue;
                };
                let mut own = own.iter().peekable();
                for (run, _) in &runs {
                    // An event without a visit has the history of the person's latest visit.
                    number += u32::from(run.has(IndexedVisit::ATTENDED));
                    let (key, is_known) = (
                        (run.run_first_ms, run.visitor()),
                        number > 0 && (is_user || run.has(IndexedVisit::LASTING_ID)),
                    );
                    while let Some(segment) = own.next_if(|it| it.run <= key) {
                        let id = numbers
                            .get_mut(segment.block as usize)
                            .and_then(|ids| ids.get_mut(segment.number as usize));
                        if let Some(id) = id.filter(|_| is_known && segment.run == key) {
                            // The index holds each source once, and its address is faster to hash than its text.
                            *id = *entries
                                .entry((number, first_source.map(std::ptr::from_ref)))
                                .or_insert_with(|| {
                                    texts.push(Text::from(format!(
                                        "{number} {}",
                                        source_label(first_source)
                                    )));
                                    (texts.len() - 1) as ValueId
                                });
                        }
                    }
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

/// Returns the segments of a window by person, in the order of the index, and then by run.
fn segments_by_person(
    window: &SiteVisits,
    links: &UserLinks,
) -> Result<Vec<PersonSegment>, ScanError> {
    let mut found = Vec::with_capacity(window.blocks.iter().map(|it| it.segment_count()).sum());
    for (index, block) in window.blocks.iter().enumerate() {
        block
            .unpack(&ColumnSet::default())
            .map_err(row_error_for(block))?;
        let segments = (0..)
            .zip(block.segments())
            .filter(|(_, segment)| window.is_needed(index, segment));
        found.extend(segments.map(|(number, segment)| {
            let user = links.user(segment);
            PersonSegment {
                person: user.unwrap_or(segment.owner()),
                is_user: user.is_some(),
                run: (segment.run.0, segment.visitor),
                block: index as u32,
                number,
            }
        }));
    }
    found.sort_unstable_by_key(|it| it.person);
    for own in found.chunk_by_mut(|one, other| one.person == other.person) {
        own.sort_unstable_by_key(|it| (it.is_user, it.run));
    }
    Ok(found)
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
