//! The replicated list of generations of each site in a group.

use std::collections::BTreeMap;

use bytes::{BufMut, Bytes, BytesMut};
use ringtail_checkpoint::{GroupKey, GroupSnapshot, RawRow, StoreError};
use ringtail_proto::{
    Generation, LogIndex, SiteGeneration, SiteId,
    stored::{GenerationBegin, GenerationCommand, generation_command::Change},
};
use serde::{Deserialize, Serialize};

use crate::rows::codec::{RowChange, corrupt, for_each_row, strip_version};

const VERSION: u8 = 1;
/// The key prefix, which the site id follows.
const KEY_PREFIX: &[u8] = b"generations/";
/// The maximum number of simultaneously active generations of a site, not counting ended ones.
const ACTIVE_GENERATIONS_MAX: usize = 3;
/// The maximum size of a generation's encoded rules.
const RULES_BYTES_MAX: usize = 256 << 10;
/// The generations of a site that has no row.
static INITIAL: [GenerationRecord; 1] = [GenerationRecord {
    generation: 0,
    begin_index: LogIndex(0),
    rules: Bytes::new(),
    ended: None,
}];

/// The generations of all sites that were reprocessed or deleted.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Generations {
    sites: BTreeMap<SiteId, GenerationList>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct GenerationList {
    /// The highest generation number ever assigned.
    last: u32,
    /// The generations sorted by number. Empty for a deleted site.
    records: Vec<GenerationRecord>,
}

/// A generation that is active or has recently ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct GenerationRecord {
    generation: u32,
    /// The generation is built from the archived entries up to this index and receives later entries directly.
    pub(crate) begin_index: LogIndex,
    pub(crate) rules: Bytes,
    /// The last entry that the generation receives. The archive uses its verdicts up to that entry, so the record is
    /// kept until those entries are archived. A replica that restarts before that entry then applies them to this
    /// generation again.
    pub(crate) ended: Option<LogIndex>,
}

impl GenerationRecord {
    pub(crate) const fn generation(&self) -> Generation {
        Generation(self.generation)
    }
}

impl Generations {
    /// Loads the generations from the group's rows.
    pub(crate) fn load(rows: &dyn GroupSnapshot) -> Result<Self, StoreError> {
        let mut sites = BTreeMap::new();
        for_each_row(rows, KEY_PREFIX, &mut |key, value| {
            let site = site_of(&key)
                .ok_or_else(|| corrupt(format!("key {key:?} does not name a site")))?;
            let body = strip_version(&value, VERSION)?;
            let generations = postcard::from_bytes(&body).map_err(corrupt)?;
            sites.insert(site, generations);
            Ok(())
        })?;
        Ok(Self { sites })
    }

    /// Encodes the generations of all sites as rows.
    pub(crate) fn rows(&self) -> impl Iterator<Item = RawRow> {
        let sites = self.sites.iter();
        sites.map(|(site, generations)| (key_of(*site).encode(), generations.encode()))
    }

    /// Returns the active and recently ended generations of a site, sorted by number.
    pub(crate) fn records(&self, site: SiteId) -> &[GenerationRecord] {
        self.sites
            .get(&site)
            .map_or(&INITIAL, |found| &found.records)
    }

    /// Returns the highest generation number ever assigned to a site.
    pub(crate) fn last(&self, site: SiteId) -> Generation {
        let generations = self.sites.get(&site);
        Generation(generations.map_or(0, |generations| generations.last))
    }

    /// Returns the record of a generation, if it is still kept.
    pub(crate) fn get(&self, site: SiteGeneration) -> Option<&GenerationRecord> {
        let mut record = self.records(site.site).iter();
        record.find(|record| record.generation() == site.generation)
    }

    /// Returns the deleted sites, whose entries are not applied to any generation.
    pub(crate) fn deleted(&self) -> impl Iterator<Item = SiteId> {
        let deleted = self
            .sites
            .iter()
            .filter(|(_, known)| known.records.is_empty());
        deleted.map(|(site, _)| *site)
    }

    /// Returns true if the site has been deleted.
    pub(crate) fn is_deleted(&self, site: SiteId) -> bool {
        self.records(site).is_empty()
    }

    /// Returns true if the generation receives new entries.
    pub(crate) fn is_live(&self, site: SiteGeneration) -> bool {
        self.get(site).is_some_and(|record| record.ended.is_none())
    }

