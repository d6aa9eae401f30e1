//! The totals that remain of a day after its visits have expired.
//!
//! Each hour keeps the site's total. The other dimensions are kept for the whole day, in the rollup of its first hour
//! with data, so that reports and the roll-up job find them without knowing about the expiry.
//!
//! A visitor has the same hash in all tables, from which a visit could be reassembled. Each dimension other than the
//! total therefore gets new hashes under a key that is never stored.

use std::ops::Range;

use bytes::Bytes;
use ringtail_proto::{HourStart, RowReader, SiteRow, stored::HourTotals};

use super::{
    roll_up_job::{DaySums, RollUpError, Span, day_of, first_hour, full_hour_rollup, hour_rollups},
    rollup::HourRollup,
    table::{CellTable, ROLLUP_VALUES_MAX},
};
use crate::{AppliedSettings, Dimension};

/// The maximum number of days in one command, which bounds the rows that its checkpoint deletes.
const COMMAND_DAYS_MAX: usize = 31;
/// The size at which no more days are added to a command.
const COMMAND_BYTES_MAX: usize = 1 << 20;
/// The maximum size of one day's dimensions. A larger day keeps fewer values, so that it fits into a log entry.
const DAY_BYTES_MAX: usize = 3 << 20;

/// Returns the totals of as many leading days of `hours` as fit into one command, and the end of those days.
pub(crate) fn expired_totals(
    rows: &dyn RowReader,
    settings: &AppliedSettings,
    hours: Range<HourStart>,
    secret: &[u8; 32],
) -> Result<(Vec<HourTotals>, HourStart), RollUpError> {
    let mut totals: Vec<HourTotals> = Vec::new();
    let mut from = hours.start;
    for _ in 0..COMMAND_DAYS_MAX {
        let Some(start) = first_hour(rows, from, hours.end)? else {
            return Ok((totals, hours.end));
        };
        let end = day_of(&settings.zone, start).end.min(hours.end);
        let day = Span { start, end };
        totals.extend(day_totals(rows, day, settings.sketch_key, secret)?);
        from = end;
        if totals.iter().map(|hour| hour.rollup.len()).sum::<usize>() >= COMMAND_BYTES_MAX {
            break;
        }
    }
    Ok((totals, from))
}

fn day_totals(
    rows: &dyn RowReader,
    day: Span,
    sketch_key: u64,
    secret: &[u8; 32],
) -> Result<Vec<HourTotals>, RollUpError> {
    let mut sums = DaySums::default();
    let mut hours = Vec::new();
    for (row, bytes) in hour_rollups(rows, day)? {
        let SiteRow::HourRollup(hour) = row else {
            continue;
        };
        let rollup = full_hour_rollup(rows, row, &bytes, sketch_key)?;
        sums.add(&rollup);
        let total = rollup.table(Dimension::Total).cloned();
        hours.push((hour, total.unwrap_or(CellTable::new(Dimension::Total))));
    }
    let mut dimensions = sums.finish();
    dimensions.retain(|(dimension, _)| *dimension != Dimension::Total);
    let totals = hours.into_iter().map(|(hour, total)| HourTotals {
        hour_ms: hour.0,
        rollup: encode(
            total,
            &std::mem::take(&mut dimensions),
            secret,
            DAY_BYTES_MAX,
        ),
    });
    Ok(totals.collect())
}

/// Encodes an hour's total together with anonymized `dimensions`, halving their values until the result fits.
fn encode(
    total: CellTable,
    dimensions: &[(Dimension, CellTable)],
    secret: &[u8; 32],
    bytes_max: usize,
) -> Bytes {
    let mut values_max = ROLLUP_VALUES_MAX;
    loop {
        let tables = dimensions.iter().map(|(dimension, table)| {
            let key = blake3::keyed_hash(secret, &dimension.code().to_le_bytes());
            let mut table = table.clone().truncate(values_max);
            table.rekey_visitors(key.as_bytes());
            (*dimension, table)
        });
        let tables = tables.chain([(Dimension::Total, total.clone())]);
        let rollup = HourRollup::new(tables.collect()).encode();
        if rollup.len() <= bytes_max || values_max == 0 {
            return rollup;
        }
        values_max /= 2;
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::Text;

    use super::*;
    use crate::{Cell, Precision, Uniques};

    #[test]
    fn oversized_day_keeps_fewer_values_and_all_events() {
        let cells = (0..400).map(|number: u64| {
            let mut cell = Cell::new(Precision::Value);
            cell.events = 1;
            cell.visitors.insert(Uniques::hash(number.into(), 1));
            (Text::from(format!("/{number}")), cell)
        });
        let pages = CellTable::from_cells(cells.collect(), None, Precision::Value);
        let total = CellTable::new(Dimension::Total);
        let encoded = encode(total, &[(Dimension::Page, pages)], &[7; 32], 2_000);
        assert!(encoded.len() <= 2_000, "{}", encoded.len());
        let rollup = HourRollup::decode(&encoded).unwrap();
        let pages = rollup.table(Dimension::Page).unwrap();
        assert!((1..400).contains(&pages.cells().len()));
        assert_eq!(pages.sum().events, 400);
    }
}
