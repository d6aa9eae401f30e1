//! Tests that a sale that is confirmed late keeps the source of the buyer's previous visit.

use ringtail_analytics::Dimension;

use super::support::{
    HOUR, Hit, MINUTE, MONDAY, TestSite, custom, keeping_sources, settings, view,
};

const DAY: i64 = 24 * HOUR;

fn sale(visitor: u64, time: i64) -> Hit {
    custom(visitor, time, "bought").with_revenue(10_000_000, "EUR")
}

/// Returns the source of each visit, in order.
fn sources(site: &TestSite) -> String {
    let mut visits: Vec<String> = Vec::new();
    for hour in site.hours() {
        let table = site.hour(hour, Dimension::Source).unwrap();
        for (source, cell) in table.cells() {
            visits.extend((0..cell.visits).map(|_| source.as_str().to_owned()));
        }
    }
    visits.join(",")
}

/// Asserts that the hits produce visits with these sources, both with a checkpoint after each hit and with only a final
/// one.
fn check(hits: &[Hit], expect: &str) {
    for checkpoints_each_hit in [false, true] {
        let mut site = TestSite::with_settings(keeping_sources(30));
        for hit in hits {
            site.apply(std::slice::from_ref(hit));
            if checkpoints_each_hit {
                site.checkpoint();
                site.restart();
            }
        }
        site.checkpoint();
        assert_eq!(sources(&site), expect, "{checkpoints_each_hit}: {hits:#?}");
        site.restart();
        assert_eq!(sources(&site), expect, "after a restart: {hits:#?}");
    }
}

#[test]
fn a_late_sale_or_goal_has_the_source_of_the_last_visit() {
    let visit = view(1, MONDAY, "/").via("Google");
    for late in [
        sale(1, MONDAY + HOUR),
        sale(1, MONDAY + 2 * DAY),
        custom(1, MONDAY + DAY, "signup"),
        view(1, MONDAY + DAY, "/docs/thanks"),
    ] {
        check(&[visit.clone(), late], "Google,Google");
    }
    let later = view(1, MONDAY + HOUR, "/").via("Mastodon");
    check(
        &[visit, later, sale(1, MONDAY + DAY)],
        "Google,Mastodon,Mastodon",
    );
}

#[test]
fn only_sales_and_goals_without_a_source_keep_the_previous_one() {
    let visit = view(1, MONDAY, "/").via("Google");
    for (other, expect) in [
        (view(1, MONDAY + DAY, "/"), "Google,"),
        (custom(1, MONDAY + DAY, "called"), "Google,"),
        (sale(2, MONDAY + DAY), "Google,"),
        (sale(1, MONDAY + DAY).via("Letter"), "Google,Letter"),
        // A sale within the visit does not open a new one.
        (sale(1, MONDAY + MINUTE), "Google"),
    ] {
        check(&[visit.clone(), other], expect);
    }
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&[visit]);
    site.apply(&[sale(1, MONDAY + DAY)]);
    site.checkpoint();
    assert_eq!(
        sources(&site),
        "Google,",
        "keeping sources is off by default"
    );
}

#[test]
fn a_source_is_kept_for_seven_days_after_a_visit_and_from_sale_to_sale() {
    let visit = view(1, MONDAY, "/").via("Google");
    check(&[visit.clone(), sale(1, MONDAY + 7 * DAY)], "Google,Google");
    check(&[visit.clone(), sale(1, MONDAY + 7 * DAY + 1)], "Google,");
    let (second, third) = (sale(1, MONDAY + 6 * DAY), sale(1, MONDAY + 12 * DAY));
    check(&[visit, second, third], "Google,Google,Google");
}

#[test]
fn visitor_without_an_id_is_matched_by_the_previous_days_hash() {
    let visit = view(10, MONDAY, "/").with_previous_visitor(9).via("Google");
    let (next_day, later) = (
        sale(11, MONDAY + DAY).with_previous_visitor(10),
        sale(12, MONDAY + 2 * DAY).with_previous_visitor(11),
    );
    check(&[visit.clone(), next_day], "Google,Google");
    check(&[visit, later], "Google,");
}

#[test]
fn late_events_change_the_source_of_stored_sales() {
    let mut site = TestSite::with_settings(keeping_sources(30));
    site.apply(&[view(1, MONDAY, "/").via("Google")]);
    site.apply(&[sale(1, MONDAY + 10 * HOUR)]);
    site.apply(&[sale(1, MONDAY + 20 * HOUR)]);
    site.apply(&[view(2, MONDAY + 40 * HOUR, "/").via("Elsewhere")]);
    site.checkpoint();
    site.restart();
    assert_eq!(sources(&site), "Google,Google,Google,Elsewhere");
    site.apply(&[view(1, MONDAY + 5 * HOUR, "/").via("Mastodon")]);
    site.checkpoint();
    site.restart();
    assert_eq!(
        sources(&site),
        "Google,Mastodon,Mastodon,Mastodon,Elsewhere"
    );
    // The sale's visit now has its own source.
    site.apply(&[view(1, MONDAY + 10 * HOUR - MINUTE, "/").via("Letter")]);
    site.checkpoint();
    assert_eq!(sources(&site), "Google,Mastodon,Letter,Letter,Elsewhere");
}

#[test]
fn sales_accepted_while_the_setting_was_on_still_keep_their_source() {
    let mut site = TestSite::with_settings(keeping_sources(30));
    site.apply(&[view(1, MONDAY, "/").via("Google")]);
    site.apply(&[sale(1, MONDAY + 5 * HOUR)]);
    let mut off = settings(30);
    off.revision = 2;
    site.settings(off);
    site.apply(&[sale(1, MONDAY + 10 * HOUR)]);
    site.checkpoint();
    site.restart();
    assert_eq!(sources(&site), "Google,Google,");
    site.apply(&[view(1, MONDAY + 2 * HOUR, "/").via("Mastodon")]);
    site.checkpoint();
    assert_eq!(sources(&site), "Google,Mastodon,Mastodon,");
}

#[test]
fn view_is_incomplete_until_the_source_is_looked_up() {
    let mut site = TestSite::with_settings(keeping_sources(30));
    site.apply(&[view(1, MONDAY, "/").via("Google")]);
    site.checkpoint();
    site.apply(&[sale(1, MONDAY + MINUTE)]);
    assert_eq!(site.state().view().incomplete_since(), None);
    site.apply(&[sale(1, MONDAY + HOUR)]);
    let index = site.state().index();
    assert_eq!(site.state().view().incomplete_since(), Some(index));
    site.checkpoint();
    assert_eq!(site.state().view().incomplete_since(), None);
}
