//! A gateway with fixed test sites and a sink that records events.

#![allow(unreachable_pub)]

mod routes;

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicBool, Ordering},
};

use ringtail_gateway::{
    EventSink, Gateway, GatewaySettings, KeyGrant, Salts, SinkError, SinkSubmission, SiteLookup,
    SiteRules, SiteRulesInput, SourceMatch,
};
use ringtail_proto::{
    Durability, ErrorKind, Event, SiteConfig, SiteId, UnixMillis, Vendor, Verdict,
};
use ringtail_runtime::FixedClock;
pub use routes::{Delivery, Headers, Route};

/// 2026-11-21 12:00:00 UTC.
pub const NOW: i64 = 1_795_262_400_000;
pub const BROWSER: &str = "Mozilla/5.0 (X11; Linux x86_64; rv:127.0) Gecko/20100101 Firefox/127.0";

pub struct TestGateway {
    pub gateway: Arc<Gateway>,
    pub sink: Arc<RecordingSink>,
    folder: tempfile::TempDir,
}

impl TestGateway {
    pub fn new() -> Self {
        Self::with(|_| {})
    }

    pub fn with(change: impl FnOnce(&mut GatewaySettings)) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let clock = Arc::new(FixedClock::new(UnixMillis(NOW)));
        let salts = Arc::new(Salts::open(&folder.path().join("salts"), clock.clone()).unwrap());
        let sink = Arc::new(RecordingSink::default());
        let mut settings = GatewaySettings::default();
        change(&mut settings);
        let gateway = Gateway::new(
            settings,
            Arc::new(TestSites::new()),
            sink.clone(),
            salts,
            clock,
        );
        Self {
            gateway: Arc::new(gateway),
            sink,
            folder,
        }
    }

    pub fn salts_file(&self) -> String {
        std::fs::read_to_string(self.folder.path().join("salts")).unwrap()
    }
}

/// `example.com` (1), `other.example` (2), `paused.example` (3), `strict.example` (4), `private.example` (5),
/// `shop.example` (6), `older.example` (7).
struct TestSites(Vec<Arc<SiteRules>>);

impl TestSites {
    fn new() -> Self {
        let site = |id: u64, domain: &str| SiteRulesInput {
            id: SiteId(id),
            domain: domain.to_owned(),
            hosts: vec![domain.to_owned()],
            timezone: "UTC".to_owned(),
            sketch_key: id,
            ..SiteRulesInput::default()
        };
        let paused = SiteRulesInput {
            is_paused: true,
            ..site(3, "paused.example")
        };
        let strict = SiteRulesInput {
            checks_origin: true,
            ..site(4, "strict.example")
        };
        let private = SiteRulesInput {
            requires_consent: true,
            ..site(5, "private.example")
        };
        let shop = SiteRulesInput {
            checks_origin: true,
            config: Arc::new(SiteConfig {
                client_ids: true,
                currency: "EUR".to_owned(),
                ..SiteConfig::default()
            }),
            ..site(6, "shop.example")
        };
        let older = SiteRulesInput {
            lacks_extras: true,
            ..site(7, "older.example")
        };
        let keyed = SiteRulesInput {
            config: Arc::new(SiteConfig {
                sales_need_key: true,
                ..SiteConfig::default()
            }),
            ..site(8, "keyed.example")
        };
        let level_8 = SiteRulesInput {
            lacks_order_records: true,
            ..site(9, "level8.example")
        };
        let sites = [
            site(1, "example.com"),
            site(2, "other.example"),
            paused,
            strict,
            private,
            shop,
            older,
            keyed,
            level_8,
        ];
        Self(
            sites
                .into_iter()
                .map(|site| Arc::new(SiteRules::new(site)))
                .collect(),
        )
    }
}

impl SiteLookup for TestSites {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn rules(&self, domain: &str) -> Option<Arc<SiteRules>> {
        self.0
            .iter()
            .find(|site| site.domain().eq_ignore_ascii_case(domain))
            .cloned()
    }

