//! Assigns a visit number and a first source to each segment of a window. The results for joined blocks are cached, because later
//! visits do not change them.

use std::sync::Arc;

use hashbrown::HashMap;
use ringtail_analytics::{
    NO_VALUE, REMAINDER, ValueId,
    block::{BlockSegment, ColumnSet, VisitBlock},
};
use ringtail_proto::{Reservation, Text, UnixMillis};

use super::History;
use crate::{
    ScanError, ScanSource, UserLinks,
    cache::{Derived, DerivedKey, ENTRY_BYTES},
    refs::ValueRef,
    site_visits::{SiteVisits, row_error_for},
    windows::has_hour_in,
};

const PEOPLE_PER_BATCH: usize = 128;
/// The approximate memory of a history in a dictionary.
const HISTORY_BYTES: usize = 80;
/// Marks a segment whose history each query must find itself.
const NOT_CACHED: ValueId = REMAINDER;

/// The histories of the segments of a joined block.
struct BlockHistories {
    ids: Vec<ValueId>,
    /// The texts of the ids, shared by all blocks that were numbered in one window.
    dictionary: Arc<(Arc<VisitBlock>, Reservation)>,
    memory: Reservation,
}

impl Derived for BlockHistories {
    fn reserved_bytes(&self) -> usize {
        self.memory.bytes()
    }
}

/// A segment of a window, with its person.
struct PersonSegment {
    person: u64,
    is_user: bool,
    /// The start of the run, and the visitor to whom it is attributed.
    run: (i64, u64),
    block: u32,
    number: u32,
}

impl PersonSegment {
    fn new(links: &UserLinks, segment: &BlockSegment, block: usize, number: usize) -> Self {
        let user = links.user(segment);
        Self {
            person: user.unwrap_or(segment.owner()),
            is_user: user.is_some(),
            run: (segment.run.0, segment.visitor),
            block: block as u32,
            number: number as u32,
        }
    }
}

impl History {
    /// Adds the histories of its visits to a window. A visitor with neither a lasting id nor a user has none.
    pub(crate) fn number_visits(
        &self,
        window: &mut SiteVisits,
        links: &UserLinks,
        source: &ScanSource<'_>,
    ) -> Result<(), ScanError> {
        let count = window.segment_count();
        window.memory.grow(count * size_of::<ValueRef>())?;
        let _memory = source.reserve(count * size_of::<PersonSegment>())?;
        let (blocks, own_dictionary) = (window.blocks.clone(), window.blocks.len() as u32);
        let (mut dictionaries, mut pending, mut keys_to_insert) =
            (Vec::new(), Vec::with_capacity(count), Vec::new());
        for (index, block) in blocks.iter().enumerate() {
            block
                .unpack(&ColumnSet::default())
                .map_err(row_error_for(block))?;
            let key = self.cache_key(block, source);
            let cached = key
                .clone()
                .and_then(|key| source.get_cached::<BlockHistories>(key));
            let key = key.filter(|_| {
                cached.is_none() && self.index.has_everyone && has_hour_in(block, &window.range)
            });
            let dictionary = cached.as_ref().map_or(0, |it| {
                position_or_push(&mut dictionaries, &it.dictionary.0)
            });
            let ids = cached.as_ref().map_or(&[][..], |it| &it.ids);
            let histories = block
                .segments()
                .iter()
                .enumerate()
                .map(|(number, segment)| match ids.get(number) {
                    Some(&id) if id != NOT_CACHED && !self.changed.contains(&segment.owner()) => {
                        ValueRef {
                            block: own_dictionary + 1 + dictionary,
                            id,
                        }
                    }
                    _ => {
                        if key.is_some() || window.is_needed(index, segment) {
                            pending.push(PersonSegment::new(links, segment, index, number));
                        }
                        ValueRef {
                            block: own_dictionary,
                            id: NO_VALUE,
                        }
                    }
                });
            let histories = histories.collect();
            window.histories.push(histories);
            keys_to_insert.push(key);
        }
        let (texts, is_folded) = self.assign_history_ids(window, links, pending, source)?;
        let memory = source.reserve(texts.len() * HISTORY_BYTES)?;
        // The window and the cache each hold the dictionary, and either can outlive the other.
        window.memory.grow(memory.bytes())?;
        let dictionary = Arc::new((Arc::new(VisitBlock::from_texts(texts)), memory));
        for ((key, block), histories) in keys_to_insert
            .into_iter()
            .zip(&blocks)
            .zip(&window.histories)
        {
            let ids =
                block
                    .segments()
                    .iter()
                    .zip(histories)
                    .map(|(segment, ValueRef { id, .. })| {
                        let is_uncacheable = self.changed.contains(&segment.owner())
                            || is_folded.get(*id as usize) == Some(&true);
                        if is_uncacheable { NOT_CACHED } else { *id }
                    });
            let insert = || {
                Ok(BlockHistories {
                    memory: source.reserve(ENTRY_BYTES + ids.len() * size_of::<ValueId>())?,
                    ids: ids.collect(),
                    dictionary: Arc::clone(&dictionary),
                })
            };
            // Without the memory for them, the next query numbers the block again.
            _ = key.map(|key| source.cached(key, insert));
        }
        window.blocks.push(Arc::clone(&dictionary.0));
        window.blocks.extend(dictionaries);
        Ok(())
    }

