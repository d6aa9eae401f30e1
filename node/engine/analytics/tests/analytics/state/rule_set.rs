//! Tests of rule sets as data: their encoding, their limits and the handling of hostile input.

use proptest::prelude::*;
use ringtail_analytics::{
    BotRules, ChannelRule, CompiledRules, DefaultAction, Exclusion, ExclusionFilter,
    ExclusionSubject, GoalRule, GoalTrigger, PageRewrite, Pattern, RuleSet, RuleSetError,
    SettingsRules, ZoneRule,
};
use ringtail_proto::{UnixMillis, VisitorId};

use super::{
    golden,
    support::{MONDAY, TestSite, view},
};

/// Returns a rule set with every kind of rule.
fn full() -> RuleSet {
    RuleSet {
        from: Some(UnixMillis(MONDAY)),
        bots: Some(BotRules {
            are: vec![Pattern::substring_or_regex("/^curl/")],
            are_not: vec![Pattern::substring_or_regex("kiosk")],
            unlisted: DefaultAction::Count,
        }),
        channels: vec![ChannelRule {
            channel: "Letters".to_owned(),
            source: vec![Pattern::whole_or_regex("news*")],
            medium: vec![Pattern::whole_or_regex("email")],
            referrer_host: vec![Pattern::whole_or_regex("a.example")],
            campaign: vec![Pattern::whole_or_regex("")],
            was: vec![Pattern::whole_or_regex("Direct")],
        }],
        pages: vec![
            PageRewrite::Replace {
                pattern: r"/(\d+)".to_owned(),
                with: "/:$1".to_owned(),
            },
            PageRewrite::LowerCase,
            PageRewrite::DropTrailingSlash,
            PageRewrite::DropPrefix("/app".to_owned()),
            PageRewrite::DropQuery,
        ],
        settings: SettingsRules {
            revision_max: 7,
            is_zone_fixed: false,
            visit_timeout_minutes: Some(45),
            goals: Some(vec![
                GoalRule {
                    id: 1,
                    name: "Sign up".to_owned(),
                    condition: GoalTrigger::EventName("signup".to_owned()),
                },
                GoalRule {
                    id: 2,
                    name: "Docs".to_owned(),
                    condition: GoalTrigger::PagePattern("/docs/**".to_owned()),
                },
            ]),
            zone: Some(ZoneRule {
                name: "Europe/Berlin".to_owned(),
                transitions: vec![(0, 3_600), (1_774_746_000_000, 7_200)],
            }),
            keeps_source: None,
        },
        uses_event_lists: false,
        uses_order_records: false,
        uses_keyed_orders: false,
        keeps_many_values: false,
        exclusions: vec![
            Exclusion {
                subject: ExclusionSubject::visitor(VisitorId(17)),
                until: Some(UnixMillis(MONDAY)),
            },
            Exclusion {
                subject: ExclusionSubject::user("jane", [VisitorId(18), VisitorId(18)]),
                until: None,
            },
        ],
    }
}

#[test]
fn rule_set_round_trips_and_matches_the_golden_file() {
    let bytes = full().encode().unwrap();
    assert_eq!(RuleSet::decode(&bytes).unwrap(), full());
    golden::check("rule_set_v1.bin", &bytes);
    let mut keeping = full();
    keeping.settings.keeps_source = Some(true);
    keeping.uses_event_lists = true;
    let bytes = keeping.encode().unwrap();
    assert_eq!((bytes[0], RuleSet::decode(&bytes)), (2, Ok(keeping)));
    for (uses_keyed_orders, version) in [(false, 4), (true, 5)] {
        let rules = RuleSet {
            uses_order_records: true,
            uses_keyed_orders,
            ..full()
        };
        let bytes = rules.encode().unwrap();
        assert_eq!((bytes[0], RuleSet::decode(&bytes)), (version, Ok(rules)));
    }
    for (uses_order_records, uses_keyed_orders) in [(false, false), (true, false), (true, true)] {
        let rules = RuleSet {
            keeps_many_values: true,
            uses_order_records,
            uses_keyed_orders,
            ..full()
        };
        let bytes = rules.encode().unwrap();
        assert_eq!((bytes[0], RuleSet::decode(&bytes)), (6, Ok(rules)));
    }
    let empty = RuleSet::default().encode().unwrap();
    assert_eq!(RuleSet::decode(&empty).unwrap(), RuleSet::default());
}

