// Joins the CSV files of segment comparisons that differ only in their metrics.

const keyColumns = ["period", "section", "label", "time"];

/** Splits a table into cells, which keep their quotes. */
const cellsOf = (table: string): string[][] =>
  (table.match(/(?:"[^"]*"|[^"\r\n])+/g) ?? []).map((line) =>
    [...(line + ",").matchAll(/((?:"[^"]*"|[^",])*),/g)].map((match) => match[1] ?? ""),
  );

/** Appends the metrics of `others`, whose keys are prefixes for the column names. All tables must have the same rows in the same order. */
export function joinSegmentTables(first: string, others: Record<string, string>): string {
  const rows = cellsOf(first);
  for (const [prefix, table] of Object.entries(others)) {
    const added = cellsOf(table);
    for (const [column, name] of (added[0] ?? []).entries()) {
      if (keyColumns.includes(name)) continue;
      for (const [at, row] of rows.entries()) row.push(at === 0 ? prefix + name : (added[at]?.[column] ?? ""));
    }
  }
  return rows.map((row) => row.join() + "\r\n").join("");
}
