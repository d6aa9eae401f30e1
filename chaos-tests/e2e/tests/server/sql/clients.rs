//! Tests with real drivers, and with the queries that BI tools send when they connect and list tables.

use std::{path::Path, process::Command};

use ringtail_testkit::{
    require,
    tools::{JAVAC, MAVEN, PSQL, PYTHON},
};
use serde_json::{Value, json};

use super::{SAMPLE, connect, report_rows, rows};
use crate::{support::TestNode, tls::issue};

const SCRIPT_DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/server/sql");
const TOOLS: &str = env!("CARGO_TARGET_TMPDIR");
const PGJDBC: &str = "42.7.7";
const ARROW_JDBC: &str = "18.3.0";
const TIMEZONE_COMMENT: &str = "The time zone that defines the site's days.";
const TABLES: [&str; 6] = ["events", "items", "metrics", "orders", "sites", "visits"];

/// Runs a client against the node and returns its stdout.
fn run(node: &TestNode, client: &mut Command) -> String {
    let (host, port) = node.postgres.split_once(':').unwrap();
    let key = node.token();
    let environment = [
        ("PGHOST", host),
        ("PGPORT", port),
        ("PGPASSWORD", key.trim()),
        ("RINGTAIL_GRPC", &node.grpc),
    ];
    let output = client.envs(environment).output().unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap()
}

fn python(node: &TestNode, client: &str) -> Value {
    let mut python = Command::new(require(PYTHON));
    python.args([
        "-B",
        &format!("{SCRIPT_DIRECTORY}/clients.py"),
        &format!("{TOOLS}/sql-clients"),
        client,
    ]);
    serde_json::from_str(&run(node, &mut python)).unwrap()
}

/// Returns the results that every client must see: a series, a count and the first sale.
pub(super) async fn expectations(node: &TestNode) -> Value {
    let client = connect(node, &node.token()).await;
    let days = report_rows(node, &node.token(), SAMPLE, "time:day", &["visitors"]).await;
    let series = days[1..].iter().map(|row| {
        let (day, visitors) = row.split_once(' ').unwrap();
        json!([day, visitors.parse::<u64>().unwrap()])
    });
    let events = node
        .metrics(json!({"site_id": SAMPLE, "date_range": "all", "metrics": ["events"]}))
        .await;
    let sold = rows(
        &client,
        "SELECT extract(epoch FROM min(time)) FROM events WHERE name = 'Purchase'",
    )
    .await;
    let sale = json!([sold[0].parse::<f64>().unwrap(), 12.5, "pro", "/thanks"]);
    json!({"series": series.collect::<Value>(), "events": events[0], "sale": sale})
}

pub(super) fn psycopg_sqlalchemy_and_adbc_see_the_numbers(node: &TestNode, mut expected: Value) {
    assert_eq!(python(node, "psycopg"), expected);
    assert_eq!(
        python(node, "pgcli"),
        json!({"tables": TABLES, "lower": "text"})
    );
    expected["tables"] = json!(TABLES);
    assert_eq!(python(node, "adbc"), expected);
    let sites = json!([
        ["site", "TEXT"],
        ["id", "BIGINT"],
        ["timezone", "TEXT"],
        ["created", "TIMESTAMP"],
        ["is_paused", "BOOLEAN"]
    ]);
    assert_eq!(
        python(node, "sqlalchemy"),
        json!({"tables": TABLES, "sites": sites, "series": expected["series"]})
    );
}

/// The Java clients are source files, so they need the launcher that comes with the compiler.
fn java() -> Command {
    Command::new(require(JAVAC).with_file_name("java"))
}

/// Returns the path of a library from Maven Central, which is downloaded on first use.
fn jar(group: &str, artifact: &str, version: &str) -> String {
    let jar = format!("{TOOLS}/{artifact}-{version}.jar");
    if !Path::new(&jar).exists() {
        let fetched = Command::new(require(MAVEN))
            .args([
                "--quiet",
                "--batch-mode",
                "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy",
            ])
            .arg(format!("-Dartifact={group}:{artifact}:{version}"))
            .arg(format!("-DoutputDirectory={TOOLS}"))
            .output();
        assert!(fetched.as_ref().unwrap().status.success(), "{fetched:?}");
    }
    jar
}

