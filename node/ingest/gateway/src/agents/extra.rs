//! Ringtail's own list of user agents that the crawler list does not cover.

use regex::RegexSet;

use super::robots::AgentKind;

const EXTRA_AGENTS: &str = include_str!("../../data/crawlers/more.txt");

/// The compiled list.
pub(super) struct ExtraAgents {
    kinds: Vec<AgentKind>,
    expressions: RegexSet,
}

impl ExtraAgents {
    pub(super) fn load() -> Self {
        let (kinds, expressions): (Vec<_>, Vec<_>) =
            EXTRA_AGENTS.lines().filter_map(parse_line).unzip();
        let expressions = RegexSet::new(expressions)
            .expect("the list of extra user agents is compiled in and tested");
        Self { kinds, expressions }
    }

    /// Classifies a user agent by the first matching line.
    pub(super) fn classify(&self, user_agent: &str) -> AgentKind {
        let found = self.expressions.matches(user_agent).iter().next();
        let sender = found.and_then(|line| self.kinds.get(line));
        sender.copied().unwrap_or(AgentKind::Person)
    }
}

/// Parses a line of the list. Returns `None` for a comment.
fn parse_line(line: &str) -> Option<(AgentKind, &str)> {
    let (kind, expression) = line.split_once(" | ")?;
    let sender = match kind {
        "person" => AgentKind::Person,
        "program" => AgentKind::Program,
        "robot" => AgentKind::Robot,
        _ => return None,
    };
    Some((sender, expression))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::agents::robots::Robots;

    #[track_caller]
    fn check(expected: AgentKind, agents: &[&str]) {
        let robots = Robots::load();
        for agent in agents {
            assert_eq!(robots.classify(agent), expected, "{agent}");
        }
    }

    #[test]
    fn every_line_of_the_list_is_read() {
        let lines = EXTRA_AGENTS.lines();
        for line in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
            assert!(parse_line(line).is_some(), "{line}");
        }
    }

    #[test]
    fn health_checks_and_fetchers_are_robots() {
        check(
            AgentKind::Robot,
            &[
                "ELB-HealthChecker/2.0",
                "kube-probe/1.31",
                "GoogleHC/1.0",
                "Amazon-Route53-Health-Check-Service (ref 1b2c; report http://amzn.to/1vsZADi)",
                "Prometheus/2.45.0",
                "Blackbox-Exporter/0.24.0",
                "Monit/5.33.0",
                "Consul Health Check",
                "Edge Health Probe",
                "AlwaysOn",
                "check_curl/v2.3.3 (monitoring-plugins 2.3.3, libcurl/7.88.1)",
                "Zabbix 6.0.0",
                "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/120.0.0.0 Safari/537.36 Prerender (+https://github.com/prerender/prerender)",
                "Mozilla/5.0 (compatible; Bluesky Cardyb/1.1; +mailto:support@bsky.app)",
                "Mozilla/5.0 (compatible; Ezooms/1.0; help@moz.com)",
                "Jetpack by WordPress.com",
                "Nextcloud Server Crawler",
                "Microsoft Office Protocol Discovery",
                "Microsoft-WebDAV-MiniRedir/10.0.19045",
            ],
        );
    }

    #[test]
    fn libraries_and_single_word_agents_are_programs() {
        check(
            AgentKind::Program,
            &[
                "Java/1.8.0_381",
                "PHP/8.1.2",
                "GuzzleHttp/7",
                "GuzzleHttp/6.5.5 curl/7.81.0 PHP/8.1.2",
                "Symfony HttpClient (Curl)",
                "Ruby",
                "Faraday v2.7.4",
                "node",
                "undici",
                "Deno/1.40.0",
                "Dart/3.2 (dart:io)",
                "fasthttp",
                "Custom-AsyncHttpClient",
                "PostmanRuntime/7.36.0",
                "HTTPClient/1.0 (2.8.3, ruby 3.0.2 (2021-07-07))",
                "aws-sdk-go/1.44.0 (go1.19; linux; amd64)",
                "Mozilla/5.0 (Windows NT; Windows NT 10.0; en-US) WindowsPowerShell/5.1.19041.3803",
                "WordPress.com; https://wp.com",
                "PayPal IPN ( https://www.paypal.com/ipn )",
                "Drupal (+http://drupal.org/)",
                "Mozilla/5.0",
                "acme-sync/4.1",
            ],
        );
    }

    #[test]
    fn apps_mail_clients_and_rare_browsers_are_people() {
        check(
            AgentKind::Person,
            &[
                "MyShop/3.2 (iPhone; iOS 17.5; Scale/3.00)",
                "MyShop/42 CFNetwork/1490.0.4 Darwin/23.2.0",
                "MyShop-iOS/3.2",
                "Dalvik/2.1.0 (Linux; U; Android 14; Pixel 8 Build/UD1A.230803.041)",
                "grpc-go/1.60.0",
                "Microsoft Office/16.0 (Windows NT 10.0; Microsoft Outlook 16.0.17029; Pro)",
                "Opera/9.80 (Android; Opera Mini/36.2.2254/119.132; U; id) Presto/2.12.423 Version/12.16",
                "Mozilla/5.0 (compatible; MSIE 10.0; Windows NT 6.1; Trident/6.0)",
                "Mozilla/5.0 (compatible; Konqueror/4.5; FreeBSD) KHTML/4.5.4 (like Gecko)",
                "Nokia6230i/2.0 (03.25) Profile/MIDP-2.0 Configuration/CLDC-1.1",
                "w3m/0.5.3+git20230121",
                "Dillo/3.0.5",
                "Lynx/2.8.9rel.1 libwww-FM/2.14 SSL-MM/1.4.1 OpenSSL/1.1.1",
            ],
        );
    }
}
