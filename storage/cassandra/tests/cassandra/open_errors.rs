//! Tests of the errors that prevent opening a mirror.

use std::collections::BTreeMap;

use ringtail_cassandra::{
    CassandraOptions, Mirror, MirrorError, Replication, SCHEMA_VERSION, init,
};
use uuid::Uuid;

use crate::server::{CLUSTER, Server, rollup, site, value, wait_until};

fn with_keyspace(server: &Server, keyspace: &str) -> CassandraOptions {
    CassandraOptions {
        keyspace: keyspace.to_owned(),
        ..server.options()
    }
}

fn open(server: &Server, options: &CassandraOptions, cluster: Uuid) -> Result<(), MirrorError> {
    let opened = Mirror::open(options.clone(), cluster);
    server.runtime.block_on(opened).map(drop)
}

fn initialize(
    server: &Server,
    options: &CassandraOptions,
    cluster: Uuid,
) -> Result<(), MirrorError> {
    let initialized = init(options, &Replication::Everywhere(1), cluster);
    server.runtime.block_on(initialized)
}

pub(crate) fn reasons(server: &mut Server) {
    let options = with_keyspace(server, "reasons");
    let session = server.session();
    let open_error = |options: &CassandraOptions| open(server, options, CLUSTER).unwrap_err();
    let keyspace = || "reasons".to_owned();
    let no_tables = |missing: &[&str]| MirrorError::NoTables {
        keyspace: keyspace(),
        missing: missing.iter().map(|&name| name.to_owned()).collect(),
    };
    let unreachable = CassandraOptions {
        nodes: vec!["127.0.0.1:1".to_owned()],
        ..options.clone()
    };
    let error = open_error(&unreachable);
    assert!(
        matches!(&error, MirrorError::Unreachable { nodes, .. } if nodes == "127.0.0.1:1"),
        "{error}"
    );
    let unknown_datacenter = CassandraOptions {
        datacenter: Some("atlantis".to_owned()),
        ..options.clone()
    };
    assert_eq!(
        open_error(&unknown_datacenter),
        MirrorError::UnknownDatacenter {
            datacenter: "atlantis".to_owned(),
            known: vec!["datacenter1".to_owned()]
        }
    );
    assert_eq!(
        open_error(&options),
        MirrorError::NoKeyspace {
            keyspace: keyspace()
        }
    );
    let elsewhere = BTreeMap::from([("atlantis".to_owned(), 1)]);
    let elsewhere = Replication::Datacenters(elsewhere);
    let initialized = init(&options, &elsewhere, CLUSTER);
    let rejected = server.runtime.block_on(initialized);
    assert!(
        matches!(rejected, Err(MirrorError::Rejected { .. })),
        "{rejected:?}"
    );
    let three = init(&options, &Replication::Everywhere(3), CLUSTER);
    let rejected = server.runtime.block_on(three).unwrap_err().to_string();
    assert!(rejected.contains("choose fewer"), "{rejected}");
    server.run(
        &session,
        "CREATE KEYSPACE reasons WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3}",
    );
    let initialized = initialize(server, &options, CLUSTER)
        .unwrap_err()
        .to_string();
    assert!(
        initialized.contains("ALTER KEYSPACE reasons"),
        "{initialized}"
    );
    server.run(&session, "DROP KEYSPACE reasons");
    // An operator may create the keyspace manually to choose its replication.
    server.run(
        &session,
        "CREATE KEYSPACE reasons WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}",
    );
    assert_eq!(
        open_error(&options),
        no_tables(&["clusters", "checkpoints"])
    );
    initialize(server, &options, CLUSTER).unwrap();
    open(server, &options, CLUSTER).unwrap();
    initialize(server, &options, CLUSTER).unwrap();
    open(server, &options, CLUSTER).unwrap();
    let set = |schema: i32| {
        let text = format!(
            "INSERT INTO reasons.clusters (name, cluster, schema_version) VALUES ('ringtail', {CLUSTER}, {schema})"
        );
        server.run(&session, &text);
    };
    set(SCHEMA_VERSION + 1);
    let newer = MirrorError::NewerSchema {
        keyspace: keyspace(),
        found: SCHEMA_VERSION + 1,
        known: 2,
    };
    assert_eq!(open_error(&options), newer);
    assert_eq!(initialize(server, &options, CLUSTER), Err(newer));
    set(SCHEMA_VERSION);
    server.run(&session, "DROP TABLE reasons.checkpoints");
    assert_eq!(open_error(&options), no_tables(&["checkpoints"]));
    initialize(server, &options, CLUSTER).unwrap();
    server.run(&session, "TRUNCATE reasons.clusters");
    assert_eq!(
        open_error(&options),
        MirrorError::NotInitialized {
            keyspace: keyspace()
        }
    );
    server.run(&session, "DROP KEYSPACE reasons");
}

