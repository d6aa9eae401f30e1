//! Which generation of a site answers, and what is being made of its past.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_proto::{Generation, SiteGeneration, SiteId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::error::MetadataError;

/// Most bytes of a generation's rules.
pub const RULES_BYTES_MAX: usize = 256 << 10;
/// Most bytes of a generation's label.
pub const REPROCESS_LABEL_BYTES_MAX: usize = 200;

/// All that is derived of a site's events under one set of rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GenerationRecord {
    /// Its number; 0 is that of the site's birth, and none is used again.
    pub generation: u32,
    /// The rules, as the partition's log carries them; no bytes are no rules.
    pub rules: Vec<u8>,
    /// What the rules are called, for people.
    pub label: String,
    /// When it was asked for.
    pub created: UnixMillis,
}

/// A generation that is being built, or is built and waits to be switched to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NextGeneration {
    /// Which.
    pub record: GenerationRecord,
    /// Nobody builds on while it is set; what is built stays.
    pub is_paused: bool,
}

/// The generations of a site that was reprocessed at least once; a site without it has that of its birth alone.
///
/// The leader of the site's partition sees to it that exactly the generations that are named here are fed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SitePast {
    /// The site.
    pub site: SiteId,
    /// The highest number that was ever given.
    pub last: u32,
    /// How often queries were switched from one generation to another.
    pub switches: u64,
    /// Queries read this one.
    pub serving: GenerationRecord,
    /// Queries read this one before; it is fed, so that it can be gone back to.
    pub former: Option<GenerationRecord>,
    /// Made to replace the serving one.
    pub next: Option<NextGeneration>,
    /// Takes the serving one's place by itself as soon as all replicas hold it: the same without somebody who is being erased,
    /// or with all of its events one by one.
    pub successor: Option<GenerationRecord>,
}

/// The rules of a site's generations once somebody is left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cleansed {
    /// The generation that queries read when this was written.
    pub serving: u32,
    /// Its rules, and whom it has to leave out.
    pub rules: Vec<u8>,
    /// The same for the generation that was being made then, if there was one.
    pub next: Option<(u32, Vec<u8>)>,
}

impl SitePast {
    /// A site that was never reprocessed.
    pub(crate) const fn birth(site: SiteId, created: UnixMillis) -> Self {
        Self {
            site,
            last: 0,
            switches: 0,
            serving: GenerationRecord {
                generation: 0,
                rules: Vec::new(),
                label: String::new(),
                created,
            },
            former: None,
            next: None,
            successor: None,
        }
    }

    /// The generation that queries read.
    #[must_use]
    pub const fn serving(&self) -> SiteGeneration {
        SiteGeneration {
            site: self.site,
            generation: Generation(self.serving.generation),
        }
    }

    /// All generations that have to be fed, by number.
    #[must_use]
    pub fn wanted(&self) -> Vec<&GenerationRecord> {
        let next = self.next.as_ref().map(|next| &next.record);
        let successor = self.successor.as_ref();
        let wanted = [Some(&self.serving), self.former.as_ref(), next, successor];
        let mut wanted: Vec<_> = wanted.into_iter().flatten().collect();
        wanted.sort_unstable_by_key(|record| record.generation);
        wanted
    }

    /// Begins another generation. A successor gives way to what somebody decides: who is erased is so before anything begins.
    pub(crate) fn begin(
        &mut self,
        rules: Vec<u8>,
        label: String,
        created: UnixMillis,
    ) -> Result<u32, MetadataError> {
        if let Some(next) = &self.next {
            return Err(MetadataError::AlreadyReprocessed {
                site: self.site,
                generation: next.record.generation,
            });
        }
        self.successor = None;
        self.last += 1;
        self.next = Some(NextGeneration {
            record: GenerationRecord {
                generation: self.last,
                rules,
                label,
                created,
            },
            is_paused: false,
        });
        Ok(self.last)
    }

    pub(crate) fn pause(&mut self, is_paused: bool) -> Result<(), MetadataError> {
        let next = self.next.as_mut();
        next.ok_or(MetadataError::NotReprocessed { site: self.site })?
            .is_paused = is_paused;
        Ok(())
    }

