// Builds ringtail.js and plausible.js as minified classic scripts for ES2017 browsers.

import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

await build({
  entryPoints: [here("web/ringtail.ts"), here("web/plausible.ts")],
  outdir: here("node_modules/.built"),
  bundle: true,
  minify: true,
  format: "iife",
  target: "es2017",
  charset: "utf8",
  legalComments: "none",
  logLevel: "warning",
});
