//! The side that reads what was mirrored.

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
    cells::Found,
    place::{DAY, Day, GROUP, Partition, Place, SITE, row_of},
};

/// Days of a site that are read at once.
const DAYS_AT_ONCE: usize = 4;

/// Reads what was mirrored.
#[derive(Clone)]
pub struct MirrorReader {
    mirror: Mirror,
}

/// A row of a site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MirroredRow {
    /// Which one.
    pub row: SiteRow,
    /// None when the servers have a part of it only: its writer broke off.
    pub value: Option<Bytes>,
    /// The entry as of which it was written.
    pub at: LogIndex,
}

impl MirrorReader {
    pub(super) const fn new(mirror: Mirror) -> Self {
        Self { mirror }
    }

    /// As of which entry the mirror has a site; none when it was never written whole, or removed.
    ///
    /// # Errors
    /// When the servers do not answer.
    #[boxed]
    pub async fn written(&self, site: SiteGeneration) -> Result<Option<LogIndex>, MirrorError> {
        let partition = Partition::of_site(site.site, Day::NONE);
        let generation = site.generation.0 as i32;
        let values = (partition.site, partition.day.column(), generation, SITE);
        let link = self.mirror.link();
        let rows: Vec<(i64,)> = link.rows(|at| &at.written, &values).await?;
        Ok(rows.first().map(|(at,)| LogIndex(*at as u64)))
    }

    /// The generations of which a site has rows.
    ///
    /// # Errors
    /// When the servers do not answer.
    #[boxed]
    pub async fn generations(&self, site: SiteId) -> Result<BTreeSet<Generation>, MirrorError> {
        let partition = Partition::of_site(site, Day::NONE);
        let values = (partition.site, partition.day.column());
        let link = self.mirror.link();
        let rows: Vec<(i32,)> = link.rows(|at| &at.generations, &values).await?;
        Ok(rows
            .into_iter()
            .map(|(number,)| Generation(number as u32))
            .collect())
    }

    /// What a group says of itself, and as of which entry.
    ///
    /// # Errors
    /// When the servers do not answer, or have a part of it only.
    #[boxed]
    pub async fn group(&self, group: GroupId) -> Result<Option<(LogIndex, Bytes)>, MirrorError> {
        let place = Place::of_group(group);
        let link = self.mirror.link();
        let found = link.of_kind(place.partition, place.generation, GROUP);
        let Some(found) = found.await?.pop() else {
            return Ok(None);
        };
        let value = found.value.ok_or_else(|| MirrorError::Damaged {
            message: format!("what group {group} says of itself is there in part only"),
        })?;
        Ok(Some((LogIndex(found.at as u64), value)))
    }

    /// All rows of a site, those of its last hours first; nothing when it was never written whole. While it is written, later
    /// ones may be newer than the first. It ends with the first error.
    #[must_use]
    pub fn site(
        &self,
        site: SiteGeneration,
    ) -> BoxStream<'static, Result<MirroredRow, MirrorError>> {
        let link = Arc::clone(self.mirror.link());
        let generation = site.generation.0 as i32;
        let is_its = move |found: &Found| found.name.generation == generation;
        let rows = async move {
            let first = Partition::of_site(site.site, Day::NONE);
            let first: Vec<Found> = Arc::clone(&link).partition(first).try_collect().await?;
            let first: Vec<Found> = first.into_iter().filter(is_its).collect();
            let is_whole = first.iter().any(|found| found.name.kind == SITE);
            let days = first.iter().filter(|found| found.name.kind == DAY);
            let days = days.map(Found::day);
            let days = days.filter(|day| *day != Day::NONE && is_whole);
            let days: Vec<Day> = days.collect();
            let later = stream::iter(days)
                .map(move |day| {
                    let partition = Partition::of_site(site.site, day);
                    Arc::clone(&link).partition(partition)
                })
                .flatten_unordered(DAYS_AT_ONCE)
                .try_filter(move |found| std::future::ready(is_its(found)));
            let first = if is_whole { first } else { Vec::new() };
            Ok::<_, MirrorError>(stream::iter(first.into_iter().map(Ok)).chain(later))
        };
        let rows = stream::once(rows).try_flatten();
        rows.try_filter_map(|found| std::future::ready(Ok(mirrored(found))))
            .boxed()
    }
}

/// None for what only this table needs.
fn mirrored(found: Found) -> Option<MirroredRow> {
    let name = found.name;
    Some(MirroredRow {
        row: row_of(&name.kind, name.hour, name.number)?,
        value: found.value,
        at: LogIndex(found.at as u64),
    })
}
