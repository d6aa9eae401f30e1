//! The events of a range of time: what a subscription tells, with an end.

use std::ops::Range;

use futures::{
    StreamExt,
    stream::{self, BoxStream},
};
use ringtail_archive::{ArchiveSelection, TableKind};
use ringtail_history::EventPosition;
use ringtail_metadata::Scope;
use ringtail_proto::{ErrorKind, GroupId, LogIndex, SiteId, UnixMillis, wire::v1};

use super::{Beginning, Caller, Subscription, Subscriptions, cursor::Cursor};
use crate::error::ApiError;

/// An export that is under way.
struct Export {
    responses: BoxStream<'static, Result<v1::SubscribeResponse, ApiError>>,
    site: SiteId,
    group: GroupId,
    times: Range<UnixMillis>,
    /// Where the group was when the export began.
    end: EventPosition,
    is_over: bool,
}

impl Subscriptions {
    /// The events of a site that happened in a range of time and are counted when this begins, in the order in which they
    /// were counted. What ends with an error is not all.
    pub async fn export(
        &self,
        caller: &Caller,
        domain: &str,
        times: Range<UnixMillis>,
    ) -> Result<BoxStream<'static, Result<Vec<v1::SubscribedEvent>, ApiError>>, ApiError> {
        let site = self.access.site(caller, Scope::Read, domain)?.id;
        let group = self.partitions.slots().group_of(site);
        let subscribe = |from| {
            let subscription = Subscription {
                site: Some(domain.to_owned()),
                from,
                every_verdict: false,
            };
            self.subscribe(caller, subscription).map(StreamExt::boxed)
        };
        let (end, _) = take(&mut subscribe(Beginning::Now)?, site, group).await?;
        let export = Export {
            responses: subscribe(self.beginning_of(site, group, &times))?,
            site,
            group,
            times,
            end,
            is_over: false,
        };
        let events = stream::try_unfold(export, |mut export| async {
            let events = export.next().await?;
            Ok(events.map(|events| (events, export)))
        });
        Ok(events.boxed())
    }

    /// Behind what the archive has of other times alone, as far as this node knows the archive.
    fn beginning_of(&self, site: SiteId, group: GroupId, times: &Range<UnixMillis>) -> Beginning {
        let Ok(manifest) = self.partitions.archive_manifest(group) else {
            return Beginning::First;
        };
        let selection = ArchiveSelection {
            site: Some(site),
            times: times.start..=UnixMillis(times.end.0 - 1),
            ..ArchiveSelection::default()
        };
        let objects = manifest.objects.values().filter(|object| {
            TableKind::from_stored(object.table) == Some(TableKind::Events) && selection.may_match(object)
        });
        let first = objects.map(|object| object.first_index).min();
        let before = first.map(|first| LogIndex(first.saturating_sub(1)));
        match before.or(manifest.archived) {
            None | Some(LogIndex(0)) => Beginning::First,
            Some(before) => {
                let mut cursor = Cursor::new(Some(site));
                cursor.note(group, EventPosition::end_of(before));
                Beginning::Cursor(cursor.encode().into())
            }
        }
    }
}

impl Export {
    /// Events that come next, or none yet; nothing at the end.
    async fn next(&mut self) -> Result<Option<Vec<v1::SubscribedEvent>>, ApiError> {
        if self.is_over {
            return Ok(None);
        }
        let (after, mut events) = take(&mut self.responses, self.site, self.group).await?;
        self.is_over = after >= self.end;
        events.retain(|event| self.times.contains(&UnixMillis(event.time_unix_ms)));
        Ok(Some(events))
    }
}

/// The next events of a subscription to a site, and where its group is behind them.
async fn take(
    responses: &mut BoxStream<'_, Result<v1::SubscribeResponse, ApiError>>,
    site: SiteId,
    group: GroupId,
) -> Result<(EventPosition, Vec<v1::SubscribedEvent>), ApiError> {
    let Some(response) = responses.next().await else {
        return Err(ApiError::new(ErrorKind::Unavailable, "the node stops"));
    };
    let response = response?;
    let cursor = Cursor::decode(&response.cursor, Some(site))?;
    Ok((cursor.after(group).unwrap_or_default(), response.events))
}
