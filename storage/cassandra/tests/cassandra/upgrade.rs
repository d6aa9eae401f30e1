//! A test of upgrading a keyspace that the released version's `ringtail store init` created.

use ringtail_cassandra::{CassandraOptions, Mirror};
use ringtail_proto::SiteRow;

use crate::{
    released::{self, KEYSPACE},
    server::{CLUSTER, Server, site, value},
};

pub(crate) fn keyspace(server: &mut Server) {
    let session = server.session();
    released::create_schema(server, &session);
    released::claim(server, &session);
    let text = format!(
        "INSERT INTO released.row_versions (incarnation, group_id, site, generation, bucket, row_key, version, chunk, value) \
         VALUES ({CLUSTER}, 1, 7, 0, 0, 0x01, 1, 0, 0x01)"
    );
    server.run(&session, &text);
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
    assert_eq!(server.read_all(&open(), site(7)).0, 3);
    let tables = || {
        let text = "SELECT table_name FROM system_schema.tables WHERE keyspace_name = 'released'";
        let response = server.runtime.block_on(session.query_unpaged(text, ()));
        let response = response.unwrap().into_rows_result().unwrap();
        let names = response.rows::<(String,)>().unwrap();
        names.map(|name| name.unwrap().0).collect::<Vec<_>>()
    };
    assert_eq!(tables().len(), 6, "other nodes may still write them");
    for _ in 0..2 {
        server.runtime.block_on(mirror.remove_old_tables()).unwrap();
    }
    assert_eq!(tables(), ["checkpoints", "clusters"]);
    assert_eq!(server.read_all(&mirror, site(7)).0, 3);
    server.run(&session, "DROP KEYSPACE released");
}
