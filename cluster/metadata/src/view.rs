//! The in-memory view of the metadata, in which every request looks up sites, keys and groups.

pub(crate) mod audit_index;
pub(crate) mod cluster_records;
pub(crate) mod exchange_rates;
pub(crate) mod opened_link;
mod quotas;
pub(crate) mod sharded;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicI64, AtomicUsize, Ordering},
    },
};

use arc_swap::{ArcSwap, ArcSwapOption, Guard};
use parking_lot::Mutex;
use ringtail_proto::{Feature, GroupId, NodeId, SiteConfig, SiteGeneration, SiteId, UnixMillis};
use ringtail_ring::SlotTable;

use crate::{
    access::{
        join_token::JoinToken,
        key::{Key, KeyRejection, Secret, SecretHash},
        key_index::KeyIndex,
    },
    domain::Domain,
    error::MetadataError,
    ids::{ErasureId, JoinTokenId, KeyId},
    records::{cluster_record::ClusterRow, record::SiteRecords, stored_config::StoredConfig},
    ring::{
        cluster::Cluster,
        group_placement::{GroupPlacement, METADATA_GROUP},
        node::Node,
        placement_map::{PlacementMap, placement_of},
        ring_state::RingState,
    },
    site::{
        Site,
        erasure::{Erasure, ErasureStage},
        generation_set::SiteGenerationSet,
        settings::{SettingsPush, settings_of},
        site_retention::SiteRetention,
    },
    view::{
        audit_index::AuditIndex, cluster_records::ClusterRecords, exchange_rates::ExchangeRates,
        quotas::ParsedQuotas, sharded::Sharded,
    },
};

/// A key and its last use, which is tracked in memory and persisted once a minute.
#[derive(Clone)]
struct KeyEntry {
    key: Arc<Key>,
    used: Arc<AtomicI64>,
}

/// The last-use time of a key that was never used.
const NEVER: i64 = i64::MIN;

/// This node's view of the replicated metadata. A read briefly locks one shard, and a change touches only its own
/// entries, regardless of the number of sites.
pub struct MetadataView {
    /// Replaced as a whole when a snapshot is installed.
    tables: ArcSwap<Tables>,
}

struct Tables {
    sites: Sharded<SiteId, Arc<Site>>,
    domains: Sharded<Domain, Arc<Site>>,
    keys: Sharded<KeyId, KeyEntry>,
    secrets: Sharded<SecretHash, KeyId>,
    key_index: Mutex<KeyIndex>,
    audit_index: Mutex<AuditIndex>,
    ring: Mutex<RingTables>,
    nodes: ArcSwap<Vec<Arc<Node>>>,
    tokens: ArcSwap<Vec<Arc<JoinToken>>>,
    placement: ArcSwap<PlacementMap>,
    cluster: ArcSwapOption<Cluster>,
    slots: ArcSwap<SlotTable>,
    awaiting_settings: Mutex<BTreeSet<SiteId>>,
    generation_sets: Sharded<SiteId, Arc<SiteGenerationSet>>,
    retentions: Sharded<SiteId, SiteRetention>,
    records: Sharded<SiteId, Arc<SiteRecords>>,
    cluster_records: Arc<ClusterRecords>,
    quotas: ParsedQuotas,
    exchange_rates: ArcSwap<ExchangeRates>,
    /// Sorted by id.
    erasures: ArcSwap<Vec<Arc<Erasure>>>,
    /// Stored separately, because counting the entries of a map locks every shard.
    site_count: AtomicUsize,
    key_count: AtomicUsize,
}

/// The source data of the small tables, which have few entries and rarely change.
#[derive(Clone, Default)]
struct RingTables {
    state: RingState,
    nodes: BTreeMap<NodeId, Arc<Node>>,
    tokens: BTreeMap<JoinTokenId, Arc<JoinToken>>,
    placements: BTreeMap<GroupId, Arc<GroupPlacement>>,
}

