//! The names and kinds of traffic sources.

use std::sync::OnceLock;

use hashbrown::HashMap;

use crate::{site_rules::without_www, spammers::Spammers};

const SOURCES: &str = include_str!("../data/referrers/sources.txt");

/// The kind of a traffic source, which determines the channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SourceKind {
    AiAssistant,
    Search,
    Shopping,
    Video,
    Social,
    Email,
    PaidNetwork,
    Other,
}

impl SourceKind {
    /// Parses a kind as it is written in the list.
    fn from_word(word: &str) -> Self {
        match word {
            "ai" => Self::AiAssistant,
            "search" => Self::Search,
            "shopping" => Self::Shopping,
            "video" => Self::Video,
            "social" => Self::Social,
            "email" => Self::Email,
            "paid" => Self::PaidNetwork,
            _ => Self::Other,
        }
    }
}

/// A source: its name as reports show it, and its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TrafficSource {
    pub(crate) name: &'static str,
    pub(crate) kind: SourceKind,
}

struct SourceLists {
    /// By host, or host and path. The host can end in `.*`.
    hosts: HashMap<&'static str, TrafficSource>,
    /// The hosts that are listed as `*.host`.
    parents: HashMap<&'static str, TrafficSource>,
    /// By name or nickname in lower case.
    names: HashMap<String, TrafficSource>,
    spammers: Spammers,
}

/// Looks up traffic sources.
pub(crate) struct Sources(OnceLock<SourceLists>);

impl Sources {
    pub(crate) const fn new() -> Self {
        Self(OnceLock::new())
    }

    /// Loads the lists, which takes some time.
    pub(crate) fn warm_up(&self) {
        self.lists();
    }

    /// Returns the source of a referring page, by lowercase host and path.
    pub(crate) fn by_page(&self, host: &str, path: &str) -> Option<TrafficSource> {
        let (lists, host) = (self.lists(), without_www(host));
        let first = path
            .trim_start_matches('/')
            .split('/')
            .next()
            .unwrap_or_default();
        if let Some(source) = lists.find(host, first).or_else(|| lists.find(host, "")) {
            return Some(source);
        }
        // Try the parent domains. A subdomain of a search engine, such as documents or news, is not the search itself.
        let mut parent = host;
        while let Some((_, rest)) = parent.split_once('.') {
            parent = rest;
            if let Some(source) = lists.parents.get(parent) {
                return Some(*source);
            }
            match lists.find(parent, "") {
                Some(source) if matches!(source.kind, SourceKind::Search | SourceKind::Email) => {
                    return host
                        .strip_prefix("m.")
                        .and_then(|bare| (bare == parent).then_some(source));
                }
                Some(source) => return Some(source),
                None => {}
            }
        }
        None
    }

    /// Returns the source that a campaign names, by name, nickname or host.
    pub(crate) fn by_name(&self, name: &str) -> Option<TrafficSource> {
        let name = name.to_lowercase();
        self.lists().names.get(&name).copied().or_else(|| {
            let is_host = name.contains('.');
            is_host.then(|| self.by_page(&name, "")).flatten()
        })
    }

    /// Returns true for referrer spam hosts.
    pub(crate) fn is_spammer(&self, host: &str) -> bool {
        self.lists().spammers.contains(host)
    }

    fn lists(&self) -> &SourceLists {
        self.0.get_or_init(SourceLists::load)
    }
}

impl SourceLists {
    fn load() -> Self {
        let mut lists = Self {
            hosts: HashMap::new(),
            parents: HashMap::new(),
            names: HashMap::new(),
            spammers: Spammers::load(),
        };
        for line in SOURCES.lines().filter(|line| !line.starts_with('#')) {
            lists.add(line);
        }
        lists
    }

    fn add(&mut self, line: &'static str) {
        let mut parts = line.split('|').map(str::trim);
        let (Some(kind), Some(name), Some(words)) = (parts.next(), parts.next(), parts.next())
        else {
            return;
        };
        let kind = SourceKind::from_word(kind);
        let source = TrafficSource { name, kind };
        self.names.entry(name.to_lowercase()).or_insert(source);
        for word in words.split(' ') {
            if let Some(parent) = word.strip_prefix("*.") {
                self.parents.insert(parent, source);
                self.hosts.insert(parent, source);
            } else if word.contains('.') {
                self.hosts.insert(word, source);
            } else {
                self.names.insert(word.to_owned(), source);
            }
        }
    }

    /// Looks up a host with the first segment of a path, which may be empty. An exact host precedes a pattern.
    fn find(&self, host: &str, segment: &str) -> Option<TrafficSource> {
        let get = |host: &str| match segment {
            "" => self.hosts.get(host).copied(),
            _ => self
                .hosts
                .get(format!("{host}/{segment}").as_str())
                .copied(),
        };
        get(host).or_else(|| get(&format!("{}.*", without_country(host)?)))
    }
}

