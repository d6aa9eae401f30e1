//! The job that takes the lease and orders a certificate when one is due.

use std::{sync::Arc, time::Duration};

use ringtail_metadata::{MetadataError, RECORD_BYTES_MAX, Stored};
use ringtail_runtime::Clock;
use tokio::time::{Instant, sleep, timeout};

use super::{
    AcmeClient, AcmeResolver, POLL_INTERVAL,
    advice::explain,
    client::ChallengeDigest,
    record::{AcmeRecord, LEASE_DURATION, Lease, OrderOutcome, SharedCertificate},
    store::RecordStore,
};

/// The time limit of an order. The rest of the lease allows for clock skew and for storing the outcome.
const ORDER_TIMEOUT: Duration = LEASE_DURATION.saturating_sub(Duration::from_mins(1));
/// The time that other nodes get to apply and read a challenge.
const PROPAGATION_DELAY: Duration = POLL_INTERVAL.saturating_mul(6);
/// Errors of the metadata are normal for a moment after a start or during an election.
const FIRST_WARNING_DELAY: Duration = Duration::from_secs(15);
const WARNING_INTERVAL: Duration = Duration::from_mins(10);

/// The state of the job on one node.
pub(super) struct Renewal {
    store: RecordStore,
    resolver: Arc<AcmeResolver>,
    clock: Arc<dyn Clock>,
    /// A node ignores the delay after a failure once when it starts, because the operator has probably fixed the cause.
    is_starting: bool,
    /// An outcome is kept until it is stored, because certificate authorities limit the number of orders.
    unsaved: Option<OrderOutcome>,
    next_warning: Option<Instant>,
}

impl Renewal {
    pub(super) fn new(
        store: RecordStore,
        resolver: Arc<AcmeResolver>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        Self {
            store,
            resolver,
            clock,
            is_starting: true,
            unsaved: None,
            next_warning: None,
        }
    }

    pub(super) async fn run_round(&mut self) {
        let Err(error) = self.renew_if_due().await else {
            (self.is_starting, self.next_warning) = (false, None);
            return;
        };
        let now = Instant::now();
        if now >= *self.next_warning.get_or_insert(now + FIRST_WARNING_DELAY) {
            tracing::warn!(
                domain = self.resolver.client.domain,
                error,
                "cannot order a certificate"
            );
            self.next_warning = Some(now + WARNING_INTERVAL);
        }
    }

    async fn renew_if_due(&mut self) -> Result<(), String> {
        let stored = self
            .store
            .read_or_create()
            .await
            .map_err(explain_metadata_error)?;
        if self.unsaved.is_none() && self.should_order(&stored.record) {
            let account_key = self.take_lease(&stored).await?;
            let domain = &self.resolver.client.domain;
            tracing::info!(
                domain,
                directory = self.resolver.client.directory,
                "ordering a certificate"
            );
            let outcome = timeout(ORDER_TIMEOUT, self.order(stored.id, account_key)).await;
            let outcome = outcome
                .unwrap_or_else(|_| Err(explain(&instant_acme::Error::Timeout(None), domain)));
            let label = if outcome.is_ok() { "issued" } else { "failed" };
            metrics::counter!("ringtail_acme_orders_total", "outcome" => label).increment(1);
            self.unsaved = Some(outcome);
        }
        if let Some(outcome) = &self.unsaved {
            let (node, now) = (self.store.node, self.clock.now());
            let finish = |record: &mut AcmeRecord| record.finish_order(node, outcome, now);
            self.store
                .update(stored.id, finish)
                .await
                .map_err(explain_metadata_error)?;
        }
        self.unsaved = None;
        Ok(())
    }

    fn should_order(&self, record: &AcmeRecord) -> bool {
        let now = self.clock.now();
        let is_needed = record.certificate.as_ref().is_none_or(|certificate| {
            let is_key_lost = self.store.cipher().decrypt(&certificate.key).is_none()
                && !self.store.is_cipher_changing();
            is_key_lost || certificate.is_due(now)
        });
        is_needed
            && !record.is_leased_to_another(self.store.node, now)
            && (self.is_starting || !record.is_backing_off(now))
    }

    /// Takes the lease and returns the account's key. Fails if another node has changed the record first.
    async fn take_lease(&self, stored: &Stored<AcmeRecord>) -> Result<Vec<u8>, String> {
        let cipher = self.store.cipher();
        let account_key = match cipher.decrypt(&stored.record.account_key) {
            Some(key) => key,
            None => AcmeClient::generate_account_key().map_err(|error| error.to_string())?,
        };
        let leased = AcmeRecord {
            account_key: cipher.encrypt(&account_key)?,
            lease: Some(Lease {
                node: self.store.node,
                taken_at: self.clock.now(),
                challenge: None,
            }),
            ..stored.record.clone()
        };
        self.store
            .replace(stored, &leased)
            .await
            .map_err(explain_metadata_error)?;
        Ok(account_key)
    }

    async fn order(&self, id: u64, account_key: Vec<u8>) -> OrderOutcome {
        let client = &self.resolver.client;
        let failed = |error: instant_acme::Error| explain(&error, &client.domain);
        let (order, challenge) = client.begin_order(account_key).await.map_err(failed)?;
        if let Some(challenge) = challenge {
            self.publish_challenge(id, challenge)
                .await
                .map_err(explain_metadata_error)?;
        }
        let issued = client.finish_order(order).await.map_err(failed)?;
        if issued.chain.len() > RECORD_BYTES_MAX / 2 {
            return Err("the certificate chain is too long; use another acme_directory".to_owned());
        }
        Ok(SharedCertificate {
            validity: issued.parse()?.1,
            key: self.store.cipher().encrypt(issued.key.as_bytes())?,
            chain: issued.chain,
            obtained_at: self.clock.now(),
        })
    }

    /// Stores the challenge, and waits until the nodes present it.
    async fn publish_challenge(
        &self,
        id: u64,
        challenge: ChallengeDigest,
    ) -> Result<(), MetadataError> {
        let node = self.store.node;
        let publish = |record: &mut AcmeRecord| {
            if let Some(lease) = record.lease.as_mut().filter(|lease| lease.node == node) {
                lease.challenge = Some(challenge);
            }
        };
        self.store.update(id, publish).await?;
        self.resolver.wait_for_challenge(challenge).await;
        if self.store.has_other_nodes() {
            sleep(PROPAGATION_DELAY).await;
        }
        Ok(())
    }
}

fn explain_metadata_error(error: MetadataError) -> String {
    format!(
        "{error}; check with `ringtail status` that a majority of the nodes runs and that all are upgraded"
    )
}
