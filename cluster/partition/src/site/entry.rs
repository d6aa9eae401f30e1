//! Decoded log entries and their per-site slices.

use std::sync::Arc;

use bytes::Bytes;
use ringtail_proto::{
    GroupId, LogIndex, SiteId, UnixMillis,
    stored::{
        EntryError, PartitionEntry,
        partition_entry::{self, Body as PartitionEntryBody},
    },
};
use ringtail_raft::{CommittedEntry, EntryBody};

use crate::{
    error::PartitionError,
    machine::{ApplyAt, SiteChange},
    rows::group_history::HistoryCommand,
};

/// An entry of the partition's log, decoded once and shared by the actors of its sites.
#[derive(Debug)]
pub(crate) struct DecodedEntry {
    pub(crate) at: ApplyAt,
    body: PartitionEntryBody,
}

/// The part of an entry that belongs to one site.
#[derive(Clone, Debug)]
pub(crate) struct Slice {
    entry: Arc<DecodedEntry>,
    position: usize,
}

impl DecodedEntry {
    /// Decodes a command. Returns `None` if it is empty or malformed. Skipping it is safe: the log has verified that
    /// these are the proposed bytes, so every replica skips it.
    pub(crate) fn decode(
        group: GroupId,
        index: LogIndex,
        command: Bytes,
    ) -> Result<Option<Arc<Self>>, PartitionError> {
        let decoded = decode(group, index, command)?;
        Ok(decoded.map(|(leader_time, body)| {
            let at = ApplyAt { index, leader_time };
            Arc::new(Self { at, body })
        }))
    }

    /// Returns true if the entry contains events or a site command.
    pub(crate) const fn has_site_data(&self) -> bool {
        matches!(
            self.body,
            PartitionEntryBody::Events(_) | PartitionEntryBody::Site(_)
        )
    }

    /// Returns the entry's history command, if it has one.
    pub(crate) fn history_command(&self) -> Option<HistoryCommand> {
        match &self.body {
            PartitionEntryBody::Archive(change) => Some(HistoryCommand::Archive(change.clone())),
            PartitionEntryBody::Generation(command) => {
                Some(HistoryCommand::Generation(command.clone()))
            }
            PartitionEntryBody::TimeReset(_) => {
                Some(HistoryCommand::TimeReset(self.at.leader_time))
            }
            PartitionEntryBody::Split(change) => Some(HistoryCommand::Split(change.clone())),
            // Leaders of older versions wrote the mirror in a format that this version does not read.
            PartitionEntryBody::Mirrored(mirrored) => mirrored
                .is_plain
                .then_some(HistoryCommand::Mirrored(LogIndex(mirrored.index))),
            PartitionEntryBody::Events(_) | PartitionEntryBody::Site(_) => None,
        }
    }

    /// Returns the entry's slices in order, with their sites.
    pub(crate) fn slices(self: &Arc<Self>) -> impl Iterator<Item = (SiteId, Slice)> {
        let count = match &self.body {
            PartitionEntryBody::Events(batch) => batch.sites.len(),
            PartitionEntryBody::Site(_) => 1,
            PartitionEntryBody::Archive(_)
            | PartitionEntryBody::Generation(_)
            | PartitionEntryBody::TimeReset(_)
            | PartitionEntryBody::Split(_)
            | PartitionEntryBody::Mirrored(_) => 0,
        };
        (0..count).map(|position| {
            let slice = Slice {
                entry: self.clone(),
                position,
            };
            (slice.site(), slice)
        })
    }
}

impl Slice {
    pub(crate) fn at(&self) -> ApplyAt {
        self.entry.at
    }

