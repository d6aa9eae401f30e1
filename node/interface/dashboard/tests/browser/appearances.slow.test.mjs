// Repeats the other files' accessibility checks in every colour scheme and width. By themselves, they audit one appearance of each view.
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { promisify } from "node:util";

const folder = import.meta.dirname;
// With `NODE_TEST_CONTEXT`, a file would report its results in the runner's binary format.
const env = { ...process.env, NODE_TEST_CONTEXT: undefined, EVERY_APPEARANCE: "1" };

describe("every appearance", { concurrency: 2 }, () => {
  for (const file of readdirSync(folder).filter((file) => /^\w+\.test\.mjs$/.test(file))) {
    const path = join(folder, file);
    if (!readFileSync(path, "utf8").includes("checkView")) continue;
    test(file, () =>
      promisify(execFile)(process.execPath, ["--test-reporter=spec", path], { env }).catch(({ stdout, stderr }) => {
        throw new Error(stdout + stderr);
      }),
    );
  }
});
