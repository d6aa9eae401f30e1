#!/usr/bin/env python3
"""Reads an archive with DuckDB and prints the results as one JSON object.

    totals.py VENV ARCHIVE            prints the totals of all tables
    totals.py VENV ARCHIVE --write F  copies the events to the file F and prints the time taken

VENV is the folder of a virtual environment with DuckDB. It is created if it does not exist.
"""
import json
import os
import sys
import time

from environment import ensure


def rows(connection, query):
    return [list(row) for row in connection.execute(query).fetchall()]


def files(archive, table):
    pattern = f"{archive}/v1/table={table}/*/*/*.parquet"
    return f"read_parquet('{pattern}', hive_partitioning = true, union_by_name = true)"


def totals(connection, archive):
    events, visits, changes = (files(archive, table) for table in ("events", "visits", "changes"))
    return {
        "by_site": rows(connection, f"""
            SELECT site, count(*), count(*) FILTER (verdict = 'accepted'),
                   sum(engaged_ms)::BIGINT, sum(revenue_micros)::HUGEINT::VARCHAR,
                   sum(cardinality(props))::BIGINT, count(DISTINCT visitor), count(user_id),
                   min(time_ms), max(time_ms), count(client_time_ms)
            FROM {events} GROUP BY site ORDER BY site"""),
        "by_verdict": rows(connection, f"""
            SELECT verdict, drop_reason, count(*) FROM {events}
            GROUP BY ALL ORDER BY ALL NULLS FIRST"""),
        "by_page": rows(connection, f"""
            SELECT page, count(*) FROM {events} GROUP BY page ORDER BY page NULLS FIRST"""),
        "partitions": rows(connection, f"""
            SELECT DISTINCT "group"::BIGINT, received::VARCHAR FROM {events} ORDER BY ALL"""),
        "ids": rows(connection, f"SELECT lower(hex(event_id)) FROM {events} ORDER BY 1 LIMIT 3"),
        "changes": rows(connection, f"SELECT kind, count(*) FROM {changes} GROUP BY kind ORDER BY kind"),
        # Only the rows with the highest log index count for each hour.
        "visits": rows(connection, f"""
            SELECT site, count(visitor), sum(pageviews)::BIGINT, count(visit_events)
            FROM (SELECT *, max(log_index) OVER (PARTITION BY site, generation, hour_ms) AS newest FROM {visits})
            WHERE log_index = newest GROUP BY site ORDER BY site"""),
    }


def write(connection, archive, target):
    """Reads all events into memory, then times only the writing."""
    order = "site, time_ms, log_index, slice, slice_offset"
    columns = "* EXCLUDE (\"table\", \"group\", received)"
    connection.execute(f"CREATE TABLE events AS SELECT {columns} FROM {files(archive, 'events')} ORDER BY {order}")
    count = connection.execute("SELECT count(*) FROM events").fetchone()[0]
    seconds = []
    for _ in range(3):
        start = time.monotonic()
        connection.execute(f"COPY events TO '{target}' (FORMAT parquet, COMPRESSION zstd)")
        seconds.append(time.monotonic() - start)
    return {"rows": count, "seconds": sorted(seconds)[1], "bytes": os.path.getsize(target)}


def main():
    folder, archive, *rest = sys.argv[1:]
    ensure(folder)
    import duckdb

    connection = duckdb.connect()
    if rest[:1] == ["--write"]:
        connection.execute("SET threads = 1")
        found = write(connection, archive, rest[1])
    else:
        found = totals(connection, archive)
    json.dump(found, sys.stdout)


main()
