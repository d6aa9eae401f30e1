import solid from "vite-plugin-solid";
import { defineConfig } from "vitest/config";
import { icons } from "./icons.mjs";
import { world } from "./world.mjs";

export default defineConfig({
  root: "web",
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
    // The modules that every page needs compress better as one file.
    rolldownOptions: { output: { codeSplitting: { groups: [{ name: "shared", tags: ["$initial"] }] } } },
    reportCompressedSize: true,
  },
  test: {
    root: ".",
    include: ["tests/unit/**/*.test.ts"],
    environment: "node",
  },
});
