//! Tests that an event id counts once per site for as long as events of its time are accepted.

use ringtail_proto::{DropReason, EventFlags, EventId, HourStart, SiteRow, Verdict};

use super::support::{HOUR, Hit, MONDAY, TestSite, settings, view};

fn pageviews(site: &TestSite) -> u64 {
    site.total(|cell| cell.pageviews)
}

#[test]
fn the_same_id_counts_once_within_an_entry_and_between_entries() {
    let mut site = TestSite::with_settings(settings(30));
    let hit = view(1, MONDAY, "/");
    assert_eq!(
        site.apply(&[hit.clone(), hit.clone()]),
        [Verdict::Accepted, Verdict::Duplicate]
    );
    assert_eq!(site.apply(std::slice::from_ref(&hit)), [Verdict::Duplicate]);
    assert_eq!(pageviews(&site), 1);
}

#[test]
fn ids_are_deduplicated_after_a_restart() {
    let mut site = TestSite::with_settings(settings(30));
    let hit = view(1, MONDAY, "/");
    site.apply(std::slice::from_ref(&hit));
    site.checkpoint();
    site.restart();
    assert_eq!(site.apply(std::slice::from_ref(&hit)), [Verdict::Duplicate]);
    site.checkpoint();
    assert_eq!(pageviews(&site), 1);
}

#[test]
fn ids_of_closed_hours_are_found_through_filter_and_rows_until_72_hours_have_passed() {
    let mut site = TestSite::with_settings(settings(30));
    let hits: Vec<Hit> = (0..500).map(|n| view(n, MONDAY + n as i64, "/")).collect();
    site.apply_at(MONDAY, &hits);
    site.checkpoint();
    for hour in 1..=73 {
        site.apply_at(
            MONDAY + hour * HOUR,
            &[view(9_999, MONDAY + hour * HOUR, "/tick")],
        );
        site.checkpoint();
        if hour % 24 == 0 {
            site.restart();
        }
        let again = site.apply_at(MONDAY + hour * HOUR, &hits[..50]);
        let expect = match hour {
            ..=72 => Verdict::Duplicate,
            _ => Verdict::Dropped(DropReason::TooLate),
        };
        assert!(
            again.iter().all(|verdict| *verdict == expect),
            "hour {hour}: {again:?}"
        );
    }
    assert!(
        site.rows
            .keys()
            .any(|row| matches!(row, SiteRow::IdFilter(_)))
    );
    site.checkpoint();
    assert_eq!(pageviews(&site), 500 + 73);
}

#[test]
fn one_entry_can_mix_new_ids_with_those_of_open_and_closed_hours() {
    let (mut site, mut mixed) = (TestSite::with_settings(settings(30)), Vec::new());
    // The filter of a small hour is a list.
    for (hour, count) in [(0, 100), (1, 3), (2, 40), (6, 20)] {
        let hit = |number: i64| view(1 + number as u64, MONDAY + hour * HOUR + number, "/");
        site.apply(&Vec::from_iter((0..count).map(hit)));
        site.checkpoint();
        mixed.extend((0..count).flat_map(|it| [hit(it), hit(count + it), hit(count + it)]));
    }
    let verdicts = site.apply_at(MONDAY + 6 * HOUR + 100, &mixed);
    let duplicates = Vec::from_iter(verdicts.iter().map(|it| *it == Verdict::Duplicate));
    assert_eq!(duplicates, [true, false, true].repeat(163));
    site.checkpoint();
    assert_eq!(pageviews(&site), 2 * 163);
}

#[test]
fn ids_and_their_rows_expire_once_their_events_would_be_too_late() {
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&[view(1, MONDAY, "/")]);
    site.checkpoint();
    // A ring bootstrapped from a mirror can have rows that another replica wrote for an expired hour.
    let mut rows = site.rows.iter();
    let ids = rows.find_map(|(row, value)| match row {
        SiteRow::Ids(hour, index) => Some((HourStart(hour.0 - 9 * HOUR), *index, value.clone())),
        _ => None,
    });
    let (hour, index, ids) = ids.unwrap();
    site.rows.insert(SiteRow::Ids(hour, index), ids);
    let far = MONDAY + 80 * HOUR;
    site.apply(&[view(2, far, "/")]);
    site.checkpoint();
    site.apply(&[view(3, far + 3 * HOUR, "/")]);
    site.checkpoint();
    let hours: Vec<i64> = site
        .rows
        .keys()
        .filter_map(|row| match row {
            SiteRow::Ids(hour, _) | SiteRow::IdFilter(hour) => Some((hour.0 - MONDAY) / HOUR),
            _ => None,
        })
        .collect();
    assert!(hours.iter().all(|hour| *hour >= 80), "{hours:?}");
}

