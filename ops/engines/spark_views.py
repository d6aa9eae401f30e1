"""Creates temporary Spark views of the archive.

    ringtail archive ls --paths > archive.paths
    PYTHONPATH=ops/engines pyspark
    >>> from spark_views import create_views; create_views(spark, "archive.paths")
"""

import archive

# Spark has no unsigned integers, so it reads each as the next wider type.
TYPES = {
    "u8": "SMALLINT",
    "u32": "BIGINT",
    "u64": "DECIMAL(20, 0)",
    "i64": "BIGINT",
    "bool": "BOOLEAN",
    "text": "STRING",
    "id": "BINARY",
    "map": "MAP<STRING, STRING>",
}


def create_views(spark, paths_file):
    """Creates or replaces the views `stored_events`, `events` and `visits` over the objects listed in the file."""
    with open(paths_file, encoding="utf-8") as lines:
        objects = archive.objects(lines)
    for table, folders in objects.items():
        schema = ", ".join(f"{name} {TYPES[kind]}" for name, kind, _ in archive.columns(table))
        paths = [f"{url(folder)}/{name}" for folder, names in folders.items() for name in names]
        rows = spark.read.schema(schema).parquet(*paths) if paths else spark.createDataFrame([], schema)
        rows.createOrReplaceTempView(f"stored_{table}")
    for name, query in archive.views().items():
        spark.sql(query).createOrReplaceTempView(name)


def url(folder):
    return folder.replace("s3://", "s3a://", 1) if archive.is_in_bucket(folder) else f"file://{folder}"
