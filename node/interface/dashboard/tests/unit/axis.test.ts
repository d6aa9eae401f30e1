import { expect, test } from "vitest";
import { axisRange } from "../../web/model/axis";

test("the axis starts at zero unless a value is negative", () => {
  expect(axisRange(20, 100, "money")).toEqual([0, 108]);
  expect(axisRange(-50, 100, "money")).toEqual([-54, 108]);
});

test("the axis includes zero if all values are negative or missing", () => {
  expect(axisRange(-50, -10, "money")).toEqual([-54, 4.32]);
  expect(axisRange(null, null, "count")).toEqual([0, 4.32]);
});
