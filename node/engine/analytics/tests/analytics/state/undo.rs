//! Tests that undoing an import in place gives the same state as a replay without it, or is refused.

use proptest::{prelude::*, test_runner::RngSeed};
use ringtail_analytics::{ExclusionSubject, PlanError};
use ringtail_proto::{EventFlags, stored::ImportMark, subject_hash};

use super::{
    erasure::{assert_equals_replay, erase, without},
    support::{
        HOUR, Hit, MINUTE, MONDAY, TestSite, custom, settings,
        traffic::{any_settings, arrival, arrive_at, hit, with_unique_ids},
        view,
    },
};

const DAY: i64 = 24 * HOUR;
const PAST: i64 = MONDAY - 10 * DAY;

fn import(site: &mut TestSite, source: &'static str, hits: &[Hit]) {
    let mark = ImportMark {
        source: source.into(),
        first_line: 1,
        last_line: hits.len() as u64,
        lines: (0..hits.len() as u32).collect(),
        ..ImportMark::default()
    };
    let hits = Vec::from_iter(hits.iter().map(|hit| Hit {
        names_line: true,
        ..hit.clone()
    }));
    site.apply_marked(site.leader_time, &hits, Some(mark));
}

/// Undoes the import `mistake`. Returns the number of events that were counted again, or the reason for a replay.
fn undo(site: &TestSite) -> Result<u64, &'static str> {
    let rules = without(
        ExclusionSubject::Import(subject_hash::import(b"mistake")),
        i64::MAX,
    );
    match erase(site, &rules) {
        Ok((undone, events)) => {
            assert_equals_replay(&undone, &rules);
            Ok(events)
        }
        Err(PlanError::Unsupported(reason)) => Err(reason),
        Err(error) => panic!("{error}"),
    }
}

/// Returns a site with one visit on each of 100 days, the first of which is at [`PAST`].
fn site_with_history() -> TestSite {
    let mut site = TestSite::with_settings(settings(30));
    let hits = (0..100)
        .map(|day| view(1_000 + day as u64, PAST - day * DAY, "/").with_property("plan", "free"));
    import(&mut site, "history", &Vec::from_iter(hits));
    site
}

fn order(visitor: u64, time: i64) -> Hit {
    let mut hit = custom(visitor, time, "purchase").with_revenue(5_000_000, "EUR");
    (hit.uses_extras, hit.flags) = (true, EventFlags::ORDER_RECORDS);
    hit.extras.order_id = "A-1".into();
    hit
}

#[test]
fn only_the_visits_and_minutes_of_the_import_are_counted_again() {
    let mut site = site_with_history();
    let mistake = [
        view(1_000, PAST + 5 * MINUTE, "/in-a-visit").with_property("plan", "paid"),
        view(1_001, PAST - DAY, "/"),
        order(2, PAST + DAY).with_user_id("jane"),
        view(3, PAST - 200 * DAY, "/earliest"),
    ];
    import(&mut site, "mistake", &mistake);
    // The second event is a duplicate, whose original is counted instead.
    assert_eq!(undo(&site), Ok(5));
}

#[test]
fn an_import_on_which_other_events_depend_needs_a_replay() {
    let (first, jane) = (view(1, PAST, "/a"), |time| {
        view(1, time, "/").with_user_id("jane")
    });
    let copy = Hit {
        id: first.id,
        ..view(2, PAST + 50 * MINUTE, "/b")
    };
    for (mistake, later, reason) in [
        (
            first.clone(),
            copy,
            "a later event repeats an event of the import",
        ),
        (
            jane(PAST),
            jane(PAST + DAY),
            "a user of the import has other events",
        ),
        (
            first.with_property("column 7", "x"),
            jane(PAST),
            "a property key may occur only in the import",
        ),
    ] {
        let mut site = site_with_history();
        import(&mut site, "mistake", &[mistake]);
        import(&mut site, "later", &[later]);
        assert_eq!(undo(&site), Err(reason));
    }
    let mut site = site_with_history();
    import(&mut site, "mistake", &[order(1, PAST)]);
    site.apply(&[order(2, MONDAY)]);
    assert_eq!(
        undo(&site),
        Err("a later event names an order of the import")
    );
}

#[test]
fn an_import_that_repeats_an_order_needs_a_replay() {
    let mut site = site_with_history();
    import(&mut site, "earlier", &[order(1, PAST)]);
    import(&mut site, "mistake", &[order(1, PAST), view(2, PAST, "/")]);
    assert_eq!(undo(&site), Err("the import repeats an order"));
}

#[test]
fn a_large_import_and_the_only_import_need_a_replay() {
    let mut site = TestSite::with_settings(settings(30));
    import(&mut site, "mistake", &[view(1, PAST, "/")]);
    assert_eq!(undo(&site), Err("the site has no other stored hour"));
    let mut site = site_with_history();
    let users =
        (1..=1_001).map(|user| view(user, PAST + DAY, "/").with_user_id(&format!("user-{user}")));
    import(&mut site, "mistake", &Vec::from_iter(users));
    assert_eq!(undo(&site), Err("the import is large"));
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: ringtail_testkit::scaled(150),
        rng_seed: RngSeed::Fixed(54),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn undone_state_equals_a_replay(
        hits in prop::collection::vec(hit(), 3..60),
        plan in prop::collection::vec(arrival(), 60),
        settings in any_settings(),
    ) {
        let hits = hits.into_iter().map(|hit| Hit { properties: Vec::new(), ..hit });
        let hits = with_unique_ids(hits.collect());
        let (mistake, others) = hits.split_at(hits.len() / 3);
        let (earlier, later) = others.split_at(others.len() / 2);
        let mut site = TestSite::with_settings(settings);
        import(&mut site, "history", &[view(9, PAST, "/")]);
        arrive_at(&mut site, earlier, &plan);
        site.apply(&[view(9, MONDAY + 48 * HOUR, "/")]);
        import(&mut site, "mistake", mistake);
        site.apply(later);
        prop_assert_eq!(undo(&site).err(), None);
    }
}
