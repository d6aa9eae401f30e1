//! Creation of the first node of a new ring from the data directories of a ring that has lost its majority.
//!
//! The survivors' data is only read, and the new directory is unusable until it is complete, so a recovery can be
//! interrupted and repeated. The new ring has its own id and certificate authority. Old members therefore cannot reach
//! its groups, and its archive and mirror are separate from theirs.

mod plan;
mod report;
mod survivors;

use std::path::PathBuf;

use ringtail_aggregator::Aggregator;
use ringtail_analytics::RuleSet;
use ringtail_archive::{Archive, ArchiveError, ArchiveOptions};
use ringtail_backup::{BackupRestorer, RecoveryTarget};
use ringtail_cli::print_note;
use ringtail_membership::data_directory::{BOOTSTRAP_NODE, DataDirectory, RecoveryFence};
use ringtail_metadata::{ClusterId, Erasure, restore_exclusions, skip_lost_entries};
use ringtail_partition::inherit_rows;
use ringtail_proto::GroupId;
use ringtail_runtime::{Clock as _, SystemClock};
use ringtail_services::archive::exclusions;
use uuid::Uuid;

use self::plan::PartitionSource;
pub(crate) use self::{plan::RecoveryPlan, report::RecoveryReport, survivors::Survivors};
use crate::{
    config::{self, Config},
    exit::{ExitError, ExitKind, exit_error},
    restore::{RestoreTarget, close, to_exit_error},
};

/// The sources of a recovery.
pub(crate) struct RecoveryRequest {
    /// The data directories of the surviving nodes.
    pub(crate) survivors: Vec<PathBuf>,
    /// The URLs of the old ring's archives that are outside those directories.
    pub(crate) old_archives: Vec<String>,
    /// The URL of the old ring's backups.
    pub(crate) backups: Option<String>,
}

/// The result of a recovery.
pub(crate) struct RecoveredRing {
    pub(crate) cluster: Uuid,
    /// The number of archive files that could not be copied.
    pub(crate) missing_objects: usize,
}

/// Carries out a plan in the configured data directory, which becomes node 1 of a new ring. Calls `on_group_done` after
/// each partition.
pub(crate) async fn recover(
    config: &Config,
    survivors: &Survivors,
    plan: &RecoveryPlan,
    on_group_done: impl Fn(GroupId),
) -> Result<RecoveredRing, ExitError> {
    // An interrupted attempt may already have claimed the archive under its id.
    let cluster = survivors.unfinished_recovery().unwrap_or_else(Uuid::new_v4);
    let salts = survivors.salts(plan.metadata.replica.node);
    let new = RestoreTarget::begin(config, cluster, salts.as_deref())?;
    let data = &new.directory.data;
    let archive = match config::archive::options(config, data)? {
        Some(options) => Some(open_new_archive(options, cluster).await?),
        None => None,
    };
    let (missing_objects, archive) = write_groups(&new, plan, archive, on_group_done).await?;
    copy_files(survivors, plan, data)?;
    let fence = |is_finished| {
        survivors.fence(RecoveryFence {
            cluster,
            is_finished,
        })
    };
    // Fence the survivors first, so that they can never run beside the new ring.
    fence(false)?;
    if let Some(archive) = archive {
        archive.claim(&cluster.to_string()).await?;
    }
    let directory = match survivors.admin_token(&plan.metadata.view)? {
        Some(token) => {
            data.write_admin_token(&token).map_err(exit_error)?;
            new.directory
        }
        None => new.with_token()?,
    };
    directory.finish().map_err(exit_error)?;
    fence(true)?;
    Ok(RecoveredRing {
        cluster,
        missing_objects,
    })
}

