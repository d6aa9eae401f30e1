//! The state transitions of a delivery, as pure functions over a record's outbox.

use std::time::Duration;

use jiff::Timestamp;
use ringtail_metadata::{Delivery, DeliveryState, Notice, Outbox, RECORD_BYTES_MAX};
use ringtail_runtime::Backoff;

use crate::{delivery_error::DeliveryError, mail, webhook};

/// The time allowed for storing the start and the outcome of an attempt.
const STORE_TIME: Duration = Duration::from_secs(15);
/// With one round per minute, the last attempt is about eight and a half hours after the first.
const ATTEMPTS_MAX: u32 = 10;
const NOTICES_MAX: usize = 5;
/// The space reserved for a delivery's error message, escaped as JSON.
const ERROR_BYTES_MAX: usize = 450;
/// The space reserved for the parts of an outbox row other than its notices.
const HEAD_BYTES_MAX: usize = 1_000;

/// Inserts a notice at the front, and evicts the oldest ones to keep the outbox record small.
pub fn add(outbox: &mut Outbox, mut notice: Notice, recipients: &[String]) {
    let waiting = |to: &String| Delivery {
        to: to.clone(),
        state: DeliveryState::Waiting,
        attempts: 0,
        due: notice.at,
        error: None,
    };
    notice.deliveries = recipients.iter().map(waiting).collect();
    outbox.notices.insert(0, notice);
    let bytes = |notice: &Notice| {
        let json_bytes = serde_json::to_vec(notice).map_or(0, |json| json.len());
        json_bytes + notice.deliveries.len() * ERROR_BYTES_MAX
    };
    let is_full = |notices: &[Notice]| {
        notices.len() > NOTICES_MAX
            || HEAD_BYTES_MAX + notices.iter().map(bytes).sum::<usize>() > RECORD_BYTES_MAX
    };
    while outbox.notices.len() > 1 && is_full(&outbox.notices) {
        let evicted = outbox
            .notices
            .pop()
            .into_iter()
            .flat_map(|notice| notice.deliveries);
        for waiting in evicted.filter(is_waiting) {
            record_metric(&Delivery {
                state: DeliveryState::Failed,
                ..waiting
            });
        }
    }
}

/// Cancels waiting deliveries to anyone who is not in `recipients`.
pub fn cancel_others(outbox: &mut Outbox, recipients: &[String]) {
    for delivery in outbox
        .notices
        .iter_mut()
        .flat_map(|notice| &mut notice.deliveries)
    {
        if is_waiting(delivery) && !recipients.contains(&delivery.to) {
            delivery.state = DeliveryState::Cancelled;
        }
    }
}

/// Returns true if the delivery is due and no older notice is waiting for the same recipient.
pub fn is_due(outbox: &Outbox, index: usize, delivery: &Delivery, now: Timestamp) -> bool {
    let mut older = outbox
        .notices
        .iter()
        .skip(index + 1)
        .flat_map(|notice| &notice.deliveries);
    is_waiting(delivery)
        && delivery.due <= now
        && !older.any(|other| is_waiting(other) && other.to == delivery.to)
}

/// Returns the state to store before an attempt. If the node fails before storing the outcome, another node retries
/// after a delay.
pub fn before_attempt(delivery: &Delivery, now: Timestamp) -> Delivery {
    let mut next = delivery.clone();
    if next.attempts >= ATTEMPTS_MAX {
        next.state = DeliveryState::Failed;
        next.error = Some("the last attempt was interrupted".to_owned());
    } else {
        next.attempts += 1;
        next.due = later(now, attempt_max(delivery) + STORE_TIME);
    }
    next
}

/// Returns the state to store after an attempt. Retry delays start at `first_wait` and double each time,
/// unless the receiver requests a longer one.
pub fn after_attempt(
    mut delivery: Delivery,
    outcome: Result<(), DeliveryError>,
    now: Timestamp,
    first_wait: Duration,
) -> Delivery {
    delivery.state = match &outcome {
        Ok(()) => DeliveryState::Sent,
        Err(failure) if failure.is_permanent || delivery.attempts >= ATTEMPTS_MAX => {
            DeliveryState::Failed
        }
        Err(_) => DeliveryState::Waiting,
    };
    let requested = outcome.as_ref().err().map(|failure| failure.retry_after);
    delivery.error = outcome.err().map(|failure| failure.message);
    delivery.due = later(
        now,
        Backoff::new(first_wait, Duration::MAX)
            .after(delivery.attempts)
            .max(requested.unwrap_or_default()),
    );
    delivery
}

