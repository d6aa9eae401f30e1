//! The job that applies the shared record to this node: its challenge, its certificate and its failures.

use std::sync::Arc;

use ringtail_runtime::spawn_blocking;

use super::{
    AcmeResolver,
    certificate::IssuedCertificate,
    record::{Failure, SharedCertificate},
    store::RecordStore,
};

/// The state of the job on one node.
pub(super) struct RecordFollower {
    store: RecordStore,
    resolver: Arc<AcmeResolver>,
    /// The last certificate that was installed and saved.
    applied: Option<SharedCertificate>,
    /// The last failure of an order and the last error of this job, so that each is logged only once.
    logged_failure: Option<Failure>,
    logged_error: Option<String>,
}

impl RecordFollower {
    pub(super) fn new(store: RecordStore, resolver: Arc<AcmeResolver>) -> Self {
        // A failure from before the start may already have been fixed.
        let logged_failure = store
            .read()
            .ok()
            .flatten()
            .and_then(|stored| stored.record.failure);
        Self {
            store,
            resolver,
            applied: None,
            logged_failure,
            logged_error: None,
        }
    }

    pub(super) async fn run_round(&mut self) {
        let error = self.apply_record().await.err();
        if error.is_some() && error != self.logged_error {
            tracing::error!(error, "cannot apply the ring's certificate");
        }
        self.logged_error = error;
        let expiry = self.resolver.expiry().map_or(0, |time| time.0 / 1_000);
        metrics::gauge!("ringtail_acme_certificate_expires_seconds").set(expiry as f64);
    }

    async fn apply_record(&mut self) -> Result<(), String> {
        let stored = self.store.read().map_err(|error| error.to_string())?;
        let record = stored.map(|stored| stored.record).unwrap_or_default();
        self.report(record.failure);
        self.resolver
            .set_challenge(record.lease.and_then(|lease| lease.challenge))?;
        match record.certificate {
            Some(shared) if self.applied.as_ref() != Some(&shared) => {
                self.apply_certificate(shared).await
            }
            _ => Ok(()),
        }
    }

    async fn apply_certificate(&mut self, shared: SharedCertificate) -> Result<(), String> {
        // The renewal job replaces a certificate whose key cannot be decrypted.
        let Some(key) = self.store.cipher().decrypt(&shared.key) else {
            return Ok(());
        };
        let issued = IssuedCertificate {
            domain: self.resolver.client.domain.clone(),
            directory: self.resolver.client.directory.clone(),
            chain: shared.chain.clone(),
            key: String::from_utf8(key).map_err(|error| error.to_string())?,
        };
        if self.resolver.install(&issued)? {
            let file = self.resolver.file.clone();
            let save = move || {
                issued
                    .save(&file)
                    .map_err(|error| format!("{}: {error}", file.display()))
            };
            spawn_blocking(save)
                .await
                .map_err(|error| error.to_string())??;
        }
        self.applied = Some(shared);
        Ok(())
    }

    /// Every node logs a failed order, because the operator cannot know which of them placed it.
    fn report(&mut self, failure: Option<Failure>) {
        if let Some(new) = failure.as_ref().filter(|_| failure != self.logged_failure) {
            let effect = match self.resolver.expiry() {
                Some(_) => "keeping the previous one",
                None => "HTTPS does not work yet",
            };
            tracing::error!(
                domain = self.resolver.client.domain,
                error = new.message,
                retry_seconds = new.retry_delay().as_secs(),
                "cannot obtain a certificate; {effect}"
            );
        }
        let count = failure.as_ref().map_or(0, |failure| failure.count);
        metrics::gauge!("ringtail_acme_consecutive_failures").set(f64::from(count));
        self.logged_failure = failure;
    }
}
