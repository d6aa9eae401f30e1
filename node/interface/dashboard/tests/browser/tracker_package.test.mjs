// The tracker's npm package, installed from its tarball into a Vite app.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { cp, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { node } from "./support/shared.mjs";
import { openTrackedSite } from "./support/tracked_site.mjs";

const tracker = fileURLToPath(new URL("../../../../tracker", import.meta.url));
const tool = (name) => fileURLToPath(new URL(`../../node_modules/.bin/${name}`, import.meta.url));
const run = (cwd, program, ...words) =>
  promisify(execFile)(program, words, { cwd, env: { ...process.env, VITE_API: `${node.url}/api/event` } });

describe("the tracker's npm package", () => {
  let app;
  before(async () => {
    app = await mkdtemp(join(tmpdir(), "ringtail-package-"));
    await run(tracker, "npm", "pack", "--offline", "--pack-destination", app);
    const [tarball] = await readdir(app);
    await cp(join(tracker, "tests/app"), app, { recursive: true });
    await run(app, "npm", "install", "--offline", "--no-audit", `./${tarball}`);
  });
  after(() => rm(app, { recursive: true, force: true }));

  test("its types accept the app and reject its marked mistakes", async () => {
    for (const module of ["preserve", "nodenext"]) assert.equal((await run(app, tool("tsc"), "--module", module)).stdout, "");
  });

  test("it does nothing during server rendering", async () => {
    assert.equal((await run(app, process.execPath, "server.mjs")).stdout, "https://pay.test/ undefined\n");
  });

  test("the built app counts a user and an order", async (t) => {
    await run(app, tool("vite"), "build");
    const { url, page, context, eventAfter, expectReport } = await openTrackedSite(t, "package.test", (path) => {
      const file = join(app, "dist", path === "/" ? "index.html" : path);
      return existsSync(file) ? { body: readFileSync(file), type: path === "/" ? "text/html" : "text/javascript" } : { status: 404 };
    });
    const requested = [];
    page.on("request", (request) => requested.push(request.url()));
    await page.goto(url);
    assert.match(await page.textContent("output"), /needs the setting `api`/);
    assert.deepEqual(await context.cookies(), []);
    const order = await eventAfter("purchase", () => page.click("button"));
    assert.equal(order.user_id, "ann");
    assert.equal(order.visitor, (await context.cookies()).find(({ name }) => name === "ringtail_id").value);
    await expectReport(["pageviews", "users", "orders", "gross_revenue"], [], [[1, 1, 1, 24]]);
    assert.deepEqual(requested.flatMap((each) => /cookie|vitals|ecommerce/.exec(each) ?? []).sort(), ["cookie", "vitals"]);
  });
});
