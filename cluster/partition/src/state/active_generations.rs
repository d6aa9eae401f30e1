//! The generations of each site that receive new entries on this replica.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ringtail_proto::{Generation, LogIndex, SiteGeneration, SiteId};

use crate::rows::{generations::Generations, group_history::GroupHistory, ownership::Ownership};

/// The generations that receive entries, and which of them is the primary. Clones are cheap and immutable.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveGenerations {
    /// The active generations of reprocessed sites, with an empty list for a deleted site. Every other site has only
    /// its initial generation.
    reprocessed: Arc<BTreeMap<SiteId, Vec<ActiveGeneration>>>,
    /// A site of another group has no generation.
    pub(crate) ownership: Arc<Ownership>,
}

/// A generation that receives a site's entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ActiveGeneration {
    site: SiteGeneration,
    /// The last entry that the generation receives.
    until: Option<LogIndex>,
}

impl ActiveGeneration {
    fn receives(&self, index: LogIndex) -> bool {
        self.until.is_none_or(|until| index <= until)
    }
}

impl ActiveGenerations {
    /// Selects the generations that are active according to the log and complete on this replica. If a site has none,
    /// its most recently ended generation stays active, because duplicates must still be detected and verdicts recorded
    /// for the archive.
    pub(crate) fn new(generations: &Generations, complete: &BTreeSet<SiteGeneration>) -> Self {
        let deleted = generations.deleted().map(|site| (site, Vec::new()));
        let mut later: BTreeMap<SiteId, Vec<ActiveGeneration>> = deleted.collect();
        for (site, record) in generations.reprocessed() {
            let candidates = later.entry(site.site).or_default();
            if is_complete(complete, site) {
                let until = record.ended;
                candidates.push(ActiveGeneration { site, until });
            }
        }
        for candidates in later.values_mut() {
            if candidates.iter().all(|candidate| candidate.until.is_some())
                && let Some(last) = candidates
                    .iter_mut()
                    .max_by_key(|candidate| candidate.until)
            {
                last.until = None;
            }
        }
        Self {
            reprocessed: Arc::new(later),
            ownership: Arc::default(),
        }
    }

    pub(crate) fn of_history(history: &GroupHistory, complete: &BTreeSet<SiteGeneration>) -> Self {
        Self {
            ownership: Arc::clone(&history.ownership),
            ..Self::new(&history.generations, complete)
        }
    }

    /// Returns `None` if the site has only its initial generation.
    fn candidates(&self, site: SiteId) -> Option<&[ActiveGeneration]> {
        if self.ownership.is_foreign(site) {
            return Some(&[]);
        }
        self.reprocessed.get(&site).map(Vec::as_slice)
    }

    /// Calls `visit` for each generation that receives the site's entry at `index`. The flag is true for the primary
    /// generation, whose verdicts are reported to clients and to the archive.
    pub(crate) fn for_each(
        &self,
        site: SiteId,
        index: LogIndex,
        mut visit: impl FnMut(SiteGeneration, bool),
    ) {
        let Some(candidates) = self.candidates(site) else {
            return visit(SiteGeneration::first(site), true);
        };
        let receivers = candidates
            .iter()
            .filter(|candidate| candidate.receives(index));
        for (position, candidate) in receivers.enumerate() {
            visit(candidate.site, position == 0);
        }
    }

    /// Returns true if the generation's verdicts for an entry are reported to clients and to the archive.
    pub(crate) fn is_primary(&self, site: SiteGeneration, index: LogIndex) -> bool {
        let mut found = false;
        self.for_each(site.site, index, |active, is_primary| {
            found |= is_primary && active == site;
        });
        found
    }

    /// Returns the generations of reprocessed sites that receive new entries.
    pub(crate) fn reprocessed(&self) -> impl Iterator<Item = SiteGeneration> {
        let live = self.reprocessed.values().flatten();
        live.filter(|candidate| candidate.until.is_none())
            .map(|candidate| candidate.site)
    }

    /// Returns true if the generation receives new entries.
    pub(crate) fn contains(&self, site: SiteGeneration) -> bool {
        self.for_site(site.site).any(|active| active == site)
    }

    /// Returns the generations that receive the site's new entries.
    pub(crate) fn for_site(&self, site: SiteId) -> impl Iterator<Item = SiteGeneration> {
        let later = self.candidates(site);
        let initial = later.is_none().then(|| SiteGeneration::first(site));
        let live = later.into_iter().flatten();
        let live = live.filter(|candidate| candidate.until.is_none());
        initial
            .into_iter()
            .chain(live.map(|candidate| candidate.site))
    }
}

/// Returns true if the generation is fully built. A site's initial generation needs no build.
pub(crate) fn is_complete(complete: &BTreeSet<SiteGeneration>, site: SiteGeneration) -> bool {
    site.generation == Generation(0) || complete.contains(&site)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use ringtail_proto::stored::{GenerationBegin, GenerationCommand, generation_command::Change};

    use super::*;

    const SITE: SiteId = SiteId(7);

    fn site_generation(generation: u32) -> SiteGeneration {
        SiteGeneration {
            site: SITE,
            generation: Generation(generation),
        }
    }

    /// Checks which generations receive an entry, primary first, when generation 1 began at entry 10 and generation 0
    /// ended at entry 20.
    fn check(complete: &[u32], index: u64, expect: &[u32]) {
        let mut generations = Generations::default();
        let begin = GenerationBegin {
            generation: 1,
            rules: Bytes::new(),
        };
        for (index, change) in [(10, Change::Begin(begin)), (20, Change::End(0))] {
            let command = GenerationCommand {
                site: SITE.0,
                change: Some(change),
            };
            assert!(generations.apply(LogIndex(index), &command).is_some());
        }
        let complete = complete.iter().copied().map(site_generation).collect();
        let candidates = ActiveGenerations::new(&generations, &complete);
        let mut receivers = Vec::new();
        candidates.for_each(SITE, LogIndex(index), |site, is_primary| {
            assert_eq!(is_primary, receivers.is_empty());
            assert_eq!(is_primary, candidates.is_primary(site, LogIndex(index)));
            receivers.push(site.generation.0);
        });
        assert_eq!(receivers, expect, "{complete:?} at {index}");
    }

    #[test]
    fn ended_generation_is_primary_up_to_its_last_entry() {
        check(&[1], 20, &[0, 1]);
        check(&[1], 21, &[1]);
    }

    #[test]
    fn ended_generation_stays_active_if_no_other_is_complete() {
        check(&[], 20, &[0]);
        check(&[], 21, &[0]);
    }

    #[test]
    fn deleted_site_has_no_active_generation() {
        let mut generations = Generations::default();
        let delete = GenerationCommand {
            site: SITE.0,
            change: Some(Change::DeleteSite(true)),
        };
        assert!(generations.apply(LogIndex(3), &delete).is_some());
        let candidates = ActiveGenerations::new(&generations, &BTreeSet::new());
        candidates.for_each(SITE, LogIndex(1), |site, _| panic!("{site}"));
        assert!(!candidates.contains(site_generation(0)));
    }

    #[test]
    fn site_that_was_never_reprocessed_uses_its_initial_generation() {
        let candidates = ActiveGenerations::default();
        assert!(candidates.is_primary(site_generation(0), LogIndex(1)));
        assert!(!candidates.contains(site_generation(1)));
    }
}
