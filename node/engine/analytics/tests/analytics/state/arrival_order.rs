//! Tests that derived state is a function of the set of accepted events. Any arrival order, with checkpoints, restarts,
//! hour changes and late events, must give the same state hash and the cells of a simple reference that sorts and
//! sessionizes.

use proptest::prelude::*;
use ringtail_analytics::Dimension;
use ringtail_proto::{Verdict, stored::SiteSettings};

use super::support::{
    HOUR, Hit, MINUTE, MONDAY, TestSite, keeping_sources, reference,
    traffic::{Arrival, any_settings, arrival, arrive_at, hit, with_unique_ids},
};

const TABLES: [(&str, Dimension); 11] = [
    ("total", Dimension::Total),
    ("page", Dimension::Page),
    ("hostname", Dimension::Hostname),
    ("event", Dimension::EventName),
    ("goal", Dimension::Goal),
    ("plan", Dimension::Property(0)),
    ("source", Dimension::Source),
    ("country", Dimension::Country),
    ("browser", Dimension::Browser),
    ("entry_page", Dimension::EntryPage),
    ("exit_page", Dimension::ExitPage),
];

/// Creates a site and applies the hits according to the plan.
fn arrive(hits: &[Hit], plan: &[Arrival], settings: SiteSettings) -> TestSite {
    let mut site = TestSite::with_settings(settings);
    for verdict in arrive_at(&mut site, hits, plan) {
        assert!(
            matches!(verdict, Verdict::Accepted | Verdict::Late),
            "{verdict:?}"
        );
    }
    site
}

fn check_against_reference(site: &TestSite, hits: &[Hit], settings: &SiteSettings) {
    let hour_of = |time: i64| time.div_euclid(HOUR) * HOUR;
    let timeout_ms = i64::from(settings.visit_timeout_minutes) * MINUTE;
    let expect = reference::tables(hits, timeout_ms, settings.keeps_source, &hour_of);
    for (name, dimension) in TABLES {
        let expect = expect.get(name).cloned().unwrap_or_default();
        let found = site.table(dimension);
        assert!(
            found == expect,
            "{name}\n--- found\n{found}\n--- expected\n{expect}\n--- hits {hits:#?}"
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: ringtail_testkit::scaled(48), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_arrival_order_gives_the_cells_of_the_reference(
        hits in prop::collection::vec(hit(), 1..40),
        plan in prop::collection::vec(arrival(), 40),
        settings in any_settings(),
    ) {
        let hits = with_unique_ids(hits);
        let mut site = arrive(&hits, &plan, settings.clone());
        site.checkpoint();
        check_against_reference(&site, &hits, &settings);
        site.restart();
        check_against_reference(&site, &hits, &settings);
    }

    #[test]
    fn any_arrival_order_gives_the_same_state_hash(
        hits in prop::collection::vec(hit(), 1..40),
        plan in prop::collection::vec(arrival(), 40),
        other_plan in prop::collection::vec(arrival(), 40),
        settings in any_settings(),
    ) {
        let hits = with_unique_ids(hits);
        let site = arrive(&hits, &plan, settings.clone());
        let mut other = arrive(&hits, &other_plan, settings);
        prop_assert_eq!(site.hash(), other.hash());
        let before = other.hash();
        other.checkpoint();
        other.restart();
        prop_assert_eq!(before, other.hash());
    }

    #[test]
    fn a_crash_at_any_index_replays_to_the_same_state(
        hits in prop::collection::vec(hit(), 2..40),
        plan in prop::collection::vec(arrival(), 40),
        crash_after in 0..40_usize,
    ) {
        let hits = with_unique_ids(hits);
        let mut order: Vec<(i64, &Hit, Arrival)> = hits
            .iter()
            .zip(&plan)
            .map(|(hit, arrival)| (hit.time + arrival.delay_ms, hit, *arrival))
            .collect();
        order.sort_by_key(|(leader_time, hit, _)| (*leader_time, hit.id));
        let mut never_crashed = TestSite::with_settings(keeping_sources(30));
        never_crashed.checkpoint();
        let mut crashed = never_crashed.clone();
        let mut applied_by_store = 0;
        for (position, (leader_time, hit, arrival)) in order.iter().enumerate() {
            never_crashed.apply_at(*leader_time, std::slice::from_ref(*hit));
            if position < crash_after {
                crashed.apply_at(*leader_time, std::slice::from_ref(*hit));
                if arrival.follow_up <= 1 {
                    crashed.checkpoint();
                    applied_by_store = position + 1;
                }
            }
        }
        crashed.restart();
        crashed.index = crashed.state().index().0;
        crashed.leader_time = MONDAY;
        for (leader_time, hit, _) in order.iter().skip(applied_by_store) {
            crashed.apply_at(*leader_time, std::slice::from_ref(*hit));
        }
        prop_assert_eq!(crashed.hash(), never_crashed.hash());
        prop_assert_eq!(crashed.index, never_crashed.index);
    }
}
