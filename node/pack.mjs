// Copies a front end's build output to `dist/`, which the node embeds. Run it in the front end's folder: node pack.mjs BUILT SOURCE…
//
// `dist.sha256` lists the hashes of the sources and outputs, so that `cargo xtask verify` can detect an outdated build without Node.js.
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

/** Returns all files below a directory, or the path itself if it is a file. */
function filesOf(path) {
  if (!statSync(path).isDirectory()) return [path];
  return readdirSync(path).flatMap((name) => filesOf(join(path, name)));
}

/** Skips unchanged files, because a new modification time makes Cargo rebuild the crate. */
function write(path, bytes) {
  if (existsSync(path) && readFileSync(path).equals(bytes)) return;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, bytes);
}

const [built, ...sources] = process.argv.slice(2);
const results = new Map(filesOf(built).map((file) => [join("dist", relative(built, file)), readFileSync(file)]));

for (const path of existsSync("dist") ? filesOf("dist") : []) {
  if (!results.has(path)) rmSync(path);
}
for (const [path, bytes] of results) write(path, bytes);

const hashed = [...sources.flatMap(filesOf), ...results.keys()].sort();
const line = (path) => `${createHash("sha256").update(readFileSync(path)).digest("hex")}  ${path}\n`;
write("dist.sha256", Buffer.from(hashed.map(line).join("")));