#[test]
fn invalid_bytes_are_rejected() {
    let bytes = full().encode().unwrap();
    for end in 0..bytes.len() {
        assert!(RuleSet::decode(&bytes[..end]).is_err(), "{end}");
    }
    let longer = [bytes.as_slice(), &[0]].concat();
    assert!(matches!(
        RuleSet::decode(&longer),
        Err(RuleSetError::Malformed { .. })
    ));
    let newer = RuleSet::decode(&[&[7], &bytes[1..]].concat()).unwrap_err();
    assert_eq!(newer, RuleSetError::Newer { found: 7, known: 6 });
    assert!(CompiledRules::decode(&bytes).unwrap().is_some());
    assert!(
        CompiledRules::decode(&[]).unwrap().is_none(),
        "empty input means no rules"
    );
    assert!(CompiledRules::decode(&bytes[..9]).is_err());
    let large = vec![1; RuleSet::ENCODED_BYTES_MAX + 1];
    assert!(matches!(
        RuleSet::decode(&large),
        Err(RuleSetError::TooLarge { .. })
    ));
}

#[test]
fn encoded_exclusion_does_not_contain_its_subject() {
    let visitor = VisitorId(0x0123_4567_89AB_CDEF);
    let rules = RuleSet {
        exclusions: [
            ExclusionSubject::visitor(visitor),
            ExclusionSubject::user("jane@shop.example", [visitor]),
        ]
        .map(|subject| Exclusion {
            subject,
            until: None,
        })
        .into(),
        ..RuleSet::default()
    };
    let bytes = rules.encode().unwrap();
    let contains = |substring: &[u8]| {
        bytes
            .windows(substring.len())
            .any(|window| window == substring)
    };
    let varint = postcard::to_allocvec(&visitor.0).unwrap();
    assert!(!contains(b"jane"));
    assert!(!contains(&visitor.0.to_le_bytes()) && !contains(&visitor.0.to_be_bytes()));
    assert!(!contains(&varint));
    let ExclusionSubject::Visitor(hash) = ExclusionSubject::visitor(visitor) else {
        panic!("expected a visitor subject");
    };
    assert!(contains(&postcard::to_allocvec(&hash).unwrap()));
}

#[test]
fn repeated_exclusion_keeps_the_latest_end_and_all_linked_visitors() {
    let user = |visitors: &[u64], until: Option<i64>| Exclusion {
        subject: ExclusionSubject::user("jane", visitors.iter().copied().map(VisitorId)),
        until: until.map(UnixMillis),
    };
    let visitor = |visitor: u64, until: i64| Exclusion {
        subject: ExclusionSubject::visitor(VisitorId(visitor)),
        until: Some(UnixMillis(until)),
    };
    let mut rules = RuleSet::default();
    for exclusion in [
        user(&[1, 2], Some(10)),
        visitor(3, 10),
        visitor(3, 5),
        // By now, no event links the user to the first two visitors.
        user(&[], Some(20)),
        user(&[4], Some(15)),
    ] {
        rules.exclude(exclusion);
    }
    assert_eq!(
        rules.exclusions,
        [user(&[1, 2, 4], Some(20)), visitor(3, 10)]
    );
    let filter = ExclusionFilter::new(&rules.exclusions).unwrap();
    for (visitor, previous, user, time, expect) in [
        (1, None, None, 20, true),
        (1, None, None, 21, false),
        (9, Some(2), None, 20, true),
        (1, None, Some("john"), 1, false),
        (9, None, Some("jane"), 20, true),
        (3, None, Some("john"), 10, true),
        (3, None, None, 11, false),
    ] {
        let (visitor_id, previous_id) = (VisitorId(visitor), previous.map(VisitorId));
        let found = filter.contains(visitor_id, previous_id, user, UnixMillis(time));
        assert_eq!(found, expect, "{visitor} {previous:?} {user:?} at {time}");
    }
    rules.exclude(user(&[], None));
    rules.exclude(user(&[], Some(30)));
    assert_eq!(
        rules.exclusions[0],
        user(&[1, 2, 4], None),
        "a permanent exclusion stays permanent"
    );
}

/// Compares two errors. A field of free text only has to contain the expected value.
#[track_caller]
fn assert_same_error(error: &RuleSetError, expect: &RuleSetError) {
    let is_same = match (error, expect) {
        (
            RuleSetError::Pattern { path, message },
            RuleSetError::Pattern {
                path: expected_path,
                message: value,
            },
        ) => path == expected_path && message.contains(value.as_str()),
        (
            RuleSetError::OutOfRange {
                path,
                found,
                allowed,
            },
            RuleSetError::OutOfRange {
                path: expected_path,
                found: value,
                allowed: limit,
            },
        ) => {
            path == expected_path
                && found.ends_with(value.as_str())
                && allowed.contains(limit.as_str())
        }
        _ => error == expect,
    };
    assert!(is_same, "{error:?} differs from {expect:?}");
}

