//! What the gateway asks for, answered by the metadata and the router.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use quick_cache::sync::Cache;
use ringtail_gateway::{
    EventSink, KeyGrant, SinkSubmission, Salts, SinkError, SiteRules, SiteRulesInput, SiteLookup,
};
use ringtail_membership::SaltStore;
use ringtail_metadata::{MetadataView, LEVEL_5, Scope, Site};
use ringtail_proto::{Event, EventFlags, SiteId, UnixMillis, Verdict};
use ringtail_router::{Applied, Durability, RouteError, Router, Submission};

/// Sites whose rules are kept prepared; others are prepared anew when they send.
const PREPARED_SITES_MAX: usize = 50_000;

/// The directory as the gateway sees it.
pub struct DirectorySites {
    directory: Arc<MetadataView>,
    prepared: Cache<SiteId, Prepared>,
    /// True once no node of the ring is left that would not meet a goal on a page in its readable spelling.
    spells_pages: AtomicBool,
}

/// Rules, and what they were made of.
#[derive(Clone)]
struct Prepared {
    site: Arc<Site>,
    spells_pages: bool,
    rules: Arc<SiteRules>,
}

impl DirectorySites {
    /// Creates a site lookup over the local view of the metadata.
    pub fn new(directory: Arc<MetadataView>) -> Self {
        Self {
            directory,
            prepared: Cache::new(PREPARED_SITES_MAX),
            spells_pages: AtomicBool::new(false),
        }
    }

    fn spells_pages(&self) -> bool {
        if !self.spells_pages.load(Ordering::Relaxed) {
            let is_known = self.directory.is_feature_level_enabled(LEVEL_5);
            self.spells_pages.store(is_known, Ordering::Relaxed);
            return is_known;
        }
        true
    }
}

impl SiteLookup for DirectorySites {
    fn rules(&self, domain: &str) -> Option<Arc<SiteRules>> {
        let site = self.directory.site_for_events(domain)?;
        let spells_pages = self.spells_pages();
        if let Some(known) = self.prepared.get(&site.id)
            && Arc::ptr_eq(&known.site, &site)
            && known.spells_pages == spells_pages
        {
            return Some(known.rules);
        }
        let rules = Arc::new(SiteRules::new(rules_input(&site, !spells_pages)));
        let prepared = Prepared {
            spells_pages,
            rules: Arc::clone(&rules),
            site,
        };
        self.prepared.insert(prepared.site.id, prepared);
        Some(rules)
    }

    fn is_empty(&self) -> bool {
        self.directory.never_had_a_site()
    }

    fn key(&self, secret: &str, now: UnixMillis) -> Result<KeyGrant, String> {
        let key = self
            .directory
            .key_by_secret(secret, now)
            .map_err(|refusal| refusal.to_string())?;
        Ok(KeyGrant {
            may_write: matches!(key.scope, Scope::Write | Scope::Admin),
            site: key.site,
        })
    }
}

fn rules_input(site: &Site, escapes_pages: bool) -> SiteRulesInput {
    let settings = &site.settings;
    let hosts = site.domains().chain(&settings.allowed_origins);
    SiteRulesInput {
        id: site.id,
        domain: site.domain.to_string(),
        hosts: hosts.map(ToString::to_string).collect(),
        timezone: site.timezone.to_string(),
        is_paused: site.is_paused,
        checks_origin: settings.check_origin,
        requires_consent: settings.require_consent,
        obeys_do_not_track: settings.obey_do_not_track,
        allowed_query_parameters: settings.allowed_query_parameters.clone(),
        escapes_pages,
        sketch_key: settings.sketch_key,
        config: Arc::clone(&site.config),
    }
}

/// The router as the gateway sees it.
pub struct RouterSink {
    /// Forwards the events.
    pub router: Router,
    /// The local view of the metadata.
    pub directory: Arc<MetadataView>,
}

/// Says by which rules the events are counted: by those that every replica knows when they come.
pub(crate) fn mark_rules(events: &mut [Event], directory: &MetadataView) {
    if directory.is_feature_level_enabled(LEVEL_5) {
        for event in events {
            event.flags.0 |= EventFlags::LEVEL_5;
        }
    }
}

#[async_trait::async_trait]
impl EventSink for RouterSink {
    async fn submit(
        &self,
        site: SiteId,
        mut events: Vec<Event>,
    ) -> Result<Box<dyn SinkSubmission>, SinkError> {
        mark_rules(&mut events, &self.directory);
        let submission = self.router.submit(site, events, None).map_err(sink_error)?;
        Ok(Box::new(RouterReceipt(submission)))
    }
}

struct RouterReceipt(Submission);

#[async_trait::async_trait]
impl SinkSubmission for RouterReceipt {
    async fn committed(&mut self) -> Result<Durability, SinkError> {
        self.0.committed().await.map_err(sink_error)
    }

    async fn applied(self: Box<Self>) -> Result<Option<Vec<Verdict>>, SinkError> {
        let applied = self.0.applied().await.map_err(sink_error)?;
        Ok(Applied::verdicts(applied))
    }
}

fn sink_error(error: RouteError) -> SinkError {
    SinkError {
        kind: error.kind(),
        message: error.to_string(),
    }
}

/// Shares the gateway's salts with the other nodes of the ring.
pub struct GatewaySalts(pub Arc<Salts>);

impl SaltStore for GatewaySalts {
    fn export(&self) -> String {
        self.0.export()
    }

    fn adopt(&self, exported: &str) -> Result<(), String> {
        self.0.adopt(exported).map_err(|error| error.to_string())
    }
}
