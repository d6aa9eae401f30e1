//! Keyspace, tables and the row that says whose they are.

use std::collections::BTreeSet;

use ringtail_runtime::boxed;
use scylla::{client::session::Session, response::query_result::QueryRowsResult};
use uuid::Uuid;

use super::{
    CassandraOptions, MirrorError, Replication,
    replicas::{check_existing, check_new},
    session::{ask, connect, odd_answer},
};

/// The schema that this binary makes and reads.
pub const SCHEMA_VERSION: i32 = 2;
/// That of versions before, with tables of its own.
const OLD_SCHEMA_VERSION: i32 = 1;
const OLD_TABLES: [&str; 4] = ["row_versions", "sites", "buckets", "row_sets"];

/// The name of the one row of `clusters` that counts.
const MARKER: &str = "ringtail";

/// Tables by name, with their columns. Values are compressed already; most rows are written a few times and then read for
/// years, which is what levels are for.
const TABLES: [(&str, &str); 2] = [
    (
        "clusters",
        "(name text, cluster uuid, schema_version int, PRIMARY KEY ((name), cluster))",
    ),
    (
        "checkpoints",
        "(site bigint, day date, generation int, kind text, hour timestamp, number bigint, chunk int, chunks int, value blob, \
         PRIMARY KEY ((site, day), generation, kind, hour, number, chunk)) \
         WITH compaction = {'class': 'LeveledCompactionStrategy'}",
    ),
];

fn create_keyspace(keyspace: &str, replication: &Replication) -> Result<String, MirrorError> {
    let replication = replication.cql()?;
    Ok(format!(
        "CREATE KEYSPACE IF NOT EXISTS {keyspace} WITH replication = {replication}"
    ))
}

fn create_table(keyspace: &str, (name, columns): (&str, &str)) -> String {
    format!("CREATE TABLE IF NOT EXISTS {keyspace}.{name} {columns}")
}

/// Makes keyspace and tables where they are missing and takes them for a cluster. What is there already is left as it is, but
/// for tables of older versions, which go. So it can be repeated, and an operator may have made the keyspace.
///
/// # Errors
/// [`MirrorError::OtherCluster`] when another cluster has the keyspace, and all that keeps servers from doing it.
#[boxed]
pub async fn init(
    options: &CassandraOptions,
    replication: &Replication,
    cluster: Uuid,
) -> Result<(), MirrorError> {
    let create = create_keyspace(&options.keyspace, replication)?;
    let session = connect(options).await?;
    match has_keyspace(&session, options).await? {
        true => check_existing(&session, options)?,
        false => {
            check_new(&session, replication)?;
            ask(&session, options, &create, &()).await?;
        }
    }
    make_tables(&session, options).await?;
    take(&session, options, cluster).await?;
    remove_old_tables(&session, options).await
}

async fn make_tables(session: &Session, options: &CassandraOptions) -> Result<(), MirrorError> {
    let there = tables(session, options).await?;
    for table in TABLES.iter().filter(|(name, _)| !there.contains(*name)) {
        let text = create_table(&options.keyspace, *table);
        ask(session, options, &text, &()).await?;
    }
    Ok(())
}

/// Whether this cluster can use what is there. Its keyspace of an older version is renewed.
pub(super) async fn check(
    session: &Session,
    options: &CassandraOptions,
    cluster: Uuid,
) -> Result<(), MirrorError> {
    let markers = known_markers(session, options).await?;
    check_markers(options, cluster, &markers)?;
    if markers.iter().any(|(_, schema)| *schema < SCHEMA_VERSION) {
        // Nodes of the older version still read the marker: it is renewed with the last of them.
        let made = make_tables(session, options).await;
        made.map_err(|error| match error {
            MirrorError::NoPermission { message, .. } => MirrorError::OldSchema {
                keyspace: options.keyspace.clone(),
                message,
            },
            other => other,
        })?;
    }
    check_tables(session, options).await?;
    check_right_to_write(session, options).await
}