#[test]
fn an_event_is_found_by_its_id_with_the_index_of_first_acceptance() {
    let mut site = TestSite::with_settings(settings(30));
    let hits = [view(1, MONDAY, "/"), view(1, MONDAY + HOUR, "/b")];
    site.apply(&hits[..1]);
    let first_index = site.index;
    site.checkpoint();
    site.apply(&hits[1..]);
    let second_index = site.index;
    site.apply(&hits);
    let found = |site: &TestSite, hit: &Hit| {
        let view = site.state().view();
        let index = view.find_event(EventId(hit.id), &site.rows).unwrap();
        index.map(|index| index.0)
    };
    assert_eq!(found(&site, &hits[0]), Some(first_index));
    assert_eq!(found(&site, &hits[1]), Some(second_index));
    assert_eq!(found(&site, &view(5, MONDAY, "/never")), None);
    site.apply(&[view(7, MONDAY + 6 * HOUR, "/")]);
    site.checkpoint();
    site.restart();
    assert_eq!(found(&site, &hits[0]), Some(first_index));
    let visit = site
        .state()
        .view()
        .visit_at(1.into(), (MONDAY + HOUR).into(), &site.rows)
        .unwrap()
        .unwrap();
    assert_eq!(
        (visit.first.0, visit.last.0),
        (MONDAY + HOUR, MONDAY + HOUR)
    );
}

/// Returns an event with the id 1001, and with one of the flags that say who chose that id.
fn numbered(flag: u32, name: &str, euros: Option<i64>, user: Option<&str>) -> Hit {
    Hit {
        id: 1001,
        name: name.to_owned(),
        revenue: euros.map(|euros| (euros * 1_000_000, "EUR")),
        user_id: user.map(str::to_owned),
        uses_extras: true,
        flags: EventFlags::ORDER_RECORDS | EventFlags::OWN_TIME | EventFlags::GUESSED_IDS | flag,
        ..view(flag.into(), MONDAY, "/")
    }
}

#[test]
fn an_event_without_a_key_hides_one_with_a_key_only_by_stating_the_same() {
    let keyed = |name, euros| numbered(EventFlags::KEYED_ID, name, euros, Some("kim"));
    let keyless = |name, euros, user| numbered(EventFlags::KEYLESS_ID, name, euros, user);
    for (first, second, events) in [
        (keyless("sale", None, None), keyed("sale", Some(50)), 2),
        (keyless("sale", Some(1), None), keyed("sale", Some(50)), 2),
        (keyless("other", Some(50), None), keyed("sale", Some(50)), 2),
        (keyless("sale", Some(50), None), keyed("sale", Some(50)), 1),
        (keyless("signup", None, None), keyed("signup", None), 2),
        (
            keyless("signup", None, Some("kim")),
            keyed("signup", None),
            1,
        ),
        (keyed("sale", Some(50)), keyless("sale", Some(1), None), 1),
        (keyed("sale", Some(50)), keyed("sale", Some(60)), 1),
    ] {
        let (mut site, hits) = (TestSite::with_settings(settings(30)), [first, second]);
        for hours in [0, 1, 10 * 24] {
            site.apply_at(MONDAY + hours * HOUR, &hits);
            site.checkpoint();
            site.restart();
            assert_eq!(
                site.total(|cell| cell.events),
                events,
                "after {hours} hours: {hits:?}"
            );
        }
    }
}

#[test]
fn a_retry_with_a_key_counts_once_whenever_its_id_was_guessed() {
    let keyed = numbered(EventFlags::KEYED_ID, "sale", Some(50), None);
    let mut guess = Hit {
        time: 0,
        ..numbered(EventFlags::KEYLESS_ID, "sale", None, None)
    };
    guess.flags &= !EventFlags::OWN_TIME;
    for arrivals in [
        [(0, &guess), (73, &keyed), (75, &keyed)],
        [(0, &keyed), (96, &guess), (120, &keyed)],
    ] {
        let mut site = TestSite::with_settings(settings(30));
        for (hours, hit) in arrivals {
            site.apply_at(MONDAY + hours * HOUR, std::slice::from_ref(hit));
        }
        site.checkpoint();
        assert_eq!(site.total(|cell| cell.events), 2, "{arrivals:?}");
    }
}