impl Tables {
    fn new() -> Self {
        Self {
            sites: Sharded::new(),
            domains: Sharded::new(),
            keys: Sharded::new(),
            secrets: Sharded::new(),
            key_index: Mutex::default(),
            audit_index: Mutex::default(),
            ring: Mutex::default(),
            nodes: ArcSwap::default(),
            tokens: ArcSwap::default(),
            placement: ArcSwap::default(),
            cluster: ArcSwapOption::empty(),
            slots: ArcSwap::from_pointee(
                SlotTable::even(1).expect("a ring of one partition is possible"),
            ),
            awaiting_settings: Mutex::default(),
            generation_sets: Sharded::new(),
            retentions: Sharded::new(),
            records: Sharded::new(),
            cluster_records: Arc::default(),
            quotas: ParsedQuotas::new(),
            exchange_rates: ArcSwap::default(),
            erasures: ArcSwap::default(),
            site_count: AtomicUsize::new(0),
            key_count: AtomicUsize::new(0),
        }
    }
}

impl MetadataView {
    pub(crate) fn new() -> Self {
        Self {
            tables: ArcSwap::from_pointee(Tables::new()),
        }
    }

    fn tables(&self) -> Guard<Arc<Tables>> {
        self.tables.load()
    }

    /// Atomically replaces the state with that of `other`. Key uses that are not persisted yet are kept.
    pub(crate) fn replace_with(&self, other: Self) {
        let next = other.tables.load_full();
        for entry in self.tables().keys.values() {
            if let Some(kept) = next.keys.get(&entry.key.id) {
                let used = entry.used.load(Ordering::Relaxed);
                kept.used.fetch_max(used, Ordering::Relaxed);
            }
        }
        self.tables.store(next);
    }

    /// Returns the site for a domain or alias as typed by a user: in any case or script and with surrounding
    /// whitespace. Falls back to the name with `www.` added or removed.
    #[must_use]
    pub fn site_by_domain(&self, domain: &str) -> Option<Arc<Site>> {
        let domain = Domain::normalise(domain);
        self.site_by_exact_domain(&domain)
            .or_else(|| self.site_by_exact_domain(&Domain::toggle_www(&domain)))
    }

    /// Returns the site with exactly this domain or alias.
    #[must_use]
    pub fn site_by_exact_domain(&self, domain: &str) -> Option<Arc<Site>> {
        self.tables().domains.get(domain)
    }

    /// Returns true if every node that will ever read the log supports a feature.
    #[must_use]
    pub fn has_feature(&self, feature: Feature) -> bool {
        self.feature_gate() >= feature.level()
    }

    /// Checks that all nodes support a feature.
    ///
    /// # Errors
    /// Fails with [`MetadataError::FeatureNotReady`] otherwise.
    pub fn check_feature(&self, feature: Feature) -> Result<(), MetadataError> {
        self.check_level(feature.level())
    }

    pub(crate) fn check_level(&self, needed: u32) -> Result<(), MetadataError> {
        let gate = self.feature_gate();
        if gate >= needed {
            Ok(())
        } else {
            Err(MetadataError::FeatureNotReady { needed, gate })
        }
    }

    /// Returns the site for a domain if it can accept events, which requires its settings to be in its partition's log.
    #[must_use]
    pub fn site_for_events(&self, domain: &str) -> Option<Arc<Site>> {
        self.site_by_domain(domain)
            .filter(|site| site.has_delivered_settings())
    }

    /// Returns the site with this id.
    #[must_use]
    pub fn site(&self, site: SiteId) -> Option<Arc<Site>> {
        self.tables().sites.get(&site)
    }

    /// Returns all sites, ordered by id. This is too slow for the request path.
    #[must_use]
    pub fn sites(&self) -> Vec<Arc<Site>> {
        let mut sites = self.tables().sites.values();
        sites.sort_unstable_by_key(|site| site.id);
        sites
    }

    /// Visits all sites in arbitrary order. There may be a million.
    pub fn for_each_site(&self, visit: impl FnMut(&Arc<Site>)) {
        self.tables().sites.for_each(visit);
    }

    /// Returns the sites whose records match, ordered by id. Sites without records are not visited.
    #[must_use]
    pub fn sites_by_records(&self, matches: impl Fn(&SiteRecords) -> bool) -> Vec<Arc<Site>> {
        let mut ids = self.tables().records.keys_where(|records| matches(records));
        ids.sort_unstable();
        ids.into_iter().filter_map(|id| self.site(id)).collect()
    }

