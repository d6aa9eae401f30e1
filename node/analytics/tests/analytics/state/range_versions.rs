//! Whoever keeps an answer keeps it by the version of its range: no other answer may ever have the same one.

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use proptest::prelude::*;
use ringtail_analytics::{
    Dimension, Field, Filter, Measure, Question, Scan, ScanLimits, Shard, SiteVisits, VisitBlock,
};
use ringtail_proto::{SiteRow, UnixMillis};

use super::{
    arrival_order::{arrival, distinct, hit},
    support::{HOUR, MONDAY, TestSite, keeping_sources},
};

const RANGES: [(i64, i64); 4] = [(0, 24), (0, 48), (22, 26), (2, 4)];

/// Answers by range and version.
#[derive(Default)]
struct Known(HashMap<String, Vec<String>>);

impl Known {
    fn check(&mut self, site: &TestSite) {
        let view = site.state().view();
        for hours in RANGES {
            let range = [hours.0, hours.1].map(|hour| UnixMillis(MONDAY + hour * HOUR));
            let version = view.version(range[0], range[1]);
            let answer = answer(site, range);
            let known = self.0.entry(format!("{hours:?} {version:?}"));
            assert_eq!(
                known.or_insert_with(|| answer.clone()),
                &answer,
                "{hours:?}"
            );
        }
    }
}

/// Rows by page and source.
fn answer(site: &TestSite, [from, to]: [UnixMillis; 2]) -> Vec<String> {
    let view = site.state().view();
    let question = Question {
        filter: Filter::everything(),
        by: [Dimension::Page, Dimension::Source]
            .map(Field::Dimension)
            .to_vec(),
        buckets: vec![from..to],
        goals: Vec::new(),
        measures: vec![Measure::WholeVisits, Measure::Reading, Measure::Revenue],
    };
    let read = |_: SiteRow, bytes: &Bytes| Ok(Arc::new(VisitBlock::decode(bytes).unwrap()));
    let visits = SiteVisits::load(&view, (from, to), &site.rows, &read, usize::MAX).unwrap();
    let visits = visits.unwrap();
    let limits = ScanLimits {
        rows_max: usize::MAX,
        is_over: &|| false,
    };
    let scanned = Scan::new(&visits, &question)
        .count(Shard::WHOLE, &limits)
        .unwrap();
    let mut rows: Vec<String> = scanned.rows.iter().map(|row| format!("{row:?}")).collect();
    rows.sort();
    rows
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn one_version_has_one_answer(arriving in prop::collection::vec((hit(), arrival()), 1..30)) {
        let (hits, plan): (Vec<_>, Vec<_>) = arriving.into_iter().unzip();
        let mut order: Vec<_> = distinct(hits).into_iter().zip(plan).collect();
        order.sort_by_key(|(hit, arrival)| (hit.time + arrival.delay_ms, hit.id));
        let mut site = TestSite::with_settings(keeping_sources(30));
        let mut known = Known::default();
        for (hit, arrival) in order {
            site.apply_at(hit.time + arrival.delay_ms, std::slice::from_ref(&hit));
            known.check(&site);
            if arrival.then <= 3 {
                site.checkpoint();
                known.check(&site);
            }
            if arrival.then == 1 {
                site.restart();
                known.check(&site);
            }
        }
    }
}
