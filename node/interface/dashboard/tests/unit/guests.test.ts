import { afterEach, expect, test, vi } from "vitest";
import type { GuestScope } from "../../web/api/generated";
import { withoutCookies } from "../../web/api/http";
import { offeredDimensions } from "../../web/model/dimensions";
import { readFilters, writeFilter } from "../../web/model/filters";
import { allowedFilters, showsDimension, showsTab, toggleGuestFilter } from "../../web/model/guest_queries";
import { shows, showsPage } from "../../web/model/guest_scope";
import { columns, knownValuesTab, listRows } from "../../web/model/panels";
import { type ReportPage, reportPages } from "../../web/model/routes";

const scope: GuestScope = { reports: ["pages", "locations", "products", "retention", "realtime"] };

afterEach(() => void vi.unstubAllGlobals());

test("a scope selects the pages, and its other options override its reports", () => {
  expect(reportPages.filter((page) => showsPage(scope, page))).toEqual(["dashboard", "sales", "content", "retention"]);
  expect(reportPages.every((page) => showsPage(undefined, page))).toBe(true);
  expect([shows(scope, "realtime"), shows({ ...scope, segment: 0 }, "realtime")]).toEqual([true, false]);
  expect([shows(scope, "products"), shows({ ...scope, hide_sales: true }, "products")]).toEqual([true, false]);
});

test("every dimension in a menu but the amount belongs to a report", () => {
  const all: GuestScope = { reports: ["pages", "sources", "locations", "devices", "audience", "goals", "products", "search_terms"] };
  expect(offeredDimensions.filter((dimension) => !showsDimension(all, dimension))).toEqual(["event:revenue"]);
  expect(showsDimension(all, "event:props:customer")).toBe(false);
});

test("only the filters that fit the scope and the page are read from the URL", () => {
  const [country, path, product] = ["is,visit:country,DE", "is,event:page,/a", "is,item:name,Wok"] as const;
  const filters = readFilters([country, path, product, "is,visit:city,A,B", "has_done,event:page,/b", "is,visit:os,Mac", "is,segment,1"]);
  const kept = (page: ReportPage) => allowedFilters(scope, page, filters).map(writeFilter);
  expect([kept("dashboard"), kept("sales"), kept("retention")]).toEqual([[country, path], [country, product], []]);
  expect(allowedFilters(undefined, "retention", filters)).toHaveLength(7);
});

test("a click sets, replaces or removes the one value of a dimension", () => {
  const filters = toggleGuestFilter(toggleGuestFilter([], "event:goal", "A"), "event:goal", "B");
  expect(filters.map(writeFilter)).toEqual(["is,event:goal,B"]);
  expect(toggleGuestFilter(filters, "event:goal", "B")).toEqual([]);
});

test("a tab is shown only if its own filters are allowed", () => {
  expect(showsTab(scope, knownValuesTab("visit:city"))).toBe(true);
  expect(showsTab(scope, { dimension: "event:page", filters: [["is", "event:name", ["404"]]] })).toBe(false);
});

test("a hidden row is not shown as zero", () => {
  const primary = { columns: [columns.visitors], rows: [{ dimensions: ["DE"], metrics: [9] }] };
  const [row] = listRows("visit:country", primary, { columns: [columns.buyers], rows: [], hidesRows: true });
  expect(row?.cells).toEqual({ visitors: 9, buyers: null });
});

test("a guest changes to the key header only after a proxy has refused a request", async () => {
  const responses = [
    Response.json({ error: "revoked", kind: "unauthenticated" }, { status: 401 }),
    new Response("<html>", { status: 401 }),
  ];
  const sent: string[] = [];
  vi.stubGlobal("fetch", async (_: string, { headers, credentials }: RequestInit) => {
    sent.push(`${[...new Headers(headers).keys()]} ${credentials}`);
    return responses.shift() ?? new Response();
  });
  const send = () => withoutCookies("key")("/api/v1/session", {});
  await expect(send()).rejects.toThrow("revoked");
  await send();
  await send();
  expect(sent).toEqual(["authorization omit", "authorization omit", "x-ringtail-key same-origin", "x-ringtail-key same-origin"]);
});
