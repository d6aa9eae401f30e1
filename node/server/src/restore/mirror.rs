//! Restores a ring from its mirror alone.

use std::collections::BTreeMap;

use ringtail_analytics::{RuleSet, StateError, discard_unreadable_hot_state};
use ringtail_cassandra::{Mirror, MirrorError};
use ringtail_checkpoint::{CheckpointStore, GroupBatch, GroupStore, SiteReader};
use ringtail_cli::{print_note, time_text};
use ringtail_membership::data_directory::BOOTSTRAP_NODE;
use ringtail_metadata::{ClusterId, Erasure, restrict_to_restored_generations};
use ringtail_mirror::{MirrorRestoreError, MirrorRestorer, RestoredGroup};
use ringtail_proto::{GroupId, SiteGeneration};
use ringtail_runtime::{Clock as _, SystemClock};
use ringtail_services::archive::exclusions;
use serde_json::{Value, json};
use uuid::Uuid;

use super::{RestoreRequest, RestoreSummary, RestoreTarget, check_features, close};
use crate::{
    config::{self, Config},
    exit::{ExitError, ExitKind, exit_error},
};

/// The URL scheme of a mirror.
pub(super) const SCHEME: &str = "cql://";
/// The default CQL port.
const PORT: u16 = 9042;

/// Restores all groups from `HOST:PORT,…/KEYSPACE`. The credentials, certificates and data centre come from the
/// configuration.
pub(super) async fn restore(
    config: &Config,
    request: &RestoreRequest,
    address: &str,
    on_group_done: impl Fn(u32, u64),
) -> Result<RestoreSummary, ExitError> {
    if request.backup.is_some() {
        let message = "--backup cannot be used when restoring from a mirror";
        return Err(ExitError::new(ExitKind::Usage, message));
    }
    let config = with_mirror_address(config, address)
        .map_err(|message| ExitError::new(ExitKind::Usage, message))?;
    let Some(options) = config::mirror::options(&config)? else {
        return Err(ExitError::new(
            ExitKind::Usage,
            "no mirror server is specified",
        ));
    };
    let mirror = Mirror::open_to_read(options)
        .await
        .map_err(mirror_exit_error)?;
    let target = RestoreTarget::begin(&config, Uuid::new_v4(), request.salts.as_deref())?;
    let restorer = MirrorRestorer {
        mirror,
        node: BOOTSTRAP_NODE,
        store: target.store()?,
        log: target.log()?,
    };
    let (id, now) = (
        ClusterId(target.cluster.as_u128()),
        SystemClock::new().now(),
    );
    let description = format!("restore the mirror {}", config.mirror_keyspace);
    let restored_metadata = restorer.restore_metadata(id, now, description).await;
    let (metadata_view, metadata_time, features) = restored_metadata.map_err(restore_exit_error)?;
    check_features(features)?;
    let (mut documents, mut generations) = (Vec::new(), BTreeMap::new());
    for group in metadata_view.slots().partitions().into_keys() {
        let restored = restorer.restore_partition(group, &metadata_view).await;
        let restored = restored.map_err(restore_exit_error)?;
        on_group_done(group.0, restored.bytes);
        for (site, row) in &restored.broken {
            print_note(&format!(
                "site {site} lacks {row}: the ring failed while it was being written"
            ));
        }
        repair_sites(&*restorer.store, group, &restored)?;
        documents.push(document(group, &restored));
        generations.extend(restored.generations);
    }
    let abandoned =
        restrict_to_restored_generations(&*restorer.store, &generations, excludes_subject);
    for description in abandoned.map_err(ExitError::failure)? {
        print_note(&description);
    }
    let MirrorRestorer { store, log, .. } = restorer;
    close(store, log).await?;
    let cluster = target.cluster;
    target.with_token()?.finish().map_err(exit_error)?;
    Ok(RestoreSummary {
        cluster,
        metadata_time,
        name: config.mirror_keyspace,
        groups: documents,
    })
}

/// Discards the hot states that an interrupted write left unreadable. They would stop the partition.
fn repair_sites(
    store: &dyn CheckpointStore,
    group: GroupId,
    restored: &RestoredGroup,
) -> Result<(), ExitError> {
    let rows = store.group(group).map_err(ExitError::failure)?;
    for &site in restored.generations.keys() {
        repair_site(&*rows, group, site)?;
    }
    Ok(())
}

