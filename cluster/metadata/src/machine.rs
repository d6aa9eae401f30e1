//! The state machine of group 0, which applies commands to the stored rows and the in-memory view.

pub(crate) mod command;
pub(crate) mod decide;
pub(crate) mod decide_cluster_records;
pub(crate) mod decide_deleted_site;
mod decide_erasure;
mod decide_growth;
mod decide_keys;
pub(crate) mod decide_placement;
pub(crate) mod decide_ring;
pub(crate) mod decision;
pub(crate) mod rows;
pub(crate) mod snapshot;
pub(crate) mod validate;
pub(crate) mod validate_records;

use std::{ops::ControlFlow, sync::Arc};

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use ringtail_checkpoint::{CheckpointStore, GroupBatch, GroupSnapshot, GroupStore};
use ringtail_proto::{GroupId, LogIndex, SiteId, UnixMillis};
use ringtail_raft::{
    CommittedEntry, DurableIndex, EntryBody, LogPosition, Machine, MachineError, SnapshotSink,
    SnapshotSource,
};
use tokio::sync::watch;

use crate::{
    access::{audit::AuditRecord, join_token::JoinToken, key::Key},
    error::MetadataError,
    machine::{
        command::{CommandOutcome, MetadataEntry},
        decide::decide,
        decision::Change,
        rows::{Head, RowFamily},
    },
    records::record::RecordRow,
    ring::group_placement::{GroupPlacement, METADATA_GROUP},
    versioned::encode,
    view::MetadataView,
};

/// The state machine of group 0. All rows changed by a batch of entries are committed atomically with the applied
/// position, so the store always holds the state at exactly one position.
pub struct MetadataMachine {
    pub(crate) shared: Arc<MachineState>,
}

/// The state that the machine shares with a snapshot sink.
pub(crate) struct MachineState {
    pub(crate) store: Arc<dyn CheckpointStore>,
    pub(crate) view: Arc<MetadataView>,
    pub(crate) apply_state: Mutex<ApplyState>,
    pub(crate) applied: watch::Sender<LogIndex>,
}

/// The state that only apply uses.
pub(crate) struct ApplyState {
    /// Replaced when a snapshot is installed.
    pub(crate) rows: Arc<dyn GroupStore>,
    head: Head,
    membership: Option<Bytes>,
}

impl ApplyState {
    /// Loads the applied position and the view from the rows of group 0.
    pub(crate) fn open(store: &dyn CheckpointStore) -> Result<(Self, MetadataView), MetadataError> {
        let rows = store
            .group(METADATA_GROUP)
            .map_err(MetadataError::storage)?;
        let snapshot = rows.snapshot();
        let head: Head = rows::read(&*snapshot, "head row", &rows::HEAD)?.unwrap_or_default();
        let membership = snapshot
            .get(&rows::MEMBERSHIP)
            .map_err(MetadataError::storage)?
            .map(rows::membership_from_row)
            .transpose()?;
        let view = MetadataView::new();
        load(&*snapshot, &view)?;
        tracing::debug!(
            index = %index_of(&head),
            sites = view.site_count(),
            keys = view.key_count(),
            "metadata loaded"
        );
        let apply_state = Self {
            rows,
            head,
            membership,
        };
        Ok((apply_state, view))
    }

    /// Returns the last applied index.
    pub(crate) fn index(&self) -> LogIndex {
        index_of(&self.head)
    }

    /// Returns the time of the last applied entry.
    pub(crate) const fn at(&self) -> UnixMillis {
        self.head.at
    }

    /// Returns the position up to which the rows are complete.
    pub(crate) fn durable_index(&self) -> DurableIndex {
        DurableIndex {
            position: self.head.position.map(LogPosition::from),
            membership: self.membership.clone(),
        }
    }
}

pub(crate) fn index_of(head: &Head) -> LogIndex {
    head.position
        .map_or(LogIndex(0), |position| LogPosition::from(position).index)
}

impl MetadataMachine {
    /// Loads the state from the rows of group 0.
    ///
    /// # Errors
    /// Fails if a row cannot be read or was written by a newer binary.
    pub fn open(store: Arc<dyn CheckpointStore>) -> Result<Self, MetadataError> {
        let (apply_state, view) = ApplyState::open(&*store)?;
        let shared = MachineState {
            store,
            view: Arc::new(view),
            applied: watch::Sender::new(apply_state.index()),
            apply_state: Mutex::new(apply_state),
        };
        Ok(Self {
            shared: Arc::new(shared),
        })
    }