    /// Returns the number of sites.
    #[must_use]
    pub fn site_count(&self) -> usize {
        self.tables().site_count.load(Ordering::Relaxed)
    }

    /// Returns true if the ring has never had a site. A deleted site is detected by its erasure.
    #[must_use]
    pub fn never_had_a_site(&self) -> bool {
        self.site_count() == 0 && self.tables().erasures.load().is_empty()
    }

    /// Returns the key for a secret that a client sent, and records its use.
    ///
    /// # Errors
    /// Fails if no key has this secret, or if the key is revoked or has expired.
    pub fn key_by_secret(&self, secret: &str, now: UnixMillis) -> Result<Arc<Key>, KeyRejection> {
        if !Secret::has_valid_length(secret) {
            return Err(KeyRejection::Unknown);
        }
        let entry = self
            .tables()
            .secrets
            .get(&SecretHash::of(secret))
            .and_then(|key| self.tables().keys.get(&key))
            .ok_or(KeyRejection::Unknown)?;
        if entry.key.is_revoked {
            return Err(KeyRejection::Revoked(entry.key.id));
        }
        if entry.key.is_expired(now) {
            return Err(KeyRejection::Expired(entry.key.id));
        }
        entry.used.fetch_max(now.0, Ordering::Relaxed);
        Ok(entry.key)
    }

    /// Returns the key with this id, including its last use.
    #[must_use]
    pub fn key(&self, key: KeyId) -> Option<Arc<Key>> {
        self.tables().keys.get(&key).map(KeyEntry::with_last_use)
    }

    /// Returns the id of the key whose secret has this hash, even if the key is revoked or has expired.
    #[must_use]
    pub fn key_of_hash(&self, hash: &SecretHash) -> Option<KeyId> {
        self.tables().secrets.get(hash)
    }

    /// Returns a site's keys, ordered by id and including their last use.
    #[must_use]
    pub fn keys_of(&self, site: SiteId) -> Vec<Arc<Key>> {
        self.keys_after(Some(site), KeyId(0), usize::MAX).0
    }

    /// Returns the key that an actor stands for. Returns `None` without parent keys, because older nodes ignore that key when
    /// they apply a command.
    pub(crate) fn key_of_actor(&self, actor: &str) -> Option<Arc<Key>> {
        let id = Key::id_of_actor(actor).filter(|_| self.has_feature(Feature::ParentKeys));
        self.stored_key(id?)
    }

    /// Returns the revoked key that is evicted first.
    pub(crate) fn oldest_revoked_key(&self) -> Option<KeyId> {
        self.tables().key_index.lock().oldest_revoked()
    }

    /// Returns all keys, ordered by id and including their last use. There may be millions.
    #[must_use]
    pub fn keys(&self) -> Vec<Arc<Key>> {
        self.keys_after(None, KeyId(0), usize::MAX).0
    }

    /// Returns up to `count_max` keys after an id, of one site or of all sites, including their last use. Also returns
    /// the id to continue after if there are more.
    #[must_use]
    pub fn keys_after(
        &self,
        site: Option<SiteId>,
        after: KeyId,
        count_max: usize,
    ) -> (Vec<Arc<Key>>, Option<KeyId>) {
        let first = KeyId(after.0.saturating_add(1));
        let (index, one_more) = (&self.tables().key_index, count_max.saturating_add(1));
        let mut keys = index.lock().ids_from(site, first, one_more);
        let has_more = keys.len() > count_max;
        keys.truncate(count_max);
        let last = keys.last().copied().filter(|_| has_more);
        let keys = keys.into_iter().filter_map(|key| self.key(key)).collect();
        (keys, last)
    }

    /// Returns the number of keys, including revoked ones.
    #[must_use]
    pub fn key_count(&self) -> usize {
        self.tables().key_count.load(Ordering::Relaxed)
    }

