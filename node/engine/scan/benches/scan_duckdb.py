"""Runs the queries of the `scan` benchmark in DuckDB on two threads, and prints the milliseconds as JSON.

scan_duckdb.py ENVIRONMENT CSV
"""
import json
import os
import sys
import time

here = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(here, "../../../../storage/archive/tests/duckdb"))

import environment

environment.ensure(sys.argv[1])

import duckdb

BROWSER = "browser = 'Browser 3'"
COLOUR = "colour = 'colour 7'"
QUERIES = {
    "totals": ("true", None),
    "pages": ("true", "page"),
    "browser": (BROWSER, None),
    "browser_sources": (BROWSER, "source"),
    "browser_pages": (BROWSER, "page"),
    "colour": (COLOUR, None),
    "colour_pages": (COLOUR, "page"),
    "both_sources": (f"{BROWSER} and {COLOUR}", "source"),
}


def main(csv):
    parquet = csv + ".parquet"
    connection = duckdb.connect(config={"threads": 2})
    connection.execute(f"copy (select * from read_csv('{csv}', header=true)) to '{parquet}' (format parquet, compression zstd)")
    found = {}
    for name, (condition, by) in QUERIES.items():
        counted = "count(*) filter (name <> 'engagement'), count(distinct visitor)"
        columns, group = (f"{by}, ", " group by 1") if by else ("", "")
        query = f"select {columns}{counted} from '{parquet}' where {condition}{group}"
        times = []
        for _ in range(3):
            start = time.monotonic()
            connection.execute(query).fetchall()
            times.append(time.monotonic() - start)
        found[name] = round(min(times) * 1000)
    print(json.dumps(found))


main(sys.argv[2])
