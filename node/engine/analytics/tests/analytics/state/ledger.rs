//! Tests that orders, refunds and logins do not depend on the order of arrival, restarts or erasures.

use proptest::prelude::*;
use ringtail_analytics::{Dimension, ExclusionSubject, PlanError, Summary};
use ringtail_proto::{
    DropReason, EventExtras, EventFlags, EventItem, OrderDetails, OrderStatus, Presence, SiteRow,
    UnixMillis, Verdict, VisitorId,
    stored::{Expiry, site_command::Change},
};

use super::{
    erasure::{assert_equals_replay, erase, without},
    golden,
    support::{
        HOUR, Hit, MINUTE, MONDAY, TestSite, custom, engagement, settings,
        traffic::{any_settings, arrival, arrive_at, hit, with_unique_ids},
        view,
    },
};

fn lasting(hit: Hit) -> Hit {
    Hit {
        uses_extras: true,
        flags: EventFlags::LASTING_VISITOR,
        ..hit
    }
}

/// Returns the hit as sent by a server that knows only the user id.
fn without_device(hit: Hit, user: u64) -> Hit {
    let flags = EventFlags::LASTING_VISITOR | EventFlags::FOLLOWS_USER;
    Hit {
        uses_extras: true,
        flags,
        visitor: 9_000 + user,
        previous: 0,
        browser: String::new(),
        ..hit.with_user_id(&format!("user {user}"))
    }
}

fn sale(visitor: u64, time: i64, name: &str, order_id: &str) -> Hit {
    let item = EventItem {
        id: "pan".to_owned(),
        price_micros: Some(12_000_000),
        quantity: 2,
        ..EventItem::default()
    };
    let extras = EventExtras {
        order_id: order_id.to_owned(),
        items: vec![item],
        ..EventExtras::default()
    };
    Hit {
        extras,
        ..lasting(custom(visitor, time, name)).with_revenue(24_000_000, "USD")
    }
}

fn shop_hit() -> impl Strategy<Value = Hit> {
    (hit(), 0..12_u8, 0..6_u8, 0..3_u64, any::<bool>()).prop_map(
        |(hit, kind, identity, number, trusted)| {
            let user = format!("user {}", hit.visitor % 2);
            let mut hit = match hit.previous {
                0 => lasting(hit),
                _ => Hit {
                    uses_extras: true,
                    ..hit
                },
            };
            let extras = sale(0, 0, "", &number.to_string()).extras;
            match kind {
                0..=3 => hit.extras = EventExtras { trusted, ..extras },
                4 => (hit.extras.title, hit.extras.lcp_ms) = (format!("Title {number}"), Some(900)),
                _ => {}
            }
            match kind {
                0 => hit.name = "purchase".to_owned(),
                1 | 2 => hit.revenue = Some((hit.time % 1_000, "EUR")),
                3 => hit.name = "refund".to_owned(),
                5 => (hit.name, hit.user_id) = ("identify".to_owned(), Some(user.clone())),
                _ => {}
            }
            match identity {
                0 => hit.with_user_id(&user),
                1 => without_device(hit, number % 2),
                _ => hit,
            }
        },
    )
}

fn with_order_records(hit: Hit) -> Hit {
    Hit {
        flags: hit.flags | EventFlags::ORDER_RECORDS | EventFlags::OWN_TIME,
        ..hit
    }
}

fn with_keyed_orders(mut hit: Hit) -> Hit {
    hit.flags |= EventFlags::KEYED_ORDERS;
    with_order_records(hit)
}

