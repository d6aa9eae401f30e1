//! Reading from the mirror. The write time of each cell is the log index at which it was written.

use std::{collections::BTreeSet, sync::Arc};

use bytes::Bytes;
use futures::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use ringtail_proto::{Generation, GroupId, LogIndex, SiteGeneration, SiteId, SiteRow};
use ringtail_runtime::boxed;

use super::{
    Mirror, MirrorError,
    cells::AssembledRow,
    row_location::{
        DAY, GROUP, OPEN_VISITS, PartitionKey, RowLocation, SITE, UtcDay, row_from_columns,
    },
};

/// The number of days of a site that are read concurrently.
const CONCURRENT_DAYS: usize = 4;

/// Reads mirrored rows.
#[derive(Clone)]
pub struct MirrorReader {
    mirror: Mirror,
}

/// A site row read from the mirror.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MirroredRow {
    /// The key of the row.
    pub row: SiteRow,
    /// `None` if the row is incomplete because its write was interrupted.
    pub value: Option<Bytes>,
    /// The log index at which the row was written.
    pub written_index: LogIndex,
}

impl MirrorReader {
    pub(super) const fn new(mirror: Mirror) -> Self {
        Self { mirror }
    }

    /// Returns the log index up to which a site is mirrored, or `None` if it was removed or never completely written.
    ///
    /// # Errors
    /// Fails if the servers do not respond.
    #[boxed]
    pub async fn written_index(
        &self,
        site: SiteGeneration,
    ) -> Result<Option<LogIndex>, MirrorError> {
        let partition = PartitionKey::for_site(site.site, UtcDay::NONE);
        let generation = site.generation.0 as i32;
        let values = (partition.site, partition.day.column(), generation, SITE);
        let link = self.mirror.link();
        let rows: Vec<(i64,)> = link.rows(|statements| &statements.written, &values).await?;
        Ok(rows
            .first()
            .map(|(write_time,)| LogIndex(*write_time as u64)))
    }

    /// Returns the slots of a site's hot rows, including incomplete ones.
    ///
    /// # Errors
    /// Fails if the servers do not respond.
    #[boxed]
    pub async fn hot_slots(&self, site: SiteGeneration) -> Result<BTreeSet<u8>, MirrorError> {
        let partition = PartitionKey::for_site(site.site, UtcDay::NONE);
        let generation = site.generation.0 as i32;
        let link = self.mirror.link();
        let cells = link
            .chunks_of_kind(partition, generation, OPEN_VISITS)
            .await?;
        let slots = cells.into_iter().map(|(slot, ..)| u8::try_from(slot));
        Ok(slots.flatten().collect())
    }

    /// Returns the generations for which a site has rows.
    ///
    /// # Errors
    /// Fails if the servers do not respond.
    #[boxed]
    pub async fn generations(&self, site: SiteId) -> Result<BTreeSet<Generation>, MirrorError> {
        let partition = PartitionKey::for_site(site, UtcDay::NONE);
        let values = (partition.site, partition.day.column());
        let link = self.mirror.link();
        let rows: Vec<(i32,)> = link
            .rows(|statements| &statements.generations, &values)
            .await?;
        Ok(rows
            .into_iter()
            .map(|(number,)| Generation(number as u32))
            .collect())
    }

    /// Returns the newest complete state of a group and the log index at which it was written.
    ///
    /// # Errors
    /// Fails if the servers do not respond or every stored state is incomplete.
    #[boxed]
    pub async fn group(&self, group: GroupId) -> Result<Option<(LogIndex, Bytes)>, MirrorError> {
        let location = RowLocation::for_group(group);
        let link = self.mirror.link();
        let found = link.rows_of_kind(location.partition, location.generation, GROUP);
        let found = found.await?.into_iter();
        let Some(found) = found.max_by_key(|found| (found.value.is_some(), found.write_time))
        else {
            return Ok(None);
        };
        let value = found.value.ok_or_else(|| MirrorError::Damaged {
            message: format!("the state of group {group} is incomplete"),
        })?;
        Ok(Some((LogIndex(found.write_time as u64), value)))
    }

    /// Streams all rows of a site, starting with its hot state. The stream is empty if the site was never completely
    /// written, and ends at the first error. During a concurrent write, later rows may be newer than the first.
    #[must_use]
    pub fn site(
        &self,
        site: SiteGeneration,
    ) -> BoxStream<'static, Result<MirroredRow, MirrorError>> {
        let link = Arc::clone(self.mirror.link());
        let generation = site.generation.0 as i32;
        let is_same_generation = move |found: &AssembledRow| found.name.generation == generation;
        let rows = async move {
            let partition = PartitionKey::for_site(site.site, UtcDay::NONE);
            let undated: Vec<AssembledRow> =
                Arc::clone(&link).partition(partition).try_collect().await?;
            let undated: Vec<AssembledRow> =
                undated.into_iter().filter(is_same_generation).collect();
            let is_complete = undated.iter().any(|found| found.name.kind == SITE);
            let days = undated.iter().filter(|found| found.name.kind == DAY);
            let days = days.map(AssembledRow::day);
            let days = days.filter(|day| *day != UtcDay::NONE && is_complete);
            let days: Vec<UtcDay> = days.collect();
            let dated = stream::iter(days)
                .map(move |day| {
                    let partition = PartitionKey::for_site(site.site, day);
                    Arc::clone(&link).partition(partition)
                })
                .flatten_unordered(CONCURRENT_DAYS)
                .try_filter(move |found| std::future::ready(is_same_generation(found)));
            let undated = if is_complete { undated } else { Vec::new() };
            Ok::<_, MirrorError>(stream::iter(undated.into_iter().map(Ok)).chain(dated))
        };
        let rows = stream::once(rows).try_flatten();
        rows.try_filter_map(|found| std::future::ready(Ok(mirrored(found))))
            .boxed()
    }
}

/// Converts a table row, or returns `None` for internal marker rows.
fn mirrored(found: AssembledRow) -> Option<MirroredRow> {
    let name = found.name;
    Some(MirroredRow {
        row: row_from_columns(&name.kind, name.hour, name.number)?,
        value: found.value,
        written_index: LogIndex(found.write_time as u64),
    })
}