#[test]
fn every_limit_error_names_the_offending_rule() {
    use RuleSetError::{Empty, OutOfRange, TooLong, TooMany};
    let check = |change: &dyn Fn(&mut RuleSet), expect: RuleSetError| {
        let mut rules = full();
        change(&mut rules);
        assert_same_error(&rules.check().unwrap_err(), &expect);
        assert!(rules.encode().is_err());
    };
    let empty = |path: &str| Empty { path: path.into() };
    let too_many = |path: &str, found, max| TooMany {
        path: path.into(),
        found,
        max,
    };
    let too_long = |path: &str, found, max| TooLong {
        path: path.into(),
        found,
        max,
    };
    let bad_pattern = |path: &str, message: &str| RuleSetError::Pattern {
        path: path.into(),
        message: message.into(),
    };
    let out_of_range = |path: &str, found: &str, allowed: &str| OutOfRange {
        path: path.into(),
        found: found.into(),
        allowed: allowed.into(),
    };
    let bots = |are: Vec<Pattern>| {
        move |rules: &mut RuleSet| {
            rules.bots = Some(BotRules {
                are: are.clone(),
                ..BotRules::default()
            });
        }
    };
    let substring = |text: &str| Pattern::Contains(text.to_owned());
    check(
        &bots(vec![substring("x"); 2_001]),
        too_many("bots.are", 2_001, 2_000),
    );
    check(
        &bots(vec![substring("x"), substring("")]),
        empty("bots.are[1]"),
    );
    check(
        &bots(vec![substring(&"x".repeat(1_001))]),
        too_long("bots.are[0]", 1_001, 1_000),
    );
    check(
        &bots(vec![substring("x"), Pattern::Regex("a(b".to_owned())]),
        bad_pattern("bots.are[1]", "unclosed group"),
    );
    check(
        &|rules| rules.channels[0].channel.clear(),
        empty("channels[0].channel"),
    );
    check(
        &|rules| rules.channels[0].medium = vec![substring("x"); 101],
        too_many("channels[0].medium", 101, 100),
    );
    check(
        &|rules| rules.channels = vec![rules.channels[0].clone(); 201],
        too_many("channels", 201, 200),
    );
    check(
        &|rules| rules.pages = vec![PageRewrite::LowerCase; 51],
        too_many("pages", 51, 50),
    );
    let replace = |pattern: &str, with: &str| PageRewrite::Replace {
        pattern: pattern.to_owned(),
        with: with.to_owned(),
    };
    check(
        &|rules| rules.pages[1] = replace("(a)", "$1b"),
        bad_pattern("pages[1].with", "\"1b\""),
    );
    check(
        &|rules| rules.pages[1] = replace("(a)", &"x".repeat(501)),
        too_long("pages[1].with", 501, 500),
    );
    check(
        &|rules| rules.pages[1] = replace("", "x"),
        empty("pages[1].replace"),
    );
    check(
        &|rules| rules.pages[1] = PageRewrite::DropPrefix("/".to_owned()),
        empty("pages[1].drop_prefix"),
    );
    check(
        &|rules| rules.settings.visit_timeout_minutes = Some(0),
        out_of_range("settings.visit_timeout_minutes", "0", "1 to 240"),
    );
    check(
        &|rules| rules.settings.visit_timeout_minutes = Some(241),
        out_of_range("settings.visit_timeout_minutes", "241", "1 to 240"),
    );
    let goals = |change: fn(&mut Vec<GoalRule>)| {
        move |rules: &mut RuleSet| change(rules.settings.goals.as_mut().unwrap())
    };
    check(
        &goals(|goals| goals[1].id = 1),
        out_of_range("settings.goals[1].id", "1", "earlier goal"),
    );
    check(
        &goals(|goals| goals[0].condition = GoalTrigger::PagePattern("thanks".to_owned())),
        bad_pattern("settings.goals[0].page", "\"thanks\""),
    );
    check(
        &goals(|goals| goals[0].condition = GoalTrigger::EventName(String::new())),
        empty("settings.goals[0].event"),
    );
    let zone = |transitions: Vec<(i64, i32)>| {
        move |rules: &mut RuleSet| {
            rules.settings.zone.as_mut().unwrap().transitions = transitions.clone();
        }
    };
    check(&zone(Vec::new()), empty("settings.zone.transitions"));
    check(
        &zone(vec![(1, 0), (1, 3_600)]),
        out_of_range("settings.zone.transitions", "order", "ascending"),
    );
    check(
        &zone(vec![(0, 64_801)]),
        out_of_range("settings.zone.transitions", "64801 s", "18 hours"),
    );
    check(
        &|rules| rules.exclusions = vec![rules.exclusions[0].clone(); 10_001],
        too_many("without", 10_001, 10_000),
    );
}

