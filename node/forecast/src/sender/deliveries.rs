//! The life of a delivery, as pure steps.

use std::time::Duration;

use jiff::Timestamp;
use ringtail_metadata::{Delivery, DeliveryState, Notice, Outbox, RECORD_BYTES_MAX};
use ringtail_runtime::Backoff;

use crate::post::{ATTEMPT_MAX, Failure};

/// With a round each minute, the last one is some eight and a half hours after the first.
const ATTEMPTS_MAX: u32 = 10;
const NOTICES_MAX: usize = 5;
/// Room for the error that a delivery may come to have, escaped as JSON.
const ERROR_BYTES_MAX: usize = 450;
/// Room for all of an outbox's row but its notices.
const HEAD_BYTES_MAX: usize = 1_000;

/// Puts a notice first. The oldest give way, so that the outbox stays a small record.
pub(super) fn add(outbox: &mut Outbox, mut notice: Notice, recipients: &[String]) {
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
        let written = serde_json::to_vec(notice).map_or(0, |json| json.len());
        written + notice.deliveries.len() * ERROR_BYTES_MAX
    };
    let is_full = |notices: &[Notice]| {
        notices.len() > NOTICES_MAX
            || HEAD_BYTES_MAX + notices.iter().map(bytes).sum::<usize>() > RECORD_BYTES_MAX
    };
    while outbox.notices.len() > 1 && is_full(&outbox.notices) {
        let gone = outbox
            .notices
            .pop()
            .into_iter()
            .flat_map(|notice| notice.deliveries);
        for waiting in gone.filter(is_waiting) {
            count(&Delivery {
                state: DeliveryState::Failed,
                ..waiting
            });
        }
    }
}

/// Ends the deliveries to all but these.
pub(super) fn cancel_others(outbox: &mut Outbox, recipients: &[String]) {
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

/// True when its time has come, and no older notice waits for the same recipient.
pub(super) fn is_due(outbox: &Outbox, place: usize, delivery: &Delivery, now: Timestamp) -> bool {
    let mut older = outbox
        .notices
        .iter()
        .skip(place + 1)
        .flat_map(|notice| &notice.deliveries);
    is_waiting(delivery)
        && delivery.due <= now
        && !older.any(|other| is_waiting(other) && other.to == delivery.to)
}

/// What is written before an attempt. If no outcome follows, its node has gone, and another one tries after a while.
pub(super) fn begun(delivery: &Delivery, now: Timestamp) -> Delivery {
    let mut next = delivery.clone();
    if next.attempts >= ATTEMPTS_MAX {
        next.state = DeliveryState::Failed;
        next.error = Some("the last attempt was broken off".to_owned());
    } else {
        next.attempts += 1;
        next.due = later(now, 2 * ATTEMPT_MAX);
    }
    next
}

/// What is written after an attempt. Waits begin with `first_wait`, and double.
pub(super) fn ended(
    mut delivery: Delivery,
    outcome: Result<(), Failure>,
    now: Timestamp,
    first_wait: Duration,
) -> Delivery {
    delivery.state = match &outcome {
        Ok(()) => DeliveryState::Sent,
        Err(failure) if failure.is_lasting || delivery.attempts >= ATTEMPTS_MAX => {
            DeliveryState::Failed
        }
        Err(_) => DeliveryState::Waiting,
    };
    delivery.error = outcome.err().map(|failure| failure.message);
    delivery.due = later(
        now,
        Backoff::new(first_wait, Duration::MAX).after(delivery.attempts),
    );
    delivery
}

/// Counts what an attempt has come to.
pub(super) fn count(delivery: &Delivery) {
    let by = if delivery.to == Delivery::WEBHOOK {
        "webhook"
    } else {
        "mail"
    };
    let outcome = match delivery.state {
        DeliveryState::Sent => "sent",
        DeliveryState::Waiting => "retried",
        DeliveryState::Failed | DeliveryState::Cancelled => "failed",
    };
    metrics::counter!("ringtail_notice_deliveries_total", "by" => by, "outcome" => outcome)
        .increment(1);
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

    fn first(outbox: &Outbox, place: usize) -> Delivery {
        outbox.notices[place].deliveries[0].clone()
    }

    #[test]
    fn attempts_grow_rarer_and_end() {
        let mut delivery = first(&outbox(1, &["a".to_owned()]), 0);
        let mut minutes = Vec::new();
        while is_waiting(&delivery) {
            let now = delivery.due;
            minutes.push(now.as_second() / 60);
            delivery = ended(
                begun(&delivery, now),
                Err(Failure::passing("away")),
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
    fn an_attempt_of_a_node_that_died_is_repeated_after_its_time_and_not_for_ever() {
        let outbox = outbox(1, &["a".to_owned()]);
        let mut delivery = begun(&first(&outbox, 0), START);
        assert!(!is_due(&outbox, 0, &delivery, later(START, ATTEMPT_MAX)));
        while is_due(&outbox, 0, &delivery, delivery.due) {
            delivery = begun(&delivery, delivery.due);
        }
        assert_eq!(
            (delivery.state, delivery.attempts),
            (DeliveryState::Failed, ATTEMPTS_MAX)
        );
    }

    #[test]
    fn a_newer_notice_does_not_overtake() {
        let outbox = outbox(2, &["a".to_owned()]);
        assert_eq!(
            [0, 1].map(|place| is_due(&outbox, place, &first(&outbox, place), START)),
            [false, true]
        );
    }

    #[test]
    fn an_outbox_fits_its_row_whatever_fails() {
        assert_eq!(outbox(9, &["a".to_owned()]).notices.len(), NOTICES_MAX);
        let mut outbox = outbox(9, &vec!["a".repeat(254); 11]);
        assert_eq!(outbox.notices[0].id, "8");
        for delivery in outbox
            .notices
            .iter_mut()
            .flat_map(|notice| &mut notice.deliveries)
        {
            *delivery = ended(
                delivery.clone(),
                Err(Failure::passing("\"".repeat(999))),
                START,
                MINUTE,
            );
        }
        assert!(serde_json::to_vec(&outbox).unwrap().len() + HEAD_BYTES_MAX < RECORD_BYTES_MAX);
    }
}
