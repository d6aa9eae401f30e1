//! Tests that deriving an erasure's generation gives the same state as replaying the history without the person.

use std::ops::RangeInclusive;

use proptest::{prelude::*, test_runner::RngSeed};
use ringtail_analytics::{
    DeriveError, Dimension, ErasedEventSearch, Exclusion, ExclusionSubject, HistoryItem,
    HistoryReader, PageRewrite, RuleSet, roll_up,
};
use ringtail_proto::{
    DropReason, EventFlags, EventId, SiteRow, UnixMillis, Verdict, VisitorId,
    stored::{ImportMark, SiteCommand, partition_entry::Body, site_command::Change},
};

use super::{
    arrival_order::{any_settings, arrival, arrive_at, hit, with_unique_ids},
    support::{HOUR, Hit, MINUTE, MONDAY, SITE, TestSite, custom, keeping_sources, settings, view},
};

const DAY: i64 = 24 * HOUR;
const JANE: u64 = 0x4A41_4E45_0000_0001;

fn without(subject: ExclusionSubject, until: i64) -> RuleSet {
    let until = Some(UnixMillis(until));
    RuleSet {
        exclusions: vec![Exclusion { subject, until }],
        is_of_level_5: true,
        ..RuleSet::default()
    }
}

fn without_jane() -> RuleSet {
    without(ExclusionSubject::visitor(VisitorId(JANE)), i64::MAX)
}

/// Passes the log to `reader`, without the live events outside `times`.
fn read_log(
    base: &TestSite,
    times: &[RangeInclusive<UnixMillis>],
    reader: &mut impl HistoryReader,
) -> Result<(), DeriveError> {
    for entry in &base.log {
        let item = match &entry.body {
            Body::Site(command) => HistoryItem::Command(command),
            Body::Events(batch) => {
                let (events, codes) = (&batch.sites[0], &entry.codes);
                let mut event_times = events.events.iter().map(|event| UnixMillis(event.time_ms));
                let is_selected = event_times.any(|time| times.iter().any(|it| it.contains(&time)));
                if !is_selected && events.import.is_none() {
                    continue;
                }
                HistoryItem::Events {
                    batch,
                    events,
                    codes,
                }
            }
            _ => continue,
        };
        if reader
            .read(entry.index, entry.leader_time, item)?
            .is_break()
        {
            break;
        }
    }
    Ok(())
}

/// Writes all day and month rollups that are due.
fn finish_roll_ups(site: &mut TestSite) {
    let view = site.state().view();
    let key = view.settings().sketch_key;
    for write in roll_up(&site.rows, view.zone(), view.hot_from(), key, usize::MAX).unwrap() {
        match write.value {
            Some(value) => site.rows.insert(write.row, value),
            None => site.rows.remove(&write.row),
        };
    }
}

/// Checkpoints `base`, which has no rules, and derives a generation from it. Also returns the number of events that
/// were counted again.
fn derive(base: &mut TestSite, rules: &RuleSet) -> Result<(TestSite, u64), DeriveError> {
    base.checkpoint();
    finish_roll_ups(base);
    let mut search = ErasedEventSearch::new(SITE, &RuleSet::default(), rules, &base.rows)?;
    for entry in &base.log {
        let Body::Events(batch) = &entry.body else {
            continue;
        };
        for event in &batch.sites[0].events {
            let user = event.user_id_plus_one.checked_sub(1);
            let user =
                user.map(|position| str::from_utf8(&batch.texts[position as usize]).unwrap());
            let previous =
                (event.visitor_previous != 0).then_some(VisitorId(event.visitor_previous));
            let ids = (VisitorId(event.visitor), previous);
            search.inspect(
                EventId(u128::from(event.id_high) << 64 | u128::from(event.id_low)),
                ids,
                user,
                UnixMillis(event.time_ms),
                EventFlags(event.flags),
            );
        }
    }
    let mut derivation = search.finish(&base.rows)?;
    let times = derivation.times().to_vec();
    read_log(base, &times, &mut derivation)?;
    if let Some(mut check) = derivation.slot_check() {
        read_log(base, &[UnixMillis(0)..=UnixMillis(i64::MAX)], &mut check)?;
        check.finish()?;
    }
    let events = derivation.replayed_events();
    let mut derived = TestSite {
        rules: TestSite::with_rule_set(rules).rules,
        ..base.clone()
    };
    for (row, value) in derivation.finish(&base.rows)? {
        match value {
            Some(value) => derived.rows.insert(row, value),
            None => derived.rows.remove(&row),
        };
    }
    derived.restart();
    Ok((derived, events))
}