    /// Returns all records, except for sites that have only ever had their initial generation.
    pub(crate) fn reprocessed(&self) -> impl Iterator<Item = (SiteGeneration, &GenerationRecord)> {
        self.sites.iter().flat_map(|(site, generations)| {
            generations.records.iter().map(|record| {
                let generation = record.generation();
                let site = *site;
                (SiteGeneration { site, generation }, record)
            })
        })
    }

    /// Returns the generations that ended at or before `durable_index`, including those whose record has been removed.
    pub(crate) fn ended_by(&self, durable_index: LogIndex) -> impl Iterator<Item = SiteGeneration> {
        self.sites.iter().flat_map(move |(site, generations)| {
            let numbers = (0..=generations.last).map(Generation);
            let is_needed = move |generation: &Generation| {
                let mut record = generations.records.iter();
                let found = record.find(|record| record.generation() == *generation);
                found.is_some_and(|record| record.ended.is_none_or(|ended| ended > durable_index))
            };
            let ended = numbers.filter(move |generation| !is_needed(generation));
            ended.map(|generation| SiteGeneration {
                site: *site,
                generation,
            })
        })
    }

    /// Removes the records of generations that ended at or before `archived`, because their verdicts are in the
    /// archive. Sites for which `is_needed` returns true are skipped, since they have no other generation to use.
    pub(crate) fn forget_ended(
        &mut self,
        archived: LogIndex,
        is_needed: impl Fn(SiteId) -> bool,
    ) -> Vec<RowChange> {
        let mut rows = Vec::new();
        for (site, generations) in &mut self.sites {
            if is_needed(*site) {
                continue;
            }
            let before = generations.records.len();
            let is_obsolete =
                |record: &GenerationRecord| record.ended.is_some_and(|ended| ended <= archived);
            generations.records.retain(|record| !is_obsolete(record));
            if generations.records.len() < before {
                rows.push((key_of(*site), Some(generations.encode())));
            }
        }
        rows
    }

    /// Removes the generations of the selected sites, and returns the changed rows.
    pub(crate) fn remove_sites(&mut self, is_selected: impl Fn(SiteId) -> bool) -> Vec<RowChange> {
        self.sites
            .extract_if(.., |site, _| is_selected(*site))
            .map(|(site, _)| (key_of(site), None))
            .collect()
    }

    /// Applies a command and returns the changed rows, or `None` if the command has no effect.
    pub(crate) fn apply(
        &mut self,
        index: LogIndex,
        command: &GenerationCommand,
    ) -> Option<Vec<RowChange>> {
        let site = SiteId(command.site);
        let present = self.sites.get(&site);
        let mut next = present.cloned().unwrap_or_else(|| GenerationList {
            last: 0,
            records: INITIAL.to_vec(),
        });
        match command.change.as_ref()? {
            Change::Begin(begin) => next.begin(index, begin)?,
            Change::End(generation) => next.end(index, *generation)?,
            Change::DeleteSite(_) => next.delete()?,
        }
        let row = (key_of(site), Some(next.encode()));
        self.sites.insert(site, next);
        Some(vec![row])
    }
}

impl GenerationList {
    fn begin(&mut self, index: LogIndex, begin: &GenerationBegin) -> Option<()> {
        let is_allowed = begin.generation > self.last
            && !self.records.is_empty()
            && self.live().count() < ACTIVE_GENERATIONS_MAX
            && begin.rules.len() <= RULES_BYTES_MAX;
        if !is_allowed {
            return None;
        }
        self.last = begin.generation;
        self.records.push(GenerationRecord {
            generation: begin.generation,
            begin_index: index,
            rules: begin.rules.clone(),
            ended: None,
        });
        Some(())
    }

    fn end(&mut self, index: LogIndex, generation: u32) -> Option<()> {
        if self.live().count() == 1 {
            return None;
        }
        let mut record = self.records.iter_mut();
        let ending =
            record.find(|record| record.generation == generation && record.ended.is_none())?;
        ending.ended = Some(index);
        Some(())
    }

    fn delete(&mut self) -> Option<()> {
        let exists = !self.records.is_empty();
        self.records.clear();
        exists.then_some(())
    }

    fn live(&self) -> impl Iterator<Item = &GenerationRecord> {
        self.records.iter().filter(|record| record.ended.is_none())
    }

    fn encode(&self) -> Bytes {
        let mut value = BytesMut::new();
        value.put_u8(VERSION);
        let body = postcard::to_allocvec(self).expect("serializing to a Vec cannot fail");
        value.put_slice(&body);
        value.freeze()
    }
}

