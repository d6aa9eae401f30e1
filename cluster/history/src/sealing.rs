//! The archiver's work on [sealed files](ringtail_sealed). Every replica adopts and releases them, and the leader also writes and
//! replaces them.
//!
//! A file stays in the manifest until the replicas have released it. Copying, backups, the scrub and garbage collection therefore treat
//! it like any other object.

mod compaction;
mod group_files;
mod leader;
mod peers;
mod replacement;
mod replica;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ringtail_archive::SealedPath;
use ringtail_partition::ManifestRevision;
use ringtail_proto::{GroupId, LogIndex, SiteGeneration, SiteId, UnixMillis};
use ringtail_raft::Channels;
use ringtail_sealed::{RowSearch, SealedStore, file_number};
use tokio::time::Instant;

use self::group_files::{GroupFiles, may_hold};
use crate::{Archiver, HistoryError, group_state::has_interval_elapsed, removal_plan::RemovalKey};

pub use peers::SealedFilesService;

/// The time after which a kind of work leaves its remaining files to the next round, so that archiving is not delayed further.
const STEP_TIME_MAX: Duration = Duration::from_secs(2);

/// Decides which rows may be sealed.
pub trait SealingPolicy: Send + Sync + 'static {
    /// Returns the time before which rows belong in sealed files, or `None` if no further rows are sealed.
    fn sealed_before(&self) -> Option<UnixMillis>;

    /// Returns true once this node's rows no longer hold the data that an urgent [`Removal`](crate::Removal) selects.
    fn is_removed_from_rows(&self, site: SiteId, removal: u64) -> bool;
}

/// The dependencies of the archiver's work on sealed files.
pub struct Sealing {
    /// The store that the partitions use.
    pub store: Arc<SealedStore>,
    /// Decides which rows may be sealed.
    pub policy: Arc<dyn SealingPolicy>,
    /// The connections to the other replicas.
    pub channels: Channels,
}

/// The pending work of one group. The first review after a start finds all of it again.
#[derive(Default)]
pub(crate) struct SealingState {
    /// The revision of the manifest at which no work was left.
    idle_at: Option<ManifestRevision>,
    last_review: Option<Instant>,
    /// The time limit and this node's term as leader at the last review. If either changes, the next review covers all sites.
    reviewed_for: Option<(Option<UnixMillis>, Option<u64>)>,
    /// The UTC day of the last review. Expiry changes a month's files all day, so they are replaced only once a day.
    reviewed_day: i64,
    /// The adopted files that may match more rows now.
    to_adopt: BTreeSet<u64>,
    /// The files that the leader replaces unless they turn out to be current.
    to_replace: BTreeSet<u64>,
    /// The time and the applied index at which the leader first asked the other replicas to release each file.
    released_at: BTreeMap<u64, (Instant, LogIndex)>,
    /// For each urgent removal, the term and the applied index from which the leader builds its files without the removed data.
    removed_since: BTreeMap<RemovalKey, (u64, LogIndex)>,
    search: Option<RowSearch>,
    /// The sites that a search has left out because of an urgent removal.
    skipped_sites: BTreeSet<SiteGeneration>,
}

impl Archiver {
    /// Runs one round of a group's work on sealed files. `term` is set on the leader.
    pub(crate) async fn maintain_sealed(
        &self,
        group: GroupId,
        term: Option<u64>,
        force: bool,
        state: &mut SealingState,
    ) -> Result<(), HistoryError> {
        let Some(sealing) = self
            .sealing
            .as_ref()
            .filter(|_| !self.partitions.is_damaged(group))
        else {
            return Ok(());
        };
        self.verify_suspects(sealing, group).await;
        let interval = Duration::from_millis(self.options.archive_age_ms_max);
        let is_review_due = has_interval_elapsed(&mut state.last_review, interval)
            || force
            || state
                .reviewed_for
                .is_none_or(|(_, reviewed)| reviewed != term);
        let changed = self
            .partitions
            .changed_folders(group, state.idle_at.unwrap_or_default())?;
        let has_changed = changed
            .folders
            .is_none_or(|folders| folders.iter().any(|it| it.starts_with(SealedPath::ROOT)));
        if !is_review_due && !has_changed {
            return Ok(());
        }
        state.idle_at = None;
        let files = self.group_files(sealing, group).await?;
        if is_review_due {
            self.review(&files, term, state)
                .await
                .inspect_err(|_| state.reviewed_for = None)?;
        }
        // An unreadable file must not keep the leader from replacing it.
        let followed = self.follow_manifest(&files, state).await;
        let is_leader_idle = match term {
            // Copies for a child point to the present files, and new files must not get its sites.
            Some(_) if self.partitions.is_handing_over(group) => false,
            Some(term) => {
                self.lead_sealing(&files, term, matches!(followed, Ok(true)), state)
                    .await?
            }
            None => true,
        };
        // The removal of a file cannot be finished while its record is ahead of the manifest.
        let is_replaying = files
            .records
            .values()
            .any(|it| it.since > files.manifest.applied);
        state.idle_at = (followed? && is_leader_idle && !is_replaying).then_some(changed.revision);
        Ok(())
    }

    /// Plans the work that follows from the passage of time and from changes to old rows.
    async fn review(
        &self,
        files: &GroupFiles<'_>,
        term: Option<u64>,
        state: &mut SealingState,
    ) -> Result<(), HistoryError> {
        // The progress of an erasure is recorded only in a group that has archived entries.
        let before = files
            .sealing
            .policy
            .sealed_before()
            .filter(|_| files.manifest.archived.is_some());
        let covers_all = state.reviewed_for != Some((before, term));
        let today = self.partitions.clock().now().utc_day();
        if state.reviewed_day != today || covers_all {
            let outdated = files.outdated(|_| true).await?;
            let too_recent = files.listed().filter(|it| files.is_too_recent(it));
            state.to_replace = outdated.iter().chain(too_recent).map(file_number).collect();
        }
        (state.reviewed_day, state.reviewed_for) = (today, Some((before, term)));
        if state.search.is_some() && !covers_all {
            return Ok(());
        }
        let mut changed = files.rows.take_changed_sites(before);
        changed.append(&mut state.skipped_sites);
        let changed_ids = changed.iter().map(|it| it.site).collect();
        let sites = if covers_all {
            vec![SiteGeneration::MIN..=SiteGeneration::MAX]
        } else {
            changed.into_iter().map(|site| site..=site).collect()
        };
        state.search = term
            .and(before)
            .map(|before| RowSearch::new(&sites, before, self.options.sealed_file_bytes_max));
        let outdated = files
            .outdated(|it| covers_all || may_hold(it, &changed_ids))
            .await?;
        state.to_adopt.extend(outdated.iter().map(file_number));
        Ok(())
    }
}