/// Returns a hit of level 9, which may state its presence and change its order.
fn order_record_hit() -> impl Strategy<Value = Hit> {
    (shop_hit(), 0..6_usize, 0..10_u8).prop_map(|(mut hit, presence, change)| {
        // An app may also send only the user id.
        if hit.flags & EventFlags::FOLLOWS_USER != 0 && hit.time % 2 == 0 {
            "Safari".clone_into(&mut hit.browser);
        }
        hit.flags |= [Presence::Absent, Presence::Remote]
            .get(presence)
            .map_or(0, |it| it.flags());
        if !hit.extras.order_id.is_empty() {
            let mut details = OrderDetails::default();
            match change {
                0 => {
                    (hit.name, details.status) =
                        ("order_update".to_owned(), Some(OrderStatus::Cancelled))
                }
                1 => details.status = Some(OrderStatus::Placed),
                2 => details.refunded_micros = Some(hit.time % 300),
                3 => details.other_ids = vec!["#2".to_owned()],
                4 => hit.name = "Order Shipped".to_owned(),
                _ => {}
            }
            hit.extras.order = Some(Box::new(details));
        }
        with_order_records(hit)
    })
}

/// Returns a hit of level 12. Its revenue without an order is a sale whose id the sender chose.
fn plain_sale_hit() -> impl Strategy<Value = Hit> {
    (order_record_hit(), any::<bool>()).prop_map(|(mut hit, is_keyed)| {
        hit.flags |= EventFlags::GUESSED_IDS | EventFlags::LISTED_ORDERS;
        if hit.revenue.is_some() && hit.extras.order_id.is_empty() && hit.name != "engagement" {
            hit.extras.has_guessable_id = true;
            hit.flags |= if is_keyed {
                EventFlags::KEYED_ID
            } else {
                EventFlags::KEYLESS_ID
            };
        }
        with_keyed_orders(hit)
    })
}

/// Like [`shop_hits`], but several of the sales can have the same id. Which of them count depends on the order of arrival.
fn hits_with_equal_sale_ids(end: usize) -> impl Strategy<Value = Vec<Hit>> {
    shop_hits(end).prop_map(|mut hits| {
        for hit in hits.iter_mut().filter(|hit| hit.extras.has_guessable_id) {
            hit.id = 1_000_000 + hit.id % 2;
        }
        hits
    })
}

/// Returns fewer than `end` hits of one feature level.
fn shop_hits(end: usize) -> impl Strategy<Value = Vec<Hit>> {
    prop_oneof![
        prop::collection::vec(shop_hit(), 1..end),
        prop::collection::vec(order_record_hit(), 1..end),
        prop::collection::vec(order_record_hit().prop_map(with_keyed_orders), 1..end),
        prop::collection::vec(plain_sale_hit(), 1..end)
    ]
    .prop_map(with_unique_ids)
}

