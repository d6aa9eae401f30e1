//! Tests of users, and of new and returning visitors.

use rand::{Rng as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use ringtail_api_model::AnalysisKind;
use ringtail_proto::subject_hash::key_of;
use serde_json::{Value, json};

use crate::site::{Hit, TestSite, engine, hit, in_march};

#[test]
fn a_person_has_one_history_across_devices() {
    let mut site = TestSite::new("Asia/Kolkata");
    site.send(&[
        hit("2025-06-01T10:00:00Z", 1, "/")
            .from("Google")
            .with_lasting_id(),
        hit("2026-03-02T10:20:00Z", 1, "/")
            .with_lasting_id()
            .by_user("ada"),
        hit("2026-03-02T10:40:00Z", 1, "/").with_lasting_id(),
        hit("2026-03-02T10:21:00Z", 2, "/")
            .with_lasting_id()
            .by_user("ada"),
        hit("2026-03-03T10:00:00Z", 3, "/").with_lasting_id(),
        hit("2026-03-03T10:00:00Z", 4, "/"),
    ]);
    let history = ["visit:visitor_type", "visit:number", "visit:first_source"];
    for _ in 0..2 {
        assert_eq!(
            site.table(in_march(&["users", "visitors", "visits"], &[], json!([]))),
            ": 3 4 4\n"
        );
        assert_eq!(
            site.table(in_march(&["visits"], &history, json!([]))),
            "(unknown) | (unknown) | (unknown): 1\nnew | 1 | Direct / None: 1\n\
             returning | 2 | Google: 1\nreturning | 3 | Google: 1\n"
        );
        let returning = json!([["is", "visit:visitor_type", ["returning"]]]);
        assert_eq!(
            site.table(in_march(&["users", "visitors"], &[], returning)),
            ": 1 2\n"
        );
        site.checkpoint();
    }
}

#[test]
fn a_later_login_changes_a_cached_report() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-03-02T10:00:00Z", 1, "/")
            .with_lasting_id()
            .by_user("ada"),
        hit("2026-03-03T10:00:00Z", 2, "/").with_lasting_id(),
        hit("2026-05-01T10:00:00Z", 3, "/"),
    ]);
    site.checkpoint();
    let users = in_march(&["users"], &[], json!([]));
    assert_eq!(site.table(users.clone()), ": 2\n");
    site.send(&[hit("2026-05-01T11:00:00Z", 2, "/")
        .named("identify")
        .by_user("ada")]);
    assert_eq!(site.table(users), ": 1\n");
}

#[test]
fn visit_numbers_sort_as_numbers() {
    let mut site = TestSite::new("UTC");
    for day in 10..20 {
        site.send(&[hit(&format!("2026-03-{day}T10:00:00Z"), 1, "/").with_lasting_id()]);
    }
    let mut query = in_march(&["visits"], &["visit:number"], json!([]));
    query["order_by"] = json!([["visit:number", "desc"]]);
    assert!(site.table(query).starts_with("10: 1\n9: 1\n"));
}

/// Returns a page view of a device with a lasting id, at 10:00 on a day of March.
fn view(day: u64, device: u64) -> Hit {
    let view = hit("2026-03-01T10:00:00Z", device, "/").later((day - 1) * 86_400);
    view.with_lasting_id().with_order_records()
}

#[test]
fn each_user_of_a_shared_computer_has_their_own_visits() {
    let mut site = TestSite::new("UTC");
    site.send(
        &[1, 2, 3, 4, 5, 6].map(|day| view(day, 1).by_user(["ada", "bob"][day as usize % 2])),
    );
    assert_eq!(
        site.table(in_march(&["visits"], &["visit:number"], json!([]))),
        "1: 2\n2: 2\n3: 2\n"
    );
    assert_eq!(
        site.table(in_march(&["users", "visitors"], &[], json!([]))),
        ": 2 1\n"
    );
}

#[test]
fn each_user_of_one_visit_at_a_kiosk_has_their_own_events() {
    let users = ["ada", "bea", "cat", "dan", "eve"];
    let mut site = TestSite::new("UTC");
    site.send(&[view(1, 2).from("Ads").by_user("ada")]);
    for (number, user) in (0_u64..).zip(users) {
        let at = |second: u64| view(2, 1).later(number * 300 + second);
        site.send(&[
            at(0).named("identify").by_user(user),
            at(10).with("layout", "wide"),
            at(240)
                .named("purchase")
                .with_extras(json!({"order_id": user})),
        ]);
    }
    site.at("2026-04-01T00:00:00Z").checkpoint();
    let steps = ["pageview", "purchase"].map(|name| json!(["is", "event:name", [name]]));
    assert_eq!(
        site.table(in_march(&["users", "buyers"], &[], json!([]))),
        ": 5 5\n"
    );
    assert_eq!(
        site.table(in_march(&["users", "visits"], &[], json!([steps[1]]))),
        ": 5 1\n"
    );

    let funnel = site.analysis(AnalysisKind::Funnel, json!({"steps": steps}));
    assert_eq!(funnel["steps"][1]["visitors"], 5, "{funnel}");
    let experiment = site.analysis(AnalysisKind::Experiment, json!({"property": "layout"}));
    assert_eq!(experiment["variants"][0]["conversions"], 5, "{experiment}");
    let attribution = site.analysis(AnalysisKind::Attribution, json!({}));
    assert_eq!(attribution["multi_touch_conversions"], 1, "{attribution}");
    for (user, visits) in users.into_iter().zip([2, 1, 1, 1, 1]) {
        for selection in [json!({"user_id": user}), json!({"order_id": user})] {
            let list = site.analysis(AnalysisKind::Visits, selection);
            assert_eq!(list["visits"].as_array().unwrap().len(), visits, "{list}");
        }
    }
}

