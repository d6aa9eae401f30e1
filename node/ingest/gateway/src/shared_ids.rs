//! Notices an id that very many devices send. It is probably a placeholder that no list has.

use std::{
    hash::{BuildHasher as _, BuildHasherDefault},
    sync::Arc,
};

use quick_cache::sync::Cache;
use ringtail_proto::{DropReason, SiteId, UnixMillis, is_placeholder_id};
use siphasher::sip::SipHasher13;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::{
    enricher::{EnrichMode, StepContext},
    steps::identity::VisitorSource,
};

const IDS_MAX: usize = 1 << 15;
const SITES_MAX: usize = 1_000;
const PERIOD_MS: i64 = 86_400_000;
/// Each device sets one of 64 bits. About 44 devices are needed to set this many.
const SHARED_BITS_MIN: u32 = 32;

/// The devices of the most frequent ids, and each site's latest shared id.
pub(crate) struct SharedIds {
    devices: Cache<u64, (UnixMillis, u64)>,
    found: Cache<SiteId, (UnixMillis, Arc<str>)>,
}

impl SharedIds {
    pub(crate) fn new() -> Self {
        Self {
            devices: Cache::new(IDS_MAX),
            found: Cache::new(SITES_MAX),
        }
    }

    pub(crate) fn of_site(&self, site: SiteId, now: UnixMillis) -> Option<String> {
        let (time, id) = self.found.get(&site)?;
        (now.0 - time.0 < PERIOD_MS).then(|| id.to_string())
    }

    fn record(&self, site: SiteId, id: &str, device: u64, now: UnixMillis) {
        let key = xxh3_64_with_seed(id.as_bytes(), site.0);
        let known = self
            .devices
            .get(&key)
            .filter(|(since, _)| now.0 - since.0 < PERIOD_MS);
        let (since, old) = known.unwrap_or((now, 0));
        let new = old | 1 << (device % 64);
        if new != old {
            self.devices.insert(key, (since, new));
            if new.count_ones() >= SHARED_BITS_MIN {
                self.found.insert(site, (now, id.into()));
            }
        }
    }
}

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let hit = context.hit;
    if !hit.has_identifier() || !matches!(context.mode, EnrichMode::Live) {
        return Ok(());
    }
    let site = context.site()?.id();
    let record = |id, device| {
        context
            .enricher
            .shared_ids
            .record(site, id, device, context.received_at)
    };
    if let Some(user) = hit.user().filter(|id| !is_placeholder_id(id.as_bytes())) {
        record(user, context.builder.visitor.0);
    }
    if let Some(id) = hit
        .client_id()
        .filter(|_| context.builder.visitor_source == VisitorSource::ClientId)
    {
        record(
            id,
            BuildHasherDefault::<SipHasher13>::default()
                .hash_one((context.address(), context.user_agent())),
        );
    }
    Ok(())
}
