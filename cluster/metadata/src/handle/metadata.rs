//! The handle through which a node reads and changes the metadata.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use bytes::Bytes;
use ringtail_checkpoint::CheckpointStore;
use ringtail_proto::{GroupId, LogIndex, NodeId, SiteId, UnixMillis};
use ringtail_runtime::{boxed, spawn_blocking};
use tokio::sync::watch;

use crate::{
    access::{
        audit::AuditRecord,
        key::{Key, Scope, Secret},
    },
    domain::Domain,
    error::MetadataError,
    handle::{
        consensus::{AppliedMetadataEntry, Consensus, from_raft},
        leader_link::{LeaderRequest, MetadataLeaderLink, NoLink},
    },
    machine::{
        MetadataMachine,
        command::{CommandOutcome, MetadataCommand, MetadataEntry},
        decision::CommandRules,
        validate::{HOUSEKEEPING_ROWS_MAX, validate, validate_reason},
        validate_records,
    },
    site::{Site, zone},
    view::MetadataView,
};

/// The maximum size of an entry from a peer, which is many times the size of the largest command.
pub const ENTRY_BYTES_MAX: usize = 1 << 20;

/// The default timeout of a change or read. 10 s allows for a few elections.
pub const DEADLINE: Duration = Duration::from_secs(10);

/// The originator of a change: a key, a user or the node itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Actor {
    /// The name shown in the audit log, e.g. `key 3 (deploy)`.
    pub who: String,
}

impl Actor {
    /// Creates an actor with the given name.
    #[must_use]
    pub fn new(who: impl Into<String>) -> Self {
        Self { who: who.into() }
    }
}

/// The proposer's clock and source of randomness. Apply uses neither.
pub trait MetadataDeps: Send + Sync + 'static {
    /// Returns the wall-clock time.
    fn now(&self) -> UnixMillis;

    /// Returns 256 cryptographically secure random bits.
    fn random(&self) -> [u8; 32];
}

/// The parameters of a new key.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub struct NewKey {
    /// The display name.
    pub name: String,
    pub scope: Scope,
    /// The site that the key is restricted to, or `None` for all sites.
    pub site: Option<SiteId>,
    /// The expiry time, if any.
    pub expires: Option<UnixMillis>,
}

/// A handle for reading and changing the ring's metadata.
#[derive(Clone)]
pub struct Metadata {
    pub(crate) group: Arc<dyn Consensus>,
    pub(crate) machine: Arc<MetadataMachine>,
    pub(crate) deps: Arc<dyn MetadataDeps>,
    pub(crate) link: Arc<dyn MetadataLeaderLink>,
    pub(crate) deadline: Duration,
    /// If true, requests fail before the deadline when this node is isolated.
    pub(crate) is_fail_fast: bool,
    /// The nodes to try as the leader before this node has received any metadata.
    pub(crate) seed_nodes: Arc<[NodeId]>,
}

impl Metadata {
    /// Returns all partitions if this node leads the metadata group, and none otherwise.
    #[must_use]
    pub fn partitions_if_leader(&self) -> BTreeSet<GroupId> {
        let cluster = self.view().cluster().filter(|_| self.is_leader());
        cluster
            .into_iter()
            .flat_map(|cluster| 1..=cluster.groups)
            .map(GroupId)
            .collect()
    }

    /// Creates a handle for group 0, which must have been opened with `machine`. The handle cannot reach other nodes
    /// until it is given a link.
    #[must_use]
    pub fn new(
        group: impl Consensus,
        machine: Arc<MetadataMachine>,
        deps: Arc<dyn MetadataDeps>,
    ) -> Self {
        Self {
            group: Arc::new(group),
            machine,
            deps,
            link: Arc::new(NoLink),
            deadline: DEADLINE,
            is_fail_fast: false,
            seed_nodes: Arc::new([]),
        }
    }

    /// Sets the link that forwards requests to the leader on another node.
    #[must_use]
    pub fn with_link(self, link: Arc<dyn MetadataLeaderLink>) -> Self {
        Self { link, ..self }
    }

    /// Sets the nodes to contact while the voters of the metadata group are unknown.
    #[must_use]
    pub fn with_seed_nodes(self, nodes: impl IntoIterator<Item = NodeId>) -> Self {
        let seed_nodes = nodes.into_iter().collect();
        Self { seed_nodes, ..self }
    }

    /// Sets the timeout of changes and reads.
    #[must_use]
    pub fn with_deadline(self, deadline: Duration) -> Self {
        Self { deadline, ..self }
    }

    /// Makes requests fail early, with advice, when this node is isolated from the majority. Intended for interactive
    /// requests.
    #[must_use]
    pub fn fail_fast(self) -> Self {
        Self {
            is_fail_fast: true,
            ..self
        }
    }

