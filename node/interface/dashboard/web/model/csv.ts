// Fetches and combines the CSV tables that the node returns.

import type { Query } from "../api/types";

/** Returns a name such as `example.org source 2026-11-01 2026-11-30.csv`. */
export function fileName(
  { site_id, dimensions, date_range }: Pick<Query, "site_id" | "dimensions" | "date_range">,
  subject = dimensions?.[0]?.split(":").at(-1),
): string {
  return (
    [site_id, subject, date_range]
      .flat()
      .join(" ")
      .replace(/[^\p{L}\p{N}._ -]+/gu, "-") + ".csv"
  );
}

/** Matches a row: the dimension value, which may contain commas and line breaks, followed by the metrics. */
const row = /("(?:[^"]|"")*"|[^",\r\n]*)(.*)\r\n/g;

/** The maximum number of rows in one response. */
export const rowsMax = 10_000;

/** Returns all rows of a query, fetching as many pages as needed. */
export async function fetchAllRows(query: Query, fetchPage: (query: Query) => Promise<string>, limit = rowsMax): Promise<string> {
  const isFull = (table: string): boolean => [...table.matchAll(row)].length > limit;
  const table = await fetchPage({ ...query, pagination: { limit } });
  if (!isFull(table)) return table;
  // Pages are sorted by dimension value. If they were sorted by a metric, new events could move a row to an earlier page.
  const order_by: Query["order_by"] = [[query.dimensions?.[0] ?? "", "asc"]];
  const pages: string[] = [];
  do pages.push(await fetchPage({ ...query, order_by, pagination: { limit, offset: pages.length * limit } }));
  while (isFull(pages.at(-1)!));
  return mergePages(pages);
}

/** Merges pages into one table. Each page has columns for its own currencies and may repeat rows of the previous page. */
function mergePages(pages: string[]): string {
  const namesOf = (page: string): string[] => page.matchAll(row).next().value?.[2]?.split(",") ?? [];
  const all = [...new Set(pages.flatMap(namesOf))];
  // A page without revenue has one empty revenue column, which is dropped if another page has a currency.
  const names = all.filter((name) => !all.some((other) => other.slice(0, -"eur".length) === name + "_"));
  let head = "";
  const lines = new Map<string, string>();
  for (const page of pages) {
    const columnIndexes = names.map((name) => namesOf(page).indexOf(name));
    const [first, ...rows] = page.matchAll(row);
    head = first?.[1] + names.join();
    for (const [, value = "", numbers = ""] of rows) {
      const cells = numbers.split(",");
      lines.set(value, value + columnIndexes.map((index) => cells[index]).join());
    }
  }
  return [head, ...lines.values(), ""].join("\r\n");
}

/** Appends the metric columns of `other` to `all`, matching rows by dimension value. */
export function joinTables(all: string, other: string, prefix = ""): string {
  const rows = [...other.matchAll(row)];
  const names = rows[0]?.[2] ?? "";
  const none = names.replace(/[^,]+/g, "0");
  const numbers = new Map(rows.slice(1).map(([, value = "", numbers = ""]) => [value, numbers]));
  const values = new Set<string>();
  const joined = all.replace(row, (line, value: string, _, at: number) => {
    values.add(value);
    const added = at === 0 ? names.replaceAll(",", "," + prefix) : (numbers.get(value) ?? none);
    return line.slice(0, -2) + added + "\r\n";
  });
  const missing = [...numbers].filter(([value]) => !values.has(value));
  if (!all.startsWith("time:") || missing.length === 0) return joined;
  // A visitor may view a page in one hour and buy in the next, so `other` can have time buckets that `all` lacks.
  const [head = "", ...lines] = joined.split(/(?<=\r\n)/);
  const blank = (/,.*/.exec(all)?.[0] ?? "").replace(/[^,]+/g, "");
  const added = missing.map(([value, numbers]) => value + blank + numbers + "\r\n");
  const time = (line: string): string => line.split(",", 1)[0] ?? "";
  return head + [...lines, ...added].toSorted((a, b) => time(a).localeCompare(time(b))).join("");
}
