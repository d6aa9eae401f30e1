//! The derivation of an erasure's generation from the serving one, which avoids replaying the site's whole history.

use std::{collections::BTreeMap, ops::RangeInclusive, sync::Arc};

use parking_lot::Mutex;
use ringtail_analytics::{DeriveError, ErasedEventSearch, HistoryItem, HistoryReader, RuleSet};
use ringtail_archive::{Archive, ArchiveSelection, EventIdentity};
use ringtail_checkpoint::SiteReader;
use ringtail_history::{GenerationDeriver, HistoryError, SiteHistory};
use ringtail_metadata::{ErasureStage, Metadata, SiteGenerationSet};
use ringtail_partition::{DerivedRows, Partitions, ReplaySlice, SiteChange};
use ringtail_proto::{SiteGeneration, UnixMillis};
use ringtail_runtime::spawn_background;

/// The number of failed attempts after which the history is replayed. Unlike a derivation, a replay resumes where it
/// failed.
const FAILURES_MAX: u32 = 5;

/// Derives the generations of erasures on this node.
pub(super) struct ErasureDeriver {
    pub(super) metadata: Metadata,
    pub(super) partitions: Arc<Partitions>,
    pub(super) archive: Arc<Archive>,
    /// The number of failed attempts for each generation.
    pub(super) failures: Mutex<BTreeMap<SiteGeneration, u32>>,
}

