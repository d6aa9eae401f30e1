// Creates accounts and signs browsers in, for tests whose subject is not the sign-in form.
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { en } from "./text.mjs";

export const password = "violet tundra kettle 58";

/** Creates an account with `password`. `fields` may set `name` and `operator`. */
export const addUser = (node, email, fields = {}) => node.post("/api/v1/users", { email, password, ...fields });

/** Gives an existing user a role. `path` is the API path of a site or team. */
export const addMember = (node, path, email, role) => node.post(`${path}/members`, { email, role });

/** Sets the session cookie in the page's browser context, and returns a function that calls the API with it. */
export async function signIn(page, node, email) {
  const api = sessionApi(page, node);
  await api("POST", "/api/v1/sign-in", { email, password });
  return api;
}

/** Returns a function that calls the API with the page's cookie and returns the JSON response. It fails unless the status is 2xx. */
export const sessionApi = (page, node) => async (method, path, data) => {
  const headers = { Origin: node.url, "Content-Type": "application/json" };
  const response = await page.request.fetch(node.url + path, { method, data, headers });
  const body = await response.text();
  assert.ok(response.ok(), `${method} ${path} returned ${response.status()}: ${body}`);
  return body ? JSON.parse(body) : undefined;
};

/** Fills in and submits the sign-in form on the open page. */
export async function submitSignIn(page, email, secret = password) {
  await page.getByLabel(en.signIn.email).fill(email);
  await page.getByLabel(en.signIn.password, { exact: true }).fill(secret);
  await page.getByRole("button", { name: en.signIn.submit, exact: true }).click();
}

/** Opens the account menu and clicks one of its entries. */
export async function chooseFromMenu(page, name) {
  await page.getByRole("button", { name: en.app.nav.menu }).click();
  await page.getByRole("navigation", { name: en.app.nav.menu }).getByText(name, { exact: true }).click();
}

/** Returns a function that yields TOTP codes (RFC 6238) for a Base32 secret. Each code is for a later time step than the previous one. */
export function authenticator(secret) {
  const bits = [...secret.replace(/[\s=]/g, "")].map((digit) =>
    "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".indexOf(digit).toString(2).padStart(5, "0"),
  );
  const key = Buffer.from(
    bits
      .join("")
      .match(/.{8}/g)
      .map((byte) => Number.parseInt(byte, 2)),
  );
  let step = 0;
  return () => {
    const now = Math.floor(Date.now() / 30_000);
    step = Math.max(step + 1, now);
    assert.ok(step <= now + 1, "the node accepts only two codes at a time; use a recovery code");
    const counter = Buffer.alloc(8);
    counter.writeBigUInt64BE(BigInt(step));
    const hash = createHmac("sha1", key).update(counter).digest();
    return String((hash.readUInt32BE(hash[19] & 15) & 0x7fffffff) % 1_000_000).padStart(6, "0");
  };
}
