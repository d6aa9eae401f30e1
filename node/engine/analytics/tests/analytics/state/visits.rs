//! Tests of the definition of a visit.

use ringtail_analytics::{Dimension, has_unlisted_events};
use ringtail_proto::{HourStart, SiteRow};

use super::support::{HOUR, Hit, MINUTE, MONDAY, TestSite, custom, engagement, settings, view};

/// Asserts that applying the hits in this order gives the expected table of site totals.
fn check(hits: &[Hit], expect: &str) {
    let mut site = TestSite::with_settings(settings(30));
    for hit in hits {
        site.apply(std::slice::from_ref(hit));
    }
    let expect = expect.trim().replace("\n            ", "\n");
    assert_eq!(site.table(Dimension::Total), expect);
    site.checkpoint();
    site.restart();
    assert_eq!(site.table(Dimension::Total), expect, "after a restart");
}

#[test]
fn one_page_view_is_a_bounce() {
    check(
        &[view(1, MONDAY, "/")],
        r#"00000.00 "" | ev 1 pv 1 vrs 1 vis 1 | ent 1 bnc 1 dur 0 vpv 1 eng 0 | scr 0/0 ms 0 | {}"#,
    );
}

#[test]
fn only_an_interactive_event_ends_a_bounce() {
    check(
        &[view(1, MONDAY, "/"), custom(1, MONDAY + 1_000, "click")],
        r#"00000.00 "" | ev 2 pv 1 vrs 1 vis 1 | ent 1 bnc 0 dur 1000 vpv 1 eng 0 | scr 0/0 ms 0 | {}"#,
    );
    let mut silent = custom(1, MONDAY + 1_000, "autoplay");
    silent.is_interactive = false;
    check(
        &[view(1, MONDAY, "/"), silent],
        r#"00000.00 "" | ev 2 pv 1 vrs 1 vis 1 | ent 1 bnc 1 dur 1000 vpv 1 eng 0 | scr 0/0 ms 0 | {}"#,
    );
}

#[test]
fn gap_equal_to_the_timeout_joins_and_a_longer_one_splits() {
    check(
        &[view(1, MONDAY, "/"), view(1, MONDAY + 30 * MINUTE, "/b")],
        r#"00000.00 "" | ev 2 pv 2 vrs 1 vis 1 | ent 1 bnc 0 dur 1800000 vpv 2 eng 1 | scr 0/0 ms 0 | {}"#,
    );
    check(
        &[
            view(1, MONDAY, "/"),
            view(1, MONDAY + 30 * MINUTE + 1, "/b"),
        ],
        r#"00000.00 "" | ev 2 pv 2 vrs 1 vis 2 | ent 2 bnc 2 dur 0 vpv 2 eng 0 | scr 0/0 ms 0 | {}"#,
    );
}

#[test]
fn ten_seconds_make_a_visit_engaged_and_engaged_time_overrides_duration() {
    check(
        &[
            view(1, MONDAY, "/"),
            engagement(1, MONDAY + 20_000, "/", 9_999, 40),
        ],
        r#"00000.00 "" | ev 1 pv 1 vrs 1 vis 1 | ent 1 bnc 1 dur 20000 vpv 1 eng 0 | scr 0/0 ms 0 | {}"#,
    );
    check(
        &[
            view(1, MONDAY, "/"),
            engagement(1, MONDAY + 20_000, "/", 10_000, 40),
        ],
        r#"00000.00 "" | ev 1 pv 1 vrs 1 vis 1 | ent 1 bnc 1 dur 20000 vpv 1 eng 1 | scr 0/0 ms 0 | {}"#,
    );
    check(
        &[view(1, MONDAY, "/"), custom(1, MONDAY + 10_000, "click")],
        r#"00000.00 "" | ev 2 pv 1 vrs 1 vis 1 | ent 1 bnc 0 dur 10000 vpv 1 eng 1 | scr 0/0 ms 0 | {}"#,
    );
}

