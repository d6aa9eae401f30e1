//! From visits to numbers: what each metric means under filters and by several fields (`ops/docs/definitions.md`).

mod engagement;
mod entrance;

use std::{hint::black_box, ops::BitXor, sync::Arc};

use ringtail_proto::HourStart;

use crate::{Dimension, visit::derive::PartTotals, zone::HOUR_MS};

use super::{
    block::{ENGAGEMENT, PAGEVIEW, VisitBlock},
    condition::{Around, Condition, Passes, Sieved},
    event_set::EventSet,
    field::Field,
    goals::Goals,
    groups::{GroupList, Groups},
    names::Names,
    question::{Measure, Question, ScanError, ScanLimits, Scanned},
    rows::Rows,
    seen::{SeenEvent, SeenVisit},
    site_visits::damage_in,
    unlisted::UnlistedEvents,
    whole_visits::BlockPart,
};
use engagement::Reading;
use entrance::Entrances;

/// Counts the visits of a shard.
pub(super) struct Fold<'a> {
    question: &'a Question,
    blocks: &'a [Arc<VisitBlock>],
    /// By block, once it has come up: whether one of its hours lies in several buckets, or only in part in one.
    is_cut: Vec<Option<bool>>,
    goals: Goals,
    /// What decides on whole visits, and the rest of the filter.
    of_visits: Condition,
    of_events: Condition,
    groups: Groups,
    /// All events of a visit are in the same groups.
    shares_groups: bool,
    pages: Names,
    /// Pages of entry and exit are looked at.
    with_pages: bool,
    with_exits: bool,
    /// By the filter, too.
    tests_entries: bool,
    with_revenue: bool,
    entrances: Option<Entrances>,
    reading: Option<Reading>,
    /// No filter leaves events out.
    counts_all: bool,
    /// Sums alone do not answer it.
    needs_events: bool,
    /// Only the filter may look at single events: no group does, nor money or how they were read.
    counts_parts: bool,
    rows: Rows<'a>,
    unlisted_events: u64,
    last_unlisted_hour: Option<HourStart>,
    /// Scratch space: the events of a visit that pass, behind the positions of their parts.
    passing: Vec<(usize, EventSet)>,
}

impl<'a> Fold<'a> {
    pub(super) fn new(question: &'a Question, blocks: &'a [Arc<VisitBlock>]) -> Self {
        let goals = Goals::new(&question.goals);
        let shares_groups = !question.by.iter().any(Field::is_of_events);
        let needs_events = !shares_groups || question.filter.asks_for_events();
        let measures = [Measure::Revenue, Measure::Reading, Measure::EngagedVisits];
        let (of_visits, of_events) = question.filter.split();
        Self {
            is_cut: vec![None; blocks.len()],
            of_visits: Condition::new(&of_visits, &goals),
            of_events: Condition::new(&of_events, &goals),
            groups: Groups::new(&question.by, &goals),
            shares_groups,
            pages: Names::new(Field::Dimension(Dimension::Page), &goals),
            with_pages: question.looks_at_entries(),
            with_exits: question.by.iter().any(Field::is_of_exits)
                || question.filter.looks_at(Field::is_of_exits),
            tests_entries: question.filter.looks_at(Field::is_of_entries),
            with_revenue: question.wants(Measure::Revenue),
            entrances: Entrances::of(question),
            reading: question.wants(Measure::Reading).then(Reading::default),
            counts_all: !question.filter.looks_at(|_| true),
            needs_events,
            counts_parts: shares_groups && !measures.iter().any(|it| question.wants(*it)),
            rows: Rows::new(&question.buckets),
            question,
            blocks,
            goals,
            unlisted_events: 0,
            last_unlisted_hour: None,
            passing: Vec::new(),
        }
    }