    fn cache_key(&self, block: &VisitBlock, source: &ScanSource<'_>) -> Option<DerivedKey> {
        let (checksum, links_version) = block.joined_checksum().zip(self.links_version)?;
        let version = source
            .view
            .version(UnixMillis(i64::MIN), UnixMillis(block.run_span.1 + 1));
        version
            .is_stored()
            .then_some(DerivedKey::VisitNumbers(checksum, version, links_version))
    }

    /// Sets the history ids of some segments. Returns the text of each id, which is a visit number, a space and the first source,
    /// and whether that source was folded into the remainder.
    fn assign_history_ids(
        &self,
        window: &mut SiteVisits,
        links: &UserLinks,
        segments: Vec<PersonSegment>,
        source: &ScanSource<'_>,
    ) -> Result<(Vec<Text>, Vec<bool>), ScanError> {
        let (mut texts, mut is_folded, mut ids) = (Vec::new(), Vec::new(), HashMap::new());
        self.for_each_history(links, segments, source, |segment, number, first_source| {
            let (block, position) = (segment.block as usize, segment.number as usize);
            // The index holds each source once, and its address is faster to hash than its text.
            let id = *ids
                .entry((number, first_source.map(std::ptr::from_ref)))
                .or_insert_with(|| {
                    texts.push(Text::from(format!(
                        "{number} {}",
                        source_label(first_source)
                    )));
                    is_folded.push(first_source.is_none());
                    (texts.len() - 1) as ValueId
                });
            if let Some(history) = window
                .histories
                .get_mut(block)
                .and_then(|it| it.get_mut(position))
            {
                history.id = id;
            }
            window.lacks_first_sources |= first_source.is_none()
                && window
                    .blocks
                    .get(block)
                    .and_then(|it| it.segments().get(position))
                    .is_some_and(|it| window.is_needed(block, it));
        })?;
        Ok((texts, is_folded))
    }

    /// Calls `each` with the visit number and the first source of every segment that has them.
    fn for_each_history(
        &self,
        links: &UserLinks,
        mut segments: Vec<PersonSegment>,
        source: &ScanSource<'_>,
        mut each: impl FnMut(&PersonSegment, u32, Option<&str>),
    ) -> Result<(), ScanError> {
        // Later visits change no number, unless a summary has counted them too.
        let until_ms = segments
            .iter()
            .map(|it| it.run.0)
            .fold(self.summarized_until_ms, i64::max);
        // The index has the same order.
        segments.sort_unstable_by_key(|it| it.person);
        for own in segments.chunk_by_mut(|one, other| one.person == other.person) {
            own.sort_unstable_by_key(|it| (it.is_user, it.run));
        }
        let mut people = segments
            .chunk_by(|one, other| (one.person, one.is_user) == (other.person, other.is_user))
            .filter_map(|own| Some((own.first()?, own)))
            .peekable();
        let (mut batch, mut visitors, mut runs) = (Vec::new(), Vec::new(), Vec::new());
        while people.peek().is_some() {
            source.check()?;
            visitors.clear();
            for (first, own) in people.by_ref().take(PEOPLE_PER_BATCH) {
                let start = visitors.len();
                if first.is_user {
                    visitors.extend(links.visitors_of(first.person))
                } else {
                    visitors.push(first.person)
                }
                batch.push((first, own, start..visitors.len()));
            }
            self.index.prefetch(&visitors, until_ms);
            for (
                &PersonSegment {
                    person, is_user, ..
                },
                own,
                positions,
            ) in batch.drain(..)
            {
                self.find_runs(
                    links,
                    is_user.then_some(person),
                    visitors.get(positions).unwrap_or_default(),
                    until_ms,
                    &mut runs,
                );
                let Some((mut number, first_source)) = self.count_before(person, &runs) else {
                    continue;
                };
                let mut own = own.iter().peekable();
                for (run, _) in &runs {
                    // An event without a visit has the history of the person's latest visit.
                    number += u32::from(run.is_attended());
                    let key = (run.run().0, run.visitor());
                    while let Some(segment) = own.next_if(|it| it.run <= key) {
                        if segment.run == key && number > 0 && (is_user || run.has_lasting_id()) {
                            each(segment, number, first_source);
                        }
                    }
                }
            }
        }
        Ok(())
    }
}

fn position_or_push(dictionaries: &mut Vec<Arc<VisitBlock>>, dictionary: &Arc<VisitBlock>) -> u32 {
    let position = dictionaries
        .iter()
        .rposition(|known| Arc::ptr_eq(known, dictionary));
    position.unwrap_or_else(|| {
        dictionaries.push(Arc::clone(dictionary));
        dictionaries.len() - 1
    }) as u32
}

/// Returns the label of a source. It is never empty, because an empty history field means "unknown".
fn source_label(source: Option<&str>) -> &str {
    match source {
        None => "(other)",
        Some("") => "Direct / None",
        Some(source) => source,
    }
}
