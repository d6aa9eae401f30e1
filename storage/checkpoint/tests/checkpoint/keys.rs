//! Tests of key encodings: they match the golden file and preserve the order of keys.

use std::fmt::Write as _;

use bytes::Bytes;
use proptest::prelude::*;
use ringtail_checkpoint::{GroupKey, StoreError};
use ringtail_proto::{Generation, HourStart, LogIndex, SiteGeneration, SiteId, SiteRow};

#[test]
fn encodings_match_the_golden_file() {
    let site = SiteGeneration {
        site: SiteId(0x0102_0304_0506_0708),
        generation: Generation(0x0a0b_0c0d),
    };
    let rows = [
        SiteRow::Site,
        SiteRow::Hot(63),
        SiteRow::Rows(HourStart(-3_600_000)),
        SiteRow::Rows(HourStart(3_600_000)),
        SiteRow::HourRollup(HourStart(0)),
        SiteRow::DayRollup(HourStart(86_400_000), 1003),
        SiteRow::MonthRollup(HourStart(i64::MIN), 24),
        SiteRow::Ids(HourStart(i64::MAX), LogIndex(0x1122)),
        SiteRow::IdFilter(HourStart(-1)),
        SiteRow::ChangeRecord(LogIndex(0x1122), 3),
    ];
    let keys = [GroupKey::named("floor")]
        .into_iter()
        .chain(rows.map(|row| GroupKey::Site(site, row)));
    let mut text = String::new();
    for key in keys {
        let hex: String = key.encode().iter().fold(String::new(), |mut hex, byte| {
            write!(hex, "{byte:02x}").unwrap();
            hex
        });
        writeln!(text, "{hex} {key:?}").unwrap();
    }
    assert_eq!(text, include_str!("../golden/keys.txt"));
}

#[test]
fn invalid_key_bytes_are_reported_as_corrupt() {
    let site_key = GroupKey::Site(SiteGeneration::first(SiteId(1)), SiteRow::Hot(1)).encode();
    let longer = [&site_key[..], b"x"].concat();
    for bytes in [
        &[][..],
        &[0],
        &[99, 0, 0, 0, 0, 0, 0, 0, 0],
        &site_key[..site_key.len() - 1],
        &site_key[..4],
        &longer,
    ] {
        let error = GroupKey::decode(bytes).unwrap_err();
        assert!(matches!(error, StoreError::Corrupt { .. }), "{bytes:?}");
    }
}

fn any_key() -> impl Strategy<Value = GroupKey> {
    let hour = || any::<i64>().prop_map(HourStart);
    let row = prop_oneof![
        Just(SiteRow::Site),
        any::<u8>().prop_map(SiteRow::Hot),
        hour().prop_map(SiteRow::Rows),
        hour().prop_map(SiteRow::HourRollup),
        (hour(), any::<u32>()).prop_map(|(day, dimension)| SiteRow::DayRollup(day, dimension)),
        (hour(), any::<u32>())
            .prop_map(|(month, dimension)| SiteRow::MonthRollup(month, dimension)),
        (hour(), any::<u64>()).prop_map(|(hour, index)| SiteRow::Ids(hour, LogIndex(index))),
        hour().prop_map(SiteRow::IdFilter),
        (any::<u64>(), any::<u32>())
            .prop_map(|(index, number)| SiteRow::ChangeRecord(LogIndex(index), number)),
        (hour(), hour()).prop_map(|(period, hour)| SiteRow::Lines(period, hour)),
        hour().prop_map(SiteRow::Sales),
        any::<u64>().prop_map(SiteRow::Order),
        any::<u64>().prop_map(SiteRow::Person),
        any::<u64>().prop_map(SiteRow::Visitor),
        any::<u64>().prop_map(SiteRow::Summaries),
        any::<u64>().prop_map(SiteRow::Buyer),
        any::<u64>().prop_map(SiteRow::Exclusions),
        any::<u64>().prop_map(SiteRow::ExpiredOrder),
        any::<(u64, u64)>().prop_map(|(id, number)| SiteRow::LinkIndex(id, number)),
        hour().prop_map(SiteRow::ExpiredSales),
        (hour(), any::<u64>()).prop_map(|(hour, index)| SiteRow::TimedIds(hour, LogIndex(index))),
        (hour(), any::<u64>()).prop_map(|(date, number)| SiteRow::ImportedTotals(date, number)),
    ];
    prop_oneof![
        1 => proptest::collection::vec(any::<u8>(), 0..8)
            .prop_map(|name| GroupKey::Group(Bytes::from(name))),
        // Few sites and generations, so that pairs often differ in the row only.
        9 => (0..3_u64, 0..2_u32, row).prop_map(|(site, generation, row)| {
            let site = SiteGeneration {
                site: SiteId(site),
                generation: Generation(generation),
            };
            GroupKey::Site(site, row)
        }),
    ]
}

proptest! {
    #[test]
    fn bytes_sort_like_keys(left in any_key(), right in any_key()) {
        prop_assert_eq!(left.cmp(&right), left.encode().cmp(&right.encode()));
    }

    #[test]
    fn a_key_round_trips_through_its_encoding(key in any_key()) {
        prop_assert_eq!(GroupKey::decode(&key.encode()).unwrap(), key);
    }
}
