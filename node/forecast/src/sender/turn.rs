//! One look at one record, and the deliveries that are due.

use jiff::Timestamp;
use ringtail_metadata::{Delivery, DeliveryState, Notice, Outbox, Stored};
use ringtail_proto::{ErrorKind, UnixMillis};

use super::{Sender, deliveries, failed};
use crate::{ForecastError, Letter, Outgoing, Source, post::Failure, words};

pub(super) struct Turn<'a, T> {
    pub(super) sender: &'a Sender,
    pub(super) source: Source,
    pub(super) owner: Stored<T>,
    /// As the log has it.
    pub(super) outbox: Outbox,
}

impl<T: Outgoing> Turn<'_, T> {
    pub(super) async fn take(mut self) -> Result<(), ForecastError> {
        let next = self.look().await?;
        self.write(next).await?;
        // The oldest first: the end of an alert comes after its beginning.
        for place in (0..self.outbox.notices.len()).rev() {
            self.deliver(place).await?;
        }
        Ok(())
    }

    /// The outbox with what has happened since.
    async fn look(&self) -> Result<Outbox, ForecastError> {
        let (record, source) = (&self.owner.record, &self.source);
        let mut next = self.outbox.clone();
        let now = UnixMillis(source.now.as_millisecond());
        if record.muted().is_muted_at(now) || source.site.is_paused {
            record.skip(source, &mut next)?;
            deliveries::cancel_others(&mut next, &[]);
            return Ok(next);
        }
        let webhook = record.webhook().map(|_| Delivery::WEBHOOK.to_owned());
        let recipients: Vec<String> = webhook
            .into_iter()
            .chain(record.mail().iter().cloned())
            .collect();
        let _turn = self.sender.looks.acquire().await;
        match record
            .look(source, &self.sender.options.forecaster, &mut next)
            .await
        {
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
            // What waits is sent all the same.
            Err(error) => {
                next = self.outbox.clone();
                match error.kind {
                    ErrorKind::InvalidRequest => next.problem = Some(words::plain(&error.message)),
                    _ => failed(&source.site, &error),
                }
            }
        }
        deliveries::cancel_others(&mut next, &recipients);
        Ok(next)
    }

    /// Makes one attempt for each recipient of a notice whose time has come.
    async fn deliver(&mut self, place: usize) -> Result<(), ForecastError> {
        let Some(notice) = self.outbox.notices.get(place).cloned() else {
            return Ok(());
        };
        let (post, site) = (
            &self.sender.options.post,
            self.source.site.domain.to_string(),
        );
        let mut letter = None;
        for (number, delivery) in notice.deliveries.iter().enumerate() {
            let now = self.now()?;
            if !deliveries::is_due(&self.outbox, place, delivery, now)
                || !self.sender.allowances.take(self.source.site.id, now)
            {
                continue;
            }
            let is_mail = delivery.to != Delivery::WEBHOOK;
            if is_mail && letter.is_none() {
                letter = Some(self.letter(&notice).await);
            }
            let now = self.now()?;
            let begun = deliveries::begun(delivery, now);
            self.write_delivery((place, number), &begun).await?;
            let outcome = match letter.as_ref().filter(|_| is_mail) {
                _ if begun.state == DeliveryState::Failed => {
                    deliveries::count(&begun);
                    continue;
                }
                Some(Ok(letter)) => {
                    post.mail(letter, &delivery.to, &format!("{}.{number}", notice.id))
                        .await
                }
                Some(Err(failure)) => Err(failure.clone()),
                None => post.hook(&site, &self.owner, &notice).await,
            };
            let ended =
                deliveries::ended(begun, outcome, self.now()?, self.sender.options.interval);
            deliveries::count(&ended);
            if let Some(error) = &ended.error {
                tracing::warn!(site = %self.source.site.id, record = self.owner.id, error, "a delivery failed");
            }
            // Whoever has changed the record meanwhile does not make this untrue.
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
            self.write_delivery((place, number), &ended).await?;
            if is_changed {
                return Err(ForecastError::new(
                    ErrorKind::Conflict,
                    "it was changed during a delivery",
                ));
            }
        }
        Ok(())
    }

    async fn letter(&self, notice: &Notice) -> Result<Letter, Failure> {
        let _turn = self.sender.looks.acquire().await;
        let letter =
            self.owner
                .record
                .letter(&self.source, &self.sender.options.forecaster, notice);
        letter.await.map_err(|error| match error.kind {
            ErrorKind::InvalidRequest => Failure::lasting(error),
            _ => Failure::passing(error),
        })
    }

    async fn write_delivery(
        &mut self,
        (place, number): (usize, usize),
        delivery: &Delivery,
    ) -> Result<(), ForecastError> {
        let mut next = self.outbox.clone();
        if let Some(kept) = next
            .notices
            .get_mut(place)
            .and_then(|notice| notice.deliveries.get_mut(number))
        {
            kept.clone_from(delivery);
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
