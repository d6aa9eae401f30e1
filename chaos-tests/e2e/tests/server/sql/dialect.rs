//! Tests that statements have the same semantics as in Postgres.

use ringtail_testkit::assert_wording;

use super::{SAMPLE, assert_sql_error, connect, report_rows, rows, sql_error};
use crate::support::TestNode;

/// The first instant falls on a different day in New York than in UTC. The second is in daylight saving time.
const ROWS: &str = "(VALUES (timestamptz '2026-03-08 03:07:58Z', date '2026-03-08', '/blog/a', 3::bigint, 17.0::float8), \
    (timestamptz '2026-07-01 22:59:01Z', date '2026-07-01', '/', 8::bigint, 5.0::float8)) AS t(time, day, page, events, duration)";

pub(super) async fn chart_expressions_have_the_same_values_as_in_postgres(node: &TestNode) {
    let client = connect(node, &node.token()).await;
    rows(&client, "SET TIME ZONE 'America/New_York'").await;
    let lines = include_str!("dialect.txt").lines();
    for line in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (expression, expected) = line.split_once(" => ").unwrap();
        let sql = format!("SELECT {expression} AS x FROM {ROWS} ORDER BY events");
        let values = rows(&client, &sql).await;
        // Postgres omits trailing zeros after the decimal point.
        let values = values.iter().map(|value| value.replace(".000000", ""));
        let values = values.map(|value| value.trim_end_matches(".0").to_owned());
        assert_eq!(
            values.collect::<Vec<_>>().join(", "),
            expected,
            "{expression}"
        );
    }
}