/// Asserts that `derived` equals a replay of its log, down to the rows of its hours.
fn assert_equals_replay(derived: &TestSite, rules: &RuleSet) {
    let mut replayed = TestSite::with_rule_set(rules);
    for entry in &derived.log {
        replayed.apply_body(entry.leader_time.0, entry.body.clone());
    }
    replayed.checkpoint();
    for dimension in [Dimension::Total, Dimension::Page, Dimension::Source] {
        assert_eq!(derived.table(dimension), replayed.table(dimension));
    }
    assert_eq!(derived.hash(), replayed.hash());
    let [ours, theirs] = [derived, &replayed].map(|site| {
        let (view, mut site) = (site.state().view(), site.clone());
        finish_roll_ups(&mut site);
        let mut rows = site.rows;
        // The other rows depend on the times of checkpoints, or the hash covers them.
        rows.retain(|row, _| {
            matches!(
                row,
                SiteRow::HourRollup(_)
                    | SiteRow::DayRollup(..)
                    | SiteRow::MonthRollup(..)
                    | SiteRow::Lines(..)
            )
        });
        (view.first_hour(), view.dropped().collect::<Vec<_>>(), rows)
    });
    assert_eq!(ours, theirs);
}

/// Erases Jane, and returns the number of events that were counted again.
fn check(site: &mut TestSite) -> u64 {
    let (derived, events) = derive(site, &without_jane()).unwrap();
    assert_equals_replay(&derived, &without_jane());
    events
}

fn reason_for_replay(site: &mut TestSite, rules: &RuleSet) -> String {
    derive(site, rules)
        .err()
        .expect("the derivation must fail")
        .to_string()
}

/// Returns a site that has applied each hit at its own time.
fn site_with(hits: &[Hit]) -> TestSite {
    let mut site = TestSite::with_settings(keeping_sources(30));
    for hit in hits {
        site.apply(std::slice::from_ref(hit));
    }
    site
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 150,
        rng_seed: RngSeed::Fixed(31),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn derived_state_equals_a_replay(
        hits in prop::collection::vec((hit(), 0..3_usize), 1..60),
        plan in prop::collection::vec(arrival(), 60),
        settings in any_settings(),
        (visitor, is_user) in (prop::sample::select(vec![1, 3, 4, 101, 201]), any::<bool>()),
        until in prop_oneof![Just(i64::MAX), MONDAY..MONDAY + 30 * HOUR],
        later in prop::collection::vec(hit(), 0..6),
    ) {
        let hits = hits.into_iter().map(|(hit, user)| Hit {
            user_id: [None, Some("jane"), Some("john")][user].map(str::to_owned),
            ..hit
        });
        let hits = with_unique_ids(hits.collect());
        let mut site = TestSite::with_settings(settings);
        site.apply(&[view(9, MONDAY + 10 * MINUTE, "/")]);
        arrive_at(&mut site, &hits, &plan);
        site.apply(&hits[..hits.len() / 4]);
        let subject = match is_user {
            true => ExclusionSubject::user("jane", [VisitorId(visitor)]),
            false => ExclusionSubject::visitor(VisitorId(visitor)),
        };
        let rules = without(subject, until);
        let (mut derived, _) = derive(&mut site, &rules).unwrap();
        assert_equals_replay(&derived, &rules);

        // Late events must find the same visits, and retries the same ids.
        let retries = hits.iter().take(5).map(|hit| Hit { visitor: 8, user_id: None, ..hit.clone() });
        derived.apply(&later.into_iter().chain(retries).collect::<Vec<_>>());
        derived.checkpoint();
        assert_equals_replay(&derived, &rules);
    }
}

