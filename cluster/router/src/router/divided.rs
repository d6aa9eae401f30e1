//! The delivery of an entry whose group has split since the entry was encoded.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Weak,
};

use bytes::{Bytes, BytesMut};
use futures::{
    FutureExt as _, TryFutureExt as _,
    future::{BoxFuture, try_join_all},
};
use ringtail_proto::{
    GroupId, SiteId,
    stored::{PartitionEntry, partition_entry::Body},
};
use ringtail_runtime::trace::TraceParent;

use super::{Router, RouterInner};
use crate::{
    entry::EntryKind, error::RouteError, replicated_log::Proposed, submission::EntrySubmission,
};

/// A batcher's reference to its router.
#[derive(Clone)]
pub(crate) struct WeakRouter(pub(super) Weak<RouterInner>);

impl WeakRouter {
    pub(crate) fn upgrade(&self) -> Option<Router> {
        self.0.upgrade().map(|inner| Router { inner })
    }
}

/// An entry that was sent to several groups in parts.
struct DividedEntry {
    parts: BTreeMap<GroupId, EntrySubmission>,
    /// The group and the number of verdicts of each slice.
    slices: Vec<(GroupId, usize)>,
}

impl Router {
    /// Returns true if an entry has a site that does not belong to its group.
    pub(crate) fn needs_division(&self, group: GroupId, entry: &[u8]) -> bool {
        PartitionEntry::sites_of(entry)
            .is_ok_and(|mut sites| sites.any(|it| self.group_of(it) != group))
    }

    /// Submits each slice of an entry to the current group of its site.
    pub(crate) fn submit_divided(
        &self,
        group: GroupId,
        entry: Bytes,
    ) -> Result<Box<dyn Proposed>, RouteError> {
        let entry = PartitionEntry::from_log(entry).map_err(|error| RouteError::Rejected {
            group,
            message: error.to_string(),
        })?;
        let routes = self.inner.routes.load();
        let group_of = |site| routes.slots.group_of(SiteId(site));
        let slices = match &entry.body {
            Some(Body::Events(batch)) => batch
                .sites
                .iter()
                .map(|it| (group_of(it.site), it.events.len()))
                .collect(),
            Some(Body::Site(command)) => vec![(group_of(command.site), 1)],
            _ => Vec::new(),
        };
        let mut parts = BTreeMap::new();
        for group in BTreeSet::from_iter(slices.iter().map(|(group, _)| *group)) {
            let (mut part, mut events) = (entry.clone(), 0);
            if let Some(Body::Events(batch)) = &mut part.body {
                batch.sites.retain(|it| group_of(it.site) == group);
                events = batch.sites.iter().map(|it| it.events.len()).sum();
            }
            let submitted = self.submit_encoded(
                group,
                part.to_log(),
                events,
                EntryKind::Part,
                &TraceParent::default(),
            );
            parts.insert(group, submitted.map_err(|error| in_doubt(group, &error))?);
        }
        Ok(Box::new(DividedEntry { parts, slices }))
    }
}

/// Converts the error of one part. The other parts may have been written.
fn in_doubt(group: GroupId, error: &RouteError) -> RouteError {
    RouteError::InDoubt {
        group,
        message: error.to_string(),
    }
}

impl Proposed for DividedEntry {
    fn committed(&mut self) -> BoxFuture<'_, Result<(), RouteError>> {
        let parts = self
            .parts
            .iter_mut()
            .map(|(group, part)| part.committed().map_err(|error| in_doubt(*group, &error)));
        try_join_all(parts).map_ok(drop).boxed()
    }

    fn applied(self: Box<Self>) -> BoxFuture<'static, Result<Bytes, RouteError>> {
        async move {
            let (mut replies, mut verdicts) = (BTreeMap::new(), BytesMut::new());
            for (group, part) in self.parts {
                replies.insert(group, part.applied().await?);
            }
            for (group, count) in self.slices {
                let reply = replies.entry(group).or_default();
                // The receiver detects a reply that is too short.
                verdicts.extend_from_slice(&reply.split_to(count.min(reply.len())));
            }
            Ok(verdicts.freeze())
        }
        .boxed()
    }
}
