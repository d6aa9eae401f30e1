//! Tests the effect of each kind of rule on reports.

use bytes::Bytes;
use ringtail_analytics::{
    BotRules, ChannelRule, DefaultAction, Dimension, Exclusion, ExclusionSubject, GoalRule,
    GoalTrigger, PageRewrite, Pattern, RuleSet, SettingsRules, ZoneRule,
};
use ringtail_proto::{DropReason, UnixMillis, Verdict, VisitorId, stored::ImportMark};

use super::support::{HOUR, Hit, MINUTE, MONDAY, TestSite, custom, settings, view};

const KIOSK: &str = "Mozilla/5.0 Kiosk-Browser/2.1 (robot arm)";
const SCRAPER: &str = "Quiet-Scraper/1.0";
const BOT: Verdict = Verdict::Dropped(DropReason::Bot);

fn bots(are: &[&str], are_not: &[&str], default_action: DefaultAction) -> RuleSet {
    let patterns = |texts: &[&str]| {
        texts
            .iter()
            .map(|text| Pattern::substring_or_regex(text))
            .collect()
    };
    RuleSet {
        bots: Some(BotRules {
            are: patterns(are),
            are_not: patterns(are_not),
            unlisted: default_action,
        }),
        ..RuleSet::default()
    }
}

/// Returns the sorted values of an event dimension.
fn values(site: &TestSite, dimension: Dimension) -> Vec<String> {
    let mut values: Vec<String> = site
        .hours()
        .into_iter()
        .filter_map(|hour| site.hour(hour, dimension))
        .flat_map(|table| {
            let cells = table.cells().iter();
            cells
                .map(|(value, _)| value.to_string())
                .collect::<Vec<_>>()
        })
        .collect();
    values.sort();
    values.dedup();
    values
}

/// Returns visits from kiosks and scrapers as live collection would have stored them. With `misclassifies_kiosks`,
/// kiosks are dropped as bots.
fn history(misclassifies_kiosks: bool) -> Vec<Hit> {
    let mut hits = Vec::new();
    for visitor in 1..=6 {
        for step in 0..3 {
            let time = MONDAY + visitor as i64 * 5 * MINUTE + step * MINUTE;
            let hit = view(visitor, time, ["/", "/docs/a", "/thanks"][step as usize]);
            hits.push(match (visitor % 3, misclassifies_kiosks) {
                (0, true) => hit.with_user_agent(KIOSK).dropped(DropReason::Bot),
                (0, false) => hit.with_user_agent(KIOSK),
                (1, _) => hit.with_user_agent(SCRAPER).dropped(DropReason::Bot),
                _ => hit,
            });
        }
    }
    hits
}

#[test]
fn a_bot_rule_that_dropped_real_visitors_is_repaired() {
    let rules = bots(&[], &["kiosk-browser"], DefaultAction::Keep);
    let mut wrong = TestSite::with_settings(settings(30));
    wrong.apply(&history(true));
    let mut repaired = TestSite::with_rule_set(&rules);
    let mut right = TestSite::new();
    for site in [&mut repaired, &mut right] {
        site.settings(settings(30));
    }
    let verdicts = repaired.apply(&history(true));
    assert_eq!(verdicts, right.apply(&history(false)));
    assert_eq!(repaired.total(|cell| cell.pageviews), 12);
    assert_eq!(wrong.total(|cell| cell.pageviews), 6);
    for site in [&mut repaired, &mut right] {
        site.apply(&[view(9, MONDAY + 30 * HOUR, "/")]);
        site.checkpoint();
        site.restart();
    }
    assert_eq!(repaired.hash(), right.hash());
    assert_ne!(repaired.hash(), wrong.hash());
    assert_eq!(repaired.rows, right.rows, "the rows are byte-identical");
}

