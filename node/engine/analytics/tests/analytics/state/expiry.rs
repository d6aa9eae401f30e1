//! Tests that expiry replaces old visits with totals, alike on all replicas and in rebuilt generations.

use bytes::Bytes;
use ringtail_analytics::{Dimension, ExpiryBounds, HourRollup, RuleSet, Uniques, ZoneRule};
use ringtail_proto::{
    DropReason, HourStart, SiteRow, UnixMillis, Verdict, VisitorId,
    stored::{Expiry, SiteSettings, site_command::Change},
};

use super::support::{HOUR, Hit, MINUTE, MONDAY, TestSite, settings, view};

const DAY: i64 = 24 * HOUR;
/// The start of the first day that does not expire.
const KEPT: i64 = MONDAY + 40 * DAY;
const NOW: i64 = KEPT + 2 * DAY + HOUR;

/// Returns two visits on each of 42 days, and one that continues into the first kept day. The properties first appear
/// in another order than on the last days.
fn history() -> Vec<Hit> {
    let mut hits = Vec::new();
    for day in 0..42 {
        let (visitor, noon) = (100 + day as u64, MONDAY + day * DAY + 12 * HOUR);
        let key = if day < 20 { "old" } else { "new" };
        hits.push(view(visitor, noon, "/").via("Bing").with_property(key, "x"));
        hits.push(view(visitor, noon + MINUTE, "/docs/a"));
        hits.push(view(7, noon + 3 * HOUR, "/account"));
    }
    hits.push(view(9, KEPT - MINUTE, "/night").via("Google"));
    hits.push(view(9, KEPT + MINUTE, "/morning"));
    hits.sort_by_key(|hit| hit.time);
    hits
}

fn site_with(hits: &[Hit]) -> TestSite {
    let mut site = TestSite::with_settings(settings(30));
    for hit in hits {
        site.apply(std::slice::from_ref(hit));
    }
    site.leader_time = NOW;
    site
}

/// Expires the days before [`KEPT`] as a leader does, and returns the commands.
fn expire(site: &mut TestSite) -> Vec<Expiry> {
    let mut commands = Vec::new();
    let next = |site: &TestSite| {
        let view = site.state().view();
        view.next_expiry(UnixMillis(KEPT + HOUR), &[3; 32], &site.rows)
    };
    while let Some(command) = next(site).unwrap() {
        site.command(Change::Expiry(command.clone()));
        site.checkpoint();
        commands.push(command);
        assert!(commands.len() < 10, "the expiry makes no progress");
    }
    commands
}

fn replay(site: &mut TestSite, commands: &[Expiry]) {
    for command in commands {
        site.command(Change::Expiry(command.clone()));
    }
}

fn sums(site: &TestSite, dimension: Dimension) -> (u64, u64) {
    let tables = site.hours().into_iter();
    let cells = tables.filter_map(|hour| Some(site.hour(hour, dimension)?.sum()));
    cells.fold((0, 0), |sum, cell| {
        (sum.0 + cell.events, sum.1 + cell.visits)
    })
}

#[test]
fn visits_are_deleted_and_totals_are_kept() {
    let mut site = site_with(&history());
    site.checkpoint();
    let totals = site.table(Dimension::Total);
    let dimensions = [Dimension::Page, Dimension::Source, Dimension::Goal];
    let before = dimensions.map(|dimension| sums(&site, dimension));
    assert_eq!(expire(&mut site).len(), 3, "one closes and two hold totals");
    site.restart();
    assert_eq!(site.state().view().expiry().expired_before, HourStart(KEPT));
    assert_eq!(site.table(Dimension::Total), totals);
    assert_eq!(dimensions.map(|dimension| sums(&site, dimension)), before);
    let first_visits = site.rows.keys().find(|row| matches!(row, SiteRow::Rows(_)));
    let last_expired_noon = SiteRow::Rows(HourStart(KEPT - 12 * HOUR));
    assert_eq!(first_visits, Some(&last_expired_noon));
}

#[test]
fn totals_do_not_link_a_visitor_to_values() {
    let mut site = site_with(&history());
    expire(&mut site);
    let rollup = &site.rows[&SiteRow::HourRollup(HourStart(MONDAY + 12 * HOUR))];
    let rollup = HourRollup::decode(rollup).unwrap();
    let visitors = |dimension, value| {
        &rollup
            .table(dimension)
            .unwrap()
            .get(value)
            .unwrap()
            .visitors
    };
    let mut all = visitors(Dimension::Page, "/").clone();
    all.merge(visitors(Dimension::Page, "/docs/a"));
    assert_eq!(all.estimate(), 1, "counts within a dimension are unchanged");
    all.merge(visitors(Dimension::Source, "Bing"));
    all.insert(Uniques::hash(VisitorId(100), settings(30).sketch_key));
    assert_eq!(all.estimate(), 3);
}

