//! A hash of all of a site's counted data that does not depend on how it is split between memory and the store.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::Bytes;
use ringtail_proto::{HourStart, RowReader, SiteRow};

use super::{error::StateError, site_state::SiteState};
use crate::{
    ledger::LEDGER_ROWS,
    rows::{stored_hour::StoredHour, stored_row::rows_of_run},
};

impl SiteState {
    /// Returns a blake3 hash over the minutes and visit segments of all hours, stored or in memory, with late events
    /// merged. It uses a canonical order and strings instead of value ids. Equal sets of accepted events have equal
    /// hashes as long as no value cap is exceeded. Expired hours are hashed by their totals. The ledger is included.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn state_hash(&self, rows: &dyn RowReader) -> Result<[u8; 32], StateError> {
        let mut merged = self.clone();
        let expired_before = self.expiry.applied.expired_before;
        let mut hours = stored_hours(rows, expired_before)?;
        for write in merged.checkpoint(rows)? {
            match write.value {
                Some(value) => hours.insert(write.row, value),
                None => hours.remove(&write.row),
            };
        }
        let hot_from = merged.hot_from.unwrap_or(HourStart(i64::MIN));
        let mut hashes: Vec<[u8; 32]> = Vec::new();
        for (row, bytes) in hours {
            let hour = match row {
                SiteRow::Rows(hour) if hour >= expired_before => hour,
                SiteRow::HourRollup(hour) if hour < expired_before => {
                    let mut hash = blake3::Hasher::new();
                    hash.update(&hour.0.to_le_bytes()).update(&bytes);
                    hashes.push(*hash.finalize().as_bytes());
                    continue;
                }
                SiteRow::Sales(_) | SiteRow::Order(_) | SiteRow::Person(_) => {
                    hashes.push(*blake3::hash(&bytes).as_bytes());
                    continue;
                }
                SiteRow::ImportedTotals(date, number) => {
                    let mut hash = blake3::Hasher::new();
                    hash.update(&date.0.to_le_bytes())
                        .update(&number.to_le_bytes());
                    hashes.push(*hash.update(&bytes).finalize().as_bytes());
                    continue;
                }
                _ => continue,
            };
            let stored = StoredHour::decode(&bytes).map_err(|source| StateError::Row {
                row: SiteRow::Rows(hour),
                source,
            })?;
            hash_hour(hour, stored, &mut hashes);
        }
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
            hash_hour(hour, stored, &mut hashes);
        }
        hashes.sort_unstable();
        let mut hash = blake3::Hasher::new();
        for item_hash in hashes {
            hash.update(&item_hash);
        }
        Ok(*hash.finalize().as_bytes())
    }
}

/// Returns the totals of the expired hours, the visits of all later hours and the ledger.
fn stored_hours(
    rows: &dyn RowReader,
    expired_before: HourStart,
) -> Result<BTreeMap<SiteRow, Bytes>, StateError> {
    let mut hours = BTreeMap::new();
    let mut add = |row, value| {
        hours.insert(row, value);
        ControlFlow::Continue(())
    };
    let (first, last) = (HourStart(i64::MIN), HourStart(i64::MAX));
    rows.range(SiteRow::Rows(expired_before), SiteRow::Rows(last), &mut add)?;
    let last = SiteRow::HourRollup(expired_before);
    rows.range(SiteRow::HourRollup(first), last, &mut add)?;
    rows.range(LEDGER_ROWS.0, LEDGER_ROWS.1, &mut add)?;
    Ok(hours)
}

fn hash_hour(hour: HourStart, stored: StoredHour, hashes: &mut Vec<[u8; 32]>) {
    let mut minutes = blake3::Hasher::new();
    minutes.update(&hour.0.to_le_bytes());
    minutes.update(&stored.minutes_bytes());
    hashes.push(*minutes.finalize().as_bytes());
    for row in stored.canonical_rows() {
        let mut hash = blake3::Hasher::new();
        hash.update(&row);
        hashes.push(*hash.finalize().as_bytes());
    }
}