#[test]
fn an_app_that_replaces_its_id_at_the_login_remains_one_visitor() {
    let hits = [
        view(1, 1),
        view(1, 1).later(60).named("identify").by_user("ada"),
        view(3, 2).by_user("ada").following_user(),
    ];
    for order in [[0, 1, 2], [2, 1, 0]] {
        let mut site = TestSite::new("UTC");
        for position in order {
            site.send(&hits[position..=position]);
            site.restart();
        }
        assert_eq!(
            site.table(in_march(&["users", "visitors", "visits"], &[], json!([]))),
            ": 1 1 2\n"
        );
    }
}

#[test]
fn a_renewal_is_not_a_visit_or_a_return() {
    let mut site = TestSite::new("UTC");
    let renewal = view(9, 2).named("charge").by_user("ada").following_user();
    site.send(&[
        view(2, 1).by_user("ada"),
        renewal.without_browser().passive(),
    ]);
    assert_eq!(site.current_visitors(), 0);
    let metrics = ["visitors", "visits", "bounce_rate", "events"];
    assert_eq!(
        site.table(in_march(&metrics, &[], json!([]))),
        ": 1 1 100 2\n"
    );
    let cohorts = site
        .at("2026-04-01T00:00:00Z")
        .analysis(AnalysisKind::Retention, json!({}));
    let returned = cohorts["total"]["returned"].as_array().unwrap().iter();
    assert_eq!(
        returned.filter_map(Value::as_u64).sum::<u64>(),
        1,
        "{cohorts}"
    );
}

#[test]
fn a_report_warns_if_earlier_visits_have_expired() {
    let mut site = TestSite::new("UTC");
    site.send(&[view(2, 1), view(20, 1)]);
    site.at("2026-04-01T00:00:00Z").checkpoint();
    let mut query = in_march(&["visits"], &["visit:visitor_type"], json!([]));
    query["date_range"] = json!(["2026-03-16", "2026-03-31"]);
    assert_eq!(site.query(query.clone())["meta"]["is_exact"], true);
    site.expire("2026-03-15T00:00:00Z");
    assert_eq!(site.query(query)["meta"]["is_exact"], false);
}

#[test]
fn the_first_source_can_come_from_the_second_hour_of_the_first_visit() {
    let mut site = TestSite::new("UTC");
    let assignment = view(1, 1).later(3_599).named("variant_assigned");
    site.send(&[assignment, view(1, 1).later(3_601).from("Ads"), view(3, 1)]);
    let query = in_march(&["visits"], &["visit:first_source"], json!([]));
    assert_eq!(site.table(query), "Ads: 2\n");
}

/// Returns an order that a user places on a device of the same number as the day.
fn order(day: u64, user: &'static str) -> Hit {
    let order = view(day, day).by_user(user).named("purchase");
    order.with_extras(json!({"order_id": day.to_string()}))
}

fn alias(former: &str, user: &'static str) -> Hit {
    let login = view(3, key_of(former.as_bytes()) >> 1).named("identify");
    let extras = json!({"former_user": key_of(former.as_bytes())});
    login.by_user(user).with_extras(extras)
}

/// Checks the numbers of users and buyers after the events have arrived in their order and in the opposite one.
#[track_caller]
fn check_people(hits: &[Hit], people: u64) {
    for is_reversed in [false, true] {
        let (mut site, mut hits) = (TestSite::new("UTC"), Vec::from_iter(hits.chunks(1)));
        if is_reversed {
            hits.reverse();
        }
        for hit in hits {
            site.send(hit);
            site.restart();
        }
        assert_eq!(
            site.table(in_march(&["users", "buyers"], &[], json!([]))),
            format!(": {people} {people}\n"),
            "reversed: {is_reversed}"
        );
    }
}

#[test]
fn aliases_with_a_key_merge_users_and_each_id_is_replaced_once() {
    for (aliases, people) in [
        (&[("ada", "bea")][..], 2),
        (&[("ada", "bea"), ("bea", "cat")], 1),
        (&[("ada", "bea"), ("ada", "cat")], 2),
        (&[("ada", "bea"), ("bea", "ada")], 2),
        (&[("kiosk-4", "ada"), ("kiosk-4", "bea")], 3),
    ] {
        let mut hits = vec![order(1, "ada"), order(2, "bea"), order(3, "cat")];
        hits.extend(aliases.iter().map(|(former, user)| alias(former, user)));
        check_people(&hits, people);
    }
}

