//! Tests that the aggregator meets the contract of the partitions' site machine, using a real in-memory store.

#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::{ops::ControlFlow, sync::Arc};

use ringtail_aggregator::Aggregator;
use ringtail_analytics::{Exclusion, ExclusionSubject, RuleSet, SiteView};
use ringtail_checkpoint::{CheckpointStore, GroupBatch, GroupStore, MemoryStore, SiteReader};
use ringtail_partition::{ApplyAt, SiteChange, SiteMachine, SiteMachineError, SiteMachineState};
use ringtail_proto::{
    Acquisition, ClientInfo, DropReason, Event, EventFlags, EventId, Feature, Geo, GroupId,
    HourStart, LogIndex, RowReader, RowWrite, SiteGeneration, SiteId, SiteRow, Text, UnixMillis,
    Verdict, VisitorId,
    stored::{BatchWriter, EventBatch, SiteCommand, SiteSettings, site_command::Change},
};

const SITE: SiteId = SiteId(3);
const HOUR: i64 = 3_600_000;
const START: i64 = 1_772_409_600_000;

struct Store(Arc<dyn GroupStore>);

impl Store {
    fn new() -> Self {
        Self(MemoryStore::new().group(GroupId(1)).unwrap())
    }

    fn reader(&self) -> SiteReader {
        SiteReader::new(self.0.snapshot(), SiteGeneration::first(SITE))
    }

    fn write(&self, writes: Vec<RowWrite>) {
        let mut batch = GroupBatch::new();
        for write in writes {
            batch.write(SiteGeneration::first(SITE), write);
        }
        self.0.commit(batch).unwrap();
    }

    fn count(&self, from: SiteRow, to: SiteRow) -> usize {
        let mut count = 0;
        self.reader()
            .range(from, to, &mut |_, _| {
                count += 1;
                ControlFlow::Continue(())
            })
            .unwrap();
        count
    }
}

fn batch(visitor: u64, time: i64) -> EventBatch {
    let event = Event {
        id: EventId(u128::from(visitor) << 64 | time as u128),
        visitor: VisitorId(visitor),
        visitor_previous: None,
        extras: None,
        user_id: None,
        name: Text::from_static("pageview"),
        time: Some(UnixMillis(time)),
        page: Text::from_static("/"),
        hostname: Text::from_static("example.org"),
        client: Arc::new(ClientInfo::default()),
        geo: Arc::new(Geo::default()),
        acquisition: Arc::new(Acquisition::default()),
        properties: Vec::new(),
        revenue: None,
        scroll_depth: None,
        engaged_ms: 0,
        flags: EventFlags(EventFlags::EVENT_LISTS),
        dropped: None,
    };
    let mut writer = BatchWriter::new();
    writer.add(SITE, &[event], None);
    writer.finish()
}

fn at(index: u64, leader_time: i64) -> ApplyAt {
    ApplyAt {
        index: LogIndex(index),
        leader_time: UnixMillis(leader_time),
    }
}

fn view_of(state: &dyn SiteMachineState) -> SiteView {
    *state.view().downcast().unwrap()
}

fn apply(
    store: &Store,
    state: &mut Box<dyn SiteMachineState>,
    index: u64,
    batch: &EventBatch,
    leader_time: i64,
) -> Vec<Verdict> {
    let change = SiteChange::Events {
        batch,
        events: &batch.sites[0],
    };
    state
        .apply(at(index, leader_time), change, &store.reader())
        .unwrap()
}

#[test]
fn checkpointed_state_loads_unchanged() {
    let store = Store::new();
    let mut state = Aggregator::default()
        .load(SiteGeneration::first(SITE), b"", &store.reader())
        .unwrap();
    assert_eq!(state.applied(), LogIndex(0));
    assert_eq!(state.dirty_state().dirty_since, None);
    let first = batch(1, START);
    assert_eq!(
        apply(&store, &mut state, 4, &first, START),
        [Verdict::Accepted]
    );
    assert_eq!(
        apply(&store, &mut state, 5, &first, START),
        [Verdict::Duplicate]
    );
    assert_eq!(state.dirty_state().dirty_since, Some(LogIndex(4)));
    let hash = state.state_hash(&store.reader()).unwrap();
    let writes = state.checkpoint(&store.reader()).unwrap();
    assert!(writes.iter().any(|write| write.row == SiteRow::Site));
    store.write(writes);
    assert_eq!(state.dirty_state().dirty_since, None);
    let mut loaded = Aggregator::default()
        .load(SiteGeneration::first(SITE), b"", &store.reader())
        .unwrap();
    assert_eq!(loaded.applied(), LogIndex(5));
    assert_eq!(loaded.state_hash(&store.reader()).unwrap(), hash);
    assert_eq!(
        apply(&store, &mut loaded, 6, &first, START),
        [Verdict::Duplicate]
    );
}

#[test]
fn command_returns_no_verdicts_and_advances_the_index() {
    let store = Store::new();
    let mut state = Aggregator::default()
        .load(SiteGeneration::first(SITE), b"", &store.reader())
        .unwrap();
    let command = SiteCommand {
        site: SITE.0,
        change: Some(Change::Settings(SiteSettings {
            revision: 1,
            visit_timeout_minutes: 60,
            ..SiteSettings::default()
        })),
    };
    let change = SiteChange::Command(&command);
    let verdicts = state.apply(at(9, START), change, &store.reader()).unwrap();
    assert!(verdicts.is_empty());
    assert_eq!(state.applied(), LogIndex(9));
    assert_eq!(view_of(&*state).settings().visit_timeout_ms, HOUR);
}

