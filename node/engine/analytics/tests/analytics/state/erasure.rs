//! Tests that erasing a person in place gives the same state as replaying the history without them.

use bytes::Bytes;
use proptest::{prelude::*, test_runner::RngSeed};
use ringtail_analytics::{
    Dimension, ErasedEventSearch, ErasurePlan, ErasurePlanner, Exclusion, ExclusionSubject,
    HistoryItem, PlanError, RuleSet, roll_up,
};
use ringtail_proto::{
    DropReason, HourStart, SiteGeneration, SiteRow, UnixMillis, Verdict, VisitorId,
    stored::{
        ImportMark, SiteCommand, SiteErasure, partition_entry::Body, site_command::Change,
        site_erasure::Stage,
    },
};

use super::support::{
    HOUR, Hit, MINUTE, MONDAY, SITE, TestSite, custom, keeping_sources, settings,
    traffic::{any_settings, arrival, arrive_at, hit, with_unique_ids},
    view,
};

const DAY: i64 = 24 * HOUR;
const JANE: u64 = 0x4A41_4E45_0000_0001;

pub fn without(subject: ExclusionSubject, until: i64) -> RuleSet {
    let until = Some(UnixMillis(until));
    RuleSet {
        exclusions: vec![Exclusion { subject, until }],
        ..RuleSet::default()
    }
}

fn without_jane() -> RuleSet {
    without(ExclusionSubject::visitor(VisitorId(JANE)), i64::MAX)
}

