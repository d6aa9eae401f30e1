//! Checks of the Postgres protocol: parameter types, `COPY`, settings and error codes.

use futures::TryStreamExt as _;
use tokio_postgres::{
    Client,
    binary_copy::BinaryCopyOutStream,
    types::{ToSql, Type},
};

use super::{SHOP, assert_sql_error, connect, rows};
use crate::support::TestNode;

pub(super) async fn parameters_take_the_type_of_their_position(node: &TestNode) {
    let client = connect(node, &node.token()).await;
    let numbers = "FROM generate_series(1, 9) AS t(n)";
    let cases: [(String, &(dyn ToSql + Sync), i64); 8] = [
        (
            format!("SELECT count(*) FROM (SELECT n {numbers} LIMIT $1) t"),
            &4_i64,
            4,
        ),
        (
            format!("SELECT n {numbers} ORDER BY n LIMIT 1 OFFSET $1"),
            &6_i64,
            7,
        ),
        (
            format!("SELECT count(*) {numbers} WHERE n = ANY($1)"),
            &vec![2_i64, 3, 40],
            2,
        ),
        (
            format!("SELECT count(*) {numbers} WHERE n <> ALL($1::int[])"),
            &vec![2, 3],
            7,
        ),
        (
            format!("SELECT count(*) {numbers} WHERE n > 9 - CAST($1 AS smallint)"),
            &2_i16,
            2,
        ),
        (
            "SELECT count(*) FROM sites WHERE site = ANY($1)".to_owned(),
            &vec![SHOP, "it's"],
            1,
        ),
        (
            "SELECT count(*) FROM sites WHERE site = ANY($1)".to_owned(),
            &Vec::<&str>::new(),
            0,
        ),
        (
            "SELECT count(*) FROM sites WHERE created > now() - $1 * interval '1 day'".to_owned(),
            &0.5,
            2,
        ),
    ];
    for (sql, value, expected) in cases {
        let row = client.query_one(&sql, &[value]).await;
        let row = row.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
        assert_eq!(row.get::<_, i64>(0), expected, "{sql}");
    }
    let error = client.prepare("SELEC 1").await.unwrap_err();
    assert_eq!(error.code().unwrap().code(), "42601");
}

async fn copied(client: &Client, sql: &str) -> String {
    let chunks = client.copy_out(sql).await;
    let chunks = chunks.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
    let chunks: Vec<bytes::Bytes> = chunks.try_collect().await.unwrap();
    String::from_utf8(chunks.concat()).unwrap()
}

pub(super) async fn copy_writes_each_format(node: &TestNode) {
    let client = connect(node, &node.token()).await;
    let query =
        "(SELECT * FROM (VALUES (1, 'a,\"b\"\tc\\'), (2, ''), (3, NULL)) t(n, s) ORDER BY n)";
    for (options, expected) in [
        ("", "1\ta,\"b\"\\tc\\\\\n2\t\n3\t\\N\n"),
        (
            "WITH CSV HEADER",
            "n,s\n1,\"a,\"\"b\"\"\tc\\\"\n2,\"\"\n3,\n",
        ),
        (
            "(FORMAT text, DELIMITER ',', NULL E'no\\156e')",
            "1,a\\,\"b\"\\tc\\\\\n2,\n3,none\n",
        ),
    ] {
        let sql = format!("COPY {query} TO STDOUT {options}");
        assert_eq!(copied(&client, &sql).await, expected, "{options}");
    }
    let table = copied(&client, "COPY public.sites (site, is_paused) TO STDOUT CSV").await;
    assert!(table.lines().any(|line| line == "shop.test,f"), "{table}");
    for (limit, expected) in [(3, vec![1, 2, 3]), (0, Vec::new())] {
        let sql = format!(
            "COPY (SELECT * FROM generate_series(1, 9) LIMIT {limit}) TO STDOUT (FORMAT binary)"
        );
        let binary = BinaryCopyOutStream::new(client.copy_out(&sql).await.unwrap(), &[Type::INT8]);
        let numbers: Vec<i64> = binary
            .map_ok(|row| row.get::<i64>(0))
            .try_collect()
            .await
            .unwrap();
        assert_eq!(numbers, expected);
    }
    let sql = "COPY (SELECT interval '1 month 2 days 3 seconds', NULL::interval) TO STDOUT BINARY";
    let chunks: Vec<bytes::Bytes> = client
        .copy_out(sql)
        .await
        .unwrap()
        .try_collect()
        .await
        .unwrap();
    let row = "0002 00000010 00000000002dc6c0 00000002 00000001 ffffffff ffff";
    assert_eq!(hex::encode(&chunks.concat()[19..]), row.replace(' ', ""));
    for (sql, expected) in [
        ("COPY sites TO STDOUT (FORCE_QUOTE *)", "0A000"),
        (
            "COPY sites TO STDOUT DELIMITER 'ab'",
            "one punctuation character",
        ),
        ("COPY (DELETE FROM sites) TO STDOUT", "25006"),
        ("COPY sites TO 'stdout'", "25006"),
    ] {
        assert_sql_error(&client, sql, expected).await;
    }
}

pub(super) async fn settings_and_errors_behave_as_in_postgres(node: &TestNode) {
    let client = connect(node, &node.token()).await;
    for (sql, expected) in [
        (
            "SET TIME ZONE 'america/lima'; SHOW timezone",
            "America/Lima",
        ),
        (
            "BEGIN; SET TIME ZONE 'Asia/Dubai'; ROLLBACK; SHOW timezone",
            "America/Lima",
        ),
        (
            "BEGIN; SET TIME ZONE 'Asia/Dubai'; COMMIT; SHOW timezone",
            "Asia/Dubai",
        ),
        (
            "SELECT set_config('TimeZone', 'europe/oslo', false)",
            "Europe/Oslo",
        ),
        (
            "SELECT current_setting('TimeZone'), current_schema",
            "Europe/Oslo public",
        ),
        (
            "SELECT timestamp '2026-02-03 04:05' - timestamp '2026-02-01 00:00', NULL::interval, '-inf'::float8",
            "2 days 04:05:00 NULL -Infinity",
        ),
        (
            "SET TIME ZONE '+03:00'; SELECT extract(hour FROM timestamptz '2026-01-01 12:00:00Z')",
            "9",
        ),
    ] {
        assert_eq!(rows(&client, sql).await, [expected], "{sql}");
    }
    assert!(
        rows(&client, "SHOW ALL")
            .await
            .contains(&"server_encoding UTF8 ".to_owned())
    );
    for (sql, code) in [
        ("SELECT id / 0 FROM sites", "22012"),
        ("SELECT site::int FROM sites", "22P02"),
        ("SELECT (id + 70000)::smallint FROM sites", "22003"),
        ("SELECT colour FROM sites", "42703"),
        ("SELECT * FROM orders", "42P01"),
        ("SELECT no_such_function(1)", "42883"),
        ("SELECT site, count(*) FROM sites", "42803"),
        ("PREPARE one AS SELECT 1", "0A000"),
    ] {
        assert_sql_error(&client, sql, code).await;
    }
}
