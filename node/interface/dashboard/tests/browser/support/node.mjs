// Runs a real node in a temporary directory.
import { execFile, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";

const run = promisify(execFile);
const startMsMax = 120_000;
const stopMsMax = 120_000;

function binary() {
  const path = process.env.RINGTAIL_BIN;
  if (!path || !existsSync(path)) {
    throw new Error("set RINGTAIL_BIN to the path of a `ringtail` binary, such as the one from `cargo build -p ringtail`");
  }
  return path;
}

/**
 * Returns a loopback port that is free now, for a server whose URL must be known before it starts. It is below the range from which the
 * kernel assigns ports, so that other tests do not get it in the meantime.
 */
export async function freePort() {
  for (;;) {
    const port = randomInt(20_000, 32_000);
    const server = createServer().listen(port, "127.0.0.1");
    try {
      await once(server, "listening");
    } catch (error) {
      if (error.code === "EADDRINUSE") continue;
      throw error;
    }
    await once(server.close(), "close");
    return port;
  }
}

/**
 * Starts a node. `joins` is a node whose ring it joins, and `settings` are extra environment variables. With `port`, the node serves HTTP
 * on that port and uses it in its public URL.
 */
export async function startNode({ joins, settings, port = 0 } = {}) {
  const program = binary();
  const directory = await mkdtemp(join(tmpdir(), "ringtail-browser-"));
  const addresses = ["--http", `127.0.0.1:${port}`, ...["--grpc", "--postgres", "--peer"].flatMap((name) => [name, "127.0.0.1:0"])];
  const joining = joins ? ["--join", joins.peer, "--token", (await joins.cli("token", "create")).token] : [];
  const process_ = spawn(program, ["serve", "--data-dir", directory, ...addresses, ...joining], {
    stdio: ["ignore", "pipe", "pipe"],
    // Each partition costs CPU time even while it is idle.
    env: { ...process.env, RINGTAIL_PARTITIONS: "2", ...(port && { RINGTAIL_PUBLIC_URL: `http://127.0.0.1:${port}` }), ...settings },
  });
  // A test file that fails before its hooks are registered must not leave the node running.
  process.once("exit", () => process_.kill("SIGKILL"));
  let log = "";
  process_.stderr.on("data", (data) => (log = (log + data).slice(-20_000)));
  const exited = once(process_, "exit");

  const line = await Promise.race([
    once(createInterface(process_.stdout), "line").then(([line]) => line),
    exited.then(([code]) => Promise.reject(new Error(`the node exited with ${code} before it was ready:\n${log}`))),
    delay(startMsMax).then(() => Promise.reject(new Error(`the node was not ready within ${startMsMax} ms:\n${log}`))),
  ]);
  const { http, peer, setup_url: setupUrl } = JSON.parse(line);
  const url = "http://" + http;
  const token = joins?.token ?? (await readFile(join(directory, "admin.token"), "utf8")).trim();

  const api = async (method, path, body) => {
    const response = await fetch(url + path, {
      method,
      headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" },
      body: JSON.stringify(body),
    });
    const result = await response.text();
    if (!response.ok) throw new Error(`${method} ${path} returned ${response.status}: ${result}`);
    return result ? JSON.parse(result) : undefined;
  };
  const cliAt = async (server, ...words) => {
    const { stdout } = await run(program, [...words, "--json", "--server", server, "--token", token], { maxBuffer: 1 << 24 });
    return JSON.parse(stdout);
  };
  const post = (path, body) => api("POST", path, body);

  return {
    url,
    peer,
    token,
    /** The link that creates the operator's account. */
    setupUrl,
    /** Sends a request with the admin key and returns its JSON response. Fails unless the status is 2xx. */
    api,
    /** Runs a CLI command against this node and returns its JSON output. */
    cli: (...words) => cliAt(url, ...words),
    /** Like `cli`, with the address of a proxy as the first argument. */
    cliAt,
    query: (body) => post("/api/v2/query", body),
    post,
    delete: (path) => api("DELETE", path),
    /** Kills the node to simulate a crash. */
    async kill() {
      process_.kill("SIGKILL");
      await exited;
      await rm(directory, { recursive: true, force: true });
    },
    /** Stops the node gracefully, removes its data, and returns its exit code. */
    async stop() {
      process_.kill("SIGTERM");
      const [code] = await Promise.race([
        exited,
        delay(stopMsMax).then(() => {
          process_.kill("SIGKILL");
          throw new Error(`the node did not stop within ${stopMsMax} ms:\n${log}`);
        }),
      ]);
      await rm(directory, { recursive: true, force: true });
      return code;
    },
  };
}

function delay(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms).unref());
}