    /// Executes a command through the leader. On return, [`Self::view`] on this node reflects the change.
    ///
    /// # Errors
    /// Fails if the command is rejected or does not reach the log. After [`MetadataError::InDoubt`], it may still be
    /// executed. Fails with [`MetadataError::Unavailable`] if no leader is found in time.
    #[boxed]
    pub async fn execute(
        &self,
        command: MetadataCommand,
        by: &Actor,
        why: &str,
    ) -> Result<CommandOutcome, MetadataError> {
        validate_reason(&by.who, why)?;
        self.check(&command)?;
        let entry = MetadataEntry {
            who: by.who.clone(),
            at: self.deps.now(),
            why: why.to_owned(),
            command,
        };
        let request = LeaderRequest::Write {
            is_idempotent: entry.command.is_idempotent(),
            entry: entry.to_log(),
        };
        let written = self.request_leader(&request).await?;
        CommandOutcome::from_reply(&written.reply)
    }

    /// Runs the checks that need only the local state, so that invalid commands do not reach the log.
    fn check(&self, command: &MetadataCommand) -> Result<(), MetadataError> {
        validate(command)?;
        let view = self.view();
        let at = self.deps.now();
        let rules = CommandRules { view: &view, at };
        rules.check_feature(command)?;
        validate_records::check(&view, command)
    }

    /// Waits until this node has applied every write that any node acknowledged before the call.
    ///
    /// # Errors
    /// Fails with [`MetadataError::Unavailable`] if no leader is found in time.
    #[boxed]
    pub async fn read_barrier(&self) -> Result<(), MetadataError> {
        self.request_leader(&LeaderRequest::Read).await.map(drop)
    }

    /// Proposes an entry that another node has forwarded. The entry is never forwarded again.
    ///
    /// The entry's time is replaced with this node's, so that only the clocks of leaders matter.
    ///
    /// # Errors
    /// Fails if the entry is malformed or invalid for this ring, or if this node is not the leader.
    #[boxed]
    pub async fn propose_for_peer(
        &self,
        entry: Bytes,
    ) -> Result<AppliedMetadataEntry, MetadataError> {
        if entry.len() > ENTRY_BYTES_MAX {
            let reason = format!(
                "it has {} bytes; the maximum is {ENTRY_BYTES_MAX}",
                entry.len()
            );
            return Err(MetadataError::invalid("entry", reason));
        }
        let mut entry = MetadataEntry::from_log(&entry)?;
        validate_reason(&entry.who, &entry.why)?;
        self.check(&entry.command)?;
        entry.at = self.deps.now();
        let written = self.group.propose(entry.to_log()).await;
        written.map_err(from_raft)
    }

    /// Returns the index that a peer must apply to see all previously acknowledged writes.
    ///
    /// # Errors
    /// Fails if this node is not the leader.
    #[boxed]
    pub async fn read_index_for_peer(&self) -> Result<LogIndex, MetadataError> {
        self.group.read_index().await.map_err(from_raft)
    }

