import { expect, test } from "vitest";
import { filterForRow, toApi, toContentFilters, toggle, toTrafficFilters, toVisitFilters } from "../../web/model/filters";
import { importedBuckets } from "../../web/model/imported";
import { metricLabel, metricsOf } from "../../web/model/metrics";
import { columnsOf } from "../../web/model/panels";
import { ratingOf } from "../../web/model/vitals";

test("the tile and the lists count the same buyers if orders are the goal", () => {
  const features = { hasSales: true, hasGoal: true, hasOrderGoal: true, basis: "orders" } as const;
  const shown = [...metricsOf(features), ...columnsOf({ dimension: "visit:source" }, features)];
  expect(shown.filter(({ name }) => name === "buyers").map(({ apiName }) => apiName)).toEqual(["buyers", "buyers"]);
});

test("a product filter selects whole visits for traffic, also within a segment", () => {
  const wok = filterForRow("item:name", "Wok");
  for (const filter of [wok, filterForRow("segment", "1")]) {
    expect(toTrafficFilters([filter], [{ id: 1, filters: [toApi(wok)] }])).toEqual([["has_done", ["and", [toApi(wok)]]]]);
  }
});

test.each([
  [undefined, "total_revenue", "Sales"],
  ["orders", "net_revenue", "Net sales"],
  ["items", "item_revenue", "Product sales"],
  ["events", "total_revenue", "Event revenue"],
] as const)("with the basis %s, the tile and the lists show %s as %s", (basis, apiName, label) => {
  const features = { hasSales: true, hasGoal: true, basis };
  const tiles = metricsOf(features).filter(({ kind }) => kind === "money");
  expect(tiles.map((tile) => [tile.apiName, metricLabel(tile, true)])).toEqual([[apiName, label]]);
  expect(columnsOf({ dimension: "visit:source" }, features).at(-1)).toMatchObject({ apiName, label });
});

test("a category and a product select the same items", () => {
  const [category, product] = [filterForRow("item:category", "Iron"), filterForRow("item:name", "Pan")];
  expect(toVisitFilters(toggle([category], product))).toEqual([category, product].map(toApi));
});

test("a search term selects events in its own list, and visits in the others", () => {
  const term = filterForRow("event:search_term", "wok");
  expect(toContentFilters([term], "event:search_term")).toEqual([toApi(term)]);
  expect(toContentFilters([term], "event:page")).toEqual(toVisitFilters([term]));
});

test.each([
  ["lcp", 2_500, "good"],
  ["lcp", 2_501, "moderate"],
  ["inp", 500, "moderate"],
  ["inp", 501, "poor"],
  ["cls", 0, "good"],
  ["cls", 0.251, "poor"],
  ["cls", null, null],
  ["visitors", 1, null],
])("%s of %s is %s", (name, value, rating) => expect(ratingOf(name, value)).toBe(rating));

test.each([
  ["2026-01-31", "2026-02-01", [0, 1]],
  ["2026-02-01", "2026-02-28", [1]],
  ["2026-03-20", "2026-04-05", [2]],
  // These days share a month with the range, but belong to its comparison.
  ["2026-01-01", "2026-01-09", []],
])("imported days from %s to %s mark the months %j", (first, last, expected) =>
  expect(importedBuckets(["2026-01-01", "2026-02-01", "2026-03-01"], { from: "2026-01-10", to: "2026-03-20" }, [[first, last]])).toEqual(
    expected,
  ),
);
