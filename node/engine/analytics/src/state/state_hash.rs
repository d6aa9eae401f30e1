//! Hashes of all of a site's counted data that do not depend on how it is split between memory and the store.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::Bytes;
use ringtail_proto::{HourStart, RowReader, SiteRow};

use super::{RowChanges, error::StateError, site_state::SiteState};
use crate::{
    REMAINDER, ValueId, Values,
    ledger::{BUYER_ROWS, EXPIRED_ORDER_ROWS, LEDGER_ROWS, SUMMARY_ROWS},
    rows::{stored_hour::StoredHour, stored_row::rows_of_run},
    visit::{hit_sum::HitKind, remap::Remap},
};

/// The hashes by which the replicas of a site are compared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ContentHashes {
    /// Covers the visits and everything in `totals`.
    pub exact: [u8; 32],
    /// Covers the totals of each minute and of expired hours, the ledger and the revision of the settings.
    pub totals: [u8; 32],
    /// Whether an hour has exceeded a value cap. The values that it keeps then depend on the timing of checkpoints, so
    /// `exact` may differ between intact replicas.
    pub has_folded_values: bool,
}

/// The hash of one part of a site's data.
enum Item {
    Totals([u8; 32]),
    Visit {
        hash: [u8; 32],
        has_folded_values: bool,
    },
}

impl SiteState {
    /// Returns a blake3 hash over the minutes and visit segments of all hours, stored or in memory, with late events
    /// merged. It uses a canonical order and strings instead of value ids. Equal sets of accepted events have equal
    /// hashes as long as no value cap is exceeded. Expired hours are hashed by their totals. The ledger is included.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn state_hash(&self, rows: &dyn RowReader) -> Result<[u8; 32], StateError> {
        let mut hashes = Vec::new();
        self.for_each_item(
            rows,
            &mut |(Item::Totals(hash) | Item::Visit { hash, .. })| {
                hashes.push(hash);
            },
        )?;
        hashes.sort_unstable();
        Ok(*blake3::hash(hashes.as_flattened()).as_bytes())
    }

    /// Like [`Self::state_hash`], but holds only one stored hour in memory at a time.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn content_hashes(&self, rows: &dyn RowReader) -> Result<ContentHashes, StateError> {
        let mut sums = ContentHashes::default();
        let settings = hash_of(&[&self.settings.revision.to_le_bytes()]);
        add(&mut sums.totals, settings);
        self.for_each_item(rows, &mut |item| match item {
            Item::Totals(hash) => add(&mut sums.totals, hash),
            Item::Visit {
                hash,
                has_folded_values,
            } => {
                add(&mut sums.exact, hash);
                sums.has_folded_values |= has_folded_values;
            }
        })?;
        add(&mut sums.exact, sums.totals);
        Ok(sums)
    }

    fn for_each_item(
        &self,
        rows: &dyn RowReader,
        visit: &mut dyn FnMut(Item),
    ) -> Result<(), StateError> {
        let mut merged = self.clone();
        let mut stored = RowChanges::new(rows, BTreeMap::new());
        stored.extend(merged.checkpoint(rows)?);
        visit_stored(&stored, self.expiry.applied.expired_before, visit)?;
        let hot_from = merged.hot_from.unwrap_or(HourStart(i64::MIN));
        let mut hot: BTreeMap<HourStart, StoredHour> = BTreeMap::new();
        for run in merged.runs.iter() {
            for row in rows_of_run(run, merged.interner.values(), |hour| hour >= hot_from) {
                let hour = hot.entry(row.segment.hour).or_insert_with(|| StoredHour {
                    interner: merged.interner.clone(),
                    ..StoredHour::default()
                });
                hour.rows.push(row);
            }
        }
        for (hour, mut stored) in hot {
            if let Some(sums) = merged.hours.get(&hour) {
                stored.minutes.merge(&sums.minutes);
            }
            visit_hour(hour, &stored, visit);
        }
        Ok(())
    }
}