    /// Returns the in-memory view of the state.
    #[must_use]
    pub fn view(&self) -> Arc<MetadataView> {
        Arc::clone(&self.shared.view)
    }

    /// Returns a watcher for the last applied index.
    #[must_use]
    pub fn applied(&self) -> watch::Receiver<LogIndex> {
        self.shared.applied.subscribe()
    }

    /// Returns the time of the last applied entry.
    #[must_use]
    pub fn applied_time(&self) -> UnixMillis {
        self.shared.apply_state.lock().at()
    }

    /// Returns the position up to which the store is complete. It becomes durable when the store is persisted.
    #[must_use]
    pub fn current_durable_index(&self) -> DurableIndex {
        self.shared.apply_state.lock().durable_index()
    }

    /// Returns up to `max` of the latest audit records, newest first.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn audit(&self, max: usize) -> Result<Vec<AuditRecord>, MetadataError> {
        let (snapshot, first) = {
            let apply_state = self.shared.apply_state.lock();
            let view = &self.shared.view;
            let first = view.with_audit_index(|index| index.first_of_latest(max));
            (
                apply_state.rows.snapshot(),
                first.unwrap_or(apply_state.head.audit_next),
            )
        };
        let mut records = Vec::new();
        let add = |_, record| records.push(record);
        rows::read_extended_family(&*snapshot, "audit row", RowFamily::Audit, first, add)?;
        records.reverse();
        Ok(records)
    }

    /// Applies a batch of entries and commits their changes.
    fn apply_all(&self, entries: Vec<CommittedEntry>) -> Result<Vec<Bytes>, MetadataError> {
        let mut apply_state = self.shared.apply_state.lock();
        let applied = apply_state
            .head
            .position
            .map(|position| LogPosition::from(position).index);
        let mut batch = GroupBatch::new();
        let mut replies = Vec::with_capacity(entries.len());
        for entry in entries {
            // The rows already reflect this entry, and no caller is waiting for its reply.
            if Some(entry.position.index) <= applied {
                replies.push(Bytes::new());
                continue;
            }
            let reply = match entry.body {
                EntryBody::Blank => Bytes::new(),
                EntryBody::Membership(membership) => {
                    batch.put(&rows::MEMBERSHIP, rows::membership_to_row(&membership));
                    apply_state.membership = Some(membership);
                    Bytes::new()
                }
                EntryBody::Command(bytes) => {
                    let decoded = MetadataEntry::from_log(&bytes)?;
                    let index = entry.position.index;
                    encode(&self.apply_one(&mut apply_state.head, &mut batch, index, decoded))
                }
            };
            apply_state.head.position = Some(entry.position.into());
            replies.push(reply);
        }
        let position = apply_state.head.position.map(LogPosition::from);
        if let Some(position) = position
            && Some(position.index) > applied
        {
            batch.put(&rows::HEAD, encode(&apply_state.head));
            apply_state
                .rows
                .commit(batch)
                .map_err(MetadataError::storage)?;
            self.shared.applied.send_replace(position.index);
        }
        Ok(replies)
    }

    fn apply_one(
        &self,
        head: &mut Head,
        batch: &mut GroupBatch,
        index: LogIndex,
        entry: MetadataEntry,
    ) -> Result<CommandOutcome, MetadataError> {
        head.at = UnixMillis(head.at.0.max(entry.at.0));
        let (is_audited, summary) = if entry.command.is_housekeeping() {
            (false, String::new())
        } else {
            (true, entry.command.to_string())
        };
        let decision = decide(&self.shared.view, head, &entry.who, entry.command);
        // The proposer retries immediately, so only that retry is audited.
        let is_outdated = matches!(
            decision,
            Err(MetadataError::RecordsChanged { .. } | MetadataError::ClusterRecordChanged { .. })
        );
        if is_audited && !is_outdated {
            let (site, share_max) = self.shared.view.audit_share(&entry.who);
            let record = AuditRecord {
                index,
                at: head.at,
                site,
                who: entry.who,
                why: entry.why,
                what: summary,
                refused: decision.as_ref().err().cloned(),
            };
            self.append_audit_record(head, batch, &record, share_max);
        }
        let decision = decision?;
        for change in decision.changes {
            self.apply_change(batch, change);
        }
        Ok(decision.outcome)
    }

    fn apply_change(&self, batch: &mut GroupBatch, change: Change) {
        match change {
            Change::Cluster(cluster) => {
                batch.put(&rows::CLUSTER, rows::cluster_to_row(&cluster));
                self.shared.view.put_cluster(cluster);
            }
            Change::Node(node) => {
                batch.put(&rows::node_row(node.id), rows::node_to_row(&node));
                self.shared.view.put_node(node);
            }
            Change::RemoveNode(node) => {
                batch.remove(&rows::node_row(node));
                self.shared.view.remove_node(node);
            }
            Change::Ring(ring) => {
                batch.put(&rows::RING, rows::ring_to_row(&ring));
                self.shared.view.put_ring_state(ring);
            }
            Change::Token(token) => {
                batch.put(&rows::token_row(token.id), encode(&*token));
                self.shared.view.put_token(token);
            }
            Change::RemoveToken(token) => {
                batch.remove(&rows::token_row(token));
                self.shared.view.remove_token(token);
            }
            Change::Placement(group, placement) => {
                batch.put(&rows::placement_row(group), encode(&*placement));
                self.shared.view.put_placements([(group, placement)]);
            }
            Change::GenerationSet(generation_set) => {
                batch.put(
                    &rows::generation_set_row(generation_set.site),
                    rows::generation_set_to_row(&generation_set),
                );
                self.shared.view.put_generation_set(generation_set);
            }
            Change::Retention(retention) => {
                let row = rows::retention_row(retention.site);
                match retention.archive_days {
                    0 => batch.remove(&row),
                    _ => batch.put(&row, rows::retention_to_row(&retention)),
                }
                self.shared.view.put_retention(retention);
            }
            Change::DeletedSite(site, deleted) => {
                let row = rows::deleted_site_row(site);
                match &deleted {
                    Some(deleted) => batch.put(&row, encode(&**deleted)),
                    None => batch.remove(&row),
                }
                self.shared.view.put_deleted_site(site, deleted);
            }
            Change::Records(site, rows) => {
                let records = self.shared.view.records(site).with_rows(&rows);
                batch.put(&rows::records_row(site), encode(&records.revision));
                for RecordRow { kind, id, value } in rows {
                    let row = rows::record_row(site, &kind, id);
                    match value {
                        Some(value) => batch.put(&row, value.into()),
                        None => batch.remove(&row),
                    }
                }
                self.shared.view.put_records(site, records);
            }
            Change::ClusterRecord(row) => {
                batch.put(&rows::cluster_record_row(row.id), encode(&row));
                self.shared.view.put_cluster_record(row);
            }
            Change::RemoveClusterRecord(id) => {
                batch.remove(&rows::cluster_record_row(id));
                self.shared.view.remove_cluster_record(id);
            }
            Change::LastClusterRecord(id) => {
                batch.put(&rows::LAST_CLUSTER_RECORD, encode(&id));
                self.shared.view.cluster_records().set_last_id(id);
            }
            Change::RemoveSite(site) => {
                for (kind, id) in self.shared.view.records(site).rows.keys() {
                    batch.remove(&rows::record_row(site, kind, *id));
                }
                batch.remove(&rows::records_row(site));
                batch.remove(&rows::site_row(site));
                batch.remove(&rows::generation_set_row(site));
                batch.remove(&rows::retention_row(site));
                batch.remove(&rows::deleted_site_row(site));
                self.shared.view.remove_site(site);
            }
            Change::Erasure(erasure) => {
                batch.put(
                    &rows::erasure_row(erasure.id),
                    rows::erasure_to_row(&erasure),
                );
                self.shared.view.put_erasure(erasure);
            }
            Change::RemoveErasure(erasure) => {
                batch.remove(&rows::erasure_row(erasure));
                self.shared.view.remove_erasure(erasure);
            }
            Change::Site(site) => {
                batch.put(&rows::site_row(site.id), rows::site_to_row(&site));
                self.shared.view.put_site(site);
            }
            Change::Key(key) => {
                batch.put(&rows::key_row(key.id), rows::key_to_row(&key));
                self.shared.view.put_key(key);
            }
            Change::RemoveKey(key) => {
                batch.remove(&rows::key_row(key));
                self.shared.view.remove_key(key);
            }
        }
    }

    /// Appends a record to the audit log. Evicts the oldest records beyond the site's share, and then those beyond the
    /// limit of the ring.
    fn append_audit_record(
        &self,
        head: &mut Head,
        batch: &mut GroupBatch,
        record: &AuditRecord,
        share_max: u32,
    ) {
        let view = &self.shared.view;
        batch.put(
            &rows::audit_row(head.audit_next),
            rows::audit_to_row(record),
        );
        let limits = view.cluster().map(|cluster| cluster.limits);
        let records_max = limits.unwrap_or_default().audit_records_max as usize;
        let share = record.site.map(|site| (site, share_max as usize));
        let share = share.filter(|(_, share)| *share > 0);
        view.with_audit_index(|index| {
            index.insert(head.audit_next, record.site);
            head.audit_next += 1;
            while let Some(number) = share
                .and_then(|(site, share)| index.evict_of_site(site, share))
                .or_else(|| index.evict(records_max))
            {
                batch.remove(&rows::audit_row(number));
            }
            head.audit_first = index.first().unwrap_or(head.audit_next);
        });
    }
}

