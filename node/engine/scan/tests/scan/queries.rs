//! Tests that a query gives the same result from hourly sums or individual events, on one or several threads, and from
//! memory or the store.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use proptest::prelude::*;
use ringtail_analytics::Dimension;
use ringtail_proto::{HourStart, SiteRow, Text, UnixMillis};
use ringtail_scan::{
    Field, Filter, Matcher, Measure, Scan, ScanCache, ScanError, ScanQuery, ScanResult,
};

use crate::sources::{cache, on_two_threads, source};
use crate::support::{
    HOUR, Hit, MINUTE, MONDAY, TestSite, custom, engagement, settings,
    traffic::{arrival, arrive_at, busy_hour, hit, with_unique_ids},
    view,
};

const DAYS: Range<i64> = MONDAY..MONDAY + 48 * HOUR;

const SOURCE: Field = Field::Dimension(Dimension::Source);
const PAGE: Field = Field::Dimension(Dimension::Page);
const NAME: Field = Field::Dimension(Dimension::EventName);

fn is(field: Field, value: &'static str) -> Filter {
    Filter::Value(field, Matcher::new(move |text| text == value))
}

fn plan() -> Field {
    Field::Property(Text::from_static("plan"))
}

/// Runs a query on the hours, again with cached excerpts, and then on joined days. All three results must be equal.
pub fn run_query(site: &TestSite, query: &ScanQuery, threads: usize) -> ScanResult {
    let (view, cache) = (site.state().view(), cache());
    let mut source = source(&view, &site.rows, &cache);
    let first = Scan::new(query).run(&source).unwrap();
    if threads > 1 {
        (source.limits.window_bytes, source.run_on_threads) = (1, &on_two_threads);
    }
    assert_eq!(text(&Scan::new(query).run(&source).unwrap()), text(&first));
    let (mut joined, cache) = (site.clone(), crate::sources::cache());
    joined.join_days(if threads > 1 { 9 } else { usize::MAX });
    (source.rows, source.cache) = (&joined.rows, &cache);
    assert_eq!(
        text(&Scan::new(query).run(&source).unwrap()),
        text(&first),
        "from joined days"
    );
    first
}

pub fn text(result: &ScanResult) -> String {
    let mut rows: Vec<String> = result.rows.iter().map(|row| format!("{row:?}")).collect();
    rows.sort();
    let unlisted = (result.unlisted_events, result.last_unlisted_hour);
    format!("{unlisted:?} {rows:#?}")
}

/// Maps bucket and values to events, page views, visits and visitors.
type Counts = BTreeMap<(usize, Vec<String>), [u64; 4]>;

fn counts(site: &TestSite, query: &ScanQuery, threads: usize) -> Counts {
    let result = run_query(site, query, threads);
    let rows = result.rows.iter().filter(|row| row.cell.events > 0);
    let rows = rows.map(|row| {
        let values = row.values.iter().flatten().map(ToString::to_string);
        let cell = &row.cell;
        let numbers = [cell.events, cell.pageviews, cell.visits, row.visitors];
        ((row.bucket, values.collect()), numbers)
    });
    rows.collect()
}

fn buckets(step_ms: i64) -> Vec<Range<UnixMillis>> {
    let starts = DAYS.step_by(step_ms as usize);
    let buckets = starts.map(|start| UnixMillis(start)..UnixMillis(start + step_ms));
    buckets.collect()
}

/// Computes events, page views and visitors by page directly from the hits.
fn by_page(hits: &[Hit], passes: impl Fn(&Hit) -> bool) -> BTreeMap<String, (u64, u64, usize)> {
    let mut pages: BTreeMap<String, (u64, u64, BTreeSet<u64>)> = BTreeMap::new();
    for hit in hits
        .iter()
        .filter(|hit| hit.name != "engagement" && passes(hit))
    {
        let (events, pageviews, visitors) = pages.entry(hit.page.clone()).or_default();
        *events += 1;
        *pageviews += u64::from(hit.name == "pageview");
        visitors.insert(hit.visitor);
    }
    let pages = pages.into_iter();
    let pages = pages.map(|(page, (events, views, who))| (page, (events, views, who.len())));
    pages.collect()
}

/// Generates an arbitrary tree of visit and event conditions.
fn filter() -> impl Strategy<Value = Filter> {
    let entry = is(Field::Dimension(Dimension::EntryPage), "/");
    let leaves = vec![
        is(SOURCE, "Google"),
        is(PAGE, "/docs/a"),
        is(NAME, "signup"),
        is(plan(), "pro"),
        entry,
    ];
    prop::sample::select(leaves).prop_recursive(3, 8, 2, |child| {
        prop_oneof![
            prop::collection::vec(child.clone(), 0..3).prop_map(Filter::All),
            prop::collection::vec(child.clone(), 0..3).prop_map(Filter::Any),
            child.clone().prop_map(|child| Filter::Not(Box::new(child))),
            child.prop_map(|child| Filter::HasDone(Box::new(child))),
        ]
    })
}

