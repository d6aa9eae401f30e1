//! The order in which shards take the visits of a question.
//!
//! Each shard has a run of blocks, and the visitors who begin in them, so that it looks at few dictionaries. What all need
//! is made once, by whoever comes first.

use std::{ops::Range, sync::OnceLock};

use super::{
    block::VisitPart,
    condition::Passes,
    fold::Fold,
    question::{Question, ScanError, ScanLimits, Scanned},
    returning::Returning,
    site_visits::{Shard, SiteVisits},
    whole_visits::{BlockPart, PartAt, visits},
};

/// So many lone visits are counted between two looks at the limits.
const VISITS_BETWEEN_LOOKS: usize = 256;
/// Parts of returning visitors are sorted in so many piles, by the lowest bits of their ids.
const PILES: usize = 16;

/// One question about visits, shared by its shards.
pub struct Scan<'a> {
    visits: &'a SiteVisits,
    question: &'a Question,
    /// By block.
    candidates: Vec<OnceLock<Result<Candidates, ScanError>>>,
    returning: OnceLock<Returning>,
    /// By block.
    companies: Vec<OnceLock<Company>>,
    piles: [OnceLock<Vec<PartAt>>; PILES],
}

/// The parts of a block that the filter may leave something of.
#[derive(Default)]
struct Candidates {
    /// By part.
    passes: Vec<Passes>,
    /// Visitor and position of whole visits.
    whole: Vec<(u64, u32)>,
    /// The same of all parts whose chains go on in other hours.
    partial: Vec<(u64, u32)>,
    /// The visitors of those of them that may pass.
    partial_visitors: Vec<u64>,
}

/// Those parts by what belongs together with them.
#[derive(Default)]
struct Company {
    /// Nothing: each is a whole visit, and no other block has anything of its visitor. True where all events pass.
    alone: Vec<(u32, bool)>,
    /// Maybe parts elsewhere; by pile.
    others: [Vec<PartAt>; PILES],
}

impl<'a> Scan<'a> {
    /// For a question whose buckets lie in the range of the visits.
    #[must_use]
    pub fn new(visits: &'a SiteVisits, question: &'a Question) -> Self {
        Self {
            visits,
            question,
            candidates: visits.blocks.iter().map(|_| OnceLock::new()).collect(),
            returning: OnceLock::new(),
            companies: visits.blocks.iter().map(|_| OnceLock::new()).collect(),
            piles: Default::default(),
        }
    }

    /// Counts the visitors of a shard. Shards may run at the same time or one after the other.
    ///
    /// # Errors
    /// When a limit is reached or a row is damaged.
    pub fn count(&self, shard: Shard, limits: &ScanLimits<'_>) -> Result<Scanned, ScanError> {
        let blocks = &self.visits.blocks;
        let own = self.visits.blocks_of(shard);
        let mut fold = Fold::new(self.question, blocks);
        let candidates = share(&self.candidates, &own, |at| {
            fold.check(limits)?;
            Ok(self.find_candidates(at, fold.sieve(at)?))
        });
        let candidates = candidates.into_iter().map(Result::as_ref);
        let candidates: Vec<_> = candidates.collect::<Result<_, _>>().map_err(Clone::clone)?;
        let returning = self.returning.get_or_init(|| returning(&candidates));
        let companies = share(&self.companies, &own, |at| {
            let candidates = candidates.get(at);
            candidates.map_or_else(Company::default, |it| self.company(at, it, returning))
        });
        let others = self.by_first_block(&companies, shard, &own);
        let all = (0..).zip(blocks).zip(companies).skip(own.start);
        for (((at, block), company), others) in all.zip(others) {
            for numbers in company.alone.chunks(VISITS_BETWEEN_LOOKS) {
                fold.fetch(numbers.iter().map(|(number, _)| (at, *number)));
                for (number, all_pass) in numbers {
                    match BlockPart::new(at, block, *number) {
                        Some(part) if *all_pass => fold.count_passing(part),
                        part => fold.count(part.as_slice()),
                    }
                }
                fold.check(limits)?;
            }
            for visitors in others.chunks(VISITS_BETWEEN_LOOKS) {
                let places = visitors.iter().copied().flatten();
                fold.fetch(places.map(|place| (place.block, place.part)));
                for parts in visitors {
                    visits(blocks, parts, |parts| {
                        fold.count(parts);
                        fold.check(limits)
                    })?;
                }
            }
        }
        fold.finish(limits)
    }

