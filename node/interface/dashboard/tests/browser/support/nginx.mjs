// Runs nginx on the loopback address, as one process in a temporary directory.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "./wait.mjs";

const program = process.env.NGINX_BIN ?? "/usr/sbin/nginx";

export const proxyLogin = { username: "office", password: "d@@r" };
/** The directives that require `proxyLogin`. */
export const basicAuthentication = 'auth_basic "Office"; auth_basic_user_file users;';

/** `locations` is the content of the server block. */
export async function startNginx(port, locations) {
  const directory = await mkdtemp(join(tmpdir(), "ringtail-nginx-"));
  const buffers = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`).join(" ");
  const configuration = `daemon off; master_process off; pid pid; events {}
    http { access_log off; ${buffers} server { listen 127.0.0.1:${port}; ${locations} } }`;
  await writeFile(join(directory, "nginx.conf"), configuration);
  await writeFile(join(directory, "users"), `${proxyLogin.username}:{PLAIN}${proxyLogin.password}\n`);
  const running = spawn(program, ["-p", directory, "-c", "nginx.conf", "-e", "stderr"], { stdio: ["ignore", "ignore", "inherit"] });
  const kill = () => running.kill("SIGKILL");
  process.once("exit", kill);
  await once(running, "spawn");
  const exited = once(running, "exit");
  // nginx writes this file after it has opened its port.
  await eventually(() => running.exitCode !== null || existsSync(join(directory, "pid")), true);
  if (running.exitCode !== null) throw new Error(`nginx exited with ${running.exitCode}`);
  return {
    async stop() {
      kill();
      await exited;
      await rm(directory, { recursive: true });
    },
  };
}