fn ledger_rows(site: &TestSite) -> Vec<&[u8]> {
    let rows = site.rows.iter();
    let rows = rows.filter(|(row, _)| {
        matches!(
            row,
            SiteRow::Sales(_)
                | SiteRow::Order(_)
                | SiteRow::Person(_)
                | SiteRow::Visitor(_)
                | SiteRow::Buyer(_)
        )
    });
    rows.map(|(_, value)| &**value).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: ringtail_testkit::scaled(192), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_arrival_order_gives_the_same_state(
        hits in shop_hits(40),
        plan in prop::collection::vec(arrival(), 40),
        settings in any_settings(),
    ) {
        let mut shuffled = TestSite::with_settings(settings.clone());
        arrive_at(&mut shuffled, &hits, &plan);
        let mut at_once = TestSite::with_settings(settings);
        at_once.apply(&hits);
        // From eight statements on, an order drops those without an effect, and which those are depends on the order of arrival.
        // Its sales and its copies in the visits must still be the same.
        if hits.iter().filter(|hit| !hit.extras.order_id.is_empty() && hit.name != "refund").count() >= 8 {
            for site in [&mut shuffled, &mut at_once] {
                site.checkpoint();
                site.rows.retain(|row, _| !matches!(row, SiteRow::Order(_)));
            }
        }
        prop_assert_eq!(shuffled.hash(), at_once.hash());
    }

    #[test]
    fn a_cold_site_that_crashes_replays_to_the_same_state(
        hits in hits_with_equal_sale_ids(40),
        plan in prop::collection::vec(arrival(), 40),
        actions in prop::collection::vec(0..3_u8, 41),
        settings in any_settings(),
    ) {
        let mut original = TestSite::with_settings(settings);
        arrive_at(&mut original, &hits, &plan);
        let mut replica = TestSite::new();
        for (end, action) in (1..=original.log.len()).zip(actions) {
            if action == 0 {
                replica.restart();
                (replica.index, replica.leader_time) = (replica.state().index().0, MONDAY);
            }
            for entry in &original.log[replica.index as usize..end] {
                replica.apply_body(entry.leader_time.0, entry.body.clone());
            }
            if action == 1 {
                replica.checkpoint_and_unload();
            }
        }
        prop_assert_eq!(replica.hash(), original.hash());
    }

    #[test]
    fn an_erasure_in_place_equals_a_replay_or_is_refused(
        hits in hits_with_equal_sale_ids(16),
        plan in prop::collection::vec(arrival(), 16),
        settings in any_settings(),
        is_user in any::<bool>(),
    ) {
        let mut site = TestSite::with_settings(settings);
        // A site that loses all of its visits keeps its first hour, unlike a replay.
        site.apply(&[view(77, MONDAY, "/")]);
        arrive_at(&mut site, &hits, &plan);
        let subject = if is_user {
            user_with_visitors("user 1", &hits)
        } else {
            ExclusionSubject::visitor(VisitorId(3))
        };
        let rules = without(subject, i64::MAX);
        match erase(&site, &rules) {
            Ok((erased, _)) => assert_equals_replay(&erased, &rules),
            Err(error) => prop_assert!(matches!(error, PlanError::Unsupported(_))),
        }
    }
}

fn user_with_visitors(user: &str, hits: &[Hit]) -> ExclusionSubject {
    let own = hits
        .iter()
        .filter(|hit| hit.user_id.as_deref() == Some(user));
    let visitors = own
        .flat_map(|hit| [hit.visitor, hit.previous])
        .filter(|id| *id != 0);
    ExclusionSubject::user(user, visitors.map(VisitorId))
}

/// Returns a visit from a campaign, a purchase without the visitor id, a login two days later and a refund.
fn buyer() -> [Hit; 4] {
    [
        lasting(view(1, MONDAY, "/")).via("Newsletter"),
        without_device(sale(0, MONDAY + MINUTE, "purchase", "1001"), 1),
        lasting(custom(1, MONDAY + 48 * HOUR, "identify")).with_user_id("user 1"),
        without_device(sale(0, MONDAY + 49 * HOUR, "refund", "1001"), 1),
    ]
}

fn site_with(hits: &[Hit]) -> TestSite {
    let mut site = TestSite::with_settings(settings(30));
    for hit in hits {
        site.apply(std::slice::from_ref(hit));
        site.checkpoint();
        site.restart();
    }
    site
}

#[test]
fn a_late_link_joins_the_sale_to_its_visit() {
    assert_eq!(site_with(&buyer()[..2]).total(|cell| cell.visits), 2);
    let site = site_with(&buyer());
    assert_eq!(site.total(|cell| cell.visits), 1);
    let table = site.table(Dimension::Source);
    assert!(
        table.contains("Newsletter") && table.contains("24000000"),
        "{table}"
    );
    golden::check("ledger_v1.bin", &ledger_rows(&site).concat());
}

#[test]
fn a_buyer_is_erased_in_place_with_orders_and_links() {
    for (hits, rows) in [(buyer(), 4), (buyer().map(with_order_records), 5)] {
        let other = lasting(view(2, MONDAY, "/"));
        let site = site_with(&[&[other][..], &hits].concat());
        let rules = without(user_with_visitors("user 1", &hits), i64::MAX);
        let (erased, _) = erase(&site, &rules).unwrap();
        assert_equals_replay(&erased, &rules);
        assert_eq!(
            (ledger_rows(&site).len(), ledger_rows(&erased).len()),
            (rows, 0)
        );
    }
}

