//! The exact statements of the released version, and tests of their effect on a keyspace that this version has
//! upgraded.

use ringtail_cassandra::{CassandraOptions, Mirror, SCHEMA_VERSION};
use ringtail_proto::SiteRow;
use scylla::{
    client::session::Session,
    frame::response::result::{ColumnType, NativeType},
    statement::prepared::PreparedStatement,
    value::CqlValue,
};

use crate::server::{CLUSTER, Server, site, value};

pub(crate) const KEYSPACE: &str = "released";
/// The schema version of the released version.
const VERSION: i32 = 1;
const TABLES: [&str; 5] = [
    "clusters (name text, cluster uuid, schema_version int, PRIMARY KEY ((name), cluster))",
    "row_versions (incarnation uuid, group_id int, site bigint, generation int, bucket bigint, row_key blob, version bigint, \
     chunk int, value blob, PRIMARY KEY ((incarnation, group_id, site, generation, bucket), row_key, version, chunk)) \
     WITH CLUSTERING ORDER BY (row_key ASC, version DESC, chunk ASC) \
     AND compaction = {'class': 'LeveledCompactionStrategy'}",
    "sites (incarnation uuid, group_id int, site bigint, generation int, \
     PRIMARY KEY ((incarnation, group_id), site, generation))",
    "buckets (incarnation uuid, group_id int, site bigint, generation int, bucket bigint, \
     PRIMARY KEY ((incarnation, group_id, site, generation), bucket))",
    "row_sets (cluster uuid, group_id int, incarnation uuid, number bigint, \
     PRIMARY KEY ((cluster, group_id), incarnation))",
];
/// The statements that a released node prepares when it connects. `PARTITION` and `LISTED` are placeholders for the
/// constants below.
const PREPARED: [&str; 20] = [
    "INSERT INTO released.row_versions \
     (incarnation, group_id, site, generation, bucket, row_key, version, chunk, value) \
     VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?) USING TIMESTAMP ?",
    "SELECT version, chunk, value FROM released.row_versions WHERE PARTITION AND row_key = ? AND version <= ? LIMIT 1",
    "SELECT chunk, value FROM released.row_versions WHERE PARTITION AND row_key = ? AND version = ? AND chunk > 0",
    "SELECT row_key, version, chunk, value FROM released.row_versions WHERE PARTITION AND row_key >= ? AND row_key <= ?",
    "SELECT row_key, version FROM released.row_versions WHERE PARTITION",
    "SELECT version FROM released.row_versions WHERE PARTITION AND row_key = ? AND version <= ?",
    "DELETE FROM released.row_versions USING TIMESTAMP ? WHERE PARTITION AND row_key = ? AND version = ?",
    "DELETE FROM released.row_versions USING TIMESTAMP ? WHERE PARTITION AND row_key = ? AND version < ?",
    "DELETE FROM released.row_versions USING TIMESTAMP ? WHERE PARTITION AND row_key = ? AND version > ?",
    "DELETE FROM released.row_versions USING TIMESTAMP ? WHERE PARTITION",
    "INSERT INTO released.sites (incarnation, group_id, site, generation) VALUES (?, ?, ?, ?)",
    "SELECT site, generation FROM released.sites WHERE LISTED",
    "DELETE FROM released.sites WHERE LISTED",
    "INSERT INTO released.buckets (incarnation, group_id, site, generation, bucket) VALUES (?, ?, ?, ?, ?)",
    "SELECT bucket FROM released.buckets WHERE LISTED AND site = ? AND generation = ?",
    "DELETE FROM released.sites WHERE LISTED AND site = ? AND generation = ?",
    "DELETE FROM released.buckets WHERE LISTED AND site = ? AND generation = ?",
    "INSERT INTO released.row_sets (cluster, group_id, incarnation, number) VALUES (?, ?, ?, ?)",
    "SELECT incarnation, number FROM released.row_sets WHERE cluster = ? AND group_id = ?",
    "DELETE FROM released.row_sets WHERE cluster = ? AND group_id = ? AND incarnation = ?",
];
const PARTITION: &str =
    "incarnation = ? AND group_id = ? AND site = ? AND generation = ? AND bucket = ?";
