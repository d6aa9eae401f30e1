//! Tests that SQL enforces its limits and that the node keeps working.

use std::{fs, net::TcpListener};

use anyhow::ensure;
use reqwest::Method;
use ringtail_testkit::assert_wording;
use serde_json::json;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};
use tokio_postgres::NoTls;

use super::{
    ENDLESS_ROWS, ENDLESS_SUM, SHOP, assert_sql_error, command, connect, error_text, rows,
    send_visits, sql_error, try_to_connect, wait_for_running_statements,
};
use crate::support::{Host, TestNode, binary_command, failed_start, ring::TIMEOUT, wait_for};

fn key(node: &TestNode, scope: &str, site: &str) -> String {
    command(node, &["key", "add", "--scope", scope, "--site", site])
        .trim()
        .to_owned()
}

fn message(kind: &[u8], body: &[u8]) -> Vec<u8> {
    [kind, &(body.len() as u32 + 4).to_be_bytes(), body].concat()
}

/// Opens an authenticated raw connection, for messages that no driver would send.
async fn connect_raw(node: &TestNode) -> TcpStream {
    let mut socket = TcpStream::connect(&node.postgres).await.unwrap();
    let startup = message(b"", b"\0\x03\0\0user\0anyone\0\0");
    let password = message(b"p", format!("{}\0", node.token().trim()).as_bytes());
    socket
        .write_all(&[startup, password].concat())
        .await
        .unwrap();
    socket
}

async fn send_raw_query(node: &TestNode, sql: &str) -> TcpStream {
    let mut socket = connect_raw(node).await;
    socket
        .write_all(&message(b"Q", format!("{sql}\0").as_bytes()))
        .await
        .unwrap();
    socket
}

/// Reads until the node closes the connection.
async fn read_until_closed(mut socket: TcpStream) -> String {
    let mut bytes = Vec::new();
    // A connection reset also counts as closed.
    drop(
        timeout(TIMEOUT, socket.read_to_end(&mut bytes))
            .await
            .unwrap(),
    );
    String::from_utf8_lossy(&bytes).into_owned()
}

#[tokio::test]
async fn sql_cannot_write_or_read_files_and_urls() {
    let node = TestNode::in_process();
    let client = connect(&node, &node.token()).await;
    let (secret, written) = (node.path("secret.csv"), node.path("written.csv"));
    fs::write(&secret, "a\n1\n").unwrap();
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/a.csv", server.local_addr().unwrap());
    for location in [secret.to_str().unwrap(), &url] {
        assert_sql_error(&client, &format!("SELECT * FROM '{location}'"), "not found").await;
        assert_sql_error(
            &client,
            &format!("SELECT * FROM read_csv('{location}')"),
            "not found",
        )
        .await;
        let external =
            format!("CREATE EXTERNAL TABLE t (a int) STORED AS TEXTFILE LOCATION '{location}'");
        assert_sql_error(&client, &external, "25006").await;
    }
    for sql in [
        &format!("COPY (SELECT 1) TO '{}'", written.display()),
        "SELECT 1 INTO copied",
        "CREATE VIEW v AS SELECT 1",
        "EXPLAIN ANALYZE DELETE FROM events",
        "DROP TABLE events",
    ] {
        assert_sql_error(&client, sql, "25006").await;
    }
    assert!(!written.exists());
    server.set_nonblocking(true).unwrap();
    server.accept().unwrap_err();
}

