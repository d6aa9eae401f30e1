"""Drivers for each query engine, configured as described in ops/docs/sql.md.

`run_queries(folder, queries)` runs the recipe on `archive.paths` in the folder and then runs the queries. It returns
their rows as dictionaries of plain values, or raises `Failed`.
"""

import base64
import decimal
import importlib
import json
import os
import shlex
import sys

from servers import Failed, free_ports, output, request, start, wait_for
from tools import JVM

# Runs the NUL-separated scripts on standard input in one ClickHouse session.
CHDB = """
import sys
from chdb.session import Session
session = Session()
for script in sys.stdin.read().split("\\0"):
    sys.stdout.buffer.write(session.query(script, "JSONEachRow").bytes())
"""
FROM_ENVIRONMENT = "software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider"


class DuckDb:
    def __init__(self, tools, recipes, store, folder, _stack):
        self.recipes, self.command = recipes, [tools.duckdb, "-bail", "-list", "-noheader"]
        self.environment = {**os.environ, "HOME": str(folder)}
        secret = f"""CREATE PERSISTENT SECRET archive (TYPE s3, KEY_ID '{store.key_id}', SECRET '{store.secret}',
                     REGION '{store.region}', ENDPOINT '{store.address}', URL_STYLE 'path', USE_SSL false)"""
        output([*self.command, "-c", f"INSTALL '{tools.httpfs}'; LOAD httpfs; {secret}"], env=self.environment)

    def run_after_recipe(self, folder, script):
        command = [*self.command, "-init", self.recipes / "engines/duckdb/archive.sql"]
        return output(command, input=script, cwd=folder, env=self.environment)

    def run_queries(self, folder, queries):
        script = "".join(f"SELECT to_json(found) FROM ({query}) found;\n" for query in queries)
        rows = json_lines(self.run_after_recipe(folder, script))
        return convert(rows, event_id=lambda escaped: escaped.encode().decode("unicode_escape").encode("latin-1").hex())


class ClickHouse:
    def __init__(self, _tools, recipes, store, _folder, _stack):
        self.recipes = recipes
        self.keys = f"""CREATE NAMED COLLECTION archive AS url = '{store.endpoint}/{store.bucket}/',
                        access_key_id = '{store.key_id}', secret_access_key = '{store.secret}'"""

    def run_queries(self, folder, queries):
        scripts = [self.keys, run_recipe(self.recipes / "engines/clickhouse_views.py", folder), *queries]
        # ClickHouse writes the raw bytes of event IDs into its JSON output.
        lines = output([sys.executable, "-c", CHDB], input="\0".join(scripts), cwd=folder, errors="surrogateescape")
        return convert(json_lines(lines), event_id=lambda raw: raw.encode(errors="surrogateescape").hex())


class Spark:
    def __init__(self, tools, recipes, store, folder, stack):
        self.recipes = recipes
        settings = {
            "spark.hadoop.fs.s3a.endpoint": store.endpoint,
            "spark.hadoop.fs.s3a.endpoint.region": store.region,
            "spark.hadoop.fs.s3a.path.style.access": "true",
            # The remaining settings are specific to the test. Spark must use only its credentials, never an instance
            # role.
            "spark.hadoop.fs.s3a.aws.credentials.provider": FROM_ENVIRONMENT,
            "spark.hadoop.hadoop.tmp.dir": folder,
            "spark.driver.extraClassPath": tools.hadoop_aws / "*",
            "spark.driver.extraJavaOptions": " ".join(JVM),
            "spark.local.dir": folder,
            "spark.log.level": "OFF",
            "spark.sql.shuffle.partitions": 1,
            "spark.sql.warehouse.dir": folder / "warehouse",
            "spark.ui.enabled": "false",
            "spark.ui.showConsoleProgress": "false",
        }
        options = [word for name, value in settings.items() for word in ("--conf", f"{name}={value}")]
        submit = shlex.join(["--master", "local[1]", *options, "pyspark-shell"])
        added = {**store.environment(), "PYSPARK_SUBMIT_ARGS": submit, "PYSPARK_PYTHON": sys.executable}
        os.environ.update(added, SPARK_LOCAL_IP="127.0.0.1")
        self.spark = importlib.import_module("pyspark.sql").SparkSession.builder.getOrCreate()
        # The other engines must not inherit these credentials.
        for name in added:
            del os.environ[name]
        process = self.spark.sparkContext._gateway.proc
        stack.callback(process.wait)
        stack.callback(process.kill)
        stack.callback(self.spark.stop)

    def run_queries(self, folder, queries):
        sys.path.insert(0, str(self.recipes / "engines"))
        try:
            importlib.import_module("spark_views").create_views(self.spark, folder / "archive.paths")
            rows = [row.asDict() for query in queries for row in self.spark.sql(query).collect()]
        except importlib.import_module("pyspark.errors").PySparkException as error:
            raise Failed(str(error)) from error
        finally:
            del sys.path[0], sys.modules["spark_views"], sys.modules["archive"]
        rows = [
            {name: int(value) if isinstance(value, decimal.Decimal) else value for name, value in row.items()} for row in rows
        ]
        return convert(rows, event_id=lambda raw: raw.hex())


