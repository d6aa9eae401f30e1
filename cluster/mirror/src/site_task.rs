//! The write of one site to the mirror. The task owns all its inputs, so it can continue in the background.

use futures::{StreamExt as _, TryStreamExt as _, future::ready};
use ringtail_cassandra::{MirrorReader, MirrorWriter};
use ringtail_checkpoint::SiteReader;
use ringtail_proto::{Generation, HourStart, LogIndex, SiteRow};

use crate::{
    MirroringError,
    change_records::SiteChanges,
    site_rows::{Remainder, SiteRows},
};

/// The number of the mirror's rows that are looked up in the store at once.
const LOOKUP_ROWS: usize = 1024;

/// The inputs for writing one site.
pub(crate) struct SiteTask {
    pub(crate) changes: SiteChanges,
    /// The snapshot of the rows to write.
    pub(crate) rows: SiteReader,
    pub(crate) reader: MirrorReader,
    pub(crate) writer: MirrorWriter,
    /// The rows include all changes up to this index. Later changes come from later entries, and no earlier leader has
    /// written beyond it, so it serves as the write's timestamp.
    pub(crate) checkpointed: LogIndex,
    pub(crate) recorded_since: Option<LogIndex>,
    /// The mirror is known to have all changes of the group up to this index.
    pub(crate) mirrored: Option<LogIndex>,
    /// The layout of the hot rows in the mirror, if it is known.
    pub(crate) layout: Option<HotRowLayout>,
    /// True if the site had no rows when this node became leader. Such a site is small, and little or none of it is in
    /// the mirror.
    pub(crate) is_new: bool,
    pub(crate) batch_bytes_max: u64,
}

/// The origin of a site's hot rows in the mirror. Each replica lays out the hot state of a site differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HotRowLayout {
    /// The mirror has this replica's layout and already lists the given day.
    Own(Option<HourStart>),
    /// The mirror has another replica's layout.
    Foreign,
}

/// The result of writing a site.
#[derive(Debug)]
pub(crate) struct SiteWriteResult {
    pub(crate) changes: SiteChanges,
    /// If the write succeeded, the mirror has all changes up to this index.
    pub(crate) at: LogIndex,
    /// Whether any rows were sent, and the layout that the mirror has now.
    pub(crate) outcome: Result<(bool, HotRowLayout), MirroringError>,
}

/// The rows of a site that must be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum WriteScope {
    Changes,
    ChangesAndHotRows,
    AllRows,
    /// The mirror is already up to date.
    Nothing,
}

impl SiteTask {
    /// Writes the site's rows from the snapshot.
    pub(crate) async fn run(self) -> SiteWriteResult {
        let last = self.changes.entries.map(|(_, last)| last);
        let at = self.checkpointed.max(last.unwrap_or_default());
        let outcome = self.write(at).await;
        SiteWriteResult {
            changes: self.changes,
            at,
            outcome,
        }
    }

    async fn write(&self, at: LogIndex) -> Result<(bool, HotRowLayout), MirroringError> {
        let (rows, changed) = (self.rows.clone(), &self.changes.changed);
        let scope = self.scope().await?;
        let mut batches = match scope {
            WriteScope::Nothing => return Ok((false, HotRowLayout::Foreign)),
            WriteScope::Changes => SiteRows::changed(rows, changed)?,
            WriteScope::ChangesAndHotRows => SiteRows::changed_and_hot(rows, changed)?,
            WriteScope::AllRows => self.all_rows().await?,
        };
        if scope != WriteScope::Changes {
            // The hot rows of an earlier leader would otherwise keep visits after they are erased or expired.
            batches = batches.with_hot_slots(self.reader.hot_slots(self.rows.site()).await?);
        }
        let mut write = self.writer.begin(self.rows.site(), at)?;
        if let Some(HotRowLayout::Own(Some(day))) = self.layout {
            write.mark_listed(day);
        }
        let site_row = loop {
            let (batch, remainder) = batches.next(self.batch_bytes_max).await?;
            write.put(batch).await?;
            match remainder {
                Remainder::Rows(remainder) => batches = remainder,
                Remainder::SiteRow(site_row) => break site_row,
                Remainder::NoSite => return Ok((false, HotRowLayout::Own(None))),
            }
        };
        let layout = HotRowLayout::Own(write.last_day());
        write.finish(site_row).await?;
        Ok((true, layout))
    }

    /// Selects all rows of the site, and the removal of those that only the mirror has. The change records do not list
    /// all of those, because a site that is written in full may have changed without records.
    async fn all_rows(&self) -> Result<SiteRows, MirroringError> {
        let mut rows = SiteRows::changed_and_all(self.rows.clone(), &self.changes.changed)?;
        let mirrored = self.reader.site(self.rows.site()).map_ok(|found| found.row);
        // Hot rows are compared separately, and event ids expire by themselves.
        let mut chunks = mirrored
            .try_filter(|row| {
                ready(!matches!(
                    row,
                    SiteRow::Site | SiteRow::Hot(_) | SiteRow::Ids(..)
                ))
            })
            .try_chunks(LOOKUP_ROWS);
        while let Some(chunk) = chunks.next().await {
            rows = rows
                .with_stale_rows(chunk.map_err(|error| error.1)?)
                .await?;
        }
        Ok(rows)
    }

    /// Determines which of the site's rows the mirror lacks.
    async fn scope(&self) -> Result<WriteScope, MirroringError> {
        match self.layout {
            Some(HotRowLayout::Own(_)) => return Ok(WriteScope::Changes),
            Some(HotRowLayout::Foreign) => return Ok(WriteScope::ChangesAndHotRows),
            None => {}
        }
        let site = self.rows.site();
        // Generations that are built from the archive are written without change records.
        if self.is_new || site.generation != Generation(0) {
            return Ok(WriteScope::AllRows);
        }
        let known = self.reader.written_index(site).await?;
        Ok(match (known, self.recorded_since) {
            (Some(known), Some(since)) if known >= since => match self.changes.entries {
                // Removals follow the site row, so `known` does not prove that an interrupted write made them.
                Some((_, last)) if last > known || Some(last) > self.mirrored => {
                    WriteScope::ChangesAndHotRows
                }
                _ => WriteScope::Nothing,
            },
            _ => WriteScope::AllRows,
        })
    }
}