#[tokio::test]
async fn key_reads_only_its_own_site_until_it_is_revoked() {
    const OTHER: &str = "other.test";
    // With one partition, both sites' rows are in the same entries and objects.
    let node =
        TestNode::in_process_with(&[("RINGTAIL_PARTITIONS", "1"), super::FAST_CHECKPOINTS[0]]);
    for site in [SHOP, OTHER] {
        command(&node, &["site", "add", site]);
        send_visits(&node, &node.token(), site, site).await;
        super::report_rows(&node, &node.token(), site, "time:day", &["events"]).await;
    }
    let client = connect(&node, &key(&node, "read", SHOP)).await;
    for _stage in ["log", "archive"] {
        for table in ["events", "visits", "metrics", "sites"] {
            let sites = format!("SELECT DISTINCT site FROM {table}");
            assert_eq!(rows(&client, &sites).await, [SHOP]);
            assert_eq!(
                rows(
                    &client,
                    &format!("{sites} WHERE site IN ('{OTHER}', '{SHOP}')")
                )
                .await,
                [SHOP]
            );
            assert!(
                rows(&client, &format!("{sites} WHERE site = '{OTHER}'"))
                    .await
                    .is_empty()
            );
        }
        assert_eq!(
            rows(&client, "SELECT DISTINCT hostname FROM events").await,
            [SHOP]
        );
        assert_eq!(rows(&client, "SELECT count(*) FROM visits").await, ["24"]);
        command(&node, &["archive", "seal"]);
    }
    assert_wording(
        "sql_report_of_other_site",
        sql_error(
            &client,
            "SELECT * FROM report('other.test', 'all', 'visitors')",
        )
        .await,
    );

    let keys: serde_json::Value =
        serde_json::from_str(&command(&node, &["key", "list", "--site", SHOP, "--json"])).unwrap();
    command(
        &node,
        &["key", "revoke", keys["keys"][0]["id"].as_str().unwrap()],
    );
    let error = client
        .simple_query("SELECT * FROM sites")
        .await
        .unwrap_err();
    assert!(error_text(&error).starts_with("28P01"), "{error:?}");

    let link = node
        .admin(
            Method::POST,
            "/api/v1/sites/shop.test/links",
            json!({"name": "Investors"}),
        )
        .await;
    let link = link.to_string();
    let link: String = link[link.find("rt_link_").unwrap()..]
        .chars()
        .take_while(|character| *character != '"')
        .collect();
    for (name, secret) in [
        ("sql_with_write_key", key(&node, "write", SHOP)),
        ("sql_with_shared_link", link),
    ] {
        let error = try_to_connect(&node, &secret).await.unwrap_err();
        assert_wording(name, error_text(&error));
    }
}

#[tokio::test]
async fn statements_over_the_memory_limit_fail_without_allocating() {
    let node = TestNode::start_on(
        Host::Process,
        &[
            ("RINGTAIL_SQL_MEMORY_BYTES_MAX", "16777216"),
            ("RINGTAIL_SQL_ROWS_MAX", "1000"),
        ],
    );
    let client = connect(&node, &node.token()).await;
    let series = "FROM generate_series(1, 2000000000)";
    for sql in [
        format!("SELECT value {series} ORDER BY -value"),
        format!("SELECT count(DISTINCT value * value % 1000000007) {series}"),
        format!("SELECT value, count(*) OVER () {series}"),
        format!("SELECT cardinality(array_agg(value)) {series}"),
    ] {
        assert_sql_error(&client, &sql, "53200").await;
    }
    let doubled = |step: &str| {
        let from = |inner: String, _| format!("(SELECT {step} AS a FROM {inner} t)");
        format!(
            "SELECT a::text FROM {} t",
            (0..6).fold("(SELECT repeat('x', 9000) AS a)".to_owned(), from)
        )
    };
    let mut errors = Vec::new();
    for sql in [
        "SELECT repeat('0123456789', 1000000000)".to_owned(),
        format!("SELECT lpad('', 2000000 + value) {series}"),
        "SELECT replace(repeat('x', 30000), 'x', repeat('y', 30000))".to_owned(),
        "WITH RECURSIVE t AS (SELECT 'xx' AS a UNION ALL SELECT a || a FROM t) SELECT max(length(a)) FROM t".to_owned(),
        "SELECT string_agg(value::text, ',') FROM generate_series(1, 20000)".to_owned(),
        doubled("a || a"),
        doubled("concat(a, a)"),
        doubled("ARRAY[a, a]"),
        doubled("encode(a::bytea, 'hex')"),
        format!("SELECT '{}'", "x".repeat(40_000)),
    ] {
        let error = sql_error(&client, &sql).await;
        assert!(error.starts_with("54000"), "{sql:.200}: {error}");
        errors.push(format!("{sql:.60} => {error}"));
    }
    assert_wording("sql_long_values", errors.join("\n"));
    assert_sql_error(
        &client,
        "SELECT array_repeat(1, 2000000000)",
        "Invalid function",
    )
    .await;
    let error = sql_error(&client, "SELECT * FROM generate_series(1, 1001)").await;
    assert!(error.starts_with("54000"), "{error}");
    assert_wording("sql_too_many_rows", error);
    assert_eq!(
        rows(
            &client,
            "SELECT * FROM generate_series(1, 1000) ORDER BY 1 DESC"
        )
        .await
        .len(),
        1_000
    );
    let kibibytes: u64 = node.status_of_process("VmHWM").parse().unwrap();
    assert!(kibibytes < 1 << 20, "{kibibytes} KiB");
}

#[tokio::test]
async fn stalled_client_releases_its_resources_at_the_timeout() {
    let node = TestNode::start_on(Host::Process, &[("RINGTAIL_SQL_SECONDS_MAX", "5")]);
    let stalled = send_raw_query(&node, ENDLESS_ROWS).await;
    wait_for_running_statements(&node, 1).await;
    wait_for_running_statements(&node, 0).await;
    wait_for(async || {
        ensure!(
            node.prometheus_value("ringtail_sql_connections").await == 0,
            "the connection was not closed"
        );
        Ok(())
    })
    .await;
    assert!(
        !read_until_closed(stalled).await.contains("SELECT "),
        "the response looks complete"
    );
}