async fn open_new_archive(options: ArchiveOptions, cluster: Uuid) -> Result<Archive, ExitError> {
    match Archive::open_unclaimed(options.clone()).await {
        Err(ArchiveError::Claimed { by, .. }) if by == cluster.to_string() => {
            Ok(Archive::reopen(options, &by).await?)
        }
        Err(ArchiveError::Claimed { at, by }) => Err(ExitError::new(
            ExitKind::Usage,
            format!("the archive {at} belongs to ring {by}; pass an empty location with --archive"),
        )),
        opened => Ok(opened?),
    }
}

/// Writes all groups. Returns the number of archive files that could not be copied, and the archive.
async fn write_groups(
    new: &RestoreTarget,
    plan: &RecoveryPlan,
    archive: Option<Archive>,
    on_group_done: impl Fn(GroupId),
) -> Result<(usize, Option<Archive>), ExitError> {
    let target = RecoveryTarget {
        node: BOOTSTRAP_NODE,
        store: new.store()?,
        log: new.log()?,
    };
    let (id, now) = (ClusterId(new.cluster.as_u128()), SystemClock::new().now());
    let description = format!("recover {} from its surviving nodes", plan.old_cluster);
    let written = plan.metadata.write(&target, id, now, description).await;
    written.map_err(to_exit_error)?;
    if plan.may_lack_metadata() {
        skip_lost_entries(&*target.store, &plan.live_generations()).map_err(ExitError::failure)?;
    }
    for erasure in
        restore_exclusions(&*target.store, with_exclusions).map_err(ExitError::failure)?
    {
        print_note(&format!(
            "repeat erasure {erasure} if its site is recovered to a time before that erasure"
        ));
    }
    let (mut archive, mut missing_objects) = (archive, 0);
    for (group, source) in &plan.partitions {
        match source {
            PartitionSource::Survivor(partition) => {
                if let Some(archive) = &archive {
                    let copied = plan.archives.copy(partition, archive).await;
                    missing_objects += copied.map_err(to_exit_error)?;
                } else if !partition.state.objects().is_empty() {
                    let message = "the old ring has an archive; specify a new one with --archive";
                    return Err(ExitError::new(ExitKind::Usage, message));
                }
                let written = partition.write(&target, &Aggregator::default()).await;
                written.map_err(to_exit_error)?;
            }
            PartitionSource::Backup(backup) => {
                let restorer = BackupRestorer {
                    location: backup.store.clone(),
                    node: target.node,
                    store: target.store.clone(),
                    log: target.log.clone(),
                    archive,
                };
                let restored = restorer.restore_partition(&backup.group).await;
                restored.map_err(to_exit_error)?;
                archive = restorer.archive;
            }
            // The first node of a ring initializes the groups that have no members.
            PartitionSource::Lost => {}
        }
        if plan.inherited.contains(group) {
            inherit_rows(&*target.store, *group, &plan.metadata.view.slots())
                .map_err(ExitError::failure)?;
        }
        on_group_done(*group);
    }
    close(target.store, target.log).await?;
    Ok((missing_objects, archive))
}

/// Returns encoded rules that also exclude the subject of an erasure, or `None` if they would be too large.
fn with_exclusions(rules: &[u8], erasure: &Erasure) -> Option<Vec<u8>> {
    let mut rules = RuleSet::decode_or_default(rules).ok()?;
    exclusions(erasure)
        .into_iter()
        .for_each(|exclusion| rules.exclude(exclusion));
    rules.encode().ok()
}

/// Copies the spools, and saves the certificate with which the new node rejects returning members.
fn copy_files(
    survivors: &Survivors,
    plan: &RecoveryPlan,
    data: &DataDirectory,
) -> Result<(), ExitError> {
    let copied = plan.spools.copy_to(&data.spool(), BOOTSTRAP_NODE);
    copied.map_err(|error| ExitError::failure(format!("cannot copy the spools: {error}")))?;
    let Some(credentials) = survivors.credentials()? else {
        return Ok(());
    };
    let saved = credentials.save_as_former_ring(&plan.members(), &data.tls());
    saved.map_err(ExitError::failure)
}
