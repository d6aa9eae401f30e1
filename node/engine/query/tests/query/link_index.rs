//! Tests of sites whose users are looked up in the link index.

use rand::{Rng as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use ringtail_api_model::AnalysisKind;
use ringtail_proto::subject_hash::key_of;
use serde_json::{Value, json};

use crate::site::{Hit, TestSite, engine, hit, in_march};

const USERS: u64 = 3_000;
/// This is a third less than the links of [`many_users`] take.
const MEMORY_BYTES: usize = 360_000;

fn view(seconds: u64, device: u64) -> Hit {
    hit("2026-03-01T00:00:00Z", device, "/")
        .with_order_records()
        .with_lasting_id()
        .later(seconds)
}

/// Returns a site whose users each come on one device in the first half of March, and on another 15 days later.
fn many_users() -> TestSite {
    let logins = (0..2 * USERS).map(|number| {
        view(number * 432, number).by_user(format!("user {}", number % USERS).leak())
    });
    let mut site = TestSite::new("UTC");
    site.send(&Vec::from_iter(logins.chain([view(40 * 86_400, 9_999)])));
    site.checkpoint_and_roll_up();
    site
}

fn on_day(day: u64, by: &[&str]) -> Value {
    let mut query = in_march(&["users", "buyers"], by, json!([]));
    query["date_range"] = json!(vec![format!("2026-03-{day:02}"); 2]);
    query
}

#[test]
fn users_who_exceed_the_memory_are_counted_numbered_and_summarized() {
    let (mut site, month) = (
        many_users(),
        in_march(&["users", "visitors"], &[], json!([])),
    );
    site.reports = engine(MEMORY_BYTES);
    assert!(site.rejection(month.clone()).contains("memory"));
    site.use_link_index(MEMORY_BYTES);
    site.reports = engine(MEMORY_BYTES);
    assert_eq!(site.table(month), ": 3000 6000\n");
    assert_eq!(site.table(on_day(16, &["visit:number"])), "2: 200 0\n");
    // The summaries take several passes.
    assert_eq!(site.summarize("2026-03-02T00:00:00Z").len(), 200);
    site.expire_with("2026-03-02T00:00:00Z", true);
    assert_eq!(site.table(on_day(16, &["visit:number"])), "2: 200 0\n");
}

#[test]
fn a_report_reads_only_the_users_of_its_period_until_loading_all_is_cheaper() {
    let mut site = many_users();
    site.use_link_index(1 << 30);
    site.reports = engine(1 << 30);
    site.take_users_scanned();
    let scanned = Vec::from_iter((1..10).map(|day| {
        assert_eq!(site.table(on_day(day, &[])), ": 200 0\n");
        site.take_users_scanned()
    }));
    // The first report takes a sample, from which it estimates the number of users.
    assert_eq!(
        (&scanned[..2], scanned.iter().sum()),
        (&[101, 0][..], 101 + USERS as usize)
    );
}

#[test]
fn users_come_from_the_ledger_while_the_index_is_damaged() {
    let mut site = many_users();
    site.use_link_index(1 << 30);
    site.damage_link_index();
    site.reports.window_bytes = 1;
    site.take_users_scanned();
    assert_eq!(site.table(in_march(&["users"], &[], json!([]))), ": 3000\n");
    // Each thread reads the ledger at most once, although the period has 30 windows.
    let scanned = site.take_users_scanned();
    assert!((1..=5).contains(&(scanned / USERS as usize)), "{scanned}");
    assert_eq!(site.table(on_day(16, &["visit:number"])), "2: 200 0\n");
}

#[test]
fn the_lookups_of_a_single_visit_follow_chains_of_aliases_orders_and_shared_devices() {
    let users = ["a1", "b2", "c3", "d4", "e5", "f6", "g7", "h8"];
    for seed in 0..ringtail_testkit::scaled(30) {
        let (mut random, mut site) = (ChaCha8Rng::seed_from_u64(seed.into()), TestSite::new("UTC"));
        site.use_link_index(1 << 30);
        for day in 0..24 {
            let [user, former] = [(); 2].map(|()| *users.choose(&mut random).unwrap());
            let visit = view(day * 86_400, random.random_range(0..14));
            let alias = visit
                .clone()
                .named("identify")
                .by_user(user)
                .with_extras(json!({"former_user": key_of(former.as_bytes())}));
            let order = |hit: Hit, is_trusted| {
                hit.named("purchase")
                    .with_revenue("EUR", 9)
                    .with_extras(json!({"order_id": format!("A{day}"), "trusted": is_trusted}))
            };
            let of_server = view(day * 86_400, 100 + day)
                .without_browser()
                .following_user()
                .by_user(user);
            site.send(&match random.random_range(0..10) {
                0 => [visit, alias],
                1..4 => [visit, alias.unverified()],
                4..6 => [order(visit, false), order(of_server, true)],
                6 => [visit.clone(), visit.by_user(user)],
                _ => [
                    order(visit.clone(), false),
                    visit.by_user(user).unverified(),
                ],
            });
            if day < 20 {
                site.checkpoint();
            }
        }
        let reports = |site: &TestSite| {
            let tables = [&[][..], &["time:day", "visit:number"]]
                .map(|by| site.table(in_march(&["users", "buyers"], by, json!([]))));
            let lists =
                users.map(|user| site.analysis(AnalysisKind::Visits, json!({"user_id": user})));
            (
                tables,
                lists,
                [AnalysisKind::Retention, AnalysisKind::Attribution]
                    .map(|kind| site.analysis(kind, json!({}))),
            )
        };
        site.reports.window_bytes = 1;
        let looked_up = reports(&site);
        site.reports = engine(1 << 30);
        assert_eq!(looked_up, reports(&site), "seed {seed}");
    }
}
