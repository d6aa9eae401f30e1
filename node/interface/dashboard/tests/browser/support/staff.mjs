// A node of its own, with signed-in accounts that have a role on every site that the owner adds.
import assert from "node:assert/strict";
import { addMember, addUser, signIn } from "./accounts.mjs";
import { chromium } from "./browser.mjs";
import { freePort, startNode } from "./node.mjs";

export const userAgent = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36";

/** `roles` names the accounts besides the owner's. Each account has the members of `chromium.merchant()`, `api` and `open(path)`. */
export async function startStaff({ roles = [], settings } = {}) {
  const node = await startNode({ settings, port: await freePort() });
  const accounts = {};
  const stop = async () => {
    try {
      for (const account of Object.values(accounts)) await account.close();
    } finally {
      await node.kill();
    }
  };
  try {
    for (const role of ["owner", ...roles]) {
      const email = `${role}@staff.test`;
      await addUser(node, email);
      const merchant = await chromium.merchant();
      accounts[role] = { ...merchant, email, open: (path) => merchant.page.goto(node.url + path) };
      accounts[role].api = await signIn(merchant.page, node, email);
    }
  } catch (error) {
    await node.kill();
    throw error;
  }
  return {
    node,
    ...accounts,
    stop,
    async addSite(domain) {
      const site = await accounts.owner.api("POST", "/api/v1/sites", { domain });
      for (const role of roles) await addMember(node, `/api/v1/sites/${domain}`, accounts[role].email, role);
      return site;
    },
    /** Sends events with the admin key. Each may have a `path` instead of a URL, and is a page view unless it has a name. */
    async send(domain, events) {
      const complete = ({ path = "/", ...event }) => ({
        name: "pageview",
        url: `https://${domain}${path}`,
        user_agent: userAgent,
        ...event,
      });
      const receipt = await node.post("/api/v1/events", { site: domain, events: events.map(complete) });
      assert.equal(receipt.accepted, events.length, JSON.stringify(receipt));
    },
    total: async (domain, metric) => (await node.query({ site_id: domain, metrics: [metric], date_range: "all" })).results[0].metrics[0],
  };
}
