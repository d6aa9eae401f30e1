//! Lookup of one event: its verdict, its log index and its visit.

use std::sync::Arc;

use bytes::Bytes;
use ringtail_api_model::{EventDocument, EventVisitDocument, LoggedEventDocument};
use ringtail_gateway::{Gateway, keyless_event_id, parse_event_id};
use ringtail_history::HistoryError;
use ringtail_membership::NodeLifecycle;
use ringtail_metadata::Scope;
use ringtail_partition::{Partitions, ReplaySlice, SiteChange};
use ringtail_proto::{
    EVENT_AGE_HOURS_MAX, ErrorKind, EventId, LogIndex, SiteId, UnixMillis, VisitorId, wire::peer,
};
use tokio::{task::spawn_blocking, time::Instant};
use uuid::Uuid;

use crate::{
    access::{AccessControl, ApiCaller},
    archive::ArchiveService,
    error::ApiError,
    read_path::{Freshness, LocalReplicas, PeerReplicas, SMALL_READ_TIMEOUT, SiteViewAt},
    wire::api_time,
};

/// Finds events by id.
#[derive(Clone)]
pub struct EventLookupService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    pub(crate) health: Arc<NodeLifecycle>,
    pub(crate) local: LocalReplicas,
    pub(crate) peers: PeerReplicas,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) archive_service: ArchiveService,
    pub(crate) gateway: Arc<Gateway>,
}

impl EventLookupService {
    /// Looks up an event. An ID that is not a UUID, such as an order number, only identifies an event together with its
    /// name.
    pub async fn event(
        &self,
        caller: &ApiCaller,
        domain: &str,
        id: &str,
        name: Option<&str>,
    ) -> Result<Bytes, ApiError> {
        self.health.require_ready()?;
        let site = self.access.site(caller, Scope::Read, domain)?.id;
        if name.is_none() && Uuid::parse_str(id).is_err() {
            let message = format!("event ID {id:?} is not a UUID, so the event name is required");
            return Err(ApiError::invalid(message));
        }
        // The ID 0 means that none was sent, so it matches no event.
        let id = parse_event_id(id, name.unwrap_or_default()).unwrap_or(EventId(0));
        // The gateway changes the IDs of events without a key that must not hide one with a key.
        let mut stored_ids = vec![id, keyless_event_id(id), EventId(!id.0)];
        stored_ids.dedup();
        for id in stored_ids {
            let found = match self.find_local(site, id).await {
                Err(error) if error.allows_failover() => self.find_remote(site, id).await,
                found => found,
            }?;
            if !found.is_empty() {
                return Ok(found);
            }
        }
        self.not_accepted(site, id)
    }

    /// Looks up an event in the local replica and returns it as JSON. The result is empty if no such event was
    /// accepted.
    pub(crate) async fn find_local(&self, site: SiteId, id: EventId) -> Result<Bytes, ApiError> {
        let (view, index) = self.find(site, id).await?;
        let Some(index) = index else {
            return Ok(Bytes::new());
        };
        // The verdict is useful on its own, so an unreachable archive does not fail the lookup.
        let event = self.read(site, index, id).await.unwrap_or_else(|error| {
            tracing::warn!(%site, %error, "cannot read the fields of an event");
            None
        });
        let visit = match &event {
            Some((event, visitor)) => self.visit(view, *visitor, UnixMillis(event.time.0)).await?,
            None => None,
        };
        json(&EventDocument {
            id: id.to_string(),
            verdict: "accepted".to_owned(),
            reason: None,
            index: Some(index.0),
            event: event.map(|(event, _)| event),
            visit,
        })
    }

    async fn find_remote(&self, site: SiteId, id: EventId) -> Result<Bytes, ApiError> {
        let id = Bytes::copy_from_slice(&id.0.to_be_bytes());
        let deadline = Instant::now() + SMALL_READ_TIMEOUT;
        let call = self.peers.call_replicas(site, deadline, |mut client| {
            let request = peer::FindEventRequest {
                site: site.0,
                id: id.clone(),
            };
            Box::pin(async move { client.find_event(request).await })
        });
        Ok(call.await?.found)
    }

    async fn find(
        &self,
        site: SiteId,
        id: EventId,
    ) -> Result<(SiteViewAt, Option<LogIndex>), ApiError> {
        let replica_view = self.local.view(site, Freshness::Fresh).await?;
        let view = replica_view.at;
        let found = spawn_blocking(move || {
            let index = view.view.find_event(id, &view.reader);
            index.map(|index| (view, index))
        });
        found
            .await
            .map_err(ApiError::internal)?
            .map_err(ApiError::internal)
    }

    fn not_accepted(&self, site: SiteId, id: EventId) -> Result<Bytes, ApiError> {
        let Some(reason) = self.gateway.recent_drop(site, id) else {
            let message =
                format!("no event {id} was accepted in the last {EVENT_AGE_HOURS_MAX} hours");
            return Err(ApiError::new(ErrorKind::NotFound, message));
        };
        json(&EventDocument {
            id: id.to_string(),
            verdict: "dropped".to_owned(),
            reason: Some(reason.name().to_owned()),
            index: None,
            event: None,
            visit: None,
        })
    }

    /// Reads the event from its log entry, or from the archive once that entry is purged.
    async fn read(
        &self,
        site: SiteId,
        index: LogIndex,
        id: EventId,
    ) -> Result<Option<(LoggedEventDocument, VisitorId)>, HistoryError> {
        let find =
            |slices: &[Box<dyn ReplaySlice>]| slices.iter().find_map(|it| fields_in(&**it, id));
        let before = LogIndex(index.0.saturating_sub(1));
        if let Ok((slices, _)) = self.partitions.logged_slices(site, before, index).await {
            return Ok(find(&slices));
        }
        let history = self
            .archive_service
            .site_history(&self.partitions, site, index)?;
        let mut replay = history.replay_last();
        while let Some(slices) = replay.next().await? {
            if let Some(found) = find(&slices) {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    async fn visit(
        &self,
        view: SiteViewAt,
        visitor: VisitorId,
        time: UnixMillis,
    ) -> Result<Option<EventVisitDocument>, ApiError> {
        let found = spawn_blocking(move || view.view.visit_at(visitor, time, &view.reader));
        let visit = found
            .await
            .map_err(ApiError::internal)?
            .map_err(ApiError::internal)?;
        Ok(visit.map(|visit| EventVisitDocument {
            visitor: format!("{:016x}", visit.visitor.0),
            first: api_time(visit.first),
            last: api_time(visit.last),
        }))
    }
}

fn json(document: &EventDocument) -> Result<Bytes, ApiError> {
    let json = serde_json::to_vec(document).map_err(ApiError::internal)?;
    Ok(json.into())
}

fn fields_in(slice: &dyn ReplaySlice, id: EventId) -> Option<(LoggedEventDocument, VisitorId)> {
    let SiteChange::Events { batch, events } = slice.change()? else {
        return None;
    };
    let event = events.events.iter().find(|event| event.id() == id)?;
    let received = slice.at().leader_time;
    let text = |position: u32| {
        let bytes = batch.texts.get(position as usize);
        bytes.map_or_else(String::new, |bytes| {
            String::from_utf8_lossy(bytes).into_owned()
        })
    };
    let time = match event.time_ms {
        0 => received,
        time => UnixMillis(time),
    };
    let document = LoggedEventDocument {
        name: text(event.name),
        page: text(event.page),
        hostname: text(event.hostname),
        time: api_time(time),
        received: api_time(received),
    };
    Some((document, VisitorId(event.visitor)))
}