#[test]
fn level_5_rule_gives_old_events_the_same_state_as_listed_ones() {
    let hits = [
        view(1, MONDAY, "/").with_revenue(2_500_000, "EUR"),
        view(1, MONDAY + MINUTE, "/docs/a").with_property("plan", "pro"),
        custom(2, MONDAY + HOUR, "signup"),
        view(9, MONDAY + 30 * HOUR, "/"),
    ];
    let old = hits.clone().map(Hit::before_event_lists);
    let rules = RuleSet {
        uses_event_lists: true,
        ..RuleSet::default()
    };
    let mut backfilled = TestSite::with_rule_set(&rules);
    let mut right = TestSite::new();
    backfilled.apply(&old[..2]);
    backfilled.checkpoint();
    backfilled.restart();
    backfilled.apply(&old[2..]);
    right.apply(&hits);
    for site in [&mut backfilled, &mut right] {
        site.checkpoint();
    }
    assert_eq!(backfilled.hash(), right.hash());
    let mut before = TestSite::new();
    before.apply(&old);
    before.checkpoint();
    assert_ne!(before.hash(), right.hash());
}

#[test]
fn counted_bot_is_dropped_and_other_drop_reasons_stay() {
    let hits = [
        view(1, MONDAY, "/").with_user_agent(SCRAPER),
        view(2, MONDAY, "/")
            .with_user_agent(SCRAPER)
            .dropped(DropReason::Origin),
        view(3, MONDAY, "/").with_user_agent(""),
        view(4, MONDAY, "/")
            .with_user_agent("curl/8.0")
            .dropped(DropReason::Bot),
        view(5, MONDAY, "/")
            .with_user_agent(KIOSK)
            .dropped(DropReason::Bot),
    ];
    let origin = Verdict::Dropped(DropReason::Origin);
    let check = |rules: RuleSet, expect: [Verdict; 5]| {
        assert_eq!(
            TestSite::with_rule_set(&rules).apply(&hits),
            expect,
            "{rules:?}"
        );
    };
    let counted = Verdict::Accepted;
    check(
        bots(&["scraper"], &["kiosk"], DefaultAction::Keep),
        [BOT, origin, counted, BOT, counted],
    );
    check(
        bots(&["/^$/", "/^curl\\b/"], &[], DefaultAction::Count),
        [counted, origin, BOT, BOT, counted],
    );
    check(
        bots(&["robot arm"], &["kiosk"], DefaultAction::Keep),
        [counted, origin, counted, BOT, counted],
    );
    check(
        bots(&["r"], &["er/"], DefaultAction::Keep),
        [counted, origin, counted, BOT, counted],
    );
}

#[test]
fn first_matching_channel_rule_sets_the_channel() {
    let whole = |texts: &[&str]| {
        texts
            .iter()
            .map(|text| Pattern::whole_or_regex(text))
            .collect()
    };
    let rules = RuleSet {
        channels: vec![
            ChannelRule {
                channel: "Letters".to_owned(),
                medium: whole(&["email", "e-mail"]),
                ..ChannelRule::default()
            },
            ChannelRule {
                channel: "Partners".to_owned(),
                referrer_host: whole(&["*.partner.example", "partner.example"]),
                source: whole(&["/^p/", "x"]),
                ..ChannelRule::default()
            },
            ChannelRule {
                channel: "Search".to_owned(),
                was: whole(&["organic search"]),
                campaign: whole(&[""]),
                ..ChannelRule::default()
            },
        ],
        ..RuleSet::default()
    };
    let mut next = 0;
    let mut hit = |source: &str, medium: &str, referrer: &str, channel: &str| {
        next += 1;
        let mut hit = view(next, MONDAY, "/").via(source);
        hit.medium = medium.to_owned();
        hit.referrer = referrer.to_owned();
        hit.channel = channel.to_owned();
        hit
    };
    for (hit, expect) in [
        (hit("p", "EMAIL", "partner.example/a", "x"), "Letters"),
        (hit("p", "", "shop.partner.example/a", "x"), "Partners"),
        (hit("q", "", "shop.partner.example/a", "x"), "x"),
        (hit("p", "", "partner.example.org", "x"), "x"),
        (hit("", "", "", "Organic Search"), "Search"),
        (hit("", "", "", "Direct"), "Direct"),
    ] {
        let mut site = TestSite::with_rule_set(&rules);
        site.apply(std::slice::from_ref(&hit));
        assert_eq!(values(&site, Dimension::Channel), [expect], "{hit:?}");
    }
}

