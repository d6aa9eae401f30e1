//! Tests of cold sites. Each compares a cold site with a replica that never unloads its hot state.

use std::collections::BTreeMap;

use bytes::Bytes;
use proptest::{prelude::*, test_runner::RngSeed};
use ringtail_analytics::{
    Dimension, RecentTable, SiteState, StateError, discard_unreadable_hot_state,
};
use ringtail_proto::{RowWrite, SiteRow, Text, UnixMillis, Verdict, stored::SiteSettings};

use super::support::{
    HOUR, Hit, MINUTE, MONDAY, SITE, TestSite, settings,
    traffic::{any_settings, hit, with_unique_ids},
    view,
};

const NOON: i64 = MONDAY + 12 * HOUR;

/// Two replicas of a site that apply the same entries and write checkpoints at the same indexes.
struct Replicas {
    cold: TestSite,
    hot: TestSite,
}

impl Replicas {
    fn new(settings: SiteSettings) -> Self {
        let cold = TestSite::with_settings(settings);
        let hot = cold.clone();
        Self { cold, hot }
    }

    /// Creates a site with this many visitors at noon, and unloads one replica.
    fn with_visitors(visitors: u64) -> Self {
        let mut replicas = Self::new(settings(30));
        replicas.apply(NOON, (1..=visitors).map(|visitor| view(visitor, NOON, "/")));
        replicas.checkpoint();
        assert!(replicas.is_cold());
        replicas
    }

    fn is_cold(&self) -> bool {
        self.cold.state().is_cold()
    }

    fn apply(&mut self, leader_time: i64, hits: impl IntoIterator<Item = Hit>) -> Vec<Verdict> {
        let mut hits: Vec<Hit> = hits.into_iter().collect();
        hits.iter_mut().for_each(|hit| hit.uses_extras = true);
        let verdicts = self.cold.apply_at(leader_time, &hits);
        assert_eq!(verdicts, self.hot.apply_at(leader_time, &hits));
        verdicts
    }

    fn visit(&mut self, visitor: u64, time: i64) {
        assert_eq!(
            self.apply(time, [view(visitor, time, "/docs/a")]),
            [Verdict::Accepted]
        );
    }

    /// Writes checkpoints, after which both replicas must have the same stored hours.
    fn checkpoint(&mut self) {
        self.cold.checkpoint_and_unload();
        self.hot.checkpoint();
        assert_eq!(stored_hours(&self.cold), stored_hours(&self.hot));
    }

    /// Checks that both replicas give the same reports, without changing them.
    fn assert_equal(&self) {
        assert_eq!(self.cold.hash(), self.hot.hash());
        let (mut cold, mut hot) = (self.cold.clone(), self.hot.clone());
        cold.load_hot_state();
        assert_eq!(cold.state().dirty_since(), hot.state().dirty_since());
        for dimension in [
            Dimension::Total,
            Dimension::ExitPage,
            Dimension::Goal,
            Dimension::Property(0),
        ] {
            assert_eq!(cold.table(dimension), hot.table(dimension));
        }
        assert_eq!(realtime(&cold), realtime(&hot));
        // A sale keeps its source only after a checkpoint.
        cold.checkpoint();
        hot.checkpoint();
        assert_eq!(cold.table(Dimension::Source), hot.table(Dimension::Source));
    }
}

fn stored_hours(site: &TestSite) -> BTreeMap<&SiteRow, &Bytes> {
    let rows = site.rows.iter();
    rows.filter(|(row, _)| matches!(row, SiteRow::Rows(_) | SiteRow::HourRollup(_)))
        .collect()
}

fn hot_rows(site: &TestSite) -> usize {
    let rows = site.rows.keys();
    rows.filter(|row| matches!(row, SiteRow::Hot(_))).count()
}

/// Returns the events and visitors of each page in the last half hour.
fn realtime(site: &TestSite) -> Vec<(Text, u64, u64)> {
    let view = site.state().view();
    let (pages, _) = view.recent(
        RecentTable::Pages,
        UnixMillis(0),
        UnixMillis(site.leader_time),
    );
    let pages = pages.into_iter();
    pages
        .map(|(page, cell)| (page, cell.events, cell.visitors.estimate()))
        .collect()
}