/// Visits the totals of the expired hours, the visits of all later hours and the ledger.
fn visit_stored(
    rows: &dyn RowReader,
    expired_before: HourStart,
    visit: &mut dyn FnMut(Item),
) -> Result<(), StateError> {
    let (first, last) = (HourStart(i64::MIN), HourStart(i64::MAX));
    let mut result = Ok(());
    for (from, to) in [
        (SiteRow::Rows(expired_before), SiteRow::Rows(last)),
        (
            SiteRow::HourRollup(first),
            SiteRow::HourRollup(expired_before),
        ),
        LEDGER_ROWS,
        SUMMARY_ROWS,
        BUYER_ROWS,
        EXPIRED_ORDER_ROWS,
    ] {
        rows.range(from, to, &mut |row, bytes| {
            let Err(error) = visit_row(row, &bytes, expired_before, visit) else {
                return ControlFlow::Continue(());
            };
            result = Err(error);
            ControlFlow::Break(())
        })?;
    }
    result
}

fn visit_row(
    row: SiteRow,
    bytes: &Bytes,
    expired_before: HourStart,
    visit: &mut dyn FnMut(Item),
) -> Result<(), StateError> {
    match row {
        SiteRow::Rows(hour) => {
            let stored = StoredHour::decode(bytes);
            let stored = stored.map_err(|source| StateError::Row { row, source })?;
            visit_hour(hour, &stored, visit);
        }
        SiteRow::HourRollup(hour) if hour < expired_before => {
            visit(Item::Totals(hash_of(&[&hour.0.to_le_bytes(), bytes])));
        }
        SiteRow::Sales(_)
        | SiteRow::Order(_)
        | SiteRow::Person(_)
        | SiteRow::Visitor(_)
        | SiteRow::Summaries(_)
        | SiteRow::Buyer(_)
        | SiteRow::ExpiredSales(_) => {
            visit(Item::Totals(hash_of(&[bytes])));
        }
        SiteRow::ExpiredOrder(key) => visit(Item::Totals(hash_of(&[&key.to_le_bytes(), bytes]))),
        SiteRow::ImportedTotals(date, number) => {
            let (date, number) = (date.0.to_le_bytes(), number.to_le_bytes());
            visit(Item::Totals(hash_of(&[&date, &number, bytes])));
        }
        _ => {}
    }
    Ok(())
}

fn visit_hour(hour: HourStart, stored: &StoredHour, visit: &mut dyn FnMut(Item)) {
    let minutes = hash_of(&[&hour.0.to_le_bytes(), &stored.minutes_bytes()]);
    visit(Item::Totals(minutes));
    for (row, canonical) in stored.rows.iter().zip(stored.canonical_rows()) {
        let mut finder = RemainderFinder {
            values: stored.interner.values(),
            is_found: false,
        };
        row.collect(&mut finder);
        visit(Item::Visit {
            hash: hash_of(&[&canonical]),
            has_folded_values: finder.is_found,
        });
    }
}

fn hash_of(parts: &[&[u8]]) -> [u8; 32] {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        hasher.update(part);
    }
    *hasher.finalize().as_bytes()
}

/// Adds a hash to a sum of hashes, which does not depend on their order.
fn add(sum: &mut [u8; 32], hash: [u8; 32]) {
    let halves = sum.as_chunks_mut().0.iter_mut();
    for (own, other) in halves.zip(hash.as_chunks().0) {
        *own = (u128::from_le_bytes(*own).wrapping_add(u128::from_le_bytes(*other))).to_le_bytes();
    }
}

/// Finds values that were folded into the remainder.
struct RemainderFinder<'a> {
    values: &'a Values,
    is_found: bool,
}

impl RemainderFinder<'_> {
    const fn check(&mut self, value: ValueId) -> ValueId {
        self.is_found |= value == REMAINDER;
        value
    }
}

impl Remap for RemainderFinder<'_> {
    fn text(&mut self, _: HitKind, value: ValueId) -> ValueId {
        self.check(value)
    }

    fn client(&mut self, value: ValueId) -> ValueId {
        self.check(value)
    }

    fn geo(&mut self, value: ValueId) -> ValueId {
        self.check(value)
    }

    fn acquisition(&mut self, value: ValueId) -> ValueId {
        self.check(value)
    }

    fn details(&mut self, value: ValueId) -> ValueId {
        let details = self.values.details(value).into_iter();
        for detail in details.flat_map(|details| &details.values) {
            self.check(detail.value);
        }
        value
    }
}
