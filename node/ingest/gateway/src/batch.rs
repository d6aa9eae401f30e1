//! Enriched events between the pipeline and their acknowledgement.

use std::sync::Arc;

use ringtail_proto::{DropReason, Durability, Event, UnixMillis, Verdict};

use crate::{
    batch_order::separate_equal_times,
    error::CollectError,
    ignored_fields::IgnoredFields,
    responses::{DroppedEvent, EventError, EventIgnoredFields, EventsResponse},
    sink::{EventSink, SinkSubmission},
    site_rules::SiteRules,
};

/// The outcome of a batch whose events are durable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommittedBatch {
    /// The number of events that are durable and will be counted once.
    pub durable: u32,
    /// True if the events are spooled because their partition has no quorum.
    pub is_pending: bool,
    /// The dropped events, ordered by position in the request.
    pub dropped: Vec<DroppedEvent>,
    /// The events that were accepted with ignored fields.
    pub ignored_fields: Vec<EventIgnoredFields>,
}

/// The enriched events of one site, with the dropped events and ignored fields of the same request.
pub(crate) struct EnrichedBatch {
    pub(crate) site: Arc<SiteRules>,
    events: Vec<Event>,
    sent: Vec<SubmittedEvent>,
    dropped: Vec<DroppedEvent>,
    ignored_fields: Vec<EventIgnoredFields>,
}

/// A submitted event's position in the request, and its drop reason if it is submitted only to be stored for
/// reprocessing.
#[derive(Clone, Copy)]
struct SubmittedEvent {
    position: u32,
    dropped: Option<DropReason>,
}

impl EnrichedBatch {
    pub(crate) fn new(site: Arc<SiteRules>, events: usize) -> Self {
        Self {
            site,
            events: Vec::with_capacity(events),
            sent: Vec::with_capacity(events),
            dropped: Vec::new(),
            ignored_fields: Vec::new(),
        }
    }

    pub(crate) fn add(
        &mut self,
        position: u32,
        result: Result<(Event, IgnoredFields), EventError>,
    ) {
        match result {
            Ok((event, ignored_fields)) => {
                if !ignored_fields.is_empty() {
                    let parts = ignored_fields.names().collect();
                    self.ignored_fields
                        .push(EventIgnoredFields { position, parts });
                }
                self.sent.push(SubmittedEvent {
                    position,
                    dropped: event.dropped,
                });
                self.events.push(event);
            }
            Err(event_error) => self.dropped.push(event_error.at(position)),
        }
    }

    /// Returns the number of events to submit.
    pub(crate) const fn len(&self) -> usize {
        self.events.len()
    }

    /// Preserves the order of each visitor's events. Call it after the last event was added.
    pub(crate) fn preserve_order(&mut self, receipt: UnixMillis) {
        separate_equal_times(&mut self.events, receipt);
    }

    /// Adds the events of a later beacon for the same site.
    pub(crate) fn append(&mut self, mut later: Self) {
        self.events.append(&mut later.events);
        self.sent.append(&mut later.sent);
    }

    /// Submits the events as a beacon.
    pub(crate) async fn send_beacon(
        self,
        sink: &dyn EventSink,
    ) -> Result<InFlightBeacon, CollectError> {
        let drops = self
            .sent
            .iter()
            .enumerate()
            .filter_map(|(position, sent)| Some((position, sent.dropped?)))
            .collect();
        Ok(InFlightBeacon {
            submission: sink.submit_beacon(self.site.id(), self.events).await?,
            drops,
        })
    }

    /// Submits the events to the sink, unless there are none.
    pub(crate) async fn send(self, sink: &dyn EventSink) -> Result<InFlightBatch, CollectError> {
        let submission = if self.events.is_empty() {
            None
        } else {
            Some(sink.submit(self.site.id(), self.events).await?)
        };
        Ok(InFlightBatch {
            submission,
            sent: self.sent,
            dropped: self.dropped,
            ignored_fields: self.ignored_fields,
        })
    }
}

/// The submitted events of a beacon for one site.
pub(crate) struct InFlightBeacon {
    submission: Box<dyn SinkSubmission>,
    /// The positions and reasons of the events that were submitted as dropped.
    drops: Vec<(usize, DropReason)>,
}

impl InFlightBeacon {
    /// Waits until the events are durable. If some were submitted as dropped, also waits for their verdicts, and returns
    /// the drop reasons of those that the site counted anyway.
    pub(crate) async fn overridden_drops(mut self) -> Result<Vec<DropReason>, CollectError> {
        self.submission.committed().await?;
        if self.drops.is_empty() {
            return Ok(Vec::new());
        }
        // The events are durable even if their verdicts do not arrive.
        let verdicts = self
            .submission
            .applied()
            .await
            .ok()
            .flatten()
            .unwrap_or_default();
        self.drops.retain(|(position, _)| {
            !matches!(verdicts.get(*position), None | Some(Verdict::Dropped(_)))
        });
        Ok(self.drops.into_iter().map(|(_, reason)| reason).collect())
    }
}

/// Submitted events, with the dropped events and ignored fields of the same request.
pub(crate) struct InFlightBatch {
    submission: Option<Box<dyn SinkSubmission>>,
    sent: Vec<SubmittedEvent>,
    dropped: Vec<DroppedEvent>,
    ignored_fields: Vec<EventIgnoredFields>,
}

impl InFlightBatch {
    /// Waits until the events are durable.
    pub(crate) async fn committed(mut self) -> Result<CommittedBatch, CollectError> {
        let durable = match &mut self.submission {
            Some(submission) => submission.committed().await?,
            None => Durability::Quorum,
        };
        let mut collected = CommittedBatch {
            durable: 0,
            is_pending: durable == Durability::Spooled,
            dropped: self.dropped,
            ignored_fields: self.ignored_fields,
        };
        for sent in self.sent {
            match sent.dropped {
                None => collected.durable += 1,
                Some(reason) => collected
                    .dropped
                    .push(EventError::from(reason).at(sent.position)),
            }
        }
        collected
            .dropped
            .sort_unstable_by_key(|dropped| dropped.position);
        Ok(collected)
    }

    /// Waits until the events are counted.
    pub(crate) async fn applied(self) -> Result<EventsResponse, CollectError> {
        let verdicts = match self.submission {
            Some(submission) => submission.applied().await?,
            None => Some(Vec::new()),
        };
        let mut response = EventsResponse {
            is_waiting: verdicts.is_none(),
            left_out: self.ignored_fields,
            ..EventsResponse::default()
        };
        // Without verdicts, report events as late, or as dropped if they were submitted as dropped.
        let verdicts = verdicts.unwrap_or_else(|| {
            let waiting = self.sent.iter().map(|sent| sent.dropped);
            waiting
                .map(|dropped| dropped.map_or(Verdict::Late, Verdict::Dropped))
                .collect()
        });
        if verdicts.len() != self.sent.len() {
            return Err(CollectError::Sink(crate::SinkError {
                kind: ringtail_proto::ErrorKind::Internal,
                message: format!(
                    "received {} verdicts for {} events",
                    verdicts.len(),
                    self.sent.len()
                ),
            }));
        }
        for (sent, verdict) in self.sent.iter().zip(verdicts) {
            response.add(sent.position, verdict);
        }
        for dropped in self.dropped {
            response.add_drop(dropped);
        }
        response
            .dropped
            .sort_unstable_by_key(|dropped| dropped.position);
        Ok(response)
    }
}
