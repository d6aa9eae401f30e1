//! The keyspace, its tables and the marker row that names the owning cluster.

use std::collections::BTreeSet;

use ringtail_runtime::boxed;
use scylla::{client::session::Session, response::query_result::QueryRowsResult};
use uuid::Uuid;

use super::{
    CassandraOptions, MirrorError, Replication,
    replicas::{check_existing, check_new},
    session::{connect, execute_unprepared, unexpected_response},
};

/// The schema version that this binary creates and reads.
pub const SCHEMA_VERSION: i32 = 2;
/// The previous schema version, which used other tables.
const OLD_SCHEMA_VERSION: i32 = 1;
const OLD_TABLES: [&str; 4] = ["row_versions", "sites", "buckets", "row_sets"];

/// The `name` key of the marker row in `clusters`.
const MARKER: &str = "ringtail";

/// Table names and definitions. Values are already compressed. Most rows are written a few times and then read for
/// years, which suits leveled compaction.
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

/// Creates the keyspace and tables if they are missing, and claims them for a cluster. Existing objects are kept,
/// except that tables of older versions are removed. The call is idempotent and accepts a keyspace created by an
/// operator.
///
/// # Errors
/// Returns [`MirrorError::OtherCluster`] if another cluster owns the keyspace, or the error of a failed request.
#[boxed]
pub async fn init(
    options: &CassandraOptions,
    replication: &Replication,
    cluster: Uuid,
) -> Result<(), MirrorError> {
    let create = create_keyspace(&options.keyspace, replication)?;
    let session = connect(options).await?;
    if has_keyspace(&session, options).await? {
        let existing = tables(&session, options).await?;
        let has_tables = TABLES.iter().all(|(name, _)| existing.contains(*name));
        check_existing(&session, options, has_tables)?;
    } else {
        check_new(&session, replication)?;
        execute_unprepared(&session, options, &create, &()).await?;
    }
    create_tables(&session, options).await?;
    claim(&session, options, cluster).await?;
    remove_old_tables(&session, options).await
}

async fn create_tables(session: &Session, options: &CassandraOptions) -> Result<(), MirrorError> {
    let existing = tables(session, options).await?;
    for table in TABLES.iter().filter(|(name, _)| !existing.contains(*name)) {
        let text = create_table(&options.keyspace, *table);
        execute_unprepared(session, options, &text, &()).await?;
    }
    Ok(())
}

/// Checks that this cluster can use the keyspace, and creates the current tables if it has an older schema.
pub(super) async fn check(
    session: &Session,
    options: &CassandraOptions,
    cluster: Uuid,
) -> Result<(), MirrorError> {
    let markers = known_markers(session, options).await?;
    check_markers(options, cluster, &markers)?;
    if markers.iter().any(|(_, schema)| *schema < SCHEMA_VERSION) {
        // Older nodes still read the marker, so it is upgraded only after the last of them is gone.
        let created = create_tables(session, options).await;
        created.map_err(|error| match error {
            MirrorError::NoPermission { message, .. } => MirrorError::OldSchema {
                keyspace: options.keyspace.clone(),
                message,
            },
            other => other,
        })?;
    }
    check_tables(session, options).await?;
    check_write_permission(session, options).await
}

/// Checks that this binary can read the keyspace.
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

/// Returns the markers that name the keyspace's owner. Fails if it has no owner.
async fn known_markers(
    session: &Session,
    options: &CassandraOptions,
) -> Result<Vec<(Uuid, i32)>, MirrorError> {
    let keyspace = options.keyspace.clone();
    if !has_keyspace(session, options).await? {
        return Err(MirrorError::NoKeyspace { keyspace });
    }
    let existing = tables(session, options).await?;
    if !existing.contains("clusters") {
        let missing = TABLES.map(|(name, _)| name.to_owned()).into();
        return Err(MirrorError::NoTables { keyspace, missing });
    }
    let markers = markers(session, options).await?;
    if markers.is_empty() {
        Err(MirrorError::NotInitialized { keyspace })
    } else {
        Ok(markers)
    }
}

