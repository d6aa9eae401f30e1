//! The binary encoding of cell tables: column by column, with numbers as varints.

use ringtail_proto::Text;
use smallvec::SmallVec;

use super::{
    sums::{Cell, RevenueSum},
    table::{CellTable, Remainder},
    uniques::{Precision, Uniques},
    wire::{ByteReader, ByteWriter, RollupDecodeError},
};
use crate::money::{decode_currency, encode_currency};

/// A table with more values is treated as corrupt. Hot hours keep at most 10,000.
const TABLE_VALUES_MAX: u64 = 1 << 20;

/// The sums of a table, one column each. The order is part of the format.
const COLUMNS: [Column; 11] = [
    (|cell| cell.events, |cell| &mut cell.events),
    (|cell| cell.pageviews, |cell| &mut cell.pageviews),
    (|cell| cell.visits, |cell| &mut cell.visits),
    (|cell| cell.entrances, |cell| &mut cell.entrances),
    (|cell| cell.bounces, |cell| &mut cell.bounces),
    (|cell| cell.duration_ms, |cell| &mut cell.duration_ms),
    (
        |cell| cell.visit_pageviews,
        |cell| &mut cell.visit_pageviews,
    ),
    (|cell| cell.engaged_visits, |cell| &mut cell.engaged_visits),
    (|cell| cell.scroll_sum, |cell| &mut cell.scroll_sum),
    (|cell| cell.scroll_count, |cell| &mut cell.scroll_count),
    (|cell| cell.engaged_ms, |cell| &mut cell.engaged_ms),
];

/// The getter and the mutable accessor for one column of a cell.
type Column = (fn(&Cell) -> u64, fn(&mut Cell) -> &mut u64);

/// Encodes a table. The layout is: the number of values, the remainder's number of values plus one (0 without a
/// remainder), the lengths of the values, their bytes, each column of sums, revenue and visitors. The remainder's cell
/// comes last in each column.
pub(super) fn encode_table(table: &CellTable) -> Vec<u8> {
    let mut writer = ByteWriter::default();
    let remainder = table.remainder();
    writer.varint(table.cells().len() as u64);
    writer.varint(remainder.map_or(0, |remainder| remainder.values.saturating_add(1)));
    for (value, _) in table.cells() {
        writer.varint(value.len() as u64);
    }
    for (value, _) in table.cells() {
        writer.bytes(value.as_bytes());
    }
    let cells = || {
        let kept = table.cells().iter().map(|(_, cell)| cell);
        kept.chain(remainder.map(|remainder| &remainder.cell))
    };
    for (read, _) in COLUMNS {
        cells().for_each(|cell| writer.varint(read(cell)));
    }
    for cell in cells() {
        writer.varint(cell.revenue.len() as u64);
        for sum in &cell.revenue {
            writer.bytes(&encode_currency(sum.currency, sum.events > 0));
            writer.varint_i128(sum.amount_micros);
            if sum.events > 0 {
                writer.varint(sum.events);
            }
        }
    }
    cells().for_each(|cell| cell.visitors.encode(&mut writer));
    writer.0
}

/// Decodes the output of [`encode_table`]. Fails if there are trailing bytes.
pub(super) fn decode_table(
    bytes: &[u8],
    precision: Precision,
) -> Result<CellTable, RollupDecodeError> {
    let mut reader = ByteReader(bytes);
    let count = reader.count()?;
    if count as u64 > TABLE_VALUES_MAX {
        return Err(RollupDecodeError::Malformed("too many values"));
    }
    let remainder_values = reader.varint()?;
    let values = decode_values(&mut reader, count)?;
    let cell_count = count + usize::from(remainder_values > 0);
    let mut cells = vec![Cell::new(precision); cell_count];
    for (_, write) in COLUMNS {
        for cell in &mut cells {
            *write(cell) = reader.varint()?;
        }
    }
    for cell in &mut cells {
        cell.revenue = decode_revenue(&mut reader)?;
    }
    for cell in &mut cells {
        cell.visitors = Uniques::decode(&mut reader, precision)?;
    }
    if !reader.0.is_empty() {
        return Err(RollupDecodeError::Malformed(
            "trailing bytes after the table",
        ));
    }
    let remainder = (remainder_values > 0)
        .then(|| cells.pop())
        .flatten()
        .map(|cell| Remainder {
            values: remainder_values - 1,
            cell,
        });
    let cells = values.into_iter().zip(cells).collect();
    Ok(CellTable::from_cells(cells, remainder, precision))
}

/// Decodes the values, which must be sorted and distinct. They share one allocation.
fn decode_values(
    reader: &mut ByteReader<'_>,
    count: usize,
) -> Result<Vec<Text>, RollupDecodeError> {
    let mut lengths = Vec::with_capacity(count);
    let mut total = 0_usize;
    for _ in 0..count {
        let length = reader.varint()?;
        let length = usize::try_from(length).map_err(|_| RollupDecodeError::Truncated)?;
        total = total
            .checked_add(length)
            .ok_or(RollupDecodeError::Truncated)?;
        lengths.push(length);
    }
    let mut shared = bytes::Bytes::copy_from_slice(reader.bytes(total)?);
    let mut values: Vec<Text> = Vec::with_capacity(count);
    for length in lengths {
        let bytes = shared.split_to(length);
        if std::str::from_utf8(&bytes).is_err() {
            return Err(RollupDecodeError::Malformed("a value is not UTF-8"));
        }
        let value = Text::from_bytes(bytes);
        if values.last().is_some_and(|last| *last >= value) {
            return Err(RollupDecodeError::Malformed("values are not in order"));
        }
        values.push(value);
    }
    Ok(values)
}

fn decode_revenue(
    reader: &mut ByteReader<'_>,
) -> Result<SmallVec<[RevenueSum; 1]>, RollupDecodeError> {
    let mut sums: SmallVec<[RevenueSum; 1]> = SmallVec::new();
    for _ in 0..reader.count()? {
        let (currency, has_event_count) = decode_currency(reader.array()?).ok_or(
            RollupDecodeError::Malformed("a currency is not three letters"),
        )?;
        let sum = RevenueSum {
            currency,
            amount_micros: reader.varint_i128()?,
            events: if has_event_count { reader.varint()? } else { 0 },
        };
        if has_event_count != (sum.events > 0) {
            return Err(RollupDecodeError::Malformed(
                "a revenue sum has an event count of zero",
            ));
        }
        if sums.last().is_some_and(|last| last.key() >= sum.key()) {
            return Err(RollupDecodeError::Malformed("currencies are not in order"));
        }
        sums.push(sum);
    }
    Ok(sums)
}
