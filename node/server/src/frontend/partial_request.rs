//! The time and memory limits of a request head, body or gRPC message that has not arrived completely.

use std::{
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD_NO_PAD};

use super::{
    budget::{BudgetReservation, ReceiveBudget},
    countdown::Countdown,
    slots::ConnectionSlot,
};

/// A request of up to this size is not charged to the budget, so beacons neither lock it nor are evicted. The buffers of
/// every connection are this large anyway.
const FREE_BYTES: usize = 16 << 10;
/// A body that arrives at this rate never times out.
const BYTES_PER_SECOND_MIN: f64 = 8_192.0;

/// The limits that apply to all client connections of a node.
#[derive(Clone)]
pub(super) struct ClientLimits {
    pub(super) budget: Arc<ReceiveBudget>,
    /// Returns `true` if a secret is a valid key.
    pub(super) is_key: Arc<dyn Fn(&str) -> bool + Send + Sync>,
    /// The time limit for a request head, and for the first bytes of a connection.
    pub(super) head: Duration,
    /// How far a body may fall behind the minimum rate. It exceeds the gateway's own limit for beacons, so that a
    /// dialect can respond in its own format.
    pub(super) body: Duration,
    /// The time limit for a connection without requests.
    pub(super) idle: Duration,
}

impl Default for ClientLimits {
    fn default() -> Self {
        Self {
            budget: Arc::default(),
            is_key: Arc::new(|_| false),
            head: Duration::from_secs(10),
            body: Duration::from_secs(20),
            idle: Duration::from_secs(75),
        }
    }
}

impl ClientLimits {
    /// Returns a countdown for an idle connection. Its ticks are long, because a node may have many such connections.
    pub(super) fn idle_countdown(&self) -> Countdown {
        Countdown::new(self.idle, self.idle / 5)
    }

    /// Returns `true` if a request's `authorization` header has a valid key, and records that in `slot`. Each request is
    /// checked, because a proxy shares its connections between clients.
    pub(super) fn check_key(&self, slot: &ConnectionSlot, authorization: &[u8]) -> bool {
        secret(authorization).is_some_and(|secret| self.check_secret(slot, &secret))
    }

    /// Like [`Self::check_key`], for a secret without a scheme.
    pub(super) fn check_secret(&self, slot: &ConnectionSlot, secret: &str) -> bool {
        let has_key = (self.is_key)(secret.trim());
        if has_key && !slot.has_key() {
            slot.record_key();
        }
        has_key
    }
}

/// Returns the bearer token, or the password that some Flight SQL clients send instead.
fn secret(authorization: &[u8]) -> Option<String> {
    let (scheme, value) = str::from_utf8(authorization).ok()?.split_once(' ')?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return Some(value.to_owned());
    }
    let pair = STANDARD_NO_PAD.decode(value.trim_end_matches('=')).ok()?;
    Some(str::from_utf8(&pair).ok()?.split_once(':')?.1.to_owned())
}

/// The reason why the node stopped receiving a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReceiveFailure {
    TimedOut,
    Evicted,
}

impl ReceiveFailure {
    pub(super) const fn message(self) -> &'static str {
        match self {
            Self::TimedOut => "the request did not arrive completely in time",
            Self::Evicted => "the node holds too many unfinished requests; try again",
        }
    }

    /// Counts the failure in the metrics.
    pub(super) fn record(self) {
        let reason = match self {
            Self::TimedOut => "timeout",
            Self::Evicted => "memory",
        };
        metrics::counter!("ringtail_collect_unfinished_requests_total", "reason" => reason)
            .increment(1);
    }
}

/// Tracks the size and the remaining time of one partially received request.
pub(super) struct PartialRequest {
    bytes: usize,
    free_bytes: usize,
    limit: Duration,
    countdown: Countdown,
    reservation: Option<BudgetReservation>,
}

impl PartialRequest {
    pub(super) fn new(limit: Duration) -> Self {
        Self {
            bytes: 0,
            free_bytes: FREE_BYTES,
            limit,
            countdown: Countdown::new(limit, limit / 10),
            reservation: None,
        }
    }

    /// Creates a request that is charged from its first byte, because its connection can carry many of them.
    pub(super) fn multiplexed(limit: Duration) -> Self {
        Self {
            free_bytes: 0,
            ..Self::new(limit)
        }
    }

    pub(super) const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Records received bytes.
    pub(super) const fn add(&mut self, bytes: usize) {
        self.bytes += bytes;
    }

    /// Grants the time that `bytes` of a body take at the minimum rate.
    pub(super) fn extend(&mut self, bytes: usize) {
        let time = Duration::from_secs_f64(bytes as f64 / BYTES_PER_SECOND_MIN);
        self.countdown.extend(time, self.limit);
    }

    /// Starts a new time limit. The received bytes remain charged.
    pub(super) fn set_limit(&mut self, limit: Duration) {
        self.limit = limit;
        self.countdown = Countdown::new(limit, limit / 10);
    }

    /// Charges the received bytes to the budget, and resolves when the request must be abandoned.
    pub(super) fn poll_failure(
        &mut self,
        budget: &Arc<ReceiveBudget>,
        has_key: bool,
        context: &mut Context<'_>,
    ) -> Poll<ReceiveFailure> {
        if self.bytes > self.free_bytes {
            let reservation = self
                .reservation
                .get_or_insert_with(|| budget.reserve(has_key));
            if !reservation.resize(self.bytes, context.waker()) {
                return Poll::Ready(ReceiveFailure::Evicted);
            }
        }
        let elapsed = self.countdown.poll_elapsed(context);
        elapsed.map(|()| ReceiveFailure::TimedOut)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_is_a_bearer_token_or_a_password() {
        for (header, expected) in [
            ("Bearer key", Some("key")),
            ("basic YTprZXk=", Some("key")),
            ("Basic YTprZXk", Some("key")),
            ("Basic !", None),
            ("key", None),
        ] {
            assert_eq!(secret(header.as_bytes()).as_deref(), expected);
        }
    }
}
