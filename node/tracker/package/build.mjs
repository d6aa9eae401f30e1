// Builds the contents of the npm package. `npm pack` runs this script in the tracker's folder.

import { execFileSync } from "node:child_process";
import { copyFileSync, rmSync } from "node:fs";
import { build } from "esbuild";

const output = "package/dist";
const declarations = "node_modules/.declarations";

rmSync(output, { recursive: true, force: true });
await build({
  entryPoints: ["web/index.ts"],
  outdir: output,
  bundle: true,
  splitting: true,
  format: "esm",
  target: "es2020",
  logLevel: "warning",
});
execFileSync("tsc", ["--noEmit", "false", "--declaration", "--emitDeclarationOnly", "--rootDir", "web", "--outDir", declarations], {
  stdio: "inherit",
});
for (const file of ["index.d.ts", "types.d.ts"]) copyFileSync(`${declarations}/${file}`, `${output}/${file}`);
copyFileSync("../../LICENSE", `${output}/LICENSE`);
copyFileSync("dist/licenses.txt", `${output}/third-party-licenses.txt`);