/// Returns a query by page over both days.
fn query_by_page(filter: Filter) -> ScanQuery {
    ScanQuery {
        filter,
        group_by: vec![PAGE],
        buckets: buckets(48 * HOUR),
        goals: Vec::new(),
        measures: Vec::new(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: ringtail_testkit::scaled(32), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn sums_and_events_give_the_same_result(
        hits in prop::collection::vec(hit(), 1..60),
        plans in prop::collection::vec(arrival(), 60),
    ) {
        let hits = with_unique_ids(hits);
        let mut site = TestSite::with_settings(settings(30));
        arrive_at(&mut site, &hits, &plans);
        site.checkpoint();
        let filters = [
            Filter::everything(),
            is(SOURCE, "Google"),
            is(PAGE, "/docs/a"),
            Filter::All(vec![is(SOURCE, "Google"), is(plan(), "pro")]),
            Filter::Any(vec![is(PAGE, "/docs/a"), is(NAME, "signup")]),
            Filter::Any(vec![is(SOURCE, "Google"), Filter::Not(Box::new(is(PAGE, "/")))]),
            Filter::HasDone(Box::new(is(NAME, "signup"))),
            is(Field::Dimension(Dimension::EntryPage), "/"),
        ];
        let fields = [vec![], vec![SOURCE], vec![PAGE], vec![PAGE, SOURCE]];
        for filter in &filters {
            for group_by in &fields {
                for step_ms in [48 * HOUR, 24 * HOUR, 90 * MINUTE] {
                    let mut query = ScanQuery {
                        filter: filter.clone(),
                        group_by: group_by.clone(),
                        buckets: buckets(step_ms),
                        goals: Vec::new(),
                        measures: Vec::new(),
                    };
                    let expect = counts(&site, &query, 1);
                    prop_assert_eq!(&counts(&site, &query, 3), &expect);
                    query.measures = vec![Measure::Engagement];
                    prop_assert_eq!(&counts(&site, &query, 1), &expect);
                    query.measures.push(Measure::WholeVisits);
                    prop_assert_eq!(&counts(&site, &query, 2), &expect);
                }
            }
        }
    }

    #[test]
    fn prefilter_does_not_change_results(
        hits in prop::collection::vec(hit(), 1..60),
        plans in prop::collection::vec(arrival(), 60),
        filters in prop::collection::vec(filter(), 15),
    ) {
        let mut site = TestSite::with_settings(settings(30));
        arrive_at(&mut site, &with_unique_ids(hits), &plans);
        site.checkpoint();
        for filter in filters {
            // A single segment does not determine a visit's exit page, so these conditions disable the prefilter.
            let never = || is(Field::Dimension(Dimension::ExitPage), "/nowhere");
            let without_prefilter = Filter::All(vec![Filter::Any(vec![filter.clone(), never()]), Filter::Not(Box::new(never()))]);
            for by in [PAGE, SOURCE] {
                let run = |filter: &Filter, threads| {
                    let (group_by, measures) = (vec![by.clone()], vec![Measure::WholeVisits]);
                    text(&run_query(&site, &ScanQuery { group_by, measures, ..query_by_page(filter.clone()) }, threads))
                };
                prop_assert_eq!(run(&filter, 2), run(&without_prefilter, 1));
            }
        }
    }

    #[test]
    fn event_filters_count_only_matching_events(
        hits in prop::collection::vec(hit(), 1..60),
        plans in prop::collection::vec(arrival(), 60),
    ) {
        let mut hits = with_unique_ids(hits);
        for hit in &mut hits {
            // One id for each visitor.
            hit.previous = 0;
        }
        let mut site = TestSite::with_settings(settings(30));
        arrive_at(&mut site, &hits, &plans);
        site.checkpoint();
        let is_pro = |hit: &Hit| hit.properties.iter().any(|(_, value)| value == "pro");
        let is_docs = |hit: &Hit| hit.page == "/docs/a";
        let docs = || is(PAGE, "/docs/a");
        for (filter, expect) in [
            (Filter::everything(), by_page(&hits, |_| true)),
            (docs(), by_page(&hits, is_docs)),
            (is(plan(), "pro"), by_page(&hits, is_pro)),
            (Filter::Any(vec![docs(), is(plan(), "pro")]), by_page(&hits, |hit| is_docs(hit) || is_pro(hit))),
            (Filter::Not(Box::new(docs())), by_page(&hits, |hit| !is_docs(hit))),
        ] {
            let found = counts(&site, &query_by_page(filter), 2).into_iter().map(|((_, mut values), numbers)| {
                let [events, pageviews, _, visitors] = numbers;
                (values.remove(0), (events, pageviews, visitors as usize))
            });
            prop_assert_eq!(found.collect::<BTreeMap<_, _>>(), expect);
        }
    }
}

#[test]
fn hour_with_a_bot_gives_the_same_result_from_memory_and_the_store() {
    let mut site = TestSite::with_settings(settings(30));
    let mut hits = Vec::new();
    for step in 0..1_500 {
        let time = MONDAY + 1_000 * step;
        hits.push(match step % 3 {
            0 => view(1, time, "/docs/a").via("Google"),
            1 => custom(1, time, "signup")
                .via("Google")
                .with_revenue(1_500_000, "EUR"),
            _ => engagement(1, time, "/docs/a", 300, 50),
        });
    }
    for visitor in 2..9 {
        let time = MONDAY + MINUTE * visitor;
        hits.push(view(visitor as u64, time, "/").via("Google"));
        hits.push(custom(visitor as u64, time + 5_000, "signup").with_property("plan", "pro"));
    }
    site.apply(&with_unique_ids(hits));
    let results = |site: &TestSite| {
        let entry = Field::Dimension(Dimension::EntryPage);
        let queries = [
            (is(SOURCE, "Google"), vec![]),
            (is(SOURCE, "Google"), vec![entry]),
            (is(PAGE, "/"), vec![SOURCE]),
            (is(plan(), "pro"), vec![]),
        ];
        let results = queries.map(|(filter, group_by)| {
            let query = ScanQuery {
                filter,
                group_by,
                buckets: vec![UnixMillis(MONDAY)..UnixMillis(MONDAY + HOUR)],
                goals: Vec::new(),
                measures: vec![
                    Measure::WholeVisits,
                    Measure::Revenue,
                    Measure::EngagedVisits,
                ],
            };
            let result = run_query(site, &query, 2);
            let mut rows: Vec<String> = result.rows.iter().map(|row| format!("{row:?}")).collect();
            rows.sort();
            (rows, result.unlisted_events)
        });
        results.to_vec()
    };
    let in_memory = results(&site);
    // A thousand are listed, a third of which are engagement.
    assert_eq!(in_memory[3].1, 333);
    assert!(
        in_memory[0].0[0].contains("events: 1014"),
        "{:?}",
        in_memory[0]
    );
    site.apply(&[view(99, MONDAY + 9 * HOUR, "/")]);
    site.checkpoint();
    site.restart();
    assert!(site.rows.contains_key(&SiteRow::Rows(HourStart(MONDAY))));
    assert_eq!(results(&site), in_memory);
}

#[test]
fn a_filtered_report_by_page_states_the_events_that_it_cannot_see() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&Vec::from_iter(
        (0..1_010).map(|step| view(1, MONDAY + step, "/")),
    ));
    let result = run_query(&site, &query_by_page(is(PAGE, "/")), 1);
    assert_eq!(
        (result.rows[0].cell.events, result.unlisted_events),
        (1_000, 10)
    );
}

