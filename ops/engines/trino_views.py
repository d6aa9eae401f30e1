#!/usr/bin/env python3
"""Prints SQL that creates Trino views of the archive, for a Hive catalog with `hive.recursive-directories=true`.

    ringtail archive ls --paths | ops/engines/trino_views.py > archive.sql
    trino --catalog hive --schema ringtail --file archive.sql

A Hive table covers a whole folder, including replaced objects, so the views keep only the rows of the listed objects.
"""

import archive
from archive import quoted

TYPES = {
    "u8": "smallint",
    "u32": "bigint",
    "u64": "bigint",
    "i64": "bigint",
    "bool": "boolean",
    "text": "varchar",
    "id": "varbinary",
    "map": "map(varchar, varchar)",
}


def statements(objects):
    for table, folders in objects.items():
        columns = archive.columns(table)
        definitions = ", ".join(f"{name} {TYPES[kind]}" for name, kind, _ in columns)
        parts = []
        for number, (folder, names) in enumerate(folders.items(), 1):
            url = folder if archive.is_in_bucket(folder) else f"file://{folder}"
            whole = f"folder_{number}_of_{table}"
            # The table is external, so dropping it deletes no objects.
            yield f"DROP TABLE IF EXISTS {whole}"
            yield f"CREATE TABLE {whole} ({definitions})\nWITH (format = 'PARQUET', external_location = {quoted(url)})"
            parts.append(listed(whole, url, names))
        nulls = ", ".join(f"CAST(NULL AS {TYPES[kind]}) AS {name}" for name, kind, _ in columns)
        rows = "\nUNION ALL\n".join(parts) or f"SELECT {nulls} WHERE false"
        values = ", ".join(unsigned(name) if name.startswith("visitor") else name for name, _, _ in columns)
        yield f"CREATE OR REPLACE VIEW stored_{table} AS\nSELECT {values} FROM (\n{rows})"
    for name, query in archive.views().items():
        yield f"CREATE OR REPLACE VIEW {name} AS\n{query}"


def listed(table, url, names):
    """Selects the rows of these objects. The query counts the objects, so that a missing one causes an error."""
    paths = ",\n    ".join(quoted(f"{url}/{name}") for name in names)
    message = "listed objects are missing: list the paths again, and check that hive.recursive-directories is true"
    return f"""SELECT * FROM (
WITH listed AS (SELECT *, "$path" AS path FROM {table} WHERE "$path" IN (
    {paths}))
SELECT * FROM listed WHERE (SELECT if(count(DISTINCT path) = {len(names)}, true, fail('{message}')) FROM listed))"""


def unsigned(name):
    """Converts a column to unsigned. Trino reads 64-bit integers as signed, but visitor hashes use all 64 bits."""
    return f"CAST({name} + if({name} < 0, DECIMAL '{2**64}', 0) AS decimal(20, 0)) AS {name}"


if __name__ == "__main__":
    archive.print_script(statements)
