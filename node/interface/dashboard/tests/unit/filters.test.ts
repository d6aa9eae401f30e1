import { describe, expect, test } from "vitest";
import {
  expandSegments,
  type Filter,
  filterForRow,
  filterLabel,
  fromApi,
  isSame,
  readFilters,
  toApi,
  toggle,
  toVisitFilters,
  writeFilter,
} from "../../web/model/filters";

const filter = (operator: Filter["operator"], dimension: string, ...values: string[]): Filter => ({ operator, dimension, values });

describe("the API format", () => {
  test.each([
    [filter("is", "visit:country", "DE", "FR"), ["is", "visit:country", ["DE", "FR"]]],
    [filter("contains_not", "event:page", "/Shop"), ["contains_not", "event:page", ["/Shop"], { case_sensitive: false }]],
    [filter("has_done", "event:goal", "Purchase"), ["has_done", ["is", "event:goal", ["Purchase"]]]],
    [filter("is", "segment", "7"), ["is", "segment", [7]]],
  ])("%j", (filter, expected) => expect(toApi(filter)).toEqual(expected));

  test("a segment's filters survive a round trip", () => {
    const filters = [
      filter("is", "visit:source", "Google"),
      filter("contains", "event:page", "a"),
      filter("has_not_done", "event:goal", "Purchase"),
    ];
    expect(fromApi(filters.map(toApi))).toEqual(filters);
  });
  test.each([
    [["or", [["is", "visit:source", ["Google"]]]]],
    [["contains", "event:page", ["how"]]],
    [["contains", "event:page", ["how"], { case_sensitive: true }]],
    [["is", "event:page", ["/how"], { case_sensitive: false }]],
    [["has_done", ["is", "event:page", ["/how"], { case_sensitive: false }]]],
  ])("a segment that the dashboard cannot represent is not expanded: %j", (filter) => expect(fromApi([filter])).toBeNull());
});

describe("filters for goals and sales", () => {
  const anyEvent = ["contains", "event:name", [""]];
  const germany = filter("is", "visit:country", "DE");
  const shoes = filter("is", "event:page", "/shoes");
  const buyers = filter("has_done", "event:goal", "Purchase");

  test("are unchanged if none applies to single events", () =>
    expect(toVisitFilters([germany, buyers])).toEqual([toApi(germany), toApi(buyers)]));
  test("require one event in the visit to match all event filters", () =>
    expect(toVisitFilters([shoes, germany, filter("is_not", "event:hostname", "b.test"), buyers])).toEqual([
      toApi(germany),
      toApi(buyers),
      ["has_done", ["and", [["is", "event:page", ["/shoes"]], ["is_not", "event:hostname", ["b.test"]], anyEvent]]],
    ]));
  test("also match a sale's own property if it has one", () => {
    const scarf = ["is", "event:props:product", ["Scarf"]];
    expect(toVisitFilters([filter("is", "event:props:product", "Scarf")])).toEqual([
      ["has_done", ["and", [scarf, anyEvent]]],
      ["or", [scarf, ["is", "event:props:product", ["(none)"]]]],
    ]);
  });
  test("expand a segment if possible, and otherwise treat it as an event filter", () => {
    const segment = filter("is", "segment", "7");
    expect(expandSegments([germany, segment], [{ id: 7, filters: [toApi(shoes)] }])).toEqual([germany, shoes]);
    expect(expandSegments([segment], [{ id: 7, filters: [5, ["or", []]] }])).toEqual([segment]);
    expect(toVisitFilters([segment])).toEqual([["has_done", ["and", [["is", "segment", [7]], anyEvent]]]]);
  });
});

describe("a URL", () => {
  test.each([
    filter("is", "event:page", "/a,b", "/100%", "/%2C"),
    filter("contains", "event:props:plan", "pro"),
    filter("has_done", "event:goal", "Purchase"),
    filter("is", "segment", "3"),
  ])("keeps %j", (filter) => expect(readFilters([writeFilter(filter)])).toEqual([filter]));

  test.each([
    "",
    "is",
    "is,visit:country",
    "matches,visit:country,D",
    "is,visit:moon,1",
    "is,constructor,1",
    "is,event:props:,1",
    "has_done,visit:source,Google",
    "is,segment,x",
    "is_not,segment,1",
    "is,visit:country," + "x,".repeat(100),
  ])("with %s has no filter", (written) => expect(readFilters([written])).toEqual([]));

  test("has at most 20 filters", () =>
    expect(readFilters(Array.from({ length: 500 }, (_, at) => `is,event:page,/${at}`))).toHaveLength(20));
});

describe("a click on a row", () => {
  const google = filterForRow("visit:source", "Google");
  test("adds a filter, and a second click removes it", () => {
    expect(toggle([], google)).toEqual([google]);
    expect(toggle([google], google)).toEqual([]);
  });
  test("replaces a filter with the same dimension and operator", () => {
    const others = [filter("is", "visit:country", "DE"), filter("is_not", "visit:source", "Bing")];
    expect(toggle([google, ...others], filterForRow("visit:source", "Yahoo"))).toEqual([filter("is", "visit:source", "Yahoo"), ...others]);
  });
  test("on a second event dimension requires both events in one visit", () => {
    const shoes = filterForRow("event:page", "/shoes");
    const scarf = filterForRow("event:props:product", "Scarf");
    const both = toggle([google, shoes], scarf);
    expect(both).toEqual([google, shoes, filter("has_done", "event:props:product", "Scarf")]);
    expect(both.some((filter) => isSame(filter, scarf))).toBe(true);
    expect(toggle(both, scarf)).toEqual([google, shoes]);
    expect(toggle([shoes], filterForRow("event:page", "/scarf"))).toEqual([filter("is", "event:page", "/scarf")]);
  });
  test("on a goal selects whole visits", () => expect(filterForRow("event:goal", "Purchase").operator).toBe("has_done"));
});

test.each([
  [filter("is", "visit:country", "DE", "FR"), "Country is Germany or France"],
  [filter("contains", "event:page", "/shop"), "Page contains “/shop”"],
  [filter("has_done", "event:goal", "Purchase"), "Visits with goal Purchase"],
  [filter("has_not_done", "event:props:orderId", "7"), "Visits without property orderId 7"],
  [filter("is", "event:props:plan", "pro"), "Property plan is pro"],
  [filter("is", "visit:source", ""), "Source is Direct / None"],
])("%j has the label %s", (filter, expected) => expect(filterLabel(filter)).toBe(expected));