#[test]
fn a_goal_makes_a_visit_engaged_and_counts_by_its_id() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&[
        view(1, MONDAY, "/docs/a/b").with_revenue(1_500_000, "EUR"),
        view(2, MONDAY, "/docs"),
        custom(3, MONDAY, "signup"),
    ]);
    assert_eq!(
        site.table(Dimension::Goal),
        r#"00000.00 "1" | ev 1 pv 0 vrs 1 vis 1 | ent 0 bnc 0 dur 0 vpv 0 eng 0 | scr 0/0 ms 0 | {}
00000.00 "2" | ev 1 pv 1 vrs 1 vis 1 | ent 0 bnc 0 dur 0 vpv 0 eng 0 | scr 0/0 ms 0 | {"EUR": 1500000}"#
    );
    assert_eq!(site.total(|cell| cell.engaged_visits), 2);
}

#[test]
fn goals_count_from_their_creation_on() {
    let mut since = settings(30);
    since.goals[0].since_ms = MONDAY + HOUR;
    let mut site = TestSite::with_settings(since);
    site.apply(&[custom(1, MONDAY + HOUR - 1, "signup")]);
    site.apply(&[custom(2, MONDAY + HOUR, "signup")]);
    assert_eq!(site.table(Dimension::Goal).lines().count(), 1);
    assert!(
        site.table(Dimension::Goal)
            .starts_with("00001.00 \"1\" | ev 1")
    );
}

#[test]
fn engagement_never_makes_a_visit() {
    check(&[engagement(1, MONDAY, "/", 60_000, 90)], "");
    check(
        &[
            engagement(1, MONDAY, "/", 60_000, 90),
            view(1, MONDAY + MINUTE, "/"),
        ],
        r#"00000.00 "" | ev 1 pv 1 vrs 1 vis 1 | ent 1 bnc 1 dur 0 vpv 1 eng 1 | scr 0/0 ms 0 | {}"#,
    );
}

#[test]
fn engagement_extends_a_visit_so_that_the_next_page_view_joins_it() {
    check(
        &[
            view(1, MONDAY, "/"),
            engagement(1, MONDAY + 25 * MINUTE, "/", 1_000, 10),
            view(1, MONDAY + 50 * MINUTE, "/"),
        ],
        r#"00000.00 "" | ev 2 pv 2 vrs 1 vis 1 | ent 1 bnc 0 dur 3000000 vpv 2 eng 1 | scr 0/0 ms 0 | {}"#,
    );
}

#[test]
fn the_deepest_scroll_counts_once_in_the_hour_of_the_first_view() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&[
        view(1, MONDAY + 50 * MINUTE, "/long"),
        engagement(1, MONDAY + 55 * MINUTE, "/long", 2_000, 30),
    ]);
    site.apply(&[engagement(1, MONDAY + HOUR + MINUTE, "/long", 3_000, 80)]);
    assert_eq!(
        site.table(Dimension::Page),
        r#"00000.00 "/long" | ev 1 pv 1 vrs 1 vis 1 | ent 1 bnc 1 dur 660000 vpv 1 eng 0 | scr 80/1 ms 2000 | {}
00001.00 "/long" | ev 0 pv 0 vrs 0 vis 0 | ent 0 bnc 0 dur 0 vpv 0 eng 0 | scr 0/0 ms 3000 | {}"#
    );
}

#[test]
fn a_visit_over_midnight_with_the_previous_salt_stays_one() {
    let midnight = MONDAY + 24 * HOUR;
    check(
        &[
            view(101, midnight - 10 * MINUTE, "/").with_previous_visitor(100),
            view(102, midnight + 10 * MINUTE, "/b").with_previous_visitor(101),
        ],
        r#"00023.00 "" | ev 1 pv 1 vrs 1 vis 1 | ent 1 bnc 0 dur 1200000 vpv 2 eng 1 | scr 0/0 ms 0 | {}
            00024.00 "" | ev 1 pv 1 vrs 1 vis 0 | ent 0 bnc 0 dur 0 vpv 0 eng 0 | scr 0/0 ms 0 | {}"#,
    );
}