#[test]
fn cost_does_not_depend_on_the_length_of_the_history() {
    for days in [5, 50] {
        let others = (0..days * 24).map(|hour| view(hour as u64 + 1, MONDAY + hour * HOUR, "/"));
        let janes = [2 * DAY, 2 * DAY + 5 * MINUTE, 4 * DAY + MINUTE];
        let janes = janes.map(|offset| view(JANE, MONDAY + offset, "/jane"));
        let mut hits: Vec<Hit> = others.chain(janes).collect();
        hits.sort_by_key(|hit| hit.time);
        // Jane's three events, and another one in the same minute.
        assert_eq!(check(&mut site_with(&hits)), 4, "{days} days");
    }
}

#[test]
fn large_site_keeps_no_trace_in_its_hot_rows_or_recent_minutes() {
    let now = MONDAY + 5 * HOUR;
    let others = (1..3_000).map(|visitor| view(visitor, now + visitor as i64 % 2 * MINUTE, "/"));
    let mut site = site_with(&[view(JANE, now, "/only-jane")]);
    site.apply(&others.collect::<Vec<_>>());
    let (derived, events) = derive(&mut site, &without_jane()).unwrap();
    assert_equals_replay(&derived, &without_jane());
    assert!((1_500..1_502).contains(&events), "{events}");
    let has_trace = |site: &TestSite| {
        let state = format!("{:?}", site.state());
        [
            state.contains("/only-jane"),
            state.contains(&JANE.to_string()),
        ]
    };
    assert_eq!(
        (has_trace(&site), has_trace(&derived)),
        ([true; 2], [false; 2])
    );
    assert_eq!(
        derived
            .rows
            .keys()
            .filter(|row| matches!(row, SiteRow::Hot(_)))
            .count(),
        1
    );
}

#[test]
fn later_sale_loses_the_source_of_an_erased_visit() {
    let sale = custom(JANE, MONDAY + 3 * DAY, "bought").with_revenue(1_000_000, "EUR");
    let mut site = site_with(&[
        view(JANE, MONDAY, "/").via("Mastodon"),
        sale,
        view(1, MONDAY + 5 * DAY, "/"),
    ]);
    let rules = without(ExclusionSubject::visitor(VisitorId(JANE)), MONDAY + DAY);
    let (derived, _) = derive(&mut site, &rules).unwrap();
    assert!(site.table(Dimension::Source).contains("Mastodon"));
    assert!(!derived.table(Dimension::Source).contains("Mastodon"));
    assert_equals_replay(&derived, &rules);
}

#[test]
fn imports_drops_and_duplicates_are_removed() {
    let line = |visitor, day: i64| Hit {
        names_line: true,
        ..view(visitor, MONDAY - day * DAY, "/old")
    };
    let mark = |first_line, lines: Vec<u32>| ImportMark {
        source: "access.log".into(),
        first_line,
        last_line: first_line + lines.len() as u64 - 1,
        lines,
        ..ImportMark::default()
    };
    let mut site = TestSite::with_settings(settings(30));
    site.apply_marked(
        MONDAY,
        &[line(1, 90), line(2, 80)],
        Some(mark(1, vec![0, 1])),
    );
    site.apply_marked(
        MONDAY,
        &[line(JANE, 70), line(3, 70)],
        Some(mark(3, vec![0, 1])),
    );
    let (janes, others) = (view(JANE, MONDAY + HOUR, "/"), view(4, MONDAY + HOUR, "/"));
    let bot = view(JANE, MONDAY + 2 * HOUR, "/").dropped(DropReason::Bot);
    let verdicts = site.apply(&[janes.clone(), others.clone(), janes, others, bot]);
    assert_eq!(verdicts[2..4], [Verdict::Duplicate; 2]);
    check(&mut site);
}

