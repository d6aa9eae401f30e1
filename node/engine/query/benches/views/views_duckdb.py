"""Runs some questions of the `views` benchmark in DuckDB on two threads, and prints their times and numbers as JSON.

views_duckdb.py ENVIRONMENT PARQUET FIRST_MS END_MS

If the Parquet file does not exist, it is written from the CSV on standard input.
"""
import json
import os
import sys
import time

here = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(here, "../../../../../storage/archive/tests/duckdb"))

import environment

environment.ensure(sys.argv[1])

import duckdb

COLUMNS = "{'time': 'BIGINT', 'visitor': 'UBIGINT', 'user_id': 'TEXT', 'name': 'TEXT', 'page': 'TEXT', 'device': 'TEXT', 'items': 'TEXT'}"
PEOPLE = """with links as (select visitor, hash(min(user_id)) as person from events where user_id is not null group by 1),
    of_people as (select coalesce(person, visitor) as person, time, name from since_first left join links using (visitor))"""
QUERIES = {
    "phones": "select count(distinct visitor) from period where device = 'Mobile'",
    "users": f"{PEOPLE} select count(distinct person) from of_people where time < getvariable('end_ms')",
    # This counts devices instead of people, so its number is not compared.
    "new": "select count(*) from (select min(time) as first from events group by visitor) where first >= getvariable('first_ms') and first < getvariable('end_ms')",
    "new_people": """with links as (select visitor, hash(min(user_id)) as person from events where user_id is not null group by 1)
        select count(*) from (select min(time) as first from events left join links using (visitor) group by coalesce(person, visitor))
        where first >= getvariable('first_ms') and first < getvariable('end_ms')""",
    "products": """select sum(split_part(item, '=', 2)::int) from (select unnest(split(items, '|')) as item from period where items is not null)
        group by split_part(item, '=', 1) order by 1 desc limit 10""",
    "pages": "select count(distinct visitor) from period group by page order by 1 desc limit 10",
    # Each event takes the latest start of an attempt that has reached the step before it. An attempt can end after the period.
    "funnel": f"""{PEOPLE},
        first as (select person, time, name, max(time) filter (name = 'view_item') over earlier as viewed from of_people
            where name <> 'pageview' and (name <> 'view_item' or time < getvariable('end_ms')) window earlier as (partition by person order by time)),
        second as (select *, max(viewed) filter (name = 'add_to_cart') over earlier as added from first
            window earlier as (partition by person order by time))
        select count(distinct person) filter (name = 'view_item'),
            count(distinct person) filter (name = 'add_to_cart' and time - viewed <= 86400000),
            count(distinct person) filter (name = 'purchase' and time - added <= 86400000) from second""",
}


def main(parquet: str, first_ms: int, end_ms: int) -> None:
    connection = duckdb.connect(config={"threads": 2})
    if not os.path.exists(parquet):
        rows = f"select * from read_csv('/dev/stdin', columns={COLUMNS}, auto_detect=false)"
        connection.execute(f"copy ({rows}) to '{parquet}.new' (format parquet, compression zstd)")
        os.rename(f"{parquet}.new", parquet)
    connection.execute(f"set variable first_ms = {first_ms}")
    connection.execute(f"set variable end_ms = {end_ms}")
    connection.execute(f"create view events as select * from '{parquet}'")
    connection.execute(f"create view since_first as select * from events where time >= {first_ms}")
    connection.execute(f"create view period as select * from since_first where time < {end_ms}")
    found = {}
    for name, query in QUERIES.items():
        cpu, wall = time.process_time(), time.monotonic()
        numbers = [number for row in connection.execute(query).fetchall() for number in row]
        found[name] = {"cpu_ms": round((time.process_time() - cpu) * 1000), "wall_ms": round((time.monotonic() - wall) * 1000)}
        if name != "new":
            found[name]["numbers"] = numbers
    print(json.dumps(found))


main(sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))