pub(super) async fn statements_have_postgres_semantics(node: &TestNode) {
    let client = connect(node, &node.token()).await;
    for (sql, expected) in [
        (
            "SELECT currency, sum(revenue), min(props ->> 'note') FROM events WHERE revenue > 0 GROUP BY 1",
            "EUR 100.000000 it's \"ü\"",
        ),
        (
            "SELECT plan, total_revenue::int, is_exact FROM report('shop.test', 'all', 'total_revenue', \
             'event:props:plan,event:currency', '[[\"is\", \"event:name\", [\"Purchase\"]]]')",
            "pro 100 t",
        ),
        // A correlated subquery is evaluated, not replaced by NULL as in catalog queries.
        (
            "SELECT (SELECT count(*) FROM visits v WHERE v.site = s.site) FROM sites s WHERE site = 'shop.test'",
            "24",
        ),
        (
            "SELECT count, count_2 FROM (SELECT count(*), count(*) FROM sites) t",
            "2 2",
        ),
        (
            "SELECT DISTINCT upper(currency) FROM events ORDER BY upper(currency) LIMIT 1",
            "EUR",
        ),
        (
            "SELECT site FROM sites WHERE site = ANY('{shop.test,\"a,b\"}') AND site <> ALL(ARRAY['x'])",
            "shop.test",
        ),
        (
            "SELECT 'a_c' LIKE 'a/_' || '%' ESCAPE '/', 'abc' LIKE 'a/_%' ESCAPE '/', format('%s.%I', 1, 'a b')",
            "t f 1.\"a b\"",
        ),
        (
            "SELECT to_char(TIMESTAMP '2026-01-31 22:05' + 1.5 * INTERVAL '1 day', 'YYYY-MM-DD \"dd\" HH24:MI')",
            "2026-02-02 dd 10:05",
        ),
        ("SELECT CASE WHEN true THEN (SELECT 1) END", "1"),
        (
            "BEGIN; SET LOCAL TIME ZONE 'Asia/Tokyo'; COMMIT; SHOW timezone",
            "UTC",
        ),
        (
            "SELECT sum(count(*)) OVER (ORDER BY site) FROM visits WHERE site = 'shop.test' GROUP BY site",
            "24",
        ),
        // Statements in the style of Metabase, Tableau and Grafana.
        (
            "SELECT CAST(\"public\".\"events\".\"time\" AS date) AS \"time\" FROM \"public\".\"events\" \
             GROUP BY CAST(\"public\".\"events\".\"time\" AS date) ORDER BY CAST(\"public\".\"events\".\"time\" AS date) ASC LIMIT 1",
            "2015-05-17",
        ),
        (
            "SELECT CAST(DATE_TRUNC('DAY', CAST(\"m\".\"day\" AS DATE)) + (-EXTRACT(DOW FROM \"m\".\"day\")) * INTERVAL '1 DAY' AS DATE) \
             FROM \"public\".\"metrics\" \"m\" WHERE day = '2015-05-20' GROUP BY 1 HAVING (COUNT(1) > 0)",
            "2015-05-17",
        ),
        (
            "SELECT (floor(extract(epoch from time) / 3600) * 3600)::bigint AS \"time\" FROM events \
             WHERE time BETWEEN '2015-05-17T00:00:00Z' AND '2015-05-18T00:00:00.5Z' GROUP BY 1 ORDER BY 1 LIMIT 1",
            "1431856800",
        ),
        (
            "SET timezone = 'Asia/Tokyo'; SELECT date_trunc('day', min(time)) FROM events",
            "2015-05-17 00:00:00.000000+09",
        ),
        (
            "SET timezone = 'Asia/Kolkata'; SELECT min(time), max(time) FILTER (WHERE false) FROM events",
            "2015-05-17 15:35:13.000000+05:30 NULL",
        ),
    ] {
        assert_eq!(rows(&client, sql).await, [expected], "{sql}");
    }
    assert_sql_error(
        &client,
        "SELECT * FROM report('shop.test', 'all', 'total_revenue')",
        "never summed",
    )
    .await;
    assert_sql_error(
        &client,
        "SELECT * FROM report('shop.test', 'all', 'sales')",
        "sales",
    )
    .await;
    assert_sql_error(&client, "SET TIME ZONE 'Mars/Olympus'", "Europe/Berlin").await;
    assert_wording(
        "sql_unknown_date_pattern",
        sql_error(&client, "SELECT to_char(day, 'YYYY-RM') FROM events").await,
    );
    assert_sql_error(
        &client,
        "SELECT now() AT TIME ZONE 'Mars/Olympus'",
        "Europe/Berlin",
    )
    .await;
    assert_sql_error(&client, "SELECT to_timestamp(1772939278000)", "too large").await;
    assert_wording(
        "sql_similar_to",
        sql_error(&client, "SELECT 'abc' SIMILAR TO 'b'").await,
    );
    // However a day is written, it is interpreted in the connection's time zone.
    let day = rows(
        &client,
        "SET TIME ZONE 'Asia/Kolkata'; SELECT events FROM metrics WHERE day = '2015-05-18'",
    )
    .await;
    for condition in [
        "time >= DATE '2015-05-18' AND time < DATE '2015-05-18' + 1",
        "time >= '2015-05-18' AND time < '2015-05-19'",
        "time >= TIMESTAMP '2015-05-18 00:00' AND time < TIMESTAMP '2015-05-19 00:00'",
        "time::timestamp BETWEEN '2015-05-18 00:00' AND '2015-05-18 23:59:59.999'",
        "time::date = '2015-05-18'",
        "date(time AT TIME ZONE 'Asia/Kolkata') = to_date('18.5.2015', 'DD.MM.YYYY')",
        "time AT TIME ZONE 'Pacific/Kiritimati' BETWEEN '2015-05-18 08:30:00' AND '2015-05-19 08:29:59.999'",
        "date_trunc('day', time) = DATE '2015-05-18'",
    ] {
        let counted = rows(
            &client,
            &format!("SELECT count(*) FROM events WHERE {condition}"),
        )
        .await;
        assert_eq!(counted, day, "{condition}");
    }
    // The extended protocol, in which the driver requests the parameter types first.
    let typed = "SELECT day::text, visitors FROM metrics WHERE site = $1 AND visitors > $2 ORDER BY 1 LIMIT 1";
    let row = client.query_one(typed, &[&SAMPLE, &1_i64]).await.unwrap();
    let first = &report_rows(node, &node.token(), SAMPLE, "time:day", &["visitors"]).await[0];
    assert_eq!(
        format!("{} {}", row.get::<_, &str>(0), row.get::<_, i64>(1)),
        *first
    );
}
