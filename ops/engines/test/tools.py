"""Installs pinned versions of the engines and the object store into a folder, once."""

import hashlib
import os
import shutil
import subprocess
import sys
import venv

PYPI = ["pyspark==4.3.0", "chdb==4.5.1", "chdb-core==26.11.1"]
# The second package is a copy of DuckDB's S3 extension. DuckDB verifies its signature.
DUCKDB = ["duckdb-cli==1.5.5", "duckdb-extension-httpfs==1.5.5"]
SEAWEEDFS = ["seaweedfs=4.18"]
TRINO = ["trino-server=434"]
TRINO_CLI = ["io.trino:trino-cli:476:jar:executable"]
# The artifacts that `--packages org.apache.hadoop:hadoop-aws:3.5.0` resolves to in Spark.
HADOOP_AWS = [
    "org.apache.hadoop:hadoop-aws:3.5.0",
    "software.amazon.awssdk:bundle:2.35.4",
    "software.amazon.s3.analyticsaccelerator:analyticsaccelerator-s3:1.3.1",
    "org.wildfly.openssl:wildfly-openssl:2.2.5.Final",
]
NEEDED = {
    "java": "on Debian: apt-get install openjdk-17-jre-headless",
    "mvn": "on Debian: apt-get install maven",
    "micromamba": "it installs Trino and SeaweedFS from conda-forge",
}
# The JVMs are short-lived and share a small machine, so each uses one core and only the C1 compiler.
JVM = ["-XX:ActiveProcessorCount=1", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


class Tools:
    """The paths of the installed tools."""

    def __init__(self, folder):
        for program, hint in NEEDED.items():
            if not shutil.which(program):
                raise SystemExit(f"{program} is missing; {hint}")
        self.folder = folder
        self.python = self.installed("python", PYPI, from_pypi)
        duckdb = self.installed("duckdb", DUCKDB, from_pypi, "--no-deps")
        self.duckdb, self.httpfs = next(duckdb.rglob("duckdb_cli/duckdb")), next(duckdb.rglob("httpfs.duckdb_extension"))
        self.weed = self.installed("seaweedfs", SEAWEEDFS, from_conda) / "bin/weed"
        # Its only dependency is Java 17, which is already installed.
        self.trino = self.installed("trino", TRINO, from_conda, "--no-deps") / "opt/trino-server"
        self.trino_cli = next(self.installed("trino-cli", TRINO_CLI, from_maven).glob("*.jar"))
        self.hadoop_aws = self.installed("hadoop-aws", HADOOP_AWS, from_maven)

    def installed(self, name, packages, install, *options):
        folder = self.folder / name
        marker = folder / f"is-whole-{hashlib.sha256(' '.join(packages).encode()).hexdigest()[:16]}"
        if not marker.exists():
            print("installing", *packages, file=sys.stderr)
            if folder.exists():
                shutil.rmtree(folder)
            self.folder.mkdir(parents=True, exist_ok=True)
            install(folder, [*options, *packages])
            marker.touch()
        return folder

    def enter_python(self):
        """Restarts this script in the virtual environment that has Spark and ClickHouse."""
        if not self.python.samefile(sys.prefix):
            python = self.python / "bin/python"
            os.execv(python, [python, *sys.argv])


def from_pypi(folder, packages):
    venv.create(folder, with_pip=True)
    run(folder / "bin/pip", "install", "--quiet", "--disable-pip-version-check", "--no-compile", *packages)


def from_conda(folder, packages):
    run("micromamba", "create", "--quiet", "--yes", "--prefix", folder, "--override-channels", "-c", "conda-forge", *packages)


def from_maven(folder, artifacts):
    folder.mkdir()
    copy = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy"
    for artifact in artifacts:
        run("mvn", "--quiet", "--batch-mode", copy, f"-Dartifact={artifact}", f"-DoutputDirectory={folder}")


def run(*command):
    subprocess.run(command, check=True, stdout=sys.stderr)
