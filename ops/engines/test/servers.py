"""Runs a node and an object store on loopback. The given `contextlib.ExitStack` stops each process."""

import contextlib
import http.client
import json
import os
import pathlib
import secrets
import socket
import subprocess
import time

TIMEOUT_SECONDS = 300


class Store:
    """A SeaweedFS server with one bucket that requires one pair of credentials."""

    bucket, region = "analytics", "eu-1"

    def __init__(self, tools, folder, stack):
        folder.mkdir()
        self.key_id, self.secret = secrets.token_hex(8), secrets.token_hex(16)
        keys = [{"accessKey": self.key_id, "secretKey": self.secret}]
        identity = {"name": "test", "credentials": keys, "actions": ["Admin", "Read", "Write", "List"]}
        (folder / "keys.json").write_text(json.dumps({"identities": [identity]}))
        names = [f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")]
        ports = dict(zip(names, free_ports(len(names)), strict=True))
        self.address = f"127.0.0.1:{ports['s3.port']}"
        self.endpoint = f"http://{self.address}"
        for part in ("master", "volume", "filer", "s3"):
            # SeaweedFS has no flag for the location of these sockets, so they are removed afterwards.
            left = pathlib.Path(f"/tmp/seaweedfs-{part}-grpc-{ports[f'{part}.port.grpc']}.sock")
            stack.callback(left.unlink, missing_ok=True)
        command = [tools.weed, "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false"]
        command += ["-master.raftHashicorp", "-master.volumeSizeLimitMB=64", "-volume.max=32", "-volume.preStopSeconds=0"]
        command += [
            "-s3",
            "-s3.config=keys.json",
            "-s3.port.iceberg=0",
            "-s3.localSocket=s3.sock",
            "-filer.localSocket=filer.sock",
        ]
        process = start([*command, *(f"-{name}={port}" for name, port in ports.items())], folder, stack)
        wait_for("the store rejects a request without credentials", self.requires_credentials, process)
        # A bucket is a folder in the filer.
        status, body = request(f"127.0.0.1:{ports['filer.port']}", "POST", f"/buckets/{self.bucket}/")
        assert status == 201, (status, body)

    def requires_credentials(self):
        return request(self.address, "GET", f"/{self.bucket}")[0] == 403

    def environment(self):
        return {"AWS_ACCESS_KEY_ID": self.key_id, "AWS_SECRET_ACCESS_KEY": self.secret}


class Node:
    """A `ringtail serve` process."""

    def __init__(self, binary, folder, archive, environment, stack):
        folder.mkdir()
        self.binary, self.folder = binary, folder
        (folder / "node.toml").write_text(f'partitions = 2\ncheckpoint_dirty_seconds_max = 1\narchive = "{archive}"\n')
        addresses = [argument for name in ("http", "grpc", "peer") for argument in (f"--{name}", "127.0.0.1:0")]
        command = [binary, "serve", "--config", "node.toml", "--data-dir", folder / "data", *addresses]
        process = start(command, folder, stack, stdout=subprocess.PIPE, env={**os.environ, **environment})
        ready = process.stdout.readline()
        assert ready, f"the node did not start: {(folder / 'log').read_text()[-2000:]}"
        self.http = json.loads(ready)["http"]
        self.token = (folder / "data/admin.token").read_text().strip()

    def command(self, *arguments):
        """Runs a CLI command and returns its output."""
        command = [self.binary, *arguments, "--server", f"http://{self.http}"]
        return output(command, env={**os.environ, "RINGTAIL_TOKEN": self.token})

    def call_api(self, method, path, document=None):
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        status, content = request(self.http, method, path, None if document is None else json.dumps(document), headers)
        assert status in (200, 201), (path, status, content)
        return json.loads(content)

    def seal(self):
        """Archives all events and visits, and waits until that is complete."""

        def is_sealed():
            visits = self.call_api("POST", "/api/v1/archive/seal", {})["visits"]
            return visits == 0 and all(group["unsealed"] is None for group in self.call_api("GET", "/api/v1/archive")["groups"])

        wait_for("everything is archived", is_sealed)

    def paths(self):
        return self.command("archive", "ls", "--paths")


class Failed(Exception):
    """A program or query failed."""


def output(command, **options):
    done = subprocess.run(command, check=False, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, **options)
    if done.returncode:
        raise Failed(done.stderr or done.stdout)
    return done.stdout


def start(command, folder, stack, **options):
    """Starts a process that uses this folder as its working directory and for its log."""
    with open(folder / "log", "w") as log:
        process = subprocess.Popen(command, **{"cwd": folder, "stdout": log, "stderr": log, **options})
    process.log = folder / "log"
    stack.callback(process.wait)
    stack.callback(process.kill)
    return process


def free_ports(count):
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def request(address, method, path, body=None, headers=None):
    """Returns the status and body. The status is 0 if the connection fails."""
    with contextlib.closing(http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)) as connection:
        try:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
        except ConnectionError:
            return 0, b""
        return response.status, response.read()


def wait_for(description, condition, process=None):
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        assert not process or process.poll() is None, f"the process exited before {description}: {process.log.read_text()[-3000:]}"
        assert time.monotonic() < deadline, f"timed out after {TIMEOUT_SECONDS} s waiting until {description}"
        time.sleep(0.2)
