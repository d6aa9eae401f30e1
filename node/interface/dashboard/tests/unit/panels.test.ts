import { describe, expect, test } from "vitest";
import {
  columnsOf,
  countsMatchingEvents,
  listRows,
  matchingRows,
  panels,
  productKey,
  type Table,
  withoutUnmeasured,
} from "../../web/model/panels";

const all = Object.values(panels).flat();
const plain = { hasSales: false, hasGoal: false };
const shop = { hasSales: true, hasGoal: true };
const names = (dimension: string, features: typeof plain) =>
  columnsOf(all.find((tab) => tab.dimension === dimension) ?? { dimension }, features).map((column) => column.name);

describe("columns", () => {
  test("include sales if the site has any", () => {
    expect(names("visit:source", plain)).toEqual(["visitors", "bounce_rate"]);
    expect(names("visit:source", shop)).toEqual(["visitors", "buyers", "conversion", "sales"]);
    expect(names("visit:source", { hasSales: true, hasGoal: false })).toEqual(["visitors", "sales"]);
    expect(names("event:page", shop)).toEqual(["visitors", "pageviews", "time_on_page", "scroll_depth", "buyers"]);
    expect(names("event:props:product", shop)).toEqual(["visitors", "events", "sales"]);
  });
  test("of the goals list use each goal's own conversion rate", () =>
    expect(columnsOf({ dimension: "event:goal" }, shop).map((column) => `${column.scope} ${column.apiName}`)).toEqual([
      "all visitors",
      "all events",
      "all conversion_rate",
      "all total_revenue",
    ]));
});

test("lists with goals or sales count whole visits, except for pages", () => {
  expect([countsMatchingEvents("event:page", shop), countsMatchingEvents("visit:source", plain)]).toEqual([true, true]);
  expect([
    countsMatchingEvents("visit:source", shop),
    countsMatchingEvents("event:goal", plain),
    countsMatchingEvents("event:props:plan", plain),
  ]).toEqual([false, false, false]);
});

describe("rows", () => {
  const source = columnsOf({ dimension: "visit:source" }, shop);
  const table = (scope: "all" | "goal", rows: Table["rows"]): Table => ({
    columns: source.filter((column) => column.scope === scope),
    rows,
  });
  const google = {
    dimensions: ["Google"],
    metrics: [90, { value: 12.5, currency: "EUR" }],
    comparison: { metrics: [45, null], change: [100, null] },
  };

  test("join the table of all visitors with the table of buyers", () => {
    const bing = { dimensions: ["Bing"], metrics: [10, null], comparison: { metrics: [0, null], change: [100, null] } };
    const rows = listRows("visit:source", table("all", [google, bing]), table("goal", [{ dimensions: ["Google"], metrics: [3, 3.3] }]));
    expect(rows.map((row) => [row.label, row.cells.visitors, row.cells.buyers, row.cells.conversion, row.change])).toEqual([
      ["Google", 90, 3, 3.3, 100],
      ["Bing", 10, 0, 0, null],
    ]);
  });
  test("follow the order of the primary table", () => {
    const rows = listRows("visit:source", table("goal", [{ dimensions: ["Google"], metrics: [3, 3.3] }]), table("all", [google]));
    expect(rows.map((row) => [row.cells.buyers, row.cells.visitors, row.change])).toEqual([[3, 90, 100]]);
  });
  test("have no buyers until the secondary table arrives", () =>
    expect(listRows("visit:source", table("all", [google]), null)[0]!.cells.buyers).toBeUndefined());
  test("end with the remainder, regardless of its size", () => {
    const rows = listRows("visit:source", table("all", [{ dimensions: ["(other)"], metrics: [900, null] }, google]), null);
    expect(rows.map((row) => [row.value, row.isRemainder])).toEqual([
      ["Google", false],
      ["(other)", true],
    ]);
  });
});

describe("a list", () => {
  const rowsOf = (dimension: string, ...rows: [string, ...(number | null)[]][]) =>
    listRows(
      dimension,
      { columns: columnsOf({ dimension }, plain), rows: rows.map(([value, ...metrics]) => ({ dimensions: [value], metrics })) },
      null,
    );

  test("is searched by label and by value, without its remainder", () => {
    const rows = rowsOf("visit:country", ["DE", 5], ["NL", 4], ["US", 3], ["(other)", 2]);
    expect(matchingRows(rows, "GERM").map((row) => row.value)).toEqual(["DE"]);
    expect(matchingRows(rows, "ther").map((row) => row.value)).toEqual(["NL"]);
    expect(matchingRows(rows, "us").map((row) => row.value)).toEqual(["US"]);
  });
  test("of pages omits time and scroll depth only if no row has them", () => {
    const shown = (...rows: [string, ...(number | null)[]][]) =>
      withoutUnmeasured(columnsOf({ dimension: "event:page" }, plain), rowsOf("event:page", ...rows)).map((column) => column.name);
    expect(shown(["/", 2, 3, null, null])).toEqual(["visitors", "pageviews"]);
    expect(shown(["/", 2, 3, null, null], ["/a", 1, 1, 12, 80])).toEqual(["visitors", "pageviews", "time_on_page", "scroll_depth"]);
  });
});

test("the product property is found by its usual names", () =>
  expect([productKey(["order", "SKU", "Product"]), productKey(["plan"])]).toEqual(["Product", undefined]));

test("no dimension has two tabs", () => expect(new Set(all.map((tab) => tab.dimension)).size).toBe(all.length));
