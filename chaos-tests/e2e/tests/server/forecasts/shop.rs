//! Generates the access log of a fictional shop, with weekly and daily seasonality, growth and random drift.

use jiff::{Timestamp, ToSpan as _, civil::Date, tz::TimeZone};
use rand::{Rng as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use serde_json::json;

use super::cli;
use crate::support::{
    TestNode,
    ring::{BROWSER, wait_for_latest_features},
};

pub(super) const SITE: &str = "shop.test";
/// Page names are untrusted input.
pub(super) const HOSTILE_PAGE: &str = "/<b>sale</b>";
const SEED: u64 = 18;
const WEEK: [f64; 7] = [1.15, 1.1, 1.05, 1.05, 0.95, 0.65, 1.05];
const PHONE: &str = "Mozilla/5.0 (iPhone; CPU iPhone OS 17_4 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.4 Mobile/15E148 Safari/604.1";
const GOOGLE: &str = "https://www.google.com/";
const REFERRERS: [&str; 5] = [GOOGLE, GOOGLE, GOOGLE, "-", "https://duckduckgo.com/"];
const PAGES: [&str; 4] = ["/", "/shoes", "/scarves", "/%3Cb%3Esale%3C/b%3E"];

pub(super) struct Shop {
    pub(super) zone: String,
    /// The day after the last day of the log.
    pub(super) end: Date,
    pub(super) days: i32,
    /// The average number of visitors on the first day.
    pub(super) visitors: f64,
    /// A day without visitors from Google.
    pub(super) without_google: Option<Date>,
    /// A day on which a forum triples the number of visitors.
    pub(super) forum_spike: Option<Date>,
    /// The day from which the number of visitors is multiplied by this factor.
    pub(super) reduced: Option<(Date, f64)>,
}

impl Shop {
    /// Creates a shop whose log ended yesterday, in a time zone where it is about noon so that no test crosses
    /// midnight.
    pub(super) fn recent(days: i32, visitors: f64) -> Self {
        let now = Timestamp::now();
        let zone = format!("Etc/GMT{:+}", now.to_zoned(TimeZone::UTC).hour() - 12);
        let end = now.in_tz(&zone).unwrap().date();
        Self {
            zone,
            end,
            days,
            visitors,
            without_google: None,
            forum_spike: None,
            reduced: None,
        }
    }

    pub(super) fn days_ago(&self, days: i32) -> Date {
        self.end - days.days()
    }

    pub(super) async fn import_into(&self, node: &TestNode) {
        let site = json!({"domain": SITE, "timezone": self.zone});
        node.admin(Method::POST, "/api/v1/sites", site).await;
        wait_for_latest_features(node).await;
        let log = node.path("shop.log");
        std::fs::write(&log, self.log()).unwrap();
        cli(node, &["import", "access-log", log.to_str().unwrap()]);
    }

    fn log(&self) -> String {
        eprintln!("seed {SEED}");
        let mut random = ChaCha8Rng::seed_from_u64(SEED);
        let (mut lines, mut drift) = (Vec::new(), 0.0);
        for day in 0..self.days {
            let date = self.days_ago(self.days - day);
            drift = 0.7 * drift + random.random_range(-0.07..0.07);
            // The weekly factor depends on the day's index and not on the weekday, so the numbers are the same on every
            // run.
            let daily_visitors =
                self.visitors * WEEK[day as usize % 7] * 1.002_f64.powi(day) * (1.0 + drift);
            let reduced = self.reduced.filter(|(since, _)| date >= *since);
            let daily_visitors = daily_visitors * reduced.map_or(1.0, |(_, factor)| factor);
            let mut visitor = 0;
            for hour in 0..24 {
                let rhythm =
                    1.0 - 0.85 * (f64::from(hour - 3) * std::f64::consts::TAU / 24.0).cos();
                let mut minute = 0.0;
                loop {
                    minute -= random.random::<f64>().ln() * 60.0 * 24.0 / (daily_visitors * rhythm);
                    if minute >= 60.0 {
                        break;
                    }
                    let start = date.at(hour, minute as i8, 0, 0).in_tz(&self.zone).unwrap();
                    let usual_referrer = *REFERRERS.choose(&mut random).unwrap();
                    let usual_referrer = (usual_referrer != GOOGLE
                        || self.without_google != Some(date))
                    .then_some(usual_referrer);
                    let forum =
                        (self.forum_spike == Some(date)).then_some("https://forum.example/");
                    for referrer in usual_referrer.into_iter().chain(forum).chain(forum) {
                        visitor += 1;
                        let (address, agent) = (
                            format!(
                                "8.8.{}.{}",
                                (3 * day as usize + visitor / 250) % 256,
                                visitor % 250
                            ),
                            [BROWSER, PHONE][visitor % 2],
                        );
                        for view in 0..*[1, 1, 2, 3].choose(&mut random).unwrap() {
                            let (at, page) = (
                                &start + (15 * view).seconds(),
                                PAGES.choose(&mut random).unwrap(),
                            );
                            let time = at.strftime("%d/%b/%Y:%H:%M:%S %z");
                            let line = format!(
                                "{address} - - [{time}] \"GET {page} HTTP/1.1\" 200 512 \"{referrer}\" \"{agent}\"\n"
                            );
                            lines.push((at.timestamp(), line));
                        }
                    }
                }
            }
        }
        lines.sort();
        lines.into_iter().map(|(_, line)| line).collect()
    }
}