/// Whether there are checkpoints that this binary can read.
pub(super) async fn check_to_read(
    session: &Session,
    options: &CassandraOptions,
) -> Result<(), MirrorError> {
    let markers = known_markers(session, options).await?;
    for (cluster, _) in &markers {
        check_markers(options, *cluster, &markers)?;
    }
    check_tables(session, options).await
}

/// Says whose the keyspace is, which is an error while nobody's.
async fn known_markers(
    session: &Session,
    options: &CassandraOptions,
) -> Result<Vec<(Uuid, i32)>, MirrorError> {
    let keyspace = options.keyspace.clone();
    if !has_keyspace(session, options).await? {
        return Err(MirrorError::NoKeyspace { keyspace });
    }
    let there = tables(session, options).await?;
    if !there.contains("clusters") {
        let missing = TABLES.map(|(name, _)| name.to_owned()).into();
        return Err(MirrorError::NoTables { keyspace, missing });
    }
    let markers = markers(session, options).await?;
    match markers.is_empty() {
        true => Err(MirrorError::NotInitialized { keyspace }),
        false => Ok(markers),
    }
}

async fn check_tables(session: &Session, options: &CassandraOptions) -> Result<(), MirrorError> {
    let there = tables(session, options).await?;
    let missing = TABLES.iter().map(|(name, _)| *name);
    let missing = missing.filter(|name| !there.contains(*name));
    let missing: Vec<String> = missing.map(str::to_owned).collect();
    match missing.is_empty() {
        true => Ok(()),
        false => Err(MirrorError::NoTables {
            keyspace: options.keyspace.clone(),
            missing,
        }),
    }
}

fn check_markers(
    options: &CassandraOptions,
    cluster: Uuid,
    markers: &[(Uuid, i32)],
) -> Result<(), MirrorError> {
    let keyspace = options.keyspace.clone();
    for &(found, schema) in markers {
        if found != cluster {
            return Err(MirrorError::OtherCluster {
                keyspace,
                found,
                own: cluster,
            });
        }
        if !(OLD_SCHEMA_VERSION..=SCHEMA_VERSION).contains(&schema) {
            return Err(MirrorError::NewerSchema {
                keyspace,
                found: schema,
                known: SCHEMA_VERSION,
            });
        }
    }
    Ok(())
}

/// Writes the marker unless it is there. Of two clusters that do so at once each finds the other's and steps back: none
/// gets the keyspace, both are told. Conditional writes would do it in one step, but not on all servers of ScyllaDB.
async fn take(
    session: &Session,
    options: &CassandraOptions,
    cluster: Uuid,
) -> Result<(), MirrorError> {
    check_markers(options, cluster, &markers(session, options).await?)?;
    mark(session, options, cluster).await?;
    let found = markers(session, options).await?;
    let checked = check_markers(options, cluster, &found);
    if checked.is_err() {
        let keyspace = &options.keyspace;
        let text = format!("DELETE FROM {keyspace}.clusters WHERE name = ? AND cluster = ?");
        ask(session, options, &text, &(MARKER, cluster)).await?;
    }
    checked
}

/// Says whose the keyspace is, and of which version.
pub(super) async fn mark(
    session: &Session,
    options: &CassandraOptions,
    cluster: Uuid,
) -> Result<(), MirrorError> {
    let keyspace = &options.keyspace;
    let text =
        format!("INSERT INTO {keyspace}.clusters (name, cluster, schema_version) VALUES (?, ?, ?)");
    let marker = (MARKER, cluster, SCHEMA_VERSION);
    ask(session, options, &text, &marker).await.map(drop)
}

