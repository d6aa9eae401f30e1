//! The in-memory view of the metadata, in which every request looks up sites, keys and groups.
//!
//! This file holds the tables. Each submodule reads and changes those of one subject.

pub(crate) mod audit_index;
pub(crate) mod cluster_records;
mod erasures;
pub(crate) mod exchange_rates;
mod features;
mod keys;
pub(crate) mod opened_link;
mod quotas;
mod records;
mod ring;
pub(crate) mod sharded;
pub(crate) mod site_schedule;
mod sites;
mod tenants;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicI64, AtomicUsize, Ordering},
    },
};

use arc_swap::{ArcSwap, ArcSwapOption, Guard};
use parking_lot::Mutex;
use ringtail_proto::{GroupId, NodeId, SiteId};
use ringtail_ring::SlotTable;

use self::{site_schedule::Subscribers, tenants::TenantIndex};
use crate::{
    access::{
        join_token::JoinToken,
        key::{Key, SecretHash},
        key_index::KeyIndex,
    },
    domain::Domain,
    ids::{JoinTokenId, KeyId},
    records::record::SiteRecords,
    ring::{
        cluster::Cluster, group_placement::GroupPlacement, node::Node, placement_map::PlacementMap,
        ring_state::RingState,
    },
    site::{
        Site, deleted_site::DeletedSite, erasure::Erasure, generation_set::SiteGenerationSet,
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

/// This node's view of the replicated metadata. A read briefly locks one shard, and a change touches only its own
/// entries, regardless of the number of sites.
pub struct MetadataView {
    /// Replaced as a whole when a snapshot is installed.
    tables: ArcSwap<Tables>,
    subscribers: Subscribers,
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
    /// The sites in `retentions` that keep their visits.
    keeping_visits: Mutex<BTreeSet<SiteId>>,
    deleted_sites: Sharded<SiteId, Arc<DeletedSite>>,
    records: Sharded<SiteId, Arc<SiteRecords>>,
    cluster_records: Arc<ClusterRecords>,
    quotas: ParsedQuotas,
    tenants: TenantIndex,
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
            keeping_visits: Mutex::default(),
            deleted_sites: Sharded::new(),
            records: Sharded::new(),
            cluster_records: Arc::default(),
            quotas: ParsedQuotas::new(),
            tenants: TenantIndex::new(),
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
            subscribers: Subscribers::default(),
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
        self.subscribers.all_changed();
    }

    /// Runs `access` with the index of the audit log.
    pub(crate) fn with_audit_index<T>(&self, access: impl FnOnce(&mut AuditIndex) -> T) -> T {
        access(&mut self.tables().audit_index.lock())
    }
}