#[test]
fn oversized_rule_set_is_rejected() {
    let rules = RuleSet {
        exclusions: vec![Exclusion {
            subject: ExclusionSubject::user("jane", (0..40_000).map(VisitorId)),
            until: None,
        }],
        ..RuleSet::default()
    };
    rules.check().unwrap();
    assert!(matches!(rules.encode(), Err(RuleSetError::TooLarge { .. })));
}

#[test]
fn hostile_rewrites_keep_memory_bounded() {
    let doubling = PageRewrite::Replace {
        pattern: "(.*)".to_owned(),
        with: "$1".repeat(250),
    };
    let between = PageRewrite::Replace {
        pattern: "x*".to_owned(),
        with: "y".repeat(500),
    };
    let nested = PageRewrite::Replace {
        pattern: "^(a|a?)+$|(a*)*b|(.*)*c".to_owned(),
        with: "z".to_owned(),
    };
    let rules = RuleSet {
        pages: [doubling, between, nested]
            .into_iter()
            .cycle()
            .take(48)
            .collect(),
        ..RuleSet::default()
    };
    let mut site = TestSite::with_rule_set(&rules);
    let page = format!("/{}", "a".repeat(7_999));
    site.apply(&[view(1, MONDAY, &page)]);
    let bytes = site.state().dictionary_bytes();
    assert!(bytes < 8 * RuleSet::PAGE_BYTES_MAX, "{bytes}");
    assert_eq!(site.total(|cell| cell.pageviews), 1);
}

#[test]
fn maximum_number_of_patterns_compiles() {
    let number = |prefix: &str, number: usize| format!("{prefix} agent number {number}");
    let rules = RuleSet {
        bots: Some(BotRules {
            are: (0..RuleSet::BOT_PATTERNS_MAX)
                .map(|position| Pattern::Contains(number("robot", position)))
                .collect(),
            ..BotRules::default()
        }),
        channels: (0..RuleSet::CHANNELS_MAX)
            .map(|position| ChannelRule {
                channel: "x".to_owned(),
                source: vec![Pattern::Whole(number("*source", position))],
                ..ChannelRule::default()
            })
            .collect(),
        ..RuleSet::default()
    };
    rules.encode().unwrap();
    let mut site = TestSite::with_rule_set(&rules);
    let verdicts = site.apply(&[
        view(1, MONDAY, "/").with_user_agent("A ROBOT AGENT NUMBER 1999 here"),
        view(2, MONDAY, "/").with_user_agent("a robot agent number"),
    ]);
    let codes: Vec<u8> = verdicts.iter().map(|verdict| verdict.code()).collect();
    assert_eq!(codes, [16 + 6, 0]);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: ringtail_testkit::scaled(64), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn decoding_altered_bytes_never_panics(
        position in 0..1_000_usize,
        byte in any::<u8>(),
    ) {
        let mut bytes = full().encode().unwrap();
        let position = position % bytes.len();
        bytes[position] = byte;
        if let Ok(rules) = RuleSet::decode(&bytes) {
            let is_accepted = rules.check().is_ok();
            prop_assert!(!is_accepted || CompiledRules::new(&rules).is_ok());
        }
    }

    #[test]
    fn arbitrary_expressions_never_panic(pattern in "[a-c(){}|*+?\\[\\]\\\\^$0-9.:<>u-]{1,40}") {
        let rules = RuleSet {
            pages: vec![PageRewrite::Replace { pattern: pattern.clone(), with: "$0".to_owned() }],
            ..RuleSet::default()
        };
        if rules.check().is_ok() {
            let mut site = TestSite::with_rule_set(&rules);
            site.apply(&[view(1, MONDAY, "/abc/cab?a=(b)")]);
            // Every match is replaced by itself.
            prop_assert!(site.table(ringtail_analytics::Dimension::Page).contains("\"/abc/cab?a=(b)\""), "{}", pattern);
        }
    }
}
