//! Parsing of user agents: browser, operating system, device class and bot detection.

use std::{
    convert::Infallible,
    sync::{Arc, OnceLock},
};

use quick_cache::sync::Cache;
use ringtail_proto::{ClientInfo, Text};
use ua_parser::{os, user_agent};
use xxhash_rust::xxh3::xxh3_128_with_seed;

pub(crate) mod device;
mod extra;
mod regexes;
mod robots;
mod stated;

pub(crate) use robots::AgentKind;
use robots::Robots;
pub use stated::StatedDevice;

/// The maximum number of bytes stored of a user agent. Real ones are shorter.
const USER_AGENT_BYTES_MAX: usize = 512;
/// The number of user agents cached for all workers together. It is a power of two because the cache rounds up for its
/// shards.
const AGENTS_MAX: usize = 1 << 14;

/// A parsed user agent.
#[derive(Debug)]
pub(crate) struct Agent {
    pub(crate) kind: AgentKind,
    /// A 128-bit hash that represents the user agent in visitor hashes.
    pub(crate) digest: u128,
    /// A 128-bit hash with a secret seed that represents the user agent in caches.
    key: u128,
    client: ClientInfo,
}

/// Parses user agents and caches the results.
pub(crate) struct Agents {
    rules: OnceLock<Rules>,
    seed: u64,
    agents: Cache<u128, Arc<Agent>>,
    clients: Cache<(u128, Text, &'static str), Arc<ClientInfo>>,
}

struct Rules {
    browsers: user_agent::Extractor<'static>,
    systems: os::Extractor<'static>,
    robots: Robots,
}

impl Agents {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            rules: OnceLock::new(),
            seed,
            agents: Cache::new(AGENTS_MAX),
            clients: Cache::new(AGENTS_MAX),
        }
    }

    /// Compiles the rules. This is slow, so it is done before the first request.
    pub(crate) fn warm_up(&self) {
        self.rules.get_or_init(Rules::load);
    }

    /// Returns the parsed form of a user agent.
    pub(crate) fn agent(&self, user_agent: &str) -> Arc<Agent> {
        let digest = xxh3_128_with_seed(user_agent.as_bytes(), self.seed);
        if let Some(cached) = self.agents.get(&digest) {
            return cached;
        }
        let agent = Arc::new(
            self.rules
                .get_or_init(Rules::load)
                .recognise(user_agent, digest),
        );
        self.agents.insert(digest, agent.clone());
        agent
    }

    /// Combines the user agent with a screen class and a language. Equal combinations share one allocation.
    pub(crate) fn client(
        &self,
        agent: &Agent,
        screen: &'static str,
        language: &Text,
    ) -> Arc<ClientInfo> {
        let key = (agent.key, language.clone(), screen);
        let make = || {
            Ok::<_, Infallible>(Arc::new(ClientInfo {
                screen: Text::from_static(screen),
                language: language.clone(),
                ..agent.client.clone()
            }))
        };
        let Ok(client) = self.clients.get_or_insert_with(&key, make);
        client
    }

    #[cfg(test)]
    pub(crate) fn cached_count(&self) -> usize {
        self.agents.len()
    }
}

impl Rules {
    fn load() -> Self {
        let (browsers, systems) = regexes::compile();
        Self {
            browsers,
            systems,
            robots: Robots::load(),
        }
    }

    fn recognise(&self, user_agent: &str, key: u128) -> Agent {
        let truncated = truncate(user_agent, USER_AGENT_BYTES_MAX);
        let browser = self.browsers.extract(truncated);
        let system = self.systems.extract(truncated);
        let browser_version = browser
            .as_ref()
            .map_or_else(String::new, |browser| version(browser.major, browser.minor));
        let os_version = system.as_ref().map_or_else(String::new, |system| {
            version(system.major.as_deref(), system.minor.as_deref())
        });
        let os = system
            .as_ref()
            .map_or("", |system| device::system_name(&system.os));
        Agent {
            kind: self.robots.classify(truncated),
            digest: xxh3_128_with_seed(user_agent.as_bytes(), 0),
            key,
            client: ClientInfo {
                browser: Text::from(
                    browser
                        .as_ref()
                        .map_or("", |browser| device::browser_name(&browser.family)),
                ),
                browser_version: Text::from(browser_version),
                os: Text::from(os),
                os_version: Text::from(os_version),
                device: Text::from_static(device::class(truncated, os)),
                screen: Text::default(),
                language: Text::default(),
                raw_user_agent: Text::from(truncated),
            },
        }
    }
}

/// Formats a version as `12`, `12.3` or an empty string.
fn version(major: Option<&str>, minor: Option<&str>) -> String {
    match (major.unwrap_or_default(), minor.unwrap_or_default()) {
        (major, "") => major.to_owned(),
        (major, minor) => format!("{major}.{minor}"),
    }
}