#[test]
fn pages_are_rewritten_in_order() {
    let replace = |pattern: &str, with: &str| PageRewrite::Replace {
        pattern: pattern.to_owned(),
        with: with.to_owned(),
    };
    let check = |pages: &[PageRewrite], page: &str, expect: &str| {
        let rules = RuleSet {
            pages: pages.to_vec(),
            ..RuleSet::default()
        };
        let mut site = TestSite::with_rule_set(&rules);
        site.apply(&[view(1, MONDAY, page)]);
        let found = values(&site, Dimension::Page);
        assert_eq!(found, [expect], "{page} under {pages:?}");
        assert_eq!(values(&site, Dimension::EntryPage), found);
    };
    let ids = replace(r"/(\d+|[0-9a-f]{8,})(?<end>/|$)", "/:id${end}");
    check(
        std::slice::from_ref(&ids),
        "/user/42/edit",
        "/user/:id/edit",
    );
    check(
        std::slice::from_ref(&ids),
        "/order/deadbeef01",
        "/order/:id",
    );
    check(std::slice::from_ref(&ids), "/v2/user", "/v2/user");
    check(
        &[replace("^/(..)/(.*)$", "/$2?lang=$1")],
        "/de/a",
        "/a?lang=de",
    );
    check(&[replace("x", "$$")], "/axbx", "/a$b$");
    check(&[replace("^.*$", "")], "/gone", "/");
    check(&[replace("b*", "-")], "/abc", "-/-a-c-");
    check(&[PageRewrite::LowerCase], "/A/B?Q=C", "/a/b?q=c");
    check(&[PageRewrite::DropTrailingSlash], "/a//?q=1", "/a?q=1");
    check(&[PageRewrite::DropTrailingSlash], "/", "/");
    check(&[PageRewrite::DropTrailingSlash], "/?q=/", "/?q=/");
    check(&[PageRewrite::DropQuery], "/a?q=1#x", "/a");
    check(&[PageRewrite::DropQuery], "/#/cart", "/");
    check(&[PageRewrite::Decode], "/caf%C3%A9?q=a+b", "/café?q=a b");
    check(&[PageRewrite::Decode], "/a%2Fb", "/a%2Fb");
    let app = PageRewrite::DropPrefix("/app/".to_owned());
    check(std::slice::from_ref(&app), "/app/a", "/a");
    check(std::slice::from_ref(&app), "/app?x=1", "/?x=1");
    check(std::slice::from_ref(&app), "/apple", "/apple");
    check(
        &[PageRewrite::LowerCase, app.clone(), ids],
        "/APP/7/",
        "/:id/",
    );
    // A rewrite that would split a multi-byte character is skipped.
    check(&[replace("(?s-u:\\xC3)", "")], "/ü", "/ü");
    check(&[replace("ü", "ue")], "/grün", "/gruen");
    let long = format!("/{}", "ü".repeat(1_000));
    let grown = format!("/{}", "ü-ü".repeat(1_000));
    let mut truncated = grown.clone();
    truncated.truncate(truncated.floor_char_boundary(RuleSet::PAGE_BYTES_MAX));
    check(&[replace("(ü)", "$1-$1")], &long, &truncated);
}

