//! Tests that a range's version is a safe cache key: two different results must never have the same version.

use std::collections::HashMap;

use proptest::prelude::*;
use ringtail_analytics::Dimension;
use ringtail_proto::UnixMillis;
use ringtail_scan::{Field, Filter, Measure, Scan, ScanQuery};

use crate::sources::{cache, source};
use crate::support::{
    HOUR, MONDAY, TestSite, keeping_sources,
    traffic::{arrival, hit, with_unique_ids},
};

const RANGES: [(i64, i64); 4] = [(0, 24), (0, 48), (22, 26), (2, 4)];

/// The results seen so far, by range and version.
#[derive(Default)]
struct SeenResults(HashMap<String, Vec<String>>);

impl SeenResults {
    fn check(&mut self, site: &TestSite) {
        let view = site.state().view();
        for hours in RANGES {
            let range = [hours.0, hours.1].map(|hour| UnixMillis(MONDAY + hour * HOUR));
            let version = view.version(range[0], range[1]);
            let result = query_rows(site, range);
            let seen = self.0.entry(format!("{hours:?} {version:?}"));
            assert_eq!(seen.or_insert_with(|| result.clone()), &result, "{hours:?}");
        }
    }
}

/// Returns the rows of a query by page and source.
fn query_rows(site: &TestSite, [from, to]: [UnixMillis; 2]) -> Vec<String> {
    let view = site.state().view();
    let query = ScanQuery {
        filter: Filter::everything(),
        group_by: [Dimension::Page, Dimension::Source]
            .map(Field::Dimension)
            .to_vec(),
        buckets: vec![from..to],
        goals: Vec::new(),
        measures: vec![Measure::WholeVisits, Measure::Engagement, Measure::Revenue],
    };
    let result = Scan::new(&query)
        .run(&source(&view, &site.rows, &cache()))
        .unwrap();
    let mut rows: Vec<String> = result.rows.iter().map(|row| format!("{row:?}")).collect();
    rows.sort();
    rows
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ringtail_testkit::scaled(48)))]

    #[test]
    fn equal_versions_have_equal_results(arriving in prop::collection::vec((hit(), arrival()), 1..30)) {
        let (hits, plan): (Vec<_>, Vec<_>) = arriving.into_iter().unzip();
        let mut order: Vec<_> = with_unique_ids(hits).into_iter().zip(plan).collect();
        order.sort_by_key(|(hit, arrival)| (hit.time + arrival.delay_ms, hit.id));
        let mut site = TestSite::with_settings(keeping_sources(30));
        let mut seen = SeenResults::default();
        for (hit, arrival) in order {
            site.apply_at(hit.time + arrival.delay_ms, std::slice::from_ref(&hit));
            seen.check(&site);
            if arrival.follow_up <= 3 {
                site.checkpoint();
                seen.check(&site);
            }
            if arrival.follow_up == 1 {
                site.restart();
                seen.check(&site);
            }
        }
    }
}