    /// Returns true if this node considers itself the leader of group 0.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.group.is_leader()
    }

    /// Adds a site. The time zone name is case-insensitive.
    ///
    /// # Errors
    /// See [`Self::execute`].
    #[boxed]
    pub async fn add_site(
        &self,
        domain: &str,
        timezone: &str,
        by: &Actor,
        why: &str,
    ) -> Result<Arc<Site>, MetadataError> {
        let [
            first,
            second,
            third,
            fourth,
            fifth,
            sixth,
            seventh,
            eighth,
            ..,
        ] = self.deps.random();
        let command = MetadataCommand::AddSite {
            domain: Domain::parse(domain)?,
            timezone: zone::canonical_name(timezone)?.into(),
            sketch_key: u64::from_le_bytes([
                first, second, third, fourth, fifth, sixth, seventh, eighth,
            ]),
        };
        let outcome = self.execute(command, by, why).await?;
        self.site_of(outcome)
    }

    /// Adds a key and returns it with its secret, which cannot be retrieved later.
    ///
    /// # Errors
    /// See [`Self::execute`].
    #[boxed]
    pub async fn add_key(
        &self,
        key: NewKey,
        by: &Actor,
        why: &str,
    ) -> Result<(Arc<Key>, Secret), MetadataError> {
        let secret = Secret::new(key.scope, self.deps.random());
        let added = self.add_key_with(key, &secret, by, why).await?;
        Ok((added, secret))
    }

    /// Generates a secret for a key that will be added later.
    #[must_use]
    pub fn new_secret(&self, scope: Scope) -> Secret {
        Secret::new(scope, self.deps.random())
    }

    /// Adds a key with this secret unless one exists, even a revoked or expired one. The first start saves the secret
    /// before calling this, so that a crash in between leaves neither a key without its secret nor a secret without its
    /// key.
    ///
    /// # Errors
    /// See [`Self::execute`].
    #[boxed]
    pub async fn adopt_key(
        &self,
        key: NewKey,
        secret: &Secret,
        by: &Actor,
        why: &str,
    ) -> Result<Arc<Key>, MetadataError> {
        let present = self.view().key_of_hash(&secret.hash());
        match present.and_then(|key| self.view().key(key)) {
            Some(key) => Ok(key),
            None => self.add_key_with(key, secret, by, why).await,
        }
    }

    async fn add_key_with(
        &self,
        key: NewKey,
        secret: &Secret,
        by: &Actor,
        why: &str,
    ) -> Result<Arc<Key>, MetadataError> {
        let command = MetadataCommand::AddKey {
            name: key.name,
            scope: key.scope,
            site: key.site,
            secret_hash: secret.hash(),
            expires: key.expires,
        };
        match self.execute(command, by, why).await? {
            CommandOutcome::Key(key) => self
                .view()
                .key(key)
                .ok_or(MetadataError::UnknownKey { key }),
            other => Err(unexpected_outcome(other)),
        }
    }

    /// Records that these revisions of the settings are in the partitions' logs. Call this after they have committed
    /// there.
    ///
    /// # Errors
    /// See [`Self::execute`].
    #[boxed]
    pub async fn confirm_settings_delivered(
        &self,
        delivered: Vec<(SiteId, u64)>,
        by: &Actor,
    ) -> Result<(), MetadataError> {
        for chunk in delivered.chunks(HOUSEKEEPING_ROWS_MAX) {
            let delivered = chunk.to_vec();
            self.execute(
                MetadataCommand::ConfirmSettingsDelivered { delivered },
                by,
                "",
            )
            .await?;
        }
        Ok(())
    }

    /// Persists the key uses since the last call. A background job calls this once a minute.
    ///
    /// # Errors
    /// See [`Self::execute`].
    #[boxed]
    pub async fn flush_key_uses(&self, by: &Actor) -> Result<usize, MetadataError> {
        let view = self.view();
        // The scan is slow with millions of keys.
        let used = spawn_blocking(move || view.unwritten_uses(HOUSEKEEPING_ROWS_MAX)).await;
        let used = used.map_err(MetadataError::storage)?;
        let count = used.len();
        if count > 0 {
            self.execute(MetadataCommand::TouchKeys { used }, by, "")
                .await?;
        }
        Ok(count)
    }

    /// Persists the store and allows the log to be purged up to the stored position. A background job calls this
    /// periodically.
    ///
    /// # Errors
    /// Fails if the store fails or the group rejects the durable index.
    #[boxed]
    pub async fn advance_durable_index(
        &self,
        store: Arc<dyn CheckpointStore>,
    ) -> Result<(), MetadataError> {
        let durable_index = self.machine.current_durable_index();
        let Some(position) = durable_index.position else {
            return Ok(());
        };
        spawn_blocking(move || store.persist())
            .await
            .map_err(MetadataError::storage)?
            .map_err(MetadataError::storage)?;
        self.group
            .advance_durable_index(position)
            .await
            .map_err(from_raft)
    }

    /// Returns the time of the last entry that this node has applied.
    #[must_use]
    pub fn applied_time(&self) -> UnixMillis {
        self.machine.applied_time()
    }

    /// Returns the metadata as applied on this node.
    #[must_use]
    pub fn view(&self) -> Arc<MetadataView> {
        self.machine.view()
    }

    /// Returns a watcher that is notified whenever a command is applied.
    #[must_use]
    pub fn changes(&self) -> watch::Receiver<LogIndex> {
        self.machine.applied()
    }

    /// Returns the latest audit records, newest first.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn audit(&self, max: usize) -> Result<Vec<AuditRecord>, MetadataError> {
        self.machine.audit(max)
    }

    /// Returns 256 cryptographically secure random bits.
    #[must_use]
    pub fn random(&self) -> [u8; 32] {
        self.deps.random()
    }

    fn site_of(&self, outcome: CommandOutcome) -> Result<Arc<Site>, MetadataError> {
        match outcome {
            CommandOutcome::Site(site) => self
                .view()
                .site(site)
                .ok_or(MetadataError::UnknownSite { site }),
            other => Err(unexpected_outcome(other)),
        }
    }
}

pub(crate) fn unexpected_outcome(outcome: CommandOutcome) -> MetadataError {
    MetadataError::unreadable(
        "metadata reply",
        format!("{outcome:?} is not a valid outcome of this command"),
    )
}
