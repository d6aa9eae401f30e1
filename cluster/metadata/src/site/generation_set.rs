//! A site's generations: the one that serves queries and those that are being built or kept.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_proto::{Generation, SiteGeneration, SiteId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::error::MetadataError;

/// The maximum size of a generation's rules, in bytes.
pub const RULES_BYTES_MAX: usize = 256 << 10;
/// The maximum length of a generation's label, in bytes.
pub const REPROCESS_LABEL_BYTES_MAX: usize = 200;

/// The description of a generation: the state derived from a site's events under one set of rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GenerationRecord {
    /// The generation's number. The site's initial generation is 0, and numbers are never reused.
    pub generation: u32,
    /// The rules, encoded as in the partition's log. Empty if there are no rules.
    pub rules: Vec<u8>,
    /// A human-readable name for the rules.
    pub label: String,
    /// The time at which the generation was requested.
    pub created: UnixMillis,
}

/// A generation that is being built, or is complete and waiting for the switch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct NextGeneration {
    pub record: GenerationRecord,
    /// While this is set, the build is paused and its progress is kept.
    pub is_paused: bool,
}

/// The generations of a site that was reprocessed at least once. Any other site has only its initial generation.
///
/// The leader of the site's partition ensures that exactly these generations are active.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct SiteGenerationSet {
    pub site: SiteId,
    /// The highest generation number assigned so far.
    pub last: u32,
    /// The number of times that queries were switched to another generation.
    pub switches: u64,
    /// The generation that queries read.
    pub serving: GenerationRecord,
    /// The previous serving generation. It stays active, so that queries can be switched back to it.
    pub former: Option<GenerationRecord>,
    /// The generation that is being built to replace the serving one.
    pub next: Option<NextGeneration>,
    /// A rebuild of the serving generation that replaces it automatically once all replicas have it. It either excludes
    /// an erasure's subject or is a backfill that stores all events individually.
    pub successor: Option<GenerationRecord>,
}

/// The rules of a site's generations, extended to exclude the subjects of erasures.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RedactedRules {
    /// The serving generation at the time these rules were computed.
    pub serving: u32,
    /// The serving generation's rules, with the exclusions added.
    pub rules: Vec<u8>,
    /// The number and extended rules of the next generation, if one was being built.
    pub next: Option<(u32, Vec<u8>)>,
}

impl SiteGenerationSet {
    /// Returns the generation set of a site that was never reprocessed.
    pub(crate) const fn initial(site: SiteId, created: UnixMillis) -> Self {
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

    /// Returns the generation that queries read.
    #[must_use]
    pub const fn serving(&self) -> SiteGeneration {
        SiteGeneration {
            site: self.site,
            generation: Generation(self.serving.generation),
        }
    }

    /// Returns all generations that must be active, ordered by number.
    #[must_use]
    pub fn desired_generations(&self) -> Vec<&GenerationRecord> {
        let next = self.next.as_ref().map(|next| &next.record);
        let successor = self.successor.as_ref();
        let desired = [Some(&self.serving), self.former.as_ref(), next, successor];
        let mut desired: Vec<_> = desired.into_iter().flatten().collect();
        desired.sort_unstable_by_key(|record| record.generation);
        desired
    }

    /// Starts the next generation and discards any successor. That can only be a backfill, because reprocessing is
    /// rejected while an erasure's subject is visible.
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

    /// Discards the next generation or the successor. Succeeds if it was already discarded.
    pub(crate) fn cancel(&mut self, generation: u32) -> Result<(), MetadataError> {
        self.next
            .take_if(|next| next.record.generation == generation);
        self.successor
            .take_if(|successor| successor.generation == generation);
        if self.is_discarded(generation) {
            Ok(())
        } else {
            Err(self.unknown_generation_error(generation))
        }
    }

    /// Switches queries to the next or the former generation.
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
            return Err(self.unknown_generation_error(generation));
        };
        self.former = Some(std::mem::replace(&mut self.serving, to));
        self.switches += 1;
        Ok(())
    }

    /// Discards the former generation. Succeeds if it was already discarded.
    pub(crate) fn accept(&mut self, former: u32) -> Result<(), MetadataError> {
        let discarded = self.former.take_if(|known| known.generation == former);
        match discarded {
            Some(_) => Ok(()),
            None if self.is_discarded(former) => Ok(()),
            None => Err(self.unknown_generation_error(former)),
        }
    }

    /// Starts rebuilding the serving generation, and the next one if any, with the exclusions. The former generation
    /// still contains the subject, so it is discarded.
    pub(crate) fn begin_successor(
        &mut self,
        redacted_rules: RedactedRules,
        created: UnixMillis,
    ) -> Result<u32, MetadataError> {
        let next = self.next.as_ref().map(|next| next.record.generation);
        let is_current = redacted_rules.serving == self.serving.generation
            && redacted_rules
                .next
                .as_ref()
                .map(|(generation, _)| *generation)
                == next;
        if !is_current || self.successor.is_some() {
            return Err(MetadataError::GenerationsChanged { site: self.site });
        }
        self.last += 1;
        let generation = self.last;
        self.successor = Some(GenerationRecord {
            generation,
            rules: redacted_rules.rules,
            label: self.serving.label.clone(),
            created,
        });
        self.former = None;
        if let (Some(next), Some((_, rules))) = (&mut self.next, redacted_rules.next) {
            self.last += 1;
            next.record.generation = self.last;
            next.record.rules = rules;
        }
        Ok(generation)
    }

    /// Switches queries to the successor. This cannot be undone.
    pub(crate) fn activate_successor(&mut self, generation: u32) -> Result<(), MetadataError> {
        if self.serving.generation == generation {
            return Ok(());
        }
        let activated = self
            .successor
            .take_if(|successor| successor.generation == generation);
        self.serving = activated.ok_or_else(|| self.unknown_generation_error(generation))?;
        self.former = None;
        self.switches += 1;
        Ok(())
    }

    /// Restricts the set to the restored generations, given by number with their rules. If the serving generation is
    /// missing, the nearest one serves instead: the previous one, or one that queries were switched to after this set
    /// was stored.
    pub(crate) fn restrict_to(&mut self, restored: &BTreeMap<u32, &Bytes>) {
        let serving = self.serving.generation;
        let distance = |generation: &u32| generation.abs_diff(serving);
        let nearest = restored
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
            let mut known = self.desired_generations().into_iter().cloned();
            let known = known.find(|record| record.generation == generation);
            self.serving = known.unwrap_or(unknown);
        }
        let serving = self.serving.generation;
        let is_lost = |record: &GenerationRecord| {
            record.generation == serving || !restored.contains_key(&record.generation)
        };
        self.former.take_if(|former| is_lost(former));
        self.next.take_if(|next| is_lost(&next.record));
        self.successor.take_if(|successor| is_lost(successor));
        let last = restored.last_key_value().map(|(generation, _)| *generation);
        self.last = self.last.max(last.unwrap_or_default());
    }

    fn is_discarded(&self, generation: u32) -> bool {
        let mut desired = self.desired_generations().into_iter();
        generation <= self.last && !desired.any(|record| record.generation == generation)
    }

    const fn unknown_generation_error(&self, generation: u32) -> MetadataError {
        MetadataError::UnknownGeneration {
            site: self.site,
            generation,
        }
    }
}