#[async_trait]
impl Machine for MetadataMachine {
    async fn durable_index(&self) -> Result<DurableIndex, MachineError> {
        Ok(self.current_durable_index())
    }

    async fn apply(&self, entries: Vec<CommittedEntry>) -> Result<Vec<Bytes>, MachineError> {
        let count = entries.len() as u64;
        // The commit can wait for the store's flushes, which must not block a thread of the runtime.
        let machine = Self {
            shared: Arc::clone(&self.shared),
        };
        let applied = ringtail_runtime::spawn_blocking(move || machine.apply_all(entries)).await;
        let replies = applied
            .map_err(|error| MachineError::new(error.to_string()))?
            .map_err(|error| MachineError::new(error.to_string()))?;
        metrics::counter!("ringtail_replicate_metadata_entries_total").increment(count);
        metrics::gauge!("ringtail_replicate_metadata_sites")
            .set(self.shared.view.site_count() as f64);
        Ok(replies)
    }

    async fn snapshot(&self) -> Result<(DurableIndex, Box<dyn SnapshotSource>), MachineError> {
        let (durable_index, source) = self.snapshot_source();
        Ok((durable_index, Box::new(source)))
    }

    async fn receive_snapshot(&self) -> Result<Box<dyn SnapshotSink>, MachineError> {
        Ok(Box::new(self.snapshot_sink().await?))
    }
}

