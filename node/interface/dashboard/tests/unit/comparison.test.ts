import { describe, expect, test } from "vitest";
import { isSignificant, moneyChange, pairLabels } from "../../web/model/comparison";
import { bucketLabels } from "../../web/model/series";

const range = (from: string, to = from) => ({ from, to });
type Range = ReturnType<typeof range>;
const pairDays = (main: Range, before: Range) => pairLabels(bucketLabels(main, "day"), bucketLabels(before, "day"), main, before);

describe("pairing", () => {
  test("skips the leap day of the earlier year", () =>
    expect(pairDays(range("2025-02-28", "2025-03-01"), range("2024-02-28", "2024-03-01"))).toEqual(["2024-02-28", "2024-03-01"]));

  test("leaves a leap day without a partner", () =>
    expect(pairDays(range("2024-02-28", "2024-03-01"), range("2023-02-28", "2023-03-01"))).toEqual(["2023-02-28", null, "2023-03-01"]));

  test("matches the days of whole months by date", () =>
    expect(pairDays(range("2026-03-01", "2026-04-30"), range("2026-01-01", "2026-02-28")).slice(58)).toEqual(["2026-02-28", null, null]));

  test("shifts other ranges by days", () =>
    expect(pairDays(range("2026-03-01", "2026-03-02"), range("2026-02-27", "2026-02-28"))).toEqual(["2026-02-27", "2026-02-28"]));

  test("matches hours by local time when clocks change", () => {
    const hours = (day: string, ...hours: number[]) => hours.map((hour) => `${day} 0${hour}:00:00`);
    const [sunday, saturday] = ["2026-10-25", "2026-10-24"];
    expect(pairLabels(hours(sunday, 2, 2, 3), hours(saturday, 2, 3), range(sunday), range(saturday))).toEqual([
      "2026-10-24 02:00:00",
      null,
      "2026-10-24 03:00:00",
    ]);
  });
});

describe("the change of money", () => {
  const eur = (value: number) => ({ value, currency: "EUR" });
  const chf = (value: number) => ({ value, currency: "CHF" });

  test("is that of one currency", () => {
    expect(moneyChange([chf(10), eur(400)], [chf(90), eur(300)], "EUR")).toBe(-25);
    expect(moneyChange([chf(10), eur(400)], [chf(90), eur(300)], "CHF")).toBe(800);
  });
  test("is positive after a loss", () => expect(moneyChange(eur(-40), eur(20), "EUR")).toBe(150));
  test("is −100% without sales", () => expect(moneyChange(eur(40), null, "EUR")).toBe(-100));
  test("is undefined without an earlier amount", () => {
    expect(moneyChange(null, eur(5), "EUR")).toBeNull();
    expect(moneyChange(chf(5), eur(5), "EUR")).toBeNull();
  });
});

test.each([
  [3, 7, false],
  [1, 19, false],
  [24, 1, true],
  [100, 115, false],
  [100, 140, true],
  [10_000, 10_400, true],
])("a change from %d to %d visitors is significant: %s", (before, after, expected) => expect(isSignificant(before, after)).toBe(expected));
