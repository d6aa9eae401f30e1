import { expect, test } from "vitest";
import { notesAt } from "../../web/model/notes";

const days = ["2026-12-20", "2026-12-21", "2026-12-22"];
const hours = ["2026-12-21 00:00:00", "2026-12-21 01:00:00", "2026-12-21 02:00:00"];
const range = { from: "2026-12-20", to: "2026-12-22" };
const places = (at: string, labels: string[], within = range) => [
  ...notesAt([{ id: 1, at, text: "", link: null }], labels, within, "Europe/Berlin").keys(),
];

test.each([
  ["2026-12-21", days, [1]],
  ["2026-12-21", hours, [0]],
  ["2026-12-21T00:30:00Z", hours, [1]],
  ["2026-12-21T23:30:00Z", days, [2]],
  ["2026-12-21", ["2026-11-01", "2026-12-01"], [1]],
  ["2026-12-19", days, []],
  ["2026-12-23", days, []],
  ["2026-12-21", [], []],
])("%s among %j is in bucket %j", (at, labels, expected) => expect(places(at, labels)).toEqual(expected));

test("a partial month excludes annotations outside the range", () =>
  expect(places("2026-12-02", ["2026-12-01"], { from: "2026-12-15", to: "2026-12-31" })).toEqual([]));
