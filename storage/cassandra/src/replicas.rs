//! Checks that there are enough servers for a keyspace's replication. Writes need a majority of the replicas, but
//! ScyllaDB creates a table with tablets only if every replica has a server in its data centre.

use std::collections::BTreeMap;

use scylla::{client::session::Session, cluster::metadata::Strategy};

use super::{CassandraOptions, MirrorError, Replication};

/// A count for each data centre.
type Counts = BTreeMap<String, usize>;

/// Fails if the tables of a new keyspace with this replication could not be created.
pub(super) fn check_new(session: &Session, replication: &Replication) -> Result<(), MirrorError> {
    let servers = servers(session);
    let desired = match replication {
        Replication::Everywhere(replicas) => servers
            .keys()
            .map(|name| (name.clone(), usize::from(*replicas)))
            .collect(),
        Replication::Datacenters(replicas) => replicas
            .iter()
            .map(|(name, replicas)| (name.clone(), usize::from(*replicas)))
            .collect(),
    };
    match incomplete_datacenter(&servers, &desired) {
        Some(shortage) => Err(MirrorError::BadOptions {
            message: format!("{shortage}: choose fewer replicas with --replication"),
        }),
        None => Ok(()),
    }
}

/// Fails, with advice for fixing it, if the existing keyspace has too few servers for writes, or for creating its
/// missing tables.
pub(super) fn check_existing(
    session: &Session,
    options: &CassandraOptions,
    has_tables: bool,
) -> Result<(), MirrorError> {
    let state = session.get_cluster_state();
    let keyspace = state.get_keyspace(&options.keyspace);
    let Some(Strategy::NetworkTopologyStrategy {
        datacenter_repfactors: desired,
    }) = keyspace.map(|keyspace| &keyspace.strategy)
    else {
        return Ok(());
    };
    let desired = desired.clone().into_iter().collect();
    let check = if has_tables {
        shortage
    } else {
        incomplete_datacenter
    };
    match check(&servers(session), &desired) {
        Some(shortage) => Err(MirrorError::BadOptions {
            message: format!(
                "keyspace {0} already exists, and {shortage}: change it with ALTER KEYSPACE {0} WITH \
                 replication = …",
                options.keyspace
            ),
        }),
        None => Ok(()),
    }
}

fn servers(session: &Session) -> Counts {
    let mut servers = Counts::new();
    for server in session.get_cluster_state().get_nodes_info() {
        let datacenter = server.datacenter.clone().unwrap_or_default();
        *servers.entry(datacenter).or_default() += 1;
    }
    servers
}

/// Describes a data centre that has fewer servers than replicas, if there is one. Unknown data centres are left for the
/// servers to validate.
fn incomplete_datacenter(servers: &Counts, desired: &Counts) -> Option<String> {
    desired.iter().find_map(|(name, replicas)| {
        let servers = servers.get(name).filter(|servers| *servers < replicas)?;
        Some(format!(
            "{replicas} replicas need more servers than the {servers} of {name}"
        ))
    })
}

/// Describes the shortage, or returns `None` if a majority of the replicas has servers. Unknown data centres are left
/// for the servers to validate.
fn shortage(servers: &Counts, desired: &Counts) -> Option<String> {
    let known = desired
        .iter()
        .filter_map(|(name, replicas)| Some((*replicas, *servers.get(name)?)));
    let (all, held) = known.fold((0, 0), |(all, held), (replicas, servers)| {
        (all + replicas, held + replicas.min(servers))
    });
    let names: Vec<&str> = servers.keys().map(String::as_str).collect();
    (all > 0 && 2 * held <= all).then(|| {
        let servers: usize = servers.values().sum();
        format!(
            "{all} replicas need more servers than the {servers} of {}",
            names.join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_need_servers_for_a_majority_and_new_tables_for_all_replicas() {
        let counts = |counts: &[(&str, usize)]| -> Counts {
            let counts = counts.iter();
            counts
                .map(|(name, count)| ((*name).to_owned(), *count))
                .collect()
        };
        let one = counts(&[("east", 1)]);
        let two = counts(&[("east", 3), ("west", 1)]);
        let pair = counts(&[("east", 2)]);
        for (servers, desired, blocks_writes, blocks_tables) in [
            (&one, counts(&[("east", 1)]), false, false),
            (&one, counts(&[("east", 2)]), true, true),
            (&one, counts(&[("east", 3)]), true, true),
            (&pair, counts(&[("east", 2)]), false, false),
            (&pair, counts(&[("east", 3)]), false, true),
            (&two, counts(&[("east", 3), ("west", 1)]), false, false),
            (&two, counts(&[("east", 3), ("west", 3)]), false, true),
            (&two, counts(&[("west", 3)]), true, true),
            (&one, counts(&[("atlantis", 3)]), false, false),
        ] {
            let found =
                [shortage, incomplete_datacenter].map(|check| check(servers, &desired).is_some());
            assert_eq!(found, [blocks_writes, blocks_tables], "{desired:?}");
        }
    }
}
