import { expect, test } from "vitest";
import { formatColumnAmount, mainAmount, showsCents } from "../../web/model/money";
import type { Value } from "../../web/model/values";

const eur = (value: number) => ({ value, currency: "EUR" });
const gbp = (value: number) => ({ value, currency: "GBP" });
const column = (...values: Value[]) => values.map((value) => formatColumnAmount(mainAmount(value, "EUR"), showsCents(values, "EUR")));

test("all amounts of a column have the same precision", () => {
  expect(column(eur(251.2), eur(83), eur(-75), null)).toEqual(["€251", "€83", "−€75", "–"]);
  expect(column(eur(83), eur(9.5))).toEqual(["€83.00", "€9.50"]);
});

test("a row shows the selected currency if it has any sales in it", () =>
  expect(column([gbp(900), eur(120)], [eur(0), gbp(300)])).toEqual(["€120", "£300"]));