#[test]
fn expired_totals_are_kept_and_deleted_visits_leave_no_source() {
    let on = |visitor, day: i64| view(visitor, MONDAY + day * DAY, "/");
    let sale = custom(5, MONDAY + 6 * DAY, "bought").with_revenue(1_000_000, "EUR");
    let deleted = [on(1, 0), on(JANE, 1), on(5, 2).via("Mastodon")];
    let kept = [sale, on(JANE, 8), on(2, 8), on(3, 10)];
    let mut site = site_with(&[&deleted[..], &kept].concat());
    loop {
        site.checkpoint();
        let (view, before) = (site.state().view(), UnixMillis(MONDAY + 5 * DAY));
        match view.next_expiry(before, &[7; 32], &site.rows).unwrap() {
            Some(expiry) => site.command(Change::Expiry(expiry)),
            None => break,
        }
    }
    // The archive has deleted these entries. An empty entry keeps the indexes of the others.
    for entry in &mut site.log[1..=deleted.len()] {
        entry.body = Body::Site(SiteCommand::default());
    }
    check(&mut site);
}

#[test]
fn property_keys_must_keep_their_slots() {
    let with_key =
        |visitor, hour: i64, key| view(visitor, MONDAY + hour * HOUR, "/").with_property(key, "x");
    check(&mut site_with(&[
        with_key(1, 0, "a"),
        with_key(JANE, 1, "a"),
        with_key(2, 2, "b"),
    ]));
    check(&mut site_with(&[
        with_key(JANE, 0, "a"),
        with_key(1, 1, "a"),
        with_key(2, 2, "b"),
    ]));
    for hits in [
        [
            with_key(JANE, 0, "a"),
            with_key(1, 1, "b"),
            with_key(2, 2, "a"),
        ],
        [
            with_key(1, 0, "a"),
            with_key(JANE, 1, "only Jane's"),
            with_key(2, 2, "a"),
        ],
    ] {
        let reason = reason_for_replay(&mut site_with(&hits), &without_jane());
        assert_eq!(reason, "property keys change their slots");
    }
}

#[test]
fn property_that_got_its_slot_later_requires_a_replay() {
    let full = (0..16).fold(view(1, MONDAY, "/"), |hit, key| {
        hit.with_property(&key.to_string(), "x")
    });
    let johns = view(2, MONDAY + HOUR, "/")
        .with_property("late", "x")
        .with_user_id("john");
    let mut site = site_with(&[
        full,
        johns,
        view(2, MONDAY + HOUR + 1, "/").with_user_id("jane"),
    ]);
    let mut declaring = keeping_sources(30);
    declaring.property_keys.push("late".into());
    site.settings(declaring);
    let rules = without(ExclusionSubject::user("jane", [VisitorId(2)]), i64::MAX);
    assert_eq!(
        reason_for_replay(&mut site, &rules),
        "a stored visit does not match its replayed events"
    );
}

#[test]
fn history_is_replayed_if_the_result_could_differ() {
    let (janes, others) = (view(JANE, MONDAY, "/"), view(1, MONDAY + DAY, "/"));
    let retry = Hit {
        visitor: 2,
        time: MONDAY + 10 * MINUTE,
        ..janes.clone()
    };
    for (hits, expected) in [
        (vec![janes.clone()], "no event remains"),
        (
            vec![janes.clone(), others.clone().before_level_5()],
            "some events predate level 5",
        ),
        (
            vec![janes.clone(), retry],
            "an erased event has a duplicate that is not erased",
        ),
    ] {
        assert_eq!(
            reason_for_replay(&mut site_with(&hits), &without_jane()),
            expected
        );
    }

    let mut site = site_with(&[janes.clone(), view(JANE, MONDAY + MINUTE, "/"), others]);
    let rules = RuleSet {
        pages: vec![PageRewrite::LowerCase],
        ..without_jane()
    };
    assert_eq!(
        reason_for_replay(&mut site, &rules),
        "other rules have changed"
    );
    site.log.remove(2);
    assert_eq!(
        reason_for_replay(&mut site, &without_jane()),
        "a stored visit does not match its replayed events"
    );

    let mut site = site_with(&[janes, view(1, MONDAY + 1, "/")]);
    site.log.pop();
    assert_eq!(
        reason_for_replay(&mut site, &without_jane()),
        "a stored minute does not match its replayed events"
    );
}
