//! Tests of scans that share a pass.

use std::sync::{Arc, atomic::Ordering::Relaxed};

use ringtail_analytics::Dimension;
use ringtail_scan::{
    Field, Filter, Matcher, Measure, PassGroup, People, Scan, ScanError, ScanLimits, ScanQuery,
};

use crate::{
    queries::text,
    sources::{cache, on_two_threads, source},
    support::{HOUR, MINUTE, MONDAY, TestSite, view},
    windows::{long_visits, query, stored},
};

fn site() -> TestSite {
    let short = (100..700).map(|number| view(number, MONDAY + number as i64 * 15 * MINUTE, "/"));
    let mut site = stored(30, short.chain(long_visits(25)).collect());
    site.join_days(100);
    site
}

fn panels() -> [ScanQuery; 3] {
    let of_source = Filter::Value(
        Field::Dimension(Dimension::Source),
        Matcher::new(|it| it == "source 0").with_key("source 0"),
    );
    [
        query(Filter::everything(), &[], [0, 200], Measure::WholeVisits),
        query(
            Filter::everything(),
            &[Dimension::Page],
            [0, 200],
            Measure::Engagement,
        ),
        query(of_source, &[Dimension::Source], [0, 200], Measure::Revenue),
    ]
}

/// Runs scans as a group, and checks that those that succeed have the rows of a single scan. Returns for each whether it has read
/// any data itself, or its error. The member `cancelled` is cancelled once it has its first turn.
fn run_group(
    scans: &[(&TestSite, ScanQuery)],
    limit: fn(&mut ScanLimits),
    cancelled: Option<usize>,
) -> Vec<Result<bool, String>> {
    let (group, shared_cache) = (Arc::<PassGroup>::default(), &cache());
    let members = Vec::from_iter(scans.iter().map(|_| group.join()));
    let outcomes = std::thread::scope(|scope| {
        let threads = Vec::from_iter(members.into_iter().zip(scans).enumerate().map(
            |(number, (member, (site, query)))| {
                scope.spawn(move || {
                    let (view, is_cancelled) = (site.state().view(), || cancelled == Some(number));
                    let mut own = source(&view, &site.rows, shared_cache);
                    (
                        own.limits.window_bytes,
                        own.run_on_threads,
                        own.is_cancelled,
                    ) = (1, &on_two_threads, &is_cancelled);
                    limit(&mut own.limits);
                    member.wait_for_turn(&|| false)?;
                    let alone = cache();
                    let people = query
                        .measures
                        .contains(&Measure::Users)
                        .then(|| {
                            People::load(
                                &source(&view, &site.rows, &alone),
                                std::slice::from_ref(&(0..MONDAY)),
                            )
                        })
                        .transpose()?;
                    let scan = Scan {
                        people: people.as_ref(),
                        ..Scan::new(query)
                    };
                    let found = Scan {
                        member: Some(&member),
                        ..scan
                    }
                    .run(&own)?;
                    let expected = scan.run(&source(&view, &site.rows, &cache()))?;
                    assert!(!expected.rows.is_empty());
                    assert_eq!(text(&found), text(&expected));
                    Ok::<_, ScanError>(own.read_bytes.load(Relaxed) > 0)
                })
            },
        ));
        threads
            .into_iter()
            .map(|it| it.join().unwrap().map_err(|error| format!("{error:?}")))
            .collect()
    });
    assert_eq!(shared_cache.release_unused(), 0);
    outcomes
}

#[test]
fn the_panels_of_a_view_are_counted_in_one_pass() {
    let site = site();
    assert_eq!(
        run_group(&panels().map(|it| (&site, it)), |_| (), None),
        [Ok(true), Ok(false), Ok(false)]
    );
}

#[test]
fn panels_with_a_common_filter_share_one_pass_and_those_of_users_another() {
    let (site, [total, pages, sources]) = (site(), panels());
    let users = |it: &ScanQuery| ScanQuery {
        measures: vec![Measure::Users],
        ..it.clone()
    };
    let scans = [users(&total), users(&pages), total, pages].map(|it| {
        (
            &site,
            ScanQuery {
                filter: sources.filter.clone(),
                ..it
            },
        )
    });
    assert_eq!(
        run_group(&scans, |_| (), None),
        [Ok(true), Ok(false), Ok(true), Ok(false)]
    );
}

#[test]
fn scans_of_another_period_or_of_newer_data_make_their_own_passes() {
    let (old, mut new) = (site(), site());
    new.apply_at(
        MONDAY + 400 * HOUR,
        &[view(9, MONDAY + 390 * HOUR, "/late")],
    );
    new.checkpoint();
    let total = |end| query(Filter::everything(), &[], [0, end], Measure::WholeVisits);
    let scans = [
        (&old, total(395)),
        (&old, total(100)),
        (&new, total(395)),
        (&new, total(395)),
    ];
    assert_eq!(
        run_group(&scans, |_| (), None),
        [Ok(true), Ok(true), Ok(true), Ok(false)]
    );
}

#[test]
fn a_cancellation_or_an_exceeded_limit_fails_only_its_own_scan() {
    let site = site();
    let scans = panels().map(|it| (&site, it));
    let error = |name: &str| Err(name.to_owned());
    assert_eq!(
        run_group(&scans, |_| (), Some(0)),
        [error("Cancelled"), Ok(true), Ok(false)]
    );
    assert_eq!(
        run_group(&scans, |_| (), Some(1)),
        [Ok(true), error("Cancelled"), Ok(false)]
    );
    assert_eq!(
        run_group(&scans, |it| it.rows_max = 3, None),
        [Ok(true), error("TooManyRows"), Ok(true)]
    );
}

#[test]
fn scans_whose_visitors_do_not_fit_together_take_turns() {
    let site = site();
    let [total, pages, _] = panels().map(|it| (&site, it));
    assert_eq!(
        run_group(&[total, pages], |it| it.ids_bytes_max = 4_000, None),
        [Ok(true), Ok(true)]
    );
}