pub(super) fn arrow_jdbc_driver_reads_all_metadata(node: &TestNode) {
    let mut java = java();
    java.args([
        "-XX:TieredStopAtLevel=1",
        "--add-opens=java.base/java.nio=ALL-UNNAMED",
        "-cp",
        &jar("org.apache.arrow", "flight-sql-jdbc-driver", ARROW_JDBC),
        &format!("{SCRIPT_DIRECTORY}/FlightJdbc.java"),
    ]);
    assert_eq!(run(node, &mut java).trim(), TIMEZONE_COMMENT);
}

pub(super) fn pgjdbc_lists_the_tables_and_sees_the_numbers(node: &TestNode, mut expected: Value) {
    let jar = jar("org.postgresql", "postgresql", PGJDBC);
    expected["comment"] = json!([[TIMEZONE_COMMENT]]);
    expected["tables"] = json!(TABLES.map(|table| [table]));
    expected["sites"] = json!([
        ["site", "text"],
        ["id", "int8"],
        ["timezone", "text"],
        ["created", "timestamptz"],
        ["is_paused", "bool"]
    ]);
    let mut java = java();
    java.args([
        "-XX:TieredStopAtLevel=1",
        "-Duser.timezone=Europe/Berlin",
        "-cp",
        &jar,
        &format!("{SCRIPT_DIRECTORY}/Jdbc.java"),
    ]);
    assert_eq!(
        serde_json::from_str::<Value>(&run(node, &mut java)).unwrap(),
        expected
    );
}

#[test]
fn psql_describes_tables_over_tls() {
    let folder = tempfile::tempdir().unwrap();
    let [certificate, key] = ["chain.pem", "key.pem"].map(|name| folder.path().join(name));
    issue(&certificate, &key);
    let [certificate, key] = [&certificate, &key].map(|path| path.to_str().unwrap());
    let node = TestNode::start_in(
        tempfile::tempdir().unwrap(),
        &["--tls-cert", certificate, "--tls-key", key],
    );
    let psql = |commands: &[&str]| {
        let mut psql = Command::new(require(PSQL));
        psql.args([
            "-XAt",
            "-v",
            "ON_ERROR_STOP=1",
            &format!("dbname=ringtail options='-c timezone=Asia/Tokyo' sslmode=verify-full sslrootcert={certificate}"),
        ]);
        run(
            &node,
            psql.args(commands.iter().flat_map(|command| ["-c", command])),
        )
    };
    assert!(psql(&["\\conninfo"]).contains("TLSv1.3"));
    for (command, expected) in [
        ("\\d+ sites", "timezone|text"),
        ("\\d+ sites", TIMEZONE_COMMENT),
        ("\\d events", "revenue|numeric(19,6)"),
        ("\\dt+", "public|visits|table"),
        ("\\dp", "public|events|table"),
        ("\\l+", "ringtail|"),
        ("\\dn+", "public|"),
    ] {
        let printed = psql(&["\\du", command]);
        assert!(printed.contains(expected), "{command}: {printed}");
    }
    let listed = psql(&["\\dt"]);
    assert_eq!(
        listed
            .lines()
            .map(|line| line.split('|').nth(1).unwrap())
            .collect::<Vec<_>>(),
        TABLES
    );
    assert!(psql(&["\\d events"]).contains("time|timestamp with time zone||not null|"));
    assert!(psql(&["\\l", "\\dn"]).contains("ringtail|"));
    assert_eq!(
        psql(&["SELECT count(*) FROM events", "SHOW timezone"]),
        "0\nAsia/Tokyo\n"
    );
}