#[tokio::test]
async fn statement_ends_on_disconnect_cancel_or_timeout() {
    let node = TestNode::start_on(Host::Process, &[("RINGTAIL_SQL_SECONDS_MAX", "3600")]);
    let disconnecting = send_raw_query(&node, ENDLESS_SUM).await;
    wait_for_running_statements(&node, 1).await;
    drop(disconnecting);
    wait_for_running_statements(&node, 0).await;

    let client = connect(&node, &node.token()).await;
    let cancelling = async {
        wait_for_running_statements(&node, 1).await;
        client.cancel_token().cancel_query(NoTls).await.unwrap();
    };
    let (error, ()) = tokio::join!(sql_error(&client, ENDLESS_SUM), cancelling);
    assert!(error.starts_with("57014"), "{error}");
    assert_wording("sql_cancelled", &error);
    wait_for_running_statements(&node, 0).await;

    rows(&client, "SET statement_timeout = '100ms'").await;
    let error = client.simple_query(ENDLESS_SUM).await.unwrap_err();
    assert!(error_text(&error).contains("within 100ms"), "{error:?}");
    wait_for_running_statements(&node, 0).await;
}

#[tokio::test]
async fn cancel_request_at_another_node_reaches_the_statement() {
    let node = TestNode::start_on(Host::Process, &[("RINGTAIL_SQL_SECONDS_MAX", "30")]);
    let other = node.start_joining();
    let client = connect(&node, &node.token()).await;
    let cancelling = async {
        wait_for_running_statements(&node, 1).await;
        let socket = TcpStream::connect(&other.postgres).await.unwrap();
        client
            .cancel_token()
            .cancel_query_raw(socket, NoTls)
            .await
            .unwrap();
    };
    let (error, ()) = tokio::join!(sql_error(&client, ENDLESS_SUM), cancelling);
    assert!(error.starts_with("57014"), "{error}");
    assert_wording("sql_cancelled", &error);
}

#[tokio::test]
#[ignore = "slow: keeps all processors busy"]
async fn huge_joins_do_not_block_others_and_end_with_their_clients() {
    let node = TestNode::start_on(
        Host::Process,
        &[
            ("RINGTAIL_SQL_SECONDS_MAX", "3600"),
            ("RINGTAIL_THREADS", "1"),
        ],
    );
    let client = connect(&node, &node.token()).await;
    let side = "(SELECT value % 2 AS half, value FROM generate_series(1, 300000))";
    let conditions = [
        "a.half = b.half",
        "a.half = b.half AND a.value + b.value < 0",
        "a.value + b.value < 0",
        "true",
    ];
    let joins = conditions.map(|condition| {
        format!("SELECT max(a.value + b.value) FROM {side} a JOIN {side} b ON {condition}")
    });
    // Nullable values use a different kind of join.
    let nullable = format!("SELECT nullif(half, 7) AS half FROM {side} s");
    let not_in = format!("SELECT count(*) FROM ({nullable}) a WHERE half NOT IN ({nullable})");
    for sql in joins.into_iter().chain([not_in]) {
        rows(&client, "SET statement_timeout = '2s'").await;
        let error = timeout(TIMEOUT, client.simple_query(&sql))
            .await
            .unwrap()
            .unwrap_err();
        assert!(error_text(&error).contains("within 2s"), "{sql}: {error:?}");

        rows(&client, "RESET ALL").await;
        wait_for_running_statements(&node, 0).await;
        let disconnecting = send_raw_query(&node, &sql).await;
        wait_for_running_statements(&node, 1).await;
        assert_eq!(
            timeout(TIMEOUT, rows(&client, "SELECT 1")).await.unwrap(),
            ["1"]
        );
        drop(disconnecting);
        wait_for_running_statements(&node, 0).await;
    }
}

#[tokio::test]
async fn interruptible_join_keeps_null_semantics() {
    let node = TestNode::in_process();
    let client = connect(&node, &node.token()).await;
    for (others, expected) in [("(2), (5)", "1"), ("(2), (NULL)", "0")] {
        let sql = format!(
            "SELECT count(*) FROM (VALUES (1), (2), (NULL)) a(n) WHERE n NOT IN (SELECT m FROM (VALUES {others}) b(m))"
        );
        assert_eq!(rows(&client, &sql).await, [expected]);
    }
}

