//! Tests of the rows of joined days. The tests of `ringtail-scan` compare their results with those of their hours.

use ringtail_analytics::{
    SiteHeader,
    block::{JoinLimits, JoinedDay, join_days},
};
use ringtail_proto::{HourStart, SiteRow};

use super::{
    golden::check,
    support::{HOUR, MINUTE, MONDAY, TestSite, custom, engagement, settings, view},
};

/// Returns a site with a finished month, whose only day has a long run, a sale and a visit with unlisted events.
fn site(page: &str) -> TestSite {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&Vec::from_iter(
        (0..1_001).map(|number| view(3, MONDAY + number, "/bot")),
    ));
    site.apply(&[
        view(1, MONDAY, page)
            .via("Google")
            .with_revenue(2_500_000, "EUR"),
        engagement(1, MONDAY + MINUTE, "/", 12_000, 75),
        custom(1, MONDAY + 2 * MINUTE, "signup").with_property("plan", "pro"),
    ]);
    for step in 0..8 {
        site.apply(&[view(2, MONDAY + (10 + 25 * step) * MINUTE, "/tab")]);
    }
    site.apply(&[view(4, MONDAY + 40 * 24 * HOUR, "/")]);
    site.checkpoint();
    site
}

fn joined(page: &str, block_events: usize) -> TestSite {
    let mut site = site(page);
    site.join_days(block_events);
    site
}

#[test]
fn rows_match_the_golden_files() {
    let bytes = |site: &TestSite, count: usize| {
        let rows = site.joined_rows();
        assert_eq!(rows.len(), count);
        Vec::from_iter(
            rows.iter()
                .flat_map(|(row, value)| [format!("{row:?}").as_bytes(), value].concat()),
        )
    };
    let mut site = site("/");
    site.join_days_without_supplements(usize::MAX);
    check("joined_day_v1.bin", &bytes(&site, 4));
    site.join_days(usize::MAX);
    check("joined_supplements_v1.bin", &bytes(&site, 9));
}

#[test]
fn days_of_level_13_get_their_supplements_step_by_step() {
    let mut site = site("/");
    site.join_days_without_supplements(1);
    let (header, limits) = (
        SiteHeader::load(&site.rows).unwrap().unwrap(),
        JoinLimits {
            block_events: 1,
            ..JoinLimits::default()
        },
    );
    for _ in 0..4 {
        assert_eq!(site.rollup_corrections(), []);
        let before = site.joined_rows().len();
        site.write(join_days(&site.rows, &header, limits).unwrap());
        assert_eq!(site.joined_rows().len(), before + 5);
    }
    site.join_days(1);
    assert!(site.rows == joined("/", 1).rows);
}

#[test]
fn a_step_joins_one_block_and_skips_small_days() {
    let mut site = joined("/", 1);
    let header = SiteHeader::load(&site.rows).unwrap().unwrap();
    let parts = |site: &TestSite| {
        JoinedDay::load(&site.rows, HourStart(MONDAY))
            .unwrap()
            .parts
            .len()
    };
    assert_eq!(parts(&site), 4);
    for (day_events_min, expected) in [(1_011, 1), (1_012, 0)] {
        site.rows.retain(|row, _| {
            !matches!(
                row,
                SiteRow::DayRollup(_, 65_536..) | SiteRow::MonthRollup(_, 65_536..)
            )
        });
        site.write(
            join_days(
                &site.rows,
                &header,
                JoinLimits {
                    day_events_min,
                    block_events: 1,
                    with_supplements: true,
                },
            )
            .unwrap(),
        );
        assert_eq!(parts(&site), expected);
    }
}

#[test]
fn joining_does_not_change_the_hash_of_a_site() {
    assert_eq!(joined("/", 1).hash(), site("/").hash());
}

#[test]
fn the_scrub_removes_a_damaged_or_outdated_day_and_the_job_joins_it_again() {
    let intact = joined("/a", 2);
    assert_eq!(intact.rollup_corrections(), []);
    let mut faulty = vec![intact.clone()];
    faulty[0].rows.extend(joined("/b", 2).joined_rows());
    for (row, value) in intact.joined_rows() {
        let [mut missing, mut truncated] = [intact.clone(), intact.clone()];
        missing.rows.remove(&row);
        truncated.rows.insert(row, value.slice(..value.len() - 1));
        faulty.extend([missing, truncated]);
    }
    for (number, mut site) in faulty.into_iter().enumerate() {
        site.write(site.rollup_corrections());
        assert_eq!(site.joined_rows(), [], "fault {number}");
        site.join_days(2);
        assert!(site.rows == intact.rows, "fault {number}");
    }
}