pub(crate) fn other_cluster(server: &mut Server) {
    let options = with_keyspace(server, "others");
    let other = Uuid::from_u128(8);
    initialize(server, &options, CLUSTER).unwrap();
    let expected = MirrorError::OtherCluster {
        keyspace: "others".to_owned(),
        found: CLUSTER,
        own: other,
    };
    assert_eq!(initialize(server, &options, other), Err(expected.clone()));
    assert_eq!(open(server, &options, other), Err(expected));
    open(server, &options, CLUSTER).unwrap();
    // When two clusters initialize concurrently, at most one may own the keyspace.
    let session = server.session();
    for round in 0..5 {
        server.run(&session, "TRUNCATE others.clusters");
        let (left, right) = server.runtime.block_on(async {
            let replication = Replication::Everywhere(1);
            futures::join!(
                init(&options, &replication, CLUSTER),
                init(&options, &replication, other)
            )
        });
        let owners = [(CLUSTER, left), (other, right)].map(|(cluster, initialized)| {
            (initialized.is_ok(), open(server, &options, cluster).is_ok())
        });
        assert!(
            owners
                .iter()
                .filter(|(initialized, _)| *initialized)
                .count()
                <= 1,
            "round {round}: {owners:?}"
        );
        for (initialized, opened) in owners {
            assert_eq!(initialized, opened, "round {round}: {owners:?}");
        }
    }
    server.run(&session, "DROP KEYSPACE others");
}

/// Restarts the server with password authentication, and restores its settings at the end.
pub(crate) fn permissions(server: &mut Server) {
    restart(
        server,
        &[
            ("authenticator", Some("PasswordAuthenticator")),
            ("authorizer", Some("CassandraAuthorizer")),
            ("permissions_validity", Some("0ms")),
        ],
    );
    let login = |user: &str, password: &str| CassandraOptions {
        login: Some((user.to_owned(), password.to_owned())),
        ..server.options()
    };
    let root = login("cassandra", "cassandra");
    // The default user is created shortly after the server starts responding.
    wait_until("the default user can log in", || {
        open(server, &root, CLUSTER).is_ok()
    });
    let error = open(server, &server.options(), CLUSTER).unwrap_err();
    assert!(
        matches!(error, MirrorError::NotAuthenticated { .. }),
        "{error}"
    );
    let error = open(server, &login("cassandra", "wrong"), CLUSTER).unwrap_err();
    assert!(
        matches!(error, MirrorError::NotAuthenticated { .. }),
        "{error}"
    );
    assert!(!error.to_string().contains("wrong\""), "{error}");
    let session = server.session_as("cassandra", "cassandra");
    let keyspace = &root.keyspace;
    server.run(
        &session,
        "CREATE ROLE reader WITH PASSWORD = 'r' AND LOGIN = true",
    );
    let reader = login("reader", "r");
    let no_permission = |outcome: Result<(), MirrorError>| match outcome {
        Err(MirrorError::NoPermission { user, message }) => assert_eq!(user, "reader", "{message}"),
        outcome => panic!("{outcome:?}"),
    };
    no_permission(open(server, &reader, CLUSTER));
    let elsewhere = CassandraOptions {
        keyspace: "forbidden".to_owned(),
        ..reader.clone()
    };
    no_permission(initialize(server, &elsewhere, CLUSTER));
    server.run(
        &session,
        &format!("GRANT SELECT ON KEYSPACE {keyspace} TO reader"),
    );
    no_permission(open(server, &reader, CLUSTER));
    server.run(
        &session,
        &format!("GRANT MODIFY ON KEYSPACE {keyspace} TO reader"),
    );
    let mirror = server
        .runtime
        .block_on(Mirror::open(reader.clone(), CLUSTER))
        .unwrap();
    // Revoke the permission while the mirror is open.
    let changes = vec![(rollup(1), value("1"))];
    server.write(&mirror, site(80), 1, &changes).unwrap();
    server.run(
        &session,
        &format!("REVOKE MODIFY ON KEYSPACE {keyspace} FROM reader"),
    );
    wait_until("the permission is revoked", || {
        matches!(
            server.write_once(&mirror, site(80), 2, &changes),
            Err(MirrorError::NoPermission { .. })
        )
    });
    drop((session, mirror));
    restart(
        server,
        &[
            ("authenticator", None),
            ("authorizer", None),
            ("permissions_validity", None),
        ],
    );
    open(server, &server.options(), CLUSTER).unwrap();
}

fn restart(server: &mut Server, settings: &[(&str, Option<&str>)]) {
    let node = server.cassandra.node(0);
    // A kill loses no data, and a graceful stop takes seconds.
    node.kill();
    for (name, value) in settings {
        node.set(name, *value);
    }
    node.start().unwrap();
}
