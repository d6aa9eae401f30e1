//! One question has one answer: by sums of hours or event by event, on one thread or on several, from memory or from the store.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::Arc,
};

use bytes::Bytes;
use proptest::prelude::*;
use ringtail_analytics::{
    Dimension, Field, Filter, Matcher, Measure, Question, ReadHours, Scan, ScanError, ScanLimits,
    Scanned, Shard, SiteVisits, StateError, StoredHours, VisitBlock,
};
use ringtail_proto::{HourStart, SiteRow, Text, UnixMillis};

use super::{
    arrival_order::{arrival, arrive_at, distinct, hit},
    support::{HOUR, Hit, MINUTE, MONDAY, TestSite, custom, engagement, settings, view},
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

/// Reads rows, and joins their hours.
struct Joined;

impl ReadHours for Joined {
    fn row(&self, _: SiteRow, bytes: &Bytes) -> Result<Arc<VisitBlock>, StateError> {
        Ok(Arc::new(VisitBlock::decode(bytes).unwrap()))
    }

    fn joined(
        &self,
        _: StoredHours,
        join: &mut dyn FnMut() -> Result<Option<Arc<VisitBlock>>, StateError>,
    ) -> Result<Option<Arc<VisitBlock>>, StateError> {
        join()
    }
}

/// Looks at hours that are joined and at each apart.
fn ask(site: &TestSite, question: &Question, threads: usize) -> Scanned {
    let joined = ask_of(site, question, threads, &Joined);
    let apart = |row: SiteRow, bytes: &Bytes| Joined.row(row, bytes);
    let apart = ask_of(site, question, threads, &apart);
    assert_eq!(text(&joined), text(&apart));
    joined
}

fn text(scanned: &Scanned) -> String {
    let mut rows: Vec<String> = scanned.rows.iter().map(|row| format!("{row:?}")).collect();
    rows.sort();
    let unlisted = (scanned.unlisted_events, scanned.last_unlisted_hour);
    format!("{unlisted:?} {rows:#?}")
}

fn ask_of(site: &TestSite, question: &Question, threads: usize, read: &dyn ReadHours) -> Scanned {
    let view = site.state().view();
    let range = (
        question.buckets[0].start,
        question.buckets.last().unwrap().end,
    );
    let visits = SiteVisits::load(&view, range, &site.rows, read, usize::MAX);
    let visits = visits.unwrap().unwrap();
    let limits = ScanLimits {
        rows_max: usize::MAX,
        is_over: &|| false,
    };
    let scan = Scan::new(&visits, question);
    let shards = Shard::all(threads).map(|shard| scan.count(shard, &limits).unwrap());
    Scanned::merge(shards.collect(), &limits).unwrap()
}

/// Bucket and values; events, page views, visits and visitors.
type Counts = BTreeMap<(usize, Vec<String>), [u64; 4]>;

fn counts(site: &TestSite, question: &Question, threads: usize) -> Counts {
    let scanned = ask(site, question, threads);
    let rows = scanned.rows.iter().filter(|row| row.cell.events > 0);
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

/// Events, page views and visitors by page, as the hits say them.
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

/// Any tree of conditions on visits and events.
fn filter() -> impl Strategy<Value = Filter> {
    let entry = is(Field::Dimension(Dimension::EntryPage), "/");
    let leaves = vec![
        is(SOURCE, "Google"),
        is(PAGE, "/docs/a"),
        is(NAME, "signup"),
        is(plan(), "pro"),
        entry,
    ];
    prop::sample::select(leaves).prop_recursive(3, 8, 2, |part| {
        prop_oneof![
            prop::collection::vec(part.clone(), 0..3).prop_map(Filter::All),
            prop::collection::vec(part.clone(), 0..3).prop_map(Filter::Any),
            part.clone().prop_map(|part| Filter::Not(Box::new(part))),
            part.prop_map(|part| Filter::HasDone(Box::new(part))),
        ]
    })
}

/// By page, over both days.
fn pages(filter: Filter) -> Question {
    Question {
        filter,
        by: vec![PAGE],
        buckets: buckets(48 * HOUR),
        goals: Vec::new(),
        measures: Vec::new(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn sums_and_events_give_the_same_answer(
        hits in prop::collection::vec(hit(), 1..60),
        plans in prop::collection::vec(arrival(), 60),
    ) {
        let hits = distinct(hits);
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
            for by in &fields {
                for step_ms in [48 * HOUR, 24 * HOUR, 90 * MINUTE] {
                    let mut question = Question {
                        filter: filter.clone(),
                        by: by.clone(),
                        buckets: buckets(step_ms),
                        goals: Vec::new(),
                        measures: Vec::new(),
                    };
                    let expect = counts(&site, &question, 1);
                    prop_assert_eq!(&counts(&site, &question, 3), &expect);
                    question.measures = vec![Measure::Reading];
                    prop_assert_eq!(&counts(&site, &question, 1), &expect);
                    question.measures.push(Measure::WholeVisits);
                    prop_assert_eq!(&counts(&site, &question, 2), &expect);
                }
            }
        }
    }

    #[test]
    fn the_sieve_changes_no_answer(
        hits in prop::collection::vec(hit(), 1..60),
        plans in prop::collection::vec(arrival(), 60),
        filters in prop::collection::vec(filter(), 15),
    ) {
        let mut site = TestSite::with_settings(settings(30));
        arrive_at(&mut site, &distinct(hits), &plans);
        site.checkpoint();
        for filter in filters {
            // No part alone tells a visit's exit, so with these the sieve decides nothing.
            let never = || is(Field::Dimension(Dimension::ExitPage), "/nowhere");
            let unsieved = Filter::All(vec![Filter::Any(vec![filter.clone(), never()]), Filter::Not(Box::new(never()))]);
            for by in [PAGE, SOURCE] {
                let answer = |filter: &Filter, threads| {
                    let (by, measures) = (vec![by.clone()], vec![Measure::WholeVisits]);
                    text(&ask(&site, &Question { by, measures, ..pages(filter.clone()) }, threads))
                };
                prop_assert_eq!(answer(&filter, 2), answer(&unsieved, 1));
            }
        }
    }

    #[test]
    fn filters_on_events_count_those_that_pass(
        hits in prop::collection::vec(hit(), 1..60),
        plans in prop::collection::vec(arrival(), 60),
    ) {
        let mut hits = distinct(hits);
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
            let found = counts(&site, &pages(filter), 2).into_iter().map(|((_, mut values), numbers)| {
                let [events, pageviews, _, visitors] = numbers;
                (values.remove(0), (events, pageviews, visitors as usize))
            });
            prop_assert_eq!(found.collect::<BTreeMap<_, _>>(), expect);
        }
    }
}

#[test]
fn an_hour_with_a_robot_answers_alike_from_memory_and_from_the_store() {
    let mut site = TestSite::with_settings(settings(30));
    let mut hits = Vec::new();
    for step in 0..1_500 {
        let time = MONDAY + 1_000 * step;
        hits.push(match step % 3 {
            0 => view(1, time, "/docs/a").via("Google"),
            1 => custom(1, time, "signup")
                .via("Google")
                .paid(1_500_000, "EUR"),
            _ => engagement(1, time, "/docs/a", 300, 50),
        });
    }
    for visitor in 2..9 {
        let time = MONDAY + MINUTE * visitor;
        hits.push(view(visitor as u64, time, "/").via("Google"));
        hits.push(custom(visitor as u64, time + 5_000, "signup").with("plan", "pro"));
    }
    site.apply(&distinct(hits));
    let answers = |site: &TestSite| {
        let entry = Field::Dimension(Dimension::EntryPage);
        let questions = [
            (is(SOURCE, "Google"), vec![]),
            (is(SOURCE, "Google"), vec![entry]),
            (is(PAGE, "/"), vec![SOURCE]),
            (is(plan(), "pro"), vec![]),
        ];
        let answers = questions.map(|(filter, by)| {
            let question = Question {
                filter,
                by,
                buckets: vec![UnixMillis(MONDAY)..UnixMillis(MONDAY + HOUR)],
                goals: Vec::new(),
                measures: vec![
                    Measure::WholeVisits,
                    Measure::Revenue,
                    Measure::EngagedVisits,
                ],
            };
            let scanned = ask(site, &question, 2);
            let mut rows: Vec<String> = scanned.rows.iter().map(|row| format!("{row:?}")).collect();
            rows.sort();
            (rows, scanned.unlisted_events)
        });
        answers.to_vec()
    };
    let in_memory = answers(&site);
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
    assert_eq!(answers(&site), in_memory);
}

/// Enough events for dense columns, and enough pages for a short dictionary.
pub fn busy_hour() -> Vec<Hit> {
    let hits = (0..2_400_u64).map(|number| {
        let (visitor, time) = (1 + number / 6, MONDAY + 1_000 * number as i64);
        let page = format!("/catalogue/article-{}/description", number / 2 % 700);
        let hit = match number % 6 {
            1 | 3 => engagement(visitor, time, &page, 300, 50),
            // A value that is the text of a page, too.
            5 if visitor.is_multiple_of(3) => {
                custom(visitor, time, "signup").with("plan", "/catalogue/article-2/description")
            }
            5 => custom(visitor, time, "signup")
                .with("plan", "pro")
                .paid(1_500_000, "EUR"),
            _ => view(visitor, time, &page),
        };
        hit.via(["Google", "Bing", ""][visitor as usize / 2 % 3])
    });
    distinct(hits.collect())
}

#[test]
fn a_busy_hour_answers_alike_from_memory_and_from_the_store() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&busy_hour());
    let page = "/catalogue/article-2/description";
    // The first ones look at no text of an event.
    let questions = [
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
    let questions = questions.map(|(filter, by)| Question {
        by,
        measures: vec![Measure::WholeVisits, Measure::Revenue],
        ..pages(filter)
    });
    let in_memory = questions.each_ref().map(|question| ask(&site, question, 2));
    assert!(in_memory.iter().all(|scanned| !scanned.rows.is_empty()));

    site.apply(&[view(999, MONDAY + 60 * HOUR, "/")]);
    site.checkpoint();
    site.restart();
    let row = &site.rows[&SiteRow::Rows(HourStart(MONDAY))];
    // One block for all questions, as a cache keeps it.
    let block = Arc::new(VisitBlock::decode(row).unwrap());
    let kept = |_: SiteRow, _: &Bytes| Ok(Arc::clone(&block));
    for (question, expect) in questions.iter().zip(&in_memory) {
        assert_eq!(text(&ask(&site, question, 2)), text(expect));
        assert_eq!(text(&ask_of(&site, question, 1, &kept)), text(expect));
    }
}

#[test]
fn a_scan_ends_at_each_of_its_limits() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&distinct(vec![
        view(1, MONDAY, "/"),
        view(2, MONDAY, "/docs/a"),
    ]));
    let (state, question) = (site.state().view(), pages(Filter::everything()));
    let range = (UnixMillis(DAYS.start), UnixMillis(DAYS.end));
    let load = |bytes_max| SiteVisits::load(&state, range, &site.rows, &Joined, bytes_max).unwrap();
    assert!(load(1).is_none());
    let visits = load(1 << 20).unwrap();
    let count = |rows_max, is_over: bool| {
        let limits = ScanLimits {
            rows_max,
            is_over: &|| is_over,
        };
        Scan::new(&visits, &question).count(Shard::WHOLE, &limits)
    };
    assert_eq!(count(2, false).unwrap().rows.len(), 2);
    assert!(matches!(count(1, false), Err(ScanError::TooManyRows)));
    assert!(matches!(count(2, true), Err(ScanError::Ended)));
}