/// Removes `.com` or a country's suffix, such as `.de`, `.co.uk` or `.com.br`. Returns `None` for other suffixes.
fn without_country(host: &str) -> Option<&str> {
    match host.rsplit_once('.')? {
        (name, "com") => Some(name),
        (name, country) if country.len() == 2 => {
            let shorter = name
                .strip_suffix(".co")
                .or_else(|| name.strip_suffix(".com"));
            Some(shorter.unwrap_or(name))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_have_names_and_kinds() {
        let sources = Sources::new();
        let check = |host: &str, path: &str, expected: Option<(&str, SourceKind)>| {
            let found = sources
                .by_page(host, path)
                .map(|source| (source.name, source.kind));
            assert_eq!(found, expected, "{host}{path}");
        };
        use SourceKind::*;
        check("www.google.com", "/", Some(("Google", Search)));
        check("www.google.co.uk", "/search", Some(("Google", Search)));
        check("google.de", "/imgres", Some(("Google Images", Search)));
        check("docs.google.com", "/document/d/1", None);
        check("support.google.com", "/", Some(("Google", Other)));
        check("duckduckgo.com", "/", Some(("DuckDuckGo", Search)));
        check("bing.com", "/", Some(("Bing", Search)));
        check("m.baidu.com", "/", Some(("Baidu", Search)));
        check("t.co", "/abc", Some(("Twitter", Social)));
        check("l.facebook.com", "/l.php", Some(("Facebook", Social)));
        check("out.reddit.com", "/", Some(("Reddit", Social)));
        check("m.youtube.com", "/watch", Some(("YouTube", Video)));
        check("chatgpt.com", "/", Some(("ChatGPT", AiAssistant)));
        check(
            "www.perplexity.ai",
            "/search",
            Some(("Perplexity", AiAssistant)),
        );
        check("claude.ai", "/chat", Some(("Claude", AiAssistant)));
        check("gemini.google.com", "/app", Some(("Gemini", AiAssistant)));
        check("copilot.microsoft.com", "/", Some(("Copilot", AiAssistant)));
        check("mail.google.com", "/", Some(("Gmail", Email)));
        check("com.google.android.gm", "/", Some(("Gmail", Email)));
        check("ya.ru", "/", Some(("Yandex", Search)));
        check("www.sogou.com", "/web", Some(("Sogou", Search)));
        check("syndicatedsearch.goog", "/", Some(("Google", Search)));
        check(
            "copilot.cloud.microsoft",
            "/",
            Some(("Copilot", AiAssistant)),
        );
        check("duck.ai", "/", Some(("Duck.ai", AiAssistant)));
        for host in [
            "www.pinterest.de",
            "www.pinterest.co.uk",
            "fr.pinterest.com",
        ] {
            check(host, "/pin/1/", Some(("Pinterest", Social)));
        }
        check(
            "notebooklm.google.com",
            "/",
            Some(("NotebookLM", AiAssistant)),
        );
        check("com.slack", "/", Some(("Slack", Social)));
        check("org.telegram.messenger", "/", Some(("Telegram", Social)));
        check("outlook.office.com", "/", Some(("Outlook.com", Email)));
        check("semicomplete.com", "/", None);
        check("www.google.com.br", "/url", Some(("Google", Search)));
        check("de.search.yahoo.com", "/", Some(("Yahoo!", Search)));
        check("mg.mail.yahoo.com", "/", Some(("Yahoo! Mail", Email)));
        check("help.yahoo.com", "/", None);
        check("en.wikipedia.org", "/wiki/A", Some(("Wikipedia", Other)));
        check("google.example", "/", None);
        check("google.example.de", "/", None);
        check("notgoogle.com", "/", None);
        check("", "", None);
        check("com", "", None);
    }

    #[test]
    fn campaigns_name_sources_by_name_nickname_or_host() {
        let sources = Sources::new();
        let check = |name: &str, expected: Option<(&str, SourceKind)>| {
            assert_eq!(
                sources
                    .by_name(name)
                    .map(|source| (source.name, source.kind)),
                expected,
                "{name}"
            );
        };
        use SourceKind::*;
        check("google", Some(("Google", Search)));
        check("GOOGLE", Some(("Google", Search)));
        check("adwords", Some(("Google", Search)));
        check("fb", Some(("Facebook", Social)));
        check("youtube", Some(("YouTube", Video)));
        check("yahoo", Some(("Yahoo!", Search)));
        check("chatgpt.com", Some(("ChatGPT", AiAssistant)));
        check("gmx", Some(("GMX", Email)));
        check("our newsletter", None);
        check("", None);
    }

    #[test]
    fn every_entry_of_the_list_is_found() {
        let sources = Sources::new();
        let is_source = |line: &&str| !line.is_empty() && !line.starts_with('#');
        for line in SOURCES.lines().filter(is_source) {
            let [kind, name, words] = line.split(" | ").collect::<Vec<_>>()[..] else {
                panic!("{line}");
            };
            let (is_other, kind) = (kind == "other", SourceKind::from_word(kind));
            assert_eq!(kind == SourceKind::Other, is_other, "{line}");
            for word in words.split(' ') {
                let page = word.replace("*.", "www2.").replace(".*", ".com");
                let (host, path) = page.split_once('/').unwrap_or((&page, ""));
                let found = if host.contains('.') {
                    sources.by_page(host, path)
                } else {
                    sources.by_name(word)
                };
                assert_eq!(found, Some(TrafficSource { name, kind }), "{word}");
            }
        }
    }
}
