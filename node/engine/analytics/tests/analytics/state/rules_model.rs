//! Tests rules against a simple model. Applying a history under rules must give the same state as applying the model's
//! rewritten history without rules, for any arrival order, checkpoints and restarts.

use proptest::prelude::*;
use ringtail_analytics::{
    BotRules, ChannelRule, DefaultAction, Exclusion, ExclusionSubject, PageRewrite, Pattern,
    RuleSet, SettingsRules,
};
use ringtail_proto::{DropReason, UnixMillis, VisitorId, stored::SiteSettings};

use super::support::{
    HOUR, Hit, MONDAY, TestSite, settings,
    traffic::{arrival, arrive_at, hit, with_unique_ids},
};

/// Generates a hit with every field that rules use.
fn rich_hit() -> impl Strategy<Value = Hit> {
    let agent = prop::sample::select(vec!["Firefox", "kiosk/1", "Scraper/2", ""]);
    let dropped = prop_oneof![
        4 => Just(None),
        2 => Just(Some(DropReason::Bot)),
        1 => Just(Some(DropReason::Origin)),
    ];
    let medium = prop::sample::select(vec!["", "email", "cpc"]);
    let user = prop::option::weighted(0.3, prop::sample::select(vec!["jane", "john"]));
    (hit(), agent, dropped, medium, user).prop_map(|(mut hit, agent, dropped, medium, user)| {
        hit.user_agent = agent.to_owned();
        hit.dropped = dropped;
        hit.medium = medium.to_owned();
        hit.channel = ["Direct", "Paid Search"][usize::from(medium == "cpc")].to_owned();
        hit.user_id = user.map(str::to_owned);
        hit
    })
}

/// Selects which rules are enabled.
#[derive(Clone, Copy, Debug)]
struct Plan {
    has_bots: bool,
    counts_unlisted: bool,
    has_channels: bool,
    has_pages: bool,
    has_subjects: bool,
    timeout_minutes: Option<u32>,
    keeps_source: bool,
    from: Option<i64>,
}

fn plan() -> impl Strategy<Value = Plan> {
    let timeout = prop::option::of(prop::sample::select(vec![1_u32, 60, 240]));
    let from = prop::option::weighted(0.3, (0..30_i64).prop_map(|hour| MONDAY + hour * HOUR));
    (any::<[bool; 6]>(), timeout, from).prop_map(|(has, timeout_minutes, from)| Plan {
        has_bots: has[0],
        counts_unlisted: has[1],
        has_channels: has[2],
        has_pages: has[3],
        has_subjects: has[4],
        timeout_minutes,
        keeps_source: has[5],
        from,
    })
}

impl Plan {
    fn rules(self) -> RuleSet {
        let whole = |text: &str| vec![Pattern::whole_or_regex(text)];
        let mut rules = RuleSet {
            from: self.from.map(UnixMillis),
            settings: SettingsRules {
                visit_timeout_minutes: self.timeout_minutes,
                keeps_source: self.keeps_source.then_some(true),
                ..SettingsRules::default()
            },
            ..RuleSet::default()
        };
        if self.has_bots {
            rules.bots = Some(BotRules {
                are: vec![Pattern::substring_or_regex("scraper")],
                are_not: vec![Pattern::substring_or_regex("/^kiosk/")],
                unlisted: [DefaultAction::Keep, DefaultAction::Count]
                    [usize::from(self.counts_unlisted)],
            });
        }
        if self.has_channels {
            let letters = ChannelRule {
                channel: "Letters".to_owned(),
                medium: whole("email"),
                ..ChannelRule::default()
            };
            let search = ChannelRule {
                channel: "Search".to_owned(),
                source: whole("goo*"),
                ..ChannelRule::default()
            };
            rules.channels = vec![letters, search];
        }
        if self.has_pages {
            rules.pages = vec![
                PageRewrite::DropPrefix("/docs".to_owned()),
                PageRewrite::Replace {
                    pattern: "^/([ab])$".to_owned(),
                    with: "/letter/$1".to_owned(),
                },
            ];
        }
        if self.has_subjects {
            let subjects = [
                ExclusionSubject::visitor(VisitorId(3)),
                ExclusionSubject::user("jane", [VisitorId(4), VisitorId(101)]),
            ];
            rules.exclusions = subjects
                .map(|subject| Exclusion {
                    subject,
                    until: None,
                })
                .into();
        }
        rules
    }

