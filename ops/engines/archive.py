"""Shared code of the Spark, Trino and ClickHouse recipes: the objects to read, their columns, and the views.

The views match those of ops/engines/duckdb/archive.sql. ops/docs/sql.md explains how to start each engine and give
it credentials.
"""

import os
import re
import sys

# The name and type of each column. `?` marks a nullable column.
COLUMNS = {
    "events": """
        site u64, time_ms i64, client_time_ms i64?, stamp_ms i64, log_index u64, slice u32, slice_offset u32, verdict text,
        drop_reason text?, stored_drop_reason text?, rule_version u8, event_id id, visitor u64, visitor_previous u64?,
        name text?, page text?, hostname text?, browser text?, browser_version text?, os text?, os_version text?,
        device text?, screen text?, language text?, raw_user_agent text?, country text?, region text?, city text?,
        referrer text?, source text?, channel text?, utm_source text?, utm_medium text?, utm_campaign text?,
        utm_content text?, utm_term text?, raw_referrer text?, interactive bool, flags u32, scroll_depth u32?,
        engaged_ms u32, revenue_micros i64?, currency text?, user_id text?, props map, import_source text?, import_line u64?,
        extras text?
    """,
    "visits": """
        site u64, hour_ms i64, log_index u64, generation u32, visitor u64?, first_ms i64?, last_ms i64?, events u32?,
        pageviews u32?, engaged_ms u64?, entry_page text?, exit_page text?, referrer text?, source text?, channel text?,
        utm_source text?, utm_medium text?, utm_campaign text?, utm_content text?, utm_term text?, country text?,
        region text?, city text?, browser text?, browser_version text?, os text?, os_version text?, device text?,
        screen text?, language text?, visit_events u32?, visit_pageviews u32?, visit_duration_ms u64?, is_bounce bool?,
        is_engaged bool?
    """,
}

# Paths must not contain *, ?, brackets or braces, because the engines would treat them as glob patterns.
PATH = re.compile(r"(?P<place>[^*?\[\]{}\\]+)/v1/table=(?P<table>\w+)/(?P<name>group=\d+/received=[\d-]+/[\da-f-]+\.parquet)")


def columns(table):
    """Returns the name, type and nullability of each column."""
    return [(name, kind, bool(mark)) for name, kind, mark in re.findall(r"(\w+) (\w+)(\??)", COLUMNS[table])]


def objects(lines):
    """Parses the output of `ringtail archive ls --paths` into a mapping of table → folder → object names.

    An object listed by several nodes is included once. Raises ValueError for a line that is not an object path.
    """
    found = {table: {} for table in COLUMNS}
    seen = set()
    for line in filter(None, (line.rstrip("\r\n") for line in lines)):
        path = PATH.fullmatch(line)
        if not path:
            raise ValueError(f"not a path of `ringtail archive ls --paths`, or it contains one of *?[]{{}}\\: {line[:200]!r}")
        place, table, name = path.groups()
        if table in found and (table, name) not in seen:
            seen.add((table, name))
            place = place if is_in_bucket(place) else os.path.abspath(place)
            found[table].setdefault(f"{place}/v1/table={table}", []).append(name)
    return found


def is_in_bucket(path):
    return path.startswith("s3://")


def views():
    """Returns the query of each view over `stored_events` and `stored_visits`, in SQL that all engines accept."""
    names = ", ".join(name for name, _, _ in columns("visits"))
    return {
        "events": "SELECT * FROM stored_events WHERE verdict IN ('accepted', 'late')",
        # Only the latest version of each hour counts. A row without a visitor marks an hour without visits.
        "visits": f"""SELECT {names}
FROM (SELECT *, max(log_index) OVER (PARTITION BY site, generation, hour_ms) AS newest FROM stored_visits)
WHERE log_index = newest AND visitor IS NOT NULL""",
    }


def quoted(text):
    """Returns the text as an SQL string literal."""
    return "'" + text.replace("'", "''") + "'"


def print_script(statements):
    """Reads object paths from standard input and prints the SQL that `statements` generates for them."""
    try:
        found = objects(sys.stdin)
    except ValueError as error:
        sys.exit(f"error: {error}")
    for statement in statements(found):
        print(f"{statement};\n")
