//! Tests of the schedule by which jobs find the sites that are due.

use std::{collections::BTreeSet, time::Duration};

use ringtail_metadata::{Limits, MetadataCommand, SiteSchedule};
use ringtail_proto::{GroupId, SiteId};

use crate::support::{Replica, add_site};

const MINUTE: Duration = Duration::from_secs(60);

fn all_groups() -> BTreeSet<GroupId> {
    (1..=16).map(GroupId).collect()
}

/// Returns a ring with 40 sites, and a schedule that has already returned them.
fn start() -> (Replica, SiteSchedule) {
    let mut replica = Replica::initialised(Limits::default());
    for number in 1..=40 {
        replica
            .run(add_site(&format!("s{number}.example")))
            .unwrap();
    }
    let mut schedule = SiteSchedule::new(replica.view());
    assert_eq!(schedule.take_due(all_groups(), Duration::ZERO).len(), 40);
    (replica, schedule)
}

#[test]
fn a_site_is_due_once_at_its_earliest_time() {
    let (_replica, mut schedule) = start();
    for (site, minutes) in [(3, 5), (3, 2), (3, 9), (7, 4)] {
        schedule.schedule(SiteId(site), MINUTE * minutes);
    }
    let due = [1, 2, 3, 60].map(|minutes| schedule.take_due(all_groups(), MINUTE * minutes));
    assert_eq!(due, [vec![], vec![SiteId(3)], vec![], vec![SiteId(7)]]);
}

#[test]
fn a_changed_or_new_site_is_due_at_once() {
    let (mut replica, mut schedule) = start();
    schedule.schedule(SiteId(3), MINUTE);
    replica
        .run(MetadataCommand::PauseSite {
            site: SiteId(3),
            is_paused: true,
        })
        .unwrap();
    replica.run(add_site("new.example")).unwrap();
    assert_eq!(
        schedule.take_due(all_groups(), Duration::ZERO),
        [SiteId(3), SiteId(41)]
    );
    assert_eq!(schedule.take_due(all_groups(), MINUTE), []);
}

#[test]
fn only_the_sites_of_a_lost_or_gained_group_are_due() {
    let (mut replica, mut schedule) = start();
    let group = replica.view().group_of(SiteId(3));
    let sites = Vec::from_iter(
        replica
            .view()
            .sites_of_group(group)
            .into_iter()
            .map(|(site, _)| site),
    );
    let others = &all_groups() - &[group].into();
    assert_eq!(schedule.take_due(others.clone(), MINUTE), sites);
    assert!(!schedule.is_responsible_for(SiteId(3)));
    replica
        .run(MetadataCommand::PauseSite {
            site: SiteId(3),
            is_paused: true,
        })
        .unwrap();
    assert_eq!(schedule.take_due(others, MINUTE), []);
    assert_eq!(schedule.take_due(all_groups(), MINUTE), sites);
}

#[test]
fn a_site_without_work_is_tested_again_only_after_a_change() {
    let mut replica = start().0;
    let mut schedule = SiteSchedule::new(replica.view());
    assert_eq!(
        schedule.unfinished(all_groups(), |site| site.0 == 3),
        [SiteId(3)]
    );
    assert_eq!(schedule.unfinished(all_groups(), |_| true), [SiteId(3)]);
    replica.run(add_site("new.example")).unwrap();
    assert_eq!(
        schedule.unfinished(all_groups(), |site| site.0 != 3),
        [SiteId(41)]
    );
}

#[test]
fn all_sites_are_due_after_the_clock_has_stepped_back() {
    let (_replica, mut schedule) = start();
    let due = [10, 9, 7].map(|minutes| schedule.take_due(all_groups(), MINUTE * minutes).len());
    assert_eq!(due, [0, 0, 40]);
}

#[test]
fn a_leadership_that_returns_between_two_rounds_makes_its_sites_due() {
    let (replica, mut schedule) = start();
    let (view, group) = (replica.view(), replica.view().group_of(SiteId(3)));
    view.reschedule_group(group);
    let sites = (1..=40)
        .map(SiteId)
        .filter(|site| view.group_of(*site) == group);
    assert_eq!(
        schedule.take_due(all_groups(), MINUTE),
        Vec::from_iter(sites)
    );
    assert_eq!(schedule.take_due(all_groups(), MINUTE), []);
}
