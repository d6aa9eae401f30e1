//! What a ring that begins with the rows of its sites alone makes of decisions about their generations: it can derive none.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_checkpoint::{CheckpointStore, GroupBatch};
use ringtail_proto::{Generation, SiteGeneration};

use crate::{
    directory::Directory,
    error::MetadataError,
    machine::{
        self,
        rows::{self, past_to_row},
    },
    ring::group_placement::METADATA_GROUP,
    site::{
        Site,
        erasure::{Erasure, ErasureStage},
        site_past::SitePast,
    },
    versioned::encode,
};

/// Why an erasure came to nothing.
const STILL_COUNTED: &str = "the mirror that this ring was made from still counted them, and without the site's history nobody can be left out";

/// Lets the metadata in the store count on no other generations than those that are there, given with their rules. What was
/// decided and can never come about is given up; tells of it, for people.
///
/// `leaves_out` tells whether a generation under these rules knows nothing of whom an erasure means.
///
/// # Errors
/// When rows cannot be read or written.
pub fn hold_to_generations(
    store: &dyn CheckpointStore,
    held: &BTreeMap<SiteGeneration, Bytes>,
    leaves_out: impl Fn(&[u8], &Erasure) -> bool,
) -> Result<Vec<String>, MetadataError> {
    let group = store.group(METADATA_GROUP);
    let group = group.map_err(MetadataError::storage)?;
    let directory = Directory::new();
    machine::load(&*group.snapshot(), &directory)?;
    let (mut batch, mut given_up) = (GroupBatch::new(), Vec::new());
    for site in directory.sites() {
        let first = SiteGeneration::first(site.id);
        let last = SiteGeneration {
            generation: Generation(u32::MAX),
            ..first
        };
        let held = held.range(first..=last);
        let held: BTreeMap<u32, &Bytes> =
            held.map(|(at, rules)| (at.generation.0, rules)).collect();
        if held.is_empty() {
            continue;
        }
        let before = directory.past(site.id);
        let before = before.map_or_else(
            || SitePast::birth(site.id, site.created),
            |past| SitePast::clone(&past),
        );
        let mut after = before.clone();
        after.hold_to(&held);
        if after != before {
            batch.put(&rows::past_row(site.id), past_to_row(&after));
        }
        given_up.extend(lost(&site, &before, &after));
        let erasures = directory.erasures().into_iter();
        for erasure in erasures.filter(|erasure| erasure.site == site.id) {
            let Some(stage) = stage_of(&erasure, &after, &leaves_out) else {
                continue;
            };
            if matches!(stage, ErasureStage::Refused(_)) {
                given_up.push(format!(
                    "site {} still counts whom erasure {} means: {STILL_COUNTED}",
                    site.domain, erasure.id
                ));
            }
            let erasure = Erasure {
                stage,
                ..Erasure::clone(&erasure)
            };
            batch.put(&rows::erasure_row(erasure.id), encode(&erasure));
        }
    }
    group.commit(batch).map_err(MetadataError::storage)?;
    Ok(given_up)
}

/// What is said of a site that was to have a later generation than it has.
fn lost(site: &Site, before: &SitePast, after: &SitePast) -> Option<String> {
    let next = before.next.as_ref().map(|next| &next.record);
    let kept = after.wanted();
    let mut wanted = std::iter::once(&before.serving).chain(next);
    let lost = wanted.find(|record| {
        let mut kept = kept.iter();
        record.generation > after.serving.generation
            && !kept.any(|kept| kept.generation == record.generation)
    })?;
    let rules = match lost.label.as_str() {
        "" => String::new(),
        label => format!(" under {label}"),
    };
    Some(format!(
        "site {} is as it was before it was derived anew{rules}: the mirror did not have that yet",
        site.domain
    ))
}

/// How far an erasure is with these generations; none when nothing changes.
fn stage_of(
    erasure: &Erasure,
    past: &SitePast,
    leaves_out: impl Fn(&[u8], &Erasure) -> bool,
) -> Option<ErasureStage> {
    let heir = past.successor.as_ref().unwrap_or(&past.serving);
    let stage = match leaves_out(&heir.rules, erasure) {
        // The heir is complete, and will be read.
        true if past.successor.is_some() => return None,
        true => ErasureStage::Clearing,
        false => ErasureStage::Refused(STILL_COUNTED.to_owned()),
    };
    let is_refused = matches!(erasure.stage, ErasureStage::Refused(_));
    (!is_refused && erasure.stage != stage).then_some(stage)
}

#[cfg(test)]
mod tests {
    use ringtail_checkpoint::MemoryStore;
    use ringtail_proto::{SiteId, UnixMillis};

    use super::*;
    use crate::{
        domain::Domain,
        ids::ErasureId,
        machine::rows::site_to_row,
        site::{
            SiteOptions,
            erasure::ErasureSubject,
            site_past::{GenerationRecord, NextGeneration},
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
            settled_revision: 0,
            keeps_source: false,
            goal_makers: BTreeMap::new(),
            config: std::sync::Arc::default(),
        }
    }

    /// A generation whose rules are the ids of those whom it leaves out.
    fn record(generation: u32, without: &[u8]) -> GenerationRecord {
        GenerationRecord {
            generation,
            rules: without.to_vec(),
            label: format!("rules {generation}"),
            created: UnixMillis(1),
        }
    }

    fn past(
        serving: GenerationRecord,
        former: Option<GenerationRecord>,
        next: Option<GenerationRecord>,
        successor: Option<GenerationRecord>,
    ) -> SitePast {
        let next = next.map(|record| NextGeneration {
            record,
            is_paused: false,
        });
        SitePast {
            last: 3,
            serving,
            former,
            next,
            successor,
            ..SitePast::birth(ID, UnixMillis(1))
        }
    }

