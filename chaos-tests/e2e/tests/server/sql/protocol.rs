//! Checks of the Postgres protocol: parameter types, `COPY`, settings and error codes.

use std::error::Error;

use bytes::BytesMut;
use futures::TryStreamExt as _;
use ringtail_testkit::assert_wording;
use tokio_postgres::{
    Client,
    binary_copy::BinaryCopyOutStream,
    types::{Format, FromSql, IsNull, ToSql, Type, to_sql_checked},
};

use super::{SHOP, assert_sql_error, connect, rows, sql_error};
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

/// A text-format parameter, so that the test needs no decimal type.
#[derive(Debug)]
struct Text(&'static str);

impl ToSql for Text {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn Error + Sync + Send>> {
        out.extend_from_slice(self.0.as_bytes());
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    fn encode_format(&self, _: &Type) -> Format {
        Format::Text
    }

    to_sql_checked!();
}

/// The number of decimals of a `numeric`.
struct Scale(u8);

impl FromSql<'_> for Scale {
    fn from_sql(_: &Type, raw: &[u8]) -> Result<Self, Box<dyn Error + Sync + Send>> {
        Ok(Self(raw[7]))
    }

    fn accepts(kind: &Type) -> bool {
        *kind == Type::NUMERIC
    }
}

pub(super) async fn numeric_parameters_keep_their_decimals(node: &TestNode) {
    let client = connect(node, &node.token()).await;
    for (sql, expected) in [
        ("SELECT $1::numeric::text", "-7.00000000000123"),
        ("SELECT CAST($1 AS decimal)::text", "-7.00000000000123"),
        ("SELECT $1::numeric(4, 2)::text", "-7.00"),
    ] {
        let row = client.query_one(sql, &[&Text("-7.00000000000123")]).await;
        assert_eq!(row.unwrap().get::<_, &str>(0), expected, "{sql}");
    }
    // The result is described before the scale of the parameter is known.
    let row = client
        .query_one("SELECT $1::numeric", &[&Text("0.000000000005")])
        .await
        .unwrap();
    assert_eq!(row.get::<_, Scale>(0).0, 12);
}

pub(super) async fn prepare_and_execute_work_as_statements(node: &TestNode) {
    let client = connect(node, &node.token()).await;
    for (sql, expected) in [
        ("PREPARE plain AS SELECT 6 * 7; EXECUTE plain", "42"),
        (
            "PREPARE \"Mixed\" (int, text) AS SELECT $1 * 2, $2 || '!'; EXECUTE \"Mixed\" (1 + 2, 'a,''b)')",
            "6 a,'b)!",
        ),
        ("EXECUTE \"Mixed\" (2.6, 5)", "6 5!"),
        ("EXECUTE \"Mixed\" ('4', NULL)", "8 NULL"),
        (
            "PREPARE exact (numeric) AS SELECT $1; EXECUTE exact (-0.000000000001)",
            "-0.000000000001",
        ),
        (
            "PREPARE listed AS SELECT site FROM sites WHERE site = ANY($1) LIMIT $2; EXECUTE listed (ARRAY['a', 'shop.test'], 5)",
            SHOP,
        ),
        ("EXECUTE listed ('{a,shop.test}', 1)", SHOP),
        (
            "PREPARE cut AS SELECT date_trunc($1, timestamp '2026-05-17 10:00')::date; EXECUTE cut ('month')",
            "2026-05-01",
        ),
        (
            "DEALLOCATE PREPARE plain; PREPARE plain AS SELECT 1; EXECUTE plain",
            "1",
        ),
    ] {
        assert_eq!(rows(&client, sql).await, [expected], "{sql}");
    }
    // Drivers may send both statements through the extended protocol.
    client
        .execute("PREPARE next (bigint) AS SELECT $1 + 1", &[])
        .await
        .unwrap();
    let row = client.query_one("EXECUTE next (8)", &[]).await.unwrap();
    assert_eq!(row.get::<_, i64>(0), 9);
    for (sql, code) in [
        ("PREPARE plain AS SELECT 2", "42P05"),
        ("PREPARE broken AS SELECT * FROM missing", "42P01"),
        ("EXECUTE broken", "26000"),
        ("EXECUTE next", "42601"),
        ("EXECUTE next (1, 2)", "42601"),
        ("EXECUTE next (1,)", "42601"),
        ("EXECUTE next (1) LIMIT 1", "42601"),
        ("EXECUTE next ('many')", "22P02"),
        ("PREPARE again AS EXECUTE again", "42601"),
        ("PREPARE typed (point) AS SELECT $1", "0A000"),
        ("PREPARE erase AS DELETE FROM events", "25006"),
        ("DEALLOCATE ALL; EXECUTE plain", "26000"),
    ] {
        assert_sql_error(&client, sql, code).await;
    }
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
        ("COPY (DELETE FROM sites) TO STDOUT", "25006"),
        ("COPY sites TO 'stdout'", "25006"),
    ] {
        assert_sql_error(&client, sql, expected).await;
    }
    let error = sql_error(&client, "COPY sites TO STDOUT DELIMITER 'ab'").await;
    assert_wording("sql_long_delimiter", error);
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
        (
            "SET TIME ZONE 'GMT+3:30'; SELECT timestamptz '2026-01-01 12:00:00Z'::text",
            "2026-01-01 08:30:00-03:30",
        ),
        ("SET TIME ZONE 5.75; SHOW timezone", "<+05:45>-05:45"),
        (
            "SELECT count(*) FROM events WHERE time::timestamp <> time AT TIME ZONE 'Asia/Kathmandu' AND site = 'shop.test'",
            "0",
        ),
        (
            "SELECT count(*) FROM events JOIN sites USING (site) WHERE (time AT TIME ZONE timezone)::date <> day",
            "0",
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
        ("SELECT * FROM missing", "42P01"),
        ("SELECT no_such_function(1)", "42883"),
        ("SELECT site, count(*) FROM sites", "42803"),
        ("SET TIME ZONE '+05:75'", "invalid value"),
    ] {
        assert_sql_error(&client, sql, code).await;
    }
}
