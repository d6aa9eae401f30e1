//! Adjusts generations and erasures for a restored ring whose metadata and partitions may be of different ages.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_checkpoint::{CheckpointStore, GroupBatch};
use ringtail_proto::{Generation, SiteGeneration};

use crate::{
    error::MetadataError,
    ids::ErasureId,
    machine::{
        self,
        rows::{self, generation_set_to_row},
    },
    ring::group_placement::METADATA_GROUP,
    site::{
        Site,
        erasure::{Erasure, ErasureStage},
        generation_set::SiteGenerationSet,
    },
    view::MetadataView,
};

/// The reason for rejecting an erasure that the restored rows do not reflect.
const STILL_COUNTED: &str = "the mirror that this ring was restored from still counted them, and they cannot be erased without the site's \
     archive";

/// Restricts the metadata in the store to the restored generations, which are given with their rules, for a ring that has only its
/// sites' rows and cannot rebuild any generation. Abandons the
/// reprocessing and erasures that can no longer complete, and returns a human-readable warning for each.
///
/// `excludes_subject` returns whether a generation with the given rules excludes the subject of an erasure.
///
/// # Errors
/// Fails if rows cannot be read or written.
pub fn restrict_to_restored_generations(
    store: &dyn CheckpointStore,
    restored: &BTreeMap<SiteGeneration, Bytes>,
    excludes_subject: impl Fn(&[u8], &Erasure) -> bool,
) -> Result<Vec<String>, MetadataError> {
    let group = store.group(METADATA_GROUP);
    let group = group.map_err(MetadataError::storage)?;
    let view = MetadataView::new();
    machine::load(&*group.snapshot(), &view)?;
    let (mut batch, mut warnings) = (GroupBatch::new(), Vec::new());
    for site in view.sites() {
        let first = SiteGeneration::first(site.id);
        let last = SiteGeneration {
            generation: Generation(u32::MAX),
            ..first
        };
        let restored = restored.range(first..=last);
        let restored: BTreeMap<u32, &Bytes> = restored
            .map(|(at, rules)| (at.generation.0, rules))
            .collect();
        if restored.is_empty() {
            continue;
        }
        let before = view.generation_set(site.id);
        let before = before.map_or_else(
            || SiteGenerationSet::initial(site.id, site.created),
            |generation_set| SiteGenerationSet::clone(&generation_set),
        );
        let mut after = before.clone();
        after.restrict_to(&restored);
        if after != before {
            batch.put(
                &rows::generation_set_row(site.id),
                generation_set_to_row(&after),
            );
        }
        warnings.extend(lost_generation_warning(&site, &before, &after));
        let erasures = view.erasures().into_iter();
        for erasure in erasures.filter(|erasure| erasure.site == site.id) {
            let Some(stage) = restored_stage(&erasure, &after, &excludes_subject) else {
                continue;
            };
            if matches!(stage, ErasureStage::Rejected(_)) {
                warnings.push(format!(
                    "site {} still counts the subject of erasure {}: {STILL_COUNTED}",
                    site.domain, erasure.id
                ));
            }
            let erasure = Erasure {
                stage,
                ..Erasure::clone(&erasure)
            };
            batch.put(
                &rows::erasure_row(erasure.id),
                rows::erasure_to_row(&erasure),
            );
        }
    }
    group.commit(batch).map_err(MetadataError::storage)?;
    Ok(warnings)
}

/// Adds the exclusions of the recorded erasures to the rules of their sites again, for a ring whose partitions may be older than its
/// metadata. Such a partition may still have the subjects' events, and lack the rows to which the exclusions have moved.
///
/// `extend` returns rules with an erasure's exclusions added, or `None` if they do not fit. Returns the erasures that did not fit.
///
/// # Errors
/// Fails if rows cannot be read or written.
pub fn restore_exclusions(
    store: &dyn CheckpointStore,
    extend: impl Fn(&[u8], &Erasure) -> Option<Vec<u8>>,
) -> Result<Vec<ErasureId>, MetadataError> {
    let group = store
        .group(METADATA_GROUP)
        .map_err(MetadataError::storage)?;
    let view = MetadataView::new();
    machine::load(&*group.snapshot(), &view)?;
    let (mut sets, mut omitted) = (BTreeMap::new(), Vec::new());
    for erasure in view
        .erasures()
        .iter()
        .filter(|erasure| erasure.has_taken_effect())
    {
        let Some(stored) = view.generation_set(erasure.site) else {
            continue;
        };
        let set = sets
            .entry(erasure.site)
            .or_insert_with(|| SiteGenerationSet::clone(&stored));
        let next = set.next.as_mut().map(|next| &mut next.record);
        for record in [
            Some(&mut set.serving),
            set.former.as_mut(),
            next,
            set.successor.as_mut(),
        ]
        .into_iter()
        .flatten()
        {
            match extend(&record.rules, erasure) {
                Some(rules) => record.rules = rules,
                None => omitted.push(erasure.id),
            }
        }
    }
    let mut batch = GroupBatch::new();
    for (site, set) in sets {
        batch.put(&rows::generation_set_row(site), generation_set_to_row(&set));
    }
    group.commit(batch).map_err(MetadataError::storage)?;
    omitted.dedup();
    Ok(omitted)
}