#[test]
fn poisoned_entry_is_skipped_and_counted() {
    let store = Store::new();
    let mut state = Aggregator::default()
        .load(SiteGeneration::first(SITE), b"", &store.reader())
        .unwrap();
    state.skip_poisoned(at(2, START));
    assert_eq!(state.applied(), LogIndex(2));
    let view = view_of(&*state);
    assert_eq!(
        view.dropped().collect::<Vec<_>>(),
        [(DropReason::Poisoned, 1)]
    );
}

#[test]
fn days_that_left_the_hot_window_are_rolled_up_until_nothing_is_due() {
    let store = Store::new();
    let mut state = Aggregator::default()
        .load(SiteGeneration::first(SITE), b"", &store.reader())
        .unwrap();
    assert!(
        Aggregator::default()
            .roll_up(SITE, &store.reader())
            .unwrap()
            .is_empty()
    );
    for day in 0..3 {
        let time = START + day * 24 * HOUR + 12 * HOUR;
        apply(&store, &mut state, day as u64 + 1, &batch(1, time), time);
    }
    store.write(state.checkpoint(&store.reader()).unwrap());
    loop {
        let writes = Aggregator::default()
            .roll_up(SITE, &store.reader())
            .unwrap();
        if writes.is_empty() {
            break;
        }
        store.write(writes);
    }
    let total = |day: i64| SiteRow::DayRollup(HourStart(START + day * 24 * HOUR), 0);
    assert_eq!(store.count(total(0), total(0)), 1);
    assert_eq!(store.count(total(1), total(1)), 1);
    assert_eq!(store.count(total(2), total(2)), 0, "the last day is hot");
}

#[test]
fn corrupt_site_row_is_an_error_not_a_panic() {
    let store = Store::new();
    store.write(vec![RowWrite {
        row: SiteRow::Site,
        value: Some(vec![2, 2, 3].into()),
    }]);
    let error = Aggregator::default()
        .load(SiteGeneration::first(SITE), b"", &store.reader())
        .err()
        .unwrap();
    assert!(matches!(error, SiteMachineError::Damaged { .. }), "{error}");
    store.write(vec![RowWrite {
        row: SiteRow::Site,
        value: Some(vec![77, 2, 3].into()),
    }]);
    let error = Aggregator::default()
        .load(SiteGeneration::first(SITE), b"", &store.reader())
        .err()
        .unwrap();
    assert!(
        matches!(error, SiteMachineError::Newer { found: 77, .. }),
        "{error}"
    );
}

#[test]
fn generation_applies_its_encoded_rules() {
    let rules = RuleSet {
        exclusions: vec![Exclusion {
            subject: ExclusionSubject::visitor(VisitorId(1)),
            until: None,
        }],
        ..RuleSet::default()
    };
    let encoded = rules.encode().unwrap();
    let hash_of = |rules: &[u8], visitors: &[u64], expect: &[Verdict]| {
        let store = Store::new();
        let load = || {
            let site = SiteGeneration::first(SITE);
            Aggregator::default()
                .load(site, rules, &store.reader())
                .unwrap()
        };
        let mut state = load();
        for (position, (visitor, expect)) in visitors.iter().zip(expect).enumerate() {
            let batch = batch(*visitor, START);
            let change = SiteChange::Events {
                batch: &batch,
                events: &batch.sites[0],
            };
            let at = at(position as u64 + 1, START);
            let verdicts = state.apply(at, change, &store.reader());
            assert_eq!(verdicts.unwrap(), [*expect]);
            // The rules still apply after reloading from the store.
            store.write(state.checkpoint(&store.reader()).unwrap());
            state = load();
        }
        state.state_hash(&store.reader()).unwrap()
    };
    let erased = Verdict::Dropped(DropReason::Erased);
    let with_rules = hash_of(&encoded, &[1, 2, 1], &[erased, Verdict::Accepted, erased]);
    assert_eq!(with_rules, hash_of(&[], &[2], &[Verdict::Accepted]));
}

#[test]
fn invalid_rules_are_rejected() {
    let load = |rules: &[u8]| {
        let store = Store::new();
        let site = SiteGeneration::first(SITE);
        let result = Aggregator::default().load(site, rules, &store.reader());
        result.err().unwrap()
    };
    assert!(matches!(
        load(&[200, 1]),
        SiteMachineError::Newer { found: 200, .. }
    ));
    assert!(matches!(load(&[1, 2]), SiteMachineError::Damaged { .. }));
}

#[test]
fn days_are_joined_only_once_the_ring_allows_it() {
    let store = Store::new();
    let mut state = Aggregator::default()
        .load(SiteGeneration::first(SITE), b"", &store.reader())
        .unwrap();
    for index in 1..=201 {
        let time = START + if index > 200 { 48 * HOUR } else { HOUR };
        apply(&store, &mut state, index, &batch(index, time), time);
    }
    store.write(state.checkpoint(&store.reader()).unwrap());
    let directory = SiteRow::DayRollup(HourStart(START), 65_536);
    let last = SiteRow::DayRollup(HourStart(START), u32::MAX);
    let features = [Feature::JoinedDays, Feature::JoinedSupplements];
    for (count, rows) in [(0, 0), (1, 2), (2, 7)] {
        for _ in 0..3 {
            store.write(
                Aggregator::joining_days(move |it| features[..count].contains(&it))
                    .roll_up(SITE, &store.reader())
                    .unwrap(),
            );
        }
        assert_eq!(store.count(directory, last), rows);
    }
}