/// Returns the longest prefix of at most `bytes_max` bytes.
pub(crate) fn truncate(text: &str, bytes_max: usize) -> &str {
    text.get(..text.floor_char_boundary(bytes_max))
        .unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn browsers_systems_and_devices_are_recognised() {
        let agents = Agents::new(1);
        let check = |user_agent: &str, expected: [&str; 5]| {
            let agent = agents.agent(user_agent);
            let parts = &agent.client;
            let found = [
                &parts.browser,
                &parts.browser_version,
                &parts.os,
                &parts.os_version,
                &parts.device,
            ];
            assert_eq!(found.map(|text| text.as_str()), expected, "{user_agent}");
            assert_eq!(agent.kind, AgentKind::Person, "{user_agent}");
        };
        check(
            "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0.0.0 Safari/537.36",
            ["Chrome", "126.0", "Windows", "10", "Desktop"],
        );
        check(
            "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.4 Safari/605.1.15",
            ["Safari", "17.4", "macOS", "10.15", "Desktop"],
        );
        check(
            "Mozilla/5.0 (iPhone; CPU iPhone OS 17_4 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.4 Mobile/15E148 Safari/604.1",
            ["Safari", "17.4", "iOS", "17.4", "Mobile"],
        );
        check(
            "Mozilla/5.0 (iPad; CPU OS 16_6 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/16.6 Mobile/15E148 Safari/604.1",
            ["Safari", "16.6", "iOS", "16.6", "Tablet"],
        );
        check(
            "Mozilla/5.0 (Linux; Android 14; Pixel 8) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0.0.0 Mobile Safari/537.36",
            ["Chrome", "126.0", "Android", "14", "Mobile"],
        );
        check(
            "Mozilla/5.0 (Linux; Android 13; SM-X700) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0.0.0 Safari/537.36",
            ["Chrome", "126.0", "Android", "13", "Tablet"],
        );
        check(
            "Mozilla/5.0 (X11; Ubuntu; Linux x86_64; rv:127.0) Gecko/20100101 Firefox/127.0",
            ["Firefox", "127.0", "Ubuntu", "", "Desktop"],
        );
        check(
            "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0.0.0 Safari/537.36 Edg/126.0.0.0",
            ["Edge", "126.0", "Windows", "10", "Desktop"],
        );
        check(
            "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/124.0.0.0 Mobile Safari/537.36 (Ecosia android@124.0.6367.219)",
            ["Ecosia", "124.0", "Android", "10", "Mobile"],
        );
        check(
            "Mozilla/5.0 (Linux; Android 14; Pixel 8; wv) AppleWebKit/537.36 (KHTML, like Gecko) Version/4.0 Chrome/131.0.6778.104 Mobile Safari/537.36 com.shop.android/4.72.1",
            ["Chrome Mobile WebView", "131.0", "Android", "14", "Mobile"],
        );
        check(
            "Mozilla/5.0 (Linux; Android 7.0; M bot 60) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/100.0.4896.127 Mobile Safari/537.36",
            ["Chrome", "100.0", "Android", "7.0", "Mobile"],
        );
        check(
            "Mozilla/5.0 (Linux; Android 11; CUBOT KINGKONG 5) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/100.0.4896.127 Mobile Safari/537.36",
            ["Chrome", "100.0", "Android", "11", "Mobile"],
        );
        check(
            "Mozilla/4.0 (compatible; MSIE 8.0; Windows NT 6.1; Trident/4.0; Tablet PC 2.0)",
            ["IE", "8.0", "Windows", "7", "Desktop"],
        );
        check("something never heard of", ["", "", "", "", ""]);
    }

    #[test]
    fn robots_and_empty_user_agents_are_bots() {
        let agents = Agents::new(1);
        for robot in [
            "",
            " ",
            "curl/8.5.0",
            "Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)",
            "Mozilla/5.0 AppleWebKit/537.36 (KHTML, like Gecko; compatible; GPTBot/1.2; +https://openai.com/gptbot)",
        ] {
            assert_ne!(agents.agent(robot).kind, AgentKind::Person, "{robot}");
        }
    }

    #[test]
    fn equal_agents_share_one_client_and_caches_are_bounded() {
        let agents = Agents::new(1);
        let language = Text::from("de-DE");
        let agent =
            agents.agent("Mozilla/5.0 (X11; Linux x86_64; rv:127.0) Gecko/20100101 Firefox/127.0");
        let first = agents.client(&agent, "Desktop", &language);
        let second = agents.client(&agent, "Desktop", &language);
        assert!(Arc::ptr_eq(&first, &second));
        assert!(!Arc::ptr_eq(
            &first,
            &agents.client(&agent, "Mobile", &language)
        ));
        for number in 0..AGENTS_MAX + 2_000 {
            agents.agents.insert(number as u128, agent.clone());
        }
        assert!(agents.cached_count() <= AGENTS_MAX);
    }

    #[test]
    fn overlong_user_agent_is_truncated() {
        let agents = Agents::new(1);
        let agent = agents.agent(&"ü".repeat(100_000));
        assert_eq!(agent.client.raw_user_agent.len(), USER_AGENT_BYTES_MAX);
    }
}