fn repair_site(
    rows: &dyn GroupStore,
    group: GroupId,
    site: SiteGeneration,
) -> Result<(), ExitError> {
    let find_repairs = || match discard_unreadable_hot_state(
        site.site,
        &SiteReader::new(rows.snapshot(), site),
    ) {
        Ok(writes) => Ok(writes),
        Err(error @ StateError::Read(_)) => Err(ExitError::failure(error)),
        Err(error) => {
            print_note(&format!(
                "site {site} cannot be loaded, and an event for it will stop partition {group}: {error}"
            ));
            Ok(Vec::new())
        }
    };
    let writes = find_repairs()?;
    if writes.is_empty() {
        return Ok(());
    }
    let mut batch = GroupBatch::new();
    for write in writes {
        batch.write(site, write);
    }
    rows.commit(batch).map_err(ExitError::failure)?;
    print_note(&format!(
        "site {site} lost up to two hours of events, because a write to the mirror was interrupted"
    ));
    // The unreadable hot state may have hidden other damage.
    find_repairs().map(drop)
}

/// Returns `true` if these rules already exclude the erasure's subject, so that adding its exclusions changes nothing.
fn excludes_subject(rules: &[u8], erasure: &Erasure) -> bool {
    let Ok(rules) = RuleSet::decode_or_default(rules) else {
        return false;
    };
    let mut with_exclusions = rules.clone();
    for exclusion in exclusions(erasure) {
        with_exclusions.exclude(exclusion);
    }
    with_exclusions == rules
}

/// Returns the configuration with the servers and keyspace taken from `address`.
fn with_mirror_address(config: &Config, address: &str) -> Result<Config, String> {
    let (nodes, keyspace) = address.split_once('/').unwrap_or((address, ""));
    let is_host = |node: &str| {
        let mut bytes = node.bytes();
        !node.is_empty()
            && bytes.all(|byte| byte.is_ascii_alphanumeric() || b".:-_[]".contains(&byte))
    };
    if !nodes.split(',').all(is_host) {
        // Do not echo the input, which may contain a password.
        return Err(format!(
            "invalid mirror address; use {SCHEME}HOST:PORT,HOST:PORT/KEYSPACE and put the credentials in the \
             configuration"
        ));
    }
    let with_port = |node: &str| match node.rsplit_once(':') {
        Some((host, port)) if !host.ends_with(':') && port.parse::<u16>().is_ok() => {
            node.to_owned()
        }
        _ => format!("{node}:{PORT}"),
    };
    let mut config = config.clone();
    config.mirror_nodes = nodes.split(',').map(with_port).collect();
    if !keyspace.is_empty() {
        keyspace.clone_into(&mut config.mirror_keyspace);
    }
    Ok(config)
}

fn document(group: GroupId, restored: &RestoredGroup) -> Value {
    json!({
        "group": group,
        "index": restored.through,
        "as_of": time_text(restored.leader_time),
        "parts": restored.generations.len(),
        "bytes": restored.bytes,
    })
}

fn mirror_exit_error(error: MirrorError) -> ExitError {
    let exit = match &error {
        error if error.is_outage() => ExitKind::Unreachable,
        MirrorError::BadOptions { .. } => ExitKind::Usage,
        MirrorError::NotAuthenticated { .. } | MirrorError::NoPermission { .. } => {
            ExitKind::Rejected
        }
        _ => ExitKind::Input,
    };
    ExitError::new(exit, error)
}

fn restore_exit_error(error: MirrorRestoreError) -> ExitError {
    match error {
        MirrorRestoreError::Mirror(error) => mirror_exit_error(error),
        MirrorRestoreError::Missing { .. }
        | MirrorRestoreError::Changing { .. }
        | MirrorRestoreError::Damaged { .. } => ExitError::new(ExitKind::Input, error),
        other => ExitError::failure(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_specifies_servers_and_keyspace() {
        let check = |address: &str, expected: Option<(&[&str], &str)>| {
            let found = with_mirror_address(&Config::default(), address).ok();
            let found = found.map(|config| (config.mirror_nodes, config.mirror_keyspace));
            let expected = expected.map(|(nodes, keyspace)| {
                let nodes = nodes.iter().map(ToString::to_string);
                (nodes.collect::<Vec<_>>(), keyspace.to_owned())
            });
            assert_eq!(found, expected, "{address}");
        };
        check("a", Some((&["a:9042"], "ringtail")));
        check(
            "10.0.0.1:9,b.example/shop",
            Some((&["10.0.0.1:9", "b.example:9042"], "shop")),
        );
        check("[::1]:9042/shop", Some((&["[::1]:9042"], "shop")));
        for wrong in ["", "/shop", "a,,b", "user:secret@a/shop", "a b"] {
            check(wrong, None);
        }
    }
}