pub(crate) fn load(snapshot: &dyn GroupSnapshot, view: &MetadataView) -> Result<(), MetadataError> {
    if let Some(cluster) = rows::read_cluster(snapshot)? {
        view.put_cluster(Arc::new(cluster));
    }
    if let Some(ring) = rows::read_ring(snapshot)? {
        view.put_ring_state(ring);
    }
    rows::read_sites(snapshot, |site| view.put_site(Arc::new(site)))?;
    rows::read_extended_family(snapshot, "key row", RowFamily::Keys, 0, |_, key: Key| {
        view.put_key(Arc::new(key));
    })?;
    let add =
        |number, record: AuditRecord| view.with_audit_index(|it| it.insert(number, record.site));
    rows::read_extended_family(snapshot, "audit row", RowFamily::Audit, 0, add)?;
    rows::read_generation_sets(snapshot, |generation_set| {
        view.put_generation_set(Arc::new(generation_set))
    })?;
    rows::read_erasures(snapshot, |erasure| view.put_erasure(Arc::new(erasure)))?;
    rows::read_records(snapshot, |site, records| view.put_records(site, records))?;
    load_cluster_records(snapshot, view)?;
    let family = RowFamily::Retentions;
    rows::read_extended_family(snapshot, "retention row", family, 0, |_, retention| {
        view.put_retention(retention);
    })?;
    let family = RowFamily::DeletedSites;
    rows::read_family(snapshot, "deleted site row", family, 0, |site, deleted| {
        view.put_deleted_site(SiteId(site), Some(Arc::new(deleted)));
        ControlFlow::Continue(())
    })?;
    rows::read_nodes(snapshot, |node| view.put_node(Arc::new(node)))?;
    rows::read_family::<JoinToken>(snapshot, "token row", RowFamily::Tokens, 0, |_, token| {
        view.put_token(Arc::new(token));
        ControlFlow::Continue(())
    })?;
    let mut placements = Vec::new();
    let family = RowFamily::Placements;
    rows::read_family::<GroupPlacement>(snapshot, "group row", family, 0, |group, placement| {
        placements.push((GroupId(group as u32), Arc::new(placement)));
        ControlFlow::Continue(())
    })?;
    view.put_placements(placements);
    Ok(())
}

fn load_cluster_records(
    snapshot: &dyn GroupSnapshot,
    view: &MetadataView,
) -> Result<(), MetadataError> {
    let records = view.cluster_records();
    let last_id = rows::read(
        snapshot,
        "last cluster record row",
        &rows::LAST_CLUSTER_RECORD,
    )?;
    records.set_last_id(last_id.unwrap_or(0));
    rows::read_family(
        snapshot,
        "cluster record row",
        RowFamily::ClusterRecords,
        0,
        |_, row| {
            view.put_cluster_record(row);
            ControlFlow::Continue(())
        },
    )
}