    /// Returns up to `max` key uses that are not persisted yet, starting with the keys whose persisted use is oldest.
    /// Scans all keys.
    #[must_use]
    pub fn unwritten_uses(&self, max: usize) -> Vec<(KeyId, UnixMillis)> {
        let mut uses = Vec::new();
        self.tables().keys.for_each(|entry| {
            let used = entry.used.load(Ordering::Relaxed);
            let written = entry.key.last_used.map_or(NEVER, |time| time.0);
            if used > written {
                uses.push((written, entry.key.id, UnixMillis(used)));
            }
        });
        uses.sort_unstable();
        uses.truncate(max);
        let uses = uses.into_iter().map(|(_, key, used)| (key, used));
        uses.collect()
    }

    /// Returns all nodes, ordered by id and including those that have left.
    #[must_use]
    pub fn nodes(&self) -> Vec<Arc<Node>> {
        self.tables().nodes.load().to_vec()
    }

    /// Returns the node with this id.
    #[must_use]
    pub fn node(&self, node: NodeId) -> Option<Arc<Node>> {
        let tables = self.tables();
        let nodes = tables.nodes.load();
        let position = nodes.binary_search_by_key(&node, |node| node.id).ok()?;
        nodes.get(position).cloned()
    }

    /// Returns all join tokens, ordered by id and including used and expired ones.
    #[must_use]
    pub fn join_tokens(&self) -> Vec<Arc<JoinToken>> {
        self.tables().tokens.load().to_vec()
    }

    /// Returns the current and target placement of each group, including the metadata group. The map is empty until the
    /// first node is registered.
    #[must_use]
    pub fn placement(&self) -> Arc<PlacementMap> {
        self.tables().placement.load_full()
    }

    /// Returns the partitions for which a node has or must have a replica.
    #[must_use]
    pub fn hosted_by(&self, node: NodeId) -> BTreeSet<GroupId> {
        let placement = self.placement();
        let hosted = placement
            .iter()
            .filter(|(group, entry)| **group != METADATA_GROUP && entry.hosts.contains(&node));
        hosted.map(|(group, _)| *group).collect()
    }

    /// Returns those of the groups that only this node has held since bootstrap, so that it can initialize itself as
    /// their first member. A group that has ever moved already has members, even if this node does not know them.
    #[must_use]
    pub fn never_moved(&self, node: NodeId, groups: &BTreeSet<GroupId>) -> BTreeSet<GroupId> {
        let placement = self.placement();
        let is_original = |group: &GroupId| {
            placement
                .get(group)
                .is_none_or(|entry| entry.revision == 0 && entry.voters == [node])
        };
        groups.iter().copied().filter(is_original).collect()
    }

    /// Returns the peer address of each member that has announced one.
    #[must_use]
    pub fn peer_addresses(&self) -> BTreeMap<NodeId, String> {
        let nodes = self.nodes();
        let members = nodes.iter().filter(|node| node.is_member());
        members
            .filter(|node| !node.addresses.peer.is_empty())
            .map(|node| (node.id, node.addresses.peer.clone()))
            .collect()
    }

    /// Returns the maximum number of replicas per group: 1, 3 or 5.
    #[must_use]
    pub fn replicas_max(&self) -> usize {
        usize::from(self.ring_state().replicas_max)
    }

    /// Returns the highest feature level that all members support, so that any of them can read data written at that
    /// level.
    #[must_use]
    pub fn feature_level(&self) -> u32 {
        let tables = self.tables();
        let nodes = tables.nodes.load();
        let members = nodes.iter().filter(|node| node.is_member());
        members.map(|node| node.feature_level).min().unwrap_or(0)
    }

    /// Returns true unless the node has left the ring, after which its certificate is no longer accepted. An unknown
    /// node is accepted if its id is higher than all allocated ids, because it may have just joined; otherwise it left
    /// and was evicted.
    #[must_use]
    pub fn is_peer_allowed(&self, node: NodeId) -> bool {
        let greatest = self.nodes().last().map_or(0, |node| node.id.0);
        match self.node(node) {
            Some(existing) => existing.is_member(),
            None => node.0 > greatest.max(self.ring_state().last_node),
        }
    }

