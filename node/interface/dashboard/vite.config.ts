import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import type { Rolldown } from "vite";
import solid from "vite-plugin-solid";
import { defineConfig } from "vitest/config";
import { icons } from "./icons.mjs";
import { world } from "./world.mjs";

const root = fileURLToPath(new URL("web/", import.meta.url));

/**
 * Returns the name of the output for a source file, such as `analyses-funnels-page`. Many sources have the same file name, and the bundler
 * would number their outputs, so that a new page could rename the others.
 */
const outputName = (source: string): string =>
  source
    .replace(root, "")
    .replace(/^\0?virtual:/, "")
    .replace(/(\/index)?\.\w+$/, "")
    .replaceAll("/", "-");

/** A chunk that several pages share has no facade module. The bundler names it after one of its modules. */
function chunkFileNames({ facadeModuleId, moduleIds, name }: Rolldown.PreRenderedChunk): string {
  const source = facadeModuleId ?? moduleIds.findLast((id) => id.startsWith(root) && basename(id).startsWith(name + "."));
  return `assets/${outputName(source ?? name)}.js`;
}

function assetFileNames({ originalFileNames: [source] }: Rolldown.PreRenderedAsset): string {
  return `assets/${source ? outputName(source) : "[name]"}[extname]`;
}

export default defineConfig({
  root,
  // The files refer to each other by relative URLs and have no hashes in their names, because `build.rs` moves them to a versioned path.
  base: "./",
  plugins: [solid(), world(), icons()],
  build: {
    outDir: "../node_modules/.built",
    emptyOutDir: true,
    // Include the licence notices of the bundled libraries.
    license: { fileName: "licenses.md" },
    target: "es2022",
    // The Content-Security-Policy does not allow inlined assets.
    assetsInlineLimit: 0,
    modulePreload: false,
    rolldownOptions: {
      output: {
        entryFileNames: "assets/index.js",
        chunkFileNames,
        assetFileNames,
        // The modules that every page needs compress better as one file.
        codeSplitting: { groups: [{ name: "shared", tags: ["$initial"] }] },
      },
    },
    reportCompressedSize: true,
  },
  test: {
    root: ".",
    include: ["tests/unit/**/*.test.ts"],
    environment: "node",
  },
});
