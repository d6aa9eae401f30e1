//! Obtains and renews the certificate for `domain` by ACME (RFC 8555).
//!
//! The nodes share one [`record`] for the domain. The node that takes its lease places the order, and publishes the
//! challenge and then the certificate there. Every node follows the record, so any of them can receive the validation.
//! The challenge is TLS-ALPN-01 (RFC 8737), which needs no port besides that of HTTPS.

mod advice;
mod certificate;
mod client;
mod encryption;
mod follower;
mod record;
mod renewal;
mod resolver;
mod store;

use std::{sync::Arc, time::Duration};

use ringtail_runtime::Clock;

pub(crate) use self::{
    client::AcmeClient,
    resolver::{AcmeResolver, VALIDATION_PROTOCOL},
};
use self::{follower::RecordFollower, renewal::Renewal, store::RecordStore};
use crate::wiring::RunningNode;

/// The interval at which a node reads the record from its own memory.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const FOLLOWER_JOB: &str = "acme follower";
const RENEWAL_JOB: &str = "acme renewal";

/// Starts the jobs that keep the resolver's certificate current. The node must already accept HTTPS connections.
pub(crate) fn start(node: &mut RunningNode, resolver: &Arc<AcmeResolver>, clock: &Arc<dyn Clock>) {
    let store = RecordStore::new(node, &resolver.client);
    let mut follower = RecordFollower::new(store.clone(), Arc::clone(resolver));
    let mut ticks = clock.job_timer(FOLLOWER_JOB, POLL_INTERVAL);
    node.jobs.spawn(FOLLOWER_JOB, async move {
        loop {
            ticks.tick().await;
            follower.run_round().await;
        }
    });
    let mut renewal = Renewal::new(store, Arc::clone(resolver), Arc::clone(clock));
    let mut ticks = clock.job_timer(RENEWAL_JOB, POLL_INTERVAL);
    node.jobs.spawn(RENEWAL_JOB, async move {
        loop {
            ticks.tick().await;
            renewal.run_round().await;
        }
    });
}