    /// Returns the minimum feature level that a binary must support to be in the ring, because data may have been
    /// written at that level.
    #[must_use]
    pub fn feature_gate(&self) -> u32 {
        self.ring_state().feature_gate
    }

    /// Returns the ring's description, or `None` before bootstrap.
    #[must_use]
    pub fn cluster(&self) -> Option<Arc<Cluster>> {
        self.tables().cluster.load_full()
    }

    /// Returns the mapping from slots to groups.
    #[must_use]
    pub fn slots(&self) -> Arc<SlotTable> {
        self.tables().slots.load_full()
    }

    /// Returns the group of a site.
    #[must_use]
    pub fn group_of(&self, site: SiteId) -> GroupId {
        self.tables().slots.load().group_of(site)
    }

    /// Returns up to `max` sites' settings that are missing from their partitions' logs, oldest sites first.
    ///
    /// The metadata log and the partition logs have no common order. The caller therefore first commits each push to
    /// the site's partition and then confirms it with [`crate::Metadata::confirm_settings_delivered`]. After a crash in
    /// between, the same revision is pushed again, and the partition ignores it.
    ///
    /// # Errors
    /// Fails if a site's time zone is not in this binary's database.
    pub fn settings_to_push(&self, max: usize) -> Result<Vec<SettingsPush>, MetadataError> {
        let sites: Vec<_> = self
            .tables()
            .awaiting_settings
            .lock()
            .iter()
            .take(max)
            .copied()
            .collect();
        sites
            .into_iter()
            .filter_map(|site| self.site(site))
            .map(|site| settings_of(&site))
            .collect()
    }

    /// Returns the number of sites whose settings are waiting to be pushed.
    #[must_use]
    pub fn awaiting_settings_count(&self) -> usize {
        self.tables().awaiting_settings.lock().len()
    }

    /// Returns a site's generations, or `None` if it was never reprocessed.
    #[must_use]
    pub fn generation_set(&self, site: SiteId) -> Option<Arc<SiteGenerationSet>> {
        self.tables().generation_sets.get(&site)
    }

    /// Returns the generations of all reprocessed sites, ordered by site.
    #[must_use]
    pub fn generation_sets(&self) -> Vec<Arc<SiteGenerationSet>> {
        let mut generation_sets = self.tables().generation_sets.values();
        generation_sets.sort_unstable_by_key(|generation_set| generation_set.site);
        generation_sets
    }

    /// Returns the generation of a site that queries read.
    #[must_use]
    pub fn serving(&self, site: SiteId) -> SiteGeneration {
        let generation_set = self.generation_set(site);
        generation_set.map_or_else(
            || SiteGeneration::first(site),
            |generation_set| generation_set.serving(),
        )
    }

    /// Runs `access` with the index of the audit log.
    pub(crate) fn with_audit_index<T>(&self, access: impl FnOnce(&mut AuditIndex) -> T) -> T {
        access(&mut self.tables().audit_index.lock())
    }

    pub(crate) fn put_retention(&self, retention: SiteRetention) {
        let retentions = &self.tables().retentions;
        match retention.archive_days {
            0 => retentions.remove(&retention.site),
            _ => retentions.insert(retention.site, retention),
        };
    }

    /// Returns a site's records.
    #[must_use]
    pub fn records(&self, site: SiteId) -> Arc<SiteRecords> {
        self.tables().records.get(&site).unwrap_or_default()
    }

    pub(crate) fn put_records(&self, site: SiteId, records: SiteRecords) {
        self.refresh_config(site, &records);
        self.tables().records.insert(site, Arc::new(records));
    }

    /// Replaces the site if its settings record has changed, so that readers need no second lookup.
    fn refresh_config(&self, id: SiteId, records: &SiteRecords) {
        if StoredConfig::row(records) == StoredConfig::row(&self.records(id)) {
            return;
        }
        // The record was validated before it entered the log, and applying the log must not fail.
        let config = StoredConfig::of(records).and_then(|stored| stored.parse::<SiteConfig>());
        let config = config.unwrap_or_else(|error| {
            tracing::error!(site = %id, %error, "metadata: using the default settings for the site");
            SiteConfig::default()
        });
        if let Some(site) = self.site(id) {
            let config = Arc::new(config);
            self.put_site(Arc::new(Site {
                config,
                ..Site::clone(&site)
            }));
        }
    }

