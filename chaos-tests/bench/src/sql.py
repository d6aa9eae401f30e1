"""Times twenty typical BI queries on a node and on DuckDB, for all sites and for one, and prints the results as JSON.

Usage: sql.py ENVIRONMENT POSTGRES_URL GRPC_ADDRESS, in a folder that contains the node's `archive.paths`.
"""
import json
import math
import os
import statistics
import sys
import time
import urllib.parse

root = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
sys.path.insert(0, os.path.join(root, "storage/archive/tests/duckdb"))

import environment

environment.ensure(
    sys.argv[1], "duckdb==2.0.0 psycopg[binary]==3.3.11 adbc-driver-flightsql==1.13.0 pyarrow==27.0.0 pandas==3.1.2"
)

import duckdb
import psycopg
from adbc_driver_flightsql import dbapi

# `{s}` is the condition that selects the sites, and `{day}` is the fourth day of the history.
QUERIES = {
    "total": "SELECT count(*) FROM events WHERE {s}",
    "by_day": "SELECT day, count(*) FROM events WHERE {s} GROUP BY 1 ORDER BY 1",
    "by_hour": "SELECT extract(hour FROM time), count(*) FROM events WHERE {s} GROUP BY 1 ORDER BY 1",
    "one_day": "SELECT count(*) FROM events WHERE {s} AND day = DATE '{day}'",
    "visitors": "SELECT count(DISTINCT visitor) FROM events WHERE {s}",
    "visitors_by_day": "SELECT day, count(DISTINCT visitor) FROM events WHERE {s} GROUP BY 1 ORDER BY 1",
    "sites": "SELECT site, count(*) FROM events WHERE {s} GROUP BY 1 ORDER BY 2 DESC LIMIT 10",
    "pages": "SELECT page, count(*) FROM events WHERE {s} GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
    "pages_on_phones": "SELECT page, count(*) FROM events WHERE {s} AND device = 'Mobile' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
    "page_search": "SELECT count(*) FROM events WHERE {s} AND page LIKE '%walnut-bowl%'",
    "page_visitors": "SELECT page, count(DISTINCT visitor) FROM events WHERE {s} GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
    "browsers": "SELECT browser, os, count(*) FROM events WHERE {s} GROUP BY 1, 2 ORDER BY 1, 2",
    "countries": "SELECT country, count(DISTINCT visitor) FROM events WHERE {s} GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
    "running_total": "SELECT day, sum(count(*)) OVER (ORDER BY day) FROM events WHERE {s} GROUP BY 1 ORDER BY 1",
    "depth": "SELECT n, count(*) FROM (SELECT count(*) AS n FROM events WHERE {s} GROUP BY visitor) t GROUP BY 1 ORDER BY 1",
    "visits_by_day": "SELECT day, count(*), avg(duration) FROM visits WHERE {s} GROUP BY 1 ORDER BY 1",
    "sources": "SELECT channel, count(*), avg(CAST(is_bounce AS int)) FROM visits WHERE {s} GROUP BY 1 ORDER BY 1",
    "entry_pages": "SELECT entry_page, count(*) FROM visits WHERE {s} GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
    "devices_by_day": "SELECT day, device, sum(pageviews) FROM visits WHERE {s} GROUP BY 1, 2 ORDER BY 1, 2",
    "pages_from_google": "SELECT page, count(*) FROM events WHERE {s} AND visitor IN "
    "(SELECT visitor FROM visits WHERE {s} AND source = 'Google') GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
}
# Equivalent tables on top of the DuckDB recipe's views. Sites are numeric IDs there, and all times are UTC.
VIEWS = """
CREATE SCHEMA equivalent;
CREATE VIEW equivalent.events AS
SELECT *, epoch_ms(time_ms) AS time, epoch_ms(time_ms)::DATE AS day FROM temp.main.events WHERE name NOT IN ('engagement', 'refund');
CREATE VIEW equivalent.visits AS
SELECT * EXCLUDE (pageviews), epoch_ms(first_ms)::DATE AS day, visit_pageviews AS pageviews, visit_duration_ms / 1000 AS duration
FROM temp.main.visits WHERE is_bounce IS NOT NULL AND generation = 0;
"""
SITE = "site-10.example"
SERIES = "SELECT day, visitors FROM metrics WHERE site = 'shop.example' AND day >= current_date - 31 ORDER BY day"
FRAME = "SELECT * FROM events WHERE site = 'site-1.example' LIMIT 1000000"


def timed(run, runs):
    """Returns the duration of each run in seconds, and the last result."""
    seconds = []
    for _ in range(runs):
        start = time.perf_counter()
        result = run()
        seconds.append(time.perf_counter() - start)
    return seconds, result


def compare(node, duck, own_sites, duck_sites, day):
    """Returns the node's and DuckDB's time for each query in milliseconds, as the best of three runs."""
    times = {}
    for name, sql in QUERIES.items():
        duck_sql = sql.format(s=duck_sites, day=day).replace("FROM events", "FROM equivalent.events").replace("FROM visits", "FROM equivalent.visits")
        own, result = timed(lambda sql=sql: node.execute(sql.format(s=own_sites, day=day), prepare=False).fetchall(), 3)
        peer, expected = timed(lambda duck_sql=duck_sql: duck.execute(duck_sql).fetchall(), 3)
        # The archive lacks the visits of each site's last hours, which are still in the node's memory.
        tolerance = 0.05 if "visits" in sql else 0
        sums = [float(sum(row[-1] for row in rows)) for rows in (result, expected)]
        assert math.isclose(*sums, rel_tol=tolerance), (name, result, expected)
        times[name] = [round(1000 * min(own)), round(1000 * min(peer))]
    return times


def ratio(times):
    return sum(own for own, _ in times.values()) / sum(peer for _, peer in times.values())


def main(postgres, grpc):
    node = psycopg.connect(postgres, autocommit=True)
    duck = duckdb.connect(config={"threads": 2})
    with open(os.path.join(root, "ops/engines/duckdb/archive.sql")) as recipe:
        duck.execute(recipe.read() + VIEWS)
    (site,) = node.execute(f"SELECT id FROM sites WHERE site = '{SITE}'").fetchone()
    (day,) = node.execute(f"SELECT min(day) + 3 FROM events WHERE site = '{SITE}'").fetchone()
    all_sites = compare(node, duck, "true", "true", day)
    one_site = compare(node, duck, f"site = '{SITE}'", f"site = {site}", day)
    series, days = timed(lambda: node.execute(SERIES).fetchall(), 50)
    assert len(days) >= 30, days
    login = {"username": "bench", "password": urllib.parse.urlsplit(postgres).password}
    with dbapi.connect(f"grpc://{grpc}", db_kwargs=login, autocommit=True) as flight, flight.cursor() as cursor:
        frames, frame = timed(lambda: (cursor.execute(FRAME), cursor.fetch_df())[1], 3)
    assert len(frame) == min(1_000_000, *node.execute("SELECT count(*) FROM events WHERE site = 'site-1.example'").fetchone())
    print(json.dumps({
        "all_sites": ratio(all_sites),
        "one_site": ratio(one_site),
        "series_ms": 1000 * statistics.median(series),
        "frame_seconds": min(frames) * 1_000_000 / len(frame),
        "events": node.execute("SELECT count(*) FROM events").fetchone()[0],
        "all_sites_ms": all_sites,
        "one_site_ms": one_site,
    }))


main(*sys.argv[2:])
