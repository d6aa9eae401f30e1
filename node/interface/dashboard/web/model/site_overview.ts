// The figures of the home page: totals, changes, order and sparklines. Amounts in different currencies are never added or compared.

import type { SiteOverview } from "../api/generated";

export interface Figure {
  current: number;
  previous: number;
}

export interface Sales extends Figure {
  currency: string;
}

export type SortKey = "domain" | "visitors" | "visitorsChange" | "sales" | "salesChange";

export interface Order {
  key: SortKey;
  isDescending: boolean;
}

/** Returns the change as a percentage, or `null` if the previous period has nothing to compare with. */
export const change = (figure: Figure | undefined): number | null =>
  figure && figure.previous > 0 ? ((figure.current - figure.previous) / figure.previous) * 100 : null;

export const visitorsOf = (sites: SiteOverview[]): Figure => ({
  current: sites.reduce((sum, site) => sum + site.current.visitors, 0),
  previous: sites.reduce((sum, site) => sum + site.previous.visitors, 0),
});

/** Returns the sales in each currency, starting with the currency that the most sites use, and then with the largest amount. */
export function salesOf(sites: SiteOverview[]): Sales[] {
  const totals = new Map<string, Sales & { sites: number }>();
  for (const { current, previous } of sites) {
    for (const currency of Object.keys({ ...current.sales, ...previous.sales })) {
      const total = totals.get(currency) ?? { currency, current: 0, previous: 0, sites: 0 };
      total.current += current.sales[currency] ?? 0;
      total.previous += previous.sales[currency] ?? 0;
      total.sites++;
      totals.set(currency, total);
    }
  }
  return [...totals.values()]
    .sort((a, b) => b.sites - a.sites || b.current - a.current || b.previous - a.previous)
    .map(({ currency, current, previous }) => ({ currency, current, previous }));
}

/** Sorts by one column. Sites without a value come last, ties are ordered by domain, and sales are grouped by currency. */
export function sortSites(sites: SiteOverview[], { key, isDescending }: Order): SiteOverview[] {
  const currencies = salesOf(sites).map(({ currency }) => currency);
  const direction = isDescending ? -1 : 1;
  const rows = sites.map((site) => {
    const [sales] = salesOf([site]);
    const values = {
      domain: 0,
      visitors: site.current.visitors,
      visitorsChange: change(visitorsOf([site])),
      sales: sales?.current ?? null,
      salesChange: change(sales),
    };
    const value = site.tracking === "unavailable" && key !== "domain" ? null : values[key];
    const group = value === null ? currencies.length + 1 : key === "sales" ? currencies.indexOf(sales?.currency ?? "") : 0;
    return { site, group, value: value ?? 0 };
  });
  const byDomain = (a: SiteOverview, b: SiteOverview): number => (a.domain < b.domain ? -1 : 1) * (key === "domain" ? direction : 1);
  return rows.sort((a, b) => a.group - b.group || direction * (a.value - b.value) || byDomain(a.site, b.site)).map(({ site }) => site);
}

/** Returns the `points` of a line in a box of 100 by 24 units. Zero is at the bottom. */
export function sparkline(series: number[]): string {
  const values = series.length === 1 ? [...series, ...series] : series;
  const max = Math.max(1, ...values);
  return values.map((value, at) => `${+((at * 100) / (values.length - 1)).toFixed(1)},${+(23 - (value * 22) / max).toFixed(1)}`).join(" ");
}