    /// Gives up the next generation or the successor; one that is given up already stays so.
    pub(crate) fn cancel(&mut self, generation: u32) -> Result<(), MetadataError> {
        self.next
            .take_if(|next| next.record.generation == generation);
        self.successor
            .take_if(|successor| successor.generation == generation);
        match self.is_gone(generation) {
            true => Ok(()),
            false => Err(self.unknown(generation)),
        }
    }

    /// Queries read another generation from now on: the next or the former one.
    pub(crate) fn switch(&mut self, generation: u32) -> Result<(), MetadataError> {
        if self.serving.generation == generation {
            return Ok(());
        }
        let next = self
            .next
            .take_if(|next| next.record.generation == generation)
            .map(|next| next.record);
        let former = self
            .former
            .take_if(|former| former.generation == generation);
        let Some(to) = next.or(former) else {
            return Err(self.unknown(generation));
        };
        self.former = Some(std::mem::replace(&mut self.serving, to));
        self.switches += 1;
        Ok(())
    }

    /// Gives up the former generation; one that is given up already stays so.
    pub(crate) fn accept(&mut self, former: u32) -> Result<(), MetadataError> {
        let given_up = self.former.take_if(|known| known.generation == former);
        match given_up {
            Some(_) => Ok(()),
            None if self.is_gone(former) => Ok(()),
            None => Err(self.unknown(former)),
        }
    }

    /// Begins the serving generation anew, without somebody, and with it the one that is being made. The former one holds
    /// the same somebody: nobody goes back to it.
    pub(crate) fn begin_successor(
        &mut self,
        cleansed: Cleansed,
        created: UnixMillis,
    ) -> Result<u32, MetadataError> {
        let next = self.next.as_ref().map(|next| next.record.generation);
        let is_written_for = cleansed.serving == self.serving.generation
            && cleansed.next.as_ref().map(|(generation, _)| *generation) == next;
        if !is_written_for || self.successor.is_some() {
            return Err(MetadataError::GenerationsChanged { site: self.site });
        }
        self.last += 1;
        let generation = self.last;
        self.successor = Some(GenerationRecord {
            generation,
            rules: cleansed.rules,
            label: self.serving.label.clone(),
            created,
        });
        self.former = None;
        if let (Some(next), Some((_, rules))) = (&mut self.next, cleansed.next) {
            self.last += 1;
            next.record.generation = self.last;
            next.record.rules = rules;
        }
        Ok(generation)
    }

    /// Queries read the successor from now on; there is no way back.
    pub(crate) fn enter_successor(&mut self, generation: u32) -> Result<(), MetadataError> {
        if self.serving.generation == generation {
            return Ok(());
        }
        let entered = self
            .successor
            .take_if(|successor| successor.generation == generation);
        self.serving = entered.ok_or_else(|| self.unknown(generation))?;
        self.former = None;
        self.switches += 1;
        Ok(())
    }

    /// Counts on no other generations than these, by number with their rules. Where queries should read another one they read
    /// the nearest: that of before, or one that they were switched to since this was written.
    pub(crate) fn hold_to(&mut self, held: &BTreeMap<u32, &Bytes>) {
        let serving = self.serving.generation;
        let distance = |generation: &u32| generation.abs_diff(serving);
        let nearest = held
            .iter()
            .min_by_key(|(generation, _)| distance(generation));
        if let Some((&generation, rules)) = nearest
            && generation != serving
        {
            let unknown = GenerationRecord {
                generation,
                rules: rules.to_vec(),
                label: String::new(),
                created: self.serving.created,
            };
            let mut known = self.wanted().into_iter().cloned();
            let known = known.find(|record| record.generation == generation);
            self.serving = known.unwrap_or(unknown);
        }
        let serving = self.serving.generation;
        let is_lost = |record: &GenerationRecord| {
            record.generation == serving || !held.contains_key(&record.generation)
        };
        self.former.take_if(|former| is_lost(former));
        self.next.take_if(|next| is_lost(&next.record));
        self.successor.take_if(|successor| is_lost(successor));
        let last = held.last_key_value().map(|(generation, _)| *generation);
        self.last = self.last.max(last.unwrap_or_default());
    }

    fn is_gone(&self, generation: u32) -> bool {
        let mut wanted = self.wanted().into_iter();
        generation <= self.last && !wanted.any(|record| record.generation == generation)
    }

    const fn unknown(&self, generation: u32) -> MetadataError {
        MetadataError::UnknownGeneration {
            site: self.site,
            generation,
        }
    }
}
