//! A replica of group 0 without a network, to which tests apply entries directly in log order.

pub(crate) mod peer_service;

use std::{collections::BTreeMap, ops::ControlFlow, sync::Arc};

use bytes::Bytes;
use ringtail_checkpoint::{CheckpointStore, GroupKey, MemoryStore};
use ringtail_metadata::{
    ClusterId, CommandOutcome, Domain, Limits, MetadataCommand, MetadataEntry, MetadataError,
    MetadataMachine, MetadataView, SecretHash,
};
use ringtail_proto::{GroupId, LogIndex, NodeId, SiteId, UnixMillis};
use ringtail_raft::{CommittedEntry, EntryBody, LogPosition, Machine as _};

pub(crate) const GROUP: GroupId = GroupId(0);

pub(crate) struct Replica {
    pub(crate) store: MemoryStore,
    pub(crate) machine: MetadataMachine,
    pub(crate) log: Vec<CommittedEntry>,
}

impl Replica {
    /// Returns a replica of a ring that is not bootstrapped.
    pub(crate) fn new() -> Self {
        Self::with_store(MemoryStore::new())
    }

    /// Returns a replica of a bootstrapped ring with these limits.
    pub(crate) fn initialised(limits: Limits) -> Self {
        let mut replica = Self::new();
        let outcome = replica.run(MetadataCommand::InitCluster {
            cluster: ClusterId(7),
            groups: 16,
            limits,
        });
        assert_eq!(outcome, Ok(CommandOutcome::Done));
        replica
    }

    pub(crate) fn with_store(store: MemoryStore) -> Self {
        let machine = MetadataMachine::open(Arc::new(store.clone())).unwrap();
        // Entries that the rows already reflect are represented by blanks in the log.
        let log = match machine.current_durable_index().position {
            None => Vec::new(),
            Some(position) => {
                let body = EntryBody::Blank;
                vec![CommittedEntry { position, body }; position.index.0 as usize]
            }
        };
        Self {
            store,
            machine,
            log,
        }
    }

    pub(crate) fn view(&self) -> Arc<MetadataView> {
        self.machine.view()
    }

    /// Appends a command to the log and applies it, one second after the previous one.
    pub(crate) fn run(
        &mut self,
        command: MetadataCommand,
    ) -> Result<CommandOutcome, MetadataError> {
        let at = UnixMillis(1_000 * (self.log.len() as i64 + 1));
        self.run_at(at, command)
    }

    pub(crate) fn run_at(
        &mut self,
        at: UnixMillis,
        command: MetadataCommand,
    ) -> Result<CommandOutcome, MetadataError> {
        let entry = entry(at, command);
        let replies = self.apply(vec![EntryBody::Command(entry.to_log())]);
        CommandOutcome::from_reply(&replies[0])
    }

    pub(crate) fn apply(&mut self, bodies: Vec<EntryBody>) -> Vec<Bytes> {
        let first = self.log.len();
        self.log.extend(
            bodies
                .into_iter()
                .enumerate()
                .map(|(offset, body)| CommittedEntry {
                    position: LogPosition {
                        term: 1,
                        node: NodeId(1),
                        index: LogIndex((first + offset) as u64 + 1),
                    },
                    body,
                }),
        );
        apply(&self.machine, self.log[first..].to_vec())
    }

    /// Simulates a crash in which the first `kept` batches since the last persist survive, then reloads the rows.
    pub(crate) fn crash(&mut self, kept: usize) {
        self.store.crash(kept);
        self.reopen();
    }

    pub(crate) fn reopen(&mut self) {
        self.machine = MetadataMachine::open(Arc::new(self.store.clone())).unwrap();
    }

    /// Applies the log entries after the durable index, as a group does when it is opened.
    pub(crate) fn catch_up(&mut self) {
        let durable_index = self.machine.current_durable_index().position;
        let remaining = self
            .log
            .iter()
            .filter(|entry| Some(entry.position) > durable_index)
            .cloned()
            .collect();
        apply(&self.machine, remaining);
    }

    /// Returns all rows of the group by key.
    pub(crate) fn rows(&self) -> BTreeMap<Bytes, Bytes> {
        let mut rows = BTreeMap::new();
        let last = GroupKey::Group(Bytes::from_static(&[0xff; 16]));
        self.store
            .group(GROUP)
            .unwrap()
            .snapshot()
            .range(&GroupKey::named(""), &last, &mut |key, value| {
                let GroupKey::Group(name) = key else {
                    panic!("{key:?} is not a group-level row")
                };
                rows.insert(name, value);
                ControlFlow::Continue(())
            })
            .unwrap();
        rows
    }

    /// Returns the entire state that is visible to readers, as text.
    pub(crate) fn visible(&self) -> String {
        let view = self.view();
        let domains: Vec<_> = view
            .sites()
            .iter()
            .flat_map(|site| site.domains().cloned().collect::<Vec<_>>())
            .map(|domain| (view.site_by_domain(&domain).map(|site| site.id), domain))
            .collect();
        let sites = view.sites();
        let records: Vec<_> = sites.iter().map(|site| view.records(site.id)).collect();
        format!(
            "{records:#?}\n{:#?}\n{:#?}\n{:#?}\n{domains:#?}\n{:#?}\n{:#?}\n{:#?}\n{:#?}\n{:#?}\n{:#?}\n{} {} {} {} {} {}\n{:?}",
            view.cluster(),
            view.sites(),
            view.erasures(),
            view.keys(),
            view.nodes(),
            view.join_tokens(),
            view.placement(),
            self.machine.audit(usize::MAX).unwrap(),
            self.machine.current_durable_index(),
            view.site_count(),
            view.key_count(),
            view.awaiting_settings_count(),
            view.replicas_max(),
            view.feature_gate(),
            view.feature_level(),
            view.sites()
                .iter()
                .map(|site| site.id)
                .map(|site| (
                    site,
                    view.archive_days(site),
                    view.keeps_visits(site),
                    view.sites_with_truncation().contains(&site)
                ))
                .collect::<Vec<_>>(),
        )
    }
}

pub(crate) fn entry(at: UnixMillis, command: MetadataCommand) -> MetadataEntry {
    MetadataEntry {
        who: "tester".to_owned(),
        at,
        why: "a test".to_owned(),
        command,
    }
}

pub(crate) fn apply(machine: &MetadataMachine, entries: Vec<CommittedEntry>) -> Vec<Bytes> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .build()
        .unwrap();
    runtime.block_on(machine.apply(entries)).unwrap()
}

pub(crate) fn domain(text: &str) -> Domain {
    Domain::parse(text).unwrap()
}

pub(crate) fn add_site(name: &str) -> MetadataCommand {
    MetadataCommand::AddSite {
        domain: domain(name),
        timezone: "UTC".into(),
        sketch_key: 42,
    }
}

pub(crate) fn rename(site: u64, name: &str) -> MetadataCommand {
    MetadataCommand::RenameSite {
        site: SiteId(site),
        domain: domain(name),
    }
}

pub(crate) fn hash(number: u8) -> SecretHash {
    SecretHash([number; 32])
}
