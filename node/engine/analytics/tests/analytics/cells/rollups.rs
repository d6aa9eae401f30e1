//! Tests that rollups round-trip, stay readable in later versions and report corruption as an error.

use std::path::Path;

use proptest::prelude::*;
use ringtail_analytics::{
    CellTable, Dimension, DimensionRollup, HourRollup, ROLLUP_VALUES_MAX, RollupDecodeError,
    rollup_dimensions,
};

use super::{
    fold::{fold, fold_all},
    sample::{OwnedRow, any_rows, money},
};

/// Builds a rollup that uses every part of the format: exact and estimated visitors, revenue, non-ASCII text and a
/// remainder.
fn golden_rollup() -> HourRollup {
    let mut rows: Vec<OwnedRow> = (0..300)
        .map(|visitor| OwnedRow::bounce(visitor, 0))
        .collect();
    rows[0].revenue = vec![money("EUR", 12_500_000), money("USD", -1)];
    rows[1].client = 4;
    rows[1].hits[0].scroll_depth = Some(80);
    rows[1].hits[0].engaged_ms = 12_345;
    rows[1].hits[0].dimension = Dimension::Property(15);
    let mut tables = fold_all(&rows).tables().to_vec();
    let many: Vec<OwnedRow> = (0..40).map(|page| OwnedRow::bounce(1, page)).collect();
    tables.push((
        Dimension::Hostname,
        fold(&many, Dimension::Page).truncate(2),
    ));
    HourRollup::new(tables)
}

fn golden(name: &str, bytes: &[u8]) -> Vec<u8> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/golden")
        .join(name);
    if !path.exists() {
        std::fs::write(&path, bytes).unwrap();
        panic!(
            "{} did not exist and was written; review and commit it",
            path.display()
        );
    }
    std::fs::read(path).unwrap()
}

#[test]
fn version_1_hour_rollups_stay_readable() {
    let page = golden_rollup();
    let stored = golden("hour_page_v1.bin", &page.encode());
    assert_eq!(stored[0], 1);
    assert_eq!(HourRollup::decode(&stored).unwrap(), page);
}

#[test]
fn version_1_day_and_month_rollups_stay_readable() {
    let table = golden_rollup().table(Dimension::Total).unwrap().clone();
    let page = DimensionRollup { table };
    let stored = golden("dimension_page_v1.bin", &page.encode());
    assert_eq!(stored[0], 1);
    assert_eq!(
        DimensionRollup::decode(&stored, Dimension::Total).unwrap(),
        page
    );
}

#[test]
fn rollups_of_a_newer_version_are_rejected() {
    let mut bytes = golden_rollup().encode().to_vec();
    bytes[0] = 9;
    let expect = RollupDecodeError::Version { found: 9, known: 3 };
    assert_eq!(HourRollup::decode(&bytes), Err(expect.clone()));
    assert_eq!(
        DimensionRollup::decode(&bytes, Dimension::Total),
        Err(expect)
    );
    assert_eq!(HourRollup::decode(&[]), Err(RollupDecodeError::Truncated));
}

#[test]
fn rollups_keep_the_largest_values_and_one_remainder() {
    let rows: Vec<OwnedRow> = (0..1_500)
        .map(|page| OwnedRow::bounce(u64::from(page), page))
        .collect();
    let page = HourRollup::decode(&fold_all(&rows).encode()).unwrap();
    let kept = page.table(Dimension::Page).unwrap();
    assert_eq!(kept.cells().len(), ROLLUP_VALUES_MAX);
    assert_eq!(kept.remainder().unwrap().values, 500);
    assert_eq!(kept.sum(), fold(&rows, Dimension::Page).sum());
}

#[test]
fn merging_tables_keeps_all_values_but_merging_into_a_rollup_truncates() {
    let tables: Vec<CellTable> = (0..3)
        .map(|hour| {
            let pages = (0..900).map(|page| OwnedRow::bounce(1, hour * 900 + page));
            fold(&pages.collect::<Vec<_>>(), Dimension::Page)
        })
        .collect();
    let mut merged = tables[0].clone();
    merged.merge(&tables[1]);
    merged.merge(&tables[2]);
    assert_eq!(merged.cells().len(), 2_700);
    let day = DimensionRollup::merge(Dimension::Page, &tables);
    assert_eq!(day.table.cells().len(), ROLLUP_VALUES_MAX);
    assert_eq!(day.table.sum(), merged.sum());
}

#[test]
fn rollup_of_one_visit_is_small() {
    let bytes = fold_all(&[OwnedRow::bounce(1, 0)]).encode();
    assert!(bytes.len() < 400, "{} bytes", bytes.len());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ringtail_testkit::scaled(32)))]

    #[test]
    fn hour_rollup_round_trips(rows in any_rows()) {
        let page = fold_all(&rows);
        let bytes = page.encode();
        prop_assert_eq!(&HourRollup::decode(&bytes).unwrap(), &page);
        prop_assert_eq!(page.encode(), bytes.clone());
        for dimension in rollup_dimensions() {
            let table = HourRollup::decode_dimension(&bytes, dimension).unwrap();
            prop_assert_eq!(table.as_ref(), page.table(dimension));
        }
    }

    #[test]
    fn dimension_rollup_round_trips(rows in any_rows()) {
        for dimension in [Dimension::Total, Dimension::Page, Dimension::Source] {
            let page = DimensionRollup { table: fold(&rows, dimension) };
            prop_assert_eq!(DimensionRollup::decode(&page.encode(), dimension).unwrap(), page);
        }
    }

    #[test]
    fn decoding_a_corrupt_rollup_never_panics(
        rows in any_rows(),
        position in any::<prop::sample::Index>(),
        flip in 1_u8..,
        truncate_at in any::<prop::sample::Index>(),
    ) {
        let mut bytes = fold_all(&rows).encode().to_vec();
        let shorter = &bytes[..truncate_at.index(bytes.len())];
        prop_assert!(HourRollup::decode(shorter).is_err() || shorter.len() > 2);
        let position = position.index(bytes.len());
        bytes[position] ^= flip;
        if let Ok(page) = HourRollup::decode(&bytes) {
            prop_assert_eq!(HourRollup::decode(&page.encode()).unwrap(), page);
        }
    }
}