#[test]
fn retention_deletes_orders_and_links() {
    for hits in [buyer(), buyer().map(with_order_records)] {
        let mut site = site_with(&[&hits[..], &[view(2, MONDAY + 240 * HOUR, "/")]].concat());
        let before = UnixMillis(MONDAY + 120 * HOUR);
        while let Some(expiry) = site
            .state()
            .view()
            .next_expiry(before, &[1; 32], &site.rows)
            .unwrap()
        {
            site.command(Change::Expiry(expiry));
            site.checkpoint();
        }
        assert!(ledger_rows(&site).is_empty());
    }
}

#[test]
fn a_shared_user_id_joins_no_visits() {
    let guest = |visitor| lasting(view(visitor, MONDAY, "/")).with_user_id("user 1");
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&(1..=100).map(guest).collect::<Vec<_>>());
    site.apply(&[without_device(view(0, MONDAY, "/"), 1)]);
    assert_eq!(site.total(|cell| cell.visits), 101);
}

#[test]
fn refunds_are_limited_and_count_once_after_their_event_ids_expire() {
    let mut site = TestSite::with_settings(settings(30));
    let refunds: Vec<Hit> = (0..101)
        .map(|ms| sale(1, MONDAY + ms, "refund", "1"))
        .collect();
    assert_eq!(
        site.apply(&refunds)[99..],
        [Verdict::Accepted, Verdict::Dropped(DropReason::TooLong)]
    );
    let repeat = Hit {
        time: MONDAY + 1_000 * HOUR,
        ..refunds[0].clone()
    };
    assert_eq!(site.apply(&[repeat]), [Verdict::Duplicate]);
}

#[test]
fn events_from_before_level_7_have_no_ledger() {
    let site = site_with(&buyer().map(|hit| Hit {
        uses_extras: false,
        ..hit
    }));
    assert!(ledger_rows(&site).is_empty());
    assert_eq!(site.total(|cell| cell.events), 4);
}

#[test]
fn a_placeholder_user_id_links_nothing() {
    let site = site_with(&[lasting(view(1, MONDAY, "/")).with_user_id("Guest")]);
    assert!(ledger_rows(&site).is_empty());
}

#[test]
fn a_late_link_joins_visits_along_the_whole_run() {
    let site = site_with(&[
        lasting(view(1, MONDAY + 10 * MINUTE, "/")),
        without_device(
            engagement(0, MONDAY + 4 * HOUR, "/", 4 * HOUR as u32, 50),
            1,
        ),
        without_device(view(0, MONDAY + 4 * HOUR, "/"), 1),
        lasting(view(2, MONDAY + 20 * HOUR, "/")),
        lasting(custom(1, MONDAY + 21 * HOUR, "identify")).with_user_id("user 1"),
    ]);
    assert_eq!(site.total(|cell| cell.visits), 2);
}

#[test]
fn rows_of_level_9_match_the_golden_file() {
    let mut renewal = without_device(sale(0, MONDAY + 2 * MINUTE, "renewal", "#1002"), 1);
    renewal.flags |= Presence::Absent.flags();
    renewal.extras.order.get_or_insert_default().coupon = "SPRING".to_owned();
    let site = site_with(&Vec::from_iter(
        buyer().into_iter().chain([renewal]).map(with_order_records),
    ));
    assert_eq!(
        (
            site.total(|cell| cell.visits),
            site.total(|cell| cell.events)
        ),
        (1, 3)
    );
    golden::check(
        "level_9_rows.bin",
        &Vec::from_iter(site.rows.values().flatten().copied()),
    );
}