#[test]
fn checkpoint_of_a_cold_site_writes_only_the_new_events() {
    let mut replicas = Replicas::with_visitors(5_000);
    let (hot_bytes, cold_bytes) = (
        replicas.hot.state().memory_bytes(),
        replicas.cold.state().memory_bytes(),
    );
    assert!(cold_bytes * 20 < hot_bytes, "{cold_bytes} of {hot_bytes}");
    replicas.cold.restart();
    replicas.cold.written_bytes = 0;
    replicas.visit(1, NOON + MINUTE);
    replicas.checkpoint();
    assert!(replicas.is_cold());
    assert!(
        replicas.cold.written_bytes < 600,
        "{}",
        replicas.cold.written_bytes
    );
    replicas.assert_equal();
}

#[test]
fn cold_site_recognizes_duplicates_from_its_base_its_journal_and_memory() {
    let mut replicas = Replicas::with_visitors(4);
    replicas.visit(5, NOON + 1);
    replicas.checkpoint();
    replicas.cold.restart();
    replicas.visit(6, NOON + 2);
    let again = [
        view(1, NOON, "/"),
        view(5, NOON + 1, "/docs/a"),
        view(6, NOON + 2, "/docs/a"),
    ];
    assert_eq!(replicas.apply(NOON + 3, again), [Verdict::Duplicate; 3]);
    assert!(replicas.is_cold());
}

#[test]
fn site_stays_loaded_below_feature_level_7() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(
        &(1..=100)
            .map(|visitor| view(visitor, NOON, "/"))
            .collect::<Vec<_>>(),
    );
    site.checkpoint_and_unload();
    assert!(!site.state().is_cold());
    assert_eq!(site.rows[&SiteRow::Site][0], 3);
}

#[test]
fn late_event_and_command_load_the_hot_state() {
    let mut replicas = Replicas::with_visitors(4);
    assert_eq!(
        replicas.apply(NOON, [view(9, NOON - 5 * HOUR, "/")]),
        [Verdict::Late]
    );
    assert!(!replicas.is_cold());
    replicas.checkpoint();
    replicas.visit(1, NOON + 2 * MINUTE);
    assert!(replicas.is_cold());
    for site in [&mut replicas.cold, &mut replicas.hot] {
        site.settings(settings(1));
    }
    assert!(!replicas.is_cold());
    replicas.assert_equal();
}

#[test]
fn visit_that_reaches_into_stored_hours_loads_the_hot_state() {
    let mut replicas = Replicas::with_visitors(4);
    for step in 1..=9 {
        let time = NOON + step * 20 * MINUTE;
        replicas.visit(100 + step as u64, time);
        replicas.checkpoint();
        replicas.visit(1, time + 1);
        // The hour of noon is stored from the sixth step on.
        assert_eq!(replicas.is_cold(), step < 6, "{step}");
        replicas.checkpoint();
    }
    replicas.assert_equal();
}

#[test]
fn visitor_who_is_linked_to_a_stored_visit_loads_the_hot_state() {
    let mut replicas = Replicas::with_visitors(4);
    for step in 0..4 {
        replicas.visit(10, NOON + (50 + step * 20) * MINUTE);
    }
    // This visit is 40 minutes after the last one of visitor 10, and it has both ids.
    let now = NOON + 150 * MINUTE;
    replicas.apply(now, [view(11, now, "/").with_previous_visitor(10)]);
    replicas.checkpoint();
    assert!(replicas.is_cold());
    replicas.apply(now, [view(11, now - 20 * MINUTE, "/")]);
    assert!(!replicas.is_cold());
    replicas.checkpoint();
    replicas.assert_equal();
}

#[test]
fn journal_is_replayed_before_it_runs_out_of_rows_and_leaves_none_behind() {
    let mut replicas = Replicas::with_visitors(600);
    for step in 1..=300 {
        replicas.visit(step as u64, NOON + step);
        replicas.cold.checkpoint_and_unload();
        assert!(replicas.is_cold());
    }
    assert!((40..70).contains(&hot_rows(&replicas.cold)));
    replicas.hot.checkpoint();
    replicas.assert_equal();
    replicas.visit(1, NOON + 5 * HOUR);
    replicas.checkpoint();
    assert_eq!(hot_rows(&replicas.cold), 0);
}

