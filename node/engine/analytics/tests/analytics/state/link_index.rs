//! Tests of the rows of the link index. The tests of `ringtail-query` compare its results with those of all links.

use std::collections::BTreeSet;

use bytes::Bytes;
use ringtail_analytics::{LinkReach, StateError, build_link_index, check_link_index};
use ringtail_proto::{EventFlags, SiteRow, subject_hash::key_of};

use super::{
    golden::check,
    support::{Hit, MONDAY, TestSite, settings, view},
};

fn login(visitor: u64, user: u64) -> Hit {
    Hit {
        id: u128::from(visitor) << 64 | u128::from(user),
        uses_extras: true,
        ..view(visitor, MONDAY, "/").with_user_id(&format!("user {user}"))
    }
}

fn site_with(logins: impl IntoIterator<Item = Hit>) -> TestSite {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&Vec::from_iter(logins));
    site.checkpoint();
    site
}

/// Makes one small step of building the index. Returns false if there was no work.
fn step(site: &mut TestSite) -> bool {
    let writes = build_link_index(&site.rows, 0, 7).unwrap();
    let has_work = !writes.is_empty();
    site.write(writes);
    has_work
}

pub(super) fn build(site: &mut TestSite) {
    while step(site) {}
    assert_eq!(check_link_index(&site.rows).unwrap(), []);
}

fn index_rows(site: &TestSite) -> Vec<(SiteRow, Bytes)> {
    site.rows
        .range(SiteRow::LinkIndex(0, 0)..)
        .map(|(row, value)| (*row, value.clone()))
        .collect()
}

/// Returns the number of a visitor's users, or `None` if the index is not complete.
fn users_of(site: &TestSite, visitor: u64) -> Option<usize> {
    let (index, mut users) = (site.state().view().link_index(&site.rows).unwrap()?, 0);
    let mut count = |_| {
        users += 1;
        Ok::<_, StateError>(())
    };
    index
        .for_each_link(&[visitor], LinkReach::Users, &site.rows, &mut count)
        .unwrap();
    Some(users)
}

#[test]
fn rows_match_the_golden_file() {
    let mut site = site_with((0..66).map(|user| login(1, user)).chain([login(2, 1)]));
    step(&mut site);
    let mut rows = index_rows(&site);
    build(&mut site);
    rows.extend(index_rows(&site));
    check(
        "link_index_v1.bin",
        &Vec::from_iter(
            rows.iter()
                .flat_map(|(row, value)| [format!("{row:?}").as_bytes(), value].concat()),
        ),
    );
}

#[test]
fn a_small_site_gets_no_index_and_an_index_changes_no_hash() {
    let mut site = site_with((1..=400).map(|number| login(number, number)));
    assert_eq!(build_link_index(&site.rows, 600, 7).unwrap(), []);
    assert_ne!(build_link_index(&site.rows, 300, 7).unwrap(), []);
    let hash = site.hash();
    build(&mut site);
    assert_eq!((site.hash(), index_rows(&site).len()), (hash, 401));
}

#[test]
fn logins_and_restarts_between_the_steps_are_in_the_index_and_its_rows_stay_small() {
    let (mut site, mut users) = (site_with((0..200).map(|user| login(1, user))), 200);
    step(&mut site);
    assert_eq!(users_of(&site, 1), None);
    while step(&mut site) {
        site.apply(&[login(1, users), login(2, users - 200)]);
        site.checkpoint_and_unload();
        site.restart();
        users += 1;
    }
    build(&mut site);
    site.apply(&[login(1, users)]);
    site.load_hot_state();
    assert_eq!(
        [1, 2, 3].map(|it| users_of(&site, it)),
        [users + 1, users - 200, 0].map(|it| Some(it as usize))
    );
    assert!(
        index_rows(&site)
            .iter()
            .all(|(_, value)| value.len() < 1_000)
    );
}

#[test]
fn a_missing_a_wrong_or_an_undecodable_row_has_the_index_built_again() {
    let row = |visitor| SiteRow::LinkIndex(visitor, 1);
    for damage in 0..4 {
        let mut site = site_with((1..20).map(|number| login(number, number)));
        build(&mut site);
        match damage {
            0 => site.rows.remove(&row(1)),
            1 => site.rows.insert(row(1), site.rows[&row(2)].clone()),
            _ => site.rows.insert(row(1), Bytes::from_static(&[1, 9])),
        };
        if damage < 3 {
            site.write(check_link_index(&site.rows).unwrap());
        }
        site.apply(&[login(1, 99)]);
        site.checkpoint();
        assert_eq!(users_of(&site, 1), None, "damage {damage}");
        build(&mut site);
        assert_eq!(users_of(&site, 1), Some(2), "damage {damage}");
    }
}

#[test]
fn the_links_near_a_user_include_other_ids_and_shared_devices_but_no_strangers() {
    let key = |user: u64| key_of(format!("user {user}").as_bytes());
    let alias = |former, user| {
        let mut hit = Hit {
            flags: EventFlags::ORDER_RECORDS,
            ..login(user, user)
        };
        hit.extras.former_user = Some(key(former));
        hit
    };
    let mut site = site_with([
        login(1, 1),
        alias(1, 2),
        alias(2, 3),
        login(3, 4),
        login(5, 5),
    ]);
    let links = |site: &TestSite, user| {
        let links = site
            .state()
            .view()
            .counted_links_near(&[key(user)], &site.rows, |_| true)
            .unwrap();
        BTreeSet::from_iter(links.into_iter().map(|(link, user)| (link.visitor, user)))
    };
    let mut expected = links(&site, 1);
    assert!(
        expected.remove(&(5, key(5))) && expected.len() == 6,
        "{expected:?}"
    );
    build(&mut site);
    for user in 1..=3 {
        assert_eq!(links(&site, user), expected, "user {user}");
    }
}
