// Tables for spreadsheets, as the node writes them.

import type { Query } from "../api/types";

/** `example.org source 2026-11-01 2026-11-30.csv` */
export function fileName(
  { site_id, dimensions, date_range }: Omit<Query, "metrics">,
  subject = dimensions?.[0]?.split(":").at(-1),
): string {
  return (
    [site_id, subject, date_range]
      .flat()
      .join(" ")
      .replace(/[^\p{L}\p{N}._ -]+/gu, "-") + ".csv"
  );
}

/** A row: its value, which may hold commas and lines, and its numbers. */
const row = /("(?:[^"]|"")*"|[^",\r\n]*)(.*)\r\n/g;

/** The most of one answer. */
export const rowsMax = 10_000;

/** All rows of a query, however many answers they take. */
export async function whole(query: Query, ask: (query: Query) => Promise<string>, limit = rowsMax): Promise<string> {
  const isFull = (table: string): boolean => [...table.matchAll(row)].length > limit;
  const table = await ask({ ...query, pagination: { limit } });
  if (!isFull(table)) return table;
  // By value: while events come, a row may rise by its numbers into a page that is read already.
  const order_by: Query["order_by"] = [[query.dimensions?.[0] ?? "", "asc"]];
  const pages: string[] = [];
  do pages.push(await ask({ ...query, order_by, pagination: { limit, offset: pages.length * limit } }));
  while (isFull(pages.at(-1)!));
  return stacked(pages);
}

/** One table of pages, each of which has columns for its own currencies and may repeat rows of the one before. */
function stacked(pages: string[]): string {
  const namesOf = (page: string): string[] => page.matchAll(row).next().value?.[2]?.split(",") ?? [];
  const all = [...new Set(pages.flatMap(namesOf))];
  // A page without money has one empty column for it.
  const names = all.filter((name) => !all.some((other) => other.slice(0, -"eur".length) === name + "_"));
  let head = "";
  const lines = new Map<string, string>();
  for (const page of pages) {
    const places = names.map((name) => namesOf(page).indexOf(name));
    const [first, ...rows] = page.matchAll(row);
    head = first?.[1] + names.join();
    for (const [, value = "", numbers = ""] of rows) {
      const cells = numbers.split(",");
      lines.set(value, value + places.map((place) => cells[place]).join());
    }
  }
  return [head, ...lines.values(), ""].join("\r\n");
}

/** The table of all visitors with the columns of another one, such as that of those who reach the goal: both write a value alike. */
export function beside(all: string, other: string, prefix = ""): string {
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
  // Who looks at a page in one hour may buy in the next, which has no view of it.
  const [head = "", ...lines] = joined.split(/(?<=\r\n)/);
  const blank = (/,.*/.exec(all)?.[0] ?? "").replace(/[^,]+/g, "");
  const added = missing.map(([value, numbers]) => value + blank + numbers + "\r\n");
  const time = (line: string): string => line.split(",", 1)[0] ?? "";
  return head + [...lines, ...added].toSorted((a, b) => time(a).localeCompare(time(b))).join("");
}
