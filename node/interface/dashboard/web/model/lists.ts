// Lists that users type or paste into a text field.

/** Returns the distinct entries of a text that has one per line. With `splitsAtCommas`, commas also separate entries. */
export function splitList(text: string, splitsAtCommas: boolean): string[] {
  const entries = text.split(splitsAtCommas ? /[\n,]/ : "\n").map((entry) => entry.trim());
  return [...new Set(entries.filter(Boolean))];
}
