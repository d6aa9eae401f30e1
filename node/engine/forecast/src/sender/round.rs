//! One round for one record: evaluates it and makes the deliveries that are due.

use jiff::Timestamp;
use ringtail_metadata::{Delivery, DeliveryState, Muted, Notice, Outbox, Stored};
use ringtail_notify::{DeliveryError, Email, OutgoingNotice, SigningKey, deliveries, sanitize};
use ringtail_proto::{ErrorKind, UnixMillis};

use super::{NotificationSender, agenda::NextRound, record_failure};
use crate::{ForecastError, NextCheck, Notification, ReportSource};

/// Buckets and reports become due at multiples of this, in every time zone.
const QUARTER_HOUR_SECONDS: i64 = 15 * 60;

pub(super) struct RecordRound<'a, T> {
    pub(super) sender: &'a NotificationSender,
    pub(super) source: ReportSource,
    pub(super) owner: Stored<T>,
    /// The outbox as stored in the log.
    pub(super) outbox: Outbox,
    pub(super) key: Option<SigningKey>,
    /// Receives the occasions on which the record needs another round.
    pub(super) next_round: &'a mut NextRound,
}

impl<T: Notification> RecordRound<'_, T> {
    pub(super) async fn run(mut self) -> Result<(), ForecastError> {
        let next = self.evaluate().await?;
        self.write(next).await?;
        // Deliver the oldest first, so that an alert's end arrives after its start.
        for notice_index in (0..self.outbox.notices.len()).rev() {
            self.deliver(notice_index).await?;
        }
        for delivery in self
            .outbox
            .notices
            .iter()
            .flat_map(|notice| &notice.deliveries)
        {
            if delivery.state == DeliveryState::Waiting {
                self.next_round.add(NextCheck::At(delivery.due));
            }
        }
        Ok(())
    }

    /// Evaluates the record and returns the updated outbox.
    async fn evaluate(&mut self) -> Result<Outbox, ForecastError> {
        let (record, source) = (&self.owner.record, &self.source);
        let mut next = self.outbox.clone();
        let now = UnixMillis(source.now.as_millisecond());
        let policy = &self.sender.options.recipients;
        // Changes of users and consents do not make a site due, so a record that waits for one is checked regularly.
        let quarter_hours = source.now.as_second() / QUARTER_HOUR_SECONDS + 1;
        let next_quarter_hour = NextCheck::At(Timestamp::from_second(
            quarter_hours * QUARTER_HOUR_SECONDS,
        )?);
        if record.muted().is_muted_at(now)
            || source.site.is_paused
            || policy.is_silenced(source.site.id)
        {
            record.skip(source, &mut next)?;
            self.next_round.add(next_quarter_hour);
            if let Muted::Until(end) = record.muted()
                && source.now < end
            {
                self.next_round.add(NextCheck::At(end));
            }
            deliveries::cancel_others(&mut next, &[]);
            return Ok(next);
        }
        let webhook = record.webhook().map(|_| Delivery::WEBHOOK.to_owned());
        let mut recipients = Vec::from_iter(webhook);
        for address in record.mail() {
            if policy.admit(&source.site, address).await {
                recipients.push(address.clone());
            } else {
                self.next_round.add(next_quarter_hour);
            }
        }
        let _permit = self.sender.evaluations.acquire().await;
        let finding = record
            .evaluate(source, &self.sender.options.forecaster, &mut next)
            .await;
        let next_check = match &finding {
            Ok(_) => record.next_check(source, &next).await.ok(),
            Err(error) => (error.kind == ErrorKind::InvalidRequest).then_some(next_quarter_hour),
        };
        self.next_round
            .add(next_check.unwrap_or(NextCheck::At(source.now)));
        match finding {
            Ok(None) => {}
            Ok(Some((reason, content))) => {
                let notice = Notice {
                    id: format!("{}-{}-{}", source.site.id, self.owner.id, now.0),
                    at: source.now,
                    reason,
                    content,
                    deliveries: Vec::new(),
                };
                deliveries::add(&mut next, notice, &recipients);
            }
            // Waiting deliveries are still sent.
            Err(error) => {
                next = self.outbox.clone();
                match error.kind {
                    ErrorKind::InvalidRequest => next.problem = Some(sanitize(&error.message)),
                    _ => record_failure(&source.site, &error),
                }
            }
        }
        deliveries::cancel_others(&mut next, &recipients);
        Ok(next)
    }

    /// Makes one attempt for each recipient of a notice whose delivery is due.
    async fn deliver(&mut self, notice_index: usize) -> Result<(), ForecastError> {
        let Some(notice) = self.outbox.notices.get(notice_index).cloned() else {
            return Ok(());
        };
        let transport = &self.sender.options.transport;
        let mut email = None;
        for (delivery_index, delivery) in notice.deliveries.iter().enumerate() {
            let now = self.now()?;
            if !deliveries::is_due(&self.outbox, notice_index, delivery, now)
                || !transport.try_count_attempt(
                    &self.sender.options.metadata.view(),
                    self.source.site.id,
                    now,
                )
            {
                continue;
            }
            let is_mail = delivery.to != Delivery::WEBHOOK;
            if is_mail && email.is_none() {
                email = Some(self.email(&notice).await);
            }
            let now = self.now()?;
            let started = deliveries::before_attempt(delivery, now);
            self.write_delivery((notice_index, delivery_index), &started)
                .await?;
            let stored = self.outbox.notices.get(notice_index);
            assert!(
                stored.and_then(|notice| notice.deliveries.get(delivery_index)) == Some(&started),
                "an attempt must be committed before it is made"
            );
            let outgoing = OutgoingNotice {
                site: &self.source.site,
                owner: &self.owner,
                notice: &notice,
                key: self.key.as_ref(),
            };
            let outcome = match email.as_ref().filter(|_| is_mail) {
                _ if started.state == DeliveryState::Failed => {
                    deliveries::record_metric(&started);
                    continue;
                }
                Some(Ok(email)) => {
                    transport
                        .send_email(&outgoing, email, (delivery_index, &delivery.to))
                        .await
                }
                Some(Err(failure)) => Err(failure.clone()),
                None => transport.send_webhook(&outgoing, now).await,
            };
            let ended = deliveries::after_attempt(
                started,
                outcome,
                self.now()?,
                self.sender.options.interval,
            );
            deliveries::record_metric(&ended);
            if let Some(error) = &ended.error {
                tracing::warn!(site = %self.source.site.id, record = self.owner.id, error, "delivery failed");
            }
            // Store the outcome even if the record was changed in the meantime.
            let records = self
                .sender
                .options
                .metadata
                .view()
                .records(self.source.site.id);
            let changed = records
                .get::<T>(self.owner.id)
                .ok()
                .filter(|owner| *owner != self.owner);
            let is_changed = changed.is_some();
            if let Some(owner) = changed {
                self.owner = owner;
            }
            self.write_delivery((notice_index, delivery_index), &ended)
                .await?;
            if is_changed {
                return Err(ForecastError::new(
                    ErrorKind::Conflict,
                    "the record was changed during a delivery",
                ));
            }
        }
        Ok(())
    }

    async fn email(&self, notice: &Notice) -> Result<Email, DeliveryError> {
        let _permit = self.sender.evaluations.acquire().await;
        let email = self
            .owner
            .record
            .email(&self.source, &self.sender.options.forecaster, notice);
        email.await.map_err(|error| match error.kind {
            ErrorKind::InvalidRequest => DeliveryError::permanent(error),
            _ => DeliveryError::temporary(error),
        })
    }

    async fn write_delivery(
        &mut self,
        (notice_index, delivery_index): (usize, usize),
        delivery: &Delivery,
    ) -> Result<(), ForecastError> {
        let mut next = self.outbox.clone();
        if let Some(stored) = next
            .notices
            .get_mut(notice_index)
            .and_then(|notice| notice.deliveries.get_mut(delivery_index))
        {
            stored.clone_from(delivery);
        }
        self.write(next).await
    }

    async fn write(&mut self, next: Outbox) -> Result<(), ForecastError> {
        if next != self.outbox {
            let (options, site) = (&self.sender.options, self.source.site.id);
            let change = (&self.outbox, &next);
            options
                .metadata
                .swap_outbox(site, &self.owner, change, &options.actor)
                .await?;
            self.outbox = next;
        }
        Ok(())
    }

    fn now(&self) -> Result<Timestamp, ForecastError> {
        Ok(Timestamp::from_millisecond(
            self.sender.options.reports.now().0,
        )?)
    }
}