/// Passes the log to `planner`, without the live events that it does not need.
fn read_log(base: &TestSite, planner: &mut ErasurePlanner) -> Result<(), PlanError> {
    let times = planner.times().to_vec();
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
        planner.read(entry.index, entry.leader_time, item)?;
    }
    for entry in &base.log {
        if let Body::Events(batch) = &entry.body
            && planner
                .first_undone_order()
                .is_some_and(|it| entry.index > it)
        {
            let (events, codes) = (&batch.sites[0], &entry.codes);
            planner.check_copies(
                entry.index,
                entry.leader_time,
                HistoryItem::Events {
                    batch,
                    events,
                    codes,
                },
            )?;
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

fn send(site: &mut TestSite, stage: Stage) {
    let (generation, stage) = (0, Some(stage));
    site.command(Change::Erasure(SiteErasure { generation, stage }));
}

/// Begins an erasure and plans it. Also returns the number of events that were counted again.
fn plan(base: &mut TestSite, rules: &RuleSet) -> Result<(ErasurePlan, u64), PlanError> {
    send(base, Stage::Begin(rules.encode()?.into()));
    base.checkpoint();
    finish_roll_ups(base);
    let mut search =
        ErasedEventSearch::new(SiteGeneration::first(SITE), &RuleSet::default(), &base.rows)?;
    let mut users = Vec::new();
    for entry in &base.log {
        let Body::Events(batch) = &entry.body else {
            continue;
        };
        let source = batch.sites[0]
            .import
            .as_ref()
            .map(|mark| str::from_utf8(&mark.source).unwrap());
        for event in &batch.sites[0].events {
            let user = event.user_id_plus_one.checked_sub(1);
            let user =
                user.map(|position| str::from_utf8(&batch.texts[position as usize]).unwrap());
            let previous =
                (event.visitor_previous != 0).then_some(VisitorId(event.visitor_previous));
            search.inspect(
                VisitorId(event.visitor),
                previous,
                user,
                UnixMillis(event.time_ms),
                source,
            );
            users.extend(user.map(|user| (user, source)));
        }
    }
    for (user, source) in users {
        search.inspect_user(user, source);
    }
    let mut planner = search.finish(&base.rows)?;
    read_log(base, &mut planner)?;
    let events = planner.replayed_events();
    Ok((planner.finish(&base.rows)?, events))
}

fn send_steps(site: &mut TestSite, steps: &[Bytes]) {
    for step in steps {
        send(site, Stage::Step(step.clone()));
    }
}

fn is_erased(site: &TestSite, rules: &RuleSet) -> bool {
    site.state().view().erasures().covers(&rules.exclusions)
}

/// Returns a copy of `base` after an erasure and a restart, and the number of events that were counted again.
pub fn erase(base: &TestSite, rules: &RuleSet) -> Result<(TestSite, u64), PlanError> {
    let mut site = base.clone();
    let (plan, events) = plan(&mut site, rules)?;
    send_steps(&mut site, &plan.steps);
    site.checkpoint();
    site.restart();
    assert!(is_erased(&site, rules));
    Ok((site, events))
}

/// Asserts that `erased` equals a replay of its log, down to the rows of its hours.
pub fn assert_equals_replay(erased: &TestSite, rules: &RuleSet) {
    let mut replayed = TestSite::with_rule_set(rules);
    for entry in &erased.log {
        let body = match &entry.body {
            Body::Site(SiteCommand {
                change: Some(Change::Erasure(_)),
                ..
            }) => Body::Site(SiteCommand::default()),
            body => body.clone(),
        };
        replayed.apply_body(entry.leader_time.0, body);
    }
    replayed.checkpoint();
    for dimension in [Dimension::Total, Dimension::Page, Dimension::Source] {
        assert_eq!(erased.table(dimension), replayed.table(dimension));
    }
    assert_eq!(erased.hash(), replayed.hash());
    let [ours, theirs] = [erased, &replayed].map(|site| {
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
fn check(site: &TestSite) -> u64 {
    let (erased, events) = erase(site, &without_jane()).unwrap();
    assert_equals_replay(&erased, &without_jane());
    events
}

fn reason_for_replay(site: &TestSite, rules: &RuleSet) -> String {
    erase(site, rules)
        .err()
        .expect("the planning must fail")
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

#[test]
fn erasure_removes_a_person_from_the_journal_of_a_cold_site() {
    let mut site = TestSite::with_settings(settings(30));
    let apply_and_unload = |site: &mut TestSite, visitors: &[u64], time: i64, page: &str| {
        let hits = visitors.iter().map(|visitor| Hit {
            uses_extras: true,
            ..view(*visitor, time, page)
        });
        site.apply(&hits.collect::<Vec<_>>());
        site.checkpoint_and_unload();
    };
    apply_and_unload(&mut site, &[1, 2, 3, JANE], MONDAY, "/");
    apply_and_unload(&mut site, &[JANE], MONDAY, "/secret");
    let has_secret = |site: &TestSite| {
        let mut rows = site.rows.values();
        rows.any(|row| row.windows(7).any(|bytes| bytes == b"/secret"))
    };
    assert!(site.state().is_cold() && has_secret(&site));
    let (plan, _) = plan(&mut site, &without_jane()).unwrap();
    apply_and_unload(&mut site, &[4], MONDAY + 5 * MINUTE, "/");
    assert!(!site.state().is_cold());
    send_steps(&mut site, &plan.steps);
    site.checkpoint();
    assert!(is_erased(&site, &without_jane()) && !has_secret(&site));
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: ringtail_testkit::scaled(150),
        rng_seed: RngSeed::Fixed(31),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn erased_state_equals_a_replay(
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
        let subject = if is_user {
            ExclusionSubject::user("jane", [VisitorId(visitor)])
        } else {
            ExclusionSubject::visitor(VisitorId(visitor))
        };
        let rules = without(subject, until);
        let (plan, _) = self::plan(&mut site, &rules).unwrap();
        send_steps(&mut site, &plan.steps);
        prop_assert!(is_erased(&site, &rules));
        let mut restarted = site.clone();
        restarted.checkpoint();
        restarted.restart();
        assert_equals_replay(&restarted, &rules);

        // Late events must find the same visits, and retries the same ids, with or without a checkpoint in between.
        let retries = hits.iter().take(5).map(|hit| Hit { visitor: 8, user_id: None, ..hit.clone() });
        let later: Vec<Hit> = later.into_iter().chain(retries).collect();
        prop_assert_eq!(site.apply(&later), restarted.apply(&later));
        prop_assert_eq!(site.hash(), restarted.hash());
        site.checkpoint();
        assert_equals_replay(&site, &rules);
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
        assert_eq!(check(&site_with(&hits)), 4, "{days} days");
    }
}

#[test]
fn large_site_keeps_no_trace_in_its_hot_rows_or_recent_minutes() {
    let now = MONDAY + 5 * HOUR;
    let others = (1..3_000).map(|visitor| view(visitor, now + visitor as i64 % 2 * MINUTE, "/"));
    let mut site = site_with(&[view(JANE, now, "/only-jane")]);
    site.apply(&others.collect::<Vec<_>>());
    let (erased, events) = erase(&site, &without_jane()).unwrap();
    assert_equals_replay(&erased, &without_jane());
    assert!((1_500..1_502).contains(&events), "{events}");
    let has_trace = |site: &TestSite| {
        let state = format!("{:?}", site.state());
        [
            state.contains("/only-jane"),
            state.contains(&JANE.to_string()),
        ]
    };
    assert_eq!(
        (has_trace(&site), has_trace(&erased)),
        ([true; 2], [false; 2])
    );
    assert_eq!(
        erased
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
    let (erased, _) = erase(&site, &rules).unwrap();
    site.checkpoint();
    assert!(site.table(Dimension::Source).contains("Mastodon"));
    assert!(!erased.table(Dimension::Source).contains("Mastodon"));
    assert_equals_replay(&erased, &rules);
}

#[test]
fn sale_that_leaves_memory_during_the_erasure_loses_the_source_too() {
    let sale = custom(JANE, MONDAY + 3 * DAY, "bought").with_revenue(1_000_000, "EUR");
    let mut site = site_with(&[view(JANE, MONDAY, "/").via("Mastodon"), sale]);
    let rules = without(ExclusionSubject::visitor(VisitorId(JANE)), MONDAY + DAY);
    let (plan, _) = plan(&mut site, &rules).unwrap();
    site.apply(&[view(1, MONDAY + 4 * DAY, "/")]);
    send_steps(&mut site, &plan.steps);
    site.checkpoint();
    assert_equals_replay(&site, &rules);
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
    check(&site);
}

#[test]
fn expired_totals_are_kept() {
    let on = |visitor, day: i64| view(visitor, MONDAY + day * DAY, "/");
    let deleted = [on(1, 0), on(JANE, 1), on(5, 2)];
    let kept = [on(5, 6), on(JANE, 8), on(2, 8), on(3, 10)];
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
    check(&site);
}

#[test]
fn property_keys_keep_their_slots() {
    let with_key =
        |visitor, hour: i64, key| view(visitor, MONDAY + hour * HOUR, "/").with_property(key, key);
    let site = site_with(&[
        with_key(JANE, 0, "a"),
        with_key(1, 1, "b"),
        with_key(2, 2, "a"),
    ]);
    let (erased, _) = erase(&site, &without_jane()).unwrap();
    let [before, after] =
        [&site, &erased].map(|site| site.state().view().settings().property_keys.clone());
    assert_eq!(before, after);
    let [first, second] = ["a", "b"].map(|key| {
        let slot = after
            .iter()
            .position(|known| known.as_str() == key)
            .unwrap();
        erased.table(Dimension::Property(slot as u8))
    });
    assert_eq!(
        (first.lines().count(), second.lines().count()),
        (1, 1),
        "{first}\n{second}"
    );
}

#[test]
fn many_visits_take_several_steps_that_survive_restarts_and_repetition() {
    let hits = (0..250)
        .flat_map(|hour| [JANE, 1].map(|visitor| view(visitor, MONDAY + hour * 2 * HOUR, "/")));
    let mut site = site_with(&hits.collect::<Vec<_>>());
    let (plan, _) = plan(&mut site, &without_jane()).unwrap();
    assert_eq!((plan.steps.len(), plan.hours.len()), (3, 250));
    for (number, step) in plan.steps.iter().enumerate() {
        assert!(!is_erased(&site, &without_jane()));
        // Steps that are early, repeated or empty have no effect.
        send_steps(&mut site, plan.steps.get(number + 1..).unwrap_or_default());
        send_steps(&mut site, &[Bytes::new(), step.clone(), step.clone()]);
        site.checkpoint();
        site.restart();
        assert_eq!(site.state().view().erasures().steps() as usize, number + 1);
    }
    assert!(is_erased(&site, &without_jane()));
    assert_equals_replay(&site, &without_jane());
}

#[test]
fn step_has_no_effect_if_later_events_changed_its_visits_or_minutes() {
    let rules = without(ExclusionSubject::visitor(VisitorId(JANE)), MONDAY + MINUTE);
    for later in [
        view(JANE, MONDAY + 5 * MINUTE, "/later"),
        view(2, MONDAY + 1, "/same-minute"),
    ] {
        let mut site = site_with(&[view(JANE, MONDAY, "/"), view(1, MONDAY + DAY, "/")]);
        let (outdated, _) = plan(&mut site, &rules).unwrap();
        site.apply(&[later]);
        let hash = site.hash();
        send_steps(&mut site, &outdated.steps);
        assert_eq!((site.hash(), is_erased(&site, &rules)), (hash, false));
        assert_equals_replay(&erase(&site, &rules).unwrap().0, &rules);
    }
}

#[test]
fn late_copies_are_dropped_from_the_start_of_the_erasure() {
    let dropped = [Verdict::Dropped(DropReason::Erased)];
    let mut site = site_with(&[view(JANE, MONDAY, "/"), view(1, MONDAY + HOUR, "/")]);
    plan(&mut site, &without_jane()).unwrap();
    assert_eq!(site.apply(&[view(JANE, MONDAY + MINUTE, "/")]), dropped);
    let (erased, _) = erase(&site, &without_jane()).unwrap();
    assert_equals_replay(&erased, &without_jane());
    // A second erasure finds the first person's events in the history, and keeps their exclusion.
    let second = without(ExclusionSubject::visitor(VisitorId(1)), i64::MAX);
    let (mut empty, _) = erase(&erased, &second).unwrap();
    assert_eq!(empty.table(Dimension::Total), "");
    assert_eq!(
        empty.apply(&[view(JANE, MONDAY + 2 * MINUTE, "/")]),
        dropped
    );
}

#[test]
fn other_generations_ignore_an_erasure() {
    let mut site = site_with(&[view(1, MONDAY, "/")]);
    let stage = Some(Stage::Begin(without_jane().encode().unwrap().into()));
    site.command(Change::Erasure(SiteErasure {
        generation: 1,
        stage,
    }));
    assert_eq!(site.apply(&[view(JANE, MONDAY, "/")]), [Verdict::Accepted]);
}

#[test]
fn only_the_hours_of_the_person_are_rewritten() {
    let others = (0..40).map(|day| view(1, MONDAY + day * DAY, "/"));
    let mut site = site_with(&others.collect::<Vec<_>>());
    site.apply(&[view(JANE, MONDAY + 38 * DAY, "/")]);
    let (plan, _) = plan(&mut site, &without_jane()).unwrap();
    send_steps(&mut site, &plan.steps);
    let writes = site.generation.checkpoint(&site.rows).unwrap().into_iter();
    let hours: Vec<HourStart> = writes
        .filter_map(|write| match write.row {
            SiteRow::Rows(hour) => Some(hour),
            _ => None,
        })
        .collect();
    assert_eq!(hours, [HourStart(MONDAY + 38 * DAY)]);
    assert_eq!(hours, Vec::from_iter(plan.hours));
}

#[test]
fn rollup_that_is_built_before_the_checkpoint_does_not_keep_the_person() {
    let mut site = site_with(&[
        view(JANE, MONDAY, "/"),
        view(1, MONDAY, "/"),
        view(1, MONDAY + 3 * DAY, "/"),
    ]);
    let (plan, _) = plan(&mut site, &without_jane()).unwrap();
    site.rows
        .retain(|row, _| !matches!(row, SiteRow::DayRollup(..)));
    send_steps(&mut site, &plan.steps);
    finish_roll_ups(&mut site);
    site.checkpoint();
    assert_equals_replay(&site, &without_jane());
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
    let reason = reason_for_replay(&site, &rules);
    assert!(reason.starts_with("a stored visit"), "{reason}");
}

#[test]
fn planning_fails_unless_the_history_reproduces_the_rows() {
    let (janes, others) = (view(JANE, MONDAY, "/"), view(1, MONDAY + DAY, "/"));
    let mut site = site_with(&[janes.clone(), view(JANE, MONDAY + MINUTE, "/"), others]);
    site.log.remove(2);
    let reason = reason_for_replay(&site, &without_jane());
    assert!(reason.starts_with("a stored visit"), "{reason}");

    let mut site = site_with(&[janes, view(1, MONDAY + 1, "/")]);
    site.log.pop();
    let reason = reason_for_replay(&site, &without_jane());
    assert!(reason.contains("stored minute"), "{reason}");
}

#[test]
fn a_joined_day_does_not_keep_the_person() {
    let hits = [
        view(JANE, MONDAY, "/jane"),
        view(1, MONDAY, "/"),
        view(1, MONDAY + 3 * DAY, "/"),
    ];
    let [mut site, expected] = [&hits[..], &hits[1..]].map(|hits| {
        let mut site = site_with(hits);
        site.checkpoint();
        site.join_days(usize::MAX);
        site
    });
    assert_ne!(site.joined_rows(), expected.joined_rows());
    let (plan, _) = plan(&mut site, &without_jane()).unwrap();
    send_steps(&mut site, &plan.steps);
    site.checkpoint();
    assert_eq!(site.joined_rows(), []);
    site.join_days(usize::MAX);
    assert_eq!(site.joined_rows(), expected.joined_rows());
}

#[test]
fn an_index_that_is_built_during_an_erasure_does_not_keep_the_person() {
    let login = |visitor, user| Hit {
        uses_extras: true,
        ..view(visitor, MONDAY, "/").with_user_id(user)
    };
    let mut site = site_with(&[login(JANE, "jane"), login(2, "kim")]);
    let (plan, _) = plan(&mut site, &without_jane()).unwrap();
    send_steps(&mut site, &plan.steps);
    super::link_index::build(&mut site);
    let has_row =
        |site: &TestSite| [JANE, 2].map(|id| site.rows.contains_key(&SiteRow::LinkIndex(id, 1)));
    assert_eq!(has_row(&site), [true, true]);
    let mut damaged = site.clone();
    damaged
        .rows
        .insert(SiteRow::LinkIndex(JANE, 1), Bytes::from_static(&[1, 9]));
    for mut site in [site, damaged] {
        site.checkpoint();
        assert_eq!(has_row(&site), [false, true]);
    }
}
