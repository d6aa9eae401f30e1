//! Referrer spam: hosts that fake visits in order to appear in reports.

use std::collections::HashSet;

use serde::Deserialize;
use url::Host;

use crate::site_rules::without_www;

const SPAMMERS: &str = include_str!("../data/spam/spammers.json");
const EXTRA_SPAMMERS: &str = include_str!("../data/spam/more.txt");

/// The spam hosts, in the ASCII form used in URLs.
pub(crate) struct Spammers(HashSet<String>);

impl Spammers {
    pub(crate) fn load() -> Self {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct List {
            spam_referrers: Vec<String>,
        }
        let list: List =
            serde_json::from_str(SPAMMERS).expect("the list of spammers is compiled in and tested");
        let mut hosts: HashSet<String> = list
            .spam_referrers
            .iter()
            .map(|host| to_ascii_host(host))
            .collect();
        for line in EXTRA_SPAMMERS.lines() {
            match line.strip_prefix('-') {
                Some(host) => drop(hosts.remove(host)),
                None if line.is_empty() || line.starts_with('#') => {}
                None => drop(hosts.insert(to_ascii_host(line))),
            }
        }
        Self(hosts)
    }

    /// Returns true for a listed lowercase host and its subdomains.
    pub(crate) fn contains(&self, host: &str) -> bool {
        let mut name = Some(without_www(host));
        while let Some(part) = name {
            if self.0.contains(part) {
                return true;
            }
            name = part.split_once('.').map(|(_, parent)| parent);
        }
        false
    }
}

fn to_ascii_host(host: &str) -> String {
    Host::parse(host).map_or_else(|_| host.to_owned(), |host| host.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spam_hosts_and_their_subdomains_are_recognised() {
        let spammers = Spammers::load();
        let check =
            |host: &str, expected: bool| assert_eq!(spammers.contains(host), expected, "{host}");
        check("semalt.com", true);
        check("www.semalt.com", true);
        check("semalt.semalt.com", true);
        check("news.grets.store", true);
        check("xn--oogle-wmc.com", true);
        check("notsemalt.com", false);
        check("semalt.com.example.org", false);
        check("drupa.com", false);
        check("google.com", false);
        check("com", false);
        check("", false);
    }
}
