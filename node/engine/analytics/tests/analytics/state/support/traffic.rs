//! Generated hits, and the delays, checkpoints and restarts with which they arrive.

use proptest::prelude::*;
use ringtail_proto::{Verdict, stored::SiteSettings};

use super::{HOUR, Hit, MINUTE, MONDAY, TestSite, custom, engagement, settings, view};

/// Describes how an event reaches the site.
#[derive(Clone, Copy, Debug)]
pub struct Arrival {
    pub delay_ms: i64,
    /// The action after the event: 0 is a checkpoint, 1 is a checkpoint and a restart, and other values do nothing.
    pub follow_up: u8,
}

pub fn hit() -> impl Strategy<Value = Hit> {
    let when = prop_oneof![
        3 => (0..8_i64).prop_map(|hour| hour * HOUR),
        2 => (20..30_i64).prop_map(|hour| hour * HOUR),
        1 => Just(23 * HOUR),
    ];
    let content = (0..8_u8, 0..4_usize, 0..3_usize, 1..200_u8);
    (1..5_u64, when, 0..HOUR, any::<bool>(), content).prop_map(
        |(person, hour, within, is_cookieless, (kind, page, source, size))| {
            let time = MONDAY + hour + within;
            let page = ["/", "/docs/a", "/docs/b", "/pricing"][page];
            let day = (time - MONDAY).div_euclid(24 * HOUR) as u64;
            let (visitor, previous) = if is_cookieless && person < 3 {
                (person * 100 + day + 1, person * 100 + day)
            } else {
                (person, 0)
            };
            let hit = match kind {
                0..=3 => view(visitor, time, page),
                4 => custom(visitor, time, "signup")
                    .with_property("plan", ["free", "pro"][source % 2]),
                5 => {
                    let mut hit = custom(visitor, time, "scrolled far");
                    hit.is_interactive = false;
                    hit
                }
                6 => custom(visitor, time, "bought").with_revenue(i64::from(size) * 10_000, "EUR"),
                // Engaged times range from a moment to several hours.
                _ => {
                    let engaged_ms = u32::from(size) * [100, 100, 60_000][source];
                    engagement(visitor, time, page, engaged_ms, size.min(100))
                }
            };
            hit.with_previous_visitor(previous)
                .via(["", "Google", "Mastodon"][source])
        },
    )
}

pub fn arrival() -> impl Strategy<Value = Arrival> {
    let delay = prop_oneof![
        4 => 0..5_000_i64,
        2 => 0..90 * MINUTE,
        2 => 0..36 * HOUR,
    ];
    (delay, 0..12_u8).prop_map(|(delay_ms, follow_up)| Arrival {
        delay_ms,
        follow_up,
    })
}

pub fn with_unique_ids(mut hits: Vec<Hit>) -> Vec<Hit> {
    for (position, hit) in hits.iter_mut().enumerate() {
        hit.id = (position as u128 + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15_F39C_C060_5CED_C835);
    }
    hits
}

pub fn any_settings() -> impl Strategy<Value = SiteSettings> {
    let minutes = prop_oneof![Just(30_u32), Just(240), Just(1)];
    (minutes, any::<bool>()).prop_map(|(minutes, keeps_source)| SiteSettings {
        keeps_source,
        ..settings(minutes)
    })
}

/// Applies the hits to a site according to the plan, and returns the verdicts in arrival order.
pub fn arrive_at(site: &mut TestSite, hits: &[Hit], plan: &[Arrival]) -> Vec<Verdict> {
    let mut arriving: Vec<(i64, &Hit, Arrival)> = hits
        .iter()
        .zip(plan)
        .map(|(hit, arrival)| (hit.time + arrival.delay_ms, hit, *arrival))
        .collect();
    arriving.sort_by_key(|(leader_time, hit, _)| (*leader_time, hit.id));
    let mut verdicts = Vec::new();
    for (leader_time, hit, arrival) in arriving {
        verdicts.extend(site.apply_at(leader_time, std::slice::from_ref(hit)));
        if arrival.follow_up <= 1 {
            site.checkpoint();
        }
        if arrival.follow_up == 1 {
            site.restart();
        }
    }
    verdicts
}

/// Returns hits with enough events for dense columns and enough pages for a short dictionary.
pub fn busy_hour() -> Vec<Hit> {
    let hits = (0..2_400_u64).map(|number| {
        let (visitor, time) = (1 + number / 6, MONDAY + 1_000 * number as i64);
        let page = format!("/catalogue/article-{}/description", number / 2 % 700);
        let hit = match number % 6 {
            1 | 3 => engagement(visitor, time, &page, 300, 50),
            // A property value that is also a page path.
            5 if visitor.is_multiple_of(3) => custom(visitor, time, "signup")
                .with_property("plan", "/catalogue/article-2/description"),
            5 => custom(visitor, time, "signup")
                .with_property("plan", "pro")
                .with_revenue(1_500_000, "EUR"),
            _ => view(visitor, time, &page),
        };
        hit.via(["Google", "Bing", ""][visitor as usize / 2 % 3])
    });
    with_unique_ids(hits.collect())
}
