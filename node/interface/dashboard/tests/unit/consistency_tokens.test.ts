import { afterEach, expect, test, vi } from "vitest";
import { Client } from "../../web/api/client";
import type { Query } from "../../web/api/types";

const query: Query = { site_id: "a.test", metrics: ["visitors"], date_range: "all" };

/** Stubs `fetch` to return these responses in order. Returns the list of received queries. */
function node(responses: { status?: number; session?: string }[]): Query[] {
  const queries: Query[] = [];
  vi.stubGlobal("fetch", async (_path: string, init: RequestInit) => {
    queries.push(JSON.parse(init.body as string) as Query);
    const { status = 200, ...meta } = responses[queries.length - 1] ?? {};
    return new Response(JSON.stringify({ results: [], meta, error: "refused" }), { status });
  });
  return queries;
}

const runQuery = (client: Client, site: string) => client.query({ ...query, site_id: site }, new AbortController().signal);

afterEach(() => vi.unstubAllGlobals());

test("each query sends the consistency token of its own last response", async () => {
  const queries = node([{ session: "total 1" }, { session: "line 1" }, { session: "other 1" }, { session: "total 2" }, {}, {}]);
  const client = new Client({ name: "key 1", scope: "read", site: null }, () => undefined);
  const line: Query = { ...query, dimensions: ["time"] };
  const signal = new AbortController().signal;
  await client.query(query, signal);
  await client.query(line, signal);
  await runQuery(client, "b.test");
  await client.query(query, signal);
  await client.query(query, signal);
  await client.query(line, signal);
  const sessions = queries.map((query) => query.session);
  expect(sessions).toEqual([undefined, undefined, undefined, "total 1", "total 2", "line 1"]);
});

test("a rejected consistency token is dropped, and the query is retried without it", async () => {
  const queries = node([{ session: "seven" }, { status: 400 }, {}, { status: 400 }]);
  const client = new Client({ name: "key 1", scope: "read", site: null }, () => undefined);
  await runQuery(client, "a.test");
  await runQuery(client, "a.test");
  expect(queries.map((query) => query.session)).toEqual([undefined, "seven", undefined]);
  await expect(runQuery(client, "a.test")).rejects.toThrow("refused");
  expect(queries).toHaveLength(4);
});
