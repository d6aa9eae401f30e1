// Decides whether a last line without a line ending is complete or still being written.

import { objectLength } from "./json";

/**
 * Returns whether a line has the same shape as the previous one: the same number of quotes and words, and the same kind of ending. A JSON
 * object is complete if it can be parsed.
 */
export function isCompleteLine(line: string, previous: string): boolean {
  // In JSON, the first quote follows the opening brace, regardless of any container prefix.
  const prefix = /^([^"]*)\{\s*"/.exec(line)?.[1];
  if (prefix !== undefined) return objectLength(line.slice(prefix.length)) !== null;
  const shape = shapeOf(line);
  return previous && !previous.startsWith("#") ? String(shape) === String(shapeOf(previous)) : shape[0] % 2 === 0;
}

function shapeOf(text: string): [quotes: number, words: number, endsWithQuote: boolean] {
  const line = text.trimEnd();
  const isBlank = (character: string): boolean => character === " " || character === "\t";
  let [quotes, words, before] = [0, 0, " "];
  for (const character of line) {
    if (character === '"' && before !== "\\") quotes++;
    else if (!isBlank(character) && quotes % 2 === 0 && isBlank(before)) words++;
    before = character;
  }
  return [quotes, words, line.endsWith('"')];
}
