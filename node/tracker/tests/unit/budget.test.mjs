import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { scriptUrl } from "./browser.mjs";

for (const [name, bytesMax] of [
  ["ringtail.js", 2_400],
  ["ringtail.cookie.js", 2_100],
  ["ringtail.full.js", 10_000],
  ["plausible.js", 2_800],
  ["matomo.js", 5_000],
  ["umami.js", 2_600],
]) {
  test(`${name} fits into ${bytesMax} bytes, minified and gzipped`, () => {
    // Level 6 is the usual compression level of web servers.
    const bytes = gzipSync(readFileSync(scriptUrl(name)), { level: 6 }).length;
    assert.ok(bytes <= bytesMax, `${bytes} bytes`);
  });
}