    /// Unpacks what is looked at in a block, and tells what passes of each part.
    pub(super) fn sieve(&mut self, at: usize) -> Result<Vec<Passes>, ScanError> {
        let Some(block) = self.blocks.get(at) else {
            return Ok(Vec::new());
        };
        let wanted = self.question.columns(&block.span());
        block.unpack(&wanted).map_err(damage_in(block))?;
        let of_visits = self.of_visits.sieve(at, self.blocks, &mut self.goals);
        let of_events = self.of_events.sieve(at, self.blocks, &mut self.goals);
        let mut by_part = match of_visits.and(of_events, block.parts()) {
            Sieved::Alike(passes) => vec![passes; block.parts().len()],
            Sieved::ByPart(by_part) => by_part,
        };
        // The answer says how many events it could not look at.
        for part in block.parts_with_unlisted() {
            if let Some(passes) = by_part.get_mut(part) {
                *passes = Passes::Maybe;
            }
        }
        Ok(by_part)
    }

    /// Fails when a limit is reached.
    pub(super) fn check(&self, limits: &ScanLimits<'_>) -> Result<(), ScanError> {
        limits.check(self.rows.len())
    }

    /// Prepares for a block when it comes up first.
    #[inline(always)]
    fn open(&mut self, part: &BlockPart<'_>) {
        if let Some(is_cut @ None) = self.is_cut.get_mut(part.at as usize) {
            *is_cut = Some(self.question.cuts(&part.block.span()));
            if self.counts_all {
                self.groups.learn(part.at, self.blocks);
            }
        }
    }

    /// True when its hour lies in several buckets, or only in part in one.
    #[inline(always)]
    fn is_cut(&self, part: &BlockPart<'_>) -> bool {
        let start = part.time_ms(0);
        let is_hour_cut = || self.question.cuts(&(start..start + HOUR_MS));
        self.is_cut.get(part.at as usize) == Some(&Some(true))
            && (!part.block.is_joined() || is_hour_cut())
    }

    /// Brings parts, by block and number, into the processor's cache, then their events. Short loops fetch many side by side,
    /// where counting would wait for one after the other.
    pub(super) fn fetch(&self, places: impl Iterator<Item = (u32, u32)> + Clone) {
        let parts = places
            .filter_map(|(at, number)| BlockPart::new(at, self.blocks.get(at as usize)?, number));
        let fetched = parts
            .clone()
            .map(|part| part.part.events.0 ^ part.part.origin().unwrap_or_default());
        black_box(fetched.fold(0, BitXor::bitxor));
        let fetched = parts.map(|part| {
            let first = part.part.positions().start;
            let values = self.groups.column(part.at, self.blocks);
            let value = values.and_then(|values| values.get(first));
            let kind = part.block.kinds(part.part).first().copied();
            u32::from(kind.unwrap_or_default()) ^ value.unwrap_or_default()
        });
        black_box(fetched.fold(0, BitXor::bitxor));
    }