#[test]
fn busy_hour_gives_the_same_result_from_memory_and_the_store() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&busy_hour());
    let page = "/catalogue/article-2/description";
    // The first queries need no event strings.
    let queries = [
        (is(plan(), "pro"), vec![SOURCE]),
        (is(SOURCE, "Google"), vec![plan()]),
        (is(plan(), page), vec![]),
        (is(plan(), "pro"), vec![PAGE]),
        (is(PAGE, page), vec![NAME]),
        (
            is(SOURCE, "Bing"),
            vec![Field::Dimension(Dimension::EntryPage)],
        ),
        (is(SOURCE, "Bing"), vec![plan()]),
    ];
    let queries = queries.map(|(filter, group_by)| ScanQuery {
        group_by,
        measures: vec![Measure::WholeVisits, Measure::Revenue],
        ..query_by_page(filter)
    });
    let in_memory = queries.each_ref().map(|query| run_query(&site, query, 2));
    assert!(in_memory.iter().all(|result| !result.rows.is_empty()));

    site.apply(&[view(999, MONDAY + 60 * HOUR, "/")]);
    site.checkpoint();
    site.restart();
    // The queries share one cached block.
    let (state, cache) = (site.state().view(), ScanCache::new(1 << 30, 1 << 30));
    let mut cached = source(&state, &site.rows, &cache);
    cached.limits.window_bytes = 1;
    for (query, expect) in queries.iter().zip(&in_memory) {
        assert_eq!(text(&run_query(&site, query, 2)), text(expect));
        assert_eq!(text(&Scan::new(query).run(&cached).unwrap()), text(expect));
    }
}

#[test]
fn scan_stops_at_each_of_its_limits() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&with_unique_ids(vec![
        view(1, MONDAY, "/"),
        view(2, MONDAY, "/docs/a"),
    ]));
    let (state, query) = (site.state().view(), query_by_page(Filter::everything()));
    let count = |bytes_max, rows_max, is_cancelled: bool| {
        let (cache, is_cancelled) = (ScanCache::new(0, bytes_max), || is_cancelled);
        let mut source = source(&state, &site.rows, &cache);
        (source.limits.rows_max, source.is_cancelled) = (rows_max, &is_cancelled);
        let rows = Scan::new(&query)
            .run(&source)
            .map(|result| result.rows.len());
        assert_eq!(cache.release_unused(), 0);
        rows
    };
    assert!(matches!(count(1 << 20, 2, false), Ok(2)));
    assert!(matches!(count(1, 2, false), Err(ScanError::TooManyEvents)));
    assert!(matches!(
        count(1 << 20, 1, false),
        Err(ScanError::TooManyRows)
    ));
    assert!(matches!(count(1 << 20, 2, true), Err(ScanError::Cancelled)));
}
