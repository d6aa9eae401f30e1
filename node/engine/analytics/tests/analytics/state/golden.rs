//! Tests that stored formats stay stable: the rows of each version are read and rewritten byte for byte.

use bytes::Bytes;
use ringtail_analytics::Dimension;
use ringtail_proto::{EventFlags, HourStart, SiteRow, UnixMillis, stored::site_command::Change};

use super::support::{
    HOUR, Hit, MINUTE, MONDAY, TestSite, custom, engagement, settings, traffic::busy_hour, view,
};

/// Builds a site with every kind of row, from the events of a ring below feature level 5 or of a newer one.
fn site(is_before_event_lists: bool) -> TestSite {
    let mut site = TestSite::with_settings(settings(30));
    let hits = |hits: &[Hit]| -> Vec<Hit> {
        let hits = hits.iter().cloned();
        hits.map(|hit| Hit {
            is_before_event_lists,
            ..hit
        })
        .collect()
    };
    site.apply(&hits(&[
        view(1, MONDAY, "/").via("Google").with_previous_visitor(9),
        view(2, MONDAY + MINUTE, "/docs/a").with_revenue(2_500_000, "EUR"),
        engagement(1, MONDAY + 2 * MINUTE, "/", 12_000, 75),
        custom(2, MONDAY + HOUR, "signup").with_property("plan", "pro"),
    ]));
    site.checkpoint();
    let late_riser = view(3, MONDAY + 4 * HOUR, "/late-riser");
    site.apply(&hits(&[if is_before_event_lists {
        late_riser
    } else {
        late_riser.with_revenue(1, "USD")
    }]));
    site.command(Change::ImportFinished(Bytes::from_static(b"none")));
    site.checkpoint();
    site
}

pub fn check(name: &str, found: &[u8]) {
    let path = format!("{}/tests/golden/{name}", env!("CARGO_MANIFEST_DIR"));
    if std::env::var("RINGTAIL_UPDATE").is_ok_and(|value| value == "1") {
        std::fs::write(&path, found).unwrap();
    }
    let expect = std::fs::read(&path).unwrap();
    assert!(
        expect == found,
        "{name} is written differently: old rows would be read wrongly or not at all. A new format needs a new version \
         byte and a new file (RINGTAIL_UPDATE=1 writes it)"
    );
}

#[test]
fn rows_match_the_golden_files() {
    // The newer versions store the event count of each revenue sum.
    for (site, names) in [
        (site(true), ["site_row_v2.bin", "hour_rows_v1.bin"]),
        (site(false), ["site_row_v3.bin", "hour_rows_v2.bin"]),
    ] {
        for (row, value) in &site.rows {
            let hour = |hour: i64| (hour - MONDAY) / HOUR;
            match row {
                SiteRow::Site => check(names[0], value),
                SiteRow::Rows(start) if hour(start.0) == 0 => check(names[1], value),
                SiteRow::Ids(start, _) if hour(start.0) == 1 => check("ids_v1.bin", value),
                SiteRow::IdFilter(start) if hour(start.0) == 1 => check("id_filter_v1.bin", value),
                _ => {}
            }
        }
        let kinds = |kind: fn(&SiteRow) -> bool| site.rows.keys().any(kind);
        assert!(kinds(|row| matches!(row, SiteRow::Rows(..))));
        assert!(kinds(|row| matches!(row, SiteRow::Ids(..))));
        assert!(kinds(|row| matches!(row, SiteRow::IdFilter(..))));
    }
}

#[test]
fn minutes_of_a_busy_hour_are_compressed() {
    let mut site = TestSite::with_settings(settings(30));
    let hits =
        (0..300).map(|number| view(1 + number % 5, MONDAY + number as i64 * MINUTE / 5, "/"));
    site.apply(&hits.collect::<Vec<Hit>>());
    let minutes = |site: &TestSite| {
        let (from, to) = (UnixMillis(MONDAY), UnixMillis(MONDAY + HOUR));
        site.state().view().minutes(from, to, &site.rows).unwrap()
    };
    let in_memory = minutes(&site);
    assert_eq!(in_memory.len(), 60);
    site.apply(&[view(9, MONDAY + 9 * HOUR, "/")]);
    site.checkpoint();
    let row = &site.rows[&SiteRow::Rows(HourStart(MONDAY))];
    assert!(row.len() < 300 * size_of::<u64>());
    check("hour_rows_v3.bin", row);
    assert_eq!(minutes(&site), in_memory);
}

#[test]
fn the_columns_of_a_busy_hour_are_dense() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&busy_hour());
    let cells = |site: &TestSite| {
        let dimensions = [
            Dimension::Total,
            Dimension::EventName,
            Dimension::Property(0),
        ];
        dimensions.map(|dimension| site.hour(HourStart(MONDAY), dimension).unwrap())
    };
    let in_memory = cells(&site);
    site.apply(&[view(999, MONDAY + 9 * HOUR, "/")]);
    site.checkpoint();
    check(
        "hour_rows_v4.bin",
        &site.rows[&SiteRow::Rows(HourStart(MONDAY))],
    );
    assert_eq!(cells(&site), in_memory);
}

#[test]
fn rows_of_a_cold_site_match_the_golden_files() {
    let mut site = TestSite::with_settings(settings(30));
    let sale = custom(5, MONDAY + MINUTE, "signup")
        .via("Google")
        .with_previous_visitor(9);
    for mut hits in [
        (1..=4).map(|visitor| view(visitor, MONDAY, "/")).collect(),
        vec![
            sale.with_property("plan", "pro")
                .with_revenue(2_500_000, "EUR"),
            engagement(1, MONDAY + 2 * MINUTE, "/", 12_000, 75),
        ],
    ] {
        hits.iter_mut().for_each(|hit| hit.uses_extras = true);
        site.apply(&hits);
        site.checkpoint_and_unload();
    }
    check("site_row_v6.bin", &site.rows[&SiteRow::Site]);
    check("journal_v128.bin", &site.rows[&SiteRow::Hot(1)]);
}

#[test]
fn the_golden_site_rows_load() {
    for (is_before_event_lists, name) in [(true, "site_row_v2.bin"), (false, "site_row_v3.bin")] {
        let path = format!("{}/tests/golden/{name}", env!("CARGO_MANIFEST_DIR"));
        let expect = site(is_before_event_lists);
        let mut loaded = expect.clone();
        let row = std::fs::read(path).unwrap();
        loaded.rows.insert(SiteRow::Site, row.into());
        loaded.restart();
        assert_eq!(loaded.hash(), expect.hash(), "{name}");
        assert_eq!(loaded.state().index(), expect.state().index(), "{name}");
    }
}

#[test]
fn rows_of_level_11_match_the_golden_files() {
    let mut site = TestSite::with_settings(settings(30));
    let flags = EventFlags::MANY_VALUES | EventFlags::GUESSED_IDS | EventFlags::KEYLESS_ID;
    site.apply(
        &[
            custom(1, MONDAY, "signup").with_property("plan", "pro"),
            custom(1, MONDAY, "sale").with_revenue(5, "EUR"),
        ]
        .map(|hit| Hit { flags, ..hit }),
    );
    site.checkpoint();
    check("site_row_v7.bin", &site.rows[&SiteRow::Site]);
    let ids = site
        .rows
        .iter()
        .find(|(row, _)| matches!(row, SiteRow::Ids(..)));
    check("id_markers.bin", ids.unwrap().1);
}