/// The reason why an attempt has no result.
#[derive(Debug, thiserror::Error)]
enum AttemptError {
    /// The attempt is repeated later.
    #[error(transparent)]
    Retry(#[from] HistoryError),
    /// The history is replayed instead.
    #[error(transparent)]
    Replay(#[from] DeriveError),
}

#[async_trait::async_trait]
impl GenerationDeriver for ErasureDeriver {
    async fn derive(&self, site: SiteGeneration) -> Result<Option<DerivedRows>, HistoryError> {
        let known = self.metadata.view().generation_set(site.site);
        if known.is_none_or(|known| known.last < site.generation.0) {
            self.refresh_metadata().await?;
        }
        let failures = 1 + self.failures.lock().remove(&site).unwrap_or(0);
        let Some(generations) = self.unpurged_erasure(site)? else {
            return Ok(None);
        };
        let rows = match self.attempt(site, &generations).await {
            Ok(rows) => rows,
            Err(AttemptError::Retry(error)) if failures < FAILURES_MAX => {
                self.failures.lock().insert(site, failures);
                return Err(error);
            }
            Err(reason) => {
                metrics::counter!("ringtail_erasure_full_replays_total").increment(1);
                tracing::info!(%site, %reason, "erase: replaying the site's whole history");
                return Ok(None);
            }
        };
        // If the purge began in the meantime, the search can have missed events, and the rows would keep them.
        self.refresh_metadata().await?;
        Ok(self.unpurged_erasure(site)?.map(|_| rows))
    }
}

impl ErasureDeriver {
    async fn refresh_metadata(&self) -> Result<(), HistoryError> {
        let refreshed = self.metadata.read_barrier().await;
        refreshed.map_err(|error| HistoryError::Metadata {
            message: error.to_string(),
        })
    }

    /// Returns the site's generations if `site` is the generation of an erasure whose events are still in the archive.
    fn unpurged_erasure(
        &self,
        site: SiteGeneration,
    ) -> Result<Option<Arc<SiteGenerationSet>>, HistoryError> {
        let view = self.metadata.view();
        let generations = view.generation_set(site.site);
        let group = self.partitions.slots().group_of(site.site);
        let purges = self.partitions.archive_manifest(group)?.removal_progress;
        let mut erasures = view.erasures();
        erasures.retain(|it| (it.site, it.generation) == (site.site, site.generation.0));
        let is_unpurged = erasures.iter().all(|erasure| {
            erasure.stage == ErasureStage::Building
                && !purges.contains_key(&(site.site, erasure.id.0))
        });
        Ok(generations.filter(|_| is_unpurged && !erasures.is_empty()))
    }

    async fn attempt(
        &self,
        site: SiteGeneration,
        generations: &SiteGenerationSet,
    ) -> Result<DerivedRows, AttemptError> {
        let successor = generations.successor.as_ref();
        let successor = successor.filter(|record| record.generation == site.generation.0);
        let successor =
            successor.ok_or(DeriveError::Unsupported("the generations have changed"))?;
        let decode = |rules| RuleSet::decode_or_default(rules).map_err(DeriveError::from);
        let (base_rules, rules) = (
            decode(&generations.serving.rules)?,
            decode(&successor.rules)?,
        );
        let base = self.partitions.stored_rows(generations.serving());
        let base = base.map_err(HistoryError::from)?;

        let mut search = with_rows(&base, move |rows| {
            ErasedEventSearch::new(site.site, &base_rules, &rules, rows)
        })
        .await?;
        let history = SiteHistory {
            partitions: Arc::clone(&self.partitions),
            archive: Arc::clone(&self.archive),
            site: site.site,
            through: search.index(),
        };
        let mut inspect = |EventIdentity { row, id, flags }: EventIdentity<'_>| {
            if let Some(visitor) = row.visitor {
                search.inspect(
                    id,
                    (visitor, row.visitor_previous),
                    row.user_id,
                    row.time,
                    flags,
                );
            }
        };
        history.scan_identities(&mut inspect).await?;
        let derivation = with_rows(&base, move |rows| search.finish(rows)).await?;

        let times = derivation.times().to_vec();
        let derivation = replay(&history, times, derivation).await?;
        let events = derivation.replayed_events();
        metrics::counter!("ringtail_reprocess_events_total").increment(events);
        if let Some(check) = derivation.slot_check() {
            let all = vec![ArchiveSelection::default().times];
            replay(&history, all, check).await?.finish()?;
        }
        let changes = with_rows(&base, move |rows| derivation.finish(rows)).await?;
        tracing::info!(%site, events, rows = changes.len(), "erase: derived the generation");
        Ok(DerivedRows { base, changes })
    }
}

/// Passes the history to `reader` until it returns `Break`.
async fn replay<R: HistoryReader>(
    history: &SiteHistory,
    times: Vec<RangeInclusive<UnixMillis>>,
    mut reader: R,
) -> Result<R, AttemptError> {
    let mut replay = history.replay(times);
    let mut is_finished = false;
    while !is_finished && let Some(slices) = replay.next().await? {
        (is_finished, reader) =
            in_background(move || Ok((read_slices(&mut reader, &slices)?, reader))).await?;
    }
    Ok(reader)
}

/// Returns true if the reader needs no further slices.
fn read_slices(
    reader: &mut impl HistoryReader,
    slices: &[Box<dyn ReplaySlice>],
) -> Result<bool, DeriveError> {
    for slice in slices {
        let item = match slice.change() {
            Some(SiteChange::Events { batch, events }) => HistoryItem::Events {
                batch,
                events,
                codes: slice.codes(),
            },
            Some(SiteChange::Command(command)) => HistoryItem::Command(command),
            None => continue,
        };
        let at = slice.at();
        if reader.read(at.index, at.leader_time, item)?.is_break() {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn with_rows<T: Send + 'static>(
    rows: &SiteReader,
    step: impl FnOnce(&SiteReader) -> Result<T, DeriveError> + Send + 'static,
) -> Result<T, DeriveError> {
    let rows = rows.clone();
    in_background(move || step(&rows)).await
}

/// Runs a step on a low-priority thread. If it panics, the replay takes over, which can skip poisoned entries.
async fn in_background<T: Send + 'static>(
    step: impl FnOnce() -> Result<T, DeriveError> + Send + 'static,
) -> Result<T, DeriveError> {
    let outcome = spawn_background(step).await;
    outcome.unwrap_or(Err(DeriveError::Unsupported(
        "a derivation step panicked or was cancelled",
    )))
}