class Trino:
    def __init__(self, tools, recipes, store, folder, stack):
        self.recipes = recipes
        (port,) = free_ports(1)
        self.address = address = f"127.0.0.1:{port}"
        (folder / "etc/catalog").mkdir(parents=True)
        (folder / "etc/catalog/hive.properties").write_text(f"""
            connector.name=hive
            hive.metastore=file
            hive.metastore.catalog.dir=file://{folder}/metastore
            hive.security=allow-all
            hive.recursive-directories=true
            hive.s3.endpoint={store.endpoint}
            hive.s3.region={store.region}
            hive.s3.path-style-access=true
            hive.s3.aws-access-key={store.key_id}
            hive.s3.aws-secret-key={store.secret}
        """)
        (folder / "etc/config.properties").write_text(f"""
            node.environment=test
            node.bind-ip=127.0.0.1
            node.internal-address=127.0.0.1
            http-server.http.port={port}
            http-server.log.enabled=false
            discovery.uri=http://{address}
        """)
        # Load only the Hive plugin, because each other plugin takes seconds to load.
        (folder / "plugin").mkdir()
        (folder / "plugin/hive").symlink_to(tools.trino / "plugin/hive")
        java = ["java", *JVM, "-Xmx2G", "-Djdk.attach.allowAttachSelf=true", "-Dconfig=etc/config.properties"]
        process = start([*java, "-cp", tools.trino / "lib/*", "io.trino.server.TrinoServer"], folder, stack)
        wait_for("Trino has started", lambda: b'"starting":false' in request(address, "GET", "/v1/info")[1], process)
        self.command = ["java", *JVM, "-jar", tools.trino_cli, "--server", f"http://{address}", "--catalog", "hive"]
        self.query("CREATE SCHEMA ringtail")

    def run_queries(self, folder, queries):
        (folder / "archive.sql").write_text(run_recipe(self.recipes / "engines/trino_views.py", folder))
        output([*self.command, "--schema", "ringtail", "--file", "archive.sql"], cwd=folder)
        rows = [row for query in queries for row in self.query(query)]
        return convert(rows, event_id=lambda text: base64.b64decode(text).hex(), visitor=int, visitor_previous=int)

    def query(self, query):
        """Runs a query over HTTP, because the Trino CLI cannot write a map as JSON."""
        headers = {"X-Trino-User": "test", "X-Trino-Catalog": "hive", "X-Trino-Schema": "ringtail"}
        rows, step = [], ("POST", "/v1/statement", query)
        while step:
            page = json.loads(request(self.address, *step, headers)[1])
            if "error" in page:
                raise Failed(page["error"]["message"])
            names = [column["name"] for column in page.get("columns", [])]
            rows += [dict(zip(names, values, strict=True)) for values in page.get("data", [])]
            step = "nextUri" in page and ("GET", page["nextUri"].removeprefix(f"http://{self.address}"), None)
        return rows


def run_recipe(recipe, folder):
    return output([recipe], input=(folder / "archive.paths").read_text())


def json_lines(text):
    return [json.loads(line) for line in text.split("\n") if line]


def convert(rows, **conversions):
    """Converts the named columns to a representation that is the same for all engines."""
    for row in rows:
        for name, conversion in conversions.items():
            if row.get(name) is not None:
                row[name] = conversion(row[name])
        if "props" in row:
            # ClickHouse maps cannot be null, so null is normalized to an empty map.
            row["props"] = row["props"] or {}
    return rows