    /// Applies the rules to a hit in the simplest possible way.
    fn model(self, hit: &Hit) -> Option<Hit> {
        let mut hit = hit.clone();
        if self.has_subjects && self.is_excluded(&hit) {
            return None;
        }
        if self.from.is_some_and(|from| hit.time < from) {
            return Some(hit);
        }
        if self.has_bots && hit.dropped != Some(DropReason::Origin) {
            hit.dropped = match hit.user_agent.as_str() {
                "kiosk/1" => None,
                "Scraper/2" => Some(DropReason::Bot),
                _ if self.counts_unlisted => None,
                _ => hit.dropped,
            };
        }
        if self.has_channels {
            if hit.medium == "email" {
                hit.channel = "Letters".to_owned();
            } else if hit.source == "Google" {
                hit.channel = "Search".to_owned();
            }
        }
        if self.has_pages {
            hit.page = match hit.page.as_str() {
                "/docs/a" => "/letter/a".to_owned(),
                "/docs/b" => "/letter/b".to_owned(),
                _ => hit.page,
            };
        }
        Some(hit)
    }

    fn is_excluded(self, hit: &Hit) -> bool {
        let is = |visitor: u64| hit.visitor == visitor || hit.previous == visitor;
        match hit.user_id.as_deref() {
            Some("jane") => true,
            Some(_) => is(3),
            None => is(3) || is(4) || is(101),
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: ringtail_testkit::scaled(96), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn state_under_rules_matches_the_model(
        hits in prop::collection::vec(rich_hit(), 1..40),
        arrivals in prop::collection::vec(arrival(), 40),
        other_arrivals in prop::collection::vec(arrival(), 40),
        plan in plan(),
    ) {
        let hits = with_unique_ids(hits);
        let modelled: Vec<Hit> = hits.iter().filter_map(|hit| plan.model(hit)).collect();
        let mut expect = TestSite::with_settings(SiteSettings {
            keeps_source: plan.keeps_source,
            ..settings(plan.timeout_minutes.unwrap_or(30))
        });
        arrive_at(&mut expect, &modelled, &other_arrivals);
        for arrivals in [&arrivals, &other_arrivals] {
            let mut site = TestSite::with_rule_set(&plan.rules());
            site.settings(settings(30));
            arrive_at(&mut site, &hits, arrivals);
            prop_assert_eq!(site.hash(), expect.hash());
            site.checkpoint();
            site.restart();
            prop_assert_eq!(site.hash(), expect.hash());
        }
    }

    #[test]
    fn rules_without_effect_give_byte_identical_rows(
        hits in prop::collection::vec(rich_hit(), 1..40),
        arrivals in prop::collection::vec(arrival(), 40),
    ) {
        let hits = with_unique_ids(hits);
        let idle = RuleSet {
            bots: Some(BotRules::default()),
            pages: vec![PageRewrite::DropPrefix("/nowhere".to_owned())],
            channels: vec![ChannelRule {
                channel: "Nobody".to_owned(),
                source: vec![Pattern::substring_or_regex("nobody")],
                ..ChannelRule::default()
            }],
            exclusions: vec![Exclusion { subject: ExclusionSubject::visitor(VisitorId(9_999)), until: None }],
            ..RuleSet::default()
        };
        let mut plain = TestSite::with_settings(settings(30));
        let verdicts = arrive_at(&mut plain, &hits, &arrivals);
        plain.checkpoint();
        for rules in [RuleSet::default(), idle] {
            let mut site = TestSite::with_rule_set(&rules);
            site.settings(settings(30));
            prop_assert_eq!(&arrive_at(&mut site, &hits, &arrivals), &verdicts);
            site.checkpoint();
            prop_assert_eq!(&site.rows, &plain.rows);
            prop_assert_eq!(site.hash(), plain.hash());
        }
    }
}
