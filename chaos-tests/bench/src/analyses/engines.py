"""Times the benchmark's funnel in DuckDB or ClickHouse with two threads, and prints `[median seconds, counts]`.

Usage: engines.py ENVIRONMENT ENGINE WITHIN_SECONDS RUNS, in a folder that contains `events.csv`.

The comparison favours these engines. Their tables already name each event's person and are sorted by person, they compute
only the counts, and the fastest of several queries is reported.
"""
import json
import os
import statistics
import sys
import tempfile
import timeit

root = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../..")
sys.path.insert(0, os.path.join(root, "storage/archive/tests/duckdb"))

import environment

environment.ensure(sys.argv[1], "duckdb==2.0.0 chdb==4.5.1 chdb-core==26.11.1")

STEPS = [
    "page = '/'",
    "name = 'pageview' AND page LIKE '%/products/%'",
    "name = 'add_to_cart'",
    "page = '/checkout'",
    "name = 'purchase'",
]


def load_duckdb(folder, within_ms):
    """Returns a function that runs a query, and the queries."""
    import duckdb

    connection = duckdb.connect(os.path.join(folder, "events.duckdb"), config={"threads": 2})
    connection.execute("""
        CREATE TABLE events AS
        FROM read_csv('events.csv', header = false, columns = {person: 'UBIGINT', ms: 'BIGINT', name: 'TEXT', page: 'TEXT'})
        ORDER BY person, ms;
        CHECKPOINT""")

    def query(join, start, grouping):
        # Each event keeps the latest start from which it can be reached.
        tables = [f"s0 AS (SELECT person, ms, ms AS start FROM events WHERE {STEPS[0]})"]
        for index, step in enumerate(STEPS[1:]):
            tables.append(f"""s{index + 1} AS (
                SELECT e.person, e.ms, {start} AS start FROM (FROM events WHERE {step}) e
                {join} s{index} s ON e.person = s.person AND e.ms > s.ms WHERE e.ms <= s.start + {within_ms} {grouping})""")
        counts = (f"(SELECT count(DISTINCT person) FROM s{index})" for index in range(len(STEPS)))
        return f"WITH {', '.join(tables)} SELECT {', '.join(counts)}"

    queries = [query("JOIN", "max(s.start)", "GROUP BY ALL"), query("JOIN", "s.start", ""), query("ASOF JOIN", "s.start", "")]
    return lambda sql: list(connection.execute(sql).fetchone()), queries


def load_clickhouse(folder, within_ms):
    """Returns a function that runs a query, and the queries."""
    from chdb.session import Session

    session = Session(folder)
    columns = "person UInt64, ms UInt64, name LowCardinality(String), page LowCardinality(String)"
    session.query(f"CREATE TABLE events ({columns}) ENGINE = MergeTree ORDER BY (person, ms)")
    session.query(f"INSERT INTO events SELECT * FROM file('events.csv', CSV, '{columns}')")
    session.query("OPTIMIZE TABLE events FINAL")
    counts = ", ".join(f"countIf(level > {index})" for index in range(len(STEPS)))
    queries = [
        f"""SELECT {counts} FROM (
                SELECT windowFunnel({within_ms})(ms, {', '.join(STEPS)}) AS level FROM events WHERE {condition} GROUP BY person)
            SETTINGS max_threads = 2, optimize_aggregation_in_order = {in_order}"""
        for condition in ("true", " OR ".join(STEPS))
        for in_order in (0, 1)
    ]
    return lambda sql: [int(count) for count in session.query(sql, "CSV").bytes().split(b",")], queries


def main(engine, within_seconds, runs):
    load = {"duckdb": load_duckdb, "clickhouse": load_clickhouse}[engine]
    with tempfile.TemporaryDirectory(dir=os.getcwd()) as folder:
        run, queries = load(folder, 1000 * int(within_seconds))
        counts = [run(sql) for sql in queries]
        assert all(found == counts[0] for found in counts), counts
        medians = [statistics.median(timeit.repeat(lambda sql=sql: run(sql), number=1, repeat=int(runs))) for sql in queries]
    print(json.dumps([min(medians), counts[0]]))


main(*sys.argv[2:])
