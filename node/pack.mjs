// Copies a front end's build output to `dist/`, which the node embeds. Run it in the front end's folder: node pack.mjs BUILT SOURCE…
//
// Each file in `dist/` gets compressed variants. `dist.sha256` lists the hashes of the sources and outputs, so that `cargo xtask
// verify` can detect an outdated build without Node.js.
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants, gunzipSync, gzipSync } from "node:zlib";

const variants = [
  {
    extension: ".br",
    compress: (bytes) =>
      brotliCompressSync(bytes, {
        params: { [constants.BROTLI_PARAM_QUALITY]: 11, [constants.BROTLI_PARAM_SIZE_HINT]: bytes.length },
      }),
    decompress: brotliDecompressSync,
  },
  { extension: ".gz", compress: (bytes) => gzipSync(bytes, { level: 9 }), decompress: gunzipSync },
];

/** Returns all files below a directory, or the path itself if it is a file. */
function filesOf(path) {
  if (!statSync(path).isDirectory()) return [path];
  return readdirSync(path).flatMap((name) => filesOf(join(path, name)));
}

/** Returns the contents of a file, or `undefined` if it does not exist. */
function readIfExists(path) {
  return existsSync(path) ? readFileSync(path) : undefined;
}

/** Reuses an existing variant with the same contents, because other Node.js versions may compress to different bytes. */
function compressed(variant, path, bytes) {
  const packed = readIfExists(path);
  try {
    if (packed && variant.decompress(packed).equals(bytes)) return packed;
  } catch {
    // The existing variant is corrupt.
  }
  return variant.compress(bytes);
}

/** Skips unchanged files, because a new modification time makes Cargo rebuild the crate. */
function write(path, bytes) {
  if (readIfExists(path)?.equals(bytes)) return;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, bytes);
}

const [built, ...sources] = process.argv.slice(2);
const results = new Map();
for (const file of filesOf(built)) {
  const path = join("dist", relative(built, file));
  const bytes = readFileSync(file);
  results.set(path, bytes);
  for (const variant of variants) {
    const packed = compressed(variant, path + variant.extension, bytes);
    if (packed.length < bytes.length) results.set(path + variant.extension, packed);
  }
}

for (const path of existsSync("dist") ? filesOf("dist") : []) {
  if (!results.has(path)) rmSync(path);
}
for (const [path, bytes] of results) write(path, bytes);

const hashed = [...sources.flatMap(filesOf), ...results.keys()].sort();
const line = (path) => `${createHash("sha256").update(readFileSync(path)).digest("hex")}  ${path}\n`;
write("dist.sha256", Buffer.from(hashed.map(line).join("")));