    /// The records that belong to the whole ring.
    #[must_use]
    pub fn cluster_records(&self) -> Arc<ClusterRecords> {
        Arc::clone(&self.tables().cluster_records)
    }

    pub(crate) fn put_cluster_record(&self, row: ClusterRow) {
        let row = self.tables().cluster_records.put(row);
        self.refresh_exchange_rates(&row);
        self.refresh_quotas(&row);
    }

    pub(crate) fn remove_cluster_record(&self, id: u64) {
        if let Some(row) = self.tables().cluster_records.remove(id) {
            self.refresh_exchange_rates(&row);
            self.refresh_quotas(&row);
        }
    }

    /// Returns all erasures, ordered by id and including finished ones.
    #[must_use]
    pub fn erasures(&self) -> Vec<Arc<Erasure>> {
        self.tables().erasures.load().to_vec()
    }

    /// Returns true while a generation of the site is being built for an erasure.
    #[must_use]
    pub fn is_erasing(&self, site: SiteId) -> bool {
        let tables = self.tables();
        let erasures = tables.erasures.load();
        let mut erasures = erasures.iter();
        erasures.any(|erasure| erasure.site == site && erasure.stage == ErasureStage::Building)
    }

    /// Returns the erasure with this id.
    #[must_use]
    pub fn erasure(&self, id: ErasureId) -> Option<Arc<Erasure>> {
        let tables = self.tables();
        let erasures = tables.erasures.load();
        let mut found = erasures.iter().filter(|erasure| erasure.id == id);
        found.next().cloned()
    }

    /// Inserts or replaces an erasure. Only one thread applies commands, so this read-modify-write cannot race.
    pub(crate) fn put_erasure(&self, erasure: Arc<Erasure>) {
        let mut erasures = self.erasures();
        match erasures.binary_search_by_key(&erasure.id, |existing| existing.id) {
            Ok(position) => erasures
                .splice(position..=position, [erasure])
                .for_each(drop),
            Err(position) => erasures.insert(position, erasure),
        }
        self.tables().erasures.store(Arc::new(erasures));
    }

    pub(crate) fn remove_erasure(&self, id: ErasureId) {
        let mut erasures = self.erasures();
        erasures.retain(|erasure| erasure.id != id);
        self.tables().erasures.store(Arc::new(erasures));
    }

    pub(crate) fn remove_site(&self, site: SiteId) {
        let tables = self.tables();
        tables.generation_sets.remove(&site);
        tables.retentions.remove(&site);
        tables.records.remove(&site);
        tables.awaiting_settings.lock().remove(&site);
        let Some(former) = tables.sites.remove(&site) else {
            return;
        };
        for domain in former.domains() {
            tables.domains.remove(domain);
        }
        tables.site_count.fetch_sub(1, Ordering::Relaxed);
    }

    pub(crate) fn put_generation_set(&self, generation_set: Arc<SiteGenerationSet>) {
        self.tables()
            .generation_sets
            .insert(generation_set.site, generation_set);
    }

    pub(crate) fn put_site(&self, site: Arc<Site>) {
        let former = self.tables().sites.insert(site.id, Arc::clone(&site));
        if former.is_none() {
            self.tables().site_count.fetch_add(1, Ordering::Relaxed);
        }
        for domain in site.domains() {
            self.tables()
                .domains
                .insert(domain.clone(), Arc::clone(&site));
        }
        for domain in former.iter().flat_map(|former| former.domains()) {
            if !site.domains().any(|kept| kept == domain) {
                self.tables().domains.remove(domain);
            }
        }
        let tables = self.tables();
        let mut awaiting = tables.awaiting_settings.lock();
        if site.awaits_settings() {
            awaiting.insert(site.id);
        } else {
            awaiting.remove(&site.id);
        }
    }