#[test]
fn a_visit_ends_after_24_hours_however_busy() {
    let hits: Vec<Hit> = (0..30 * 4)
        .map(|quarter| view(1, MONDAY + quarter * 15 * MINUTE, "/"))
        .collect();
    let mut site = TestSite::with_settings(settings(30));
    for (position, hit) in hits.iter().enumerate() {
        site.apply(std::slice::from_ref(hit));
        if position % 7 == 0 {
            site.checkpoint();
        }
    }
    let starts: Vec<String> = site
        .table(Dimension::Total)
        .lines()
        .filter(|line| line.contains("vis 1"))
        .map(|line| line[..8].to_owned())
        .collect();
    assert_eq!(starts, ["00000.00", "00024.00"]);
    site.checkpoint();
    assert_eq!(site.total(|cell| cell.visits), 2);
    assert_eq!(site.total(|cell| cell.pageviews), 120);
}

#[test]
fn attributes_are_those_of_the_earliest_event_whenever_it_arrives() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&[view(1, MONDAY + 5 * MINUTE, "/b").via("Google")]);
    site.apply(&[view(1, MONDAY, "/a").via("Newsletter")]);
    assert_eq!(
        site.table(Dimension::Source),
        r#"00000.00 "Newsletter" | ev 2 pv 2 vrs 1 vis 1 | ent 1 bnc 0 dur 300000 vpv 2 eng 1 | scr 0/0 ms 0 | {}"#
    );
    assert!(site.table(Dimension::EntryPage).contains("\"/a\""));
    assert!(site.table(Dimension::ExitPage).contains("\"/b\""));
}

#[test]
fn a_new_campaign_does_not_split_a_visit() {
    check(
        &[
            view(1, MONDAY, "/").via("Google"),
            view(1, MONDAY + MINUTE, "/").via("Newsletter"),
        ],
        r#"00000.00 "" | ev 2 pv 2 vrs 1 vis 1 | ent 1 bnc 0 dur 60000 vpv 2 eng 1 | scr 0/0 ms 0 | {}"#,
    );
}

#[test]
fn minutes_and_recent_values_follow_the_events() {
    use ringtail_analytics::RecentTable;
    use ringtail_proto::UnixMillis;

    let mut site = TestSite::with_settings(settings(30));
    site.apply(&[view(1, MONDAY, "/a").via("Google")]);
    site.apply(&[
        view(2, MONDAY + 30_000, "/a"),
        view(1, MONDAY + 3 * MINUTE, "/b"),
    ]);
    site.checkpoint();
    site.restart();
    let view_of_site = site.state().view();
    let (from, to) = (UnixMillis(MONDAY), UnixMillis(MONDAY + HOUR));
    let minutes: Vec<(i64, u64, u64)> = view_of_site
        .minutes(from, to, &site.rows)
        .unwrap()
        .iter()
        .map(|(start, minute)| {
            let number = (start.0 - MONDAY) / MINUTE;
            (number, minute.events, minute.visitors.estimate())
        })
        .collect();
    assert_eq!(minutes, [(0, 2, 2), (3, 1, 1)]);
    let now = UnixMillis(MONDAY + 3 * MINUTE);
    let (pages, rest) = view_of_site.recent(RecentTable::Pages, UnixMillis(0), now);
    let pages: Vec<(&str, u64)> = pages
        .iter()
        .map(|(page, cell)| (page.as_str(), cell.events))
        .collect();
    assert_eq!(pages, [("/a", 2), ("/b", 1)]);
    assert_eq!(rest.events, 0);
    let later = UnixMillis(MONDAY + 32 * MINUTE);
    let (pages, _) = view_of_site.recent(RecentTable::Pages, UnixMillis(0), later);
    assert_eq!(pages.len(), 1, "the first minute is no longer recent");
    for _ in 0..6 {
        site.leader_time += HOUR;
        site.apply(&[view(9, site.leader_time, "/later")]);
        site.checkpoint();
    }
    let stored = site.state().view().minutes(from, to, &site.rows).unwrap();
    assert_eq!(
        stored.len(),
        2,
        "minutes are stored in the rows of their hour"
    );
}