#[test]
fn an_alias_without_a_key_replaces_only_an_id_that_no_key_has_named() {
    for (aliases, people) in [
        (&[("guest-7", "ada")][..], 2),
        (&[("ada", "bea")], 3),
        (&[("ada", "guest-7")], 3),
        (&[("guest-7", "ada"), ("guest-7", "bea")], 2),
    ] {
        let keyless = order(3, "guest-7").unverified();
        let mut hits = vec![order(1, "ada"), order(2, "bea"), keyless];
        hits.extend(
            aliases
                .iter()
                .map(|(former, user)| alias(former, user).unverified()),
        );
        check_people(&hits, people);
    }
}

#[test]
fn a_merged_user_has_one_history_under_both_ids() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        view(1, 1).from("Ads").by_user("ada"),
        view(2, 1).by_user("bea"),
        view(3, 2).by_user("bea"),
        alias("ada", "bea"),
    ]);
    let history = ["visit:number", "visit:first_source"];
    assert_eq!(
        site.table(in_march(&["visits"], &history, json!([]))),
        "1 | Ads: 1\n2 | Ads: 1\n3 | Ads: 1\n"
    );
    for user in ["ada", "bea"] {
        let list = site
            .at("2026-04-01T00:00:00Z")
            .analysis(AnalysisKind::Visits, json!({"user_id": user}));
        assert_eq!(list["visits"].as_array().unwrap().len(), 3, "{list}");
    }
}

/// Returns a login, an alias, or one copy of an order, whose other copy links an anonymous device to its buyer.
fn changing_link(random: &mut ChaCha8Rng) -> Hit {
    let users = ["ada", "bo", "cy", "di"];
    let (device, user) = (random.random_range(0..8), *users.choose(random).unwrap());
    let event = hit("2026-03-02T10:00:00Z", device, "/")
        .with_order_records()
        .with_lasting_id();
    let order = random.random_range(0..4);
    let sale = event
        .clone()
        .later(order * 7_000)
        .named("purchase")
        .with_revenue("EUR", 5_000_000);
    let event = event.later(random.random_range(0..40_000));
    match random.random_range(0..20) {
        0 => event
            .named("identify")
            .by_user(user)
            .unverified()
            .with_extras(json!({"former_user": key_of(users.choose(random).unwrap().as_bytes())})),
        1..4 => sale.with_extras(json!({"order_id": order.to_string()})),
        4..7 => sale
            .without_browser()
            .following_user()
            .by_user(user)
            .with_extras(json!({"order_id": order.to_string(), "trusted": true})),
        7..10 => event.by_user(user).unverified(),
        10..14 => event.by_user(user),
        _ => event,
    }
}

#[test]
fn cached_links_and_lookups_equal_links_that_are_read_again() {
    for seed in 0..ringtail_testkit::scaled(40) {
        let (mut random, mut site) = (ChaCha8Rng::seed_from_u64(seed.into()), TestSite::new("UTC"));
        for step in 0..25 {
            site.send(&[changing_link(&mut random)]);
            if random.random_bool(0.6) {
                site.checkpoint();
            }
            let reports = |site: &TestSite| {
                [&["time:hour"][..], &["visit:number"]]
                    .map(|by| site.table(in_march(&["users", "buyers", "visits"], by, json!([]))))
            };
            let with_cache = reports(&site);
            let cached = std::mem::replace(&mut site.reports, engine(1 << 30));
            assert_eq!(with_cache, reports(&site), "seed {seed}, step {step}");
            site.use_link_index(1 << 30);
            site.reports.window_bytes = 1;
            assert_eq!(
                with_cache,
                reports(&site),
                "lookups, seed {seed}, step {step}"
            );
            site.reports = cached;
        }
    }
}

#[test]
fn a_login_does_not_make_a_report_read_all_users_again() {
    let login = |device, user| {
        hit("2026-03-02T10:00:00Z", device, "/")
            .with_order_records()
            .with_lasting_id()
            .by_user(user)
    };
    let mut site = TestSite::new("UTC");
    for (device, user, expected) in [
        (1, "ada", (": 1\n", 1)),
        (2, "ada", (": 1\n", 0)),
        (3, "bo", (": 2\n", 0)),
    ] {
        site.send(&[login(device, user)]);
        site.checkpoint();
        let users = site.table(in_march(&["users"], &[], json!([])));
        assert_eq!((&*users, site.take_users_scanned()), expected);
    }
}

#[test]
fn users_stay_right_when_their_changes_exceed_the_list() {
    let mut site = TestSite::new("UTC");
    for round in 1..=3 {
        let logins = (0..900).map(|device| {
            hit("2026-03-02T10:00:00Z", round * 900 + device, "/")
                .with_order_records()
                .with_lasting_id()
                .by_user(["ada", "bo", "cy"][device as usize % 3])
        });
        site.send(&Vec::from_iter(logins));
        site.checkpoint();
        let users = site.table(in_march(&["users"], &[], json!([])));
        assert_eq!(users, ": 3\n", "round {round}");
    }
}
