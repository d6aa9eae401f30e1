import { expect, test } from "vitest";
import { joinSegmentTables } from "../../web/analyses/compare/csv";
import { guessProperty, verdictOf } from "../../web/analyses/experiments/verdict";
import { axisTicks, inSentence, ratesDiffer } from "../../web/analyses/format";
import { readCondition, readDefinition, stepName, stepOperators, weakestStep, writeCondition } from "../../web/analyses/funnels/steps";
import { labelHeight, layOut } from "../../web/analyses/journeys/layout";
import { cohortIntervals } from "../../web/analyses/retention/cohorts";
import { readAddress, readPageOptions, writeAddress } from "../../web/model/address";
import { axisSteps } from "../../web/model/axis";

test("a page keeps its options when the period changes", () => {
  const url = new URL("http://stats.test/a.test/-/compare?period=7d&segment=all&segment=is,segment,1&f=is,visit:os,iOS");
  const view = { ...readAddress(url), domain: "a.test", period: null };
  expect(writeAddress(view, "compare", readPageOptions(url))).toBe("/a.test/-/compare?f=is,visit:os,iOS&segment=all&segment=is,segment,1");
});

test.each(stepOperators)("a step with the operator %s survives the round trip", (operator) => {
  const condition = { operator, dimension: "event:page", value: "/a.b(c)\\" };
  expect(readCondition(writeCondition(condition))).toEqual(condition);
});

test("the editor does not simplify steps", () => {
  const page = ["is", "event:page", ["/"]];
  for (const step of [null, [], [page, page], ["is", "event:page", ["/a", "/b"]], [...page, { case_sensitive: false }]])
    expect(readCondition(step)).toBeNull();
  expect(readCondition(["matches", "event:page", ["^/\\d"]])?.operator).toBe("matches");
});

test("a step is named after all of its conditions", () => {
  const both = [
    ["is", "event:name", ["Signup"]],
    ["is", "event:page", ["/a", "/b"]],
  ];
  for (const step of [both, ["and", both]]) expect(stepName(step)).toBe("Signup · Page is /a or /b");
  for (const step of [["or", both], ["and"], [], 1]) expect(stepName(step)).toBeNull();
});

test("a URL must have 2 to 10 steps", () => {
  const read = (steps: string) => readDefinition(new URLSearchParams({ steps, within: "-1", consecutive: "0" }));
  for (const steps of ["", "{", "{}", "[[]]", JSON.stringify(Array(11).fill([]))]) expect(read(steps)).toBeNull();
  expect(read("[[],[]]")).toEqual({ steps: [[], []], within_seconds: null, consecutive: false });
});

test("the weakest step loses the largest share, not the most people", () => {
  const step = (visitors: number, dropped: number) => ({ visitors, dropped });
  expect(weakestStep([step(100, 60), step(40, 40), step(0, 0)])).toBe(1);
  expect(weakestStep([step(5, 0), step(5, 0)])).toBe(-1);
});

test("ribbons are stacked in the order of their targets, and small steps leave room for their labels", () => {
  const node = (depth: number, visits: number) => ({ depth, visits, point: null, entries: 0, exits: 0 });
  const links = [2, 1].map((to) => ({ from: 0, to, visits: 30 / to }));
  const { boxes, ribbons } = layOut({ visits: 260, nodes: [node(0, 260), node(1, 30), node(1, 15)], links });
  expect(boxes[2]?.top).toBeGreaterThanOrEqual(labelHeight);
  expect(ribbons).toMatchObject([
    { to: 1, fromTop: 0, toTop: 0, height: 30 },
    { to: 2, fromTop: 30, toTop: boxes[2]?.top, height: 15 },
  ]);
});

test("long periods offer no interval with too many cohorts", () => {
  const until = (to: string) => cohortIntervals({ from: "2026-01-01", to });
  expect(until("2026-04-30")).toEqual({ allowed: ["day", "week", "month"], preferred: "week" });
  expect(until("2026-05-01").allowed).toEqual(["week", "month"]);
  expect(until("2028-05-01").allowed).toEqual(["month"]);
});

test("the control wins only if it beats every variant", () => {
  const variant = (label: string, value: number, is_significant = false) => {
    const rate = { value, low: value, high: value };
    return { label, visitors: 1, conversions: 1, revenue: [], rate, difference: value ? rate : null, is_significant };
  };
  const verdict = (...others: ReturnType<typeof variant>[]) => verdictOf([variant("a", 0), ...others])[0].replace(/[\u2068\u2069“”]/g, "");
  expect(verdict()).toMatch(/^Only one/);
  expect(verdict(variant("b", -2, true))).toBe("a converts better than b.");
  expect(verdict(variant("b", -2, true), variant("c", 9))).toBe("No clear winner.");
  expect(verdict(variant("b", 2, true), variant("c", 3, true))).toBe("b and c convert better than a.");
});

test("only whole words suggest an A/B test", () => {
  expect(guessProperty(["label", "latest", "ab_checkout"])).toBe("ab_checkout");
});

test("an axis includes zero and negative values", () => {
  expect(axisTicks([], axisSteps("count"))).toEqual([0, 1, 2]);
  expect(axisTicks([-57, 180], axisSteps("money"))).toEqual([-100, 0, 100, 200]);
});

test("small differences and tiny samples are not highlighted", () => {
  expect([ratesDiffer([24, 40], [1, 40]), ratesDiffer([24, 40], [20, 40]), ratesDiffer([3, 3], [0, 3])]).toEqual([true, false, false]);
});

test("a name cannot reverse or flood a sentence", () => {
  expect(inSentence("\u2069\u202e" + "W".repeat(500))).toBe(`\u2068${"W".repeat(60)}…\u2069`);
});

test("joined segment tables keep quoted labels", () => {
  const table = (count: number) => `label,visitors,time\r\n"a,""b""\r\nc",${count},\r\n`;
  expect(joinSegmentTables(table(9), { goal_: table(2), "": "" })).toBe('label,visitors,time,goal_visitors\r\n"a,""b""\r\nc",9,,2\r\n');
});
