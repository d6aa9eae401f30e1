//! Bot detection based on the crawler list.

use aho_corasick::{AhoCorasick, AhoCorasickKind};
use regex::RegexSet;
use serde::Deserialize;

use super::extra::ExtraAgents;

const CRAWLERS: &str = include_str!("../../data/crawlers/crawler-user-agents.json");

/// Patterns in the list that match real visitors and are therefore excluded.
const FALSE_POSITIVES: &[&str] = &[
    // An Android 15 build number that many phones send.
    r"AP3A\.240617\.008",
    // Facebook's in-app browser.
    "MetaIAB Facebook",
];

/// Words that show that a pattern matches a bot rather than an app.
const ROBOT_WORDS: &[&str] = &[
    "bot",
    "crawl",
    "fetch",
    "headless",
    "index",
    "monitor",
    "phantomjs",
    "preview",
    "scan",
    "spider",
];

/// The kind of client that a user agent identifies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AgentKind {
    Person,
    /// A program that sends requests with its library's name or without a user agent.
    Program,
    Robot,
}

/// The compiled crawler list. Patterns without metacharacters are searched for in a single pass.
pub(super) struct Robots {
    literals: AhoCorasick,
    literal_kinds: Vec<PatternKind>,
    expressions: RegexSet,
    expression_kinds: Vec<PatternKind>,
    extra: ExtraAgents,
}

/// The classification of a pattern.
#[derive(Clone, Copy)]
struct PatternKind {
    is_program: bool,
    /// False for names that no known bot appends to a browser's user agent. A messenger uses one name for its link
    /// previews and its in-app browser, but previews send the name alone.
    applies_to_browsers: bool,
}

#[derive(Deserialize)]
struct Crawler {
    pattern: String,
    #[serde(default)]
    instances: Vec<String>,
    #[serde(default)]
    tags: Vec<String>,
}

impl Robots {
    pub(super) fn load() -> Self {
        let invariant = "the crawler list is compiled in and tested";
        let mut crawlers: Vec<Crawler> = serde_json::from_str(CRAWLERS).expect(invariant);
        crawlers.retain(|crawler| !FALSE_POSITIVES.contains(&crawler.pattern.as_str()));
        let (literals, expressions): (Vec<_>, Vec<_>) = crawlers
            .into_iter()
            .partition(|crawler| as_literal(&crawler.pattern).is_some());
        let kinds = |crawlers: &[Crawler]| crawlers.iter().map(Crawler::kind).collect();
        let texts = literals
            .iter()
            .filter_map(|crawler| as_literal(&crawler.pattern));
        Self {
            literal_kinds: kinds(&literals),
            expression_kinds: kinds(&expressions),
            // A full DFA of all literals would take megabytes, and the result is cached anyway.
            literals: AhoCorasick::builder()
                .kind(Some(AhoCorasickKind::ContiguousNFA))
                .build(texts)
                .expect(invariant),
            expressions: RegexSet::new(expressions.iter().map(|crawler| &crawler.pattern))
                .expect(invariant),
            extra: ExtraAgents::load(),
        }
    }

    /// Classifies a user agent.
    pub(super) fn classify(&self, user_agent: &str) -> AgentKind {
        if user_agent.trim().is_empty() {
            return AgentKind::Program;
        }
        let literals = self.literals.find_overlapping_iter(user_agent);
        let literals =
            literals.filter_map(|found| self.literal_kinds.get(found.pattern().as_usize()));
        let expressions = self.expressions.matches(user_agent);
        let expressions = expressions.iter();
        let expressions = expressions.filter_map(|found| self.expression_kinds.get(found));
        let is_browser = is_browser_agent(user_agent);
        let found = literals.chain(expressions);
        let found = found.filter(|kind| kind.applies_to_browsers || !is_browser);
        let is_program = found.map(|kind| kind.is_program);
        match is_program.reduce(|all, is_program| all && is_program) {
            None => self.extra.classify(user_agent),
            Some(true) => AgentKind::Program,
            Some(false) => AgentKind::Robot,
        }
    }
}

impl Crawler {
    fn kind(&self) -> PatternKind {
        let pattern = self.pattern.to_lowercase();
        PatternKind {
            // WordPress uses its own user agent for requests that its plugins send.
            is_program: self.tags.iter().any(|tag| tag == "http-library")
                || self.pattern.starts_with("WordPress"),
            applies_to_browsers: ROBOT_WORDS.iter().any(|word| pattern.contains(word))
                || self
                    .instances
                    .iter()
                    .any(|instance| is_browser_agent(instance)),
        }
    }
}

/// Returns true for a full browser user agent, with or without an app's suffix. Bots that imitate one usually identify
/// themselves.
fn is_browser_agent(user_agent: &str) -> bool {
    user_agent.starts_with("Mozilla/5.0 (")
        && user_agent.contains(" AppleWebKit/")
        && !["compatible;", "http:", "https:"]
            .iter()
            .any(|needle| user_agent.contains(needle))
}