#[test]
fn a_view_does_not_change_when_the_state_does() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&[view(1, MONDAY, "/a")]);
    let before = site.state().view();
    site.apply(&[
        view(1, MONDAY + MINUTE, "/b"),
        view(2, MONDAY + MINUTE, "/b"),
    ]);
    let hour = before.hot_hours().next().unwrap();
    let rows = before.hour_rows(hour, ringtail_analytics::HitSelection::All);
    assert_eq!(rows.iter().map(|row| row.events).sum::<u32>(), 1);
    assert_eq!(site.state().view().index().0, before.index().0 + 1);
}

/// Applies a page view and the engagement event sent on leaving the page. Asserts the number of visits, their duration
/// in seconds and the seconds on the page.
fn check_engagement(left_after_ms: i64, engaged_ms: u32, expect: (u64, u64, u64)) {
    let checkpoints: [&[bool]; 4] = [
        &[false, false],
        &[true, false],
        &[false, true],
        &[true, true],
    ];
    for checkpoints in checkpoints {
        let mut site = TestSite::with_settings(settings(30));
        let read = view(1, MONDAY + HOUR, "/film");
        let left = engagement(1, read.time + left_after_ms, "/film", engaged_ms, 90);
        for (hit, is_checkpointed) in [read, left].iter().zip(checkpoints) {
            site.apply(std::slice::from_ref(hit));
            if *is_checkpointed {
                site.checkpoint();
                site.restart();
            }
        }
        site.checkpoint();
        let seconds_on_page: u64 = site
            .hours()
            .into_iter()
            .filter_map(|hour| site.hour(hour, Dimension::Page))
            .filter_map(|pages| Some(pages.get("/film")?.engaged_ms / 1_000))
            .sum();
        let visits = site.total(|cell| cell.visits);
        let seconds = site.total(|cell| cell.duration_ms) / 1_000;
        let found = (visits, seconds, seconds_on_page);
        assert_eq!(
            found, expect,
            "{left_after_ms} ms, {engaged_ms} ms engaged, {checkpoints:?}"
        );
    }
}

#[test]
fn long_engagement_joins_its_visit_when_it_is_reported() {
    check_engagement(45 * MINUTE, 2_700_000, (1, 2_700, 2_700));
    // The page is in the foreground nearly all the time.
    check_engagement(50 * MINUTE, 2_400_000, (1, 3_000, 2_400));
    // A film, whose page view is already stored when it ends.
    check_engagement(4 * HOUR, 14_400_000, (1, 14_400, 14_400));
    check_engagement(23 * HOUR, 82_800_000, (1, 82_800, 82_800));
    // A forgotten tab that is viewed for a moment.
    check_engagement(4 * HOUR, 5_000, (1, 0, 0));
}

#[test]
fn ring_below_level_5_counts_engagement_at_the_time_it_is_reported() {
    let mut site = TestSite::with_settings(settings(30));
    let left = engagement(1, MONDAY + 45 * MINUTE, "/film", 2_700_000, 90).before_event_lists();
    site.apply(&[view(1, MONDAY, "/film").before_event_lists(), left]);
    assert_eq!(site.total(|cell| cell.duration_ms), 0);
}

#[test]
fn row_reports_whether_it_has_unlisted_events() {
    for (is_old, expect) in [
        ([true; 2], true),
        ([false; 2], false),
        ([true, false], true),
    ] {
        let mut site = TestSite::with_settings(settings(30));
        for (visitor, is_old) in (1..).zip(is_old) {
            let seen = view(visitor, MONDAY, "/film");
            site.apply(&[if is_old {
                seen.before_event_lists()
            } else {
                seen
            }]);
        }
        // Only hours that are no longer hot are stored in rows.
        site.apply(&[view(3, MONDAY + 5 * HOUR, "/")]);
        site.checkpoint();
        let row = &site.rows[&SiteRow::Rows(HourStart(MONDAY))];
        assert_eq!(has_unlisted_events(row), Ok(expect), "{is_old:?}");
    }
}
