// A Ringtail node with free ports and a temporary data directory.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

export class TestNode {
  #process;
  #token;

  /** Starts `RINGTAIL_BIN` and waits until it is ready. */
  async start() {
    assert.ok(process.env.RINGTAIL_BIN, "RINGTAIL_BIN must name the binary under test");
    const folder = mkdtempSync(join(tmpdir(), "ringtail-sdks-"));
    const ports = ["http", "grpc", "peer", "postgres"].flatMap((name) => [`--${name}`, "127.0.0.1:0"]);
    this.#process = spawn(process.env.RINGTAIL_BIN, ["serve", "--data-dir", folder, ...ports], {
      env: { PATH: process.env.PATH, RINGTAIL_LOG: "warn", RINGTAIL_PARTITIONS: "1" },
      stdio: ["ignore", "pipe", "inherit"],
    });
    // These handlers also clean up after a crash or an interrupt, which skips `stop`.
    process.once("exit", () => {
      this.#process.kill("SIGKILL");
      rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    });
    for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
    await once(this.#process, "spawn");

    const { value: line } = await createInterface(this.#process.stdout)[Symbol.asyncIterator]().next();
    assert.ok(line, "the node exited before it was ready");
    const addresses = JSON.parse(line);
    this.url = new URL(`http://${addresses.http}`);
    this.grpcUrl = new URL(`http://${addresses.grpc}`);
    this.#token = readFileSync(join(folder, "admin.token"), "utf8").trim();
  }

  /** Kills the node and waits for its exit. */
  async stop() {
    if (this.#process?.kill("SIGKILL")) await once(this.#process, "exit");
  }

  /** Calls the HTTP API with the admin token and returns the response body. Fails unless the status is 2xx. */
  async call(method, path, body) {
    const headers = { authorization: `Bearer ${this.#token}`, "content-type": "application/json" };
    const response = await fetch(new URL(path, this.url), { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
    return JSON.parse(text);
  }

  /** Creates a site with one source. It is about noon in the site's time zone, so neither the date nor the salt changes in a test. */
  async createSite(domain, source) {
    const hoursAfterNoon = new Date().getUTCHours() - 12;
    const timezone = `Etc/GMT${hoursAfterNoon < 0 ? "" : "+"}${hoursAfterNoon}`;
    await this.call("POST", "/api/v1/sites", { domain, timezone });
    await this.call("POST", `/api/v1/sites/${domain}/sources`, source);
  }

  /** Returns today's report as sorted, nonzero rows of dimensions and metrics. Amounts are formatted like `12.5 EUR`. */
  async report(domain, dimensions, metrics) {
    const { results } = await this.call("POST", "/api/v2/query", { site_id: domain, date_range: "day", dimensions, metrics });
    const format = (cell) => (cell?.currency ? `${cell.value} ${cell.currency}` : cell);
    // An event without a page, such as a server's order, adds a row with zero page views.
    const rows = results.filter((row) => row.metrics.some(Boolean));
    return rows.map((row) => [...row.dimensions, ...row.metrics.map(format)]).sort();
  }
}
