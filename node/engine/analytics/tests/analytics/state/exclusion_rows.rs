//! Tests of the exclusions that finished erasures leave in rows.

use proptest::{prelude::*, test_runner::RngSeed};
use ringtail_analytics::{Exclusion, ExclusionSubject, RuleSet, stored_visitors_of};
use ringtail_proto::{
    DropReason, SiteRow, UnixMillis, Verdict, VisitorId, stored::site_command::Change, subject_hash,
};

use super::{
    erasure::{erase, without},
    golden,
    support::{HOUR, Hit, MINUTE, MONDAY, TestSite, settings, view},
};

const ERASED: Verdict = Verdict::Dropped(DropReason::Erased);

fn store(site: &mut TestSite, rules: &RuleSet) {
    site.command(Change::StoreExclusions(rules.encode().unwrap().into()));
}

fn rules_of(exclusions: impl IntoIterator<Item = Exclusion>) -> RuleSet {
    RuleSet {
        exclusions: exclusions.into_iter().collect(),
        ..RuleSet::default()
    }
}

fn customer(number: u64) -> Exclusion {
    Exclusion {
        subject: ExclusionSubject::user(&format!("customer-{number}"), [VisitorId(number)]),
        until: Some(UnixMillis(MONDAY + HOUR)),
    }
}

fn any_exclusion() -> impl Strategy<Value = Exclusion> {
    (0..3, 1..5_u64, 0..30_i64, 0..60_i64).prop_map(|(kind, id, from, until)| Exclusion {
        subject: match kind {
            0 => ExclusionSubject::visitor(VisitorId(id)),
            1 => ExclusionSubject::user(&format!("user {id}"), [VisitorId(id), VisitorId(id + 1)]),
            _ => ExclusionSubject::SharedDevice {
                visitor: subject_hash::visitor(id),
                from: UnixMillis(MONDAY + from * MINUTE),
            },
        },
        until: Some(UnixMillis(MONDAY + until * MINUTE)),
    })
}

fn any_hit() -> impl Strategy<Value = Hit> {
    (1..7_u64, 0..7_u64, prop::option::of(1..6), 0..70_i64).prop_map(
        |(visitor, previous, user, minute)| Hit {
            user_id: user.map(|id| format!("user {id}")),
            ..view(visitor, MONDAY + minute * MINUTE, "/").with_previous_visitor(previous)
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(54), ..ProptestConfig::default() })]

    #[test]
    fn rows_exclude_the_same_events_as_rules(
        exclusions in prop::collection::vec(any_exclusion(), 1..6),
        hits in prop::collection::vec(any_hit(), 1..40),
    ) {
        let (mut by_rules, mut by_rows) = (TestSite::with_rule_set(&rules_of(exclusions.clone())), TestSite::new());
        for exclusion in exclusions {
            store(&mut by_rows, &rules_of([exclusion]));
        }
        for (number, slice) in hits.chunks(7).enumerate() {
            prop_assert_eq!(by_rows.apply(slice), by_rules.apply(slice));
            if number % 2 == 0 {
                by_rows.checkpoint();
                by_rows.restart();
            }
        }
    }
}

#[test]
fn a_hundred_thousand_people_stay_erased_without_growing_the_site_row() {
    let mut site = TestSite::with_settings(settings(30));
    for first in (1..=100_000).step_by(5_000) {
        store(&mut site, &rules_of((first..first + 5_000).map(customer)));
        site.checkpoint();
    }
    site.restart();
    assert!(site.rows[&SiteRow::Site].len() < 300);
    let late = |visitor| view(visitor, MONDAY + MINUTE, "/");
    let hits = [
        late(1),
        late(100_000),
        late(500_000).with_user_id("customer-70000"),
        late(100_001),
        view(1, MONDAY + HOUR + 1, "/"),
    ];
    assert_eq!(
        site.apply(&hits),
        [ERASED, ERASED, ERASED, Verdict::Accepted, Verdict::Accepted]
    );
    let linked = stored_visitors_of(subject_hash::user(b"customer-7"), &site.rows).unwrap();
    assert_eq!(linked, [subject_hash::visitor(7)]);
}

#[test]
fn a_stored_erasure_is_still_known_and_its_late_copy_does_not_disturb_the_next_one() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&[view(1, MONDAY, "/")]);
    let erased_entry = site.log.len() - 1;
    site.apply(&[view(2, MONDAY, "/"), view(3, MONDAY, "/")]);
    let [first, second] =
        [1, 2].map(|id| without(ExclusionSubject::visitor(VisitorId(id)), MONDAY + HOUR));
    let (mut site, _) = erase(&site, &first).unwrap();
    // An erasure is stored only after the history has been purged.
    site.log.remove(erased_entry);
    store(&mut site, &first);
    site.checkpoint();
    let state = site.state().view();
    assert!(!state.erasures().covers(&first.exclusions));
    assert!(state.has_erased(&first.exclusions, &site.rows).unwrap());
    assert!(!state.has_erased(&second.exclusions, &site.rows).unwrap());

    assert_eq!(site.apply(&[view(1, MONDAY + 1, "/")]), [ERASED]);
    let (site, _) = erase(&site, &second).unwrap();
    assert_eq!(site.total(|cell| cell.events), 1);
}

#[test]
fn the_rows_keep_their_format() {
    let mut site = TestSite::new();
    store(&mut site, &rules_of([customer(1), customer(2)]));
    site.checkpoint();
    let rows = site
        .rows
        .range(SiteRow::Exclusions(0)..)
        .flat_map(|(row, value)| [format!("{row:?}").as_bytes(), &value[..]].concat());
    golden::check("exclusion_rows.bin", &Vec::from_iter(rows));
}
