//! Enriched events between the pipeline and their acknowledgement.

use std::sync::Arc;

use ringtail_proto::{DropReason, Durability, Event, Verdict};

use crate::{
    answers::{DroppedEvent, EventsAnswer, Fault, LeftOutParts},
    error::CollectError,
    left_out::LeftOut,
    sink::{EventSink, Receipt},
    site_rules::SiteRules,
};

/// What became of a batch whose events are now durable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Collected {
    /// Events that are durable and will be counted once.
    pub durable: u32,
    /// True when they wait for their partition, which has no quorum now.
    pub is_pending: bool,
    /// The others, by position in the request.
    pub dropped: Vec<DroppedEvent>,
    /// Those of which a part was not understood.
    pub left_out: Vec<LeftOutParts>,
}

/// Enriched events of one site, and what was dropped or left out beside them.
pub(crate) struct Batch {
    pub(crate) site: Arc<SiteRules>,
    events: Vec<Event>,
    sent: Vec<Sent>,
    dropped: Vec<DroppedEvent>,
    left_out: Vec<LeftOutParts>,
}

/// An event that travels: its position in the request, and its reason if it only travels to be kept for repair.
#[derive(Clone, Copy)]
struct Sent {
    position: u32,
    dropped: Option<DropReason>,
}

impl Batch {
    pub(crate) fn new(site: Arc<SiteRules>, events: usize) -> Self {
        Self {
            site,
            events: Vec::with_capacity(events),
            sent: Vec::with_capacity(events),
            dropped: Vec::new(),
            left_out: Vec::new(),
        }
    }

    pub(crate) fn add(&mut self, position: u32, result: Result<(Event, LeftOut), Fault>) {
        match result {
            Ok((event, left_out)) => {
                if !left_out.is_empty() {
                    let parts = left_out.names().collect();
                    self.left_out.push(LeftOutParts { position, parts });
                }
                self.sent.push(Sent {
                    position,
                    dropped: event.dropped,
                });
                self.events.push(event);
            }
            Err(fault) => self.dropped.push(fault.at(position)),
        }
    }

    /// Submits the events to the sink, unless there are none.
    pub(crate) async fn send(self, sink: &dyn EventSink) -> Result<InFlight, CollectError> {
        let receipt = match self.events.is_empty() {
            true => None,
            false => Some(sink.submit(self.site.id(), self.events).await?),
        };
        Ok(InFlight {
            receipt,
            sent: self.sent,
            dropped: self.dropped,
            left_out: self.left_out,
        })
    }
}

/// Events on their way, and what was dropped or left out beside them.
pub(crate) struct InFlight {
    receipt: Option<Box<dyn Receipt>>,
    sent: Vec<Sent>,
    dropped: Vec<DroppedEvent>,
    left_out: Vec<LeftOutParts>,
}

impl InFlight {
    /// Waits until the events are durable.
    pub(crate) async fn committed(mut self) -> Result<Collected, CollectError> {
        let durable = match &mut self.receipt {
            Some(receipt) => receipt.committed().await?,
            None => Durability::Quorum,
        };
        let mut collected = Collected {
            durable: 0,
            is_pending: durable == Durability::Spooled,
            dropped: self.dropped,
            left_out: self.left_out,
        };
        for sent in self.sent {
            match sent.dropped {
                None => collected.durable += 1,
                Some(reason) => collected
                    .dropped
                    .push(Fault::from(reason).at(sent.position)),
            }
        }
        collected
            .dropped
            .sort_unstable_by_key(|dropped| dropped.position);
        Ok(collected)
    }

    /// Waits until a lone event is durable. One that travels as dropped is waited for until its site has decided: the reason
    /// against which it was counted, if it was.
    pub(crate) async fn counted_against(self) -> Result<Option<DropReason>, CollectError> {
        let Some(mut receipt) = self.receipt else {
            return Ok(None);
        };
        receipt.committed().await?;
        let Some(reason) = self.sent.iter().find_map(|sent| sent.dropped) else {
            return Ok(None);
        };
        // Durable it is, whether or not its verdict arrives.
        let verdicts = receipt.applied().await.ok().flatten().unwrap_or_default();
        let is_dropped = |verdict: &Verdict| matches!(verdict, Verdict::Dropped(_));
        let is_counted = !verdicts.is_empty() && !verdicts.iter().any(is_dropped);
        Ok(is_counted.then_some(reason))
    }

    /// Waits until the events are counted.
    pub(crate) async fn applied(self) -> Result<EventsAnswer, CollectError> {
        let verdicts = match self.receipt {
            Some(receipt) => receipt.applied().await?,
            None => Some(Vec::new()),
        };
        let mut answer = EventsAnswer {
            is_waiting: verdicts.is_none(),
            left_out: self.left_out,
            ..EventsAnswer::default()
        };
        // What waits to be counted is late as far as the sender is concerned, and dropped if it travels so.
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
                    "{} verdicts came for {} events",
                    verdicts.len(),
                    self.sent.len()
                ),
            }));
        }
        for (sent, verdict) in self.sent.iter().zip(verdicts) {
            answer.add(sent.position, verdict);
        }
        for dropped in self.dropped {
            answer.add_drop(dropped);
        }
        answer
            .dropped
            .sort_unstable_by_key(|dropped| dropped.position);
        Ok(answer)
    }
}