#[test]
fn goals_match_rewritten_pages_and_apply_to_all_history() {
    let goal = |id: u64, condition: GoalTrigger| GoalRule {
        id,
        name: format!("goal {id}"),
        condition,
    };
    let rules = RuleSet {
        pages: vec![PageRewrite::LowerCase],
        settings: SettingsRules {
            goals: Some(vec![
                goal(5, GoalTrigger::PagePattern("/thanks/*".to_owned())),
                goal(6, GoalTrigger::EventName("bought".to_owned())),
            ]),
            ..SettingsRules::default()
        },
        ..RuleSet::default()
    };
    let mut site = TestSite::with_rule_set(&rules);
    // The goals also apply before the first settings command.
    site.apply(&[
        view(1, MONDAY, "/Thanks/A"),
        custom(1, MONDAY + 1, "bought"),
    ]);
    let mut command = settings(30);
    for goal in &mut command.goals {
        goal.since_ms = MONDAY + 100 * HOUR;
    }
    site.settings(command);
    site.apply(&[
        view(2, MONDAY + 2 * MINUTE, "/THANKS/b"),
        custom(2, MONDAY + 3 * MINUTE, "signup"),
    ]);
    assert_eq!(values(&site, Dimension::Goal), ["5", "6"]);
}

#[test]
fn settings_are_replaced_up_to_a_revision() {
    let rules = RuleSet {
        settings: SettingsRules {
            revision_max: 1,
            visit_timeout_minutes: Some(5),
            ..SettingsRules::default()
        },
        ..RuleSet::default()
    };
    let mut site = TestSite::with_rule_set(&rules);
    let timeout = |site: &TestSite| site.state().view().settings().visit_timeout_ms / MINUTE;
    assert_eq!(timeout(&site), 5);
    site.settings(settings(30));
    assert_eq!(timeout(&site), 5);
    site.apply(&[view(1, MONDAY, "/"), view(1, MONDAY + 10 * MINUTE, "/")]);
    assert_eq!(site.total(|cell| cell.visits), 2);
    let mut later = settings(60);
    later.revision = 2;
    site.settings(later);
    assert_eq!(timeout(&site), 60);
}

#[test]
fn the_zone_can_change_although_the_site_has_events() {
    let rules = RuleSet {
        settings: SettingsRules {
            zone: Some(ZoneRule {
                name: "Asia/Kolkata".to_owned(),
                transitions: vec![(0, 19_800)],
            }),
            ..SettingsRules::default()
        },
        ..RuleSet::default()
    };
    let mut site = TestSite::with_rule_set(&rules);
    site.apply(&[view(1, MONDAY + 45 * MINUTE, "/")]);
    site.settings(settings(30));
    site.apply(&[view(1, MONDAY + 50 * MINUTE, "/")]);
    let view = site.state().view();
    assert_eq!(view.zone().name(), "Asia/Kolkata");
    let hours: Vec<i64> = site.hours().iter().map(|hour| hour.0 - MONDAY).collect();
    assert_eq!(hours, [30 * MINUTE]);
    let mut restarted = site.clone();
    restarted.checkpoint();
    restarted.restart();
    assert_eq!(restarted.hash(), site.hash());
    assert_eq!(
        TestSite::with_rule_set(&rules).state().view().zone().name(),
        "Asia/Kolkata"
    );
}

#[test]
fn excluded_subject_leaves_no_trace() {
    let exclusion = |subject: ExclusionSubject, until: Option<i64>| Exclusion {
        subject,
        until: until.map(UnixMillis),
    };
    let rules = RuleSet {
        exclusions: vec![
            exclusion(ExclusionSubject::visitor(VisitorId(1)), None),
            exclusion(ExclusionSubject::visitor(VisitorId(2)), Some(MONDAY + HOUR)),
            exclusion(ExclusionSubject::user("jane", [VisitorId(3)]), None),
        ],
        ..RuleSet::default()
    };
    let excluded = [
        view(1, MONDAY, "/1"),
        view(10, MONDAY, "/1 the day after").with_previous_visitor(1),
        view(1, MONDAY + 1, "/1").dropped(DropReason::Bot),
        view(2, MONDAY + HOUR, "/2"),
        view(3, MONDAY, "/3"),
        view(4, MONDAY, "/4").with_user_id("jane"),
    ];
    let kept = [
        view(2, MONDAY + HOUR + 1, "/2"),
        view(3, MONDAY, "/3 on a shared device").with_user_id("john"),
        view(4, MONDAY + 1, "/4"),
        view(5, MONDAY, "/5").with_user_id("Jane"),
        view(6, MONDAY, "/6").dropped(DropReason::Bot),
    ];
    let mut all: Vec<Hit> = Vec::new();
    for (position, hit) in excluded.iter().enumerate() {
        all.push(hit.clone());
        all.extend(kept.get(position).cloned());
    }
    let mut site = TestSite::with_rule_set(&rules);
    let mut never = TestSite::new();
    for site in [&mut site, &mut never] {
        site.settings(settings(30));
        site.apply_at(MONDAY, &[]);
    }
    let erased = Verdict::Dropped(DropReason::Erased);
    let counted = Verdict::Accepted;
    assert_eq!(
        site.apply_at(MONDAY + HOUR, &all),
        [
            erased, counted, erased, counted, erased, counted, erased, counted, erased, BOT, erased
        ]
    );
    never.apply_at(MONDAY + HOUR, &kept);
    site.checkpoint();
    never.checkpoint();
    assert_eq!(site.hash(), never.hash());
    assert_eq!(site.rows, never.rows, "the rows are byte-identical");
}