#[test]
fn replicas_agree_regardless_of_checkpoints_and_repeated_commands() {
    let (mut leader, mut follower) = (site_with(&history()), site_with(&history()));
    let unexpired = leader.hash();
    let commands = expire(&mut leader);
    replay(&mut follower, &commands);
    assert_ne!(leader.hash(), unexpired);
    assert_eq!(follower.hash(), leader.hash());
    for site in [&mut leader, &mut follower] {
        let late = [view(9, KEPT + 2 * MINUTE, "/"), view(9, KEPT - 1, "/")];
        let too_late = Verdict::Dropped(DropReason::TooLate);
        assert_eq!(site.apply_at(NOW, &late), [Verdict::Late, too_late]);
    }
    replay(&mut follower, &commands);
    follower.checkpoint();
    follower.restart();
    leader.checkpoint();
    assert_eq!(follower.hash(), leader.hash());
    assert_eq!(
        follower.table(Dimension::Page),
        leader.table(Dimension::Page)
    );
    assert_eq!(leader.total(|cell| cell.visits), 2 * 42 + 1);
}

#[test]
fn generation_without_the_deleted_events_has_the_same_numbers() {
    let mut site = site_with(&history());
    let commands = expire(&mut site);
    let mut archived = history();
    archived.retain(|hit| hit.time >= site.state().view().expiry().deleted_before().0);
    let mut rebuilt = site_with(&archived);
    replay(&mut rebuilt, &commands);
    rebuilt.checkpoint();
    for dimension in [Dimension::Total, Dimension::Page, Dimension::Source] {
        assert_eq!(rebuilt.table(dimension), site.table(dimension));
    }
    let slot = |site: &TestSite, key| site.state().view().settings().property_slot(key).unwrap();
    for key in [b"old", b"new"] {
        let (one, other) = (slot(&site, key), slot(&rebuilt, key));
        assert_ne!(one, other);
        let expected = site.table(Dimension::Property(one));
        assert_eq!(rebuilt.table(Dimension::Property(other)), expected);
    }
    let first_hour = rebuilt.state().view().first_hour();
    assert_eq!(first_hour, Some(HourStart(MONDAY + 12 * HOUR)));
}

#[test]
fn late_event_in_a_partly_deleted_run_counts_once() {
    let times = (KEPT - 2 * DAY..KEPT + 5 * HOUR).step_by(20 * MINUTE as usize);
    let hits: Vec<Hit> = times.map(|time| view(1, time, "/status")).collect();
    let mut site = site_with(&hits);
    expire(&mut site);
    site.apply_at(NOW, &[view(1, KEPT + HOUR + MINUTE, "/status")]);
    site.checkpoint();
    assert_eq!(site.total(|cell| cell.events), hits.len() as u64 + 1);
}

#[test]
fn invalid_commands_delete_nothing() {
    let commands = expire(&mut site_with(&history()));
    let mut damaged = commands[1].clone();
    damaged.totals[0].rollup = Bytes::from_static(b"\x01\x09");
    let until = |closed_before_ms, expired_before_ms| Expiry {
        closed_before_ms,
        expired_before_ms: Some(expired_before_ms),
        ..Expiry::default()
    };
    let mut site = site_with(&history());
    let hash = site.hash();
    replay(&mut site, &[damaged, until(NOW, NOW), until(MONDAY, KEPT)]);
    site.checkpoint();
    assert_eq!(site.state().view().expiry(), ExpiryBounds::NONE);
    assert_eq!(site.hash(), hash);
}

#[test]
fn fixed_zone_overrides_later_settings_of_a_site_without_events() {
    for (is_zone_fixed, expected) in [(false, "UTC"), (true, "Asia/Tokyo")] {
        let mut rules = RuleSet::default();
        rules.settings.revision_max = 1;
        rules.settings.is_zone_fixed = is_zone_fixed;
        rules.settings.zone = Some(ZoneRule {
            name: "Asia/Tokyo".to_owned(),
            transitions: vec![(0, 9 * 3_600)],
        });
        let rules = RuleSet::decode(&rules.encode().unwrap()).unwrap();
        let mut site = TestSite::with_rule_set(&rules);
        site.settings(SiteSettings {
            revision: 2,
            ..settings(30)
        });
        assert_eq!(site.state().view().zone().name(), expected);
    }
}

#[test]
fn site_without_entries_has_a_state_hash() {
    let empty = ringtail_analytics::SiteState::new(ringtail_proto::SiteId(1));
    let hash = empty.state_hash(&TestSite::new().rows).unwrap();
    assert_ne!(hash, [0; 32]);
}

#[test]
fn an_expired_day_loses_its_joined_rows_and_is_not_joined_again() {
    let mut site = site_with(&history());
    site.checkpoint();
    site.join_days(usize::MAX);
    let first_row = |site: &TestSite| site.joined_rows()[0].0;
    assert_eq!(
        first_row(&site),
        SiteRow::DayRollup(HourStart(MONDAY), 65_536)
    );
    expire(&mut site);
    assert_eq!(
        first_row(&site),
        SiteRow::DayRollup(HourStart(KEPT), 65_536)
    );
    site.join_days(usize::MAX);
    assert_eq!(
        first_row(&site),
        SiteRow::DayRollup(HourStart(KEPT), 65_536)
    );
}