#[test]
fn rows_of_a_keyed_order_match_the_golden_file() {
    let copy = sale(1, MONDAY, "purchase", "1").with_property("plan", "free");
    let mut keyed =
        without_device(sale(0, MONDAY + MINUTE, "purchase", "1"), 1).with_property("plan", "pro");
    keyed.extras.trusted = true;
    let site = site_with(&[copy, keyed].map(with_keyed_orders));
    assert!(site.rows.keys().any(|row| matches!(row, SiteRow::Buyer(_))));
    golden::check(
        "keyed_order_rows.bin",
        &Vec::from_iter(site.rows.values().flatten().copied()),
    );
}

#[test]
fn rows_of_level_12_match_the_golden_file() {
    let level_12 = |hit: Hit, flag: u32| {
        let flags = hit.flags | EventFlags::GUESSED_IDS | EventFlags::LISTED_ORDERS | flag;
        with_keyed_orders(Hit { flags, ..hit })
    };
    let later = MONDAY + 96 * HOUR;
    let plain = |visitor, micros, flag| {
        let mut hit = lasting(custom(visitor, later, "upgrade")).with_revenue(micros, "USD");
        (hit.id, hit.extras.has_guessable_id) = (7, true);
        level_12(hit, flag)
    };
    let mut site = TestSite::with_settings(settings(30));
    site.apply(&[level_12(sale(1, MONDAY, "purchase", "1"), 0)]);
    site.apply(&[
        plain(2, 1, EventFlags::KEYLESS_ID),
        plain(3, 50, EventFlags::KEYED_ID),
    ]);
    site.checkpoint();
    let expiry = Expiry {
        expired_before_ms: Some(MONDAY + 48 * HOUR),
        ..Expiry::default()
    };
    let mut stored = Vec::new();
    for command in site
        .state()
        .view()
        .order_id_commands(&expiry, &site.rows)
        .unwrap()
    {
        stored.extend_from_slice(&command.order_ids);
        site.command(Change::Expiry(command));
    }
    site.checkpoint();
    assert!(
        site.rows
            .keys()
            .any(|row| matches!(row, SiteRow::ExpiredOrder(_)))
    );
    stored.extend(site.rows.values().flatten().copied());
    golden::check("level_12_rows.bin", &stored);
}

#[test]
fn summaries_match_the_golden_file() {
    let contents = [
        concat!(
            r#"{"visitor":{"user":7,"link":{"visitor":1,"class":2,"first_ms":3,"last_ms":4},"#,
            r#""sighting":{"first_ms":3,"last_ms":4,"user":7},"period":[3,9],"visits":2,"first_visit":[3,"Ad"],"#,
            r#""purchases":[[4,null]],"recent_visits":[{"start_ms":8,"end_ms":9,"campaign":null,"clicks":[[9,"x"]]}]}}"#
        ),
        r#"{"order":{"keys":[5],"user":7,"values":[["8","Ad"],["title",null]]}}"#,
    ];
    let summaries = contents.map(|json| {
        let summary = Summary {
            visitor: 1,
            user_id: Some("kim".to_owned()),
            needed_until_ms: MONDAY,
            content: serde_json::from_str(json).unwrap(),
        };
        assert_eq!(summary.to_event().extras.as_deref(), Some(json));
        summary
    });
    golden::check("summaries.bin", &postcard::to_allocvec(&summaries).unwrap());
}

#[test]
fn a_queued_event_counts_once_for_30_days() {
    let mut site = TestSite::with_settings(settings(30));
    let hits = [with_order_records(lasting(view(1, MONDAY, "/")))];
    let verdicts = [5, 6, 29, 31].map(|days| {
        let verdict = site.apply_at(MONDAY + days * 24 * HOUR, &hits)[0];
        site.checkpoint();
        site.restart();
        verdict
    });
    assert_eq!(
        verdicts[1..],
        [
            Verdict::Duplicate,
            Verdict::Duplicate,
            Verdict::Dropped(DropReason::TooLate)
        ]
    );
    assert_eq!(site.total(|cell| cell.events), 1);
}