#[test]
fn import_progress_includes_the_lines_of_excluded_subjects() {
    let rules = RuleSet {
        exclusions: vec![Exclusion {
            subject: ExclusionSubject::visitor(VisitorId(2)),
            until: None,
        }],
        ..RuleSet::default()
    };
    let erased = Verdict::Dropped(DropReason::Erased);
    let import = |site: &mut TestSite, first: u64, last: u64, lines: Vec<u32>| {
        let hits: Vec<Hit> = (first..=last)
            .map(|line| view(1 + line % 2, MONDAY - 400 * 24 * HOUR + line as i64, "/"))
            .collect();
        let mark = ImportMark {
            source: Bytes::from_static(b"access.log"),
            first_line: first,
            last_line: last,
            prefix_hash: Bytes::from(vec![last as u8; 32]),
            lines,
            names_lines: false,
        };
        site.apply_marked(MONDAY, &hits, Some(mark))
    };
    let mut site = TestSite::with_rule_set(&rules);
    let verdicts = import(&mut site, 1, 4, vec![0, 1, 2, 3]);
    assert_eq!(verdicts, [erased, Verdict::Late, erased, Verdict::Late]);
    let progress = site.state().view().import(b"access.log").cloned().unwrap();
    assert_eq!(progress.last_line, 4);
    let verdicts = import(&mut site, 3, 6, vec![0, 1, 2, 3]);
    assert_eq!(
        verdicts,
        [erased, Verdict::Duplicate, erased, Verdict::Late]
    );
    site.checkpoint();
    assert_eq!(site.total(|cell| cell.pageviews), 3);
    // The only invalid line belongs to the excluded subject. The mark is still rejected, so no events count.
    let rejected = Verdict::Dropped(DropReason::Malformed);
    assert_eq!(import(&mut site, 7, 8, vec![9, 1]), [rejected; 2]);
    assert_eq!(import(&mut site, 7, 8, vec![0, 1]), [erased, Verdict::Late]);
}

#[test]
fn event_rules_apply_from_their_start_time() {
    let rules = RuleSet {
        from: Some(UnixMillis(MONDAY + HOUR)),
        pages: vec![PageRewrite::LowerCase],
        ..bots(&[SCRAPER], &[], DefaultAction::Keep)
    };
    let mut site = TestSite::with_rule_set(&rules);
    let verdicts = site.apply_at(
        MONDAY + HOUR,
        &[
            view(1, MONDAY + HOUR - 1, "/Before"),
            view(1, MONDAY + HOUR, "/After"),
            view(2, MONDAY + HOUR - 1, "/Robot").with_user_agent(SCRAPER),
            view(2, MONDAY + HOUR, "/Robot").with_user_agent(SCRAPER),
            // An event without its own time gets the leader timestamp.
            view(3, 0, "/Now"),
        ],
    );
    let counted = Verdict::Accepted;
    assert_eq!(verdicts, [counted, counted, counted, BOT, counted]);
    let pages = values(&site, Dimension::Page);
    assert_eq!(pages, ["/Before", "/Robot", "/after", "/now"]);
}