    pub(crate) fn put_key(&self, key: Arc<Key>) {
        let written = key.last_used.map_or(NEVER, |time| time.0);
        let former = self.tables().keys.get(&key.id);
        let used = match &former {
            Some(former) => Arc::clone(&former.used),
            None => Arc::new(AtomicI64::new(NEVER)),
        };
        used.fetch_max(written, Ordering::Relaxed);
        let (id, hash) = (key.id, key.secret_hash);
        self.tables().key_index.lock().put(&key);
        self.tables().keys.insert(id, KeyEntry { key, used });
        self.tables().secrets.insert(hash, id);
        if former.is_none() {
            self.tables().key_count.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(crate) fn remove_key(&self, key: KeyId) {
        if let Some(former) = self.tables().keys.remove(&key) {
            self.tables().secrets.remove(&former.key.secret_hash);
            self.tables().key_index.lock().remove(&former.key);
            self.tables().key_count.fetch_sub(1, Ordering::Relaxed);
        }
    }

    /// Returns the key as it is stored, without uses that are not persisted yet.
    pub(crate) fn stored_key(&self, key: KeyId) -> Option<Arc<Key>> {
        self.tables().keys.get(&key).map(|entry| entry.key)
    }

    /// Returns the number of nodes that have not left.
    pub(crate) fn member_count(&self) -> usize {
        let tables = self.tables();
        let nodes = tables.nodes.load();
        nodes.iter().filter(|node| node.is_member()).count()
    }

    pub(crate) fn ring_state(&self) -> RingState {
        self.tables().ring.lock().state
    }

    pub(crate) fn join_token(&self, token: JoinTokenId) -> Option<Arc<JoinToken>> {
        self.tables().ring.lock().tokens.get(&token).cloned()
    }

    pub(crate) fn put_ring_state(&self, state: RingState) {
        self.tables().ring.lock().state = state;
    }

    pub(crate) fn put_node(&self, node: Arc<Node>) {
        let tables = self.tables();
        tables.ring.lock().nodes.insert(node.id, node);
        tables.publish_nodes();
    }

    pub(crate) fn remove_node(&self, node: NodeId) {
        let tables = self.tables();
        tables.ring.lock().nodes.remove(&node);
        tables.publish_nodes();
    }

    pub(crate) fn put_token(&self, token: Arc<JoinToken>) {
        let tables = self.tables();
        tables.ring.lock().tokens.insert(token.id, token);
        tables.publish_tokens();
    }

    pub(crate) fn remove_token(&self, token: JoinTokenId) {
        let tables = self.tables();
        tables.ring.lock().tokens.remove(&token);
        tables.publish_tokens();
    }

    /// Stores the placements and publishes them together.
    pub(crate) fn put_placements(
        &self,
        placements: impl IntoIterator<Item = (GroupId, Arc<GroupPlacement>)>,
    ) {
        let tables = self.tables();
        tables.ring.lock().placements.extend(placements);
        tables.publish_placement();
    }

    pub(crate) fn put_cluster(&self, cluster: Arc<Cluster>) {
        let tables = self.tables();
        tables.slots.store(Arc::new(cluster.slots.clone()));
        tables.cluster.store(Some(cluster));
        tables.publish_placement();
    }
}

/// Each small table is published to readers as a single value.
impl Tables {
    fn publish_nodes(&self) {
        let nodes = self.ring.lock().nodes.values().cloned().collect();
        self.nodes.store(Arc::new(nodes));
        self.publish_placement();
    }

    fn publish_tokens(&self) {
        let tokens = self.ring.lock().tokens.values().cloned().collect();
        self.tokens.store(Arc::new(tokens));
    }

    fn publish_placement(&self) {
        let groups = self.cluster.load().as_ref().map(|cluster| cluster.groups);
        let ring = self.ring.lock();
        let placement = placement_of(groups, ring.nodes.values(), &ring.placements);
        self.placement.store(Arc::new(placement));
    }
}

impl KeyEntry {
    fn with_last_use(self) -> Arc<Key> {
        let used = self.used.load(Ordering::Relaxed);
        let written = self.key.last_used.map_or(NEVER, |time| time.0);
        if used <= written {
            return self.key;
        }
        let mut key = Arc::unwrap_or_clone(self.key);
        key.last_used = Some(UnixMillis(used));
        Arc::new(key)
    }
}
