//! The sites of a partition that have an actor.

use std::sync::Arc;

use actix::{Actor, Addr, Context, Handler, MailboxError, Message, dev::channel};
use hashbrown::{HashMap, HashSet};
use parking_lot::Mutex;
use ringtail_checkpoint::StoreError;
use ringtail_proto::{LogIndex, SiteGeneration, SiteId};

use crate::{
    error::{PartitionError, SiteError},
    site::{
        site_actor::{CheckpointSummary, SiteActor},
        site_status::{SiteStatus, SiteStatusSnapshot},
    },
    state::context::PartitionContext,
};

/// The maximum number of times a stopped actor is replaced for one message. More failures mean that the actor threads
/// have exited.
const REPLACEMENTS_MAX: usize = 8;

/// The sites with an actor.
pub(crate) struct ActiveSites {
    partition: Arc<PartitionContext>,
    active: Mutex<HashMap<SiteGeneration, ActiveSite>>,
    /// See [`Partitions::take_written_sites`](crate::Partitions::take_written_sites).
    pub(crate) written: Mutex<HashSet<SiteId>>,
}

struct ActiveSite {
    address: Addr<SiteActor>,
    status: Arc<SiteStatus>,
}

impl ActiveSites {
    pub(crate) fn new(partition: Arc<PartitionContext>) -> Self {
        Self {
            partition,
            active: Mutex::default(),
            written: Mutex::default(),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.active.lock().len()
    }

    /// Returns the status of every active site, in no particular order.
    pub(crate) fn statuses(&self) -> Vec<(SiteGeneration, SiteStatusSnapshot)> {
        let active = self.active.lock();
        let statuses = active.iter();
        statuses
            .map(|(site, entry)| (*site, entry.status.read()))
            .collect()
    }

    /// Returns the lowest index that any site has not checkpointed.
    pub(crate) fn dirty_since(&self) -> Option<LogIndex> {
        let active = self.active.lock();
        let dirty = active.values().map(|entry| entry.status.read().dirty_since);
        dirty.flatten().min()
    }

    /// Records the outcome of a checkpoint in the site's status.
    pub(crate) fn record_checkpoint(
        &self,
        site: SiteGeneration,
        written: Result<&CheckpointSummary, &SiteError>,
        now_ms: u64,
    ) {
        let active = self.active.lock();
        let Some(entry) = active.get(&site) else {
            return;
        };
        match written {
            Ok(_) => entry.status.record_success(),
            // A full disk is detected before any work is done and affects all sites, so no backoff is needed.
            Err(SiteError::Store(StoreError::Full { .. })) => {}
            Err(_) => entry.status.record_failure(now_ms),
        }
    }

    /// Removes a site whose actor has stopped, unless a new actor has replaced it.
    pub(crate) fn remove_stopped(&self, site: SiteGeneration, stopped: &Addr<SiteActor>) {
        let mut active = self.active.lock();
        if active
            .get(&site)
            .is_some_and(|entry| entry.address == *stopped)
        {
            active.remove(&site);
        }
    }

    /// Drops the address of a site's actor, which stops after handling its pending messages.
    pub(crate) fn remove(&self, site: SiteGeneration) {
        self.active.lock().remove(&site);
    }

    /// Drops the addresses of all actors, which stop after handling their pending messages.
    pub(crate) fn clear(&self) {
        self.active.lock().clear();
    }

    /// Returns the addresses of the sites in the given order, starting actors where necessary.
    pub(crate) fn addresses(
        &self,
        sites: impl Iterator<Item = SiteGeneration>,
    ) -> Vec<Addr<SiteActor>> {
        let mut active = self.active.lock();
        sites
            .map(|site| {
                let entry = active.entry(site).or_insert_with(|| {
                    let status = Arc::new(SiteStatus::new(self.partition.now_ms()));
                    ActiveSite {
                        address: self.start(site, status.clone()),
                        status,
                    }
                });
                entry.address.clone()
            })
            .collect()
    }

    /// Returns the address of a site's actor, if it has one.
    pub(crate) fn active_address(&self, site: SiteGeneration) -> Option<Addr<SiteActor>> {
        let active = self.active.lock();
        active.get(&site).map(|entry| entry.address.clone())
    }

    /// Sends a message to a site and waits for the response, starting its actor if necessary.
    pub(crate) async fn request<Q>(
        &self,
        site: SiteGeneration,
        mut message: impl FnMut() -> Q,
    ) -> Result<Q::Result, PartitionError>
    where
        Q: Message + Send + 'static,
        Q::Result: Send,
        SiteActor: Actor<Context = Context<SiteActor>> + Handler<Q>,
    {
        let addresses = self.addresses(std::iter::once(site));
        let mut address = addresses
            .into_iter()
            .next()
            .expect("a site has exactly one actor address");
        for _ in 0..REPLACEMENTS_MAX {
            match address.send(message()).await {
                Ok(response) => return Ok(response),
                Err(MailboxError::Closed | MailboxError::Timeout) => {
                    address = self.replace(site, &address);
                }
            }
        }
        Err(PartitionError::Stopping(self.partition.group))
    }

    /// Returns the replacement of a stopped actor. The status is kept, because it records which entries the old actor
    /// applied.
    fn replace(&self, site: SiteGeneration, stopped: &Addr<SiteActor>) -> Addr<SiteActor> {
        let mut active = self.active.lock();
        let entry = active.entry(site).or_insert_with(|| ActiveSite {
            address: stopped.clone(),
            status: Arc::new(SiteStatus::new(self.partition.now_ms())),
        });
        if entry.address == *stopped {
            entry.address = self.start(site, entry.status.clone());
        }
        entry.address.clone()
    }

    fn start(&self, site: SiteGeneration, status: Arc<SiteStatus>) -> Addr<SiteActor> {
        let (sender, receiver) = channel::channel(self.partition.options.mailbox_messages_max);
        let actor = SiteActor::new(site, self.partition.clone(), status);
        let worker = self.partition.group.0 as usize;
        self.partition.deps.spawner.start(
            worker,
            Box::new(move || {
                let context = Context::with_receiver(receiver);
                actix_rt::spawn(context.into_future(actor));
            }),
        );
        Addr::new(sender)
    }
}