/// Returns a warning if the site was supposed to have a newer generation than the restored one.
fn lost_generation_warning(
    site: &Site,
    before: &SiteGenerationSet,
    after: &SiteGenerationSet,
) -> Option<String> {
    let next = before.next.as_ref().map(|next| &next.record);
    let kept = after.desired_generations();
    let mut desired = std::iter::once(&before.serving).chain(next);
    let lost = desired.find(|record| {
        let mut kept = kept.iter();
        record.generation > after.serving.generation
            && !kept.any(|kept| kept.generation == record.generation)
    })?;
    let rules = match lost.label.as_str() {
        "" => String::new(),
        label => format!(" with the rules {label}"),
    };
    Some(format!(
        "site {} is restored to its state before it was reprocessed{rules}: the mirror did not have the new \
         generation yet",
        site.domain
    ))
}

/// Returns an erasure's stage given the restored generations, or `None` if it is unchanged.
fn restored_stage(
    erasure: &Erasure,
    generation_set: &SiteGenerationSet,
    excludes_subject: impl Fn(&[u8], &Erasure) -> bool,
) -> Option<ErasureStage> {
    let latest = generation_set
        .successor
        .as_ref()
        .unwrap_or(&generation_set.serving);
    // Only the site's state shows whether it has this change. Its leader checks that.
    if erasure
        .in_place
        .as_ref()
        .is_some_and(|change| change.generation == latest.generation)
    {
        return None;
    }
    // The exclusions of a finished erasure leave the rules, so later generations lack them.
    let never_counted =
        erasure.has_taken_effect() && (1..=latest.generation).contains(&erasure.generation);
    let stage = match never_counted || excludes_subject(&latest.rules, erasure) {
        // The successor is complete and will become the serving generation.
        true if generation_set.successor.is_some() => return None,
        true => ErasureStage::Clearing,
        false => ErasureStage::Rejected(STILL_COUNTED.to_owned()),
    };
    let is_rejected = matches!(erasure.stage, ErasureStage::Rejected(_));
    (!is_rejected && erasure.stage != stage).then_some(stage)
}

#[cfg(test)]
mod tests {
    use ringtail_checkpoint::MemoryStore;
    use ringtail_proto::{SiteId, UnixMillis};

    use super::*;
    use crate::{
        domain::Domain,
        machine::rows::site_to_row,
        site::{
            SiteOptions,
            erasure::ErasureSubject,
            generation_set::{GenerationRecord, NextGeneration},
        },
    };

    const ID: SiteId = SiteId(7);

    fn site() -> Site {
        Site {
            id: ID,
            domain: Domain::parse("shop.example").expect("a domain"),
            aliases: Vec::new(),
            timezone: "UTC".into(),
            is_paused: false,
            created: UnixMillis(1),
            settings: SiteOptions::new(1),
            delivered_revision: 0,
            keeps_source: false,
            goal_creators: BTreeMap::new(),
            config: std::sync::Arc::default(),
        }
    }

    /// Returns a generation whose rules are the ids of the erasures that it excludes.
    fn record(generation: u32, without: &[u8]) -> GenerationRecord {
        GenerationRecord {
            generation,
            rules: without.to_vec(),
            label: format!("v{generation}"),
            created: UnixMillis(1),
        }
    }