const LISTED: &str = "incarnation = ? AND group_id = ?";

/// Creates the missing keyspace and tables, as the released `ringtail store init` does before it checks the owner.
pub(crate) fn create_schema(server: &Server, session: &Session) {
    server.run(
        session,
        "CREATE KEYSPACE IF NOT EXISTS released WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
    );
    for table in TABLES {
        let text = format!("CREATE TABLE IF NOT EXISTS released.{table}");
        server.run(session, &text);
    }
}

/// Claims the keyspace, as the released version does if it finds no marker.
pub(crate) fn claim(server: &Server, session: &Session) {
    let text = format!(
        "INSERT INTO released.clusters (name, cluster, schema_version) VALUES ('ringtail', {CLUSTER}, {VERSION})"
    );
    server.run(session, &text);
}

/// Returns the schema versions in the markers. The released version rejects any version but its own.
fn versions(server: &Server, session: &Session) -> Vec<i32> {
    let text = "SELECT schema_version FROM released.clusters WHERE name = 'ringtail'";
    let response = server.runtime.block_on(session.query_unpaged(text, ()));
    let response = response.unwrap().into_rows_result().unwrap();
    let versions = response.rows::<(i32,)>().unwrap();
    versions.map(|version| version.unwrap().0).collect()
}

/// Returns a value for every bind marker.
fn values_of(statement: &PreparedStatement) -> Vec<CqlValue> {
    let columns = statement.get_variable_col_specs().iter();
    let values = columns.map(|column| match column.typ() {
        ColumnType::Native(NativeType::Uuid) => CqlValue::Uuid(CLUSTER),
        ColumnType::Native(NativeType::Int) => CqlValue::Int(7),
        ColumnType::Native(NativeType::BigInt) => CqlValue::BigInt(7),
        ColumnType::Native(NativeType::Blob) => CqlValue::Blob(vec![7]),
        other => panic!("{other:?}"),
    });
    values.collect()
}

pub(crate) fn nodes(server: &mut Server) {
    let session = server.session();
    create_schema(server, &session);
    claim(server, &session);
    let prepared = PREPARED.map(|text| {
        let text = text.replace("PARTITION", PARTITION);
        let text = text.replace("LISTED", LISTED);
        server.runtime.block_on(session.prepare(text)).unwrap()
    });
    // Counts the statements that succeed.
    let succeeding = || {
        let succeeding = prepared.iter().filter(|statement| {
            let executed = session.execute_unpaged(statement, values_of(statement));
            server.runtime.block_on(executed).is_ok()
        });
        succeeding.count()
    };
    assert_eq!(
        succeeding(),
        prepared.len(),
        "all statements succeed before the upgrade"
    );

    let options = CassandraOptions {
        keyspace: KEYSPACE.to_owned(),
        ..server.options()
    };
    let open = || {
        let opened = Mirror::open(options.clone(), CLUSTER);
        server.runtime.block_on(opened).unwrap()
    };
    let mirror = open();
    let changes = vec![(SiteRow::Hot(1), value("open"))];
    server.write(&mirror, site(7), 3, &changes).unwrap();
    let ours = server.read_all(&mirror, site(7));
    assert_eq!(
        succeeding(),
        prepared.len(),
        "both versions work side by side"
    );
    assert_eq!(versions(server, &session), [VERSION]);

    server.runtime.block_on(mirror.remove_old_tables()).unwrap();
    assert_eq!(succeeding(), 0, "a remaining old node gets errors");
    // An old node that starts now requires `store init`, which creates the old tables and then finds an unknown
    // version.
    create_schema(server, &session);
    assert_eq!(versions(server, &session), [SCHEMA_VERSION]);
    // Even then it would write only to its own tables.
    assert_eq!(succeeding(), prepared.len());
    assert_eq!(server.read_all(&open(), site(7)), ours);
    server.run(&session, "DROP KEYSPACE released");
}