    fn erasure(id: u64, stage: ErasureStage) -> Erasure {
        Erasure {
            id: ErasureId(id),
            site: ID,
            domain: site().domain,
            subject: ErasureSubject::Visitor(vec![id]),
            asked: UnixMillis(5),
            visitors: Vec::new(),
            until: UnixMillis(6),
            generation: 1,
            stage,
            cleared: BTreeMap::new(),
        }
    }

    /// What becomes of a site's generations, by number: serving, former, next, successor; then of an erasure; and what is said.
    fn check(
        before: Option<SitePast>,
        erasing: Option<ErasureStage>,
        held: &[(u32, &'static [u8])],
        expect: (&str, Option<&str>, &[&str]),
    ) {
        let store = MemoryStore::default();
        let group = store.group(METADATA_GROUP).expect("memory has room");
        let mut batch = GroupBatch::new();
        batch.put(&rows::site_row(ID), site_to_row(&site()));
        if let Some(past) = &before {
            batch.put(&rows::past_row(ID), past_to_row(past));
        }
        if let Some(stage) = erasing {
            batch.put(&rows::erasure_row(ErasureId(9)), encode(&erasure(9, stage)));
        }
        group.commit(batch).expect("memory has room");
        let held = held.iter().map(|(generation, rules)| {
            let site = SiteGeneration {
                site: ID,
                generation: Generation(*generation),
            };
            (site, Bytes::from_static(rules))
        });
        let leaves_out = |rules: &[u8], erasure: &Erasure| rules.contains(&(erasure.id.0 as u8));
        let said = hold_to_generations(&store, &held.collect(), leaves_out);
        let said = said.expect("memory can be read");
        let directory = Directory::new();
        machine::load(&*group.snapshot(), &directory).expect("just written");
        let past = directory.past(ID);
        let past = past.map_or_else(
            || SitePast::birth(ID, UnixMillis(1)),
            |past| SitePast::clone(&past),
        );
        let number = |record: Option<&GenerationRecord>| match record {
            Some(record) => record.generation.to_string(),
            None => "-".to_owned(),
        };
        let next = past.next.as_ref().map(|next| &next.record);
        let found = [
            Some(&past.serving),
            past.former.as_ref(),
            next,
            past.successor.as_ref(),
        ];
        let found = found.map(number).join(" ");
        let stage = directory.erasure(ErasureId(9));
        let stage = stage.map(|erasure| match &erasure.stage {
            ErasureStage::Refused(_) => "refused",
            ErasureStage::Building => "building",
            ErasureStage::Clearing => "clearing",
            _ => "another",
        });
        assert_eq!((found.as_str(), stage), (expect.0, expect.1), "{before:?}");
        assert_eq!(said.len(), expect.2.len(), "{said:?}");
        for (said, expect) in said.iter().zip(expect.2) {
            assert!(said.contains(expect), "{said}");
        }
    }

    #[test]
    fn reports_read_what_is_there_and_a_reprocessing_that_is_not_is_told() {
        let of = |generation| record(generation, b"");
        check(None, None, &[(0, b"")], ("0 - - -", None, &[]));
        let switched = || Some(past(of(1), Some(of(0)), None, None));
        check(
            switched(),
            None,
            &[(0, b""), (1, b"")],
            ("1 0 - -", None, &[]),
        );
        check(switched(), None, &[(1, b"")], ("1 - - -", None, &[]));
        let lost: &[&str] = &["shop.example is as it was before it was derived anew under rules 1"];
        check(switched(), None, &[(0, b"")], ("0 - - -", None, lost));
        let accepted = Some(past(of(1), None, None, None));
        check(accepted, None, &[(0, b"")], ("0 - - -", None, lost));
        let building = || Some(past(of(0), None, Some(of(1)), None));
        check(building(), None, &[(0, b"")], ("0 - - -", None, lost));
        // The mirror has heard of the sites' rows later than of the metadata.
        check(building(), None, &[(1, b"")], ("1 - - -", None, &[]));
        check(None, None, &[(2, b"")], ("2 - - -", None, &[]));
        // Nothing is there of a site without rows: it has its whole past before it.
        check(building(), None, &[], ("0 - 1 -", None, &[]));
    }

    #[test]
    fn who_is_erased_stays_so_or_it_is_told_that_they_are_not() {
        let (with, without) = (|number| record(number, b""), |number| record(number, &[9]));
        let still: &[&str] = &["still counts whom erasure 9 means"];
        let asked = Some(ErasureStage::Asked);
        check(
            None,
            asked,
            &[(0, b"")],
            ("0 - - -", Some("refused"), still),
        );
        let building = || Some(past(with(0), None, None, Some(without(1))));
        let stage = || Some(ErasureStage::Building);
        check(
            building(),
            stage(),
            &[(0, b"")],
            ("0 - - -", Some("refused"), still),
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
        // The metadata do not know yet that it began.
        let known = Some(ErasureStage::Known);
        check(
            None,
            known,
            &[(1, &[9])],
            ("1 - - -", Some("clearing"), &[]),
        );
        let entered = || Some(past(without(1), None, None, None));
        let clearing = || Some(ErasureStage::Clearing);
        check(
            entered(),
            clearing(),
            &[(1, &[9])],
            ("1 - - -", Some("clearing"), &[]),
        );
        let lost: &[&str] = &["derived anew under rules 1", "still counts"];
        check(
            entered(),
            clearing(),
            &[(0, b"")],
            ("0 - - -", Some("refused"), lost),
        );
        let refused = Some(ErasureStage::Refused("why".to_owned()));
        check(
            None,
            refused,
            &[(0, b"")],
            ("0 - - -", Some("refused"), &[]),
        );
    }
}
