//! The state that the nodes share for one domain, and the rules for when to order.

use std::time::Duration;

use ringtail_metadata::{ClusterRecord, ClusterRecordKey, MetadataError};
use ringtail_proto::{Feature, NodeId, UnixMillis};
use serde::{Deserialize, Serialize};

use super::{certificate::Validity, client::ChallengeDigest, encryption::EncryptedKey};

/// The time after which another node takes over from one that has stopped during an order.
pub(super) const LEASE_DURATION: Duration = Duration::from_mins(4);
const RETRY_DELAY_MIN: Duration = Duration::from_secs(10);
const RETRY_DELAY_MAX: Duration = Duration::from_hours(1);
/// This factor keeps the retries within Let's Encrypt's limit of five failed validations per hour.
const RETRY_DELAY_FACTOR: u32 = 6;

/// The account, the running order and the certificate for one domain at one certificate authority.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct AcmeRecord {
    pub(super) name: String,
    pub(super) account_key: EncryptedKey,
    pub(super) lease: Option<Lease>,
    pub(super) certificate: Option<SharedCertificate>,
    /// The outcome of the last order, if it failed.
    pub(super) failure: Option<Failure>,
}

/// The exclusive right of one node to order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Lease {
    pub(super) node: NodeId,
    pub(super) taken_at: UnixMillis,
    pub(super) challenge: Option<ChallengeDigest>,
}

/// A certificate chain in PEM format, with its encrypted key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SharedCertificate {
    pub(super) chain: String,
    pub(super) key: EncryptedKey,
    pub(super) validity: Validity,
    /// The time of the order, by the node's clock.
    pub(super) obtained_at: UnixMillis,
}

/// The last of `count` consecutive failures.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Failure {
    pub(super) count: u32,
    pub(super) at: UnixMillis,
    pub(super) message: String,
}

/// The certificate that an order produced, or the reason why it failed.
pub(super) type OrderOutcome = Result<SharedCertificate, String>;

impl ClusterRecord for AcmeRecord {
    const KIND: &'static str = "acme_certificate";
    const COUNT_MAX: u32 = 1_024;
    const FEATURE: Feature = Feature::Certificates;
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        ClusterRecordKey {
            name: self.name.as_str().into(),
            site: None,
            parent: None,
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

impl AcmeRecord {
    /// Returns true if a node other than `node` is ordering.
    pub(super) fn is_leased_to_another(&self, node: NodeId, now: UnixMillis) -> bool {
        self.lease.is_some_and(|lease| {
            lease.node != node && distance(lease.taken_at, now) < LEASE_DURATION
        })
    }

    /// Returns true during the delay after a failure.
    pub(super) fn is_backing_off(&self, now: UnixMillis) -> bool {
        self.failure
            .as_ref()
            .is_some_and(|failure| distance(failure.at, now) < failure.retry_delay())
    }

    /// Records the outcome of the order of `node`, and releases its lease. Repeating the call changes nothing.
    pub(super) fn finish_order(&mut self, node: NodeId, outcome: &OrderOutcome, now: UnixMillis) {
        // Another node has taken over if the lease has expired.
        if self.lease.take_if(|lease| lease.node == node).is_none() {
            return;
        }
        let failures = self.failure.take().map_or(0, |failure| failure.count);
        match outcome {
            Ok(certificate) => self.certificate = Some(certificate.clone()),
            Err(message) => {
                self.failure = Some(Failure {
                    count: failures.saturating_add(1),
                    at: now,
                    message: message.clone(),
                });
            }
        }
    }
}

impl SharedCertificate {
    /// Returns true from the last third of the validity period on.
    pub(super) fn is_due(&self, now: UnixMillis) -> bool {
        let third = (self.validity.until.0 - self.validity.from.0) / 3;
        // Otherwise a node whose clock is far ahead would renew every certificate at once.
        let is_recent = (now.0 - self.obtained_at.0).abs() < third;
        now.0 >= self.validity.until.0 - third && !is_recent
    }
}

impl Failure {
    pub(super) fn retry_delay(&self) -> Duration {
        let factor = RETRY_DELAY_FACTOR.saturating_pow(self.count.saturating_sub(1));
        RETRY_DELAY_MIN.saturating_mul(factor).min(RETRY_DELAY_MAX)
    }
}

/// The direction is ignored, so that a time from a clock that was far ahead does not block renewals.
fn distance(one: UnixMillis, other: UnixMillis) -> Duration {
    Duration::from_millis(one.0.abs_diff(other.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn day(number: i64) -> UnixMillis {
        UnixMillis(number * UnixMillis::DAY)
    }

    const LEASE: Lease = Lease {
        node: NodeId(1),
        taken_at: day(1),
        challenge: None,
    };

    fn certificate(obtained_at: UnixMillis) -> SharedCertificate {
        SharedCertificate {
            chain: String::new(),
            key: EncryptedKey::default(),
            validity: Validity {
                from: day(0),
                until: day(90),
            },
            obtained_at,
        }
    }

    #[test]
    fn renewal_is_due_in_the_last_third_unless_the_certificate_is_new() {
        for (obtained, now, expected) in [
            (0, 59, false),
            (0, 60, true),
            (0, 400, true),
            (400, 401, false),
            (400, 60, true),
        ] {
            assert_eq!(
                certificate(day(obtained)).is_due(day(now)),
                expected,
                "{obtained} {now}"
            );
        }
    }

    #[test]
    fn a_lease_excludes_other_nodes_until_it_expires() {
        let mut record = AcmeRecord {
            lease: Some(LEASE),
            ..AcmeRecord::default()
        };
        record.finish_order(NodeId(2), &Err(String::new()), day(1));
        assert_eq!(record.failure, None);
        for (node, now, expected) in [(2, 1, true), (1, 1, false), (2, 2, false), (2, 0, false)] {
            assert_eq!(
                record.is_leased_to_another(NodeId(node), day(now)),
                expected
            );
        }
    }

    #[test]
    fn failures_keep_the_certificate_and_lengthen_the_delay() {
        let mut record = AcmeRecord {
            certificate: Some(certificate(day(0))),
            ..AcmeRecord::default()
        };
        for seconds in [10, 60, 360, 2_160].into_iter().chain([3_600; 30]) {
            record.lease = Some(LEASE);
            record.finish_order(LEASE.node, &Err(String::new()), day(0));
            assert!(record.is_backing_off(UnixMillis(seconds * 1_000 - 1)));
            assert!(!record.is_backing_off(UnixMillis(seconds * 1_000)));
        }
        assert!(record.certificate.is_some());
        record.lease = Some(LEASE);
        record.finish_order(LEASE.node, &Ok(certificate(day(1))), day(1));
        assert_eq!((record.failure, record.lease), (None, None));
    }
}