    fn parts(&self, block: usize) -> &[VisitPart] {
        let block = self.visits.blocks.get(block);
        block.map_or(&[], |block| block.parts())
    }

    fn find_candidates(&self, block: usize, passes: Vec<Passes>) -> Candidates {
        let mut found = Candidates::default();
        let buckets = &self.question.buckets;
        let Some((first, last)) = buckets.first().zip(buckets.last()) else {
            return found;
        };
        found
            .whole
            .reserve(passes.iter().filter(|it| **it != Passes::No).count());
        for ((number, part), passes) in (0..).zip(self.parts(block)).zip(&passes) {
            let may_pass = *passes != Passes::No;
            let is_whole = part.has_whole_chain();
            let is_in_range = part.chain.0 < last.end.0 && part.chain.1 >= first.start.0;
            if is_whole && !may_pass || !is_in_range || !self.visits.is_current(block, part) {
                continue;
            }
            if is_whole {
                found.whole.push((part.visitor, number));
            } else {
                found.partial.push((part.visitor, number));
                found
                    .partial_visitors
                    .extend(may_pass.then_some(part.visitor));
            }
        }
        Candidates { passes, ..found }
    }

    fn company(&self, block: usize, candidates: &Candidates, returning: &Returning) -> Company {
        let mut alone = Vec::with_capacity(candidates.whole.len());
        let mut numbers = Vec::new();
        for (visitor, number) in &candidates.whole {
            match returning.has(*visitor) {
                true => numbers.push(*number),
                false => {
                    let passes = candidates.passes.get(*number as usize);
                    alone.push((*number, passes == Some(&Passes::Yes)));
                }
            }
        }
        let partial = candidates.partial.iter();
        let partial = partial.filter(|(visitor, _)| returning.has(*visitor));
        numbers.extend(partial.map(|(_, number)| number));
        // In a loop of its own the parts come from memory side by side.
        let parts = self.parts(block);
        let places = numbers.into_iter().filter_map(|number| {
            let part = parts.get(number as usize)?;
            Some(PartAt::new(part, block, number))
        });
        let places: Vec<PartAt> = places.collect();
        let mut others: [Vec<PartAt>; PILES] = Default::default();
        for place in places {
            if let Some(pile) = others.get_mut(place.visitor as usize % PILES) {
                pile.push(place);
            }
        }
        Company { alone, others }
    }

    /// For each of a shard's blocks the returning visitors who begin in it, with their parts in order.
    fn by_first_block(
        &self,
        companies: &[&Company],
        shard: Shard,
        blocks: &Range<usize>,
    ) -> Vec<Vec<&[PartAt]>> {
        let piles = share(&self.piles, &shard.part_of(PILES), |pile| {
            let parts = companies.iter().filter_map(|it| it.others.get(pile));
            let mut parts = parts.map(Vec::as_slice).collect::<Vec<_>>().concat();
            parts.sort_unstable();
            parts
        });
        let mut by_block = vec![Vec::new(); blocks.len()];
        for pile in piles {
            for parts in pile.chunk_by(|one, other| one.visitor == other.visitor) {
                let first = parts.first().map_or(0, |first| first.block as usize);
                let own = first.checked_sub(blocks.start);
                if let Some(visitors) = own.and_then(|own| by_block.get_mut(own)) {
                    visitors.push(parts);
                }
            }
        }
        by_block
    }
}

/// The visitors whose candidates do not all stand side by side, and some others.
fn returning(blocks: &[&Candidates]) -> Returning {
    let visitors = blocks
        .iter()
        .map(|it| it.whole.len() + 2 * it.partial_visitors.len());
    let mut found = Returning::new(visitors.sum());
    for block in blocks {
        let mut last = None;
        for (visitor, _) in &block.whole {
            if last.replace(*visitor) != Some(*visitor) {
                found.add(*visitor);
            }
        }
        for visitor in &block.partial_visitors {
            found.add(*visitor);
            found.add(*visitor);
        }
    }
    found
}

/// All values, each made once. A shard makes its own first, then helps the others from their ends.
fn share<'a, T>(
    values: &'a [OnceLock<T>],
    own: &Range<usize>,
    mut make: impl FnMut(usize) -> T,
) -> Vec<&'a T> {
    for at in own.clone().chain((0..values.len()).rev()) {
        if let Some(value) = values.get(at) {
            value.get_or_init(|| make(at));
        }
    }
    values.iter().map(OnceLock::wait).collect()
}