    pub(crate) fn change(&self) -> SiteChange<'_> {
        match &self.entry.body {
            PartitionEntryBody::Events(batch) => SiteChange::Events {
                batch,
                events: batch
                    .sites
                    .get(self.position)
                    .expect("a slice refers to a site in its batch"),
            },
            PartitionEntryBody::Site(command) => SiteChange::Command(command),
            PartitionEntryBody::Archive(_)
            | PartitionEntryBody::Generation(_)
            | PartitionEntryBody::TimeReset(_)
            | PartitionEntryBody::Split(_)
            | PartitionEntryBody::Mirrored(_) => {
                unreachable!("a history entry has no slices")
            }
        }
    }

    /// Returns the number of codes in the reply to this slice: one per event, or one for a command.
    pub(crate) fn code_count(&self) -> usize {
        match self.change() {
            SiteChange::Events { events, .. } => events.events.len(),
            SiteChange::Command(_) => 1,
        }
    }

    /// Returns the number of events, which is the number of verdicts that the state machine returns.
    pub(crate) fn event_count(&self) -> usize {
        match self.change() {
            SiteChange::Events { events, .. } => events.events.len(),
            SiteChange::Command(_) => 0,
        }
    }

    /// Returns the position of this slice within its entry.
    pub(crate) const fn position(&self) -> usize {
        self.position
    }

    pub(crate) fn is_command(&self) -> bool {
        matches!(self.entry.body, PartitionEntryBody::Site(_))
    }

    fn site(&self) -> SiteId {
        match self.change() {
            SiteChange::Events { events, .. } => SiteId(events.site),
            SiteChange::Command(command) => SiteId(command.site),
        }
    }
}

/// Extracts the slices of one site from entries that were read back from the log.
pub(crate) fn slices_of(
    group: GroupId,
    site: SiteId,
    entries: Vec<CommittedEntry>,
) -> Result<Vec<Slice>, PartitionError> {
    let mut slices = Vec::new();
    for committed in entries {
        let EntryBody::Command(command) = committed.body else {
            continue;
        };
        if let Some(entry) = DecodedEntry::decode(group, committed.position.index, command)? {
            let own = entry.slices().filter(|(owner, _)| *owner == site);
            slices.extend(own.map(|(_, slice)| slice));
        }
    }
    Ok(slices)
}

/// Decodes an entry for the archive. Returns `None` if it has no site data.
pub(crate) fn decode_body(
    group: GroupId,
    index: LogIndex,
    command: Bytes,
) -> Result<Option<ArchivableEntry>, PartitionError> {
    let version = command.first().copied().unwrap_or_default();
    let decoded = decode(group, index, command)?;
    Ok(decoded.and_then(|(leader_time, body)| match body {
        PartitionEntryBody::Events(_) | PartitionEntryBody::Site(_) => Some(ArchivableEntry {
            index,
            version,
            leader_time,
            body,
        }),
        PartitionEntryBody::Archive(_)
        | PartitionEntryBody::Generation(_)
        | PartitionEntryBody::TimeReset(_)
        | PartitionEntryBody::Split(_)
        | PartitionEntryBody::Mirrored(_) => None,
    }))
}

fn decode(
    group: GroupId,
    index: LogIndex,
    command: Bytes,
) -> Result<Option<(UnixMillis, PartitionEntryBody)>, PartitionError> {
    match PartitionEntry::from_log(command) {
        Ok(PartitionEntry {
            body: Some(PartitionEntryBody::Split(change)),
            ..
        }) if change.group != group.0 => Ok(None),
        Ok(PartitionEntry {
            stamp_ms,
            body: Some(body),
        }) => Ok(Some((UnixMillis(stamp_ms), body))),
        Ok(PartitionEntry { body: None, .. }) => {
            tracing::error!(%group, %index, "aggregate: skipped an empty entry");
            Ok(None)
        }
        Err(error @ EntryError::Newer { .. }) => Err(PartitionError::Entry {
            group,
            index,
            message: error.to_string(),
        }),
        Err(error) => {
            tracing::error!(%group, %index, %error, "aggregate: skipped a malformed entry");
            Ok(None)
        }
    }
}

/// A log entry that contains site data.
#[derive(Clone, Debug, PartialEq)]
pub struct ArchivableEntry {
    /// The entry's log index.
    pub index: LogIndex,
    /// The version byte, which selects the rules used to apply the entry.
    pub version: u8,
    /// The leader timestamp.
    pub leader_time: UnixMillis,
    /// The entry's contents.
    pub body: partition_entry::Body,
}
