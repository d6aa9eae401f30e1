//! Export of the events in a time range, implemented as a subscription with an end position.

use std::ops::Range;

use futures::{
    StreamExt,
    stream::{self, BoxStream},
};
use ringtail_analytics::FirstCopies;
use ringtail_archive::{ArchiveSelection, TableKind};
use ringtail_history::EventPosition;
use ringtail_metadata::Scope;
use ringtail_proto::{ErrorKind, EventId, GroupId, LogIndex, SiteId, UnixMillis, wire::v1};

use super::{
    ApiCaller, StartPosition, SubscriptionRequest, SubscriptionService, cursor::SubscriptionCursor,
};
use crate::{error::ApiError, imports::undone_sources};

/// A running export.
struct EventExport {
    responses: BoxStream<'static, Result<v1::SubscribeResponse, ApiError>>,
    site: SiteId,
    times: Range<UnixMillis>,
    /// The group's position when the export started.
    end: EventPosition,
    is_finished: bool,
    /// Set if an import was undone. The subscription then also has the uncounted events.
    first_copies: Option<FirstCopies>,
}

impl SubscriptionService {
    /// Streams the site's counted events in a time range, in counting order, up to the start of the export. A stream
    /// that ends with an error is incomplete.
    pub async fn export(
        &self,
        caller: &ApiCaller,
        domain: &str,
        times: Range<UnixMillis>,
    ) -> Result<BoxStream<'static, Result<Vec<v1::SubscribedEvent>, ApiError>>, ApiError> {
        let site = self.access.site(caller, Scope::Read, domain)?.id;
        let group = self.partitions.slots().group_of(site);
        let includes_uncounted = !undone_sources(&self.access.metadata_view, site)?.is_empty();
        let subscribe = |from| {
            let subscription = SubscriptionRequest {
                site: Some(domain.to_owned()),
                from,
                includes_uncounted,
                shows_counting: true,
            };
            self.subscribe(caller, subscription).map(StreamExt::boxed)
        };
        let (end, _) = next_response(&mut subscribe(StartPosition::Now)?, site).await?;
        let export = EventExport {
            responses: subscribe(self.start_position(site, group, &times))?,
            site,
            times,
            end,
            is_finished: false,
            first_copies: includes_uncounted.then(FirstCopies::default),
        };
        let events = stream::try_unfold(export, |mut export| async {
            let events = export.next().await?;
            Ok(events.map(|events| (events, export)))
        });
        Ok(events.boxed())
    }

    /// Returns a start position that skips the archive objects outside the time range, according to the local manifest.
    fn start_position(
        &self,
        site: SiteId,
        group: GroupId,
        times: &Range<UnixMillis>,
    ) -> StartPosition {
        let (Ok(manifest), Ok(())) = (
            self.partitions.archive_manifest(group),
            self.partitions.check_sites(group, [site]),
        ) else {
            return StartPosition::First;
        };
        let selection = ArchiveSelection {
            site: Some(site),
            times: times.start..=UnixMillis(times.end.0 - 1),
            ..ArchiveSelection::default()
        };
        let objects = manifest.objects.values().filter(|object| {
            TableKind::from_stored(object.table) == Some(TableKind::Events)
                && selection.may_match(object)
        });
        let first = objects.map(|object| object.first_index).min();
        let before = first.map(|first| LogIndex(first.saturating_sub(1)));
        match before.or(manifest.archived) {
            None | Some(LogIndex(0)) => StartPosition::First,
            Some(before) => {
                let mut cursor = SubscriptionCursor::new(Some(site));
                cursor.advance(group, EventPosition::end_of(before));
                StartPosition::Cursor(cursor.encode().into())
            }
        }
    }
}

impl EventExport {
    /// Returns the next events, which may be empty, or `None` at the end.
    async fn next(&mut self) -> Result<Option<Vec<v1::SubscribedEvent>>, ApiError> {
        if self.is_finished {
            return Ok(None);
        }
        let (after, mut events) = next_response(&mut self.responses, self.site).await?;
        self.is_finished = after >= self.end;
        events.retain(|event| self.times.contains(&UnixMillis(event.time_unix_ms)));
        if let Some(first_copies) = &mut self.first_copies {
            events.retain_mut(|event| recount(event, first_copies));
        }
        Ok(Some(events))
    }
}

/// Accepts a duplicate whose first copy is gone, and returns whether the event is counted.
fn recount(event: &mut v1::SubscribedEvent, first_copies: &mut FirstCopies) -> bool {
    // Imported events have a time of their own.
    if event.time_unix_ms != event.received_unix_ms
        && event.verdict != "dropped"
        && let Ok(id) = event.id.as_slice().try_into()
        && first_copies.insert(EventId(u128::from_be_bytes(id)))
        && event.verdict == "duplicate"
    {
        "accepted".clone_into(&mut event.verdict);
    }
    matches!(&*event.verdict, "accepted" | "late")
}

/// Returns the group's position and the events from the next response of a subscription.
async fn next_response(
    responses: &mut BoxStream<'_, Result<v1::SubscribeResponse, ApiError>>,
    site: SiteId,
) -> Result<(EventPosition, Vec<v1::SubscribedEvent>), ApiError> {
    let Some(response) = responses.next().await else {
        return Err(ApiError::new(
            ErrorKind::Unavailable,
            "the node is shutting down",
        ));
    };
    let response = response?;
    let cursor = SubscriptionCursor::decode(&response.cursor, Some(site))?;
    Ok((cursor.latest().unwrap_or_default(), response.events))
}
