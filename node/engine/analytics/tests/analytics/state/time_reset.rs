//! Tests of a site whose time returns from the future.

use proptest::prelude::*;
use ringtail_analytics::{Dimension, SiteHeader, roll_up};
use ringtail_proto::Verdict;

use super::support::{HOUR, Hit, MINUTE, MONDAY, TestSite, settings, view};

const NOON: i64 = MONDAY + 12 * HOUR;

/// Applies hits whose time may be before that of the previous entry.
fn apply(site: &mut TestSite, hits: &[Hit]) -> Vec<Verdict> {
    site.leader_time = hits[0].time;
    site.apply(hits)
}

fn store_and_restart(site: &mut TestSite) {
    site.checkpoint_and_unload();
    let header = SiteHeader::load(&site.rows).unwrap().unwrap();
    let (zone, hot_from) = (&header.zone, header.hot_from.unwrap());
    site.write(roll_up(&site.rows, zone, hot_from, header.sketch_key, usize::MAX).unwrap());
    site.restart();
}

#[test]
fn visit_continues_at_once_and_its_events_count_once() {
    for hours_ahead in [1, 5, 30 * 24] {
        let mut site = TestSite::with_settings(settings(30));
        apply(&mut site, &[view(1, NOON, "/")]);
        apply(&mut site, &[view(2, NOON + hours_ahead * HOUR, "/")]);
        store_and_restart(&mut site);
        let next = [view(1, NOON + MINUTE, "/next")];
        assert_eq!(apply(&mut site, &next), [Verdict::Accepted]);
        assert_eq!(site.state().pending_late(), 0);
        store_and_restart(&mut site);
        assert_eq!(apply(&mut site, &next), [Verdict::Duplicate]);
        assert_eq!(site.total(|cell| cell.pageviews), 3);
        assert_eq!(site.total(|cell| cell.entrances), 2);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn state_equals_that_of_the_same_events_in_order(
        steps in prop::collection::vec((1..25_i64, prop::sample::select(vec![0, 0, 0, 3, 14, 900]), any::<bool>()), 2..12),
        visitors in prop::sample::select(vec![2_u64, 2, 2, 600]),
    ) {
        let [mut reset, mut ordered] = [30, 30].map(|timeout| TestSite::with_settings(settings(timeout)));
        let (mut now, mut entries) = (NOON, Vec::new());
        for (minutes, hours_ahead, is_stored) in steps {
            now += minutes * MINUTE + 1;
            let hit = |visitor| Hit { uses_extras: true, ..view(visitor, now + hours_ahead * HOUR, "/") };
            let hits: Vec<Hit> = (1..=visitors).map(hit).collect();
            prop_assert!(apply(&mut reset, &hits).iter().all(|it| *it == Verdict::Accepted));
            if is_stored {
                store_and_restart(&mut reset);
            }
            entries.push(hits);
        }
        entries.sort_by_key(|hits| hits[0].time);
        for hits in entries {
            ordered.apply(&hits);
        }
        reset.checkpoint();
        ordered.checkpoint();
        prop_assert_eq!(reset.table(Dimension::Total), ordered.table(Dimension::Total));
        prop_assert_eq!(reset.hash(), ordered.hash());
    }
}
