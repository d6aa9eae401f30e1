//! The enrichment pipeline: the ordered list of steps that each hit passes through.

use std::sync::Arc;

use ringtail_proto::{DropReason, Event, UnixMillis};

use crate::{
    Hit, IgnoredFields, SiteRules,
    enricher::{EnrichMode, Enricher, EventBuilder, StepContext},
    ignored_events, placeholders, shared_ids, steps,
    worker_cache::WorkerCache,
};

/// One step, which inspects the hit and either adds to the event or returns a drop reason.
pub(crate) struct PipelineStep {
    pub(crate) name: &'static str,
    pub(crate) run: fn(&mut StepContext<'_, '_>) -> Result<(), DropReason>,
}

/// All steps between parsing and routing.
///
/// The limits come directly after the site lookup, so that no later step has to process unbounded text.
pub(crate) const STEPS: [PipelineStep; 17] = [
    PipelineStep {
        name: "site lookup",
        run: steps::site::run,
    },
    PipelineStep {
        name: "limits",
        run: steps::limits::run,
    },
    PipelineStep {
        name: "identity",
        run: steps::identity::run,
    },
    PipelineStep {
        name: "url privacy",
        run: steps::url_privacy::run,
    },
    PipelineStep {
        name: "excluded paths",
        run: steps::excluded_paths::run,
    },
    PipelineStep {
        name: "origin check",
        run: steps::origin::run,
    },
    PipelineStep {
        name: "consent",
        run: steps::consent::run,
    },
    PipelineStep {
        name: "bot",
        run: steps::bot::run,
    },
    PipelineStep {
        name: "user agent",
        run: steps::user_agent::run,
    },
    PipelineStep {
        name: "country",
        run: steps::country::run,
    },
    PipelineStep {
        name: "excluded visitors",
        run: steps::excluded_visitors::run,
    },
    PipelineStep {
        name: "acquisition",
        run: steps::acquisition::run,
    },
    PipelineStep {
        name: "visitor id",
        run: steps::visitor::run,
    },
    PipelineStep {
        name: "shared ids",
        run: shared_ids::run,
    },
    PipelineStep {
        name: "sales",
        run: steps::sales::run,
    },
    PipelineStep {
        name: "extras",
        run: steps::extras::run,
    },
    PipelineStep {
        name: "stored drops",
        run: steps::stored_drops::run,
    },
];

/// An event and its site. [`Event::dropped`] is set if the event is submitted only to be stored for reprocessing.
pub(crate) struct EnrichedEvent {
    pub(crate) site: Arc<SiteRules>,
    pub(crate) event: Event,
    /// The fields that the dialect or a step ignored.
    pub(crate) ignored_fields: IgnoredFields,
}

/// Runs the pipeline. An event continues after a drop reason for which events are stored; any other reason ends
/// processing.
pub(crate) fn enrich(
    enricher: &Enricher,
    cache: &mut WorkerCache,
    hit: &Hit<'_>,
    received_at: UnixMillis,
    mode: EnrichMode<'_>,
) -> Result<EnrichedEvent, DropReason> {
    // The "visitor" of an access log is a host name.
    let cleaned = placeholders::remove(hit, &enricher.ids)
        .filter(|_| !matches!(mode, EnrichMode::Import { .. }));
    let hit = cleaned.as_ref().unwrap_or(hit);
    let mut context = StepContext {
        enricher,
        cache,
        hit,
        received_at,
        mode,
        builder: EventBuilder::new(enricher),
    };
    let outcome = run(&mut context);
    let site = context.builder.site.clone();
    let result = outcome.and_then(|()| {
        let site = context.site()?;
        Ok(EnrichedEvent {
            site,
            ignored_fields: hit.ignored_fields.union(context.builder.ignored_fields),
            event: context.into_event()?,
        })
    });
    let reason = match &result {
        Ok(enriched) => enriched.event.dropped,
        Err(reason) => Some(*reason),
    };
    if let Some(reason) = reason {
        enricher.counters.dropped(reason, 1);
        if matches!(mode, EnrichMode::Live) {
            ignored_events::record(enricher, site.as_deref(), hit, reason, received_at);
        }
        if let (Some(id), Some(site)) = (hit.id, site) {
            enricher.recent_drops.record(site.id(), id, reason);
        }
    }
    result
}

fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    for step in &STEPS {
        match (step.run)(context) {
            Ok(()) => {}
            Err(reason) if reason.is_stored() && context.builder.dropped.is_none() => {
                tracing::trace!(step = step.name, %reason, "dropped, stored for reprocessing");
                context.builder.dropped = Some(reason);
            }
            Err(reason) if reason.is_stored() && Some(reason) != context.builder.dropped => {}
            Err(reason) => {
                tracing::trace!(step = step.name, %reason, "dropped");
                return Err(reason);
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::steps::fixture::StepFixture;

    #[test]
    fn step_names_are_unique() {
        let mut names: Vec<_> = STEPS.iter().map(|step| step.name).collect();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), STEPS.len());
    }

    #[test]
    fn cache_stays_bounded_with_ten_thousand_urls() {
        let fixture = StepFixture::new();
        for number in 0..10_000 {
            let hit = Hit {
                user_agent: fixture.browser(),
                name: format!("event {number}").into(),
                referrer: format!("https://friend.example/{number}").into(),
                address: Some(std::net::Ipv4Addr::from(number).into()),
                ..Hit::new("example.com", format!("https://example.com/{number}"))
            };
            let event = fixture.enrich(&hit).unwrap();
            assert_eq!(event.page.as_str(), format!("/{number}"));
        }
        fixture.enricher.caches.with(|cache| {
            let sizes = [
                cache.pages.len(),
                cache.acquisitions.len(),
                cache.places.len(),
                cache.strings.len(),
            ];
            assert!(
                sizes.iter().all(|entries| *entries <= WorkerCache::ENTRIES),
                "{sizes:?}"
            );
        });
    }

    #[test]
    fn first_stored_drop_reason_wins() {
        let fixture = StepFixture::new();
        let hit = Hit {
            user_agent: "curl/8.5.0".into(),
            ..Hit::new("strict.example", "https://evil.example/")
        };
        assert_eq!(
            fixture.enrich(&hit).unwrap().dropped,
            Some(DropReason::Origin)
        );
        let rejected = Hit {
            signals: crate::PrivacySignals {
                do_not_track: false,
                consent: Some(false),
            },
            ..hit
        };
        assert_eq!(fixture.enrich(&rejected).unwrap_err(), DropReason::Consent);
    }
}
