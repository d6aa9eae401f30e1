import { afterEach, beforeEach, expect, test, vi } from "vitest";
import kinds from "../../../../../proto/src/error_kind.rs?raw";
import type { ErrorCode } from "../../web/api/generated";
import generated from "../../web/api/generated.ts?raw";
import type { Account, Query } from "../../web/api/types";

beforeEach(() => {
  vi.resetModules();
  vi.stubGlobal("navigator", { languages: ["de-DE"] });
});
afterEach(() => vi.unstubAllGlobals());

/** Returns the message that a German page displays for an error response. */
async function displayedMessage(status: number, kind: string, filters: Query["filters"] = []): Promise<string> {
  vi.stubGlobal("fetch", () => Promise.resolve(Response.json({ error: "said in English", kind }, { status })));
  const { Client, errorMessage } = await import("../../web/api/client");
  const client = new Client({ name: "key 1", scope: "admin" } as Account, () => undefined);
  const query: Query = { site_id: "shop.test", metrics: ["visitors"], date_range: "all", filters };
  return client.query(query, new AbortController().signal).then(() => "", errorMessage);
}

test("every error kind is translated", async () => {
  const names = [...kinds.matchAll(/Self::\w+ => "(\w+)"/g)].map((match) => match[1] ?? "");
  expect(names).toContain("conflict");
  for (const name of names) expect(await displayedMessage(500, name), name).not.toMatch(/English|^$/);
});

test("an unknown error kind keeps the node's message", async () => expect(await displayedMessage(500, "new")).toBe("said in English"));

test("a deleted segment has its own message", async () => {
  const nested = ["has_done", ["and", [["is", "segment", [99]]]]] satisfies [string, ...unknown[]];
  expect(await displayedMessage(400, "invalid_request", [nested])).toMatch(/Segment gibt es nicht mehr/);
  expect(await displayedMessage(400, "invalid_request")).not.toMatch(/Segment/);
});

test.each(["en", "de"])("every error code has its own message in %s", async (language) => {
  vi.stubGlobal("navigator", { languages: [language] });
  const { ApiError, errorMessage } = await import("../../web/api/http");
  const codes = [...(/type ErrorCode = (.*);/.exec(generated)?.[1] ?? "").matchAll(/\w+/g)].map(([code]) => code as ErrorCode);
  expect(codes).toContain("wrong_totp");
  const messages = codes.map((code) => errorMessage(new ApiError(409, "from the server", "conflict", code)));
  expect(new Set(messages).size).toBe(codes.length);
  expect(messages).not.toContain("from the server");
});

test("English shows the server's message only for invalid input, and only without internal terms", async () => {
  vi.stubGlobal("navigator", { languages: ["en"] });
  const { ApiError, errorMessage } = await import("../../web/api/http");
  expect(errorMessage(new ApiError(400, "the name is empty", "invalid_request"))).toBe("the name is empty");
  expect(errorMessage(new ApiError(409, "node 2 is too old", "conflict"))).toMatch(/Ask your administrator/);
  expect(errorMessage(new ApiError(503, "no replica responds", "unavailable"))).toMatch(/^The server cannot respond/);
});