    /// Counts a visit. Those of one visitor have to follow each other.
    pub(super) fn count(&mut self, parts: &[BlockPart<'_>]) {
        self.visit(parts, false);
    }

    /// The same for a visit in one part that passes as a whole, as most do.
    pub(super) fn count_passing(&mut self, part: BlockPart<'_>) {
        self.visit(&[part], true);
    }

    /// Inlined with its steps, so that the usual visit costs neither loops nor tests.
    #[inline(always)]
    fn visit(&mut self, parts: &[BlockPart<'_>], all_pass: bool) {
        parts.iter().for_each(|part| self.open(part));
        let (Some(mut visit), Some(first)) = (SeenVisit::of(parts), parts.first()) else {
            return;
        };
        if self.tests_entries {
            visit.find_pages(parts, self.with_exits);
        }
        let mut around = Around {
            blocks: self.blocks,
            visit: &visit,
            parts,
            page: None,
            goals: &mut self.goals,
        };
        if !all_pass
            && self
                .of_visits
                .among(EventSet::UNKNOWN, &mut around)
                .is_empty()
        {
            return;
        }
        if self.needs_events && !all_pass {
            self.note_unlisted(&visit, parts);
        }
        let counts_parts = self.counts_parts
            && (all_pass || !self.needs_events)
            && !parts.iter().any(|part| self.is_cut(part));
        if !counts_parts {
            self.find_passing(&visit, parts, all_pass);
            if self.needs_events && self.passing.iter().all(|(_, events)| events.is_empty()) {
                return;
            }
        }
        if self.with_pages && !self.tests_entries {
            visit.find_pages(parts, self.with_exits);
        }
        self.rows.begin_visit(first.part.visitor);
        let shared = self.shares_groups;
        let shared = shared.then(|| self.groups(&visit, &SeenEvent::on(None)));
        let mut is_counted = match counts_parts {
            true => self.count_parts(parts, shared.as_deref().unwrap_or_default()),
            false => self.count_events(&visit, parts, shared.as_deref()),
        };
        if let Some(groups) = shared
            .as_deref()
            .filter(|_| !self.needs_events && !all_pass)
        {
            is_counted |= self.count_unlisted(&visit, parts, groups);
        }
        if is_counted {
            self.count_entrance(&visit, parts, all_pass);
        }
        if self.reading.is_some() {
            self.count_engagement(&visit, parts, shared.as_ref());
        }
    }

    #[inline(always)]
    fn find_passing(&mut self, visit: &SeenVisit, parts: &[BlockPart<'_>], all_pass: bool) {
        self.passing.clear();
        self.of_events.forget_visit();
        let mut around = Around {
            blocks: self.blocks,
            visit,
            parts,
            page: None,
            goals: &mut self.goals,
        };
        for (number, part) in parts.iter().enumerate() {
            let events = part.events();
            let passing = events.map(|events| match all_pass {
                true => events,
                false => self.of_events.among(events, &mut around),
            });
            self.passing.extend(passing.map(|events| (number, events)));
        }
    }

    /// Counts the events that pass, where they share no groups each in its own. True when there are any.
    fn count_events(
        &mut self,
        visit: &SeenVisit,
        parts: &[BlockPart<'_>],
        shared: Option<&[u32]>,
    ) -> bool {
        let mut is_counted = false;
        for (number, events) in &self.passing {
            let Some(part) = parts.get(*number) else {
                continue;
            };
            let times = Times::of(part, self.is_cut(part));
            let hour = self.rows.bucket(part.time_ms(0));
            let kinds = part.block.kinds(part.part);
            let first = part.part.positions().start;
            let values = self.groups.column(events.block, self.blocks);
            for position in events.positions() {
                let kind = kinds.get(position - first).copied();
                if kind == Some(ENGAGEMENT) {
                    continue;
                }
                let bucket = match times.get(position) {
                    Some(time_ms) => self.rows.bucket(time_ms),
                    None => hour,
                };
                let counted = (1, u32::from(kind == Some(PAGEVIEW)));
                if let Some(values) = values.filter(|_| !self.with_revenue) {
                    let value = values.get(position).unwrap_or_default();
                    let group = self.groups.of_value(events.block, value, self.blocks);
                    self.rows.count(bucket, group, counted);
                    is_counted = true;
                    continue;
                }
                let event = SeenEvent::at(events.block, position);
                let details = self.with_revenue.then(|| event.details(self.blocks));
                let revenue = details.flatten().and_then(|details| details.revenue);
                let own = match shared {
                    Some(_) => GroupList::new(),
                    None => self.groups.of(visit, &event, &mut self.goals, self.blocks),
                };
                for group in shared.unwrap_or(&own) {
                    is_counted = true;
                    self.rows.count(bucket, *group, counted);
                    if let Some(money) = revenue
                        && let Some(more) = self.rows.more(bucket, *group)
                    {
                        more.cell.add_money(&[money]);
                    }
                }
            }
        }
        is_counted
    }

    /// The groups of an event.
    #[inline(always)]
    fn groups(&mut self, visit: &SeenVisit, event: &SeenEvent) -> GroupList {
        self.groups.of(visit, event, &mut self.goals, self.blocks)
    }

    /// Events that a question about single ones cannot look at.
    fn note_unlisted(&mut self, visit: &SeenVisit, parts: &[BlockPart<'_>]) {
        for (unlisted, time_ms) in unlisted(visit, parts) {
            if self.rows.bucket(time_ms).is_some() {
                self.unlisted_events += u64::from(unlisted.totals.events);
                self.last_unlisted_hour = self.last_unlisted_hour.max(unlisted.old_hour);
            }
        }
    }

    /// Where all events of a visit are alike, the sums of its hours are enough. True when there are any.
    #[inline(always)]
    fn count_parts(&mut self, parts: &[BlockPart<'_>], groups: &[u32]) -> bool {
        let mut is_counted = false;
        for part in parts {
            is_counted |= self.count_sums(part.time_ms(0), &part.block.counts(part.part), groups);
        }
        is_counted
    }

    /// Events that only sums know of count where all events of a visit are alike. True when there are any.
    fn count_unlisted(
        &mut self,
        visit: &SeenVisit,
        parts: &[BlockPart<'_>],
        groups: &[u32],
    ) -> bool {
        let mut is_counted = false;
        for (unlisted, time_ms) in unlisted(visit, parts) {
            is_counted |= self.count_sums(time_ms, &unlisted.totals, groups);
            if self.with_revenue && !unlisted.revenue.is_empty() {
                let bucket = self.rows.bucket(time_ms);
                for group in groups {
                    if let Some(more) = self.rows.more(bucket, *group) {
                        more.cell.add_money(&unlisted.revenue);
                    }
                }
            }
        }
        is_counted
    }

    /// Events of one visit and one hour. True when there are any.
    #[inline(always)]
    fn count_sums(&mut self, time_ms: i64, totals: &PartTotals, groups: &[u32]) -> bool {
        if totals.events == 0 {
            return false;
        }
        let bucket = self.rows.bucket(time_ms);
        for group in groups {
            let counts = (totals.events, totals.pageviews);
            self.rows.count(bucket, *group, counts);
        }
        !groups.is_empty()
    }

    pub(super) fn finish(self, limits: &ScanLimits<'_>) -> Result<Scanned, ScanError> {
        let rows = self.rows.finish(&self.groups);
        let rows = rows
            .zip(1..)
            .map(|(row, rows)| limits.check(rows).map(|()| row));
        Ok(Scanned {
            rows: rows.collect::<Result<_, _>>()?,
            unlisted_events: self.unlisted_events,
            last_unlisted_hour: self.last_unlisted_hour,
        })
    }
}

/// When the events of a part were, where that makes a difference.
struct Times {
    hour_ms: i64,
    /// Position of the first event.
    first: usize,
    offsets_ms: Vec<u32>,
}

impl Times {
    fn of(part: &BlockPart<'_>, is_cut: bool) -> Self {
        let times = is_cut.then(|| part.block.times(part.part).collect());
        Self {
            hour_ms: part.time_ms(0),
            first: part.part.positions().start,
            offsets_ms: times.unwrap_or_default(),
        }
    }

    /// None where all of the hour is in one bucket.
    fn get(&self, position: usize) -> Option<i64> {
        let offset_ms = self.offsets_ms.get(position - self.first)?;
        Some(self.hour_ms + i64::from(*offset_ms))
    }
}

/// Events that are not listed. When exactly those happened is not known: within the hour, and not before the visit.
fn unlisted<'a>(
    visit: &'a SeenVisit,
    parts: &'a [BlockPart<'a>],
) -> impl Iterator<Item = (&'a UnlistedEvents, i64)> {
    parts.iter().filter_map(|part| {
        let unlisted = part.unlisted()?;
        let time_ms = part.time_ms(0).max(visit.first_ms);
        (unlisted.totals.events > 0).then_some((unlisted, time_ms))
    })
}