fn key_of(site: SiteId) -> GroupKey {
    GroupKey::Group([KEY_PREFIX, site.to_string().as_bytes()].concat().into())
}

/// Parses the site id from the key of a generations row.
pub(crate) fn site_of(key: &GroupKey) -> Option<SiteId> {
    let GroupKey::Group(name) = key else {
        return None;
    };
    let number = std::str::from_utf8(name.strip_prefix(KEY_PREFIX)?).ok()?;
    number.parse().ok().map(SiteId)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: SiteId = SiteId(7);

    fn begin(generation: u32) -> GenerationCommand {
        GenerationCommand {
            site: FIRST.0,
            change: Some(Change::Begin(GenerationBegin {
                generation,
                rules: Bytes::from_static(b"rules"),
            })),
        }
    }

    fn end(generation: u32) -> GenerationCommand {
        GenerationCommand {
            site: FIRST.0,
            change: Some(Change::End(generation)),
        }
    }

    fn check(commands: &[GenerationCommand], live: &[u32], ended: &[u32]) {
        let mut generations = Generations::default();
        let takes_effect = |(index, command)| generations.apply(LogIndex(index), command).is_some();
        let results: Vec<bool> = (1..).zip(commands).map(takes_effect).collect();
        assert_eq!(results.last(), Some(&true), "the last command takes effect");
        let site_generation = |number: u32| SiteGeneration {
            site: FIRST,
            generation: Generation(number),
        };
        let found: Vec<u32> = (0..9)
            .filter(|number| generations.is_live(site_generation(*number)))
            .collect();
        assert_eq!(found, live);
        let numbers = |durable_index: u64| -> Vec<u32> {
            let ended = generations.ended_by(LogIndex(durable_index));
            ended.map(|site| site.generation.0).collect()
        };
        assert_eq!(numbers(commands.len() as u64), ended);
        // A deleted site's generations are removed regardless of the durable index, because any state that a restart
        // would derive from them is removed too.
        let before = if generations.is_deleted(FIRST) {
            ended
        } else {
            &[]
        };
        assert_eq!(numbers(0), before, "the durable index is below their end");
        generations.forget_ended(LogIndex(commands.len() as u64), |_| false);
        let left: Vec<u32> = generations
            .records(FIRST)
            .iter()
            .map(|record| record.generation)
            .collect();
        assert_eq!(left, live, "ended generations are removed once archived");
    }

    #[test]
    fn generations_begin_and_end_and_numbers_are_not_reused() {
        check(&[begin(1)], &[0, 1], &[]);
        check(&[begin(1), end(0)], &[1], &[0]);
        check(&[begin(1), end(1), begin(1), begin(2)], &[0, 2], &[1]);
    }

    #[test]
    fn deleted_site_has_no_generations_and_cannot_begin_one() {
        let delete = GenerationCommand {
            site: 7,
            change: Some(Change::DeleteSite(true)),
        };
        check(std::slice::from_ref(&delete), &[], &[0]);
        check(&[begin(1), delete.clone()], &[], &[0, 1]);
        let mut generations = Generations::default();
        assert!(generations.apply(LogIndex(1), &delete).is_some());
        assert!(generations.is_deleted(FIRST) && !generations.is_deleted(SiteId(8)));
        for invalid in [begin(1), end(0), delete] {
            assert_eq!(
                generations.apply(LogIndex(2), &invalid),
                None,
                "{invalid:?}"
            );
        }
    }

    #[test]
    fn generation_numbers_can_be_skipped() {
        let mut generations = Generations::default();
        assert!(generations.apply(LogIndex(1), &begin(3)).is_some());
        assert_eq!(generations.apply(LogIndex(2), &begin(2)), None);
        assert!(generations.apply(LogIndex(3), &begin(4)).is_some());
    }

    #[test]
    fn invalid_command_has_no_effect() {
        let mut generations = Generations::default();
        let nothing = GenerationCommand {
            site: 7,
            change: None,
        };
        for invalid in [begin(0), end(0), end(3), nothing] {
            assert_eq!(
                generations.apply(LogIndex(1), &invalid),
                None,
                "{invalid:?}"
            );
        }
        for generation in 1..ACTIVE_GENERATIONS_MAX as u32 {
            let results = generations.apply(LogIndex(1), &begin(generation));
            assert!(results.is_some());
        }
        assert_eq!(
            generations.apply(LogIndex(9), &begin(ACTIVE_GENERATIONS_MAX as u32)),
            None
        );
    }
}