async fn check_tables(session: &Session, options: &CassandraOptions) -> Result<(), MirrorError> {
    let existing = tables(session, options).await?;
    let missing = TABLES.iter().map(|(name, _)| *name);
    let missing = missing.filter(|name| !existing.contains(*name));
    let missing: Vec<String> = missing.map(str::to_owned).collect();
    if missing.is_empty() {
        Ok(())
    } else {
        Err(MirrorError::NoTables {
            keyspace: options.keyspace.clone(),
            missing,
        })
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

/// Claims the keyspace by writing the marker. If two clusters do so concurrently, each finds the other's marker,
/// deletes its own and fails. A conditional write would be atomic, but not all ScyllaDB servers support it.
async fn claim(
    session: &Session,
    options: &CassandraOptions,
    cluster: Uuid,
) -> Result<(), MirrorError> {
    check_markers(options, cluster, &markers(session, options).await?)?;
    write_marker(session, options, cluster).await?;
    let found = markers(session, options).await?;
    let checked = check_markers(options, cluster, &found);
    if checked.is_err() {
        let keyspace = &options.keyspace;
        let text = format!("DELETE FROM {keyspace}.clusters WHERE name = ? AND cluster = ?");
        execute_unprepared(session, options, &text, &(MARKER, cluster)).await?;
    }
    checked
}

/// Writes the marker with the owner and the schema version.
pub(super) async fn write_marker(
    session: &Session,
    options: &CassandraOptions,
    cluster: Uuid,
) -> Result<(), MirrorError> {
    let keyspace = &options.keyspace;
    let text =
        format!("INSERT INTO {keyspace}.clusters (name, cluster, schema_version) VALUES (?, ?, ?)");
    let marker = (MARKER, cluster, SCHEMA_VERSION);
    execute_unprepared(session, options, &text, &marker)
        .await
        .map(drop)
}

/// Drops the tables of older versions, or truncates them if the user may not drop them.
pub(super) async fn remove_old_tables(
    session: &Session,
    options: &CassandraOptions,
) -> Result<(), MirrorError> {
    let existing = tables(session, options).await?;
    let keyspace = &options.keyspace;
    for table in OLD_TABLES.iter().filter(|table| existing.contains(**table)) {
        let dropped = format!("DROP TABLE IF EXISTS {keyspace}.{table}");
        match execute_unprepared(session, options, &dropped, &()).await {
            Err(MirrorError::NoPermission { .. }) => {
                let first = format!("SELECT site FROM {keyspace}.{table} LIMIT 1");
                let first = match *table {
                    "row_sets" => None,
                    _ => execute_unprepared(session, options, &first, &()).await?,
                };
                if first.is_some_and(|rows| rows.rows_num() > 0) {
                    let emptied = format!("TRUNCATE {keyspace}.{table}");
                    execute_unprepared(session, options, &emptied, &()).await?;
                }
            }
            dropped => drop(dropped?),
        }
    }
    Ok(())
}

async fn has_keyspace(session: &Session, options: &CassandraOptions) -> Result<bool, MirrorError> {
    let text = "SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = ?";
    let response = execute_unprepared(session, options, text, &(&options.keyspace,)).await?;
    Ok(response.is_some_and(|rows| rows.rows_num() > 0))
}

async fn tables(
    session: &Session,
    options: &CassandraOptions,
) -> Result<BTreeSet<String>, MirrorError> {
    let text = "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?";
    let response = execute_unprepared(session, options, text, &(&options.keyspace,)).await?;
    let rows = collect_rows::<(String,)>(response)?;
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
    collect_rows(execute_unprepared(session, options, &text, &(MARKER,)).await?)
}

/// Checks the write permission now rather than at the first checkpoint, by deleting a row that cannot exist.
async fn check_write_permission(
    session: &Session,
    options: &CassandraOptions,
) -> Result<(), MirrorError> {
    let text = format!(
        "DELETE FROM {}.checkpoints USING TIMESTAMP 0 WHERE site = -1 AND day = '1970-01-01'",
        options.keyspace
    );
    execute_unprepared(session, options, &text, &())
        .await
        .map(drop)
}

fn collect_rows<R>(response: Option<QueryRowsResult>) -> Result<Vec<R>, MirrorError>
where
    R: for<'frame> scylla::deserialize::row::DeserializeRow<'frame, 'frame>,
{
    let Some(response) = response else {
        return Ok(Vec::new());
    };
    let rows = response.rows::<R>().map_err(unexpected_response)?;
    rows.collect::<Result<_, _>>().map_err(unexpected_response)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::statements::StatementTexts;

    /// Checks for features that Cassandra accepts but ScyllaDB rejects in a keyspace with tablets, its default.
    #[test]
    fn statements_are_compatible_with_scylladb() {
        let replications = [
            Replication::Everywhere(3),
            Replication::Datacenters([("east".to_owned(), 3)].into()),
        ];
        let keyspaces = replications.map(|replication| create_keyspace("ringtail", &replication));
        let keyspaces = keyspaces.map(|text| text.expect("the replication is valid"));
        assert_eq!(
            keyspaces[0],
            "CREATE KEYSPACE IF NOT EXISTS ringtail WITH replication = \
             {'class': 'NetworkTopologyStrategy', 'replication_factor': 3}"
        );
        let texts = StatementTexts::new("ringtail");
        let tables = TABLES.map(|table| create_table("ringtail", table));
        let all = keyspaces.iter().chain(&tables).map(String::as_str);
        for text in all.chain(texts.all()) {
            for unsupported in [
                "SimpleStrategy",
                "counter",
                "MATERIALIZED",
                "UnifiedCompactionStrategy",
                "ALLOW FILTERING",
                "cdc",
            ] {
                assert!(!text.contains(unsupported), "{unsupported}: {text}");
            }
            // Conditional writes.
            let conditions = text.replace("IF NOT EXISTS", "");
            assert!(!conditions.contains(" IF "), "{text}");
        }
    }
}
