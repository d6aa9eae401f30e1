//! Conversion of a range of a group's log into archive objects.

use jiff::civil::Date;
use ringtail_proto::{
    GroupId, LogIndex, UnixMillis,
    stored::{EventBatch, SiteCommand, SiteEvents},
};

use crate::{
    change::ChangeWriter,
    error::ArchiveError,
    event::writer::EventWriter,
    layout::ObjectLayout,
    object_path::received_date,
    object_writer::{BuiltObject, ObjectWriter},
    table::TableKind,
    visit::{self, VisitRow},
};

/// The attributes of a log entry that each of its rows stores.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EntryHead {
    /// The entry's log index.
    pub index: LogIndex,
    /// The leader timestamp.
    pub leader_time: UnixMillis,
    /// The entry's version byte, which identifies the rules that applied it.
    pub version: u8,
}

/// Builds the archive objects for entries of one group and one UTC day. Equal input produces equal bytes.
pub struct ArchiveBuilder {
    group: GroupId,
    received: Option<Date>,
    events: EventWriter,
    changes: ChangeWriter,
    visits: Vec<VisitRow>,
}

impl ArchiveBuilder {
    /// Creates an empty builder.
    #[must_use]
    pub fn new(group: GroupId) -> Self {
        Self {
            group,
            received: None,
            events: EventWriter::default(),
            changes: ChangeWriter::default(),
            visits: Vec::new(),
        }
    }

    /// Sets the day from a leader timestamp, so that it is known even without an entry.
    #[must_use]
    pub fn with_day(mut self, leader_time: UnixMillis) -> Self {
        self.received = Some(received_date(leader_time));
        self
    }

    /// Adds one site's slice of an entry. `slice` is its position in the batch, and `codes` holds the partition's
    /// verdict code for each event.
    ///
    /// # Errors
    /// Fails without adding anything if the entry belongs to another day or the number of codes differs from the number
    /// of events.
    pub fn events(
        &mut self,
        entry: EntryHead,
        slice: u32,
        batch: &EventBatch,
        events: &SiteEvents,
        codes: &[u8],
    ) -> Result<(), ArchiveError> {
        self.check_day(entry)?;
        if codes.len() != events.events.len() {
            return Err(ArchiveError::Entry {
                index: entry.index.0,
                message: format!(
                    "slice {slice} has {} events and {} verdicts",
                    events.events.len(),
                    codes.len()
                ),
            });
        }
        self.changes.push_slice(entry, slice, events);
        self.events.push_slice(entry, slice, batch, events, codes);
        Ok(())
    }

    /// Adds a site command.
    ///
    /// # Errors
    /// Fails without adding anything if the entry belongs to another day.
    pub fn command(&mut self, entry: EntryHead, command: &SiteCommand) -> Result<(), ArchiveError> {
        self.check_day(entry)?;
        self.changes.push_command(entry, command);
        Ok(())
    }

    /// Adds a row of the table `visits`, of any hour. It is omitted if a row with the same site, generation and hour
    /// and a higher index is also added.
    pub fn visit(&mut self, row: VisitRow) {
        self.visits.push(row);
    }

    fn check_day(&mut self, entry: EntryHead) -> Result<(), ArchiveError> {
        let date = received_date(entry.leader_time);
        let received = *self.received.get_or_insert(date);
        if received == date {
            return Ok(());
        }
        Err(ArchiveError::Entry {
            index: entry.index.0,
            message: format!("its date is {date}, but the range being archived is of {received}"),
        })
    }

    /// Builds one object for each table that has rows.
    ///
    /// # Errors
    /// Fails if rows cannot be encoded, or if there are visits but no entry to determine the day.
    pub fn finish(self) -> Result<Vec<BuiltObject>, ArchiveError> {
        let Some(received) = self.received else {
            return match self.visits.first() {
                None => Ok(Vec::new()),
                Some(row) => Err(ArchiveError::Entry {
                    index: row.index.0,
                    message: "the day cannot be determined from visits alone".to_owned(),
                }),
            };
        };
        let mut objects = Vec::new();
        let mut build = |table, rows| -> Result<(), ArchiveError> {
            let layout = ObjectLayout::for_rows(table, &rows);
            let mut writer = ObjectWriter::new(layout, self.group, received)?;
            writer.write(&layout.conform(rows)?)?;
            objects.extend(writer.finish()?);
            Ok(())
        };
        build(TableKind::Events, self.events.finish()?)?;
        build(TableKind::Visits, visit::visit_rows(self.visits)?)?;
        build(TableKind::Changes, self.changes.finish()?)?;
        Ok(objects)
    }
}