/// Catalog queries as each tool sends them, with one expected row, or `None` for an empty result.
const CATALOG: [(&str, &str, Option<&str>); 21] = [
    (
        "Grafana",
        "SELECT current_setting('server_version_num')::int / 100 AS version",
        Some("1600"),
    ),
    (
        "Grafana",
        "SELECT extversion FROM pg_extension WHERE extname = 'timescaledb'",
        None,
    ),
    (
        "Grafana",
        "SELECT CASE WHEN quote_ident(table_schema) IN (SELECT CASE WHEN trim(s[i]) = '\"$user\"' THEN user ELSE trim(s[i]) END \
         FROM generate_series(array_lower(string_to_array(current_setting('search_path'),','),1), \
         array_upper(string_to_array(current_setting('search_path'),','),1)) as i, string_to_array(current_setting('search_path'),',') s) \
         THEN quote_ident(table_name) ELSE quote_ident(table_schema) || '.' || quote_ident(table_name) END AS \"table\" \
         FROM information_schema.tables WHERE quote_ident(table_schema) NOT IN ('information_schema', 'pg_catalog')",
        Some("metrics"),
    ),
    (
        "Grafana",
        "SELECT quote_ident(column_name), data_type FROM information_schema.columns WHERE CASE WHEN array_length(parse_ident('visits'),1) = 2 \
         THEN quote_ident(table_schema) = (parse_ident('visits'))[1] ELSE quote_ident(table_name) = 'visits' AND quote_ident(table_schema) IN \
         (SELECT CASE WHEN trim(s[i]) = '\"$user\"' THEN user ELSE trim(s[i]) END \
         FROM generate_series(array_lower(string_to_array(current_setting('search_path'),','),1), \
         array_upper(string_to_array(current_setting('search_path'),','),1)) as i, string_to_array(current_setting('search_path'),',') s) END",
        Some("is_bounce boolean"),
    ),
    (
        "Grafana",
        "SELECT quote_ident(column_name) AS \"column\", data_type AS \"type\" FROM information_schema.columns \
         WHERE array_length(parse_ident('public.metrics'), 1) = 2 AND quote_ident(table_name) = (parse_ident('public.metrics'))[2]",
        Some("visitors bigint"),
    ),
    (
        "Metabase",
        "SET extra_float_digits = 3; SHOW TRANSACTION ISOLATION LEVEL",
        Some("read committed"),
    ),
    (
        "Metabase",
        "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; show timezone",
        Some("UTC"),
    ),
    (
        "Metabase",
        "SELECT t.name, pg_catalog.has_any_column_privilege(current_user, '\"' || replace(t.name, '\"', '\"\"') || '\"', 'select') \
         FROM (SELECT schemaname, tablename AS name FROM pg_catalog.pg_tables UNION SELECT schemaname, viewname FROM pg_catalog.pg_views \
         UNION SELECT schemaname, matviewname FROM pg_catalog.pg_matviews) t \
         WHERE t.schemaname !~ '^pg_' AND pg_catalog.has_schema_privilege(current_user, t.schemaname, 'usage')",
        Some("visits t"),
    ),
    (
        "Metabase",
        "SELECT n.nspname, c.relname, d.description, s.n_live_tup FROM pg_catalog.pg_class c \
         JOIN pg_catalog.pg_namespace n ON c.relnamespace = n.oid LEFT JOIN pg_catalog.pg_description d \
         ON c.oid = d.objoid AND d.objsubid = '0' AND d.classoid = 'pg_class'::regclass \
         LEFT JOIN pg_stat_user_tables s ON c.relname = s.relname WHERE n.nspname !~ '^pg_' AND c.relkind IN ('r', 'v')",
        Some("public events NULL NULL"),
    ),
    (
        "Metabase",
        "SELECT c.column_name, FORMAT('%s', c.udt_name), c.ordinal_position - 1, pk.column_name IS NOT NULL AS \"pk?\", \
         COL_DESCRIPTION(CAST(CAST(FORMAT('%I.%I', c.table_schema, c.table_name) AS REGCLASS) AS OID), c.ordinal_position), \
         column_default LIKE '%nextval(%' OR is_identity <> 'NO' FROM information_schema.columns c LEFT JOIN \
         (SELECT tc.table_name, kc.column_name FROM information_schema.table_constraints tc JOIN information_schema.key_column_usage kc \
         ON tc.constraint_name = kc.constraint_name WHERE tc.constraint_type = 'PRIMARY KEY') pk \
         ON c.table_name = pk.table_name AND c.column_name = pk.column_name WHERE c.udt_schema IN ('public', 'pg_catalog')",
        Some("revenue numeric 7 f The amount of the event. Sum it per currency. NULL"),
    ),
    (
        "Metabase",
        "SELECT t.relname AS \"fk-table-name\", a.attname AS \"fk-column-name\" FROM pg_constraint c JOIN pg_class t ON c.conrelid = t.oid \
         JOIN pg_attribute a ON c.conrelid = a.attrelid WHERE c.contype = 'f'::char AND a.attnum = ANY(c.conkey)",
        None,
    ),
    (
        "DBeaver",
        "SELECT current_schema(), session_user",
        Some("public ringtail"),
    ),
    (
        "DBeaver",
        "SELECT setting FROM pg_catalog.pg_settings WHERE name = 'standard_conforming_strings'",
        Some("on"),
    ),
    (
        "DBeaver",
        "SELECT c.relname, c.relkind, d.description FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_description d ON d.objoid = c.oid \
         AND d.objsubid = 0 AND d.classoid = 'pg_class'::regclass WHERE c.relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'public')",
        Some("sites r NULL"),
    ),
    (
        "DBeaver",
        "SELECT c.relname, a.attname, pg_catalog.format_type(a.atttypid, a.atttypmod), d.description FROM pg_catalog.pg_attribute a \
         JOIN pg_catalog.pg_class c ON a.attrelid = c.oid LEFT JOIN pg_catalog.pg_attrdef ad ON a.attrelid = ad.adrelid AND a.attnum = ad.adnum \
         LEFT JOIN pg_catalog.pg_description d ON c.oid = d.objoid AND a.attnum = d.objsubid WHERE NOT a.attisdropped AND c.relname = 'metrics'",
        Some("metrics day date The date in the site's time zone."),
    ),
    (
        "ADBC",
        "SELECT typname FROM pg_catalog.pg_type WHERE (typreceive != 0 OR typsend != 0) AND typtype != 'r'",
        Some("int8"),
    ),
    ("asyncpg", "SELECT pg_advisory_unlock_all()", Some("")),
    (
        "ibis",
        "SELECT nspname FROM pg_namespace WHERE oid = pg_my_temp_schema()",
        None,
    ),
    (
        "ibis",
        "SELECT a.attname, CASE WHEN EXISTS(SELECT 1 FROM pg_catalog.pg_type t JOIN pg_catalog.pg_enum e ON e.enumtypid = t.oid \
         AND t.oid = a.atttypid) THEN 'enum' ELSE pg_catalog.format_type(a.atttypid, a.atttypmod) END \
         FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_class c ON a.attrelid = c.oid WHERE c.relname = 'sites'",
        Some("id bigint"),
    ),
    (
        "psqlODBC",
        "SELECT a.relname, b.relname FROM ((pg_catalog.pg_index i JOIN pg_catalog.pg_class a ON a.oid = i.indrelid) \
         JOIN pg_catalog.pg_class b ON b.oid = i.indexrelid) WHERE i.indkey[0] = 1",
        None,
    ),
    (
        "Tableau",
        "SELECT \"SUBCOL\" AS \"COL\" FROM (SELECT 1 AS \"SUBCOL\") \"SUBQUERY\" GROUP BY 1",
        Some("1"),
    ),
];

pub(super) async fn catalog_supports_the_queries_of_bi_tools(node: &TestNode) {
    let client = connect(node, &node.token()).await;
    for (tool, sql, expected) in CATALOG {
        let found = rows(&client, sql).await;
        let is_right = expected.map_or(found.is_empty(), |row| found.iter().any(|it| it == row));
        assert!(is_right, "{tool}: {sql}: {found:?}");
    }
}

pub(super) async fn catalog_has_the_comments_of_columns(node: &TestNode) {
    let client = connect(node, &node.token()).await;
    for sql in [
        "SELECT col_description('sites'::regclass, 3)",
        "SELECT col_description(CAST('public.sites' AS regclass)::oid, 3)",
        "SELECT description FROM pg_description WHERE objoid = 'sites'::regclass AND objsubid = 3 \
         AND classoid = 'pg_class'::regclass",
    ] {
        assert_eq!(rows(&client, sql).await, [TIMEZONE_COMMENT], "{sql}");
    }
    let absent = "SELECT col_description('sites'::regclass, 99), col_description(1, 1)";
    assert_eq!(rows(&client, absent).await, ["NULL NULL"]);
}
