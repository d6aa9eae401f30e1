#!/usr/bin/env python3
"""Prints SQL that creates ClickHouse views of the archive.

    ringtail archive ls --paths | ops/engines/clickhouse_views.py > archive.sql

S3 archives are read through the named collection `archive`, which must hold the bucket's URL and credentials.
"""

import archive
from archive import quoted

TYPES = {
    "u8": "UInt8",
    "u32": "UInt32",
    "u64": "UInt64",
    "i64": "Int64",
    "bool": "Bool",
    "text": "String",
    "id": "FixedString(16)",
    "map": "Map(String, Nullable(String))",
}


def statements(objects):
    # The default limit of 256 KiB per statement is reached with fewer than 2,000 object paths.
    yield "SET max_query_size = 1073741824"
    for table, folders in objects.items():
        structure = ", ".join(
            f"{name} Nullable({TYPES[kind]})" if is_nullable else f"{name} {TYPES[kind]}"
            for name, kind, is_nullable in archive.columns(table)
        )
        sources = [source(folder, names, quoted(structure)) for folder, names in folders.items()]
        selects = [f"SELECT * FROM {source}" for source in sources or [f"null({quoted(structure)})"]]
        yield f"CREATE OR REPLACE VIEW stored_{table} AS\n" + "\nUNION ALL\n".join(selects)
    for name, query in archive.views().items():
        yield f"CREATE OR REPLACE VIEW {name} AS\n{query}"


def source(folder, names, structure):
    """Returns the table function that reads exactly these objects."""
    if not archive.is_in_bucket(folder):
        paths = ",\n    ".join(quoted(f"{folder}/{name}") for name in names)
        return f"file([\n    {paths}\n], Parquet, {structure})"
    prefix = folder.split("/", 3)[3]
    keys = f"{prefix}/{{{','.join(names)}}}" if len(names) > 1 else f"{prefix}/{names[0]}"
    return f"s3(archive, filename = {quoted(keys)}, format = 'Parquet', structure = {structure})"


if __name__ == "__main__":
    archive.print_script(statements)
