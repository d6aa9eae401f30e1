import world from "virtual:world";
import { expect, test } from "vitest";
import countries from "../../../../engine/query/src/countries.txt?raw";
import { shade } from "../../web/model/shade";

/** Natural Earth has no separate outline for these overseas territories and small islands. */
const knownGaps = "AQ BQ BV CC CX GF GI GP MQ RE SJ TK TV UM YT".split(" ");

test("every country that the node reports is on the map, except for the known gaps", () => {
  const named = countries.split("\n").filter(Boolean);
  const missing = named.map((line) => line.slice(0, 2)).filter((code) => !world.shapes[code] && !world.points[code]);
  expect(missing).toEqual(knownGaps);
});

test("the map is small", () => expect(JSON.stringify(world).length).toBeLessThan(45_000));

test.each([
  [0, 100, 0],
  [100, 100, 5],
  [34, 100, 5],
  [33, 100, 4],
  [1, 100, 1],
  [1, 1_000_000, 1],
  [0, 0, 0],
])("%i of at most %i is shade %i", (value, most, expected) => expect(shade(value, most)).toBe(expected));