/// Drops what older versions left; who may not do that empties it.
pub(super) async fn remove_old_tables(
    session: &Session,
    options: &CassandraOptions,
) -> Result<(), MirrorError> {
    let there = tables(session, options).await?;
    let keyspace = &options.keyspace;
    for table in OLD_TABLES.iter().filter(|table| there.contains(**table)) {
        let dropped = format!("DROP TABLE IF EXISTS {keyspace}.{table}");
        match ask(session, options, &dropped, &()).await {
            Err(MirrorError::NoPermission { .. }) => {
                let first = format!("SELECT site FROM {keyspace}.{table} LIMIT 1");
                let first = match *table {
                    "row_sets" => None,
                    _ => ask(session, options, &first, &()).await?,
                };
                if first.is_some_and(|rows| rows.rows_num() > 0) {
                    let emptied = format!("TRUNCATE {keyspace}.{table}");
                    ask(session, options, &emptied, &()).await?;
                }
            }
            dropped => drop(dropped?),
        }
    }
    Ok(())
}

async fn has_keyspace(session: &Session, options: &CassandraOptions) -> Result<bool, MirrorError> {
    let text = "SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = ?";
    let answer = ask(session, options, text, &(&options.keyspace,)).await?;
    Ok(answer.is_some_and(|rows| rows.rows_num() > 0))
}

async fn tables(
    session: &Session,
    options: &CassandraOptions,
) -> Result<BTreeSet<String>, MirrorError> {
    let text = "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?";
    let answer = ask(session, options, text, &(&options.keyspace,)).await?;
    let rows = all::<(String,)>(answer)?;
    Ok(rows.into_iter().map(|(name,)| name).collect())
}

async fn markers(
    session: &Session,
    options: &CassandraOptions,
) -> Result<Vec<(Uuid, i32)>, MirrorError> {
    let text = format!(
        "SELECT cluster, schema_version FROM {}.clusters WHERE name = ?",
        options.keyspace
    );
    all(ask(session, options, &text, &(MARKER,)).await?)
}

/// Deletes what cannot be there: found out now, not at the first checkpoint.
async fn check_right_to_write(
    session: &Session,
    options: &CassandraOptions,
) -> Result<(), MirrorError> {
    let text = format!(
        "DELETE FROM {}.checkpoints USING TIMESTAMP 0 WHERE site = -1 AND day = '1970-01-01'",
        options.keyspace
    );
    ask(session, options, &text, &()).await.map(drop)
}

fn all<R>(answer: Option<QueryRowsResult>) -> Result<Vec<R>, MirrorError>
where
    R: for<'frame> scylla::deserialize::row::DeserializeRow<'frame, 'frame>,
{
    let Some(answer) = answer else {
        return Ok(Vec::new());
    };
    let rows = answer.rows::<R>().map_err(odd_answer)?;
    rows.collect::<Result<_, _>>().map_err(odd_answer)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::statements::Texts;

    /// What ScyllaDB refuses in a keyspace of tablets, its default, and Cassandra does not.
    #[test]
    fn scylladb_takes_all_statements() {
        let replications = [
            Replication::Everywhere(3),
            Replication::Datacenters([("east".to_owned(), 3)].into()),
        ];
        let keyspaces = replications.map(|replication| create_keyspace("ringtail", &replication));
        let keyspaces = keyspaces.map(|text| text.expect("replicas are named"));
        assert_eq!(
            keyspaces[0],
            "CREATE KEYSPACE IF NOT EXISTS ringtail WITH replication = \
             {'class': 'NetworkTopologyStrategy', 'replication_factor': 3}"
        );
        let texts = Texts::of("ringtail");
        let tables = TABLES.map(|table| create_table("ringtail", table));
        let all = keyspaces.iter().chain(&tables).map(String::as_str);
        for text in all.chain(texts.all()) {
            for refused in [
                "SimpleStrategy",
                "counter",
                "MATERIALIZED",
                "UnifiedCompactionStrategy",
                "ALLOW FILTERING",
                "cdc",
            ] {
                assert!(!text.contains(refused), "{refused}: {text}");
            }
            // Conditional writes.
            let conditions = text.replace("IF NOT EXISTS", "");
            assert!(!conditions.contains(" IF "), "{text}");
        }
    }
}
