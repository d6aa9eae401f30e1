//! A ring out of the mirror of another one, with nothing else left of it.

use std::collections::BTreeMap;

use ringtail_analytics::RuleSet;
use ringtail_cassandra::{Mirror, MirrorError};
use ringtail_cli::{print_note, time_text};
use ringtail_membership::data_directory::BOOTSTRAP_NODE;
use ringtail_metadata::{ClusterId, Erasure, restrict_to_restored_generations};
use ringtail_mirror::{MirrorRestoreError, RestoredGroup, MirrorRestorer};
use ringtail_proto::GroupId;
use ringtail_runtime::{Clock as _, SystemClock};
use ringtail_services::archive::exclusions;
use serde_json::{Value, json};

use super::{Making, Restored, Wanted, check_features, close};
use crate::{
    config::{self, Config},
    exit::{ExitKind, ExitError, exit_error},
};

/// What an address of a mirror begins with.
pub(super) const SCHEME: &str = "cql://";
/// The usual port of CQL.
const PORT: u16 = 9042;

/// Reads all groups from `HOST:PORT,…/KEYSPACE`; login, certificates and data centre are those of the configuration.
pub(super) async fn restore(
    config: &Config,
    wanted: &Wanted,
    place: &str,
    is_done: impl Fn(u32, u64),
) -> Result<Restored, ExitError> {
    if wanted.backup.is_some() {
        let message = "a mirror has no backups to choose from: leave out --backup";
        return Err(ExitError::new(ExitKind::Usage, message));
    }
    let config = at(config, place).map_err(|message| ExitError::new(ExitKind::Usage, message))?;
    let Some(options) = config::mirror::options(&config)? else {
        return Err(ExitError::new(ExitKind::Usage, "no server is named"));
    };
    let mirror = Mirror::open_to_read(options).await.map_err(unread)?;
    let making = Making::begin(&config, wanted)?;
    let restorer = MirrorRestorer {
        mirror,
        node: BOOTSTRAP_NODE,
        store: making.store()?,
        log: making.log()?,
    };
    let (id, now) = (
        ClusterId(making.cluster.as_u128()),
        SystemClock::new().now(),
    );
    let what = format!("restore the mirror {}", config.mirror_keyspace);
    let begun = restorer.restore_metadata(id, now, what).await;
    let (directory, features) = begun.map_err(broken)?;
    check_features(features)?;
    let (mut documents, mut held) = (Vec::new(), BTreeMap::new());
    for group in directory.slots().partitions().into_keys() {
        let restored = restorer.restore_partition(group, &directory).await;
        let restored = restored.map_err(broken)?;
        is_done(group.0, restored.bytes);
        for (site, row) in &restored.broken {
            print_note(&format!(
                "site {site} lacks {row}: the ring was lost while it was written"
            ));
        }
        documents.push(document(group, &restored));
        held.extend(restored.generations);
    }
    let given_up = restrict_to_restored_generations(&*restorer.store, &held, leaves_out);
    for what in given_up.map_err(ExitError::failure)? {
        print_note(&what);
    }
    let MirrorRestorer { store, log, .. } = restorer;
    close(store, log).await?;
    let cluster = making.cluster;
    making.with_token()?.finish().map_err(exit_error)?;
    Ok(Restored {
        cluster,
        name: config.mirror_keyspace,
        groups: documents,
    })
}

/// True when a generation under these rules knows nothing of whom an erasure means: to leave them out once more changes nothing.
fn leaves_out(rules: &[u8], erasure: &Erasure) -> bool {
    let Ok(rules) = RuleSet::decode_or_default(rules) else {
        return false;
    };
    let mut without_them = rules.clone();
    for without in exclusions(erasure) {
        without_them.exclude(without);
    }
    without_them == rules
}

/// The configuration with the servers and the keyspace of an address.
fn at(config: &Config, place: &str) -> Result<Config, String> {
    let (nodes, keyspace) = place.split_once('/').unwrap_or((place, ""));
    let is_host = |node: &str| {
        let mut bytes = node.bytes();
        !node.is_empty()
            && bytes.all(|byte| byte.is_ascii_alphanumeric() || b".:-_[]".contains(&byte))
    };
    if !nodes.split(',').all(is_host) {
        // What was typed may hold a password.
        return Err(format!(
            "this is no address of a mirror: write {SCHEME}HOST:PORT,HOST:PORT/KEYSPACE, and name the login in the configuration"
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

fn unread(error: MirrorError) -> ExitError {
    let exit = match &error {
        error if error.is_outage() => ExitKind::Unreachable,
        MirrorError::BadOptions { .. } => ExitKind::Usage,
        MirrorError::NotAuthenticated { .. } | MirrorError::NoPermission { .. } => ExitKind::Rejected,
        _ => ExitKind::Input,
    };
    ExitError::new(exit, error)
}

fn broken(error: MirrorRestoreError) -> ExitError {
    match error {
        MirrorRestoreError::Mirror(error) => unread(error),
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
    fn an_address_names_servers_and_keyspace() {
        let check = |place: &str, expect: Option<(&[&str], &str)>| {
            let found = at(&Config::default(), place).ok();
            let found = found.map(|config| (config.mirror_nodes, config.mirror_keyspace));
            let expect = expect.map(|(nodes, keyspace)| {
                let nodes = nodes.iter().map(ToString::to_string);
                (nodes.collect::<Vec<_>>(), keyspace.to_owned())
            });
            assert_eq!(found, expect, "{place}");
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