    fn generation_set(
        serving: GenerationRecord,
        former: Option<GenerationRecord>,
        next: Option<GenerationRecord>,
        successor: Option<GenerationRecord>,
    ) -> SiteGenerationSet {
        let next = next.map(|record| NextGeneration {
            record,
            is_paused: false,
        });
        SiteGenerationSet {
            last: 3,
            serving,
            former,
            next,
            successor,
            ..SiteGenerationSet::initial(ID, UnixMillis(1))
        }
    }

    fn erasure(id: u64, stage: ErasureStage) -> Erasure {
        Erasure {
            id: ErasureId(id),
            site: ID,
            domain: site().domain,
            subject: ErasureSubject::Visitor(vec![id]),
            requested_at: UnixMillis(5),
            visitors: Vec::new(),
            shared_devices: Vec::new(),
            other_user_ids: Vec::new(),
            until: UnixMillis(6),
            generation: 1,
            stage,
            cleared: BTreeMap::new(),
            in_place: None,
        }
    }

    /// Checks the resulting generation numbers (serving, former, next, successor), the erasure's stage and the
    /// warnings.
    fn check(
        before: Option<SiteGenerationSet>,
        erasing: Option<ErasureStage>,
        restored: &[(u32, &'static [u8])],
        expect: (&str, Option<&str>, &[&str]),
    ) {
        let store = MemoryStore::default();
        let group = store
            .group(METADATA_GROUP)
            .expect("the memory store does not fail");
        let mut batch = GroupBatch::new();
        batch.put(&rows::site_row(ID), site_to_row(&site()));
        if let Some(generation_set) = &before {
            batch.put(
                &rows::generation_set_row(ID),
                generation_set_to_row(generation_set),
            );
        }
        if let Some(stage) = erasing {
            batch.put(
                &rows::erasure_row(ErasureId(9)),
                rows::erasure_to_row(&erasure(9, stage)),
            );
        }
        group.commit(batch).expect("the memory store does not fail");
        let restored = restored.iter().map(|(generation, rules)| {
            let site = SiteGeneration {
                site: ID,
                generation: Generation(*generation),
            };
            (site, Bytes::from_static(rules))
        });
        let excludes_subject =
            |rules: &[u8], erasure: &Erasure| rules.contains(&(erasure.id.0 as u8));
        let warnings =
            restrict_to_restored_generations(&store, &restored.collect(), excludes_subject);
        let warnings = warnings.expect("the memory store does not fail");
        let view = MetadataView::new();
        machine::load(&*group.snapshot(), &view).expect("just written");
        let generation_set = view.generation_set(ID);
        let generation_set = generation_set.map_or_else(
            || SiteGenerationSet::initial(ID, UnixMillis(1)),
            |generation_set| SiteGenerationSet::clone(&generation_set),
        );
        let number = |record: Option<&GenerationRecord>| match record {
            Some(record) => record.generation.to_string(),
            None => "-".to_owned(),
        };
        let next = generation_set.next.as_ref().map(|next| &next.record);
        let found = [
            Some(&generation_set.serving),
            generation_set.former.as_ref(),
            next,
            generation_set.successor.as_ref(),
        ];
        let found = found.map(number).join(" ");
        let stage = view.erasure(ErasureId(9));
        let stage = stage.map(|erasure| match &erasure.stage {
            ErasureStage::Rejected(_) => "refused",
            ErasureStage::Building => "building",
            ErasureStage::Clearing => "clearing",
            _ => "another",
        });
        assert_eq!((found.as_str(), stage), (expect.0, expect.1), "{before:?}");
        assert_eq!(warnings.len(), expect.2.len(), "{warnings:?}");
        for (warnings, expect) in warnings.iter().zip(expect.2) {
            assert!(warnings.contains(expect), "{warnings}");
        }
    }

    #[test]
    fn a_later_generation_lacks_the_subject_of_a_retired_erasure() {
        let set = generation_set(record(2, b""), None, None, None);
        check(
            Some(set),
            Some(ErasureStage::Clearing),
            &[(2, b"")],
            ("2 - - -", Some("clearing"), &[]),
        );
    }

    #[test]
    fn a_recovery_returns_retired_exclusions_to_the_rules_as_far_as_they_fit() {
        let store = MemoryStore::default();
        let group = store
            .group(METADATA_GROUP)
            .expect("the memory store does not fail");
        let set = generation_set(record(1, b""), None, Some(record(2, b"")), None);
        let mut batch = GroupBatch::new();
        batch.put(&rows::site_row(ID), site_to_row(&site()));
        batch.put(&rows::generation_set_row(ID), generation_set_to_row(&set));
        for (id, stage) in [
            (1, ErasureStage::Clearing),
            (2, ErasureStage::Resolved),
            (3, ErasureStage::Clearing),
            (4, ErasureStage::Clearing),
        ] {
            batch.put(
                &rows::erasure_row(ErasureId(id)),
                rows::erasure_to_row(&erasure(id, stage)),
            );
        }
        group.commit(batch).expect("the memory store does not fail");
        let extend = |rules: &[u8], erasure: &Erasure| {
            (rules.len() < 2).then(|| [rules, &[erasure.id.0 as u8]].concat())
        };
        let omitted = restore_exclusions(&store, extend).expect("the memory store does not fail");
        assert_eq!(omitted, [ErasureId(4)]);
        let view = MetadataView::new();
        machine::load(&*group.snapshot(), &view).expect("just written");
        let set = view.generation_set(ID).expect("just written");
        assert!(
            set.desired_generations()
                .iter()
                .all(|it| it.rules == [1, 3]),
            "{set:?}"
        );
    }

    #[test]
    fn restored_generation_serves_and_lost_reprocessing_is_reported() {
        let of = |generation| record(generation, b"");
        check(None, None, &[(0, b"")], ("0 - - -", None, &[]));
        let switched = || Some(generation_set(of(1), Some(of(0)), None, None));
        check(
            switched(),
            None,
            &[(0, b""), (1, b"")],
            ("1 0 - -", None, &[]),
        );
        check(switched(), None, &[(1, b"")], ("1 - - -", None, &[]));
        let lost: &[&str] = &["rules v1"];
        check(switched(), None, &[(0, b"")], ("0 - - -", None, lost));
        let accepted = Some(generation_set(of(1), None, None, None));
        check(accepted, None, &[(0, b"")], ("0 - - -", None, lost));
        let building = || Some(generation_set(of(0), None, Some(of(1)), None));
        check(building(), None, &[(0, b"")], ("0 - - -", None, lost));
        // The mirror's site rows are newer than its metadata.
        check(building(), None, &[(1, b"")], ("1 - - -", None, &[]));
        check(None, None, &[(2, b"")], ("2 - - -", None, &[]));
        // A site without restored rows is left unchanged, because it has no history to lose.
        check(building(), None, &[], ("0 - 1 -", None, &[]));
    }

    #[test]
    fn erasure_is_preserved_or_reported_as_lost() {
        let (with, without) = (|number| record(number, b""), |number| record(number, &[9]));
        let still_counted: &[&str] = &["erasure 9"];
        let requested = Some(ErasureStage::Requested);
        check(
            None,
            requested,
            &[(0, b"")],
            ("0 - - -", Some("refused"), still_counted),
        );
        let building = || Some(generation_set(with(0), None, None, Some(without(1))));
        let stage = || Some(ErasureStage::Building);
        check(
            building(),
            stage(),
            &[(0, b"")],
            ("0 - - -", Some("refused"), still_counted),
        );
        let both: &[(u32, &[u8])] = &[(0, b""), (1, &[9])];
        check(
            building(),
            stage(),
            both,
            ("0 - - 1", Some("building"), &[]),
        );
        check(
            building(),
            stage(),
            &[(1, &[9])],
            ("1 - - -", Some("clearing"), &[]),
        );
        // The metadata does not record yet that the build has started.
        let known = Some(ErasureStage::Resolved);
        check(
            None,
            known,
            &[(1, &[9])],
            ("1 - - -", Some("clearing"), &[]),
        );
        let entered = || Some(generation_set(without(1), None, None, None));
        let clearing = || Some(ErasureStage::Clearing);
        check(
            entered(),
            clearing(),
            &[(1, &[9])],
            ("1 - - -", Some("clearing"), &[]),
        );
        let lost: &[&str] = &["rules v1", "still counts"];
        check(
            entered(),
            clearing(),
            &[(0, b"")],
            ("0 - - -", Some("refused"), lost),
        );
        let rejected = Some(ErasureStage::Rejected("why".to_owned()));
        check(
            None,
            rejected,
            &[(0, b"")],
            ("0 - - -", Some("refused"), &[]),
        );
    }
}