    fn rules_by_id(&self, id: SiteId) -> Option<Arc<SiteRules>> {
        self.0.iter().find(|site| site.id() == id).cloned()
    }

    /// Each site has the first label of its domain as a source of every vendor. That of `other` has a secret.
    fn source(&self, _: Vendor, public_id: &str, owner: Option<SiteId>) -> Option<SourceMatch> {
        let has_label = |site: &&Arc<SiteRules>| site.domain().split('.').next() == Some(public_id);
        Some(SourceMatch {
            site: self
                .0
                .iter()
                .find(has_label)
                .filter(|site| owner.is_none_or(|owner| owner == site.id()))?
                .clone(),
            has_secret: public_id == "other",
        })
    }

    fn first_site(&self, vendor: Vendor, public_id: &str) -> Option<SiteId> {
        Some(self.source(vendor, public_id, None)?.site.id())
    }

    fn has_other_teams(&self, _: SiteId) -> bool {
        false
    }

    fn site_of_secret(&self, _: Vendor, public_id: &str, secret: &str) -> Option<SiteId> {
        (matches!(public_id, "" | "other") && secret == "old-secret").then_some(SiteId(2))
    }

    fn key(&self, secret: &str, _now: UnixMillis) -> Result<KeyGrant, String> {
        match secret {
            "writer" => Ok(KeyGrant {
                may_write: true,
                site: None,
            }),
            "writer-2" => Ok(KeyGrant {
                may_write: true,
                site: Some(SiteId(2)),
            }),
            "reader" => Ok(KeyGrant {
                may_write: false,
                site: None,
            }),
            _ => Err("the key is unknown".to_owned()),
        }
    }
}

/// A sink that records events and the kinds of wait, and rejects submissions on demand.
#[derive(Default)]
pub struct RecordingSink {
    pub events: Mutex<Vec<(SiteId, Event)>>,
    pub waits: Arc<Mutex<Vec<&'static str>>>,
    pub rejection: Mutex<Option<ErrorKind>>,
    pub is_spooling: AtomicBool,
    /// Recorded submissions wait while this lock is held.
    pub pause: tokio::sync::Mutex<()>,
}

impl RecordingSink {
    pub fn single_event(&self) -> Event {
        let events = self.events.lock().unwrap();
        assert_eq!(events.len(), 1);
        events[0].1.clone()
    }

    pub fn count(&self) -> usize {
        self.events.lock().unwrap().len()
    }
}

#[async_trait::async_trait]
impl EventSink for RecordingSink {
    async fn submit(
        &self,
        site: SiteId,
        events: Vec<Event>,
    ) -> Result<Box<dyn SinkSubmission>, SinkError> {
        if let Some(kind) = *self.rejection.lock().unwrap() {
            return Err(SinkError {
                kind,
                message: format!("rejected: {kind}"),
            });
        }
        let verdicts = events
            .iter()
            .map(|event| event.dropped.map_or(Verdict::Accepted, Verdict::Dropped))
            .collect();
        self.events
            .lock()
            .unwrap()
            .extend(events.into_iter().map(|event| (site, event)));
        drop(self.pause.lock().await);
        Ok(Box::new(RecordedSubmission {
            verdicts,
            is_spooling: self.is_spooling.load(Ordering::Relaxed),
            waits: self.waits.clone(),
        }))
    }
}

struct RecordedSubmission {
    verdicts: Vec<Verdict>,
    is_spooling: bool,
    waits: Arc<Mutex<Vec<&'static str>>>,
}

#[async_trait::async_trait]
impl SinkSubmission for RecordedSubmission {
    async fn committed(&mut self) -> Result<Durability, SinkError> {
        self.waits.lock().unwrap().push("committed");
        Ok(if self.is_spooling {
            Durability::Spooled
        } else {
            Durability::Quorum
        })
    }

    async fn applied(self: Box<Self>) -> Result<Option<Vec<Verdict>>, SinkError> {
        self.waits.lock().unwrap().push("applied");
        Ok((!self.is_spooling).then_some(self.verdicts))
    }
}
