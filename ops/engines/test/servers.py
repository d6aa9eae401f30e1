"""A node and an object store on loopback. Each is ended by the `contextlib.ExitStack` that it is given."""

import contextlib
import http.client
import json
import os
import pathlib
import secrets
import socket
import subprocess
import time

PATIENCE_SECONDS = 300


class Store:
    """SeaweedFS with one bucket, which it shows to one pair of keys."""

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
            # It has no flag for the place of these.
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
        wait_for("the store refuses a request without keys", self.refuses_strangers, process)
        # A bucket is a folder of the filer.
        status, said = request(f"127.0.0.1:{ports['filer.port']}", "POST", f"/buckets/{self.bucket}/")
        assert status == 201, (status, said)

    def refuses_strangers(self):
        return request(self.address, "GET", f"/{self.bucket}")[0] == 403

    def environment(self):
        return {"AWS_ACCESS_KEY_ID": self.key_id, "AWS_SECRET_ACCESS_KEY": self.secret}


class Node:
    """One process of `ringtail serve`."""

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
        """What it prints."""
        command = [self.binary, *arguments, "--server", f"http://{self.http}"]
        return output(command, env={**os.environ, "RINGTAIL_TOKEN": self.token})

    def ask(self, method, path, document=None):
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        status, answer = request(self.http, method, path, None if document is None else json.dumps(document), headers)
        assert status in (200, 201), (path, status, answer)
        return json.loads(answer)

    def seal(self):
        """Returns when all is in the archive."""

        def is_sealed():
            visits = self.ask("POST", "/api/v1/archive/seal", {})["visits"]
            return visits == 0 and all(group["unsealed"] is None for group in self.ask("GET", "/api/v1/archive")["groups"])

        wait_for("all is archived", is_sealed)

    def paths(self):
        return self.command("archive", "ls", "--paths")


class Failed(Exception):
    """A program or a query ended with this error."""


def output(command, **options):
    done = subprocess.run(command, check=False, capture_output=True, text=True, timeout=PATIENCE_SECONDS, **options)
    if done.returncode:
        raise Failed(done.stderr or done.stdout)
    return done.stdout


def start(command, folder, stack, **options):
    """A process that works in this folder and writes its log there."""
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
    """Status and body; 0 while nothing listens."""
    with contextlib.closing(http.client.HTTPConnection(address, timeout=PATIENCE_SECONDS)) as connection:
        try:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
        except ConnectionError:
            return 0, b""
        return response.status, response.read()


def wait_for(what, condition, process=None):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        assert not process or process.poll() is None, f"ended before {what}: {process.log.read_text()[-3000:]}"
        assert time.monotonic() < deadline, f"not within {PATIENCE_SECONDS} s: {what}"
        time.sleep(0.2)
