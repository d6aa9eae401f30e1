// Runs dnsmasq on the loopback address, without an upstream server.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { freePort } from "./node.mjs";

const program = process.env.DNSMASQ ?? "/usr/sbin/dnsmasq";

export async function startDns() {
  const port = await freePort();
  let running;
  const stop = async () => {
    running.kill();
    await once(running, "exit");
  };
  const start = async (records) => {
    const isolated = ["--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/#/", "--bind-interfaces"];
    const texts = Object.entries(records).map(([name, value]) => `--txt-record=${name},${value}`);
    running = spawn(program, [...isolated, "--listen-address=127.0.0.1", `--port=${port}`, ...texts], {
      stdio: ["ignore", "ignore", "pipe"],
    });
    await once(running, "spawn");
    const [line] = await once(createInterface(running.stderr), "line");
    if (!line.includes("started")) throw new Error(`dnsmasq did not start: ${line}`);
  };
  await start({});
  return {
    /** The setting that makes a node use only this server. */
    settings: { RINGTAIL_DNS_SERVERS: `[127.0.0.1:${port}]` },
    /** Replaces all TXT records. `records` maps names to values. */
    async publish(records) {
      await stop();
      await start(records);
    },
    stop,
  };
}