/// Records the outcome of an attempt in the metrics.
pub fn record_metric(delivery: &Delivery) {
    let channel = if delivery.to == Delivery::WEBHOOK {
        "webhook"
    } else {
        "mail"
    };
    let outcome = match delivery.state {
        DeliveryState::Sent => "sent",
        DeliveryState::Waiting => "retried",
        DeliveryState::Failed | DeliveryState::Cancelled => "failed",
    };
    metrics::counter!("ringtail_notice_deliveries_total", "by" => channel, "outcome" => outcome)
        .increment(1);
}

fn attempt_max(delivery: &Delivery) -> Duration {
    if delivery.to == Delivery::WEBHOOK {
        webhook::ATTEMPT_MAX
    } else {
        mail::ATTEMPT_MAX
    }
}

fn is_waiting(delivery: &Delivery) -> bool {
    delivery.state == DeliveryState::Waiting
}

fn later(now: Timestamp, wait: Duration) -> Timestamp {
    now.checked_add(wait).unwrap_or(Timestamp::MAX)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    const START: Timestamp = Timestamp::UNIX_EPOCH;
    const MINUTE: Duration = Duration::from_secs(60);

    fn outbox(notices: usize, recipients: &[String]) -> Outbox {
        let mut outbox = Outbox::default();
        for id in 0..notices {
            let notice = Notice {
                id: id.to_string(),
                at: START,
                reason: String::new(),
                content: Value::Null,
                deliveries: Vec::new(),
            };
            add(&mut outbox, notice, recipients);
        }
        outbox
    }

    fn first(outbox: &Outbox, index: usize) -> Delivery {
        outbox.notices[index].deliveries[0].clone()
    }

    #[test]
    fn retries_back_off_and_stop() {
        let mut delivery = first(&outbox(1, &["a".to_owned()]), 0);
        let mut minutes = Vec::new();
        while is_waiting(&delivery) {
            let now = delivery.due;
            minutes.push(now.as_second() / 60);
            delivery = after_attempt(
                before_attempt(&delivery, now),
                Err(DeliveryError::temporary("away")),
                now,
                MINUTE,
            );
        }
        assert_eq!(minutes, [0, 1, 3, 7, 15, 31, 63, 127, 255, 511]);
        assert_eq!(
            (delivery.state, delivery.error.as_deref()),
            (DeliveryState::Failed, Some("away"))
        );
    }

    #[test]
    fn interrupted_attempt_is_retried_after_a_delay_up_to_the_limit() {
        let outbox = outbox(1, &["a".to_owned()]);
        let mut delivery = before_attempt(&first(&outbox, 0), START);
        assert!(!is_due(
            &outbox,
            0,
            &delivery,
            later(START, mail::ATTEMPT_MAX)
        ));
        while is_due(&outbox, 0, &delivery, delivery.due) {
            delivery = before_attempt(&delivery, delivery.due);
        }
        assert_eq!(
            (delivery.state, delivery.attempts),
            (DeliveryState::Failed, ATTEMPTS_MAX)
        );
    }

    #[test]
    fn receiver_can_only_lengthen_the_delay() {
        let started = before_attempt(&first(&outbox(1, &["a".to_owned()]), 0), START);
        for (retry_after, expected) in [(MINUTE / 2, MINUTE), (60 * MINUTE, 60 * MINUTE)] {
            let error = DeliveryError {
                retry_after,
                ..DeliveryError::temporary("busy")
            };
            assert_eq!(
                after_attempt(started.clone(), Err(error), START, MINUTE).due,
                later(START, expected)
            );
        }
    }

    #[test]
    fn newer_notice_does_not_overtake_an_older_one() {
        let outbox = outbox(2, &["a".to_owned()]);
        assert_eq!(
            [0, 1].map(|index| is_due(&outbox, index, &first(&outbox, index), START)),
            [false, true]
        );
    }

    #[test]
    fn outbox_fits_its_row_even_if_all_deliveries_fail() {
        assert_eq!(outbox(9, &["a".to_owned()]).notices.len(), NOTICES_MAX);
        let mut outbox = outbox(9, &vec!["a".repeat(254); 11]);
        assert_eq!(outbox.notices[0].id, "8");
        for delivery in outbox
            .notices
            .iter_mut()
            .flat_map(|notice| &mut notice.deliveries)
        {
            *delivery = after_attempt(
                delivery.clone(),
                Err(DeliveryError::temporary("\"".repeat(999))),
                START,
                MINUTE,
            );
        }
        assert!(serde_json::to_vec(&outbox).unwrap().len() + HEAD_BYTES_MAX < RECORD_BYTES_MAX);
    }
}