#[tokio::test]
async fn prepared_statements_are_limited_to_a_thousand() {
    let node = TestNode::in_process();
    let (mut reading, mut writing) = connect_raw(&node).await.into_split();
    let parse = |name: &str| message(b"P", format!("{name}\0SELECT 1\0\0\0").as_bytes());
    let sync = || message(b"S", b"");
    let mut sent: Vec<u8> = (0..10_000)
        .flat_map(|number| [parse(&format!("s{number}")), sync()].concat())
        .collect();
    sent.extend([message(b"Q", b"DEALLOCATE s0\0"), parse("again"), sync()].concat());
    let counting = async {
        let (mut kept, mut rejected, mut ready) = (0, 0, 0);
        while ready < 10_003 {
            let kind = reading.read_u8().await.unwrap();
            let mut body = vec![0; reading.read_u32().await.unwrap() as usize - 4];
            reading.read_exact(&mut body).await.unwrap();
            kept += u32::from(kind == b'1');
            ready += u32::from(kind == b'Z');
            rejected += u32::from(String::from_utf8_lossy(&body).contains("1000 prepared"));
        }
        (kept, rejected)
    };
    let (written, counted) = tokio::join!(writing.write_all(&sent), counting);
    written.unwrap();
    assert_eq!(counted, (1_001, 9_000));
}

#[tokio::test]
async fn cursors_connections_and_messages_are_bounded() {
    let node = TestNode::start();
    let key = node.token();
    let client = connect(&node, &key).await;
    // Cursors end with their transaction and release their slots.
    for number in 0..10 {
        let first = format!(
            "BEGIN; DECLARE t{number} CURSOR FOR SELECT * FROM generate_series(7, 1000000); FETCH t{number}; COMMIT"
        );
        assert_eq!(rows(&client, &first).await, ["7"]);
    }
    wait_for_running_statements(&node, 0).await;
    for number in 0..8 {
        rows(
            &client,
            &format!("DECLARE c{number} CURSOR WITH HOLD FOR SELECT {number}"),
        )
        .await;
    }
    assert_wording(
        "sql_too_many_cursors",
        sql_error(&client, "DECLARE more CURSOR FOR SELECT 1").await,
    );
    assert_eq!(rows(&client, "FETCH ALL FROM c7").await, ["7"]);

    for (bytes, expected_text) in [
        (&b"Q\x7f\xff\xff\xff"[..], "262144"),
        (b"!\0\0\0\x04", "08P01"),
    ] {
        let mut socket = connect_raw(&node).await;
        socket.write_all(bytes).await.unwrap();
        assert!(
            read_until_closed(socket).await.contains(expected_text),
            "{expected_text}"
        );
    }
    let mut browser = TcpStream::connect(&node.postgres).await.unwrap();
    browser.write_all(b"GET / HTTP/1.1\r\n\r\n").await.unwrap();
    assert!(read_until_closed(browser).await.contains("FATAL"));

    let mut open = Vec::new();
    let error = loop {
        match try_to_connect(&node, &key).await {
            Ok(client) => open.push(client),
            Err(error) => break error_text(&error),
        }
        assert!(open.len() < 64);
    };
    assert_wording("sql_connections_of_key", &error);
}

#[tokio::test]
async fn wrong_passwords_do_not_lock_out_a_key_from_the_same_address() {
    let node = TestNode::start();
    for guess in 0..30 {
        let error = error_text(
            &try_to_connect(&node, &format!("guess-{guess}"))
                .await
                .unwrap_err(),
        );
        assert!(error.starts_with("28P01"), "{guess}: {error}");
    }
    let client = connect(&node, &node.token()).await;
    assert_eq!(rows(&client, "SELECT 1").await, ["1"]);
    assert_eq!(
        node.prometheus_value("ringtail_sql_errors_total{kind=\"unauthenticated\"}")
            .await,
        30
    );
}

#[tokio::test]
async fn busy_default_port_is_tolerated_but_a_busy_configured_port_is_not() {
    // If this bind fails, a real Postgres has the port.
    let _usual = TcpListener::bind("127.0.0.1:5432");
    let (data, log) = (
        tempfile::tempdir().unwrap(),
        tempfile::NamedTempFile::new().unwrap(),
    );
    let mut serve = binary_command();
    let any = ["--http", "--grpc", "--peer"].map(|flag| [flag, "127.0.0.1:0"]);
    serve
        .arg("serve")
        .args(any.concat())
        .arg("--data-dir")
        .arg(data.path());
    serve.stderr(log.reopen().unwrap());
    let node = TestNode::run(serve, data);
    assert_eq!(node.postgres, "");
    let printed = fs::read_to_string(log.path()).unwrap();
    assert_eq!(
        printed.matches("postgres address is in use").count(),
        1,
        "{printed}"
    );
    command(&node, &["site", "add", SHOP]);

    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let printed = failed_start(&["--postgres", &taken.local_addr().unwrap().to_string()]);
    assert!(printed.contains("postgres address 127.0.0.1"), "{printed}");
}
