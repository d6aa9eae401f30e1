//! A test fixture for steps: sites with known rules, and a clock that the test sets.

use std::{borrow::Cow, sync::Arc};

use ringtail_proto::{DropReason, Event, SiteId, UnixMillis, Vendor};
use ringtail_runtime::FixedClock;

use crate::{
    GatewaySettings, Hit, KeyGrant, Salts, SiteLookup, SiteRules, SiteRulesInput, SourceMatch,
    enricher::{EnrichMode, Enricher, EventBuilder, StepContext},
    pipeline,
};

/// 2026-11-21 12:00:00 UTC.
pub(crate) const NOW: UnixMillis = UnixMillis(1_795_262_400_000);

pub(crate) struct StepFixture {
    pub(crate) enricher: Enricher,
    now: Arc<FixedClock>,
    _folder: tempfile::TempDir,
}

impl StepFixture {
    pub(crate) fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let now = Arc::new(FixedClock::new(NOW));
        let clock = now.clone();
        let salts = Salts::open(&folder.path().join("salts"), clock.clone()).unwrap();
        let enricher = Enricher::new(
            Arc::new(KnownSites::new()),
            Arc::new(salts),
            clock,
            GatewaySettings::default(),
        );
        Self {
            enricher,
            now,
            _folder: folder,
        }
    }

    pub(crate) fn set_now(&self, millis: i64) {
        self.now.set(UnixMillis(millis));
    }

    /// Returns the user agent of an ordinary browser.
    pub(crate) fn browser(&self) -> Cow<'static, str> {
        Cow::Borrowed("Mozilla/5.0 (X11; Linux x86_64; rv:127.0) Gecko/20100101 Firefox/127.0")
    }

    /// Runs one step, after looking up the site.
    pub(crate) fn run(
        &self,
        step: fn(&mut StepContext<'_, '_>) -> Result<(), DropReason>,
        hit: &Hit<'_>,
    ) -> (Result<(), DropReason>, EventBuilder) {
        self.enricher.caches.with(|cache| {
            let mut builder = EventBuilder::new(&self.enricher);
            builder.site = self.enricher.sites.rules(hit.domain);
            let mut context = StepContext {
                enricher: &self.enricher,
                cache,
                hit,
                received_at: self.enricher.clock.now(),
                mode: EnrichMode::Live,
                builder,
            };
            (step(&mut context), context.builder)
        })
    }

    /// Runs all steps.
    pub(crate) fn enrich(&self, hit: &Hit<'_>) -> Result<Event, DropReason> {
        self.enricher.caches.with(|cache| {
            let received_at = self.enricher.clock.now();
            let enriched =
                pipeline::enrich(&self.enricher, cache, hit, received_at, EnrichMode::Live);
            enriched.map(|enriched| enriched.event)
        })
    }
}

/// Sites with every rule that a test needs.
pub(crate) struct KnownSites(Vec<Arc<SiteRules>>);

impl KnownSites {
    pub(crate) fn new() -> Self {
        let site = |id: u64, domain: &str| SiteRulesInput {
            id: SiteId(id),
            domain: domain.to_owned(),
            hosts: vec![domain.to_owned()],
            timezone: "UTC".to_owned(),
            allowed_query_parameters: vec!["q".to_owned()],
            sketch_key: 1_000 + id,
            ..SiteRulesInput::default()
        };
        let strict = SiteRulesInput {
            hosts: vec!["strict.example".to_owned(), "allowed.example".to_owned()],
            checks_origin: true,
            ..site(4, "strict.example")
        };
        let private = SiteRulesInput {
            requires_consent: true,
            obeys_do_not_track: true,
            ..site(5, "private.example")
        };
        let paused = SiteRulesInput {
            is_paused: true,
            ..site(3, "paused.example")
        };
        let inputs = [
            site(1, "example.com"),
            site(2, "other.example"),
            paused,
            strict,
            private,
        ];
        Self(
            inputs
                .into_iter()
                .map(|input| Arc::new(SiteRules::new(input)))
                .collect(),
        )
    }
}

impl SiteLookup for KnownSites {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn rules(&self, domain: &str) -> Option<Arc<SiteRules>> {
        let domain = domain.to_ascii_lowercase();
        self.0.iter().find(|rules| rules.domain == domain).cloned()
    }

    fn rules_by_id(&self, site: SiteId) -> Option<Arc<SiteRules>> {
        self.0.iter().find(|rules| rules.id == site).cloned()
    }

    fn source(&self, _: Vendor, _: &str, _: Option<SiteId>) -> Option<SourceMatch> {
        None
    }

    fn first_site(&self, _: Vendor, _: &str) -> Option<SiteId> {
        None
    }

    fn has_other_teams(&self, _: SiteId) -> bool {
        false
    }

    fn site_of_secret(&self, _: Vendor, _: &str, _: &str) -> Option<SiteId> {
        None
    }

    fn key(&self, secret: &str, _now: UnixMillis) -> Result<KeyGrant, String> {
        match secret {
            "writer" => Ok(KeyGrant {
                may_write: true,
                site: None,
            }),
            "writer-1" => Ok(KeyGrant {
                may_write: true,
                site: Some(SiteId(1)),
            }),
            "reader" => Ok(KeyGrant {
                may_write: false,
                site: None,
            }),
            _ => Err("the key is unknown".to_owned()),
        }
    }
}
