//! Measures the cost of rules: the single-core throughput of a site's state without rules, with rules that change
//! nothing and with rules that change most events. It covers live traffic (1,000 sites per entry) and a replay (one
//! site).
//!
//! Prints one line of JSON per run. `RINGTAIL_BENCH_EVENTS` sets the number of events (default 500,000).

#![allow(
    missing_docs,
    unreachable_pub,
    dead_code,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::print_stdout
)]
#![allow(clippy::disallowed_methods)]

mod support;

use std::{sync::Arc, time::Instant};

use ringtail_analytics::{
    BotRules, ChannelRule, CompiledRules, Exclusion, ExclusionSubject, GenerationState,
    PageRewrite, Pattern, RuleSet,
};
use ringtail_proto::{
    LogIndex, SiteGeneration, SiteId, UnixMillis, VisitorId,
    stored::{PartitionEntry, partition_entry::Body},
};

use support::{NO_ROWS, SITES, entries_for_sites, event_count};

fn main() {
    let events = event_count(500_000);
    let compiling = Instant::now();
    let sets = [
        ("none", None),
        ("empty", Some(RuleSet::default())),
        ("idle", Some(idle())),
        ("busy", Some(busy())),
    ];
    let rules = sets.map(|(name, set)| {
        (
            name,
            set.map(|set| Arc::new(CompiledRules::new(&set).unwrap())),
        )
    });
    let compile_ms = compiling.elapsed().as_secs_f64() * 1e3;
    for (kind, sites) in [("live", SITES), ("replay", 1)] {
        let entries: Vec<PartitionEntry> = entries_for_sites(sites, events)
            .into_iter()
            .map(|entry| PartitionEntry::from_log(entry).unwrap())
            .collect();
        let us = rules
            .each_ref()
            .map(|(name, rules)| format!("\"{name}\":{:.3}", us_per_event(&entries, sites, rules)));
        println!(
            "{{\"run\":\"{kind}\",\"events\":{events},\"sites\":{sites},\"apply_us_per_event\":{{{}}},\"compile_ms\":{compile_ms:.1}}}",
            us.join(",")
        );
    }
}

/// Returns the time per event in the best of three passes.
fn us_per_event(
    entries: &[PartitionEntry],
    sites: usize,
    rules: &Option<Arc<CompiledRules>>,
) -> f64 {
    let pass = || {
        let mut states: Vec<GenerationState> = (0..sites)
            .map(|site| {
                GenerationState::new(SiteGeneration::first(SiteId(site as u64)), rules.clone())
            })
            .collect();
        let mut applied = 0;
        let applying = Instant::now();
        for (index, entry) in entries.iter().enumerate() {
            let Some(Body::Events(batch)) = &entry.body else {
                continue;
            };
            for slice in &batch.sites {
                let at = (LogIndex(index as u64 + 1), UnixMillis(entry.stamp_ms));
                let verdicts = states[slice.site as usize]
                    .apply_events(at.0, at.1, batch, slice, &NO_ROWS)
                    .unwrap();
                applied += verdicts.len();
            }
        }
        applying.elapsed().as_secs_f64() * 1e6 / applied as f64
    };
    (0..3).map(|_| pass()).fold(f64::INFINITY, f64::min)
}

/// Returns a rule set of typical size that matches no event.
fn idle() -> RuleSet {
    rules("nothing like it", "/nowhere")
}

/// Returns a rule set of the same size that rewrites every page and most channels.
fn busy() -> RuleSet {
    rules("Source ", "/section")
}

fn rules(source: &str, prefix: &str) -> RuleSet {
    let whole = |text: String| vec![Pattern::whole_or_regex(&text)];
    RuleSet {
        bots: Some(BotRules {
            are: (0..100)
                .map(|number| Pattern::substring_or_regex(&format!("robot{number}/")))
                .chain([Pattern::substring_or_regex(r"/^curl\/|\bwget\b/")])
                .collect(),
            are_not: vec![Pattern::substring_or_regex("kiosk")],
            ..BotRules::default()
        }),
        channels: (0..20)
            .map(|number| ChannelRule {
                channel: format!("Own {number}"),
                source: whole(format!("{source}*{number}")),
                ..ChannelRule::default()
            })
            .collect(),
        pages: vec![
            PageRewrite::DropPrefix(prefix.to_owned()),
            PageRewrite::Replace {
                pattern: format!("^{prefix}/(\\d+)/|/[0-9a-f]{{32}}$"),
                with: "/$1".to_owned(),
            },
            PageRewrite::LowerCase,
            PageRewrite::DropTrailingSlash,
        ],
        exclusions: (0..10)
            .map(|number| Exclusion {
                subject: ExclusionSubject::visitor(VisitorId(number)),
                until: None,
            })
            .collect(),
        ..RuleSet::default()
    }
}
