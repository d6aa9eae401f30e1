//! Tests that neither windows, nor excerpts, nor passes change the result of a scan.

use ringtail_analytics::Dimension;
use ringtail_proto::{UnixMillis, stored::SiteSettings};
use ringtail_scan::{Field, Filter, Matcher, Measure, Scan, ScanCache, ScanQuery};

use crate::{
    queries::{run_query, text},
    sources::{cache, on_two_threads, source},
    support::{HOUR, Hit, MINUTE, MONDAY, TestSite, settings, view},
};

pub fn stored(timeout_minutes: u32, hits: Vec<Hit>) -> TestSite {
    stored_with(settings(timeout_minutes), hits)
}

pub fn stored_with(settings: SiteSettings, mut hits: Vec<Hit>) -> TestSite {
    let mut site = TestSite::with_settings(settings);
    hits.push(view(0, MONDAY + 400 * HOUR, "/"));
    hits.sort_by_key(|hit| hit.time);
    for hits in hits.chunk_by(|one, other| one.time / HOUR == other.time / HOUR) {
        site.apply(hits);
    }
    site.checkpoint();
    site
}

pub fn query(filter: Filter, by: &[Dimension], hours: [i64; 2], measure: Measure) -> ScanQuery {
    let [start, end] = hours.map(|hour| UnixMillis(MONDAY + hour * HOUR));
    ScanQuery {
        filter,
        group_by: by.iter().copied().map(Field::Dimension).collect(),
        buckets: vec![start..end],
        goals: Vec::new(),
        measures: vec![measure],
    }
}

/// Returns visits of many lengths with a sale as every seventh event. The longest takes four days.
pub fn long_visits(gap_minutes: i64) -> Vec<Hit> {
    let runs = (1..)
        .zip([1, 2, 3, 5, 26, 50, 96])
        .flat_map(|(visitor, hours)| {
            (0..=hours * 60 / gap_minutes).map(move |step| {
                let hit = view(
                    visitor,
                    MONDAY + (20 + visitor as i64) * HOUR + step * gap_minutes * MINUTE,
                    &format!("/{}", step % 5),
                );
                let hit = hit.via(&format!("source {}", step % 3));
                if step % 7 == 3 {
                    hit.with_revenue(step, "EUR")
                } else {
                    hit
                }
            })
        });
    runs.collect()
}

#[test]
fn a_visit_counts_once_however_many_windows_it_spans() {
    for (timeout_minutes, gap_minutes) in [(30, 25), (240, 200)] {
        let hits = long_visits(gap_minutes);
        let site = stored(timeout_minutes, hits.clone());
        for hours in [[0, 200], [30, 60], [70, 71], [25, 110]] {
            let by = [Dimension::Source, Dimension::ExitPage];
            let rows = run_query(
                &site,
                &query(Filter::everything(), &by, hours, Measure::WholeVisits),
                2,
            )
            .rows;
            let expected = hits
                .iter()
                .filter(|hit| (hours[0]..hours[1]).contains(&((hit.time - MONDAY) / HOUR)));
            assert_eq!(
                rows.iter().map(|row| row.cell.events).sum::<u64>(),
                expected.count() as u64,
                "{hours:?}"
            );
            if hours[0] == 0 {
                assert_eq!(
                    rows.iter().map(|row| row.cell.visits).sum::<u64>() + 1,
                    site.total(|cell| cell.visits)
                );
            }
        }
    }
}

#[test]
fn the_excerpt_of_sales_gives_the_rows_of_whole_visits() {
    let site = stored(30, long_visits(25));
    let sales = || Filter::Value(Field::Revenue, Matcher::new(|_| true));
    // This condition changes nothing, but needs all events.
    let on_whole_visits = Filter::All(vec![sales(), Filter::HasDone(Box::new(sales()))]);
    for hours in [[0, 200], [24, 30], [73, 110]] {
        let [from_excerpts, from_hours] = [sales(), on_whole_visits.clone()].map(|filter| {
            run_query(
                &site,
                &query(
                    filter,
                    &[Dimension::Source, Dimension::Page],
                    hours,
                    Measure::Revenue,
                ),
                2,
            )
        });
        assert!(from_hours.rows.len() > 1);
        assert_eq!(text(&from_excerpts), text(&from_hours), "{hours:?}");
    }
}

#[test]
fn a_period_and_its_visitors_can_be_larger_than_the_memory() {
    let hits = (0..12_000).map(|number| {
        view(
            1 + number % 9_000,
            MONDAY + number as i64 * MINUTE,
            &format!("/{}", number % 2),
        )
    });
    let (site, query) = (
        stored(30, hits.collect()),
        query(
            Filter::everything(),
            &[Dimension::Page],
            [0, 200],
            Measure::WholeVisits,
        ),
    );
    let (view, large, small) = (site.state().view(), cache(), ScanCache::new(0, 64_000));
    let expected = Scan::new(&query)
        .run(&source(&view, &site.rows, &large))
        .unwrap();
    assert_eq!(
        Vec::from_iter(expected.rows.iter().map(|row| row.visitors)),
        [4_500, 4_500]
    );
    let mut limited = source(&view, &site.rows, &small);
    (
        limited.limits.window_bytes,
        limited.limits.ids_bytes_max,
        limited.run_on_threads,
    ) = (1, 16_000, &on_two_threads);
    assert_eq!(
        text(&Scan::new(&query).run(&limited).unwrap()),
        text(&expected)
    );
}