#[test]
fn unreadable_hot_state_is_discarded_and_stored_hours_are_kept() {
    let mut replicas = Replicas::with_visitors(4);
    let stored = replicas.hot.table(Dimension::Total);
    let later = NOON + 3 * HOUR;
    let visits: Vec<_> = (10..610).map(|visitor| view(visitor, later, "/")).collect();
    replicas.apply(later, visits);
    replicas.checkpoint();
    replicas.visit(5, later + 1);
    replicas.checkpoint();
    assert!(replicas.is_cold());
    for intact in [&replicas.cold, &replicas.hot] {
        assert_eq!(
            discard_unreadable_hot_state(SITE, &intact.rows).unwrap(),
            []
        );
        let slots = intact.rows.range(SiteRow::Hot(0)..=SiteRow::Hot(u8::MAX));
        assert!(hot_rows(intact) > 0);
        for (row, _) in slots {
            let truncated = intact.rows[row].slice(..9);
            for value in [None, Some(truncated), Some(Bytes::from_static(&[200]))] {
                let mut site = intact.clone();
                site.write(vec![RowWrite { row: *row, value }]);
                site.write(discard_unreadable_hot_state(SITE, &site.rows).unwrap());
                site.restart();
                assert_eq!(site.table(Dimension::Total), stored, "{row:?}");
                assert_eq!(hot_rows(&site), 0);
                assert_eq!(site.apply(&[view(6, later + 2, "/")]), [Verdict::Accepted]);
                site.checkpoint();
                assert_eq!(site.hours().len(), 2);
            }
        }
    }
}

#[test]
fn missing_or_damaged_journal_row_is_an_error() {
    let mut replicas = Replicas::with_visitors(4);
    replicas.visit(5, NOON + 1);
    replicas.checkpoint();
    let load = |rows: &BTreeMap<SiteRow, Bytes>| {
        let mut state = SiteState::load(SITE, rows).unwrap();
        state.load_hot_state(rows).unwrap_err()
    };
    for row in [SiteRow::Hot(0), SiteRow::Hot(1)] {
        let mut rows = replicas.cold.rows.clone();
        let value = rows.remove(&row).unwrap();
        assert!(matches!(load(&rows), StateError::Missing { row: found } if found == row));
        rows.insert(row, value.slice(..value.len() - 1));
        assert!(matches!(load(&rows), StateError::Row { row: found, .. } if found == row));
    }
}

/// A gap since the last entry, the event's delay, its visitor and previous visitor, and the action that follows.
type Step = (i64, i64, (u64, u64), u8);

/// Generates steady traffic, in which most events can be journaled and some visits are long, linked or late.
fn step() -> impl Strategy<Value = Step> {
    let gap = prop_oneof![6 => 0..2 * MINUTE, 3 => 0..25 * MINUTE];
    let delay = prop_oneof![12 => Just(0), 3 => 0..50 * MINUTE, 1 => 0..5 * HOUR];
    let previous = prop_oneof![5 => Just(0), 1 => 1..30_u64];
    let visitor = prop_oneof![1 => 1..4_u64, 2 => 1..30_u64, 2 => 100..10_000_u64];
    (gap, delay, (visitor, previous), 0..10_u8)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: ringtail_testkit::scaled(48), rng_seed: RngSeed::Fixed(32), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn cold_site_equals_a_replica_that_keeps_its_hot_state(
        hits in prop::collection::vec(hit(), 80),
        steps in prop::collection::vec(step(), 80),
        settings in any_settings(),
    ) {
        let mut replicas = Replicas::new(settings);
        let mut now = NOON;
        for (hit, (gap, delay, (visitor, previous), action)) in with_unique_ids(hits).into_iter().zip(steps) {
            now += gap;
            replicas.apply(now, [Hit { time: now - delay, visitor, previous, ..hit }]);
            if action < 5 {
                replicas.checkpoint();
            }
            match action {
                0 => replicas.cold.restart(),
                4 | 5 => replicas.cold.load_hot_state(),
                _ => {}
            }
        }
        replicas.checkpoint();
        replicas.assert_equal();
    }
}
