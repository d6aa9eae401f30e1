//! Conversion of an erasure's subject into rule exclusions and archive removals.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_analytics::{Exclusion, ExclusionFilter, ExclusionSubject};
use ringtail_archive::{IndexKey, RowView};
use ringtail_history::{Removal, RemovedRows};
use ringtail_metadata::{Erasure, ErasureStage, ErasureSubject};
use ringtail_proto::{Generation, HourStart, SiteId, UnixMillis};

/// Returns the exclusions to add to the site's rules. A site deletion has none.
pub fn exclusions(erasure: &Erasure) -> Vec<Exclusion> {
    let until = Some(erasure.until);
    let exclusion = |subject| Exclusion { subject, until };
    let devices = erasure.shared_devices.iter().map(|span| Exclusion {
        subject: ExclusionSubject::SharedDevice {
            visitor: span.visitor,
            from: span.from,
        },
        until: Some(span.until.min(erasure.until)),
    });
    match &erasure.subject {
        ErasureSubject::Visitor(visitors) => {
            let visitors = visitors.iter().chain(&erasure.visitors).copied();
            visitors
                .map(ExclusionSubject::Visitor)
                .map(exclusion)
                .chain(devices)
                .collect()
        }
        ErasureSubject::User(id) => {
            let user = exclusion(ExclusionSubject::User {
                id: *id,
                visitors: erasure.visitors.clone(),
            });
            let other_ids = erasure.other_user_ids.iter().map(|id| {
                exclusion(ExclusionSubject::User {
                    id: *id,
                    visitors: Vec::new(),
                })
            });
            std::iter::once(user)
                .chain(other_ids)
                .chain(devices)
                .collect()
        }
        ErasureSubject::Site => Vec::new(),
        ErasureSubject::Imports(sources) => {
            let subjects = sources.iter().copied().map(ExclusionSubject::Import);
            subjects
                .map(|subject| Exclusion {
                    subject,
                    until: None,
                })
                .collect()
        }
    }
}

/// Returns the rows to remove from the archive while an erasure is in the purge phase.
pub(crate) fn removal(erasure: &Erasure) -> Option<Removal> {
    if erasure.stage != ErasureStage::Clearing {
        return None;
    }
    let rows = match &erasure.subject {
        ErasureSubject::Site => RemovedRows::All,
        _ => row_filter(erasure)?,
    };
    Some(Removal {
        site: erasure.site,
        name: erasure.id.0,
        // The rules define the cutoff for events. Visits that extend past it are removed entirely.
        before: UnixMillis(i64::MAX),
        rows,
        is_urgent: true,
    })
}

/// Returns a filter for the subject's rows, or `None` if the exclusions exceed their limit and therefore never applied.
fn row_filter(erasure: &Erasure) -> Option<RemovedRows> {
    let excluded = ExclusionFilter::new(&exclusions(erasure)).ok()?;
    let (site, first) = (erasure.site, erasure.generation);
    let in_place = erasure.in_place.clone();
    let changed = in_place.as_ref().map(|change| change.generation);
    let ended = (0..first).filter(|generation| Some(*generation) != changed);
    let hours = in_place.iter().flat_map(|change| &change.hours);
    let keys: BTreeSet<IndexKey> = index_keys(site, &exclusions(erasure))
        .into_iter()
        .chain(ended.map(|ended| IndexKey::visits_of_generation(site, Generation(ended))))
        .chain(hours.map(|hour| IndexKey::visits_of_day(site, UnixMillis(hour.0))))
        .collect();
    let is_removed = move |row: &RowView<'_>| match (row.generation, &in_place) {
        (None, _) => row.visitor.is_some_and(|visitor| {
            let (previous, user) = (row.visitor_previous, row.user_id);
            excluded.contains(visitor, previous, user, row.time)
                || row
                    .import_source
                    .is_some_and(|it| excluded.contains_import(it))
        }),
        // The changed hours are archived again.
        (Some(generation), Some(change)) if generation.0 == change.generation => {
            row.index < change.index && change.hours.contains(&HourStart(row.time.0))
        }
        // Ended generations are no longer queried, and later ones do not contain the subject.
        (Some(generation), _) => generation.0 < first,
    };
    Some(RemovedRows::Matching {
        keys: keys.into_iter().collect(),
        predicate: Arc::new(is_removed),
    })
}

/// Returns the keys by which the archive's indexes find the excluded events.
pub(crate) fn index_keys(site: SiteId, exclusions: &[Exclusion]) -> Vec<IndexKey> {
    let mut keys = Vec::new();
    for exclusion in exclusions {
        match &exclusion.subject {
            ExclusionSubject::Visitor(visitor) | ExclusionSubject::SharedDevice { visitor, .. } => {
                keys.push(IndexKey::visitor(site, *visitor))
            }
            ExclusionSubject::Import(source) => keys.push(IndexKey::import(*source)),
            ExclusionSubject::User { id, visitors } => {
                keys.push(IndexKey::user(site, *id));
                keys.extend(
                    visitors
                        .iter()
                        .map(|visitor| IndexKey::visitor(site, *visitor)),
                );
            }
        }
    }
    keys
}