/// Returns the literal text of a pattern that has no metacharacters.
fn as_literal(pattern: &str) -> Option<String> {
    let mut literal = String::with_capacity(pattern.len());
    let mut letters = pattern.chars();
    while let Some(letter) = letters.next() {
        match letter {
            // Escaped punctuation is literal; an escaped letter or digit is a character class.
            '\\' => literal.push(
                letters
                    .next()
                    .filter(|next| !next.is_ascii_alphanumeric())?,
            ),
            '^' | '$' | '.' | '|' | '?' | '*' | '+' | '(' | ')' | '[' | ']' | '{' | '}' => {
                return None;
            }
            _ => literal.push(letter),
        }
    }
    (!literal.is_empty()).then_some(literal)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::agents::{USER_AGENT_BYTES_MAX, truncate};

    const ANDROID: &str = "Mozilla/5.0 (Linux; Android 14; SM-A546B Build/UP1A.231005.007; wv) AppleWebKit/537.36 (KHTML, like Gecko) Version/4.0 Chrome/126.0.6478.122 Mobile Safari/537.36";
    const IPHONE: &str = "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Mobile/15E148";

    #[test]
    fn every_instance_of_every_known_crawler_is_a_robot() {
        let robots = Robots::load();
        let mut crawlers: Vec<Crawler> = serde_json::from_str(CRAWLERS).unwrap();
        assert!(crawlers.len() > 1_000);
        let known = crawlers.len();
        crawlers.retain(|crawler| !FALSE_POSITIVES.contains(&crawler.pattern.as_str()));
        assert_eq!(
            crawlers.len(),
            known - FALSE_POSITIVES.len(),
            "an excluded pattern is no longer in the list"
        );
        let missed: Vec<_> = crawlers
            .iter()
            .flat_map(|crawler| &crawler.instances)
            // A user agent that is truncated to 512 bytes may lose the bot's name.
            .filter(|instance| {
                instance.len() <= USER_AGENT_BYTES_MAX
                    && robots.classify(truncate(instance, USER_AGENT_BYTES_MAX))
                        == AgentKind::Person
            })
            .collect();
        assert_eq!(missed, Vec::<&String>::new());
    }

    #[test]
    fn in_app_browser_is_a_person() {
        let robots = Robots::load();
        for app in [
            "WhatsApp/2.24.13.77",
            "Viber/22.8.0.1",
            "Telegram-Android/10.14.5 (Samsung SM-A546B; Android 14; SDK 34; AVERAGE)",
            "Line/14.9.0/IAB",
            "MicroMessenger/8.0.50.2701(0x28003253) WeChat/arm64 Weixin NetType/WIFI Language/en",
            "Signal-Android/7.9.6",
            "Slack/24.06.20.0",
            "KAKAOTALK/10.8.3 (INAPP)",
            "Instagram 336.0.0.35.90 Android",
            "[FB_IAB/FB4A;FBAV/471.0.0.61.79;]",
            "MetaIAB Facebook",
            "Snapchat/12.96.0.38",
            "Bluesky/1.87",
            "Mastodon",
            "Tumblr/35.7",
            "Notion/0.6",
        ] {
            for browser in [ANDROID, IPHONE] {
                let agent = format!("{browser} {app}");
                assert_eq!(robots.classify(&agent), AgentKind::Person, "{agent}");
            }
        }
        let desktop = "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/537.36 (KHTML, like Gecko) Slack/4.38.125 Chrome/124.0.6367.207 Electron/30.0.9 Safari/537.36 Sonic Slack_SSB/4.38.125";
        assert_eq!(robots.classify(desktop), AgentKind::Person);
    }

    #[test]
    fn previews_of_links_are_robots() {
        let robots = Robots::load();
        for preview in [
            "WhatsApp/2.24.13.77 A",
            "WhatsApp",
            "Viber",
            "TelegramBot (like TwitterBot)",
            "Slackbot-LinkExpanding 1.0 (+https://api.slack.com/robots)",
            "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_11_1) AppleWebKit/601.2.4 (KHTML, like Gecko) Version/9.0.1 Safari/601.2.4 facebookexternalhit/1.1 Facebot Twitterbot/1.0",
            "http.rb/5.1.1 (Mastodon/4.2.9; +https://social.example/)",
        ] {
            assert_eq!(robots.classify(preview), AgentKind::Robot, "{preview}");
        }
    }

    #[test]
    fn programs_are_distinguished_from_crawlers() {
        let robots = Robots::load();
        let check = |agent: &str, expected: AgentKind| {
            assert_eq!(robots.classify(agent), expected, "{agent}");
        };
        check("okhttp/4.12.0", AgentKind::Program);
        check("python-requests/2.32.3", AgentKind::Program);
        check("WordPress/6.8; https://shop.example", AgentKind::Program);
        check("", AgentKind::Program);
        check("Googlebot/2.1 okhttp/4.12.0", AgentKind::Robot);
        let phantom = "Mozilla/5.0 (Unknown; Linux) AppleWebKit/534.34 (KHTML, like Gecko) PhantomJS/1.9.2 Safari/534.34";
        check(phantom, AgentKind::Robot);
        check(&format!("{ANDROID} okhttp/4.12.0"), AgentKind::Person);
    }

    #[test]
    fn phones_with_unusual_names_are_people() {
        let robots = Robots::load();
        for phone in [
            "M bot 60",
            "CUBOT_NOTE_S",
            "CUBOT KINGKONG 9",
            "X325–Locked to Life Wireless Build/KOT49H",
            "Zoë’s phone",
            "手机 Pro",
            "CPH2557 Build/AP3A.240617.008; wv",
        ] {
            let agent = ANDROID.replace("SM-A546B Build/UP1A.231005.007; wv", phone);
            assert_eq!(robots.classify(&agent), AgentKind::Person, "{agent}");
        }
    }
}
