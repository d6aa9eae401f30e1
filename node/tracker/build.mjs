// Builds the scripts, the modules that the default script imports, and the licence notices of the bundled packages.

import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { minify } from "terser";

process.chdir(fileURLToPath(new URL(".", import.meta.url)));
const output = "node_modules/.built";
/** These options give the smallest default script after gzip. */
const compress = { passes: 3, inline: 1, hoist_funs: true, unsafe_arrows: true };
const bundledPackages = new Set();

async function bundle(source, name, format) {
  const { outputFiles, metafile } = await build({
    absWorkingDir: process.cwd(),
    entryPoints: [source],
    bundle: true,
    minifySyntax: true,
    format: "esm",
    target: "es2019",
    supported: { "dynamic-import": true },
    metafile: true,
    write: false,
  });
  const packages = new Set(Object.keys(metafile.inputs).flatMap((path) => /^node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1] ?? []));
  for (const each of packages) bundledPackages.add(each);
  // Terser inlines functions, which esbuild does not. The default script needs that to fit its size limit.
  const { code } = await minify(outputFiles[0].text, { module: true, ecma: 2019, compress });
  const credits = [...packages].map((each) => `/*! Includes ${describe(each)}. */\n`).join("");
  writeFileSync(`${output}/${name}`, credits + (format === "script" ? `(()=>{${code}})()` : code));
}

function describe(name) {
  const { version, license } = JSON.parse(readFileSync(`node_modules/${name}/package.json`, "utf8"));
  return `${name} ${version} (${license})`;
}

rmSync(output, { recursive: true, force: true });
mkdirSync(output);
for (const name of ["ringtail", "ringtail.full", "plausible", "matomo", "umami"]) await bundle(`web/${name}.ts`, `${name}.js`, "script");
for (const file of readdirSync("web/modules").filter((file) => file.endsWith(".ts"))) {
  await bundle(`web/modules/${file}`, `ringtail.${file.replace(/ts$/, "js")}`, "module");
}
const notices = [...bundledPackages].map((name) => `${describe(name)}\n\n${readFileSync(`node_modules/${name}/LICENSE`, "utf8")}`);
writeFileSync(`${output}/licenses.txt`, notices.join("\n"));
